//! The register and personnel files as messages.

use model::access::governance::{
    Course, Entry, Exception, Extension, Fact, FileEntry, Item, ListedAgency, PersonnelFile, Question, UserNotice,
};
use model::access::people::profile::Background;
use model::base::time::UnixMillis;

use super::people_to::stamp_to;
use crate::v1;
use crate::v1::personnel_fact::Fact as F;
use crate::v1::register_item::Item as I;

fn codes<T: ToString>(values: impl IntoIterator<Item = T>) -> Vec<String> {
    values.into_iter().map(|it| it.to_string()).collect()
}

/// A course without its answers.
pub fn course_to(course: Course) -> v1::Course {
    let Course { kind, title, lesson, pass_mark, questions } = course;
    let question = |Question { text, choices, answer: _ }| v1::CourseQuestion { text, choices, answer: 0 };
    v1::Course {
        kind: kind.to_string(),
        title,
        lesson,
        pass_mark,
        questions: questions.into_iter().map(question).collect(),
    }
}

/// An agency with its kind.
pub fn listed_to(ListedAgency { id, name, kind }: ListedAgency) -> v1::ListedAgency {
    v1::ListedAgency { id: id.to_string(), name, kind: kind.to_string() }
}

/// An entry of the register.
pub fn entry_to(entry: Entry) -> v1::RegisterEntry {
    let (_, agency, name) = entry.item.key().row();
    let item = match entry.item {
        Item::Controls(on) => I::Controls(v1::ControlSet { on: codes(on) }),
        Item::Position(it) => I::Position(v1::JobPosition {
            code: it.code,
            title: it.title,
            functions: codes(it.functions),
            datasets: codes(it.datasets),
        }),
        Item::Course(it) => I::Course(course_to(it)),
        Item::Agency(it) => I::Agency(listed_to(it)),
        Item::Charter(it) => I::Charter(v1::AgreementCharter {
            agency: it.agency.to_string(),
            agreement: it.agreement.to_string(),
            reason: it.reason,
            scope: it.scope,
            purpose: it.purpose,
            concurrences: it.concurrences,
        }),
        Item::Matter(it) => {
            I::Matter(v1::GrandJuryMatter { agency: it.agency.to_string(), code: it.code, users: codes(it.users) })
        }
        Item::Transfer(it) => I::Transfer(v1::TransferAuthority {
            grantor: it.grantor.to_string(),
            sender: it.sender.to_string(),
            recipient: it.recipient,
            record: it.record.map_or("any".into(), |id| id.to_string()),
            reference: it.reference,
            until: it.until.rfc3339(),
        }),
    };
    let item = Some(v1::RegisterItem { item: Some(item) });
    v1::RegisterEntry { agency, name, item, put: Some(stamp_to(&entry.put)), version: entry.version }
}

fn exception_to(it: &Exception) -> v1::NationalityException {
    v1::NationalityException { authority: it.authority.clone(), until: it.until.rfc3339() }
}

fn extension_to(it: &Extension) -> v1::AccountExtension {
    v1::AccountExtension { datasets: codes(&it.datasets), role: codes(&it.role).concat() }
}

/// The current content of a personnel file as a message, without its history.
pub fn file_to(file: &PersonnelFile) -> v1::PersonnelRecord {
    let notice = |notice: &UserNotice| v1::UserNotice {
        code: notice.to_string(),
        text: notice.text().into(),
        acknowledged_at: file.acknowledged.get(notice).map(|at| at.rfc3339()).unwrap_or_default(),
    };
    v1::PersonnelRecord {
        justification: file.justification.as_ref().map(|(need, _)| need.clone()).unwrap_or_default(),
        justified: file.justification.as_ref().map(|(_, stamp)| stamp_to(stamp)),
        position: file.position.clone().unwrap_or_default(),
        exception: file.exception.as_ref().map(exception_to),
        extension: file.proposed.as_ref().map(|(it, _)| extension_to(it)),
        proposed: file.proposed.as_ref().map(|(_, stamp)| stamp_to(stamp)),
        notices: UserNotice::ALL.iter().map(notice).collect(),
        ..Default::default()
    }
}

fn investigation_to(it: &Background) -> v1::Background {
    v1::Background { kind: it.kind.to_string(), completed: it.completed.rfc3339(), adjudicated: it.adjudicated }
}

/// An entry of a file's history.
pub fn history_to(number: u64, entry: &FileEntry) -> v1::PersonnelEntry {
    let fact = match &entry.fact {
        Fact::Investigation(it) => F::Investigation(investigation_to(it)),
        Fact::Verification(it) => F::Verification(v1::InvestigationCheck {
            system: it.system.clone(),
            found: it.found.as_ref().map(investigation_to),
            agrees: it.agrees,
        }),
        Fact::OprHold(hold) => F::OprHold(*hold),
        Fact::Test(it) => F::Test(v1::TestResult {
            course: it.course.to_string(),
            taken: it.taken.rfc3339(),
            score: it.score,
            passed: it.passed,
            course_version: it.course_version.unwrap_or_default(),
        }),
        Fact::Acknowledged(notice) => F::Acknowledged(notice.to_string()),
        Fact::Justification(need) => F::Justification(need.clone()),
        Fact::Position(code) => F::Position(code.clone().unwrap_or_default()),
        Fact::Exception(Some(it)) => F::Exception(exception_to(it)),
        Fact::Exception(None) => F::EndException(v1::Nothing {}),
        Fact::ProposeExtension(it) => F::ProposeExtension(extension_to(it)),
        Fact::ConfirmExtension(it) => F::ConfirmExtension(extension_to(it)),
        Fact::RemoveDatasets(datasets) => F::RemoveDatasets(v1::DatasetList { datasets: codes(datasets) }),
    };
    let (fact, recorded) = (Some(v1::PersonnelFact { fact: Some(fact) }), entry.recorded.as_ref().map(stamp_to));
    v1::PersonnelEntry { number, fact, summary: summary(&entry.fact), recorded }
}

/// A fact in words.
pub fn summary(fact: &Fact) -> String {
    let day = |at: UnixMillis| at.day().map(|day| day.to_string()).unwrap_or_default();
    let added = |it: &Extension| [codes(&it.datasets), codes(it.role.iter().map(|id| format!("role {id}")))].concat();
    match fact {
        Fact::Investigation(it) => {
            let outcome = if it.adjudicated { "favourably adjudicated" } else { "not favourably adjudicated" };
            format!("Investigation ({}) completed on {}, {outcome}", it.kind.code().to_uppercase(), day(it.completed))
        }
        Fact::Verification(it) => match it.found.clone().map(|found| summary(&Fact::Investigation(found))) {
            Some(found) if it.agrees => format!("Verified with {}: {found}", it.system),
            Some(found) => format!("The account differs from {}, which reports: {found}", it.system),
            None => format!("Not verified: {} has no investigation of this person", it.system),
        },
        Fact::OprHold(hold) => format!("OPR hold {}", if *hold { "placed" } else { "lifted" }),
        Fact::Test(it) => {
            let outcome = if it.passed { "Passed" } else { "Failed" };
            let score = it.score.map(|score| format!(" with {score}%")).unwrap_or_default();
            let origin = it.course_version.map_or("taken elsewhere".into(), |version| format!("version {version}"));
            format!("{outcome} the {} test{score} on {} ({origin})", it.course, day(it.taken))
        }
        Fact::Acknowledged(UserNotice::OwnData) => "Read the notice about users' data".into(),
        Fact::Acknowledged(UserNotice::LevelOne) => "Agreed that level 1 is visible to all users".into(),
        Fact::Justification(need) => format!("Need to know: {need}"),
        Fact::Position(Some(code)) => format!("Position: {code}"),
        Fact::Position(None) => "Position cleared".into(),
        Fact::Exception(Some(it)) => format!("Nationality exception until {}: {}", day(it.until), it.authority),
        Fact::Exception(None) => "Nationality exception ended".into(),
        Fact::ProposeExtension(it) => format!("Extension proposed: {}", added(it).join(", ")),
        Fact::ConfirmExtension(it) => format!("Extension confirmed: {}", added(it).join(", ")),
        Fact::RemoveDatasets(datasets) => format!("Datasets removed: {}", codes(datasets).join(", ")),
    }
}
