//! Tracks when everything must work: the spans in which enough nodes are healthy, and the end of a run.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use model::audit::groups::FIRST;
use model::base::ids::GroupId;
use raft::group::Group;

use super::{Driver, IntendedState, name};
use crate::family::Family;

/// The cluster must be healthy and in use for this long before the clients stop.
const HEALTHY_MS: u64 = 4_000;
/// The run then continues for this long, so that everything is delivered, indexed and replicated.
const QUIET_MS: u64 = 9_000;
/// Nodes also write on their own timers. A write just before the end has at most this long to reach all replicas.
const LAST_WRITE_MS: u64 = 1_000;
/// The time allowed for a node that has just gained a group, which copies its state before it backs up its log.
const BACKUP_MS: u64 = 30_000;
/// Everything is expected to work once the last fault has been over for this long.
pub const STEADY_AFTER_MS: u64 = 8_000;

/// A span of time in which primary queries must be answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Steady {
    pub from_ms: u64,
    pub to_ms: u64,
    /// The nodes that were healthy throughout.
    pub well: BTreeSet<u64>,
}

fn extend(spans: &mut Vec<Steady>, well: BTreeSet<u64>, now: u64) {
    match spans.last_mut() {
        Some(last) if last.to_ms + 40 >= now && last.well == well => last.to_ms = now,
        _ => spans.push(Steady { from_ms: now, to_ms: now, well }),
    }
}

impl Driver {
    /// Records the spans in which enough nodes have been healthy for long enough that every query must be answered.
    pub(super) fn poll_steadiness(&mut self, now: u64) {
        if self.orders.changes_pending() {
            self.disturbed_ms = self.disturbed_ms.max(now);
        }
        let members: Vec<u64> =
            self.nodes.values().filter(|node| node.intended != IntendedState::Removed).map(|node| node.id).collect();
        let cuts = &self.cuts;
        let one_way = |a: u64, b: u64| cuts.contains_key(&(name(a), name(b)));
        let cut = |a: u64, b: u64| !cuts.is_empty() && (one_way(a, b) || one_way(b, a));
        // A node cut off from half of the others is unhealthy. The rest are unhealthy only if they are cut off from
        // each other.
        let is_isolated = |a: &u64| members.iter().filter(|b| *b != a && cut(*a, **b)).count() * 2 >= members.len();
        let isolated: BTreeSet<u64> = members.iter().copied().filter(is_isolated).collect();
        let is_cut_off =
            |a: u64| isolated.contains(&a) || members.iter().any(|b| *b != a && !isolated.contains(b) && cut(a, *b));
        let cut_off: BTreeSet<u64> = members.iter().copied().filter(|node| is_cut_off(*node)).collect();
        let mut serving = 0;
        for node in self.nodes.values_mut() {
            let runs = node.process.is_alive() && !node.process.is_paused() && !cut_off.contains(&node.id);
            serving += usize::from(runs);
            let well =
                runs && node.intended == IntendedState::Up && !node.stopping && node.slot.inside().groups.is_some();
            if !well {
                node.disturbed_ms = node.disturbed_ms.max(now);
            }
        }
        let without_quorum = serving * 2 <= members.len() && now >= self.world.settle_ms;
        if without_quorum && !self.without_quorum {
            self.trace.mark("no quorum");
        }
        self.without_quorum = without_quorum;
        let well: BTreeSet<u64> = self
            .nodes
            .values()
            .filter(|node| now >= node.disturbed_ms.max(self.disturbed_ms) + STEADY_AFTER_MS)
            .map(|node| node.id)
            .collect();
        let groups = well.first().and_then(|id| self.nodes.get(id)).and_then(|node| node.slot.inside().groups.clone());
        let Some(groups) = groups else { return };
        let is_lost = |group: &&Group| {
            let voters = group.status().voters;
            voters.iter().filter(|voter| well.contains(&voter.0)).count() * 2 <= voters.len()
        };
        // If an added audit group is lost, another one takes over.
        match groups.iter().find(is_lost) {
            Some(lost) if lost.id() <= FIRST => {
                if self.world.sharded.is_some()
                    && let Some(bridging) = self.serving_without_a_shard(&well)
                {
                    extend(&mut self.bridged, bridging, now);
                }
                return;
            }
            Some(lost) if !lost.status().voters.is_empty() => self.trace.mark("steady without an audit group"),
            _ => {}
        }
        if serving < members.len() {
            self.trace.mark("steady while a node was away");
        }
        extend(&mut self.steady, well, now);
    }

    /// Whether some node knows of a move that is not over.
    pub(super) fn is_moving(&self) -> bool {
        self.nodes.values().filter_map(|node| node.slot.inside().groups.clone()).any(|groups| {
            let scale = groups.get(GroupId::Directory).and_then(|directory| directory.read(|state| state.scale()));
            scale.is_ok_and(|scale| scale.open().is_some())
        })
    }

    pub(super) fn is_splitting(&self) -> bool {
        self.nodes.values().filter_map(|node| node.slot.inside().groups.clone()).any(|groups| {
            let split = groups.get(GroupId::Directory).and_then(|directory| directory.read(|state| state.open_split()));
            split.is_ok_and(|split| split.is_some())
        })
    }

    /// Whether a replica lacks an entry that another has applied, or has a message in its outbox.
    fn is_something_under_way(&self) -> bool {
        let committed = self.monitor.seen().committed.clone();
        let up = self.nodes.values().filter(|node| node.intended == IntendedState::Up);
        up.filter_map(|node| node.slot.inside().groups.clone()).any(|groups| {
            groups.iter().filter(|group| !group.is_mirror()).any(|group| {
                committed.get(&group.id()).is_some_and(|index| group.status().applied < *index)
                    || group.read(|state| state.outbox_length(1)).is_ok_and(|messages| messages > 0)
            })
        })
    }

    /// In a sharded cluster, whether an audit group has required entries that are in no undamaged node's backup.
    /// Required are the entries that were committed when this function was first called.
    fn are_audit_backups_behind(&mut self) -> bool {
        if self.world.sharded.is_none() || !self.world.backed_up {
            return false;
        }
        let seen = self.monitor.seen();
        let audit = seen.committed.iter().filter(|(group, _)| matches!(group, GroupId::Audit(_)));
        let due = self.to_back_up.get_or_insert_with(|| audit.map(|(group, index)| (*group, *index)).collect());
        let undamaged = Vec::from_iter(self.nodes.values().filter(|node| !seen.rotted(node.id)));
        drop(seen);
        for groups in undamaged.iter().filter_map(|node| node.slot.inside().groups.clone()) {
            due.retain(|group, index| !groups.get(*group).is_ok_and(|group| group.backup_end() >= *index));
        }
        !due.is_empty()
    }

    /// Whether the run is over: the cluster was healthy for a while after the last fault, the clients have stopped, and
    /// their remaining work is done.
    pub(super) fn is_over(&mut self, now: u64) -> bool {
        match self.world.family {
            Family::Standard | Family::Swarm => {}
            Family::Beyond => return now >= self.world.faults.last().map_or(0, |it| it.at_ms) + self.world.calm_ms,
            Family::Raft => return self.has_every_node_checked(now),
        }
        let longer_ms = crate::topics::pointers::longer_ms(&self.world);
        if let Some(closed) = self.closed_ms {
            if (closed + QUIET_MS / 2..closed + BACKUP_MS).contains(&now) && self.are_audit_backups_behind() {
                self.backups_behind_ms = now;
            }
            let end = (closed + QUIET_MS + longer_ms).max(self.backups_behind_ms + 1);
            return now >= end + LAST_WRITE_MS || now >= end && !self.is_something_under_way();
        }
        if now.is_multiple_of(100) && self.is_splitting() {
            self.splitting_ms = now;
        }
        let pending = !self.faults.is_empty() || !self.heals.is_empty() || self.orders.busy();
        let steady = self.steady.last().filter(|span| span.to_ms + 40 >= now);
        let healthy = steady.is_some_and(|span| span.to_ms - span.from_ms >= HEALTHY_MS);
        let all_well = self.nodes.values().all(|node| match node.intended {
            IntendedState::Up => now >= node.disturbed_ms + STEADY_AFTER_MS,
            IntendedState::Removed | IntendedState::NotStarted => true,
            IntendedState::DownUntil(_) | IntendedState::Damaged => false,
        });
        let calm_from_ms = self.disturbed_ms.max(self.repairing_ms) + STEADY_AFTER_MS + longer_ms;
        if !pending && healthy && all_well && now >= calm_from_ms && !self.is_moving() && self.is_archive_at_rest(now) {
            self.closed_ms = Some(now);
            self.shared.closing.store(true, Ordering::Relaxed);
        }
        false
    }
}
