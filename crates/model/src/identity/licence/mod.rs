//! The barcodes of US and Canadian driver's licences, which are accepted wherever a machine readable zone is.

mod kind;

use aamva::{Card, Flaw};

use crate::base::date::PartialDate;
use crate::base::time::UnixMillis;
use crate::identity::fields::{DocumentKind, Sex};
use crate::identity::mrz::{CheckResult, DocumentCheck, Mrz};

pub use aamva::{CHARS_MAX as BARCODE_CHARS_MAX, condense_all, decode, is_barcode};
pub use kind::{LicenceKind, are_different, stored_kind};

/// The field name of the check on the barcode as a whole. Its note is always shown.
pub(super) const BARCODE: &str = "barcode";
const UNSIGNED: &str = "is not signed, so it proves nothing about the card";

/// What a barcode says.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Licence {
    /// The likeliest reading. A licence gives no nationality.
    pub zone: Mrz,
    pub kind: LicenceKind,
    /// Aliases, and other readings of the name.
    pub other_names: Vec<String>,
    /// Other readings of the number.
    pub other_numbers: Vec<String>,
    /// Why a search without hits would be inconclusive, phrased as the predicate of a sentence.
    pub flaw: Option<String>,
}

/// What may be kept of a scan: a barcode as one line without address and description, and any other text trimmed.
pub fn condensed(text: &str) -> String {
    aamva::read(text).map_or_else(|| text.trim().to_string(), |card| card.condensed())
}

/// Whether a text is a barcode that declares an enhanced licence.
pub fn is_enhanced_barcode(text: &str) -> bool {
    aamva::read(text).is_some_and(|card| card.is_enhanced)
}

/// Rewrites an audit event's scan so that it parses as it did originally. An event holds a whole barcode only if its
/// node treated it as an unreadable zone, and the answer then reported the line lengths. So the characters that
/// identify a barcode are replaced, which keeps those lengths.
pub fn as_then_read(term: &str) -> String {
    if is_barcode(term) && !aamva::is_condensed(term) { term.replace(['A', 'a', '^'], "X") } else { term.to_string() }
}

/// Rewrites a typed licence with a state so that it parses as in earlier releases, which treated `US-VA` as an unknown
/// country. Returns `None` for any other text.
pub fn with_unknown_issuer(document: &str) -> Option<String> {
    let parsed = crate::identity::written::document(document).ok()?;
    let has_state = LicenceKind::of_written(&parsed)?.state().is_some();
    has_state.then(|| format!("{}:{}:ZZ-ZZ", DocumentKind::DriverLicence, parsed.number))
}

/// Parses a barcode as of the query date. Returns `None` if the text is not a barcode.
pub fn read(text: &str, at: UnixMillis) -> Option<Licence> {
    let card = aamva::read(text)?;
    let date = |date: aamva::Date| PartialDate::new(date.year, Some(date.month), Some(date.day)).ok();
    let expiry = card.expiry.and_then(date);
    let mut zone = Mrz {
        kind: DocumentKind::DriverLicence,
        name: card.names.first().cloned(),
        number: card.numbers.first().cloned(),
        birth_date: card.birth_date.and_then(date),
        sex: card.sex.map(|sex| match sex {
            aamva::Sex::Female => Sex::Female,
            aamva::Sex::Male => Sex::Male,
            _ => Sex::Unspecified,
        }),
        nationality: None,
        issuing_state: card.issuer.map(|issuer| issuer.country.to_string()),
        expiry,
        expired: expiry.is_some_and(|expiry| at.day().is_none_or(|today| expiry.is_over(today))),
        checks: Vec::new(),
    };
    let flaw = flaw_of(&card);
    zone.checks = checks(&card, &zone, flaw.as_deref());
    Some(Licence {
        zone,
        kind: LicenceKind { is_enhanced: card.is_enhanced, issuer: card.issuer },
        other_names: card.names.iter().skip(1).chain(&card.aliases).cloned().collect(),
        other_numbers: card.numbers.iter().skip(1).cloned().collect(),
        flaw,
    })
}

fn flaw_of(card: &Card) -> Option<String> {
    let is_reported = |flaw: &&Flaw| **flaw == Flaw::TooLong || !card.flaws.contains(&Flaw::TooLong);
    let all = Vec::from_iter(card.flaws.iter().filter(is_reported).map(Flaw::to_string));
    (!all.is_empty()).then(|| all.join(" and "))
}

fn checks(card: &Card, zone: &Mrz, flaw: Option<&str>) -> Vec<DocumentCheck> {
    let check = |field, result, value: String, note: String| DocumentCheck { field, value, result, note };
    let expired = zone.expiry.filter(|_| zone.expired).map(|date| format!("expired on {date}"));
    let fields = [
        ("document_number", zone.number.clone(), None),
        ("name", zone.name.clone(), None),
        ("birth_date", zone.birth_date.map(|date| date.to_string()), None),
        ("sex", zone.sex.map(|sex| sex.to_string()), None),
        ("issuing_state", card.issuer.map(|issuer| issuer.to_string()), None),
        ("expiry", zone.expiry.map(|date| date.to_string()), expired),
    ];
    let mut checks = Vec::new();
    for (field, value, note) in fields {
        checks.extend(value.map(|value| check(field, CheckResult::Ok, value, note.unwrap_or_default())));
    }
    let listed = |what: &str, all: &[String]| (!all.is_empty()).then(|| format!("{what} {}", all.join(", ")));
    let notes = [
        Some(UNSIGNED.to_string()),
        card.is_truncated.then(|| "the issuer shortened the name".to_string()),
        listed("it has the aliases", &card.aliases),
        listed("the name may also be", card.names.get(1..).unwrap_or_default()),
        listed("the number may also be", card.numbers.get(1..).unwrap_or_default()),
    ];
    let what = if card.is_enhanced { "enhanced licence" } else { "licence or identity card" };
    checks.push(check(BARCODE, CheckResult::Ok, what.into(), Vec::from_iter(notes.into_iter().flatten()).join("; ")));
    checks.extend(flaw.map(|flaw| check(BARCODE, CheckResult::Unreadable, String::new(), flaw.into())));
    checks
}

#[cfg(test)]
#[path = "licence_test.rs"]
mod tests;
