//! Agencies create, update and remove lookouts and take them off primary, including each other's, based on the
//! responses that they received. A removal needs two agencies. They request notices of hits on some lookouts.

use client::{ClientError, ErrorKind, v1};
use model::base::ids::{RecordId, RequestId};

use super::{CALL_DEADLINE, Desk, Known, links};
use crate::history::{Answer, Call};
use crate::people;

pub(super) async fn work(mut desk: Desk, agency: u64) {
    let (mut edition, mut linked) = (agency * 1_000_000, Vec::new());
    while desk.next().await {
        edition += 1;
        if desk.rng.percent(12) {
            links::turn(&mut desk, &mut linked).await;
            continue;
        }
        let known = desk.office.pick_known(&mut desk.rng, Some(agency));
        match known {
            Some((id, known)) if desk.rng.percent(2) => take_off_primary(&desk, id, known).await,
            Some((id, known)) if desk.rng.percent(45) => {
                let request = desk.client.new_request_id();
                let awaits_a_second = known.asked.is_some_and(|asked| asked != agency);
                if desk.rng.percent(if awaits_a_second { 20 } else { 70 }) {
                    // Sometimes use an outdated version, which must be refused.
                    let stale = desk.rng.percent(10);
                    let message = v1::UpdateLookoutRequest {
                        request_id: request.to_string(),
                        id: id.to_string(),
                        expected_version: known.version.saturating_sub(u64::from(stale)).max(1),
                        lookout: Some(lookout(&desk, known.subject, edition)),
                    };
                    let call = Call::Update { request, message: message.clone() };
                    let number = desk.office.history.begin(&desk.user, deadline(), call);
                    let told = desk.client.update_lookout(message).await;
                    follow(&desk, id, Known { asked: None, ..known }, &told);
                    desk.office.history.end(number, told.map(Answer::Changed));
                } else {
                    let expected_version = if desk.rng.percent(50) { known.version } else { 0 };
                    let message = v1::RemoveLookoutRequest {
                        request_id: request.to_string(),
                        id: id.to_string(),
                        expected_version,
                        ..Default::default()
                    };
                    let call = Call::Remove { request, message: message.clone() };
                    let number = desk.office.history.begin(&desk.user, deadline(), call);
                    let told = desk.client.remove_lookout(message).await;
                    match &told {
                        Ok(change) if change.change == "removed" => drop(desk.office.known().remove(&id)),
                        Ok(_) => follow(&desk, id, Known { asked: Some(agency), ..known }, &told),
                        Err(_) => {}
                    }
                    desk.office.history.end(number, told.map(Answer::Changed));
                }
            }
            _ => {
                let subject = desk.rng.below(desk.office.world.subjects) as usize;
                let request = desk.client.new_request_id();
                create(&mut desk, request, subject, edition, agency).await;
            }
        }
    }
}

pub(super) fn deadline() -> u64 {
    CALL_DEADLINE.as_millis() as u64
}

/// A lookout on a subject. Few editions request notices, since each notice changes its group's state.
fn lookout(desk: &Desk, subject: usize, edition: u64) -> v1::Lookout {
    let wishes = |rest: u64| (edition % 24 == rest).then_some(true);
    v1::Lookout { notify_on_query: wishes(5), notify_on_encounter: wishes(17), ..desk.office.lookout(subject, edition) }
}

/// Afterwards no lane shows the lookout, but subject queries still find it. Refused if it is already off primary.
async fn take_off_primary(desk: &Desk, id: RecordId, known: Known) {
    let request = desk.client.new_request_id();
    let (request_id, id_text, step) = (request.to_string(), id.to_string(), "off-primary".to_string());
    let message = v1::AdvanceLookoutRequest { request_id, id: id_text, step, ..Default::default() };
    let call = Call::Advance { request, message: message.clone() };
    let number = desk.office.history.begin(&desk.user, deadline(), call);
    let told = desk.client.advance_lookout(message).await;
    if told.is_ok() {
        follow(desk, id, known, &told);
    }
    desk.office.history.end(number, told.map(Answer::Changed));
}

/// Creates a lookout. If the outcome is unknown, the agency retries with the same request id, as the error text
/// advises. It sometimes repeats a request that succeeded, too.
async fn create(desk: &mut Desk, request: RequestId, subject: usize, edition: u64, agency: u64) {
    let lookout = Some(lookout(desk, subject, edition));
    let (level, labels) = kept_from_others(desk);
    let kept_by = (!level.is_empty()).then_some(agency);
    let message =
        v1::CreateLookoutRequest { request_id: request.to_string(), lookout, level, labels, ..Default::default() };
    for _ in 0..3 {
        let call = Call::Create { request, message: message.clone() };
        let number = desk.office.history.begin(&desk.user, deadline(), call);
        let told = desk.client.create_lookout(message.clone()).await;
        if let Ok(change) = &told
            && let Ok(id) = change.id.parse()
        {
            follow(desk, id, Known { version: 0, subject, kept_by, asked: None }, &told);
        }
        let unknown = told.as_ref().is_err_and(|error| error.outcome_unknown);
        desk.office.history.end(number, told.map(Answer::Changed));
        let again = if unknown { 80 } else { 5 };
        if !desk.rng.percent(again) || !desk.next().await {
            return;
        }
    }
}

/// The level and labels of a new lookout. With authentication, some are visible to few users, and some to none.
fn kept_from_others(desk: &mut Desk) -> (String, Vec<String>) {
    if !desk.office.world.gated || desk.rng.percent(60) {
        return (String::new(), Vec::new());
    }
    // In some worlds, a memorandum lets another agency's user see a class, and the records that name that user.
    let for_another = desk.office.world.outside && desk.rng.percent(50);
    if desk.rng.percent(25) {
        let class = if for_another { format!("C:{}", people::SHARED_CLASS) } else { people::CLOSED_CLASS.to_string() };
        return ("3".to_string(), vec![class]);
    }
    let named = format!("officer-{}", desk.rng.below(desk.office.world.clients.officers));
    let named = if for_another { people::OUTSIDER.to_string() } else { named };
    let labels = if desk.rng.percent(60) { vec![format!("U:{named}")] } else { Vec::new() };
    ("4".to_string(), labels)
}

/// Updates the known state of a record to the version in a response.
fn follow(desk: &Desk, id: RecordId, known: Known, told: &Result<v1::ChangeResponse, ClientError>) {
    let mut all = desk.office.known();
    match told {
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
