//! A cluster grows into three regions and replaces a dead node while it serves.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::v1;
use portcullis_tests::{Playground, client_of, query_named, wait_for, wanted};
use serde_json::{Value, json};

fn of_groups(placement: &Value, field: &str) -> Vec<Value> {
    placement["groups"].as_array().unwrap().iter().map(|group| group[field].clone()).collect()
}

/// Creates a lookout and screens for it, repeatedly until `over` is set. Returns the number of rounds and the failures.
pub async fn load(client: client::Client, over: &AtomicBool) -> (usize, Vec<String>) {
    let (mut done, mut failed) = (0, Vec::new());
    while !over.load(Ordering::Relaxed) {
        done += 1;
        let document = format!("T{done:07}");
        let lookout = Some(wanted("Tancred Ishiguro-Bell", &document));
        let created = client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() }).await;
        let found = client.screen(v1::ScreenRequest { document, ..query_named("", "linearizable") }).await;
        match (created, found) {
            (Ok(created), Ok(found)) if found.hits.iter().any(|hit| hit.id == created.id) => {}
            other => failed.push(format!("{other:?}")),
        }
    }
    (done, failed)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn voters_spread_over_new_regions_and_a_dead_one_is_replaced_without_a_failed_call() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let cli = playground.cli();
    let (west, east) = (playground.add_node(4, &["--region", "west"]), playground.add_node(5, &["--region", "east"]));
    let plan = cli.json(&["placement", "plan", "--add", &west, "--add", &east]);
    assert_eq!(plan["steps"][0], json!({ "group": "directory", "step": format!("add node 4 at {west} as a learner") }));
    assert_eq!(of_groups(&playground.cli_of(1).json(&["placement", "status"]), "voters"), vec![json!([1, 2, 3]); 4]);
    cli.run(&["placement", "plan", "--voters", "5"])
        .fails(2, &["5 voters are required, but only 3 nodes are reachable"]);

    let load = tokio::spawn(load(playground.client(), &OVER));
    let spread = cli.json(&["placement", "apply", "--add", &west, "--add", &east]);
    assert_eq!(of_groups(&spread, "voters"), of_groups(&plan, "wanted"));
    for voters in of_groups(&spread, "voters") {
        assert_eq!(voters.as_array().unwrap()[1..], [json!(4), json!(5)], "one in each region");
    }

    let new = playground.add_node(6, &["--region", "east"]);
    playground.kill(5);
    let replaced = playground.cli_of(1).json(&["placement", "replace", "5", "--with", &new]);
    let nodes: Vec<&Value> = replaced["nodes"].as_array().unwrap().iter().map(|node| &node["node"]).collect();
    assert_eq!(nodes, [1, 2, 3, 4, 6].map(Value::from).iter().collect::<Vec<_>>());
    assert!(of_groups(&replaced, "voters").iter().all(|voters| voters[2] == 6), "{replaced}");
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
    assert_eq!(cli.json(&["placement", "plan"])["steps"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn all_nodes_are_replaced_at_once_by_an_operator_who_knows_only_the_old_ones() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let new = [4, 5, 6].map(|id| playground.add_node(id, &[]));
    let load = tokio::spawn(load(playground.client(), &OVER));
    let mut apply = vec!["placement", "apply", "--wait", "120", "--remove", "1", "--remove", "2", "--remove", "3"];
    apply.extend(new.iter().flat_map(|address| ["--add", address]));
    let reached = playground.cli_of(1).json(&apply);
    assert_eq!(of_groups(&reached, "voters"), vec![json!([4, 5, 6]); 4]);
    assert_eq!(of_groups(&reached, "learners"), vec![json!([]); 4]);
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_node_in_no_audit_group_yet_redirects_callers_and_reports_its_status() {
    let playground = Playground::start();
    let joining = playground.add_node(4, &[]);
    let screen_via = async |endpoints| {
        let client = client_of(endpoints, playground.context().files(), Duration::from_secs(10));
        client.screen(query_named("Tancred Ishiguro-Bell", "linearizable")).await
    };
    // Enough endpoints that the deadline would pass before the member's turn if each held the call for a whole attempt.
    screen_via([vec![joining.clone(); 30], vec![playground.node(1).grpc]].concat()).await.unwrap();
    let refused = screen_via(vec![joining]).await.unwrap_err();
    assert!(refused.code == "audit-unavailable" && refused.text.contains("has not joined all groups"), "{refused:?}");
    assert_eq!(playground.group_at(4, "audit-0")["role"], "learner");
}

#[test]
fn a_placement_is_reached_though_the_node_that_takes_its_steps_dies() {
    let playground = Playground::start();
    let (fourth, fifth) = (playground.add_node(4, &[]), playground.add_node(5, &[]));
    let leader = playground.leader_of("directory");
    let other = playground.cli_of(leader % 3 + 1);
    let applied =
        other.json(&["placement", "apply", "--voters", "5", "--add", &fourth, "--add", &fifth, "--wait", "0"]);
    playground.kill(leader);
    let reached = wait_for("the others go on", Duration::from_secs(90), || {
        Some(other.json(&["placement", "status"])).filter(|now| now["state"] == "reached")
    });
    assert_eq!((&reached["id"], of_groups(&reached, "voters")), (&applied["id"], vec![json!([1, 2, 3, 4, 5]); 4]));
}
