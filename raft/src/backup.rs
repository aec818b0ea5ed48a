//! Reads a running or stopped replica for a backup: a checkpoint of its state, and the log entries after it.

use std::sync::Arc;

use model::base::codec;
use model::base::ids::GroupId;
use model::cluster::backup::{self, Digest, Mark, Tree};

use crate::machine::{Machine, Sending, State};
use crate::metrics::{GroupMetrics, Registry};
use crate::storage::{CHUNK_BYTES_MAX, Engine, Manifest, Result, StateStore, StorageError, Store, keys};
use crate::types::{StoredEntry, StoredLogId};

/// The name of the checkpoint. One left by a crash is deleted with the next snapshot.
const CHECKPOINT: &str = "backup";

impl From<StoredLogId> for Mark {
    fn from(StoredLogId { term, node, index }: StoredLogId) -> Self {
        Self { term, node, index }
    }
}

/// A state and its log.
#[derive(Clone)]
pub struct Replica {
    pub(crate) machine: Machine,
    pub(crate) log: Arc<dyn Store>,
}

/// The state at one log entry, kept until it is released.
pub struct Checkpoint {
    /// The state's description, without its files.
    pub state: backup::State,
    pub files: Manifest,
    store: Arc<dyn StateStore>,
    /// Keeps the checkpoint from being deleted.
    _sending: Sending,
}

/// Consecutive log entries.
pub struct Segment {
    /// Each entry in its stored form, prefixed by a four-byte length.
    pub bytes: Vec<u8>,
    pub end: Mark,
}

/// The state machine of a group whose replica does not run.
pub(crate) fn stopped(engine: &Arc<dyn Engine>, group: GroupId) -> Result<Machine> {
    let metrics = GroupMetrics::new(&Registry::default()).map_err(|error| StorageError::Snapshot(error.to_string()))?;
    Machine::open(group, engine.clone(), metrics)
}

impl Replica {
    /// Opens a replica of a stopped node.
    pub fn stopped(engine: &Arc<dyn Engine>, log: Arc<dyn Store>, group: GroupId) -> Result<Self> {
        Ok(Self { machine: stopped(engine, group)?, log })
    }

    /// Its group.
    pub fn group(&self) -> GroupId {
        self.machine.group()
    }

    /// Reads its state at one moment.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> Result<T>) -> Result<T> {
        self.refuse_mirror()?;
        let result = self.machine.read(read);
        self.refuse_mirror().and(result)
    }

    /// A replica can move away at any time. Reads then go to a mirror, and the replica's store is wiped.
    fn refuse_mirror(&self) -> Result<()> {
        match self.machine.serving_mirror() {
            Some(_) => Err(StorageError::Snapshot(format!("the replica of {} has left this node", self.group()))),
            None if self.machine.reads_replaced() => {
                Err(StorageError::Snapshot(format!("the replica of {} waits for its search index", self.group())))
            }
            None => Ok(()),
        }
    }

    /// The last applied entry and, for an audit group, the audit tree at that entry.
    pub fn applied(&self) -> Result<(Option<Mark>, Option<Tree>)> {
        let is_audit = matches!(self.group(), GroupId::Audit(_));
        self.read(|state| Ok((state.position()?.applied.map(Mark::from), is_audit.then(|| tree(state)).transpose()?)))
    }

    /// Takes a checkpoint. Only one can exist at a time.
    pub async fn checkpoint(&self) -> Result<Checkpoint> {
        let (store, guard) = (self.machine.store().clone(), self.machine.sending(CHECKPOINT));
        let position = self.machine.checkpoint(CHECKPOINT).await?;
        if let Err(error) = self.refuse_mirror() {
            store.remove_checkpoint(CHECKPOINT).await?;
            return Err(error);
        }
        let state = backup::State { at: position.applied.map(Mark::from), time: position.time, files: Vec::new() };
        Ok(Checkpoint { state, files: store.manifest(CHECKPOINT).await?, store, _sending: guard })
    }

    /// About one MiB of entries after `after`, or from the start, up to index `upto`. None if the log does not have
    /// that entry.
    pub fn segment(&self, after: Option<Mark>, upto: u64) -> Result<Option<Segment>> {
        let (group, mut bytes, mut end, mut damage) = (self.group(), Vec::new(), after, None);
        let from = keys::entry(group, after.map_or(0, |after| after.index + 1));
        self.log.scan(&from, &keys::entry(group, upto.saturating_add(1)), &mut |_, row| {
            let Ok(entry) = codec::decode::<StoredEntry>(row).map_err(|error| damage = Some(error)) else {
                return false;
            };
            let mark = Mark::from(entry.id);
            // An installed snapshot may be followed by entries from an earlier leader.
            if !end.map_or(mark.index <= 1, |end| mark.index == end.index + 1 && mark > end) {
                return false;
            }
            bytes.extend((row.len() as u32).to_be_bytes());
            bytes.extend_from_slice(row);
            end = Some(mark);
            bytes.len() < CHUNK_BYTES_MAX
        })?;
        match damage {
            Some(error) => Err(StorageError::of_codec(format!("the log of {group}"), error)),
            None => Ok(end.filter(|_| !bytes.is_empty()).map(|end| Segment { bytes, end })),
        }
    }
}

impl Checkpoint {
    /// Reads up to one MiB of a checkpoint file.
    pub fn chunk(&self, file: &str, offset: u64) -> Result<Vec<u8>> {
        self.store.read_chunk(CHECKPOINT, file, offset)
    }

    /// Frees the checkpoint's disk space.
    pub async fn release(&self) -> Result<()> {
        self.store.remove_checkpoint(CHECKPOINT).await
    }
}

/// The current tree of an audit log.
pub fn tree(state: State<'_>) -> Result<Tree> {
    let size = state.shards()?.size();
    Ok(Tree { size, root: Digest(state.root_at(size)?.unwrap_or_default()) })
}

/// Splits a segment into its stored entries. None if it is malformed.
pub(crate) fn entries(mut segment: &[u8]) -> Option<Vec<&[u8]>> {
    let mut entries = Vec::new();
    while !segment.is_empty() {
        let (length, rest) = segment.split_first_chunk()?;
        let (entry, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        entries.push(entry);
        segment = rest;
    }
    Some(entries)
}
