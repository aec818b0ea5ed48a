//! A damaged data directory. The node rebuilds a group's state by itself. For other damage it stops with exit code 3 and a
//! message that names the file and the remedy. It never mistakes missing files for a new directory, and the other nodes
//! keep serving.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use portcullis_tests::{Playground, PlaygroundOptions, wait_for};

const ENDS_WITHIN: Duration = Duration::from_secs(15);
const REMEDY: &str = "portcullis cluster readmit";
const RESTART: &str = "restart the node, which then rebuilds this store";

/// The content of every file at or below a path, except diagnostic files.
fn content(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    if dir.is_file() {
        return BTreeMap::from([(dir.to_path_buf(), std::fs::read(dir).unwrap())]);
    }
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if path.is_dir() {
            files.extend(content(&path));
        } else if !name.starts_with("LOG") && name != "log" {
            files.insert(path.clone(), std::fs::read(&path).unwrap());
        }
    }
    files
}

/// The largest file below a directory whose name ends with `ending`.
fn largest(dir: &Path, ending: &str) -> PathBuf {
    let files = content(dir).into_iter().filter(|(path, _)| path.to_string_lossy().ends_with(ending));
    let found = files.max_by_key(|(_, bytes)| bytes.len());
    found.unwrap_or_else(|| panic!("no *{ending} in {}", dir.display())).0
}

fn flip(path: &Path, at: impl Fn(usize) -> usize) {
    let mut bytes = std::fs::read(path).unwrap();
    let at = at(bytes.len());
    bytes[at] ^= 0xFF;
    std::fs::write(path, bytes).unwrap();
}

/// A stopped cluster with data in log and state, whose node 1 is damaged repeatedly.
struct DamagedCluster {
    playground: Playground,
    dir: PathBuf,
    healthy: PathBuf,
    /// The ids of the records.
    ids: Vec<String>,
}

impl DamagedCluster {
    fn new() -> Self {
        let mut playground = Playground::start();
        // The founder is first given the other nodes' addresses at its second start, and stores them.
        playground.stop_node(1);
        playground.restart(1);
        let lists = portcullis_tests::generate_lists(&playground.path("lists"), 1_000, 9);
        playground.wait_ready(1);
        let import = ["import", "--format", "csv", "--source", "synthetic", &lists.file("list.csv")];
        assert_eq!(playground.cli().json(&import)["created"], 1_000);
        for _ in 0..20 {
            playground.cli().json(&["screen", "--name", "Somebody"]);
        }
        let listed = playground.cli().run(&["lookout", "list", "--all"]).ok().lines();
        let ids = listed.iter().map(|record| record["id"].as_str().unwrap().to_string()).collect();
        for node in 1..=3 {
            playground.cli_of(node).json(&["cluster", "snapshot"]);
        }
        playground.stop();
        let (dir, healthy) = (playground.node_dir(1), playground.path("healthy"));
        playground.save_nodes(&healthy);
        Self { playground, dir, healthy, ids }
    }

    fn state(&self) -> PathBuf {
        self.dir.join("groups/records-0/state-1")
    }

    /// Makes node 1 healthy again. The other nodes are rolled back too, or they would refuse it as an older copy.
    fn restore(&self) {
        self.playground.roll_back_nodes(&self.healthy);
        for node in 1..=3 {
            // With this file, a node would notice that its directory is a copy, and wait for node 1 to confirm it.
            std::fs::remove_file(self.playground.node_dir(node).join("ORIGIN")).unwrap();
        }
    }

    /// Damages node 1, starts the cluster, and expects node 1 to exit, print `names`, and change nothing below
    /// `untouched`.
    fn is_refused(&mut self, what: &str, names: &str, untouched: &Path, damage: impl FnOnce(&Self)) {
        println!("{what}");
        self.restore();
        damage(self);
        let before = content(untouched);
        self.playground.start_again();
        self.ends(what, [names, REMEDY], 1);
        // A second start must not mistake what the first one left for a new directory.
        self.playground.restart(1);
        self.ends(what, [names, REMEDY], 2);
        std::fs::remove_file(self.dir.join("DAMAGED")).expect("the directory is marked");
        let changed: Vec<PathBuf> = differences(&before, &content(untouched));
        assert!(changed.is_empty(), "{what}: something was changed: {changed:?}");
        let others = self.playground.cli();
        assert_eq!(others.run(&["lookout", "list", "--all"]).ok().lines().len(), 1_000, "{what}: the others go on");
        self.playground.stop();
    }

    /// Damages the state of `records-0` on node 1, which must keep those files, say `names`, and serve again.
    fn is_rebuilt(&mut self, what: &str, names: &str, damage: impl FnOnce(&Self)) {
        println!("{what}");
        self.restore();
        damage(self);
        let before = content(&self.dir.join("groups/records-0"));
        self.playground.start_again();
        self.serves_again(what, names);
        assert!(content(&self.dir.join("set-aside/records-0")).values().eq(before.values()), "{what}: files changed");
        self.playground.stop();
    }

    fn serves_again(&self, what: &str, names: &str) {
        self.playground.wait_ready(1);
        let log = self.playground.node_log(1);
        let repair = log.lines().rfind(|line| line.contains("was set aside and is rebuilt"));
        assert!(repair.is_some_and(|line| line.contains(names)), "{what}: `{names}` is not logged: {log}");
        assert!(!self.dir.join("DAMAGED").exists(), "{what}");
        assert_eq!(self.playground.cli_of(1).run(&["lookout", "list", "--all"]).ok().lines().len(), 1_000, "{what}");
    }

    /// Waits until node 1 has exited `times` times since the cluster was started.
    fn ends(&self, what: &str, [names, remedy]: [&str; 2], times: usize) {
        wait_for(&format!("node 1 ends ({what})"), ENDS_WITHIN, || {
            (self.playground.output().matches("ended: exit status: 3").count() >= times).then_some(())
        });
        let log = self.playground.node_log(1);
        let stopped = log.lines().rfind(|line| line.contains("the node stopped"));
        let stopped = stopped.unwrap_or_else(|| panic!("{what}: {log}"));
        assert!(stopped.contains(names) && stopped.contains(remedy), "{what}: `{names}` is not logged: {stopped}");
        assert!(!log.contains("panicked"), "{what}: {log}");
    }
}

/// The files that differ between the two.
fn differences(before: &BTreeMap<PathBuf, Vec<u8>>, after: &BTreeMap<PathBuf, Vec<u8>>) -> Vec<PathBuf> {
    let all = before.keys().chain(after.keys().filter(|path| !before.contains_key(*path)));
    all.filter(|path| before.get(*path) != after.get(*path)).cloned().collect()
}

#[test]
fn damage_in_the_log_or_its_identity_stops_the_node() {
    let mut fixture = DamagedCluster::new();
    let (dir, log) = (fixture.dir.clone(), fixture.dir.join("raft-log"));
    fixture.is_refused("an identity that does not read", "NODE.json", &dir, |fixture| {
        std::fs::write(fixture.dir.join("NODE.json"), "{\"for").unwrap();
    });
    fixture.is_refused("an identity with a flipped bit", "NODE.json.check", &dir, |fixture| {
        let identity = std::fs::read_to_string(fixture.dir.join("NODE.json")).unwrap();
        std::fs::write(fixture.dir.join("NODE.json"), identity.replace("records-1", "records-0")).unwrap();
    });
    // If it were treated as a new node, it could vote twice in a term.
    fixture.is_refused("an identity that is gone", "NODE.json", &dir, |fixture| {
        std::fs::remove_file(fixture.dir.join("NODE.json")).unwrap();
    });
    fixture.is_refused("a flipped byte in the log's journal", "raft-log", &dir, |_| {
        flip(&largest(&log, ".log"), |length| length / 3);
    });
    fixture.is_refused("a flipped byte in the log's manifest", "raft-log", &dir, |_| {
        let manifest = std::fs::read_dir(&log).unwrap().map(|entry| entry.unwrap().path());
        let manifest = manifest.filter(|path| path.to_string_lossy().contains("MANIFEST")).max().unwrap();
        flip(&manifest, |length| length / 2);
    });
    fixture.is_refused("a log that lost its pointer", "raft-log/CURRENT", &dir, |_| {
        std::fs::remove_file(log.join("CURRENT")).unwrap();
    });
    fixture.is_refused("a log that is gone", "raft-log", &dir, |_| std::fs::remove_dir_all(&log).unwrap());
    let groups = dir.join("groups/records-0");
    fixture.is_refused("a log whose journal is gone", "raft-log", &groups, |_| {
        std::fs::remove_file(largest(&log, ".log")).unwrap();
    });
}

/// Kills node 1, damages its state of a group, and starts it again.
fn break_state(playground: &Playground, group: &str) {
    playground.kill(1);
    std::fs::write(playground.node_dir(1).join("groups").join(group).join("CURRENT"), "nonsense").unwrap();
    playground.restart(1);
}

/// Waits until node 1 has given up a repair, and checks that it has left the store where it was.
fn assert_gives_up(playground: &Playground, group: &str, reason: &str) {
    let dir = playground.node_dir(1);
    wait_for("the node marks its data", ENDS_WITHIN, || dir.join("DAMAGED").exists().then_some(()));
    assert!(playground.node_log(1).contains(reason), "{}", playground.node_log(1));
    assert_eq!(std::fs::read(dir.join("groups").join(group).join("CURRENT")).unwrap(), b"nonsense");
}

fn await_level(playground: &Playground) {
    wait_for("the data directory has the feature level", ENDS_WITHIN, || {
        let identity = std::fs::read(playground.node_dir(1).join("NODE.json")).unwrap();
        (serde_json::from_slice::<serde_json::Value>(&identity).unwrap()["format"].as_u64() >= Some(13)).then_some(())
    });
}

#[test]
fn a_state_is_received_from_a_peer_until_the_disk_keeps_failing() {
    let playground = Playground::start();
    await_level(&playground);
    for _ in 0..20 {
        playground.cli_of(1).json(&["screen", "--name", "Somebody"]);
    }
    // A snapshot purges the log, so a damaged state cannot be replayed and must come from a peer.
    playground.cli_of(1).json(&["cluster", "snapshot"]);
    playground.cli_of(1).json(&["screen", "--name", "Somebody"]);
    for _ in 0..2 {
        break_state(&playground, "audit-0");
        playground.wait_ready(1);
        let metrics = playground.http(1, "/metrics").1;
        assert!(metrics.contains(r#"portcullis_store_repairs_total{group="audit-0",store="state"} 1"#), "{metrics}");
    }
    assert!(playground.node_log(1).contains("receiving a snapshot"), "{}", playground.node_log(1));
    assert_eq!(std::fs::read_dir(playground.node_dir(1).join("set-aside")).unwrap().count(), 1);
    let checkpoints = playground.text_path("checkpoints");
    playground.cli().json(&["audit", "verify", "--state", &checkpoints]);
    break_state(&playground, "audit-0");
    assert_gives_up(&playground, "audit-0", "it keeps being damaged");
}

#[test]
fn the_only_copy_of_a_state_is_never_set_aside() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    await_level(&playground);
    break_state(&playground, "records-0");
    assert_gives_up(&playground, "records-0", "no other node is known to have a copy");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_state_that_does_not_open_is_set_aside_and_rebuilt() {
    let mut fixture = DamagedCluster::new();
    let (group, state) = (fixture.dir.join("groups/records-0"), fixture.state());
    fixture.is_rebuilt("a state that lost its pointer", "records-0/CURRENT", |_| {
        std::fs::remove_file(group.join("CURRENT")).unwrap();
    });
    fixture.is_rebuilt("a pointer to a state that is not there", "records-0/state-9", |_| {
        std::fs::write(group.join("CURRENT"), "state-9").unwrap();
    });
    fixture.is_rebuilt("a pointer that is no name of a state", "records-0/CURRENT", |_| {
        std::fs::write(group.join("CURRENT"), "nonsense").unwrap();
    });
    fixture.is_rebuilt("a state that lost its own pointer", "state-1/CURRENT", |_| {
        std::fs::remove_file(state.join("CURRENT")).unwrap();
    });
    fixture.is_rebuilt("a state that is gone", "records-0", |_| std::fs::remove_dir_all(&state).unwrap());
    fixture.is_rebuilt("a data file that is gone", ".sst", |_| {
        std::fs::remove_file(largest(&state, ".sst")).unwrap();
    });
    fixture.is_rebuilt("a data file that is cut short", ".sst", |_| {
        let path = largest(&state, ".sst");
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, &bytes[..bytes.len() / 2]).unwrap();
    });
}

/// Every offset at which `what` occurs.
fn offsets_of(bytes: &[u8], what: &[u8]) -> Vec<usize> {
    bytes.windows(what.len()).enumerate().filter(|(_, window)| *window == what).map(|(at, _)| at).collect()
}

/// A damaged block is detected when it is read: the caller gets no wrong answer, and the node stops.
#[test]
#[ignore = "long: scripts/test --full"]
fn damage_met_while_serving_stops_the_node_and_the_others_answer() {
    let mut fixture = DamagedCluster::new();
    let file = largest(&fixture.state(), ".sst");
    let bytes = std::fs::read(&file).unwrap();
    // A record's own row sorts first among the keys with its id. Keys are prefix-compressed, so search for the rest of
    // the id.
    let row = |id: &String| offsets_of(&bytes, &id_bytes(id)[6..]).first().copied();
    let mut rows: Vec<usize> = fixture.ids.iter().filter_map(row).collect();
    rows.sort_unstable();
    // The node reads the file's first block, of about 4 KiB, without any request. If it meets the damage while
    // starting, it rebuilds the store. If it meets it later, it stops.
    fixture.restore();
    flip(&file, |_| rows[0]);
    fixture.playground.start_again();
    let has_stopped = wait_for("node 1 meets the damage", ENDS_WITHIN, || {
        let has_stopped = fixture.playground.output().contains("ended: exit status: 3");
        (has_stopped || fixture.playground.node_log(1).contains("was set aside and is rebuilt")).then_some(has_stopped)
    });
    if has_stopped {
        fixture.ends("the first record", [".sst", RESTART], 1);
        fixture.playground.restart(1);
    }
    fixture.serves_again("the first record", ".sst");
    fixture.playground.stop();
    rows.retain(|at| *at > 8192);
    assert!(rows.len() > 100, "{} records are in {}", rows.len(), file.display());
    for (what, at) in [("an early record", 0), ("a record in the middle", rows.len() / 2), ("the last", rows.len() - 1)]
    {
        fixture.restore();
        flip(&file, |_| rows[at]);
        fixture.playground.start_again();
        let answer = fixture.playground.cli_of(1).run(&["lookout", "list", "--all"]);
        assert_ne!(answer.code, Some(0), "{what}: {answer:?}");
        fixture.ends(what, [".sst", RESTART], 1);
        let all = fixture.playground.cli().run(&["lookout", "list", "--all"]).ok().lines();
        assert_eq!(all.len(), 1_000, "with all endpoints the list is whole");
        fixture.playground.restart(1);
        fixture.serves_again(what, ".sst");
        fixture.playground.stop();
    }
}

fn id_bytes(id: &str) -> Vec<u8> {
    (0..id.len()).step_by(2).map(|at| u8::from_str_radix(&id[at..at + 2], 16).unwrap()).collect()
}

/// Each replica's audit log is verified separately: the damaged one is reported or has stopped, and the others verify.
#[test]
#[ignore = "long: scripts/test --full"]
fn a_flipped_byte_in_the_audit_log_of_one_node_is_found_and_the_others_verify() {
    let mut fixture = DamagedCluster::new();
    let file = largest(&fixture.dir.join("groups/audit-0/state-1"), ".sst");
    // The caller's name occurs in each leaf and nowhere else.
    let leaves = offsets_of(&std::fs::read(&file).unwrap(), b"officer");
    assert!(leaves.len() > 20, "{} leaves are in {}", leaves.len(), file.display());
    for (what, at) in [("the first leaf", 0), ("a leaf in the middle", leaves.len() / 2)] {
        println!("a flipped byte in {what}");
        fixture.restore();
        flip(&file, |_| leaves[at]);
        fixture.playground.start_again();
        let endpoint = fixture.playground.node(1).grpc;
        // Use a new checkpoint file: each round rolls the cluster back, so an earlier round's checkpoint would fail to
        // verify.
        let checkpoints = fixture.playground.path(&format!("checkpoints-{at}"));
        let verify = ["audit", "verify", "--state", checkpoints.to_str().unwrap()];
        let ran = fixture.playground.cli().run(&verify);
        assert!(matches!(ran.code, Some(0 | 6)), "{ran:?}");
        let verified = ran.json();
        let replicas = verified["replicas"].as_array().unwrap_or_else(|| panic!("no replicas: {ran:?}"));
        assert_eq!(replicas.len(), 3, "{what}: {verified}");
        for replica in replicas {
            let damaged = replica["endpoint"] == endpoint.as_str();
            assert_eq!(replica["ok"], !damaged, "{what}: {replica}");
            assert_eq!(replica["error"].is_string(), damaged, "{what}: {replica}");
        }
        fixture.ends(what, [".sst", RESTART], 1);
        fixture.playground.cli_of(2).json(&verify);
        fixture.playground.stop();
    }
}

/// The index is derived data, so damage to it costs time but never changes an answer.
#[test]
#[ignore = "long: scripts/test --full"]
fn a_damaged_search_index_is_built_again() {
    let mut fixture = DamagedCluster::new();
    let list = |fixture: &DamagedCluster| {
        let record = fixture.playground.cli().json(&["lookout", "list", "--page-size", "1"]);
        record["lookouts"][0]["lookout"]["names"][0]["full"].as_str().unwrap().to_string()
    };
    fixture.playground.start_again();
    let name = list(&fixture);
    fixture.playground.stop();
    for (what, damage) in [
        ("gone", (|index: &Path| std::fs::remove_dir_all(index).unwrap()) as fn(&Path)),
        ("without its description", |index| std::fs::remove_file(index.join("meta.json")).unwrap()),
        ("with a description that does not read", |index| std::fs::write(index.join("meta.json"), "{").unwrap()),
        ("with flipped bytes", |index| flip(&largest(index, ".term"), |length| length / 2)),
    ] {
        println!("an index {what}");
        for group in ["records-0", "records-1"] {
            damage(&fixture.dir.join("indexes").join(group));
        }
        fixture.playground.start_again();
        fixture.playground.wait_ready(1);
        let cli = fixture.playground.cli_of(1);
        wait_for(&format!("node 1 finds {name} with an index {what}"), Duration::from_secs(20), || {
            let answer = cli.json(&["screen", "--name", &name, "--freshness", "linearizable"]);
            (!answer["hits"].as_array().unwrap().is_empty()).then_some(())
        });
        let is_counted = fixture.playground.http(1, "/metrics").1.contains(r#"store="index"} 1"#);
        assert!(is_counted || what == "gone" || what == "without its description", "an index {what} is counted");
        fixture.playground.stop();
    }
}
