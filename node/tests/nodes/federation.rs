//! Federated queries through the API. The tests play the gateway.

use std::time::{Duration, Instant};

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::{eventually, new_id};
use crate::interfaces::{Caller, Hub, each, with};
use crate::licences::{VIRGINIA, barcode};

const ASK: &str = "Federation/Ask";
const ANSWER: &str = "FederationRelay/Answer";

fn hub() -> Hub {
    Hub::start(&[
        ("ann", General, &[PrimaryQuery, SubjectQuery, NcicQuery], Dataset::ALL),
        ("bob", General, &[NcicQuery], Dataset::ALL),
        ("novice", General, &[PrimaryQuery], Dataset::ALL),
        ("clerk", General, &[StandingRecord, UserView, AuditRead], Dataset::ALL),
    ])
}

/// A partner system that answers queries, and the name of its interface, which is also that of its service.
struct Relay<'a>(Caller<'a>, &'static str);

impl<'a> Relay<'a> {
    fn declared(hub: &'a Hub, name: &'static str) -> Self {
        hub.declare(json!({"name": name, "partner": "FBI", "query": {"service": name, "deadline_ms": 30_000}}));
        Self(hub.system("FBI", "link"), name)
    }

    fn leased(self) -> Self {
        self.0.call("Exchange/Lease", json!({"interface": self.1, "holder": "test", "seconds": 300}));
        self
    }

    fn tasks(&self) -> Value {
        self.0.call("FederationRelay/Take", json!({"interface": self.1, "queries": 9, "confirmations": 9}))["tasks"]
            .take()
    }

    fn reply(&self, task: &Value, answer: Value) -> Value {
        json!({"interface": self.1, "task": task["id"], "answer": with(json!({"status": "checked"}), answer)})
    }

    /// Answers the only open task, and returns it.
    #[track_caller]
    fn answer(&self, answer: Value) -> Value {
        let mut tasks = self.tasks();
        assert_eq!(tasks.as_array().unwrap().len(), 1, "{tasks}");
        self.0.call(ANSWER, self.reply(&tasks[0], answer));
        tasks[0].take()
    }
}

#[track_caller]
fn query_partners(user: &Caller, fields: Value) -> Value {
    user.call(ASK, with(json!({"travellers": [{"name": "Ivan Petrov"}]}), fields))["id"].take()
}

#[track_caller]
fn get(user: &Caller, id: &Value) -> Value {
    user.call("Federation/Get", json!({"id": id}))
}

#[track_caller]
fn outcome_and_statuses(user: &Caller, id: &Value) -> Value {
    let result = get(user, id);
    json!([result["outcome"], each(&result["partners"], "status")])
}

fn coverage(user: &Caller) -> Value {
    // Partners are not asked about a flight.
    user.call("Primary/Inspect", json!({"lane": "1", "conveyance": "ZZ123"}))["as_of"]["partners"].clone()
}

fn warrant() -> Value {
    json!({"hits": [{"reference": "W1", "agency": "TX057"}]})
}

#[test]
fn f42_f53_certified_users_query_partners_and_every_gap_is_named() {
    let hub = hub();
    let (ann, novice) = (hub.user("ann"), hub.user("novice"));
    assert_eq!(coverage(&ann), Value::Null);
    ann.fails(ASK, json!({"plate": "ABC123"}), "no query partner is enabled");
    let system = hub.agree("FBI", "isa", json!({"functions": [InterfaceExchange, NcicQuery]}));
    let [ncic, nlets, iii] = ["ncic", "nlets", "iii"].map(|name| Relay::declared(&hub, name));
    assert_eq!(
        coverage(&ann),
        json!({"names": ["ncic", "nlets"], "on_request": ["iii"], "certified": true, "follow": ""})
    );
    assert_eq!(coverage(&novice)["certified"], false);
    novice.fails(ASK, json!({"plate": "ABC123"}), "R11");
    system.fails(ASK, json!({"plate": "ABC123", "partners": ["iii"]}), "not an enabled query partner");
    assert_eq!(
        outcome_and_statuses(&ann, &query_partners(&ann, json!({}))),
        json!(["incomplete", ["no-gateway", "no-gateway"]])
    );

    let [ncic, nlets, iii] = [ncic, nlets, iii].map(Relay::leased);
    for (status, outcome) in [("checked", "clear"), ("partial", "incomplete"), ("circuit-open", "incomplete")] {
        let fixed_id = json!({"request_id": new_id().to_string()});
        let id = query_partners(&ann, fixed_id.clone());
        let task = ncic.answer(json!({}));
        assert_eq!(query_partners(&ann, fixed_id), id);
        assert_eq!(outcome_and_statuses(&ann, &id), json!(["pending", ["checked", "pending"]]));
        iii.0.fails(ANSWER, iii.reply(&task, json!({})), "no such query");
        nlets.answer(json!({"status": status}));
        assert_eq!(outcome_and_statuses(&ann, &id), json!([outcome, ["checked", status]]));
    }
    criminal_history_needs_a_purpose(&hub, &iii, &ncic);
    a_hit_counts_until_its_holder_denies_it(&hub, &ncic);

    let (bob, clerk) = (hub.user("bob"), hub.user("clerk"));
    let version = clerk.call("Users/Get", json!({"user": "bob"}))["version"].take();
    clerk.call("Users/Change", json!({"user": "bob", "expected_version": version, "standing": {"ncic": "2001-01-01"}}));
    query_partners(&ann, json!({}));
    hub.end_agreement("FBI", "isa");
    let refusal = bob.try_call(ASK, json!({"plate": "ABC123"})).unwrap_err();
    assert!(refusal.contains("R10") || refusal.contains("session-needed"), "{refusal}");
    system.fails("FederationRelay/Take", json!({"interface": "ncic", "queries": 1}), "R11");
    assert_eq!(
        outcome_and_statuses(&ann, &query_partners(&ann, json!({}))),
        json!(["incomplete", ["agreement-ended", "agreement-ended"]])
    );
}

fn criminal_history_needs_a_purpose(hub: &Hub, iii: &Relay, ncic: &Relay) {
    let bob = hub.user("bob");
    bob.fails(ASK, json!({"partners": ["iii"]}), "purpose_code");
    bob.fails(ASK, json!({"purpose_code": "C"}), "reason");
    bob.fails(ASK, json!({"partners": ["ncic", "typo"]}), "entry 2");
    query_partners(&bob, json!({"partners": ["iii", "ncic"], "purpose_code": "C", "reason": "Case 17"}));
    assert_eq!([iii, ncic].map(|it| it.answer(json!({}))["reason"].take()), ["Case 17", ""]);
    let (clerk, search) =
        (hub.user("clerk"), json!({"kinds": ["federated-query"], "user": "bob", "name": "Ivan Petrov"}));
    let event = (0..600).find_map(|_| {
        std::thread::sleep(Duration::from_millis(100));
        clerk.call("Audit/Search", search.clone())["events"].get(0).map(Value::to_string)
    });
    let event = event.expect("the query is audited");
    assert!(["iii of FBI", "ncic of FBI", "Case 17"].iter().all(|term| event.contains(term)), "{event}");
}

fn a_hit_counts_until_its_holder_denies_it(hub: &Hub, ncic: &Relay) {
    let (ann, bob) = (hub.user("ann"), hub.user("bob"));
    for (confirmed, expected) in [(true, ["hit", "confirmed"]), (false, ["clear", "denied"])] {
        let id = query_partners(&bob, json!({"partners": ["ncic"]}));
        let state = || {
            let result = get(&bob, &id);
            [result["outcome"].clone(), result["partners"][0]["hits"][0]["confirmation"].clone()]
        };
        let task = ncic.answer(warrant());
        ncic.0.fails(ANSWER, ncic.reply(&task, json!({})), "stale-version");
        ncic.0.fails(ANSWER, ncic.reply(&task, json!({"hits": [{"subject": 1}]})), "hits[0].subject");
        assert_eq!(state(), ["hit", "unconfirmed"]);
        let request = json!({"id": id, "partner": "ncic", "reference": "W1", "priority": "urgent"});
        ann.fails("Federation/Get", json!({"id": id}), "no such query");
        ann.fails("Federation/Confirm", request.clone(), "no such query");
        bob.call("Federation/Confirm", request.clone());
        bob.fails("Federation/Confirm", request, "already requested");
        assert_eq!(state(), ["hit", "requested"]);
        let task = ncic.answer(json!({"confirmation": {"confirmed": confirmed, "by": "Dispatch"}}));
        assert_eq!([&task["holder"], &task["priority"]], ["TX057", "urgent"]);
        ncic.0.fails(ANSWER, ncic.reply(&task, json!({"confirmation": {"confirmed": !confirmed}})), "stale-version");
        assert_eq!(state(), expected);
    }
}

#[test]
fn f53_a_system_queries_partners_under_its_own_name_if_its_agreement_allows() {
    let hub = hub();
    let relay = hub.agree("FBI", "isa", json!({"functions": [InterfaceExchange, SubjectQuery]}));
    let [ncic, iii] = ["ncic", "iii"].map(|name| Relay::declared(&hub, name).leased());
    let screened = relay.call("Screening/Screen", json!({"name": "Ivan Petrov"}));
    assert_eq!((&screened["advice"], ncic.tasks()), (&json!("ask-again"), json!([])));
    relay.fails(ASK, json!({"plate": "ABC123"}), "R11");

    // Both systems are called `link`.
    let terms = json!({"functions": [NcicQuery, StandingRecord]});
    let [ats, other] = ["ATS", "TSA"].map(|agency| hub.agree(agency, "isa", terms.clone()));
    let id = query_partners(&ats, json!({}));
    let task = ncic.answer(warrant());
    assert_eq!([&task["user"], &task["agency"]], ["link", "ATS"]);
    assert_eq!(outcome_and_statuses(&ats, &id), json!(["hit", ["checked"]]));
    for stranger in [&other, &hub.user("ann")] {
        stranger.fails("Federation/Get", json!({"id": id}), "no such query");
    }
    ats.call("Federation/Confirm", json!({"id": id, "partner": "ncic", "reference": "W1", "priority": "urgent"}));
    ncic.answer(json!({"confirmation": {"confirmed": true, "by": "Dispatch"}}));

    ats.fails(ASK, json!({"plate": "ABC123", "purpose_code": "C", "reason": "Case 17"}), "purpose_code");
    ats.fails("Federation/AskPersonnel", json!({"user": "bob"}), "not-a-person");
    assert_eq!(iii.tasks(), json!([]));
    let (clerk, search) =
        (hub.user("clerk"), json!({"kinds": ["federated-query"], "user": "link", "name": "Ivan Petrov"}));
    let event = eventually(|| clerk.call("Audit/Search", search.clone())["events"].get(0).map(Value::to_string));
    assert!(event.contains("ATS") && event.contains("ncic of FBI"), "{event}");
}

#[test]
fn f55_numbers_of_enhanced_documents_never_reach_a_partner() {
    let hub = hub();
    hub.agree("FBI", "isa", json!({}));
    let (ncic, ann) = (Relay::declared(&hub, "ncic").leased(), hub.user("ann"));
    let licence =
        json!({"kind": "enhanced-licence", "number": "D23145890", "country": "USA", "names": ["Anna Eriksson"]});
    hub.declare(json!({"name": "issuer", "partner": "FBI", "inbound": ["travel-document"]}));
    let item = json!({"type": "travel-document", "reference": "d", "version": 1, "data": licence.to_string()});
    let received = ncic.0.call("Exchange/Receive", json!({"interface": "issuer", "items": [item]}));
    assert!(received.to_string().contains("created"), "{received}");
    let scan = "I<USAD231458907<<<<<<<<<<<<<<<\n7408122F1204159USA<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<";
    for (traveller, outcome) in [
        (json!({"mrz": scan}), "clear"),
        (json!({"mrz": barcode(VIRGINIA, "DL", "D23145890", "ANNA", "ERIKSSON")}), "clear"),
        (json!({"mrz": barcode(VIRGINIA, "EN", "E7775890", "ANNA", "ERIKSSON")}), "clear"),
        (json!({"name": "Anna Eriksson", "document": "passport:d 2314 5890"}), "clear"),
        (json!({"name": "Anna Eriksson D23145890"}), "clear"),
        (json!({"name": "Anna Eriksson", "document": "T7775890", "document_kind": "tribal-card"}), "clear"),
        (json!({"name": "Anna Eriksson", "document": "tribal-card:T7775890"}), "incomplete"),
        (json!({"name": "Anna Eriksson", "document": "P7654321", "mrz": scan}), "incomplete"),
        (json!({"name": "Anna Eriksson", "document": "123-45-5890"}), "incomplete"),
        // Another country's document with the same number, which a partner may have listed.
        (json!({"name": "Anna Eriksson", "document": "D23145890", "document_country": "SWE"}), "incomplete"),
    ] {
        let id = query_partners(&ann, json!({"travellers": [traveller, {"document": "P1234567"}]}));
        let sent = ncic.answer(json!({}))["subjects"].to_string().to_uppercase();
        assert!(!sent.contains("5890") && sent.contains("ERIKSSON") && sent.contains("P1234567"), "{sent}");
        assert_eq!(get(&ann, &id)["outcome"], outcome, "{traveller}");
    }
    query_partners(&ann, json!({"travellers": [{"mrz": barcode(VIRGINIA, "DL", "K1110001", "ANNA", "ERIKSSON")}]}));
    let sent = ncic.answer(json!({}))["subjects"].take();
    assert_eq!([&sent[0]["document"], &sent[0]["document_kind"]], ["K1110001", "driver-licence:US-VA"]);
    assert!(!sent.to_string().contains("CEDAR"), "{sent}");
    let id = query_partners(&ann, json!({"travellers": [{"document": "D23145890"}], "plate": "D23145890"}));
    assert_eq!((outcome_and_statuses(&ann, &id), ncic.tasks()), (json!(["incomplete", ["withheld"]]), json!([])));
}

#[test]
fn f55_a_query_that_is_prepared_within_a_lanes_tick_lacks_only_enhanced_numbers() {
    let hub = Hub::start(&[("analyst", General, &[RecordCreate, DocumentFeed], Dataset::ALL)]);
    hub.agree("FBI", "isa", json!({}));
    let ncic = Relay::declared(&hub, "ncic").leased();
    // Another agency does not see enhanced documents, so its inspections have a tick.
    let lane = hub.agree("ATS", "isa", json!({"functions": [PrimaryQuery, NcicQuery]}));
    crate::feeds::issue_as(&hub, "analyst", "enhanced-licence", "K2220002");
    let travellers = ["K2220002", "P1234567"].map(|number| json!({"name": "Mia Solano", "document": number}));
    let answer = lane.call("Primary/Inspect", json!({"lane": "1", "travellers": travellers}));
    assert_ne!(answer["verdict"]["advice"].as_str().unwrap(), "go", "the partner has not answered: {answer}");
    let sent = ncic.answer(json!({}))["subjects"].to_string();
    assert!(!sent.contains("2220002") && sent.contains("P1234567"), "{sent}");
}

/// Only the lower bound is asserted, which no load can break.
#[test]
fn f55_a_query_is_held_for_a_tick_if_enhanced_documents_are_hidden_from_its_caller() {
    let hub = hub();
    hub.agree("FBI", "isa", json!({}));
    Relay::declared(&hub, "ncic");
    let bob = hub.user("bob");
    for _ in 0..10 {
        let begun = Instant::now();
        query_partners(&bob, json!({"travellers": [{"name": "Ivan Petrov", "document": "P1234567"}]}));
        assert!(begun.elapsed() >= node_core::services::requests::TICK);
    }
}

#[test]
fn f17_the_personnel_systems_answer_goes_into_the_history() {
    const RECORD: &str = "Federation/RecordVerification";
    let hub = hub();
    hub.agree("FBI", "isa", json!({}));
    let (system, clerk, ann) = (Relay::declared(&hub, "personnel").leased(), hub.user("clerk"), hub.user("ann"));
    assert_eq!(coverage(&ann), Value::Null);
    ann.fails("Federation/AskPersonnel", json!({"user": "bob"}), "R11");
    clerk.fails("Federation/AskPersonnel", json!({"user": "clerk"}), "another person");
    let answered = |answer: Value| {
        let id = clerk.call("Federation/AskPersonnel", json!({"user": "bob"}))["id"].take();
        assert_eq!(system.answer(answer)["subjects"][0]["name"], "Holder of bob");
        json!({"id": id})
    };
    let recorded = || clerk.call("Users/Get", json!({"user": "bob"}))["standing"]["background"].take();
    let before = recorded();
    clerk.fails(RECORD, answered(json!({"status": "timeout"})), "not verified with personnel: timeout");
    for (answer, summary, agrees) in [
        (json!({"investigation": before}), "Verified with personnel", true),
        (json!({"investigation": with(before.clone(), json!({"adjudicated": false}))}), "The account differs", false),
        (json!({}), "Not verified", false),
    ] {
        let request = answered(answer);
        assert_eq!(clerk.call(RECORD, request.clone())["warnings"] == json!([]), agrees);
        clerk.fails(RECORD, request, "stale-version");
        let entry = clerk.call("Personnel/Get", json!({"user": "bob"}))["history"][0].take();
        assert!(entry["summary"].as_str().unwrap().starts_with(summary), "{entry}");
        assert_eq!(entry["fact"]["verification"]["agrees"], agrees);
    }
    assert_eq!(recorded(), before);
    clerk.fails("Personnel/Record", json!({"user": "bob", "fact": {"verification": {"agrees": true}}}), "output only");
}

fn pass_minutes(Hub { cluster, .. }: &Hub, minutes: u64) {
    cluster.pass_and_tick(Duration::from_secs(minutes * 60));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn queries_time_out_confirmations_fall_due_and_answers_expire() {
    let hub = hub();
    hub.agree("FBI", "isa", json!({}));
    let (ncic, ann) = (Relay::declared(&hub, "ncic").leased(), hub.user("ann"));
    let id = query_partners(&ann, json!({}));
    ncic.answer(json!({"hits": [{"reference": "urgent"}, {"reference": "routine"}]}));
    let (unanswered, task) = (query_partners(&ann, json!({})), ncic.tasks()[0].take());
    for it in ["urgent", "routine"] {
        ann.call("Federation/Confirm", json!({"id": id, "partner": "ncic", "reference": it, "priority": it}));
    }
    pass_minutes(&hub, 10);
    assert_eq!(each(&get(&ann, &id)["partners"][0]["hits"], "confirmation"), json!(["overdue", "requested"]));
    assert_eq!(each(&ncic.tasks(), "kind"), json!(["confirmation", "confirmation"]));
    assert_eq!(outcome_and_statuses(&ann, &unanswered), json!(["incomplete", ["timeout"]]));
    ncic.0.call(ANSWER, ncic.reply(&task, warrant()));
    assert_eq!(get(&ann, &unanswered)["outcome"], "hit");
    pass_minutes(&hub, 230);
    assert_eq!(ncic.tasks(), json!([]));
    ncic.0.fails(ANSWER, ncic.reply(&task, warrant()), "has expired");
}
