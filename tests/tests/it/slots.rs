//! A group is added and given slots while the cluster serves. All data about a record survives its move.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use portcullis_tests::{Cli, Playground, a_year_from_now, wait_for};
use serde_json::{Value, json};

use crate::placement::load;

const LISTED_NAME: &str = "Ottilie Vandermolen";
const SOON: Duration = Duration::from_secs(120);

fn counts(status: &Value) -> Vec<u64> {
    status["groups"].as_array().unwrap().iter().map(|group| group["count"].as_u64().unwrap()).collect()
}

fn id_of(changed: &Value) -> String {
    changed["id"].as_str().unwrap().to_string()
}

pub fn create(cli: &Cli, name: &str, more: &[&str]) -> String {
    id_of(
        &cli.json(
            &[&["lookout", "create", "--name", name, "--action", "refer", "--reason", "warrant 17"], more].concat(),
        ),
    )
}

/// The file of a generated list with this number of people.
pub fn list(playground: &Playground, people: &str) -> String {
    let out = playground.text_path(&format!("list-{people}"));
    playground.cli().run(&["generate", "lists", "--people", people, "--seed", "1", "--out", &out]).ok();
    format!("{out}/list.csv")
}

/// Imports such a list.
pub fn import(playground: &Playground, people: &str) -> Value {
    playground.cli().json(&["import", "--format", "csv", "--source", "wanted", &list(playground, people)])
}

pub fn listed(cli: &Cli) -> Vec<String> {
    cli.run(&["lookout", "list", "--all"]).ok().lines().iter().map(id_of).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn all_slots_go_to_a_new_group_under_load_with_all_that_is_known_of_their_records() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let cli = playground.cli();
    let imported = import(&playground, "300")["created"].as_u64().unwrap();
    let request = playground.client().new_request_id().to_string();
    let fixed_request_flags = ["--document", "P7654321", "--request-id", &request];
    let (lookout_id, friend) =
        (create(&cli, LISTED_NAME, &fixed_request_flags), create(&cli, "Casimir Oyelaran-Thwaite", &[]));
    cli.json(&["link", "add", &lookout_id, &friend, "--kind", "associate", "--evidence", "seen together"]);
    let (innocent, expires) = (["--name", LISTED_NAME, "--document", "L9988777"], a_year_from_now());
    let why = ["--reason", "another woman", "--expires", &expires];
    let waiting = cli.json(&[&["override", "record", &lookout_id], &innocent[..], &why].concat());
    playground.cli_as("supervisor").json(&["override", "approve", &lookout_id, waiting["id"].as_str().unwrap()]);
    let screen = |query: &[&str]| cli.json(&[&["screen", "--freshness", "linearizable"], query].concat());
    let known = || {
        let links = cli.json(&["link", "show", &lookout_id]);
        [screen(&innocent)["hits"].clone(), screen(&["--document", "P7654321"])["hits"].clone(), links["nodes"].clone()]
    };
    let (before, all, answered) = (known(), listed(&cli), screen(&["--name", LISTED_NAME]));
    assert!(before[0][0]["overridden"].is_object() && before[2].as_array().unwrap().len() == 2, "{before:?}");

    cli.run(&["slots", "move", "--to", "records-2"]).fails(7, &["not a records group of this cluster"]);
    cli.run(&["slots", "add-group", "records-3"]).fails(7, &["the next group is records-2"]);
    cli.run(&["slots", "move", "--to", "records-1", "--slots", "5-1024"]).fails(2, &["slots"]);
    let load = tokio::spawn(load(playground.client(), &OVER));
    assert_eq!(counts(&cli.json(&["slots", "add-group", "records-2"])), [512, 512, 0]);
    let planned = cli.json(&["slots", "move", "--to", "records-2", "--dry-run"]);
    assert_eq!((&planned["last"]["count"], counts(&planned)), (&json!(341), vec![512, 512, 0]));
    let moved = cli.json(&["slots", "move", "--to", "records-2", "--slots", "0-1023", "--rate", "20000"]);
    assert_eq!((&moved["last"]["state"], counts(&moved)), (&json!("done"), vec![0, 0, 1024]));
    assert_eq!(moved["hot"][0]["group"], "records-2");
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");

    // Restart all nodes, so that the answers below come from the new group's disks and from reopened indexes.
    (1..=3).for_each(|node| playground.kill(node));
    (1..=3).for_each(|node| playground.restart(node));
    (1..=3).for_each(|node| playground.wait_ready(node));
    assert_eq!(known(), before);
    assert_eq!(
        create(&cli, LISTED_NAME, &fixed_request_flags),
        lookout_id,
        "a request that is sent again is remembered"
    );
    let now = listed(&cli);
    assert_eq!(now.len(), all.len() + done, "no write is lost, and none is made twice");
    assert_eq!(now.iter().filter(|id| all.contains(id)).collect::<Vec<_>>(), all.iter().collect::<Vec<_>>());
    let shown = cli.json(&["audit", "shown", "--receipt", answered["audit"]["receipt"].as_str().unwrap()]);
    assert_eq!(shown["compared"], "same", "an answer from before the move is rebuilt: {shown}");
    cli.run(&["import", "--format", "csv", "--source", "wanted", &list(&playground, "200")]).fails(7, &["import-held"]);
    cli.json(&["source", "approve", "wanted"]);
    let shorter = import(&playground, "200");
    let [unchanged, updated, removed] = ["unchanged", "updated", "removed"].map(|it| shorter[it].as_u64().unwrap());
    assert!(removed > 0 && unchanged + updated + removed == imported, "the import state has moved too: {shorter}");
    assert_eq!(cli.json(&["audit", "verify"])["ok"], true);
}

#[test]
fn a_move_goes_on_when_its_mover_dies_is_stopped_half_way_and_undone_and_a_new_node_has_the_new_group() {
    let playground = Playground::start();
    import(&playground, "600");
    let leader = playground.leader_of("directory");
    let cli = playground.cli_of(leader % 3 + 1);
    let all = listed(&cli);
    let first_page = cli.json(&["lookout", "list", "--page-size", "250"]);
    cli.json(&["slots", "add-group", "records-2"]);
    cli.json(&["slots", "move", "--to", "records-2", "--slots", "0-1023", "--rate", "30", "--wait", "0"]);
    let moved_beyond = |count: u64| {
        wait_for("more slots have moved", SOON, || {
            cli.json(&["slots", "status"])["last"]["moved"].as_u64().filter(|moved| *moved > count)
        })
    };
    let some = moved_beyond(0);
    cli.run(&["slots", "move", "--to", "records-0"]).fails(7, &["another move is under way"]);
    playground.kill(leader);
    moved_beyond(some);
    let stopped = cli.json(&["slots", "stop"]);
    let slots_in_new_group = counts(&stopped)[2];
    assert!(stopped["last"]["state"] == "stopped" && (1..1024).contains(&slots_in_new_group), "{stopped}");
    let token = first_page["next_page_token"].as_str().unwrap();
    let rest = cli.run(&["lookout", "list", "--all", "--page-token", token]).ok().lines();
    assert_eq!(rest.iter().map(id_of).collect::<Vec<_>>(), all[250..], "the page token survives the move");

    playground.restart(leader);
    playground.wait_ready(leader);
    let address = playground.add_node(4, &[]);
    cli.json(&["placement", "apply", "--add", &address]);
    let slots = stopped["groups"][2]["slots"].as_str().unwrap();
    let undone = cli.json(&["slots", "move", "--to", "records-0", "--slots", slots, "--rate", "20000"]);
    assert_eq!((counts(&undone)[2], counts(&undone).iter().sum::<u64>()), (0, 1024));
    playground.wait_ready(4);
    let answers: BTreeSet<Vec<String>> = (1..=4).map(|node| listed(&playground.cli_of(node))).collect();
    assert_eq!(answers, [all].into());
}
