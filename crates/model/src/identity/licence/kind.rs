//! Distinguishes a licence from other documents with the same number. Each state has its own numbering scheme.

use std::fmt;

use aamva::Issuer;

use crate::identity::country;
use crate::identity::fields::{Document, DocumentKind};
use crate::identity::plate_state;
use crate::identity::written::WrittenDocument;

const ORDINARY: &str = "driver-licence";
const ENHANCED: &str = "enhanced-licence";
pub(super) const UNKNOWN: &str = "unknown";

/// A licence and its issuer, written in place of a document kind: `driver-licence:US-VA`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LicenceKind {
    pub is_enhanced: bool,
    pub(super) issuer: Option<Issuer>,
}

impl LicenceKind {
    /// Reads what [`fmt::Display`] writes.
    pub fn from_code(code: &str) -> Option<Self> {
        let (kind, issuer) = code.split_once(':').filter(|(kind, _)| [ORDINARY, ENHANCED].contains(kind))?;
        let issuer = if issuer == UNKNOWN { None } else { Some(Issuer::from_code(issuer)?) };
        Some(Self { is_enhanced: kind == ENHANCED, issuer })
    }

    /// The licence kind of a document written as a licence, such as `driver-licence:T64235789:US-VA`.
    pub fn of_written(document: &WrittenDocument<'_>) -> Option<Self> {
        let issuer = || document.country.and_then(|issuer| Issuer::from_code(&issuer.to_uppercase()));
        (document.kind == Some(DocumentKind::DriverLicence)).then(|| Self { is_enhanced: false, issuer: issuer() })
    }

    /// Formats a licence in the form that [`Self::of_written`] reads.
    pub fn written(self, number: &str) -> String {
        format!("{ORDINARY}:{number}:{}", self.issuer.map(|issuer| issuer.to_string()).unwrap_or_default())
    }

    /// ISO 3166-1 alpha-3.
    pub fn country(self) -> Option<&'static str> {
        self.issuer.map(|issuer| issuer.country)
    }

    /// The postal code of the state, province or territory.
    pub fn state(self) -> Option<&'static str> {
        self.issuer?.state
    }

    /// Whether a listed document may be a licence. A number that was listed without a kind is stored as a passport, so
    /// only a passport with a country is surely one.
    pub fn may_be_listed_as(listed: &Document) -> bool {
        use DocumentKind::{DriverLicence, NationalId, Other, Passport, StateId};
        matches!(listed.kind, DriverLicence | NationalId | StateId | Other)
            || (listed.kind == Passport && listed.country.is_none())
    }

    /// Whether a record's issuer may be this licence's. `CA` and `Georgia` are each a state and a country, and may have
    /// been stored as the country's code. An unknown issuer is never a mismatch.
    pub fn may_be_issued_by(self, listed: &str) -> bool {
        let Some(issuer) = self.issuer else { return true };
        let listed = listed.trim().to_uppercase();
        if let Some(other) = Issuer::from_code(&listed).filter(|other| other.state.is_some()) {
            return !issuer.contradicts(other);
        }
        let parts = Vec::from_iter(listed.split([',', '-', '/', '(', ')']).map(str::trim));
        let (named, mut is_a_state) = (country::code_of(&listed), false);
        for (code, within, name) in plate_state::rows() {
            let is_issuers_state = within == issuer.country && issuer.state.is_none_or(|state| state == code);
            let is_named = parts.iter().any(|part| *part == code || part.eq_ignore_ascii_case(name));
            if is_issuers_state
                && (is_named || (named.is_some() && [code, name].map(country::code_of).contains(&named)))
            {
                return true;
            }
            is_a_state |= is_named;
        }
        named.map_or(!is_a_state, |named| country::may_be_one_issuer(issuer.country, named))
    }

    /// Whether a document with this kind code cannot be this licence. `other` may be a licence, because that is the
    /// kind given to some cards with a machine readable zone.
    pub fn contradicts(self, kind: &str) -> bool {
        match Self::from_code(kind) {
            Some(other) => self.issuer.zip(other.issuer).is_some_and(|(one, other)| one.contradicts(other)),
            None => ![ORDINARY, ENHANCED, "other", ""].contains(&kind),
        }
    }
}

impl fmt::Display for LicenceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.is_enhanced { ENHANCED } else { ORDINARY };
        match self.issuer {
            Some(issuer) => write!(f, "{kind}:{issuer}"),
            None => write!(f, "{kind}:{UNKNOWN}"),
        }
    }
}

/// Whether the kinds of two documents with one number show that one is a licence and the other is not that licence.
pub fn are_different(one: Option<&str>, other: Option<&str>) -> bool {
    let contradicts = |one: &str, other: &str| LicenceKind::from_code(one).is_some_and(|it| it.contradicts(other));
    one.zip(other).is_some_and(|(one, other)| contradicts(one, other) || contradicts(other, one))
}

/// The document kind to store in a crossing. An enhanced licence is stored without its issuer, as `enhanced-licence`,
/// because every release recognises that code and withholds the document from callers who may not see it.
pub fn stored_kind(kind: String) -> String {
    if LicenceKind::from_code(&kind).is_some_and(|it| it.is_enhanced) { ENHANCED.to_string() } else { kind }
}
