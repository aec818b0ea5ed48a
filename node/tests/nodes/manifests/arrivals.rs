//! The arrivals desk: order, search, assignments, and orders to meet a traveller on arrival, which the lane sees but
//! the carrier never does.

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::records::record::Dataset;
use serde_json::{Value, json};

use super::carriers::carrier;
use super::durability::at;
use super::{lookout, manifest, traveller};
use crate::cluster::{Cluster, eventually, new_id};
use crate::interfaces::{Caller, Hub, each, with};
use crate::shards::PORT;

fn surnames(travellers: &Value) -> Value {
    each(&each(&each(travellers, "entry"), "traveller"), "surname")
}

fn passengers(seat_of_okonkwo: &str) -> Value {
    let documents = json!([
        {"kind": "passport", "number": "K4444404", "country": "MEX"}, {"kind": "tribal-card", "number": "TC7770123"},
    ]);
    json!([
        with(traveller("Brandtner", "G1000001"), json!({"seat": "20F"})),
        with(traveller("Lindqvist", "K4444404"), json!({"seat": "9C", "documents": documents})),
        with(traveller("Okonkwo", "J3333003"), json!({"seat": seat_of_okonkwo, "locator": "PNR1"})),
        with(traveller("Quintanar", "H2220002"), json!({"seat": "12A", "locator": "PNR1"})),
    ])
}

/// Announces a flight that arrives at a local time.
fn announce(carrier: &Caller, number: &str, arrival: UnixMillis, travellers: Value) -> Value {
    let [departure, arrival] = [arrival.before(3_600_000), arrival].map(UnixMillis::rfc3339_seconds);
    let journey = json!({"carrier": "ZZ", "number": number, "departure": departure, "arrival": arrival});
    let manifest = json!({"journey": journey, "travellers": travellers});
    carrier.call("Manifests/Submit", json!({"manifest": manifest}))["receipts"][0].take()
}

fn at_the_lane(surname: &str) -> Value {
    json!({"lane": "1", "mode": "air", "travellers": [{"name": format!("Ivo {surname}"), "birth_date": "1981-06-14"}]})
}

/// Waits until the change token of the topic `flights` differs from `earlier`, and returns the new token.
fn next_token(officer: &Caller, earlier: &Value) -> Value {
    let request = json!({"topics": [{"name": "flights", "token": earlier}], "wait_ms": 2_000});
    eventually(|| {
        let mut topic = officer.try_call("Work/Wait", request.clone()).ok()?["topics"][0].take();
        (topic["unavailable"] == false && topic["token"] != *earlier).then(|| topic["token"].take())
    })
}

#[test]
fn officers_share_the_hits_and_meetings_of_a_flight_and_its_carrier_learns_nothing() {
    let officer = [ManifestView, PrimaryQuery, QueryHistory, RecordView, AuditRead];
    let hub = Hub::start(&[
        ("ann", General, &officer, Dataset::ALL),
        ("bob", General, &officer, Dataset::ALL),
        ("clerk", General, &[ManifestView], Dataset::ALL),
        ("analyst", General, &[LookoutCreate, LookoutUpdate, PrimaryQuery], &[Dataset::Tecs]),
    ]);
    let zz = carrier(&hub, "ZZ");
    let [ann, bob, clerk, analyst] = ["ann", "bob", "clerk", "analyst"].map(|user| hub.user(user));
    let hidden = analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "refer", "4"))["id"].take();
    analyst.call("Lookouts/Create", lookout("Ivo Quintanar", "armed-and-dangerous", "1"));
    let now = ann.call("Arrivals/List", json!({}))["local_time"].take();
    let now = UnixMillis::read("now", &format!("{}:00Z", now.as_str().unwrap())).unwrap();
    let (arrival, other) = (now.after(180 * 60_000), json!([traveller("Solano", "L5555555")]));
    announce(&zz, "ZZ2", now.after(45 * 60_000), other.clone());
    let receipt = announce(&zz, "ZZ1", arrival, passengers("12B"));
    announce(&zz, "ZZ3", now.before(120 * 60_000), other);
    let flight = json!({"id": receipt["flight"]});
    let [brandtner, _, okonkwo, quintanar] =
        [0, 1, 2, 3].map(|index: usize| json!({"id": receipt["results"][index]["passenger"]}));

    let board = ann.call("Arrivals/List", json!({}));
    assert_eq!(each(&each(&each(&board["flights"], "flight"), "journey"), "number"), json!(["ZZ2", "ZZ1", "ZZ3"]));
    assert_eq!(board["flights"][1]["work"], json!({"hits": 2, "safety": 1, "unassigned": 2, "mine": 0, "meetings": 0}));
    let listed = |request: Value| surnames(&ann.call("Arrivals/Get", with(flight.clone(), request))["travellers"]);
    assert_eq!(listed(json!({})), json!(["Quintanar", "Brandtner", "Okonkwo", "Lindqvist"]));
    assert_eq!(listed(json!({"order": "booking"})), json!(["Quintanar", "Okonkwo"]));
    assert_eq!(listed(json!({"order": "seat", "page_size": 2, "page_token": "1"})), json!(["Quintanar", "Okonkwo"]));
    for (search, found) in
        [("lindq", json!(["Lindqvist"])), ("k4444404", json!(["Lindqvist"])), ("TC7770123", json!([]))]
    {
        assert_eq!(listed(json!({"search": search})), found, "{search}");
    }
    assert_eq!(surnames(&ann.call("Arrivals/GetTraveller", okonkwo.clone())["companions"]), json!(["Quintanar"]));

    let token = next_token(&ann, &json!(""));
    let assign = |to: &str, version: u64| with(quintanar.clone(), json!({"officer": to, "expected_version": version}));
    let with_request_id = with(assign("ann", 0), json!({"request_id": new_id()}));
    assert_eq!(ann.call("Arrivals/Assign", with_request_id.clone()), ann.call("Arrivals/Assign", with_request_id));
    bob.fails("Arrivals/Assign", assign("bob", 0), "stale-version");
    for nobody in ["clerk", "analyst", "missing"] {
        ann.fails("Arrivals/Assign", assign(nobody, 1), "who can work on hits");
    }
    ann.call("Arrivals/Assign", assign("bob", 1));
    ann.call("Arrivals/Assign", with(brandtner.clone(), json!({"officer": "ann"})));
    let mine = |officer: &Caller| surnames(&officer.call("Arrivals/Queue", json!({"list": "mine"}))["travellers"]);
    assert_eq!((mine(&ann), mine(&bob)), (json!(["Brandtner"]), json!(["Quintanar"])));
    next_token(&ann, &token);

    let meeting = with(okonkwo.clone(), json!({"place": "Gate 4", "note": "Escort to\nthe office"}));
    ann.fails("Arrivals/Meet", okonkwo.clone(), "place");
    zz.fails("Arrivals/Meet", meeting.clone(), "R11");
    ann.call("Arrivals/Meet", meeting);
    assert_eq!(announce(&zz, "ZZ1", arrival, passengers("12B"))["changed"], false);
    assert_eq!(zz.call("Manifests/Updates", json!({}))["updates"], json!([]));
    announce(&zz, "ZZ1", arrival, passengers("14D"));
    for reader in [&zz, &clerk] {
        reader.fails("Arrivals/Queue", json!({}), "R11");
        let seen = reader.call("Arrivals/Get", with(flight.clone(), json!({"order": "seat"})));
        assert_eq!(each(&seen["seats"], "attention"), json!(["", "not-cleared", "", "not-cleared"]));
        let nothing = Value::from(vec![Value::Null; 4]);
        assert!(["assignment", "meeting"].iter().all(|field| each(&seen["travellers"], field) == nothing), "{seen}");
        assert_eq!(reader.call("Arrivals/List", json!({"with_work": true}))["flights"], json!([]));
    }

    let inspect = |officer: &Caller| {
        eventually(|| Some(officer.call("Primary/Inspect", at_the_lane("Okonkwo"))).filter(|it| it["partial"] == false))
    };
    let inspected = inspect(&bob);
    let instruction = inspected["verdict"]["instructions"][0].as_str().unwrap();
    assert!(
        instruction.starts_with("Meet on arrival: Ivo Okonkwo, at Gate 4. Escort to the office (set by ann"),
        "{instruction}"
    );
    assert_eq!(inspected["advice"], "go");
    assert_eq!(inspect(&analyst)["verdict"]["instructions"], json!([]));
    bob.call("Arrivals/Meet", with(okonkwo.clone(), json!({"end": true, "expected_version": 1})));
    assert_eq!(inspect(&bob)["verdict"]["instructions"], json!([]));
    assert_eq!(ann.call("Audit/Shown", json!({"receipt": inspected["audit"]["receipt"]}))["compared"], "same");
    eventually(|| {
        let events = ann.call("Audit/Read", json!({"limit": 1000}))["events"].take();
        let is_recorded = |it: &Value| it["user"] == "bob" && it["terms"].to_string().contains("end-meeting");
        events.as_array()?.iter().any(is_recorded).then_some(())
    });

    // Once the level 4 lookout is taken off primary inspection, it is hidden from ann, and so is everything that
    // follows from its hit.
    analyst.call("Lookouts/Advance", json!({"id": hidden, "step": "off-primary", "reason": "Found"}));
    assert_eq!(mine(&ann), json!([]));
    assert_eq!(ann.call("Arrivals/List", json!({}))["work"]["hits"], 1);
    assert_eq!(ann.call("Arrivals/GetTraveller", brandtner.clone())["traveller"]["assignment"], Value::Null);
    let refusal = |entry: Value| ann.try_call("Arrivals/Assign", with(entry, json!({"officer": "ann"}))).unwrap_err();
    assert_eq!(refusal(brandtner), refusal(okonkwo));

    let version = bob.call("Flights/GetPassenger", quintanar.clone())["passenger"]["version"].take();
    let decision = json!({"expected_version": version, "result": "board", "reason": "Another man"});
    bob.call("Flights/Decide", with(quintanar, decision));
    analyst.call("Lookouts/Create", lookout("Ivo Quintanar", "refer", "1"));
    let unassigned = || surnames(&ann.call("Arrivals/Queue", json!({"list": "unassigned"}))["travellers"]);
    eventually(|| (unassigned() == json!(["Quintanar"])).then_some(()));

    // Brandtner's hit ends without a decision, and so does its assignment.
    let mut moved = passengers("14D");
    moved[0]["seat"] = "21F".into();
    eventually(|| (announce(&zz, "ZZ1", arrival, moved.clone())["results"][0]["result"] == "board").then_some(()));
    analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "refer", "1"));
    eventually(|| (unassigned() == json!(["Brandtner", "Quintanar"])).then_some(()));
}

#[test]
fn a_port_without_replicas_shows_a_meeting_and_its_board_names_a_missing_group() {
    let mut cluster = Cluster::start().sharded();
    let call_port = |cluster: &Cluster, call: &str, request: Value| at(cluster, PORT as u64, call, request);
    let list = manifest("ZZ1", json!([traveller("Okonkwo", "J3333003")]));
    let receipt = call_port(&cluster, "Manifests/Submit", json!({"manifest": list}))["receipts"][0].take();
    let meeting = json!({"request_id": new_id(), "id": receipt["results"][0]["passenger"], "place": "Gate 4"});
    call_port(&cluster, "Arrivals/Meet", meeting);
    eventually(|| {
        let inspected = call_port(&cluster, "Primary/Inspect", at_the_lane("Okonkwo"));
        inspected["verdict"]["instructions"][0].as_str()?.contains("at Gate 4").then_some(())
    });
    let board = |cluster: &Cluster| call_port(cluster, "Arrivals/List", json!({"day": "2020-03-01"}));
    assert_eq!(board(&cluster)["flights"][0]["work"]["meetings"], 1);
    cluster.lose(GroupId::Records(1));
    eventually(|| (board(&cluster)["missing_groups"] == json!(["records-1"])).then_some(()));
}
