//! `recover-group` on real nodes, with accounts and signatures.

use portcullis_tests::{Playground, PlaygroundOptions, wait_for};
use serde_json::{Value, json};

use crate::backup::{SOON, assert_writable};
use crate::slots::{import, listed};

/// A records group, and two of its voters that no other group needs for its majority.
fn expendable(status: &Value) -> (String, [u64; 2]) {
    let groups = status["groups"].as_array().unwrap();
    let voters = |group: &Value| Vec::from_iter(group["voters"].as_array().unwrap().iter().filter_map(Value::as_u64));
    for group in groups.iter().filter(|group| group["group"].as_str().unwrap().starts_with("records")) {
        for pair in [[0, 1], [0, 2], [1, 2]].map(|pair| pair.map(|at| voters(group)[at])) {
            let survives = |nodes: Vec<u64>| nodes.iter().filter(|it| !pair.contains(it)).count() * 2 > nodes.len();
            if groups.iter().all(|other| other == group || survives(voters(other))) {
                return (group["group"].as_str().unwrap().to_string(), pair);
            }
        }
    }
    panic!("no group can be lost alone: {status}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn two_people_recover_a_group_whose_old_nodes_then_return() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 5, backups: true, ..Default::default() });
    import(&playground, "200");
    let before = listed(&playground.cli());
    let (group, pair) = expendable(&playground.cli().json(&["cluster", "status"]));
    let (administrator, file) = (playground.cli_as("administrator"), playground.text_path("plan.json"));
    let backups = playground.text_path(&format!("data/backup-{}", pair[0]));
    let plan = ["recover-group", "plan", &group, "--reason", "a fire", "--from", &backups, "--out", &file];
    administrator.run(&plan).fails(7, &["has a majority"]);
    let audit = ["recover-group", "plan", "audit-0", "--reason", "a fire", "--out", &file];
    administrator.run(&audit).fails(2, &["would fork", "backup salvage", "restore plan"]);
    administrator.json(&["backup", "now"]);
    pair.into_iter().for_each(|node| playground.kill(node));

    let planned = wait_for("the other groups serve", SOON, || {
        let ran = administrator.run(&plan);
        eprintln!("{}", ran.stderr);
        (ran.code == Some(0)).then(|| ran.json())
    });
    let plan = &planned["plan"];
    assert!(plan["lost_nodes"] == json!(pair) && plan["watch"]["is_mark_reached"] == true, "{plan}");
    let approve = |user: &str| playground.cli_as(user).json(&["recover-group", "approve", &file, "--accept-the-loss"]);
    let refused = |file: &str, part: &str| {
        let ran = administrator.run(&["recover-group", "apply", file]);
        assert!(ran.code != Some(0) && ran.stderr.contains(part), "{part}: {}", ran.stderr);
    };
    approve("administrator");
    approve("administrator");
    refused(&file, "two eligible users");
    let mut altered = approve("auditor");
    altered["plan"]["reason"] = "a flood".into();
    std::fs::write(playground.path("altered.json"), altered.to_string()).unwrap();
    refused(&playground.text_path("altered.json"), "does not match");

    let applied = administrator.run(&["recover-group", "apply", &file, "--wait", "120"]);
    let logs = Vec::from_iter((1..=5).map(|node| playground.node_log(node)));
    let notes = Vec::from_iter(logs.iter().flat_map(|log| log.lines()).filter(|line| line.contains("recover")));
    assert_eq!(applied.code, Some(0), "{}\n{}", applied.stderr, notes.join("\n"));
    let cli = playground.cli();
    assert_eq!(listed(&cli), before);
    assert_writable(&cli);
    let events = cli.run(&["audit", "search", "--user", "administrator", "--kind", "administration"]).ok();
    assert!(events.stdout.contains("recover_group") && events.stdout.contains("a fire"), "{}", events.stdout);

    let after = listed(&cli);
    for node in pair {
        playground.restart(node);
    }
    for node in pair {
        playground.wait_ready(node);
        assert_eq!(listed(&playground.cli_of(node)), after);
    }
}
