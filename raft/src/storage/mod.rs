//! A minimal storage interface: ordered keys, atomic batches, sync, and checkpoints that are transferred as files.
//!
//! Two engines implement it: RocksDB, and an in-memory one that loses unsynced data in a crash. One conformance suite
//! (`conformance`) runs on both, so what holds in the simulation holds on disk.

mod cached;
#[doc(hidden)]
pub mod checked;
pub mod conformance;
#[cfg(feature = "rocksdb")]
mod digests;
#[cfg(feature = "rocksdb")]
mod files;
pub mod memory;
#[cfg(feature = "rocksdb")]
mod origin;
#[cfg(feature = "rocksdb")]
pub mod rocks;
#[cfg(feature = "rocksdb")]
mod synced;

use std::sync::Arc;

use model::base::ids::GroupId;
pub use model::storage::{Batch, Before, Op, REMEDY_DAMAGED, Reader, Result, StorageError, Visit, after_prefix, keys};
use proto::transport::BoxFuture;

pub(crate) use self::cached::CachedStore;

/// What to do about a damaged store that the node rebuilds by itself.
#[doc(hidden)]
pub const REMEDY_RESTART: &str = "restart the node, which then rebuilds this store";

/// A store of one group that can be rebuilt alone.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    State,
    /// Both of the stores (sides) that a mirror alternates between.
    Mirror,
}

impl Part {
    pub const ALL: [Self; 2] = [Self::State, Self::Mirror];

    /// Its name in files, logs and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::Mirror => "mirror",
        }
    }
}

/// The file that reveals whether a data directory is a copy.
pub(crate) const ORIGIN_FILE: &str = "ORIGIN";
/// The maximum number of rows that a [`deletion`] deletes individually.
const DELETED_SINGLY_MAX: usize = 4_096;

/// A batch that deletes the rows in `from..to`, which must have no concurrent writers. Rows are deleted by key unless
/// there are very many, because after each range deletion readers wait while RocksDB sorts all unflushed ones (decision
/// 66).
pub(crate) fn deletion(store: &dyn Reader, from: Vec<u8>, to: Vec<u8>) -> Result<Batch> {
    let mut singly = Vec::new();
    store.scan(&from, &to, &mut |key, _| {
        singly.push(Op::Delete(key.to_vec()));
        singly.len() <= DELETED_SINGLY_MAX
    })?;
    Ok(if singly.len() <= DELETED_SINGLY_MAX { singly } else { vec![Op::DeleteRange(from, to)] })
}

/// Syncs a store on the calling thread.
#[doc(hidden)]
pub trait BlockingSync: Send {
    /// Like [`Store::sync`].
    fn sync(&mut self) -> Result<()>;
}

/// A store of ordered keys.
pub trait Store: Reader + 'static {
    /// Makes a batch visible at once. It survives a crash when `sync` (of a log) or `flush` (of a state) came after it.
    fn write(&self, batch: Batch) -> Result<()>;
    /// Returns when everything written before is durable (fdatasync).
    fn sync(&self) -> BoxFuture<'_, Result<()>>;
    /// Present if a sync blocks a thread. A frequent caller can then keep its own thread for that.
    #[doc(hidden)]
    fn blocking_sync(&self) -> Option<Box<dyn BlockingSync>> {
        None
    }
    /// Rewrites the store's files without the rows that were deleted. A store without files has nothing to do.
    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }
    /// The same for the files that can hold keys with these prefixes, which are in order.
    #[doc(hidden)]
    fn compact_prefixes(&self, _prefixes: Vec<Vec<u8>>) -> BoxFuture<'_, Result<()>> {
        self.compact()
    }
    /// The approximate size of its live files and write buffers. 0 for a store without files.
    fn live_bytes(&self) -> u64 {
        0
    }
    /// Whether it is known without a read that no key has this prefix.
    #[doc(hidden)]
    fn lacks(&self, _prefix: &[u8]) -> bool {
        false
    }
    /// The value of a row, if it is known without a read that the store has it now.
    #[doc(hidden)]
    fn remembered(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.known_row(key)?
    }
    /// What a read of a key would return now, if that is known without a read. `Some(None)`: there is no such row.
    #[doc(hidden)]
    fn known_row(&self, _key: &[u8]) -> Option<Option<Vec<u8>>> {
        None
    }
    /// Reads a consistent snapshot of the store, unaffected by concurrent writes.
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()>;
}

/// A file of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotFile {
    pub name: String,
    pub length: u64,
    pub sha256: [u8; 32],
}

/// The files of a snapshot, in order of name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Manifest {
    pub files: Vec<SnapshotFile>,
}

impl Manifest {
    /// Identifies the content: the SHA-256 of the names, lengths and digests.
    pub fn digest(&self) -> [u8; 32] {
        use sha2::{Digest, Sha256};
        let mut hash = Sha256::new();
        for file in &self.files {
            hash.update((file.name.len() as u64).to_be_bytes());
            hash.update(file.name.as_bytes());
            hash.update(file.length.to_be_bytes());
            hash.update(file.sha256);
        }
        hash.finalize().into()
    }

    /// Rejects names that escape the directory, duplicates and excessive file counts.
    pub fn check(&self) -> Result<()> {
        let bad = |reason: String| Err(StorageError::Snapshot(reason));
        if self.files.is_empty() || self.files.len() > SNAPSHOT_FILES_MAX {
            return bad(format!("{} files, 1 to {SNAPSHOT_FILES_MAX} are allowed", self.files.len()));
        }
        for pair in self.files.windows(2) {
            if pair[0].name >= pair[1].name {
                return bad("file names are not in order".into());
            }
        }
        let plain = |name: &str| {
            !name.is_empty()
                && name.len() <= 128
                && !name.starts_with('.')
                && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
        };
        match self.files.iter().find(|file| !plain(&file.name)) {
            Some(file) => bad(format!("file name {:?}", file.name)),
            None => Ok(()),
        }
    }
}

/// The maximum number of files in a snapshot.
pub const SNAPSHOT_FILES_MAX: usize = 100_000;
/// The maximum size of one chunk of a snapshot file.
pub const CHUNK_BYTES_MAX: usize = 1024 * 1024;
/// The MiB of cache and write buffers on the smallest machine. It is enough for lists with tens of thousands of
/// entries.
pub const MEMORY_DEFAULT_MIB: u32 = 48;

/// A validation of a received state.
pub type Check = Arc<dyn Fn(&dyn Reader) -> Result<()> + Send + Sync>;

/// The state of one group replica, with its snapshots.
pub trait StateStore: Store {
    /// Durably takes a named checkpoint, replacing any with the same name.
    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>>;
    /// The names of the existing checkpoints, sorted.
    fn checkpoints(&self) -> Result<Vec<String>>;
    /// Drops a checkpoint.
    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>>;
    /// Each checkpoint's name, with the bytes of its files that compactions have since replaced in the state. Empty for
    /// an engine without shared files.
    #[doc(hidden)]
    fn replaced_bytes(&self) -> BoxFuture<'_, Result<Vec<(String, u64)>>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }
    /// Lengths and digests of a checkpoint's files.
    fn manifest<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Manifest>>;
    /// Part of a checkpoint's file.
    fn read_chunk(&self, name: &str, file: &str, offset: u64) -> Result<Vec<u8>>;
    /// The bytes already received of each file, in manifest order. This lets an interrupted transfer resume, and reuses
    /// identical files from an earlier one.
    fn received<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<Vec<u64>>>;
    /// Stores the next bytes of a file in the manifest.
    fn receive(&self, manifest: &Manifest, file: usize, offset: u64, bytes: &[u8]) -> Result<()>;
    /// Verifies the received files against the manifest, and validates them with `check`. Complete but corrupt files
    /// are deleted, so that they are fetched again.
    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>>;
    /// Atomically replaces the state with the received one. Fails if it does not match the manifest.
    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>>;
    /// The present rows, which stay readable after [`Self::install`]. Nothing may be written between this call and the
    /// installation, nor to the result. None if the engine cannot keep them.
    #[doc(hidden)]
    fn retain(&self) -> Option<Arc<dyn Store>> {
        None
    }
}

/// Opens the stores of one node.
pub trait Engine: Send + Sync + 'static {
    /// Logs and votes of all groups.
    fn log(&self) -> Result<Arc<dyn Store>>;
    /// The state of one group.
    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>>;
    /// One of a group's stores for mirrors: sides 0 and 1 hold copies, and 2 the journal. Like the log, it is durable after `sync`.
    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        let (place, reason) = (self.place(), format!("this engine cannot store side {side} of {group}"));
        Err(StorageError::Broken { what: "opening a mirror", place, reason, remedy: "use full replication" })
    }
    /// Deletes the folders of a removed group, none of whose stores is open.
    fn remove_group(&self, _group: GroupId) -> Result<()> {
        Ok(())
    }
    /// Durably moves a closed store aside, replacing any copy that was set aside before. The store then opens empty.
    #[doc(hidden)]
    fn set_aside(&self, group: GroupId, part: Part) -> Result<()> {
        let (place, reason) = (self.place(), format!("this engine cannot replace the {} of {group}", part.name()));
        Err(StorageError::Broken { what: "setting a store aside", place, reason, remedy: REMEDY_DAMAGED })
    }
    /// Deletes what was set aside of a store.
    #[doc(hidden)]
    fn delete_aside(&self, _group: GroupId, _part: Part) -> Result<()> {
        Ok(())
    }
    /// A small file of the node, such as its identity.
    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>>;
    /// Writes a small file atomically and durably.
    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()>;
    /// Whether any logs or states exist. They belong to a node even if its identity file is gone.
    fn has_data(&self) -> Result<bool>;
    /// Whether the files were copied here since the last [`Self::mark_original`]. False if the engine cannot tell.
    fn is_copy(&self) -> Result<bool> {
        Ok(false)
    }
    /// Records that these files are the node's current ones.
    fn mark_original(&self) -> Result<()> {
        Ok(())
    }
    /// The location of the node's data, for messages.
    fn place(&self) -> String;
}
