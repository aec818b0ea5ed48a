//! The self-test on real index files, and the command that reports it.

use std::path::Path;
use std::time::Duration;

use portcullis_tests::{Cli, Playground, PlaygroundOptions, wait_for};
use serde_json::json;

const SOON: Duration = Duration::from_secs(60);
const GIVEN: [&str; 5] = ["Basil", "Imre", "Persis", "Ysolde", "Chidi"];
const FAMILY: [&str; 5] = ["Thorne", "Kovacs", "Almqvist", "Brandtner", "Okonkwo"];
/// How many log entries the damaged index wrongly claims to cover. That is more than a node writes at startup, so some
/// new lookouts are skipped, and fewer than the 25 lookouts that the test then creates.
const SKIPPED: u64 = 24;

fn create_lookout(cli: &Cli, name: &str) {
    cli.json(&["lookout", "create", "--name", name, "--dob", "1970-01-02", "--action", "refer", "--reason", "warrant"]);
}

/// The lane's advice for a traveller, or an empty string if the node gave no answer.
fn advice(cli: &Cli, name: &str) -> String {
    let answer = cli.run(&["primary", "inspect", "--lane", "4", "--name", name, "--dob", "1970-01-02"]).lines();
    answer.last().and_then(|it| it["advice"].as_str()).unwrap_or_default().to_string()
}

/// Raises the position that an index claims to cover, and leaves the rest of its files as they are.
fn raise_position(index: &Path, to: u64) {
    let path = index.join("meta.json");
    let mut meta: serde_json::Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let mut fields = Vec::from_iter(meta["payload"].as_str().unwrap().split(' ').map(String::from));
    fields[1] = to.to_string();
    meta["payload"] = fields.join(" ").into();
    std::fs::write(path, meta.to_string()).unwrap();
}

/// Restarts a single node with an index that claims to cover the next lookouts, and returns its log.
fn survives_a_wrong_position(env: Vec<(&'static str, &'static str)>) -> String {
    let options = PlaygroundOptions { nodes: 1, records_groups: 1, env, ..PlaygroundOptions::default() };
    let mut playground = Playground::start_with(options);
    create_lookout(&playground.cli(), "Ottokar Pfefferkorn");
    playground.indexed();
    let applied = playground.group_at(1, "records-0")["applied"].as_u64().unwrap();
    playground.stop_node(1);
    raise_position(&playground.node_dir(1).join("indexes/records-0"), applied + SKIPPED);
    playground.restart(1);
    let cli = playground.cli();
    wait_for("the node takes writes", SOON, || (cli.run(&["lookout", "list"]).code == Some(0)).then_some(()));

    let later = GIVEN.map(|given| FAMILY.map(|family| format!("{given} {family}"))).concat();
    later.iter().for_each(|name| create_lookout(&cli, name));
    for name in &later {
        wait_for(&format!("{name} is referred"), SOON, || {
            let advice = advice(&cli, name);
            assert_ne!(advice, "go", "{name}");
            (advice == "refer").then_some(())
        });
    }
    wait_for("an innocent traveller may go", SOON, || (advice(&cli, "Maren Quist") == "go").then_some(()));

    let path = playground.text_path("report.txt");
    let result = cli.json(&["self-test", "--out", &path]);
    assert_eq!((&result["passed"], &result["nodes"][0]["last_pass"]["lookouts_verified"]), (&json!(true), &json!(26)));
    let report = std::fs::read_to_string(path).unwrap();
    assert!(report.contains("26 of 26") && !report.contains("NOT PASSED") && !report.contains("Thorne"), "{report}");
    assert_eq!(cli.json(&["status"])["self_test"]["nodes"][0]["state"], "verified");
    let metrics = playground.http(1, "/metrics").1;
    assert!(metrics.contains(r#"portcullis_self_test_verified_records{kind="lookout"} 26"#), "{metrics}");
    assert!(metrics.contains(r#"store="index"} 1"#), "the repair raises an alert");
    let log = playground.node_log(1);
    playground.stop();
    log
}

#[test]
fn an_index_with_a_damaged_position_is_rebuilt_at_the_start() {
    let log = survives_a_wrong_position(Vec::new());
    assert!(log.contains("its position or its number of rows is damaged"), "{log}");
}

#[test]
fn the_self_test_alone_prevents_the_go_when_that_check_is_off() {
    let log = survives_a_wrong_position(vec![("PORTCULLIS_INJECT_BUG", "index-position-trusted")]);
    assert!(log.contains("it does not have the lookouts of the state"), "{log}");
}
