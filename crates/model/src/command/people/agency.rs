//! Creates or replaces an agency. Users cannot make themselves national control officers, and no agency can be made the
//! operator.

use serde::{Deserialize, Serialize};

use crate::access::function::Function;
use crate::access::people::floor::{Floor, Party};
use crate::access::people::{AccountState, Agency};
use crate::access::principal::Category;
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::governance::checks;
use crate::command::people::common::{
    Actor, Done, Step, actor, change_directory, check_version, existing_account, rejected, request_digest,
};
use crate::storage::handles::AGENCIES;
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutAgency {
    /// The new state. Its epoch and version are set here, and its `operator` flag is kept.
    pub agency: Agency,
    /// 0 if it does not exist yet.
    pub expected_version: u64,
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &PutAgency) -> Read<Effects> {
    let id = Party::Agency(command.agency.id.clone()).object();
    let digest = request_digest(&(&command.agency, command.expected_version))?;
    change_directory(view, context, envelope, (id, digest), &command.event, || {
        let actor = actor(view, context, envelope, Function::AgencyAdministration)?;
        put(view, &actor, &command.agency, command.expected_version)
    })
}

/// Creates or replaces an agency. The calling code has checked that `actor` may use `agency-administration`.
pub(in crate::command) fn put(view: &dyn View, actor: &Actor, agency: &Agency, expected_version: u64) -> Step<Done> {
    actor.require_operating_agency()?;
    let before = AGENCIES.read(view, &agency.id)?;
    check_version(before.as_ref().map_or(0, |agency| agency.version), expected_version)?;
    let mut after = agency.clone();
    after.validate()?;
    checks::fits_kind(&after, view.state().agency_kind(&after.id)?)?;
    after.operator = before.as_ref().is_some_and(|agency| agency.operator);
    if after.operator && (after.external || !after.active) {
        return Err(rejected(
            RefusalCode::WrongState,
            "the agency that runs the system stays in the department, and active",
        ));
    }
    let was_national = |user| before.as_ref().is_some_and(|agency| agency.is_national(user));
    if was_national(&actor.profile.user) != after.is_national(&actor.profile.user) {
        actor.require_other_user(&actor.profile.user)?;
    }
    for user in after.national.iter().filter(|user| !was_national(user)) {
        let officer = existing_account(view, user)?;
        let active = matches!(officer.state, AccountState::Active(_));
        if officer.agency != after.id || officer.category != Category::ControlOfficer || !active {
            let text = format!("{user} is no active control officer of {}", after.id);
            return Err(rejected(RefusalCode::WrongState, text));
        }
    }
    after.version = expected_version + 1;
    after.epoch = before.as_ref().map_or(0, |agency| agency.epoch);
    let mut floors = Vec::new();
    if before.is_some_and(|before| after.narrows(&before)) {
        after.epoch += 1;
        floors.push(Floor { party: Party::Agency(after.id.clone()), epoch: after.epoch });
    }
    let (object, version) = (Party::Agency(after.id.clone()).object(), after.version);
    Ok(Done { floors, ..Done::new(AGENCIES.put(after), object, version) })
}
