//! Real nodes repair and split without an operator.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use client::{Client, Completeness, v1};
use portcullis_tests::{Cli, Playground, PlaygroundOptions, wanted};
use serde_json::{Value, json};

use crate::slots::{import, listed};

const WAIT_MAX: Duration = Duration::from_secs(180);

/// Waits until the output of a command satisfies a condition.
fn expect(cli: &Cli, command: &[&str], holds: impl Fn(&Value) -> bool) {
    let begun = Instant::now();
    loop {
        let now = cli.json(command);
        if holds(&now) {
            return;
        }
        assert!(begun.elapsed() < WAIT_MAX, "{now}\n{}", cli.json(&["placement", "repair", "status"]));
        std::thread::sleep(Duration::from_millis(300));
    }
}

/// Creates lookouts and inspects their holders until told to stop. Returns the acknowledged ids, and what went wrong.
async fn work(client: Client, over: &AtomicBool) -> (Vec<String>, Vec<String>) {
    let (mut created, mut wrong, mut number) = (Vec::new(), Vec::new(), 0);
    while !over.load(Ordering::Relaxed) {
        number += 1;
        let (name, document) = ("Tancred Ishiguro-Bell", format!("T{number:07}"));
        let request = v1::CreateLookoutRequest { lookout: Some(wanted(name, &document)), ..Default::default() };
        match client.create_lookout(request).await {
            Ok(change) => created.push(change.id),
            Err(error) => wrong.push(format!("write {number}: {error:?}")),
        }
        let traveller = v1::Traveller { name: "Ann Lee".into(), ..Default::default() };
        let request = v1::InspectRequest { lane: "4".into(), travellers: vec![traveller], ..Default::default() };
        match client.inspect(request).await {
            Ok(answer) if Completeness::of(&answer) != Completeness::Incomplete => {}
            other => wrong.push(format!("inspection {number}: {other:?}")),
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    (created, wrong)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn two_of_five_nodes_die_for_good_and_no_inspection_fails_and_no_record_is_lost() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let env = vec![("PORTCULLIS_REPAIR_AFTER_SECONDS", "5")];
    let playground = Playground::start_with(PlaygroundOptions { nodes: 5, env, ..Default::default() });
    import(&playground, "200");
    let (imported, load) = (listed(&playground.cli()), tokio::spawn(work(playground.client(), &OVER)));

    let mut dead = Vec::new();
    for group in ["directory", "records-0"] {
        let node = playground.leader_of(group);
        playground.kill(node);
        dead.push(node);
        dead.sort_unstable();
        let cli = playground.cli_of((1..=5).find(|node| !dead.contains(node)).unwrap());
        expect(&cli, &["placement", "repair", "status"], |now| now["dead"] == json!(dead));
        let is_whole = |group: &Value| {
            let voters = group["voters"].as_array().unwrap();
            voters.len() == 3 && dead.iter().all(|node| !voters.contains(&json!(node)))
        };
        expect(&cli, &["placement", "status"], |now| {
            now["state"] == "reached" && now["groups"].as_array().unwrap().iter().all(is_whole)
        });
    }
    OVER.store(true, Ordering::Relaxed);
    let (created, wrong) = load.await.unwrap();
    assert!(!created.is_empty() && wrong.is_empty(), "of {}: {wrong:?}", created.len());
    let stored = BTreeSet::from_iter(listed(&playground.cli()));
    assert_eq!(imported.iter().chain(&created).find(|id| !stored.contains(*id)), None);

    let (auditor, mut from, mut audited) = (playground.auditor(), 0, String::new());
    loop {
        let request = v1::ReadAuditRequest { from: Some(from), limit: 1_000, ..Default::default() };
        let page = auditor.read_audit(request).await.unwrap();
        from += page.events.len() as u64;
        audited += &format!("{:?}", page.events);
        if from + 1 >= page.size {
            break;
        }
    }
    assert!(["declare-dead", "rebuild"].iter().all(|action| audited.contains(action)), "repair was not audited");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_large_group_splits_and_an_admitted_node_takes_a_share() {
    let env = vec![("PORTCULLIS_REPAIR_AFTER_SECONDS", "5"), ("PORTCULLIS_SPLIT_ABOVE_MIB", "1")];
    let playground = Playground::start_with(PlaygroundOptions { records_groups: 1, env, ..Default::default() });
    let cli = playground.cli();
    import(&playground, "10000");
    let before = BTreeSet::from_iter(listed(&cli));
    cli.json(&["cluster", "rebalance"]);
    expect(&cli, &["slots", "status"], |now| now["groups"].as_array().unwrap().len() > 1);
    assert_eq!(cli.json(&["placement", "repair", "pause"])["state"], "paused");
    expect(&cli, &["slots", "status"], |now| now["last"]["state"] == "done");

    cli.json(&["cluster", "add-node", "4", &playground.add_node(4, &[])]);
    let resumed = cli.json(&["placement", "repair", "resume"]);
    assert!(!resumed["waits"].to_string().contains("paused"), "{resumed}");
    expect(&cli, &["cluster", "shares"], |now| now["nodes"][3]["percent"].as_u64() > Some(0));
    cli.json(&["placement", "repair", "pause"]);
    assert_eq!(BTreeSet::from_iter(listed(&cli)), before);
}
