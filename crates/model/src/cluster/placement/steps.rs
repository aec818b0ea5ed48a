//! Moves the groups towards a placement, one step at a time.
//!
//! A group gains all its new voters before it loses an old one, and loses a live voter only while all remaining voters
//! are alive. So no step breaks a group's quorum, or takes its last voter from a zone that the placement uses.
//!
//! A group with two voters stops when either fails. So a group with one voter waits until two more are ready, and the
//! two promotions that follow are made in one change.
//!
//! The directory's leader takes the steps, and can reach only groups that it is a member of. A node therefore votes in
//! the directory only after it has joined every group, and leaves none while it votes there.

use std::collections::BTreeSet;
use std::fmt;

use super::{Cluster, Members, Placement};
use crate::base::ids::{GroupId, NodeId};
use crate::base::known_bugs::{KnownBug, planted};

/// A step of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    AddLearner(NodeId, String),
    /// Promotes a learner once it has caught up.
    Promote(NodeId),
    /// Transfers leadership to this voter.
    Transfer(NodeId),
    /// A voter becomes a learner.
    Demote(NodeId),
    /// A learner leaves.
    Remove(NodeId),
}

impl Step {
    /// Nodes join all groups before any is promoted, and leave last. A node that is in only some groups cannot answer
    /// queries, and as a leader cannot deliver to the others.
    pub(super) fn stage(&self) -> u8 {
        match self {
            Self::AddLearner(..) => 0,
            Self::Promote(_) | Self::Transfer(_) | Self::Demote(_) => 1,
            Self::Remove(_) => 2,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddLearner(node, address) => write!(f, "add node {node} at {address} as a learner"),
            Self::Promote(node) => write!(f, "promote node {node}"),
            Self::Transfer(node) => write!(f, "transfer leadership to node {node}"),
            Self::Demote(node) => write!(f, "demote node {node}"),
            Self::Remove(node) => write!(f, "remove node {node}"),
        }
    }
}

/// What is to be done now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    Take(GroupId, Step),
    /// No step is safe now. The text gives the reason.
    Wait(GroupId, String),
    Reached,
}

/// The next step. Within a stage groups go one after the other, but a group that must wait does not block the others.
pub fn next(cluster: &Cluster, placement: &Placement) -> Next {
    let of_group = |(group, members): (&GroupId, &Members)| match placement.voters.get(&group.number()) {
        Some(voters) => of_group(cluster, *group, members, placement, voters),
        None => Next::Reached,
    };
    let all = cluster.groups.iter().map(of_group);
    let urgency = |next: &Next| match next {
        Next::Take(..) if planted(KnownBug::DirectoryPlacedFirst) => (0, 0),
        Next::Take(_, step) => (0, step.stage()),
        Next::Wait(..) => (1, 0),
        Next::Reached => (2, 0),
    };
    all.min_by_key(urgency).unwrap_or(Next::Reached)
}

fn of_group(
    cluster: &Cluster,
    group: GroupId,
    members: &Members,
    placement: &Placement,
    voters: &BTreeSet<NodeId>,
) -> Next {
    let alive = |node: &&NodeId| cluster.is_alive(**node);
    let wait_for_node = |node: &NodeId| Next::Wait(group, format!("node {node} does not answer"));
    let take = |step| match members.leader {
        Some(leader) if cluster.is_alive(leader) => Next::Take(group, step),
        _ => Next::Wait(group, "it has no leader".into()),
    };
    let missing = || placement.members.iter().filter(|(node, _)| !members.has(**node));
    if let Some((node, address)) = missing().find(|(node, _)| alive(node)) {
        return take(Step::AddLearner(*node, address.clone()));
    }
    let comes_last = group == GroupId::Directory && !planted(KnownBug::DirectoryPlacedFirst);
    let unjoined_group = |node: NodeId| missing_group(cluster, placement, node).filter(|_| comes_last);
    let mut new = Vec::from_iter(voters.difference(&members.voters).filter(alive));
    new.sort_by_key(|node| unjoined_group(**node));
    if let Some(new) = new.get(..members.promoted_at_once(voters)) {
        return match new.iter().find_map(|node| Some((node, unjoined_group(**node)?))) {
            Some((node, other)) => Next::Wait(group, format!("node {node} votes here once it has joined {other}")),
            None => take(Step::Promote(*new[0])),
        };
    }
    if members.voters != *voters {
        if let Some(node) = voters.iter().find(|node| !alive(node)) {
            // An unresponsive voter that has already been replaced is useless, and makes the quorum harder to reach.
            let replaced = members.voters.difference(voters).find(|node| !alive(node));
            return match replaced.filter(|_| voters.is_subset(&members.voters)) {
                Some(replaced) => take(Step::Demote(*replaced)),
                None => wait_for_node(node),
            };
        }
        // Dead voters go first, because each counts against the quorum, and the leader goes last.
        let leads = |node: &NodeId| members.leader == Some(*node);
        let surplus = members.voters.difference(voters).min_by_key(|node| (alive(node), leads(node)));
        // The group's number selects the successor, so that different groups get different leaders.
        let successor = voters.iter().nth(group.number() as usize % voters.len().max(1));
        match (surplus, successor) {
            (Some(node), Some(successor)) if leads(node) => return take(Step::Transfer(*successor)),
            (Some(node), _) => return take(Step::Demote(*node)),
            (None, _) => {}
        }
    }
    let may_lead = |node: &NodeId| cluster.groups.get(&GroupId::Directory).is_some_and(|it| it.voters.contains(node));
    match placement.removed.iter().filter(|node| members.has(**node)).min_by_key(|node| may_lead(node)) {
        Some(node) if may_lead(node) => Next::Wait(group, format!("node {node} still votes in the directory")),
        Some(node) => take(Step::Remove(*node)),
        None => missing().next().map_or(Next::Reached, |(node, _)| wait_for_node(node)),
    }
}

/// A group of the placement that a node has not joined.
fn missing_group(cluster: &Cluster, placement: &Placement, node: NodeId) -> Option<GroupId> {
    let placed = cluster.groups.iter().filter(|(group, _)| placement.voters.contains_key(&group.number()));
    placed.filter(|(_, members)| !members.has(node)).map(|(group, _)| *group).next()
}

impl Members {
    /// How many nodes must be ready before the next promotion towards these voters.
    pub(super) fn promoted_at_once(&self, voters: &BTreeSet<NodeId>) -> usize {
        if self.voters.len() == 1 && voters.difference(&self.voters).count() >= 2 { 2 } else { 1 }
    }

    /// Applies a step.
    pub fn take(&mut self, step: &Step) {
        match step {
            Step::AddLearner(node, _) | Step::Demote(node) => {
                self.voters.remove(node);
                self.learners.insert(*node);
            }
            Step::Promote(node) => {
                self.learners.remove(node);
                self.voters.insert(*node);
            }
            Step::Transfer(node) => self.leader = Some(*node),
            Step::Remove(node) => drop(self.learners.remove(node)),
        }
    }
}

/// All steps, assuming that no node fails or returns, and whether they end by reaching the placement or by waiting.
pub fn foresee(cluster: &Cluster, placement: &Placement) -> (Vec<(GroupId, Step)>, Next) {
    let (mut cluster, mut steps) = (cluster.clone(), Vec::new());
    loop {
        match next(&cluster, placement) {
            Next::Take(group, step) => {
                cluster.groups.entry(group).or_default().take(&step);
                steps.push((group, step));
            }
            end => return (steps, end),
        }
    }
}
