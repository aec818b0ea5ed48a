//! How many groups an inspection queries, and what it finds through pointers: the index rows that lead from a document
//! or plate to the records that have it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use model::access::function::Function;
use model::access::grants::Grants;
use model::access::principal::{Category, ClassId, Principal};
use model::base::ids::RecordId;
use model::command::envelope::Caller;
use model::records::record::Dataset;
use node_core::records::lane_lists::LaneRecords;
use portcullis_node::cut::{Cut, Cuts};
use raft::remote::query_each;
use serde_json::{Value, json};

use crate::cases::retention::{counts, order, tables_naming, travel_to};
use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, eventually};
use crate::interfaces::{Hub, each};

/// The port node of [`Cluster::behind_a_port`].
const PORT: usize = 4;
const MANY: u16 = 12;
/// How long an officer who sees only some crossings is held after a read without pointers.
const LONG_TICK: Duration = Duration::from_millis(200);

fn try_call(cluster: &Cluster, agency: &str, method: &str, request: Value) -> Result<Value, String> {
    let channel = cluster.run(1, async |channel| channel);
    cluster.call_json(channel.clone(), &Person::of(&channel, "officer", agency), method, request)
}

#[track_caller]
fn call(cluster: &Cluster, method: &str, request: Value) -> Value {
    try_call(cluster, "CBP", method, request).unwrap()
}

fn traveller(name: &str, document: &str) -> Value {
    json!({ "name": name, "birth_date": "1981-06-14", "document": document, "document_country": "MEX" })
}

/// Records a crossing, and returns its id.
fn cross(cluster: &Cluster, agency: &str, traveller: &Value, plate: &str, disposition: &str) -> Value {
    let decision = json!({ "encounter": cluster.clock(1).new_id(), "lane": "1", "plate": plate,
        "travellers": [{ "traveller": traveller, "disposition": disposition }] });
    try_call(cluster, agency, "Primary/Dispose", decision).unwrap()["crossings"][0].take()
}

fn inspect(cluster: &Cluster, agency: &str, traveller: &Value) -> Value {
    let answer = try_call(cluster, agency, "Primary/Inspect", json!({ "lane": "1", "travellers": [traveller] }));
    answer.unwrap()["travellers"][0].take()
}

fn history(cluster: &Cluster, agency: &str, traveller: &Value) -> Value {
    each(&inspect(cluster, agency, traveller)["crossings"], "id")
}

fn queries(cluster: &Cluster, agency: &str, traveller: &Value) -> u64 {
    cluster.queries_for(|| drop(inspect(cluster, agency, traveller)))
}

/// Announces Ivo Brandt on each of some flights.
fn announce(cluster: &Cluster, flights: std::ops::Range<u32>) {
    let announced = json!({ "surname": "Brandt", "given_names": "Ivo", "birth_date": "1981-06-14", "reference": "1",
        "nationality": "MEX", "documents": [{ "kind": "passport", "number": "G1000001", "country": "MEX" }] });
    for number in flights {
        let journey =
            json!({ "carrier": "ZZ", "number": format!("ZZ{number}"), "origin": "MEX", "departure": "2020-03-01" });
        call(cluster, "Manifests/Submit", json!({ "manifest": { "journey": journey, "travellers": [announced] } }));
    }
}

fn await_coverage(cluster: &Cluster) {
    let groups = cluster.node(cluster.serving(1)).groups();
    eventually(|| {
        let routing = groups.routing().ok()?;
        let covered = groups.covered_by_pointers(&routing, 0, Duration::from_secs(4));
        (covered.len() == routing.shares().count()).then_some(())
    });
}

/// Outside the operating agency, an officer sees only the agency's own crossings.
fn by_agency(caller: &Caller) -> Cut {
    let grants = Grants::of(&Principal {
        datasets: Dataset::ALL.iter().copied().collect(),
        classes: [ClassId::members(&caller.agency)].into(),
        level_one: caller.agency.as_str() == "CBP",
        ..Principal::of_nothing(caller.user.clone(), caller.agency.clone())
    });
    Cut::Gated { grants: Arc::new(grants), function: Function::PrimaryQuery, second: None }
}

#[test]
fn hidden_crossings_cost_no_further_query_and_displace_no_visible_one() {
    let cluster = Cluster::with_groups(2, Cuts::by(by_agency), usize::MAX);
    let (ivo, stranger) = (traveller("Ivo Brandt", "G1000001"), traveller("Mia Solano", "G2000002"));
    let own = cross(&cluster, "USCG", &ivo, "", "admitted");
    // More crossings than the history rows of both groups can hold.
    (0..12).for_each(|_| drop(cross(&cluster, "CBP", &ivo, "", "admitted")));
    let cluster = cluster.behind_a_port();
    assert_eq!(history(&cluster, "USCG", &ivo), json!([own]));
    assert_eq!([&ivo, &stranger].map(|it| queries(&cluster, "USCG", it)), [2, 2]);
    assert_eq!(history(&cluster, "CBP", &ivo).as_array().unwrap().len(), 5);
}

#[test]
fn hidden_manifest_entries_cost_no_further_query_and_are_no_gap() {
    let cluster = Cluster::with_groups(1, Cuts::by(by_agency), usize::MAX);
    let (ivo, stranger) = (traveller("Ivo Brandt", "G1000001"), traveller("Mia Solano", "G2000002"));
    // More manifest entries than a lane reads in its first query.
    announce(&cluster, 100..140);
    let cluster = cluster.behind_a_port();
    assert_eq!([&ivo, &stranger].map(|it| queries(&cluster, "USCG", it)), [1, 1]);
    assert_eq!(queries(&cluster, "CBP", &ivo), 2);
    let summary = |traveller: &Value| {
        let request = json!({ "lane": "1", "conveyance": "ZZ100", "travellers": [traveller] });
        let answer = try_call(&cluster, "USCG", "Primary/Inspect", request).unwrap();
        [answer["unchecked"].clone(), answer["travellers"][0]["manifest"].clone()]
    };
    assert_eq!(summary(&ivo), summary(&stranger));
}

#[test]
fn a_filtered_history_is_read_on_past_the_crossings_of_another_vehicle() {
    let cluster = Cluster::with_groups(1, Cuts::by(by_agency), usize::MAX);
    let (ivo, eva) = (traveller("Ivo Brandt", "G1000001"), traveller("Eva Lind", "G2000002"));
    let own = cross(&cluster, "USCG", &ivo, "TX 4471KLM", "departed");
    // More crossings than a group returns at once, with the same plate number from another state.
    (0..17).for_each(|_| drop(cross(&cluster, "USCG", &eva, "CA 4471KLM", "departed")));
    let request = json!({ "lane": "1", "plate": "TX 4471KLM", "travellers": [ivo] });
    let answer = try_call(&cluster, "USCG", "Primary/Inspect", request).unwrap();
    assert_eq!(each(&answer["vehicle_crossings"], "id"), json!([own]));
}

fn duration_of(call: impl FnOnce() -> Value) -> Duration {
    let begun = Instant::now();
    call();
    begun.elapsed()
}

/// One call that is shorter than [`LONG_TICK`] proves that it was not held for it. Slower ones prove nothing.
fn await_no_long_tick(call: impl Fn() -> Value) {
    eventually(|| (duration_of(&call) < LONG_TICK).then_some(()));
}

/// The lane's answer about a traveller with a visa.
fn examine(cluster: &Cluster, agency: &str, traveller: &Value, visa: &str) -> Value {
    let request = json!({ "inspection": { "lane": "1", "travellers": [traveller] },
        "scans": [{ "traveller": 1, "visa": visa }] });
    try_call(cluster, agency, "Primary/Examine", request).unwrap()["travellers"][0].take()
}

#[test]
fn an_agreement_without_level_one_starts_pointers_that_only_its_callers_follow() {
    let functions = [Function::PrimaryQuery, Function::CrossingRecord];
    let hub = Hub::start(&[("ann", Category::General, &functions, Dataset::ALL)]);
    let partner = hub.agree("FBI", "isa", json!({ "functions": [Function::PrimaryQuery], "levels": ["3"] }));
    await_coverage(&hub.cluster);
    let ivo = traveller("Ivo Brandt", "G1000001");
    let request = json!({ "lane": "1", "travellers": [ivo] });

    // A new crossing has no pointer yet, so only a direct read finds it at once.
    let ann = hub.user("ann");
    for _ in 0..3 {
        let decision = json!({ "encounter": hub.cluster.clock(1).new_id(), "lane": "1",
            "travellers": [{ "traveller": ivo, "disposition": "departed" }] });
        let id = ann.call("Primary/Dispose", decision)["crossings"][0].take();
        assert_eq!(ann.call("Primary/Inspect", request.clone())["travellers"][0]["crossings"][0]["id"], id);
    }
    await_no_long_tick(|| {
        let answer = partner.call("Primary/Inspect", request.clone());
        assert_eq!(answer["travellers"][0]["crossings"], json!([]));
        answer
    });
}

#[test]
fn a_node_that_has_just_started_stores_the_pointers_of_a_refusal_before_it_answers() {
    let mut cluster = Cluster::with_groups(1, Cuts::default(), 0);
    await_coverage(&cluster);
    cluster.power_cut();
    cluster.power_on();
    // A node with mirrors cannot tell sooner that there are pointers.
    if cluster.serving(1) != 1 {
        await_coverage(&cluster);
    }
    let refused = cross(&cluster, "CBP", &traveller("Ivo Brandt", "G1000001"), "", "refused");
    cluster.run(1, async |_| cluster.node(1).groups().linearize(DEADLINE).await.map(drop)).unwrap();
    assert!(tables_naming(&cluster, &refused).contains(&"POINTERS"));
}

#[test]
fn the_first_round_and_the_count_of_a_visas_entries_get_the_long_tick_only_without_pointers() {
    for without_pointers in [usize::MAX, 0] {
        let cluster = Cluster::with_groups(2, Cuts::by(by_agency), without_pointers);
        let ivo = traveller("Ivo Brandt", "G1000001");
        let visa = json!({ "kind": "visa", "number": "N4471902", "country": "USA", "names": ["Ivo Brandt"],
            "visa_class": "B1/B2", "visa_entries": "one" });
        let visa = try_call(&cluster, "USCG", "Documents/Create", json!({ "document": visa })).unwrap()["id"].take();
        let own = cross(&cluster, "USCG", &ivo, "", "departed");
        cross(&cluster, "CBP", &ivo, "", "departed");
        let with_visa = || examine(&cluster, "USCG", &ivo, "N4471902:USA");
        eventually(|| (history(&cluster, "USCG", &ivo) == json!([own])).then_some(()));
        eventually(|| (with_visa()["visa"]["id"] == visa).then_some(()));
        if without_pointers == 0 {
            await_no_long_tick(with_visa);
            eventually(|| (each(&with_visa()["crossings"], "id") == json!([own])).then_some(()));
        } else {
            assert!(duration_of(|| inspect(&cluster, "USCG", &ivo)) >= LONG_TICK);
            assert!(duration_of(with_visa) >= 2 * LONG_TICK);
        }
    }
}

#[test]
fn a_list_of_papers_does_not_stop_an_officer_who_sees_only_some_crossings_from_following_pointers() {
    let cluster = Cluster::with_groups(2, Cuts::by(by_agency), 0).behind_a_port();
    let celia =
        json!({ "mrz": "P<COLFISKOTSKY<<CELIA<<<<<<<<<<<<<<<<<<<<<<<\nK105169446COL9802171F3506307<<<<<<<<<<<<<<04" });
    let zone = "VNUSAFISKOTSKY<<CELIA<<<<<<<<<<<<<<<<<<<<<<<\nK105169446COL9802171F3506307B3BGT00775636475";
    let visa = json!({ "kind": "visa", "number": "J4392432", "country": "USA", "names": ["Celia Fiskotsky"],
        "birth_date": "1998-02-17", "nationality": "COL", "expires": "2035-06-30", "visa_class": "B1/B2" });
    let id = try_call(&cluster, "USCG", "Documents/Create", json!({ "document": visa })).unwrap()["id"].take();
    await_coverage(&cluster);
    eventually(|| (examine(&cluster, "CBP", &celia, zone)["visa"]["id"] == id).then_some(()));
    // Both officers ask every group for papers, but only one also asks for pointers.
    let queries_of = |agency: &str| {
        cluster.queries_for(|| assert_eq!(examine(&cluster, agency, &celia, zone)["visa"]["id"], id, "{agency}"))
    };
    eventually(|| (queries_of("USCG") > queries_of("CBP")).then_some(()));
    await_no_long_tick(|| examine(&cluster, "USCG", &celia, zone));
}

#[test]
fn a_pointer_to_a_corrected_crossing_hides_no_refusal_under_another_passport() {
    let cluster = Cluster::with_groups(4, Cuts::default(), 0).behind_a_port();
    let ivo = traveller("Ivo Brandt", "G1000001");
    let refused = cross(&cluster, "CBP", &traveller("Ivo Brandt", "G7000007"), "", "refused");
    let ids = [(); 5].map(|()| cross(&cluster, "CBP", &ivo, "", "departed"));
    await_coverage(&cluster);
    eventually(|| (history(&cluster, "CBP", &ivo)[0] == ids[4]).then_some(()));
    let correction = json!({ "id": ids[0], "expected_version": 1, "reason": "Wrong person", "name": "Leo Quist",
        "document": "G3000003" });
    call(&cluster, "Primary/CorrectCrossing", correction);
    eventually(|| (history(&cluster, "CBP", &ivo) == json!([ids[4], ids[3], ids[2], ids[1], refused])).then_some(()));
}

#[test]
fn a_manifest_entry_is_found_behind_many_newer_ones() {
    for without_pointers in [0, usize::MAX] {
        let cluster = Cluster::with_groups(1, Cuts::default(), without_pointers);
        announce(&cluster, 100..140);
        let state_on = |flight: &str| {
            let request =
                json!({ "lane": "1", "conveyance": flight, "travellers": [traveller("Ivo Brandt", "G1000001")] });
            call(&cluster, "Primary/Inspect", request)["travellers"][0]["manifest"]["state"].take()
        };
        if without_pointers == 0 {
            await_coverage(&cluster);
        }
        eventually(|| (["ZZ139", "ZZ100"].map(state_on) == ["listed"; 2]).then_some(()));
    }
}

/// Sends six queries together from the port of a new cluster, before and after `lost` are cut off. A wrong answer
/// panics, and a missing one is an error.
fn query_together_without(lost: [usize; 2], left: usize) -> Result<(), String> {
    let cluster = Cluster::with_groups(3, Cuts::default(), usize::MAX).behind_a_port();
    let ivo = traveller("Ivo Brandt", "G1000001");
    let ids = [(); 6].map(|()| cross(&cluster, "CBP", &ivo, "", "departed"));
    let ids = ids.map(|id| id.as_str().unwrap().parse::<RecordId>().unwrap());
    cluster.run(1, async |_| {
        let routing = cluster.node(PORT).groups().linearize(DEADLINE).await.unwrap();
        cluster.node(left).groups().linearize(DEADLINE).await.unwrap();
        let queries =
            ids.map(|id| (routing.holder(id.slot()).unwrap(), LaneRecords { wanted: vec![(Dataset::Bci, id)] }));
        for isolated in [&[][..], &lost] {
            cluster.partition(isolated);
            let found = query_each(&queries).await.map_err(|error| format!("without {isolated:?}: {error}"))?;
            assert_eq!(Vec::from_iter(found.iter().flatten().map(|it| it.header.id)), ids, "without {isolated:?}");
        }
        Ok::<_, String>(())
    })
}

/// Runs twice with different nodes cut off, so that at least one run loses the core node that the port prefers.
///
/// On a busy machine the remaining node may miss the query's fixed deadline, or lack an entry that the port saw just
/// before the cut. Such a run starts again with a new cluster. A second query in the same one would prove nothing,
/// because the port then asks the lost nodes last.
#[test]
fn queries_that_share_a_call_keep_their_order_and_fail_over_to_another_node() {
    const RUNS_MAX: usize = 4;
    for (lost, left) in [([1, 2], 3), ([2, 3], 1)] {
        let failures = Vec::from_iter((0..RUNS_MAX).map_while(|_| query_together_without(lost, left).err()));
        assert!(failures.len() < RUNS_MAX, "{failures:?}");
    }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_officer_who_sees_only_some_crossings_follows_only_their_pointers() {
    let cluster = Cluster::with_groups(MANY, Cuts::by(by_agency), 0).behind_a_port();
    let ivo = traveller("Ivo Brandt", "G1000001");
    await_coverage(&cluster);
    // A new pointer may lag even after `await_coverage`. So take a baseline, and wait until the new crossing has added
    // its one query.
    eventually(|| (queries(&cluster, "USCG", &ivo) <= 7).then_some(()));
    let baseline = (0..3).map(|_| queries(&cluster, "USCG", &ivo)).min().unwrap();
    let own = cross(&cluster, "USCG", &ivo, "", "departed");
    eventually(|| (queries(&cluster, "USCG", &ivo) == baseline + 1).then_some(()));
    let hidden = [(); 12].map(|()| cross(&cluster, "CBP", &ivo, "", "departed"));
    eventually(|| (history(&cluster, "CBP", &ivo)[0] == hidden[11]).then_some(()));
    await_coverage(&cluster);
    assert_eq!(history(&cluster, "USCG", &ivo), json!([own]));
    eventually(|| (queries(&cluster, "USCG", &ivo) == baseline + 1).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn after_the_backfill_an_inspection_asks_a_few_of_many_groups_and_gives_the_same_answer() {
    let mut cluster = Cluster::with_groups(MANY, Cuts::default(), usize::MAX).behind_a_port();
    let (ivo, stranger) = (traveller("Ivo Brandt", "G1000001"), traveller("Mia Solano", "G2000002"));
    cross(&cluster, "CBP", &traveller("Ivo Brandt", "G7000007"), "", "refused");
    let own = [(); 3].map(|()| cross(&cluster, "CBP", &ivo, "TX 4471KLM", "departed"));
    // The newest crossings under both numbers are now someone else's, with another country's passport and another
    // state's plate.
    let other = json!({ "name": "Eva Lind", "document": "G1000001", "document_country": "SWE" });
    (0..7).for_each(|_| drop(cross(&cluster, "CBP", &other, "CA 4471KLM", "departed")));
    let passport = |number: &str, status: &str| {
        json!({ "document": { "kind": "passport", "number": number, "country": "MEX", "names": ["Ann Lee"],
            "birth_date": "1970-01-02", "status": status } })
    };
    call(&cluster, "Documents/Create", passport("G1000001", "valid"));
    let announced = json!({ "surname": "Brandt", "given_names": "Ivo", "birth_date": "1981-06-14", "nationality": "MEX",
        "reference": "1", "documents": [{ "kind": "passport", "number": "G1000001", "country": "MEX" }] });
    let journey = json!({ "carrier": "ZZ", "number": "ZZ1", "origin": "MEX", "departure": "2020-03-01" });
    call(&cluster, "Manifests/Submit", json!({ "manifest": { "journey": journey, "travellers": [announced] } }));
    let found = |cluster: &Cluster| {
        let answer =
            call(cluster, "Primary/Inspect", json!({ "lane": "1", "plate": "TX 4471KLM", "travellers": [ivo] }));
        let summary = &answer["travellers"][0];
        json!({ "crossings": each(&summary["crossings"], "id"), "vehicle": each(&answer["vehicle_crossings"], "id"),
            "document": summary["document"], "entry": summary["manifest"]["passenger"], "unchecked": answer["unchecked"] })
    };
    let before = found(&cluster);
    assert_eq!(before["crossings"].as_array().unwrap().len(), 4, "with the refusal under the other passport: {before}");
    assert_eq!(before["vehicle"], json!([own[2], own[1], own[0]]));
    assert!(before["document"]["holder_differs"] == true && before["entry"].is_string(), "{before}");
    assert_eq!(queries(&cluster, "CBP", &stranger), u64::from(MANY));

    cluster.options.groups_without_pointers = portcullis_node::Options::default().groups_without_pointers;
    cluster.power_cut();
    cluster.power_on();
    // Five queries: for the document and the person in both crossings and manifests, and for the issuer record.
    let mut citizen = stranger.clone();
    citizen["nationality"] = json!("USA");
    eventually(|| (queries(&cluster, "CBP", &citizen) <= 5).then_some(()));
    // A visitor needs two more, for I-94s.
    eventually(|| (queries(&cluster, "CBP", &stranger) <= 7).then_some(()));
    await_coverage(&cluster);
    assert_eq!(found(&cluster), before);

    call(&cluster, "Documents/Create", passport("G2000002", "stolen"));
    assert_eq!(inspect(&cluster, "CBP", &stranger)["document"]["state"], "stolen", "a report needs no pointer");
    let leo = traveller("Leo Quist", "G3000003");
    let admitted = cross(&cluster, "CBP", &leo, "", "departed");
    eventually(|| (history(&cluster, "CBP", &leo) == json!([admitted])).then_some(()));
    let referred = cross(&cluster, "CBP", &leo, "", "referred");
    assert_eq!(history(&cluster, "CBP", &leo), json!([referred, admitted]), "a referral is shown at once");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn pointers_follow_a_correction_and_a_move_and_are_gone_before_the_certificate() {
    let cluster = Cluster::with_groups(2, Cuts::default(), 0);
    travel_to(&cluster, "2100-06-15");
    let (ivo, leo) = (traveller("Ivo Brandt", "G1000001"), traveller("Leo Brandt", "G3000003"));
    let ids = [(); 4].map(|()| cross(&cluster, "CBP", &ivo, "", "departed"));
    await_coverage(&cluster);
    let correction = json!({ "id": ids[0], "expected_version": 1, "reason": "Wrong person", "name": "Leo Brandt",
        "document": "G3000003" });
    call(&cluster, "Primary/CorrectCrossing", correction);
    let expected = [json!([ids[3], ids[2], ids[1]]), json!([ids[0]])];
    let histories = || [&ivo, &leo].map(|it| history(&cluster, "CBP", it));
    eventually(|| (histories() == expected).then_some(()));

    call(&cluster, "Slots/Move", json!({ "to": "records-1", "slots": "0-511", "rate": 50_000 }));
    eventually(|| (call(&cluster, "Slots/Status", json!({}))["last"]["state"] == "done").then_some(()));
    await_coverage(&cluster);
    assert_eq!(histories(), expected);
    assert!(ids.iter().all(|id| tables_naming(&cluster, id).contains(&"POINTERS")));

    travel_to(&cluster, "2180-06-15");
    call(&cluster, "Retention/StartPurge", order(&call(&cluster, "Retention/Preview", json!({}))));
    let newest = || call(&cluster, "Retention/ListCertificates", json!({}))["certificates"][0].take();
    let certificate = eventually(|| Some(newest()).filter(|it| it["state"] == "complete"));
    assert_eq!(counts(&certificate), ["4 crossing-other purged"]);
    cluster.run(1, async |_| cluster.node(1).groups().linearize(DEADLINE).await.map(drop)).unwrap();
    for id in &ids {
        assert_eq!(tables_naming(&cluster, id), ["TOMBSTONES"]);
    }
}
