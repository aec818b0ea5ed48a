//! The audit log records every query, answer, refusal and change, and any change to a stored byte is detected.

use std::io::Write;
use std::path::Path;
use std::time::Duration;

use client::v1;
use portcullis_tests::{CsvList, Playground, Ran, Rng, files_below, seed, wait_for, wanted};
use serde_json::{Value, json};

fn filled() -> Playground {
    let playground = Playground::start();
    let cli = playground.cli();
    cli.json(&[
        "lookout",
        "create",
        "--name",
        "Isolde Brandywine",
        "--document",
        "Z7",
        "--action",
        "refer",
        "--reason",
        "r",
    ]);
    for _ in 0..10 {
        cli.json(&["screen", "--name", "Isolde Brandywine"]);
    }
    playground
}

#[test]
#[ignore = "long: scripts/test --full"]
fn queries_answers_refusals_and_changes_are_logged_with_caller_and_content() {
    let playground = filled();
    let cli = playground.cli();
    let answer = cli.json(&["screen", "--document", "Z7", "--freshness", "linearizable"]);
    let receipt = answer["audit"]["receipt"].as_str().unwrap();
    let id = answer["hits"][0]["id"].as_str().unwrap();
    let events = cli.run(&["audit", "tail", "--receipt", receipt]).ok().lines();
    assert_eq!(events.len(), 1);
    let event = &events[0];
    assert_eq!(
        (&event["kind"], &event["verdict"], &event["receipt"]),
        (&json!("query"), &json!("answered"), &json!(receipt))
    );
    let who = ["user", "agency", "port", "purpose"].map(|field| event[field].as_str().unwrap());
    assert_eq!(who, ["officer", "CBP", "2404", "primary"]);
    assert_eq!(event["results"], json!([{ "id": id, "version": 1, "score": answer["hits"][0]["score"] }]));
    assert!(event["terms"].as_array().unwrap().contains(&json!({ "field": "document", "value": "Z7" })), "{event}");
    assert_eq!(event["answer_sha256"].as_str().unwrap().len(), 64);

    cli.run(&["lookout", "remove", id, "--expected-version", "9"]).fails(7, &["stale-version"]);
    cli.run(&["lookout", "get", &"1".repeat(32)]).fails(3, &[]);
    let is_logged = |kind: &str, verdict: &str, code: Value| {
        let events = cli.run(&["audit", "tail", "--limit", "50"]).ok().lines();
        events.iter().any(|event| event["kind"] == kind && event["verdict"] == verdict && event["code"] == code)
    };
    assert!(is_logged("record-view", "refused", json!("no-record-available")));
    // The event of a change reaches the audit log asynchronously, through its records group's outbox.
    wait_for("the change and its refusal are events", Duration::from_secs(5), || {
        (is_logged("create", "changed", Value::Null) && is_logged("remove", "refused", json!("stale-version")))
            .then_some(())
    });
}

/// A refusal's event records what was requested; otherwise nobody could tell what was attempted.
#[test]
#[ignore = "long: scripts/test --full"]
fn a_refusal_names_what_was_asked_for() {
    let playground = filled();
    let cli = playground.cli();
    let (missing, malformed) = ("1".repeat(32), "not-an-id");
    let get = |id: &str| v1::GetLookoutRequest { id: id.into(), version: 0 };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _inside = runtime.enter();
    let client = playground.client();
    runtime.block_on(client.get_lookout(get(&missing))).unwrap_err();
    runtime.block_on(client.get_lookout(get(malformed))).unwrap_err();
    let update = |id: &str| v1::UpdateLookoutRequest {
        id: id.into(),
        expected_version: 9,
        lookout: Some(wanted("Isolde Brandywine", "")),
        ..Default::default()
    };
    let existing_id = cli.json(&["screen", "--document", "Z7", "--freshness", "linearizable"])["hits"][0]["id"].clone();
    let existing_id = existing_id.as_str().unwrap();
    runtime.block_on(client.update_lookout(update(&missing))).unwrap_err();
    runtime.block_on(client.update_lookout(update(malformed))).unwrap_err();
    runtime.block_on(client.update_lookout(update(existing_id))).unwrap_err();
    cli.run(&["lookout", "remove", existing_id, "--expected-version", "8"]).fails(7, &["stale-version"]);

    for (kind, id, code) in [
        ("record-view", missing.as_str(), "no-record-available"),
        ("record-view", malformed, "invalid"),
        ("update", missing.as_str(), "no-record-available"),
        ("update", malformed, "invalid"),
        ("update", existing_id, "stale-version"),
        ("remove", existing_id, "stale-version"),
    ] {
        let what = format!("the refused {kind} of {id} is an event with its id and {code}");
        // A refusal by a records group reaches the audit log asynchronously, through that group's outbox.
        wait_for(&what, Duration::from_secs(10), || {
            let events = cli.run(&["audit", "tail", "--limit", "50"]).ok().lines();
            let names = |event: &Value| {
                let terms = event["terms"].as_array().unwrap();
                event["kind"] == kind
                    && event["verdict"] == "refused"
                    && event["code"] == code
                    && terms.contains(&json!({ "field": "id", "value": id }))
            };
            events.iter().any(names).then_some(())
        });
    }
}

#[test]
fn every_step_of_an_import_is_an_event_also_where_nothing_changed() {
    let playground = Playground::start();
    let cli = playground.cli();
    let list =
        CsvList::default().row("S1", "Seraphina Okkerse", "1959", "").row("S2", "Thaddeus Wrzesniewski", "1958", "");
    let list = list.write(&playground.path("list.csv"));
    let import = || cli.json(&["import", "--format", "csv", "--source", "steps", &list]);
    let steps = || -> Vec<(String, String)> {
        let events = cli.run(&["audit", "tail", "--limit", "1000"]).ok().lines();
        // Keep only the event of each step itself. The commands that a step sends to the records groups are audited
        // too, but their events have no `step` term, or list changes.
        let of_list = events.into_iter().filter(|event| event["kind"] == "import" && event["source"] == "steps");
        let step = |event: &Value| {
            let terms = event["terms"].as_array().unwrap();
            Some(terms.iter().find(|term| term["field"] == "step")?["value"].as_str().unwrap().to_string())
        };
        let released = of_list.filter(|event| event["changes"] == json!([]));
        released.filter_map(|event| Some((step(&event)?, event["verdict"].as_str().unwrap().to_string()))).collect()
    };
    let holds = |steps: &[(String, String)], step: &str, verdict: &str| {
        steps.iter().any(|(one, its)| one == step && its == verdict)
    };
    assert_eq!(import()["created"], 2);
    let first = steps();
    assert!(holds(&first, "begin", "unchanged") && holds(&first, "batch", "changed"), "{first:?}");
    assert!(holds(&first, "finish", "unchanged"), "{first:?}");
    assert_eq!(import()["unchanged"], 2);
    let second = steps();
    let new = &second[first.len()..];
    for step in ["begin", "batch", "finish"] {
        assert!(holds(new, step, "unchanged"), "{step} of the second import: {new:?}");
        assert!(!holds(new, step, "changed"), "{step} of the second import: {new:?}");
    }
}

/// A refused final step is a step too, and its event names the list.
#[tokio::test(flavor = "multi_thread")]
async fn a_refused_step_of_an_import_is_an_event_that_names_its_list() {
    let playground = Playground::start();
    let client = playground.client();
    let mut session = client.begin_import("refused-list", &"d4".repeat(16)).await.unwrap();
    session.finish().await.unwrap_err();
    let events = playground.cli().run(&["audit", "tail", "--limit", "50"]).ok().lines();
    let refused = events.iter().find(|event| event["kind"] == "import" && event["verdict"] == "refused");
    let refused = refused.unwrap_or_else(|| panic!("no refused step: {events:?}"));
    let terms = refused["terms"].as_array().unwrap();
    assert!(terms.contains(&json!({ "field": "step", "value": "finish" })), "{refused}");
    assert_eq!(refused["source"], "refused-list", "{refused}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn the_log_verifies_only_grows_and_leaves_no_answer_without_its_event() {
    let playground = filled();
    let cli = playground.cli();
    let first = cli.json(&["audit", "verify"]);
    assert_eq!((&first["ok"], &first["consistent_with"]), (&json!(true), &Value::Null));
    cli.json(&["screen", "--name", "Somebody Else"]);
    let second = cli.json(&["audit", "verify"]);
    assert_eq!(second["consistent_with"], json!({ "size": first["size"], "root": first["root"] }));
    assert!(second["size"].as_u64() > first["size"].as_u64());
    // A remembered checkpoint of another log is not consistent with this one.
    let remembered = playground.path("data/context.json.checkpoints");
    let text = std::fs::read_to_string(&remembered).unwrap();
    let root = second["root"].as_str().unwrap();
    std::fs::write(&remembered, text.replace(root, &root.chars().rev().collect::<String>())).unwrap();
    cli.run(&["audit", "verify"]).fails(6, &["verification failed"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_export_verifies_offline_and_no_byte_of_it_changes_unseen() {
    let mut playground = filled();
    let out = playground.path("export");
    let out_text = out.to_string_lossy().into_owned();
    let exported = playground.cli().json(&["audit", "export", "--out", &out_text]);
    playground.stop();
    // Offline, and without a context.
    let verify = || portcullis_tests::Cli::new().run(&["audit", "verify", "--dir", &out_text]);
    let verified = verify().ok().json();
    assert_eq!((&verified["ok"], &verified["root"]), (&json!(true), &exported["root"]));

    assert_eq!(files_below(&out).len() as u64, exported["files"].as_u64().unwrap());
    no_byte_changes_unseen(&out, verify);
}

/// The command line keeps each answer's receipt and checks the log against it: by proofs, in an export, and in a
/// stopped node's directory.
#[test]
#[ignore = "long: scripts/test --full"]
fn each_answer_whose_receipt_was_kept_has_its_event_and_one_without_is_named() {
    let mut playground = filled();
    let cli = playground.cli();
    let [context, out, node] = ["data/context.json", "export", "data/node-1"].map(|name| playground.text_path(name));
    let receipts_file = format!("{context}.receipts");
    let receipts = std::fs::read_to_string(&receipts_file).unwrap().lines().count();
    assert!(receipts >= 10, "{receipts}");
    let holds = |checked: &Value| {
        assert_eq!(
            (&checked["ok"], &checked["receipts"], &checked["missing"]),
            (&json!(true), &json!(receipts), &json!([]))
        );
        checked["standing"] == receipts
    };
    wait_for("a cosigned checkpoint covers every answer", Duration::from_secs(30), || {
        holds(&cli.json(&["audit", "verify", "--receipts"])).then_some(())
    });
    cli.json(&["audit", "export", "--out", &out]);
    assert!(holds(&cli.json(&["audit", "verify", "--receipts", "--dir", &out])));

    // The receipt of an old answer that is not in the log.
    let (time, receipt) = ("1999-12-31T12:00:00Z", "0a".repeat(32));
    let mut file = std::fs::OpenOptions::new().append(true).open(&receipts_file).unwrap();
    writeln!(file, "{}", json!({ "time": time, "call": "Screening.Screen", "receipt": receipt })).unwrap();
    let misses = |place: &[&str]| {
        let arguments = [&["audit", "verify", "--receipts"][..], place].concat();
        let expected = format!("1 of {} answers have no event", receipts + 1);
        let checked = cli.run(&arguments).fails(1, &[expected.as_str()]).json();
        assert_eq!((&checked["ok"], &checked["missing"][0]["time"]), (&json!(false), &json!(time)), "{checked}");
    };
    misses(&[]);
    misses(&["--dir", &out]);
    playground.stop();
    misses(&["--node-dir", &node]);
}

/// Flips random bits in a directory's files, one at a time, and asserts that `verify` detects each flip.
pub fn no_byte_changes_unseen(dir: &Path, verify: impl Fn() -> Ran) {
    let (mut rng, files) = (Rng::from_state(seed()), files_below(dir));
    for turn in 0..40 {
        let path: &Path = &files[turn % files.len()];
        let bytes = std::fs::read(path).unwrap();
        let mut altered = bytes.clone();
        let at = rng.below(bytes.len());
        altered[at] ^= 1 << rng.below(8);
        std::fs::write(path, &altered).unwrap();
        let ran = verify().fails(6, &["verification failed"]);
        assert_eq!(ran.json()["ok"], false, "byte {at} of {}", path.display());
        std::fs::write(path, &bytes).unwrap();
    }
    verify().ok();
}
