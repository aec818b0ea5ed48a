//! However many closer matches there are, a dangerous lookout is shown first and decides the advice.

use portcullis_tests::{Cli, Playground, a_year_from_now};
use serde_json::{Value, json};

use crate::islands::{authorise, end_the_drill, status_when, with_a_port};

const TRAVELLER: [&str; 4] = ["--name", "Tobias Wrenfield", "--dob", "1981-03-04"];
const ARMED: &str = "armed-and-dangerous";

fn create(cli: &Cli, name: &str, action: &str) -> Value {
    let lookout = ["lookout", "create", "--name", name, "--dob", "1981-03-04", "--action", action, "--reason", "test"];
    cli.json(&lookout)["id"].clone()
}

/// Imports information-only lookouts that match the traveller exactly.
fn import_namesakes(playground: &Playground, source: &str, count: usize) {
    let rows: String = (0..count).map(|n| format!("{n},Tobias Wrenfield,1981-03-04,information-only,test\n")).collect();
    let file = playground.text_path("namesakes.csv");
    std::fs::write(&file, format!("ref,name,dob,action,reason\n{rows}")).unwrap();
    assert_eq!(playground.cli_of(1).json(&["import", "--format", "csv", "--source", source, &file])["created"], count);
}

fn query_traveller(cli: &Cli, command: &[&str]) -> Value {
    cli.json(&[command, &TRAVELLER].concat())
}

#[track_caller]
fn assert_shortened(answer: &Value, first: &Value, shown: usize) {
    assert_eq!((&answer["hits"][0]["id"], &answer["more_hits"]), (first, &json!(true)), "{answer}");
    assert_eq!(answer["hits"].as_array().unwrap().len(), shown);
}

#[track_caller]
fn assert_referred(cli: &Cli, armed: &Value) -> Value {
    let answer = query_traveller(cli, &["primary", "inspect", "--lane", "1"]);
    assert_eq!((&answer["advice"], &answer["safety"]), (&json!("refer"), &json!([ARMED])), "{answer}");
    assert_shortened(&answer["travellers"][0], armed, 10);
    answer
}

#[test]
fn thirty_closer_matches_hide_nothing_at_the_lane_in_a_batch_or_in_a_look_back() {
    let playground = Playground::start();
    let cli = playground.cli();
    import_namesakes(&playground, "first", 30);
    playground.indexed();
    let passed = query_traveller(&cli, &["primary", "inspect", "--lane", "1"]);
    assert_eq!(passed["advice"], "go");
    let armed = create(&cli, "Tobias Wrenfeld", ARMED);
    playground.indexed();

    let (inspected, screened) = (assert_referred(&cli, &armed), query_traveller(&cli, &["screen", "--limit", "1"]));
    assert_shortened(&screened, &armed, 1);
    assert_eq!(query_traveller(&cli, &["screen", "--limit", "31"])["more_hits"], Value::Null);
    for answer in [&inspected, &screened] {
        let shown = cli.json(&["audit", "shown", "--receipt", answer["audit"]["receipt"].as_str().unwrap()]);
        assert_eq!(shown["compared"], "same", "{shown}");
    }

    let [rows, answers] = ["rows.csv", "answers.ndjson"].map(|name| playground.text_path(name));
    std::fs::write(&rows, "name,dob\nTobias Wrenfield,1981-03-04\n").unwrap();
    cli.json(&["batch", "--in", &rows, "--out", &answers]);
    assert_shortened(&serde_json::from_slice(&std::fs::read(answers).unwrap()).unwrap(), &armed, 10);

    let missed = cli.json(&["lookout", "look-back", armed.as_str().unwrap()]).to_string();
    let is_missed = |answer: &Value| missed.contains(answer["encounter"].as_str().unwrap());
    assert!(is_missed(&passed) && !is_missed(&inspected), "{missed}");
}

#[test]
fn overridden_matches_take_no_place_from_one_that_counts() {
    let playground = Playground::start();
    let (cli, expires) = (playground.cli(), a_year_from_now());
    let wanted = create(&cli, "Tobias Wrenfeld", ARMED);
    for _ in 0..12 {
        let id = create(&cli, "Tobias Wrenfield", ARMED);
        let terms =
            ["--name", "Tobias Wrenfield", "--document", "X1234567", "--reason", "photo", "--expires", &expires];
        let id = id.as_str().unwrap();
        let waiting = playground.cli_as("redress").json(&[&["override", "record", id], &terms[..]].concat());
        playground.cli_as("supervisor").json(&["override", "approve", id, waiting["id"].as_str().unwrap()]);
    }
    playground.indexed();
    assert_shortened(&query_traveller(&cli, &["screen", "--limit", "1", "--document", "X1234567"]), &wanted, 1);
    let answer = query_traveller(&cli, &["primary", "inspect", "--lane", "1", "--document", "X1234567"]);
    assert_eq!((&answer["advice"], &answer["safety"]), (&json!("refer"), &json!([ARMED])), "{answer}");
    assert!(answer["travellers"][0]["hits"][1]["overridden"].is_object(), "{answer}");
}

#[test]
fn an_island_and_its_late_hits_put_the_dangerous_lookout_first() {
    let (playground, port) = with_a_port();
    let inland = playground.cli_of(1);
    import_namesakes(&playground, "first", 30);
    let armed = create(&inland, "Tobias Wrenfeld", ARMED);
    playground.caught_up();
    authorise(&port);
    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the port is cut off", |status| status["connected"] == false);
    // Enough that each of the two records groups has more matches than the 100 that a late-hit answer shows.
    import_namesakes(&playground, "second", 260);
    let missed = create(&inland, "Tobias Wrenfeld", ARMED);
    assert_eq!(assert_referred(&port, &armed)["as_of"]["mode"], "island");

    assert!(end_the_drill(&inland)["nodes"][0]["late_hits"].as_u64() >= Some(261));
    assert_shortened(&port.json(&["island", "late-hits"])["answers"][0], &missed, 100);
}
