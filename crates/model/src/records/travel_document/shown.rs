//! The status of a presented document, derived from the issuer's record, the document's own data and the time.

use super::{DocumentStatus, TravelDocument, TravelDocumentKind, holder};
use crate::base::date::PartialDate;
use crate::base::time::UnixMillis;
use crate::identity::alien_number;
use crate::identity::country;
use crate::identity::licence::LicenceKind;
use crate::identity::mrz::Mrz;

crate::coded! {
    /// The status of a presented document.
    pub enum StandingState {
        1 "valid" => Valid,
        2 "lost" => Lost,
        3 "stolen" => Stolen,
        4 "revoked" => Revoked,
        5 "expired" => Expired,
        /// No issuer has reported it. This is not evidence that it is valid.
        6 "unknown" => Unknown,
    }
}

/// The result of checking a presented document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    pub state: StandingState,
    /// The presented holder data contradicts the issuer's record.
    pub holder_differs: bool,
}

/// A presented document, read from its machine readable zone or typed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShownDocument {
    /// Empty where it cannot be read.
    pub number: String,
    /// Who issued it, by code or name.
    pub country: Option<String>,
    /// The code of a kind.
    pub kind: Option<String>,
    pub holder: Option<String>,
    pub birth_date: Option<PartialDate>,
    pub expires: Option<PartialDate>,
}

impl StandingState {
    /// Whether it was reported that the document must not be used.
    pub fn is_reported(self) -> bool {
        matches!(self, Self::Lost | Self::Stolen | Self::Revoked)
    }
}

impl ShownDocument {
    /// The document described by a machine readable zone.
    pub fn of(zone: &Mrz) -> Self {
        Self {
            number: zone.number.clone().unwrap_or_default(),
            country: zone.issuing_state.clone(),
            kind: Some(zone.kind.to_string()),
            holder: zone.name.clone(),
            birth_date: zone.birth_date,
            expires: zone.expiry,
        }
    }

    /// Whether it is the zone of a US visa, which has the number of the passport instead of its own.
    #[doc(hidden)]
    pub fn has_passport_number(&self) -> bool {
        self.kind.as_deref() == Some(TravelDocumentKind::Visa.code())
            && self.country.as_deref() == Some("USA")
            && self.holder.is_some()
            && self.expires.is_some()
    }

    /// A query for lost, stolen or revoked documents under `number`, another spelling of an A-number (US alien
    /// registration number).
    #[doc(hidden)]
    pub fn respelt(number: String) -> Self {
        let (country, kind) = (Some(alien_number::ISSUER.to_string()), Some(alien_number::RESPELT.to_string()));
        Self { number, country, kind, ..Self::default() }
    }

    #[doc(hidden)]
    pub fn is_respelt(&self) -> bool {
        self.kind.as_deref() == Some(alien_number::RESPELT)
    }

    /// One such query for each other spelling of the number, if this document may be a card numbered by A-number.
    #[doc(hidden)]
    pub fn other_spellings(&self) -> Vec<Self> {
        let is_issuer = |text: &str| country::code_of(text) == Some(alien_number::ISSUER);
        let kind = self.kind.as_deref();
        if !matches!(kind, None | Some("residence-permit" | "national-id" | "other"))
            || !self.country.as_deref().is_none_or(is_issuer)
        {
            return Vec::new();
        }
        alien_number::other_spellings(&self.number, kind.is_some()).into_iter().map(Self::respelt).collect()
    }
}

/// The status of a document. A report takes precedence over expiry. If the issuer's record has no expiry date, the
/// presented one is used. Without an issuer's record, the status is unknown.
pub fn standing(document: Option<&TravelDocument>, shown: &ShownDocument, now: UnixMillis) -> Standing {
    let Some(document) = document else { return Standing { state: StandingState::Unknown, holder_differs: false } };
    let state = match document.status {
        DocumentStatus::Lost => StandingState::Lost,
        DocumentStatus::Stolen => StandingState::Stolen,
        DocumentStatus::Revoked => StandingState::Revoked,
        DocumentStatus::Valid => {
            let expires = document.expires.or(shown.expires);
            // A time beyond the calendar's range is after every expiry date.
            let has_expired = expires.is_some_and(|expires| now.day().is_none_or(|today| expires.is_over(today)));
            if has_expired { StandingState::Expired } else { StandingState::Valid }
        }
    };
    Standing { state, holder_differs: holder::differs(document, shown) }
}

/// Returns the index of the presented document among those with the same number. Each state has its own numbering, so
/// if the issuing state is known, only its documents are candidates, and there may be none. A matching kind wins
/// but excludes nothing, because kinds can be mistyped or misread. Next comes a reported document, so that a
/// duplicate record cannot hide it, and then the one with the latest expiry.
pub fn meant(documents: &[&TravelDocument], shown: &ShownDocument) -> Option<usize> {
    let of = shown.country.as_deref().map(|text| country::code_of(text).unwrap_or(text));
    let kind = shown.kind.as_deref().and_then(TravelDocumentKind::from_code);
    let candidates = documents.iter().enumerate().filter(|(_, document)| of.is_none_or(|of| document.country == of));
    let licence = shown.kind.as_deref().and_then(LicenceKind::from_code);
    let candidates =
        candidates.filter(|(_, document)| licence.is_none_or(|licence| may_be_licence(document, licence, shown)));
    let candidates =
        candidates.filter(|(_, document)| !shown.is_respelt() || is_reported_card(document, &shown.number));
    let candidates = candidates.filter(|(_, document)| !shown.has_passport_number() || may_be_visa(document, shown));
    let rank = |document: &TravelDocument| {
        let expires = document.expires.map(PartialDate::last_day);
        let is_reported = document.status != DocumentStatus::Valid;
        // A report that names no kind may be about the presented document.
        let has_kind = Some(document.kind) == kind || (is_reported && document.kind == TravelDocumentKind::Other);
        (has_kind, is_reported, expires)
    };
    candidates.max_by_key(|(_, document)| rank(document)).map(|(at, _)| at)
}

/// Whether a record may be the presented US visa, whose zone has only the passport's number. A US passport or another
/// person's valid visa may have the same number by chance, so both are excluded.
fn may_be_visa(document: &TravelDocument, shown: &ShownDocument) -> bool {
    document.kind == TravelDocumentKind::Visa
        && (document.status != DocumentStatus::Valid || !holder::differs(document, shown))
}

/// Whether a record found under another spelling of an A-number counts. It must be reported lost, stolen or revoked,
/// and must not be a passport whose number happens to have the same characters.
fn is_reported_card(document: &TravelDocument, number: &str) -> bool {
    document.status != DocumentStatus::Valid && alien_number::may_be_card(document.kind.code(), number)
}

/// Whether a record may be of the presented licence. A record names no state, so a valid record with another holder is
/// assumed to be from another state, unless the presented card is enhanced. A reported record counts whoever presents
/// the card.
fn may_be_licence(document: &TravelDocument, licence: LicenceKind, shown: &ShownDocument) -> bool {
    !licence.contradicts(document.kind.code())
        && (licence.is_enhanced || document.status != DocumentStatus::Valid || !holder::differs(document, shown))
}
