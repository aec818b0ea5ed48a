//! Generates the manual's table of systems from the catalogue. `PORTCULLIS_REWRITE=1` updates the page.

use portcullis_tests::workspace_root;

use super::catalogue;
use super::partner::Entry;

const PAGE: &str = "docs/integrate/systems.md";
/// The table ends the page.
const HEADER: &str = "| Entry | Purpose | It sends | It gets | Format | Transport | Format tested against |\n\
                      | --- | --- | --- | --- | --- | --- | --- |\n";

/// The best evidence for a format or query protocol. Change it only together with the test that gives the evidence.
fn evidence(format: &str) -> &'static str {
    match format {
        "json" | "csv" | "adapter" | "nlets-xml" => "Own simulator",
        "edifact" => "Own simulator; public samples",
        "niem" => "Own simulator; NIEM's schemas",
        "enoad" | "eapis" => "Official schema",
        "nist-itl" => "Independent implementation",
        _ => panic!("say what {format} was tested against"),
    }
}

fn codes(codes: &[String]) -> String {
    Vec::from_iter(codes.iter().map(|it| format!("`{it}`"))).join(", ")
}

/// The data types, with `encounter` replaced by those of its kinds that the entry carries.
fn data(entry: &Entry, types: &[String]) -> String {
    let kinds = ["crossing", "cmir", "i94"].map(String::from);
    let kinds = Vec::from_iter(kinds.into_iter().filter(|it| entry.kinds.is_empty() || entry.kinds.contains(it)));
    let named = types.iter().flat_map(|it| if it == "encounter" { kinds.clone() } else { vec![it.clone()] });
    if types.is_empty() { "Nothing".into() } else { codes(&Vec::from_iter(named)) }
}

fn row(entry: &Entry) -> String {
    let Entry { name, description, transport, .. } = entry;
    let (sends, gets) = (data(entry, &entry.inbound), data(entry, &entry.outbound));
    let (sends, gets, format) = match (&entry.query, entry.format.as_str()) {
        (Some(query), _) => {
            let protocol = if query.protocol.is_empty() { "adapter" } else { query.protocol.as_str() };
            ("Answers".to_string(), "Queries".to_string(), protocol)
        }
        (None, format @ ("edifact" | "enoad" | "eapis")) => (sends, "Its own answers".to_string(), format),
        (None, format) if entry.fields.is_empty() => (sends, gets, format),
        (None, format) => (sends, format!("Some fields of {gets}"), format),
    };
    format!("| `{name}` | {description} | {sends} | {gets} | `{format}` | `{transport}` | {} |\n", evidence(format))
}

#[test]
fn the_table_of_systems_is_what_the_catalogue_declares() {
    let path = workspace_root().join(PAGE);
    let page = std::fs::read_to_string(&path).unwrap();
    let (text, documented) = page.split_once(HEADER).expect("the table's header");
    let declared: String = catalogue().iter().map(row).collect();
    if std::env::var_os("PORTCULLIS_REWRITE").is_some() {
        std::fs::write(&path, [text, HEADER, &declared].concat()).unwrap();
    } else {
        assert_eq!(documented, declared, "run this test with PORTCULLIS_REWRITE=1");
    }
}
