//! The lane's findings on the page of an inspection.

use client::v1;
use model::records::case::lane_finding::{CHIP_PHOTOGRAPH, lane_findings, verdict_text};
use model::records::case::secondary::{Exam, ExamKind};
use model::screening::verdict::Flag;
use serde::Serialize;
use serde_json::{Value, json};

use crate::web::{Error, Form};

/// The input that names the finding which a form decides.
pub const FIELD: &str = "lane_finding";
/// The findings that a doubted chip can cause. The last two can also come from a seal or a visa.
const OF_A_CHIP: [Flag; 5] =
    [Flag::ChipInvalid, Flag::ChipDiffers, Flag::ChipUndetermined, Flag::ScanUnreadable, Flag::ScanReferred];

#[derive(Serialize)]
pub struct Finding {
    number: usize,
    text: String,
    verdict: &'static str,
}

pub fn of(inspection: &v1::SecondaryDetails) -> Vec<Finding> {
    let exam = |it: &v1::CaseExam| Exam { kind: ExamKind::Document, positive: it.positive, text: it.text.clone() };
    let exams = Vec::from_iter(inspection.exams.iter().map(exam));
    let found = lane_findings(&exams).into_iter();
    found.map(|it| Finding { number: it.number, text: it.text.into(), verdict: it.verdict.code() }).collect()
}

/// Whether a finding may be about a chip whose photograph is not among the images of the referring crossing.
pub fn lack_chip_photograph(findings: &[Finding], images: &[v1::Image]) -> bool {
    findings.iter().any(|it| OF_A_CHIP.iter().any(|flag| it.text.starts_with(flag.line())))
        && images.iter().all(|it| it.caption != CHIP_PHOTOGRAPH)
}

/// The step that records a verdict.
pub fn verdict(form: &Form) -> Result<Value, Error> {
    let number = form.get(FIELD).parse().map_err(|_| Error::invalid(FIELD, "must be a number"))?;
    let (positive, text) = (form.get("verdict") == "confirmed", verdict_text(number, form.get("reason")));
    Ok(json!({ "exam": { "kind": ExamKind::Document.code(), "positive": positive, "text": text } }))
}
