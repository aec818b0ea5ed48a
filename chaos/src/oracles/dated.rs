//! A local answer states the maximum staleness of its replica, and the replica is no staler. This is checked against
//! the writes acknowledged before the time that the answer claims. `monitor/` checks each replica's own claim to the
//! millisecond.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};
use model::base::time::UnixMillis;

use super::{Case, Findings};
use crate::fault::Kind;
use crate::history::Answer;
use crate::monitor::CLOCKS_DIFFER_MS;

/// How long after a suspension a machine's wall clock is corrected. Until then none of its clocks shows the time that it
/// missed.
pub const CLOCK_SET_MS: u64 = 2_000;
/// [`CLOCK_SET_MS`] with a margin for the simulation's steps.
pub const CLOCK_WRONG_MS: u64 = CLOCK_SET_MS + 100;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    // By group, when each log index was acknowledged.
    let mut acknowledged: BTreeMap<GroupId, BTreeMap<u64, u64>> = BTreeMap::new();
    for operation in case.operations {
        if let (Some(Answer::Changed(change)), Some((_, ended_ms, _))) = (operation.answer(), &operation.ended)
            && let Ok(id) = change.id.parse::<RecordId>()
            && let Some(version) = case.seen.versions.get(&(id, change.version))
        {
            let at = acknowledged.entry(version.group).or_default().entry(*ended_ms).or_default();
            *at = (*at).max(version.index);
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        // All queries of an inspection use the same positions.
        let Some((message, answer)) = operation.screenings().into_iter().next() else { continue };
        let (Some(event), Some(as_of)) = (case.evidence.of_screen(&answer), &answer.as_of) else { continue };
        if message.freshness == "linearizable" {
            continue;
        }
        let header = &event.leaf.header;
        let ended_ms = operation.ended.as_ref().map_or(operation.begun_ms, |(_, at, _)| *at);
        let mut suspensions = case.run.suspensions.get(&header.node).into_iter().flatten();
        if suspensions.any(|(from, to)| *from <= ended_ms && operation.begun_ms < to + CLOCK_WRONG_MS) {
            continue;
        }
        // An island that started offline derives its copy's age from its wall clock.
        let was_set = |kind: &Kind| matches!(kind, Kind::ClockJump { node, .. } if *node == header.node);
        if event.is_decided_offline() && case.run.world.faults.iter().any(|fault| was_set(&fault.kind)) {
            continue;
        }
        // The event's time and the claimed time both come from the answering node's clock. The claim is rounded down to the
        // second.
        let Some(age_ms) = age(UnixMillis(header.at_ms), &as_of.time) else { continue };
        let current_as_of_ms = (operation.begun_ms).saturating_sub(age_ms + CLOCKS_DIFFER_MS);
        for (group, applied) in event.positions() {
            let before = acknowledged
                .get(&group)
                .into_iter()
                .flat_map(|all| all.range(..current_as_of_ms))
                .map(|(_, index)| *index);
            if let Some(index) = before.max().filter(|index| *index > applied) {
                let what = format!(
                    "answer {number} of node {} says it is at most {age_ms} ms old; {group} was at {index} before that, the answer at {applied}",
                    header.node
                );
                found.push((operation.begun_ms, what));
            }
        }
    }
    found
}

/// The maximum age that the answer claims.
fn age(at: UnixMillis, time: &str) -> Option<u64> {
    // Find the claimed second by counting back from the node's time, which avoids parsing dates.
    (0..20).find(|seconds| at.before(seconds * 1_000).rfc3339_seconds() == time).map(|seconds| {
        // Within the second, the claim may be as early as its beginning.
        seconds * 1_000 + at.0 % 1_000
    })
}
