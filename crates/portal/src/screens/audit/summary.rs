//! An event in one line: what was done, to whom, and with what result.

use std::collections::BTreeMap;

use client::v1;
use model::audit::event::{EventKind, GROUND, TRAVELLER, UNCHECKED, Verdict};
use model::base::wording::plain_answer;
use model::screening::primary::Ground;
use model::screening::verdict::{Findings, State};
use serde::Serialize;

use super::kinds::{Activity, Topic};
use super::shared_kinds::activity_of;
use super::terms::{Fact, facts, flags, is_id, values};
use crate::screens::search::references::{is_case_number, is_flight_number};
use crate::web::LocalTime;
use crate::web::labels::{label, lower_label, refusal_name};
use crate::web::wording::{capitalised, verdict_reason};

const NAMED_MAX: usize = 3;
const BRIEF_MAX: usize = 3;
/// The fields that say whom an event is about, the best first.
const NAMING: [&str; 5] = ["name", "document", "number", "plate", "registration"];
/// Fields that a row does not list among its facts: its result covers them, or only the event's page shows them.
const MINOR: &str =
    "traveller direction mode device ground flag disposition nationality document_kind document_country";

/// Findings about hidden or purged records are removed from an event without a trace, so an event without findings does
/// not prove that the verdict was GO.
const NO_FINDING: &str = "No finding that you can see";

/// A result and the tone of its tag.
type Outcome = (String, &'static str);

#[derive(Debug, Serialize)]
pub struct Summary {
    pub topic: Option<Topic>,
    /// Such as `Checked`. The subject follows it.
    pub action: String,
    /// Names or numbers, as they were typed or scanned.
    pub subject: String,
    /// Empty if there is no more to say than that it was done.
    pub result: String,
    pub tone: &'static str,
    pub reason: String,
    /// The ID of the record that the row leads to; empty if there is none.
    pub record: String,
    pub facts: Vec<Fact>,
    /// The few facts that a row has room for.
    pub brief: Vec<Fact>,
}

impl Summary {
    /// `is_partial` says that a group of records did not answer the screening. The event itself does not record that.
    pub fn of(event: &v1::AuditEvent, is_partial: bool, time: &LocalTime) -> Self {
        let (kind, verdict) = (EventKind::from_code(&event.kind), Verdict::from_code(&event.verdict));
        let (activity, facts) = (kind.map(|kind| activity_of(kind, event)), facts(event, time));
        let is_done = !matches!(verdict, Some(Verdict::Refused | Verdict::Failed));
        let named = activity.as_ref().map(|activity| subjects(activity, &facts)).unwrap_or_default();
        let action = match &activity {
            None => "An event that needs a newer portal".into(),
            Some(activity) if named.is_empty() => activity.text(is_done),
            Some(activity) => format!("{} {}", activity.text(is_done), activity.link.unwrap_or_default()),
        };
        let mut subject = named[..named.len().min(NAMED_MAX)].join(", ");
        if named.len() > NAMED_MAX {
            subject += &format!(" and {} more", named.len() - NAMED_MAX);
        }
        let mut reason = if is_done { String::new() } else { refusal_name(&event.code) };
        let (result, tone): Outcome = match (verdict, kind) {
            (Some(Verdict::Refused), _) => ("Refused".into(), "bad"),
            (Some(Verdict::Failed), _) => ("Failed".into(), "warn"),
            (Some(Verdict::Begun), _) => ("Started".into(), "neutral"),
            (Some(Verdict::Unchanged), _) => ("No change".into(), "neutral"),
            // Show no result if the details were destroyed: without its findings, a check would appear to be clear.
            _ if event.payload_destroyed => {
                reason = "The details were destroyed at the end of their retention period".into();
                Outcome::default()
            }
            (Some(Verdict::Answered), Some(EventKind::Inspect)) => {
                let (outcome, why) = of_check(event);
                reason = why;
                outcome
            }
            (Some(_), Some(EventKind::SubjectQuery)) if found(event) == 0 && is_reference(event, &subject) => {
                reason = "A case or flight with this number is looked up in a separate event".into();
                ("No matching traveller or document".into(), "neutral")
            }
            (Some(_), Some(EventKind::Query | EventKind::BatchRow)) => of_screening(event, is_partial),
            (Some(_), Some(kind)) => of_other(kind, event),
            _ => Outcome::default(),
        };
        let is_brief = |fact: &&Fact| !MINOR.split(' ').any(|it| it == fact.field) && !named.contains(&fact.value);
        let brief = facts.iter().filter(is_brief).take(BRIEF_MAX).cloned().collect();
        let (topic, action) = (activity.map(|activity| activity.topic), capitalised(action.trim_end()));
        Self { topic, action, subject, result, tone, reason, record: record_of(kind, event), facts, brief }
    }
}

/// What an event is about: one name or number for each traveller, or, if it has no travellers, one from its terms.
fn subjects(activity: &Activity, facts: &[Fact]) -> Vec<String> {
    let fields: &[&str] = match activity.topic {
        _ if activity.link.is_none() => &[],
        Topic::Access | Topic::Sessions => &["user"],
        _ => &NAMING,
    };
    let name = |group: &[Fact]| {
        let named = fields.iter().find_map(|field| group.iter().find(|fact| fact.field == *field));
        named.map(|fact| fact.value.clone())
    };
    let travellers = Vec::from_iter(facts.split(|fact| fact.field == TRAVELLER).skip(1).filter_map(name));
    if travellers.is_empty() { Vec::from_iter(name(facts)) } else { travellers }
}

/// The lane's verdict and its reason, from the findings that the reader may see.
fn of_check(event: &v1::AuditEvent) -> (Outcome, String) {
    let grounds = values(event, GROUND).into_iter().filter_map(|value| value.parse::<Ground>().ok());
    let is_complete = values(event, UNCHECKED).is_empty();
    let mut findings = Findings::new(grounds.map(|ground| ground.cause), Vec::new(), is_complete);
    findings.flags.extend(flags(event));
    let verdict = findings.verdict();
    let (word, tone) = match verdict.state {
        State::Refer => ("REFER", "bad"),
        State::Compare => ("COMPARE", "warn"),
        State::Wait => ("WAIT", "info"),
        State::Go => (NO_FINDING, "neutral"),
        _ => ("NOT CHECKED", "warn"),
    };
    let reason =
        if verdict.reasons.is_empty() { String::new() } else { verdict_reason(&plain_answer(&verdict.reason)) };
    ((word.into(), tone), reason)
}

fn found(event: &v1::AuditEvent) -> usize {
    event.results.len() + event.queries_shown.len()
}

/// Whether the search text could be a case or flight number. The Search page looks those up in separate events.
fn is_reference(event: &v1::AuditEvent, subject: &str) -> bool {
    values(event, "searched").is_empty() && (is_case_number(subject) || is_flight_number(subject))
}

/// The record from which a person's page was opened, or the only one on a printout.
fn record_of(kind: Option<EventKind>, event: &v1::AuditEvent) -> String {
    let mut ids = match kind {
        Some(EventKind::LinkShow) if event.function == "subject-query" => values(event, "id"),
        Some(EventKind::Print) => {
            let results = event.results.iter().map(|result| &result.id);
            results.chain(&event.records_shown).map(String::as_str).collect()
        }
        _ => Vec::new(),
    };
    ids.dedup();
    match ids[..] {
        [id] if is_id(id) && event.verdict == Verdict::Answered.code() => id.into(),
        _ => String::new(),
    }
}

fn of_other(kind: EventKind, event: &v1::AuditEvent) -> Outcome {
    use EventKind::{
        Advance, Dispose, DocumentFeed, Expire, FederatedView, Hold, Import, Load, Purge, Remove, SubjectQuery,
    };
    match kind {
        FederatedView => of_partners(event).unwrap_or_default(),
        SubjectQuery => match found(event) {
            // The event lists records that were shown, but the reader cannot see why, so no count is given.
            0 if !event.records_shown.is_empty() => Outcome::default(),
            0 => ("No results".into(), "neutral"),
            count => (counted(count, "result", "results"), "neutral"),
        },
        Dispose => (tally(values(event, "disposition")), "info"),
        Advance | Remove | Hold | Expire | Import | Load | DocumentFeed | Purge => {
            (tally(event.changes.iter().map(|change| change.change.as_str())), "info")
        }
        _ => Outcome::default(),
    }
}

/// The event of a query keeps its hits but not its advice, so this never reports a query as clear.
fn of_screening(event: &v1::AuditEvent, is_partial: bool) -> Outcome {
    let results = event.results.iter().filter(|result| !result.overridden);
    let (possible, hits): (Vec<&v1::AuditResult>, Vec<&v1::AuditResult>) = results.partition(|result| result.possible);
    let (found, tone): Outcome = match (hits.len(), of_partners(event), possible.len()) {
        (0, Some(partners), _) => partners,
        (0, None, 0) if is_partial => return ("Not fully checked".into(), "warn"),
        (0, None, 0) => (NO_FINDING.into(), "neutral"),
        (0, None, count) => (counted(count, "possible match", "possible matches"), "warn"),
        (count, ..) => (counted(count, "hit", "hits"), "bad"),
    };
    (if is_partial { format!("{found}, not fully checked") } else { found }, tone)
}

fn of_partners(event: &v1::AuditEvent) -> Option<Outcome> {
    let refers = flags(event).into_iter().any(|flag| flag.is_from_partner() && flag.state() == State::Refer);
    refers.then(|| ("Partner hit".into(), "bad"))
}

fn counted(count: usize, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// `Admitted` for one code, and `2 admitted, 1 referred` for several.
fn tally<'a>(codes: impl IntoIterator<Item = &'a str>) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    for code in codes {
        *counts.entry(code).or_default() += 1;
    }
    let counts = Vec::from_iter(counts);
    match counts[..] {
        [(code, 1)] => label(code),
        _ => Vec::from_iter(counts.iter().map(|(code, count)| format!("{count} {}", lower_label(code)))).join(", "),
    }
}

#[cfg(test)]
#[path = "summary_test.rs"]
mod tests;
