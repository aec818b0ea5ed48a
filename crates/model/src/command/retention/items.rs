//! Legal holds and retention periods of items other than records: quarantined messages, dead letters and batch jobs.
//!
//! A message or dead letter is stored as several entries in one slot. Holds are recorded on the first entry, its head.

use serde::{Deserialize, Serialize};

use super::hold::Target;
use super::majority_time;
use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::RefusalCode;
use crate::base::ids::{MatterId, RecordId};
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::request_digest;
use crate::command::remember::{misplaced, once_here, post, told};
use crate::command::scale::done;
use crate::command::{Outcome, entries};
use crate::records::case::Day;
use crate::records::change::ChangeKind;
use crate::records::entry::{CHANGES_MAX, EntryId};
use crate::records::job::PartId;
use crate::records::retention::{Class, Term};
use crate::storage::Slotted;
use crate::storage::handles::{ENTRIES, ENTRY_EXPIRIES, JOB_PARTS, JOBS, LEGAL_HOLDS};
use crate::storage::ledger::Fact;
use crate::storage::view::{Effects, Read, View, Write, unreadable};

crate::coded! {
    /// A kind of item with a fixed term, which is counted from the item's last change.
    pub enum ItemKind {
        1 "quarantine" => Quarantine,
        2 "dead-letter" => DeadLetter,
        3 "job" => Job,
    }
}

impl ItemKind {
    /// Whether an item that was last changed at a time is past its term on a day.
    pub fn is_due(self, updated: UnixMillis, on: Day) -> bool {
        let term = match self {
            Self::Quarantine => Class::Manifest.built_in(),
            Self::DeadLetter | Self::Job => Term { years: 0, days: 90 },
        };
        term.last_day(Day::of(updated)) < on
    }
}

/// Places or releases a hold on a quarantined message or a dead letter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeItemHold {
    pub entries: Vec<EntryId>,
    pub matter: MatterId,
    pub release: bool,
    pub event: EventDraft,
}

/// Deletes an item whose term has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpireItem {
    pub item: Item,
    pub event: EventDraft,
}

crate::numbered! {
    /// The rows of an item.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Item {
        1 => Entries((ItemKind, Vec<EntryId>)),
        /// Its owner and its id. The proposer has checked the holds on the owner's account, which the directory has.
        2 => Job((RecordId, RecordId)),
    }
}

fn head(entries: &[EntryId]) -> Option<&EntryId> {
    entries.first().filter(|_| entries.len() <= CHANGES_MAX)
}

fn malformed() -> Read<Effects> {
    Ok(Effects::refused(RefusalCode::Invalid, format!("an item has 1 to {CHANGES_MAX} entries")))
}

/// Places or releases a hold. A hold clears the expiry time of the item's entries. Releasing the last hold does not
/// restore that time; [`expire`] then deletes the item once it is due.
pub fn change_hold(view: &dyn View, context: Context, envelope: &Envelope, command: &ChangeItemHold) -> Read<Effects> {
    let ChangeItemHold { entries, matter, release, event } = command;
    let Some(head) = head(entries) else { return malformed() };
    let id = head.hold_id();
    if let Some(refusal) = misplaced(view, context, id.slot())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    once_here(view, context, envelope, (id, Some(request_digest(&(matter, release))?)), event, || {
        let version = ENTRIES.read(view, head)?.map(|_| 1);
        let holds = LEGAL_HOLDS.read(view, &Slotted(id))?.unwrap_or_default();
        let target = Target { id, version, matter, holds, fact: &|holds| Fact::Holds((id, holds)) };
        let mut decided = target.change(view, context, envelope, *release, event)?;
        if matches!(decided.outcome, Outcome::Changed(_)) {
            decided.writes.extend(entries::keep(view, id.slot(), entries)?);
        }
        Ok(decided)
    })
}

/// Clears the expiry of an item whose hold a restore replays. The item's other entries are found by their keys, which
/// start with the key of its head.
pub(super) fn keep_held(view: &dyn View, hold: RecordId) -> Read<Vec<Write>> {
    let expiring = ENTRY_EXPIRIES.under(view.state(), &(hold.slot(),)).keys(usize::MAX, |(_, _, id)| id);
    let mut ids = expiring.map_err(unreadable)?;
    let Some(head) = ids.iter().find(|id| id.hold_id() == hold).cloned() else { return Ok(Vec::new()) };
    ids.retain(|id| id.key.starts_with(&head.key));
    entries::keep(view, hold.slot(), &ids)
}

/// Deletes an item, unless it has changed meanwhile or is held.
pub fn expire(view: &dyn View, context: Context, envelope: &Envelope, command: &ExpireItem) -> Read<Effects> {
    let slot = match &command.item {
        Item::Job((owner, _)) => owner.slot(),
        Item::Entries((_, ids)) => match head(ids) {
            Some(head) => head.collection.slot(),
            None => return malformed(),
        },
    };
    if let Some(refusal) = misplaced(view, context, slot)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let today = Day::of(majority_time(envelope));
    let deleted = match &command.item {
        Item::Job((owner, job)) => delete_job(view, *owner, *job, today)?,
        Item::Entries((_, ids)) if view.state().has_legal_hold(ids[0].hold_id()).map_err(unreadable)? => None,
        Item::Entries((kind, ids)) => match last_change(view, ids)? {
            Some(updated) if kind.is_due(updated, today) => Some((ids[0].object(), entries::delete(view, slot, ids)?)),
            _ => None,
        },
    };
    let Some((id, mut writes)) = deleted else { return done(Vec::new()) };
    let event = told(&command.event, Verdict::Changed, None, vec![ChangedRecord::new(id, 1, ChangeKind::Removed)]);
    writes.extend(post(view, slot, vec![event])?);
    done(writes)
}

/// When any entry of an item was last written, such as a dead letter's replay flag. None if its head is gone.
fn last_change(view: &dyn View, ids: &[EntryId]) -> Read<Option<UnixMillis>> {
    let mut last = None;
    for id in ids {
        last = last.max(ENTRIES.read(view, id)?.map(|entry| entry.updated));
        if last.is_none() {
            break;
        }
    }
    Ok(last)
}

/// The id that the audit log knows a job by, and the writes that delete it, if it is due.
fn delete_job(view: &dyn View, owner: RecordId, job: RecordId, today: Day) -> Read<Option<(RecordId, Vec<Write>)>> {
    let (key, part) = ((Slotted(owner), job), |name| PartId { owner, job, name });
    let due = JOBS.read(view, &key)?.filter(|stored| ItemKind::Job.is_due(stored.updated, today));
    Ok(due.map(|stored| {
        let parts = stored.parts.into_keys().map(|name| JOB_PARTS.delete(&part(name)));
        (part(String::new()).object(), parts.chain([JOBS.delete(&key)]).collect())
    }))
}
