//! The handover of a dataset.

use model::base::time::Clock;
use model::cluster::time::TimeRecord;
use model::storage::tables::TIME;
use sha2::{Digest, Sha256};

use super::sharing::store_in_directory;
use super::*;
use crate::cluster::PNG;
use crate::interfaces::with;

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

/// Hands over the operator's `tecs` records to ARCHIVE, and returns the digest.
fn digest_of_handover(archive: &Caller) -> Value {
    let mut cursor = json!("");
    loop {
        let request = json!({"dataset": "tecs", "agreement": "isa", "owner": "CBP", "cursor": cursor});
        let mut page = archive.call("Feeds/HandOver", request);
        cursor = page["cursor"].take();
        if cursor == "" {
            return page["summary"]["digest"].take();
        }
    }
}

#[test]
fn f9_two_people_delete_what_was_handed_over_and_nothing_else() {
    let officer = [RetentionManage, LegalHold, RecordView];
    let hub = Hub::start(&[
        ("ann", General, &[LookoutCreate, RecordCreate, RecordUpdate, RecordView], Dataset::ALL),
        ("chief", Supervisor, &[LookoutApprove, LookoutUpdate, RecordUpdate, RecordView], Dataset::ALL),
        ("una", General, &officer, Dataset::ALL),
        ("dov", General, &officer, Dataset::ALL),
    ]);
    let person = |name: &str| json!({"subject": "person", "names": [{"kind": "primary", "full": name}]});
    let subject = |name: &str, level: &str| {
        hub.user("ann").call("Subjects/Create", json!({"subject": person(name), "level": level}))["id"].take()
    };
    let attach = |id: &Value| {
        hub.user("ann").call("Images/Attach", json!({"record": id, "caption": "Face", "content": PNG}))["id"].take()
    };
    let [due, changed, pictured, held] = ["Ada Due", "Bo Changed", "Cy Pictured", "Di Held"].map(|it| subject(it, "1"));
    let (image, restricted) = (attach(&due), subject("Ed Restricted", "4"));
    let wanted = create(&hub.user("ann"), "Fay Wanted", "1");
    hub.user("chief").call("Lookouts/Advance", json!({"id": wanted, "step": "approve"}));
    // A record is due from the day after its last edit.
    hub.cluster.pass_and_tick(Duration::from_secs(25 * 3_600));
    hub.user("una").call("Retention/ChangeHold", json!({"record": held, "matter": "24-cv-1", "reason": "Order"}));
    let mut partner = Partner::of(&hub, &["screening"], json!({}));
    assert_eq!(partner.names(&hub).len(), 4);

    let archive = json!({"id": "ARCHIVE", "name": "Archive", "active": true});
    hub.user("isa-drafter").call("Agencies/Put", json!({"agency": archive}));
    let terms = json!({"functions": [InterfaceExchange, Export], "datasets": ["tecs"]});
    let digest = digest_of_handover(&hub.agree("ARCHIVE", "isa", terms));
    let (ann, first, second) = (hub.user("ann"), hub.user("una"), hub.user("dov"));
    ann.call("Subjects/Update", json!({"id": changed, "expected_version": 1, "subject": person("Bo Later")}));
    attach(&pictured);

    let records = json!([due, image, changed, pictured, held, wanted, restricted]);
    let check = || second.call("Handovers/Check", json!({"digest": digest, "records": records}));
    let before = check();
    assert_eq!(before["statuses"], json!(["due", "attached", "changed", "has-more", "held", "in-force", "unknown"]));
    let order = json!({"digest": digest, "on": before["on"], "schedule_version": before["schedule_version"], "reason": "Moved"});
    first.fails("Handovers/Delete", with(order.clone(), json!({"digest": "ab".repeat(32)})), "digest");
    assert_eq!(second.call("Handovers/Delete", order.clone())["change"], "submitted");
    second.call("Handovers/Delete", with(order.clone(), json!({"withdraw": true})));
    for _ in 0..2 {
        assert_eq!(first.call("Handovers/Delete", order.clone())["change"], "submitted");
    }
    // A day may be named only once it has begun on a majority of the nodes.
    let number = retry("the order", || second.try_call("Handovers/Delete", order.clone()))["version"].take();
    let certificate = retry("the purge", || {
        let mut list = second.call("Retention/ListCertificates", json!({"up_to": number}));
        if list["certificates"][0]["state"] == "complete" {
            Ok(list["certificates"][0].take())
        } else {
            Err(list.to_string())
        }
    });
    assert_eq!(certificate["classes"], json!(["handover"]));
    assert_eq!(certificate["counts"], json!([{"class": "subject", "status": "purged", "records": 1}]));
    assert_eq!(check()["statuses"], json!(["gone", "gone", "changed", "has-more", "held", "in-force", "unknown"]));
    ann.call("Subjects/Get", json!({"id": restricted}));
    assert_eq!(partner.names(&hub), ["Bo Later", "Cy Pictured", "Di Held"]);

    // The purge has used up the first request, so the second person cannot start another alone.
    assert_eq!(check()["requested_by"], "");
    assert_eq!(second.call("Handovers/Delete", order.clone())["change"], "submitted");
    second.call("Handovers/Delete", with(order.clone(), json!({"withdraw": true})));
    assert_eq!(first.call("Handovers/Delete", order.clone())["change"], "submitted");

    // A request id stays with its handover, so that nobody can change what an order deletes.
    let reused = with(order, json!({"request_id": hub.cluster.clock(1).new_id(), "schedule_version": 999}));
    second.fails("Handovers/Delete", reused.clone(), "schedule_version");
    let other = json!({"digest": digest_of_handover(&hub.system("ARCHIVE", "link"))});
    // A request for one digest does not count for another.
    assert_eq!([&check()["requested_by"], &second.call("Handovers/Check", other.clone())["requested_by"]], ["una", ""]);
    let unnumbered = with(other.clone(), json!({"on": before["on"], "reason": "Moved"}));
    assert_eq!(first.call("Handovers/Delete", unnumbered)["change"], "submitted");
    second.fails("Handovers/Delete", with(reused, other), "another handover");

    // Once the time has been set, a later edit can look older than the handover.
    let archive = hub.system("ARCHIVE", "link");
    let request = json!({"dataset": "tecs", "agreement": "isa", "owner": "CBP", "page_size": 1});
    let mut page = archive.call("Feeds/HandOver", request.clone());
    assert_ne!(page["cursor"], "");
    let set = TimeRecord { settings: 99, ..TimeRecord::first(hub.cluster.clock(1).now()) };
    store_in_directory(&hub, TIME.put(&(), &set).unwrap());
    second.fails("Handovers/Check", json!({"digest": digest}), "setting of the time");
    // That also holds for a handover that was running.
    while page["cursor"] != "" {
        page = archive.call("Feeds/HandOver", with(request.clone(), json!({"cursor": page["cursor"]})));
    }
    second.fails("Handovers/Check", json!({"digest": page["summary"]["digest"]}), "setting of the time");
}
