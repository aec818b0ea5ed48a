//! A case as lists and feeds show it.

use std::collections::BTreeMap;

use model::access::function::Function;
use model::base::ids::RecordId;
use model::records::case::cmir::Cmir;
use model::records::case::redress::RedressRequest;
use model::records::case::{Case, CaseKey, CaseState, Day, Details, Match};
use model::records::record::{AccessLevel, RecordKind};
use model::screening::screen::Score;
use proto::convert::cases::details_to;
use proto::v1 as message;
use proto::v1::case_details::Of;

use crate::gate::Admitted;
use crate::records::RecordType;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::{CaseReader, SeenCase};

impl CaseReader {
    /// Whether the redress number that a traveller quoted belongs to a granted misidentification case of theirs. The
    /// result is only shown to the officer, and clears nobody.
    async fn redress_status(
        &self,
        admitted: &Admitted,
        inspection: &SeenCase,
        number: &str,
    ) -> Result<String, ApiError> {
        if number.is_empty() {
            return Ok(String::new());
        }
        let mut walk = self.walk_cases(admitted, &[CaseKey::number(number)], (None, None));
        while let Some(row) = walk.next_row().await? {
            let record = self.named_record(admitted, row.id).await?;
            let Some(record) =
                record.filter(|it| it.header.level != AccessLevel::Four && it.header.owner == inspection.header.owner)
            else {
                continue;
            };
            let case: Case = self.records.decrypt_as(&record)?;
            let is_granted = matches!(&case.details, Details::Redress(it) if it.request == RedressRequest::Misidentification && it.is_granted());
            if is_granted && case.people.iter().zip(&inspection.case.people).any(|(one, other)| one.is(other)) {
                return Ok("granted".into());
            }
        }
        Ok("unverified".into())
    }

    /// A case without its matches and log.
    pub async fn case_summary(&self, admitted: &Admitted, seen: &SeenCase) -> Result<message::CaseRecord, ApiError> {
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
            // The reason and the safety flag can stem from a lookout that only the lane may know of.
            Of::Secondary(it) if !is_open_at_callers_port(admitted, case) => {
                (it.reason, it.safety) = Default::default()
            }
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

    /// For a currency report, the other reports of its encounter.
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

    /// Adds a case's matches and log to `body`, leaving out what concerns records that the caller may not know of.
    /// Returns the lookouts whose names are shown.
    pub async fn add_matches_and_log(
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
                name: record.map(|record| self.records.display_name(&record)).transpose()?.unwrap_or_default(),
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
}

/// Whether primary inspection at the caller's port showed this match, and the case is still open there. Primary shows a
/// match even for a restricted lookout.
pub fn was_shown_here(admitted: &Admitted, case: &Case, found: &Match) -> bool {
    found.hit.is_some() && is_open_at_callers_port(admitted, case)
}

/// Whether an inspection is in progress at the caller's port.
pub fn is_open_at_callers_port(admitted: &Admitted, case: &Case) -> bool {
    case.port == admitted.caller.port && case.is_current(admitted.at)
}
