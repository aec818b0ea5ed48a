//! Append audit events to the group's Merkle log (AppendOnlyAudit).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::audit::event::{EventDraft, WITH_CIRCUMSTANCES};
use crate::audit::found_by::ways;
use crate::audit::leaf::{Numbers, StoredLeaf};
use crate::audit::offline::Spooled;
use crate::audit::sequences::{Last, SESSION_KEPT_MS, Scope};
use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, NodeId};
use crate::base::known_bugs::{KnownBug, planted};
use crate::cluster::feature::Feature;
use crate::cluster::island::{DEFERRED, Unjudged, carries_decision, is_judged};
use crate::command::decide::Context;
use crate::command::{Appended, Outcome};
use crate::crypto::merkle::{Frontier, Hash};
use crate::storage::audit_index::{self, STORED_LEVEL};
use crate::storage::handles::{
    FRONTIER, LEAF_BY_HASH, LEAVES, PUBLISHED, SEQUENCES, SESSIONS_BEGUN, SHARDS, TREES, UNDELIVERED, UNJUDGED,
};
use crate::storage::view::{Effects, Read, View, ViewError, Write};

/// The maximum number of session counters dropped at a time.
const FORGOTTEN_MAX: usize = 8;
/// Capacity reserved for the writes that most entries make once, whatever their number of events.
const ENTRY_WRITES: usize = 3;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEvents {
    pub events: Vec<EventDraft>,
}

pub fn decide(view: &dyn View, context: Context, command: &AppendEvents) -> Read<Effects> {
    if let Some(refused) = refused_elsewhere(view, context)? {
        return Ok(refused);
    }
    let (mut writes, appended) = append(view, context, &command.events)?;
    for (index, EventDraft { header, .. }) in (appended.first..).zip(&command.events) {
        // No feature check is needed: only a cluster with partial replication (a layout) writes the code `DEFERRED`,
        // and all its replicas know that code.
        let is_deferred = header.code.as_deref() == Some(DEFERRED);
        if is_deferred && is_judged(header) {
            writes.push(UNJUDGED.put(index, Unjudged { node: NodeId(header.node), episode: 0 }));
        } else if is_deferred && carries_decision(header) {
            writes.push(UNDELIVERED.put(&index, &())?);
        }
    }
    Ok(Effects { writes, outcome: Outcome::Appended(appended) })
}

/// Refuses the command if the group has no audit log, or its log is closed to appends.
pub fn refused_elsewhere(view: &dyn View, context: Context) -> Read<Option<Effects>> {
    if !matches!(context.group, GroupId::Audit(_)) {
        return Ok(Some(Effects::refused(RefusalCode::WrongGroup, format!("{} keeps no audit log", context.group))));
    }
    refused_after_split(view, context)
}

/// Refuses appends once the replicas have diverged, because no log is then authoritative.
pub fn refused_after_split(view: &dyn View, context: Context) -> Read<Option<Effects>> {
    let split_at = PUBLISHED.read(view, &())?.split_at;
    Ok(split_at.map(|size| {
        let text =
            format!("the replicas of {} have no common audit log at {size} leaves; it grows no more", context.group);
        Effects::refused(RefusalCode::AuditSplit, text)
    }))
}

/// The next sequence number of the events of one session or port.
fn next_number(view: &dyn View, context: Context, counters: &mut BTreeMap<Scope, Last>, scope: Scope) -> Read<u64> {
    let last = match counters.get(&scope) {
        Some(last) => Some(*last),
        None => SEQUENCES.read(view, &scope)?,
    };
    let next = Last::after(last, &scope, context.time);
    // The injected bug repeats a number, which a verifier of the log must detect.
    if !(planted(KnownBug::SequenceStandsStill) && next.number.is_multiple_of(7)) {
        counters.insert(scope, next);
    }
    Ok(next.number)
}

/// Drops the counters of long-expired sessions. A session whose numbering restarted keeps its new counter.
fn forget_sessions(
    view: &dyn View,
    context: Context,
    counters: &BTreeMap<Scope, Last>,
    limit: usize,
) -> Read<Vec<Write>> {
    let mut writes = Vec::new();
    for (begun, session) in SESSIONS_BEGUN.older_than(view, context.time.before(SESSION_KEPT_MS), limit)? {
        let scope = Scope::Session(session);
        let last = match counters.get(&scope) {
            Some(last) => Some(*last),
            None => SEQUENCES.read(view, &scope)?,
        };
        let with_number = last.is_some_and(|last| last.begun == begun);
        writes.push(SESSIONS_BEGUN.forget(begun, session, with_number));
    }
    Ok(writes)
}

/// The writes that append events, and the resulting positions.
pub fn append(view: &dyn View, context: Context, events: &[EventDraft]) -> Read<(Vec<Write>, Appended)> {
    append_from(view, context, &events.iter().map(|event| (event, None)).collect::<Vec<_>>())
}

/// Like [`append`], for events that may come from an offline node's spool.
pub fn append_from(
    view: &dyn View,
    context: Context,
    events: &[(&EventDraft, Option<Spooled>)],
) -> Read<(Vec<Write>, Appended)> {
    let (mut frontier, shards) = (FRONTIER.read(view, &())?, SHARDS.all(view)?);
    let (first, mut shard, mut follows) = (shards.size(), shards.newest(), None);
    let level = view.level()?;
    let has_summaries = level.has(Feature::AuditSummaries);
    let lowest_node = if has_summaries { STORED_LEVEL } else { 0 };
    let mut writes = Vec::with_capacity(2 * events.len() + ENTRY_WRITES);
    let (mut leaves, mut counters) = (Vec::with_capacity(events.len()), BTreeMap::new());
    if !events.is_empty()
        && let Some(begun) = shards.begun_at(context.time, &frontier)
    {
        // The first year gets no row until there is a second year.
        writes.extend(begun.follows.map(|_| SHARDS.put(shard)));
        writes.push(SHARDS.put(begun));
        // Store the closing year's small subtree roots, which otherwise are computed from the index summaries. Those
        // get archived, and the year's final root must be available without the archive.
        let small_peaks = frontier.peaks().filter(|(node, _)| node.level < lowest_node);
        writes.extend(small_peaks.map(|(node, hash)| TREES.put(shard.year, node, hash)));
        (shard, frontier) = (begun, Frontier::default());
        follows = begun.follows.filter(|_| !planted(KnownBug::YearFollowsNothing));
    }
    for (index, &(event, spooled)) in (shard.first + frontier.size()..).zip(events) {
        // A leaf's format depends only on its event, so replicas on different software versions build the same leaf.
        let numbered = event.header.version >= WITH_CIRCUMSTANCES;
        let session = event.header.circumstances.as_ref().and_then(|it| it.session);
        let numbers = match numbered {
            false => None,
            true => Some(Numbers {
                session: session
                    .map(|session| next_number(view, context, &mut counters, Scope::Session(session)))
                    .transpose()?,
                port: next_number(view, context, &mut counters, Scope::Port(event.header.port.clone()))?,
            }),
        };
        if let (Some(session), Some(Numbers { session: Some(1), .. })) = (session, numbers) {
            writes.push(SESSIONS_BEGUN.put(context.time, session));
        }
        let leaf = StoredLeaf::record_from((event, spooled), index, context.time, numbers, follows.take());
        let leaf = leaf.map_err(|error| ViewError(error.to_string()))?;
        let hash = leaf.hash();
        leaves.push(hash);
        writes.push(LEAVES.put(index, leaf));
        if !has_summaries {
            writes.push(LEAF_BY_HASH.put(hash, index));
        }
        if !has_summaries && numbered {
            writes.extend(ways(event).into_iter().map(|way| LEAVES.put_lookup(way, index)));
        }
    }
    if has_summaries {
        let leaves = leaves.iter().zip(events.iter().map(|(event, _)| *event));
        writes.extend(audit_index::index(view.state(), shard, first, leaves)?);
    }
    let grow = |leaf: &Hash| {
        let completed = frontier.append(*leaf).into_iter().skip(lowest_node.into());
        writes.extend(completed.map(|(node, hash)| TREES.put(shard.year, node, hash)));
    };
    if planted(KnownBug::RootOverReorderedLeaves) {
        leaves.iter().rev().for_each(grow);
    } else {
        leaves.iter().for_each(grow);
    }
    let appended = Appended { leaves, first, size: shard.first + frontier.size(), root: frontier.root() };
    if !events.is_empty() {
        writes.push(FRONTIER.put(frontier));
        // The scan steps over the tombstones of all forgotten sessions, so only entries that begin a session pay for it.
        let begun = writes.iter().filter(|write| write.puts_session_begun()).count();
        let rounds = if level.has(Feature::SessionCleanup) { begun } else { 1 };
        if rounds > 0 {
            writes.extend(forget_sessions(view, context, &counters, rounds * FORGOTTEN_MAX)?);
        }
        writes.extend(counters.into_iter().map(|(scope, last)| SEQUENCES.put(scope, last)));
    }
    Ok((writes, appended))
}
