//! The month's travellers, flights and records as messages of the API.

use client::v1;
use client::v1::case_details::Of;
use client::v1::case_step::Step;
use generator::border::sample::{Airliner, HeldDocument, Journey, Person, Petition, Watched};
use model::base::time::UnixMillis;
use model::records::case::Day;

const PASSPORT: &str = "passport";

fn sex(person: &Person) -> String {
    String::from(if person.is_female { "female" } else { "male" })
}

pub(super) fn direction(journey: &Journey) -> String {
    String::from(if journey.is_inbound { "inbound" } else { "outbound" })
}

fn traveller(person: &Person) -> v1::Traveller {
    v1::Traveller {
        name: person.name(),
        birth_date: person.born.clone(),
        nationality: person.nationality.into(),
        document: person.passport.clone(),
        document_kind: PASSPORT.into(),
        document_country: person.nationality.into(),
        ..Default::default()
    }
}

pub(super) fn inspect_request(journey: &Journey) -> v1::InspectRequest {
    v1::InspectRequest {
        lane: journey.lane.to_string(),
        direction: direction(journey),
        mode: journey.mode.into(),
        travellers: journey.people.iter().map(traveller).collect(),
        plate: journey.plate.clone(),
        conveyance: journey.conveyance.into(),
        device: "keyboard".into(),
        ..Default::default()
    }
}

/// The decision that clears a traveller.
pub(super) fn passing(journey: &Journey, person: &Person) -> v1::Disposition {
    let (disposition, class) = if journey.is_inbound { ("admitted", person.class) } else { ("departed", "") };
    v1::Disposition {
        traveller: Some(traveller(person)),
        disposition: disposition.into(),
        class_of_admission: class.into(),
        admit_until: journey.admit_until.map(|day| day.to_string()).unwrap_or_default(),
        ..Default::default()
    }
}

pub(super) fn past_crossings(journey: &Journey) -> Vec<v1::PastCrossing> {
    let crossing = |person: &Person| v1::PastCrossing {
        at: journey.at.rfc3339_seconds(),
        port: journey.port.into(),
        lane: journey.lane.to_string(),
        direction: direction(journey),
        mode: journey.mode.into(),
        plate: journey.plate.clone(),
        conveyance: journey.conveyance.into(),
        decided: Some(passing(journey, person)),
    };
    journey.people.iter().map(crossing).collect()
}

pub(super) fn lookout(Watched { listing, person, plate }: &Watched) -> v1::Lookout {
    let mut lookout = v1::Lookout {
        subject: String::from(if person.is_some() { "person" } else { "vehicle" }),
        action: listing.action.into(),
        reason: listing.reason.into(),
        remarks: listing.remarks.into(),
        justification: Some(v1::Justification { category: listing.category.into(), ..Default::default() }),
        ..Default::default()
    };
    if let Some((state, number)) = plate.split_once(':') {
        lookout.plates.push(v1::Plate { number: number.into(), jurisdiction: state.into() });
    }
    if let Some(person) = person {
        lookout.names.push(v1::Name { kind: "primary".into(), full: person.name(), ..Default::default() });
        lookout.sex = sex(person);
        lookout.birth_dates.push(person.born.clone());
        lookout.countries.push(v1::Country { role: "nationality".into(), code: person.nationality.into() });
        if !person.passport.is_empty() {
            let (number, country) = (person.passport.clone(), person.nationality.into());
            lookout.documents.push(v1::Document { kind: PASSPORT.into(), number, country, state: String::new() });
        }
    }
    lookout
}

pub(super) fn document(HeldDocument { holder, status }: &HeldDocument, entered: UnixMillis) -> v1::TravelDocument {
    v1::TravelDocument {
        kind: PASSPORT.into(),
        number: holder.passport.clone(),
        country: holder.nationality.into(),
        names: vec![holder.name()],
        nationality: holder.nationality.into(),
        birth_date: holder.born.clone(),
        sex: sex(holder),
        expires: Day::of(entered.years_later(4)).to_string(),
        status: String::from(*status),
        ..Default::default()
    }
}

pub(super) fn manifest(flight: &Airliner) -> v1::Manifest {
    let mut travellers = Vec::new();
    for booking in &flight.bookings {
        for (index, (person, seat)) in booking.travellers.iter().enumerate() {
            let (number, country) = (person.passport.clone(), person.nationality.into());
            travellers.push(v1::ManifestTraveller {
                surname: person.family.clone(),
                given_names: person.given.clone(),
                birth_date: person.born.clone(),
                sex: sex(person),
                nationality: person.nationality.into(),
                documents: vec![v1::ManifestDocument {
                    kind: PASSPORT.into(),
                    number,
                    country,
                    expires: String::new(),
                }],
                locator: booking.locator.clone(),
                reference: format!("{}{}", booking.locator, index + 1),
                seat: seat.clone(),
                embarkation: flight.origin.into(),
                debarkation: flight.destination.into(),
                verified: true,
                ..Default::default()
            });
        }
    }
    let journey = v1::Journey {
        mode: "air".into(),
        carrier: flight.carrier.into(),
        number: flight.number.into(),
        origin: flight.origin.into(),
        destination: flight.destination.into(),
        departure: flight.departure.clone(),
        arrival: flight.arrival.clone(),
    };
    v1::Manifest { journey: Some(journey), travellers, ..Default::default() }
}

pub(super) fn redress(petition: &Petition) -> v1::CreateCaseRequest {
    let details = v1::RedressDetails {
        request: petition.request.into(),
        route: petition.route.into(),
        received: petition.received.to_string(),
        statement: petition.statement.into(),
        ..Default::default()
    };
    let person = &petition.person;
    let requester = v1::CasePerson {
        name: person.name(),
        birth_date: person.born.clone(),
        nationality: person.nationality.into(),
        document: format!("{}:{}", person.passport, person.nationality),
        address: "12 Example Road, Fabens, TX".into(),
    };
    let details = Some(v1::CaseDetails { of: Some(Of::Redress(details)) });
    v1::CreateCaseRequest { details, people: vec![requester], ..Default::default() }
}

/// A request for one step on a case. It expects the version that the case's last write returned.
pub(super) fn change(case: &v1::ChangeResponse, step: Step) -> v1::ChangeCaseRequest {
    let steps = vec![v1::CaseStep { step: Some(step) }];
    v1::ChangeCaseRequest { request_id: String::new(), id: case.id.clone(), expected_version: case.version, steps }
}
