//! Puts and withdraws items of the register.

use std::collections::BTreeSet;

use super::checks;
use crate::access::denial::Denial;
use crate::access::governance::{
    AGENCIES_LOADED_MAX, AgencyKind, Charter, Entry, Item, ItemKey, ListedAgency, MATTERS_MAX, Matter, Section,
};
use crate::access::people::{Agency, AgreementStage, Floor, Party};
use crate::audit::event::ChangedRecord;
use crate::base::error::{Invalid, RefusalCode};
use crate::base::ids::RecordId;
use crate::base::text::bounded;
use crate::command::Changed;
use crate::command::decide::Context;
use crate::command::people::common::{Actor, Done, Step, agency, check_version, denied, existing_account, rejected};
use crate::records::change::ChangeKind;
use crate::storage::handles::{AGENCIES, AGREEMENTS, REGISTER};
use crate::storage::view::{View, Write};

/// An agency maintains its own matters and authorities. The operator maintains the rest, and any agency's matters.
fn may_maintain(actor: &Actor, key: &ItemKey) -> Step<()> {
    match (key.section, key.agency.as_ref() == Some(&actor.agency.id)) {
        (Section::Matters | Section::Transfers, true) => Ok(()),
        (Section::Transfers, false) => {
            Err(denied(RefusalCode::NotEntitled, Denial::Owner, "you give authority only for your own agency"))
        }
        _ => actor.require_operating_agency(),
    }
}

pub fn put(view: &dyn View, context: Context, actor: &Actor, item: &Item, expected: u64) -> Step<Done> {
    let key = item.key();
    may_maintain(actor, &key)?;
    item.validate()?;
    check_version(view.state().registered(&key)?.map_or(0, |entry| entry.version), expected)?;
    let entry =
        Entry { item: item.clone(), put: actor.stamp(), put_for: actor.agency.id.clone(), version: expected + 1 };
    let mut done = Done::new(REGISTER.put(&key.row(), &entry)?, key.object(), entry.version);
    // Access may have narrowed, so decisions in flight are made again.
    let everyone = Floor { party: Party::Everyone(()), epoch: context.index };
    match item {
        Item::Controls(_) => done.floors.push(everyone),
        Item::Position(position) => {
            if view.state().personnel(&actor.profile.user)?.position.as_ref() == Some(&position.code) {
                actor.require_other_user(&actor.profile.user)?;
            }
            done.floors.push(everyone);
        }
        Item::Course(_) => {}
        Item::Agency(listed) => done.writes.extend(ensure_agency(view, listed)?),
        Item::Charter(charter) => done.writes.push(attach(view, actor, charter, expected == 0)?),
        Item::Matter(matter) => check_matter(view, actor, matter, expected == 0)?,
        Item::Transfer(transfer) => {
            agency(view, &transfer.sender)?;
            checks::within_a_year(transfer.until, actor.now)?;
        }
    }
    Ok(done)
}

pub fn withdraw(view: &dyn View, actor: &Actor, key: &ItemKey) -> Step<Done> {
    may_maintain(actor, key)?;
    if !matches!(key.section, Section::Courses | Section::Matters | Section::Transfers) {
        return Err(Invalid::new("section", "only courses, matters and transfers can be withdrawn".into()).into());
    }
    let entry = view.state().registered(key)?;
    let entry = entry.ok_or_else(|| rejected(RefusalCode::UnknownObject, "the register has no such item"))?;
    let mut done = Done::new(REGISTER.delete(&key.row()), key.object(), entry.version + 1);
    done.changed.change = Some(ChangeKind::Removed);
    Ok(done)
}

/// Puts all agencies of a list, or none.
pub fn load(view: &dyn View, context: Context, actor: &Actor, id: RecordId, list: &[ListedAgency]) -> Step<Done> {
    actor.require_operating_agency()?;
    bounded("agencies", list.len(), AGENCIES_LOADED_MAX)?;
    let (mut writes, mut also, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for listed in list {
        if !seen.insert(&listed.id) {
            return Err(Invalid::new("agencies", format!("has {} twice", listed.id)).into());
        }
        let item = Item::Agency(listed.clone());
        let before = view.state().registered(&item.key())?;
        if before.as_ref().is_none_or(|entry| entry.item != item) {
            let one = put(view, context, actor, &item, before.map_or(0, |entry| entry.version))?;
            also.extend(one.changed.change.map(|kind| ChangedRecord::new(one.changed.id, one.changed.version, kind)));
            writes.extend(one.writes);
        }
    }
    let change = (!writes.is_empty()).then_some(ChangeKind::Updated);
    Ok(Done { writes, changed: Changed { id, version: 1, change }, also, floors: Vec::new() })
}

/// Creates the agency if it is new. An existing one is left unchanged, and must fit its kind.
fn ensure_agency(view: &dyn View, ListedAgency { id, name, kind }: &ListedAgency) -> Step<Option<Write>> {
    let Some(existing) = AGENCIES.read(view, id)? else {
        return Ok(Some(AGENCIES.put(Agency {
            id: id.clone(),
            name: name.clone(),
            external: *kind != AgencyKind::Component,
            operator: false,
            national: BTreeSet::new(),
            accepts_level_one: false,
            active: true,
            epoch: 0,
            version: 1,
        })));
    };
    checks::fits_kind(&existing, Some(*kind))?;
    if kind.is_indirect() && AGREEMENTS.of_agency(view, id)?.iter().any(|it| it.stage != AgreementStage::Ended) {
        return Err(rejected(
            RefusalCode::WrongState,
            format!("a {kind} agency has no agreements: end those of {id} first"),
        ));
    }
    Ok(None)
}

/// Attaches a charter to its agreement. This raises the agreement's version, so that a reviewer cannot approve a
/// charter unseen.
fn attach(view: &dyn View, actor: &Actor, charter: &Charter, is_first: bool) -> Step<Write> {
    let agreement = AGREEMENTS.read(view, &(charter.agency.clone(), charter.agreement.clone()))?;
    let mut agreement = agreement.ok_or_else(|| rejected(RefusalCode::UnknownObject, "there is no such agreement"))?;
    let allowed = match agreement.stage {
        AgreementStage::Drafted => agreement.drafted.by == actor.profile.user,
        AgreementStage::Approved => is_first,
        AgreementStage::Reviewed | AgreementStage::Ended => false,
    };
    if !allowed {
        let text = "only the drafter changes a charter, before the review: draft the agreement again";
        return Err(rejected(RefusalCode::WrongState, text));
    }
    agreement.version += 1;
    Ok(AGREEMENTS.put(agreement))
}

fn check_matter(view: &dyn View, actor: &Actor, matter: &Matter, is_new: bool) -> Step<()> {
    agency(view, &matter.agency)?;
    for user in &matter.users {
        actor.require_other_user(&existing_account(view, user)?.user)?;
    }
    let open = REGISTER.under(view.state(), &(Section::Matters.number(), matter.agency.to_string()));
    if is_new && open.count(MATTERS_MAX)? == MATTERS_MAX {
        return Err(rejected(
            RefusalCode::WrongState,
            format!("the agency has {MATTERS_MAX} matters: withdraw one first"),
        ));
    }
    Ok(())
}
