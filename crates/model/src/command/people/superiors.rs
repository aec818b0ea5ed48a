//! Changes an account's superiors and stations.

use std::collections::BTreeSet;

use crate::access::denial::Denial;
use crate::access::people::profile::Profile;
use crate::base::error::RefusalCode;
use crate::base::ids::PortId;
use crate::command::people::common::{Actor, Step, agency, denied};
use crate::command::people::request;
use crate::command::people::user::Superiors;
use crate::storage::view::View;

/// Sets an account's control officer and supervisors. Allowed for a national control officer. Changing the control
/// officer freezes the account's grants until the new one affirms them.
pub fn set(view: &dyn View, actor: &Actor, before: &Profile, superiors: &Superiors) -> Step<Profile> {
    actor.require_other_user(&before.user)?;
    let account_agency = agency(view, &before.agency)?;
    if !actor.is_national_for(&account_agency) {
        let text = "who stands above an account is set by a national control officer";
        return Err(denied(RefusalCode::NotEntitled, Denial::Delegation, text));
    }
    let officer = Some(&superiors.control_officer);
    request::superiors(view, &account_agency, &before.user, officer, &superiors.supervisors)?;
    let mut after = before.clone();
    after.supervisors = superiors.supervisors.clone();
    if before.control_officer.as_ref() != officer {
        after.control_officer = officer.cloned();
        after.frozen = before.has_grants();
    }
    Ok(after)
}

/// Sets the ports at which an account may work. Allowed for the account's control officer (R14).
pub fn stations(actor: &Actor, before: &Profile, stations: &BTreeSet<PortId>) -> Step<Profile> {
    actor.require_control_officer(before)?;
    Ok(Profile { stations: stations.clone(), ..before.clone() })
}
