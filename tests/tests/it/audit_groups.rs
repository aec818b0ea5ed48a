//! A region gets its own audit log while it serves. Readers find events in either log, and no lane stops when one log
//! is lost (decision 64).

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::v1;
use portcullis_tests::{Cli, Context, Playground, client_as, metric, query_named, wait_for};
use serde_json::{Value, json};

use crate::placement::load;
use crate::primary::{create_lookout, each, inspect, queries, text};

const SOON: Duration = Duration::from_secs(60);

/// Adds nodes of the region `west` as learners.
pub fn with_west(playground: &Playground, nodes: &[u64]) {
    for node in nodes {
        let address = playground.add_node(*node, &["--region", "west"]);
        playground.cli().run(&["cluster", "add-node", &node.to_string(), &address, "--learner"]).ok();
        playground.wait_ready(*node);
    }
}

pub fn add(cli: &Cli, group: &str, region: &str) -> Value {
    cli.json(&["placement", "add-audit-group", group, "--region", region])
}

/// The audit group named in an answer, an event or a verification result, without any year suffix.
fn log_of(answer: &Value) -> &str {
    model::audit::shard::split(answer["group"].as_str().unwrap_or("audit-0")).0
}

/// Waits until a node logs its answers in this audit group, and returns such an answer.
pub fn answers_into(playground: &Playground, node: u64, group: &str) -> Value {
    wait_for(&format!("node {node} gives its events to {group}"), SOON, || {
        let answer = playground.cli_of(node).json(&["screen", "--name", "Nobody Atall"]);
        (log_of(&answer["audit"]) == group).then_some(answer)
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_region_gets_its_log_under_load_and_readers_see_both_logs_as_one() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let (cli, auditor, privacy) =
        (playground.cli(), playground.cli_as("auditor"), playground.cli_as("privacy-officer"));
    with_west(&playground, &[4, 5]);
    let adding = ["placement", "add-audit-group"];
    cli.run(&[&adding[..], &["audit-1", "--region", "wset"]].concat()).fails(2, &["available regions: local, west"]);
    cli.run(&[&adding[..], &["audit-2", "--region", "west"]].concat()).fails(7, &["the next group is audit-1"]);
    cli.run(&[&adding[..], &["audit-0", "--region", "west"]].concat()).fails(2, &["audit-1 to audit-15"]);
    let plan = cli.json(&[&adding[..], &["audit-1", "--region", "west", "--dry-run"]].concat());
    assert_eq!((&plan["voters"], &plan["abroad"]), (&json!([1, 4, 5]), &json!([1])));
    assert_eq!(log_of(&auditor.json(&["audit", "verify"])), "audit-0", "only that log is verified");

    let load = tokio::spawn(load(playground.client_of(4), &OVER));
    assert_eq!(add(&cli, "audit-1", "west")["key"], plan["key"]);
    answers_into(&playground, 4, "audit-1");
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
    assert_eq!(add(&cli, "audit-1", "west")["voters"], plan["voters"], "repeating the command changes nothing");

    // One officer works in both regions by turns.
    let id = create_lookout(&cli, &["--name", "Ottilie Vandermolen"]);
    privacy.run(&["disclosure", "scope", "--everybody", "true"]).ok();
    playground.caught_up();
    let (mut inspected, mut viewed) = (Vec::new(), Vec::new());
    for (node, name) in [1, 4, 4, 1, 4].into_iter().zip(["Ann Lee", "Bo Ekman", "Cy Otero", "Di Marsh", "Ed Quist"]) {
        inspected.push(inspect(&playground.cli_of(node), &["--name", name]));
        viewed.push(playground.cli_of(node).json(&["lookout", "get", &id])["audit"].clone());
    }
    let audit_refs: Vec<Value> = inspected.iter().map(|answer| answer["audit"].clone()).collect();
    let logs = ["audit-0", "audit-1", "audit-1", "audit-0", "audit-1"];
    assert_eq!(audit_refs.iter().map(log_of).collect::<Vec<_>>(), logs);

    // The history of queries, page by page and newest first.
    let (mut paged, mut token) = (Vec::new(), String::new());
    while paged.len() <= inspected.len() {
        let page = cli.json(&["query", "list", "--lane", "4", "--page-size", "2", "--page-token", &token]);
        paged.extend(page["queries"].as_array().unwrap().clone());
        let Some(next) = page["next_page_token"].as_str() else { break };
        token = next.to_string();
    }
    paged.reverse();
    assert_eq!(each(&paged, "encounter"), each(&inspected, "encounter"));
    assert_eq!(queries(&cli, &[]).len(), inspected.len(), "they are also found without a search term");
    let found = cli.json(&["find", "--name", "Cy Otero", "--freshness", "linearizable"]);
    assert_eq!(each(found["found"].as_array().unwrap(), "id"), [text(&inspected[2], "encounter")]);

    // The accounting of disclosures, page by page and oldest first.
    let context = Context::read(&playground.path("data/context-privacy-officer.json"));
    let purpose = text(&context.value, "purpose");
    let client = client_as("privacy-officer", purpose, context.endpoints(), context.files(), SOON);
    let (mut message, mut entered) =
        (v1::ListDisclosuresRequest { record: id, limit: 2, ..Default::default() }, vec![]);
    while entered.len() <= viewed.len() {
        let page = client.list_disclosures(message.clone()).await.unwrap();
        entered.extend(page.entries.into_iter().map(|entry| entry.receipt));
        let Some(next) = page.next else { break };
        (message.from, message.from_added) = (Some(next), page.next_added);
    }
    assert_eq!(entered, each(&viewed, "receipt"));
    let without_group_cursors =
        client.list_disclosures(v1::ListDisclosuresRequest { from_added: Vec::new(), ..message }).await;
    assert!(without_group_cursors.unwrap_err().to_string().contains("several audit groups"));

    // The `fishing` rule is set to flag queries for four subjects. Neither log alone has that many, so the one finding
    // shows that both logs are read together.
    let [rules, position] = ["rules.json", "position"].map(|name| playground.text_path(name));
    std::fs::write(&rules, r#"{"fishing": {"minutes": 1440, "at_the_lane": 4}}"#).unwrap();
    let fishing = ["audit", "findings", "--rules", &rules, "--rule", "fishing", "--resume", &position];
    let findings = |more: &[&str]| auditor.run(&[&fishing[..], more].concat()).ok().lines();
    let first = findings(&[]);
    assert_eq!(each(&first, "user"), ["officer"]);
    assert_eq!(findings(&[]), [json!(null); 0]);

    // An auditor need not know the groups.
    let events = auditor.run(&["audit", "search", "--kind", "inspect"]).ok().lines();
    assert_eq!(
        (each(&events, "receipt"), events.iter().map(log_of).collect()),
        (each(&audit_refs, "receipt"), logs.to_vec())
    );
    assert_eq!(auditor.json(&["audit", "activity", "officer"])["kinds"]["inspect"], 5);
    let newest = auditor.run(&["audit", "tail", "--limit", "1000"]).ok().lines();
    assert!(each(&newest, "recorded_at").is_sorted());
    assert!(each(&audit_refs, "receipt").iter().all(|receipt| each(&newest, "receipt").contains(receipt)));
    let (receipt, out) = (text(&audit_refs[1], "receipt"), playground.text_path("out"));
    assert_eq!(auditor.json(&["audit", "tail", "--receipt", receipt]), events[1]);
    assert_eq!(auditor.json(&["audit", "shown", "--receipt", receipt])["compared"], "same");
    let verified = auditor.run(&["audit", "verify"]).ok().lines();
    assert_eq!(verified.iter().map(log_of).collect::<Vec<_>>(), ["audit-0", "audit-1"]);
    assert!(verified.iter().all(|log| log["signed"]["witnesses"][0].is_string()), "{verified:?}");
    auditor.json(&["audit", "prove", "--receipt", receipt, "--out", &out]);
    // Commands that work on one log do not pick one silently.
    for command in [&["export", "--out", &out][..], &["shown", "--index", "0"], &["search", "--from", "0"]] {
        auditor.run(&[&["audit"], command].concat()).fails(2, &["--group", "audit-0, audit-1"]);
    }

    // Receipts are checked against the log that they name, online and in an export.
    let of_west = playground.text_path("data/context-node-4.json.receipts");
    let checked = auditor.json(&["audit", "verify", "--receipts", &of_west]);
    assert_eq!((&checked["missing"], &checked["elsewhere"]), (&json!([]), &json!(0)), "{checked}");
    let export = playground.text_path("export");
    auditor.json(&["audit", "export", "--group", "audit-1", "--out", &export]);
    let offline = Cli::new().json(&["audit", "verify", "--dir", &export, "--receipts", &of_west]);
    assert!(offline["standing"].as_u64() >= Some(6) && offline["missing"] == json!([]), "{offline}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn lanes_and_writes_continue_while_audit_groups_are_lost_and_readers_are_told_which() {
    static OVER: AtomicBool = AtomicBool::new(false);
    let playground = Playground::start();
    let (cli, auditor) = (playground.cli_of(1), playground.cli_as("auditor"));
    with_west(&playground, &[4, 5, 6]);
    assert_eq!(add(&cli, "audit-1", "west")["voters"], json!([4, 5, 6]));
    assert_eq!(add(&cli, "audit-2", "local")["voters"], json!([1, 2, 3]));
    // Move the voters of `audit-0` to the west too. Every group but it and `audit-1` has at most one voter there.
    let placed = cli.json(&["placement", "apply", "--audit-region", "west"]);
    for group in placed["groups"].as_array().unwrap() {
        let west = group["voters"].as_array().unwrap().iter().filter(|voter| voter.as_u64() > Some(3)).count();
        let wanted = if ["audit-0", "audit-1"].contains(&text(group, "group")) { 3..=3 } else { 0..=1 };
        assert!(wanted.contains(&west), "{group}");
    }
    answers_into(&playground, 4, "audit-1");
    let before = inspect(&playground.cli_of(4), &["--name", "Ann Lee"]);
    playground.caught_up();

    let load = tokio::spawn(load(playground.client_of(4), &OVER));
    [5, 6].into_iter().for_each(|node| playground.kill(node));
    // This query starts before the node notices the loss.
    let under_way = playground.client_of(4).screen(query_named("Ann Lee", "local")).await.unwrap();
    assert_eq!(
        under_way.audit.map(|audit| (audit.group, audit.released_by)),
        Some(("audit-2".into(), "quorum".into()))
    );
    let meanwhile = inspect(&playground.cli_of(4), &["--name", "Bo Ekman"]);
    let id = create_lookout(&cli, &["--name", "Ottilie Vandermolen"]);
    assert!(metric(&playground.http(4, "/metrics").1, "portcullis_audit_diverted_total", &[]).unwrap() > 0.0);
    // Wait beyond the time for which a node stays ready without a group that it needs.
    wait_for("the copy is old", SOON, || {
        let metrics = playground.http(4, "/metrics").1;
        metric(&metrics, "portcullis_group_copy_age_seconds", &["group=\"audit-1\""]).filter(|age| *age > 6.0)
    });
    assert_eq!([1, 4].map(|node| playground.http(node, "/readyz").0), [200; 2]);
    let history = cli.run(&["query", "list"]).ok().says(&["audit-0, audit-1 may be missing"]).json();
    assert_eq!(history["behind"], json!(["audit-0", "audit-1"]));
    let all = [meanwhile, before];
    assert_eq!(each(history["queries"].as_array().unwrap(), "encounter"), each(&all, "encounter"));
    playground.cli_as("privacy-officer").run(&["disclosure", "list"]).fails(1, &["may be missing"]);
    assert_eq!(auditor.json(&["audit", "search", "--group", "audit-2", "--kind", "inspect"])["group"], "audit-2");

    [5, 6].into_iter().for_each(|node| playground.restart(node));
    answers_into(&playground, 4, "audit-1");
    OVER.store(true, Ordering::Relaxed);
    let (done, failed) = load.await.unwrap();
    assert!(done > 0 && failed.is_empty(), "of {done}: {failed:?}");
    wait_for("the event of the change has come", SOON, || {
        auditor.run(&["audit", "search", "--record", &id, "--kind", "create"]).lines().pop()
    });
    assert_eq!(auditor.run(&["audit", "verify"]).ok().lines().len(), 3);
}
