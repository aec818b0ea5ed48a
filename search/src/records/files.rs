//! The tantivy files of a record index. A writer exists only during a commit or a merge, so an idle index has no thread.

use std::path::Path;
use std::sync::Arc;

use model::base::ids::{RecordId, SlotId};
use tantivy::directory::MmapDirectory;
use tantivy::error::DataCorruption;
use tantivy::index::{SegmentId, SegmentReader};
use tantivy::indexer::{IndexWriterOptions, NoMergePolicy};
use tantivy::schema::{BytesOptions, FAST, Field, NumericOptions, Schema};
use tantivy::{IndexSettings, IndexWriter, TantivyDocument, TantivyError, Term};

use super::Entry;
use crate::index::replica::{IndexError, Place};
use crate::index::{by_ids, labelled, merging};
use crate::tables::frozen::Tables;

/// Files of another layout are deleted, and the index is rebuilt.
const LAYOUT_VERSION: u32 = 2;
/// Segments of this size are merged no further, so that no merge blocks indexing for long.
const FULL_SEGMENT: u32 = 1 << 18;

pub(super) const KEYS: Field = Field::from_field_id(0);
const ID: Field = Field::from_field_id(1);
const SLOT: Field = Field::from_field_id(2);
const ID_HALVES: [Field; 2] = [Field::from_field_id(3), Field::from_field_id(4)];
const CREATED: Field = Field::from_field_id(5);
const AUDIENCE: Field = Field::from_field_id(6);
pub(super) const CREATED_COLUMN: &str = "created";
/// The kind's code, a space and the labels.
pub(super) const AUDIENCE_COLUMN: &str = "audience";

/// Changes that are committed together: first the deletions, then the entries.
#[derive(Debug, Default)]
pub struct Batch {
    pub cleared: Vec<SlotId>,
    pub deleted: Vec<RecordId>,
    pub added: Vec<Entry>,
}

impl Batch {
    pub fn is_empty(&self) -> bool {
        self.cleared.is_empty() && self.deleted.is_empty() && self.added.is_empty()
    }
}

/// An index as of one commit.
#[derive(Clone, Default)]
pub struct Snapshot {
    pub(super) segments: Arc<[SegmentReader]>,
}

impl Snapshot {
    /// The number of entries.
    pub fn entries(&self) -> u64 {
        self.segments.iter().map(|segment| u64::from(segment.num_docs())).sum()
    }
}

/// The record index of one replica.
pub struct RecordIndex {
    index: tantivy::Index,
    snapshot: Snapshot,
    checkpoint: String,
}

impl RecordIndex {
    /// Opens or creates an index. Unusable files are deleted; the cause is returned unless they only had another layout.
    pub fn open(place: &Place) -> Result<(Self, Option<String>), IndexError> {
        let Place::Directory(path) = place else { return Ok((Self::of(builder().create_in_ram()?)?, None)) };
        let error = match Self::verified(path) {
            Err(IndexError::Engine(error)) if !matches!(error, TantivyError::OpenDirectoryError(_)) => error,
            opened => return opened.map(|index| (index, None)),
        };
        std::fs::remove_dir_all(path).map_err(|source| IndexError::Directory { path: path.clone(), source })?;
        let damage = (!matches!(error, TantivyError::SchemaError(_))).then(|| error.to_string());
        Ok((Self::verified(path)?, damage))
    }

    fn verified(path: &Path) -> Result<Self, IndexError> {
        std::fs::create_dir_all(path).map_err(|source| IndexError::Directory { path: path.into(), source })?;
        let index = builder().open_or_create(MmapDirectory::open(path).map_err(TantivyError::from)?)?;
        if let Some(file) = index.validate_checksum()?.into_iter().next() {
            return Err(TantivyError::from(DataCorruption::new(file, "checksum".into())).into());
        }
        Self::of(index)
    }

    fn of(index: tantivy::Index) -> Result<Self, IndexError> {
        let payload = index.load_metas()?.payload.unwrap_or_else(version_tag);
        let other_layout = || TantivyError::SchemaError("another layout".into());
        let checkpoint = payload.strip_prefix(&version_tag()).ok_or_else(other_layout)?.to_string();
        let mut opened = Self { index, snapshot: Snapshot::default(), checkpoint };
        opened.reload()?;
        Ok(opened)
    }

    /// The last commit.
    pub fn snapshot(&self) -> Snapshot {
        self.snapshot.clone()
    }

    /// What was stored with the last commit; empty before the first.
    pub fn checkpoint(&self) -> &str {
        &self.checkpoint
    }

    /// Stores changes and a checkpoint atomically. After an error, open the index again.
    pub fn commit(&mut self, batch: &Batch, checkpoint: String) -> Result<(), IndexError> {
        let mut writer = self.writer()?;
        // A new writer gives its first operation the same number as the last commit. An empty batch consumes that number.
        writer.run(Vec::new())?;
        for slot in &batch.cleared {
            writer.delete_term(Term::from_field_u64(SLOT, slot.0.into()));
        }
        for id in &batch.deleted {
            writer.delete_term(Term::from_field_bytes(ID, &id.0));
        }
        for entry in &batch.added {
            writer.add_document(document(entry))?;
        }
        let mut commit = writer.prepare_commit()?;
        commit.set_payload(&format!("{}{checkpoint}", version_tag()));
        commit.commit()?;
        self.checkpoint = checkpoint;
        self.finish(writer)
    }

    /// Merges segments, if any are due. Returns whether it did.
    pub fn merge_due(&mut self) -> Result<bool, IndexError> {
        let mut segments = Vec::from_iter(self.snapshot.segments.iter());
        segments.retain(|it| it.max_doc() < FULL_SEGMENT || it.num_deleted_docs() >= it.max_doc() / 3);
        let sizes = Vec::from_iter(segments.iter().map(|it| (it.max_doc(), it.num_deleted_docs())));
        let due = merging::to_merge_on_disk(&sizes).unwrap_or_default();
        self.merge(&Vec::from_iter(due.into_iter().map(|at| segments[at].segment_id())))
    }

    /// Rewrites one segment whose files still hold deleted entries. Returns false if there is none.
    pub fn expunge_some(&mut self) -> Result<bool, IndexError> {
        let stale = self.snapshot.segments.iter().find(|it| it.has_deletes()).map(SegmentReader::segment_id);
        self.merge(stale.as_slice())
    }

    fn merge(&mut self, segments: &[SegmentId]) -> Result<bool, IndexError> {
        if segments.is_empty() {
            return Ok(false);
        }
        let mut writer = self.writer()?;
        writer.merge(segments).wait()?;
        self.finish(writer).map(|()| true)
    }

    fn writer(&self) -> Result<IndexWriter, IndexError> {
        let writer = self.index.writer_with_options(IndexWriterOptions::builder().num_merge_threads(1).build())?;
        writer.set_merge_policy(Box::new(NoMergePolicy));
        Ok(writer)
    }

    /// Deletes the files that were replaced. Searches that are under way keep them open.
    fn finish(&mut self, writer: IndexWriter) -> Result<(), IndexError> {
        writer.garbage_collect_files().wait()?;
        writer.wait_merging_threads()?;
        self.reload()
    }

    fn reload(&mut self) -> Result<(), IndexError> {
        let mut segments = Vec::new();
        for segment in self.index.searchable_segments()? {
            let version = (segment.id(), segment.meta().delete_opstamp());
            let known = self.snapshot.segments.iter().find(|it| (it.segment_id(), it.delete_opstamp()) == version);
            segments.push(known.cloned().map_or_else(|| SegmentReader::open(&segment), Ok)?);
        }
        self.snapshot = Snapshot { segments: segments.into() };
        Ok(())
    }
}

fn builder() -> tantivy::IndexBuilder {
    let mut schema = Schema::builder();
    schema.add_u64_field("keys", NumericOptions::default().set_indexed());
    schema.add_bytes_field("id", BytesOptions::default().set_indexed());
    schema.add_u64_field("slot", NumericOptions::default().set_indexed());
    for name in by_ids::COLUMNS {
        schema.add_u64_field(name, FAST);
    }
    schema.add_u64_field(CREATED_COLUMN, FAST);
    schema.add_text_field(AUDIENCE_COLUMN, FAST);
    let settings = IndexSettings { docstore_compress_dedicated_thread: false, ..IndexSettings::default() };
    tantivy::Index::builder().schema(schema.build()).settings(settings)
}

fn document(Entry { id, kind, labels, list, created, keys }: &Entry) -> TantivyDocument {
    let mut document = TantivyDocument::with_capacity(8 * keys.len() + 128);
    keys.iter().for_each(|key| document.add_u64(KEYS, *key));
    document.add_bytes(ID, &id.0);
    document.add_u64(SLOT, id.slot().0.into());
    for (field, half) in ID_HALVES.into_iter().zip(by_ids::halves(*id)) {
        document.add_u64(field, half);
    }
    document.add_u64(CREATED, created.0);
    let list = list.as_ref().map(|list| format!(":{list}")).unwrap_or_default();
    document.add_text(AUDIENCE, format!("{}{list} {}", kind.code(), labelled::written(labels)));
    document
}

fn version_tag() -> String {
    format!("records/{LAYOUT_VERSION}/{} ", Tables::VERSION)
}
