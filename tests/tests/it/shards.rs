//! Real nodes hold only their share of the groups, and any of them answers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::v1;
use portcullis_tests::{Playground, PlaygroundOptions, query_named, wait_for, wanted};
use serde_json::{Value, json};

/// Waits until node 1 reports these shares.
fn expect_shares(playground: &Playground, percent: &[u64]) -> Vec<Value> {
    wait_for(&format!("the shares are {percent:?}"), Duration::from_secs(30), || {
        let nodes = playground.cli_of(1).json(&["cluster", "shares"])["nodes"].as_array()?.clone();
        nodes.iter().filter_map(|node| node["percent"].as_u64()).eq(percent.iter().copied()).then_some(nodes)
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn six_nodes_hold_half_of_the_groups_each_and_all_find_a_lookout() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 6, records_groups: 6, ..Default::default() });
    assert!(expect_shares(&playground, &[50; 6]).iter().all(|node| node["replica_bytes"].as_u64() > Some(0)));
    let status = playground.cli_of(1).json(&["cluster", "status"]);
    let groups = &status["groups"].as_array().unwrap()[1..];
    assert!(groups.len() == 8 && status["shares"]["partial"] == true, "{status}");
    assert!(groups.iter().all(|it| it["voters"].as_array().unwrap().len() == 3 && it["learners"] == json!([])));

    let name = "Tancred Ishiguro-Bell";
    let request = v1::CreateLookoutRequest { lookout: Some(wanted(name, "T0000001")), ..Default::default() };
    let created = playground.client().create_lookout(request).await.unwrap();
    for node in 1..=6 {
        let found = playground.client_of(node).screen(query_named(name, "linearizable")).await.unwrap();
        assert!(!found.partial && found.hits.iter().any(|hit| hit.id == created.id), "node {node}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_cluster_doubles_and_is_drained_again_without_a_failed_call() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let (cli, load) = (playground.cli_of(1), tokio::spawn(crate::placement::load(playground.client(), &OVER)));
    let flags = |id| if id == 7 { vec!["--port", "2404"] } else { Vec::new() };
    let new = [4, 5, 6, 7].map(|id| format!("--add={id}={}", playground.add_node(id, &flags(id))));
    let grow: Vec<&str> = ["cluster", "rebalance"].into_iter().chain(new.iter().map(String::as_str)).collect();
    assert_eq!(cli.json(&[grow.as_slice(), &["--dry-run"]].concat())["state"], "planned");
    expect_shares(&playground, &[100; 3]);
    assert_eq!(cli.json(&grow)["state"], "reached");
    assert_eq!(expect_shares(&playground, &[50, 50, 50, 50, 50, 50, 0])[6]["replicas"], json!([]));
    cli.json(&["cluster", "rebalance", "--drain=4", "--drain=5", "--drain=6", "--drain=7"]);
    expect_shares(&playground, &[100; 3]);
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
}
