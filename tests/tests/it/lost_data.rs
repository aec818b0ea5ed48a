//! A node that comes back with less than it had acknowledged is refused: it could help to elect a leader that lacks what
//! was acknowledged.

use std::path::Path;
use std::time::Duration;

use client::v1;
use portcullis_tests::{Playground, copy_dir, wait_for, wanted};

const ENDS_WITHIN: Duration = Duration::from_secs(30);
const LOSSY_NODE: u64 = 3;

/// Creates a lookout for each number. Their ids spread them over the records groups.
async fn write(playground: &Playground, numbers: std::ops::Range<usize>) {
    let client = playground.client();
    for number in numbers {
        let lookout = Some(wanted("Persis Almqvist", &format!("LD{number:06}")));
        client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() }).await.unwrap();
    }
}

/// Waits until every group is led by a node other than `LOSSY_NODE`, and that leader knows its log position. Otherwise
/// the others could not detect that it has lost data.
fn seen_by_the_others(playground: &Playground) {
    for group in ["directory", "records-0", "records-1", "audit-0"] {
        let led_by = playground.leader_of(group);
        let leader = if led_by == LOSSY_NODE {
            playground.cli().json(&["cluster", "transfer-leader", group, "--to", "1"]);
            1
        } else {
            led_by
        };
        wait_for(&format!("the leader of {group} sees node {LOSSY_NODE} up to date"), Duration::from_secs(20), || {
            let status = playground.group_at(leader, group);
            let lag = status["lag"].as_array()?.iter().find(|lag| lag["node"] == LOSSY_NODE)?;
            (lag["matched"].as_u64()? >= 2 && lag["matched"] == status["committed"]).then_some(())
        });
    }
}

/// Starts the node on its current data, and expects it to exit and log the reason on every attempt.
async fn is_refused(playground: &Playground, what: &str) {
    for time in 1..=2 {
        let ends = "ended: exit status: 3";
        let before = playground.output().matches(ends).count();
        playground.restart(LOSSY_NODE);
        wait_for(&format!("node {LOSSY_NODE} ends ({what}, start {time})"), ENDS_WITHIN, || {
            (playground.output().matches(ends).count() > before).then_some(())
        });
        let log = playground.node_log(LOSSY_NODE);
        let stopped = log.lines().rfind(|line| line.contains("the node stopped"));
        let stopped = stopped.unwrap_or_else(|| panic!("{what}: {log}"));
        assert!(stopped.contains("portcullis cluster readmit"), "{what}: {stopped}");
        assert!(!log.contains("panicked"), "{what}: {log}");
    }
    write(playground, 900..902).await;
    assert!(playground.cli().json(&["audit", "verify"])["ok"].as_bool().unwrap(), "{what}: the others go on");
}

fn replace(dir: &Path, by: Option<&Path>) {
    std::fs::remove_dir_all(dir).unwrap();
    match by {
        Some(copy) => copy_dir(copy, dir),
        None => std::fs::create_dir(dir).unwrap(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_directory_was_emptied_does_not_come_back_under_its_old_id() {
    let playground = Playground::start();
    write(&playground, 0..20).await;
    seen_by_the_others(&playground);
    playground.kill(LOSSY_NODE);
    replace(&playground.node_dir(LOSSY_NODE), None);
    is_refused(&playground, "an emptied directory").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_node_restored_from_an_older_copy_of_its_directory_is_refused() {
    let playground = Playground::start();
    write(&playground, 0..20).await;
    playground.kill(LOSSY_NODE);
    let copy = playground.path("copy");
    copy_dir(&playground.node_dir(LOSSY_NODE), &copy);
    playground.restart(LOSSY_NODE);
    playground.wait_ready(LOSSY_NODE);
    write(&playground, 100..140).await;
    seen_by_the_others(&playground);
    playground.kill(LOSSY_NODE);
    // On its current data the node rejoins: downtime alone is no reason for refusal.
    playground.restart(LOSSY_NODE);
    playground.wait_ready(LOSSY_NODE);
    playground.kill(LOSSY_NODE);
    replace(&playground.node_dir(LOSSY_NODE), Some(&copy));
    is_refused(&playground, "an older copy").await;
}
