//! Photographs and face comparisons from the command line, through a real gateway, to the simulated partner.

use client::v1;
use portcullis_tests::gateway::{Site, WAIT_MAX};
use portcullis_tests::{Program, wait_for};
use serde_json::{Value, json};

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
