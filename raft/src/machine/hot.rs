//! A write-through cache of the small rows that nearly every log entry reads. Only `apply` uses it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::cluster::slots::SlotMap;
use model::storage::MemoryRows;
use model::storage::tables::{
    CHANGE_HEADS, CURSORS, FENCE, FLOORS, HELD, HOME_LOGS, LEVEL, PORT_SEQUENCES, POSTED, PUBLISHED, REQUESTS_BY_TIME,
    SESSION_SEQUENCES, SHARDS, SLOT_MAP,
};

use crate::storage::{Op, Reader, Result, Visit, after_prefix};

/// `FRONTIER` must stay out: a replica whose stored tree was rewritten has to show it in its next root.
const TABLES: [&[u8]; 11] = [
    LEVEL.tag,
    FENCE.tag,
    HELD.tag,
    FLOORS.tag,
    POSTED.tag,
    CURSORS.tag,
    CHANGE_HEADS.tag,
    PUBLISHED.tag,
    HOME_LOGS.tag,
    PORT_SEQUENCES.tag,
    SESSION_SEQUENCES.tag,
];
/// The cache is cleared when it is full.
const ROWS_MAX: usize = 16_384;
/// A tag and a slot.
const SLOT_PREFIX_BYTES: usize = 3;

#[derive(Default)]
struct Cached {
    rows: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    slot_map: Option<Option<Arc<SlotMap>>>,
    /// All rows of `SHARDS`, which every entry of an audit log scans.
    years: Option<Arc<MemoryRows>>,
    /// By slot prefix, a key below which no request is remembered. It saves each write a scan for expired ones.
    oldest_requests: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// Reads a store through the cache. Reads and changes must not overlap, which the machine's position lock ensures.
pub(super) struct HotRows {
    store: Arc<dyn Reader>,
    cached: Mutex<Cached>,
}

fn is_hot(key: &[u8]) -> bool {
    TABLES.iter().any(|tag| key.first() == tag.first())
}

fn request_prefix(key: &[u8]) -> Option<&[u8]> {
    key.get(..SLOT_PREFIX_BYTES).filter(|prefix| prefix.starts_with(REQUESTS_BY_TIME.tag))
}

impl HotRows {
    pub(super) fn new(store: Arc<dyn Reader>) -> Self {
        Self { store, cached: Mutex::default() }
    }

    fn cached(&self) -> MutexGuard<'_, Cached> {
        self.cached.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The stored slot map, decoded once.
    pub(super) fn slot_map(&self) -> Result<Option<Arc<SlotMap>>> {
        let mut cached = self.cached();
        if cached.slot_map.is_none() {
            cached.slot_map = Some(SLOT_MAP.get(&*self.store, &())?.map(Arc::new));
        }
        Ok(cached.slot_map.clone().flatten())
    }

    fn years(&self) -> Result<Arc<MemoryRows>> {
        let mut cached = self.cached();
        if let Some(years) = &cached.years {
            return Ok(years.clone());
        }
        let mut years = MemoryRows::default();
        self.store.scan(SHARDS.tag, &after_prefix(SHARDS.tag), &mut |key, value| {
            years.0.insert(key.to_vec(), value.to_vec());
            true
        })?;
        Ok(cached.years.insert(Arc::new(years)).clone())
    }

    /// Updates the cache with a batch that is being written to the store.
    pub(super) fn note(&self, batch: &[Op]) {
        let mut cached = self.cached();
        for op in batch {
            let (key, value) = match op {
                Op::Put(key, value) => (key, Some(value)),
                Op::Delete(key) => (key, None),
                Op::DeleteRange(..) => {
                    *cached = Cached::default();
                    return;
                }
            };
            if key.as_slice() == SLOT_MAP.tag {
                cached.slot_map = None;
            } else if key.starts_with(SHARDS.tag) {
                cached.years = None;
            } else if is_hot(key)
                && let Some(row) = cached.rows.get_mut(key)
            {
                *row = value.cloned();
            } else if let Some(prefix) = request_prefix(key)
                && let Some(oldest) = cached.oldest_requests.get_mut(prefix)
                && *key < *oldest
            {
                oldest.clone_from(key);
            }
        }
    }

    /// Forgets everything, for when a snapshot replaces the state.
    pub(super) fn clear(&self) {
        *self.cached() = Cached::default();
    }
}

impl Reader for HotRows {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if !is_hot(key) {
            return self.store.get(key);
        }
        let mut cached = self.cached();
        if let Some(row) = cached.rows.get(key) {
            return Ok(row.clone());
        }
        let row = self.store.get(key)?;
        if cached.rows.len() >= ROWS_MAX {
            cached.rows.clear();
        }
        cached.rows.insert(key.to_vec(), row.clone());
        Ok(row)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        if from.starts_with(SHARDS.tag) && to <= after_prefix(SHARDS.tag).as_slice() {
            return Reader::scan(&*self.years()?, from, to, visit);
        }
        if request_prefix(from) != Some(from) || !to.starts_with(from) {
            return self.store.scan(from, to, visit);
        }
        let start = self.cached().oldest_requests.get(from).map_or(from, Vec::as_slice).to_vec();
        if start.as_slice() < to {
            let (end, mut oldest) = (after_prefix(from), None);
            self.store.scan(&start, &end, &mut |key, value| {
                oldest.get_or_insert_with(|| key.to_vec());
                key < to && visit(key, value)
            })?;
            self.cached().oldest_requests.insert(from.to_vec(), oldest.unwrap_or(end));
        }
        Ok(())
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.store.scan_back(from, to, visit)
    }
}

#[cfg(test)]
mod tests {
    use model::base::ids::GroupId;

    use super::*;
    use crate::storage::Engine;
    use crate::storage::memory::MemoryEngine;

    fn scanned(reader: &dyn Reader, to: &[u8]) -> Vec<Vec<u8>> {
        let mut keys = Vec::new();
        let mut visit = |key: &[u8], _: &[u8]| {
            keys.push(key.to_vec());
            keys.len() < 2
        };
        reader.scan(&to[..SLOT_PREFIX_BYTES], to, &mut visit).expect("reads");
        keys
    }

    #[test]
    fn the_cache_reads_like_its_store_after_any_changes() {
        let store = MemoryEngine::default().state(GroupId::Records(0)).expect("opens");
        let (hot, mut seed) = (HotRows::new(store.clone()), 1_u32);
        let mut below = |end: u8| {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            seed.to_be_bytes()[0] % end
        };
        for _ in 0..2_000 {
            let tag = [POSTED.tag[0], REQUESTS_BY_TIME.tag[0], SHARDS.tag[0]][usize::from(below(3))];
            let [key, probe] = [(); 2].map(|()| vec![tag, 0, below(2), below(6)]);
            let op = match below(40) {
                0 => Op::DeleteRange(key, vec![tag, 1]),
                1 => {
                    let map = model::base::codec::encode(&SlotMap::even(below(9).into())).expect("encodes");
                    Op::Put(SLOT_MAP.tag.to_vec(), map)
                }
                2..16 => Op::Put(key, vec![below(9)]),
                _ => Op::Delete(key),
            };
            hot.note(std::slice::from_ref(&op));
            store.write(vec![op]).expect("writes");
            assert_eq!(hot.get(&probe).expect("reads"), store.get(&probe).expect("reads"));
            assert_eq!(scanned(&hot, &probe), scanned(&*store, &probe));
            assert_eq!(hot.slot_map().expect("reads").as_deref(), SLOT_MAP.get(&*store, &()).expect("reads").as_ref());
        }
    }
}
