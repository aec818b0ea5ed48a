//! Makes audit events durable, batching many into one log entry. A single event is written at once. Under load each
//! waits up to a tenth of its answer's latency, to share the cost of replication.

use std::sync::Arc;
use std::time::Duration;

use model::audit::disclosure::ledger::ways;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, ReleasedBy};
use model::audit::groups::FIRST;
use model::audit::merkle::Hash;
use model::audit::review::ReviewMark;
use model::audit::subject::subjects;
use model::base::codec;
use model::base::ids::{GroupId, PortId, to_hex};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{AUDIT_BATCH_MAX, AUDIT_LINGER_MS, AUDIT_QUEUE_MAX, COMMAND_BYTES_MAX};
use model::base::time::{Entropy, UnixMillis};
use model::cluster::island::Mode;
use prometheus::{Histogram, HistogramOpts, IntCounter, IntGauge};
use raft::groups::Groups;
use raft::metrics::{Registry, SECONDS};
use sha2::{Digest, Sha256};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::home::Home;
use super::released::{Answer, Released, Unreleased};
use crate::audit::island::Island;
use crate::keys::Keys;
pub use crate::runtime::error::AuditError;
use crate::runtime::steps::{Step, Steps};

/// The maximum batching delay.
const LINGER_MAX: Duration = Duration::from_millis(15);
/// After this long an entry no longer blocks the next one: it may be stuck at a lost leader.
const ALONE_MAX: Duration = Duration::from_millis(500);

/// Identifies a stored event by its leaf hash or its position in an island's chain. Opaque and of fixed length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Receipt(pub Hash);

impl std::fmt::Display for Receipt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&to_hex(&self.0))
    }
}

/// Proof that an event is durable.
#[derive(Debug, Clone, Copy)]
pub struct Kept {
    pub receipt: Receipt,
    pub by: ReleasedBy,
    /// The group whose log has it, or will get it from the spools.
    pub group: GroupId,
}

impl Kept {
    fn spooled(receipt: Receipt) -> Self {
        Self { receipt, by: ReleasedBy::Spool, group: FIRST }
    }
}

/// Where an event is made durable.
#[derive(Clone, Copy)]
pub enum AuditDestination<'a> {
    Quorum,
    Spools(&'a Island),
    /// The quorum, and also the spools if it takes longer than this and the port's island may open. This covers queries
    /// in flight when a link fails, and links that work in one direction only.
    Either(&'a Island, &'a PortId, Duration),
}

/// Metrics of the pipeline.
#[derive(Clone)]
pub struct AuditMetrics {
    queue: IntGauge,
    events: IntCounter,
    diverted: IntCounter,
    seconds: Histogram,
}

impl AuditMetrics {
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let options = HistogramOpts::new(
            "portcullis_audit_release_seconds",
            "Time a response waits for its audit event to become durable.",
        );
        let metrics = Self {
            queue: IntGauge::new("portcullis_audit_queue", "Events waiting to be appended to the audit log.")?,
            events: IntCounter::new("portcullis_audit_events_total", "Response audit events made durable.")?,
            diverted: IntCounter::new(
                "portcullis_audit_diverted_total",
                "Events sent to another audit group because this node's group was unavailable or refused them.",
            )?,
            seconds: Histogram::with_opts(options.buckets(SECONDS.to_vec()))?,
        };
        registry.register(Box::new(metrics.queue.clone()))?;
        registry.register(Box::new(metrics.events.clone()))?;
        registry.register(Box::new(metrics.diverted.clone()))?;
        registry.register(Box::new(metrics.seconds.clone()))?;
        Ok(metrics)
    }
}

struct Waiting {
    draft: EventDraft,
    bytes: usize,
    /// Its maximum batching delay.
    patience: Duration,
    done: oneshot::Sender<Result<Kept, AuditError>>,
}

/// Makes audit events durable and releases their answers.
#[derive(Clone)]
pub struct Pipeline {
    queue: mpsc::Sender<Waiting>,
    keys: Keys,
    entropy: Arc<dyn Entropy>,
    steps: Steps,
    metrics: AuditMetrics,
}

impl Pipeline {
    /// Starts the worker. It ends when the last pipeline is dropped.
    pub fn start(
        (groups, region): (Groups, String),
        keys: Keys,
        (entropy, steps): (Arc<dyn Entropy>, Steps),
        metrics: AuditMetrics,
    ) -> Self {
        let (queue, waiting) = mpsc::channel(AUDIT_QUEUE_MAX);
        let home = Home {
            groups,
            region,
            diverted: metrics.diverted.clone(),
            order: Default::default(),
            turn: Default::default(),
        };
        tokio::spawn(worker(Arc::new(home), waiting, metrics.clone()));
        Self { queue, keys, entropy, steps, metrics }
    }

    /// Encrypts a payload into an event.
    pub fn draft(&self, header: EventHeader, payload: &EventPayload) -> Result<EventDraft, AuditError> {
        let sealed = self.keys.seal_event(header.id, &payload.to_cbor());
        let ring = self.keys.ring();
        let subjects = subjects(payload, UnixMillis(header.at_ms));
        let entries = ways(header.id, payload);
        let tokens = subjects.iter().map(|subject| ring.asked(subject));
        let review =
            ReviewMark::all(payload).next().map(|it| ring.position(&ReviewMark::list(&header.agency, &it.port)));
        let tokens = tokens.chain(entries.iter().map(|way| ring.disclosed(way))).chain(review).collect();
        Ok(EventDraft { header, payload: sealed.map_err(|error| AuditError::Seal(error.to_string()))?, tokens })
    }

    /// Makes an event durable by the quorum.
    pub async fn record(&self, header: EventHeader, payload: &EventPayload) -> Result<Receipt, AuditError> {
        Ok(self.by_quorum(self.draft(header, payload)?).await?.receipt)
    }

    /// Makes an event durable, and returns where it is stored.
    #[doc(hidden)]
    pub async fn keep(
        &self,
        keeping: AuditDestination<'_>,
        mut header: EventHeader,
        payload: &EventPayload,
    ) -> Result<Kept, AuditError> {
        match keeping {
            AuditDestination::Quorum => self.by_quorum(self.draft(header, payload)?).await,
            AuditDestination::Spools(island) => {
                header.released_by = ReleasedBy::Spool.number();
                island.record(self.draft(header, payload)?).await.map(Kept::spooled)
            }
            AuditDestination::Either(island, port, patience) => {
                // Use the same event on both paths, so that two leaves are recognised as one event.
                let draft = self.draft(header, payload)?;
                let mut by_quorum = std::pin::pin!(self.by_quorum(draft.clone()));
                match tokio::time::timeout(patience, &mut by_quorum).await {
                    Ok(kept) => kept,
                    Err(_) if island.mode_alone(port) == Mode::Island => match island.record(draft).await {
                        Ok(receipt) => Ok(Kept::spooled(receipt)),
                        Err(_) => by_quorum.await,
                    },
                    Err(_) => by_quorum.await,
                }
            }
        }
    }

    pub(crate) async fn by_quorum(&self, draft: EventDraft) -> Result<Kept, AuditError> {
        let begun = Instant::now();
        let bytes = codec::encode(&draft).map_err(|error| AuditError::Seal(error.to_string()))?.len();
        let (done, kept) = oneshot::channel();
        self.steps.reached(Step::Drafted);
        let patience = patience(draft.header.circumstances.as_ref().map_or(0, |it| it.micros));
        self.queue.try_send(Waiting { draft, bytes, patience, done }).map_err(|_| AuditError::Full)?;
        self.steps.reached(Step::Queued);
        let kept = kept.await.unwrap_or_else(|_| Err(AuditError::Unavailable("the node is stopping".into())))?;
        self.metrics.seconds.observe(begun.elapsed().as_secs_f64());
        Ok(kept)
    }

    /// Makes an answer's event durable and releases the answer.
    #[doc(hidden)]
    pub async fn release<T: Answer>(
        &self,
        keeping: AuditDestination<'_>,
        mut answer: Unreleased<T>,
    ) -> Result<Released<T>, AuditError> {
        let nonce = self.entropy.sixteen();
        answer.body.use_plain_wording();
        let body = answer.body.encode_to_vec();
        let digest = digest_of(nonce, &body);
        // The size of an answer about misuse would reveal to every reader of the log that there is some.
        if let Some(circumstances) = &mut answer.header.circumstances
            && answer.header.kind != EventKind::FindingsRead.number()
        {
            circumstances.bytes = body.len() as u64;
        }
        answer.header.answer = Some(digest);
        answer.encoded = Some(body);
        answer.payload.nonce = Some(nonce);
        if planted(KnownBug::AuditAfterRelease) {
            let (pipeline, header, payload) = (self.clone(), answer.header.clone(), answer.payload.clone());
            tokio::spawn(async move { pipeline.record(header, &payload).await });
            return Ok(answer.release(Kept { receipt: Receipt(digest), by: ReleasedBy::Quorum, group: FIRST }));
        }
        let kept = self.keep(keeping, answer.header.clone(), &answer.payload).await?;
        self.steps.reached(Step::Released);
        Ok(answer.release(kept))
    }
}

/// The digest of an answer that its event records.
pub fn digest_of(nonce: [u8; 16], body: &[u8]) -> Hash {
    Sha256::new().chain_update(nonce).chain_update(body).finalize().into()
}

/// The batching delay for an answer that took this long: too small for the caller to notice.
fn patience(micros: u64) -> Duration {
    let tenth = Duration::from_micros(micros / 10);
    // Timers tick in milliseconds, so a shorter delay would be rounded up.
    if tenth < Duration::from_millis(AUDIT_LINGER_MS) { Duration::ZERO } else { tenth.min(LINGER_MAX) }
}

/// Waits for the previous entry, up to its time limit. Returns whether it was still in flight.
async fn after(entry: Option<JoinHandle<()>>) -> bool {
    let Some(entry) = entry.filter(|entry| !entry.is_finished()) else { return false };
    // Its own waiters get its result.
    drop(tokio::time::timeout(ALONE_MAX, entry).await);
    true
}

/// The next item that arrives by `until`. With no time left it takes only what is queued, since even the shortest timer
/// would add delay.
async fn next<T>(waiting: &mut mpsc::Receiver<T>, until: Instant) -> Option<T> {
    if until <= Instant::now() {
        return waiting.try_recv().ok();
    }
    tokio::time::timeout_at(until, waiting.recv()).await.ok().flatten()
}

async fn worker(home: Arc<Home>, mut waiting: mpsc::Receiver<Waiting>, metrics: AuditMetrics) {
    // One entry is in flight at a time; events that arrive meanwhile form the next batch.
    let mut under_way: Option<JoinHandle<()>> = None;
    let mut held: Option<Waiting> = None;
    loop {
        let first = match held.take() {
            Some(first) => first,
            None => match waiting.recv().await {
                Some(first) => first,
                None => return,
            },
        };
        // One event that happens to overlap another is no sign that more will come.
        let busy = after(under_way.take()).await && !waiting.is_empty();
        let least = Duration::from_millis(if busy { AUDIT_LINGER_MS } else { 0 });
        let until = Instant::now() + first.patience.max(least);
        let mut bytes = first.bytes;
        let mut company = vec![first];
        while company.len() < AUDIT_BATCH_MAX {
            let Some(next) = next(&mut waiting, until).await else { break };
            if bytes + next.bytes > COMMAND_BYTES_MAX / 2 {
                held = Some(next);
                break;
            }
            bytes += next.bytes;
            company.push(next);
        }
        metrics.queue.set(waiting.len() as i64);
        let (home, metrics) = (home.clone(), metrics.clone());
        under_way = Some(tokio::spawn(async move {
            let (drafts, answers): (Vec<_>, Vec<_>) = company.into_iter().map(|one| (one.draft, one.done)).unzip();
            let mut result = home.append(drafts).await;
            if planted(KnownBug::ReceiptsMixedUp)
                && let Ok((_, leaves)) = &mut result
            {
                leaves.reverse();
            }
            for (at, done) in answers.into_iter().enumerate() {
                let receipt = match &result {
                    Ok((group, leaves)) => leaves
                        .get(at)
                        .map(|leaf| Kept { receipt: Receipt(*leaf), by: ReleasedBy::Quorum, group: *group })
                        .ok_or_else(|| AuditError::Unavailable("the audit log answered with too few leaves".into())),
                    Err(error) => Err(error.clone()),
                };
                metrics.events.inc_by(u64::from(receipt.is_ok()));
                // The caller may be gone; the event is kept anyway.
                drop(done.send(receipt));
            }
        }));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn an_entry_that_hangs_holds_up_the_next_one_for_a_moment_alone() {
        assert!(!after(None).await);
        let hangs = after(Some(tokio::spawn(std::future::pending())));
        assert!(tokio::time::timeout(Duration::from_secs(60), hangs).await.expect("the next one goes on"));
        let done = tokio::spawn(async {});
        while !done.is_finished() {
            tokio::task::yield_now().await;
        }
        assert!(!after(Some(done)).await);
    }

    #[tokio::test]
    async fn an_event_that_has_no_patience_takes_the_others_that_are_there_and_waits_for_no_timer() {
        let (queue, mut waiting) = mpsc::channel(2);
        queue.try_send(1).expect("room");
        let now = Instant::now();
        assert_eq!(next(&mut waiting, now).now_or_never(), Some(Some(1)));
        assert_eq!(next(&mut waiting, now).now_or_never(), Some(None));
        let later = now + Duration::from_secs(60);
        let (came, ()) = tokio::join!(next(&mut waiting, later), async { queue.try_send(2).expect("room") });
        assert_eq!(came, Some(2));
    }
}
