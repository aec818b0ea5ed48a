//! The lane's findings about a traveller's documents and stays, as the first exams of their secondary inspection.

use model::base::limits::COMMENT_CHARS_MAX;
use model::records::case::lane_finding::AT_THE_LANE;
use model::records::case::secondary::{Exam, ExamKind};
use model::screening::verdict::Flag;

/// What the scans add to a flag. None if the flag is about neither a document nor a stay. Nothing is copied from an
/// I-94, a visa or a travel authorisation, because a reader of the inspection may not be allowed to read those.
fn details(flag: Flag, scan_faults: &[String]) -> Option<Vec<String>> {
    Some(match flag {
        Flag::OpenOverstay | Flag::EarlierOverstay | Flag::UnendedStay => Vec::new(),
        Flag::StayExhausted | Flag::EarlierForgery | Flag::AuthorisationDenied | Flag::EntryMissing => Vec::new(),
        _ if flag.is_from_scan() => scan_faults.to_vec(),
        _ if flag.code().starts_with("visa-") => Vec::new(),
        _ => return None,
    })
}

fn heading(flag: Flag) -> String {
    format!("{AT_THE_LANE}{}", flag.line())
}

/// One exam for each of a traveller's flags that is about a document or a stay.
pub(super) fn exams_of(flags: impl Iterator<Item = Flag>, scan_faults: &[String]) -> Vec<(Flag, Exam)> {
    let exam = |flag: Flag| {
        let mut parts = vec![heading(flag)];
        parts.extend(details(flag, scan_faults)?);
        let text = parts.join(". ").replace(".. ", ". ").chars().take(COMMENT_CHARS_MAX).collect();
        Some((flag, Exam { kind: ExamKind::Document, positive: true, text }))
    };
    flags.filter_map(exam).collect()
}

/// Adds the findings that an inspection does not have yet.
pub(super) fn add_exams(exams: &mut Vec<Exam>, found: &[(Flag, Exam)]) {
    for (flag, exam) in found {
        if exams.iter().all(|it| !it.text.starts_with(&heading(*flag))) {
            exams.push(exam.clone());
        }
    }
}
