//! Messages between nodes: all groups share the connections to a peer. Every call has a deadline, and a connection is
//! replaced if it stays silent for longer than the round-trip time to the peer explains.

mod chunks;
mod client;
mod conditions;
mod dial;
mod fetch;
mod follow;
mod frames;
mod link;
mod pace;
mod pipe;
mod pipe_server;
mod pulse;
mod server;
mod skew;
mod slow;
mod stamps;
mod unused;
mod window;

pub use client::{GroupNetwork, GroupNetworks};
#[doc(hidden)]
pub use conditions::Condition;
use dial::Dial;
pub(crate) use fetch::fetch;
pub(crate) use follow::Following;
use link::Link;
pub(crate) use pace::Pace;
pub(crate) use pipe::PIPED_BYTES_MAX;
use pipe::Pipe;
pub use pipe_server::PipeService;
pub(crate) use pulse::Pulse;
use pulse::Pulses;
pub use server::PeerService;
pub use skew::Skew;
use slow::SlowPeers;
use stamps::Stamps;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use crate::clock::GuardedClock;
use crate::incarnation::Incarnations;
use crate::metrics::PeerMetrics;
use crate::readmission::LossHistory;
use model::base::ids::{ClusterId, Epoch, GroupId, NodeId, Token};
use model::base::limits::MESSAGE_BYTES_MAX;
use model::base::time::{Clock, UnixMillis};
use model::cluster::ailment::Ailments;
use model::cluster::level::Level;
use model::cluster::placement::Site;
use model::crypto::certificate::CertificateName;
use proto::peer::{self, call, peer_client::PeerClient, reply};
use proto::transport::Network;
use tokio::time::Instant;
use tonic::transport::Channel;

/// The default time for TCP, TLS and a first call together: three round trips.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a machine may take to refuse a connection.
const REFUSAL_TIMEOUT: Duration = Duration::from_millis(500);
/// The most that a peer's round-trip time adds to the deadline of a probe.
const PROBE_EXTRA_MAX: Duration = Duration::from_secs(1);
/// The maximum size of a message between nodes, including framing.
pub const PEER_MESSAGE_BYTES_MAX: usize = MESSAGE_BYTES_MAX + 64 * 1024;

/// The suffix of the refusal that tells a node that it is no longer a member.
const REMOVED: &str = "was removed from the cluster";
/// How long a peer's reported health conditions remain valid.
const HEALTH_AGE_MAX: Duration = Duration::from_secs(10);
/// The name of the call that identifies a peer.
const DESCRIBE: &str = "describe";

/// What a node reports about itself in a describe call.
#[derive(Debug, Clone, Default)]
pub struct Presence {
    pub site: Site,
    /// Whether it has audit spools, which let it keep answering while it is cut off from the cluster (island mode).
    pub has_spools: bool,
    /// The number of spooled events that it has not uploaded.
    pub spooled: u64,
    /// The highest feature level that it supports, if lower than the newest.
    pub level: Option<Level>,
    pub ailments: Ailments,
    /// The disk space available for a snapshot, in bytes. None if the machine does not report free space.
    pub snapshot_room: Option<u64>,
}

#[derive(Default)]
struct Channels {
    made: u64,
    /// By address and node.
    open: BTreeMap<String, BTreeMap<Option<NodeId>, Open>>,
    connect_timeout: Option<Duration>,
    slow: SlowPeers,
}

impl Channels {
    fn get(&mut self, address: &str, node: Option<NodeId>) -> Option<&mut Open> {
        self.open.get_mut(address)?.get_mut(&node)
    }

    fn close(&mut self, address: &str, node: Option<NodeId>) {
        if let Some(at_address) = self.open.get_mut(address) {
            at_address.remove(&node);
            if at_address.is_empty() {
                self.open.remove(address);
            }
        }
    }

    fn connect_timeout(&self) -> Duration {
        self.connect_timeout.unwrap_or(CONNECT_TIMEOUT)
    }
}

struct Open {
    number: u64,
    dial: Dial,
    channel: Channel,
    /// One for small calls, and one for those with large replies.
    pipes: [Option<Arc<Pipe>>; 2],
    link: Link,
}

impl Open {
    fn client(&mut self) -> PeerClient<Channel> {
        peer_client(self.channel.clone())
    }

    fn pipe(&mut self, is_bulk: bool, is_direct: bool) -> Arc<Pipe> {
        let pipe = &mut self.pipes[usize::from(is_bulk)];
        pipe.take_if(|pipe| !pipe.is_open() || (is_direct && !pipe.is_direct));
        let open = || if is_direct { Pipe::open_direct(self.dial.connect()) } else { Pipe::open(self.channel.clone()) };
        pipe.get_or_insert_with(|| Arc::new(open())).clone()
    }
}

fn peer_client(channel: Channel) -> PeerClient<Channel> {
    PeerClient::new(channel)
        .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX)
}

/// The connections of one node to its peers.
#[derive(Clone)]
pub struct Router(Arc<Inner>);

struct Inner {
    cluster: ClusterId,
    epoch: Epoch,
    me: NodeId,
    key_check: Token,
    /// What all routes from this node have in common.
    route: peer::Route,
    /// The certificate name of a node of this cluster, without its number.
    node_names: String,
    /// Whether the cluster's feature level allows direct pipes.
    is_direct: AtomicBool,
    address: String,
    network: Arc<dyn Network>,
    clock: Arc<dyn Clock>,
    guard: OnceLock<Arc<GuardedClock>>,
    metrics: PeerMetrics,
    stamps: Stamps,
    /// By address, with a number that distinguishes a connection from its predecessor.
    channels: Mutex<Channels>,
    skew: Mutex<Skew>,
    presence: Mutex<Presence>,
    conditions: Mutex<BTreeMap<&'static str, Condition>>,
    /// The health conditions that each peer last reported.
    ailments: Mutex<BTreeMap<NodeId, Ailments>>,
    cut_off: AtomicBool,
    removed: AtomicBool,
    pulses: Mutex<Pulses>,
    past: OnceLock<LossHistory>,
    start: u64,
    incarnations: Incarnations,
}

/// A router's dependencies.
pub struct Ground {
    pub network: Arc<dyn Network>,
    pub clock: Arc<dyn Clock>,
    pub metrics: PeerMetrics,
    /// A random number that identifies this start of the node.
    pub start: u64,
}

impl Router {
    /// Creates a node's router.
    pub fn new(
        (cluster, epoch): (ClusterId, Epoch),
        me: NodeId,
        key_check: Token,
        address: String,
        ground: Ground,
    ) -> Self {
        let Ground { network, clock, metrics, start } = ground;
        let (channels, skew, stamps) =
            (Mutex::default(), Mutex::default(), Stamps::new(start, tokio::time::Instant::now()));
        let (presence, ailments, cut_off, removed) = Default::default();
        let route = peer::Route {
            cluster: cluster.0.to_vec().into(),
            from: me.0,
            key_check: key_check.0.to_vec().into(),
            epoch: epoch.told().to_vec().into(),
            ..Default::default()
        };
        let node_names = CertificateName::node(cluster, NodeId(0)).to_string().trim_end_matches('0').to_string();
        Self(Arc::new(Inner {
            cluster,
            epoch,
            me,
            key_check,
            route,
            node_names,
            is_direct: AtomicBool::new(false),
            address,
            network,
            clock,
            guard: OnceLock::new(),
            metrics,
            stamps,
            channels,
            skew,
            presence,
            conditions: Mutex::default(),
            ailments,
            cut_off,
            removed,
            pulses: Mutex::default(),
            past: OnceLock::new(),
            start,
            incarnations: Incarnations::default(),
        }))
    }

    /// Replaces [`CONNECT_TIMEOUT`].
    pub fn with_connect_timeout(self, timeout: Duration) -> Self {
        self.channels().connect_timeout = Some(timeout);
        self
    }

    /// What this node reports about itself.
    pub fn presence(&self) -> Presence {
        self.0.presence.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The highest feature level that this node knows.
    pub fn level(&self) -> Level {
        self.presence().level.unwrap_or(Level::NEWEST)
    }

    /// Updates what this node reports about itself.
    pub fn present(&self, change: impl FnOnce(&mut Presence)) {
        change(&mut self.0.presence.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// Disconnects the node for a drill, or reconnects it. While it is disconnected, only describe calls and the copies
    /// of decisions within a port pass, in either direction.
    pub fn cut_off(&self, cut_off: bool) {
        self.0.cut_off.store(cut_off, Ordering::Relaxed);
    }

    fn refuse_cut_off(&self) -> Result<(), tonic::Status> {
        match self.0.cut_off.load(Ordering::Relaxed) {
            true => Err(tonic::Status::unavailable(format!("node {} is cut off for a drill", self.0.me))),
            false => Ok(()),
        }
    }

    /// Whether a member has told this node, since it started or was readmitted, that it was removed from the cluster.
    pub fn was_removed(&self) -> bool {
        self.0.removed.load(Ordering::Relaxed)
    }

    pub(crate) fn forget_removal(&self) {
        self.0.removed.store(false, Ordering::Relaxed);
    }

    /// This node's id.
    pub fn me(&self) -> NodeId {
        self.0.me
    }

    /// This node's address.
    pub fn address(&self) -> &str {
        &self.0.address
    }

    /// The cluster.
    pub fn cluster(&self) -> ClusterId {
        self.0.cluster
    }

    /// The cluster's epoch, which changes with each restore.
    pub fn epoch(&self) -> Epoch {
        self.0.epoch
    }

    /// Whether a peer's description matches this cluster and epoch.
    pub fn is_of_this_cluster(&self, description: &peer::DescribeReply) -> bool {
        description.cluster == self.0.cluster.0.as_slice() && description.epoch == self.0.epoch.told()
    }

    /// The health conditions of this node, or of a peer that has responded recently.
    pub fn ailments_of(&self, node: NodeId) -> Ailments {
        let mut all = self.0.ailments.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.heard_within(node, HEALTH_AGE_MAX) {
            all.remove(&node);
        }
        let own = || self.0.presence.lock().unwrap_or_else(PoisonError::into_inner).ailments;
        if node == self.0.me { own() } else { all.get(&node).copied().unwrap_or_default() }
    }

    fn record_health(&self, peer: NodeId, ailments: Ailments) {
        self.0.ailments.lock().unwrap_or_else(PoisonError::into_inner).insert(peer, ailments);
    }

    /// The token that shows whether a peer has the same key.
    pub fn key_check(&self) -> Token {
        self.0.key_check
    }

    /// The clock that entries are stamped with.
    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.0.clock
    }

    /// Sets the guarded clock that [`Self::clock`] reads. Called once, before any group starts.
    #[doc(hidden)]
    pub fn with_guard(self, guard: Arc<GuardedClock>) -> Self {
        self.0.guard.get_or_init(|| guard);
        self
    }

    /// The clock that gives both cluster time and the machine's own wall time.
    #[doc(hidden)]
    pub fn guard(&self) -> &GuardedClock {
        self.0.guard.get_or_init(|| Arc::new(GuardedClock::new(self.0.clock.clone())))
    }

    /// The time that a peer last reported, and when.
    pub(crate) fn time_of(&self, peer: NodeId) -> Option<(UnixMillis, Instant)> {
        let seen = self.0.skew.lock().unwrap_or_else(PoisonError::into_inner).last_seen(peer);
        seen.map(|(clock_ms, at)| (UnixMillis(clock_ms), at))
    }

    /// Whether a peer has recently reported a time that differs from this node's.
    #[doc(hidden)]
    pub fn hears_another_time(&self) -> bool {
        let skew = self.0.skew.lock().unwrap_or_else(PoisonError::into_inner);
        skew.offsets_ms(self.0.clock.now().0, Instant::now()).any(|off| off > model::cluster::time::AGREEMENT_MS)
    }

    /// The time stamps that this node exchanges with its peers, by which it recognises delayed messages.
    pub(crate) fn stamps(&self) -> &Stamps {
        &self.0.stamps
    }

    /// The routing header of every message.
    pub fn route(&self, group: GroupId, to: NodeId) -> peer::Route {
        peer::Route { to: to.0, group: group.number(), clock_ms: self.0.clock.now().0, ..self.0.route.clone() }
    }

    /// The node of this cluster that a certificate name identifies. Like [`CertificateName`], it accepts only one
    /// spelling per node.
    fn node_named(&self, name: &str) -> Option<NodeId> {
        let number = name.strip_prefix(self.0.node_names.as_str())?;
        let is_as_printed = number == "0" || !number.starts_with(['0', '+']);
        number.parse().ok().filter(|_| is_as_printed).map(NodeId)
    }

    /// From now on small calls travel on direct pipes, which need feature level 14.
    pub(crate) fn use_direct_pipes(&self) {
        self.0.is_direct.store(true, Ordering::Relaxed);
    }

    /// Records a peer's clock reading.
    pub fn saw_clock(&self, peer: NodeId, clock_ms: u64) {
        if clock_ms > 0 {
            let now = tokio::time::Instant::now();
            self.0.skew.lock().unwrap_or_else(PoisonError::into_inner).saw(peer, clock_ms, now);
        }
    }

    /// Whether a peer was heard from within the given time.
    pub fn heard_within(&self, peer: NodeId, within: Duration) -> bool {
        self.silent_for(peer).is_some_and(|silent| silent <= within)
    }

    /// The time since a peer was last heard from. None if it has not been since this node started.
    pub(crate) fn silent_for(&self, peer: NodeId) -> Option<Duration> {
        self.0.skew.lock().unwrap_or_else(PoisonError::into_inner).seen_at(peer).map(|at| at.elapsed())
    }

    fn pulses(&self) -> std::sync::MutexGuard<'_, Pulses> {
        self.0.pulses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The timing of a peer's appends and heartbeats. None if none has arrived since this node started.
    pub(crate) fn pulse(&self, peer: NodeId) -> Option<Pulse> {
        self.pulses().peers.get(&peer).copied()
    }

    /// Sets the history that [`Self::past`] returns. Called once, before any group starts.
    pub(crate) fn remember(&self, past: LossHistory) {
        self.0.past.get_or_init(|| past);
    }

    pub(crate) fn past(&self) -> &LossHistory {
        self.0.past.get_or_init(LossHistory::default)
    }

    /// The random number of this start of the node.
    pub(crate) fn start(&self) -> u64 {
        self.0.start
    }

    pub(crate) fn incarnations(&self) -> &Incarnations {
        &self.0.incarnations
    }

    /// Asks a member for the floors (see `readmission`) that let this node start empty. It gets them only if it is in
    /// no group.
    pub async fn ask_floors(&self, address: &str, deadline: Duration) -> Result<peer::DescribeReply, tonic::Status> {
        let request = self.describe_request(true);
        self.call(DESCRIBE, (address, None), deadline, async |mut peer| peer.describe(request).await).await
    }

    fn describe_request(&self, wants_floors: bool) -> peer::DescribeRequest {
        peer::DescribeRequest { from: self.0.me.0, key_check: self.0.key_check.0.to_vec().into(), wants_floors }
    }

    /// Whether the machine at an address refuses connections.
    pub(crate) async fn is_refused_at(&self, address: &str) -> bool {
        let connected = tokio::time::timeout(REFUSAL_TIMEOUT, self.0.network.reach(address)).await;
        matches!(connected, Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused)
    }

    /// How far this node's clock is ahead of the median of these voters' clocks; None where a majority's are not known.
    pub fn clock_ahead_ms(&self, voters: impl Iterator<Item = NodeId>) -> Option<u64> {
        let skew = self.0.skew.lock().unwrap_or_else(PoisonError::into_inner);
        skew.ahead_ms(self.0.me, voters, self.0.clock.now().0, tokio::time::Instant::now())
    }

    /// The absolute offset of this machine's wall clock from its peers' time. None if it cannot be determined.
    pub fn clock_off_ms(&self) -> Option<u64> {
        let skew = self.0.skew.lock().unwrap_or_else(PoisonError::into_inner);
        skew.off_ms(self.guard().wall().0, tokio::time::Instant::now())
    }

    /// Asks a peer who it is and what it knows of this node.
    pub async fn describe(&self, address: &str, deadline: Duration) -> Result<peer::DescribeReply, tonic::Status> {
        let request = self.describe_request(false);
        let Link { connect_allowance, round_trip, .. } = self.link(address, None);
        let (router, to) = (self.clone(), address.to_string());
        // In a task, so that a distant peer gets connected even if this probe gives up, and the next one reaches it.
        let probe = tokio::spawn(async move {
            router
                .call(DESCRIBE, (&to, None), deadline + connect_allowance, async |mut peer| {
                    peer.describe(request).await
                })
                .await
        });
        let deadline = deadline + round_trip.unwrap_or_default().min(PROBE_EXTRA_MAX);
        tokio::time::timeout(deadline, probe)
            .await
            .ok()
            .and_then(Result::ok)
            .unwrap_or_else(|| Err(late(address, deadline)))
    }

    /// The shortest round-trip time to a peer on the current connection; zero before the first reply.
    pub(crate) fn round_trip(&self, (node, address): &(NodeId, String)) -> Duration {
        self.link(address, Some(*node)).round_trip.unwrap_or_default()
    }

    /// What connecting to a peer may add to a call.
    pub(crate) fn connect_allowance(&self, (node, address): &(NodeId, String)) -> Duration {
        self.link(address, Some(*node)).connect_allowance
    }

    /// The timing of the connection to a peer, or of one that would be opened now.
    fn link(&self, address: &str, node: Option<NodeId>) -> Link {
        let mut channels = self.channels();
        let known = channels.get(address, node).map(|open| open.link);
        known.unwrap_or_else(|| Link::new(Instant::now(), channels.connect_timeout()))
    }

    fn dial(&self, address: &str, node: Option<NodeId>, timeout: Duration) -> Dial {
        let name = node.map(|node| CertificateName::node(self.0.cluster, node).to_string());
        Dial { network: self.0.network.clone(), address: address.to_string(), name, timeout }
    }

    /// A client on a connection of its own, for a transfer that other calls must not queue behind.
    fn transfer_client(&self, address: &str, node: NodeId) -> Result<PeerClient<Channel>, tonic::Status> {
        let timeout = self.channels().connect_timeout();
        self.dial(address, Some(node), timeout).channel().map(peer_client)
    }

    /// A client for one call to the peer at an address, and the number of its connection.
    fn peer<T>(
        &self,
        address: &str,
        node: Option<NodeId>,
        client: impl FnOnce(&mut Open) -> T,
    ) -> Result<(u64, T), tonic::Status> {
        let mut channels = self.channels();
        if let Some(open) = channels.get(address, node) {
            open.link.sent(Instant::now());
            return Ok((open.number, client(open)));
        }
        let connect_timeout = channels.connect_timeout();
        let dial = self.dial(address, node, connect_timeout);
        let channel = dial.channel()?;
        channels.made += 1;
        let (number, mut link) = (channels.made, Link::new(Instant::now(), connect_timeout));
        link.sent(Instant::now());
        let open = Open { number, dial, channel, pipes: [None, None], link };
        Ok((number, client(channels.open.entry(address.to_string()).or_default().entry(node).or_insert(open))))
    }

    /// Notes how a call ended, and drops a connection that is broken or may be half-open.
    fn settle(&self, (address, node): (&str, Option<NodeId>), number: u64, sent: Instant, ending: Ending) {
        let mut channels = self.channels();
        let now = Instant::now();
        let patience = channels.slow.patience(address, now);
        // Another call may have opened a new connection meanwhile.
        let Some(open) = channels.get(address, node).filter(|open| open.number == number) else { return };
        match ending {
            Ending::Answered => open.link.answered(sent, now),
            Ending::TimedOut if !open.link.is_dead(now, patience) => {}
            Ending::TimedOut | Ending::Broken => channels.close(address, node),
        }
    }

    fn channels(&self) -> std::sync::MutexGuard<'_, Channels> {
        self.0.channels.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a call with a deadline. `name` is for metrics. If a node is given, the peer's certificate must name it.
    pub async fn call<T>(
        &self,
        name: &'static str,
        (address, node): (&str, Option<NodeId>),
        deadline: Duration,
        call: impl AsyncFnOnce(PeerClient<Channel>) -> Result<tonic::Response<T>, tonic::Status>,
    ) -> Result<T, tonic::Status> {
        if name != DESCRIBE {
            self.refuse_cut_off()?;
        }
        let (number, client) = self.peer(address, node, Open::client)?;
        let sent = Instant::now();
        // Boxed, so that the futures of callers that rarely take this path stay small.
        let answered = tokio::time::timeout(deadline, Box::pin(call(client))).await;
        let ending = match &answered {
            Err(_) => Ending::TimedOut,
            // A status that the peer sent has no source.
            Ok(Err(status)) if std::error::Error::source(status).is_some() => Ending::Broken,
            Ok(_) => Ending::Answered,
        };
        self.settle((address, node), number, sent, ending);
        self.report(name, answered.unwrap_or_else(|_| Err(late(address, deadline))).map(tonic::Response::into_inner))
    }

    /// Like [`Self::call`], but through the peer's pipe, which needs feature level 10. `expected` picks the kind of
    /// reply.
    pub(crate) async fn call_piped<T>(
        &self,
        name: &'static str,
        (address, node): (&str, Option<NodeId>),
        deadline: Duration,
        body: call::Body,
        expected: fn(reply::Body) -> Option<T>,
    ) -> Result<T, tonic::Status> {
        if name != crate::remote::DECISION_COPIES {
            self.refuse_cut_off()?;
        }
        let is_bulk = matches!(&body, call::Body::Shard(request) if request.is_bulk);
        let is_direct = !is_bulk && self.0.is_direct.load(Ordering::Relaxed);
        let (number, pipe) = self.peer(address, node, |open| open.pipe(is_bulk, is_direct))?;
        let sent = Instant::now();
        let mut calling = std::pin::pin!(pipe.call(body));
        let mut answered = tokio::time::timeout(deadline / 2, &mut calling).await;
        if answered.is_err() {
            self.check_pipe((address, node), number, sent, pipe.clone());
            answered = tokio::time::timeout(deadline.saturating_sub(sent.elapsed()), calling).await;
        }
        let (ending, answer) = match answered {
            Err(_) => (Ending::TimedOut, Err(late(address, deadline))),
            Ok(Err(status)) => (Ending::Broken, Err(status)),
            Ok(Ok(reply::Body::Failure(failure))) => {
                (Ending::Answered, Err(tonic::Status::new(failure.code.into(), failure.message)))
            }
            Ok(Ok(body)) => (
                Ending::Answered,
                expected(body).ok_or_else(|| tonic::Status::internal("the reply is of another kind")),
            ),
        };
        self.settle((address, node), number, sent, ending);
        self.report(name, answer)
    }

    /// Counts a query that shared a call with another.
    pub(crate) fn count_query(&self, is_answered: bool) {
        self.0.metrics.called("query", is_answered);
    }

    /// Counts a call, and notes a refusal that says that this node was removed.
    fn report<T>(&self, name: &'static str, answer: Result<T, tonic::Status>) -> Result<T, tonic::Status> {
        self.0.metrics.called(name, answer.is_ok());
        answer.inspect_err(|status| {
            let removed = status.code() == tonic::Code::PermissionDenied && status.message().ends_with(REMOVED);
            self.0.removed.fetch_or(removed, Ordering::Relaxed);
        })
    }
}

enum Ending {
    Answered,
    Broken,
    TimedOut,
}

fn late(address: &str, deadline: Duration) -> tonic::Status {
    tonic::Status::deadline_exceeded(format!("{address} did not answer within {deadline:?}"))
}
