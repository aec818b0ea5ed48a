//! Removed: an answer that did not read a removed group must have read that group's slots from the groups that adopted
//! them, or say that it is partial. At the end no node runs the group or keeps any of its data. The monitors check that
//! the group had no slot left, [`super::durable`] and [`super::moved`] check its records, and [`super::outbox_once`]
//! its messages.

use model::base::ids::GroupId;
use model::cluster::slots::SlotSet;

use super::{Case, Findings};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (run, now) = (case.run, case.run.trace.now_ms());
    if case.seen.removed.is_empty() {
        return Vec::new();
    }
    let mut found = uncovered(case);
    if run.closed {
        let running = run.replicas.iter().chain(&run.mirrors).filter(|it| case.seen.removed.contains_key(&it.group));
        found.extend(running.map(|it| (now, format!("node {} still runs {}", it.node, it.group))));
        let kept = case.seen.leftovers.iter();
        found.extend(kept.map(|(node, group, what)| (now, format!("node {node} keeps {what} of {group}"))));
    }
    found
}

/// Finds answers that claim to be complete, but read a slot neither from its original group nor from a group that
/// adopted it. Reading an old copy of the original group, from before the slot moved to an added group, is no
/// violation: that copy still has the slot.
fn uncovered(case: &Case<'_>) -> Findings {
    let (founded, mut found) = (case.run.world.records_groups, Vec::new());
    for (number, operation) in case.operations.iter().enumerate() {
        let Some((_, ended_ms, _)) = &operation.ended else { continue };
        let Some((_, answer)) = operation.screenings().into_iter().find(|(_, answer)| !answer.partial) else {
            continue;
        };
        let Some(positions) = case.evidence.of_screen(&answer).map(|event| event.positions()) else { continue };
        for group in case.seen.gone(&positions, *ended_ms) {
            case.run.trace.mark("an answer without a removed group");
            let is_adopted = |slot| {
                case.seen.adoptions_of(slot).any(|(_, by, at)| positions.get(&by).is_some_and(|applied| *applied >= at))
            };
            let all = SlotSet::all();
            let lacking = all.iter().find(|slot| GroupId::Records(slot.0 % founded) == group && !is_adopted(*slot));
            let what = |slot: u16| {
                format!("answer {number} at {positions:?} lacks slot {slot} of {group}, yet is not partial")
            };
            found.extend(lacking.map(|slot| (operation.begun_ms, what(slot.0))));
        }
    }
    found
}
