//! The index of one replica: from keys to record ids, on tantivy. A cache of the records: what it cannot read it empties, and
//! its owner feeds it again from `covered()`.
//!
//! Assumes one writer of the place at a time (a lock file sees to it). Answers depend on the records alone and never on
//! segments: exact look-ups, no relevance, ids in order. Nor do they depend on records that the asker may not see: each is
//! judged by itself, and who is hidden is left out before. A [`View`] joins what is searched with what it covers.
//!
//! Changes are searched from when they are taken ([`Index::take`]), which touches no file, and outlast the process from when they are
//! committed ([`Index::write`]).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use model::access::labels::Labels;
use model::ids::RecordId;
use tantivy::directory::{Directory, DirectoryLock, INDEX_WRITER_LOCK, MmapDirectory};
use tantivy::error::DataCorruption;
use tantivy::index::SegmentId;
use tantivy::indexer::NoMergePolicy;
use tantivy::query::AllQuery;
use tantivy::{IndexReader, IndexWriter, ReloadPolicy, Searcher, TantivyError};

use crate::candidate::{Candidate, Met};
use crate::dictionary::Dictionary;
use crate::labelled::Sought;
use crate::layout::{Fields, Payload, Row};
use crate::lookup::Lookup;
use crate::merging;
use crate::prepared::{PreparedQuery, PreparedRecord};
use crate::segment::{self, Segment};
use crate::tables::Tables;
use crate::young::{Rows, Young};

/// Memory of the writer, the least that tantivy takes for a thread with some room.
const WRITER_BYTES: usize = 20_000_000;

/// Where an index lives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// A directory that is the index's own: what cannot be read there is removed.
    Directory(PathBuf),
    /// Memory, for tests and simulation.
    Memory,
}

/// Why the index could not do it.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// Another index has the directory open.
    #[error("another process or index holds {place}")]
    Held { place: String },
    /// The directory cannot be made, read or emptied.
    #[error("cannot use {}", path.display())]
    Directory { path: PathBuf, source: std::io::Error },
    /// tantivy failed; the last commit still stands.
    #[error("the index failed")]
    Engine(#[from] TantivyError),
    /// Nobody waited for the answer any more.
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
    /// The record is out of force or gone.
    Delete(RecordId),
}

/// What is searched: the state of one commit with what was taken since, and the applied index that they cover.
#[derive(Clone)]
pub struct View {
    tables: Arc<Tables>,
    dictionary: Arc<RwLock<Dictionary>>,
    searcher: Searcher,
    segments: BTreeMap<SegmentId, Arc<Segment>>,
    young: Arc<Young>,
    fields: Fields,
    covered: u64,
}

/// The index of one replica.
pub struct Index {
    fields: Fields,
    reader: IndexReader,
    writer: Mutex<IndexWriter>,
    view: RwLock<View>,
    /// Of the last commit; nothing while it is not sure that the view shows it.
    committed: Mutex<Payload>,
}

impl Index {
    /// Opens or makes an index. One that cannot be read, or is of another layout or tables, is emptied and covers 0.
    pub fn open(place: Place, tables: Arc<Tables>) -> Result<Self, IndexError> {
        match &place {
            Place::Memory => Self::start(tantivy::Index::create_in_ram(Fields::schema().0), tables),
            Place::Directory(path) => {
                let failed = |source| IndexError::Directory { path: path.clone(), source };
                std::fs::create_dir_all(path).map_err(failed)?;
                let held = |error| match error {
                    IndexError::Engine(TantivyError::LockFailure(..)) => {
                        IndexError::Held { place: path.display().to_string() }
                    }
                    other => other,
                };
                match open_directory(path).and_then(|index| Self::start(index, tables.clone())) {
                    Ok(index) => Ok(index),
                    Err(error) if is_unreadable(&error) => {
                        // Files that another process is just merging look damaged: never remove them without its lock.
                        let lock = lock(path).map_err(held)?;
                        empty(path).map_err(failed)?;
                        drop(lock);
                        open_directory(path).and_then(|index| Self::start(index, tables)).map_err(held)
                    }
                    Err(error) => Err(held(error)),
                }
            }
        }
    }

    fn start(index: tantivy::Index, tables: Arc<Tables>) -> Result<Self, IndexError> {
        let (_, fields) = Fields::schema();
        let writer: IndexWriter = index.writer_with_num_threads(1, WRITER_BYTES)?;
        writer.set_merge_policy(Box::new(NoMergePolicy));
        let payload = index.load_metas()?.payload.as_deref().and_then(Payload::read);
        let reader = index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()?;
        let mut view = View {
            tables,
            dictionary: Arc::default(),
            searcher: reader.searcher(),
            segments: BTreeMap::new(),
            young: Arc::default(),
            fields,
            covered: payload.unwrap_or_default().covered,
        };
        if payload.is_some() {
            view.open_segments()?;
        }
        let committed = Mutex::new(payload.unwrap_or_default());
        let opened = Self { fields, reader, writer: Mutex::new(writer), view: RwLock::new(view), committed };
        if payload.is_none() && opened.view().searcher.num_docs() > 0 {
            opened.clear()?;
        }
        Ok(opened)
    }

    /// The applied index that what is searched covers.
    pub fn covered(&self) -> u64 {
        self.view().covered
    }

    /// What is searched now. Take it before asking the queue for what it does not cover.
    pub fn view(&self) -> View {
        self.view.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The records to score, those first that may score highest, by id among equals.
    pub fn candidates(&self, query: &PreparedQuery, sought: Sought<'_>) -> Result<Vec<Candidate>, IndexError> {
        self.view().candidates(query, sought, &|| true)
    }

    /// Makes changes, in order, and shows them as covering an applied index; a restart knows nothing of it. Each call costs by all that
    /// was taken since the last commit, so write after some thousand. An index whose last commit covers nothing is written at once.
    pub fn take(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        let writer = self.writer();
        // After a write that failed, the files may hold records that the view does not know of, and so would not delete.
        if self.last_commit().covered == 0 {
            drop(writer);
            return self.write(changes, covered);
        }
        let view = self.view();
        let is_committed = |id| segment::holds(&view.searcher, self.fields, id);
        let young = view.young.with(rows(changes), is_committed, (&view.dictionary, &view.tables))?;
        self.replace(View { young: Arc::new(young), covered, ..view });
        Ok(())
    }

    /// Makes changes, in order, and commits them with all that was taken as covering an applied index; then merges what is due and shows it all.
    pub fn write(&self, changes: &[IndexChange], covered: u64) -> Result<(), IndexError> {
        self.write_as(changes, Payload { covered, beside: 0 })
    }

    /// The same, with all that the commit is to say.
    pub(crate) fn write_as(&self, changes: &[IndexChange], payload: Payload) -> Result<(), IndexError> {
        let mut writer = self.writer();
        *self.committed() = Payload::default();
        let written = self.stage(&writer, changes).and_then(|()| commit(&mut writer, payload));
        if written.is_err() {
            // What was staged must not slip into the next commit. The writer is another one then.
            writer.rollback()?;
            writer.set_merge_policy(Box::new(NoMergePolicy));
        }
        written?;
        // Shown before merging, which may take long and changes no answer.
        self.show(payload.covered)?;
        *self.committed() = payload;
        if merge(&mut writer)? {
            self.show(payload.covered)?;
        }
        Ok(())
    }

    /// Rewrites the segments that hold deleted records and removes their files, once for each purge number.
    pub(crate) fn expunge(&self, purge: u64) -> Result<(), IndexError> {
        if self.is_touched_by(&[])? {
            self.write_as(&[], Payload { covered: self.covered(), ..self.last_commit() })?;
        }
        // Tantivy's garbage collection skips names that begin with a dot.
        let (marker, number, mut writer) = (Path::new(".expunged"), purge.to_be_bytes(), self.writer());
        if writer.index().directory().atomic_read(marker).is_ok_and(|done| done == number) {
            return Ok(());
        }
        let segments = writer.index().searchable_segment_metas()?;
        let stale: Vec<_> = segments.into_iter().filter(|it| it.has_deletes()).map(|it| it.id()).collect();
        if !stale.is_empty() {
            writer.merge(&stale).wait()?;
            self.show(self.covered())?;
        }
        writer.garbage_collect_files().wait()?;
        Ok(writer.index().directory().atomic_write(marker, &number)?)
    }

    /// What the last commit says; nothing if there was none, or a write has failed since.
    pub(crate) fn last_commit(&self) -> Payload {
        *self.committed()
    }

    /// Whether a commit with these changes may differ from the last one: some were taken, or they put a record, or delete one that it holds.
    pub(crate) fn is_touched_by(&self, changes: &[IndexChange]) -> Result<bool, IndexError> {
        let View { searcher, young, .. } = self.view();
        for change in changes {
            match change {
                IndexChange::Delete(id) if !segment::holds(&searcher, self.fields, *id)? => {}
                _ => return Ok(true),
            }
        }
        Ok(!young.rows.is_empty())
    }

    /// Takes note that nothing changed up to an applied index. The next commit makes it durable; until then a restart knows
    /// the older one, which is right as well.
    pub fn unchanged_to(&self, covered: u64) {
        let mut view = self.view.write().unwrap_or_else(PoisonError::into_inner);
        view.covered = view.covered.max(covered);
    }

    /// Removes every record; nothing is covered then.
    pub fn clear(&self) -> Result<(), IndexError> {
        let mut writer = self.writer();
        // First of all: should it fail midway, what is staged removes all that the next commit does not put in again.
        self.replace(View { young: Arc::default(), covered: 0, ..self.view() });
        *self.committed() = Payload::default();
        // Not `delete_all_documents`: it turns back the numbers by which tantivy orders operations, and deletes of before that no
        // segment has met yet would then be later than what is put in next, and delete it.
        writer.delete_query(Box::new(AllQuery))?;
        commit(&mut writer, Payload::default())?;
        self.show(0)
    }

    fn stage(&self, writer: &IndexWriter, changes: &[IndexChange]) -> Result<(), IndexError> {
        let mut all = self.view().young.rows.clone();
        all.extend(rows(changes));
        for (id, row) in all {
            writer.delete_term(self.fields.id_term(id));
            if let Some(row) = row {
                writer.add_document(self.fields.document(&row))?;
            }
        }
        Ok(())
    }

    /// Shows the last commit, which holds all that was young.
    fn show(&self, covered: u64) -> Result<(), IndexError> {
        self.reader.reload()?;
        let mut view = View { searcher: self.reader.searcher(), young: Arc::default(), covered, ..self.view() };
        view.open_segments()?;
        self.replace(view);
        Ok(())
    }

    fn replace(&self, view: View) {
        let before = std::mem::replace(&mut *self.view.write().unwrap_or_else(PoisonError::into_inner), view);
        // Not under the lock: segments that were merged are unmapped here, and every question would wait for that.
        drop(before);
    }

    fn committed(&self) -> MutexGuard<'_, Payload> {
        self.committed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    // A panic of another writer leaves at worst staged changes, which the next commit's owner replays anyway.
    fn writer(&self) -> MutexGuard<'_, IndexWriter> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl View {
    /// The applied index that this view covers.
    pub fn covered(&self) -> u64 {
        self.covered
    }

    /// How many records it holds.
    pub fn records(&self) -> u64 {
        self.searcher.num_docs() - self.young.replaced + self.young.records()
    }

    /// In how many segments those lie that are committed.
    pub fn segments(&self) -> usize {
        self.searcher.segment_readers().len()
    }

    /// The records to score of those that are sought, those first that may score highest, by id among equals. `waits` is asked
    /// again and again; when it says no, the rest is left ([`IndexError::GivenUp`]).
    pub fn candidates(
        &self,
        query: &PreparedQuery,
        sought: Sought<'_>,
        waits: &dyn Fn() -> bool,
    ) -> Result<Vec<Candidate>, IndexError> {
        Ok(self.look_up(query, (sought, false), waits)?.shown)
    }

    /// The same, and what is hidden from whoever asks beside it.
    pub fn met(&self, query: &PreparedQuery, sought: Sought<'_>, waits: &dyn Fn() -> bool) -> Result<Met, IndexError> {
        self.look_up(query, (sought, true), waits)
    }

    fn look_up(
        &self,
        query: &PreparedQuery,
        (sought, with_hidden): (Sought<'_>, bool),
        waits: &dyn Fn() -> bool,
    ) -> Result<Met, IndexError> {
        let dictionary = self.dictionary.read().unwrap_or_else(PoisonError::into_inner);
        let Self { searcher, segments, young, tables, .. } = self;
        let lookup = Lookup { dictionary: &dictionary, searcher, segments, young, tables, waits };
        lookup.met(query, sought, with_hidden)
    }

    fn open_segments(&mut self) -> Result<(), IndexError> {
        let Self { searcher, segments, fields, dictionary, tables, .. } = self;
        self.segments = segment::of_searcher(searcher, segments, *fields, dictionary, tables)?;
        Ok(())
    }
}

/// Of each record the last change counts.
fn rows(changes: &[IndexChange]) -> Rows {
    let mut rows = Rows::new();
    for change in changes {
        match change {
            IndexChange::Put(id, record, labels) => rows.insert(*id, Some(Arc::new(Row::of(*id, record, labels)))),
            IndexChange::Delete(id) => rows.insert(*id, None),
        };
    }
    rows
}

fn commit(writer: &mut IndexWriter, payload: Payload) -> Result<(), IndexError> {
    let mut commit = writer.prepare_commit()?;
    commit.set_payload(&payload.text());
    commit.commit()?;
    Ok(())
}

/// Merges until nothing is due; says whether anything was.
fn merge(writer: &mut IndexWriter) -> Result<bool, IndexError> {
    let mut merged = false;
    loop {
        let metas = writer.index().searchable_segment_metas()?;
        let Some(due) = merging::to_merge(&merging::sizes(&metas)) else { return Ok(merged) };
        let ids: Vec<_> = due.into_iter().map(|at| metas[at].id()).collect();
        writer.merge(&ids).wait()?;
        merged = true;
    }
}

fn open_directory(path: &Path) -> Result<tantivy::Index, IndexError> {
    let directory = MmapDirectory::open(path).map_err(TantivyError::from)?;
    let index = tantivy::Index::open_or_create(directory, Fields::schema().0)?;
    // A damaged posting list would lose lookouts silently; reading the files once is the price of knowing.
    match index.validate_checksum()?.into_iter().next() {
        None => Ok(index),
        Some(file) => Err(TantivyError::from(DataCorruption::new(file, "checksum".into())).into()),
    }
}

fn lock(path: &Path) -> Result<DirectoryLock, IndexError> {
    let directory = MmapDirectory::open(path).map_err(TantivyError::from)?;
    Ok(directory.acquire_lock(&INDEX_WRITER_LOCK).map_err(TantivyError::from)?)
}

/// Whether the files are at fault, so that emptying helps, and not the machine or another process.
fn is_unreadable(error: &IndexError) -> bool {
    let IndexError::Engine(error) = error else { return false };
    !matches!(error, TantivyError::LockFailure(..) | TantivyError::OpenDirectoryError(_) | TantivyError::SystemError(_))
}

/// Removes the files of a directory; folders are never ours.
fn empty(path: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
#[path = "index_test.rs"]
mod tests;
