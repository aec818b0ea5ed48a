//! The two indexes of a replica: one for records visible to classes of users, and one for level 4, which only named
//! users see. Words of level 4 records never enter a dictionary that other users are answered from. For a caller whom
//! no level 4 record names, that index is searched only for the audit, after the answer is made.
//! In memory, the first index also keeps level 1 apart from levels 2 and 3; see [`Parts`].
//!
//! Both indexes receive the same changes, and each covers its own log index; together they cover the lower one. Later
//! changes are evaluated from the feed, as with a single index. A record is put into the index that its labels select
//! and deleted from the other, so a relabelled record moves in one step.
//!
//! Level 4 changes are rare, and an empty commit costs as much as any. So that index is committed only when it changes,
//! and each commit of the other index records which level 4 commit is still current.

use std::path::PathBuf;
use std::sync::Arc;

use model::access::labels::{Labels, Visibility};
use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::records::lookout::Lookout;

use crate::index::files::Payload;
use crate::index::labelled::Sought;
use crate::index::merging::{RATIO, RATIO_AT_REST};
use crate::index::parts::Parts;
use crate::index::replica::{Index, IndexChange, IndexError, Place, Rows, View};
use crate::index::row::Row;
use crate::index::vocabulary::Vocabulary;
use crate::query::prepared::PreparedQuery;
use crate::score::candidate::{Candidate, Met, in_order};
use crate::tables::frozen::Tables;

/// The suffix of the level 4 directory, which is a sibling of the other.
const NAMED_SUFFIX: &str = ".level-4";

/// The indexes of one replica.
pub struct Compartments {
    /// The records below level 4.
    open: Index,
    /// The level 4 records, which only named users see.
    named: Index,
}

/// A snapshot of both indexes.
#[derive(Clone)]
pub struct Views {
    pub(crate) open: View,
    pub(crate) named: View,
}

/// The dictionaries that the indexes of a node share, so that a query expands its words once.
#[derive(Default)]
pub struct Vocabularies {
    level_one: Arc<Vocabulary>,
    classes: Arc<Vocabulary>,
    named: Arc<Vocabulary>,
}

/// An [`IndexChange`] in the form that an index keeps.
pub struct RowChange {
    pub(crate) id: RecordId,
    pub(crate) row: Option<Row>,
    pub(crate) is_named: bool,
}

impl RowChange {
    /// Adds or replaces a lookout.
    pub fn put(id: RecordId, lookout: &Lookout, labels: &Labels, tables: &Tables) -> Self {
        Self { id, row: Some(Row::new(lookout, labels, tables)), is_named: is_named(&labels.visibility) }
    }

    /// Marks the row with a number that identifies the record's version; see [`Views::stamps`].
    #[doc(hidden)]
    pub fn stamped(mut self, stamp: u64) -> Self {
        self.row.iter_mut().for_each(|row| row.stamp = stamp);
        self
    }

    /// Deletes a record.
    pub fn delete(id: RecordId) -> Self {
        Self { id, row: None, is_named: false }
    }

    fn of(change: &IndexChange) -> Self {
        match change {
            IndexChange::Put(id, record, labels) => {
                Self { id: *id, row: Some(Row::of(record, labels)), is_named: is_named(&labels.visibility) }
            }
            IndexChange::Delete(id) => Self::delete(*id),
        }
    }
}

impl Place {
    /// The location of the level 4 index.
    fn named(&self) -> Self {
        match self {
            Self::Memory => Self::Memory,
            Self::Directory(path) => {
                let mut named = path.clone().into_os_string();
                named.push(NAMED_SUFFIX);
                Self::Directory(PathBuf::from(named))
            }
        }
    }
}

impl Compartments {
    /// Opens or creates both indexes; the level 4 one is a sibling of `place`. See [`Index::open`].
    pub fn open(place: Place, tables: Arc<Tables>) -> Result<Self, IndexError> {
        Self::open_with(place, tables, &Vocabularies::default())
    }

    /// Like [`Self::open`], with dictionaries shared with other replicas.
    pub fn open_with(place: Place, tables: Arc<Tables>, shared: &Vocabularies) -> Result<Self, IndexError> {
        let named = Index::open_with(place.named(), Parts::new(&tables, Arc::default(), shared.named.clone()))?;
        let open = Index::open_with(place, Parts::new(&tables, shared.level_one.clone(), shared.classes.clone()))?;
        let Payload { covered, beside } = open.last_commit();
        if beside > 0 && beside == named.last_commit().covered {
            named.unchanged_to(covered);
        }
        Ok(Self { open, named })
    }

    /// The damage that caused either index to be emptied on opening.
    #[doc(hidden)]
    pub fn damage(&self) -> Option<&str> {
        self.open.damage().or_else(|| self.named.damage())
    }

    /// The applied index that both cover.
    pub fn covered(&self) -> u64 {
        self.open.covered().min(self.named.covered())
    }

    /// The highest applied index that either covers.
    pub fn reaches(&self) -> u64 {
        self.open.covered().max(self.named.covered())
    }

    /// How many records it holds, without those of level 4.
    #[doc(hidden)]
    pub fn open_records(&self) -> u64 {
        self.open.records()
    }

    /// The current snapshot. Take it before reading the queue of changes that it does not cover.
    pub fn views(&self) -> Views {
        Views { open: self.open.view(), named: self.named.view() }
    }

    /// Applies changes to both indexes, as covering an applied index; see [`Index::take`]. After a failure between the
    /// two, the same changes are sent again. The index that is ahead skips them, so that it never reports an older
    /// position than it holds.
    pub fn take(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.take_rows(changes.iter().map(RowChange::of).collect(), covered)?;
        self.named.merge().and_then(|()| self.open.merge())
    }

    /// Like [`Self::take`], and commits both, so that they cover at least `covered` after a restart.
    pub fn write(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.write_rows(changes.iter().map(RowChange::of).collect(), covered)?;
        self.named.merge().and_then(|()| self.open.merge())
    }

    /// Like [`Self::take`], but leaves merging to [`Self::merge_due`].
    pub fn take_rows(&self, changes: Vec<RowChange>, covered: u64) -> Result<(), IndexError> {
        for (index, rows) in [&self.named, &self.open].into_iter().zip(split(changes)) {
            if index.covered() <= covered {
                index.take_rows(rows, covered)?;
            }
        }
        Ok(())
    }

    /// Like [`Self::write`], but leaves merging to [`Self::merge_due`].
    pub fn write_rows(&self, changes: Vec<RowChange>, covered: u64) -> Result<(), IndexError> {
        for ahead in [&self.named, &self.open] {
            if ahead.covered() > covered && (ahead.is_touched_by(&Rows::new()) || ahead.last_commit().covered == 0) {
                ahead.write_rows(Rows::new(), Payload { covered: ahead.covered(), beside: 0 })?;
            }
        }
        let ([named, open], open_is_due) = (split(changes), self.open.covered() <= covered);
        if self.named.covered() <= covered {
            // A level 4 index that was never committed looks the same as a lost one, so its first commit is made even
            // without changes.
            if open_is_due && self.named.last_commit().covered > 0 && !self.named.is_touched_by(&named) {
                self.named.unchanged_to(covered);
            } else {
                self.named.write_rows(named, Payload { covered, beside: 0 })?;
            }
        }
        if open_is_due {
            self.open.write_rows(open, Payload { covered, beside: self.named.last_commit().covered })?;
        }
        Ok(())
    }

    /// Runs one round of merges, concurrently with queries and changes. Returns whether any was due.
    pub fn merge_due(&self) -> Result<bool, IndexError> {
        Ok(self.named.merge_due(RATIO)? | self.open.merge_due(RATIO)?)
    }

    /// Like [`Self::merge_due`] for idle periods: merges down to very few segments.
    pub fn merge_at_rest(&self) -> Result<bool, IndexError> {
        Ok(self.named.merge_due(RATIO_AT_REST)? | self.open.merge_due(RATIO_AT_REST)?)
    }

    /// Removes the remains of deleted records from the files, once for each purge number. Call it after a write.
    pub fn expunge(&self, purge: u64) -> Result<(), IndexError> {
        self.named.expunge(purge)?;
        self.open.expunge(purge)
    }

    /// See [`Index::unchanged_to`].
    pub fn unchanged_to(&self, covered: u64) {
        self.named.unchanged_to(covered);
        self.open.unchanged_to(covered);
    }

    /// Removes every record; nothing is covered then.
    pub fn clear(&self) -> Result<(), IndexError> {
        self.named.clear()?;
        self.open.clear()
    }
}

/// The changes for the index of level 4, and for the other.
fn split(changes: Vec<RowChange>) -> [Rows; 2] {
    let (mut named, mut open) = (Rows::new(), Rows::new());
    for RowChange { id, row, is_named } in changes {
        let (target, other) = if is_named { (&mut named, &mut open) } else { (&mut open, &mut named) };
        target.insert(id, row);
        other.insert(id, None);
    }
    [named, open]
}

fn is_named(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Users(_)) && !planted(KnownBug::LevelFourInTheSharedIndex)
}

impl Views {
    /// The applied index up to which every record is found.
    pub fn covered(&self) -> u64 {
        self.open.covered().min(self.named.covered())
    }

    /// The highest applied index that either covers. An older state cannot continue from this snapshot.
    pub fn reaches(&self) -> u64 {
        self.open.covered().max(self.named.covered())
    }

    /// The name and record count of each index.
    pub fn counts(&self) -> [(&'static str, u64); 2] {
        [("open", self.open.records()), ("level-4", self.named.records())]
    }

    /// The stamp of each row that a record has in either index.
    #[doc(hidden)]
    pub fn stamps(&self, id: RecordId) -> impl Iterator<Item = u64> {
        let segments = self.open.parts.segments().chain(self.named.parts.segments());
        segments.filter_map(move |live| Some(live.segment.stamp(live.find(id)?)))
    }

    /// The candidates of a query; see [`View::met`]. Hidden level 4 records are left out, so that a caller whom none of
    /// them names never waits for that search.
    pub fn met(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Met, IndexError> {
        let mut met = self.open.met(query, sought, still_wanted)?;
        let named = self.named.candidates(query, sought, still_wanted)?;
        if !named.is_empty() {
            // Between the two commits a record may be in both indexes.
            met.shown.extend(named);
            met.shown = in_order(met.shown);
        }
        Ok(met)
    }

    /// The level 4 candidates hidden from the caller, unordered. Only for the audit, after the answer is made.
    pub fn hidden_of_level_4(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Vec<Candidate>, IndexError> {
        Ok(self.named.met(query, sought, still_wanted)?.hidden)
    }
}

#[cfg(test)]
#[path = "compartments_test.rs"]
mod tests;
