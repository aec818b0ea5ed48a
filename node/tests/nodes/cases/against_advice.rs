//! Decisions against the node's advice.

use super::admission::{admit, decision, national};
use super::corrections::staffed;
use super::*;
use crate::cluster::eventually;

const NEEDS_A_REASON: &str = "comment: give a reason for deciding against the advice";

impl User<'_> {
    /// A decision on an encounter in which these travellers were checked.
    fn after_checking(&self, travellers: &[&Value], decided: Value) -> Value {
        let answer = self.call("Primary/Inspect", json!({"lane": "1", "travellers": travellers}));
        json!({"encounter": answer["encounter"], "lane": "1", "travellers": decided})
    }

    /// Waits for `count` flagged crossings, and returns each one's name, advice and whether it lacks a reason.
    pub(super) fn flagged(&self, mut request: Value, count: usize) -> Value {
        request["page_size"] = json!(100);
        let row = |it: &Value| json!([it["version"]["crossing"]["name"], it["advice"], it["without_reason"]]);
        let mut rows = eventually(|| {
            let answer = self.call("Primary/FlaggedCrossings", request.clone());
            let rows: Vec<Value> = answer["crossings"].as_array().unwrap().iter().map(row).collect();
            (rows.len() >= count).then_some(rows)
        });
        rows.sort_by_key(Value::to_string);
        json!(rows)
    }
}

fn with(mut decided: Value, field: &str, value: &str) -> Value {
    decided[field] = json!(value);
    decided
}

#[test]
fn a_decision_against_the_advice_needs_a_reason_and_is_flagged() {
    let cluster = staffed();
    let [ann, chief, auditor] = ["ann", "chief", "auditor"].map(|user| User::signed_on(&cluster, user));
    let [ivo, zoe, luc] = ["Ivo Brandt", "Zoe Marchand", "Luc Fournier"].map(|name| national(name, "FRA"));
    ann.lookout("Ivo Brandt", "refer", "1");
    let stop = |traveller: &Value, disposition: &str| json!({"traveller": traveller, "disposition": disposition});

    // No reason is needed for decisions that follow the advice, even in another order than the travellers were checked,
    // or for a referral at the officer's discretion.
    ann.call("Primary/Decide", ann.after_checking(&[&ivo, &zoe], json!([admit(&zoe, "WT"), stop(&ivo, "refused")])));
    ann.call("Primary/Decide", ann.after_checking(&[&luc], json!([stop(&luc, "referred")])));
    for request in [
        ann.after_checking(&[&ivo], json!([admit(&ivo, "WT")])),
        ann.after_checking(&[&zoe], json!([stop(&zoe, "refused")])),
        ann.after_checking(&[&zoe], json!([stop(&zoe, "withdrawn")])),
        // Neither another traveller's encounter, nor an invented one, nor the lane `secondary` avoids the need for a
        // reason.
        ann.after_checking(&[&zoe], json!([admit(&ivo, "WT")])),
        decision(json!([admit(&ivo, "WT")])),
        with(decision(json!([admit(&ivo, "WT")])), "lane", "secondary"),
    ] {
        ann.fails("Primary/Decide", request.clone(), &format!("travellers[0].{NEEDS_A_REASON}"));
        assert_eq!(ann.call("Primary/Crossings", json!({"encounter": request["encounter"]}))["crossings"], json!([]));
    }

    let explained = ann.after_checking(&[&ivo], json!([with(admit(&ivo, "WT"), "comment", "Another man")]));
    assert_eq!(ann.call("Primary/Decide", explained)["warnings"], json!([]));
    let released = ann.after_checking(&[&zoe], json!([stop(&zoe, "refused")]));
    let released = with(released, "request_id", &new_id().to_string());
    assert_eq!(
        each(&ann.call("Primary/Dispose", released.clone())["warnings"], "field"),
        json!(["travellers[0].comment"])
    );
    ann.call("Primary/Dispose", released.clone());
    assert_eq!(chief.flagged(json!({}), 2), json!([["Ivo Brandt", "refer", false], ["Zoe Marchand", "go", true]]));
    assert_eq!(chief.flagged(json!({"without_reason": true}), 1), json!([["Zoe Marchand", "go", true]]));
    let first = chief.call("Primary/FlaggedCrossings", json!({"page_size": 1}));
    let second =
        chief.call("Primary/FlaggedCrossings", json!({"page_size": 1, "page_token": first["next_page_token"]}));
    assert!(second["crossings"][0].is_object() && first["crossings"] != second["crossings"], "{first} {second}");

    let events = auditor.call("Audit/Read", json!({"limit": 1000}))["events"].take();
    let terms = events.as_array().unwrap().iter().flat_map(|event| event["terms"].as_array().unwrap());
    assert!(terms.clone().any(|it| it["value"] == "Another man") && terms.clone().all(|it| it["field"] != "review"));
}

#[test]
fn a_retry_is_not_refused_for_a_later_lookout_and_a_correction_is_screened() {
    let cluster = staffed();
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    let request =
        with(decision(json!([admit(&national("Ivo Brandt", "FRA"), "WT")])), "request_id", &new_id().to_string());
    let crossings = ann.call("Primary/Decide", request.clone())["crossings"].take();
    ann.lookout("Ivo Brandt", "refer", "1");
    assert_eq!(ann.call("Primary/Decide", request)["crossings"], crossings);

    let id = ann.call("Primary/Decide", decision(json!([admit(&national("Luc Fournier", "FRA"), "WT")])))["crossings"]
        [0]
    .take();
    let correction = json!({"id": id, "expected_version": 1, "name": "Ivo Brandt", "reason": "Wrong passport"});
    assert_eq!(each(&ann.call("Primary/CorrectCrossing", correction)["warnings"], "field"), json!(["disposition"]));
    assert_eq!(chief.flagged(json!({}), 1), json!([["Ivo Brandt", "refer", false]]));
}

#[test]
fn a_caller_who_may_not_query_learns_nothing_and_is_flagged_all_the_same() {
    let chief = [PrimaryQuery, QueryHistory, CaseApprove, LookoutCreate, RecordView];
    let cluster = Cluster::staffed_by(&[
        ("clerk", General, &[CrossingRecord], Dataset::ALL),
        ("chief", Supervisor, &chief, Dataset::ALL),
    ]);
    let [clerk, chief] = ["clerk", "chief"].map(|user| User::signed_on(&cluster, user));
    chief.lookout("Ivo Brandt", "refer", "4");
    let answer = clerk.call("Primary/Decide", decision(json!([admit(&national("Ivo Brandt", "FRA"), "WT")])));
    assert_eq!(answer["warnings"], json!([]));
    assert_eq!(chief.flagged(json!({}), 1), json!([["Ivo Brandt", "refer", true]]));
}

#[test]
fn an_offline_port_asks_for_reasons_and_its_flags_arrive_with_its_decisions() {
    let (mut cluster, session) = super::offline::island(true);
    let (ann, ivo) = (User(&cluster, session), national("Ivo Brandt", "FRA"));
    let request = ann.after_checking(&[&ivo], json!([admit(&ivo, "WT")]));
    ann.fails("Primary/Decide", request.clone(), NEEDS_A_REASON);
    assert_eq!(ann.call("Primary/Dispose", request)["pending"], true);

    // The final decision on a referred traveller needs no reason, whatever the advice was.
    let mut request = ann.after_checking(&[&ivo], json!([{"traveller": ivo, "disposition": "referred"}]));
    ann.call("Primary/Decide", request.clone());
    (request["lane"], request["travellers"]) = (json!("secondary"), json!([admit(&ivo, "WT")]));
    assert_eq!(ann.call("Primary/Decide", request)["warnings"], json!([]));

    super::offline::reconnect(&mut cluster);
    assert_eq!(User::signed_on(&cluster, "chief").flagged(json!({}), 1), json!([["Ivo Brandt", "refer", true]]));
}

#[test]
fn an_admission_after_compare_or_against_the_entry_rules_needs_a_reason_and_is_flagged() {
    let cluster = staffed();
    let [ann, chief] = ["ann", "chief"].map(|user| User::signed_on(&cluster, user));
    let (zoe, reza) = (national("Zoe Marchand", "FRA"), national("Reza Karimi", "IRN"));
    ann.dispose(json!({"traveller": zoe, "disposition": "referred"}));
    let inspection = json!({"lane": "1", "travellers": [zoe]});
    eventually(|| (ann.call("Primary/Inspect", inspection.clone())["verdict"]["state"] == "compare").then_some(()));

    for (traveller, why) in [(&zoe, "the verdict is COMPARE"), (&reza, "it is against the entry rules")] {
        let decided = json!([admit(traveller, "WT")]);
        for request in [ann.after_checking(&[traveller], decided.clone()), decision(decided)] {
            ann.fails(
                "Primary/Decide",
                request,
                &format!("travellers[0].comment: give a reason for this admission: {why}"),
            );
        }
    }
    ann.call("Primary/Decide", decision(json!([with(admit(&zoe, "WT"), "comment", "Cleared by secondary")])));
    let recorded = ann.call("Primary/Dispose", decision(json!([admit(&reza, "WT")])));
    assert_eq!(each(&recorded["warnings"], "field"), json!(["travellers[0].class_of_admission"]));
    let listed = json!([["Reza Karimi", "entry-rules", true], ["Zoe Marchand", "compare", false]]);
    assert_eq!(chief.flagged(json!({}), 2), listed);
}

#[test]
fn the_advice_for_a_departure_does_not_clear_an_arrival() {
    let cluster = staffed();
    let (ann, reza) = (User::signed_on(&cluster, "ann"), national("Reza Karimi", "IRN"));
    let leaving = ann.call("Primary/Inspect", json!({"lane": "1", "direction": "outbound", "travellers": [reza]}));
    let arrival = json!({"encounter": leaving["encounter"], "lane": "1", "travellers": [admit(&reza, "WT")]});
    ann.fails("Primary/Decide", arrival, "it is against the entry rules");
}

#[test]
fn secondary_and_corrections_issue_no_i94_to_a_bare_name_or_without_an_end() {
    let cluster = staffed();
    let ann = User::signed_on(&cluster, "ann");
    for (traveller, class, fault) in [
        (json!({"name": "Jutta Waldhofer"}), "B2", "an I-94 needs the traveller's birth date"),
        (national("Mina Rao", "IND"), "H1B", "admit_until: is missing"),
    ] {
        let recorded = |disposition: &str| {
            ann.call("Primary/Dispose", decision(json!([{"traveller": traveller, "disposition": disposition}])))
        };
        let id = recorded("referred")["cases"][0]["id"].take();
        let version = ann.change("Secondary/Change", &id, json!([{"take": ""}]))["version"].take();
        let steps = json!([{"conclude": {"disposition": "admitted", "class_of_admission": class, "comment": "Fine"}}]);
        let members = json!([{"id": id, "expected_version": version, "steps": steps}]);
        ann.fails("Secondary/ChangeParty", json!({"members": members}), fault);

        let correction = json!({"id": recorded("refused")["crossings"][0], "expected_version": 1, "reason": "Wrong key",
            "disposition": "admitted", "class_of_admission": class});
        ann.fails("Primary/CorrectCrossing", correction, fault);
    }
}
