//! Hits from partner systems in secondary inspection. The tests make the gateway's calls themselves.

use super::*;
use crate::interfaces::{Caller, Hub, with};

const WARRANT: &str = "Murder warrant";

/// A cluster with the partner `ncic`. `ann` and `chief` may query it and see its hits; `novice` may not.
fn hub() -> Hub {
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, RecordView];
    let hub = Hub::start(&[
        ("ann", General, &[&officer[..], &[NcicQuery]].concat(), Dataset::ALL),
        ("novice", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &[CaseApprove, RecordView, NcicQuery], Dataset::ALL),
    ]);
    let system = hub.agree("FBI", "isa", json!({"functions": [InterfaceExchange, NcicQuery]}));
    hub.declare(json!({"name": "ncic", "partner": "FBI", "query": {"service": "ncic", "deadline_ms": 30_000}}));
    system.call("Exchange/Lease", json!({"interface": "ncic", "holder": "test", "seconds": 300}));
    hub
}

fn family() -> Value {
    json!([traveller("Dmitri Volk", "G1000001"), traveller("Ines Quintanilla", "G2000002")])
}

fn inspect(officer: &Caller) -> Value {
    officer.call("Primary/Inspect", json!({"lane": "1", "travellers": family()}))["encounter"].take()
}

fn refer(officer: &Caller, encounter: &Value) -> Value {
    let decided = [0, 1].map(|at| json!({"traveller": family()[at], "disposition": "referred"}));
    each(
        &officer.call("Primary/Dispose", json!({"encounter": encounter, "lane": "1", "travellers": decided}))["cases"],
        "id",
    )
}

/// Reports the first traveller as armed.
fn answer(hub: &Hub) {
    let (system, take) = (hub.system("FBI", "link"), json!({"interface": "ncic", "queries": 1, "wait_ms": 10_000}));
    let task = system.call("FederationRelay/Take", take)["tasks"][0]["id"].take();
    let hits = json!([{"subject": 0, "reference": "W123", "summary": WARRANT, "dangerous": true}]);
    system.call(
        "FederationRelay/Answer",
        json!({"interface": "ncic", "task": task, "answer": {"status": "checked", "hits": hits}}),
    );
}

#[track_caller]
fn get(user: &Caller, id: &Value) -> Value {
    user.call("Cases/Get", json!({"id": id}))
}

#[track_caller]
fn on_newest_version(user: &Caller, id: &Value, fields: Value) -> Value {
    with(json!({"id": id, "expected_version": get(user, id)["version"]}), fields)
}

fn conclusion() -> Value {
    json!({"steps": [{"conclude": {"disposition": "refused"}}]})
}

#[test]
fn a_partner_hit_is_stored_warns_everyone_and_is_decided_by_someone_who_may_see_it() {
    let hub = hub();
    let [ann, novice] = ["ann", "novice"].map(|user| hub.user(user));
    let encounter = inspect(&ann);
    answer(&hub);
    let ids = refer(&ann, &encounter);
    let (id, companion) = (&ids[0], get(&novice, &ids[1]));
    assert_eq!(companion["details"]["secondary"]["safety"], json!(["companion-armed-and-dangerous"]));
    assert_eq!(json!([companion["partner_hits"], companion["unchecked_partners"]]), json!([[], []]));

    novice.call("Secondary/Change", on_newest_version(&novice, id, json!({"steps": [{"take": ""}]})));
    assert_eq!(each(&get(&novice, id)["partner_hits"], "dangerous"), json!([true]));
    novice.fails("Secondary/Change", on_newest_version(&novice, id, conclusion()), "every partner hit");
    let hit = json!({"partner_hit": 1, "reason": "Cannot see it"});
    let verdict = json!({"partner_hit": 1, "verdict": "confirmed", "reason": format!("{WARRANT} confirmed")});
    novice.fails("Secondary/DecideHit", on_newest_version(&novice, id, verdict.clone()), "cannot see");
    ann.fails("Secondary/DecideHit", on_newest_version(&ann, id, verdict.clone()), "novice has this inspection");
    novice.call("Secondary/Escalate", on_newest_version(&novice, id, hit));
    assert_eq!(each(&ann.call("Secondary/Escalations", json!({}))["cases"], "id"), json!([id]));
    assert_eq!(get(&ann, id)["partner_hits"][0]["record"]["summary"], WARRANT);
    ann.call("Secondary/DecideHit", on_newest_version(&ann, id, verdict));
    novice.call("Secondary/Change", on_newest_version(&novice, id, conclusion()));

    let shown = get(&novice, id);
    assert_eq!(json!([shown["state"], shown["partner_hits"][0]["verdict"]]), json!(["submitted", "confirmed"]));
    assert!(!shown.to_string().contains(WARRANT) && !shown.to_string().contains("W123"), "{shown}");
}

#[test]
fn a_late_hit_stops_the_conclusion_or_the_sign_off_that_finds_it() {
    for is_concluded in [false, true] {
        // Use a new cluster for each case, because a repeated inspection reuses the partners' answers to the first.
        let hub = hub();
        let [ann, novice, chief] = ["ann", "novice", "chief"].map(|user| hub.user(user));
        // The two cases also differ in their plate, so that neither check could reuse the other's answer.
        let check = json!({"lane": "1", "travellers": family(), "plate": if is_concluded { "TX:ABC1234" } else { "" }});
        let id = &refer(&ann, &ann.call("Primary/Inspect", check)["encounter"])[0];
        novice.call("Secondary/Change", on_newest_version(&novice, id, json!({"steps": [{"take": ""}]})));
        assert_eq!(get(&novice, id)["unchecked_partners"], json!(["ncic: pending"]));
        if is_concluded {
            let warnings =
                novice.call("Secondary/Change", on_newest_version(&novice, id, conclusion()))["warnings"].to_string();
            assert!(warnings.contains("ncic: pending"), "{warnings}");
        }
        answer(&hub);
        let (user, call, steps) = match is_concluded {
            true => (&chief, "Cases/Review", json!({"steps": [{"sign_off": ""}]})),
            false => (&novice, "Secondary/Change", conclusion()),
        };
        user.fails(call, on_newest_version(user, id, steps.clone()), "a partner has reported a new hit");
        user.fails(call, on_newest_version(user, id, steps), "partner hit");
        let case = get(&novice, id);
        assert_eq!(
            json!([case["details"]["secondary"]["safety"], case["unchecked_partners"]]),
            json!([["armed-and-dangerous"], []])
        );
    }
}

#[test]
fn the_sign_off_asks_a_partner_that_nobody_could_ask_before() {
    let hub = hub();
    let [novice, chief] = ["novice", "chief"].map(|user| hub.user(user));
    let id = &refer(&novice, &inspect(&novice))[0];
    novice.call("Secondary/Change", on_newest_version(&novice, id, json!({"steps": [{"take": ""}]})));
    novice.call("Secondary/Change", on_newest_version(&novice, id, conclusion()));
    let sign_off = on_newest_version(&chief, id, json!({"steps": [{"sign_off": ""}]}));
    std::thread::scope(|scope| {
        scope.spawn(|| answer(&hub));
        chief.fails("Cases/Review", sign_off, "a partner has reported a new hit");
    });
}
