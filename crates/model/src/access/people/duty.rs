//! Separation of duties (R09, R22): which functions each category may hold and use.

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::principal::{Category, Principal};
use crate::access::standing::{MAINTENANCE_FUNCTIONS, SECURITY_ADMINISTRATOR_FUNCTIONS};
use crate::base::ids::{AgencyId, UserId};

use Function::*;

/// Functions that change accounts and privileges, or disclose records. Each command in `command/people/` and
/// `command/disclosure/` requires one of them.
const ADMINISTRATION: [Function; 20] = [
    UserRequest,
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
    DisclosureCase,
    DisclosureApprove,
    Export,
    IslandAuthorise,
    InterfaceManage,
    // Changes to the trust store require this function.
    ReferenceTables,
];

/// Whether a category may hold a function (R09). Control officers may hold any, because they can assign only what they
/// hold. Use is restricted by [`may_act`] for administrative commands, and by the access policies for the rest.
pub fn may_hold(category: Category, function: Function) -> bool {
    match category {
        Category::ControlOfficer => true,
        Category::Supervisor => !maintains_accounts(function) && function != FindingsRead,
        Category::General => !maintains_accounts(function) && !needs_supervisor(function) && function != FindingsRead,
        Category::Maintenance => MAINTENANCE_FUNCTIONS.contains(&function),
        Category::SecurityAdministrator => SECURITY_ADMINISTRATOR_FUNCTIONS.contains(&function),
    }
}

/// Whether a function is one with which control officers maintain accounts.
fn maintains_accounts(function: Function) -> bool {
    matches!(function, FunctionGrant | UserCertify | UserClose)
}

/// Whether a function is reserved for supervisors. Control officers share some of these.
fn needs_supervisor(function: Function) -> bool {
    matches!(function, UserRequest | UserReinstate | LookoutApprove | IslandAuthorise | CaseApprove)
}

/// Whether a category may use a function to change accounts and privileges or to end a session (R09). Control officers
/// maintain accounts, but may not approve them, define roles or agencies, or record eligibility. Otherwise they could
/// grant what they may not assign.
pub fn may_act(category: Category, function: Function) -> bool {
    if function == SessionEnd {
        return matches!(category, Category::ControlOfficer | Category::SecurityAdministrator);
    }
    let is_account_management =
        maintains_accounts(function) || matches!(function, UserRequest | UserSuspend | UserReinstate);
    ADMINISTRATION.contains(&function)
        && may_hold(category, function)
        && match category {
            Category::ControlOfficer => is_account_management,
            Category::General | Category::Supervisor => true,
            Category::Maintenance | Category::SecurityAdministrator => false,
        }
}

/// Checks that the approver is a supervisor of the owning agency and not the creator (R22).
pub fn may_approve(creator: &UserId, owner: &AgencyId, approver: &Principal) -> Result<(), Denial> {
    let allowed = approver.user != *creator && approver.category == Category::Supervisor && approver.agency == *owner;
    if allowed { Ok(()) } else { Err(Denial::Approval) }
}

/// Checks that the caller's agency is the owner, which alone may change or share the object (R20).
pub fn owns(owner: &AgencyId, caller: &AgencyId) -> Result<(), Denial> {
    if owner == caller { Ok(()) } else { Err(Denial::Owner) }
}
