//! Regroups the entries of a long list so that each batch falls into a few slots of a few records groups. Each group
//! that a batch reaches costs a log entry, an audit event and a watch mark, and each slot has rows of its own to update.

use client::{Entry, IMPORT_BATCH_BYTES_MAX, entry_bytes};
use model::base::ids::RecordId;
use model::base::limits::{IMPORT_BATCH_MAX, SLOTS};

/// This many entries at the start of the file are sent in their original batches, so that the nodes can start at once
/// and a short list stays in order.
const UNSORTED: usize = 2_048;
/// The most entries, and their encoded bytes, that are held back.
const HELD_MAX: usize = 32_768;
const HELD_BYTES_MAX: usize = 4 << 20;
/// The distance between two slots that are sent one after the other. A new cluster deals its slots to its groups in
/// turn, so with 2, 4, 8 or 16 groups such slots share a group. A split divides a group's slots into two ranges, so a
/// longer stride would spread a batch over more groups of a cluster that has grown.
const STRIDE: usize = 16;

/// The slot that is sent after this one. A round visits every slot once.
fn slot_after(slot: usize) -> usize {
    if slot + STRIDE < usize::from(SLOTS) { slot + STRIDE } else { (slot + 1) % STRIDE }
}

/// Buffers entries by slot, and takes batches from the slots in rounds.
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
                self.next_slot = slot_after(self.next_slot);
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
    use model::cluster::slots::SlotMap;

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
    fn a_round_visits_every_slot_once() {
        let mut round = Vec::from_iter(std::iter::successors(Some(0), |it| Some(slot_after(*it))).take(SLOTS.into()));
        assert_eq!(round.last().copied().map(slot_after), Some(0));
        round.sort_unstable();
        assert!(round.into_iter().eq(0..usize::from(SLOTS)));
    }

    #[test]
    fn a_batch_in_a_long_list_reaches_few_of_sixteen_groups() {
        let (sent, map) = (batches(Some("list"), 100_000, IMPORT_BATCH_MAX, 0), SlotMap::even(16));
        let (mut of_new_cluster, mut of_split_cluster) = (0, 0);
        for batch in &sent {
            let slots = Vec::from_iter(batch.iter().map(|it| RecordId::of_source("list", &it.source_ref).slot()));
            of_new_cluster += BTreeSet::from_iter(slots.iter().map(|slot| map.owner(*slot))).len();
            of_split_cluster += BTreeSet::from_iter(slots.iter().map(|slot| slot.0 / (SLOTS / 16))).len();
        }
        assert!(of_new_cluster < 2 * sent.len(), "{of_new_cluster} commands for {} batches", sent.len());
        assert!(of_split_cluster < 5 * sent.len(), "{of_split_cluster} commands for {} batches", sent.len());
    }

    #[test]
    fn a_short_list_and_a_load_keep_their_order() {
        for (source, count) in [(Some("list"), UNSORTED as u64), (None, 5_000)] {
            assert!(rows(&batches(source, count, IMPORT_BATCH_MAX, 0)).into_iter().eq(0..count));
        }
    }
}
