//! The JSON of `manifest check`, for EDIFACT and for tables.

use serde_json::{Value, json};

use super::check::Report;

fn check(text: &str) -> Value {
    json!(Report::read("file", text.as_bytes(), &Default::default()).expect("readable"))
}

fn column(report: &Value, field: &str) -> Value {
    report["travellers"].as_array().expect("a list").iter().map(|traveller| traveller[field].clone()).collect()
}

#[test]
fn check_lists_every_traveller_and_warns_by_segment() {
    let report = check(
        "UNH+1+PAXLST:D:05B'BGM+745'TDT+20+ZZ1'LOC+125+LHR'DTM+189:3003140900'NAD+FL+++LEE:ANN'DTM+329:701301'\
         NAD+FL+++NG:BO'DTM+329:700102'DOC+P+X1'UNT+5+1'",
    );
    assert_eq!((&report["type"], column(&report, "surname")), (&json!("PAXLST"), json!(["LEE", "NG"])));
    assert_eq!(column(&report, "unchecked"), json!([true, false]));
    assert_eq!(column(&report, "missing"), json!([["birth_date", "document"], []]));
    let warnings = report["warnings"].to_string();
    assert!(warnings.contains("UNT counts 5") && warnings.contains("segment 7 (DTM)"), "{warnings}");
}

#[test]
fn faulty_rows_of_a_list_stay_in_it_unchecked() {
    let report = check(
        "Surname;First name;Date of birth;Passport;Ticket;Role\nLee;Ann;1970-01-02;X1234567;T1;Driver\n\
         Ng;Bo;03/04/1980;X2345678;T1;\nOz;Cy;1990-01-02;5.3E+11;T2;\nPak;Di;soon;X3456789;T3;\n",
    );
    assert_eq!(column(&report, "surname"), json!(["Lee", "Ng", "Oz", "Pak"]));
    assert_eq!(column(&report, "unchecked"), json!([false, true, true, true]));
    assert_eq!(column(&report, "birth_date"), json!(["1970-01-02", null, "1990-01-02", null]));
    assert_eq!(column(&report, "reference"), json!(["T1", null, "T2", "T3"]));
    assert_eq!(report["travellers"][0]["role"], "crew");
    assert!(report["warnings"].to_string().contains("row 3: dob: has several readings"));
}

#[test]
fn a_given_name_alone_is_unchecked_and_an_unknown_country_is_reported() {
    let report = check("surname,first name,nationality\nLee,Ann,Atlantis\n,Bo,CAN\nSukarno,,IDN\n");
    assert_eq!(column(&report, "surname"), json!(["Lee", "", "Sukarno"]));
    assert_eq!(column(&report, "unchecked"), json!([false, true, false]));
    assert!(report["warnings"].to_string().contains("row 2: nationality: is not a known country"));
}

#[test]
fn each_document_column_of_a_list_gives_a_document() {
    let report = check("Family name,Given names,Passport No,Seaman book No\nRoe,Al,X1234567,S7654321\n");
    let documents = &report["travellers"][0]["documents"];
    assert_eq!([&documents[0]["number"], &documents[1]["number"]], ["X1234567", "S7654321"]);
}

#[test]
fn a_list_whose_travellers_could_be_hidden_is_refused() {
    let error = Report::read("file", b"name\nAl\n\"Bo\nCy\nDi\n", &Default::default()).expect_err("refused");
    assert!(error.to_string().contains("row 3: a quote is not closed"), "{error}");
}
