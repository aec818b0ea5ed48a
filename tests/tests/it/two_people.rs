//! A change that could turn a referral into a GO needs approval by a second person, who is shown its effect. Until then
//! the lane still refers the traveller.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, a_year_from_now, wait_for};
use serde_json::Value;

const NAME: &str = "Ottokar Pfefferkorn";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').map(|word| if word == "NAME" { NAME } else { word }).collect()
}

fn json(cli: &Cli, line: &str) -> Value {
    cli.json(&words(line))
}

fn id(answer: &Value) -> String {
    answer["id"].as_str().unwrap().to_string()
}

fn advice_becomes(officer: &Cli, traveller: &str, advice: &str) {
    wait_for(&format!("{advice} for {traveller}"), Duration::from_secs(10), || {
        (json(officer, &format!("primary inspect --lane 4 {traveller}"))["advice"] == advice).then_some(())
    });
}

fn notices(cli: &Cli) -> Vec<String> {
    let listed = json(cli, "notice list");
    listed["notices"].as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap().to_string()).collect()
}

#[test]
fn an_override_a_release_and_a_lifted_report_each_wait_for_a_supervisor() {
    let playground = Playground::start();
    let [officer, supervisor, redress] = ["officer", "supervisor", "redress"].map(|user| playground.cli_as(user));
    let lookout =
        id(&json(&officer, "lookout create --name NAME --dob 1970-03-14 --action armed-and-dangerous --reason r"));
    json(&supervisor, &format!("lookout approve {lookout}"));

    let listed = "--name NAME --dob 1970-03-14 --document passport:X7654321:DEU";
    let record =
        format!("override record {lookout} --name NAME --document X7654321 --reason r --expires {}", a_year_from_now());
    let waiting = json(&redress, &record);
    assert_eq!((&waiting["change"], &waiting["warnings"][0]["field"]), (&"submitted".into(), &"birth_date".into()));
    // With a date of birth that differs from the lookout's, the override needs no approval, but it then cannot clear
    // the listed person.
    assert_eq!(json(&redress, &format!("{record} --dob 1985-06-07"))["change"], "created");
    let states = json(&officer, &format!("override list {lookout}"))["overrides"].to_string();
    assert!(states.contains("waiting") && states.contains("in-force"), "{states}");
    advice_becomes(&officer, "--name NAME --dob 1985-06-07 --document passport:X7654321:DEU", "go");
    advice_becomes(&officer, listed, "refer");
    advice_becomes(&officer, "--name NAME --document passport:X7654321:DEU", "refer");
    assert_eq!(notices(&officer)[..2], ["override-recorded", "override-submitted"]);

    assert_eq!(notices(&supervisor).iter().filter(|it| *it == "override-submitted").count(), 1);

    let supervisors_override = id(&json(&supervisor, &record));
    supervisor.run(&["override", "approve", &lookout, &supervisors_override]).fails(7, &["R22"]);
    assert_eq!(json(&supervisor, &format!("override approve {lookout} {}", id(&waiting)))["change"], "approved");
    advice_becomes(&officer, listed, "go");

    let hold = format!("lookout hold {lookout} --matter m");
    json(&supervisor, &hold);
    let release = [&officer, &redress, &supervisor].map(|cli| json(cli, &format!("{hold} --release"))["change"].take());
    assert_eq!(release, ["submitted", "submitted", "released"]);

    let document = id(&json(&officer, "document add --kind passport --number C01X00T47 --country DEU --status stolen"));
    let holder = "--name Erika --dob 1964-08-12 --document passport:C01X00T47:DEU";
    assert_eq!(json(&officer, &format!("document status {document} lost"))["change"], "updated");
    for _ in 0..2 {
        assert_eq!(json(&officer, &format!("document status {document} valid"))["change"], "submitted");
    }
    advice_becomes(&officer, holder, "refer");
    assert!(notices(&supervisor).contains(&"lift-requested".to_string()));
    assert_eq!(json(&supervisor, &format!("document status {document} valid --by holder"))["change"], "updated");
    advice_becomes(&officer, holder, "go");
}

#[test]
fn a_looser_policy_waits_shows_its_effect_and_hides_no_exact_match() {
    let playground = Playground::start();
    let [officer, first, second] = ["officer", "administrator", "administrator-2"].map(|user| playground.cli_as(user));
    json(
        &officer,
        "lookout create --name NAME --dob 1970-03-14 --document passport:C01X00T47:DEU --action refer --reason r",
    );
    json(&officer, "lookout create --name Li --dob 1981-04-05 --document passport:K1234:CHN --action refer --reason r");
    let (misspelt, file) =
        (["screen", "--name", "Otokar Pfeferkorn", "--dob", "1970-03-15"], playground.text_path("policies.json"));
    let hits =
        || officer.json(&[&misspelt[..], &["--freshness", "linearizable"]].concat())["hits"].as_array().unwrap().len();

    for (version, fields) in [(1, r#""threshold":1"#), (2, r#""threshold":1,"birth_date":false,"nationality":false"#)] {
        std::fs::write(&file, format!(r#"{{"policies":[{{"name":"tuning",{fields}}}]}}"#)).unwrap();
        first.run(&["matcher", "set", &file]).fails(7, &["second-person", "portcullis approve"]);
        assert_eq!((hits(), &json(&first, "matcher policies")["version"]), (2 - version, &(version - 1).into()));
        let shown = json(&second, "approve --all --show").to_string();
        assert!(shown.contains("gives way to the policy tuning (all lookouts, all purposes, threshold 1"), "{shown}");
        assert_eq!(json(&second, "approve --all --yes")["proposals"][0]["state"], "approved");
        assert_eq!(hits(), version - 1, "only a differing date of birth lets a policy reject another spelling");
        for traveller in [
            "--name NAME --dob 1970-03-14 --nationality FRA --document passport:Z999111:FRA",
            "--name Erika --dob 1964-08-12 --document passport:C01X00T47:DEU",
            "--name Li --dob 1981-04-05",
            "--name Erika --document passport:K1234:CHN",
        ] {
            advice_becomes(&officer, traveller, "refer");
        }
    }
}
