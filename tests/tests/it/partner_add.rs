//! `partner add` and `partner test`, for each template, against a real portal and gateway.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use portcullis_tests::gateway::Site;
use portcullis_tests::{Cli, Installation, Ran, days_from_now, files_below};
use serde_json::{Value, json};

use crate::user_add::words;

/// The steps that `partner test` reported, as `step:outcome`.
fn steps(ran: &Ran) -> String {
    let report = ran.json();
    let step = |it: &Value| format!("{}:{}", it["step"].as_str().unwrap(), it["outcome"].as_str().unwrap());
    report["steps"].as_array().unwrap().iter().map(step).collect::<Vec<_>>().join(" ")
}

const DELIVERED: &str = "interface:ok agreement:ok gateway:ok sample:ok";

#[test]
fn a_sample_is_checked_against_a_catalogue_entry_without_a_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("sample.json");
    let test = |items: Value| {
        std::fs::write(&file, items.to_string()).unwrap();
        Cli::new().run(&["partner", "test", "atf", "--sample", file.to_str().unwrap()])
    };
    let deletion = json!({"type": "lookout", "reference": "W-1", "operation": "delete"});
    assert_eq!(test(json!([deletion])).ok().json()["passed"], true);
    let report = test(json!([deletion, {"type": "apis", "reference": "W-2"}])).fails(1, &["has faults"]).json();
    assert_eq!((&report["faults"][0]["row"], &report["faults"][0]["field"]), (&json!(2), &json!("type")));
}

#[test]
fn two_administrators_connect_partners_with_every_control_on_and_the_samples_store_nothing() {
    let mut installation = Installation::init(&["--controls", "on"]);
    installation.serve();
    let run = |line: &str| installation.run(&words(line));

    let bank = run("partner add BANK --template screening").ok().json();
    let key = bank["api_key"].as_str().unwrap();
    std::fs::write(installation.dir().join("bank.key"), key).unwrap();
    assert_eq!(steps(&run("partner test BANK").fails(1, &["`approval` failed"])), "approval:failed");
    let air = run("partner add AIR --template carrier").ok().json();
    assert!(air["api_key"].is_null() && air["saved"][0].as_str().unwrap().ends_with("air-carrier.key"), "{air}");
    run("partner add POLICE --template feed --kind state --format csv").ok();
    let approved = run("--as bob approve --all --yes").ok();
    assert_eq!(approved.stdout.matches(r#""state":"approved""#).count(), 3, "{}", approved.stdout);
    assert!(!approved.stderr.contains(key) && !installation.log().contains(key));

    run("partner add BANK --template screening").fails(7, &["already has the agreement bank-screening"]);
    run("partner add AIR --template carrier").fails(1, &["already has secrets"]);
    assert_eq!(steps(&run("partner test BANK --key-file bank.key").ok()), "agreement:ok key:ok sample:ok");
    let wrong = run("partner test BANK --key-file gateway/secrets/air-carrier.key");
    assert_eq!(steps(&wrong.fails(1, &["`key` failed"])), "agreement:ok key:failed");
    assert_eq!(steps(&run("partner test NOBODY").fails(1, &[])), "name:failed");
    for partner in ["AIR", "police-feed"] {
        assert_eq!(steps(&run(&format!("partner test {partner} --wait 90")).ok()), DELIVERED);
    }

    let table = "reference,data.subject,data.names.0.kind,data.names.0.full,data.action,data.reason\n\
                 W-1,person,primary,Ivo Brandt,refer,Wanted\n";
    std::fs::write(installation.dir().join("sample.csv"), table).unwrap();
    let checked = run("partner test police-feed --sample sample.csv").ok().json();
    assert_eq!((&checked["declared"], &checked["read"]), (&json!(true), &json!(1)));

    assert_eq!(run("lookout list --all").ok().stdout, "");
    assert!(!run("manifest flights").ok().stdout.contains("ZZ000"));
    assert!(files_below(&installation.dir().join("gateway/folders/air-carrier/out")).is_empty());
    run("interface disable air-carrier").ok();
    assert_eq!(steps(&run("partner test AIR").fails(1, &[])), "interface:failed");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn three_people_connect_partners_over_https_and_the_test_names_the_step_that_fails() {
    let site = Site::start(1);
    let run_as = |user: &str, line: &str| site.playground.cli_as(user).run(&words(line));
    let status = Arc::new(AtomicU16::new(200));
    let answer = status.clone();
    let partner = site.partner(move |request| {
        let id = serde_json::from_slice::<Value>(&request.body).unwrap_or_default()["id"].clone();
        (answer.load(Ordering::SeqCst), json!({"id": id, "complete": true, "hits": []}).to_string())
    });
    let (url, secrets) = (partner.url(), site.playground.text_path("data/gateway/secrets"));
    let add = |flags: &str| run_as("registrar", &format!("partner add {flags} --secrets {secrets}")).ok().json();
    let north = add(&format!("NORTH --template federated --address {url}"));
    add(&format!("AIR --template carrier --address {url}"));
    add("POLICE --template feed --inbound lookout --transport https");
    for (user, state) in [("privacy-officer", "open"), ("custodian", "approved")] {
        let count = |ran: &Ran| ran.stdout.matches(&format!(r#""state":"{state}""#)).count();
        // A federated partner is approved only by its ID, after a warning.
        let id = north["proposal"].as_str().unwrap();
        let all = run_as(user, "approve --all --yes").ok();
        assert!(count(&all) == 2 && all.stderr.contains(&format!("left out {id}")), "{}{}", all.stdout, all.stderr);
        let one = run_as(user, &format!("approve {id} --yes")).ok();
        assert!(count(&one) == 1 && one.stderr.contains("WARNING: no traveller"), "{}{}", one.stdout, one.stderr);
    }
    let slower = run_as("registrar", "interface declare north-federated --query-deadline-ms 30000").ok().json();
    run_as("custodian", &format!("interface approve north-federated --expected-version {}", slower["version"])).ok();
    let query = &run_as("custodian", "interface show north-federated").ok().json()["interface"]["query"];
    assert_eq!(query, &json!({"service": "other", "protocol": "adapter", "deadline_ms": 30_000}));

    let early = run_as("registrar", "partner test AIR --wait 0").fails(1, &[]);
    assert_eq!(steps(&early), "interface:ok agreement:ok gateway:failed");
    ["north-federated", "air-carrier"].into_iter().for_each(|interface| site.trust(interface, &partner));
    let gateway = site.gateway();
    let test = |user: &str, name: &str| {
        run_as(user, &format!("partner test {name} --wait 80 --secrets {secrets} --gateway {}", gateway.url))
    };
    assert_eq!([steps(&test("registrar", "AIR").ok()), steps(&test("registrar", "POLICE").ok())], [DELIVERED; 2]);

    // The officer has ncic-query, and the registrar has not.
    let wider = words("role put ncic --function ncic-query --function interface-manage");
    site.playground.run_by_both(["policy-officer", "custodian"], &wider);
    for (user, way) in [("registrar", "from this machine"), ("officer", "through the cluster")] {
        status.store(200, Ordering::SeqCst);
        let passed = test(user, "NORTH").ok();
        assert!(steps(&passed).ends_with("gateway:ok query:ok") && passed.stdout.contains(way), "{}", passed.stdout);
        status.store(500, Ordering::SeqCst);
        assert!(test(user, "NORTH").fails(1, &["`query` failed"]).stdout.contains("status 500"));
    }
    let token = format!("Bearer {}", north["outbound_token"].as_str().unwrap());
    let tokens = Vec::from_iter(partner.requests().into_iter().map(|request| request.headers["authorization"].clone()));
    assert_eq!(tokens, [token.as_str(); 4]);

    // A system that an agreement lists by name alone, without a certificate, can be issued an API key.
    let dates = format!("--effective {} --expires {}", days_from_now(-1), days_from_now(30));
    let terms = "--kind isa --function subject-query --dataset tecs --level 1 --authority Law --system vetting";
    run_as("registrar", &format!("agreement draft POLICE isa-1 {terms} {dates}")).ok();
    run_as("privacy-officer", "agreement review POLICE isa-1").ok();
    run_as("custodian", "agreement approve POLICE isa-1").ok();
    run_as("custodian", "api-key issue POLICE vetting").ok();
}
