//! Conversions between subject record messages and model types.

use model::base::date::PartialDate;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, RecordId, UserId};
use model::base::time::UnixMillis;
use model::identity::country;
use model::identity::ssn;
use model::records::lookout::SubjectKind;
use model::records::subject::{
    Address, Aircraft, Business, Cargo, Caution, Details, Discrepancy, DriverLicence, Narrative, Person, SubjectRecord,
    Vehicle, Vessel, Violation,
};

use super::{
    birth_dates_from, code_of, countries_from, countries_to, documents_from, documents_shown, names_from, names_to,
    optional, plates_from, plates_to, registrations_from, registrations_to, sex_from, text_of,
};
use crate::v1;

/// The author and time of a write, which are the defaults for violations and narratives.
#[derive(Debug, Clone)]
pub struct Writer {
    pub user: UserId,
    pub agency: AgencyId,
    /// When the request was made; the same for every attempt.
    pub written: UnixMillis,
    /// The current time. Later dates are in the future.
    pub now: UnixMillis,
}

impl Writer {
    fn date(&self, text: &str) -> Result<PartialDate, Invalid> {
        match text.trim() {
            "" => self.written.day().ok_or_else(|| Invalid::new("date", "is missing".into())),
            text => text.parse().map_err(|error: Invalid| Invalid::new("date", error.reason)),
        }
    }
}

/// Normalises an alphabetic code.
fn coded_text(text: String) -> Option<String> {
    optional(text.trim().to_uppercase())
}

/// Converts a known country name to its code.
fn country_from(text: String) -> String {
    country::code_of(&text).map_or(text, str::to_string)
}

fn number_from<T>(number: u32, field: &str) -> Result<Option<T>, Invalid>
where
    T: TryFrom<u32>,
{
    match number {
        0 => Ok(None),
        number => T::try_from(number).map(Some).map_err(|_| Invalid::new(field, "is too large".into())),
    }
}

fn each<A, B>(field: &str, all: Vec<A>, from: impl Fn(A) -> Result<B, Invalid>) -> Result<Vec<B>, Invalid> {
    let one = |(at, one): (usize, A)| from(one).map_err(|error| error.within(&format!("{field}[{at}]")));
    all.into_iter().enumerate().map(one).collect()
}

/// Converts and validates a subject record.
pub fn subject_from(message: v1::Subject, writer: &Writer) -> Result<SubjectRecord, Invalid> {
    let v1::Subject {
        subject,
        names,
        countries,
        documents,
        plates,
        registrations,
        licences,
        addresses,
        phones,
        emails,
        person,
        business,
        vehicle,
        vessel,
        aircraft,
        cargo,
        violations,
        narratives,
        remarks,
    } = message;
    let subject = coded!(SubjectKind, "subject", subject)?;
    for (class, is_present) in [
        (SubjectKind::Person, person.is_some()),
        (SubjectKind::Business, business.is_some()),
        (SubjectKind::Vehicle, vehicle.is_some()),
        (SubjectKind::Vessel, vessel.is_some()),
        (SubjectKind::Aircraft, aircraft.is_some()),
        (SubjectKind::Cargo, cargo.is_some()),
    ] {
        if is_present && class != subject {
            return Err(Invalid::new(class.code(), format!("is not allowed for a subject of class {subject}")));
        }
    }
    let details = match subject {
        SubjectKind::Person => person_from(person.unwrap_or_default()).map(Details::Person),
        SubjectKind::Business => Ok(Details::Business(business_from(business.unwrap_or_default()))),
        SubjectKind::Vehicle => vehicle_from(vehicle.unwrap_or_default()).map(Details::Vehicle),
        SubjectKind::Vessel => vessel_from(vessel.unwrap_or_default()).map(Details::Vessel),
        SubjectKind::Aircraft => Ok(Details::Aircraft(aircraft_from(aircraft.unwrap_or_default()))),
        SubjectKind::Cargo => Ok(Details::Cargo(cargo_from(cargo.unwrap_or_default()))),
    };
    let mut countries = countries_from(countries)?;
    countries.iter_mut().for_each(|country| country.code = country_from(std::mem::take(&mut country.code)));
    let mut documents = documents_from(documents)?;
    documents.iter_mut().for_each(|document| document.country = document.country.take().map(country_from));
    let record = SubjectRecord {
        names: names_from(names)?,
        countries,
        documents,
        plates: plates_from(plates),
        registrations: registrations_from(registrations)?,
        licences: each("licences", licences, licence_from)?,
        addresses: addresses.into_iter().map(address_from).collect(),
        phones,
        emails,
        details: details.map_err(|error| error.within(subject.code()))?,
        violations: each("violations", violations, |violation| violation_from(violation, writer))?,
        narratives: each("narratives", narratives, |narrative| narrative_from(narrative, writer))?,
        remarks: optional(remarks),
    };
    record.validate(writer.now)?;
    Ok(record)
}

fn person_from(message: v1::PersonDetails) -> Result<Person, Invalid> {
    let v1::PersonDetails { sex, birth_dates, birth_places, race, height, weight, eyes, hair, skin, marks, cautions } =
        message;
    let caution = |(at, text): (usize, String)| coded!(Caution, format!("cautions[{at}]"), text);
    Ok(Person {
        sex: sex_from(sex)?,
        birth_dates: birth_dates_from(birth_dates)?,
        birth_places,
        race: coded_text(race),
        height: optional(height),
        weight: optional(weight),
        eyes: coded_text(eyes),
        hair: coded_text(hair),
        skin: coded_text(skin),
        marks: marks.into_iter().map(|mark| mark.trim().to_uppercase()).collect(),
        cautions: cautions.into_iter().enumerate().map(caution).collect::<Result<_, _>>()?,
    })
}

fn business_from(message: v1::BusinessDetails) -> Business {
    let v1::BusinessDetails { kind, officers } = message;
    Business { kind: optional(kind), officers }
}

fn vehicle_from(message: v1::VehicleDetails) -> Result<Vehicle, Invalid> {
    let v1::VehicleDetails { year, make, model, style, colour, owner, plate_year, plate_kind } = message;
    Ok(Vehicle {
        year: number_from(year, "year")?,
        make: optional(make),
        model: optional(model),
        style: optional(style),
        colour: coded_text(colour),
        owner: optional(owner),
        plate_year: number_from(plate_year, "plate_year")?,
        plate_kind: optional(plate_kind),
    })
}

fn vessel_from(message: v1::VesselDetails) -> Result<Vessel, Invalid> {
    let v1::VesselDetails { hull_kind, hull_colour, gross_tonnage, previous_port, last_port, next_port } = message;
    Ok(Vessel {
        hull_kind: optional(hull_kind),
        hull_colour: optional(hull_colour),
        gross_tonnage: number_from(gross_tonnage, "gross_tonnage")?,
        previous_port: optional(previous_port),
        last_port: optional(last_port),
        next_port: optional(next_port),
    })
}

fn cargo_from(v1::CargoDetails { goods, shipper, consignee }: v1::CargoDetails) -> Cargo {
    Cargo { goods: optional(goods), shipper: optional(shipper), consignee: optional(consignee) }
}

fn aircraft_from(message: v1::AircraftDetails) -> Aircraft {
    let v1::AircraftDetails { make, model, fuselage_colour, wing_colour, base_airport, owner, operator } = message;
    Aircraft {
        make: optional(make),
        model: optional(model),
        fuselage_colour: optional(fuselage_colour),
        wing_colour: optional(wing_colour),
        base_airport: optional(base_airport),
        owner: optional(owner),
        operator: optional(operator),
    }
}

fn licence_from(message: v1::DriverLicence) -> Result<DriverLicence, Invalid> {
    let v1::DriverLicence { number, jurisdiction, expires } = message;
    let date = |text: String| text.parse::<PartialDate>().map_err(|error| Invalid::new("expires", error.reason));
    let expires = optional(expires).map(date).transpose()?;
    Ok(DriverLicence { number, jurisdiction: optional(jurisdiction), expires })
}

fn address_from(message: v1::PostalAddress) -> Address {
    let v1::PostalAddress { street, city, region, postal_code, country } = message;
    Address {
        street: optional(street),
        city: optional(city),
        region: optional(region),
        postal_code: optional(postal_code),
        country: optional(country).map(country_from),
    }
}

fn violation_from(message: v1::Violation, writer: &Writer) -> Result<Violation, Invalid> {
    let v1::Violation { code, date, place, text, agency } = message;
    let agency = optional(agency).map_or_else(|| Ok(writer.agency.clone()), |agency| AgencyId::new(&agency))?;
    Ok(Violation { code, date: writer.date(&date)?, place: optional(place), text, agency })
}

fn narrative_from(message: v1::Narrative, writer: &Writer) -> Result<Narrative, Invalid> {
    let v1::Narrative { date, author, text } = message;
    let author = optional(author).map_or_else(|| Ok(writer.user.clone()), |author| UserId::new(&author));
    let author = author.map_err(|error| Invalid::new("author", error.reason))?;
    Ok(Narrative { date: writer.date(&date)?, author, text })
}

/// A subject record for display, with only the last four digits of Social Security numbers.
pub fn subject_shown(record: &SubjectRecord) -> v1::Subject {
    // No `..`, so that a new field must be handled here.
    let SubjectRecord {
        names,
        countries,
        documents,
        plates,
        registrations,
        licences,
        addresses,
        phones,
        emails,
        details,
        violations,
        narratives,
        remarks,
    } = record;
    let mut message = v1::Subject {
        subject: details.subject().to_string(),
        names: names_to(names),
        countries: countries_to(countries),
        documents: documents_shown(documents),
        plates: plates_to(plates),
        registrations: registrations_to(registrations),
        licences: licences.iter().map(licence_to).collect(),
        addresses: addresses.iter().map(address_to).collect(),
        phones: phones.clone(),
        emails: emails.clone(),
        violations: violations.iter().map(violation_to).collect(),
        narratives: narratives.iter().map(narrative_to).collect(),
        remarks: text_of(remarks),
        ..Default::default()
    };
    match details {
        Details::Person(person) => message.person = Some(person_to(person)),
        Details::Business(business) => message.business = Some(business_to(business)),
        Details::Vehicle(vehicle) => message.vehicle = Some(vehicle_to(vehicle)),
        Details::Vessel(vessel) => message.vessel = Some(vessel_to(vessel)),
        Details::Aircraft(aircraft) => message.aircraft = Some(aircraft_to(aircraft)),
        Details::Cargo(cargo) => message.cargo = Some(cargo_to(cargo)),
    }
    message
}

fn person_to(person: &Person) -> v1::PersonDetails {
    let Person { sex, birth_dates, birth_places, race, height, weight, eyes, hair, skin, marks, cautions } = person;
    v1::PersonDetails {
        sex: code_of(*sex),
        birth_dates: birth_dates.iter().map(ToString::to_string).collect(),
        birth_places: birth_places.clone(),
        race: text_of(race),
        height: text_of(height),
        weight: text_of(weight),
        eyes: text_of(eyes),
        hair: text_of(hair),
        skin: text_of(skin),
        marks: marks.clone(),
        cautions: cautions.iter().map(ToString::to_string).collect(),
    }
}

fn business_to(business: &Business) -> v1::BusinessDetails {
    let Business { kind, officers } = business;
    v1::BusinessDetails { kind: text_of(kind), officers: officers.clone() }
}

fn vehicle_to(vehicle: &Vehicle) -> v1::VehicleDetails {
    let Vehicle { year, make, model, style, colour, owner, plate_year, plate_kind } = vehicle;
    v1::VehicleDetails {
        year: year.map_or(0, u32::from),
        make: text_of(make),
        model: text_of(model),
        style: text_of(style),
        colour: text_of(colour),
        owner: text_of(owner),
        plate_year: plate_year.map_or(0, u32::from),
        plate_kind: text_of(plate_kind),
    }
}

fn vessel_to(vessel: &Vessel) -> v1::VesselDetails {
    let Vessel { hull_kind, hull_colour, gross_tonnage, previous_port, last_port, next_port } = vessel;
    v1::VesselDetails {
        hull_kind: text_of(hull_kind),
        hull_colour: text_of(hull_colour),
        gross_tonnage: gross_tonnage.unwrap_or_default(),
        previous_port: text_of(previous_port),
        last_port: text_of(last_port),
        next_port: text_of(next_port),
    }
}

fn cargo_to(Cargo { goods, shipper, consignee }: &Cargo) -> v1::CargoDetails {
    v1::CargoDetails { goods: text_of(goods), shipper: text_of(shipper), consignee: text_of(consignee) }
}

fn aircraft_to(aircraft: &Aircraft) -> v1::AircraftDetails {
    let Aircraft { make, model, fuselage_colour, wing_colour, base_airport, owner, operator } = aircraft;
    v1::AircraftDetails {
        make: text_of(make),
        model: text_of(model),
        fuselage_colour: text_of(fuselage_colour),
        wing_colour: text_of(wing_colour),
        base_airport: text_of(base_airport),
        owner: text_of(owner),
        operator: text_of(operator),
    }
}

fn licence_to(licence: &DriverLicence) -> v1::DriverLicence {
    let DriverLicence { number, jurisdiction, expires } = licence;
    v1::DriverLicence { number: number.clone(), jurisdiction: text_of(jurisdiction), expires: code_of(*expires) }
}

fn address_to(address: &Address) -> v1::PostalAddress {
    let Address { street, city, region, postal_code, country } = address;
    v1::PostalAddress {
        street: text_of(street),
        city: text_of(city),
        region: text_of(region),
        postal_code: text_of(postal_code),
        country: text_of(country),
    }
}

fn violation_to(violation: &Violation) -> v1::Violation {
    let Violation { code, date, place, text, agency } = violation;
    let (date, agency) = (date.to_string(), agency.to_string());
    v1::Violation { code: code.clone(), date, place: text_of(place), text: text.clone(), agency }
}

fn narrative_to(narrative: &Narrative) -> v1::Narrative {
    let Narrative { date, author, text } = narrative;
    v1::Narrative { date: date.to_string(), author: author.to_string(), text: text.clone() }
}

/// Converts and validates a note on a record; `name` is the name of the record's subject.
pub fn discrepancy_from(
    message: &v1::NoteDiscrepancyRequest,
    record: RecordId,
    name: &str,
    agency: &AgencyId,
) -> Result<Discrepancy, Invalid> {
    let v1::NoteDiscrepancyRequest { request_id: _, id: _, version, field, on_record, seen } = message;
    let note = Discrepancy {
        record,
        version: *version,
        name: name.to_string(),
        field: field.trim().to_string(),
        on_record: optional(on_record.trim().to_string()),
        seen: seen.trim().to_string(),
        agency: agency.clone(),
    };
    note.validate()?;
    Ok(note)
}

/// A note as it is shown, without who made it and when.
pub fn discrepancy_shown(note: &Discrepancy) -> v1::DiscrepancyNote {
    // No `..`, so that a new field must be handled here.
    let Discrepancy { record, version, name, field, on_record, seen, agency } = note;
    v1::DiscrepancyNote {
        record: record.to_string(),
        version: *version,
        name: name.clone(),
        field: field.clone(),
        on_record: ssn::guarded_text(on_record.as_deref().unwrap_or_default()),
        seen: ssn::guarded_text(seen),
        agency: agency.to_string(),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writer() -> Writer {
        let now = UnixMillis::read("now", "2026-11-27T12:00:00Z").expect("a time");
        let (user, agency) = (UserId::new("officer").expect("a code"), AgencyId::new("CBP").expect("a code"));
        Writer { user, agency, written: now, now }
    }

    fn subject_of_kind(subject: &str) -> v1::Subject {
        let names = vec![v1::Name { kind: "primary".into(), full: "Ivan Petrov".into(), ..Default::default() }];
        v1::Subject { subject: subject.into(), names, ..Default::default() }
    }

    #[test]
    fn a_displayed_record_round_trips() {
        let person = v1::PersonDetails {
            sex: "male".into(),
            birth_dates: vec!["circa 1970".into()],
            eyes: "bro".into(),
            height: "510".into(),
            marks: vec!["tat r arm".into()],
            cautions: vec!["escape-risk".into()],
            ..Default::default()
        };
        let vehicle = v1::VehicleDetails { year: 2020, colour: "blu/whi".into(), ..Default::default() };
        let vessel = v1::VesselDetails { gross_tonnage: 90_000, next_port: "USMIA".into(), ..Default::default() };
        let aircraft = v1::AircraftDetails { operator: "Nobody's Air".into(), ..Default::default() };
        let business = v1::BusinessDetails { officers: vec!["Anna Eriksson, director".into()], ..Default::default() };
        let licence = v1::DriverLicence { number: "D1".into(), jurisdiction: "CA".into(), expires: "2030".into() };
        let address = v1::PostalAddress { city: "Kyiv".into(), country: "Ukraine".into(), ..Default::default() };
        let violation = v1::Violation { code: "19 USC 1497".into(), text: "undeclared".into(), ..Default::default() };
        let narrative = v1::Narrative { text: "He was calm.".into(), ..Default::default() };
        for message in [
            v1::Subject {
                person: Some(person),
                licences: vec![licence],
                addresses: vec![address],
                violations: vec![violation],
                narratives: vec![narrative],
                ..subject_of_kind("person")
            },
            v1::Subject { business: Some(business), ..subject_of_kind("business") },
            v1::Subject { vehicle: Some(vehicle), ..subject_of_kind("vehicle") },
            v1::Subject { vessel: Some(vessel), ..subject_of_kind("vessel") },
            v1::Subject { aircraft: Some(aircraft), ..subject_of_kind("aircraft") },
            subject_of_kind("person"),
        ] {
            let record = subject_from(message, &writer()).expect("valid");
            let shown = subject_shown(&record);
            assert_eq!(subject_from(shown, &writer()), Ok(record));
        }
    }

    #[test]
    fn omitted_fields_default_to_the_writer_and_the_request_date() {
        let violation = v1::Violation { code: "c".into(), text: "t".into(), ..Default::default() };
        let narrative = v1::Narrative { text: "t".into(), ..Default::default() };
        let message =
            v1::Subject { violations: vec![violation], narratives: vec![narrative], ..subject_of_kind("person") };
        let record = subject_from(message, &writer()).expect("valid");
        let (violation, narrative) = (&record.violations[0], &record.narratives[0]);
        assert_eq!((violation.agency.as_str(), violation.date.to_string().as_str()), ("CBP", "2026-11-27"));
        assert_eq!((narrative.author.as_str(), narrative.date), ("officer", violation.date));
    }

    #[test]
    fn errors_name_their_field() {
        let person = |person: v1::PersonDetails| v1::Subject { person: Some(person), ..subject_of_kind("person") };
        for (message, expected) in [
            (subject_of_kind("ghost"), "subject: unknown code; use one of person"),
            (
                v1::Subject { subject: "vessel".into(), ..person(Default::default()) },
                "person: is not allowed for a subject of class vessel",
            ),
            (
                person(v1::PersonDetails { cautions: vec!["biohazard".into()], ..Default::default() }),
                "person.cautions[0]: unknown code",
            ),
            (
                person(v1::PersonDetails { birth_dates: vec!["1970-13".into()], ..Default::default() }),
                "person.birth_dates[0].date: month 13",
            ),
            (
                v1::Subject {
                    vehicle: Some(v1::VehicleDetails { year: 70_000, ..Default::default() }),
                    ..subject_of_kind("vehicle")
                },
                "vehicle.year: is too large",
            ),
            (
                v1::Subject {
                    violations: vec![v1::Violation { date: "yesterday".into(), ..Default::default() }],
                    ..subject_of_kind("person")
                },
                "violations[0].date: expected YYYY",
            ),
            (
                v1::Subject {
                    narratives: vec![v1::Narrative { author: "no one".into(), ..Default::default() }],
                    ..subject_of_kind("person")
                },
                "narratives[0].author:",
            ),
        ] {
            let error = subject_from(message, &writer()).expect_err(expected).to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
