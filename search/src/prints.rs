//! The prints of a segment's names by their sums, which are evenly spread: the upper bits of a sum say where it lies.

use tantivy::DocId;

use crate::copy::Print;

/// Prints of one bucket, about.
const BUCKET: usize = 2;

/// The prints of a segment.
pub struct Prints {
    /// Sorted.
    prints: Vec<(Print, DocId)>,
    /// Where each bucket begins, and where the last one ends.
    begins: Vec<u32>,
    /// For each bucket, two bits for each of its sums: of the thousands that a question asks for, nearly all are of no name.
    filter: Vec<u32>,
}

impl Prints {
    /// Of all names, each with its record.
    pub fn of(prints: impl Iterator<Item = (Print, DocId)>) -> Self {
        let mut prints: Vec<(Print, DocId)> = prints.collect();
        prints.sort_unstable();
        prints.shrink_to_fit();
        let buckets = prints.len() / BUCKET + 1;
        let mut begins = vec![0; buckets + 1];
        prints.iter().for_each(|(print, _)| begins[bucket(print.sum, buckets) + 1] += 1);
        (0..buckets).for_each(|at| begins[at + 1] += begins[at]);
        let mut filter = vec![0; buckets];
        prints.iter().for_each(|(print, _)| filter[bucket(print.sum, buckets)] |= marks(print.sum));
        Self { prints, begins, filter }
    }

    /// The records with a name that has one of these sums, each with its print.
    pub fn of_sums(&self, sums: &[u32]) -> impl Iterator<Item = (DocId, Print)> {
        let of_sum = |sum: u32| {
            let at = bucket(sum, self.filter.len());
            (sum, &self.prints[self.begins[at] as usize..self.begins[at + 1] as usize])
        };
        // Buckets, then their prints are fetched together, as each by itself would be waited for.
        let buckets: Vec<_> = passing(&self.filter, sums).into_iter().map(of_sum).collect();
        let firsts = buckets.iter().map(|(_, prints)| prints.first().map_or(0, |(_, record)| *record));
        std::hint::black_box(firsts.fold(0, |all, record| all ^ record));
        buckets.into_iter().flat_map(|(sum, prints)| {
            prints.iter().filter(move |(print, _)| print.sum == sum).map(|(print, record)| (*record, *print))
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
