//! Complete: through any node, a list or a read by id has every crossing that was committed before, or fails. A lane's
//! history has every crossing that is older than the maximum staleness of a replica, or says that something is missing.

use std::collections::BTreeMap;

use client::v1;
use model::base::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::records::crossing::Crossing;
use model::records::record::RecordKind;

use super::available::steady_time;
use super::dated::CLOCK_WRONG_MS;
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};
use crate::workload::regulars::Passport;

/// The maximum staleness of a replica that a connected lane reads, plus the clock drift in that time.
const COPY_AGE_MAX_MS: u64 = 5_000 + crate::monitor::CLOCKS_DIFFER_MS;

/// A connected node's local answer must include everything committed before the returned time. A machine that has just
/// resumed cannot know how long it was suspended, so the suspension is added to the allowed staleness.
pub(super) fn known_before_ms(case: &Case<'_>, operation: &Operation, node: u64) -> u64 {
    let pauses = case.run.suspensions.get(&node).into_iter().flatten();
    let recent = pauses.filter(|(from, to)| (*from..to + CLOCK_WRONG_MS).contains(&operation.begun_ms));
    operation.begun_ms.saturating_sub(COPY_AGE_MAX_MS + recent.map(|(from, to)| to - from).sum::<u64>())
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (crossings, mut found) = (of_regulars(case), Findings::new());
    let omitted = |document: &str, before_ms: u64, shown: &[v1::CrossingRecord]| {
        let mut due = crossings.iter().filter(|(_, (of, at_ms))| of == document && *at_ms < before_ms);
        let (id, (_, at_ms)) = due.find(|(id, _)| shown.iter().all(|it| it.id != **id))?;
        Some(format!("silently omits crossing {id} of {document}, committed at {at_ms} ms"))
    };
    for (number, operation) in case.operations.iter().enumerate() {
        let mut wrong = Vec::new();
        match (&operation.call, operation.answer()) {
            (Call::Travels { document }, Some(Answer::Crossed(answer))) => {
                wrong.extend(omitted(document, operation.begun_ms, &answer.crossings));
            }
            (Call::GetCrossing { id }, Some(Answer::Crossing(answer))) => {
                let is_other = answer.crossing.as_ref().is_none_or(|it| it.id != *id);
                wrong.extend(is_other.then(|| format!("does not return {id}")));
            }
            (Call::GetCrossing { id }, _) if operation.error().is_some_and(|it| it.code == "no-record-available") => {
                wrong.push(format!("denies {id}, which was listed before"));
            }
            (Call::Inspect { message }, Some(Answer::Inspected(answer))) if case.run.world.sharded.is_some() => {
                let Some(event) = case.evidence.of_primary(operation) else { continue };
                let node = event.leaf.header.node;
                if answer.unchecked.iter().any(|line| line.contains("history")) {
                    case.run.trace.mark("a lane named a missing history");
                    // A query may meet a slot just as it moves.
                    let is_healthy = steady_time(case, operation).is_some_and(|span| span.well.contains(&node))
                        && case.seen.adoptions.is_empty()
                        && !event.is_decided_offline();
                    wrong.extend(is_healthy.then(|| format!("says {:?} while all groups serve", answer.unchecked)));
                } else if !answer.partial && !event.is_decided_offline() {
                    let before_ms = known_before_ms(case, operation, node);
                    let travellers = message.travellers.iter().zip(&answer.travellers);
                    let untruncated =
                        travellers.filter(|(_, reported)| reported.crossings.len() < CROSSINGS_AT_THE_LANE_MAX);
                    wrong.extend(untruncated.filter_map(|(presented, reported)| {
                        omitted(&presented.document, before_ms, &reported.crossings)
                    }));
                }
            }
            _ => {}
        }
        let call = operation.call.name();
        found.extend(wrong.into_iter().map(|what| (operation.begun_ms, format!("{call} {number} {what}"))));
    }
    found
}

/// By id, the passport of each crossing of a regular traveller, and when it was first applied.
pub(super) fn of_regulars(case: &Case<'_>) -> BTreeMap<String, (String, u64)> {
    let all = case.seen.other_records.iter().filter(|(_, seen)| seen.record.header.kind == RecordKind::Crossing);
    all.filter_map(|((id, _), seen)| {
        let document = case.opened::<Crossing>(&seen.record)?.document?.number;
        Passport::of(&document)?;
        Some((id.to_string(), (document, case.seen.applied_first(seen.group, seen.index)?)))
    })
    .collect()
}
