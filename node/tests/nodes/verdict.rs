//! One verdict at every entry point. The tests play the partner's gateway.

use std::sync::atomic::{AtomicBool, Ordering};

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::case::Day;
use model::records::record::Dataset;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use proto::v1;
use serde_json::{Value, json};

use crate::cluster::people::call;
use crate::cluster::{eventually, new_id, steps};
use crate::interfaces::{Caller, Hub, each, with};

const BORN: &str = "1981-06-14";
const NAMES: [(&str, &str); 12] = [
    ("Casimir", "Oddlethorpe"),
    ("Dorothea", "Plinkhurst"),
    ("Hesper", "Brackwater"),
    ("Ignatius", "Vellacourt"),
    ("Marisol", "Quenneville"),
    ("Evander", "Yxkull"),
    ("Ulrika", "Jernfeltz"),
    ("Tobiah", "Okonkwo"),
    ("Perpetua", "Szczygiel"),
    ("Wendell", "Aurbakken"),
    ("Zenobia", "Fairweather"),
    ("Lucan", "Nakashima"),
];

fn hub() -> Hub {
    let officer = [
        PrimaryQuery,
        SubjectQuery,
        NcicQuery,
        BatchVetting,
        CrossingRecord,
        QueryHistory,
        ManifestView,
        RecordView,
        AuditRead,
    ];
    Hub::start(&[
        ("ann", General, &officer, Dataset::ALL),
        ("novice", General, &[PrimaryQuery], Dataset::ALL),
        ("analyst", General, &[LookoutCreate, RecordCreate, ManifestSubmit], Dataset::ALL),
    ])
}

/// Enables the partner `ncic`, and returns its system.
fn partner(hub: &Hub) -> Caller<'_> {
    hub.agree("FBI", "isa", json!({"functions": [InterfaceExchange, SubjectQuery]}));
    hub.declare(json!({"name": "ncic", "partner": "FBI", "query": {"service": "ncic", "deadline_ms": 30_000}}));
    let system = hub.system("FBI", "link");
    system.call("Exchange/Lease", json!({"interface": "ncic", "holder": "test", "seconds": 300}));
    system
}

/// Runs a test while the partner answers each query by its first subject's name.
fn answering<T>(system: &Caller, answer: impl Fn(&str) -> Value + Sync, test: impl FnOnce() -> T) -> T {
    struct Stop<'a>(&'a AtomicBool);
    impl Drop for Stop<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::SeqCst);
        }
    }
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::SeqCst) {
                let taken =
                    system.call("FederationRelay/Take", json!({"interface": "ncic", "queries": 9, "wait_ms": 100}));
                for task in taken["tasks"].as_array().unwrap() {
                    let answer =
                        with(json!({"status": "checked"}), answer(task["subjects"][0]["name"].as_str().unwrap()));
                    system.call(
                        "FederationRelay/Answer",
                        json!({"interface": "ncic", "task": task["id"], "answer": answer}),
                    );
                }
            }
        });
        let _stop = Stop(&is_over);
        test()
    })
}

fn warrant() -> Value {
    json!({"hits": [{"reference": "W1", "dangerous": true}]})
}

fn inspect(user: &Caller, traveller: &Value) -> Value {
    user.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))
}

fn lookout(name: &str, fields: Value) -> Value {
    let names = json!([{"kind": "primary", "full": name}]);
    json!({"lookout": with(json!({"subject": "person", "names": names, "reason": "Smuggling"}), fields)})
}

fn submit(analyst: &Caller, number: &str, (given, surname): (&str, &str), passport: &str) -> Value {
    let traveller = json!({
        "surname": surname, "given_names": given, "birth_date": BORN, "nationality": "MEX",
        "documents": [{"kind": "passport", "number": passport, "country": "MEX"}],
    });
    let today = Day::of(new_id().time()).to_string();
    let journey = json!({"carrier": "ZZ", "number": number, "origin": "MEX", "departure": today});
    let mut answer =
        analyst.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": [traveller]}}));
    answer["receipts"][0]["results"][0].take()
}

fn batch_row(hub: &Hub, user: &Caller, query: v1::ScreenRequest) -> v1::Verdict {
    hub.cluster.run(1, async |_| {
        let (send, rows) = steps();
        let mut answers = call!(&user.1, screening_client::ScreeningClient.batch(rows)).unwrap();
        send.send(v1::BatchRequest { row: 1, question: Some(query) }).await.unwrap();
        answers.message().await.unwrap().unwrap().answer.unwrap().verdict.unwrap()
    })
}

fn assert_rebuilt(auditor: &Caller, answer: &Value) {
    let shown =
        auditor.call("Audit/Shown", json!({"receipt": answer["audit"]["receipt"], "group": answer["audit"]["group"]}));
    assert_eq!(shown["compared"], "same", "{}: {answer}", shown["reason"]);
}

/// A lookout's action and birth date, the issuer's record, and the partner's answer.
fn circumstances() -> impl Strategy<Value = (Option<(&'static str, &'static str)>, &'static str, &'static str)> {
    let actions = select(vec!["refer", "armed-and-dangerous", "verify-visa", "information-only"]);
    let documents = select(vec!["none", "none", "valid", "stolen", "expired", "another's"]);
    let partners = select(vec!["clear", "clear", "clear", "warrant", "warning", "failed"]);
    (proptest::option::weighted(0.4, (actions, select(vec![BORN, "1975-11-02"]))), documents, partners)
}

#[test]
fn no_entry_point_is_more_lenient_than_the_lane() {
    let (hub, mut runner) = (hub(), TestRunner::default());
    let (system, [ann, analyst]) = (partner(&hub), ["ann", "analyst"].map(|user| hub.user(user)));
    let mut cases = vec![(None, "valid", "clear"), (None, "another's", "clear"), (None, "none", "warrant")];
    cases.resize_with(NAMES.len(), || circumstances().new_tree(&mut runner).unwrap().current());
    let answer = |name: &str| match cases[NAMES.iter().position(|it| name.contains(it.1)).unwrap()].2 {
        "warrant" => warrant(),
        "warning" => json!({"hits": [{"reference": "A1", "dangerous": true, "advisory": true}]}),
        "failed" => json!({"status": "failed"}),
        _ => json!({}),
    };
    let (mut states, mut rows, mut listed) = (Vec::new(), Vec::new(), Vec::new());
    answering(&system, answer, || {
        for (row, (names, case)) in (1_u32..).zip(NAMES.into_iter().zip(&cases)) {
            let (name, passport) =
                (format!("{} {}", names.0, names.1), format!("G{}", 1_010_101 * u64::from(row + 10)));
            if let Some((action, born)) = case.0 {
                analyst.call("Lookouts/Create", lookout(&name, json!({"action": action, "birth_dates": [born]})));
            }
            let issuer_record = json!({"kind": "passport", "number": passport, "country": "MEX", "names": [name]});
            let issuer_record = match case.1 {
                "none" => None,
                "expired" => Some(with(issuer_record, json!({"expires": "2001-01-01"}))),
                "another's" => {
                    Some(with(issuer_record, json!({"names": ["Somebody Else"], "birth_date": "1950-01-01"})))
                }
                status => Some(with(issuer_record, json!({"status": status}))),
            };
            issuer_record.map(|document| analyst.call("Documents/Create", json!({"document": document})));
            let document = format!("passport:{passport}:MEX");
            let traveller = json!({"name": name, "birth_date": BORN, "nationality": "MEX", "document": document});
            let screened = ann.call("Screening/Screen", with(traveller.clone(), json!({"freshness": "linearizable"})));
            let inspected = inspect(&ann, &traveller);
            let lane = &inspected["verdict"];
            assert_eq!([&inspected["advice"], &screened["advice"]], [&lane["advice"]; 2], "{case:?}");
            for field in ["state", "reasons", "safety"] {
                assert_eq!(screened["verdict"][field], lane[field], "{case:?}");
            }
            let exact = ann.call("Screening/Screen", with(traveller.clone(), json!({"threshold": 1.0})));
            assert_eq!(exact["verdict"]["reasons"], lane["reasons"], "{case:?}");
            [&inspected, &screened, &exact].into_iter().for_each(|answer| assert_rebuilt(&ann, answer));

            let (birth_date, nationality) = (BORN.into(), "MEX".into());
            let query = v1::ScreenRequest { name, birth_date, nationality, document, ..Default::default() };
            let in_batch = batch_row(&hub, &ann, query);
            assert_eq!(json!([in_batch.state, in_batch.safety]), json!([lane["state"], lane["safety"]]), "{case:?}");

            let allowed: &[&str] = match lane["state"].as_str().unwrap() {
                "go" => &["board"],
                "ask-again" => &["unchecked", "review"],
                _ => &["review", "do-not-board"],
            };
            let first = submit(&analyst, &format!("ZZ{row}"), names, &passport);
            assert!(first["result"] != "board" || lane["state"] == "go", "{case:?}");
            eventually(|| {
                let entry = ann.call("Flights/GetPassenger", json!({"id": first["passenger"]}));
                allowed.iter().find(|result| entry["passenger"]["result"] == **result)
            });

            if case.1 == "stolen" || case.0.is_some_and(|it| it.0 != "information-only" && it.1 == BORN) {
                listed.push(row);
            }
            rows.push(json!({"row": row, "queries": [traveller]}));
            states.push(lane["state"].clone());
        }
    });
    assert_eq!(states[..3], ["go", "refer", "refer"]);

    let until = Day::of(new_id().time()).plus(2).to_string();
    let id = ann.call("Subscriptions/Create", json!({"name": "crew", "until": until, "rows": rows.len()}))["id"].take();
    ann.call("Subscriptions/AddRows", json!({"subscription": id, "rows": rows}));
    eventually(|| {
        let hits = ann.try_call("Subscriptions/Hits", json!({"subscription": id})).ok()?["hits"].take();
        let refers = |row: &u32| {
            hits.as_array().unwrap().iter().any(|it| it["row"] == *row && it["verdict"]["advice"] == "refer")
        };
        listed.iter().all(refers).then_some(())
    });
}

#[test]
fn no_caller_gets_go_while_a_partner_is_outstanding_and_a_lane_follows_its_answer() {
    let hub = hub();
    let (system, [ann, novice]) = (partner(&hub), ["ann", "novice"].map(|user| hub.user(user)));
    let (wanted, companion) = (json!({"name": "Dmitri Volk"}), json!({"name": "Ann Lee"}));
    assert_eq!(inspect(&novice, &companion)["verdict"]["unchecked"], json!(["partner ncic: not certified"]));
    let for_system = system.call("Screening/Screen", companion.clone());
    assert_eq!((&for_system["advice"], &for_system["unchecked"]), (&json!("ask-again"), &json!([])));
    assert!(!for_system.to_string().contains("ncic"), "{for_system}");

    let named = |name: &str| v1::Traveller { name: name.into(), ..Default::default() };
    let first = hub.cluster.run(1, async |_| {
        let travellers = vec![named("Dmitri Volk"), named("Ann Lee")];
        let mut request = ann.1.request(v1::InspectRequest { lane: "1".into(), travellers, ..Default::default() });
        request.metadata_mut().insert(proto::metadata::PARTNERS, proto::metadata::FOLLOW.parse().unwrap());
        v1::primary_client::PrimaryClient::new(ann.1.channel()).inspect(request).await.unwrap().into_inner()
    });
    assert_eq!([first.advice, first.verdict.unwrap().state], ["ask-again", "wait"]);
    let token = first.as_of.unwrap().partners.unwrap().follow;
    assert_eq!(ann.call("Federation/Follow", json!({"token": token}))["verdict"]["state"], "wait");
    ann.fails("Federation/Follow", json!({"token": format!("{token}00")}), "no such query");
    answering(
        &system,
        |name| if name == "Dmitri Volk" { warrant() } else { json!({}) },
        || {
            let last = ann.call("Federation/Follow", json!({"token": token, "wait_ms": 8_000}));
            assert_eq!(each(&last["travellers"], "advice"), json!(["refer", "go"]));
            assert_eq!(last["verdict"]["safety"], json!(["armed-and-dangerous"]));
            let history = ann.call("Primary/Queries", json!({"name": "Dmitri Volk"}))["queries"].take();
            assert_eq!(each(&history, "referred"), json!([true]));

            let released = inspect(&ann, &wanted);
            assert_eq!(json!([released["advice"], released["safety"]]), json!(["refer", ["armed-and-dangerous"]]));
            assert_eq!(inspect(&ann, &companion)["advice"], "go");
        },
    );
}

#[test]
fn f53_a_system_with_ncic_query_gets_the_verdict_of_an_officer() {
    let hub = hub();
    let (relay, ats) =
        (partner(&hub), hub.agree("ATS", "isa", json!({"functions": [SubjectQuery, BatchVetting, NcicQuery]})));
    let answer = |name: &str| match name {
        "Dmitri Volk" => warrant(),
        "Ann Lee" => json!({}),
        _ => json!({"status": "failed"}),
    };
    answering(&relay, answer, || {
        for (name, advice) in [("Dmitri Volk", "refer"), ("Ann Lee", "go"), ("Bo Roe", "ask-again")] {
            assert_eq!(ats.call("Screening/Screen", json!({"name": name}))["verdict"]["advice"], advice, "{name}");
            let row = batch_row(&hub, &ats, v1::ScreenRequest { name: name.into(), ..Default::default() });
            assert_eq!(row.advice, advice, "{name}");
        }
    });
}

#[test]
fn a_query_from_another_cluster_is_not_passed_on_and_gets_no_go() {
    let hub = hub();
    let (relay, other) = (partner(&hub), hub.agree("ABROAD", "isa", json!({"functions": [SubjectQuery, NcicQuery]})));
    let answer = hub.cluster.run(1, async |_| {
        let mut request = other.1.request(v1::ScreenRequest { name: "Ann Lee".into(), ..Default::default() });
        request.metadata_mut().insert(proto::metadata::PARTNERS, "none".parse().unwrap());
        v1::screening_client::ScreeningClient::new(other.1.channel()).screen(request).await.unwrap().into_inner()
    });
    assert_eq!(answer.advice, "ask-again");
    // The asking cluster reads these, which are about this cluster's own records.
    assert!(!answer.partial && answer.unchecked.is_empty());
    let taken = relay.call("FederationRelay/Take", json!({"interface": "ncic", "queries": 9, "wait_ms": 100}));
    assert_eq!(taken["tasks"], json!([]));
}

#[test]
fn a_partners_clear_answer_does_not_clear_a_forged_chip() {
    use emrtd::specimen::{Authority, Forgery, ZONE};
    let hub = hub();
    let (system, ann) = (partner(&hub), hub.user("ann"));
    let chip = Authority::new("UTO", 1).forged(ZONE, b"face", Forgery::ChangedPhoto);
    let first = hub.cluster.run(1, async |_| {
        let travellers = vec![v1::Traveller { mrz: ZONE.into(), ..Default::default() }];
        let inspection = Some(v1::InspectRequest { lane: "1".into(), travellers, ..Default::default() });
        let scan = v1::DocumentScan {
            traveller: 1,
            sod: chip.sod.clone(),
            data_groups: chip.data_groups(),
            ..Default::default()
        };
        let mut request = ann.1.request(v1::ExamineRequest { inspection, scans: vec![scan] });
        request.metadata_mut().insert(proto::metadata::PARTNERS, proto::metadata::FOLLOW.parse().unwrap());
        v1::primary_client::PrimaryClient::new(ann.1.channel()).examine(request).await.unwrap().into_inner()
    });
    let follow = json!({"token": first.as_of.unwrap().partners.unwrap().follow, "wait_ms": 1_000});
    let is_final = |it: &Value| it["partners"]["pending"] == false;
    let last = answering(
        &system,
        |_| json!({}),
        || eventually(|| Some(ann.call("Federation/Follow", follow.clone())).filter(is_final)),
    );
    for verdict in [&last["verdict"], &last["travellers"][0]] {
        assert!(verdict["advice"] == "refer" && verdict["reasons"].to_string().contains("chip-invalid"), "{verdict}");
    }
}

#[test]
fn partners_are_asked_about_an_identity_that_only_the_chip_has() {
    use emrtd::specimen::{Authority, ZONE};
    let hub = hub();
    let (system, ann) = (partner(&hub), hub.user("ann"));
    let chip = Authority::new("UTO", 1).passport(ZONE, b"face");
    // The page is unreadable, so the typed name is subject 0, and the chip is subject 1.
    for follows in [false, true] {
        let answer = |_: &str| json!({"hits": [{"subject": 1, "reference": "W1", "dangerous": true}]});
        let verdict = answering(&system, answer, || {
            let first = hub.cluster.run(1, async |_| {
                let travellers =
                    vec![v1::Traveller { name: "Tobiah Okonkwo".into(), mrz: "?".into(), ..Default::default() }];
                let inspection = Some(v1::InspectRequest { lane: "1".into(), travellers, ..Default::default() });
                let (sod, data_groups) = (chip.sod.clone(), chip.data_groups());
                let scans = vec![v1::DocumentScan { traveller: 1, sod, data_groups, ..Default::default() }];
                let mut request = ann.1.request(v1::ExamineRequest { inspection, scans });
                if follows {
                    request.metadata_mut().insert(proto::metadata::PARTNERS, proto::metadata::FOLLOW.parse().unwrap());
                }
                v1::primary_client::PrimaryClient::new(ann.1.channel()).examine(request).await.unwrap().into_inner()
            });
            if !follows {
                return json!(first.travellers[0].verdict.as_ref().unwrap().reasons);
            }
            let follow = json!({"token": first.as_of.unwrap().partners.unwrap().follow, "wait_ms": 1_000});
            let is_final = |it: &Value| it["partners"]["pending"] == false;
            let last = eventually(|| Some(ann.call("Federation/Follow", follow.clone())).filter(is_final));
            last["travellers"][0]["reasons"].clone()
        });
        assert!(verdict.to_string().contains("partner-armed-and-dangerous"), "{verdict}");
    }
}

#[test]
fn doubtful_cases_get_the_state_compare_and_instructions_reach_the_lane() {
    let hub = hub();
    let [ann, analyst] = ["ann", "analyst"].map(|user| hub.user(user));
    let fields = json!({"action": "armed-and-dangerous", "birth_dates": ["1975-02-11"], "remarks": "Call duty agent"});
    analyst.call("Lookouts/Create", lookout("Viktor Goncharenko", fields.clone()));
    analyst.call("Lookouts/Create", with(lookout("Ottavio Brancaleone", fields), json!({"level": "4"})));
    let verdict = |name: &str, born: &str| inspect(&ann, &json!({"name": name, "birth_date": born}))["verdict"].take();
    let hidden = eventually(|| Some(verdict("Ottavio Brancaleone", "1975-02-11")).filter(|it| it["state"] == "refer"));
    assert_eq!(hidden["instructions"], json!([]));
    let hit = eventually(|| Some(verdict("Viktor Goncharenko", "1975-02-11")).filter(|it| it["state"] == "refer"));
    assert_eq!(hit["instructions"], json!(["Viktor Goncharenko: Call duty agent"]));
    let doubt = verdict("Viktor Goncharenko", "1962-07-30");
    assert_eq!(
        json!([doubt["advice"], doubt["state"], doubt["safety"]]),
        json!(["go", "compare", ["armed-and-dangerous"]])
    );

    for (name, disposition, reason) in
        [("Ann Lee", "referred", "open-inspection"), ("Bo Ek", "refused", "recent-refusal")]
    {
        let traveller = json!({"name": name, "birth_date": BORN});
        let first = inspect(&ann, &traveller);
        assert_eq!(first["verdict"]["state"], "go");
        let decided = json!({"traveller": traveller, "disposition": disposition, "comment": "Evasive answers"});
        ann.call("Primary/Dispose", json!({"encounter": first["encounter"], "lane": "1", "travellers": [decided]}));
        let again = eventually(|| Some(inspect(&ann, &traveller)).filter(|it| it["verdict"]["state"] == "compare"));
        assert_eq!(json!([again["advice"], again["verdict"]["reasons"]]), json!(["go", [reason]]));
        assert_rebuilt(&ann, &again);
        let second_passport = inspect(&ann, &with(traveller, json!({"document": "X5550003:CHE"})));
        assert_eq!(second_passport["verdict"]["reasons"], json!([reason]));
        assert_eq!(each(&second_passport["travellers"][0]["crossings"], "disposition"), json!([disposition]));
        assert_rebuilt(&ann, &second_passport);
    }

    let entry = json!({"id": submit(&analyst, "ZZ7", NAMES[0], "G7654321")["passenger"]});
    let traveller = json!({"name": "Casimir Oddlethorpe", "birth_date": BORN, "document": "G7654321:MEX"});
    let on_arrival =
        json!({"lane": "1", "mode": "air", "conveyance": "ZZ8", "travellers": [{"document": "G7654322:MEX"}]});
    let armed = lookout("Dorothea Plinkhurst", json!({"action": "armed-and-dangerous", "birth_dates": [BORN]}));
    analyst.call("Lookouts/Create", armed);
    assert_eq!(submit(&analyst, "ZZ8", NAMES[1], "G7654322")["result"], "do-not-board");
    let verdict = ann.call("Primary/Inspect", on_arrival)["verdict"].take();
    assert_eq!(json!([verdict["state"], verdict["safety"]]), json!(["compare", ["armed-and-dangerous"]]), "{verdict}");

    for (result, state) in [("board", "go"), ("do-not-board", "refer")] {
        let version = ann.call("Flights/GetPassenger", entry.clone())["passenger"]["version"].take();
        let decision = json!({"expected_version": version, "result": result, "reason": "Question on arrival"});
        ann.call("Flights/Decide", with(entry.clone(), decision));
        let request = json!({"lane": "1", "mode": "air", "conveyance": "ZZ7", "travellers": [traveller]});
        let verdict = ann.call("Primary/Inspect", request)["verdict"].take();
        assert_eq!(verdict["state"], state);
        assert!(verdict["instructions"][0].as_str().unwrap().ends_with("Question on arrival"), "{verdict}");
    }
}
