//! Stores and removes pointers, the index rows that lead from a search token to a record, and records how far each slot
//! has been indexed (decision 86). Every change may be repeated.

use std::collections::{BTreeMap, BTreeSet};

use super::remember::misplaced_among;
use super::scale::{done, wrong_state};
use crate::base::ids::SlotId;
use crate::base::known_bugs::injected;
use crate::base::time::UnixMillis;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::records::record::RecordHeader;
use crate::storage::Slotted;
use crate::storage::handles::{POINTER_PROGRESS, POINTERS, PURGED_POINTERS, SLOT_ROWS, VERSIONS};
use crate::storage::pointers::{Pointer, Purged, SlotProgress, Traits, has_pointers, purged_key, slot_of};
use crate::storage::view::{Effects, Read, Timed, View, Write};

/// The maximum number of rows in one change.
pub const ROWS_MAX: usize = 1_024;

crate::numbered! {
    /// A change in the slots of one records group.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Change {
        /// A deadline and new pointers. After the deadline they are refused: their record may have been purged, and
        /// nothing would remove them then.
        1 => Add((UnixMillis, Vec<(Pointer, Traits)>)),
        2 => Remove(Vec<Pointer>),
        3 => Advance(Vec<(SlotId, SlotProgress)>),
        /// These purged records have no pointers any more.
        4 => Forget(Vec<Timed>),
    }
}

impl Change {
    /// The slot of each row.
    fn slots(&self) -> Vec<SlotId> {
        match self {
            Self::Add((_, pointers)) => pointers.iter().map(|(pointer, _)| slot_of(pointer.token)).collect(),
            Self::Remove(pointers) => pointers.iter().map(|pointer| slot_of(pointer.token)).collect(),
            Self::Advance(progress) => progress.iter().map(|(slot, _)| *slot).collect(),
            Self::Forget(records) => records.iter().map(|record| record.id.slot()).collect(),
        }
    }
}

/// Refused as a whole if the group cannot write one of the slots.
pub fn decide(view: &dyn View, context: Context, change: &Change) -> Read<Effects> {
    let slots = change.slots();
    if slots.len() > ROWS_MAX {
        return wrong_state(format!("a change of pointers has at most {ROWS_MAX} rows"));
    }
    if let Some(refusal) = misplaced_among(view, context, BTreeSet::from_iter(slots))? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let mut writes = Vec::new();
    match change {
        Change::Add((until, _)) if context.time > *until => return wrong_state("the pointers were read too long ago"),
        Change::Add((_, pointers)) => {
            // One change may name a pointer twice.
            let mut rows = BTreeMap::<Vec<u8>, (&Pointer, Traits)>::new();
            for (pointer, traits) in pointers {
                let earlier = match rows.get(&POINTERS.key(pointer)) {
                    Some((_, earlier)) => Some(*earlier),
                    None => POINTERS.read(view, pointer)?.map(Traits),
                };
                rows.insert(POINTERS.key(pointer), (pointer, earlier.map_or(*traits, |it| traits.shared_with(it))));
            }
            for (pointer, traits) in rows.into_values() {
                writes.push(POINTERS.put(pointer, &traits.0)?);
            }
        }
        // Deleted as slot rows, so that the purge also removes them from the files on disk.
        Change::Remove(pointers) => writes.extend(pointers.iter().map(|it| SLOT_ROWS.delete(POINTERS.key(it)))),
        Change::Advance(progress) => {
            for (slot, progress) in progress {
                writes.push(POINTER_PROGRESS.put(slot, progress)?);
            }
        }
        Change::Forget(records) => {
            writes.extend(records.iter().map(|record| SLOT_ROWS.delete(PURGED_POINTERS.key(&purged_key(*record)))));
        }
    }
    done(writes)
}

/// Saves the search tokens of purged records that may have pointers, so that those pointers can be found and removed
/// later.
pub(super) fn note_purge(view: &dyn View, at: UnixMillis, records: &[RecordHeader]) -> Read<Vec<Write>> {
    let mut writes = Vec::new();
    for header in records.iter().filter(|it| has_pointers(it.kind) && !injected("purge-leaves-pointers")) {
        let RecordHeader { dataset, id, version, .. } = *header;
        if POINTER_PROGRESS.read(view, &id.slot())?.is_none() {
            continue;
        }
        let mut tokens = BTreeSet::from_iter(header.tokens.iter().copied());
        for earlier in 1..version {
            tokens.extend(
                VERSIONS.read(view, &(dataset, Slotted(id), earlier))?.into_iter().flat_map(|it| it.header.tokens),
            );
        }
        let key = purged_key(Timed { at: header.created.at, dataset, id });
        writes.push(PURGED_POINTERS.put(&key, &Purged { at, tokens: tokens.into_iter().collect() })?);
    }
    Ok(writes)
}

#[cfg(test)]
#[path = "pointers_test.rs"]
mod tests;
