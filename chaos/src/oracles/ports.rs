//! Ports: every port becomes ready, also one that is added, and adding it moves no replica. A crossing names the port that
//! recorded it, and the other ports' lanes show it. Each supervisor sees only the late hits of their own port. A session
//! that has ended is refused at a port that does not mirror it. The promises of a single island are judged in
//! [`super::islands`] and [`super::encounters`].

use std::collections::{BTreeMap, BTreeSet};

use client::v1;
use model::base::ids::{GroupId, to_hex};
use model::base::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::records::crossing::Crossing;
use model::records::record::RecordKind;

use super::complete::{known_before_ms, of_regulars};
use super::{Case, Findings};
use crate::fault::Kind;
use crate::history::{Answer, Call, Operation};
use crate::people::{PORT_CHIEFS, station_of};
use crate::workload::port::READY;
use crate::workload::visit::USED_AN_ENDED_SESSION;

/// Offline answers within this time of each other count as simultaneous.
const AT_ONCE_MS: u64 = 1_000;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = late_hits(case);
    if !case.run.world.further_ports.is_empty() {
        found.extend(
            [unready(case), moved_by_a_port(case), misplaced(case), histories(case), ended_sessions(case)].concat(),
        );
        mark_outages(case);
    }
    found
}

/// Finds calls that a port served in a session that had ended. Runs with a suspended machine are skipped, since it does
/// not know its copy's age.
fn ended_sessions(case: &Case<'_>) -> Findings {
    let was_suspended = case.run.suspensions.values().any(|times| !times.is_empty());
    let is_use = |it: &&Operation| matches!(&it.call, Call::Operate { what } if what == USED_AN_ENDED_SESSION);
    let uses = case.operations.iter().filter(is_use).filter(|_| !was_suspended);
    uses.map(|it| (it.begun_ms, format!("another port served {} in a session that had ended", it.user))).collect()
}

fn unready(case: &Case<'_>) -> Findings {
    let ports = PORT_CHIEFS.into_iter().zip(case.run.world.islands());
    let started = ports.filter(|(_, node)| case.run.suspensions.contains_key(node));
    let is_ready = |it: &Operation| matches!(&it.call, Call::Operate { what } if what == READY);
    let never = started.filter(|(chief, _)| !case.operations.iter().any(|it| it.user == *chief && is_ready(it)));
    never.map(|(_, node)| (case.run.trace.now_ms(), format!("the port on node {node} never became ready"))).collect()
}

/// Checks that adding a port moved no replica. The plan before the addition is compared with the plan after it and, if
/// that was the last plan, with the voters at the end. Clusters that repair themselves are skipped, since they change
/// plans too. The directory group is skipped if `add-node` gives it a voter.
fn moved_by_a_port(case: &Case<'_>) -> Findings {
    let (run, mut found) = (case.run, Findings::new());
    let adds_voter = run.world.faults.iter().any(|fault| matches!(fault.kind, Kind::AddNode { learner: false, .. }));
    let left_out = adds_voter.then(|| GroupId::Directory.to_string());
    let reached = Vec::from_iter(case.operations.iter().filter_map(|it| match (&it.call, it.answer()) {
        (Call::Rebalanced { add }, Some(Answer::Placed(plan))) => Some((it.begun_ms, add, &plan.groups)),
        _ => None,
    }));
    for (at, ((_, _, before), (at_ms, add, after))) in reached.iter().zip(reached.iter().skip(1)).enumerate() {
        if run.world.repair_after_ms().is_some() || !add.iter().any(|node| run.world.is_port(*node)) {
            continue;
        }
        run.trace.mark("a port was added without a move");
        // A group that is still being split off has not got all its voters.
        let compared = before.iter().filter(|it| it.wanted.len() >= 3 && left_out.as_ref() != Some(&it.group));
        for v1::PlacedGroup { group, wanted, .. } in compared {
            let mut voters = Vec::from_iter(after.iter().filter(|it| it.group == *group).map(|it| it.wanted.clone()));
            let is_last = run.closed && at + 2 == reached.len();
            let at_the_end = run.replicas.iter().filter(|it| is_last && it.group.to_string() == *group);
            voters.extend(at_the_end.map(|it| Vec::from_iter(it.status.voters.iter().map(|voter| voter.0))));
            if let Some(other) = voters.iter().find(|it| *it != wanted) {
                found.push((*at_ms, format!("adding the port {add:?} moved {group} from {wanted:?} to {other:?}")));
            }
        }
    }
    found
}

fn misplaced(case: &Case<'_>) -> Findings {
    let records = case.seen.other_records.values().map(|seen| &seen.record);
    let decided = records.filter(|it| it.header.kind == RecordKind::Crossing && it.header.source.is_none());
    let wrong = decided.filter_map(|record| {
        let (port, officer) = (case.opened::<Crossing>(record)?.port, record.header.created.by.as_str());
        (port.as_str() != station_of(officer))
            .then(|| format!("crossing {} of {officer} is at {port}", record.header.id))
    });
    wrong.map(|what| (case.run.trace.now_ms(), what)).collect()
}

/// A connected port shows as many of a regular traveller's crossings as a lane has room for, wherever they were recorded.
fn histories(case: &Case<'_>) -> Findings {
    let (crossings, mut found) = (of_regulars(case), Findings::new());
    for (number, operation) in case.operations.iter().enumerate().filter(|(_, it)| is_of_a_port(it)) {
        let (Call::Inspect { message }, Some(Answer::Inspected(answer))) = (&operation.call, operation.answer()) else {
            continue;
        };
        let is_complete = !answer.partial && !answer.unchecked.iter().any(|line| line.contains("history"));
        let Some(event) = case.evidence.of_primary(operation).filter(|it| is_complete && !it.is_decided_offline())
        else {
            continue;
        };
        let before_ms = known_before_ms(case, operation, event.leaf.header.node);
        for (presented, reported) in message.travellers.iter().zip(&answer.travellers) {
            let due = crossings.values().filter(|(of, at_ms)| *of == presented.document && *at_ms < before_ms).count();
            let is_of_traveller =
                |it: &&v1::CrossingRecord| crossings.get(&it.id).is_some_and(|(of, _)| *of == presented.document);
            let shown = Vec::from_iter(reported.crossings.iter().filter(is_of_traveller));
            if shown.len() < due.min(CROSSINGS_AT_THE_LANE_MAX) {
                let what =
                    format!("inspection {number} shows {} of {due} crossings of {}", shown.len(), presented.document);
                found.push((operation.begun_ms, what));
            }
            if shown.iter().any(|it| it.port != station_of(&operation.user)) {
                case.run.trace.mark("a lane showed a crossing of another port");
            }
        }
    }
    found
}

fn late_hits(case: &Case<'_>) -> Findings {
    let (mut found, mut lists) = (Findings::new(), 0);
    for (number, operation) in case.operations.iter().enumerate() {
        let Some(Answer::LateHits(list)) = operation.answer() else { continue };
        let (station, listed) =
            (station_of(&operation.user), BTreeSet::from_iter(list.answers.iter().map(|it| &it.encounter)));
        let due = judged_at(case, station);
        if let Some(other) = listed.iter().find(|encounter| !due.contains_key(**encounter)) {
            found.push((operation.begun_ms, format!("list {number} has {other}, which is no late hit of {station}")));
        }
        let mut earlier =
            due.iter().filter(|(_, at_ms)| **at_ms < operation.begun_ms && list.next_page_token.is_empty());
        if let Some((missing, _)) = earlier.find(|(encounter, _)| !listed.contains(encounter)) {
            found.push((operation.begun_ms, format!("list {number} lacks {missing}, a late hit of {station}")));
        }
        lists += usize::from(!listed.is_empty());
    }
    if lists >= 2 {
        case.run.trace.mark("late hits were listed at two ports");
    }
    found
}

/// The encounters at a station that have a late finding, each with when that was in the log.
fn judged_at(case: &Case<'_>, station: &str) -> BTreeMap<String, u64> {
    let of_station = case.evidence.events().filter(|it| it.leaf.header.port == station);
    let answers = BTreeMap::from_iter(of_station.map(|it| ((it.group, it.leaf.index), it.leaf.header.id)));
    let judged = case.evidence.events().filter_map(|it| {
        let id = answers.get(&(it.group, it.payload.late.as_ref()?.answer))?;
        Some((to_hex(id), it.applied_ms))
    });
    judged.collect()
}

fn is_of_a_port(operation: &Operation) -> bool {
    PORT_CHIEFS.contains(&operation.user.as_str())
}

fn mark_outages(case: &Case<'_>) {
    let (mut last, mut crossed) = (None::<&Operation>, BTreeMap::<&str, BTreeSet<&str>>::new());
    for operation in case.operations.iter().filter(|it| is_of_a_port(it) && case.evidence.is_decided_offline(it)) {
        let before = last.replace(operation);
        if before.is_some_and(|it| it.user != operation.user && it.begun_ms + AT_ONCE_MS >= operation.begun_ms) {
            case.run.trace.mark("two ports were islands at once");
        }
        if case.evidence.of_primary(operation).is_some_and(|it| it.leaf.header.node > case.run.world.nodes) {
            case.run.trace.mark("an added port was an island");
        }
        let Call::Dispose { message, .. } = &operation.call else { continue };
        for traveller in message.travellers.iter().filter_map(|it| it.traveller.as_ref()) {
            crossed.entry(&traveller.document).or_default().insert(&operation.user);
        }
    }
    if crossed.iter().any(|(document, ports)| !document.is_empty() && ports.len() >= 2) {
        case.run.trace.mark("a traveller crossed at two islands");
    }
}
