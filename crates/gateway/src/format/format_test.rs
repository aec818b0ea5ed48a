//! Round trips, bad rows, bad messages and schema validation.

use std::process::Command;

use serde_json::{Value, json};

use super::Format::{Csv, Edifact, Json, Niem};
use super::*;

fn samples() -> Vec<InterfaceItem> {
    read(Json, include_str!("samples.json")).items
}

fn read(format: Format, text: &str) -> Decoded {
    format.decode(text.as_bytes()).expect(text)
}

fn write(format: Format, items: &[InterfaceItem]) -> String {
    let interface = Interface { name: "test".into(), partner: "TSA".into(), ..Interface::default() };
    String::from_utf8(format.encode(&interface, items).expect("writes")).expect("is UTF-8")
}

fn contents(items: &[InterfaceItem]) -> Vec<([String; 8], Value)> {
    items.iter().map(|it| (item::values(it), item::data(it).expect("is JSON"))).collect()
}

#[test]
fn every_format_reads_back_what_it_writes() {
    assert_eq!(samples().len(), 5);
    for format in [Json, Csv, Niem] {
        let decoded = read(format, &write(format, &samples()));
        assert_eq!(contents(&decoded.items), contents(&samples()), "{format:?} {:?}", decoded.rejected);
    }
    let other_prefix = write(Niem, &samples()).replace("px:", "").replace("xmlns:px", "xmlns");
    assert_eq!(contents(&read(Niem, &other_prefix).items), contents(&samples()));
}

#[test]
fn no_csv_cell_is_a_formula() {
    assert!(write(Csv, &samples()).contains(",\"'=1+1;'@x\t''-2\r\n'+3, \"\"a\"\" <b> & ]]>\","));
}

#[test]
fn csv_is_read_as_a_spreadsheet_saves_it() {
    let saved =
        b"Reference;data.names.10.full;data.names.2.full;data.notify_on_query;\r\n\r\n007;Zo\xeb; Null ;TRUE;\r\n";
    let decoded = Csv.decode(saved).expect("reads");
    let expected = json!({ "names": [{ "full": "Null" }, { "full": "Zoë" }], "notify_on_query": true });
    assert_eq!((decoded.items[0].reference.as_str(), &decoded.rows[..]), ("007", &[3][..]));
    assert_eq!(item::data(&decoded.items[0]), Ok(expected));
}

/// A message with a row between two good ones.
fn around(format: Format, row: &str) -> String {
    let item = |body| format!("<Item><RecordCategoryText>crossing</RecordCategoryText>{body}</Item>");
    match format {
        Csv => format!("reference,version,data.number,extra\na,1,N1,\n{row}\nz,1,N2,\n"),
        Niem => {
            let items = ["<RecordID>a</RecordID>", row, "<RecordID>z</RecordID>"].map(item).concat();
            format!("<Exchange xmlns='urn:portcullis:exchange:1'>{items}</Exchange>")
        }
        _ => format!("{{\"reference\":\"a\"}}\n{row}\n{{\"reference\":\"z\"}}\n"),
    }
}

#[test]
fn a_bad_row_names_its_field_and_the_rest_goes_on() {
    for (format, row, reason) in [
        (Json, r#"{"version":-1}"#, "row 2: version: must be a whole number"),
        (Json, r#"{"data":[]}"#, "row 2: data: must be a JSON object"),
        (Json, r#"{"na\nme":"x"}"#, "row 2: na me: is not a field"),
        (Json, r#"{"data":{"name":"a","name":"b"}}"#, "row 2: item: duplicate field `name`"),
        (Json, r#"{"reference":"#, "row 2: item: EOF"),
        (Csv, "b,one,N,", "row 3: version: must be a whole number"),
        (Csv, "b,1,1.23E+11,", "row 3: data.number: was rounded"),
        (Csv, "b,1,N,x", "row 3: extra: is not a field"),
        (Csv, "b,1", "row 3: item: has 2 cells"),
        (Csv, "b,1,\"N,\nc,1,N\",", "row 3: data.number: holds what looks like further rows"),
        (Niem, "<RecordVersionNumeric>x</RecordVersionNumeric>", "row 2: version: must be a whole number"),
        (Niem, "<Encounter><Colour>red</Colour></Encounter>", "row 2: px:Colour: is not part"),
        (Niem, "<Encounter><LaneID>1</LaneID><LaneID>2</LaneID></Encounter>", "row 2: px:LaneID: is not part"),
        (Niem, "<Encounter ref='other'/>", "row 2: px:Encounter: refers to another element"),
    ] {
        let Decoded { items, rejected, .. } = read(format, &around(format, row));
        assert_eq!(items.iter().map(|it| it.reference.as_str()).collect::<Vec<_>>(), ["a", "z"], "{row}");
        assert!(rejected.len() == 1 && rejected[0].reason.starts_with(reason), "{row}: {rejected:?}");
        match format.decode(&rejected[0].payload) {
            Ok(replayed) => assert_eq!((replayed.items.len(), replayed.rejected.len()), (0, 1), "{row}"),
            Err(_) => assert_eq!(rejected[0].payload, row.as_bytes()),
        }
    }
    assert_eq!(read(Json, r#"{"items":[7,{"reference":7}]}"#).rows, [2]);
}

#[test]
fn a_damaged_or_oversized_message_is_refused_whole() {
    let truncated = |format| write(format, &samples()).trim_end().rsplit_once('\n').expect("has lines").0.to_string();
    for (format, message, cause) in [
        (Json, truncated(Json), "EOF"),
        (Json, " ".repeat(BYTES_MAX + 1), "bytes"),
        (Json, "[".repeat(1_000), "recursion limit"),
        (Json, ",".repeat(VALUES_MAX + 1), "values"),
        (Json, "{}\n".repeat(ITEMS_MAX + 1), "items"),
        (Json, json!(vec![0; REJECTED_MAX + 1]).to_string(), "rows are bad, starting with row 1"),
        (Csv, "a,1\nreference,version\n".into(), "the first row must be a header"),
        (Csv, "reference,data.name,Data.Name\n".into(), "`data.name` twice"),
        (Csv, around(Csv, "b,1,N,\"x"), "row 3: a quote never closes"),
        (Niem, truncated(Niem), "cut short"),
        (Niem, "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>".into(), "DOCTYPE"),
        (Niem, "<a>".repeat(100), "levels"),
        (Niem, "<Exchange/>".into(), "namespace"),
        (Niem, around(Niem, "").repeat(2), "one root"),
    ] {
        let error = format.decode(message.as_bytes()).expect_err(cause).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn fuzz_damaged_messages() {
    let messages = [Json, Csv, Niem].map(|format| (format, write(format, &samples())));
    bolero::check!().with_type::<[(u16, u16); 3]>().for_each(|copies| {
        for (format, message) in &messages {
            let mut bytes = message.clone().into_bytes();
            for (from, to) in copies {
                bytes[usize::from(*to) % message.len()] = bytes[usize::from(*from) % message.len()];
            }
            if let Ok(Decoded { items, rejected, .. }) = format.decode(&bytes) {
                assert!(items.iter().all(|it| it.data.is_empty() || serde_json::from_str::<Value>(&it.data).is_ok()));
                assert!(rejected.iter().all(|it| !it.payload.is_empty() && !it.reason.contains('\n')));
            }
        }
    });
}

#[test]
fn a_traveller_and_its_removal_are_written_as_paxlst() {
    let item = |status: &str| {
        let traveller = json!({
            "surname": "O'HARA", "given_names": "ANN MAY", "birth_date": "1970-02-03", "sex": "female", "status": status,
            "documents": [{ "kind": "passport", "number": "K123", "country": "IRL" }],
        });
        let journey = json!({
            "carrier": "ZZ", "number": "ZZ12", "origin": "DUB", "destination": "BOS", "departure": "2030-01-01T10:00",
        });
        let data = json!({ "journey": journey, "travellers": [traveller] }).to_string();
        InterfaceItem { id: status.into(), r#type: "apis".into(), data, ..samples().remove(0) }
    };
    let text = write(Edifact, &[item("expected"), item("cancelled")]);
    assert!(text.contains("TDT+20+ZZ12+++ZZ'") && text.contains("DOC+P+K123'"), "{text}");
    let read = edifact::read(text.as_bytes()).expect("reads").manifests;
    assert_eq!([read[0].action, read[1].action], [edifact::Action::Change, edifact::Action::Remove]);
    assert_ne!(read[0].envelope.reference, read[1].envelope.reference);
    let person = &read[0].travellers[0];
    assert_eq!([&person.surname, &person.given, &person.sex], ["O'HARA", "ANN MAY", "F"]);
    assert_eq!(person.birth, "1970-02-03".parse().ok());

    let deletion = InterfaceItem { operation: "delete".into(), data: String::new(), ..item("") };
    assert!(write(Edifact, &[deletion]).contains("BGM+745+RP'\nRFF+TN:X1'"));
    assert!(Edifact.encode(&Interface::default(), &samples()).is_err());
}

#[test]
#[ignore = "needs xmllint, and the NIEM 5.2 release in PORTCULLIS_NIEM"]
fn niem_is_valid_against_the_published_schemas() {
    let release = std::env::var_os("PORTCULLIS_NIEM").expect("PORTCULLIS_NIEM is set");
    let dir = tempfile::tempdir().expect("a directory");
    let release = std::fs::canonicalize(release).expect("PORTCULLIS_NIEM names a folder");
    std::os::unix::fs::symlink(release, dir.path().join("niem")).expect("links");
    std::fs::write(dir.path().join("exchange.xsd"), include_str!("../../schema/exchange.xsd")).expect("writes");
    let validate = |message: &str| {
        std::fs::write(dir.path().join("message.xml"), message).expect("writes");
        let arguments = ["--nonet", "--noout", "--schema", "exchange.xsd", "message.xml"];
        let run = Command::new("xmllint").args(arguments).current_dir(&dir).output().expect("xmllint is installed");
        (run.status.code(), String::from_utf8_lossy(&run.stderr).into_owned())
    };
    let message = write(Niem, &samples());
    assert_eq!(validate(&message), (Some(0), "message.xml validates\n".into()));
    // Only the published schemas can find these faults.
    for (good, bad) in [("SURVL", "LOITER"), ("PersonFullName", "PersonWholeName"), ("1975-03-04", "1975-13-04")] {
        let (code, report) = validate(&message.replace(good, bad));
        assert!(code == Some(3) && report.contains(bad), "{report}");
    }
}

#[test]
fn the_samples_use_every_element_of_the_niem_mapping() {
    let (message, records) = (write(Niem, &samples()), contents(&samples()));
    let values: Vec<_> = records.iter().flat_map(|(_, data)| paths::flatten(data)).collect();
    for line in include_str!("../../schema/mapping.txt").lines().filter(|line| !line.starts_with('#')) {
        let words: Vec<&str> = line.split_whitespace().collect();
        assert!(values.iter().any(|(path, _)| path.replace(['0', '1'], "*") == words[1]), "{line}");
        let mut elements = words[2].split('/').filter(|name| *name != "DATE");
        assert!(elements.all(|name| message.contains(&format!("<{}>", name.trim_end_matches('*')))), "{line}");
    }
}
