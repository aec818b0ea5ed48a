//! A large airport: two nodes serve one port. They lose their link together, and then the first loses power. The port's
//! supervisor works a lane that knows both (`workload/port.rs`), and refuses travellers at the first node who then come
//! to the second. In some worlds the two nodes cannot reach each other either.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use client::v1;
use model::screening::verdict::Flag;

use super::{Bug, Topic, ports};
use crate::disk::Left;
use crate::family::Family;
use crate::fault::{Fault, Kind};
use crate::history::{Answer, Call, Operation};
use crate::oracles::Case;
use crate::people::PORT_CHIEF;
use crate::rng::Rng;
use crate::workload::{Actor, QUERY_DEADLINE, port};
use crate::world::{Port, World};

/// The lowest seed that can get this topic. It is above every seed recorded as catching an injected bug, so that those
/// seeds still produce the same simulated worlds.
pub const FIRST_SEED: u64 = 38_001;

/// The lane whose calls go to one chosen node.
const LANE: &str = "9";
/// The time that nodes and clients get to notice that the link is gone.
const NOTICED_MS: u64 = 3_000;
/// The time between a refusal and the traveller's next attempt. It exceeds the difference of two nodes' clocks.
const RETURNS_AFTER: Duration = Duration::from_millis(1_500);

const WENT_ON: &str = "airport: a decision was recorded without the link and one node";
const RETRIED: &str = "airport: both nodes recorded one decision";
const COPIED: &str = "airport: a refusal at the other node was shown at the lane";
const FOUND_LATER: &str = "airport: a refusal at the other node was a late hit";

pub const TOPIC: Topic = Topic {
    name: "airport",
    fits: |world| world.family == Family::Standard && world.seed >= FIRST_SEED && (ports::TOPIC.fits)(world),
    draw,
    marks: &[WENT_ON, RETRIED, COPIED, FOUND_LATER],
    bugs: &[Bug { name: "decisions-not-copied", aims: &["Airport"] }],
};

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

/// The port's nodes, starting with the one that fails.
pub(crate) fn nodes(world: &World) -> Vec<u64> {
    world.port.iter().map(|port| port.node).chain(world.further_ports.iter().copied()).collect()
}

fn draw(world: &mut World, rng: &mut Rng) {
    let Some(Port { node: first, .. }) = world.port else { return };
    world.clients.pause_ms = world.clients.pause_ms.max(400);
    ports::add_second_port(world, rng);
    // The faults below are the only ones of the port's own nodes.
    world.port = Some(Port { node: first, spared: false });
    let nodes = nodes(world);
    world.faults.retain(|fault| match &fault.kind {
        Kind::Split { nodes: cut, .. } => !cut.iter().any(|node| nodes.contains(node)),
        Kind::LoseSpool { .. } | Kind::StallMirrors { .. } => false,
        kind => !nodes.iter().any(|node| kind.affects_node(*node)),
    });
    let (at_ms, for_ms) = (world.settle_ms + rng.between(9_000, 10_000), 14_000);
    let apart = Kind::Partition { a: first, b: nodes[1], for_ms };
    world.faults.push(Fault { at_ms, kind: Kind::Split { nodes, for_ms } });
    // The node returns together with the link, or after the other node's answers have been rescreened.
    let down_ms = if rng.percent(40) { rng.between(4_500, 5_500) } else { 10_000 };
    let left = *rng.pick(&[Left::Nothing, Left::Part, Left::Torn]).unwrap_or(&Left::Nothing);
    world.faults.push(Fault { at_ms: at_ms + 9_000, kind: Kind::Crash { node: first, left, down_ms, silent: true } });
    if rng.percent(35) {
        world.faults.push(Fault { at_ms, kind: apart });
    }
}

/// When the port is known to be offline, and when its first node fails. None if the minimiser has removed a fault.
fn outage(world: &World) -> Option<(Range<u64>, u64)> {
    let all = nodes(world);
    let offline = world.faults.iter().find_map(|fault| match &fault.kind {
        Kind::Split { nodes, for_ms } if *nodes == all => Some(fault.at_ms + NOTICED_MS..fault.at_ms + for_ms),
        _ => None,
    })?;
    let is_failure = |fault: &&Fault| matches!(fault.kind, Kind::Crash { node, .. } if all.contains(&node));
    Some((offline, world.faults.iter().find(is_failure)?.at_ms))
}

/// Refuses travellers at the first node until it fails. Each then comes to the second node.
pub(crate) async fn refuse_travellers(actor: Actor) {
    let Some((offline, fails_ms)) = outage(&actor.shared.world) else { return };
    let (nodes, clients) = (nodes(&actor.shared.world), actor.client.per_endpoint(QUERY_DEADLINE));
    let lanes = Vec::from_iter(
        nodes.into_iter().zip(clients).map(|(node, client)| (node, Actor { client, ..actor.fork(node) })),
    );
    let [first, second] = &lanes[..] else { return };
    tokio::time::sleep(Duration::from_millis(offline.start.saturating_sub(actor.shared.trace.now_ms()))).await;
    for (number, name) in ["Isolde Marchetti", "Tobiah Okonkwo", "Wendeline Sarkozy"].into_iter().enumerate() {
        if actor.shared.trace.now_ms() >= fails_ms {
            return;
        }
        let traveller = v1::Traveller {
            name: name.into(),
            birth_date: "1958-04-09".into(),
            document: format!("APT{number}QZ"),
            document_kind: "passport".into(),
            document_country: "CAN".into(),
            ..Default::default()
        };
        let Some(encounter) = inspect(first, &traveller).await else { continue };
        let request = actor.client.new_request_id();
        let refusal =
            v1::Disposition { traveller: Some(traveller.clone()), disposition: "refused".into(), ..Default::default() };
        let message = v1::DisposeRequest {
            request_id: request.to_string(),
            encounter,
            lane: LANE.into(),
            travellers: vec![refusal],
            ..Default::default()
        };
        // One of the decisions is repeated at the second node.
        for (node, lane) in lanes.iter().take(if number == 1 { 2 } else { 1 }) {
            let operation = begin(*node, lane, Call::Dispose { request, message: message.clone() });
            let result = lane.client.dispose(message.clone()).await;
            lane.shared.history.end(operation, result.map(Answer::Disposed));
        }
        tokio::time::sleep(RETURNS_AFTER).await;
        inspect(second, &traveller).await;
    }
}

fn begin(node: u64, lane: &Actor, call: Call) -> usize {
    let operation = lane.shared.history.begin(&lane.user, QUERY_DEADLINE.as_millis() as u64, call);
    lane.shared.history.aim(operation, node);
    operation
}

/// Inspects a traveller at one node, and returns the encounter.
async fn inspect((node, lane): &(u64, Actor), traveller: &v1::Traveller) -> Option<String> {
    let message = v1::InspectRequest { lane: LANE.into(), travellers: vec![traveller.clone()], ..Default::default() };
    let operation = begin(*node, lane, Call::Inspect { message: message.clone() });
    let result = lane.client.inspect(message).await.map(Box::new);
    let encounter = result.as_ref().ok().map(|answer| answer.encounter.clone());
    lane.shared.history.end(operation, result.map(Answer::Inspected));
    encounter
}

/// Airport: every call of the lane that knows both nodes succeeds during the outage. While the nodes reach each
/// other, a refusal at one is shown at the other. One that a later inspection did not show becomes a late hit, once.
/// The oracle Encounters checks that each decision is stored once.
pub(crate) fn judge(case: &Case<'_>) -> Vec<(u64, String)> {
    if !is_in(&case.run.world) {
        return Vec::new();
    }
    [failed_calls(case), missed_refusals(case)].concat()
}

fn failed_calls(case: &Case<'_>) -> Vec<(u64, String)> {
    let Some((offline, fails_ms)) = outage(&case.run.world) else { return Vec::new() };
    let is_ready = |it: &Operation| matches!(&it.call, Call::Operate { what } if what == port::READY);
    // The other faults may have kept the port from being authorised in time.
    if !case.operations.iter().any(|it| is_ready(it) && it.begun_ms + NOTICED_MS < offline.start) {
        return Vec::new();
    }
    let mut found = Vec::new();
    for (number, operation) in case.operations.iter().enumerate().filter(|(_, it)| it.user == PORT_CHIEF) {
        let knows_both = match &operation.call {
            Call::Screen { .. } => true,
            Call::Inspect { message } => message.lane != LANE,
            Call::Dispose { message, .. } => message.lane != LANE,
            _ => false,
        };
        let Some((_, ended_ms, result)) = &operation.ended else { continue };
        if !knows_both || !offline.contains(&operation.begun_ms) || !offline.contains(ended_ms) {
            continue;
        }
        match result {
            Err(error) => found.push((operation.begun_ms, format!("call {number} failed: {} {error}", error.code))),
            Ok(Answer::Disposed(_)) if operation.begun_ms > fails_ms => case.run.trace.mark(WENT_ON),
            Ok(_) => {}
        }
    }
    found
}

fn missed_refusals(case: &Case<'_>) -> Vec<(u64, String)> {
    let (code, mut refused, mut found) = (Flag::RecentRefusal.code(), BTreeSet::new(), Vec::new());
    let (world, mut copied) = (&case.run.world, BTreeSet::new());
    let is_of_port = |node: &u64| nodes(world).contains(node);
    let are_apart = (world.faults.iter())
        .any(|fault| matches!(&fault.kind, Kind::Partition { a, b, .. } if is_of_port(a) && is_of_port(b)));
    let fails_ms = outage(world).filter(|_| !are_apart).map_or(0, |(_, fails_ms)| fails_ms);
    for (number, operation) in case.operations.iter().enumerate().filter(|(_, it)| it.user == PORT_CHIEF) {
        match (&operation.call, operation.answer()) {
            (Call::Dispose { message, .. }, Some(_)) if message.lane == LANE => {
                for traveller in message.travellers.iter().filter_map(|it| it.traveller.as_ref()) {
                    if !refused.insert(&traveller.document) {
                        case.run.trace.mark(RETRIED);
                    }
                    if operation.ended.as_ref().is_some_and(|(_, ended_ms, _)| *ended_ms < fails_ms) {
                        copied.insert(&traveller.document);
                    }
                }
            }
            (Call::Inspect { message }, Some(Answer::Inspected(answer)))
                if message.travellers.iter().any(|it| refused.contains(&it.document)) =>
            {
                let Some(event) = case.evidence.of_primary(operation).filter(|it| it.is_decided_offline()) else {
                    continue;
                };
                let was_shown = answer.verdict.iter().flat_map(|it| &it.reasons).any(|reason| reason == code);
                if message.travellers.iter().any(|it| copied.contains(&it.document)) {
                    case.run.trace.mark(COPIED);
                    if !was_shown {
                        found
                            .push((operation.begun_ms, format!("inspection {number} missed the other node's refusal")));
                    }
                }
                let of_log = case.evidence.events().filter(|it| it.group == event.group);
                let late = of_log.filter_map(|it| it.payload.late.as_ref()).filter(|it| it.answer == event.leaf.index);
                let times = late.flat_map(|it| &it.documents).filter(|(_, finding)| finding == code).count();
                if times > 0 {
                    case.run.trace.mark(FOUND_LATER);
                }
                if case.run.closed && times + usize::from(was_shown) != 1 {
                    let what = format!("inspection {number} showed the refusal: {was_shown}; it has {times} late hits");
                    found.push((operation.begun_ms, what));
                }
            }
            _ => {}
        }
    }
    found
}
