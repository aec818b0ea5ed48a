//! Available: primary queries are answered within their deadline while a quorum of every group has been healthy for a
//! while, whatever happens to the other nodes. [`super::islands`] checks that a port is served without a quorum. In a
//! sharded cluster, lanes are also answered, and their decisions recorded, while a records group is down.

use std::collections::BTreeSet;

use client::{ClientError, v1};
use model::access::denial::Denial;
use model::base::time::UnixMillis;
use model::command::people::shown::BUDGET_SPENT;

use super::privileges::{Moment, function_of};
use super::{Case, Findings};
use crate::clock::EPOCH_MS;
use crate::drive::Steady;
use crate::history::{Answer, Call, Operation};

/// The maximum skew of a healthy node's clock.
pub(super) const SKEW_MS: u64 = 500;

/// The steady span that contains the whole call, if any. Everything must work in such a span.
pub(super) fn steady_time<'a>(case: &Case<'a>, operation: &Operation) -> Option<&'a Steady> {
    span_of(&case.run.steady, operation)
}

fn span_of<'a>(spans: &'a [Steady], operation: &Operation) -> Option<&'a Steady> {
    let must_end = operation.begun_ms + operation.deadline_ms;
    let ended = operation.ended.as_ref().map_or(must_end, |(_, at, _)| *at);
    let span = spans.iter().find(|span| span.from_ms <= operation.begun_ms && ended <= span.to_ms);
    span.filter(|span| operation.node.is_none_or(|node| span.well.contains(&node)))
}

/// Whether a revocation during the call ended the caller's session.
fn is_ended_meanwhile(case: &Case<'_>, operation: &Operation, error: &ClientError) -> bool {
    let epoch = |moment: &Moment| moment.account(&operation.user).map(|account| account.profile.epoch);
    let epochs: BTreeSet<_> = case.privileges.of_call(case, operation).iter().map(epoch).collect();
    error.code == "session-needed" && epochs.len() > 1
}

/// Whether the caller has used up a quota of distinct records. `Harvested` checks that such refusals are justified.
fn is_quota_exhausted(error: &ClientError) -> bool {
    error.code == BUDGET_SPENT
}

/// Whether the error is an access denial, and the caller did lack the function at some time during the call.
fn is_expected_refusal(case: &Case<'_>, operation: &Operation, error: &ClientError) -> bool {
    // For a log-on, the directory itself reports the denial.
    let by_rule = error.code == "not-entitled" || Denial::ALL.iter().any(|denial| denial.code() == error.code);
    let Some(function) = function_of(operation).filter(|_| by_rule) else { return false };
    // Time windows open and close by the deciding node's own clock.
    let ended = operation.ended.as_ref().map_or(operation.begun_ms, |(_, at, _)| *at);
    let times = [operation.begun_ms.saturating_sub(SKEW_MS), operation.begun_ms, ended, ended + SKEW_MS];
    let times = times.map(|ms| UnixMillis(EPOCH_MS + ms));
    let lacks_function =
        |moment: &Moment| times.iter().any(|at| !moment.denial_reasons(&operation.user, function, *at).is_empty());
    case.privileges.of_call(case, operation).iter().any(lacks_function)
}

/// Whether a primary answer is partial, and its audit reference.
fn partial_and_audit(answer: &Answer) -> Option<(bool, &v1::AuditRef)> {
    match answer {
        Answer::Screened(answer) => Some((answer.partial, answer.audit.as_ref()?)),
        Answer::Inspected(answer) => Some((answer.partial, answer.audit.as_ref()?)),
        _ => None,
    }
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = super::islands::available(case);
    for (number, operation) in case.operations.iter().enumerate() {
        let bridged = span_of(&case.run.bridged, operation);
        let is_judged = match &operation.call {
            Call::Screen { message } => message.freshness != "linearizable",
            Call::Inspect { .. } => true,
            Call::Dispose { .. } => bridged.is_some(),
            _ => false,
        };
        // A port's supervisor queries one node only, whether or not it is up.
        if !is_judged || crate::people::PORT_CHIEFS.contains(&operation.user.as_str()) {
            continue;
        }
        let Some(steady) = steady_time(case, operation).or(bridged) else { continue };
        if bridged.is_some() {
            case.run.trace.mark("a lane went on without a shard");
        }
        match &operation.ended {
            None => {
                found.push((operation.begun_ms, format!("query {number} of {} was never answered", operation.user)))
            }
            // A refusal counts as an answer if the directory's state at that time justified it.
            Some((_, _, Err(error)))
                if is_expected_refusal(case, operation, error)
                    || is_ended_meanwhile(case, operation, error)
                    || is_quota_exhausted(error) => {}
            Some((_, at, Err(error))) => {
                let took = at - operation.begun_ms;
                let what =
                    format!("query {number} of {} failed after {took} ms: {} {error}", operation.user, error.code);
                found.push((operation.begun_ms, what));
            }
            Some((_, at, Ok(answer))) => {
                let took = at - operation.begun_ms;
                if took > operation.deadline_ms {
                    found.push((operation.begun_ms, format!("query {number} was answered after {took} ms")));
                }
                let Some((partial, audit)) = partial_and_audit(answer) else { continue };
                let node = case.evidence.event(&audit.receipt).map_or(0, |event| event.leaf.header.node);
                if partial && steady.well.contains(&node) {
                    found.push((
                        operation.begun_ms,
                        format!("query {number} of {} got a part of an answer", operation.user),
                    ));
                }
            }
        }
    }
    found
}
