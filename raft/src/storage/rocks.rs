//! The RocksDB engine. No other file uses RocksDB.
//!
//! Layout below the data directory: `raft-log/` (WAL on, fdatasync by `sync`), `groups/<group>/CURRENT` (names the
//! directory of the current state), `groups/<group>/state-N/` (WAL off: the Raft log is its WAL),
//! `groups/<group>/checkpoints/<name>/`, `groups/<group>/incoming/<digest>/`, `mirrors/<group>.<side>/` (WAL on), and
//! small files of the node. The log and the mirrors each have a record of how far they were synced (`synced.rs`). Every
//! rename is followed by an fsync of its directory.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use model::base::ids::{GroupId, to_hex};
use proto::transport::BoxFuture;
use rocksdb::checkpoint::Checkpoint;
use rocksdb::perf::{PerfStatsLevel, set_perf_stats};
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, DB, DBRawIteratorWithThreadMode, FlushOptions, LiveFile, Options,
    ReadOptions, SliceTransform, WriteBatch, WriteBufferManager, WriteOptions,
};
use tokio::sync::Mutex;

use super::digests::Digests;
use super::files::{
    broken, dir_names, file_names, holds, make_dir, read_whole, remove_dir, remove_others, reuse_files, sync_dir,
    sync_tree, verify, write_whole,
};
use super::synced::{Extent, SyncedFile};
use super::{
    Batch, BlockingSync, CHUNK_BYTES_MAX, Check, Engine, Manifest, Op, Part, Reader, Result, SnapshotFile, StateStore,
    StorageError, Store, Visit, after_prefix, keys, origin,
};

/// Memory that all stores of a node share.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Block cache, bytes.
    pub cache_bytes: usize,
    /// Unflushed writes of all stores, bytes.
    pub write_buffer_bytes: usize,
    /// Open files of the log.
    pub open_files: i32,
}

impl Limits {
    /// Divides mebibytes between reads and writes. Write buffers get half of a small amount and a quarter of a large one.
    pub fn of(mebibytes: u32) -> Self {
        let bytes = (mebibytes as usize) << 20;
        let write_buffer_bytes = (bytes / 2).min(24 << 20).max(bytes / 4);
        Self { cache_bytes: bytes - write_buffer_bytes, write_buffer_bytes, open_files: 256 }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::of(super::MEMORY_DEFAULT_MIB)
    }
}

/// The length of the key prefix that Bloom filters cover: a table tag and a search token. Nearly every token that a
/// lane looks up is absent, and the filters show that without a disk read.
const PREFIX_BYTES: usize = 17;

/// The length of the table tag that a key begins with.
const TABLE_BYTES: usize = 1;

/// A store is flushed after this many range deletions, because their cost to readers grows quadratically (decision 66).
const UNFLUSHED_RANGES_MAX: u32 = 128;

/// The bounds of the size of the level that flushed tables are merged into. The upper one is RocksDB's default.
const BASE_LEVEL_BYTES_MIN: usize = 1 << 20;
const BASE_LEVEL_BYTES_MAX: usize = 256 << 20;

/// The bytes reserved for a row's type and lengths in a write batch.
const ROW_FRAME_BYTES: usize = 16;

/// Where the checkpoints of a replaced state go until they are removed.
const GONE: &str = "checkpoints.gone";

/// Where damaged stores go.
const ASIDE: &str = "set-aside";

/// The file that records how far the log was synced. Its name begins like the log's, so that a reset by any release
/// moves both aside.
const LOG_SYNCED: &str = "raft-log.synced";

/// The file in a mirror's folder that records how far the mirror was synced.
const MIRROR_SYNCED: &str = "SYNCED";

/// The parent and the name of each of a store's folders.
fn folders(group: GroupId, part: Part) -> Vec<(&'static str, String)> {
    match part {
        Part::State => vec![("groups", group.to_string())],
        Part::Mirror => vec![("mirrors", format!("{group}.0")), ("mirrors", format!("{group}.1"))],
    }
}

/// The write buffers of all stores.
#[derive(Clone)]
struct Buffers {
    manager: WriteBufferManager,
    bytes: usize,
}

impl Buffers {
    /// With more unmerged tables, RocksDB could make the caller of a flush wait for a compaction.
    const UNMERGED_MAX: usize = 16;

    fn new(bytes: usize) -> Self {
        Self { manager: WriteBufferManager::new_write_buffer_manager(bytes, false), bytes }
    }

    /// Starts a flush of a store whose write buffer is larger than the free part of the shared budget. So the largest
    /// buffers go first, and idle stores leave room. At seven eighths of the budget, RocksDB's manager would flush
    /// whichever store writes next, however little it holds, and every fourth flush costs a compaction.
    fn flush_if_large(&self, db: &DB) -> Result<()> {
        let free = (self.bytes / 8 * 7).saturating_sub(self.manager.get_usage());
        let property = |name: &str| db.property_value(name).ok().flatten().and_then(|it| it.parse::<usize>().ok());
        let is_due = free < self.bytes / 3
            && property("rocksdb.cur-size-active-mem-table")
                .is_some_and(|buffer_bytes| buffer_bytes > free.max(self.bytes / 64))
            && property("rocksdb.num-immutable-mem-table") == Some(0)
            && property("rocksdb.num-files-at-level0").is_some_and(|files| files < Self::UNMERGED_MAX);
        if is_due { start_flush(db) } else { Ok(()) }
    }
}

fn start_flush(db: &DB) -> Result<()> {
    let mut options = FlushOptions::default();
    options.set_wait(false);
    match db.flush_opt(&options) {
        // It is refused while writes wait for earlier flushes or a compaction, which is no failure of the store.
        Err(error) if error.kind() == rocksdb::ErrorKind::TryAgain => Ok(()),
        started => started.map_err(|error| broken("flushing", db.path(), error)),
    }
}

/// The stores of one node on disk.
pub struct RocksEngine {
    root: PathBuf,
    cache: Cache,
    buffers: Buffers,
    limits: Limits,
    scrubbing: Arc<Mutex<()>>,
    accepts_loss: bool,
}

impl RocksEngine {
    /// An engine over a data directory, which is made if it is missing.
    pub fn new(root: &Path, limits: Limits) -> Result<Self> {
        make_dir(root)?;
        let cache = Cache::new_lru_cache(limits.cache_bytes);
        let buffers = Buffers::new(limits.write_buffer_bytes);
        Ok(Self { root: root.to_path_buf(), cache, buffers, limits, scrubbing: Arc::default(), accepts_loss: false })
    }

    /// For a salvage: the log opens even if it has lost writes that were synced.
    #[doc(hidden)]
    pub fn accepting_loss(self) -> Self {
        Self { accepts_loss: true, ..self }
    }

    /// Opens a store that has a write-ahead log, unless it has less than its `record` says.
    fn open_logged(
        &self,
        what: &'static str,
        options: &Options,
        path: &Path,
        record: Option<&Path>,
    ) -> Result<RocksLog> {
        let failed = |error: rocksdb::Error| broken(what, path, error);
        let synced = record.map(SyncedFile::open).transpose()?.flatten();
        if let Some(recorded) = record.filter(|_| synced.is_some()).map(Extent::read).transpose()?.flatten() {
            // Opening it for writing would delete the files that hold what was lost.
            recorded.require_in(extent(&DB::open_for_read_only(options, path, false).map_err(failed)?)?, path)?;
        }
        let db = DB::open(options, path).map_err(failed)?;
        // The writes that RocksDB has recovered are now in tables, and so are durable.
        synced.iter().try_for_each(|synced| synced.record(extent(&db)?))?;
        Ok(RocksLog { synced: synced.map(Arc::new), ..RocksLog::new(Arc::new(db), &self.buffers) })
    }

    fn options(&self, write_buffer: usize) -> Result<Options> {
        self.options_with(write_buffer, TABLE_BYTES)
    }

    /// Keys that share their first `run_bytes` form a run, and a write buffer remembers each run's last insert
    /// position. Many tables grow at their end or rewrite one row, and their next key then needs no search.
    fn options_with(&self, write_buffer: usize, run_bytes: usize) -> Result<Options> {
        let mut table = BlockBasedOptions::default();
        table.set_block_cache(&self.cache);
        table.set_bloom_filter(10.0, false);
        table.set_cache_index_and_filter_blocks(true);
        // Partition the index and filters: those of a large file exceed a small cache, so each read would reload them.
        table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        table.set_partition_filters(true);
        table.set_pin_top_level_index_and_filter(true);
        table.set_pin_l0_filter_and_index_blocks_in_cache(true);
        table.set_format_version(5);
        // The binding has no setters for these.
        let ranges = format!("memtable_max_range_deletions={UNFLUSHED_RANGES_MAX}");
        let hints = format!("memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.{run_bytes}");
        let options = Options::default().get_options_from_string(format!("{ranges};{hints}"));
        let mut options = options.map_err(|error| broken("setting options", &self.root, error))?;
        // The default depends on how RocksDB was built, and the bundled build cannot read compressed tables.
        options.set_compression_type(rocksdb::DBCompressionType::None);
        options.create_if_missing(true);
        // Concurrent inserts do not use the hints.
        options.set_allow_concurrent_memtable_write(false);
        options.set_block_based_table_factory(&table);
        options.set_write_buffer_manager(&self.buffers.manager);
        options.set_write_buffer_size(write_buffer);
        // By default a store takes a mebibyte for its first row, and a node has one or two stores per group.
        options.set_arena_block_size(32 << 10);
        options.set_max_write_buffer_number(3);
        // Every fourth flush rewrites this whole level. Many stores share the budget, so their flushes are small, and a
        // level much larger than the budget would be rewritten for very few new rows.
        let base_level = self.limits.write_buffer_bytes.clamp(BASE_LEVEL_BYTES_MIN, BASE_LEVEL_BYTES_MAX);
        options.set_max_bytes_for_level_base(base_level as u64);
        options.set_max_open_files(self.limits.open_files);
        options.set_max_background_jobs(2);
        // Otherwise a table reaches the disk all at once when it is closed, and the log's syncs wait behind it.
        options.set_bytes_per_sync(1 << 20);
        options.set_keep_log_file_num(2);
        options.set_max_log_file_size(4 << 20);
        options.set_max_manifest_file_size(16 << 20);
        options.set_paranoid_checks(true);
        Ok(options)
    }
}

/// A group's state in a stopped node's directory, opened read-only. Nothing is created, repaired or locked, so a copy
/// stays unchanged.
pub struct StoppedState {
    db: Arc<DB>,
}

impl StoppedState {
    /// Opens the mirror of a group, if the node has a complete one.
    pub fn open_mirror(root: &Path, group: GroupId) -> Result<Option<Self>> {
        let marker = read_whole(&root.join(format!("mirror-{group}")))?.unwrap_or_default();
        let Some(side) = marker.first() else { return Ok(None) };
        let path = root.join("mirrors").join(format!("{group}.{side}"));
        let db = DB::open_for_read_only(&Options::default(), &path, false);
        Ok(Some(Self { db: Arc::new(db.map_err(|error| broken("opening a mirror", &path, error))?) }))
    }

    /// Opens a group's state.
    pub fn open(root: &Path, group: GroupId) -> Result<Self> {
        let home = root.join("groups").join(group.to_string());
        let damaged = |reason: &str| {
            let place = home.join("CURRENT").display().to_string();
            StorageError::Damaged { place, reason: reason.to_string() }
        };
        let current = read_whole(&home.join("CURRENT"))?.ok_or_else(|| damaged("it is missing: no replica is here"))?;
        let current = String::from_utf8_lossy(&current).trim().to_string();
        let number = current.strip_prefix("state-").and_then(|number| number.parse::<u64>().ok());
        number.ok_or_else(|| damaged("it names no state directory"))?;
        let path = home.join(current);
        let db = DB::open_for_read_only(&Options::default(), &path, false);
        Ok(Self { db: Arc::new(db.map_err(|error| broken("opening the state", &path, error))?) })
    }
}

/// The file that a running node keeps locked.
pub fn lock_file(root: &Path) -> PathBuf {
    root.join("raft-log").join("LOCK")
}

/// Reads all logs and votes in a stopped node's directory. Fails if any is corrupt.
pub fn check_logs(root: &Path) -> Result<()> {
    let (path, mut options, mut result) = (root.join("raft-log"), Options::default(), Ok(()));
    options.set_wal_recovery_mode(rocksdb::DBRecoveryMode::TolerateCorruptedTailRecords);
    let db = DB::open_for_read_only(&options, &path, false).map_err(|error| broken("opening the log", &path, error))?;
    if let Some(recorded) = Extent::read(&root.join(LOG_SYNCED))? {
        recorded.require_in(extent(&db)?, &path)?;
    }
    StoppedState { db: Arc::new(db) }.scan(&[0], &[0xff], &mut |key, value| {
        result =
            model::base::codec::check(value).map_err(|error| StorageError::of_codec(format!("key {key:02x?}"), error));
        result.is_ok()
    })?;
    result
}

impl Engine for RocksEngine {
    fn log(&self) -> Result<Arc<dyn Store>> {
        let path = self.root.join("raft-log");
        // States are opened after the log, so if one exists there was a log, whose votes must not be forgotten.
        let existed = self.root.join("groups").exists();
        refuse_lost(&path, existed)?;
        // RocksDB always leaves a WAL, but opens without one and forgets what it held. A single node has no peer to notice.
        if existed && !holds(&path, |name| name.ends_with(".log"))? {
            let reason = "its write-ahead log (*.log) is missing".into();
            return Err(StorageError::Damaged { place: path.display().to_string(), reason });
        }
        // A run is the entries of one group.
        let mut options = self.options_with(16 << 20, keys::entry(GroupId::Directory, 0).len() - size_of::<u64>())?;
        // A truncated record at the end of the WAL is treated as an unacknowledged write that a crash interrupted;
        // earlier damage is an error. A truncated file or a damaged length looks the same, and is caught by the sync
        // record.
        options.set_wal_recovery_mode(rocksdb::DBRecoveryMode::TolerateCorruptedTailRecords);
        options.set_recycle_log_file_num(0);
        let record = (!self.accepts_loss).then(|| self.root.join(LOG_SYNCED));
        let log = self.open_logged("opening the log", &options, &path, record.as_deref())?;
        sync_dir(&self.root)?;
        Ok(Arc::new(log))
    }

    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        let home = self.root.join("groups").join(group.to_string());
        make_dir(&home)?;
        let current = match read_whole(&home.join("CURRENT"))? {
            Some(name) => String::from_utf8_lossy(&name).trim().to_string(),
            None => {
                refuse_lost(&home, holds(&home, |name| name.starts_with("state-"))?)?;
                write_whole(&home, "CURRENT", b"state-1")?;
                "state-1".to_string()
            }
        };
        let number = current.strip_prefix("state-").and_then(|n| n.parse::<u64>().ok());
        let number = number.ok_or_else(|| StorageError::Damaged {
            place: home.join("CURRENT").display().to_string(),
            reason: "it names no state directory".into(),
        })?;
        // The first state may never have been opened. A later one, or one with other states or checkpoints beside it,
        // must exist.
        let others = holds(&home, |name| name.starts_with("state-") && name != current)?;
        refuse_lost(&home.join(&current), number > 1 || others || holds(&home.join("checkpoints"), |_| true)?)?;
        remove_others(&home, &current)?;
        remove_dir(&home.join(GONE))?;
        let mut options = self.options(self.limits.write_buffer_bytes / 3)?;
        options.set_prefix_extractor(SliceTransform::create_fixed_prefix(PREFIX_BYTES));
        options.set_memtable_prefix_bloom_ratio(0.02);
        // Keys shorter than the prefix, such as those of slots and counters, would have no filter in memory.
        options.set_memtable_whole_key_filtering(true);
        // A state that a snapshot replaces is unlinked while readers still hold it: all its files must be open already.
        options.set_max_open_files(-1);
        let db = open_state(&options, &home.join(&current))?;
        Ok(Arc::new(RocksState {
            home,
            options,
            buffers: self.buffers.clone(),
            digests: Digests::default(),
            scrubbing: self.scrubbing.clone(),
            open: RwLock::new(Open { db: Arc::new(db), number }),
        }))
    }

    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        let home = self.root.join("mirrors");
        let path = home.join(format!("{group}.{side}"));
        make_dir(&path)?;
        let mut options = self.options((self.limits.write_buffer_bytes / 3).min(16 << 20))?;
        options.set_prefix_extractor(SliceTransform::create_fixed_prefix(PREFIX_BYTES));
        options.set_wal_recovery_mode(rocksdb::DBRecoveryMode::PointInTime);
        // With one column family this only limits what is preallocated for the WAL.
        options.set_max_total_wal_size(256 << 10);
        options.set_manifest_preallocation_size(64 << 10);
        // Sides 0 and 1 are the two alternating stores of a mirror. Side 2 is its journal, which needs no sync record
        // because no answer is read from it.
        let record = (side <= 1).then(|| path.join(MIRROR_SYNCED));
        let mirror = self.open_logged("opening a mirror", &options, &path, record.as_deref())?;
        sync_dir(&home)?;
        sync_dir(&self.root)?;
        Ok(Arc::new(RocksLog { mirror_writes: Some(Default::default()), ..mirror }))
    }

    fn remove_group(&self, group: GroupId) -> Result<()> {
        remove_dir(&self.root.join(format!("groups/{group}")))?;
        (0..=2).try_for_each(|side| remove_dir(&self.root.join(format!("mirrors/{group}.{side}"))))
    }

    fn set_aside(&self, group: GroupId, part: Part) -> Result<()> {
        let aside = self.root.join(ASIDE);
        make_dir(&aside)?;
        for (parent, name) in folders(group, part) {
            let (home, target) = (self.root.join(parent), aside.join(&name));
            // It is gone if an earlier attempt has moved it.
            if home.join(&name).exists() {
                remove_dir(&target)?;
                let moved = fs::rename(home.join(&name), &target);
                moved.map_err(|error| broken("setting a store aside", &target, error))?;
                sync_dir(&aside)?;
                sync_dir(&home)?;
            }
        }
        Ok(())
    }

    fn delete_aside(&self, group: GroupId, part: Part) -> Result<()> {
        folders(group, part).iter().try_for_each(|(_, name)| remove_dir(&self.root.join(ASIDE).join(name)))
    }

    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        read_whole(&self.root.join(name))
    }

    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        write_whole(&self.root, name, bytes)
    }

    fn has_data(&self) -> Result<bool> {
        Ok(self.root.join("raft-log").exists() || self.root.join("groups").exists())
    }

    fn is_copy(&self) -> Result<bool> {
        origin::is_copy(&self.root)
    }

    fn mark_original(&self) -> Result<()> {
        origin::mark_original(&self.root)
    }

    fn place(&self) -> String {
        self.root.display().to_string()
    }
}

struct RocksLog {
    /// Counts the writes of a mirror. None for the Raft log.
    mirror_writes: Option<std::sync::atomic::AtomicU64>,
    db: Arc<DB>,
    buffers: Buffers,
    synced: Option<Arc<SyncedFile>>,
}

impl RocksLog {
    fn new(db: Arc<DB>, buffers: &Buffers) -> Self {
        Self { mirror_writes: None, db, buffers: buffers.clone(), synced: None }
    }

    fn syncer(&self) -> Syncer {
        Syncer { db: self.db.clone(), synced: self.synced.clone() }
    }
}

/// Syncs a store's write-ahead log.
struct Syncer {
    db: Arc<DB>,
    synced: Option<Arc<SyncedFile>>,
}

impl BlockingSync for Syncer {
    fn sync(&mut self) -> Result<()> {
        let written = extent(&self.db)?;
        self.db.flush_wal(true).map_err(|error| broken("syncing the log", self.db.path(), error))?;
        self.synced.as_ref().map_or(Ok(()), |synced| synced.record(written))
    }
}

fn extent(db: &DB) -> Result<Extent> {
    let flushed = db.property_int_value("rocksdb.min-log-number-to-keep");
    let flushed = flushed.map_err(|error| broken("reading a property", db.path(), error))?;
    Ok(Extent { sequence: db.latest_sequence_number(), flushed: flushed.unwrap_or(0) })
}

struct RocksState {
    home: PathBuf,
    options: Options,
    buffers: Buffers,
    digests: Digests,
    /// Shared by all groups of the node. A purge makes them all compact at the same time, and this lock lets only one
    /// use the disk at a time.
    scrubbing: Arc<Mutex<()>>,
    open: RwLock<Open>,
}

struct Open {
    db: Arc<DB>,
    number: u64,
}

impl RocksState {
    fn db(&self) -> Arc<DB> {
        self.open.read().unwrap_or_else(PoisonError::into_inner).db.clone()
    }

    fn checkpoint_dir(&self, name: &str) -> PathBuf {
        self.home.join("checkpoints").join(name)
    }

    fn incoming_dir(&self, manifest: &Manifest) -> PathBuf {
        self.home.join("incoming").join(to_hex(&manifest.digest()[..16]))
    }
}

fn get(db: &DB, key: &[u8]) -> Result<Option<Vec<u8>>> {
    db.get(key).map_err(|error| broken("reading", db.path(), error))
}

fn scan(
    db: &DB,
    iterator: &mut DBRawIteratorWithThreadMode<'_, DB>,
    from: &[u8],
    to: &[u8],
    back: bool,
    visit: &mut Visit<'_>,
) -> Result<()> {
    if from >= to {
        return Ok(());
    }
    // The iterator is limited to the range as well; a seek for the previous key may land on `to` itself.
    if back {
        iterator.seek_for_prev(to);
        if iterator.key() == Some(to) {
            iterator.prev();
        }
    } else {
        iterator.seek(from);
    }
    while let Some((key, value)) = iterator.item() {
        if key < from || key >= to || !visit(key, value) {
            break;
        }
        if back { iterator.prev() } else { iterator.next() }
    }
    // An I/O error looks like the end otherwise.
    iterator.status().map_err(|error| broken("scanning", db.path(), error))
}

/// By default RocksDB counts every step, such as each comparison of keys, in variables of the calling thread. Nothing
/// reads them.
fn stop_counting() {
    set_perf_stats(PerfStatsLevel::Disable);
}

fn write(db: &DB, batch: Batch, wal: bool) -> Result<()> {
    stop_counting();
    let bytes = batch.iter().map(|op| match op {
        Op::Put(one, other) | Op::DeleteRange(one, other) => one.len() + other.len() + ROW_FRAME_BYTES,
        Op::Delete(key) => key.len() + ROW_FRAME_BYTES,
    });
    let mut rows = WriteBatch::with_capacity_bytes(bytes.sum());
    for op in batch {
        match op {
            Op::Put(key, value) => rows.put(key, value),
            Op::Delete(key) => rows.delete(key),
            Op::DeleteRange(from, to) => rows.delete_range(from, to),
        }
    }
    let mut options = WriteOptions::default();
    options.disable_wal(!wal);
    db.write_opt(rows, &options).map_err(|error| broken("writing", db.path(), error))
}

/// A RocksDB snapshot, for as long as one read takes.
struct View<'a> {
    db: &'a DB,
    /// Shared by all point reads. Many views make none, because a cache answers them.
    options: OnceLock<ReadOptions>,
    /// Shared by the scans that end with their prefix, such as those of a token: making an iterator costs about as much
    /// as a seek. It must be dropped before the snapshot.
    of_prefixes: OnceLock<std::sync::Mutex<DBRawIteratorWithThreadMode<'a, DB>>>,
    snapshot: rocksdb::SnapshotWithThreadMode<'a, DB>,
}

impl<'a> View<'a> {
    /// An iterator that ends with the prefix of the key that it last sought.
    fn prefix_iterator(&self) -> DBRawIteratorWithThreadMode<'a, DB> {
        let mut options = ReadOptions::default();
        options.set_snapshot(&self.snapshot);
        options.set_prefix_same_as_start(true);
        self.db.raw_iterator_opt(options)
    }

    fn bounded(&self, from: &[u8], to: &[u8], back: bool) -> ReadOptions {
        let mut options = bounds(from, to, back);
        options.set_snapshot(&self.snapshot);
        options
    }
}

fn bounds(from: &[u8], to: &[u8], back: bool) -> ReadOptions {
    let mut options = ReadOptions::default();
    // Prefix filters are valid only if the whole range shares the prefix of the seek key.
    let is_of_one_prefix = from.get(..PREFIX_BYTES).is_some_and(|prefix| *to <= *after_prefix(prefix));
    options.set_total_order_seek(back || !is_of_one_prefix);
    if from < to {
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
    }
    options
}

impl Reader for View<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let options = self.options.get_or_init(|| {
            let mut options = ReadOptions::default();
            options.set_snapshot(&self.snapshot);
            options
        });
        self.db.get_opt(key, options).map_err(|error| broken("reading", self.db.path(), error))
    }
    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        // The shared iterator is busy if this scan runs within another.
        if from.get(..PREFIX_BYTES).is_some_and(|prefix| *to == *after_prefix(prefix))
            && let Ok(mut shared) =
                self.of_prefixes.get_or_init(|| std::sync::Mutex::new(self.prefix_iterator())).try_lock()
        {
            return scan(self.db, &mut shared, from, to, false, visit);
        }
        scan(self.db, &mut self.db.raw_iterator_opt(self.bounded(from, to, false)), from, to, false, visit)
    }
    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        scan(self.db, &mut self.db.raw_iterator_opt(self.bounded(from, to, true)), from, to, true, visit)
    }
}

/// The read methods shared by both kinds of store.
macro_rules! read_from {
    ($kind:ident, $db:expr) => {
        impl Reader for $kind {
            fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
                get(&$db(self), key)
            }
            fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
                let db: Arc<DB> = $db(self);
                let mut iterator = db.raw_iterator_opt(bounds(from, to, false));
                scan(&db, &mut iterator, from, to, false, visit)
            }
            fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
                let db: Arc<DB> = $db(self);
                let mut iterator = db.raw_iterator_opt(bounds(from, to, true));
                scan(&db, &mut iterator, from, to, true, visit)
            }
        }
    };
}

read_from!(RocksLog, |store: &RocksLog| store.db.clone());
read_from!(RocksState, |store: &RocksState| store.db());
read_from!(StoppedState, |store: &StoppedState| store.db.clone());

fn view(db: &DB, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
    stop_counting();
    read(&View { db, options: OnceLock::new(), of_prefixes: OnceLock::new(), snapshot: db.snapshot() })
}

fn compact(db: Arc<DB>) -> BoxFuture<'static, Result<()>> {
    blocking(move || {
        db.flush().map_err(|error| broken("flushing", db.path(), error))?;
        let files = live_files(&db)?;
        compact_range(&db, None, None);
        require_rewritten(&db, files)
    })
}

fn live_files(db: &DB) -> Result<Vec<LiveFile>> {
    db.live_files().map_err(|error| broken("listing table files", db.path(), error))
}

/// Fails unless a compaction has replaced these files. RocksDB's C interface discards the error of a manual compaction.
fn require_rewritten(db: &DB, mut files: Vec<LiveFile>) -> Result<()> {
    let names = || Ok::<_, StorageError>(BTreeSet::from_iter(live_files(db)?.into_iter().map(|file| file.name)));
    let live = names()?;
    files.retain(|file| live.contains(&file.name));
    for file in files {
        // A file that spans a range but has no key in it is skipped, which looks like a failure. Compact its own range
        // to find out.
        if names()?.contains(&file.name) {
            compact_range(db, file.start_key.as_deref(), file.end_key.as_deref());
        }
        if names()?.contains(&file.name) {
            return Err(StorageError::Broken {
                what: "compacting",
                place: db.path().display().to_string(),
                reason: format!("{} was not rewritten, and may still hold deleted data", file.name),
                remedy: "check the disk and its free space; the file LOG there has the cause",
            });
        }
    }
    Ok(())
}

fn compact_range(db: &DB, from: Option<&[u8]>, to: Option<&[u8]>) {
    let mut options = rocksdb::CompactOptions::default();
    options.set_exclusive_manual_compaction(false);
    // `ForceOptimized` would write less, but it can leave old files of the range as they are.
    options.set_bottommost_level_compaction(rocksdb::BottommostLevelCompaction::Force);
    db.compact_range_opt(from, to, &options);
}

fn compact_prefixes(db: &DB, prefixes: Vec<Vec<u8>>) -> Result<()> {
    db.flush().map_err(|error| broken("flushing", db.path(), error))?;
    let mut live = live_files(db)?;
    let files = Vec::from_iter(live.iter().filter_map(|file| file.start_key.clone().zip(file.end_key.clone())));
    // Each range rewrites the files that it overlaps, so adjacent ranges are merged unless a whole file lies between
    // them.
    let mut ranges = Vec::<(Vec<u8>, Vec<u8>)>::new();
    for from in prefixes {
        let to = after_prefix(&from);
        match ranges.last_mut() {
            Some((_, end)) if !files.iter().any(|(first, last)| *first > *end && *last < from) => {
                *end = to.max(end.clone());
            }
            _ => ranges.push((from, to)),
        }
    }
    for (from, to) in &ranges {
        compact_range(db, Some(from.as_slice()).filter(|from| !from.is_empty()), Some(to.as_slice()));
    }
    live.retain(|file| {
        let Some((first, last)) = file.start_key.as_ref().zip(file.end_key.as_ref()) else { return true };
        ranges.iter().any(|(from, to)| first < to && last >= from)
    });
    require_rewritten(db, live)
}

fn live_bytes(db: &DB) -> u64 {
    let properties = ["rocksdb.live-sst-files-size", "rocksdb.cur-size-all-mem-tables"];
    properties.into_iter().filter_map(|name| db.property_int_value(name).ok().flatten()).sum()
}

impl Store for RocksLog {
    fn live_bytes(&self) -> u64 {
        live_bytes(&self.db)
    }

    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        compact(self.db.clone())
    }

    fn write(&self, batch: Batch) -> Result<()> {
        // Most writes of a mirror only replace its position. Without a flush they fill the WAL to the size of a write buffer.
        const FLUSH_EVERY: u64 = 1_024;
        write(&self.db, batch, true)?;
        self.buffers.flush_if_large(&self.db)?;
        let count = self.mirror_writes.as_ref().map(|it| it.fetch_add(1, std::sync::atomic::Ordering::Relaxed) + 1);
        if count.is_some_and(|count| count.is_multiple_of(FLUSH_EVERY)) {
            start_flush(&self.db)?;
        }
        Ok(())
    }

    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        let mut syncer = self.syncer();
        blocking(move || syncer.sync())
    }

    fn blocking_sync(&self) -> Option<Box<dyn BlockingSync>> {
        Some(Box::new(self.syncer()))
    }

    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        view(&self.db, read)
    }
}

impl Store for RocksState {
    fn live_bytes(&self) -> u64 {
        live_bytes(&self.db())
    }

    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        compact(self.db())
    }

    fn compact_prefixes(&self, prefixes: Vec<Vec<u8>>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let _turn = self.scrubbing.lock().await;
            let db = self.db();
            blocking(move || compact_prefixes(&db, prefixes)).await
        })
    }

    fn write(&self, batch: Batch) -> Result<()> {
        let db = self.db();
        write(&db, batch, false)?;
        self.buffers.flush_if_large(&db)
    }

    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        let db = self.db();
        blocking(move || {
            let mut options = FlushOptions::default();
            options.set_wait(true);
            db.flush_opt(&options).map_err(|error| broken("flushing", db.path(), error))
        })
    }

    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        view(&self.db(), read)
    }
}

impl StateStore for RocksState {
    fn retain(&self) -> Option<Arc<dyn Store>> {
        // All its files are open, so they outlive their folder.
        Some(Arc::new(RocksLog::new(self.db(), &self.buffers)))
    }

    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        let (db, home, dir) = (self.db(), self.home.join("checkpoints"), self.checkpoint_dir(name));
        blocking(move || {
            make_dir(&home)?;
            remove_dir(&dir)?;
            let made = Checkpoint::new(&db).and_then(|checkpoint| checkpoint.create_checkpoint(&dir));
            made.map_err(|error| broken("taking a checkpoint", &dir, error))?;
            sync_tree(&dir)?;
            sync_dir(&home)
        })
    }

    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        let dir = self.checkpoint_dir(name);
        blocking(move || remove_dir(&dir))
    }

    fn checkpoints(&self) -> Result<Vec<String>> {
        // RocksDB makes a checkpoint under another name and renames it when it is whole.
        let mut names = dir_names(&self.home.join("checkpoints"))?;
        names.retain(|name| !name.ends_with(".tmp"));
        Ok(names)
    }

    fn replaced_bytes(&self) -> BoxFuture<'_, Result<Vec<(String, u64)>>> {
        let (state, home) = (self.db().path().to_path_buf(), self.home.join("checkpoints"));
        blocking(move || {
            let (live, mut replaced) = (BTreeSet::from_iter(file_names(&state)?), Vec::new());
            for name in dir_names(&home)? {
                let dir = home.join(&name);
                let tables = file_names(&dir)?.into_iter().filter(|it| it.ends_with(".sst") && !live.contains(it));
                // The checkpoint may be removed meanwhile.
                let bytes: u64 = tables.map(|it| fs::metadata(dir.join(it)).map_or(0, |data| data.len())).sum();
                replaced.push((name, bytes));
            }
            Ok(replaced)
        })
    }

    fn manifest<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Manifest>> {
        let (dir, name, digests) = (self.checkpoint_dir(name), name.to_string(), self.digests.clone());
        blocking(move || {
            if !dir.is_dir() {
                return Err(StorageError::NoSnapshot(name));
            }
            let mut files = Vec::new();
            for file in file_names(&dir)? {
                let (length, sha256) = digests.of(&dir.join(&file))?;
                files.push(SnapshotFile { name: file, length, sha256 });
            }
            Ok(Manifest { files })
        })
    }

    fn read_chunk(&self, name: &str, file: &str, offset: u64) -> Result<Vec<u8>> {
        if file.contains('/') || file.starts_with('.') || name.contains('/') || name.starts_with('.') {
            return Err(StorageError::NoSnapshot(format!("{name}/{file}")));
        }
        let path = self.checkpoint_dir(name).join(file);
        let mut opened = match File::open(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Err(StorageError::NoSnapshot(name.to_string()));
            }
            opened => opened.map_err(|error| broken("reading a snapshot", &path, error))?,
        };
        let mut bytes = Vec::new();
        let read = opened.seek(SeekFrom::Start(offset));
        let read = read.and_then(|_| opened.take(CHUNK_BYTES_MAX as u64).read_to_end(&mut bytes));
        read.map_err(|error| broken("reading a snapshot", &path, error))?;
        Ok(bytes)
    }

    fn received<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<Vec<u64>>> {
        let (dir, others, manifest) = (self.incoming_dir(manifest), self.home.join("incoming"), manifest.clone());
        let digests = self.digests.clone();
        blocking(move || {
            manifest.check()?;
            make_dir(&dir)?;
            let keep = dir.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            for other in dir_names(&others)?.into_iter().filter(|name| *name != keep) {
                reuse_files(&others.join(other), &dir, &manifest, &digests)?;
            }
            remove_others(&others, &keep)?;
            // An empty file has no chunk that would create it.
            for file in manifest.files.iter().filter(|file| file.length == 0) {
                let path = dir.join(&file.name);
                File::create(&path).map_err(|error| broken("writing a snapshot", &path, error))?;
            }
            let length = |file: &SnapshotFile| fs::metadata(dir.join(&file.name)).map_or(0, |data| data.len());
            Ok(manifest.files.iter().map(|file| length(file).min(file.length)).collect())
        })
    }

    fn receive(&self, manifest: &Manifest, file: usize, offset: u64, bytes: &[u8]) -> Result<()> {
        let file = manifest.files.get(file).ok_or_else(|| StorageError::Snapshot(format!("no file {file}")))?;
        let path = self.incoming_dir(manifest).join(&file.name);
        if offset + bytes.len() as u64 > file.length {
            return Err(StorageError::Snapshot(format!("{} is longer than announced", file.name)));
        }
        let write = || -> std::io::Result<()> {
            let mut opened = File::options().create(true).truncate(false).write(true).open(&path)?;
            opened.set_len(offset)?;
            opened.seek(SeekFrom::Start(offset))?;
            opened.write_all(bytes)
        };
        write().map_err(|error| broken("writing a snapshot", &path, error))
    }

    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>> {
        let (incoming, manifest, options) = (self.incoming_dir(manifest), manifest.clone(), self.options.clone());
        blocking(move || {
            verify(&incoming, &manifest)?;
            let checked = DB::open_for_read_only(&options, &incoming, false)
                .map_err(|error| broken("opening a received state", &incoming, error))
                .and_then(|db| view(&db, &mut |reader| check(reader)));
            if checked.is_err() {
                // The sender's copy was damaged. If kept, it would fail verification forever.
                remove_dir(&incoming)?;
            }
            checked
        })
    }

    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>> {
        let (incoming, home, options) = (self.incoming_dir(manifest), self.home.clone(), self.options.clone());
        let number = self.open.read().unwrap_or_else(PoisonError::into_inner).number;
        let manifest = manifest.clone();
        Box::pin(async move {
            let opened = blocking(move || {
                verify(&incoming, &manifest)?;
                sync_tree(&incoming)?;
                let name = format!("state-{}", number + 1);
                let target = home.join(&name);
                remove_dir(&target)?;
                fs::rename(&incoming, &target).map_err(|error| broken("installing a snapshot", &target, error))?;
                sync_dir(&home)?;
                let db = open_state(&options, &target)?;
                // The checkpoints belong to the replaced state. Remove them atomically, so that a crash leaves none
                // that looks complete.
                let (checkpoints, gone) = (home.join("checkpoints"), home.join(GONE));
                remove_dir(&gone)?;
                if checkpoints.is_dir() {
                    fs::rename(&checkpoints, &gone).map_err(|error| broken("dropping checkpoints", &gone, error))?;
                    sync_dir(&home)?;
                }
                // This is the commit point: from here on the installed state is the current one.
                write_whole(&home, "CURRENT", name.as_bytes())?;
                remove_dir(&gone)?;
                Ok(Open { db: Arc::new(db), number: number + 1 })
            });
            let opened = opened.await?;
            let before = {
                let mut open = self.open.write().unwrap_or_else(PoisonError::into_inner);
                std::mem::replace(&mut *open, opened)
            };
            // Readers of the old state may still hold it: its files stay readable for them after they are unlinked, and
            // what is left over goes at the next start.
            let old = self.home.join(format!("state-{}", before.number));
            drop(before);
            if let Err(error) = remove_dir(&old) {
                tracing::warn!(%error, "the replaced state is removed at the next start");
            }
            Ok(())
        })
    }
}

fn open_state(options: &Options, path: &Path) -> Result<DB> {
    DB::open(options, path).map_err(|error| broken("opening the state", path, error))
}

/// Refuses an existing store whose `CURRENT` file is missing, because opening it would create an empty one.
fn refuse_lost(path: &Path, existed: bool) -> Result<()> {
    if path.join("CURRENT").exists() {
        return Ok(());
    }
    // An interrupted first start leaves no data files.
    if existed || holds(path, |name| name.ends_with(".sst") || name.ends_with(".log"))? {
        let place = path.join("CURRENT").display().to_string();
        return Err(StorageError::Damaged { place, reason: "the file is missing".into() });
    }
    Ok(())
}

fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> BoxFuture<'static, Result<T>> {
    Box::pin(async move {
        tokio::task::spawn_blocking(work).await.unwrap_or_else(|error| {
            Err(StorageError::Broken {
                what: "a storage task",
                place: "runtime".into(),
                reason: error.to_string(),
                remedy: "restart the node",
            })
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::conformance;

    #[tokio::test]
    async fn conforms() {
        let home = tempfile::tempdir().expect("directory");
        let path = home.path().to_path_buf();
        let open = move || Arc::new(RocksEngine::new(&path, Limits::default()).expect("opens")) as Arc<dyn Engine>;
        conformance::run(open(), &open).await;
    }

    #[tokio::test]
    async fn scans_that_share_an_iterator_find_what_separate_ones_do() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        // The log has no prefix extractor.
        let log = engine.log().expect("opens");
        let state: Arc<dyn Store> = engine.state(GroupId::Records(0)).expect("opens");
        let prefix = |token: u8| [vec![1; PREFIX_BYTES - 1], vec![token]].concat();
        let key = |token: u8, row: u8| [prefix(token), vec![row]].concat();
        let tokens = [5, 0, 255, 2, 1, 2, 4, 3];
        let starts = tokens.into_iter().flat_map(|it| [(it, prefix(it)), (it, key(it, 2))]);
        let ranges = Vec::from_iter(starts.map(|(token, from)| (from, after_prefix(&prefix(token)))));
        for store in [log, state, engine.mirror(GroupId::Records(0), 0).expect("opens")] {
            let rows = [1, 2, 3, 5, 255].into_iter().flat_map(|token| (0..4).map(move |row| key(token, row)));
            store.write(rows.chain([vec![1], vec![2]]).map(|it| Op::Put(it, Vec::new())).collect()).expect("writes");
            let changes = [
                Op::Put(key(4, 3), Vec::new()),
                Op::Delete(key(2, 0)),
                Op::DeleteRange(key(2, 3), key(4, 0)),
                Op::Put(key(3, 1), Vec::new()),
                Op::Delete(key(255, 3)),
                Op::Put(key(0, 0), Vec::new()),
            ];
            for (step, change) in changes.into_iter().enumerate() {
                let scanned = |rows: &dyn Reader| -> Result<Vec<Vec<Vec<u8>>>> {
                    ranges.iter().map(|(from, to)| conformance::keys(rows, from, to, false)).collect()
                };
                let expected = scanned(&*store).expect("reads");
                let mut compare = |view: &dyn Reader| -> Result<()> {
                    assert_eq!(scanned(view)?, expected, "step {step}");
                    store.write(vec![change.clone()])?;
                    let mut visited = 0;
                    view.scan(&prefix(1), &prefix(2), &mut |_, _| {
                        assert_eq!(scanned(view).expect("reads"), expected, "within a scan, step {step}");
                        visited += 1;
                        visited < 3
                    })?;
                    assert_eq!(visited, 3);
                    assert_eq!(scanned(view)?, expected, "after a write, step {step}");
                    Ok(())
                };
                store.view(&mut compare).expect("reads");
                if step.is_multiple_of(3) {
                    store.compact().await.expect("compacts");
                }
            }
        }
    }

    #[tokio::test]
    async fn a_checkpoint_counts_only_the_tables_that_the_state_has_replaced() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let state = engine.state(GroupId::Records(0)).expect("opens");
        state.write(vec![Op::Put(vec![1], vec![0; 100_000])]).expect("writes");
        state.checkpoint("earlier").await.expect("is taken");
        assert_eq!(state.replaced_bytes().await.expect("reads"), [("earlier".to_string(), 0)]);

        state.compact().await.expect("compacts");
        state.checkpoint("later").await.expect("is taken");
        let replaced = state.replaced_bytes().await.expect("reads");
        assert!(matches!(replaced[..], [(_, 100_000..200_000), (_, 0)]), "{replaced:?}");
    }

    #[test]
    fn a_small_store_is_not_flushed_because_of_large_ones() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::of(16)).expect("opens");
        let open = |name: u8| {
            let path = home.path().join(name.to_string());
            let db = DB::open(&engine.options(16 << 20).expect("options"), &path).expect("opens");
            RocksLog::new(Arc::new(db), &engine.buffers)
        };
        let (small, large) = (open(0), [1, 2, 3, 4].map(open));
        for (row, store) in (0..400_u16).zip(large.iter().cycle()) {
            for (store, bytes) in [(store, 50_000), (&small, 1)] {
                store.write(vec![Op::Put(row.to_be_bytes().into(), vec![0; bytes])]).expect("writes");
                store.db.wait_for_compact(&Default::default()).expect("compaction finishes");
            }
        }
        let tables = |store: &RocksLog| store.db.live_files().expect("lists").len();
        assert!(large.iter().all(|store| tables(store) > 0));
        assert_eq!(tables(&small), 0);
    }

    #[test]
    fn small_flushes_do_not_rewrite_a_store_that_exceeds_the_write_budget() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::of(4)).expect("opens");
        let db = DB::open(&engine.options(16 << 20).expect("options"), home.path().join("store")).expect("opens");
        let flush = |round: u8, value_bytes: usize| {
            (0..50).for_each(|row| db.put([row, round], vec![0; value_bytes]).expect("writes"));
            db.flush().expect("flushes");
            db.wait_for_compact(&Default::default()).expect("compaction finishes");
        };
        let tables = || BTreeSet::from_iter(db.live_files().expect("lists").into_iter().map(|file| file.name));
        (0..8).for_each(|round| flush(round, 10_000));
        db.compact_range(Some([0_u8]), Some([0xff_u8]));
        let before = tables();
        (8..16).for_each(|round| flush(round, 2_000));
        assert!(!before.is_empty() && before.is_subset(&tables()), "{before:?} and {:?}", tables());
    }

    #[test]
    fn tables_are_not_compressed_whichever_codecs_the_library_has() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let db = DB::open(&engine.options(16 << 20).expect("options"), home.path().join("store")).expect("opens");
        let stored = || db.live_files().expect("lists").iter().map(|file| file.size).sum::<usize>();
        for _ in 0..2 {
            // With a second key the tables overlap, so compaction rewrites them.
            db.put(b"other", b"").expect("writes");
            db.put(b"key", vec![0; 100_000]).and_then(|()| db.flush()).expect("writes");
        }
        assert!(stored() > 200_000, "{} bytes after two flushes", stored());
        db.compact_range(Some(b"a"), Some(b"z"));
        assert!((100_000..200_000).contains(&stored()), "{} bytes after compaction", stored());
    }

    #[test]
    fn compacting_prefixes_removes_their_deleted_rows_and_leaves_other_files_alone() {
        const CANARY: &[u8] = b"canary of a purged record";
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let (mut options, path) = (engine.options(16 << 20).expect("options"), home.path().join("store"));
        options.set_target_file_size_base(16 << 10);
        let db = DB::open(&options, &path).expect("opens");
        for (tag, row) in (1..=5_u8).flat_map(|tag| (0..100_u8).map(move |row| (tag, row))) {
            let value = if tag == 3 && row == 50 { CANARY.to_vec() } else { vec![row; 1_000] };
            db.put([tag, row], value).expect("writes");
        }
        db.flush().expect("flushes");
        compact_range(&db, None, None);
        let files_of = |tag: u8| {
            let is_of = |key: &Option<Vec<u8>>| key.as_ref().is_some_and(|key| key[0] == tag);
            let files = db.live_files().expect("lists").into_iter();
            Vec::from_iter(files.filter(|file| is_of(&file.start_key) && is_of(&file.end_key)).map(|file| file.name))
        };
        let is_on_disk = || {
            let read = |file: rocksdb::LiveFile| fs::read(path.join(file.name.trim_start_matches('/'))).expect("reads");
            let mut files = db.live_files().expect("lists").into_iter().map(read);
            files.any(|bytes| bytes.windows(CANARY.len()).any(|part| part == CANARY))
        };
        let before = [1, 2, 3, 4, 5].map(files_of);
        assert!(is_on_disk() && before.iter().all(|files| !files.is_empty()), "{before:?}");

        db.delete([3, 50]).expect("deletes");
        compact_prefixes(&db, vec![vec![1], vec![3]]).expect("compacts");
        let is_kept =
            [1_u8, 2, 3, 4, 5].map(|tag| files_of(tag).iter().any(|it| before[usize::from(tag) - 1].contains(it)));
        assert_eq!((is_on_disk(), is_kept), (false, [false, true, false, true, true]));
    }

    #[tokio::test]
    async fn a_compaction_that_leaves_its_files_fails() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        for (group, prefix) in [(GroupId::Records(0), None), (GroupId::Records(1), Some(vec![1]))] {
            let store = engine.state(group).expect("opens");
            let rows = (0..200_u8).map(|row| Op::Put(vec![1 + row / 100 * 2, row], vec![row; 1_000]));
            store.write(rows.collect()).expect("writes");
            store.compact_prefixes(vec![vec![2]]).await.expect("a range without a key is no failure");
            store.write(vec![Op::Delete(vec![1, 50])]).expect("writes");
            // A compaction fails at a damaged block as it does on a full disk.
            let table = file_in(&home.path().join(format!("groups/{group}/state-1")), ".sst");
            change(&table, |bytes| bytes[30_000] ^= 1);
            let compacted = prefix.map_or_else(|| store.compact(), |prefix| store.compact_prefixes(vec![prefix])).await;
            let error = compacted.expect_err("the row is still on disk").to_string();
            assert!(error.contains("was not rewritten") && table.exists(), "{error}");
        }
    }

    /// The last file of a folder whose name has this part.
    fn file_in(dir: &Path, part: &str) -> PathBuf {
        dir.join(file_names(dir).expect("lists").into_iter().rfind(|name| name.contains(part)).expect("is there"))
    }

    fn change(file: &Path, change: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = fs::read(file).expect("reads");
        change(&mut bytes);
        fs::write(file, bytes).expect("writes");
    }

    async fn write_synced(store: &dyn Store, key: u8) {
        store.write(vec![Op::Put(vec![key], vec![key; 100])]).expect("writes");
        store.sync().await.expect("syncs");
    }

    #[tokio::test]
    async fn a_log_or_mirror_that_has_lost_synced_writes_is_refused_and_left_as_it_is() {
        type Damage = fn(&mut Vec<u8>);
        let damages: [(&str, Damage); 4] = [
            // The high byte of the first record's length.
            (".log", |bytes| bytes[5] ^= 0x40),
            (".log", |bytes| bytes.truncate(bytes.len() - 1)),
            (".log", Vec::clear),
            ("MANIFEST", |bytes| bytes.truncate(bytes.len() - 1)),
        ];
        for (folder, (name, damage)) in
            ["raft-log", "mirrors/directory.1"].iter().flat_map(|it| damages.map(|d| (*it, d)))
        {
            let home = tempfile::tempdir().expect("directory");
            let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
            let open = || if folder == "raft-log" { engine.log() } else { engine.mirror(GroupId::Directory, 1) };
            // The second start moves the first write into a table.
            for key in [1, 2] {
                write_synced(&*open().expect("opens"), key).await;
            }
            let file = file_in(&home.path().join(folder), name);
            let sound = fs::read(&file).expect("reads");
            change(&file, damage);
            let error = open().map(drop).expect_err(name).to_string();
            assert!(error.contains(folder) && error.contains("cluster readmit"), "{error}");
            fs::write(&file, sound).expect("writes");
            let store = open().expect("nothing was changed");
            assert!([1, 2].iter().all(|key| store.get(&[*key]).expect("reads").is_some()));
        }
    }

    #[tokio::test]
    async fn a_store_opens_after_a_power_cut_or_an_accepted_loss() {
        let home = tempfile::tempdir().expect("directory");
        let engine = || RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let tear = || change(&file_in(&home.path().join("raft-log"), ".log"), |bytes| bytes.truncate(bytes.len() - 1));
        let log = engine().log().expect("opens");
        write_synced(&*log, 1).await;
        log.write(vec![Op::Put(vec![2], vec![2])]).expect("writes");
        drop(log);
        tear();
        write_synced(&*engine().log().expect("the torn write was not synced"), 3).await;
        change(&home.path().join(LOG_SYNCED), |bytes| bytes[0] ^= 1);
        write_synced(&*engine().log().expect("a torn record proves nothing"), 4).await;
        tear();
        assert!(engine().log().is_err());
        assert!(check_logs(home.path()).is_err_and(|error| error.to_string().contains("were synced")));
        let log = engine().accepting_loss().log().expect("opens");
        assert_eq!([1, 2, 3, 4].map(|key| log.get(&[key]).expect("reads").is_some()), [true, false, true, false]);
    }

    #[test]
    fn deleted_ranges_do_not_pile_up_in_memory() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let db = DB::open(&engine.options(16 << 20).expect("options"), home.path().join("store")).expect("opens");
        for end in 1..4 * UNFLUSHED_RANGES_MAX {
            write(&db, vec![Op::DeleteRange(vec![0], end.to_be_bytes().to_vec())], false).expect("writes");
            let held = db.property_int_value("rocksdb.num-entries-active-mem-table").expect("tells").expect("is known");
            assert!(held <= u64::from(UNFLUSHED_RANGES_MAX) + 1, "{held} after {end}");
        }
    }

    #[test]
    fn a_damaged_file_stops_the_start_with_its_name_and_the_remedy() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        drop(engine.state(GroupId::Directory).expect("opens"));
        let state = home.path().join("groups/directory/state-1");
        fs::write(state.join("CURRENT"), b"MANIFEST-999999\n").expect("writes");
        let error = engine.state(GroupId::Directory).err().expect("refused").to_string();
        assert!(error.contains("state-1") && error.contains("cluster readmit"), "{error}");
        fs::write(home.path().join("groups/directory/CURRENT"), b"nonsense").expect("writes");
        let error = engine.state(GroupId::Directory).err().expect("refused").to_string();
        assert!(error.contains("groups/directory/CURRENT"), "{error}");
    }

    #[test]
    fn a_store_that_is_set_aside_opens_empty_and_is_kept_once() {
        let (home, group) = (tempfile::tempdir().expect("directory"), GroupId::Records(0));
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let kept = || dir_names(&home.path().join(ASIDE)).expect("lists");
        for _ in 0..2 {
            let mirror = engine.mirror(group, 1).expect("opens");
            assert_eq!(mirror.get(&[1]).expect("reads"), None);
            mirror.write(vec![Op::Put(vec![1], vec![2])]).expect("writes");
            drop((mirror, engine.state(group).expect("opens")));
            // Twice, as after a crash.
            for part in [Part::ALL, Part::ALL].concat() {
                engine.set_aside(group, part).expect("moves");
            }
            assert_eq!(kept(), ["records-0", "records-0.1"]);
        }
        engine.delete_aside(group, Part::Mirror).expect("deletes");
        assert_eq!(kept(), ["records-0"]);
    }

    #[test]
    fn a_missing_store_is_never_treated_as_new() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        let open = || engine.log().and_then(|_| engine.state(GroupId::Directory)).map(drop);
        open().expect("new");
        let (log, group) = (home.path().join("raft-log"), home.path().join("groups/directory"));
        for path in
            [log.join("CURRENT"), group.join("CURRENT"), group.join("state-1/CURRENT"), log, group.join("state-1")]
        {
            let away = home.path().join("away");
            fs::rename(&path, &away).expect("moves");
            if path != group.join("state-1") {
                let error = open().expect_err("refused").to_string();
                assert!(error.contains("CURRENT") && error.contains("cluster readmit"), "{error}");
                assert!(open().is_err(), "and again");
            }
            fs::rename(&away, &path).expect("moves");
            open().expect("as before");
        }
        fs::rename(group.join("state-1"), group.join("state-2")).expect("moves");
        assert!(open().is_err());
        assert!(group.join("state-2/CURRENT").exists(), "the refusal must not delete the other state");
    }

    #[test]
    fn a_log_without_its_write_ahead_log_is_refused() {
        let home = tempfile::tempdir().expect("directory");
        let engine = RocksEngine::new(home.path(), Limits::default()).expect("opens");
        engine.log().and_then(|_| engine.state(GroupId::Directory)).expect("new");
        for file in fs::read_dir(home.path().join("raft-log")).expect("lists") {
            let path = file.expect("lists").path();
            if path.extension().is_some_and(|it| it == "log") {
                fs::remove_file(path).expect("removes");
            }
        }
        let error = engine.log().map(drop).expect_err("refused").to_string();
        assert!(error.contains("write-ahead log") && error.contains("cluster readmit"), "{error}");
    }
}
