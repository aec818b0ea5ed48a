//! The replay of an examination whose visa is hidden from the auditor, or from the officer too.

use super::admission::national;
use super::stays::{VISA, has_reason};
use super::*;
use crate::cluster::eventually;

const CLASS: &str = "B1/B2";
const ISSUED: &str = "2019-04-14";

#[test]
fn a_replay_neither_reveals_a_hidden_visa_nor_reports_a_mismatch() {
    let without_documents = [Dataset::Bci, Dataset::Niis];
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &[PrimaryQuery, RecordCreate, DocumentFeed, RecordView, AuditRead], Dataset::ALL),
        ("bob", General, &[PrimaryQuery], &without_documents),
        ("auditor", General, &[AuditRead], &without_documents),
    ]);
    let [ann, bob, auditor] = ["ann", "bob", "auditor"].map(|user| User::signed_on(&cluster, user));
    let visa = json!({"kind": "visa", "number": "N4471902", "country": "USA", "names": ["Omar Haddad"],
        "issued": ISSUED, "visa_class": CLASS, "visa_entries": "one", "status": "revoked"});
    let id = ann.call("Documents/Create", json!({"document": visa}))["id"].take();
    let omar = national("Omar Haddad", "JOR");
    let [in_full, in_part] = [&ann, &bob]
        .map(|officer| eventually(|| Some(officer.examined(&omar, VISA)).filter(|it| has_reason(it, "visa-revoked"))));
    let secrets = [id.as_str().unwrap(), CLASS, ISSUED];
    let reveals = |answer: &Value| secrets.map(|secret| answer.to_string().contains(secret));
    assert_eq!([reveals(&in_full), reveals(&in_part)], [[true; 3], [false; 3]]);

    let replay = |reader: &User, answer: &Value| {
        reader.call("Audit/Shown", json!({"receipt": answer["audit"]["receipt"], "group": answer["audit"]["group"]}))
    };
    assert_eq!(replay(&ann, &in_full)["compared"], "same");
    assert_ne!(replay(&ann, &in_part)["compared"], "different");
    let replays = [&in_full, &in_part].map(|answer| replay(&auditor, answer));
    for shown in &replays {
        assert_eq!(json!([shown["compared"], shown["inspection"]]), json!(["not-compared", ""]), "{shown}");
        assert_eq!(reveals(shown), [false; 3], "{shown}");
        assert!(!shown.to_string().contains("visa-revoked"), "{shown}");
    }
    assert_eq!(replays[0]["reason"], replays[1]["reason"]);
    assert!(replay(&ann, &in_part).to_string().contains("visa-revoked"));
}
