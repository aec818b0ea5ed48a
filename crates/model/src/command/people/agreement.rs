//! The steps of an agreement (F66): the operating office drafts it, the privacy officer reviews it, it is approved, and
//! it is reviewed again every year. The first three steps need three different people, none from the agency that
//! benefits. Under the small-team profile, either of two administrators who drafted and reviewed it may approve it.

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::agreement::{Agreement, AgreementStage, AgreementTerms};
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, AgreementId, RecordId};
use crate::base::limits::AGREEMENTS_MAX;
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::governance::checks;
use crate::command::people::common::{
    Actor, Done, Step, actor, agency, change_directory, check_version, denied, raise_agency_epoch, rejected,
    request_digest,
};
use crate::command::team::are_small_team;
use crate::records::change::ChangeKind;
use crate::storage::handles::AGREEMENTS;
use crate::storage::view::{Effects, Read, View};

/// Drafts a new agreement, or new terms for an existing one, which then needs all of its steps again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftAgreement {
    pub agreement: AgreementId,
    pub agency: AgencyId,
    pub terms: AgreementTerms,
    /// 0 if it does not exist yet.
    pub expected_version: u64,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvanceAgreement {
    pub agreement: AgreementId,
    pub agency: AgencyId,
    pub step: AgreementStep,
    pub expected_version: u64,
    pub event: EventDraft,
}

crate::coded! {
    /// A step of an agreement.
    pub enum AgreementStep {
        1 "review" => Review,
        2 "approve" => Approve,
        /// The annual review.
        3 "annual-review" => AnnualReview,
        4 "end" => End,
    }
}

impl AgreementStep {
    /// The function that the step requires.
    pub fn function(self) -> Function {
        match self {
            Self::Review | Self::AnnualReview => Function::AgreementReview,
            Self::Approve | Self::End => Function::AgreementApprove,
        }
    }
}

pub fn draft(view: &dyn View, context: Context, envelope: &Envelope, command: &DraftAgreement) -> Read<Effects> {
    let digest = request_digest(&(&command.terms, command.expected_version))?;
    let id = object(&command.agency, &command.agreement);
    change_directory(view, context, envelope, (id, digest), &command.event, || {
        let actor = actor(view, context, envelope, Function::AgreementDraft)?;
        draft_as(view, &actor, &command.agency, &command.agreement, &command.terms, command.expected_version)
    })
}

/// Drafts an agreement. The calling code has checked that `actor` may use `agreement-draft`.
pub(in crate::command) fn draft_as(
    view: &dyn View,
    actor: &Actor,
    agency: &AgencyId,
    id: &AgreementId,
    terms: &AgreementTerms,
    expected_version: u64,
) -> Step<Done> {
    may_agree_with(view, actor, agency)?;
    terms.validate()?;
    checks::may_have_agreement(view, agency)?;
    let before = AGREEMENTS.read(view, &(agency.clone(), id.clone()))?;
    check_version(before.as_ref().map_or(0, |agreement| agreement.version), expected_version)?;
    if before.is_none() && AGREEMENTS.of_agency(view, agency)?.len() >= AGREEMENTS_MAX {
        let text = format!("the agency has {AGREEMENTS_MAX} agreements, which is the most; redraft one");
        return Err(rejected(RefusalCode::WrongState, text));
    }
    let after = Agreement {
        id: id.clone(),
        agency: agency.clone(),
        terms: terms.clone(),
        stage: AgreementStage::Drafted,
        drafted: actor.stamp(),
        reviewed: None,
        approved: None,
        ended: None,
        annual_review: None,
        version: expected_version + 1,
    };
    put(view, actor.now, before.as_ref(), after)
}

pub fn advance(view: &dyn View, context: Context, envelope: &Envelope, command: &AdvanceAgreement) -> Read<Effects> {
    let digest = request_digest(&(command.step, command.expected_version))?;
    let id = object(&command.agency, &command.agreement);
    change_directory(view, context, envelope, (id, digest), &command.event, || {
        let actor = actor(view, context, envelope, command.step.function())?;
        advance_as(view, &actor, &command.agency, &command.agreement, command.step, command.expected_version)
    })
}

/// Takes a step of an agreement. The calling code has checked that `actor` may use the step's function.
pub(in crate::command) fn advance_as(
    view: &dyn View,
    actor: &Actor,
    agency: &AgencyId,
    id: &AgreementId,
    next: AgreementStep,
    expected_version: u64,
) -> Step<Done> {
    may_agree_with(view, actor, agency)?;
    let before = AGREEMENTS.read(view, &(agency.clone(), id.clone()))?;
    let before = before.ok_or_else(|| rejected(RefusalCode::UnknownObject, "there is no such agreement"))?;
    check_version(before.version, expected_version)?;
    let after = step(view, actor, &before, next)?;
    let ended = after.stage == AgreementStage::Ended;
    if !ended {
        checks::may_advance(view, agency, id)?;
    }
    let mut done = put(view, actor.now, Some(&before), after)?;
    if ended {
        done.changed.change = Some(ChangeKind::Removed);
    }
    Ok(done)
}

fn object(agency: &AgencyId, id: &AgreementId) -> RecordId {
    // Codes contain no blanks, so the joined text is unambiguous.
    RecordId::of_object("agreement", &format!("{agency} {id}"))
}

fn may_agree_with(view: &dyn View, actor: &Actor, beneficiary: &AgencyId) -> Step<()> {
    actor.require_operating_agency()?;
    if agency(view, beneficiary)?.id == actor.agency.id {
        let text = "the agency that runs the system makes no agreement with itself";
        return Err(denied(RefusalCode::SeparationOfDuties, Denial::Duty, text));
    }
    Ok(())
}

/// The agreement after a step, or why this person cannot take it now.
fn step(view: &dyn View, actor: &Actor, before: &Agreement, step: AgreementStep) -> Step<Agreement> {
    let mut after = before.clone();
    after.version += 1;
    let stamp = actor.stamp();
    match (step, before.stage) {
        // Ending access needs no second person.
        (AgreementStep::End, stage) if stage != AgreementStage::Ended => {
            (after.stage, after.ended) = (AgreementStage::Ended, Some(stamp));
            return Ok(after);
        }
        (AgreementStep::Review, AgreementStage::Drafted) => {
            after.stage = AgreementStage::Reviewed;
            (after.reviewed, after.annual_review) = (Some(stamp.clone()), Some(stamp));
        }
        (AgreementStep::Approve, AgreementStage::Reviewed) => {
            (after.stage, after.approved) = (AgreementStage::Approved, Some(stamp));
        }
        (AgreementStep::AnnualReview, AgreementStage::Approved) => after.annual_review = Some(stamp),
        (step, stage) => return Err(rejected(RefusalCode::WrongState, format!("{step} does not follow on {stage}"))),
    }
    // The privacy officer who did the first review may also do the annual ones.
    let is_same_reviewer = step == AgreementStep::AnnualReview
        && before.reviewed.as_ref().is_some_and(|first| first.by == actor.profile.user);
    let by_small_team = match &before.reviewed {
        Some(reviewed) if step == AgreementStep::Approve => are_small_team(view, [&before.drafted.by, &reviewed.by])?,
        _ => false,
    };
    if before.took_a_step(&actor.profile.user) && !is_same_reviewer && !by_small_team {
        let text = "who took another step of the agreement does not take this one";
        return Err(denied(RefusalCode::SeparationOfDuties, Denial::Approval, text));
    }
    Ok(after)
}

/// Stores the agreement. Ending one that was in force, or changing its terms, reduces the access of the whole agency,
/// so the agency's epoch is raised to invalidate earlier access decisions.
fn put(view: &dyn View, now: UnixMillis, before: Option<&Agreement>, after: Agreement) -> Step<Done> {
    let narrowed = before.is_some_and(|before| before.in_force(now)) && !after.in_force(now);
    let (agency, id, version) = (after.agency.clone(), object(&after.agency, &after.id), after.version);
    let mut done = Done::new(AGREEMENTS.put(after), id, version);
    if narrowed {
        let (write, floor) = raise_agency_epoch(view, &agency)?;
        done.writes.push(write);
        done.floors.push(floor);
    }
    Ok(done)
}
