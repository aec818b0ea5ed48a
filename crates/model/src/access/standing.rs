//! Checks whether a caller is eligible at all, may use a function, and may work at a station. There is no superuser:
//! the checks apply to every category (R30).
//!
//! Each check has two forms. One returns all denial reasons, which the policies in `access/` must also give. The other
//! returns the first, which the audit log records.

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::principal::{Category, Principal};
use crate::base::ids::PortId;
use crate::base::time::UnixMillis;

crate::coded! {
    /// Actions that stay available after a course or certification lapses, so that the user can renew it. Ending a
    /// session is always available.
    pub enum Remedy {
        1 "take-course" => TakeCourse,
        2 "recertify" => Recertify,
        3 "log-off" => LogOff,
    }
}

/// The functions that foreign service nationals may use: only queries and viewing their results (R05).
pub const FOREIGN_SERVICE_FUNCTIONS: &[Function] =
    &[Function::PrimaryQuery, Function::SubjectQuery, Function::RecordView, Function::OverrideList];

/// The functions that systems maintenance may use: none that reads or writes record content or the audit log, which
/// names people (R09). This is an allowlist, so new functions are denied by default.
pub const MAINTENANCE_FUNCTIONS: &[Function] =
    &[Function::MatchingPolicies, Function::ClusterStatus, Function::ClusterAdministration];

/// The functions that security administrators may use. They review the audit log and its users, and end sessions, but
/// read no records and change no privileges (R09).
pub const SECURITY_ADMINISTRATOR_FUNCTIONS: &[Function] =
    &[Function::AuditRead, Function::FindingsRead, Function::ClusterStatus, Function::UserView, Function::SessionEnd];

/// Whether `until` is still in the future. The boundary itself counts as expired.
fn current(until: Option<UnixMillis>, now: UnixMillis) -> bool {
    until.is_some_and(|until| now < until)
}

/// Every reason that bars a person from all actions, in reporting order (R23, R01, R02, R05, R10, R06, R04, R07). A
/// lapsed NCIC certification comes before all other renewable lapses.
pub fn standing_denials(principal: &Principal, now: UnixMillis) -> Vec<Denial> {
    let stale = principal.background.is_some_and(|(_, until)| !current(Some(until), now));
    let outside_agreement = principal.agreement.as_ref().is_some_and(|agreement| !current(agreement.until, now));
    let uncertified = principal.is_ncic_holder() && !current(principal.ncic_until, now);
    reasons([
        (!principal.active, Denial::Suspended),
        (principal.background.is_none(), Denial::BackgroundMissing),
        (stale, Denial::BackgroundStale),
        (!principal.national && !principal.foreign_service_national, Denial::Nationality),
        (uncertified, Denial::Ncic),
        (outside_agreement, Denial::Agreement),
        (!current(principal.course_until, now), Denial::Course),
        (!current(principal.certified_until, now), Denial::Certification),
    ])
}

/// Checks that a person is eligible.
pub fn standing(principal: &Principal, now: UnixMillis) -> Result<(), Denial> {
    first(standing_denials(principal, now))
}

/// Checks that a remedy is available. A lapsed course, account certification or NCIC certification blocks no remedy,
/// because two simultaneous lapses would otherwise lock the user out permanently. A user without an investigation, an
/// agreement or an active account cannot renew anything.
pub fn remedy(principal: &Principal, remedy: Remedy, now: UnixMillis) -> Result<(), Denial> {
    let renewable = |denial: &Denial| matches!(denial, Denial::Course | Denial::Certification | Denial::Ncic);
    match remedy {
        Remedy::LogOff => Ok(()),
        Remedy::TakeCourse | Remedy::Recertify => {
            first(standing_denials(principal, now).into_iter().filter(|denial| !renewable(denial)).collect())
        }
    }
}

/// Every reason that bars a person from a function, in reporting order (R11, R12, R06, R09, R05).
pub fn function_denials(principal: &Principal, function: Function, now: UnixMillis) -> Vec<Denial> {
    let holds = principal.holds(function, now);
    let by_transaction = principal.transactions.iter().any(|(assigned, ..)| *assigned == function);
    let not_in_agreement =
        principal.agreement.as_ref().is_some_and(|agreement| !agreement.functions.contains(&function));
    let foreign = !principal.national && principal.foreign_service_national;
    reasons([
        (!holds && !by_transaction, Denial::Function),
        (!holds && by_transaction, Denial::Transaction),
        (not_in_agreement, Denial::Agreement),
        (!is_duty(principal.category, function), Denial::Duty),
        (foreign && !FOREIGN_SERVICE_FUNCTIONS.contains(&function), Denial::Nationality),
    ])
}

/// Checks that a person may use a function. Access to a particular record is checked separately, and both are required
/// (R13).
pub fn function(principal: &Principal, function: Function, now: UnixMillis) -> Result<(), Denial> {
    first(function_denials(principal, function, now))
}

/// Whether a function is among the duties of a category (R09).
pub fn is_duty(category: Category, function: Function) -> bool {
    match category {
        // A control officer may hold this function in order to assign it, but may not use it.
        Category::General | Category::Supervisor | Category::ControlOfficer => function != Function::FindingsRead,
        Category::Maintenance => MAINTENANCE_FUNCTIONS.contains(&function),
        Category::SecurityAdministrator => SECURITY_ADMINISTRATOR_FUNCTIONS.contains(&function),
    }
}

/// Whether a person works at a station (R14).
pub fn station(principal: &Principal, station: &PortId) -> Result<(), Denial> {
    if principal.stations.contains(station) { Ok(()) } else { Err(Denial::Station) }
}

/// Every reason that bars a system link from a function. A system needs no investigation or course. It needs its own
/// agreement that covers the action (R29), must hold the function (R11, R12), and can be suspended (R23).
pub fn system_denials(principal: &Principal, function: Function, now: UnixMillis) -> Vec<Denial> {
    let named = |agreement: &crate::access::principal::AgreementScope| {
        current(agreement.until, now) && agreement.functions.contains(&function)
    };
    let role_denials = function_denials(principal, function, now)
        .into_iter()
        .filter(|denial| matches!(denial, Denial::Function | Denial::Transaction | Denial::Duty));
    reasons([
        (!principal.active, Denial::Suspended),
        (!principal.agreement.as_ref().is_some_and(named), Denial::SystemLink),
    ])
    .into_iter()
    .chain(role_denials)
    .collect()
}

/// Whether a system link may use a function.
pub fn system(principal: &Principal, function: Function, now: UnixMillis) -> Result<(), Denial> {
    first(system_denials(principal, function, now))
}

fn reasons<const N: usize>(checks: [(bool, Denial); N]) -> Vec<Denial> {
    checks.into_iter().filter_map(|(refuses, denial)| refuses.then_some(denial)).collect()
}

fn first(denials: Vec<Denial>) -> Result<(), Denial> {
    denials.first().map_or(Ok(()), |denial| Err(*denial))
}

#[cfg(test)]
#[path = "standing_test.rs"]
mod tests;
