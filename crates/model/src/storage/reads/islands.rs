//! Reads of what groups keep about islands, and of what an island has missed.

use std::collections::BTreeMap;

use crate::base::ids::{NodeId, PortId, RecordId};
use crate::base::time::UnixMillis;
use crate::cluster::island::{Authorisation, Chain, Drill, Episode};
use crate::storage::tables::*;
use crate::storage::{Result, State};

impl State<'_> {
    /// What a supervisor last said of a port's island.
    pub fn authorisation(&self, port: &PortId) -> Result<Option<Authorisation>> {
        AUTHORISATIONS.get(self, port)
    }

    /// The same of all ports, in their order, as many as `limit`.
    pub fn authorisations(&self, limit: usize) -> Result<Vec<Authorisation>> {
        Ok(AUTHORISATIONS.scan(self).page(limit)?.rows)
    }

    /// The newest drill.
    pub fn drill(&self) -> Result<Option<Drill>> {
        DRILL.get(self, &())
    }

    /// How far the chain of a node's spools was taken.
    pub fn chain(&self, node: NodeId) -> Result<Chain> {
        Ok(CHAINS.get(self, &node)?.unwrap_or_else(|| Chain::begin(node)))
    }

    /// The newest episodes of so many nodes, so many of each, node by node and newest first.
    pub fn episodes(&self, nodes: usize, each: usize) -> Result<Vec<Episode>> {
        let mut episodes = Vec::new();
        for node in CHAINS.scan(self).keys(nodes, |node| node)? {
            episodes.extend(EPISODES.under(self, &(node,)).reversed().page(each)?.rows);
        }
        Ok(episodes)
    }

    /// The first leaf from which on nothing took place before a time (`Leaf::time_ms`): what an island answered then stands where it
    /// was handed over.
    pub fn end_of_leaves_before(&self, time: UnixMillis) -> Result<u64> {
        let mut last = time;
        for node in CHAINS.scan(self).keys(usize::MAX, |node| node)? {
            EPISODES.under(self, &(node,)).reversed().each(|_, episode| {
                if episode.opened < time {
                    last = last.max(episode.handed_over.after(1));
                }
                episode.handed_over >= time
            })?;
        }
        self.first_leaf_at(last)
    }

    /// Where the oldest answers of islands stand that are still to be judged.
    pub fn unjudged(&self, limit: usize) -> Result<Vec<u64>> {
        UNJUDGED.scan(self).keys(limit, |leaf| leaf)
    }

    /// By lookout, the entries above one and up to another that changed it, oldest first, each with the version that it made.
    pub fn lookout_changes(&self, above: u64, upto: u64) -> Result<BTreeMap<RecordId, Vec<(u64, u64)>>> {
        let first_after = |index: u64| (index.saturating_add(1), RecordId([0; 16]));
        let mut changes = BTreeMap::<RecordId, BTreeMap<u64, u64>>::new();
        LOOKOUT_CHANGES.scan(self).from(&first_after(above)).before(&first_after(upto)).each(
            |(index, id), version| {
                changes.entry(id).or_default().insert(index, version);
                true
            },
        )?;
        let lists = LOOKOUT_CHANGE_LISTS.scan(self).after(Some(above)).before(&upto.saturating_add(1));
        lists.each(|index, list| {
            for change in list.0 {
                changes.entry(change.id).or_default().insert(index, change.version);
            }
            true
        })?;
        Ok(changes.into_iter().map(|(id, versions)| (id, Vec::from_iter(versions))).collect())
    }
}
