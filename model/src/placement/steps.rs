//! The way from where the groups are to a placement, one step at a time.
//!
//! A group gains all its new voters before it loses an old one, and loses one only while all that stay are alive. So no step
//! costs it its quorum, nor a zone that the placement has.

use std::collections::BTreeSet;
use std::fmt;

use super::{Cluster, Members, Placement};
use crate::ids::{GroupId, NodeId};

/// A step of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    AddLearner(NodeId, String),
    /// Once it has caught up.
    Promote(NodeId),
    /// The lead goes to this voter.
    Transfer(NodeId),
    /// A voter becomes a learner.
    Demote(NodeId),
    /// A learner leaves.
    Remove(NodeId),
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddLearner(node, address) => write!(f, "add node {node} at {address} as a learner"),
            Self::Promote(node) => write!(f, "promote node {node}"),
            Self::Transfer(node) => write!(f, "hand the lead to node {node}"),
            Self::Demote(node) => write!(f, "demote node {node}"),
            Self::Remove(node) => write!(f, "remove node {node}"),
        }
    }
}

/// What is to be done now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    Take(GroupId, Step),
    /// Nothing is safe, for this reason.
    Wait(GroupId, String),
    Reached,
}

/// The next step. Groups go one after the other, but one that waits holds up no other.
pub fn next(cluster: &Cluster, placement: &Placement) -> Next {
    let of_group = |(group, members): (&GroupId, &Members)| match placement.voters.get(&group.number()) {
        Some(voters) => of_group(cluster, (*group, members), placement, voters),
        None => Next::Reached,
    };
    let all: Vec<Next> = cluster.groups.iter().map(of_group).collect();
    let step = all.iter().find(|next| matches!(next, Next::Take(..)));
    step.or_else(|| all.iter().find(|next| **next != Next::Reached)).cloned().unwrap_or(Next::Reached)
}

fn of_group(
    cluster: &Cluster,
    (group, members): (GroupId, &Members),
    placement: &Placement,
    voters: &BTreeSet<NodeId>,
) -> Next {
    let alive = |node: &&NodeId| cluster.is_alive(**node);
    let dead = |node: &NodeId| Next::Wait(group, format!("node {node} does not answer"));
    let take = |step| match members.leader {
        Some(leader) if cluster.is_alive(leader) => Next::Take(group, step),
        _ => Next::Wait(group, "it has no leader".into()),
    };
    let missing = || placement.members.iter().filter(|(node, _)| !members.has(**node));
    if let Some((node, address)) = missing().find(|(node, _)| alive(node)) {
        return take(Step::AddLearner(*node, address.clone()));
    }
    if let Some(node) = voters.difference(&members.voters).find(alive) {
        return take(Step::Promote(*node));
    }
    if members.voters != *voters {
        if let Some(node) = voters.iter().find(|node| !alive(node)) {
            return dead(node);
        }
        // The dead first, for each of them counts against the quorum; the leader last.
        let leads = |node: &NodeId| members.leader == Some(*node);
        let surplus = members.voters.difference(voters).min_by_key(|node| (alive(node), leads(node)));
        // Groups begin at different voters, so that leaders are spread.
        let heir = voters.iter().nth(group.number() as usize % voters.len().max(1));
        match (surplus, heir) {
            (Some(node), Some(heir)) if leads(node) => return take(Step::Transfer(*heir)),
            (Some(node), _) => return take(Step::Demote(*node)),
            (None, _) => {}
        }
    }
    if let Some(node) = placement.removed.iter().find(|node| members.has(**node)) {
        return take(Step::Remove(*node));
    }
    missing().next().map_or(Next::Reached, |(node, _)| dead(node))
}

impl Members {
    /// As they are after a step.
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

/// All steps, if no node came or went meanwhile; and how they end: reached, or waiting.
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
