//! Search by similar names and by phrase, through the record index.

use std::collections::BTreeSet;
use std::time::Duration;

use super::retention::{crossing_id, load, load_from};
use super::*;
use crate::cluster::eventually;

fn find(user: &User, name: &str) -> Value {
    user.call("Inquiries/Find", json!({"question": {"name": name}, "page_size": 1000}))
}

fn kinds(answer: &Value) -> BTreeSet<String> {
    answer["found"].as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap().to_string()).collect()
}

fn subject(user: &User, name: &str, level: &str, text: &str) -> Value {
    let narratives = json!([{"text": text}]);
    let subject = json!({"subject": "person", "names": [{"kind": "primary", "full": name}], "narratives": narratives});
    user.call("Subjects/Create", json!({"subject": subject, "level": level}))["id"].take()
}

/// The entries of all record indexes of a node.
fn indexed(cluster: &Cluster, node: usize) -> u64 {
    let metrics = cluster.node(node).metrics().unwrap();
    let lines = metrics.lines().filter(|it| it.starts_with("portcullis_record_index_entries{"));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

fn indexing_at_once(mut cluster: Cluster) -> Cluster {
    cluster.options.record_index_delay = Duration::ZERO;
    cluster.power_on();
    cluster
}

#[test]
fn a_port_finds_every_kind_by_a_misspelt_name_alone_before_and_after_it_is_indexed() {
    let cluster = indexing_at_once(Cluster::start()).behind_a_port();
    let ann = User::of(&cluster, "ann", "CBP");
    let id = subject(&ann, "Viktor Goncharenko", "", "Seen twice");
    let traveller = traveller("Viktor Goncharenko", "GX4410932");
    ann.dispose(json!({"traveller": traveller, "disposition": "referred"}));
    let journey = json!({"carrier": "ZZ", "number": "1", "origin": "MEX", "departure": "2020-03-01"});
    let passenger =
        json!({"surname": "Goncharenko", "given_names": "Viktor", "birth_date": "1981-06-14", "reference": "1"});
    ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": [passenger]}}));
    let expected = BTreeSet::from(["crossing", "manifest", "secondary", "subject"].map(String::from));
    let check = |expected: &BTreeSet<String>| {
        let query = json!({"name": "Viktor Goncharemko", "freshness": "linearizable"});
        let answer = ann.call("Inquiries/Find", json!({"question": query}));
        assert_eq!((&kinds(&answer), &answer["unchecked"]), (expected, &json!([])));
        assert_eq!(find(&ann, "Viktor Lindqvist")["found"], json!([]));
    };
    check(&expected);
    eventually(|| (1..=3).all(|node| indexed(&cluster, node) == 4).then_some(()));
    check(&expected);
    assert_eq!(indexed(&cluster, 4), 0, "a port has no replica, and so no index");

    let renamed = json!({"subject": "person", "names": [{"kind": "primary", "full": "Ottilie Vandermolen"}]});
    let mut renamed = json!({"id": id, "expected_version": 1, "subject": renamed});
    renamed["subject"]["narratives"] = ann.call("Subjects/Get", json!({"id": id}))["subject"]["narratives"].take();
    ann.call("Subjects/Update", renamed);
    check(&(&expected - &BTreeSet::from(["subject".to_string()])));
    assert_eq!(each(&find(&ann, "Ottilie Vandernolen")["found"], "id"), json!([id]));
}

#[test]
fn a_name_or_a_phrase_finds_only_what_the_caller_may_read() {
    let cluster = port();
    let [ann, bob, analyst] = ["ann", "bob", "analyst"].map(|user| User::signed_on(&cluster, user));
    let people = json!([{"name": "Ivo Brandt"}]);
    let moir = |narrative: &str, level: &str| {
        let details = json!({"moir": {"category": "other", "occurred": days_ago(1), "narrative": narrative}});
        ann.call("Cases/Create", json!({"people": people, "details": details, "level": level}))["id"].take()
    };
    let (open, hidden) = (moir("Cash under a FALSE floor, he said.", ""), moir("A false floor again", "4"));
    moir("The floor was false", "");
    let inspection = ann.dispose(json!({"traveller": traveller("Ivo Brandt", "X1"), "disposition": "referred"}));
    ann.change("Secondary/Change", &inspection, json!([{"take": ""}, {"note": "No false floor found"}]));

    let phrase = |user: &User| user.call("Narratives/Find", json!({"phrase": "false floor"}))["found"].take();
    assert_eq!(each(&phrase(&ann), "id"), json!([inspection, hidden, open]));
    assert_eq!(each(&phrase(&bob), "id"), json!([inspection, open]));
    assert_eq!(
        each(&phrase(&analyst), "sentence"),
        json!(["Cash under a FALSE floor, he said."]),
        "only results of inspections"
    );
    let named = |user: &User| each(&find(user, "Ivo Brandl")["found"], "id").as_array().unwrap().clone();
    assert!(named(&ann).contains(&hidden) && named(&bob).contains(&open) && !named(&bob).contains(&hidden));
    assert!(
        kinds(&find(&bob, "Ivo Brandl")).contains("crossing")
            && !kinds(&find(&analyst, "Ivo Brandl")).contains("crossing")
    );
    ann.fails("Narratives/Find", json!({"phrase": " - "}), "neither letters nor digits");
    ann.fails("Narratives/Find", json!({"phrase": "a ".repeat(17)}), "at most 16");
}

#[test]
fn an_address_finds_the_lookouts_and_subjects_that_the_caller_may_read() {
    let cluster = Cluster::cut_by_agency();
    let (ann, bob) = (User::of(&cluster, "smith", "CBP"), User::of(&cluster, "brown", "IRS"));
    let names = json!([{"kind": "primary", "full": "Ivo Brandt"}]);
    let remarks = "Sells tyres; Address: 12 Quill Road, Colón, Panama; Address: 7 Heron Lane, Mombasa";
    let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "r", "remarks": remarks});
    let lookout = ann.call("Lookouts/Create", json!({"lookout": lookout, "level": "3"}))["id"].take();
    let subject =
        json!({"subject": "person", "names": names, "addresses": [{"street": "Quill Road 12", "city": "Colon"}]});
    let subject = ann.call("Subjects/Create", json!({"subject": subject, "level": "1"}))["id"].take();

    let at = |user: &User, words: &str| {
        user.call("Narratives/Find", json!({"phrase": words, "kinds": ["address"]}))["found"].take()
    };
    assert_eq!(each(&at(&ann, "colon, quill road 12"), "id"), json!([lookout, subject]));
    assert_eq!(each(&at(&bob, "colon, quill road 12"), "id"), json!([subject]));
    assert_eq!(each(&at(&ann, "Heron Lane"), "sentence"), json!(["7 Heron Lane, Mombasa"]));
    assert_eq!([at(&ann, "Quill Road Mombasa"), at(&ann, "tyres")], [json!([]), json!([])]);

    // Neither address has the postcode, and only the lookout's has the country.
    let longer = "12 Quill Road, 0301 Colon, Panama";
    let (all, visible) = (at(&ann, longer), at(&bob, longer));
    assert_eq!((each(&all, "id"), each(&all, "score")), (json!([lookout, subject]), json!([0.878048, 0.865853])));
    assert_eq!(visible, json!([all[1]]), "a hidden record changes nothing");
}

#[test]
fn hidden_records_neither_crowd_out_a_visible_one_nor_shorten_the_list() {
    let cluster = Cluster::cut_by_agency();
    let (smith, brown) = (User::of(&cluster, "smith", "CBP"), User::of(&cluster, "brown", "IRS"));
    let open = subject(&smith, "Casimir Dolgorukof", "1", "Seen");
    let names =
        vec![proto::v1::Name { kind: "primary".into(), full: "Casimir Dolgorukov".into(), ..Default::default() }];
    let subject = Some(proto::v1::Subject { subject: "person".into(), names, ..Default::default() });
    cluster.run(1, async |channel| {
        let create = |_| {
            let (request_id, level) = (new_id().to_string(), "3".to_string());
            let request =
                proto::v1::CreateSubjectRequest { request_id, level, subject: subject.clone(), labels: Vec::new() };
            let mut client = proto::v1::subjects_client::SubjectsClient::new(channel.clone());
            async move { client.create(crate::cluster::request_as(("smith", "CBP", "desk"), request)).await.unwrap() }
        };
        for _ in 0..32 {
            futures_util::future::join_all((0..16).map(create)).await;
        }
    });
    // The wrong consonant changes the word's blocking key, so only the index finds it.
    let answer = find(&brown, "Casimir Dolgorunov");
    assert_eq!((each(&answer["found"], "id"), &answer["unchecked"]), (json!([open]), &json!([])));
    let answer = find(&smith, "Casimir Dolgorunov");
    assert!(answer["unchecked"].to_string().contains("further records with a similar name"), "{}", answer["unchecked"]);
}

#[test]
fn an_index_that_is_behind_says_so_and_catches_up() {
    let (mut cluster, (gate, is_open)) =
        (Cluster::with_groups(1, Default::default(), 8), tokio::sync::watch::channel(false));
    cluster.options.indexing_gate = Some(is_open);
    cluster.power_on();
    for batch in 0..9 {
        load_from(&cluster, batch * 256, &[["2024-01-01", "B2", "MEX"]; 256]);
    }
    let ann = User::of(&cluster, "ann", "CBP");
    let is_behind =
        || find(&ann, "Ana Silva")["unchecked"].to_string().contains("the index of records-0 is catching up");
    assert!(is_behind());
    gate.send_replace(true);
    eventually(|| (indexed(&cluster, 1) == 9 * 256).then_some(()));
    assert!(!is_behind());
}

#[test]
fn a_purge_removes_entries() {
    let cluster = indexing_at_once(Cluster::start());
    load(&cluster, &[["2001-01-01", "USC", "USA"], ["2024-01-01", "USC", "USA"]]);
    eventually(|| (1..=3).all(|node| indexed(&cluster, node) == 2).then_some(()));
    let ann = User::of(&cluster, "ann", "CBP");
    ann.purge();
    eventually(|| (1..=3).all(|node| indexed(&cluster, node) == 1).then_some(()));
    assert_eq!(each(&find(&ann, "Mia Solamo")["found"], "id"), json!([crossing_id(1)]));
}
