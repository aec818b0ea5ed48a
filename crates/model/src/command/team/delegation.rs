//! How a cluster gets its built-in roles and its administrators: at founding, by delegation, or with a new account.

use std::collections::BTreeSet;

use super::pair;
use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::{Agency, Profile, Role};
use crate::access::principal::Category;
use crate::access::team::{BuiltInRole, Team, every_right};
use crate::audit::event::ChangedRecord;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, RoleId, UserId};
use crate::base::limits::ASSIGN_MAX;
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::command::decide::Context;
use crate::command::people::common::{Actor, Done, Step, Stop, denied, put_profile, rejected};
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::handles::{AGENCIES, ROLES, TEAM};
use crate::storage::view::{Read, View, Write};
use crate::storage::{Overlay, State};

/// The cluster's role for a job, and the write that creates it if it is missing. No role is overwritten.
pub(in crate::command) fn role_for(view: &dyn View, job: BuiltInRole, put: &Stamp) -> Step<(Role, Option<Write>)> {
    let (functions, ids) = (job.functions(), job.ids());
    for id in &ids {
        let id = RoleId::new(id)?;
        let Some(role) = ROLES.read(view, &id)? else {
            let role = Role { id, functions, put: put.clone(), version: 1 };
            return Ok((role.clone(), Some(ROLES.put_version(role))));
        };
        // A cluster may adapt a built-in role, but an administrator needs every function.
        let is_adapted = job != BuiltInRole::Administrator
            && view.state().role_version(&id, 1)?.is_some_and(|first| first.functions == functions);
        if role.functions == functions || is_adapted {
            return Ok((role, None));
        }
    }
    let [name, other] = ids;
    let text = format!(
        "the roles {name} and {other} both differ from the built-in role; give one of them the functions that \
         `portcullis role built-in` lists"
    );
    Err(rejected(RefusalCode::WrongState, text))
}

/// The functions that a grant of a built-in role would give. The cluster may have adapted the role.
pub fn functions_of_job(state: &State<'_>, job: BuiltInRole, stamp: &Stamp) -> Read<BTreeSet<Function>> {
    match role_for(&Overlay::new(state), job, stamp) {
        Ok((role, _)) => Ok(role.functions),
        Err(Stop::Refused(..)) => Ok(job.functions()),
        Err(Stop::View(error)) => Err(error),
    }
}

/// Records the founders who have an administrator's role and rights.
pub(in crate::command) fn founded(
    view: &dyn View,
    agency: &Agency,
    roles: &[Role],
    founders: &[Profile],
) -> Step<Option<Write>> {
    let job = BuiltInRole::Administrator;
    let role = roles.iter().find(|role| role.id.as_str() == job.code() && role.functions == job.functions());
    let Some(role) = role else { return Ok(None) };
    let rights = every_right(&agency.id);
    let has_all =
        |it: &&Profile| agency.is_national(&it.user) && it.roles.contains_key(&role.id) && it.assign == rights;
    let administrators: BTreeSet<UserId> = founders.iter().filter(has_all).map(|it| it.user.clone()).collect();
    if administrators.is_empty() || !view.level()?.has(Feature::SmallTeams) {
        return Ok(None);
    }
    Ok(Some(TEAM.put(&(), &Team { administrators, version: 1, ..Team::default() })?))
}

/// Makes two national control officers administrators, and creates the missing built-in roles. The caller has checked
/// that both signed.
pub(in crate::command) fn delegate(view: &dyn View, context: Context, users: [&UserId; 2]) -> Step<Done> {
    match plan(view, users, context.time)? {
        (_, changes) if changes.is_empty() => {
            Err(rejected(RefusalCode::WrongState, "both are administrators already, and no built-in role is missing"))
        }
        (done, _) => Ok(done),
    }
}

/// What a delegation would change, in sentences, or why it would be refused.
pub fn preview_delegation(
    state: &State<'_>,
    users: [&UserId; 2],
    now: UnixMillis,
) -> Read<Result<Vec<String>, Refusal>> {
    match plan(&Overlay::new(state), users, now) {
        Ok((_, changes)) => Ok(Ok(changes)),
        Err(Stop::Refused(refusal, _)) => Ok(Err(refusal)),
        Err(Stop::View(error)) => Err(error),
    }
}

/// The effects of a delegation, and a sentence for each.
fn plan(view: &dyn View, users: [&UserId; 2], now: UnixMillis) -> Step<(Done, Vec<String>)> {
    let [first, second] = pair(view, users, now)?;
    let team = joined(view, &first.agency, &users)?;
    let mut done = Done::new(TEAM.put(&(), &team)?, Team::object(), team.version);
    let mut changes = Vec::new();
    for &job in BuiltInRole::ALL {
        let (Role { id, .. }, Some(write)) = role_for(view, job, &second.stamp())? else { continue };
        changes.push(match id.as_str() == job.code() {
            true => format!("Create the role {id}."),
            false => format!("Create the role {id}; the cluster's own role {job} stays as it is."),
        });
        done.writes.push(write);
        done.also.push(ChangedRecord::new(RecordId::of_object("role", id.as_str()), 1, ChangeKind::Created));
    }
    let (role, _) = role_for(view, BuiltInRole::Administrator, &second.stamp())?;
    for (holder, other) in [(&first, &second), (&second, &first)] {
        let after = promoted(view, &holder.profile, &role.id, other)?;
        changes.extend(differences(&holder.profile, &after));
        if !view.state().is_administrator(&after.user)? {
            changes.push(format!("Make {} an administrator, who may assign in every agency.", after.user));
        }
        if after != holder.profile {
            let Done { writes, changed, floors, .. } = put_profile(&holder.profile, after, now)?;
            done.writes.extend(writes);
            done.floors.extend(floors);
            done.also.push(ChangedRecord::new(changed.id, changed.version, ChangeKind::Updated));
        }
    }
    Ok((done, changes))
}

/// The account `before`, given an administrator's role, datasets and rights to assign. `other` is the granting officer.
fn promoted(view: &dyn View, before: &Profile, role: &RoleId, other: &Actor) -> Step<Profile> {
    if let Some(position) = view.state().personnel(&before.user)?.position {
        let text = format!("the position {position} limits {}; remove it with `personnel position`", before.user);
        return Err(rejected(RefusalCode::WrongState, text));
    }
    let mut after = before.clone();
    after.roles.entry(role.clone()).or_insert(other.stamp());
    after.control_officer.get_or_insert_with(|| other.profile.user.clone());
    give_every_right(&mut after);
    Ok(after)
}

pub(super) fn give_every_right(account: &mut Profile) {
    account.datasets = BuiltInRole::Administrator.datasets();
    let in_own_agency = every_right(&account.agency);
    account.assign.extend(in_own_agency.iter().cloned());
    if account.assign.len() > ASSIGN_MAX {
        // An administrator's rights in the operating agency count in all others.
        account.assign = in_own_agency;
    }
}

fn differences(before: &Profile, after: &Profile) -> Vec<String> {
    let user = &after.user;
    let roles = after.roles.keys().filter(|role| !before.roles.contains_key(*role));
    let mut changes: Vec<String> =
        roles.map(|role| format!("Grant {user} the role {role}, which has every function but ncic-query.")).collect();
    let datasets: Vec<&str> = after.datasets.difference(&before.datasets).map(|it| it.code()).collect();
    if !datasets.is_empty() {
        changes.push(format!("Give {user} the datasets {}.", datasets.join(", ")));
    }
    let functions: BTreeSet<&str> = after.assign.difference(&before.assign).map(|it| it.function.code()).collect();
    if !functions.is_empty() {
        changes.push(format!("Let {user} assign over every dataset: {}.", Vec::from_iter(functions).join(", ")));
    }
    if let (None, Some(officer)) = (&before.control_officer, &after.control_officer) {
        changes.push(format!("Make {officer} the control officer of {user}."));
    }
    changes
}

/// Makes a new account an administrator. The caller has checked both signatures, and writes the account.
pub(in crate::command) fn appoint(view: &dyn View, signers: [&UserId; 2], account: &mut Profile) -> Step<Vec<Write>> {
    let [first, _] = pair(view, signers, account.requested.at)?;
    if !view.state().is_administrator(signers[0])? || !view.state().is_administrator(signers[1])? {
        return Err(denied(RefusalCode::NotEntitled, Denial::Approval, "only two administrators appoint another"));
    }
    let mut operator = first.agency;
    if account.agency != operator.id || account.category != Category::ControlOfficer {
        return Err(rejected(
            RefusalCode::Invalid,
            "role: an administrator is a control officer of the operating agency",
        ));
    }
    give_every_right(account);
    operator.national.insert(account.user.clone());
    operator.version += 1;
    operator.validate()?;
    let team = joined(view, &operator, &[&account.user])?;
    Ok(vec![TEAM.put(&(), &team)?, AGENCIES.put(operator)])
}

/// The next version of the team, with `users` added as administrators. Administrators who are no longer national
/// control officers are dropped, which bounds the list, because the number of those officers is limited.
pub(super) fn joined(view: &dyn View, operator: &Agency, users: &[&UserId]) -> Step<Team> {
    let mut team = view.state().team()?;
    team.administrators.retain(|user| operator.is_national(user));
    team.administrators.extend(users.iter().copied().cloned());
    team.version += 1;
    Ok(team)
}
