//! Leases, cursors, status and dead letters.

use model::access::interface::DEAD_LETTERS_MAX;

use super::inbound::item;
use super::*;

fn atf_request(fields: Value) -> Value {
    with(json!({"interface": "atf"}), fields)
}

fn status(manager: &Caller) -> Value {
    manager.call("Interfaces/Get", json!({"name": "atf"}))["status"].take()
}

#[test]
fn a_gateway_takes_over_with_the_cursors_and_replays_dead_letters() {
    let hub = Hub::start(&[("analyst", General, &[InterfaceManage, RecordView, LookoutCreate], Dataset::ALL)]);
    let system = hub.agree("ATF", "isa", json!({}));
    let atf = json!({
        "name": "atf", "partner": "ATF", "inbound": ["lookout", "travel-document"], "outbound": ["lookout"],
        "max_age_seconds": 3600,
    });
    hub.declare(atf.clone());
    let epoch = takeover(&hub, &system);
    inbound_letters(&hub, &system, &epoch, &atf);
    outbound_letters(&hub, &system, &epoch, &atf);
}

fn takeover(hub: &Hub, system: &Caller) -> Value {
    let lease = |holder: &str, more| {
        system.call("Exchange/Lease", with(atf_request(json!({"holder": holder, "seconds": 300})), more))
    };
    let save =
        |epoch: &Value, value: &str| atf_request(json!({"epoch": epoch, "cursor": {"name": "feed", "value": value}}));
    system.fails("Exchange/SaveCursor", save(&json!(0), "none"), "stale-version");
    let first = lease("a", json!({}))["epoch"].take();
    system.call("Exchange/SaveCursor", save(&first, "one"));
    assert_eq!(lease("b", json!({"release": true}))["status"]["holder"], "a");
    assert_eq!(lease("b", json!({}))["held"], false);
    assert_eq!(lease("a", json!({"error": "HTTP 503"}))["status"]["state"], "failing");
    assert_eq!(lease("a", json!({"lag_seconds": 4000}))["status"]["state"], "stale");
    assert_eq!(lease("a", json!({"seconds": 2}))["epoch"], first);

    let second = eventually(|| Some(lease("b", json!({}))).filter(|it| it["held"] == true));
    assert_eq!(second["cursors"], json!([{"name": "feed", "value": "one"}]));
    system.fails("Exchange/SaveCursor", save(&first, "late"), "stale-version");
    system.fails("Exchange/Replays", atf_request(json!({"epoch": first})), "stale-version");
    let now = status(&hub.user("manager"));
    assert_eq!([&now["state"], &now["holder"], &now["last_error"]], ["running", "b", "HTTP 503"]);
    lease("b", json!({"release": true}));
    system.fails("Exchange/SaveCursor", save(&second["epoch"], "late"), "stale-version");
    lease("a", json!({}))["epoch"].take()
}

fn inbound_letters(hub: &Hub, system: &Caller, epoch: &Value, atf: &Value) {
    let (manager, analyst) = (hub.user("manager"), hub.user("analyst"));
    let receive =
        |items: &Value| system.call("Exchange/Receive", atf_request(json!({"items": items})))["results"].take();
    let read = |who: &Caller, id: &Value| {
        who.call("Interfaces/GetDeadLetter", atf_request(json!({"id": id})))["letters"][0].take()
    };
    let subject = json!({"subject": "person", "names": [{"kind": "primary", "full": "Ivo Brandt"}]});
    let items = json!([item("screening", "s", 1, subject), item("travel-document", "d", 1, json!({"kind": "edl"}))]);
    let ids = each(&receive(&items), "dead_letter");
    assert_eq!(each(&receive(&items), "dead_letter"), ids);
    let listed = manager.call("Interfaces/ListDeadLetters", atf_request(json!({})));
    assert_eq!(each(&listed["letters"], "attempts"), json!([2, 2]));
    assert!(!format!("{listed}{}", read(&manager, &ids[0])).contains("Brandt"));
    assert!(read(&analyst, &ids[0]).to_string().contains("Brandt"));
    assert_eq!(read(&analyst, &ids[1])["withheld"], true, "it could be an enhanced licence");

    hub.declare(with(atf.clone(), json!({"inbound": ["screening", "travel-document"], "level": "3"})));
    assert_eq!(
        manager.call("Interfaces/ResolveDeadLetters", atf_request(json!({"all": true, "action": "replay"})))["count"],
        2
    );
    for letter in system.call("Exchange/Replays", atf_request(json!({"epoch": epoch})))["letters"].as_array().unwrap() {
        receive(&letter["items"]);
        system.call("Exchange/SettleReplay", atf_request(json!({"epoch": epoch, "id": letter["id"]})));
    }
    let left = manager.call("Interfaces/ListDeadLetters", atf_request(json!({})))["letters"].take();
    assert_eq!((each(&left, "id"), each(&left, "replay")), (json!([ids[1]]), json!([false])));
    let again = receive(&json!([items[0], item("screening", "bad", 1, json!({}))]));
    assert_eq!(each(&again, "outcome"), json!(["unchanged", "refused"]));
    analyst.fails("Subjects/Get", json!({"id": again[0]["record"]}), "no-record-available");

    hub.declare(atf.clone());
    assert_eq!(read(&analyst, &again[1]["dead_letter"])["withheld"], true, "it arrived at level 3");
    let discard = atf_request(json!({"all": true, "action": "discard"}));
    manager.fails("Interfaces/ResolveDeadLetters", discard.clone(), "reason");
    manager.call("Interfaces/ResolveDeadLetters", with(discard, json!({"reason": "Sent in error"})));
    assert_eq!(status(&manager)["dead_letters"], 0);
}

fn outbound_letters(hub: &Hub, system: &Caller, epoch: &Value, atf: &Value) {
    let analyst = hub.user("analyst");
    let sent = [("Ona Open", "1"), ("Hal Hidden", "3")].map(|(name, level)| {
        let made = analyst.call("Lookouts/Create", json!({"lookout": lookout(name), "level": level}));
        with(
            item("lookout", made["id"].as_str().unwrap(), 1, lookout("Old Copy")),
            json!({"kind": "lookout", "operation": "upsert"}),
        )
    });
    for letter in [json!({"id": "items", "items": sent}), json!({"id": "raw", "payload": "VU5C"})] {
        system.call(
            "Exchange/PutDeadLetter",
            atf_request(json!({"letter": with(letter, json!({"direction": "outbound"}))})),
        );
    }
    analyst.fails(
        "Interfaces/ResolveDeadLetters",
        atf_request(json!({"ids": ["raw"], "action": "replay"})),
        "cannot be replayed",
    );
    analyst.call("Interfaces/ResolveDeadLetters", atf_request(json!({"ids": ["items"], "action": "replay"})));
    let names = || {
        let replays = system.call("Exchange/Replays", atf_request(json!({"epoch": epoch}))).to_string();
        ["Ona Open", "Hal Hidden", "Old Copy"].map(|name| replays.contains(name))
    };
    assert_eq!(names(), [true, false, false]);
    hub.declare(with(atf.clone(), json!({"outbound": ["screening"]})));
    assert_eq!(names(), [false; 3]);
    system.call("Exchange/SettleReplay", atf_request(json!({"epoch": epoch, "id": "items", "error": "HTTP 400"})));
    assert_eq!([&status(&analyst)["dead_letters"], &status(&analyst)["replays"]], [2, 0]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_full_queue_of_dead_letters_fails_the_call_and_still_stores_good_items() {
    let hub = Hub::start(&[]);
    let (system, manager) = (hub.agree("ATF", "isa", json!({})), hub.user("manager"));
    hub.declare(json!({"name": "atf", "partner": "ATF", "inbound": ["lookout"]}));
    let bad: Vec<_> = (0..DEAD_LETTERS_MAX).map(|at| item("lookout", &at.to_string(), 1, json!({}))).collect();
    for items in bad.chunks(256) {
        system.call("Exchange/Receive", atf_request(json!({"items": items})));
    }
    let more = atf_request(
        json!({"items": [item("lookout", "bad", 1, json!({})), item("lookout", "good", 1, lookout("Ivo Brandt"))]}),
    );
    system.fails("Exchange/Receive", more.clone(), "no room");
    let discard = atf_request(json!({"all": true, "action": "discard", "reason": "Sent in error"}));
    assert_eq!(manager.call("Interfaces/ResolveDeadLetters", discard)["count"], DEAD_LETTERS_MAX);
    assert_eq!(each(&system.call("Exchange/Receive", more)["results"], "outcome"), json!(["refused", "unchanged"]));
}
