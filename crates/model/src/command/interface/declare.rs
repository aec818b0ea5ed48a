//! Changes the declaration of an interface. One person can stop a flow of data; it takes two to start or alter one.

use serde::{Deserialize, Serialize};

use crate::access::function::Function;
use crate::access::governance::DAY_MS;
use crate::access::interface::{Declaration, INTERFACES_MAX, Interface, Transport};
use crate::access::people::agreement::AgreementStage;
use crate::access::standing;
use crate::audit::event::EventDraft;
use crate::base::error::{Invalid, RefusalCode};
use crate::base::text::bounded;
use crate::base::time::UnixMillis;
use crate::command::Changed;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Actor, Done, Step, actor, agency_and_principal, change_directory, check_version, existing_account, rejected,
    request_digest,
};
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::handles::{AGREEMENTS, INTERFACE_VERSIONS, INTERFACES};
use crate::storage::view::{Effects, Read, View};

const PROPOSAL_VALID_MS: u64 = 7 * DAY_MS;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutInterface {
    pub declaration: Box<Declaration>,
    pub expected_version: u64,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisableInterface {
    pub name: String,
    pub event: EventDraft,
}

/// Stores a disabled declaration, or proposes or approves an enabled one.
pub fn put(view: &dyn View, context: Context, envelope: &Envelope, command: &PutInterface) -> Read<Effects> {
    let (new, expected) = (&*command.declaration, command.expected_version);
    let request = (Interface::object(&new.name), request_digest(&(new, expected))?);
    change_directory(view, context, envelope, request, &command.event, || {
        put_as(view, &actor(view, context, envelope, Function::InterfaceManage)?, new, expected)
    })
}

/// As [`put`], for a person who may use `interface-manage`.
pub(in crate::command) fn put_as(view: &dyn View, actor: &Actor, new: &Declaration, expected: u64) -> Step<Done> {
    actor.require_operating_agency()?;
    let by = actor.stamp();
    new.validate()?;
    let before = INTERFACES.read(view, &new.name)?;
    check_version(before.as_ref().map_or(0, |it| it.version), expected)?;
    let (current, proposed) = match before {
        Some(before) => (before.declaration, before.proposed),
        None => {
            bounded("interfaces", INTERFACES.scan(view.state()).count(INTERFACES_MAX)? + 1, INTERFACES_MAX)?;
            (Declaration { enabled: false, ..new.clone() }, None)
        }
    };
    if current.partner != new.partner && was_enabled(view, &new.name)? {
        let reason = "cannot change once the interface has been enabled; declare another interface";
        return Err(Invalid::new("partner", reason.into()).into());
    }
    let next = Interface { declaration: new.clone(), proposed: None, updated: by.clone(), version: expected + 1 };
    if !new.enabled || *new == current {
        return store(&next, if expected == 0 { ChangeKind::Created } else { ChangeKind::Updated });
    }
    check_usable(view, new)?;
    match proposed {
        Some((same, first)) if same == *new && is_proposal_valid(view, &first, by.at)? => {
            if first.by == by.by {
                return Err(rejected(RefusalCode::SecondPerson, "another person must confirm this"));
            }
            store(&next, ChangeKind::Approved)
        }
        _ => {
            store(&Interface { declaration: current, proposed: Some((new.clone(), by)), ..next }, ChangeKind::Submitted)
        }
    }
}

/// Disables an interface and withdraws any proposal.
pub fn disable(view: &dyn View, context: Context, envelope: &Envelope, command: &DisableInterface) -> Read<Effects> {
    let DisableInterface { name, event } = command;
    change_directory(view, context, envelope, (Interface::object(name), request_digest(name)?), event, || {
        let updated = manager_stamp(view, context, envelope)?;
        let unknown = || rejected(RefusalCode::UnknownObject, format!("there is no interface {name}"));
        let before = INTERFACES.read(view, name)?.ok_or_else(unknown)?;
        let declaration = Declaration { enabled: false, ..before.declaration };
        store(&Interface { declaration, proposed: None, updated, version: before.version + 1 }, ChangeKind::Updated)
    })
}

fn manager_stamp(view: &dyn View, context: Context, envelope: &Envelope) -> Step<Stamp> {
    let actor = actor(view, context, envelope, Function::InterfaceManage)?;
    actor.require_operating_agency()?;
    Ok(actor.stamp())
}

/// Whether a proposal is recent, and its author could still make it.
fn is_proposal_valid(view: &dyn View, proposed: &Stamp, now: UnixMillis) -> Step<bool> {
    let (_, author) = agency_and_principal(view, &existing_account(view, &proposed.by)?, now)?;
    Ok(now.since(proposed.at) < PROPOSAL_VALID_MS
        && standing::standing(&author, now).is_ok()
        && author.holds(Function::InterfaceManage, now))
}

fn was_enabled(view: &dyn View, name: &str) -> Step<bool> {
    let mut found = false;
    INTERFACE_VERSIONS.under(view.state(), &(name.to_string(),)).each(|_, it| {
        found = it.declaration.enabled;
        !found
    })?;
    Ok(found)
}

/// Checks that an approved agreement covers the interface, and that no other enabled interface uses the same folder or
/// queue.
fn check_usable(view: &dyn View, new: &Declaration) -> Step<()> {
    let agreement = new
        .agreement
        .as_ref()
        .map(|id| AGREEMENTS.read(view, &(new.partner.clone(), id.clone())))
        .transpose()?
        .flatten();
    let missing = || Invalid::new("agreement", format!("is not an approved agreement of {}", new.partner));
    new.check_agreement(&agreement.filter(|it| it.stage == AgreementStage::Approved).ok_or_else(missing)?)?;
    if new.transport == Transport::Folder || !new.queue.is_empty() {
        for Interface { declaration: it, .. } in INTERFACES.scan(view.state()).values(INTERFACES_MAX)? {
            if it.enabled && it.name != new.name && it.has_same_place(new) {
                return Err(Invalid::new("address", format!("is in use by the interface {}", it.name)).into());
            }
        }
    }
    Ok(())
}

fn store(interface: &Interface, change: ChangeKind) -> Step<Done> {
    let (name, version) = (&interface.declaration.name, interface.version);
    let writes = vec![INTERFACES.put(name, interface)?, INTERFACE_VERSIONS.put(&(name.clone(), version), interface)?];
    let changed = Changed { id: Interface::object(name), version, change: Some(change) };
    Ok(Done { writes, changed, also: Vec::new(), floors: Vec::new() })
}
