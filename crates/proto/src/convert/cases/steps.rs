//! Reads the steps that change a case.

use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::NARRATIVE_CHARS_MAX;
use model::records::case::check::CheckOutcome;
use model::records::case::i94::AdmitUntil;
use model::records::case::moir::{Behaviour, Nomination};
use model::records::case::redress::{Appeal, Decision, Exemption, RedressOutcome};
use model::records::case::secondary::{Exam, ExamKind, Finding, FindingKind, Outcome, SubjectNotice};
use model::records::case::seizure::{Custody, Disposal};
use model::records::case::{Day, Match, Step, StepKind};
use model::records::record::Stamp;

use super::details::{dates, details_from, item};
use super::{line, maybe, people_from, prose, reason, remark};
use crate::v1;
use crate::v1::case_step::Step as WireStep;

/// The name of the field that a step sets; empty if it sets none.
pub fn step_name(step: &v1::CaseStep) -> String {
    macro_rules! by_variant {
        ($($name:ident)+) => {
            match step.step {
                $(Some(WireStep::$name(_)) => StepKind::$name.field(),)+
                None => String::new(),
            }
        };
    }
    by_variant! {
        Note Correct Void Take Release Exam Finding Notice Confirm Reject Link Conclude SignOff SendBack Nominate SarSent
        Revise Submit AddItem Custody Dates Reopen Extend Depart ExtendDeadline Correction Decide Appeal Determine
    }
}

/// Errors name the step and its field, such as `exam.kind`. The node checks table codes and other records.
pub fn step_from(step: &v1::CaseStep, stamp: &Stamp) -> Result<Step, Invalid> {
    let requested = step.step.as_ref().ok_or_else(|| Invalid::new("step", "is missing".into()))?;
    read(requested, stamp).map_err(|error| match error.field.as_str() {
        "" => Invalid::new(step_name(step), error.reason),
        _ => error.within(&step_name(step)),
    })
}

fn id(field: &str, text: &str) -> Result<RecordId, Invalid> {
    text.trim().parse().map_err(|error: Invalid| Invalid::new(field, error.reason))
}

fn read(requested: &WireStep, stamp: &Stamp) -> Result<Step, Invalid> {
    let narrative = |field: &str, text: &str| prose(field, text, NARRATIVE_CHARS_MAX);
    let class = |text: &str| maybe(text, |text| line("class_of_admission", text));
    Ok(match requested {
        WireStep::Note(text) => Step::Note(narrative("", text)?),
        WireStep::Correct(it) => Step::Correct(people_from(&it.people)?, reason("reason", &it.reason)?),
        WireStep::Void(text) => Step::Void(reason("", text)?),
        WireStep::Take(text) => Step::Take(remark("", text)?),
        WireStep::Release(text) => Step::Release(remark("", text)?),
        WireStep::Exam(it) => Step::Exam(Exam {
            kind: coded!(ExamKind, "kind", it.kind)?,
            positive: it.positive,
            text: maybe(&it.text, |text| narrative("text", text))?.unwrap_or_default(),
        }),
        WireStep::Finding(it) => {
            Step::Finding(Finding { kind: coded!(FindingKind, "kind", it.kind)?, text: narrative("text", &it.text)? })
        }
        WireStep::Notice(it) => Step::Notice(SubjectNotice {
            written: it.written,
            oral: it.oral,
            language: remark("language", &it.language)?,
            withheld_because: remark("withheld_because", &it.withheld_because)?,
        }),
        WireStep::Confirm(it) => Step::Confirm(id("lookout", &it.lookout)?, reason("reason", &it.reason)?),
        WireStep::Reject(it) => Step::Reject(id("lookout", &it.lookout)?, reason("reason", &it.reason)?),
        WireStep::Link(it) => Step::Link(Match::linked(id("lookout", &it.lookout)?, 0), remark("reason", &it.reason)?),
        WireStep::Conclude(it) => Step::Conclude(Outcome {
            disposition: line("disposition", &it.disposition)?,
            class_of_admission: class(&it.class_of_admission)?,
            admit_until: AdmitUntil::read(&it.admit_until)?,
            comment: remark("comment", &it.comment)?,
        }),
        WireStep::SignOff(text) => Step::SignOff(remark("", text)?),
        WireStep::SendBack(text) => Step::SendBack(reason("", text)?),
        WireStep::Nominate(it) => Step::Nominate(Nomination {
            behaviours: it
                .behaviours
                .iter()
                .map(|code| coded!(Behaviour, "behaviours", code))
                .collect::<Result<_, _>>()?,
            nexus: reason("nexus", &it.nexus)?,
        }),
        WireStep::SarSent(receipt) => Step::SarSent(line("", receipt)?),
        WireStep::Revise(details) => Step::Revise(Box::new(details_from(details, stamp)?)),
        WireStep::Submit(text) => Step::Submit(remark("", text)?),
        WireStep::AddItem(it) => Step::AddItem(item(it, stamp)?),
        WireStep::Custody(it) => Step::Custody(
            it.item,
            Custody {
                stamp: stamp.clone(),
                custodian: line("custodian", &it.custodian)?,
                disposal: maybe(&it.disposal, |code| coded!(Disposal, "disposal", code))?,
                text: remark("text", &it.text)?,
            },
        ),
        WireStep::Dates(it) => Step::Dates(dates(it, stamp.at)?),
        WireStep::Reopen(text) => Step::Reopen(reason("", text)?),
        WireStep::Extend(it) => Step::Extend(
            AdmitUntil::read(&it.admit_until)?.ok_or_else(|| Invalid::new("admit_until", "is missing".into()))?,
            class(&it.class_of_admission)?,
            reason("reason", &it.reason)?,
        ),
        WireStep::Depart(it) => {
            Step::Depart(Day::read_past("departed", &it.departed, stamp.at)?, reason("evidence", &it.evidence)?)
        }
        WireStep::ExtendDeadline(text) => Step::ExtendDeadline(reason("", text)?),
        WireStep::Correction(it) => Step::Correction(id("record", &it.record)?, it.version, reason("text", &it.text)?),
        WireStep::Decide(it) => Step::Decide(Decision {
            outcome: coded!(RedressOutcome, "outcome", it.outcome)?,
            exemptions: it
                .exemptions
                .iter()
                .map(|code| coded!(Exemption, "exemptions", code))
                .collect::<Result<_, _>>()?,
            explanation: narrative("explanation", &it.explanation)?,
            stamp: stamp.clone(),
        }),
        WireStep::Appeal(it) => Step::Appeal(Appeal {
            received: Day::read_past("received", &it.received, stamp.at)?,
            grounds: narrative("grounds", &it.grounds)?,
        }),
        WireStep::Determine(it) => {
            Step::Determine(coded!(CheckOutcome, "outcome", it.outcome)?, reason("text", &it.text)?)
        }
    })
}
