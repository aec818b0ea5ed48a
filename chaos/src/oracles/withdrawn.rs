//! Withdrawn: a carrier that polls no longer holds `board` for a passenger once a matching lookout or document report is
//! [`WITHIN_MS`] old, even if another records group is down. With all groups healthy, nobody stays `unchecked` that long.
//!
//! A poll is judged for a flight only if the node that it asks, and the leader and a quorum of the flight's group, are
//! healthy from [`HEALTHY_MS`] before it, and no other node has failed within [`WITHIN_MS`]. Lookouts that changed
//! later, as by expiry, are left out.

use std::collections::BTreeMap;

use client::v1;
use model::base::ids::RecordId;

use super::{Case, Findings};
use crate::drive::{WATCH_SAMPLE_MS, WatchSample};
use crate::history::{Answer, Call, Operation};
use crate::workload::carrier::full_name;

const WITHIN_MS: u64 = 10_000;
/// How long a node must have been healthy before a poll, on top of the 8 s after its last fault that it takes to count
/// as healthy.
const HEALTHY_MS: u64 = 4_000;

/// The last message about a passenger.
struct Statement<'a> {
    traveller: &'a v1::ManifestTraveller,
    operation: &'a Operation,
}

fn acknowledged_ms(operation: &Operation) -> Option<u64> {
    operation.ended.as_ref().filter(|(_, _, result)| result.is_ok()).map(|(_, at_ms, _)| *at_ms)
}

/// The time by which the cluster had acknowledged both a passenger's data and a lookout or document report that forbids
/// their boarding.
fn stopped_since(case: &Case<'_>, Statement { traveller, operation }: &Statement<'_>) -> Option<u64> {
    let name = full_name(traveller);
    let is_unchanged = |id: &str| id.parse().is_ok_and(|id: RecordId| !case.seen.versions.contains_key(&(id, 2)));
    let stops = |it: &&Operation| match (&it.call, it.answer()) {
        (Call::Create { message, .. }, Some(Answer::Changed(change))) => {
            message.lookout.iter().flat_map(|it| &it.names).any(|it| it.full == name) && is_unchanged(&change.id)
        }
        (Call::Issue { document }, Some(_)) => traveller.documents.iter().any(|it| it.number == *document),
        _ => false,
    };
    let listed_ms = case.operations.iter().filter(stops).filter_map(acknowledged_ms).min()?;
    Some(listed_ms.max(acknowledged_ms(operation)?))
}

fn results(operation: &Operation) -> Vec<&v1::BoardingResult> {
    match operation.answer() {
        Some(Answer::Submitted(answer)) => answer.receipts.iter().flat_map(|receipt| &receipt.results).collect(),
        Some(Answer::Updates(answer)) => answer.updates.iter().filter_map(|update| update.result.as_ref()).collect(),
        _ => Vec::new(),
    }
}

/// The samples from [`HEALTHY_MS`] before a poll to its end, if the poll is judged.
fn samples_of<'a>(case: &Case<'a>, poll: &Operation) -> Option<&'a [WatchSample]> {
    let ((_, ended_ms, _), node) = poll.ended.as_ref().zip(poll.node).filter(|_| poll.call == Call::Updates)?;
    let first = poll.begun_ms.checked_sub(HEALTHY_MS)? / WATCH_SAMPLE_MS;
    let count = (ended_ms.div_ceil(WATCH_SAMPLE_MS) - first + 1) as usize;
    let start = case.run.watch.iter().position(|sample| sample.at_ms == first * WATCH_SAMPLE_MS)?;
    let samples = case.run.watch.get(start..start + count)?;
    let is_healthy =
        |(sample, step): (&WatchSample, u64)| sample.at_ms == step * WATCH_SAMPLE_MS && sample.well.contains(&node);
    let (last, earlier) = (samples.last()?, &case.run.watch[..start + count]);
    let mut recent = earlier.iter().rev().take_while(|sample| sample.at_ms + WITHIN_MS >= poll.begun_ms);
    let has_no_new_fault = recent.all(|sample| sample.well.is_subset(&last.well));
    (has_no_new_fault && samples.iter().zip(first..).all(is_healthy)).then_some(samples)
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut last_statements = BTreeMap::new();
    for operation in case.operations {
        let Call::Manifest { travellers } = &operation.call else { continue };
        last_statements
            .extend(travellers.iter().map(|it| (it.reference.as_str(), Statement { traveller: it, operation })));
    }
    let forbidden_since =
        BTreeMap::from_iter(last_statements.iter().filter_map(|(key, it)| Some((*key, stopped_since(case, it)?))));
    let mut answered = Vec::from_iter(case.operations.iter().enumerate().filter(|(_, it)| it.ended.is_some()));
    answered.sort_by_key(|(_, it)| it.ended.as_ref().map(|(order, ..)| *order));
    let (mut held, mut found) = (BTreeMap::<&str, &v1::BoardingResult>::new(), Vec::new());
    for (number, operation) in answered {
        let samples = samples_of(case, operation);
        for result in results(operation) {
            let before = held.entry(result.reference.as_str()).or_insert(result);
            if result.sequence > before.sequence {
                if before.result == "board" && matches!(operation.answer(), Some(Answer::Updates(_))) {
                    let is_partial =
                        matches!(operation.answer(), Some(Answer::Updates(it)) if !it.missing_groups.is_empty());
                    case.run.trace.mark(if is_partial { "board withdrawn without a shard" } else { "board withdrawn" });
                }
                *before = result;
            }
        }
        let Some(samples) = samples else { continue };
        for (reference, result) in &held {
            let slot = result.passenger.parse::<RecordId>().unwrap_or_default().slot();
            let since_ms = match result.result.as_str() {
                _ if !samples.iter().all(|sample| sample.slots.contains(slot)) => None,
                "board" => forbidden_since.get(reference).copied(),
                "unchecked" if samples.iter().all(|sample| sample.is_whole) => last_statements
                    .get(reference)
                    .and_then(|it| it.operation.ended.as_ref())
                    .map(|(_, at_ms, _)| *at_ms),
                _ => None,
            };
            if let Some(since_ms) = since_ms.filter(|since_ms| since_ms + WITHIN_MS <= operation.begun_ms) {
                let v1::BoardingResult { passenger, result, .. } = result;
                let what =
                    format!("after poll {number}, {passenger} is still `{result}`, due to change since {since_ms} ms");
                found.push((operation.begun_ms, what));
            }
        }
    }
    found
}
