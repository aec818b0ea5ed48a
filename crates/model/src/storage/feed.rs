//! The rows that say which lookouts a log entry changed: the search feed, and the history against which offline ports'
//! answers are rechecked. From feature level 14, an entry with several changes writes one row of each instead of one
//! per change.

use super::tables::{FEED, LOOKOUT_CHANGE_LISTS, LOOKOUT_CHANGES};
use super::{Overlay, Result, Value};
use crate::base::codec::Stored;
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::records::feed::{Change, ChangeList};
use crate::storage::view::{Read, ViewError};

/// The changes of one entry, in order.
#[derive(Default)]
pub(super) struct EntryChanges {
    /// For the search index.
    feed: Vec<Change>,
    /// The changes in `feed` that are new versions of a lookout, as opposed to moves between groups.
    new_versions: Vec<Change>,
}

impl EntryChanges {
    pub(super) fn note_version(&mut self, change: Change) {
        self.feed.push(change);
        self.new_versions.push(change);
    }

    /// Notes a lookout that moves between groups with its slot. This is no new version, so only the search feed gets
    /// it.
    pub(super) fn note_move(&mut self, change: Option<Change>) {
        self.feed.extend(change);
    }
}

impl Overlay<'_> {
    pub(super) fn put_changes(&mut self, index: u64, level: Level, changes: EntryChanges) -> Read<()> {
        let EntryChanges { feed, new_versions } = changes;
        let is_one_row = |changes: &[Change]| changes.len() > 1 && level.has(Feature::ChangeLists);
        if is_one_row(&new_versions) {
            self.put(LOOKOUT_CHANGE_LISTS, &index, &ChangeList(new_versions))?;
        } else if level.has(Feature::LookoutChanges) {
            new_versions
                .iter()
                .try_for_each(|change| self.put(LOOKOUT_CHANGES, &(index, change.id), &change.version))?;
        }
        if is_one_row(&feed) {
            let row = ChangeList(feed).to_row().map_err(|error| ViewError(error.to_string()))?;
            self.changes.insert(FEED.key(&(index, 0)), Some(row));
            return Ok(());
        }
        (0_u32..).zip(&feed).try_for_each(|(number, change)| self.put(FEED, &(index, number), change))
    }
}

/// The changes in a row of the search feed, which holds a [`Change`] or a [`ChangeList`].
pub fn changes_in(key: &[u8], row: &[u8]) -> Result<Vec<Change>> {
    match row.starts_with(&ChangeList::TAG.to_le_bytes()) {
        true => ChangeList::from_row(key, row).map(|list| list.0),
        false => Change::from_row(key, row).map(|change| vec![change]),
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::base::ids::RecordId;
    use crate::records::record::Dataset;
    use crate::storage::view::Write;
    use crate::storage::{MemoryRows, State};

    /// The rows after these entries, of which those from an index on are written at level 14.
    fn written(entries: &[Vec<(u8, u64)>], raised_at: u64) -> MemoryRows {
        let write = |(id, version): &(u8, u64)| {
            Write::Feed(Change { dataset: Dataset::Tecs, id: RecordId([*id; 16]), version: *version })
        };
        let (mut rows, mut overlay) = (MemoryRows::default(), Overlay::new(MemoryRows::EMPTY));
        for (index, changes) in (1_u64..).zip(entries) {
            let level = if index >= raised_at { Level::NATIONAL } else { Level::REPAIR };
            overlay.write((index, level), changes.iter().map(write).collect()).expect("writes");
        }
        rows.apply(overlay.into_batch());
        rows
    }

    #[test]
    fn an_entry_with_several_changes_writes_two_rows_from_level_14() {
        let entries = [vec![(1, 1), (2, 1), (3, 1)]];
        assert_eq!([1, 2].map(|raised_at| written(&entries, raised_at).0.len()), [2, 6]);
    }

    proptest! {
        #[test]
        fn changes_read_the_same_whenever_the_level_was_raised(
            entries in vec(vec((0..4u8, 1..9u64), 0..5), 1..8),
            (raised_at, above, upto, limit) in (1..8u64, 0..6u64, 0..9u64, 0..24usize),
        ) {
            let read = |state: &State<'_>| {
                (state.feed(above, limit).expect("reads"), state.lookout_changes(above, upto).expect("reads"))
            };
            let (mixed, plain) = (written(&entries, raised_at), written(&entries, u64::MAX));
            let changes: usize = entries.iter().skip(above as usize).map(Vec::len).sum();
            prop_assert_eq!(read(&mixed).0.len(), changes.min(limit));
            prop_assert_eq!(read(&mixed), read(&plain));
        }
    }
}
