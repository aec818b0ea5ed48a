//! The steps towards a partial placement, in which each group has replicas on only some of the nodes.
//!
//! A node joins the directory first and leaves it last. A group gains its new voters before it loses an old one, and a running
//! node leaves a group only once it has a mirror of it.

use std::collections::{BTreeMap, BTreeSet};

use super::spread::leaders;
use super::{Cluster, Members, Next, Placement, Step};
use crate::base::ids::{GroupId, NodeId};
use crate::cluster::layout::Layout;

/// The maximum number of steps listed in advance.
const FORESEEN_MAX: usize = 1_000;

/// What a node says about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub mirrors: BTreeSet<GroupId>,
    pub replicas: BTreeSet<GroupId>,
    /// It reports a health problem.
    pub is_ailing: bool,
    /// It has spooled audit events that it has not yet uploaded to the audit log.
    pub is_spooling: bool,
}

impl Report {
    /// Whether it can read the group's watch set.
    pub fn has_copy(&self, group: GroupId) -> bool {
        self.mirrors.contains(&group) || self.replicas.contains(&group)
    }
}

/// The observed state of a cluster, and its target.
pub struct Course<'a> {
    cluster: Cluster,
    reports: BTreeMap<NodeId, Report>,
    placement: &'a Placement,
    layout: &'a Layout,
    voters: BTreeMap<GroupId, BTreeSet<NodeId>>,
    leaders: BTreeMap<GroupId, NodeId>,
}

impl<'a> Course<'a> {
    /// `reports` has no entry for a node that does not answer.
    pub fn new(
        cluster: Cluster,
        reports: BTreeMap<NodeId, Report>,
        placement: &'a Placement,
        layout: &'a Layout,
    ) -> Self {
        let voters = placement.voters_by_group();
        Self { cluster, reports, placement, layout, leaders: leaders(&voters), voters }
    }

    /// The next step. A group that must wait does not block the steps of other groups.
    pub fn next(&self) -> Next {
        let per_group = self.voters.iter().map(|(group, voters)| match self.cluster.groups.get(group) {
            Some(members) if !members.voters.is_empty() => match self.next_for_group(*group, members, voters) {
                Next::Take(..) if !members.leader.is_some_and(|leader| self.cluster.is_alive(leader)) => {
                    Next::Wait(*group, "it has no leader".into())
                }
                next => next,
            },
            _ => Next::Wait(*group, "it has not started yet".into()),
        });
        match most_urgent(per_group) {
            Next::Reached => self.unfinished().unwrap_or(Next::Reached),
            next => next,
        }
    }

    /// The first thousand steps and what follows them, if no node fails and all copies are built.
    pub fn foresee(mut self) -> (Vec<(GroupId, Step)>, Next) {
        let (all, mut steps) = (BTreeSet::from_iter(self.voters.keys().copied()), Vec::new());
        loop {
            let directory = self.cluster.groups.get(&GroupId::Directory);
            for (node, report) in &mut self.reports {
                let has_joined =
                    directory.is_some_and(|it| it.has(*node)) || report.mirrors.contains(&GroupId::Directory);
                if has_joined && report.mirrors.len().min(report.replicas.len()) < all.len() {
                    (report.mirrors, report.replicas) = (all.clone(), all.clone());
                }
            }
            match self.next() {
                Next::Take(group, step) if steps.len() < FORESEEN_MAX => {
                    self.cluster.groups.entry(group).or_default().take(&step);
                    steps.push((group, step));
                }
                end => return (steps, end),
            }
        }
    }

    fn reports_that(&self, node: NodeId, holds: impl FnOnce(&Report) -> bool) -> bool {
        self.reports.get(&node).is_some_and(holds)
    }

    fn missing_group(&self, node: NodeId) -> Option<GroupId> {
        self.voters.keys().copied().find(|group| !self.reports_that(node, |it| it.has_copy(*group)))
    }

    fn next_for_group(&self, group: GroupId, members: &Members, voters: &BTreeSet<NodeId>) -> Next {
        let joining =
            self.placement.members.iter().filter(|(node, _)| group == GroupId::Directory || voters.contains(node));
        let joins =
            joining.filter(|(node, _)| !members.has(**node)).map(|(node, address)| self.join(group, *node, address));
        let promotions = voters.intersection(&members.learners).map(|node| self.promote(group, *node));
        let is_ready = |next: &Next| matches!(next, Next::Take(..));
        let are_enough = promotions.clone().filter(is_ready).count() >= members.promoted_at_once(voters);
        let promotions = promotions.filter(|next| are_enough || !is_ready(next));
        let shrinks = voters.is_subset(&members.voters).then(|| self.shrink(group, members, voters));
        most_urgent(joins.chain(promotions).chain(shrinks))
    }

    fn join(&self, group: GroupId, node: NodeId, address: &str) -> Next {
        let is_alive = self.cluster.is_alive(node);
        let is_member = self.cluster.groups.get(&GroupId::Directory).is_some_and(|members| members.has(node));
        if self.layout.ports.contains_key(&node)
            && (!is_alive || self.reports_that(node, |it| it.mirrors.contains(&group)))
        {
            Next::Reached
        } else if !is_alive {
            wait_for_node(group, node)
        } else if group != GroupId::Directory && !is_member {
            Next::Wait(group, format!("node {node} has not joined the directory"))
        } else {
            Next::Take(group, Step::AddLearner(node, address.into()))
        }
    }

    fn promote(&self, group: GroupId, node: NodeId) -> Next {
        if !self.cluster.is_alive(node) {
            wait_for_node(group, node)
        } else if !self.reports_that(node, |it| it.replicas.contains(&group)) {
            Next::Wait(group, format!("node {node} is receiving its replica"))
        } else if let Some(other) = self.missing_group(node).filter(|_| group == GroupId::Directory) {
            // The directory's leader takes the steps, and cannot reach a group of which it has no copy.
            Next::Wait(group, format!("node {node} votes here once it has a copy of {other}"))
        } else {
            Next::Take(group, Step::Promote(node))
        }
    }

    /// The next step for a group that already has all its new voters.
    fn shrink(&self, group: GroupId, members: &Members, voters: &BTreeSet<NodeId>) -> Next {
        // A degraded node would transfer leadership back at once.
        let is_healthy = |node: &NodeId| self.reports_that(*node, |it| !it.is_ailing);
        let leads = |node: &NodeId| members.leader == Some(*node);
        let successor = self.leaders.get(&group).copied().filter(is_healthy);
        // Dead voters go first, because each counts against the quorum, and the leader goes last.
        let surplus = members.voters.difference(voters).min_by_key(|node| (self.cluster.is_alive(**node), leads(node)));
        let next = match (surplus, successor.or_else(|| voters.iter().copied().find(is_healthy))) {
            (Some(node), Some(successor)) if leads(node) => Next::Take(group, Step::Transfer(successor)),
            (Some(node), _) => Next::Take(group, Step::Demote(*node)),
            (None, _) => most_urgent(members.learners.iter().map(|node| self.leave(group, *node))),
        };
        let successor = successor.filter(|successor| group != GroupId::Directory && !leads(successor));
        // These steps cannot cost the quorum, even while a wanted voter is unresponsive.
        let is_harmless = |step: &Step| match step {
            Step::Demote(node) => !self.cluster.is_alive(*node),
            Step::Remove(node) => group == GroupId::Directory && self.layout.ports.contains_key(node),
            _ => false,
        };
        match (next, voters.iter().find(|node| !self.cluster.is_alive(**node))) {
            (Next::Take(_, step), _) if is_harmless(&step) => Next::Take(group, step),
            (Next::Take(..), Some(dead)) => wait_for_node(group, *dead),
            (Next::Reached, None) => {
                successor.map_or(Next::Reached, |successor| Next::Take(group, Step::Transfer(successor)))
            }
            (next, _) => next,
        }
    }

    fn leave(&self, group: GroupId, node: NodeId) -> Next {
        let (is_alive, is_drained) = (self.cluster.is_alive(node), self.placement.removed.contains(&node));
        let (has_mirror, remove) =
            (self.reports_that(node, |it| it.mirrors.contains(&group)), Next::Take(group, Step::Remove(node)));
        match group {
            GroupId::Directory if is_drained => {
                match self.cluster.groups.iter().find(|(other, members)| **other != group && members.has(node)) {
                    Some((other, _)) => Next::Wait(group, format!("node {node} is still a member of {other}")),
                    None => self.wait_for_spool_upload(node).unwrap_or(remove),
                }
            }
            // A disconnected port node stays a learner of the directory. It has no mirror yet, so if it were removed it
            // would never receive the new layout.
            GroupId::Directory if !is_alive || !self.layout.ports.contains_key(&node) => Next::Reached,
            // An unhealthy node that is being drained leaves without a mirror, because it may have no room for one.
            _ if has_mirror || !is_alive || (is_drained && self.reports_that(node, |it| it.is_ailing)) => remove,
            _ => wait_for_mirror(group, node),
        }
    }

    fn wait_for_spool_upload(&self, node: NodeId) -> Option<Next> {
        let wait = || Next::Wait(GroupId::Directory, format!("node {node} has not uploaded its spooled events"));
        self.reports_that(node, |it| it.is_spooling).then(wait)
    }

    /// What is left when all groups have their members. Drained ports leave when the placement is reached.
    fn unfinished(&self) -> Option<Next> {
        let mut running = self.placement.members.keys().copied().filter(|node| self.cluster.is_alive(*node));
        let lacking = running.find_map(|node| Some(wait_for_mirror(self.missing_group(node)?, node)));
        lacking.or_else(|| self.placement.removed.iter().find_map(|node| self.wait_for_spool_upload(*node)))
    }
}

fn wait_for_node(group: GroupId, node: NodeId) -> Next {
    Next::Wait(group, format!("node {node} does not answer"))
}

fn wait_for_mirror(group: GroupId, node: NodeId) -> Next {
    Next::Wait(group, format!("node {node} is building its mirror"))
}

fn most_urgent(all: impl Iterator<Item = Next>) -> Next {
    let urgency = |next: &Next| match next {
        Next::Take(_, step) => (0, step.stage()),
        // The directory usually waits for another group, whose reason is more informative.
        Next::Wait(group, _) => (1, u8::from(*group == GroupId::Directory)),
        Next::Reached => (2, 0),
    };
    all.min_by_key(urgency).unwrap_or(Next::Reached)
}
