//! Chooses the next automatic action. Replacing dead voters comes first and needs only the group's quorum. Every other
//! action waits until the cluster is healthy and stable.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{Move, Reason, Repair, wanted_voters};
use crate::audit::groups::FIRST;
use crate::base::ids::{GroupId, NodeId, RequestId};
use crate::base::limits::RECORDS_GROUPS_MAX;
use crate::cluster::layout::Layout;
use crate::cluster::placement::spread::{is_same_class, violations};
use crate::cluster::placement::{Applied, Cluster, Placement, Report, Wish, holders_for};
use crate::cluster::scale::{Order, Split, choose_founder};

type Nodes = BTreeSet<NodeId>;

/// Smaller groups count as this size, so that they are spread by their number and changes in their size cause no move.
const WEIGHT_MIN: u64 = 64 << 20;
/// A move must gain at least this fraction of its source's load, as well as half of the group's weight.
const MARGIN_DIVISOR: u64 = 20;

/// All that a decision depends on.
#[derive(Debug, Clone, Default)]
pub struct Situation {
    /// Its nodes are the core nodes and the voters. A group has a leader only while its voters are not changing.
    pub cluster: Cluster,
    /// All members with their addresses, including the ports.
    pub members: BTreeMap<NodeId, String>,
    pub reports: BTreeMap<NodeId, Report>,
    pub applied: Option<Applied>,
    /// None under full replication.
    pub layout: Option<Layout>,
    pub repair: Repair,
    /// The size of each group that a voter has reported.
    pub bytes: BTreeMap<GroupId, u64>,
    /// The bytes that a node can still receive, if it knows.
    pub room: BTreeMap<NodeId, u64>,
    /// The nodes that keep backups.
    pub keepers: Nodes,
    /// The number of slots of each records group.
    pub slots: BTreeMap<GroupId, u32>,
    /// The last order to move slots. If that order is an unfinished split, `split` describes it.
    pub order: Option<Order>,
    pub split: Option<Split>,
    /// The number of records groups that the cluster has ever had.
    pub records_groups: u16,
    pub is_rotating_root_key: bool,
    /// Whether the membership has been stable for long enough to balance.
    pub is_stable: bool,
    /// A records group with more bytes is split.
    pub split_above: u64,
}

/// The reason for waiting during a pause.
pub const PAUSED: &str = "repair is paused";

/// What to do now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// There is nothing to begin.
    Idle,
    /// An action is needed, but must wait for this reason.
    Wait(String),
    /// Apply this placement, which differs from the present one by this move.
    Move(Move, Placement),
    Split {
        parent: GroupId,
        founder: NodeId,
        holders: Nodes,
    },
    /// Stop this split, which would wait for a dead node for ever.
    Abandon(RequestId),
}

/// The next action. It remembers nothing, so any leader can take over.
pub fn decide(situation: &Situation) -> Decision {
    let planner = Planner::new(situation);
    let decision = planner.abandon().or_else(|| planner.rebuild()).unwrap_or_else(|| planner.improve());
    match decision {
        Decision::Idle | Decision::Wait(_) => decision,
        _ if situation.repair.is_paused => Decision::Wait(PAUSED.into()),
        _ => decision,
    }
}

struct Planner<'a> {
    situation: &'a Situation,
    cluster: &'a Cluster,
    dead: &'a Nodes,
    /// The unfinished placement.
    open: Option<&'a Placement>,
    wish: Wish,
    /// The voters that each running group is to have. The new group of a split finds its voters itself.
    wanted: BTreeMap<GroupId, Nodes>,
    /// The weight of the groups that each node is to hold.
    loads: BTreeMap<NodeId, u64>,
}

impl<'a> Planner<'a> {
    fn new(situation: &'a Situation) -> Self {
        let Situation { cluster, applied, layout, repair, .. } = situation;
        let unready = unready_split(situation).map(|(_, order)| order.to);
        let mut wanted = wanted_voters(cluster, applied.as_ref(), layout.as_ref());
        let has_started = |group: &GroupId| cluster.groups.get(group).is_some_and(|it| !it.voters.is_empty());
        wanted.retain(|group, _| Some(*group) != unready && has_started(group));
        let mut loads = BTreeMap::<NodeId, u64>::new();
        for (group, voters) in &wanted {
            voters.iter().for_each(|node| *loads.entry(*node).or_default() += weight(situation, *group));
        }
        let open = applied.as_ref().filter(|it| !it.reached).map(|it| &it.placement);
        let wish = applied.as_ref().map(|it| it.placement.wish.clone()).unwrap_or_default();
        Self { situation, cluster, dead: &repair.dead, open, wish, wanted, loads }
    }

    fn load(&self, node: NodeId) -> u64 {
        self.loads.get(&node).copied().unwrap_or(0)
    }

    fn voters(&self, group: GroupId) -> Nodes {
        self.cluster.groups.get(&group).map(|it| it.voters.clone()).unwrap_or_default()
    }

    fn is_member(&self, group: GroupId, node: NodeId) -> bool {
        self.cluster.groups.get(&group).is_some_and(|it| it.has(node))
    }

    fn leader(&self, group: GroupId) -> Option<NodeId> {
        self.cluster.groups.get(&group)?.leader.filter(|leader| self.cluster.is_alive(*leader))
    }

    /// How many more of its voters may die before a group loses its quorum. None if it has lost it.
    fn tolerance(&self, group: GroupId) -> Option<usize> {
        let voters = self.voters(group);
        voters.difference(self.dead).count().checked_sub(voters.len() / 2 + 1)
    }

    fn is_port(&self, node: NodeId) -> bool {
        self.cluster.nodes.get(&node).is_none_or(|found| found.site.port.is_some())
    }

    /// The core nodes that are neither dead nor being drained.
    fn cores(&self) -> impl Iterator<Item = NodeId> {
        let is_drained = move |node: &NodeId| self.open.is_some_and(|open| open.removed.contains(node));
        let nodes = self.cluster.nodes.keys().copied();
        nodes.filter(move |node| !self.is_port(*node) && !self.dead.contains(node) && !is_drained(node))
    }

    /// The nodes that can become voters of a group, besides these.
    fn candidates(&self, group: GroupId, besides: &Nodes) -> Vec<NodeId> {
        let region = self.wish.audit_region.as_ref().filter(|_| group == FIRST);
        let is_usable = |node: &NodeId| {
            let Some(found) = self.cluster.nodes.get(node) else { return false };
            found.alive
                && self.is_member(GroupId::Directory, *node)
                && region.is_none_or(|region| found.site.region == *region)
                && (self.is_member(group, *node) || self.has_space_for(*node, weight(self.situation, group)))
        };
        self.cores().filter(|node| !besides.contains(node)).filter(is_usable).collect()
    }

    fn has_space_for(&self, node: NodeId, bytes: u64) -> bool {
        self.situation.room.get(&node).is_none_or(|room| *room >= bytes)
    }

    /// Whether a node reports no health problem, and has a replica or mirror of every group.
    fn is_fit(&self, node: NodeId) -> bool {
        let report = self.situation.reports.get(&node);
        report.is_some_and(|it| !it.is_ailing && self.wanted.keys().all(|group| it.has_copy(*group)))
    }

    fn move_decision(&self, reason: Reason, group: GroupId, before: &Nodes, after: Nodes) -> Decision {
        // Under full replication only a group itself knows its voters, and they may be changing by other means.
        let listed = self.wanted.iter().filter(|_| self.situation.layout.is_some());
        let mut placement = self.open.cloned().unwrap_or_else(|| Placement {
            members: self.situation.members.clone(),
            voters: listed.map(|(group, voters)| (group.number(), voters.clone())).collect(),
            removed: Nodes::new(),
            wish: self.wish.clone(),
        });
        placement.members.extend(self.cluster.addresses(&(&after - before)));
        placement.voters.insert(group.number(), after.clone());
        Decision::Move(Move { reason, group, before: before.clone(), after }, placement)
    }

    fn abandon(&self) -> Option<Decision> {
        let (split, order) = unready_split(self.situation)?;
        let listed = self.situation.layout.as_ref().and_then(|layout| layout.holders.get(&order.to).cloned());
        let awaited = &listed.unwrap_or_default() - &self.voters(order.to);
        // Once the split is ready, a dead founder has passed its copy on and is replaced like any voter.
        let is_stuck = match self.voters(order.to).len() {
            0 => self.dead.contains(&split.founder),
            _ => self.tolerance(order.to).is_none(),
        };
        (is_stuck || !awaited.is_disjoint(self.dead)).then_some(Decision::Abandon(order.id))
    }

    fn current(&self) -> Option<&'a Move> {
        self.situation.repair.current(self.situation.applied.as_ref())
    }

    /// The group that is being rebuilt, if the rebuild can finish. A stuck rebuild does not block other groups.
    fn busy_group(&self) -> Option<GroupId> {
        let last = self.current().filter(|last| last.reason == Reason::Rebuild)?;
        let (wanted, voters) = (self.wanted.get(&last.group)?, self.voters(last.group));
        let is_healthy = |node: &NodeId| match self.situation.reports.get(node) {
            Some(report) => self.cluster.is_alive(*node) && !report.is_ailing,
            // The node may have missed only one probe. If it is dead, the wait ends with the grace period.
            None => self.cluster.nodes.contains_key(node) && !self.dead.contains(node),
        };
        let is_copying = wanted.difference(&voters).any(is_healthy);
        let is_shrinking = *wanted != voters && wanted.is_subset(&voters) && wanted.is_disjoint(self.dead);
        let can_finish = self.tolerance(last.group).is_some() && (is_copying || is_shrinking);
        can_finish.then_some(last.group)
    }

    /// Replaces the dead voters of the group that is closest to losing its quorum. None if no group has a dead node
    /// among its target voters.
    fn rebuild(&self) -> Option<Decision> {
        let mut damaged = Vec::from_iter(self.wanted.iter().filter(|(_, voters)| !voters.is_disjoint(self.dead)));
        damaged.sort_by_key(|(group, _)| self.tolerance(**group));
        let (busy, mut reason) = (self.busy_group(), None);
        for (&group, before) in damaged {
            let after = self.replaced(group, before);
            let wait = if self.tolerance(group).is_none() {
                format!("{group} has lost its quorum; restart its nodes, or recover it")
            } else if after == *before {
                format!("no node can replace the dead voter of {group}; add a core node")
            } else if let Some(busy) = busy.filter(|busy| *busy != group) {
                format!("{group} is next, after the move of {busy}")
            } else if self.leader(group).is_none() {
                format!("{group} has no leader")
            } else {
                return Some(self.prioritize(self.move_decision(Reason::Rebuild, group, before, after)));
            };
            reason.get_or_insert(wait);
        }
        reason.map(Decision::Wait)
    }

    /// Cancels a less urgent move that is still copying, so that one copy runs at a time.
    fn prioritize(&self, mut rebuild: Decision) -> Decision {
        if let Decision::Move(next, placement) = &mut rebuild
            && let Some(last) = self.current().filter(|last| last.reason != Reason::Rebuild && last.group != next.group)
            && self.voters(last.group) == last.before
        {
            placement.voters.insert(last.group.number(), last.before.clone());
        }
        rebuild
    }

    /// A group's voters after replacing as many dead ones as possible. In a sharded cluster their number is corrected
    /// too.
    fn replaced(&self, group: GroupId, before: &Nodes) -> Nodes {
        let size = self.situation.layout.as_ref().map(|_| match group {
            GroupId::Directory => {
                let sites = Vec::from_iter(self.cores().filter_map(|node| Some(&self.cluster.nodes.get(&node)?.site)));
                self.situation.repair.directory_voters(&self.wish, &sites)
            }
            // A recovered group may have restarted with too few voters, so grow it to the configured number.
            _ => before.len().max(self.wish.voters as usize),
        });
        let resized = size.and_then(|size| self.filled(group, before, size));
        resized.or_else(|| self.filled(group, before, before.len())).unwrap_or_else(|| before.clone())
    }

    fn filled(&self, group: GroupId, before: &Nodes, size: usize) -> Option<Nodes> {
        let mut chosen = before - self.dead;
        while chosen.len() > size {
            let surplus = chosen.iter().copied().min_by_key(|node| {
                let fit = violations(self.cluster, group, &swapped(&chosen, Some(*node), None));
                let leads = self.leader(group) == Some(*node);
                (self.cluster.is_alive(*node), !self.is_port(*node), fit, leads, Reverse(*node))
            })?;
            chosen.remove(&surplus);
        }
        while chosen.len() < size {
            let best = self.candidates(group, &chosen).into_iter().min_by_key(|node| {
                let after = swapped(&chosen, None, Some(*node));
                let lacks_backup = after.is_disjoint(&self.situation.keepers);
                (
                    violations(self.cluster, group, &after),
                    !self.is_fit(*node),
                    lacks_backup,
                    !self.is_member(group, *node),
                    self.load(*node),
                )
            });
            // A dead voter that no node can replace stays, since it may return.
            let node = best.or_else(|| before.difference(&chosen).next().copied())?;
            chosen.insert(node);
        }
        Some(chosen)
    }

    /// Resizes, spreads, balances or splits.
    fn improve(&self) -> Decision {
        if self.situation.layout.is_none() || self.open.is_some() {
            return Decision::Idle;
        }
        let Some(decision) = self.resize().or_else(|| self.swap()).or_else(|| self.split()) else {
            return Decision::Idle;
        };
        self.obstacle().map_or(decision, Decision::Wait)
    }

    /// Why no optional move may start now, if there is a reason.
    fn obstacle(&self) -> Option<String> {
        let is_silent = |node: &&NodeId| !self.cluster.is_alive(**node) && !self.dead.contains(*node);
        if let Some(node) = self.cluster.nodes.keys().find(is_silent) {
            return Some(format!("node {node} does not answer"));
        }
        if self.situation.order.as_ref().is_some_and(|order| !order.settled) {
            return Some("slots are moving".into());
        }
        for (group, voters) in &self.wanted {
            if self.leader(*group).is_none() || *voters != self.voters(*group) {
                return Some(format!("{group} lacks a leader or a voter"));
            }
            if *group != GroupId::Directory && !self.situation.bytes.contains_key(group) {
                return Some(format!("the size of {group} is unknown"));
            }
        }
        (!self.situation.is_stable).then(|| "the membership has changed recently".into())
    }

    fn resize(&self) -> Option<Decision> {
        self.wanted.iter().find_map(|(group, before)| {
            let after = self.replaced(*group, before);
            (after != *before).then(|| self.move_decision(Reason::Resize, *group, before, after))
        })
    }

    /// The best exchange of one voter. Each exchange either reduces the violations of the spread rules, or leaves them
    /// equal and lowers the sum of the squared loads, so balancing terminates. The margin prevents small changes of
    /// size from moving a group back.
    fn swap(&self) -> Option<Decision> {
        let (mut spreads, mut balances) = (Vec::new(), Vec::new());
        let fit = Nodes::from_iter(self.cores().filter(|node| self.is_fit(*node)));
        for (&group, before) in &self.wanted {
            let (current_violations, weight) = (violations(self.cluster, group, before), weight(self.situation, group));
            // A node that has returned first drops its stale replica.
            let is_stale = |node: NodeId| {
                let report = self.situation.reports.get(&node);
                !self.is_member(group, node) && report.is_some_and(|it| it.replicas.contains(&group))
            };
            for to in self.candidates(group, before).into_iter().filter(|it| fit.contains(it) && !is_stale(*it)) {
                for &from in before {
                    let (voters, keepers) = (swapped(before, Some(from), Some(to)), &self.situation.keepers);
                    if keepers.contains(&from) && voters.is_disjoint(keepers) {
                        continue;
                    }
                    let after = violations(self.cluster, group, &voters);
                    let gap = self.load(from).saturating_sub(self.load(to));
                    let margin = (weight / 2).max(self.load(from) / MARGIN_DIVISOR);
                    if after < current_violations {
                        spreads.push((after, self.load(to), Reverse(self.load(from)), (group, from, to)));
                    } else if after == current_violations && weight > 0 && gap >= weight + margin {
                        // On a tie, prefer the move that also evens out the number of groups of this class (records or
                        // audit). An operator's rebalance does that, and would undo any other choice.
                        let in_class = self.in_class(group, from) - self.in_class(group, to);
                        balances.push((Reverse(gap), Reverse(in_class), Reverse(weight), (group, from, to)));
                    }
                }
            }
        }
        let spread = spreads.into_iter().min().map(|it| (Reason::Spread, it.3));
        let (reason, (group, from, to)) = spread.or(balances.into_iter().min().map(|it| (Reason::Balance, it.3)))?;
        let before = self.wanted.get(&group)?;
        Some(self.move_decision(reason, group, before, swapped(before, Some(from), Some(to))))
    }

    /// How many groups of the same class as `like` (records or audit) a node holds.
    fn in_class(&self, like: GroupId, node: NodeId) -> i64 {
        self.wanted.iter().filter(|(group, voters)| is_same_class(group, &like) && voters.contains(&node)).count()
            as i64
    }

    fn split(&self) -> Option<Decision> {
        let Situation { bytes, slots, order, repair, records_groups, split_above, .. } = self.situation;
        // Records are spread evenly over the slots. A group that has given slots away reports their bytes until it has
        // compacted, so the group with the fewest bytes per slot gives the true size of a slot.
        let sizes = slots.iter().filter_map(|(group, slots)| bytes.get(group)?.checked_div(u64::from(*slots)));
        let (&parent, &count) = slots.iter().max_by_key(|(group, slots)| (**slots, Reverse(**group)))?;
        let size = sizes.min()?.saturating_mul(count.into());
        if size <= *split_above || count < 2 || *records_groups >= RECORDS_GROUPS_MAX {
            return None;
        }
        let wait = |why: &str| Some(Decision::Wait(format!("{parent} is to be split, but {why}")));
        if self.situation.is_rotating_root_key {
            return wait("the root key is being replaced");
        }
        if order.as_ref().is_some_and(|order| order.stopped && Some(order.id) != repair.abandoned) {
            return wait("an operator stopped the last move; run `portcullis cluster slots split`");
        }
        let founder = choose_founder(self.cluster, parent)?;
        match holders_for(self.cluster, &self.wish, GroupId::Records(*records_groups), [founder].into()) {
            Ok(holders) if holders.iter().all(|node| self.has_space_for(*node, size / 2)) => {
                Some(Decision::Split { parent, founder, holders })
            }
            _ => wait("too few nodes have room for the new group"),
        }
    }
}

fn unready_split(situation: &Situation) -> Option<(&Split, &Order)> {
    situation.split.as_ref().filter(|split| !split.is_ready).zip(situation.order.as_ref().filter(|it| !it.stopped))
}

/// What a replica adds to a node's load. Every core node has the directory.
fn weight(situation: &Situation, group: GroupId) -> u64 {
    match group {
        GroupId::Directory => 0,
        _ => situation.bytes.get(&group).copied().unwrap_or(0).max(WEIGHT_MIN),
    }
}

fn swapped(nodes: &Nodes, from: Option<NodeId>, to: Option<NodeId>) -> Nodes {
    nodes.iter().copied().filter(|node| Some(*node) != from).chain(to).collect()
}
