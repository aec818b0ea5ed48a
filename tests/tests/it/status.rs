//! `status` follows a cluster that changes and fails, through a context whose two endpoints both disappear.

use std::time::Duration;

use portcullis_tests::{Cli, Installation, Playground, PlaygroundOptions, metric, wait_for};
use serde_json::{Value, json};

use crate::playground::column;

const SOON: Duration = Duration::from_secs(60);

/// Waits until `status` has this exit code and these problems.
fn status_when(cli: &Cli, code: i32, problems: &[&str]) -> Value {
    wait_for(&format!("status exits with {code} and finds {problems:?}"), SOON, || {
        let ran = cli.run(&["status"]);
        println!("{ran:?}");
        let status = ran.lines().pop()?;
        (ran.code == Some(code) && column(&status["problems"], "code") == json!(problems)).then_some(status)
    })
}

#[test]
fn status_counts_failures_down_and_commands_outlive_the_endpoints_of_their_context() {
    let playground =
        Playground::start_with(PlaygroundOptions { records_groups: 1, backups: true, ..PlaygroundOptions::default() });
    let address = |node| playground.node(node).grpc;
    let context = playground.context().with("seeds", "endpoints", json!([address(1), address(2)]));
    let cli = playground.cli_with(&context.path);
    let status = status_when(&cli, 0, &[]);
    assert_eq!((&status["state"], &status["failures_tolerated"]), (&json!("healthy"), &json!(1)), "{status}");
    assert_eq!((&status["group_failures_tolerated"], &status["parts"]), (&json!(1), &json!([])), "{status}");
    assert_eq!(status["limiting_groups"], json!(["directory", "records-0", "audit-0"]));
    assert_eq!(status["critical_zones"], json!(["local/default"]));
    assert_eq!(status["repair"], json!({"state": "on", "dead": [], "moving": null}));
    assert!(status["backup"]["oldest_group"].is_string(), "{status}");

    // Node 4 replaces node 1.
    playground.cli_of(3).json(&["cluster", "add-node", "4", &playground.add_node(4, &[])]);
    playground.cli_of(3).json(&["cluster", "remove-node", "1"]);
    playground.kill(1);
    wait_for("the command line has learned of node 4", SOON, || {
        let nodes = column(&status_when(&cli, 0, &[])["nodes"], "node");
        let learned = std::fs::read_to_string(playground.path("data/context-seeds.json.members")).ok()?;
        (nodes == json!([2, 3, 4]) && learned.contains(&address(4))).then_some(())
    });
    let members = json!([2, 3, 4].map(address));
    assert_eq!(column(&cli.json(&["backup", "status"])["nodes"], "endpoint"), members);
    let verified = cli.run(&["audit", "verify"]).ok().says(&["skipping", &address(1)]).json();
    assert_eq!(column(&verified["replicas"], "endpoint"), members);
    assert_eq!(column(&verified["replicas"], "ok"), json!([true, true, true]));
    assert_eq!(cli.run(&["doctor"]).json()["unseen"], json!([]));
    wait_for("the gauges show a healthy group", SOON, || {
        let (_, text) = playground.http(3, "/metrics");
        let gauge = |name: &str| metric(&text, &format!("portcullis_cluster_{name}"), &["records-0"]);
        let is_whole = gauge("failures_tolerated")? == 1.0 && gauge("replicas_missing")? == 0.0;
        (is_whole && gauge("backup_timestamp_seconds").is_some()).then_some(())
    });

    // Suspend every user who could be the second signer of a restore plan.
    for user in ["administrator-2", "auditor", "founder", "founder-2"] {
        cli.run(&["suspend", user, "--cause", "sco"]).ok();
    }
    status_when(&cli, 0, &["no-signers"]);
    wait_for("doctor names the signer", SOON, || {
        cli.run(&["doctor"]).stdout.contains("lapsed: administrator-2, auditor").then_some(())
    });

    playground.kill(2);
    let status = status_when(&cli, 1, &["under-replicated", "node-down", "no-signers"]);
    assert_eq!((&status["failures_tolerated"], &status["problems"][1]["nodes"]), (&json!(0), &json!([2])), "{status}");
    cli.json(&["screen", "--name", "Ottilie Vandermolen"]);

    playground.kill(3);
    let status = status_when(&cli, 4, &["no-quorum", "node-down", "no-signers"]);
    assert_eq!((&status["node"], &status["failures_tolerated"]), (&json!(4), &json!(-1)), "{status}");
    assert_eq!(status["problems"][0]["nodes"], json!([2, 3]));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn status_counts_the_parts_beside_each_node_until_they_stop() {
    let mut first = Installation::init(&["--controls", "off"]);
    first.serve();
    let cli = first.cli();
    let expect = |nodes: &[u64], tolerated: i32| {
        let places = Vec::from_iter(nodes.iter().map(|node| format!("node {node}")));
        wait_for(&format!("all parts run at {places:?}"), SOON * 2, || {
            let status = cli.run(&["status"]).lines().pop()?;
            println!("{status}");
            let has_parts = column(&status["parts"], "kind") == json!(["portal", "authority", "refresh"])
                && column(&status["parts"], "running") == json!([places, places, places]);
            (has_parts && status["failures_tolerated"] == tolerated).then_some(())
        });
    };
    expect(&[1], 0);

    let mut others = [Installation::empty(), Installation::empty()];
    for other in &mut others {
        other.run(&["join", cli.json(&["node", "add"])["token"].as_str().unwrap()]).ok();
        other.serve();
    }
    expect(&[1, 2, 3], 1);

    others[1].kill();
    expect(&[1, 2], 0);
}
