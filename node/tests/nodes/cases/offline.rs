//! Officers' decisions at an island (a node that is cut off from the cluster), and their delivery after it reconnects.

use std::time::Duration;

use model::audit::event::EventKind;
use model::base::ids::{GroupId, NodeId, RecordId};
use model::base::time::Clock;
use model::cluster::island::{Place, SpooledEvent};
use raft::storage::memory::MemoryEngine;

use super::stays::has_reason;
use super::*;
use crate::cluster::people::Person;
use crate::cluster::{eventually, people, until};
use crate::shards::OPERATOR;

pub(super) fn status_when(cluster: &Cluster, condition: impl Fn(&proto::v1::IslandStatusResponse) -> bool) {
    cluster.run(1, async |channel| {
        let chief = Person::new(&channel, "chief");
        let mut client = proto::v1::islands_client::IslandsClient::new(channel);
        until("the island's status", async || {
            client
                .status(chief.request(proto::v1::IslandStatusRequest {}))
                .await
                .is_ok_and(|it| condition(it.get_ref()))
        })
        .await;
    });
}

/// A cluster in which node 1, or a port node if `is_port`, has lost its quorum, and an officer's session at that node.
/// There is a lookout on Ivo Brandt.
pub(super) fn island(is_port: bool) -> (Cluster, Person) {
    let (mut cluster, ann) = before_an_outage(is_port);
    isolate(&mut cluster, is_port);
    (cluster, ann)
}

/// The same cluster while it is still connected.
pub(super) fn before_an_outage(is_port: bool) -> (Cluster, Person) {
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList];
    let chief =
        [IslandAuthorise, ClusterStatus, LookoutCreate, RecordView, CaseApprove, AuditRead, PrimaryQuery, QueryHistory];
    let mut cluster = Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &chief, Dataset::ALL),
        ("deputy", Supervisor, &[IslandAuthorise], &[Dataset::Tecs]),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ]);
    if is_port {
        cluster = cluster.behind_a_port();
    }
    cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
    cluster.power_cut();
    cluster.power_on();
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    chief.lookout("Ivo Brandt", "armed-and-dangerous", "1");
    chief.call(
        "Islands/Authorise",
        json!({"port": "2404", "until": new_id().time().after(3_600_000).rfc3339_seconds()}),
    );
    status_when(&cluster, |it| it.spools == "ready" && !it.authorisations.is_empty());
    ann.dispose(json!({"traveller": traveller("Early Bird", "E1"), "disposition": "referred"}));
    ann.call("Secondary/Queue", json!({}));
    let ann = ann.1;
    (cluster, ann)
}

/// Stops the other nodes of a cluster from [`island`].
pub(super) fn isolate(cluster: &mut Cluster, is_port: bool) {
    status_when(cluster, |it| it.spools == "ready");
    if is_port {
        cluster.cut_off(1);
    }
    cluster.cut_off(2);
    cluster.cut_off(3);
    status_when(cluster, |it| !it.connected);
}

pub(super) fn reconnect(cluster: &mut Cluster) {
    cluster.power_cut();
    cluster.power_on();
    cluster.wait_for_all_groups();
    status_when(cluster, |it| it.connected && it.spooled == 0);
    let audit = cluster.node(1).groups().get(GroupId::Audit(0)).unwrap();
    cluster.run(1, async |_| audit.linearize(crate::cluster::DEADLINE).await.unwrap());
    status_when(cluster, |it| it.decisions_spooled + it.decisions_undelivered == 0);
}

#[test]
fn an_island_accepts_a_portals_session_that_was_in_use_at_another_node() {
    let (cluster, ann) = island(false);
    cluster.pass(Duration::from_millis(model::access::session::IDLE_MAX_MS));
    User(&cluster, ann.clone()).fails("Primary/Referrals", json!({}), "session-needed");
    let portal = cluster.channel_with(1, Some(format!("portcullis://cluster/{}/portal/main", crate::cluster::CLUSTER)));
    assert_eq!(cluster.call_json(portal, &ann, "Primary/Referrals", json!({})).unwrap()["offline"], true);
}

fn party() -> Value {
    json!({"request_id": new_id().to_string(), "encounter": new_id().to_string(), "lane": "4", "travellers": [
        {"traveller": {"name": "Ivo Brandt", "redress_number": "7KQ2"}, "disposition": "referred"},
        {"traveller": traveller("Mia Solano", "G77"), "disposition": "admitted", "class_of_admission": "F1"},
    ]})
}

#[test]
fn an_island_records_referrals_and_final_decisions_and_delivers_them_once() {
    let (mut cluster, session) = island(false);
    let (ann, request) = (User(&cluster, session.clone()), party());
    let mut answer = ann.call("Primary/Dispose", request.clone());
    assert_eq!((&answer["pending"], each(&answer["cases"], "kind")), (&json!(true), json!(["secondary", "i94"])));
    assert_eq!(ann.call("Primary/Dispose", request.clone()), answer);
    let mut other = request.clone();
    other["lane"] = json!("5");
    ann.fails("Primary/Dispose", other.clone(), "request-id-reused");
    other["travellers"][1]["admit_until"] = json!("soon");
    ann.fails("Primary/Dispose", other, "travellers[1].admit_until");
    status_when(&cluster, |it| it.decisions_spooled == 1);

    let waiting = || ann.call("Primary/Referrals", json!({}))["referrals"].take();
    let listed = waiting();
    assert_eq!(each(&listed, "pending"), json!([false, true]));
    assert_eq!(each(&listed, "safety"), json!([[], ["armed-and-dangerous"]]));
    assert_eq!(listed[1]["traveller"]["redress_number"], "7KQ2");
    let decide = |traveller: &Value| {
        let decided = json!({"traveller": traveller, "disposition": "admitted", "class_of_admission": "B2"});
        ann.call(
            "Primary/Dispose",
            json!({"encounter": request["encounter"], "lane": "secondary", "travellers": [decided]}),
        )
    };
    decide(&traveller("Otto Brandt", "G78"));
    assert_eq!(each(&waiting(), "id"), each(&listed, "id"), "a companion's admission ends no referral");
    let last = decide(&listed[1]["traveller"]);
    assert_eq!(each(&waiting(), "id"), json!([listed[0]["id"]]));

    reconnect(&mut cluster);
    let (ann, chief) = (User(&cluster, session), User::signed_on(&cluster, "chief"));
    answer["pending"] = json!(false);
    assert_eq!(ann.call("Primary/Dispose", request.clone()), answer, "a retry on a connected node");
    assert_eq!(
        ann.call("Primary/GetCrossing", json!({"id": answer["crossings"][0]}))["crossing"],
        listed[1]["crossing"]
    );
    assert_eq!(ann.get(&last["cases"][0]["id"])["number"], last["cases"][0]["number"]);
    let inspection = ann.get(&listed[1]["id"]);
    assert_eq!(
        (&inspection["state"], each(&inspection["log"], "step")),
        (&json!("submitted"), json!(["take", "conclude"]))
    );
    assert_eq!(chief.change("Cases/Review", &inspection["id"], json!([{"sign_off": ""}]))["state"], "closed");
    let crossings = ann.call("Primary/Crossings", json!({"encounter": request["encounter"]}));
    assert_eq!(each(&crossings["crossings"], "lane"), json!(["secondary", "secondary", "4", "4"]));

    let log = chief.call("Audit/Read", json!({"limit": 1000}));
    let event = log["events"].as_array().unwrap().iter().find(|it| it["id"] == request["request_id"]).unwrap();
    assert_eq!(json!([event["user"], event["verdict"], event["text"]]), json!(["ann", "begun", ""]));
    assert!(event["terms"].to_string().contains("Mia Solano"), "{event}");
}

#[test]
fn a_party_that_was_referred_offline_arrives_as_a_party() {
    let (mut cluster, session) = island(false);
    let (ann, mut request) = (User(&cluster, session.clone()), party());
    request["travellers"][1] = json!({"traveller": traveller("Mia Solano", "G77"), "disposition": "referred"});
    let ids = each(&ann.call("Primary/Dispose", request)["cases"], "id");
    let listed = ann.call("Primary/Referrals", json!({}))["referrals"].take();
    let companion = listed.as_array().unwrap().iter().find(|it| it["id"] == ids[1]).unwrap();
    assert_eq!(companion["safety"], json!(["companion-armed-and-dangerous"]));
    assert!(companion["reason"].to_string().contains("Travelling with Ivo Brandt"), "{companion}");

    reconnect(&mut cluster);
    let ann = User(&cluster, session);
    assert_eq!(each(&ann.call("Secondary/Parties", json!({}))["parties"][1]["members"], "id"), ids);
    let members = [0, 1].map(|at| json!({"id": ids[at], "expected_version": 1, "steps": [{"take": ""}]}));
    ann.call("Secondary/ChangeParty", json!({"members": members}));
    assert_eq!(each(&ann.get(&ids[1])["party"]["members"], "state"), json!(["in-progress", "in-progress"]));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_decision_keeps_its_time_and_officer_through_a_power_cut_of_three_days() {
    let (mut cluster, session) = island(false);
    let before = cluster.clock(1).now();
    let answer = User(&cluster, session).call("Primary/Dispose", party());
    let decided = before..=cluster.clock(1).now();
    cluster.power_cut();
    cluster.pass(Duration::from_secs(3 * 24 * 60 * 60));
    reconnect(&mut cluster);
    let routing = cluster.run(1, async |_| cluster.node(1).groups().linearize(crate::cluster::DEADLINE).await.unwrap());
    let cases = &answer["cases"];
    for (dataset, id) in
        [(Dataset::Bci, &answer["crossings"][0]), (Dataset::Tecs, &cases[0]["id"]), (Dataset::Niis, &cases[1]["id"])]
    {
        let id: RecordId = id.as_str().unwrap().parse().unwrap();
        let header =
            routing.holder(id.slot()).unwrap().read(|state| state.record(dataset, id)).unwrap().unwrap().header;
        assert!(decided.contains(&header.created.at) && header.created.by.as_str() == "ann", "{header:?}");
        assert!(header.updated.at.since(before) > model::base::limits::REQUEST_ID_MEMORY_MS, "{header:?}");
    }
}

#[test]
fn an_island_with_only_mirrors_screens_and_delivers_its_decisions() {
    let (mut cluster, session) = island(true);
    assert!(cluster.node(cluster.serving(1)).groups().iter().all(|group| group.is_mirror()));
    let (ann, request) = (User(&cluster, session.clone()), party());
    assert_eq!(ann.advice(&json!({"name": "Ivo Brandt"})), "refer");
    let passed = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller("Mia Solano", "G7712345")]}));
    assert!(passed["advice"] == "go" && passed["unchecked"][0] == "traveller 1: issuer record not checked", "{passed}");
    assert_eq!(ann.call("Primary/Dispose", request.clone())["pending"], true);
    let listed = ann.call("Primary/Referrals", json!({}));
    assert_eq!(listed["more"], true, "the stored referral is out of reach");
    assert_eq!(each(&listed["referrals"], "safety"), json!([["armed-and-dangerous"]]));
    let referral = &listed["referrals"][0];
    let decided = json!({"traveller": referral["traveller"], "disposition": "admitted"});
    ann.call(
        "Primary/Dispose",
        json!({"encounter": request["encounter"], "lane": "secondary", "travellers": [decided]}),
    );

    reconnect(&mut cluster);
    let ann = User(&cluster, session);
    let inspection = || ann.try_call("Cases/Get", json!({"id": referral["id"]})).ok();
    eventually(|| inspection().filter(|it| it["state"] == "submitted"));
}

#[test]
fn an_open_referral_that_an_island_did_not_show_is_a_late_hit_for_those_who_see_crossings() {
    for is_port in [false, true] {
        let (mut cluster, session) = island(is_port);
        let party = json!({"lane": "1", "travellers": [traveller("Early Bird", "E1")]});
        let passed = User(&cluster, session).call("Primary/Inspect", party);
        assert_eq!(passed["verdict"]["state"], "go", "{passed}");

        reconnect(&mut cluster);
        let [chief, deputy] = ["chief", "deputy"].map(|user| User::signed_on(&cluster, user));
        let review = eventually(|| chief.try_call("LateHitReviews/List", json!({})).ok()?["reviews"].get(0).cloned());
        assert_eq!(review["answer"]["encounter"], passed["encounter"]);
        assert_eq!(review["answer"]["documents"], json!([{"asked": "Early Bird", "state": "open-inspection"}]));
        let count = |user: &User<'_>| {
            let work = user.try_call("Work/Wait", json!({"topics": [{"name": "late-hits"}]})).ok()?;
            work["topics"][0]["count"].as_u64()
        };
        eventually(|| count(&chief).filter(|count| *count == 1));
        assert_eq!(eventually(|| count(&deputy)), 0);
        assert_eq!(deputy.call("Islands/LateHits", json!({}))["answers"], json!([]));
        let mark = json!({"id": review["id"], "outcome": "located"});
        deputy.fails("LateHitReviews/Mark", mark.clone(), "not a late hit");
        chief.call("LateHitReviews/Mark", mark);
    }
}

#[test]
fn a_port_still_knows_a_refusal_that_it_uploaded_to_a_restored_cluster() {
    let (mut cluster, session) = before_an_outage(true);
    let (backup, groups) = (cluster.copy_of_states(), Vec::from_iter(cluster.node(1).groups().ids()));
    isolate(&mut cluster, true);
    let (session, omar) = (session.for_purpose("primary"), traveller("Omar Haddad", "G1234567"));
    User(&cluster, session.clone()).cross(&omar, "refused");
    cluster.restore(backup, groups, 2);
    status_when(&cluster, |it| !it.connected && it.spooled == 0 && it.decisions_spooled == 0);
    let answer = User(&cluster, session).at_the_lane(&omar);
    assert!(has_reason(&answer, "recent-refusal"), "{answer}");
}

/// Makes the port upload a forged event, which names node `claimed` as its origin and is encrypted under an unknown
/// key.
fn upload_forged(cluster: &Cluster, port: usize, claimed: u64) -> Result<u64, String> {
    let mut event = people::event(new_id(), &people::caller("ann"), cluster.clock(1).now());
    (event.header.node, event.header.kind) = (claimed, EventKind::Inspect.number());
    (event.header.answer, event.payload.key) = (Some([1; 32]), 9_999);
    let forged = vec![SpooledEvent { before: Place::begin(NodeId(port as u64)), event }];
    cluster.run(1, async |_| {
        let (groups, mut found) = (cluster.node(port).groups(), Vec::new());
        until("the port finds the restored node", async || {
            found = groups.find_successors(None).await.unwrap();
            !found.is_empty()
        })
        .await;
        groups.upload_to(&found[0], forged).await.map(|handed| handed.incidents).map_err(|error| error.to_string())
    })
}

#[test]
fn a_port_delivers_to_a_restored_cluster_under_lost_keys_and_lookouts_entered_later_are_late_hits() {
    const PORT: usize = 4;
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList];
    let mut cluster = Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &[IslandAuthorise, ClusterStatus, LookoutCreate, RecordView], Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ]);
    cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
    let mut cluster = cluster.behind_a_port();
    let rotate =
        |cluster: &Cluster| User::signed_on(cluster, OPERATOR.0).call("Cluster/RotateKeys", json!({"set": "audit"}));
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    chief.lookout("Ivo Brandt", "armed-and-dangerous", "1");
    let (backup, groups) = (cluster.copy_of_states(), Vec::from_iter(cluster.node(1).groups().ids()));
    let same_backup = cluster.copy_of_states();
    // Twice, so that the restored cluster does not by chance store the newest key under its old id.
    rotate(&cluster);
    rotate(&cluster);
    let hour_ahead = new_id().time().after(3_600_000).rfc3339_seconds();
    chief.call("Islands/Authorise", json!({"port": "2404", "until": hour_ahead}));
    status_when(&cluster, |it| it.spools == "ready" && !it.authorisations.is_empty());
    let session = ann.1;
    (1..=3).for_each(|node| cluster.cut_off(node));
    status_when(&cluster, |it| !it.connected);

    let (ann, request) = (User(&cluster, session.clone()), party());
    for (name, advice) in [("Ivo Brandt", "refer"), ("Mia Solano", "go"), ("Persis Almqvist", "go")] {
        assert_eq!(ann.advice(&json!({"name": name})), advice, "{name}");
    }
    let decided = ann.call("Primary/Dispose", request.clone());
    assert_eq!(decided["pending"], true);

    let is_superseded =
        |cluster: &Cluster| cluster.node(PORT).gauges(|name| name == "portcullis_island_superseded")[0].2 > 0.0;
    assert!(!is_superseded(&cluster), "an outage alone does not mark the port as superseded");
    let restored = cluster.restore(backup, groups.clone(), 2);
    assert_eq!(User(&cluster, session.clone()).advice(&json!({"name": "Ivo Brandt"})), "refer", "the lanes go on");
    status_when(&cluster, |it| !it.connected && it.spooled == 0);
    assert!(is_superseded(&cluster));
    let refusal = upload_forged(&cluster, PORT, 2).unwrap_err();
    assert!(refusal.contains("only its own events"), "{refusal}");
    assert_eq!(upload_forged(&cluster, PORT, PORT as u64), Ok(1), "the event is kept, and reported as a fork");

    cluster.serve_from(restored);
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    let total = |status: &Value, field: &str| -> u64 {
        status["episodes"].as_array().unwrap().iter().map(|it| it[field].as_u64().unwrap()).sum()
    };
    let status = eventually(|| {
        let status = chief.try_call("Islands/Status", json!({})).ok()?;
        (total(&status, "judged") >= 5 && status["decisions_undelivered"] == 0).then_some(status)
    });
    assert_eq!(["answers", "unjudgeable", "late_hits"].map(|field| total(&status, field)), [5, 1, 0], "{status}");
    let crossings = ann.call("Primary/Crossings", json!({"encounter": request["encounter"]}));
    assert_eq!(each(&crossings["crossings"], "lane"), json!(["4", "4"]), "{crossings}");
    for case in decided["cases"].as_array().unwrap() {
        assert_eq!(ann.get(&case["id"])["number"], case["number"]);
    }

    // This rotation gives a new key the same id as the lost key that the port used.
    rotate(&cluster);
    let mut expected = Vec::new();
    for name in ["Mia Solano", "Persis Almqvist"] {
        expected.insert(0, json!([chief.lookout(name, "refer", "1")]));
        let found = eventually(|| {
            let late = chief.try_call("Islands/LateHits", json!({"page_size": 10})).ok()?;
            let found = Vec::from_iter(late["answers"].as_array().unwrap().iter().map(|it| each(&it["hits"], "id")));
            found.contains(&expected[0]).then_some(found)
        });
        assert_eq!(found, expected, "each is reported once");
    }
    let reviews = || chief.call("LateHitReviews/List", json!({}))["reviews"].take();
    let mark = |outcome: &str| json!({"id": reviews()[1]["id"], "outcome": outcome});
    chief.fails("LateHitReviews/Mark", mark("forgotten"), "outcome");
    chief.fails("LateHitReviews/Mark", json!({"id": new_id().to_string(), "outcome": "located"}), "not a late hit");
    chief.call("LateHitReviews/Mark", mark("located"));
    assert_eq!(
        [each(&reviews(), "outcome"), each(&reviews(), "handled_by")],
        [json!(["", "located"]), json!(["", "chief"])]
    );
    eventually(|| {
        let work = chief.try_call("Work/Wait", json!({"topics": [{"name": "late-hits"}]})).ok()?;
        (work["topics"][0]["count"] == 1).then_some(())
    });
    chief.call("LateHitReviews/Mark", mark("open"));
    assert_eq!(each(&reviews(), "outcome"), json!(["", ""]));

    // A second restore loses all that was uploaded. The gap is reported and does not hold back the next decision.
    cluster.cut_off(restored);
    cluster.serve_from(PORT);
    let request = party();
    assert_eq!(User(&cluster, session).call("Primary/Dispose", request.clone())["pending"], true);
    let restored = cluster.restore(same_backup, groups, 2);
    cluster.serve_from(restored);
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    eventually(|| {
        let found = ann.try_call("Primary/Crossings", json!({"encounter": request["encounter"]})).ok()?;
        (each(&found["crossings"], "lane") == json!(["4", "4"])).then_some(())
    });
    let status = chief.call("Islands/Status", json!({}));
    assert!(total(&status, "incidents") > 0, "{status}");
}
