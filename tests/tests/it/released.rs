//! The data directory and the backup that a release wrote still open whole (`formats/README.md`).

use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use portcullis_tests::{Cli, MovedClock, Playground, PlaygroundOptions, wait_for, workspace_root};
use serde::Deserialize;
use serde_json::Value;

use crate::backup::restored;
use crate::slots::create;

/// What the release itself answered.
#[derive(Deserialize)]
struct Expected {
    /// A time shortly after the data was written. The test runs at it, so no certificate, account or lookout expires.
    clock: String,
    /// The id of one record of each kind, or other text that only its answer has.
    kinds: std::collections::BTreeMap<String, String>,
    reads: Vec<Read>,
    /// Every audit event up to the last write.
    events: Vec<Value>,
}

#[derive(Deserialize)]
struct Read {
    command: Vec<String>,
    answer: Value,
}

/// The node of a6ce4d1 has a fixed address, so its tests take turns.
pub(crate) fn take_turn() -> MutexGuard<'static, ()> {
    static ADDRESS: Mutex<()> = Mutex::new(());
    ADDRESS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn unpack() -> (Playground, Expected) {
    unpack_release("a6ce4d1", 1)
}

fn unpack_release(commit: &str, nodes: u64) -> (Playground, Expected) {
    let release = workspace_root().join("formats/released").join(commit);
    let expected = std::fs::read(release.join("expected.json")).unwrap();
    let expected: Expected = serde_json::from_slice(&expected).unwrap();
    let clock = Some(MovedClock::at(&expected.clock));
    let playground = Playground::prepare(PlaygroundOptions { nodes, clock, ..Default::default() });
    let archive = release.join("cluster.tar.gz");
    assert!(Command::new("tar").arg("-xzf").arg(archive).current_dir(playground.path("")).status().unwrap().success());
    (playground, expected)
}

/// The released cluster, running on this build.
pub(crate) fn started() -> Playground {
    let (mut playground, _) = unpack();
    playground.start_again();
    playground
}

/// Whether an answer has everything that the release answered. Later releases may add fields, and reword reasons.
fn has_all(now: &Value, then: &Value) -> bool {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => {
            then.iter().all(|(field, then)| now.get(field).is_some_and(|now| has_all(now, then)))
        }
        (Value::Array(now), Value::Array(then)) => {
            now.len() == then.len() && now.iter().zip(then).all(|(now, then)| has_all(now, then))
        }
        (Value::String(now), Value::String(then)) => now == then || *now == model::base::wording::plain_answer(then),
        _ => now == then,
    }
}

fn assert_whole(playground: &Playground, cli: &Cli, expected: &Expected) {
    for Read { command, answer } in &expected.reads {
        let now = cli.json(&command.iter().map(String::as_str).collect::<Vec<_>>());
        assert!(has_all(&now, answer), "{command:?} answers\n{now}\nand the release answered\n{answer}");
    }
    let copy = playground.text_path("copy.png");
    cli.json(&["image", "get", &expected.kinds["subject"], &expected.kinds["image"], "--out", &copy]);
    assert_eq!(std::fs::read(&copy).unwrap(), std::fs::read(playground.path("face.png")).unwrap());
    std::fs::remove_file(copy).unwrap();

    let events = cli.run(&["audit", "search", "--limit", &expected.events.len().to_string()]).ok().lines();
    assert_eq!(events.len(), expected.events.len());
    for (now, then) in events.iter().zip(&expected.events) {
        assert!(has_all(now, then), "the log has\n{now}\nand the release wrote\n{then}");
    }
    let id = create(cli, "Casimir Oyelaran", &[]);
    assert_eq!(cli.json(&["screen", "--name", "Kasimir Oyelaran", "--freshness", "linearizable"])["hits"][0]["id"], id);
    assert_eq!(cli.json(&["audit", "verify"])["ok"], true);
}

fn assert_compares_every_kind(expected: &Expected, kinds: usize) {
    assert_eq!(expected.kinds.len(), kinds, "the release has {kinds} kinds of record");
    for (kind, id) in &expected.kinds {
        assert!(expected.reads.iter().any(|read| read.answer.to_string().contains(id)), "no {kind} is compared");
    }
}

#[test]
fn the_released_data_directory_and_backup_open_with_every_record_and_audit_event() {
    let _turn = take_turn();
    let (mut playground, expected) = unpack();
    assert_compares_every_kind(&expected, 8);
    playground.start_again();
    assert_whole(&playground, &playground.cli(), &expected);
    playground.stop();

    let (_node, cli) = restored(&playground, "--from @backup");
    assert_whole(&playground, &cli, &expected);
}

#[test]
fn the_released_sharded_cluster_and_its_backups_open_with_every_record_and_audit_event() {
    let (mut playground, mut expected) = unpack_release("297350ac", 4);
    assert_compares_every_kind(&expected, 19);
    playground.start_again();
    assert_eq!(playground.group_at(1, "audit-0")["role"], "mirror");
    assert_whole(&playground, &playground.cli(), &expected);
    playground.stop();

    // A restored cluster sends every result but `board` again, as a new version of the passenger.
    for read in expected.reads.iter_mut().filter(|read| read.command[0] == "manifest") {
        let passengers = match read.command[1].as_str() {
            "show" => read.answer["passengers"].as_array_mut().unwrap().as_mut_slice(),
            _ => std::slice::from_mut(&mut read.answer["passenger"]),
        };
        for passenger in passengers.iter_mut().map(|passenger| passenger.as_object_mut().unwrap()) {
            passenger.retain(|field, _| field != "version" && field != "update_pending");
        }
    }
    let (_node, cli) = restored(&playground, "--from @backup");
    assert_whole(&playground, &cli, &expected);
}

/// Raises a cluster to partial replication, adds nodes and rebalances.
pub(crate) fn shard(playground: &Playground, added: std::ops::RangeInclusive<u64>) {
    let cli = playground.cli_of(1);
    assert_eq!(cli.json(&["upgrade", "raise", "11"])["level"], 11);
    let add = Vec::from_iter(added.clone().map(|node| format!("--add={node}={}", playground.add_node(node, &[]))));
    cli.json(&Vec::from_iter(["cluster", "rebalance"].into_iter().chain(add.iter().map(String::as_str))));
    added.for_each(|node| playground.wait_ready(node));
    for group in ["records-0", "records-1", "audit-0"] {
        wait_for(&format!("{group} has three replicas"), Duration::from_secs(30), || {
            let status = playground.group_at(1, group);
            (status["voters"].as_array()?.len() == 3 && status["learners"].as_array()?.is_empty()).then_some(())
        });
    }
}

#[test]
fn the_released_cluster_is_grown_and_sharded_under_queries_and_keeps_every_record() {
    let _turn = take_turn();
    let (mut playground, expected) = unpack();
    playground.start_again();
    let cli = playground.cli_of(1);
    let document = expected.reads.iter().find(|read| read.command[..2] == ["document", "show"]).unwrap();
    std::thread::scope(|scope| {
        // Dropped on a panic too, which ends the queries.
        let (_running, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            while ended.recv_timeout(Duration::from_millis(100)) == Err(mpsc::RecvTimeoutError::Timeout) {
                let screened = cli.json(&["screen", "--name", "Casimir Oyelaran", "--freshness", "linearizable"]);
                assert_eq!(screened["partial"], false, "{screened}");
                assert!(has_all(&cli.json(&["document", "show", &document.command[2]]), &document.answer));
            }
        });
        shard(&playground, 2..=4);
    });
    assert_whole(&playground, &playground.cli_of(4), &expected);
}

/// `PORTCULLIS_OTHER_NODE` names a node with another build of RocksDB. Without it this build takes both turns.
#[test]
fn another_build_of_the_node_opens_this_one_s_data_and_back() {
    let own = portcullis_tests::binary("portcullis-node");
    let other = std::env::var_os("PORTCULLIS_OTHER_NODE").map_or(own.clone(), Into::into);
    let links = tempfile::tempdir().unwrap();
    let program = links.path().join("node");
    let mut playground =
        Playground::prepare(PlaygroundOptions { nodes: 1, node_program: Some(program.clone()), ..Default::default() });
    for (turn, node) in [&own, &other, &own].into_iter().enumerate() {
        std::os::unix::fs::symlink(node, &program).unwrap();
        playground.start_again();
        let cli = playground.cli();
        create(&cli, "Casimir Oyelaran", &[]);
        let found = cli.json(&["screen", "--name", "Casimir Oyelaran", "--freshness", "linearizable"]);
        assert_eq!(found["hits"].as_array().unwrap().len(), turn + 1);
        assert_eq!(cli.json(&["audit", "verify"])["ok"], true);
        // Writes tables; the write-ahead log is never compressed.
        cli.json(&["cluster", "snapshot"]);
        playground.stop();
        std::fs::remove_file(&program).unwrap();
    }
}
