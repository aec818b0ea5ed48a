//! Outbound EDIFACT: a PAXLST interchange for each traveller. Inbound EDIFACT is read by the node.

use std::str::FromStr;

use edifact::{Action, Address, Document, Envelope, InvalidDate, Leg, ListKind, Manifest, Role, Traveller};
use model::base::error::Invalid;
use model::base::ids::to_hex;
use proto::v1::{Interface, InterfaceItem};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{invalid, item};

const SENDER: &str = "PORTCULLIS";

pub(super) fn encode(interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, Invalid> {
    let mut text = String::new();
    for item in items {
        if item.r#type != "apis" {
            return Err(invalid("type", "must be apis in EDIFACT"));
        }
        let data = item::data(item)?;
        let travellers = list(&data["travellers"]);
        // The action applies to a whole message, so each traveller needs a separate message. A deletion has no
        // traveller.
        for at in 0..travellers.len().max(1) {
            let message = message(item, &data["journey"], travellers.get(at))?;
            text += &edifact::write_paxlst(&Manifest { envelope: envelope(interface, item, at)?, ..message });
        }
    }
    Ok(text.into_bytes())
}

fn envelope(interface: &Interface, item: &InterfaceItem, position: usize) -> Result<Envelope, Invalid> {
    Ok(Envelope {
        sender: SENDER.into(),
        recipient: interface.partner.clone(),
        prepared: date("at", &item.at.as_str().into())?,
        // An interchange reference has at most 14 characters.
        reference: to_hex(&Sha256::digest(format!("{} {position}", item.id))[..7]).to_uppercase(),
        test: false,
    })
}

fn message(item: &InterfaceItem, journey: &Value, person: Option<&Value>) -> Result<Manifest, Invalid> {
    let is_off_manifest =
        matches!(person.and_then(|it| it["status"].as_str()), Some("cancelled" | "removed" | "not-on-board"));
    let person = person.map(traveller).transpose()?;
    let is_crew = person.as_ref().is_some_and(|it| matches!(it.role, Role::Crew | Role::TransitCrew));
    Ok(Manifest {
        list: if is_crew { ListKind::Crew } else { ListKind::Passengers },
        action: if is_off_manifest || item.operation == "delete" { Action::Remove } else { Action::Change },
        transaction: item.reference.to_uppercase(),
        legs: if journey.is_object() { vec![leg(journey)?] } else { Vec::new() },
        travellers: person.into_iter().collect(),
        ..Manifest::default()
    })
}

fn leg(journey: &Value) -> Result<Leg, Invalid> {
    let (carrier, number) = (text(&journey["carrier"]), text(&journey["number"]));
    Ok(Leg {
        number: number.strip_prefix(&carrier).unwrap_or(&number).into(),
        carrier,
        from: text(&journey["origin"]),
        to: text(&journey["destination"]),
        departure: date("data.journey.departure", &journey["departure"])?,
        arrival: date("data.journey.arrival", &journey["arrival"])?,
        crosses_border: true,
        overflight: false,
    })
}

fn traveller(it: &Value) -> Result<Traveller, Invalid> {
    let street = text(&it["address"]);
    Ok(Traveller {
        role: match it["role"].as_str() {
            Some("crew") => Role::Crew,
            Some("transit-passenger") => Role::TransitPassenger,
            Some("transit-crew") => Role::TransitCrew,
            _ => Role::Passenger,
        },
        surname: text(&it["surname"]),
        given: text(&it["given_names"]),
        sex: String::from(match it["sex"].as_str() {
            None | Some("") => "",
            Some("female" | "F") => "F",
            Some("male" | "M") => "M",
            Some(_) => "X",
        }),
        birth: date("data.travellers.birth_date", &it["birth_date"])?,
        nationality: text(&it["nationality"]),
        residence: text(&it["residence"]),
        address: (!street.is_empty()).then(|| Address { street, ..Address::default() }),
        documents: list(&it["documents"]).iter().map(document).collect::<Result<_, _>>()?,
        locator: text(&it["locator"]),
        reference: text(&it["reference"]),
        seat: text(&it["seat"]),
        embarkation: text(&it["embarkation"]),
        destination: text(&it["debarkation"]),
        verified: it["verified"].as_bool(),
        ..Traveller::default()
    })
}

fn document(it: &Value) -> Result<Document, Invalid> {
    Ok(Document {
        kind: String::from(match it["kind"].as_str() {
            Some("passport") => "P",
            Some("visa") => "V",
            Some("residence-permit") => "C",
            _ => "F",
        }),
        number: text(&it["number"]),
        issuer: text(&it["country"]),
        expiry: date("data.travellers.documents.expires", &it["expires"])?,
    })
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().into()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn date<T: FromStr<Err = InvalidDate>>(field: &str, value: &Value) -> Result<Option<T>, Invalid> {
    value.as_str().filter(|it| !it.is_empty()).map(T::from_str).transpose().map_err(|error| invalid(field, error))
}
