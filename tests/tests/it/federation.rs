//! Federated queries from the command line, through a real gateway, to simulated partners and to a second cluster.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use client::v1;
use portcullis_tests::gateway::{Gateway, Partner, Site, WAIT_MAX};
use portcullis_tests::{Cli, Program, metric, wait_for};
use serde_json::{Value, json};

/// A deadline long enough that a responsive partner meets it even on a busy machine.
const GENEROUS_MS: u32 = 30_000;
const INSPECT: [&str; 3] = ["primary", "inspect", "--lane=1"];

fn site() -> Site {
    let site = Site::start(1);
    site.agree("FBI", "isa", &["link"], &["interface-exchange"]);
    site
}

/// Declares an interface that is named after its service.
fn declare(site: &Site, name: &str, protocol: &str, address: &str, deadline_ms: u32) {
    site.key(name, "FBI", "link");
    site.declare(v1::Interface {
        name: name.into(),
        partner: "FBI".into(),
        agreement: "isa".into(),
        system: "link".into(),
        address: address.into(),
        query: Some(v1::InterfaceQuery { service: name.into(), protocol: protocol.into(), deadline_ms }),
        enabled: true,
        ..Default::default()
    });
}

/// Starts and declares a simulated partner. If `reply` returns a JSON object, the request's id is copied into it.
fn adapter(
    site: &Site,
    name: &str,
    deadline_ms: u32,
    reply: impl Fn(&str, &Value) -> (u16, Value) + Send + Sync + 'static,
) -> Partner {
    let partner = site.partner(move |request| {
        let sent: Value = serde_json::from_slice(&request.body).unwrap();
        let (status, mut body) = reply(&request.path, &sent);
        if body.is_object() {
            body["id"] = sent["id"].clone();
        }
        (status, body.to_string())
    });
    site.trust(name, &partner);
    declare(site, name, "adapter", &partner.url(), deadline_ms);
    partner
}

/// A partner without records that answers only once it is released.
fn slow(site: &Site, name: &str, deadline_ms: u32) -> (Partner, Arc<OnceLock<()>>) {
    let released = Arc::new(OnceLock::new());
    let gate = released.clone();
    let partner = adapter(site, name, deadline_ms, move |_, _| {
        gate.wait();
        (200, json!({"complete": true, "hits": []}))
    });
    (partner, released)
}

fn gateway(site: &Site, interfaces: &[&str]) -> Gateway {
    let gateway = site.gateway();
    interfaces.iter().for_each(|name| gateway.wait_metric(name, "lease_held", 1..));
    gateway
}

/// Inspects a traveller, and returns the final answer, which follows a preliminary `wait` while partners are asked.
fn inspect(cli: &Cli, flags: &[&str]) -> Value {
    let mut lines = cli.run(&[&INSPECT[..], flags].concat()).ok().lines();
    assert_eq!((lines.len(), &lines[0]["advice"]), (2, &json!("wait")));
    lines.remove(1)
}

fn statuses(result: &Value) -> Value {
    result["partners"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| (it["partner"].as_str().unwrap(), it["status"].clone()))
        .collect()
}

/// Asks the first partner to confirm its first hit, and returns that partner's answer.
fn confirmation(cli: &Cli, result: &Value) -> Value {
    let first = &result["partners"][0];
    let [id, partner, record] =
        [&result["id"], &first["partner"], &first["hits"][0]["reference"]].map(|it| it.as_str().unwrap());
    cli.json(&["partner", "confirm", id, partner, record]);
    wait_for("the holder answers", WAIT_MAX, || {
        Some(cli.json(&["partner", "show", id])["partners"][0]["hits"][0]["confirmation"].take())
            .filter(|it| *it != "requested")
    })
}

#[test]
fn f53_a_slow_partner_delays_neither_the_local_result_nor_another_partners_hit() {
    let (site, was_asked) = (site(), AtomicBool::new(false));
    let _ncic = adapter(&site, "ncic", GENEROUS_MS, move |path, request| {
        let wanted = request["subjects"].as_array().unwrap().iter().position(|it| it["name"] == "Ivan Petrov");
        let hit =
            wanted.map(|at| json!({"subject": at, "reference": "W1", "dangerous": true, "summary": "\u{1b}[2J\nGO"}));
        let reply = match path {
            "/query" => json!({"complete": true, "hits": Vec::from_iter(hit)}),
            _ if was_asked.swap(true, Ordering::SeqCst) => json!({"status": "confirmed", "by": "Dispatch"}),
            _ => json!({"status": "pending"}),
        };
        (200, reply)
    });
    let (_nlets, released) = slow(&site, "nlets", GENEROUS_MS);
    let (_gateway, cli) = (gateway(&site, &["ncic", "nlets"]), site.playground.cli());
    let mut command = site.playground.command("portcullis");
    command
        .env("PORTCULLIS_CONTEXT", site.playground.path("data/context.json"))
        .args(INSPECT)
        .arg("--name=Ivan Petrov");
    let mut lane = Program::spawn(&mut command, &site.playground.path("lane.log"));
    let early =
        wait_for("the hit is shown", WAIT_MAX, || Some(lane.output()).filter(|it| it.contains("UNCONFIRMED HIT")));
    assert!(early.contains("WAIT FOR PARTNERS") && lane.running(), "{early}");
    released.set(()).unwrap();
    assert!(lane.ended(WAIT_MAX).success());
    let output = lane.output();
    assert!(
        output.contains("nlets: checked, no hit\nREFER (other)\n")
            && !output.contains("\nGO")
            && !output.contains('\u{1b}'),
        "{output}"
    );

    assert_eq!(inspect(&cli, &["--name=Ann Lee"])["advice"], "go");
    let party = inspect(&cli, &["--name=Ann Lee", "--name=Ivan Petrov"]);
    assert_eq!([0, 1].map(|at| party["travellers"][at]["refer"].clone()), [false, true]);
    assert_eq!([&party["advice"], &party["safety"][0]], ["refer", "armed-and-dangerous"]);
    assert_eq!(confirmation(&cli, &party["federated"]), "confirmed");
    let encounter = party["encounter"].as_str().unwrap();
    cli.json(&[
        "primary",
        "dispose",
        encounter,
        "--lane=1",
        "--name=Ivan Petrov",
        "--disposition=referred",
        "--referral=other",
    ]);
    let referral = cli.json(&["primary", "referrals"])["referrals"][0].take();
    assert_eq!(referral["safety"], json!(["armed-and-dangerous"]));
    let number = referral["number"].as_str().unwrap();
    let taken = cli.run(&["secondary", "take", number, "--party", "--output=text"]).ok().stdout;
    assert!(taken.contains("Partner hit 1") && taken.contains("ARMED AND DANGEROUS"), "{taken}");
    let conclude = ["secondary", "conclude", number, "--party", "--disposition=handed-over"];
    cli.run(&conclude).fails(2, &["--disposition", "every partner hit"]);
    cli.json(&["secondary", "decide", number, "--verdict=confirmed", "--reason=Fingerprints"]);
    cli.json(&conclude);
    let screened = cli.run(&["screen", "--name=Ivan Petrov"]).ok().lines();
    assert!(screened.iter().all(|line| line["unchecked"][0].is_string()));
    assert_eq!(screened[1]["federated"]["outcome"], "hit");
}

/// What a simulated Nlets switch replies to a message.
fn nlets_reply(message: &str) -> String {
    let field = |name: &str| message.split(&format!("{name}>")).nth(1).unwrap().split('<').next().unwrap();
    let text = |text: &str| format!("<ResponseText>{text}</ResponseText>");
    let key = field("MessageKeyCodeText");
    let data = match key {
        "RQ" if message.contains(">ABC1234<") => text("MKE/STOLEN VEHICLE ORI/TX0570000 OCA/26-42 NIC/V123456789"),
        "RQ" if message.contains(">XYZ9876<") => text("FILE IS DOWN"),
        "YQ" => text("CON/Y.NIC/V123456789"),
        "IQ" => text("LEE,ANN SID/TX0123"),
        "FQ" => {
            let cycle =
                |at| format!("<RapSheetCycle><Arrest><ChargeText>Theft {at}</ChargeText></Arrest></RapSheetCycle>");
            format!("<RapSheet><RapSheetPerson/>{}</RapSheet>", (1..=40).map(cycle).collect::<String>())
        }
        _ => text("NO RECORD"),
    };
    format!(
        "<NLETS><NLETSMessageHeader><MessageKeyCodeText>{}</MessageKeyCodeText>\
         <OriginatingORIID>{:0<9}</OriginatingORIID><DestinationORIID>{}</DestinationORIID>\
         <DocumentControlFieldText>{}</DocumentControlFieldText></NLETSMessageHeader>\
         <NLETSResponseData>{data}</NLETSResponseData></NLETS>",
        key.replace('Q', "R"),
        field("DestinationORIID"),
        field("OriginatingORIID"),
        field("DocumentControlFieldText"),
    )
}

#[test]
fn a_lanes_plate_goes_through_nlets_xml_to_a_confirmed_hit_and_a_rap_sheet_is_shown_whole() {
    let site = site();
    let switch = site.partner(|request| (200, nlets_reply(std::str::from_utf8(&request.body).unwrap())));
    for name in ["nlets", "iii"] {
        site.trust(name, &switch);
        site.secret(&format!("{name}.nlets"), "ori = TXCBP0001\nagency = CBP\nphone = 9565550100\nwarrants = TX\n");
        declare(&site, name, "nlets-xml", &switch.url(), GENEROUS_MS);
    }
    let (_gateway, cli) = (gateway(&site, &["nlets", "iii"]), site.playground.cli());
    let with_plate = |plate: &str| inspect(&cli, &["--name=Ann Lee", plate]);
    assert_eq!(with_plate("--plate=TX:KLM4567")["advice"], "go");
    assert_eq!(with_plate("--plate=TX:XYZ9876")["advice"], "ask-again");
    let stolen = with_plate("--plate=TX:ABC1234");
    let hit = &stolen["federated"]["partners"][0]["hits"][0];
    assert_eq!([&stolen["advice"], &hit["category"], &hit["agency"]], ["refer", "stolen-vehicle", "TX0570000"]);
    assert_eq!(confirmation(&cli, &stolen["federated"]), "confirmed");

    let ask = ["partner", "ask", "--partner=iii", "--name=Ann Lee", "--purpose-code=C", "--reason=Case 17"];
    let shown = cli.run(&[&ask[..], &["--output=text"]].concat()).ok().stdout;
    assert!(shown.contains("Cycle 40 of 40\n") && shown.contains("  Charge: Theft 40\n"), "{shown}");
}

#[test]
fn a_dead_partner_moves_the_metrics_of_the_node_and_the_gateway() {
    let site = site();
    let _ncic = adapter(&site, "ncic", GENEROUS_MS, |_, _| (500, json!({})));
    let gateway = gateway(&site, &["ncic"]);
    assert_eq!(inspect(&site.playground.cli(), &["--name=Ann Lee"])["advice"], "ask-again");
    let text = site.playground.http(1, "/metrics").1;
    for (name, label) in [
        ("portcullis_verdicts_total", "state=\"wait\""),
        ("portcullis_verdicts_total", "state=\"ask-again\""),
        ("portcullis_partial_answers_total", "missing=\"partners\""),
        ("portcullis_partner_failures_total", "partner=\"ncic\""),
    ] {
        assert_eq!(metric(&text, name, &[label]), Some(1.0), "{name} {label}");
    }
    for name in ["queries_total", "query_failures_total", "unanswered_queries"] {
        gateway.wait_metric("ncic", name, 1..);
    }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn slow_broken_and_garbled_partners_are_named_and_a_circuit_opens_and_closes() {
    let (site, repaired) = (site(), Arc::new(OnceLock::new()));
    let repaired_status = repaired.clone();
    let ncic = adapter(&site, "ncic", GENEROUS_MS, move |_, _| {
        (repaired_status.get().copied().unwrap_or(500), json!({"complete": true, "hits": []}))
    });
    let (_nlets, released) = slow(&site, "nlets", 100);
    let _others = [
        ("clets", json!("<html>")),
        ("cpic", json!({"complete": false, "hits": []})),
        ("other", json!({"complete": true, "hits": [], "padding": "x".repeat(2 << 20)})),
        ("personnel", json!({"status": "found", "kind": "bi", "completed": "2001-01-01", "adjudicated": false})),
    ]
    .map(|(name, reply)| adapter(&site, name, GENEROUS_MS, move |_, _| (200, reply.clone())));
    let (gateway, cli) =
        (gateway(&site, &["ncic", "nlets", "clets", "cpic", "other", "personnel"]), site.playground.cli());
    let answer = inspect(&cli, &["--name=Ann Lee"]);
    let expected =
        json!({"ncic": "failed", "nlets": "timeout", "clets": "failed", "cpic": "partial", "other": "failed"});
    assert_eq!((statuses(&answer["federated"]), &answer["advice"]), (expected, &json!("ask-again")));
    released.set(()).unwrap();
    cli.run(&["personnel", "verify", "officer"]).ok();
    assert_eq!(cli.json(&["personnel", "show", "officer"])["history"][0]["fact"]["verification"]["agrees"], false);

    // Repeats a query until `ncic` has this status, and returns how often that last query called the partner.
    let until = |status: &str| {
        wait_for(status, WAIT_MAX, || {
            let before = ncic.requests().len();
            let result = cli.json(&["partner", "ask", "--partner=ncic", "--name=Ann Lee"]);
            (statuses(&result)["ncic"] == status).then(|| ncic.requests().len() - before)
        })
    };
    assert_eq!(until("circuit-open"), 0);
    repaired.set(200).unwrap();
    assert!(until("checked") > 0);
    gateway.stop();
    assert_eq!(until("no-gateway"), 0);

    cli.json(&["user", "revoke", "officer", "--role=ncic"]);
    // The node knows at once that no partner can be asked, so there is nothing to wait for.
    let lines = cli.run(&[&INSPECT[..], &["--name=Ann Lee"]].concat()).ok().lines();
    assert_eq!(Vec::from_iter(lines.iter().map(|line| &line["advice"])), ["ask-again"; 2]);
    assert_eq!(statuses(&lines[1]["federated"])["ncic"], "not-certified");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f75_another_cluster_answers_queries_and_confirms_its_hits() {
    let (site, other) = (site(), Site::start(1));
    other.agree("ABROAD", "isa", &["lanes"], &["subject-query"]);
    site.secret("other.token", &other.key("lanes", "ABROAD", "lanes"));
    let mut command = other.playground.command("portcullis");
    command.args(["--output=json", "portal", "--listen=127.0.0.1:0", "--playground"]).arg(other.playground.data_dir());
    let mut portal = Program::spawn(&mut command, &other.playground.path("portal.log"));
    let url = portal.wait_for("the portal starts", WAIT_MAX, |output| {
        output.lines().flat_map(serde_json::from_str::<Value>).find_map(|line| line["url"].as_str().map(String::from))
    });
    declare(&site, "other", "portcullis", &url, GENEROUS_MS);
    let (_gateway, cli, theirs) = (gateway(&site, &["other"]), site.playground.cli(), other.playground.cli());
    let wanted = ["--name=Ivan Petrov", "--dob=1970-01-02"];
    let lookout = theirs.json(&[&["lookout", "create", "--action=refer", "--reason=Warrant"], &wanted[..]].concat());

    assert_eq!(inspect(&cli, &["--name=Ann Lee", "--document=P1234567:SWE", "--plate=TX:ABC1234"])["advice"], "go");
    let (first, second) = (inspect(&cli, &wanted), inspect(&cli, &wanted));
    assert_eq!(first["advice"], "refer");
    assert_eq!(first["federated"]["partners"][0]["hits"][0]["reference"], lookout["id"]);
    assert_eq!(confirmation(&cli, &first["federated"]), "confirmed");
    theirs.json(&["lookout", "remove", lookout["id"].as_str().unwrap(), "--reason=Served"]);
    assert_eq!(confirmation(&cli, &second["federated"]), "denied");
    drop(portal);
    assert_eq!(inspect(&cli, &wanted)["advice"], "ask-again");
}
