//! After the last fault, all groups serve again within `drive::STEADY_AFTER_MS`. From then on, every write and every
//! linearizable read is answered within its deadline.

use client::ErrorKind;

use super::archived::may_need_a_lost_object;
use super::available::steady_time;
use super::{Case, Findings};
use crate::fault::Kind;
use crate::history::Call;
use crate::people;
use crate::topics::cleared_matches;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let judged = match &operation.call {
            Call::Operate { .. } => false,
            Call::Screen { message } => message.freshness == "linearizable",
            // An inspection is a local query, which the oracle in `available.rs` checks more strictly.
            Call::Inspect { .. } => false,
            // Password log-ons are sent to one node only, even if it is down, so they may go unanswered.
            Call::LogOn { .. } => false,
            // Premature purge orders also go to one node only. They are recognised by their shorter deadline.
            Call::Purge { .. } => operation.deadline_ms == crate::workload::CALL_DEADLINE.as_millis() as u64,
            // Most reviews ask one node only.
            Call::ClearedMatch(cleared_matches::Request::Review { .. }) => false,
            // Roaming users, who try to collect records beyond their quota, also send each read to one node only.
            Call::Get { .. } if case.run.world.budget > 0 => people::purpose_of(&operation.user) != people::ROAMING,
            _ => true,
        };
        if !judged || steady_time(case, operation).is_none() || may_need_a_lost_object(case, operation) {
            continue;
        }
        let what = match &operation.ended {
            None => "was never answered".to_string(),
            Some((_, _, Err(error))) if matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Internal) => {
                format!("failed: {} {error}", error.code)
            }
            Some((_, at, _)) if at - operation.begun_ms > operation.deadline_ms => {
                format!("took {} ms", at - operation.begun_ms)
            }
            Some(_) => continue,
        };
        found.push((operation.begun_ms, format!("{} {number} of {} {what}", operation.call.name(), operation.user)));
    }
    // Whatever fails, a call returns within its deadline plus the margin of its last attempt. Imports and document
    // feeds are streams of several steps, and have no single deadline.
    for (number, operation) in case.operations.iter().enumerate() {
        let timed = !matches!(operation.call, Call::Operate { .. } | Call::Import { .. } | Call::DocumentFeed { .. });
        let latest = operation.begun_ms + operation.deadline_ms * 11 / 10 + 500;
        let ended = operation.ended.as_ref().map_or(case.run.trace.now_ms(), |(_, at, _)| *at);
        if timed && ended > latest {
            found.push((
                operation.begun_ms,
                format!("{} {number} got no response by {latest} ms", operation.call.name()),
            ));
        }
    }
    // Every group must end with the number of voters of the last accepted placement order. Orders given before the
    // feature level was raised are refused, so they are skipped.
    let errors = case.operations.iter().filter_map(|operation| operation.error());
    let refused = errors.filter(|error| case.run.world.upgraded && error.text.contains("needs feature level")).count();
    let placements = case.run.world.faults.iter().filter(|fault| matches!(fault.kind, Kind::Place { .. }));
    if let Some(fault) = placements.skip(refused).last().filter(|_| case.run.closed)
        && let Kind::Place { voters, .. } = fault.kind
        && let Some(replica) = case.run.replicas.iter().find(|replica| replica.status.voters.len() != voters as usize)
    {
        found.push((
            fault.at_ms,
            format!("{} should have {voters} voters, but has {:?}", replica.group, replica.status.voters),
        ));
    }
    // The run must have reached a steady state.
    if !case.run.closed {
        let what = format!(
            "after {} ms the cluster had not recovered, {} ms after the last fault",
            case.run.trace.now_ms(),
            case.run.world.calm_ms
        );
        found.push((case.run.trace.now_ms(), what));
    }
    found
}
