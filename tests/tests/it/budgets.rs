//! Quotas of distinct records between real processes (T02). Bots with one or several accounts query all nodes at once
//! for everything, and see only what their quotas allow. An officer is still answered, and the incident is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use client::{Client, v1};
use portcullis_tests::{Context, Playground, PlaygroundOptions, client_as, generate_lists, metric, wait_for};
use serde_json::{Value, json};

use crate::disclosure::{account, context};

const SOON: Duration = Duration::from_secs(30);
const LISTED: usize = 400;
/// The most hits in one answer.
const LIMIT: u32 = 7;

fn put_budgets(playground: &Playground, budgets: Value) {
    let path = playground.path("budgets.json");
    std::fs::write(&path, budgets.to_string()).unwrap();
    let policy_officer = playground.cli_as("policy-officer");
    policy_officer.run(&["policy", "budgets", "--set", &path.to_string_lossy()]).ok();
    // The other nodes learn of it within two seconds, or stop authorising requests.
    wait_for("every node has the budgets", SOON, || {
        let versions = (1..=3).map(|node| {
            let endpoints = json!([playground.node(node).grpc]);
            let node_context = Context::read(&playground.path("data/context-policy-officer.json")).with(
                "node",
                "endpoints",
                endpoints,
            );
            portcullis_tests::Cli::with_context(&node_context.path).json(&["policy", "budgets"])["version"].as_u64()
        });
        versions.min().flatten().filter(|version| *version > 0)
    });
}

/// Starts a cluster with production rate limits and imports a list. Also returns the list's first 100 names.
fn with_a_list() -> (Playground, Vec<String>) {
    let playground = Playground::start_with(PlaygroundOptions { rate_factor: Some(1), ..Default::default() });
    let lists = generate_lists(&playground.path("lists"), LISTED, 7);
    playground.cli().run(&["import", "--format", "csv", &lists.file("list.csv")]).ok();
    playground.caught_up();
    // Read the names from the file, since listing records would count against a quota too.
    let rows = lists.lines("list.ndjson").into_iter().map(|row| serde_json::from_str::<Value>(&row).unwrap());
    let names: Vec<String> = rows.filter_map(|row| Some(row["name"].as_str()?.to_string())).take(100).collect();
    assert_eq!(names.len(), 100);
    (playground, names)
}

/// A client for subject queries at one node.
fn subject_query_client(playground: &Playground, user: &str, node: u64) -> Client {
    let files = Context::read(&playground.path(&format!("data/context-{user}.json"))).files();
    client_as(user, "desk", vec![playground.node(node).grpc], files, Duration::from_secs(10))
}

/// A query for anything that slightly resembles a name.
fn fuzzy_query(name: &str) -> v1::ScreenRequest {
    v1::ScreenRequest { name: name.into(), threshold: Some(0.05), limit: LIMIT, ..Default::default() }
}

/// What a bot saw, and how often it was refused, by code.
type Harvest = (BTreeSet<String>, BTreeMap<String, u32>);

/// Asks for names one after the other through one node.
async fn harvest(client: Client, names: Vec<String>) -> Harvest {
    let (mut seen, mut refused) = Harvest::default();
    for name in names {
        match client.screen(fuzzy_query(&name)).await {
            Ok(answer) => seen.extend(answer.hits.into_iter().map(|hit| hit.id)),
            Err(error) => *refused.entry(error.code).or_default() += 1,
        }
    }
    (seen, refused)
}

/// Runs [`harvest`] for each user at each node concurrently, dividing the names among them, and merges the results.
async fn harvest_all(playground: &Playground, users: &[&str], names: &[String]) -> Harvest {
    let bots = users.iter().flat_map(|user| (1..=3).map(move |node| (*user, node)));
    let bots: Vec<_> = bots.map(|(user, node)| subject_query_client(playground, user, node)).collect();
    let each = names.len().div_ceil(bots.len());
    let running =
        bots.into_iter().zip(names.chunks(each)).map(|(bot, names)| tokio::spawn(harvest(bot, names.to_vec())));
    let (mut all, mut refused) = Harvest::default();
    for bot in running.collect::<Vec<_>>() {
        let (seen, codes) = bot.await.unwrap();
        all.extend(seen);
        codes.into_iter().for_each(|(code, times)| *refused.entry(code).or_default() += times);
    }
    (all, refused)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn t02_bots_with_one_and_with_several_accounts_harvest_their_budget_through_all_nodes_and_an_officer_is_answered()
{
    let (playground, names) = with_a_list();
    let bots = ["bot-1", "bot-2", "bot-3", "bot-4"];
    tokio::task::block_in_place(|| {
        for bot in bots {
            account(&playground, bot, "CBP", "general", "control-officer");
            playground.cli_as("control-officer").run(&["user", "grant", bot, "--function", "subject-query"]).ok();
            context(&playground, bot, "CBP");
        }
        put_budgets(&playground, json!({"desk": 30, "agency": 80, "sparing": 10}));
    });

    let began = Instant::now();
    let (seen, refused) = harvest_all(&playground, &bots[..1], &names).await;
    println!("one account saw {} of {LISTED} records, and was refused: {refused:?}", seen.len());
    assert!((20..=30).contains(&seen.len()), "{}", seen.len());
    assert!(refused.contains_key("budget-spent"), "{refused:?}");
    let reported = || {
        let found = playground.cli_as("auditor").run(&["audit", "search", "--kind", "budget-spent"]).ok().lines();
        found.into_iter().find(|event| event["user"] == "bot-1")
    };
    let alarm = tokio::task::block_in_place(|| wait_for("the incident is reported", SOON, reported));
    portcullis_tests::measured("quota-alarm", began.elapsed());
    assert_eq!(alarm["code"], "budget-spent", "{alarm}");
    let spent: f64 = (1..=3).map(|node| spent_at(&playground, node)).sum();
    assert!(spent >= 1.0, "a metric alarms as well");

    // Further bots have their own quotas and share the agency's. An officer doing normal work is still answered.
    let officer = subject_query_client(&playground, "supervisor", 2);
    let officer_queries = async {
        for name in &names[..3] {
            let query = v1::ScreenRequest { name: name.clone(), limit: 1, ..Default::default() };
            officer.screen(query).await.expect("an honest officer is answered");
        }
    };
    let (harvested, ()) = tokio::join!(harvest_all(&playground, &bots[1..], &names), officer_queries);
    let (others, refused) = harvested;
    println!("three more saw {}, and were refused: {refused:?}", others.len());
    let all = seen.union(&others).count();
    assert!(all <= 80 + bots.len() * 10, "{all} records");
    assert!(!refused.is_empty());
}

/// How many quotas a node's answers have exhausted.
fn spent_at(playground: &Playground, node: u64) -> f64 {
    let (_, text) = playground.http(node, "/metrics");
    metric(&text, "portcullis_budgets_spent_total", &[]).unwrap_or(0.0)
}

#[test]
fn t02_a_batch_beyond_the_quota_is_slowed_and_never_aborted() {
    let (playground, names) = with_a_list();
    put_budgets(&playground, json!({"vetting": 5}));
    let rows: String = names[..15].iter().map(|name| format!("\"{name}\"\n")).collect();
    let (path, out) = (playground.text_path("travellers.csv"), playground.text_path("answers.ndjson"));
    std::fs::write(&path, format!("name\n{rows}")).unwrap();
    let began = Instant::now();
    let summary = playground.cli().json(&["batch", "--in", &path, "--out", &out, "--limit", "1", "--concurrency", "1"]);
    assert_eq!((&summary["rows"], &summary["errors"]), (&15.into(), &0.into()), "{summary}");
    println!("15 rows with a budget of 5 records took {:?}", began.elapsed());
    // Beyond the quota, each node allows two records a second, with a burst of two.
    assert!(began.elapsed() > Duration::from_secs(1), "{:?}", began.elapsed());
}
