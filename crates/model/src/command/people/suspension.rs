//! Suspends, reinstates and closes accounts. One person may suspend. Reinstating needs two: the account's control
//! officer and one of its supervisors, never the holder. Under the small-team profile an administrator can be either.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::profile::{AccountState, Capacity, Cause, Profile, Suspension};
use crate::access::principal::Category;
use crate::base::error::RefusalCode;
use crate::base::ids::UserId;
use crate::command::people::common::{Actor, Step, denied, existing_account, rejected};
use crate::command::team::recovery;
use crate::storage::view::View;

pub fn suspend(view: &dyn View, actor: &Actor, before: &Profile, cause: Cause) -> Step<Profile> {
    match cause {
        Cause::Auto => {
            return Err(rejected(RefusalCode::Invalid, "cause: only the denial score suspends automatically"));
        }
        Cause::ControlOfficer => actor.require_authority_over(view, before)?,
        Cause::Opr => {
            actor.require_other_user(&before.user)?;
            actor.require_operating_agency()?;
            // Staff of the Office of Professional Responsibility (OPR) are recognised by holding the function that
            // records investigations.
            if !actor.principal.holds(Function::StandingRecord, actor.now) {
                return Err(denied(RefusalCode::NotEntitled, Denial::Function, "this cause is for OPR"));
            }
        }
    }
    if matches!(before.state, AccountState::Requested(_)) {
        return Err(rejected(RefusalCode::WrongState, "the account is not active yet"));
    }
    // Suspending again cancels any agreement to reinstate.
    let by = Some(actor.profile.user.clone());
    let state = AccountState::Suspended(Suspension { cause, at: actor.now, by, agreed: None });
    Ok(Profile { state, ..before.clone() })
}

/// The first person's agreement is stored, and the second lifts the suspension. An expired course, investigation or
/// certification still blocks the account afterwards.
pub fn reinstate(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    actor.require_other_user(&before.user)?;
    let AccountState::Suspended(suspension) = &before.state else {
        return Err(rejected(RefusalCode::WrongState, "the account is not suspended"));
    };
    let caller = &actor.profile.user;
    let has_both_capacities = view.state().is_small_team_administrator(caller)?;
    let capacity = match actor.profile.category {
        Category::ControlOfficer if before.control_officer.as_ref() == Some(caller) => Capacity::ControlOfficer,
        Category::Supervisor if before.supervisors.contains(caller) => Capacity::Supervisor,
        _ if has_both_capacities => Capacity::Supervisor,
        _ => {
            let text = "a suspension is lifted by the account's control officer and one of its supervisors";
            return Err(denied(RefusalCode::NotEntitled, Denial::Approval, text));
        }
    };
    let first_has_both_capacities = match &suspension.agreed {
        Some((first, _)) => {
            view.state().is_small_team_administrator(first)? && existing_account(view, first)?.is_active()
        }
        None => false,
    };
    // The agreement of someone who is no longer a superior does not count.
    let still_counts = |(first, capacity): &&(UserId, Capacity)| match capacity {
        _ if first_has_both_capacities => true,
        Capacity::ControlOfficer => before.control_officer.as_ref() == Some(first),
        Capacity::Supervisor => before.supervisors.contains(first),
    };
    let state = match suspension.agreed.as_ref().filter(still_counts) {
        Some((first, _)) if first == caller => {
            return Err(denied(RefusalCode::SeparationOfDuties, Denial::Duty, "the other of the two must agree now"));
        }
        // Two supervisors are not enough: the control officer is one of the two.
        Some((_, first_capacity))
            if *first_capacity != capacity || has_both_capacities || first_has_both_capacities =>
        {
            AccountState::Active(actor.stamp())
        }
        _ => AccountState::Suspended(Suspension { agreed: Some((caller.clone(), capacity)), ..suspension.clone() }),
    };
    Ok(Profile { state, ..before.clone() })
}

/// Closes an account permanently and removes its grants. The row stays, so that its id and certificates are never
/// reused.
pub fn close(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    actor.require_authority_over(view, before)?;
    recovery::may_close(view.state(), &before.user)?;
    Ok(Profile {
        state: AccountState::Closed(actor.stamp()),
        roles: BTreeMap::new(),
        functions: BTreeMap::new(),
        transactions: Vec::new(),
        assign: BTreeSet::new(),
        proposed_assign: None,
        ..before.clone()
    })
}
