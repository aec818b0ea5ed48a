//! Reads one case, and builds the message that its reader may see.

use std::collections::BTreeMap;

use access::{Act, Object};
use model::access::denial::Denial;
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload, Term};
use model::base::ids::RecordId;
use model::records::case::cmir::Cmir;
use model::records::case::{Case, CaseKey, CaseState, Day, Details, Match, StepKind};
use model::records::record::{RecordHeader, RecordKind};
use model::screening::screen::Score;
use proto::convert::cases::details_to;
use proto::v1 as message;
use proto::v1::case_details::Of;

use super::change::actor;
use super::sight::{Rights, SeenCase, worked_by};
use crate::audit::{Answer, Unreleased};
use crate::gate::Admitted;
use crate::records::RecordType;
use crate::runtime::error::ApiError;
use crate::services::Api;
use crate::services::handlers::Reply;
use crate::services::people::result_of;

impl Api {
    pub(super) async fn read_case(
        &self,
        admitted: &Admitted,
        request: message::GetCaseRequest,
    ) -> Reply<message::CaseRecord> {
        let mut seen = self.case_to_read(admitted, &request.id).await?;
        // The version of an inspection says how much happened in it.
        let is_newest = request.version == 0 || request.version == seen.header.version || seen.result_only;
        if is_newest {
            self.0.store.catch_up(None, admitted.left()?).await?;
            seen = self.with_departure(admitted, seen).await?;
        } else {
            let reader =
                self.0.gate.also_as(admitted, Function::RecordHistory).ok_or(ApiError::denied(Denial::Function))?;
            let earlier = self.0.store.version(seen.header.dataset, seen.header.id, request.version).await?;
            seen = self.see_case(&reader, &Rights::default(), earlier)?;
        }
        self.release_case(admitted, &seen, is_newest).await
    }

    /// The newest version of a case, if the access policies let the caller read it.
    pub(super) async fn case_to_read(&self, admitted: &Admitted, id: &str) -> Result<SeenCase, ApiError> {
        let seen = match id.trim().parse() {
            Ok(id) => self.case_by_id(admitted, id).await?,
            Err(_) => self.case_by_number(admitted, id).await?,
        };
        match self.0.gate.may(admitted, Act::Read, Object::of(&seen.header)) {
            Err(ApiError::Denied { denial, .. }) => Err(ApiError::Hidden(denial)),
            allowed => allowed.map(|()| seen),
        }
    }

    /// Releases a case with its matches and log.
    pub(super) async fn release_case(
        &self,
        admitted: &Admitted,
        seen: &SeenCase,
        with_steps: bool,
    ) -> Reply<message::CaseRecord> {
        let (mut body, mut named) = (self.case_summary(admitted, seen).await?, Vec::new());
        let mut shown = vec![seen.header.clone()];
        if !seen.result_only {
            named = self.add_matches_and_log(admitted, &seen.case, &mut body).await?;
            if with_steps {
                body.steps = self.steps_for(admitted, seen, worked_by(seen.header.kind));
                body.review_steps = self.steps_for(admitted, seen, Function::CaseApprove);
            }
            if seen.inspection().is_some() {
                self.add_hits(admitted, (seen, with_steps), (&mut body, &mut named)).await?;
                if with_steps && is_at_hand(admitted, &seen.case) {
                    shown.extend(Box::pin(self.add_party(admitted, seen, (&mut body, &mut named))).await?);
                }
            }
        }
        // The audit log says whose records were shown, as it does for a query of partners.
        let partners = body.partner_hits.iter().filter(|it| it.record.is_some());
        let mut admitted = admitted.clone();
        admitted.terms.extend(
            partners.map(|it| Term { field: "partner".into(), value: format!("{}: hit {}", it.partner, it.number) }),
        );
        self.release_cases(&admitted, (&shown, named), body).await
    }

    /// Releases an answer that shows some records and names others.
    pub(super) async fn release_cases<T: Answer>(
        &self,
        admitted: &Admitted,
        (shown, named): (&[RecordHeader], Vec<RecordId>),
        body: T,
    ) -> Reply<T> {
        let results = shown.iter().map(|header| result_of(header.id, header.version)).collect();
        let payload = EventPayload { results, beside: Beside::of(named, Vec::new()), ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(EventKind::CaseView), payload)).await
    }

    /// A case without its matches and log.
    pub(in crate::services) async fn case_summary(
        &self,
        admitted: &Admitted,
        seen: &SeenCase,
    ) -> Result<message::CaseRecord, ApiError> {
        let SeenCase { header, case, .. } = seen;
        let mut body = Case { people: self.shown_people(case).await?, ..case.clone() }.message(header);
        let now = self.clock_of(case, admitted.at)?;
        let mut details = details_to(case, (header.created.at, now), &self.party_reports(admitted, seen).await?);
        match &mut details {
            Of::Secondary(it) if seen.result_only => {
                let outcome = it.outcome.take().filter(|_| case.state == CaseState::Closed);
                let outcome = outcome.map(|it| message::SecondaryOutcome { admit_until: String::new(), ..it });
                *it = message::SecondaryDetails { outcome, ..Default::default() };
            }
            // These can stem from a lookout that only the lane may know of.
            Of::Secondary(it) if !is_at_hand(admitted, case) => (it.reason, it.safety) = Default::default(),
            Of::Secondary(it) => it.redress_status = self.redress_status(admitted, seen, &it.redress_number).await?,
            _ => {}
        }
        body.details = Some(message::CaseDetails { of: Some(details) });
        (body.state, body.result_only) = (seen.state(Day::of(now)).to_string(), seen.result_only);
        if !seen.result_only {
            (body.version, body.created_by) = (header.version, header.created.by.to_string());
            body.updated_at = header.updated.at.rfc3339_seconds();
            body.encounter = case.encounter.map(|id| id.to_string()).unwrap_or_default();
        }
        if let Some(parent) = case.parent
            && self.named_record(admitted, parent).await?.is_some()
        {
            body.parent = parent.to_string();
        }
        Ok(body)
    }

    /// Of a currency report, the others of its encounter.
    async fn party_reports(&self, admitted: &Admitted, seen: &SeenCase) -> Result<Vec<Cmir>, ApiError> {
        let Some(encounter) = seen.case.encounter.filter(|_| seen.header.kind == RecordKind::Cmir) else {
            return Ok(Vec::new());
        };
        let (mut walk, mut reports) =
            (self.walk_cases(admitted, &[CaseKey::encounter(encounter)], (None, None)), Vec::new());
        while let Some(SeenCase { header, case, .. }) = walk.next().await? {
            if let (Details::Cmir(report), CaseState::Recorded) = (case.details, case.state)
                && header.id != seen.header.id
            {
                reports.push(report);
            }
        }
        Ok(reports)
    }

    /// Leaves out what concerns records that the caller may not know of. Returns the lookouts whose names are shown.
    pub(in crate::services) async fn add_matches_and_log(
        &self,
        admitted: &Admitted,
        case: &Case,
        body: &mut message::CaseRecord,
    ) -> Result<Vec<RecordId>, ApiError> {
        let (viewer, mut known, mut named) = (self.as_viewer(admitted), BTreeMap::new(), Vec::new());
        let shows_names = self.can_use(admitted, Function::RecordView);
        for found in &case.matches {
            let record = self.named_record(&viewer, found.lookout).await?;
            let is_known = record.is_some() || was_shown_here(admitted, case, found);
            known.insert(found.lookout, is_known);
            if !is_known {
                continue;
            }
            let record = record.filter(|_| shows_names);
            named.extend(record.as_ref().map(|_| found.lookout));
            let in_force = self.override_in_force(admitted, found).await?;
            body.matches.push(message::CaseMatch {
                lookout: found.lookout.to_string(),
                version: found.version,
                verdict: found.verdict.to_string(),
                vehicle: found.vehicle,
                restricted: record.is_none(),
                override_id: in_force.map(|id| id.to_string()).unwrap_or_default(),
                name: record.map(|record| self.0.records.whom(&record)).transpose()?.unwrap_or_default(),
                action: found.hit.map(|(action, _)| action.to_string()).unwrap_or_default(),
                score: found.hit.map_or(0.0, |(_, parts)| Score::from_parts(parts).fraction()),
                ..Default::default()
            });
        }
        for entry in &case.log {
            let is_shown = match entry.record {
                None => true,
                Some(id) => known.get(&id) == Some(&true) || self.named_record(&viewer, id).await?.is_some(),
            };
            body.log.extend(is_shown.then(|| message::CaseLogEntry {
                at: entry.stamp.at.rfc3339_seconds(),
                by: entry.stamp.by.to_string(),
                step: entry.step.field(),
                text: entry.text.clone(),
                record: entry.record.map(|id| id.to_string()).unwrap_or_default(),
            }));
        }
        Ok(named)
    }

    pub(super) fn steps_for(&self, admitted: &Admitted, seen: &SeenCase, function: Function) -> Vec<String> {
        let is_here = seen.header.kind != RecordKind::Secondary || seen.case.port == admitted.caller.port;
        let mut steps = seen.case.steps(&actor(admitted, seen, function));
        if steps.is_empty()
            || !is_here
            || seen.header.owner != admitted.caller.agency
            || !self.can_use(admitted, function)
        {
            return Vec::new();
        }
        steps.retain(|step| *step != StepKind::Override || self.can_use(admitted, Function::OverrideRecord));
        steps.into_iter().map(StepKind::field).collect()
    }
}

/// Whether primary showed a match at the caller's port, as it does even for a restricted lookout.
pub(super) fn was_shown_here(admitted: &Admitted, case: &Case, found: &Match) -> bool {
    found.hit.is_some() && is_at_hand(admitted, case)
}

/// Whether an inspection is current work of the caller's port.
pub(super) fn is_at_hand(admitted: &Admitted, case: &Case) -> bool {
    case.port == admitted.caller.port && case.is_current(admitted.at)
}
