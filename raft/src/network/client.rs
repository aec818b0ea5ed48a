//! The sending side of Raft between two nodes.

use std::future::Future;
use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::Stream;
use futures_util::stream::BoxStream;
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::ailment::Ailments;
use model::cluster::feature::Feature;
use openraft::OptionalSend;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tokio::time::Instant;

use super::window::{self, Answer, Append, Follower};
use super::{PIPED_BYTES_MAX, Pace, Router};
use crate::group::WeakGroup;
use crate::machine::Machine;
use crate::types::{
    Config, Member, Position, Snapshot, SnapshotFiles, Vote, encode_entry, log_id_from, log_id_to, vote_from, vote_to,
};

/// The timeout of a message with entries. openraft's own, less than a heartbeat, is too short for one MiB over a slow
/// link, and a message that always times out would be resent forever.
const ENTRIES_DEADLINE: Duration = Duration::from_secs(3);
/// The timeout for transferring and installing a snapshot. Data already sent is kept after a timeout.
const INSTALL_DEADLINE: Duration = Duration::from_secs(600);
/// The most attempts to send one snapshot. Each resumes a transfer that timed out, and the log entries after the
/// snapshot are kept meanwhile.
const INSTALL_ROUNDS: usize = 36;

/// Lookouts and revocations must take effect on followers at once. Their commit index waits, for this long at most, only
/// for proposals that are already queued.
const BUSY_COMMIT_DELAY: Duration = Duration::from_millis(5);

/// The maximum number of duplicates of one heartbeat.
const REPEATS_MAX: u128 = 4;

/// Makes the senders of one group.
pub struct GroupNetworks {
    pub router: Router,
    pub machine: Machine,
    /// Set once the group exists, because its replica is constructed with this factory.
    pub(crate) group: Arc<OnceLock<WeakGroup>>,
}

impl RaftNetworkFactory<Config> for GroupNetworks {
    type Network = GroupNetwork;

    async fn new_client(&mut self, target: u64, member: &Member) -> GroupNetwork {
        GroupNetwork {
            router: self.router.clone(),
            machine: self.machine.clone(),
            group: self.group.clone(),
            target: NodeId(target),
            address: member.address.clone(),
            interval: Duration::ZERO,
        }
    }
}

/// Sends one group's messages to one node.
#[derive(Clone)]
pub struct GroupNetwork {
    router: Router,
    machine: Machine,
    group: Arc<OnceLock<WeakGroup>>,
    target: NodeId,
    address: String,
    /// The heartbeat interval that openraft last specified.
    interval: Duration,
}

fn unreachable(error: &(impl std::error::Error + 'static)) -> RPCError<Config> {
    RPCError::Unreachable(Unreachable::new(error))
}

fn malformed_reply(what: &str) -> RPCError<Config> {
    unreachable(&io::Error::other(format!("the peer's answer has no {what}")))
}

impl GroupNetwork {
    fn id(&self) -> GroupId {
        self.machine.group()
    }

    fn route(&self) -> Option<peer::Route> {
        Some(self.router.route(self.id(), self.target))
    }

    /// Handles a receiver's report of a damaged snapshot. If the local state is damaged, the node stops. Otherwise the
    /// transfer was at fault and is repeated.
    fn inspect(&self, name: &str, refusal: &tonic::Status) {
        let reason = refusal.message();
        tracing::warn!(group = %self.id(), to = %self.target, snapshot = name, reason, "a snapshot was refused as damaged");
        if let Err(error) = self.machine.inspect() {
            tracing::error!(group = %self.id(), %error, "the state that snapshots are taken of is damaged");
        }
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: &Snapshot,
        cancel: impl Future<Output = ReplicationClosed>,
    ) -> Result<SnapshotResponse<Config>, StreamingError<Config>> {
        let failed = |error: &dyn std::fmt::Display| {
            StreamingError::Unreachable(Unreachable::new(&io::Error::other(error.to_string())))
        };
        let SnapshotFiles::Checkpoint(name) = &snapshot.snapshot else {
            return Err(failed(&"a received snapshot is not sent on"));
        };
        self.router.incarnations().require_heard(self.target).map_err(|error| failed(&error))?;
        let _kept = self.machine.sending(name);
        let manifest = self.machine.store().manifest(name).await.map_err(|error| failed(&error))?;
        let meta = model::base::codec::encode(&Position::of_meta(&snapshot.meta)).map_err(|error| failed(&error))?;
        let request = peer::InstallRequest {
            route: self.route(),
            vote: Some(vote_to(&vote)),
            meta: meta.into(),
            snapshot: name.as_bytes().to_vec().into(),
            files: manifest
                .files
                .iter()
                .map(|file| peer::File {
                    name: file.name.clone(),
                    length: file.length,
                    sha256: file.sha256.to_vec().into(),
                })
                .collect(),
            address: self.router.address().to_string(),
        };
        tracing::info!(group = %self.id(), to = %self.target, files = manifest.files.len(), "sending a snapshot");
        let call =
            self.router.call("install", (&self.address, Some(self.target)), INSTALL_DEADLINE, async |mut peer| {
                peer.install(request).await
            });
        let reply = tokio::select! {
            reply = call => match reply {
                Ok(reply) => reply,
                Err(error) => {
                    if error.code() == tonic::Code::DataLoss {
                        self.inspect(name, &error);
                    }
                    return Err(failed(&error));
                }
            },
            closed = cancel => return Err(StreamingError::Closed(closed)),
        };
        let vote = vote_from(reply.vote).ok_or_else(|| failed(&"the peer's answer has no vote"))?;
        Ok(SnapshotResponse::new(vote))
    }

    /// Sends entries or a heartbeat, with the data from which the follower works out how stale it is. Records the
    /// clock and health that the follower reports.
    async fn append(
        &self,
        mut request: peer::AppendRequest,
        is_small: bool,
        round_trip: Duration,
        deadline: Duration,
    ) -> Result<peer::AppendReply, tonic::Status> {
        self.router.incarnations().require_heard(self.target)?;
        request.route = self.route();
        request.freshness = self.group.get().and_then(|group| group.freshness(self.target, round_trip));
        let (name, to) =
            (if request.entries.is_empty() { "heartbeat" } else { "append" }, (&*self.address, Some(self.target)));
        let reply = if is_small && self.is_piped() {
            let expected = |body| if let reply::Body::Append(reply) = body { Some(reply) } else { None };
            self.router.call_piped(name, to, deadline, call::Body::Append(request), expected).await?
        } else {
            self.router.call(name, to, deadline, async |mut peer| peer.append(request).await).await?
        };
        self.router.saw_clock(self.target, reply.clock_ms);
        self.router.record_health(self.target, Ailments(reply.ailments));
        reply.stamp.into_iter().for_each(|stamp| self.router.stamps().keep(self.target, stamp, Instant::now()));
        Ok(reply)
    }

    /// openraft sends one heartbeat per round trip, which is too few to keep a distant replica fresh. This fills the gap with
    /// duplicates, which Raft tolerates.
    fn repeat(&self, heartbeat: &peer::AppendRequest, round_trip: Duration, deadline: Duration) {
        let repeats = (round_trip.as_millis() / self.interval.as_millis().max(1)).min(REPEATS_MAX) as u32;
        for turn in 1..=repeats {
            let (network, heartbeat) = (self.clone(), heartbeat.clone());
            tokio::spawn(async move {
                tokio::time::sleep(round_trip * turn / (repeats + 1)).await;
                // The original heartbeat reports failures.
                drop(network.append(heartbeat, true, round_trip, deadline).await);
            });
        }
    }

    async fn replicate(&self, rpc: Append, overlaps: bool) -> Answer {
        let entries: Result<Vec<_>, _> = rpc.entries.iter().map(|entry| encode_entry(entry).map(Into::into)).collect();
        let previous = rpc.prev_log_id.zip(self.group.get());
        let request = peer::AppendRequest {
            had_previous: previous.is_some_and(|(id, group)| group.has_acknowledged(self.target, id.index)),
            vote: Some(vote_to(&rpc.vote)),
            previous: rpc.prev_log_id.as_ref().map(log_id_to),
            entries: entries.map_err(|error| unreachable(&error))?,
            leader_committed: rpc.leader_commit.as_ref().map(log_id_to),
            ..Default::default()
        };
        let link = self.router.link(&self.address, Some(self.target));
        let round_trip = link.round_trip.unwrap_or_default();
        // An empty append that overlaps earlier ones is answered only after them, so it needs their longer deadline.
        let is_heartbeat = rpc.entries.is_empty() && !overlaps;
        let deadline = link.connect_allowance + if is_heartbeat { self.interval * 3 / 4 } else { ENTRIES_DEADLINE };
        if is_heartbeat {
            self.repeat(&request, round_trip, deadline);
        }
        let is_small = window::payload_bytes(&rpc) <= PIPED_BYTES_MAX;
        let reply = self.append(request, is_small, round_trip, deadline).await;
        match (self.pace(), reply.as_ref().map(peer::AppendReply::kind), rpc.entries.last()) {
            (Some(pace), Ok(peer::append_reply::Kind::Success), Some(last)) => {
                pace.acknowledged(self.target, last.log_id.index);
            }
            (None, ..) | (_, Ok(peer::append_reply::Kind::Success), None) => {}
            (Some(pace), ..) => pace.lost(self.target),
        }
        if planted(KnownBug::LearnerCountedInQuorum)
            && reply.is_err()
            && self.group.get().is_some_and(WeakGroup::has_learners)
        {
            return Ok(Ok(rpc.last_log_id()));
        }
        if planted(KnownBug::BatchAcknowledgedBeforeQuorum) && reply.is_err() && matches!(self.id(), GroupId::Audit(_))
        {
            return Ok(Ok(rpc.last_log_id()));
        }
        let reply = reply.map_err(|error| unreachable(&error))?;
        Ok(match reply.kind() {
            peer::append_reply::Kind::Success => Ok(rpc.last_log_id()),
            peer::append_reply::Kind::Partial => Ok(reply.matched.map(log_id_from)),
            peer::append_reply::Kind::Conflict => Err(AppendError::Conflict {
                log_id: rpc.prev_log_id.ok_or_else(|| malformed_reply("entry to conflict with"))?,
                hint: None,
            }),
            peer::append_reply::Kind::HigherVote => {
                Err(AppendError::HigherVote(vote_from(reply.vote).ok_or_else(|| malformed_reply("vote"))?))
            }
        })
    }

    async fn ask_vote(
        &self,
        rpc: VoteRequest<Config>,
        pre: bool,
        option: RPCOption,
    ) -> Result<VoteResponse<Config>, RPCError<Config>> {
        // A candidate counts its own vote, so its data directory must be confirmed as current, like any voter's.
        let incarnations = self.router.incarnations();
        incarnations.confirmed_within(option.soft_ttl()).await.map_err(|error| unreachable(&error))?;
        let recorded = incarnations.recorded().get(&self.target).map(model::base::codec::encode);
        let request = peer::VoteRequest {
            incarnation: recorded.transpose().map_err(|error| unreachable(&error))?.unwrap_or_default().into(),
            route: self.route(),
            vote: Some(vote_to(&rpc.vote)),
            last_log: rpc.last_log_id.as_ref().map(log_id_to),
            pre,
            leader_transfer: rpc.leadership_transfer_from.is_some(),
            transfer_from: rpc.leadership_transfer_from.as_ref().map(vote_to),
        };
        let call = self.router.call("vote", (&self.address, Some(self.target)), option.soft_ttl(), async |mut peer| {
            peer.vote(request).await
        });
        let reply = call.await.map_err(|error| unreachable(&error))?;
        let vote = vote_from(reply.vote).ok_or_else(|| malformed_reply("vote"))?;
        Ok(VoteResponse::new(vote, reply.last_log.map(log_id_from), reply.granted))
    }
}

impl Follower for GroupNetwork {
    fn is_piped(&self) -> bool {
        self.machine.level().has(Feature::Pipes)
    }

    fn held_until(&self) -> Option<Instant> {
        let group = self.group.get()?;
        match self.id() {
            // No response to a client waits for an audit follower to apply entries.
            GroupId::Audit(_) => group.next_heartbeat(),
            _ => group.has_queued_proposals().then(|| Instant::now() + BUSY_COMMIT_DELAY),
        }
    }

    fn pace(&self) -> Option<&Pace> {
        matches!(self.id(), GroupId::Audit(_)).then(|| self.machine.pace())
    }

    fn is_spare(&self) -> bool {
        self.group.get().is_some_and(|group| group.is_spare(self.target))
    }

    fn send(&self, append: Append, overlaps: bool) -> BoxFuture<'_, Answer> {
        Box::pin(self.replicate(append, overlaps))
    }
}

impl RaftNetworkV2<Config> for GroupNetwork {
    type SnapshotData = SnapshotFiles;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Config>,
        option: RPCOption,
    ) -> Result<AppendResult<Config>, RPCError<Config>> {
        self.interval = option.hard_ttl();
        self.replicate(rpc, false).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Answer>, RPCError<Config>>>
    where
        S: Stream<Item = Append> + OptionalSend + Unpin + 'static,
    {
        self.interval = option.hard_ttl();
        Box::pin(std::future::ready(Ok(window::replicate(&*self, input))))
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Config>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config>, RPCError<Config>> {
        self.ask_vote(rpc, false, option).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Config>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config>, RPCError<Config>> {
        self.ask_vote(rpc, true, option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Config>, StreamingError<Config>> {
        let group = || self.group.get().and_then(WeakGroup::upgrade);
        let index = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        let (mut cancel, mut rounds) = (std::pin::pin!(cancel), 0);
        let sent = loop {
            group().inspect(|group| group.keep_log_for(self.target, index));
            let begun = tokio::time::Instant::now();
            let sent = self.send_snapshot(vote, &snapshot, cancel.as_mut()).await;
            let is_late = matches!(sent, Err(StreamingError::Unreachable(_))) && begun.elapsed() >= INSTALL_DEADLINE;
            rounds += 1;
            if !is_late || rounds == INSTALL_ROUNDS || self.machine.watch_head().is_none() {
                break sent;
            }
        };
        if sent.is_err() {
            group().inspect(|group| group.keep_no_log_for(self.target));
        }
        sent
    }

    async fn transfer_leader(
        &mut self,
        rpc: TransferLeaderRequest<Config>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Config>, RPCError<Config>> {
        let request = peer::TransferRequest {
            route: self.route(),
            from_leader: Some(vote_to(rpc.from_leader())),
            to_node: *rpc.to_node_id(),
            last_log: rpc.last_log_id().map(log_id_to),
        };
        // It is sent only once, and may have to connect first: heartbeats on a direct pipe open no gRPC connection.
        let deadline = option.soft_ttl() + self.router.link(&self.address, Some(self.target)).connect_allowance;
        let to = (&*self.address, Some(self.target));
        let call =
            self.router.call("transfer_leader", to, deadline, async |mut peer| peer.transfer_leader(request).await);
        call.await.map_err(|error| unreachable(&error))?;
        Ok(Ok(()))
    }
}
