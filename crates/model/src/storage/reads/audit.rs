//! Reads of the audit log and its Merkle trees.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;

use crate::audit::found_by::FoundBy;
use crate::audit::leaf::StoredLeaf;
use crate::audit::published::Published;
use crate::audit::shard::{Shard, Shards, year_of};
use crate::audit::tiles::{Kind, Tile, subtree};
use crate::base::time::UnixMillis;
use crate::crypto::merkle::{self, Hash, Node, ProofError, ReadNode};
use crate::crypto::origin::FIRST_YEAR;
use crate::storage::audit_index::{Order, STORED_LEVEL, Search, hashes_of, is_found, leaf_with_hash};
use crate::storage::rows::damaged;
use crate::storage::tables::*;
use crate::storage::{Page, Result, State, StorageError, keys};

impl State<'_> {
    /// The years of the audit log, and how many events they have.
    pub fn shards(&self) -> Result<Shards> {
        Ok(Shards::new(SHARDS.scan(self).values(usize::MAX)?, FRONTIER.get(self, &())?.unwrap_or_default().size()))
    }

    /// Leaves of the audit log from an index, with their indexes.
    pub fn leaves(&self, from: u64, limit: usize) -> Result<Page<(u64, StoredLeaf)>> {
        LEAVES.scan(self).from(&from).page_of(limit, |index, leaf| (index, leaf))
    }

    /// The indexes, starting at `from`, of the leaves under any of these lookup keys, in order, and whether more may
    /// follow.
    pub fn leaves_found(&self, lookups: &[FoundBy], from: u64, limit: usize) -> Result<Page<u64>> {
        self.leaves_found_in(lookups, &(from..u64::MAX), limit)
    }

    /// The same within a range.
    #[doc(hidden)]
    pub fn leaves_found_in(&self, lookups: &[FoundBy], range: &Range<u64>, limit: usize) -> Result<Page<u64>> {
        let (mut found, wanted) = (BTreeSet::new(), limit.saturating_add(1));
        // Leaves from before feature level 14 have a row for each lookup key, and precede all others.
        for lookup in lookups {
            let mut rows = 0;
            self.scan(&keys::leaf_row(lookup, range.start), &keys::leaf_row(lookup, range.end), &mut |key, _| {
                found.extend(keys::row_leaf(key));
                rows += 1;
                rows < wanted
            })?;
        }
        Search::new(lookups, range.clone(), Order::OldestFirst, wanted).run(self, &mut found)?;
        Ok(Page { cut: found.len() > limit, rows: found.into_iter().take(limit).collect() })
    }

    /// Whether any of these lookup keys finds a leaf.
    #[doc(hidden)]
    pub fn is_found_by(&self, lookups: &[FoundBy], index: u64) -> Result<bool> {
        if let Some(is_found) = is_found(self, lookups, index)? {
            return Ok(is_found);
        }
        let row = lookups.iter().find_map(|lookup| self.get(&keys::leaf_row(lookup, index)).transpose());
        Ok(row.transpose()?.is_some())
    }

    /// The indexes of the newest leaves below `before` under any of these lookup keys, newest first.
    pub fn newest_found(&self, lookups: &[FoundBy], before: u64, limit: usize) -> Result<Vec<u64>> {
        self.newest_found_in(lookups, &(0..before), limit)
    }

    /// The same within a range.
    pub fn newest_found_in(&self, lookups: &[FoundBy], range: &Range<u64>, limit: usize) -> Result<Vec<u64>> {
        let mut found = BTreeSet::new();
        Search::new(lookups, range.clone(), Order::NewestFirst, limit).run(self, &mut found)?;
        let older = if found.len() < limit { lookups } else { &[] };
        for lookup in older {
            let mut rows = 0;
            self.scan_back(&keys::leaf_row(lookup, range.start), &keys::leaf_row(lookup, range.end), &mut |key, _| {
                found.extend(keys::row_leaf(key));
                rows += 1;
                rows < limit
            })?;
        }
        Ok(found.into_iter().rev().take(limit).collect())
    }

    /// The first leaf that was recorded at a time or later; the log's size if there is none yet.
    pub fn first_leaf_at(&self, time: UnixMillis) -> Result<u64> {
        let (mut below, mut at_least) = (0, self.shards()?.size());
        // Narrow the search so that it reads an archived year's leaves only if `time` falls within that year.
        for year in self.archive()?.years {
            if year.number < year_of(time) {
                below = year.leaves.end;
            } else if year.number > year_of(time) || time.0 == 0 {
                at_least = at_least.min(year.leaves.start);
            }
        }
        // Log time never decreases.
        while below < at_least {
            let middle = below + (at_least - below) / 2;
            let row = self.leaves(middle, 1)?.rows.pop().filter(|(index, _)| *index == middle);
            let (_, leaf) = row.ok_or_else(|| damaged(&keys::leaf(middle), "is missing"))?;
            let leaf = leaf.open(middle).map_err(|error| damaged(&keys::leaf(middle), error.to_string()))?;
            if leaf.recorded_ms < time.0 { below = middle + 1 } else { at_least = middle }
        }
        Ok(below)
    }

    /// The newest leaves of the audit log, oldest of them first.
    pub fn newest_leaves(&self, limit: usize) -> Result<Vec<(u64, StoredLeaf)>> {
        let mut page = LEAVES.scan(self).reversed().page_of(limit, |index, leaf| (index, leaf))?;
        page.rows.reverse();
        Ok(page.rows)
    }

    /// The index of the leaf with this hash.
    pub fn leaf_of(&self, hash: &Hash) -> Result<Option<u64>> {
        // A recent leaf must not need the archive.
        let archived = self.archive()?.end();
        if let Some(index) = leaf_with_hash(self, archived..u64::MAX, hash)? {
            return Ok(Some(index));
        }
        match LEAF_BY_HASH.get(self, hash)? {
            Some(index) => Ok(Some(index)),
            None => leaf_with_hash(self, 0..archived, hash),
        }
    }

    /// The hash of a complete subtree of a year's tree.
    pub fn tree_node(&self, year: u16, node: Node) -> Result<Option<Hash>> {
        let stored =
            if year <= FIRST_YEAR { FIRST_YEAR_TREE.get(self, &node)? } else { TREES.get(self, &(year, node))? };
        if stored.is_some() || node.level >= STORED_LEVEL { Ok(stored) } else { self.computed_node(year, node) }
    }

    /// The hash of a subtree that is too small to have a row.
    fn computed_node(&self, year: u16, Node { level, index }: Node) -> Result<Option<Hash>> {
        let (shards, width) = (self.shards()?, 1_u64 << level);
        let is_complete = |shard: &Shard| index < (shards.end(*shard) - shard.first) / width;
        let Some(shard) = shards.of_year(year.max(FIRST_YEAR)).filter(is_complete) else { return Ok(None) };
        let first = shard.first + index * width;
        let hashes = hashes_of(self, &(first..first + width))?;
        if hashes.is_empty() || hashes.len() as u64 == width {
            return Ok((!hashes.is_empty()).then(|| subtree(&hashes)));
        }
        // Its first leaves are from before feature level 14.
        let child = |index: u64| self.tree_node(year, Node { level: level - 1, index });
        Ok(child(2 * index)?.zip(child(2 * index + 1)?).map(|(left, right)| merkle::node_hash(&left, &right)))
    }

    /// The publication state of the year currently being published.
    pub fn published(&self) -> Result<Published> {
        Ok(PUBLISHED.get(self, &())?.unwrap_or_default())
    }

    /// The publication state of a year. For a closed year, that is its final checkpoint.
    pub fn published_of(&self, year: u16) -> Result<Published> {
        if let Some(closed) = CLOSED_YEARS.get(self, &year)? {
            return Ok(closed);
        }
        let (published, shards) = (self.published()?, self.shards()?);
        let is_of_year = published.latest.as_ref().is_some_and(|latest| shards.at(latest.size).year == year);
        Ok(if is_of_year { published } else { Published { split_at: published.split_at, ..Published::default() } })
    }

    /// The root of the audit log at this size, in the year in which it reached that size. `None` if the log is smaller.
    pub fn root_at(&self, size: u64) -> Result<Option<Hash>> {
        let shards = self.shards()?;
        if size > shards.size() {
            return Ok(None);
        }
        let shard = shards.at(size);
        self.of_tree(shard, |read| merkle::root_at(read, size - shard.first)).map(Some)
    }

    /// The hashes of a year's tile. `None` if the year is too small for it.
    pub fn tile(&self, year: u16, tile: &Tile) -> Result<Option<Vec<Hash>>> {
        let shards = self.shards()?;
        let within = |shard: &Shard| tile.is_within(shards.end(*shard) - shard.first);
        let Some(shard) = shards.of_year(year).filter(within) else { return Ok(None) };
        if tile.kind == Kind::Hashes(0) {
            let first = shard.first + tile.first();
            let hashes = hashes_of(self, &(first..first + tile.width))?;
            if hashes.len() as u64 == tile.width {
                return Ok(Some(hashes));
            }
        }
        self.of_tree(shard, |read| tile.hashes(read)).map(Some)
    }

    /// The inclusion proof for a leaf among the first `size` of its year.
    pub fn inclusion(&self, shard: Shard, index: u64, size: u64) -> Result<Vec<Hash>> {
        self.of_tree(shard, |read| merkle::inclusion_proof(read, index, size))
    }

    /// The consistency proof for a year between the sizes `old` and `size`.
    pub fn consistency(&self, shard: Shard, old: u64, size: u64) -> Result<Vec<Hash>> {
        self.of_tree(shard, |read| merkle::consistency_proof(read, old, size))
    }

    /// Runs a computation over a year's tree. Corruption is reported as an error, not as a missing node.
    fn of_tree<T>(
        &self,
        shard: Shard,
        compute: impl FnOnce(&ReadNode<'_>) -> std::result::Result<T, ProofError>,
    ) -> Result<T> {
        let damage = RefCell::new(None);
        let read = |node| {
            self.tree_node(shard.year, node).unwrap_or_else(|error| {
                damage.replace(Some(error));
                None
            })
        };
        let computed = compute(&read);
        match damage.take() {
            Some(error) => Err(error),
            None if computed.is_err() && shard.first < self.archive()?.end() => {
                Err(StorageError::Archive(format!("{} is archived", shard.year)))
            }
            None => computed.map_err(|error| damaged(keys::FRONTIER, error.to_string())),
        }
    }
}
