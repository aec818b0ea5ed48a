//! Grants (R11, R12, R21). Control officers may grant only functions that they may use and assign, only to the accounts
//! that they manage, and for no longer than they hold the function themselves. Their right to assign must cover all of
//! the account's datasets. Revocation has fewer conditions.

use std::collections::BTreeSet;

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::Role;
use crate::access::people::agency::check_count;
use crate::access::people::duty::may_hold;
use crate::access::people::profile::{AssignRight, Profile, ProposedAssign, Transaction};
use crate::access::principal::{AgreementScope, Category};
use crate::base::error::{Invalid, RefusalCode};
use crate::base::ids::{AgencyId, RoleId};
use crate::base::limits::{ASSIGN_MAX, TRANSACTION_MAX_MS};
use crate::base::time::UnixMillis;
use crate::command::governance::checks;
use crate::command::people::common::{Actor, Step, agency, agency_and_principal, denied, rejected};
use crate::command::people::user::{Assignment, Grant};
use crate::storage::handles::{PROFILES, ROLES};
use crate::storage::view::View;

pub fn grant(view: &dyn View, actor: &Actor, before: &Profile, grant: &Grant) -> Step<Profile> {
    require_grantable(view, actor, before)?;
    let mut after = before.clone();
    match grant {
        Grant::Role(id) => {
            may_assign(view, actor, before, role(view, id)?.functions, None)?;
            after.roles.entry(id.clone()).or_insert(actor.stamp());
        }
        Grant::Function(function) => {
            may_assign(view, actor, before, [*function], None)?;
            checks::may_grant_directly(view, *function)?;
            after.functions.entry(*function).or_insert(actor.stamp());
        }
    }
    Ok(after)
}

pub fn revoke(view: &dyn View, actor: &Actor, before: &Profile, grant: &Grant) -> Step<Profile> {
    actor.require_authority_over(view, before)?;
    let mut after = before.clone();
    let found = match grant {
        Grant::Role(id) => after.roles.remove(id).is_some(),
        Grant::Function(function) => after.functions.remove(function).is_some(),
    };
    if found { Ok(after) } else { Err(rejected(RefusalCode::WrongState, "the account has no such grant")) }
}

/// Grants a function for a limited time. Such a grant is called a transaction.
pub fn open(view: &dyn View, actor: &Actor, before: &Profile, assignment: Assignment) -> Step<Profile> {
    require_grantable(view, actor, before)?;
    let Assignment { function, from, to } = assignment;
    if from >= to || to <= actor.now || to.since(from) > TRANSACTION_MAX_MS {
        let reason = format!("must be after from and now, and at most {TRANSACTION_MAX_MS} ms after from");
        return Err(Invalid::new("to", reason).into());
    }
    may_assign(view, actor, before, [function], Some((from, to)))?;
    checks::may_grant_directly(view, function)?;
    let mut after = before.clone();
    after.transactions.retain(|one| actor.now < one.to);
    if !after.transactions.iter().any(|one| is_assignment(one, &assignment)) {
        after.transactions.push(Transaction { function, from, to, granted: actor.stamp() });
    }
    Ok(after)
}

pub fn close(view: &dyn View, actor: &Actor, before: &Profile, assignment: Assignment) -> Step<Profile> {
    actor.require_authority_over(view, before)?;
    let mut after = before.clone();
    after.transactions.retain(|one| !is_assignment(one, &assignment));
    if after.transactions.len() == before.transactions.len() {
        return Err(rejected(RefusalCode::WrongState, "the account has no such transaction"));
    }
    Ok(after)
}

fn is_assignment(one: &Transaction, assignment: &Assignment) -> bool {
    (one.function, one.from, one.to) == (assignment.function, assignment.from, assignment.to)
}

/// The new control officer takes responsibility for all existing grants as if granting them now. Any that they may not
/// grant must be revoked first.
pub fn affirm(view: &dyn View, actor: &Actor, before: &Profile) -> Step<Profile> {
    actor.require_control_officer(before)?;
    if !before.frozen {
        return Err(rejected(RefusalCode::WrongState, "nothing is frozen"));
    }
    let mut after = before.clone();
    after.transactions.retain(|one| actor.now < one.to);
    for id in before.roles.keys() {
        may_assign(view, actor, before, role(view, id)?.functions, None)?;
    }
    may_assign(view, actor, before, before.functions.keys().copied(), None)?;
    for one in &after.transactions {
        may_assign(view, actor, before, [one.function], Some((one.from, one.to)))?;
    }
    after.frozen = false;
    Ok(after)
}

/// Sets which functions a control officer may assign. This needs two national control officers of the operating agency,
/// neither of whom is the beneficiary.
pub fn assign(view: &dyn View, actor: &Actor, before: &Profile, assign: &BTreeSet<AssignRight>) -> Step<Profile> {
    actor.require_other_user(&before.user)?;
    if !(actor.agency.operator && actor.agency.is_national(&actor.profile.user)) {
        let text = "rights to assign come from the national control officers of the operator";
        return Err(denied(RefusalCode::NotEntitled, Denial::Delegation, text));
    }
    if before.category != Category::ControlOfficer || !before.is_active() {
        return Err(rejected(RefusalCode::WrongState, "only an active control officer assigns"));
    }
    check_count("assign", assign.len(), ASSIGN_MAX)?;
    for id in assign.iter().map(|right| &right.agency).collect::<BTreeSet<_>>() {
        agency(view, id)?;
    }
    let mut after = before.clone();
    let confirmed = match &before.proposed_assign {
        Some(proposed) => {
            let another = proposed.by != actor.profile.user && actor.agency.is_national(&proposed.by);
            let active = PROFILES.read(view, &proposed.by)?.is_some_and(|proposer| proposer.is_active());
            another && active && proposed.assign == *assign
        }
        None => false,
    };
    if confirmed {
        (after.assign, after.proposed_assign) = (assign.clone(), None);
    } else {
        after.proposed_assign = Some(ProposedAssign { assign: assign.clone(), by: actor.profile.user.clone() });
    }
    Ok(after)
}

fn role(view: &dyn View, id: &RoleId) -> Step<Role> {
    ROLES.read(view, id)?.ok_or_else(|| rejected(RefusalCode::UnknownObject, format!("there is no role {id}")))
}

/// Checks that the actor manages the account, and that it is active and not frozen (awaiting [`affirm`]). Under the
/// small-team profile administrators share all accounts.
fn require_grantable(view: &dyn View, actor: &Actor, before: &Profile) -> Step<()> {
    match view.state().is_small_team_administrator(&actor.profile.user)? {
        true => actor.require_other_user(&before.user)?,
        false => actor.require_control_officer(before)?,
    }
    if !before.is_active() {
        return Err(rejected(RefusalCode::WrongState, "only an active account is granted anything"));
    }
    if before.frozen {
        return Err(rejected(RefusalCode::WrongState, "affirm what was granted before you first"));
    }
    Ok(())
}

/// Whether the actor may give these functions to an account (R21), and the account may have them (R09, R06). The state
/// is read once for all of them, since one entry may grant a large role to hundreds of accounts.
fn may_assign(
    view: &dyn View,
    actor: &Actor,
    to: &Profile,
    functions: impl IntoIterator<Item = Function>,
    window: Option<(UnixMillis, UnixMillis)>,
) -> Step<()> {
    let is_administrator = view.state().is_administrator(&actor.profile.user)?;
    let (_, principal) = agency_and_principal(view, to, actor.now)?;
    for function in functions {
        may_assign_one(actor, is_administrator, to, principal.agreement.as_ref(), function, window)?;
    }
    Ok(())
}

fn may_assign_one(
    actor: &Actor,
    is_administrator: bool,
    to: &Profile,
    agreement: Option<&AgreementScope>,
    function: Function,
    window: Option<(UnixMillis, UnixMillis)>,
) -> Step<()> {
    let refuse = |denial, text: &str| Err(denied(RefusalCode::NotEntitled, denial, &format!("{function}: {text}")));
    let has_right = |agency: &AgencyId, dataset| {
        actor.profile.assign.contains(&AssignRight { function, agency: agency.clone(), dataset })
    };
    // An administrator's rights in the operating agency count in every agency.
    let reaches =
        |dataset| has_right(&to.agency, dataset) || (is_administrator && has_right(&actor.agency.id, dataset));
    if !to.datasets.iter().copied().all(reaches) {
        return refuse(Denial::Delegation, "you may not assign it to this agency over all datasets of the account");
    }
    if !to.datasets.is_subset(&actor.principal.datasets) {
        return refuse(Denial::Delegation, "the account is for datasets that you may not use");
    }
    let covers = |(held, from, until): &(Function, UnixMillis, UnixMillis)| {
        let open = *from <= actor.now && actor.now < *until;
        *held == function && open && window.is_some_and(|window| *from <= window.0 && window.1 <= *until)
    };
    let uses = actor.principal.functions.contains(&function) || actor.principal.transactions.iter().any(covers);
    if !uses && is_administrator && function.needs_ncic() {
        // An administrator may grant an NCIC function without holding it, because holding it without NCIC certification
        // would lock them out (R10). Check the recipient's certification instead.
        if to.standing.ncic_until().is_none_or(|until| until <= actor.now) {
            let text =
                format!("{function}: record the NCIC certification of {} first (`user standing --ncic`)", to.user);
            return Err(rejected(RefusalCode::WrongState, text));
        }
    } else if !uses {
        return refuse(Denial::Delegation, "you may not use it yourself for as long");
    }
    if !may_hold(to.category, function) {
        return refuse(Denial::Duty, "the account's category may not hold it");
    }
    if agreement.is_some_and(|scope| !scope.functions.contains(&function)) {
        return refuse(Denial::Agreement, "no agreement of the account's agency in force names it");
    }
    Ok(())
}
