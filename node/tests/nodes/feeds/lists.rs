//! A memorandum grants one list of `tecs`, such as the watch list, passports (ACRQ) or a state's licences (NEDS).

use super::sharing::store_memorandum;
use super::*;
use crate::cluster::eventually;

const READING: [model::access::function::Function; 4] = [PrimaryQuery, SubjectQuery, RecordView, RecordList];

/// Sends one item through a new interface of DOS, and returns its record's id.
fn receive(hub: &Hub, interface: &str, data_type: &str, data: Value) -> Value {
    hub.declare(json!({"name": interface, "partner": "DOS", "inbound": [data_type]}));
    let item = json!({"type": data_type, "reference": "1", "version": 1, "data": data.to_string()});
    let mut sent = hub.system("DOS", "link").call("Exchange/Receive", json!({"interface": interface, "items": [item]}));
    assert_eq!(sent["results"][0]["outcome"], "created", "{sent}");
    sent["results"][0]["record"].take()
}

fn document(kind: &str, number: &str, status: &str) -> Value {
    json!({"kind": kind, "number": number, "country": "USA", "names": ["Ivo Brandt"], "status": status})
}

/// Grants one of DOS's interfaces' lists. Call it before the grantee's first call, which caches its rights.
fn grant(hub: &Hub, interface: &str, grantee: Value, verbs: Value) {
    let subject = json!([1, format!("DOS/list:interface:{interface}")]);
    store_memorandum(hub, interface, json!({"owner": "DOS", "subject": subject, "grantee": grantee, "verbs": verbs}));
}

fn hits(caller: &Caller, name: &str) -> Value {
    each(&caller.call("Screening/Screen", json!({"name": name, "freshness": "linearizable"}))["hits"], "id")
}

fn found(caller: &Caller) -> Value {
    let question = json!({"name": "Ivo Brandt", "freshness": "linearizable"});
    let request = json!({"question": question, "kinds": ["lookout", "travel-document"]});
    each(&caller.call("Inquiries/Find", request)["found"], "id")
}

fn inspect(officer: &Caller, traveller: Value) -> Value {
    officer.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))
}

#[test]
fn f1_f79_a_granted_list_opens_nothing_else_and_hidden_records_still_refer() {
    let hub = Hub::start(&[
        ("whole", General, &READING, &[Dataset::Tecs]),
        ("watcher", General, &READING, &[Dataset::Bci]),
        ("consul", General, &READING, &[Dataset::Bci]),
        ("border", General, &READING, &[Dataset::Bci]),
        ("auditor", General, &[AuditRead], Dataset::ALL),
    ]);
    hub.agree("DOS", "isa", json!({}));
    let watched = receive(&hub, "wls", "lookout", lookout("Ivo Brandt"));
    let wanted = receive(&hub, "wanted", "lookout", lookout("Mira Okonkwo"));
    let passport = receive(&hub, "acrq", "travel-document", document("passport", "P1234567", "valid"));
    let other = receive(&hub, "cards", "travel-document", document("trusted-traveller", "T98765432", "valid"));
    let licence = receive(&hub, "neds", "travel-document", document("enhanced-licence", "E1234567", "valid"));
    receive(&hub, "tribe", "travel-document", document("tribal-card", "R7654321", "stolen"));
    for (interface, user) in [("wls", "watcher"), ("acrq", "consul"), ("neds", "border")] {
        grant(&hub, interface, json!([2, [user]]), json!(READING));
    }
    let [whole, watcher, consul, border] = ["whole", "watcher", "consul", "border"].map(|user| hub.user(user));

    assert_eq!(found(&whole).as_array().unwrap().len(), 3);
    assert_eq!(hits(&whole, "Mira Okonkwo"), json!([wanted]));
    assert_eq!([found(&watcher), found(&consul), found(&border)], [json!([watched]), json!([passport]), json!([])]);
    assert_eq!([hits(&watcher, "Ivo Brandt"), hits(&watcher, "Mira Okonkwo")], [json!([watched]), json!([])]);
    assert_eq!(hits(&consul, "Ivo Brandt"), json!([]));
    // The audit log has the match that the grant does not open.
    let missed = watcher.call("Screening/Screen", json!({"name": "Mira Okonkwo", "freshness": "linearizable"}));
    let (auditor, read) = (hub.user("auditor"), json!({"receipt": missed["audit"]["receipt"]}));
    let event = eventually(|| auditor.try_call("Audit/Read", read.clone()).ok()?["events"].get(0).cloned());
    assert_eq!(each(&event["denied"], "id"), json!([wanted]));
    assert_eq!(each(&watcher.call("Lookouts/List", json!({}))["lookouts"], "id"), json!([watched]));
    watcher.call("Lookouts/Get", json!({"id": watched}));
    watcher.fails("Lookouts/Get", json!({"id": wanted}), "no-record");
    watcher.fails("Documents/Get", json!({"id": passport}), "no-record");
    consul.call("Documents/Get", json!({"id": passport}));
    consul.fails("Documents/Get", json!({"id": other}), "no-record");
    // No grant opens an enhanced licence outside a lane (R19).
    border.fails("Documents/Get", json!({"id": licence}), "no-record");

    let referred = inspect(&watcher, json!({"name": "Mira Okonkwo"}));
    assert_eq!([&referred["advice"], &referred["travellers"][0]["hits"][0]["source"]], ["refer", ""], "{referred}");
    let state = |officer: &Caller, kind: &str, number: &str| {
        let card = json!({"name": "Ivo Brandt", "document": number, "document_kind": kind, "document_country": "USA"});
        inspect(officer, card)["travellers"][0]["document"]["state"].take()
    };
    let licence_states = [&whole, &border, &watcher].map(|officer| state(officer, "enhanced-licence", "E1234567"));
    assert_eq!(licence_states, ["valid", "valid", "unknown"]);
    assert_eq!(state(&watcher, "tribal-card", "R7654321"), "stolen");
}

#[test]
fn f79_a_system_gets_a_granted_list_only_within_its_agreement() {
    let hub = hub();
    hub.agree("DOS", "isa", json!({}));
    let watched = receive(&hub, "wls", "lookout", lookout("Ivo Brandt"));
    receive(&hub, "wanted", "lookout", lookout("Mira Okonkwo"));
    grant(&hub, "wls", json!([1, "FBI"]), json!([InterfaceExchange, SubjectQuery]));
    // A memorandum that names a user is not for a system of that name.
    grant(&hub, "wanted", json!([2, ["link"]]), json!([InterfaceExchange, SubjectQuery]));

    let terms = json!({"functions": [InterfaceExchange, SubjectQuery], "levels": ["3"]});
    assert_eq!(Partner::of(&hub, &["lookout"], terms).names(&hub), ["Ivo Brandt"]);
    let system = hub.system("FBI", "link");
    assert_eq!([hits(&system, "Ivo Brandt"), hits(&system, "Mira Okonkwo")], [json!([watched]), json!([])]);

    // This agreement does not name `tecs`.
    hub.end_agreement("FBI", "isa");
    let terms = json!({"functions": [SubjectQuery], "datasets": ["bci"], "levels": ["3"]});
    assert_eq!(hits(&hub.agree("FBI", "isa-2", terms), "Ivo Brandt"), json!([]));
}

#[test]
fn a_feed_of_a_granted_list_has_no_photographs() {
    let hub = hub();
    hub.agree("DOS", "isa", json!({}));
    let pictured = crate::interfaces::with(lookout("Ivo Brandt"), json!({"photograph": crate::cluster::PNG}));
    let watched = receive(&hub, "wls", "lookout", pictured);
    grant(&hub, "wls", json!([1, "FBI"]), json!([InterfaceExchange]));
    let mut partner = Partner::of(&hub, &["lookout"], json!({"levels": ["3"]}));
    hub.declare(json!({"name": "out", "partner": "FBI", "outbound": ["lookout"], "fields": ["names", "photograph"]}));
    assert_eq!(partner.names(&hub), ["Ivo Brandt"]);
    assert!(partner.copy[&watched.to_string()]["data"].get("photograph").is_none());

    // Nor does the feed show that an image has changed.
    let data = crate::interfaces::with(lookout("Ivo Brandt"), json!({"photograph": ""})).to_string();
    let request = json!({"interface": "wls", "items": [{"reference": "1", "version": 1, "data": data}]});
    hub.system("DOS", "link").call("Exchange/Receive", request);
    assert_eq!(partner.drain(&hub), json!([]));
}

#[test]
fn a_cluster_at_level_14_refuses_to_grant_a_list() {
    let cluster = crate::cluster::Cluster::at_level(model::cluster::level::Level::NATIONAL);
    let terms = json!({
        "owner": "CBP", "class": "CBP/list:interface:wls", "to_agency": "ATF", "verbs": ["record-view"],
        "from": "2026-01-01T00:00:00Z", "to": "2026-12-01T00:00:00Z",
    });
    let drafter = crate::cluster::User::of(&cluster, "drafter", "CBP");
    drafter.fails("Memoranda/Draft", json!({"memorandum": "wls", "terms": terms}), "level 15");
}
