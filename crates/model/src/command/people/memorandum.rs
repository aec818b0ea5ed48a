//! A memorandum, by which an agency opens its records to another agency or to named users. A member of the owning
//! agency drafts it, and a custodian who belongs to neither the owner nor the grantees accepts it (R17, F19.3).

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::duty::owns;
use crate::access::people::floor::{Floor, Party};
use crate::access::people::memorandum::{Grantee, Memorandum, MemorandumStage, MemorandumTerms};
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, MemorandumId, RecordId};
use crate::base::limits::MEMORANDA_MAX;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Actor, Done, Step, actor, agency, change_directory, check_version, denied, existing_account, raise_agency_epoch,
    rejected, request_digest,
};
use crate::records::change::ChangeKind;
use crate::storage::handles::{MEMORANDA, PROFILES};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftMemorandum {
    pub memorandum: MemorandumId,
    pub terms: MemorandumTerms,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvanceMemorandum {
    pub memorandum: MemorandumId,
    pub step: MemorandumStep,
    pub expected_version: u64,
    pub event: EventDraft,
}

crate::coded! {
    /// A step of a memorandum.
    pub enum MemorandumStep {
        /// By a custodian, and again each year.
        1 "accept" => Accept,
        /// By the owner.
        2 "end" => End,
    }
}

pub fn draft(view: &dyn View, context: Context, envelope: &Envelope, command: &DraftMemorandum) -> Read<Effects> {
    let id = object(&command.memorandum);
    change_directory(view, context, envelope, (id, request_digest(&command.terms)?), &command.event, || {
        let actor = actor(view, context, envelope, Function::AgreementDraft)?;
        require_owner(&actor, &command.terms.owner)?;
        command.terms.validate()?;
        if MEMORANDA.read(view, &command.memorandum)?.is_some() {
            return Err(rejected(RefusalCode::WrongState, "there is a memorandum of this id; it is never given again"));
        }
        gaining_agencies(view, &command.terms.grantee)?;
        for party in command.terms.grantee.parties() {
            if MEMORANDA.count_for(view, &party, MEMORANDA_MAX)? >= MEMORANDA_MAX {
                let text = format!("{} has {MEMORANDA_MAX} memoranda, which is the most", party.code());
                return Err(rejected(RefusalCode::WrongState, text));
            }
        }
        let memorandum = Memorandum {
            id: command.memorandum.clone(),
            terms: command.terms.clone(),
            stage: MemorandumStage::Drafted,
            drafted: actor.stamp(),
            accepted: None,
            ended: None,
            version: 1,
        };
        Ok(Done::new(MEMORANDA.put(memorandum), id, 1))
    })
}

pub fn advance(view: &dyn View, context: Context, envelope: &Envelope, command: &AdvanceMemorandum) -> Read<Effects> {
    let digest = request_digest(&(command.step, command.expected_version))?;
    change_directory(view, context, envelope, (object(&command.memorandum), digest), &command.event, || {
        let function = match command.step {
            MemorandumStep::Accept => Function::MemorandumAccept,
            MemorandumStep::End => Function::AgreementDraft,
        };
        let actor = actor(view, context, envelope, function)?;
        let before = MEMORANDA.read(view, &command.memorandum)?;
        let before = before.ok_or_else(|| rejected(RefusalCode::UnknownObject, "there is no such memorandum"))?;
        check_version(before.version, command.expected_version)?;
        match command.step {
            MemorandumStep::Accept => accept(view, &actor, before),
            MemorandumStep::End => end(view, &actor, before),
        }
    })
}

fn object(id: &MemorandumId) -> RecordId {
    RecordId::of_object("memorandum", id.as_str())
}

fn require_owner(actor: &Actor, owner: &AgencyId) -> Step<()> {
    let text = "only the owner opens its records to others, or shuts them again";
    owns(owner, &actor.agency.id).map_err(|denial| denied(RefusalCode::NotEntitled, denial, text))
}

/// The agencies of the grantees. Each must exist.
fn gaining_agencies(view: &dyn View, grantee: &Grantee) -> Step<Vec<AgencyId>> {
    match grantee {
        Grantee::Agency(id) => Ok(vec![agency(view, id)?.id]),
        Grantee::Users(users) => users.iter().map(|user| Ok(existing_account(view, user)?.agency)).collect(),
    }
}

/// Whether an agency owns a memorandum's records or gains by it.
pub(in crate::command) fn is_party(view: &dyn View, memorandum: &Memorandum, agency: &AgencyId) -> Step<bool> {
    Ok(memorandum.terms.owner == *agency || gaining_agencies(view, &memorandum.terms.grantee)?.contains(agency))
}

fn accept(view: &dyn View, actor: &Actor, before: Memorandum) -> Step<Done> {
    if before.stage == MemorandumStage::Ended {
        return Err(rejected(RefusalCode::WrongState, "it is ended, and opens nothing again"));
    }
    // Under the small-team profile, two administrators replace a third agency (`team::consent`).
    let user = &actor.profile.user;
    let acts_for_party = *user != before.drafted.by && view.state().is_small_team_administrator(user)?;
    if is_party(view, &before, &actor.agency.id)? && !acts_for_party {
        let text = "the custodian is neither of the owner nor of those who gain";
        return Err(denied(RefusalCode::SeparationOfDuties, Denial::Approval, text));
    }
    let (id, version) = (object(&before.id), before.version + 1);
    let accepted = Some(actor.stamp());
    let after = Memorandum { stage: MemorandumStage::Accepted, accepted, version, ..before };
    Ok(Done::new(MEMORANDA.put(after), id, version))
}

fn end(view: &dyn View, actor: &Actor, before: Memorandum) -> Step<Done> {
    require_owner(actor, &before.terms.owner)?;
    if before.stage == MemorandumStage::Ended {
        return Err(rejected(RefusalCode::WrongState, "it is ended already"));
    }
    let (id, version) = (object(&before.id), before.version + 1);
    let losing_grantee = before.in_force(actor.now).then(|| before.terms.grantee.clone());
    let after = Memorandum { stage: MemorandumStage::Ended, ended: Some(actor.stamp()), version, ..before };
    let mut done = Done::new(MEMORANDA.put(after), id, version);
    done.changed.change = Some(ChangeKind::Removed);
    match losing_grantee {
        None => {}
        Some(Grantee::Agency(agency)) => {
            let (write, floor) = raise_agency_epoch(view, &agency)?;
            done.writes.push(write);
            done.floors.push(floor);
        }
        Some(Grantee::Users(users)) => {
            for user in users {
                // The account may have been purged.
                let Some(mut profile) = PROFILES.read(view, &user)? else { continue };
                profile.epoch += 1;
                done.floors.push(Floor { party: Party::User(user), epoch: profile.epoch });
                done.writes.push(PROFILES.put(profile));
            }
        }
    }
    Ok(done)
}
