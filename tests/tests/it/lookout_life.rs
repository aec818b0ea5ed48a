//! A lookout's lifecycle: provisionally in force at primary inspection ("on primary") at once, approved by a supervisor
//! other than its author, and removed by two people. Its creator is notified of others' changes and queries.

use std::time::Duration;

use client::{ErrorKind, v1};
use portcullis_tests::{Cli, Playground, wait_for};
use serde_json::{Value, json};

fn create(cli: &Cli, name: &str, more: &[&str]) -> String {
    let create = ["lookout", "create", "--name", name, "--action", "refer", "--reason", "warrant 17"];
    cli.json(&[create.as_slice(), more].concat())["id"].as_str().unwrap().to_string()
}

/// The hits of a screening query for this name.
fn lane(cli: &Cli, name: &str) -> Value {
    cli.json(&["screen", "--name", name, "--freshness", "linearizable"])["hits"].clone()
}

fn life(cli: &Cli, id: &str) -> Value {
    cli.json(&["lookout", "show", id])["life"].clone()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn r22_a_lookout_is_on_primary_at_once_and_approved_by_a_supervisor_who_did_not_write_it() {
    const NAME: &str = "Ottilie Vandermolen";
    let playground = Playground::start();
    let cli = playground.cli();
    let id = create(&cli, NAME, &[]);
    assert_eq!(lane(&cli, NAME)[0]["id"], json!(id));
    let new = life(&cli, &id);
    assert_eq!(
        (&new["stage"], &new["came"], &new["written_by"]),
        (&json!("provisional"), &json!("online"), &json!("officer"))
    );
    assert!(new["until"].is_string() && new["approved_by"].is_null(), "{new}");
    let awaiting = cli.json(&["lookout", "list", "--state", "provisional", "--due-within", "2d"]);
    assert_eq!(awaiting["lookouts"][0]["id"], json!(id));
    assert_eq!(cli.json(&["lookout", "list", "--due-within", "1h"])["lookouts"], json!([]));

    // An officer cannot approve, and a supervisor cannot approve their own lookout.
    playground.cli_as("officer").run(&["lookout", "approve", &id]).fails(7, &[]);
    let supervisor = playground.cli_as("supervisor");
    let supervisors_lookout = create(&supervisor, "Cornelius Abernathy", &[]);
    supervisor.run(&["lookout", "approve", &supervisors_lookout]).fails(7, &["APPROVE"]);

    let approved =
        cli.run(&["lookout", "approve", &id, "--expected-version", "1"]).ok().says(&["acting as supervisor"]);
    assert_eq!(approved.json()["change"], "approved");
    let approved = life(&cli, &id);
    assert_eq!((&approved["stage"], &approved["approved_by"]), (&json!("approved"), &json!("supervisor")));

    // Approval applies to the content: changed content is provisional again, and its author cannot approve it.
    supervisor.json(&["lookout", "update", &id, "--expected-version", "2", "--reason", "warrant 17 and 18"]);
    assert_eq!(life(&cli, &id)["stage"], "provisional");
    supervisor.run(&["lookout", "approve", &id]).fails(7, &["APPROVE"]);
    assert_eq!(lane(&cli, NAME).as_array().unwrap().len(), 1, "it stays on primary");

    cli.json(&["lookout", "satisfy", &id]);
    supervisor.json(&["lookout", "off-primary", &id, "--reason", "he was found"]);
    assert_eq!(lane(&cli, NAME), json!([]));
    assert_eq!(cli.json(&["lookout", "list", "--proposed-removal"])["lookouts"][0]["id"], json!(id));
    cli.run(&["lookout", "submit", &id]).fails(7, &["wrong-state"]);

    let draft = create(&cli, "Leopoldine Achterberg", &["--draft"]);
    assert_eq!(lane(&cli, "Leopoldine Achterberg"), json!([]));
    cli.json(&["lookout", "submit", &draft]);
    assert_eq!(lane(&cli, "Leopoldine Achterberg")[0]["id"], json!(draft));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_removal_takes_two_persons_and_none_while_a_matter_needs_the_record() {
    let playground = Playground::start();
    let (cli, officer, supervisor) = (playground.cli(), playground.cli_as("officer"), playground.cli_as("supervisor"));
    let state = |removal: &Value| (removal["state"].clone(), removal["version"].clone());
    let id = create(&cli, "Ottilie Vandermolen", &[]);
    let remove = ["lookout", "remove", &id, "--reason", "he was found"];
    for _ in 0..2 {
        let requested = officer.run(&remove).ok().says(&["another person must complete it"]).json();
        assert_eq!(state(&requested), (json!("removal-requested"), json!(2)), "{requested}");
    }
    assert_eq!(life(&cli, &id)["removal_requested_by"], "officer");
    assert_eq!(lane(&cli, "Ottilie Vandermolen").as_array().unwrap().len(), 1, "a request alone leaves it in force");
    assert_eq!(state(&supervisor.json(&remove)), (json!("removed"), json!(3)));
    assert_eq!(lane(&cli, "Ottilie Vandermolen"), json!([]));

    // If the context holds both users, one command is enough, and it reports who did what.
    let id = create(&cli, "Cornelius Abernathy", &[]);
    let both = cli.run(&["lookout", "remove", &id]).ok();
    let removed = both.json();
    both.says(&["officer requested the removal", "supervisor completes it"]);
    assert_eq!(state(&removed), (json!("removed"), json!(3)));
    let request = removed["request_id"].as_str().unwrap();
    assert_eq!(cli.json(&["lookout", "remove", &id, "--request-id", request]), removed, "it took place once");

    let id = create(&cli, "Leopoldine Achterberg", &[]);
    officer.json(&["lookout", "remove", &id]);
    supervisor.json(&["lookout", "refuse-removal", &id, "--reason", "still wanted"]);
    assert_eq!(life(&cli, &id)["removal_requested_by"], Value::Null);
    cli.json(&["lookout", "hold", &id, "--matter", "case-17"]);
    cli.run(&["lookout", "remove", &id]).fails(7, &["error[held]", "case-17"]);
    for person in [&officer, &supervisor] {
        person.json(&["lookout", "hold", &id, "--matter", "case-17", "--release"]);
    }
    assert_eq!(cli.json(&["lookout", "remove", &id])["state"], "removed");
}

#[test]
fn a_weakening_edit_is_shown_before_and_after_and_takes_effect_on_approval() {
    const NAME: &str = "Ottilie Vandermolen";
    let playground = Playground::start();
    let (officer, supervisor) = (playground.cli_as("officer"), playground.cli_as("supervisor"));
    let id = create(&officer, NAME, &["--remarks", "Call the duty agent"]);
    supervisor.json(&["lookout", "approve", &id]);
    let pending_edit =
        officer.json(&["lookout", "update", &id, "--expected-version", "2", "--action", "information-only"]);
    assert_eq!(
        (&pending_edit["change"], &pending_edit["warnings"][0]["field"]),
        (&json!("submitted"), &json!("lookout"))
    );
    assert_eq!(lane(&officer, NAME)[0]["action"], "refer");
    assert_eq!(officer.json(&["lookout", "pending"])["edits"][0]["after"]["action"], "information-only");
    supervisor.run(&["lookout", "approve", &id]).fails(7, &["approve-edit"]);
    let approve = ["lookout", "approve-edit", &id, "--expected-version", "3"];
    supervisor.run(&approve).ok().says(&["WEAKENS", "refer", "information-only", "Call the duty agent"]);
    assert_eq!(lane(&officer, NAME)[0]["action"], "information-only");
    assert_eq!(officer.json(&["lookout", "pending", &id])["edits"], json!([]));
}

#[test]
fn f46_a_lookouts_creator_is_notified_of_queries_and_changes_and_the_supervisor_can_read_it() {
    const NAME: &str = "Ottilie Vandermolen";
    let playground = Playground::start();
    let cli = playground.cli();
    let id = create(&cli, NAME, &["--notify-on-encounter"]);
    lane(&cli, NAME);
    lane(&playground.cli_as("supervisor"), NAME);
    cli.json(&["lookout", "approve", &id]);
    let notices = || cli.json(&["notice", "list"])["notices"].as_array().unwrap().clone();
    let received = wait_for("both notices arrive", Duration::from_secs(10), || {
        Some(notices()).filter(|notices| notices.len() >= 2)
    });
    let mut kinds: Vec<&str> = received.iter().map(|notice| notice["kind"].as_str().unwrap()).collect();
    kinds.sort_unstable();
    assert_eq!(kinds, ["approved", "encountered"], "the creator's own query causes no notice");
    for notice in &received {
        assert_eq!((&notice["record"], &notice["name"], &notice["port"]), (&json!(id), &json!(NAME), &json!("2404")));
        let by = if notice["kind"] == "approved" { json!("supervisor") } else { Value::Null };
        assert_eq!(notice["by"], by, "a notice does not name the user who queried");
    }
    let ids: Vec<&str> = received.iter().map(|notice| notice["id"].as_str().unwrap()).collect();
    assert_eq!(cli.json(&[["notice", "read"].as_slice(), &ids].concat())["read"], 2);
    assert_eq!(notices(), [Value::Null; 0]);
    let supervisor_view = playground.cli_as("supervisor").json(&["notice", "list"]);
    assert_eq!(supervisor_view["notices"].as_array().unwrap().len(), 2, "{supervisor_view}");
    assert_eq!(supervisor_view["notices"][0]["owner"], "officer");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_step_stage_matter_or_notice_is_refused_by_its_field() {
    let playground = Playground::start();
    let client = playground.client();
    let id = "5e".repeat(16);
    let step = |step: &str| v1::AdvanceLookoutRequest { id: id.clone(), step: step.into(), ..Default::default() };
    for wrong in ["", "expire", "remove", "fly"] {
        let error = client.advance_lookout(step(wrong)).await.expect_err(wrong);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some("step")), "{error:?}");
    }
    assert_eq!(client.advance_lookout(step("satisfy")).await.expect_err("missing").kind, ErrorKind::NotFound);
    for matter in ["", "a b", &"m".repeat(1_000)] {
        let hold = v1::HoldLookoutRequest { id: id.clone(), matter: matter.into(), ..Default::default() };
        let error = client.hold_lookout(hold).await.expect_err(matter);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some("matter")), "{error:?}");
    }
    let list = v1::ListLookoutsRequest { stage: "young".into(), ..Default::default() };
    assert_eq!(client.list_lookouts(list).await.expect_err("young").field.as_deref(), Some("stage"));
    for wrong in ["", "7", "directory/7", "records-0/x"] {
        let read = v1::ReadNoticesRequest { ids: vec!["records-0/1".into(), wrong.into()] };
        let error = client.read_notices(read).await.expect_err(wrong);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some("ids[1]")), "{error:?}");
    }
}
