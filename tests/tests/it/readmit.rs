//! One command brings back a damaged or removed node under its old id.

use std::time::Duration;

use portcullis_tests::{Playground, copy_dir, files_below, wait_for};
use serde_json::json;

use crate::islands::{authorise, status_when, with_a_port};
use crate::slots::create;

const SOON: Duration = Duration::from_secs(60);
const NAME: &str = "Persis Almqvist";

/// Damages the log of a stopped node, which then refuses to start.
fn damage(playground: &Playground, node: u64) {
    let dir = playground.node_dir(node);
    std::fs::write(dir.join("raft-log/CURRENT"), "torn").unwrap();
    playground.restart(node);
    wait_for("the node marks its data", SOON, || dir.join("DAMAGED").exists().then_some(()));
}

/// Runs the command, and restarts the node as a service manager would.
fn run_readmit(playground: &Playground, node: u64) {
    let (cli, id) = (playground.cli_of(2), node.to_string());
    std::thread::scope(|scope| {
        let command = scope.spawn(|| cli.json(&["cluster", "readmit", &id]));
        wait_for("the node is readmitted", SOON, || {
            let _ = cli.run(&["playground", "restart-node", &id]);
            std::thread::sleep(Duration::from_millis(500));
            command.is_finished().then_some(())
        });
    });
    playground.wait_ready(node);
}

fn readmit(playground: &Playground, node: u64) {
    run_readmit(playground, node);
    let pointer_files =
        files_below(&playground.node_dir(node)).into_iter().filter(|file| file.ends_with("raft-log/CURRENT"));
    assert_eq!(pointer_files.filter(|file| std::fs::read(file).unwrap() == b"torn").count(), 1, "the old data is kept");
}

fn assert_finds(playground: &Playground, node: u64, id: &str) {
    let found = playground.cli_of(node).json(&["screen", "--name", NAME, "--freshness", "linearizable"]);
    assert_eq!(found["hits"][0]["id"], id, "{found}");
}

#[test]
fn a_damaged_founder_and_a_removed_node_vote_again() {
    let playground = Playground::start();
    let cli = playground.cli_of(2);
    let id = create(&cli, NAME, &[]);
    let voters = || playground.group_at(2, "records-0")["voters"].clone();
    cli.run(&["cluster", "readmit", "9"]).fails(2, &["never been a member"]);
    playground.kill(1);
    damage(&playground, 1);
    readmit(&playground, 1);
    assert_finds(&playground, 1, &id);

    cli.json(&["cluster", "remove-node", "3"]);
    playground.kill(3);
    playground.restart(3);
    wait_for("the removed node runs", SOON, || (playground.http(3, "/livez").0 == 200).then_some(()));
    assert_eq!(voters(), json!([1, 2]), "a restart readmits nobody");
    cli.json(&["cluster", "readmit", "3"]);
    playground.wait_ready(3);
    playground.stop_node(2);
    assert_finds(&playground, 3, &id);
    create(&playground.cli_of(1), "Casimir Oyelaran", &[]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_older_copy_and_an_emptied_directory_are_refused_and_readmitted() {
    let playground = Playground::start();
    let (dir, copy) = (playground.node_dir(3), playground.path("copy"));
    playground.kill(3);
    copy_dir(&dir, &copy);
    playground.restart(3);
    playground.wait_ready(3);
    let id = create(&playground.cli_of(3), NAME, &[]);
    for is_copy in [true, false] {
        // Wait until the other voters have recorded node 3's incarnation (the age of its data directory), which they do
        // each second. They are restarted too, so that only this record, and nothing they saw as leaders, can expose
        // it.
        std::thread::sleep(Duration::from_secs(3));
        (1..=3).for_each(|node| playground.kill(node));
        std::fs::remove_dir_all(&dir).unwrap();
        if is_copy {
            copy_dir(&copy, &dir)
        } else {
            std::fs::create_dir(&dir).unwrap()
        }
        (1..=3).for_each(|node| playground.restart(node));
        wait_for("the node marks its data", SOON, || dir.join("OUTDATED").exists().then_some(()));
        (1..=2).for_each(|node| playground.wait_ready(node));
        run_readmit(&playground, 3);
        assert_eq!(playground.group_at(2, "records-0")["voters"], json!([1, 2, 3]));
        assert_finds(&playground, 3, &id);
    }
}

#[test]
fn a_copy_waits_for_the_only_voter_that_knows_it_to_be_outdated() {
    let playground = Playground::start();
    let (dir, copy) = (playground.node_dir(3), playground.path("copy"));
    [1, 3].into_iter().for_each(|node| playground.kill(node));
    copy_dir(&dir, &copy);
    playground.restart(3);
    playground.wait_ready(3);
    let id = create(&playground.cli_of(3), NAME, &[]);
    // Wait until node 2 has recorded node 3's incarnation (the age of its data directory), which it does each second.
    std::thread::sleep(Duration::from_secs(3));
    [2, 3].into_iter().for_each(|node| playground.kill(node));
    std::fs::remove_dir_all(&dir).unwrap();
    copy_dir(&copy, &dir);

    // These two are a majority, and neither has the lookout.
    [1, 3].into_iter().for_each(|node| playground.restart(node));
    wait_for("node 3 waits", SOON, || playground.node_log(3).contains("the data directory is a copy").then_some(()));
    let screened = playground.cli_of(1).run(&["screen", "--name", NAME, "--freshness", "linearizable"]);
    assert_ne!(screened.code, Some(0), "{}", screened.stdout);

    playground.restart(2);
    wait_for("the node marks its data", SOON, || dir.join("OUTDATED").exists().then_some(()));
    (1..=2).for_each(|node| playground.wait_ready(node));
    assert_finds(&playground, 1, &id);
}

#[test]
fn a_directory_that_was_moved_to_another_disk_votes_again() {
    let playground = Playground::start();
    let (dir, old) = (playground.node_dir(3), playground.path("old"));
    playground.stop_node(3);
    std::fs::rename(&dir, &old).unwrap();
    copy_dir(&old, &dir);
    playground.restart(3);
    playground.wait_ready(3);
    let is_marked = || std::fs::read(dir.join("ORIGIN")).unwrap() != std::fs::read(old.join("ORIGIN")).unwrap();
    wait_for("it is confirmed", SOON, || is_marked().then_some(()));
    // Once it is confirmed, a majority is enough again.
    [1, 3].into_iter().for_each(|node| playground.kill(node));
    playground.restart(3);
    playground.wait_ready(3);
    let id = create(&playground.cli_of(3), NAME, &[]);
    assert_finds(&playground, 2, &id);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_and_a_holder_return_to_a_sharded_cluster_and_spooled_events_survive() {
    let (playground, port) = with_a_port();
    let cli = playground.cli_of(2);
    let id = create(&cli, NAME, &[]);
    cli.json(&["cluster", "rebalance"]);
    playground.wait_ready(4);
    authorise(&port);
    (1..=3).for_each(|node| playground.kill(node));
    let answer = port.json(&["screen", "--name", NAME]);
    assert_eq!(answer["audit"]["released_by"], "spool");
    playground.kill(4);
    (1..=3).for_each(|node| playground.restart(node));
    (1..=3).for_each(|node| playground.wait_ready(node));
    damage(&playground, 4);
    readmit(&playground, 4);
    status_when(&port, "the spools are uploaded", |it| it["spools"] == "ready" && it["spooled"] == 0);
    let receipt = answer["audit"]["receipt"].as_str().unwrap();
    assert_eq!(cli.json(&["audit", "shown", "--receipt", receipt])["compared"], "same");
    assert_eq!(playground.group_at(2, "directory")["learners"], json!([]));

    // The layout does not list a group that is added after the rebalance.
    let region = cli.json(&["placement", "status"])["nodes"][0]["region"].take();
    cli.json(&["placement", "add-audit-group", "audit-1", "--region", region.as_str().unwrap()]);
    let has_three = || playground.group_at(2, "audit-1")["voters"] == json!([1, 2, 3]);
    wait_for("audit-1 has started", Duration::from_secs(30), || has_three().then_some(()));
    playground.kill(3);
    damage(&playground, 3);
    readmit(&playground, 3);
    assert!(has_three(), "{}", playground.group_at(2, "audit-1"));
    playground.stop_node(1);
    assert_finds(&playground, 3, &id);
}
