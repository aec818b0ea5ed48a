//! Where a replica's files may still hold the bytes of deleted records, so that a purge rewrites only those.
//!
//! From feature level 13 each deletion marks its dataset and slot. A slot that moves away counts too, because a purge
//! in its new group must leave no copy here. The marks describe one replica's files: they travel with its snapshots, it
//! deletes them itself, and no rule may read them.

use std::collections::BTreeSet;

use super::encoding::after_tag;
use super::tables::{self, HELD, HISTORY, POINTERS, PURGED_POINTERS, TIMED, TOMBSTONES, UNSCRUBBED};
use super::view::{Read, unreadable};
use super::{Key, Overlay, Result, Retention, Schema, Slot, State};
use crate::base::ids::SlotId;
use crate::base::limits::SLOTS;
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::records::record::Dataset;

/// A dataset and a slot, with the log index of the last deletion there.
pub type Mark = ((Dataset, SlotId), u64);

/// A dataset and slot that cannot occur, used as the mark for the whole state.
const EVERYWHERE: (Dataset, SlotId) = (Dataset::Tecs, SlotId(SLOTS));

impl Overlay<'_> {
    /// Marks the dataset and slot of a row that an entry deletes.
    pub(super) fn mark_deletion(&mut self, key: &[u8], index: u64, level: Level) -> Read<()> {
        let table = tables::of(key).filter(|table| level.has(Feature::Scrubbing) && is_of_records(table));
        let location = table.and_then(|table| match table.slot {
            Slot::AfterDataset => <(Dataset, SlotId)>::read(&mut key.get(table.tag.len()..)?),
            _ => Some((Dataset::Tecs, table.stored_under(key)?)),
        });
        location.map_or(Ok(()), |location| self.put(UNSCRUBBED, &location, &index))
    }

    /// Marks everything if a group that reaches level 13 has purged records or moved slots before.
    pub(super) fn mark_earlier_deletions(&mut self, raised: Level, index: u64, level: Level) -> Read<()> {
        if level.has(Feature::Scrubbing) || !raised.has(Feature::Scrubbing) {
            return Ok(());
        }
        let state: &State<'_> = &*self;
        let rows =
            TOMBSTONES.scan(state).count(1).map_err(unreadable)? + HELD.scan(state).count(1).map_err(unreadable)?;
        if rows > 0 { self.put(UNSCRUBBED, &EVERYWHERE, &index) } else { Ok(()) }
    }
}

impl State<'_> {
    /// All marks. There is at most one for each dataset and slot.
    pub fn unscrubbed(&self) -> Result<Vec<Mark>> {
        UNSCRUBBED.scan(self).rows(usize::MAX, |location, index| (location, index))
    }
}

/// The key prefixes that cover every row of the records in the marked slots. An index that is not stored by slot is
/// included in full, since any earlier version may have had rows anywhere in it.
pub fn prefixes(marks: &[Mark]) -> BTreeSet<Vec<u8>> {
    let mut prefixes = BTreeSet::new();
    for &(location @ (dataset, slot), _) in marks {
        if location == EVERYWHERE {
            return [Vec::new()].into();
        }
        for table in tables::ALL.iter().filter(|table| is_of_records(table)) {
            prefixes.extend(match table.slot {
                Slot::AfterDataset => Some(after_tag(table.tag, &location)),
                Slot::Leading => Some(after_tag(table.tag, &slot)),
                _ => may_index(table.tag, dataset).then(|| table.tag.to_vec()),
            });
        }
    }
    prefixes
}

/// Whether a purge deletes rows of a table.
fn is_of_records(table: &Schema) -> bool {
    table.retention == Retention::WithRecord || [POINTERS.tag, PURGED_POINTERS.tag].contains(&table.tag)
}

/// Whether an index table may have rows for a dataset. Only crossings have history rows, and manifests are indexed only
/// in `TIMED`.
fn may_index(tag: &[u8], dataset: Dataset) -> bool {
    if tag == HISTORY.tag { dataset == Dataset::Bci } else { tag == TIMED.tag || dataset != Dataset::Apis }
}
