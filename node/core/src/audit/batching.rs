//! Turns events into log entries (decision 39). An event that is alone is appended by its own request, without a timer
//! or another task. Events that overlap go through a queue, and share the cost of replication.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::FutureExt;
use model::audit::event::{EventDraft, ReleasedBy};
use model::audit::merkle::Hash;
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{AUDIT_BATCH_MAX, AUDIT_LINGER_MS, AUDIT_QUEUE_MAX, COMMAND_BYTES_MAX};
use prometheus::IntGauge;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::home::Home;
use super::pipeline::{AuditError, Kept, Receipt};
use crate::runtime::env::BoxFuture;
use crate::runtime::steps::{Step, Steps};

/// The maximum batching delay.
const LINGER_MAX: Duration = Duration::from_millis(15);
/// After this long an entry no longer blocks the next one: it may be stuck at a lost leader.
const ENTRY_WAIT_MAX: Duration = Duration::from_millis(500);
/// A port that is at least this far from the core has up to [`DISTANT_ENTRIES_MAX`] entries in flight.
const DISTANT: Duration = Duration::from_millis(10);
const DISTANT_ENTRIES_MAX: usize = 8;
/// A longer pause between events counts as this long, so that the mean follows a burst quickly.
const GAP_MAX: Duration = Duration::from_millis(100);

type Appended = Result<(GroupId, Vec<Hash>), AuditError>;

struct Waiting {
    draft: EventDraft,
    bytes: usize,
    /// The event's maximum batching delay.
    max_delay: Duration,
    done: oneshot::Sender<Result<Kept, AuditError>>,
}

/// How busy the node is with events.
struct Load {
    /// Events that are not yet in the log.
    pending: usize,
    /// Whether the last event overlapped with another.
    has_overlapped: bool,
    last: Instant,
    /// The moving mean of the time between events.
    gap: Duration,
}

impl Load {
    fn idle() -> Self {
        Self { pending: 0, has_overlapped: false, last: Instant::now(), gap: GAP_MAX }
    }

    /// Counts an event whose response took `took`. Returns its batching delay, or None to append it directly.
    fn arrive(&mut self, now: Instant, took: Duration) -> Option<Duration> {
        self.gap = (self.gap * 7 + now.saturating_duration_since(self.last).min(GAP_MAX)) / 8;
        (self.pending, self.last) = (self.pending + 1, now);
        // A delay of a tenth of the response time goes unnoticed. It is only useful if it exceeds a timer tick
        // and another event is likely to arrive during it.
        let tenth = (took / 10).min(LINGER_MAX);
        let is_worth_delay = tenth >= Duration::from_millis(AUDIT_LINGER_MS) && self.gap < tenth * 4;
        // A client's batch sends its rows in concurrent bursts, so the event after an overlap is queued too. If the
        // first event of each burst were appended directly, every burst would take two log entries.
        let follows_overlap = std::mem::replace(&mut self.has_overlapped, self.pending > 1);
        (is_worth_delay || self.has_overlapped || follows_overlap).then_some(if is_worth_delay {
            tenth
        } else {
            Duration::ZERO
        })
    }
}

/// Appends a node's events. Its worker ends when it is dropped.
pub(super) struct Batcher {
    home: Arc<Home>,
    queue: mpsc::Sender<Waiting>,
    load: Arc<Mutex<Load>>,
    runtime: Handle,
}

/// A guard that keeps an event counted in [`Load::pending`] until it is dropped.
struct Pending(Arc<Mutex<Load>>);

impl Drop for Pending {
    fn drop(&mut self) {
        lock(&self.0).pending -= 1;
    }
}

fn lock(load: &Mutex<Load>) -> MutexGuard<'_, Load> {
    load.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Batcher {
    pub fn start(home: Home, queued: IntGauge) -> Self {
        let (home, (queue, waiting)) = (Arc::new(home), mpsc::channel(AUDIT_QUEUE_MAX));
        tokio::spawn(worker(home.clone(), waiting, queued));
        let load = Arc::new(Mutex::new(Load::idle()));
        Self { home, queue, load, runtime: Handle::current() }
    }

    /// Makes an event durable, even if the caller stops waiting.
    pub async fn append(&self, draft: EventDraft, steps: &Steps) -> Result<Kept, AuditError> {
        let took = Duration::from_micros(draft.header.circumstances.as_ref().map_or(0, |it| it.micros));
        let max_delay = lock(&self.load).arrive(Instant::now(), took);
        let pending = Pending(self.load.clone());
        let Some(max_delay) = max_delay else {
            let (home, drafts) = (self.home.clone(), vec![draft]);
            let append = async move {
                // The event counts as pending until the append ends, so at most one direct append outlives its request.
                let _pending = pending;
                home.append(drafts).await
            };
            let append = FinishOnDrop { future: Some(append.boxed()), runtime: &self.runtime };
            steps.reached(Step::Queued);
            return result_of_event(&append.await, 0);
        };
        let (bytes, (done, result)) = (draft.weight(), oneshot::channel());
        self.queue.try_send(Waiting { draft, bytes, max_delay, done }).map_err(|_| AuditError::Full)?;
        steps.reached(Step::Queued);
        result.await.unwrap_or_else(|_| Err(AuditError::Unavailable("the node is stopping".into())))
    }
}

/// A future that continues as a spawned task if it is dropped before completion.
struct FinishOnDrop<'a, T: Send + 'static> {
    future: Option<BoxFuture<'static, T>>,
    runtime: &'a Handle,
}

impl<T: Send + 'static> Future for FinishOnDrop<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        // Take the future out while it is polled, so that one which panics is not resumed.
        let Some(mut future) = self.future.take() else { return Poll::Pending };
        let polled = future.as_mut().poll(context);
        self.future = polled.is_pending().then_some(future);
        polled
    }
}

impl<T: Send + 'static> Drop for FinishOnDrop<'_, T> {
    fn drop(&mut self) {
        if let Some(future) = self.future.take() {
            self.runtime.spawn(future);
        }
    }
}

/// The result for one event of an entry.
fn result_of_event(appended: &Appended, at: usize) -> Result<Kept, AuditError> {
    let (group, leaves) = appended.as_ref().map_err(AuditError::clone)?;
    let too_few = || AuditError::Unavailable("the audit log answered with too few leaves".into());
    Ok(Kept { receipt: Receipt(*leaves.get(at).ok_or_else(too_few)?), by: ReleasedBy::Quorum, group: *group })
}

/// Takes the entry in flight that the next one must wait for, if any. That is the previous one, except at a distant port,
/// where the wait would add up to a round trip to every answer.
fn blocking_entry(under_way: &mut VecDeque<JoinHandle<()>>, round_trip: Duration) -> Option<JoinHandle<()>> {
    under_way.retain(|entry| !entry.is_finished());
    let entries_max = if round_trip >= DISTANT { DISTANT_ENTRIES_MAX } else { 1 };
    if under_way.len() >= entries_max { under_way.pop_front() } else { None }
}

/// Waits for an earlier entry, up to its time limit. Returns whether it was still in flight.
async fn wait_for_entry(entry: Option<JoinHandle<()>>) -> bool {
    let Some(entry) = entry.filter(|entry| !entry.is_finished()) else { return false };
    // The result is ignored here, because the entry sends it to its own waiters.
    drop(tokio::time::timeout(ENTRY_WAIT_MAX, entry).await);
    true
}

/// Adds queued events to a batch until it is full. Returns whether it is; an event that did not fit is left in `overflow`.
fn fill(batch: &mut Vec<Waiting>, waiting: &mut mpsc::Receiver<Waiting>, overflow: &mut Option<Waiting>) -> bool {
    let mut bytes: usize = batch.iter().map(|one| one.bytes).sum();
    while batch.len() < AUDIT_BATCH_MAX {
        let Ok(next) = waiting.try_recv() else { return false };
        bytes += next.bytes;
        if bytes > COMMAND_BYTES_MAX / 2 {
            *overflow = Some(next);
            break;
        }
        batch.push(next);
    }
    true
}

/// Gathers a batch. It sleeps through the delay, so that the events that arrive meanwhile wake no task.
async fn gather(
    first: Waiting,
    delay: Duration,
    waiting: &mut mpsc::Receiver<Waiting>,
    overflow: &mut Option<Waiting>,
) -> Vec<Waiting> {
    let mut batch = Vec::with_capacity(1 + waiting.len().min(AUDIT_BATCH_MAX));
    batch.push(first);
    if !fill(&mut batch, waiting, overflow) && !delay.is_zero() {
        tokio::time::sleep(delay).await;
        fill(&mut batch, waiting, overflow);
    }
    batch
}

async fn worker(home: Arc<Home>, mut waiting: mpsc::Receiver<Waiting>, queued: IntGauge) {
    // Events that arrive while an entry blocks the queue form the next batch.
    let mut under_way = VecDeque::new();
    let mut overflow: Option<Waiting> = None;
    loop {
        let first = match overflow.take() {
            Some(first) => first,
            None => match waiting.recv().await {
                Some(first) => first,
                None => return,
            },
        };
        let blocking = blocking_entry(&mut under_way, home.groups.round_trip_to_core());
        // A single overlapping event does not mean that more will follow.
        let busy = wait_for_entry(blocking).await && !waiting.is_empty();
        let delay = first.max_delay.max(Duration::from_millis(if busy { AUDIT_LINGER_MS } else { 0 }));
        let batch = gather(first, delay, &mut waiting, &mut overflow).await;
        queued.set(waiting.len() as i64);
        under_way.push_back(tokio::spawn(write(home.clone(), batch).boxed()));
    }
}

async fn write(home: Arc<Home>, batch: Vec<Waiting>) {
    let (drafts, callers): (Vec<_>, Vec<_>) = batch.into_iter().map(|one| (one.draft, one.done)).unzip();
    let mut appended = home.append(drafts).await;
    if planted(KnownBug::ReceiptsMixedUp)
        && let Ok((_, leaves)) = &mut appended
    {
        leaves.reverse();
    }
    for (at, done) in callers.into_iter().enumerate() {
        // The caller may be gone; the event is kept anyway.
        drop(done.send(result_of_event(&appended, at)));
    }
}

#[cfg(test)]
mod tests {
    use model::audit::event::{EventHeader, EventKind};
    use model::base::caller::Caller;
    use model::base::ids::{AgencyId, NodeId, PortId, Purpose, RequestId, UserId};
    use model::base::time::UnixMillis;
    use model::keys::seal::Sealed;

    use super::*;

    fn waiting(bytes: usize) -> Waiting {
        let caller = Caller {
            user: UserId::new("officer").expect("code"),
            agency: AgencyId::new("CBP").expect("code"),
            port: PortId::new("2404").expect("code"),
            purpose: Purpose::new("primary").expect("code"),
            node: NodeId(1),
        };
        let header = EventHeader::new(EventKind::Query, RequestId([1; 16]), &caller, UnixMillis(1));
        let payload = Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: Vec::new() };
        let draft = EventDraft { header, payload, tokens: Vec::new() };
        Waiting { draft, bytes, max_delay: Duration::ZERO, done: oneshot::channel().0 }
    }

    #[test]
    fn only_frequent_events_are_delayed_and_only_overlapping_ones_are_queued() {
        let ms = Duration::from_millis;
        let settled = |gap: Duration, took: Duration, others: usize| {
            let mut load = Load::idle();
            let arrivals = (0..100).map(|_| {
                load.pending = others;
                load.arrive(load.last + gap, took)
            });
            arrivals.collect::<Vec<_>>()[99]
        };
        assert_eq!([settled(ms(20), ms(3), 0), settled(ms(20), ms(40), 0), settled(ms(1), ms(3), 0)], [None; 3]);
        assert_eq!(settled(ms(20), ms(40), 1), Some(Duration::ZERO));
        assert_eq!([settled(ms(1), ms(40), 0), settled(ms(1), ms(900), 5)], [Some(ms(4)), Some(LINGER_MAX)]);
    }

    #[test]
    fn after_an_overlap_the_next_event_is_queued_without_delay_so_that_a_wave_stays_together() {
        let mut load = Load::idle();
        let delays = [0, 1, 0, 1, 0, 0].map(|others| {
            load.pending = others;
            load.arrive(load.last + Duration::from_millis(5), Duration::from_millis(5))
        });
        let queued = Some(Duration::ZERO);
        assert_eq!(delays, [None, queued, queued, queued, queued, None]);
    }

    #[tokio::test]
    async fn an_append_whose_caller_has_gone_still_ends() {
        let ((go, gone), (end, ended)) = (oneshot::channel::<()>(), oneshot::channel());
        let future = async move { end.send(gone.await.is_ok()).is_ok() }.boxed();
        assert_eq!(FinishOnDrop { future: Some(future), runtime: &Handle::current() }.now_or_never(), None);
        go.send(()).expect("the future is still running");
        assert_eq!(ended.await, Ok(true));
    }

    #[tokio::test]
    async fn a_stuck_entry_delays_the_next_only_briefly() {
        assert!(!wait_for_entry(None).await);
        let hangs = wait_for_entry(Some(tokio::spawn(std::future::pending())));
        assert!(tokio::time::timeout(Duration::from_secs(60), hangs).await.expect("the wait times out"));
        let done = tokio::spawn(async {});
        while !done.is_finished() {
            tokio::task::yield_now().await;
        }
        assert!(!wait_for_entry(Some(done)).await);
    }

    #[tokio::test]
    async fn only_a_distant_port_has_several_entries_in_flight() {
        let is_blocked = |entries: usize, round_trip: Duration| {
            let mut under_way = VecDeque::from_iter((0..entries).map(|_| tokio::spawn(std::future::pending::<()>())));
            blocking_entry(&mut under_way, round_trip).is_some()
        };
        assert_eq!([0, 1].map(|entries| is_blocked(entries, Duration::ZERO)), [false, true]);
        assert_eq!([1, 7, 8].map(|entries| is_blocked(entries, DISTANT)), [false, false, true]);
    }

    #[tokio::test]
    async fn a_batch_waits_for_a_timer_only_if_it_has_a_delay_and_room() {
        let ((queue, mut queued), mut overflow) = (mpsc::channel(2), None);
        let send = |bytes| assert!(queue.try_send(waiting(bytes)).is_ok());
        send(1);
        let at_once = gather(waiting(1), Duration::ZERO, &mut queued, &mut overflow).now_or_never();
        assert_eq!(at_once.map(|batch| batch.len()), Some(2));
        let delayed = gather(waiting(1), Duration::from_millis(20), &mut queued, &mut overflow);
        let (batch, ()) = tokio::join!(delayed, async { send(1) });
        assert_eq!(batch.len(), 2);
        send(COMMAND_BYTES_MAX / 2);
        let full = gather(waiting(1), Duration::from_secs(60), &mut queued, &mut overflow).now_or_never();
        assert_eq!((full.map(|batch| batch.len()), overflow.is_some()), (Some(1), true));
    }
}
