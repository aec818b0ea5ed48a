//! A store whose views answer frequent reads from memory: small rows, empty ranges and absent prefixes (decision 118).
//! A view returns exactly what the store's own view would. All changes must go through the wrapper.

mod filter;
mod memory;
mod rows;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::base::ids::{GroupId, RecordId, Token};
use model::base::time::UnixMillis;
use model::records::record::Dataset;
use model::storage::Slotted;
use model::storage::pointers::Pointer;
use model::storage::tables::{
    APPLIED, ARCHIVE, FEED, FEED_TRIMMED, FENCE, LEVEL, OVERRIDES, POINTERS, RECORDS, TIMED, TOKENS,
};
use model::storage::view::Timed;
use proto::transport::BoxFuture;

use self::memory::{Memory, Presence};
use super::{Batch, Before, Check, Manifest, Reader, Result, StateStore, Store, Visit, after_prefix};

/// The rows that one step adds to a filter, which is the in-memory summary of the key prefixes that a table has.
const STEP_ROWS: usize = 256;

/// What is cached for a group.
struct Scope {
    /// The prefixes of the rows that are cached.
    rows: Vec<Vec<u8>>,
    /// The prefixes of the ranges that are remembered as empty.
    empty_ranges: Vec<Vec<u8>>,
    /// The tags of the tables that have a filter, each with the length of the prefixes in it.
    filters: Vec<(u8, usize)>,
}

impl Scope {
    fn of(group: GroupId) -> Self {
        let mut rows = Vec::from([APPLIED.tag, LEVEL.tag, FENCE.tag, FEED_TRIMMED.tag].map(<[u8]>::to_vec));
        match group {
            GroupId::Directory => Self { rows: vec![Vec::new()], empty_ranges: vec![Vec::new()], filters: Vec::new() },
            GroupId::Audit(_) => {
                // Every scan of the log or its index first reads which years are archived.
                rows.push(ARCHIVE.tag.to_vec());
                Self { rows, empty_ranges: Vec::new(), filters: Vec::new() }
            }
            GroupId::Records(_) => {
                rows.push(RECORDS.prefix(&(Dataset::Tecs,)));
                let of_token = TOKENS.prefix(&(Token::default(),));
                let of_record = OVERRIDES.prefix(&(Dataset::Tecs, Slotted(RecordId::default())));
                let of_timeline = TIMED.prefix(&(Token::default(),));
                let filters = [of_token, of_record, of_timeline, of_pointed_token()];
                let filters = filters.map(|prefix| (prefix[0], prefix.len())).into();
                Self { rows, empty_ranges: vec![FEED.tag.to_vec()], filters }
            }
        }
    }

    fn caches(&self, key: &[u8]) -> bool {
        self.rows.iter().any(|prefix| key.starts_with(prefix))
    }

    /// Whether a range lies within one table whose empty ranges are remembered.
    fn remembers(&self, from: &[u8], to: &[u8]) -> bool {
        let is_of_one_table = from.first().is_some_and(|tag| to.first() == Some(tag) || to == [tag.wrapping_add(1)]);
        is_of_one_table && self.empty_ranges.iter().any(|prefix| from.starts_with(prefix))
    }

    /// The filter that applies to a range, and the common prefix of all keys in the range.
    fn filter_for<'a>(&self, from: &'a [u8], to: &[u8]) -> Option<(usize, &'a [u8])> {
        let filter = self.filters.iter().position(|(tag, _)| from.first() == Some(tag))?;
        let prefix = from.get(..self.filters[filter].1)?;
        (to.starts_with(prefix) || to <= after_prefix(prefix).as_slice()).then_some((filter, prefix))
    }
}

/// A sample of the key prefix that all pointers of one token share. It is a pointer's key without the trailing `place`,
/// whose length is measured in a timeline's key.
fn of_pointed_token() -> Vec<u8> {
    let (token, place) =
        (Token::default(), Timed { at: UnixMillis(0), dataset: Dataset::Tecs, id: RecordId::default() });
    let mut key = POINTERS.key(&Pointer { generation: 0, token, place });
    key.truncate(key.len() - (TIMED.key(&(token, place)).len() - TIMED.prefix(&(token,)).len()));
    key
}

/// A group's state or mirror, with the memory that its views read first.
pub(crate) struct CachedStore<S: ?Sized> {
    scope: Scope,
    memory: Mutex<Memory>,
    store: Arc<S>,
}

/// A change of the store that is under way.
struct Changing<'a>(&'a Mutex<Memory>);

impl Drop for Changing<'_> {
    fn drop(&mut self) {
        lock(self.0).end_change();
    }
}

fn lock(memory: &Mutex<Memory>) -> MutexGuard<'_, Memory> {
    memory.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<S: Store + ?Sized> CachedStore<S> {
    pub(crate) fn new(group: GroupId, store: Arc<S>) -> Self {
        let scope = Scope::of(group);
        Self { memory: Mutex::new(Memory::new(&scope.filters)), scope, store }
    }

    /// Adds the next rows of a table to its filter. Some of the reads call this, so filters are built gradually and
    /// startup does not wait for a scan.
    fn extend_filter(&self, filter: usize) -> Result<()> {
        let Some((epoch, from)) = lock(&self.memory).next_step(filter) else { return Ok(()) };
        let mut keys = Vec::new();
        self.store.scan(&from, &after_prefix(&from[..1]), &mut |key, _| {
            keys.push(key.to_vec());
            keys.len() < STEP_ROWS
        })?;
        lock(&self.memory).take_step(filter, epoch, &keys, keys.len() < STEP_ROWS);
        Ok(())
    }
}

impl<S: Store + ?Sized> Before for CachedStore<S> {
    type Behind = S;

    fn behind(&self) -> &S {
        &self.store
    }
}

impl<S: Store + ?Sized> Store for CachedStore<S> {
    fn write(&self, batch: Batch) -> Result<()> {
        lock(&self.memory).begin_write(&batch, |key| self.scope.caches(key));
        let changing = Changing(&self.memory);
        self.store.write(batch)?;
        drop(changing);
        // Take each filter's first step now. If its table is still small, that completes the filter, and later writes
        // keep it complete.
        for filter in 0..self.scope.filters.len() {
            let is_due = lock(&self.memory).claim_first_step(filter);
            if is_due && let Err(error) = self.extend_filter(filter) {
                tracing::debug!(%error, "cannot start a filter; reads will try again");
            }
        }
        Ok(())
    }

    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        self.store.sync()
    }

    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        self.store.compact()
    }

    fn compact_prefixes(&self, prefixes: Vec<Vec<u8>>) -> BoxFuture<'_, Result<()>> {
        self.store.compact_prefixes(prefixes)
    }

    fn live_bytes(&self) -> u64 {
        self.store.live_bytes()
    }

    fn lacks(&self, prefix: &[u8]) -> bool {
        self.scope.filter_for(prefix, prefix).is_some_and(|(filter, prefix)| {
            let memory = lock(&self.memory);
            matches!(memory.presence(filter, prefix, memory.version()), Presence::Absent)
        })
    }

    fn known_row(&self, key: &[u8]) -> Option<Option<Vec<u8>>> {
        let mut memory = lock(&self.memory);
        let version = memory.version();
        memory.row(key, version)
    }

    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        // Taken first, so that the view has every change that had ended by this version.
        let version = lock(&self.memory).version();
        self.store.view(&mut |rows| read(&View { cached: self, rows, version }))
    }
}

impl StateStore for CachedStore<dyn StateStore> {
    fn checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        self.store.checkpoint(name)
    }

    fn checkpoints(&self) -> Result<Vec<String>> {
        self.store.checkpoints()
    }

    fn remove_checkpoint<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        self.store.remove_checkpoint(name)
    }

    fn replaced_bytes(&self) -> BoxFuture<'_, Result<Vec<(String, u64)>>> {
        self.store.replaced_bytes()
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
        self.store.receive(manifest, file, offset, bytes)
    }

    fn verify<'a>(&'a self, manifest: &'a Manifest, check: Check) -> BoxFuture<'a, Result<()>> {
        self.store.verify(manifest, check)
    }

    fn install<'a>(&'a self, manifest: &'a Manifest) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            lock(&self.memory).begin_replacement();
            let _changing = Changing(&self.memory);
            self.store.install(manifest).await
        })
    }

    fn retain(&self) -> Option<Arc<dyn Store>> {
        self.store.retain()
    }
}

/// A consistent view of the store.
struct View<'a, S: ?Sized> {
    cached: &'a CachedStore<S>,
    rows: &'a dyn Reader,
    /// The memory's version just before the view was opened.
    version: u64,
}

impl<S: Store + ?Sized> View<'_, S> {
    /// Runs a scan of a range unless the range is known to be empty.
    fn scan_with(
        &self,
        from: &[u8],
        to: &[u8],
        visit: &mut Visit<'_>,
        scan: impl FnOnce(&mut Visit<'_>) -> Result<()>,
    ) -> Result<()> {
        let CachedStore { scope, memory, .. } = self.cached;
        if let Some((filter, prefix)) = scope.filter_for(from, to) {
            let presence = lock(memory).presence(filter, prefix, self.version);
            match presence {
                Presence::Absent => return Ok(()),
                Presence::Possible => {}
                Presence::NotYetKnown => {
                    let is_due = lock(memory).claim_step(filter);
                    if is_due {
                        self.cached.extend_filter(filter)?;
                    }
                }
            }
        }
        if !scope.remembers(from, to) {
            return scan(visit);
        }
        if lock(memory).is_empty(from, to, self.version) {
            return Ok(());
        }
        let mut is_empty = true;
        scan(&mut |key: &[u8], value: &[u8]| {
            is_empty = false;
            visit(key, value)
        })?;
        if is_empty {
            lock(memory).note_empty(from, to, self.version);
        }
        Ok(())
    }
}

impl<S: Store + ?Sized> Reader for View<'_, S> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let CachedStore { scope, memory, .. } = self.cached;
        if !scope.caches(key) {
            return self.rows.get(key);
        }
        let known = lock(memory).row(key, self.version);
        if let Some(value) = known {
            return Ok(value);
        }
        let value = self.rows.get(key)?;
        lock(memory).note_row(key, value.as_deref(), self.version);
        Ok(value)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.scan_with(from, to, visit, |visit| self.rows.scan(from, to, visit))
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.scan_with(from, to, visit, |visit| self.rows.scan_back(from, to, visit))
    }

    fn rules_out(&self, prefix: &[u8]) -> bool {
        let CachedStore { scope, memory, .. } = self.cached;
        let filter_and_prefix = scope.filter_for(prefix, prefix);
        filter_and_prefix.is_some_and(|(filter, prefix)| {
            matches!(lock(memory).presence(filter, prefix, self.version), Presence::Absent)
        })
    }
}

#[cfg(test)]
#[path = "cached_test.rs"]
mod tests;
