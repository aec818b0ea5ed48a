//! A merged view of all audit logs. Query history, the accounting of disclosures and misuse findings must not depend on
//! which log holds an event (decision 64).

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use raft::error::GroupError;
use raft::group::Group;

use crate::audit::is_in_reach;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::shards::Shards;
use crate::services::shards::log_reads::{Indexed, Leaves, LogPage, LogPeriod, LogPublished, Order};

/// The first and the maximum page size of a scan.
const ROWS_FIRST: usize = 32;
const ROWS_MAX: usize = 512;
/// Maximum wait for one of several logs, further limited to half of the call's time.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// Audit logs, in the order of their groups.
pub struct Logs {
    pub groups: Vec<Group>,
    /// Logs that did not answer. Their replicas may lack the newest events, which the caller must be told.
    pub behind: Vec<GroupId>,
    /// The logs in `behind` that cannot be read at all, because no replica answers.
    pub lost: Vec<GroupId>,
}

impl Shards {
    /// All logs, without waiting for them to be current.
    pub fn logs(&self) -> Logs {
        let groups: Vec<Group> = self.groups.audit().cloned().collect();
        let behind = groups.iter().filter(|group| groups.len() > 1 && !is_in_reach(group)).map(Group::id).collect();
        Logs { groups, behind, lost: Vec::new() }
    }

    /// All logs, for a reader that reports [`Logs::lost`] instead of failing.
    pub(crate) async fn reachable_logs(&self) -> Result<Logs, ApiError> {
        let known = self.groups.get(GroupId::Directory)?.read(|state| state.audit_groups())?;
        let mut logs = self.logs().probed(WAIT_MAX / 2).await;
        let starting: Vec<GroupId> = known.all().filter(|id| logs.groups.iter().all(|it| it.id() != *id)).collect();
        logs.behind.extend(&starting);
        logs.lost.extend(starting);
        Ok(logs)
    }

    /// All logs, with every acknowledged event. A log whose leader is unreachable is read without catching up, so that
    /// losing one region does not block the others' history.
    pub async fn current_logs(&self, admitted: &Admitted) -> Result<Logs, ApiError> {
        let starting = |group| GroupError::Unavailable { group, reason: "it is being started here".into() };
        let here = |group| self.groups.get(group).cloned().map_err(|_| starting(group));
        let known = self.directory(admitted, |state| state.audit_groups()).await?;
        let groups = known.all().map(here).collect::<Result<Vec<_>, _>>()?;
        if let [only] = &groups[..] {
            return Logs::only(only, admitted).await;
        }
        let wait = WAIT_MAX.min(admitted.left()? / 2);
        let silent =
            async |group: &Group| (!is_in_reach(group) || group.linearize(wait).await.is_err()).then(|| group.id());
        let behind = join_all(groups.iter().map(silent)).await.into_iter().flatten().collect();
        Ok(Logs { groups, behind, lost: Vec::new() }.probed(wait / 2).await)
    }
}

impl Logs {
    /// One log, with every acknowledged event.
    pub async fn only(group: &Group, admitted: &Admitted) -> Result<Self, ApiError> {
        group.linearize(admitted.left()?).await?;
        Ok(Self { groups: vec![group.clone()], behind: Vec::new(), lost: Vec::new() })
    }

    /// Finds out which of the logs that are behind cannot be read at all.
    async fn probed(mut self, wait: Duration) -> Self {
        let groups: Vec<Group> = self.groups.iter().filter(|it| self.behind.contains(&it.id())).cloned().collect();
        let (probe, mut probes) = (LogPublished { year: None }, Vec::new());
        for group in &groups {
            probes.push(tokio::time::timeout(wait, group.query(&probe)));
        }
        let answers = join_all(probes).await;
        for (group, answer) in groups.iter().zip(answers) {
            self.lost.extend((!matches!(answer, Ok(Ok(_)))).then_some(group.id()));
        }
        self
    }

    /// The names of the logs that are behind.
    pub fn lagging_names(&self) -> Vec<String> {
        self.behind.iter().map(GroupId::to_string).collect()
    }

    /// Each log's range of leaves that covers a period, including island events that arrived much later.
    pub async fn within(
        &self,
        since: Option<UnixMillis>,
        until: Option<UnixMillis>,
    ) -> Result<Vec<Range<u64>>, GroupError> {
        self.ranges(LogPeriod { since, until, with_late: true }).await
    }

    /// The leaves of a period in each log.
    pub async fn ranges(&self, period: LogPeriod) -> Result<Vec<Range<u64>>, GroupError> {
        let reads: Vec<_> = self.groups.iter().map(|group| self.range_of(group, &period)).collect();
        try_join_all(reads).await
    }

    async fn range_of(&self, group: &Group, period: &LogPeriod) -> Result<Range<u64>, GroupError> {
        if self.lost.contains(&group.id()) { Ok(Range::default()) } else { Ok(group.query(period).await?.1) }
    }

    /// Scans these ranges of the logs for leaves that match any key, or for all leaves if there are no keys.
    pub fn read<'a>(
        &'a self,
        ways: &'a [FoundBy],
        log_ranges: impl IntoIterator<Item = Range<u64>>,
        order: Order,
    ) -> Reading<'a> {
        let part = |(group, left): (&'a Group, Range<u64>)| {
            let more = !left.is_empty() && !self.lost.contains(&group.id());
            Part { group, left, page: VecDeque::new(), limit: ROWS_FIRST, more, head: None }
        };
        Reading { ways, order, parts: self.groups.iter().zip(log_ranges).map(part).collect() }
    }
}

/// A leaf and its position.
pub struct MergedLeaf {
    pub group: GroupId,
    /// The index of its log in the scan.
    pub log: usize,
    pub index: u64,
    pub stored: StoredLeaf,
}

/// A merged scan of several logs. Logs are append-only, so it needs no snapshot.
pub struct Reading<'a> {
    ways: &'a [FoundBy],
    order: Order,
    parts: Vec<Part<'a>>,
}

/// The scan state of one log.
struct Part<'a> {
    group: &'a Group,
    /// The range not returned yet.
    left: Range<u64>,
    /// The leaves after `head`, the size of the next page, and whether there may be one.
    page: VecDeque<Indexed>,
    limit: usize,
    more: bool,
    /// The next leaf, with its time if the merge needs it.
    head: Option<(u64, u64, StoredLeaf)>,
}

impl Reading<'_> {
    /// Starts with pages of this many leaves, for a caller that will read as many. That saves the round trips for the
    /// smaller pages.
    #[doc(hidden)]
    pub fn expecting(mut self, leaves: usize) -> Self {
        for part in &mut self.parts {
            part.limit = leaves.clamp(ROWS_FIRST, ROWS_MAX);
        }
        self
    }

    /// The position in each log at which a later scan would resume.
    pub fn places(&self) -> Vec<u64> {
        let position = |part: &Part<'_>| if self.order == Order::OldestFirst { part.left.start } else { part.left.end };
        self.parts.iter().map(position).collect()
    }

    /// The next leaf.
    pub async fn next(&mut self) -> Result<Option<MergedLeaf>, ApiError> {
        let (ways, order, several) = (self.ways, self.order, self.parts.len() > 1);
        let mut reads = Vec::new();
        for part in &mut self.parts {
            if part.head.is_none() && part.page.is_empty() && part.more {
                reads.push(part.fetch(ways, order));
            }
        }
        try_join_all(reads).await?;
        for part in self.parts.iter_mut().filter(|part| part.head.is_none()) {
            part.advance(several, order);
        }
        let heads = self.parts.iter().enumerate().filter_map(|(log, part)| Some((part.head.as_ref()?.0, log)));
        let Some((_, log)) = (if order == Order::OldestFirst { heads.min() } else { heads.max() }) else {
            return Ok(None);
        };
        let part = &mut self.parts[log];
        Ok(part.head.take().map(|(_, index, stored)| {
            part.left = if order == Order::OldestFirst { index + 1..part.left.end } else { part.left.start..index };
            MergedLeaf { group: part.group.id(), log, index, stored }
        }))
    }
}

impl Part<'_> {
    async fn fetch(&mut self, ways: &[FoundBy], order: Order) -> Result<(), GroupError> {
        let query = LogPage { ways: ways.to_vec(), range: self.left.clone(), order, limit: self.limit };
        let Leaves { rows, more } = self.group.query(&query).await?;
        (self.page, self.more, self.limit) = (rows.into(), more, ROWS_MAX.min(self.limit * 4));
        Ok(())
    }

    fn advance(&mut self, timed: bool, order: Order) {
        let Some((index, stored)) = self.page.pop_front() else { return };
        // Sort a damaged leaf first, so that its reader finds the damage, as with a single log.
        let first = if order == Order::OldestFirst { 0 } else { u64::MAX };
        let time = if timed { stored.open(index).map_or(first, |leaf| leaf.recorded_ms) } else { 0 };
        self.head = Some((time, index, stored));
    }
}
