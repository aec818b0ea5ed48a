//! The index of one replica: immutable segments in memory, with a durable copy in tantivy files. It is a cache of the
//! records: unreadable files are emptied, and its owner replays the changes after `covered()`.
//!
//! Results depend only on the records that the caller may see, never on segments. Changes are searchable once they are
//! applied ([`Index::take`]), and survive a restart once they are committed ([`Index::write`]).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use model::access::labels::Labels;
use model::base::ids::RecordId;
use tantivy::TantivyError;

use crate::index::files::{Files, Payload, Pending};
use crate::index::labelled::Sought;
use crate::index::merging;
use crate::index::parts::{Part, Parts};
use crate::index::row::Row;
use crate::index::segment::{Live, Segment};
use crate::lookup::leads::{Lead, Leads};
use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::score::candidate::{Candidate, Met, in_order};
use crate::tables::frozen::Tables;

/// The newest row of each changed record; None deletes it.
pub(crate) type Rows = BTreeMap<RecordId, Option<Row>>;

/// Where an index lives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// A directory owned by the index, which removes any unreadable files in it.
    Directory(PathBuf),
    /// Memory, for tests and simulation.
    Memory,
}

/// Why an index operation failed.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// Another index has the directory open.
    #[error("another process or index holds {place}")]
    Held { place: String },
    /// The directory cannot be created, read or emptied.
    #[error("cannot use {}", path.display())]
    Directory { path: PathBuf, source: std::io::Error },
    /// tantivy failed; the last commit is intact.
    #[error("the index failed")]
    Engine(#[from] TantivyError),
    /// The caller cancelled the lookup.
    #[error("the lookup was given up")]
    GivenUp,
    /// A part of the index could not be read.
    #[error("the index cannot be read")]
    Read(#[from] std::io::Error),
}

/// A change of one record.
#[derive(Debug, Clone)]
pub enum IndexChange {
    /// The record's newest version with its labels; replaces what was there.
    Put(RecordId, Arc<PreparedRecord>, Labels),
    /// The record is inactive or deleted.
    Delete(RecordId),
}

/// A snapshot of an index, with the applied index that it covers.
#[derive(Clone)]
pub struct View {
    pub(crate) parts: Arc<Parts>,
    covered: u64,
}

/// The index of one replica.
pub struct Index {
    /// None for an index that is only in memory.
    files: Option<Files>,
    /// Locked while the segments of the view change.
    pending: Mutex<Pending>,
    /// Locked during a merge, before `pending`.
    merging: Mutex<()>,
    view: RwLock<View>,
    /// The payload of the last commit; empty after a failed commit.
    committed: Mutex<Payload>,
}

impl Index {
    /// Opens or creates an index. If it is unreadable or has another layout or table version, it is emptied and covers
    /// 0.
    pub fn open(place: Place, tables: Arc<Tables>) -> Result<Self, IndexError> {
        Self::open_with(place, Parts::new(&tables, Arc::default(), Arc::default()))
    }

    /// Like [`Self::open`], with the dictionaries of `empty`.
    pub(crate) fn open_with(place: Place, empty: Parts) -> Result<Self, IndexError> {
        let new = |files, parts: Parts, payload: Payload| {
            let (pending, merging) = Default::default();
            let view = RwLock::new(View { parts: Arc::new(parts), covered: payload.covered });
            Self { files, pending, merging, view, committed: Mutex::new(payload) }
        };
        let Place::Directory(path) = place else { return Ok(new(None, empty, Payload::default())) };
        Files::open(&path, |files| {
            let mut parts = empty.clone();
            let payload = files.load(|rows| parts.add(rows.iter().map(|(id, row)| (*id, row)).collect()))?;
            Ok(new(Some(files), parts, payload))
        })
    }

    /// The damage that caused the index to be emptied on opening.
    pub(crate) fn damage(&self) -> Option<&str> {
        self.files.as_ref()?.damage.as_deref()
    }

    /// The applied index that searches cover.
    pub fn covered(&self) -> u64 {
        self.view.read().unwrap_or_else(PoisonError::into_inner).covered
    }

    /// [`View::records`] of the current snapshot.
    pub(crate) fn records(&self) -> u64 {
        self.view.read().unwrap_or_else(PoisonError::into_inner).records()
    }

    /// The current snapshot. Take it before reading the queue of changes that it does not cover.
    pub fn view(&self) -> View {
        self.view.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The records to score, by descending upper bound on their score and then by id.
    pub fn candidates(&self, query: &PreparedQuery, sought: Sought<'_>) -> Result<Vec<Candidate>, IndexError> {
        self.view().candidates(query, sought, &|| true)
    }

    /// Applies changes in order, as covering an applied index, and merges what is due. They are held in memory until
    /// the next [`Self::write`], but are committed at once if the last commit covers no log index (a new or cleared
    /// index, or a failed commit).
    pub fn take(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.take_rows(rows(changes), covered)?;
        self.merge()
    }

    /// Like [`Self::take`], and commits everything applied so far.
    pub fn write(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.write_rows(rows(changes), Payload { covered, beside: 0 })?;
        self.merge()
    }

    /// [`Self::take`] without merging.
    pub(crate) fn take_rows(&self, rows: Rows, covered: u64) -> Result<(), IndexError> {
        match self.last_commit().covered {
            0 => self.write_rows(rows, Payload { covered, beside: 0 }),
            _ => self.apply(&mut lock(&self.pending), rows, covered),
        }
    }

    /// [`Self::write`] without merging.
    pub(crate) fn write_rows(&self, rows: Rows, payload: Payload) -> Result<(), IndexError> {
        let mut pending = lock(&self.pending);
        self.apply(&mut pending, rows, payload.covered)?;
        self.commit(&mut pending, payload)
    }

    fn apply(&self, pending: &mut Pending, rows: Rows, covered: u64) -> Result<(), IndexError> {
        let mut parts = self.parts();
        let replaced: Vec<bool> = rows.keys().map(|id| parts.delete(*id)).collect();
        parts.add(rows.iter().filter_map(|(id, row)| Some((*id, row.as_ref()?))).collect())?;
        for ((id, row), replaces) in rows.into_iter().zip(replaced) {
            if replaces || row.is_some() {
                let entry = pending.rows.entry(id).or_default();
                (entry.replaces, entry.row) = (entry.replaces || replaces, row);
            }
        }
        self.publish(parts, Some(covered));
        Ok(())
    }

    fn commit(&self, pending: &mut Pending, payload: Payload) -> Result<(), IndexError> {
        *lock(&self.committed) = Payload::default();
        let text = payload.text(self.records());
        if let Some(Err(error)) = self.files.as_ref().map(|files| files.commit(pending, &text)) {
            // The rows may have reached the disk, and the next commit must not duplicate them.
            pending.rows.values_mut().for_each(|row| row.replaces = true);
            return Err(error);
        }
        *pending = Pending::default();
        *lock(&self.committed) = payload;
        Ok(())
    }

    /// A copy of the current parts, to change and publish while `pending` is locked.
    fn parts(&self) -> Parts {
        Parts::clone(&self.view().parts)
    }

    fn publish(&self, parts: Parts, covered: Option<u64>) {
        // Declared first, so that old segments are freed after the lock is released.
        let mut parts = Arc::new(parts);
        let mut view = self.view.write().unwrap_or_else(PoisonError::into_inner);
        std::mem::swap(&mut view.parts, &mut parts);
        view.covered = covered.unwrap_or(view.covered);
    }

    /// Merges until nothing is due.
    pub(crate) fn merge(&self) -> Result<(), IndexError> {
        while self.merge_due(merging::RATIO)? {}
        Ok(())
    }

    /// Runs one round of the merges that are due, and returns whether there were any. Queries and changes go on
    /// meanwhile.
    pub(crate) fn merge_due(&self, ratio: u64) -> Result<bool, IndexError> {
        let _merging = lock(&self.merging);
        let due = self.view().parts.both().map(|part| (part.to_merge(ratio), part.vocabulary.clone()));
        let mut in_memory = false;
        for (segments, vocabulary) in due {
            in_memory |= self.merge_segments(segments)? | vocabulary.merge_due(ratio);
        }
        Ok(self.files.as_ref().map_or(Ok(false), Files::merge_due)? || in_memory)
    }

    /// Replaces earlier snapshots of segments, all of one part, by one merged segment.
    fn merge_segments(&self, old: Vec<Live>) -> Result<bool, IndexError> {
        if old.is_empty() {
            return Ok(false);
        }
        let mut merged = Live::new(Segment::new(old.iter().flat_map(Live::entries).collect())?);
        let _pending = lock(&self.pending);
        let mut parts = self.parts();
        // If a segment is gone, the index was cleared meanwhile.
        let Some(part) = parts.both_mut().into_iter().find(|part| part.position(&old[0]).is_some()) else {
            return Ok(true);
        };
        for earlier in &old {
            let Some(at) = part.position(earlier) else { return Ok(true) };
            for id in part.segments.remove(at).deleted_since(earlier) {
                merged.delete(id);
            }
        }
        part.segments.extend((merged.segment.count() > 0).then_some(merged));
        self.publish(parts, None);
        Ok(true)
    }

    /// Removes the rows of committed deletions from memory, and from the files once for each purge number.
    pub(crate) fn expunge(&self, purge: u64) -> Result<(), IndexError> {
        let _merging = lock(&self.merging);
        let stale = self.view().parts.both().map(Part::with_deletions);
        for segments in stale {
            self.merge_segments(segments)?;
        }
        self.files.as_ref().map_or(Ok(()), |files| files.expunge(purge))
    }

    /// The payload of the last commit; empty if there was none, or a write has failed since.
    pub(crate) fn last_commit(&self) -> Payload {
        *lock(&self.committed)
    }

    /// Whether a commit with these changes may differ from the last one: changes are pending, or these put a record or
    /// delete an indexed one.
    pub(crate) fn is_touched_by(&self, rows: &Rows) -> bool {
        let view = self.view();
        let is_held = |id| view.parts.segments().any(|live| live.find(id).is_some());
        !lock(&self.pending).rows.is_empty() || rows.iter().any(|(id, row)| row.is_some() || is_held(*id))
    }

    /// Records that nothing changed up to an applied index. The next commit makes this durable; until then a restart
    /// sees the older index, which is also correct.
    pub fn unchanged_to(&self, covered: u64) {
        let mut view = self.view.write().unwrap_or_else(PoisonError::into_inner);
        view.covered = view.covered.max(covered);
    }

    /// Removes every record; nothing is covered then.
    pub fn clear(&self) -> Result<(), IndexError> {
        let mut pending = lock(&self.pending);
        let mut parts = self.parts();
        parts.both_mut().into_iter().for_each(|part| part.segments.clear());
        self.publish(parts, Some(0));
        *pending = Pending { clears: true, ..Pending::default() };
        self.commit(&mut pending, Payload::default())
    }
}

impl View {
    /// The applied index that this view covers.
    pub fn covered(&self) -> u64 {
        self.covered
    }

    /// How many records it holds.
    pub fn records(&self) -> u64 {
        self.parts.segments().map(|live| u64::from(live.segment.count() - live.deleted_count)).sum()
    }

    /// The number of segments.
    pub fn segments(&self) -> usize {
        self.parts.segments().count()
    }

    /// The records to score that `sought` allows, by descending bound, then by id. `still_wanted` is polled regularly;
    /// if it returns `false`, the lookup ends with [`IndexError::GivenUp`].
    pub fn candidates(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Vec<Candidate>, IndexError> {
        Ok(self.look_up(query, sought, false, still_wanted)?.shown)
    }

    /// Like [`Self::candidates`], and also returns the candidates hidden from the caller.
    pub fn met(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Met, IndexError> {
        self.look_up(query, sought, true, still_wanted)
    }

    fn look_up(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        with_hidden: bool,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Met, IndexError> {
        let mut leads = Leads::default();
        leads.add(self.parts.both().into_iter(), query, sought, with_hidden, still_wanted)?;
        let candidates = |leads: Vec<Lead>| leads.into_iter().map(Candidate::from).collect();
        Ok(Met { shown: in_order(candidates(leads.shown)), hidden: candidates(leads.hidden) })
    }
}

/// The last change of each record wins.
fn rows(changes: &[IndexChange]) -> Rows {
    let mut rows = Rows::new();
    for change in changes {
        match change {
            IndexChange::Put(id, record, labels) => rows.insert(*id, Some(Row::of(record, labels))),
            IndexChange::Delete(id) => rows.insert(*id, None),
        };
    }
    rows
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
#[path = "replica_test.rs"]
mod tests;
