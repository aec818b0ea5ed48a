//! Concurrency permits: runs the rules of [`Line`] on the runtime's clock, and returns each permit however its request
//! ends.

use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use model::access::admission::{Entry, Limit, Line, Nanos, Priority};
use prometheus::{Gauge, IntGauge};
use raft::metrics::Registry;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use super::Admitted;
use super::admission::{lock, nanos};

/// Faster lane responses are rounded up to this. A doubling of a few milliseconds is jitter, and no reason to throttle
/// subject queries.
const LATENCY_FLOOR: Duration = Duration::from_millis(8);
/// A lane response that takes this long is late: it has used half of the time after which a lane defers its reads.
const LATE_FROM: Duration = Duration::from_millis(500);
/// How long lanes count as late after the last one that was.
const LATE_FOR: Duration = Duration::from_secs(2);

type Queues = Line<oneshot::Sender<bool>>;
type ByPriority = [IntGauge; Priority::ALL.len()];

/// The gauges of all permits of a node.
#[derive(Clone)]
pub(super) struct PermitMetrics {
    pub waiting: ByPriority,
    pub in_service: ByPriority,
    pub parked: ByPriority,
    pub places: IntGauge,
    pub pause: Gauge,
}

impl PermitMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let by_priority = |name: &str, help: &str| -> prometheus::Result<ByPriority> {
            let gauges = registry.gauge_vec(name, help, &["priority"])?;
            Ok(Priority::ALL.map(|priority| gauges.with_label_values(&[priority.code()])))
        };
        Ok(Self {
            waiting: by_priority(
                "portcullis_admission_waiting",
                "Requests waiting for a concurrency permit; at most 1,024 per priority.",
            )?,
            in_service: by_priority("portcullis_admission_in_service", "Requests holding a concurrency permit.")?,
            parked: by_priority(
                "portcullis_admission_parked",
                "Requests that have released their permit while they wait for a quorum.",
            )?,
            places: registry.gauge("portcullis_admission_places",
                "Current concurrency limit for queries, reads and batches.")?,
            pause: registry.float_gauge("portcullis_admission_pause_seconds",
                "Delay in seconds between subject queries, reads or batch rows to protect lane latency; at most 0.125.")?,
        })
    }
}

/// One pool of permits.
pub(super) struct Permits {
    began: Instant,
    line: Mutex<Queues>,
    /// When a primary request last found no free permit, or was answered late.
    lane_late_at: Mutex<Option<Instant>>,
    metrics: PermitMetrics,
}

impl Permits {
    pub fn new(limit: Limit, metrics: PermitMetrics) -> Arc<Self> {
        Arc::new(Self {
            began: Instant::now(),
            line: Mutex::new(Line::new(limit)),
            lane_late_at: Mutex::default(),
            metrics,
        })
    }

    /// Sets the gauges before the first request.
    pub fn init_gauges(&self, priority: Priority) {
        self.set_gauges(priority, &lock(&self.line), 0);
    }

    pub fn are_lanes_late(&self, now: Instant) -> bool {
        lock(&self.lane_late_at).is_some_and(|at| now.saturating_duration_since(at) < LATE_FOR)
    }

    fn note_late(&self, priority: Priority) {
        if priority == Priority::Primary {
            *lock(&self.lane_late_at) = Some(Instant::now());
        }
    }

    /// Waits for a permit, without a time limit if none is given. None if the request is refused.
    pub async fn acquire(self: &Arc<Self>, priority: Priority, within: Option<Duration>) -> Option<Permit> {
        let mut turn = None;
        let entry = self.change(priority, |line, now| {
            line.enter(priority, within.is_some(), now, || {
                let (call, called) = oneshot::channel();
                turn = Some(called);
                call
            })
        });
        if entry != Entry::In {
            self.note_late(priority);
        }
        let is_admitted = match (entry, turn) {
            (Entry::Waits(ticket), Some(turn)) => {
                let mut queued = Queued { permits: self, priority, ticket, turn, has_reply: false };
                let called = match within {
                    Some(within) => tokio::time::timeout(within, &mut queued.turn).await.ok()?,
                    None => (&mut queued.turn).await,
                };
                queued.has_reply = true;
                called.unwrap_or(false)
            }
            (entry, _) => entry == Entry::In,
        };
        is_admitted.then(|| {
            let (since, took, waits) = (Instant::now(), OnceLock::new(), Mutex::default());
            Permit {
                held: Some(Arc::new(Held { permits: self.clone(), priority, since, took, waits })),
                _exchange: None,
            }
        })
    }

    /// Updates the queue, and then wakes every request whose wait is over.
    fn change<T>(self: &Arc<Self>, priority: Priority, change: impl FnOnce(&mut Queues, Nanos) -> T) -> T {
        let mut line = lock(&self.line);
        let now = nanos(self.began.elapsed());
        let result = change(&mut line, now);
        while let Some(called) = line.next(now) {
            if called.waiter.send(called.admitted).is_err() && called.admitted {
                line.leave(called.priority, None, now);
            }
            self.set_gauges(called.priority, &line, now);
        }
        self.set_gauges(priority, &line, now);
        if let Some(wait) = line.alarm(now) {
            self.wake_at(now + wait);
        }
        result
    }

    fn wake_at(self: &Arc<Self>, time: Nanos) {
        // Without a runtime the node has stopped, and nobody waits.
        let Ok(runtime) = Handle::try_current() else { return };
        let permits = self.clone();
        runtime.spawn(async move {
            tokio::time::sleep_until(permits.began + Duration::from_nanos(time)).await;
            permits.change(Priority::Batch, |_, _| ());
        });
    }

    fn set_gauges(&self, priority: Priority, line: &Queues, now: Nanos) {
        let ((in_service, waiting), at) = (line.count(priority), priority as usize);
        self.metrics.in_service[at].set(in_service as i64);
        self.metrics.waiting[at].set(waiting as i64);
        self.metrics.parked[at].set(line.parked(priority) as i64);
        if priority >= Priority::Primary {
            self.metrics.places.set(line.places() as i64);
            self.metrics.pause.set(Duration::from_nanos(line.pause(now)).as_secs_f64());
        }
    }
}

/// A request in a queue.
struct Queued<'a> {
    permits: &'a Arc<Permits>,
    priority: Priority,
    ticket: u64,
    turn: oneshot::Receiver<bool>,
    has_reply: bool,
}

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        if self.has_reply {
            return;
        }
        let (priority, ticket, turn) = (self.priority, self.ticket, &mut self.turn);
        self.permits.change(priority, |line, now| {
            // The permit may have been granted just as the wait ended.
            if !line.give_up(priority, ticket) && turn.try_recv() == Ok(true) {
                line.leave(priority, None, now);
            }
        });
    }
}

/// A permit, held until this is dropped.
pub struct Permit {
    held: Option<Arc<Held>>,
    /// A gateway's call holds this permit, from a separate pool, instead of `held`.
    _exchange: Option<OwnedSemaphorePermit>,
}

pub(super) struct Held {
    permits: Arc<Permits>,
    priority: Priority,
    since: Instant,
    /// The latency sample. Set only if the request was a primary or secondary query, and was answered.
    took: OnceLock<Duration>,
    waits: Mutex<Waits>,
}

/// The quorum waits of one request, which may overlap.
#[derive(Default)]
struct Waits {
    count: usize,
    is_parked: bool,
}

impl Permit {
    pub(super) fn of_exchange(permit: OwnedSemaphorePermit) -> Self {
        Self { held: None, _exchange: Some(permit) }
    }

    /// Samples the latency of an answered query, minus `delay`, a fixed wait that does not indicate load. Only primary
    /// and secondary queries are sampled.
    pub fn answered(&self, delay: Duration) {
        self.held.iter().for_each(|held| held.sample(delay));
    }
}

impl Held {
    fn sample(&self, delay: Duration) {
        if matches!(self.priority, Priority::Primary | Priority::Secondary) {
            self.took.get_or_init(|| self.since.elapsed().saturating_sub(delay).max(LATENCY_FLOOR));
        }
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if self.took.get().is_some_and(|took| *took >= LATE_FROM) {
            self.permits.note_late(self.priority);
        }
        let took = self.took.get().copied().map(nanos);
        self.permits.change(self.priority, |line, now| line.leave(self.priority, took, now));
    }
}

/// A wait for a quorum. The request has its permit back when this is dropped.
#[must_use]
pub struct Parked(Option<Arc<Held>>);

impl Drop for Parked {
    fn drop(&mut self) {
        let Some(held) = &self.0 else { return };
        let mut waits = lock(&held.waits);
        waits.count -= 1;
        if waits.count == 0 && waits.is_parked {
            held.permits.change(held.priority, |line, _| line.resume(held.priority));
        }
    }
}

impl Admitted {
    /// Names the permit that [`Self::park`] releases.
    pub fn hold(&mut self, granted: &Permit) {
        self.permit = granted.held.as_ref().map_or_else(Weak::new, Arc::downgrade);
    }

    /// The priority of the request's permit; the lowest if it has none.
    pub(crate) fn permit_priority(&self) -> Priority {
        self.permit.upgrade().map_or(Priority::Batch, |held| held.priority)
    }

    /// Samples the request's latency now, because it next waits for another system, which does not indicate load.
    pub(crate) fn end_load_sample(&self) {
        self.permit.upgrade().iter().for_each(|held| held.sample(Duration::ZERO));
    }

    /// Lets others use the request's permit while it waits for a quorum.
    pub fn park(&self) -> Parked {
        Parked(self.permit.upgrade().inspect(|held| {
            let mut waits = lock(&held.waits);
            waits.count += 1;
            if waits.count == 1 {
                waits.is_parked = held.permits.change(held.priority, |line, _| line.park(held.priority));
            }
        }))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn one_permit() -> Arc<Permits> {
        Permits::new(Limit::fixed(1), PermitMetrics::new(&Registry::default()).expect("registers"))
    }

    #[tokio::test]
    async fn lanes_are_late_for_a_while_after_one_finds_no_permit() {
        let (permits, begun) = (one_permit(), Instant::now());
        let _held = permits.acquire(Priority::Primary, None).await.expect("free");
        assert!(permits.acquire(Priority::Batch, None).now_or_never().is_none());
        assert!(!permits.are_lanes_late(begun), "a waiting batch does not count");
        assert!(permits.acquire(Priority::Primary, None).now_or_never().is_none());
        assert!(permits.are_lanes_late(begun));
        assert!(!permits.are_lanes_late(Instant::now() + LATE_FOR));
    }

    #[tokio::test]
    async fn lanes_are_late_after_a_slow_answer() {
        for (took, is_late) in [(LATE_FROM / 2, false), (LATE_FROM, true)] {
            let (permits, begun) = (one_permit(), Instant::now());
            let permit = permits.acquire(Priority::Primary, None).await.expect("free");
            permit.held.as_ref().expect("held").took.set(took).expect("not sampled yet");
            drop(permit);
            assert_eq!(permits.are_lanes_late(begun), is_late, "{took:?}");
        }
    }
}
