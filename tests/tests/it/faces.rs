//! Photographs and face comparisons from the command line, through a real gateway, to the simulated partner; and
//! the photograph that a referral keeps for secondary.

use client::v1;
use model::records::case::lane_finding::CHIP_PHOTOGRAPH;
use portcullis_tests::gateway::{Site, WAIT_MAX};
use portcullis_tests::{Cli, Playground, PlaygroundOptions, Program, Ran, wait_for};
use serde_json::{Value, json};

use crate::islands::{authorise, end_the_drill, status_when, with_a_port};
use crate::primary::{each, text};

const FACE: &[u8] = include_bytes!("../../../crates/portrait/tests/images/lossless.jp2");
const OTHER: &[u8] = include_bytes!("../../../crates/portrait/tests/images/grey.jp2");

fn dg2() -> Vec<u8> {
    let length = |bytes: usize| ((FACE.len() + bytes) as u32).to_be_bytes();
    let record = [&b"FAC\x00010\x00"[..], &length(46), &[0, 1], &length(32), &[0; 28], FACE].concat();
    let tags: [&[u8]; 4] = [&[0x5F, 0x2E], &[0x7F, 0x60], &[0x7F, 0x61], &[0x75]];
    let wrap = |inner: Vec<u8>, tag: &[u8]| [tag, &[0x82], &(inner.len() as u16).to_be_bytes(), &inner].concat();
    tags.into_iter().fold(record, wrap)
}

#[test]
fn a_chips_photograph_is_saved_and_compared_by_the_simulated_partner() {
    let site = Site::start(1);
    let (playground, cli) = (&site.playground, site.playground.cli());
    let arguments = ["--output", "json", "face", "simulate"].map(String::from);
    let simulator = Program::start("portcullis", &arguments, &playground.path("simulator.log"));
    let ready = wait_for("the simulator listens", WAIT_MAX, || {
        simulator.output().lines().find_map(|line| serde_json::from_str::<Value>(line).ok())
    });
    site.agree("FBI", "isa", &["link"], &["interface-exchange"]);
    site.key("ident", "FBI", "link");
    site.declare(v1::Interface {
        name: "ident".into(),
        partner: "FBI".into(),
        agreement: "isa".into(),
        system: "link".into(),
        address: ready["address"].as_str().unwrap().into(),
        query: Some(v1::InterfaceQuery { service: "face".into(), deadline_ms: 30_000, ..Default::default() }),
        enabled: true,
        ..Default::default()
    });
    let gateway = site.gateway();
    gateway.wait_metric("ident", "lease_held", 1..);

    let [chip, other, out] = ["dg2.bin", "other.jp2", "photographs"].map(|name| playground.text_path(name));
    std::fs::write(&chip, dg2()).unwrap();
    std::fs::write(&other, OTHER).unwrap();
    let save = ["face", "photographs", "--dg2", &chip, "--out", &out];
    let saved = cli.json(&save);
    let file = saved["photographs"][0]["file"].as_str().unwrap();
    assert!(file.ends_with("1-chip.png") && std::fs::read(file).unwrap().starts_with(b"\x89PNG"));
    cli.run(&save).fails(2, &["is not empty"]);
    for (live, result, score) in [(file, "same", 100), (other.as_str(), "different", 0)] {
        let answer = cli.json(&["face", "compare", live, "--dg2", &chip]);
        assert_eq!(json!([answer["result"], answer["score"]]), json!([result, score]), "{answer}");
        assert!(answer["system"].as_str().unwrap().contains("not faces"));
    }
    cli.run(&["face", "compare", &chip, "--dg2", &chip]).fails(2, &["is not JPEG"]);
}

/// Writes the specimen passports, and returns their folder.
fn specimens(playground: &Playground) -> String {
    let folder = playground.text_path("specimens");
    playground.cli().json(&["generate", "passports", "--out", &folder]);
    folder
}

/// Inspects a party of specimens, each with its chip.
fn examine(cli: &Cli, specimens: &str, party: &[&str]) -> Ran {
    let mut flags = Vec::new();
    for (number, name) in (1..).zip(party) {
        flags.push(format!("--mrz={specimens}/{name}/zone.txt"));
        for (flag, file) in [("sod", "sod"), ("dg", "dg1"), ("dg", "dg2")] {
            flags.push(format!("--{flag}={number}={specimens}/{name}/{file}.bin"));
        }
    }
    let line = ["primary", "inspect", "--lane", "4"].into_iter().chain(flags.iter().map(String::as_str));
    cli.run(&Vec::from_iter(line)).ok()
}

/// The captions of the images on one crossing of a decision.
fn captions(cli: &Cli, recorded: &Value, place: usize) -> Vec<String> {
    let listed = cli.json(&["image", "list", recorded["crossings"][place].as_str().unwrap()]);
    each(listed["rows"].as_array().unwrap(), "caption").into_iter().map(String::from).collect()
}

#[test]
fn a_referral_keeps_a_doubted_chips_photograph_and_stands_without_it() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let (cli, specimens) = (playground.cli(), specimens(&playground));
    let proposed = cli.json(&["--as", "registrar", "trust", "import", &format!("{specimens}/trust"), "--yes"]);
    cli.json(&["--as", "custodian", "approve", text(&proposed, "proposal"), "--yes"]);
    let [valid, forged] = ["genuine", "forged"].map(|name| format!("{specimens}/{name}/zone.txt"));
    let chip = format!("2={specimens}/forged/dg2.bin");

    let inspected = examine(&cli, &specimens, &["genuine", "forged"]).says(&[&format!("--doubted-chip {chip}")]);
    assert!(!inspected.stderr.contains("traveller 1"), "{}", inspected.stderr);
    let answer = inspected.json();
    let party = ["primary", "dispose", text(&answer, "encounter"), "--lane", "4", "--mrz", &valid, "--mrz", &forged];
    let decide = |flags: &[&str]| {
        cli.run(&[&party[..], &["--disposition", "withdrawn", "--disposition", "referred"], flags].concat()).ok()
    };

    let missing = format!("2={specimens}/missing.bin");
    let first = decide(&["--doubted-chip", &missing]).says(&["was not kept", "missing.bin", "The decision stands"]);
    let recorded = first.json();
    let id = text(&recorded, "request_id");
    first.says(&[&format!("--request-id {id}")]);
    let (no_face, withdrawn) = (format!("2={specimens}/forged/dg1.bin"), format!("{specimens}/genuine/dg2.bin"));
    decide(&["--request-id", id, "--doubted-chip", &no_face]).says(&["was not kept", "data group 2"]);
    decide(&["--request-id", id, "--doubted-chip", &chip, "--doubted-chip", &no_face]).says(&["more than once"]);
    assert!(captions(&cli, &recorded, 1).is_empty());

    let again = decide(&["--request-id", id, "--doubted-chip", &withdrawn, "--doubted-chip", &chip]);
    let again = again.says(&["was not referred", "traveller 2: secondary has the chip's photograph"]).json();
    assert_eq!(again["crossings"], recorded["crossings"]);
    assert!(captions(&cli, &recorded, 0).is_empty());
    assert_eq!(captions(&cli, &recorded, 1), [CHIP_PHOTOGRAPH]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_pending_referral_gets_its_chips_photograph_when_it_is_repeated_after_delivery() {
    let (playground, port) = with_a_port();
    let (inland, specimens) = (playground.cli_of(1), specimens(&playground));
    authorise(&port);
    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the port is cut off", |status| status["connected"] == false);

    let answer = examine(&port, &specimens, &["forged"]).says(&["--doubted-chip"]).json();
    let [zone, chip] = ["zone.txt", "dg2.bin"].map(|file| format!("{specimens}/forged/{file}"));
    let party = ["primary", "dispose", text(&answer, "encounter"), "--lane", "4", "--mrz", &zone];
    let refer = [&party[..], &["--disposition", "referred", "--doubted-chip", &chip]].concat();
    let recorded = port.run(&refer).ok().says(&["was not kept", "pending", "read the chip again"]).json();
    assert_eq!(recorded["pending"], true);

    end_the_drill(&inland);
    status_when(&port, "the port is connected", |status| status["connected"] == true);
    status_when(&inland, "the backlog is empty", |status| status["decisions_undelivered"] == 0);
    let again = port.run(&[&refer[..], &["--request-id", text(&recorded, "request_id")]].concat()).ok();
    assert_eq!(again.says(&["secondary has the chip's photograph"]).json()["crossings"], recorded["crossings"]);
    assert_eq!(captions(&port, &recorded, 0), [CHIP_PHOTOGRAPH]);
}
