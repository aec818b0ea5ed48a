//! Simulates a node that loses its disk but keeps its id. A service manager keeps restarting the node while operators
//! remove it from the cluster and readmit it.

use std::collections::BTreeSet;

use model::base::ids::{GroupId, NodeId};
use node::config::{Config, Start};
use raft::incarnation::OUTDATED_FILE;
use raft::readmission::DAMAGED_FILE;
use raft::storage::memory::MemoryEngine;
use raft::storage::{Engine, REMEDY_DAMAGED};

use super::{Driver, IntendedState, Sim};
use crate::data_directory::DataDirectory;
use crate::disk::Left;
use crate::fault::{Fault, Kind};
use crate::host::{self, Ended};
use crate::topics::readmission::{Loss, Readmission};
use crate::workload::operator::Order;

/// The delay before the service manager restarts the node, and before a postponed disk loss is tried again.
const RETRY_MS: u64 = 500;

/// The node that has lost its disk.
pub(super) struct Readmitting {
    pub node: u64,
    loss: Loss,
    directory: DataDirectory,
}

impl Readmitting {
    /// Gives the node the flags that operators chose, and returns the directory that it may have to reset.
    pub fn prepare(&self, config: &mut Config) -> DataDirectory {
        if let Loss::Joins(member) = self.loss {
            config.start = Start::Join(host::address(member));
        }
        self.directory.clone()
    }
}

impl Driver {
    /// Empties or rolls back the node's disk, and orders the operators to readmit the node. Returns false if that is
    /// postponed, because the cluster is not designed to survive it now, or because the operators are busy with
    /// something that may need the node.
    pub(super) fn begin_readmission(&mut self, sim: &mut Sim<'_>, readmission: Readmission, now: u64) -> bool {
        let Readmission { node, loss, down_ms, noticed_ms, cut_after } = readmission;
        let Some(host) = self.nodes.get(&node) else { return false };
        let is_copy = matches!(loss, Loss::RolledBack | Loss::Marked);
        let content: MemoryEngine =
            host.copy.as_ref().filter(|_| is_copy).map(MemoryEngine::duplicate).unwrap_or_default();
        let (disk, voters) = (host.disk.clone(), self.voters());
        // A group without voters is about to be founded, perhaps by this node.
        let can_spare = |voters: &BTreeSet<u64>| voters.len() >= if voters.contains(&node) { 3 } else { 1 };
        // Whether a node has heard from this one since the copy was made, and so would notice the rollback.
        let knows = |witness: &u64| {
            *witness == node || self.nodes.get(witness).is_some_and(|it| it.disk.refutes(NodeId(node), &content))
        };
        let is_ready =
            !voters.is_empty() && voters.values().all(can_spare) && !self.orders.busy() && !self.is_splitting();
        let is_detectable = is_ready && voters.get(&GroupId::Directory).is_some_and(|voters| voters.iter().all(knows));
        if !is_ready || !(is_detectable || is_copy) {
            let at_ms = now + RETRY_MS;
            let index = self.faults.partition_point(|fault| fault.at_ms <= at_ms);
            self.faults.insert(index, Fault { at_ms, kind: Kind::Readmit(readmission) });
            return false;
        }
        if loss == Loss::Marked || !is_detectable {
            drop(content.write_file(OUTDATED_FILE, &[]));
            self.trace.mark("readmission of a marked copy");
        } else {
            self.trace.mark(if is_copy { "readmission of an older copy" } else { "readmission of an emptied disk" });
        }
        self.end_process(sim, node, Left::Nothing, true);
        disk.replace_content(&content);
        self.nodes.get_mut(&node).into_iter().for_each(|host| host.intended = IntendedState::DownUntil(now + down_ms));
        let directory = DataDirectory::new(node, disk, self.monitor.clone(), cut_after);
        self.readmitting = Some(Readmitting { node, loss, directory });
        self.orders.give(Order::Readmit { node, after_ms: noticed_ms });
        true
    }

    /// Restarts a node with a lost disk if it exited in one of the ways that the manual documents for a node that is
    /// not yet reset. Returns false for any other exit.
    pub(super) fn restart_unadmitted(&mut self, id: u64, ended: &Ended, now: u64) -> bool {
        let Some(Readmitting { directory, .. }) = self.readmitting.as_ref().filter(|it| it.node == id) else {
            return false;
        };
        let is_lost = self.monitor.seen().replaced.contains(&id);
        if directory.take_cut() {
            self.trace.mark("a reset was cut short");
        } else if is_lost && ended.exit_code == 3 && ended.reason.contains(REMEDY_DAMAGED) {
            self.trace.mark("a lost disk was refused");
        } else if ended.exit_code == 1 && (is_lost || directory.has(DAMAGED_FILE)) {
            self.trace.mark("a lost node found no member to ask");
        } else {
            return false;
        }
        self.nodes.get_mut(&id).into_iter().for_each(|host| host.intended = IntendedState::DownUntil(now + RETRY_MS));
        true
    }

    /// An interrupted reset can leave a running node marked as damaged. `readmit` then waits for a restart, which the
    /// operators perform.
    pub(super) fn poll_readmission(&mut self, now: u64) {
        let Some(Readmitting { node, directory, .. }) = &self.readmitting else { return };
        let runs = self.nodes.get(node).is_some_and(|host| !host.stopping && host.slot.inside().groups.is_some());
        if now.is_multiple_of(2_000) && runs && directory.has(DAMAGED_FILE) && !directory.has(OUTDATED_FILE) {
            self.faults.push_front(Fault { at_ms: now, kind: Kind::Bounce { node: *node } });
        }
    }
}
