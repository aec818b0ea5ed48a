//! Records grouped by person, through the API.

use model::access::function::Function::*;
use model::access::principal::Category::General;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::{Cluster, User, eventually, new_id};

const BORN: &str = "1981-06-14";
const PLATE: &str = "TX:KLM4821";

/// `ann` works the lane and secondary; `ida` is an analyst, who sees only the results of inspections.
fn port() -> Cluster {
    let desk = [SubjectQuery, RecordView, QueryHistory, ManifestView, LookoutCreate, RecordCreate, RecordRemove];
    let lane = [PrimaryQuery, CrossingRecord, SecondaryInspect, ManifestSubmit, AuditRead];
    let officer = [&desk[..], &lane[..]].concat();
    Cluster::staffed_by(&[("ann", General, &officer, Dataset::ALL), ("ida", General, &desk, Dataset::ALL)])
}

impl User<'_> {
    /// The page of a record, without its receipt.
    #[track_caller]
    fn page(&self, id: &Value) -> Value {
        let mut page = self.call("Persons/Get", json!({"id": id}));
        page["audit"].take();
        page
    }

    /// Records the decision on a party in a vehicle, which may be empty.
    #[track_caller]
    fn dispose_party(&self, disposition: &str, plate: &str, party: &[Value]) -> Value {
        let class = if disposition == "admitted" { "B2" } else { "" };
        let decided = |it: &Value| json!({"traveller": it, "disposition": disposition, "class_of_admission": class});
        let travellers = Vec::from_iter(party.iter().map(decided));
        let request = json!({"encounter": new_id().to_string(), "lane": "1", "plate": plate, "travellers": travellers});
        self.call("Primary/Dispose", request)
    }

    #[track_caller]
    fn admit(&self, traveller: Value) -> Value {
        self.dispose_party("admitted", "", &[traveller])["crossings"][0].take()
    }

    /// An armed person's lookout with these further fields.
    #[track_caller]
    fn create_armed_lookout(&self, name: &str, mut lookout: Value) -> Value {
        (lookout["subject"], lookout["names"]) = (json!("person"), json!([{"kind": "primary", "full": name}]));
        (lookout["action"], lookout["reason"]) = (json!("armed-and-dangerous"), json!("Wanted"));
        let id = self.call("Lookouts/Create", json!({"lookout": lookout}))["id"].take();
        self.call("Lookouts/Get", json!({"id": id}));
        id
    }

    fn correct(&self, verdict: &str, record: &Value, other: &Value) -> Result<Value, String> {
        self.try_call(
            "Persons/Correct",
            json!({"verdict": verdict, "record": record, "other": other, "reason": "Prints"}),
        )
    }

    /// An answer's audit event, as this user may see it.
    fn event_of(&self, answer: &Value) -> Value {
        let request = json!({"receipt": answer["audit"]["receipt"]});
        eventually(|| self.try_call("Audit/Read", request.clone()).ok()?["events"].get(0).cloned())
    }
}

fn traveller(name: &str, document: &str) -> Value {
    json!({"name": name, "birth_date": BORN, "nationality": "MEX", "document": format!("{document}:MEX")})
}

/// The value at a JSON pointer in each element.
fn each(list: &Value, pointer: &str) -> Value {
    list.as_array().unwrap().iter().map(|it| it.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[test]
fn a_person_is_gathered_with_companions_and_an_analyst_corrects_the_group() {
    let cluster = port();
    let [ann, ida] = ["ann", "ida"].map(|user| User::signed_on(&cluster, user));
    let party = [traveller("Casimiro Dolgorukov", "G1000001"), traveller("Ines Quintanilla", "G2000002")];
    let crossing = ann.dispose_party("admitted", PLATE, &party)["crossings"][0].take();
    ann.dispose_party("admitted", PLATE, &[traveller("Olaf Tennant", "G3000003")]);
    let alias = ann.admit(traveller("Mateo Ibarra", "G4000004"));
    let passenger = |given_names: &str, surname: &str, number: &str, locator: &str| {
        json!({
            "given_names": given_names, "surname": surname, "birth_date": BORN, "nationality": "MEX", "locator": locator,
            "reference": number, "documents": [{"kind": "passport", "number": number, "country": "MEX"}],
        })
    };
    let travellers = [
        passenger("Casimiro", "Dolgorukov", "G1000001", "PNR1"),
        passenger("Tito", "Marangoni", "G5000005", "PNR1"),
        passenger("Vera", "Stranger", "G6000006", "PNR2"),
    ];
    let journey = json!({"carrier": "ZZ", "number": "ZZ7", "origin": "MEX", "departure": "2020-03-01"});
    ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": travellers}}));
    let lookout = ida.create_armed_lookout("Casimiro Dolgorukov", json!({"birth_dates": [BORN]}));

    // The lookout has no document, so it is not among the results, but its warnings are.
    let query = json!({"document": "G1000001", "freshness": "linearizable"});
    let found = ida.call("Persons/Search", json!({"question": query}));
    assert_eq!(each(&found["persons"], "/person/names/0"), json!(["Casimiro Dolgorukov"]));
    assert_eq!(each(&found["persons"][0]["person"]["warnings"], "/code"), json!(["armed-and-dangerous", "lookout"]));
    assert_eq!(ann.event_of(&found)["records_shown"], json!([lookout]));
    let mut request = json!({"question": {"plate": PLATE}, "kinds": ["crossing"], "page_size": 2});
    let first = ida.call("Persons/Search", request.clone());
    request["page_token"] = first["next_page_token"].clone();
    let rest = ida.call("Persons/Search", request);
    assert_eq!([&first, &rest].map(|it| it["persons"].as_array().unwrap().len()), [2, 1]);

    let page = ida.call("Persons/Get", json!({"id": crossing}));
    assert_eq!(each(&page["records"], "/kind"), json!(["lookout", "crossing", "i94", "manifest"]));
    assert_eq!(each(&page["records"], "/tie/reason"), json!(["name-and-birth-date", null, "document", "document"]));
    let companions = &page["companions"];
    assert_eq!(each(companions, "/person/names/0"), json!(["Tito Marangoni", "Ines Quintanilla", "Olaf Tennant"]));
    assert_eq!(each(companions, "/journeys/0/how"), json!(["booking", "party", "vehicle"]));
    let audited = each(&ann.event_of(&page)["results"], "/id");
    for shown in [each(&page["records"], "/id"), each(companions, "/journeys/0/record")] {
        assert!(shown.as_array().unwrap().iter().all(|id| audited.as_array().unwrap().contains(id)), "{audited}");
    }

    let separation = ida.correct("different-people", &crossing, &lookout).unwrap()["id"].take();
    let apart = eventually(|| Some(ann.page(&crossing)).filter(|it| it["person"]["warnings"] == json!([])));
    assert_eq!(each(&apart["records"], "/kind"), json!(["crossing", "i94", "manifest"]));
    assert_eq!(each(&apart["apart"], "/reason"), json!(["analyst"]));
    assert_eq!(each(&apart["corrections"], "/reason"), json!(["Prints"]));
    assert_eq!(ann.call("Links/Show", json!({"id": lookout}))["edges"], json!([]));
    for (verdict, record, error) in [
        ("same-person", &crossing, "undo it first"),
        ("same-person", &lookout, "is the same record"),
        ("same-person", &page["records"][3]["id"], "manifest entry"),
        ("twins", &alias, "verdict"),
    ] {
        assert!(ida.correct(verdict, record, &lookout).unwrap_err().contains(error), "{error}");
    }
    ida.call("Links/End", json!({"id": separation}));
    ida.correct("same-person", &alias, &lookout).unwrap();
    let joined = eventually(|| Some(ann.page(&crossing)).filter(|it| it["person"]["names"][1] == "Mateo Ibarra"));
    assert_eq!(each(&joined["totals"], "/records"), json!([1, 2, 2, 1]));

    // Once an officer rejects the match, the namesake has no warning, even in a search that returns no cases.
    let lookout = ida.create_armed_lookout("Rafael Ostrowski", json!({"birth_dates": [BORN]}));
    let id =
        ann.dispose_party("referred", "NM:ZQW7305", &[traveller("Rafael Ostrowski", "G7000007")])["cases"][0]["id"]
            .take();
    let by_plate = json!({"question": {"plate": "NM:ZQW7305", "freshness": "linearizable"}, "kinds": ["crossing"]});
    let warnings = || ann.call("Persons/Search", by_plate.clone())["persons"][0]["person"]["warnings"].take();
    assert_eq!(warnings()[0]["code"], "armed-and-dangerous");
    let version = ann.call("Cases/Get", json!({"id": id}))["version"].take();
    let steps = json!([{"take": ""}, {"reject": {"lookout": lookout, "reason": "Fingerprints"}}]);
    ann.call("Secondary/Change", json!({"id": id, "expected_version": version, "steps": steps}));
    assert_eq!(each(&warnings(), "/code"), json!(["open-inspection"]));
}

#[test]
fn hidden_records_documents_and_verdicts_join_nothing() {
    let cluster = port();
    let [ann, ida] = ["ann", "ida"].map(|user| User::signed_on(&cluster, user));
    let [one, other] =
        [("Ana Prado", "G1000001"), ("Luz Vidal", "G2000002")].map(|it| ann.admit(traveller(it.0, it.1)));
    let search = |user: &User| {
        let query = json!({"document": "G1000001", "freshness": "linearizable"});
        user.call("Persons/Search", json!({"question": query}))["persons"].take()
    };
    let before = (ann.page(&one), search(&ann));
    let names = json!([{"kind": "primary", "full": "Ana Prado"}, {"kind": "alias", "full": "Luz Vidal"}]);
    let subject =
        json!({"subject": "person", "names": names, "person": {"birth_dates": [BORN], "cautions": ["medical"]}});
    let hidden = ida.call("Subjects/Create", json!({"subject": subject, "level": "4"}))["id"].take();
    for crossing in [&one, &other] {
        ida.correct("same-person", crossing, &hidden).unwrap();
    }
    let whole = ida.call("Persons/Get", json!({"id": one}));
    assert_eq!(whole["person"]["names"], json!(["Ana Prado", "Luz Vidal"]));
    assert_eq!(each(&search(&ida), "/person/warnings/0/code"), json!(["medical"]));
    assert_eq!((ann.page(&one), search(&ann)), before);
    let event = ann.event_of(&whole);
    assert!(each(&event["results"], "/id").as_array().unwrap().contains(&other), "{event}");
    let link = whole["corrections"][0]["id"].as_str().unwrap();
    assert!([link, hidden.as_str().unwrap()].iter().all(|id| !event.to_string().contains(*id)), "{event}");
    let event = ann.event_of(&ida.call("Persons/Get", json!({"id": hidden})));
    assert!(event["records_shown"].as_array().unwrap().contains(&other), "{event}");
    assert!(!event.to_string().contains(hidden.as_str().unwrap()), "{event}");
    let refusal = |id: &Value| ann.try_call("Persons/Get", json!({"id": id})).unwrap_err();
    assert_eq!(refusal(&hidden), refusal(&json!("0123456789abcdef".repeat(2))));

    // Only the hidden record connects this lookout to the query. The lookout was shown, so the audit event must still
    // name it.
    let connected_lookout = ida.create_armed_lookout("Luz Vidal", json!({"birth_dates": [BORN]}));
    let found = ida.call("Persons/Search", json!({"question": {"document": "G1000001", "freshness": "linearizable"}}));
    assert!(found["persons"][0]["person"]["records"].as_array().unwrap().contains(&connected_lookout), "{found}");
    let event = ann.event_of(&found);
    assert!(event["records_shown"].as_array().unwrap().contains(&connected_lookout), "{event}");
    assert!(!event.to_string().contains(hidden.as_str().unwrap()), "{event}");
    let searches = |id: &Value| ann.call("Audit/Search", json!({"record": id, "kinds": ["subject-query"]}));
    assert_eq!(each(&searches(&connected_lookout)["events"], "/user"), json!(["ida"]));
    assert_ne!(searches(&one)["events"], json!([]));

    // An enhanced licence is for primary alone (R19).
    let licence =
        json!({"name": "Eva Lenz", "birth_date": BORN, "document": "WA5550123", "document_kind": "enhanced-licence"});
    let crossing = ann.dispose_party("refused", "", &[licence])["crossings"][0].take();
    let lookout =
        ida.create_armed_lookout("Eva Marten", json!({"documents": [{"kind": "other", "number": "WA5550123"}]}));
    assert!(!ann.page(&crossing).to_string().contains("WA5550123"));
    let page = ann.page(&lookout);
    assert_eq!((each(&page["records"], "/id"), &page["apart"]), (json!([lookout]), &json!([])));

    // A confirmed match is not part of an inspection's result.
    let lookout = ida.create_armed_lookout("Casimiro Dolgorukov", json!({}));
    let id =
        ann.dispose_party("referred", "", &[traveller("Casimiro Dolgorukov", "G3000003")])["cases"][0]["id"].take();
    // An undecided match does not join the lookout to the person, so the warning comes from the inspection alone. `ida`
    // sees only the inspection's result, which does not include it.
    let is_armed = |user: &User| user.page(&id)["person"]["warnings"][0]["code"] == "armed-and-dangerous";
    assert_eq!([&ann, &ida].map(is_armed), [true, false]);
    let version = ann.call("Cases/Get", json!({"id": id}))["version"].take();
    let steps = json!([{"take": ""}, {"confirm": {"lookout": lookout, "reason": "Fingerprints"}}]);
    ann.call("Secondary/Change", json!({"id": id, "expected_version": version, "steps": steps}));
    assert_eq!(each(&ann.page(&lookout)["records"], "/tie/reason"), json!([null, "inspection", "confirmed"]));
    assert_eq!(each(&ida.page(&lookout)["records"], "/id"), json!([lookout]));
    let page = ida.page(&id);
    assert_eq!(page["records"][1]["case"]["result_only"], true);
    assert!(!page.to_string().contains(lookout.as_str().unwrap()), "{page}");
}
