//! The data directory and the backup that a release wrote still open whole (`formats/README.md`).

use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use model::cluster::level::Level;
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
    /// The command line's arguments, or `call` followed by the last three arguments of `call.sh`.
    command: Vec<String>,
    answer: Value,
    /// Whether a restore drops the data that this command reads, so that it is compared only before one.
    #[serde(default)]
    until_restore: bool,
}

/// The node in the fixture of release a6ce4d1 has a fixed address, so the tests that use it hold this lock.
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
    let archives = ["cluster.tar.gz", "cluster.tar.xz"].map(|name| release.join(name));
    let archive = archives.iter().find(|archive| archive.exists()).unwrap();
    assert!(Command::new("tar").arg("-xf").arg(archive).current_dir(playground.path("")).status().unwrap().success());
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

fn answer_now(playground: &Playground, cli: &Cli, command: &[String]) -> Value {
    if command[0] != "call" {
        return cli.json(&Vec::from_iter(command.iter().map(String::as_str)));
    }
    let mut script = playground.on_its_clock(Command::new(workspace_root().join("formats/released/call.sh")));
    script.arg(&cli.context().endpoints()[0]).arg(playground.path("data/pki")).args(&command[1..]);
    let output = script.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn assert_whole(playground: &Playground, cli: &Cli, expected: &Expected) {
    for Read { command, answer, .. } in &expected.reads {
        let now = answer_now(playground, cli, command);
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

/// A restored cluster sends every result but `board` again, as a new version of the passenger.
fn forget_passenger_versions(answer: &mut Value) {
    match answer {
        Value::Object(fields) if fields.contains_key("update_pending") => {
            fields.retain(|field, _| field != "version" && field != "update_pending");
        }
        Value::Object(fields) => fields.values_mut().for_each(forget_passenger_versions),
        Value::Array(items) => items.iter_mut().for_each(forget_passenger_versions),
        _ => {}
    }
}

fn assert_restores_whole(mut playground: Playground, mut expected: Expected) {
    playground.stop();
    expected.reads.retain(|read| !read.until_restore);
    expected.reads.iter_mut().for_each(|read| forget_passenger_versions(&mut read.answer));
    let (_node, cli) = restored(&playground, "--from @backup");
    assert_whole(&playground, &cli, &expected);
}

#[test]
fn the_released_sharded_cluster_and_its_backups_open_with_every_record_and_audit_event() {
    let (mut playground, expected) = unpack_release("297350ac", 4);
    assert_compares_every_kind(&expected, 19);
    playground.start_again();
    assert_eq!(playground.group_at(1, "audit-0")["role"], "mirror");
    assert_whole(&playground, &playground.cli(), &expected);
    assert_restores_whole(playground, expected);
}

#[test]
fn the_released_cluster_with_a_port_and_a_recovered_group_is_raised_and_restored_whole() {
    let (mut playground, expected) = unpack_release("fec49ebf", 4);
    assert_compares_every_kind(&expected, 19);
    playground.start_again();
    let cli = playground.cli_of(1);
    assert_eq!(cli.json(&["upgrade", "status"])["level"], 14);
    assert_whole(&playground, &cli, &expected);

    let newest = Level::NEWEST.to_string();
    assert_eq!(cli.json(&["upgrade", "raise", &newest])["level"], Level::NEWEST.0);
    let port = playground.cli_of(5);
    let lane = port.json(&["primary", "inspect", "--lane", "2", "--name", "Ivan Petrov", "--dob", "1970-01-02"]);
    assert_eq!(lane["travellers"][0]["hits"][0]["id"], expected.kinds["lookout"], "{lane}");
    // The release stored Rui Costa's I-94 without the token for other spellings.
    let inspect = "primary inspect --lane 2 --dob 1984-07-19 --nationality BRA --document passport:GA770134:BRA --name";
    let inspect = Vec::from_iter(inspect.split(' ').chain(["Rui Manuel Costa"]));
    for node in [&cli, &port] {
        wait_for("the open stay is found under a new passport and a fuller name", Duration::from_secs(30), || {
            node.json(&inspect)["travellers"][0]["stay"]["open"].get(0).cloned()
        });
    }
    assert_restores_whole(playground, expected);
}

/// Raises a cluster to partial replication, adds nodes and rebalances.
pub(crate) fn shard(playground: &Playground, added: std::ops::RangeInclusive<u64>) {
    let cli = playground.cli_of(1);
    let level = cli.json(&["upgrade", "status"])["level"].as_u64().unwrap();
    assert_eq!(cli.json(&["upgrade", "raise", "11"])["level"], level.max(11));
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

/// `PORTCULLIS_OTHER_NODE` names a node with another build of RocksDB. If it is not set, this build is used as the
/// other one too.
#[test]
fn another_build_opens_this_builds_data_and_the_reverse() {
    let this_build = portcullis_tests::binary("portcullis-node");
    let other = std::env::var_os("PORTCULLIS_OTHER_NODE").map_or(this_build.clone(), Into::into);
    let links = tempfile::tempdir().unwrap();
    let program = links.path().join("node");
    let mut playground =
        Playground::prepare(PlaygroundOptions { nodes: 1, node_program: Some(program.clone()), ..Default::default() });
    for (turn, node) in [&this_build, &other, &this_build].into_iter().enumerate() {
        std::os::unix::fs::symlink(node, &program).unwrap();
        playground.start_again();
        let cli = playground.cli();
        create(&cli, "Casimir Oyelaran", &[]);
        let found = cli.json(&["screen", "--name", "Casimir Oyelaran", "--freshness", "linearizable"]);
        assert_eq!(found["hits"].as_array().unwrap().len(), turn + 1);
        assert_eq!(cli.json(&["audit", "verify"])["ok"], true);
        // A snapshot makes RocksDB write table files. They test that both builds support the same compression, which
        // the write-ahead log never uses.
        cli.json(&["cluster", "snapshot"]);
        playground.stop();
        std::fs::remove_file(&program).unwrap();
    }
}
