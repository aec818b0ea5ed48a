//! The rows of a slot: reading them for a move, storing those that arrive, and hiding those of other slots.

use super::feed::EntryChanges;
use super::rows::damaged;
use super::tables::{ALL, OUTBOX, verify_row};
use super::{Overlay, Page, Reader, Result, Slot, State, Value, Visit, after_prefix, keys};
use crate::base::ids::SlotId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::cluster::scale::Row;
use crate::cluster::slots::SlotSet;
use crate::records::feed::Change;
use crate::records::record::{RecordHeader, RecordKind, StoredRecord};
use crate::storage::view::{Read, unreadable};

/// The data that belongs to a row but is not stored under its slot. Only a record's newest version has any.
#[derive(Default)]
struct Elsewhere {
    /// Keys of empty rows that follow from the record.
    tokens: Vec<Vec<u8>>,
    /// Keys of optional rows.
    beside: Vec<Vec<u8>>,
    /// The change for the search feed.
    change: Option<Change>,
    header: Option<RecordHeader>,
}

impl Elsewhere {
    /// An error if the row is damaged. Most rows move without being decoded, so this is where the node that has the damage learns of it.
    fn of(key: &[u8], value: &[u8]) -> Result<Self> {
        let mut elsewhere = Self::default();
        if !key.starts_with(keys::RECORDS) {
            return verify_row(key, value).map(|()| elsewhere);
        }
        let record: StoredRecord = Value::from_row(key, value)?;
        let header = &record.header;
        if keys::record(header.dataset, header.id) != key {
            return Err(damaged(key, "holds another record"));
        }
        for table in ALL {
            match table.slot {
                Slot::Rebuilt(keys) => elsewhere.tokens.extend(keys(header)),
                Slot::Copied(keys) => elsewhere.beside.extend(keys(header)),
                Slot::Group | Slot::Leading | Slot::AfterDataset | Slot::Addressed => {}
            }
        }
        elsewhere.change = (header.kind == RecordKind::Lookout).then_some(Change {
            dataset: header.dataset,
            id: header.id,
            version: header.version,
        });
        elsewhere.header = Some(record.header);
        Ok(elsewhere)
    }

    /// The row, with its optional rows that exist.
    fn row(self, (key, value): (Vec<u8>, Vec<u8>), state: &State<'_>) -> Result<Row> {
        let mut beside = Vec::new();
        for key in self.beside {
            beside.extend(state.get(&key)?.map(|value| (key, value)));
        }
        Ok(Row { key, value, beside })
    }
}

/// Whether a row is intact and belongs to a slot.
pub(crate) fn is_row_of(slot: SlotId, Row { key, value, beside }: &Row) -> bool {
    keys::stored_under(key) == Some(slot)
        && Elsewhere::of(key, value).is_ok_and(|elsewhere| beside.iter().all(|(key, _)| elsewhere.beside.contains(key)))
}

impl State<'_> {
    /// The row under a key, if the key belongs to this slot.
    pub fn row(&self, slot: SlotId, key: &[u8]) -> Result<Option<Row>> {
        let Some(value) = self.get(key)?.filter(|_| keys::stored_under(key) == Some(slot)) else { return Ok(None) };
        Elsewhere::of(key, &value)?.row((key.to_vec(), value), self).map(Some)
    }

    /// The rows of a slot after a key, in order, limited by count and by bytes. The first row may exceed the byte
    /// limit.
    pub fn slot_rows(&self, slot: SlotId, after: &[u8], (limit, bytes_max): (usize, usize)) -> Result<Page<Row>> {
        let (mut found, mut bytes, mut cut) = (Vec::new(), 0, false);
        let next = [after, &[0]].concat();
        for prefix in keys::of_slot(slot) {
            let (from, to) = (next.as_slice().max(&prefix), after_prefix(&prefix));
            if !cut && from < to.as_slice() {
                self.scan(from, &to, &mut |key, value| {
                    bytes += key.len() + value.len();
                    cut = !found.is_empty() && (found.len() >= limit || bytes > bytes_max);
                    found.extend((!cut).then(|| (key.to_vec(), value.to_vec())));
                    !cut
                })?;
            }
        }
        let row = |row: (Vec<u8>, Vec<u8>)| Elsewhere::of(&row.0, &row.1)?.row(row, self);
        Ok(Page { rows: found.into_iter().map(row).collect::<Result<_>>()?, cut })
    }

    /// Whether a message from a slot waits in the outbox.
    pub fn has_posted(&self, slot: SlotId) -> Result<bool> {
        Ok(OUTBOX.under(self, &(slot,)).count(1)? > 0)
    }
}

impl Overlay<'_> {
    /// Stores a row that arrives with its slot.
    pub(super) fn put_row(&mut self, Row { key, value, beside }: Row, changes: &mut EntryChanges) -> Read<()> {
        let Elsewhere { tokens, change, header, .. } = Elsewhere::of(&key, &value).map_err(unreadable)?;
        header.iter().for_each(|header| self.touched.note(header));
        let tokens = tokens.into_iter().filter(|_| !planted(KnownBug::TokensStayBehind)).map(|key| (key, Vec::new()));
        self.changes.extend(tokens.chain(beside).chain([(key, value)]).map(|(key, value)| (key, Some(value))));
        changes.note_move(change);
        Ok(())
    }

    /// Deletes a row that leaves with its slot.
    pub(super) fn delete_row(&mut self, key: Vec<u8>, changes: &mut EntryChanges) -> Read<()> {
        let Some(value) = self.get(&key).map_err(unreadable)? else { return Ok(()) };
        let Elsewhere { tokens, beside, change, header } = Elsewhere::of(&key, &value).map_err(unreadable)?;
        header.iter().for_each(|header| self.touched.note_gone(header));
        self.changes.extend(tokens.into_iter().chain(beside).chain([key]).map(|key| (key, None)));
        changes.note_move(change.map(|change| Change { version: Change::GONE, ..change }));
        Ok(())
    }
}

/// A state that shows only the rows of these slots.
pub struct Among<'a>(pub &'a dyn Reader, pub &'a SlotSet);

impl Among<'_> {
    fn hides(&self, key: &[u8]) -> bool {
        keys::slot_of(key).is_some_and(|slot| !self.1.contains(slot)) && !planted(KnownBug::EveryCopyAnswers)
    }
}

impl Reader for Among<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if self.hides(key) { Ok(None) } else { self.0.get(key) }
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.0.scan(from, to, &mut |key, value| self.hides(key) || visit(key, value))
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.0.scan_back(from, to, &mut |key, value| self.hides(key) || visit(key, value))
    }

    fn rules_out(&self, prefix: &[u8]) -> bool {
        self.0.rules_out(prefix)
    }
}
