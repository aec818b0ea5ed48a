//! Carriers, officers and partners on a cluster with access rules.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use edifact::Boarding;
use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::record::Dataset;
use proto::v1;
use serde_json::{Value, json};

use super::{lookout, manifest, summary, traveller};
use crate::cluster::people::call;
use crate::cluster::{eventually, new_id};
use crate::interfaces::{Caller, Hub, each, with};

pub(super) fn hub() -> Hub {
    let officer = [ManifestView, PrimaryQuery, CrossingRecord, QueryHistory, SubjectQuery, RecordView, AuditRead];
    Hub::start(&[
        ("ann", General, &officer, Dataset::ALL),
        ("clerk", General, &[ManifestView, ManifestSubmit], Dataset::ALL),
        (
            "analyst",
            General,
            &[LookoutCreate, LookoutUpdate, RecordCreate, ManifestView, PrimaryQuery],
            &[Dataset::Tecs],
        ),
    ])
}

pub(super) fn carrier<'a>(hub: &'a Hub, agency: &str) -> Caller<'a> {
    hub.agree(agency, "isa", json!({"functions": [ManifestSubmit, ManifestView], "datasets": ["apis"]}))
}

fn submit(carrier: &Caller, manifest: Value) -> Value {
    carrier.call("Manifests/Submit", json!({"manifest": manifest}))["receipts"][0].take()
}

/// Waits for exactly these updates.
#[track_caller]
pub(super) fn updates(carrier: &Caller, expected: &[&str]) -> Value {
    eventually(|| Some(carrier.call("Manifests/Updates", json!({}))).filter(|it| summary(it) == expected))["updates"]
        .take()
}

pub(super) fn acknowledge(carrier: &Caller, updates: &Value) {
    carrier.call("Manifests/Acknowledge", json!({"ids": each(updates, "id")}));
}

pub(super) fn codes(cusres: &str) -> Vec<Boarding> {
    edifact::read_cusres(cusres.as_bytes()).unwrap()[0].results.iter().map(|it| it.boarding).collect()
}

#[test]
fn a_carrier_learns_only_its_own_boarding_results_and_officers_resolve_the_hits() {
    let hub = hub();
    let (zz, rival) = (carrier(&hub, "ZZ"), carrier(&hub, "YY"));
    let [ann, clerk, analyst] = ["ann", "clerk", "analyst"].map(|user| hub.user(user));
    let hidden = analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "refer", "4"))["id"].take();
    analyst.call("Lookouts/Create", lookout("Ivo Quintanar", "information-only", "1"));
    let list = json!([
        traveller("Brandtner", "G1000001"),
        traveller("Quintanar", "H2220002"),
        traveller("Okonkwo", "J3333003"),
        traveller("Lindqvist", "K4444404"),
        with(traveller("Vasquez", "L5555555"), json!({"birth_date": "soon"})),
    ]);
    let receipt = submit(&zz, manifest("ZZ1", list.clone()));
    assert_eq!(each(&receipt["results"], "result"), json!(["review", "board", "board", "board", "unchecked"]));
    assert_eq!(receipt["results"][0]["problems"], json!([]));
    assert_eq!(submit(&zz, manifest("ZZ1", list)), with(receipt.clone(), json!({"changed": false})));
    let (flight, suspect) = (json!({"id": receipt["flight"]}), json!({"id": receipt["results"][0]["passenger"]}));

    let forged = submit(&rival, with(manifest("ZZ1", json!([])), json!({"action": "cancel-journey"})));
    assert_eq!(each(&rival.call("Flights/List", json!({}))["flights"], "id"), json!([forged["flight"]]));
    rival.fails("Flights/Get", flight.clone(), "no record");
    analyst.fails("Flights/List", json!({}), "R30");
    for reader in [&zz, &clerk] {
        reader.fails("Flights/Hits", json!({}), "R11");
        let seen = reader.call("Flights/GetPassenger", suspect.clone());
        assert_eq!((&seen["hits"], &seen["passenger"]["findings"]), (&json!([]), &json!([])));
        assert_eq!(reader.call("Flights/Get", flight.clone())["flight"]["counts"]["open_hits"], 0);
    }
    let board = ann.call("Flights/Get", flight.clone())["flight"].take();
    assert_eq!(board["state"], "open");
    assert_eq!(
        json!(["travellers", "board", "open_hits", "complete"].map(|it| &board["counts"][it])),
        json!([5, 3, 2, 4])
    );

    let seen = ann.call("Flights/GetPassenger", suspect.clone());
    assert_eq!((&seen["hits"][0]["id"], &seen["hits"][0]["reason"]), (&hidden, &json!("")));
    let decision = json!({"id": suspect["id"], "expected_version": seen["passenger"]["version"], "result": "board", "reason": "Another man"});
    zz.fails("Flights/Decide", decision.clone(), "R11");
    let with_request_id = with(decision.clone(), json!({"request_id": new_id()}));
    assert_eq!(ann.call("Flights/Decide", with_request_id.clone()), ann.call("Flights/Decide", with_request_id));
    ann.fails("Flights/Decide", decision, "stale-version");
    assert_eq!(
        each(&ann.call("Flights/Hits", json!({}))["passengers"], "id"),
        json!([receipt["results"][1]["passenger"]])
    );
    let cleared = updates(&zz, &["Brandtner board"]);

    analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "armed-and-dangerous", "1"));
    let late = analyst.call("Lookouts/Create", lookout("Ivo Okonkwo", "refer", "3"))["id"].take();
    let stolen = json!({"kind": "passport", "number": "K4444404", "country": "MEX", "names": ["Ivo Lindqvist"], "status": "stolen"});
    analyst.call("Documents/Create", json!({"document": stolen}));
    let expected = ["Brandtner do-not-board", "Lindqvist do-not-board", "Okonkwo review"];
    let changed = updates(&zz, &expected);
    acknowledge(&zz, &cleared);
    acknowledge(&rival, &changed);
    updates(&rival, &[]);
    assert_eq!(updates(&zz, &expected), changed);
    acknowledge(&zz, &changed);
    analyst.call("Lookouts/Advance", json!({"id": late, "step": "off-primary", "reason": "Found"}));
    assert_eq!(codes(updates(&zz, &["Okonkwo board"])[0]["cusres"].as_str().unwrap()), [Boarding::Board]);
}

fn paxlst(kind: &str, revision: u32, people: &[(&str, &str)]) -> String {
    let person = |(name, reference): &(&str, &str)| {
        format!(
            "NAD+FL+++{name}:IVO'DTM+329:810614'NAT+2+MEX'RFF+AVF:PNR1'RFF+ABO:{reference}'DOC+P+X77{reference}'LOC+91+MEX'"
        )
    };
    format!(
        "UNB+UNOA:4+ZZ+CBP+200301:0600+1++APIS'UNH+1+PAXLST:D:05B:UN:IATA'BGM+{kind}'RFF+TN:T1:::{revision}'TDT+20+ZZ7+++ZZ'\
         LOC+125+MEX'DTM+189:2003010900:201'LOC+87+IAH'DTM+232:2003011130:201'{}UNT+9+1'UNZ+1+1'",
        String::from_iter(people.iter().map(person))
    )
}

pub(super) fn send(hub: &Hub, carrier: &Caller, text: &str) -> v1::SubmitManifestResponse {
    let request =
        v1::SubmitManifestRequest { request_id: new_id().to_string(), edifact: text.into(), ..Default::default() };
    hub.cluster.run(1, async |_| call!(&carrier.1, manifests_client::ManifestsClient.submit(request))).unwrap()
}

#[test]
fn f1_f57_revisions_reach_the_lane_the_crossing_the_timeline_and_partners() {
    let hub = hub();
    let (zz, ann) = (carrier(&hub, "ZZ"), hub.user("ann"));
    send(&hub, &zz, &paxlst("745+XR", 3, &[("CORTEZ", "33333")]));
    let answer = send(&hub, &zz, &paxlst("745", 2, &[("ABREU", "11111"), ("CORTEZ", "33333")]));
    assert_eq!(codes(&answer.cusres), [Boarding::Board; 2]);
    let stale = send(&hub, &zz, &paxlst("745", 1, &[("OTHERMAN", "11111"), ("BELTRAN", "22222")]));
    assert_eq!(codes(&stale.cusres)[0], Boarding::InsufficientData, "a higher revision has another name");
    let first = ann.call("Flights/Get", json!({"id": answer.receipts[0].flight, "page_size": 1}));
    let rest =
        ann.call("Flights/Get", json!({"id": answer.receipts[0].flight, "page_token": first["next_page_token"]}));
    assert_eq!(each(&each(&rest["passengers"], "traveller"), "status"), json!(["expected", "cancelled"]));
    let entry = &first["passengers"][0]["id"];

    let party = json!(
        ["Ivo Abreu", "Ivo Cortez", "Ivo Stowaway"].map(|name| json!({"name": name, "birth_date": "1981-06-14"}))
    );
    let lane = json!({"lane": "1", "mode": "air", "conveyance": "ZZ007", "travellers": party});
    let states = |answer: &Value| each(&each(&answer["travellers"], "manifest"), "state");
    let inspected = eventually(|| Some(ann.call("Primary/Inspect", lane.clone())).filter(|it| it["partial"] == false));
    assert_eq!(
        (states(&inspected), &inspected["advice"]),
        (json!(["listed", "not-listed", "not-listed"]), &json!("go"))
    );
    assert_eq!(ann.call("Audit/Shown", json!({"receipt": inspected["audit"]["receipt"]}))["compared"], "same");
    assert_eq!(
        states(&ann.call("Primary/Inspect", with(lane.clone(), json!({"conveyance": "ZZ8"}))))[0],
        "other-journey"
    );
    assert_eq!(states(&hub.user("analyst").call("Primary/Inspect", lane.clone()))[0], Value::Null);
    let decided = json!({"encounter": inspected["encounter"], "travellers": [{"traveller": party[0], "disposition": "admitted"}]});
    let crossing = ann.call("Primary/Dispose", with(lane, decided))["crossings"][0].take();
    assert_eq!(
        ann.call("Primary/GetCrossing", json!({"id": crossing}))["carrier_data"]["traveller"]["locator"],
        "PNR1"
    );
    assert_eq!(ann.call("Cases/Timeline", party[0].clone())["entries"][1]["passenger"]["id"], *entry);
    let found = ann.call("Inquiries/Find", json!({"question": {"document": "X7711111"}, "kinds": ["manifest"]}));
    assert_eq!(each(&found["found"], "id"), json!([entry]));

    unreadable_messages_wait_for_an_officer(&hub, &zz, &ann);
    a_partner_can_submit_the_items_of_the_outbound_feed(&hub, &zz, &ann);
}

fn unreadable_messages_wait_for_an_officer(hub: &Hub, zz: &Caller, ann: &Caller) {
    let (clerk, whole) = (hub.user("clerk"), paxlst("745+CP", 4, &[("DUARTE", "44444")]));
    let (dateless, noise) = (whole.replace("DTM+189:2003010900:201'", ""), "noise ".repeat(200_000));
    let [id, again, junk] = [&dateless, &dateless, &noise].map(|text| send(hub, zz, text).quarantined);
    assert_eq!(id, again);
    zz.fails("Flights/Quarantine", json!({}), "R11");
    assert_eq!(each(&ann.call("Flights/Quality", json!({}))["carriers"], "quarantined"), json!([2, 0]));
    let request = v1::GetQuarantinedRequest { id: junk.clone() };
    let quarantined_input =
        hub.cluster.run(1, async |_| call!(&ann.1, flights_client::FlightsClient.get_quarantined(request)));
    assert!(quarantined_input.unwrap().edifact == noise.as_bytes());
    ann.fails("Flights/Dismiss", json!({"id": junk, "reason": "Noise"}), "R11");
    clerk.call("Flights/Dismiss", json!({"id": junk, "reason": "Noise"}));
    clerk.fails("Flights/Resubmit", json!({"id": id}), "date of departure");
    assert_eq!(each(&ann.call("Flights/Quarantine", json!({}))["messages"], "id"), json!([id]));
    let request = v1::ResubmitQuarantinedRequest { id, edifact: whole.into() };
    hub.cluster.run(1, async |_| call!(&clerk.1, flights_client::FlightsClient.resubmit(request))).unwrap();
    updates(zz, &["DUARTE board"]);
    assert_eq!(ann.call("Flights/Quarantine", json!({}))["messages"], json!([]));
}

fn a_partner_can_submit_the_items_of_the_outbound_feed(hub: &Hub, zz: &Caller, ann: &Caller) {
    let card = json!({"documents": [{"kind": "tribal-card", "number": "TC7770123"}]});
    submit(zz, manifest("ZZ9", json!([with(traveller("Yazzie", "1"), card)])));
    let coach = hub.agree("COACH", "isa", json!({}));
    hub.declare(json!({"name": "coach", "partner": "COACH", "inbound": ["apis"], "outbound": ["apis"]}));
    coach.fails("Feeds/Read", json!({"interface": "coach"}), "must name manifest-view");
    let partner = hub.agree("ATS", "isa", json!({"functions": ["interface-exchange", ManifestSubmit, ManifestView]}));
    hub.declare(json!({"name": "ats", "partner": "ATS", "inbound": ["apis"], "outbound": ["apis"]}));
    let (mut items, mut cursor) = (Vec::<Value>::new(), json!(""));
    eventually(|| {
        let mut page = partner.call("Feeds/Read", json!({"interface": "ats", "cursor": cursor}));
        items.append(page["items"].as_array_mut()?);
        cursor = page["cursor"].take();
        (items.len() >= 5).then_some(())
    });
    let request = json!({"interface": "ats", "items": items});
    assert!(["TC7770123", "board"].iter().all(|secret| !request.to_string().contains(secret)), "{request}");
    partner.call("Exchange/Receive", request.clone());
    assert_eq!(each(&partner.call("Exchange/Receive", request)["results"], "outcome"), json!(vec!["unchanged"; 5]));
    let both = ann.call("Flights/List", json!({"number": "ZZ7", "day": "2020-03-01"}))["flights"].take();
    assert_eq!((each(&both, "sender"), &both[0]["counts"]), (json!(["ATS", "ZZ"]), &both[1]["counts"]));
}

#[test]
fn a_changed_result_waits_for_the_interface_that_sent_the_traveller() {
    let hub = hub();
    let (zz, analyst) = (hub.agree("ZZ", "isa", json!({})), hub.user("analyst"));
    let declare = |name: &str, format: &str, enabled: bool| {
        let carrier = json!({"partner": "ZZ", "inbound": ["apis"], "outbound": ["apis"]});
        hub.declare(with(carrier, json!({"name": name, "format": format, "enabled": enabled})));
    };
    let waiting = |interface: &str| zz.call("Manifests/Updates", json!({"interface": interface}))["updates"].take();
    for (name, format) in [("ships", "enoad"), ("flights", "edifact"), ("ferries", "enoad")] {
        declare(name, format, true);
    }
    let sent = manifest("ZZ7", json!([traveller("Brandtner", "G1000001")]));
    // An earlier direct call must not leave the traveller's updates to any interface.
    zz.call("Manifests/Submit", json!({"manifest": sent}));
    zz.call("Manifests/Submit", json!({"interface": "ships", "manifest": sent}));
    analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "refer", "1"));

    let changed = updates(&zz, &["Brandtner review"]);
    assert_eq!([waiting("flights"), waiting("ferries"), waiting("ships")], [json!([]), json!([]), changed.clone()]);
    declare("ships", "enoad", false);
    assert_eq!([waiting("flights"), waiting("ferries")], [json!([]), changed]);
}

#[test]
fn board_is_told_only_to_the_interface_that_gets_its_withdrawal() {
    const BOOKING: &str = "UNB+IATA:1+ZZ+BORDER+200301:0100+1'UNH+1+PNRGOV:13:1:IA+P0100'MSG+:22'\
        TVL+010320:0900:010320:1130+MEX+IAH+ZZ+7'EQN+1'SRC'RCI+ZZ:ABREU'ORG+ZZ'TIF+ABREU+IVO:A:1'UNT+9+1'UNZ+1+1'";
    let hub = hub();
    let (zz, analyst) = (hub.agree("ZZ", "isa", json!({})), hub.user("analyst"));
    for name in ["bookings", "desk"] {
        let carrier = json!({"partner": "ZZ", "inbound": ["apis"], "outbound": ["apis"], "format": "edifact"});
        hub.declare(with(carrier, json!({"name": name})));
    }
    let submit = |request: Value| zz.call("Manifests/Submit", request)["receipts"][0].take();
    let receipt = submit(json!({"interface": "bookings", "edifact": STANDARD.encode(BOOKING)}));
    let booked = &receipt["results"][0];
    let keys = json!({"locator": booked["locator"], "reference": booked["reference"]});
    let travellers = [with(traveller("ABREU", "G1000001"), keys)];
    let sent = json!({"journey": receipt["journey"], "action": "reservations", "travellers": travellers});
    let result = |interface: &str| submit(json!({"interface": interface, "manifest": sent}))["results"][0].take();

    // A PNRGOV gets no result, so the interface that repeats the booking in JSON takes it over.
    let first = eventually(|| Some(result("desk")).filter(|it| it["result"] == "board"));
    assert_eq!(first["passenger"], booked["passenger"]);
    let second = result("bookings");
    assert_eq!([&second["result"], &result("desk")["result"]], ["unchecked", "board"]);
    assert!(second["problems"].to_string().contains("another interface"), "{second}");

    analyst.call("Lookouts/Create", lookout("Ivo Abreu", "refer", "1"));
    let changed = updates(&zz, &["ABREU review"]);
    let waiting = |interface: &str| zz.call("Manifests/Updates", json!({"interface": interface}))["updates"].take();
    assert_eq!([waiting("bookings"), waiting("desk")], [json!([]), changed]);
}
