//! The logs of all audit groups as one. What is read out of events (the history of queries, the accounting of disclosures, signs of
//! misuse) must not depend on which log took them (decision 64).

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::ids::GroupId;
use model::storage;
use model::storage::tables::LEAVES;
use model::time::UnixMillis;
use raft::error::GroupError;
use raft::group::Group;
use raft::machine::State;

use super::Api;
use crate::audit::is_in_reach;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;

/// Rows that are read at a time.
const ROWS: usize = 512;
/// A token with more rows than these is read backwards.
const FORWARD_ROWS_MAX: usize = 16;
/// One log among several is waited for so long, and for half of a call's time at most.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// This node's copies of audit logs, in the order of their groups.
pub(super) struct Logs {
    pub groups: Vec<Group>,
    /// Those that did not answer: their copies may lack the newest events, and whoever reads must be told so.
    pub behind: Vec<GroupId>,
}

impl Api {
    /// All logs, as they are here.
    pub(super) fn logs(&self) -> Logs {
        let groups: Vec<Group> = self.0.groups.audit().cloned().collect();
        let behind = groups.iter().filter(|group| groups.len() > 1 && !is_in_reach(group)).map(Group::id).collect();
        Logs { groups, behind }
    }

    /// All logs, with all that was acknowledged before. A region that is lost takes no history from the others: its copy is read as it is.
    pub(super) async fn current_logs(&self, admitted: &Admitted) -> Result<Logs, ApiError> {
        let starting = |group| GroupError::Unavailable { group, reason: "it is being started here".into() };
        let here = |group| self.0.groups.get(group).cloned().map_err(|_| starting(group));
        let known = self.directory(admitted, |state| state.audit_groups()).await?;
        let groups = known.all().map(here).collect::<Result<Vec<_>, _>>()?;
        if let [only] = &groups[..] {
            return Logs::only(only, admitted).await;
        }
        let wait = WAIT_MAX.min(admitted.left()? / 2);
        let silent =
            async |group: &Group| (!is_in_reach(group) || group.linearize(wait).await.is_err()).then(|| group.id());
        let behind = join_all(groups.iter().map(silent)).await.into_iter().flatten().collect();
        Ok(Logs { groups, behind })
    }
}

impl Logs {
    /// One log, with all that was acknowledged before.
    pub async fn only(group: &Group, admitted: &Admitted) -> Result<Self, ApiError> {
        group.linearize(admitted.left()?).await?;
        Ok(Self { groups: vec![group.clone()], behind: Vec::new() })
    }

    /// Those that are behind, as an answer names them.
    pub fn told_behind(&self) -> Vec<String> {
        self.behind.iter().map(GroupId::to_string).collect()
    }

    /// Of each log the leaves among which those of a time stand; an island's may have come long after it.
    pub fn within(&self, since: Option<UnixMillis>, until: Option<UnixMillis>) -> Result<Vec<Range<u64>>, GroupError> {
        let of = |group: &Group| {
            group.read(|state| {
                let first = since.map_or(Ok(0), |since| state.first_leaf_at(since))?;
                Ok(first
                    ..until.map_or_else(|| Ok(state.shards()?.size()), |until| state.end_of_leaves_before(until))?)
            })
        };
        self.groups.iter().map(of).collect()
    }

    /// Reads those among these leaves of each log that are found by any of the ways; by no way, all of them.
    pub fn read<'a>(
        &'a self,
        ways: &'a [FoundBy],
        among: impl IntoIterator<Item = Range<u64>>,
        order: Order,
    ) -> Reading<'a> {
        let part = |(group, left)| Part { group, left, found: VecDeque::new(), is_last: false, head: None };
        Reading { ways, order, parts: self.groups.iter().zip(among).map(part).collect() }
    }
}

/// By the time at which their logs recorded them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    OldestFirst,
    NewestFirst,
}

/// A leaf, and where it stands.
pub(super) struct Met {
    pub group: GroupId,
    /// Which of the logs that are read.
    pub log: usize,
    pub index: u64,
    pub stored: StoredLeaf,
}

/// Leaves of several logs in one order. Logs only grow, so it needs no moment of theirs.
pub(super) struct Reading<'a> {
    ways: &'a [FoundBy],
    order: Order,
    parts: Vec<Part<'a>>,
}

/// How far one log was read.
struct Part<'a> {
    group: &'a Group,
    /// What was not handed out yet.
    left: Range<u64>,
    /// The next indexes that the ways lead to, and whether they are the last.
    found: VecDeque<u64>,
    is_last: bool,
    /// The next leaf, with its time where that decides anything.
    head: Option<(u64, u64, StoredLeaf)>,
}

impl Reading<'_> {
    /// Of each log, from where another reading would go on, or before where.
    pub fn places(&self) -> Vec<u64> {
        let place = |part: &Part<'_>| if self.order == Order::OldestFirst { part.left.start } else { part.left.end };
        self.parts.iter().map(place).collect()
    }

    /// The next leaf.
    pub fn next(&mut self) -> Result<Option<Met>, ApiError> {
        let (order, several) = (self.order, self.parts.len() > 1);
        for part in self.parts.iter_mut().filter(|part| part.head.is_none()) {
            part.head = part.next_index(self.ways, order)?.map(|index| part.leaf(index, several)).transpose()?;
        }
        let heads = self.parts.iter().enumerate().filter_map(|(log, part)| Some((part.head.as_ref()?.0, log)));
        let Some((_, log)) = (if order == Order::OldestFirst { heads.min() } else { heads.max() }) else {
            return Ok(None);
        };
        let part = &mut self.parts[log];
        Ok(part.head.take().map(|(_, index, stored)| {
            part.left = if order == Order::OldestFirst { index + 1..part.left.end } else { part.left.start..index };
            Met { group: part.group.id(), log, index, stored }
        }))
    }
}

impl Part<'_> {
    fn next_index(&mut self, ways: &[FoundBy], order: Order) -> Result<Option<u64>, GroupError> {
        let mut left = self.left.clone();
        if ways.is_empty() {
            return Ok(if order == Order::OldestFirst { left.next() } else { left.next_back() });
        }
        if self.found.is_empty() && !self.is_last && !left.is_empty() {
            let (rows, more) = self.group.read(|state| match order {
                Order::OldestFirst => state.leaves_found(ways, left.start, ROWS).map(|page| (page.rows, page.cut)),
                Order::NewestFirst => newest_rows(state, ways, &left),
            })?;
            self.is_last = !more || rows.last().is_none_or(|last| !left.contains(last));
            self.found = rows.into_iter().filter(|index| left.contains(index)).collect();
        }
        Ok(self.found.pop_front())
    }

    fn leaf(&self, index: u64, timed: bool) -> Result<(u64, u64, StoredLeaf), ApiError> {
        let damaged = |reason: String| ApiError::Internal(format!("leaf {index} of {}: {reason}", self.group.id()));
        let row = self.group.read(|state| LEAVES.get(state.0, &index))?;
        let stored = row.ok_or_else(|| damaged("is missing".into()))?;
        let opened = timed.then(|| stored.open(index)).transpose().map_err(|error| damaged(error.to_string()))?;
        Ok((opened.map_or(0, |leaf| leaf.recorded_ms), index, stored))
    }
}

/// The newest leaves before the end of a range that the ways find, and whether the range may hold more.
fn newest_rows(state: State<'_>, ways: &[FoundBy], range: &Range<u64>) -> storage::Result<(Vec<u64>, bool)> {
    // Most tokens have few rows or none, and only a forward scan can use the store's Bloom filters.
    if let [FoundBy::Token(_)] = ways {
        let page = state.leaves_found(ways, range.start, FORWARD_ROWS_MAX)?;
        if !page.cut {
            return Ok((page.rows.into_iter().rev().filter(|index| range.contains(index)).collect(), false));
        }
    }
    let rows = state.newest_found(ways, range.end, ROWS)?;
    let more = rows.len() == ROWS;
    Ok((rows, more))
}
