//! The traffic report stays right through an upgrade, a purge, a restore and an island's late delivery.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, PlaygroundOptions, copy_dir, wait_for};
use serde_json::Value;

use crate::backup::{restored, wait_for_backup};
use crate::islands::{authorise, status_when, with_a_port};

fn run(cli: &Cli, words: &str) -> Value {
    cli.json(&words.split_whitespace().collect::<Vec<_>>())
}

fn total(cli: &Cli, report: &str) -> Value {
    run(cli, &format!("--as supervisor report {report}"))["total"].take()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_report_counts_the_crossing_that_the_last_release_stored() {
    let _turn = crate::released::take_turn();
    let playground = crate::released::started();
    let cli = playground.cli();
    for step in [
        "upgrade raise 8",
        "role put reports --function management-report",
        "--as control-officer-2 personnel extend control-officer --role reports",
        "personnel extend control-officer --role reports --confirm",
        "user grant supervisor --role reports",
    ] {
        run(&cli, step);
    }
    assert_eq!(total(&cli, "traffic")["crossings"], 1);
    assert_eq!(total(&cli, "referrals")["referred"], 1);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_purged_crossing_is_not_counted_even_after_the_restore_of_an_older_backup() {
    let mut playground = Playground::start_with(PlaygroundOptions { backups: true, ..PlaygroundOptions::default() });
    let (cli, file) = (playground.cli(), playground.text_path("old.csv"));
    let rows = "ref,at,port,lane,name,disposition,class_of_admission\n\
        a,2001-03-01,2404,1,Cleo Visitor,admitted,B2\nb,2001-03-02,2404,1,Ada Citizen,admitted,USC\n";
    std::fs::write(&file, rows).unwrap();
    cli.json(&["crossing", "load", "--source", "old", &file]);
    let march = |cli: &Cli| total(cli, "traffic --last-day 2001-03-30")["crossings"].take();
    assert_eq!(march(&cli), 2);
    wait_for_backup(&playground);
    playground.kill(1);
    copy_dir(&playground.path("data/backup-1"), &playground.path("old-backup"));
    playground.restart(1);
    playground.wait_ready(1);

    run(&cli, "retention purge --reason disposal --yes");
    assert_eq!(march(&cli), 1);
    wait_for_backup(&playground);
    playground.kill_all();
    copy_dir(&playground.path("data/backup-1/ledger"), &playground.path("newest/ledger"));
    let (_nodes, cli) = restored(&playground, "--from @old-backup --from @newest");
    assert_eq!(march(&cli), 1);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_island_gives_no_report_and_its_crossings_count_once_they_are_delivered() {
    let (playground, port) = with_a_port();
    authorise(&port);
    assert_eq!(total(&port, "traffic")["crossings"], 0);
    (1..=3).for_each(|node| playground.kill(node));
    status_when(&port, "the port is cut off", |status| status["connected"] == false);
    let typed = playground.path("typed");
    std::fs::write(&typed, "Ottilie Vandermolen\n\nr customs\n").unwrap();
    port.run_with(&["lane", "4"], std::fs::File::open(typed).unwrap().into()).ok();
    port.run(&["report", "traffic"]).fails(4, &[]);

    (1..=3).for_each(|node| playground.restart(node));
    (1..=3).for_each(|node| playground.wait_ready(node));
    let inland = playground.cli_of(1);
    wait_for("the delivery", Duration::from_secs(60), || (total(&inland, "referrals")["open"] == 1).then_some(()));
    assert_eq!(total(&inland, "traffic")["crossings"], 1);
}
