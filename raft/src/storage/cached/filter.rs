//! A Bloom filter of the key prefixes of one table. It only grows, so it may name a prefix that is gone but never misses
//! one.

use std::hash::{DefaultHasher, Hasher};

use crate::storage::after_prefix;

/// The number of 64-bit words in the first layer. Each further layer has four times as many as the one before.
const FIRST_WORDS: usize = 1 << 10;
/// This many layers take 11 MiB and hold 5.6 million prefixes. A larger table has no filter.
const LAYERS_MAX: usize = 6;
const PREFIXES_PER_WORD: usize = 4;
/// The bits that a prefix sets, all in one word.
const BITS: u32 = 6;
/// One in this many reads that a filter cannot answer yet takes a step of building it. A step costs far more than the
/// read, and an inspection makes such reads for each of its tokens in each group.
pub(super) const READS_PER_STEP: usize = 32;
/// The steps that need no earlier reads, so that a small table has its filter at once.
pub(super) const FREE_STEPS: usize = 4;

pub(super) struct Filter {
    pub tag: u8,
    prefix_bytes: usize,
    layers: Vec<Vec<u64>>,
    /// The prefixes that the last layer can still take.
    room: usize,
    has_overflowed: bool,
    /// The key from which stored rows have not been added. None: all have been, or the filter has overflowed.
    pub next: Option<Vec<u8>>,
    /// Whether the first step of building it, which a write triggers, is still to come.
    pub is_new: bool,
    /// The reads that count towards further steps.
    credit: usize,
}

/// A number that selects a prefix's word in each layer, and its bits in that word.
fn word_and_bits(prefix: &[u8]) -> (usize, u64) {
    let mut hasher = DefaultHasher::new();
    hasher.write(prefix);
    let hash = hasher.finish();
    ((hash >> (6 * BITS)) as usize, (0..BITS).fold(0, |bits, at| bits | (1 << ((hash >> (6 * at)) & 63))))
}

impl Filter {
    pub fn new(tag: u8, prefix_bytes: usize) -> Self {
        let (next, credit) = (Some(vec![tag]), FREE_STEPS * READS_PER_STEP);
        Self { tag, prefix_bytes, layers: Vec::new(), room: 0, has_overflowed: false, next, is_new: true, credit }
    }

    pub fn reset(&mut self) {
        *self = Self::new(self.tag, self.prefix_bytes);
    }

    /// Whether the stored rows with this prefix have been added.
    pub fn covers(&self, prefix: &[u8]) -> bool {
        self.next.as_ref().is_none_or(|next| prefix < next.as_slice())
    }

    /// Counts a read that the filter cannot answer yet. Returns whether that read should take the next step.
    pub fn claim_step(&mut self) -> bool {
        self.credit += 1;
        let is_due = self.credit >= READS_PER_STEP;
        if is_due {
            self.credit -= READS_PER_STEP;
        }
        is_due
    }

    pub fn may_have(&self, prefix: &[u8]) -> bool {
        self.has(word_and_bits(prefix))
    }

    fn has(&self, (word, bits): (usize, u64)) -> bool {
        self.has_overflowed || self.layers.iter().any(|layer| layer[word % layer.len()] & bits == bits)
    }

    /// Adds the prefix of a key, unless it is of another table.
    pub fn add(&mut self, key: &[u8]) {
        let Some(prefix) = key.get(..self.prefix_bytes).filter(|it| it.first() == Some(&self.tag)) else { return };
        let (word, bits) = word_and_bits(prefix);
        if self.has((word, bits)) {
            return;
        }
        if self.room == 0 && self.layers.len() == LAYERS_MAX {
            (self.layers, self.has_overflowed, self.next) = (Vec::new(), true, None);
            return;
        }
        if self.room == 0 {
            let words = FIRST_WORDS << (2 * self.layers.len());
            self.layers.push(vec![0; words]);
            self.room = words * PREFIXES_PER_WORD;
        }
        self.room -= 1;
        if let Some(layer) = self.layers.last_mut() {
            let at = word % layer.len();
            layer[at] |= bits;
        }
    }

    /// Adds stored keys, in order, that were read from `next` or from an earlier value of it.
    pub fn advance(&mut self, keys: &[Vec<u8>], is_last: bool) {
        keys.iter().for_each(|key| self.add(key));
        // Skip the remaining rows of the last prefix: they add nothing, and one prefix (such as a port's timeline) can
        // have millions.
        let after = |last: &Vec<u8>| {
            last.get(..self.prefix_bytes).map_or_else(|| [last.as_slice(), &[0]].concat(), after_prefix)
        };
        let reached = keys.last().filter(|_| !is_last).map(after);
        self.next = self.next.take().zip(reached).map(|(next, reached)| next.max(reached));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_filter_misses_nothing_and_names_few_absent_prefixes() {
        let (mut filter, prefix) = (Filter::new(7, 5), |number: u32| [&[7][..], &number.to_be_bytes()].concat());
        (0..30_000).for_each(|number| filter.add(&[prefix(number), vec![1, 2]].concat()));
        assert_eq!(filter.layers.len(), 3);
        assert!((0..30_000).all(|number| filter.may_have(&prefix(number))));
        assert!((30_000..40_000).filter(|number| filter.may_have(&prefix(*number))).count() < 300);

        filter.layers.resize(LAYERS_MAX, vec![0]);
        filter.room = 0;
        (40_000..40_010).for_each(|number| filter.add(&prefix(number)));
        assert!(filter.layers.is_empty() && filter.next.is_none() && filter.may_have(&prefix(50_000)), "overflowed");
    }
}
