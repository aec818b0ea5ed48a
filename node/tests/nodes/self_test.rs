//! A node that cannot find a record says so, gives no GO, and recovers. The faults are written straight into its store.

use model::base::ids::{GroupId, RecordId};
use model::cluster::ailment::{Room, Use};
use model::records::record::Dataset;
use model::storage::Slotted;
use model::storage::tables::{RECORDS, TOKENS};
use raft::storage::{Engine, Op, REMEDY_RESTART};
use serde_json::{Value, json};

use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, poll_until, until};

const LISTED: &str = "Ottokar Pfefferkorn";
const STOLEN: &str = "LIND4410";

/// A call to one node, by a user of an agency and for a purpose.
fn call_as(cluster: &Cluster, node: usize, [agency, purpose]: [&str; 2], call: &str, request: Value) -> Value {
    let channel = cluster.channel_with(node as u64, None);
    let who = Person::of(&channel, "officer", agency).for_purpose(purpose);
    cluster.call_json(channel, &who, call, request).unwrap_or_else(|error| json!({ "error": error }))
}

fn call(cluster: &Cluster, node: usize, name: &str, request: Value) -> Value {
    let answer = call_as(cluster, node, ["CBP", "test"], name, request);
    assert!(answer.get("error").is_none(), "{name}: {answer}");
    answer
}

fn lookout(name: &str) -> Value {
    let names = json!([{"kind": "primary", "full": name}]);
    json!({"subject": "person", "names": names, "birth_dates": ["1970-01-02"], "action": "refer", "reason": "warrant"})
}

fn create(cluster: &Cluster, service: &str, request: Value) -> (RecordId, GroupId) {
    let id: RecordId = call(cluster, 1, &format!("{service}/Create"), request)["id"].as_str().unwrap().parse().unwrap();
    let group = cluster.node(1).groups().routing().unwrap().holder(id.slot()).unwrap().id();
    for node in cluster.running() {
        cluster.run(node, async |_| cluster.group(node, group).linearize(DEADLINE).await.unwrap());
    }
    (id, group)
}

fn report(cluster: &Cluster, number: &str, status: &str) -> (RecordId, GroupId) {
    let document = json!({"kind": "passport", "number": number, "country": "MEX", "status": status});
    create(cluster, "Documents", json!({ "document": document }))
}

fn advice(cluster: &Cluster, node: usize, name: &str, document: &str) -> Value {
    let travellers = json!([{"name": name, "birth_date": "1970-01-02", "document": document}]);
    let request = json!({"lane": "4", "travellers": travellers});
    let answer = call_as(cluster, node, ["CBP", "primary"], "Primary/Inspect", request);
    answer.get("advice").unwrap_or(&answer).clone()
}

#[track_caller]
fn await_go(cluster: &Cluster, node: usize) {
    poll_until(|| advice(cluster, node, "Maren Quist", ""), |advice| advice == "go");
}

/// Runs the test on all nodes, and returns their results.
fn run(cluster: &Cluster) -> Vec<Value> {
    call(cluster, 2, "SelfTest/Start", json!({}));
    let has_ended = |nodes: &Value| nodes.as_array().unwrap().iter().all(|node| node["is_running"] == false);
    poll_until(|| call(cluster, 2, "SelfTest/Get", json!({}))["nodes"].take(), has_ended).as_array().unwrap().clone()
}

/// Waits until `status` has a problem of these nodes, and returns it.
#[track_caller]
fn problem(cluster: &Cluster, code: &str, nodes: &[u64]) -> Value {
    let is_expected_problem = |it: &&Value| it["code"] == code && it["nodes"] == json!(nodes);
    let find = |all: &Value| all.as_array().unwrap().iter().find(is_expected_problem).cloned();
    let problems = || call(cluster, 2, "Overview/Get", json!({}))["problems"].take();
    find(&poll_until(problems, |all| find(all).is_some())).unwrap()
}

fn set_threshold(cluster: &Cluster, version: u64, threshold: f64) {
    let policies = json!([{"name": "tuning", "threshold": threshold, "birth_date": true}]);
    call(cluster, 1, "Matching/PutPolicies", json!({"policies": {"version": version, "policies": policies}}));
    let alerts = call(cluster, 1, "Sources/Alerts", json!({}))["alerts"].take();
    let has_alert = alerts.as_array().unwrap().iter().any(|it| it["kind"] == "policy");
    assert_eq!(has_alert, threshold > 0.7, "{alerts}");
}

fn record_key(id: RecordId) -> Vec<u8> {
    RECORDS.key(&(Dataset::Tecs, Slotted(id)))
}

#[test]
fn every_node_and_port_verifies_every_record_and_leaves_no_trace() {
    let cluster = Cluster::start().grown(0, 1);
    let mut numbered = lookout(LISTED);
    numbered["documents"] = json!([{"kind": "passport", "number": "X1234567"}]);
    numbered["plates"] = json!([{"number": "AB1234", "jurisdiction": "TX"}]);
    numbered["notify_on_encounter"] = true.into();
    numbered["notify_on_query"] = true.into();
    create(&cluster, "Lookouts", json!({ "lookout": numbered }));
    create(&cluster, "Lookouts", json!({"lookout": lookout("Иван Долгоруков"), "level": "4"}));
    // More lookouts with one name than a lane shows hits.
    for _ in 0..12 {
        create(&cluster, "Lookouts", json!({ "lookout": lookout("Imre Kovacs") }));
    }
    report(&cluster, STOLEN, "stolen");
    report(&cluster, "OK123456", "valid");
    let written = || Vec::from_iter(cluster.node(1).groups().records().map(|group| group.machine().writes()));
    let before = written();

    let nodes = run(&cluster);
    assert_eq!(nodes.len(), 4);
    for node in nodes {
        let pass = &node["last_pass"];
        let counts = ["lookouts", "lookouts_verified", "documents", "documents_verified"].map(|it| pass[it].clone());
        assert_eq!((&node["state"], counts), (&json!("verified"), [14, 14, 1, 1].map(Value::from)), "{node}");
        assert!(["index_age_ms", "peers_age_ms"].iter().all(|age| node[age].as_i64() >= Some(0)), "{node}");
        assert_eq!(node["index_rebuilds"], 0);
    }
    assert_eq!(written(), before, "no crossing or case");
    assert_eq!(call(&cluster, 1, "Notices/List", json!({}))["notices"], json!([]));
    let searched = cluster.node(3).metrics_of(|name| name == "portcullis_search_fetched").unwrap();
    assert!(searched.contains("portcullis_search_fetched_count 0"), "{searched}");
}

#[test]
fn a_node_that_misses_a_stolen_document_clears_nobody_until_it_finds_it_again() {
    let mut cluster = Cluster::start();
    create(&cluster, "Lookouts", json!({ "lookout": lookout(LISTED) }));
    let (id, group) = report(&cluster, STOLEN, "stolen");
    let replica = cluster.group(1, group);
    let token = replica.read(|state| state.record(Dataset::Tecs, id)).unwrap().unwrap().header.tokens[0];
    let (store, key) = (replica.machine().store(), TOKENS.key(&(token, Dataset::Tecs, id)));
    store.write(vec![Op::Delete(key.clone())]).unwrap();

    let states = Vec::from_iter(run(&cluster).iter().map(|node| node["state"].clone()));
    assert_eq!(states, ["failed", "verified", "verified"]);
    assert_eq!(advice(&cluster, 1, "Maren Quist", STOLEN), "ask-again");
    assert_eq!(advice(&cluster, 1, "Maren Quist", ""), "ask-again");
    assert_eq!(advice(&cluster, 1, LISTED, ""), "refer", "it still gives the hits that it finds");
    assert_eq!(advice(&cluster, 2, "Maren Quist", ""), "go");
    let failed = problem(&cluster, "self-test-failed", &[1]);
    assert_eq!(failed["severity"], "degraded");
    assert!(!failed.to_string().contains(&id.to_string()));

    // A restart does not erase the failure.
    let is_stored = async || cluster.disk(1).read_file("SELF_TEST_FAILED").unwrap() == Some(b"missed\n".to_vec());
    cluster.run(1, async |_| {
        replica.machine().flush().await.unwrap();
        until("the failure is stored", is_stored).await;
    });
    cluster.cut_off(1);
    cluster.restart(1);
    poll_until(
        || advice(&cluster, 1, "Maren Quist", STOLEN),
        |advice| {
            assert_ne!(advice, "go");
            advice == "ask-again"
        },
    );

    cluster.group(1, group).machine().store().write(vec![Op::Put(key, Vec::new())]).unwrap();
    await_go(&cluster, 1);
    assert_eq!(advice(&cluster, 1, "Maren Quist", STOLEN), "refer");
}

#[test]
fn an_index_with_another_version_of_a_lookout_is_rebuilt() {
    let cluster = Cluster::start();
    let (id, group) = create(&cluster, "Lookouts", json!({ "lookout": lookout(LISTED) }));
    let row = cluster.group(1, group).machine().store().get(&record_key(id)).unwrap().unwrap();
    let renamed = json!({"id": id.to_string(), "expected_version": 1, "lookout": lookout("Basil Thorne")});
    call(&cluster, 1, "Lookouts/Update", renamed);
    for node in 1..=3 {
        poll_until(|| advice(&cluster, node, LISTED, ""), |advice| advice == "go");
        let status = || call(&cluster, node, "Cluster/Status", json!({}))["groups"].take();
        let is_indexed = |it: &Value| it["group"] == group.to_string() && it["indexed"] == it["applied"];
        poll_until(status, |groups| groups.as_array().unwrap().iter().any(is_indexed));
    }
    // Write the old name back into each store directly, so that the search indexes do not learn of the change.
    for node in 1..=3 {
        cluster.group(node, group).machine().store().write(vec![Op::Put(record_key(id), row.clone())]).unwrap();
    }

    run(&cluster);
    for node in 1..=3 {
        await_go(&cluster, node);
        assert_eq!(advice(&cluster, node, LISTED, ""), "refer");
    }
    assert!(run(&cluster).iter().all(|node| node["state"] == "verified" && node["index_rebuilds"].as_u64() > Some(0)));
}

#[test]
fn a_replica_that_has_lost_a_record_is_outvoted_and_replaced() {
    let mut cluster = Cluster::start();
    let (id, group) = report(&cluster, STOLEN, "stolen");
    let has_level = async || cluster.group(1, group).machine().level() == cluster.level;
    cluster.run(1, async |_| until("the level is raised", has_level).await);
    cluster.group(1, group).machine().store().write(vec![Op::Delete(record_key(id))]).unwrap();

    call(&cluster, 2, "SelfTest/Start", json!({}));
    let stopped = cluster.run(2, async |_| tokio::time::timeout(DEADLINE, cluster.node(1).failed()).await);
    let stopped = stopped.unwrap().to_string();
    assert!(stopped.contains("other nodes have other records") && stopped.contains(REMEDY_RESTART), "{stopped}");
    assert_ne!(advice(&cluster, 1, "Maren Quist", STOLEN), "go");
    cluster.cut_off(1);
    (2..=3).for_each(|node| await_go(&cluster, node));
    cluster.disk(1).memory.process_ends();
    cluster.restart(1);
    poll_until(|| advice(&cluster, 1, "Maren Quist", STOLEN), |advice| advice == "refer");
}

#[test]
fn of_two_differing_nodes_the_one_missing_data_clears_nobody() {
    let mut cluster = Cluster::start();
    let (id, group) = report(&cluster, STOLEN, "stolen");
    cluster.cut_off(3);
    (1..=2).for_each(|node| await_go(&cluster, node));
    cluster.group(1, group).machine().store().write(vec![Op::Delete(record_key(id))]).unwrap();

    let states = Vec::from_iter(run(&cluster).iter().map(|node| node["state"].clone()));
    assert_eq!(states, ["failed", "verified", "unknown"]);
    assert_eq!([1, 2].map(|node| advice(&cluster, node, "Maren Quist", STOLEN)), ["ask-again", "refer"]);
}

#[test]
fn status_says_that_lanes_are_stopped_while_every_node_misses_records() {
    let cluster = Cluster::start();
    let mut lost = Vec::new();
    // Lose more documents than fit into a node's list of faults.
    for number in 0..20 {
        let (id, group) = report(&cluster, &format!("{STOLEN}{number}"), "stolen");
        let record = cluster.group(1, group).read(|state| state.record(Dataset::Tecs, id)).unwrap().unwrap();
        let key = TOKENS.key(&(record.header.tokens[0], Dataset::Tecs, id));
        lost.extend((1..=3).map(|node| (cluster.group(node, group), key.clone())));
    }
    lost.iter().for_each(|(replica, key)| replica.machine().store().write(vec![Op::Delete(key.clone())]).unwrap());
    run(&cluster);
    assert_eq!(problem(&cluster, "lanes-stopped", &[1, 2, 3])["severity"], "unavailable");
    (1..=3).for_each(|node| assert_eq!(advice(&cluster, node, "Maren Quist", ""), "ask-again"));

    for (replica, key) in lost {
        replica.machine().store().write(vec![Op::Put(key, Vec::new())]).unwrap();
    }
    (1..=3).for_each(|node| await_go(&cluster, node));
}

#[test]
fn the_highest_threshold_clears_no_exact_match_at_any_time() {
    let cluster = Cluster::start();
    let mut numbered = lookout(LISTED);
    numbered["documents"] = json!([{"kind": "passport", "number": "X1234567"}]);
    let id = create(&cluster, "Lookouts", json!({ "lookout": numbered })).0;
    let born =
        [("Basil Thorne", json!([])), ("Ines Varga", json!(["1970"])), ("Ulrike Eisenhut", json!(["1970-01-03"]))];
    for (name, dates) in born {
        let mut other = lookout(name);
        other["birth_dates"] = dates;
        create(&cluster, "Lookouts", json!({ "lookout": other }));
    }
    assert_eq!(advice(&cluster, 1, "Ulrike Eisenhut", ""), "refer");

    set_threshold(&cluster, 1, 1.0);
    poll_until(
        || {
            for (name, document) in [(LISTED, ""), ("", "X1234567"), ("Basil Thorne", ""), ("Ines Varga", "")] {
                assert_eq!(advice(&cluster, 1, name, document), "refer", "{name}{document}");
            }
            advice(&cluster, 1, "Ulrike Eisenhut", "")
        },
        |with_another_birth_date| with_another_birth_date == "go",
    );
    assert_eq!(advice(&cluster, 1, LISTED, ""), "refer");
    let query = json!({"name": LISTED, "birth_date": "1970-01-02"});
    let subject = json!({"subject": "person", "names": [{"kind": "primary", "full": LISTED}]});
    create(&cluster, "Subjects", json!({ "subject": subject }));
    let find = || call(&cluster, 1, "Inquiries/Find", json!({"question": query, "kinds": ["subject"]}))["found"].take();
    poll_until(find, |found| found.as_array().unwrap().len() == 1);
    let explained = call(&cluster, 1, "Screening/Explain", json!({"question": query, "record": id.to_string()}));
    assert_eq!((&explained["outcome"], &explained["threshold"]), (&json!("found"), &json!(0.7)));
    poll_until(|| run(&cluster).into(), |nodes| nodes.as_array().unwrap().iter().all(|it| it["state"] == "verified"));
}

#[test]
fn a_policy_without_birth_dates_clears_no_short_name() {
    let cluster = Cluster::start();
    create(&cluster, "Lookouts", json!({ "lookout": lookout("Kim Su") }));
    let policies = json!([{"name": "tuning", "threshold": 0.98, "birth_date": false}]);
    call(&cluster, 1, "Matching/PutPolicies", json!({"policies": {"version": 1, "policies": policies}}));
    let is_verified = |node: &Value| node["state"] == "verified" && node["last_pass"]["policy_version"] == 1;
    poll_until(|| run(&cluster).into(), |nodes| nodes.as_array().unwrap().iter().all(is_verified));
    assert_eq!(advice(&cluster, 1, "Kim Su", ""), "refer");
}

#[test]
fn a_policy_that_rejects_a_short_name_is_a_warning_that_only_its_readers_can_look_into() {
    let cluster = Cluster::cut_by_agency();
    let mut short = lookout("Kim Su");
    short["birth_dates"] = json!([]);
    let lookout = create(&cluster, "Lookouts", json!({"lookout": short, "level": "3"})).0.to_string();
    set_threshold(&cluster, 1, 1.0);

    let is_counted = |node: &Value| node["state"] == "partly-verified" && node["last_pass"]["lookouts_verified"] == 0;
    poll_until(|| run(&cluster).into(), |nodes| nodes.as_array().unwrap().iter().all(is_counted));
    assert_eq!(problem(&cluster, "records-unverified", &[1, 2, 3])["severity"], "warning");
    assert_eq!(advice(&cluster, 1, "Maren Quist", ""), "go");
    let findings = |agency| call_as(&cluster, 1, [agency, "test"], "SelfTest/Findings", json!({}))["findings"].take();
    assert_eq!(findings("CBP"), json!([{"id": lookout, "kind": "lookout", "finding": "below-policy"}]));
    assert_eq!(findings("ICE"), json!([]));
}

#[test]
fn status_is_degraded_while_a_node_is_short_of_memory() {
    let cluster = Cluster::start();
    cluster.disk(3).room.send_replace(Room { memory: Some(Use { used: 950, limit: 1_000 }), ..Room::default() });
    problem(&cluster, "memory", &[3]);
    assert_eq!(call(&cluster, 2, "Overview/Get", json!({}))["state"], "degraded");
}

#[test]
fn a_terminal_cannot_announce_itself_as_the_list_refresh() {
    let (cluster, user) = (Cluster::start(), model::access::team::REFRESH_USER);
    let kind_of = |bearer: &str| {
        let channel =
            cluster.channel_with(1, Some(format!("portcullis://cluster/{}/{bearer}", crate::cluster::CLUSTER)));
        let who = Person::new(&channel, user);
        cluster.call_json(channel, &who, "RunningParts/Announce", json!({"host": "web-1"})).unwrap()["kind"].take()
    };
    assert_eq!(kind_of("terminal/CBP/2404"), "");
    assert_ne!(kind_of(&format!("user/{user}")), "");
}

#[test]
fn status_counts_no_part_that_lacks_a_fitting_certificate() {
    let cluster = Cluster::start();
    assert_eq!(call(&cluster, 1, "RunningParts/Announce", json!({"host": "web-1"}))["kind"], "");
    let refused = call_as(&cluster, 1, ["CBP", "test"], "RunningParts/Announce", json!({"host": "web 1"}));
    assert!(refused.get("error").is_some(), "{refused}");
    let status = call(&cluster, 1, "RunningParts/Get", json!({}));
    assert_eq!(status["parts"], json!([]));
    assert_eq!(status["failures_tolerated"], status["overview"]["failures_tolerated"]);
}
