//! Corrections of crossings, and what follows from them.

use std::time::Duration;

use super::admission::{admit, decision, national};
use super::*;
use crate::cluster::eventually;

pub(super) fn staffed() -> Cluster {
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList, LookoutCreate];
    let chief = [&officer[..], &[CaseApprove, ManagementReport, RedressCase]].concat();
    Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        ("bob", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &chief, Dataset::ALL),
        ("deputy", Supervisor, &chief, Dataset::ALL),
        ("auditor", General, &[AuditRead], Dataset::ALL),
    ])
}

fn correction(id: &Value, version: u64, mut fields: Value) -> Value {
    (fields["id"], fields["expected_version"], fields["reason"]) = (id.clone(), json!(version), json!("Wrong key"));
    fields
}

const CORRECT: &str = "Primary/CorrectCrossing";

impl User<'_> {
    fn crossed(&self, decided: Value) -> Value {
        let mut request = decision(json!([decided]));
        request["direction"] = json!(if decided["disposition"] == "departed" { "outbound" } else { "inbound" });
        self.call("Primary/Dispose", request)["crossings"][0].take()
    }

    /// The state, class and holder of each I-94, newest first.
    fn stays(&self) -> Value {
        let row =
            |it: &Value| json!([it["state"], it["details"]["i94"]["class_of_admission"], it["people"][0]["name"]]);
        self.call("Cases/List", json!({"kind": "i94"}))["cases"].as_array().unwrap().iter().map(row).collect()
    }

    fn history_at_the_lane(&self, traveller: &Value) -> Value {
        let answer = self.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}));
        each(&answer["travellers"][0]["crossings"], "disposition")
    }
}

#[test]
fn a_wrong_refusal_becomes_an_admission_in_every_view_and_keeps_its_first_version() {
    let cluster = staffed();
    let [ann, chief, auditor] = ["ann", "chief", "auditor"].map(|user| User::signed_on(&cluster, user));
    let zoe = national("Zoe Marchand", "FRA");
    ann.crossed(json!({"traveller": zoe, "disposition": "departed"}));
    let id = ann.crossed(json!({"traveller": zoe, "disposition": "refused", "comment": "F8"}));
    let details = json!({"redress": {"request": "amendment", "route": "trip", "received": days_ago(1), "statement": "I entered"}});
    let redress = chief.call("Redress/Open", json!({"people": [zoe], "details": details}))["id"].take();
    let stops = || chief.call("Redress/Stops", json!({"id": redress}))["before"].take();
    assert_eq!(stops(), json!({"crossings": 2, "stops": 1}));
    let shown = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [zoe]}))["audit"]["receipt"].take();

    ann.fails(CORRECT, correction(&id, 1, json!({"disposition": "admitted"})), "class_of_admission: is missing");
    ann.fails(CORRECT, correction(&id, 1, json!({"disposition": "referred"})), "disposition: cannot become");
    ann.fails(CORRECT, correction(&id, 1, json!({"comment": "F8"})), "nothing would change");
    ann.fails(CORRECT, json!({"id": id, "expected_version": 1, "plate": "TX:ABC1234"}), "reason: is empty");
    let fields = json!({"request_id": new_id().to_string(), "disposition": "admitted", "class_of_admission": "WT"});
    let request = correction(&id, 1, fields);
    assert_eq!([0, 1].map(|_| ann.call(CORRECT, request.clone())["version"].take()), [2, 2]);
    ann.fails(CORRECT, correction(&id, 1, json!({"disposition": "withdrawn"})), "stale-version");

    assert_eq!(ann.stays(), json!([["admitted", "WT", "Zoe Marchand"]]));
    assert_eq!(ann.history_at_the_lane(&zoe), json!(["admitted", "departed"]));
    assert_eq!(stops(), json!({"crossings": 2, "stops": 0}));
    let report = chief.call("Reports/Generate", json!({"report": "traffic", "by": "disposition"})).to_string();
    assert!(report.contains("admitted") && !report.contains("refused"), "{report}");
    let versions = ann.call("Primary/CrossingVersions", json!({"id": id}))["versions"].take();
    assert_eq!(each(&each(&versions, "crossing"), "disposition"), json!(["admitted", "refused"]));
    assert_eq!(each(&versions, "reason"), json!(["Wrong key", ""]));
    assert_eq!(versions[0]["crossing"]["at"], versions[1]["crossing"]["at"]);

    let event = eventually(|| {
        let events = auditor.call("Audit/Read", json!({"limit": 1000}))["events"].take();
        events.as_array().unwrap().iter().find(|it| it["id"] == request["request_id"]).cloned()
    });
    assert!(event["terms"].to_string().contains("Wrong key") && event["user"] == "ann", "{event}");
    assert_eq!(auditor.call("Audit/Shown", json!({"receipt": shown}))["compared"], "same");
    let flagged = chief.call("Primary/FlaggedCrossings", json!({}))["crossings"].take();
    assert_eq!(flagged[0]["version"], versions[0]);
}

#[test]
fn officers_correct_their_own_mistakes_and_supervisors_everyone_elses() {
    let cluster = staffed();
    let [ann, bob, chief, deputy] = ["ann", "bob", "chief", "deputy"].map(|user| User::signed_on(&cluster, user));
    let [first, second] =
        ["Zoe Marchand", "Luc Fournier"].map(|name| ann.crossed(admit(&national(name, "FRA"), "LPR")));
    let chiefs_own = chief.crossed(admit(&national("Ida Berg", "SWE"), "LPR"));
    let rights = |user: &User, id: &Value| {
        let answer = user.call("Primary/CrossingVersions", json!({"id": id}));
        [answer["can_correct"] == true, answer["can_void"] == true]
    };
    let all = [rights(&ann, &first), rights(&bob, &first), rights(&chief, &first), rights(&chief, &chiefs_own)];
    assert_eq!(all, [[true, false], [false, false], [true, true], [true, false]]);
    let (by_air, void) = (json!({"mode": "air"}), json!({"void": true}));
    bob.fails(CORRECT, correction(&first, 1, by_air.clone()), "only a supervisor");
    ann.fails(CORRECT, correction(&first, 1, void.clone()), "void: needs a supervisor");
    chief.fails(CORRECT, correction(&chiefs_own, 1, void.clone()), "void: needs a supervisor");
    chief.call(CORRECT, correction(&first, 1, by_air.clone()));
    ann.fails(CORRECT, correction(&first, 2, json!({"mode": "land"})), "only a supervisor");
    deputy.call(CORRECT, correction(&chiefs_own, 1, void));
    deputy.fails(CORRECT, correction(&chiefs_own, 2, by_air.clone()), "this crossing is void");
    bob.fails("Primary/FlaggedCrossings", json!({}), "FUNC");

    cluster.pass(Duration::from_secs(16 * 60));
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    ann.fails(CORRECT, correction(&second, 1, by_air.clone()), "only a supervisor");
    chief.call(CORRECT, correction(&second, 1, by_air));
}

#[test]
fn an_i94_follows_its_crossing_and_a_wrong_departure_reopens_the_stay() {
    let cluster = staffed();
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    let mut zoe = national("Zoe Marchant", "FRA");
    let mut decided = admit(&zoe, "B2");
    decided["admit_until"] = json!("2090-01-01");
    let id = ann.crossed(decided);
    let stay = ann.call("Cases/List", json!({"kind": "i94"}))["cases"][0]["id"].take();
    ann.call(CORRECT, correction(&id, 1, json!({"name": "Zoe Marchand", "nationality": "BEL"})));
    zoe["name"] = json!("Zoe Marchand");
    assert_eq!(ann.get(&stay)["details"]["i94"]["admit_until"], "2090-01-01");
    ann.call(CORRECT, correction(&id, 2, json!({"class_of_admission": "F1"})));
    assert_eq!(ann.get(&stay)["details"]["i94"]["admit_until"], "D/S");
    assert_eq!(ann.stays(), json!([["admitted", "F1", "Zoe Marchand"]]));

    let departure = ann.crossed(json!({"traveller": zoe, "disposition": "departed"}));
    eventually(|| (ann.get(&stay)["version"] == 4).then_some(()));
    assert_eq!(ann.get(&stay)["state"], "departed");
    assert_eq!(chief.call(CORRECT, correction(&departure, 1, json!({"void": true})))["change"], "removed");
    assert_eq!(
        (ann.get(&stay)["state"].take(), ann.history_at_the_lane(&zoe)),
        (json!("admitted"), json!(["admitted"]))
    );
    assert_eq!(
        each(&ann.call("Primary/CrossingVersions", json!({"id": departure}))["versions"], "void"),
        json!([true, false])
    );

    chief.call(CORRECT, correction(&id, 3, json!({"nationality": "USA"})));
    assert_eq!(ann.call("Primary/GetCrossing", json!({"id": id}))["crossing"]["class_of_admission"], "USC");
    assert_eq!(each(&ann.get(&stay)["log"], "step"), json!(["correct", "correct", "reopen", "void"]));

    // An I-94 that is issued late still sees the departure in between.
    let luc = national("Luc Fournier", "FRA");
    let unclassed = ann.crossed(admit(&luc, ""));
    ann.crossed(json!({"traveller": luc, "disposition": "departed"}));
    chief.call(CORRECT, correction(&unclassed, 1, json!({"class_of_admission": "WT"})));
    assert_eq!(ann.stays(), json!([["departed", "WT", "Luc Fournier"], ["void", "F1", "Zoe Marchand"]]));
}

#[test]
fn a_correction_ends_no_inspection_and_changes_a_signed_outcome_with_its_crossing() {
    let cluster = staffed();
    let [ann, chief, deputy] = ["ann", "chief", "deputy"].map(|user| User::signed_on(&cluster, user));
    let omar = national("Omar Haddad", "JOR");
    let answer = ann.call("Primary/Dispose", decision(json!([{"traveller": omar, "disposition": "referred"}])));
    let (referral, case) = (&answer["crossings"][0], &answer["cases"][0]["id"]);
    let admitted = json!({"disposition": "admitted", "class_of_admission": "B2"});
    chief.fails(CORRECT, correction(referral, 1, admitted.clone()), "decided in its secondary inspection");
    chief.fails(CORRECT, correction(referral, 1, json!({"void": true})), "still open");

    ann.change("Secondary/Change", case, json!([{"take": ""}, {"conclude": {"disposition": "refused"}}]));
    chief.change("Cases/Review", case, json!([{"sign_off": ""}]));
    let outcome = ann.call("Primary/Crossings", json!({"document": omar["document"]}))["crossings"][0]["id"].take();
    chief.fails(CORRECT, correction(&outcome, 1, admitted.clone()), "only a supervisor who did not record");
    deputy.fails(CORRECT, correction(&outcome, 1, json!({"void": true})), "not voided");
    deputy.call(CORRECT, correction(&outcome, 1, admitted));
    let outcome = chief.get(case)["details"]["secondary"]["outcome"].take();
    assert_eq!(json!([outcome["disposition"], outcome["class_of_admission"]]), json!(["admitted", "B2"]));
    assert_eq!(each(&chief.call("Cases/List", json!({"parent": case}))["cases"], "kind"), json!(["i94"]));
}
