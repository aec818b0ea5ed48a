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
    /// The sequence of the last event that neither device could read then; 0 if there was none.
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

    /// Whether one of those events is lost, so that nothing is known about it.
    pub fn has_lost_event(&self) -> bool {
        self.lost > self.base.sequence
    }

    /// Whether an event was appended since the spools were loaded.
    pub fn is_new(&self, sequence: u64) -> bool {
        sequence > self.loaded
    }
}

/// What a device holds.
struct Contents {
    spool: Spool,
    newest: UnixMillis,
    marks: Vec<Mark>,
    /// The sequence of its last unreadable row; 0 if there is none.
    last_damaged: u64,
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
                last_damaged = key.last_chunk().map_or(last_damaged, |sequence| u64::from_be_bytes(*sequence));
            }
        }
        true
    })?;
    Ok(last_damaged)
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

    /// One event, from either device; None once it has been uploaded.
    pub async fn event(&self, sequence: u64) -> Result<Option<EventDraft>> {
        let mut missed = Ok(None);
        for device in self.usable.lock().await.iter() {
            let decode = |row: Vec<u8>| codec::decode::<SpooledEvent>(&row).map_err(unencodable);
            match device.get(&keys::spooled(sequence)).and_then(|row| row.map(decode).transpose()) {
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

    /// None if the device is new.
    fn read(&self, device: &dyn Store) -> Result<Option<Contents>> {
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
        // Events are kept as evidence even if the head is missing.
        let Some(base) = head.as_ref().map(|head| head.base).or(entries.first().map(|entry| entry.before)) else {
            return Ok(None);
        };
        let (head_newest, marks) = head.map(|head| (head.newest, head.marks)).unwrap_or_default();
        Ok(Some(Contents { spool: Spool { base, entries }, newest: newest.max(head_newest), marks, last_damaged }))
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
        let Some(base) = contents.iter().flatten().map(|it| it.spool.base).max().or(tip) else {
            self.standing().closed = Some(if usable.len() == 1 { Closed::OneSpool } else { Closed::NoSpool });
            return;
        };
        // Never move the base back: a device that rejects writes could not delete the events that were already
        // uploaded.
        let base = base.max(self.standing().base);
        self.decisions().forget(base.sequence);
        let newest = contents.iter().flatten().map(|it| it.newest).max().unwrap_or_default();
        let marks = contents.iter().flatten().map(|it| &it.marks).max_by_key(|marks| marks.last().map(|mark| mark.at));
        let marks = marks.cloned().unwrap_or_default();
        let last_damaged = contents.iter().flatten().map(|it| it.last_damaged).max().unwrap_or_default();
        let mut spools: Vec<Spool> = contents.into_iter().map(|it| it.map_or(Spool::at(base), |it| it.spool)).collect();
        let mut tail = spools.iter().map(Spool::tail).max().unwrap_or(base).max(base);
        if last_damaged > tail.sequence {
            // The next event must not replace it. Its hash is unknown, so the audit group will record a gap.
            tail = Place { sequence: last_damaged, head: Default::default() };
        }
        let (loaded, lost) = (tail.sequence, last_gap(&spools, base, tail));
        if lost > 0 {
            tracing::error!(
                event = "alarm",
                sequence = lost,
                "an event is unreadable in both spools; lanes clear nobody"
            );
        }
        let mut standing = Standing { closed: None, base, tail, loaded, lost, newest, marks };
        let repair = async {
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

    /// Deletes uploaded events without syncing: any that reappear are uploaded again and deduplicated.
    pub async fn forget(&self, upto: Place) {
        self.change(false, |standing| standing.base = upto).await;
        self.decisions().forget(upto.sequence);
    }

    /// Writes a freshness mark on a connected node. Its clock is trusted again, even if it is behind the spooled
    /// events.
    pub async fn mark(&self, mark: Mark) {
        self.change(true, |standing| {
            standing.newest = mark.at;
            standing.marks.retain(|older| older.at < mark.at && older.applied != mark.applied);
            standing.marks.push(mark);
            standing.marks.drain(..standing.marks.len().saturating_sub(MARKS_KEPT));
        })
        .await;
    }

    async fn change(&self, sync: bool, change: impl FnOnce(&mut Standing)) {
        let usable = self.usable.lock().await;
        let head = {
            let mut standing = self.standing();
            change(&mut standing);
            self.head(&standing, true)
        };
        if let Err(error) = async { write(&usable, head?, sync).await }.await {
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
