//! False matches of batch rows that an agency remembers.

use model::base::ids::RecordId;
use raft::storage::memory::MemoryEngine;

use super::offline::{isolate, status_when};
use super::*;
use crate::cluster::eventually;
use crate::shards::{OPERATOR, PORT};

const NAME: &str = "Casimir Oddlethorpe";

fn wanted(names: &[&str], reason: &str) -> Value {
    let kinds = ["primary", "alias"].into_iter();
    let names = Vec::from_iter(kinds.zip(names).map(|(kind, full)| json!({"kind": kind, "full": full})));
    json!({"subject": "person", "names": names, "birth_dates": ["1971-03-04"], "action": "refer", "reason": reason})
}

fn list(user: &User<'_>) -> Value {
    let id = user.call("Lookouts/Create", json!({"lookout": wanted(&[NAME], "Fraud"), "level": "1"}))["id"].take();
    user.call("Lookouts/Get", json!({"id": id}));
    id
}

fn row(lookout: &Value, birth_date: &str, reference: &str) -> Value {
    let queries = json!([{"name": NAME, "birth_date": birth_date}]);
    json!({"queries": queries, "reference": reference, "lookout": lookout, "version": 1})
}

fn clear(user: &User<'_>, row: &Value) -> Value {
    // A new cluster may not have reached its feature level yet.
    let request = json!({"request_id": new_id().to_string(), "row": row, "note": "Another person"});
    eventually(|| user.try_call("ClearedMatches/Clear", request.clone()).ok())
}

fn review(user: &User<'_>, row: &Value) -> Value {
    let answer = || user.call("ClearedMatches/Review", json!({"matches": [row]}));
    eventually(|| Some(answer()).filter(|it| it["partial"] == false))["matches"][0].take()
}

/// Null if the match is not cleared.
fn applies(user: &User<'_>, row: &Value) -> Value {
    review(user, row)["cleared"]["applies"].clone()
}

#[test]
fn a_false_match_stays_cleared_for_one_agency_until_either_side_changes() {
    let cluster = Cluster::start();
    let [ann, bob, cy] = ["ann", "bob", "cy"].map(|user| User::of(&cluster, user, "CBP"));
    let (id, other) = (list(&ann), list(&ann));
    let customer = row(&id, "", "C-17");
    ann.fails("ClearedMatches/Clear", json!({"row": customer}), "note: ");
    ann.fails("ClearedMatches/Clear", json!({"row": row(&id, "", ""), "note": "No"}), "reference: ");
    clear(&ann, &customer);
    let cleared = review(&bob, &customer)["cleared"].take();
    assert_eq!(
        json!([cleared["cleared_by"], cleared["note"], cleared["applies"]]),
        json!(["ann", "Another person", true])
    );
    assert_eq!(applies(&User::of(&cluster, "ann", "ICE"), &customer), Value::Null);
    for another in [row(&id, "", "C-18"), row(&id, "1980", "C-17"), row(&other, "", "C-17")] {
        assert_eq!(applies(&ann, &another), Value::Null, "{another}");
    }
    assert_eq!(ann.advice(&json!({"name": NAME, "birth_date": "1971-03-04"})), "refer");

    let close = row(&id, "1971-03-04", "");
    assert_eq!(each(&clear(&ann, &close)["warnings"], "field"), json!(["row"]));
    assert_eq!([applies(&ann, &close), applies(&cy, &close)], [true, false]);
    clear(&bob, &close);
    assert_eq!(applies(&cy, &close), true);
    assert_eq!(ann.advice(&json!({"name": NAME, "birth_date": "1971-03-04"})), "refer");
    cy.call("ClearedMatches/Withdraw", json!({"row": close}));
    assert_eq!(applies(&ann, &close), Value::Null);

    let update = |version: u64, lookout: Value| {
        ann.call("Lookouts/Update", json!({"id": id, "expected_version": version, "lookout": lookout}));
        eventually(|| (ann.call("Lookouts/Get", json!({"id": id}))["version"] == version + 1).then_some(()));
    };
    update(1, wanted(&[NAME], "Fraud and theft"));
    assert_eq!(applies(&bob, &customer), true);
    update(2, wanted(&[NAME, "Cas Thorpe"], "Fraud and theft"));
    eventually(|| applies(&bob, &customer).is_null().then_some(()));
    ann.fails("ClearedMatches/Clear", json!({"row": customer, "note": "Late"}), "has changed since");
}

#[test]
fn a_review_shows_only_what_the_caller_may_see_and_a_decision_is_audited() {
    let writes = [LookoutCreate, RecordView, BatchVetting, AuditRead];
    let cluster = Cluster::gated_with(&[("ann", &[BatchVetting]), ("bob", &writes)]);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let id = list(&bob);
    let secret = json!({"lookout": wanted(&[NAME], "Secret"), "level": "4", "labels": ["U:bob"]});
    let secret = bob.call("Lookouts/Create", secret)["id"].take();
    let (open, hidden) = (row(&id, "", "C-17"), row(&secret, "", "C-17"));
    clear(&bob, &open);
    clear(&bob, &hidden);
    assert_eq!(review(&bob, &open)["listed"][1], json!({"field": "birth_date", "values": ["1971-03-04"]}));
    assert_eq!((review(&ann, &open)["listed"].take(), applies(&ann, &open)), (json!([]), json!(true)));

    let missing = row(&json!("0123456789abcdef0123456789abcdef"), "", "C-17");
    assert_eq!(review(&ann, &hidden), review(&ann, &missing));
    let withdraw = |row: &Value| ann.try_call("ClearedMatches/Withdraw", json!({"row": row})).unwrap_err();
    assert_eq!(withdraw(&hidden), withdraw(&missing));
    assert_eq!(applies(&bob, &hidden), true);

    let event = eventually(|| {
        let found = bob.call("Audit/Search", json!({"user": "bob", "record": id}));
        let is_decision = |it: &&Value| it["kind"] == "override-record" && it["verdict"] == "changed";
        found["events"].as_array().unwrap().iter().find(is_decision).map(Value::to_string)
    });
    assert!(event.contains("Another person") && event.contains(NAME), "{event}");
}

#[test]
fn a_restore_does_not_bring_back_a_withdrawn_decision() {
    let functions = [LookoutCreate, RecordView, BatchVetting];
    let mut cluster = Cluster::gated_with(&[("ann", &functions), ("bob", &functions)]);
    let ann = User::signed_on(&cluster, "ann");
    let close = row(&list(&ann), "1971-03-04", "");
    clear(&ann, &close);
    assert_eq!(applies(&ann, &close), true);
    let (backup, groups) = (cluster.copy_of_states(), Vec::from_iter(cluster.node(1).groups().ids()));
    ann.call("ClearedMatches/Withdraw", json!({"row": close}));
    for node in cluster.running() {
        cluster.cut_off(node);
    }
    let restored = cluster.restore(backup, groups, 2);
    cluster.serve_from(restored);

    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let open = review(&ann, &close);
    assert_eq!((&open["listed"][0]["field"], &open["cleared"]), (&json!("type"), &Value::Null));
    // Ann's withdrawn decision does not make Bob the second reviewer.
    clear(&bob, &close);
    assert_eq!([applies(&bob, &close), applies(&ann, &close)], [true, false]);
}

#[test]
fn a_match_is_open_while_the_shard_with_its_decision_has_no_quorum() {
    let mut cluster = Cluster::start().sharded();
    cluster.serve_from(PORT);
    let ann = User::of(&cluster, "ann", "CBP");
    let customer = row(&list(&ann), "", "C-17");
    clear(&ann, &customer);
    eventually(|| (applies(&ann, &customer) == true).then_some(()));

    let slot = RecordId::of_object("cleared-matches", "CBP").slot();
    let group = cluster.node(PORT).groups().routing().unwrap().holder(slot).unwrap().id();
    // The third replica still has the decision, but cannot know that it was not withdrawn.
    let lost = cluster.lose(group);
    let ann = User::of(&cluster, "ann", "CBP");
    let request = json!({"matches": [customer]});
    let answer =
        eventually(|| ann.try_call("ClearedMatches/Review", request.clone()).ok().filter(|it| it["partial"] == true));
    assert_eq!(answer["matches"][0]["cleared"], Value::Null);
    assert_eq!(ann.advice(&json!({"name": NAME, "birth_date": "1971-03-04"})), "refer");

    cluster.restart(lost[0]);
    let ann = User::of(&cluster, "ann", "CBP");
    eventually(|| (applies(&ann, &customer) == true).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_offline_port_refers_a_cleared_row_and_reviews_nothing() {
    let mut cluster = Cluster::staffed_by(&[
        ("ann", General, &[PrimaryQuery, BatchVetting, RecordView], Dataset::ALL),
        ("chief", Supervisor, &[IslandAuthorise, ClusterStatus, LookoutCreate, RecordView], Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ]);
    cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
    let mut cluster = cluster.behind_a_port();
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    let close = row(&list(&chief), "1971-03-04", "");
    clear(&ann, &close);
    eventually(|| (applies(&ann, &close) == true).then_some(()));
    let until = new_id().time().after(3_600_000).rfc3339_seconds();
    chief.call("Islands/Authorise", json!({"port": "2404", "until": until}));
    status_when(&cluster, |it| !it.authorisations.is_empty());
    let ann = ann.1;
    isolate(&mut cluster, true);

    let ann = User(&cluster, ann);
    let lane = json!({"lane": "1", "travellers": [{"name": NAME, "birth_date": "1971-03-04"}]});
    assert_eq!(eventually(|| ann.try_call("Primary/Inspect", lane.clone()).ok())["advice"], "refer");
    assert!(ann.try_call("ClearedMatches/Review", json!({"matches": [close]})).is_err());
}
