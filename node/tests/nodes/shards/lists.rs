//! The lists that a port's officers and supervisors use, and the queries that they cost the port.

use model::cluster::level::Level;
use model::records::case::Day;
use serde_json::{Value, json};

use super::PORT;
use super::lane::{call, call_until, impostor, issue, lose, party};
use crate::cases::retention::travel_to;
use crate::cluster::{Cluster, eventually, new_id, retry};

/// More than the first page of a log scan, and more than are read in parallel below feature level 15.
const ROWS: usize = 40;

fn rows(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}

fn column(list: &Value, pointer: &str) -> Vec<Value> {
    rows(list).iter().map(|row| row.pointer(pointer).unwrap().clone()).collect()
}

fn queries(cluster: &Cluster, method: &str, page_size: usize) -> u64 {
    cluster.queries_for(|| drop(call(cluster, method, json!({ "page_size": page_size }))))
}

fn decide(cluster: &Cluster, encounter: &Value, travellers: Vec<Value>) -> Value {
    call(cluster, "Primary/Dispose", json!({ "encounter": encounter, "lane": "1", "travellers": travellers }))
}

/// Lets an impostor pass `ROWS` times while the passport's group is down. Returns the encounters in the order of their
/// late hits.
fn miss_hits(cluster: &mut Cluster) -> Vec<Value> {
    let number = issue(cluster, "valid", 'C');
    let stopped = lose(cluster);
    let mut passed = Vec::new();
    for _ in 0..ROWS {
        passed.push(call(cluster, "Primary/Inspect", party(&number))["encounter"].take());
    }
    for node in stopped {
        cluster.restart(node);
    }
    cluster.serve_from(PORT);
    let late = call_until(cluster, "Islands/LateHits", json!({}), |it| rows(&it["answers"]).len() == ROWS);
    let listed = column(&late["answers"], "/encounter");
    assert!(passed.iter().all(|encounter| listed.contains(encounter)), "{late}");
    assert_eq!(column(&late["answers"], "/documents/0/asked"), vec![json!("Boris Quist"); ROWS]);
    listed
}

/// Marks a late hit near the end of the list, and finds the mark on that row only.
fn assert_a_mark_is_listed(cluster: &Cluster, encounters: &[Value]) {
    let reviews = || call(cluster, "LateHitReviews/List", json!({}))["reviews"].take();
    call(cluster, "LateHitReviews/Mark", json!({ "id": reviews()[ROWS - 2]["id"], "outcome": "located" }));
    let (listed, mut expected) = (reviews(), vec![json!(""); ROWS]);
    expected[ROWS - 2] = json!("located");
    assert_eq!(column(&listed, "/outcome"), expected);
    assert_eq!(column(&listed, "/answer/encounter"), encounters);
}

#[test]
fn a_page_of_late_hits_takes_as_many_queries_as_one_late_hit() {
    let mut cluster = Cluster::start().sharded();
    let encounters = miss_hits(&mut cluster);
    assert_a_mark_is_listed(&cluster, &encounters);
    // The late hits, their answers, and their marks.
    for (method, expected) in [("Islands/LateHits", 2), ("LateHitReviews/List", 3)] {
        retry(method, || {
            let sent = [1, ROWS].map(|size| queries(&cluster, method, size));
            if sent == [expected; 2] { Ok(()) } else { Err(format!("{sent:?} queries")) }
        });
    }

    let first = call(&cluster, "Islands/LateHits", json!({ "page_size": ROWS - 1 }));
    let last = call(&cluster, "Islands/LateHits", json!({ "page_token": first["next_page_token"] }));
    assert_eq!([&first, &last].map(|page| column(&page["answers"], "/encounter")).concat(), encounters);
    assert_eq!(last["next_page_token"], "");
}

#[test]
fn late_hits_are_listed_with_the_queries_of_the_previous_release_until_the_level_is_raised() {
    let mut cluster = Cluster::at_level(Level::NATIONAL).sharded();
    let encounters = miss_hits(&mut cluster);
    assert_a_mark_is_listed(&cluster, &encounters);
    assert!(queries(&cluster, "LateHitReviews/List", ROWS) > 2 * ROWS as u64);
}

#[test]
fn the_retention_terms_of_a_page_of_late_hits_are_checked_together() {
    let mut cluster = Cluster::start().sharded();
    let encounters = miss_hits(&mut cluster);
    // Only the checks with a visitor's crossing outlast the term for residents.
    for (at, nationality) in [(3, "DEU"), (7, "USA"), (ROWS - 1, "DEU")] {
        let mut traveller = impostor("C9900001");
        traveller["nationality"] = json!(nationality);
        decide(&cluster, &encounters[at], vec![json!({ "traveller": traveller, "disposition": "admitted" })]);
    }
    let term = json!({ "expected_version": 1, "class": "crossing-resident", "years": 0, "reason": "Policy" });
    for user in ["ann", "bob"] {
        cluster.call_at(PORT, user, "Retention/SetTerm", term.clone()).unwrap();
    }
    travel_to(&cluster, &Day::of(new_id().time()).plus(3).to_string());
    let retained = [encounters[3].clone(), encounters[ROWS - 1].clone()];
    call_until(&cluster, "Islands/LateHits", json!({}), |it| column(&it["answers"], "/encounter") == retained);
    // The late hits and their answers, and then the index and the crossings in each of two records groups.
    eventually(|| (queries(&cluster, "Islands/LateHits", ROWS) <= 6).then_some(()));
}

#[test]
fn the_query_history_reads_the_decisions_of_a_page_together() {
    let mut cluster = Cluster::start().sharded();
    cluster.serve_from(PORT);
    let traveller = json!({ "name": "Ines Caro", "birth_date": "1991-08-23", "nationality": "USA" });
    let decided = |disposition: &str| json!({ "traveller": traveller, "disposition": disposition });
    let inspect = || call(&cluster, "Primary/Inspect", json!({ "lane": "1", "travellers": [traveller] }));
    let mut expected = Vec::new();
    for dispositions in [vec!["admitted"], vec![], vec!["admitted", "refused"]].iter().cycle().take(ROWS) {
        let encounter = inspect()["encounter"].take();
        if !dispositions.is_empty() {
            decide(&cluster, &encounter, dispositions.iter().copied().map(decided).collect());
        }
        expected.insert(0, json!(dispositions));
    }
    call_until(&cluster, "Primary/Queries", json!({}), |it| column(&it["queries"], "/dispositions") == expected);
    let sent = queries(&cluster, "Primary/Queries", ROWS);
    assert!(sent < ROWS as u64 / 2, "{sent} queries");

    // An encounter with more crossings than one party can have is read by itself.
    let encounter = inspect()["encounter"].take();
    for _ in 0..9 {
        decide(&cluster, &encounter, vec![decided("admitted"); 16]);
    }
    let newest = call(&cluster, "Primary/Queries", json!({ "page_size": 1 }));
    assert_eq!(newest["queries"][0]["dispositions"], Value::from(vec!["admitted"; 64]));
}

#[test]
fn waiting_travellers_keep_their_order_and_documents_when_they_are_read_in_parallel() {
    // More than are read in parallel.
    const WAITING: usize = 70;
    let cluster = Cluster::start().sharded();
    let (mut cases, mut numbers) = (Vec::new(), Vec::new());
    for serial in 0..WAITING {
        let number = format!("C55000{serial:02}");
        let referred = json!({ "traveller": impostor(&number), "disposition": "referred" });
        cases.push(decide(&cluster, &json!(new_id().to_string()), vec![referred])["cases"][0]["id"].take());
        numbers.push(json!(number));
    }
    let open = call_until(&cluster, "Primary/Referrals", json!({}), |it| {
        column(&it["referrals"], "/traveller/document") == numbers
    });
    assert_eq!(column(&open["referrals"], "/id"), cases);
    assert_eq!(column(&call(&cluster, "Secondary/Queue", json!({}))["cases"], "/id"), cases);
    assert_eq!(column(&call(&cluster, "Secondary/Parties", json!({}))["parties"], "/members/0/id"), cases);
}
