//! Requests an account (F37). The requester is a supervisor of the operating agency, or a national control officer of
//! the holder's agency. The account is unusable until approved, and its id is never reused.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::CertificateKey;
use crate::access::people::profile::{AccountState, Profile, Standing};
use crate::access::people::{Agency, Party};
use crate::access::principal::Category;
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, PortId, Token, UserId};
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Actor, Done, Step, actor, agency, change_directory, denied, existing_account, rejected, request_digest,
};
use crate::command::retention::account::was_purged;
use crate::crypto::sealed::Sealed;
use crate::records::record::Dataset;
use crate::storage::handles::{CERTIFICATES, PROFILES};
use crate::storage::view::{Effects, Read, View};

/// The requested account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountDraft {
    pub user: UserId,
    pub agency: AgencyId,
    pub category: Category,
    pub control_officer: UserId,
    pub supervisors: BTreeSet<UserId>,
    pub stations: BTreeSet<PortId>,
    pub datasets: BTreeSet<Dataset>,
    pub certificates: BTreeSet<String>,
    /// Keyed digest of the personal data.
    pub content: Token,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestUser {
    pub draft: AccountDraft,
    pub personal: Sealed,
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &RequestUser) -> Read<Effects> {
    let id = Party::User(command.draft.user.clone()).object();
    change_directory(view, context, envelope, (id, request_digest(&command.draft)?), &command.event, || {
        let actor = actor(view, context, envelope, Function::UserRequest)?;
        request(view, &actor, &command.draft, &command.personal)
    })
}

/// Requests an account. The calling code has checked that `actor` may use `user-request`.
pub(in crate::command) fn request(
    view: &dyn View,
    actor: &Actor,
    draft: &AccountDraft,
    personal: &Sealed,
) -> Step<Done> {
    let id = Party::User(draft.user.clone()).object();
    let holders_agency = agency(view, &draft.agency)?;
    let supervisor = actor.agency.operator && actor.profile.category == Category::Supervisor;
    if !supervisor && !actor.is_national_for(&holders_agency) {
        let text = "accounts are asked for by supervisors of the operator or by the agency's national control officers";
        return Err(denied(RefusalCode::NotEntitled, Denial::Approval, text));
    }
    if PROFILES.read(view, &draft.user)?.is_some() || was_purged(view, &draft.user)? {
        return Err(rejected(RefusalCode::WrongState, "there is an account of this id; ids are never given again"));
    }
    superiors(view, &holders_agency, &draft.user, Some(&draft.control_officer), &draft.supervisors)?;
    let profile = requested(actor, draft, personal);
    profile.validate()?;
    let mut done = Done::new(PROFILES.put(profile), id, 1);
    for name in &draft.certificates {
        let key = CertificateKey::of(name);
        if CERTIFICATES.read(view, &key)?.is_some() {
            return Err(rejected(RefusalCode::WrongState, "a certificate is another account's"));
        }
        done.writes.push(CERTIFICATES.put(key, draft.user.clone()));
    }
    Ok(done)
}

fn requested(actor: &Actor, draft: &AccountDraft, personal: &Sealed) -> Profile {
    // No `..`, so that a new field must be handled here.
    let AccountDraft {
        user,
        agency,
        category,
        control_officer,
        supervisors,
        stations,
        datasets,
        certificates,
        content: _,
    } = draft.clone();
    Profile {
        user,
        agency,
        category,
        state: AccountState::Requested(actor.stamp()),
        standing: Standing::default(),
        control_officer: Some(control_officer),
        supervisors,
        stations,
        datasets,
        roles: BTreeMap::new(),
        functions: BTreeMap::new(),
        transactions: Vec::new(),
        frozen: false,
        assign: BTreeSet::new(),
        proposed_assign: None,
        certificates,
        personal: personal.clone(),
        requested: actor.stamp(),
        last_activity: actor.now,
        epoch: 0,
        version: 1,
    }
}

/// Checks an account's superiors: a control officer of its agency or with rights to assign there, and supervisors of
/// its agency. All must be active, and nobody may be their own superior (R09).
pub fn superiors(
    view: &dyn View,
    agency: &Agency,
    user: &UserId,
    control_officer: Option<&UserId>,
    supervisors: &BTreeSet<UserId>,
) -> Step<()> {
    if supervisors.contains(user) || control_officer == Some(user) {
        return Err(denied(RefusalCode::SeparationOfDuties, Denial::Duty, "nobody is above himself"));
    }
    if let Some(officer) = control_officer {
        let officer = existing_account(view, officer)?;
        let reaches = officer.agency == agency.id
            || officer.assign.iter().any(|right| right.agency == agency.id)
            || view.state().is_administrator(&officer.user)?;
        if officer.category != Category::ControlOfficer || !officer.is_active() || !reaches {
            let text = format!("{} is no active control officer for {}", officer.user, agency.id);
            return Err(rejected(RefusalCode::WrongState, text));
        }
    }
    for supervisor in supervisors {
        let supervisor = existing_account(view, supervisor)?;
        let fits = supervisor.category == Category::Supervisor && supervisor.agency == agency.id;
        if !fits || !supervisor.is_active() {
            let text = format!("{} is no active supervisor of {}", supervisor.user, agency.id);
            return Err(rejected(RefusalCode::WrongState, text));
        }
    }
    Ok(())
}
