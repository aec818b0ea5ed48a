//! `playground load-month`: the demo's month is dated by the node's own clock, ends now, and is loaded once.

use model::base::time::Clock;
use portcullis_tests::{MovedClock, Playground, PlaygroundOptions, SystemClock};
use serde_json::{Value, json};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const LOAD: [&str; 4] = ["playground", "load-month", "--traffic", "1"];

fn days_ago(days: u64) -> String {
    SystemClock.now().before(days * DAY_MS).rfc3339_seconds()
}

fn rows<'a>(answer: &'a Value, field: &str) -> &'a [Value] {
    answer[field].as_array().unwrap()
}

#[test]
fn a_month_fills_the_reports_and_the_queues_and_is_not_loaded_again_after_a_restart() {
    let clock = Some(MovedClock::at(&days_ago(30)));
    let mut playground = Playground::start_with(PlaygroundOptions { nodes: 1, clock, ..Default::default() });
    let loaded = playground.cli().json(&LOAD)["loaded"].take();
    playground.stop();
    playground.start_again();
    assert_eq!(playground.cli().json(&LOAD), json!({ "loaded": null }));

    let (supervisor, first_day) = (playground.cli_as("supervisor"), days_ago(31));
    let report = |name: &str, by: &str| supervisor.json(&["report", name, "--by", by, "--first-day", &first_day[..10]]);
    let traffic = report("traffic", "day");
    assert_eq!(traffic["total"]["crossings"], loaded["crossings"]);
    assert!(rows(&traffic, "rows").iter().filter(|day| day["crossings"].as_u64() > Some(0)).count() >= 28, "{traffic}");
    let waits = report("waits", "port");
    assert_eq!(rows(&waits, "rows").len(), 4, "{waits}");
    assert!(waits["total"]["median_wait_minutes"].as_f64() >= Some(1.0), "{waits}");
    assert!(report("seizures", "port")["total"]["seizures"].as_u64() >= Some(6));
    assert_eq!(report("overstays", "port")["total"]["overstays"], 3);

    let queue = supervisor.json(&["secondary", "queue"]);
    assert!(rows(&queue, "cases").iter().any(|case| case["state"] == "waiting"), "{queue}");
    assert!(rows(&supervisor.json(&["manifest", "hits"]), "passengers").len() >= 5);
    let timeline = supervisor.json(&["timeline", "--document", "GX4410932"]);
    for kind in ["i94", "secondary", "seizure", "moir"] {
        assert!(rows(&timeline, "entries").iter().any(|entry| entry["case"]["kind"] == kind), "{kind}: {timeline}");
    }

    let auditor = playground.cli_as("auditor");
    assert_eq!(auditor.json(&["team", "show"])["small_team"], false);
    auditor.run(&["audit", "verify"]).ok();
}
