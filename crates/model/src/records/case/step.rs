//! The steps that change a case, and their effects. `workflow.rs` says who may take which, and when.

use super::check::CheckOutcome;
use super::i94::{AdmitUntil, DepartureSource, I94, RESIDENT_CLASSES};
use super::lane_finding::check_exam;
use super::moir::Nomination;
use super::redress::{Appeal, Decision};
use super::secondary::{Exam, Finding, Outcome, SubjectNotice};
use super::seizure::{Custody, Dates, Item};
use super::{Actor, Case, CaseState, Day, Details, LogEntry, Match, MatchVerdict, Person, require};
use crate::base::error::Invalid;
use crate::base::ids::{OverrideId, RecordId};

/// Once a case's log reaches this size, only the steps that finish the case are allowed.
const LOG_BYTES_MAX: usize = 96 * 1024;
/// The size that a log entry counts in addition to its text.
const ENTRY_BYTES: usize = 64;

macro_rules! steps {
    ($($number:literal $code:literal => $name:ident($($field:ty),+),)+) => {
        crate::coded! {
            /// A [`Step`] without its content.
            pub enum StepKind { $($number $code => $name),+ }
        }

        /// A change to a case. A final `String` is the reason or remark for the log.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum Step { $($name($($field),+)),+ }

        impl Step {
            /// Which step it is.
            pub fn kind(&self) -> StepKind {
                match self { $(Self::$name(..) => StepKind::$name),+ }
            }
        }
    };
}

steps! {
    1 "note" => Note(String),
    2 "correct" => Correct(Vec<Person>, String),
    3 "void" => Void(String),
    10 "take" => Take(String),
    11 "release" => Release(String),
    12 "exam" => Exam(Exam),
    13 "finding" => Finding(Finding),
    14 "notice" => Notice(SubjectNotice),
    15 "confirm" => Confirm(RecordId, String),
    16 "reject" => Reject(RecordId, String),
    17 "link" => Link(Match, String),
    18 "conclude" => Conclude(Outcome),
    19 "override" => Override(RecordId, OverrideId, String),
    20 "sign-off" => SignOff(String),
    21 "send-back" => SendBack(String),
    22 "nominate" => Nominate(Nomination),
    23 "sar-sent" => SarSent(String),
    30 "revise" => Revise(Box<Details>),
    31 "submit" => Submit(String),
    40 "add-item" => AddItem(Item),
    41 "custody" => Custody(u32, Custody),
    42 "dates" => Dates(Dates),
    43 "reopen" => Reopen(String),
    50 "extend" => Extend(AdmitUntil, Option<String>, String),
    51 "depart" => Depart(Day, String),
    60 "extend-deadline" => ExtendDeadline(String),
    61 "correction" => Correction(RecordId, u64, String),
    62 "decide" => Decide(Decision),
    63 "appeal" => Appeal(Appeal),
    70 "determine" => Determine(CheckOutcome, String),
}

impl StepKind {
    /// Its name in the API.
    pub fn field(self) -> String {
        self.code().replace('-', "_")
    }
}

impl Step {
    /// The other record that it is about.
    pub fn record(&self) -> Option<RecordId> {
        match self {
            Self::Confirm(id, _) | Self::Reject(id, _) | Self::Override(id, ..) | Self::Correction(id, ..) => Some(*id),
            Self::Link(linked, _) => Some(linked.lookout),
            _ => None,
        }
    }
}

/// A heading, followed by a text if there is one.
pub(super) fn headed(heading: String, text: &str) -> String {
    if text.is_empty() { heading } else { format!("{heading}: {text}") }
}

impl Case {
    /// The case after a step. An error names a field of the step.
    pub fn after(mut self, step: Step, actor: &Actor) -> Result<Self, Invalid> {
        use StepKind as K;
        let (kind, record) = (step.kind(), step.record());
        self.state = self.next_state(kind, actor).map_err(|reason| Invalid::new(kind.field(), reason))?;
        let size: usize = self.log.iter().map(|entry| entry.text.len() + ENTRY_BYTES).sum();
        let is_optional =
            matches!(kind, K::Note | K::Exam | K::Finding | K::Correct | K::Revise | K::AddItem | K::Link);
        require(
            !is_optional || size < LOG_BYTES_MAX,
            &kind.field(),
            "the log is full: finish this case and continue in a new one",
        )?;
        let text = self.apply(step, actor).map_err(|error| error.within(&kind.field()))?;
        self.log.push(LogEntry { stamp: actor.stamp.clone(), step: kind, text, record });
        Ok(self)
    }

    /// Applies an allowed step, and returns its text for the log.
    fn apply(&mut self, step: Step, actor: &Actor) -> Result<String, Invalid> {
        let is_undecided = |it: &Match| it.verdict == MatchVerdict::Undecided;
        let corrected = self.first(&[StepKind::Correction]).is_some();
        Ok(match (step, &mut self.details) {
            (Step::Correct(people, reason), _) => {
                self.people = people;
                self.validate()?;
                reason
            }
            (Step::Revise(details), current) => {
                require(
                    details.kind() == current.kind(),
                    details.kind().code(),
                    &format!("this case is a {}", current.kind()),
                )?;
                *current = *details;
                self.validate()
                    .map_err(|error| Invalid::new(error.field.trim_start_matches("details."), error.reason))?;
                String::new()
            }
            (Step::Link(linked, reason), _) => self.link(linked).map(|()| reason)?,
            (Step::Confirm(lookout, reason), _) => {
                self.match_mut(lookout)?.verdict = MatchVerdict::Confirmed;
                reason
            }
            (Step::Reject(lookout, reason), _) => {
                self.match_mut(lookout)?.verdict = MatchVerdict::Rejected;
                reason
            }
            (Step::Override(lookout, id, reason), _) => {
                let was_confirmed =
                    self.log.iter().any(|it| (it.step, it.record) == (StepKind::Confirm, Some(lookout)));
                let found = self.match_mut(lookout)?;
                require(
                    !was_confirmed && found.verdict != MatchVerdict::Confirmed,
                    "lookout",
                    "was confirmed as a match",
                )?;
                require(!found.vehicle, "lookout", "matched the vehicle, and an override is for a person")?;
                (found.verdict, found.override_id) = (MatchVerdict::Rejected, Some(id));
                reason
            }
            (Step::Take(text), Details::Secondary(it)) => {
                it.officer = Some(actor.stamp.by.clone());
                text
            }
            (Step::Release(text), Details::Secondary(it)) => {
                it.officer = None;
                text
            }
            (Step::SendBack(text), Details::Secondary(it)) => {
                it.outcome = None;
                text
            }
            (Step::Exam(exam), Details::Secondary(it)) => {
                check_exam(&exam, &it.exams, it.officer.as_ref() == Some(&actor.stamp.by))?;
                it.exams.push(exam.clone());
                headed(format!("{}, {}", exam.kind, if exam.positive { "positive" } else { "negative" }), &exam.text)
            }
            (Step::Finding(finding), Details::Secondary(it)) => {
                it.findings.push(finding.clone());
                headed(finding.kind.to_string(), &finding.text)
            }
            (Step::Notice(notice), Details::Secondary(it)) => it.notice.insert(notice).describe()?,
            (Step::Conclude(outcome), Details::Secondary(it)) => {
                let pending = self.matches.iter().any(|it| it.hit.is_some() && is_undecided(it));
                require(!pending, "disposition", "confirm or reject every match first")?;
                let crossing = outcome.crossing(it.crossing.clone(), &Person::default());
                I94::of(it.crossing_id, &crossing, outcome.admit_until, Day::of(actor.stamp.at))?;
                it.conclude(outcome)?
            }
            (Step::Nominate(sar), Details::Moir(it)) => {
                require(!sar.behaviours.is_empty(), "behaviours", "is empty: give at least one")?;
                it.sar.insert(sar).nexus.clone()
            }
            (Step::AddItem(item), Details::Seizure(it)) => {
                let text = headed(format!("Item {}", it.items.len() + 1), &item.description);
                it.items.push(item);
                it.validate().map(|()| text)?
            }
            (Step::Custody(item, custody), Details::Seizure(it)) => it.transfer(item, custody)?,
            (Step::Dates(dates), Details::Seizure(it)) => {
                if dates.closed.is_some() {
                    self.state = CaseState::Closed;
                }
                it.set_dates(dates)?
            }
            (Step::Reopen(reason), Details::Seizure(it)) => {
                it.dates.closed = None;
                reason
            }
            (Step::Reopen(reason), Details::I94(it)) => {
                it.departure = None;
                reason
            }
            (Step::Extend(until, class, reason), Details::I94(it)) => {
                let before = it.until.map_or_else(|| "no date".into(), |until| until.to_string());
                let class = class.unwrap_or_else(|| it.class.clone());
                let is_open_ended = matches!(until, AdmitUntil::DurationOfStatus(()));
                require(
                    is_open_ended || !RESIDENT_CLASSES.contains(&class.as_str()),
                    "admit_until",
                    "must be D/S for a resident",
                )?;
                let text = headed(format!("From {} ({before}) to {class} ({until})", it.class), &reason);
                (it.class, it.until) = (class, Some(until));
                it.validate().map(|()| text)?
            }
            (Step::Depart(day, evidence), Details::I94(it)) => {
                it.departure = Some((day, DepartureSource::Manual));
                it.validate().map(|()| headed(day.to_string(), &evidence))?
            }
            (Step::ExtendDeadline(reason), Details::Redress(it)) => {
                it.extended = true;
                reason
            }
            (Step::Correction(_, version, text), _) => headed(format!("Version {version}"), &text),
            (Step::Decide(decision), Details::Redress(it)) => it.decide(decision, corrected)?,
            (Step::Appeal(appeal), Details::Redress(it)) => it.receive_appeal(appeal)?,
            (Step::Determine(outcome, text), Details::Check(it)) => {
                it.result = Some((outcome, text.clone()));
                headed(outcome.to_string(), &text)
            }
            (
                Step::Note(text)
                | Step::Void(text)
                | Step::Submit(text)
                | Step::SignOff(text)
                | Step::SendBack(text)
                | Step::SarSent(text),
                _,
            ) => text,
            (_, details) => return Err(Invalid::new("step", format!("does not apply to a {}", details.kind()))),
        })
    }
}
