//! Stores segments as encrypted objects, named by their SHA-256, in two locations. All calls block.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};

use model::audit::archive::{Segment, SegmentRows};
use model::audit::merkle::Hash;
use model::base::codec;
use model::base::ids::{GroupId, to_hex};
use model::base::known_bugs::injected;
use model::keys::seal::{Keyring, Scope, Sealed};
use model::storage::archive::RowKey;
use model::storage::tables::SEGMENTS;
use model::storage::{Result, State, StorageError};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::Settings;
use crate::runtime::vault::Vault;

/// What a check found, in segments.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Findings {
    pub segments: u64,
    /// Copied to a location that lacked them.
    pub repaired: u64,
    /// Missing or damaged in at least one location.
    pub bad: u64,
    /// Missing or damaged in every location.
    pub lost: u64,
}

impl Findings {
    pub fn merge(&mut self, more: Self) {
        self.segments += more.segments;
        self.repaired += more.repaired;
        self.bad += more.bad;
        self.lost += more.lost;
    }
}

/// One storage location of the archive.
struct Location {
    vault: Arc<dyn Vault>,
    /// The flag that identifies the location in errors. Users see these errors and must not learn the path.
    flag: &'static str,
}

pub struct Objects {
    first: Location,
    second: Option<Location>,
    ring: Keyring,
    /// The most recently used first.
    cache: Mutex<VecDeque<(Hash, Arc<SegmentRows>)>>,
    cached_max: usize,
}

fn name_of(group: GroupId, segment: &Segment) -> String {
    format!("{group}-{}/{}", segment.year, to_hex(&segment.digest))
}

fn failed(reason: impl Display) -> StorageError {
    StorageError::Archive(reason.to_string())
}

/// The next entries of a log's manifest.
pub fn segments_after(state: &State<'_>, after: Option<&Segment>, limit: usize) -> Result<Vec<Segment>> {
    SEGMENTS.scan(state).after(after.map(|it| (it.year, RowKey(it.last.clone())))).values(limit)
}

/// Whether two differently spelled locations are the same.
pub fn are_one_place(first: &dyn Vault, second: &dyn Vault) -> bool {
    let [first, second] = [first.place(), second.place()]
        .map(|place| std::fs::canonicalize(&place).unwrap_or_else(|_| place.trim_end_matches('/').into()));
    first == second
}

impl Location {
    /// Reads a segment's object and verifies its digest.
    fn read(&self, group: GroupId, segment: &Segment) -> Result<Vec<u8>> {
        let (name, flag) = (name_of(group, segment), self.flag);
        let object = self.vault.read(&name).map_err(|error| {
            tracing::warn!(%error, %name, flag, "an object of the audit archive cannot be read");
            failed(format!("{name} cannot be read from {flag}; see the node's log"))
        })?;
        let object = object.ok_or_else(|| failed(format!("{name} is missing; check {flag}, or restore the object")))?;
        let digest: Hash = Sha256::digest(&object).into();
        if digest != segment.digest {
            return Err(failed(format!("{name} is damaged in {flag}; restore the object")));
        }
        Ok(object)
    }

    /// Stores an object and reads it back.
    fn write(&self, group: GroupId, segment: &Segment, object: &[u8]) -> Result<()> {
        let name = name_of(group, segment);
        let written = self.vault.write(&name, object);
        written.map_err(|error| failed(format!("{name} cannot be written to {}: {error}", self.flag)))?;
        self.read(group, segment).map(drop)
    }
}

impl Objects {
    pub fn new(vault: Arc<dyn Vault>, copy: Option<Arc<dyn Vault>>, ring: &Keyring) -> Self {
        let (first, second) =
            (Location { vault, flag: "--archive" }, copy.map(|vault| Location { vault, flag: "--archive-copy" }));
        let cached_max = Settings::default().cached_segments;
        Self { first, second, ring: ring.for_archive(), cache: Mutex::default(), cached_max }
    }

    /// Sets the number of segments cached in memory.
    pub fn with_cache(self, cached_max: usize) -> Self {
        Self { cached_max, ..self }
    }

    fn all(&self) -> impl Iterator<Item = &Location> {
        std::iter::once(&self.first).chain(&self.second)
    }

    pub(super) fn places(&self) -> Vec<String> {
        self.all().map(|place| place.vault.place()).collect()
    }

    /// Fails if there is only one location, which must not hold the only copy of any row.
    pub(super) fn need_two_places(&self) -> Result<()> {
        self.second.as_ref().map(drop).ok_or_else(|| failed("the node was started without --archive-copy"))
    }

    /// Runs `step` in both locations. Fails unless there are two and it succeeds in both.
    fn in_both(&self, step: impl Fn(&Location) -> Result<()>) -> Result<()> {
        self.need_two_places()?;
        if injected("archive-one-place-suffices") && self.all().filter(|place| step(place).is_ok()).count() > 0 {
            return Ok(());
        }
        self.all().try_for_each(step)
    }

    /// Stores rows and reads them back. Equal rows give the same object, so a retry leaves no orphaned object.
    pub(super) fn write(&self, group: GroupId, year: u16, rows: &SegmentRows) -> Result<Option<Segment>> {
        let ends = rows.0.keys().next().cloned().zip(rows.0.keys().next_back().cloned());
        let Some((first, last)) = ends else { return Ok(None) };
        let encrypted = self.ring.seal_alike(Scope::Backup, &codec::encode(rows).map_err(failed)?).map_err(failed)?;
        let object = codec::encode(&encrypted).map_err(failed)?;
        let segment = Segment { year, first, last, digest: Sha256::digest(&object).into(), bytes: object.len() as u64 };
        if self.open(&object)? != *rows {
            return Err(failed(format!("{} does not read back as it was written", name_of(group, &segment))));
        }
        self.in_both(|place| place.write(group, &segment, &object))?;
        Ok(Some(segment))
    }

    fn open(&self, object: &[u8]) -> Result<SegmentRows> {
        let encrypted: Sealed = codec::decode(object).map_err(failed)?;
        codec::decode(&self.ring.open(Scope::Backup, &encrypted).map_err(failed)?).map_err(failed)
    }

    /// Reads a segment from the first location that has it.
    pub fn read(&self, group: GroupId, segment: &Segment) -> Result<SegmentRows> {
        let from_second =
            |error: StorageError| self.second.as_ref().and_then(|it| it.read(group, segment).ok()).ok_or(error);
        self.open(&self.first.read(group, segment).or_else(from_second)?)
    }

    /// Fails unless this node can read a segment from two locations.
    pub fn confirm(&self, group: GroupId, segment: &Segment) -> Result<()> {
        self.in_both(|place| self.open(&place.read(group, segment)?).map(drop))
    }

    /// Checks a segment in every location without changing anything. Returns the findings and the errors.
    pub fn inspect(&self, group: GroupId, segment: &Segment) -> (Findings, Vec<StorageError>) {
        let faults = Vec::from_iter(self.all().filter_map(|place| place.read(group, segment).err()));
        let (bad, lost) = (!faults.is_empty(), faults.len() == self.all().count());
        (Findings { segments: 1, repaired: 0, bad: bad.into(), lost: lost.into() }, faults)
    }

    /// Checks a segment in every location, and copies it to any that lacks it.
    pub(super) fn repair(&self, group: GroupId, segment: &Segment) -> Findings {
        let copies = Vec::from_iter(self.all().map(|place| (place, place.read(group, segment))));
        let intact = copies.iter().find_map(|(_, copy)| copy.as_ref().ok());
        let mut found = Findings { segments: 1, lost: intact.is_none().into(), ..Findings::default() };
        for (place, copy) in &copies {
            let Err(fault) = copy else { continue };
            match intact.map(|object| place.write(group, segment, object)) {
                Some(Ok(())) => {
                    found.repaired = 1;
                    tracing::info!(%fault, "an object of the audit archive was copied from the other place");
                }
                Some(Err(error)) => {
                    found.bad = 1;
                    tracing::warn!(%fault, %error, "an object of the audit archive was not repaired");
                }
                None => {
                    found.bad = 1;
                    tracing::error!(%fault, "no place has this object of the audit archive intact");
                }
            }
        }
        found
    }

    /// Reads a segment through the cache.
    pub fn fetch(&self, group: GroupId, segment: &Segment) -> Result<Arc<SegmentRows>> {
        let lock = || self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = lock().iter().find(|(digest, _)| *digest == segment.digest).map(|(_, rows)| rows.clone());
        let rows = cached.map_or_else(|| self.read(group, segment).map(Arc::new), Ok)?;
        let mut cache = lock();
        cache.retain(|(digest, _)| *digest != segment.digest);
        cache.push_front((segment.digest, rows.clone()));
        cache.truncate(self.cached_max);
        Ok(rows)
    }
}

#[cfg(all(test, feature = "rocksdb"))]
mod tests {
    use super::*;
    use crate::runtime::vault::Directory;

    const LOG: GroupId = GroupId::Audit(0);

    #[test]
    fn either_location_serves_reads_and_repairs_the_other() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let [first, second] = [0, 1].map(|at| Arc::new(Directory(dirs[at].path().into())) as Arc<dyn Vault>);
        assert!(are_one_place(&*first, &Directory(dirs[0].path().join("."))) && !are_one_place(&*first, &*second));
        let (ring, rows) = (Keyring::single(1, [5; 32]), SegmentRows([(vec![1], vec![2])].into()));
        let alone = Objects::new(first.clone(), None, &ring);
        assert!(alone.write(LOG, 2026, &rows).is_err() && first.list("").expect("lists").is_empty());

        let objects = Objects::new(first.clone(), Some(second.clone()), &ring);
        let segment = objects.write(LOG, 2026, &rows).expect("writes").expect("a segment");
        let (name, counts) = (name_of(LOG, &segment), |found: Findings| [found.repaired, found.bad, found.lost]);
        assert!(objects.confirm(LOG, &segment).is_ok() && alone.confirm(LOG, &segment).is_err());
        for (place, is_removed) in [(&first, true), (&first, false), (&second, true), (&second, false)] {
            let spoiled = if is_removed { place.remove(&name) } else { place.write(&name, b"damaged") };
            spoiled.expect("spoils");
            assert_eq!(objects.read(LOG, &segment).expect("reads"), rows);
            assert!(objects.confirm(LOG, &segment).is_err());
            assert_eq!(counts(objects.inspect(LOG, &segment).0), [0, 1, 0]);
            assert_eq!(counts(objects.repair(LOG, &segment)), [1, 0, 0]);
            assert!(objects.confirm(LOG, &segment).is_ok());
        }
        std::fs::remove_dir_all(dirs[1].path()).expect("removes");
        assert_eq!(counts(objects.repair(LOG, &segment)), [0, 1, 0], "one location is not mounted");
        first.remove(&name).expect("removes");
        assert_eq!([objects.repair(LOG, &segment), objects.inspect(LOG, &segment).0].map(counts), [[0, 1, 1]; 2]);
    }
}
