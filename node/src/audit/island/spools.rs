//! The two spools of a node: every event of an island stands in both, synced, before its answer leaves, and stays there until
//! the audit group has it. The rules are `model::cluster::island`'s; here are the devices.
//!
//! A device that fails closes the island and never stops the node.

use std::collections::BTreeMap;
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

/// Marks that are kept: after a power cut the copy may be back behind the newest ones.
const MARKS_KEPT: usize = 8;

/// That the node's copy had everything at a time, once it has applied so much. By it a node that starts alone knows its age.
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

/// How the spools stand.
#[derive(Debug, Clone)]
pub struct Standing {
    /// None: they take events.
    pub closed: Option<Closed>,
    /// Up to here the audit group has everything.
    base: Place,
    tail: Place,
    /// The newest time that stands in them.
    pub newest: UnixMillis,
    /// Oldest first.
    pub marks: Vec<Mark>,
}

impl Standing {
    /// Events that are still to be handed over.
    pub fn waiting(&self) -> u64 {
        self.tail.sequence.saturating_sub(self.base.sequence)
    }
}

/// The spools of one node.
pub struct Spools {
    owner: (ClusterId, NodeId),
    devices: Vec<Arc<dyn Store>>,
    standing: Mutex<Standing>,
    decisions: Mutex<Decisions>,
    /// The devices that were read without a fault. Whoever writes holds it.
    usable: tokio::sync::Mutex<Vec<Arc<dyn Store>>>,
}

fn unencodable(error: CodecError) -> StorageError {
    StorageError::of_codec("a spool".into(), error)
}

/// The events of a device with sequences in a range, as far as they can be read: what cannot is a hole.
fn scan(
    device: &dyn Store,
    (from, to): (u64, u64),
    mut visit: impl FnMut(SpoolEntry, SpooledEvent, usize),
) -> Result<()> {
    device.scan(&keys::spooled(from), &keys::spooled(to), &mut |_, value| {
        match codec::decode::<SpooledEvent>(value).and_then(|event| Ok((event.entry()?, event))) {
            Ok((entry, event)) => visit(entry, event, value.len()),
            Err(error) => tracing::error!(%error, "an event in a spool is damaged"),
        }
        true
    })
}

impl Spools {
    /// Spools on those of their devices that opened. Nothing is read before [`Self::load`].
    pub fn new(owner: (ClusterId, NodeId), devices: Vec<Arc<dyn Store>>) -> Self {
        let begin = Place::begin(owner.1);
        let (closed, newest, marks) = (Some(Closed::NoSpool), UnixMillis(0), Vec::new());
        let standing = Mutex::new(Standing { closed, base: begin, tail: begin, newest, marks });
        Self { owner, devices, standing, decisions: Mutex::default(), usable: Default::default() }
    }

    /// How they stand.
    pub fn standing(&self) -> MutexGuard<'_, Standing> {
        self.standing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The decisions among the events.
    pub fn decisions(&self) -> MutexGuard<'_, Decisions> {
        self.decisions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// One event, from either device; None once it has been uploaded.
    pub async fn event(&self, sequence: u64) -> Result<Option<EventDraft>> {
        let (usable, mut found) = (self.usable.lock().await, None);
        for device in usable.iter() {
            scan(&**device, (sequence, sequence + 1), |_, spooled, _| found = Some(spooled.event))?;
        }
        Ok(found)
    }

    /// What a device holds, with the newest time in it and its marks; None: it is new.
    fn read(&self, device: &dyn Store) -> Result<Option<(Spool, UnixMillis, Vec<Mark>)>> {
        let head = device.get(keys::SPOOL_HEAD)?.and_then(|bytes| codec::decode::<Head>(&bytes).ok());
        if let Some((cluster, node)) = head.as_ref().map(|head| head.owner).filter(|owner| *owner != self.owner) {
            let reason = format!("it belongs to node {node} of cluster {cluster}");
            let remedy = "give this node an empty directory, and keep that one: it may hold evidence";
            return Err(StorageError::Broken { what: "reading a spool", place: "--spool-dir".into(), reason, remedy });
        }
        let (mut entries, mut newest) = (Vec::new(), UnixMillis(0));
        scan(device, (0, u64::MAX), |entry, spooled, _| {
            entries.push(entry);
            self.decisions().add(entry.before.sequence + 1, &spooled.event);
            newest = newest.max(UnixMillis(spooled.event.header.at_ms));
        })?;
        // Events without a head are evidence all the same.
        let Some(base) = head.as_ref().map(|head| head.base).or(entries.first().map(|entry| entry.before)) else {
            return Ok(None);
        };
        let (then, marks) = head.map(|head| (head.newest, head.marks)).unwrap_or_default();
        Ok(Some((Spool { base, entries }, newest.max(then), marks)))
    }

    /// Reads the devices, and completes the shorter spool from the longer. Two new ones begin at `tip`, where the audit group
    /// says that the chain ends; without it they wait.
    pub async fn load(&self, tip: Option<Place>) {
        let mut usable = self.usable.lock().await;
        let mut held = Vec::new();
        usable.clear();
        for device in &self.devices {
            match self.read(&**device) {
                Ok(read) => {
                    held.push(read);
                    usable.push(device.clone());
                }
                Err(error) => tracing::error!(%error, "a spool cannot be used"),
            }
        }
        let Some(base) = held.iter().flatten().map(|(spool, ..)| spool.base).max().or(tip) else {
            self.standing().closed = Some(if usable.len() == 1 { Closed::OneSpool } else { Closed::NoSpool });
            return;
        };
        // A device that takes no write still holds what was handed over.
        let base = base.max(self.standing().base);
        self.decisions().forget(base.sequence);
        let newest = held.iter().flatten().map(|(_, newest, _)| *newest).max().unwrap_or_default();
        let marks = held.iter().flatten().map(|(.., marks)| marks).max_by_key(|marks| marks.last().map(|mark| mark.at));
        let marks = marks.cloned().unwrap_or_default();
        let mut spools: Vec<Spool> =
            held.into_iter().map(|it| it.map_or(Spool::at(base), |(spool, ..)| spool)).collect();
        let tail = spools.iter().map(Spool::tail).max().unwrap_or(base).max(base);
        let mut standing = Standing { closed: None, base, tail, newest, marks };
        let made_whole = async {
            let closed = complete(&usable, &mut spools)?;
            // Also what a process that was killed left unsynced: it is handed over next.
            write(&usable, self.head(&standing, closed.is_none())?, true).await?;
            Ok::<_, StorageError>(closed)
        };
        standing.closed = made_whole.await.unwrap_or_else(|error| {
            tracing::error!(%error, "a spool cannot be written");
            Some(Closed::OneSpool)
        });
        *self.standing() = standing;
    }

    /// The head of both devices, and that nothing up to its base is kept; nothing where they are not `alike`, since one of
    /// them may hold another entry of the same sequence.
    fn head(&self, standing: &Standing, alike: bool) -> Result<Batch> {
        let Standing { base, newest, marks, .. } = standing.clone();
        let head = codec::encode(&Head { owner: self.owner, base, newest, marks }).map_err(unencodable)?;
        let gone = Op::DeleteRange(keys::spooled(0), keys::spooled(base.sequence + 1));
        Ok(if alike { vec![Op::Put(keys::SPOOL_HEAD.to_vec(), head), gone] } else { Vec::new() })
    }

    /// Closes the spools after a fault of a device, until they are loaded again.
    fn failed(&self, error: &StorageError) -> Closed {
        tracing::error!(%error, "a spool cannot be written; the island is closed");
        *self.standing().closed.insert(Closed::OneSpool)
    }

    /// Makes events durable in both spools, and says their places.
    pub async fn append(&self, events: Vec<EventDraft>) -> std::result::Result<Vec<Place>, Closed> {
        let usable = self.usable.lock().await;
        let Standing { closed, mut tail, mut newest, .. } = self.standing().clone();
        closed.map_or(Ok(()), Err)?;
        let (mut batch, mut places, mut written) = (Vec::new(), Vec::new(), Vec::new());
        for event in events {
            newest = newest.max(UnixMillis(event.header.at_ms));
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

    /// The oldest events that either device holds, as many as go into one entry of a log, and the place of the last.
    pub async fn oldest(&self) -> Result<Option<(Vec<SpooledEvent>, Place)>> {
        let usable = self.usable.lock().await;
        let Standing { base, tail, .. } = self.standing().clone();
        for from in (base.sequence + 1..=tail.sequence).step_by(AUDIT_BATCH_MAX) {
            let (to, mut found) = ((from + AUDIT_BATCH_MAX as u64).min(tail.sequence + 1), BTreeMap::new());
            for device in usable.iter() {
                scan(&**device, (from, to), |entry, event, bytes| drop(found.insert(entry.place(), (event, bytes))))?;
            }
            let (mut events, mut last, mut all) = (Vec::new(), None::<Place>, 0);
            for (place, (event, bytes)) in found {
                all += bytes;
                // Of a fork both branches go together: what is forgotten is forgotten by its sequence.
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

    /// Forgets what the audit group has. Not synced: what comes back is handed over again, and known there.
    pub async fn forget(&self, upto: Place) {
        self.change(false, |standing| standing.base = upto).await;
        self.decisions().forget(upto.sequence);
    }

    /// Notes how fresh the copy is, on a node that is connected: its clock is believed again, be it behind what was spooled.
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

/// Writes to all devices, be one of them broken, and syncs them side by side.
async fn write(devices: &[Arc<dyn Store>], batch: Batch, sync: bool) -> Result<()> {
    let written: Vec<Result<()>> = devices.iter().map(|device| device.write(batch.clone())).collect();
    written.into_iter().collect::<Result<()>>()?;
    try_join_all(devices.iter().filter(|_| sync).map(|device| device.sync())).await.map(drop)
}

/// Writes to each device what it lacks of the other; what keeps them closed after that, if anything does.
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
