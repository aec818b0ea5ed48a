//! Checks manifests. A traveller whom a node would store but not clear for lack of data is a fault too.

use arrivals::Kind;
use edifact::{ListKind, MessageType};
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::identity::number_readings::with_ascii_digits;
use model::screening::manifest::{Action, Document, Traveller};
use proto::convert::manifests::message_from;
use proto::v1;

use super::{Flaw, Report};
use crate::inbound::notices;

/// Our name of a field, and its names in eAPIS and eNOAD. A fault is reported once, under the sender's name.
const NOTICE_FIELDS: [(&str, [&str; 2]); 3] = [
    ("surname", ["Surname", "LAST_NAME"]),
    ("birth_date", ["Birthdate", "BIRTH_DT"]),
    ("document", ["DocumentNbr", "ID_NUM"]),
];

/// Fails if the manifest would be refused. Otherwise returns each traveller's problems.
pub(super) fn problems(manifest: v1::Manifest, now: UnixMillis) -> Result<Vec<Vec<Invalid>>, Invalid> {
    let message = message_from(manifest, now)?;
    Ok(message.travellers.iter().map(|it| of_traveller(it, message.action == Action::List)).collect())
}

/// Only a list must be complete. Other messages add to what an earlier one stated.
fn of_traveller(traveller: &Traveller, is_listed: bool) -> Vec<Invalid> {
    let stated = |problem: &String| {
        // A notice's problems begin with the person's position, which is reported as the row.
        let numbered = problem.strip_prefix("person ").and_then(|rest| rest.split_once(": "));
        let problem = numbered.map_or(problem.as_str(), |(_, rest)| rest);
        let (field, cause) = problem.split_once(": ").unwrap_or(("problems", problem));
        Invalid::new(field, cause.into())
    };
    let mut problems = Vec::from_iter(traveller.problems.iter().map(stated));
    if is_listed {
        let missing = |field: &str| Invalid::new(field, "is missing, so the traveller would not be cleared".into());
        problems.extend(traveller.missing().into_iter().map(missing));
    }
    if !traveller.birth_date.is_empty()
        && let Err(error) = with_ascii_digits(&traveller.birth_date).parse::<BirthDate>()
    {
        problems.push(Invalid::new("birth_date", error.reason));
    }
    for (ours, theirs) in NOTICE_FIELDS {
        let is_theirs = |it: &Invalid| theirs.iter().any(|name| it.field.rsplit('/').next() == Some(*name));
        if problems.iter().any(is_theirs) {
            problems.retain(|it| it.field != ours);
        }
    }
    problems
}

/// Reports the problems of the next traveller.
fn add_traveller(report: &mut Report, problems: Vec<Invalid>) {
    report.read += 1;
    let row = Some(report.read as u64);
    report.faults.extend(problems.into_iter().map(|it| Flaw::of(row, it)));
}

pub(super) fn check_notice(report: &mut Report, kind: Kind, message: &[u8], now: UnixMillis) {
    let notice = match notices::read(kind, message) {
        Ok(notice) => notice,
        Err(arrivals::Error::Field { field, cause }) => return report.faults.push(Flaw::new(None, &field, cause)),
        Err(error) => return report.faults.push(Flaw::of_file(error)),
    };
    report.warnings.extend(notice.warnings.iter().map(Flaw::of_file));
    match problems(notice.into_manifest(), now) {
        Ok(travellers) => travellers.into_iter().for_each(|it| add_traveller(report, it)),
        Err(error) => report.faults.push(Flaw::of(None, error)),
    }
}

fn of_segment(problem: &edifact::Problem) -> Invalid {
    Invalid::new(problem.tag, problem.to_string())
}

pub(super) fn check_edifact(report: &mut Report, message: &[u8]) {
    let input = match edifact::read_input(message) {
        Ok(input) => input,
        Err(error) => return report.faults.push(Flaw::of_file(error)),
    };
    report.faults.extend(input.unreadable.iter().chain(&input.rejections).map(|it| Flaw::of(None, of_segment(it))));
    if input.messages.is_empty() {
        report.warnings.push(Flaw::of_file("the file has no PAXLST or PNRGOV that can be read"));
    }
    for received in &input.messages {
        check_message(report, &received.manifest);
    }
}

fn check_message(report: &mut Report, manifest: &edifact::Manifest) {
    report.warnings.extend(manifest.warnings.iter().map(|it| Flaw::of(None, of_segment(it))));
    if manifest.envelope.test {
        report.warnings.push(Flaw::new(None, "UNB", "marks a test, so nobody would be stored or screened"));
    }
    if manifest.truncated {
        report.faults.push(Flaw::new(None, "UNT", "is missing, so travellers may be missing too"));
    }
    let needs_flight = !matches!(manifest.list, ListKind::MasterCrew | ListKind::GatePass);
    let has_flight = manifest.border_leg().is_some_and(|leg| leg.departure.is_some() && !leg.number.is_empty());
    if needs_flight && !has_flight {
        report.faults.push(Flaw::new(None, "flight", "needs a number and a date of departure"));
    }
    let is_list =
        needs_flight && manifest.message_type == MessageType::Paxlst && manifest.action == edifact::Action::Add;
    for it in &manifest.travellers {
        let document = |it: &edifact::Document| Document {
            kind: if it.kind.starts_with('V') { "visa".into() } else { String::new() },
            number: it.number.clone(),
            ..Document::default()
        };
        let needed = Traveller {
            surname: it.surname.clone(),
            birth_date: it.birth.as_ref().map(ToString::to_string).unwrap_or_default(),
            documents: it.documents.iter().map(document).collect(),
            ..Traveller::default()
        };
        add_traveller(report, it.problems.iter().map(of_segment).chain(of_traveller(&needed, is_list)).collect());
    }
}
