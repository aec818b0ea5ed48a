//! Supervisors record that a namesake is not a lookout's subject, end such overrides, and query as the namesake. No
//! listed person has a namesake's document.

use client::v1;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;

use super::agency::deadline;
use super::{Actor, CALL_DEADLINE, ClientEnv, Known, client_of};
use crate::history::{Answer, Call};
use crate::people;

/// Longer than any run, including an overnight outage, so that overrides never expire by themselves.
const VALID_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// Few namesakes, so that calls often concern the same one.
const NAMESAKES: u64 = 3;
/// Born long before anybody on the list.
const BORN: &str = "1899-12-13";

pub(super) async fn work(mut actor: Actor, env: ClientEnv) {
    let world = actor.shared.world.clone();
    let may_approve = !world.upgraded && people::exists(&world, people::SECOND_CHIEF);
    let second = may_approve.then(|| client_of(&world, people::SECOND_CHIEF, &env, CALL_DEADLINE)).flatten();
    let mut recorded: Vec<(RecordId, String)> = Vec::new();
    while actor.next().await {
        let Some((lookout, known)) = actor.shared.pick_known(&mut actor.rng, None) else { continue };
        match actor.rng.below(10) {
            0..=2 => {
                let Some(id) = record(&mut actor, lookout, known).await else { continue };
                if let Some(second) = second.as_ref().filter(|_| actor.rng.percent(70)) {
                    approve(&actor, second, lookout, id.clone()).await;
                }
                recorded.push((lookout, id));
            }
            3 if !recorded.is_empty() => {
                let at = actor.rng.below(recorded.len() as u64) as usize;
                let (lookout, id) = recorded.swap_remove(at);
                end(&mut actor, lookout, id).await;
            }
            _ => query_as_namesake(&mut actor, known).await,
        }
    }
}

/// The name that a lookout's subject shares with the namesakes; None for a vehicle.
fn name(actor: &Actor, known: Known) -> Option<String> {
    actor.shared.lookout(known.subject, 0).names.first().map(|name| name.full.clone())
}

fn document(actor: &mut Actor) -> String {
    format!("NAMESAKE{}", actor.rng.below(NAMESAKES))
}

/// Records an override, and retries with the same request id if the outcome is unknown.
async fn record(actor: &mut Actor, lookout: RecordId, known: Known) -> Option<String> {
    let name = name(actor, known)?;
    let request = actor.client.new_request_id();
    let by_date = actor.rng.percent(30);
    let message = v1::RecordOverrideRequest {
        request_id: request.to_string(),
        lookout: lookout.to_string(),
        expected_version: if actor.rng.percent(30) { known.version } else { 0 },
        name,
        birth_date: if by_date { BORN.to_string() } else { String::new() },
        documents: if by_date { Vec::new() } else { vec![document(actor)] },
        reason: "a namesake".into(),
        expires: UnixMillis(request.time().0 + VALID_MS).rfc3339_seconds(),
        ..Default::default()
    };
    for _ in 0..3 {
        let call = Call::Override { request, message: message.clone() };
        let number = actor.shared.history.begin(&actor.user, deadline(), call);
        let result = actor.client.record_override(message.clone()).await;
        let id = result.as_ref().ok().map(|change| change.id.clone());
        let retry_percent = if result.as_ref().is_err_and(|error| error.outcome_unknown) { 80 } else { 5 };
        actor.shared.history.end(number, result.map(Answer::Overridden));
        if !actor.rng.percent(retry_percent) || !actor.next().await {
            return id;
        }
    }
    None
}

async fn approve(actor: &Actor, second: &client::Client, lookout: RecordId, id: String) {
    let number = actor.begin_operation(format!("approve the override {id}"));
    let message = v1::ApproveOverrideRequest { lookout: lookout.to_string(), id, ..Default::default() };
    if actor.end_operation(number, second.approve_override(message).await).is_ok() {
        actor.shared.trace.mark("an override is approved");
    }
}

async fn end(actor: &mut Actor, lookout: RecordId, id: String) {
    let request = actor.client.new_request_id();
    let message = v1::EndOverrideRequest { request_id: request.to_string(), lookout: lookout.to_string(), id };
    let call = Call::EndOverride { request, message: message.clone() };
    let number = actor.shared.history.begin(&actor.user, deadline(), call);
    let result = actor.client.end_override(message).await.map(Answer::Overridden);
    actor.shared.history.end(number, result);
}

/// Queries as a namesake, with the namesake's document or date of birth, or sometimes with the name alone.
async fn query_as_namesake(actor: &mut Actor, known: Known) {
    let Some(name) = name(actor, known) else { return };
    let freshness = if actor.rng.percent(50) { "local" } else { "linearizable" }.to_string();
    let mut message = v1::ScreenRequest { name, freshness, limit: 100, threshold: Some(0.05), ..Default::default() };
    match actor.rng.below(10) {
        0..=3 => message.document = document(actor),
        4..=5 => (message.document, message.birth_date) = (document(actor), BORN.to_string()),
        6..=8 => message.birth_date = BORN.to_string(),
        _ => {}
    }
    let number = actor.shared.history.begin(&actor.user, deadline(), Call::Screen { message: message.clone() });
    let result = actor.client.screen(message).await;
    if result.as_ref().is_ok_and(|answer| answer.hits.iter().any(|hit| hit.overridden.is_some())) {
        actor.shared.trace.mark("a hit is overridden");
    }
    let result = result.map(Box::new).map(Answer::Screened);
    actor.shared.history.end(number, result);
}
