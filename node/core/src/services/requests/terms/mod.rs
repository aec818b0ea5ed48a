//! The audit terms of each request. An answer and a refusal record the same terms.

/// Declares the audited fields of requests that several calls share.
macro_rules! audit_terms {
    ($($request:ident($this:ident) => [$($field:literal = $value:expr),* $(,)?]),+ $(,)?) => { $(
        impl AuditTerms for v1::$request {
            fn terms(&self) -> Vec<Term> {
                let $this = self;
                stated([$(($field, $value)),*])
            }
        }
    )+ };
}

pub mod cases;
mod cleared_matches;
pub mod disclosure;
pub mod documents;
pub mod entities;
pub mod federation;
pub mod governance;
pub mod particulars;
pub mod people;
pub mod primary;
pub mod sources;
pub mod subscriptions;

use model::access::session::LogOnPath;
use model::audit::event::Term;
use model::base::ids::to_hex;
use model::base::limits::{NUMBER_CHARS_MAX, TERM_CHARS_MAX};
use model::identity::{licence, ssn};
use prost::Message;
use proto::v1;
use sha2::{Digest, Sha256};

/// The audit term for a flag: its code and the traveller's position.
pub(crate) const FLAG: &str = "flag";

/// The audit term for a partner that was not checked.
pub(crate) const PARTNER_GAP: &str = "partner_unchecked";

/// The audit term for a traveller's line from the entry rules, as the verdict has it.
pub(crate) const ENTRY_LINE: &str = "entry_line";

/// A request whose terms are recorded in its audit event.
pub trait AuditTerms {
    /// The non-empty fields.
    fn terms(&self) -> Vec<Term>;
}

/// The non-empty fields, each truncated to the limit of an event.
pub fn stated<'a>(fields: impl IntoIterator<Item = (&'a str, String)>) -> Vec<Term> {
    let fields = fields.into_iter();
    let mut terms = Vec::with_capacity(fields.size_hint().0);
    let stated = fields.filter(|(_, value)| !value.is_empty());
    let fitted = |value: String| if value.len() <= TERM_CHARS_MAX { value } else { shorten(&value) };
    stated.for_each(|(field, value)| terms.push(Term { field: field.to_string(), value: fitted(value) }));
    terms
}

/// Truncates a value to fit an event, and marks it as truncated.
fn shorten(value: &str) -> String {
    match value.char_indices().nth(TERM_CHARS_MAX) {
        None => value.to_string(),
        Some((at, _)) => format!("{}... ({} bytes)", &value[..at], value.len()),
    }
}

/// A number as the value of a term. Zero gives an empty text, so that the term is left out.
pub fn number(value: impl Into<u64>) -> String {
    match value.into() {
        0 => String::new(),
        value => value.to_string(),
    }
}

pub fn first_name<'a>(names: impl IntoIterator<Item = &'a v1::Name>) -> String {
    names.into_iter().next().map(|name| name.full.clone()).unwrap_or_default()
}

/// A one-line summary of policies that are not stored anywhere else.
pub(crate) fn policies_text(policies: &Option<v1::Policies>) -> String {
    let policy = |policy: &v1::Policy| {
        let weighed = [("birth_date", policy.birth_date), ("nationality", policy.nationality)];
        let weighed = weighed.into_iter().chain([("weak_aliases", policy.weak_aliases)]);
        let without: Vec<&str> = weighed.filter(|(_, weighed)| !weighed).map(|(field, _)| field).collect();
        let [lists, purposes, without] = [policy.lists.join("+"), policy.purposes.join("+"), without.join("+")];
        format!("{} from {} lists={lists} purposes={purposes} without={without}", policy.name, policy.threshold)
    };
    let Some(policies) = policies else { return String::new() };
    let all: Vec<String> = policies.policies.iter().map(policy).collect();
    format!("{}: {}", policies.version, all.join("; "))
}

/// Distinguishes sets of policies whose summaries were truncated.
fn digest(policies: &Option<v1::Policies>) -> String {
    policies.as_ref().map(|policies| to_hex(&Sha256::digest(policies.encode_to_vec()))).unwrap_or_default()
}

/// The authentication method, never the credentials.
pub fn path(factors: &Option<v1::Factors>) -> String {
    if factors.is_some() { LogOnPath::Password.to_string() } else { LogOnPath::Certificate.to_string() }
}

/// Fails for a term that was truncated or masked.
fn check_whole(Term { field, value }: &Term) -> Result<(), String> {
    if value.chars().count() > TERM_CHARS_MAX {
        return Err(format!("`{field}` is truncated in its event"));
    }
    if field == "document" && ssn::is_masked(value) {
        return Err("its event holds only the last four digits of a Social Security number".into());
    }
    Ok(())
}

/// Rebuilds a query from an event's terms, or says why they are incomplete.
pub(crate) fn query_from_terms(terms: &[Term]) -> Result<v1::ScreenRequest, String> {
    let mut query = v1::ScreenRequest::default();
    for term @ Term { field, value } in terms {
        check_whole(term)?;
        let unparsable = || format!("`{field}` in its event cannot be parsed");
        match field.as_str() {
            "name" => query.name = value.clone(),
            "birth_date" => query.birth_date = value.clone(),
            "nationality" => query.nationality = value.clone(),
            "document" => query.document = value.clone(),
            "plate" => query.plate = value.clone(),
            "registration" => query.registration = value.clone(),
            "mrz" => query.mrz = licence::as_then_read(value),
            "redress_number" => query.redress_number = value.clone(),
            "freshness" => query.freshness = value.clone(),
            "threshold" => query.threshold = Some(value.parse().map_err(|_| unparsable())?),
            "limit" => query.limit = value.parse().map_err(|_| unparsable())?,
            // Read by `particulars_of`.
            particulars::SEX | particulars::BIRTH_PLACE => {}
            // Parts of the answer.
            model::audit::event::GROUND | model::audit::event::UNCHECKED | FLAG | PARTNER_GAP | ENTRY_LINE => {}
            _ => return Err(format!("this software version does not know the field `{field}`")),
        }
    }
    Ok(query)
}

audit_terms! {
    ScreenRequest(it) => [
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "nationality" = it.nationality.trim().to_string(),
        "document" = ssn::guarded(it.document.trim()),
        "plate" = it.plate.trim().to_string(),
        "registration" = it.registration.trim().to_string(),
        "mrz" = licence::condensed(&it.mrz),
        "redress_number" = redress_number(&it.redress_number),
        "freshness" = it.freshness.clone(),
        "threshold" = it.threshold.map(|threshold| threshold.to_string()).unwrap_or_default(),
        "limit" = number(it.limit),
    ],
    PlacementRequest(it) => [
        "voters" = number(it.voters),
        "audit_region" = it.audit_region.clone().unwrap_or_default(),
        "add" = it.add.join(", "),
        "remove" = it.remove.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
    ],
    RecordOverrideRequest(it) => [
        "lookout" = it.lookout.clone(),
        "expected_version" = number(it.expected_version),
        "name" = it.name.trim().to_string(),
        "birth_date" = it.birth_date.trim().to_string(),
        "nationality" = it.nationality.trim().to_string(),
        "documents" = it.documents.iter().map(|number| ssn::guarded(number)).collect::<Vec<_>>().join(", "),
        "expires" = it.expires.clone(),
        "reason" = it.reason.trim().to_string(),
    ],
}

impl AuditTerms for v1::CompareRequest {
    fn terms(&self) -> Vec<Term> {
        let query = self.question.iter().flat_map(AuditTerms::terms);
        let compared = stated([
            ("first", policies_text(&self.first)),
            ("first_sha256", digest(&self.first)),
            ("second", policies_text(&self.second)),
            ("second_sha256", digest(&self.second)),
            ("as_purpose", self.purpose.clone()),
        ]);
        query.chain(compared).collect()
    }
}

/// The query's terms and the record.
impl AuditTerms for v1::ExplainRequest {
    fn terms(&self) -> Vec<Term> {
        let query = self.question.iter().flat_map(AuditTerms::terms);
        query.chain(stated([("record", self.record.clone())])).collect()
    }
}

/// Normalises a redress number for storage. A redress number does not affect screening, so no value is refused: an
/// overlong one is visibly truncated.
pub(crate) fn redress_number(quoted: &str) -> String {
    let mut characters = quoted.trim().chars().map(|it| if it.is_control() { '?' } else { it });
    let truncated: String = characters.by_ref().take(NUMBER_CHARS_MAX).collect();
    ssn::guarded_text(&truncated) + characters.next().map_or("", |_| "...")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_match_the_request_and_are_bounded() {
        let name = format!("  {}  ", "ж".repeat(100_000));
        let terms = v1::ScreenRequest { name, ..Default::default() }.terms();
        assert_eq!(terms.iter().map(|term| term.field.as_str()).collect::<Vec<_>>(), ["name"]);
        let masked = v1::ScreenRequest { document: " 123-45-6789".into(), ..Default::default() }.terms();
        assert_eq!((masked[0].field.as_str(), masked[0].value.as_str()), ("document", "***-**-6789"));
        let explain = v1::ExplainRequest {
            question: Some(v1::ScreenRequest { document: "A1".into(), ..Default::default() }),
            record: "0b".into(),
        };
        let terms_of_explain = explain.terms();
        let fields: Vec<_> = terms_of_explain.iter().map(|term| (term.field.as_str(), term.value.as_str())).collect();
        assert_eq!(fields, [("document", "A1"), ("record", "0b")]);
        assert!(terms[0].value.chars().count() < TERM_CHARS_MAX + 40 && terms[0].value.ends_with("(200000 bytes)"));
    }

    #[test]
    fn a_query_is_rebuilt_from_its_terms_or_the_error_says_what_is_missing() {
        let all = v1::ScreenRequest {
            name: "Иван Petrov".into(),
            birth_date: "1970".into(),
            nationality: "RUS".into(),
            document: "P 1234567".into(),
            plate: "AB 12".into(),
            registration: "N123".into(),
            freshness: "linearizable".into(),
            limit: 7,
            threshold: Some(0.1 + 0.2),
            mrz: "P<UTO\nL8".into(),
            redress_number: "7KQ2M9X4TB1".into(),
        };
        for query in [all.clone(), v1::ScreenRequest::default(), v1::ScreenRequest { threshold: Some(0.0), ..all }] {
            assert_eq!(query_from_terms(&query.terms()), Ok(query));
        }
        let lacks = |query: v1::ScreenRequest| query_from_terms(&query.terms()).expect_err("not all of it");
        assert!(lacks(v1::ScreenRequest { name: "ж".repeat(1_000), ..Default::default() }).contains("`name`"));
        assert!(lacks(v1::ScreenRequest { document: "123-45-6789".into(), ..Default::default() }).contains("four"));
        let other = Term { field: "iris".into(), value: "x".into() };
        assert!(query_from_terms(&[other]).expect_err("unknown").contains("`iris`"));
    }
}
