//! The Coast Guard's electronic notice of arrival or departure, schema 3.5.

use crate::fields::{Fields, joined, short};
use crate::person::{Identity, document};
use crate::read::Layout;
use crate::{Document, Journey, Kind, Traveller};

pub const LAYOUT: Layout = Layout {
    kind: Kind::Enoad,
    containers: &["NOTICE", "CREW_LIST", "NONCREW_LIST"],
    sections: &["NOTICE_DETAILS", "VOYAGE", "VESSEL", "ARRIVE_DEPART"],
    id: Some("NOTICE_DETAILS/NOTICE_ID"),
    crew: "CREW",
    passenger: "NONCREW",
    identity: Identity {
        surname: "LAST_NAME",
        first_name: "FIRST_NAME",
        middle_name: "MIDDLE_NAME",
        birth_date: "BIRTH_DT",
        sex: "GENDER",
        nationality: &["NATIONALITY_CODE", "NATIONALITY"],
    },
    other_fields: &[
        "POSITION",
        "COUNTRY_RESIDENCE",
        "ID_",
        "SECONDARY_",
        "PRIMARY_CONTACT",
        "EMBARK_",
        "DEBARK_",
        "CABIN_NUMBER",
        "US_ADDRESS_",
        "VISA_",
        "PASSENGER_RECORD_LOCATOR",
        "LONGSHOREMAN_",
    ],
    journey,
    details,
};

/// The first of several fields that names a place.
fn place(fields: &mut Fields, parent: &str, names: &[&str]) -> String {
    let paths = Vec::from_iter(names.iter().map(|name| format!("{parent}{name}")));
    short(&fields.any(&Vec::from_iter(paths.iter().map(String::as_str))))
}

/// The departure is only a day, so that an update of any time stays on the same journey.
fn journey(fields: &mut Fields, warnings: &mut Vec<String>) -> Journey {
    const TYPE: &str = "NOTICE_DETAILS/NOTICE_TYPE";
    const TRANSACTION: &str = "NOTICE_DETAILS/NOTICE_TRANSACTION_TYPE";
    const LEFT_ON: &str = "ARRIVE_DEPART/LAST_PORT/DEPARTURE_DT";
    const ARRIVES_ON: &str = "ARRIVE_DEPART/ARRIVE/ARRIVE_DT";
    const IN_US: &[&str] = &["PORT_OR_PLACE", "CITY"];
    const ABROAD: &[&str] = &["NAME", "PLACE", "CODE", "COUNTRY"];

    if !["INITIAL", "UPDATE"].contains(&fields.required(TRANSACTION).to_uppercase().as_str()) {
        fields.fault(TRANSACTION, "must be Initial or Update");
    }
    let mut journey = Journey {
        mode: "sea".into(),
        carrier: short(&fields.text("VESSEL/ID_NUM")),
        number: short(&fields.required("VESSEL/NAME")),
        ..Journey::default()
    };
    match fields.required(TYPE).to_uppercase().as_str() {
        "ARRIVAL" => {
            journey.origin = place(fields, "ARRIVE_DEPART/LAST_PORT/LAST_PORT_", ABROAD);
            journey.destination = place(fields, "ARRIVE_DEPART/ARRIVE/", IN_US);
            journey.arrival = fields.moment(ARRIVES_ON, "ARRIVE_DEPART/ARRIVE/ARRIVE_TIME", warnings);
            journey.departure = fields.date(LEFT_ON);
            if journey.departure.is_empty() {
                journey.departure = fields.required_date(ARRIVES_ON);
                warnings.push(format!("{LEFT_ON}: is missing, so the day of arrival identifies the journey"));
            }
        }
        "DEPARTURE" => {
            journey.origin = place(fields, "ARRIVE_DEPART/DEPART/", IN_US);
            journey.destination = place(fields, "ARRIVE_DEPART/NEXT_PORT/NEXT_PORT_", ABROAD);
            journey.departure = fields.required_date("ARRIVE_DEPART/DEPART/DEPART_DT");
            journey.arrival =
                fields.moment("ARRIVE_DEPART/NEXT_PORT/ARRIVE_DT", "ARRIVE_DEPART/NEXT_PORT/ARRIVE_TIME", warnings);
        }
        _ => fields.fault(TYPE, "must be Arrival or Departure"),
    }
    // Only the voyage number tells a ferry's trips of one day apart. It stays out of `number`, which a lane compares
    // with the vessel's name.
    let voyage = fields.text("VOYAGE/VOYAGE_NUMBER");
    if fields.text("VOYAGE/LESS_THAN_24HR").eq_ignore_ascii_case("Yes") && !voyage.is_empty() {
        journey.origin = short(&joined(&[format!("VOYAGE {voyage}"), journey.origin], ", "));
    }
    journey
}

fn details(fields: &mut Fields, traveller: &mut Traveller) {
    let has_number = !fields.required("ID_NUM").is_empty();
    for prefix in ["ID", "SECONDARY_ID"] {
        let [kind, number, code, country, expires] =
            ["TYPE", "NUM", "COUNTRY_CODE", "COUNTRY", "EXPIRATION_DT"].map(|name| format!("{prefix}_{name}"));
        let is_passport = ["PASSPORT NUMBER", "PASSPORT"].contains(&fields.text(&kind).to_uppercase().as_str());
        let kind = if is_passport { "passport" } else { "" };
        traveller.documents.extend(document(fields, kind, &number, &[&code, &country], &expires));
    }
    if has_number && traveller.documents.is_empty() {
        fields.fault("ID_NUM", "is a placeholder");
    }
    let number = fields.text("VISA_FOIL_NUMBER");
    if !number.is_empty() {
        traveller.documents.push(Document { kind: "visa", number, country: "USA".into(), ..Document::default() });
    }
    traveller.residence = fields.any(&["COUNTRY_RESIDENCE_CODE", "COUNTRY_RESIDENCE"]);
    traveller.locator = fields.text("PASSENGER_RECORD_LOCATOR").to_uppercase();
    traveller.cabin = fields.text("CABIN_NUMBER");
    [traveller.embarkation, traveller.debarkation] =
        ["EMBARK_", "DEBARK_"].map(|prefix| place(fields, prefix, &["PORT_NAME", "PLACE", "PORT_CODE", "COUNTRY"]));
    let address = [
        fields.text("US_ADDRESS_STREET"),
        fields.text("US_ADDRESS_CITY"),
        fields.any(&["US_ADDRESS_STATE_ABBR", "US_ADDRESS_STATE"]),
        fields.text("US_ADDRESS_ZIP"),
    ];
    traveller.address = joined(&address, ", ");
}
