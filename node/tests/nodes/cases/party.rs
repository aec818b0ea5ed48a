//! A referred party in secondary, and escalations.

use super::*;

const INSTRUCTION: &str = "Call the duty agent before approaching";

/// Refers travellers in one car, and returns their inspections.
fn refer(officer: &User, encounter: &str, travellers: &[Value]) -> Vec<Value> {
    let decided = Vec::from_iter(travellers.iter().map(|it| json!({"traveller": it, "disposition": "referred"})));
    let request = json!({"encounter": encounter, "lane": "1", "plate": "TX:KLM4821", "travellers": decided});
    each(&officer.call("Primary/Dispose", request)["cases"], "id").as_array().unwrap().clone()
}

/// A request for one step of each inspection, on its newest version.
fn together(user: &User, ids: &[Value], step: impl Fn(usize) -> Value) -> Value {
    let member =
        |(at, id): (usize, &Value)| json!({"id": id, "expected_version": user.get(id)["version"], "steps": [step(at)]});
    json!({"request_id": new_id().to_string(), "members": Vec::from_iter(ids.iter().enumerate().map(member))})
}

fn states(user: &User, id: &Value) -> Value {
    each(&user.get(id)["party"]["members"], "state")
}

#[test]
fn a_family_is_one_group_from_the_queue_to_sign_off() {
    let cluster = port();
    let [ann, bob, chief, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    let names = json!([{"kind": "primary", "full": "Casimiro Dolgorukov"}]);
    let wanted = json!({"subject": "person", "names": names, "action": "armed-and-dangerous", "reason": "Wanted", "remarks": INSTRUCTION});
    let car = json!({"subject": "vehicle", "plates": [{"number": "KLM4821", "jurisdiction": "TX"}], "action": "refer", "reason": "Stolen"});
    let [wanted, car] = [wanted, car].map(|it| analyst.call("Lookouts/Create", json!({"lookout": it}))["id"].take());
    analyst.call("Lookouts/Get", json!({"id": wanted}));
    analyst.call("Lookouts/Get", json!({"id": car}));

    let encounter = new_id().to_string();
    let family = [traveller("Ines Quintanilla", "G2000002"), traveller("Casimiro Dolgorukov", "G1000001")];
    let mut ids = refer(&ann, &encounter, &family);
    let stranger = ann.dispose(json!({"traveller": traveller("Olaf Tennant", "G9000009"), "disposition": "referred"}));
    let first = bob.call("Secondary/Parties", json!({"page_size": 1}));
    assert_eq!(each(&first["parties"][0]["members"], "id"), json!(ids), "a page does not split a referral");
    // A child is found in the back seat.
    ids.extend(refer(&ann, &encounter, &[traveller("Tito Marangoni", "G3000003")]));
    let parties = bob.call("Secondary/Parties", json!({}))["parties"].take();
    assert_eq!([0, 1].map(|at| each(&parties[at]["members"], "id")), [json!(ids), json!([stranger])]);
    assert_eq!(json!([parties[0]["safety"], parties[0]["vehicles"]]), json!([["armed-and-dangerous"], ["TX:KLM4821"]]));
    for companion in [&ids[0], &ids[2]] {
        let case = bob.call("Secondary/Get", json!({"id": companion}));
        assert_eq!(case["details"]["secondary"]["safety"], json!(["companion-armed-and-dangerous"]));
        assert_eq!(case["party"]["instructions"], json!([INSTRUCTION]));
    }
    assert_eq!(analyst.get(&ids[0])["party"], Value::Null, "only the result is open to other staff");

    let take = |_| json!({"take": ""});
    ann.fails("Secondary/ChangeParty", together(&ann, &[ids[0].clone(), stranger], take), "members[1].id");
    let mut outdated = together(&ann, &ids, take);
    bob.change("Secondary/Change", &ids[2], json!([{"note": "Asleep"}]));
    ann.fails("Secondary/ChangeParty", outdated.take(), "stale-version");
    assert_eq!(states(&ann, &ids[0]), json!(["waiting", "waiting", "waiting"]));
    let request = together(&ann, &ids, take);
    assert_eq!(ann.call("Secondary/ChangeParty", request.clone()), ann.call("Secondary/ChangeParty", request));
    for companion in [&ids[0], &ids[2]] {
        let reason = ann.get(companion)["details"]["secondary"]["reason"].to_string();
        assert!(
            reason.contains("Vehicle TX:KLM4821") && reason.contains("with Casimiro Dolgorukov: Armed"),
            "{reason}"
        );
    }

    let reject = json!([{"reject": {"lookout": car, "reason": "Recovered last week"}}]);
    for id in [&ids[0], &ids[2]] {
        ann.change("Secondary/Change", id, reject.clone());
    }
    assert_eq!(each(&ann.get(&ids[1])["party"]["members"], "undecided_hits"), json!([0, 1, 0]));
    let outcomes = [("admitted", "B2"), ("handed-over", ""), ("paroled", "")];
    let terms = [String::new(), String::new(), Day::of(new_id().time()).plus(30).to_string()];
    let conclude = |at: usize| {
        json!({"conclude": {"disposition": outcomes[at].0, "class_of_admission": outcomes[at].1,
            "admit_until": terms[at]}})
    };
    ann.fails("Secondary/ChangeParty", together(&ann, &ids, conclude), "members[1].steps[0].conclude.disposition");
    assert_eq!(states(&ann, &ids[0]), json!(["in-progress", "in-progress", "in-progress"]));
    ann.change("Secondary/Change", &ids[1], json!([{"confirm": {"lookout": wanted, "reason": "Fingerprints"}}]));
    ann.call("Secondary/ChangeParty", together(&ann, &ids, conclude));

    let sign_off = together(&chief, &ids, |_| json!({"sign_off": ""}));
    ann.fails("Secondary/ChangeParty", sign_off.clone(), "supervisor");
    assert_eq!(
        chief.call("Cases/ReviewParty", sign_off.clone())["version"],
        chief.call("Cases/ReviewParty", sign_off)["version"]
    );
    assert_eq!(states(&chief, &ids[0]), json!(["closed", "closed", "closed"]));
    let crossings = chief.call("Primary/Crossings", json!({"encounter": encounter}));
    let mut decided =
        Vec::from_iter(crossings["crossings"].as_array().unwrap().iter().map(|it| it["disposition"].as_str().unwrap()));
    decided.sort_unstable();
    assert_eq!(decided, ["admitted", "handed-over", "paroled", "referred", "referred", "referred"]);
}

#[test]
fn a_hidden_lookout_is_escalated_to_a_supervisor_who_may_see_it() {
    let cluster = port();
    let [ann, bob, chief, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    let lookout = json!({"subject": "person", "names": [{"kind": "primary", "full": "Ottavio Brancaleone"}], "action": "refer", "reason": "Sealed"});
    let lookout =
        analyst.call("Lookouts/Create", json!({"lookout": lookout, "level": "4", "labels": ["U:chief"]}))["id"].take();
    analyst.call("Lookouts/Get", json!({"id": lookout}));
    let id =
        &ann.dispose(json!({"traveller": traveller("Ottavio Brancaleone", "G1000001"), "disposition": "referred"}));
    let found = ann.change("Secondary/Change", id, json!([{"take": ""}]))["matches"][0].take();
    assert_eq!(
        json!([found["restricted"], found["actions"]["can_escalate"], found["actions"]["can_decide"]]),
        json!([true, true, false])
    );

    let about = |reason: &str| json!({"id": id, "expected_version": ann.get(id)["version"], "lookout": lookout, "reason": reason});
    let verdict = |verdict: &str| crate::interfaces::with(about("Photographs compared"), json!({"verdict": verdict}));
    chief.fails("Cases/DecideEscalation", verdict("rejected"), "is not escalated");
    bob.fails("Secondary/Escalate", about("Not mine"), "ann has this inspection");
    ann.call("Secondary/Escalate", about("Says that he is a dentist"));
    let conclude = json!([{"conclude": {"disposition": "detained"}}]);
    ann.fails("Secondary/Change", ann.steps(id, conclude.clone()), "escalated");
    let impatient = json!([{"reject": {"lookout": lookout, "reason": "The queue is long"}}]);
    ann.fails("Secondary/Change", ann.steps(id, impatient), "after 30 minutes");
    assert_eq!(bob.call("Secondary/Escalations", json!({}))["cases"], json!([]));
    bob.fails("Secondary/DecideHit", verdict("rejected"), "cannot see");
    assert_eq!(each(&chief.call("Cases/Escalations", json!({}))["cases"], "id"), json!([id]));
    assert_eq!(chief.get(id)["matches"][0]["actions"]["escalated_by"], "ann");
    chief.fails("Cases/DecideEscalation", verdict("perhaps"), "verdict");
    chief.call("Cases/DecideEscalation", verdict("confirmed"));
    assert_eq!(chief.call("Cases/Escalations", json!({}))["cases"], json!([]));
    assert_eq!(each(&analyst.call("Notices/List", json!({}))["notices"], "kind"), json!(["match-confirmed"]));

    let overturn = json!([{"reject": {"lookout": lookout, "reason": "He seems honest"}}]);
    ann.fails("Secondary/Change", ann.steps(id, overturn), "only someone who can see it");
    assert!(!ann.change("Secondary/Change", id, conclude).to_string().contains("Sealed"));
    assert_eq!(chief.change("Cases/Review", id, json!([{"sign_off": ""}]))["state"], "closed");
}

#[test]
fn an_older_table_of_dispositions_gains_the_special_outcomes_unless_it_retires_them() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let entries = json!([
        {"code": "admitted", "text": "May enter"},
        {"code": "referred", "text": "Goes to secondary"},
        {"code": "paroled", "text": "Not used here", "valid_until": days_ago(2)},
    ]);
    ann.call("Reference/Put", json!({"table": "dispositions", "entries": entries}));
    let table = ann.call("Reference/Get", json!({"table": "dispositions"}));
    assert_eq!(each(&table["entries"], "code"), json!(["admitted", "detained", "handed-over", "paroled", "referred"]));
    let id = &ann.dispose(json!({"traveller": traveller("Olaf Tennant", "G9000009"), "disposition": "referred"}));
    let steps = |disposition| json!([{"take": ""}, {"conclude": {"disposition": disposition}}]);
    ann.fails("Secondary/Change", ann.steps(id, steps("paroled")), "conclude.disposition");
    assert_eq!(ann.change("Secondary/Change", id, steps("detained"))["state"], "submitted");
}

#[test]
fn no_table_stops_a_referral() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let retired = json!({"code": "referred", "text": "Not used", "valid_until": days_ago(2)});
    let other = json!({"code": "fraud", "text": "Fraud unit"});
    for (table, entry) in [("dispositions", retired), ("referrals", other)] {
        ann.call("Reference/Put", json!({"table": table, "entries": [entry]}));
    }
    let traveller = traveller("Olaf Tennant", "G9000009");
    let id = ann.dispose(json!({"traveller": traveller, "disposition": "referred", "referral": "customs"}));
    let steps = json!([{"take": ""}, {"conclude": {"disposition": "refused"}}]);
    assert_eq!(ann.change("Secondary/Change", &id, steps)["state"], "submitted");
}

#[test]
fn below_level_12_a_party_stays_together_and_nothing_is_escalated() {
    let cluster = Cluster::at_level(model::cluster::level::Level::SHARDS);
    let ann = User::of(&cluster, "ann", "CBP");
    let lookout = ann.lookout("Casimiro Dolgorukov", "armed-and-dangerous", "1");
    let family = [traveller("Ines Quintanilla", "G2000002"), traveller("Casimiro Dolgorukov", "G1000001")];
    let ids = refer(&ann, &new_id().to_string(), &family);
    ann.call("Secondary/ChangeParty", together(&ann, &ids, |_| json!({"take": ""})));
    assert_eq!(ann.get(&ids[0])["details"]["secondary"]["safety"], json!(["companion-armed-and-dangerous"]));
    assert_eq!(states(&ann, &ids[0]), json!(["in-progress", "in-progress"]));
    let request = json!({"id": ids[1], "expected_version": 2, "lookout": lookout, "reason": "Cannot see it"});
    ann.fails("Secondary/Escalate", request, "feature level 12");
}
