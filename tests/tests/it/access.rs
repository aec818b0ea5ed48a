//! Access control between real processes: permissions, visibility, error messages, and how fast revocations take
//! effect.

use std::time::{Duration, Instant};

use model::base::time::Clock;
use portcullis_tests::{
    Cli, Context, Playground, Ran, SystemClock, client_as, days_from_now, metric, query_named, wait_for,
};
use serde_json::{Value, json};

const SOON: Duration = Duration::from_secs(20);

/// A user who queries one node only, for a given purpose.
fn at_node(playground: &Playground, user: &str, node: u64, purpose: &str) -> Cli {
    let context = Context::read(&playground.path(&format!("data/context-{user}.json")));
    let context =
        context.with(&format!("{user}-{purpose}-{node}"), "endpoints", Value::from(vec![playground.node(node).grpc]));
    Cli::with_context(&context.with(&format!("{user}-{purpose}-{node}"), "purpose", json!(purpose)).path)
}

fn created(cli: &Cli, arguments: &[&str]) -> String {
    let answer = cli.json(&[&["lookout", "create", "--reason", "for access", "--action", "refer"], arguments].concat());
    answer["id"].as_str().unwrap().to_string()
}

fn events_with(playground: &Playground, code: &str) -> Vec<Value> {
    let events = playground.cli_as("auditor").run(&["audit", "tail", "--limit", "60"]).ok().lines();
    events.into_iter().filter(|event| event["code"] == code).collect()
}

#[test]
fn r15_r18_one_query_gives_two_users_different_answers_and_the_lane_gets_the_action() {
    let playground = Playground::start();
    let supervisor = playground.cli_as("supervisor");
    let id = created(&supervisor, &["--name", "Ambrose Fennimore", "--level", "4", "--label", "U:auditor"]);
    let shared = created(&supervisor, &["--name", "Ambrose Fenimore", "--level", "3"]);
    let query = ["screen", "--name", "Ambrose Fennimore", "--freshness", "linearizable"];
    let ids = |answer: Value| -> Vec<String> {
        answer["hits"].as_array().unwrap().iter().map(|hit| hit["id"].as_str().unwrap().to_string()).collect()
    };
    // In a subject query, each user sees only their visible records, with no hint that there are more.
    let supervisor_ids = ids(at_node(&playground, "supervisor", 1, "secondary").json(&query));
    assert_eq!(supervisor_ids, [id.clone(), shared.clone()]);
    let officer_ids = ids(at_node(&playground, "officer", 2, "secondary").json(&query));
    assert_eq!(officer_ids, [shared]);
    // A lane sees only the action and the subject's identity.
    let lane = at_node(&playground, "officer", 3, "primary").json(&query);
    let hit = lane["hits"].as_array().unwrap().iter().find(|hit| hit["id"] == id.as_str()).expect("on primary").clone();
    assert_eq!((&hit["name"], &hit["action"]), (&json!("Ambrose Fennimore"), &json!("refer")));
    assert!(!hit.to_string().contains("for access"), "{hit}");
    // Fetched by id, the hidden record looks like a missing one, also in the plaintext part of the audit event. The
    // auditor is on the record's access label, and so can read why the request was denied.
    let officer = playground.cli_as("officer");
    let hidden = officer.run(&["lookout", "get", &id]);
    let missing = id.replace(&id[..8], "00000000");
    let not_found = officer.run(&["lookout", "get", &missing]);
    assert_eq!((hidden.code, &hidden.stderr, hidden.stdout.as_str()), (Some(3), &not_found.stderr, ""));
    supervisor.run(&["lookout", "get", &id]).ok();
    let refused = events_with(&playground, "no-record-available");
    let text = |id: &str| {
        let of = |event: &&Value| event["user"] == "officer" && event["terms"].to_string().contains(id);
        refused.iter().find(of).unwrap_or_else(|| panic!("{id}: {refused:?}"))["text"].as_str().unwrap()
    };
    assert_eq!(text(&missing), "no record available");
    assert!(text(&id).ends_with("L4 (R18)"), "{refused:?}");
}

/// Answers are held until the next tick, a multiple of 25 ms after the request. Otherwise the response time would
/// reveal the work spent on hidden records. A query without a name has no window to take the tick's place.
#[test]
fn t03_a_subject_query_is_answered_at_a_tick() {
    let playground = Playground::start();
    let desk = at_node(&playground, "officer", 2, "secondary");
    for number in ["C01X00T47", "Z7", "C01X00T47"] {
        desk.json(&["screen", "--document", number]);
    }
    let (_, text) = playground.http(2, "/metrics");
    let sample = |name: &str, labels: &str| metric(&text, name, &[labels]).unwrap_or_else(|| panic!("{name}: {text}"));
    assert_eq!(sample("portcullis_call_seconds_count", "call=\"screen\""), 3.0);
    assert_eq!(
        sample("portcullis_call_seconds_bucket", "call=\"screen\",le=\"0.025\""),
        0.0,
        "no answer is quicker than one 25 ms tick"
    );
}

/// Such a caller's hits are searched among hidden records, whatever the name.
#[test]
fn t03_a_caller_who_sees_a_restricted_lookout_is_answered_at_a_tick() {
    let playground = Playground::start();
    let desk = at_node(&playground, "officer", 2, "secondary");
    let id = created(&playground.cli_as("supervisor"), &["--name", "Ambrose Fennimore", "--level", "3"]);
    let sample = |name: &str, labels: &[&str]| metric(&playground.http(2, "/metrics").1, name, labels);
    let within_a_tick = || sample("portcullis_call_seconds_bucket", &["call=\"screen\",le=\"0.025\""]).unwrap();
    desk.json(&["screen", "--name", "Ambrose Fennimore", "--freshness", "linearizable"]);
    wait_for("the lookout is indexed", SOON, || sample("portcullis_index_lag_entries", &[]).filter(|lag| *lag == 0.0));
    let before = within_a_tick();
    for _ in 0..3 {
        assert_eq!(desk.json(&["screen", "--name", "Ambrose Fennimore"])["hits"][0]["id"], id.as_str());
        desk.json(&["screen", "--name", "Nobody Inparticular"]);
    }
    assert_eq!(within_a_tick(), before);
}

/// If a deadline shorter than the 25 ms tick released the answer early, it would reveal when the work was done.
#[tokio::test(flavor = "multi_thread")]
async fn t03_no_subject_query_is_answered_before_the_first_tick_however_short_its_deadline() {
    let playground = Playground::start();
    let (endpoint, files) = (vec![playground.node(2).grpc], playground.context().files());
    let desk = |deadline| client_as("officer", "secondary", endpoint.clone(), files.clone(), deadline);
    // Without a name, the query has no window to take the tick's place.
    let mut query = query_named("", "local");
    query.document = "C01X00T47".into();
    desk(SOON).screen(query.clone()).await.unwrap();
    // This client reuses the session that the query above began. Its first query must still connect, so it tries many
    // times.
    let hurried = desk(Duration::from_millis(22));
    for _ in 0..40 {
        let begun = std::time::Instant::now();
        let answer = hurried.screen(query.clone()).await;
        // On a busy machine the caller's timer fires late, so it may still be waiting at the tick.
        assert!(answer.is_err() || begun.elapsed() >= Duration::from_millis(25), "answered within 25 ms");
    }
}

#[test]
fn r09_r11_r14_users_are_limited_to_their_duties_and_denials_name_the_rule() {
    let playground = Playground::start();
    let refuses = |ran: Ran, code: &str| ran.fails(7, &[code]);
    refuses(playground.cli_as("officer").run(&["audit", "tail"]), "R11 FUNC");
    refuses(playground.cli_as("auditor").run(&["screen", "--name", "Nobody Inparticular"]), "R09 DUTY");
    refuses(playground.cli_as("administrator").run(&["lookout", "list"]), "R09 DUTY");
    // At a station other than the user's own, no session can start, and an existing one is not valid.
    let elsewhere = playground.context().with("elsewhere", "port", json!("9999"));
    refuses(Cli::with_context(&elsewhere.path).run(&["screen", "--name", "Nobody Inparticular"]), "R14 STATION");
    for code in ["FUNC", "DUTY", "STATION"] {
        assert!(!events_with(&playground, code).is_empty(), "{code} is audited");
    }
}

#[test]
fn r08_a_request_needs_a_session_and_a_session_needs_the_banner() {
    let playground = Playground::start();
    let without = playground.context().with("without", "acknowledges", json!(null));
    let without = Cli::with_context(&without.with("without", "identities", json!([])).path);
    let handle = || std::fs::read_dir(playground.path("data/sessions")).into_iter().flatten().flatten();
    let officers = handle().filter(|entry| entry.file_name().to_string_lossy().starts_with("officer"));
    officers.for_each(|entry| std::fs::remove_file(entry.path()).unwrap());
    let screen = ["screen", "--name", "Nobody Inparticular"];
    without.run(&screen).fails(7, &["session-needed", "portcullis login"]);
    without.run(&["login", "--acknowledge", &"0".repeat(64)]).fails(2, &["does not match the current banner"]);
    let shown = without.run(&["login", "--acknowledge", "x"]).stderr;
    let digest = shown.split("current banner, ").nth(1).and_then(|rest| rest.split(';').next()).unwrap().to_string();
    without.run(&["login"]).fails(2, &["cannot prompt to acknowledge the banner", &digest]);
    without.run(&["login", "--acknowledge", &digest]).ok();
    without.run(&screen).ok();
    assert_eq!(without.json(&["whoami"])["user"], "officer");
    without.run(&["logout"]).ok();
    without.run(&screen).fails(7, &["session-needed"]);
    let begun = playground.cli_as("auditor").run(&["audit", "tail", "--limit", "60"]).ok().lines();
    let begun: Vec<_> = begun.iter().filter(|event| event["kind"] == "log-on" && event["user"] == "officer").collect();
    assert!(begun.iter().any(|event| event.to_string().contains(&digest)), "the banner's digest is audited: {begun:?}");
}

#[test]
fn t10_a_stolen_handle_fails_with_another_certificate_and_after_its_session_ends() {
    let playground = Playground::start();
    let (officer, supervisor) = (playground.cli_as("officer"), playground.cli_as("supervisor"));
    officer.run(&["whoami"]).ok();
    supervisor.run(&["whoami"]).ok();
    let file = |user: &str| {
        let entries = std::fs::read_dir(playground.path("data/sessions")).unwrap().flatten();
        let mut named = entries.map(|entry| entry.path()).filter(|path| path.extension().is_none());
        named.find(|path| path.file_name().unwrap().to_string_lossy().starts_with(user)).unwrap()
    };
    let stolen = std::fs::read_to_string(file("officer")).unwrap();
    // With another user's certificate the handle gives no session: the command starts that user's own, or asks for one.
    std::fs::write(file("supervisor"), &stolen).unwrap();
    let thief = Context::read(&playground.path("data/context-supervisor.json"));
    let thief = Cli::with_context(&thief.with("thief", "acknowledges", json!(null)).path);
    thief.run(&["screen", "--name", "Nobody Inparticular"]).fails(7, &["session-needed"]);
    // Once an authorised user ends it, no node accepts it.
    playground.cli_as("auditor").run(&["session", "end", "officer"]).ok();
    for node in 1..=3 {
        let node_context = playground.context().with("kept", "acknowledges", json!(null));
        let node_context = node_context.with("kept", "identities", json!([]));
        let node_context = node_context.with("kept", "endpoints", json!([playground.node(node).grpc]));
        std::fs::write(file("officer"), &stolen).unwrap();
        Cli::with_context(&node_context.path).run(&["screen", "--name", "Nobody"]).fails(7, &["session-needed"]);
    }
}

#[test]
fn r23_t13_a_suspension_applies_on_every_node_and_takes_two_people_to_lift() {
    let playground = Playground::start();
    let screen_at =
        |node| at_node(&playground, "officer", node, "primary").run(&["screen", "--name", "Nobody Inparticular"]);
    (1..=3).for_each(|node| drop(screen_at(node).ok()));
    playground.cli_as("control-officer").run(&["suspend", "officer", "--cause", "sco"]).ok();
    let suspended = Instant::now();
    for node in 1..=3 {
        wait_for("a suspended officer is refused", SOON, || (screen_at(node).code == Some(7)).then_some(()));
    }
    portcullis_tests::measured("suspension", suspended.elapsed());
    screen_at(1).fails(7, &["R23 SUSPEND"]);
    playground.cli_as("control-officer").run(&["user", "reinstate", "officer"]).ok();
    screen_at(2).fails(7, &["R23 SUSPEND"]);
    playground.cli_as("supervisor").run(&["user", "reinstate", "officer"]).ok();
    for node in 1..=3 {
        wait_for("a reinstated officer is answered", SOON, || (screen_at(node).code == Some(0)).then_some(()));
    }
}

#[test]
fn r23_repeated_forbidden_requests_on_any_nodes_suspend_the_account() {
    let playground = Playground::start();
    for node in 1..=3 {
        let ran = at_node(&playground, "privacy-officer", node, "primary").run(&["screen", "--name", "Somebody"]);
        ran.fails(7, &["R11 FUNC"]);
    }
    let privacy_officer = playground.cli_as("privacy-officer");
    wait_for("the third attempt suspends", SOON, || {
        privacy_officer.run(&["whoami"]).stderr.contains("SUSPEND").then_some(())
    });
    let account = playground.cli_as("supervisor").json(&["user", "show", "privacy-officer"]);
    assert_eq!(account["state"], "suspended", "{account}");
    wait_for("it is in the user's activity report", SOON, || {
        let activity = playground.cli_as("auditor").json(&["audit", "activity", "privacy-officer"]);
        (activity["kinds"]["suspend"] == 1).then_some(())
    });
}

#[test]
fn r12_t18_a_transaction_opens_a_function_until_it_is_closed() {
    let playground = Playground::start();
    let supervisor = playground.cli_as("supervisor");
    // The supervisor lacks list-import, but may use it for an assignment.
    let list = playground.path("list.csv");
    std::fs::write(&list, "ref,name\n1,Bartholomew Quill\n").unwrap();
    let import = ["import", "--format", "csv", &*list.to_string_lossy()].map(str::to_string);
    let import: Vec<&str> = import.iter().map(String::as_str).collect();
    supervisor.run(&import).fails(7, &["R11 FUNC"]);
    let hour = |hours: u64| SystemClock.now().after(hours * 3_600_000).rfc3339_seconds();
    let window = [hour(0), hour(2)];
    let grant = [
        "user",
        "open-transaction",
        "supervisor",
        "--function",
        "list-import",
        "--from",
        &window[0],
        "--to",
        &window[1],
    ];
    playground.cli_as("control-officer").run(&grant).fails(7, &["second-person"]);
    playground.cli_as("control-officer-2").run(&["approve", "--all", "--yes"]).ok();
    wait_for("the assignment opens it", SOON, || (supervisor.run(&import).code == Some(0)).then_some(()));
    let imports = ["audit", "search", "--user", "supervisor", "--kind", "import", "--verdict", "changed"];
    let imports = playground.cli_as("auditor").run(&imports).ok().lines();
    let by = window.join("/");
    assert!(!imports.is_empty() && imports.iter().all(|event| event["transaction"] == by.as_str()), "{imports:?}");
    let close = [
        "user",
        "close-transaction",
        "supervisor",
        "--function",
        "list-import",
        "--from",
        &window[0],
        "--to",
        &window[1],
    ];
    playground.cli_as("control-officer").run(&close).ok();
    wait_for("its end closes it", SOON, || supervisor.run(&import).stderr.contains("R11 FUNC").then_some(()));
}

#[test]
fn the_bootstrap_runs_once_and_needs_the_secret() {
    let playground = Playground::start();
    let founders = playground.path("founders.json");
    let file = json!({"agency": {"id": "CBP", "name": "x", "national_control_officers": []}, "roles": [], "founders": [
        {"user": "intruder", "category": "supervisor", "stations": ["2404"], "datasets": ["tecs"], "investigation": "bi",
         "investigation_completed": days_from_now(-2), "course_passed": days_from_now(-2)}]});
    std::fs::write(&founders, file.to_string()).unwrap();
    let hold = |secret: &str| {
        let (secret, founders) = (playground.text_path(secret), founders.to_string_lossy().into_owned());
        playground.cli().run(&["founding", "hold", "--secret", &secret, "--founders", &founders])
    };
    hold("data/founding.secret").fails(7, &["there are accounts already"]);
    std::fs::write(playground.path("guess"), "ff".repeat(32)).unwrap();
    hold("guess").fails(7, &["there are accounts already"]);
    let users = playground.cli_as("supervisor").json(&["user", "list"]);
    assert!(!users.to_string().contains("intruder"), "{users}");
    let refused = events_with(&playground, "already-initialised");
    assert!(refused.iter().any(|event| event["kind"] == "founding"), "{refused:?}");
}
