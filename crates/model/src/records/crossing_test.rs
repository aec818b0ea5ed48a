//! Tests that crossings are found by traveller, document and vehicle, and by nothing else.

use super::*;

fn crossing() -> Crossing {
    Crossing {
        encounter: RequestId([1; 16]),
        place: 1,
        port: PortId::new("2404").expect("a code"),
        lane: "4".into(),
        direction: Direction::Inbound,
        mode: Mode::Land,
        name: Some("Anna Maria ERIKSSON".into()),
        birth_date: "1974-08-12".parse().ok(),
        nationality: Some("SWE".into()),
        document: Some(DocumentUsed { number: "L898902C3".into(), kind: Some("passport".into()), country: None }),
        plate: Some("TX:ABC1234".into()),
        conveyance: None,
        disposition: "admitted".into(),
        class_of_admission: Some("B2".into()),
        referral: None,
        comment: None,
    }
}

fn born(text: &str) -> BirthDate {
    text.parse().expect("a date")
}

/// Whether a crossing shares a lookup key with the filter and matches it.
fn finds(wanted: &Wanted, crossing: &Crossing) -> bool {
    let ways = crossing.ways();
    wanted.ways().iter().any(|way| ways.contains(way)) && wanted.is(crossing)
}

#[test]
fn a_crossing_is_found_by_document_person_plate_port_and_encounter() {
    let person = |name: &str, date: &str| Wanted { person: Some((name.into(), born(date))), ..Wanted::default() };
    let document = |number: &str| Wanted { document: Some(number.into()), ..Wanted::default() };
    let plate = |number: &str| Wanted { plate: Some(number.into()), ..Wanted::default() };
    let port = |port: &str| Wanted { port: PortId::new(port).ok(), ..Wanted::default() };
    let encounter = |byte| Wanted { encounter: Some(RequestId([byte; 16])), ..Wanted::default() };
    let found = [
        document("l-898902 c3"),
        person("eriksson, anna maria", "1974-08-12"),
        plate("abc 1234"),
        plate("ABC1234:TX"),
        plate("TX ABC1234"),
        port("2404"),
        encounter(1),
        Wanted { port: PortId::new("2404").ok(), ..document("L898902C3") },
    ];
    for wanted in found {
        assert!(finds(&wanted, &crossing()), "{wanted:?}");
    }
    let others = [
        document("L898902C4"),
        document("L898902CB"),
        person("Anna Eriksson", "1974-08-12"),
        person("Anna Maria Eriksson", "1974"),
        plate("CA:ABC1234"),
        port("2405"),
        encounter(2),
        Wanted { port: PortId::new("2405").ok(), ..document("L898902C3") },
        Wanted { document: Some("X1".into()), ..plate("ABC1234") },
        Wanted::default(),
    ];
    for wanted in others {
        assert!(!finds(&wanted, &crossing()), "{wanted:?}");
    }
}

#[test]
fn r19_primary_only_documents_are_neither_shown_nor_confirmed_elsewhere() {
    let with = |kind: &str| {
        let document = DocumentUsed { number: "E1234567".into(), kind: Some(kind.into()), country: Some("USA".into()) };
        Crossing { document: Some(document), ..crossing() }
    };
    let filter = Wanted { document: Some("E1234567".into()), ..Wanted::default() };
    for kind in TravelDocumentKind::ALL.iter().map(|kind| kind.code()) {
        let shown = with(kind).without_enhanced_document();
        assert_eq!((filter.is(&shown), shown.document.is_some()), (!is_enhanced(kind), !is_enhanced(kind)), "{kind}");
        assert!(filter.is(&with(kind)), "at primary");
        assert_eq!(shown.name, crossing().name, "the crossing itself is shown");
    }
    assert!(is_enhanced("enhanced-licence") && is_enhanced("tribal-card") && !is_enhanced("passport"));
}

#[test]
fn crossing_errors_name_the_field() {
    assert_eq!(crossing().validate(), Ok(()));
    for (wrong, field) in [
        (Crossing { lane: String::new(), ..crossing() }, "lane"),
        (Crossing { lane: "lane 4".into(), ..crossing() }, "lane"),
        (Crossing { disposition: "x".repeat(100), ..crossing() }, "disposition"),
        (Crossing { plate: Some("--".into()), ..crossing() }, "plate"),
        (Crossing { conveyance: Some("UA\u{7}1".into()), ..crossing() }, "conveyance"),
        (Crossing { comment: Some("x".repeat(COMMENT_CHARS_MAX + 1)), ..crossing() }, "comment"),
        (Crossing { referral: Some("customs".into()), ..crossing() }, "referral"),
        (Crossing { disposition: "refused".into(), ..crossing() }, "class_of_admission"),
    ] {
        assert_eq!(wrong.validate().expect_err(field).field, field);
    }
}

#[test]
fn a_crossing_round_trips() {
    let bytes = crate::base::codec::encode(&crossing()).expect("encodes");
    assert_eq!(crate::base::codec::decode::<Crossing>(&bytes), Ok(crossing()));
}
