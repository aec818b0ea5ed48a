//! The lane: an officer inspects a whole party in one call and records the decision, using one request id for all
//! retries.

use client::v1;
use model::records::case::secondary::{LANE, REFERRED};

use super::officer::{deadline, question};
use super::{Desk, PURPOSE, correction, port};
use crate::history::{Answer, Call};
use crate::people;

/// The percentage of encounters that end without a decision.
const TURNS_BACK_PERCENT: u64 = 15;
/// The share of recorded decisions that are corrected, out of 256.
const CORRECTED_IN_256: u8 = 40;

/// Whether an officer works at a lane. With authentication, half of them make subject queries instead.
pub(super) fn is_at_the_lane(desk: &Desk) -> bool {
    !desk.office.world.gated || people::purpose_of(&desk.user) == PURPOSE
}

/// One encounter.
pub(super) async fn encounter(desk: &mut Desk) {
    let message = inspection(desk);
    encounter_of(desk, message).await;
}

/// One encounter with these travellers.
pub(crate) async fn encounter_of(desk: &mut Desk, message: v1::InspectRequest) {
    let number = desk.office.history.begin(&desk.user, deadline(), Call::Inspect { message: message.clone() });
    let told = desk.client.inspect(message.clone()).await.map(Box::new);
    let decided = told.as_ref().ok().map(|answer| disposition(&message, answer));
    desk.office.history.end(number, told.map(Answer::Inspected));
    if let Some(mut decided) = decided
        && !desk.rng.percent(TURNS_BACK_PERCENT)
        && dispose(desk, decided.clone()).await
    {
        // At an island, secondary inspection ends with a second decision.
        decided.lane = LANE.into();
        decided.travellers.retain(|it| it.disposition == REFERRED);
        for traveller in &mut decided.travellers {
            (traveller.disposition, traveller.class_of_admission) = ("admitted".into(), "B2".into());
        }
        if !decided.travellers.is_empty() && desk.next().await {
            dispose(desk, decided).await;
        }
    }
}

/// One traveller, or sometimes a family. A subject who is listed by plate arrives with that vehicle.
fn inspection(desk: &mut Desk) -> v1::InspectRequest {
    let count = if desk.rng.percent(20) { desk.rng.between(2, 4) } else { 1 };
    let mut message = v1::InspectRequest { lane: "4".into(), ..Default::default() };
    for _ in 0..count {
        let v1::ScreenRequest { name, birth_date, nationality, document, plate, .. } = question(desk);
        if !plate.is_empty() {
            message.plate = plate;
        }
        if !name.is_empty() || !document.is_empty() {
            message.travellers.push(v1::Traveller { name, birth_date, nationality, document, ..Default::default() });
        } else if let Some(driver) = desk.rng.pick(&desk.office.travellers) {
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

/// What the officer decides: as advised, except that at an island every other traveller is referred as well.
fn disposition(asked: &v1::InspectRequest, answer: &v1::InspectResponse) -> v1::DisposeRequest {
    let is_offline = answer.as_of.as_ref().is_some_and(|as_of| as_of.mode == "island");
    let decided = asked.travellers.iter().zip(&answer.travellers).map(|(traveller, told)| {
        let refer = told.refer || (is_offline && traveller.name.len().is_multiple_of(2));
        v1::Disposition {
            traveller: Some(traveller.clone()),
            disposition: if refer { "referred" } else { "admitted" }.to_string(),
            class_of_admission: if !refer && traveller.name.len().is_multiple_of(3) { "B2" } else { "" }.to_string(),
            ..Default::default()
        }
    });
    v1::DisposeRequest {
        encounter: answer.encounter.clone(),
        lane: asked.lane.clone(),
        travellers: decided.collect(),
        plate: asked.plate.clone(),
        ..Default::default()
    }
}

/// Records the decision. If the outcome is unknown, the officer retries with the same request id, and sometimes repeats
/// a request that succeeded. Returns whether an island recorded it.
async fn dispose(desk: &mut Desk, mut message: v1::DisposeRequest) -> bool {
    let mut is_pending = false;
    let request = desk.client.new_request_id();
    message.request_id = request.to_string();
    for _ in 0..3 {
        let call = Call::Dispose { request, message: message.clone() };
        let number = desk.office.history.begin(&desk.user, deadline(), call);
        if let Some(node) = port::crashing_node(desk) {
            desk.office.history.aim(number, node);
        }
        let told = desk.client.dispose(message.clone()).await;
        let (is_recorded, unknown) = (told.is_ok(), told.as_ref().is_err_and(|error| error.outcome_unknown));
        is_pending = told.as_ref().map_or(is_pending, |answer| answer.pending);
        let is_listed =
            is_recorded && !is_pending && message.lane != LANE && !people::PORT_CHIEFS.contains(&desk.user.as_str());
        let first = told.as_ref().ok().and_then(|answer| answer.crossings.first().cloned());
        desk.office.history.end(number, told.map(Answer::Disposed));
        // Chosen by the request id, which is random, so that the desk's own draws stay as they are.
        if let Some(id) = first.filter(|_| is_listed && request.0[15] < CORRECTED_IN_256) {
            let desk = desk.beside(request.0[14].into());
            drop(tokio::spawn(async move { correction::race(&desk, &id).await }));
        }
        if is_listed && desk.rng.percent(10) {
            look_back(desk, &message.encounter).await;
        }
        let again = if unknown { 80 } else { 5 };
        if !desk.rng.percent(again) || !desk.next().await {
            break;
        }
    }
    is_pending
}

/// Lists the crossings of an encounter.
async fn look_back(desk: &Desk, encounter: &str) {
    let message = v1::CrossingsRequest { encounter: encounter.to_string(), ..Default::default() };
    let number = desk.office.history.begin(&desk.user, deadline(), Call::Crossings { message: message.clone() });
    let told = desk.client.crossings(message).await.map(Answer::Crossed);
    desk.office.history.end(number, told);
}
