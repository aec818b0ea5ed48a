//! The durable copy of an index's rows, in tantivy. It is read only at start; queries never touch it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Mutex, MutexGuard, PoisonError};

use model::base::ids::RecordId;
use model::base::known_bugs::injected;
use tantivy::directory::{Directory, DirectoryLock, INDEX_WRITER_LOCK, MmapDirectory};
use tantivy::error::DataCorruption;
use tantivy::index::{SegmentId, SegmentReader};
use tantivy::indexer::{IndexWriterOptions, NoMergePolicy, UserOperation};
use tantivy::query::AllQuery;
use tantivy::schema::{BytesOptions, FAST, Field, Schema, Value};
use tantivy::{IndexSettings, IndexWriter, TantivyDocument, TantivyError};

use crate::index::by_ids::{self, ByIds};
use crate::index::merging;
use crate::index::replica::IndexError;
use crate::index::row::Row;
use crate::tables::frozen::Tables;

/// Files of another layout are emptied, and the index is rebuilt.
const LAYOUT_VERSION: u32 = 14;
const OTHER_LAYOUT: &str = "another layout";
const ID: Field = Field::from_field_id(0);
const ROW: Field = Field::from_field_id(1);
const ID_HALVES: [Field; 2] = [Field::from_field_id(2), Field::from_field_id(3)];
/// Rows that are loaded at a time.
const LOAD_BATCH: usize = 50_000;

/// Changes since the last commit.
#[derive(Default)]
pub struct Pending {
    /// Whether all committed rows are deleted first.
    pub clears: bool,
    pub rows: BTreeMap<RecordId, PendingRow>,
}

#[derive(Default)]
pub struct PendingRow {
    /// Whether the files may hold an older version. A commit with deletes scans the ids of all rows.
    pub replaces: bool,
    pub row: Option<Row>,
}

/// An open directory.
pub struct Files {
    index: tantivy::Index,
    writer: Mutex<IndexWriter>,
    /// Whether the segments may have changed since [`Self::merge_due`] last read their list from disk.
    has_changed: AtomicBool,
    /// Why the files were emptied when they were opened, unless they only had another layout.
    pub damage: Option<String>,
}

impl Files {
    /// Opens or creates the files and calls `load`. If they are damaged or of another layout, empties them and calls it
    /// again.
    pub fn open<T>(path: &Path, load: impl Fn(Self) -> Result<T, IndexError>) -> Result<T, IndexError> {
        let failed = |source| IndexError::Directory { path: path.into(), source };
        std::fs::create_dir_all(path).map_err(failed)?;
        let map_lock_error = |error| match error {
            IndexError::Engine(TantivyError::LockFailure(..)) => IndexError::Held { place: path.display().to_string() },
            other => other,
        };
        match Self::verified(path).and_then(&load) {
            Err(error) if is_unreadable(&error) => {
                // Files that another process is merging look damaged, so never remove them without the writer lock.
                let lock = lock(path).map_err(map_lock_error)?;
                empty(path).map_err(failed)?;
                drop(lock);
                let damage = match error {
                    IndexError::Engine(TantivyError::SchemaError(_)) => None,
                    IndexError::Engine(error) => Some(error.to_string()).filter(|text| !text.contains(OTHER_LAYOUT)),
                    _ => None,
                };
                Self::verified(path).and_then(|files| load(Self { damage, ..files })).map_err(map_lock_error)
            }
            opened => opened.map_err(map_lock_error),
        }
    }

    fn verified(path: &Path) -> Result<Self, IndexError> {
        let mut schema = Schema::builder();
        schema.add_bytes_field("id", BytesOptions::default().set_stored());
        schema.add_bytes_field("row", BytesOptions::default().set_stored());
        for name in by_ids::COLUMNS {
            schema.add_u64_field(name, FAST);
        }
        let settings = IndexSettings { docstore_compress_dedicated_thread: false, ..IndexSettings::default() };
        let directory = MmapDirectory::open(path).map_err(TantivyError::from)?;
        let index = tantivy::Index::builder().schema(schema.build()).settings(settings).open_or_create(directory)?;
        // A damaged row would lose a lookout silently.
        if let Some(file) = index.validate_checksum()?.into_iter().next() {
            return Err(TantivyError::from(DataCorruption::new(file, "checksum".into())).into());
        }
        let writer = index.writer_with_options(IndexWriterOptions::builder().num_merge_threads(1).build())?;
        writer.set_merge_policy(Box::new(NoMergePolicy));
        Ok(Self { index, writer: Mutex::new(writer), has_changed: AtomicBool::new(true), damage: None })
    }

    /// Passes all rows to `take` in batches, and returns the payload of their commit.
    pub fn load(
        &self,
        mut take: impl FnMut(&[(RecordId, Row)]) -> Result<(), IndexError>,
    ) -> Result<Payload, IndexError> {
        let (meta, mut batch, mut rows) = (self.index.load_metas()?, Vec::new(), 0);
        let Some(payload) = meta.payload.filter(|text| text.split(' ').next() == Some(&version_tag())) else {
            return if meta.segments.is_empty() { Ok(Payload::default()) } else { Err(corrupt(OTHER_LAYOUT)) };
        };
        for segment in self.index.searchable_segments()? {
            let reader = SegmentReader::open(&segment)?;
            for document in
                reader.get_store_reader(1).map_err(TantivyError::from)?.iter::<TantivyDocument>(reader.alive_bitset())
            {
                let document = document?;
                let bytes = |field| document.get_first(field)?.as_bytes();
                let id = bytes(ID).and_then(|id| id.try_into().ok()).map(RecordId);
                batch.push(id.zip(bytes(ROW).and_then(Row::decode)).ok_or_else(|| corrupt("an unreadable row"))?);
                rows += 1;
                if batch.len() == LOAD_BATCH {
                    take(&std::mem::take(&mut batch))?;
                }
            }
        }
        take(&batch)?;
        Payload::read(&payload, rows)
    }

    /// Stores changes atomically. After an error they may or may not be stored.
    pub fn commit(&self, pending: &Pending, payload: &str) -> Result<(), IndexError> {
        let mut writer = self.writer();
        let written = commit(&mut writer, pending, payload);
        self.has_changed.store(true, SeqCst);
        if written.is_err() {
            writer.rollback()?;
            writer.set_merge_policy(Box::new(NoMergePolicy));
        }
        written
    }

    /// Merges the segments that are due, concurrently with commits. Returns whether there were any. One merge runs at a
    /// time.
    pub fn merge_due(&self) -> Result<bool, IndexError> {
        if !self.has_changed.swap(false, SeqCst) {
            return Ok(false);
        }
        let segments = self.index.searchable_segment_metas().inspect_err(|_| self.has_changed.store(true, SeqCst))?;
        let Some(due) = merging::to_merge_on_disk(&merging::sizes(&segments)) else { return Ok(false) };
        let due: Vec<_> = due.into_iter().map(|at| segments[at].id()).collect();
        // Tantivy keeps a segment's files while its description is in use.
        drop(segments);
        self.merge(&due).map(|()| true)
    }

    fn merge(&self, segments: &[SegmentId]) -> Result<(), IndexError> {
        let merging = self.writer().merge(segments);
        let merged = merging.wait();
        self.has_changed.store(true, SeqCst);
        Ok(merged.map(drop)?)
    }

    /// Rewrites the segments that hold deleted rows and removes their files, once for each purge number.
    pub fn expunge(&self, purge: u64) -> Result<(), IndexError> {
        // Tantivy's garbage collection skips names that begin with a dot.
        let (marker, number) = (Path::new(".expunged"), purge.to_be_bytes());
        if self.index.directory().atomic_read(marker).is_ok_and(|done| done == number) {
            return Ok(());
        }
        let segments = self.index.searchable_segment_metas()?;
        let stale: Vec<_> = segments.into_iter().filter(|it| it.has_deletes()).map(|it| it.id()).collect();
        if !stale.is_empty() {
            self.merge(&stale)?;
        }
        let collecting = self.writer().garbage_collect_files();
        collecting.wait()?;
        Ok(self.index.directory().atomic_write(marker, &number)?)
    }

    fn writer(&self) -> MutexGuard<'_, IndexWriter> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn commit(writer: &mut IndexWriter, pending: &Pending, payload: &str) -> Result<(), IndexError> {
    // A new writer gives its first operation the same number as the last commit. A concurrent merge would treat a delete
    // with that number as committed, and skip it in some segments. An empty batch consumes the number.
    writer.run(Vec::new())?;
    if pending.clears {
        // `delete_all_documents` resets tantivy's operation numbers, after which older deletes would remove newer rows.
        writer.delete_query(Box::new(AllQuery))?;
    }
    // A delete affects only the rows that were added before it.
    if let Some(replaced) = ByIds::new(pending.rows.iter().filter(|(_, row)| row.replaces).map(|(id, _)| *id)) {
        writer.delete_query(Box::new(replaced))?;
    }
    let mut operations = Vec::with_capacity(pending.rows.len());
    for (id, PendingRow { row, .. }) in &pending.rows {
        if let Some(row) = row.as_ref().map(Row::encode) {
            let mut document = TantivyDocument::with_capacity(row.len() + 48);
            document.add_bytes(ID, &id.0);
            document.add_bytes(ROW, &row);
            for (field, half) in ID_HALVES.into_iter().zip(by_ids::halves(*id)) {
                document.add_u64(field, half);
            }
            operations.push(UserOperation::Add(document));
        }
    }
    writer.run(operations)?;
    let mut commit = writer.prepare_commit()?;
    commit.set_payload(payload);
    Ok(commit.commit().map(drop)?)
}

fn corrupt(reason: &str) -> IndexError {
    TantivyError::from(DataCorruption::comment_only(reason)).into()
}

fn lock(path: &Path) -> Result<DirectoryLock, IndexError> {
    let directory = MmapDirectory::open(path).map_err(TantivyError::from)?;
    Ok(directory.acquire_lock(&INDEX_WRITER_LOCK).map_err(TantivyError::from)?)
}

/// Whether the files are at fault, so that emptying them helps, as opposed to the machine or another process.
fn is_unreadable(error: &IndexError) -> bool {
    let IndexError::Engine(error) = error else { return false };
    !matches!(error, TantivyError::LockFailure(..) | TantivyError::OpenDirectoryError(_) | TantivyError::SystemError(_))
}

/// Removes the files of a directory. The index creates no subdirectories, so those are left alone.
fn empty(path: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// The metadata of a commit, besides the versions of the layout and the tables.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Payload {
    /// The applied index that it covers.
    pub covered: u64,
    /// A replica has two indexes: one for level 4 records, and one for the rest. This is the `covered` of the other
    /// index's commit that is still current at this commit's `covered`; 0 if there is none.
    pub beside: u64,
}

impl Payload {
    /// The stored form, with the number of rows and a checksum. Tantivy does not checksum the file that holds it.
    pub fn text(self, rows: u64) -> String {
        let fields = format!("{} {} {} {rows}", version_tag(), self.covered, self.beside);
        format!("{fields} {:08x}", crc32c::crc32c(fields.as_bytes()))
    }

    /// Reads the payload of a commit in which this many rows were found.
    fn read(text: &str, rows: u64) -> Result<Self, IndexError> {
        let mut numbers = text.split(' ').skip(1).map(|field| field.parse().ok());
        let payload = numbers.next().flatten().zip(numbers.next().flatten());
        let payload = payload.map(|(covered, beside)| Self { covered, beside });
        let is_intact = |payload: &Self| payload.text(rows) == text || injected("index-position-trusted");
        payload.filter(is_intact).ok_or_else(|| corrupt("its position or its number of rows is damaged"))
    }
}

pub(crate) fn version_tag() -> String {
    format!("names/{LAYOUT_VERSION}/{}", Tables::VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_is_refused_after_any_bit_flips_or_a_row_is_lost() {
        let payload = Payload { covered: 77, beside: 55 };
        let text = payload.text(3);
        assert_eq!(Payload::read(&text, 3).ok(), Some(payload));
        assert!(Payload::read(&text, 2).is_err());
        for bit in 0..text.len() * 8 {
            let mut bytes = text.clone().into_bytes();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(Payload::read(&String::from_utf8_lossy(&bytes), 3).is_err(), "bit {bit}");
        }
    }
}
