//! A lookout's duplicates, its trial against past travellers, and its encounters, through the API.

use model::access::function::Function::{self, *};
use model::access::principal::Category::{General, Supervisor};
use model::records::case::Day;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::{Cluster, User, eventually, new_id};
use crate::interfaces::Hub;

const NAME: &str = "Viktor Goncharenko";
const BORN: &str = "1975-11-02";

fn port() -> Hub {
    let with = |more: &[Function]| [&[RecordView, RecordList, SubjectQuery, QueryHistory][..], more].concat();
    let lane = [PrimaryQuery, CrossingRecord, SecondaryInspect, CaseWrite, OverrideRecord];
    let officer = [&lane[..], &[LookoutCreate, LookoutUpdate, ManifestView, ManifestSubmit]].concat();
    Hub::start(&[
        ("ann", General, &with(&officer), Dataset::ALL),
        ("chief", Supervisor, &with(&[LookoutCreate, LookoutApprove, CaseWrite, CaseApprove]), Dataset::ALL),
        ("analyst", General, &with(&[AuditRead]), Dataset::ALL),
    ])
}

impl User<'_> {
    /// Creates a lookout, and waits until the node screens with it.
    fn create(&self, lookout: &Value, level: &str) -> Value {
        let id = self.call("Lookouts/Create", json!({"lookout": lookout, "level": level}))["id"].take();
        self.call("Lookouts/List", json!({}));
        id
    }

    fn inspect(&self, traveller: &Value) -> Value {
        self.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))
    }

    fn dispose_encounter(&self, encounter: &Value, traveller: &Value, disposition: &str) -> Value {
        let decision = json!({"traveller": traveller, "disposition": disposition});
        self.call("Primary/Dispose", json!({"encounter": encounter, "lane": "1", "travellers": [decision]}))
    }

    fn change_case(&self, call: &str, case: &Value, steps: Value) {
        let version = self.call("Cases/Get", json!({"id": case}))["version"].take();
        self.call(call, json!({"id": case, "expected_version": version, "steps": steps}));
    }
}

fn lookout(name: &str, action: &str) -> Value {
    json!({
        "subject": "person", "names": [{"kind": "primary", "full": name}], "birth_dates": [BORN],
        "documents": [{"kind": "passport", "number": "GX4410932"}], "action": action, "reason": "Warrant 17",
    })
}

fn traveller(name: &str, passport: &str) -> Value {
    json!({"name": name, "birth_date": BORN, "document": passport})
}

/// The text at a JSON pointer in each element.
fn each<'a>(list: &'a Value, pointer: &str) -> Vec<&'a str> {
    list.as_array().unwrap().iter().map(|it| it.pointer(pointer).and_then(Value::as_str).unwrap()).collect()
}

fn counts(trial: &Value) -> Value {
    json!([trial["released"], trial["stopped"], trial["changed"], trial["unchanged"]])
}

#[test]
fn a_trial_agrees_with_the_lane_and_shows_whom_an_edit_releases() {
    let hub = port();
    let [ann, chief, analyst] = ["ann", "chief", "analyst"].map(|user| User::signed_on(&hub.cluster, user));
    let wanted = traveller(NAME, "GX4410932");
    let respelled = traveller("Viktor Honcharenko", "HH1200345");
    let namesake = traveller(NAME, "ZZ9000001");
    let stranger = traveller("Maria Okonkwo", "MM5500123");
    // `wanted` is inspected twice, `respelled` gets no decision, and `namesake` has a crossing but no inspection.
    ann.inspect(&wanted);
    ann.dispose_encounter(&ann.inspect(&wanted)["encounter"], &wanted, "admitted");
    ann.inspect(&respelled);
    ann.inspect(&stranger);
    ann.dispose_encounter(&json!(new_id().to_string()), &namesake, "admitted");

    let mut content = lookout(NAME, "armed-and-dangerous");
    let trial = ann.call("LookoutChecks/Trial", json!({"lookout": content, "level": "1"}));
    let gaps = json!(["the numbers of enhanced licences and tribal cards: only a lane may read them"]);
    assert_eq!((counts(&trial), &trial["unchecked"]), (json!([0, 3, 0, 0]), &gaps), "{trial}");
    let stopped = each(&trial["rows"], "/traveller/document");
    assert_eq!(stopped, ["ZZ9000001", "HH1200345", "GX4410932"]);
    assert_eq!(each(&trial["rows"], "/traveller/disposition"), ["admitted", "", "admitted"]);

    let id = ann.create(&content, "1");
    for one in [&wanted, &respelled, &namesake, &stranger] {
        assert_eq!(ann.inspect(one)["refer"], stopped.contains(&one["document"].as_str().unwrap()), "{one}");
    }
    let provisional = chief.call("LookoutChecks/Trial", json!({"id": id}));
    assert_eq!((counts(&provisional), &provisional["baseline"]), (json!([0, 3, 0, 0]), &json!("nothing")));

    let version = chief.call("Lookouts/Advance", json!({"id": id, "step": "approve"}))["version"].take();
    let expires = Day(Day::of(new_id().time()).0 + 30).to_string();
    let cleared =
        json!({"lookout": id, "name": NAME, "documents": ["ZZ9000001"], "reason": "Photo", "expires": expires});
    chief.call("OverrideApprovals/Approve", json!({"lookout": id, "id": ann.call("Overrides/Record", cleared)["id"]}));
    content["action"] = json!("refer");
    let unsaved = ann.call("LookoutChecks/Trial", json!({"id": id, "lookout": content}));
    assert_eq!((counts(&unsaved), &unsaved["baseline"]), (json!([0, 0, 2, 1]), &json!("in-force")));

    content["action"] = json!("information-only");
    ann.call("Lookouts/Update", json!({"id": id, "expected_version": version, "lookout": content}));
    let first = chief.call("LookoutChecks/Trial", json!({"id": id, "page_size": 1}));
    assert_eq!((counts(&first), &first["baseline"]), (json!([2, 0, 0, 1]), &json!("approved")));
    let row = &first["rows"][0];
    assert_eq!(json!([row["before"]["safety"], row["after"]["cause"]]), json!([true, "information"]));
    let second = chief.call("LookoutChecks/Trial", json!({"id": id, "page_token": first["next_page_token"]}));
    let pages = [&first, &second].map(|page| each(&page["rows"], "/traveller/document"));
    assert_eq!(pages, [["HH1200345"], ["GX4410932"]]);

    ann.fails("LookoutChecks/Trial", json!({"id": id, "days": 400}), "days");
    ann.fails("LookoutChecks/Trial", json!({}), "id: is missing");
    assert!(analyst.try_call("LookoutChecks/Trial", json!({"lookout": content})).is_err());

    // The query history hides all of a scanned enhanced licence (R19), so the trial uses the crossing instead.
    let mut content = lookout("Anna Maria Eriksson", "refer");
    (content["birth_dates"], content["documents"]) = (json!(["1974-08-12"]), json!([]));
    let id = ann.create(&content, "1");
    let zone = "I<USAD231458907<<<<<<<<<<<<<<<\n7408122F1204159USA<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<";
    let scanned = json!({"mrz": zone, "document_kind": "enhanced-licence"});
    ann.dispose_encounter(&ann.inspect(&scanned)["encounter"], &scanned, "referred");
    let trial = chief.call("LookoutChecks/Trial", json!({"id": id}));
    assert_eq!((counts(&trial), &trial["unchecked"]), (json!([0, 1, 0, 0]), &json!([])), "{trial}");
    let found = chief.call("LookoutChecks/Encounters", json!({"id": id}));
    assert_eq!(each(&found["encounters"], "/kind"), ["lane"], "{found}");
    assert_eq!(each(&found["encounters"], "/traveller/birth_date"), ["1974-08-12"]);
    assert!(!format!("{trial}{found}").contains("D23145890"));
}

#[test]
fn duplicates_and_encounters_leave_out_what_is_hidden() {
    let hub = port();
    let [ann, chief, analyst] = ["ann", "chief", "analyst"].map(|user| User::signed_on(&hub.cluster, user));
    let content = lookout(NAME, "refer");
    let (hidden, id) = (chief.create(&lookout(NAME, "information-only"), "4"), ann.create(&content, "1"));
    let duplicates = |user: &User, content: &Value, level: &str| {
        user.call("LookoutChecks/Duplicates", json!({"lookout": content, "level": level}))
    };
    let seen = duplicates(&ann, &lookout("Viktor Honcharenko", "refer"), "1");
    assert_eq!((json!(each(&seen["duplicates"], "/record/id")), &seen["more"]), (json!([id]), &json!(false)));
    assert_eq!(each(&duplicates(&chief, &content, "1")["duplicates"], "/record/id").len(), 2);

    let mut restricted = lookout("Ottavio Brancaleone", "refer");
    restricted["documents"] = json!([]);
    assert_eq!(duplicates(&chief, &restricted, "4")["duplicates"], json!([]));
    let events = |name: &str| analyst.call("Audit/Search", json!({"name": name, "kinds": ["subject-query"]}));
    assert_eq!(each(&events("Viktor Honcharenko")["events"], "/user"), ["ann"]);
    assert_eq!(events("Ottavio Brancaleone")["events"], json!([]));
    let all = events("").to_string();
    assert!(all.contains("Honcharenko") && !all.contains("Brancaleone"), "{all}");
    let by_record =
        |id: &Value, kind: &str| analyst.call("Audit/Search", json!({"record": id, "kinds": [kind]}))["events"].take();
    assert_eq!(each(&duplicates(&chief, &content, "4")["duplicates"], "/record/id").len(), 2);
    let last = events("")["events"].as_array_mut().unwrap().pop().unwrap();
    let logged = json!([last["user"], last["terms"], last["results"], last["records_shown"]]);
    assert_eq!(logged, json!(["chief", [], [], [id]]), "what was shown, without the content that found it");
    assert_eq!(each(&by_record(&id, "subject-query"), "/user"), ["ann", "chief", "chief"]);

    let wanted = traveller(NAME, "GX4410932");
    ann.inspect(&wanted);
    let case = ann.dispose_encounter(&ann.inspect(&wanted)["encounter"], &wanted, "referred")["cases"][0]["id"].take();
    let steps = json!([
        {"take": ""},
        {"confirm": {"lookout": id, "reason": "Fingerprints"}},
        {"finding": {"kind": "arrest", "text": "On the warrant"}},
        {"notice": {"written": true, "oral": true, "language": "English"}},
        {"conclude": {"disposition": "detained"}},
    ]);
    ann.change_case("Secondary/Change", &case, steps);
    chief.change_case("Cases/Review", &case, json!([{"sign_off": ""}]));
    for (user, level) in [(&ann, "1"), (&chief, "4")] {
        let item = json!({"kind": "weapon", "description": "Pistol", "quantity": "1", "unit": "piece"});
        let seized = Day(Day::of(new_id().time()).0 - 1).to_string();
        let details = json!({"seizure": {"seized": seized, "statute": "19 USC 1595a", "items": [item]}});
        user.call("Cases/Create", json!({"parent": case, "details": details, "level": level}));
    }
    let passenger = json!({
        "surname": "Goncharenko", "given_names": "Viktor", "birth_date": BORN, "nationality": "UKR", "reference": "1",
        "documents": [{"kind": "passport", "number": "GX4410932", "country": "UKR"}],
    });
    let journey = json!({"carrier": "ZZ", "number": "ZZ12", "origin": "MEX", "departure": "2020-03-01"});
    ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": [passenger]}}));

    let encounters = |user: &User| user.call("LookoutChecks/Encounters", json!({"id": id}));
    let found = encounters(&ann);
    assert_eq!(each(&found["encounters"], "/kind"), ["manifest", "lane"], "{found}");
    let (flight, at_the_lane) = (&found["encounters"][0]["flight"], &found["encounters"][1]);
    assert_eq!(json!([flight["journey"]["number"], flight["result"]]), json!(["ZZ12", "review"]));
    assert_eq!(at_the_lane["traveller"]["disposition"], "referred");
    assert_eq!(each(&at_the_lane["cases"], "/kind"), ["secondary", "seizure"]);
    let outcome = |case: &Value| json!([case["verdict"], case["arrest"], case["disposition"]]);
    assert_eq!(outcome(&at_the_lane["cases"][0]), json!(["confirmed", true, "detained"]));
    assert_eq!(each(&encounters(&chief)["encounters"][0]["cases"], "/kind"), ["secondary", "seizure", "seizure"]);

    let limited = encounters(&analyst);
    assert_eq!(outcome(&limited["encounters"][0]["cases"][0]), json!(["", false, "detained"]));
    assert!(limited["unchecked"].to_string().contains("passenger lists"), "{limited}");
    for call in ["LookoutChecks/Encounters", "LookoutChecks/Trial"] {
        analyst.fails(call, json!({"id": hidden}), "no-record-available");
    }

    let trial = chief.call("LookoutChecks/Trial", json!({"lookout": content, "level": "4"}));
    let crossing = &at_the_lane["traveller"]["crossing"];
    assert_eq!(&trial["rows"][0]["traveller"]["crossing"], crossing);
    chief.call("LookoutChecks/Trial", json!({"id": hidden}));
    analyst.call("Primary/Queries", json!({"name": NAME}));
    let (of_history, of_hidden) = (by_record(crossing, "query-history"), by_record(crossing, "look-back"));
    assert_eq!(each(&of_history, "/user"), ["chief", "analyst"]);
    for event in [&of_history[0], of_hidden.as_array().unwrap().last().unwrap()] {
        let logged = json!([event["user"], event["terms"], event["results"], event["records_shown"]]);
        assert_eq!(logged, json!(["chief", [], [], [crossing]]), "{event}");
    }

    // A partner gets only records whose dataset both of its agreements name. A record that only one of the two
    // functions allows would be missing from the accounting of disclosures.
    let partner = |agency: &str, to_view: &[Dataset], in_history: &[Dataset]| {
        hub.agree(agency, "views", json!({"functions": [RecordView], "datasets": to_view}));
        hub.agree(agency, "history", json!({"functions": [QueryHistory], "datasets": in_history}))
    };
    let found = partner("FBI", &[Dataset::Tecs], Dataset::ALL).call("LookoutChecks/Encounters", json!({"id": id}));
    assert_eq!(each(&found["encounters"], "/traveller/crossing"), [""], "{found}");
    partner("DEA", Dataset::ALL, &[Dataset::Bci]).fails(
        "LookoutChecks/Trial",
        json!({"id": id}),
        "no-record-available",
    );
}

/// A search without candidates opens no state, and must not answer from the position that it remembers.
#[test]
fn a_name_that_just_found_nobody_finds_a_new_lookout_before_and_after_it_is_indexed() {
    let check = |cluster: &Cluster, name: &str| {
        let ann = User::of(cluster, "ann", "CBP");
        let query = json!({"name": name, "birth_date": BORN, "freshness": "linearizable"});
        let screen = || ann.call("Screening/Screen", query.clone())["hits"].take();
        let is_indexed = || {
            let metrics = cluster.node(cluster.serving(1)).metrics().unwrap();
            metrics.lines().filter(|it| it.starts_with("portcullis_index_lag_entries{")).all(|it| it.ends_with(" 0"))
        };
        // The first search at a position opens the state, and the second need not.
        let check_when_indexed = |ids: &[&str]| {
            eventually(|| is_indexed().then_some(()));
            (0..2).for_each(|_| assert_eq!(each(&screen(), "/id"), ids, "{name}"));
        };
        check_when_indexed(&[]);
        let mut wanted = lookout(name, "refer");
        wanted["documents"] = json!([]);
        let created = ann.call("Lookouts/Create", json!({"lookout": wanted}));
        let id = created["id"].as_str().unwrap();
        assert_eq!(each(&screen(), "/id"), [id], "{name}");
        check_when_indexed(&[id]);
    };
    let mut cluster = Cluster::with_groups(1, Default::default(), 8);
    check(&cluster, NAME);
    cluster.power_cut();
    cluster.power_on();
    check(&cluster, "Ottilie Vandermolen");
    let cluster = Cluster::start().behind_a_port();
    cluster.wait_for_all_groups();
    check(&cluster, NAME);
}
