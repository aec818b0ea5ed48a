//! Each format's faults, with row, field and cause.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::*;

const PAXLST: &str = include_str!("../../../edifact/tests/messages/paxlst.edi");

fn interface(format: &str, inbound: &[&str]) -> v1::Interface {
    let inbound = inbound.iter().map(ToString::to_string).collect();
    v1::Interface { name: "test".into(), partner: "TSA".into(), format: format.into(), inbound, ..Default::default() }
}

fn checked(interface: &v1::Interface, message: impl AsRef<[u8]>) -> Report {
    check(interface, message.as_ref(), UnixMillis::of_day("2030-03-14").expect("a day")).expect("takes files")
}

/// Each fault as `ROW FIELD`, with row 0 for the whole file.
fn places(report: &Report) -> Vec<String> {
    assert!(report.faults.iter().all(|it| !it.cause.is_empty()), "{report:?}");
    report.faults.iter().map(|it| format!("{} {}", it.row.unwrap_or_default(), it.field)).collect()
}

fn lookout() -> Value {
    json!({"subject": "person", "names": [{"kind": "primary", "full": "Ivo Brandt"}], "action": "refer", "reason": "Wanted"})
}

#[test]
fn each_bad_item_is_named_in_the_order_of_its_rows() {
    let mut unknown_action = lookout();
    unknown_action["action"] = "wave".into();
    let items = json!([
        {"reference": "a", "data": lookout()},
        {"reference": "b", "type": "screening"},
        {"reference": "c", "version": -1},
        {"reference": "d", "kind": "subject"},
        {"reference": "e", "operation": "delete"},
        {"reference": "f", "data": {"nmes": []}},
        {"reference": "g", "data": unknown_action},
        {"data": lookout()},
    ]);
    let report = checked(&interface("", &["lookout"]), items.to_string());
    assert_eq!(places(&report), ["2 type", "3 version", "4 kind", "6 data.nmes", "7 data.action", "8 reference"]);
    assert_eq!((report.read, &*report.faults[1].cause), (7, "must be a whole number"));
}

#[test]
fn a_photograph_is_allowed_beside_the_record() {
    let with = |photograph: &str| {
        let mut data = lookout();
        data["photograph"] = photograph.into();
        json!({"reference": "a", "data": data})
    };
    let image = STANDARD.encode(include_bytes!("../../../portrait/tests/images/lossless.jp2"));
    let items = json!([with(&image), with("not base 64"), with(&STANDARD.encode("junk")), with("")]).to_string();
    let report = checked(&interface("json", &["lookout"]), items);
    assert_eq!(places(&report), ["2 data.photograph", "3 data.photograph"]);
    assert_eq!(report.faults[1].cause, "is not JPEG, PNG or JPEG 2000");
}

#[test]
fn a_table_and_an_exchange_are_checked_like_json() {
    let table = "reference,data.at,data.port,data.plate,data.disposition\n\
                 a,2030-03-01T10:00:00Z,2504,7ABC123,admitted\n\
                 b,2031-03-01T10:00:00Z,2504,7ABC123,admitted\n\
                 c,2030-03-01T10:00:00Z,2504,7ABC123,\n";
    assert_eq!(places(&checked(&interface("csv", &["primary"]), table)), ["3 data.at", "4 data.disposition"]);
    let exchange = "<Exchange xmlns='urn:portcullis:exchange:1'><Item><RecordCategoryText>crossing</RecordCategoryText>\
                    <RecordID>a</RecordID></Item></Exchange>";
    let report = checked(&interface("niem", &["encounter"]), exchange);
    assert!(matches!(&places(&report)[..], [place] if place.starts_with("1 data")), "{report:?}");
}

#[test]
fn a_manifest_has_a_fault_for_a_traveller_who_would_not_be_cleared() {
    let carrier = interface("edifact", &["apis"]);
    let report = checked(&carrier, PAXLST);
    assert!(report.read == 3 && report.faults.is_empty(), "{report:?}");
    let undated = PAXLST.replace("DTM+329:290101'", "NAT+2+USA'");
    assert_eq!(places(&checked(&carrier, undated)), ["2 birth_date"]);
    let cut = &PAXLST[..PAXLST.rfind("NAD+").expect("a traveller")];
    assert!(places(&checked(&carrier, cut)).contains(&"0 UNT".to_string()));
}

#[test]
fn a_file_in_another_format_never_passes() {
    for (format, data_type) in [
        ("json", "lookout"),
        ("csv", "lookout"),
        ("niem", "encounter"),
        ("nist-itl", "lookout"),
        ("edifact", "apis"),
        ("enoad", "apis"),
        ("eapis", "apis"),
    ] {
        let report = checked(&interface(format, &[data_type]), "<html><body>Sign in</body></html>");
        assert!(report.read == 0 && !report.faults.is_empty(), "{format}: {report:?}");
    }
}

#[test]
fn a_partner_that_only_receives_has_no_sample() {
    let feed = v1::Interface { outbound: vec!["lookout".into()], ..interface("json", &[]) };
    assert_eq!(check(&feed, b"[]", UnixMillis(0)).expect_err("takes no files").field, "inbound");
}

#[test]
fn a_notice_passes_only_in_its_own_format() {
    let vessel = include_str!("../../../arrivals/tests/samples/enoad.xml");
    let aircraft = include_str!("../../../arrivals/tests/samples/eapis.xml");
    for (format, own, other) in [("enoad", vessel, aircraft), ("eapis", aircraft, vessel)] {
        let carrier = interface(format, &["apis"]);
        let report = checked(&carrier, own);
        assert!(report.read > 0 && report.faults.is_empty(), "{format}: {report:?}");
        assert_eq!(places(&checked(&carrier, other)), ["0 root element"]);
    }
}

#[test]
fn a_notices_fault_is_reported_once() {
    let aircraft = include_str!("../../../arrivals/tests/samples/eapis.xml");
    for date in ["12/01/1979", ""] {
        let report = checked(&interface("eapis", &["apis"]), aircraft.replace("1979-01-12", date));
        assert_eq!(places(&report), ["2 Birthdate"]);
    }
}

#[test]
fn a_reply_passes_only_if_it_is_understood() {
    let reply = |text: &str| {
        let reply = format!(
            "<NLETS><NLETSMessageHeader><MessageKeyCodeText>RR</MessageKeyCodeText>\
             <OriginatingORIID>TX0000000</OriginatingORIID><DestinationORIID>DCCBP0000</DestinationORIID>\
             <DocumentControlFieldText>1</DocumentControlFieldText></NLETSMessageHeader>\
             <NLETSResponseData><ResponseText>{text}</ResponseText></NLETSResponseData></NLETS>"
        );
        check_reply(None, reply.as_bytes()).expect("needs no settings")
    };
    let clear = reply("NO RECORD");
    assert!(clear.faults.is_empty() && clear.meaning.as_deref() == Some("no record"), "{clear:?}");
    assert_eq!(places(&reply("TRY AGAIN LATER")), ["0 the reply"]);
}
