//! The state transitions of a case, and who may take each step. A transition that is not in the table is refused.

use super::i94::DepartureSource;
use super::{Case, CaseState, Details, StepKind};
use crate::base::ids::UserId;
use crate::records::record::{RecordKind, Stamp};

/// Who takes a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Actor {
    pub stamp: Stamp,
    /// Acts as a reviewing supervisor, and not as a case worker.
    pub reviews: bool,
    /// The user who created the record.
    pub creator: UserId,
}

/// The state after a case worker's step, or `None` if a case worker cannot take it in this state.
fn work(kind: RecordKind, state: CaseState, step: StepKind) -> Option<CaseState> {
    use CaseState as S;
    use RecordKind as R;
    use StepKind as K;
    Some(match (kind, state, step) {
        (_, _, K::Note) => state,
        (_, S::Void, _) => return None,
        (R::Secondary, S::Waiting, K::Take) => S::InProgress,
        (R::Secondary, S::InProgress, K::Release) => S::Waiting,
        (R::Secondary, S::InProgress, K::Conclude) => S::Submitted,
        (
            R::Secondary,
            S::InProgress,
            K::Exam | K::Finding | K::Notice | K::Confirm | K::Reject | K::Link | K::Override,
        ) => state,
        (R::Secondary, S::InProgress | S::Closed, K::Correct) | (R::Secondary, S::Closed, K::Notice) => state,
        (R::Secondary, ..) | (R::Moir, S::Submitted, _) => return None,
        (R::Redress, S::Decided | S::Closed, K::Correct) => return None,
        (_, _, K::Correct) => state,
        (R::Moir, S::Draft, K::Submit) => S::Submitted,
        (R::Moir, S::Draft, K::Revise | K::Link) | (R::Cmir | R::Warning, _, K::Revise) => state,
        (R::Seizure, S::Open, K::AddItem | K::Custody | K::Dates) => state,
        (R::Seizure, S::Closed, K::Reopen) => S::Open,
        (R::I94, _, K::Extend) => state,
        (R::I94, S::Departed, K::Reopen) => S::Admitted,
        (R::I94, _, K::Depart) => S::Departed,
        (R::Redress | R::Check, S::Open | S::Appealed, K::Link | K::Confirm | K::Reject) => state,
        (R::Redress, S::Open | S::Appealed, K::ExtendDeadline) | (R::Redress, _, K::Override | K::Correction) => state,
        (R::Redress, S::Open, K::Decide) => S::Decided,
        (R::Redress, S::Decided, K::Appeal) => S::Appealed,
        (R::Redress, S::Appealed, K::Decide) | (R::Check, S::Open, K::Determine) => S::Closed,
        (R::Moir | R::Cmir | R::Warning | R::Redress | R::Check, S::Draft | S::Recorded | S::Open, K::Void) => S::Void,
        _ => return None,
    })
}

/// Like [`work`], for a reviewing supervisor's step.
fn review(kind: RecordKind, state: CaseState, step: StepKind) -> Option<CaseState> {
    use CaseState as S;
    use RecordKind::{I94, Moir, Secondary, Seizure};
    use StepKind as K;
    Some(match (kind, state, step) {
        (Secondary | Moir, S::Submitted, K::SignOff) => S::Closed,
        (Secondary, S::Submitted, K::SendBack) => S::InProgress,
        (Secondary, S::InProgress, K::Release) => S::Waiting,
        (Moir, S::Submitted, K::SendBack) => S::Draft,
        (Moir, S::Submitted | S::Closed, K::Nominate) => S::Nominated,
        (Moir, S::Nominated, K::SarSent) => S::Sent,
        (Seizure | I94, S::Open | S::Admitted | S::Departed, K::Void) => S::Void,
        _ => return None,
    })
}

impl Case {
    /// The steps that someone can take now.
    pub fn steps(&self, actor: &Actor) -> Vec<StepKind> {
        StepKind::ALL.iter().copied().filter(|step| self.next_state(*step, actor).is_ok()).collect()
    }

    /// The state after a step, or why it is refused.
    pub(super) fn next_state(&self, step: StepKind, actor: &Actor) -> Result<CaseState, String> {
        use StepKind as K;
        let (kind, state, user) = (self.details.kind(), self.state, &actor.stamp.by);
        let next = match (actor.reviews, work(kind, state, step), review(kind, state, step)) {
            (false, Some(next), _) | (true, _, Some(next)) => next,
            (false, None, Some(_)) => return Err("is a supervisor's review step".into()),
            (true, Some(_), None) => return Err("is not a review step".into()),
            (_, None, None) => return Err(format!("is not possible for kind `{kind}` in state `{state}`")),
        };
        let took = |steps: &[K]| self.log.iter().any(|entry| entry.stamp.by == *user && steps.contains(&entry.step));
        let refusal = match (&self.details, step) {
            // A supervisor who only confirmed or rejected an escalated match, without taking the inspection, may still
            // sign it off.
            (Details::Secondary(_), K::SignOff)
                if took(&[K::Override, K::Conclude]) || (took(&[K::Take]) && took(&[K::Confirm, K::Reject])) =>
            {
                "needs a supervisor who took no decision in this inspection".into()
            }
            // Colleagues assist with exams, but the decisions are the assigned officer's.
            (Details::Secondary(_), K::Note | K::Exam | K::Finding | K::Notice) => return Ok(next),
            (Details::Secondary(it), _) if state == CaseState::InProgress && !actor.reviews => match &it.officer {
                Some(officer) if officer != user => {
                    format!("{officer} has this inspection; a supervisor can release it")
                }
                _ => return Ok(next),
            },
            (Details::Moir(_), K::SignOff | K::Nominate)
                if actor.creator == *user || took(&[K::Revise, K::Correct, K::Link, K::Submit]) =>
            {
                "needs a supervisor who did not write the report".into()
            }
            (Details::Seizure(_), K::Void) if actor.creator == *user => {
                "needs a supervisor who did not record it".into()
            }
            (Details::I94(it), K::Depart) if matches!(it.departure, Some((_, DepartureSource::Crossing))) => {
                "a crossing already shows the departure".into()
            }
            (Details::Redress(it), K::Override) if !state.is_open() && !it.is_granted() => {
                "the request was not granted".into()
            }
            (Details::Redress(_), K::Decide) if took(&[K::Decide]) => "another person must decide the appeal".into(),
            (Details::Redress(it), K::ExtendDeadline) if it.extended => "the deadline was already extended".into(),
            _ => return Ok(next),
        };
        Err(refusal)
    }
}
