//! Visas and stays that are found by their holder.

use model::cluster::level::Level;

use super::admission::national;
use super::offline::island;
use super::stays::has_reason;
use super::*;
use crate::cluster::eventually;

/// A US visa of an Indian who has the date of birth of [`national`].
fn us_visa(number: &str, name: &str, issued: &str, status: &str) -> Value {
    json!({"document": {"kind": "visa", "number": number, "country": "USA", "names": [name], "nationality": "IND",
        "birth_date": "1981-06-14", "issued": issued, "visa_class": "B1/B2", "status": status}})
}

impl User<'_> {
    pub(super) fn enter_visa(&self, number: &str, name: &str, issued: &str, status: &str) -> Value {
        self.call("Documents/Create", us_visa(number, name, issued, status))["id"].take()
    }

    /// The reasons of a query that sees every acknowledged write.
    pub(super) fn latest_reasons(&self, mut query: Value) -> Value {
        query["freshness"] = json!("linearizable");
        self.call("Screening/Screen", query)["verdict"]["reasons"].take()
    }

    /// The verdict of a query by name and the date of birth of [`national`], without a document.
    pub(super) fn verdict_by_name(&self, name: &str) -> Value {
        self.call("Screening/Screen", json!({"name": name, "birth_date": "1981-06-14"}))["verdict"].take()
    }

    pub(super) fn at_the_lane(&self, traveller: &Value) -> Value {
        self.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))
    }

    /// Announces Arjun Mehta with a passport, and returns the id of the entry.
    pub(super) fn announce_arjun(&self, passport: &str) -> Value {
        let traveller = json!({"surname": "Mehta", "given_names": "Arjun", "birth_date": "1981-06-14",
            "nationality": "IND", "documents": [{"kind": "passport", "number": passport, "country": "IND"}]});
        let journey = json!({"carrier": "ZZ", "number": "ZZ1", "origin": "MEX", "departure": days_ago(0)});
        let manifest = json!({"manifest": {"journey": journey, "travellers": [traveller]}});
        self.call("Manifests/Submit", manifest)["receipts"][0]["results"][0]["passenger"].take()
    }

    pub(super) fn await_boarding(&self, entry: &Value, result: &str) {
        let read = || self.call("Flights/GetPassenger", json!({"id": entry}));
        eventually(|| (read()["passenger"]["result"] == result).then_some(()));
    }
}

#[test]
fn a_revoked_visa_refers_its_holder_everywhere_and_one_person_cannot_end_that() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let (arjun, entry) = (national("Arjun Kumar Mehta", "IND"), ann.announce_arjun("Z1234567"));
    ann.await_boarding(&entry, "board");

    // Anjali is Arjun's twin. Her valid visa is older than his revoked one, so it cannot count as the later visa that
    // ends his referral.
    ann.enter_visa("R5510777", "Anjali Mehta", "2015-06-01", "valid");
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    let lane = eventually(|| Some(ann.at_the_lane(&arjun)).filter(|it| it["advice"] == "refer"));
    let visa = &lane["travellers"][0]["visa"];
    assert_eq!(json!([visa["id"], visa["number"], visa["state"]]), json!([id, "R7730999", "revoked"]));
    let without_passport = json!({"name": "Arjun Mehta", "birth_date": "1981-06-14"});
    for answer in [lane, ann.call("Screening/Screen", arjun.clone()), ann.call("Screening/Screen", without_passport)] {
        assert_eq!(json!([answer["advice"], answer["verdict"]["reasons"]]), json!(["refer", ["visa-revoked"]]));
        let receipt = json!({"receipt": answer["audit"]["receipt"], "group": answer["audit"]["group"]});
        assert_eq!(ann.call("Audit/Shown", receipt)["compared"], "same");
    }
    ann.await_boarding(&entry, "do-not-board");
    for other in [national("Anjali Mehta", "IND"), national("Arjun Mehta", "CAN")] {
        eventually(|| (ann.at_the_lane(&other)["verdict"]["state"] == "go").then_some(()));
    }

    ann.enter_visa("R8840111", "Arjun Mehta", "2021-02-03", "valid");
    ann.feed_papers("my-file", &[us_visa("R8840222", "Arjun Mehta", "2022-02-03", "valid")]);
    assert_eq!(ann.latest_reasons(arjun), json!(["visa-revoked"]));
}

#[test]
fn a_lane_finds_the_same_papers_whichever_recorded_document_is_shown() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let passport = json!({"kind": "passport", "number": "Z1234567", "country": "IND", "names": ["Arjun Mehta"],
        "birth_date": "1981-06-14"});
    ann.call("Documents/Create", json!({"document": passport}));
    let await_revoked = |shown: &[&str], is_revoked: bool| {
        for document in shown {
            let arjun =
                json!({"name": "Arjun Mehta", "birth_date": "1981-06-14", "nationality": "IND", "document": document});
            eventually(|| {
                let answer = ann.at_the_lane(&arjun);
                let is_on_record = answer["travellers"][0]["document"]["id"].as_str().is_some_and(|it| !it.is_empty());
                (is_on_record != document.is_empty() && has_reason(&answer, "visa-revoked") == is_revoked).then_some(())
            });
        }
    };
    await_revoked(&["", "Z1234567:IND"], false);

    ann.feed_papers("visas", &[us_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked")]);
    await_revoked(&["", "Z1234567:IND"], true);

    // The later visa ends the referral only if the search by holder finds it, also when it is the document shown.
    ann.feed_papers("visas", &[us_visa("R8840111", "Arjun Mehta", "2021-02-03", "valid")]);
    await_revoked(&["", "Z1234567:IND", "R8840111:USA"], false);
}

#[test]
fn a_query_without_a_document_has_no_gap_at_a_mirror_or_before_papers_are_found_by_holder() {
    for cluster in [Cluster::at_level(Level::NEWEST).behind_a_port(), Cluster::at_level(Level::NATIONAL)] {
        let ann = User::of(&cluster, "ann", "CBP");
        ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
        ann.enter_visa("R5510777", "Anjali Mehta", "2015-06-01", "valid");
        eventually(|| (ann.verdict_by_name("Anjali Mehta")["advice"] == "go").then_some(()));
    }
}

#[test]
fn a_query_without_a_document_has_no_gap_at_an_offline_port() {
    let (cluster, session) = island(true);
    let verdict = User(&cluster, session.for_purpose("primary")).verdict_by_name("Anjali Mehta");
    assert_eq!(verdict["advice"], "go", "{verdict}");
}

#[test]
fn a_later_visa_from_the_feed_that_revoked_one_ends_the_referral_everywhere() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let (arjun, entry) = (national("Arjun Kumar Mehta", "IND"), ann.announce_arjun("Z1234567"));
    ann.feed_papers("visas", &[us_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked")]);
    ann.await_boarding(&entry, "do-not-board");

    let forged = us_visa("R8840999", "Arjun Mehta", "2020-02-03", "valid");
    User::of(&cluster, "bob", "CBP").feed_papers("visas", &[forged]);
    assert_eq!(ann.latest_reasons(arjun.clone()), json!(["visa-revoked"]));

    ann.feed_papers("visas", &[us_visa("R8840111", "Arjun Mehta", "2021-02-03", "valid")]);
    ann.await_boarding(&entry, "board");
    eventually(|| (ann.at_the_lane(&arjun)["verdict"]["state"] == "go").then_some(()));
    assert_eq!(ann.call("Screening/Screen", arjun)["advice"], "go");
}

#[test]
fn the_lane_learns_only_that_a_hidden_visa_is_revoked() {
    let others = [Dataset::Bci, Dataset::Niis];
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &[RecordCreate, DocumentFeed], Dataset::ALL),
        ("bob", General, &[PrimaryQuery], &others),
    ]);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    let arjun = national("Arjun Mehta", "IND");
    let answer = eventually(|| Some(bob.at_the_lane(&arjun)).filter(|it| has_reason(it, "visa-revoked"))).to_string();
    assert_eq!([id.as_str().unwrap(), "R7730999", "B1/B2", "2019-04-14"].map(|it| answer.contains(it)), [false; 4]);
}

#[test]
fn the_zone_of_a_us_visa_finds_the_visa_and_the_passport_that_it_names() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let passport = "P<COLFISKOTSKY<<CELIA<<<<<<<<<<<<<<<<<<<<<<<\nK105169446COL9802171F3506307<<<<<<<<<<<<<<04";
    let zone = "VNUSAFISKOTSKY<<CELIA<<<<<<<<<<<<<<<<<<<<<<<\nK105169446COL9802171F3506307B3BGT00775636475";
    let enter = |document: Value| ann.call("Documents/Create", json!({"document": document}))["id"].take();
    enter(json!({"kind": "visa", "number": "K10516944", "country": "USA", "names": ["Ulla Ruskennig"]}));
    let id = enter(json!({"kind": "visa", "number": "J4392432", "country": "USA", "names": ["Celia Fiskotsky"],
        "birth_date": "1998-02-17", "nationality": "COL", "expires": "2035-06-30", "visa_class": "B1/B2"}));
    let examined = || ann.examined(&json!({"mrz": passport}), zone);
    let answer = eventually(|| Some(examined()).filter(|it| it["travellers"][0]["visa"]["id"] == id));
    assert_eq!(answer["travellers"][0]["visa"]["number"], "J4392432");
    assert!(!has_reason(&answer, "visa-of-another") && !has_reason(&answer, "visa-unknown"), "{answer}");

    let alone = || ann.at_the_lane(&json!({"mrz": zone}));
    assert!(!has_reason(&alone(), "document-of-another"));
    enter(json!({"kind": "passport", "number": "K10516944", "country": "COL", "status": "stolen"}));
    eventually(|| has_reason(&alone(), "document-stolen").then_some(()));
}

#[test]
fn an_overstay_is_found_under_a_new_passport_and_another_spelling_but_not_for_a_twin() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.paper(&national("Günther Farnelebeck", "CHE"), "B2", "2020-01-10", "2020-03-01");
    let respelt = national("GUENTHER PAUL FARNELEBECK", "CHE");
    eventually(|| has_reason(&ann.at_the_lane(&respelt), "open-overstay").then_some(()));
    assert_eq!(ann.at_the_lane(&national("Walter Farnelebeck", "CHE"))["verdict"]["state"], "go");
}

#[test]
fn a_list_of_revoked_visas_turns_no_other_visitor_amber() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.feed_papers("visas", &[us_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked")]);
    eventually(|| has_reason(&ann.at_the_lane(&national("Arjun Mehta", "IND")), "visa-revoked").then_some(()));
    let verdict = ann.at_the_lane(&national("Omar Haddad", "JOR"))["verdict"].take();
    assert_eq!(verdict["state"], "go");
    assert!(verdict["instructions"].to_string().contains("no visa data"), "{verdict}");
}

#[test]
fn the_line_about_a_hidden_valid_visa_has_no_details_and_is_marked_for_the_audit_log() {
    let others = [Dataset::Bci, Dataset::Niis];
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &[RecordCreate, DocumentFeed], Dataset::ALL),
        ("bob", General, &[PrimaryQuery], &others),
    ]);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "valid");
    ann.feed_papers("visas", &[us_visa("R5510777", "Mina Rao", "2015-06-01", "valid")]);
    let arjun = national("Arjun Mehta", "IND");
    let answer = eventually(|| Some(bob.at_the_lane(&arjun)).filter(|it| has_reason(it, "entry-unknown"))).to_string();
    assert_eq!([id.as_str().unwrap(), "R7730999", "B1/B2", "2019-04-14"].map(|it| answer.contains(it)), [false; 4]);
    assert!(answer.contains("support=unnamed-record"), "{answer}");
}
