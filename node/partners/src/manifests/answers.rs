//! Writes what a carrier is sent in EDIFACT: CUSRES for a PAXLST and its later results, ACKRES for a PNRGOV.

use edifact::{Envelope, Leg, MessageType, Parties, Received, Response, ResponseKind, TravellerResult};
use model::base::ids::{AgencyId, RecordId, RequestId, to_hex};
use model::base::time::UnixMillis;
use model::screening::manifest::{Boarding, Passenger, ReturnAddress};
use proto::v1;

/// The sender of a response to a message that names no recipient.
const OWN_NAME: &str = "PORTCULLIS";
const NAME_CHARS_MAX: usize = 70;

/// Where the answer to an interchange goes. UNB needs both parties, so a missing one is replaced.
pub(super) fn return_address(parties: &Parties, sender: &AgencyId) -> ReturnAddress {
    let or = |party: &[String], name: &str| match party.first() {
        Some(first) if !first.is_empty() => party.to_vec(),
        _ => vec![name.to_string()],
    };
    ReturnAddress::new(or(&parties.sender, sender.as_str()), or(&parties.recipient, OWN_NAME))
}

fn parties_of(address: &ReturnAddress) -> Parties {
    Parties::new(address.authority.clone(), address.carrier.clone())
}

fn result_of(result: &v1::BoardingResult) -> TravellerResult {
    let (boarding, words) = match Boarding::from_code(&result.result) {
        Some(Boarding::Board) => (edifact::Boarding::Board, "OK TO BOARD"),
        Some(Boarding::DoNotBoard) => (edifact::Boarding::DoNotBoard, "DO NOT BOARD"),
        // Do not answer with the result code 2Z: in the US and Canada it marks a selectee, who gets a boarding pass.
        Some(Boarding::Review) => (edifact::Boarding::DoNotBoard, "DO NOT BOARD UNTIL CLEARED"),
        Some(Boarding::Unchecked) | None => (edifact::Boarding::InsufficientData, "NOT CHECKED, DO NOT BOARD"),
    };
    // Include the sequence number, because an answer and an update can overtake each other.
    let mut text = format!("{words} - SEQUENCE {}", result.sequence);
    // Include the name, because a reference may be missing, or shared by mistake.
    text.extend(format!(" - {}/{}", result.surname, result.given_names).chars().take(NAME_CHARS_MAX));
    TravellerResult { locator: result.locator.clone(), reference: result.reference.clone(), boarding, text }
}

/// A response without content or parties. An interchange reference has at most 14 characters.
fn response(at: UnixMillis, id: [u8; 16]) -> Response {
    let reference = to_hex(&id[9..]).to_uppercase();
    let prepared = at.rfc3339_seconds().parse().ok();
    let envelope = Envelope { prepared, reference: reference.clone(), ..Envelope::default() };
    Response { envelope, reference, ..Response::default() }
}

/// The answer to a message: its results, or why it was not accepted.
pub(super) fn answer(
    received: &Received,
    sender: &AgencyId,
    outcome: Result<&[v1::BoardingResult], &str>,
    id: RequestId,
) -> String {
    let (to, parties) = (&received.manifest, parties_of(&return_address(&received.parties, sender)));
    let mut answer = Response {
        transaction: to.transaction.clone(),
        revision: to.revision,
        legs: to.legs.clone(),
        error: outcome.err().map(String::from),
        results: outcome.unwrap_or_default().iter().map(result_of).collect(),
        ..response(id.time(), id.0)
    };
    answer.envelope.test = to.envelope.test;
    match to.message_type {
        MessageType::Paxlst => edifact::write_cusres_between(&answer, &parties),
        MessageType::Pnrgov => edifact::write_ackres(to, outcome.is_ok() && !to.truncated, &answer.envelope, &parties),
    }
}

/// The unsolicited CUSRES for an update: an interchange for each system that was answered. Its revision is the result's
/// sequence.
pub(super) fn unsolicited(id: &str, entry: &Passenger, result: &v1::BoardingResult, at: UnixMillis) -> String {
    let journey = &entry.journey;
    let leg = Leg {
        carrier: journey.carrier.clone(),
        number: journey.number.strip_prefix(&journey.carrier).unwrap_or(&journey.number).into(),
        from: journey.origin.clone(),
        to: journey.destination.clone(),
        departure: journey.departure.parse().ok(),
        arrival: journey.arrival.parse().ok(),
        crosses_border: true,
        overflight: false,
    };
    let interchange = |(index, address): (usize, &ReturnAddress)| {
        let name = if index == 0 { id.to_string() } else { format!("{id} {index}") };
        let update = Response {
            kind: ResponseKind::Unsolicited,
            transaction: result.passenger.to_uppercase(),
            revision: Some(result.sequence),
            legs: vec![leg.clone()],
            results: vec![result_of(result)],
            ..response(at, RecordId::of_object("boarding-update", &name).0)
        };
        edifact::write_cusres_between(&update, &parties_of(address))
    };
    let fallback = [return_address(&Parties::default(), &entry.sender)];
    entry.return_addresses().unwrap_or(&fallback).iter().enumerate().map(interchange).collect()
}
