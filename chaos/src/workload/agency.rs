//! Agencies create, update and remove lookouts and take them off primary, including each other's, based on the
//! responses that they received. A removal needs two agencies. They request notices of hits on some lookouts.

use client::{ClientError, ErrorKind, v1};
use model::base::ids::{RecordId, RequestId};

use super::{Actor, CALL_DEADLINE, Known, links};
use crate::history::{Answer, Call};
use crate::people;

pub(super) async fn work(mut actor: Actor, agency: u64) {
    let (mut edition, mut linked) = (agency * 1_000_000, Vec::new());
    while actor.next().await {
        edition += 1;
        if actor.rng.percent(12) {
            links::turn(&mut actor, &mut linked).await;
            continue;
        }
        let known = actor.shared.pick_known(&mut actor.rng, Some(agency));
        match known {
            Some((id, known)) if actor.rng.percent(2) => take_off_primary(&actor, id, known).await,
            Some((id, known)) if actor.rng.percent(45) => {
                let request = actor.client.new_request_id();
                let awaits_a_second = known.removal_by.is_some_and(|removal_by| removal_by != agency);
                if actor.rng.percent(if awaits_a_second { 20 } else { 70 }) {
                    // Sometimes use an outdated version, which must be refused.
                    let stale = actor.rng.percent(10);
                    let message = v1::UpdateLookoutRequest {
                        request_id: request.to_string(),
                        id: id.to_string(),
                        expected_version: known.version.saturating_sub(u64::from(stale)).max(1),
                        lookout: Some(lookout(&actor, known.subject, edition)),
                    };
                    let call = Call::Update { request, message: message.clone() };
                    let number = actor.shared.history.begin(&actor.user, deadline(), call);
                    let result = actor.client.update_lookout(message).await;
                    follow(&actor, id, Known { removal_by: None, ..known }, &result);
                    actor.shared.history.end(number, result.map(Answer::Changed));
                } else {
                    let expected_version = if actor.rng.percent(50) { known.version } else { 0 };
                    let message = v1::RemoveLookoutRequest {
                        request_id: request.to_string(),
                        id: id.to_string(),
                        expected_version,
                        ..Default::default()
                    };
                    let call = Call::Remove { request, message: message.clone() };
                    let number = actor.shared.history.begin(&actor.user, deadline(), call);
                    let result = actor.client.remove_lookout(message).await;
                    match &result {
                        Ok(change) if change.change == "removed" => drop(actor.shared.known().remove(&id)),
                        Ok(_) => follow(&actor, id, Known { removal_by: Some(agency), ..known }, &result),
                        Err(_) => {}
                    }
                    actor.shared.history.end(number, result.map(Answer::Changed));
                }
            }
            _ => {
                let subject = actor.rng.below(actor.shared.world.subjects) as usize;
                let request = actor.client.new_request_id();
                create(&mut actor, request, subject, edition, agency).await;
            }
        }
    }
}

pub(super) fn deadline() -> u64 {
    CALL_DEADLINE.as_millis() as u64
}

/// A lookout on a subject; `edition` is a number that differs for each write. Only two editions in 24 request notices,
/// because each notice is a write to the lookout's group.
fn lookout(actor: &Actor, subject: usize, edition: u64) -> v1::Lookout {
    let wants_notice = |remainder: u64| (edition % 24 == remainder).then_some(true);
    v1::Lookout {
        notify_on_query: wants_notice(5),
        notify_on_encounter: wants_notice(17),
        ..actor.shared.lookout(subject, edition)
    }
}

/// Takes a lookout off primary. Afterwards no lane shows it, but subject queries still find it. Refused if it is
/// already off primary.
async fn take_off_primary(actor: &Actor, id: RecordId, known: Known) {
    let request = actor.client.new_request_id();
    let (request_id, id_text, step) = (request.to_string(), id.to_string(), "off-primary".to_string());
    let message = v1::AdvanceLookoutRequest { request_id, id: id_text, step, ..Default::default() };
    let call = Call::Advance { request, message: message.clone() };
    let number = actor.shared.history.begin(&actor.user, deadline(), call);
    let result = actor.client.advance_lookout(message).await;
    if result.is_ok() {
        follow(actor, id, known, &result);
    }
    actor.shared.history.end(number, result.map(Answer::Changed));
}

/// Creates a lookout. If the outcome is unknown, the agency retries with the same request id, as the error text
/// advises. It sometimes repeats a request that succeeded, too.
async fn create(actor: &mut Actor, request: RequestId, subject: usize, edition: u64, agency: u64) {
    let lookout = Some(lookout(actor, subject, edition));
    let (level, labels) = draw_restrictions(actor);
    let kept_by = (!level.is_empty()).then_some(agency);
    let message =
        v1::CreateLookoutRequest { request_id: request.to_string(), lookout, level, labels, ..Default::default() };
    for _ in 0..3 {
        let call = Call::Create { request, message: message.clone() };
        let number = actor.shared.history.begin(&actor.user, deadline(), call);
        let result = actor.client.create_lookout(message.clone()).await;
        if let Ok(change) = &result
            && let Ok(id) = change.id.parse()
        {
            follow(actor, id, Known { version: 0, subject, kept_by, removal_by: None }, &result);
        }
        let unknown = result.as_ref().is_err_and(|error| error.outcome_unknown);
        actor.shared.history.end(number, result.map(Answer::Changed));
        let retry_percent = if unknown { 80 } else { 5 };
        if !actor.rng.percent(retry_percent) || !actor.next().await {
            return;
        }
    }
}

/// The level and labels of a new lookout. With authentication, some are visible to few users, and some to none.
fn draw_restrictions(actor: &mut Actor) -> (String, Vec<String>) {
    if !actor.shared.world.gated || actor.rng.percent(60) {
        return (String::new(), Vec::new());
    }
    // In some worlds, a memorandum lets another agency's user see a class, and the records that name that user.
    let for_another = actor.shared.world.outside && actor.rng.percent(50);
    if actor.rng.percent(25) {
        let class = if for_another { format!("C:{}", people::SHARED_CLASS) } else { people::CLOSED_CLASS.to_string() };
        return ("3".to_string(), vec![class]);
    }
    let named = format!("officer-{}", actor.rng.below(actor.shared.world.clients.officers));
    let named = if for_another { people::OUTSIDER.to_string() } else { named };
    let labels = if actor.rng.percent(60) { vec![format!("U:{named}")] } else { Vec::new() };
    ("4".to_string(), labels)
}

/// Updates the known state of a record to the version in a response.
fn follow(actor: &Actor, id: RecordId, known: Known, result: &Result<v1::ChangeResponse, ClientError>) {
    let mut all = actor.shared.known();
    match result {
        Ok(change) => {
            let version = all.get(&id).map_or(0, |known| known.version).max(change.version);
            all.insert(id, Known { version, ..known });
        }
        Err(error) if error.kind == ErrorKind::Refused || error.kind == ErrorKind::NotFound => {
            // Another client changed it first. Forget it until that client records the new version.
            all.remove(&id);
        }
        Err(_) => {}
    }
}
