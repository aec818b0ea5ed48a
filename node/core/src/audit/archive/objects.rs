//! Segments as encrypted objects, named by their SHA-256. All calls block.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};

use model::audit::archive::{Segment, SegmentRows};
use model::audit::merkle::Hash;
use model::base::codec;
use model::base::ids::{GroupId, to_hex};
use model::keys::seal::{Keyring, Scope, Sealed};
use model::storage::{Result, StorageError};
use sha2::{Digest, Sha256};

use crate::runtime::vault::Vault;

/// Segments that are kept in memory.
const CACHED_MAX: usize = 32;

pub struct Objects {
    vault: Arc<dyn Vault>,
    ring: Keyring,
    /// The most recently used first.
    cache: Mutex<VecDeque<(Hash, Arc<SegmentRows>)>>,
}

fn name_of(group: GroupId, segment: &Segment) -> String {
    format!("{group}-{}/{}", segment.year, to_hex(&segment.digest))
}

fn failed(reason: impl Display) -> StorageError {
    StorageError::Archive(reason.to_string())
}

impl Objects {
    pub fn new(vault: Arc<dyn Vault>, ring: &Keyring) -> Self {
        Self { vault, ring: ring.for_archive(), cache: Mutex::default() }
    }

    /// Stores rows and reads them back. Equal rows give the same object, so a repeated step leaves nothing behind.
    pub(super) fn write(&self, group: GroupId, year: u16, rows: &SegmentRows) -> Result<Option<Segment>> {
        let ends = rows.0.keys().next().cloned().zip(rows.0.keys().next_back().cloned());
        let Some((first, last)) = ends else { return Ok(None) };
        let sealed = self.ring.seal_alike(Scope::Backup, &codec::encode(rows).map_err(failed)?).map_err(failed)?;
        let object = codec::encode(&sealed).map_err(failed)?;
        let segment = Segment { year, first, last, digest: Sha256::digest(&object).into(), bytes: object.len() as u64 };
        let name = name_of(group, &segment);
        self.vault.write(&name, &object).map_err(|error| failed(format!("{name} cannot be written: {error}")))?;
        if self.read(group, &segment)? != *rows {
            return Err(failed(format!("{name} does not read back as it was written")));
        }
        Ok(Some(segment))
    }

    /// Reads a segment from the store.
    pub fn read(&self, group: GroupId, segment: &Segment) -> Result<SegmentRows> {
        let name = name_of(group, segment);
        let object = self.vault.read(&name).map_err(|error| {
            tracing::warn!(%error, %name, "an object of the audit archive cannot be read");
            failed(format!("{name} cannot be read; see the node's log"))
        })?;
        let object =
            object.ok_or_else(|| failed(format!("{name} is missing; check --archive, or restore the object")))?;
        let digest: Hash = Sha256::digest(&object).into();
        if digest != segment.digest {
            return Err(failed(format!("{name} is damaged; restore the object")));
        }
        let sealed: Sealed = codec::decode(&object).map_err(failed)?;
        codec::decode(&self.ring.open(Scope::Backup, &sealed).map_err(failed)?).map_err(failed)
    }

    /// Reads a segment through the cache.
    pub fn fetch(&self, group: GroupId, segment: &Segment) -> Result<Arc<SegmentRows>> {
        let lock = || self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = lock().iter().find(|(digest, _)| *digest == segment.digest).map(|(_, rows)| rows.clone());
        let rows = cached.map_or_else(|| self.read(group, segment).map(Arc::new), Ok)?;
        let mut cache = lock();
        cache.retain(|(digest, _)| *digest != segment.digest);
        cache.push_front((segment.digest, rows.clone()));
        cache.truncate(CACHED_MAX);
        Ok(rows)
    }
}
