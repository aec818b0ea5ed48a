//! A simulated node's backup store. It survives crashes, and records when each manifest was requested.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::cluster::backup::Digest;

use crate::trace::Trace;

/// The backup store of one node; clones share it.
#[derive(Clone)]
pub struct BackupStore {
    inner: Arc<Mutex<Inner>>,
    trace: Trace,
}

#[derive(Clone, Default)]
struct Inner {
    files: BTreeMap<String, Vec<u8>>,
    /// The files that were removed.
    pruned: BTreeMap<String, Vec<u8>>,
    /// When each manifest was written.
    written_ms: BTreeMap<Digest, u64>,
    /// When the store's owner file was last read, which a node does at the start of each round of manifests.
    owner_read_ms: u64,
    /// For each manifest, the value of `owner_read_ms` when it was written.
    begun_ms: BTreeMap<Digest, u64>,
    /// When a node last wrote the members' incarnations to the store.
    incarnations_saved_ms: u64,
}

impl BackupStore {
    pub fn new(trace: Trace) -> Self {
        Self { inner: Arc::default(), trace }
    }

    /// When a node last wrote the members' incarnations to the store.
    pub fn incarnations_saved_ms(&self) -> u64 {
        self.inner().incarnations_saved_ms
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A simulated time before the node began to collect a manifest's content.
    pub fn begun_ms(&self, manifest: Digest) -> u64 {
        self.inner().begun_ms.get(&manifest).copied().unwrap_or(0)
    }

    /// [`Self::begun_ms`] of the newest manifest.
    pub fn newest_begun_ms(&self) -> u64 {
        self.inner().begun_ms.values().copied().max().unwrap_or(0)
    }

    /// The simulated time at which a manifest was written. All of its content is older.
    pub fn written_ms(&self, manifest: Digest) -> u64 {
        self.inner().written_ms.get(&manifest).copied().unwrap_or(0)
    }

    /// A copy that later writes do not reach.
    pub fn copy(&self) -> Self {
        Self { inner: Arc::new(Mutex::new(self.inner().clone())), trace: self.trace.clone() }
    }

    /// A copy that also has the removed files, like an off-site copy that is never pruned.
    pub fn unpruned(&self) -> Self {
        let (copy, inner) = (Self::new(self.trace.clone()), self.inner());
        copy.inner().files.extend(inner.pruned.clone().into_iter().chain(inner.files.clone()));
        copy
    }
}

fn is_manifest(name: &str) -> bool {
    name.ends_with(".manifest")
}

impl node::backup::Vault for BackupStore {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let mut inner = self.inner();
        let file = inner.files.get(name).cloned();
        if name == "OWNER" {
            inner.owner_read_ms = self.trace.now_ms();
        }
        Ok(file)
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let mut inner = self.inner();
        if is_manifest(name) {
            let owner_read_ms = inner.owner_read_ms;
            inner.begun_ms.insert(Digest::of(bytes), owner_read_ms);
            inner.written_ms.insert(Digest::of(bytes), self.trace.now_ms());
        }
        if name == "INCARNATION" {
            inner.incarnations_saved_ms = self.trace.now_ms();
        }
        inner.files.insert(name.to_string(), bytes.to_vec());
        Ok(())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let inner = self.inner();
        let within = |(parent, file)| if folder.is_empty() { Some(parent) } else { (parent == folder).then_some(file) };
        let names: BTreeSet<&str> =
            inner.files.keys().filter_map(|name| name.split_once('/')).filter_map(within).collect();
        Ok(names.into_iter().map(str::to_string).collect())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let Inner { files, pruned, .. } = &mut *self.inner();
        files.retain(|path, bytes| {
            let stays = path != name && path.split_once('/').is_none_or(|(folder, _)| folder != name);
            if !stays {
                pruned.insert(path.clone(), std::mem::take(bytes));
            }
            stays
        });
        Ok(())
    }

    fn place(&self) -> String {
        "the backup store".to_string()
    }
}
