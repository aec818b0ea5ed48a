//! Ends the term of a leader that is no longer a member. A leader hands over before it is removed, so this concerns only
//! a node that was elected while its removal was under way.

use crate::types::{LogId, Metrics, Raft, Vote};

/// A leader's committed removal from its group.
#[derive(Clone, Copy)]
pub(super) struct Removal {
    vote: Vote,
    /// The entry that removed it.
    entry: Option<LogId>,
    /// The voter with the longest log.
    successor: Option<u64>,
}

impl Removal {
    /// None until the removal is committed, because the leader must replicate it first.
    pub fn of(metrics: &Metrics) -> Option<Self> {
        let members = &metrics.membership_config;
        let is_removed = metrics.state.is_leader()
            && members.get_node(&metrics.id).is_none()
            && members.log_id() == metrics.committed_membership_config.log_id();
        let matched = |voter: &u64| metrics.replication.as_ref().and_then(|all| *all.get(voter)?);
        is_removed.then(|| Self {
            vote: metrics.vote,
            entry: *members.log_id(),
            successor: members.voter_ids().max_by_key(matched),
        })
    }

    /// Offers the leadership to the successor. If the previous heartbeat found the same removal (`earlier`), the offer
    /// had no effect, and the node just stops leading.
    pub async fn step_down(self, raft: &Raft, earlier: Option<Self>) {
        let was_offered = earlier.is_some_and(|earlier| earlier.vote == self.vote && earlier.entry == self.entry);
        // A group that has stopped reports that itself.
        match self.successor.filter(|_| !was_offered) {
            Some(successor) => drop(raft.trigger().transfer_leader(successor).await),
            None => drop(raft.trigger().refresh_server_state(Some(self.vote), self.entry).await),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Arc;
    use std::time::Duration;

    use model::base::ids::GroupId;
    use openraft::async_runtime::WatchReceiver;
    use openraft::errors::{RPCError, ReplicationClosed, StreamingError};
    use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
    use openraft::raft::{
        AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
        VoteRequest, VoteResponse,
    };
    use openraft::{ChangeMembers, StepDownPolicy};
    use tokio::sync::mpsc;
    use tokio::time::sleep;

    use super::*;
    use crate::log_store::Logs;
    use crate::machine::Machine;
    use crate::metrics::{GroupMetrics, LogMetrics, Registry};
    use crate::storage::Engine;
    use crate::storage::memory::MemoryEngine;
    use crate::types::{Config, Member, Seeded, Snapshot, SnapshotFiles};

    /// A peer that agrees to everything. It reports each offer of the leadership, but never takes over.
    #[derive(Clone)]
    struct Peer(mpsc::Sender<u64>);

    impl RaftNetworkFactory<Config> for Peer {
        type Network = Self;

        async fn new_client(&mut self, _: u64, _: &Member) -> Self {
            self.clone()
        }
    }

    impl RaftNetworkV2<Config> for Peer {
        type SnapshotData = SnapshotFiles;

        async fn append_entries(
            &mut self,
            rpc: AppendEntriesRequest<Config>,
            _: RPCOption,
        ) -> Result<AppendResult<Config>, RPCError<Config>> {
            Ok(Ok(rpc.last_log_id()))
        }

        async fn vote(
            &mut self,
            rpc: VoteRequest<Config>,
            _: RPCOption,
        ) -> Result<VoteResponse<Config>, RPCError<Config>> {
            Ok(VoteResponse::new(rpc.vote, None, true))
        }

        async fn full_snapshot(
            &mut self,
            vote: Vote,
            _: Snapshot,
            _: impl Future<Output = ReplicationClosed> + Send + 'static,
            _: RPCOption,
        ) -> Result<SnapshotResponse<Config>, StreamingError<Config>> {
            Ok(SnapshotResponse::new(vote))
        }

        async fn transfer_leader(
            &mut self,
            rpc: TransferLeaderRequest<Config>,
            _: RPCOption,
        ) -> Result<TransferLeaderResponse<Config>, RPCError<Config>> {
            self.0.try_send(*rpc.to_node_id()).expect("has room");
            Ok(Ok(()))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_removed_leader_offers_the_leadership_and_then_stops_leading() {
        let run = async {
            let (engine, registry, group) = (MemoryEngine::default(), Registry::default(), GroupId::Records(0));
            let logs = Logs::start(engine.log().expect("opens"), LogMetrics::new(&registry).expect("registers"));
            let metrics = GroupMetrics::new(&registry).expect("registers");
            let machine = Machine::open(group, Arc::new(engine), metrics).expect("opens");
            let config = openraft::Config { removed_leader_step_down: StepDownPolicy::Never, ..Default::default() };
            let (offer, mut offers) = mpsc::channel(16);
            let raft = Raft::new(1, Arc::new(config), Peer(offer), logs.group(group), machine).await.expect("starts");
            let settled = async || {
                sleep(Duration::from_secs(1)).await;
                let metrics = raft.metrics();
                let now = metrics.borrow_watched();
                (now.state.is_leader(), Removal::of(&now))
            };
            raft.initialize(BTreeMap::from([1_u64, 2].map(|id| (id, Member::default())))).await.expect("founds");
            assert!(matches!(settled().await, (true, None)));
            let change = ChangeMembers::<u64, Member>::RemoveVoters(BTreeSet::from([1]));
            raft.change_membership(change, false).await.expect("removes");
            let removal = settled().await.1.expect("it still leads");
            removal.step_down(&raft, None).await;
            assert!(settled().await.0);
            assert_eq!(offers.try_recv(), Ok(2));
            removal.step_down(&raft, Some(removal)).await;
            assert!(matches!(settled().await, (false, None)));
        };
        Seeded::scope(7, run).await;
    }
}
