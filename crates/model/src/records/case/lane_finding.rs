//! The lane's findings in a secondary inspection, and the verdicts on them. Both are stored as exams, and recognised by
//! a fixed prefix of the exam's text. Exams are only ever added, so an exam keeps its number.

use super::secondary::Exam;
use super::{MatchVerdict, require};
use crate::base::error::Invalid;

/// How the text of a finding begins.
pub const AT_THE_LANE: &str = "Found at the lane: ";
/// The caption of a photograph from a passport's chip, attached to the crossing that referred the traveller. The chip
/// was not verified, so the photograph may show someone else.
pub const CHIP_PHOTOGRAPH: &str = "Photograph in a chip that was not verified";
const VERDICT: &str = "Verdict on exam ";

/// A finding with its newest verdict.
#[derive(Debug, PartialEq, Eq)]
pub struct LaneFinding<'a> {
    /// Its position among the exams, counted from 1.
    pub number: usize,
    pub text: &'a str,
    pub verdict: MatchVerdict,
}

/// The text of the exam that decides a finding. A positive exam confirms it, and a negative one rejects it.
pub fn verdict_text(number: usize, reason: &str) -> String {
    format!("{VERDICT}{number}: {reason}")
}

/// The number and the reason, if an exam's text is a verdict.
fn read_verdict(text: &str) -> Option<(usize, &str)> {
    let (number, reason) = text.strip_prefix(VERDICT)?.split_once(':')?;
    Some((number.parse().ok()?, reason.trim()))
}

/// The findings among an inspection's exams.
pub fn lane_findings(exams: &[Exam]) -> Vec<LaneFinding<'_>> {
    let mut findings: Vec<LaneFinding<'_>> = Vec::new();
    for (number, exam) in (1..).zip(exams) {
        if let Some(text) = exam.text.strip_prefix(AT_THE_LANE) {
            findings.push(LaneFinding { number, text, verdict: MatchVerdict::Undecided });
        } else if let Some((about, _)) = read_verdict(&exam.text)
            && let Some(finding) = findings.iter_mut().find(|it| it.number == about)
        {
            finding.verdict = if exam.positive { MatchVerdict::Confirmed } else { MatchVerdict::Rejected };
        }
    }
    findings
}

/// Checks an exam that a user adds. `is_assigned` says whether that user has the inspection.
pub(super) fn check_exam(exam: &Exam, earlier: &[Exam], is_assigned: bool) -> Result<(), Invalid> {
    require(!exam.text.starts_with(AT_THE_LANE), "text", "must not begin like a finding of the lane")?;
    let Some((number, reason)) = read_verdict(&exam.text) else { return Ok(()) };
    require(lane_findings(earlier).iter().any(|it| it.number == number), "text", "names no finding of the lane")?;
    require(!reason.is_empty(), "text", "give the reason for the verdict")?;
    require(is_assigned, "text", "only the officer who has the inspection decides a finding")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::case::secondary::ExamKind;

    fn exam(text: &str, positive: bool) -> Exam {
        Exam { kind: ExamKind::Document, positive, text: text.into() }
    }

    #[test]
    fn the_newest_verdict_of_the_assigned_officer_decides_one_finding() {
        let found = |text: &str| exam(&format!("{AT_THE_LANE}{text}"), true);
        let mut exams = vec![found("Chip"), exam("Suitcase", false), found("Stay")];
        let verdict = |number, reason, positive| exam(&verdict_text(number, reason), positive);
        assert!(check_exam(&verdict(3, "Left", false), &exams, true).is_ok());
        for (number, reason, is_assigned) in [(2, "Left", true), (3, "", true), (3, "Left", false)] {
            assert!(check_exam(&verdict(number, reason, false), &exams, is_assigned).is_err());
        }
        assert!(check_exam(&found("Seal"), &exams, true).is_err());
        exams.extend([verdict(3, "Admits it", true), verdict(3, "Has a boarding pass", false)]);
        let verdicts = Vec::from_iter(lane_findings(&exams).iter().map(|it| (it.number, it.verdict)));
        assert_eq!(verdicts, [(1, MatchVerdict::Undecided), (3, MatchVerdict::Rejected)]);
    }
}
