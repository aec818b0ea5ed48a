//! Chooses the source nodes that push beats (messages with the groups' latest changes) to this node, and hands those
//! changes to its mirrors. A port follows one core node. A core node follows the leaders of the groups that it mirrors.
//! A mirror that gets no beats pulls its changes instead.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use model::cluster::layout::Layout;
use proto::transport::BoxFuture;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::Status;

use super::backoff::{Backoff, SETTLED};
use super::push::Audience;
use super::subscription::Subscription;
use crate::group::Group;
use crate::groups::Groups;
use crate::remote::Peer;

/// The interval between checks of the layout and the leaders.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// No stream is opened while the directory has been silent for this long. The mirrors' pulls restore contact.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// For this long after a source fails, a port tries it last.
const AVOID_FOR: Duration = Duration::from_secs(30);
/// Round trips within one such step count as equal.
const DISTANCE_STEP_MS: u128 = 10;
/// Ports in one block of this many ids prefer the same source. Every node that serves ports has to ask the leaders for
/// read barriers, so few sources are cheaper than many.
const PORTS_TOGETHER: u64 = 32;

/// Connections between a port and the core are closed after this long without a call. A port where a user is signed in
/// keeps its connections for longer, so that no inspection lane waits for a reconnection.
pub(super) const UNUSED: Duration = Duration::from_secs(10);
const UNUSED_WHILE_STAFFED: Duration = Duration::from_secs(60 * 60);

/// The shortest round-trip time measured on the last stream from each source.
type Distances = Arc<Mutex<BTreeMap<NodeId, Duration>>>;

struct Followed {
    audience: Audience,
    since: Instant,
    _stop: DropGuard,
}

struct Sources {
    groups: Groups,
    directory: Group,
    followed: BTreeMap<NodeId, Followed>,
    /// Each stream ends with its source and its error, or with None if this node stopped it.
    streams: FuturesUnordered<BoxFuture<'static, Option<(NodeId, Status)>>>,
    distances: Distances,
    failed_at: BTreeMap<NodeId, Instant>,
    backoff: Backoff,
    paused_until: Instant,
    swept_at: Instant,
}

/// Orders the sources that are equally near a port.
pub(super) fn preference(port: NodeId, source: NodeId) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mixed = (source.0 ^ (port.0 / PORTS_TOGETHER).wrapping_mul(ODD)).wrapping_mul(ODD);
    (mixed ^ (mixed >> 32)).wrapping_mul(ODD)
}

/// Runs until it is dropped.
pub(crate) async fn keep_subscribed(groups: Groups, directory: Group) {
    let (followed, streams, distances, failed_at) = Default::default();
    let backoff = Backoff::new(directory.shared().heartbeat, groups.router().start());
    let (paused_until, swept_at) = (Instant::now(), Instant::now());
    let mut sources =
        Sources { groups, directory, followed, streams, distances, failed_at, backoff, paused_until, swept_at };
    loop {
        sources.adjust();
        let next = sources.directory.shared().next_beat(POLL_INTERVAL);
        tokio::select! {
            biased;
            Some(ended) = sources.streams.next() => {
                if let Some((source, status)) = ended {
                    sources.note_failure(source, &status);
                }
            }
            () = sleep_until(next) => {}
        }
    }
}

impl Sources {
    /// Ends the streams that are no longer wanted, and opens the missing ones.
    fn adjust(&mut self) {
        let is_allowed = self.directory.machine().level().has(Feature::PushedChanges);
        // An unreadable directory is reported by its own group.
        let Some(layout) = self.groups.layout().ok().flatten().filter(|_| is_allowed) else {
            return self.followed.clear();
        };
        let me = self.groups.router().me();
        let audience =
            Audience { is_port: layout.ports.contains_key(&me), wants_all_documents: layout.documents.contains(&me) };
        if self.swept_at.elapsed() >= UNUSED / 2 {
            self.close_unused(&layout, audience.is_port);
        }
        let wanted = if audience.is_port { BTreeMap::from_iter(self.nearest(&layout)) } else { self.leaders() };
        self.followed.retain(|source, followed| followed.audience == audience && wanted.contains_key(source));
        if Instant::now() < self.paused_until || self.directory.silence().is_none_or(|it| it > SILENCE_MAX) {
            return;
        }
        for peer in wanted {
            if !self.followed.contains_key(&peer.0) {
                self.open(peer, audience);
            }
        }
    }

    fn close_unused(&mut self, layout: &Layout, is_port: bool) {
        self.swept_at = Instant::now();
        let router = self.groups.router();
        if is_port {
            let (station, now) = (self.directory.station(), router.clock().now());
            let is_staffed = self.directory.read(|state| station.is_staffed(state.0, now));
            router.close_unused(if is_staffed.unwrap_or(true) { UNUSED_WHILE_STAFFED } else { UNUSED }, |_| true);
        } else {
            let ports = BTreeSet::from_iter(layout.ports.values().map(String::as_str));
            router.close_unused(UNUSED, |address| ports.contains(address));
        }
    }

    fn leaders(&self) -> BTreeMap<NodeId, String> {
        let mirrors = self.groups.iter().filter(|group| group.id() != GroupId::Directory && group.is_mirror());
        let leader = |group: &Group| {
            let leader = group.leader().filter(|leader| *leader != self.groups.router().me())?;
            Some((leader, group.address_of(leader)?))
        };
        mirrors.filter_map(leader).collect()
    }

    /// The core node that a port should follow. The port keeps its current source unless another is nearer.
    fn nearest(&self, layout: &Layout) -> Option<Peer> {
        let (router, distances) = (self.groups.router(), self.distances.lock().unwrap_or_else(PoisonError::into_inner));
        let rank = |peer: &Peer| {
            let followed = self.followed.get(&peer.0);
            let is_on_trial = followed.is_some_and(|followed| followed.since.elapsed() < SETTLED);
            let has_failed =
                followed.is_none() && self.failed_at.get(&peer.0).is_some_and(|at| at.elapsed() < AVOID_FOR);
            let distance = distances.get(&peer.0).copied().unwrap_or_else(|| router.round_trip(peer));
            let steps = distance.as_millis() / DISTANCE_STEP_MS;
            (!is_on_trial, has_failed, steps, followed.is_none(), preference(router.me(), peer.0))
        };
        let cores = self.directory.status().addresses.into_iter().filter(|(node, _)| !layout.ports.contains_key(node));
        // While all have failed, the one that failed first gets the next turn.
        let failed_at = |peer: &Peer| self.failed_at.get(&peer.0).copied().filter(|_| rank(peer).1);
        cores.min_by_key(|peer| (rank(peer).0, failed_at(peer), rank(peer)))
    }

    fn open(&mut self, peer: Peer, audience: Audience) {
        let (source, stop) = (peer.0, CancellationToken::new());
        let stream =
            receive(self.groups.clone(), self.directory.shared().heartbeat, peer, audience, self.distances.clone());
        let stream = stop.clone().run_until_cancelled_owned(stream);
        self.streams.push(Box::pin(async move {
            let Err(status) = stream.await?;
            Some((source, status))
        }));
        self.followed.insert(source, Followed { audience, since: Instant::now(), _stop: stop.drop_guard() });
    }

    fn note_failure(&mut self, source: NodeId, status: &Status) {
        tracing::debug!(%source, reason = status.message(), "a stream of beats has ended");
        let lasted = self.followed.remove(&source).map_or(Duration::ZERO, |followed| followed.since.elapsed());
        self.paused_until = Instant::now() + self.backoff.pause_after(lasted);
        self.failed_at.retain(|_, at| at.elapsed() < AVOID_FOR);
        self.failed_at.insert(source, Instant::now());
    }
}

async fn receive(
    groups: Groups,
    heartbeat: Duration,
    peer: Peer,
    audience: Audience,
    distances: Distances,
) -> Result<Infallible, Status> {
    let station = groups.router().presence().site.port.unwrap_or_default();
    let mut subscription = Subscription::open(groups.router(), &peer, audience, station, heartbeat).await?;
    loop {
        for update in subscription.next().await? {
            if let Some(group) = groups.get(update.entry.group).ok().filter(|group| group.is_mirror()) {
                group.upstream().deliver(update);
            }
        }
        if let Some(claim) = subscription.claim.take() {
            groups.take_claim(claim);
        }
        let mut distances = distances.lock().unwrap_or_else(PoisonError::into_inner);
        distances.extend(subscription.distance.map(|distance| (peer.0, distance)));
    }
}
