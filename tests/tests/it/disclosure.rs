//! The accounting of disclosures between real processes: what a partner agency's officer is shown is recorded
//! automatically, an approved disclosure case releases a record only once, and the person concerned can get the
//! accounting.

use std::time::Duration;

use model::base::time::Clock;
use portcullis_tests::{Cli, Context, Playground, SystemClock, wait_for};
use serde_json::{Value, json};

const WITHIN: Duration = Duration::from_secs(20);
const TO: [&str; 8] =
    ["--to", "Dana Reed", "--agency", "Harbour Police", "--address", "1 Quay Street", "--inquiry", "written"];

/// The path of a user's signing key.
fn signing_key(playground: &Playground, user: &str) -> String {
    playground.text_path(&format!("data/signing/{user}.key"))
}

/// A certificate, an unregistered signing key, and a context for a user.
pub(crate) fn context(playground: &Playground, user: &str, agency: &str) -> Cli {
    let pki = playground.text_path("data/pki");
    Cli::new().run(&["pki", "issue", &pki, "user", user]).ok();
    let template = Context::read(&playground.path("data/context-supervisor.json"));
    let tls = json!({
        "ca": format!("{pki}/ca.pem"),
        "certificate": format!("{pki}/user-{user}.pem"),
        "key": format!("{pki}/user-{user}.key"),
    });
    let user_context =
        template.with(user, "tls", tls).with(user, "user", json!(user)).with(user, "agency", json!(agency));
    let user_context =
        user_context.with(user, "purpose", json!("investigation")).with(user, "signing_key", json!(null));
    let key = signing_key(playground, user);
    Cli::with_context(&user_context.path).run(&["signing-key", &key]).ok();
    Cli::with_context(&user_context.with(user, "signing_key", json!(key)).path)
}

/// Creates an approved account that meets the background, training and nationality requirements.
pub(crate) fn account(playground: &Playground, user: &str, agency: &str, category: &str, control_officer: &str) {
    let requester = playground.cli_as("control-officer");
    let affiliation = ["--agency", agency, "--category", category, "--control-officer", control_officer];
    let holder = ["--station", "2404", "--certificate", user, "--name", "Ann Lee", "--contact", "ann@partner.example"];
    requester.run(&[&["user", "request", user], &affiliation[..], &holder[..]].concat()).ok();
    let registrar = playground.cli_as("registrar");
    let yesterday = SystemClock.now().before(24 * 60 * 60 * 1_000).rfc3339();
    let standing = |fact: &[&str]| drop(registrar.run(&[&["user", "standing", user], fact].concat()).ok());
    standing(&["--background", "bi", "--completed", &yesterday, "--adjudicated"]);
    standing(&["--course", &yesterday]);
    standing(&["--nationality", "national"]);
    registrar.run(&["user", "approve", user]).ok();
}

/// An officer of an outside agency, who may view and query records under an agreement.
pub(crate) fn partner(playground: &Playground) -> Cli {
    partner_who(playground, "subject-query")
}

/// Like `partner`, but the officer holds `record-view` and the function `also`.
pub(crate) fn partner_who(playground: &Playground, also: &str) -> Cli {
    let person = |user: &str| playground.cli_as(user);
    person("registrar")
        .run(&[
            "agency",
            "put",
            "PARTNER",
            "--name",
            "A partner agency",
            "--external",
            "true",
            "--accepts-level-one",
            "true",
        ])
        .ok();
    let names = ["--function", "record-view", "--function", also, "--dataset", "tecs", "--level", "1"];
    let expires = portcullis_tests::a_year_from_now();
    let window = ["--authority", "28 U.S.C. 533", "--effective", "2026-01-01", "--expires", &expires];
    let draft = [&["agreement", "draft", "PARTNER", "moa-1", "--kind", "moa"], &names[..], &window[..]].concat();
    person("registrar").run(&draft).ok();
    person("privacy-officer").run(&["agreement", "review", "PARTNER", "moa-1"]).ok();
    person("custodian").run(&["agreement", "approve", "PARTNER", "moa-1"]).ok();

    // `keeper` administers the partner's accounts, and may grant them functions once two people have approved that.
    account(playground, "keeper", "CBP", "control-officer", "control-officer-2");
    let role = ["role", "put", "keeping", "--function", "record-view", "--function", also];
    person("policy-officer").run(&role).ok();
    person("control-officer-2").run(&["user", "grant", "keeper", "--role", "keeping"]).ok();
    let wider = [&role[..], &["--function", "function-grant", "--function", "user-view"]].concat();
    playground.run_by_both(["custodian", "policy-officer"], &wider);
    for officer in ["control-officer", "control-officer-2"] {
        let rights = ["--right", "record-view:PARTNER:tecs", "--right", &format!("{also}:PARTNER:tecs")];
        person(officer).run(&[&["user", "assign", "keeper"], &rights[..]].concat()).ok();
    }
    account(playground, "agent", "PARTNER", "general", "keeper");
    let keeper = context(playground, "keeper", "CBP");
    let shown = keeper.json(&["signing-key", &signing_key(playground, "keeper")]);
    let key = shown["key"].as_str().unwrap();
    playground.run_by_both(["control-officer", "control-officer-2"], &["user", "signing-key", "keeper", "--key", key]);
    for function in ["record-view", also] {
        keeper.run(&["user", "grant", "agent", "--function", function]).ok();
    }
    context(playground, "agent", "PARTNER")
}

pub(crate) fn entries(cli: &Cli, record: &str) -> Vec<Value> {
    cli.run(&["disclosure", "list", "--record", record]).ok().lines()
}

#[test]
fn r25_r28_external_disclosures_are_accounted_for_and_a_case_is_valid_once() {
    let playground = Playground::start();
    let agent = partner(&playground);
    let [officer, privacy] = ["officer", "privacy-officer"].map(|user| playground.cli_as(user));
    let created = ["lookout", "create", "--name", "Ambrose Fennimore", "--action", "refer", "--reason", "warrant 17"];
    let id = officer.json(&created)["id"].as_str().unwrap().to_string();

    // A view inside the department makes no entry. Each answer to an outsider makes one, with its receipt.
    officer.json(&["lookout", "get", &id]);
    assert!(entries(&privacy, &id).is_empty());
    let viewed = agent.json(&["lookout", "get", &id])["audit"]["receipt"].clone();
    let answer = agent.json(&["screen", "--name", "Ambrose Fennimore", "--freshness", "linearizable"]);
    assert_eq!(answer["hits"][0]["id"], json!(id));
    let found = entries(&privacy, &id);
    let receipts: Vec<&Value> = found.iter().map(|entry| &entry["receipt"]).collect();
    assert_eq!(receipts, [&viewed, &answer["audit"]["receipt"]]);
    let to = json!({"name": "Ann Lee", "agency": "PARTNER", "address": "ann@partner.example"});
    for (field, expected) in [
        ("to", to),
        ("subject", json!("Ambrose Fennimore")),
        ("purpose", json!("investigation")),
        ("system", json!("DHS/CBP-011")),
        ("component", json!("CBP")),
        ("origin", json!("automatic")),
        ("condition", json!("routine-use")),
        ("reference", json!("moa-1")),
        ("version", json!(1)),
    ] {
        assert_eq!(found[0][field], expected, "{field}: {}", found[0]);
    }
    // The entry is the audit event, so a proof of one proves the other.
    let event = playground.cli_as("auditor").json(&["audit", "tail", "--receipt", viewed.as_str().unwrap()]);
    assert_eq!((&event["index"], &event["user"]), (&found[0]["index"], &json!("agent")));
    let read = playground.cli_as("auditor").json(&["audit", "search", "--record", &id, "--kind", "disclosure-view"]);
    assert_eq!(read["user"], "privacy-officer", "reading the accounting is audited under the record");
    // The accounting requires its function, and names no officer to the person concerned.
    officer.run(&["disclosure", "list"]).fails(7, &["R11 FUNC"]);
    let reported = privacy.run(&["disclosure", "account", &id]).ok().lines();
    assert_eq!((reported.len(), &reported[0]["to"]), (2, &json!({"name": null, "agency": "PARTNER", "address": null})));

    // An unapproved disclosure case releases nothing, and an approved one can be used only once.
    let justification = ["--need", "his address", "--use", "serving a warrant", "--authority", "Harbour Act 12"];
    let request = [&["disclosure", "request", &id], &TO[..], &justification[..]].concat();
    let case = officer.json(&request)["id"].as_str().unwrap().to_string();
    let unapproved = officer.run(&["disclosure", "use", &case]).fails(7, &["R28 CASE"]);
    assert_eq!(unapproved.stdout, "");
    let approve = ["disclosure", "approve", &case, "--condition", "routine-use", "--reference", "G"];
    officer.run(&approve).fails(7, &["R11 FUNC"]);
    assert_eq!(privacy.json(&["disclosure", "case", &case])["need"], "his address");
    privacy.run(&approve).ok();
    let request_id = "--request-id";
    let used = officer.json(&["disclosure", "use", &case]);
    assert_eq!((&used["record"]["id"], &used["to"]["name"]), (&json!(id), &json!("Dana Reed")));
    officer.run(&["disclosure", "use", &case]).fails(7, &["R28 CASE"]);
    // The same request is answered again, with the version that was disclosed.
    officer.json(&["lookout", "update", &id, "--expected-version", "1", "--reason", "withdrawn"]);
    let again = officer.json(&["disclosure", "use", &case, request_id, used["request_id"].as_str().unwrap()]);
    assert_eq!(again["record"]["version"], 1);
    assert_eq!(again["record"]["lookout"]["reason"], "warrant 17");

    // An oral disclosure is entered by hand.
    let spoken = ["--purpose", "a warrant", "--nature", "that he is wanted", "--condition", "law-enforcement"];
    officer.json(&[&["disclosure", "record", &id], &TO[..], &spoken[..]].concat());
    let all = wait_for("the events of both are in the log", WITHIN, || {
        Some(entries(&privacy, &id)).filter(|all| all.len() == 4)
    });
    let origins: Vec<&Value> = all.iter().map(|entry| &entry["origin"]).collect();
    assert_eq!(origins, ["automatic", "automatic", "case", "by-hand"]);
    assert_eq!(all[2]["given_by"], "officer");
    // The Privacy Act exempts law enforcement requests from the accounting that the person concerned gets.
    assert_eq!(privacy.run(&["disclosure", "account", &id]).ok().lines().len(), 3);
    let report = privacy.json(&["disclosure", "report", "--agency", "partner"]);
    assert_eq!((&report["disclosures"], &report["records"]), (&json!(2), &json!(1)));
    let csv = privacy.run(&["disclosure", "list", "--record", &id, "--csv"]).ok().stdout;
    assert!(csv.starts_with("\"disclosed_at\",\"to_name\"") && csv.lines().count() == 5, "{csv}");

    // With the scope set to everybody, it also records the department's own users.
    privacy.run(&["disclosure", "scope", "--everybody", "true"]).ok();
    let internal_entry = wait_for("every node has heard of it", WITHIN, || {
        officer.json(&["lookout", "get", &id]);
        entries(&privacy, &id).into_iter().nth(4)
    });
    assert_eq!(
        (&internal_entry["condition"], &internal_entry["to"]["agency"]),
        (&json!("need-to-know"), &json!("CBP"))
    );

    // A lane's minimal view of a hidden lookout (its action and subject) does not count as viewing the record.
    let supervisor = playground.cli_as("supervisor");
    let hidden = ["--reason", "sealed", "--level", "4", "--label", "U:privacy-officer"];
    let created = [&["lookout", "create", "--name", "Isolde Brandywine", "--action", "refer"], &hidden[..]].concat();
    let hidden = supervisor.json(&created)["id"].as_str().unwrap().to_string();
    let screen_args = ["screen", "--name", "Isolde Brandywine", "--freshness", "linearizable"];
    assert_eq!(officer.json(&screen_args)["hits"][0]["id"], json!(hidden));
    let whole = wait_for("a view of the whole record is in the accounting", WITHIN, || {
        supervisor.json(&screen_args);
        Some(entries(&privacy, &hidden)).filter(|whole| !whole.is_empty())
    });
    assert!(whole.iter().all(|entry| entry["to"]["name"] == "Playground supervisor"), "{whole:?}");
}
