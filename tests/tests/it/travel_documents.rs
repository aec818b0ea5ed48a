//! Travel documents: issuers' reports, entered by hand and in bulk, and who is told the status of a presented document.

use model::base::ids::RecordId;
use portcullis_tests::{Cli, Context, CsvList, Playground};
use serde_json::{Value, json};

/// An officer of CBP, who asks for this purpose.
fn officer(playground: &Playground, purpose: &str) -> Cli {
    let context = Context::read(&playground.path("data/context-officer.json"));
    Cli::with_context(&context.with(&format!("officer-{purpose}"), "purpose", json!(purpose)).path)
}

/// The CSV row for passport number `n` in an issuer's feed.
fn row(n: u32, status: &str) -> String {
    format!(
        "r{n},P{n:07},SWE,Greta Nilsson,1980-01-02,{}-01-01,{status}\n",
        &portcullis_tests::days_from_now(3_650)[..4]
    )
}

fn feed(playground: &Playground, rows: impl Iterator<Item = String>) -> String {
    let path = playground.text_path("feed.csv");
    std::fs::write(&path, format!("ref,number,country,name,dob,expires,status\n{}", rows.collect::<String>())).unwrap();
    path
}

fn counts(summary: &Value) -> [u64; 5] {
    ["created", "updated", "unchanged", "removed", "rejected"].map(|field| summary[field].as_u64().unwrap())
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f54_an_issuers_reports_reach_the_lane_and_omitted_documents_are_removed() {
    let playground = Playground::start();
    let (cli, lane) = (playground.cli(), officer(&playground, "primary"));
    let import = |path: &str, more: &[&str]| {
        counts(&cli.json(&[&["document", "import", "--source", "se-passports"], more, &[path]].concat()))
    };
    let check_document = |number: &str, more: &[&str]| {
        playground.caught_up();
        let answer = lane.json(&[&["document", "check", "--number", number, "--country", "Sweden"], more].concat());
        (answer["state"].as_str().unwrap().to_string(), answer["holder_differs"].as_bool().unwrap())
    };
    let whole = feed(&playground, (0..300).map(|n| row(n, if n == 7 { "stolen" } else { "" })));
    assert_eq!(import(&whole, &[]), [300, 0, 0, 0, 0]);
    assert_eq!(import(&whole, &[]), [0, 0, 300, 0, 0]);
    assert_eq!(check_document("p 000-0007", &["--name", "GRETA NILSSON"]), ("stolen".into(), false));
    assert_eq!(check_document("P0000008", &["--name", "Olga Berg"]), ("valid".into(), true));
    assert_eq!(check_document("P0000300", &[]), ("unknown".into(), false));
    let elsewhere = lane.json(&["document", "check", "--number", "P0000007", "--country", "NOR"]);
    assert_eq!(elsewhere["state"], "unknown", "another state's document of the same number");
    let found = cli.json(&["document", "find", "P0000007"]);
    let record = &found["documents"][0];
    assert_eq!((&record["source"], &record["source_ref"]), (&json!("se-passports"), &json!("r7")));
    assert_eq!((&record["document"]["status"], found["documents"].as_array().unwrap().len()), (&json!("stolen"), 1));

    let changed = feed(&playground, [row(8, "revoked")].into_iter());
    assert_eq!(import(&changed, &["--partial"]), [0, 1, 0, 0, 0], "omitted documents stay");
    assert_eq!(
        (check_document("P0000008", &[]).0, check_document("P0000009", &[]).0),
        ("revoked".into(), "valid".into())
    );
    let unstated = feed(&playground, (0..300).map(|n| row(n, "")));
    assert_eq!(import(&unstated, &[]), [0, 0, 300, 0, 0], "an empty status keeps the stored one");
    let newer = feed(&playground, (0..300).filter(|n| *n != 9).map(|n| row(n, "valid")));
    assert_eq!(import(&newer, &[]), [0, 2, 297, 1, 0]);
    assert_eq!(
        (check_document("P0000007", &[]).0, check_document("P0000009", &[]).0),
        ("valid".into(), "unknown".into())
    );

    // A lookout list with the same name is a separate source, and removes nothing.
    let list = CsvList::default().row("r1", "Ottoline Quist", "1970", "P0000001").write(&playground.path("list.csv"));
    let lookouts = |source: &str| cli.run(&["import", "--format", "csv", "--source", source, &list]);
    assert_eq!(counts(&lookouts("se-passports").ok().json()), [1, 0, 0, 0, 0]);
    assert_eq!(check_document("P0000001", &[]).0, "valid");
    lookouts("documents:se-passports").fails(2, &["source: is the name of a feed of travel documents"]);
    assert_eq!(import(&newer, &[]), [0, 0, 299, 0, 0]);
    let hits = cli.json(&["screen", "--document", "P0000001", "--freshness", "linearizable"])["hits"].clone();
    assert_eq!((hits.as_array().unwrap().len(), &hits[0]["name"]), (1, &json!("Ottoline Quist")), "only lookouts");
}

#[test]
fn r19_f55_an_enhanced_licence_is_known_at_the_lane_and_missing_everywhere_else() {
    let playground = Playground::start();
    let (cli, path) = (playground.cli(), playground.text_path("edl.ndjson"));
    let licence = json!({"ref": "wa-1", "kind": "enhanced-licence", "number": "WDL7X1", "country": "USA",
        "name": "Harriet Oakes", "status": "stolen"});
    let card = json!({"ref": "py-1", "kind": "tribal-card", "number": "PY00017", "country": "USA"});
    std::fs::write(&path, format!("{licence}\n{card}\n")).unwrap();
    let imported = cli.json(&["document", "import", "--source", "states", &path]);
    assert_eq!(counts(&imported), [2, 0, 0, 0, 0]);
    playground.caught_up();
    let (lane, desk) = (officer(&playground, "primary"), officer(&playground, "secondary"));
    let check = |cli: &Cli, number: &str| cli.json(&["document", "check", "--number", number, "--country", "USA"]);
    for (number, state, kind) in [("WDL7X1", "stolen", "enhanced-licence"), ("PY00017", "valid", "tribal-card")] {
        let known = check(&lane, number);
        assert_eq!((&known["state"], &known["kind"], &known["id"]), (&json!(state), &json!(kind), &Value::Null));
        let unknown = check(&desk, number);
        assert_eq!(
            (&unknown["state"], &unknown["kind"], &unknown["id"]),
            (&json!("unknown"), &Value::Null, &Value::Null)
        );
        assert_eq!(cli.json(&["document", "find", number])["documents"], json!([]));
    }
    // Guessing its id gets the same response as for a missing record. A fifth miss would suspend the account.
    let [id, missing] =
        ["wa-1", "wa-2"].map(|reference| RecordId::of_source("documents:states", reference).to_string());
    for command in [["document", "show"], ["document", "history"]] {
        let [hidden, missing] = [&id, &missing].map(|id| desk.run(&[&command[..], &[id.as_str()]].concat()));
        assert_eq!(
            (hidden.code, &hidden.stderr, hidden.stdout.as_str()),
            (Some(3), &missing.stderr, ""),
            "{command:?}"
        );
    }
    // An auditor may not see it either, and learns no more from the log.
    let events = playground.cli_as("auditor").run(&["audit", "tail", "--limit", "60"]).ok().lines();
    let reported = |id: &str| -> Vec<(Value, Value)> {
        let of_it = events.iter().filter(|event| event["terms"].to_string().contains(id));
        of_it.map(|event| (event["code"].clone(), event["text"].clone())).collect()
    };
    assert_eq!(reported(&id), vec![(json!("no-record-available"), json!("no record available")); 2], "{events:?}");
    assert_eq!(reported(&id), reported(&missing));
    let by_hand = ["document", "add", "--kind", "tribal-card", "--number", "PY00018", "--country", "USA"];
    cli.run(&by_hand).fails(2, &["document.kind: can be added only by its issuer's feed"]);
}

#[test]
fn a_document_is_entered_by_hand_reported_stolen_and_its_history_stays() {
    let playground = Playground::start();
    let cli = playground.cli();
    let add =
        |more: &[&str]| cli.run(&[&["document", "add", "--number", "L898902C3", "--country", "SWE"], more].concat());
    for (flags, text) in [
        (&["--kind", "seal"][..], "kind: unknown code"),
        (&["--dob", "1974-13"], "birth_date: month 13"),
        (&["--issued", "2999"], "issued: is in the future"),
        (&["--issued", "2020", "--expires", "2019"], "expires: is before the date of issue"),
        (&["--visa-class", "B1"], "visa_class: applies only to visas"),
        (&["--name", "***"], "names[0]: holds no letter"),
    ] {
        add(flags).fails(2, &[text]);
    }
    let created = add(&["--name", "Anna Maria Eriksson", "--dob", "1974-08-12", "--expires", "2012-04-15"]).ok().json();
    let (id, request) = (created["id"].as_str().unwrap(), created["request_id"].as_str().unwrap());
    playground.caught_up();
    let zone = "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F1204159ZE184226B<<<<<10";
    let shown = cli.json(&["document", "check", "--mrz", zone]);
    assert_eq!(
        (&shown["state"], &shown["id"], &shown["holder_differs"]),
        (&json!("expired"), &json!(id), &json!(false))
    );
    assert_eq!(shown["document_checks"].as_array().unwrap().len(), 10, "the whole zone is checked");

    let report = ["document", "status", id, "stolen", "--since", "2012-01-02", "--by", "holder"];
    assert_eq!(cli.json(&report)["version"], 2);
    cli.run(&["document", "status", id, "valid", "--expected-version", "1"]).fails(7, &["error[stale-version]"]);
    let record = cli.json(&["document", "show", id]);
    let document = &record["document"];
    assert_eq!((&document["status"], &document["reported_by"]), (&json!("stolen"), &json!("holder")));
    assert_eq!(document["names"], json!(["Anna Maria Eriksson"]), "the other fields are unchanged");
    let versions = cli.json(&["document", "history", id])["versions"].clone();
    let statuses: Vec<&str> =
        versions.as_array().unwrap().iter().map(|v| v["document"]["status"].as_str().unwrap()).collect();
    assert_eq!(statuses, ["stolen", "valid"]);
    // The document is not a lookout, and its request id cannot create one.
    cli.run(&["lookout", "remove", id]).fails(3, &["no record available"]);
    let other = ["lookout", "create", "--name", "A B", "--action", "refer", "--reason", "r", "--request-id", request];
    cli.run(&other).fails(7, &["error[request-id-reused]"]);
}
