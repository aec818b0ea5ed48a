//! Tests of every published format, on invented parties.

use std::path::Path;

use serde_json::json;

use super::test_support::*;
use crate::Format::{self, *};
use crate::format::detect;

#[test]
fn every_format_carries_the_identifiers() {
    for (format, name) in FIXTURES {
        assert_eq!(with_file(fixture(name), detect).expect("recognised"), format);
        let list = read(format, &fixture_path(name)).expect("reads");
        assert!(list.rejections.is_empty() && list.warnings.is_empty(), "{name}: {list:?}");
        let [person, ship] = &list.entries[..] else { panic!("{name}: {list:?}") };
        assert_facts(
            person,
            "person|male|primary Ilo VARNEK|alias Ило Варнек|born 1970-04-03|passport K1002003|address PAN",
        );
        assert_facts(ship, "primary GREY PLOVER|imo 9074729");
        let (of_person, of_ship) = match format {
            OfacSdn | OfacXml | FtmJsonl => {
                ("weak-alias Heron|nationality KEN|issuer KEN", "vessel|call-sign QXZW|flag PAN")
            }
            OfacAdvancedXml => {
                ("weak-alias Heron|nationality KEN|issuer KEN|invalid|born circa 1971", "vessel|call-sign QXZW")
            }
            EuXml | EuCsv => ("weak-alias Heron|citizenship KEN|issuer KEN|lost|born circa 1971/1973", "business"),
            UsCslCsv => ("nationality KEN|issuer KEN|national-id 4005006", "vessel|call-sign QXZW|flag PAN"),
            SenzingJsonl => ("weak-alias Heron|nationality KEN|issuer KEN", "vessel"),
            _ => ("weak-alias Heron|nationality KEN|born 1971|national-id 4005006", "vessel"),
        };
        assert_facts(person, of_person);
        assert_facts(ship, of_ship);
    }
}

#[test]
fn a_file_cut_short_is_an_error() {
    for (format, name) in &FIXTURES[1..] {
        let text = fixture(name).into_bytes();
        // A cut between two rows leaves a valid file.
        for at in
            (1..text.len() - 1).step_by(13).filter(|at| name.ends_with("xml") || !text[at - 1..=*at].contains(&b'\n'))
        {
            let is_noticed = with_file(&text[..at], |path| {
                let Ok(mut list) = crate::open(*format, path) else { return true };
                list.by_ref().any(|item| item.is_err()) || list.findings().incomplete.is_some()
            });
            assert!(is_noticed, "{name} cut at {at}");
        }
    }
    for (format, text, cause) in [
        (OfacXml, fixture("ofac-classic.xml").replace("Count>2", "Count>3"), "Record_Count is 3"),
        (OfacAdvancedXml, fixture("ofac-advanced.xml").replace("ProfileID=\"8", "ProfileID=\"9"), "a party is missing"),
    ] {
        assert!(with_file(text, |path| read(format, path)).expect_err("refused").to_string().contains(cause));
    }
}

#[test]
fn a_bad_date_gives_a_warning_and_keeps_the_party() {
    for (format, name) in &FIXTURES[1..] {
        let list = read_text(*format, &fixture(name).replace("1970", "19yy"));
        assert_facts(&list.entries[0], "primary Ilo VARNEK|passport K1002003");
        assert!(list.entries[0].content.remarks.as_ref().is_some_and(|text| text.contains("19yy")), "{name}");
        let [warning] = &list.warnings[..] else { panic!("{name}: {list:?}") };
        assert!(warning.starts_with("list: row ") && warning.contains("date of birth") && !warning.contains("19yy"));
    }
}

#[test]
fn names_and_numbers_beyond_the_limits_go_to_further_lookouts() {
    let many = |prefix: &str| Vec::from_iter((0..300).map(|n| format!("{prefix}{n}")));
    let properties = json!({
        "name": ["Ilo Varnek", "???"], "abbreviation": many("W"), "alias": many("A b c d e"), "idNumber": many("N"),
        "passportNumber": ["K1002003"], "programId": many("PROGRAMME"), "notes": ["n".repeat(9_000)],
    });
    let list =
        read_text(FtmJsonl, &json!({"id": "x".repeat(80), "schema": "Person", "properties": properties}).to_string());
    assert_facts(&list.entries[0], "primary Ilo Varnek|alias A b c d e200|passport K1002003");
    let lookouts = || list.entries.iter().map(|entry| &entry.content);
    assert!(lookouts().all(|lookout| lookout.names[0].full == "Ilo Varnek"));
    assert_eq!(lookouts().map(|lookout| lookout.names.len() - 1).sum::<usize>(), 600);
    assert_eq!(lookouts().map(|lookout| lookout.documents.len()).sum::<usize>(), 301);
    assert_eq!(list.entries[1].reference, format!("{}~2", list.entries[0].reference));
    for cause in ["are imported as", "limit of 128", "malformed", "remarks: shortened"] {
        assert!(list.warnings.iter().any(|warning| warning.contains(cause)), "{cause}: {:?}", list.warnings);
    }
}

#[test]
fn bad_rows_are_rejected_and_the_others_read() {
    for (format, name) in FIXTURES[1..].iter().filter(|(_, name)| !name.ends_with("xml")) {
        let text = fixture(name) + "broken\n";
        let list = read_text(*format, &text);
        assert_eq!((list.entries.len(), list.rejections[0].row), (2, text.lines().count() as u64), "{name}");
    }
}

#[test]
fn ftm_reads_embedded_documents_and_reports_what_it_leaves_out() {
    let passport = json!({"id": "d", "schema": "Passport", "properties": {"holder": ["gone"], "number": ["K77"]}});
    let person = json!({"id": "p", "schema": "Person",
        "properties": {"firstName": ["Ilo"], "lastName": ["Varnek"], "identification": [passport]}});
    let list = read_text(FtmJsonl, &format!("{person}\n{passport}\n{}\n", json!({"id": "f", "schema": "Family"})));
    assert_facts(&list.entries[0], "primary Ilo Varnek|passport K77");
    assert!(list.warnings[0].contains("row 2: documents") && list.warnings[1].contains("row 3: relationships"));
}

#[test]
fn senzing_keeps_both_readings_of_a_date_and_no_ssn_in_the_remarks() {
    let record = json!({"NAME_FULL": "Ilo Varnek", "DATE_OF_BIRTH": "3/4/1970", "SSN_NUMBER": "SSN 123456789"});
    let list = read_text(SenzingJsonl, &record.to_string());
    assert_facts(&list.entries[0], "born 1970-03-04|born 1970-04-03|social-security 123456789");
    assert_eq!(list.entries[0].content.remarks, None);
}

#[test]
fn un_prose_gives_names_dates_and_passports() {
    let list = read_text(UnXml, &fixture("un-prose.xml"));
    assert_facts(&list.entries[0], "alias Odo Brask|alias Одо Браск|alias Teo Marn|alias Theo Marn|alias Ren Olvik");
    assert_facts(&list.entries[0], "passport 400500600|passport B0100200|passport 700800900|born 1948|born 1958-02-22");
}

#[test]
fn altered_values_are_not_taken_at_face_value() {
    let altered = |format, name, from, to| read_text(format, &fixture(name).replace(from, to));
    assert_facts(&altered(UsCslCsv, "us-csl.csv", "04-03", "04-01").entries[0], "born 1970-04-01|born 1970-04");
    assert_facts(&altered(EuCsv, "eu.csv", "1970-04-03", "4/3/1970").entries[0], "born 1970-04-03|born 1970-03-04");
    assert!(altered(UkOfsiCsv, "ofsi.csv", "4005006", "4.01E+06").warnings[0].contains("spreadsheet"));
    assert_eq!(altered(FtmJsonl, "ftm.jsonl", "Vessel", "VESSEL").rejections[0].column.as_deref(), Some("schema"));
}

fn copy_ofac(dir: &Path, names: &[&str]) {
    for (from, to) in OFAC_FILES.iter().zip(names) {
        std::fs::write(dir.join(to), fixture(&format!("ofac/{from}"))).expect("writes");
    }
}

#[test]
fn ofac_files_are_found_from_the_directory_or_the_main_file() {
    for (names, source) in [
        (["SDN.CSV", "ALT.CSV", "add.csv", "SDN_COMMENTS.CSV"], "ofac-sdn"),
        (["cons_prim.csv", "cons_alt.csv", "cons_add.csv", "cons_comments.csv"], "ofac-non-sdn"),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        copy_ofac(dir.path(), &names);
        for path in [dir.path(), &dir.path().join(names[0])] {
            assert_eq!(Auto.source_for(path), source);
            assert_facts(&read(OfacSdn, path).expect("reads").entries[0], "passport K1002003|alias Ило Варнек");
        }
    }
}

#[test]
fn ofac_warns_of_missing_comments_and_of_a_second_list() {
    let dir = tempfile::tempdir().expect("a directory");
    copy_ofac(dir.path(), &OFAC_FILES[..3]);
    copy_ofac(dir.path(), &["cons_prim.csv"]);
    let list = read(OfacSdn, dir.path()).expect("reads");
    assert_eq!(list.entries[0].content.documents, []);
    assert!(list.warnings[0].starts_with("cons_prim.csv: not imported"));
    assert!(list.warnings[1].starts_with("sdn.csv: row 1 (7): remarks: cut off"));
}

#[test]
fn different_lists_get_different_sources() {
    let source = |text: String| with_file(text, |path| Format::Auto.source_for(path));
    for (name, from, to, sources) in [
        ("ofac-classic.xml", "SDGT", "NS-PLC", ["ofac-sdn", "ofac-non-sdn"]),
        ("ofac-advanced.xml", "1550", "91512", ["ofac-sdn", "ofac-non-sdn"]),
        ("ftm.jsonl", "[\"demo\"]", "[\"demo\", \"b\"]", ["ftm-demo-list", "ftm-demo-mixed-list"]),
        ("senzing.jsonl", "DEMO", "OTHER", ["senzing-demo-list", "senzing-other-list"]),
    ] {
        assert_eq!([source(fixture(name)), source(fixture(name).replace(from, to))], sources);
    }
    assert_ne!(FtmJsonl.source_for(Path::new("один.json")), FtmJsonl.source_for(Path::new("два.json")));
}

#[test]
fn other_content_is_a_table_or_is_refused_with_its_cause() {
    for (text, format) in [
        ("Surname;Unique ID\nVarnek;1\n", Csv),
        ("PK\u{3}\u{4}", Csv),
        ("", Csv),
        ("\u{feff}{\"ref\":\"1\"}", Ndjson),
        ("<!-- x --><o:sdnList xmlns:o=\"x\">", OfacXml),
    ] {
        assert_eq!(with_file(text, detect).expect("recognised"), format, "{text}");
    }
    for (text, cause) in [("<!DOCTYPE html><html>", "web page"), ("<other/>", "`other`"), ("[ {}]", "JSON array")] {
        assert!(with_file(text, detect).expect_err("refused").to_string().contains(cause));
    }
    assert!(detect(Path::new("/dev/null")).expect_err("refused").to_string().contains("pipe or a device"));
}

#[test]
fn xml_limits_hold_outside_entries_and_in_attributes() {
    let refusal =
        |inside: &str| with_file(format!("<export>{inside}</export>"), |path| read(EuXml, path)).expect_err("refused");
    assert!(refusal(&"<a>".repeat(100)).to_string().contains("deeper than"));
    assert!(refusal("<sanctionEntity logicalId=\"&x;\"/>").to_string().contains("entity"));
}
