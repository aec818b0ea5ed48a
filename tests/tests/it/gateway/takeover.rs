//! Gateways and leaders that stop or die in mid-flow.

use std::sync::{Arc, Mutex};

use super::*;

#[test]
#[ignore = "long: scripts/test --full"]
fn a_stopped_gateway_hands_over_its_lease_and_cursor() {
    let site = Site::start(1);
    site.declare(lookouts(&site, "police", "folder", "police"));
    // The lease is longer than the test waits, so the second gateway gets it only if the first releases it.
    let (before, first) = (create(&site, "First Person"), site.gateway_with_lease(300));
    first.wait_metric("police", "sent_total", 1..);
    let second = site.gateway();
    second.wait_metric("police", "enabled", 1..);
    second.wait_metric("police", "lease_held", ..1);
    first.stop();
    let after = create(&site, "Second Person");
    second.wait_metric("police", "sent_total", 1..);
    second.stop();
    let sent: Vec<_> = items(&site.sent_files("police")).iter().map(|item| item["reference"].clone()).collect();
    assert_eq!(sent, [before, after]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn killing_gateways_and_leaders_in_mid_flow_loses_nothing_and_applies_nothing_twice() {
    const FILE: usize = 5;
    const ROUND: usize = 60 * FILE;
    let site = Site::start(3);
    // While `gate` is write-locked, the partner blocks requests. It then fails them with 500 without keeping them.
    let (gate, accepted) = (Arc::new(std::sync::RwLock::new(())), Arc::new(Mutex::new(Vec::new())));
    let (barrier, accepted_bodies) = (gate.clone(), accepted.clone());
    let partner = site.partner(move |request| {
        if barrier.try_read().is_err() {
            drop(barrier.read());
            return (500, String::new());
        }
        accepted_bodies.lock().unwrap().push(request.body.clone());
        (200, String::new())
    });
    site.declare(lookouts(&site, "sender", "folder", "sender"));
    site.declare(lookouts(&site, "reader", "https", &partner.url()));
    site.trust("reader", &partner);

    let in_mid_flow = |round: usize| {
        for first in (round * ROUND..(round + 1) * ROUND).step_by(FILE) {
            site.drop_file("sender", &format!("{first}.json"), message(first..first + FILE));
        }
        let gateway = site.gateway_with_lease(6);
        gateway.wait_metric("sender", "received_total", 1..);
        gateway
    };
    drop(in_mid_flow(0));
    println!("files in progress when the first gateway died: {}", site.files("sender/work").len());

    let groups = ["records-0", "records-1", "directory"];
    for (round, group) in groups.into_iter().enumerate() {
        let (leader, gate_guard, requests_before) =
            (site.playground.leader_of(group), gate.write(), partner.requests().len());
        let doomed = in_mid_flow(round + 1);
        site.playground.kill(leader);
        until("a page is on its way", || partner.requests().len() > requests_before);
        drop((doomed, gate_guard));
        site.playground.restart(leader);
        site.playground.wait_ready(leader);
    }

    let (total, gateway) = ((groups.len() + 1) * ROUND, site.gateway());
    until("the feed is complete", || references(&accepted.lock().unwrap()).len() >= total);
    site.drop_file("sender", "again.json", message(0..total));
    until("the repeat is processed", || site.files("sender/done").contains(&message(0..total).into_bytes()));
    gateway.stop();
    assert_eq!(stored_once(&site, total), references(&accepted.lock().unwrap()));
    assert_eq!((dead_letters(&site, "sender"), dead_letters(&site, "reader")), (vec![], vec![]));
}
