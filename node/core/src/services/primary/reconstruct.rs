//! Rebuilds a lane's answer. Besides the query and the hits, an inspection's event keeps each traveller's number of
//! hits, crossings, document status and evidence.

use std::sync::Arc;

use model::audit::beside::Inspected;
use model::audit::event::{EventPayload, ResultRef};
use model::base::ids::{Purpose, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::screening::screen::Hit;
use prost::Message;
use proto::v1 as message;

use crate::gate::{Admitted, PRIMARY};
use crate::records::store::RecordStore;
use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::{AuditedAnswer, Comparison, RECORD_UNAVAILABLE, RebuiltAnswer, on_primary};
use crate::services::audit_events::visibility::AuditRedactor;
use crate::services::crossings::CrossingReader;
use crate::services::manifests::ManifestReader;
use crate::services::primary::answer::{LookedUp, answer_of, had_unreadable, lacked_history};
use crate::services::primary::checks::report::{Gap, Report};
use crate::services::primary::evidence::Evidence;
use crate::services::primary::lane::Party;
use crate::services::primary::queries::record_of;
use crate::services::primary::scans::AlsoShown;
use crate::services::reading::audit_reference;
use crate::services::search::Searcher;
use crate::services::shards::Shards;
use crate::services::verdict::{Flags, tells_of_records};

const INCOMPLETE: &str = "its event lacks part of the query or its lookups";
const MEETING_PURGED: &str = "it showed a meeting on arrival, whose manifest entry has been purged";

impl LookedUp {
    /// Encodes a party's lookups as the rows of its audit event. Each member has one row. If any member has a manifest
    /// match, a second row for each member follows. After them each meeting has a row, with the member's position and
    /// the entry's version and id. Its place and note are not kept, because they must not outlive the entry. The rows
    /// of [`Evidence`] come last.
    pub(super) fn to_audit_rows(party: &[Self]) -> Vec<Inspected> {
        let mut rows = Vec::from_iter(party.iter().map(Self::to_audit_row));
        if party.iter().any(|found| found.manifest.is_some()) {
            let matches = party.iter().map(|found| found.manifest.as_ref().map(Message::encode_to_vec));
            rows.extend(matches.map(|standing| Inspected { hits: 0, standing, crossings: Vec::new() }));
        }
        for (member, found) in party.iter().enumerate() {
            for meeting in &found.meetings {
                rows.push(Inspected {
                    hits: member,
                    standing: Some(meeting.version.to_be_bytes().to_vec()),
                    crossings: vec![meeting.entry],
                });
            }
        }
        rows.extend(party.iter().enumerate().filter_map(|(member, found)| found.evidence.to_audit_row(member)));
        rows
    }

    fn to_audit_row(&self) -> Inspected {
        Inspected {
            hits: self.hits.len(),
            standing: self.standing.as_ref().map(Message::encode_to_vec),
            crossings: self.crossings.iter().flatten().map(|seen| seen.header.id).collect(),
        }
    }
}

impl Party {
    /// The travellers and vehicle as they were read. None if a number was masked in the event.
    pub(super) fn of_event(
        AuditedAnswer { header, payload }: &AuditedAnswer<'_>,
        tables: &search::Tables,
    ) -> Option<Self> {
        let (message::QueryRecord { mut travellers, plate, .. }, at) =
            (record_of(header, payload), UnixMillis(header.at_ms));
        travellers.iter_mut().for_each(|one| one.mrz = model::identity::licence::as_then_read(&one.mrz));
        let term = |field| payload.terms.iter().find(|term| term.field == field).map(|term| term.value.clone());
        let [rfid, conveyance] = ["rfid", "conveyance"].map(|field| term(field).unwrap_or_default());
        let is_masked = travellers.iter().any(|one| model::identity::ssn::is_masked(&one.document));
        let request = message::InspectRequest { travellers, plate, rfid, conveyance, ..Default::default() };
        let mut party = Self::read(&request, at, tables).ok().filter(|_| !is_masked)?;
        party.also_screen(AlsoShown::from_terms(&payload.terms), at, tables);
        Some(party)
    }
}

/// Rebuilds the answers of inspections for auditors.
pub struct InspectionRebuilder {
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) redactor: Arc<AuditRedactor>,
}

impl InspectionRebuilder {
    /// Rebuilds the whole answer or nothing, because leaving out one reason for a referral would change the advice.
    pub(crate) async fn rebuild_inspection(
        &self,
        reader: &Admitted,
        audited: &AuditedAnswer<'_>,
    ) -> Result<RebuiltAnswer, ApiError> {
        let AuditedAnswer { header, payload } = audited;
        self.shards.current(reader).await?;
        let mut shown = EventPayload::clone(payload);
        self.redactor.redaction(reader).redact(header, &mut shown).await?;
        if shown.terms != payload.terms || shown.results != payload.results {
            return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
        }
        let version = payload.policies.unwrap_or_default();
        let (Some(party), Some(inspected), Some(policies)) = (
            Party::of_event(audited, &self.tables),
            &payload.inspected,
            self.searcher.policies_of_event(reader, version).await?,
        ) else {
            return Ok(RebuiltAnswer::nothing(INCOMPLETE));
        };
        let (inspected, evidence) = Evidence::split(inspected);
        let (mut looked_up, mut results) = (Vec::new(), payload.results.iter().cloned());
        let rules = audited.rules(policies.clone(), Purpose::new(PRIMARY)?);
        for (query, (input, inspected)) in party.all().zip(inspected).enumerate() {
            let screening = Arc::new(
                input
                    .screening_query(UnixMillis(header.at_ms), &rules, &reader.visibility, &self.tables)
                    .with_possible(),
            );
            let member_results: Vec<ResultRef> = results.by_ref().take(inspected.hits).collect();
            let hits = self.searcher.recompute_hits(reader, screening, &member_results).await?.hits;
            let was_minimal = |hit: &Hit| member_results.iter().any(|result| result.minimal && result.id == hit.id.0);
            let hits = hits.into_iter().map(|hit| if was_minimal(&hit) { on_primary(hit) } else { hit }).collect();
            let Some(mut of_member) = self.rebuild_lookups(reader, inspected, UnixMillis(header.at_ms), hits).await?
            else {
                return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
            };
            of_member.crossings.take_if(|_| lacked_history(payload, party.whom(query)));
            of_member.has_unreadable = had_unreadable(payload, party.whom(query));
            looked_up.push(of_member);
        }
        let (members, mut entries) = (looked_up.len(), Vec::<RecordId>::new());
        let matches = inspected.iter().skip(members);
        for (found, inspected) in looked_up.iter_mut().zip(matches) {
            found.manifest = inspected.standing.as_deref().and_then(|bytes| message::ManifestMatch::decode(bytes).ok());
            entries.extend(found.manifest.as_ref().and_then(|it| it.passenger.parse::<RecordId>().ok()));
        }
        for Inspected { hits: member, standing, crossings } in inspected.iter().skip(2 * members) {
            let stored = standing.as_deref().and_then(|bytes| <[u8; 8]>::try_from(bytes).ok());
            let (Some(found), Some(stored), Some(&entry)) = (looked_up.get_mut(*member), stored, crossings.first())
            else {
                return Ok(RebuiltAnswer::nothing(INCOMPLETE));
            };
            let Some(meeting) = Box::pin(self.manifests.meeting_in(entry, u64::from_be_bytes(stored))).await? else {
                let was_purged = self.store.was_purged(entry).await?;
                return Ok(RebuiltAnswer::nothing(if was_purged { MEETING_PURGED } else { RECORD_UNAVAILABLE }));
            };
            found.meetings.push(meeting);
            entries.push(entry);
        }
        for row in evidence {
            let Some((member, evidence)) = Evidence::of_row(row).filter(|(member, _)| *member < members) else {
                return Ok(RebuiltAnswer::nothing(INCOMPLETE));
            };
            if evidence.is_visa_hidden && !reader.visibility.is_ungated() {
                return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
            }
            entries.extend(evidence.shown_ids());
            looked_up[member].evidence = evidence;
        }
        for id in entries {
            // A purged entry is acceptable, because the audited answer outlasts it by many years.
            if !self.redactor.redaction(reader).sees(id).await? && !self.store.was_purged(id).await? {
                return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
            }
        }
        let flags = Flags::from_terms(&payload.terms);
        let mut related = Vec::from_iter(looked_up.iter().flat_map(LookedUp::shown_ids));
        // The advice of the entry rules may name visas and travel authorisations, whose ids only `payload.beside` has.
        if let Some(beside) = payload.beside.as_ref().filter(|_| flags.entries.iter().any(tells_of_records)) {
            let papers = Vec::from_iter(beside.records.iter().copied().filter(|id| !related.contains(id)));
            related.extend(papers);
        }
        let related = related.into_iter().map(|id| audit_reference(id, 0));
        let results = payload.results.iter().cloned().chain(related).collect();
        let partial = self.shards.was_partial(payload)?;
        let instructions = self.searcher.instructions(looked_up.iter().flat_map(|found| &found.hits));
        let gaps = Vec::from_iter(partial.then_some(Gap::Lookouts));
        let report = Report { members: looked_up, flags, gaps, ..Report::default() };
        let mut answer = answer_of(RequestId(header.id), &party, report, &instructions, payload).body;
        // Earlier releases answered without verdicts.
        let mut earlier = message::InspectResponse { verdict: None, ..answer.clone() };
        earlier.travellers.iter_mut().for_each(|traveller| traveller.verdict = None);
        if audited.is(&mut earlier) {
            answer = earlier;
        }
        let compared = match audited.is(&mut answer) {
            true => Comparison::Same,
            false => Comparison::Different("its records were altered, or scored or worded by another version".into()),
        };
        Ok(RebuiltAnswer {
            inspection: Some(answer),
            policies: Some(policies),
            results,
            ..RebuiltAnswer::new(compared)
        })
    }

    /// The document status that an event keeps, if there is one that the reader may see.
    pub(crate) async fn rebuild_document_status(
        &self,
        reader: &Admitted,
        inspected: &Inspected,
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let standing = standing_of(inspected)?;
        // `kind` is set only if the document has an issuer's record. Without one there is nothing to hide.
        let is_seen =
            match standing.as_ref().filter(|standing| !standing.kind.is_empty()).map(|standing| standing.id.parse()) {
                None => true,
                Some(Ok(id)) => self.redactor.redaction(reader).sees(id).await?,
                Some(Err(_)) => reader.visibility.is_ungated(),
            };
        Ok(standing.filter(|_| is_seen))
    }

    /// Rebuilds the document status and crossings. None unless the reader may see the document, and every crossing in
    /// full.
    async fn rebuild_lookups(
        &self,
        reader: &Admitted,
        inspected: &Inspected,
        at: UnixMillis,
        hits: Vec<Hit>,
    ) -> Result<Option<LookedUp>, ApiError> {
        let (standing, ids) = (self.rebuild_document_status(reader, inspected).await?, &inspected.crossings);
        let is_seen = standing.is_some() == inspected.standing.is_some();
        let (with_enhanced, mut crossings) = (self.crossings.sees_enhanced_documents(reader), Vec::new());
        for id in ids {
            let both = self
                .crossings
                .seen_crossing_at(reader, *id, at, with_enhanced)
                .await?
                .zip(self.crossings.seen_crossing_at(reader, *id, at, true).await?);
            crossings.extend(both.filter(|(seen, whole)| seen.crossing == whole.crossing).map(|(seen, _)| seen));
        }
        Ok((is_seen && crossings.len() == ids.len()).then_some(LookedUp {
            hits,
            standing,
            crossings: Some(crossings),
            ..LookedUp::default()
        }))
    }
}

pub(super) fn standing_of(inspected: &Inspected) -> Result<Option<message::DocumentStanding>, ApiError> {
    let standing = inspected.standing.as_deref().map(message::DocumentStanding::decode).transpose();
    standing.map_err(|error| ApiError::Internal(format!("an event's document: {error}")))
}
