//! Nodes that start empty under their old id, and groups that are removed.

use std::collections::{BTreeMap, BTreeSet};

use model::base::codec;
use model::base::ids::{GroupId, SlotId};
use model::cluster::scale::RemovedGroups;
use model::storage::tables::REMOVED_GROUPS;
use raft::StoredVote;

use super::{Leader, Monitor, Positions, Seen};
use crate::event;

impl Monitor {
    /// Observes a node beginning to reset its data directory, and checks that it has been removed as a voter of each
    /// group since its disk was lost. `lost_at` has each group's committed index at the time of the loss.
    ///
    /// The monitor still holds the node to its votes, up to the last leader that committed an entry. The node may
    /// forget a vote for a later candidate: a quorum without the node has accepted its removal, so that vote can elect
    /// nobody.
    pub fn resets(&self, node: u64, lost_at: &Positions, leaders: &BTreeMap<GroupId, Leader>) {
        event!(self.trace, "reset {node}");
        let mut seen = self.seen();
        let still_voter_of = lost_at.iter().find(|(group, index)| seen.has_voted_since(node, **group, **index));
        for (group, (term, leader)) in leaders {
            if let Some(vote) = seen.votes.get_mut(&(node, *group)).filter(|it| (it.term, it.node) >= (*term, *leader))
            {
                *vote = StoredVote { term: *term, node: *leader, committed: false };
            }
        }
        seen.members.retain(|(of, _), _| *of != node);
        drop(seen);
        if let Some((group, _)) = still_voter_of {
            self.violated("Readmitted", format!("node {node} forgets its votes while it is a voter of {group}"));
        }
    }
}

impl Seen {
    /// By group, the leader of the last entry that was applied anywhere.
    pub fn last_leaders(&self) -> BTreeMap<GroupId, Leader> {
        let leader = |(group, index): (&GroupId, &u64)| Some((*group, *self.applied.get(&(*group, *index))?));
        self.committed.iter().filter_map(leader).collect()
    }

    /// Whether a node is a voter in every membership from the one in force at an entry to the last that is committed.
    fn has_voted_since(&self, node: u64, group: GroupId, index: u64) -> bool {
        let logs = self.members.iter().filter(|((_, of), _)| *of == group);
        let committed = self.committed.get(&group).copied().unwrap_or(0);
        let all = Vec::from_iter(logs.flat_map(|(_, members)| members.range(..=committed)));
        let Some(first) = all.iter().map(|(at, _)| **at).filter(|at| *at <= index).max() else { return false };
        all.iter().filter(|(at, _)| **at >= first).all(|(_, sets)| sets.iter().any(|voters| voters.contains(&node)))
    }

    /// Notes the groups that a row of the directory lists as removed.
    pub(super) fn removal(&mut self, group: GroupId, key: &[u8], value: &[u8], now: u64) {
        if group == GroupId::Directory
            && key.starts_with(REMOVED_GROUPS.tag)
            && let Ok(RemovedGroups(removed)) = codec::decode(value)
        {
            for group in removed {
                self.removed.entry(group).or_insert(now);
            }
        }
    }

    /// The groups that were removed by `at_ms` and are absent from `positions`.
    pub fn gone(&self, positions: &Positions, at_ms: u64) -> BTreeSet<GroupId> {
        let gone = self.removed.iter().filter(|(group, since)| **since <= at_ms && !positions.contains_key(*group));
        gone.map(|(group, _)| *group).collect()
    }

    /// The last group to adopt a slot, in a cluster that started with `founded` records groups.
    pub fn owner(&self, slot: SlotId, founded: u16) -> GroupId {
        self.adoptions_of(slot).next().map_or(GroupId::Records(slot.0 % founded), |(_, group, _)| group)
    }

    /// Whether a slot, which began in the group `first`, has been in a group that was removed after a time.
    pub fn was_in_a_group_removed_after(&self, slot: SlotId, first: GroupId, at_ms: u64) -> bool {
        let mut owners = self.adoptions_of(slot).map(|(_, group, _)| group).chain([first]);
        owners.any(|group| self.removed.get(&group).is_some_and(|since| at_ms <= *since))
    }
}
