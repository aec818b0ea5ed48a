//! CBP's eAPIS manifest for general aviation, schema 2.2.

use crate::fields::{Fields, joined, short};
use crate::person::{Identity, document};
use crate::read::Layout;
use crate::{Journey, Kind, Traveller};

const DOCUMENTS: [&str; 4] = ["CrewDocument1", "CrewDocument2", "PaxDocument1", "PaxDocument2"];
/// The document code of a pilot's licence, which is no travel document.
const LICENCE: &str = "L";

pub const LAYOUT: Layout = Layout {
    kind: Kind::Eapis,
    containers: &["Manifest", "FlightManifest"],
    sections: &["Transaction"],
    id: None,
    crew: "Crew",
    passenger: "Pax",
    identity: Identity {
        surname: "Surname",
        first_name: "FirstName",
        middle_name: "SecondName",
        birth_date: "Birthdate",
        sex: "Sex",
        nationality: &["CitizenshipCntry"],
    },
    other_fields: &[
        DOCUMENTS[0],
        DOCUMENTS[1],
        DOCUMENTS[2],
        DOCUMENTS[3],
        "ResidenceCntry",
        "BirthCntry",
        "CityofBirth",
        "StateProvinceofBirth",
        "PermanentAddress",
        "AddressWhileInUS",
        "TravelerType",
    ],
    journey,
    details,
};

fn journey(fields: &mut Fields, warnings: &mut Vec<String>) -> Journey {
    let has = |way: &&str| !fields.at(&format!("Transaction/Itinerary/{way}Itinerary")).is_empty();
    let [way] = Vec::from_iter(["Inbound", "Outbound"].into_iter().filter(has))[..] else {
        fields.fault("Transaction/Itinerary", "needs either an InboundItinerary or an OutboundItinerary");
        return Journey::default();
    };
    let path = |name: &str| format!("Transaction/Itinerary/{way}Itinerary/{name}");
    let [origin, destination] = ["Departure", "Arrival"].map(|end| {
        let [airport, city] = ["AirportCode", "City"].map(|name| path(&format!("{way}{end}Location/{name}")));
        short(&fields.any(&[&airport, &city]))
    });
    fields.required_date(&path("LocalDepartureDate"));
    Journey {
        mode: "air".into(),
        carrier: String::new(),
        number: short(&fields.required("Transaction/Aircraft/AircraftDetail/TailNumber")),
        origin,
        destination,
        departure: fields.moment(&path("LocalDepartureDate"), &path("LocalDepartureTime"), warnings),
        arrival: fields.moment(&path("LocalArrivalDate"), &path("LocalArrivalTime"), warnings),
    }
}

fn details(fields: &mut Fields, traveller: &mut Traveller) {
    let mut licences = Vec::new();
    for parent in DOCUMENTS {
        let [code, number, country, expires] =
            ["DocCode", "DocumentNbr", "CntryCode", "ExpiryDate"].map(|name| format!("{parent}/{name}"));
        let code = fields.text(&code).to_uppercase();
        if !code.is_empty() {
            fields.required(&number);
        }
        let kind = match code.as_str() {
            "P" => "passport",
            "V" => "visa",
            _ => "",
        };
        let list = if code == LICENCE { &mut licences } else { &mut traveller.documents };
        list.extend(document(fields, kind, &number, &[&country], &expires));
    }
    if traveller.documents.iter().all(|it| it.kind == "visa") {
        fields.fault(if traveller.is_crew { DOCUMENTS[0] } else { DOCUMENTS[2] }, "a travel document is missing");
    }
    traveller.documents.append(&mut licences);
    traveller.residence = fields.text("ResidenceCntry");
    let address =
        ["StreetAddr", "City", "State", "PostalCode"].map(|name| fields.text(&format!("AddressWhileInUS/{name}")));
    traveller.address = joined(&address, ", ");
}
