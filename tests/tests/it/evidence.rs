//! Evidence held by outsiders: checkpoints that the log signs and witnesses cosign, proofs of single events, and a
//! cluster that was rolled back to an old backup.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use model::audit::checkpoint::Checkpoint;
use model::audit::merkle::{Frontier, consistency_proof, leaf_hash};
use model::audit::note::{SignatureKind, SignerKey, VerifierKey};
use model::audit::proof::Proof;
use model::audit::trust::Trust;
use model::audit::witness::AddCheckpoint;
use portcullis_tests::{Playground, Program, binary, copy_dir, metric, query_named, wait_for};
use serde_json::{Value, json};

const WITHIN: Duration = Duration::from_secs(30);

/// Sends this many queries.
async fn send_queries(playground: &Playground, count: usize) {
    let client = playground.client();
    for _ in 0..count {
        client.screen(query_named("Isolde Brandywine", "")).await.unwrap();
    }
}

fn checkpoint(playground: &Playground) -> Value {
    playground.cli().json(&["audit", "checkpoint"])
}

/// Waits until witnesses have cosigned a checkpoint of at least `leaves` leaves, and returns its size.
fn witnessed(playground: &Playground, leaves: u64) -> u64 {
    wait_for("witnesses cosign", WITHIN, || {
        checkpoint(playground)["witnessed"]["size"].as_u64().filter(|size| *size >= leaves)
    })
}

/// How often checkpoints were not published for a reason, on all nodes together.
fn failures(playground: &Playground, reason: &str) -> u64 {
    let label = format!("reason=\"{reason}\"");
    let of_node = |id| {
        let (_, text) = playground.http(id, "/metrics");
        metric(&text, "portcullis_audit_publish_failures_total", &[&label]).unwrap_or(0.0) as u64
    };
    playground.nodes().iter().map(|node| of_node(node.id)).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn one_event_is_verified_from_its_files_and_the_keys() {
    let playground = Playground::start();
    send_queries(&playground, 5).await;
    let receipt =
        playground.client().screen(query_named("Isolde Brandywine", "")).await.unwrap().audit.unwrap().receipt;
    let (online, offline, log) = (playground.text_path("a"), playground.text_path("b"), playground.text_path("log"));
    let cli = playground.cli();
    // Ask for the proof immediately, before any witness has cosigned the event.
    let proven = cli.json(&["audit", "prove", "--receipt", &receipt, "--out", &online]);
    let event = cli.run(&["audit", "tail", "--receipt", &receipt]).ok().lines().remove(0);
    let index = event["index"].as_u64().unwrap();
    assert_eq!(proven["index"], index);
    witnessed(&playground, index + 1);
    cli.json(&["audit", "export", "--out", &log]);
    // Without a cluster, from the export alone.
    let offline_cli = portcullis_tests::Cli::new();
    assert_eq!(
        offline_cli.json(&["audit", "prove", "--receipt", &receipt, "--dir", &log, "--out", &offline])["index"],
        index
    );
    let policy = playground.data_dir().join("audit.policy");
    let trust = Trust::parse(&std::fs::read_to_string(&policy).unwrap()).unwrap();
    let policy = policy.to_string_lossy().into_owned();
    for dir in [&online, &offline] {
        let (proof, leaf) = (format!("{dir}/event.tlog-proof"), format!("{dir}/event.cbor"));
        let shown = offline_cli.json(&["audit", "verify", "--proof", &proof, "--event", &leaf, "--policy", &policy]);
        assert_eq!(
            (&shown["ok"], &shown["index"], &shown["event"]["user"]),
            (&json!(true), &json!(index), &json!("officer"))
        );
        // Check it by the format's specification, not only with this program's reader.
        let read = Proof::parse(&std::fs::read(&proof).unwrap()).unwrap();
        assert_eq!(read.verify(&std::fs::read(&leaf).unwrap(), &trust).unwrap().cosigned.len(), 2);
        let mut bytes = std::fs::read(&leaf).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        std::fs::write(&leaf, bytes).unwrap();
        let altered = offline_cli.run(&["audit", "verify", "--proof", &proof, "--event", &leaf, "--policy", &policy]);
        assert_eq!(altered.fails(6, &["is not at"]).json()["ok"], false);
    }
    offline_cli.run(&["audit", "verify", "--proof", "p", "--event", "e"]).fails(2, &["--policy"]);
    // Data without personal information is served to log monitors.
    let shown = checkpoint(&playground)["witnessed"]["note"].as_str().unwrap().to_string();
    let log = shown.lines().next().unwrap().splitn(3, '/').last().unwrap().to_string();
    let (code, note) = playground.http(1, &format!("/audit/{log}/checkpoint"));
    assert_eq!((code, trust.check(&model::audit::note::Note::parse(note.as_bytes()).unwrap()).is_ok()), (200, true));
    for (path, code) in [("tile/0/000.p/3", 200), ("tile/0/999", 404), ("tile/entries/000.p/3", 404), ("tile/x", 404)] {
        assert_eq!(playground.http(2, &format!("/audit/{log}/{path}")).0, code, "{path}");
    }
    assert_eq!(playground.http(1, "/audit/records-0/checkpoint").0, 404);
}

/// A node's directory is copied while it does not run; the copy verifies without cluster and key, and an altered one does not.
#[tokio::test(flavor = "multi_thread")]
async fn the_copied_directory_of_a_node_verifies_and_an_altered_table_of_it_is_found() {
    let mut playground = Playground::start();
    send_queries(&playground, 40).await;
    let seen = witnessed(&playground, 40);
    playground.stop();
    let (copy, policy) = (playground.path("copy"), playground.data_dir().join("audit.policy"));
    copy_dir(&playground.node_dir(2), &copy);
    let (copy_text, policy) = (copy.to_string_lossy().into_owned(), policy.to_string_lossy().into_owned());
    let verify =
        || portcullis_tests::Cli::new().run(&["audit", "verify", "--node-dir", &copy_text, "--policy", &policy]);
    let verified = verify().ok().json();
    assert_eq!((&verified["ok"], verified["signed"]["witnesses"].as_array().map(Vec::len)), (&json!(true), Some(2)));
    assert!(verified["size"].as_u64() >= Some(seen) && verified["signed"]["size"].as_u64() >= Some(seen), "{verified}");
    let before = portcullis_tests::files_below(&copy);
    verify().ok();
    assert_eq!(portcullis_tests::files_below(&copy), before, "verification adds and removes no files");
    // Alter one byte in each of the state's tables, since any of them may hold an event.
    let state = portcullis_tests::files_below(&copy.join("groups/audit-0"));
    let tables = state.iter().filter(|path| path.extension().is_some_and(|ending| ending == "sst"));
    let mut found = 0;
    for table in tables {
        let bytes = std::fs::read(table).unwrap();
        let mut altered = bytes.clone();
        let middle = altered.len() / 3;
        altered[middle] ^= 1;
        std::fs::write(table, altered).unwrap();
        let ran = verify();
        found += usize::from(ran.code == Some(6));
        std::fs::write(table, bytes).unwrap();
    }
    assert!(found > 0, "an altered table is found");
    verify().ok();
    portcullis_tests::Cli::new().run(&["audit", "verify", "--node-dir", "/nowhere"]).fails(1, &["NODE.json"]);
}

/// T14: all nodes restart from an old backup. None of their later checkpoints is signed, whether the log is shorter
/// than what the witnesses saw or has outgrown it with a different history.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn t14_a_cluster_rolled_back_to_an_old_backup_signs_nothing_more() {
    let mut playground = Playground::start();
    send_queries(&playground, 3).await;
    let before = witnessed(&playground, 3);
    playground.stop();
    let backup = playground.path("backup");
    playground.save_nodes(&backup);
    playground.start_again();
    send_queries(&playground, 150).await;
    let seen = witnessed(&playground, before + 150);
    let saved_checkpoint = playground.text_path("kept");
    std::fs::write(&saved_checkpoint, checkpoint(&playground)["witnessed"]["note"].as_str().unwrap()).unwrap();
    let since = ["audit", "verify", "--since-checkpoint", &saved_checkpoint];
    assert!(playground.cli().json(&since)["consistent_with"]["size"].as_u64() >= Some(seen));
    playground.stop();
    let copied =
        |dir: &Path| portcullis_tests::Cli::new().run(&[&since[..], &["--node-dir", &dir.to_string_lossy()]].concat());
    copied(&playground.node_dir(1)).ok();
    copied(&backup.join("1")).fails(6, &["or is an older state"]);
    playground.roll_back_nodes(&backup);
    playground.start_again();
    send_queries(&playground, 1).await;
    wait_for("the nodes notice that they were turned back", WITHIN, || {
        (failures(&playground, "turned-back") > 0).then_some(())
    });
    let newest = || checkpoint(&playground)["latest"]["size"].as_u64().unwrap();
    let restored = newest();
    assert!(restored <= before + 20 && restored < seen, "{restored} of {before} and {seen}");
    // The cluster keeps answering, and its log grows past what the witnesses saw.
    send_queries(&playground, 200).await;
    wait_for("the witnesses disown it", WITHIN, || (failures(&playground, "disowned") > 0).then_some(()));
    assert_eq!(newest(), restored, "nothing was signed");
    assert_eq!(checkpoint(&playground)["witnessed"]["size"].as_u64().unwrap(), restored);
    playground.cli().run(&since).fails(6, &[]);
}

struct Witness {
    _program: Program,
    address: String,
    key: VerifierKey,
}

impl Witness {
    fn start(dir: &Path, log: &VerifierKey) -> Self {
        let mut command = Command::new(binary("portcullis"));
        command.env_remove("PORTCULLIS_CONTEXT").args(["--output", "json", "witness", "--name", "w.example"]);
        command.arg("--dir").arg(dir).args(["--listen", "127.0.0.1:0", "--log", &log.to_string()]);
        let output_file = tempfile::NamedTempFile::new().unwrap();
        let mut program = Program::spawn(&mut command, output_file.path());
        let answer = program.wait_for("the witness listens", WITHIN, |output| {
            output.lines().flat_map(serde_json::from_str::<Value>).find(|line| line["key"].is_string())
        });
        let key = VerifierKey::parse(answer["key"].as_str().unwrap()).unwrap();
        Self { _program: program, address: answer["address"].as_str().unwrap().to_string(), key }
    }

    fn post(&self, body: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let head = format!(
            "POST /add-checkpoint HTTP/1.1\r\nHost: w\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(body.as_bytes())).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        let code = answer.split(' ').nth(1).unwrap().parse().unwrap();
        (code, answer.split_once("\r\n\r\n").unwrap().1.to_string())
    }
}

/// T09: a log that shows two histories to one witness gets one cosigned, also across kills of the witness.
#[test]
fn t09_a_witness_refuses_a_fork_however_often_it_is_killed() {
    let log = SignerKey::new("log.example", SignatureKind::Log, &[1; 32]).unwrap();
    let add_checkpoint = |old: u64, size: u64, fork: bool| {
        let (mut frontier, mut nodes) = (Frontier::default(), std::collections::BTreeMap::new());
        for index in 0..size {
            nodes.extend(frontier.append(leaf_hash(&[index as u8, u8::from(fork && index == 4)])));
        }
        let proof = consistency_proof(&|node| nodes.get(&node).copied(), old, size).unwrap();
        let note = Checkpoint { origin: "log.example".into(), size, root: frontier.root() }.signed(&log);
        AddCheckpoint { old, proof, note }
    };
    let temp = tempfile::tempdir().unwrap();
    let mut size = 5;
    let mut key = None;
    for turn in 0..10 {
        let witness = Witness::start(temp.path(), &log.verifier());
        assert_eq!(*key.get_or_insert(witness.key.clone()), witness.key);
        let old = if turn == 0 { 0 } else { size - 3 };
        let (code, line) = witness.post(&add_checkpoint(old, size, false).to_string());
        assert_eq!(code, 200, "{line}");
        let signature = model::audit::note::Signature::parse(line.trim_end()).unwrap();
        assert!(witness.key.verify(&add_checkpoint(old, size, false).note.with(signature)).is_ok());
        assert_eq!(witness.post(&add_checkpoint(size, size + 2, true).to_string()).0, 422);
        assert_eq!(witness.post(&add_checkpoint(size - 1, size + 2, false).to_string()), (409, format!("{size}\n")));
        assert_eq!(witness.post("nonsense").0, 400);
        size += 3;
    }
    let witness = Witness::start(temp.path(), &log.verifier());
    assert_eq!(witness.post(&"x".repeat(1 << 20)).0, 413);
}
