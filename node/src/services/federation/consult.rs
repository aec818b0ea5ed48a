//! Partner queries that the node makes itself, as part of a verdict.

use std::time::Duration;

use model::access::interface::QueryService;
use model::audit::event::EventKind;
use model::base::ids::{RecordId, RequestId};
use model::screening::primary::VEHICLE;
use model::screening::verdict::Flag;
use proto::federation::status;
use proto::v1 as message;
use tokio::time::Instant;

use super::ask::KEPT_MS;
use super::partners::Partner;
use super::result::Answers;
use super::stored::{QUERY, folder, home, queue};
use crate::gate::Admitted;
use crate::records::entries::is_conflict;
use crate::runtime::error::ApiError;
use crate::services::Api;
use crate::services::asked::Asked;
use crate::services::reach::is_up;
use crate::services::verdict::Flags;

/// A query that is sent once, however often it is requested.
pub(in crate::services) struct Consultation {
    pub id: RecordId,
    pub request: message::AskPartnersRequest,
    /// For a batch row or a manifest entry: what the audit event names instead of the traveller.
    pub bulk: Option<String>,
    /// How long after an attempt a partner that failed is asked again. None: never.
    pub retry_ms: Option<u64>,
}

impl Consultation {
    /// The query of an inspection or a `screen`. `part` tells several queries of one encounter apart.
    pub fn of_encounter(encounter: RequestId, part: &str, request: message::AskPartnersRequest) -> Self {
        // It keeps the encounter's time, because partners get their tasks in the order of these ids.
        let random = RecordId::of_object("partner-query", &format!("{encounter}/{part}"));
        Self { id: RecordId(RequestId::new(encounter.time(), random.0).0), request, bulk: None, retry_ms: None }
    }

    /// A query that waits behind those of people.
    pub fn in_bulk(subject: String, request: message::AskPartnersRequest) -> Self {
        let mut id = RecordId::of_object("partner-query", &subject);
        id.0[0] = u8::MAX;
        Self { id, request, bulk: Some(subject), retry_ms: None }
    }
}

/// What partners' answers mean for a verdict.
pub(in crate::services) fn flags_of(result: &message::FederatedResult) -> Flags {
    let mut flags = Flags::default();
    for message::PartnerResult { partner, status, hits, .. } in &result.partners {
        flags.raised.extend(hits.iter().map(|hit| (hit.traveller as u16, flag_of_hit(hit))));
        if status != status::CHECKED {
            flags.extend(unchecked(std::slice::from_ref(partner), status));
        }
    }
    result.unchecked.iter().for_each(|gap| flags.add_gap(Flag::PartnerUnchecked, format!("partners: {gap}")));
    flags
}

/// The flag for one of a partner's records.
pub(in crate::services) fn flag_of_hit(hit: &message::PartnerMatch) -> Flag {
    let (is_advisory, is_dangerous) = hit.record.as_ref().map_or((false, false), |it| (it.advisory, it.dangerous));
    Flag::of_partner_hit(!is_advisory && hit.confirmation != "denied", is_dangerous)
}

/// The flags for partners that all have one status other than `checked`.
pub(in crate::services) fn unchecked(partners: &[String], status: &str) -> Flags {
    let flag = if status == status::PENDING { Flag::PartnerPending } else { Flag::PartnerUnchecked };
    let gaps = partners.iter().map(|name| format!("partner {name}: {}", status.replace('-', " ")));
    Flags { raised: [(VEHICLE, flag)].into(), partner_gaps: gaps.collect() }
}

impl Api {
    /// Whether the records group that stores partner queries was heard recently.
    pub(in crate::services) fn can_consult(&self) -> bool {
        self.routing().is_ok_and(|routing| routing.holder(home().slot()).is_ok_and(|share| is_up(share.group())))
    }

    /// What is stored for a query, unless it was never sent or has expired.
    pub(in crate::services) async fn answers_if_asked(&self, id: RecordId) -> Result<Option<Answers>, ApiError> {
        let entries = self.0.entries.all(folder(id), "").await?;
        let query = entries.iter().find(|entry| entry.key == QUERY).map(|entry| entry.message()).transpose()?;
        Ok(query.map(|query| Answers { id, query, entries }))
    }

    /// Sends a query to the partners that do not have it yet. Returns whether it is new.
    pub(in crate::services) async fn consult(&self, asker: &Admitted, wanted: &Consultation) -> Result<bool, ApiError> {
        match Box::pin(self.send_consultation(asker, wanted)).await {
            // Another call has just sent it.
            Err(error) if is_conflict(&error) => {
                self.0.entries.catch_up(folder(wanted.id), asker.left()?).await.map(|()| false)
            }
            sent => sent,
        }
    }

    async fn send_consultation(&self, asker: &Admitted, wanted: &Consultation) -> Result<bool, ApiError> {
        let earlier = self.answers_if_asked(wanted.id).await?;
        if self.partners_due(asker, wanted, earlier.as_ref()).await?.is_empty() {
            return Ok(false);
        }
        // Nothing is sent to a partner that has just been disabled.
        self.0.groups.get(model::base::ids::GroupId::Directory)?.linearize(asker.left()?).await?;
        let partners = self.partners_due(asker, wanted, earlier.as_ref()).await?;
        let mut query = match &earlier {
            Some(earlier) => earlier.query.clone(),
            None => Box::pin(self.partner_subjects(asker, &wanted.request)).await?,
        };
        if earlier.is_none() {
            (query.user, query.expires_ms) = (asker.caller.user.to_string(), asker.at.after(KEPT_MS).0);
        }
        let mut asker = asker.renewed(asker.left()?);
        // The event of the row or the manifest already names the traveller.
        let (kind, terms) = match &wanted.bulk {
            Some(subject) => (EventKind::FederatedRelay, vec![super::term("for", subject)]),
            None => (EventKind::FederatedQuery, wanted.request.terms()),
        };
        asker.terms = terms;
        let (batch, audited) = self.queued(&asker, (wanted.id, earlier.as_ref()), query, &partners, ("", "")).await?;
        self.write_entries_audited(&audited, kind, (self.0.gate.request_id(), &wanted.id.0), batch).await?;
        self.0.entries.catch_up(folder(wanted.id), asker.left()?).await?;
        Ok(earlier.is_none())
    }

    /// The partners that have not been given a query, or whose attempt failed long enough ago.
    async fn partners_due(
        &self,
        asker: &Admitted,
        wanted: &Consultation,
        earlier: Option<&Answers>,
    ) -> Result<Vec<Partner>, ApiError> {
        let (mut due, now) = (Vec::new(), self.0.gate.now());
        for partner in self.query_partners()? {
            if matches!(partner.service, QueryService::Personnel | QueryService::Iii) {
                continue;
            }
            let name = &partner.declaration.name;
            let recipient = earlier.and_then(|it| it.query.recipients.iter().find(|it| it.partner == *name));
            if let Some((earlier, recipient)) = earlier.zip(recipient) {
                let answer = earlier.of(recipient, now)?;
                // A new answer replaces the old one, so one with hits stays.
                let has_failed = ![status::CHECKED, status::PENDING, status::WITHHELD].contains(&&*answer.status)
                    && answer.hits.is_empty();
                let is_due = wanted.retry_ms.is_some_and(|pause| now.0 >= recipient.asked_ms.saturating_add(pause));
                if !has_failed || !is_due || self.partner_status(asker, &partner).await? != status::PENDING {
                    continue;
                }
            }
            if wanted.bulk.is_some() && self.0.entries.usage(queue(name)).await?.entries > queue(name).entries_max / 4 {
                return Err(super::wrong_state("a partner has too many queries waiting"));
            }
            due.push(partner);
        }
        Ok(due)
    }

    /// A query's result once `is_enough` holds, no partner is pending, or the time is over. The caller's permit is free
    /// meanwhile, and the wait does not count as load.
    pub(in crate::services) async fn await_partners(
        &self,
        admitted: &Admitted,
        id: RecordId,
        until: Instant,
        is_enough: impl Fn(&message::FederatedResult) -> bool,
    ) -> Result<message::FederatedResult, ApiError> {
        admitted.end_load_sample();
        let (_parked, waiting) = (admitted.park(), self.0.federation.waiting.try_acquire());
        loop {
            let (version, now) = (self.0.entries.usage(folder(id)).await?.version, self.0.gate.now());
            let answers = self.stored_answers(id).await?;
            let (result, left) = (answers.result(now)?, until.saturating_duration_since(Instant::now()));
            if !result.pending || is_enough(&result) || left.is_zero() || waiting.is_err() {
                return Ok(result);
            }
            // A timeout is progress too, and nothing is written for it.
            let next = answers.query.recipients.iter().map(|it| it.due_ms).filter(|due| *due > now.0).min();
            let within = next.map_or(left, |due| Duration::from_millis(due - now.0).min(left));
            let changed = self.0.entries.changed(folder(id), version, within);
            if self.0.stopping.run_until_cancelled(changed).await.is_none() {
                return Ok(result);
            }
        }
    }
}
