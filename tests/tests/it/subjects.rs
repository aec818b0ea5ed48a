//! Subject records between real processes: maintained by their owner, found by their numbers, and corrected after an
//! officer reports a discrepancy.

use std::time::Duration;

use client::{ErrorKind, v1};
use model::base::limits::{NARRATIVE_CHARS_MAX, VIOLATIONS_MAX};
use portcullis_tests::{Cli, Playground, wait_for};
use serde_json::{Value, json};

use crate::disclosure::{entries, partner};

const WITHIN: Duration = Duration::from_secs(20);

fn create(cli: &Cli, fields: &[&str]) -> Value {
    cli.json(&[&["subject", "create"], fields].concat())
}

fn show(cli: &Cli, id: &str) -> Value {
    cli.json(&["subject", "show", id])
}

fn id_of(change: &Value) -> String {
    change["id"].as_str().unwrap().to_string()
}

/// The ids of the records that hold a number.
fn with_number(cli: &Cli, number: &str) -> Vec<String> {
    let page = cli.json(&["subject", "list", "--number", number]);
    page["rows"].as_array().unwrap().iter().map(id_of).collect()
}

/// Removes a record as two users, and checks that the first user's request alone leaves it active.
fn remove(playground: &Playground, id: &str) {
    let command = ["subject", "remove", id];
    assert_eq!(playground.cli_as("officer").json(&command)["change"], "removal-requested");
    assert_eq!(show(&playground.cli(), id)["state"], "active");
    assert_eq!(playground.cli_as("supervisor").json(&command)["change"], "removed");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f4_f6_a_person_is_stored_found_by_each_number_updated_by_version_and_removed() {
    let playground = Playground::start();
    let cli = playground.cli();
    let numbers = ["--document", "passport:C01X00T47:DEU", "--document", "social-security:123-45-6789"];
    let looks = ["--dob", "1970-01-02", "--eyes", "bro", "--height", "510", "--caution", "escape-risk"];
    let others = ["--nationality", "Germany", "--licence", "D-123 4567:CA:2030", "--phone", "202-555-0143"];
    let created = create(&cli, &[&["--name", "Ottokar Pfefferkorn"], &numbers[..], &looks[..], &others[..]].concat());
    assert_eq!((&created["version"], &created["change"]), (&json!(1), &json!("created")));
    let id = id_of(&created);
    let record = show(&cli, &id);
    let (subject, person) = (&record["subject"], &record["subject"]["person"]);
    assert_eq!((&record["state"], &record["owner"]), (&json!("active"), &json!("CBP")));
    assert_eq!((&person["eyes"], &person["birth_dates"]), (&json!("BRO"), &json!(["1970-01-02"])));
    assert_eq!(
        (&subject["countries"][0]["code"], &subject["documents"][1]["number"]),
        (&json!("DEU"), &json!("***-**-6789"))
    );
    for node in 1..=3 {
        let cli = playground.cli_of(node);
        for number in ["c01 x00 t47", "D1234567", "123456789"] {
            assert_eq!(with_number(&cli, number), std::slice::from_ref(&id), "{number} through node {node}");
        }
        assert_eq!(with_number(&cli, "C01X00T48"), [""; 0]);
    }
    assert_eq!(cli.json(&["screen", "--document", "C01X00T47", "--freshness", "linearizable"])["hits"], json!([]));

    let update = ["subject", "update", &id, "--expected-version", "1", "--eyes", "GRN"];
    assert_eq!(cli.json(&update)["version"], 2);
    cli.run(&update).fails(7, &["error[stale-version]", "version 2"]);
    assert_eq!(with_number(&cli, "123456789"), std::slice::from_ref(&id), "the update keeps the masked number");
    let versions = cli.run(&["subject", "history", &id, "--all"]).ok().lines();
    let eyes: Vec<&Value> = versions.iter().map(|version| &version["subject"]["person"]["eyes"]).collect();
    assert_eq!(eyes, ["GRN", "BRO"]);

    remove(&playground, &id);
    assert_eq!(show(&cli, &id)["state"], "removed");
    assert_eq!(with_number(&cli, "C01X00T47"), [""; 0]);
    assert_eq!(cli.run(&["subject", "list", "--all"]).ok().lines().len(), 0);
    assert_eq!(cli.run(&["subject", "list", "--all", "--removed"]).ok().lines().len(), 1);
    cli.run(&["subject", "show", &"0".repeat(32)]).fails(3, &["no record available"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f6_f7_f23_each_class_comes_from_json_is_changed_and_removed_and_what_an_officer_wrote_stays() {
    let playground = Playground::start();
    let cli = playground.cli();
    let file = playground.text_path("subject.json");
    let from = |content: &Value| {
        std::fs::write(&file, content.to_string()).unwrap();
        create(&cli, &["--from", &file])
    };
    let named = |name: &str| json!([{ "kind": "primary", "full": name }]);
    let vin = json!([{ "kind": "vin", "number": "1M8GDM9A4KP042788" }]);
    let vehicle =
        json!({ "subject": "vehicle", "registrations": vin, "vehicle": { "make": "FORD", "colour": "BLU/WHI" } });
    let warning = json!([{ "field": "registrations[0].number", "text": "VIN: the check digit is 4, should be X" }]);
    assert_eq!(from(&vehicle)["warnings"], warning);
    let imo = json!([{ "kind": "imo", "number": "9074729" }]);
    let tail = json!([{ "kind": "tail-number", "number": "N123AB" }]);
    for content in [
        vehicle,
        json!({ "subject": "business", "names": named("Acme Trading"), "business": { "officers": ["Ann Lee"] } }),
        json!({ "subject": "vessel", "registrations": imo, "vessel": { "gross_tonnage": 9000, "next_port": "NLRTM" } }),
        json!({ "subject": "aircraft", "registrations": tail, "aircraft": { "operator": "Nobody's Air" } }),
    ] {
        let id = id_of(&from(&content));
        let shown = show(&cli, &id);
        for (field, value) in content.as_object().unwrap().iter().filter(|(_, value)| value.is_object()) {
            for (part, value) in value.as_object().unwrap() {
                assert_eq!(&shown["subject"][field][part], value, "{field}.{part}");
            }
        }
        let changed = cli.json(&["subject", "update", &id, "--expected-version", "1", "--remarks", "seen again"]);
        assert_eq!(changed["change"], "updated", "{content}");
        remove(&playground, &id);
        assert_eq!(show(&cli, &id)["state"], "removed", "{content}");
    }

    let conduct = ["--violation", "19 USC 1497:2020-05-17:2404:undeclared: 3 watches", "--narrative", "She was calm."];
    let id = id_of(&create(&cli, &[&["--name", "Gudrun Takahashi"], &conduct[..]].concat()));
    let mut record = show(&cli, &id);
    let violation = &record["subject"]["violations"][0];
    assert_eq!((&violation["agency"], &violation["text"]), (&json!("CBP"), &json!("undeclared: 3 watches")));
    let expected = record["subject"]["narratives"][0].clone();
    assert_eq!((&expected["author"], &expected["text"]), (&json!("officer"), &json!("She was calm.")));
    // The printed form can be read back. Dropping a narrative from it is refused.
    let run = |version: &str| cli.run(&["subject", "update", &id, "--expected-version", version, "--from", &file]);
    record["subject"]["remarks"] = json!("speaks Japanese");
    std::fs::write(&file, record.to_string()).unwrap();
    assert_eq!(run("1").ok().json()["version"], 2);
    record["subject"]["narratives"] = json!([]);
    std::fs::write(&file, record.to_string()).unwrap();
    run("2").fails(2, &["narratives[0]", "narratives can only be appended"]);
    cli.json(&["subject", "update", &id, "--expected-version", "2", "--narrative", "I saw her later."]);
    let narratives = show(&cli, &id)["subject"]["narratives"].clone();
    assert_eq!((&narratives[0], narratives.as_array().unwrap().len()), (&expected, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn forbidden_content_is_refused_by_its_field_and_nothing_is_stored() {
    let playground = Playground::start();
    let client = playground.client();
    let name = |full: &str| vec![v1::Name { kind: "primary".into(), full: full.into(), ..Default::default() }];
    let subject_of_class =
        |subject: &str| v1::Subject { subject: subject.into(), names: name("Somebody New"), ..Default::default() };
    let person = |person: v1::PersonDetails| v1::Subject { person: Some(person), ..subject_of_class("person") };
    let violation = |text: &str| v1::Violation { code: "c".into(), text: text.into(), ..Default::default() };
    let shown = |narrative: v1::Narrative| v1::Subject { narratives: vec![narrative], ..subject_of_class("person") };
    for (subject, field, reason) in [
        (subject_of_class("ghost"), "subject.subject", "unknown code; use one of person"),
        (v1::Subject { names: vec![], ..subject_of_class("person") }, "subject.names", "needs a name"),
        (
            v1::Subject { names: name(&"x".repeat(10_000)), ..subject_of_class("person") },
            "subject.names[0].full",
            "at most",
        ),
        (
            v1::Subject { subject: "vessel".into(), ..person(Default::default()) },
            "subject.person",
            "is not allowed for",
        ),
        (
            person(v1::PersonDetails { eyes: "BLUE".into(), ..Default::default() }),
            "subject.person.eyes",
            "unknown code",
        ),
        (person(v1::PersonDetails { weight: "80 kg".into(), ..Default::default() }), "subject.person.weight", "pounds"),
        (
            person(v1::PersonDetails { birth_dates: vec!["2999".into()], ..Default::default() }),
            "subject.person.birth_dates[0]",
            "is in the future",
        ),
        (
            v1::Subject { violations: vec![violation("t"); VIOLATIONS_MAX + 1], ..subject_of_class("person") },
            "subject.violations",
            "at most",
        ),
        (
            v1::Subject { violations: vec![violation("a\u{0}b")], ..subject_of_class("person") },
            "subject.violations[0].text",
            "control character",
        ),
        (
            shown(v1::Narrative { text: "x".repeat(NARRATIVE_CHARS_MAX + 1), ..Default::default() }),
            "subject.narratives[0].text",
            "at most",
        ),
        (
            shown(v1::Narrative { text: "t".into(), author: "supervisor".into(), ..Default::default() }),
            "subject.narratives[0].author",
            "must be the current user",
        ),
    ] {
        let message = v1::CreateSubjectRequest { subject: Some(subject), ..Default::default() };
        let error = client.create_subject(message).await.expect_err(field);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some(field)), "{error:?}");
        assert!(error.text.contains(reason), "{error:?}");
    }
    let list = v1::ListSubjectsRequest { page_size: 1_000, ..Default::default() };
    assert!(client.list_subjects(list).await.unwrap().subjects.is_empty());
    // The command line refuses it before it sends anything.
    let cli = playground.cli();
    for (fields, shown) in [
        (&["--subject", "vessel", "--name", "A", "--height", "510"][..], "person: is not allowed for"),
        (&["--name", "A", "--violation", "undeclared watches"], "violation: expected CODE:DATE:PLACE:TEXT"),
        (&["--name", "A", "--document", "badge:1"], "document: expected [KIND:]NUMBER"),
    ] {
        cli.run(&[&["subject", "create"], fields].concat()).fails(2, &[shown]);
    }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f10_r20_r25_a_partner_who_reads_a_record_is_accounted_for_and_tells_its_owner_what_differs() {
    let playground = Playground::start();
    let agent = partner(&playground);
    let [officer, privacy] = ["officer", "privacy-officer"].map(|user| playground.cli_as(user));
    let id = id_of(&create(&officer, &["--name", "Ambrose Fennimore", "--eyes", "BRO"]));
    show(&officer, &id);
    assert!(entries(&privacy, &id).is_empty(), "nothing left the department");
    let viewed = show(&agent, &id);
    let found = entries(&privacy, &id);
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0]["receipt"], viewed["audit"]["receipt"]);
    assert_eq!((&found[0]["subject"], &found[0]["version"]), (&json!("Ambrose Fennimore"), &json!(1)));

    let discrepancy = ["--version", "1", "--field", "eyes", "--on-record", "BRO", "--seen", "GRN"];
    let note = id_of(&agent.json(&[&["subject", "note", &id], &discrepancy[..]].concat()));
    let update = ["subject", "update", &id, "--expected-version", "1", "--eyes", "GRN"];
    agent.run(&update).fails(7, &[]);
    let record = show(&officer, &id);
    let shown = &record["notes"][0];
    assert_eq!((&record["version"], &shown["id"]), (&json!(1), &json!(note)), "the record is as it was");
    assert_eq!(
        (&shown["seen"], &shown["noted_by"], &shown["agency"]),
        (&json!("GRN"), &json!("agent"), &json!("PARTNER"))
    );
    assert_eq!(officer.json(&["subject", "notes"])["rows"], record["notes"]);
    let auditor = playground.cli_as("auditor");
    let event = wait_for("the note is in the log", WITHIN, || {
        let events = auditor.run(&["audit", "tail", "--limit", "100"]).ok().lines();
        events.into_iter().find(|event| event["kind"] == "discrepancy-note")
    });
    assert_eq!((&event["user"], &event["verdict"]), (&json!("agent"), &json!("changed")));

    officer.json(&update);
    officer.json(&["subject", "settle", &note]);
    assert!(show(&officer, &id).get("notes").is_none(), "settled");
    assert_eq!(officer.json(&["subject", "notes"])["rows"], json!([]));
}
