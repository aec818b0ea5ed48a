//! Reading an inspection at its port, and the records that a sign-off writes.

use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId};
use model::cluster::island::decides_referral;
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::secondary::Secondary;
use model::records::case::{Case, Details, Person, StepKind};
use model::records::crossing::{Crossing, Way};
use model::records::record::{Draft, RecordHeader, RecordKind};
use node_core::gate::Admitted;
use node_core::records::{CROSSINGS, Heading};
use node_core::runtime::error::ApiError;
use node_core::services::cases::stays::{class_warning, require_holder_and_end, undecided_finding};
use node_core::services::cases::summary::is_open_at_callers_port;
use node_core::services::cases::write::follow_up;
use node_core::services::reference::Codes;
use node_core::services::stays::{Entry, Note};
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::service::CaseService;

impl CaseService {
    pub(crate) async fn read_inspection(
        &self,
        admitted: &Admitted,
        request: message::GetCaseRequest,
    ) -> Reply<message::CaseRecord> {
        let seen = self.case_to_read(admitted, &request.id).await?;
        let is_here = seen.header.kind == RecordKind::Secondary && is_open_at_callers_port(admitted, &seen.case);
        if !is_here || seen.result_only || ![0, seen.header.version].contains(&request.version) {
            return Err(Invalid::new("id", "is not a current inspection at this port: read it as a case".into()).into());
        }
        self.release_case(admitted, &seen, true).await
    }

    /// The final crossing of an inspection and any I-94, in the inspection's slot.
    pub(crate) async fn outcome_records(
        &self,
        admitted: &Admitted,
        request: RequestId,
        header: &RecordHeader,
        case: &Case,
    ) -> Result<(Vec<Draft>, Vec<message::Warning>), ApiError> {
        let (Details::Secondary(inspection @ Secondary { crossing, outcome: Some(outcome), .. }), [person]) =
            (&case.details, &case.people[..])
        else {
            return Err(ApiError::Internal(format!("inspection {} was closed without an outcome", header.id)));
        };
        let crossing = outcome.crossing(crossing.clone(), person);
        if self.was_recorded_at_a_lane(admitted, &crossing).await? {
            let text = "a lane already recorded this outcome, so no second crossing or I-94 was written".into();
            return Ok((Vec::new(), vec![message::Warning { field: "sign_off".into(), text }]));
        }
        let [crossing_id, i94_id] = [request, follow_up(request, header.id)].map(|it| RecordId::of_note(header.id, it));
        self.records.keys().ready_for(CROSSINGS, admitted.left()?).await?;
        let mut drafts = vec![self.records.crossing_draft(crossing_id, &crossing, header.owner.clone())?];
        // The stay counts from the officer's decision, however late the sign-off is.
        let decided =
            case.log.iter().rfind(|entry| entry.step == StepKind::Conclude).map_or(admitted.at, |it| it.stamp.at);
        let entry =
            Entry { id: crossing_id, crossing: &crossing, at: decided, has_own_term: outcome.admit_until.is_some() };
        let (i94, notes) = Box::pin(self.checked_stay(admitted, entry, outcome.admit_until)).await?;
        let mut warnings = Vec::from_iter(notes.into_iter().map(|note| note.warning));
        warnings.extend(undecided_finding(inspection, &crossing).map(|number| message::Warning {
            field: "sign_off".into(),
            text: format!("admitted although the lane's finding in exam {number} was neither confirmed nor rejected"),
        }));
        let Some(i94) = i94 else { return Ok((drafts, warnings)) };
        let i94 = Case::new(i94_id, case.port.clone(), case.people.clone(), Details::I94(i94));
        let i94 = Case { encounter: case.encounter, parent: Some(header.id), ..i94 };
        drafts
            .push(self.case_writer.case_draft(admitted, Heading::new(i94_id, &i94, header.owner.clone()), &i94).await?);
        Ok((drafts, warnings))
    }

    /// An outcome's I-94 with its visa and term settled, and what the officer is told.
    async fn checked_stay(
        &self,
        admitted: &Admitted,
        entry: Entry<'_>,
        until: Option<AdmitUntil>,
    ) -> Result<(Option<I94>, Vec<Note>), ApiError> {
        let Entry { id, crossing, at, .. } = entry;
        let (mut i94, mut warnings) =
            self.case_reader.stay_of(&mut Codes::new(&self.groups, &self.gate), id, crossing, until, at)?;
        warnings.extend(class_warning(self.case_reader.home()?, crossing));
        let mut notes = Vec::from_iter(warnings.into_iter().map(|warning| Note { warning, needs_reason: false }));
        notes.extend(Box::pin(self.stays.check_entry(admitted, entry, i94.as_mut())).await?);
        notes.extend(Box::pin(self.dispositions.check_entry_rules(admitted, entry, i94.as_mut())).await?);
        Ok((i94, notes))
    }

    /// Refuses a conclusion whose I-94 would be incomplete, or that gives no reason for admitting a traveller despite a
    /// problem with the visa, the remaining days of stay or the entry rules.
    pub(crate) async fn require_reason(&self, admitted: &Admitted, case: &Case) -> Result<(), ApiError> {
        let (Details::Secondary(inspection), [person]) = (&case.details, &case.people[..]) else { return Ok(()) };
        let Some(outcome) = inspection.outcome.as_ref().filter(|_| admitted.requires_reasons) else {
            return Ok(());
        };
        let (crossing, until) = (outcome.crossing(inspection.crossing.clone(), person), outcome.admit_until);
        let entry =
            Entry { id: inspection.crossing_id, crossing: &crossing, at: admitted.at, has_own_term: until.is_some() };
        let (i94, notes) = Box::pin(self.checked_stay(admitted, entry, until)).await?;
        require_holder_and_end(admitted, &crossing, i94.as_ref()).map_err(|error| error.within("conclude"))?;
        let Some(fault) = notes.into_iter().find(|it| it.needs_reason && outcome.comment.is_empty()) else {
            return Ok(());
        };
        let reason = format!("give a reason for this admission: {}", fault.warning.text);
        Err(Invalid::new("conclude.comment", reason).into())
    }

    /// Whether a lane has already recorded this outcome. An offline port records the outcome of secondary inspection as
    /// a second disposition of the encounter.
    async fn was_recorded_at_a_lane(&self, admitted: &Admitted, outcome: &Crossing) -> Result<bool, ApiError> {
        self.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.case_reader.walk_cases(admitted, &[], (None, None));
        walk.tokens.push(self.records.keys().ring().crossing(&Way::Encounter(outcome.encounter)));
        while let Some(row) = walk.next_row().await? {
            let Some(record) = walk.record(row).await? else { continue };
            let other: Crossing = self.records.decrypt_as(&record)?;
            if (&other.disposition, &other.class_of_admission) == (&outcome.disposition, &outcome.class_of_admission)
                && (Person::of(&other).is(&Person::of(outcome)) || decides_referral(&other, outcome))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
