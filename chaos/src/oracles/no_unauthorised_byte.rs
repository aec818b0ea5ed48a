//! NoUnauthorisedByte: every caller who got an answer had an eligible account, the function and a session, according to
//! some directory state of the last two seconds. An answer has nothing from a record hidden from the caller, except the
//! minimal view of a lookout on primary, and errors reveal nothing about hidden records. For searches,
//! [`super::no_missed_lookout`] checks that the visible records are complete and unaffected by hidden ones.

use std::collections::{BTreeMap, BTreeSet};

use client::v1;
use model::access::denial::Denial;
use model::access::grants::{Grants, visible};
use model::access::labels::Labels;
use model::access::people::floor::asked_of;
use model::base::ids::{GroupId, RecordId, UserId};
use model::base::limits::DECISION_VALID_MS;
use model::identity::number::NumberKind;
use model::records::record::{AccessLevel, RecordState};
use raft::storage::keys;

use super::privileges::{decided_at, function_of, possible_grants};
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    if !case.run.world.gated {
        return found;
    }
    for (number, operation) in case.operations.iter().enumerate() {
        for what in allowed(case, operation)
            .into_iter()
            .chain(content(case, operation))
            .chain(hidden_record_leak(case, operation))
        {
            let call = operation.call.name();
            found.push((operation.begun_ms, format!("{call} {number} of {}: {what}", operation.user)));
        }
    }
    found.extend(outdated(case));
    if case.run.closed {
        found.extend(compartments(case));
    }
    found
}

/// Checks that an answered call was authorised.
fn allowed(case: &Case<'_>, operation: &Operation) -> Option<String> {
    let (function, _) = (function_of(operation)?, operation.answer()?);
    let user = UserId::new(&operation.user).ok()?;
    let at = decided_at(case, operation);
    let moments = case.privileges.of_call(case, operation);
    let is_allowed =
        |moment: &&super::privileges::Moment| moment.denial_reasons(&operation.user, function, at).is_empty();
    // An offline port (an island) keeps its own sessions, so the directory need not have one for its answers.
    if moments
        .iter()
        .filter(is_allowed)
        .any(|moment| moment.has_session(&user) || case.evidence.is_decided_offline(operation))
    {
        return None;
    }
    let why: Vec<String> = match moments.iter().find(is_allowed) {
        Some(_) => vec!["no session".into()],
        None => moments.last().map(|moment| moment.denial_reasons(&operation.user, function, at)).unwrap_or_default(),
    };
    Some(format!("it was answered, although the caller never had access to {function}: {}", why.join(", ")))
}

/// The labels of a version of a record.
fn labels(case: &Case<'_>, id: RecordId, version: u64) -> Option<Labels> {
    case.seen.versions.get(&(id, version)).map(|seen| Labels::of(&seen.record.header))
}

/// The labels of a record: no call of the workload changes them.
fn labels_of(case: &Case<'_>, id: RecordId) -> Option<Labels> {
    labels(case, id, 1)
}

fn sees(possible_grants: &[Grants], labels: &Labels) -> bool {
    possible_grants.iter().any(|grants| visible(grants, labels))
}

/// Checks that an answer has nothing from a record hidden from its caller.
fn content(case: &Case<'_>, operation: &Operation) -> Vec<String> {
    let Some(answer) = operation.answer() else { return Vec::new() };
    let possible_grants = possible_grants(case, operation);
    let hidden = |id: &str, version: u64| -> Option<RecordId> {
        let id = id.parse::<RecordId>().ok()?;
        let labels = labels(case, id, version)?;
        (!sees(&possible_grants, &labels)).then_some(id)
    };
    let leaks = |records: &[v1::LookoutRecord]| -> Vec<String> {
        let shown = records.iter().filter_map(|record| hidden(&record.id, record.version));
        shown.map(|id| format!("it shows {id}, which is hidden from the caller")).collect()
    };
    match answer {
        Answer::Record(record) => leaks(std::slice::from_ref(record)),
        Answer::Listed(answer) => leaks(&answer.lookouts),
        Answer::Versions(answer) => leaks(&answer.versions),
        Answer::Walked(answer) => {
            let shown = answer.nodes.iter().filter_map(|node| hidden(&node.id, node.version));
            shown.map(|id| format!("it leads to {id}, which is hidden from the caller")).collect()
        }
        Answer::Screened(_) | Answer::Inspected(_) => {
            let screenings = operation.screenings();
            let hits = screenings.iter().flat_map(|(_, answer)| answer.hits.iter().chain(&answer.possible));
            let hidden: Vec<&v1::Hit> = hits.filter(|hit| hidden(&hit.id, hit.version).is_some()).collect();
            let at_the_lane = function_of(operation) == Some(model::access::function::Function::PrimaryQuery);
            let more = hidden.iter().filter(|hit| !at_the_lane || !is_minimal(hit));
            more.map(|hit| format!("it shows more of {} than the caller may see", hit.id)).collect()
        }
        Answer::Changed(change) => {
            let by_id = matches!(&operation.call, Call::Update { .. } | Call::Remove { .. } | Call::Advance { .. });
            let hidden = change
                .id
                .parse::<RecordId>()
                .ok()
                .and_then(|id| labels_of(case, id))
                .filter(|labels| !sees(&possible_grants, labels));
            hidden
                .filter(|_| by_id)
                .map(|_| format!("it changed {}, which is hidden from the caller", change.id))
                .into_iter()
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Whether a hit is the minimal view of a hidden lookout on primary: without its list, reason, countries, or numbers
/// that were not queried.
fn is_minimal(hit: &v1::Hit) -> bool {
    let shown = |field: &str| matches!(field, "name" | "birth_date") || NumberKind::from_code(field).is_some();
    let bare = hit.source.is_empty() && hit.source_ref.is_empty() && hit.reason.is_empty();
    let mark = hit.overridden.as_ref().is_none_or(|mark| mark.reason.is_empty() && mark.recorded_by.is_empty());
    // The reason why a match is only possible is a fixed text, which holds no value of the record.
    let is_doubt = |part: &v1::Evidence| {
        part.field == model::screening::screen::DOUBT && part.found.is_empty() && part.words.is_empty()
    };
    bare && mark && hit.explanation.iter().all(|part| shown(&part.field) || is_doubt(part))
}

/// Denials that only a caller who can see the record or its version may receive.
const REVEALING_DENIALS: [Denial; 7] = [
    Denial::LevelThree,
    Denial::LevelFour,
    Denial::BackgroundType,
    Denial::EnhancedDocument,
    Denial::Owner,
    Denial::TransactionRecord,
    Denial::Closed,
];

/// Checks that a request by id for a hidden record gets the same response as one for a missing record.
fn hidden_record_leak(case: &Case<'_>, operation: &Operation) -> Option<String> {
    let id = match &operation.call {
        Call::Get { message } => &message.id,
        Call::History { message } => &message.id,
        Call::Update { message, .. } => &message.id,
        Call::Remove { message, .. } => &message.id,
        Call::Advance { message, .. } => &message.id,
        Call::DecideEdit { message, .. } => &message.id,
        _ => return None,
    };
    let (error, id) = (operation.error()?, id.parse::<RecordId>().ok()?);
    let stored_labels = labels_of(case, id);
    if stored_labels.is_some_and(|labels| sees(&possible_grants(case, operation), &labels)) {
        return None;
    }
    let reveals_record =
        REVEALING_DENIALS.iter().any(|denial| denial.code() == error.code) || error.code == "stale-version";
    let missing = error.code == "no-record-available";
    let differs_from_missing = missing && (error.text != "no record available" || error.field.is_some());
    (reveals_record || differs_from_missing)
        .then(|| format!("the error reveals the hidden record {id}: {}: {}", error.code, error.text))
}

/// At the end, the general index has no level 4 record and the level 4 index has no other, so that no level 4 term is
/// in a dictionary that other callers search.
fn compartments(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    for replica in case.run.replicas.iter().chain(&case.run.mirrors).filter(|replica| replica.group.is_records()) {
        let mut newest: BTreeMap<RecordId, u64> = BTreeMap::new();
        newest.extend(replica.holds.versions.iter().copied());
        let in_force = newest.into_iter().filter_map(|key| case.seen.versions.get(&key)).filter(|seen| {
            let header = &seen.record.header;
            header.state == RecordState::Active
        });
        let (named, open): (Vec<_>, Vec<_>) = in_force.partition(|seen| seen.record.header.level == AccessLevel::Four);
        for (index, expected) in [("open", open.len()), ("level-4", named.len())] {
            let labels = format!("group=\"{}\",index=\"{index}\"}}", replica.group);
            let held =
                case.run.indexes.get(&replica.node).and_then(|indexes| indexes.get(&labels)).copied().unwrap_or(0.0);
            if held != expected as f64 {
                let what = format!(
                    "the index {index} of {} on node {} holds {held} records, but should hold {expected}",
                    replica.group, replica.node
                );
                found.push((case.run.trace.now_ms(), what));
            }
        }
    }
    found
}

/// Checks that no group accepts a change whose authorisation predates a revocation that the group knows (is below its
/// floor), or is more than two seconds of log time old.
fn outdated(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let mut checked: BTreeSet<(GroupId, u64)> = BTreeSet::new();
    for ((id, version), seen) in &case.seen.versions {
        if !checked.insert((seen.group, seen.index)) {
            continue;
        }
        let Some((caller, decision, proposed)) = case.seen.decided(seen.group, seen.index) else { continue };
        let age = proposed.since(decision.made_at);
        if age > DECISION_VALID_MS {
            let what = format!(
                "{}, entry {}: version {version} of {id} was authorised {age} ms earlier",
                seen.group, seen.index
            );
            found.push((case.run.trace.now_ms(), what));
        }
        for (party, epoch) in asked_of(caller, decision) {
            let floors = case.seen.floors.get(&(seen.group, keys::floor(&party)));
            let below = floors.into_iter().flatten().find(|(floor, since)| **since < seen.index && epoch < **floor);
            if let Some((floor, since)) = below {
                let what = format!(
                    "{}, entry {}: version {version} of {id} was authorised at epoch {epoch} of {party:?}, whose floor was {floor} since \
                     entry {since}",
                    seen.group, seen.index
                );
                found.push((case.run.trace.now_ms(), what));
            }
        }
    }
    found
}
