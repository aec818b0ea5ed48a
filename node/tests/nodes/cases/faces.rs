//! Photographs and face comparisons through the API. The tests play the gateway and its partner.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::*;
use crate::cluster::{PNG, eventually};
use crate::interfaces::{Caller, Hub, with};
use crate::shards::OPERATOR;

const JPEG_2000: &[u8] = include_bytes!("../../../../crates/portrait/tests/images/lossless.jp2");
const OFFICER: [Function; 4] = [PrimaryQuery, CrossingRecord, QueryHistory, RecordView];
const WRITER: [Function; 6] = [LookoutCreate, LookoutUpdate, RecordCreate, RecordUpdate, RecordView, DocumentFeed];
const PHOTOGRAPHS: &str = "Faces/Photographs";
const COMPARE: &str = "Faces/Compare";
const ANSWER: &str = "FaceRelay/Answer";

/// A data group with one face, in base64.
fn dg2() -> String {
    let length = |bytes: usize| ((JPEG_2000.len() + bytes) as u32).to_be_bytes();
    let record = [&b"FAC\x00010\x00"[..], &length(46), &[0, 1], &length(32), &[0; 28], JPEG_2000].concat();
    let tags: [&[u8]; 4] = [&[0x5F, 0x2E], &[0x7F, 0x60], &[0x7F, 0x61], &[0x75]];
    let wrap = |inner: Vec<u8>, tag: &[u8]| [tag, &[0x82], &(inner.len() as u16).to_be_bytes(), &inner].concat();
    STANDARD.encode(tags.into_iter().fold(record, wrap))
}

fn image(record: &Value, caption: &str) -> Value {
    json!({"record": record, "caption": caption, "content": PNG})
}

fn decision(traveller: &Value) -> Value {
    let travellers = json!([{"traveller": traveller, "disposition": "admitted"}]);
    json!({"encounter": new_id().to_string(), "lane": "1", "travellers": travellers})
}

#[test]
fn a_port_shows_each_source_and_no_sign_of_a_hidden_lookout() {
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &OFFICER, Dataset::ALL),
        ("novice", General, &[PrimaryQuery], Dataset::ALL),
        ("analyst", General, &WRITER, Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ])
    .behind_a_port();
    let [ann, novice, analyst] = ["ann", "novice", "analyst"].map(|user| User::signed_on(&cluster, user));
    let [open, hidden, bare] = ["1", "4", "1"].map(|level| analyst.lookout("Ivo Brandt", "refer", level));
    for lookout in [&open, &hidden] {
        analyst.call("Images/Attach", image(lookout, "Booking"));
    }
    let document = json!({"kind": "passport", "number": "G77", "country": "USA", "names": ["Ivo Brandt"]});
    let passport = analyst.call("Documents/Create", json!({"document": document}))["id"].take();
    crate::feeds::issue_on(&cluster, &analyst.1, "enhanced-licence", "D23145890");
    let shown =
        json!({"lane": "1", "travellers": [{"document": "D23145890:USA", "document_kind": "enhanced-licence"}]});
    let standing = || ann.call("Primary/Inspect", shown.clone())["travellers"][0]["document"].take();
    // Not even the lane is told the record ID of an enhanced licence.
    assert_eq!(eventually(|| Some(standing()).filter(|it| it["state"] == "valid"))["id"], "");
    let licence = json!(model::base::ids::RecordId::of_source("documents:enhanced-licence", "1").to_string());
    let issuer_photograph = with(image(&passport, "Issued"), json!({"content": STANDARD.encode(JPEG_2000)}));
    assert!(analyst.call("Images/Attach", issuer_photograph)["warnings"].to_string().contains("PNG of 48 by 64"));
    let truncated = with(image(&passport, "Cut"), json!({"content": STANDARD.encode(&JPEG_2000[..500])}));
    analyst.fails("Images/Attach", truncated, "content: is damaged");
    let crossings = ["Oldest", "Older", ""].map(|caption| {
        let id = ann.call("Primary/Dispose", decision(&json!({"name": "Ivo Brandt"})))["crossings"][0].take();
        if !caption.is_empty() {
            ann.call("Images/Attach", image(&id, caption));
        }
        id
    });

    let request = json!({
        "dg2": dg2(), "document": passport, "lookouts": [hidden, open, bare, open],
        "crossings": [crossings[2], crossings[1], crossings[0]],
    });
    let answer = ann.call(PHOTOGRAPHS, request.clone());
    let shown = &answer["photographs"];
    assert_eq!(each(shown, "source"), json!(["chip", "issuer", "lookout", "crossing"]), "{}", answer["gaps"]);
    assert_eq!(each(shown, "caption"), json!(["", "Issued", "Booking", "Older"]));
    assert_eq!(each(shown, "record"), json!(["", passport, open, crossings[1]]));
    assert_eq!(json!([shown[0]["media_type"], answer["gaps"], answer["can_compare"]]), json!(["image/png", [], false]));
    assert_eq!(shown[0]["content"], shown[1]["content"]);
    assert_eq!(each(&novice.call(PHOTOGRAPHS, request)["photographs"], "source"), json!(["chip"]));

    let missing = json!("ab".repeat(16));
    for (document, lookout) in [(&licence, &hidden), (&missing, &missing), (&open, &bare)] {
        let answer = ann.call(PHOTOGRAPHS, json!({"document": document, "lookouts": [lookout]}));
        assert_eq!(json!([answer["photographs"], answer["gaps"]]), json!([[], []]));
    }
    let answer = ann.call(PHOTOGRAPHS, json!({"dg2": PNG, "lookouts": [open]}));
    assert_eq!(each(&answer["gaps"], "code"), json!(["unreadable"]));
    assert_eq!(each(&answer["photographs"], "content"), json!([PNG]));
    ann.fails(PHOTOGRAPHS, json!({"lookouts": vec![&open; 17]}), "lookouts");
    ann.fails(PHOTOGRAPHS, json!({"document": "G77"}), "document");
    analyst.fails(PHOTOGRAPHS, json!({"dg2": dg2()}), "R11");
}

#[test]
fn an_island_shows_the_chip_and_names_what_is_out_of_reach() {
    let (cluster, session) = super::offline::island(false);
    let answer = User(&cluster, session).call(PHOTOGRAPHS, json!({"dg2": dg2(), "lookouts": ["ab".repeat(16)]}));
    assert_eq!(each(&answer["photographs"], "source"), json!(["chip"]));
    assert_eq!(each(&answer["gaps"], "code"), json!(["offline"]));
    assert_eq!(answer["can_compare"], false);
}

fn hub() -> Hub {
    Hub::start(&[
        ("ann", General, &OFFICER, Dataset::ALL),
        ("analyst", General, &WRITER, Dataset::ALL),
        ("novice", General, &[PrimaryQuery], Dataset::ALL),
        ("keeper", General, &[DisclosureRead, RecordView], Dataset::ALL),
        ("auditor", General, &[AuditRead], Dataset::ALL),
    ])
}

fn declare(hub: &Hub, deadline_ms: u32) {
    hub.declare(json!({"name": "ident", "partner": "FBI", "query": {"service": "face", "deadline_ms": deadline_ms}}));
}

fn lease(system: &Caller) {
    system.call("Exchange/Lease", json!({"interface": "ident", "holder": "test", "seconds": 300}));
}

fn reply(task: &Value, answer: Value) -> Value {
    json!({"interface": "ident", "task": task["id"], "answer": answer})
}

/// The result of a comparison, and the task that reached the partner, if any. `partner` gives its answer.
fn compare(officer: &Caller, system: &Caller, fields: Value, partner: impl Fn(&Value) -> Value) -> (Value, Value) {
    std::thread::scope(|scope| {
        let comparing = scope.spawn(|| officer.call(COMPARE, with(json!({"live": PNG}), fields)));
        let mut task = Value::Null;
        while task.is_null() && !comparing.is_finished() {
            task = system.call("FaceRelay/Take", json!({"interface": "ident", "wait_ms": 100}))["task"].take();
        }
        if !task.is_null() {
            system.call(ANSWER, reply(&task, partner(&task)));
        }
        (comparing.join().unwrap(), task)
    })
}

fn conclusion(result: &str) -> Value {
    json!({"result": result, "score": 97, "system": "Test matcher"})
}

#[test]
fn a_comparison_informs_the_officer_and_never_changes_the_verdict() {
    let hub = hub();
    let (ann, chip) = (hub.user("ann"), json!({"dg2": dg2()}));
    let unanswered = || {
        let answer = ann.call(COMPARE, with(json!({"live": PNG}), chip.clone()));
        assert_eq!(answer["result"], "unavailable");
        answer["status"].clone()
    };
    let inspect = || ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [{"name": "Mia Solano"}]}));
    let before = inspect();
    assert_eq!((&before["advice"], unanswered()), (&json!("go"), json!("no-partner")));
    let system = hub.agree("FBI", "isa", json!({}));
    declare(&hub, 30_000);
    let declared = hub.user("manager").call("Interfaces/Get", json!({"name": "ident"}))["interface"].take();
    assert_eq!(json!([declared["query"]["service"], declared["fields"]]), json!(["face", []]));
    assert_eq!(unanswered(), "no-gateway");
    lease(&system);
    assert_eq!(ann.call(PHOTOGRAPHS, json!({}))["can_compare"], true);
    ann.fails(COMPARE, json!({"live": PNG}), "dg2");
    ann.fails(COMPARE, with(json!({"live": "AAAA"}), chip.clone()), "live: is not JPEG");
    ann.fails(COMPARE, with(json!({"live": PNG, "partner": "ncic"}), chip.clone()), "partner");

    let request = with(json!({"encounter": before["encounter"]}), chip.clone());
    let (answer, task) = compare(&ann, &system, request, |task| {
        for (garbage, field) in [
            (json!({"result": "go"}), "answer.result"),
            (json!({"score": 101}), "answer.score"),
            (json!({"system": "\u{1b}[2J"}), "answer.system"),
        ] {
            system.fails(ANSWER, reply(task, with(conclusion("same"), garbage)), field);
        }
        conclusion("different")
    });
    let result = json!([answer["result"], answer["score"], answer["system"], answer["partner"]]);
    assert_eq!(result, json!(["different", 97, "Test matcher", "ident"]));
    let sent = json!([task["user"], task["live"]["content"], task["reference"]["media_type"]]);
    assert_eq!(sent, json!(["ann", PNG, "image/png"]));
    system.fails(ANSWER, reply(&task, conclusion("same")), "has been answered");
    let after = inspect();
    assert_eq!((&after["verdict"], &after["as_of"]["partners"]), (&before["verdict"], &Value::Null));
    let auditor = hub.user("auditor");
    let search = json!({"kinds": ["federated-query", "federated-relay"], "user": "ann"});
    let is_audited = (0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        let events = auditor.call("Audit/Search", search.clone())["events"].to_string();
        ["live_sha256", "ident of FBI", "different", "Test matcher"].iter().all(|term| events.contains(term))
    });
    assert!(is_audited);

    let (down, _) = compare(&ann, &system, chip.clone(), |_| json!({"result": "unavailable", "status": "failed"}));
    assert_eq!(json!([down["result"], down["status"]]), json!(["unavailable", "failed"]));
    declare(&hub, 100);
    assert_eq!(unanswered(), "timeout");
    hub.end_agreement("FBI", "isa");
    assert_eq!(unanswered(), "agreement-ended");
}

#[test]
fn a_stored_photograph_is_sent_to_a_partner_only_if_allowed_and_is_recorded_as_a_disclosure() {
    let hub = hub();
    let system = hub.agree("FBI", "isa", json!({"levels": ["1", "3", "4"]}));
    declare(&hub, 30_000);
    lease(&system);
    let [ann, analyst, keeper] = ["ann", "analyst", "keeper"].map(|user| hub.user(user));
    let attach_photograph = |user: &Caller, record: Value| json!({"image": user.call("Images/Attach", image(&record, "Face"))["id"], "record": record});
    let [open, restricted, hidden] = ["1", "3", "4"].map(|level| {
        let names = json!([{"kind": "primary", "full": "Ivo Brandt"}]);
        let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "Wanted"});
        attach_photograph(
            &analyst,
            analyst.call("Lookouts/Create", json!({"lookout": lookout, "level": level}))["id"].take(),
        )
    });
    let holder = json!({"name": "Anna Eriksson", "document": "D23145890:USA", "document_kind": "enhanced-licence"});
    let with_licence = attach_photograph(&ann, ann.call("Primary/Dispose", decision(&holder))["crossings"][0].take());
    let disclosures =
        |photo: &Value| keeper.call("Disclosures/List", json!({"record": photo["record"]}))["entries"].take();

    let (answer, task) = compare(&ann, &system, open.clone(), |_| conclusion("same"));
    assert_eq!(json!([answer["result"], task["reference"]["content"]]), json!(["same", PNG]));
    assert!(!task.to_string().contains(open["record"].as_str().unwrap()));
    let entry = disclosures(&open)[0].take();
    assert_eq!(
        json!([entry["subject"], entry["to"]["agency"], entry["reference"]]),
        json!(["Ivo Brandt", "FBI", "isa"])
    );
    for withheld in [restricted, with_licence] {
        let (answer, task) = compare(&ann, &system, withheld.clone(), |_| conclusion("same"));
        assert_eq!(json!([answer["status"], task, disclosures(&withheld)]), json!(["withheld", null, []]));
    }
    ann.fails(COMPARE, with(json!({"live": PNG}), hidden), "no-record-available");
    let shown = hub.user("novice").call(PHOTOGRAPHS, json!({"lookouts": [open["record"]]}));
    let (auditor, search) = (hub.user("auditor"), json!({"kinds": ["image-view"], "user": "novice"}));
    let is_audited = (0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        auditor.call("Audit/Search", search.clone())["events"].to_string().contains("refused")
    });
    assert!(is_audited && shown["photographs"] == json!([]), "the photograph is withheld and the refusal is audited");
    analyst.call("Images/Detach", open.clone());
    ann.fails(COMPARE, with(json!({"live": PNG}), open), "detached");
}
