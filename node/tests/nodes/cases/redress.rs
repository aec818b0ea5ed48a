//! Redress, from the stops behind a request to its letter.

use super::*;

#[test]
fn redress_ends_false_stops_by_an_override_and_never_by_its_number() {
    let cluster = port();
    let [ann, _, chief, analyst, rita] = STAFF.map(|user| User::signed_on(&cluster, user));
    let lookout = analyst.lookout("Casimiro Dolgorukov", "refer", "1");
    let (innocent, mut namesake) =
        (traveller("Casimiro Dolgorukov", "G1000001"), traveller("Casimiro Dolgorukov", "K7654321"));
    namesake["birth_date"] = "1960-01-02".into();
    ann.dispose(json!({"traveller": innocent, "disposition": "referred"}));

    let request = |kind: &str, person: &Value| {
        let details =
            json!({"request": kind, "route": "trip", "received": days_ago(60), "statement": "I am always stopped"});
        json!({"people": [person], "details": {"redress": details}})
    };
    let id = &rita.call("Redress/Open", request("misidentification", &innocent))["id"];
    let case = rita.get(id);
    assert_eq!(
        json!([each(&case["matches"], "lookout"), case["details"]["redress"]["overdue"]]),
        json!([[lookout], true])
    );
    chief.fails("Cases/Get", json!({"id": id}), "no-record-available");
    assert_eq!(chief.call("Cases/List", json!({"kind": "redress"}))["cases"], json!([]));

    let grant = json!([{"decide": {"outcome": "granted", "explanation": "Another person"}}]);
    let version = rita.change("Redress/Change", id, grant.clone())["version"].take();
    let mut quoting = innocent.clone();
    (quoting["redress_number"], namesake["redress_number"]) = (case["number"].clone(), case["number"].clone());
    assert_eq!(ann.advice(&quoting), "refer");
    for (traveller, status) in [(&quoting, "granted"), (&namesake, "unverified")] {
        let inspection = ann.get(&ann.dispose(json!({"traveller": traveller, "disposition": "referred"})));
        assert_eq!(inspection["details"]["secondary"]["redress_status"], status);
    }

    let sent = json!({"request_id": new_id().to_string(), "id": id, "expected_version": version, "lookout": lookout, "reason": "Fingerprints"});
    assert_eq!(rita.call("Cases/OverrideMatch", sent.clone()), rita.call("Cases/OverrideMatch", sent));
    assert_eq!(ann.advice(&innocent), "refer", "the lookout has no date of birth that rules this traveller out");
    chief.call(
        "OverrideApprovals/Approve",
        json!({"lookout": lookout, "id": rita.get(id)["matches"][0]["override_id"]}),
    );
    // A lane reads its node's replica, which may follow the approval by a moment. This read waits for it.
    chief.call("Lookouts/Get", json!({"id": lookout}));
    assert_eq!([ann.advice(&innocent), ann.advice(&namesake)], ["go", "refer"]);
    ann.dispose(json!({"traveller": innocent, "disposition": "admitted"}));
    let stops = rita.call("Redress/Stops", json!({"id": id}));
    assert_eq!(
        json!([stops["before"], stops["after"]]),
        json!([{"crossings": 1, "stops": 1}, {"crossings": 2, "stops": 1}])
    );
    assert!(
        rita.call("Redress/Letter", json!({"id": id}))["paragraphs"]
            .to_string()
            .contains(case["number"].as_str().unwrap())
    );

    // A lookout that the redress officer may not see is not linked, and an amendment needs a real change.
    let (hidden, suspect) =
        (analyst.lookout("Ines Quintanilla", "refer", "4"), traveller("Ines Quintanilla", "G2000002"));
    assert_eq!(
        ann.get(&ann.dispose(json!({"traveller": suspect, "disposition": "referred"})))["matches"][0]["lookout"],
        hidden
    );
    let id = &rita.call("Redress/Open", request("amendment", &suspect))["id"];
    assert_eq!(rita.get(id)["matches"], json!([]));
    rita.fails("Redress/Change", rita.steps(id, grant.clone()), "correct the record");
    let correction = json!([{"correction": {"record": lookout, "text": "Added the date of birth"}}]);
    rita.fails("Redress/Change", rita.steps(id, correction.clone()), "correct the record first");
    let mut body = analyst.call("Lookouts/Get", json!({"id": lookout}))["lookout"].take();
    body["birth_dates"] = json!(["1960-01-02"]);
    analyst.call("Lookouts/Update", json!({"id": lookout, "expected_version": 1, "lookout": body}));
    rita.change("Redress/Change", id, correction);
    assert_eq!(rita.change("Redress/Change", id, grant)["state"], "decided");
}
