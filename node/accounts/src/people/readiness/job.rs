//! Whether an account has the functions and datasets that its built-in roles, or its present functions, need.

use std::collections::{BTreeMap, BTreeSet};

use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::duty::may_hold;
use model::access::principal::Category;
use model::access::standing::function_denials;
use model::access::team::BuiltInRole;
use model::records::record::Dataset;
use node_core::gate::remedy::{add_dataset, agree, grant};

use super::{Account, Severity, Topic, listed};

use Function::*;

/// Each entry is a supporting function, followed by the functions whose commands or screens need it.
const SUPPORTING_FUNCTIONS: [(Function, &[Function]); 7] = [
    (
        UserView,
        &[
            UserApprove,
            StandingRecord,
            UserCertify,
            UserSuspend,
            UserReinstate,
            UserClose,
            FunctionGrant,
            AgencyAdministration,
            AgreementDraft,
            AgreementReview,
            AgreementApprove,
            MemorandumAccept,
            AccessPolicies,
        ],
    ),
    (RecordView, &[LookoutUpdate, LookoutApprove, RecordUpdate, CaseWrite, CaseApprove, RedressCase]),
    (RecordList, &[LookoutApprove]),
    (PrimaryQuery, &[CaseApprove]),
    (CrossingRecord, &[PrimaryQuery]),
    (ClusterStatus, &[ClusterAdministration, AuditRead]),
    (DisclosureRead, &[DisclosureApprove]),
];

/// Each dataset with its content, the functions that fail without it, and those that then do only part of their work.
const DATASETS: [(Dataset, &str, &[Function], &[Function]); 5] = [
    (
        Dataset::Tecs,
        "lookouts, subject records, documents and most cases",
        &[
            PrimaryQuery,
            BatchVetting,
            LookoutCreate,
            LookoutUpdate,
            LookoutRemove,
            LookoutApprove,
            ListImport,
            OverrideRecord,
            RecordCreate,
            DocumentFeed,
            SecondaryInspect,
            RedressCase,
        ],
        &[SubjectQuery, RecordView, RecordList, CaseWrite],
    ),
    (Dataset::Apis, "passenger manifests", &[ManifestSubmit, ManifestView], &[]),
    (Dataset::Niis, "I-94 admissions", &[], &[CrossingRecord, CaseWrite]),
    (Dataset::Bci, "border crossings", &[CrossingRecord], &[QueryHistory]),
    (Dataset::Seacats, "seizures", &[], &[CaseWrite]),
];

/// The account's built-in roles. A role with a built-in name counts only if it has exactly the built-in functions.
pub(super) fn built_in(account: &Account) -> Vec<BuiltInRole> {
    let jobs = account.roles.iter().map(|role| (BuiltInRole::of_id(role.id.as_str()), &role.functions));
    jobs.filter_map(|(job, functions)| job.filter(|job| job.functions() == *functions)).collect()
}

pub(super) fn functions(account: &Account) -> Topic {
    let (profile, granted) = (&account.profile, account.granted());
    let mut topic = Topic::new(format!("may use all {} that were granted", granted.len()));
    if granted.is_empty() && profile.transactions.iter().all(|it| it.to <= account.now) {
        topic.add(Severity::Fault, "has no role and no function", account.command("user grant", "--role ROLE"));
    } else if profile.frozen {
        topic.add(
            Severity::Fault,
            "its new control officer has not affirmed its grants",
            account.command("user affirm", ""),
        );
    } else {
        unusable(account, &granted, &mut topic);
    }
    let can_be_granted = |function: &Function| !granted.contains(function) && may_hold(profile.category, *function);
    let mut named = BTreeSet::new();
    for (helper, dependants) in SUPPORTING_FUNCTIONS.iter().filter(|(helper, _)| can_be_granted(helper)) {
        let dependants = listed(dependants.iter().filter(|it| granted.contains(*it)));
        if !dependants.is_empty() && built_in(account).is_empty() {
            named.insert(*helper);
            topic.add(
                Severity::Warning,
                format!("lacks {helper}, which goes with {dependants}"),
                grant(&profile.user, *helper),
            );
        }
    }
    for role in &account.roles {
        let Some(job) = BuiltInRole::of_id(role.id.as_str()) else { continue };
        let missing = listed(job.functions().into_iter().filter(|it| can_be_granted(it) && !named.contains(it)));
        if !missing.is_empty() {
            let remedy =
                format!("if the job needs them, {} for each", account.command("user grant", "--function FUNCTION"));
            topic.add(Severity::Warning, format!("lacks {missing}, which the built-in role {job} has"), remedy);
        }
    }
    topic
}

/// Adds the functions that were granted and do not work, by cause.
fn unusable(account: &Account, granted: &BTreeSet<Function>, topic: &mut Topic) {
    let (profile, principal) = (&account.profile, &account.facts.principal);
    let mut by_cause: BTreeMap<Denial, Vec<Function>> = BTreeMap::new();
    for function in granted {
        let cause = match may_hold(profile.category, *function) {
            // A control officer may hold a function only to assign it.
            true => function_denials(principal, *function, account.now).into_iter().find(|it| *it != Denial::Duty),
            false => Some(Denial::Duty),
        };
        if let Some(cause) = cause {
            by_cause.entry(cause).or_default().push(*function);
        }
    }
    for (cause, functions) in by_cause {
        let (why, remedy) = match cause {
            Denial::Duty => {
                (format!("the category {} cannot hold", profile.category), "use an account of another category".into())
            }
            Denial::Agreement => ("no agreement names".into(), agree(&profile.agency, "--function FUNCTION")),
            Denial::Nationality => ("only nationals may use".into(), account.command("user revoke", "--role ROLE")),
            _ => {
                let (position, role) = (
                    account.command("access personnel position", "POSITION"),
                    account.command("user grant", "--role ROLE"),
                );
                ("its position, or the control create-by-role, excludes".into(), format!("{position} or {role}"))
            }
        };
        topic.add(Severity::Fault, format!("{why} {}", listed(functions)), remedy);
    }
}

pub(super) fn datasets(account: &Account) -> Topic {
    let (profile, principal, granted) = (&account.profile, &account.facts.principal, account.granted());
    let (mut topic, jobs) = (Topic::new(listed(&principal.datasets)), built_in(account));
    for (dataset, content, fail, limited) in DATASETS.iter().filter(|it| !principal.datasets.contains(&it.0)) {
        let held = |functions: &[Function]| listed(functions.iter().filter(|it| granted.contains(*it)));
        let (fail, limited) = (held(fail), held(limited));
        let (severity, needed_by) = match jobs.iter().find(|job| job.datasets().contains(dataset)) {
            Some(job) => (Severity::Fault, format!("the role {job}")),
            None if fail.is_empty() && limited.is_empty() => continue,
            None if fail.is_empty() => (Severity::Warning, format!("part of {limited}")),
            None if profile.category == Category::ControlOfficer => (Severity::Warning, fail),
            None => (Severity::Fault, fail),
        };
        let remedy = if !profile.datasets.contains(dataset) {
            add_dataset(&profile.user, *dataset)
        } else if principal.agreement.as_ref().is_some_and(|scope| !scope.datasets.contains(dataset)) {
            agree(&profile.agency, &format!("--dataset {dataset}"))
        } else {
            format!("its position excludes it: {}", account.command("access personnel position", "POSITION"))
        };
        topic.add(severity, format!("lacks {dataset} ({content}), needed for {needed_by}"), remedy);
    }
    topic
}
