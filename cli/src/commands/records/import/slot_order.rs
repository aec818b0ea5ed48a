//! Regroups the entries of a long list so that each batch falls into a few neighbouring slots. Nodes store records by
//! slot, so such a batch is read and written in one place, and updates fewer per-slot storage rows.

use client::{Entry, IMPORT_BATCH_BYTES_MAX, entry_bytes};
use model::base::ids::RecordId;
use model::base::limits::{IMPORT_BATCH_MAX, SLOTS};

/// This many entries at the start of the file are sent in their original batches, so that the nodes can start at once
/// and a short list stays in order.
const UNSORTED: usize = 2_048;
/// The most entries, and their encoded bytes, that are held back.
const HELD_MAX: usize = 8_192;
const HELD_BYTES_MAX: usize = 4 << 20;

/// Buffers entries by slot, and takes batches from the slots in round-robin order.
pub struct SlotOrder<E> {
    /// The source that the records' ids derive from. None: entries are passed on as they come.
    source: Option<String>,
    /// Each entry with its encoded size.
    slots: Vec<Vec<(E, usize)>>,
    next_slot: usize,
    held: usize,
    held_bytes: usize,
    sent_count: usize,
}

impl<E: Entry> SlotOrder<E> {
    pub fn new(source: Option<String>) -> Self {
        let slots = (0..SLOTS).map(|_| Vec::new()).collect();
        Self { source, slots, next_slot: 0, held: 0, held_bytes: 0, sent_count: 0 }
    }

    /// Adds a batch of the file, and returns the batches to send now.
    pub fn add(&mut self, entries: Vec<E>) -> Vec<Vec<E>> {
        let Some(source) = self.source.as_ref().filter(|_| self.sent_count >= UNSORTED) else {
            self.sent_count += entries.len();
            return vec![entries];
        };
        for entry in entries {
            let (slot, bytes) = (RecordId::of_source(source, entry.reference()).slot(), entry_bytes(&entry));
            self.slots[usize::from(slot.0)].push((entry, bytes));
            (self.held, self.held_bytes) = (self.held + 1, self.held_bytes + bytes);
        }
        let mut batches = Vec::new();
        // Buffer no more entries than have been sent, so that the nodes never wait long for the next batch.
        while self.held > HELD_MAX.min(self.sent_count) || self.held_bytes > HELD_BYTES_MAX {
            batches.extend(self.next_batch());
        }
        batches
    }

    /// The next batch, in the order of its rows. None if nothing is held.
    pub fn next_batch(&mut self) -> Option<Vec<E>> {
        let (mut batch, mut batch_bytes) = (Vec::with_capacity(IMPORT_BATCH_MAX), 0);
        while self.held > 0 && batch.len() < IMPORT_BATCH_MAX {
            let slot = &mut self.slots[self.next_slot];
            if slot.is_empty() {
                // Frees its memory until the next round.
                *slot = Vec::new();
                self.next_slot = (self.next_slot + 1) % usize::from(SLOTS);
                continue;
            }
            let fits = |(_, bytes): &mut (E, usize)| batch.is_empty() || batch_bytes + *bytes <= IMPORT_BATCH_BYTES_MAX;
            let Some((entry, bytes)) = slot.pop_if(fits) else { break };
            batch.push(entry);
            (batch_bytes, self.held, self.held_bytes) = (batch_bytes + bytes, self.held - 1, self.held_bytes - bytes);
        }
        self.sent_count += batch.len();
        batch.sort_by_cached_key(E::row);
        Some(batch).filter(|batch| !batch.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use client::v1::{ImportEntry, Lookout};

    use super::*;

    /// The batches for `rows` rows, which the reader passes on in groups.
    fn batches(source: Option<&str>, rows: u64, group: usize, remarks: usize) -> Vec<Vec<ImportEntry>> {
        let lookout = Some(Lookout { remarks: "x".repeat(remarks), ..Default::default() });
        let entry = |row: &u64| ImportEntry { row: *row, source_ref: format!("r{row}"), lookout: lookout.clone() };
        let (mut order, mut sent) = (SlotOrder::new(source.map(String::from)), Vec::new());
        for rows in Vec::from_iter(0..rows).chunks(group) {
            sent.extend(order.add(rows.iter().map(entry).collect()));
            assert!(order.held <= HELD_MAX && order.held_bytes <= HELD_BYTES_MAX);
        }
        sent.extend(std::iter::from_fn(|| order.next_batch()));
        sent
    }

    fn rows(batches: &[Vec<ImportEntry>]) -> Vec<u64> {
        batches.iter().flatten().map(|entry| entry.row).collect()
    }

    #[test]
    fn every_entry_is_sent_once_in_a_batch_within_the_limits() {
        for (count, group, remarks) in [(20_000, IMPORT_BATCH_MAX, 0), (4_000, 100, 4_000)] {
            let sent = batches(Some("list"), count, group, remarks);
            let mut all = rows(&sent);
            all.sort_unstable();
            assert!(all.into_iter().eq(0..count));
            for batch in &sent {
                assert!((1..=IMPORT_BATCH_MAX).contains(&batch.len()) && batch.is_sorted_by_key(|entry| entry.row));
                assert!(batch.iter().map(entry_bytes).sum::<usize>() <= IMPORT_BATCH_BYTES_MAX);
            }
        }
    }

    #[test]
    fn a_batch_in_a_long_list_has_few_slots() {
        let sent = batches(Some("list"), 40_000, IMPORT_BATCH_MAX, 0);
        let slot = |entry: &ImportEntry| RecordId::of_source("list", &entry.source_ref).slot();
        let slots = |at: usize| BTreeSet::from_iter(sent[at].iter().map(slot)).len();
        assert!(slots(0) > 200 && slots(100) < 40, "{} and {}", slots(0), slots(100));
    }

    #[test]
    fn a_short_list_and_a_load_keep_their_order() {
        for (source, count) in [(Some("list"), UNSORTED as u64), (None, 5_000)] {
            assert!(rows(&batches(source, count, IMPORT_BATCH_MAX, 0)).into_iter().eq(0..count));
        }
    }
}
