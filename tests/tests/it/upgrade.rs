//! Five nodes are upgraded one by one while they serve, and can be downgraded until the level is raised.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use portcullis_tests::{Playground, PlaygroundOptions, program_with_flags, wait_for};
use serde_json::Value;

use crate::placement::load;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn five_nodes_are_upgraded_under_load_without_a_failed_call_and_none_goes_back_once_the_level_is_raised() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let dir = tempfile::tempdir().unwrap();
    let flags = dir.path().join("flags");
    let start_at = |level: u16| std::fs::write(&flags, format!("--feature-level {level}")).unwrap();
    start_at(1);
    let node_program = Some(program_with_flags(dir.path(), &format!("$(cat '{}')", flags.display())));
    let mut playground = Playground::prepare(PlaygroundOptions { nodes: 5, node_program, ..Default::default() });
    playground.start_with_flags(&["--full-replication"]);
    let cli = playground.cli();
    let roll = |node: u64, level: u16| {
        playground.stop_node(node);
        start_at(level);
        playground.restart(node);
        playground.wait_ready(node);
    };
    let node_levels = |status: &Value| -> Vec<u64> {
        status["nodes"].as_array().unwrap().iter().map(|node| node["level"].as_u64().unwrap()).collect()
    };

    let load = tokio::spawn(load(playground.client(), &OVER));
    (1..=4).for_each(|node| roll(node, 2));
    assert_eq!(node_levels(&cli.json(&["upgrade", "status"])), [2, 2, 2, 2, 1]);
    cli.run(&["upgrade", "raise", "2"]).fails(7, &["node 5 knows level 1"]);
    let new = playground.cli_of(1);
    new.run(&["placement", "apply"]).fails(7, &["needs feature level 2"]);
    new.run(&["role", "put", "chief", "--function", "island-authorise"]).fails(7, &["needs feature level 2"]);
    roll(2, 1);
    [2, 5].into_iter().for_each(|node| roll(node, 2));
    assert_eq!(cli.json(&["upgrade", "raise", "2"])["level"], 2);
    cli.json(&["role", "put", "chief", "--function", "island-authorise"]);

    let has_heard = || (playground.cli_of(3).json(&["upgrade", "status"])["level"] == 2).then_some(());
    wait_for("node 3 has heard of it", Duration::from_secs(20), has_heard);
    playground.stop_node(3);
    start_at(1);
    playground.restart(3);
    let refused = || playground.node_log(3).contains("feature level 2").then_some(());
    wait_for("the old program refuses the data", Duration::from_secs(20), refused);
    let old = playground.add_node(6, &[]);
    new.run(&["cluster", "add-node", "6", &old]).fails(2, &["knows feature level 1"]);
    start_at(2);
    playground.restart(3);
    playground.wait_ready(3);

    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    println!("{done} writes and as many queries");
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
    // A linearizable query makes the node apply every acknowledged write before the lookouts are counted.
    new.json(&["screen", "--document", "T0000001", "--freshness", "linearizable"]);
    let all = new.run(&["lookout", "list", "--all"]).ok().lines();
    assert_eq!(all.len(), done, "no write is lost");
    assert_eq!(new.json(&["audit", "verify"])["ok"], true);
}

fn raise_to_level_6(playground: &Playground) {
    let cli = playground.cli();
    assert_eq!(cli.json(&["upgrade", "raise", "5"])["level"], 5);

    // A source from before level 6 is listed, and its next import can be undone.
    let import = |name| {
        let list =
            portcullis_tests::CsvList::default().row("A", name, "1970", "K1000001").write(&playground.path("list.csv"));
        cli.run(&["import", &list]).ok()
    };
    import("Odalys Brightwater");
    import("Percival Nkemelu").says(&["large change"]);
    assert_eq!(cli.json(&["source"])["sources"][0]["entries"], 1);
    cli.run(&["source", "undo", "csv"]).fails(2, &["no import to undo"]);
    cli.json(&["upgrade", "raise", "6"]);
    import("Quilla Vasterling");
    assert_eq!(cli.json(&["source", "undo", "csv"])["reverted"], 1);
    cli.json(&["audit", "verify"]);
}

/// `PORTCULLIS_RELEASED` names a directory with the two programs of a release.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_released_cluster_is_upgraded_node_by_node_and_its_backwards_plates_are_found() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let released = std::env::var("PORTCULLIS_RELEASED").expect("PORTCULLIS_RELEASED must name a directory");
    let dir = tempfile::tempdir().unwrap();
    let program = dir.path().join("portcullis-node");
    std::os::unix::fs::symlink(format!("{released}/portcullis-node"), &program).unwrap();
    let playground =
        Playground::start_with(PlaygroundOptions { node_program: Some(program.clone()), ..Default::default() });
    let mut old = std::process::Command::new(format!("{released}/portcullis"));
    old.env("PORTCULLIS_CONTEXT", playground.context().path);
    old.args([
        "lookout",
        "create",
        "--subject",
        "vehicle",
        "--plate",
        "TX:ABC1234",
        "--action",
        "refer",
        "--reason",
        "test",
    ]);
    assert!(old.output().unwrap().status.success());

    std::fs::remove_file(&program).unwrap();
    std::os::unix::fs::symlink(portcullis_tests::binary("portcullis-node"), &program).unwrap();
    let (cli, load) = (playground.cli(), tokio::spawn(load(playground.client(), &OVER)));
    // Node 1 twice, so that leadership also passes from the new version to the old.
    for node in [1, 2, 1, 3] {
        playground.restart_gracefully(node);
    }
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
    for plate in ["TX:ABC1234", "ABC1234"] {
        assert_eq!(cli.json(&["primary", "inspect", "--lane", "1", "--plate", plate])["advice"], "refer");
    }
    if cli.json(&["upgrade", "status"])["level"] == 4 {
        raise_to_level_6(&playground);
    }

    let count = |node| {
        let cli = playground.cli_of(node);
        cli.json(&["screen", "--document", "T0000001", "--freshness", "linearizable"]);
        cli.run(&["lookout", "list", "--all"]).ok().lines().len()
    };
    let before = count(1);
    OVER.store(false, Ordering::Relaxed);
    let load = tokio::spawn(crate::placement::load(playground.client(), &OVER));
    crate::released::shard(&playground, 4..=6);
    let newest = model::cluster::level::Level::NEWEST.0;
    assert_eq!(cli.json(&["upgrade", "raise", &newest.to_string()])["level"], newest);
    // From level 12 a restart needs the directory's voters to confirm the data directory.
    for node in [2, 5] {
        playground.restart_gracefully(node);
    }
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "while sharding, of {done}: {failed:?}");
    assert_eq!([1, 6].map(count), [before + done; 2], "no record is lost");
    let logs = cli.run(&["audit", "verify"]).ok().lines();
    assert!(!logs.is_empty() && logs.iter().all(|log| log["ok"] == true), "{logs:?}");
}
