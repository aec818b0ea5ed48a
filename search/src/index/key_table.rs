//! An immutable multimap from 32-bit hashes to values. Two keys may have one hash, so callers verify what it finds.

use crate::index::keys::Key;

pub type Hash = u32;

/// Average entries per bucket.
const BUCKET: usize = 3;
/// How many hashes are looked up together, so that their cache misses overlap.
const BATCH: usize = 64;

#[derive(Debug, Clone, Copy, Default)]
struct Bucket {
    /// Where its entries start.
    start: u32,
    /// A Bloom filter with two bits per entry. Most hashes that are looked up are absent, and touch nothing else.
    filter: u32,
}

/// The entries are grouped by the upper bits of their hashes, so tables merge without their keys and without sorting.
#[derive(Debug)]
pub struct KeyTable<V = u32> {
    entries: Vec<(Hash, V)>,
    /// Has one extra entry, which marks the end of the last bucket.
    buckets: Vec<Bucket>,
}

impl<V: Copy + Default> KeyTable<V> {
    pub fn new(entries: &[(Hash, V)]) -> Self {
        Self::of_parts(&[entries])
    }

    /// One table with the entries of all.
    pub fn merged(tables: &[&Self]) -> Self {
        Self::of_parts(&tables.iter().map(|table| &table.entries[..]).collect::<Vec<_>>())
    }

    fn of_parts(parts: &[&[(Hash, V)]]) -> Self {
        let count: usize = parts.iter().map(|part| part.len()).sum();
        let used = count / BUCKET + 1;
        let (mut entries, mut buckets) = (vec![(0, V::default()); count], vec![Bucket::default(); used + 1]);
        for (hash, _) in parts.iter().copied().flatten() {
            let bucket = &mut buckets[place(*hash, used)];
            bucket.start += 1;
            bucket.filter |= filter_bits(*hash);
        }
        let mut end = 0;
        for bucket in &mut buckets {
            end += bucket.start;
            bucket.start = end;
        }
        // Each bucket is filled from its end.
        for entry in parts.iter().copied().flatten() {
            let bucket = &mut buckets[place(entry.0, used)];
            bucket.start -= 1;
            entries[bucket.start as usize] = *entry;
        }
        Self { entries, buckets }
    }

    pub fn entries(&self) -> usize {
        self.entries.len()
    }

    #[inline]
    fn may_have(&self, hash: Hash) -> bool {
        !self.buckets[place(hash, self.buckets.len() - 1)].filter & filter_bits(hash) == 0
    }

    #[inline]
    fn bucket(&self, hash: Hash) -> &[(Hash, V)] {
        let at = place(hash, self.buckets.len() - 1);
        &self.entries[self.buckets[at].start as usize..self.buckets[at + 1].start as usize]
    }

    /// The values of a hash, in no order.
    #[inline]
    pub fn get(&self, hash: Hash) -> impl Iterator<Item = V> {
        let bucket = if self.may_have(hash) { self.bucket(hash) } else { &[] };
        bucket.iter().filter(move |entry| entry.0 == hash).map(|entry| entry.1)
    }

    /// Calls `each` with every entry that has one of these hashes.
    pub fn get_all(&self, hashes: impl Iterator<Item = Hash>, mut each: impl FnMut(Hash, V)) {
        let mut hashes = hashes.peekable();
        while hashes.peek().is_some() {
            // These two passes have no unpredictable branch, so their cache misses overlap.
            let (mut passed, mut count) = ([0; BATCH], 0);
            for hash in hashes.by_ref().take(BATCH) {
                passed[count] = hash;
                count += usize::from(self.may_have(hash));
            }
            let firsts = passed[..count].iter().filter_map(|hash| self.bucket(*hash).first());
            std::hint::black_box(firsts.fold(0, |all, entry| all ^ entry.0));
            for &hash in &passed[..count] {
                self.bucket(hash).iter().filter(|entry| entry.0 == hash).for_each(|entry| each(hash, entry.1));
            }
        }
    }
}

/// FNV spreads the last letters badly; one more multiplication fixes that.
#[inline]
pub fn hash(key: Key) -> Hash {
    (key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as Hash
}

/// Maps a hash to a slot below `slots`, using its upper bits.
#[inline]
pub fn place(hash: Hash, slots: usize) -> usize {
    ((u64::from(hash) * slots as u64) >> Hash::BITS) as usize
}

#[inline]
fn filter_bits(hash: Hash) -> u32 {
    1 << (hash % u32::BITS) | 1 << (hash / u32::BITS % u32::BITS)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_merged_table_gives_exactly_the_values_of_each_hash(keys in proptest::collection::vec(0u64..150, 0..300), cut in 0usize..300) {
            let entries: Vec<(Hash, u32)> = keys.iter().map(|key| hash(*key)).zip(0..).collect();
            let (one, other) = entries.split_at(cut.min(entries.len()));
            let table = KeyTable::merged(&[&KeyTable::new(one), &KeyTable::new(other)]);
            let (mut at_once, mut singly, mut expected) = (Vec::new(), Vec::new(), entries.clone());
            table.get_all((0..200).map(hash), |hash, value| at_once.push((hash, value)));
            for hash in (0..200).map(hash) {
                table.get(hash).for_each(|value| singly.push((hash, value)));
            }
            for all in [&mut at_once, &mut singly, &mut expected] {
                all.sort_unstable();
            }
            prop_assert_eq!(&at_once, &expected);
            prop_assert_eq!(&singly, &expected);
        }
    }
}
