//! Misuse (T01): an officer's self-lookup is visible to the security administrator and to nobody else.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, wait_for};
use serde_json::{Value, json};

fn findings(cli: &Cli, query: &[&str]) -> Vec<Value> {
    cli.run(&[&["audit", "findings"], query].concat()).ok().lines()
}

#[test]
fn t01_a_self_lookup_is_shown_to_internal_affairs_and_not_to_the_officer() {
    let playground = Playground::start();
    let (officer, auditor) = (playground.cli_as("officer"), playground.cli_as("auditor"));
    let relation = ["--relation", "spouse:Isolde Brandywine:1982-01-02"];
    let personal = ["user", "personal", "officer", "--name", "Ambrose Fennimore", "--dob", "1980-03-04"];
    playground.cli_as("registrar").run(&[&personal[..], &relation].concat()).ok();
    let shown = auditor.json(&["user", "show", "officer"]);
    assert_eq!(shown["personal"]["relations"][0]["name"], "Isolde Brandywine", "{shown}");

    let position = playground.text_path("findings.position");
    assert_eq!(findings(&auditor, &["--resume", &position]), [json!(null); 0]);
    let answer = officer.json(&["screen", "--name", "Fennimore, Ambrose", "--dob", "1980-03-04"]);
    officer.json(&["screen", "--name", "Isolde Brandywine"]);
    officer.json(&["screen", "--name", "Somebody Else"]);
    let found = findings(&auditor, &["--resume", &position]);
    let rules: Vec<_> = found.iter().map(|finding| (&finding["user"], &finding["rule"])).collect();
    assert_eq!(rules, [(&json!("officer"), &json!("self")), (&json!("officer"), &json!("relation"))], "{found:?}");
    assert_eq!(
        found[0]["receipt"], answer["audit"]["receipt"],
        "the finding names the audit event of the officer's query"
    );
    assert!(found[0]["why"].as_str().unwrap().starts_with("queried themselves"), "{found:?}");
    assert_eq!(findings(&auditor, &["--resume", &position]), [json!(null); 0], "each is reported once");
    assert_eq!(findings(&auditor, &["--user", "officer", "--rule", "relation"]), found[1..]);

    // No other user can read the findings, and the log does not reveal that they exist.
    for user in ["officer", "supervisor", "control-officer", "administrator"] {
        let refused = playground.cli_as(user).run(&["audit", "findings"]);
        assert_eq!((refused.code, refused.stdout.as_str()), (Some(7), ""), "{user}: {}", refused.stderr);
    }
    let searches = auditor.run(&["audit", "search", "--kind", "findings-read", "--verdict", "answered"]).ok().lines();
    assert!(searches.len() >= 4 && searches.iter().all(|event| event["answer_bytes"] == 0), "{searches:?}");
    assert!(searches.iter().all(|event| event["results"] == json!([])), "{searches:?}");

    // The auditor is not shown findings about the auditor's own searches either.
    let set_auditor_name = ["user", "personal", "auditor", "--name", "Silvana Marchetti"];
    playground.cli_as("registrar").run(&set_auditor_name).ok();
    auditor.run(&["audit", "search", "--name", "Silvana Marchetti"]).ok();
    assert_eq!(findings(&auditor, &["--user", "auditor"]), [json!(null); 0]);
    // Nor does the log reveal whom a request for findings was about: it looks like one about everybody.
    let searches = auditor.run(&["audit", "search", "--kind", "findings-read"]).ok().lines();
    let of_user = |user: &str| json!({ "field": "of_user", "value": user });
    let asked_for = |user| searches.iter().any(|event| event["terms"].as_array().unwrap().contains(&of_user(user)));
    assert_eq!((asked_for("officer"), asked_for("auditor")), (true, false), "{searches:?}");

    // The rules can be printed, edited and passed back as a file.
    let rules = playground.text_path("rules.json");
    std::fs::write(&rules, auditor.run(&["audit", "findings", "--show-rules"]).ok().stdout).unwrap();
    assert_eq!(findings(&auditor, &["--rules", &rules]), found);
    std::fs::write(&rules, r#"{"self": null}"#).unwrap();
    assert_eq!(findings(&auditor, &["--rules", &rules]), found[1..]);
    std::fs::write(&rules, r#"{"fishing": {"minutes": 0}}"#).unwrap();
    auditor.run(&["audit", "findings", "--rules", &rules]).fails(2, &["fishing.minutes"]);
    auditor.run(&["audit", "findings", "--rule", "selfie"]).fails(2, &["only", "`selfie` is not a rule"]);
}

#[test]
fn t01_opening_ones_own_record_by_id_or_one_at_the_same_address_is_found() {
    let playground = Playground::start();
    let [officer, supervisor, auditor] = ["officer", "supervisor", "auditor"].map(|user| playground.cli_as(user));
    let home = ["--home-address", "12 Elm Street, Springfield IL 62701"];
    playground
        .cli_as("registrar")
        .run(&[&["user", "personal", "officer", "--name", "Ambrose Fennimore"], &home[..]].concat())
        .ok();
    let create_subject = |name: &str, street: &str, level: &[&str]| {
        let names = [json!({ "kind": "primary", "full": name })];
        let subject =
            json!({ "subject": "person", "names": names, "addresses": [{ "street": street, "city": "Springfield" }] });
        std::fs::write(playground.path("subject.json"), subject.to_string()).unwrap();
        let create = ["subject", "create", "--from", &playground.text_path("subject.json")];
        supervisor.json(&[&create[..], level].concat())["id"].as_str().unwrap().to_string()
    };
    let records = [
        create_subject("Ambrose Fennimore", "12 Elm St", &[]),
        create_subject("Gudrun Takahashi", "12 Elm St", &[]),
        create_subject("Casimir Dolgorukov", "14 Elm St", &[]),
        create_subject("Ambrose Fennimore", "12 Elm St", &["--level", "4", "--label", "U:officer"]),
    ];
    playground.caught_up();
    let receipts = records.map(|id| officer.json(&["subject", "show", &id])["audit"]["receipt"].clone());
    let found = findings(&auditor, &["--user", "officer"]);
    let reported: Vec<_> = found.iter().map(|it| (it["rule"].as_str().unwrap(), &it["receipt"])).collect();
    assert_eq!(
        reported,
        [("self", &receipts[0]), ("address", &receipts[1]), ("undisclosed", &receipts[3])],
        "{found:?}"
    );
    assert_eq!(findings(&auditor, &["--user", "officer", "--rule", "self"]), found[..1], "the rule stays hidden");
    assert!(!json!(found).to_string().contains("Takahashi"), "no finding tells what a record holds: {found:?}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn t01_a_finding_reaches_the_queue_without_a_timer_and_is_reviewed() {
    let playground = Playground::start();
    let (officer, auditor) = (playground.cli_as("officer"), playground.cli_as("auditor"));
    playground.cli_as("registrar").run(&["user", "personal", "officer", "--name", "Ambrose Fennimore"]).ok();
    let answer = officer.json(&["screen", "--name", "Ambrose Fennimore"]);
    let queued = wait_for("the scan has run", Duration::from_secs(180), || findings(&auditor, &["--queue"]).pop());
    assert_eq!((&queued["rule"], &queued["receipt"]), (&json!("self"), &answer["audit"]["receipt"]));
    let review = ["audit", "findings", "--review", queued["id"].as_str().unwrap(), "--note", "Reported"];
    officer.run(&review).fails(7, &[]);
    auditor.run(&review).ok();
    assert_eq!(findings(&auditor, &["--queue"]), [json!(null); 0]);
    let reviewed = findings(&auditor, &["--reviewed"]).remove(0);
    assert_eq!(
        json!([reviewed["id"], reviewed["reviewed_by"], reviewed["note"]]),
        json!([queued["id"], "auditor", "Reported"])
    );
}
