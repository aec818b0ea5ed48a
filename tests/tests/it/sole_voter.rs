//! The only voter of a cluster stops if its state, its backup or another member has entries that its log has lost. A
//! restore then brings them back. Several voters that are rolled back together are exposed by a backup store or a
//! non-voting member.

use std::path::{Path, PathBuf};
use std::time::Duration;

use portcullis_tests::{Cli, Playground, PlaygroundOptions, copy_dir, metric, program_with_flags, wait_for};

use crate::backup::{done, fails, offline, restored, wait_for_backup};
use crate::file_sweep::replace;

const SOON: Duration = Duration::from_secs(30);
const LISTED: &str = "Persis Almqvist";

fn single_node_options() -> PlaygroundOptions {
    PlaygroundOptions { nodes: 1, records_groups: 1, ..Default::default() }
}

fn add_learner(playground: &Playground) {
    let address = playground.add_node(2, &[]);
    playground.cli_of(1).json(&["cluster", "add-node", "2", &address, "--learner"]);
    playground.wait_ready(2);
}

fn finds(cli: &Cli) -> bool {
    cli.json(&["screen", "--name", LISTED, "--freshness", "linearizable"])["hits"][0].is_object()
}

/// Creates a lookout for the traveller `LISTED`, and waits until every node has it.
fn list(playground: &Playground) {
    playground.cli_of(1).json(&["lookout", "create", "--name", LISTED, "--action", "refer", "--reason", "test"]);
    assert!(playground.nodes().iter().all(|node| finds(&playground.cli_of(node.id))));
}

/// Copies node 1's directory without the file `ORIGIN`, by which a node detects a copy. The result is then as
/// undetectable as a snapshot of the volume.
fn snapshot(playground: &Playground) -> PathBuf {
    let copy = playground.path("snapshot");
    playground.stop_node(1);
    copy_dir(&playground.node_dir(1), &copy);
    std::fs::remove_file(copy.join("ORIGIN")).unwrap();
    playground.restart(1);
    playground.wait_ready(1);
    copy
}

fn roll_back(playground: &Playground, copy: &Path) {
    playground.kill(1);
    replace(&playground.node_dir(1), copy);
    playground.restart(1);
}

/// Waits until node 1 has stopped for this reason, and returns whether it had confirmed its directory.
fn stops(playground: &Playground, reason: &str) -> bool {
    wait_for("node 1 stops", SOON, || (!playground.runs(1)).then_some(()));
    let log = playground.node_log(1);
    let (_, last_run) = log.rsplit_once("node stopped\"}").unwrap_or(("", &log));
    let last = log.lines().rfind(|line| line.contains("the node stopped")).unwrap_or_default();
    assert!(last.contains(reason) && last.contains("Restore the only voter"), "{log}");
    last_run.contains("the data directory is confirmed")
}

#[test]
fn the_backup_reveals_a_rollback_or_an_emptied_disk_and_restores_what_was_lost() {
    let playground = Playground::start_with(PlaygroundOptions { backups: true, ..single_node_options() });
    let copy = snapshot(&playground);
    list(&playground);
    wait_for_backup(&playground);
    roll_back(&playground, &copy);
    assert!(!stops(&playground, "its backup has entry"));
    std::fs::remove_dir_all(playground.node_dir(1)).unwrap();
    std::fs::create_dir(playground.node_dir(1)).unwrap();
    playground.restart(1);
    assert!(!stops(&playground, "it is empty, and this node has written backups"));
    assert!(finds(&restored(&playground, "--from @data/backup-1").1));
}

const VOTERS: [u64; 3] = [1, 2, 3];

fn three_voters(backups: bool) -> Playground {
    Playground::start_with(PlaygroundOptions { nodes: 3, backups, ..single_node_options() })
}

/// Stops three voters, takes a snapshot of each, and then lists a traveller.
fn list_after_snapshots(playground: &Playground) {
    VOTERS.iter().for_each(|node| playground.stop_node(*node));
    for node in VOTERS {
        let copy = playground.path(&format!("snapshot-{node}"));
        copy_dir(&playground.node_dir(node), &copy);
        std::fs::remove_file(copy.join("ORIGIN")).unwrap();
    }
    VOTERS.iter().for_each(|node| playground.restart(*node));
    VOTERS.iter().for_each(|node| playground.wait_ready(*node));
    list(playground);
}

/// Rolls all voters back to their snapshots. The nodes in `without_store` lose their backup stores too.
fn roll_back_voters(playground: &Playground, without_store: &[u64]) {
    VOTERS.iter().for_each(|node| playground.kill(*node));
    VOTERS.iter().for_each(|node| replace(&playground.node_dir(*node), &playground.path(&format!("snapshot-{node}"))));
    for node in without_store {
        std::fs::remove_dir_all(playground.path(&format!("data/backup-{node}"))).unwrap();
    }
    VOTERS.iter().for_each(|node| playground.restart(*node));
}

/// Waits until these nodes have stopped, because the records of node `witness` show that they were rolled back.
fn are_stopped_by(playground: &Playground, witness: u64, nodes: &[u64]) {
    for node in nodes {
        wait_for("the voters stop", SOON * 2, || (!playground.runs(*node)).then_some(()));
        let reason = format!("the records of node {witness} show that it is an older copy");
        assert!(playground.node_log(*node).contains(&reason));
    }
}

#[test]
fn the_backups_reveal_that_three_voters_were_rolled_back_together() {
    let playground = three_voters(true);
    list_after_snapshots(&playground);
    wait_for_backup(&playground);
    roll_back_voters(&playground, &[]);
    assert!(!stops(&playground, "its backup store shows that"));
    assert!(finds(&restored(&playground, "--from @data/backup-1").1));
}

#[test]
fn the_only_backup_store_stops_every_voter_that_was_rolled_back() {
    let playground = three_voters(true);
    list_after_snapshots(&playground);
    wait_for_backup(&playground);
    roll_back_voters(&playground, &[2, 3]);
    are_stopped_by(&playground, 1, &[2, 3]);
    assert!(!stops(&playground, "its backup store shows that"));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn what_a_voter_wrote_after_a_rollback_is_not_preferred_to_the_backup() {
    let playground = three_voters(true);
    list_after_snapshots(&playground);
    (0..20).for_each(|_| list(&playground));
    wait_for_backup(&playground);
    VOTERS.iter().for_each(|node| playground.stop_node(*node));
    for node in [2, 3] {
        replace(&playground.node_dir(node), &playground.path(&format!("snapshot-{node}")));
        std::fs::remove_dir_all(playground.path(&format!("data/backup-{node}"))).unwrap();
    }
    let has_backup = || offline(&playground, "backup verify --from @data/backup-2").status.success();
    // Each start raises the term.
    for _ in 0..3 {
        [2, 3].iter().for_each(|node| playground.restart(*node));
        [2, 3].iter().for_each(|node| playground.wait_ready(*node));
        wait_for("a backup of the other history", SOON, || has_backup().then_some(()));
        [2, 3].iter().for_each(|node| playground.kill(*node));
    }
    done(offline(&playground, "backup salvage --data-dir @data/node-2 --to @salvage"));
    done(offline(&playground, "backup salvage --data-dir @data/node-1 --to @good"));
    for (good, forked) in [("data/backup-1", "salvage"), ("data/backup-1", "data/backup-2"), ("good", "data/backup-2")]
    {
        let plan = "--scratch @scratch --members 11=127.0.0.1:1 --reason test";
        let refused = offline(&playground, &format!("restore plan --from @{good} --from @{forked} {plan}"));
        fails(refused, 2, "nodes 2 and 1 have different histories");
    }
}

#[test]
fn a_backup_store_stops_no_voter_that_was_not_rolled_back() {
    let playground = three_voters(true);
    list_after_snapshots(&playground);
    wait_for_backup(&playground);
    roll_back(&playground, &playground.path("snapshot-1"));
    wait_for("node 1 stops", SOON, || (!playground.runs(1)).then_some(()));
    assert!([2, 3].into_iter().all(|node| finds(&playground.cli_of(node))));
}

/// Checks that a non-voting member stops three voters that were rolled back. It is node 4, started with `flags` and
/// made a member by `add`.
fn a_member_stops_three_voters(flags: &[&str], add: impl Fn(&Cli, &str)) {
    let playground = three_voters(false);
    add(&playground.cli_of(1), &playground.add_node(4, flags));
    playground.wait_ready(4);
    list_after_snapshots(&playground);
    // Restart node 4, because a node contacts the voters immediately after it starts.
    playground.restart_gracefully(4);
    roll_back_voters(&playground, &[]);
    are_stopped_by(&playground, 4, &VOTERS);
}

#[test]
fn a_learner_stops_three_voters_that_were_rolled_back_together() {
    a_member_stops_three_voters(&[], |cli, address| {
        drop(cli.json(&["cluster", "add-node", "4", address, "--learner"]))
    });
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_with_mirrors_stops_three_voters_that_were_rolled_back_together() {
    a_member_stops_three_voters(&["--port", "2404"], |cli, address| {
        cli.run(&["cluster", "rebalance", "--add", address]).ok();
    });
}

#[test]
fn the_state_reveals_a_rollback_of_the_log_and_is_salvaged() {
    let playground = Playground::start_with(single_node_options());
    let (copy, dir) = (snapshot(&playground), playground.node_dir(1));
    list(&playground);
    playground.stop_node(1);
    replace(&dir.join("raft-log"), &copy.join("raft-log"));
    playground.restart(1);
    stops(&playground, "were synced");
    std::fs::remove_file(dir.join("raft-log.synced")).unwrap();
    playground.restart(1);
    stops(&playground, "its state has entry");
    done(offline(&playground, "backup salvage --data-dir @data/node-1 --to @salvage"));
    assert!(finds(&restored(&playground, "--from @salvage").1));
}

#[test]
fn a_learner_reveals_a_rollback_before_the_voter_serves() {
    let playground = Playground::start_with(single_node_options());
    add_learner(&playground);
    let copy = snapshot(&playground);
    list(&playground);
    roll_back(&playground, &copy);
    assert!(!stops(&playground, "node 2"));
}

/// A rollback is usually detected by incarnations, the records of a data directory's age that peers update each second.
/// They miss a node's last second. Feature level 11, which has none, simulates that gap.
#[test]
#[ignore = "long: scripts/test --full"]
fn a_learner_reveals_a_rollback_by_its_entries_alone() {
    let dir = tempfile::tempdir().unwrap();
    let node_program = Some(program_with_flags(dir.path(), "--feature-level 11"));
    let playground = Playground::start_with(PlaygroundOptions { node_program, ..single_node_options() });
    add_learner(&playground);
    let copy = snapshot(&playground);
    list(&playground);
    roll_back(&playground, &copy);
    assert!(!stops(&playground, "node 2 has entry"));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_learner_that_was_away_stops_the_voter_and_keeps_the_only_good_copy() {
    let playground = Playground::start_with(single_node_options());
    add_learner(&playground);
    let copy = snapshot(&playground);
    list(&playground);
    playground.stop_node(2);
    roll_back(&playground, &copy);
    // No reachable node can reveal the rollback, and a learner that is down must not stop the cluster.
    playground.wait_ready(1);
    playground.restart(2);
    stops(&playground, "node 2");
    playground.stop_node(2);
    done(offline(&playground, "backup salvage --data-dir @data/node-2 --to @salvage"));
    assert!(finds(&restored(&playground, "--from @salvage").1));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_learner_stops_a_voter_that_was_rolled_back_to_before_it_joined() {
    let playground = Playground::start_with(single_node_options());
    let copy = snapshot(&playground);
    add_learner(&playground);
    list(&playground);
    wait_for("node 2 has recorded an incarnation", SOON, || {
        metric(&playground.http(1, "/metrics").1, "portcullis_peer_calls_total", &["call=\"attest\"", "outcome=\"ok\""])
    });
    roll_back(&playground, &copy);
    stops(&playground, "node 2");
}
