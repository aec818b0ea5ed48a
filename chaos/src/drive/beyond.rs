//! Drives a world that breaks the design's assumptions. It records evidence of which nodes had each lookout and when,
//! and uses that to judge whether a GO (a lane clearing a listed traveller) is excusable.

use model::base::ids::GroupId;
use model::records::record::Dataset;
use raft::storage::Engine;

use super::{Driver, IntendedState};
use crate::backup_store::BackupStore;
use crate::family::beyond::{GO_EXCUSED, GROWN, STOPPED};
use crate::host::Ended;

/// A node that stopped with an error is started again after this time, as a service manager would.
const RESTART_MS: u64 = 2_000;

impl Driver {
    /// Restarts a node whatever made it stop, since in these worlds stopping is always allowed.
    pub(super) fn restart_regardless(&mut self, id: u64, ended: &Ended, now: u64) {
        let stopped_itself = ended.exit_code != 0;
        if stopped_itself {
            self.trace.mark(STOPPED);
        }
        // A node with neither data nor its first-start flags does not know its cluster, so it cannot present its backup
        // store to any other node.
        let has_data = self.nodes.get(&id).is_some_and(|node| node.disk.has_data().unwrap_or(false));
        if stopped_itself && (has_data || !self.world.drops_first_start_flags) {
            self.evidence.stopped_by_itself(id);
        }
        let is_sound = !self.monitor.seen().replaced.contains(&id) && !self.monitor.seen().rotted(id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.intended = IntendedState::DownUntil(now + if stopped_itself { RESTART_MS } else { 500 });
            node.gave_up = stopped_itself && is_sound && self.evidence.was_member(id);
        }
    }

    pub(super) fn poll_evidence(&mut self, now: u64) {
        if !self.cuts.is_empty() {
            self.evidence.cut(now);
        }
        let mut responses = self.shared.responses();
        for node in self.nodes.values() {
            let groups = node.slot.inside().groups.clone();
            if node.process.is_paused() || (groups.is_none() && !node.gave_up) {
                self.evidence.away(node.id, now);
            }
            if node.process.is_paused() || !node.process.is_alive() {
                self.evidence.down(node.id, node.process.is_paused(), now);
            }
            let Some(group) = groups.as_ref().and_then(|groups| groups.get(GroupId::Records(0)).ok()) else { continue };
            // Reading a damaged row would tell the node of the damage.
            if self.monitor.seen().rotted(node.id) {
                self.evidence.away(node.id, now);
                continue;
            }
            for listed in &responses.listed {
                let is_applied =
                    || group.read_watch(|it| it.record(Dataset::Tecs, listed.id)).is_ok_and(|it| it.is_some());
                if !self.evidence.holds(node.id, listed.id) && is_applied() {
                    self.evidence.applied(node.id, listed.id, group.machine().progress().borrow().applied, now);
                }
            }
            self.evidence.backed_up(
                node.id,
                group.backup_end(),
                self.backup_stores.get(&node.id).map_or(0, BackupStore::incarnations_saved_ms),
            );
        }
        for cleared in responses.cleared.drain(..) {
            let Some(why) = self.evidence.against(&cleared) else {
                self.trace.mark(GO_EXCUSED);
                continue;
            };
            let (node, id, at_ms) = (cleared.node, cleared.listed.id, cleared.listed.acknowledged_ms);
            let what = format!("node {node} said GO for lookout {id}, which was acknowledged at {at_ms} ms: {why}");
            self.monitor.violated("NoGoWithEvidence", what);
        }
    }

    /// For the oracle Grown: a cluster that grows from one node never has two voters, since it would stop when either
    /// fails.
    pub(super) fn poll_growth(&mut self, now: u64) {
        if self.world.nodes > 1 {
            return;
        }
        for (group, voters) in self.voters() {
            match voters.len() {
                2 => drop(self.two_voters.get_or_insert((now, format!("{group} has the two voters {voters:?}")))),
                3 if !self.has_grown => {
                    self.has_grown = true;
                    self.trace.mark(GROWN);
                }
                _ => {}
            }
        }
    }
}
