//! What is read from clean, unusual and faulty messages.

use super::*;

fn refusal(text: &str) -> String {
    arrivals::read(text.as_bytes()).expect_err("refused").to_string()
}

fn journey(text: &str) -> String {
    let it = read(text).journey;
    [it.mode, it.carrier, it.number, it.origin, it.destination, it.departure, it.arrival].join("|")
}

fn persons(text: &str) -> Vec<String> {
    let line = |it: Traveller| {
        let documents =
            it.documents.iter().map(|it| format!("{} {} {} {}", it.kind, it.number, it.country, it.expires));
        let role = String::from(if it.is_crew { "crew" } else { "passenger" });
        let identity = [role, it.surname, it.given_names, it.birth_date, it.sex, it.nationality];
        Vec::from_iter(identity.into_iter().chain(documents).chain(it.problems)).join("|")
    };
    read(text).travellers.into_iter().map(line).collect()
}

#[test]
fn a_notice_of_arrival_is_read() {
    assert_eq!(journey(ENOAD), "sea|9000003|QUIET HERON|NASSAU|MIAMI|2030-03-13|2030-03-14T18:30");
    let expected = [
        "crew|Thornquist|Maren Elise|1971-06-02|F|CA|passport HK204817 CA 2039-05-31",
        "crew|Vaskovic|Dorian|1984-11-23|M|RS|passport S70455193 RS 2039-05-31|visa K4410276 USA ",
        "passenger|O'Halloran|Tobias|1990-02-17|M|US|passport 583920174 US 2039-05-31",
    ];
    assert_eq!(persons(ENOAD), expected);
    let Notice { kind, action, travellers, warnings, .. } = read(ENOAD);
    assert_eq!((kind, action, warnings), (Kind::Enoad, Action::List, vec![]));
    let Traveller { locator, cabin, embarkation, debarkation, address, .. } = &travellers[2];
    let expected = ["QH7K2P", "A12", "NASSAU", "MIAMI", "12 Sample Street, Miami, Florida, 33101"];
    assert_eq!([locator, cabin, embarkation, debarkation, address], expected);
}

#[test]
fn a_vessels_journey_does_not_depend_on_its_times() {
    let later = ENOAD.replace("Initial", "Update").replace("2030-03-14", "2030-03-15").replace("18:30", "02:00");
    assert_eq!(journey(&later), "sea|9000003|QUIET HERON|NASSAU|MIAMI|2030-03-13|2030-03-15T02:00");
    let leaving = ENOAD.replace(">Arrival<", ">Departure<");
    assert_eq!(journey(&leaving), "sea|9000003|QUIET HERON|MIAMI|KINGSTON|2030-03-16|2030-03-18T07:15");
    assert_eq!(read(&ENOAD.replace("24HR>No", "24HR>Yes")).journey.origin, "VOYAGE 41, NASSAU");

    let undated = read(&ENOAD.replace(element(ENOAD, "DEPARTURE_DT"), ""));
    assert_eq!((undated.journey.departure.as_str(), undated.warnings.len()), ("2030-03-14", 1));
    for time in ["06:30 PM", "25:00:00", "1830", "18300"] {
        let untimed = read(&ENOAD.replace("18:30:00", time));
        assert_eq!((untimed.journey.arrival.as_str(), untimed.warnings.len()), ("2030-03-14", 1), "{time}");
    }
}

#[test]
fn a_private_flight_is_read_in_both_directions() {
    for text in [EAPIS, &EAPIS.replace("Inbound", "Outbound")] {
        assert_eq!(journey(text), "air||N000ZZ|CYOW|KBUF|2030-03-14T09:00|2030-03-14T10:40");
        assert!(read(text).warnings.is_empty());
    }
    let expected = [
        "crew|Pellerin|Odile Ruth|1968-09-30|F|USA|passport 548201937 USA 2039-05-31| 3301942 USA 2039-05-31",
        "passenger|Achterberg|Willem|1979-01-12|M|CAN|passport HP771035 CAN 2039-05-31",
    ];
    assert_eq!(persons(EAPIS), expected);
    let only_licensed = read(&EAPIS.replace(element(EAPIS, "CrewDocument2"), ""));
    assert_eq!(only_licensed.travellers[0].problems, ["person 1: CrewDocument1: a travel document is missing"]);
}

#[test]
fn ordinary_variants_give_the_clean_files_result() {
    for sample in [ENOAD, EAPIS, CANCELLATION] {
        let sample = sample.replace("Tobias", "Tob\u{ed}as").replace("Odile", "Od\u{ed}le");
        let (declaration, body) = sample.split_once('\n').expect("a declaration");
        let prefixed = body.replace('<', "<my:").replace("<my:/", "</my:").replace("<my:!", "<!");
        let lower = |part: &str| part.split_once('>').map(|(tag, text)| format!("<{}>{text}", tag.to_lowercase()));
        let texts = [
            format!("\u{feff}{sample}"),
            sample.replace('\n', "\r\n"),
            sample.replace('\n', ""),
            sample.replace("</", " \n</"),
            sample.replace("-17<", "-17-05:00<").replace("-30<", "-30T00:00:00<").replace("Male", "MALE"),
            format!("{declaration}<?mso-application progid=\"InfoPath.Document\"?>{prefixed}"),
            body.split('<').filter_map(lower).collect(),
        ];
        let utf16 = format!("\u{feff}{sample}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let latin1 = sample.replace("UTF-8", "ISO-8859-1").chars().map(|it| it as u8).collect();
        for (index, variant) in texts.map(String::into_bytes).into_iter().chain([utf16, latin1]).enumerate() {
            assert_eq!(arrivals::read(&variant), Ok(read(&sample)), "variant {index}");
        }
    }
}

#[test]
fn a_person_in_doubt_is_kept_with_a_problem() {
    let cases = [
        ("1984-11-23", "11/23/1984", "BIRTH_DT: is not a date"),
        ("1984-11-23", "1984-02-30", "BIRTH_DT: is not a date"),
        ("1984-11-23", "", "BIRTH_DT: is missing"),
        ("Vaskovic", "", "LAST_NAME: is missing"),
        ("Vaskovic", "T.B.A.", "LAST_NAME: is a placeholder"),
        ("Vaskovic", "Va?kovi?", "LAST_NAME: has a character that was lost"),
        ("Vaskovic", "Vas<b>k</b>ovic", "LAST_NAME: holds elements"),
        ("Vaskovic", "Smith</LAST_NAME><LAST_NAME>Vaskovic", "LAST_NAME: is given twice"),
        ("Dorian", &"a".repeat(151), "FIRST_NAME: is too long"),
        ("S70455193", " ", "ID_NUM: is missing"),
        ("S70455193", "n/a", "ID_NUM: is a placeholder"),
        ("S70455193", "000000", "ID_NUM: is a placeholder"),
        ("Dorian", "Unknown", "FIRST_NAME: is a placeholder"),
        ("1984-11-23", "0001-01-01", "BIRTH_DT: is a placeholder"),
        ("1984-11-23", "1900-01-01", "BIRTH_DT: is a placeholder"),
        ("Vaskovic", "Mu\u{c3}\u{b1}oz", "LAST_NAME: has a character that was lost"),
    ];
    for (old, new, problem) in cases {
        let travellers = read(&ENOAD.replace(old, new)).travellers;
        assert_eq!(Vec::from_iter(travellers.iter().map(|it| it.problems.len())), [0, 1, 0], "{new}");
        assert!(travellers[1].problems[0].starts_with(&format!("person 2: {problem}")), "{travellers:?}");
    }
}

#[test]
fn the_second_of_two_merged_persons_is_another_name() {
    assert!(read(ENOAD).travellers.iter().all(|it| it.other_names.is_empty()));
    let second = "Vaskovic</LAST_NAME><FIRST_NAME>Dorian</FIRST_NAME><FIRST_NAME>Ann</FIRST_NAME><LAST_NAME>Smith";
    let merged = read(&ENOAD.replace("Vaskovic", second)).travellers.remove(1);
    assert!(merged.surname == "Vaskovic" && !merged.problems.is_empty());
    assert!(merged.other_names.contains(&"Ann Smith".to_string()), "{merged:?}");
}

#[test]
fn a_wrong_name_or_nesting_hides_nobody() {
    let passenger = element(ENOAD, "NONCREW");
    let nested = ENOAD.replace(passenger, "").replacen("</CREW>", &format!("{passenger}</CREW>"), 1);
    for text in [ENOAD.replace("NONCREW_LIST", "PASSENGERS"), ENOAD.replace("NONCREW", "GUEST"), nested] {
        let travellers = read(&text).travellers;
        assert!(travellers.len() == 3 && travellers.iter().any(|it| it.surname == "O'Halloran"), "{text}");
    }
    assert!(!read(&ENOAD.replace(passenger, "<PERSON>Al Bo</PERSON>")).travellers[2].problems.is_empty());
    assert_eq!(read(&ENOAD.replace(passenger, "<NONCREW><LAST_NAME/></NONCREW>")).travellers.len(), 3);
    assert!(!read(&ENOAD.replace(passenger, "<NONCREW LAST_NAME='Bo'/>")).travellers[2].problems.is_empty());
    for loose in ["Bo, Al", &xml::escaped(passenger), &format!("<![CDATA[{passenger}]]>")] {
        assert!(refusal(&ENOAD.replace(passenger, loose)).ends_with("text outside its entries"), "{loose}");
    }
    let warnings = read(&ENOAD.replace("MIDDLE_NAME", "ALIAS")).warnings;
    assert_eq!(warnings, ["ALIAS: is no field of a person, and was not read"]);
}

#[test]
fn an_unreadable_message_names_field_and_cause() {
    let cases = [
        (ENOAD.replace("Quiet Heron", ""), "VESSEL/NAME: is missing"),
        (ENOAD.replace("Initial", "Cancel"), "NOTICE_TRANSACTION_TYPE: must be Initial or Update"),
        (ENOAD.replace(">Arrival<", ">Visit<"), "NOTICE_TYPE: must be Arrival or Departure"),
        (ENOAD.replace("2030-03-13", "13.3.2030"), "LAST_PORT/DEPARTURE_DT: is not a date"),
        (ENOAD.replace("<CARGO>\n", "<VESSEL/><CARGO>"), "VESSEL: is given twice"),
        (ENOAD.replace("<CREW>", "").replace("</CREW>", ""), "LAST_NAME: is outside any CREW or NONCREW"),
        (ENOAD.replace("</NOTICE>", ""), "cut short"),
        (ENOAD.repeat(2), "a second document"),
        (ENOAD.replace("<NOTICE>", "<!DOCTYPE NOTICE [<!ENTITY a \"b\">]><NOTICE>"), "declares entities"),
        (EAPIS.replace(element(EAPIS, "FlightManifest"), ""), "Crew: is missing"),
        (EAPIS.replace("InboundItinerary", "Route"), "Transaction/Itinerary: needs either"),
        (EAPIS.replace("2030-03-14", ""), "LocalDepartureDate: is missing"),
        ("<Other/>".into(), "root element: must be"),
        (CANCELLATION.replace("travellers", "journey"), "Scope: must be"),
        (CANCELLATION.replace("Traveller>", "Traveler>").replace("travellers", "journey"), "may hold only"),
        (CANCELLATION.replace("1990-02-17", ""), "Traveller 1: BirthDate: is missing"),
    ];
    for (text, cause) in cases {
        assert!(refusal(&text).contains(cause), "{cause}: {}", refusal(&text));
    }
}

#[test]
fn the_journey_of_an_acknowledgement_can_be_cancelled() {
    assert_eq!((read(CANCELLATION).action, read(CANCELLATION).travellers.len()), (Action::Cancel, 1));
    for notice in [read(ENOAD), read(EAPIS)] {
        let journey = element(&acknowledgement(&notice), "Journey").to_string();
        let cancelled = read(&format!("<Cancellation><Scope>journey</Scope>{journey}</Cancellation>"));
        let expected = arrivals::Journey { destination: String::new(), arrival: String::new(), ..notice.journey };
        assert_eq!((cancelled.action, cancelled.journey), (Action::CancelJourney, expected));
    }
}

#[test]
fn six_thousand_persons_fit_and_the_limits_hold() {
    let passenger = element(ENOAD, "NONCREW");
    // With all optional fields and deep indentation, a person takes up to 3 kB.
    let large = ENOAD.replace(passenger, &format!("{passenger:3000}").repeat(5_998));
    assert_eq!(read(&large).travellers.len(), 6_000);
    let many = ENOAD.replace(passenger, &"<NONCREW>x</NONCREW>".repeat(9_999));
    assert!(refusal(&many).ends_with("send it in parts"));
    assert!(refusal(&" ".repeat(arrivals::BYTES_MAX + 1)).contains("larger than 24 MiB"));
}
