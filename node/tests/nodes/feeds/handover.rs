//! The handover of a dataset.

use sha2::{Digest, Sha256};

use super::*;
use crate::cluster::PNG;

#[test]
fn f9_an_owner_gets_every_version_and_is_told_what_is_left_out() {
    let hub = hub();
    let (ann, terms) = (hub.user("ann"), json!({"functions": [InterfaceExchange, Export], "datasets": ["tecs"]}));
    let id = create(&ann, "Ada First", "1");
    rename(&ann, &id, 1, "Ada Second");
    create(&ann, "Di Four", "4");
    ann.call("Images/Attach", json!({"record": id, "caption": "Face", "content": PNG}));
    issue(&hub, "tribal-card", "TC7770123");
    let moir = json!({"moir": {"category": "security", "occurred": today(), "narrative": "Filmed the lanes."}});
    let moir = ann.call("Cases/Create", json!({"details": moir}))["id"].take();
    ann.call("Cases/Change", json!({"id": moir, "expected_version": 1, "steps": [{"note": "Seen twice"}]}));

    let archive = json!({"id": "ARCHIVE", "name": "Archive", "active": true});
    hub.user("isa-drafter").call("Agencies/Put", json!({"agency": archive}));
    let (owner, other) = (hub.agree("ARCHIVE", "isa", terms.clone()), hub.agree("FBI", "isa", terms));
    let request = |cursor: &Value| json!({"dataset": "tecs", "agreement": "isa", "owner": "CBP", "cursor": cursor, "page_size": 1});
    let mut page = owner.call("Feeds/HandOver", request(&json!("")));
    other.fails("Feeds/HandOver", request(&page["cursor"]), "owner: must be");
    other.fails("Feeds/HandOver", json!({"dataset": "tecs", "agreement": "isa", "cursor": page["cursor"]}), "cursor");
    hub.agree("ARCHIVE", "plain", json!({}));
    for (dataset, agreement) in [("bci", "isa"), ("tecs", "plain")] {
        owner.fails("Feeds/HandOver", json!({"dataset": dataset, "agreement": agreement}), "has no agreement");
    }
    rename(&ann, &id, 2, "Ada Later");
    let (mut lines, mut digest) = (Vec::<Value>::new(), [0; 32]);
    loop {
        assert!(page["audit"].is_object());
        for line in page["lines"].as_array().unwrap().iter().map(|line| line.as_str().unwrap()) {
            digest = Sha256::new().chain_update(digest).chain_update(line).finalize().into();
            lines.push(serde_json::from_str(line).unwrap());
        }
        if page["cursor"] == "" {
            break;
        }
        page = owner.call("Feeds/HandOver", request(&page["cursor"]));
    }
    let data = |kind: &str| Value::from_iter(lines.iter().filter(|it| it["kind"] == kind).map(|it| it["data"].clone()));
    assert_eq!(data("lookout"), json!([lookout("Ada First"), lookout("Ada Second")]));
    assert_eq!(json!([data("image")[0]["content"], data("moir")[1]["log"][0]["text"]]), json!([PNG, "Seen twice"]));
    let (summary, one) = (&page["summary"], |name: &str| json!({"name": name, "count": 1}));
    assert_eq!(summary["records"], json!([one("image"), one("lookout"), one("moir")]));
    assert_eq!(summary["left_out"], json!([one("enhanced-document"), one("restricted")]));
    assert_eq!(json!([summary["versions"], summary["digest"]]), json!([5, model::base::ids::to_hex(&digest)]));

    // Another agency gets only its own record, and that is a disclosure.
    hub.declare(json!({"name": "in", "partner": "FBI", "inbound": ["lookout"]}));
    other.call(
        "Exchange/Receive",
        json!({"interface": "in", "items": [{"reference": "1", "data": lookout("Fay Own").to_string()}]}),
    );
    let summary = &other.call("Feeds/HandOver", json!({"dataset": "tecs", "agreement": "isa"}))["summary"];
    assert_eq!(json!([summary["versions"], summary["left_out"]]), json!([1, []]));
    let entries = &hub.user("keeper").call("Disclosures/List", json!({"agency": "FBI"}))["entries"];
    assert_eq!(each(entries, "nature"), json!(["a record handed over to its owner"]));
}

#[test]
fn a_visa_is_handed_over_with_the_passport_that_it_is_tied_to() {
    let hub = hub();
    let document = json!({"kind": "visa", "number": "N4471902", "country": "USA", "status": "revoked"});
    let paper = json!({"document": document, "passport_number": "Z1234567", "passport_country": "IND"});
    hub.user("ann").call("Papers/Create", json!({"paper": paper}));
    let archive = json!({"id": "ARCHIVE", "name": "Archive", "active": true});
    hub.user("isa-drafter").call("Agencies/Put", json!({"agency": archive}));
    let owner = hub.agree("ARCHIVE", "isa", json!({"functions": [InterfaceExchange, Export], "datasets": ["tecs"]}));

    let (mut lines, mut cursor) = (Vec::new(), json!(""));
    while lines.is_empty() {
        let request = json!({"dataset": "tecs", "agreement": "isa", "owner": "CBP", "cursor": cursor});
        let mut page = owner.call("Feeds/HandOver", request);
        (lines, cursor) = (page["lines"].as_array().unwrap().clone(), page["cursor"].take());
        assert!(!lines.is_empty() || cursor != "", "{page}");
    }
    let data = &serde_json::from_str::<Value>(lines[0].as_str().unwrap()).unwrap()["data"];
    let fields = ["kind", "status", "passport_number", "passport_country"].map(|field| &data[field]);
    assert_eq!(fields, ["visa", "revoked", "Z1234567", "IND"]);
}
