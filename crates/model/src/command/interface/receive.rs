//! Stores a partner's changes, each together with the sender's version of it, so that none is applied twice or late.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::interface::Received;
use crate::audit::event::{ChangedRecord, EventDraft};
use crate::base::error::RefusalCode;
use crate::base::ids::{ImportId, RecordId};
use crate::base::time::UnixMillis;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::import::{is_of_other_agency, post_change_event};
use crate::command::remember::{misplaced_among, put, stamp};
use crate::command::remove::held;
use crate::records::change::ChangeKind;
use crate::records::record::{Dataset, Draft, RecordKind, RecordState, Stamp, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{RECEIVED, RECORDS, SOURCE_MARKS, TIMED, TOMBSTONES};
use crate::storage::view::{Effects, Read, Timed, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiveRecords {
    pub records: Vec<Incoming>,
    pub event: EventDraft,
}

/// One change. It is a deletion if `received` has no content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incoming {
    pub dataset: Dataset,
    pub id: RecordId,
    pub received: Received,
    /// The version of the stored record that the node compared it with; 0 if there was none.
    pub replaces: u64,
    /// The new body; None if the body stays as it is.
    pub draft: Option<Draft>,
    /// When a crossing or case took place. That becomes its creation time.
    pub at: Option<UnixMillis>,
}

impl Incoming {
    /// What it does to the stored record; None if it only records the sender's version.
    pub fn change(&self, before: Option<&StoredRecord>) -> Option<ChangeKind> {
        let is_active = before.is_some_and(|it| it.header.state == RecordState::Active);
        match (self.received.content, &self.draft) {
            (None, _) => is_active.then_some(ChangeKind::Removed),
            (Some(_), None) => None,
            (Some(_), Some(_)) => Some(if is_active { ChangeKind::Updated } else { ChangeKind::Created }),
        }
    }

    fn next_version(
        &self,
        view: &dyn View,
        before: Option<&StoredRecord>,
        stamp: &Stamp,
    ) -> Read<Option<StoredRecord>> {
        let mut after = match (before, &self.draft) {
            (Some(before), draft) if self.received.content.is_none() => {
                let mut after = before.removed(stamp.clone());
                if let Some(draft) = draft {
                    (after.header.content, after.sealed) = (draft.content, draft.sealed.clone());
                }
                after
            }
            (Some(before), Some(draft)) => before.listed(draft, stamp.clone()),
            (None, Some(draft)) => {
                let mut after = StoredRecord::created(draft, stamp.clone());
                after.header.version += TOMBSTONES.read(view, &Slotted(self.id))?.map_or(0, |it| it.version);
                after
            }
            (_, None) => return Ok(None),
        };
        if let Some(at) = self.at {
            after.header.created.at = at.min(stamp.at);
        }
        Ok(Some(after))
    }
}

/// Applies all changes or none. After `stale-version` the node compares them again.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &ReceiveRecords) -> Read<Effects> {
    let slots = command.records.iter().map(|it| it.id.slot());
    let stamp = match misplaced_among(view, context, slots)?.map_or_else(|| stamp(context, envelope), Err) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let (mut writes, mut changes, mut ids) = (Vec::new(), Vec::new(), BTreeSet::new());
    for incoming in &command.records {
        let (id, stored) = (incoming.id, RECORDS.read(view, &(incoming.dataset, Slotted(incoming.id)))?);
        let (before, last) = (stored.as_ref(), RECEIVED.read(view, &Slotted(id))?);
        if !ids.insert(id)
            || last.is_some_and(|last| last.version >= incoming.received.version)
            || before.map_or(0, |it| it.header.version) != incoming.replaces
        {
            return Ok(Effects::refused(RefusalCode::StaleVersion, "a record changed between comparison and commit"));
        }
        writes.push(RECEIVED.put(&Slotted(id), &incoming.received)?);
        let Some(change) = incoming.change(before) else { continue };
        let Some(after) = incoming.next_version(view, before, &stamp)? else { continue };
        if is_of_other_agency(envelope, Some(&after)) || after.header.id != id || (before.is_some() && last.is_none()) {
            return Ok(Effects::refused(RefusalCode::Owner, "an interface changes only the records that it sent"));
        }
        if let Some(refusal) = before.and_then(held).filter(|_| change == ChangeKind::Removed) {
            return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
        }
        changes.push(ChangedRecord::new(id, after.header.version, change));
        writes.extend(replace(before, after));
    }
    writes.extend(post_change_event(view, &command.event, &changes)?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

fn replace(mut before: Option<&StoredRecord>, after: StoredRecord) -> Vec<Write> {
    let (header, mut writes) = (&after.header, Vec::new());
    // Lookouts are listed by source through these marks.
    if let Some(source) = header.source.as_ref().filter(|_| header.kind == RecordKind::Lookout) {
        writes.push(match header.state {
            RecordState::Active => SOURCE_MARKS.put(source.list.clone(), header.id, ImportId::default()),
            RecordState::Removed => SOURCE_MARKS.delete(source.list.clone(), header.id),
        });
    }
    // If the record's time was corrected, delete its old rows from the time-ordered indexes. `put` adds new ones.
    if let Some(old) = before
        && let Some(position) = Timed::of(&old.header).filter(|position| position.at != header.created.at)
    {
        writes.extend(old.header.indexed_tokens().iter().map(|token| TIMED.delete(&(*token, position))));
        before = None;
    }
    writes.extend(put(before, after));
    writes
}
