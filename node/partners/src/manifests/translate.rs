//! Turns PAXLST and PNRGOV into messages.

use edifact::{Leg, ListKind, Manifest, MessageType, Received};
use model::base::error::Invalid;
use model::base::text::text;
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::screening::manifest::{Action, Document, Flight, Journey, Message, Part, Role, Sent, Transport, Traveller};

fn to_text(value: Option<impl ToString>) -> String {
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
    // The quarantined input may end inside a line, and the truncated line could identify another person.
    let is_truncated = manifest.truncated && action_of(manifest) == Action::Cancel;
    let lines = manifest.travellers.iter().take(manifest.travellers.len().saturating_sub(usize::from(is_truncated)));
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

/// Merges a message into its flight. Bookings are cancelled only if the cluster `is_upgraded` to feature level 12.
pub(super) fn merge(flight: &mut Flight, received: &Received, message: &Message, now: UnixMillis, is_upgraded: bool) {
    let manifest = &received.manifest;
    // Carriers also raise the revision when they resubmit a single passenger, so a traveller who is missing from a
    // higher revision is not withdrawn.
    flight.merge_additions(message, now);
    // Track which parts of the list arrived whole. An excerpt is not counted, because it cannot make up for a truncated
    // list.
    if manifest.action == edifact::Action::Add
        && message.action != Action::Reservations
        && (manifest.truncated || message.action == Action::List)
    {
        flight.note_part(message, manifest.part.map_or(0, |part| part.number), !manifest.truncated);
    }
    if is_upgraded {
        flight.cancel_bookings(&message.sent, &received.cancelled);
        if received.is_full_push {
            flight.note_full_push(&message.sent, &manifest.common_reference, message.part);
        }
    }
}

fn part_of(manifest: &Manifest) -> Option<Part> {
    let is_list = manifest.action == edifact::Action::Add && action_of(manifest) != Action::Reservations;
    match manifest.part? {
        _ if manifest.truncated => is_list.then_some(Part::TRUNCATED),
        part => Some(Part { number: part.number, is_last: part.last }),
    }
}

fn journey_of(manifest: &Manifest, sent: Day) -> Result<Journey, Invalid> {
    let leg = manifest.border_leg().cloned().unwrap_or_default();
    let (number, departure) = match (manifest.list, leg.departure) {
        // Master crew lists and gate passes belong to no flight, so each day's list is stored as a flight of its own.
        (ListKind::MasterCrew, _) => ("MASTER CREW LIST".to_string(), sent.to_string()),
        (ListKind::GatePass, _) => ("GATE PASSES".to_string(), sent.to_string()),
        (_, Some(departure)) if !leg.number.is_empty() => {
            (format!("{}{}", leg.carrier, leg.number), departure.to_string())
        }
        _ => return Err(Invalid::new("flight", "needs a number and a date of departure".into())),
    };
    let Leg { carrier, from: origin, to: destination, arrival, .. } = leg;
    Ok(Journey { mode: Transport::Air, carrier, number, origin, destination, departure, arrival: to_text(arrival) })
}

fn action_of(manifest: &Manifest) -> Action {
    use edifact::Action as Code;
    let is_excerpt =
        manifest.part.is_none() && manifest.total.is_some_and(|total| total as usize > manifest.travellers.len());
    let is_no_manifest = manifest.message_type == MessageType::Pnrgov
        || matches!(manifest.list, ListKind::MasterCrew | ListKind::GatePass);
    match manifest.action {
        Code::Add | Code::Change if is_no_manifest => Action::Reservations,
        // A traveller who is absent from a truncated message or an excerpt must not be withdrawn.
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
        // Other letters mean different things in different countries, so they get an empty kind, which matches any
        // kind.
        let kind = match it.kind.chars().next() {
            Some('P') => "passport",
            Some('V') => "visa",
            _ => "",
        };
        Document { kind: kind.into(), number: it.number, country: it.issuer, expires: to_text(it.expiry) }
    };
    let address = it.address.into_iter().flat_map(|it| [it.street, it.city, it.region, it.postcode, it.country]);
    Traveller {
        surname: it.surname,
        given_names: it.given,
        other_names: it.other_names.iter().map(|name| format!("{} {}", name.given, name.surname)).collect(),
        birth_date: to_text(it.birth),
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

#[cfg(test)]
mod tests {
    use super::*;

    const WHOLE: &str = include_str!("../../../../crates/edifact/tests/messages/paxlst.edi");

    fn lacks_parts(inputs: &[&str]) -> bool {
        let (mut flight, now) = (Flight::default(), UnixMillis(1_800_000_000_000));
        for input in inputs {
            let received = edifact::read_input(input.as_bytes()).expect("a message").messages.remove(0);
            merge(&mut flight, &received, &message_of(&received.manifest, now).expect("valid"), now, true);
        }
        flight.lacks_parts()
    }

    #[test]
    fn a_truncated_last_part_is_missing_until_it_arrives_whole() {
        let unrevised = WHOLE.replace(":::002", "");
        // Without part numbers, only a message that lists as many travellers as it counts is the whole list.
        let unnumbered = |message: &str| message.replace("+01:F", "").replace("CNT+42:160", "CNT+42:3");
        for whole in [WHOLE, &unrevised, &unnumbered(WHOLE), &unnumbered(&unrevised)] {
            let truncated_input = &whole[..whole.rfind("NAD+").expect("a traveller")];
            assert!(lacks_parts(&[truncated_input]), "{truncated_input}");
            assert!(
                !lacks_parts(&[truncated_input, whole]) && !lacks_parts(&[whole, truncated_input]),
                "{truncated_input}"
            );
            let later = truncated_input.replace(":0700", ":0800");
            assert!(lacks_parts(&[whole, &later]) && lacks_parts(&[&later, whole]), "{truncated_input}");
            assert!(!lacks_parts(&[whole, &later, &whole.replace(":0700", ":0900")]), "{truncated_input}");
        }
        let revised = WHOLE.replace(":::002", ":::099");
        assert!(lacks_parts(&[WHOLE, &revised[..revised.rfind("NAD+").expect("a traveller")]]));
    }

    #[test]
    fn one_passengers_second_submission_does_not_make_up_for_a_missing_part() {
        let (first, again) = (WHOLE.replace("01:F", "01:C"), WHOLE.replace("+01:F", "").replace(":::002", ":::003"));
        assert!(lacks_parts(&[&first, &again.replace("CNT+42:160", "CNT+42:3")]));
    }
}
