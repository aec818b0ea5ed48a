//! The lane: an officer inspects a whole party in one call and records the decision, using one request id for all
//! retries.

use client::v1;
use model::records::case::secondary::{LANE, REFERRED};

use super::officer::{deadline, draw_query};
use super::{Actor, PURPOSE, correction, port};
use crate::history::{Answer, Call};
use crate::people;

/// The percentage of encounters that end without a decision.
const TURNS_BACK_PERCENT: u64 = 15;
/// The share of recorded decisions that are corrected, out of 256.
const CORRECTED_IN_256: u8 = 40;

/// Whether an officer works at a lane. With authentication, half of them make subject queries instead.
pub(super) fn is_at_the_lane(actor: &Actor) -> bool {
    !actor.shared.world.gated || people::purpose_of(&actor.user) == PURPOSE
}

/// One encounter.
pub(super) async fn encounter(actor: &mut Actor) {
    let message = inspection(actor);
    encounter_of(actor, message).await;
}

/// One encounter with these travellers.
pub(crate) async fn encounter_of(actor: &mut Actor, message: v1::InspectRequest) {
    let number = actor.shared.history.begin(&actor.user, deadline(), Call::Inspect { message: message.clone() });
    let result = actor.client.inspect(message.clone()).await.map(Box::new);
    let decided = result.as_ref().ok().map(|answer| disposition(&message, answer));
    actor.shared.history.end(number, result.map(Answer::Inspected));
    if let Some(mut decided) = decided
        && !actor.rng.percent(TURNS_BACK_PERCENT)
        && dispose(actor, decided.clone()).await
    {
        // At an island, secondary inspection ends with a second decision.
        decided.lane = LANE.into();
        decided.travellers.retain(|it| it.disposition == REFERRED);
        for traveller in &mut decided.travellers {
            (traveller.disposition, traveller.class_of_admission) = ("admitted".into(), "B2".into());
        }
        if !decided.travellers.is_empty() && actor.next().await {
            dispose(actor, decided).await;
        }
    }
}

/// One traveller, or sometimes a family. A subject who is listed by plate arrives with that vehicle.
fn inspection(actor: &mut Actor) -> v1::InspectRequest {
    let count = if actor.rng.percent(20) { actor.rng.between(2, 4) } else { 1 };
    let mut message = v1::InspectRequest { lane: "4".into(), ..Default::default() };
    for _ in 0..count {
        let v1::ScreenRequest { name, birth_date, nationality, document, plate, .. } = draw_query(actor);
        if !plate.is_empty() {
            message.plate = plate;
        }
        if !name.is_empty() || !document.is_empty() {
            message.travellers.push(v1::Traveller { name, birth_date, nationality, document, ..Default::default() });
        } else if let Some(driver) = actor.rng.pick(&actor.shared.travellers) {
            message.travellers.push(v1::Traveller {
                name: driver.name.clone(),
                birth_date: driver.dob.clone().unwrap_or_default(),
                nationality: driver.nationality.clone().unwrap_or_default(),
                document: driver.document.clone().unwrap_or_default(),
                ..Default::default()
            });
        }
    }
    message
}

/// What the officer decides: as advised, except that at an island (an offline port) about half of the other travellers
/// are referred as well.
fn disposition(request: &v1::InspectRequest, answer: &v1::InspectResponse) -> v1::DisposeRequest {
    let is_offline = answer.as_of.as_ref().is_some_and(|as_of| as_of.mode == "island");
    let decided = request.travellers.iter().zip(&answer.travellers).map(|(traveller, result)| {
        let refer = result.refer || (is_offline && traveller.name.len().is_multiple_of(2));
        v1::Disposition {
            traveller: Some(traveller.clone()),
            disposition: if refer { "referred" } else { "admitted" }.to_string(),
            class_of_admission: if !refer && traveller.name.len().is_multiple_of(3) { "B2" } else { "" }.to_string(),
            ..Default::default()
        }
    });
    v1::DisposeRequest {
        encounter: answer.encounter.clone(),
        lane: request.lane.clone(),
        travellers: decided.collect(),
        plate: request.plate.clone(),
        ..Default::default()
    }
}

/// Records the decision. If the outcome is unknown, the officer retries with the same request id, and sometimes repeats
/// a request that succeeded. Returns whether an island recorded it.
async fn dispose(actor: &mut Actor, mut message: v1::DisposeRequest) -> bool {
    let mut is_pending = false;
    let request = actor.client.new_request_id();
    message.request_id = request.to_string();
    for _ in 0..3 {
        let call = Call::Dispose { request, message: message.clone() };
        let number = actor.shared.history.begin(&actor.user, deadline(), call);
        if let Some(node) = port::crashing_node(actor) {
            actor.shared.history.aim(number, node);
        }
        let result = actor.client.dispose(message.clone()).await;
        let (is_recorded, unknown) = (result.is_ok(), result.as_ref().is_err_and(|error| error.outcome_unknown));
        is_pending = result.as_ref().map_or(is_pending, |answer| answer.pending);
        let is_listed =
            is_recorded && !is_pending && message.lane != LANE && !people::PORT_CHIEFS.contains(&actor.user.as_str());
        let first = result.as_ref().ok().and_then(|answer| answer.crossings.first().cloned());
        actor.shared.history.end(number, result.map(Answer::Disposed));
        // Use the request id's random bytes to decide on a correction. Drawing from the actor's generator would change
        // all of its later choices for this seed.
        if let Some(id) = first.filter(|_| is_listed && request.0[15] < CORRECTED_IN_256) {
            let actor = actor.fork(request.0[14].into());
            drop(tokio::spawn(async move { correction::race(&actor, &id).await }));
        }
        if is_listed && actor.rng.percent(10) {
            list_crossings(actor, &message.encounter).await;
        }
        let retry_percent = if unknown { 80 } else { 5 };
        if !actor.rng.percent(retry_percent) || !actor.next().await {
            break;
        }
    }
    is_pending
}

/// Lists the crossings of an encounter.
async fn list_crossings(actor: &Actor, encounter: &str) {
    let message = v1::CrossingsRequest { encounter: encounter.to_string(), ..Default::default() };
    let number = actor.shared.history.begin(&actor.user, deadline(), Call::Crossings { message: message.clone() });
    let result = actor.client.crossings(message).await.map(Answer::Crossed);
    actor.shared.history.end(number, result);
}
