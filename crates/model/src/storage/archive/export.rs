//! Cuts a closed year into segments and verifies them.

use std::collections::BTreeMap;

use super::{TABLES, leaf_in, node_in};
use crate::audit::archive::{Segment, SegmentRows, Year};
use crate::audit::leaf::StoredLeaf;
use crate::crypto::merkle::{Hash, Node, node_hash};
use crate::storage::table::Range;
use crate::storage::tables::{CLOSED_YEARS, LEAF_BY_HASH, LEAF_SUMMARIES, LEAVES, TREES, UNDELIVERED, UNJUDGED};
use crate::storage::view::Write;
use crate::storage::{Result, RowChange, State, StorageError, Value, after_prefix};

/// The size at which a segment ends.
const SEGMENT_BYTES: usize = 512 * 1024;
/// Tree nodes from this level up stay local, so that a proof fetches few segments from the archive.
const LOCAL_LEVEL: u8 = 8;

/// The year to archive next, and the key at which its export continues. The year must have its final checkpoint, and no
/// event from an offline port may still await its recheck or the writing of its records.
pub fn due(state: &State<'_>) -> Result<Option<(Year, Vec<u8>)>> {
    let (archive, shards) = (state.archive()?, state.shards()?);
    let shard = shards.at(archive.finished() + 1);
    if CLOSED_YEARS.get(state, &shard.year)?.is_none() {
        return Ok(None);
    }
    let end = shards.end(shard);
    let pending = UNJUDGED.scan(state).before(&end).count(1)? + UNDELIVERED.scan(state).before(&end).count(1)?;
    let from = archive.cursor.unwrap_or_else(|| LEAVES.key(&shard.first));
    Ok((pending == 0).then_some((Year { number: shard.year, leaves: shard.first..end }, from)))
}

/// The rows of one step.
pub struct Export {
    pub rows: SegmentRows,
    /// Where the next step starts. None: the year is finished.
    pub next: Option<Vec<u8>>,
}

impl Export {
    /// The year's rows among the next `limit` rows of one table.
    pub fn read(state: &State<'_>, year: &Year, from: &[u8], limit: usize) -> Result<Self> {
        let to = match from.get(..1).unwrap_or_default() {
            tag if tag == LEAVES.tag => LEAVES.key(&year.leaves.end),
            tag if tag == LEAF_SUMMARIES.tag => LEAF_SUMMARIES.key(&year.leaves.end),
            tag if tag == TREES.tag => after_prefix(&TREES.prefix(&(year.number,))),
            tag => after_prefix(tag),
        };
        let mut next = TABLES.into_iter().find(|tag| *tag > from).map(<[u8]>::to_vec);
        let (mut rows, mut examined, mut bytes) = (SegmentRows::default(), 0, 0);
        let range = Range { state, from: from.to_vec(), to, reversed: false };
        range.visit(&mut |key, value| {
            if examined >= limit || bytes >= SEGMENT_BYTES {
                next = Some(key.to_vec());
                return Ok(false);
            }
            examined += 1;
            if is_archived_with(year, key, value)? {
                bytes += key.len() + value.len();
                rows.0.insert(key.to_vec(), value.to_vec());
            }
            Ok(true)
        })?;
        Ok(Self { rows, next })
    }
}

/// The writes that delete the local rows of a segment.
pub fn deletions(state: &State<'_>, year: &Year, segment: &Segment) -> Result<Vec<Write>> {
    let (mut writes, to) = (Vec::new(), [segment.last.clone(), vec![0]].concat());
    let range = Range { state, from: segment.first.clone(), to, reversed: false };
    range.visit(&mut |key, value| {
        if is_archived_with(year, key, value)? {
            writes.push(Write::Table(RowChange { key: key.to_vec(), value: None }));
        }
        Ok(true)
    })?;
    Ok(writes)
}

/// Whether a row is archived with a year. Commands depend on this, so it must never change.
fn is_archived_with(year: &Year, key: &[u8], value: &[u8]) -> Result<bool> {
    if let Some((number, node)) = node_in(key) {
        // The peaks (the roots of the largest complete subtrees) stay local. They give the year's final root, which a
        // restored cluster must sign again.
        return Ok(number == year.number && node.level < LOCAL_LEVEL && !is_peak(year, node));
    }
    let leaf = if key.starts_with(LEAF_BY_HASH.tag) { Some(u64::from_row(key, value)?) } else { leaf_in(key) };
    Ok(leaf.is_some_and(|leaf| year.leaves.contains(&leaf)))
}

fn is_peak(year: &Year, node: Node) -> bool {
    (node.index | 1) >= ((year.leaves.end - year.leaves.start) >> node.level)
}

/// Checks the leaves, payloads and tree nodes among `rows` against the year's signed root. `state` must include the archive.
pub fn verify(state: &State<'_>, year: &Year, rows: &SegmentRows) -> Result<()> {
    let wrong = || StorageError::Archive(format!("the rows of {} do not match its signed root", year.number));
    let signed = state.published_of(year.number)?.latest.ok_or_else(wrong)?;
    if state.root_at(year.leaves.end)? != Some(signed.root) {
        return Err(wrong());
    }
    let stored = |node: Node| -> Result<Hash> { state.tree_node(year.number, node)?.ok_or_else(wrong) };
    let mut proven = BTreeMap::<Node, Hash>::new();
    for (key, value) in &rows.0 {
        let (mut node, mut hash) = match (node_in(key), leaf_in(key)) {
            (Some((_, node)), _) => (node, Hash::from_row(key, value)?),
            (None, Some(index)) if key.starts_with(LEAVES.tag) => {
                let leaf = StoredLeaf::from_row(key, value)?;
                leaf.open(index).map_err(|_| wrong())?;
                (Node { level: 0, index: index - year.leaves.start }, leaf.hash())
            }
            _ => continue,
        };
        while !proven.contains_key(&node) && !is_peak(year, node) {
            proven.insert(node, hash);
            let sibling = stored(Node { index: node.index ^ 1, ..node })?;
            hash = if node.index.is_multiple_of(2) { node_hash(&hash, &sibling) } else { node_hash(&sibling, &hash) };
            node = Node { level: node.level + 1, index: node.index / 2 };
        }
        if hash != proven.get(&node).copied().map_or_else(|| stored(node), Ok)? {
            return Err(wrong());
        }
    }
    Ok(())
}
