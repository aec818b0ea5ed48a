//! The node's handle to one group: propose, read, change members and get the status. The node has either a replica of
//! the group or a mirror of its watch set: the rows that screening needs, such as lookouts and reported documents.

mod age;
mod at_leader;
mod barrier;
mod event_batch;
mod lease;
mod members;
mod mirrored_write;
mod missed;
mod proposer;
mod purge;
mod recovered;
mod roots;
mod running;
mod status;

pub(crate) use age::WeakGroup;
pub(crate) use members::PROMOTE_TOGETHER;
pub use members::Step;
#[doc(hidden)]
pub use recovered::RecoveryPeer;
pub(crate) use recovered::{RECOVERY, Recoveries};
pub use status::{Role, Status};

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, RwLock};
use std::time::Duration;

use model::base::codec;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::CLOCK_AHEAD_MAX_MS;
use model::base::time::UnixMillis;
use model::cluster::ailment::Ailment;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::command::envelope::Envelope;
use model::command::mirror::may_change_watch_set;
use model::command::spec::is_bulk;
use model::command::{Command, Outcome};
use openraft::async_runtime::WatchReceiver;
use proto::peer::{self, call, fault, reply};
use proto::transport::BoxFuture;
use tokio::sync::{Mutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::Instant;

use self::mirrored_write::may_change_mirrors;
use crate::error::{GroupError, cause_of};
use crate::machine::{Machine, State};
use crate::mirror::{Marking, Upstream};
use crate::network::{PIPED_BYTES_MAX, Router};
use crate::remote::Shared;
use crate::storage::{self, StorageError};
use crate::types::Raft;

/// Maximum number of pending proposals on a group's leader.
pub const PROPOSALS_MAX: usize = 4_096;
/// Maximum total size of pending proposals, in KiB.
const PROPOSALS_KIB_MAX: usize = 64 * 1024;
/// Maximum number of linearizable reads waiting for the leader's confirmation.
pub const BARRIERS_MAX: usize = 8_192;
/// Timeout of one attempt at the leader. It bounds the delay caused by a leader that died silently.
const ATTEMPT: Duration = Duration::from_millis(2_000);
/// How long an acknowledged write waits for this node's mirror to show it.
const MIRRORED_WITHIN: Duration = Duration::from_millis(250);
/// Retry interval of a snapshot request. openraft ignores the request while it is building another snapshot.
const SNAPSHOT_AGAIN: Duration = Duration::from_secs(1);

/// The permits for one proposal and its bytes.
type ProposalPermits = (OwnedSemaphorePermit, OwnedSemaphorePermit);

/// A replica of a group; clones share it.
#[derive(Clone)]
pub struct Group(Arc<Inner>);

struct Inner {
    id: GroupId,
    running: RwLock<Arc<running::Running>>,
    shared: Arc<Shared>,
    upstream: Upstream,
    marking: Marking,
    machine: Machine,
    router: Router,
    proposals: Arc<Semaphore>,
    proposals_kib: Arc<Semaphore>,
    read_requests: std::sync::Mutex<BTreeMap<NodeId, Arc<barrier::Requests>>>,
    transfer: Arc<Mutex<()>>,
    changes: Mutex<()>,
    heard: std::sync::Mutex<age::FreshnessTracker>,
    was_confirmed: tokio::sync::Notify,
    /// Freshness derived from the directory's watch marks, which record each group's last change to its watch set.
    vouched: std::sync::Mutex<age::FreshnessTracker>,
    missed: std::sync::Mutex<missed::ClockOffsets>,
    catching_up: std::sync::Mutex<purge::CatchingUp>,
    /// The last entry in this node's backup, and when that was reported.
    backed_up: std::sync::Mutex<Option<(u64, Instant)>>,
    backup_end: std::sync::atomic::AtomicU64,
    keeps_backups: std::sync::atomic::AtomicBool,
    /// The highest committed index that each member acknowledged while this replica led.
    acknowledged: std::sync::Mutex<BTreeMap<NodeId, u64>>,
}

impl Group {
    pub(crate) fn new(raft: Raft, machine: Machine, router: Router, shared: Arc<Shared>) -> Self {
        let id = machine.group();
        Self(Arc::new(Inner {
            id,
            running: RwLock::new(running::Running::start(&machine, raft)),
            shared,
            upstream: Upstream::default(),
            marking: Marking::default(),
            vouched: std::sync::Mutex::default(),
            missed: std::sync::Mutex::default(),
            machine,
            router,
            proposals: Arc::new(Semaphore::new(PROPOSALS_MAX)),
            proposals_kib: Arc::new(Semaphore::new(PROPOSALS_KIB_MAX)),
            read_requests: std::sync::Mutex::default(),
            transfer: Arc::default(),
            changes: Mutex::default(),
            heard: std::sync::Mutex::default(),
            was_confirmed: tokio::sync::Notify::new(),
            catching_up: std::sync::Mutex::default(),
            backed_up: std::sync::Mutex::default(),
            backup_end: Default::default(),
            keeps_backups: Default::default(),
            acknowledged: std::sync::Mutex::default(),
        }))
    }

    /// The group's id.
    pub fn id(&self) -> GroupId {
        self.0.id
    }

    pub(crate) fn router(&self) -> &Router {
        &self.0.router
    }

    pub(crate) fn shared(&self) -> &Shared {
        &self.0.shared
    }

    pub(crate) fn upstream(&self) -> &Upstream {
        &self.0.upstream
    }

    pub(crate) fn marking(&self) -> &Marking {
        &self.0.marking
    }

    /// Whether this node reads a mirror of the watch set instead of a replica.
    pub fn is_mirror(&self) -> bool {
        self.0.machine.serving_mirror().is_some()
    }

    /// Whether [`Self::read_watch`] finds every travel document, and not only the reported ones.
    pub fn has_all_documents(&self) -> bool {
        self.0.machine.serving_mirror().is_none_or(|mirror| mirror.has_all_documents)
    }

    /// The mirror's position, unless this node's Raft instance is more current.
    fn mirrored(&self) -> Option<Arc<crate::Position>> {
        Some(self.0.machine.serving_mirror().filter(|_| !self.leads())?.journal.position())
    }

    /// The state machine.
    pub fn machine(&self) -> &Machine {
        &self.0.machine
    }

    /// Reads this node's copy at one moment. On a mirror, a table that is not mirrored in full gives
    /// [`GroupError::NoReplica`]; use [`Self::query`] for those.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        self.read_as(false, read)
    }

    /// The same for a reader that needs only lookouts and reported documents: other records and their tokens may be
    /// missing.
    pub fn read_watch<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        self.read_as(true, read)
    }

    pub(crate) fn read_as<T>(
        &self,
        is_watch_read: bool,
        read: impl FnOnce(State<'_>) -> storage::Result<T>,
    ) -> Result<T, GroupError> {
        self.0.machine.read_as(is_watch_read, read).map_err(|error| self.read_failed(error))
    }

    fn read_failed(&self, error: StorageError) -> GroupError {
        let StorageError::NotMirrored(table) = error else { return error.into() };
        tracing::warn!(group = %self.0.id, table, "a local read needed rows that are not mirrored");
        GroupError::NoReplica { group: self.0.id }
    }

    /// Trims the feed up to a log index that the search index has committed, unless the state was replaced since the
    /// indexer read it. `installs` is the value from the machine's progress before that read.
    pub async fn trim_feed(&self, installs: u64, upto: u64) -> Result<(), GroupError> {
        Ok(self.0.machine.trim_feed(installs, upto).await?)
    }

    pub(crate) fn transfer_lock(&self) -> Result<OwnedMutexGuard<()>, GroupError> {
        let busy = |_| self.unavailable("another snapshot is being received");
        self.0.transfer.clone().try_lock_owned().map_err(busy)
    }

    pub(crate) fn unavailable(&self, reason: impl Into<String>) -> GroupError {
        GroupError::Unavailable { group: self.0.id, reason: reason.into() }
    }

    /// The group's status.
    pub fn status(&self) -> Status {
        match self.mirrored() {
            Some(position) => status::of_mirror(&position, self.0.upstream.leader()),
            None => self.with_metrics(status::status),
        }
    }

    /// [`Status::applied`] alone.
    pub(crate) fn status_applied(&self) -> u64 {
        match self.mirrored() {
            Some(position) => position.index(),
            None => self.with_metrics(|metrics| metrics.last_applied.map_or(0, |id| id.index)),
        }
    }

    /// The numbers of pending proposals and linearizable reads on this node.
    pub fn waiting(&self) -> (usize, usize) {
        let barrier = &self.running().barrier;
        let proposals = PROPOSALS_MAX - self.0.proposals.available_permits();
        (proposals, barrier.max_capacity() - barrier.capacity())
    }

    /// Whether this replica is the leader, as far as it knows.
    pub fn leads(&self) -> bool {
        self.with_metrics(|metrics| metrics.state.is_leader())
    }

    /// The leader, if one is known. Unlike [`Self::status`], this allocates nothing.
    pub fn leader(&self) -> Option<NodeId> {
        match self.mirrored() {
            Some(_) => self.0.upstream.leader(),
            None => self.with_metrics(|metrics| metrics.current_leader.map(NodeId)),
        }
    }

    /// None if the node is no member.
    pub(crate) fn address_of(&self, node: NodeId) -> Option<String> {
        if let Some(position) = self.mirrored() {
            return position.members.as_ref()?.addresses.get(&node.0).cloned();
        }
        self.with_metrics(|metrics| Some(metrics.membership_config.membership().get_node(&node.0)?.address.clone()))
    }

    pub(crate) fn has_member(&self, node: NodeId) -> bool {
        match self.mirrored() {
            Some(position) => position.has_member(node),
            None => self.with_metrics(|metrics| metrics.membership_config.membership().get_node(&node.0).is_some()),
        }
    }

    /// Sleeps until the next multiple of `period`, as [`Groups::pause`](crate::groups::Groups::pause) does.
    #[doc(hidden)]
    pub fn pause(&self, period: Duration) -> tokio::time::Sleep {
        tokio::time::sleep_until(self.0.shared.next_beat(period))
    }

    /// Whether this replica has learned the group's members. Until then it has no peer to contact.
    pub fn knows_members(&self) -> bool {
        self.is_mirror() || self.with_metrics(|metrics| metrics.membership_config.membership().nodes().next().is_some())
    }

    /// Why the replica stopped, if it did. The usual cause is a storage failure.
    pub fn failure(&self) -> Option<String> {
        let running = self.running();
        let stopped = running.raft.metrics().borrow_watched().running_state.as_ref().err().map(ToString::to_string);
        stopped.filter(|_| !running.is_dismissed.load(Ordering::SeqCst)).or_else(|| self.0.machine.damage())
    }

    /// Proposes as the leader. Audit events from several proposals may share one log entry.
    pub async fn propose_here(&self, mut envelope: Envelope) -> Result<(Outcome, u64), GroupError> {
        if self.mirrored().is_some() {
            return Err(GroupError::NotLeader { group: self.0.id, leader: self.leader() });
        }
        let changes_watch_set = self.0.id.is_records() && may_change_watch_set(&envelope.command);
        if changes_watch_set {
            self.require_open()?;
        }
        envelope.time = self.stamp(is_bulk(&envelope.command)).await?;
        let written = self.enqueue(envelope)?;
        let stopped = |_| GroupError::Unknown { group: self.0.id, reason: "the replica has stopped".into() };
        let (outcome, index) = written.await.map_err(stopped)??;
        self.acknowledge(index)?;
        if changes_watch_set {
            Box::pin(self.await_mark()).await?;
        }
        Ok((outcome, index))
    }

    /// Refuses a command above the group's feature level, which some member might not decode. This node checks it
    /// because the leader may run an older version.
    async fn above_its_level(&self, command: &Command, deadline: Duration) -> Result<Option<Refusal>, GroupError> {
        let needed = Level::of(command);
        if needed <= self.0.machine.level() || planted(KnownBug::NewCommandBeforeItsLevel) {
            return Ok(None);
        }
        // It may have been raised a moment ago.
        self.linearize(deadline).await?;
        let level = self.0.machine.level();
        let command = "portcullis cluster upgrade status";
        let text = format!("this needs feature level {needed}, and the cluster is at {level} (`{command}`)");
        Ok((level < needed).then(|| Refusal::new(RefusalCode::WrongState, text)))
    }

    /// The timestamp for a new entry, from this node's clock. Fails if this node may not create one.
    async fn stamp(&self, is_bulk: bool) -> Result<UnixMillis, GroupError> {
        self.require_current(self.0.machine.replica_position().index())?;
        let Some(ahead) = self.clock_ahead_ms() else {
            return Err(self.unavailable("the clocks of its quorum are not known yet"));
        };
        if ahead > CLOCK_AHEAD_MAX_MS {
            Box::pin(self.step_down()).await;
            return Err(self.unavailable(format!("the leader's clock is {ahead} ms ahead of its quorum's")));
        }
        if let Some(node) = is_bulk.then(|| self.voter_with_full_disk()).flatten() {
            return Err(GroupError::NoRoom { node });
        }
        Ok(self.0.router.clock().now())
    }

    /// Queues an envelope for the next batch.
    fn enqueue(&self, envelope: Envelope) -> Result<oneshot::Receiver<proposer::Written>, GroupError> {
        let group = self.0.id;
        let content = proposer::Content::of(group, envelope)?;
        let (permits, (done, written)) = (self.permits(content.bytes())?, oneshot::channel());
        let waiting = proposer::Waiting { content, permits, done };
        self.running().proposer.try_send(waiting).map_err(|_| GroupError::Busy { group })?;
        Ok(written)
    }

    /// A voter whose disk is nearly full. Learners are ignored, so that one port cannot block new lookouts for all
    /// others.
    fn voter_with_full_disk(&self) -> Option<NodeId> {
        self.status().voters.into_iter().find(|node| self.0.router.ailments_of(*node).has(Ailment::DiskFull))
    }

    fn clock_ahead_ms(&self) -> Option<u64> {
        let members = self.with_metrics(|metrics| metrics.membership_config.clone());
        self.0.router.clock_ahead_ms(members.membership().voter_ids().map(NodeId))
    }

    /// Acquires the permits for one pending proposal of this size.
    fn permits(&self, bytes: usize) -> Result<ProposalPermits, GroupError> {
        let busy = |_| GroupError::Busy { group: self.0.id };
        let kib = (bytes / 1024 + 1) as u32;
        let permit = self.0.proposals.clone().try_acquire_owned().map_err(busy)?;
        Ok((permit, self.0.proposals_kib.clone().try_acquire_many_owned(kib).map_err(busy)?))
    }

    /// Proposes through the current leader, retrying until the deadline. Retries use the same request id, so the
    /// command is applied once. If the deadline passes after an attempt was sent, the outcome is unknown.
    pub async fn propose(&self, envelope: &Envelope, deadline: Duration) -> Result<Outcome, GroupError> {
        // Boxed, so that every caller's future stays small.
        Box::pin(self.propose_at_leader(envelope, deadline)).await
    }

    async fn propose_at_leader(&self, envelope: &Envelope, deadline: Duration) -> Result<Outcome, GroupError> {
        if let Some(refusal) = self.above_its_level(&envelope.command, deadline).await? {
            return Ok(Outcome::Refused(refusal));
        }
        let deadline = self.await_lease(deadline).await?;
        self.at_leader(deadline, ATTEMPT, true, async |leader, left| match leader {
            None => {
                let (outcome, index) = self.propose_here(envelope.clone()).await?;
                self.0.upstream.proposed.fetch_max(index, Ordering::Relaxed);
                self.acknowledge_under_lease(index).map(|()| outcome)
            }
            Some((node, address)) => self.forward(envelope, node, &address, left).await,
        })
        .await
    }

    // Boxed, so that every caller's future stays small.
    fn forward<'a>(
        &'a self,
        envelope: &'a Envelope,
        leader: NodeId,
        address: &'a str,
        left: Duration,
    ) -> BoxFuture<'a, Result<Outcome, GroupError>> {
        Box::pin(async move {
            let (router, to, sent) = (&self.0.router, (address, Some(leader)), Instant::now());
            let bytes = codec::encode(envelope).map_err(|error| self.refused(error.to_string()))?;
            let request = peer::ProposeRequest { route: Some(router.route(self.0.id, leader)), envelope: bytes.into() };
            let reply = if self.0.machine.level().has(Feature::Pipes) && request.envelope.len() <= PIPED_BYTES_MAX {
                let expected = |body| if let reply::Body::Propose(reply) = body { Some(reply) } else { None };
                router.call_piped("propose", to, left, call::Body::Propose(request), expected).await
            } else {
                router.call("propose", to, left, async |mut peer| peer.propose(request).await).await
            };
            let reply = reply.map_err(|status| self.unknown_outcome(status))?;
            self.fault(reply.fault)?;
            self.acknowledge_under_lease(reply.index)?;
            self.0.upstream.proposed.fetch_max(reply.index, Ordering::Relaxed);
            if self.is_mirror() {
                self.0.upstream.written.fetch_max(reply.index, Ordering::Relaxed);
            }
            if self.is_mirror() && envelope.caller.is_some() && may_change_mirrors(&envelope.command) {
                // The caller's next request is likely to come here. The write is committed even if this wait fails.
                self.0.upstream.request_pull();
                drop(self.applied(reply.index, MIRRORED_WITHIN.min(left.saturating_sub(sent.elapsed()) / 2)).await);
            }
            codec::decode(&reply.outcome)
                .map_err(|error| GroupError::Unknown { group: self.0.id, reason: error.to_string() })
        })
    }

    /// Waits until an entry is applied here.
    pub async fn applied(&self, index: u64, deadline: Duration) -> Result<(), GroupError> {
        let mut progress = self.0.machine.progress();
        let waited = tokio::time::timeout(deadline, progress.wait_for(|progress| progress.applied >= index)).await;
        match waited {
            Ok(Ok(_)) => Ok(()),
            _ => Err(self.unavailable(format!("entry {index} is not applied here in time"))),
        }
    }

    /// Takes a snapshot now, up to which the log may be purged. Returns its index.
    pub async fn snapshot(&self, deadline: Duration) -> Result<u64, GroupError> {
        let wanted = self.status().applied;
        if self.is_mirror() {
            return Err(GroupError::NoReplica { group: self.0.id });
        }
        let mut metrics = self.raft().metrics();
        let taken = async {
            loop {
                self.raft().trigger().snapshot().await.map_err(|error| self.unavailable(cause_of(&error)))?;
                let reached = async {
                    loop {
                        let index = metrics.borrow_watched().snapshot.map_or(0, |id| id.index);
                        if index >= wanted {
                            return Ok(index);
                        }
                        if metrics.changed().await.is_err() {
                            return Err(self.unavailable("the replica has stopped"));
                        }
                    }
                };
                if let Ok(reached) = tokio::time::timeout(SNAPSHOT_AGAIN, reached).await {
                    return reached;
                }
            }
        };
        let late = |_| self.unavailable("the snapshot was not taken in time");
        tokio::time::timeout(deadline, taken).await.map_err(late)?
    }

    /// Stops the replica and flushes its state, so that nothing is left to replay. A leader should step down first.
    pub async fn stop(&self) -> Result<(), GroupError> {
        if let Err(error) = self.raft().shutdown().await {
            tracing::warn!(group = %self.0.id, %error, "the replica did not end cleanly");
        }
        Ok(self.0.machine.flush().await?)
    }

    fn refused(&self, reason: impl Into<String>) -> GroupError {
        GroupError::Refused { group: self.0.id, reason: reason.into() }
    }

    fn unknown_outcome(&self, status: tonic::Status) -> GroupError {
        GroupError::Unknown { group: self.0.id, reason: format!("{}: {}", status.code(), status.message()) }
    }

    pub(crate) fn fault(&self, fault: Option<peer::Fault>) -> Result<(), GroupError> {
        let Some(fault) = fault else { return Ok(()) };
        let group = self.0.id;
        Err(match fault.kind() {
            fault::Kind::None => return Ok(()),
            fault::Kind::NotLeader => {
                GroupError::NotLeader { group, leader: (fault.leader != 0).then_some(NodeId(fault.leader)) }
            }
            fault::Kind::Unknown => GroupError::Unknown { group, reason: fault.text },
            fault::Kind::Unavailable => GroupError::Unavailable { group, reason: fault.text },
            fault::Kind::Busy => GroupError::Busy { group },
            fault::Kind::Refused => GroupError::Refused { group, reason: fault.text },
            fault::Kind::NoRoom => GroupError::NoRoom { node: NodeId(fault.leader) },
        })
    }
}
