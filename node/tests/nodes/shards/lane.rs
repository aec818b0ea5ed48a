//! A port's lanes while a records group is down.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};
use model::base::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::records::case::Day;
use proto::v1;
use serde_json::{Value, json};

use super::PORT;
use crate::cluster::User;
use crate::cluster::{Cluster, eventually, new_id, officer_request, retry, until};

const LOST: GroupId = GroupId::Records(1);

pub(super) fn try_call(cluster: &Cluster, method: &str, request: Value) -> Result<Value, String> {
    cluster.call_at(PORT, "officer", method, request)
}

pub(super) fn call(cluster: &Cluster, method: &str, request: Value) -> Value {
    try_call(cluster, method, request).unwrap()
}

pub(super) fn call_until(cluster: &Cluster, method: &str, request: Value, holds: impl Fn(&Value) -> bool) -> Value {
    retry(method, || {
        let answer = try_call(cluster, method, request.clone())?;
        if holds(&answer) { Ok(answer) } else { Err(answer.to_string()) }
    })
}

pub(super) fn is_lost(cluster: &Cluster, id: RecordId) -> bool {
    cluster.node(PORT).groups().routing().unwrap().holder(id.slot()).unwrap().id() == LOST
}

/// The number of a new passport of Ann Lee in the group that will be lost.
pub(super) fn issue(cluster: &Cluster, status: &str, series: char) -> String {
    let is_placed = |number: &String| {
        let document = json!({ "kind": "passport", "number": number, "country": "DEU", "names": ["Ann Lee"],
            "birth_date": "1970-01-02", "status": status });
        let created = call(cluster, "Documents/Create", json!({ "document": document }));
        is_lost(cluster, created["id"].as_str().unwrap().parse().unwrap())
    };
    (10..99).map(|serial| format!("{series}44773{serial}")).find(is_placed).unwrap()
}

pub(super) fn impostor(number: &str) -> Value {
    json!({ "name": "Boris Quist", "birth_date": "1991-08-23", "document": number, "document_country": "DEU" })
}

pub(super) fn party(number: &str) -> Value {
    json!({ "lane": "1", "travellers": [impostor(number)] })
}

pub(super) fn lose(cluster: &mut Cluster) -> [usize; 2] {
    let stopped = cluster.lose(LOST);
    let is_silent = async || cluster.group(PORT, LOST).staleness().is_none_or(|age| age.as_secs() > 5);
    cluster.run(PORT, async |_| until("the port misses the group", is_silent).await);
    stopped
}

#[test]
fn a_lane_goes_on_without_a_group_and_the_rest_is_done_when_it_returns() {
    let mut cluster = Cluster::start().sharded();
    let (valid, stolen) = (issue(&cluster, "valid", 'C'), issue(&cluster, "stolen", 'X'));
    let whole = call(&cluster, "Primary/Inspect", party(&valid));
    assert!(whole["travellers"][0]["document"]["holder_differs"] == true && whole["unchecked"] == json!([]), "{whole}");

    let stopped = lose(&mut cluster);
    let reported = call(&cluster, "Primary/Inspect", party(&stolen));
    assert!(reported["advice"] == "refer" && reported["travellers"][0]["document"]["state"] == "stolen", "{reported}");
    assert_eq!(call(&cluster, "Screening/Screen", json!({ "document": stolen }))["document_state"], "stolen");
    let passed = call(&cluster, "Primary/Inspect", party(&valid));
    let gaps = json!(["traveller 1: issuer record not checked", "history: records-1 could not be read"]);
    assert!(passed["advice"] == "go" && passed["unchecked"] == gaps, "{passed}");
    assert_eq!(passed["travellers"][0]["stay"]["incomplete"], true);
    let with_visa = json!({ "inspection": party("Z9900001"), "scans": [{ "traveller": 1, "visa": "N4471902:USA" }] });
    let unchecked = call(&cluster, "Primary/Examine", with_visa);
    assert!(unchecked["advice"] == "go" && unchecked["travellers"][0]["visa"]["state"] == "unchecked", "{unchecked}");
    let id = std::iter::repeat_with(new_id).find(|id| is_lost(&cluster, RecordId::of_request(*id))).unwrap();
    let decision = json!({ "request_id": id.to_string(), "encounter": passed["encounter"], "lane": "1",
        "travellers": [{ "traveller": impostor(&valid), "disposition": "admitted" }] });
    let pending = call(&cluster, "Primary/Dispose", decision.clone());
    assert_eq!(pending["pending"], true);
    assert_eq!(call(&cluster, "Primary/Dispose", decision), pending);
    assert_eq!(call(&cluster, "Primary/Referrals", json!({}))["more"], true);

    for node in stopped {
        cluster.restart(node);
    }
    let late = call_until(&cluster, "Islands/LateHits", json!({}), |it| it["answers"].get(1).is_some());
    for (answer, state) in [(&passed, "holder-mismatch"), (&unchecked, "visa-unknown")] {
        let late_hit = late["answers"].as_array().unwrap().iter().find(|it| it["encounter"] == answer["encounter"]);
        assert_eq!(late_hit.unwrap()["documents"], json!([{ "asked": "Boris Quist", "state": state }]));
    }
    let is_delivered = |it: &Value| it["crossings"][0]["id"] == pending["crossings"][0];
    call_until(&cluster, "Primary/Crossings", json!({ "document": valid }), is_delivered);
    assert_eq!(call(&cluster, "Audit/Shown", json!({ "receipt": passed["audit"]["receipt"] }))["compared"], "same");
}

#[test]
fn refusals_referrals_and_overstays_in_a_lost_group_become_late_hits_after_a_restart() {
    let mut cluster = Cluster::start().sharded();
    let person = |name: &str| json!({ "name": name, "birth_date": "1991-08-23", "nationality": "MEX" });
    let lost_id = |cluster: &Cluster| {
        std::iter::repeat_with(new_id).find(|id| is_lost(cluster, RecordId::of_request(*id))).unwrap().to_string()
    };
    let decide = |cluster: &Cluster, encounter: Value, name: &str, disposition: &str| {
        let travellers = json!([{ "traveller": person(name), "disposition": disposition }]);
        let decision =
            json!({ "request_id": lost_id(cluster), "encounter": encounter, "lane": "1", "travellers": travellers });
        call(cluster, "Primary/Dispose", decision)
    };
    let inspect = |cluster: &Cluster, name: &str| {
        call(cluster, "Primary/Inspect", json!({ "lane": "1", "travellers": [person("Ann Lee"), person(name)] }))
    };
    let encounter = || json!(new_id().to_string());
    decide(&cluster, encounter(), "Rafael Ortiz", "refused");
    decide(&cluster, encounter(), "Selma Varga", "referred");
    let ago = |days: u32| Day(Day::of(new_id().time()).0 - days).to_string();
    let i94 = json!({ "i94": { "arrived": ago(100), "class_of_admission": "B2", "admit_until": ago(10) } });
    let paper_i94 = json!({ "request_id": lost_id(&cluster), "people": [person("Oskar Lindt")], "details": i94 });
    call(&cluster, "Cases/Create", paper_i94);
    let flagged =
        [("Rafael Ortiz", "recent-refusal"), ("Selma Varga", "open-inspection"), ("Oskar Lindt", "open-overstay")];
    for (name, reason) in flagged {
        let party = json!({ "lane": "1", "travellers": [person(name)] });
        call_until(&cluster, "Primary/Inspect", party, |it| it["verdict"]["reasons"] == json!([reason]));
    }

    lose(&mut cluster);
    // Decisions made after an inspection must neither give it a late hit nor cancel one.
    let clear = inspect(&cluster, "Ines Caro")["encounter"].take();
    decide(&cluster, clear, "Ines Caro", "referred");
    decide(&cluster, encounter(), "Ines Caro", "refused");
    let mut expected = BTreeMap::new();
    for (name, reason) in flagged {
        let passed = inspect(&cluster, name);
        assert_eq!(passed["verdict"]["state"], "go", "{passed}");
        expected.insert(passed["encounter"].to_string(), json!([{ "asked": name, "state": reason }]));
    }
    for _ in 0..=CROSSINGS_AT_THE_LANE_MAX {
        decide(&cluster, encounter(), "Rafael Ortiz", "admitted");
    }
    // Another port does not see a refusal that is still queued for the lost group.
    assert_eq!(decide(&cluster, encounter(), "Teo Marsh", "refused")["pending"], true);
    let elsewhere = cluster.run(PORT, async |channel| {
        let traveller =
            v1::Traveller { name: "Teo Marsh".into(), birth_date: "1991-08-23".into(), ..Default::default() };
        let request = v1::InspectRequest { lane: "1".into(), travellers: vec![traveller], ..Default::default() };
        v1::primary_client::PrimaryClient::new(channel).inspect(at_another_port(request)).await.unwrap().into_inner()
    });
    assert_eq!(elsewhere.verdict.unwrap().state, "go");

    cluster.power_cut();
    cluster.power_on();
    cluster.run(PORT, async |channel| {
        let mut islands = v1::islands_client::IslandsClient::new(channel);
        until("the other port has its late hit", async || {
            let listed = islands.late_hits(at_another_port(v1::LateHitsRequest::default())).await;
            let answers = listed.map(|it| it.into_inner().answers).unwrap_or_default();
            answers.iter().any(|it| it.encounter == elsewhere.encounter && it.documents[0].state == "recent-refusal")
        })
        .await;
    });
    let late = call_until(&cluster, "Islands/LateHits", json!({}), |it| it["answers"].as_array().unwrap().len() >= 3);
    let answers = late["answers"].as_array().unwrap();
    let found = BTreeMap::from_iter(answers.iter().map(|it| (it["encounter"].to_string(), it["documents"].clone())));
    assert_eq!((answers.len(), found), (3, expected));
}

fn at_another_port<T>(message: T) -> tonic::Request<T> {
    let mut request = officer_request(message);
    request.metadata_mut().insert(proto::metadata::PORT, "2506".parse().unwrap());
    request
}

#[test]
fn a_lane_asks_again_if_the_issuer_record_is_required() {
    let mut cluster = Cluster::start().sharded();
    cluster.rebalance(v1::RebalanceRequest { require_issuer_record: Some(true), ..Default::default() });
    assert_eq!(call(&cluster, "Primary/Inspect", party("C4477310"))["advice"], "go");
    lose(&mut cluster);
    let answer = call(&cluster, "Primary/Inspect", party("C4477310"));
    assert!(answer["advice"] == "ask-again" && answer["partial"] == false, "{answer}");
}

#[test]
fn a_referral_says_that_the_history_could_not_be_read() {
    let mut cluster = Cluster::start().sharded();
    let is_incomplete = |cluster: &Cluster, name: &str| {
        let id = std::iter::repeat_with(new_id).find(|id| !is_lost(cluster, RecordId::of_request(*id))).unwrap();
        let decision = json!({ "request_id": id.to_string(), "encounter": new_id().to_string(), "lane": "1",
            "travellers": [{ "traveller": { "name": name, "birth_date": "1991-08-23" }, "disposition": "referred" }] });
        let case = call(cluster, "Primary/Dispose", decision)["cases"][0]["id"].take();
        let mut open = call(cluster, "Primary/Referrals", json!({}));
        let mut all = open["referrals"].as_array_mut().unwrap().iter_mut();
        all.find(|it| it["id"] == case).unwrap()["screening_incomplete"].take()
    };
    assert_eq!(is_incomplete(&cluster, "Ann Lee"), false);
    let stopped = lose(&mut cluster);
    assert_eq!(is_incomplete(&cluster, "Boris Quist"), true);

    for node in stopped {
        cluster.restart(node);
    }
    let alerts = call_until(&cluster, "SafetyAlerts/List", json!({}), |it| it["alerts"] != json!([]))["alerts"].take();
    assert_eq!(alerts.as_array().unwrap().len(), 1);
    assert_eq!(alerts[0]["safety"], json!(["safety-warnings-may-be-missing"]));
}

#[test]
fn a_final_decision_is_stored_while_its_referral_waits_and_concludes_it_later() {
    let mut cluster = Cluster::start().sharded();
    let (stopped, encounter) = (lose(&mut cluster), new_id().to_string());
    let decide = |lost: bool, lane: &str, disposition: &str| {
        let id = std::iter::repeat_with(new_id).find(|id| is_lost(&cluster, RecordId::of_request(*id)) == lost);
        let decision = json!({ "request_id": id.unwrap().to_string(), "encounter": encounter, "lane": lane,
            "travellers": [{ "traveller": { "name": "Boris Quist" }, "disposition": disposition }] });
        call(&cluster, "Primary/Dispose", decision)
    };
    let referral = decide(true, "1", "referred");
    // Queue more decisions for the lost group than one delivery batch holds.
    for _ in 0..33 {
        decide(true, "1", "admitted");
    }
    let last = decide(false, "secondary", "admitted");
    let id: RecordId = last["crossings"][0].as_str().unwrap().parse().unwrap();
    let is_stored = |node| {
        let read = cluster
            .group(node, GroupId::Records(0))
            .read(|state| state.record(model::records::record::Dataset::Bci, id));
        matches!(read, Ok(Some(_)))
    };
    eventually(|| cluster.running().into_iter().find(|node| is_stored(*node)));

    for node in stopped {
        cluster.restart(node);
    }
    call_until(&cluster, "Cases/Get", json!({ "id": referral["cases"][0]["id"] }), |it| it["state"] == "submitted");
}

#[test]
fn a_port_reads_a_later_visa_from_its_group_and_knows_a_revocation_without_it() {
    let mut cluster = Cluster::start().sharded();
    let holder = |name: &str| json!({ "name": name, "birth_date": "1991-08-23", "nationality": "IND" });
    let visa = |name: &str, number: &str, issued: &str, status: &str| {
        json!({ "document": { "kind": "visa", "number": number, "country": "USA", "names": [name],
            "birth_date": "1991-08-23", "issued": issued, "status": status } })
    };
    assert!((10..99).any(|serial| {
        let revoked = visa("Arjun Mehta", &format!("R77309{serial}"), "2019-04-14", "revoked");
        is_lost(&cluster, call(&cluster, "Documents/Create", revoked)["id"].as_str().unwrap().parse().unwrap())
    }));
    let feed = |number: &str, issued: &str, status: &str| {
        User::of(&cluster, "ann", "CBP").feed_papers("visas", &[visa("Priya Nair", number, issued, status)])
    };
    feed("R8840111", "2019-04-14", "revoked");
    let inspection = |name: &str| json!({ "lane": "1", "travellers": [holder(name)] });
    call_until(&cluster, "Primary/Inspect", inspection("Priya Nair"), |it| it["advice"] == "refer");
    feed("R8840222", "2021-02-03", "valid");
    call_until(&cluster, "Primary/Inspect", inspection("Priya Nair"), |it| it["advice"] == "go");
    call_until(&cluster, "Primary/Inspect", inspection("Arjun Mehta"), |it| it["advice"] == "refer");

    lose(&mut cluster);
    let answer = call(&cluster, "Primary/Inspect", inspection("Arjun Mehta"));
    assert_eq!(answer["travellers"][0]["visa"]["state"], "revoked", "{answer}");
    assert_eq!(call(&cluster, "Screening/Screen", holder("Arjun Mehta"))["advice"], "refer");
}
