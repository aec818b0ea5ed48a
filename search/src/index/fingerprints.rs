//! The fingerprints of a segment's names, by sum. Sums are evenly distributed, so their upper bits select a bucket.

use tantivy::DocId;

use crate::compare::copy::Fingerprint;

/// Average fingerprints per bucket.
const BUCKET: usize = 2;

pub struct Fingerprints {
    /// Sorted.
    fingerprints: Vec<(Fingerprint, DocId)>,
    /// Where each bucket begins, and where the last one ends.
    begins: Vec<u32>,
    /// A Bloom filter per bucket, with two bits per sum. Nearly all of the thousands of sums that a query tries match
    /// no name.
    filter: Vec<u32>,
}

impl Fingerprints {
    /// Takes the fingerprint of every name, with its record.
    pub fn of(fingerprints: impl Iterator<Item = (Fingerprint, DocId)>) -> Self {
        let mut fingerprints: Vec<(Fingerprint, DocId)> = fingerprints.collect();
        fingerprints.sort_unstable();
        fingerprints.shrink_to_fit();
        let buckets = fingerprints.len() / BUCKET + 1;
        let mut begins = vec![0; buckets + 1];
        fingerprints.iter().for_each(|(fingerprint, _)| begins[bucket(fingerprint.sum, buckets) + 1] += 1);
        (0..buckets).for_each(|at| begins[at + 1] += begins[at]);
        let mut filter = vec![0; buckets];
        fingerprints
            .iter()
            .for_each(|(fingerprint, _)| filter[bucket(fingerprint.sum, buckets)] |= marks(fingerprint.sum));
        Self { fingerprints, begins, filter }
    }

    /// The records with a name that has one of these sums, each with its fingerprint.
    pub fn of_sums(&self, sums: &[u32]) -> impl Iterator<Item = (DocId, Fingerprint)> {
        let of_sum = |sum: u32| {
            let at = bucket(sum, self.filter.len());
            (sum, &self.fingerprints[self.begins[at] as usize..self.begins[at + 1] as usize])
        };
        // Touch all buckets first, so that their cache misses overlap.
        let buckets: Vec<_> = passing(&self.filter, sums).into_iter().map(of_sum).collect();
        let firsts = buckets.iter().map(|(_, fingerprints)| fingerprints.first().map_or(0, |(_, record)| *record));
        std::hint::black_box(firsts.fold(0, |all, record| all ^ record));
        buckets.into_iter().flat_map(|(sum, fingerprints)| {
            fingerprints
                .iter()
                .filter(move |(fingerprint, _)| fingerprint.sum == sum)
                .map(|(fingerprint, record)| (*record, *fingerprint))
        })
    }
}

/// The sums that pass the filter. The loop has no unpredictable branch, so its cache misses overlap.
fn passing(filter: &[u32], sums: &[u32]) -> Vec<u32> {
    let (mut kept, mut count) = (vec![0; sums.len()], 0);
    for &sum in sums {
        kept[count] = sum;
        count += usize::from(!filter[bucket(sum, filter.len())] & marks(sum) == 0);
    }
    kept.truncate(count);
    kept
}

fn marks(sum: u32) -> u32 {
    1 << (sum % u32::BITS) | 1 << (sum / u32::BITS % u32::BITS)
}

fn bucket(sum: u32, buckets: usize) -> usize {
    ((u64::from(sum) * buckets as u64) >> u32::BITS) as usize
}
