//! The receiving side: authenticates each message and passes it to its group.

use tokio::time::Instant;

use model::base::codec;
use model::base::ids::{ClusterId, GroupId, NodeId};
use model::command::Command;
use model::command::envelope::Envelope;
use model::crypto::certificate::{Bearer, CertificateName};
use openraft::async_runtime::WatchReceiver;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use proto::peer::{self, fault, peer_server::Peer};
use proto::transport::Remote;
use tonic::{Request, Response, Status};

use super::fetch::{fetch, turn};
use super::{Presence, REMOVED};
use crate::error::GroupError;
use crate::group::{Group, Step};
use crate::groups::{Attestation, Groups};
use crate::incarnation::Clearance;
use crate::remote::{decode, encode};
use crate::restore::upload;
use crate::storage::{Manifest, SnapshotFile};
use crate::types::{
    LogId, Position, Snapshot, SnapshotFiles, Vote, decode_entry, log_id_from, log_id_to, vote_from, vote_to,
};

const OTHER_KEY: &str = "the peer has another key: give all nodes the same --key-file";
const OTHER_EPOCH: &str =
    "the peer is of another epoch: one of the two was restored from backups, and the other must be stopped";
/// A snapshot has all records of a group, which a port or a former holder must not store.
const MEMBERS_ONLY: &str = "only members of the group get its snapshots";

/// The cluster that a certificate must name.
#[derive(Clone, Copy)]
enum ClusterScope {
    ThisCluster,
    AnyCluster,
}

/// Serves the peers of a node.
#[derive(Clone)]
pub struct PeerService {
    groups: Groups,
}

impl PeerService {
    /// Serves these groups.
    pub fn new(groups: Groups) -> Self {
        Self { groups }
    }

    /// Like [`Self::check_route`], but refuses all messages during a drill.
    fn addressed(&self, remote: Option<&Remote>, route: Option<&peer::Route>) -> Result<(Group, NodeId), Status> {
        self.groups.router().refuse_cut_off()?;
        self.check_route(remote, route)
    }

    /// The target group and the sender of a message, if it is addressed to this cluster and node.
    fn check_route(&self, remote: Option<&Remote>, route: Option<&peer::Route>) -> Result<(Group, NodeId), Status> {
        let route = route.ok_or_else(|| Status::invalid_argument("route: is missing"))?;
        let router = self.groups.router();
        let cluster = <[u8; 16]>::try_from(route.cluster.as_ref()).ok().map(ClusterId);
        if cluster != Some(router.cluster()) {
            let theirs = cluster.map_or("none".to_string(), |cluster| cluster.to_string());
            tracing::warn!(from = route.from, %theirs, "refused a peer of another cluster");
            return Err(Status::failed_precondition(format!(
                "this node belongs to cluster {}, the peer to {theirs}: one of them has a wrong address",
                router.cluster()
            )));
        }
        if route.epoch != router.epoch().told() {
            tracing::warn!(from = route.from, "refused a peer of another epoch");
            return Err(Status::failed_precondition(OTHER_EPOCH));
        }
        if route.key_check.as_ref() != router.key_check().0.as_slice() {
            tracing::warn!(from = route.from, "refused a peer with another key");
            return Err(Status::failed_precondition(OTHER_KEY));
        }
        if route.to != router.me().0 {
            let text = format!("this is node {}, the message is for node {}", router.me(), route.to);
            return Err(Status::failed_precondition(text));
        }
        self.require_certificate_of(remote, NodeId(route.from), ClusterScope::ThisCluster)?;
        let group = GroupId::from_number(route.group)
            .ok_or_else(|| Status::invalid_argument(format!("group number {} is unknown", route.group)))?;
        let from = NodeId(route.from);
        let group = self.groups.get(group).map_err(|error| Status::not_found(error.to_string()))?;
        Ok((group.clone(), from))
    }

    /// Like [`Self::admit`], for Raft messages, whose responses are binding promises.
    fn admit_to_raft(&self, remote: Option<&Remote>, route: Option<&peer::Route>) -> Result<(Group, NodeId), Status> {
        let admitted = self.admit(remote, route)?;
        self.groups.router().incarnations().require_confirmed()?;
        Ok(admitted)
    }

    /// Stops this node if it lacks a committed entry that it had acknowledged. Reporting the conflict would make the leader
    /// refill the log, and hide that a voter has lost data.
    fn refuse_reversion(&self, group: &Group, index: u64) -> Result<(), Status> {
        if group.floor_index() < Some(index) {
            self.groups.mark_outdated(&format!("it lacks entry {index} of {}, which it had acknowledged", group.id()));
        }
        self.groups.router().incarnations().require_confirmed()
    }

    /// Like [`Self::addressed`], but refuses a sender that was removed.
    pub(super) fn admit(
        &self,
        remote: Option<&Remote>,
        route: Option<&peer::Route>,
    ) -> Result<(Group, NodeId), Status> {
        let (group, from) = self.addressed(remote, route)?;
        self.refuse_removed(remote, &group, from)?;
        Ok((group, from))
    }

    fn refuse_removed(&self, remote: Option<&Remote>, group: &Group, from: NodeId) -> Result<(), Status> {
        if is_certified(remote) && !is_member(group, from) && self.was_removed(from) {
            tracing::warn!(%from, group = %group.id(), "refused a node that was removed");
            return Err(Status::permission_denied(format!("node {from} {REMOVED}")));
        }
        Ok(())
    }

    /// Whether a node is a former member, as far as this replica knows. The directory keeps every node that was ever a
    /// member, and a node's entries are applied only after the one that added it. A lagging replica may not know a new
    /// member yet, and must still accept its messages.
    fn was_removed(&self, node: NodeId) -> bool {
        let Ok(directory) = self.groups.get(GroupId::Directory) else { return false };
        let known = || directory.read(|state| state.nodes()).unwrap_or_default();
        !self.is_in_cluster(node) && known().iter().any(|known| known.node == node)
    }

    pub(super) fn require_in_cluster(&self, node: NodeId) -> Result<(), Status> {
        if self.is_in_cluster(node) {
            return Ok(());
        }
        let reason = if self.was_removed(node) { REMOVED } else { "is not a member of the cluster" };
        Err(Status::permission_denied(format!("node {node} {reason}")))
    }

    fn is_in_cluster(&self, node: NodeId) -> bool {
        self.groups.get(GroupId::Directory).is_ok_and(|directory| is_member(directory, node))
            || self.groups.layout().ok().flatten().is_some_and(|layout| layout.ports.contains_key(&node))
    }
}

impl PeerService {
    /// Requires the sender to have the certificate of the node that it claims to be, from this cluster or any, as `scope`
    /// says (T15). On a network without certificates there is nothing to check.
    fn require_certificate_of(&self, remote: Option<&Remote>, from: NodeId, scope: ClusterScope) -> Result<(), Status> {
        let Some(certificate) = remote.and_then(|remote| remote.certificate.as_ref()) else { return Ok(()) };
        let is_of_any = |name: &str| name.parse::<CertificateName>().is_ok_and(|it| it.bearer == Bearer::Node(from));
        let is_named = |name: &String| match scope {
            ClusterScope::ThisCluster => self.groups.router().node_named(name) == Some(from),
            ClusterScope::AnyCluster => is_of_any(name),
        };
        if certificate.names.iter().any(is_named) {
            return Ok(());
        }
        tracing::warn!(names = ?certificate.names, claimed = %from, "refused a peer without a certificate of that node");
        Err(Status::permission_denied(format!("the certificate does not belong to node {from}")))
    }

    /// Like [`Self::admit`], for calls restricted to members. The leader has the most current membership.
    fn admit_member(&self, remote: Option<&Remote>, route: Option<&peer::Route>) -> Result<(Group, NodeId), Status> {
        let (group, from) = self.addressed(remote, route)?;
        self.require_member(remote, &group, from)?;
        Ok((group, from))
    }

    fn require_member(&self, remote: Option<&Remote>, group: &Group, from: NodeId) -> Result<(), Status> {
        self.refuse_removed(remote, group, from)?;
        if is_certified(remote) && group.leads() && !is_member(group, from) && !self.is_in_cluster(from) {
            tracing::warn!(%from, group = %group.id(), "refused a node that is not a member");
            return Err(Status::permission_denied(format!("node {from} is not a member of {}", group.id())));
        }
        Ok(())
    }

    /// False for a certificate that names no node of this cluster.
    pub(super) fn is_node(&self, remote: Option<&Remote>) -> bool {
        let certificate = remote.and_then(|remote| remote.certificate.as_ref());
        certificate.is_none_or(|it| it.names.iter().any(|name| self.groups.router().node_named(name).is_some()))
    }

    /// Refuses a certificate that names no node of this cluster.
    pub(super) fn require_node(&self, remote: Option<&Remote>) -> Result<(), Status> {
        if self.is_node(remote) {
            return Ok(());
        }
        let names = remote.and_then(|remote| remote.certificate.as_ref()).map(|certificate| &certificate.names);
        tracing::warn!(?names, "refused a peer without a node's certificate");
        Err(Status::permission_denied("the certificate does not belong to a node of this cluster"))
    }

    /// Records the sender's clock. Only small messages are used, since transit delay makes a clock look slow.
    fn saw_clock(&self, from: NodeId, route: Option<&peer::Route>) {
        self.groups.router().saw_clock(from, route.map_or(0, |route| route.clock_ms));
    }
}

/// Splits a request into its peer and its message.
pub(super) fn split_request<T>(request: Request<T>) -> (Option<Remote>, T) {
    (request.extensions().get::<Remote>().cloned(), request.into_inner())
}

fn is_certified(remote: Option<&Remote>) -> bool {
    remote.is_some_and(|remote| remote.certificate.is_some())
}

fn is_member(group: &Group, node: NodeId) -> bool {
    group.has_member(node)
}

fn required_vote(vote: Option<peer::Vote>) -> Result<Vote, Status> {
    vote_from(vote).ok_or_else(|| Status::invalid_argument("vote: is missing"))
}

/// Converts a vote, refusing one from a log that a recovery has replaced.
fn current_vote(group: &Group, vote: Option<peer::Vote>) -> Result<Vote, Status> {
    let vote = required_vote(vote)?;
    group.require_current(vote.leader_id.term).map_err(|error| Status::failed_precondition(error.to_string()))?;
    Ok(vote)
}

fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}

/// Converts an error for the peer protocol.
fn fault_of(error: &GroupError) -> peer::Fault {
    let (kind, leader) = match error {
        GroupError::NotLeader { leader, .. } => (fault::Kind::NotLeader, leader.map_or(0, |leader| leader.0)),
        GroupError::Unknown { .. } => (fault::Kind::Unknown, 0),
        GroupError::Busy { .. } => (fault::Kind::Busy, 0),
        GroupError::NoRoom { node } => (fault::Kind::NoRoom, node.0),
        GroupError::Refused { .. } => (fault::Kind::Refused, 0),
        _ => (fault::Kind::Unavailable, 0),
    };
    peer::Fault { kind: kind.into(), leader, text: error.as_cause() }
}

/// The calls that can arrive either as single RPCs or through a pipe (a stream that carries many calls).
impl PeerService {
    pub(super) async fn on_append(
        &self,
        remote: Option<&Remote>,
        request: peer::AppendRequest,
    ) -> Result<peer::AppendReply, Status> {
        let (group, from) = self.admit_to_raft(remote, request.route.as_ref())?;
        self.saw_clock(from, request.route.as_ref());
        let (router, heartbeat) = (self.groups.router(), group.shared().heartbeat);
        router.pulses().heard(from, request.freshness.as_ref().map(|it| it.round_trip_ms), heartbeat, Instant::now());
        let entries: Result<Vec<_>, _> = request.entries.iter().map(|entry| decode_entry(entry)).collect();
        let rpc = AppendEntriesRequest {
            vote: router.past().admit_leader(group.id(), current_vote(&group, request.vote)?)?,
            prev_log_id: request.previous.map(log_id_from),
            entries: entries.map_err(|error| Status::invalid_argument(format!("entries: {error}")))?,
            leader_commit: request.leader_committed.map(log_id_from),
        };
        let (last, had) = (rpc.last_log_id(), rpc.prev_log_id.filter(|_| request.had_previous));
        let reply = group.raft().append_entries(rpc).await.map_err(stopped)?;
        if let (Err(AppendError::Conflict { .. }), Some(had)) = (&reply, had) {
            self.refuse_reversion(&group, had.index)?;
        }
        if reply.is_ok() {
            request.freshness.iter().for_each(|freshness| group.heard(freshness));
            router.pulses().followed.insert(group.id(), Instant::now());
            // The directory's leader sends freshness only to members, so receiving it means that this node was
            // readmitted.
            if router.was_removed()
                && group.id() == GroupId::Directory
                && group.silence().is_some_and(|silence| silence < heartbeat * 4)
            {
                router.forget_removal();
            }
        }
        let (kind, matched, vote) = match reply {
            Ok(matched) if matched == last => (peer::append_reply::Kind::Success, None, None),
            Ok(matched) => (peer::append_reply::Kind::Partial, matched, None),
            Err(AppendError::Conflict { .. }) => (peer::append_reply::Kind::Conflict, None, None),
            Err(AppendError::HigherVote(vote)) => (peer::append_reply::Kind::HigherVote, None, Some(vote)),
        };
        Ok(peer::AppendReply {
            kind: kind.into(),
            matched: matched.as_ref().map(log_id_to),
            vote: vote.as_ref().map(vote_to),
            clock_ms: self.groups.router().clock().now().0,
            ailments: self.groups.router().ailments_of(self.groups.router().me()).0,
            stamp: Some(self.groups.router().stamps().give(Instant::now())),
        })
    }

    pub(super) async fn on_propose(
        &self,
        remote: Option<&Remote>,
        request: peer::ProposeRequest,
    ) -> Result<peer::ProposeReply, Status> {
        let (group, from) = self.addressed(remote, request.route.as_ref())?;
        let envelope = codec::decode::<Envelope>(&request.envelope);
        // Accept a hand-over of a node's own offline events even from a non-member: the node may have been removed
        // while it was disconnected, and the answers that it gave meanwhile must still be audited.
        if !matches!(&envelope, Ok(Envelope { command: Command::HandOver(handed), .. }) if handed.is_all_of(from)) {
            self.require_member(remote, &group, from)?;
        }
        let envelope = envelope.map_err(|error| Status::invalid_argument(format!("envelope: {error}")))?;
        Ok(match group.propose_here(envelope).await {
            Ok((outcome, index)) => {
                let outcome = codec::encode(&outcome).map_err(|error| Status::internal(error.to_string()))?;
                peer::ProposeReply { outcome: outcome.into(), fault: None, index }
            }
            Err(error) => peer::ProposeReply { outcome: Default::default(), fault: Some(fault_of(&error)), index: 0 },
        })
    }

    /// Handles the only calls that a node from before a restore (of another epoch) may make: uploading its spools and
    /// offering its records. Its cluster, key and certificate are checked as for any other call.
    async fn on_upload(
        &self,
        remote: Option<&Remote>,
        request: peer::ShardRequest,
    ) -> Result<peer::ShardReply, Status> {
        let (epoch, mut route) = (self.groups.router().epoch(), request.route.unwrap_or_default());
        if std::mem::replace(&mut route.epoch, epoch.told().to_vec().into()) == epoch.told() {
            return Err(Status::failed_precondition("the peer is not from before a restore"));
        }
        let (_, from) = self.addressed(remote, Some(&route))?;
        let body = match request.name.as_str() {
            upload::OFFER => self.groups.take_offer(from, &request.body).await?,
            _ => self.groups.take_upload(from, &request.body).await?,
        };
        Ok(peer::ShardReply { body: body.into(), fault: None, clock_ms: 0 })
    }

    /// Any replica returns rows here, so each checks that the caller is a member of the cluster.
    pub(super) async fn on_shard(
        &self,
        remote: Option<&Remote>,
        request: peer::ShardRequest,
    ) -> Result<peer::ShardReply, Status> {
        if [upload::UPLOAD, upload::OFFER].contains(&request.name.as_str()) {
            return Box::pin(self.on_upload(remote, request)).await;
        }
        let (group, from) = match request.name.as_str() {
            crate::remote::DECISION_COPIES => self.check_route(remote, request.route.as_ref())?,
            _ => self.admit(remote, request.route.as_ref())?,
        };
        self.require_in_cluster(from)?;
        self.groups.router().incarnations().require_heard(from)?;
        let answer = match request.name.as_str() {
            crate::remote::DECISION_COPIES => Box::pin(group.answer_decision_copies(from, &request.body)).await,
            crate::group::RECOVERY => Box::pin(group.answer_recovery(request.body.to_vec())).await,
            _ if group.is_superseded() => Err(group.unavailable("this node's copy is from before its recovery")),
            crate::mirror::PULL => Box::pin(group.answer_pull(&request.body)).await,
            crate::mirror::CHECKED_PULL => Box::pin(group.answer_checked_pull(&self.groups, &request.body)).await,
            crate::mirror::STATION_PULL => Box::pin(group.answer_station_pull(&self.groups, &request.body)).await,
            crate::remote::BACKUP_AGES => group.answer_backup_ages(),
            crate::remote::CHECK => Box::pin(group.answer_check(&request.body)).await,
            crate::remote::CLOCKS => group.answer_clocks(),
            crate::remote::POINTER_CLAIM => group.answer_pointer_claim(),
            crate::groups::COMMITTED => self.groups.answer_committed(),
            crate::group::PROMOTE_TOGETHER => Box::pin(group.answer_promotion(&request.body)).await,
            crate::remote::INVENTORY => self.groups.answer_inventory(),
            crate::groups::OFFER if !is_member(&group, from) => Err(group.unavailable(MEMBERS_ONLY)),
            crate::groups::OFFER => self.groups.answer_offer(&group, &request.body),
            crate::remote::INDEX_ROWS if !is_member(&group, from) => Err(group.unavailable("it is for members only")),
            crate::remote::INDEX_ROWS => Box::pin(group.answer_index_rows(&request.body)).await,
            crate::remote::LANE_CHECK => Box::pin(self.groups.answer_lane_check(from, &request.body)).await,
            crate::remote::LANE_PROBE => self.groups.require_core().map(|()| Vec::new()),
            crate::remote::PROBE => Box::pin(group.answer_probe(&request.body)).await,
            crate::remote::QUERIES => Box::pin(self.groups.answer_queries(&request.body)).await,
            name => Box::pin(group.answer_query(name, &request.body)).await,
        };
        let (fault, clock_ms) = (answer.as_ref().err().map(fault_of), self.groups.router().clock().now().0);
        Ok(peer::ShardReply { body: answer.unwrap_or_default().into(), fault, clock_ms })
    }

    pub(super) async fn on_read_index(
        &self,
        remote: Option<&Remote>,
        request: peer::FollowerRead,
    ) -> Result<peer::ReadIndexReply, Status> {
        let (group, from) = self.admit_member(remote, request.route.as_ref())?;
        Ok(match group.read_index_for(from, vote_from(request.vote)).await {
            Ok(index) => peer::ReadIndexReply { index, fault: None },
            Err(error) => peer::ReadIndexReply { index: 0, fault: Some(fault_of(&error)) },
        })
    }
}

#[tonic::async_trait]
impl Peer for PeerService {
    async fn append(&self, request: Request<peer::AppendRequest>) -> Result<Response<peer::AppendReply>, Status> {
        let (remote, request) = split_request(request);
        self.on_append(remote.as_ref(), request).await.map(Response::new)
    }

    async fn vote(&self, request: Request<peer::VoteRequest>) -> Result<Response<peer::VoteReply>, Status> {
        let (remote, request) = split_request(request);
        let (group, from) = self.admit(remote.as_ref(), request.route.as_ref())?;
        self.saw_clock(from, request.route.as_ref());
        if !request.incarnation.is_empty() {
            let recorded = codec::decode(&request.incarnation);
            let recorded = recorded.map_err(|error| Status::invalid_argument(format!("incarnation: {error}")))?;
            self.groups.check_incarnation(from, Some(recorded));
        }
        self.groups.router().incarnations().confirmed_within(group.shared().heartbeat).await?;
        if group.machine().must_abstain() {
            return Err(Status::unavailable("this node's copy of the group is being rebuilt"));
        }
        let mut rpc = VoteRequest::new(current_vote(&group, request.vote)?, request.last_log.map(log_id_from));
        // A node that has deleted its replica has no log to compare, but its mirror knows what was committed.
        let committed = group.machine().mirror().and_then(|mirror| mirror.journal.position().applied);
        let router = self.groups.router();
        // Refuse a pre-vote while the leader is being heard. openraft's lease cannot be relied on for this: once
        // `succession` has ended it, it stays off for the whole term, even if the leader is heard again.
        let followed_at = router.pulses().followed.get(&group.id()).copied();
        if request.pre && followed_at.is_some_and(|at| at.elapsed() < group.shared().heartbeat * 5 / 4) {
            let vote = Some(vote_to(&group.raft().metrics().borrow_watched().vote));
            return Ok(Response::new(peer::VoteReply { vote, granted: false, last_log: None }));
        }
        if rpc.last_log_id < committed.map(LogId::from).max(router.past().floor(group.id())) {
            return Err(Status::failed_precondition("the candidate lacks committed entries"));
        }
        let raft = group.raft();
        // A node of an older release does not name the leader that asked it to take over, so assume the current leader.
        // This ends that leader's lease, which is safe because no read relies on it.
        let followed = || request.leader_transfer.then(|| raft.metrics().borrow_watched().vote);
        rpc.leadership_transfer_from = vote_from(request.transfer_from).or_else(followed);
        let reply = if request.pre { raft.pre_vote(rpc).await } else { raft.vote(rpc).await };
        let reply = reply.map_err(stopped)?;
        Ok(Response::new(peer::VoteReply {
            vote: Some(vote_to(&reply.vote)),
            granted: reply.vote_granted,
            last_log: reply.last_log_id.as_ref().map(log_id_to),
        }))
    }

    async fn transfer_leader(
        &self,
        request: Request<peer::TransferRequest>,
    ) -> Result<Response<peer::TransferReply>, Status> {
        let (remote, request) = split_request(request);
        let (group, _) = self.admit_to_raft(remote.as_ref(), request.route.as_ref())?;
        let last: Option<LogId> = request.last_log.map(log_id_from);
        let rpc = TransferLeaderRequest::new(required_vote(request.from_leader)?, request.to_node, last);
        let handled = group.raft().handle_transfer_leader(rpc).await.map_err(stopped)?;
        handled.map_err(|error| Status::failed_precondition(error.to_string()))?;
        Ok(Response::new(peer::TransferReply {}))
    }

    async fn install(&self, request: Request<peer::InstallRequest>) -> Result<Response<peer::InstallReply>, Status> {
        let (remote, request) = split_request(request);
        let (group, from) = self.admit_to_raft(remote.as_ref(), request.route.as_ref())?;
        let vote = self.groups.router().past().admit_leader(group.id(), current_vote(&group, request.vote)?)?;
        let position: Position =
            codec::decode(&request.meta).map_err(|error| Status::invalid_argument(format!("meta: {error}")))?;
        let meta = position.meta().map_err(|error| Status::invalid_argument(format!("meta: {error}")))?;
        let mut files = Vec::with_capacity(request.files.len());
        for file in request.files {
            let sha256 = <[u8; 32]>::try_from(file.sha256.as_ref())
                .map_err(|_| Status::invalid_argument("files.sha256: is not 32 bytes"))?;
            files.push(SnapshotFile { name: file.name, length: file.length, sha256 });
        }
        let manifest = Manifest { files };
        let transfer = turn(&self.groups, &group).await?;
        let is_leaders = group.raft().metrics().borrow_watched().vote == vote;
        let has_arrived = position.applied.is_some() && group.machine().replica_position().applied == position.applied;
        if is_leaders && has_arrived && group.machine().watch_head().is_some() {
            // The snapshot is already installed: the sender did not receive the reply to an earlier call.
            group.machine().flush().await.map_err(stopped)?;
            return Ok(Response::new(peer::InstallReply { vote: Some(vote_to(&vote)) }));
        }
        fetch(&self.groups, &group, from, &request.address, &request.snapshot, &manifest).await?;
        // Use a separate task: the sender may disconnect, and another sender must not touch a snapshot during
        // installation.
        let installed = tokio::spawn(async move {
            let _transfer = transfer;
            // Verify before openraft sees it, so that a bad transfer is repeated instead of stopping the replica.
            let machine = group.machine();
            let verified = machine.store().verify(&manifest, machine.check_of(&meta)).await;
            verified.map_err(|error| Status::data_loss(error.to_string()))?;
            let snapshot = Snapshot { meta, snapshot: SnapshotFiles::Received(manifest) };
            group.raft().install_full_snapshot(vote, snapshot).await.map_err(stopped)
        });
        let reply = installed.await.map_err(stopped)??;
        Ok(Response::new(peer::InstallReply { vote: Some(vote_to(&reply.vote)) }))
    }

    async fn fetch(&self, request: Request<peer::FetchRequest>) -> Result<Response<peer::FetchReply>, Status> {
        let (remote, request) = split_request(request);
        let (group, from) = self.admit_member(remote.as_ref(), request.route.as_ref())?;
        if !is_member(&group, from) {
            return Err(Status::failed_precondition(MEMBERS_ONLY));
        }
        let name = String::from_utf8(request.snapshot.to_vec())
            .map_err(|_| Status::invalid_argument("snapshot: is not a valid name"))?;
        let data = group.machine().store().read_chunk(&name, &request.file, request.offset);
        Ok(Response::new(peer::FetchReply { data: data.map_err(|error| Status::not_found(error.to_string()))?.into() }))
    }

    async fn propose(&self, request: Request<peer::ProposeRequest>) -> Result<Response<peer::ProposeReply>, Status> {
        let (remote, request) = split_request(request);
        self.on_propose(remote.as_ref(), request).await.map(Response::new)
    }

    async fn read_index(
        &self,
        request: Request<peer::ReadIndexRequest>,
    ) -> Result<Response<peer::ReadIndexReply>, Status> {
        let (remote, request) = split_request(request);
        let request = peer::FollowerRead { route: request.route, vote: None };
        self.on_read_index(remote.as_ref(), request).await.map(Response::new)
    }

    async fn root(&self, request: Request<peer::RootRequest>) -> Result<Response<peer::RootReply>, Status> {
        let (remote, request) = split_request(request);
        let (group, _) = self.admit_member(remote.as_ref(), request.route.as_ref())?;
        let root = group.root_here(request.size).await.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(peer::RootReply { root: root.map(|root| root.to_vec()).unwrap_or_default().into() }))
    }

    async fn change(&self, request: Request<peer::ChangeRequest>) -> Result<Response<peer::ChangeReply>, Status> {
        use peer::change_request::Step as Wire;
        let (remote, request) = split_request(request);
        let (group, _) = self.admit_member(remote.as_ref(), request.route.as_ref())?;
        let node = NodeId(request.node);
        let step = match request.step() {
            Wire::AddLearner => Step::AddLearner(node, request.address),
            Wire::Promote => Step::Promote(node),
            Wire::Demote => Step::Demote(node),
            Wire::Remove => Step::Remove(node),
            Wire::Transfer => Step::Transfer(node),
            Wire::Unspecified => return Err(Status::invalid_argument("step: is missing")),
        };
        let fault = group.change_here(&step).await.err().as_ref().map(fault_of);
        Ok(Response::new(peer::ChangeReply { fault }))
    }

    async fn attest(&self, request: Request<peer::AttestRequest>) -> Result<Response<peer::AttestReply>, Status> {
        let (remote, mut request) = split_request(request);
        if let Some(route) = request.route.as_mut().filter(|route| route.to == 0) {
            route.to = self.groups.router().me().0;
        }
        // A removed node is answered too: it needs a confirmation before it can be added again.
        let (group, from) = self.addressed(remote.as_ref(), request.route.as_ref())?;
        let attestation: Attestation =
            decode(group.id(), &request.body).map_err(|error| Status::invalid_argument(format!("body: {error}")))?;
        if !self.was_removed(from) {
            self.groups.check_attestation(from, &attestation);
        }
        if self.groups.router().incarnations().clearance() == Clearance::Outdated {
            return Err(Status::unavailable("this node's data directory is outdated"));
        }
        let witness_reply = self.groups.answer_attestation(from, attestation).await.map_err(stopped)?;
        Ok(Response::new(peer::AttestReply { body: encode(group.id(), &witness_reply).map_err(stopped)?.into() }))
    }

    async fn describe(&self, request: Request<peer::DescribeRequest>) -> Result<Response<peer::DescribeReply>, Status> {
        let router = self.groups.router();
        let (remote, request) = split_request(request);
        // Require a node's certificate: a user's is not valid between nodes, and a node may learn only what it has
        // acknowledged itself. A node of another cluster is told this cluster's id, so that it can recognise a wrong
        // address.
        let from = NodeId(request.from);
        self.require_certificate_of(remote.as_ref(), from, ClusterScope::AnyCluster)?;
        let is_own_cluster = self.require_certificate_of(remote.as_ref(), from, ClusterScope::ThisCluster).is_ok();
        if request.key_check.as_ref() != router.key_check().0.as_slice() {
            return Err(Status::failed_precondition(OTHER_KEY));
        }
        let floors =
            if is_own_cluster && request.wants_floors { self.groups.floors_for(from).await } else { Some(Vec::new()) };
        let floors = floors.ok_or_else(|| Status::aborted("not every group has confirmed that this node has left"))?;
        let acknowledged = self
            .groups
            .iter()
            .filter(|_| is_own_cluster)
            .map(|group| peer::Acknowledged { group: group.id().number(), index: group.acknowledged_by(from) });
        let Presence { site, has_spools, spooled, ailments, .. } =
            if is_own_cluster { router.presence() } else { Presence::default() };
        let drill = self.groups.get(GroupId::Directory).and_then(|directory| directory.read(|state| state.drill()));
        let groups_where =
            |is: fn(&Group) -> bool| self.groups.iter().filter(|it| is(it)).map(|it| it.id().number()).collect();
        // Report how far each group is backed up. A node with a backup location always reports the directory group,
        // with index 0 while it has no current backup.
        let backed_up = self.groups.iter().filter(|it| is_own_cluster && (it.backup_end() > 0 || it.keeps_backups()));
        let backup_end = |group: &Group| peer::Acknowledged { group: group.id().number(), index: group.backup_end() };
        let held = self.groups.iter().filter(|it| is_own_cluster && it.id() != GroupId::Directory && !it.is_mirror());
        let mirrors = self.groups.iter().filter(|_| is_own_cluster).filter_map(|it| it.machine().mirror());
        Ok(Response::new(peer::DescribeReply {
            replica_bytes: held.map(|it| it.machine().store().live_bytes()).sum(),
            mirror_bytes: mirrors.map(|it| it.store.live_bytes()).sum(),
            backed_up: backed_up.map(backup_end).collect(),
            floors: floors.into(),
            is_damaged: router.past().is_damaged || router.incarnations().clearance() == Clearance::Outdated,
            is_unconfirmed: !router.incarnations().is_confirmed(),
            mirrors: groups_where(|group| group.machine().mirror().is_some()),
            replicas: groups_where(|group| !group.is_mirror() && group.knows_members()),
            region: site.region,
            zone: site.zone,
            port: site.port.unwrap_or_default(),
            has_spools,
            spooled,
            level: router.level().0.into(),
            version: env!("CARGO_PKG_VERSION").to_string(),
            cut_off: router.refuse_cut_off().is_err(),
            drill: drill.ok().flatten().map_or(0, |drill| drill.version),
            cluster: router.cluster().0.to_vec().into(),
            epoch: router.epoch().told().to_vec().into(),
            ailments: ailments.0,
            node: router.me().0,
            groups: self.groups.ids().map(GroupId::number).collect(),
            acknowledged: acknowledged.collect(),
        }))
    }
}
