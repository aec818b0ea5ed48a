//! An operator finds out what is wrong: faults are planted in real nodes, and `doctor` names each. Its rules for those that take long to plant
//! are tested on reports, in `cli/src/watch/doctor_test.rs`.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::time::Clock;
use portcullis_tests::{Cli, MovedClock, Playground, PlaygroundOptions, SystemClock, binary, files_below, wait_for};
use serde_json::Value;

use crate::slots::{create, import};

const SOON: Duration = Duration::from_secs(90);

/// A node's program that first runs the lines of a file named after the node, where there is one.
fn plantable(dir: &Path) -> PathBuf {
    let (path, node) = (dir.join("node"), binary("portcullis-node"));
    let script = format!(
        "#!/bin/sh\nlines='{}'/$2\n[ -e \"$lines\" ] && . \"$lines\"\nexec '{}' \"$@\" $flags\n",
        dir.display(),
        node.display()
    );
    std::fs::write(&path, script).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    path
}

fn codes(diagnosis: &Value) -> Vec<String> {
    let code = |finding: &Value| format!("{} {}", finding["code"].as_str().unwrap(), finding["node"]);
    diagnosis["findings"].as_array().unwrap().iter().map(code).collect()
}

/// Waits until the doctor finds all of these, each a code and perhaps a node.
fn finds(cli: &Cli, flags: &[&str], planted: &[&str]) -> Value {
    wait_for(&format!("the doctor finds {planted:?}"), SOON, || {
        let diagnosis = cli.run(&[&["doctor"], flags].concat()).lines().pop()?;
        println!("{diagnosis}");
        planted.iter().all(|one| codes(&diagnosis).iter().any(|code| code.starts_with(one))).then_some(diagnosis)
    })
}

#[test]
fn a_cluster_that_is_well_is_called_so_and_faults_of_machines_certificates_and_members_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let options =
        PlaygroundOptions { backups: true, node_program: Some(plantable(dir.path())), ..PlaygroundOptions::default() };
    let playground = Playground::start_with(options);
    let (cli, pki) = (playground.cli(), playground.text_path("data/pki"));
    import(&playground, "20");
    wait_for("nothing is wrong", SOON, || {
        Some(cli.run(&["doctor"])).filter(|ran| ran.code == Some(0) && codes(&ran.json()).is_empty())
    });

    let behind = MovedClock::at(&SystemClock.now().before(20_000).rfc3339());
    let lines = format!("ulimit -n 2000\n{}\nflags='--disk-reserve 4000000000'\n", behind.exported());
    std::fs::write(dir.path().join("3"), lines).unwrap();
    playground.kill(3);
    playground.restart(3);
    cli.json(&["pki", "rotate", &pki, "node", "--id", "2", "--days", "2"]);
    let planted = ["disk-full 3", "descriptors 3", "wrong-clock 3", "stale-certificate 2", "stale-list null"];
    let found = finds(&cli, &["--list-days", "0"], &planted);
    assert!(!codes(&found).iter().any(|code| code.starts_with("wrong-clock") && code != "wrong-clock 3"), "{found}");

    cli.json(&["pki", "revoke", &pki, "node/3"]);
    finds(&cli, &[], &["refused-certificate 3", "lost-voter 3"]);
    playground.kill(2);
    let found = finds(&cli, &[], &["lost-voter 2", "no-quorum null"]);
    assert!(found["unseen"][0].as_str().unwrap().contains(&playground.node(2).grpc), "{found}");
    cli.run(&["doctor"]).fails(1, &["not seen: 1"]);
}

#[test]
fn top_and_events_show_what_goes_on_and_the_doctor_reads_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    // Whoever leads the audit log has a witness that nobody runs.
    let key =
        model::audit::note::SignerKey::new("away.example", model::audit::note::SignatureKind::Cosignature, &[3; 32])
            .unwrap();
    let policy = dir.path().join("policy");
    std::fs::write(&policy, format!("witness away {} http://127.0.0.1:1\nquorum away\n", key.verifier())).unwrap();
    let other_witnesses = format!(
        "for word; do shift; case $word in */audit.policy) word='{}' ;; esac; set -- \"$@\" \"$word\"; done\n",
        policy.display()
    );
    (1..=3).for_each(|node| std::fs::write(dir.path().join(node.to_string()), &other_witnesses).unwrap());
    let playground = Playground::start_with(PlaygroundOptions {
        node_program: Some(plantable(dir.path())),
        ..PlaygroundOptions::default()
    });
    let cli = playground.cli();
    finds(&cli, &[], &["missing-backup null", "witness-unreachable"]);

    let frame = std::thread::scope(|scope| {
        let top = scope.spawn(|| cli.json(&["top", "--once"]));
        while !top.is_finished() {
            create(&cli, "Ottilie Vandermolen", &[]);
        }
        top.join().unwrap()
    });
    let creating =
        frame["calls"].as_array().unwrap().iter().find(|call| call["call"].as_str().unwrap().contains("create"));
    assert!(
        creating.is_some_and(|call| call["per_second"].as_f64() > Some(0.0) && call["p50_ms"].is_number()),
        "{frame}"
    );
    assert!(
        frame["nodes"][2]["disk_free_bytes"].as_u64() > Some(0) && frame["groups"][0]["leader"].is_number(),
        "{frame}"
    );

    let (since, leader) = (SystemClock.now().rfc3339(), playground.leader_of("audit-0"));
    let home = playground.text_path(&format!("data/node-{leader}"));
    let running = finds(&Cli::new(), &["--data-dir", &home, "--node-id", "7"], &["shared-directory 7"]);
    assert!(running["unseen"][0].as_str().unwrap().contains(&playground.node(leader).pid.to_string()), "{running}");
    playground.stop_node(leader);
    wait_for("the election is an event", SOON, || {
        let ran = cli.run(&["events", "--kind", "election", "--since", &since]).ok().says(&["does not answer"]);
        ran.lines().into_iter().find(|event| {
            event["node"] != leader && event["text"].as_str().unwrap().starts_with("audit-0: this node leads")
        })
    });
    wait_for("so are the starts, and that the new leader finds no witness", SOON, || {
        let all = cli.run(&["events"]).ok().lines();
        ["start", "alarm"].iter().all(|kind| all.iter().any(|event| event["kind"] == *kind)).then_some(())
    });

    assert_eq!(codes(&Cli::new().json(&["doctor", "--data-dir", &home])), [""; 0]);
    let tables = files_below(&Path::new(&home).join("groups/audit-0/state-1")).into_iter();
    let table = tables
        .filter(|file| file.extension().is_some_and(|it| it == "sst"))
        .max_by_key(|file| file.metadata().unwrap().len())
        .unwrap();
    let mut bytes = std::fs::read(&table).unwrap();
    bytes[200] ^= 1;
    std::fs::write(&table, bytes).unwrap();
    let damaged = finds(&Cli::new(), &["--data-dir", &home], &[&format!("corrupt-file {leader}")]);
    assert!(damaged["findings"][0]["what"].as_str().unwrap().starts_with("audit-0 is damaged"), "{damaged}");
}
