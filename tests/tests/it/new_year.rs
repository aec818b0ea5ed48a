//! New Year: the audit log continues in a new tree, without any operator action.

use std::time::Duration;

use model::audit::shard::named;
use portcullis_tests::{Cli, MovedClock, Playground, PlaygroundOptions, wait_for};
use serde_json::{Value, json};

const WITHIN: Duration = Duration::from_secs(60);
const LAST_DAY: &str = "2026-12-31T23:50:00Z";
/// Early enough that the earlier sessions are still valid.
const NEW_YEAR: &str = "2027-01-01T00:00:30Z";

fn start(clock: &MovedClock) -> Playground {
    Playground::start_with(PlaygroundOptions { clock: Some(clock.clone()), ..Default::default() })
}

/// Sends this many queries, and returns the receipt of the last answer.
fn send_queries(playground: &Playground, count: usize) -> String {
    let screen = || playground.cli().json(&["screen", "--name", "Isolde Brandywine"]);
    let answer = (1..count).fold(screen(), |_, _| screen());
    answer["audit"]["receipt"].as_str().unwrap().to_string()
}

/// A year's published checkpoint, once both witnesses have cosigned at least `events` of its events.
fn witnessed(playground: &Playground, year: &str, events: u64) -> Value {
    wait_for(&format!("witnesses cosign {year}"), WITHIN, || {
        let published = playground.cli().json(&["audit", "checkpoint", "--year", year]);
        let witnessed = &published["witnessed"];
        let enough =
            witnessed["size"].as_u64() >= Some(events) && witnessed["signed_by"].as_array().unwrap().len() == 3;
        enough.then(|| published.clone())
    })
}

#[test]
fn the_log_goes_on_in_a_new_year_and_both_years_verify_offline_with_all_witnesses() {
    let clock = MovedClock::at(LAST_DAY);
    let mut playground = start(&clock);
    let cli = playground.cli();
    let old_receipt = send_queries(&playground, 5);
    let seen = cli.json(&["audit", "verify"]);
    assert_eq!((&seen["group"], &seen["follows"]), (&json!("audit-0"), &Value::Null));
    clock.set(NEW_YEAR);
    let new_receipt = send_queries(&playground, 5);

    // The old year's log ends at the size and root that the new year's log records, is cosigned by all witnesses, and
    // gets no more events.
    let published = witnessed(&playground, "2027", 5);
    assert_eq!(published["years"], json!([2026, 2027]));
    let last = witnessed(&playground, "2026", seen["size"].as_u64().unwrap())["witnessed"].clone();
    let verified = cli.json(&["audit", "verify"]);
    assert_eq!(verified["group"], "audit-0/2027");
    assert_eq!(verified["follows"], json!({ "year": 2026, "size": last["size"], "root": last["root"] }));
    assert_eq!(cli.json(&["audit", "verify", "--year", "2026"])["consistent_with"]["size"], last["size"]);

    // Event numbers continue, and searches treat both years as one log.
    let found = cli.run(&["audit", "search", "--user", "officer", "--kind", "query"]).ok().lines();
    assert_eq!(found.len(), 10);
    let indexes: Vec<u64> = found.iter().map(|event| event["index"].as_u64().unwrap()).collect();
    assert!(
        indexes.is_sorted()
            && indexes[4] < last["size"].as_u64().unwrap()
            && indexes[5] >= last["size"].as_u64().unwrap()
    );

    // Each year is a directory that verifies without a cluster, and so does an event of each by its proof.
    let policy = playground.data_dir().join("audit.policy").to_string_lossy().into_owned();
    let mut offline = Vec::new();
    for (year, receipt) in [("2026", old_receipt), ("2027", new_receipt)] {
        let (log, event) =
            (playground.text_path(&format!("log-{year}")), playground.text_path(&format!("event-{year}")));
        cli.json(&["audit", "export", "--year", year, "--out", &log]);
        let verified = Cli::new().json(&["audit", "verify", "--dir", &log, "--policy", &policy]);
        assert_eq!(verified["group"], named("audit-0", year.parse().unwrap()));
        assert_eq!(verified["signed"], json!({ "size": verified["size"], "witnesses": ["w1", "w2"] }));
        offline.push(verified);
        let (online, alone) = (format!("{event}/online"), format!("{event}/alone"));
        let proven = cli.json(&["audit", "prove", "--receipt", &receipt, "--out", &online]);
        let again = Cli::new().json(&["audit", "prove", "--receipt", &receipt, "--dir", &log, "--out", &alone]);
        assert_eq!(proven["index"], again["index"]);
        for dir in [online, alone] {
            let (proof, event) = (format!("{dir}/event.tlog-proof"), format!("{dir}/event.cbor"));
            let shown =
                Cli::new().json(&["audit", "verify", "--proof", &proof, "--event", &event, "--policy", &policy]);
            assert_eq!((&shown["ok"], &shown["index"]), (&json!(true), &proven["index"]));
        }
    }
    assert_eq!((&offline[0]["size"], &offline[0]["root"]), (&last["size"], &last["root"]));
    assert_eq!(offline[1]["follows"], verified["follows"]);

    // A monitor finds each log at the location that its origin names.
    for (year, note) in [("", &last["note"]), ("2027/", &published["witnessed"]["note"])] {
        let (code, served) = playground.http(1, &format!("/audit/audit-0/{year}checkpoint"));
        let origin = |note: &str| note.lines().next().unwrap().to_string();
        assert_eq!((code, origin(&served)), (200, origin(note.as_str().unwrap())));
        assert_eq!(playground.http(2, &format!("/audit/audit-0/{year}tile/0/000.p/3")).0, 200);
    }
    assert_eq!(playground.http(1, "/audit/audit-0/2028/checkpoint").0, 404);

    playground.stop();
    let node = playground.node_dir(3).to_string_lossy().into_owned();
    for year in ["2026", "2027"] {
        let stopped = Cli::new().json(&["audit", "verify", "--node-dir", &node, "--year", year, "--policy", &policy]);
        assert_eq!(stopped["group"], named("audit-0", year.parse().unwrap()));
    }
}

/// T14: a cluster restored from a backup of the old year ends that year differently from what the witnesses saw, so
/// nothing of the new year is signed.
#[test]
#[ignore = "long: scripts/test --full"]
fn t14_a_cluster_rolled_back_over_new_year_signs_nothing_more() {
    let clock = MovedClock::at(LAST_DAY);
    let mut playground = start(&clock);
    send_queries(&playground, 3);
    playground.stop();
    let backup = playground.path("backup");
    playground.save_nodes(&backup);
    playground.start_again();
    send_queries(&playground, 10);
    clock.set(NEW_YEAR);
    send_queries(&playground, 1);
    witnessed(&playground, "2027", 1);
    playground.stop();
    playground.roll_back_nodes(&backup);
    playground.start_again();
    send_queries(&playground, 1);
    wait_for("the nodes notice that they were turned back", WITHIN, || {
        let counted = |id| {
            let (_, text) = playground.http(id, "/metrics");
            text.lines().any(|line| line.starts_with("portcullis_audit_publish_failures_total{reason=\"turned-back\"}"))
        };
        (1..=3).any(counted).then_some(())
    });
    let published = playground.cli().json(&["audit", "checkpoint"]);
    assert_eq!(
        (&published["year"], &published["latest"]),
        (&json!(2027), &Value::Null),
        "nothing of the new year is signed"
    );
}
