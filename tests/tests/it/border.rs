//! A small generated day at the border, replayed on real processes and checked against its ground truth.

use portcullis_tests::{Cli, Playground};
use serde_json::{Value, json};

fn count(figures: &Value, field: &str) -> u64 {
    figures[field].as_u64().unwrap_or_else(|| panic!("{field} of {figures}"))
}

#[test]
#[ignore = "long: scripts/test --full"]
fn every_listed_traveller_is_stopped_on_a_small_day() {
    let playground = Playground::start();
    let (cli, border) = (playground.cli(), playground.text_path("border"));
    let generate = ["generate", "border", "--people", "2000", "--seed", "3", "--out", &border];
    let manifest = Cli::new().json(&generate);
    let to_stop = count(&manifest, "to_stop");
    assert!(to_stop > 20, "{manifest}");

    // A cluster without lookouts stops nobody.
    let ran = cli.run(&["replay", &border, "--no-load"]).fails(1, &["listed travellers or vehicles were missed"]);
    let figures = ran.json();
    assert_eq!((count(&figures, "missed"), &figures["found_share"]), (to_stop, &json!(0.0)), "{figures}");

    let figures = cli.run(&["replay", &border]).ok().json();
    println!("{figures}");
    for (field, manifest_field) in [("people", "travellers"), ("vehicles", "vehicles"), ("queries", "crossings")] {
        assert_eq!(count(&figures, field), count(&manifest, manifest_field), "{field} of {figures}");
    }
    assert_eq!(count(&figures, "true_hits") + count(&figures, "missed"), to_stop, "{figures}");
    assert!(figures["found_share"].as_f64().unwrap() >= 0.995 && count(&figures, "errors") == 0, "{figures}");
    assert!(figures["p50_ms"].as_f64().unwrap() <= figures["p99_ms"].as_f64().unwrap(), "{figures}");

    // Replay the day at 20,000 times real time, and record the officers' decisions too.
    let again = cli.run(&["replay", &border, "--no-load", "--dispose", "--speed", "20000"]).ok().json();
    assert!(again["seconds"].as_f64().unwrap() >= 4.0, "a day of 86,400 seconds at 20,000 a second: {again}");
    for field in ["true_hits", "missed"] {
        assert_eq!(again[field], figures[field], "{again}");
    }

    let with_secondary = cli.json(&["replay", &border, "--no-load", "--secondary"]);
    let outcome = |field| count(&with_secondary["secondary"], field);
    assert!(
        outcome("opened") >= count(&with_secondary, "referred") && outcome("closed") == outcome("opened"),
        "{with_secondary}"
    );
    assert!(outcome("confirmed") > 0 && outcome("seizures") > 0, "{with_secondary}");
    let seizures = cli.json(&["seizure", "list", "--page-size", "100"]);
    assert_eq!(seizures["cases"].as_array().unwrap().len() as u64, outcome("seizures"));
    // The overrides recorded in secondary inspection remove false hits, but no true ones.
    let after = cli.json(&["replay", &border, "--no-load"]);
    assert_eq!(after["true_hits"], figures["true_hits"], "{after}");
    assert_eq!(
        count(&after, "false_hits") < count(&with_secondary, "false_hits"),
        outcome("overridden") > 0,
        "{after}"
    );
}

#[test]
fn an_invalid_or_oversized_border_is_refused() {
    let cli = Cli::new();
    cli.run(&["replay", "/nowhere"]).fails(1, &["/nowhere/border.json"]);
    cli.run(&["replay", "/nowhere", "--speed", "0"]).fails(2, &["must be a number from 0.01 to 100000"]);
    let people = ["generate", "border", "--people", "20000000", "--days", "2", "--out", "/nowhere"];
    cli.run(&people).fails(2, &["--people: are more than 30000000 on all days together"]);
}
