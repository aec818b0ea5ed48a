//! The barcodes of driver's licences, from the query to the crossing and the audit log.

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::eventually;
use crate::interfaces::{Caller, Hub, each, with};

pub const VIRGINIA: u32 = 636_000;
const TEXAS: u32 = 636_015;

/// A licence that does not expire for a long time. `subfile` is `DL`, or `EN` for an enhanced one.
pub fn barcode(issuer: u32, subfile: &str, number: &str, given: &str, family: &str) -> String {
    format!(
        "@\n\x1e\rANSI {issuer}090001{subfile}00310100{subfile}DAQ{number}\nDCS{family}\nDAC{given}\nDBB03141979\n\
         DBA03142179\nDBC2\nDAG12 CEDAR LANE\nDAU067 in\r"
    )
}

fn hub() -> Hub {
    let officer = [PrimaryQuery, SubjectQuery, CrossingRecord, QueryHistory, RecordView, AuditRead];
    Hub::start(&[
        ("ann", General, &officer, Dataset::ALL),
        ("analyst", General, &[LookoutCreate, RecordCreate, DocumentFeed, QueryHistory, RecordView], Dataset::ALL),
    ])
}

/// Inspects a scan, after a linearizable screening so that the node has every earlier write. Both answers must give the
/// same advice, and be reproducible from their audit events.
fn inspect(ann: &Caller, scan: &str) -> Value {
    let screened = ann.call("Screening/Screen", json!({"mrz": scan, "freshness": "linearizable"}));
    let inspected = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [{"mrz": scan}]}));
    assert_eq!(screened["advice"], inspected["advice"], "{screened} {inspected}");
    for audit in [&screened["audit"], &inspected["audit"]] {
        let shown = ann.call("Audit/Shown", json!({"receipt": audit["receipt"], "group": audit["group"]}));
        assert_eq!(shown["compared"], "same", "{shown}");
    }
    inspected
}

fn refuse(ann: &Caller, scan: &str) {
    let decided = json!({"traveller": {"mrz": scan}, "disposition": "refused", "comment": "No passport"});
    let encounter =
        ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [{"mrz": scan}]}))["encounter"].take();
    ann.call("Primary/Dispose", json!({"encounter": encounter, "lane": "1", "travellers": [decided]}));
}

fn create_lookout(analyst: &Caller, name: &str, fields: Value) {
    let usual = json!({"subject": "person", "names": [{"kind": "primary", "full": name}], "action": "refer", "reason": "Fraud"});
    analyst.call("Lookouts/Create", json!({"lookout": with(usual, fields)}));
}

#[test]
fn a_licence_hits_by_its_holder_or_as_the_licence_of_its_state() {
    let hub = hub();
    let (ann, analyst) = (hub.user("ann"), hub.user("analyst"));
    for (kind, number, country) in [("driver-licence", "K1110001", "US-VA"), ("passport", "K2220002", "USA")] {
        create_lookout(
            &analyst,
            "Tobiah Okonkwo",
            json!({"documents": [{"kind": kind, "number": number, "country": country}]}),
        );
    }
    create_lookout(&analyst, "Soledad Haddad", json!({"birth_dates": ["1979-03-14"]}));
    for (kind, number) in [("passport", "K3330003"), ("other", "K4440004")] {
        let document = json!({"kind": kind, "number": number, "country": "USA", "status": "stolen"});
        analyst.call("Documents/Create", json!({"document": document}));
    }
    let of = |issuer, number| barcode(issuer, "DL", number, "HARRIET", "OAKES");
    let joined = barcode(TEXAS, "DL", "K5550005", "SOLEDAD", "HADDAD").replace(char::is_control, "");
    for (scan, advice) in [
        (of(VIRGINIA, "K1110001"), "refer"),
        (of(TEXAS, "K1110001"), "go"),
        (of(VIRGINIA, "K2220002"), "go"),
        (of(VIRGINIA, "K3330003"), "go"),
        (of(VIRGINIA, "K4440004"), "refer"),
        (joined, "refer"),
        (of(TEXAS, "K5550005").replace("2179", "2019"), "refer"),
        (of(TEXAS, "K5550005").replace("DBB0", "DBB?"), "ask-again"),
    ] {
        let answer = inspect(&ann, &scan);
        assert_eq!(answer["advice"], advice, "{scan:?} {answer}");
        assert!(answer["travellers"][0]["warnings"].to_string().contains("is not signed"), "{answer}");
    }
    for (number, state) in [("K3330003", "unknown"), ("K4440004", "stolen")] {
        assert_eq!(ann.call("Documents/Check", json!({"mrz": of(VIRGINIA, number)}))["document"]["state"], state);
    }
}

#[test]
fn a_crossing_belongs_to_the_licence_of_its_state_and_no_address_is_kept() {
    let hub = hub();
    let ann = hub.user("ann");
    refuse(&ann, &barcode(VIRGINIA, "DL", "K1110001", "HARRIET", "OAKES"));
    let crossings = |traveller: Value| {
        ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))["travellers"][0]["crossings"]
            .take()
    };
    let of = |issuer| json!({"mrz": barcode(issuer, "DL", "K1110001", "EVA", "LENZ")});
    let in_virginia = eventually(|| Some(crossings(of(VIRGINIA))).filter(|it| *it != json!([])));
    assert_eq!(
        (each(&in_virginia, "name"), each(&in_virginia, "nationality")),
        (json!(["HARRIET OAKES"]), json!([""]))
    );
    for other in [of(TEXAS), json!({"name": "Eva Lenz", "document": "passport:K1110001:USA"})] {
        assert_eq!(crossings(other), json!([]));
    }
    let history = ann.call("Primary/Queries", json!({"document": "K1110001"}))["queries"].to_string();
    assert!(
        history.contains("HARRIET OAKES") && !history.contains("CEDAR") && !history.contains("067 IN"),
        "{history}"
    );
}

#[test]
fn an_i94_is_not_silently_issued_under_a_licence() {
    let hub = hub();
    let (ann, scan) = (hub.user("ann"), barcode(VIRGINIA, "DL", "T64235789", "HARRIET", "OAKES"));
    let admission = |nationality: &str, class: &str| {
        let traveller = json!({"mrz": scan, "nationality": nationality});
        let answer = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}));
        let decided = json!({"traveller": traveller, "disposition": "admitted", "class_of_admission": class});
        json!({"encounter": answer["encounter"], "lane": "1", "travellers": [decided]})
    };
    ann.fails("Primary/Decide", admission("", "B2"), "travellers[0].mrz: an I-94 needs a passport");
    let recorded = ann.call("Primary/Dispose", admission("", "B2"));
    assert!(recorded["warnings"].to_string().contains("the I-94 names a licence"), "{recorded}");
    for (nationality, class) in [("CAN", "B2"), ("USA", "USC")] {
        // An ordinary licence meets no entry rule, so the admission needs a reason.
        let mut request = admission(nationality, class);
        request["travellers"][0]["comment"] = json!("Showed a birth certificate");
        assert_eq!(ann.call("Primary/Decide", request)["cases"], json!([]));
    }
}

#[test]
fn f55_an_enhanced_licence_is_withheld_whether_its_barcode_or_its_issuer_says_so() {
    let hub = hub();
    let (ann, analyst) = (hub.user("ann"), hub.user("analyst"));
    crate::feeds::issue_as(&hub, "analyst", "enhanced-licence", "K2220002");
    let all = [("EN", "K1110001"), ("DL", "K2220002"), ("DL", "K3330003")];
    for (subfile, number) in all {
        refuse(&ann, &barcode(VIRGINIA, subfile, number, "MIA", "SOLANO"));
    }
    let person = json!({"name": "Mia Solano", "birth_date": "1979-03-14"});
    let crossings = eventually(|| {
        let found = analyst.call("Primary/Crossings", person.clone())["crossings"].take();
        (found.as_array().unwrap().len() == all.len()).then_some(found)
    });
    let queries = analyst.call("Primary/Queries", json!({"lane": "1"}))["queries"].take();
    let at_the_lane = ann.call("Primary/Inspect", json!({"lane": "2", "travellers": [person]}));
    let ordinary = [false, false, true];
    for (answer, expected) in [(crossings, ordinary), (queries, ordinary), (at_the_lane, [true; 3])] {
        assert_eq!(all.map(|(_, number)| answer.to_string().contains(number)), expected, "{answer}");
    }
}
