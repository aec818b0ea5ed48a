//! Turns PAXLST and PNRGOV into messages, and boarding results into CUSRES.

use edifact::{Envelope, Leg, ListKind, Manifest, MessageType, Response, ResponseKind, TravellerResult};
use model::base::text::text;
use model::error::Invalid;
use model::ids::{RecordId, RequestId, to_hex};
use model::records::case::Day;
use model::screening::manifest::{
    Action, Boarding, Document, Journey, Message, Part, Passenger, Role, Sent, Transport, Traveller,
};
use model::time::UnixMillis;
use proto::v1;

/// The sender of a response to a message that names no recipient.
const OWN_NAME: &str = "PORTCULLIS";
const NAME_CHARS_MAX: usize = 70;

/// The readable messages of an input, and what is wrong with the rest. A carrier's receipt for an update is neither.
pub(super) fn read(input: &[u8]) -> (Vec<Manifest>, Vec<String>) {
    let is_receipt = |it: &Response| it.kind == ResponseKind::Acknowledgement && it.error.is_none();
    match edifact::read(input) {
        Ok(read) => (read.manifests, read.unreadable.iter().map(ToString::to_string).collect()),
        Err(_) if edifact::read_cusres(input).is_ok_and(|all| all.iter().all(is_receipt)) => (Vec::new(), Vec::new()),
        Err(error) => (Vec::new(), vec![error.to_string()]),
    }
}

fn written(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

pub(super) fn message_of(manifest: &Manifest, received: UnixMillis) -> Result<Message, Invalid> {
    let prepared = manifest.envelope.prepared.and_then(|time| UnixMillis::read("UNB", &format!("{time}:00Z")).ok());
    let sent = Sent {
        at: prepared.unwrap_or(received),
        sequence: manifest.envelope.reference.trim_start_matches(|it: char| !it.is_ascii_digit()).parse().unwrap_or(0),
        revision: manifest.revision.unwrap_or(0).into(),
        reference: manifest.transaction.clone(),
        ..Sent::default()
    };
    if !sent.reference.is_empty() {
        text("transaction", &sent.reference, edifact::MAX_VALUE_CHARS, true)?;
    }
    // The quarantined input may end inside a line, and what is left of that could mean somebody else.
    let is_cut = manifest.truncated && action_of(manifest) == Action::Cancel;
    let lines = manifest.travellers.iter().take(manifest.travellers.len().saturating_sub(usize::from(is_cut)));
    let message = Message {
        journey: journey_of(manifest, Day::of(sent.at))?.checked().map_err(|error| error.within("flight"))?,
        action: action_of(manifest),
        sent,
        part: part_of(manifest),
        is_crew_list: manifest.list == ListKind::Crew,
        travellers: lines.cloned().map(traveller_of).collect(),
    };
    Ok(message.normalised())
}

fn part_of(manifest: &Manifest) -> Option<Part> {
    // A flight keeps count of numbered and revised lists only.
    let is_counted = manifest.part.is_some() || manifest.revision > Some(1);
    let is_list = manifest.action == edifact::Action::Add && action_of(manifest) != Action::Reservations;
    match manifest.truncated {
        true => (is_list && is_counted).then_some(Part::TRUNCATED),
        false => manifest.part.map(|part| Part { number: part.number, is_last: part.last }),
    }
}

fn journey_of(manifest: &Manifest, sent: Day) -> Result<Journey, Invalid> {
    let leg = manifest.border_leg().cloned().unwrap_or_default();
    let (number, departure) = match (manifest.list, leg.departure) {
        // These belong to no flight, so each day's list stands in for one.
        (ListKind::MasterCrew, _) => ("MASTER CREW LIST".to_string(), sent.to_string()),
        (ListKind::GatePass, _) => ("GATE PASSES".to_string(), sent.to_string()),
        (_, Some(departure)) if !leg.number.is_empty() => {
            (format!("{}{}", leg.carrier, leg.number), departure.to_string())
        }
        _ => return Err(Invalid::new("flight", "needs a number and a date of departure".into())),
    };
    let Leg { carrier, from: origin, to: destination, arrival, .. } = leg;
    Ok(Journey { mode: Transport::Air, carrier, number, origin, destination, departure, arrival: written(arrival) })
}

fn action_of(manifest: &Manifest) -> Action {
    use edifact::Action as Code;
    let is_excerpt =
        manifest.part.is_none() && manifest.total.is_some_and(|total| total as usize > manifest.travellers.len());
    let is_no_manifest = manifest.message_type == MessageType::Pnrgov
        || matches!(manifest.list, ListKind::MasterCrew | ListKind::GatePass);
    match manifest.action {
        Code::Add | Code::Change if is_no_manifest => Action::Reservations,
        // Nothing may follow from somebody's absence in these.
        Code::Add if manifest.truncated || is_excerpt => Action::Change,
        Code::CloseOnBoard | Code::CloseNotOnBoard if manifest.truncated => Action::Close,
        Code::Add => Action::List,
        Code::Change | Code::ChangeFlight => Action::Change,
        Code::CancelReservation | Code::Remove => Action::Cancel,
        Code::Close => Action::Close,
        Code::CloseOnBoard => Action::CloseOnBoard,
        Code::CloseNotOnBoard => Action::CloseNotOnBoard,
        Code::CancelFlight => Action::CancelJourney,
    }
}

fn traveller_of(it: edifact::Traveller) -> Traveller {
    let document = |it: edifact::Document| {
        // Other letters mean different things in different countries, and no kind matches every kind.
        let kind = match it.kind.chars().next() {
            Some('P') => "passport",
            Some('V') => "visa",
            _ => "",
        };
        Document { kind: kind.into(), number: it.number, country: it.issuer, expires: written(it.expiry) }
    };
    let address = it.address.into_iter().flat_map(|it| [it.street, it.city, it.region, it.postcode, it.country]);
    Traveller {
        surname: it.surname,
        given_names: it.given,
        other_names: it.other_names.iter().map(|name| format!("{} {}", name.given, name.surname)).collect(),
        birth_date: written(it.birth),
        sex: it.sex,
        nationality: it.nationality,
        documents: it.documents.into_iter().map(document).collect(),
        role: Some(match it.role {
            edifact::Role::Passenger => Role::Passenger,
            edifact::Role::Crew => Role::Crew,
            edifact::Role::TransitPassenger => Role::TransitPassenger,
            edifact::Role::TransitCrew => Role::TransitCrew,
        }),
        locator: it.locator,
        reference: it.reference,
        seat: it.seat,
        residence: it.residence,
        embarkation: it.embarkation,
        debarkation: it.destination,
        address: Vec::from_iter(address.filter(|part| !part.is_empty())).join(", "),
        verified: it.verified == Some(true),
        status: None,
        problems: it.problems.iter().map(ToString::to_string).collect(),
    }
}

fn result_of(result: &v1::BoardingResult) -> TravellerResult {
    let (boarding, words) = match Boarding::from_code(&result.result) {
        Some(Boarding::Board) => (edifact::Boarding::Board, "OK TO BOARD"),
        Some(Boarding::DoNotBoard) => (edifact::Boarding::DoNotBoard, "DO NOT BOARD"),
        Some(Boarding::Review) => (edifact::Boarding::Advisory, "DO NOT BOARD UNTIL CLEARED"),
        Some(Boarding::Unchecked) | None => (edifact::Boarding::InsufficientData, "NOT CHECKED, DO NOT BOARD"),
    };
    // An answer and an update can overtake each other.
    let mut text = format!("{words} - SEQUENCE {}", result.sequence);
    // A reference may be missing, or shared by mistake.
    text.extend(format!(" - {}/{}", result.surname, result.given_names).chars().take(NAME_CHARS_MAX));
    TravellerResult { locator: result.locator.clone(), reference: result.reference.clone(), boarding, text }
}

/// A response without content. An interchange reference has at most 14 characters.
fn response(sender: &str, recipient: &str, at: UnixMillis, id: [u8; 16]) -> Response {
    let reference = to_hex(&id[9..]).to_uppercase();
    let sender = if sender.is_empty() { OWN_NAME } else { sender };
    let envelope = Envelope {
        sender: sender.into(),
        recipient: recipient.into(),
        prepared: at.rfc3339_seconds().parse().ok(),
        reference: reference.clone(),
        test: false,
    };
    Response { envelope, reference, ..Response::default() }
}

/// The CUSRES that answers a message.
pub(super) fn answer(to: &Manifest, results: &[v1::BoardingResult], error: Option<String>, id: RequestId) -> String {
    let mut answer = Response {
        transaction: to.transaction.clone(),
        revision: to.revision,
        legs: to.legs.clone(),
        error,
        results: results.iter().map(result_of).collect(),
        ..response(&to.envelope.recipient, &to.envelope.sender, id.time(), id.0)
    };
    answer.envelope.test = to.envelope.test;
    edifact::write_cusres(&answer)
}

/// The unsolicited CUSRES for an update. Its revision is the result's sequence.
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
    edifact::write_cusres(&Response {
        kind: ResponseKind::Unsolicited,
        transaction: result.passenger.to_uppercase(),
        revision: Some(result.sequence),
        legs: vec![leg],
        results: vec![result_of(result)],
        ..response(OWN_NAME, entry.sender.as_str(), at, RecordId::of_object("boarding-update", id).0)
    })
}

#[cfg(test)]
mod tests {
    use model::screening::manifest::Flight;

    use super::*;

    #[test]
    fn a_truncated_last_part_is_missing_until_it_arrives_whole() {
        let input = include_str!("../../../../edifact/tests/messages/paxlst.edi");
        let cut_at = input.rfind("NAD+").expect("a traveller");
        let [whole, cut] = [input, &input[..cut_at]].map(|text| read(text.as_bytes()).0.remove(0));
        assert!(cut.truncated && cut.part.is_some_and(|part| part.last));
        let lacks_parts = |all: &[&Manifest]| {
            let (mut flight, now) = (Flight::default(), UnixMillis(1_800_000_000_000));
            all.iter().for_each(|it| flight.merge(&message_of(it, now).expect("valid"), now));
            flight.lacks_parts()
        };
        assert!(lacks_parts(&[&cut]));
        assert!(!lacks_parts(&[&cut, &whole]) && !lacks_parts(&[&whole, &cut]));
        assert!(lacks_parts(&[&whole, &Manifest { revision: Some(99), ..cut }]), "the newest revision counts");
    }
}
