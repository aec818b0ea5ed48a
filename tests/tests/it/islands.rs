//! A port with its own node keeps answering while it is cut off, and uploads its events when it reconnects.

use std::process::Command;
use std::time::{Duration, Instant};

use client::v1;
use portcullis_tests::{Cli, Playground, a_year_from_now, client_of, copy_dir, query_named, wait_for, workspace_root};
use serde_json::{Value, json};

use crate::inspector::blocks;

const PORT: u64 = 4;
const KNOWN: &str = "Ottilie Vandermolen";
const MISSED: &str = "Casimir Oyelaran-Thwaite";
const GONE: &str = "Perpetua Lindqvist";
const SOON: Duration = Duration::from_secs(60);

fn create(cli: &Cli, name: &str) -> String {
    let created = cli.json(&["lookout", "create", "--name", name, "--action", "refer", "--reason", "warrant 17"]);
    created["id"].as_str().unwrap().to_string()
}

/// Starts three voters and a port node. The port has a lookout on `KNOWN`, and is ready to work as an island: cut off
/// from the cluster, with its audit events in local spools. Also returns the port's command line.
pub fn with_a_port() -> (Playground, Cli) {
    let playground = Playground::start();
    let cli = playground.cli();
    let address = playground.add_node(PORT, &["--port", "2404"]);
    cli.json(&["placement", "apply", "--add", &address]);
    create(&cli, KNOWN);
    playground.wait_ready(PORT);
    playground.caught_up();
    let port = Cli::with_context(&playground.path("data/context-port-2404.json"));
    status_when(&port, "the port could be an island", |status| status["spools"] == "ready");
    (playground, port)
}

pub fn status_when(cli: &Cli, what: &str, condition: impl Fn(&Value) -> bool) -> Value {
    wait_for(what, SOON, || {
        let ran = cli.run(&["island", "status"]);
        (ran.code == Some(0)).then(|| ran.json()).filter(&condition)
    })
}

pub fn authorise(port: &Cli) {
    port.json(&["island", "authorise", "--hours", "2"]);
    status_when(port, "the port has heard of it", |status| status["authorisations"][0]["port"] == "2404");
}

fn screen_name(cli: &Cli, name: &str) -> Value {
    cli.json(&["screen", "--name", name])
}

/// Ends the drill, and returns its report once everything is uploaded and rechecked.
pub fn end_the_drill(inland: &Cli) -> Value {
    inland.json(&["drill", "stop"]);
    wait_for("all is handed over and judged", SOON, || {
        let ran = inland.run(&["drill", "report"]);
        (ran.code == Some(0)).then(|| ran.json())
    })
}

#[test]
fn t30_a_port_in_a_drill_answers_primary_offline_and_gets_its_late_hits_on_return() {
    let (playground, port) = with_a_port();
    let inland = playground.cli_of(1);
    inland.run(&["drill", "start", "--port", "2404", "--for", "10m"]).fails(7, &["not authorised"]);
    inland.run(&["drill", "start", "--region", "local", "--for", "10m"]).fails(7, &["would have no quorum"]);
    authorise(&port);
    let whole = screen_name(&port, KNOWN);
    assert_eq!((&whole["as_of"]["mode"], &whole["hits"][0]["reason"]), (&json!("connected"), &json!("warrant 17")));

    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the port is cut off", |status| status["connected"] == false);
    let (missed, gone) = (create(&inland, MISSED), create(&inland, GONE));
    let known = screen_name(&port, KNOWN);
    assert_eq!((&known["as_of"]["mode"], &known["audit"]["released_by"]), (&json!("island"), &json!("spool")));
    assert_eq!((&known["hits"][0]["action"], &known["hits"][0]["reason"]), (&json!("refer"), &json!("")), "{known}");
    let passed = port.json(&["primary", "inspect", "--lane", "7", "--name", MISSED]);
    assert_eq!((&passed["advice"], &passed["as_of"]["mode"]), (&json!("go"), &json!("island")));
    assert_eq!(screen_name(&port, GONE)["hits"], json!([]));
    inland.json(&["lookout", "off-primary", &gone]);
    // A client that also reaches a connected node prefers it to the island.
    assert_eq!(screen_name(&playground.cli(), MISSED)["hits"][0]["id"], json!(missed));

    status_when(&port, "its copy is too old to decide on", |status| status["copy_age_ms"].as_u64() > Some(2_500));
    let hurried = playground.context().with("hurried", "endpoints", json!([playground.node(PORT).grpc]));
    let hurried = Cli::with_context(&hurried.with("hurried", "deadline_ms", json!(1_000)).path);
    for other in [&["lookout", "show", &missed][..], &["lookout", "list"], &["find", "--name", KNOWN]] {
        let ran = hurried.run(other);
        assert_eq!((ran.code, ran.stdout.as_str()), (Some(4), ""), "{other:?} is unavailable: {}", ran.stderr);
    }
    inland.run(&["cluster", "remove-node", "4"]).fails(7, &["in its spools"]);
    assert_eq!(inland.run(&["drill", "report"]).code, Some(1), "nothing is handed over yet");

    let report = end_the_drill(&inland);
    let node = &report["nodes"][0];
    assert!(node["answers"].as_u64() >= Some(3) && node["late_hits"].as_u64() >= Some(2), "{report}");
    assert_eq!((&node["closed_by"], &node["incidents"]), (&json!("connected"), &json!(0)));
    let late = port.json(&["island", "late-hits"]);
    let late_hit_on =
        |id: &str| late["answers"].as_array().unwrap().iter().rfind(|it| it["hits"][0]["id"] == id).cloned();
    let at_the_lane = late_hit_on(&missed).expect("the lookout that the lane had missed");
    assert_eq!((&at_the_lane["encounter"], &at_the_lane["lane"]), (&passed["encounter"], &json!("7")));
    assert_eq!(at_the_lane["hits"][0]["asked"], MISSED);
    assert!(late_hit_on(&gone).is_some(), "a lookout withdrawn during the drill is a late hit too: {late}");
    let notices = inland.json(&["notice", "list"]);
    assert!(
        notices["notices"].as_array().unwrap().iter().any(|it| it["kind"] == "late-hit" && it["record"] == *missed)
    );

    // Every receipt that the port's officers kept has its event in the log.
    assert_eq!(port.json(&["audit", "verify", "--receipts"])["ok"], true);
    let shown = inland.json(&["audit", "shown", "--receipt", known["audit"]["receipt"].as_str().unwrap()]);
    assert_eq!(shown["compared"], "same", "{shown}");
    assert_eq!(inland.json(&["audit", "verify"])["ok"], true);
    // The Python script that the documentation gives to outside auditors uses none of our code. It must accept the
    // receipts too.
    let page = std::fs::read_to_string(workspace_root().join("docs/security/audit-script.md")).unwrap();
    let script = blocks(&page).into_iter().find(|block| block.info == "python").unwrap().text;
    inland.json(&["audit", "export", "--out", &playground.text_path("log")]);
    let files = ["log", "data/context-port-2404.json.receipts", "data/audit.policy"].map(|it| playground.path(it));
    let ran = Command::new("python3").args(["-c", &script, "receipts"]).args(files).arg("0").output().unwrap();
    let output = String::from_utf8_lossy(&ran.stdout);
    assert!(ran.status.success() && output.contains("and 0 are of another log or time"), "{output} {ran:?}");
}

/// Both nodes serve port 2404, since the playground's users may work at no other port.
#[test]
#[ignore = "long: scripts/test --full"]
fn in_the_drill_of_a_region_each_of_its_nodes_answers_alone_and_has_its_late_hit() {
    let playground = Playground::start();
    let inland = playground.cli_of(1);
    let west = [(4, MISSED), (5, GONE)];
    let [one, other] = west.map(|(node, _)| playground.add_node(node, &["--region", "west", "--port", "2404"]));
    inland.json(&["placement", "apply", "--add", &one, "--add", &other]);
    let known = create(&inland, KNOWN);
    west.iter().for_each(|(node, _)| playground.wait_ready(*node));
    playground.caught_up();
    let lanes = west.map(|(node, name)| (playground.cli_of(node), name));
    for (lane, _) in &lanes {
        status_when(lane, "the node could be an island", |status| status["spools"] == "ready");
        authorise(lane);
    }

    inland.json(&["drill", "start", "--region", "west", "--for", "10m"]);
    for (lane, _) in &lanes {
        status_when(lane, "the node is cut off", |status| status["connected"] == false);
    }
    let missed = west.map(|(_, name)| create(&inland, name));
    for (lane, name) in &lanes {
        let found = screen_name(lane, KNOWN);
        assert_eq!((&found["as_of"]["mode"], &found["hits"][0]["id"]), (&json!("island"), &json!(known)));
        assert_eq!(screen_name(lane, name)["hits"], json!([]));
    }
    assert_eq!(screen_name(&inland, MISSED)["as_of"]["mode"], "connected", "the rest goes on");

    let report = end_the_drill(&inland);
    let counts = [0, 1].map(|node| ["late_hits", "incidents"].map(|count| &report["nodes"][node][count]));
    assert_eq!(json!(counts), json!([[1, 0], [1, 0]]), "{report}");
    let late = inland.json(&["island", "late-hits"]);
    for missed in missed {
        assert!([0, 1].iter().any(|answer| late["answers"][answer]["hits"][0]["id"] == missed), "{late}");
    }
    for (lane, _) in &lanes {
        assert_eq!(lane.json(&["audit", "verify", "--receipts"])["ok"], true);
    }
}

/// If the spooled chain of audit events is truncated on both spool devices, it has no gap that the cluster could see.
/// Only the caller's receipt reveals the loss.
#[test]
#[ignore = "long: scripts/test --full"]
fn t30_an_answer_that_was_cut_off_both_spools_is_named_by_its_receipt() {
    let (playground, port) = with_a_port();
    authorise(&port);
    (1..=3).for_each(|node| playground.kill(node));
    let receipt_of = |name| screen_name(&port, name)["audit"]["receipt"].clone();
    let spools =
        ["a", "b"].map(|device| (playground.path(&format!("data/spool-{PORT}{device}")), playground.path(device)));
    let preserved_receipt = receipt_of(KNOWN);
    playground.kill(PORT);
    spools.iter().for_each(|(spool, copy)| copy_dir(spool, copy));
    playground.restart(PORT);
    status_when(&port, "the port runs again", |status| status["connected"] == false && status["spools"] == "ready");
    let lost_receipt = receipt_of(MISSED);
    playground.kill(PORT);
    for (spool, copy) in &spools {
        std::fs::remove_dir_all(spool).unwrap();
        copy_dir(copy, spool);
    }

    (1..=PORT).for_each(|node| playground.restart(node));
    status_when(&port, "all is handed over", |status| status["connected"] == true && status["spooled"] == 0);
    playground.caught_up();
    assert_eq!(
        playground.cli_of(1).json(&["audit", "shown", "--receipt", preserved_receipt.as_str().unwrap()])["compared"],
        "same"
    );
    let checked = port.run(&["audit", "verify", "--receipts"]).fails(1, &["no event"]).json();
    let missing: Vec<&Value> = checked["missing"].as_array().unwrap().iter().map(|it| &it["receipt"]).collect();
    assert_eq!(missing, [&lost_receipt], "{checked}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_document_reported_and_an_override_ended_meanwhile_are_late_hits_and_the_audit_finds_answers_by_their_own_time() {
    let (playground, port) = with_a_port();
    let inland = playground.cli_of(1);
    let lookout = create(&inland, MISSED);
    let innocent = ["--name", MISSED, "--document", "L9988777"];
    let expires = a_year_from_now();
    let why = ["--reason", "another man", "--expires", &expires];
    let recorded_override = inland.json(&[&["override", "record", &lookout], &innocent[..], &why].concat());
    playground.cli_as("supervisor").json(&["override", "approve", &lookout, recorded_override["id"].as_str().unwrap()]);
    let passport = inland.json(&["document", "add", "--number", "P1234567", "--country", "SWE", "--name", GONE]);
    authorise(&port);
    playground.caught_up();
    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the port is cut off", |status| status["connected"] == false);
    inland.json(&["override", "end", &lookout, recorded_override["id"].as_str().unwrap()]);
    inland.json(&["document", "status", passport["id"].as_str().unwrap(), "stolen"]);
    for who in [&innocent[..], &["--name", GONE, "--document", "P1234567", "--document-country", "SWE"]] {
        let passed = port.json(&[&["primary", "inspect", "--lane", "7"], who].concat());
        assert_eq!((&passed["advice"], &passed["as_of"]["mode"]), (&json!("go"), &json!("island")), "{passed}");
    }

    inland.json(&["drill", "stop"]);
    wait_for("all is handed over and judged", SOON, || {
        (inland.run(&["drill", "report"]).code == Some(0)).then_some(())
    });
    let late = port.json(&["island", "late-hits"]);
    assert_eq!(late["answers"][0]["documents"], json!([{ "asked": GONE, "state": "stolen" }]), "{late}");
    assert_eq!(late["answers"][1]["hits"][0]["id"], json!(lookout), "{late}");

    let search = |more: &[&str]| inland.run(&[&["audit", "search", "--kind", "inspect"], more].concat()).ok().lines();
    let both = search(&[]);
    let between = both[1]["at"].as_str().unwrap();
    assert_eq!([search(&["--until", between]), search(&["--since", between])], [[both[0].clone()], [both[1].clone()]]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_removed_while_offline_still_uploads_its_events_and_then_closes() {
    let (playground, port) = with_a_port();
    authorise(&port);
    (1..=3).for_each(|node| playground.kill(node));
    let receipt = screen_name(&port, KNOWN)["audit"]["receipt"].as_str().unwrap().to_string();
    playground.kill(PORT);
    (1..=3).for_each(|node| playground.restart(node));
    (1..=3).for_each(|node| playground.wait_ready(node));
    let inland = playground.cli_of(1);
    inland.json(&["cluster", "remove-node", "4"]);
    playground.restart(PORT);
    status_when(&port, "it has closed with empty spools", |it| it["spools"] == "removed" && it["spooled"] == 0);
    assert_eq!(inland.json(&["audit", "shown", "--receipt", &receipt])["compared"], "same");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn a_port_answers_through_the_death_of_all_other_nodes_and_its_own_restart_and_loses_no_event() {
    let (playground, port) = with_a_port();
    authorise(&port);
    let lane = client_of(vec![playground.node(PORT).grpc], playground.context().files(), Duration::from_secs(10));
    let (mut receipts, mut longest) = (Vec::new(), Duration::ZERO);
    let mut screen_known = async || {
        let begun = Instant::now();
        let answer = lane.screen(query_named(KNOWN, "local")).await.unwrap();
        longest = longest.max(begun.elapsed());
        assert!(answer.hits.len() == 1 && !answer.partial, "{answer:?}");
        receipts.push(answer.audit.unwrap().receipt);
        answer.as_of.unwrap()
    };
    assert_eq!(screen_known().await.mode, "connected");
    (1..=3).for_each(|node| playground.kill(node));
    for _ in 0..20 {
        assert_eq!(screen_known().await.mode, "island");
    }
    // The restart loses the port's sessions, so the lane client logs on again with its certificate.
    playground.kill(PORT);
    playground.restart(PORT);
    status_when(&port, "the port runs again", |status| status["connected"] == false && status["spools"] == "ready");
    let again = screen_known().await;
    assert!(again.mode == "island" && again.age_seconds >= 1, "{again:?}");
    port.json(&["logout"]);
    assert_eq!(screen_name(&port, KNOWN)["as_of"]["mode"], "island");
    println!("the longest wait for an answer: {longest:?}");

    (1..=3).for_each(|node| playground.restart(node));
    status_when(&port, "all is handed over", |status| status["connected"] == true && status["spooled"] == 0);
    let auditor = playground.auditor();
    for receipt in receipts {
        let shown = auditor.shown(v1::ShownRequest { receipt: receipt.clone(), ..Default::default() }).await.unwrap();
        assert_eq!(shown.event.unwrap().receipt, receipt);
    }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_whose_authorisation_was_withdrawn_answers_nothing_alone_and_says_why() {
    let (playground, port) = with_a_port();
    authorise(&port);
    playground.cli_as("officer").run(&["island", "authorise"]).fails(7, &["R11 FUNC"]);
    screen_name(&port, KNOWN);
    port.json(&["island", "withdraw"]);
    status_when(&port, "the port has heard of it", |status| status["authorisations"] == json!([]));
    (1..=3).for_each(|node| playground.kill(node));
    status_when(&port, "its copy is too old to decide on", |status| status["copy_age_ms"].as_u64() > Some(2_500));
    let ran = port.run(&["screen", "--name", KNOWN]).says(&["island is closed", "no supervisor has authorised it"]);
    assert!(ran.code != Some(0) && ran.stdout.is_empty());
}
