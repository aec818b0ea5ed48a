//! Drafts the audit event of an answer, makes it durable, and only then releases the answer.

use std::sync::Arc;
use std::time::Duration;

use model::audit::disclosure::ledger::ways;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, ReleasedBy};
use model::audit::groups::FIRST;
use model::audit::merkle::Hash;
use model::audit::review::ReviewMark;
use model::audit::subject::subjects;
use model::base::ids::{GroupId, PortId, to_hex};
use model::base::known_bugs::{KnownBug, planted};
use model::base::time::{Entropy, UnixMillis};
use model::cluster::island::Mode;
use model::crypto::sha::sha256;
use prometheus::{Histogram, IntCounter, IntGauge};
use raft::groups::Groups;
use raft::metrics::{Registry, SECONDS};
use tokio::time::Instant;

use super::batching::Batcher;
use super::home::Home;
use super::released::{Answer, Released, Unreleased};
use crate::audit::island::Island;
use crate::keys::Keys;
pub use crate::runtime::error::AuditError;
use crate::runtime::nonces::Nonces;
use crate::runtime::steps::{Step, Steps};

/// Most encoded answers fit, so their buffer never grows.
const ANSWER_CAPACITY: usize = 2_048;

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
    /// The audit group whose log has the event, or will get it from the spools.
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
    /// The quorum, and also the spools if the quorum takes longer than this duration and the port may enter island
    /// mode. This covers queries in flight when a link fails, and links that work in one direction only.
    Either(&'a Island, &'a PortId, Duration),
}

impl AuditDestination<'_> {
    /// The header of an event that is sent here.
    fn header(self, mut header: EventHeader) -> EventHeader {
        if matches!(self, Self::Spools(_)) {
            header.released_by = ReleasedBy::Spool.number();
        }
        header
    }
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
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            queue: registry.gauge("portcullis_audit_queue", "Events waiting to be appended to the audit log.")?,
            events: registry.counter("portcullis_audit_events_total", "Response audit events made durable.")?,
            diverted: registry.counter("portcullis_audit_diverted_total",
                "Events sent to another audit group because this node's group was unavailable or refused them.")?,
            seconds: registry.histogram("portcullis_audit_release_seconds",
                "Time a response waits for its audit event to become durable.", SECONDS)?,
        })
    }
}

/// Makes audit events durable and releases their answers.
#[derive(Clone)]
pub struct Pipeline {
    batcher: Arc<Batcher>,
    keys: Keys,
    nonces: Arc<Nonces>,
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
        let home = Home {
            groups,
            region,
            appended: metrics.events.clone(),
            diverted: metrics.diverted.clone(),
            order: Default::default(),
            turn: Default::default(),
        };
        let batcher = Arc::new(Batcher::start(home, metrics.queue.clone()));
        Self { batcher, keys, nonces: Arc::new(Nonces::new(entropy)), steps, metrics }
    }

    /// Encrypts a payload into an event.
    pub fn draft(&self, header: EventHeader, payload: &EventPayload) -> Result<EventDraft, AuditError> {
        self.draft_encoded(header, &payload.to_cbor(), payload)
    }

    /// Encrypts `cbor` into an event, and takes its tokens from `payload`.
    fn draft_encoded(
        &self,
        header: EventHeader,
        cbor: &[u8],
        payload: &EventPayload,
    ) -> Result<EventDraft, AuditError> {
        let encrypted = self.keys.seal_event(header.id, cbor);
        let ring = self.keys.ring();
        let subjects = subjects(payload, UnixMillis(header.at_ms));
        let entries = ways(header.id, payload);
        let tokens = subjects.iter().map(|subject| ring.asked(subject));
        let review =
            ReviewMark::all(payload).next().map(|it| ring.position(&ReviewMark::list(&header.agency, &it.port)));
        let tokens = tokens.chain(entries.iter().map(|way| ring.disclosed(way))).chain(review).collect();
        Ok(EventDraft { header, payload: encrypted.map_err(|error| AuditError::Seal(error.to_string()))?, tokens })
    }

    /// Makes an event durable by the quorum.
    pub async fn record(&self, header: EventHeader, payload: &EventPayload) -> Result<Receipt, AuditError> {
        Ok(self.by_quorum(self.draft(header, payload)?).await?.receipt)
    }

    /// Makes an event durable, and returns where it is stored.
    #[doc(hidden)]
    pub async fn keep(
        &self,
        destination: AuditDestination<'_>,
        header: EventHeader,
        payload: &EventPayload,
    ) -> Result<Kept, AuditError> {
        let draft = self.draft(destination.header(header), payload)?;
        self.store(destination, draft).await
    }

    async fn store(&self, destination: AuditDestination<'_>, draft: EventDraft) -> Result<Kept, AuditError> {
        // The rare paths are boxed, so that every request's future stays small.
        match destination {
            AuditDestination::Quorum => self.by_quorum(draft).await,
            AuditDestination::Spools(island) => Box::pin(island.record(draft)).await.map(Kept::spooled),
            AuditDestination::Either(island, port, patience) => {
                // Use the same event on both paths, so that two leaves are recognised as one event.
                let mut by_quorum = std::pin::pin!(self.by_quorum(draft.clone()));
                match tokio::time::timeout(patience, &mut by_quorum).await {
                    Ok(kept) => kept,
                    Err(_) if island.mode_if_offline(port) == Mode::Island => {
                        match Box::pin(island.record(draft)).await {
                            Ok(receipt) => Ok(Kept::spooled(receipt)),
                            Err(_) => by_quorum.await,
                        }
                    }
                    Err(_) => by_quorum.await,
                }
            }
        }
    }

    pub(crate) async fn by_quorum(&self, draft: EventDraft) -> Result<Kept, AuditError> {
        let begun = Instant::now();
        self.steps.reached(Step::Drafted);
        let kept = self.batcher.append(draft, &self.steps).await?;
        self.metrics.seconds.observe(begun.elapsed().as_secs_f64());
        Ok(kept)
    }

    /// Makes an answer's event durable and releases the answer.
    #[doc(hidden)]
    pub async fn release<T: Answer>(
        &self,
        destination: AuditDestination<'_>,
        answer: Unreleased<T>,
    ) -> Result<Released<T>, AuditError> {
        let Unreleased { mut body, as_of, mut header, mut payload, zones } = answer;
        let nonce = self.nonces.draw();
        body.use_plain_wording();
        // `encode_to_vec` would first walk the whole answer to measure it.
        let mut encoded: Vec<u8> = Vec::with_capacity(ANSWER_CAPACITY);
        body.encode_raw(&mut encoded);
        let digest = digest_of(nonce, &encoded);
        // Record the answer's size, except for a read of misuse findings: there it would tell every reader of the log
        // that findings exist.
        if let Some(circumstances) = &mut header.circumstances
            && header.kind != EventKind::FindingsRead.number()
        {
            circumstances.bytes = encoded.len() as u64;
        }
        header.answer = Some(digest);
        payload.nonce = Some(nonce);
        if planted(KnownBug::AuditAfterRelease) {
            let pipeline = self.clone();
            tokio::spawn(Box::pin(async move { pipeline.record(*header, &payload).await }));
            let kept = Kept { receipt: Receipt(digest), by: ReleasedBy::Quorum, group: FIRST };
            return Ok(Released::audited(body, encoded, as_of, kept));
        }
        // Encode the payload before its zones are replaced, because the event keeps them as they were scanned.
        let cbor = payload.to_cbor();
        for zone in zones {
            zone.substitute_in(&mut payload.terms);
        }
        let draft = self.draft_encoded(destination.header(*header), &cbor, &payload)?;
        drop((cbor, payload));
        let kept = self.store(destination, draft).await?;
        self.steps.reached(Step::Released);
        Ok(Released::audited(body, encoded, as_of, kept))
    }
}

/// The digest of an answer that its event records.
pub fn digest_of(nonce: [u8; 16], body: &[u8]) -> Hash {
    sha256(&[&nonce, body])
}
