//! The rows of a slot: reading them for a move, storing those that come, and a state of which some slots alone are seen.
//!
//! Most rows are stored under their slot. Tokens, deadlines and the marks of lists are stored by what they are looked up by; they come and go with
//! the newest version of their record.

use std::collections::BTreeMap;

use model::audit::groups::AuditGroups;
use model::command::remember::put;
use model::feed::Change;
use model::ids::{GroupId, NodeId, SlotId};
use model::known_bugs::{KnownBug, planted};
use model::record::StoredRecord;
use model::scale::{Held, Moved, Row, Scale, SlotView};
use model::slots::SlotSet;
use model::view::{Read, ViewError, Write};

use super::overlay::Overlay;
use super::state::{Page, State, damaged, decode, intact_row};
use crate::storage::{Reader, Result, StorageError, Visit, after_prefix, keys};

/// What belongs to a row and is not stored under its slot; nothing but of a record's newest version.
#[derive(Default)]
struct Elsewhere {
    /// Keys of empty rows that follow from the record.
    tokens: Vec<Vec<u8>>,
    /// Keys of rows that may be there or not.
    beside: Vec<Vec<u8>>,
    /// What search is told of it.
    change: Option<Change>,
}

impl Elsewhere {
    /// An error if the row is damaged. Most rows move without being decoded, so this is where the node that has the damage learns of it.
    fn of(key: &[u8], value: &[u8]) -> Result<Self> {
        let mut of = Self::default();
        if !key.starts_with(keys::RECORDS) {
            return intact_row(key, value).map(|()| of);
        }
        let record: StoredRecord = decode(key, value)?;
        let header = &record.header;
        if keys::record(header.dataset, header.id) != key {
            return Err(damaged(key, "holds another record".into()));
        }
        of.beside.extend(header.source.as_ref().map(|source| keys::source_mark(&source.list, header.id)));
        of.beside.extend(header.source.as_ref().map(|source| keys::journal_entry(&source.list, header.id)));
        for write in put(None, record) {
            match write {
                Write::PutToken(token, dataset, id) => of.tokens.push(keys::token(token, dataset, id)),
                Write::PutTimed(token, timed) => of.tokens.push(keys::timed(token, timed)),
                Write::PutDeadline(at, dataset, id) => of.beside.push(keys::deadline(at, dataset, id)),
                Write::Feed(change) => of.change = Some(change),
                _ => {}
            }
        }
        Ok(of)
    }

    /// The row, with what is there of the rest.
    fn row<E>(
        self,
        (key, value): (Vec<u8>, Vec<u8>),
        get: impl Fn(&[u8]) -> std::result::Result<Option<Vec<u8>>, E>,
    ) -> std::result::Result<Row, E> {
        let mut beside = Vec::new();
        for key in self.beside {
            beside.extend(get(&key)?.map(|value| (key, value)));
        }
        Ok(Row { key, value, beside })
    }
}

impl State<'_> {
    /// How the cluster was grown.
    pub fn scale(&self) -> Result<Scale> {
        Ok(self.value(keys::SCALE)?.unwrap_or_default())
    }

    /// The audit groups that were added.
    pub fn audit_groups(&self) -> Result<AuditGroups> {
        Ok(self.value(keys::AUDIT_GROUPS)?.unwrap_or_default())
    }

    /// All groups that were added, each with its first voters and their addresses.
    pub fn added(&self) -> Result<BTreeMap<GroupId, BTreeMap<NodeId, String>>> {
        let records = self.scale()?.founders.into_iter().map(|(number, founders)| (GroupId::Records(number), founders));
        let audit = self.audit_groups()?.0.into_iter().map(|(number, added)| (GroupId::Audit(number), added.founders));
        Ok(records.chain(audit).collect())
    }

    /// What the group keeps about slots that moved.
    pub fn moved(&self) -> Result<Moved> {
        let held = |key: &[u8], value: &[u8]| {
            Ok((keys::held_slot(key).ok_or_else(|| damaged(key, "names no slot".into()))?, decode(key, value)?))
        };
        Ok(self.page((keys::HELD, &after_prefix(keys::HELD)), false, usize::MAX, held)?.rows.into_iter().collect())
    }

    /// The rows of a slot after a key, in order: so many at most, of so many bytes unless the first alone has more.
    pub fn slot_rows(&self, slot: SlotId, after: &[u8], (limit, bytes_max): (usize, usize)) -> Result<Page<Row>> {
        let (mut found, mut bytes, mut cut) = (Vec::new(), 0, false);
        let next = [after, &[0]].concat();
        for prefix in keys::of_slot(slot) {
            let (from, to) = (next.as_slice().max(&prefix), after_prefix(&prefix));
            if !cut && from < to.as_slice() {
                self.0.scan(from, &to, &mut |key, value| {
                    bytes += key.len() + value.len();
                    cut = !found.is_empty() && (found.len() >= limit || bytes > bytes_max);
                    found.extend((!cut).then(|| (key.to_vec(), value.to_vec())));
                    !cut
                })?;
            }
        }
        let row = |row: (Vec<u8>, Vec<u8>)| Elsewhere::of(&row.0, &row.1)?.row(row, |key| self.0.get(key));
        Ok(Page { rows: found.into_iter().map(row).collect::<Result<_>>()?, cut })
    }

    /// Whether a message from a slot waits in the outbox.
    pub fn has_posted(&self, slot: SlotId) -> Result<bool> {
        let prefix = keys::outbox_of(slot);
        Ok(!self.page((&prefix, &after_prefix(&prefix)), false, 1, |_, _| Ok(()))?.rows.is_empty())
    }
}

fn unread(error: StorageError) -> ViewError {
    ViewError(error.to_string())
}

impl Overlay<'_> {
    /// Stores a row that came, by the entry at an index, which has told search of so many changes.
    pub(super) fn put_row(&mut self, Row { key, value, beside }: Row, fed: (u64, &mut u32)) -> Read<()> {
        let Elsewhere { tokens, change, .. } = Elsewhere::of(&key, &value).map_err(unread)?;
        let tokens = tokens.into_iter().filter(|_| !planted(KnownBug::TokensStayBehind)).map(|key| (key, Vec::new()));
        tokens.chain(beside).chain([(key, value)]).for_each(|(key, value)| self.put_raw(key, value));
        self.tell_search(change, fed)
    }

    /// The other way round.
    pub(super) fn delete_row(&mut self, key: Vec<u8>, fed: (u64, &mut u32)) -> Read<()> {
        let Some(value) = self.raw(&key)? else { return Ok(()) };
        let Elsewhere { tokens, beside, change } = Elsewhere::of(&key, &value).map_err(unread)?;
        tokens.into_iter().chain(beside).chain([key]).for_each(|key| self.delete(key));
        self.tell_search(change.map(|change| Change { version: Change::GONE, ..change }), fed)
    }

    /// Search alone: to an island it is no news that a lookout has moved.
    fn tell_search(&mut self, change: Option<Change>, (index, fed): (u64, &mut u32)) -> Read<()> {
        let Some(change) = change else { return Ok(()) };
        *fed += 1;
        self.put(keys::feed(index, *fed - 1), &change)
    }

    fn has_any(&self, prefix: &[u8]) -> Read<bool> {
        Ok(!self.rows(prefix, &after_prefix(prefix), 1)?.is_empty())
    }
}

impl SlotView for Overlay<'_> {
    fn scale(&self) -> Read<Scale> {
        Ok(self.value(keys::SCALE)?.unwrap_or_default())
    }

    fn audit_groups(&self) -> Read<AuditGroups> {
        Ok(self.value(keys::AUDIT_GROUPS)?.unwrap_or_default())
    }

    fn held(&self, slot: SlotId) -> Read<Option<Held>> {
        self.value(&keys::held(slot))
    }

    fn row(&self, slot: SlotId, key: &[u8]) -> Read<Option<Row>> {
        let Some(value) = self.raw(key)?.filter(|_| keys::stored_under(key) == Some(slot)) else { return Ok(None) };
        Elsewhere::of(key, &value).map_err(unread)?.row((key.to_vec(), value), |key| self.raw(key)).map(Some)
    }

    fn is_row_of(&self, slot: SlotId, Row { key, value, beside }: &Row) -> bool {
        keys::stored_under(key) == Some(slot)
            && Elsewhere::of(key, value).is_ok_and(|of| beside.iter().all(|(key, _)| of.beside.contains(key)))
    }

    fn has_rows(&self, slot: SlotId) -> Read<bool> {
        keys::of_slot(slot).iter().try_fold(false, |any, prefix| Ok(any || self.has_any(prefix)?))
    }

    fn has_posted(&self, slot: SlotId) -> Read<bool> {
        self.has_any(&keys::outbox_of(slot))
    }
}

/// A state without the rows of other slots than these.
pub(crate) struct Among<'a>(pub &'a dyn Reader, pub &'a SlotSet);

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
}
