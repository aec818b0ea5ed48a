//! Tests that nothing incomplete looks like a clear answer.

use client::v1::{Country, Hit, Lookout, LookoutRecord, Overridden, ScreenRequest, ScreenResponse};
use serde_json::{Value, json};

use super::candidates::Candidates;
use super::matching::read_queries;
use super::{Problem, entity, system};

fn hit(id: &str, score: f64) -> Hit {
    Hit { id: id.into(), score, ..Hit::default() }
}

fn merged(answer: ScreenResponse) -> Result<Candidates, u16> {
    let mut candidates = Candidates::default();
    candidates.add(answer, None).map_err(|problem| problem.status.as_u16())?;
    Ok(candidates)
}

fn requests(properties: Value) -> Result<Vec<ScreenRequest>, Problem> {
    let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } });
    Ok(read_queries(body.to_string().as_bytes())?.remove(0).1.requests)
}

#[test]
fn a_partial_or_unchecked_answer_is_an_error_even_with_hits() {
    for hits in [vec![], vec![hit("a", 0.9)]] {
        let whole = ScreenResponse { hits, ..Default::default() };
        assert_eq!(merged(ScreenResponse { partial: true, ..whole.clone() }).err(), Some(503));
        assert_eq!(merged(ScreenResponse { unchecked: vec!["name: bad".into()], ..whole.clone() }).err(), Some(400));
        assert!(merged(whole).is_ok());
    }
}

#[test]
fn a_shortened_answer_must_fill_its_page() {
    let cut = merged(ScreenResponse { more_hits: true, ..Default::default() }).expect("whole");
    assert!(cut.check_page(0, 0, 5).is_err() && cut.check_page(5, 4, 5).is_err() && cut.check_page(5, 5, 5).is_ok());
    let weak = merged(ScreenResponse { more_possible: true, ..Default::default() }).expect("whole");
    assert!(weak.check_page(0, 0, 5).is_err() && weak.check_page(1, 0, 5).is_ok());
    assert!(Candidates::default().check_page(0, 0, 5).is_ok());
}

#[test]
fn a_match_is_not_displaced_by_a_higher_score_that_is_none() {
    let hits = vec![hit("a", 0.7), Hit { overridden: Some(Overridden::default()), ..hit("c", 0.99) }];
    let all = merged(ScreenResponse { hits, possible: vec![hit("a", 0.9), hit("b", 0.8)], ..Default::default() });
    let all = all.expect("whole");
    let ranked: Vec<_> = all.ranked().into_iter().map(|it| (it.hit.id.as_str(), it.is_match)).collect();
    assert_eq!(ranked, [("a", true), ("c", false), ("b", false)]);
}

#[test]
fn every_name_is_screened_with_every_date_and_no_number_is_lost() {
    let all = requests(json!({
        "firstName": "Ann", "lastName": ["Lee"], "alias": ["Bo Lind"], "birthDate": [1970, "1971-02-03T00:00:00"],
        "nationality": ["gb", "gb-sct"], "passportNumber": ["1", "2", "3", "4", "5"],
    }));
    let all = all.expect("valid");
    for (name, date) in [("Ann Lee", "1970"), ("Ann Lee", "1971-02-03"), ("Bo Lind", "1970"), ("Bo Lind", "1971-02-03")]
    {
        assert!(all.iter().any(|it| it.name == name && it.birth_date == date && it.nationality == "GBR"));
    }
    assert_eq!(all.iter().map(|it| it.document.as_str()).collect::<String>(), "12345");
}

#[test]
fn a_former_state_is_left_out_and_named() {
    let body = json!({ "queries": { "q": { "schema": "Person", "properties": { "name": "Ann Lee", "country": ["suhh", "ru"] } } } });
    let query = read_queries(body.to_string().as_bytes()).expect("valid").remove(0).1;
    assert_eq!(Vec::from_iter(query.requests.iter().map(|it| it.nationality.as_str())), ["RUS"]);
    assert_eq!(query.echo["ignored"], json!(["country suhh"]));
}

#[test]
fn a_query_that_cannot_be_screened_in_full_is_refused() {
    let many: Vec<_> = (1960..1971).collect();
    for properties in
        [json!({ "email": "a" }), json!({ "name": ["Ann", {}] }), json!({ "name": many, "birthDate": many })]
    {
        assert!(requests(properties).is_err());
    }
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
        entity::of(&LookoutRecord::default(), &lookout)["properties"],
        json!({ "birthDate": ["1970-01"], "nationality": ["gb", "de"], "notes": ["Action: refer", "birthDate: circa 1972"] })
    );
}
