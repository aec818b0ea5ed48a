//! The cached facts about a store, and the views for which they are valid.
//!
//! The version is incremented when a change begins and when it ends. A view records a fact only if no change was in
//! progress or has begun since its version, and a change removes the facts that it affects before it becomes visible.
//! So a fact is valid from its version until now, and therefore for every view of that version or later.

use std::collections::HashMap;

use super::filter::Filter;
use super::rows::Rows;
use crate::storage::{Op, after_prefix};

/// The maximum number of cached empty ranges. The map is cleared when it is full.
const EMPTY_RANGES_MAX: usize = 4_096;

/// Whether a table has keys with a prefix.
pub(super) enum Presence {
    Absent,
    Possible,
    /// The filter has not reached the prefix.
    NotYetKnown,
}

pub(super) struct Memory {
    version: u64,
    /// Changes that are under way.
    changing: usize,
    rows: Rows,
    /// By the start of an empty range: its end, and the version at which it was found empty.
    empty: HashMap<Vec<u8>, (Vec<u8>, u64)>,
    /// By tag, the version at which a row was last put.
    last_put: Vec<u64>,
    filters: Vec<Filter>,
    /// The version at which the filters were started. None during a change whose keys they cannot follow.
    epoch: Option<u64>,
}

impl Memory {
    /// `filters` has the table tag and the prefix length of each key filter to build.
    pub fn new(filters: &[(u8, usize)]) -> Self {
        Self {
            version: 0,
            changing: 0,
            rows: Rows::default(),
            empty: HashMap::new(),
            last_put: vec![0; 256],
            filters: filters.iter().map(|(tag, bytes)| Filter::new(*tag, *bytes)).collect(),
            epoch: Some(0),
        }
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    /// Call it before the batch is written.
    pub fn begin_write(&mut self, batch: &[Op], is_cached: impl Fn(&[u8]) -> bool) {
        self.changing += 1;
        self.version += 1;
        for op in batch {
            let key = match op {
                Op::Put(key, _) | Op::Delete(key) => key,
                Op::DeleteRange(from, to) => {
                    self.rows = Rows::default();
                    let overlaps = |filter: &Filter| *from < after_prefix(&[filter.tag]) && to[..] > [filter.tag][..];
                    if self.filters.iter().any(overlaps) {
                        self.epoch = None;
                    }
                    continue;
                }
            };
            if is_cached(key) {
                self.rows.remove(key);
            }
            if let (Op::Put(..), Some(tag)) = (op, key.first()) {
                self.last_put[usize::from(*tag)] = self.version;
            }
            // Add deleted keys too: an open view still has them, and the scan that builds the filter would miss them.
            self.filters.iter_mut().for_each(|filter| filter.add(key));
        }
    }

    /// Call it before all rows are replaced.
    pub fn begin_replacement(&mut self) {
        self.changing += 1;
        self.version += 1;
        self.rows = Rows::default();
        self.empty.clear();
        self.epoch = None;
    }

    /// Call it after a write or a replacement, whatever the outcome.
    pub fn end_change(&mut self) {
        self.changing -= 1;
        self.version += 1;
        if self.changing == 0 && self.epoch.is_none() {
            self.filters.iter_mut().for_each(Filter::reset);
            self.epoch = Some(self.version);
        }
    }

    /// Whether a view of this version shows the store as it is now.
    fn is_current(&self, version: u64) -> bool {
        self.changing == 0 && self.version == version
    }

    /// A row as a view of this version has it, if that is known.
    pub fn row(&mut self, key: &[u8], version: u64) -> Option<Option<Vec<u8>>> {
        self.rows.get(key).filter(|row| row.since <= version).map(|row| row.value.clone())
    }

    pub fn note_row(&mut self, key: &[u8], value: Option<&[u8]>, version: u64) {
        if self.is_current(version) {
            self.rows.insert(key, value, version);
        }
    }

    /// Whether a range within one table is known to be empty in a view of this version.
    pub fn is_empty(&self, from: &[u8], to: &[u8], version: u64) -> bool {
        let (Some(tag), Some((end, since))) = (from.first(), self.empty.get(from)) else { return false };
        end == to && (self.last_put[usize::from(*tag)]..=version).contains(since)
    }

    pub fn note_empty(&mut self, from: &[u8], to: &[u8], version: u64) {
        if self.is_current(version) {
            if self.empty.len() >= EMPTY_RANGES_MAX {
                self.empty.clear();
            }
            self.empty.insert(from.to_vec(), (to.to_vec(), version));
        }
    }

    /// What a filter says of a prefix, for a view of this version.
    pub fn presence(&self, filter: usize, prefix: &[u8], version: u64) -> Presence {
        let filter = &self.filters[filter];
        match self.epoch {
            Some(epoch) if epoch <= version && !filter.covers(prefix) => Presence::NotYetKnown,
            Some(epoch) if epoch <= version && !filter.may_have(prefix) => Presence::Absent,
            _ => Presence::Possible,
        }
    }

    /// Whether the caller should take the first step of building a filter. True only once after the filter was created
    /// or reset.
    pub fn claim_first_step(&mut self, filter: usize) -> bool {
        self.epoch.is_some() && std::mem::take(&mut self.filters[filter].is_new)
    }

    /// Whether a caller who was told [`Presence::NotYetKnown`] should take the next step of building the filter.
    pub fn claim_step(&mut self, filter: usize) -> bool {
        self.filters[filter].claim_step()
    }

    /// The filters' `epoch`, and the key at which the scan that builds this filter must continue. None if there is
    /// nothing to scan now.
    pub fn next_step(&self, filter: usize) -> Option<(u64, Vec<u8>)> {
        self.epoch.zip(self.filters[filter].next.clone())
    }

    /// Adds the keys that were read from the start that [`Self::next_step`] returned. `is_last`: the table ends with
    /// them.
    pub fn take_step(&mut self, filter: usize, epoch: u64, keys: &[Vec<u8>], is_last: bool) {
        if self.epoch == Some(epoch) {
            self.filters[filter].advance(keys, is_last);
        }
    }
}
