//! The records of an access request, from gathering to the requester's copy.

use super::*;

/// The header of a PNG of one pixel.
const SCAN: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA=";

fn open_request(user: &User, person: &Value) -> Value {
    let details =
        json!({"request": "access", "route": "privacy-act", "received": days_ago(2), "statement": "All of it"});
    user.call("Redress/Open", json!({"people": [person], "details": {"redress": details}}))["id"].take()
}

fn review(user: &User, id: &Value, record: &Value, mut request: Value) -> Value {
    request["request_id"] = json!(new_id().to_string());
    request["id"] = id.clone();
    request["expected_version"] = user.get(id)["version"].take();
    request["records"] = json!([record["key"]]);
    request
}

#[test]
fn a_requester_gets_only_their_own_reviewed_travel_records() {
    let cluster = port();
    let [ann, _, chief, analyst, rita] = STAFF.map(|user| User::signed_on(&cluster, user));
    let (requester, namesake) = (traveller("Odalys Brennikov", "G1000001"), traveller("Odalys Brennikov", "K7654321"));
    let inspection = ann.dispose(json!({"traveller": requester, "disposition": "referred", "comment": "Nervous"}));
    ann.change("Secondary/Change", &inspection, json!([{"take": ""}]));
    let admit = json!([{"conclude": {"disposition": "admitted", "class_of_admission": "F1"}}]);
    ann.change("Secondary/Change", &inspection, admit);
    chief.change("Cases/Review", &inspection, json!([{"sign_off": ""}]));
    ann.dispose(json!({"traveller": namesake, "disposition": "departed"}));
    for level in ["3", "4"] {
        let paper = json!({"i94": {"arrived": days_ago(400), "class_of_admission": "F1"}});
        ann.call("Cases/Create", json!({"people": [requester], "details": paper, "level": level}));
    }
    analyst.lookout("Odalys Brennikov", "refer", "1");

    let id = &open_request(&rita, &requester);
    let gather = || rita.call("AccessRequests/Gather", json!({"id": id}))["records"].take();
    let found = gather();
    assert_eq!(each(&each(&found, "record"), "kind"), json!(["crossing", "i94", "crossing"]));
    assert_eq!(each(&found, "certain"), json!([false, true, true]));
    rita.fails("AccessRequests/Bundle", json!({"id": id}), "has not been granted");
    let decision = json!({"outcome": "partly-granted", "exemptions": ["b7e"], "explanation": "A copy is enclosed."});
    rita.change("Redress/Change", id, json!([{"decide": decision}]));
    rita.fails("AccessRequests/Bundle", json!({"id": id}), "review them first");

    let decide = |at: usize, request: Value| review(&rita, id, &found[at], request);
    rita.fails(
        "AccessRequests/Review",
        decide(1, json!({"decision": "withhold", "reason": "Open case"})),
        "exemption: ",
    );
    rita.fails("AccessRequests/Review", decide(1, json!({"decision": "withhold", "exemption": "b7a"})), "reason: ");
    let (release, outdated) = (decide(1, json!({"decision": "release"})), decide(0, json!({"decision": "release"})));
    let first = rita.call("AccessRequests/Review", release.clone());
    rita.fails("AccessRequests/Review", outdated, "stale-version");
    let withhold = json!({"decision": "withhold", "exemption": "b7a", "reason": "Open case"});
    rita.call("AccessRequests/Review", decide(1, withhold));
    // A late retry does not undo the decision that followed it.
    assert_eq!(rita.call("AccessRequests/Review", release), first);
    rita.call("AccessRequests/Review", decide(0, json!({"decision": "other-person"})));
    rita.call("AccessRequests/Review", decide(2, json!({"decision": "release"})));
    let reviewed = gather();
    assert_eq!(each(&reviewed, "decision"), json!(["other-person", "withhold", "release"]));
    assert_eq!(reviewed[1]["logged"]["text"], "Withheld 1 gathered record under 5 U.S.C. 552(b)(7)(A): Open case");

    let bundle = rita.call("AccessRequests/Bundle", json!({"id": id}));
    assert_eq!(bundle["records"], json!([found[2]["record"]]));
    assert_eq!(bundle["next_page_token"], "");
    let sent = format!("{bundle} {}", rita.call("Redress/Letter", json!({"id": id}))["paragraphs"]);
    for secret in ["referred", "Nervous", "K7654321", "Wanted", "Open case", "in part", "(b)(7)", "\"ann\""] {
        assert!(!sent.contains(secret), "{secret}: {sent}");
    }
    assert!(sent.contains("Send your appeal to:\\nRedress Office"), "{sent}");

    rita.call("Images/Attach", json!({"record": id, "caption": "Passport", "content": SCAN}));
    assert_eq!(each(&rita.call("Images/List", json!({"record": id}))["images"], "caption"), json!(["Passport"]));
    chief.fails("Images/List", json!({"record": id}), "no-record-available");
}

#[test]
fn a_changed_record_is_reviewed_again_and_a_manifest_entry_has_no_booking() {
    let cluster = Cluster::start();
    let (ann, requester) = (User::of(&cluster, "ann", "CBP"), traveller("Ivo Solano", "G1000001"));
    let address = json!([{"name": "appeals-cbp", "value": "90 K Street NE, Washington"}]);
    ann.call(
        "Reference/Put",
        json!({"table": "ports", "entries": [{"code": "0401", "text": "Boston", "fields": address}]}),
    );
    let passenger = |given: &str, passport: &str| {
        json!({
            "surname": "Solano", "given_names": given, "birth_date": "1981-06-14", "nationality": "MEX", "seat": "12C",
            "locator": "QX7ZZP", "reference": passport, "documents": [{"kind": "passport", "number": passport, "country": "MEX"}],
        })
    };
    let journey = json!({"carrier": "ZZ", "number": "ZZ123", "origin": "MEX", "departure": "2020-03-01"});
    let travellers = [passenger("Ivo", "G1000001"), passenger("Marisol", "G2000002")];
    ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": travellers}}));
    let paper = json!({"i94": {"arrived": days_ago(10), "class_of_admission": "F1"}});
    let stay = ann.call("Cases/Create", json!({"people": [requester], "details": paper}))["id"].take();

    let id = &open_request(&ann, &requester);
    let gather = || ann.call("AccessRequests/Gather", json!({"id": id}))["records"].take();
    for record in gather().as_array().unwrap() {
        ann.call("AccessRequests/Review", review(&ann, id, record, json!({"decision": "release"})));
    }
    ann.change("Redress/Change", id, json!([{"decide": {"outcome": "granted", "explanation": "A copy is enclosed."}}]));
    let bundle = ann.call("AccessRequests/Bundle", json!({"id": id}));
    assert_eq!(each(&bundle["records"], "kind"), json!(["i94", "manifest"]));
    let sent = bundle.to_string();
    assert!(sent.contains("12C") && sent.contains("90 K Street NE"), "{sent}");
    assert!(["QX7ZZP", "Marisol", "G2000002"].iter().all(|secret| !sent.contains(secret)), "{sent}");

    let extend = json!({"admit_until": "D/S", "class_of_admission": "H1B", "reason": "I-539"});
    ann.change("Cases/Change", &stay, json!([{"extend": extend}]));
    assert_eq!(each(&gather(), "decision"), json!(["", "release"]));
    ann.fails("AccessRequests/Bundle", json!({"id": id}), "review them first");
}
