//! Returns the leadership of a regional audit log to its region, with or without load (decision 115).

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::placement::Applied;
use model::storage::tables::NODES;
use raft::error::GroupError;
use raft::group::{Group, Step};
use raft::groups::Groups;

use crate::runtime::topology::NO_PORT;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The number of consecutive checks (10 s) in which a voter must be fit to take over.
const FIT_CHECKS: u32 = 5;
/// Each recent attempt doubles that number, up to this many times (320 s).
const DOUBLINGS_MAX: u32 = 5;
/// Attempts are forgotten after this many checks (ten minutes) without one.
const FORGETTING_CHECKS: u32 = 300;

/// What this node remembers of one log.
#[derive(Default)]
struct Patience {
    /// The number of consecutive checks in which each voter was fit.
    fit: BTreeMap<NodeId, u32>,
    /// The log's last index at the previous check, if this node led it from another region.
    last_log: Option<u64>,
    doublings: u32,
    checks_since_attempt: u32,
}

impl Patience {
    /// Ends a check that found these voters fit, best first. Returns the one to hand over to now.
    fn choose(&mut self, fit: &[NodeId]) -> Option<NodeId> {
        self.checks_since_attempt = self.checks_since_attempt.saturating_add(1);
        if self.checks_since_attempt >= FORGETTING_CHECKS {
            self.doublings = 0;
        }
        self.fit = fit.iter().map(|node| (*node, self.fit.get(node).map_or(1, |checks| checks + 1))).collect();
        let needed = FIT_CHECKS << self.doublings;
        let chosen = fit.iter().copied().find(|node| self.fit.get(node).is_some_and(|checks| *checks >= needed))?;
        *self = Self { doublings: (self.doublings + 1).min(DOUBLINGS_MAX), ..Self::default() };
        Some(chosen)
    }
}

/// Never ends. Acts on the logs that this node leads.
pub(super) async fn keep(groups: &Groups) {
    let mut memory = BTreeMap::<GroupId, Patience>::new();
    loop {
        groups.pause(CHECK_INTERVAL).await;
        let logs: Vec<Group> = groups.audit().cloned().collect();
        for log in logs {
            if let Err(error) = Box::pin(step(groups, &log, memory.entry(log.id()).or_default())).await {
                tracing::warn!(group = %log.id(), %error, "leadership did not return to the log's region");
            }
        }
    }
}

async fn step(groups: &Groups, log: &Group, patience: &mut Patience) -> Result<(), GroupError> {
    let (mut fit, before) = (Vec::new(), patience.last_log.take());
    if log.leads() && leads_from_outside(groups, log.id())? {
        let status = log.status();
        patience.last_log = Some(status.last_log);
        // A voter that has stopped taking entries may be only a few behind, so it must have all of the previous check's.
        let keeps_up = |node: &NodeId| before.zip(status.matched.get(node)).is_some_and(|(goal, has)| *has >= goal);
        let nodes = groups.get(GroupId::Directory)?.read(|state| state.nodes())?;
        let is_core = |node: &NodeId| nodes.iter().any(|info| info.node == *node && info.port == NO_PORT);
        fit = candidates(groups, log)?;
        fit.retain(|node| keeps_up(node) && is_core(node));
        fit.sort_by_key(|node| groups.audit().filter(|other| other.leader() == Some(*node)).count());
    }
    if let Some(to) = patience.choose(&fit) {
        tracing::info!(group = %log.id(), %to, "handing leadership to a node of the log's region");
        log.change_here(&Step::Transfer(to)).await?;
    }
    Ok(())
}

/// Whether the log has a region, and this node is in another.
fn leads_from_outside(groups: &Groups, log: GroupId) -> Result<bool, GroupError> {
    groups.get(GroupId::Directory)?.read(|state| {
        let (logs, me) = (state.audit_groups()?, NODES.get(state.0, &groups.router().me())?);
        let region = logs.regions().find(|(group, _)| *group == log).map_or("", |(_, region)| region);
        Ok(!region.is_empty() && me.is_some_and(|me| me.region != region))
    })
}

/// The voters to which this node may hand a log: those that are healthy, up to date, not about to lose their vote, and
/// in the log's region if it has one.
pub(super) fn candidates(groups: &Groups, log: &Group) -> Result<Vec<NodeId>, GroupError> {
    let voters = log.fit_voters();
    groups.get(GroupId::Directory)?.read(|state| {
        let (logs, applied, mut kept) = (state.audit_groups()?, state.placement()?, Vec::new());
        let region = logs.regions().find(|(group, _)| *group == log.id()).map_or("", |(_, region)| region);
        for node in voters {
            let is_near = region.is_empty() || NODES.get(state.0, &node)?.is_some_and(|info| info.region == region);
            if is_near && !applied.as_ref().is_some_and(|applied| is_leaving(applied, log.id(), node)) {
                kept.push(node);
            }
        }
        Ok(kept)
    })
}

/// Whether an unfinished placement drains the node, or takes its vote in the log.
fn is_leaving(applied: &Applied, log: GroupId, node: NodeId) -> bool {
    let loses_vote = applied.placement.voters.get(&log.number()).is_some_and(|voters| !voters.contains(&node));
    !applied.reached && (loses_vote || applied.placement.removed.contains(&node))
}

#[cfg(test)]
mod tests {
    use model::base::ids::RequestId;
    use model::base::time::UnixMillis;
    use model::cluster::placement::{Placement, Wish};

    use super::*;

    fn checks_until_attempt(patience: &mut Patience) -> Option<u32> {
        (1..1_000).find(|_| patience.choose(&[NodeId(2)]).is_some())
    }

    #[test]
    fn a_voter_must_be_fit_without_interruption() {
        let mut patience = Patience::default();
        for _ in 1..FIT_CHECKS {
            assert_eq!(patience.choose(&[NodeId(2), NodeId(3)]), None);
        }
        assert_eq!(patience.choose(&[NodeId(4)]), None);
        assert_eq!(checks_until_attempt(&mut patience), Some(FIT_CHECKS));
    }

    #[test]
    fn each_attempt_doubles_the_wait_until_ten_minutes_pass_without_one() {
        let mut patience = Patience::default();
        let waits = [(); 7].map(|()| checks_until_attempt(&mut patience));
        assert_eq!(waits, [5, 10, 20, 40, 80, 160, 160].map(Some));
        for _ in 0..FORGETTING_CHECKS {
            assert_eq!(patience.choose(&[]), None);
        }
        assert_eq!(checks_until_attempt(&mut patience), Some(FIT_CHECKS));
    }

    #[test]
    fn a_node_is_leaving_while_a_placement_drains_it_or_takes_its_vote() {
        let placement = Placement {
            members: BTreeMap::new(),
            voters: [(GroupId::Audit(1).number(), [NodeId(1)].into())].into(),
            removed: [NodeId(3)].into(),
            wish: Wish::default(),
        };
        let open = Applied { id: RequestId::new(UnixMillis(1), [0; 16]), placement, reached: false };
        let leaving = |applied: &Applied, log| [1, 2, 3].map(|it| is_leaving(applied, GroupId::Audit(log), NodeId(it)));
        assert_eq!(leaving(&open, 1), [false, true, true]);
        assert_eq!(leaving(&open, 2), [false, false, true]);
        assert_eq!(leaving(&Applied { reached: true, ..open }, 1), [false; 3]);
    }
}
