//! What the rows of the audit log say.

use serde_json::{Value, json};

use super::*;

const ID: &str = "57f7b28b57f7b28b57f7b28b57f7b28b";
const SCAN: &str = "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36UTO7408122F1204159ZE184226B<<<<<10";

fn event(kind: &str, verdict: &str, terms: &[(&str, &str)]) -> Value {
    let terms = Vec::from_iter(terms.iter().map(|(field, value)| json!({ "field": field, "value": value })));
    json!({ "kind": kind, "verdict": verdict, "at": "2027-01-15T03:15:09.120Z", "terms": terms })
}

fn typed(event: &Value) -> v1::AuditEvent {
    serde_json::from_value(event.clone()).expect("an event")
}

fn summary(event: &Value) -> Summary {
    Summary::of(&typed(event), false, &LocalTime::in_zone("America/Denver"))
}

fn line(event: &Value) -> String {
    let Summary { action, subject, result, .. } = summary(event);
    format!("{action} {subject}: {result}")
}

#[test]
fn a_check_has_the_verdict_that_follows_from_its_findings() {
    let ground = format!("lookout 1 {ID}");
    for (finding, result) in [
        (("lane", "4"), "No finding that you can see"),
        (("ground", ground.as_str()), "REFER"),
        (("unchecked", "birth_date: is no date"), "NOT CHECKED"),
        (("flag", "open-inspection 1"), "COMPARE"),
        (("flag", "partner-pending 0"), "WAIT"),
    ] {
        let check = event("inspect", "answered", &[("traveller", "1"), ("name", "Ann Lee"), finding]);
        assert_eq!(line(&check), format!("Checked Ann Lee: {result}"));
    }
}

#[test]
fn a_check_that_was_refused_or_whose_details_are_destroyed_is_never_clear() {
    let mut refused = event("inspect", "refused", &[("plate", "TX:AB123")]);
    refused["code"] = "FUNC".into();
    assert_eq!(line(&refused), "Tried to check TX:AB123: Refused");
    assert_eq!(summary(&refused).reason, "Function not granted");
    let mut destroyed = event("inspect", "answered", &[]);
    destroyed["payload_destroyed"] = true.into();
    assert_eq!(summary(&destroyed).result, "");
}

#[test]
fn a_decision_names_its_travellers_and_reads_their_scans() {
    let first = [("encounter", ID), ("traveller", "1"), ("mrz", SCAN), ("disposition", "admitted")];
    let second = [("traveller", "2"), ("document", "X1"), ("disposition", "referred")];
    let decision = event("dispose", "changed", &[&first[..], &second[..]].concat());
    assert_eq!(line(&decision), "Decided on ANNA MARIA ERIKSSON, X1: 1 admitted, 1 referred");
    assert!(summary(&decision).facts.iter().all(|fact| !fact.value.contains('<') && !fact.value.contains(ID)));
    assert_eq!(summary(&event("dispose", "changed", &first)).result, "Admitted");
}

#[test]
fn calls_that_share_a_kind_are_told_apart() {
    for (kind, term, action) in [
        ("boarding-decision", ("result", "board"), "Decided on boarding"),
        ("boarding-decision", ("step", "assign"), "Assigned a hit"),
        ("case-write", ("steps", "acknowledge-alert"), "Acknowledged a safety alert"),
        ("subject-query", ("searched", "narratives"), "Searched narratives"),
        ("notice-read", ("outcome", "located"), "Marked a late hit as handled"),
    ] {
        assert_eq!(summary(&event(kind, "changed", &[term])).action, action);
    }
}

#[test]
fn a_search_for_a_case_number_does_not_deny_the_case() {
    let result = |term: (&str, &str)| summary(&event("subject-query", "answered", &[term])).result;
    assert_eq!(result(("document", "7K2M9Q4T1XZ")), "No matching traveller or document");
    assert_eq!(result(("name", "Ann Lee")), "No results");
}

#[test]
fn a_printout_and_a_persons_page_name_their_record() {
    let (mut printed, mut viewed) = (event("print", "answered", &[]), event("link-show", "answered", &[("id", ID)]));
    printed["results"] = json!([{ "id": ID }]);
    viewed["function"] = "subject-query".into();
    assert_eq!([summary(&printed).record, summary(&viewed).record], [ID, ID]);
}

#[test]
fn a_query_counts_its_hits() {
    let mut query = event("query", "answered", &[("name", "Ann Lee")]);
    assert_eq!(line(&query), "Screened Ann Lee: No finding that you can see");
    let partial = |query: &Value| Summary::of(&typed(query), true, &LocalTime::in_zone("")).result;
    assert_eq!(partial(&query), "Not fully checked");
    query["results"] = json!([{ "possible": true }, { "overridden": true }]);
    assert_eq!(summary(&query).result, "1 possible match");
    query["results"] = json!([{}, {}, { "possible": true }]);
    assert_eq!(summary(&query).result, "2 hits");
    assert_eq!(partial(&query), "2 hits, not fully checked");
}

#[test]
fn facts_have_local_times_and_no_codes_but_keep_what_was_typed() {
    let (kinds, what) = (Topic::Cases.kinds().join(", "), format!("report traffic, receipt {ID}"));
    let terms = [
        ("of_user", "ann_lee"),
        ("kinds", kinds.as_str()),
        ("since", "2027-01-15T07:00:00Z"),
        ("of_record", ID),
        ("page_size", "50"),
        ("operation", "backup_take"),
        ("what", what.as_str()),
    ];
    let facts = summary(&event("audit-read", "answered", &terms)).facts;
    let shown = Vec::from_iter(facts.iter().map(|fact| format!("{}: {}", fact.label, fact.value)));
    assert_eq!(
        shown,
        [
            "User: ann_lee",
            "Only: Cases",
            "Since: 2027-01-15 00:00 MST",
            "Operation: Backup take",
            "Content: report traffic"
        ]
    );
}
