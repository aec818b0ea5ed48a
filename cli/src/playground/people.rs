//! The people of a playground: an agency with everybody whom its commands take, founded when the cluster first serves.

use cli_base::error::CliError;
use model::access::function::Function;
use model::base::ids::{ClusterId, UserId};
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::crypto::certificate::CertificateName;

use crate::founding::{Agency, Founder, Founding, Role};

pub const AGENCY: &str = "CBP";
pub const STATION: &str = "2404";

/// Somebody with a certificate, a context and an account of his own.
pub struct Person {
    pub user: &'static str,
    /// For the portal's sign-in page.
    pub description: &'static str,
    category: &'static str,
    /// Why he asks.
    pub purpose: &'static str,
    /// What his role carries, by what it is for.
    duties: &'static [&'static [Function]],
}

impl Person {
    /// What his role carries.
    pub fn duties(&self) -> Vec<Function> {
        self.duties.concat()
    }

    /// The duties that a context file lists. Released clients refuse a file that names a function they do not know.
    pub fn listed_duties(&self) -> Vec<Function> {
        self.duties().into_iter().filter(|it| Level::of_function(*it) < Level::CASES).collect()
    }
}

use Function::*;

/// Questions, and what they find.
const ASKING: &[Function] =
    &[PrimaryQuery, SubjectQuery, BatchVetting, RecordView, RecordHistory, RecordList, QueryHistory, MatchingCompare];
const WRITING: &[Function] = &[LookoutCreate, LookoutUpdate, LookoutRemove, OverrideRecord, OverrideEnd, OverrideList];
/// Subject records, links, documents, and what happened at the lane.
const RECORDING: &[Function] = &[RecordCreate, RecordUpdate, RecordRemove, CrossingRecord];
const IMPORTING: &[Function] = &[ListImport, DocumentFeed];
const APPROVING: &[Function] = &[LookoutApprove, UserReinstate, UserView, IslandAuthorise];
/// Disclosures by word, letter and case.
const DISCLOSING: &[Function] = &[DisclosureCase, Export];
/// The accounts of others.
const KEEPING: &[Function] =
    &[UserRequest, UserCertify, UserSuspend, UserReinstate, UserClose, UserView, FunctionGrant, SessionEnd];

/// Secondary inspection and the records that follow it.
const CASE_WORK: &[Function] = &[SecondaryInspect, CaseWrite];
const CASE_REVIEW: &[Function] = &[CaseApprove, ManagementReport, LegalHold];
const REDRESS: &[&[Function]] = &[
    &[RedressCase, RecordView, RecordList, RecordHistory, SubjectQuery, QueryHistory],
    &[OverrideRecord, OverrideList, LookoutUpdate, RecordUpdate, ManagementReport, Print],
];
const RETENTION: &[&[Function]] = &[&[RetentionManage, LegalHold, RecordView, RecordList]];
const OTHERS: &[Function] = &[LookoutApprove, Print, RedressCase, RetentionManage, ManifestSubmit, ManifestView];

/// A role of its own, because anyone who holds `ncic-query` without a certification loses all access.
const NCIC_ROLE: &str = "ncic";
const NCIC_USERS: [&str; 2] = ["officer", "supervisor"];

/// What control officers of a playground may assign, and so must hold (R21).
const ASSIGNED: &[&[Function]] = &[ASKING, WRITING, RECORDING, IMPORTING, CASE_WORK, CASE_REVIEW, OTHERS];
const CONTROL_OFFICER: &[&[Function]] =
    &[KEEPING, ASKING, WRITING, RECORDING, IMPORTING, CASE_WORK, CASE_REVIEW, OTHERS];

/// The users of the lane and of administration. The first is the cluster context's own user.
pub const PEOPLE: [Person; 10] = [
    Person {
        user: "officer",
        description: "Works the lane; as an analyst, searches, enters records and vets files",
        category: "general",
        purpose: "primary",
        duties: &[ASKING, WRITING, RECORDING, IMPORTING, DISCLOSING, CASE_WORK, &[Print, ManifestView]],
    },
    Person {
        user: "supervisor",
        description: "Approves lookouts and works the queues",
        category: "supervisor",
        purpose: "primary",
        duties: &[
            ASKING,
            WRITING,
            RECORDING,
            APPROVING,
            CASE_WORK,
            CASE_REVIEW,
            &[Print, ManifestView, ManifestSubmit],
        ],
    },
    Person {
        user: "administrator",
        description: "Watches the cluster",
        category: "maintenance",
        purpose: "administration",
        duties: &[&[ClusterStatus, ClusterAdministration, MatchingPolicies]],
    },
    Person {
        user: "auditor",
        description: "Searches and verifies the audit log",
        category: "security-administrator",
        purpose: "audit",
        duties: &[&[AuditRead, FindingsRead, SessionEnd, ClusterStatus, UserView]],
    },
    Person {
        user: "control-officer",
        description: "Requests, certifies and suspends accounts",
        category: "control-officer",
        purpose: "administration",
        duties: CONTROL_OFFICER,
    },
    Person {
        user: "control-officer-2",
        description: "Confirms changes that need two control officers",
        category: "control-officer",
        purpose: "administration",
        duties: CONTROL_OFFICER,
    },
    Person {
        user: "registrar",
        description: "Approves accounts and drafts agreements",
        category: "general",
        purpose: "administration",
        duties: &[
            &[UserApprove, StandingRecord, AgencyAdministration, AgreementDraft, ReferenceTables, UserView],
            &[InterfaceManage],
        ],
    },
    Person {
        user: "privacy-officer",
        description: "Reviews agreements and disclosures",
        category: "general",
        purpose: "administration",
        duties: &[&[AgreementReview, UserView, DisclosureApprove, DisclosureRead, Print]],
    },
    Person {
        user: "custodian",
        description: "Approves agreements and issues API keys",
        category: "general",
        purpose: "administration",
        duties: &[&[AgreementApprove, MemorandumAccept, AccessPolicies, UserView, InterfaceManage]],
    },
    Person {
        user: "policy-officer",
        description: "Confirms access policies",
        category: "general",
        purpose: "administration",
        duties: &[&[AccessPolicies, UserView]],
    },
];

/// The users of redress and retention, where some steps take two people.
const BACK_OFFICE: [Person; 4] = [
    Person {
        user: "redress",
        description: "Handles access, amendment and misidentification requests",
        category: "general",
        purpose: "redress",
        duties: REDRESS,
    },
    Person {
        user: "redress-2",
        description: "Decides appeals against redress decisions",
        category: "general",
        purpose: "redress",
        duties: REDRESS,
    },
    Person {
        user: "records",
        description: "Manages retention schedules, legal holds and purges",
        category: "general",
        purpose: "administration",
        duties: RETENTION,
    },
    Person {
        user: "records-2",
        description: "Confirms retention changes that need two people",
        category: "general",
        purpose: "administration",
        duties: RETENTION,
    },
];

/// All sample users. A command acts as the first who has its function, so the back office precedes the control officers.
pub fn everyone() -> impl Iterator<Item = &'static Person> {
    let precedes = |person: &&Person| person.category != "control-officer";
    PEOPLE.iter().take_while(precedes).chain(&BACK_OFFICE).chain(PEOPLE.iter().skip_while(precedes))
}

/// A day before now, so that investigation and course have been passed when the ceremony is held.
fn yesterday(now: UnixMillis) -> String {
    now.before(24 * 60 * 60 * 1_000).day().map(|day| day.to_string()).unwrap_or_default()
}

/// What the ceremony is held with; `key` gives the public signing key of a person.
pub fn founding(
    cluster: ClusterId,
    (now, level): (UnixMillis, Level),
    key: impl Fn(&str) -> Result<String, CliError>,
) -> Result<Founding, CliError> {
    let day = yesterday(now);
    let officer = "control-officer";
    let available = |mut functions: Vec<Function>| {
        functions.retain(|function| Level::of_function(*function) <= level);
        functions
    };
    let founder = |person: &Person| -> Result<Founder, CliError> {
        let control = person.category == officer;
        let above = if person.user == officer { "control-officer-2" } else { officer };
        let supervisor = (person.user != "supervisor" && !control).then(|| "supervisor".to_string());
        let ncic = NCIC_USERS.contains(&person.user).then_some(NCIC_ROLE);
        Ok(Founder {
            user: person.user.to_string(),
            name: format!("Playground {}", person.user),
            category: person.category.to_string(),
            roles: [person.user].into_iter().chain(ncic).map(String::from).collect(),
            stations: vec![STATION.to_string()],
            datasets: ["tecs", "apis", "niis", "bci", "seacats"].map(String::from).into(),
            certificates: vec![CertificateName::user(cluster, UserId::new(person.user)?).to_string()],
            signing_key: key(person.user)?,
            control_officer: above.to_string(),
            supervisors: supervisor.into_iter().collect(),
            assigns: if control { available(ASSIGNED.concat()) } else { Vec::new() },
            investigation: "bi".to_string(),
            investigation_completed: day.clone(),
            course_passed: day.clone(),
            ncic_passed: ncic.map(|_| day.clone()).unwrap_or_default(),
            ..Founder::default()
        })
    };
    let role = |person: &Person| Role { id: person.user.to_string(), functions: available(person.duties()) };
    Ok(Founding {
        agency: Agency {
            id: AGENCY.to_string(),
            name: "U.S. Customs and Border Protection (playground)".to_string(),
            national_control_officers: vec![officer.to_string(), "control-officer-2".to_string()],
        },
        roles: everyone().map(role).chain([Role { id: NCIC_ROLE.into(), functions: vec![NcicQuery] }]).collect(),
        founders: everyone().map(founder).collect::<Result<_, _>>()?,
    })
}
