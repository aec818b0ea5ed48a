//! Inbound items become records, once.

use super::*;

pub fn item(data_type: &str, reference: &str, version: u64, data: Value) -> Value {
    json!({"type": data_type, "reference": reference, "version": version, "data": data.to_string()})
}

fn deletion(of: &Value, version: u64) -> Value {
    with(of.clone(), json!({"operation": "delete", "version": version, "data": ""}))
}

struct Site<'a> {
    hub: &'a Hub,
    system: Caller<'a>,
    officer: Caller<'a>,
}

impl Site<'_> {
    /// Sends items, checks their outcomes, and returns the results.
    #[track_caller]
    fn send(&self, items: Value, outcomes: &[&str]) -> Value {
        let results =
            self.system.call("Exchange/Receive", json!({"interface": "fbi", "items": items}))["results"].take();
        assert_eq!(each(&results, "outcome"), json!(outcomes), "{results}");
        results
    }

    #[track_caller]
    fn create(&self, item: &Value, get: &str) -> Value {
        self.officer.call(get, json!({"id": self.send(json!([item]), &["created"])[0]["record"]}))
    }

    fn hits(&self, name: &str) -> Value {
        each(&self.officer.call("Screening/Screen", json!({"name": name, "freshness": "linearizable"}))["hits"], "id")
    }
}

#[test]
fn f09_f56_f57_f75_every_inbound_type_becomes_a_record_of_its_source_exactly_once() {
    let functions = [SubjectQuery, RecordView, RecordList, QueryHistory, SecondaryInspect, RetentionManage];
    let hub = Hub::start(&[("ann", General, &functions, Dataset::ALL)]);
    let site = Site { hub: &hub, system: hub.agree("FBI", "isa", json!({})), officer: hub.user("ann") };
    let types = "lookout screening nlets travel-document certificate-of-eligibility encounter primary secondary";
    hub.declare(json!({"name": "fbi", "partner": "FBI", "inbound": Vec::from_iter(types.split(' '))}));
    lookouts(&site);
    bad_items(&site);
    concurrent_duplicates(&site);
    subjects_and_documents(&site);
    crossings(&site);
    cases(&site);
    guards(&site);
}

fn lookouts(site: &Site) {
    let [first, second] =
        [(1, "Ivo Brandt"), (2, "Mira Okonkwo")].map(|(at, name)| item("lookout", "l", at, lookout(name)));
    let record = site.create(&first, "Lookouts/Get");
    let origin = [&record["owner"], &record["source"], &record["source_ref"], &record["life"]["came"]];
    assert_eq!(origin, ["FBI", "interface:fbi", "l", "interface"]);
    let found = json!([record["id"]]);
    assert_eq!(site.hits("Ivo Brandt"), found);
    assert_eq!(each(&site.officer.call("Lookouts/List", json!({"source": "interface:fbi"}))["lookouts"], "id"), found);

    let clash = with(first.clone(), json!({"version": 2}));
    site.send(json!([first, second, first, clash]), &["unchanged", "updated", "superseded", "refused"]);
    assert_eq!([site.hits("Ivo Brandt"), site.hits("Mira Okonkwo")], [json!([]), found.clone()]);
    site.send(json!([deletion(&first, 3), second, deletion(&first, 3)]), &["removed", "superseded", "unchanged"]);
    assert_eq!(site.hits("Mira Okonkwo"), json!([]));
    site.send(json!([4, 5].map(|at| with(second.clone(), json!({"version": at})))), &["created", "unchanged"]);
    assert_eq!(site.hits("Mira Okonkwo"), found);

    let overtaken = item("lookout", "overtaken", 1, lookout("Tove Lindqvist"));
    site.send(json!([deletion(&overtaken, 2), overtaken]), &["unchanged", "superseded"]);
}

fn bad_items(site: &Site) {
    let good = item("lookout", "good", 1, lookout("Pia Varga"));
    let data = |fields| json!({"data": with(lookout("Pia Varga"), fields).to_string()});
    for (field, change) in [
        ("type", json!({"type": "apis"})),
        ("kind", json!({"kind": "subject"})),
        ("operation", json!({"operation": "merge"})),
        ("reference", json!({"reference": ""})),
        ("data", json!({"data": "\"Pia Varga\""})),
        ("data.born", data(json!({"born": "1970"}))),
        ("data.names", data(json!({"names": "Pia Varga"}))),
        ("data.action", data(json!({"action": "wave"}))),
    ] {
        let results = site.send(json!([with(good.clone(), change)]), &["refused"]);
        assert!(results[0]["field"] == field && !results.to_string().contains("Varga"), "{results}");
    }
    let masked = data(json!({"documents": [{"kind": "social-security", "number": "***-**-1234"}]}));
    site.send(json!([{}, with(good, masked)]), &["refused", "created"]);
}

fn concurrent_duplicates(site: &Site) {
    let request = json!({"interface": "fbi", "items": [item("lookout", "twice", 1, lookout("Edda Quist"))]});
    let send = || site.system.call("Exchange/Receive", request.clone())["results"][0]["record"].take();
    let ids = std::thread::scope(|scope| [(); 3].map(|()| scope.spawn(send)).map(|it| it.join().unwrap()));
    assert!(ids.iter().all(|id| *id == ids[0]));
    assert_eq!(site.officer.call("Lookouts/Get", json!({"id": ids[0]}))["version"], 1);
}

fn subjects_and_documents(site: &Site) {
    let noted = json!([{"author": "ann", "text": "Seen at a gun show"}]);
    let person = json!({"subject": "person", "names": lookout("Ivo Brandt")["names"], "narratives": noted});
    let subject = site.create(&item("screening", "s", 1, person), "Subjects/Get");
    assert_eq!(subject["subject"]["narratives"][0]["author"], "link");
    let vehicle = json!({"subject": "vehicle", "plates": [{"number": "ABC1234", "jurisdiction": "TX"}]});
    assert_eq!(site.create(&item("nlets", "s", 1, vehicle), "Subjects/Get")["source"], "interface:fbi:nlets");

    let certificate = item(
        "certificate-of-eligibility",
        "d",
        1,
        json!({"number": "N0012345678", "country": "USA", "names": ["Ivo Brandt"]}),
    );
    assert_eq!(site.create(&certificate, "Documents/Get")["source"], "interface:fbi:eligibility");
    let card = json!({"kind": "trusted-traveller", "number": "T98765432", "country": "USA", "names": ["Ivo Brandt"]});
    let version = |at, fields| item("travel-document", "d", at, with(card.clone(), fields));
    let id = site.create(&version(1, json!({"status": "stolen"})), "Documents/Get")["id"].take();
    site.send(json!([version(2, json!({"sex": "male"}))]), &["updated"]);
    assert_eq!(site.officer.call("Documents/Get", json!({"id": id}))["document"]["status"], "stolen");
    assert_eq!(site.officer.call("Documents/Check", json!({"number": "T98765432:USA"}))["document"]["state"], "stolen");
    let tribal =
        item("travel-document", "t", 1, with(card.clone(), json!({"kind": "tribal-card", "number": "E1234567"})));
    site.officer.fails(
        "Documents/Get",
        json!({"id": site.send(json!([tribal]), &["created"])[0]["record"]}),
        "no-record",
    );
}

fn crossings(site: &Site) {
    let vehicle =
        json!({"at": "2020-03-01T10:00:00Z", "port": "2404", "plate": "TX:ABC1234", "disposition": "admitted"});
    let first = item("primary", "c", 1, vehicle.clone());
    let stored = site.create(&first, "Primary/GetCrossing")["crossing"].take();
    assert_eq!(stored["name"], "");
    let (id, corrected) = (json!({"id": stored["id"]}), with(stored, json!({"at": "2020-03-02T10:00:00Z"})));
    let times = || {
        each(&site.officer.call("Primary/Crossings", json!({"port": "2404", "from": "2020-01-01"}))["crossings"], "at")
    };
    site.send(json!([item("primary", "c", 2, corrected)]), &["updated"]);
    site.officer.call("Primary/GetCrossing", id.clone());
    assert_eq!(times(), json!(["2020-03-02T10:00:00Z"]));
    site.send(json!([deletion(&first, 3)]), &["removed"]);
    site.officer.fails("Primary/GetCrossing", id, "no-record");
    assert_eq!(times(), json!([]));

    let old = item(
        "encounter",
        "old",
        1,
        with(vehicle, json!({"at": "1999-01-01", "name": "Mia Solano", "nationality": "USA"})),
    );
    let id = json!({"id": site.create(&old, "Primary/GetCrossing")["crossing"]["id"]});
    let preview = site.officer.call("Retention/Preview", json!({}));
    let order = json!({"on": preview["on"], "schedule_version": preview["schedule_version"], "reason": "Disposal"});
    site.officer.call("Retention/StartPurge", order);
    let state = || site.officer.call("Retention/ListCertificates", json!({}))["certificates"][0]["state"].take();
    eventually(|| (state() == "complete").then_some(()));
    site.send(json!([old, with(old.clone(), json!({"version": 2}))]), &["unchanged", "superseded"]);
    site.officer.fails("Primary/GetCrossing", id, "no-record");
}

fn cases(site: &Site) {
    let stay = json!({"arrived": "2020-03-01", "class_of_admission": "B2", "departed": "2020-03-09"});
    for (data_type, kind, details, state) in [
        ("encounter", "cmir", json!({"direction": "inbound", "instruments": [{"amount": "12000"}]}), "recorded"),
        ("encounter", "i94", stay, "departed"),
        ("secondary", "secondary", json!({"outcome": {"disposition": "refused"}}), "closed"),
    ] {
        let people = json!([{"name": "Ivo Brandt", "birth_date": "1981-06-14"}]);
        let sent = |reference, data| with(item(data_type, reference, 1, data), json!({"kind": kind}));
        let first = sent(
            "k",
            json!({"port": "2404", "created_at": "2020-03-01", "people": people, "details": {kind: details}}),
        );
        let case = site.create(&first, "Cases/Get");
        assert_eq!([&case["kind"], &case["state"], &case["created_at"]], [kind, state, "2020-03-01T00:00:00Z"]);
        // A case in the form that the API returns is accepted as an inbound item.
        let copy = site.create(&sent("copy", case.clone()), "Cases/Get");
        assert_eq!(copy["details"], case["details"]);
        site.send(json!([deletion(&first, 2), first]), &["removed", "superseded"]);
        assert_eq!(site.officer.call("Cases/Get", json!({"id": case["id"]}))["state"], "void");
        assert_eq!(each(&site.officer.call("Cases/List", json!({"kind": kind}))["cases"], "id"), json!([copy["id"]]));
    }
    assert_eq!(site.officer.call("Secondary/Queue", json!({}))["cases"], json!([]));
}

fn guards(site: &Site) {
    let [one, two] = ["Runa Falk", "Osk Meyer"].map(|name| item("lookout", &name[..3], 1, lookout(name)));
    let ids = each(&site.send(json!([one, two]), &["created", "created"]), "record");
    let other = site.hub.agree("DEA", "isa", json!({"datasets": ["tecs"]}));
    site.hub.declare(json!({"name": "dea", "partner": "DEA", "inbound": ["lookout", "encounter"]}));
    let items = json!([with(deletion(&one, 9), json!({"owner": "FBI"})), item("encounter", "c", 1, json!({}))]);
    let results = other.call("Exchange/Receive", json!({"interface": "dea", "items": items}))["results"].take();
    assert_eq!(each(&results, "reason"), json!(["", "the agreement does not name the dataset bci"]));
    assert_eq!(site.hits("Runa Falk"), json!([ids[0]]));

    site.hub.declare(json!({"name": "fbi", "partner": "FBI", "inbound": ["lookout"], "change_limit": 1}));
    let weaker = item("lookout", "Osk", 2, with(lookout("Osk Meyer"), json!({"action": "information-only"})));
    let new = item("", "new", 0, lookout("Lev Arden"));
    site.send(json!([deletion(&one, 2), weaker, new]), &["removed", "refused", "created"]);
    let dated = item("lookout", "Osk", 3, with(lookout("Osk Meyer"), json!({"birth_dates": ["1931-11-27"]})));
    site.send(json!([dated]), &["refused"]);

    let entries = Vec::from_iter((0..60).map(|at| item("lookout", &format!("d{at}"), 1, lookout("Ulf Sandgren"))));
    let receive = |items: Vec<Value>| {
        let answer = other.call("Exchange/Receive", json!({"interface": "dea", "items": items}));
        each(&answer["results"], "outcome").as_array().unwrap().iter().filter(|it| **it == "refused").count()
    };
    assert_eq!(receive(entries.clone()), 0);
    let deletions = Vec::from_iter(entries.iter().map(|it| deletion(it, 2)));
    assert_eq!(receive(deletions[..30].to_vec()), 20, "the default limit is 10");
    assert_eq!(receive(deletions[30..].to_vec()), 30, "the limit still applies to the shrunken source");
}

#[test]
fn a_partners_visas_count_as_visa_data_and_a_later_one_ends_another_agencys_denial() {
    let hub = Hub::start(&[("ann", General, &[SubjectQuery, RecordView, RecordCreate, DocumentFeed], Dataset::ALL)]);
    let site = Site { hub: &hub, system: hub.agree("FBI", "isa", json!({})), officer: hub.user("ann") };
    hub.declare(json!({"name": "fbi", "partner": "FBI", "inbound": ["travel-document"]}));
    let reasons = |name: &str| {
        let query = json!({"name": name, "birth_date": "1981-06-14", "document": "passport:Z1234567:IND",
            "freshness": "linearizable"});
        site.officer.call("Screening/Screen", query)["verdict"]["reasons"].take()
    };
    let paper = |kind: &str, number: &str, issued: &str, status: &str| {
        json!({"kind": kind, "number": number, "country": "USA", "names": ["Arjun Mehta"], "birth_date": "1981-06-14",
            "issued": issued, "status": status})
    };
    let denial = json!({"passport_number": "Z7654321", "passport_country": "IND",
        "document": paper("travel-authorisation", "A1", "2020-01-05", "denied")});
    site.officer.call("Papers/Create", json!({"paper": denial}));
    assert_eq!([reasons("Arjun Mehta"), reasons("Omar Haddad")], [json!(["authorisation-denied"]), json!([])]);

    let visa = with(paper("visa", "N4471902", "2022-03-01", "valid"), json!({"visa_class": "B1/B2"}));
    site.send(json!([item("travel-document", "v", 1, visa)]), &["created"]);
    assert_eq!(reasons("Arjun Mehta"), json!([]));
    eventually(|| (reasons("Omar Haddad") == json!(["entry-missing"])).then_some(()));
}
