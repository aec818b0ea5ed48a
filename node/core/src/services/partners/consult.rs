//! Partner queries that the node makes itself, as part of a verdict.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use model::access::interface::QueryService;
use model::audit::event::{EventKind, Term};
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{RecordId, RequestId};
use model::base::time::UnixMillis;
use model::screening::primary::VEHICLE;
use model::screening::verdict::Flag;
use prost::Message;
use proto::federation::kind;
use proto::v1 as message;
use raft::groups::Groups;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::gate::{Admitted, Gate};
use crate::records::Records;
use crate::records::entries::{Batch, Entries, Expect, is_conflict};
use crate::records::store::RecordStore;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::services::crossings::CrossingReader;
use crate::services::documents::DocumentLookup;
use crate::services::partners::directory::{Partner, query_owner};
use crate::services::partners::link::PartnerLinks;
use crate::services::partners::repeat::Unfinished;
use crate::services::partners::result::Answers;
use crate::services::partners::status::{ConfirmationState, PartnerStatus};
use crate::services::partners::stored::{QUERY, Query, Recipient, TaskId, answer_key, folder, home, queue};
use crate::services::requests::terms::AuditTerms;
use crate::services::requests::terms::primary::add_chip_zones;
use crate::services::shards::Shards;
use crate::services::shards::reach::is_up;
use crate::services::verdict::Flags;
use crate::services::writing::RecordWriter;

/// A query that is sent once, however often it is requested.
pub struct Consultation {
    pub id: RecordId,
    pub request: message::AskPartnersRequest,
    /// For each traveller, the machine-readable zone in the chip if it differs from the printed one. Empty without
    /// scans.
    pub chip_zones: Vec<String>,
    /// For a batch row or a manifest entry: what the audit event names instead of the traveller.
    pub bulk: Option<String>,
    /// How long after an attempt a partner that failed is asked again. None: never.
    pub retry_ms: Option<u64>,
    /// The subjects of `request` and `chip_zones`, if a lane has worked them out within its tick, or why it could not.
    #[doc(hidden)]
    pub prepared: Option<Result<Query, ApiError>>,
}

impl Consultation {
    /// The query of an inspection or a `screen`. `part` tells several queries of one encounter apart.
    pub fn of_encounter(encounter: RequestId, part: &str, request: message::AskPartnersRequest) -> Self {
        // The id starts with the encounter's time, because partners get their tasks in the order of these ids.
        let random = RecordId::of_object("partner-query", &format!("{encounter}/{part}"));
        Self {
            id: RecordId(RequestId::new(encounter.time(), random.0).0),
            request,
            chip_zones: Vec::new(),
            bulk: None,
            retry_ms: None,
            prepared: None,
        }
    }

    /// A low-priority query, queued behind interactive ones.
    pub fn in_bulk(subject: String, request: message::AskPartnersRequest) -> Self {
        let mut id = RecordId::of_object("partner-query", &subject);
        id.0[0] = u8::MAX;
        Self { id, request, chip_zones: Vec::new(), bulk: Some(subject), retry_ms: None, prepared: None }
    }
}

/// What partners' answers mean for a verdict.
pub fn flags_of(result: &message::FederatedResult) -> Flags {
    let mut flags = Flags::default();
    for message::PartnerResult { partner, status, hits, .. } in &result.partners {
        flags.raised.extend(hits.iter().map(|hit| (hit.traveller as u16, flag_of_hit(hit))));
        let status = PartnerStatus::of(status);
        if status != PartnerStatus::Checked {
            flags.extend(unchecked(std::slice::from_ref(partner), &status));
        }
    }
    result.unchecked.iter().for_each(|gap| flags.add_gap(Flag::PartnerUnchecked, format!("partners: {gap}")));
    flags
}

/// The flag for one of a partner's records.
pub fn flag_of_hit(hit: &message::PartnerMatch) -> Flag {
    let (is_advisory, is_dangerous) = hit.record.as_ref().map_or((false, false), |it| (it.advisory, it.dangerous));
    Flag::of_partner_hit(!is_advisory && hit.confirmation != ConfirmationState::Denied.code(), is_dangerous)
}

/// The flags for partners that all have one status other than `checked`.
pub(crate) fn unchecked(partners: &[String], status: &PartnerStatus) -> Flags {
    let flag = if *status == PartnerStatus::Pending { Flag::PartnerPending } else { Flag::PartnerUnchecked };
    let gaps = partners.iter().map(|name| format!("partner {name}: {}", status.code().replace('-', " ")));
    Flags { raised: [(VEHICLE, flag)].into(), partner_gaps: gaps.collect(), entries: Vec::new() }
}

/// The most users' calls that may wait for partners at once. Further calls return at once with the answers that have
/// arrived.
const WAITING_MAX: usize = 4_096;
/// How long a query and its answers are kept.
pub const KEPT_MS: u64 = 4 * 60 * 60 * 1_000;
/// Added to a partner's deadline for the round trip to the gateway.
const RELAY_MS: u64 = 3_000;

/// A query and the partners that get it.
pub struct OutgoingQuery<'a> {
    pub query: Query,
    pub partners: &'a [Partner],
    /// Only III (the Interstate Identification Index) takes a purpose code and a reason.
    pub purpose_code: &'a str,
    pub reason: &'a str,
}

impl<'a> OutgoingQuery<'a> {
    pub fn new(query: Query, partners: &'a [Partner]) -> Self {
        Self { query, partners, purpose_code: "", reason: "" }
    }
}

/// Sends queries to partners and collects their answers.
#[derive(Clone)]
pub struct Consultations {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) links: Arc<PartnerLinks>,
    pub(crate) work: Work,
    pub federation: Arc<FederationState>,
}

impl Consultations {
    /// Whether the records group that stores partner queries was heard recently.
    pub fn can_consult(&self) -> bool {
        self.shards.routing().is_ok_and(|routing| routing.holder(home().slot()).is_ok_and(|share| is_up(share.group())))
    }

    /// What is stored for a query, unless it was never sent or has expired.
    pub(super) async fn find_answers(&self, id: RecordId) -> Result<Option<Answers>, ApiError> {
        let entries = self.entries.all(folder(id), "").await?;
        let query = entries.iter().find(|entry| entry.key == QUERY).map(|entry| entry.message()).transpose()?;
        Ok(query.map(|query| Answers { id, query, entries }))
    }

    /// Sends a query to the partners that do not have it yet. Returns whether it is new.
    pub async fn consult(&self, requester: &Admitted, wanted: &Consultation) -> Result<bool, ApiError> {
        match Box::pin(self.send_consultation(requester, wanted)).await {
            // Another call has just sent it.
            Err(error) if is_conflict(&error) => {
                self.entries.catch_up(folder(wanted.id), requester.left()?).await.map(|()| false)
            }
            sent => sent,
        }
    }

    async fn send_consultation(&self, requester: &Admitted, wanted: &Consultation) -> Result<bool, ApiError> {
        let earlier = self.find_answers(wanted.id).await?;
        if self.partners_due(requester, wanted, earlier.as_ref()).await?.is_empty() {
            return Ok(false);
        }
        // Catch up with the directory, so that nothing is sent to a partner that has just been disabled.
        self.groups.get(model::base::ids::GroupId::Directory)?.linearize(requester.left()?).await?;
        let partners = self.partners_due(requester, wanted, earlier.as_ref()).await?;
        let mut query = match (&earlier, &wanted.prepared) {
            (Some(earlier), _) => earlier.query.clone(),
            (None, Some(prepared)) => prepared.clone()?,
            // A tick for each row or passenger would add up to seconds.
            (None, None) if wanted.bulk.is_some() => {
                self.store.catch_up(None, requester.left()?).await?;
                Box::pin(self.query_of(requester, &wanted.request, &wanted.chip_zones)).await?
            }
            (None, None) => Box::pin(self.prepare_and_hold(requester, &wanted.request, &wanted.chip_zones)).await?,
        };
        if earlier.is_none() {
            (query.user, query.expires_ms) = (query_owner(requester), requester.at.after(KEPT_MS).0);
        }
        let mut requester = requester.renewed(requester.left()?);
        // The event of the row or the manifest already names the traveller.
        let (kind, terms) = match &wanted.bulk {
            Some(subject) => (EventKind::FederatedRelay, vec![term("for", subject)]),
            None => (EventKind::FederatedQuery, wanted.request.terms()),
        };
        requester.terms = terms;
        add_chip_zones(&mut requester.terms, &wanted.chip_zones);
        let outgoing = OutgoingQuery::new(query, &partners);
        let (batch, audited) = self.queued(&requester, wanted.id, earlier.as_ref(), outgoing).await?;
        self.writer.write_entries_audited(&audited, kind, self.gate.request_id(), &wanted.id.0, batch).await?;
        self.entries.catch_up(folder(wanted.id), requester.left()?).await?;
        Ok(earlier.is_none())
    }

    /// The partners that have not been given a query, or whose attempt failed long enough ago.
    async fn partners_due(
        &self,
        requester: &Admitted,
        wanted: &Consultation,
        earlier: Option<&Answers>,
    ) -> Result<Vec<Partner>, ApiError> {
        let (mut due, now) = (Vec::new(), self.gate.now());
        for partner in self.query_partners()? {
            if matches!(partner.service, QueryService::Personnel | QueryService::Iii) {
                continue;
            }
            let name = &partner.declaration.name;
            let recipient = earlier.and_then(|it| it.query.recipients.iter().find(|it| it.partner == *name));
            if let Some((earlier, recipient)) = earlier.zip(recipient) {
                let answer = earlier.of(recipient, now)?;
                // Asking again would replace the stored answer, so an answer with hits never counts as failed.
                let has_failed = !matches!(
                    PartnerStatus::of(&answer.status),
                    PartnerStatus::Checked | PartnerStatus::Pending | PartnerStatus::Withheld
                ) && answer.hits.is_empty();
                let is_due = wanted.retry_ms.is_some_and(|pause| now.0 >= recipient.asked_ms.saturating_add(pause));
                if !has_failed || !is_due || self.partner_status(requester, &partner).await? != PartnerStatus::Pending {
                    continue;
                }
            }
            if wanted.bulk.is_some() && self.entries.usage(queue(name)).await?.entries > queue(name).entries_max / 4 {
                return Err(wrong_state("a partner has too many queries waiting"));
            }
            due.push(partner);
        }
        Ok(due)
    }

    /// A query's result once `is_enough` holds, no partner is pending, or the time is over. The caller's concurrency
    /// permit is released meanwhile, and the wait does not count as load.
    pub async fn await_partners(
        &self,
        admitted: &Admitted,
        id: RecordId,
        until: Instant,
        is_enough: impl Fn(&message::FederatedResult) -> bool,
    ) -> Result<message::FederatedResult, ApiError> {
        admitted.end_load_sample();
        let (_parked, waiting) = (admitted.park(), self.federation.waiting.try_acquire());
        loop {
            let (version, now) = (self.entries.usage(folder(id)).await?.version, self.gate.now());
            let answers = self.stored_answers(id).await?;
            let (result, left) = (answers.result(now)?, until.saturating_duration_since(Instant::now()));
            if !result.pending || is_enough(&result) || left.is_zero() || waiting.is_err() {
                return Ok(result);
            }
            // Also wake at the next partner's deadline: a timeout changes the result, but writes nothing that would end
            // this wait.
            let next = answers.query.recipients.iter().map(|it| it.due_ms).filter(|due| *due > now.0).min();
            let within = next.map_or(left, |due| Duration::from_millis(due - now.0).min(left));
            let changed = self.entries.changed(folder(id), version, within);
            if self.stopping.run_until_cancelled(changed).await.is_none() {
                return Ok(result);
            }
        }
    }

    /// The stored answers to a query, regardless of who sent it.
    pub async fn stored_answers(&self, id: RecordId) -> Result<Answers, ApiError> {
        self.find_answers(id).await?.ok_or_else(no_query)
    }

    /// Returns the writes that queue a query for partners, replacing their `earlier` attempts, and a copy of `admitted`
    /// with the terms for the audit event.
    pub async fn queued(
        &self,
        admitted: &Admitted,
        id: RecordId,
        earlier: Option<&Answers>,
        OutgoingQuery { mut query, partners, purpose_code, reason }: OutgoingQuery<'_>,
    ) -> Result<(Batch, Admitted), ApiError> {
        let (mut batch, mut terms) = (Batch::default(), vec![term("query", id)]);
        let unchanged = |key: &str| Expect::unchanged(earlier.and_then(|answers| answers.entry(key)));
        for partner in partners {
            let name = &partner.declaration.name;
            let status = if query.subjects.is_empty() {
                PartnerStatus::Withheld
            } else {
                self.partner_status(admitted, partner).await?
            };
            let now = self.gate.now();
            let due = now.after(u64::from(partner.deadline_ms) + RELAY_MS);
            if earlier.is_some() {
                query.recipients.retain(|it| it.partner != *name);
                batch.delete(folder(id), &answer_key(name), unchanged(&answer_key(name)));
            }
            let recipient =
                Recipient { partner: name.clone(), status: status.to_string(), due_ms: due.0, asked_ms: now.0 };
            query.recipients.push(recipient);
            if status != PartnerStatus::Pending {
                terms.push(term("not_sent_to", format!("{name}: {status}")));
                continue;
            }
            let mut task = task_of(admitted, kind::QUERY, TaskId { query: id, hit: None });
            task.subjects.clone_from(&query.subjects);
            match partner.service {
                QueryService::Iii => (task.purpose_code, task.reason) = (purpose_code.into(), reason.into()),
                QueryService::Personnel => task.kind = kind::PERSONNEL.into(),
                _ => {}
            }
            batch.put(queue(name), &task.id, Expect::Any, task.encode_to_vec(), Some(due));
            terms.push(term("sent_to", format!("{name} of {}", partner.declaration.partner)));
        }
        batch.put(folder(id), QUERY, unchanged(QUERY), query.encode_to_vec(), Some(UnixMillis(query.expires_ms)));
        let mut audited = admitted.clone();
        terms.append(&mut audited.terms);
        audited.terms = terms;
        Ok((batch, audited))
    }
}

/// The error for a query that is missing, expired or another user's. Expiry is routine, so it does not count towards a
/// suspension.
pub fn no_query() -> ApiError {
    Refusal::new(RefusalCode::UnknownObject, "you have no such query, or it has expired; ask again").into()
}

/// What a node keeps in memory for federated queries.
pub struct FederationState {
    pub waiting: Semaphore,
    pub(super) unfinished: Unfinished,
    /// The declared partners, cached with the directory's log index at which they were read, because every lane query
    /// needs them.
    pub(super) declared: Mutex<(u64, message::PartnerCoverage)>,
}

impl Default for FederationState {
    fn default() -> Self {
        Self { waiting: Semaphore::new(WAITING_MAX), unfinished: Default::default(), declared: Mutex::default() }
    }
}

pub fn term(field: &str, value: impl ToString) -> Term {
    Term { field: field.into(), value: value.to_string() }
}

pub fn wrong_state(text: &str) -> ApiError {
    Refusal::new(RefusalCode::WrongState, text).into()
}

/// A task that identifies its requester.
pub fn task_of(admitted: &Admitted, kind: &str, id: TaskId) -> message::PartnerTask {
    let caller = &admitted.caller;
    let (user, agency, port) = (caller.user.to_string(), caller.agency.to_string(), caller.port.to_string());
    message::PartnerTask { id: id.key(), kind: kind.into(), user, agency, port, ..Default::default() }
}
