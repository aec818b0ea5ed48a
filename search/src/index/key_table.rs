//! An immutable multimap from hashed keys to numbers. It keeps 32 bits of each key, so callers verify what it finds.

use crate::index::keys::Key;

/// Average entries per bucket.
const BUCKET: usize = 4;

/// Entries sorted by hash, so that tables merge without computing their keys again.
#[derive(Debug)]
pub struct KeyTable {
    /// The hash in the upper half, the value in the lower.
    entries: Vec<u64>,
    /// Where each bucket starts, and where the last one ends.
    starts: Vec<u32>,
}

impl KeyTable {
    pub fn new(entries: impl Iterator<Item = (Key, u32)>) -> Self {
        Self::sorted(entries.map(|(key, value)| hash(key) << 32 | u64::from(value)).collect())
    }

    /// One table with the entries of all.
    pub fn merged(tables: &[&Self]) -> Self {
        Self::sorted(tables.iter().map(|table| &table.entries[..]).collect::<Vec<_>>().concat())
    }

    fn sorted(mut entries: Vec<u64>) -> Self {
        // The stable sort merges sorted runs in linear time.
        entries.sort();
        entries.shrink_to_fit();
        let buckets = entries.len() / BUCKET + 1;
        let mut starts = vec![0; buckets + 1];
        entries.iter().for_each(|entry| starts[bucket(entry >> 32, buckets) + 1] += 1);
        (0..buckets).for_each(|at| starts[at + 1] += starts[at]);
        Self { entries, starts }
    }

    pub fn entries(&self) -> usize {
        self.entries.len()
    }

    fn bucket(&self, key: Key) -> &[u64] {
        let at = bucket(hash(key), self.starts.len() - 1);
        &self.entries[self.starts[at] as usize..self.starts[at + 1] as usize]
    }

    /// The values of a key, and rarely those of another.
    pub fn get(&self, key: Key) -> impl Iterator<Item = u32> {
        self.bucket(key).iter().filter(move |entry| *entry >> 32 == hash(key)).map(|entry| *entry as u32)
    }

    /// Touches the buckets of keys, so that their cache misses overlap.
    pub fn prefetch(&self, keys: &[Key]) {
        std::hint::black_box(keys.iter().filter_map(|key| self.bucket(*key).first()).fold(0, |all, entry| all ^ entry));
    }
}

/// FNV spreads the last letters badly; one more multiplication fixes that.
fn hash(key: Key) -> u64 {
    key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32
}

fn bucket(hash: u64, buckets: usize) -> usize {
    ((hash * buckets as u64) >> 32) as usize
}
