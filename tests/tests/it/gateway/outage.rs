//! Boarding updates while a records group is down.

use model::access::interface::Interface;
use model::base::ids::RecordId;
use portcullis_tests::{Playground, PlaygroundOptions, binary};

use super::*;

/// The records group that owns an id, in a cluster with two such groups whose slots have not moved.
fn group_of(id: RecordId) -> String {
    format!("records-{}", id.slot().0 % 2)
}

/// Two voters of the group `lost` that can be killed while every other group keeps its quorum.
fn losable_pair(playground: &Playground, lost: &str) -> Option<[u64; 2]> {
    let status = playground.cli_of(1).json(&["cluster", "status"]);
    let voters = |group: &Value| Vec::from_iter(group["voters"].as_array().unwrap().iter().filter_map(Value::as_u64));
    let (lost_group, others): (Vec<&Value>, Vec<&Value>) =
        status["groups"].as_array()?.iter().partition(|it| it["group"] == lost);
    let [a, b, c] = voters(lost_group.first()?).try_into().ok()?;
    let keeps_quorum = |voters: Vec<u64>, pair: &[u64; 2]| {
        voters.iter().filter(|voter| !pair.contains(voter)).count() * 2 > voters.len()
    };
    [[a, b], [a, c], [b, c]].into_iter().find(|pair| others.iter().all(|group| keeps_quorum(voters(group), pair)))
}

#[test]
#[ignore = "long: scripts/test --full"]
fn boarding_updates_go_on_while_the_group_with_the_lease_is_down() {
    // Five nodes, because with six each records group shares all its voters with another group and cannot fail alone.
    // With `node_program` set, all nodes bootstrap together. If they joined one by one, a records group could get the
    // audit group's voters.
    let node_program = Some(binary("portcullis-node"));
    let options = PlaygroundOptions { nodes: 5, records_groups: 2, node_program, ..Default::default() };
    let site = Site::on(Playground::start_with(options));
    site.declare(carrier(lookouts(&site, "airline", "folder", "airline")));
    let (airline, officer) = (site.system(&site.key("airline", "AIRLINE", "airline")), site.client("officer"));
    let (gateway, lost) = (site.gateway_with_lease(4), group_of(Interface::object("airline")));
    gateway.wait_metric("airline", "lease_held", 1..);

    let traveller = v1::ManifestTraveller {
        surname: "Brandtner".into(),
        given_names: "Ivo".into(),
        birth_date: "1981-06-14".into(),
        documents: vec![v1::ManifestDocument { number: "P0000001".into(), ..Default::default() }],
        ..Default::default()
    };
    let is_cleared_elsewhere = |number: u32| {
        let journey =
            v1::Journey { number: format!("ZZ{number}"), departure: "2020-03-01".into(), ..Default::default() };
        let manifest =
            v1::Manifest { journey: Some(journey), travellers: vec![traveller.clone()], ..Default::default() };
        let request = v1::SubmitManifestRequest { manifest: Some(manifest), ..Default::default() };
        let receipt = site.runtime.block_on(airline.submit_manifest(request)).unwrap().receipts.remove(0);
        receipt.results[0].result == "board" && group_of(receipt.flight.parse().unwrap()) != lost
    };
    assert!((1..50).any(is_cleared_elsewhere));

    let pair = wait_for("the group can be lost alone", WAIT_MAX, || losable_pair(&site.playground, &lost));
    pair.into_iter().for_each(|node| site.playground.kill(node));
    gateway.wait_metric("airline", "lease_held", ..1);
    let mut ids = std::iter::repeat_with(|| officer.new_request_id());
    let request_id = ids.find(|id| group_of(RecordId::of_request(*id)) != lost).unwrap().to_string();
    let request =
        v1::CreateLookoutRequest { request_id, lookout: Some(wanted("Ivo Brandtner", "")), ..Default::default() };
    site.runtime.block_on(officer.create_lookout(request)).unwrap();
    until("the change is pushed", || count(&site.sent_files("airline"), REVIEW) > 0);
    assert!(gateway.program.output().contains(&format!("{lost} could not be read")));
    gateway.stop();
}
