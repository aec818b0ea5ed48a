//! `portcullis gateway` between a real cluster and simulated partners.

mod amqp;
mod folders;
mod https;
mod mail;
mod nist_itl;
mod notices;
mod outage;
mod sftp;
mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::v1;
use portcullis_tests::gateway::{Site, WAIT_MAX};
use portcullis_tests::{wait_for, wanted};
use serde_json::{Value, json};

const FLIGHT: &str = include_str!("../../../../cli/src/playground/samples/flight.edi");
/// Matches the flight's second passenger.
const LOOKOUT: &str = include_str!("../../../../cli/src/playground/samples/lookout.json");
const BOARD: &str = "ERC+0Z";
const REVIEW: &str = "ERC+1Z'\nFTX+AAP+++DO NOT BOARD UNTIL CLEARED";
const TOO_LARGE: usize = (8 << 20) + 1;

/// Sets up an agency, agreement and key, and returns a declaration for lookouts in both directions.
fn lookouts(site: &Site, name: &str, transport: &str, address: &str) -> v1::Interface {
    let partner = name.to_uppercase();
    site.agree(&partner, name, &[name], &["interface-exchange", "manifest-submit"]);
    site.key(name, &partner, name);
    v1::Interface {
        name: name.into(),
        partner,
        agreement: name.into(),
        system: name.into(),
        inbound: vec!["lookout".into()],
        outbound: vec!["lookout".into()],
        transport: transport.into(),
        address: address.into(),
        enabled: true,
        ..Default::default()
    }
}

fn carrier(base: v1::Interface) -> v1::Interface {
    v1::Interface { inbound: vec!["apis".into()], outbound: vec!["apis".into()], format: "edifact".into(), ..base }
}

/// A partner's message with a lookout for each number.
fn message(numbers: Range<usize>) -> String {
    let names = json!([{"kind": "primary", "full": "Quill Marlowe"}]);
    let data = json!({"subject": "person", "names": names, "action": "refer", "reason": "test"});
    json!({"items": Vec::from_iter(numbers.map(|it| json!({"reference": format!("R{it}"), "data": data})))}).to_string()
}

fn create(site: &Site, name: &str) -> String {
    let request = v1::CreateLookoutRequest { lookout: Some(wanted(name, "")), ..Default::default() };
    site.runtime.block_on(site.client("officer").create_lookout(request)).unwrap().id
}

fn items(messages: &[Vec<u8>]) -> Vec<Value> {
    let parse = |body: &Vec<u8>| serde_json::from_slice::<Value>(body).unwrap()["items"].as_array().unwrap().clone();
    messages.iter().flat_map(parse).collect()
}

fn count(messages: &[Vec<u8>], text: &str) -> usize {
    messages.iter().map(|body| String::from_utf8_lossy(body).matches(text).count()).sum()
}

#[track_caller]
fn until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(what, WAIT_MAX, || holds().then_some(()));
}

fn dead_letters(site: &Site, interface: &str) -> Vec<v1::DeadLetter> {
    let request = v1::ListDeadLettersRequest { interface: interface.into(), ..Default::default() };
    site.runtime.block_on(site.client("custodian").list_dead_letters(request)).unwrap().letters
}

/// The references of the records in a feed's messages. Asserts that a record which was resent kept its item id.
fn references(messages: &[Vec<u8>]) -> BTreeSet<String> {
    let mut ids = BTreeMap::new();
    for item in items(messages) {
        let first = ids.entry(item["reference"].as_str().unwrap().to_string()).or_insert(item["id"].clone());
        assert_eq!(*first, item["id"]);
    }
    ids.into_keys().collect()
}

/// Checks that the cluster has exactly the lookouts of `message(0..total)`, each written once. Returns their ids.
fn stored_once(site: &Site, total: usize) -> BTreeSet<String> {
    let (client, mut records) = (site.client("officer"), Vec::new());
    let mut request = v1::ListLookoutsRequest { page_size: 500, ..Default::default() };
    loop {
        let page = site.runtime.block_on(client.list_lookouts(request.clone())).unwrap();
        records.extend(page.lookouts);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    let found: BTreeSet<_> = records.iter().map(|record| (record.source_ref.clone(), record.version)).collect();
    assert_eq!((records.len(), found), (total, (0..total).map(|number| (format!("R{number}"), 1)).collect()));
    records.into_iter().map(|record| record.id).collect()
}
