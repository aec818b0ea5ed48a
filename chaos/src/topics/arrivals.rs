//! Arrivals: two officers race to assign the hits on a carrier's manifests to an officer, and to arrange where
//! passengers are met, while those passengers are corrected and screened again.
//!
//! The oracle `Arranged` checks that each version of an assignment or a meeting is written by one request, and stays in
//! its entry until the next version replaces it. An acknowledged request wrote the version after the one that it read,
//! so at most one of two racing requests is acknowledged. The Withdrawn oracle checks what the carrier is told
//! meanwhile.

use std::collections::BTreeMap;
use std::time::Duration;

use client::rpc::arrivals;
use client::v1;
use futures_util::future::join;
use model::base::ids::{RecordId, RequestId};
use model::screening::manifest::Passenger;

use super::encoded::send;
use super::{Topic, moves, names};
use crate::history::{Answer, Call};
use crate::oracles::Case;
use crate::workload::Actor;
use crate::world::World;

const PAUSE: Duration = Duration::from_millis(300);
/// The second writer begins up to this long after the first.
const RACE_MS: u64 = 60;

const ASSIGNED: &str = "arrivals: a hit was assigned";
const MET: &str = "arrivals: a meeting was arranged";
const TOO_LATE: &str = "arrivals: another writer came first";
const KEPT: &str = "arrivals: kept through another change of the entry";

pub const TOPIC: Topic = Topic {
    name: "arrivals",
    // The carrier has no account, and an upgrade may never reach the feature level that arrangements need.
    fits: |world| world.seed >= names::FIRST_SEED && !world.gated && !world.upgraded,
    draw: |world, rng| {
        world.manifests = true;
        moves::add(world, rng, "384-639", 1);
    },
    marks: &[ASSIGNED, MET, TOO_LATE, KEPT],
    bugs: &[],
};

/// What an officer arranges for a passenger. Assignments and meetings are versioned separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Arrangement {
    Assignment,
    Meeting,
}

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

pub(crate) async fn work(mut actor: Actor) {
    while actor.next().await {
        race(&mut actor).await;
        tokio::time::sleep(PAUSE).await;
    }
}

/// Reads a flight, and sends two concurrent changes that expect the same version of a passenger's arrangement.
async fn race(actor: &mut Actor) -> Option<()> {
    let read = || Call::Operate { what: "read the arrivals".into() };
    let listing = actor.client.list_flights(v1::ListFlightsRequest::default());
    let flights = actor.call(&actor.client, read(), listing, |_| Answer::Done).await?.flights;
    let message = v1::GetArrivalRequest { id: actor.rng.pick(&flights)?.id.clone(), ..Default::default() };
    let reading = send(&actor.client, arrivals::GET, message, None);
    let travellers = actor.call(&actor.client, read(), reading, |_| Answer::Done).await?.travellers;
    let traveller = actor.rng.pick(&travellers)?;
    let entry = traveller.entry.as_ref()?;
    let (what, version) = match entry.open && actor.rng.percent(70) {
        true => (Arrangement::Assignment, traveller.assignment.as_ref().map_or(0, |it| it.version)),
        false => (Arrangement::Meeting, traveller.meeting.as_ref().map_or(0, |it| it.version)),
    };
    let (delay, withdraws) = (Duration::from_millis(actor.rng.below(RACE_MS)), version > 0 && actor.rng.percent(30));
    let actor = &*actor;
    let second = async {
        tokio::time::sleep(delay).await;
        arrange(actor, &entry.id, what, version, Some("second").filter(|_| !withdraws)).await;
    };
    join(arrange(actor, &entry.id, what, version, Some("first")), second).await;
    Some(())
}

/// `value` is the officer or the place. Without one, the hit is released or the meeting is ended.
async fn arrange(actor: &Actor, passenger: &str, what: Arrangement, expected_version: u64, value: Option<&str>) {
    let (client, request) = (&actor.client, actor.client.new_request_id());
    let call = Call::Arrange { request, passenger: passenger.into(), what, expected_version };
    let (request_id, id, text) = (request.to_string(), passenger.to_string(), value.unwrap_or_default().to_string());
    let answer = async {
        match what {
            Arrangement::Assignment => {
                let release = value.is_none();
                let message = v1::AssignArrivalRequest { request_id, id, expected_version, officer: text, release };
                send(client, arrivals::ASSIGN, message, Some(request)).await
            }
            Arrangement::Meeting => {
                let (note, end) = (String::new(), value.is_none());
                let message = v1::MeetArrivalRequest { request_id, id, expected_version, place: text, note, end };
                send(client, arrivals::MEET, message, Some(request)).await
            }
        }
    };
    actor.call(client, call, answer, Answer::Accepted).await;
}

/// The version and the request of each arrangement in an entry.
fn arranged(entry: &Passenger) -> [(Arrangement, Option<(u64, RequestId)>); 2] {
    let all = entry.arrangements();
    [
        (Arrangement::Assignment, all.and_then(|it| it.officer.as_ref()).map(|it| (it.version, it.request))),
        (Arrangement::Meeting, all.and_then(|it| it.meeting.as_ref()).map(|it| (it.version, it.request))),
    ]
}

pub(crate) fn judge(case: &Case<'_>) -> Vec<(u64, String)> {
    let (trace, mut found) = (&case.run.trace, Vec::new());
    if !is_in(&case.run.world) {
        return found;
    }
    // The requests that wrote each arrangement, from its version 1 on.
    let mut writers = BTreeMap::<(RecordId, Arrangement), Vec<RequestId>>::new();
    for ((id, version), seen) in &case.seen.other_records {
        let Some(entry) = case.opened::<Passenger>(&seen.record) else { continue };
        let (mut is_kept, mut is_changed) = (false, false);
        for (what, now) in arranged(&entry) {
            let requests = writers.entry((*id, what)).or_default();
            let before = requests.last().map(|request| (requests.len() as u64, *request));
            match now {
                _ if now == before => is_kept |= now.is_some(),
                Some((next, request)) if next == requests.len() as u64 + 1 => {
                    requests.push(request);
                    is_changed = true;
                }
                _ => {
                    let text = format!("version {version} of {id} has the {what:?} {now:?} after {before:?}");
                    found.push((trace.now_ms(), text));
                }
            }
        }
        if is_kept && !is_changed {
            trace.mark(KEPT);
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Call::Arrange { request, passenger, what, expected_version } = &operation.call else { continue };
        if operation.error().is_some_and(|error| error.code == "stale-version") {
            trace.mark(TOO_LATE);
        }
        let Some(Answer::Accepted(reported)) = operation.answer() else { continue };
        let requests = passenger.parse::<RecordId>().ok().and_then(|id| writers.get(&(id, *what)));
        let writer = requests.and_then(|it| it.get(*expected_version as usize));
        if writer == Some(request) && reported.version == expected_version + 1 {
            trace.mark(if *what == Arrangement::Assignment { ASSIGNED } else { MET });
        } else {
            let text = format!("call {number} returned version {} of the {what:?} of {passenger}", reported.version);
            found.push((operation.begun_ms, format!("{text}, which {writer:?} wrote")));
        }
    }
    found
}
