//! Island mode: a node that cannot reach a quorum keeps answering primary queries from its own replicas, for ports
//! whose supervisor authorised it in advance, and stores the audit events in two spools (decision 52).
//!
//! There is no switch: each request checks the node's state. `spools.rs` manages the devices, `keeper.rs` fills and
//! uploads them, `neighbours.rs` copies decisions to the port's other nodes, `restored.rs` finds a restored cluster to
//! upload to, `kept.rs` keeps the decisions that were uploaded there, and `drill.rs` disconnects the node on purpose.
//! Island sessions are in `gate/alone.rs`; `node/admin/src/offline/judge.rs` screens island answers again.

mod decisions;
mod drill;
mod keeper;
mod kept;
mod neighbours;
mod patience;
mod restored;
mod spools;

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::{EventDraft, Verdict};
use model::audit::groups::FIRST;
use model::base::ids::{GroupId, PortId, Token};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::AUDIT_QUEUE_MAX;
use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::feature::Feature;
use model::cluster::island::{ALONE_MS, Closed, Mode, Outlook, mode};
use model::command::envelope::Caller;
use prometheus::{IntCounter, IntGauge};
use raft::group::Group;
use raft::groups::Groups;
use raft::metrics::Registry;
use raft::storage::{Engine, StorageError};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::Instant;

use crate::audit::{Pipeline, Receipt};
use crate::runtime::error::AuditError;
pub(crate) use decisions::DECISION_TOKENS;
#[doc(hidden)]
pub use neighbours::is_copy;
use spools::Spools;

/// A node that has reached no quorum for this long becomes an island.
pub const ISLAND_AFTER: Duration = Duration::from_millis(ALONE_MS);
/// How much longer than [`ISLAND_AFTER`] a records group may be silent, since a connected node gives full answers from
/// a replica that is five seconds old.
const RECORDS_GRACE: Duration = Duration::from_secs(3);

/// The limits of an island.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The island closes at this replica staleness.
    pub copy_age_max: Duration,
    /// The island closes at this many spooled events.
    pub spooled_max: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { copy_age_max: Duration::from_secs(24 * 60 * 60), spooled_max: 1_000_000 }
    }
}

#[derive(Clone)]
pub struct IslandMetrics {
    alone: IntGauge,
    ready: IntGauge,
    superseded: IntGauge,
    spooled: IntGauge,
    spool_limit: IntGauge,
    queue: IntGauge,
    events: IntCounter,
    incidents: IntCounter,
    pub late_hits: IntCounter,
}

impl IslandMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            alone: registry.gauge("portcullis_island_alone", "1 while a node with spools cannot reach a quorum.")?,
            ready: registry.gauge("portcullis_island_ready",
                "1 while this node's spools and replica are ready for offline operation.")?,
            superseded: registry.gauge("portcullis_island_superseded",
                "1 once this node has found a restored cluster, which it cannot join; replace the node.")?,
            spooled: registry.gauge("portcullis_island_spooled", "Spooled events not yet uploaded to the audit log.")?,
            spool_limit: registry.gauge("portcullis_island_spool_limit",
                "Spooled event count at which offline service stops; 0 without spools.")?,
            queue: registry.gauge("portcullis_island_queue", "Events waiting to be spooled; at most 8,192.")?,
            events: registry.counter("portcullis_island_events_total", "Events that were made durable in the spools.")?,
            incidents: registry.counter("portcullis_island_incidents_total",
                "Gaps and forks in this node's uploaded spools; alert on any increase.")?,
            late_hits: registry.counter("portcullis_late_hits_total",
                "Hits and other findings that lanes missed during an outage, as detected by this node; alert on any increase.")?,
        })
    }
}

/// An event on its way to the spools.
pub struct Waiting {
    draft: EventDraft,
    done: oneshot::Sender<Result<Receipt, Closed>>,
}

/// A decision in the spools.
pub(crate) struct SpooledDecision {
    pub event: Result<EventDraft, StorageError>,
    /// Whether its travellers' keys certainly find it. One that this node made before a restart may be of a release
    /// that wrote no such keys, and made no copies either.
    pub has_traveller_keys: bool,
}

/// An island's dependencies.
pub struct Dependencies {
    pub groups: Groups,
    pub pipeline: Pipeline,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    /// This node, as the caller in the island's own events.
    pub caller: Caller,
    pub limits: Limits,
    pub metrics: IslandMetrics,
}

/// A node's island mode. Clones share state.
#[derive(Clone)]
pub struct Island(Arc<Inner>);

struct Inner {
    dependencies: Dependencies,
    spools: Spools,
    neighbours: neighbours::Neighbours,
    queue: mpsc::Sender<Waiting>,
    /// Whether the island's last own event was "opened". Held while writing such an event.
    is_open: tokio::sync::Mutex<bool>,
    spooled: Notify,
    successor: std::sync::Mutex<Option<raft::restore::upload::Successor>>,
    /// The node of a restored cluster that was found last. Unlike `successor`, it stays set when an upload fails.
    restored_to: std::sync::Mutex<Option<model::base::ids::NodeId>>,
    started: Instant,
}

impl Island {
    /// Loads the spools from the devices that open. Pass the returned receiver to [`Island::keep_spooling`].
    pub async fn open(dependencies: Dependencies, devices: &[Arc<dyn Engine>]) -> (Self, mpsc::Receiver<Waiting>) {
        let unusable = |error: &StorageError| tracing::error!(%error, "a spool cannot be used");
        let devices = devices.iter().filter_map(|device| device.log().inspect_err(unusable).ok()).collect();
        let router = dependencies.groups.router();
        let spools = Spools::new(router.cluster(), router.me(), devices);
        spools.load(None).await;
        let (queue, waiting) = mpsc::channel(AUDIT_QUEUE_MAX);
        let island = Self(Arc::new(Inner {
            dependencies,
            spools,
            neighbours: Default::default(),
            queue,
            is_open: Default::default(),
            spooled: Notify::new(),
            successor: Default::default(),
            restored_to: Default::default(),
            started: Instant::now(),
        }));
        island.publish();
        (island, waiting)
    }

    /// How long the node has been cut off: the longest time without contact with any group that it uses. Records groups
    /// get an allowance of `RECORDS_GRACE`.
    pub fn isolated_for(&self) -> Duration {
        let of = |group: &Group| match group.id().is_records() {
            true if group.vouched_silence().is_some_and(|silent| silent <= RECORDS_GRACE) => Duration::ZERO,
            true => self.silent_for(group).saturating_sub(RECORDS_GRACE),
            false => self.silent_for(group),
        };
        self.0.dependencies.groups.in_use().map(of).max().unwrap_or_default()
    }

    /// Whether the directory is unreachable.
    pub fn lacks_the_directory(&self) -> bool {
        self.0
            .dependencies
            .groups
            .get(GroupId::Directory)
            .is_ok_and(|directory| self.silent_for(directory) >= ISLAND_AFTER)
    }

    fn silent_for(&self, group: &Group) -> Duration {
        group.watch_silence().unwrap_or_else(|| self.0.started.elapsed())
    }

    /// The node's mode for a port's officers.
    pub fn mode(&self, port: &PortId) -> Mode {
        match self.isolated_for() {
            alone if alone < ISLAND_AFTER => Mode::Connected,
            _ => self.mode_if_offline(port),
        }
    }

    /// The mode that the node would have for a port if it were offline.
    pub fn mode_if_offline(&self, port: &PortId) -> Mode {
        let directory = self.0.dependencies.groups.get(GroupId::Directory);
        // A read error is dropped here, because the group reports it itself.
        let permission =
            directory.and_then(|directory| directory.read(|state| state.authorisation(port))).ok().flatten();
        // Rescreening can trace missed changes only from the feature level of islands. An added group has that level
        // before it has any record, even if this replica does not show it yet.
        let can_be_rescreened = |group: &Group| {
            group.read(|state| state.level()).is_ok_and(|level| level.has(Feature::Islands)) || self.was_added(group)
        };
        let permission = permission.filter(|_| self.copied().all(can_be_rescreened));
        self.mode_until(permission.map(|permission| permission.until).unwrap_or_default())
    }

    /// The reason, if any, why the island is closed for all ports.
    pub fn closed(&self) -> Option<Closed> {
        match self.mode_until(UnixMillis(u64::MAX)) {
            Mode::Closed(closed) => Some(closed),
            Mode::Connected | Mode::Island => None,
        }
    }

    fn mode_until(&self, authorised_until: UnixMillis) -> Mode {
        let Dependencies { limits, groups, .. } = &self.0.dependencies;
        let (closed, newest_spooled) = {
            let standing = self.0.spools.standing();
            (standing.closed, standing.newest)
        };
        let (clock, age) = (self.latest_time(), self.copy_age());
        let outlook = Outlook {
            alone_ms: ALONE_MS,
            authorised_until,
            copy_at: age.map(|age| clock.max(newest_spooled).before(age.as_millis() as u64)).unwrap_or_default(),
            clock,
            newest_spooled,
            spools: closed.or((self.0.spools.occupied() >= limits.spooled_max).then_some(Closed::SpoolsFull)),
            ordered_closed: groups.router().was_removed(),
        };
        mode(&outlook, limits.copy_age_max.as_millis() as u64)
    }

    /// The later of cluster time and the wall clock. An offline node cannot tell a step of its wall clock from a
    /// suspension, so it assumes that the time has passed.
    fn latest_time(&self) -> UnixMillis {
        let clocks = self.0.dependencies.groups.router().guard().reading();
        clocks.time.max(clocks.wall)
    }

    /// The groups that an answer reads.
    fn copied(&self) -> impl Iterator<Item = &Group> {
        self.0.dependencies.groups.in_use().filter(|group| !matches!(group.id(), GroupId::Audit(_)))
    }

    /// Whether this records group was added after bootstrap.
    fn was_added(&self, group: &Group) -> bool {
        let routing = self.0.dependencies.groups.routing();
        group.id().is_records() && routing.is_ok_and(|routing| !routing.holdings().first.groups().contains(&group.id()))
    }

    /// An upper bound on the staleness of the replicas that are read; None if unknown.
    ///
    /// A node can learn that slots moved to a new group and be disconnected before it has a replica of it. That closes
    /// no port: answers omit the group and say so.
    pub fn copy_age(&self) -> Option<Duration> {
        self.copied().try_fold(Duration::ZERO, |oldest, group| match self.age_of(group) {
            Some(age) => Some(oldest.max(age)),
            None => self.was_added(group).then_some(oldest),
        })
    }

    /// An upper bound on a replica's staleness: from its leader or, if none was heard since the start, from the newest
    /// freshness mark that the replica has reached.
    pub fn age_of(&self, group: &Group) -> Option<Duration> {
        if planted(KnownBug::IslandLooksFresh) {
            return Some(Duration::ZERO);
        }
        if group.has_diverged() {
            return None;
        }
        group.watch_staleness().or_else(|| {
            let (applied, standing) = (group.machine().progress().borrow().applied, self.0.spools.standing());
            let reached =
                |mark: &&spools::Mark| mark.applied.get(&group.id().number()).is_some_and(|then| *then <= applied);
            let at = standing.marks.iter().rev().find(reached)?.at;
            let by_clock = Duration::from_millis(self.latest_time().max(standing.newest).since(at));
            Some(by_clock.max(self.0.started.elapsed()))
        })
    }

    /// The number of events awaiting upload, and its limit.
    pub fn spooled(&self) -> (u64, u64) {
        (self.0.spools.standing().waiting(), self.0.dependencies.limits.spooled_max)
    }

    /// Whether every group that delivers a decision has the feature level for it.
    pub(crate) fn records_decisions(&self) -> bool {
        let is_ready = |group: &Group| {
            group.read(|state| state.level()).is_ok_and(|level| level.has(Feature::OfflineDecisions))
                || self.was_added(group)
        };
        self.0.dependencies.groups.get(FIRST).is_ok_and(is_ready) && self.copied().all(is_ready)
    }

    /// How many of the events that await upload are decisions.
    pub fn decisions_spooled(&self) -> u64 {
        self.0.spools.decisions().count()
    }

    /// The spooled and kept decisions with a token, newest first.
    pub(crate) async fn decisions(&self, token: Token, limit: usize) -> Vec<SpooledDecision> {
        let spools = &self.0.spools;
        let sequences = spools.decisions().newest(token, limit);
        let mut decisions = Vec::new();
        for sequence in sequences {
            let is_own = spools.decisions().is_own(sequence);
            let has_traveller_keys = !is_own || spools.standing().is_new(sequence);
            let event = spools.event(sequence).await.transpose();
            decisions.extend(event.map(|event| SpooledDecision { event, has_traveller_keys }));
        }
        decisions
    }

    /// Whether a waiting or kept event is unreadable in both spools. It may have been any decision.
    pub(crate) fn has_lost_event(&self) -> bool {
        self.0.spools.standing().has_lost_event()
    }

    /// Makes an event durable in both spools. The receipt is its position in the chain.
    pub async fn record(&self, draft: EventDraft) -> Result<Receipt, AuditError> {
        let (occupied, limit) = (self.0.spools.occupied(), self.0.dependencies.limits.spooled_max);
        // Repeated refusals must not fill the spools that the lanes need.
        let is_refusal = matches!(draft.header.verdict(), Some(Verdict::Refused | Verdict::Failed));
        if occupied >= if is_refusal { limit / 2 } else { limit } {
            return Err(AuditError::Closed(Closed::SpoolsFull));
        }
        let (done, receipt) = oneshot::channel();
        self.0.queue.try_send(Waiting { draft, done }).map_err(|_| AuditError::Full)?;
        let receipt = receipt.await.map_err(|_| AuditError::Unavailable("the node is stopping".into()))?;
        receipt.map_err(AuditError::Closed)
    }

    /// Publishes the island's state to metrics and peers, and returns why it is closed, if it is.
    pub fn publish(&self) -> Option<Closed> {
        let Dependencies { groups, metrics, limits, .. } = &self.0.dependencies;
        metrics.spool_limit.set(limits.spooled_max as i64);
        let ((spooled, _), closed) = (self.spooled(), self.closed());
        let ready = closed.is_none();
        groups.router().present(|presence| (presence.has_spools, presence.spooled) = (ready, spooled));
        metrics.spooled.set(spooled as i64);
        metrics.ready.set(i64::from(ready));
        metrics.alone.set(i64::from(self.isolated_for() >= ISLAND_AFTER));
        closed
    }
}
