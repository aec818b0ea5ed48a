//! The audit log as one list, newest first.

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::eventually;
use crate::interfaces::{Caller, Hub, with};

const HIDDEN_NAME: &str = "Ysolde Marrowgate";

fn list(user: &Caller, request: Value) -> Value {
    user.call("AuditTrail/List", request)
}

/// The values of one term in a page's events.
fn terms(page: &Value, field: &str) -> Vec<String> {
    let all = page["events"].as_array().unwrap().iter().flat_map(|event| event["terms"].as_array().unwrap());
    all.filter(|term| term["field"] == field).map(|term| term["value"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn the_trail_is_newest_first_hides_records_and_audits_downloads() {
    let hub = Hub::start(&[
        ("ann", General, &[PrimaryQuery, LookoutCreate, RecordView, RecordList, AuditRead], Dataset::ALL),
        ("bob", General, &[RecordView, AuditRead], Dataset::ALL),
    ]);
    let (ann, bob) = (hub.user("ann"), hub.user("bob"));
    let lookout = json!({
        "subject": "person", "names": [{"kind": "primary", "full": HIDDEN_NAME}], "action": "refer", "reason": "Warrant",
        "documents": [{"kind": "passport", "number": "QV7731905"}],
    });
    let hidden = ann.call("Lookouts/Create", json!({"lookout": lookout, "level": "4"}))["id"].take();
    let hidden = hidden.as_str().unwrap();
    // A list waits until the node has every acknowledged write.
    ann.call("Lookouts/List", json!({}));
    for document in ["AB1000001", "AB2000002", "QV7731905"] {
        ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [{"name": "Mia Solano", "document": document}]}));
    }

    let checks = json!({"user": "ann", "kinds": ["inspect"], "page_size": 2});
    let first = list(&bob, checks.clone());
    assert_eq!(terms(&first, "document"), ["QV7731905", "AB2000002"]);
    let second = list(&bob, with(checks.clone(), json!({"before": first["next"]})));
    assert_eq!(terms(&second, "document"), ["AB1000001"]);
    assert_eq!([&second["next"], &second["partial"]], [&json!([]); 2]);
    assert_eq!(terms(&list(&bob, json!({"name": "solano mia", "number": "AB2000002"})), "document"), ["AB2000002"]);

    assert!(list(&ann, checks).to_string().contains(hidden));
    assert!(!first.to_string().contains(hidden) && terms(&first, "ground").is_empty());
    let creation = json!({"name": HIDDEN_NAME});
    eventually(|| (terms(&list(&ann, creation.clone()), "name") == [HIDDEN_NAME]).then_some(()));
    let nothing = list(&bob, creation);
    assert_eq!([&nothing["events"], &nothing["next"]], [&json!([]); 2]);

    list(&bob, json!({"number": "AB1000001", "saved_as": "csv"}));
    let download = list(&ann, json!({"user": "bob", "kinds": ["audit-read"], "page_size": 1}));
    assert_eq!([terms(&download, "saved_as"), terms(&download, "of_number")], [["csv"], ["AB1000001"]]);
    bob.fails("AuditTrail/List", json!({"saved_as": "pdf"}), "must be csv or xlsx");
    bob.fails("AuditTrail/List", json!({"since": "last week"}), "since");
}
