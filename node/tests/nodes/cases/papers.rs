//! Visas and stays that are found by their holder.

use model::base::ids::RecordId;
use model::cluster::level::Level;
use model::storage::Slotted;
use model::storage::tables::RECORDS;
use raft::storage::Op;

use super::admission::{admit, national};
use super::offline::island;
use super::stays::{VISA, has_reason, noon};
use super::*;
use crate::cluster::{DEADLINE, eventually};

/// A US visa of an Indian who has the date of birth of [`national`].
fn us_visa(number: &str, name: &str, issued: &str, status: &str) -> Value {
    json!({"document": {"kind": "visa", "number": number, "country": "USA", "names": [name], "nationality": "IND",
        "birth_date": "1981-06-14", "issued": issued, "visa_class": "B1/B2", "status": status}})
}

impl User<'_> {
    fn enter_visa(&self, number: &str, name: &str, issued: &str, status: &str) -> Value {
        self.call("Documents/Create", us_visa(number, name, issued, status))["id"].take()
    }

    /// The reasons of a query that sees every acknowledged write.
    pub(super) fn latest_reasons(&self, mut query: Value) -> Value {
        query["freshness"] = json!("linearizable");
        self.call("Screening/Screen", query)["verdict"]["reasons"].take()
    }

    /// The verdict of a query by name and the date of birth of [`national`], without a document.
    fn verdict_by_name(&self, name: &str) -> Value {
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

/// Changes a bit of a record's ciphertext on every node, so that it cannot be decrypted.
fn damage(cluster: &Cluster, dataset: Dataset, id: &Value) {
    let id: RecordId = id.as_str().unwrap().parse().unwrap();
    let group = cluster.node(1).groups().routing().unwrap().holder(id.slot()).unwrap().id();
    for node in cluster.running() {
        cluster.run(node, async |_| cluster.group(node, group).linearize(DEADLINE).await.unwrap());
    }
    let key = RECORDS.key(&(dataset, Slotted(id)));
    let replica = cluster.group(1, group);
    let ciphertext = replica.read(|state| state.record(dataset, id)).unwrap().unwrap().sealed.ciphertext;
    let mut row = replica.machine().store().get(&key).unwrap().unwrap();
    let at = row.windows(ciphertext.len()).position(|bytes| bytes == ciphertext).unwrap();
    row[at] ^= 1;
    for node in cluster.running() {
        cluster.group(node, group).machine().store().write(vec![Op::Put(key.clone(), row.clone())]).unwrap();
    }
}

#[test]
fn a_query_without_a_document_is_not_cleared_if_a_revoked_visa_cannot_be_decrypted() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    eventually(|| (ann.verdict_by_name("Arjun Mehta")["advice"] == "refer").then_some(()));

    damage(&cluster, Dataset::Tecs, &id);
    let verdict = ann.verdict_by_name("Arjun Mehta");
    assert_eq!(verdict["advice"], "ask-again", "{verdict}");
    // The self-test may find the damage too, but it reports another gap.
    let gaps = verdict["unchecked"].as_array().unwrap();
    assert!(gaps.iter().any(|gap| gap.as_str().unwrap().starts_with("document: ")), "{verdict}");
}

fn with_all_records_on_node_1(is_sharded: bool) -> Cluster {
    let cluster = Cluster::at_level(Level::NEWEST);
    if is_sharded { cluster.grown(0, 1) } else { cluster }
}

/// Asserts that a lane did not clear its first traveller, because of a record that it could not read.
#[track_caller]
fn assert_unreadable(answer: &Value) {
    let line = json!("traveller 1: records: one that may concern this traveller could not be read");
    assert_eq!(answer["advice"], "ask-again", "{answer}");
    assert_eq!(answer["travellers"][0]["verdict"]["advice"], "ask-again", "{answer}");
    assert!(answer["verdict"]["unchecked"].as_array().unwrap().contains(&line), "{answer}");
}

#[test]
fn a_lane_does_not_clear_the_holder_of_an_unreadable_revoked_visa_but_clears_others() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    // Omar has the same date of birth.
    let (arjun, omar) = (national("Arjun Mehta", "IND"), national("Omar Haddad", "JOR"));
    eventually(|| has_reason(&ann.at_the_lane(&arjun), "visa-revoked").then_some(()));

    damage(&cluster, Dataset::Tecs, &id);
    assert_unreadable(&ann.at_the_lane(&json!({"name": "Arjun Mehta", "birth_date": "1981-06-14"})));
    let party = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [arjun, omar]}));
    assert_unreadable(&party);
    assert_eq!(party["travellers"][1]["verdict"]["advice"], "go", "{party}");
    assert_eq!(ann.at_the_lane(&omar)["advice"], "go");
    let receipt = json!({"receipt": party["audit"]["receipt"], "group": party["audit"]["group"]});
    assert_eq!(ann.call("Audit/Shown", receipt)["compared"], "same");

    let admission = json!({"encounter": new_id().to_string(), "lane": "1", "travellers": [admit(&arjun, "B2")]});
    ann.fails("Primary/Decide", admission, "travellers[0].comment: give a reason for deciding against the advice");
}

#[test]
fn a_lane_learns_no_detail_of_an_unreadable_hidden_visa() {
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &[RecordCreate, DocumentFeed], Dataset::ALL),
        ("bob", General, &[PrimaryQuery], &[Dataset::Bci, Dataset::Niis]),
    ]);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    let arjun = national("Arjun Mehta", "IND");
    eventually(|| has_reason(&bob.at_the_lane(&arjun), "visa-revoked").then_some(()));

    damage(&cluster, Dataset::Tecs, &id);
    let answer = bob.at_the_lane(&arjun);
    // Behind a port, the mirror's copy is intact and still refers.
    assert_ne!(answer["advice"], "go", "{answer}");
    assert_eq!([id.as_str().unwrap(), "R7730999"].map(|it| answer.to_string().contains(it)), [false; 2]);
}

#[test]
fn a_lane_does_not_clear_whoever_shows_an_unreadable_visa() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("N4471902", "Arjun Mehta", "2019-04-14", "stolen");
    // Omar is not its holder, so only the number finds it. A citizen needs no visa, but is referred for a stolen one.
    let bearers = ["JOR", "USA"].map(|nationality| national("Omar Haddad", nationality));
    for omar in &bearers {
        eventually(|| has_reason(&ann.examined(omar, VISA), "visa-revoked").then_some(()));
    }

    damage(&cluster, Dataset::Tecs, &id);
    for omar in &bearers {
        assert_unreadable(&ann.examined(omar, VISA));
        assert_eq!(ann.examined(omar, "N9999999:USA")["advice"], "go");
    }
}

#[test]
fn a_lane_does_not_clear_a_visitor_whose_admission_is_damaged() {
    for (dataset, is_sharded) in [(Dataset::Bci, false), (Dataset::Niis, false), (Dataset::Niis, true)] {
        let cluster = with_all_records_on_node_1(is_sharded);
        let issued = Day(noon(&cluster).0 - 10);
        let (ann, omar) = (User::of(&cluster, "ann", "CBP"), national("Omar Haddad", "JOR"));
        ann.issue_visa("N4471902", issued, "two");
        let visa = || ann.examined(&omar, VISA)["travellers"][0]["visa"].take();
        eventually(|| (visa()["state"] == "valid").then_some(()));
        let encounter = ann.examined(&omar, VISA)["encounter"].take();
        let decided = ann
            .call("Primary/Decide", json!({"encounter": encounter, "lane": "1", "travellers": [admit(&omar, "B2")]}));
        eventually(|| (visa()["entries_used"] == 1).then_some(()));

        if dataset == Dataset::Bci {
            // Push the admission out of the newest crossings, which every inspection reads.
            for _ in 0..6 {
                ann.dispose(json!({"traveller": omar, "disposition": "departed"}));
            }
            damage(&cluster, dataset, &decided["crossings"][0]);
        } else {
            damage(&cluster, dataset, &decided["cases"][0]["id"]);
        }
        assert_unreadable(&ann.examined(&omar, VISA));
        let other = json!({"name": "Mina Rao", "birth_date": "1990-02-03", "document": "Z7654321:IND"});
        assert_eq!(ann.at_the_lane(&other)["advice"], "go");
    }
}

#[test]
fn a_lane_does_not_clear_a_traveller_whose_denied_boarding_is_unreadable() {
    damaged_denial_is_not_cleared(with_all_records_on_node_1(false));
}

/// Such a lane goes on without a group that does not answer.
#[test]
fn a_lane_of_a_sharded_cluster_does_not_take_a_damaged_row_for_a_silent_group() {
    damaged_denial_is_not_cleared(with_all_records_on_node_1(true));
}

fn damaged_denial_is_not_cleared(cluster: Cluster) {
    let ann = User::of(&cluster, "ann", "CBP");
    let entry = ann.announce_arjun("Z1234567");
    ann.await_boarding(&entry, "board");
    eventually(|| {
        let version = ann.call("Flights/GetPassenger", json!({"id": entry}))["passenger"]["version"].take();
        let denial = json!({"id": entry, "expected_version": version, "result": "do-not-board", "reason": "Forgery"});
        ann.try_call("Flights/Decide", denial).ok()
    });
    let on_arrival = |traveller: &Value| {
        ann.call("Primary/Inspect", json!({"lane": "1", "mode": "air", "conveyance": "ZZ1", "travellers": [traveller]}))
    };
    let arjun =
        json!({"name": "Arjun Mehta", "birth_date": "1981-06-14", "nationality": "IND", "document": "Z1234567:IND"});
    eventually(|| has_reason(&on_arrival(&arjun), "boarding-denied").then_some(()));

    damage(&cluster, Dataset::Apis, &entry);
    assert_unreadable(&on_arrival(&arjun));
    assert_eq!(on_arrival(&national("Omar Haddad", "JOR"))["advice"], "go");
}

#[test]
fn an_unreadable_manifest_entry_does_not_keep_the_rest_of_its_flight_cleared_to_board() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let travellers = [("Rao", "Mina", "Z7654321"), ("Mehta", "Arjun", "Z1234567")].map(|(surname, given, number)| {
        json!({"surname": surname, "given_names": given, "birth_date": "1981-06-14", "nationality": "IND",
            "documents": [{"kind": "passport", "number": number, "country": "IND"}]})
    });
    let journey = json!({"carrier": "ZZ", "number": "ZZ1", "origin": "MEX", "departure": days_ago(0)});
    let submitted = ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": travellers}}));
    let [mina, arjun] = [0, 1].map(|at| &submitted["receipts"][0]["results"][at]["passenger"]);
    ann.await_boarding(mina, "board");
    ann.await_boarding(arjun, "board");

    damage(&cluster, Dataset::Apis, mina);
    ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    ann.await_boarding(arjun, "do-not-board");
}

#[test]
fn a_visa_that_is_out_of_reach_at_an_offline_port_does_not_count_as_unreadable() {
    let (cluster, session) = island(true);
    let answer = User(&cluster, session.for_purpose("primary")).examined(&national("Anjali Mehta", "IND"), VISA);
    assert!(answer["advice"] == "go" && has_reason(&answer, "stay-unchecked"), "{answer}");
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
