//! A port with two nodes keeps its lanes through the loss of its link and then of one node, and every decision arrives
//! once.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, wait_for};
use serde_json::{Value, json};

use crate::islands::{authorise, status_when};

/// The node that fails, and the one that remains.
const NODES: [u64; 2] = [4, 5];
const SOON: Duration = Duration::from_secs(60);

/// The arguments that name a traveller.
fn traveller<'a>(name: &'a str, document: &'a str) -> [&'a str; 10] {
    ["--name", name, "--dob", "1980-02-03", "--nationality", "NOR", "--document", document, "--document-country", "NOR"]
}

fn inspect(node: &Cli, who: &[&str]) -> Value {
    let answer = node.json(&[&["primary", "inspect", "--lane", "1"], who].concat());
    assert_eq!(answer["as_of"]["mode"], "island", "{answer}");
    answer
}

fn decide(node: &Cli, inspected: &Value, who: &[&str], decision: &[&str]) -> Value {
    let answer =
        node.json(&[&["primary", "dispose", inspected["encounter"].as_str().unwrap()], who, decision].concat());
    assert_eq!(answer["pending"], true, "{answer}");
    answer
}

/// Runs the outage. `add` is the command that adds the port's nodes.
fn lose_the_link_and_then_a_node(add: [&str; 2]) {
    let playground = Playground::start();
    let core = playground.cli_of(1);
    let [one, other] = NODES.map(|node| playground.add_node(node, &["--port", "2404"]));
    core.json(&[add[0], add[1], "--add", &one, "--add", &other]);
    NODES.into_iter().for_each(|node| playground.wait_ready(node));
    let [failing, remaining] = NODES.map(|node| playground.cli_of(node));
    for node in [&failing, &remaining] {
        status_when(node, "the node could be an island", |status| status["spools"] == "ready");
        authorise(node);
    }
    let context = playground.path("data/context-port-2404.json");
    let lanes = Cli::with_context(&context);
    core.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    for node in [&failing, &remaining] {
        status_when(node, "the node is cut off", |status| status["connected"] == false);
    }

    // Either node records the decision on the other's inspection, and a retry gets the same records.
    let (visitor, admit) = (traveller("Mia Solano", "Q1234567"), ["--lane", "1", "--disposition", "admitted"]);
    let (visit, admit) = (inspect(&failing, &visitor), [&admit[..], &["--class", "B2"]].concat());
    let first = decide(&remaining, &visit, &visitor, &admit);
    let retry = [&admit[..], &["--request-id", first["request_id"].as_str().unwrap()]].concat();
    assert_eq!(decide(&failing, &visit, &visitor, &retry), first);

    let (refused, referred) = (traveller("Rune Halvard", "P7654321"), traveller("Ann Lee", "R2345678"));
    let (refusal, referral) = (inspect(&failing, &refused), inspect(&failing, &referred));
    decide(&failing, &refusal, &refused, &["--lane", "1", "--disposition", "refused"]);
    decide(&failing, &referral, &referred, &["--lane", "1", "--disposition", "referred"]);

    playground.kill(NODES[0]);
    assert_eq!(inspect(&lanes, &refused)["verdict"]["reasons"], json!(["recent-refusal"]));
    assert_eq!(lanes.json(&["primary", "referrals"])["referrals"].as_array().unwrap().len(), 1);
    let mut as_text = playground.command("portcullis");
    as_text.arg("--context").arg(&context).args(["primary", "inspect", "--lane", "1", "--name", "Leo Solano"]);
    let text = String::from_utf8(as_text.output().unwrap().stdout).unwrap();
    assert!(text.contains("Refusals and referrals on unreachable nodes are not checked"), "{text}");
    decide(&lanes, &referral, &referred, &["--lane", "secondary", "--disposition", "admitted", "--class", "B2"]);

    // The remaining node delivers the lost node's decisions.
    core.json(&["drill", "stop"]);
    status_when(&remaining, "its events are uploaded", |it| it["connected"] == true && it["spooled"] == 0);
    wait_for("the status names the lost node", SOON, || {
        core.run(&["status"]).stdout.contains("Keep the spool devices").then_some(())
    });
    let each_is_stored_once = || {
        status_when(&core, "all is delivered and rescreened", |it| {
            let episodes = it["episodes"].as_array().unwrap();
            it["decisions_undelivered"] == 0
                && !episodes.is_empty()
                && episodes.iter().all(|it| it["judged"] == it["answers"])
        });
        wait_for("every decision is stored once, and the referral is decided", SOON, || {
            let stored = [&visit, &refusal, &referral].map(|inspected| {
                let listed = core.json(&["crossing", "list", "--encounter", inspected["encounter"].as_str().unwrap()]);
                listed["crossings"].as_array().unwrap().len()
            });
            (stored == [1, 1, 2] && core.json(&["primary", "referrals"])["referrals"] == json!([])).then_some(())
        });
    };
    each_is_stored_once();

    playground.restart(NODES[0]);
    status_when(&failing, "its events are uploaded", |it| it["connected"] == true && it["spooled"] == 0);
    each_is_stored_once();
    assert_eq!(core.json(&["island", "late-hits"])["answers"], json!([]));
    assert_eq!(core.json(&["audit", "verify"])["ok"], true);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn two_port_nodes_with_full_replicas_keep_their_lanes_without_the_link_and_one_node() {
    lose_the_link_and_then_a_node(["placement", "apply"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn two_port_nodes_of_a_sharded_cluster_keep_their_lanes_without_the_link_and_one_node() {
    lose_the_link_and_then_a_node(["cluster", "rebalance"]);
}
