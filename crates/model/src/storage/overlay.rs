//! The state as a batch of log entries sees it: the stored rows with the batch's earlier writes on top.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};

use super::history::Touched;
use super::{Batch, Key, Op, Reader, Result, RowChange, Table, Tables, Value, Visit, tables};
use crate::cluster::scale::Moved;
use crate::cluster::slots::SlotMap;
use crate::storage::view::Read;

/// Tables that nodes cache; a change must invalidate the caches.
const CACHED: &[&[u8]] = &[
    tables::REGISTER.tag,
    tables::AGENCIES.tag,
    tables::AGREEMENTS.tag,
    tables::MEMORANDA.tag,
    tables::ROLES.tag,
    tables::TEAM.tag,
    tables::POLICY_BUNDLE.tag,
    tables::DATA_KEYS.tag,
    tables::RETIRED_KEYS.tag,
    tables::PURGES.tag,
    tables::PURGE_STAGES.tag,
    tables::ROOT_REGISTER.tag,
    tables::SCALE.tag,
    tables::LAYOUT.tag,
    tables::AUDIT_GROUPS.tag,
    tables::RECOVERIES.tag,
];

/// Uncommitted changes over a store.
pub struct Overlay<'a> {
    store: &'a dyn Reader,
    pub(super) changes: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    pub(super) held_changes: Moved,
    pub(super) touched: Touched,
    slot_map: Option<&'a SlotMap>,
}

impl<'a> Overlay<'a> {
    /// No changes yet.
    pub fn new(store: &'a dyn Reader) -> Self {
        Self {
            store,
            changes: BTreeMap::new(),
            held_changes: Moved::new(),
            touched: Touched::default(),
            slot_map: None,
        }
    }

    /// Takes the store's slot map from a caller that has already decoded it.
    pub fn with_slot_map(self, slot_map: Option<&'a SlotMap>) -> Self {
        Self { slot_map, ..self }
    }

    /// Whether a table that nodes cache has changed.
    pub fn changes_powers(&self) -> bool {
        Self::are_cached(&self.changes)
    }

    /// Whether any of these rows is in a table that nodes cache.
    pub fn are_cached(changes: &super::watch::Changes) -> bool {
        let first_from = |tag: &[u8]| changes.range::<[u8], _>((Included(tag), Unbounded)).next().map(|(key, _)| key);
        CACHED.iter().any(|tag| first_from(tag).is_some_and(|key| key.starts_with(tag)))
    }

    /// This batch's changes to the table `HELD`, which has the group's state for each slot that was part of a move.
    pub fn held_anew(&self) -> &Moved {
        &self.held_changes
    }

    /// The changes as one batch.
    pub fn into_batch(self) -> Batch {
        let op = |(key, value)| match value {
            Some(value) => Op::Put(key, value),
            None => Op::Delete(key),
        };
        self.changes.into_iter().map(op).collect()
    }

    /// Stores a row, or deletes it if there is no value.
    pub(super) fn set<K: Key, V: Value>(&mut self, table: Table<K, V>, key: &K, value: Option<&V>) -> Read<()> {
        let RowChange { key, value } = table.change(key, value)?;
        self.changes.insert(key, value);
        Ok(())
    }

    pub(super) fn put<K: Key, V: Value>(&mut self, table: Table<K, V>, key: &K, value: &V) -> Read<()> {
        self.set(table, key, Some(value))
    }

    pub(super) fn delete<K: Key, V: Value>(&mut self, table: Table<K, V>, key: &K) -> Read<()> {
        self.set(table, key, None)
    }
}

/// Visits stored and changed rows in one order. `later` is how a key compares with one that is visited before it.
fn merge<'a>(
    scan: impl FnOnce(&mut Visit<'_>) -> Result<()>,
    changes: impl Iterator<Item = (&'a Vec<u8>, &'a Option<Vec<u8>>)>,
    later: Ordering,
    visit: &mut Visit<'_>,
) -> Result<()> {
    let (mut changes, mut more) = (changes.peekable(), true);
    scan(&mut |key, value| {
        let mut replaced = false;
        while more && let Some((changed, value)) = changes.next_if(|(changed, _)| changed.as_slice().cmp(key) != later)
        {
            replaced = changed == key;
            more = value.as_ref().is_none_or(|value| visit(changed, value));
        }
        more = more && (replaced || visit(key, value));
        more
    })?;
    if more {
        changes.all(|(key, value)| value.as_ref().is_none_or(|value| visit(key, value)));
    }
    Ok(())
}

impl Reader for Overlay<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.changes.get(key).map_or_else(|| self.store.get(key), |change| Ok(change.clone()))
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        let changes = self.changes.range(from.to_vec()..to.max(from).to_vec());
        merge(|stored| self.store.scan(from, to, stored), changes, Ordering::Greater, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        let changes = self.changes.range(from.to_vec()..to.max(from).to_vec()).rev();
        merge(|stored| self.store.scan_back(from, to, stored), changes, Ordering::Less, visit)
    }
}

impl Tables for Overlay<'_> {
    fn decoded_slot_map(&self) -> Option<&SlotMap> {
        self.slot_map.filter(|_| !self.changes.contains_key(tables::SLOT_MAP.tag))
    }
}
