//! A Bloom filter of the sums of all listed names (`compare::sums`). A query tries thousands of sums, nearly all
//! absent. It tries them here once, and looks up only the few that pass in each segment.
//!
//! The upper half of a sum selects a cache line, so the sums of one query share a few hundred lines.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::compare::sums::Sum;
use crate::index::key_table::place;

/// The sums per line in a new filter. It is full with twice as many.
const PER_LINE: usize = 16;

#[derive(Debug, Default)]
#[repr(align(64))]
struct Line([AtomicU64; 8]);

/// Sums are only added. A reader sees those of every segment that it can reach, because a segment is published under a
/// lock after its sums were added.
#[derive(Debug)]
pub struct SumFilter(Box<[Line]>);

impl Default for SumFilter {
    fn default() -> Self {
        Self::of(&[])
    }
}

impl SumFilter {
    pub fn of(sums: &[Sum]) -> Self {
        let filter = Self((0..=sums.len() / PER_LINE).map(|_| Line::default()).collect());
        filter.add(sums);
        filter
    }

    /// How many sums it can hold before it passes too many others.
    pub fn room(&self) -> usize {
        2 * PER_LINE * self.0.len()
    }

    /// Only one thread at a time may call this.
    pub fn add(&self, sums: &[Sum]) {
        for sum in sums {
            let (word, bits) = self.bits(*sum);
            word.store(word.load(Relaxed) | bits, Relaxed);
        }
    }

    /// If `false`, no listed name has this sum.
    #[inline]
    pub fn may_have(&self, sum: Sum) -> bool {
        let (word, bits) = self.bits(sum);
        !word.load(Relaxed) & bits == 0
    }

    #[inline]
    fn bits(&self, sum: Sum) -> (&AtomicU64, u64) {
        let line = &self.0[place((sum >> 32) as u32, self.0.len())];
        (&line.0[(sum >> 18 & 7) as usize], 1 << (sum & 63) | 1 << (sum >> 6 & 63) | 1 << (sum >> 12 & 63))
    }
}
