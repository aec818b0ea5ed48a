//! Corrects or voids a crossing. History rows, tallies, redress counts and feeds are derived from its new version and
//! need no update; its I-94, its inspection and the stay that it ended are changed here.

use model::access::function::Function;
use model::audit::review::ReviewMark;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId};
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::cluster::island::decides_referral;
use model::command::correct_crossing::CorrectCrossing;
use model::command::later::Later;
use model::command::{Command, Outcome};
use model::records::case::i94::AdmitUntil;
use model::records::case::secondary::LANE;
use model::records::case::{Case, CaseKey, CaseState, Details, Person, StepKind};
use model::records::correction::{CaseCorrection, Corrected, Right, VERSIONS_MAX, is_same_admission};
use model::records::crossing::Crossing;
use model::records::record::{Draft, RecordHeader, RecordKind, RecordState, Stamp};
use model::screening::against_advice::is_against;
use model::screening::primary::Advice;
use proto::convert::cases::reason;
use proto::v1 as message;
use raft::error::GroupError;

use crate::gate::Admitted;
use crate::records::{CROSSINGS, Heading};
use crate::runtime::error::ApiError;
use crate::services::cases::stays::require_holder_and_end;
use crate::services::cases::stays::warning;
use crate::services::primary::CORRECT;
use crate::services::primary::correct_fields::{corrected_fields, traveller_of};
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::lane::Vehicle;
use crate::services::reading::record_id;
use crate::services::reference::Codes;
use crate::services::requests::request_id;
use crate::services::stays::{Entry, Occasion};
use crate::services::writing::change_answer;
use crate::services::writing::handlers::Reply;

/// A correction whose fields have been checked.
struct Correction {
    request: RequestId,
    /// The header of the version that it replaces.
    header: RecordHeader,
    before: Crossing,
    after: Corrected,
    void: bool,
    until: Option<AdmitUntil>,
    stamp: Stamp,
}

impl Correction {
    fn of_cases(&self) -> CaseCorrection<'_> {
        CaseCorrection::new(self.header.id, &self.before, &self.after, self.stamp.clone())
    }
}

type StoredCase = (RecordHeader, Case);

/// Drafts, each with the version that it replaces.
type Drafts = Vec<(Draft, Option<u64>)>;

/// The cases that follow from a crossing.
#[derive(Default)]
struct Related {
    i94: Option<StoredCase>,
    /// The secondary inspection that the crossing opened or ended.
    inspection: Option<StoredCase>,
}

fn invalid(field: &str, reason: &str) -> ApiError {
    Invalid::new(field, reason.into()).into()
}

impl Dispositions {
    /// Whether the caller acts as a supervisor. Holding `case-approve` is not enough, because a control officer holds
    /// it only to assign it to others.
    pub(super) fn supervises(&self, admitted: &Admitted) -> bool {
        admitted
            .authorised
            .as_ref()
            .is_none_or(|on| on.known.supervises() && self.gate.may_use(admitted, Function::CaseApprove))
    }

    pub(super) async fn store_correction(
        &self,
        admitted: &Admitted,
        request: message::CorrectCrossingRequest,
    ) -> Reply<message::ChangeResponse> {
        let (correction, newest) = self.read_correction(admitted, &request).await?;
        let Correction { header, before, after, void, .. } = &correction;
        let (id, crossed, right) = (header.id, header.created.at, Some(&after.crossing).filter(|_| !void));
        let (mut cases, mut warnings, mut advice, mut marked) = (Vec::new(), Vec::new(), None, admitted.clone());
        // If the crossing already has a newer version, skip this work: the log answers with the stored outcome of a
        // retry, or with a conflict.
        if newest == header.version {
            (cases, warnings) = Box::pin(self.corrected_cases(admitted, &correction)).await?;
            advice = self.advice_against(admitted, &correction).await?;
            let disclosed_advice = advice.filter(|_| self.may_learn_advice(admitted));
            warnings
                .extend(disclosed_advice.map(|it| {
                    warning("disposition", format!("the corrected crossing goes against the advice `{it}`"))
                }));
            Box::pin(self.case_writer.reopen_stays(admitted, crossed, before, right)).await?;
        }
        marked.terms.push(ReviewMark::new(before.port.clone(), (id, header.version + 1), advice).term());
        self.records.keys().ready_for(CROSSINGS, admitted.left()?).await?;
        let draft = self.records.crossing_body_draft(crossed, id, &after.crossing, header.owner.clone(), after)?;
        let command = Command::Later(Later::CorrectCrossing(CorrectCrossing {
            crossing: Draft { source: header.source.clone(), ..draft },
            expected_version: header.version,
            void: *void,
            cases,
            content: self.case_writer.request_digest(&request),
            event: self.writer.change_event(&marked, CORRECT.kind, correction.request)?,
        }));
        let outcome = self.writer.propose_about(id, admitted, correction.request, command).await?;
        if matches!(outcome, Outcome::Changed(_)) && newest <= header.version + 1 {
            // If the remaining steps fail, report an unknown outcome, so that the client retries the request and
            // completes them.
            let group = self.shards.routing()?.holder(id.slot())?.id();
            let unfinished = |error: ApiError| GroupError::Unknown { group, reason: error.as_cause() };
            Box::pin(self.finish_correction(admitted, &correction)).await.map_err(unfinished)?;
        }
        change_answer(outcome, warnings)
    }

    /// Validates a correction request. Also returns the number of the crossing's newest version.
    async fn read_correction(
        &self,
        admitted: &Admitted,
        request: &message::CorrectCrossingRequest,
    ) -> Result<(Correction, u64), ApiError> {
        let (change_id, reason) = (request_id(&request.request_id)?, reason("reason", &request.reason)?);
        let (until, void) = (AdmitUntil::read(&request.admit_until)?, request.void);
        if void && corrected_fields(request).len() > 1 {
            return Err(invalid("void", "cannot be combined with a corrected field"));
        }
        let (newest, base) = self
            .writer
            .changing(admitted, RecordKind::Crossing, record_id(&request.id)?, request.expected_version)
            .await?;
        let base = base.ok_or_else(|| invalid("expected_version", "give the version of the crossing that you read"))?;
        if base.header.state != RecordState::Active {
            return Err(invalid("id", "this crossing is void"));
        }
        let before: Crossing = self.records.decrypt_as(&base)?;
        match Right::of(&admitted.caller.user, self.supervises(admitted), (&base.header, &before), admitted.at) {
            Right::Void => self.gate.check_passkey(admitted).await?,
            Right::Correct if !void => {}
            _ if void => return Err(invalid("void", "needs a supervisor who did not record the crossing")),
            _ => return Err(invalid("id", "only a supervisor who did not record this crossing can correct it now")),
        }
        // Reserve the last version number for voiding the crossing.
        if base.header.version + u64::from(!void) >= VERSIONS_MAX as u64 {
            return Err(invalid("id", "was corrected too often: void it, and record the crossing again"));
        }
        let after =
            self.corrected(&before, base.header.created.at, request, &mut Codes::new(&self.groups, &self.gate))?;
        if after == before && until.is_none() && !void {
            return Err(invalid("id", "nothing would change: give the fields that are wrong"));
        }
        let (after, stamp) =
            (Corrected::new(after, reason), Stamp { by: admitted.caller.user.clone(), at: admitted.at });
        Ok((
            Correction { request: change_id, header: base.header, before, after, void, until, stamp },
            newest.header.version,
        ))
    }

    /// Screens a corrected traveller, vehicle or decision, and returns the advice if the crossing now goes against it.
    async fn advice_against(&self, admitted: &Admitted, correction: &Correction) -> Result<Option<Advice>, ApiError> {
        let (before, after) = (&correction.before, &correction.after.crossing);
        let screened =
            |it: &Crossing| (traveller_of(it), it.plate.clone(), it.conveyance.clone(), it.disposition.clone());
        if screened(before) == screened(after) {
            return Ok(None);
        }
        let vehicle = Vehicle {
            plate: after.plate.as_deref().unwrap_or_default(),
            conveyance: after.conveyance.as_deref().unwrap_or_default(),
        };
        let occasion = Occasion { encounter: after.encounter, direction: after.direction };
        let advice = self.screened_advice(admitted, occasion, after.mode, &[traveller_of(after)], vehicle).await?;
        Ok(advice.into_iter().map(|it| it.state.advice()).find(|advice| is_against(*advice, &after.disposition)))
    }

    /// The cases derived from the crossing. The caller needs no permission for them, and is shown nothing of them.
    async fn related_cases(&self, admitted: &Admitted, correction: &Correction) -> Result<Related, ApiError> {
        let Correction { header, before, after, .. } = correction;
        self.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.case_reader.walk_cases(admitted, &[CaseKey::encounter(before.encounter)], (None, None));
        let (id, mut related) = (header.id, Related::default());
        while let Some(row) = walk.next_row().await?.filter(|_| walk.taken <= LIST_LOOKED_AT_MAX) {
            let record =
                walk.record(row).await?.filter(|it| it.header.kind.is_case() && it.header.owner == header.owner);
            let Some(record) = record else { continue };
            let case: Case = self.records.decrypt_as(&record)?;
            let target = match &case.details {
                Details::I94(i94) if i94.crossing == Some(id) && case.state != CaseState::Void => &mut related.i94,
                Details::Secondary(inspection) => {
                    // The inspection is related if the crossing opened or ended it. A crossing from a sign-off is in
                    // the inspection's slot; one from an offline decision is named in the inspection's log.
                    let is_of = |it: &Crossing| {
                        decides_referral(it, &inspection.crossing)
                            || case.people.iter().any(|one| *one == Person::of(it))
                    };
                    let was_signed_off =
                        before.lane == LANE && row.id.slot() == id.slot() && (is_of(before) || is_of(&after.crossing));
                    let is_logged = case.log.iter().any(|it| it.record == Some(id) && it.step != StepKind::Note);
                    if inspection.crossing_id != id && !was_signed_off && !is_logged {
                        continue;
                    }
                    &mut related.inspection
                }
                _ => continue,
            };
            *target = Some((record.header, case));
        }
        Ok(related)
    }

    /// The next versions of the cases in the crossing's slot.
    async fn corrected_cases(
        &self,
        admitted: &Admitted,
        correction: &Correction,
    ) -> Result<(Drafts, Vec<message::Warning>), ApiError> {
        let related = self.related_cases(admitted, correction).await?;
        related.inspection.as_ref().map_or(Ok(()), |(_, case)| check_inspection(case, correction))?;
        let (mut drafts, mut warnings) = (Vec::new(), Vec::new());
        let i94 = self.corrected_i94(admitted, correction, &related, &mut warnings).await?;
        if let Some((heading, version, case)) = i94 {
            drafts.push((self.case_writer.case_draft(admitted, heading, &case).await?, version));
        }
        let inspection = related.inspection.filter(|(header, _)| header.id.slot() == correction.header.id.slot());
        drafts.extend(self.corrected_inspection(admitted, correction, inspection).await?);
        Ok((drafts, warnings))
    }

    async fn corrected_i94(
        &self,
        admitted: &Admitted,
        correction: &Correction,
        Related { i94, inspection }: &Related,
        warnings: &mut Vec<message::Warning>,
    ) -> Result<Option<(Heading, Option<u64>, Case)>, ApiError> {
        let Correction { header, before, after: Corrected { crossing: after, .. }, until, .. } = correction;
        let cases = correction.of_cases();
        let next =
            |i94_header: &RecordHeader, case| (Heading::after(i94_header.clone()), Some(i94_header.version), case);
        if correction.void {
            return Ok(i94.as_ref().map(|(i94_header, case)| next(i94_header, cases.void(case.clone()))));
        }
        if is_same_admission(before, after) && until.is_none() {
            return Ok(i94.as_ref().and_then(|(i94_header, case)| Some(next(i94_header, cases.amend(case, None)?))));
        }
        if header.source.is_some() {
            let unused = || invalid("admit_until", "a crossing from another system has no I-94 here");
            return until.map_or(Ok(None), |_| Err(unused()));
        }
        // After secondary inspection, the stay counts from the officer's decision.
        let concluded = inspection.iter().flat_map(|(_, case)| &case.log).rfind(|it| it.step == StepKind::Conclude);
        let arrived = concluded.map_or(header.created.at, |entry| entry.stamp.at);
        let (mut wanted, stay_warnings) =
            self.case_reader.stay_of(&mut Codes::new(&self.groups, &self.gate), header.id, after, *until, arrived)?;
        // If the class of admission is unchanged, keep the I-94's term, which an officer may have set or extended.
        let keeps_term = i94.is_some() && until.is_none() && before.class_of_admission == after.class_of_admission;
        let entry = Entry { id: header.id, crossing: after, at: arrived, has_own_term: until.is_some() };
        if !keeps_term {
            warnings.extend(stay_warnings);
            let notes = Box::pin(self.stays.check_entry(admitted, entry, wanted.as_mut())).await?;
            warnings.extend(notes.into_iter().map(|note| note.warning));
        }
        let notes = Box::pin(self.check_entry_rules(admitted, entry, wanted.as_mut().filter(|_| !keeps_term))).await?;
        if self.may_learn_advice(admitted) {
            warnings.extend(notes.into_iter().map(|note| note.warning));
        }
        require_holder_and_end(admitted, after, wanted.as_ref().filter(|_| i94.is_none()))?;
        Ok(match (i94, wanted) {
            (None, None) => None,
            (Some((i94_header, case)), None) => Some(next(i94_header, cases.void(case.clone()))),
            (Some((i94_header, case)), Some(wanted)) => {
                cases.amend(case, Some(&wanted).filter(|_| !keeps_term)).map(|case| next(i94_header, case))
            }
            (None, Some(wanted)) => {
                let id = RecordId::of_note(header.id, correction.request);
                let case = Case::new(id, after.port.clone(), vec![Person::of(after)], Details::I94(wanted));
                let parent = inspection.as_ref().map(|(inspection, _)| inspection.id);
                let case = Case { encounter: Some(after.encounter), parent, ..case };
                Some((Heading::new(id, &case, header.owner.clone()), None, case))
            }
        })
    }

    /// The next version of the inspection that the crossing ended, if it needs one.
    async fn corrected_inspection(
        &self,
        admitted: &Admitted,
        correction: &Correction,
        inspection: Option<StoredCase>,
    ) -> Result<Option<(Draft, Option<u64>)>, ApiError> {
        let Some((header, case)) = inspection.filter(|_| correction.before.lane == LANE) else { return Ok(None) };
        let Some(case) = correction.of_cases().amend_outcome(&case, correction.until) else { return Ok(None) };
        let version = Some(header.version);
        Ok(Some((self.case_writer.case_draft(admitted, Heading::after(header), &case).await?, version)))
    }

    /// Updates the records in other slots: a stay that was closed meanwhile, and an inspection that was decided
    /// offline.
    async fn finish_correction(&self, admitted: &Admitted, correction: &Correction) -> Result<(), ApiError> {
        let Correction { header, before, after, void, .. } = correction;
        self.case_writer
            .reopen_stays(admitted, header.created.at, before, Some(&after.crossing).filter(|_| !void))
            .await?;
        if before.lane != LANE {
            return Ok(());
        }
        let inspection = self.related_cases(admitted, correction).await?.inspection;
        if let Some((draft, version)) = self.corrected_inspection(admitted, correction, inspection).await? {
            self.case_writer
                .write_case(admitted, (self.gate.request_id(), draft.content), (draft, version), Vec::new())
                .await?;
        }
        Ok(())
    }
}

/// Refuses what would conflict with the secondary inspection: a correction never ends an inspection, or leaves one
/// without its outcome.
fn check_inspection(case: &Case, Correction { before, after, void, .. }: &Correction) -> Result<(), ApiError> {
    let (is_outcome, is_open) = (before.lane == LANE, case.state.is_open());
    let (field, reason) = if is_open && (is_outcome || *void) {
        ("id", "its secondary inspection is still open: finish that first")
    } else if is_outcome && *void {
        ("void", "an outcome of secondary inspection can be corrected, but not voided")
    } else if before.direction != after.crossing.direction {
        ("direction", "cannot change, because the crossing has a secondary inspection")
    } else if !is_outcome && before.disposition != after.crossing.disposition {
        ("disposition", "a referral is decided in its secondary inspection")
    } else {
        return Ok(());
    };
    Err(invalid(field, reason))
}
