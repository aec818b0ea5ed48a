//! Runs the commands of `docs/security/verification.md` with the script of `docs/security/audit-script.md`.

use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use portcullis_tests::{MovedClock, Playground, PlaygroundOptions, wait_for, workspace_root};
use serde_json::json;

/// The queries before and after the earlier checkpoint. Together they exceed one bundle of 256 exported events, and
/// leave the last bundle partly filled.
const QUERY_COUNT: [u32; 2] = [180, 420];
/// The index, within its year's log, of the event that the page proves and then tampers with.
const EVENT_INDEX: u64 = 2;
/// The fewest shell blocks that the page must have: those that must succeed, and those that must detect tampering.
const BLOCKS_MIN: (usize, usize) = (6, 4);

/// A fenced block of a page.
pub struct Block<'a> {
    /// The text after its opening fence, such as `sh fails`.
    pub info: &'a str,
    pub text: String,
}

/// The fenced blocks of a page.
pub fn blocks(page: &str) -> Vec<Block<'_>> {
    let (mut blocks, mut lines) = (Vec::new(), page.lines());
    while let Some(line) = lines.next() {
        if let Some(info) = line.strip_prefix("```") {
            let text = lines.by_ref().take_while(|line| *line != "```").map(|line| format!("{line}\n")).collect();
            blocks.push(Block { info: info.trim(), text });
        }
    }
    blocks
}

/// Whether a block's commands succeed in a directory, with their output.
fn run(block: &Block<'_>, dir: &Path) -> (bool, String, String) {
    let mut command = Command::new("bash");
    command.args(["-eu", "-c", &block.text]).current_dir(dir).stdin(Stdio::null());
    let output = command.env_remove("PORTCULLIS_CONTEXT").env("PYTHONDONTWRITEBYTECODE", "1").output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.success(), text(&output.stdout), text(&output.stderr))
}

fn send_queries(playground: &Playground, part: &str, count: u32) {
    let mut rows = String::from("name\n");
    (0..count).for_each(|row| writeln!(rows, "Somebody {part} {row}").unwrap());
    let (input, out) = (playground.text_path(&format!("{part}.csv")), playground.text_path(&format!("{part}.ndjson")));
    std::fs::write(&input, rows).unwrap();
    let summary = playground.cli().json(&["batch", "--in", &input, "--out", &out, "--concurrency", "16"]);
    assert_eq!((&summary["rows"], &summary["errors"]), (&json!(count), &json!(0)), "{summary}");
}

#[test]
fn the_page_for_a_sceptical_inspector_holds_word_for_word() {
    // Start in the previous year and write a few events, so that there is an earlier year's log.
    let clock = MovedClock::at("2026-12-31T23:50:00Z");
    let mut playground = Playground::start_with(PlaygroundOptions { clock: Some(clock.clone()), ..Default::default() });
    let cli = playground.cli();
    let dir = playground.path("inspector");
    std::fs::create_dir(&dir).unwrap();
    let [log, event, events] =
        ["log", "event", "events"].map(|name| playground.text_path(&format!("inspector/{name}")));

    cli.json(&["lookout", "create", "--name", "Isolde Brandywine", "--action", "refer", "--reason", "r"]);
    clock.set("2027-01-01T00:00:30Z");
    send_queries(&playground, "earlier", QUERY_COUNT[0]);
    let earlier_checkpoint = wait_for("witnesses have cosigned the log", Duration::from_secs(20), || {
        let published = cli.json(&["audit", "checkpoint"]);
        (published["witnessed"]["size"].as_u64() > Some(QUERY_COUNT[0].into())).then_some(published)
    });
    std::fs::write(dir.join("earlier-checkpoint"), earlier_checkpoint["witnessed"]["note"].as_str().unwrap()).unwrap();
    send_queries(&playground, "later", QUERY_COUNT[1]);
    let exported = cli.json(&["audit", "export", "--out", &log]);
    assert!(
        exported["size"].as_u64() > earlier_checkpoint["witnessed"]["size"].as_u64(),
        "{exported} {earlier_checkpoint}"
    );
    let index = (exported["first"].as_u64().unwrap() + EVENT_INDEX).to_string();
    // The export is an event too, so the proof may be for a larger log.
    let proven = cli.json(&["audit", "prove", "--index", &index, "--out", &event]);
    let found = cli.json(&["audit", "search", "--kind", "batch-row", "--limit", "20", "--out", &events]);
    let last_year = cli.json(&["audit", "checkpoint", "--year", "2026"])["witnessed"].clone();
    std::fs::write(dir.join("last-year-checkpoint"), last_year["note"].as_str().unwrap()).unwrap();
    for (source, name) in [("audit.policy", "audit.policy"), ("context.json.receipts", "receipts")] {
        std::fs::copy(playground.data_dir().join(source), dir.join(name)).unwrap();
    }
    // None of our programs runs during the verification.
    playground.stop();

    let pages = ["docs/security/verification.md", "docs/security/audit-script.md"];
    let page = pages.map(|page| std::fs::read_to_string(workspace_root().join(page)).unwrap()).concat();
    let blocks = blocks(&page);
    let scripts: Vec<&Block<'_>> = blocks.iter().filter(|block| block.info == "python").collect();
    assert_eq!(scripts.len(), 1, "the page has one script");
    std::fs::write(dir.join("inspect_log.py"), &scripts[0].text).unwrap();

    let (mut succeeded, mut failed) = (Vec::new(), Vec::new());
    for block in blocks.iter().filter(|block| block.info.split(' ').next() == Some("sh")) {
        let (succeeds, stdout, stderr) = run(block, &dir);
        let output = format!("{}\nstdout: {stdout}\nstderr: {stderr}", block.text);
        match block.info {
            "sh" => {
                assert!(succeeds, "these commands fail: {output}");
                succeeded.push(stdout);
            }
            "sh fails" => {
                assert!(!succeeds, "these commands must find something wrong: {output}");
                // The alteration is reported properly, not by a crash.
                assert!(!stderr.contains("Traceback"), "{output}");
                failed.push(stdout);
            }
            info => panic!("unknown code block type `{info}`: {output}"),
        }
    }
    assert!(
        succeeded.len() >= BLOCKS_MIN.0 && failed.len() >= BLOCKS_MIN.1,
        "{} and {}",
        succeeded.len(),
        failed.len()
    );
    let any_contains = |output: &[String], part: &str| output.iter().any(|stdout| stdout.contains(part));
    assert!(
        any_contains(&succeeded, &format!("log: {} events with their payloads", exported["size"])),
        "{succeeded:?}"
    );
    assert!(
        any_contains(&succeeded, &format!("proof: this is event {EVENT_INDEX} of a log of {} events", proven["size"])),
        "{succeeded:?}"
    );
    assert!(
        any_contains(&succeeded, &format!("events: {} events with their payloads, each proven", found["events"])),
        "{succeeded:?}"
    );
    let grew = format!(
        "grew: its first {} events are those of the earlier checkpoint",
        earlier_checkpoint["witnessed"]["size"]
    );
    assert!(any_contains(&succeeded, &grew), "{succeeded:?}");
    assert!(
        any_contains(&succeeded, &format!("follows: 2026 ended with the {} events", last_year["size"])),
        "{succeeded:?}"
    );
    // A query with a partial answer is repeated, and gets a receipt each time.
    let receipt_count = |stdout: &String| stdout.split_once("receipts: ")?.1.split(' ').next()?.parse::<u32>().ok();
    assert!(succeeded.iter().find_map(receipt_count) >= Some(QUERY_COUNT.iter().sum()), "{succeeded:?}");
    assert!(any_contains(&failed, "has no event, receipt"), "{failed:?}");
    assert!(failed[0].contains(&format!("event {EVENT_INDEX} was altered")), "{}", failed[0]);
    assert!(any_contains(&failed, "was signed"), "the signed root exposes altered hashes: {failed:?}");
    assert!(any_contains(&failed, &format!("the payload of event {EVENT_INDEX} was altered")), "{failed:?}");
}
