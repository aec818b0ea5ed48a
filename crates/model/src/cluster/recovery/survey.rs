//! Surveys the surviving copies of a lost group, and checks that they agree with the other groups on who owns each
//! slot.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Source, Watch};
use crate::base::ids::{GroupId, NodeId, SlotId};
use crate::base::time::UnixMillis;
use crate::cluster::backup::{Mark, Moment};
use crate::cluster::scale::{Held, Holdings, Moved};
use crate::cluster::slot_move::{Answer, Holding, Role};
use crate::cluster::slots::SlotSet;

/// The copy of a group that one node reads.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyReport {
    pub applied: Option<Mark>,
    /// Its log time.
    pub time: UnixMillis,
    /// The end of a replica's log. None for a mirror.
    pub last_in_log: Option<Mark>,
    pub has_all_documents: bool,
    pub is_port: bool,
    /// One set, or two during a change.
    pub voters: Vec<BTreeSet<NodeId>>,
}

/// The reports of the nodes that answered.
#[derive(Debug, Clone, Default)]
pub struct Survey(pub BTreeMap<NodeId, CopyReport>);

impl Survey {
    fn newest(&self) -> Option<&CopyReport> {
        self.0.values().max_by_key(|copy| copy.last_in_log.max(copy.applied))
    }

    /// The voters that did not answer.
    pub fn lost_nodes(&self) -> BTreeSet<NodeId> {
        let voters = self.newest().into_iter().flat_map(|copy| &copy.voters).flatten();
        voters.copied().filter(|node| !self.0.contains_key(node)).collect()
    }

    /// Whether enough voters answered to elect a leader. Replicas of an old log, which ends before `first`, do not
    /// count.
    pub fn has_majority(&self, first: u64) -> bool {
        let is_majority =
            |voters: &BTreeSet<NodeId>| voters.iter().filter(|it| self.0.contains_key(it)).count() * 2 > voters.len();
        let current = self.newest().filter(|copy| copy.applied.is_some_and(|applied| applied.index >= first));
        current.is_some_and(|copy| copy.voters.iter().all(is_majority))
    }

    /// The replica with the most complete log.
    pub fn best_replica(&self) -> Option<Source> {
        let replicas = self.0.iter().filter_map(|(node, copy)| Some((copy.last_in_log?, *node, copy)));
        let (last, node, copy) = replicas.max_by_key(|(last, node, copy)| (*last, !copy.is_port, Reverse(*node)))?;
        let committed = copy.applied.map_or(0, |applied| applied.index);
        Some(Source { node, last, committed, complete_until: Moment(copy.time), backup: None })
    }

    /// The most advanced watch set: its node and its last entry.
    pub fn best_watch_set(&self) -> Option<(NodeId, Mark)> {
        let copies = self.0.iter().filter_map(|(node, copy)| Some((copy.applied?, *node, copy)));
        let best = copies.max_by_key(|(at, node, copy)| (*at, copy.has_all_documents, !copy.is_port, Reverse(*node)));
        best.map(|(applied, node, _)| (node, applied))
    }

    /// How complete the watch set would be after a recovery from `source`. Only entries that are known to be committed
    /// count, because a log may end with uncommitted entries from a leader that was replaced.
    pub fn watch(&self, source: &Source, mark: Option<u64>) -> Option<Watch> {
        let (node, last) = self.best_watch_set()?;
        let is_mark_reached = mark.is_some_and(|mark| last.index.max(source.committed) >= mark);
        Some(Watch { mark, node, last, is_mark_reached })
    }
}

/// The slots that came to a group or left it after its source ends, at entry `last`. `holdings` has the group's slot
/// state according to the source, and `newest` has it according to the group's most advanced copy.
pub fn disputed_slots(holdings: &Holdings, group: GroupId, last: u64, newest: &Moved) -> SlotSet {
    let owns = |holding: Holding| matches!(holding.role, Role::Owner { .. });
    let is_disputed = |slot: &SlotId| {
        let in_source = holdings.of(group, *slot);
        let later = newest.get(slot).copied().unwrap_or_else(|| Held::at_first(Some(&holdings.first), group, *slot));
        if later.since > last || (later.holding.epoch, owns(later.holding)) != (in_source.epoch, owns(in_source)) {
            return true;
        }
        let others = holdings.groups.keys().map(|other| holdings.of(*other, *slot));
        let Some(other) = others.filter(|other| other.epoch > in_source.epoch).max_by_key(|other| other.epoch) else {
            return false;
        };
        let can_adopt = matches!(other.role, Role::Keeper { .. })
            && matches!(in_source.role, Role::Taker { id, sealed: Some(_) } if id.epoch == other.epoch);
        owns(in_source) || (other.answer() == Answer::Elsewhere(group) && !can_adopt)
    };
    SlotSet::all().iter().filter(is_disputed).collect()
}
