//! A distant port relays its checks to a core node.

use std::time::Duration;

use raft::storage::memory::MemoryEngine;
use tonic::transport::Channel;

use super::admission::{admit, national};
use super::offline::{isolate, status_when};
use super::stays::VISA;
use super::*;
use crate::cluster::{CLUSTER, eventually, retry};
use crate::shards::OPERATOR;

/// A cluster whose clients call a port that may become an island. `bob` has only the dataset `tecs`.
pub(super) fn port_relaying_from(round_trip: Duration) -> Cluster {
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList];
    let mut cluster = Cluster::staffed_by(&[
        (
            "ann",
            General,
            &[&officer[..], &[LookoutCreate, RecordCreate, DocumentFeed, AuditRead]].concat(),
            Dataset::ALL,
        ),
        ("bob", General, &[PrimaryQuery], &[Dataset::Tecs]),
        ("chief", Supervisor, &[IslandAuthorise, ClusterStatus], Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ]);
    cluster.options.relays_from = round_trip;
    cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
    let cluster = cluster.behind_a_port();
    cluster.wait_for_all_groups();
    let until = new_id().time().after(3_600_000).rfc3339_seconds();
    User::signed_on(&cluster, "chief").call("Islands/Authorise", json!({"port": "2404", "until": until}));
    status_when(&cluster, |it| it.spools == "ready" && !it.authorisations.is_empty());
    cluster
}

/// An answer's event, and whether the audit log reproduces the answer.
pub(super) fn shown(auditor: &User, answer: &Value) -> Result<Value, String> {
    auditor.try_call("Audit/Shown", json!({"receipt": answer["audit"]["receipt"], "group": answer["audit"]["group"]}))
}

/// Repeats a check until a core node answers it. A port measures the core nodes during its first checks.
pub(super) fn relayed(auditor: &User, check: impl Fn() -> Result<Value, String>) -> Value {
    let via_port = format!(" via node {}", auditor.0.serving(1));
    retry("a relayed check", || {
        let answer = check()?;
        let event = shown(auditor, &answer)?["event"].take();
        match event["address"].as_str().is_some_and(|address| address.ends_with(&via_port)) {
            true => Ok(answer),
            false => Err(event.to_string()),
        }
    })
}

pub(super) fn party(travellers: &[&Value]) -> Value {
    json!({"lane": "1", "travellers": travellers})
}

pub(super) fn peer_calls(cluster: &Cluster, call: &str) -> u64 {
    let (metrics, series) =
        (cluster.node(cluster.serving(1)).metrics().unwrap(), format!("portcullis_peer_calls_total{{call=\"{call}\""));
    let lines = metrics.lines().filter(|line| line.starts_with(&series));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

pub(super) fn core_channel(cluster: &Cluster) -> Channel {
    let core = Channel::from_shared(format!("http://{}", cluster.address(1))).unwrap();
    cluster.run(1, async |_| core.connect().await.unwrap())
}

#[test]
fn a_relayed_check_is_one_call_and_gives_each_caller_the_answer_of_a_core_node() {
    let cluster = port_relaying_from(Duration::ZERO);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let [citizen, visitor, wanted] =
        [("Dana Reed", "USA"), ("Zoe Marchand", "FRA"), ("Ivo Brandt", "MEX")].map(|(name, of)| national(name, of));
    ann.lookout("Ivo Brandt", "refer", "1");
    ann.dispose(json!({"traveller": visitor, "disposition": "refused"}));
    let parties = [party(&[&citizen]), party(&[&visitor]), party(&[&wanted]), party(&[&citizen, &visitor, &wanted])];
    let findings = |answer: &Value| json!([answer["verdict"], answer["travellers"], answer["unchecked"]]);
    for request in &parties {
        for user in [&ann, &bob] {
            let answer = relayed(&ann, || user.try_call("Primary/Inspect", request.clone()));
            let direct = cluster.call_json(core_channel(&cluster), &user.1, "Primary/Inspect", request.clone());
            assert_eq!(findings(&answer), findings(&direct.unwrap()));
        }
        let calls = || ["lane-check", "query", "propose"].map(|call| peer_calls(&cluster, call));
        // The port's background work makes calls too.
        eventually(|| {
            let [checks, queries, proposals] = calls();
            ann.call("Primary/Inspect", request.clone());
            (calls() == [checks + 1, queries, proposals]).then_some(())
        });
    }
    let hit = relayed(&ann, || ann.try_call("Primary/Inspect", party(&[&wanted])));
    assert_eq!((&hit["advice"], &hit["as_of"]["mode"]), (&json!("refer"), &json!("connected")));
    assert_eq!(shown(&ann, &hit).unwrap()["compared"], "same");

    let portal = cluster.channel_with(1, Some(format!("portcullis://cluster/{CLUSTER}/portal/main")));
    relayed(&ann, || cluster.call_json(portal.clone(), &ann.1, "Primary/Inspect", party(&[&citizen])));
    let refusal = cluster.call_json(core_channel(&cluster), &ann.1, "Primary/Inspect", party(&[])).unwrap_err();
    assert_eq!(ann.try_call("Primary/Inspect", party(&[])), Err(refusal));
}

#[test]
fn a_relayed_check_is_one_call_with_nine_groups_and_their_pointers() {
    let mut cluster = Cluster::with_groups(9, Default::default(), 8);
    cluster.options.relays_from = Duration::ZERO;
    let cluster = cluster.behind_a_port();
    cluster.wait_for_all_groups();
    let groups = cluster.node(1).groups();
    eventually(|| {
        let routing = groups.routing().ok()?;
        (groups.covered_by_pointers(&routing, 0, Duration::from_secs(4)).len() == 9).then_some(())
    });
    let ann = User::of(&cluster, "ann", "CBP");
    let (refused, wanted) = (national("Zoe Marchand", "FRA"), national("Ivo Brandt", "MEX"));
    ann.lookout("Ivo Brandt", "refer", "1");
    ann.dispose(json!({"traveller": refused, "disposition": "refused"}));
    let request = party(&[&refused, &wanted]);
    let answer = eventually(|| {
        let answer = relayed(&ann, || ann.try_call("Primary/Inspect", request.clone()));
        (answer["travellers"][0]["crossings"].as_array()?.len() == 1).then_some(answer)
    });
    assert_eq!(answer["advice"], "refer");
    let calls = || ["lane-check", "query", "propose"].map(|call| peer_calls(&cluster, call));
    // The port's background work makes calls too.
    eventually(|| {
        let [checks, queries, proposals] = calls();
        ann.call("Primary/Inspect", request.clone());
        (calls() == [checks + 1, queries, proposals]).then_some(())
    });
}

#[test]
fn a_port_near_the_core_answers_by_itself() {
    let cluster = port_relaying_from(Duration::from_secs(3_600));
    let ann = User::signed_on(&cluster, "ann");
    for _ in 0..3 {
        let answer = ann.call("Primary/Inspect", party(&[&national("Dana Reed", "USA")]));
        assert_eq!(retry("its event", || shown(&ann, &answer))["event"]["node"], cluster.serving(1));
    }
    assert_eq!(["lane-probe", "lane-check"].map(|call| peer_calls(&cluster, call)), [0, 0]);
}

#[test]
fn another_core_node_takes_the_checks_of_one_that_is_lost() {
    let mut cluster = port_relaying_from(Duration::ZERO);
    let session = User::signed_on(&cluster, "ann").1;
    let answering = |cluster: &Cluster| {
        let ann = User(cluster, session.clone());
        let answer = relayed(&ann, || ann.try_call("Primary/Inspect", party(&[&national("Dana Reed", "USA")])));
        retry("its event", || shown(&ann, &answer))["event"]["node"].as_u64().unwrap() as usize
    };
    let first = answering(&cluster);
    cluster.cut_off(first);
    assert!(![first, cluster.serving(1)].contains(&answering(&cluster)));
}

#[test]
fn a_decision_has_the_visa_and_the_hit_of_its_relayed_check_although_the_link_has_failed() {
    let mut cluster = port_relaying_from(Duration::ZERO);
    let ann = User::signed_on(&cluster, "ann");
    let (omar, ivo) = (national("Omar Haddad", "JOR"), national("Ivo Brandt", "MEX"));
    ann.issue_visa("N4471902", Day(18_000), "multiple");
    ann.lookout("Ivo Brandt", "armed-and-dangerous", "1");
    let with_visa = json!({"inspection": party(&[&omar]), "scans": [{"traveller": 1, "visa": VISA}]});
    let visitor = relayed(&ann, || ann.try_call("Primary/Examine", with_visa.clone()));
    assert_eq!((&visitor["advice"], &visitor["travellers"][0]["visa"]["state"]), (&json!("go"), &json!("valid")));
    let hit = relayed(&ann, || ann.try_call("Primary/Inspect", party(&[&ivo])));

    let session = ann.1;
    isolate(&mut cluster, true);
    let ann = User(&cluster, session);
    let decision =
        |check: &Value, decided: Value| json!({"encounter": check["encounter"], "lane": "1", "travellers": [decided]});
    ann.fails("Primary/Decide", decision(&visitor, admit(&omar, "F1")), "a visa of class B1/B2");
    assert_eq!(ann.call("Primary/Decide", decision(&visitor, admit(&omar, "B2")))["pending"], true);
    ann.fails("Primary/Decide", decision(&hit, admit(&ivo, "B2")), "against the advice");
    ann.call("Primary/Decide", decision(&hit, json!({"traveller": ivo, "disposition": "referred"})));
    let waiting = ann.call("Primary/Referrals", json!({}))["referrals"].take();
    assert_eq!(each(&waiting, "safety"), json!([["armed-and-dangerous"]]));
}
