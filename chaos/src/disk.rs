//! A simulated disk that loses writes, stalls, fills up and corrupts data, behind the same storage traits as RocksDB.
//! The oracles observe all writes to it.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::audit::merkle::Hash;
use model::base::codec;
use model::base::ids::{GroupId, NodeId, RecordId, Token};
use model::command::Command;
use model::command::envelope::Envelope;
use model::records::life::Mailbox;
use model::records::record::StoredRecord;
use model::storage::tables::{POINTER_PROGRESS, POINTERS};
use node::env::BoxFuture;
use raft::storage::memory::{Loss, MemoryEngine, Which};
use raft::storage::{Batch, Before, Check, Engine, Manifest, Op, Reader, Result, StateStore, StorageError, Store};
use raft::{StoredEntry, StoredPayload};

use crate::kill_switch::{KillSwitch, Step};
use crate::monitor::{Monitor, group_of};
use crate::rng::Rng;

/// How much unsynced data survives a crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Left {
    Nothing,
    /// A random number of whole records, and possibly part of one.
    Part,
    /// Like `Part`, but the last bytes are corrupt.
    Torn,
    /// Everything: only the process died, not the operating system.
    All,
}

/// A summary of a group's stored state, for the oracles.
#[derive(Debug, Clone, Default)]
pub struct Holds {
    pub versions: BTreeSet<(RecordId, u64)>,
    /// The link index, as pairs in which the second id is indexed under the first: each of the two linked records under
    /// their link, and the link under each of them.
    pub linked: BTreeSet<(RecordId, RecordId)>,
    /// Each pointer's token and record.
    pub pointers: BTreeSet<(Token, RecordId)>,
    /// Whether its slots keep pointers, and have finished their backfill.
    pub is_covered: bool,
    /// The keys of all rows, if it is a mirror of a records group.
    pub keys: Vec<Vec<u8>>,
    /// Notices by recipient.
    pub mailboxes: Vec<Mailbox>,
    /// Purged records that still have a row, each with the tag of its table.
    pub remains: BTreeSet<(RecordId, u8)>,
    /// How many of the first leaves are in the archive.
    pub archived: usize,
    /// The other leaves by position; None for an unreadable one.
    pub leaves: Vec<Option<Hash>>,
}

/// The disk of one node; clones share it.
#[derive(Clone)]
pub struct Disk {
    node: u64,
    memory: MemoryEngine,
    control: Arc<Mutex<Control>>,
    monitor: Monitor,
    kill_switch: KillSwitch,
}

struct Control {
    rng: Rng,
    /// The range of sync durations, in microseconds.
    sync_us: (u64, u64),
    full: bool,
    stalls_mirrors: bool,
    /// The driver is notified after this many snapshot pieces are received.
    pieces_until_cut: Option<u64>,
    cut: bool,
    spools: [MemoryEngine; 2],
}

impl Disk {
    /// An empty disk.
    pub fn new(node: u64, rng: Rng, sync_us: (u64, u64), monitor: Monitor) -> Self {
        let control = Control {
            rng,
            sync_us,
            full: false,
            stalls_mirrors: false,
            pieces_until_cut: None,
            cut: false,
            spools: Default::default(),
        };
        let (memory, control) = (MemoryEngine::default(), Arc::new(Mutex::new(control)));
        Self { node, memory, control, monitor, kill_switch: KillSwitch::default() }
    }

    /// The kill switch of the process that writes to this disk.
    pub fn kill_switch(&self) -> &KillSwitch {
        &self.kill_switch
    }

    fn control(&self) -> MutexGuard<'_, Control> {
        self.control.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets how long syncs take.
    pub fn set_sync_us(&self, sync_us: (u64, u64)) {
        self.control().sync_us = sync_us;
    }

    /// Makes the disk full, or frees space again.
    pub fn set_full(&self, full: bool) {
        self.control().full = full;
    }

    /// Makes the syncs of records mirrors hang, or lets them finish.
    pub fn stall_mirrors(&self, stalls: bool) {
        self.control().stalls_mirrors = stalls;
    }

    /// The number (`side`) of the mirror store that holds the complete copy of a group.
    fn mirror_side(&self, group: GroupId) -> Option<u8> {
        self.memory.read_file(&format!("mirror-{group}")).ok()??.first().copied()
    }

    /// Requests a notification after this many snapshot pieces; None cancels it.
    pub fn cut_after_pieces(&self, pieces: Option<u64>) {
        self.control().pieces_until_cut = pieces;
    }

    /// Whether the number of pieces given to `cut_after_pieces` has been reached since the last call.
    pub fn cut_is_due(&self) -> bool {
        std::mem::take(&mut self.control().cut)
    }

    /// Simulates a crash; `left` says how much unsynced data survives.
    pub fn crash(&self, left: Left, rng: &mut Rng) {
        self.memory.crash_with(&mut RandomLoss { left, rng });
        self.control().spools.iter().for_each(|spool| spool.crash_with(&mut RandomLoss { left, rng }));
        self.monitor.lost(self.node);
    }

    /// A copy of what is synced.
    pub fn copy(&self) -> MemoryEngine {
        self.memory.duplicate()
    }

    /// Replaces everything that a stopped node has stored, except its spools.
    pub fn replace_content(&self, content: &MemoryEngine) {
        self.memory.replace_with(content);
        self.monitor.replaced(self.node);
    }

    /// Deletes what a data directory would hold under names with this prefix.
    pub fn remove_named(&self, prefix: &str) {
        self.memory.remove_named(prefix);
    }

    /// Whether the incarnations on this disk show that `content` is an outdated copy of another node's disk.
    pub fn refutes(&self, node: NodeId, content: &MemoryEngine) -> bool {
        let logs = content.duplicate().log().ok().zip(self.copy().log().ok());
        logs.is_some_and(|(copy, witness)| raft::incarnation::is_outdated(node, &*copy, &*witness).unwrap_or(false))
    }

    /// Two spool devices, which share this disk's speed, fullness and power failures.
    pub fn spools(&self) -> Vec<Arc<dyn Engine>> {
        let device =
            |memory: &MemoryEngine| Arc::new(Spool { disk: self.clone(), memory: memory.clone() }) as Arc<dyn Engine>;
        self.control().spools.iter().map(device).collect()
    }

    /// Replaces one spool device with an empty one.
    pub fn replace_spool(&self, device: usize) {
        self.control().spools[device % 2] = MemoryEngine::default();
    }

    /// Flips a bit in stored data, and returns a description of what was damaged.
    pub fn rot(&self, which: Which, number: u64) -> Option<String> {
        // Only rows that are read again later: entries and votes, or records, versions, outbox and leaves.
        let tags: &[u8] = if which == Which::Log { &[0x01, 0x02] } else { &[0x11, 0x12, 0x20, 0x40, 0x42, 0x10] };
        let key = self.memory.rot(which, tags, number)?;
        self.monitor.rotted(self.node, which, &key);
        Some(format!("{which:?} key {:02x}..", key[0]))
    }

    /// Summarises the current state of a group.
    pub fn holds(&self, group: GroupId) -> Holds {
        self.holds_in(group, self.memory.state(group).ok().map(|store| store as Arc<dyn Store>))
    }

    /// Summarises this node's mirror of a group.
    pub fn mirror_holds(&self, group: GroupId) -> Holds {
        let store = self.mirror_side(group).and_then(|side| self.memory.mirror(group, side).ok());
        let mut holds = self.holds_in(group, store.clone());
        if let Some(store) = store.filter(|_| group.is_records()) {
            drop(store.scan(&[0], &[0xff], &mut |key, _| {
                holds.keys.push(key.to_vec());
                true
            }));
        }
        holds
    }

    fn holds_in(&self, group: GroupId, store: Option<Arc<dyn Store>>) -> Holds {
        let mut holds = Holds::default();
        if let Some(store) = store {
            holds.remains = self.monitor.seen().remains(&*store).unwrap_or_default();
            drop(store.scan(&[0x11], &[0x12], &mut |key, value| {
                let newest = codec::decode::<StoredRecord>(value).ok().map(|it| (it.header.id, it.header.version));
                // A damaged row has no readable version. Assume the newest known one, since applying a later version
                // would have read the row and stopped the node.
                holds.versions.extend(newest.or_else(|| {
                    let (id, seen) = (raft::storage::keys::record_id(key)?, self.monitor.seen());
                    let last = seen.stored.range((id, 0)..=(id, u64::MAX)).next_back().map(|(key, _)| *key);
                    last.filter(|_| seen.damaged(self.node, group))
                }));
                true
            }));
            drop(store.scan(&[0x12], &[0x13], &mut |key, _| {
                holds.versions.extend(crate::monitor::version_key(key));
                true
            }));
            drop(store.scan(&[0x1b], &[0x1c], &mut |_, value| {
                holds.mailboxes.extend(codec::decode::<Mailbox>(value));
                true
            }));
            drop(store.scan(&[0x1d], &[0x1e], &mut |key, _| {
                holds.linked.extend(linked(key));
                true
            }));
            holds
                .pointers
                .extend(POINTERS.scan(&*store).keys(usize::MAX, |it| (it.token, it.place.id)).unwrap_or_default());
            let progress = POINTER_PROGRESS.scan(&*store).values(usize::MAX).unwrap_or_default();
            holds.is_covered = !progress.is_empty() && progress.iter().all(|it| it.backfill.is_none());
            holds.archived = crate::topics::archive::archived_leaves(&*store);
            drop(store.scan(&[0x40], &[0x41], &mut |_, value| {
                holds.leaves.push(
                    model::base::codec::decode::<model::audit::leaf::StoredLeaf>(value).map(|leaf| leaf.hash()).ok(),
                );
                true
            }));
        }
        holds
    }

    async fn synced(&self) {
        let wait = {
            let mut control = self.control();
            let (from, to) = control.sync_us;
            control.rng.between(from, to)
        };
        tokio::time::sleep(Duration::from_micros(wait)).await;
    }

    fn check_space(&self) -> Result<()> {
        if !self.control().full {
            return Ok(());
        }
        Err(StorageError::Broken {
            what: "write",
            place: "the simulated disk".into(),
            reason: "no space left on device".into(),
            remedy: "make room and start the node again",
        })
    }
}

/// The two records in the key of a link.
fn linked(key: &[u8]) -> Option<(RecordId, RecordId)> {
    let (from, to) = key.get(3..)?.split_first_chunk::<16>()?;
    Some((RecordId(*from), RecordId(to.try_into().ok()?)))
}

struct RandomLoss<'a> {
    left: Left,
    rng: &'a mut Rng,
}

impl Loss for RandomLoss<'_> {
    fn journal(&mut self, which: Which, bytes: usize) -> usize {
        match self.left {
            Left::Nothing => 0,
            Left::Part | Left::Torn => self.rng.between(0, bytes as u64) as usize,
            // The operating system writes what it has received; data that a state buffered in process memory is lost.
            Left::All if which == Which::Log => bytes,
            Left::All => self.rng.between(0, bytes as u64) as usize,
        }
    }
    fn received(&mut self, _: Which, bytes: usize) -> usize {
        // File writes go through the operating system.
        self.journal(Which::Log, bytes)
    }
    fn garbles(&mut self) -> bool {
        self.left == Left::Torn
    }
}

impl Engine for Disk {
    fn log(&self) -> Result<Arc<dyn Store>> {
        Ok(Arc::new(Log { disk: self.clone(), store: self.memory.log()? }))
    }
    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        let store = self.memory.state(group)?;
        self.monitor.opened(self.node, group, &*store);
        Ok(Arc::new(State { disk: self.clone(), group, store }))
    }
    fn remove_group(&self, group: GroupId) -> Result<()> {
        self.memory.remove_group(group)
    }
    fn set_aside(&self, group: GroupId, part: raft::storage::Part) -> Result<()> {
        self.monitor.set_aside(self.node, group, part);
        self.memory.set_aside(group, part)
    }
    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        Ok(Arc::new(Mirror { disk: self.clone(), group, side, store: self.memory.mirror(group, side)? }))
    }
    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.memory.read_file(name)
    }
    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        self.check_space()?;
        self.memory.write_file(name, bytes)
    }
    fn has_data(&self) -> Result<bool> {
        self.memory.has_data()
    }
    fn place(&self) -> String {
        format!("the simulated disk of node {}", self.node)
    }
}

/// A spool device. The oracles check its effects in the audit log.
struct Spool {
    disk: Disk,
    memory: MemoryEngine,
}

impl Engine for Spool {
    fn log(&self) -> Result<Arc<dyn Store>> {
        Ok(Arc::new(Spooled { disk: self.disk.clone(), store: self.memory.log()? }))
    }
    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        self.memory.state(group)
    }
    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.memory.read_file(name)
    }
    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        self.memory.write_file(name, bytes)
    }
    fn has_data(&self) -> Result<bool> {
        self.memory.has_data()
    }
    fn place(&self) -> String {
        format!("a simulated spool of node {}", self.disk.node)
    }
}

struct Spooled {
    disk: Disk,
    store: Arc<dyn Store>,
}

impl Before for Spooled {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

impl Store for Spooled {
    fn write(&self, batch: Batch) -> Result<()> {
        self.disk.check_space()?;
        self.store.write(batch)
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        let sync = self.store.sync();
        Box::pin(async move {
            self.disk.synced().await;
            self.disk.check_space()?;
            sync.await
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

/// The key tags of log entries and of audit leaves.
const ENTRY: u8 = 0x01;
const LEAF: u8 = 0x40;

fn puts(op: &Op, tag: u8) -> bool {
    matches!(op, Op::Put(key, _) if key.first() == Some(&tag))
}

/// Whether a batch appends answer events to a log.
fn proposes_events(batch: &Batch) -> bool {
    let appends = |op: &Op| {
        let Op::Put(key, value) = op else { return false };
        if !puts(op, ENTRY) || !matches!(group_of(key), Some(GroupId::Audit(_))) {
            return false;
        }
        let Ok(StoredEntry { payload: StoredPayload::Command(bytes), .. }) = codec::decode(value) else { return false };
        codec::decode::<Envelope>(&bytes).is_ok_and(|envelope| matches!(envelope.command, Command::AppendEvents(_)))
    };
    batch.iter().any(appends)
}

struct Log {
    disk: Disk,
    store: Arc<dyn Store>,
}

impl Before for Log {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

impl Store for Log {
    fn write(&self, batch: Batch) -> Result<()> {
        self.disk.check_space()?;
        self.disk.monitor.log_written(self.disk.node, &batch);
        let proposed = self.disk.kill_switch.awaits(Step::Proposed) && proposes_events(&batch);
        self.store.write(batch)?;
        if proposed {
            self.disk.kill_switch.reached(Step::Proposed);
        }
        Ok(())
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        // A sync covers only the writes made before it begins, and only those count as durable for the oracles.
        let (sync, mark) = (self.store.sync(), self.disk.monitor.sync_begins(self.disk.node));
        Box::pin(async move {
            self.disk.synced().await;
            self.disk.check_space()?;
            sync.await?;
            self.disk.monitor.synced(self.disk.node, mark);
            Ok(())
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

struct Mirror {
    disk: Disk,
    group: GroupId,
    side: u8,
    store: Arc<dyn Store>,
}

impl Before for Mirror {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

impl Store for Mirror {
    fn write(&self, batch: Batch) -> Result<()> {
        self.disk.check_space()?;
        let is_complete = self.disk.mirror_side(self.group) == Some(self.side);
        self.disk.monitor.write_mirror((self.disk.node, self.group, self.side), is_complete, &*self.store, batch)
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        let sync = self.store.sync();
        Box::pin(async move {
            self.disk.synced().await;
            while self.group.is_records() && self.disk.control().stalls_mirrors {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            self.disk.check_space()?;
            sync.await
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

struct State {
    disk: Disk,
    group: GroupId,
    store: Arc<dyn StateStore>,
}

impl Before for State {
    type Behind = dyn StateStore;
    fn behind(&self) -> &dyn StateStore {
        &*self.store
    }
}

impl Store for State {
    fn write(&self, batch: Batch) -> Result<()> {
        self.disk.check_space()?;
        let events = matches!(self.group, GroupId::Audit(_)) && batch.iter().any(|op| puts(op, LEAF));
        if events {
            self.disk.kill_switch.reached(Step::Committed);
        }
        self.disk.monitor.state_written(self.disk.node, self.group, &batch, &*self.store);
        self.disk.monitor.write_replica(self.disk.node, self.group, &*self.store, batch)?;
        if events {
            self.disk.kill_switch.reached(Step::Applied);
        }
        Ok(())
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        let sync = self.store.sync();
        Box::pin(async move {
            self.disk.synced().await;
            self.disk.check_space()?;
            sync.await
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

impl StateStore for State {
    fn retain(&self) -> Option<Arc<dyn Store>> {
        self.store.retain()
    }
    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.disk.check_space()?;
            // The delay comes first, so that the checkpoint reflects the moment at which it is taken.
            self.disk.synced().await;
            self.store.checkpoint(name).await?;
            self.disk.monitor.checkpointed(self.disk.node, self.group);
            Ok(())
        })
    }
    fn checkpoints(&self) -> Result<Vec<String>> {
        self.store.checkpoints()
    }
    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        self.store.remove_checkpoint(name)
    }
    fn manifest<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Manifest>> {
        self.store.manifest(name)
    }
    fn read_chunk(&self, name: &str, file: &str, offset: u64) -> Result<Vec<u8>> {
        self.store.read_chunk(name, file, offset)
    }
    fn received<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<Vec<u64>>> {
        self.store.received(manifest)
    }
    fn receive(&self, manifest: &Manifest, file: usize, offset: u64, bytes: &[u8]) -> Result<()> {
        self.disk.check_space()?;
        {
            let mut control = self.disk.control();
            if let Some(pieces) = &mut control.pieces_until_cut {
                *pieces = pieces.saturating_sub(1);
                if *pieces == 0 {
                    control.pieces_until_cut = None;
                    control.cut = true;
                }
            }
        }
        self.store.receive(manifest, file, offset, bytes)
    }
    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>> {
        self.store.verify(manifest, check)
    }
    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.disk.check_space()?;
            self.disk.synced().await;
            self.store.install(manifest).await?;
            self.disk.monitor.installed(self.disk.node, self.group, &*self.store);
            Ok(())
        })
    }
}
