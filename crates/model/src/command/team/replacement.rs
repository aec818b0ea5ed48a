//! Hands an administrator's place and accounts over to a new account.

use super::delegation::{give_every_right, joined};
use super::pair;
use crate::access::denial::Denial;
use crate::access::people::Profile;
use crate::access::principal::Category;
use crate::access::team::Team;
use crate::audit::event::ChangedRecord;
use crate::base::error::RefusalCode;
use crate::base::ids::UserId;
use crate::base::limits::SUPERIORS_MAX;
use crate::command::decide::Context;
use crate::command::people::common::{Done, Step, denied, existing_account, put_profile, rejected};
use crate::records::change::ChangeKind;
use crate::storage::handles::{AGENCIES, PROFILES, TEAM};
use crate::storage::view::View;

/// The maximum number of accounts that one log entry rewrites.
const ACCOUNTS_MAX: usize = 2_000;

/// Makes the successor an administrator instead of the one who leaves. The caller has checked both signatures, and closes
/// the leaving account next.
pub(in crate::command) fn replace(
    view: &dyn View,
    context: Context,
    signers: [&UserId; 2],
    leaving: &UserId,
    successor: &UserId,
) -> Step<Done> {
    let state = view.state();
    let [first, _] = pair(view, signers, context.time)?;
    if !state.is_administrator(signers[0])? || !state.is_administrator(signers[1])? {
        return Err(denied(RefusalCode::NotEntitled, Denial::Approval, "only two administrators replace one"));
    }
    if !state.is_administrator(leaving)? {
        return Err(rejected(RefusalCode::WrongState, format!("{leaving} is not an administrator")));
    }
    let (mut operator, new) = (first.agency, existing_account(view, successor)?);
    if new.agency != operator.id || new.category != Category::ControlOfficer {
        return Err(rejected(RefusalCode::Invalid, "successor: must be a control officer of the operating agency"));
    }
    // The agency's epoch is not raised: only the leaving account loses access, and closing that account raises the
    // account's own epoch.
    operator.national.remove(leaving);
    operator.national.insert(successor.clone());
    operator.version += 1;
    operator.validate()?;
    let team = joined(view, &operator, &[successor])?;
    let mut done = Done::new(TEAM.put(&(), &team)?, Team::object(), team.version);
    done.writes.push(AGENCIES.put(operator));

    let staying = if signers[0] == leaving { signers[1] } else { signers[0] };
    for before in affected(view, leaving, successor)? {
        let mut after = before.clone();
        if is_controlled_by(&before, leaving) {
            // The grants are not frozen, as they normally are under a new control officer: two administrators have
            // signed for these grants, and the successor may assign them all.
            after.control_officer = Some(if before.user == *successor { staying.clone() } else { successor.clone() });
        }
        if before.user == *successor {
            give_every_right(&mut after);
        }
        // The successor becomes a supervisor of the leaving account and of the accounts that it supervised, including
        // its own predecessors. That gives the successor the notices of their lookouts.
        let inherits = after.supervisors.remove(leaving) || before.user == *leaving;
        if inherits && after.supervisors.len() < SUPERIORS_MAX {
            after.supervisors.insert(successor.clone());
        }
        let Done { writes, changed, floors, .. } = put_profile(&before, after, context.time)?;
        done.writes.extend(writes);
        done.floors.extend(floors);
        done.also.push(ChangedRecord::new(changed.id, changed.version, ChangeKind::Updated));
    }
    Ok(done)
}

fn is_controlled_by(account: &Profile, officer: &UserId) -> bool {
    !account.is_closed() && account.control_officer.as_ref() == Some(officer)
}

/// The two accounts themselves, and those that name the one who leaves.
fn affected(view: &dyn View, leaving: &UserId, successor: &UserId) -> Step<Vec<Profile>> {
    let mut found = Vec::new();
    PROFILES.scan(view.state()).each(|user, account| {
        if user == *leaving
            || user == *successor
            || is_controlled_by(&account, leaving)
            || account.supervisors.contains(leaving)
        {
            found.push(account);
        }
        found.len() <= ACCOUNTS_MAX
    })?;
    if found.len() > ACCOUNTS_MAX {
        let text =
            format!("a replacement changes at most {ACCOUNTS_MAX} accounts; move some with `user superiors` first");
        return Err(rejected(RefusalCode::WrongState, text));
    }
    Ok(found)
}
