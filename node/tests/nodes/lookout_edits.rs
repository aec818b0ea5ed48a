//! Tests through the API that one person alone cannot stop an approved lookout from matching.

use model::access::function::Function::*;
use model::access::principal::Category::{General, Supervisor};
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::{Cluster, User};

fn office() -> Cluster {
    let officer = [PrimaryQuery, RecordView, RecordList, RecordHistory, LookoutCreate, LookoutUpdate];
    let supervisor = [&officer[..], &[LookoutApprove]].concat();
    Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        ("bob", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &supervisor, Dataset::ALL),
        ("deputy", Supervisor, &supervisor, Dataset::ALL),
    ])
}

impl User<'_> {
    fn get_lookout(&self, id: &Value) -> Value {
        self.call("Lookouts/Get", json!({"id": id}))
    }

    /// An update of the newest version, as a released client sends it.
    fn editing(&self, id: &Value, fields: Value) -> Value {
        let mut record = self.get_lookout(id);
        record["lookout"].as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let request_id = self.0.clock(1).new_id();
        json!({"request_id": request_id, "id": id, "expected_version": record["version"], "lookout": record["lookout"]})
    }

    fn edit(&self, id: &Value, fields: Value) -> Value {
        self.call("Lookouts/Update", self.editing(id, fields))
    }

    fn step(&self, id: &Value, step: &str, reason: &str) -> Value {
        self.call("Lookouts/Advance", json!({"id": id, "step": step, "reason": reason}))
    }

    fn pending(&self, id: &Value) -> Value {
        self.call("LookoutEdits/Get", json!({"id": id}))["edit"].take()
    }

    fn decide(&self, id: &Value, version: &Value, decision: &str) -> Result<Value, String> {
        self.try_call("LookoutEdits/Decide", json!({"id": id, "expected_version": version, "decision": decision}))
    }

    /// The action that a lane sees for a passport, or null.
    fn action_for(&self, passport: &str) -> Value {
        let traveller = json!({"name": "Viktor Goncharenko", "birth_date": "1975-11-02", "document": passport});
        // A list waits until the node has every acknowledged write.
        self.call("Lookouts/List", json!({}));
        let request = json!({"lane": "1", "travellers": [traveller]});
        self.call("Primary/Inspect", request)["travellers"][0]["hits"][0]["action"].clone()
    }

    fn notices(&self) -> Vec<String> {
        let list = self.call("Notices/List", json!({"own": true}));
        list["notices"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| format!("{} {}", it["kind"], it["by"]).replace('"', ""))
            .collect()
    }
}

fn passports(numbers: &[&str]) -> Value {
    numbers.iter().map(|number| json!({"kind": "passport", "number": number})).collect()
}

fn approved(creator: &User, approver: &User, mut request: Value) -> Value {
    request["lookout"] = json!({
        "subject": "person", "names": [{"kind": "primary", "full": "Viktor Goncharenko"}], "birth_dates": ["1975-11-02"],
        "documents": passports(&["GX4410932"]), "action": "armed-and-dangerous", "reason": "Warrant 17",
        "remarks": "Call the duty agent",
    });
    let id = creator.call("Lookouts/Create", request)["id"].take();
    approver.step(&id, "approve", "");
    id
}

#[test]
fn a_weakening_waits_for_a_second_person_and_its_additions_do_not() {
    let cluster = office();
    let [ann, bob, chief, deputy] = ["ann", "bob", "chief", "deputy"].map(|user| User::signed_on(&cluster, user));
    let id = approved(&ann, &chief, json!({}));

    let request = deputy.editing(&id, json!({"action": "information-only", "documents": passports(&["NEW7700123"])}));
    let first = deputy.call("Lookouts/Update", request.clone());
    assert_eq!(first["change"], "submitted");
    let warning = first["warnings"][0]["text"].as_str().unwrap();
    assert!(warning.contains("documents, action is not in force") && warning.contains("additions"), "{warning}");
    assert_eq!(deputy.call("Lookouts/Update", request), first, "a retry gets the same answer");
    assert_eq!(bob.action_for("GX4410932"), "armed-and-dangerous");
    assert_eq!(bob.get_lookout(&id)["lookout"]["documents"][1]["number"], "NEW7700123");

    // A second edit is merged into the pending one, and neither editor may approve the result.
    let second = bob.edit(&id, json!({"reason": "Warrant 17, warrant 18"}));
    assert_eq!((&second["change"], &second["warnings"]), (&json!("updated"), &json!([])));
    let edit = bob.pending(&id);
    assert_eq!((&edit["editors"], &edit["weakened"]), (&json!(["deputy", "bob"]), &json!(["documents", "action"])));
    let sides = ["before", "after"].map(|side| json!([edit[side]["action"], edit[side]["reason"]]));
    assert_eq!(
        sides,
        [json!(["armed-and-dangerous", "Warrant 17"]), json!(["information-only", "Warrant 17, warrant 18"])]
    );
    assert!(deputy.decide(&id, &second["version"], "approve").unwrap_err().contains("APPROVE"));
    assert!(chief.decide(&id, &first["version"], "approve").unwrap_err().contains("stale-version"));
    assert!(chief.decide(&id, &json!(0), "approve").unwrap_err().contains("expected_version"));

    // Released clients approve through `Lookouts/Advance` without showing the pending edit, so that call leaves it
    // pending.
    let plain = chief.step(&id, "approve", "");
    assert!(plain["warnings"][0]["text"].as_str().unwrap().contains("still has a pending edit"), "{plain}");
    assert_eq!(bob.action_for("GX4410932"), "armed-and-dangerous");
    assert_eq!(chief.decide(&id, &plain["version"], "approve").unwrap()["change"], "approved");
    assert_eq!(bob.action_for("NEW7700123"), "information-only");
    assert_eq!((bob.pending(&id), &bob.get_lookout(&id)["life"]["stage"]), (Value::Null, &json!("approved")));
    assert_eq!(bob.notices(), ["approved chief"]);
}

#[test]
fn edits_are_listed_to_those_who_see_the_lookout_and_can_be_rejected_or_withdrawn() {
    let cluster = office();
    let [ann, bob, chief, deputy] = ["ann", "bob", "chief", "deputy"].map(|user| User::signed_on(&cluster, user));
    let (open, by_chief) = (approved(&ann, &chief, json!({})), approved(&chief, &deputy, json!({})));
    let hidden = approved(&ann, &chief, json!({"level": "4", "labels": ["U:chief"]}));
    let versions = [&open, &by_chief, &hidden].map(|id| ann.edit(id, json!({"remarks": ""}))["version"].take());
    let listed = |user: &User| {
        let (mut count, mut token) = (0, json!(""));
        loop {
            let mut page = user.call("LookoutEdits/List", json!({"page_size": 1, "page_token": token}));
            (count, token) = (count + page["edits"].as_array().unwrap().len(), page["next_page_token"].take());
            if token == "" {
                return count;
            }
        }
    };
    assert_eq!([listed(&chief), listed(&bob)], [3, 2]);
    let missing = bob.try_call("LookoutEdits/Get", json!({"id": "5e".repeat(16)})).unwrap_err();
    assert_eq!(bob.try_call("LookoutEdits/Get", json!({"id": hidden})).unwrap_err(), missing);

    assert!(bob.decide(&open, &versions[0], "withdraw").unwrap_err().contains("not-entitled"));
    ann.decide(&open, &versions[0], "withdraw").unwrap();
    chief.decide(&by_chief, &versions[1], "reject").unwrap();
    assert_eq!(listed(&bob), 0);
    for id in [&open, &by_chief] {
        assert_eq!(bob.get_lookout(id)["lookout"]["remarks"], "Call the duty agent");
    }
}

#[test]
fn only_a_supervisor_with_a_reason_takes_an_approved_lookout_off_primary_alone() {
    let cluster = office();
    let [ann, chief, deputy] = ["ann", "chief", "deputy"].map(|user| User::signed_on(&cluster, user));
    let id = approved(&ann, &chief, json!({}));
    assert_eq!(deputy.step(&id, "off-primary", " ")["change"], "submitted");
    let requested = ann.step(&id, "off-primary", "He was arrested");
    assert!(requested["warnings"][0]["text"].as_str().unwrap().contains("still on primary"), "{requested}");
    assert_eq!(ann.action_for("GX4410932"), "armed-and-dangerous");
    assert_eq!(chief.pending(&id)["off_primary_reason"], "He was arrested");
    assert_eq!(chief.decide(&id, &requested["version"], "approve").unwrap()["change"], "off-primary");
    assert_eq!(ann.action_for("GX4410932"), Value::Null);

    chief.step(&id, "approve", "");
    assert_eq!(deputy.step(&id, "off-primary", "Wrong person")["change"], "off-primary");
    assert_eq!(ann.action_for("GX4410932"), Value::Null);
    assert!(ann.notices().contains(&"off-primary deputy".to_string()));
}
