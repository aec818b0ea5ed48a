//! Which rows of an audit log move to the archive.

mod export;
mod reader;

pub use export::{Export, deletions, due, verify};
pub use reader::{Archived, Fetch};

use super::tables::*;
use super::{Key, Result, State};
use crate::audit::archive::Archive;
use crate::crypto::merkle::Node;
use crate::crypto::origin::FIRST_YEAR;

/// The tables that are archived, in key order.
const TABLES: [&[u8]; 11] = [
    LEAVES.tag,
    FIRST_YEAR_TREE.tag,
    LEAF_BY_HASH.tag,
    LEAVES_BY_USER.tag,
    LEAVES_BY_PORT.tag,
    LEAVES_BY_SESSION.tag,
    LEAVES_BY_CHANGE.tag,
    LEAVES_BY_TOKEN.tag,
    TREES.tag,
    LEAF_SUMMARIES.tag,
    POSTINGS.tag,
];

/// The key of another row, as the last part of a key.
pub struct RowKey(pub Vec<u8>);

impl Key for RowKey {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        Some(Self(std::mem::take(input).to_vec()))
    }
}

impl State<'_> {
    /// How far the audit log is archived.
    pub fn archive(&self) -> Result<Archive> {
        Ok(ARCHIVE.get(self, &())?.unwrap_or_default())
    }
}

/// The leaf that a whole key of the leaves or of an index names.
fn leaf_in(key: &[u8]) -> Option<u64> {
    match key.get(..1)? {
        tag if tag == LEAVES.tag => LEAVES.parse(key),
        tag if tag == LEAVES_BY_USER.tag => Some(LEAVES_BY_USER.parse(key)?.1),
        tag if tag == LEAVES_BY_PORT.tag => Some(LEAVES_BY_PORT.parse(key)?.1),
        tag if tag == LEAVES_BY_SESSION.tag => Some(LEAVES_BY_SESSION.parse(key)?.1),
        tag if tag == LEAVES_BY_CHANGE.tag => Some(LEAVES_BY_CHANGE.parse(key)?.1),
        tag if tag == LEAVES_BY_TOKEN.tag => Some(LEAVES_BY_TOKEN.parse(key)?.1),
        tag if tag == LEAF_SUMMARIES.tag => LEAF_SUMMARIES.parse(key),
        tag if tag == POSTINGS.tag => Some(POSTINGS.parse(key)?.1),
        _ => None,
    }
}

/// The year and node that a key of a tree names.
fn node_in(key: &[u8]) -> Option<(u16, Node)> {
    match key.get(..1)? {
        tag if tag == FIRST_YEAR_TREE.tag => Some((FIRST_YEAR, FIRST_YEAR_TREE.parse(key)?)),
        tag if tag == TREES.tag => TREES.parse(key),
        _ => None,
    }
}
