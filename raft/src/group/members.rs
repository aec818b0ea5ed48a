//! Changes of a group's members and of its leader, one step at a time.

use std::collections::BTreeSet;
use std::time::Duration;

use model::base::ids::NodeId;
use model::cluster::feature::Feature;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, Fatal, RaftError};
use proto::peer;
use tokio::sync::MutexGuard;

use super::{Group, Role, Status, status};
use crate::error::{GroupError, STORAGE_FAILED, cause_of};
use crate::remote::{Call, decode, encode};
use crate::types::{Config, Member};

/// The name of the call that asks a leader to promote two learners in one change. From feature level 15.
pub(crate) const PROMOTE_TOGETHER: &str = "promote-together";
/// An up-to-date voter that does not take over leadership within this time is considered down.
const TRANSFER_TIMEOUT: Duration = Duration::from_millis(1_000);
/// A new member must have caught up within this time.
const CATCH_UP: Duration = Duration::from_secs(50);
/// A new member counts as caught up within this many entries of the log's end. The rest is in flight.
const CATCH_UP_ENTRIES: u64 = 256;
/// A voter heard from within this time is considered available for a leadership transfer.
const RECENT_CONTACT: Duration = Duration::from_secs(1);

/// A single membership change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    AddLearner(NodeId, String),
    Promote(NodeId),
    /// A voter becomes a learner.
    Demote(NodeId),
    Remove(NodeId),
    Transfer(NodeId),
}

impl Group {
    /// Changes the group's members by one step, through whichever node leads.
    pub async fn change(&self, step: &Step, deadline: Duration) -> Result<(), GroupError> {
        self.at_leader(deadline, CATCH_UP, true, async |leader, left| match leader {
            None => self.change_here(step).await,
            Some((node, address)) => {
                use peer::change_request::Step as Wire;
                let (wire, subject, subject_address) = match step {
                    Step::AddLearner(node, address) => (Wire::AddLearner, node, address.clone()),
                    Step::Promote(node) => (Wire::Promote, node, String::new()),
                    Step::Demote(node) => (Wire::Demote, node, String::new()),
                    Step::Remove(node) => (Wire::Remove, node, String::new()),
                    Step::Transfer(node) => (Wire::Transfer, node, String::new()),
                };
                let request = peer::ChangeRequest {
                    route: Some(self.0.router.route(self.0.id, node)),
                    step: wire.into(),
                    node: subject.0,
                    address: subject_address,
                };
                let reply = self
                    .0
                    .router
                    .call("change", (&address, Some(node)), left, async |mut peer| peer.change(request).await)
                    .await;
                self.fault(reply.map_err(|status| self.unknown_outcome(status))?.fault)
            }
        })
        .await
    }

    /// Makes two learners voters in one change, through whichever node leads. If the leader may run an earlier release
    /// that lacks this call, only the first learner is promoted.
    #[doc(hidden)]
    pub async fn promote_together(&self, nodes: [NodeId; 2], deadline: Duration) -> Result<(), GroupError> {
        if !self.leads() && !self.0.machine.level().has(Feature::JointPromotion) {
            return self.change(&Step::Promote(nodes[0]), deadline).await;
        }
        self.at_leader(deadline, CATCH_UP, true, async |leader, left| match leader {
            None => self.promote_here(nodes).await,
            Some(peer) => {
                let body = encode(self.0.id, &nodes)?.into();
                let call = Call { name: PROMOTE_TOGETHER, body, is_bulk: true, hedge_after: left, deadline: left };
                self.hedged(vec![peer], call, &|_| Ok(())).await
            }
        })
        .await
    }

    /// Answers an encoded [`PROMOTE_TOGETHER`] call.
    pub(crate) async fn answer_promotion(&self, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let nodes: [NodeId; 2] = decode(self.0.id, request)?;
        self.promote_here(nodes).await.map(|()| Vec::new())
    }

    async fn promote_here(&self, nodes: [NodeId; 2]) -> Result<(), GroupError> {
        let (_guard, status) = self.begin_change().await?;
        if nodes.iter().all(|node| status.voters.contains(node)) {
            return Ok(());
        }
        for node in nodes {
            self.caught_up(node).await?;
        }
        let voters = BTreeSet::from(nodes.map(|node| node.0));
        self.changed(self.change_voters(ChangeMembers::AddVoterIds(voters), true).await)
    }

    /// Acquires the leader's membership lock, once any earlier change has ended.
    async fn begin_change(&self) -> Result<(MutexGuard<'_, ()>, Status), GroupError> {
        let mut status = self.status();
        if status.role != Role::Leader {
            return Err(GroupError::NotLeader { group: self.0.id, leader: status.leader });
        }
        let guard =
            self.0.changes.try_lock().map_err(|_| self.unavailable("another change of members is under way"))?;
        if status.joint {
            self.settle().await?;
            status = self.status();
        }
        Ok((guard, status))
    }

    /// Applies one membership change as the leader. It is idempotent.
    pub async fn change_here(&self, step: &Step) -> Result<(), GroupError> {
        let (_guard, status) = self.begin_change().await?;
        let raft = self.raft();
        let written = match step {
            Step::AddLearner(node, address) => match status.addresses.get(node) {
                Some(known) if known != address => {
                    return Err(self.refused(format!("node {node} is a member of it at {known}")));
                }
                Some(_) => return self.caught_up(*node).await,
                None => {
                    self.prefer_snapshot().await?;
                    let member = Member { address: address.clone() };
                    match raft.add_learner(node.0, member, false).await {
                        Ok(_) => return self.caught_up(*node).await,
                        Err(error) => Err(error),
                    }
                }
            },
            Step::Promote(node) if status.voters.contains(node) => return Ok(()),
            Step::Promote(node) => {
                // A voter that is far behind would stall every quorum that needs it.
                self.caught_up(*node).await?;
                self.change_voters(ChangeMembers::AddVoterIds(BTreeSet::from([node.0])), true).await
            }
            Step::Remove(node) if !status.addresses.contains_key(node) => return Ok(()),
            Step::Demote(node) if !status.voters.contains(node) => return Ok(()),
            Step::Remove(node) | Step::Demote(node) if *node == self.0.router.me() => {
                self.step_down().await;
                return Err(self.unavailable("the leader was to be removed and hands over first"));
            }
            Step::Demote(node) => self.change_voters(ChangeMembers::RemoveVoters(BTreeSet::from([node.0])), true).await,
            Step::Remove(node) if status.voters.contains(node) => {
                if status.voters.len() == 1 {
                    return Err(self.refused("the last voter of a group cannot be removed"));
                }
                self.change_voters(ChangeMembers::RemoveVoters(BTreeSet::from([node.0])), false).await
            }
            Step::Remove(node) => self.change_voters(ChangeMembers::RemoveNodes(BTreeSet::from([node.0])), false).await,
            Step::Transfer(node) if *node == self.0.router.me() => return Ok(()),
            Step::Transfer(node) if !status.voters.contains(node) => {
                return Err(self.refused(format!("node {node} is not one of its voters")));
            }
            Step::Transfer(node) => return self.transfer_leadership_to(*node).await,
        };
        self.changed(written)
    }

    fn changed(&self, written: Result<(), RaftError<Config, ClientWriteError<Config>>>) -> Result<(), GroupError> {
        match written {
            Ok(()) => Ok(()),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                Err(GroupError::NotLeader { group: self.0.id, leader: forward.leader_id.map(NodeId) })
            }
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error))) => {
                Err(self.unavailable(error.to_string()))
            }
            Err(RaftError::Fatal(Fatal::StorageError(_))) => {
                Err(GroupError::Unknown { group: self.0.id, reason: STORAGE_FAILED.into() })
            }
            Err(error) => Err(GroupError::Unknown { group: self.0.id, reason: error.to_string() }),
        }
    }

    /// Changes voters in a separate task, because openraft needs two entries and the caller may cancel between them.
    async fn change_voters(
        &self,
        changes: ChangeMembers<u64, Member>,
        retain: bool,
    ) -> Result<(), RaftError<Config, ClientWriteError<Config>>> {
        let raft = self.raft();
        let changed = tokio::spawn(async move { raft.change_membership(changes, retain).await.map(drop) });
        match changed.await {
            Ok(changed) => changed,
            Err(_) => Err(RaftError::Fatal(Fatal::Stopped)),
        }
    }

    /// Completes a joint configuration whose second entry was never written, because its leader died or gave up.
    async fn settle(&self) -> Result<(), GroupError> {
        let written = self.change_voters(ChangeMembers::AddVoterIds(BTreeSet::new()), true).await;
        self.changed(written)
    }

    /// Calls [`Self::settle`] if this replica leads and a joint configuration remains that no task is completing.
    pub(crate) async fn settle_if_left_over(&self) {
        let status = self.status();
        if status.role == Role::Leader
            && status.joint
            && let Ok(_guard) = self.0.changes.try_lock()
            && let Err(error) = self.settle().await
        {
            tracing::warn!(group = %self.0.id, %error, "a change of members is still in progress");
        }
    }

    /// Waits until a member has the current log, except for a short tail.
    async fn caught_up(&self, node: NodeId) -> Result<(), GroupError> {
        let goal = self.status().last_log.saturating_sub(CATCH_UP_ENTRIES);
        let mut metrics = self.raft().metrics();
        let waited = tokio::time::timeout(CATCH_UP, async {
            loop {
                {
                    let now = status::status(&metrics.borrow_watched());
                    if now.role != Role::Leader {
                        return Err(GroupError::NotLeader { group: self.0.id, leader: now.leader });
                    }
                    if now.matched.get(&node).is_some_and(|matched| *matched > 0 && *matched >= goal) {
                        return Ok(());
                    }
                }
                if metrics.changed().await.is_err() {
                    return Err(self.unavailable("the replica has stopped"));
                }
            }
        });
        let late = |_| self.unavailable(format!("node {node} has not caught up within {CATCH_UP:?}"));
        waited.await.map_err(late)?
    }

    /// Transfers leadership to another up-to-date voter, if this replica leads. Returns true if it no longer leads.
    pub async fn step_down(&self) -> bool {
        let status = self.status();
        if status.role != Role::Leader {
            return true;
        }
        match self.successor(&status) {
            Some((_, to)) => self.transfer_leadership_to(to).await.is_ok(),
            None => false,
        }
    }

    /// Like [`Self::step_down`], but only to a healthy voter; without one it keeps leading. Fails if the chosen voter
    /// did not take over.
    pub async fn make_way(&self) -> Result<(), GroupError> {
        let status = self.status();
        match self.successor(&status).filter(|_| status.role == Role::Leader) {
            Some((true, to)) => self.transfer_leadership_to(to).await,
            _ => Ok(()),
        }
    }

    /// The best successor among the other voters, and whether it is reachable, up to date and healthy.
    fn successor(&self, status: &Status) -> Option<(bool, NodeId)> {
        let rank = |voter: &NodeId| {
            (self.fitness(status, *voter), status.matched.get(voter).copied(), std::cmp::Reverse(*voter))
        };
        let others = status.voters.iter().filter(|voter| **voter != self.0.router.me());
        let ((is_reachable, is_healthy), _, to) = others.map(rank).max()?;
        Some((is_reachable && is_healthy, to.0))
    }

    /// The other voters that could take over leadership now. Empty if this replica does not lead, or while the voters
    /// are being changed.
    #[doc(hidden)]
    pub fn fit_voters(&self) -> Vec<NodeId> {
        let status = self.status();
        let others = status.voters.iter().copied().filter(|voter| *voter != self.0.router.me());
        others.filter(|voter| !status.joint && self.fitness(&status, *voter) == (true, true)).collect()
    }

    /// Whether a voter is reachable, and whether it is up to date and healthy.
    fn fitness(&self, status: &Status, voter: NodeId) -> (bool, bool) {
        let router = &self.0.router;
        // A transfer to a lagging voter fails, and the group accepts no writes until the next election.
        let has_caught_up =
            status.matched.get(&voter).is_some_and(|matched| matched + CATCH_UP_ENTRIES >= status.last_log);
        (router.heard_within(voter, RECENT_CONTACT), has_caught_up && router.ailments_of(voter).is_well())
    }

    async fn transfer_leadership_to(&self, to: NodeId) -> Result<(), GroupError> {
        // The successor needs every entry.
        self.0.machine.pace().suspend_batching(TRANSFER_TIMEOUT);
        self.raft().trigger().transfer_leader(to.0).await.map_err(|error| self.unavailable(cause_of(&error)))?;
        let mut metrics = self.raft().metrics();
        let changed = async {
            loop {
                if metrics.borrow_watched().current_leader == Some(to.0) {
                    return true;
                }
                if metrics.changed().await.is_err() {
                    return false;
                }
            }
        };
        match tokio::time::timeout(TRANSFER_TIMEOUT, changed).await {
            Ok(true) => Ok(()),
            _ => Err(self.unavailable(format!("node {to} has not taken over"))),
        }
    }
}
