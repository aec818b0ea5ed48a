//! Legitimate work earns none of the denial points that lead to an account's suspension, and a refused user is told
//! what is missing.

use std::time::Duration;

use portcullis_tests::{Context, Playground, PlaygroundOptions, Ran, client_as, days_from_now, wait_for};
use serde_json::{Value, json};

use crate::disclosure::context;

const SOON: Duration = Duration::from_secs(30);

fn run(playground: &Playground, user: &str, line: &str) -> Ran {
    playground.cli_as(user).run(&Vec::from_iter(line.split(' ')))
}

fn state(playground: &Playground, user: &str) -> Value {
    run(playground, "supervisor", &format!("user show {user}")).ok().json()["state"].take()
}

/// Asks every node for its status twice, as one run of the previous release's `portcullis doctor` does.
fn query_every_node(playground: &Playground, user: &str) {
    let user_context = Context::read(&playground.path(&format!("data/context-{user}.json")));
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        for endpoint in user_context.endpoints() {
            let node = client_as(user, "administration", vec![endpoint], user_context.files(), SOON);
            for _ in 0..2 {
                let refusal = node.status().await.unwrap_err();
                assert!(["FUNC", "SUSPEND"].contains(&refusal.code.as_str()), "{refusal}");
            }
        }
    });
}

#[test]
fn creations_score_nothing_a_command_scores_once_and_probing_still_suspends() {
    let playground = Playground::start_with(PlaygroundOptions { records_groups: 1, ..PlaygroundOptions::default() });
    let (from, until) = (days_from_now(0), days_from_now(30));
    for n in 0..5 {
        run(&playground, "policy-officer", &format!("role put role-{n} --function record-view")).ok();
        run(&playground, "registrar", &format!("agency put A{n} --name Airline --external true")).ok();
        let terms = "--kind moa --function record-view --dataset tecs --level 1 --authority X";
        run(&playground, "registrar", &format!("agreement draft A{n} moa {terms} --since {from} --until {until}")).ok();
    }
    run(&playground, "policy-officer", "role add role-0 --function export").fails(7, &["exists already"]);
    query_every_node(&playground, "privacy-officer");

    // Each node reports denials in order. So once this user is suspended, any points of the users above are counted
    // too.
    let prober = Context::read(&playground.path("data/context-custodian.json"));
    for (n, endpoint) in prober.endpoints().iter().cycle().take(5).enumerate() {
        let at_node = playground.cli_with(&prober.with("prober", "endpoints", json!([endpoint])).path);
        at_node.run(&["user", "show", &format!("nobody-{n}")]).fails(3, &["no record available"]);
    }
    wait_for("probing suspends", SOON, || (state(&playground, "custodian") == "suspended").then_some(()));
    for user in ["policy-officer", "registrar", "privacy-officer"] {
        assert_eq!(state(&playground, user), "active", "{user}");
    }
    let report = run(&playground, "supervisor", "doctor --user custodian").fails(1, &["cannot do their job"]);
    assert!(report.stdout.contains("portcullis user reinstate custodian"), "{}", report.stdout);

    // Separate commands count separately, even if they only ask for the status.
    for _ in 0..3 {
        query_every_node(&playground, "records");
    }
    wait_for("three commands suspend", SOON, || (state(&playground, "records") == "suspended").then_some(()));
}

#[test]
fn a_new_officer_and_the_doctor_are_told_each_missing_step() {
    let options = PlaygroundOptions { nodes: 1, records_groups: 1, ..PlaygroundOptions::default() };
    let playground = Playground::start_with(options);
    let ok = |user: &str, line: &str| drop(run(&playground, user, line).ok());
    let faults = || {
        let report: Value = serde_json::from_str(&run(&playground, "supervisor", "doctor --user lee").stdout).unwrap();
        let faults = report["findings"].as_array().unwrap().iter().filter(|it| it["severity"] == "fault");
        let remedies = String::from_iter(faults.map(|it| it["remedy"].as_str().unwrap()));
        assert_eq!(report["ready"], remedies.is_empty(), "{report}");
        remedies
    };
    let account = "--agency CBP --category general --control-officer control-officer --station 2404 --dataset tecs";
    ok("control-officer", &format!("user request lee {account} --certificate lee --name Lee"));
    let lee = context(&playground, "lee", "CBP");
    let refused = lee.run(&["whoami"]).fails(7, &["not-entitled", "not approved yet", "portcullis user approve lee"]);
    assert!(!refused.stderr.contains("SUSPEND"), "{}", refused.stderr);
    let remedies = faults();
    for command in ["user approve lee", "lee --background", "lee --course", "lee --nationality", "grant lee --role"] {
        assert!(remedies.contains(command), "{command}: {remedies}");
    }

    let day = days_from_now(-1);
    ok("registrar", &format!("user standing lee --background bi --completed {day} --adjudicated"));
    ok("registrar", &format!("user standing lee --course {day}"));
    ok("registrar", "user standing lee --nationality national");
    ok("registrar", "user approve lee");
    ok("control-officer", "grant lee --function primary-query");
    let encounter = lee.json(&["primary", "inspect", "--lane", "1", "--name", "Ann Visitor"])["encounter"].take();
    let decision =
        format!("primary dispose {} --lane 1 --name Visitor --disposition admitted", encounter.as_str().unwrap());
    let dispose = || lee.run(&Vec::from_iter(decision.split(' ')));
    dispose().fails(7, &["R11 FUNC", "`portcullis user grant lee --function crossing-record`"]);
    ok("control-officer", "grant lee --function crossing-record");
    dispose().fails(7, &["R30 CLOSED", "`portcullis access personnel extend lee --dataset bci`"]);
    assert!(faults().contains("personnel extend lee --dataset bci"));

    ok("control-officer", "personnel extend lee --dataset bci");
    ok("registrar", "personnel extend lee --dataset bci --confirm");
    assert_eq!(faults(), "");
    dispose().ok();
    assert_eq!(lee.json(&["doctor", "--user", "lee"])["ready"], true);
}
