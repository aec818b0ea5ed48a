//! Transactions of our own, of an independent implementation, and of NIST.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::{Heading, Item, Record, Transaction};

/// The start of an image of 3 by 2 pixels, followed by all four separators.
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x03\0\0\0\x02\x08\0\0\0\0\x1c\x1d\x1e\x1f";
const HEADING: Heading<'_> =
    Heading { sender: "CBP", recipient: "FBI", control_number: "0123456789", at: "2030-01-02T03:04:05Z" };

fn item() -> Item {
    let data = json!({
        "subject": "person", "action": "armed-and-dangerous", "reason": "Warrant\n7", "sex": "male",
        "names": [{"kind": "alias", "full": "Zoë 李"}, {"kind": "primary", "full": "Ivo Brandt", "family": "Brandt", "given": "Ivo"}],
        "birth_dates": ["1970-01-02", "1971", "circa 1972"], "photograph": STANDARD.encode(PNG),
        "documents": [{"kind": "passport", "number": "C01X00T47", "country": "DEU"}, {"kind": "fbi-number", "number": "1A"}],
    });
    Item { data_type: "lookout".into(), reference: "W-1".into(), version: 7, data: data.as_object().cloned() }
}

/// A partner's transaction with these type-2 fields, and these other records.
fn transaction(fields: &[(u32, &str)], others: &[Record<'_>]) -> Vec<u8> {
    let (mut header, mut text) = (Record::new(1), Record::new(2));
    for (field, value) in [(4, "CAR"), (5, "20300102"), (8, "WVFBI0000"), (9, "TCN 1")] {
        header.add(field, value);
    }
    fields.iter().for_each(|(field, value)| text.add(*field, value));
    Transaction { header, records: [&[text], others].concat(), ..Transaction::default() }.write()
}

fn image<'a>(kind: &str, pose: &str, image: &'a [u8]) -> Record<'a> {
    let mut record = Record { image, ..Record::new(10) };
    [(3, kind), (11, "PNG"), (20, pose)].into_iter().for_each(|(field, value)| record.add(field, value));
    record
}

fn booking() -> Vec<u8> {
    let fields = [
        (14, "123456ab7"),
        (17, "PP-C01X00T47"),
        (17, "MD-55"),
        (18, "BRANDT, IVO  JOSE"),
        (19, "SHADOW"),
        (21, "GE"),
        (22, "19700100"),
        (22, "00000000"),
        (24, "m"),
        (31, "BLU"),
        (88, "Warrant"),
    ];
    transaction(&fields, &[image("TATTOO", "", b"a"), image("FACE", "L", b"b"), image("face", "F", PNG)])
}

fn read(message: &[u8], data_type: &str) -> Result<Item, String> {
    Item::read(message, &[data_type.into()]).map_err(|error| error.to_string())
}

#[test]
fn an_item_and_its_deletion_come_back_unchanged() {
    for item in [item(), Item { data: None, ..item() }] {
        assert_eq!(Item::read(&item.write(HEADING).expect("valid"), &[]), Ok(item));
    }
}

#[test]
fn a_social_security_number_is_not_written_as_a_field() {
    let data = json!({"documents": [{"kind": "social-security", "number": "***-**-6789"}]}).as_object().cloned();
    let message = Item { data, ..item() }.write(HEADING).expect("valid");
    assert_eq!(Transaction::read(&message).expect("valid").records[0].value(16), None);
}

#[test]
fn a_booking_becomes_a_lookout_or_subject_and_names_what_it_skips() {
    let Item { reference, version, data, .. } = read(&booking(), "lookout").expect("valid");
    assert_eq!((reference.as_str(), version), ("WVFBI0000:TCN_1", 1));
    let expected = json!({
        "subject": "person", "action": "refer", "reason": "Warrant", "sex": "male", "birth_dates": ["1970-01"],
        "names": [{"kind": "primary", "full": "IVO JOSE BRANDT", "family": "BRANDT", "given": "IVO JOSE"},
            {"kind": "alias", "full": "SHADOW"}],
        "documents": [{"kind": "fbi-number", "number": "123456ab7"}, {"kind": "passport", "number": "C01X00T47"},
            {"kind": "other", "number": "55"}],
        "remarks": "Citizenship (NCIC code): GE. Not imported from the transaction: type-10 records (2), 2.031.",
        "photograph": STANDARD.encode(PNG),
    });
    assert_eq!(data.as_ref(), expected.as_object());
    let subject = read(&booking(), "screening").expect("valid").data.expect("valid");
    assert_eq!(subject["person"], json!({"sex": "male", "birth_dates": ["1970-01"]}));
    let saved = ["\u{feff}".as_bytes(), &booking(), b"\r\n"].concat();
    assert_eq!(read(&saved, "lookout"), read(&booking(), "lookout"));
}

#[test]
fn a_later_booking_does_not_replace_an_earlier_one() {
    let whole = booking();
    let mut later = Transaction::read(&whole).expect("valid");
    later.header.fields.insert(9, vec![vec!["TCN 2".into()]]);
    later.header.fields.insert(5, vec![vec!["29990101".into()]]);
    let item = read(&later.write(), "lookout").expect("valid");
    assert_eq!((item.reference.as_str(), item.version), ("WVFBI0000:TCN_2", 1));
}

#[test]
fn people_without_a_real_fbi_number_do_not_share_a_reference() {
    for number in ["", "000000000", "999999999", "UNKNOWN"] {
        let item = read(&transaction(&[(9, "CASE1"), (14, number), (18, "EK,BO")], &[]), "lookout").expect("valid");
        assert_eq!(item.reference, "WVFBI0000:TCN_1");
    }
}

#[test]
fn a_record_without_a_reference_gets_version_1() {
    let identity = |fields: &[(u32, &str)]| {
        let item = read(&transaction(fields, &[]), "lookout").expect("valid");
        (item.reference, item.version)
    };
    assert_eq!(identity(&[(18, "EK,BO"), (702, "7")]), ("WVFBI0000:TCN_1".to_string(), 1));
    assert_eq!(identity(&[(18, "EK,BO"), (701, "W-1"), (702, "7")]), ("W-1".to_string(), 7));
}

#[test]
fn a_placeholder_among_other_numbers_is_a_remark_and_no_document() {
    let words = ["MD-UNKNOWN", "NONE", "PP-NIL", "PP-tbd", "PP-NOT AVAILABLE"];
    for number in ["PP-000000000", "AR-999999999", "PP- 999-999", "PP-", "000000000"].into_iter().chain(words) {
        let message = transaction(&[(17, number), (17, "PP-900000009"), (18, "EK,BO")], &[]);
        for data_type in ["lookout", "screening"] {
            let data = read(&message, data_type).expect("valid").data.expect("valid");
            assert_eq!(data["documents"], json!([{"kind": "passport", "number": "900000009"}]), "{number}");
            assert_eq!(data["remarks"], format!("Placeholders in 2.017, not matched: {number}."));
        }
    }
}

#[test]
fn a_passport_number_of_letters_and_zeros_is_a_document() {
    for number in ["CFGHJKLMN", "C0HX00T0Y", "AB0000000"] {
        let message = transaction(&[(17, &format!("PP-{number}")), (18, "EK,BO")], &[]);
        let data = read(&message, "lookout").expect("valid").data.expect("valid");
        assert_eq!(data["documents"], json!([{"kind": "passport", "number": number}]));
    }
}

#[test]
fn a_number_in_other_digits_is_no_placeholder() {
    let number = "١٢٣ ٤٥٦٧٨٩";
    let message = transaction(&[(14, number), (17, &format!("PP-{number}")), (18, "EK,BO")], &[]);
    let data = read(&message, "lookout").expect("valid").data.expect("valid");
    let documents = data["documents"].as_array().expect("a list");
    assert_eq!(Vec::from_iter(documents.iter().map(|it| &it["number"])), [&json!(number); 2]);
}

#[test]
fn a_fault_names_its_field_and_cause() {
    let (whole, name) = (booking(), (18, "EK,BO"));
    let mut deletes_photograph = Transaction::read(&whole).expect("valid");
    deletes_photograph.header.fields.insert(4, vec![vec!["CPD".into()]]);
    let mut two_aliases = Transaction::read(&whole).expect("valid");
    two_aliases.records[0].fields.insert(19, vec![vec!["SHADOW".into(), "EK,BO".into()]]);
    for (message, error) in [
        (two_aliases.write(), "2.019: has several items"),
        (transaction(&[name, (59, "N")], &[]), "2.059: says that a search found no record"),
        (Vec::new(), "record 1 (type 1): does not start with its length"),
        (whole[..whole.len() - 1].to_vec(), "record 5 (type 10): is cut short"),
        (whole.repeat(2), "1.003: more data follows"),
        (deletes_photograph.write(), "1.004: is an error report or deletes images"),
        (transaction(&[name], &[Record::new(2)]), "1.003: must list exactly one"),
        (transaction(&[(14, "1A")], &[]), "2.018: is missing"),
        (transaction(&[name, (22, "1970-1-2")], &[]), "2.022: must be YYYYMMDD"),
        (transaction(&[(703, "delete")], &[]), "2.701: is needed to delete"),
        (transaction(&[(14, "1A"), (703, "delete")], &[]), "2.701: is needed to delete"),
        (transaction(&[name, (701, "W-1")], &[]), "2.702: is needed with 2.701"),
        (transaction(&[name, (703, "remove")], &[]), "2.703: must be upsert or delete"),
    ] {
        let found = read(&message, "lookout").expect_err(error);
        assert!(found.starts_with(error), "{found}");
    }
}

#[test]
fn fuzz_whatever_is_read_has_a_reference_and_is_written_again() {
    let samples = [booking(), item().write(HEADING).expect("valid")];
    bolero::check!().with_type::<([(u16, u8); 3], u16)>().for_each(|(edits, cut)| {
        for sample in &samples {
            let mut bytes = sample.clone();
            edits.iter().for_each(|(at, byte)| bytes[usize::from(*at) % sample.len()] = *byte);
            bytes.truncate(usize::from(*cut));
            match read(&bytes, "lookout") {
                Ok(item) => {
                    assert!(!item.reference.is_empty());
                    assert!(item.write(HEADING).ok().is_none_or(|written| Transaction::read(&written).is_ok()));
                }
                Err(error) => assert!(!error.contains(char::is_control)),
            }
        }
    });
}

fn peer(verb: &str, input: &[u8]) -> Vec<u8> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut command = Command::new(here.join("../../.dev/nist/bin/python"));
    command.arg(here.join("tests/peer.py")).arg(verb).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().expect("run scripts/setup --outside");
    child.stdin.take().expect("a pipe").write_all(input).expect("the input");
    let output = child.wait_with_output().expect("the output");
    assert!(output.status.success());
    output.stdout
}

fn read_by_peer(message: &[u8]) -> Vec<Value> {
    serde_json::from_slice(&peer("read", message)).expect("JSON")
}

fn hex(bytes: &[u8]) -> String {
    Vec::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))).concat()
}

#[test]
#[ignore = "needs scripts/setup --outside"]
fn outside_nistitl_reads_ours_and_we_read_its() {
    let records = read_by_peer(&item().write(HEADING).expect("valid"));
    let fields = |at: usize, tags: &[&str]| Value::from_iter(tags.iter().map(|tag| records[at][tag].clone()));
    assert_eq!(fields(0, &["7", "8", "14"]), json!(["FBI", "CBP", "20300102030405Z"]));
    let expected = json!(["1A", "PP-C01X00T47", "Brandt,Ivo", ["19700102", "19710000"], "M", "W-1"]);
    assert_eq!(fields(1, &["14", "17", "18", "22", "24", "701"]), expected);
    assert_eq!(fields(2, &["3", "6", "7", "11", "999"]), json!(["FACE", "3", "2", "PNG", hex(PNG)]));
    assert_eq!(read_by_peer(&Item { data: None, ..item() }.write(HEADING).expect("valid"))[1]["703"], "delete");

    let theirs = read(&peer("write", PNG), "lookout").expect("valid");
    let data = theirs.data.expect("valid");
    assert_eq!(json!([theirs.reference, data["names"][0]["full"]]), json!(["WVFBI0000:TCN0000001", "IVO JOSE MUÑOZ"]));
    assert_eq!(json!([data["birth_dates"], data["photograph"]]), json!([["1970-01-02", "1971"], STANDARD.encode(PNG)]));
    assert_eq!(data["remarks"], "Not imported from the transaction: type-4 records (1).");
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_samples_of_nist_are_read_to_their_end() {
    let root = PathBuf::from(std::env::var("PORTCULLIS_OUTSIDE").expect("PORTCULLIS_OUTSIDE"));
    let folders = ["mhshams+jnbis/src/test/resources/ansi/references", "usnistgov+libbiomeval/src/test/test_data"];
    let (mut files, mut images) = (0, 0);
    for entry in folders.iter().flat_map(|folder| root.join(folder).read_dir().expect(folder)) {
        let path = entry.expect("valid").path();
        if path.extension().is_none_or(|it| it != "an2" && it != "an2k") {
            continue;
        }
        let message = std::fs::read(&path).expect("valid");
        let transaction = Transaction::read(&message).unwrap_or_else(|error| panic!("{path:?}: {error}"));
        for record in transaction.records.iter().filter(|it| it.kind == 10) {
            if record.value(11) == Some("JPEGB") {
                let size = imagesize::blob_size(record.image).expect("valid");
                let stated = [6, 7].map(|field| record.value(field).expect("valid").parse::<usize>().expect("valid"));
                assert_eq!([size.width, size.height], stated, "{path:?}");
            }
            images += 1;
        }
        // No sample has a name.
        assert!(read(&message, "lookout").is_err_and(|it| it.starts_with("2.018") || it.starts_with("1.003")));
        files += 1;
    }
    assert!(files >= 36 && images >= 14);
}
