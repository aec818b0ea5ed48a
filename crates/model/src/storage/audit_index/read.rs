//! Searches of the index. They find only leaves that were appended at feature level 14 or later.

use std::collections::BTreeSet;
use std::ops::Range;

use super::ROW_LEAVES;
use super::rows::{Bin, IndexKey, LeafSummaries, Postings};
use super::schedule::{LAST_DEPTH, moved};
use crate::audit::found_by::FoundBy;
use crate::crypto::merkle::Hash;
use crate::storage::tables::{LEAF_SUMMARIES, POSTINGS};
use crate::storage::{Result, State};

/// The end of its range at which a search starts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    OldestFirst,
    NewestFirst,
}

/// A search for the leaves in a range that have any of some keys.
pub(crate) struct Search {
    keys: BTreeSet<IndexKey>,
    range: Range<u64>,
    order: Order,
    wanted: usize,
}

impl Search {
    pub fn new(lookups: &[FoundBy], range: Range<u64>, order: Order, wanted: usize) -> Self {
        Self { keys: lookups.iter().map(IndexKey::of_lookup).collect(), range, order, wanted }
    }

    /// Adds matching leaves to `found`, which may already hold leaves that come earlier in the search's order. The
    /// first `wanted` results are complete; any beyond them may have gaps. A year that is not needed is not read, and
    /// so not fetched from the archive.
    pub fn run(&self, state: &State<'_>, found: &mut BTreeSet<u64>) -> Result<()> {
        let shards = state.shards()?;
        let mut years: Vec<Range<u64>> = shards.years().iter().map(|shard| shard.first..shards.end(*shard)).collect();
        if self.order == Order::NewestFirst {
            years.reverse();
        }
        for year in years {
            if found.len() < self.wanted {
                self.in_year(state, &year, found)?;
            }
        }
        Ok(())
    }

    fn within(&self, leaves: &Range<u64>) -> Range<u64> {
        self.range.start.max(leaves.start)..self.range.end.min(leaves.end)
    }

    fn in_year(&self, state: &State<'_>, year: &Range<u64>, found: &mut BTreeSet<u64>) -> Result<()> {
        let first_leaf_of = |depth, number| year.start + moved(depth, number, year.end - year.start);
        let newest = self.within(&(first_leaf_of(0, 0)..year.end));
        visit_summaries(state, &newest, year.end, |first, row| {
            let hits = row.postings(first).filter(|it| self.keys.contains(&it.key) && newest.contains(&it.leaf));
            found.extend(hits.map(|it| it.leaf));
        })?;
        for &key in &self.keys {
            let mut end = first_leaf_of(0, 0);
            for depth in 1..=LAST_DEPTH {
                let number = key.bin_at(depth);
                let start = first_leaf_of(depth, number);
                self.in_bin(state, Bin::Own { key, depth }, year.start..end, key, found)?;
                self.in_bin(state, Bin::Shared { depth, number }, start..end, key, found)?;
                end = start;
            }
        }
        Ok(())
    }

    /// Searches a bin whose rows all lie within `bin_leaves`.
    fn in_bin(
        &self,
        state: &State<'_>,
        bin: Bin,
        bin_leaves: Range<u64>,
        key: IndexKey,
        found: &mut BTreeSet<u64>,
    ) -> Result<()> {
        let (range, mut hits) = (self.within(&bin_leaves), 0);
        if range.is_empty() {
            return Ok(());
        }
        let mut take = |row: Postings| {
            for posting in row.iter().filter(|it| it.key == key && range.contains(&it.leaf)) {
                found.insert(posting.leaf);
                hits += 1;
            }
            hits < self.wanted
        };
        let rows = |from: u64, to: u64| POSTINGS.scan(state).from(&(bin, from)).before(&(bin, to));
        if self.order == Order::OldestFirst {
            return rows(range.start, bin_leaves.end).each(|(_, last), row| take(row) && last + 1 < range.end);
        }
        // The first row that ends after the range may begin within it.
        for row in rows(range.end, bin_leaves.end).values(1)? {
            take(row);
        }
        rows(range.start, range.end).reversed().each(|_, row| take(row))
    }
}

/// Visits the rows that may have leaves of a range, each with its first leaf. No row ends at `end` or later.
pub(super) fn visit_summaries(
    state: &State<'_>,
    leaves: &Range<u64>,
    end: u64,
    mut visit: impl FnMut(u64, &LeafSummaries),
) -> Result<()> {
    if leaves.is_empty() {
        return Ok(());
    }
    let end = end.min(leaves.end.saturating_add(ROW_LEAVES - 1));
    LEAF_SUMMARIES.scan(state).from(&leaves.start).before(&end).each(|last, row| {
        visit((last + 1).saturating_sub(row.hashes().len() as u64), &row);
        last + 1 < leaves.end
    })
}

/// The hashes of those leaves of a range that have a summary.
pub(crate) fn hashes_of(state: &State<'_>, leaves: &Range<u64>) -> Result<Vec<Hash>> {
    let mut hashes = Vec::new();
    visit_summaries(state, leaves, u64::MAX, |first, row| {
        hashes
            .extend(row.hashes().iter().zip(first..).filter(|(_, leaf)| leaves.contains(leaf)).map(|(hash, _)| *hash));
    })?;
    Ok(hashes)
}

/// The leaf of a range that has a hash.
pub(crate) fn leaf_with_hash(state: &State<'_>, range: Range<u64>, hash: &Hash) -> Result<Option<u64>> {
    let (keys, mut found) = (BTreeSet::from([IndexKey::of_receipt(hash)]), BTreeSet::new());
    Search { keys, range, order: Order::NewestFirst, wanted: 1 }.run(state, &mut found)?;
    for leaf in found {
        if hashes_of(state, &(leaf..leaf + 1))? == [*hash] {
            return Ok(Some(leaf));
        }
    }
    Ok(None)
}

/// Whether a leaf has any of these lookup keys. `None` if the leaf has no summary.
pub(crate) fn is_found(state: &State<'_>, lookups: &[FoundBy], leaf: u64) -> Result<Option<bool>> {
    let (keys, mut is_found): (Vec<IndexKey>, _) = (lookups.iter().map(IndexKey::of_lookup).collect(), None);
    visit_summaries(state, &(leaf..leaf.saturating_add(1)), u64::MAX, |first, row| {
        is_found = (first <= leaf).then(|| row.postings(first).any(|it| it.leaf == leaf && keys.contains(&it.key)));
    })?;
    Ok(is_found)
}
