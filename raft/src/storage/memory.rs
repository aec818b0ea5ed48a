//! An in-memory engine that simulates crashes, for tests and the simulation. Writes are buffered until `sync` or
//! `flush`, and [`MemoryEngine::crash`] drops the rest. Checkpoints consist of several files, so that the real transfer
//! code runs.
//!
//! Unsynced writes are kept in a journal of framed batches, as on a disk. A crash may keep any number of its bytes.
//! Recovery stops at the first frame that is truncated or fails its checksum.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use model::base::ids::GroupId;
use proto::transport::BoxFuture;
use sha2::{Digest, Sha256};

use super::{
    Batch, CHUNK_BYTES_MAX, Check, Engine, Manifest, Op, Part, Reader, Result, SnapshotFile, StateStore, StorageError,
    Store, Visit,
};

type Table = BTreeMap<Bytes, Bytes>;

/// A file of a checkpoint and its bytes.
type NamedFile = (String, Vec<u8>);

/// The number of keys in one checkpoint file.
const FILE_KEYS: usize = 64;

/// A store of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Which {
    /// Logs and votes of all groups.
    Log,
    State(GroupId),
}

/// Decides how much unsynced data survives a power loss.
pub trait Loss {
    /// How many of these bytes of a store's journal of unsynced batches survive.
    fn journal(&mut self, which: Which, bytes: usize) -> usize;
    /// How many of these bytes of a file that was being received survive.
    fn received(&mut self, which: Which, bytes: usize) -> usize;
    /// Whether the last surviving bytes are corrupted.
    fn garbles(&mut self) -> bool;
}

/// A [`Loss`] in which no unsynced batch survives. Files that were being received are kept whole.
pub struct Everything;

impl Loss for Everything {
    fn journal(&mut self, _: Which, _: usize) -> usize {
        0
    }
    fn received(&mut self, _: Which, bytes: usize) -> usize {
        bytes
    }
    fn garbles(&mut self) -> bool {
        false
    }
}

/// The contents of a node's disk.
#[derive(Clone, Default)]
pub struct MemoryEngine {
    disk: Arc<Mutex<Disk>>,
}

#[derive(Clone, Default)]
struct Disk {
    log: Option<Arc<MemoryStore>>,
    states: BTreeMap<GroupId, Arc<MemoryStore>>,
    mirrors: BTreeMap<(GroupId, u8), Arc<MemoryStore>>,
    files: BTreeMap<String, Vec<u8>>,
}

impl MemoryEngine {
    /// Simulates a power loss: everything not synced or flushed is gone. Stores that were open are detached from the
    /// engine.
    pub fn crash(&self) {
        self.crash_with(&mut Everything);
    }

    /// Simulates a power loss during a write. `loss` decides how much unsynced data survives.
    pub fn crash_with(&self, loss: &mut dyn Loss) {
        let mut disk = lock(&self.disk);
        disk.log = disk.log.take().map(|store| Arc::new(store.survivor(Which::Log, loss)));
        let states = std::mem::take(&mut disk.states);
        let survivors = states.into_iter().map(|(group, store)| {
            let survivor = store.survivor(Which::State(group), loss);
            (group, Arc::new(survivor))
        });
        disk.states = survivors.collect();
        for ((group, _), store) in &mut disk.mirrors {
            *store = Arc::new(store.survivor(Which::State(*group), loss));
        }
    }

    /// Simulates a process exit without a power loss: the operating system still writes what it was given.
    pub fn process_ends(&self) {
        struct Nothing;
        impl Loss for Nothing {
            fn journal(&mut self, _: Which, bytes: usize) -> usize {
                bytes
            }
            fn received(&mut self, _: Which, bytes: usize) -> usize {
                bytes
            }
            fn garbles(&mut self) -> bool {
                false
            }
        }
        self.crash_with(&mut Nothing);
    }

    /// A separate copy of what is synced, like a snapshot of a volume.
    pub fn duplicate(&self) -> Self {
        let copy = Self { disk: Arc::new(Mutex::new(lock(&self.disk).clone())) };
        copy.crash();
        copy
    }

    /// Replaces everything by a copy of another disk.
    pub fn replace_with(&self, other: &Self) {
        let content = std::mem::take(&mut *lock(&other.duplicate().disk));
        *lock(&self.disk) = content;
    }

    /// Deletes the files and stores whose names in a data directory would have this prefix.
    #[doc(hidden)]
    pub fn remove_named(&self, prefix: &str) {
        let mut disk = lock(&self.disk);
        disk.files.retain(|name, _| !name.starts_with(prefix));
        disk.log.take_if(|_| "raft-log".starts_with(prefix));
        disk.states.retain(|_, _| !"groups".starts_with(prefix));
        disk.mirrors.retain(|_, _| !"mirrors".starts_with(prefix));
    }

    /// Flips a bit of a stored value, as a failing disk does. It picks the `number`th key, wrapping around, among those
    /// that start with one of `tags`. Returns that key, if there is one.
    pub fn rot(&self, which: Which, tags: &[u8], number: u64) -> Option<Vec<u8>> {
        let store = {
            let disk = lock(&self.disk);
            match which {
                Which::Log => disk.log.clone(),
                Which::State(group) => disk.states.get(&group).cloned(),
            }?
        };
        let mut visible = store.visible_mut();
        let keys: Vec<&Bytes> =
            visible.keys().filter(|key| key.first().is_some_and(|tag| tags.contains(tag))).collect();
        let key = keys.get((number % keys.len().max(1) as u64) as usize).copied()?.clone();
        let mut value = visible.get(&key)?.to_vec();
        let bit = (number / 7) as usize % (value.len() * 8).max(1);
        *value.get_mut(bit / 8)? ^= 1 << (bit % 8);
        let value = Bytes::from(value);
        Arc::make_mut(&mut visible).insert(key.clone(), value.clone());
        let mut backing = lock(&store.backing);
        backing.settle(u64::MAX);
        backing.table.insert(key.clone(), value);
        Some(key.to_vec())
    }
}

impl Engine for MemoryEngine {
    fn log(&self) -> Result<Arc<dyn Store>> {
        let mut disk = lock(&self.disk);
        Ok(disk.log.get_or_insert_default().clone())
    }

    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        let mut disk = lock(&self.disk);
        Ok(disk.states.entry(group).or_default().clone())
    }

    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        Ok(lock(&self.disk).mirrors.entry((group, side)).or_default().clone())
    }

    fn remove_group(&self, group: GroupId) -> Result<()> {
        let Disk { states, mirrors, .. } = &mut *lock(&self.disk);
        let mirrors = mirrors.range_mut((group, 0)..=(group, u8::MAX)).map(|(_, store)| store);
        mirrors.chain(states.get_mut(&group)).for_each(|store| *store = Arc::default());
        Ok(())
    }

    fn set_aside(&self, group: GroupId, part: Part) -> Result<()> {
        let mut disk = lock(&self.disk);
        match part {
            Part::State => drop(disk.states.remove(&group)),
            Part::Mirror => disk.mirrors.retain(|(of, side), _| *of != group || *side > 1),
        }
        Ok(())
    }

    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        Ok(lock(&self.disk).files.get(name).cloned())
    }

    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        lock(&self.disk).files.insert(name.to_string(), bytes.to_vec());
        Ok(())
    }

    fn has_data(&self) -> Result<bool> {
        let disk = lock(&self.disk);
        Ok(disk.log.is_some() || !disk.states.is_empty())
    }

    fn place(&self) -> String {
        "memory".to_string()
    }
}

/// One store: what readers see, and what a crash leaves.
#[derive(Default)]
pub struct MemoryStore {
    /// Shared with views, so that a write copies the table only while one of them is open.
    visible: RwLock<Arc<Table>>,
    backing: Mutex<Backing>,
}

/// The durable data and the unsynced batches.
#[derive(Default)]
struct Backing {
    table: Table,
    /// Batches that were written so far.
    written: u64,
    /// Those of them that are not synced, with their numbers.
    unsynced: VecDeque<(u64, SharedBatch)>,
    checkpoints: Vec<(String, Vec<NamedFile>)>,
    incoming: BTreeMap<[u8; 32], BTreeMap<String, Vec<u8>>>,
}

impl Backing {
    /// Makes the batches up to a number durable.
    fn settle(&mut self, upto: u64) {
        while self.unsynced.front().is_some_and(|(number, _)| *number <= upto) {
            let Some((_, batch)) = self.unsynced.pop_front() else { break };
            apply(&mut self.table, &batch);
        }
    }
}

/// A change whose bytes are shared between the visible and the durable data.
enum SharedOp {
    Put(Bytes, Bytes),
    Delete(Bytes),
    DeleteRange(Bytes, Bytes),
}

type SharedBatch = Vec<SharedOp>;

fn shared(batch: Batch) -> SharedBatch {
    let share = |op| match op {
        Op::Put(key, value) => SharedOp::Put(key.into(), value.into()),
        Op::Delete(key) => SharedOp::Delete(key.into()),
        Op::DeleteRange(from, to) => SharedOp::DeleteRange(from.into(), to.into()),
    };
    batch.into_iter().map(share).collect()
}

fn apply(table: &mut Table, batch: &SharedBatch) {
    for op in batch {
        match op {
            SharedOp::Put(key, value) => drop(table.insert(key.clone(), value.clone())),
            SharedOp::Delete(key) => drop(table.remove(key)),
            SharedOp::DeleteRange(from, to) => {
                if from < to {
                    let gone: Vec<Bytes> = table.range(from.clone()..to.clone()).map(|(key, _)| key.clone()).collect();
                    gone.iter().for_each(|key| drop(table.remove(key)));
                }
            }
        }
    }
}

/// A batch as the journal holds it: length, checksum, changes.
fn frame(batch: &SharedBatch) -> Vec<u8> {
    let mut body = Vec::new();
    for op in batch {
        let (kind, first, second): (u8, &[u8], &[u8]) = match op {
            SharedOp::Put(key, value) => (1, key, value),
            SharedOp::Delete(key) => (2, key, &[]),
            SharedOp::DeleteRange(from, to) => (3, from, to),
        };
        body.push(kind);
        for part in [first, second] {
            body.extend_from_slice(&(part.len() as u32).to_be_bytes());
            body.extend_from_slice(part);
        }
    }
    let mut framed = (body.len() as u32).to_be_bytes().to_vec();
    framed.extend_from_slice(&Sha256::digest(&body)[..8]);
    framed.extend_from_slice(&body);
    framed
}

/// The batches of a journal up to the first frame that is not whole.
fn recover(mut journal: &[u8]) -> Vec<SharedBatch> {
    let mut batches = Vec::new();
    while let Some((length, rest)) = journal.split_first_chunk::<4>()
        && let Some((checksum, rest)) = rest.split_first_chunk::<8>()
        && let Some(body) = rest.get(..u32::from_be_bytes(*length) as usize)
        && Sha256::digest(body)[..8] == *checksum
        && let Some(batch) = unframe(body)
    {
        batches.push(batch);
        journal = &rest[body.len()..];
    }
    batches
}

fn unframe(mut body: &[u8]) -> Option<SharedBatch> {
    let mut batch = Vec::new();
    while let Some((kind, rest)) = body.split_first() {
        body = rest;
        let mut part = || {
            let (length, rest) = body.split_first_chunk::<4>()?;
            let part = rest.get(..u32::from_be_bytes(*length) as usize)?;
            body = &rest[part.len()..];
            Some(Bytes::copy_from_slice(part))
        };
        let (first, second) = (part()?, part()?);
        batch.push(match kind {
            1 => SharedOp::Put(first, second),
            2 => SharedOp::Delete(first),
            3 => SharedOp::DeleteRange(first, second),
            _ => return None,
        });
    }
    Some(batch)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

impl MemoryStore {
    fn visible(&self) -> RwLockReadGuard<'_, Arc<Table>> {
        self.visible.read().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    fn visible_mut(&self) -> RwLockWriteGuard<'_, Arc<Table>> {
        self.visible.write().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// A new store with what survives a crash. The old store is not modified.
    fn survivor(&self, which: Which, loss: &mut dyn Loss) -> Self {
        let backing = lock(&self.backing);
        let mut journal: Vec<u8> = backing.unsynced.iter().flat_map(|(_, batch)| frame(batch)).collect();
        let survives = loss.journal(which, journal.len()).min(journal.len());
        tear(&mut journal, survives, loss);
        let mut table = backing.table.clone();
        recover(&journal).iter().for_each(|batch| apply(&mut table, batch));
        let mut incoming = backing.incoming.clone();
        for bytes in incoming.values_mut().flat_map(|files| files.values_mut()) {
            let survives = loss.received(which, bytes.len()).min(bytes.len());
            tear(bytes, survives, loss);
        }
        let checkpoints = backing.checkpoints.clone();
        let backing = Backing { table: table.clone(), incoming, checkpoints, ..Backing::default() };
        Self { visible: RwLock::new(Arc::new(table)), backing: Mutex::new(backing) }
    }
}

/// Truncates written data, and possibly corrupts its last bytes.
fn tear(bytes: &mut Vec<u8>, survives: usize, loss: &mut dyn Loss) {
    if survives < bytes.len() {
        bytes.truncate(survives);
        if loss.garbles() {
            bytes.iter_mut().rev().take(16).for_each(|byte| *byte = !*byte);
        }
    }
}

impl Reader for MemoryStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        Reader::get(&**self.visible(), key)
    }
    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        let table = self.visible().clone();
        table.scan(from, to, visit)
    }
    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        let table = self.visible().clone();
        table.scan_back(from, to, visit)
    }
}

impl Store for MemoryStore {
    fn write(&self, batch: Batch) -> Result<()> {
        let batch = shared(batch);
        let mut visible = self.visible_mut();
        apply(Arc::make_mut(&mut visible), &batch);
        let mut backing = lock(&self.backing);
        backing.written += 1;
        let number = backing.written;
        backing.unsynced.push_back((number, batch));
        Ok(())
    }

    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        // The sync covers writes made before the call, not those made while it waits.
        let upto = lock(&self.backing).written;
        Box::pin(async move {
            tokio::task::yield_now().await;
            lock(&self.backing).settle(upto);
            Ok(())
        })
    }

    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        let table = self.visible().clone();
        read(&*table)
    }
}

impl StateStore for MemoryStore {
    fn retain(&self) -> Option<Arc<dyn Store>> {
        Some(Arc::new(Self { visible: RwLock::new(self.visible().clone()), backing: Mutex::default() }))
    }

    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        let table = self.visible();
        let rows: Vec<(&Bytes, &Bytes)> = table.iter().collect();
        let mut files: Vec<NamedFile> = vec![("000000.table".into(), Vec::new())];
        for (number, chunk) in rows.chunks(FILE_KEYS).enumerate() {
            // Allocate once instead of growing with each row, because every snapshot copies the whole state.
            let mut bytes = Vec::with_capacity(chunk.iter().map(|(key, value)| 8 + key.len() + value.len()).sum());
            for (key, value) in chunk {
                for part in [key, value] {
                    bytes.extend_from_slice(&(part.len() as u32).to_be_bytes());
                    bytes.extend_from_slice(part);
                }
            }
            files.push((format!("{:06}.table", number + 1), bytes));
        }
        let mut backing = lock(&self.backing);
        backing.settle(u64::MAX);
        backing.checkpoints.retain(|(other, _)| other != name);
        backing.checkpoints.push((name.to_string(), files));
        backing.checkpoints.sort();
        Box::pin(async { Ok(()) })
    }

    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        lock(&self.backing).checkpoints.retain(|(other, _)| other != name);
        Box::pin(async { Ok(()) })
    }

    fn checkpoints(&self) -> Result<Vec<String>> {
        Ok(lock(&self.backing).checkpoints.iter().map(|(name, _)| name.clone()).collect())
    }

    fn manifest<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Manifest>> {
        let backing = lock(&self.backing);
        let found = backing.checkpoints.iter().find(|(other, _)| other == name);
        let manifest = found.map(|(_, files)| Manifest {
            files: files
                .iter()
                .map(|(name, bytes)| SnapshotFile {
                    name: name.clone(),
                    length: bytes.len() as u64,
                    sha256: Sha256::digest(bytes).into(),
                })
                .collect(),
        });
        let result = manifest.ok_or_else(|| StorageError::NoSnapshot(name.to_string()));
        Box::pin(async { result })
    }

    fn read_chunk(&self, name: &str, file: &str, offset: u64) -> Result<Vec<u8>> {
        let backing = lock(&self.backing);
        let files = backing.checkpoints.iter().find(|(other, _)| other == name).map(|(_, files)| files);
        let bytes = files.and_then(|files| files.iter().find(|(other, _)| other == file)).map(|(_, bytes)| bytes);
        let bytes = bytes.ok_or_else(|| StorageError::NoSnapshot(name.to_string()))?;
        let from = usize::try_from(offset).unwrap_or(usize::MAX).min(bytes.len());
        let to = (from + CHUNK_BYTES_MAX).min(bytes.len());
        Ok(bytes[from..to].to_vec())
    }

    fn received<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<Vec<u64>>> {
        Box::pin(async move {
            manifest.check()?;
            let mut backing = lock(&self.backing);
            let mut files = backing.incoming.remove(&manifest.digest()).unwrap_or_default();
            let others = std::mem::take(&mut backing.incoming);
            for (name, bytes) in others.into_values().flatten() {
                let same = |file: &&SnapshotFile| file.name == name && file.sha256 == *Sha256::digest(&bytes);
                if manifest.files.iter().any(|file| same(&file)) {
                    files.entry(name).or_insert(bytes);
                }
            }
            let length = |file: &SnapshotFile| files.get(&file.name).map_or(0, |bytes| bytes.len() as u64);
            let lengths = manifest.files.iter().map(length).collect();
            backing.incoming.insert(manifest.digest(), files);
            Ok(lengths)
        })
    }

    fn receive(&self, manifest: &Manifest, file: usize, offset: u64, bytes: &[u8]) -> Result<()> {
        let name = manifest.files.get(file).map(|file| file.name.clone());
        let name = name.ok_or_else(|| StorageError::Snapshot(format!("no file {file}")))?;
        let mut backing = lock(&self.backing);
        let data = backing.incoming.entry(manifest.digest()).or_default().entry(name).or_default();
        if data.len() as u64 != offset {
            return Err(StorageError::Snapshot(format!("chunk at {offset}, expected {}", data.len())));
        }
        data.extend_from_slice(bytes);
        Ok(())
    }

    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let mut backing = lock(&self.backing);
            let files = backing.incoming.entry(manifest.digest()).or_default();
            let (mut table, mut wrong) = (Table::new(), None);
            for file in &manifest.files {
                let bytes = files.get(&file.name).map(Vec::as_slice).unwrap_or_default();
                let whole = bytes.len() as u64 == file.length;
                if whole && <[u8; 32]>::from(Sha256::digest(bytes)) == file.sha256 {
                    read_rows(bytes, &mut table)?;
                    continue;
                }
                wrong.get_or_insert(&file.name);
                if whole {
                    files.remove(&file.name);
                }
            }
            if let Some(name) = wrong {
                return Err(StorageError::Snapshot(format!("{name} does not match its digest")));
            }
            let checked = check(&table);
            if checked.is_err() {
                backing.incoming.remove(&manifest.digest());
            }
            checked
        })
    }

    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.verify(manifest, Arc::new(|_| Ok(()))).await?;
            let mut visible = self.visible_mut();
            let mut backing = lock(&self.backing);
            let files = backing.incoming.get(&manifest.digest()).cloned().unwrap_or_default();
            let mut table = Table::new();
            for file in &manifest.files {
                read_rows(files.get(&file.name).map(Vec::as_slice).unwrap_or_default(), &mut table)?;
            }
            backing.incoming.remove(&manifest.digest());
            backing.unsynced.clear();
            backing.table = table.clone();
            backing.checkpoints.clear();
            *visible = Arc::new(table);
            Ok(())
        })
    }
}

fn read_rows(mut bytes: &[u8], table: &mut Table) -> Result<()> {
    let truncated = || StorageError::Snapshot("a row is cut off".into());
    let mut part = || -> Result<Option<Vec<u8>>> {
        if bytes.is_empty() {
            return Ok(None);
        }
        let (length, rest) = bytes.split_first_chunk::<4>().ok_or_else(truncated)?;
        let length = u32::from_be_bytes(*length) as usize;
        let value = rest.get(..length).ok_or_else(truncated)?.to_vec();
        bytes = &rest[length..];
        Ok(Some(value))
    };
    while let Some(key) = part()? {
        table.insert(key.into(), part()?.ok_or_else(truncated)?.into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::conformance;

    #[tokio::test]
    async fn conforms() {
        let engine = MemoryEngine::default();
        let crashing = engine.clone();
        conformance::run(Arc::new(engine), &move || {
            crashing.crash();
            Arc::new(crashing.clone())
        })
        .await;
    }

    /// Keeps this many bytes of each journal.
    struct Leaves(usize, bool);
    impl Loss for Leaves {
        fn journal(&mut self, _: Which, _: usize) -> usize {
            self.0
        }
        fn received(&mut self, _: Which, bytes: usize) -> usize {
            bytes
        }
        fn garbles(&mut self) -> bool {
            self.1
        }
    }

    #[tokio::test]
    async fn a_crash_keeps_synced_batches_and_a_prefix_of_complete_unsynced_ones() {
        let put = |key: u8| vec![Op::Put(vec![key], vec![key; 20])];
        let bytes_of = |batch: Batch| frame(&shared(batch)).len();
        let one = bytes_of(put(1));
        for (left, garbled, expected) in [
            (0, false, vec![0]),
            (one - 1, false, vec![0]),
            (one, false, vec![0, 1]),
            (2 * one - 1, false, vec![0, 1]),
            (2 * one, true, vec![0, 1]),
            (3 * one, false, vec![0, 1, 2, 3]),
        ] {
            let engine = MemoryEngine::default();
            let log = engine.log().expect("opens");
            log.write(put(0)).expect("writes");
            log.sync().await.expect("syncs");
            (1..=3).for_each(|key| log.write(put(key)).expect("writes"));
            engine.crash_with(&mut Leaves(left, garbled));
            let mut found = Vec::new();
            let log = engine.log().expect("opens");
            log.scan(&[0], &[9], &mut |key, _| {
                found.push(key[0]);
                true
            })
            .expect("scans");
            assert_eq!(found, expected, "{left} bytes, garbled: {garbled}");
        }
    }

    #[tokio::test]
    async fn rot_flips_one_bit_permanently() {
        let engine = MemoryEngine::default();
        let log = engine.log().expect("opens");
        log.write(vec![Op::Put(vec![1, 7], vec![0; 4]), Op::Put(vec![2, 7], vec![0; 4])]).expect("writes");
        assert_eq!(engine.rot(Which::Log, &[2], 21), Some(vec![2, 7]));
        assert_eq!(engine.rot(Which::Log, &[3], 0), None);
        engine.crash();
        let log = engine.log().expect("opens");
        assert_eq!(log.get(&[2, 7]).expect("reads"), Some(vec![0b1000, 0, 0, 0]));
        assert_eq!(log.get(&[1, 7]).expect("reads"), Some(vec![0; 4]));
    }
}
