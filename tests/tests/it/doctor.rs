//! Diagnosis: faults are injected into real nodes, and `doctor` names each. Single faults and the rules' thresholds are
//! tested on reports, in `cli/src/watch/doctor_test.rs`.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client::v1;
use futures_util::future::try_join_all;
use model::base::time::Clock;
use portcullis_tests::{
    Cli, IllMachine, MovedClock, Playground, PlaygroundOptions, SystemClock, binary, copy_dir, files_below, wait_for,
    wanted,
};
use serde_json::Value;

use crate::islands::{authorise, status_when};
use crate::slots::{create, import};

const SOON: Duration = Duration::from_secs(90);

/// Writes a wrapper script for `portcullis-node`. It first sources the file in `dir` that is named after the node's id,
/// if there is one, which lets a test inject faults.
fn write_wrapper_script(dir: &Path) -> PathBuf {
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

/// Waits until `doctor` reports all of the `planted` findings. Each is a code, optionally followed by a node id.
fn finds(cli: &Cli, flags: &[&str], planted: &[&str]) -> Value {
    wait_for(&format!("the doctor finds {planted:?}"), SOON, || {
        let diagnosis = cli.run(&[&["doctor"], flags].concat()).lines().pop()?;
        println!("{diagnosis}");
        planted.iter().all(|one| codes(&diagnosis).iter().any(|code| code.starts_with(one))).then_some(diagnosis)
    })
}

/// A playground whose nodes first run these lines, each given with its node's number. The lines are stored in `dir`.
fn planted(dir: &Path, lines: &[(u64, &str)], options: PlaygroundOptions) -> Playground {
    lines.iter().for_each(|(node, lines)| std::fs::write(dir.join(node.to_string()), lines).unwrap());
    Playground::start_with(PlaygroundOptions { node_program: Some(write_wrapper_script(dir)), ..options })
}

/// The command line with the endpoints of all nodes, also of those that were added.
fn cli_for_all_nodes(playground: &Playground) -> Cli {
    let endpoints = playground.nodes().into_iter().map(|node| node.grpc).collect();
    Cli::with_context(&playground.context().with("all", "endpoints", endpoints).path)
}

/// Waits until `doctor` reports none of these findings.
fn finds_no(cli: &Cli, gone: &[&str]) {
    wait_for(&format!("the doctor finds none of {gone:?}"), SOON, || {
        let found = codes(&cli.run(&["doctor"]).lines().pop()?);
        gone.iter().all(|one| !found.iter().any(|code| code.starts_with(one))).then_some(())
    });
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_healthy_cluster_passes_and_faults_of_machines_certificates_and_members_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let playground = planted(dir.path(), &[], PlaygroundOptions { backups: true, ..PlaygroundOptions::default() });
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
#[ignore = "long: scripts/test --full"]
fn top_and_events_show_what_goes_on_and_the_doctor_reads_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    // The audit log's leader is configured with a witness that is not running.
    let key =
        model::audit::note::SignerKey::new("away.example", model::audit::note::SignatureKind::Cosignature, &[3; 32])
            .unwrap();
    let policy = dir.path().join("policy");
    std::fs::write(&policy, format!("witness away {} http://127.0.0.1:1\nquorum away\n", key.verifier())).unwrap();
    let other_witnesses = format!(
        "for word; do shift; case $word in */audit.policy) word='{}' ;; esac; set -- \"$@\" \"$word\"; done\n",
        policy.display()
    );
    let playground =
        planted(dir.path(), &[1, 2, 3].map(|node| (node, &*other_witnesses)), PlaygroundOptions::default());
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
    wait_for("the starts and the alarm about the witness are events too", SOON, || {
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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_hanging_disk_its_lag_low_memory_and_a_stuck_placement_are_named() {
    let (dir, voter, learner) = (tempfile::tempdir().unwrap(), IllMachine::default(), IllMachine::default());
    let options = PlaygroundOptions { records_groups: 1, ..PlaygroundOptions::default() };
    let playground = planted(dir.path(), &[(2, &voter.exported()), (4, &learner.exported())], options);
    playground.cli().json(&["placement", "apply", "--add", &playground.add_node(4, &[])]);
    let (cli, client) = (cli_for_all_nodes(&playground), playground.client());
    let faults = ["index-behind 2", "disk-slow 4", "lagging-replica 4", "memory 2"];
    finds_no(&cli, &faults);

    voter.hang("/indexes/");
    learner.hang("/node-4/");
    for round in 0..41 {
        if round == 1 {
            // The indexer touches its files only when a commit is due.
            tokio::time::sleep(std::time::Duration::from_secs(7)).await;
        }
        let create = |number| {
            let lookout = Some(wanted("Persis Almqvist", &format!("H{round:03}{number:03}")));
            client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() })
        };
        try_join_all((0..30).map(create)).await.unwrap();
    }
    voter.shrink_memory(16);
    let found = finds(&cli, &[], &faults);
    assert!(!codes(&found).iter().any(|code| code.ends_with(" 1") || code.ends_with(" 3")), "{found}");
    voter.clear_faults();
    finds_no(&cli, &["index-behind", "memory"]);

    // Node 4 cannot catch up while its disk hangs, so it cannot take over node 3's vote and the placement is stuck.
    playground.cli().json(&["placement", "apply", "--remove", "3", "--wait", "0"]);
    playground.kill(4);
    let found = finds(&cli, &[], &["placement-stuck null"]);
    assert!(found.to_string().contains("node 4"), "{found}");
}

#[test]
fn an_unfinished_upgrade_and_a_rolled_back_log_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let older = [1, 2, 3].map(|node| (node, "flags='--feature-level 2'"));
    let mut playground = planted(dir.path(), &older, PlaygroundOptions::default());
    let (cli, faults) = (playground.cli(), ["feature-level 1", "feature-level 2", "divergent-root null"]);
    finds_no(&cli, &["feature-level", "divergent-root"]);
    playground.stop();
    (1..=3).for_each(|node| copy_dir(&playground.node_dir(node), &dir.path().join(format!("copy-{node}"))));

    playground.start_again();
    let size_of = |which: &str| cli.json(&["audit", "checkpoint"])[which]["size"].as_u64();
    let copied = wait_for("a checkpoint", SOON, || size_of("latest"));
    wait_for("the witnesses have seen more than the copies hold", SOON, || {
        cli.json(&["screen", "--name", "Ottilie Vandermolen"]);
        size_of("witnessed").filter(|size| *size > copied + 30)
    });
    playground.stop();
    for node in 1..=3 {
        std::fs::remove_dir_all(playground.node_dir(node)).unwrap();
        std::fs::rename(dir.path().join(format!("copy-{node}")), playground.node_dir(node)).unwrap();
    }
    std::fs::remove_file(dir.path().join("3")).unwrap();
    playground.start_again();
    finds(&cli, &[], &faults);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn spools_that_fill_and_an_outbox_that_the_audit_log_does_not_take_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let options = PlaygroundOptions { records_groups: 1, ..PlaygroundOptions::default() };
    let playground = planted(dir.path(), &[(7, "flags='--spool-events 40'")], options);
    let [a, b, c] = [4, 5, 6].map(|node| playground.add_node(node, &["--region", "west"]));
    let at_the_port = playground.add_node(7, &["--port", "2404"]);
    let added = [&a, &b, &c, &at_the_port].map(|address| format!("--add={address}"));
    let apply = ["placement", "apply", "--audit-region", "west"].into_iter().chain(added.iter().map(String::as_str));
    let placed = playground.cli().json(&apply.collect::<Vec<_>>());
    let (cli, inland) = (cli_for_all_nodes(&playground), playground.cli_of(1));
    let port = Cli::with_context(&playground.path("data/context-port-2404.json"));
    create(&inland, "Ottilie Vandermolen", &[]);
    authorise(&port);
    finds_no(&cli, &["spool-near-bound", "stuck-outbox", "island"]);

    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the spools are nearly full", |status| {
        port.run(&["screen", "--name", "Ottilie Vandermolen"]);
        status["spooled"].as_u64() >= Some(32)
    });
    finds(&cli, &[], &["spool-near-bound 7", "island"]);

    // Kill two of the audit log's voters, chosen so that the other groups keep their quorum.
    let votes = |node: &u64| {
        let groups = placed["groups"].as_array().unwrap().iter();
        groups.filter(|group| group["voters"].as_array().unwrap().contains(&Value::from(*node))).count()
    };
    let mut west = [4, 5, 6];
    west.sort_by_key(votes);
    west[..2].iter().for_each(|node| playground.kill(*node));
    create(&inland, "Casimir Oyelaran-Thwaite", &[]);
    let found = finds(&cli, &[], &["stuck-outbox", "no-quorum null"]);
    assert!(
        found.to_string().contains("audit-0 has no leader") && found.to_string().contains("from records-0 are queued"),
        "{found}"
    );
}
