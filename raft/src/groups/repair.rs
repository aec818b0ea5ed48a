//! Sets a group's damaged state or mirror aside when it is opened, so that it is built again (decision 102).
//!
//! The Raft log and the vote stay, so the node forgets no vote or acknowledged entry. A state is replayed from that log
//! if none of it was purged, and received from a peer otherwise.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use model::base::codec::{self, Stored};
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use tokio::time::sleep;

use super::{Groups, StartError};
use crate::group::Group;
use crate::machine::{Machine, Phase};
use crate::readmission::PEERS_FILE;
use crate::storage::{Engine, Part, REMEDY_DAMAGED, Result, StorageError, keys};
use crate::types::{Members, Position, StoredEntry, StoredLogId, StoredPayload};

/// The recent repairs, one a line: Unix milliseconds, the group's number, and `state` or `mirror`.
const REPAIRS_FILE: &str = "REPAIRS";
/// How long a repair is remembered, and its damaged files are kept.
const REMEMBERED_MS: u64 = 24 * 60 * 60 * 1_000;
/// The most repairs of one store within [`REMEMBERED_MS`]. A store that needs more is assumed to be on a failing disk.
const REPAIRS_MAX: usize = 2;
const FORGET_EVERY: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

type Repair = (u64, GroupId, Part);

pub(super) struct Repairs {
    /// The feature level of the data directory at the start.
    level: Level,
    /// Held from reading [`REPAIRS_FILE`] to writing it.
    file: Mutex<()>,
}

impl Repairs {
    pub fn new(level: Level) -> Self {
        Self { level, file: Mutex::default() }
    }
}

fn read_repairs(engine: &dyn Engine) -> Result<Vec<Repair>> {
    let parse = |line: &str| {
        let mut words = line.split(' ');
        let (at, group, part) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?, words.next()?);
        Some((at, GroupId::from_number(group)?, Part::ALL.into_iter().find(|it| it.name() == part)?))
    };
    let file = engine.read_file(REPAIRS_FILE)?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&file).lines().filter_map(parse).collect())
}

fn write_repairs(engine: &dyn Engine, repairs: &[Repair]) -> Result<()> {
    let lines = repairs.iter().map(|(at, group, part)| format!("{at} {} {}\n", group.number(), part.name()));
    engine.write_file(REPAIRS_FILE, String::from_iter(lines).as_bytes())
}

/// What the log and the snapshot say about a group whose state is lost.
pub(super) struct LogRemains {
    pub members: Option<Members>,
    /// The entry that a state must have applied for the log to continue it. None: the log is whole.
    pub needed: Option<u64>,
    has_entries: bool,
}

fn decode<T: Stored>(id: GroupId, row: &[u8]) -> Result<T> {
    codec::decode(row).map_err(|error| StorageError::of_codec(format!("the log of {id}"), error))
}

impl Groups {
    /// The last members in a log from an index on, and the index of its last entry.
    pub(super) fn scan_log(&self, id: GroupId, from: u64) -> Result<(Option<Members>, Option<u64>)> {
        let (log, mut last, mut members) = (self.0.logs.store(), None, Ok(None));
        log.scan_back(&keys::entry(id, from), &keys::entry(id, u64::MAX), &mut |_, row| {
            members = decode::<StoredEntry>(id, row).map(|entry| {
                last = last.max(Some(entry.id.index));
                if let StoredPayload::Members(members) = entry.payload { Some(members) } else { None }
            });
            matches!(members, Ok(None))
        })?;
        Ok((members?, last))
    }

    /// The index up to which a log was purged.
    fn purged(&self, id: GroupId) -> Result<Option<u64>> {
        let row = self.0.logs.store().get(&keys::purged(id))?;
        Ok(row.map(|row| decode::<StoredLogId>(id, &row)).transpose()?.map(|purged| purged.index))
    }

    pub(super) fn remains(&self, id: GroupId) -> Result<LogRemains> {
        let (members, last) = self.scan_log(id, 0)?;
        let file = self.0.engine.read_file(&format!("snapshot-{id}"))?.unwrap_or_default();
        let snapshot = file.splitn(2, |byte| *byte == b'\n').nth(1).and_then(|row| codec::decode::<Position>(row).ok());
        // A snapshot is acknowledged before the purge behind it is durable.
        let installed = snapshot.as_ref().map(Position::index).filter(|index| Some(*index) > last);
        Ok(LogRemains {
            members: members.or(snapshot.and_then(|snapshot| snapshot.members)),
            needed: self.purged(id)?.max(installed),
            has_entries: last.is_some(),
        })
    }

    fn open_stores(&self, id: GroupId) -> std::result::Result<Machine, (Part, StorageError)> {
        let machine = Machine::open(id, self.0.engine.clone(), self.0.metrics.clone());
        let machine = machine.and_then(|it| it.knowing(self.router().level())).map_err(|error| (Part::State, error))?;
        machine.open_mirror().map_err(|error| (Part::Mirror, error))?;
        Ok(machine)
    }

    /// Finds a store that opens but has lost data which, according to the node's other files, it once had.
    fn find_loss(&self, machine: &Machine) -> Result<Option<(Part, StorageError)>> {
        let (id, applied) = (machine.group(), machine.replica_position().index());
        let is_sound = |part| Phase::read(&*self.0.engine, id, part).map(|phase| phase == Phase::Sound);
        let (part, reason) = match self.purged(id)?.max(machine.snapshot_index()?) {
            _ if !is_sound(Part::State)? => return Ok(None),
            Some(had) if had > applied => {
                (Part::State, format!("it ends at entry {applied}, and once had entry {had}"))
            }
            _ if machine.has_lost_directory() && is_sound(Part::Mirror)? => {
                (Part::Mirror, format!("the file mirror-{id} is missing or empty"))
            }
            _ => return Ok(None),
        };
        Ok(Some((part, StorageError::Damaged { place: format!("the {} of {id}", part.name()), reason })))
    }

    /// Opens a group's stores, with an empty one in the place of each that is damaged.
    pub(super) async fn open_machine(&self, id: GroupId) -> std::result::Result<Machine, StartError> {
        let engine = &*self.0.engine;
        for part in Part::ALL {
            if let Phase::Damaged(reason) = Phase::read(engine, id, part)? {
                let (what, place) = ("a damaged store", id.to_string());
                self.set_aside(id, part, StorageError::Broken { what, place, reason, remedy: REMEDY_DAMAGED })?;
            }
        }
        let machine = loop {
            let (part, error) = match self.open_stores(id) {
                Ok(machine) => match self.find_loss(&machine)? {
                    Some(loss) => loss,
                    None => break machine,
                },
                Err(failure) => failure,
            };
            let is_damage = error.to_string().contains(REMEDY_DAMAGED);
            if !is_damage
                || !self.0.repairs.level.has(Feature::StoreRepair)
                || Phase::read(engine, id, part)? != Phase::Sound
            {
                return Err(error.into());
            }
            self.set_aside(id, part, error)?;
        };
        machine.set_rebuilding(Part::Mirror, Phase::read(engine, id, Part::Mirror)? == Phase::Rebuilding);
        if Phase::read(engine, id, Part::State)? == Phase::Rebuilding {
            match self.remains(id)?.needed.is_some_and(|needed| machine.replica_position().index() < needed) {
                true => machine.set_rebuilding(Part::State, true),
                false => self.join_log(&machine).await?,
            }
        }
        Ok(machine)
    }

    /// Whether the group's state here is unused, or other members have one too.
    fn is_replaceable(&self, id: GroupId) -> Result<bool> {
        let (LogRemains { members, needed, has_entries }, me) = (self.remains(id)?, self.router().me().0);
        if needed.is_none() && !has_entries {
            return Ok(self.0.engine.read_file(&format!("mirror-{id}"))?.is_some_and(|file| file.len() >= 2));
        }
        let has_peers = members.is_some_and(|members| members.addresses.keys().any(|node| *node != me));
        Ok(has_peers && self.0.logs.store().get(&keys::vote(id))?.is_some())
    }

    /// Moves a damaged store aside so that it is rebuilt, or returns `damage` if that is not allowed. After a crash at
    /// any step, the next start calls this again.
    fn set_aside(&self, id: GroupId, part: Part, damage: StorageError) -> Result<()> {
        let (engine, now, store) = (&*self.0.engine, self.router().clock().now().0, part.name());
        let _file = self.0.repairs.file.lock().unwrap_or_else(PoisonError::into_inner);
        let mut repairs = read_repairs(engine)?;
        let recent = repairs.iter().filter(|it| (it.1, it.2) == (id, part) && now < it.0.saturating_add(REMEMBERED_MS));
        let refusal = if self.router().past().is_damaged {
            Some("the data directory waits for readmission")
        } else if recent.count() >= REPAIRS_MAX {
            Some("it keeps being damaged; check the disk")
        } else if part == Part::State && !self.is_replaceable(id)? {
            Some("no other node is known to have a copy")
        } else {
            None
        };
        if let Some(reason) = refusal {
            tracing::error!(event = "repair", group = %id, store, reason, "a damaged store is not rebuilt");
            return Err(damage);
        }
        Phase::damaged(&damage.to_string()).write(engine, id, part)?;
        if let Err(error) = engine.set_aside(id, part) {
            tracing::error!(event = "repair", group = %id, store, %error, "a damaged store was not set aside");
            return Err(damage);
        }
        if part == Part::Mirror {
            Machine::forget_mirror(engine, id)?;
        }
        repairs.push((now, id, part));
        write_repairs(engine, &repairs)?;
        Phase::Rebuilding.write(engine, id, part)?;
        self.0.metrics.count_repair(id, store);
        let fault = damage.to_string().replace(&format!("; {REMEDY_DAMAGED}"), "");
        tracing::error!(event = "repair", group = %id, store, fault, "a damaged store was set aside and is rebuilt");
        Ok(())
    }

    /// Completes the stores of a group that were set aside.
    pub(super) async fn rebuild(self, group: Group) {
        let (id, machine) = (group.id(), group.machine());
        let work = async {
            if machine.is_rebuilding(Part::State) {
                self.receive_state(&group).await?;
            }
            if machine.is_rebuilding(Part::Mirror) {
                // Once a leader has confirmed the new mirror as current, it has everything that the lost mirror had.
                while group.staleness().is_none() {
                    sleep(POLL_INTERVAL).await;
                }
                machine.flush().await?;
                self.note_rebuilt(id, Part::Mirror)?;
                machine.set_rebuilding(Part::Mirror, false);
            }
            Ok::<_, StorageError>(())
        };
        if let Err(error) = work.await {
            machine.fail(&error);
        }
    }

    pub(super) fn note_rebuilt(&self, id: GroupId, part: Part) -> Result<()> {
        if Phase::read(&*self.0.engine, id, part)? == Phase::Rebuilding {
            Phase::Sound.write(&*self.0.engine, id, part)?;
            tracing::info!(event = "repair", group = %id, store = part.name(), "a damaged store was replaced");
        }
        Ok(())
    }

    /// The addresses from earlier starts, while this node's copy of the directory is being rebuilt.
    pub(super) fn saved_peers(&self) -> BTreeSet<String> {
        let is_needed = self.get(GroupId::Directory).is_ok_and(|directory| directory.machine().is_under_repair());
        if is_needed { self.saved_addresses() } else { BTreeSet::new() }
    }

    /// The voters that this node last knew, and the addresses that it was last started with.
    pub(super) fn saved_addresses(&self) -> BTreeSet<String> {
        let names = [PEERS_FILE, super::attest::CONTACTS_FILE].into_iter();
        let files = names.filter_map(|name| self.0.engine.read_file(name).ok().flatten());
        files.flat_map(|file| Vec::from_iter(String::from_utf8_lossy(&file).lines().map(String::from))).collect()
    }

    /// Deletes damaged files a day after they were set aside, once their store is rebuilt.
    pub(super) async fn keep_forgetting_repairs(self) {
        loop {
            let groups = self.clone();
            let forget = move || {
                if let Err(error) = groups.forget_repairs() {
                    tracing::warn!(%error, "damaged files that were set aside were not deleted");
                }
            };
            let has_any = read_repairs(&*self.0.engine).is_ok_and(|repairs| !repairs.is_empty());
            match self.0.shared.host.get().and_then(|host| host.upgrade()).filter(|_| has_any) {
                Some(host) => host.offload(Box::new(forget)).await,
                // The node is starting.
                None if has_any => {
                    sleep(POLL_INTERVAL).await;
                    continue;
                }
                None => {}
            }
            sleep(FORGET_EVERY).await;
        }
    }

    fn forget_repairs(&self) -> Result<()> {
        let (engine, now) = (&*self.0.engine, self.router().clock().now().0);
        let _file = self.0.repairs.file.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut kept, mut expired) = (Vec::new(), Vec::new());
        for repair @ (at, id, part) in read_repairs(engine)? {
            let is_done = self.is_removed(id) || Phase::read(engine, id, part)? == Phase::Sound;
            if is_done && now >= at.saturating_add(REMEMBERED_MS) {
                expired.push((id, part))
            } else {
                kept.push(repair)
            }
        }
        for store in expired.iter().filter(|store| kept.iter().all(|it| (it.1, it.2) != **store)) {
            engine.delete_aside(store.0, store.1)?;
        }
        if expired.is_empty() { Ok(()) } else { write_repairs(engine, &kept) }
    }
}
