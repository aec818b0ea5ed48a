//! `batch`: its report, its exit codes, and resuming after an interruption.

use std::path::Path;

use portcullis_tests::{Playground, generate_lists};
use serde_json::{Value, json};

use crate::no_false_clear::{create, one_node};

fn answers(path: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    assert!(text.ends_with('\n'));
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_batch_interrupted_in_mid_line_resumes_and_gives_the_same_report() {
    let playground = Playground::start();
    let cli = playground.cli();
    let lists = generate_lists(&playground.path("lists"), 500, 11);
    cli.json(&["import", "--format", "csv", "--source", "synthetic", &lists.file("list.csv")]);
    // A batch may use any node, and reads its local replicas.
    playground.caught_up();
    let (whole, truncated) = (playground.path("whole.ndjson"), playground.path("cut.ndjson"));
    let run = |out: &Path| {
        let (input, out) = (lists.file("travellers.csv"), out.to_string_lossy().into_owned());
        cli.json(&["batch", "--in", &input, "--out", &out, "--concurrency", "16"])
    };
    let summary = run(&whole);
    assert_eq!((&summary["rows"], &summary["resumed"]), (&json!(200), &json!(0)));
    let expected = answers(&whole);
    assert_eq!(
        expected.iter().map(|line| line["row"].as_u64().unwrap()).collect::<Vec<_>>(),
        (1..=200).collect::<Vec<_>>()
    );
    assert!(expected.iter().any(|line| !line["hits"].as_array().unwrap().is_empty()));

    let bytes = std::fs::read(&whole).unwrap();
    let complete = |upto: usize| bytes[..upto].iter().filter(|byte| **byte == b'\n').count() as u64;
    for upto in [0, 5, bytes.len() / 2, bytes.len() - 1, bytes.len()] {
        std::fs::write(&truncated, &bytes[..upto]).unwrap();
        let summary = run(&truncated);
        assert_eq!((&summary["rows"], &summary["resumed"]), (&json!(200), &json!(complete(upto))), "cut at {upto}");
        assert_eq!(answers(&truncated), expected, "cut at {upto}");
    }
}

#[test]
fn a_bad_row_gets_its_error_and_the_rest_is_answered() {
    let playground = Playground::start();
    let cli = playground.cli();
    cli.json(&["lookout", "create", "--name", "Balthazar Nkemelu", "--action", "refer", "--reason", "r"]);
    playground.caught_up();
    let (input, out) = (playground.path("rows.csv"), playground.path("out.ndjson"));
    let rows = "id,name,dob\n1,Balthazar Nkemelu,1970\n2,Somebody,1970-13-01\n3,,\n4,Balthazar Nkemelu,\n";
    std::fs::write(&input, rows).unwrap();
    let (input, out_text) = (input.to_string_lossy().into_owned(), out.to_string_lossy().into_owned());
    let summary = cli.json(&["batch", "--in", &input, "--out", &out_text]);
    assert_eq!((&summary["rows"], &summary["errors"], &summary["with_hits"]), (&json!(4), &json!(2), &json!(2)));
    let lines = answers(&out);
    assert!(lines[1]["error"].as_str().unwrap().contains("month 13"), "{}", lines[1]);
    assert!(lines[2]["error"].as_str().unwrap().contains("needs a name"), "{}", lines[2]);
    assert_eq!(lines[3]["hits"][0]["name"], "Balthazar Nkemelu");
}

/// A column of a report.
fn reported(path: &str, title: &str) -> Vec<String> {
    const FIELDS: &[table::Field] = &[table::Field::new("Outcome", table::Kind::Reference, "")];
    let schema = table::Schema { fields: FIELDS, purpose: table::Purpose::Screening };
    let report = table::Table::open(&table::Input::open(path.as_ref()).unwrap(), schema, &Default::default()).unwrap();
    let at = report.headers().iter().position(|header| header == title).unwrap();
    report.map(|row| row.unwrap().cells.get(at).cloned().unwrap_or_default()).collect()
}

const PARTY: &str = "Surname;First Name;Born;Passport No;Seat;Maiden name\n\
    Nkemelu;Balthazar;02/01/1970;-;=1+1;\n\
    Lindqvarn;Bertil;;007712;2A;\n\
    ;;;;;\n\
    Dunwoody;Marek;;5.33E+11;2B;\n\
    Charvenay;Odile;;;2C;Fennelot\n\
    Talbourdin;Remi;;N7700033, XDA554433;2D;\n";

#[test]
fn a_report_keeps_the_columns_and_belongs_to_its_input() {
    let (playground, cli) = one_node();
    create(&cli, &["--name", "Balthazar Nkemelu", "--dob", "1970-02-01", "--document", "XDA554433"]);
    let input = playground.write("party.csv", PARTY);
    let [out, xlsx, csv] = ["out", "report.xlsx", "report.csv"].map(|name| playground.text_path(name));
    let run = |input: &str, flags: &[&str]| cli.run(&[&["batch", "--in", input], flags].concat());
    let outcomes = ["hit", "clear", "not checked", "clear", "hit"];

    run(&input, &["--out", &out, "--report", &xlsx]).ok().says(&["`Maiden name` as related_name; not used: `Seat`"]);
    assert_eq!(reported(&xlsx, "Outcome"), outcomes);
    for (title, row, value) in
        [("Seat", 0, "=1+1"), ("Passport No", 1, "007712"), ("Matched name", 4, "Balthazar Nkemelu")]
    {
        assert_eq!(reported(&xlsx, title)[row], value);
    }
    let receipts = reported(&xlsx, "Receipt");
    assert_eq!(cli.json(&["audit", "shown", "--receipt", &receipts[1]])["compared"], "same");
    let lines = answers(out.as_ref());
    assert_eq!((lines[0]["hits"].as_array().unwrap().len(), &lines[2]["file_row"]), (1, &json!(5)));

    std::fs::write(&out, format!("{}\n{}\n{{\"ro", lines[0], lines[1])).unwrap();
    assert_eq!(run(&input, &["--out", &out, "--report", &csv]).ok().json()["resumed"], 2);
    assert_eq!(reported(&csv, "Outcome"), outcomes);
    assert_eq!(reported(&csv, "Receipt")[..2], receipts[..2]);
    run(&input, &["--out", &out, "--strict"]).fails(1, &["1 of 5 rows not fully checked"]);

    let before = std::fs::read(&out).unwrap();
    let other = playground.write("other.csv", PARTY.replace("Bertil", "Bertel"));
    run(&other, &["--out", &out, "--report", &xlsx]).fails(2, &["answers of another input"]);
    run(&input, &["--out", &out, "--date-order", "dmy"]).fails(2, &["other flags"]);
    assert!(!Path::new(&xlsx).exists() && std::fs::read(&out).unwrap() == before);

    run(&input, &["--report", &playground.text_path("./party.csv")]).fails(2, &["same file as the input"]);
    run("missing.csv", &["--report", &input]).fails(1, &["missing.csv"]);
    assert_eq!(std::fs::read_to_string(&input).unwrap(), PARTY);
    run(&input, &[]).fails(2, &["--report", "--out"]);
    run(&playground.write("bad.csv", "name,dob\n,1970\n"), &["--report", &csv]).fails(1, &["no row was fully checked"]);
    assert_eq!(reported(&csv, "Outcome"), ["not checked"]);

    let (pipe, mut writer) = std::io::pipe().unwrap();
    std::io::Write::write_all(&mut writer, PARTY.as_bytes()).unwrap();
    drop(writer);
    cli.run_with(&["batch", "--in", "/dev/stdin", "--report", &csv], pipe.into()).ok();
    assert_eq!(reported(&csv, "Outcome"), outcomes);
}
