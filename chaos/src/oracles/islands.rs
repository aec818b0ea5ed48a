//! Islands: the events of a node's offline answers reach the log once and without gaps. Every hit that such an answer
//! missed is later reported as a late hit, and no other hit is. A port whose own node is healthy is answered within two
//! seconds, whatever happens to the other nodes and the network (Available). [`super::no_unaudited_answer`] checks that
//! each answer has its event.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::offline::Late;
use model::base::ids::{GroupId, Purpose, RecordId};
use model::records::record::RecordState;
use model::screening::loosening::{is_exact, threshold_of_exact};
use model::screening::screen::Score;
use model::screening::verdict::Flag;
use search::{PreparedQuery, PreparedRecord, Scorer};

use super::deadlines::is_on_primary;
use super::evidence::Event;
use super::no_missed_lookout::{is_default_hit, query, weighed};
use super::{Case, Findings};
use crate::history::{Call, Operation};
use crate::host::tables;
use crate::people::PORT_CHIEFS;
use crate::workload::{PURPOSE, port};

/// The longest that a query may take at a port that is cut off.
const GAP_MAX_MS: u64 = 2_000;

/// The findings about documents, without those from a traveller's history.
pub(super) fn late_documents(late: &Late) -> impl Iterator<Item = &(u16, String)> {
    late.documents.iter().filter(|(_, finding)| Flag::from_code(finding).is_none())
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = chains(case);
    let mut reported: BTreeMap<(GroupId, u64), BTreeSet<(RecordId, u64)>> = BTreeMap::new();
    for event in case.evidence.events() {
        let Some(late) = &event.payload.late else { continue };
        case.run.trace.mark(if late_documents(late).next().is_some() {
            "a document was found later"
        } else if event.payload.results.is_empty() && event.leaf.header.code.is_none() {
            continue;
        } else if event.payload.results.is_empty() {
            "a revoked officer on an island"
        } else {
            "a late hit"
        });
        let results = event.payload.results.iter().map(|result| (RecordId(result.id), result.version));
        if reported.insert((event.group, late.answer), results.collect()).is_some() {
            found.push((event.applied_ms, format!("event {} is judged twice", late.answer)));
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Some(event) = case.evidence.of_primary(operation).filter(|event| event.leaf.spooled.is_some()) else {
            continue;
        };
        case.run.trace.mark(if event.is_decided_offline() {
            "answered by an island"
        } else {
            "released by the spools"
        });
        let reported = reported.remove(&(event.group, event.leaf.index)).unwrap_or_default();
        if !case.follows_from_positions(event) {
            continue;
        }
        let missed = missed(case, operation, event);
        // Later writes may or may not be reported, since the cluster does not know the answer's time as precisely as
        // the simulation does. The answer was computed before its event was uploaded, and that event may be rechecked
        // while the answer is still in flight (seed 19).
        let given_ms = operation.ended.as_ref().map_or(0, |(_, at, _)| *at).min(event.applied_ms);
        let is_reported = |id: &RecordId| reported.iter().any(|(reported, _)| reported == id);
        if let Some(((id, version), _)) = missed.iter().find(|((id, _), at)| **at <= given_ms && !is_reported(id)) {
            found.push((
                operation.begun_ms,
                format!("answer {number} lacked version {version} of {id}, and no late hit reported it"),
            ));
        }
        if let Some((id, version)) =
            reported.iter().find(|reported| !missed.contains_key(reported) && !is_lifted(case, event, reported.0))
        {
            found.push((
                operation.begun_ms,
                format!("version {version} of {id} is wrongly reported as a late hit of answer {number}"),
            ));
        }
    }
    found
}

/// Whether an answer showed a lookout as overridden without knowing that the override had ended. That makes a late hit.
fn is_lifted(case: &Case<'_>, event: &Event, lookout: RecordId) -> bool {
    let (positions, mut states) = (event.positions(), case.seen.overrides.values());
    event.payload.results.iter().any(|result| result.id == lookout.0 && result.overridden)
        && states.any(|state| {
            let header = &state.stored.header;
            header.lookout == lookout && header.ended.is_some() && !case.seen.has_override(&positions, state)
        })
}

/// Checks that each node's chain of spooled events is in the log exactly as it was written. That must hold, because one
/// of a node's two spool devices is always intact.
fn chains(case: &Case<'_>) -> Findings {
    let spooled = case.evidence.events().filter_map(|event| Some((event.leaf.index, (event, event.leaf.spooled?))));
    let (mut logged_by_node, mut found) = (BTreeMap::<u64, u64>::new(), Vec::new());
    for (index, (event, spooled)) in spooled.collect::<BTreeMap<_, _>>() {
        let node = event.leaf.header.node;
        let before = logged_by_node.insert(node, spooled.after + 1).unwrap_or(0);
        if spooled.after != before || spooled.incident {
            let what = format!(
                "event {index} comes after entry {} of node {node}, but the log had {before} of its entries",
                spooled.after
            );
            found.push((event.applied_ms, what));
        }
    }
    found
}

/// The versions on primary that an answer's copy lacked, that match its queries, and that differ from what it showed;
/// each with the time at which it was first applied anywhere.
fn missed(case: &Case<'_>, operation: &Operation, event: &Event) -> BTreeMap<(RecordId, u64), u64> {
    let (tables, positions, mut missed) = (tables(), event.positions(), BTreeMap::new());
    let policies =
        event.payload.policies.and_then(|version| case.seen.policies.get(&version)).cloned().unwrap_or_default();
    let Ok(purpose) = Purpose::new(PURPOSE) else { return missed };
    let content = |id, version| case.seen.versions.get(&(id, version)).map(|seen| seen.record.header.content);
    let shown: BTreeSet<_> =
        event.payload.results.iter().map(|it| (it.id, content(RecordId(it.id), it.version))).collect();
    let (screenings, mut queries) = (operation.screenings(), BTreeMap::new());
    for ((id, version), seen) in &case.seen.versions {
        let header = &seen.record.header;
        let is_copied = event.payload.partial.is_none() || positions.contains_key(&seen.group);
        let is_unseen = !case.seen.has(&positions, seen) && !shown.contains(&(id.0, Some(header.content)));
        let lookout = case.lookouts.get(&(*id, *version));
        let Some(lookout) =
            lookout.filter(|_| is_unseen && header.state == RecordState::Active && is_on_primary(&seen.record))
        else {
            continue;
        };
        let record = PreparedRecord::new(lookout, &tables);
        let list = header.source.as_ref().map(|source| &source.list);
        let (weighing, threshold) = policies.hold(list, &purpose);
        let mut meets = |number: usize, message: &client::v1::ScreenRequest| {
            let prepare = || {
                let query = weighed(&query(message)?, weighing);
                Some((PreparedQuery::new(&query, &tables), query))
            };
            let Some((prepared, query)) = queries.entry((number, weighing)).or_insert_with(prepare) else {
                return false;
            };
            let scored = Scorer::new(query, prepared, &tables).score(lookout, &record);
            let is_exact =
                super::no_missed_lookout::query(message).is_some_and(|it| is_exact(&it, lookout, &scored.evidence));
            let threshold = if is_exact { threshold.min(threshold_of_exact(weighing)) } else { threshold };
            match message.threshold {
                None if policies.is_default(list, &purpose) => {
                    is_default_hit(prepared, lookout, &record, &scored, &tables)
                }
                wanted => scored.score >= wanted.map_or(threshold, Score::from_fraction).max(threshold),
            }
        };
        if screenings.iter().enumerate().any(|(number, (message, _))| meets(number, message)) {
            // For a group that the answer reported as missing, versions that were created and ended in between are not
            // rechecked.
            let at = case.seen.applied_first(seen.group, seen.index).filter(|_| is_copied);
            missed.insert((*id, *version), at.unwrap_or(u64::MAX));
        }
    }
    missed
}

/// The part of the oracle Available that needs no quorum: a port that no fault hits directly must answer in time.
pub(super) fn available(case: &Case<'_>) -> Findings {
    if !case.run.world.port.is_some_and(|port| port.spared) {
        return Vec::new();
    }
    PORT_CHIEFS.into_iter().flat_map(|chief| available_to(case, chief)).collect()
}

fn available_to(case: &Case<'_>, chief: &str) -> Findings {
    let calls = case.operations.iter().enumerate().filter(|(_, operation)| operation.user == chief);
    let is_ready = |operation: &Operation| matches!(&operation.call, Call::Operate { what } if what == port::READY);
    let late = |(number, operation): (usize, &Operation)| {
        let (_, at, result) = operation.ended.as_ref()?;
        let took = at - operation.begun_ms;
        match result {
            Err(error) => Some(format!("query {number} at the port failed after {took} ms: {} {error}", error.code)),
            Ok(_) => (took > GAP_MAX_MS).then(|| format!("query {number} at the port was answered after {took} ms")),
        }
        .map(|what| (operation.begun_ms, what))
    };
    // A decision is a write: if the link fails while one is under way, it waits for its attempt to time out, so it is
    // exempt.
    let is_query =
        |(_, operation): &(usize, &Operation)| !matches!(operation.call, Call::Dispose { .. } | Call::LateHits);
    calls.skip_while(|(_, operation)| !is_ready(operation)).filter(is_query).filter_map(late).collect()
}
