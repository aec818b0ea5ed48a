//! The lane: one answer for a whole party, the officer's decision, and the history of both.

use std::collections::BTreeSet;

use client::{ErrorKind, v1};
use portcullis_tests::{Cli, Playground};
use serde_json::{Value, json};

/// Two passports that are good until 2035.
pub(crate) const ANNA: &str =
    "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F3504152<<<<<<<<<<<<<<04";
pub(crate) const BERTIL: &str =
    "P<SWELINDQVIST<<BERTIL<<<<<<<<<<<<<<<<<<<<<<\nK123456C78SWE6001021M3504152<<<<<<<<<<<<<<08";

pub(crate) fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_else(|| panic!("no {field}: {value}"))
}

pub(crate) fn inspect(cli: &Cli, flags: &[&str]) -> Value {
    cli.json(&[&["primary", "inspect", "--lane", "4"], flags].concat())
}

pub(crate) fn crossings(cli: &Cli, flags: &[&str]) -> Vec<Value> {
    let page = cli.json(&[&["crossing", "list"], flags].concat());
    page["crossings"].as_array().expect("a list").clone()
}

pub(crate) fn queries(cli: &Cli, flags: &[&str]) -> Vec<Value> {
    let page = cli.json(&[&["query", "list"], flags].concat());
    page["queries"].as_array().expect("a list").clone()
}

/// The values of a field, in order.
pub(crate) fn each<'a>(values: &'a [Value], field: &str) -> Vec<&'a str> {
    values.iter().map(|value| text(value, field)).collect()
}

pub(crate) fn create_lookout(cli: &Cli, flags: &[&str]) -> String {
    let create = ["lookout", "create", "--action", "refer", "--reason", "warrant 17"];
    text(&cli.json(&[&create[..], flags].concat()), "id").to_string()
}

#[test]
fn f28_f57_a_listed_traveller_is_referred_another_passes_and_both_are_in_the_history() {
    let playground = Playground::start_on_a_fixed_date();
    let cli = playground.cli();
    let id = create_lookout(&cli, &["--name", "Anna Maria Eriksson", "--document", "passport:L898902C3:SWE"]);
    playground.caught_up();

    let anna = inspect(&cli, &["--mrz", ANNA, "--device", "reader"]);
    assert_eq!((&anna["advice"], &anna["refer"], &anna["partial"]), (&json!("refer"), &json!(true), &json!(false)));
    let traveller = &anna["travellers"][0];
    assert_eq!((text(traveller, "who"), text(&traveller["hits"][0], "id")), ("ANNA MARIA ERIKSSON", id.as_str()));
    assert_eq!(text(&anna, "reason"), "Lookout match");
    let bertil = inspect(&cli, &["--mrz", BERTIL, "--plate", "TX:ABC1234"]);
    assert_eq!((&bertil["advice"], &bertil["unchecked"]), (&json!("go"), &json!([])), "{bertil}");
    // A party is one encounter, and one listed member in any position is enough for a referral.
    for order in [[ANNA, BERTIL], [BERTIL, ANNA]] {
        let both = inspect(&cli, &["--mrz", order[0], "--mrz", order[1]]);
        assert_eq!((&both["advice"], text(&both, "reason")), (&json!("refer"), text(&anna, "reason")));
        let referred: Vec<&Value> = both["travellers"].as_array().unwrap().iter().map(|one| &one["refer"]).collect();
        assert_eq!(referred, [&json!(order[0] == ANNA), &json!(order[1] == ANNA)]);
    }

    let encounter = text(&anna, "encounter");
    let dispose = ["primary", "dispose", encounter, "--lane", "4", "--mrz", ANNA];
    let decided = cli.json(&[&dispose[..], &["--disposition", "referred", "--referral", "customs"]].concat());
    assert_eq!(decided["crossings"].as_array().unwrap().len(), 1);
    let admitted = ["--mrz", BERTIL, "--plate", "TX:ABC1234", "--disposition", "admitted", "--class", "B2"];
    let of_bertil = ["primary", "dispose", text(&bertil, "encounter"), "--lane", "4"];
    cli.json(&[&of_bertil[..], &admitted].concat());

    // The crossing is found by each of its identifiers, through any node.
    for (node, flags) in [
        (1, &["--document", "l-898902c3"][..]),
        (2, &["--name", "ERIKSSON, anna maria", "--dob", "1974-08-12"]),
        (3, &["--encounter", encounter]),
        (1, &["--port", "2404", "--document", "L898902C3"]),
    ] {
        let found = crossings(&playground.cli_of(node), flags);
        assert_eq!(each(&found, "id"), [decided["crossings"][0].as_str().unwrap()], "{flags:?}");
        assert_eq!((text(&found[0], "disposition"), text(&found[0], "referral")), ("referred", "customs"));
        assert_eq!((text(&found[0], "officer"), text(&found[0], "encounter")), ("officer", encounter));
    }
    let all = crossings(&cli, &["--port", "2404"]);
    assert_eq!(each(&all, "disposition"), ["admitted", "referred"], "newest first");
    assert_eq!(crossings(&cli, &["--plate", "abc 1234"]), all[..1]);
    assert_eq!(crossings(&cli, &["--plate", "CA:ABC1234"]), [json!(null); 0], "another vehicle");

    // The next inspection shows the earlier crossing.
    playground.caught_up();
    let again = inspect(&cli, &["--mrz", BERTIL, "--plate", "ABC1234"]);
    assert_eq!(again["travellers"][0]["crossings"], json!(all[..1]));
    assert_eq!(again["vehicle_crossings"], json!(all[..1]));

    let history = queries(&cli, &["--lane", "4"]);
    assert_eq!(history.len(), 5);
    let last = history.last().unwrap();
    assert_eq!((text(last, "encounter"), &last["referred"], &last["hits"]), (encounter, &json!(true), &json!([id])));
    assert_eq!((&last["dispositions"], text(last, "device")), (&json!(["referred"]), "reader"));
    assert_eq!(last["travellers"][0]["mrz"], ANNA);
    assert!(last["micros"].as_u64() > Some(0));
    assert_eq!(queries(&cli, &["--lane", "5"]), [json!(null); 0]);
    assert_eq!(queries(&cli, &["--document", "K123456C7", "--officer", "officer"]).len(), 4);
    assert_eq!(queries(&cli, &["--name", "bertil lindqvist", "--plate", "TX:ABC1234"]).len(), 2);
    // The query history can be paged, and each read of it is audited.
    let (mut paged, mut token) = (Vec::new(), String::new());
    loop {
        let page = cli.json(&["query", "list", "--lane", "4", "--page-size", "2", "--page-token", &token]);
        paged.extend(page["queries"].as_array().unwrap().clone());
        assert!(paged.len() <= history.len(), "pages end");
        let Some(next) = page["next_page_token"].as_str() else { break };
        token = next.to_string();
    }
    assert_eq!(paged, history);
    let auditor = playground.cli_as("auditor");
    let read = auditor.run(&["audit", "search", "--kind", "query-history", "--user", "officer"]).ok().lines();
    assert!(read.len() >= 5, "{}", read.len());
    auditor.run(&["query", "list"]).fails(7, &["DUTY"]);
}

#[test]
fn a_disposition_that_is_sent_again_makes_no_second_crossing_and_half_of_one_makes_none() {
    let playground = Playground::start_on_a_fixed_date();
    let cli = playground.cli();
    let inspected = inspect(&cli, &["--mrz", ANNA, "--mrz", BERTIL]);
    let encounter = text(&inspected, "encounter");
    let dispose = ["primary", "dispose", encounter, "--lane", "4", "--mrz", ANNA, "--mrz", BERTIL];
    let decide = |cli: &Cli, more: &[&str]| cli.run(&[&dispose[..], more].concat());
    let wrong = ["--disposition", "admitted", "--disposition", "waved-through"];
    decide(&cli, &wrong).fails(2, &["travellers[1].disposition", "dispositions"]);
    let contradicts = ["--disposition", "admitted", "--referral", "", "--referral", "customs"];
    decide(&cli, &contradicts).fails(2, &["travellers[1].referral"]);
    assert_eq!(crossings(&cli, &["--encounter", encounter]), [json!(null); 0], "nothing is half recorded");

    let both = ["--disposition", "admitted", "--disposition", "referred"];
    let first = decide(&cli, &both).ok().json();
    let request = text(&first, "request_id");
    for node in 1..=3 {
        let again = [&both[..], &["--request-id", request]].concat();
        assert_eq!(decide(&playground.cli_of(node), &again).ok().json(), first);
    }
    let other = ["--disposition", "refused", "--request-id", request];
    decide(&cli, &other).fails(7, &["request-id-reused"]);
    let recorded = crossings(&cli, &["--encounter", encounter]);
    let ids: BTreeSet<&str> = each(&recorded, "id").into_iter().collect();
    let expected: BTreeSet<&str> =
        first["crossings"].as_array().unwrap().iter().map(|id| id.as_str().unwrap()).collect();
    assert_eq!((recorded.len(), ids), (2, expected));
    assert_eq!(queries(&cli, &[])[0]["dispositions"], json!(["admitted", "referred"]), "in their order");
}

/// Paging through a commuter's crossings is stable while new crossings are recorded.
#[tokio::test(flavor = "multi_thread")]
async fn crossings_are_paged_newest_first_without_gaps_or_duplicates_while_more_arrive() {
    let playground = Playground::start();
    let client = playground.client();
    let cross = async |number: usize| {
        let traveller = Some(v1::Traveller { document: "C0MMUTE1".into(), ..Default::default() });
        let (disposition, comment) = ("admitted".to_string(), number.to_string());
        let decided = v1::Disposition { traveller, disposition, comment, ..Default::default() };
        let (encounter, lane) = (client.new_request_id().to_string(), "4".to_string());
        let message = v1::DisposeRequest { encounter, lane, travellers: vec![decided], ..Default::default() };
        client.dispose(message).await.expect("is recorded");
    };
    for number in 0..23 {
        cross(number).await;
    }
    let (mut seen, mut page_token) = (Vec::new(), String::new());
    loop {
        let message =
            v1::CrossingsRequest { document: "C0MMUTE1".into(), page_size: 5, page_token, ..Default::default() };
        let page = client.crossings(message).await.expect("a page");
        assert!(page.crossings.len() <= 5);
        seen.extend(page.crossings.into_iter().map(|crossing| (crossing.at, crossing.comment)));
        if page.next_page_token.is_empty() {
            break;
        }
        page_token = page.next_page_token;
        cross(100 + seen.len()).await;
    }
    assert!(seen.is_sorted_by(|(newer, _), (older, _)| newer >= older), "{seen:?}");
    let numbers: BTreeSet<usize> = seen.iter().map(|(_, number)| number.parse().expect("a number")).collect();
    let all: BTreeSet<usize> = (0..23).collect();
    assert_eq!((seen.len(), numbers), (23, all), "crossings recorded meanwhile sort before the first page");
}

#[test]
fn t04_a_lookout_that_is_hidden_refers_at_the_lane_and_leaves_no_trace_in_the_history() {
    let playground = Playground::start();
    let (officer, supervisor) = (playground.cli(), playground.cli_as("supervisor"));
    let hidden = create_lookout(&supervisor, &["--name", "Ambrose Fennimore", "--level", "4"]);
    playground.caught_up();
    let inspected = inspect(&officer, &["--name", "Ambrose Fennimore"]);
    assert_eq!(inspected["advice"], "refer", "any lane is shown the action: {inspected}");
    assert!(!inspected.to_string().contains("warrant 17"), "{inspected}");
    let latest_query = |cli: &Cli| queries(cli, &["--name", "Ambrose Fennimore"]).remove(0);
    let (shown, whole) = (latest_query(&officer), latest_query(&supervisor));
    assert_eq!((&shown["referred"], &shown["hits"]), (&json!(false), &json!([])));
    assert!(!shown.to_string().contains(&hidden), "{shown}");
    assert_eq!((&whole["referred"], &whole["hits"]), (&json!(true), &json!([hidden])));
}

#[test]
fn r19_f55_a_tribal_card_is_checked_at_primary_and_shown_nowhere_else() {
    let playground = Playground::start();
    let cli = playground.cli();
    let card = ["--name", "Ann Lee", "--dob", "1970-01-02", "--document", "T7654321", "--document-kind", "tribal-card"];
    let inspected = inspect(&cli, &card);
    let dispose = ["primary", "dispose", text(&inspected, "encounter"), "--lane", "4", "--disposition", "admitted"];
    cli.json(&[&dispose[..], &card].concat());
    playground.caught_up();
    let again = inspect(&cli, &card);
    assert_eq!(again["travellers"][0]["crossings"][0]["document"], "T7654321", "{again}");

    assert_eq!(crossings(&cli, &["--document", "T7654321"]), [json!(null); 0]);
    assert_eq!(queries(&cli, &["--document", "T7654321"]), [json!(null); 0]);
    let crossed = crossings(&cli, &["--name", "Ann Lee", "--dob", "1970-01-02"]);
    let logged = queries(&cli, &["--name", "Ann Lee"]);
    assert_eq!((crossed.len(), &crossed[0]["document"], logged.len()), (1, &json!(null), 2));
    assert!(!json!([crossed, logged]).to_string().contains("T7654321"));
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_lane_input_names_its_field() {
    let playground = Playground::start();
    let client = playground.client();
    let ann = v1::Traveller { name: "Ann Lee".into(), ..Default::default() };
    let right = v1::InspectRequest { lane: "4".into(), travellers: vec![ann.clone()], ..Default::default() };
    let with =
        |traveller: v1::Traveller| v1::InspectRequest { travellers: vec![ann.clone(), traveller], ..right.clone() };
    for (wrong, field) in [
        (v1::InspectRequest { lane: String::new(), ..right.clone() }, "lane"),
        (v1::InspectRequest { lane: "x".repeat(1_000), ..right.clone() }, "lane"),
        (v1::InspectRequest { direction: "sideways".into(), ..right.clone() }, "direction"),
        (v1::InspectRequest { mode: "rail".into(), ..right.clone() }, "mode"),
        (v1::InspectRequest { device: "crystal ball".into(), ..right.clone() }, "device"),
        (v1::InspectRequest { travellers: Vec::new(), ..right.clone() }, "travellers"),
        (v1::InspectRequest { travellers: vec![ann.clone(); 65], ..right.clone() }, "travellers"),
        (v1::InspectRequest { travellers: vec![v1::Traveller::default()], ..right.clone() }, "travellers[0].name"),
    ] {
        let error = client.inspect(wrong).await.expect_err(field);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some(field)), "{error:?}");
    }
    for (wrong, field) in [
        (v1::InspectRequest { plate: "--".into(), ..right.clone() }, "plate"),
        (v1::InspectRequest { rfid: "--".into(), ..right.clone() }, "vehicle"),
        (with(v1::Traveller::default()), "traveller 2: name"),
        (with(v1::Traveller { mrz: "P<SWE".into(), ..Default::default() }), "zone"),
        (with(v1::Traveller { birth_date: "1970-13".into(), ..ann.clone() }), "birth_date"),
        (with(v1::Traveller { document_kind: "napkin".into(), ..ann.clone() }), "document_kind"),
    ] {
        let answer = client.inspect(wrong).await.expect(field);
        assert!(answer.advice == "ask-again" && answer.unchecked[0].contains(field), "{answer:?}");
    }
    // An unreadable zone does not stop the other checks, and is never cleared.
    let unread = with(v1::Traveller { mrz: "P<SWE".into(), ..ann.clone() });
    let answer = client.inspect(unread).await.expect("is answered");
    assert_eq!((answer.advice.as_str(), answer.refer, answer.unchecked.len()), ("ask-again", false, 1), "{answer:?}");

    let encounter = client.new_request_id().to_string();
    let admitted = v1::Disposition { traveller: Some(ann), disposition: "admitted".into(), ..Default::default() };
    let (lane, travellers) = ("4".to_string(), vec![admitted.clone()]);
    let right = v1::DisposeRequest { encounter, lane, travellers, ..Default::default() };
    let with = |decided: v1::Disposition| v1::DisposeRequest { travellers: vec![decided], ..right.clone() };
    for (wrong, field) in [
        (v1::DisposeRequest { encounter: "none".into(), ..right.clone() }, "encounter"),
        (v1::DisposeRequest { travellers: Vec::new(), ..right.clone() }, "travellers"),
        (with(v1::Disposition { traveller: None, ..admitted.clone() }), "travellers[0].name"),
        (with(v1::Disposition { disposition: String::new(), ..admitted.clone() }), "travellers[0].disposition"),
        (with(v1::Disposition { comment: "x".repeat(10_000), ..admitted.clone() }), "travellers[0].comment"),
        (with(v1::Disposition { class_of_admission: "Z9".into(), ..admitted }), "travellers[0].class_of_admission"),
    ] {
        let error = client.dispose(wrong).await.expect_err(field);
        assert_eq!((error.kind, error.field.as_deref()), (ErrorKind::Invalid, Some(field)), "{error:?}");
    }
    let unknown = client.crossings(v1::CrossingsRequest { port: "2404".into(), ..Default::default() }).await;
    assert!(unknown.expect("a page").crossings.is_empty(), "no invalid request was recorded");
}
