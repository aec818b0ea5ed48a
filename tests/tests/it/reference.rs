//! Reference tables: shown with what each code means, put as a whole, refused row by row, and every version kept.

use std::time::Duration;

use portcullis_tests::{Playground, wait_for};
use serde_json::{Value, json};

fn codes(table: &Value) -> Vec<&str> {
    table["entries"].as_array().unwrap().iter().map(|entry| entry["code"].as_str().unwrap()).collect()
}

#[test]
fn a_table_is_put_as_a_whole_and_every_version_stays_readable() {
    let playground = Playground::start();
    let cli = playground.cli();
    let write = |name: &str, text: &str| playground.write(name, text);
    let listed = cli.json(&["table", "list"]);
    let names: Vec<&str> =
        listed["tables"].as_array().unwrap().iter().map(|table| table["table"].as_str().unwrap()).collect();
    assert_eq!(names.len(), 8, "{names:?}");
    let switch = || cli.json(&["table", "show", "entry-rules-switch"]);
    assert_eq!(codes(&switch()), ["on"], "a new installation has the entry rules on");
    cli.run(&["table", "switch", "entry-rules", "off"]).fails(7, &["waits for a second person"]);
    assert_eq!(codes(&switch()), ["on"]);
    assert_eq!(codes(&cli.json(&["table", "show", "entry-rules", "citizen"])), ["citizen", "citizen-card"]);
    assert!(
        listed["tables"].as_array().unwrap().iter().all(|table| table["version"] == 0),
        "no table was imported yet"
    );
    let class = cli.json(&["table", "show", "classes-of-admission", "b1"]);
    assert_eq!(class["entries"][0]["text"], "Temporary visitor for business");
    let found = cli.json(&["table", "show", "ports", "--find", "san y"]);
    assert_eq!((codes(&found), &found["part"]), (vec!["2504"], &json!(true)));

    let csv = write("ports.csv", "code,text,state,valid_until\n3004,Blaine,WA,\n9901,Old Bridge,TX,2026-06-30\n");
    let put = cli.json(&["table", "import", "ports", &csv]);
    assert_eq!((&put["version"], &put["change"]), (&json!(1), &json!("created")));
    for node in 1..=3 {
        let ports = playground.cli_of(node).json(&["table", "show", "ports"]);
        assert_eq!((codes(&ports), &ports["version"]), (vec!["3004", "9901"], &json!(1)), "through node {node}");
        assert_eq!((&ports["put_by"], &ports["part"]), (&json!("registrar"), &Value::Null));
        let last = &ports["entries"][1];
        assert_eq!((&last["valid_until"], &last["fields"]), (&json!("2026-06-30"), &json!({ "state": "TX" })));
    }

    // The output can be imported again, and names the version that it came from.
    let shown = write("ports.json", &cli.json(&["table", "show", "ports"]).to_string());
    assert_eq!(cli.json(&["table", "import", "ports", &shown])["version"], 2);
    cli.run(&["table", "import", "ports", &shown]).fails(7, &["error[stale-version]", "version 2"]);
    let one = write("one.csv", "code,text\n2504,San Ysidro\n");
    let preview = ["ports: 1 added, 0 changed, 2 removed, 0 unchanged", "added    2504", "removed  3004  Blaine"];
    assert_eq!(cli.run(&["table", "import", "ports", &one]).ok().says(&preview).json()["version"], 3);
    assert_eq!(codes(&cli.json(&["table", "show", "ports"])), ["2504"]);
    assert_eq!(codes(&cli.json(&["table", "show", "ports", "--version", "1"])), ["3004", "9901"]);
    cli.run(&["table", "show", "ports", "--version", "9"]).fails(2, &["no version 9 of ports"]);

    // The event of a change reaches the log a moment after its answer.
    let events = wait_for("three events record it", Duration::from_secs(10), || {
        let events = cli.run(&["audit", "search", "--kind", "table-put", "--verdict", "changed"]).ok().lines();
        (events.len() >= 3).then_some(events)
    });
    assert!(events.iter().all(|event| event["user"] == "registrar"), "{events:?}");
}

#[test]
fn ports_that_are_added_at_once_are_all_kept_with_the_others() {
    let playground = Playground::start();
    let cli = playground.cli();
    let add = |code: &str, name: &str| cli.run(&["port", "add", code, name, "--time-zone", "America/Chicago"]);
    let ports = || cli.json(&["table", "show", "ports"])["entries"].as_array().unwrap().clone();
    let before = ports();
    // The first change opens the session that the others share.
    assert_eq!(add("9901", "Bridge").ok().json(), json!({ "code": "9901", "version": 1, "change": "created" }));
    std::thread::scope(|scope| {
        for code in ["9902", "9903", "9904"] {
            scope.spawn(move || add(code, "Ferry").ok());
        }
    });
    let after = ports();
    assert_eq!(after.len(), before.len() + 4);
    assert!(before.iter().all(|port| after.contains(port)));

    assert_eq!(add("9901", "Bridge").ok().json(), json!({ "code": "9901", "version": 4, "change": "unchanged" }));
    add("2504", "Bridge").fails(2, &["port 2504 exists already, as San Ysidro"]);
    cli.run(&["record", "port", "add", "9905", "Pier", "--time-zone", "Texas"]).fails(2, &["--time-zone"]);
    assert_eq!(ports(), after);
}

#[test]
fn a_file_with_wrong_rows_changes_nothing_and_names_them_all() {
    let playground = Playground::start();
    let cli = playground.cli();
    let import = |table: &str, text: &str| {
        std::fs::write(playground.path("table"), text).unwrap();
        cli.run(&["table", "import", table, &playground.text_path("table")])
    };
    let wrong = "code,text,valid_from\nB1,Business,\nb1,Again,\n,Nobody,\nF1,Student,2027-13-01\nJ1\n";
    import("classes-of-admission", wrong).fails(
        2,
        &[
            "4 rows are wrong, and nothing was changed",
            "row 3: code: `b1` is listed twice",
            "row 4: code: is empty",
            "row 5: valid_from: month 13 does not exist",
            "row 6: row: has 1 cells, the header 3",
        ],
    );
    import("port", "code,text\n1,x\n").fails(2, &["table: unknown code; use one of countries, ports"]);
    import("ports", "colour\nred\n").fails(2, &["the header has no column `code`"]);
    import("ports", "code,text\n").fails(2, &["entries: are missing"]);
    import("ports", r#"{"entries":[{"code":"1","txt":"x"}]}"#).fails(2, &["unknown field `txt`"]);
    import("plate-jurisdictions", "code,text,country\nTX,Texas,USA\nXX,Nowhere,QQQ\n")
        .fails(2, &["entries[1].country: `QQQ` is not an active code in the table countries"]);
    let long = format!("code,text\nA,{}\n", "x".repeat(100_000));
    import("ports", &long).fails(2, &["row 2: text: has 100000 characters, at most 500 are allowed"]);

    std::fs::write(playground.path("good"), "code,text\n1,x\n").unwrap();
    let supervisor = playground.cli_as("supervisor");
    supervisor.run(&["table", "import", "ports", &playground.text_path("good")]).fails(7, &["R11 FUNC"]);
    let listed = cli.json(&["table", "list"]);
    assert!(listed["tables"].as_array().unwrap().iter().all(|table| table["version"] == 0), "{listed}");
}
