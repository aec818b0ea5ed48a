//! A records group loses its majority for good, and is recovered while the rest serves.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{join, join_all};
use model::base::ids::{GroupId, NodeId, RecordId};
use model::base::time::Clock;
use model::cluster::backup::Wish;
use model::cluster::level::Level;
use model::cluster::placement;
use model::cluster::recovery::{Plan, SignedPlan};
use model::command::place::Rebalance;
use model::command::{Command, Outcome};
use model::records::record::Dataset;
use portcullis_node::backup::{Archive, Directory, pick, rehearse};
use portcullis_node::env::SystemClock;
use proto::v1;
use raft::outbox::of_the_cluster;
use raft::storage::memory::MemoryEngine;
use serde_json::{Value, json};

use super::PORT;
use crate::cases::retention::hold;
use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, DEADLINE, eventually, keyring, new_id, until};

const LOST: GroupId = GroupId::Records(1);
const OTHER: GroupId = GroupId::Records(0);
const EARLY: &str = "Ottilie Vandermolen";
/// The name of a lookout that is created last, so that the recovery's source lacks it and only the mirrors have it.
const LATE: &str = "Tancred Ishiguro-Bell";
const LATE_DOCUMENT: &str = "T0000001";
const PAUSE: Duration = Duration::from_millis(100);
/// Long enough for an election on a busy machine.
const LEASE: Duration = Duration::from_secs(10);

/// Starts the nodes again, with a lease that a test can wait out.
fn with_short_lease(mut cluster: Cluster) -> Cluster {
    cluster.options.recovery_lease = Some(LEASE);
    cluster.power_cut();
    cluster.power_on();
    cluster
}

fn person(cluster: &Cluster, node: usize, user: &str) -> Person {
    cluster.run(node, async |channel| Person::new(&channel, user))
}

fn try_call(cluster: &Cluster, node: usize, method: &str, request: Value) -> Result<Value, String> {
    let caller = person(cluster, node, if method.starts_with("Audit/") { "auditor" } else { "officer" });
    cluster.call_json(caller.channel(), &caller, method, request)
}

/// The state of the lost group on each node, for the message of a failure.
fn state(cluster: &Cluster) -> String {
    let line = |node: usize| {
        let group = cluster.group(node, LOST);
        format!("\nnode {node}: start {}, mirror {}, {:?}", group.log_start(), group.is_mirror(), group.status())
    };
    cluster.running().into_iter().map(line).collect()
}

#[track_caller]
fn expect(cluster: &Cluster, node: usize, method: &str, request: Value, holds: impl Fn(&Value) -> bool) -> Value {
    let begun = Instant::now();
    loop {
        match try_call(cluster, node, method, request.clone()) {
            Ok(answer) if holds(&answer) => return answer,
            other => assert!(begun.elapsed() < DEADLINE, "{method} at {node}: {other:?}{}", state(cluster)),
        }
        std::thread::sleep(PAUSE);
    }
}

fn lookout(name: &str) -> Value {
    json!({ "subject": "person", "names": [{ "kind": "primary", "full": name }], "action": "refer", "reason": "warrant" })
}

/// A request to create a lookout, with a request id chosen so that the record is stored in `group`.
fn creation(cluster: &Cluster, group: GroupId, lookout: Value) -> Value {
    let routing = cluster.node(cluster.running()[0]).groups().routing().unwrap();
    let is_placed = |id: &_| routing.holder(RecordId::of_request(*id).slot()).unwrap().id() == group;
    let id = std::iter::repeat_with(new_id).find(is_placed).unwrap();
    json!({ "request_id": id.to_string(), "lookout": lookout })
}

/// A request to create a subject record in the lost group. Unlike a lookout, it is not copied to mirrors.
fn subject_creation(cluster: &Cluster) -> Value {
    let subject = json!({ "subject": "person", "names": [{ "kind": "primary", "full": "Ivo Brandt" }] });
    json!({ "request_id": creation(cluster, LOST, Value::Null)["request_id"], "subject": subject })
}

#[track_caller]
fn create(cluster: &Cluster, node: usize, group: GroupId, lookout: Value) -> Value {
    expect(cluster, node, "Lookouts/Create", creation(cluster, group, lookout), |_| true)["id"].take()
}

#[track_caller]
fn expect_hit(cluster: &Cluster, node: usize, mut query: Value, id: &Value) {
    query["freshness"] = "linearizable".into();
    let has_hit = |answer: &Value| answer["hits"].as_array().unwrap().iter().any(|hit| hit["id"] == *id);
    expect(cluster, node, "Screening/Screen", query, |answer| answer["partial"] == false && has_hit(answer));
}

#[track_caller]
fn expect_event(cluster: &Cluster, node: usize, id: &Value, kind: &str) {
    let begun = Instant::now();
    let logs = Vec::from_iter(cluster.node(node).groups().ids().filter(|id| matches!(id, GroupId::Audit(_))));
    loop {
        let request = |log: &GroupId| json!({ "group": log.to_string(), "record": id, "kinds": [kind] });
        let found = Vec::from_iter(logs.iter().map(|log| try_call(cluster, node, "Audit/Search", request(log))));
        if found.iter().flatten().any(|answer| answer["events"] != json!([])) {
            return;
        }
        assert!(begun.elapsed() < DEADLINE, "no {kind} event of {id}: {found:?}");
        std::thread::sleep(PAUSE);
    }
}

/// Creates the lookout that the recovery's source (the survivor or the backup) will lack, and waits until a mirror has
/// it and its event is delivered.
fn create_late(cluster: &Cluster, port: usize) -> (Value, Value) {
    let mut body = lookout(LATE);
    body["documents"] = json!([{ "kind": "passport", "number": LATE_DOCUMENT, "country": "DEU" }]);
    let id = create(cluster, port, LOST, body.clone());
    expect_hit(cluster, port, json!({ "name": LATE }), &id);
    expect_event(cluster, port, &id, "create");
    (id, body)
}

fn plan(cluster: &Cluster, node: usize, group: GroupId, from: &[&Path]) -> (String, Plan) {
    let request = json!({ "group": group.to_string(), "reason": "a fire", "from": from });
    let answer = expect(cluster, node, "Recovery/Plan", request, |answer| answer["plan"] != "");
    let text = answer["plan"].as_str().unwrap();
    (text.to_string(), serde_json::from_str::<SignedPlan>(text).unwrap().plan)
}

async fn apply(cluster: &Cluster, operator: &Person, plan: &str) {
    let begun = Instant::now();
    loop {
        let request = v1::ApplyRecoveryRequest { plan: plan.into() };
        match call!(operator, recovery_client::RecoveryClient.apply(request)) {
            Ok(answer) if answer.done => return,
            other => assert!(begun.elapsed() < DEADLINE, "{other:?}{}", state(cluster)),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Inspects a wanted and an innocent traveller until told to stop. Returns the wrong answers.
async fn work_a_lane(officer: &Person, is_over: &Cell<bool>) -> Vec<String> {
    let mut wrong = Vec::new();
    while !is_over.get() {
        for (name, advice) in [(LATE, "refer"), ("Ann Lee", "go")] {
            let travellers = vec![v1::Traveller { name: name.into(), ..Default::default() }];
            let request = v1::InspectRequest { lane: "1".into(), travellers, ..Default::default() };
            let answer = call!(officer, primary_client::PrimaryClient.inspect(request));
            if !answer.as_ref().is_ok_and(|answer| answer.advice == advice) {
                wrong.push(format!("{name}: {:?}", answer.map(|answer| (answer.advice, answer.unchecked))));
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
    wrong
}

/// Checks that every node finds the lookout that the recovery took over from a mirror, and that the audit log does not
/// drop the next event of its slot as a duplicate.
fn expect_recovered_from_mirror(cluster: &Cluster, node: usize, (id, mut body): (Value, Value)) {
    for node in cluster.running() {
        expect_hit(cluster, node, json!({ "name": LATE }), &id);
        expect_hit(cluster, node, json!({ "document": LATE_DOCUMENT }), &id);
    }
    body["names"].as_array_mut().unwrap().push(json!({ "kind": "alias", "full": "Persis Almqvist" }));
    let update = json!({ "request_id": new_id().to_string(), "id": id, "expected_version": 1, "lookout": body });
    expect(cluster, node, "Lookouts/Update", update, |_| true);
    expect_event(cluster, node, &id, "update");
}

/// Checks the nodes that return with a replica from before the recovery. Their writes must reach the recovered group's
/// new log, their reads must come from it, and they must drop the old replica.
fn expect_harmless(cluster: &Cluster, returned: &[usize], port: usize, late: &Value) {
    for node in returned {
        let name = ["Casimir Oyelaran", "Imre Kovacs", "Boris Quist"][node % 3];
        let id = create(cluster, *node, LOST, lookout(name));
        expect_hit(cluster, port, json!({ "name": name }), &id);
        expect_hit(cluster, *node, json!({ "name": name }), &id);
        expect_hit(cluster, *node, json!({ "name": LATE }), late);
    }
    expect_hit(cluster, port, json!({ "name": LATE }), late);
    let is_mirror = async || returned.iter().all(|node| cluster.group(*node, LOST).is_mirror());
    cluster.run(port, async |_| until("the old replicas are dropped", is_mirror).await);
}

#[test]
fn only_a_records_group_without_a_majority_is_recovered() {
    let cluster = Cluster::start();
    for (group, reason, from, refusal) in [
        ("records-1", "a fire", "/nowhere", "has a majority"),
        ("records-7", "a fire", "/nowhere", "not a group of this cluster"),
        ("directory", "a fire", "/nowhere", "backup salvage"),
        ("audit-0", "a fire", "/nowhere", "would fork"),
        ("records-1", "two\nlines", "/nowhere", "one line"),
        ("records-1", "a fire", "relative", "absolute path"),
    ] {
        let answer =
            try_call(&cluster, 1, "Recovery/Plan", json!({ "group": group, "reason": reason, "from": [from] }));
        assert!(answer.as_ref().is_err_and(|error| error.contains(refusal)), "{refusal}: {answer:?}");
    }
    let answer = try_call(&cluster, 1, "Recovery/Apply", json!({ "plan": "{}" }));
    assert!(answer.as_ref().is_err_and(|error| error.contains("not a recovery plan")), "{answer:?}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_group_goes_on_from_its_survivor_with_the_lookouts_of_the_mirrors() {
    let mut cluster = with_short_lease(Cluster::start()).sharded();
    let [survivor, second, third] = cluster.holders(LOST)[..] else { panic!("three holders") };
    let core = (1..=3).find(|node| ![survivor, second].contains(node)).unwrap();
    let early = create(&cluster, PORT, LOST, lookout(EARLY));
    expect_hit(&cluster, survivor, json!({ "name": EARLY }), &early);
    let row = json!({ "queries": [{ "name": EARLY }], "reference": "C-17", "lookout": early, "version": 1 });
    expect(&cluster, PORT, "ClearedMatches/Clear", json!({ "row": row, "note": "Another person" }), |_| true);
    let review = json!({ "matches": [row] });
    expect(&cluster, PORT, "ClearedMatches/Review", review.clone(), |it| it["matches"][0]["cleared"].is_object());
    cluster.cut_off(survivor);
    let late = create_late(&cluster, PORT);
    cluster.cut_off(second);
    cluster.cut_off(third);
    cluster.restart(survivor);

    let (text, plan) = plan(&cluster, core, LOST, &[]);
    assert_eq!((plan.source.node, &plan.source.backup), (NodeId(survivor as u64), &None));
    assert_eq!(plan.lost_nodes, BTreeSet::from([second, third].map(|node| NodeId(node as u64))));
    assert!(plan.watch.is_mark_reached && plan.watch.last > plan.source.last, "{text}");
    assert!(plan.text().contains("\nkept: Every acknowledged lookout"), "{text}");
    create(&cluster, PORT, OTHER, lookout("Mia Solano"));
    let innocent = json!({ "lane": "1", "travellers": [{ "name": "Ann Lee" }] });
    expect(&cluster, PORT, "Primary/Inspect", innocent, |answer| answer["advice"] == "go");

    let (operator, officer) = (person(&cluster, core, "operator"), person(&cluster, PORT, "officer"));
    let is_over = Cell::new(false);
    let recover = async {
        apply(&cluster, &operator, &text).await;
        is_over.set(true);
    };
    let ((), wrong) = cluster.run(PORT, async |_| join(recover, work_a_lane(&officer, &is_over)).await);
    assert_eq!(Vec::from_iter(plan.holders.iter().map(|node| node.0 as usize)), cluster.holders(LOST));
    assert!(plan.holders.len() == 3 && plan.holders.is_disjoint(&plan.lost_nodes), "{text}");
    expect_hit(&cluster, PORT, json!({ "name": EARLY }), &early);
    expect_recovered_from_mirror(&cluster, core, late.clone());
    // The recovery may have lost a withdrawal of the clearance, so the match no longer counts as cleared.
    let reviewed = expect(&cluster, PORT, "ClearedMatches/Review", review, |it| it["partial"] == false);
    assert_eq!(reviewed["matches"][0]["cleared"], Value::Null);
    let again = try_call(&cluster, core, "Recovery/Plan", json!({ "group": LOST.to_string(), "reason": "again" }));
    assert!(again.as_ref().is_err_and(|error| error.contains("has a majority")), "{again:?}");

    cluster.restart(second);
    cluster.restart(third);
    expect_harmless(&cluster, &[second, third], PORT, &late.0);
    assert_eq!(wrong, Vec::<String>::new());
}

/// Gives these groups to nodes 4 to 6, and every other group a majority on nodes 1 to 3.
fn set_apart(cluster: &Cluster, lost: &[GroupId]) {
    let voters = |group: GroupId| match group {
        _ if lost.contains(&group) => BTreeSet::from_iter((4..=6).map(NodeId)),
        GroupId::Directory => BTreeSet::from_iter((1..=5).map(NodeId)),
        _ => BTreeSet::from_iter((1..=3).map(NodeId)),
    };
    let applied = || cluster.group(1, GroupId::Directory).read(|state| state.placement()).unwrap().unwrap();
    let (before, mut layout) = (applied(), (*cluster.node(1).groups().layout().unwrap().unwrap()).clone());
    let mut placement = before.placement;
    placement.voters.iter_mut().for_each(|(group, nodes)| *nodes = voters(GroupId::from_number(*group).unwrap()));
    layout.holders.iter_mut().for_each(|(group, nodes)| *nodes = voters(*group));
    let (id, plan) = (new_id(), placement::Plan { placement, layout, audit: BTreeMap::new() });
    let command = Command::Rebalance(Rebalance { id, follows: Some(before.id), plan });
    cluster.run(1, async |_| {
        assert_eq!(cluster.inject(&of_the_cluster(command)).await, Outcome::Done(()));
        let is_placed =
            |node: usize| cluster.group(node, LOST).is_mirror() == (node <= 3) && cluster.node(node).ready();
        until("the group is apart", async || applied().id == id && applied().reached && (1..=6).all(is_placed)).await;
    });
}

/// Whether a whole restore from these locations would have a lookout of the lost group.
async fn would_restore(locations: [&Path; 2], id: RecordId) -> Result<bool, Box<dyn std::error::Error>> {
    let mut found = Vec::new();
    for location in locations {
        let archive = Archive { vault: Arc::new(Directory(location.into())), ring: Arc::new(keyring()) };
        for name in archive.backups()? {
            found.extend(archive.find(&name)?.0);
        }
    }
    let members = [(NodeId(100), "restored:1".to_string())].into();
    let wish = Wish { reason: String::new(), planned: SystemClock.now(), members, turned_back: BTreeMap::new() };
    let picks = pick(&found, &wish)?;
    let (restored, _) = rehearse(Arc::new(MemoryEngine::default()), &picks, wish, &|_, _| {}).await?;
    Ok(restored.read(LOST, |state| state.record(Dataset::Tecs, id))?.is_some())
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_group_goes_on_from_its_backup_although_the_command_and_the_founder_die() {
    const FOUNDER: usize = 1;
    const LANE: usize = 7;
    let (mut cluster, stores) = (Cluster::start(), [(); 2].map(|()| tempfile::tempdir().unwrap()));
    let (founder_store, old) = (stores[0].path(), stores[1].path());
    cluster.backup_stores.insert(FOUNDER, Arc::new(Directory(founder_store.into())));
    cluster.backup_stores.insert(4, Arc::new(Directory(old.into())));
    let mut cluster = with_short_lease(cluster).grown(3, 1);
    set_apart(&cluster, &[LOST]);
    let early = create(&cluster, LANE, LOST, lookout(EARLY));
    let subject_id = expect(&cluster, LANE, "Subjects/Create", subject_creation(&cluster), |_| true)["id"].take();
    let now = SystemClock.now().0;
    let has_it = |group: &Value| group["group"] == LOST.to_string() && group["complete_ms"].as_u64() > Some(now);
    expect(&cluster, 4, "Backups/Status", json!({}), |it| it["groups"].as_array().unwrap().iter().any(has_it));
    cluster.cut_off(4);
    let late = create_late(&cluster, LANE);
    // Only the founder's copy of the retention ledger has this hold.
    expect(&cluster, LANE, "Retention/ChangeHold", hold(&subject_id, false), |_| true);
    let is_copied = |file: std::fs::DirEntry| file.file_name().to_string_lossy().starts_with(&format!("{LOST}.0"));
    eventually(|| std::fs::read_dir(founder_store.join("ledger")).ok()?.flatten().any(is_copied).then_some(()));
    cluster.cut_off(5);
    cluster.cut_off(6);

    let (text, plan) = plan(&cluster, FOUNDER, LOST, &[old]);
    assert!(plan.source.backup.is_some() && plan.source.node == NodeId(FOUNDER as u64), "{text}");
    assert!(plan.watch.is_mark_reached && plan.watch.last > plan.source.last && plan.lost_nodes.len() == 3, "{text}");
    let without = try_call(&cluster, 2, "Recovery/Plan", json!({ "group": LOST.to_string(), "reason": "a fire" }));
    assert!(without.as_ref().is_err_and(|error| error.contains("--from")), "{without:?}");
    let operator = person(&cluster, 2, "operator");
    cluster.run(2, async |_| {
        tokio::select! {
            () = apply(&cluster, &operator, &text) => {}
            () = until("it is ordered", async || cluster.group(FOUNDER, LOST).log_start() > 0) => {}
        }
    });
    cluster.cut_off(FOUNDER);
    cluster.restart(FOUNDER);
    // The recovery must finish although the operator does not send the command again.
    expect_recovered_from_mirror(&cluster, 2, late.clone());
    cluster.run(2, async |_| apply(&cluster, &operator, &text).await);
    assert_eq!(cluster.holders(LOST), [1, 2, 3]);
    expect_hit(&cluster, LANE, json!({ "name": EARLY }), &early);
    expect(&cluster, 3, "Subjects/Get", json!({ "id": subject_id }), |_| true);
    let held: RecordId = subject_id.as_str().unwrap().parse().unwrap();
    assert!(cluster.group(FOUNDER, LOST).read(|state| state.has_legal_hold(held)).unwrap(), "{text}");

    let after: RecordId = create(&cluster, LANE, LOST, lookout("Mia Solano")).as_str().unwrap().parse().unwrap();
    cluster.run(2, async |_| {
        let begun = Instant::now();
        loop {
            match would_restore([old, founder_store], after).await {
                Ok(true) => break,
                other => assert!(begun.elapsed() < DEADLINE, "a restore takes the new log: {other:?}"),
            }
            tokio::time::sleep(5 * PAUSE).await;
        }
    });

    // The old replicas return together with the port, and nobody can tell them of the recovery.
    (1..=3).for_each(|node| cluster.cut_off(node));
    (4..=6).for_each(|node| cluster.restart(node));
    let refused = try_call(&cluster, 5, "Lookouts/Create", creation(&cluster, LOST, lookout("Ivo Brandt")));
    std::thread::sleep(Duration::from_secs(3));
    assert!(refused.is_err() && (4..=6).all(|node| !cluster.group(node, LOST).leads()), "{}", state(&cluster));
    (1..=3).for_each(|node| cluster.restart(node));
    expect_harmless(&cluster, &[4, 5, 6], LANE, &late.0);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn two_groups_that_are_lost_together_are_recovered_together() {
    const LANE: usize = 7;
    let mut cluster = with_short_lease(Cluster::start()).grown(3, 1);
    set_apart(&cluster, &[LOST, OTHER]);
    let early = create(&cluster, LANE, OTHER, lookout(EARLY));
    expect_hit(&cluster, 4, json!({ "name": EARLY }), &early);
    cluster.cut_off(4);
    let late = create_late(&cluster, LANE);
    cluster.cut_off(5);
    cluster.cut_off(6);
    cluster.restart(4);

    let [(first, plan), (second, _)] = [LOST, OTHER].map(|group| plan(&cluster, 1, group, &[]));
    assert!(plan.may_be_lost.iter().any(|sentence| sentence.contains("waits for records-0")), "{first}");
    let operator = person(&cluster, 1, "operator");
    cluster.run(1, async |_| join(apply(&cluster, &operator, &first), apply(&cluster, &operator, &second)).await);
    expect_hit(&cluster, LANE, json!({ "name": EARLY }), &early);
    expect_recovered_from_mirror(&cluster, 1, late);
    expect_event(&cluster, 1, &create(&cluster, LANE, OTHER, lookout("Mia Solano")), "create");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn old_replicas_that_keep_their_quorum_acknowledge_nothing_after_the_recovery() {
    const LANE: usize = 7;
    let cluster = with_short_lease(Cluster::start()).grown(3, 1);
    set_apart(&cluster, &[LOST]);
    let late = create_late(&cluster, LANE);
    // A new leader would need the directory for its first write.
    let leader = eventually(|| (4..=6).find(|node| cluster.group(*node, LOST).leads()));
    let [follower, survivor] = [1, 2].map(|step| 4 + (leader - 4 + step) % 3);
    let stranded = [leader, follower];
    expect_hit(&cluster, survivor, json!({ "name": LATE }), &late.0);
    cluster.partition(&stranded);
    // The stranded nodes still accept writes, because their lease from the directory has not expired yet.
    expect(&cluster, leader, "Subjects/Create", subject_creation(&cluster), |_| true);

    let (text, _) = plan(&cluster, 1, LOST, &[]);
    let (operator, harmless) = (person(&cluster, 1, "operator"), of_the_cluster(Command::RaiseLevel(Level::NEWEST)));
    cluster.run(1, async |_| {
        apply(&cluster, &operator, &text).await;
        for group in stranded.map(|node| cluster.group(node, LOST)) {
            let refusals = [group.propose(&harmless, PAUSE).await.err(), group.linearize(PAUSE).await.err()];
            for refusal in refusals.map(|error| error.map(|error| error.to_string())) {
                assert!(refusal.as_ref().is_some_and(|it| it.contains("not heard from the directory")), "{refusal:?}");
            }
            assert!(group.log_start() == 0 && group.watch_staleness().is_none_or(|age| age >= LEASE / 10));
        }
    });
    assert!(stranded.iter().any(|node| cluster.group(*node, LOST).leads()), "{}", state(&cluster));
    let refused = try_call(&cluster, leader, "Subjects/Create", subject_creation(&cluster));
    assert!(refused.is_err(), "{refused:?}");

    cluster.partition(&[]);
    expect_harmless(&cluster, &stranded, LANE, &late.0);
}

/// Waits until the survivor has applied its log up to `last`, and has then received the directory's watch marks.
/// Asserts that it still reports its copy as no fresher than `acknowledged`, the time of a lookout that it lacks.
fn expect_stale(cluster: &Cluster, survivor: usize, last: u64, acknowledged: Instant) {
    let [lost, other] = [LOST, OTHER].map(|group| cluster.group(survivor, group));
    cluster.run(1, async |_| {
        until("its log is applied", async || lost.read(|state| state.position()).unwrap().index() >= last).await;
        let applied = Instant::now();
        let has_heard = async || other.watch_staleness().is_some_and(|age| age + PAUSE < applied.elapsed());
        until("the directory has vouched for the other group", has_heard).await;
        until("no lane may use so old a copy", async || acknowledged.elapsed() > Duration::from_secs(5)).await;
    });
    let (missed, age) = (acknowledged.elapsed(), lost.watch_staleness());
    assert!(age.is_none_or(|age| age >= missed), "it claims an age of {age:?}, and is {missed:?} behind");
    let answer =
        try_call(cluster, survivor, "Primary/Inspect", json!({ "lane": "1", "travellers": [{ "name": LATE }] }));
    assert!(!answer.as_ref().is_ok_and(|answer| answer["advice"] == "go"), "{answer:?}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn the_uncommitted_entries_of_a_replaced_leader_do_not_reach_the_watch_mark() {
    const LANE: usize = 7;
    const UNCOMMITTED: u64 = 200;
    let mut cluster = with_short_lease(Cluster::start()).grown(3, 1);
    // Both groups will be lost, so that the recovery of `LOST` pauses for `OTHER` after it has applied the survivor's
    // log.
    set_apart(&cluster, &[LOST, OTHER]);
    create(&cluster, LANE, LOST, lookout(EARLY));
    let survivor = eventually(|| (4..=6).find(|node| cluster.group(*node, LOST).leads()));
    cluster.run(1, async |_| {
        let group = cluster.group(survivor, LOST);
        let (before, harmless) = (group.status().last_log, of_the_cluster(Command::RaiseLevel(Level::NEWEST)));
        cluster.partition(&[survivor]);
        let proposals = join_all((0..UNCOMMITTED).map(|_| group.propose_here(harmless.clone())));
        drop(tokio::time::timeout(PAUSE, proposals).await);
        until("its log has them", async || group.status().last_log >= before + UNCOMMITTED).await;
    });
    let (late, acknowledged) = (create_late(&cluster, LANE), Instant::now());
    (4..=6).filter(|node| *node != survivor).for_each(|node| cluster.cut_off(node));
    cluster.partition(&[]);

    let (text, first) = plan(&cluster, 1, LOST, &[]);
    let (source, mark) = (&first.source, first.watch.mark.unwrap());
    assert!(source.node.0 == survivor as u64 && source.committed < mark && mark < source.last.index, "{text}");
    let operator = person(&cluster, 1, "operator");
    cluster.run(1, async |_| {
        tokio::select! {
            () = apply(&cluster, &operator, &text) => {}
            () = until("it is ordered", async || cluster.group(survivor, LOST).log_start() > 0) => {}
        }
    });
    expect_stale(&cluster, survivor, source.last.index, acknowledged);

    // After a flush and a restart, the survivor's stored state includes the uncommitted entries. It must still not
    // count them as committed.
    cluster.run(1, async |_| cluster.group(survivor, LOST).machine().flush().await.unwrap());
    cluster.cut_off(survivor);
    cluster.restart(survivor);
    expect_stale(&cluster, survivor, source.last.index, acknowledged);
    let (again, second) = plan(&cluster, 1, LOST, &[]);
    assert!(second.source.committed == source.committed && second.watch.node != source.node, "{again}");

    let (other, _) = plan(&cluster, 1, OTHER, &[]);
    cluster.run(1, async |_| join(apply(&cluster, &operator, &text), apply(&cluster, &operator, &other)).await);
    expect_recovered_from_mirror(&cluster, 1, late);
}

/// If a replaced recovery started its log, the later recovery would take that log for the newest copy, and skip newer
/// lookouts.
#[test]
#[ignore = "long: scripts/test --full"]
fn a_replaced_recovery_does_not_start_its_log() {
    let mut cluster = with_short_lease(Cluster::start()).sharded();
    let [survivor, second, third] = cluster.holders(LOST)[..] else { panic!("three holders") };
    let late = create_late(&cluster, PORT);
    cluster.cut_off(second);
    cluster.cut_off(third);
    let (operator, group) = (person(&cluster, survivor, "operator"), cluster.group(survivor, LOST));

    // The first recovery waits for leases to expire, and the second is ordered meanwhile.
    let (text, _) = plan(&cluster, survivor, LOST, &[]);
    cluster.run(survivor, async |_| {
        tokio::select! {
            () = apply(&cluster, &operator, &text) => {}
            () = until("it is ordered", async || group.log_start() > 0) => {}
        }
    });
    let replaced = group.log_start();
    let (text, _) = plan(&cluster, survivor, LOST, &[]);
    let watch = async {
        loop {
            let applied = group.read(|state| state.position()).map_or(0, |at| at.index());
            let start = group.log_start();
            assert!(applied < replaced || (start > replaced && applied >= start), "{}", state(&cluster));
            tokio::time::sleep(PAUSE).await;
        }
    };
    cluster.run(survivor, async |_| {
        tokio::select! {
            () = apply(&cluster, &operator, &text) => {}
            () = watch => {}
        }
    });
    assert!(group.log_start() > replaced);
    expect_recovered_from_mirror(&cluster, survivor, late);
}
