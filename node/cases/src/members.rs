//! Stores the steps of one case, or of several inspections of a party. One log entry changes the cases of one slot.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::base::error::Invalid;
use model::base::ids::{RequestId, Token};
use model::base::limits::TRAVELLERS_MAX;
use model::records::case::{CaseFile, CaseState, MatchVerdict};
use model::records::record::Draft;
use node_core::gate::Admitted;
use node_core::records::Heading;
use node_core::runtime::error::ApiError;
use node_core::services::cases::stays::require_complete;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::cases::write::follow_up;
use node_core::services::reading::record_id;
use node_core::services::requests::fields::within;
use node_core::services::requests::request_id;
use node_core::services::writing::change_answer;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;
use proto::v1::case_step::Step as RequestedStep;

use crate::change::{actor, is_current};
use crate::hits::has_vehicle_hit;
use crate::rescreen::Roster;
use crate::service::CaseService;

const STEPS_MAX: usize = 16;
/// The most inspections changed in one log entry. The limit leaves room for the crossing and I-94 that each may add,
/// and for companions' cases that adopt a verdict.
const BATCH_MAX: usize = TRAVELLERS_MAX / 2;

type Records = Vec<(Draft, Option<u64>)>;

/// A pending change to one case.
struct Change<'a> {
    requested: &'a message::MemberChange,
    /// Its index in a request about a party; None in a request about one case.
    member_index: Option<usize>,
    seen: SeenCase,
    file: CaseFile,
    is_current: bool,
}

impl Change<'_> {
    fn has(&self, is_wanted: fn(&RequestedStep) -> bool) -> bool {
        self.requested.steps.iter().filter_map(|it| it.step.as_ref()).any(is_wanted)
    }

    /// Whether it concludes or signs off an inspection.
    fn finishes(&self, function: Function) -> bool {
        match (self.seen.inspection().map(|_| self.seen.case.state), function) {
            (Some(CaseState::InProgress), Function::SecondaryInspect) => {
                self.has(|it| matches!(it, RequestedStep::Conclude(_)))
            }
            (Some(CaseState::Submitted), Function::CaseApprove) => {
                self.has(|it| matches!(it, RequestedStep::SignOff(_)))
            }
            _ => false,
        }
    }

    fn needs_party(&self, function: Function) -> bool {
        let decides = has_vehicle_hit(&self.file)
            && self.has(|it| matches!(it, RequestedStep::Confirm(_) | RequestedStep::Reject(_)));
        let screens = self.has(|it| matches!(it, RequestedStep::Take(_) | RequestedStep::Correct(_)));
        self.is_current && self.seen.inspection().is_some() && (decides || screens || self.finishes(function))
    }

    /// In a party, a warning says which case it is about.
    fn warning(&self, message::Warning { field, text }: message::Warning) -> message::Warning {
        match self.member_index {
            Some(member_index) => message::Warning {
                field: format!("members[{member_index}].{field}"),
                text: format!("case {}: {text}", self.seen.case.number),
            },
            None => message::Warning { field, text },
        }
    }
}

fn of_member(error: ApiError, member_index: Option<usize>) -> ApiError {
    match member_index {
        Some(member_index) => within(error, &format!("members[{member_index}]")),
        None => error,
    }
}

/// Groups changes by log entry. The grouping depends only on the request, so a retry repeats it.
fn batches(changes: Vec<Change<'_>>) -> Vec<Vec<Change<'_>>> {
    let mut batches: Vec<Vec<Change<'_>>> = Vec::new();
    for change in changes {
        let slot = change.seen.header.id.slot();
        match batches.iter_mut().find(|it| it.len() < BATCH_MAX && it[0].seen.header.id.slot() == slot) {
            Some(batch) => batch.push(change),
            None => batches.push(vec![change]),
        }
    }
    for batch in &mut batches {
        let is_current = batch.iter().all(|it| it.is_current);
        batch.iter_mut().for_each(|it| it.is_current = is_current);
    }
    // An outdated batch is a retry or a conflict. It goes first, so that a conflict stores nothing.
    batches.sort_by_key(|batch| batch[0].is_current);
    batches
}

impl CaseService {
    pub(crate) async fn change_inspections(
        &self,
        admitted: &Admitted,
        request: message::ChangePartyRequest,
    ) -> Reply<message::ChangeResponse> {
        self.change_party_as(Function::SecondaryInspect, admitted, request).await
    }

    pub(crate) async fn review_inspections(
        &self,
        admitted: &Admitted,
        request: message::ChangePartyRequest,
    ) -> Reply<message::ChangeResponse> {
        self.change_party_as(Function::CaseApprove, admitted, request).await
    }

    async fn change_party_as(
        &self,
        function: Function,
        admitted: &Admitted,
        request: message::ChangePartyRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, content) = (request_id(&request.request_id)?, self.case_writer.request_digest(&request));
        if !(1..=TRAVELLERS_MAX).contains(&request.members.len()) {
            return Err(Invalid::new("members", format!("give 1 to {TRAVELLERS_MAX} inspections")).into());
        }
        let (mut changes, mut ids) = (Vec::<Change<'_>>::new(), BTreeSet::new());
        for (member_index, requested) in request.members.iter().enumerate() {
            let change = self.begin_change(function, admitted, requested, Some(member_index)).await;
            let change = change.map_err(|error| of_member(error, Some(member_index)))?;
            if !change.seen.travels_with(&changes.first().unwrap_or(&change).seen) || !ids.insert(change.seen.header.id)
            {
                let reason = "must be an inspection of the same party, and be given once".into();
                return Err(Invalid::new(format!("members[{member_index}].id"), reason).into());
            }
            changes.push(change);
        }
        Box::pin(self.apply_changes(function, admitted, id_of_request, content, changes)).await
    }

    pub(crate) async fn change_as(
        &self,
        function: Function,
        admitted: &Admitted,
        request: message::ChangeCaseRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, content) = (request_id(&request.request_id)?, self.case_writer.request_digest(&request));
        let message::ChangeCaseRequest { id, expected_version, steps, .. } = request;
        let requested = message::MemberChange { id, expected_version, steps };
        let change = self.begin_change(function, admitted, &requested, None).await?;
        Box::pin(self.apply_changes(function, admitted, id_of_request, content, vec![change])).await
    }

    async fn begin_change<'a>(
        &self,
        function: Function,
        admitted: &Admitted,
        requested: &'a message::MemberChange,
        member_index: Option<usize>,
    ) -> Result<Change<'a>, ApiError> {
        if !(1..=STEPS_MAX).contains(&requested.steps.len()) {
            return Err(Invalid::new("steps", format!("give 1 to {STEPS_MAX} steps")).into());
        }
        let mut seen = self.case_reader.case_by_id(admitted, record_id(&requested.id)?).await?;
        self.may_work(admitted, &seen, function)?;
        if requested.steps.iter().any(|it| matches!(it.step, Some(RequestedStep::Depart(_) | RequestedStep::Reopen(_))))
        {
            seen = self.case_reader.with_departure(admitted, seen).await?;
        }
        Ok(Change {
            requested,
            member_index,
            file: seen.file(),
            is_current: is_current(&seen, requested.expected_version)?,
            seen,
        })
    }

    async fn apply_changes(
        &self,
        function: Function,
        admitted: &Admitted,
        id_of_request: RequestId,
        content: Token,
        changes: Vec<Change<'_>>,
    ) -> Reply<message::ChangeResponse> {
        let (first, mut companions) = (changes[0].seen.header.id, Vec::new());
        if changes.iter().any(|it| it.needs_party(function)) {
            companions = self.companions(admitted, &changes[0].seen).await.members;
            companions.retain(|other| changes.iter().all(|it| it.seen.header.id != other.header.id));
        }
        let mut roster = Roster::of(changes.iter().map(|it| &it.seen).chain(&companions));
        let mut batches = batches(changes);
        let mut warnings = self.check_partners(admitted, function, &mut roster, &mut batches).await?;
        for change in batches.iter_mut().flatten() {
            let (actor, steps) = (actor(admitted, &change.seen, function), &change.requested.steps);
            for (at, requested) in steps.iter().enumerate().filter(|_| change.is_current) {
                let next = self.take_step(admitted, &change.seen, change.file.clone(), requested, &actor, &mut roster);
                let next = Box::pin(next).await;
                // Only a request about a party requires the class of admission and a reason here. A request about one
                // case gets a warning at sign-off instead.
                let is_strict =
                    change.member_index.is_some() && matches!(requested.step, Some(RequestedStep::Conclude(_)));
                let next = match next {
                    Ok(file) if is_strict => match require_complete(admitted, self.case_reader.home()?, &file.case) {
                        Ok(()) => Box::pin(self.require_reason(admitted, &file.case)).await.map(|()| file),
                        Err(error) => Err(error),
                    },
                    other => other,
                };
                change.file =
                    next.map_err(|error| of_member(within(error, &format!("steps[{at}]")), change.member_index))?;
            }
        }
        let mut writes = Vec::new();
        for batch in &batches {
            let (lead, mut records) = (batch[0].seen.header.id, Vec::new());
            for change in batch {
                let (own_records, notes) = self
                    .records_of(admitted, id_of_request, change)
                    .await
                    .map_err(|it| of_member(it, change.member_index))?;
                records.extend(own_records);
                warnings.extend(notes.into_iter().map(|it| change.warning(it)));
                let (seen, file) = (&change.seen, &change.file);
                records.extend(self.share_vehicle_verdicts(admitted, function, seen, file, &mut companions).await?);
            }
            writes.push((if lead == first { id_of_request } else { follow_up(id_of_request, lead) }, records));
        }
        let mut answer = None;
        for (request, records) in writes {
            let outcome = self.case_writer.write_cases(admitted, (request, content), records).await?;
            if request == id_of_request {
                answer = Some(outcome);
            }
        }
        for change in batches.iter().flatten() {
            warnings.extend(self.follow_change(admitted, change).await.into_iter().map(|it| change.warning(it)));
        }
        change_answer(answer.ok_or_else(|| ApiError::Internal(format!("case {first} was not written")))?, warnings)
    }

    /// Reads the partners' answers for the inspections that are being finished. A new hit is stored at once, and
    /// refuses the request, so that the caller sees it first.
    async fn check_partners(
        &self,
        admitted: &Admitted,
        function: Function,
        roster: &mut Roster,
        batches: &mut [Vec<Change<'_>>],
    ) -> Result<Vec<message::Warning>, ApiError> {
        let (is_officer, mut warnings, mut refusal) = (function == Function::SecondaryInspect, Vec::new(), None);
        for change in batches.iter_mut().flatten() {
            if !change.is_current || !change.finishes(function) {
                continue;
            }
            let header = change.seen.header.clone();
            let (has_new_hit, notes) =
                self.read_partners_again(admitted, &mut *roster, header.id, &mut change.file).await?;
            for text in notes {
                warnings.push(change.warning(message::Warning { field: "partners".into(), text }));
            }
            if has_new_hit {
                let version = Some(header.version);
                let draft = self.case_writer.file_draft(admitted, Heading::after(header), &change.file).await?;
                self.case_writer
                    .write_cases(admitted, (self.gate.request_id(), draft.content), vec![(draft, version)])
                    .await?;
                let next = if is_officer { "decide the hit first" } else { "send the inspection back" };
                let reason = format!("a partner has reported a new hit, now stored in the case: read it, and {next}");
                refusal.get_or_insert(of_member(Invalid::new("steps", reason).into(), change.member_index));
            }
        }
        refusal.map_or(Ok(warnings), Err)
    }

    /// The next version of a case, followed by the records that closing an inspection adds.
    async fn records_of(
        &self,
        admitted: &Admitted,
        request: RequestId,
        Change { requested, seen, file, .. }: &Change<'_>,
    ) -> Result<(Records, Vec<message::Warning>), ApiError> {
        let (case, mut others, mut warnings) = (&file.case, Vec::new(), Vec::new());
        if seen.inspection().is_some() && case.state == CaseState::Closed && seen.case.state != CaseState::Closed {
            for found in &case.matches {
                if found.verdict == MatchVerdict::Confirmed
                    && self.case_reader.override_in_force(admitted, found).await?.is_some()
                {
                    let reason = "a confirmed match has an override: end the override first".into();
                    return Err(Invalid::new("steps", reason).into());
                }
            }
            // An inspection does not close until the owners have their notices.
            self.notify_owners(admitted, case).await?;
            (others, warnings) = self.outcome_records(admitted, request, &seen.header, case).await?;
        }
        let draft = self.case_writer.file_draft(admitted, Heading::after(seen.header.clone()), file).await?;
        let others = others.into_iter().map(|draft| (draft, None));
        Ok(([(draft, Some(requested.expected_version))].into_iter().chain(others).collect(), warnings))
    }

    /// After a change is stored, notifies the lookouts' owners and collects warnings.
    async fn follow_change(&self, admitted: &Admitted, change: &Change<'_>) -> Vec<message::Warning> {
        let (case, mut warnings) = (&change.file.case, Vec::new());
        if change.has(|it| matches!(it, RequestedStep::SendBack(_)))
            && case.matches.iter().any(|it| it.override_id.is_some())
        {
            let text = "an override from this inspection stays in force until it is ended".into();
            warnings.push(message::Warning { field: "send_back".into(), text });
        }
        if change.seen.inspection().is_some() && change.has(|it| matches!(it, RequestedStep::Confirm(_))) {
            warnings.extend(self.notify_or_warn(admitted, case).await);
        }
        warnings
    }

    /// The next versions of the companions that adopt a change's verdicts on the vehicle. Removes them from
    /// `companions`.
    pub(crate) async fn share_vehicle_verdicts(
        &self,
        admitted: &Admitted,
        function: Function,
        seen: &SeenCase,
        file: &CaseFile,
        companions: &mut Vec<SeenCase>,
    ) -> Result<Records, ApiError> {
        let (before, mut records) = (seen.file(), Vec::new());
        for other in std::mem::take(companions) {
            let mut next = other.file();
            if other.header.id.slot() == seen.header.id.slot()
                && next.adopt_vehicle_verdicts((&before, file), &actor(admitted, &other, function))
            {
                let version = Some(other.header.version);
                records
                    .push((self.case_writer.file_draft(admitted, Heading::after(other.header), &next).await?, version));
            } else {
                companions.push(other);
            }
        }
        Ok(records)
    }
}
