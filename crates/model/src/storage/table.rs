//! Typed get, scan, put and delete on any table.

use std::marker::PhantomData;

use super::State;
use super::encoding::{Key, Prefix, Value, after_tag, read_whole};
use super::rows::{Result, after_prefix, damaged};
use crate::base::limits::PAGE_BYTES_MAX;
use crate::storage::view::{Read, View, ViewError, Write, unreadable};

/// A table with keys `K` and values `V`. Only [`tables`](super::tables) makes one, so none lacks a declaration.
pub struct Table<K, V> {
    /// The bytes that start each of its keys.
    pub tag: &'static [u8],
    pub(super) types: PhantomData<fn(K) -> V>,
}

/// A put or delete of one row, made by [`Table::put`] or [`Table::delete`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowChange {
    pub(super) key: Vec<u8>,
    pub(super) value: Option<Vec<u8>>,
}

/// Rows of a list, limited by count and by bytes.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub struct Page<T> {
    pub rows: Vec<T>,
    /// Whether more rows follow.
    pub cut: bool,
}

impl<K: Key, V: Value> Table<K, V> {
    /// The stored form of a key.
    pub fn key(&self, key: &K) -> Vec<u8> {
        after_tag(self.tag, key)
    }

    /// The stored form of a key's leading parts.
    pub fn prefix(&self, prefix: &impl Prefix<K>) -> Vec<u8> {
        after_tag(self.tag, prefix)
    }

    /// Decodes a stored key. The tag is skipped, not compared.
    pub fn parse(&self, key: &[u8]) -> Option<K> {
        read_whole(key.get(self.tag.len()..)?)
    }

    /// Reads one row.
    pub fn get(&self, state: &State<'_>, key: &K) -> Result<Option<V>> {
        let key = self.key(key);
        state.get(&key)?.map(|bytes| V::from_row(&key, &bytes)).transpose()
    }

    /// Reads one row in a rule.
    pub fn read(&self, view: &dyn View, key: &K) -> Read<Option<V>> {
        self.get(view.state(), key).map_err(unreadable)
    }

    /// Scans the whole table.
    pub fn scan<'a>(&self, state: &'a State<'a>) -> Scan<'a, K, V> {
        self.scan_bytes(state, self.tag.to_vec())
    }

    /// Scans the rows whose keys start with a prefix.
    pub fn under<'a>(&self, state: &'a State<'a>, prefix: &impl Prefix<K>) -> Scan<'a, K, V> {
        self.scan_bytes(state, self.prefix(prefix))
    }

    pub(super) fn scan_bytes<'a>(&self, state: &'a State<'a>, from: Vec<u8>) -> Scan<'a, K, V> {
        Scan { table: Self { ..*self }, range: Range { state, to: after_prefix(&from), from, reversed: false } }
    }

    /// The write that stores a row.
    pub fn put(&self, key: &K, value: &V) -> Read<Write> {
        Ok(Write::Table(self.change(key, Some(value))?))
    }

    /// The write that deletes a row.
    pub fn delete(&self, key: &K) -> Write {
        Write::Table(RowChange { key: self.key(key), value: None })
    }

    pub(super) fn change(&self, key: &K, value: Option<&V>) -> Read<RowChange> {
        let value = value.map(V::to_row).transpose().map_err(|error| ViewError(error.to_string()))?;
        Ok(RowChange { key: self.key(key), value })
    }
}

type TryVisit<'a, T> = dyn FnMut(&[u8], &[u8]) -> Result<T> + 'a;

/// The untyped part of a scan.
pub(super) struct Range<'a> {
    pub state: &'a State<'a>,
    pub from: Vec<u8>,
    pub to: Vec<u8>,
    pub reversed: bool,
}

impl Range<'_> {
    /// Visits rows until `visit` fails or returns false.
    pub fn visit(&self, visit: &mut TryVisit<'_, bool>) -> Result<()> {
        let mut last = Ok(true);
        let mut step = |key: &[u8], value: &[u8]| {
            last = visit(key, value);
            matches!(last, Ok(true))
        };
        match (self.from < self.to, self.reversed) {
            (false, _) => {}
            (true, false) => self.state.scan(&self.from, &self.to, &mut step)?,
            (true, true) => self.state.scan_back(&self.from, &self.to, &mut step)?,
        }
        last.map(drop)
    }

    fn take<T>(&self, limit: usize, row: &mut TryVisit<'_, T>) -> Result<Vec<T>> {
        let mut rows = Vec::new();
        if limit > 0 {
            self.visit(&mut |key, value| {
                rows.push(row(key, value)?);
                Ok(rows.len() < limit)
            })?;
        }
        Ok(rows)
    }

    pub fn page<T>(&self, limit: usize, row: &mut TryVisit<'_, T>) -> Result<Page<T>> {
        let (mut rows, mut bytes, mut cut) = (Vec::new(), 0, false);
        self.visit(&mut |key, value| {
            bytes += key.len() + value.len();
            // An oversized first row is still returned, or paging could never pass it.
            cut = rows.len() >= limit || (bytes > PAGE_BYTES_MAX && !rows.is_empty());
            if !cut {
                rows.push(row(key, value)?);
            }
            Ok(!cut)
        })?;
        Ok(Page { rows, cut })
    }
}

/// A range of a table, in key order.
#[must_use]
pub struct Scan<'a, K, V> {
    table: Table<K, V>,
    range: Range<'a>,
}

impl<K: Key, V: Value> Scan<'_, K, V> {
    /// Skips the keys below this one.
    pub fn from(mut self, key: &K) -> Self {
        self.range.from = self.range.from.max(self.table.key(key));
        self
    }

    /// Skips the keys up to and including this one, if one is given.
    pub fn after(mut self, key: Option<K>) -> Self {
        if let Some(key) = key {
            self.range.from = self.range.from.max([self.table.key(&key), vec![0]].concat());
        }
        self
    }

    /// Skips this key and those above it.
    pub fn before(mut self, key: &K) -> Self {
        self.range.to = self.range.to.min(self.table.key(key));
        self
    }

    /// Starts with the highest key.
    pub fn reversed(mut self) -> Self {
        self.range.reversed = true;
        self
    }

    fn key(&self, key: &[u8]) -> Result<K> {
        self.table.parse(key).ok_or_else(|| damaged(key, "the key does not match its table"))
    }

    /// Visits rows until `visit` returns false.
    pub fn each(self, mut visit: impl FnMut(K, V) -> bool) -> Result<()> {
        self.range.visit(&mut |key, value| Ok(visit(self.key(key)?, V::from_row(key, value)?)))
    }

    /// Maps the first keys. Values are not decoded.
    pub fn keys<T>(self, limit: usize, map: impl Fn(K) -> T) -> Result<Vec<T>> {
        self.range.take(limit, &mut |key, _| self.key(key).map(&map))
    }

    /// The first values.
    pub fn values(self, limit: usize) -> Result<Vec<V>> {
        self.range.take(limit, &mut V::from_row)
    }

    /// Maps the first rows.
    pub fn rows<T>(self, limit: usize, map: impl Fn(K, V) -> T) -> Result<Vec<T>> {
        self.range.take(limit, &mut |key, value| Ok(map(self.key(key)?, V::from_row(key, value)?)))
    }

    /// Counts rows up to a limit.
    pub fn count(self, limit: usize) -> Result<usize> {
        Ok(self.range.take(limit, &mut |_, _| Ok(()))?.len())
    }

    /// The first values that fit a page.
    pub fn page(self, limit: usize) -> Result<Page<V>> {
        self.range.page(limit, &mut V::from_row)
    }

    /// Maps the first rows that fit a page.
    pub fn page_of<T>(self, limit: usize, map: impl Fn(K, V) -> T) -> Result<Page<T>> {
        self.range.page(limit, &mut |key, value| Ok(map(self.key(key)?, V::from_row(key, value)?)))
    }
}
