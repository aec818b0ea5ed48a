//! Tests that nothing incomplete looks like a clear answer.

use client::source_ids::reference_of;
use client::v1::{Country, Hit, Lookout, LookoutRecord, Overridden, ScreenEntityRequest, ScreenResponse};
use serde_json::{Value, json};

use super::candidates::Candidates;
use super::filter::Filter;
use super::matching::read_queries;
use super::parameters::Parameters;
use super::{Problem, entity, system};

fn hit(id: &str, score: f64) -> Hit {
    Hit { id: id.into(), score, ..Hit::default() }
}

fn merged(answer: ScreenResponse) -> Result<Candidates, u16> {
    let mut candidates = Candidates::default();
    candidates.add(answer, None).map_err(|problem| problem.status.as_u16())?;
    Ok(candidates)
}

fn request(properties: Value) -> Result<ScreenEntityRequest, Problem> {
    let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } });
    Ok(read_queries(body.to_string().as_bytes())?.remove(0).1.request)
}

#[test]
fn wallets_are_screened_and_returned() {
    let key = "1Qui11ExampLeWa77etAddressXy9zKmT4";
    let wallet = json!({ "schema": "CryptoWallet", "properties": { "publicKey": [key] } });
    let body = json!({ "queries": { "q": wallet } }).to_string();
    assert_eq!(read_queries(body.as_bytes()).expect("a wallet")[0].1.request.documents, [key]);
    let holder = request(json!({ "name": ["Ilo Varnek"], "cryptoWallets": [wallet] }));
    assert_eq!(holder.expect("a holder").documents, [key]);

    let documents = vec![client::v1::Document { kind: "other".into(), number: key.into(), ..Default::default() }];
    let remarks = "Address: 1 Quill Road".into();
    let lookout = Lookout { subject: "business".into(), documents, remarks, ..Default::default() };
    let entity = entity::of(&LookoutRecord::default(), &lookout, false);
    assert_eq!([&entity["schema"], &entity["caption"]], [&json!("CryptoWallet"), &json!(key)]);
    assert_eq!(entity["properties"]["address"], json!(["1 Quill Road"]));
}

#[test]
fn gender_and_birthplace_are_screened_or_listed_as_ignored() {
    let read = |gender: Value| {
        let properties = json!({ "name": "Ann Lee", "gender": gender, "birthPlace": ["Graz", "Linz"] });
        let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } });
        read_queries(body.to_string().as_bytes()).expect("valid").remove(0).1
    };
    let query = read(json!(["Female"]));
    assert_eq!((query.particulars.sex.as_str(), &query.echo["ignored"]), ("female", &json!([])));
    assert_eq!(query.particulars.birth_places, ["Graz", "Linz"]);
    let query = read(json!(["female", "male"]));
    assert_eq!(query.particulars.sex, "");
    assert_eq!(query.echo["ignored"], json!(["gender female", "gender male"]));
}

#[test]
fn a_partial_answer_is_an_error_even_with_hits() {
    for hits in [vec![], vec![hit("a", 0.9)]] {
        let whole = ScreenResponse { hits, ..Default::default() };
        assert_eq!(merged(ScreenResponse { partial: true, ..whole.clone() }).err(), Some(503));
        assert!(merged(whole).is_ok());
    }
}

#[test]
fn a_shortened_answer_must_fill_its_page() {
    let shortened = merged(ScreenResponse { more_hits: true, ..Default::default() }).expect("whole");
    assert!(
        shortened.check_page(0, 0, 5).is_err()
            && shortened.check_page(5, 4, 5).is_err()
            && shortened.check_page(5, 5, 5).is_ok()
    );
    let weak = merged(ScreenResponse { more_possible: true, ..Default::default() }).expect("whole");
    assert!(weak.check_page(0, 0, 5).is_err() && weak.check_page(1, 0, 5).is_ok());
    assert!(Candidates::default().check_page(0, 0, 5).is_ok());
}

#[test]
fn a_match_is_not_displaced_by_a_higher_scoring_non_match() {
    let hits = vec![hit("a", 0.7), Hit { overridden: Some(Overridden::default()), ..hit("c", 0.99) }];
    let all = merged(ScreenResponse { hits, possible: vec![hit("a", 0.9), hit("b", 0.8)], ..Default::default() });
    let all = all.expect("whole");
    let ranked: Vec<_> = all.ranked().into_iter().map(|it| (it.hit.id.as_str(), it.is_match)).collect();
    assert_eq!(ranked, [("a", true), ("c", false), ("b", false)]);
}

#[test]
fn an_entity_is_one_request_with_all_its_values() {
    let all = request(json!({
        "firstName": "Ann", "lastName": ["Lee"], "alias": ["Bo Lind"], "birthDate": [1970, "1971-02-03T00:00:00"],
        "nationality": ["gb-sct", "ie"], "passportNumber": ["1", "2", "3", "4"], "registrationNumber": "5",
    }));
    let all = all.expect("valid");
    assert_eq!(
        [all.names, all.birth_dates, all.nationalities],
        [["Ann Lee", "Bo Lind"], ["1970", "1971-02-03"], ["GBR", "IRL"]]
    );
    assert_eq!(all.documents.concat(), "12345");
    let many = Vec::from_iter(1700..2000);
    assert_eq!(request(json!({ "name": many, "birthDate": many })).expect("valid").names.len(), many.len());
}

#[test]
fn a_nested_passport_and_a_name_in_parts_are_screened_too() {
    let passport = json!({ "id": "p", "schema": "Passport", "properties": { "number": ["AC4455667"] } });
    for (first, names) in [("Bo", json!(["Ann Lee", "Bo Lee"])), ("ANN", json!(["Ann Lee"]))] {
        let all = request(
            json!({ "name": "Ann Lee", "firstName": [first], "lastName": "Lee", "identification": [passport] }),
        );
        let all = all.expect("valid");
        assert_eq!((json!(all.names), all.documents), (names, vec!["AC4455667".to_string()]));
    }
}

#[test]
fn a_weak_alias_is_screened_unless_it_is_one_word_beside_a_name() {
    let all = request(json!({ "name": "Ann Lee", "weakAlias": ["Heron", "Bo Lind", "李安"] })).expect("valid");
    assert_eq!(all.names, ["Ann Lee", "Bo Lind", "李安"]);
    assert_eq!(request(json!({ "weakAlias": "Heron" })).expect("valid").names, ["Heron"]);
}

fn listed(reference: &str, reason: &str, remarks: &str) -> (LookoutRecord, Lookout) {
    let record =
        LookoutRecord { id: "0b".into(), source: "list".into(), source_ref: reference.into(), ..Default::default() };
    (record, Lookout { reason: reason.into(), remarks: remarks.into(), ..Default::default() })
}

#[test]
fn a_result_has_the_id_of_its_source() {
    let ids = |(record, lookout): &(LookoutRecord, Lookout), with_source_id| {
        let entity = entity::of(record, lookout, with_source_id);
        json!([entity["id"], entity["referents"]])
    };
    assert_eq!(ids(&listed("NK-7", "", ""), false), json!(["0b", ["NK-7"]]));
    assert_eq!(ids(&listed("NK-7", "", "Source ID: other"), true), json!(["NK-7", ["NK-7", "0b"]]));
    assert_eq!(ids(&listed("36", "", ""), true), json!(["list:36", ["36", "0b"]]));
    assert_eq!(ids(&listed("", "", ""), true), json!(["0b", []]));
    let long = "ab-".repeat(30);
    assert_eq!(ids(&listed(&reference_of(&long), "", &format!("Source ID: {long}; Died: 2001")), true)[0], long);
}

#[test]
fn topics_rule_out_only_lookouts_that_are_known_to_have_others() {
    let lookouts = [
        listed("1", "FollowTheMoney", "Topics: role.pep, crime.fin; Datasets: a"),
        listed("2", "OFAC SDN: SDGT", ""),
        listed("3", "FollowTheMoney", ""),
        listed("4", "Wanted", "Topics: none"),
    ];
    for (topic, expected) in [("sanction", "234"), ("crime.fin", "134"), ("crime", "34"), ("", "1234")] {
        let parameters = Parameters(vec![("topics".into(), topic.into())]);
        let filter = Filter::read(&parameters, "default").expect("valid");
        let admitted = lookouts.iter().filter(|(record, lookout)| filter.admits_record(record, lookout));
        assert_eq!(String::from_iter(admitted.map(|it| it.0.source_ref.as_str())), expected, "{topic}");
    }
}

#[test]
fn a_query_asks_for_the_records_that_its_page_needs() {
    let wanted = |name: &str, value: &str, dataset| {
        let parameters = Parameters(vec![(name.into(), value.into())]);
        let request = Filter::read(&parameters, dataset).expect("valid").wanted_records(5, &["person"]);
        (request.records, request.sources.join("|"))
    };
    assert_eq!(wanted("fuzzy", "true", "default"), (5, String::new()));
    assert_eq!(wanted("exclude_entity_ids", "NK-7", "default"), (6, String::new()));
    assert_eq!(wanted("topics", "sanction", "un-sc"), (200, "un-sc".into()));
    assert_eq!(wanted("include_dataset", "lookouts", "un-sc"), (5, "|un-sc".into()));
}

#[test]
fn a_former_state_is_left_out_and_named() {
    let body = json!({ "queries": { "q": { "schema": "Person", "properties": { "name": "Ann Lee", "country": ["suhh", "ru"] } } } });
    let query = read_queries(body.to_string().as_bytes()).expect("valid").remove(0).1;
    assert_eq!(query.request.nationalities, ["RUS"]);
    assert_eq!(query.echo["ignored"], json!(["country suhh"]));
}

#[test]
fn a_query_that_cannot_be_screened_in_full_is_refused() {
    let many: Vec<_> = (1960..2000).collect();
    for properties in
        [json!({ "email": "a" }), json!({ "name": ["Ann", {}] }), json!({ "firstName": many, "lastName": many })]
    {
        assert!(request(properties).is_err());
    }
    let long = Vec::from_iter((0..20).map(|number| format!("{}{number}", "a".repeat(400))));
    assert!(request(json!({ "firstName": long, "lastName": long })).is_err());
    let query = r#""q": {"schema": "Person", "properties": {"name": "Ann Lee"}}"#;
    assert!(read_queries(format!(r#"{{"queries": {{{query}}}}}"#).as_bytes()).is_ok());
    assert!(read_queries(format!(r#"{{"queries": {{{query}, {query}}}}}"#).as_bytes()).is_err());
}

#[test]
fn no_query_is_a_primary_query() {
    assert!(system::purpose(Some("primary"), true).is_err());
    assert_eq!(system::purpose(None, true).ok(), Some(Some("vetting")));
    assert_eq!(system::purpose(None, false).ok(), Some(None));
}

#[test]
fn what_follow_the_money_cannot_express_becomes_a_note() {
    let lookout = Lookout {
        subject: "person".into(),
        action: "refer".into(),
        birth_dates: vec!["1970-01".into(), "circa 1972".into()],
        countries: ["GBR", "DEU"].map(|code| Country { role: "nationality".into(), code: code.into() }).into(),
        ..Lookout::default()
    };
    assert_eq!(
        entity::of(&LookoutRecord::default(), &lookout, false)["properties"],
        json!({ "birthDate": ["1970-01"], "nationality": ["gb", "de"], "notes": ["Action: refer", "birthDate: circa 1972"] })
    );
}
