//! `backup verify` and `restore plan` check the audit archive that a backup refers to.

use portcullis_tests::{MovedClock, Playground, PlaygroundOptions, files_below, wait_for};
use serde_json::{Value, json};

use crate::backup::{SOON, done, fails, offline};

const FROM: &str = "--from @data/backup-1";
const PLACES: &str = "--archive @data/archive --archive-copy @data/archive-copy --scratch @scratch";

#[test]
#[ignore = "long: scripts/test --full"]
fn verify_and_plan_name_the_objects_that_the_archive_has_lost() {
    let clock = MovedClock::at("2026-12-31T10:00:00Z");
    let options = PlaygroundOptions { nodes: 1, backups: true, clock: Some(clock.clone()), ..Default::default() };
    let mut playground = Playground::start_with(options);
    playground.cli().json(&["screen", "--name", "Isolde Brandywine"]);
    playground.stop();
    clock.set("2027-04-15T10:00:00Z");
    playground.start_again();
    let verify = |playground: &Playground| offline(playground, &format!("backup verify {FROM} {PLACES}"));
    let objects = |playground: &Playground, place: &str| files_below(&playground.data_dir().join(place));
    wait_for("the backup lists the whole archived year", SOON, || {
        let metrics = playground.http(1, "/metrics").1;
        metrics.lines().find(|line| line.starts_with("portcullis_audit_archived_leaves") && !line.ends_with(" 0"))?;
        let report: Value =
            serde_json::from_str(String::from_utf8(verify(&playground).stdout).ok()?.lines().last()?).ok()?;
        let segments = objects(&playground, "archive").len();
        (report["archive"] == json!({"logs": ["audit-0"], "segments": segments, "bad": 0, "lost": 0})).then_some(())
    });
    playground.stop();

    let plan =
        |flags: &str| offline(&playground, &format!("restore plan {FROM} --members 11=a:1 --reason test {flags}"));
    fails(offline(&playground, &format!("backup verify {FROM}")), 0, "archive is not checked");
    fails(plan("--scratch @scratch"), 0, "archive is not checked");
    fails(offline(&playground, &format!("backup verify {FROM} --archive @data/archive")), 2, "--scratch");
    fails(plan("--archive @data/archive --archive-copy @data/archive/. --scratch @scratch"), 2, "same place");

    let first = objects(&playground, "archive").remove(0);
    std::fs::write(&first, b"damaged").unwrap();
    fails(verify(&playground), 3, "is damaged in --archive;");
    done(plan(PLACES));

    let second = objects(&playground, "archive-copy").into_iter().find(|it| it.file_name() == first.file_name());
    std::fs::remove_file(second.unwrap()).unwrap();
    let planned = plan(PLACES);
    assert!(serde_json::from_slice::<Value>(&planned.stdout).is_ok(), "the plan is printed all the same");
    fails(planned, 3, "1 segments have no intact copy");
    assert_eq!(files_below(&playground.path("scratch")).len(), 0);
}
