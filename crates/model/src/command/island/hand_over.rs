//! Appends the events that a node spooled while offline (as an island) to the audit log, each exactly once and
//! regardless of its content. A gap or fork in their hash chain is marked in the leaf (decision 15).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::EventKind;
use crate::audit::offline::Spooled;
use crate::base::ids::NodeId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::ISLAND_GAPS_MAX;
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::cluster::island::{
    Chain, Episode, Place, ReadChain, SpooledEvent, Taken, Unjudged, carries_decision, is_judged, take,
};
use crate::command::Outcome;
use crate::command::append::{append_from, refused_elsewhere};
use crate::command::decide::Context;
use crate::storage::handles::{CHAINS, EPISODES, LEAF_BY_HASH, RESTORED_ANSWERS, SHARDS, UNDELIVERED, UNJUDGED};
pub use crate::storage::outcome::HandedOver;
use crate::storage::view::{Effects, Read, View, ViewError};

/// The oldest events in a node's spools, in chain order. A node sends no later events until these are accepted, so any
/// earlier event that the log lacks is in none of the node's spools.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandOver {
    pub node: NodeId,
    pub events: Vec<SpooledEvent>,
}

impl HandOver {
    /// Whether the chain and all events belong to one node.
    pub fn is_all_of(&self, node: NodeId) -> bool {
        self.node == node && self.events.iter().all(|spooled| spooled.event.header.node == node.0)
    }
}

/// A node's chain, and those positions named by the current upload that the log has already accepted.
struct KnownChain {
    chain: Chain,
    taken: BTreeSet<Place>,
}

impl ReadChain for KnownChain {
    fn tip(&self) -> Place {
        self.chain.tip
    }

    fn has(&self, place: Place) -> bool {
        self.taken.contains(&place)
    }

    fn lacks(&self, place: Place) -> bool {
        self.chain.lacks.contains(&place)
    }
}

impl KnownChain {
    fn note(&mut self, before: Place, place: Place, taken: Taken) {
        let Chain { tip, lacks, .. } = &mut self.chain;
        self.taken.insert(place);
        lacks.retain(|lacked| *lacked != place);
        if taken == Taken::AfterGap {
            lacks.push(before);
            lacks.drain(..lacks.len().saturating_sub(ISLAND_GAPS_MAX));
        }
        if taken != Taken::FillsGap {
            *tip = place;
        }
    }
}

pub fn decide(view: &dyn View, context: Context, command: &HandOver) -> Read<Effects> {
    if let Some(refused) = refused_elsewhere(view, context)? {
        return Ok(refused);
    }
    let node = command.node;
    let chain = CHAINS.read(view, &node)?.unwrap_or_else(|| Chain::begin(node));
    let mut episode = EPISODES.read(view, &(node, chain.episode))?;
    let mut known = KnownChain { chain, taken: BTreeSet::from([Place::begin(node)]) };
    let (mut writes, mut events, mut totals) = (Vec::new(), Vec::new(), HandedOver::default());
    let first = SHARDS.all(view)?.size();
    for spooled in &command.events {
        let entry = spooled.entry().map_err(|error| ViewError(error.to_string()))?;
        let place = entry.place();
        for place in [entry.before, place] {
            if LEAF_BY_HASH.contains(view, &place.head)? && !planted(KnownBug::SpoolTakenTwice) {
                known.taken.insert(place);
            }
        }
        let taken = take(&known, &entry, true);
        if !taken.is_new() {
            continue;
        }
        known.note(entry.before, place, taken);
        let (header, index) = (&spooled.event.header, first + totals.new);
        if header.kind() == Some(EventKind::IslandOpen) {
            writes.extend(episode.take().map(|episode| EPISODES.put(episode)));
        }
        let current = episode.get_or_insert_with(|| {
            known.chain.episode += 1;
            let (number, opened) = (known.chain.episode, UnixMillis(header.at_ms));
            Episode { node: node.0, number, opened, ..Episode::default() }
        });
        current.take(header, context.time);
        let incident = taken.is_incident();
        current.incidents += u64::from(incident);
        totals = HandedOver { new: totals.new + 1, incidents: totals.incidents + u64::from(incident) };
        writes.push(LEAF_BY_HASH.put(place.head, index));
        if is_judged(header) {
            writes.push(UNJUDGED.put(index, Unjudged { node, episode: current.number }));
        }
        if carries_decision(header) && view.level()?.has(Feature::OfflineDecisions) {
            writes.push(UNDELIVERED.put(&index, &())?);
        }
        let Place { sequence: after, head } = entry.before;
        events.push((&spooled.event, Some(Spooled { after, head, incident })));
    }
    if !events.is_empty() {
        writes.extend(append_from(view, context, &events)?.0);
        writes.extend(episode.map(|episode| EPISODES.put(episode)));
        writes.push(CHAINS.put(known.chain));
    }
    Ok(Effects { writes, outcome: Outcome::HandedOver(totals) })
}

/// As [`decide`], for a node from before a restore. Its answers are marked: their log positions refer to the old logs.
pub(crate) fn after_restore(view: &dyn View, context: Context, command: &HandOver) -> Read<Effects> {
    let (mut effects, mut marks) = (decide(view, context, command)?, Vec::new());
    for write in &effects.writes {
        if let Some(index) = write.unjudged_leaf() {
            marks.push(RESTORED_ANSWERS.put(&index, &context.time.0)?);
        }
    }
    effects.writes.extend(marks);
    Ok(effects)
}
