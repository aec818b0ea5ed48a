//! The elements of whole barcodes.

use std::collections::BTreeSet;

use aamva::{Flaw, Issuer};

use crate::{barcode, layouts, read};

const PLAIN: &str = "DAQK1234567;DCSOAKES;DACHARRIET;DBB03141979;DBA03142031;DBC2";

fn with(old: &str, new: &str) -> aamva::Card {
    read(&barcode(636_045, 9, "DL", &PLAIN.replace(old, new)))
}

#[test]
fn every_version_gives_the_holder_and_nothing_else() {
    for text in layouts("OAKES", "HARRIET", "JO") {
        let line = read(&text).condensed().replace("|sex=F", "");
        assert_eq!(
            line,
            "AAMVA|issuer=US-TX|number=K1234567|name=HARRIET JO OAKES|born=1979-03-14|expires=2031-03-14|end"
        );
    }
    for (version, kind) in (0..=12).flat_map(|version| [(version, "DL"), (version, "ID")]) {
        assert_eq!(read(&barcode(636_045, version, kind, PLAIN)), with("", ""), "{version} {kind}");
    }
}

#[test]
fn every_state_province_and_territory_has_its_number() {
    let issuer = |number| read(&barcode(number, 9, "DL", PLAIN)).issuer;
    let all: Vec<Issuer> = (604_426..=604_434).chain(636_000..=636_062).map(|it| issuer(it).unwrap()).collect();
    let states = |country| BTreeSet::from_iter(all.iter().filter(|it| it.country == country).filter_map(|it| it.state));
    assert_eq!((states("USA").len(), states("CAN").len()), (56, 13));
    assert!(all.iter().all(|it| Issuer::from_code(&it.to_string()) == Some(*it)));
    let codes = [636_012, 604_432, 636_014, 636_020, 636_062].map(|it| issuer(it).unwrap().to_string());
    assert_eq!(codes, ["CA-ON", "CA-AB", "US-CA", "US-CO", "US-VI"]);
    assert_eq!((issuer(636_063), Issuer::from_code("US-ON")), (None, None));
    let unlisted = read(&barcode(990_876, 3, "DL", &format!("{PLAIN};DAJAB;DCGCAN")));
    assert_eq!(unlisted.issuer, Issuer::from_code("CAN"), "the address does not tell the issuer");
}

#[test]
fn dates_are_read_in_either_order() {
    for (written, date) in [("20120102", "2012-01-02"), ("12011920", "1920-12-01"), ("02292000", "2000-02-29")] {
        assert_eq!(with("03141979", written).birth_date.unwrap().to_string(), date);
    }
    for written in ["02291900", "14031979", "0314197", "031419790", "NONE"] {
        assert_eq!(with("03141979", written).flaws, [Flaw::BirthDate].into(), "{written}");
    }
    let lasting = with("03142031", "99999999");
    assert!(lasting.expiry.is_none() && lasting.flaws.is_empty());
}

#[test]
fn names_aliases_and_placeholders() {
    let first = |name: &str| read(&barcode(636_025, 1, "DL", &format!("DAA{name};DAQ12;DBB19790314;DBA20310314;DBG2")));
    for name in ["OAKES,HARRIET,JO", "OAKES, HARRIET JO,,JR", "OAKES$HARRIET$JO", "HARRIET JO OAKES"] {
        assert_eq!((first(name).names, first(name).aliases), (vec!["HARRIET JO OAKES".into()], vec![]), "{name}");
    }
    assert_eq!(first("OAKES,HARRIET;DBNLENZ,EVA").aliases, ["EVA LENZ"]);
    assert_eq!(with("DCSOAKES;DACHARRIET", "DCSCÔTÉ,;DCTMARIE,ÈVE").names, ["MARIE ÈVE CÔTÉ"]);
    assert_eq!(with("DCSOAKES", "DABOAKES;DADunavl;DCUJR;DBNNONE"), with("", ""));
    assert_eq!(with("DBC2", "DBNLENZ;DBGEVA").aliases, ["EVA LENZ", "HARRIET LENZ", "EVA OAKES"]);
    let single = with("HARRIET", "NONE");
    assert!(single.names == ["OAKES"] && single.flaws.is_empty());
    assert!(with("DBC2", "DDET").is_truncated && !with("DBC2", "DDEU").is_truncated);
}

#[test]
fn an_enhanced_card_is_known_by_its_subfile_or_its_indicator() {
    assert!(read(&barcode(636_032, 9, "EN", PLAIN)).is_enhanced);
    assert!(with("DBC2", "DDO1").is_enhanced && !with("DBC2", "DDO").is_enhanced);
}

#[test]
fn what_is_missing_or_damaged_is_a_flaw() {
    for (old, new, flaw) in [
        ("K1234567", "NONE", Flaw::Number),
        ("K1234567", "K12?4567", Flaw::Number),
        ("OAKES", "unavl", Flaw::Name),
        ("OAKES", "OAK\u{fffd}S", Flaw::Name),
        (";DACHARRIET", "DACHARRIET", Flaw::Name),
        ("DBA03142031;", "", Flaw::Expiry),
        ("DBC2", "DCSLENZ", Flaw::Several),
    ] {
        assert_eq!(with(old, new).flaws, [flaw].into(), "{new}");
    }
    let whole = barcode(636_045, 9, "DL", "DBB03141979;DBA03142031;DCSOAKES;DACHARRIET;DAQK1234567");
    for text in [whole.clone(), whole.replace(char::is_control, "")] {
        let end = text.find("567").unwrap();
        assert_eq!(read(&text[..end]).flaws, [Flaw::CutShort].into());
        assert!(read(&text[..end + 3]).flaws.is_empty());
        assert!(read(&text.repeat(2)).flaws.contains(&Flaw::Several));
    }
    assert!(read(&format!("{whole}P<UTOERIKSSON<<ANNA<<<<<")).flaws.contains(&Flaw::Several));
    assert!(read(&format!("{whole}{}", "8".repeat(1 << 20))).flaws.contains(&Flaw::TooLong));
    assert!(read(read(&whole).condensed().trim_end_matches("|end")).flaws.contains(&Flaw::CutShort));
}

#[test]
fn other_text_is_not_a_barcode() {
    for text in ["", "@", "ANSI 12", "DAVID ADAMS", "I<USAANSI636000<<<<<<<<<<<<<<<\n7408122F1204159USA<<<<<<<<<<<6"] {
        assert_eq!((aamva::read(text), aamva::condense_all(text)), (None, text.to_string()));
    }
}

#[test]
fn bytes_are_decoded() {
    for bytes in [&b"C\xd4T"[..], "\u{feff}CÔT".as_bytes(), b"\xff\xfeC\0\xd4\0T\0", b"\xfe\xff\0C\0\xd4\0T"] {
        assert_eq!(aamva::decode(bytes), "CÔT");
    }
}

#[test]
fn north_carolinas_number_is_read_without_its_first_digit() {
    let card = |header: &str| read(&format!("@\n\x1e\rAAMVA{header}DL00280070DL{}\r", PLAIN.replace(';', "\n")));
    assert_eq!(card("36004001"), read(&barcode(636_004, 1, "DL", PLAIN)));
    assert_eq!((card("36004001").issuer, card("99087601").issuer), (Issuer::from_code("US-NC"), None));
}
