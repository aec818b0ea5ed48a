//! Moves the leadership of an audit log to a voter that answers requests, so that it can append their audit events
//! without forwarding them (decision 115).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join;
use model::audit::leaf::Leaf;
use model::base::ids::{GroupId, NodeId};
use raft::error::GroupError;
use raft::group::{Group, Step};
use raft::groups::Groups;
use tokio_util::sync::CancellationToken;

use super::regional;

const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The number of consecutive checks that must choose the same successor.
const AGREEING_CHECKS: u32 = 3;
/// For this many checks (an hour), leadership does not return to the previous leader, because an operator may have
/// moved it.
const BARRED_CHECKS: u32 = 360;
/// The maximum number of recent leaves that a check reads.
const SAMPLE_MAX: u64 = 256;
/// The minimum number of responses between two checks for leadership to move.
const ANSWERS_MIN: usize = 50;

type Counts = BTreeMap<NodeId, usize>;

/// What this node has seen of a log's leadership.
#[derive(Default)]
struct Tenure {
    leader: Option<NodeId>,
    /// The previous leader, and the number of checks for which it is still excluded.
    barred: Option<(NodeId, u32)>,
    /// The log's size at the last check, if this node was the leader then.
    size: Option<u64>,
    /// The successor chosen by the last check, and how many checks have chosen it.
    chosen: Option<(NodeId, u32)>,
}

impl Tenure {
    /// Starts a check.
    fn begin_check(&mut self, leader: Option<NodeId>) {
        self.barred = self.barred.and_then(|(node, checks)| Some((node, checks.checked_sub(1)?)));
        if leader.is_some() && leader != self.leader {
            *self = Self { leader, barred: self.leader.map(|node| (node, BARRED_CHECKS)), size: None, chosen: None };
        }
    }

    fn is_barred(&self, node: NodeId) -> bool {
        self.barred.is_some_and(|(barred, _)| barred == node)
    }

    /// Ends a check. Returns the successor once enough checks agree.
    fn choose(&mut self, successor: Option<NodeId>) -> Option<NodeId> {
        let before = self.chosen.filter(|(node, _)| Some(*node) == successor).map_or(0, |(_, checks)| checks);
        self.chosen = successor.map(|node| (node, before + 1));
        self.chosen.take_if(|(_, checks)| *checks >= AGREEING_CHECKS).map(|(node, _)| node)
    }
}

/// Chooses the candidate that serves two thirds of a log's responses, or else one that uses the log and leads at least
/// two logs fewer than the leader. Neither transfer makes leadership less balanced.
fn successor(leader: NodeId, candidates: &[NodeId], answers: &Counts, led: &Counts) -> Option<NodeId> {
    let count = |counts: &Counts, node: NodeId| counts.get(&node).copied().unwrap_or(0);
    let total: usize = answers.values().sum();
    let rank = |&node: &NodeId| {
        let (is_busiest, leads) = (3 * count(answers, node) >= 2 * total, count(led, node));
        let is_due = count(answers, node) > 0 && leads + usize::from(!is_busiest) < count(led, leader);
        is_due.then_some((Reverse(is_busiest), leads, node))
    };
    candidates.iter().filter_map(rank).min().filter(|_| total >= ANSWERS_MIN).map(|(_, _, node)| node)
}

/// Runs until the node stops, and acts on the logs that it leads.
pub async fn keep(groups: Groups, stopping: CancellationToken) {
    stopping.run_until_cancelled(join(follow_load(&groups), regional::keep(&groups))).await;
}

async fn follow_load(groups: &Groups) {
    let mut tenures = BTreeMap::<GroupId, Tenure>::new();
    loop {
        groups.pause(CHECK_INTERVAL).await;
        let logs: Vec<Group> = groups.audit().cloned().collect();
        for log in logs {
            if let Err(error) = Box::pin(step(groups, &log, tenures.entry(log.id()).or_default())).await {
                tracing::info!(group = %log.id(), %error, "leadership did not follow the load");
            }
        }
    }
}

async fn step(groups: &Groups, log: &Group, tenure: &mut Tenure) -> Result<(), GroupError> {
    tenure.begin_check(log.leader());
    if !log.leads() {
        return Ok(());
    }
    let successor = evaluate(groups, log, tenure)?;
    if let Some(to) = tenure.choose(successor) {
        tracing::info!(group = %log.id(), %to, "handing leadership to a node that answers requests");
        log.change_here(&Step::Transfer(to)).await?;
    }
    Ok(())
}

/// Chooses a successor based on the responses since the last check.
fn evaluate(groups: &Groups, log: &Group, tenure: &mut Tenure) -> Result<Option<NodeId>, GroupError> {
    let size = log.read(|state| state.shards())?.size();
    let sample = tenure.size.replace(size).map_or(0, |before| size.saturating_sub(before)).min(SAMPLE_MAX) as usize;
    let mut candidates = regional::candidates(groups, log)?;
    candidates.retain(|node| !tenure.is_barred(*node));
    if sample < ANSWERS_MIN || candidates.is_empty() {
        return Ok(None);
    }
    let (mut answers, mut led) = (Counts::new(), Counts::new());
    for (_, stored) in log.read(|state| state.newest_leaves(sample))? {
        // Skip change events and events uploaded by islands: no response waits for this log to append them.
        let answer = Leaf::read(&stored.bytes).ok().filter(|it| it.header.answer.is_some() && it.spooled.is_none());
        if let Some(leaf) = answer {
            *answers.entry(NodeId(leaf.header.node)).or_default() += 1;
        }
    }
    groups.audit().filter_map(Group::leader).for_each(|leader| *led.entry(leader).or_default() += 1);
    Ok(successor(groups.router().me(), &candidates, &answers, &led))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leadership_goes_to_the_busiest_voter_or_evens_out_and_otherwise_stays() {
        let counts = |of: [usize; 4]| Counts::from_iter((1..).map(NodeId).zip(of));
        let cases = [
            ([10, 80, 10, 0], [1, 0, 0, 0], Some(2)),
            ([40, 60, 0, 0], [1, 0, 0, 0], None),
            // Too few answers.
            ([0, 40, 0, 0], [1, 0, 0, 0], None),
            // The busiest node, 4, is a port and so not a candidate.
            ([0, 10, 0, 90], [1, 0, 0, 0], None),
            // The busiest node leads another log.
            ([10, 80, 10, 0], [1, 1, 0, 0], None),
            ([30, 30, 30, 0], [3, 1, 0, 0], Some(3)),
            ([30, 30, 30, 0], [2, 1, 1, 0], None),
            ([60, 0, 0, 0], [3, 0, 0, 0], None),
            ([0, 80, 20, 0], [3, 1, 0, 0], Some(2)),
        ];
        for (answers, led, expected) in cases {
            let chosen = successor(NodeId(1), &[NodeId(2), NodeId(3)], &counts(answers), &counts(led));
            assert_eq!(chosen, expected.map(NodeId), "{answers:?} {led:?}");
        }
    }

    #[test]
    fn three_checks_must_agree_and_the_previous_leader_waits_an_hour() {
        let mut tenure = Tenure::default();
        let checks =
            [2, 2, 0, 2, 2, 3, 3, 3, 3].map(|node| tenure.choose((node > 0).then_some(NodeId(node))).is_some());
        assert_eq!(checks, [false, false, false, false, false, false, false, true, false]);
        for leader in [Some(NodeId(2)), None, Some(NodeId(1))] {
            tenure.begin_check(leader);
        }
        for _ in 0..=BARRED_CHECKS {
            assert!(tenure.is_barred(NodeId(2)) && !tenure.is_barred(NodeId(3)));
            tenure.begin_check(Some(NodeId(1)));
        }
        assert!(!tenure.is_barred(NodeId(2)));
    }
}
