//! A purge and a key's destruction reach the disks, and survive a slot move and the restore of an older backup.

use std::time::Duration;

use model::base::ids::RecordId;
use portcullis_tests::{Cli, Playground, PlaygroundOptions, copy_dir, files_below, wait_for};
use serde_json::{Value, json};

use crate::backup::{fails, offline, restored, wait_for_backup};

const SOON: Duration = Duration::from_secs(120);
/// A load's references are stored unencrypted in record headers, so the test can search the disk for this one.
const CANARY: &str = "canary-reference";

fn run(cli: &Cli, words: &str) -> Value {
    cli.json(&words.split(' ').collect::<Vec<_>>())
}

fn names(cli: &Cli) -> Value {
    run(cli, "crossing list --port 2404")["crossings"].as_array().unwrap().iter().map(|it| it["name"].clone()).collect()
}

fn is_on_disk(playground: &Playground, directory: &str) -> bool {
    let has = |bytes: Vec<u8>| bytes.windows(CANARY.len()).any(|part| part == CANARY.as_bytes());
    files_below(&playground.path(directory)).iter().flat_map(std::fs::read).any(has)
}

fn wait_for_destruction(cli: &Cli) {
    wait_for("the key is destroyed", SOON, || {
        (run(cli, "retention keys")["rows"][0]["state"] == "destroyed").then_some(())
    });
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_restored_backup_brings_back_no_purged_record_and_loses_no_hold() {
    let mut playground = Playground::start_with(PlaygroundOptions { backups: true, ..PlaygroundOptions::default() });
    let (cli, file) = (playground.cli(), playground.text_path("old.csv"));
    let rows = format!(
        "ref,at,port,lane,name,disposition,class_of_admission\n{CANARY},2001-03-01,2404,1,Ada Purged,admitted,USC\n\
         held,2001-03-02,2404,1,Ben Held,admitted,LPR\nvisitor,2001-03-03,2404,1,Cleo Visitor,admitted,B2\n"
    );
    std::fs::write(&file, rows).unwrap();
    let (load, surviving_names) = (format!("crossing load --source old {file}"), json!(["Cleo Visitor", "Ben Held"]));
    assert_eq!(run(&cli, &load)["created"], 3);
    let [purged, held] = [CANARY, "held"].map(|reference| RecordId::of_source("crossing CBP old", reference));
    run(&playground.cli_of(1), "cluster snapshot");
    let before = run(&playground.cli_of(1), "backup now")["nodes"][0]["complete_until"].take();
    playground.kill(1);
    copy_dir(&playground.path("data/backup-1"), &playground.path("old-backup"));
    assert!(is_on_disk(&playground, "data/node-1"));

    run(&cli, &format!("retention hold {held} --matter 24-cv-1187 --reason order"));
    playground.cli_as("officer").run(&["retention", "preview"]).fails(7, &["R11 FUNC"]);
    cli.run(&["retention", "purge", "--reason", "disposal"]).fails(2, &["--yes"]);
    let certificate = run(&cli, "retention purge --reason disposal --yes");
    assert_eq!(certificate["counts"], json!([{"class": "crossing-resident", "status": "purged", "records": 1}]));
    playground.restart(1);
    playground.wait_ready(1);
    run(&cli, "slots add-group records-2");
    run(&cli, &format!("slots move --to records-2 --slots {},{}", purged.slot().0, held.slot().0));
    assert_eq!(run(&cli, &load)["created"], 0);
    let destroy = format!("retention destroy-key {} --reason ended", run(&cli, "retention keys")["rows"][0]["key"]);
    let changes = ["records", "records-2"].map(|user| run(&playground.cli_as(user), &destroy)["change"].take());
    assert_eq!(changes, ["submitted", "approved"]);
    wait_for_destruction(&cli);
    assert_eq!(names(&cli), surviving_names);
    let events = || cli.run(&["audit", "search", "--kind", "purge-certificate"]).ok().lines();
    assert_eq!(wait_for("the certificate is audited", SOON, || events().pop())["code"], "complete");
    assert_eq!(run(&cli, "audit verify")["ok"], true);
    let is_scrubbed = |group| playground.node_dir(1).join(format!("scrubbed-records-{group}")).exists();
    wait_for("node 1 has compacted its files", SOON, || (0..3).all(is_scrubbed).then_some(()));
    wait_for_backup(&playground);
    playground.kill_all();
    assert!(!is_on_disk(&playground, "data/node-1"));

    let plan = "restore plan --from @data/backup-1 --scratch @scratch --members 11=a:1 --reason test --until";
    fails(offline(&playground, &format!("{plan} {}", before.as_str().unwrap())), 2, "which was destroyed");
    copy_dir(&playground.path("data/backup-1/ledger"), &playground.path("newest/ledger"));
    let (nodes, cli) = restored(&playground, "--from @old-backup --from @newest");
    assert_eq!(names(&cli), surviving_names);
    assert_eq!(run(&cli, "retention certificates")["rows"], json!([certificate]));
    assert_eq!(run(&cli, "retention holds")["rows"][0]["record"], json!(held));
    wait_for_destruction(&cli);
    assert_eq!(run(&cli, &load)["created"], 0);
    assert_eq!(run(&cli, "retention purge --reason again --yes")["counts"], json!([]));
    assert_eq!(names(&cli), surviving_names);
    assert_eq!(run(&cli, "audit verify")["ok"], true);
    drop(nodes);
    assert!(!is_on_disk(&playground, "restored-11"));

    std::fs::write(&files_below(&playground.path("data/backup-1/ledger"))[0], "rot").unwrap();
    fails(offline(&playground, "backup verify --from @data/backup-1"), 3, "ledger/");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn only_a_purge_that_deletes_something_rewrites_table_files() {
    let mut playground = Playground::start();
    let (cli, file) = (playground.cli(), playground.text_path("old.csv"));
    let rows = format!(
        "ref,at,port,lane,name,disposition,class_of_admission\n{CANARY},2001-03-01,2404,1,Ada Purged,admitted,USC\n\
         visitor,2001-03-03,2404,1,Cleo Visitor,admitted,B2\n"
    );
    std::fs::write(&file, rows).unwrap();
    assert_eq!(run(&cli, &format!("crossing load --source old {file}"))["created"], 2);
    let home = playground.node_dir(1);
    let tables = || {
        let mut files = [0, 1].map(|group| files_below(&home.join(format!("groups/records-{group}/state-1")))).concat();
        files.retain(|file| file.extension().is_some_and(|it| it == "sst"));
        files
    };
    wait_for("node 1 has the record in a table file", SOON, || {
        run(&playground.cli_of(1), "cluster snapshot");
        is_on_disk(&playground, "data/node-1/groups").then_some(())
    });

    assert_eq!(run(&cli, "retention purge --class subject --reason nothing --yes")["state"], "complete");
    // First wait until RocksDB has rewritten its first table file, which it does by itself soon after the next write.
    // Then wait out the 10 to 20 s after which node 1 would compact its files to scrub purged data.
    std::thread::sleep(Duration::from_secs(3));
    let before = tables();
    std::thread::sleep(Duration::from_secs(22));
    let after = tables();
    assert!(!before.is_empty() && before.iter().all(|file| after.contains(file)), "{before:?} became {after:?}");

    assert_eq!(run(&cli, "retention purge --reason disposal --yes")["counts"][0]["records"], 1);
    let is_scrubbed = |group| home.join(format!("scrubbed-records-{group}-order")).exists();
    wait_for("node 1 has compacted its files", SOON, || (0..2).all(is_scrubbed).then_some(()));
    assert_eq!(names(&cli), json!(["Cleo Visitor"]));
    playground.kill_all();
    assert!(!is_on_disk(&playground, "data/node-1"));
}
