//! Boarding results in a sharded cluster, during a split and while a records group is down.

use std::time::Duration;

use model::base::ids::{GroupId, NodeId, RecordId};
use model::cluster::level::Level;
use model::command::Command;
use model::records::case::Day;
use raft::group::Step;
use raft::outbox::of_the_cluster;
use serde_json::{Value, json};

use super::durability::at;
use super::{lookout, manifest, summary, traveller};
use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, eventually, new_id};
use crate::interfaces::each;
use crate::shards::PORT;

const HEALTHY: GroupId = GroupId::Records(0);
const LOST: GroupId = GroupId::Records(1);

#[track_caller]
fn call_port(cluster: &Cluster, call: &str, request: Value) -> Value {
    at(cluster, PORT as u64, call, request)
}

fn group_of(cluster: &Cluster, id: RecordId) -> GroupId {
    cluster.node(PORT).groups().routing().unwrap().holder(id.slot()).unwrap().id()
}

/// Announces a flight that is stored in `group`, with these travellers and one named Vellacourt, and waits until all
/// may board.
fn flight_in(cluster: &Cluster, group: GroupId, surnames: &[&str]) -> Value {
    let submit = |number: &str, travellers: Value| {
        call_port(cluster, "Manifests/Submit", json!({"manifest": manifest(number, travellers)}))["receipts"][0]["flight"]
            .take()
    };
    let is_placed = |number: &String| {
        let id = submit(number, json!([traveller("Vellacourt", "V1000001")]));
        group_of(cluster, id.as_str().unwrap().parse().unwrap()) == group
    };
    let number = (1..100).map(|number| format!("ZZ{number}")).find(is_placed).unwrap();
    let passport = |surname: &str| format!("{}4410", surname[..4].to_uppercase());
    let id = submit(&number, surnames.iter().map(|surname| traveller(surname, &passport(surname))).collect());
    let is_cleared = |it: &Value| it["counts"]["board"] == it["counts"]["travellers"];
    eventually(|| {
        call_port(cluster, "Flights/List", json!({}))["flights"].as_array()?.iter().all(is_cleared).then_some(())
    });
    acknowledge(cluster, &call_port(cluster, "Manifests/Updates", json!({})));
    id
}

fn acknowledge(cluster: &Cluster, updates: &Value) {
    call_port(cluster, "Manifests/Acknowledge", json!({"ids": each(&updates["updates"], "id")}));
}

/// Creates a record in a group, and returns its id.
fn create_in(cluster: &Cluster, group: GroupId, call: &str, mut request: Value) -> Value {
    let id = std::iter::repeat_with(new_id).find(|id| group_of(cluster, RecordId::of_request(*id)) == group).unwrap();
    request["request_id"] = id.to_string().into();
    call_port(cluster, call, request)["id"].take()
}

fn create_lookout_in(cluster: &Cluster, group: GroupId, surname: &str) -> Value {
    create_in(cluster, group, "Lookouts/Create", lookout(&format!("Ivo {surname}"), "armed-and-dangerous", "1"))
}

/// Waits until exactly these updates are pending, and these groups missing.
#[track_caller]
fn updates(cluster: &Cluster, lines: &[&str], missing: Value) -> Value {
    let is_expected = |it: &Value| summary(it) == lines && it["missing_groups"] == missing;
    eventually(|| Some(call_port(cluster, "Manifests/Updates", json!({}))).filter(is_expected))
}

/// Gives [`HEALTHY`] a leader that has only a mirror of [`LOST`], runs `just_before`, and takes away the quorum of
/// [`LOST`]. Returns the nodes that it stopped.
fn lose(cluster: &mut Cluster, just_before: impl FnOnce(&Cluster)) -> [usize; 2] {
    let leader = cluster.holders(HEALTHY).into_iter().rfind(|node| !cluster.holders(LOST).contains(node)).unwrap();
    let transfer = Step::Transfer(NodeId(leader as u64));
    cluster.run(1, async |_| cluster.group(leader, HEALTHY).change(&transfer, DEADLINE).await.unwrap());
    just_before(cluster);
    cluster.lose(LOST)
}

#[test]
fn a_split_stops_neither_rescreening_nor_subscription_hits_nor_the_upgrade_status() {
    let mut cluster = Cluster::start().sharded();
    flight_in(&cluster, HEALTHY, &["Okonkwo"]);
    flight_in(&cluster, LOST, &["Brandtner", "Solano"]);
    cluster.stall_a_split();
    create_lookout_in(&cluster, HEALTHY, "Brandtner");
    let known = create_lookout_in(&cluster, LOST, "Okonkwo");
    updates(&cluster, &["Brandtner do-not-board", "Okonkwo do-not-board"], json!([]));

    let until = Day::of(new_id().time()).plus(2).to_string();
    let id =
        call_port(&cluster, "Subscriptions/Create", json!({"name": "crew", "until": until, "rows": 1}))["id"].take();
    let rows = json!([{"row": 1, "queries": [{"name": "Ivo Okonkwo"}]}]);
    call_port(&cluster, "Subscriptions/AddRows", json!({"subscription": id, "rows": rows}));
    let hits = || call_port(&cluster, "Subscriptions/Hits", json!({"subscription": id}));
    eventually(|| (hits()["hits"][0]["record"] == known).then_some(()));
    assert_eq!(call_port(&cluster, "Upgrades/Status", json!({}))["level"], Level::NEWEST.0);
}

#[test]
fn permission_to_board_is_withdrawn_while_another_group_is_down() {
    let mut cluster = Cluster::start().sharded();
    let flight = flight_in(&cluster, HEALTHY, &["Brandtner", "Lindqvist", "Okonkwo", "Solano"]);
    flight_in(&cluster, LOST, &["Quintanar"]);
    create_lookout_in(&cluster, HEALTHY, "Quintanar");
    let delayed = updates(&cluster, &["Quintanar do-not-board"], json!([]));
    let mut last = Value::Null;
    let stopped = lose(&mut cluster, |cluster| last = create_lookout_in(cluster, LOST, "Okonkwo"));

    create_lookout_in(&cluster, HEALTHY, "Brandtner");
    let stolen = json!({"kind": "passport", "number": "LIND4410", "country": "MEX", "status": "stolen"});
    create_in(&cluster, HEALTHY, "Documents/Create", json!({"document": stolen}));
    let lines = ["Brandtner do-not-board", "Lindqvist do-not-board", "Okonkwo do-not-board"];
    let mut pending = updates(&cluster, &lines, json!(["records-1"]));

    let shown = call_port(&cluster, "Flights/Get", json!({"id": flight}));
    assert_eq!(
        each(&shown["passengers"], "result"),
        json!(["do-not-board", "do-not-board", "do-not-board", "board", "board"])
    );
    assert_eq!(shown["missing_groups"], json!(["records-1"]));
    let one = call_port(&cluster, "Flights/GetPassenger", json!({"id": shown["passengers"][2]["id"]}));
    assert_eq!((&one["passenger"]["findings"][0]["lookout"], &one["hits"][0]["id"]), (&last, &last));

    // An acknowledgement that includes the lost group fails, but takes effect for the others.
    pending["updates"].as_array_mut().unwrap().insert(0, delayed["updates"][0].clone());
    let (channel, ids) = (cluster.channel_with(PORT as u64, None), json!({"ids": each(&pending["updates"], "id")}));
    let refused = cluster.call_json(channel.clone(), &Person::new(&channel, "ann"), "Manifests/Acknowledge", ids);
    assert!(refused.unwrap_err().contains("records-1"));
    updates(&cluster, &[], json!(["records-1"]));

    for node in stopped {
        cluster.restart(node);
    }
    updates(&cluster, &["Quintanar do-not-board"], json!([]));
    let whole = call_port(&cluster, "Flights/Get", json!({"id": flight}));
    assert_eq!(whole["passengers"][3]["traveller"]["documents"][0]["number"], "SOLA4410");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn permission_to_board_outlasts_an_outage_unless_an_acknowledged_change_is_missing() {
    let mut cluster = Cluster::start().sharded();
    flight_in(&cluster, HEALTHY, &["Solano"]);
    let stopped = lose(&mut cluster, |_| {});
    // A new leader of the healthy group screens everybody again, without the lost group's issuer records.
    let holders = cluster.holders(HEALTHY);
    let next =
        holders.into_iter().find(|node| cluster.running().contains(node) && !cluster.group(*node, HEALTHY).leads());
    let transfer = Step::Transfer(NodeId(next.unwrap() as u64));
    cluster.run(PORT, async |_| cluster.group(next.unwrap(), HEALTHY).change(&transfer, DEADLINE).await.unwrap());
    std::thread::sleep(Duration::from_secs(20));
    let pending = call_port(&cluster, "Manifests/Updates", json!({}));
    assert_eq!((&pending["updates"], &pending["missing_groups"]), (&json!([]), &json!(["records-1"])));

    // Raise the lost group's watch mark, as if it had acknowledged a lookout that no surviving node has.
    let mark = of_the_cluster(Command::MarkWatch((LOST, cluster.group(PORT, LOST).status().applied + 1_000)));
    cluster.run(PORT, async |_| cluster.group(PORT, GroupId::Directory).propose(&mark, DEADLINE).await.unwrap());
    updates(&cluster, &["Solano unchecked", "Vellacourt unchecked"], json!(["records-1"]));
    for node in stopped {
        cluster.restart(node);
    }
    updates(&cluster, &["Solano board", "Vellacourt board"], json!([]));
}
