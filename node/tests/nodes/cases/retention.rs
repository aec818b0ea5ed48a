//! Terms, holds, purges and key destruction, through the API.

use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::base::time::{Clock, UnixMillis};
use model::storage::tables;
use proto::v1::{self, load_request::Step};

use super::*;
use crate::cluster::{PNG, eventually, officer_request};

/// Sets every clock to noon of a future day, and waits until each group takes writes again.
pub fn travel_to(cluster: &Cluster, day: &str) {
    let noon = UnixMillis::read("day", &format!("{day}T12:00:00Z")).unwrap();
    cluster.pass_and_tick(Duration::from_millis(noon.0 - cluster.clock(1).now().0));
}

pub fn crossing_id(number: usize) -> Value {
    json!(RecordId::of_source("crossing CBP old", &number.to_string()))
}

/// Loads crossings by day, class and nationality. Returns how many were created.
pub fn load(cluster: &Cluster, rows: &[[&str; 3]]) -> u64 {
    load_from(cluster, 0, rows)
}

/// Like `load`, with references that start at a number.
pub fn load_from(cluster: &Cluster, first: usize, rows: &[[&str; 3]]) -> u64 {
    let entries = (first..).zip(rows).map(|(number, row)| {
        let [at, class_of_admission, nationality] = row.map(String::from);
        let traveller = Some(v1::Traveller { name: "Mia Solano".into(), nationality, ..Default::default() });
        let decided =
            v1::Disposition { traveller, disposition: "admitted".into(), class_of_admission, ..Default::default() };
        let crossing = v1::PastCrossing {
            at,
            port: "2404".into(),
            lane: "1".into(),
            decided: Some(decided),
            ..Default::default()
        };
        v1::LoadEntry { source_ref: number.to_string(), crossing: Some(crossing), ..Default::default() }
    });
    let begin = v1::ImportBegin { source: "old".into(), import_id: new_id().to_string() };
    let steps = [Step::Begin(begin), Step::Batch(v1::LoadBatch { entries: entries.collect() })];
    cluster.run(1, async |channel| {
        let steps = futures_util::stream::iter(steps.map(|step| v1::LoadRequest { step: Some(step) }));
        let mut answers =
            v1::loads_client::LoadsClient::new(channel).load(officer_request(steps)).await.unwrap().into_inner();
        answers.message().await.unwrap();
        let progress = answers.message().await.unwrap().unwrap();
        assert_eq!(progress.rejected, []);
        progress.created
    })
}

/// The names of the tables in node 1's records groups in which some key contains this record id.
pub fn tables_naming(cluster: &Cluster, id: &Value) -> Vec<&'static str> {
    let (id, mut names) = (id.as_str().unwrap().parse::<RecordId>().unwrap(), Vec::new());
    for group in cluster.node(1).groups().records() {
        let mut visit = |key: &[u8], _: &[u8]| {
            names.extend(key.windows(16).any(|part| part == id.0).then(|| tables::of(key).unwrap().name));
            true
        };
        group.read(|state| state.0.scan(&[0x10], &[0xff], &mut visit)).unwrap();
    }
    names
}

/// The key of a crossing or its attachment, and the month in which it expires.
fn key_of(cluster: &Cluster, id: &Value) -> (u32, String) {
    let (id, groups) = (id.as_str().unwrap().parse().unwrap(), cluster.node(1).groups());
    cluster.run(1, async |_| groups.linearize(Duration::from_secs(10)).await.map(drop)).unwrap();
    let key =
        groups.records().find_map(|it| it.read(|state| state.record(Dataset::Bci, id)).unwrap()).unwrap().sealed.key;
    let stored =
        eventually(|| groups.get(GroupId::Directory).unwrap().read(|it| tables::DATA_KEYS.get(it.0, &key)).unwrap());
    (key, stored.bucket.expires.to_string())
}

pub fn counts(answer: &Value) -> Vec<String> {
    let line = |it: &Value| format!("{} {} {}", it["records"], it["class"], it["status"]).replace('"', "");
    answer["counts"].as_array().unwrap().iter().map(line).collect()
}

pub fn hold(record: &Value, release: bool) -> Value {
    json!({"record": record, "matter": "24-cv-1187", "release": release, "reason": "Court order"})
}

pub fn order(preview: &Value) -> Value {
    json!({"on": preview["on"], "schedule_version": preview["schedule_version"], "reason": "Disposal"})
}

impl User<'_> {
    pub fn preview(&self) -> Value {
        self.call("Retention/Preview", json!({}))
    }

    pub fn certified(&self) -> Vec<String> {
        let newest = || self.call("Retention/ListCertificates", json!({}))["certificates"][0].take();
        counts(&eventually(|| Some(newest()).filter(|it| it["state"] == "complete")))
    }

    pub fn purge(&self) -> Vec<String> {
        self.call("Retention/StartPurge", order(&self.preview()));
        self.certified()
    }

    fn subject_at(&self, level: &str) -> Value {
        let subject = json!({"subject": "person", "names": [{"kind": "primary", "full": "Ivo Brandt"}]});
        self.call("Subjects/Create", json!({"subject": subject, "level": level}))["id"].take()
    }

    pub fn photographs(&self, record: &Value) -> Value {
        self.call("Images/Attach", json!({"record": record, "caption": "Face", "content": PNG}))["id"].take()
    }

    fn links(&self, from: &Value, to: &Value) -> Value {
        let link = self.call("Links/Create", json!({"from": from, "to": to, "kind": "other", "evidence": "Seen"}));
        eventually(|| self.call("Links/Show", json!({"id": from}))["edges"].get(0).cloned());
        link["id"].clone()
    }

    pub fn destroys(&self, second: &Self, key: &Value) {
        let request = json!({"key": key, "reason": "Term ended"});
        assert_eq!(self.call("Retention/DestroyKey", request.clone())["change"], "submitted");
        self.fails("Retention/DestroyKey", request.clone(), "second-person");
        assert_eq!(second.call("Retention/DestroyKey", request)["change"], "approved");
        let is_gone = |it: &Value| it["key"] == *key && it["state"] == "destroyed";
        eventually(|| self.call("Retention/ListKeys", json!({}))["keys"].as_array()?.iter().position(is_gone));
    }
}

#[test]
fn crossings_are_purged_whole_the_day_after_their_term_and_held_ones_outlive_their_key() {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    let [ann, bob] = ["ann", "bob"].map(|user| User::of(&cluster, user, "CBP"));
    let rows = [
        ["2085-06-14T23:59:59Z", "USC", "USA"],
        ["2085-06-15", "LPR", "MEX"],
        ["2080-01-01", "", "MEX"],
        ["2025-06-14", "B2", "MEX"],
        ["2080-01-01", "", "USA"],
        ["2080-01-01", "LPR", "MEX"],
    ];
    assert_eq!(load(&cluster, &rows), 6);
    let [citizen, last_day, unknown, visitor, held, linked] = std::array::from_fn(crossing_id);
    assert_eq!([&last_day, &unknown, &held].map(|id| key_of(&cluster, id).1), ["2100-12", "2155-12", "2095-12"]);
    let [detached, evidence, recent] = [&citizen, &held, &last_day].map(|id| ann.photographs(id));
    ann.call("Images/Detach", json!({"record": citizen, "image": detached}));
    let iris = json!({"crossing": citizen, "modality": "iris", "system": "IDENT", "reference": "E-17"});
    let (iris, link) = (ann.call("Primary/AddBiometric", iris)["id"].take(), ann.links(&citizen, &unknown));
    let lookout = ann.lookout("Ivo Brandt", "refer", "1");
    ann.links(&linked, &lookout);
    // A verdict that the traveller is not a lookout's subject does not extend the crossing's retention.
    let apart = json!({"verdict": "different-people", "record": citizen, "other": lookout, "reason": "Photograph"});
    ann.call("Persons/Correct", apart);
    assert_eq!(ann.call("Retention/ChangeHold", hold(&evidence, false))["id"], held);

    let due =
        ["1 crossing-resident due", "1 crossing-resident held", "1 crossing-resident linked", "1 crossing-other due"];
    assert_eq!(counts(&ann.preview()), due);
    let first = ann.call("Retention/Preview", json!({"page_size": 3}));
    let rest = ann.call("Retention/Preview", json!({"page_token": first["next_page_token"]}));
    assert_eq!(rest["records"], json!([ann.preview()["records"][3]]));
    assert_eq!(ann.purge(), ["1 crossing-resident purged", "1 crossing-other purged"]);
    assert_eq!(load(&cluster, &rows), 0);
    for id in [&citizen, &visitor, &detached, &iris, &link] {
        eventually(|| (tables_naming(&cluster, id) == ["TOMBSTONES"]).then_some(()));
    }
    assert_eq!(key_of(&cluster, &recent).1, "2100-12", "the photograph was migrated from its 75-year key");

    ann.fails("Retention/DestroyKey", json!({"key": key_of(&cluster, &last_day).0, "reason": "Early"}), "not expired");
    ann.destroys(&bob, &json!(key_of(&cluster, &held).0));
    assert_eq!(key_of(&cluster, &held).1, "2100-12");
    let left = ann.call("Primary/Crossings", json!({"port": "2404"}));
    assert_eq!(each(&left["crossings"], "name"), json!(vec!["Mia Solano"; 4]));
    assert_eq!(ann.call("Images/Get", json!({"record": held, "image": evidence}))["content"], PNG);

    let release = [&ann, &bob].map(|user| user.call("Retention/ChangeHold", hold(&held, true))["change"].take());
    assert_eq!(release, ["submitted", "released"]);
    assert_eq!(ann.purge(), ["1 crossing-resident purged"]);
}

#[test]
fn a_shorter_term_needs_two_people_and_a_purge_reveals_no_hidden_record() {
    let cluster = Cluster::cut_by_agency();
    let [ann, bob, eve] = [("ann", "CBP"), ("bob", "CBP"), ("eve", "IRS")].map(|it| User::of(&cluster, it.0, it.1));
    let (own, open, hidden, held) =
        (ann.subject_at("1"), eve.subject_at("1"), eve.subject_at("3"), eve.subject_at("3"));
    let note =
        ann.call("Subjects/Note", json!({"id": open, "version": 1, "field": "eyes", "seen": "BRO"}))["id"].take();
    ann.fails("Retention/ChangeHold", hold(&held, false), "no-record-available");
    eve.call("Retention/ChangeHold", hold(&held, false));
    eve.call("Retention/ChangeHold", hold(&own, false));
    ann.fails("Retention/ChangeHold", hold(&own, true), "no such hold");
    let holds = ann.call("Retention/ListHolds", json!({}))["holds"].take();
    assert_eq!([each(&holds, "record"), each(&holds, "matter")], [json!([own]), json!([""])]);

    let term = json!({"expected_version": 1, "class": "subject", "owner": "IRS", "years": 1, "reason": "Their policy"});
    for (field, value) in [("class", json!("all")), ("years", json!(201)), ("days", json!(365)), ("reason", json!(" "))]
    {
        let mut bad = term.clone();
        bad[field] = value;
        ann.fails("Retention/SetTerm", bad, &format!("{field}: "));
    }
    assert_eq!(ann.call("Retention/SetTerm", term.clone())["change"], "submitted");
    ann.fails("Retention/SetTerm", term.clone(), "second-person");
    travel_to(&cluster, &format!("{}-06-15", new_id().time().year() + 2));
    let stale = ann.preview();
    assert!(counts(&stale).is_empty());
    bob.call("Retention/SetTerm", term);
    assert_eq!(eve.call("Retention/GetSchedule", json!({}))["set_by"], json!(["ann", "bob"]));
    ann.fails("Retention/StartPurge", order(&stale), "schedule_version: ");

    assert_eq!(each(&ann.preview()["records"], "id"), json!([open]));
    assert_eq!([ann.purge(), eve.certified()], [["1 subject purged"], ["2 subject purged"]]);
    assert_eq!([&open, &hidden, &note].map(|id| tables_naming(&cluster, id)), [["TOMBSTONES"]; 3]);
    assert_eq!(counts(&eve.preview()), ["1 subject held"]);
}

#[test]
fn a_closed_account_is_purged_unless_held_and_its_id_is_not_reused() {
    let cluster = Cluster::founded_with_records_officers();
    let [ann, bob, boss, sco] = ["ann", "bob", "boss", "sco"].map(|user| User::of(&cluster, user, "CBP"));
    let account = |user| json!({"user": user, "agency": "CBP", "category": "general", "control_officer": "sco", "datasets": ["tecs"], "personal": {"name": "Ann Lee", "contact": "ann@example"}});
    for user in ["gone", "held"] {
        boss.call("Users/Request", account(user));
        sco.call("Users/Change", json!({"user": user, "expected_version": 1, "close": {}}));
    }
    let term = |class| json!({"expected_version": 1, "class": class, "reason": "Policy"});
    ann.fails("Retention/SetTerm", term("audit"), "years: must be at least 25");
    for user in [&ann, &bob] {
        user.call("Retention/SetTerm", term("account"));
    }
    ann.fails("Retention/ChangeHold", hold(&json!("account:nobody"), false), "no-record-available");
    ann.call("Retention/ChangeHold", hold(&json!("account:held"), false));
    for (record, held) in [("", json!(["account:held"])), ("account:gone", json!([]))] {
        assert_eq!(each(&ann.call("Retention/ListHolds", json!({"record": record}))["holds"], "record"), held);
    }
    travel_to(&cluster, &Day::of(new_id().time()).plus(1).to_string());
    assert_eq!(counts(&ann.preview()), ["1 account due", "1 account held"]);
    let first = ann.call("Retention/Preview", json!({"page_size": 1}));
    let rest = ann.call("Retention/Preview", json!({"page_token": first["next_page_token"]}));
    assert_eq!(each(&rest["records"], "id"), json!(["account:held"]));

    assert_eq!(ann.purge(), ["1 account purged"]);
    assert_eq!(["gone", "held"].map(|user| sco.try_call("Users/Get", json!({"user": user})).is_ok()), [false, true]);
    boss.fails("Users/Request", account("gone"), "ids cannot be reused");
}

#[test]
fn a_wrong_clock_on_one_node_purges_nothing() {
    let cluster = Cluster::start();
    load(&cluster, &[[&days_ago(14 * 365), "USC", "USA"]]);
    let ann = User::of(&cluster, "ann", "CBP");
    let mut future =
        order(&ann.call("Retention/Preview", json!({"on": Day::of(new_id().time()).plus(700).to_string()})));
    let leads = |node: &usize| cluster.node(*node).groups().get(GroupId::Directory).unwrap().leads();
    let wrong = cluster.clock(eventually(|| (1..=3).find(leads)));
    wrong.put_ahead(730 * 86_400_000);
    future["request_id"] = new_id().to_string().into();
    eventually(|| ann.try_call("Retention/StartPurge", future.clone()).unwrap_err().find("on: is in the future"));
    wrong.put_ahead(0);
    assert_eq!(counts(&ann.call("Retention/Preview", json!({"on": future["on"]}))), ["1 crossing-resident due"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn open_cases_outlast_their_term_and_a_hold_keeps_an_audit_key_but_no_lookout_on_primary() {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    let [ann, bob] = ["ann", "bob"].map(|user| User::of(&cluster, user, "CBP"));
    ann.subject_at("1");
    let has_key = |bucket: &str| {
        let keys = cluster.node(1).groups().get(GroupId::Directory).unwrap().read(|it| it.data_keys()).unwrap();
        keys.iter().find(|key| key.bucket.to_string() == bucket).map(|key| json!(key.id))
    };
    eventually(|| has_key("bci until 2115-07"));
    let (key, lookout) = (has_key("audit until 2125-06").unwrap(), ann.lookout("Ivo Brandt", "refer", "1"));
    ann.call("Retention/ChangeHold", hold(&lookout, false));
    ann.dispose(json!({"traveller": {"name": "Ann Lee"}, "disposition": "admitted", "class_of_admission": "USC"}));
    let citizen = ann.call("Primary/Crossings", json!({"port": "2404"}))["crossings"][0]["id"].take();
    assert_eq!(key_of(&cluster, &citizen).1, "2115-06");
    ann.dispose(json!({"traveller": traveller("Mia Solano", "G1234567"), "disposition": "admitted", "class_of_admission": "B2"}));
    ann.dispose(json!({"traveller": {"name": "Ivo Brandt"}, "disposition": "referred"}));
    let receipt = ann.call("Lookouts/Get", json!({"id": lookout}))["audit"]["receipt"].take();

    travel_to(&cluster, "2175-06-16");
    eventually(|| (ann.call("Lookouts/Get", json!({"id": lookout}))["life"]["stage"] == "expired").then_some(()));
    let purged = ["1 subject purged", "1 crossing-resident purged", "1 crossing-other purged", "1 i94 purged"];
    assert_eq!(ann.purge(), purged);
    assert_eq!(counts(&ann.preview()), ["1 lookout held", "1 crossing-other linked", "1 case in-force"]);
    ann.fails("Retention/DestroyKey", json!({"key": key, "reason": "Term ended"}), "held record");
    for user in [&ann, &bob] {
        user.call("Retention/ChangeHold", hold(&lookout, true));
    }
    ann.destroys(&bob, &key);
    let event = || ann.call("Audit/Read", json!({"receipt": receipt}))["events"][0].take();
    eventually(|| (event()["payload_destroyed"] == true).then_some(()));

    travel_to(&cluster, "2175-06-23");
    assert_eq!(ann.purge(), ["1 lookout purged"]);
    assert_eq!(ann.call("Screening/Screen", json!({"name": "Ivo Brandt"}))["hits"], json!([]));
}
