//! Storage in memory that counts rows and syncs. Its own allocations and copies are left out, since they are not RocksDB's.

use std::sync::Arc;

use model::base::ids::GroupId;
use node::env::BoxFuture;
use raft::storage::memory::MemoryEngine;
use raft::storage::{Batch, Check, Engine, Manifest, Reader, Result, StateStore, Store, Visit};

use crate::meter::{Count, add, counting};

#[derive(Default)]
pub struct Disk(MemoryEngine);

impl Engine for Disk {
    fn log(&self) -> Result<Arc<dyn Store>> {
        Ok(Arc::new(Counted(self.0.log()?)))
    }
    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        Ok(Arc::new(Counted(self.0.state(group)?)))
    }
    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        Ok(Arc::new(Counted(self.0.mirror(group, side)?)))
    }
    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.0.read_file(name)
    }
    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        add(Count::Syncs, 1);
        self.0.write_file(name, bytes)
    }
    fn has_data(&self) -> Result<bool> {
        self.0.has_data()
    }
    fn place(&self) -> String {
        self.0.place()
    }
}

/// A pointer to a store, or to a view of one.
struct Counted<P>(P);

/// A scan counts as one row more than it visits, for the seek.
fn scanned(visit: &mut Visit<'_>, scan: impl FnOnce(&mut Visit<'_>) -> Result<()>) -> Result<()> {
    add(Count::RowsRead, 1);
    counting(false, || {
        scan(&mut |key, value| {
            counting(true, || {
                add(Count::RowsRead, 1);
                visit(key, value)
            })
        })
    })
}

impl<P: std::ops::Deref<Target: Reader> + Send + Sync> Reader for Counted<P> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        add(Count::RowsRead, 1);
        counting(false, || self.0.get(key))
    }
    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        scanned(visit, |visit| self.0.scan(from, to, visit))
    }
    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        scanned(visit, |visit| self.0.scan_back(from, to, visit))
    }
}

impl<S: Store + ?Sized> Store for Counted<Arc<S>> {
    fn write(&self, batch: Batch) -> Result<()> {
        add(Count::RowsWritten, batch.len() as u64);
        counting(false, || self.0.write(batch))
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        add(Count::Syncs, 1);
        counting(false, || self.0.sync())
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        counting(false, || self.0.view(&mut |view| counting(true, || read(&Counted(view)))))
    }
}

impl StateStore for Counted<Arc<dyn StateStore>> {
    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        self.0.checkpoint(name)
    }
    fn checkpoints(&self) -> Result<Vec<String>> {
        self.0.checkpoints()
    }
    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        self.0.remove_checkpoint(name)
    }
    fn manifest<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Manifest>> {
        self.0.manifest(name)
    }
    fn read_chunk(&self, name: &str, file: &str, offset: u64) -> Result<Vec<u8>> {
        self.0.read_chunk(name, file, offset)
    }
    fn received<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<Vec<u64>>> {
        self.0.received(manifest)
    }
    fn receive(&self, manifest: &Manifest, file: usize, offset: u64, bytes: &[u8]) -> Result<()> {
        self.0.receive(manifest, file, offset, bytes)
    }
    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>> {
        self.0.verify(manifest, check)
    }
    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>> {
        self.0.install(manifest)
    }
}
