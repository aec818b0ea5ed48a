//! Finds stored rows by id, to delete them. Ids are kept in columns and scanned: they are random, so an inverted index of
//! them would cost more than all the rest of a commit.

use std::sync::Arc;

use model::base::ids::RecordId;
use rustc_hash::FxHashSet;
use tantivy::index::SegmentReader;
use tantivy::query::{BitSetDocSet, ConstScorer, EnableScoring, Explanation, Query, Scorer, Weight};
use tantivy::{BitSet, DocId, Score, TantivyError};

/// The columns that hold an id's [`halves`].
pub const COLUMNS: [&str; 2] = ["id_high", "id_low"];

pub fn halves(id: RecordId) -> [u64; 2] {
    let number = u128::from_be_bytes(id.0);
    [(number >> u64::BITS) as u64, number as u64]
}

/// Matches the rows that have one of some ids.
#[derive(Debug, Clone)]
pub struct ByIds(Arc<FxHashSet<[u64; 2]>>);

impl ByIds {
    /// None if there is no id.
    pub fn new(ids: impl Iterator<Item = RecordId>) -> Option<Self> {
        let ids: FxHashSet<_> = ids.map(halves).collect();
        (!ids.is_empty()).then(|| Self(Arc::new(ids)))
    }
}

impl Query for ByIds {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for ByIds {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let [high, low] = COLUMNS.map(|name| reader.fast_fields().u64(name));
        let (high, low, mut found) = (high?, low?, BitSet::with_max_value(reader.max_doc()));
        for row in 0..reader.max_doc() {
            if high.first(row).zip(low.first(row)).is_some_and(|(high, low)| self.0.contains(&[high, low])) {
                found.insert(row);
            }
        }
        Ok(Box::new(ConstScorer::new(BitSetDocSet::from(found), boost)))
    }

    fn explain(&self, _: &SegmentReader, _: DocId) -> tantivy::Result<Explanation> {
        Err(TantivyError::InvalidArgument("a match by id has no score to explain".into()))
    }
}
