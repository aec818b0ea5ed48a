//! Classes, reasons and corrections on the command line.

use std::fs::File;

use portcullis_tests::{Playground, PlaygroundOptions, wait_for};
use serde_json::{Value, json};

#[test]
fn the_lane_asks_for_a_class_and_a_reason_and_a_crossing_is_corrected() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let (cli, typed) = (playground.cli(), playground.path("typed"));
    let family = "Mia Solano; 1981-06-14; MEX; G44710238\nLeo Solano; 2015-02-03; USA\n\na\na\nB2\n";
    let refused = "Zoe Marchand; 1990-05-17; FRA\n\nx\nNo return ticket\n";
    let abandoned = "Luc Fournier; 1975-01-09; FRA\n\nw\n-\n";
    std::fs::write(&typed, [family, refused, abandoned].concat()).unwrap();
    let lines = cli.run_with(&["lane", "4", "--strict"], File::open(typed).unwrap().into()).ok().lines();
    let recorded: Vec<&Value> = lines.iter().filter(|line| line.get("request_id").is_some()).collect();
    assert_eq!((recorded.len(), &recorded[0]["cases"][0]["traveller"]), (2, &json!(1)), "{lines:?}");
    let class = |id: &Value| cli.json(&["crossing", "get", id.as_str().unwrap()])["class_of_admission"].take();
    assert_eq!([0, 1].map(|index| class(&recorded[0]["crossings"][index])), ["B2", "USC"]);

    let id = recorded[1]["crossings"][0].as_str().unwrap();
    let correct = ["crossing", "correct", id, "--disposition", "admitted", "--reason", "She found it"];
    cli.run(&correct).fails(2, &["class", "is missing"]);
    assert_eq!(cli.json(&[&correct[..], &["--class", "WT"]].concat())["version"], 2);
    let versions = cli.json(&["crossing", "history", id])["versions"].take();
    assert_eq!(
        json!([versions[0]["reason"], versions[1]["crossing"]["comment"]]),
        json!(["She found it", "No return ticket"])
    );
    cli.json(&["crossing", "void", id, "--expected-version", "2", "--reason", "An exercise"]);
    assert_eq!(
        cli.json(&["crossing", "list", "--name", "Zoe Marchand", "--dob", "1990-05-17"])["crossings"],
        json!([])
    );
    let flagged = wait_for("the flags", std::time::Duration::from_secs(60), || {
        Some(cli.json(&["crossing", "flagged"])["crossings"].take()).filter(|rows| !rows[2].is_null())
    });
    assert_eq!(
        json!([flagged[0]["void"], flagged[2]["advice"], flagged[2]["corrected_since"]]),
        json!([true, "go", true])
    );
}
