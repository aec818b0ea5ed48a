//! Divides the segments of an index, in memory only, into those of level 1 lookouts and all others. Each part has its own
//! dictionary, so a search of level 1 touches no word, posting or row of a restricted record.

use std::sync::Arc;

use model::base::ids::RecordId;

use crate::compare::sums::Sum;
use crate::index::birth_hint::Hint;
use crate::index::labelled::is_level_one;
use crate::index::merging;
use crate::index::replica::IndexError;
use crate::index::row::{Body, Row};
use crate::index::segment::{Entry, Live, Segment};
use crate::index::vocabulary::Vocabulary;
use crate::tables::frozen::Tables;

/// All segments of an index. A record is live in at most one of them.
#[derive(Clone)]
pub struct Parts {
    pub level_one: Part,
    pub restricted: Part,
}

/// Segments that share a dictionary.
#[derive(Clone)]
pub struct Part {
    pub tables: Arc<Tables>,
    pub vocabulary: Arc<Vocabulary>,
    pub segments: Vec<Live>,
}

impl Parts {
    /// Parts without records.
    pub fn new(tables: &Arc<Tables>, level_one: Arc<Vocabulary>, restricted: Arc<Vocabulary>) -> Self {
        let empty = |vocabulary| Part { tables: tables.clone(), vocabulary, segments: Vec::new() };
        Self { level_one: empty(level_one), restricted: empty(restricted) }
    }

    pub fn both(&self) -> [&Part; 2] {
        [&self.level_one, &self.restricted]
    }

    pub fn both_mut(&mut self) -> [&mut Part; 2] {
        [&mut self.level_one, &mut self.restricted]
    }

    pub fn segments(&self) -> impl Iterator<Item = &Live> {
        self.level_one.segments.iter().chain(&self.restricted.segments)
    }

    /// Adds records that are not here.
    pub fn add(&mut self, rows: Vec<(RecordId, &Row)>) -> Result<(), IndexError> {
        let (level_one, restricted): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|(_, row)| is_level_one(&row.labels));
        self.level_one.add(level_one)?;
        self.restricted.add(restricted)
    }

    /// Returns whether the record was here.
    pub fn delete(&mut self, id: RecordId) -> bool {
        self.level_one.segments.iter_mut().chain(&mut self.restricted.segments).any(|live| live.delete(id))
    }
}

impl Part {
    /// Where a segment is, given an earlier snapshot of it.
    pub fn position(&self, earlier: &Live) -> Option<usize> {
        self.segments.iter().position(|now| Arc::ptr_eq(&now.segment, &earlier.segment))
    }

    /// The segments that are due to be merged into one.
    pub fn to_merge(&self, ratio: u64) -> Vec<Live> {
        let sizes: Vec<_> = self.segments.iter().map(|live| (live.segment.count(), live.deleted_count)).collect();
        merging::to_merge(&sizes, ratio).into_iter().flatten().map(|at| self.segments[at].clone()).collect()
    }

    /// The segments that still hold rows of deleted records.
    pub fn with_deletions(&self) -> Vec<Live> {
        self.segments.iter().filter(|live| live.deleted_count > 0).cloned().collect()
    }

    /// Adds a segment of rows, if there are any. Their words and sums are added to the dictionary.
    fn add(&mut self, rows: Vec<(RecordId, &Row)>) -> Result<(), IndexError> {
        if rows.is_empty() {
            return Ok(());
        }
        let ids = self.vocabulary.ids(rows.iter().flat_map(|(_, row)| row.words()), &self.tables);
        let (mut rest, mut sums) = (&ids[..], Vec::<Sum>::with_capacity(2 * rows.len()));
        let mut entries = Vec::with_capacity(rows.len());
        for (id, row) in rows {
            let (words, body) = (rest.split_off(..row.word_count()).unwrap_or_default(), Body::read(&row.body));
            sums.extend(body.sums());
            let (born, stamp) = (Hint::of(body.born()), row.stamp);
            entries.push(Entry { id, labels: &row.labels, words, body: &row.body, born, stamp });
        }
        self.vocabulary.add_sums(&sums);
        self.segments.push(Live::new(Segment::new(entries)?));
        Ok(())
    }
}
