//! A node's two spools: local queues for the audit events of its offline (island) answers. Each event is synced to both
//! before its answer is released, and stays until the audit group has it. This module does the I/O; the rules are in
//! `model::cluster::island`.
//!
//! If a device fails, the node gives no more offline answers, but keeps running.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::future::try_join_all;
use model::audit::event::EventDraft;
use model::base::codec::{self, CodecError, Stored};
use model::base::ids::{ClusterId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{AUDIT_BATCH_MAX, COMMAND_BYTES_MAX};
use model::base::time::UnixMillis;
use model::cluster::island::{Closed, Place, Spool, SpoolEntry, SpooledEvent, Start, start};
use raft::storage::{Batch, Op, Result, StorageError, Store, keys};
use serde::{Deserialize, Serialize};

use super::decisions::Decisions;
use super::kept;
use super::neighbours::is_copy;

/// Freshness marks to keep: after a power cut a replica may be behind the newest ones.
const MARKS_KEPT: usize = 8;

/// States that the replicas were current at a time, given these applied indexes. A node that starts offline derives its
/// staleness from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub at: UnixMillis,
    /// By the number of the group.
    pub applied: BTreeMap<u32, u64>,
}

/// The first row of a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    owner: (ClusterId, NodeId),
    base: Place,
    newest: UnixMillis,
    marks: Vec<Mark>,
}

impl Stored for Head {
    const TAG: u16 = 177;
    const VERSION: u8 = 1;
}

/// The state of the spools.
#[derive(Debug, Clone)]
pub struct Standing {
    /// None while they accept events.
    pub closed: Option<Closed>,
    /// The audit group has every event up to this position.
    base: Place,
    tail: Place,
    /// The sequence of the last event that was there when they were loaded.
    loaded: u64,
    /// The sequence of the last waiting or kept event that neither device could read then; 0 if there is none.
    lost: u64,
    /// The latest time stored in them.
    pub newest: UnixMillis,
    /// Oldest first.
    pub marks: Vec<Mark>,
}

impl Standing {
    /// The number of events awaiting upload.
    pub fn waiting(&self) -> u64 {
        self.tail.sequence.saturating_sub(self.base.sequence)
    }

    /// Whether a waiting or kept event is lost, so that nothing is known about it.
    pub fn has_lost_event(&self) -> bool {
        self.lost > 0
    }

    /// Whether an event was appended since the spools were loaded.
    pub fn is_new(&self, sequence: u64) -> bool {
        sequence > self.loaded
    }
}

/// What a device holds.
struct Contents {
    /// None if its head is unreadable.
    base: Option<Place>,
    /// The position before its first row, whether that is readable or not.
    first: Option<Place>,
    entries: Vec<SpoolEntry>,
    /// The sequences of its kept rows.
    kept: Vec<u64>,
    newest: UnixMillis,
    marks: Vec<Mark>,
    /// The sequence of its last unreadable row; 0 if there is none.
    last_damaged: u64,
}

impl Contents {
    /// Its spool, given the base of both devices.
    fn into_spool(self, base: Place) -> Spool {
        let earlier = self.entries.first().map(|entry| entry.before).filter(|before| before.sequence < base.sequence);
        Spool { base: self.base.or(earlier).unwrap_or(base), entries: self.entries }
    }
}

/// The spools of one node.
pub struct Spools {
    owner: (ClusterId, NodeId),
    devices: Vec<Arc<dyn Store>>,
    standing: Mutex<Standing>,
    decisions: Mutex<Decisions>,
    /// The devices that were read without error. Held while writing.
    usable: tokio::sync::Mutex<Vec<Arc<dyn Store>>>,
}

fn unencodable(error: CodecError) -> StorageError {
    StorageError::of_codec("a spool".into(), error)
}

/// What an event says of this node's clock. A copy says nothing, so that another node's wrong clock cannot close this
/// island.
fn own_time(event: &EventDraft) -> UnixMillis {
    UnixMillis(if is_copy(&event.header) { 0 } else { event.header.at_ms })
}

/// Visits a device's events in a range of sequences. An unreadable event becomes a gap. Returns the sequence of the last
/// such event, or 0.
fn scan(device: &dyn Store, from: u64, to: u64, mut visit: impl FnMut(SpoolEntry, SpooledEvent, usize)) -> Result<u64> {
    let mut last_damaged = 0;
    device.scan(&keys::spooled(from), &keys::spooled(to), &mut |key, value| {
        match codec::decode::<SpooledEvent>(value).and_then(|event| Ok((event.entry()?, event))) {
            Ok((entry, event)) => visit(entry, event, value.len()),
            Err(error) => {
                tracing::error!(%error, "an event in a spool is damaged");
                last_damaged = kept::sequence_in(key).unwrap_or(last_damaged);
            }
        }
        true
    })?;
    Ok(last_damaged)
}

/// The position before a device's first row. Its hash is unknown if that row is damaged.
fn before_first_row(device: &dyn Store, entries: &[SpoolEntry]) -> Result<Option<Place>> {
    let mut first = None;
    device.scan(&keys::spooled(0), &keys::spooled(u64::MAX), &mut |key, _| {
        first = kept::sequence_in(key);
        false
    })?;
    Ok(first.map(|first| {
        let sequence = first.saturating_sub(1);
        let known = entries.first().map(|entry| entry.before).filter(|before| before.sequence == sequence);
        known.unwrap_or(Place { sequence, head: Default::default() })
    }))
}

/// The last sequence after `base` and up to `tail` that no spool has; 0 if there is none.
fn last_gap(spools: &[Spool], base: Place, tail: Place) -> u64 {
    let held = BTreeSet::from_iter(spools.iter().flat_map(|it| &it.entries).map(|entry| entry.before.sequence + 1));
    (base.sequence + 1..=tail.sequence).rev().find(|sequence| !held.contains(sequence)).unwrap_or_default()
}

impl Spools {
    /// Takes the devices that opened. Nothing is read before [`Self::load`].
    pub fn new(cluster: ClusterId, node: NodeId, devices: Vec<Arc<dyn Store>>) -> Self {
        let begin = Place::begin(node);
        let (closed, newest, marks) = (Some(Closed::NoSpool), UnixMillis(0), Vec::new());
        let standing = Mutex::new(Standing { closed, base: begin, tail: begin, loaded: 0, lost: 0, newest, marks });
        Self { owner: (cluster, node), devices, standing, decisions: Mutex::default(), usable: Default::default() }
    }

    pub fn standing(&self) -> MutexGuard<'_, Standing> {
        self.standing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The decisions among the events.
    pub fn decisions(&self) -> MutexGuard<'_, Decisions> {
        self.decisions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number of events that count against the limit: those that await upload, and kept ones.
    pub fn occupied(&self) -> u64 {
        let waiting = self.standing().waiting();
        waiting + self.decisions().count_kept()
    }

    /// One event, from either device; None once it has been deleted.
    pub async fn event(&self, sequence: u64) -> Result<Option<EventDraft>> {
        let mut missed = Ok(None);
        for device in self.usable.lock().await.iter() {
            let decode = |row: Vec<u8>| codec::decode::<SpooledEvent>(&row).map_err(unencodable);
            let row = match device.get(&keys::spooled(sequence)) {
                Ok(None) => device.get(&kept::key(sequence)),
                row => row,
            };
            match row.and_then(|row| row.map(decode).transpose()) {
                Ok(Some(spooled)) => return Ok(Some(spooled.event)),
                Ok(None) => {}
                Err(error) => {
                    tracing::error!(%error, "an event in a spool is damaged");
                    missed = Err(error);
                }
            }
        }
        missed
    }

    fn read(&self, device: &dyn Store) -> Result<Contents> {
        let head = device.get(keys::SPOOL_HEAD)?.and_then(|bytes| codec::decode::<Head>(&bytes).ok());
        if let Some((cluster, node)) = head.as_ref().map(|head| head.owner).filter(|owner| *owner != self.owner) {
            let reason = format!("it belongs to node {node} of cluster {cluster}");
            let remedy = "give this node an empty directory, and keep that one: it may hold evidence";
            return Err(StorageError::Broken { what: "reading a spool", place: "--spool-dir".into(), reason, remedy });
        }
        let (mut entries, mut newest) = (Vec::new(), UnixMillis(0));
        let last_damaged = scan(device, 0, u64::MAX, |entry, spooled, _| {
            entries.push(entry);
            self.decisions().add(entry.before.sequence + 1, &spooled.event);
            newest = newest.max(own_time(&spooled.event));
        })?;
        let (base, first) = (head.as_ref().map(|head| head.base), before_first_row(device, &entries)?);
        let (head_newest, marks) = head.map(|head| (head.newest, head.marks)).unwrap_or_default();
        Ok(Contents {
            base,
            first,
            entries,
            kept: kept::sequences(device)?,
            newest: newest.max(head_newest),
            marks,
            last_damaged,
        })
    }

    /// Reads the devices and completes the shorter spool from the longer. Two new spools start at `tip`, the end of the
    /// chain according to the audit group, and stay closed without it.
    pub async fn load(&self, tip: Option<Place>) {
        let mut usable = self.usable.lock().await;
        let mut contents = Vec::new();
        usable.clear();
        for device in &self.devices {
            match self.read(&**device) {
                Ok(read) => {
                    contents.push(read);
                    usable.push(device.clone());
                }
                Err(error) => tracing::error!(%error, "a spool cannot be used"),
            }
        }
        // Only a head proves an upload. Without one, every row counts as waiting.
        let first = contents.iter().filter_map(|it| it.first).min();
        let Some(base) = contents.iter().filter_map(|it| it.base).max().or(first).or(tip) else {
            self.standing().closed = Some(if usable.len() == 1 { Closed::OneSpool } else { Closed::NoSpool });
            return;
        };
        // Never move the base back: a device that rejects writes could not delete the events that were already
        // uploaded.
        let base = base.max(self.standing().base);
        self.decisions().forget(base.sequence);
        let stored = contents.iter().flat_map(|it| &it.kept).copied().filter(|sequence| *sequence <= base.sequence);
        self.decisions().keep(stored);
        // These include what was uploaded while the devices could not be written.
        let sequences = self.decisions().kept();
        let kept_lost = kept::load(&usable, &sequences, |sequence, event| self.decisions().add(sequence, event));
        let newest = contents.iter().map(|it| it.newest).max().unwrap_or_default();
        let marks = contents.iter().map(|it| &it.marks).max_by_key(|marks| marks.last().map(|mark| mark.at));
        let marks = marks.cloned().unwrap_or_default();
        let last_damaged = contents.iter().map(|it| it.last_damaged).max().unwrap_or_default();
        let mut spools: Vec<Spool> = contents.into_iter().map(|it| it.into_spool(base)).collect();
        let mut tail = spools.iter().map(Spool::tail).max().unwrap_or(base).max(base);
        if last_damaged > tail.sequence {
            // The next event must not replace it. Its hash is unknown, so the audit group will record a gap.
            tail = Place { sequence: last_damaged, head: Default::default() };
        }
        let (loaded, lost) = (tail.sequence, last_gap(&spools, base, tail).max(*kept_lost.as_ref().unwrap_or(&0)));
        if lost > 0 {
            tracing::error!(
                event = "alarm",
                sequence = lost,
                "an event is unreadable in both spools; lanes clear nobody"
            );
        }
        let mut standing = Standing { closed: None, base, tail, loaded, lost, newest, marks };
        let repair = async {
            kept_lost?;
            let closed = complete(&usable, &mut spools)?;
            // Also sync what a killed process left unsynced, because it is uploaded next.
            write(&usable, self.head(&standing, closed.is_none())?, true).await?;
            Ok::<_, StorageError>(closed)
        };
        standing.closed = repair.await.unwrap_or_else(|error| {
            tracing::error!(%error, "a spool cannot be written");
            Some(Closed::OneSpool)
        });
        *self.standing() = standing;
    }

    /// A batch that writes the head and deletes events up to its base. It is empty unless `are_in_sync`, since devices
    /// that are out of sync may hold different entries with the same sequence.
    fn head(&self, standing: &Standing, are_in_sync: bool) -> Result<Batch> {
        let Standing { base, newest, marks, .. } = standing.clone();
        let head = codec::encode(&Head { owner: self.owner, base, newest, marks }).map_err(unencodable)?;
        let gone = Op::DeleteRange(keys::spooled(0), keys::spooled(base.sequence + 1));
        Ok(if are_in_sync { vec![Op::Put(keys::SPOOL_HEAD.to_vec(), head), gone] } else { Vec::new() })
    }

    /// Closes the spools after a fault of a device, until they are loaded again.
    fn failed(&self, error: &StorageError) -> Closed {
        tracing::error!(%error, "a spool cannot be written; the island is closed");
        *self.standing().closed.insert(Closed::OneSpool)
    }

    /// Makes events durable in both spools, and returns their positions.
    pub async fn append(&self, events: Vec<EventDraft>) -> std::result::Result<Vec<Place>, Closed> {
        let usable = self.usable.lock().await;
        let Standing { closed, mut tail, mut newest, .. } = self.standing().clone();
        closed.map_or(Ok(()), Err)?;
        let (mut batch, mut places, mut written) = (Vec::new(), Vec::new(), Vec::new());
        for event in events {
            newest = newest.max(own_time(&event));
            let spooled = SpooledEvent { before: tail, event };
            let row = spooled.entry().and_then(|entry| Ok((entry.place(), codec::encode(&spooled)?)));
            let (place, value) = row.map_err(|error| self.failed(&unencodable(error)))?;
            batch.push(Op::Put(keys::spooled(place.sequence), value));
            places.push(place);
            written.push(spooled.event);
            tail = place;
        }
        write(&usable, batch, !planted(KnownBug::SpoolsNotSynced)).await.map_err(|error| self.failed(&error))?;
        places.iter().zip(&written).for_each(|(place, event)| self.decisions().add(place.sequence, event));
        let mut standing = self.standing();
        (standing.tail, standing.newest) = (tail, newest);
        Ok(places)
    }

    /// The oldest events on either device that fit in one log entry, and the position of the last.
    pub async fn oldest(&self) -> Result<Option<(Vec<SpooledEvent>, Place)>> {
        let usable = self.usable.lock().await;
        let Standing { base, tail, .. } = self.standing().clone();
        for from in (base.sequence + 1..=tail.sequence).step_by(AUDIT_BATCH_MAX) {
            let (to, mut found) = ((from + AUDIT_BATCH_MAX as u64).min(tail.sequence + 1), BTreeMap::new());
            for device in usable.iter() {
                scan(&**device, from, to, |entry, event, bytes| drop(found.insert(entry.place(), (event, bytes))))?;
            }
            let (mut events, mut last, mut all) = (Vec::new(), None::<Place>, 0);
            for (place, (event, bytes)) in found {
                all += bytes;
                // Upload both branches of a fork together, because events are deleted by sequence.
                if all > COMMAND_BYTES_MAX / 2 && last.is_some_and(|last| last.sequence < place.sequence) {
                    break;
                }
                events.push(event);
                last = Some(place);
            }
            if let Some(last) = last {
                return Ok(Some((events, last)));
            }
        }
        Ok(None)
    }

    /// Deletes events that this node's own cluster has taken, without syncing: any that reappear are uploaded again and
    /// deduplicated. Kept decisions are deleted too, because the lanes use that cluster's history again.
    pub async fn forget(&self, upto: Place) {
        let has_kept = self.decisions().count_kept() > 0;
        let batch = Vec::from_iter(has_kept.then(|| Op::DeleteRange(kept::key(0), kept::key(u64::MAX))));
        self.change(batch, false, |standing| {
            standing.base = upto;
            if standing.lost <= upto.sequence {
                standing.lost = 0;
            }
        })
        .await;
        let mut decisions = self.decisions();
        decisions.forget(upto.sequence);
        decisions.clear_kept();
    }

    /// Deletes events that a restored cluster has taken, but keeps the decisions and any lost event among them.
    pub async fn forget_all_but_decisions(&self, upto: Place) {
        let usable = self.usable.lock().await;
        let mut standing = self.standing().clone();
        let uploaded = standing.base.sequence + 1..=upto.sequence;
        let mut sequences = self.decisions().within(&uploaded);
        sequences.extend(uploaded.contains(&standing.lost).then_some(standing.lost));
        self.decisions().keep(sequences.iter().copied());
        standing.base = standing.base.max(upto);
        self.standing().base = standing.base;
        // After a failed write, a new head could delete decisions that were never copied. The next load copies them.
        if standing.closed == Some(Closed::OneSpool) {
            return;
        }
        let written = async {
            let mut batch = kept::rows(&usable, &sequences)?;
            batch.extend(self.head(&standing, true)?);
            write(&usable, batch, false).await
        };
        if let Err(error) = written.await {
            self.failed(&error);
        }
    }

    /// Writes a freshness mark on a connected node. Its clock is trusted again, even if it is behind the spooled
    /// events.
    pub async fn mark(&self, mark: Mark) {
        self.change(Vec::new(), true, |standing| {
            standing.newest = mark.at;
            standing.marks.retain(|older| older.at < mark.at && older.applied != mark.applied);
            standing.marks.push(mark);
            standing.marks.drain(..standing.marks.len().saturating_sub(MARKS_KEPT));
        })
        .await;
    }

    /// Changes the standing, and writes its head together with a batch.
    async fn change(&self, batch: Batch, sync: bool, change: impl FnOnce(&mut Standing)) {
        let usable = self.usable.lock().await;
        let head = {
            let mut standing = self.standing();
            change(&mut standing);
            self.head(&standing, true)
        };
        if let Err(error) = async { write(&usable, [batch, head?].concat(), sync).await }.await {
            self.failed(&error);
        }
    }
}

/// Writes to all devices, even if one fails, and syncs them concurrently.
async fn write(devices: &[Arc<dyn Store>], batch: Batch, sync: bool) -> Result<()> {
    let written: Vec<Result<()>> = devices.iter().map(|device| device.write(batch.clone())).collect();
    written.into_iter().collect::<Result<()>>()?;
    try_join_all(devices.iter().filter(|_| sync).map(|device| device.sync())).await.map(drop)
}

/// Copies to each device what only the other has. Returns the reason if they must stay closed.
fn complete(devices: &[Arc<dyn Store>], spools: &mut [Spool]) -> Result<Option<Closed>> {
    loop {
        let (number, entries) = match start([spools.first(), spools.get(1)]) {
            Start::Ready(_) => return Ok(None),
            Start::Closed(closed) => return Ok(Some(closed)),
            Start::Complete { spool, entries } => (spool, entries),
        };
        for entry in &entries {
            let key = keys::spooled(entry.place().sequence);
            let row = devices[1 - number].get(&key)?.map(|value| Op::Put(key, value));
            devices[number].write(row.into_iter().collect())?;
        }
        spools[number].entries.extend(entries);
        spools[number].entries.sort_by_key(|entry| entry.before.sequence);
    }
}

#[cfg(test)]
#[path = "spools_test.rs"]
mod tests;
