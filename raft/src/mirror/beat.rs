//! Beats: the periodic messages that a source node pushes to mirrors, and what a mirror may conclude from them
//! (decision 121).
//!
//! All mirrors get the same beats, so the source knows nothing of their positions. If a beat does not follow on from a
//! mirror's position, that mirror pulls instead.

use std::collections::VecDeque;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::storage::watch::Changes;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use tokio::time::Instant;

use super::history::leader;
use crate::remote::Claim;
use crate::types::{Position, StoredLogId};

/// A port hears of a quiet records group once in this many heartbeats.
pub(super) const PORT_BEATS: u32 = 4;
/// How long a stamp (see [`ClockMapping`]) can be used to convert the source's timestamps.
const STAMP_VALID_MS: u64 = 5_000;
const STAMPS_KEPT: usize = 4;
/// Two monotonic clocks may differ in speed by one part in this many.
const DRIFT: u64 = 500;

pub(super) type Rows = Vec<(ByteBuf, Option<ByteBuf>)>;

pub(super) fn to_rows(changes: Changes) -> Rows {
    changes.into_iter().map(|(key, value)| (key.into(), value.map(Into::into))).collect()
}

pub(super) fn to_changes(rows: Rows) -> Changes {
    rows.into_iter().map(|(key, value)| (key.into_vec(), value.map(ByteBuf::into_vec))).collect()
}

#[derive(Serialize, Deserialize)]
pub(super) struct Beat {
    /// When it was made, by the source's monotonic clock.
    pub at_ms: u64,
    /// The source's wall clock.
    pub clock_ms: u64,
    pub entries: Vec<Entry>,
    /// Says how far the copies must have come to hold the pointers of all records up to a given point. It is sent to
    /// ports, in beats that list all records groups.
    pub claim: Option<Claim>,
}

/// What happened in one group since a beat last listed it.
#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub group: GroupId,
    pub from: StoredLogId,
    /// None if the group is still at `from`. The members are left out unless they have changed.
    pub to: Option<Position>,
    /// The final values of the rows that changed.
    pub rows: Rows,
    pub has_all_documents: bool,
    /// A time, by the source's monotonic clock, up to which nothing later was committed.
    pub fresh_ms: Option<u64>,
    pub leader: Option<NodeId>,
}

/// How an entry relates to a mirror.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fit {
    /// The mirror has all of it, and is of the same log.
    Known,
    Continues,
    /// The mirror has heard from a later leader than the source.
    Outdated,
    /// The mirror has missed changes, or only a checked pull can tell whether it is of the same log.
    Gap,
}

impl Entry {
    pub fn last(&self) -> StoredLogId {
        self.to.as_ref().and_then(|to| to.applied).unwrap_or(self.from)
    }

    /// How this entry relates to a mirror whose last log id is `own`. It compares leaders as well as indexes, because
    /// two entries from the same leader are always in the same log.
    pub fn fit(&self, own: StoredLogId) -> Fit {
        let last = self.last();
        let has_same_leader = leader(&own) == leader(&last);
        if has_same_leader && own.index >= last.index {
            Fit::Known
        } else if own == self.from || (has_same_leader && own.index >= self.from.index) {
            Fit::Continues
        } else if leader(&own) > leader(&last) && own.index > last.index {
            Fit::Outdated
        } else {
            Fit::Gap
        }
    }

    /// The position that it leads a mirror to. None if the mirror lacks the members that were left out.
    pub fn position_after(&self, own: &Position) -> Option<Position> {
        let mut to = self.to.clone()?;
        if to.members.is_none() {
            to.members = Some(own.members.as_ref().filter(|_| own.members_at == to.members_at)?.clone());
        }
        Some(to)
    }
}

/// Maps a source's timestamps to this node's clock, so that a beat needs no request.
///
/// This node periodically sends its own time (a stamp), and the source reports when that arrived by the source's clock.
/// Any later source time lies after the stamp was sent by at least the time that the source has counted since its
/// arrival. So a delayed beat, or one from a paused source, can look older than it is, but never newer.
pub(super) struct ClockMapping {
    began: Instant,
    /// The milliseconds from `began` until a stamp was sent, and the source's clock when it came.
    stamps: VecDeque<(u64, u64)>,
}

impl ClockMapping {
    pub fn new(began: Instant) -> Self {
        Self { began, stamps: VecDeque::new() }
    }

    pub fn note(&mut self, sent_ms: u64, arrived_ms: u64) {
        if self.stamps.back() != Some(&(sent_ms, arrived_ms)) {
            self.stamps.push_back((sent_ms, arrived_ms));
            self.stamps.drain(..self.stamps.len().saturating_sub(STAMPS_KEPT));
        }
    }

    /// The latest local instant that is certainly not after the source's time. None if no stamp arrived shortly before
    /// it.
    pub fn earliest(&self, source_ms: u64) -> Option<Instant> {
        let by_stamp = |(sent_ms, arrived_ms): &(u64, u64)| {
            let passed = source_ms.checked_sub(*arrived_ms).filter(|passed| *passed <= STAMP_VALID_MS)?;
            self.began.checked_add(Duration::from_millis(sent_ms.checked_add(passed - passed.div_ceil(DRIFT))?))
        };
        self.stamps.iter().filter_map(by_stamp).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Members;

    fn id(term: u64, index: u64) -> StoredLogId {
        StoredLogId { term, node: 1, index }
    }

    fn entry(from: StoredLogId, to: Option<StoredLogId>) -> Entry {
        let to = to.map(|to| Position { applied: Some(to), members_at: Some(id(1, 1)), ..Position::start() });
        let (group, rows) = (GroupId::Records(0), Rows::new());
        Entry { group, from, to, rows, has_all_documents: false, fresh_ms: None, leader: None }
    }

    #[test]
    fn a_beat_continues_only_a_mirror_that_is_provably_of_its_log_and_has_missed_nothing() {
        let (one_leader, two_leaders) = (entry(id(2, 10), Some(id(2, 20))), entry(id(2, 10), Some(id(3, 20))));
        let quiet = entry(id(2, 10), None);
        for (entry, own, fit) in [
            (&one_leader, id(2, 9), Fit::Gap),
            (&one_leader, id(2, 10), Fit::Continues),
            (&one_leader, id(2, 19), Fit::Continues),
            (&one_leader, id(2, 20), Fit::Known),
            (&one_leader, id(2, 30), Fit::Known),
            (&one_leader, id(3, 30), Fit::Outdated),
            (&one_leader, id(1, 10), Fit::Gap),
            (&one_leader, id(3, 15), Fit::Gap),
            (&two_leaders, id(2, 10), Fit::Continues),
            (&two_leaders, id(3, 15), Fit::Continues),
            (&two_leaders, id(2, 15), Fit::Gap),
            (&two_leaders, id(2, 30), Fit::Gap),
            (&quiet, id(2, 10), Fit::Known),
            (&quiet, id(1, 10), Fit::Gap),
            (&quiet, StoredLogId { node: 2, ..id(2, 10) }, Fit::Gap),
        ] {
            assert_eq!(entry.fit(own), fit, "{own:?} against {:?}", entry.last());
        }
    }

    #[test]
    fn members_that_were_left_out_are_the_mirrors_own_only_if_the_same_entry_set_them() {
        let members = Some(Members { voters: vec![[1].into()], addresses: [(1, "a".to_string())].into() });
        let own = |at| Position { members: members.clone(), members_at: Some(at), ..Position::start() };
        let entry = entry(id(2, 10), Some(id(2, 20)));
        let after = entry.position_after(&own(id(1, 1))).expect("has them");
        assert_eq!((after.index(), &after.members), (20, &members));
        assert!(entry.position_after(&own(id(1, 0))).is_none());
    }

    #[test]
    fn a_source_time_is_converted_by_the_least_delayed_recent_stamp_before_it() {
        let began = Instant::now();
        let (mut clock_mapping, at) = (ClockMapping::new(began), |ms| Some(began + Duration::from_millis(ms)));
        assert_eq!(clock_mapping.earliest(70_000), None);
        clock_mapping.note(100, 70_000);
        assert_eq!([69_999, 70_000, 71_000].map(|ms| clock_mapping.earliest(ms)), [None, at(100), at(1_098)]);
        // This stamp was delayed by half a second in transit.
        clock_mapping.note(3_100, 73_500);
        assert_eq!([74_000, 75_500, 78_501].map(|ms| clock_mapping.earliest(ms)), [at(4_092), at(5_096), None]);
        // The source was last confirmed before it paused for a minute.
        clock_mapping.note(66_100, 76_000);
        assert_eq!([75_500, 76_000].map(|ms| clock_mapping.earliest(ms)), [at(5_096), at(66_100)]);
    }
}
