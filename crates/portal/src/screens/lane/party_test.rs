//! Tests of reading the scan box.

use serde_json::json;

use super::*;

const PASSPORT: &str = "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F3504152<<<<<<<<<<<<<<04";
const CARD: &str = "I<UTOD231458907<<<<<<<<<<<<<<<\n7408122F1204159UTO<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<";

fn read(text: &str) -> Result<Party, Error> {
    let party = Party::parse(text)?;
    party.validate().map(|()| party)
}

#[test]
fn lines_are_grouped_into_documents_and_a_second_scan_adds_nobody() {
    let joined = CARD.replace('\n', "");
    let text = format!("{CARD}\n{PASSPORT}\n\n{joined}\nAnn Lee; 1970\nplate A1\n{PASSPORT}\nplate B2");
    let party = read(&text).expect("valid");
    assert_eq!(party.travellers.iter().map(|it| &it.mrz).collect::<Vec<_>>(), [CARD, PASSPORT, &joined, ""]);
    assert_eq!((&*party.travellers[3].birth_date, &*party.plate), ("1970", "A1; B2"));
}

#[test]
fn the_frame_of_a_reader_is_not_a_traveller() {
    let framed =
        format!("START\nOCR Line 1: {}\nOCR Line 3:\nEND\n\u{2}{CARD}\u{3}", PASSPORT.replace('\n', "\nOCR Line 2: "));
    let party = read(&framed).expect("valid");
    assert_eq!(party.travellers.iter().map(|it| &it.mrz).collect::<Vec<_>>(), [PASSPORT, CARD]);
    assert!(read("START").is_err() && read("@").is_err());
}

#[test]
fn a_redress_number_belongs_to_the_traveller_before_it_and_hides_nobody() {
    let party = read(&format!("{PASSPORT}\nredress: ?!\nredress smith\n{PASSPORT}")).expect("valid");
    let found: Vec<_> = party.travellers.iter().map(|it| (&*it.name, &*it.redress_number)).collect();
    assert_eq!(found, [("", "?!"), ("redress smith", "")]);
    let typed_first = read(&format!("redress: 7KQ2\n{PASSPORT}")).expect("valid");
    assert_eq!(typed_first.travellers[0].redress_number, "7KQ2");
}

#[test]
fn input_that_would_not_be_screened_as_meant_is_refused() {
    for text in ["", "ABC123", &PASSPORT[..44], &CARD[..61], "conveyance A\nconveyance B", &"a b".repeat(CHARS_MAX)] {
        assert!(read(text).is_err(), "{text}");
    }
}

#[test]
fn a_correction_belongs_to_the_scan_before_it_and_keeps_the_zone() {
    let party = read(&format!("{PASSPORT}\n{CARD}\n{PASSPORT}\ncorrection: ; 21 Aug 1974")).expect("valid");
    let found: Vec<_> = party.travellers.iter().map(|it| (&*it.mrz, &*it.birth_date)).collect();
    assert_eq!(found, [(PASSPORT, "1974-08-21"), (CARD, "")]);
    for before in ["", "Ann Lee", &PASSPORT[..44], &format!("{PASSPORT}\nplate A1")] {
        assert!(Party::parse(&format!("{before}\ncorrection: Bo Ek")).is_err(), "{before}");
    }
    assert!(read(&format!("{PASSPORT}\ncorrection: X1234567")).is_err());
}

#[test]
fn a_date_is_rewritten_only_if_it_means_one_day() {
    let party = read("Ann Lee; 14/03/1988\nBo Ek; 03/04/1988\nCy Oh; soon").expect("valid");
    let dates: Vec<_> = party.travellers.iter().map(|it| &*it.birth_date).collect();
    assert_eq!(dates, ["1988-03-14", "03/04/1988", "soon"]);
}

#[test]
fn the_lines_of_the_rows_read_as_the_same_party() {
    let text = format!(
        "plate A1\n{PASSPORT}\ncorrection: Ann Ek; ; NOR\nredress: 7KQ2\nplate Smith;\n{CARD}\n; ; ; X1; X2\n\
         Bo Ek; 03/04/1988\nconveyance QZ 1\nplate B2"
    );
    let party = read(&text).expect("valid");
    let lines = party.travellers.iter().map(Traveller::lines).collect::<String>() + &party.vehicle_lines();
    assert_eq!(json!(read(&lines).expect("valid")), json!(party));
    assert_eq!(party.travellers.len(), 5);
}

#[test]
fn a_visa_and_files_belong_to_the_traveller_before_them() {
    let text =
        format!("{PASSPORT}\nBo Ek;\nvisa: V<A< B<\nCy Oh;\n{PASSPORT}\ncorrection: ; 1975\nredress: 7\nfiles: a1");
    let party = read(&text).expect("valid");
    let found: Vec<_> = party.travellers.iter().map(|it| (&*it.visa, &*it.files)).collect();
    assert_eq!(found, [("", "a1"), ("V<A<B<", ""), ("", "")]);
    assert_eq!(party.travellers[1].lines(), "Bo Ek;\nvisa: V<A<B<\n");
    for before in ["", &PASSPORT[..44], "Bo Ek;\nplate A1", "Bo Ek;\nfiles: b2", "Bo Ek;\nfiles: a1\nCy Oh;"] {
        assert!(Party::parse(&format!("{before}\nfiles: a1")).is_err(), "{before}");
    }
    assert!(Party::parse("Bo Ek;\nvisa: V1\nvisa: V2").is_err());
}

#[test]
fn a_scanned_visa_joins_its_holder_and_nobody_else() {
    let visa = "V<USAERIKSSON<<ANNA<MARIA<<<<<<<<<<<\nL8988901C4SWE7408122F3504152<<<<<<<<";
    let line = joined(visa);
    for text in [format!("{PASSPORT}\nBo Ek;\n{visa}\n{visa}"), format!("{visa}\nBo Ek;\n{PASSPORT}\n{visa}")] {
        let party = read(&text).expect("valid");
        let found: Vec<_> = party.travellers.iter().map(|it| (&*it.mrz, &*it.visa)).collect();
        assert_eq!(found, [(PASSPORT, &*line), ("", "")]);
    }
    let (of_twin, misread) = (visa.replace("ANNA", "ELSA"), visa.replace("1C4", "1C5").replace("4152", "4153"));
    for text in [
        format!("{PASSPORT}\n{of_twin}"),
        format!("{PASSPORT}\n{misread}"),
        format!("{PASSPORT}\nvisa: V1\n{visa}"),
        format!("{visa}\ncorrection: Bo Ek\n{PASSPORT}"),
    ] {
        assert_eq!(read(&text).expect("valid").travellers.len(), 2, "{text}");
    }
}

#[test]
fn a_barcode_is_one_traveller_in_one_line_and_hides_nobody() {
    let barcode =
        "@\n\u{1e}\nANSI 636045090001DL00310080DLDAQWDL7X1234\nDCSOAKES\nDACHARRIET\nDBB03141979\nDBA03142099\nDBC2";
    let party = read(&format!("{barcode}\nDANIEL OAKES; 1977\n{PASSPORT}\n{barcode}")).expect("valid");
    assert_eq!(party.travellers.iter().map(|it| &*it.name).collect::<Vec<_>>(), ["", "DANIEL OAKES", ""]);
    let lines = party.travellers[0].lines();
    assert!(lines.lines().count() == 1 && lines.contains("WDL7X1234"), "{lines}");
    assert_eq!(read(&lines).expect("valid").travellers[0].mrz, party.travellers[0].mrz);
}

#[test]
fn a_party_has_a_limit() {
    assert!(read(&"Ann Lee\n".repeat(TRAVELLERS_MAX)).is_ok());
    assert!(Party::parse(&"Ann Lee\n".repeat(TRAVELLERS_MAX + 1)).is_err());
}
