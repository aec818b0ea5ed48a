//! Reading what the groups keep of islands, and what an island has missed.

use std::collections::BTreeMap;

use model::ids::{NodeId, PortId, RecordId};
use model::island::{Authorisation, Chain, Drill, Episode};
use model::time::UnixMillis;

use super::state::{State, damaged, decode};
use crate::storage::{Result, after_prefix, keys};

impl State<'_> {
    /// What a supervisor last said of a port's island.
    pub fn authorisation(&self, port: &PortId) -> Result<Option<Authorisation>> {
        self.value(&keys::authorisation(port))
    }

    /// The same of all ports, in their order, as many as `limit`.
    pub fn authorisations(&self, limit: usize) -> Result<Vec<Authorisation>> {
        Ok(self.page((keys::AUTHORISATIONS, &after_prefix(keys::AUTHORISATIONS)), false, limit, decode)?.rows)
    }

    /// The newest drill.
    pub fn drill(&self) -> Result<Option<Drill>> {
        self.value(keys::DRILL)
    }

    /// How far the chain of a node's spools was taken.
    pub fn chain(&self, node: NodeId) -> Result<Chain> {
        Ok(self.value(&keys::chain(node))?.unwrap_or_else(|| Chain::begin(node)))
    }

    /// The newest episodes of so many nodes, so many of each, node by node and newest first.
    pub fn episodes(&self, nodes: usize, each: usize) -> Result<Vec<Episode>> {
        let mut episodes = Vec::new();
        for Chain { node, .. } in self.page((keys::CHAINS, &after_prefix(keys::CHAINS)), false, nodes, decode)?.rows {
            let range = (keys::episode(node, 0), keys::episode(node, u64::MAX));
            episodes.extend(self.page((&range.0, &range.1), true, each, decode::<Episode>)?.rows);
        }
        Ok(episodes)
    }

    /// The first leaf from which on nothing took place before a time (`Leaf::time_ms`): what an island answered then stands where it
    /// was handed over.
    pub fn end_of_leaves_before(&self, time: UnixMillis) -> Result<u64> {
        let (mut last, mut damage) = (time, None);
        for Chain { node, .. } in
            self.page((keys::CHAINS, &after_prefix(keys::CHAINS)), false, usize::MAX, decode)?.rows
        {
            self.0.scan_back(&keys::episode(node, 0), &keys::episode(node, u64::MAX), &mut |key, value| {
                let Ok(episode) = decode::<Episode>(key, value).map_err(|error| damage = Some(error)) else {
                    return false;
                };
                if episode.opened < time {
                    last = last.max(episode.handed_over.after(1));
                }
                episode.handed_over >= time
            })?;
        }
        damage.map_or_else(|| self.first_leaf_at(last), Err)
    }

    /// Where the oldest answers of islands stand that are still to be judged.
    pub fn unjudged(&self, limit: usize) -> Result<Vec<u64>> {
        let index = |key: &[u8], _: &[u8]| keys::leaf_index(key).ok_or_else(|| damaged(key, "names no leaf".into()));
        Ok(self.page((keys::UNJUDGED, &after_prefix(keys::UNJUDGED)), false, limit, index)?.rows)
    }

    /// By lookout, the entries above one and up to another that changed it, oldest first, each with the version that it made.
    pub fn lookout_changes(&self, above: u64, upto: u64) -> Result<BTreeMap<RecordId, Vec<(u64, u64)>>> {
        let first_after = |index: u64| keys::lookout_change(index.saturating_add(1), RecordId([0; 16]));
        let (mut changes, mut damage) = (BTreeMap::<RecordId, Vec<_>>::new(), None);
        if above >= upto {
            return Ok(changes);
        }
        self.0.scan(&first_after(above), &first_after(upto), &mut |key, value| {
            match keys::changed_lookout(key).zip(value.try_into().ok().map(u64::from_be_bytes)) {
                Some(((index, id), version)) => changes.entry(id).or_default().push((index, version)),
                None => damage = Some(damaged(key, "is no change of a lookout".into())),
            }
            damage.is_none()
        })?;
        damage.map_or(Ok(changes), Err)
    }
}
