//! Disks that are emptied, or replaced by an older copy. The node must find that out; operators then replace it.

use model::base::ids::{GroupId, NodeId};
use raft::storage::memory::MemoryEngine;

use super::{Driver, IntendedState, Sim};
use crate::disk::Left;
use crate::family::Family;

impl Driver {
    /// Stops a node, and restarts it later on the last copy of its disk, or on an empty one. Returns false and does nothing
    /// if the cluster is not designed to survive that, except in the `Beyond` family.
    pub(super) fn lose_disk(&mut self, sim: &mut Sim<'_>, id: u64, is_copy: bool, up_at: u64) -> bool {
        let Some(node) =
            self.nodes.get(&id).filter(|it| matches!(it.intended, IntendedState::Up | IntendedState::DownUntil(_)))
        else {
            return false;
        };
        let Some(content) = (if is_copy { node.copy.clone() } else { Some(MemoryEngine::default()) }) else {
            return false;
        };
        let voters = self.voters();
        let is_minority = voters.values().all(|voters| !voters.contains(&id) || voters.len() >= 3);
        // Only a node that has heard from this one since the copy was made can notice the rollback. Any of them may be
        // down, so every other directory voter must be able to notice it.
        let knows = |witness: &u64| {
            *witness == id || self.nodes.get(witness).is_some_and(|it| it.disk.refutes(NodeId(id), &content))
        };
        let is_detectable = voters.get(&GroupId::Directory).is_some_and(|voters| voters.iter().all(knows));
        let is_survivable = is_minority && is_detectable && !self.orders.changes_pending();
        if !is_survivable && self.world.family != Family::Beyond {
            return false;
        }
        self.evidence.lost(id, is_copy, self.trace.now_ms());
        self.end_process(sim, id, Left::Nothing, true);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.disk.replace_content(&content);
            node.intended = IntendedState::DownUntil(up_at);
        }
        true
    }
}
