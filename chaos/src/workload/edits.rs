//! An agency edits its approved lookouts and asks to take them off primary, while a supervisor decides on the edits.

use client::{Client, v1};
use futures_util::future::join;

use super::Desk;
use crate::history::{Answer, Call};

/// Calls on one lookout. Few, so that the search for their order stays small.
const ROUNDS: u64 = 6;

pub(super) async fn work(mut desk: Desk, supervisor: Client) {
    let mut edition = 900_000_000;
    while desk.next().await {
        let subject = desk.rng.below(desk.office.world.subjects) as usize;
        let lookout = v1::Lookout { action: "refer".into(), ..desk.office.lookout(subject, edition) };
        let Some(id) = create_approved(&desk, &supervisor, lookout).await else { continue };
        for _ in 0..ROUNDS {
            if !desk.next().await {
                return;
            }
            edition += 1;
            let message = v1::GetLookoutRequest { id: id.clone(), version: 0 };
            let (call, reading) = (Call::Get { message: message.clone() }, desk.client.get_lookout(message));
            let record = desk.call(&desk.client, call, reading, |it| Answer::Record(Box::new(it))).await;
            let Some(record) = record else { continue };
            let (choice, decision) =
                (desk.rng.below(10), *desk.rng.pick(&["approve", "approve", "reject"]).unwrap_or(&""));
            let turn = desk.rng.below(10);
            let edit = edit(&desk, &record, choice, edition);
            match turn {
                0..=4 => edit.await,
                5 => decide(&desk, &desk.client, &record, "withdraw").await,
                // The decision races a newer edit.
                6 | 7 => drop(join(edit, decide(&desk, &supervisor, &record, decision)).await),
                _ => decide(&desk, &supervisor, &record, decision).await,
            }
        }
    }
}

async fn create_approved(desk: &Desk, supervisor: &Client, lookout: v1::Lookout) -> Option<String> {
    let request = desk.client.new_request_id();
    let message =
        v1::CreateLookoutRequest { request_id: request.to_string(), lookout: Some(lookout), ..Default::default() };
    let call = Call::Create { request, message: message.clone() };
    let id = desk.call(&desk.client, call, desk.client.create_lookout(message), Answer::Changed).await?.id;
    advance(desk, supervisor, &id, "approve").await.then_some(id)
}

async fn advance(desk: &Desk, client: &Client, id: &str, step: &str) -> bool {
    let request = client.new_request_id();
    let (request_id, id, step) = (request.to_string(), id.to_string(), step.to_string());
    let message = v1::AdvanceLookoutRequest { request_id, id, step, ..Default::default() };
    let call = Call::Advance { request, message: message.clone() };
    desk.call(client, call, client.advance_lookout(message), Answer::Changed).await.is_some()
}

/// An addition, a weakening, both, or a request to take the lookout off primary.
async fn edit(desk: &Desk, record: &v1::LookoutRecord, choice: u64, edition: u64) {
    let mut lookout = record.lookout.clone().unwrap_or_default();
    if choice == 0 {
        advance(desk, &desk.client, &record.id, "off-primary").await;
        return;
    }
    if choice >= 7 {
        lookout.documents.clear();
    }
    if choice.is_multiple_of(2) {
        lookout.action = "information-only".into();
    }
    if choice != 2 {
        lookout.plates.push(v1::Plate { number: format!("ED{edition}"), jurisdiction: String::new() });
    }
    let request = desk.client.new_request_id();
    let (request_id, id, lookout) = (request.to_string(), record.id.clone(), Some(lookout));
    let message = v1::UpdateLookoutRequest { request_id, id, expected_version: record.version, lookout };
    let call = Call::Update { request, message: message.clone() };
    desk.call(&desk.client, call, desk.client.update_lookout(message), Answer::Changed).await;
}

async fn decide(desk: &Desk, client: &Client, record: &v1::LookoutRecord, decision: &str) {
    let request = client.new_request_id();
    let message = v1::DecideLookoutEditRequest {
        request_id: request.to_string(),
        id: record.id.clone(),
        expected_version: record.version,
        decision: decision.to_string(),
        reason: String::new(),
    };
    let call = Call::DecideEdit { request, message: message.clone() };
    desk.call(client, call, client.decide_lookout_edit(message), Answer::Changed).await;
}
