//! Validation of subject records, including the field that each error names.

use proptest::collection::vec;
use proptest::option::of;
use proptest::prelude::*;
use proptest::sample::select;

use super::codes::{COLOURS, Codes, EYES, HAIR, RACES, SKIN};
use super::*;
use crate::base::codec;
use crate::base::date::{BirthDate, PartialDate};
use crate::base::ids::{AgencyId, UserId};
use crate::base::limits::{NAMES_MAX, NARRATIVE_CHARS_MAX};
use crate::identity::fields::{NameKind, Sex};

/// 15 January 2027.
const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

type Change = fn(&mut SubjectRecord);

fn named(full: String) -> Name {
    Name { kind: NameKind::Primary, full, family: None, given: None, original: None }
}

fn day(text: &str) -> PartialDate {
    text.parse().expect("a date")
}

fn person() -> Details {
    Details::Person(Person::default())
}

fn document(kind: DocumentKind, number: &str) -> Document {
    Document { kind, number: number.into(), country: None, state: None }
}

fn registration(kind: RegistrationKind, number: &str) -> Registration {
    Registration { kind, number: number.into() }
}

fn violation(text: &str) -> Violation {
    let (code, date, text) = ("19 USC 1497".into(), day("2026-11-27"), text.into());
    Violation { code, date, place: Some("2404".into()), text, agency: AgencyId::new("CBP").expect("a code") }
}

fn narrative(author: &str, text: &str) -> Narrative {
    Narrative { date: day("2026-11-27"), author: UserId::new(author).expect("a code"), text: text.into() }
}

fn record(details: Details) -> SubjectRecord {
    SubjectRecord { names: vec![named("Ivan Petrov".into())], ..SubjectRecord::new(details) }
}

fn line() -> impl Strategy<Value = Option<String>> {
    of("[A-Za-z0-9][A-Za-z0-9 ]{0,20}")
}

fn code(codes: &'static Codes) -> impl Strategy<Value = Option<String>> {
    of(select(codes).prop_map(|(code, _)| code.to_string()))
}

fn dates() -> impl Strategy<Value = PartialDate> {
    (1900i16..=2026, 1u8..=12, 1u8..=28)
        .prop_map(|(year, month, day)| PartialDate::new(year, Some(month), Some(day)).expect("a date"))
}

fn details() -> impl Strategy<Value = Details> {
    let looks = (code(RACES), code(EYES), code(HAIR), code(SKIN), vec(select(Caution::ALL), 0..=3));
    let born = (of(select(Sex::ALL)), vec(dates().prop_map(BirthDate::exact), 0..3), vec("[A-Z][a-z]{1,9}", 0..3));
    let person = (looks, born).prop_map(|((race, eyes, hair, skin, cautions), (sex, birth_dates, birth_places))| {
        let (height, weight, marks) = (Some("510".into()), Some("165".into()), vec!["TAT R ARM".into()]);
        Details::Person(Person {
            sex,
            birth_dates,
            birth_places,
            race,
            height,
            weight,
            eyes,
            hair,
            skin,
            marks,
            cautions,
        })
    });
    let business = (line(), vec("[A-Z][a-z]{1,9}", 0..3));
    let business = business.prop_map(|(kind, officers)| Details::Business(Business { kind, officers }));
    let vehicle = (of(1900u16..=2028), line(), code(COLOURS));
    let vehicle =
        vehicle.prop_map(|(year, make, colour)| Details::Vehicle(Vehicle { year, make, colour, ..Vehicle::default() }));
    let vessel = (of(1u32..), line());
    let vessel = vessel.prop_map(|(gross_tonnage, next_port)| {
        Details::Vessel(Vessel { gross_tonnage, next_port, ..Vessel::default() })
    });
    let aircraft = (line(), line());
    let aircraft = aircraft
        .prop_map(|(base_airport, owner)| Details::Aircraft(Aircraft { base_airport, owner, ..Aircraft::default() }));
    prop_oneof![person, business, vehicle, vessel, aircraft]
}

fn records() -> impl Strategy<Value = SubjectRecord> {
    let conduct_texts = (vec(".*[a-z].*", 0..3), vec("[a-z]{1,40}", 0..3));
    (vec("[A-Z][a-z]{1,12}", 1..4), details(), conduct_texts, line()).prop_map(
        |(names, details, (violation_texts, words), remarks)| {
            let plain = |text: &String| text.chars().filter(|c| !c.is_control()).collect::<String>();
            let violations = violation_texts.iter().map(|text| violation(&plain(text))).collect();
            let narratives = words.iter().map(|text| narrative("officer", text)).collect();
            let names = names.into_iter().map(named).collect();
            SubjectRecord { names, violations, narratives, remarks, ..SubjectRecord::new(details) }
        },
    )
}

proptest! {
    #[test]
    fn a_valid_subject_record_round_trips(record in records()) {
        prop_assert_eq!(record.validate(NOW), Ok(()));
        let bytes = codec::encode(&record).expect("encodes");
        prop_assert_eq!(codec::decode::<SubjectRecord>(&bytes).expect("decodes"), record);
    }

    #[test]
    fn a_field_over_its_limit_is_refused_by_name(mut record in records(), (field, change) in select(OVER_LIMIT)) {
        change(&mut record);
        prop_assert_eq!(record.validate(NOW).expect_err(field).field, field);
    }
}

/// Changes that each push one field past its limit, regardless of the rest of the record.
const OVER_LIMIT: &[(&str, Change)] = &[
    ("names", |it| it.names = vec![it.names[0].clone(); NAMES_MAX + 1]),
    ("names[0].full", |it| it.names[0].full = "x".repeat(NAME_CHARS_MAX + 1)),
    ("countries", |it| {
        it.countries = vec![Country { role: CountryRole::Residence, code: "DEU".into() }; IDENTIFIERS_MAX + 1];
    }),
    ("documents", |it| it.documents = vec![document(DocumentKind::Passport, "X1"); IDENTIFIERS_MAX + 1]),
    ("documents[0].number", |it| {
        it.documents = vec![document(DocumentKind::Passport, &"1".repeat(NUMBER_CHARS_MAX + 1))];
    }),
    ("plates[0].number", |it| {
        it.plates = vec![Plate { number: "1".repeat(NUMBER_CHARS_MAX + 1), jurisdiction: None }];
    }),
    ("registrations[0].number", |it| {
        it.registrations = vec![registration(RegistrationKind::SerialNumber, &"1".repeat(NUMBER_CHARS_MAX + 1))];
    }),
    ("licences[0].number", |it| {
        it.details = person();
        let number = "1".repeat(NUMBER_CHARS_MAX + 1);
        it.licences = vec![DriverLicence { number, jurisdiction: None, expires: None }];
    }),
    ("addresses[0].city", |it| {
        it.details = person();
        it.addresses = vec![Address { city: Some("x".repeat(NAME_CHARS_MAX + 1)), ..Address::default() }];
    }),
    ("phones[0]", |it| {
        it.details = person();
        it.phones = vec!["1".repeat(NUMBER_CHARS_MAX + 1)];
    }),
    ("emails", |it| {
        it.details = person();
        it.emails = vec!["a@b".into(); IDENTIFIERS_MAX + 1];
    }),
    ("person.birth_places[0]", |it| {
        let birth_places = vec!["x".repeat(NAME_CHARS_MAX + 1)];
        it.details = Details::Person(Person { birth_places, ..Person::default() });
    }),
    ("person.marks", |it| {
        let marks = vec!["SC CHIN".into(); IDENTIFIERS_MAX + 1];
        it.details = Details::Person(Person { marks, ..Person::default() });
    }),
    ("business.officers[0]", |it| {
        let officers = vec!["x".repeat(NAME_CHARS_MAX + 1)];
        it.details = Details::Business(Business { officers, ..Business::default() });
    }),
    ("vehicle.make", |it| {
        let make = Some("x".repeat(NAME_CHARS_MAX + 1));
        it.details = Details::Vehicle(Vehicle { make, ..Vehicle::default() });
    }),
    ("vessel.next_port", |it| {
        let next_port = Some("x".repeat(NAME_CHARS_MAX + 1));
        it.details = Details::Vessel(Vessel { next_port, ..Vessel::default() });
    }),
    ("aircraft.operator", |it| {
        let operator = Some("x".repeat(NAME_CHARS_MAX + 1));
        it.details = Details::Aircraft(Aircraft { operator, ..Aircraft::default() });
    }),
    ("violations", |it| it.violations = vec![violation("v"); VIOLATIONS_MAX + 1]),
    ("violations[0].text", |it| it.violations = vec![violation(&"x".repeat(NARRATIVE_CHARS_MAX + 1))]),
    ("narratives", |it| it.narratives = vec![narrative("officer", "n"); NARRATIVES_MAX + 1]),
    // Each narrative is within its own limit; only the total is not.
    ("narratives", |it| {
        let each = narrative("officer", &"x".repeat(NARRATIVE_CHARS_MAX));
        it.narratives = vec![each; NARRATED_CHARS_MAX / NARRATIVE_CHARS_MAX + 1];
    }),
    ("remarks", |it| it.remarks = Some("x".repeat(REMARKS_CHARS_MAX + 1))),
];

#[test]
fn missing_contradictory_unknown_and_future_values_are_refused_by_field_and_rule() {
    let person_with = |change: fn(&mut Person)| {
        let mut person = Person::default();
        change(&mut person);
        record(Details::Person(person))
    };
    let changed = |details: Details, change: Change| {
        let mut record = record(details);
        change(&mut record);
        record
    };
    let vessel = || Details::Vessel(Vessel::default());
    let vehicle = |vehicle: Vehicle| record(Details::Vehicle(vehicle));
    for (wrong, expected) in [
        (SubjectRecord::new(person()), "names: a subject record needs a name"),
        (person_with(|it| it.eyes = Some("BLUE".into())), "person.eyes: unknown code; use one of BLK"),
        (person_with(|it| it.height = Some("1.80".into())), "person.height: must be feet and inches"),
        (person_with(|it| it.weight = Some("80".into())), "person.weight: must be pounds"),
        (person_with(|it| it.marks = vec!["arm".into()]), "person.marks[0]: must be a code"),
        (
            person_with(|it| it.birth_dates = vec!["2026/2040".parse().expect("a range")]),
            "person.birth_dates[0]: is in the future",
        ),
        (vehicle(Vehicle { year: Some(2029), ..Vehicle::default() }), "vehicle.year: is in the future"),
        (vehicle(Vehicle { year: Some(27), ..Vehicle::default() }), "vehicle.year: must be a year from 1885 on"),
        (vehicle(Vehicle { colour: Some("GREENISH".into()), ..Vehicle::default() }), "vehicle.colour: unknown code"),
        (
            changed(vessel(), |it| it.documents = vec![document(DocumentKind::Passport, "X1")]),
            "documents: is not allowed for a subject of class vessel",
        ),
        (
            changed(vessel(), |it| it.registrations = vec![registration(RegistrationKind::Vin, "X1")]),
            "registrations[0].kind: is not allowed for",
        ),
        (
            changed(person(), |it| it.countries = vec![Country { role: CountryRole::Flag, code: "PAN".into() }]),
            "countries[0].role: is not allowed for",
        ),
        (
            changed(person(), |it| it.countries = vec![Country { role: CountryRole::Birth, code: "ATL".into() }]),
            "countries[0].code: is not a known country",
        ),
        (
            changed(person(), |it| it.documents = vec![document(DocumentKind::DriverLicence, "D1")]),
            "documents[0].kind: belongs under licences",
        ),
        (changed(person(), |it| it.addresses = vec![Address::default()]), "addresses[0].street: an address needs"),
        (
            changed(person(), |it| {
                it.violations = vec![Violation { date: day("2027-01-17"), ..violation("v") }];
            }),
            "violations[0].date: is in the future",
        ),
        (changed(person(), |it| it.narratives = vec![narrative("officer", " ")]), "narratives[0].text: is empty"),
    ] {
        let error = wrong.validate(NOW).expect_err(expected).to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn wrong_vehicle_and_vessel_check_digits_only_warn() {
    let warned = |details: Details, kind, number: &str| {
        let record = SubjectRecord { registrations: vec![registration(kind, number)], ..record(details) };
        assert_eq!(record.validate(NOW), Ok(()), "{number}");
        record.warnings().into_iter().map(|warning| warning.field).collect::<Vec<_>>()
    };
    let vehicle = || Details::Vehicle(Vehicle::default());
    let vessel = || Details::Vessel(Vessel::default());
    assert!(warned(vehicle(), RegistrationKind::Vin, "1M8GDM9AXKP042788").is_empty());
    assert_eq!(warned(vehicle(), RegistrationKind::Vin, "1M8GDM9A1KP042788"), ["registrations[0].number"]);
    for number in ["9319466", "8814275"] {
        assert!(warned(vessel(), RegistrationKind::Imo, number).is_empty());
    }
    assert_eq!(warned(vessel(), RegistrationKind::Imo, "9319467"), ["registrations[0].number"]);
}

#[test]
fn f7_narratives_are_append_only_and_attributed_to_their_writer() {
    let writer = UserId::new("jones").expect("a code");
    let before = [narrative("smith", "one"), narrative("jones", "two")];
    let check = |now: &[Narrative]| check_narratives(now, &before, &writer).map_err(|error| error.field);
    let [one, two] = before.clone();
    let three = narrative("jones", "three");
    assert_eq!(check(&before), Ok(()));
    assert_eq!(check(&[one.clone(), two.clone(), three.clone()]), Ok(()));
    for (now, field) in [
        (vec![], "narratives[0]"),
        (vec![one.clone()], "narratives[1]"),
        (vec![two.clone(), one.clone()], "narratives[0]"),
        (vec![one.clone(), narrative("jones", "otherwise")], "narratives[1]"),
        (vec![three, one.clone(), two.clone()], "narratives[0]"),
        (vec![one, two, narrative("smith", "his words")], "narratives[2].author"),
    ] {
        assert_eq!(check(&now), Err(field.to_string()));
    }
}

#[test]
fn a_record_is_found_by_each_number_and_has_a_display_name() {
    let mut one = record(person());
    one.documents = vec![document(DocumentKind::FbiNumber, "123456AA1")];
    one.licences = vec![DriverLicence { number: "D-123 4567".into(), jurisdiction: Some("CA".into()), expires: None }];
    let keys = one.number_keys();
    assert!(keys.windows(2).all(|pair| pair[0] < pair[1]), "{keys:?}");
    for number in ["123456AA1", "D1234567"] {
        assert!(keys.iter().any(|key| key.text == number), "{number}: {keys:?}");
    }
    assert_eq!(one.display_name(), "Ivan Petrov");
    let plates = vec![Plate { number: "AB 12".into(), jurisdiction: None }];
    let nameless = SubjectRecord { plates, ..SubjectRecord::new(Details::Vehicle(Vehicle::default())) };
    assert_eq!((nameless.validate(NOW), nameless.display_name()), (Ok(()), "AB 12"));
}

/// T27: no printed form of a record contains an SSN.
#[test]
fn t27_an_ssn_is_not_printed() {
    let mut one = record(person());
    one.documents = vec![document(DocumentKind::SocialSecurity, "123-45-6789")];
    assert_eq!(one.validate(NOW), Ok(()));
    let printed = format!("{one:?}");
    assert!(!printed.contains("123-45") && printed.contains("***-**-6789"), "{printed}");
}
