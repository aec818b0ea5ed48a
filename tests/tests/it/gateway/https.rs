//! HTTPS in both directions.

use std::sync::atomic::{AtomicU16, Ordering::SeqCst};
use std::sync::{Arc, Mutex};

use portcullis_tests::gateway::{Partner, inbound_token};
use portcullis_tests::get;

use super::*;

fn bodies(partner: &Partner) -> Vec<Vec<u8>> {
    partner.requests().into_iter().map(|request| request.body).collect()
}

#[test]
fn partners_exchange_lookouts_and_boarding_results_over_https() {
    let site = Site::start(1);
    let [police, airline] = [(); 2].map(|()| site.partner(|_| (200, String::new())));
    site.declare(lookouts(&site, "police", "https", &police.url()));
    site.declare(carrier(lookouts(&site, "airline", "https", &airline.url())));
    site.trust("police", &police);
    site.trust("airline", &airline);
    site.secret("police.token", "outbound-secret\n");
    let (lookout_id, gateway) = (create(&site, "Outbound Person"), site.gateway());

    let (status, cusres) = gateway.post("airline", FLIGHT);
    assert_eq!((status, cusres.matches(BOARD).count()), (200, 2), "{cusres}");
    assert_eq!(gateway.post("police", LOOKOUT).0, 200);
    let again: Value = serde_json::from_str(&gateway.post("police", LOOKOUT).1).unwrap();
    assert_eq!(again, json!({"accepted": 0, "duplicates": 1, "refused": 0, "reasons": []}));
    let (status, receipt) = gateway.post("police", message(0..1).replace("\"refer\"", "\"unheard-of\""));
    assert!(status == 200 && receipt.contains("row 1") && receipt.contains("action"), "{receipt}");
    assert_eq!(gateway.post("police", &LOOKOUT[..40]).0, 422);
    assert_eq!(gateway.post("airline", "not a manifest").0, 422);
    assert_eq!(gateway.post("police", "x".repeat(TOO_LARGE)).0, 413);
    assert_eq!(dead_letters(&site, "police").len(), 3);
    for (interface, token) in [("police", ""), ("police", &inbound_token("airline")), ("none", &inbound_token("none"))]
    {
        assert_eq!(gateway.post_once(interface, token, b"").0, 401);
    }

    until("the change is pushed", || count(&bodies(&airline), REVIEW) > 0);
    until("the feed has the officer's lookout", || count(&bodies(&police), &lookout_id) > 0);
    assert_eq!(police.requests()[0].headers["authorization"], "Bearer outbound-secret");
    until("it is alive and ready", || ["/healthz", "/readyz"].iter().all(|path| get(&gateway.http, path).0 == 200));
    gateway.wait_metric("police", "sent_total", 1..);
    assert!(["Vaskovic", "outbound-secret"].iter().all(|private| !gateway.program.output().contains(private)));
    gateway.stop();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_feed_outlasts_a_failing_partner_replays_what_it_rejected_and_follows_its_declaration() {
    let site = Site::start(1);
    let gateway = site.gateway_with_lease(8);
    let (status, accepted) = (Arc::new(AtomicU16::new(307)), Arc::new(Mutex::new(Vec::new())));
    let (answer, accepted_bodies) = (status.clone(), accepted.clone());
    let partner = site.partner(move |request| match answer.load(SeqCst) {
        307 => (307, String::new()),
        422 if String::from_utf8_lossy(&request.body).contains("Awkward") => (422, String::new()),
        _ => {
            accepted_bodies.lock().unwrap().push(request.body.clone());
            (204, String::new())
        }
    });
    let has = |id: &str| count(&accepted.lock().unwrap(), id) > 0;
    let [first, awkward, last] = ["First Person", "Awkward Person", "Last Person"].map(|name| create(&site, name));
    let declaration = lookouts(&site, "police", "https", &partner.url());
    site.declare(v1::Interface { inbound: vec!["screening".into()], ..declaration.clone() });

    gateway.wait_metric("police", "lag_seconds", 1..);
    gateway.wait_metric("police", "failing", 1..);
    assert!(partner.requests().is_empty(), "its certificate is not trusted yet");
    site.trust("police", &partner);
    until("it tries again", || partner.requests().len() >= 2);
    assert!(partner.requests().iter().all(|request| request.path == "/"), "a redirect was followed");

    status.store(422, SeqCst);
    until("the others arrive", || has(&first) && has(&last));
    assert!(gateway.post("police", LOOKOUT).1.contains("\"refused\":1"), "its type is not declared yet");
    gateway.wait_metric("police", "dead_letters", 2..=2);
    gateway.wait_metric("police", "failing", ..1);
    assert!(!has(&awkward));

    status.store(204, SeqCst);
    site.declare(declaration.clone());
    let replay = v1::ResolveDeadLettersRequest {
        interface: "police".into(),
        all: true,
        action: "replay".into(),
        ..Default::default()
    };
    site.runtime.block_on(site.client("custodian").resolve_dead_letters(replay)).unwrap();
    gateway.wait_metric("police", "dead_letters", ..1);
    assert!(has(&awkward) && gateway.post("police", LOOKOUT).1.contains("\"duplicates\":1"));
    gateway.wait_metric("police", "last_received_timestamp_seconds", 1..);

    site.declare(v1::Interface { enabled: false, ..declaration.clone() });
    gateway.wait_metric("police", "enabled", ..1);
    gateway.wait_metric("police", "failing", ..1);
    assert_eq!(gateway.post_once("police", &inbound_token("police"), b"").0, 503);
    let removal = v1::RemoveLookoutRequest { id: first.clone(), reason: "test".into(), ..Default::default() };
    for user in ["officer", "supervisor"] {
        site.runtime.block_on(site.client(user).remove_lookout(removal.clone())).unwrap();
    }
    site.declare(declaration);
    until("the deletion arrives", || {
        items(&accepted.lock().unwrap()).iter().any(|item| item["reference"] == first && item["operation"] == "delete")
    });

    std::fs::remove_file(site.playground.path("data/gateway/secrets/police.key")).unwrap();
    until("the interface is dropped", || get(&gateway.http, "/metrics") == (200, String::new()));
    gateway.stop();
}
