//! Rebuilds an answer from its audit event: the query's terms, the matching policies of that time, and the record
//! versions that it names. The event holds the original answer's digest, so the result can be verified. This read is
//! itself audited with the records that it shows.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::access::admit::Hidden;
use model::access::function::Function;
use model::access::labels::Labels;
use model::audit::event::{EventKind, EventPayload, ResultRef, Verdict};
use model::audit::leaf::Leaf;
use model::base::ids::{Purpose, RecordId};
use model::base::time::UnixMillis;
use model::identity::licence;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::primary::Ground;
use model::screening::screen::Hit;
use prost::Message;
use proto::convert::policies_to;
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::DATASET;
use crate::runtime::error::ApiError;
use crate::screening::replica::RebuiltHits;
use crate::services::audit_events::answer::{AuditedAnswer, Comparison, RECORD_UNAVAILABLE, RebuiltAnswer, on_primary};
use crate::services::audit_log::{AuditService, SHOWN};
use crate::services::reading::{audit_reference, require_visible};
use crate::services::requests::terms::entities::requests_records;
use crate::services::search::bands::{More, more};
use crate::services::search::input::QueryInput;
use crate::services::search::screen_answer::{Screened, grounds_of, lacked_document_status};
use crate::services::verdict::{Flags, tells_of_records};

/// Maximum hits, or classes of hits, for which both the full and the redacted form are tried.
const TRIED_MAX: usize = 8;

impl AuditService {
    pub(super) async fn rebuild_answer(
        &self,
        admitted: &Admitted,
        request: message::ShownRequest,
    ) -> Result<Released<message::ShownResponse>, ApiError> {
        let group = self.audit_group_of(admitted, &request.group, &request.receipt).await?;
        let (index, stored) = self.named_leaf(admitted, group, &request.receipt, request.index).await?;
        let mut redaction = self.redactor.redaction(admitted);
        let event = self.event(group.id(), index, &stored, &mut redaction).await?;
        let (Leaf { header, .. }, payload) = self.reader.decrypt_event(index, &stored)?;
        let destroyed = payload.is_none();
        let payload = payload.unwrap_or_default();
        let audited = AuditedAnswer { header: &header, payload: &payload };
        let mut built = match destroyed {
            true => RebuiltAnswer::nothing("its details were destroyed after their retention period"),
            false => self.rebuild_by_kind(admitted, &audited).await?,
        };
        if matches!(built.compared, Comparison::Different(_))
            && let Some(old_payload) = without_licence_states(&payload)
        {
            let audited = AuditedAnswer { header: &header, payload: &old_payload };
            let earlier = Box::pin(self.rebuild_by_kind(admitted, &audited)).await?;
            if matches!(earlier.compared, Comparison::Same) {
                built = earlier;
            }
        }
        let RebuiltAnswer { compared, screen, inspection, record, policies, results } = built;
        let inspection = inspection.as_ref().map(Message::encode_to_vec).unwrap_or_default();
        let (compared, reason) = compared.code_and_reason();
        let policies = policies.as_ref().map(policies_to);
        let body = message::ShownResponse {
            event: Some(event),
            screen,
            inspection,
            record,
            policies,
            compared,
            reason,
            audit: None,
        };
        // The records that the answer showed, and any record that the event changed.
        let mut payload = redaction.payload();
        payload.results = [results, payload.results].concat();
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(SHOWN.kind), payload)).await
    }

    async fn rebuild_by_kind(
        &self,
        admitted: &Admitted,
        audited: &AuditedAnswer<'_>,
    ) -> Result<RebuiltAnswer, ApiError> {
        match (audited.header.verdict(), audited.header.kind()) {
            (Some(Verdict::Answered), Some(EventKind::Query | EventKind::BatchRow)) => {
                self.rebuild_screen(admitted, audited).await
            }
            (Some(Verdict::Answered), Some(EventKind::RecordView)) => self.rebuild_record(admitted, audited).await,
            (Some(Verdict::Answered), Some(EventKind::Inspect)) => {
                self.inspections.rebuild_inspection(admitted, audited).await
            }
            (Some(Verdict::Answered), _) => Ok(RebuiltAnswer::nothing("answers of this kind cannot be rebuilt")),
            _ => Ok(RebuiltAnswer::nothing("the request returned no answer")),
        }
    }

    async fn rebuild_record(
        &self,
        admitted: &Admitted,
        audited: &AuditedAnswer<'_>,
    ) -> Result<RebuiltAnswer, ApiError> {
        let [result] = audited.payload.results.as_slice() else {
            return Ok(RebuiltAnswer::nothing("its event names no record"));
        };
        let id = RecordId(result.id);
        let store = self.shards.fresh(admitted, id).await?;
        let (newest, version) = (store.get(DATASET, id).await?, store.version(DATASET, id, result.version).await?);
        let is_another = |record: &StoredRecord| record.header.kind != RecordKind::Lookout;
        if let Some(record) = newest.clone().filter(is_another)
            && admitted.visibility.admit(Hidden::new(record)).is_ok()
        {
            return Ok(RebuiltAnswer::nothing("records of this kind cannot be rebuilt"));
        }
        // Labels decide visibility, as for every record that an auditor sees.
        let mut record = match require_visible(&admitted.visibility, newest)
            .and_then(|_| require_visible(&admitted.visibility, version))
        {
            Ok(record) => self.records.message(&record)?,
            Err(ApiError::NoRecord | ApiError::Hidden(_)) => return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE)),
            Err(error) => return Err(error),
        };
        let compared = match audited.is(&mut record) {
            true => Comparison::Same,
            false => Comparison::Different("this software version formats the record differently".into()),
        };
        Ok(RebuiltAnswer { record: Some(record), results: vec![result.clone()], ..RebuiltAnswer::new(compared) })
    }

    /// The full records that an answer returned with its hits, limited to those that the reader sees. None if the query
    /// did not ask for records.
    async fn records_with_hits(
        &self,
        admitted: &Admitted,
        payload: &EventPayload,
    ) -> Result<Option<Vec<message::LookoutRecord>>, ApiError> {
        if !requests_records(&payload.terms) {
            return Ok(None);
        }
        let beside = payload.beside.iter().flat_map(|beside| &beside.records);
        let results = beside.filter_map(|id| payload.results.iter().find(|result| result.id == id.0));
        let wanted = Vec::from_iter(results.map(|result| (DATASET, RecordId(result.id), Some(result.version))));
        let stored = self.store.get_many(&wanted).await?.into_iter();
        let visible = stored.filter_map(|record| require_visible(&admitted.visibility, record).ok());
        visible.map(|record| self.records.message(&record)).collect::<Result<_, _>>().map(Some)
    }

    async fn rebuild_screen(
        &self,
        admitted: &Admitted,
        audited: &AuditedAnswer<'_>,
    ) -> Result<RebuiltAnswer, ApiError> {
        let AuditedAnswer { header, payload } = audited;
        let at = UnixMillis(header.at_ms);
        let input = match QueryInput::from_terms(&payload.terms, at, &self.tables) {
            Ok(input) => input,
            Err(reason) => return Ok(RebuiltAnswer::nothing(reason)),
        };
        let version = payload.policies.unwrap_or_default();
        let Some(policies) = self.searcher.policies_of_event(admitted, version).await? else {
            return Ok(RebuiltAnswer::nothing(format!("version {version} of the matching policies is missing")));
        };
        let purpose = Purpose::new(&header.purpose)?;
        let rules = audited.rules(policies.clone(), purpose.clone());
        let original_query = input.screening_query(at, &rules, &admitted.visibility, &self.tables).with_possible();
        let reported = match payload.inspected.iter().flatten().next() {
            Some(inspected_row) => match self.inspections.rebuild_document_status(admitted, inspected_row).await? {
                None => return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE)),
                standing => standing,
            },
            None => None,
        };
        let RebuiltHits { hits, labels } =
            self.searcher.recompute_hits(admitted, Arc::new(original_query), &payload.results).await?;
        let more = if labels.len() == payload.results.len() { more(payload, 0) } else { More::default() };
        let at_the_lane = header.kind() == Some(EventKind::Query)
            && Need::Question.function(&purpose) == Some(Function::PrimaryQuery);
        let (grounds, mut redaction) = (grounds_of(&payload.terms), self.redactor.redaction(admitted));
        if redaction.hides_paper(payload).await? || redaction.hides_entry_lines(payload).await? {
            return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
        }
        for record in grounds.iter().filter_map(|ground| ground.record) {
            if payload.results.iter().all(|result| result.id != record.0) && !redaction.sees(record).await? {
                return Ok(RebuiltAnswer::nothing(RECORD_UNAVAILABLE));
            }
        }
        let is_shown = |ground: &Ground| {
            ground.record.is_none_or(|id| labels.contains_key(&id) || payload.results.iter().all(|it| it.id != id.0))
        };
        let screened = Screened {
            by_policy: input.threshold.map(|_| grounds.into_iter().filter(is_shown).collect()),
            presented: &input.presented,
            standing: reported.clone(),
            is_status_unknown: lacked_document_status(&payload.terms),
            flags: Flags::from_terms(&payload.terms),
            instructions: self.searcher.instructions(hits.iter().filter(|_| at_the_lane)),
            partial: self.shards.was_partial(payload)?,
            policy_version: version,
        };
        let records = Box::pin(self.records_with_hits(admitted, payload)).await?;
        let answer = |hits| {
            let mut answer = screened.answer(hits, more);
            if let Some(records) = records.clone() {
                let mut whole =
                    message::ScreenWithRecordsResponse { screen: Some(answer), records, as_of: None, audit: None };
                let is_same = audited.is(&mut whole);
                return (whole.screen.unwrap_or_default(), is_same);
            }
            // Earlier releases answered without a verdict. Those from before calibration, whose events have no
            // `list_size`, also answered without `unchecked`.
            let mut earlier = message::ScreenResponse { advice: String::new(), verdict: None, ..answer.clone() };
            earlier.unchecked.retain(|_| payload.list_size.is_some());
            if audited.is(&mut earlier) {
                (earlier, true)
            } else {
                let is_same = audited.is(&mut answer);
                (answer, is_same)
            }
        };
        let variants = redaction_variants(&hits, &payload.results, &labels, at_the_lane);
        let whole = hits.clone();
        let (screen, compared) = match variants.map(&answer).find(|(_, is_same)| *is_same) {
            _ if labels.len() < payload.results.len() => (answer(whole).0, Comparison::Not(RECORD_UNAVAILABLE.into())),
            Some((answer, _)) => (answer, Comparison::Same),
            None => (answer(whole).0, Comparison::Different(differs(&hits, &payload.results))),
        };
        // If the rebuilt answer differs from the original, its hits are shown in full.
        let as_given = matches!(compared, Comparison::Same);
        let results = payload.results.iter().filter(|result| labels.contains_key(&RecordId(result.id)));
        let results = results.map(|result| ResultRef { minimal: as_given && result.minimal, ..result.clone() });
        let document = reported.iter().filter_map(|standing| standing.id.parse().ok());
        let mut related: Vec<RecordId> = document.collect();
        // The event's list also has the paper that the entry line names.
        if let Some(beside) = payload.beside.as_ref().filter(|_| screened.flags.entries.iter().any(tells_of_records)) {
            related.clone_from(&beside.records);
        }
        let results = results.chain(related.into_iter().map(|id| audit_reference(id, 0))).collect();
        Ok(RebuiltAnswer { screen: Some(screen), policies: Some(policies), results, ..RebuiltAnswer::new(compared) })
    }
}

/// An event's payload as it was interpreted by earlier releases, which ignored the issuing state of a driver's licence.
/// None if the event names no such licence.
fn without_licence_states(payload: &EventPayload) -> Option<EventPayload> {
    let mut old_payload = payload.clone();
    for term in old_payload.terms.iter_mut().filter(|term| term.field == "document") {
        if let Some(value) = licence::with_unknown_issuer(&term.value) {
            term.value = value;
        }
    }
    (old_payload.terms != payload.terms).then_some(old_payload)
}

/// The possible redactions of the hits. At a lane, a record that is hidden from the officer or over their quota shows
/// only its action. Events mark such hits, but older events have only the digest, so each combination of full and
/// reduced hits is tried against it: per hit if there are few, otherwise per set of labels.
fn redaction_variants(
    hits: &[Hit],
    results: &[ResultRef],
    labels: &BTreeMap<RecordId, Labels>,
    at_the_lane: bool,
) -> impl Iterator<Item = Vec<Hit>> {
    let was_minimal = |hit: &Hit| results.iter().any(|result| result.minimal && result.id == hit.id.0);
    let marked = |hit: &Hit| if was_minimal(hit) { on_primary(hit.clone()) } else { hit.clone() };
    let as_marked: Vec<Hit> = hits.iter().map(marked).collect();
    let mut classes: Vec<Option<&Labels>> = Vec::new();
    let mut each = Vec::new();
    for hit in hits {
        let hit_labels = labels.get(&hit.id);
        let known = classes.iter().position(|class| *class == hit_labels).filter(|_| hits.len() > TRIED_MAX);
        let class = known.unwrap_or_else(|| {
            classes.push(hit_labels);
            classes.len() - 1
        });
        each.push((class, hit.clone(), on_primary(hit.clone())));
    }
    let tried = if at_the_lane && classes.len() <= TRIED_MAX { 1_u32 << classes.len() } else { 1 };
    let tried = (0..tried).map(move |minimal| {
        let shown = |(class, whole, reduced): &(usize, Hit, Hit)| {
            if (minimal >> class) & 1 == 1 { reduced.clone() } else { whole.clone() }
        };
        each.iter().map(shown).collect()
    });
    std::iter::once(as_marked).chain(tried)
}

/// Why a rebuilt answer with the same records differs from the original, as far as the event shows.
fn differs(hits: &[Hit], results: &[ResultRef]) -> String {
    let of = |result: &ResultRef| hits.iter().find(|hit| hit.id.0 == result.id);
    let differing =
        results.iter().filter(|result| of(result).is_none_or(|hit| hit.score.parts() != result.score)).count();
    let unmarked =
        results.iter().any(|result| result.overridden && of(result).is_some_and(|hit| hit.overridden.is_none()));
    if differing > 0 {
        format!("this software version scores {differing} of its records differently")
    } else if unmarked {
        "an override that marked a record no longer exists".into()
    } else {
        "its records and scores match but its text does not: the software version differs, or it was altered".into()
    }
}
