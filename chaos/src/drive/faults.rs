//! Starts and ends a run's faults, on the nodes and on the network.

use std::collections::BTreeSet;
use std::time::Duration;

use model::base::ids::{GroupId, UserId};
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::cluster::outbox::Destination;

use super::{Driver, IntendedState, Sim, name};
use crate::clock::EPOCH_MS;
use crate::disk::Left;
use crate::event;
use crate::family::Family;
use crate::fault::Kind;
use crate::kill_switch::Kill;
use crate::people;
use crate::process::Standstill;
use crate::wire::ConnectionState;
use crate::workload::operator::Order;

/// The action that ends a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Heal {
    Reconnect(Vec<(String, String)>),
    Latency(u64, u64),
    Release(u64, u64),
    Sync(u64),
    /// The node's full disk has free space again.
    Room(u64),
    Mirrors(u64),
    Clock(u64, i64),
    /// A machine that was suspended has resumed, and now corrects its wall clock.
    Woken(u64),
    /// No snapshot transfer began that could be interrupted.
    Uncut(u64),
    /// The node did not reach the step at which it was to be killed.
    Spared(u64),
}

impl Heal {
    /// Whether it only cancels a pending fault whose trigger never occurred.
    pub(super) fn is_only_a_time_limit(&self) -> bool {
        matches!(self, Self::Uncut(_) | Self::Spared(_))
    }
}

/// A snapshot transfer is interrupted only if it begins within this time.
const CUT_WITHIN_MS: u64 = 12_000;
/// A node is killed at a step only if it reaches the step within this time.
const KILLED_WITHIN_MS: u64 = 3_000;

impl Driver {
    /// Ends expired faults and starts those that are due.
    pub(super) fn heal_and_inject(&mut self, sim: &mut Sim<'_>, now: u64) {
        let due: Vec<u64> = self.heals.range(..=now).map(|(at, _)| *at).collect();
        for heal in due.iter().filter_map(|at| self.heals.remove(at)).flatten().collect::<Vec<_>>() {
            // Another fault of the same kind may last longer.
            let additive = matches!(heal, Heal::Reconnect(_) | Heal::Clock(..));
            if !additive && self.heals.values().flatten().any(|later| *later == heal) {
                continue;
            }
            event!(self.trace, "heal {heal:?}");
            self.changes.push((now, now));
            self.heal(sim, heal);
        }
        while self.faults.front().is_some_and(|fault| fault.at_ms <= now) {
            if let Some(fault) = self.faults.pop_front() {
                self.fault(sim, fault.kind, now);
            }
        }
    }

    /// Marks these nodes as unhealthy until `until`; all nodes if the list is empty.
    pub(super) fn disturb(&mut self, nodes: &[u64], until: u64) {
        if nodes.is_empty() {
            self.disturbed_ms = self.disturbed_ms.max(until);
        }
        for node in nodes {
            if let Some(node) = self.nodes.get_mut(node) {
                node.disturbed_ms = node.disturbed_ms.max(until);
            }
        }
    }

    pub(super) fn cut(&mut self, sim: &mut Sim<'_>, pairs: &[(String, String)]) {
        for (from, to) in pairs {
            let count = self.cuts.entry((from.clone(), to.clone())).or_default();
            *count += 1;
            if *count == 1 {
                sim.partition_oneway(from.as_str(), to.as_str());
            }
        }
    }

    pub(super) fn reconnect(&mut self, sim: &mut Sim<'_>, pairs: &[(String, String)]) {
        for (from, to) in pairs {
            let Some(count) = self.cuts.get_mut(&(from.clone(), to.clone())) else { continue };
            *count -= 1;
            if *count == 0 {
                self.cuts.remove(&(from.clone(), to.clone()));
                sim.repair_oneway(from.as_str(), to.as_str());
            }
        }
    }

    fn heal_at(&mut self, at: u64, heal: Heal) {
        let nodes = match &heal {
            // These mark no node as unhealthy. The effect of partitions is derived from the current cuts.
            Heal::Reconnect(_) | Heal::Uncut(_) | Heal::Spared(_) => Vec::new(),
            Heal::Latency(a, b) | Heal::Release(a, b) => vec![*a, *b],
            Heal::Sync(node) | Heal::Mirrors(node) | Heal::Room(node) | Heal::Clock(node, _) | Heal::Woken(node) => {
                vec![*node]
            }
        };
        if !nodes.is_empty() {
            self.disturb(&nodes, at);
        }
        self.heals.entry(at).or_default().push(heal);
    }

    fn heal(&mut self, sim: &mut Sim<'_>, heal: Heal) {
        match heal {
            Heal::Reconnect(pairs) => self.reconnect(sim, &pairs),
            Heal::Latency(a, b) => self.set_latency(sim, a, b),
            Heal::Release(a, b) => {
                sim.release(name(a), name(b));
                // Cuts that other faults caused stay in place.
                for (from, to) in [(name(a), name(b)), (name(b), name(a))] {
                    if self.cuts.contains_key(&(from.clone(), to.clone())) {
                        sim.partition_oneway(from, to);
                    }
                }
            }
            Heal::Sync(node) => {
                if let Some(node) = self.nodes.get(&node) {
                    node.disk.set_sync_us(self.world.sync_us);
                }
            }
            Heal::Room(node) => {
                if let Some(node) = self.nodes.get(&node) {
                    node.disk.set_full(false);
                }
            }
            Heal::Mirrors(node) => self.nodes.get(&node).into_iter().for_each(|it| it.disk.stall_mirrors(false)),
            Heal::Uncut(node) => {
                if let Some(node) = self.nodes.get(&node) {
                    node.disk.cut_after_pieces(None);
                }
            }
            Heal::Spared(node) => {
                if let Some(node) = self.nodes.get(&node) {
                    node.disk.kill_switch().disarm();
                }
            }
            Heal::Woken(node) => {
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.process.set_clock_right();
                }
            }
            Heal::Clock(node, by_ms) => {
                if let Some(node) = self.nodes.get(&node) {
                    node.process.clock.jump_ms(by_ms);
                }
            }
        }
    }

    /// Cuts a newly started node off from every set of nodes that is currently isolated.
    pub(super) fn isolate(&mut self, sim: &mut Sim<'_>, newcomer: u64, now: u64) {
        self.isolations.retain(|(until, _)| *until > now);
        for (until, inside) in self.isolations.clone() {
            let both = |inner: &u64| [(name(*inner), name(newcomer)), (name(newcomer), name(*inner))];
            let pairs: Vec<_> = inside.iter().filter(|inner| self.nodes.contains_key(inner)).flat_map(both).collect();
            self.cut(sim, &pairs);
            self.heal_at(until, Heal::Reconnect(pairs));
        }
    }

    /// Pairs in both directions between some nodes and other hosts.
    fn pairs_between(&self, nodes: &[u64], clients_too: bool) -> Vec<(String, String)> {
        let inside: BTreeSet<String> = nodes.iter().map(|node| name(*node)).collect();
        let clients: BTreeSet<String> = self.clients.iter().map(|client| client.name.clone()).collect();
        let outside = self.all_hosts();
        let outside: Vec<_> = outside
            .into_iter()
            .filter(|host| !inside.contains(host) && (clients_too || !clients.contains(host)))
            .collect();
        let known: Vec<_> = inside.into_iter().filter(|host| self.all_hosts().contains(host)).collect();
        let mut pairs = Vec::new();
        for a in &known {
            for b in &outside {
                pairs.push((a.clone(), b.clone()));
                pairs.push((b.clone(), a.clone()));
            }
        }
        pairs
    }

    fn fault(&mut self, sim: &mut Sim<'_>, kind: Kind, now: u64) {
        event!(self.trace, "fault {kind:?}");
        let has_target = match &kind {
            Kind::Crash { node, .. }
            | Kind::KillAt { node, .. }
            | Kind::Bounce { node }
            | Kind::Rot { node, .. }
            | Kind::CutTransfer { node, .. }
            | Kind::Forge { node }
            | Kind::LoseSpool { node, .. }
            | Kind::Redeliver { node } => self.is_alive(*node),
            Kind::Pause { node, .. } => {
                self.nodes.get(node).is_some_and(|it| it.process.is_alive() && !it.process.is_paused())
            }
            Kind::RemoveNode { node } => self.nodes.get(node).is_some_and(|it| it.intended != IntendedState::Removed),
            _ => true,
        };
        let name = kind.name();
        let erratic_ms = if let Kind::Delay { for_ms, .. } = kind { for_ms } else { 0 };
        self.changes.push((now, now + erratic_ms));
        if has_target && self.try_inject(sim, kind, now) {
            self.trace.mark(&format!("fault: {name}"));
        }
    }

    /// Injects a fault. Returns false if it had nothing to affect.
    fn try_inject(&mut self, sim: &mut Sim<'_>, kind: Kind, now: u64) -> bool {
        match kind {
            Kind::Crash { node, left, down_ms, silent } => self.crash(sim, node, left, silent, now + down_ms),
            Kind::KillAt { node, step, left, down_ms } => {
                if let Some(host) = self.nodes.get(&node) {
                    host.disk.kill_switch().arm(Kill { step, left, down_ms });
                }
                self.heal_at(now + KILLED_WITHIN_MS, Heal::Spared(node));
            }
            Kind::CrashAtMark { .. } => self.mark_crashes.push(kind),
            Kind::CrashAll { left, down_ms } => {
                for node in self.living() {
                    let spread = self.rng.below(500);
                    self.crash(sim, node, left, true, now + down_ms + spread);
                }
            }
            Kind::Night { down_ms, .. } => {
                for node in self.living() {
                    self.crash(sim, node, Left::All, false, now + down_ms);
                }
                let early_ms = std::mem::take(&mut self.early_ms);
                let processes = self.nodes.values().map(|node| &node.process).chain(&self.clients);
                processes.for_each(|process| process.clock.jump_ms(early_ms));
            }
            Kind::Bounce { node } => {
                if let Some(node) = self.nodes.get_mut(&node) {
                    // The node may be stopping already.
                    node.stopping = true;
                    node.slot.stop();
                }
            }
            Kind::Pause { node, for_ms, how } => {
                if let Some(host) = self.nodes.get_mut(&node) {
                    host.process.pause_until(now, now + for_ms, how);
                    if how == Standstill::Machine {
                        host.suspensions.push((now, now + for_ms));
                    }
                }
                if how == Standstill::Machine {
                    self.heal_at(now + for_ms + crate::oracles::dated::CLOCK_SET_MS, Heal::Woken(node));
                }
            }
            Kind::Partition { a, b, for_ms } => {
                let pairs = vec![(name(a), name(b)), (name(b), name(a))];
                self.cut(sim, &pairs);
                self.heal_at(now + for_ms, Heal::Reconnect(pairs));
            }
            Kind::OneWay { from, to, for_ms } => {
                let pairs = vec![(name(from), name(to))];
                self.cut(sim, &pairs);
                self.heal_at(now + for_ms, Heal::Reconnect(pairs));
            }
            Kind::Isolate { nodes, for_ms } => {
                let pairs = self.pairs_between(&nodes, true);
                self.cut(sim, &pairs);
                self.heal_at(now + for_ms, Heal::Reconnect(pairs));
                self.isolations.push((now + for_ms, nodes));
            }
            Kind::Split { nodes, for_ms } => {
                let pairs = self.pairs_between(&nodes, false);
                self.cut(sim, &pairs);
                self.heal_at(now + for_ms, Heal::Reconnect(pairs));
                self.isolations.push((now + for_ms, nodes));
            }
            Kind::Delay { a, b, max_ms, for_ms } => {
                sim.set_link_max_message_latency(name(a), name(b), Duration::from_millis(max_ms));
                self.heal_at(now + for_ms, Heal::Latency(a, b));
            }
            Kind::Hold { a, b, for_ms } => {
                sim.hold(name(a), name(b));
                self.heal_at(now + for_ms, Heal::Release(a, b));
            }
            Kind::Drop { from, to } => {
                self.disturb(&[from, to], now);
                return self.connections.decide(&name(from), &name(to), ConnectionState::Dropped);
            }
            Kind::HalfOpen { from, to } => {
                self.disturb(&[from, to], now);
                return self.connections.decide(&name(from), &name(to), ConnectionState::HalfOpen);
            }
            Kind::HalfOpenClients { to } => {
                let nodes: Vec<u64> = self.nodes.keys().copied().filter(|node| to == 0 || *node == to).collect();
                self.disturb(&nodes, now);
                let mut any = false;
                for client in &self.clients {
                    for node in &nodes {
                        any |= self.connections.decide(&client.name, &name(*node), ConnectionState::HalfOpen);
                    }
                }
                return any;
            }
            Kind::SlowDisk { node, sync_ms, for_ms } => {
                if let Some(host) = self.nodes.get(&node) {
                    host.disk.set_sync_us((sync_ms * 500, sync_ms * 1_000));
                    self.heal_at(now + for_ms, Heal::Sync(node));
                }
            }
            Kind::FullDisk { node, for_ms } => {
                if let Some(host) = self.nodes.get_mut(&node) {
                    host.disk.set_full(true);
                    host.was_full = true;
                    self.heal_at(now + for_ms, Heal::Room(node));
                }
            }
            Kind::Rot { node, group, number } => {
                let group = group.map(|group| self.group_or_held(node, group));
                let rotted = self.nodes.get(&node).and_then(|node| node.disk.rot(Kind::which(group), number));
                if rotted.is_none() {
                    return false;
                }
                self.crash(sim, node, Left::All, false, now + 200);
            }
            Kind::CopyDisk { node } => {
                self.nodes.get_mut(&node).into_iter().for_each(|it| it.copy = Some(it.disk.copy()));
                self.evidence.copied(node, now);
            }
            Kind::LoseDisk { node, is_copy, down_ms } => return self.lose_disk(sim, node, is_copy, now + down_ms),
            Kind::ClockJump { node, by_ms, for_ms } => {
                if let Some(host) = self.nodes.get(&node) {
                    host.process.clock.jump_ms(by_ms);
                    self.heal_at(now + for_ms, Heal::Clock(node, -by_ms));
                }
            }
            Kind::ClockStep { nodes, by_ms, for_ms } => {
                for node in nodes {
                    if let Some(host) = self.nodes.get(&node) {
                        host.process.clock.jump_ms(by_ms);
                        self.heal_at(now + for_ms, Heal::Clock(node, -by_ms));
                    }
                }
            }
            Kind::CutTransfer { node, pieces, crash } => {
                if let Some(host) = self.nodes.get_mut(&node) {
                    host.disk.cut_after_pieces(Some(pieces));
                    host.cut_by_crash = crash;
                }
                self.heal_at(now + CUT_WITHIN_MS, Heal::Uncut(node));
                // The node must miss enough entries to need a snapshot.
                let away = self.rng.between(2_000, 5_000);
                self.crash(sim, node, Left::Part, true, now + away);
            }
            Kind::Redeliver { node } => return self.redeliver(node),
            Kind::Forge { node } => return self.forge(node, now),
            Kind::Transfer { .. } | Kind::Snapshot { .. } if self.world.family == Family::Raft => {
                return self.order_directly(&kind);
            }
            Kind::SetVoter { .. } => return self.order_directly(&kind),
            Kind::Transfer { group, to } => {
                let to = self.node_or_holder(to, group);
                self.disturb(&[], now);
                self.orders.give(Order::Transfer { group, to });
            }
            Kind::Snapshot { node } => self.orders.give(Order::Snapshot { node }),
            Kind::LoseSpool { node, device } => {
                self.crash(sim, node, Left::Nothing, true, now + 200);
                self.nodes.get(&node).into_iter().for_each(|host| host.disk.replace_spool(device));
            }
            Kind::Program { node, level } => {
                self.nodes.get_mut(&node).into_iter().for_each(|host| host.level = Level(level));
                return self.is_alive(node) && self.try_inject(sim, Kind::Bounce { node }, now);
            }
            Kind::RaiseLevel => self.orders.give(Order::RaiseLevel),
            Kind::Place { voters, replaced } => {
                replaced.iter().for_each(|(_, new)| self.start_new(sim, *new, now));
                self.orders.give(Order::Place { voters, replaced });
            }
            Kind::AddGroup => self.orders.give(Order::AddGroup),
            Kind::MoveSlots { to, slots } => self.orders.give(Order::Move { to, slots }),
            Kind::StopMove => self.orders.give(Order::StopMove),
            Kind::AddAuditGroup { number, region } => self.orders.give(Order::AddAuditGroup { number, region }),
            Kind::LoseAuditGroup { down_ms } => {
                let known = self.nodes.values().filter_map(|node| node.slot.inside().groups.clone());
                let known = known.filter_map(|groups| Some(groups.get(GroupId::Audit(1)).ok()?.status().voters));
                let voters = known.max_by_key(BTreeSet::len).unwrap_or_default();
                for voter in voters.iter().take(voters.len().div_ceil(2)) {
                    self.crash(sim, voter.0, Left::Nothing, true, now + down_ms);
                }
                return !voters.is_empty();
            }
            Kind::Rebalance { add, drain } => {
                add.iter().for_each(|new| self.start_new(sim, *new, now));
                self.orders.give(Order::Rebalance { add, drain });
            }
            Kind::SplitGroup { group } => self.orders.give(Order::Split { group }),
            Kind::LoseShard { down_ms } => {
                let lost = self.losable_replicas();
                lost.iter().for_each(|node| self.crash(sim, *node, Left::Nothing, true, now + down_ms));
                return !lost.is_empty();
            }
            Kind::LoseNode { node } => self.lose_node(sim, node, now),
            Kind::CutFromShard { node, group, for_ms } => {
                let holders = self.voters().remove(&GroupId::Records(group)).unwrap_or_default();
                for holder in holders.into_iter().filter(|holder| *holder != node) {
                    self.try_inject(sim, Kind::Partition { a: node, b: holder, for_ms }, now);
                }
            }
            Kind::CutNewPort { node, for_ms } => {
                if self.is_in_a_layout(node) {
                    return self.try_inject(sim, Kind::Split { nodes: vec![node], for_ms }, now);
                }
                let retry = crate::fault::Fault { at_ms: now + 50, kind };
                if retry.at_ms < self.world.calm_at_ms() {
                    self.faults.insert(self.faults.partition_point(|it| it.at_ms <= retry.at_ms), retry);
                }
                return false;
            }
            Kind::StallMirrors { node, for_ms } => {
                self.nodes.get(&node).into_iter().for_each(|host| host.disk.stall_mirrors(true));
                self.heal_at(now + for_ms, Heal::Mirrors(node));
            }
            Kind::Archive { trouble, awaits_the_year } => {
                self.shared.archive.iter().for_each(|archive| archive.expect(trouble, awaits_the_year));
            }
            Kind::Readmit(readmission) => return self.begin_readmission(sim, readmission, now),
            Kind::RemoveGroup { group, to } => self.begin_removal(group, to),
            Kind::On { cue, fault } => self.cued.push((cue, *fault)),
            Kind::RotateKeys => self.orders.give(Order::RotateKeys),
            Kind::AddNode { node, learner } => {
                self.disturb(&[], now);
                self.start_new(sim, node, now);
                self.orders.give(Order::Add { node, learner });
            }
            Kind::Join { node } => {
                self.start(sim, node);
                self.orders.give(Order::Join { node });
            }
            Kind::RemoveNode { node } => {
                self.disturb(&[], now);
                self.orders.give(Order::Remove { node });
            }
        }
        true
    }

    pub(super) fn is_alive(&self, node: u64) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.process.is_alive())
    }

    pub(super) fn crash(&mut self, sim: &mut Sim<'_>, node: u64, left: Left, silent: bool, up_at: u64) {
        if !self.is_alive(node) {
            return;
        }
        self.trace.mark("crash");
        self.evidence.crashed(node, self.trace.now_ms());
        self.end_process(sim, node, left, silent);
        if let Some(node) = self.nodes.get_mut(&node)
            && !matches!(node.intended, IntendedState::Removed | IntendedState::Damaged)
        {
            node.intended = IntendedState::DownUntil(up_at);
        }
    }

    /// Kills a process that has reached its armed step. Data in its sockets is still sent.
    pub(super) fn killed(&mut self, sim: &mut Sim<'_>, node: u64, kill: Kill, now: u64) {
        let Kill { step, left, down_ms } = kill;
        event!(self.trace, "killed {node} {step:?}");
        self.trace.mark(step.mark());
        self.crash(sim, node, left, false, now + down_ms);
    }

    /// Interrupts the snapshot transfers that have received enough pieces.
    pub(super) fn cut_transfers(&mut self, sim: &mut Sim<'_>, now: u64) {
        let due = self.nodes.values().filter(|node| node.disk.cut_is_due()).map(|node| node.id);
        for id in due.collect::<Vec<_>>() {
            self.cut_transfer(sim, id, now);
        }
    }

    /// Interrupts the snapshot that the node is receiving.
    fn cut_transfer(&mut self, sim: &mut Sim<'_>, id: u64, now: u64) {
        let by_crash = self.nodes.get(&id).is_some_and(|node| node.cut_by_crash);
        self.trace.mark(if by_crash { "transfer cut by a crash" } else { "transfer cut by its connection" });
        if by_crash {
            self.crash(sim, id, Left::Torn, true, now + 500);
        } else {
            self.connections.decide(&name(id), "", ConnectionState::Dropped);
            self.disturb(&[id], now);
        }
    }

    /// Has a node propose a forged command that it would refuse from any client. Returns false if it knows no accounts
    /// yet.
    fn forge(&mut self, node: u64, now: u64) -> bool {
        let Some(host) = self.nodes.get(&node).filter(|node| node.process.is_alive()) else { return false };
        let Some(groups) = host.slot.inside().groups.clone() else { return false };
        let stranger = groups.get(GroupId::Directory).ok().and_then(|directory| {
            let user = UserId::new("stranger-0").ok()?;
            directory.read(|state| state.profile(&user)).ok().flatten()
        });
        let envelope = stranger.and_then(|stranger| people::forged(&stranger, UnixMillis(EPOCH_MS + now)));
        let Some(envelope) = envelope else { return false };
        host.process.spawn(async move {
            if let Ok(directory) = groups.get(GroupId::Directory) {
                drop(directory.propose(&envelope, Duration::from_secs(2)).await);
            }
        });
        true
    }

    /// Redelivers the messages in a node's outboxes, and those collected by earlier calls. Returns false if there were
    /// none.
    fn redeliver(&mut self, node: u64) -> bool {
        let Some(groups) = self.nodes.get(&node).and_then(|node| node.slot.inside().groups.clone()) else {
            return false;
        };
        for group in groups.iter() {
            let posted = group.read(|state| state.outbox(50, |_| true)).unwrap_or_default();
            self.posted.extend(posted);
        }
        let last = self.posted.len().saturating_sub(100);
        let messages = self.posted[last..].to_vec();
        let Some(host) = self.nodes.get(&node).filter(|node| node.process.is_alive()) else { return false };
        let any = !messages.is_empty();
        host.process.spawn(async move {
            let routing = groups.routing().ok();
            for posted in messages {
                let to = match posted.lane.to {
                    Destination::Group(group) => Some(group),
                    Destination::Slot(slot) => routing.as_ref().and_then(|routing| routing.taker(slot)),
                };
                let Some(to) = to else { continue };
                let deliver = model::command::deliver::Deliver { messages: vec![posted] };
                let envelope = raft::outbox::of_the_cluster(model::command::Command::Deliver(deliver));
                if let Ok(group) = groups.get(to) {
                    drop(group.propose(&envelope, Duration::from_secs(2)).await);
                }
            }
        });
        any
    }
}
