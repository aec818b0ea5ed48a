//! Mirrored: after every write, a complete mirror has the same watch set (the lookouts and other rows that mirrors
//! carry) that the replicas had at its log index. A document's status is encrypted, so documents are checked at the end
//! instead (`oracles/placed.rs`).

use std::collections::{BTreeMap, BTreeSet};

use model::base::codec;
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::records::record::{RecordKind, StoredRecord};
use model::storage::after_prefix;
use model::storage::station::{Station, apart_from_sign_ins};
use model::storage::tables::{RECORDS, STATION_QUOTAS, STATION_SESSIONS};
use model::storage::watch;
use raft::Position;
use raft::machine::State;
use raft::storage::{Batch, Op, Result, Store, keys};

use super::{Monitor, hash_of, is_local};
use crate::event;

/// Digests of watch sets.
#[derive(Default)]
pub(super) struct WatchSets {
    /// By node, group and side: which of the group's mirror stores, or `None` for a replica. A missing digest is
    /// computed at the next write.
    current: BTreeMap<(u64, GroupId, Option<u8>), u64>,
    at_index: BTreeMap<(GroupId, u64), u64>,
    /// By index of the directory, the digest of each station's sessions and quotas.
    stations: BTreeMap<u64, BTreeMap<Station, u64>>,
}

impl WatchSets {
    /// Discards a node's cached digests, because its stores have changed without a write.
    pub(super) fn forget(&mut self, node: u64) {
        self.current.retain(|(of, ..), _| *of != node);
    }
}

/// A row's contribution to the digest of a watch set; 0 for a row that is not compared.
fn row_digest((group, level): (GroupId, Level), key: &[u8], value: &[u8]) -> u64 {
    let is_watched = match key.starts_with(RECORDS.tag) {
        true => codec::decode::<StoredRecord>(value).is_ok_and(|record| record.header.kind == RecordKind::Lookout),
        false => watch::project(group, &vec![Op::Put(key.to_vec(), value.to_vec())]).is_ok_and(|it| !it.is_empty()),
    };
    if !is_watched || is_local(key) || Station::is_local(key) || watch::is_left_out(level, key) {
        return 0;
    }
    let plain = level.has(Feature::StationMirrors).then(|| apart_from_sign_ins(key, value).ok().flatten()).flatten();
    hash_of([key, plain.as_deref().unwrap_or(value)])
}

fn station_digests(store: &dyn Store) -> BTreeMap<Station, u64> {
    let mut digests = BTreeMap::<Station, u64>::new();
    for tag in [STATION_SESSIONS.tag, STATION_QUOTAS.tag] {
        drop(store.scan(tag, &after_prefix(tag), &mut |key, value| {
            let digest = digests.entry(Station::of_row(key).unwrap_or_default()).or_default();
            *digest = digest.wrapping_add(hash_of([key, value]));
            true
        }));
    }
    digests
}

impl Monitor {
    /// Starts comparing watch sets. Worlds without mirrors save the work.
    pub fn expect_mirrors(&self) {
        self.seen().watch_sets = Some(WatchSets::default());
    }

    /// Writes to a replica, and notes its watch set.
    pub fn write_replica(&self, node: u64, group: GroupId, store: &dyn Store, batch: Batch) -> Result<()> {
        let reached = self.write_copy((node, group, None), store, batch)?;
        let mut seen = self.seen();
        let reached = reached.filter(|_| !seen.damaged(node, group));
        if let Some((sets, (index, digest))) = seen.watch_sets.as_mut().zip(reached) {
            sets.at_index.entry((group, index)).or_insert(digest);
            if group == GroupId::Directory {
                sets.stations.entry(index).or_insert_with(|| station_digests(store));
            }
        }
        Ok(())
    }

    /// Writes to a mirror, and checks it unless it is still being copied.
    pub fn write_mirror(
        &self,
        (node, group, side): (u64, GroupId, u8),
        is_complete: bool,
        store: &dyn Store,
        batch: Batch,
    ) -> Result<()> {
        let reached = self.write_copy((node, group, Some(side)), store, batch)?;
        let Some((index, digest)) = reached.filter(|_| is_complete) else { return Ok(()) };
        event!(self.trace, "mirrored {node} {group} {index} {digest:x}");
        self.trace.mark("a mirror was compared");
        let mut seen = self.seen();
        let expected = seen.watch_sets.as_ref().and_then(|sets| sets.at_index.get(&(group, index)).copied());
        // An index that only a damaged replica reached has no digest.
        if expected.map_or(!seen.applied.contains_key(&(group, index)), |expected| expected != digest) {
            let what = format!("{group} at entry {index}: the mirror on node {node} is not a replica's watch set");
            seen.violated("Mirrored", self.trace.now_ms(), what);
        }
        let mirrored = if group == GroupId::Directory { station_digests(store) } else { BTreeMap::new() };
        let all = seen.watch_sets.as_ref().and_then(|sets| sets.stations.get(&index)).filter(|_| !mirrored.is_empty());
        let matches_replica =
            all.map(|all| mirrored.len() == 1 && mirrored.iter().all(|(station, it)| all.get(station) == Some(it)));
        if matches_replica.is_some() {
            self.trace.mark("a station's sessions were compared");
        }
        if matches_replica == Some(false) {
            let what = format!("entry {index}: the sessions and quotas on node {node} are not those of one station");
            seen.violated("Mirrored", self.trace.now_ms(), what);
        }
        Ok(())
    }

    /// Returns the copy's log index and digest, if the batch has a position.
    fn write_copy(
        &self,
        copy: (u64, GroupId, Option<u8>),
        store: &dyn Store,
        batch: Batch,
    ) -> Result<Option<(u64, u64)>> {
        let mut seen = self.seen();
        let Some(sets) = &mut seen.watch_sets else { return store.write(batch).map(|()| None) };
        let (mut known, mut changed, mut index) = (sets.current.remove(&copy), BTreeSet::new(), None);
        for op in &batch {
            match op {
                Op::Put(key, value) if key == keys::APPLIED => {
                    index = codec::decode::<Position>(value).ok().map(|position| position.index());
                }
                // A new feature level may mirror different rows, so recompute the whole digest.
                Op::Put(key, _) if key == keys::LEVEL => known = None,
                Op::Put(key, _) | Op::Delete(key) => {
                    changed.insert(key.clone());
                }
                Op::DeleteRange(from, _) => known = known.filter(|_| is_local(from)),
            }
        }
        let watched = || (copy.1, State(store).level().unwrap_or_default());
        let of_changed = || {
            let watched = watched();
            let rows = changed.iter().filter_map(|key| Some(row_digest(watched, key, &store.get(key).ok()??)));
            rows.fold(0, u64::wrapping_add)
        };
        let unchanged = known.map(|digest| digest.wrapping_sub(of_changed()));
        store.write(batch)?;
        let mut digest = unchanged.map_or(0, |digest| digest.wrapping_add(of_changed()));
        if unchanged.is_none() {
            let watched = watched();
            drop(store.scan(&[0], &[0xff], &mut |key, value| {
                digest = digest.wrapping_add(row_digest(watched, key, value));
                true
            }));
        }
        sets.current.insert(copy, digest);
        Ok(index.map(|index| (index, digest)))
    }
}
