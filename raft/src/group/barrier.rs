//! The read barrier: a replica asks its leader for the commit index at the start of a read, and waits until it has
//! applied that index. Concurrent reads share one request to the leader, and one heartbeat round there.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::feature::Feature;
use openraft::ReadPolicy;
use openraft::errors::{Fatal, LinearizableReadError, RaftError};
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::Instant;

use super::{ATTEMPT, BARRIERS_MAX, Group};
use crate::error::{GroupError, STORAGE_FAILED};
use crate::types::{Membership, Raft, Vote, vote_to};

/// How long the leader stops batching its messages to followers after a follower's read. It is long enough to cover a
/// commit that was just being sent.
const PROMPT_FOR: Duration = Duration::from_millis(10);

/// A read that waits at the leader.
pub(super) type Waiting = oneshot::Sender<Result<u64, GroupError>>;

/// Serialises the requests to one leader. A read may use the response to any request sent after the read began, but
/// never to one already in flight: the leader may have answered that before a write that the reader knows of.
#[derive(Default)]
pub(super) struct Requests {
    sent: AtomicU64,
    /// The sequence number (from 1) and read index of the last answered request.
    answered: Mutex<(u64, u64)>,
}

impl Requests {
    async fn share<E>(&self, request: impl Future<Output = Result<u64, E>>) -> Result<u64, E> {
        let before = self.sent.load(Ordering::SeqCst);
        let mut answered = self.answered.lock().await;
        if answered.0 <= before {
            let number = self.sent.fetch_add(1, Ordering::SeqCst) + 1;
            *answered = (number, request.await?);
        }
        Ok(answered.1)
    }
}

impl Group {
    /// Waits until this replica has applied everything that was acknowledged before the call (Linearizable).
    pub async fn linearize(&self, deadline: Duration) -> Result<u64, GroupError> {
        // Boxed, so that every caller's future stays small.
        Box::pin(self.pass_barrier(deadline)).await
    }

    async fn pass_barrier(&self, deadline: Duration) -> Result<u64, GroupError> {
        if planted(KnownBug::FollowerServesLinearizable) {
            return Ok(self.status().applied);
        }
        let deadline = self.await_lease(deadline).await?;
        let begun = Instant::now();
        let left = || deadline.saturating_sub(begun.elapsed());
        if self.is_mirror() {
            let pulled = tokio::time::timeout(deadline, Box::pin(self.pulled_read_index())).await;
            if let Some(index) = pulled.map_err(|_| self.unavailable("no leader answered in time"))? {
                return self.applied(index, left()).await.map(|()| index);
            }
        }
        let index = self.at_leader(left(), ATTEMPT, false, async |leader, left| match leader {
            None => self.read_index_here().await,
            Some((node, address)) => self.requests_to(node).share(self.read_index_at(node, &address, left)).await,
        });
        let index = index.await?;
        self.require_current(index)?;
        if self.applied_now() < index {
            self.applied(index, left()).await?;
        }
        Ok(index)
    }

    /// Each leader has its own queue, so reads for a new leader do not wait behind a request to the old one.
    fn requests_to(&self, leader: NodeId) -> Arc<Requests> {
        self.0.read_requests.lock().unwrap_or_else(PoisonError::into_inner).entry(leader).or_default().clone()
    }

    // Boxed, so that every caller's future stays small.
    fn read_index_at<'a>(
        &'a self,
        node: NodeId,
        address: &'a str,
        left: Duration,
    ) -> BoxFuture<'a, Result<u64, GroupError>> {
        Box::pin(async move {
            let (router, to) = (&self.0.router, (address, Some(node)));
            let route = Some(router.route(self.0.id, node));
            let reply = if self.0.machine.level().has(Feature::Pipes) {
                // Sending the vote lets the leader skip its heartbeat round. Only records groups do so, because the
                // round refreshes the directory's staleness, and carries an audit group's delayed commit index. The
                // vote is read from Raft's state, because the metrics may not show a newly granted vote yet.
                let vote = match self.0.id.is_records() && router.incarnations().is_confirmed() {
                    true => self.raft().with_raft_state(|state| vote_to(state.vote_ref())).await.ok(),
                    false => None,
                };
                let expected = |body| if let reply::Body::ReadIndex(reply) = body { Some(reply) } else { None };
                let request = call::Body::ReadIndex(peer::FollowerRead { route, vote });
                router.call_piped("read_index", to, left, request, expected).await
            } else {
                let request = peer::ReadIndexRequest { route };
                router.call("read_index", to, left, async |mut peer| peer.read_index(request).await).await
            };
            let reply = reply.map_err(|status| self.unknown_outcome(status))?;
            self.fault(reply.fault)?;
            Ok(reply.index)
        })
    }

    /// The read index for a follower that held `vote` after its read began. If that is this leader's vote and the two
    /// are a quorum, no other leader was elected before the read began, and no heartbeat round is needed.
    pub(crate) async fn read_index_for(&self, follower: NodeId, vote: Option<Vote>) -> Result<u64, GroupError> {
        self.send_held_back();
        let Some(vote) = vote else { return self.read_index_here().await };
        let pair = [self.0.router.me().0, follower.0];
        let raft = self.raft();
        let confirmed = raft.with_raft_state(move |state| {
            let is_confirmed = state.server_state.is_leader()
                && *state.vote_ref() == vote
                && is_quorum(state.membership_state.effective().membership(), pair);
            // A leader knows all that was committed only once it has committed an entry of its own.
            let committed = state.cluster_committed().max(state.local_committed());
            committed.filter(|id| is_confirmed && id.leader_id == vote.leader_id).map(|id| id.index)
        });
        match confirmed.await {
            Ok(Some(index)) => Ok(index),
            _ => self.read_index_here().await,
        }
    }

    /// Sends followers the entries and the commit index that they would get in the next batch: a reader waits for them.
    pub(super) fn send_held_back(&self) {
        if matches!(self.0.id, GroupId::Audit(_)) {
            self.0.machine.pace().suspend_batching(PROMPT_FOR);
        }
    }

    /// The index that a linearizable read must wait for, as confirmed by this leader. Concurrent calls share one round.
    pub async fn read_index_here(&self) -> Result<u64, GroupError> {
        if planted(KnownBug::ReadWithoutQuorum) && self.leads() {
            return Ok(self.status().applied);
        }
        let (answer, index) = oneshot::channel();
        self.running().barrier.try_send(answer).map_err(|_| GroupError::Busy { group: self.0.id })?;
        index.await.unwrap_or_else(|_| Err(self.unavailable("the replica has stopped")))
    }
}

fn is_quorum(membership: &Membership, nodes: [u64; 2]) -> bool {
    let mut sets = membership.get_joint_config().iter();
    sets.all(|voters| voters.iter().filter(|voter| nodes.contains(voter)).count() * 2 > voters.len())
}

/// Runs the leader's confirmation rounds.
pub(super) async fn worker(group: GroupId, raft: Raft, mut waiting: mpsc::Receiver<Waiting>) {
    let mut batch = Vec::new();
    while waiting.recv_many(&mut batch, BARRIERS_MAX).await > 0 {
        let result = match raft.get_read_log_id(ReadPolicy::ReadIndex).await {
            Ok((read, _)) => Ok(read.index()),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                Err(GroupError::NotLeader { group, leader: forward.leader_id.map(NodeId) })
            }
            Err(RaftError::Fatal(Fatal::StorageError(_))) => {
                Err(GroupError::Unavailable { group, reason: STORAGE_FAILED.into() })
            }
            Err(error) => Err(GroupError::Unavailable { group, reason: error.to_string() }),
        };
        for one in batch.drain(..) {
            // The caller may have gone.
            drop(one.send(result.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn two_nodes_confirm_a_leader_only_as_a_majority_of_every_set_of_voters() {
        let confirm = |sets: &[&[u64]], nodes| {
            let members =
                std::collections::BTreeMap::from_iter((1..=5u64).map(|id| (id, crate::types::Member::default())));
            let sets: Vec<std::collections::BTreeSet<u64>> =
                sets.iter().map(|set| set.iter().copied().collect()).collect();
            is_quorum(&Membership::new(sets, members).expect("valid"), nodes)
        };
        assert!(confirm(&[&[1, 2, 3]], [1, 2]));
        assert!(!confirm(&[&[1, 2, 3]], [1, 4]), "a learner");
        assert!(!confirm(&[&[1, 2, 3]], [1, 1]));
        assert!(!confirm(&[&[1, 2, 3, 4]], [1, 2]));
        assert!(!confirm(&[&[1, 2, 3], &[1, 3, 4]], [1, 2]));
    }

    #[test]
    fn reads_share_a_request_that_is_sent_after_they_began_and_never_the_one_under_way() {
        let (requests, (answer, under_way)) = (Requests::default(), oneshot::channel());
        let mut first = pin!(requests.share(under_way));
        let (mut second, mut third) =
            (pin!(requests.share(ready(Ok::<_, ()>(8)))), pin!(requests.share(ready(Err(())))));
        assert!((&mut first).now_or_never().is_none());
        assert_eq!(((&mut second).now_or_never(), (&mut third).now_or_never()), (None, None));
        answer.send(7).expect("it waits");
        assert_eq!(first.now_or_never(), Some(Ok(7)));
        assert_eq!((second.now_or_never(), third.now_or_never()), (Some(Ok(8)), Some(Ok(8))));
        assert_eq!(
            requests.share(ready(Ok::<_, ()>(9))).now_or_never(),
            Some(Ok(9)),
            "a later read sends a new request"
        );
    }

    #[test]
    fn a_reader_sends_its_own_request_if_the_shared_one_fails_or_is_cancelled() {
        let requests = Requests::default();
        let mut given_up = Box::pin(requests.share(std::future::pending::<Result<u64, ()>>()));
        let (mut fails, mut last) = (pin!(requests.share(ready(Err(())))), pin!(requests.share(ready(Ok::<_, ()>(3)))));
        assert_eq!(
            [(&mut given_up).now_or_never(), (&mut fails).now_or_never(), (&mut last).now_or_never()],
            [None; 3]
        );
        drop(given_up);
        assert_eq!((fails.now_or_never(), last.now_or_never()), (Some(Err(())), Some(Ok(3))));
    }
}
