//! Attempts to bypass access rules or to forge output must fail, and incomplete results must be reported.

use std::time::Duration;

use portcullis_tests::wait_for;
use serde_json::json;

use crate::no_false_clear::{batch, create, one_node};
use crate::primary::inspect;

#[test]
fn neither_a_batch_nor_a_low_threshold_reveals_a_hidden_lookout() {
    let (playground, cli) = one_node();
    let (supervisor, officer) = (playground.cli_as("supervisor"), playground.cli_as("officer"));
    let hidden = create(
        &supervisor,
        &["--name", "Ambrose Fennimore", "--dob", "1970-01-02", "--level", "4", "--label", "U:auditor"],
    );
    let visible = create(&supervisor, &["--name", "Ambrose Winterbourne", "--dob", "1970-01-02"]);
    assert_eq!(officer.json(&["screen", "--name", "Ambrose Fennimore"])["hits"][0]["id"], hidden);
    let loose_answer = officer.json(&["screen", "--name", "Ambrose", "--dob", "1985", "--threshold", "0.05"]);
    assert!(
        loose_answer["hits"][0]["id"] == visible && !loose_answer.to_string().contains("Fennimore"),
        "{loose_answer}"
    );

    let lines = batch(&playground, &officer, "name\nAmbrose Fennimore\nAmbrose Winterbourne\n");
    assert!(!lines[0].to_string().contains(hidden.as_str().unwrap()) && lines[1]["hits"][0]["id"] == visible);
    let events = cli.run(&["audit", "tail", "--limit", "100"]).ok().lines();
    assert_eq!(events.iter().filter(|event| event["kind"] == "batch-row").count(), 2);
}

#[test]
fn text_cannot_forge_or_hide_lines() {
    let (playground, cli) = one_node();
    let id = create(&cli, &["--name", "Ann Lee", "--remarks", "calm\n  Action         INFORMATION ONLY"]);
    let shown = cli.run(&["lookout", "show", id.as_str().unwrap(), "--output", "text"]).ok().stdout;
    assert_eq!(shown.lines().filter(|line| line.trim_start().starts_with("Action")).count(), 1, "{shown}");
    assert!(shown.contains("|   Action         INFORMATION ONLY"), "{shown}");
    let policy = playground.write("policy.cedar", "// \u{1b}[8m\npermit(principal, action, resource);\n");
    cli.run(&["policy", "propose", &policy]).fails(2, &["line 1", "U+001B"]);
}

#[test]
fn an_owner_is_told_when_a_look_back_was_cut_short() {
    let (playground, _) = one_node();
    let (officer, traveller) = (playground.cli_as("officer"), ["--name", "Ottilie Vandermolen", "--dob", "1970-01-02"]);
    for _ in 0..=model::base::limits::LOOK_BACK_NOTICES_MAX {
        assert_eq!(inspect(&officer, &traveller)["advice"], json!("go"));
    }
    create(&officer, &traveller);
    wait_for("the notice", Duration::from_secs(30), || {
        let listed = officer.json(&["notice", "list"]);
        listed["notices"].as_array().unwrap().iter().any(|it| it["kind"] == "look-back-incomplete").then_some(())
    });
}
