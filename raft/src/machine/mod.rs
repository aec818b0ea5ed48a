//! The state machine of a replica. It runs `model::command::decide` on each entry, writes the data and the applied
//! index in one batch, and only then responds.

mod changed;
mod copies;
mod damage;
mod hot;
mod reached;
mod scrubbed;
mod state;

pub use copies::NextCopy;
pub(crate) use copies::has_backlog;
pub(crate) use damage::Phase;
pub(crate) use model::storage::{Among, Overlay};
pub use model::storage::{BodyRow, Facts, Fed, Page};
pub use reached::Reached;
pub use state::{State, intact};

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError};

use futures_util::{Stream, TryStreamExt};
use model::base::codec;
use model::base::error::RefusalCode;
use model::base::ids::{GroupId, SlotId};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::level::Level;
use model::cluster::scale::{Held, Moved};
use model::command::decide::{Context, decide};
use model::command::envelope::Envelope;
use model::command::{Command, Outcome};
use model::storage::tables::MIRRORED;
use model::storage::view::{View, Write};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use prometheus::{Histogram, IntCounter};
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

use crate::metrics::GroupMetrics;
use crate::mirror::Journal;
use crate::network::Pace;
use crate::outbox::Posts;
use crate::storage::{CachedStore, Check, Engine, Op, Result, StateStore, StorageError, deletion, keys};
use crate::types::{
    Applied, Config, LogId, Position, Snapshot, SnapshotFiles, SnapshotMeta, StoredLogId, StoredMembership,
};

/// The maximum number of entries applied in one batch.
const BATCH_ENTRIES_MAX: usize = 256;
/// In a mirrored group a batch also ends after this many writes or bytes of commands, so that its changes fit a
/// message.
const MIRRORED_BATCH: (usize, usize) = (512, 128 * 1024);
/// Checkpoints kept, newest first, besides those that are being sent.
const CHECKPOINTS_KEPT: usize = 2;

/// The replica's observable progress: how far it has applied, and how often a snapshot has replaced its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    pub applied: u64,
    pub installs: u64,
    /// Incremented by each snapshot, and by each batch that changes agencies, agreements, memoranda, roles, access
    /// policies, data encryption keys, the root key register or the cluster's growth settings. Values of those that
    /// were read under another count may be stale.
    pub powers: u64,
    /// The lower bound on the current time that the applied entries prove.
    pub reached: Reached,
}

/// The state machine; clones share it.
#[derive(Clone)]
pub struct Machine(Arc<Inner>);

struct Inner {
    group: GroupId,
    store: Arc<dyn StateStore>,
    hot: hot::HotRows,
    /// The replica's journal.
    journal: Journal,
    copies: copies::Copies,
    engine: Arc<dyn Engine>,
    metrics: GroupMetrics,
    /// Held while a batch is applied, and while a snapshot takes a consistent position and checkpoint.
    position: Mutex<Position>,
    progress: watch::Sender<Progress>,
    /// The checkpoints being sent, with the number of transfers of each.
    sending: std::sync::Mutex<BTreeMap<String, usize>>,
    /// Corruption that a read found. The node stops, because the extent of the damage is unknown.
    damage: OnceLock<String>,
    /// The highest feature level that this machine applies, if lower than the newest.
    known: OnceLock<Level>,
    /// The feature level of the stored state.
    level: AtomicU16,
    posts: Posts,
    pace: Pace,
    /// The group's metrics for applied entries and apply time, created with the first batch.
    applying: OnceLock<(IntCounter, Histogram)>,
    /// Incremented before each change of the group's slot holdings is stored.
    moves: AtomicU64,
    /// The slot holdings, with the value of `moves` that they correspond to.
    moved: std::sync::Mutex<(u64, Arc<Moved>)>,
    /// By slot, the versions of records that were applied since the start.
    writes: std::sync::Mutex<BTreeMap<SlotId, u64>>,
    changed: changed::Changed,
}

impl Machine {
    /// Opens the state of a group.
    pub fn open(group: GroupId, engine: Arc<dyn Engine>, metrics: GroupMetrics) -> Result<Self> {
        let store: Arc<dyn StateStore> = Arc::new(CachedStore::new(group, engine.state(group)?));
        if planted(KnownBug::SequenceResetAfterRestart) {
            store.write(vec![Op::DeleteRange(vec![0x45], vec![0x47])])?;
        }
        let position = State(&*store).position()?;
        let applied = position.applied.map_or(0, |id| id.index);
        let reached = Reached::new(position.time, Instant::now());
        let (progress, _) = watch::channel(Progress { applied, installs: 0, powers: 0, reached });
        let (position, sending, damage) = (Mutex::new(position), std::sync::Mutex::default(), OnceLock::new());
        let moved = std::sync::Mutex::new((0, Arc::new(State(&*store).moved()?)));
        let level = AtomicU16::new(State(&*store).level()?.0);
        Ok(Self(Arc::new(Inner {
            group,
            hot: hot::HotRows::new(store.clone()),
            journal: Journal::open(State(&*store))?,
            copies: Default::default(),
            store,
            engine,
            metrics,
            position,
            progress,
            sending,
            damage,
            known: OnceLock::new(),
            level,
            posts: Posts::default(),
            pace: Pace::default(),
            applying: OnceLock::new(),
            moves: AtomicU64::new(0),
            moved,
            writes: std::sync::Mutex::default(),
            changed: changed::Changed::default(),
        })))
    }

    /// Limits the feature level that it applies, like an older software version. The state must not already be above
    /// that level.
    pub fn knowing(self, known: Level) -> Result<Self> {
        self.0.known.get_or_init(|| known);
        self.require_supported(State(&*self.0.store).level()?)?;
        Ok(self)
    }

    fn known(&self) -> Level {
        self.0.known.get().copied().unwrap_or(Level::NEWEST)
    }

    fn require_supported(&self, level: Level) -> Result<()> {
        if level <= self.known() {
            return Ok(());
        }
        let reason = format!("it needs feature level {level}, and this node knows {}", self.known());
        Err(StorageError::Newer { place: self.0.group.to_string(), reason })
    }

    /// The group.
    pub fn group(&self) -> GroupId {
        self.0.group
    }

    /// The feature level that this replica has applied, without a storage read.
    pub fn level(&self) -> Level {
        Level(self.0.level.load(Ordering::SeqCst))
    }

    fn reread_level(&self) -> Result<()> {
        self.0.level.store(State(&*self.serving_store()).level()?.0, Ordering::SeqCst);
        Ok(())
    }

    pub(crate) fn replica_journal(&self) -> &Journal {
        &self.0.journal
    }

    pub(crate) fn posts(&self) -> &Posts {
        &self.0.posts
    }

    pub(crate) fn pace(&self) -> &Pace {
        &self.0.pace
    }

    pub(crate) fn metrics(&self) -> &GroupMetrics {
        &self.0.metrics
    }

    /// The state's store.
    pub fn store(&self) -> &Arc<dyn StateStore> {
        &self.0.store
    }

    /// Subscribes to the replica's progress.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    /// The current progress.
    #[doc(hidden)]
    pub fn progress_now(&self) -> Progress {
        *self.0.progress.borrow()
    }

    /// Reads a consistent view of the state. A mirror fails on any table that it does not have in full.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> Result<T>) -> Result<T> {
        self.read_as(false, read)
    }

    pub(crate) fn read_as<T>(&self, is_watch_read: bool, read: impl FnOnce(State<'_>) -> Result<T>) -> Result<T> {
        let (mut read, mut result) = (Some(read), None);
        let viewed = self.view(is_watch_read, &mut |state| {
            if let Some(read) = read.take() {
                result = Some(read(state)?);
            }
            Ok(())
        });
        if let Err(error @ (StorageError::Broken { .. } | StorageError::Damaged { .. })) = &viewed {
            self.fail_in_read(error);
        }
        viewed?;
        result.ok_or_else(|| self.damaged("a view was not read".into()))
    }

    /// The group's record of moved slots, with the change count that it corresponds to. The digest of a slot's copy is
    /// not kept current in it.
    pub fn moved(&self) -> (u64, Arc<Moved>) {
        self.0.moved.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The number of slot changes started. Call it during a read: if it equals the count from [`Self::moved`], the
    /// state being read has those holdings.
    pub fn moves(&self) -> u64 {
        self.0.moves.load(Ordering::SeqCst)
    }

    fn record_moves(&self, moved: Moved) {
        *self.0.moved.lock().unwrap_or_else(PoisonError::into_inner) = (self.moves(), Arc::new(moved));
    }

    /// By slot, the versions of records that this replica has applied since its start.
    pub fn writes(&self) -> BTreeMap<SlotId, u64> {
        self.0.writes.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn count(&self, writes: &[Write]) {
        for write in writes {
            if let Write::PutRecord(record) = write {
                let mut counts = self.0.writes.lock().unwrap_or_else(PoisonError::into_inner);
                *counts.entry(record.header.id.slot()).or_default() += 1;
            }
        }
    }

    /// The corruption that a read found, if any.
    pub fn damage(&self) -> Option<String> {
        self.0.damage.get().cloned()
    }

    /// The addresses of the group's members, according to this state.
    pub async fn addresses(&self) -> Vec<String> {
        let position = self.with_journal(Journal::position);
        position.members.iter().flat_map(|members| members.addresses.values().cloned()).collect()
    }

    /// Nodes verify signatures before proposing, so an entry refused for its signature came from a member that skipped
    /// the check (T16).
    fn report_refused_signature(&self, index: u64, outcome: &Outcome) {
        if let Outcome::Refused(refusal) = outcome
            && refusal.code == RefusalCode::SignatureRefused
        {
            self.0.metrics.unsigned.inc();
            tracing::error!(group = %self.0.group, index, "refused a proposal without an authorised signature");
        }
    }

    /// Makes everything applied so far durable.
    pub async fn flush(&self) -> Result<()> {
        if let Some(mirror) = self.mirror() {
            mirror.store.sync().await?;
        }
        self.0.store.sync().await
    }

    /// Reads the whole state, recording any corruption as a normal read does.
    pub fn inspect(&self) -> Result<()> {
        self.read(state::intact)
    }

    /// Checks that a received state is at the claimed entry and that every row is intact. The transfer's digests prove
    /// only that it matches the sender's files.
    pub fn check_of(&self, meta: &SnapshotMeta) -> Check {
        let announced = meta.last_log_id.map(StoredLogId::from);
        let machine = self.clone();
        Arc::new(move |reader| {
            machine.require_supported(State(reader).level()?)?;
            let found = State(reader).position()?.applied;
            if found != announced && !planted(KnownBug::SnapshotPositionBeforeData) {
                return Err(StorageError::Snapshot(format!("it is at {found:?}, announced was {announced:?}")));
            }
            if planted(KnownBug::DamagedSnapshotTaken) { Ok(()) } else { state::intact(State(reader)) }
        })
    }

    fn damaged(&self, reason: String) -> StorageError {
        StorageError::Damaged { place: format!("the state of {}", self.0.group), reason }
    }

    /// Writes the overlay's changes and the new `position` to the store in one batch, and notifies readers.
    fn commit(&self, overlay: Overlay<'_>, position: &Position) -> io::Result<()> {
        let (mut held, known) = (overlay.held_anew().clone(), self.moved().1);
        // Ignore a slot whose only change is the digest of the rows copied so far in a move. Every copied part changes
        // it, no reader needs it, and each counted change makes all readers reload.
        held.retain(|slot, held| known.get(slot).is_none_or(|known| Held { staged: known.staged, ..*held } != *known));
        let (serves_reads, changes_cached_rows) = (self.reads_replica(), overlay.changes_powers());
        held.retain(|_, _| serves_reads);
        self.0.moves.fetch_add((!held.is_empty()).into(), Ordering::SeqCst);
        let mut batch = overlay.into_batch();
        let posted = Posts::among(&batch);
        let puts = batch.iter().filter_map(|op| if let Op::Put(key, _) = op { Some(key) } else { None });
        let changed = changed::records_among(puts);
        let raises_level = batch.iter().any(|op| matches!(op, Op::Put(key, _) if key == keys::LEVEL));
        let enables_mirrors = || batch.iter().any(|op| matches!(op, Op::Put(key, _) if key == MIRRORED.tag));
        let mut watched = match self.watch_head().is_some() || enables_mirrors() {
            true => model::storage::watch::project(self.0.group, &batch).map_err(io::Error::other)?,
            false => Default::default(),
        };
        model::storage::watch::leave_out(&self.0.hot, &mut watched).map_err(io::Error::other)?;
        self.0.hot.note(&batch);
        batch.extend((!watched.is_empty()).then(|| Journal::head_row(position)));
        let stored = codec::encode(position).map_err(io::Error::other)?;
        if planted(KnownBug::AppliedIndexOutsideTheBatch) {
            self.0.store.write(std::mem::take(&mut batch)).map_err(io::Error::other)?;
        }
        batch.push(Op::Put(keys::APPLIED.to_vec(), stored));
        self.0.store.write(batch).map_err(io::Error::other)?;
        self.0.posts.record(posted);
        self.0.changed.note(changed);
        self.0.journal.record(position.clone(), watched);
        if raises_level && serves_reads {
            self.reread_level().map_err(io::Error::other)?;
        }
        if !held.is_empty() {
            // Update the slot holdings in memory. Reading them again would scan a thousand rows, each with many old
            // versions in the store.
            let mut moved = Moved::clone(&known);
            moved.extend(held);
            self.record_moves(moved);
        }
        if serves_reads {
            self.announce(position, changes_cached_rows, false);
        }
        Ok(())
    }

    /// Trims the feed up to an index, unless a snapshot has replaced the state since `installs` was read. The new state
    /// has a different feed, which must not appear to be indexed.
    pub async fn trim_feed(&self, installs: u64, upto: u64) -> Result<()> {
        if let Some(mirror) = self.serving_mirror() {
            // After a crash, an index that is ahead of the mirror would not answer until the next pull.
            mirror.store.sync().await?;
        }
        let _unchanged = self.0.position.lock().await;
        let store = self.serving_store();
        let trimmed = State(&*store).feed_trimmed()?;
        if self.0.progress.borrow().installs != installs || trimmed >= upto || self.reads_replaced() {
            return Ok(());
        }
        let gone = if planted(KnownBug::FeedTrimmedTooFar) { self.0.progress.borrow().applied } else { upto };
        let (from, to) = (keys::feed(trimmed + 1, 0), keys::feed(gone.saturating_add(1), 0));
        let mut batch = deletion(&*store, from, to)?;
        batch.push(Op::Put(keys::FEED_TRIMMED.to_vec(), upto.to_be_bytes().to_vec()));
        store.write(batch)
    }

    /// Keeps a checkpoint until the guard is dropped.
    pub fn sending(&self, name: &str) -> Sending {
        *self.0.sending.lock().unwrap_or_else(PoisonError::into_inner).entry(name.to_string()).or_default() += 1;
        Sending { machine: self.clone(), name: name.to_string() }
    }

    /// Takes a checkpoint that is not a Raft snapshot, and returns its position.
    pub(crate) async fn checkpoint(&self, name: &str) -> Result<Position> {
        self.flush().await?;
        let position = self.0.position.lock().await;
        self.0.store.checkpoint(name).await?;
        Ok(position.clone())
    }

    fn snapshot_file(&self) -> String {
        format!("snapshot-{}", self.0.group)
    }

    async fn take_snapshot(&self) -> Result<Snapshot> {
        // Most of the flush happens before the lock, so that applies wait only for the rest and the hard links.
        if !planted(KnownBug::LogPurgedAboveFlushed) {
            self.flush().await?;
        }
        let before = self.0.position.lock().await.clone();
        if planted(KnownBug::SnapshotPositionBeforeData) {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        let position_guard = self.0.position.lock().await;
        let position = if planted(KnownBug::SnapshotPositionBeforeData) { before } else { position_guard.clone() };
        let applied = position.applied.map_or((0, 0), |id| (id.term, id.index));
        let name = checkpoint_name(applied);
        let is_current =
            |snapshot: Snapshot| matches!(snapshot.snapshot, SnapshotFiles::Checkpoint(ref it) if *it == name);
        // Reuse a snapshot of the same entry: replacing it would break a transfer in progress.
        if !self.current_snapshot()?.is_some_and(is_current) {
            if !planted(KnownBug::LogPurgedAboveFlushed) {
                self.0.store.checkpoint(&name).await?;
            }
            self.remember_snapshot(&name, &position)?;
        }
        let at = position;
        drop(position_guard);
        self.drop_old_checkpoints(&name).await?;
        self.0.metrics.snapshots.with_label_values(&[&self.0.group.to_string()]).inc();
        let meta = at.meta().map_err(|error| self.damaged(error.to_string()))?;
        Ok(Snapshot { meta, snapshot: SnapshotFiles::Checkpoint(name) })
    }

    async fn drop_old_checkpoints(&self, newest: &str) -> Result<()> {
        let mut names = self.0.store.checkpoints()?;
        names.sort_by_key(|name| std::cmp::Reverse(checkpoint_position(name)));
        let sending = self.0.sending.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let kept = |name: &String| name == newest || sending.contains_key(name);
        for old in names.iter().skip(CHECKPOINTS_KEPT).filter(|name| !kept(name)) {
            self.0.store.remove_checkpoint(old).await?;
        }
        Ok(())
    }

    /// The most disk that one snapshot takes beyond the files that it shares with the state. Snapshots that are being
    /// sent do not count, because they cannot be dropped.
    pub(crate) async fn snapshot_overhead(&self) -> Result<u64> {
        let mut replaced = self.0.store.replaced_bytes().await?;
        let sending = self.0.sending.lock().unwrap_or_else(PoisonError::into_inner).clone();
        replaced.retain(|(name, _)| checkpoint_position(name).0 > 0 && !sending.contains_key(name));
        Ok(replaced.into_iter().map(|(_, bytes)| bytes).max().unwrap_or(0))
    }

    /// Drops the snapshots before the current one. Returns false if one of them is still being sent.
    pub(crate) async fn drop_superseded_snapshots(&self) -> Result<bool> {
        let Some(Snapshot { snapshot: SnapshotFiles::Checkpoint(current), .. }) = self.current_snapshot()? else {
            return Ok(true);
        };
        let mut are_gone = true;
        for name in self.0.store.checkpoints()? {
            if (1..checkpoint_position(&current).0).contains(&checkpoint_position(&name).0) {
                let is_sent = self.0.sending.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&name);
                are_gone &= !is_sent;
                if !is_sent {
                    self.0.store.remove_checkpoint(&name).await?;
                }
            }
        }
        Ok(are_gone)
    }

    fn remember_snapshot(&self, name: &str, position: &Position) -> Result<()> {
        let stored = codec::encode(position).map_err(|error| self.damaged(error.to_string()))?;
        let line = [name.as_bytes(), b"\n", &stored].concat();
        self.0.engine.write_file(&self.snapshot_file(), &line)
    }

    /// The last entry of the current snapshot.
    pub(crate) fn snapshot_index(&self) -> Result<Option<u64>> {
        Ok(self.current_snapshot()?.and_then(|snapshot| snapshot.meta.last_log_id).map(|id| id.index))
    }

    fn current_snapshot(&self) -> Result<Option<Snapshot>> {
        let Some(bytes) = self.0.engine.read_file(&self.snapshot_file())? else { return Ok(None) };
        let mut parts = bytes.splitn(2, |byte| *byte == b'\n');
        let name = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
        if !self.0.store.checkpoints()?.contains(&name) {
            // The state was replaced since; a new snapshot is taken when one is needed.
            return Ok(None);
        }
        let Ok(position) = codec::decode::<Position>(parts.next().unwrap_or_default()) else {
            tracing::warn!(file = self.snapshot_file(), "a damaged file is ignored, and the next snapshot replaces it");
            return Ok(None);
        };
        let meta = position.meta().map_err(|error| self.damaged(error.to_string()))?;
        Ok(Some(Snapshot { meta, snapshot: SnapshotFiles::Checkpoint(name) }))
    }
}

/// Keeps a checkpoint that is being sent.
pub struct Sending {
    machine: Machine,
    name: String,
}

impl Drop for Sending {
    fn drop(&mut self) {
        let mut sending = self.machine.0.sending.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = sending.get_mut(&self.name) {
            *count -= 1;
            if *count == 0 {
                sending.remove(&self.name);
            }
        }
    }
}

fn checkpoint_name((term, index): (u64, u64)) -> String {
    format!("{term}-{index}")
}

/// The log index and term in a checkpoint's name. Unrecognised names sort lowest.
fn checkpoint_position(name: &str) -> (u64, u64) {
    let numbers = name.split_once('-').and_then(|(term, index)| Some((index.parse().ok()?, term.parse().ok()?)));
    numbers.unwrap_or_default()
}

impl RaftStateMachine<Config> for Machine {
    type SnapshotData = SnapshotFiles;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let position = self.0.position.lock().await;
        let membership = position.membership().map_err(io::Error::other)?;
        Ok((position.applied.map(LogId::from), membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Config>>> + Unpin + OptionalSend,
    {
        let mut position = self.0.position.lock().await;
        let mut more = true;
        while more {
            let begun = Instant::now();
            let mut next = position.clone();
            let slot_map = self.0.hot.slot_map().map_err(|error| self.state_failed(error))?;
            let mut overlay = Overlay::new(&self.0.hot).with_slot_map(slot_map.as_deref());
            let (mut answers, mut count) = (Vec::new(), 0u64);
            // The writes and the bytes of commands that the batch may still take.
            let mut room = if self.watch_head().is_some() { MIRRORED_BATCH } else { (usize::MAX, usize::MAX) };
            while (count as usize) < BATCH_ENTRIES_MAX && room.0 > 0 && room.1 > 0 {
                let Some((entry, responder)) = entries.try_next().await? else {
                    // The stream must not be polled again.
                    more = false;
                    break;
                };
                count += 1;
                let outcome = match entry.payload {
                    EntryPayload::Blank => {
                        // Every new leader's term begins with a blank entry.
                        self.0.posts.reset();
                        self.0.journal.observe(next.applied);
                        None
                    }
                    EntryPayload::Membership(membership) => {
                        next.members = Some((&membership).into());
                        next.members_at = Some(entry.log_id.into());
                        None
                    }
                    EntryPayload::Normal(proposal) => {
                        let mut envelope: Envelope = codec::decode(&proposal.0).map_err(|error| {
                            let place = format!("log entry {} of {}", entry.log_id.index, self.0.group);
                            io::Error::other(StorageError::of_codec(place, error))
                        })?;
                        next.time = model::command::time::log_time(self.0.group, next.time, &envelope);
                        if planted(KnownBug::TimeRunsBack) {
                            next.time = envelope.time;
                        }
                        if planted(KnownBug::OrderVariesInApply)
                            && count % 2 == 0
                            && let Command::AppendEvents(append) = &mut envelope.command
                        {
                            append.events.reverse();
                        }
                        self.require_supported(Level::to_apply(&envelope.command)).map_err(io::Error::other)?;
                        let level = match planted(KnownBug::NewRowsBeforeTheirLevel) {
                            true => self.known(),
                            false => overlay.level().map_err(|error| self.state_failed(error))?,
                        };
                        let context = Context { group: self.0.group, index: entry.log_id.index, time: next.time };
                        let effects = decide(&overlay, context, &envelope).map_err(|error| self.state_failed(error))?;
                        self.count(&effects.writes);
                        room = (room.0.saturating_sub(effects.writes.len()), room.1.saturating_sub(proposal.0.len()));
                        overlay
                            .write((entry.log_id.index, level), effects.writes)
                            .map_err(|error| self.state_failed(error))?;
                        self.report_refused_signature(entry.log_id.index, &effects.outcome);
                        Some(effects.outcome)
                    }
                };
                next.applied = Some(StoredLogId::from(entry.log_id));
                answers.extend(responder.map(|responder| (responder, Applied(outcome))));
            }
            if count == 0 {
                break;
            }
            self.commit(overlay, &next).map_err(|error| self.state_failed(error))?;
            *position = next;
            answers.into_iter().for_each(|(responder, applied)| responder.send(applied));
            let (applied, seconds) = self.0.applying.get_or_init(|| self.0.metrics.of_applying(self.0.group));
            applied.inc_by(count);
            seconds.observe(begun.elapsed().as_secs_f64());
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: SnapshotFiles) -> io::Result<()> {
        let SnapshotFiles::Received(manifest) = snapshot else {
            return Err(io::Error::other("only a received snapshot can be installed"));
        };
        {
            let mut position = self.0.position.lock().await;
            self.retain_state().await.map_err(io::Error::other)?;
            let serves_reads = self.reads_replica();
            self.0.moves.fetch_add(serves_reads.into(), Ordering::SeqCst);
            self.0.hot.clear();
            // The receiver has already verified every row.
            self.0.store.install(&manifest).await.map_err(io::Error::other)?;
            self.0.journal.reopen(State(&*self.0.store)).map_err(io::Error::other)?;
            self.0.posts.reset();
            let installed = State(&*self.0.store).position().map_err(io::Error::other)?;
            if planted(KnownBug::RequestIdsNotInSnapshot) {
                let forgotten = Op::DeleteRange(vec![0x14], vec![0x16]);
                self.0.store.write(vec![forgotten]).map_err(io::Error::other)?;
            }
            *position = installed;
            if serves_reads {
                self.announce_replaced().map_err(io::Error::other)?;
            }
            self.stage_snapshot().map_err(io::Error::other)?;
        }
        tracing::info!(group = %self.0.group, applied = ?meta.last_log_id.map(|id| id.index), "snapshot installed");
        self.take_snapshot().await.map(drop).map_err(io::Error::other)
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        self.current_snapshot().map_err(io::Error::other)
    }
}

impl RaftSnapshotBuilder<Config> for Machine {
    type SnapshotData = SnapshotFiles;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        self.take_snapshot().await.map_err(|error| self.state_failed(error))
    }
}
