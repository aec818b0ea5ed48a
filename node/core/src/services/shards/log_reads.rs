//! Reads of an audit log, run on a replica.

use std::ops::Range;

use model::audit::found_by::FoundBy;
use model::audit::leaf::{StoredLeaf, receipt_of};
use model::audit::merkle::{Hash, empty_root};
use model::audit::published::Published;
use model::audit::shard::Shard;
use model::audit::tiles::Tile;
use model::base::error::Invalid;
use model::base::limits::PAGE_BYTES_MAX;
use model::base::time::UnixMillis;
use model::storage::tables::{LEAVES, UNJUDGED};
use model::storage::{Result, StorageError};
use raft::machine::State;
use serde::{Deserialize, Serialize};

use crate::runtime::queries::queries;

/// The most rows of a token that a newest-first search reads by a forward scan. With more, it scans backwards.
const FORWARD_ROWS_MAX: usize = 16;
/// The most non-adjacent archived leaves in one answer. Each may cost a fetch from the archive.
const ARCHIVED_MAX: usize = 32;

pub type Indexed = (u64, StoredLeaf);

type Checked<T> = std::result::Result<T, Rejected>;

/// Ordering by the time at which the logs recorded the events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    OldestFirst,
    NewestFirst,
}

/// The field of a request that asks for more than the log has, and the reason.
#[derive(Serialize, Deserialize)]
pub struct Rejected(String, String);

impl From<Rejected> for Invalid {
    fn from(Rejected(field, reason): Rejected) -> Self {
        Self::new(field, reason)
    }
}

#[derive(Serialize, Deserialize)]
pub struct Leaves {
    pub rows: Vec<Indexed>,
    /// Whether the range may hold more. Never true without rows.
    pub more: bool,
}

/// The Merkle tree of one year's events as it was with `size` leaves, and a consistency proof from an earlier size.
#[derive(Serialize, Deserialize)]
pub struct Tree {
    pub shard: Shard,
    pub size: u64,
    pub root: Hash,
    pub consistency: Vec<Hash>,
}

/// A leaf with its position and inclusion path in its year's tree.
#[derive(Serialize, Deserialize)]
pub struct Proven {
    pub index: u64,
    pub place: u64,
    pub leaf: StoredLeaf,
    pub path: Vec<Hash>,
}

queries! {
    /// The requested year (by default the newest), its checkpoints, and the list of all years in the log.
    light LogPublished { year: Option<u16> } -> (u16, Published, Vec<Shard>) = |state, _| {
        let shards = state.shards()?;
        let year = year.unwrap_or(shards.newest().year);
        Ok((year, state.published_of(year)?, shards.years().to_vec()))
    };
    /// Whether a receipt is among the events that are not archived.
    light LogHasRecent { receipt: Hash } -> bool = |state, _| Ok(state.leaf_of(receipt)?.is_some());
    /// Whether an answer still awaits its rescreening.
    light LogAwaitsRescreening { index: u64 } -> bool = |state, _| Ok(UNJUDGED.get(state.0, index)?.is_some());
    /// The log's size and the leaf of a receipt.
    archived LogReceipt { receipt: Hash } -> (u64, Option<Indexed>) =
        |state, _| Ok((state.shards()?.size(), leaf_of(state, receipt)?));
    archived LogLeaf { index: u64 } -> Option<StoredLeaf> = |state, _| LEAVES.get(state.0, index);
    /// The first of these leaves that exist and fit a page. From feature level 15.
    archived LogLeaves { indexes: Vec<u64> } -> Vec<Indexed> = |state, _| {
        let size = state.shards()?.size();
        leaves_at(state, &Vec::from_iter(indexes.iter().copied().filter(|index| *index < size)))
    };
    /// The log's size and the leaves from an index, or else the newest.
    archived LogSlice { from: Option<u64>, limit: usize } -> (u64, Vec<Indexed>) = |state, _| {
        let rows = match from {
            Some(from) => state.leaves(*from, *limit)?.rows,
            None => state.newest_leaves(*limit)?,
        };
        Ok((state.shards()?.size(), rows))
    };
    /// The log's size and the leaves recorded in a period. `with_late` extends the range to events of that period that
    /// offline ports uploaded later.
    archived LogPeriod { since: Option<UnixMillis>, until: Option<UnixMillis>, with_late: bool } -> (u64, Range<u64>) =
        |state, _| {
            let size = state.shards()?.size();
            let end = match until {
                Some(until) if *with_late => state.end_of_leaves_before(*until)?,
                Some(until) => state.first_leaf_at(*until)?,
                None => size,
            };
            Ok((size, since.map_or(Ok(0), |since| state.first_leaf_at(since))?..end))
        };
    /// The leaves in a range that match any of the index keys; all leaves if there are no keys.
    archived LogPage { ways: Vec<FoundBy>, range: Range<u64>, order: Order, limit: usize } -> Leaves =
        |state, _| page(state, ways, range, *order, *limit);
    /// The indexes that match at least one key of every set.
    archived LogFilter { sets: Vec<Vec<FoundBy>>, indexes: Vec<u64> } -> Vec<u64> =
        |state, _| filter(state, sets, indexes);
    archived LogTile { year: u16, tile: Tile } -> Option<Vec<Hash>> = |state, _| state.tile(*year, tile);
    /// A size of 0 stands for the whole year, and an `old` of 0 for no consistency proof.
    archived LogTree { year: Option<u16>, old: u64, size: u64 } -> Checked<Tree> = |state, _| tree(state, *year, *old, *size);
    /// A leaf's position and inclusion path, and the signed checkpoint that they lead to.
    archived LogProof { index: u64 } -> Option<(u64, Vec<Hash>, String)> = |state, _| {
        let shard = state.shards()?.at(index.saturating_add(1));
        let Published { latest, witnessed, .. } = state.published_of(shard.year)?;
        // Prefer a cosigned checkpoint: it is stronger evidence than a newer one that only the log has signed.
        let Some(noted) = [witnessed, latest].into_iter().flatten().find(|it| it.size > *index) else { return Ok(None) };
        let place = index - shard.first;
        Ok(Some((place, state.inclusion(shard, place, noted.size - shard.first)?, noted.note)))
    };
    /// Inclusion proofs in a year's tree of `size` leaves: for each receipt that is in that tree, without its payload,
    /// and for as many of the indexes as fit a page.
    archived LogProofs { year: u16, size: u64, indexes: Vec<u64>, receipts: Vec<Hash> } -> Checked<Vec<Proven>> =
        |state, _| proofs(state, *year, *size, indexes, receipts);
}

fn rejected<T>(field: &str, reason: String) -> Result<Checked<T>> {
    Ok(Err(Rejected(field.into(), reason)))
}

fn damaged(index: u64, reason: &str) -> StorageError {
    StorageError::Damaged { place: format!("audit leaf {index}"), reason: reason.into() }
}

fn leaf_at(state: State<'_>, index: u64) -> Result<StoredLeaf> {
    LEAVES.get(state.0, &index)?.ok_or_else(|| damaged(index, "it is missing"))
}

fn leaf_of(state: State<'_>, receipt: &Hash) -> Result<Option<Indexed>> {
    let Some(index) = state.leaf_of(receipt)? else { return Ok(None) };
    let leaf = leaf_at(state, index)?;
    match [leaf.hash(), receipt_of(&leaf.bytes)].contains(receipt) {
        true => Ok(Some((index, leaf))),
        false => Err(damaged(index, "it does not match its receipt")),
    }
}

/// The first of these leaves that fit a page.
fn leaves_at(state: State<'_>, indexes: &[u64]) -> Result<Vec<Indexed>> {
    let local = if indexes.len() > ARCHIVED_MAX { state.archive()?.end() } else { 0 };
    let (mut rows, mut bytes, mut scattered) = (Vec::<Indexed>::new(), 0, 0);
    for &index in indexes {
        let leaf = leaf_at(state, index)?;
        bytes += leaf.bytes.len() + leaf.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
        scattered += usize::from(index < local && rows.last().is_none_or(|(last, _)| last.abs_diff(index) > 1));
        if !rows.is_empty() && (bytes > PAGE_BYTES_MAX || scattered > ARCHIVED_MAX) {
            break;
        }
        rows.push((index, leaf));
    }
    Ok(rows)
}

fn page(state: State<'_>, ways: &[FoundBy], range: &Range<u64>, order: Order, limit: usize) -> Result<Leaves> {
    let size = state.shards()?.size();
    let range = range.start..range.end.min(size);
    let indexes: Vec<u64> = match (order, ways.is_empty() || range.is_empty()) {
        (Order::OldestFirst, true) => range.clone().take(limit).collect(),
        (Order::NewestFirst, true) => range.clone().rev().take(limit).collect(),
        (Order::OldestFirst, false) => state.leaves_found_in(ways, &range, limit)?.rows,
        (Order::NewestFirst, false) => newest(state, ways, &range, limit)?,
    };
    let rows = leaves_at(state, &indexes)?;
    Ok(Leaves { more: !rows.is_empty() && (rows.len() < indexes.len() || indexes.len() >= limit), rows })
}

fn newest(state: State<'_>, ways: &[FoundBy], range: &Range<u64>, limit: usize) -> Result<Vec<u64>> {
    // Most tokens have few rows or none, and only a forward scan can use the store's Bloom filters.
    if let [FoundBy::Token(_)] = ways {
        let page = state.leaves_found_in(ways, range, FORWARD_ROWS_MAX)?;
        if !page.cut {
            return Ok(page.rows.into_iter().rev().collect());
        }
    }
    state.newest_found_in(ways, range, limit)
}

fn filter(state: State<'_>, sets: &[Vec<FoundBy>], indexes: &[u64]) -> Result<Vec<u64>> {
    let mut matching = indexes.to_vec();
    for ways in sets {
        for index in std::mem::take(&mut matching) {
            matching.extend(state.is_found_by(ways, index)?.then_some(index));
        }
    }
    Ok(matching)
}

fn tree(state: State<'_>, year: Option<u16>, old: u64, requested: u64) -> Result<Checked<Tree>> {
    let shards = state.shards()?;
    let year = year.unwrap_or(shards.newest().year);
    let Some(shard) = shards.of_year(year) else { return rejected("year", format!("the log has no events of {year}")) };
    let current_size = shards.end(shard) - shard.first;
    let size = if requested == 0 { current_size } else { requested };
    if size > current_size || old > size {
        return rejected("size", format!("the log has {current_size} leaves, fewer than {}", old.max(requested)));
    }
    let consistency = if old == 0 { Vec::new() } else { state.consistency(shard, old, size)? };
    let root = if size == 0 { None } else { state.root_at(shard.first + size)? };
    Ok(Ok(Tree { shard, size, root: root.unwrap_or_else(empty_root), consistency }))
}

fn proofs(state: State<'_>, year: u16, size: u64, indexes: &[u64], receipts: &[Hash]) -> Result<Checked<Vec<Proven>>> {
    let shards = state.shards()?;
    let Some(shard) = shards.of_year(year) else { return rejected("year", format!("the log has no events of {year}")) };
    let event_count = shards.end(shard) - shard.first;
    if size > event_count {
        return rejected("size", format!("{year} has {event_count} events, fewer than {size}"));
    }
    let range = shard.first..shard.first + size;
    if let Some(index) = indexes.iter().copied().find(|index| !range.contains(index)) {
        return rejected("indexes", format!("event {index} is not among the first {size} of {year}"));
    }
    let mut leaves = leaves_at(state, indexes)?;
    for receipt in receipts {
        let found = leaf_of(state, receipt)?.filter(|(index, _)| range.contains(index));
        leaves.extend(found.map(|(index, leaf)| (index, StoredLeaf { payload: None, ..leaf })));
    }
    let prove = |(index, leaf): Indexed| -> Result<Proven> {
        let place = index - shard.first;
        Ok(Proven { index, place, leaf, path: state.inclusion(shard, place, size)? })
    };
    leaves.into_iter().map(prove).collect::<Result<Vec<_>>>().map(Ok)
}
