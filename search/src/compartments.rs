//! The two indexes of a replica: one of the records that classes of users see, and one of level 4, which named users alone
//! see (SECURITY.md 1.5). Words of level 4 records stand in no dictionary that others are answered from: for an answer nobody looks
//! there who is named by none of them, and for the audit it is looked there once the answer is made.
//!
//! Each is written with the same changes and covers a log index of its own; a moment of both is what the older one covers.
//! What changed since then stands in the feed and is judged from there, as with one index. A record is put into the one that
//! its labels name and deleted from the other, so a relabelled one moves in one step.
//!
//! Few changes are of level 4, and a commit costs the same without any: so that index is committed only when it changes, and each commit
//! of the other one says which of its commits still holds.

use std::path::PathBuf;
use std::sync::Arc;

use model::access::labels::{Labels, Visibility};
use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::records::lookout::Lookout;

use crate::candidate::{Candidate, Met, in_order};
use crate::files::Payload;
use crate::index::{Index, IndexChange, IndexError, Place, Rows, View};
use crate::labelled::Sought;
use crate::merging::{RATIO, RATIO_AT_REST};
use crate::prepared::PreparedQuery;
use crate::row::Row;
use crate::tables::Tables;
use crate::vocabulary::Vocabulary;

/// What the directory of level 4 is called beside the other.
const NAMED_SUFFIX: &str = ".level-4";

/// The indexes of one replica.
pub struct Compartments {
    open: Index,
    named: Index,
}

/// One moment of both.
#[derive(Clone)]
pub struct Views {
    pub(crate) open: View,
    pub(crate) named: View,
}

/// The dictionaries that the indexes of a node share, so that a query expands its words once.
#[derive(Default)]
pub struct Vocabularies {
    open: Arc<Vocabulary>,
    named: Arc<Vocabulary>,
}

/// An [`IndexChange`] in the form that an index keeps.
pub struct RowChange {
    id: RecordId,
    row: Option<Row>,
    is_named: bool,
}

impl RowChange {
    /// Adds or replaces a lookout.
    pub fn put(id: RecordId, lookout: &Lookout, labels: &Labels, tables: &Tables) -> Self {
        Self { id, row: Some(Row::new(lookout, labels, tables)), is_named: is_named(&labels.visibility) }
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
    /// The place of level 4, beside this one.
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
    /// Opens or makes both, the one of level 4 beside the place; see [`Index::open`].
    pub fn open(place: Place, tables: Arc<Tables>) -> Result<Self, IndexError> {
        Self::open_with(place, tables, &Vocabularies::default())
    }

    /// The same, with dictionaries that other replicas share.
    pub fn open_with(place: Place, tables: Arc<Tables>, shared: &Vocabularies) -> Result<Self, IndexError> {
        let named = Index::open_with(place.named(), tables.clone(), shared.named.clone())?;
        let open = Index::open_with(place, tables, shared.open.clone())?;
        let Payload { covered, beside } = open.last_commit();
        if beside > 0 && beside == named.last_commit().covered {
            named.unchanged_to(covered);
        }
        Ok(Self { open, named })
    }

    /// The applied index that both cover.
    pub fn covered(&self) -> u64 {
        self.open.covered().min(self.named.covered())
    }

    /// The applied index beyond which neither knows anything.
    pub fn reaches(&self) -> u64 {
        self.open.covered().max(self.named.covered())
    }

    /// What is searched now. Take it before asking the queue for what it does not cover.
    pub fn views(&self) -> Views {
        Views { open: self.open.view(), named: self.named.view() }
    }

    /// Makes changes in both and shows them as covering an applied index; see [`Index::take`]. If it fails between the two, one covers more
    /// than the other, and the same changes come again: the one that is ahead has them, and what it has beyond them must not be said
    /// to be older than it is.
    pub fn take(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.take_rows(changes.iter().map(RowChange::of).collect(), covered)?;
        self.named.merge().and_then(|()| self.open.merge())
    }

    /// The same, and commits both: after a restart they cover so much at least.
    pub fn write(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.write_rows(changes.iter().map(RowChange::of).collect(), covered)?;
        self.named.merge().and_then(|()| self.open.merge())
    }

    /// [`Self::take`], which leaves merging to [`Self::merge_due`].
    pub fn take_rows(&self, changes: Vec<RowChange>, covered: u64) -> Result<(), IndexError> {
        for (index, rows) in [&self.named, &self.open].into_iter().zip(split(changes)) {
            if index.covered() <= covered {
                index.take_rows(rows, covered)?;
            }
        }
        Ok(())
    }

    /// [`Self::write`], which leaves merging to [`Self::merge_due`].
    pub fn write_rows(&self, changes: Vec<RowChange>, covered: u64) -> Result<(), IndexError> {
        for ahead in [&self.named, &self.open] {
            if ahead.covered() > covered && (ahead.is_touched_by(&Rows::new()) || ahead.last_commit().covered == 0) {
                ahead.write_rows(Rows::new(), Payload { covered: ahead.covered(), beside: 0 })?;
            }
        }
        let ([named, open], open_is_due) = (split(changes), self.open.covered() <= covered);
        if self.named.covered() <= covered {
            // One that covers nothing cannot be told from one that was lost.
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

    /// Runs one round of merges, beside queries and changes. Returns whether any was due.
    pub fn merge_due(&self) -> Result<bool, IndexError> {
        Ok(self.named.merge_due(RATIO)? | self.open.merge_due(RATIO)?)
    }

    /// The same once changes have paused, down to very few segments.
    pub fn merge_at_rest(&self) -> Result<bool, IndexError> {
        Ok(self.named.merge_due(RATIO_AT_REST)? | self.open.merge_due(RATIO_AT_REST)?)
    }

    /// Removes what is left of deleted records from the files, once for each purge number. Call it after a write.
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
        let (own, other) = if is_named { (&mut named, &mut open) } else { (&mut open, &mut named) };
        own.insert(id, row);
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

    /// The applied index beyond which none of it is known: a state that is older does not continue it.
    pub fn reaches(&self) -> u64 {
        self.open.covered().max(self.named.covered())
    }

    /// How many records each holds, by its name.
    pub fn counts(&self) -> [(&'static str, u64); 2] {
        [("open", self.open.records()), ("level-4", self.named.records())]
    }

    /// What a question meets; see [`View::met`]. Of what is hidden, that of level 4 is not here: nobody waits while it is looked for
    /// who is named by none of it.
    pub fn met(&self, query: &PreparedQuery, sought: Sought<'_>, waits: &dyn Fn() -> bool) -> Result<Met, IndexError> {
        let mut met = self.open.met(query, sought, waits)?;
        let named = self.named.candidates(query, sought, waits)?;
        if !named.is_empty() {
            // Between two commits a record may stand in both.
            met.shown.extend(named);
            met.shown = in_order(met.shown);
        }
        Ok(met)
    }

    /// Records of level 4 that a question meets and that are hidden from whoever asks, in no order: for the audit alone, once his
    /// answer is made.
    pub fn hidden_of_level_4(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        waits: &dyn Fn() -> bool,
    ) -> Result<Vec<Candidate>, IndexError> {
        Ok(self.named.met(query, sought, waits)?.hidden)
    }
}

#[cfg(test)]
#[path = "compartments_test.rs"]
mod tests;
