//! Parses the visa that a traveller shows, and remembers it from the inspection until the officer's decision.

pub(super) mod relayed;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use model::base::error::Invalid;
use model::base::ids::{RequestId, Token, UserId};
use model::base::limits::NUMBER_CHARS_MAX;
use model::base::time::UnixMillis;
use model::identity::fields::DocumentKind;
use model::identity::{country, mrz, written};
use model::records::case::Person;
use model::records::lookout::number;
use model::records::travel_document::{ShownDocument, TravelDocumentKind};

use super::StayReader;

const FIELD: &str = "visa";
const VISAS_MAX: usize = 8_192;

fn wrong(reason: impl Into<String>) -> Invalid {
    Invalid::new(FIELD, reason.into())
}

/// Parses a visa's machine readable zone, or `NUMBER[:COUNTRY]`.
pub fn read_visa(text: &str, at: UnixMillis) -> Result<ShownDocument, Invalid> {
    let text = text.trim();
    if text.contains(['<', '\n']) || text.chars().count() > NUMBER_CHARS_MAX {
        let zone = mrz::read(text, at).map_err(|error| wrong(error.reason))?;
        let unverified = Vec::from_iter(zone.unverified()).join(", ");
        return match zone.kind {
            DocumentKind::Visa if unverified.is_empty() => Ok(ShownDocument::of(&zone)),
            DocumentKind::Visa => Err(wrong(format!("could not verify {unverified}; scan again or type the number"))),
            _ => Err(wrong("is the zone of a document that is not a visa")),
        };
    }
    let expected = || wrong("expected a machine readable zone, or NUMBER[:COUNTRY]");
    let typed = written::document(text).map_err(|_| expected())?;
    if typed.kind.is_some_and(|kind| kind != DocumentKind::Visa) || typed.state.is_some() {
        return Err(expected());
    }
    number(FIELD, typed.number)?;
    let issuer = typed.country.map(|text| country::code_of(text).ok_or_else(expected)).transpose()?;
    Ok(ShownDocument {
        number: typed.number.into(),
        country: issuer.map(String::from),
        kind: Some(TravelDocumentKind::Visa.to_string()),
        ..ShownDocument::default()
    })
}

/// A visa at an inspection.
#[derive(Clone)]
pub(super) struct SeenVisa {
    pub officer: UserId,
    pub number: String,
    /// The visa's class. None if the officer may not read its record.
    pub class: Option<String>,
}

/// The visas of this node's newest encounters, by a token of the traveller. Ids sort by time, so the first entry is the
/// oldest.
#[derive(Default)]
pub struct RecentVisas(Mutex<BTreeMap<(RequestId, Token), SeenVisa>>);

impl StayReader {
    fn visa_key(&self, encounter: RequestId, traveller: &Person) -> Option<(RequestId, Token)> {
        traveller.ways().first().map(|way| (encounter, self.records.keys().ring().crossing(way)))
    }

    pub(super) fn remember_visa(&self, encounter: RequestId, traveller: &Person, visa: SeenVisa) {
        let Some(key) = self.visa_key(encounter, traveller) else { return };
        let mut all = self.visas.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.entry(key).or_insert(visa);
        if all.len() > VISAS_MAX {
            all.pop_first();
        }
    }

    pub(super) fn seen_visa(&self, encounter: RequestId, traveller: &Person) -> Option<SeenVisa> {
        let key = self.visa_key(encounter, traveller)?;
        self.visas.0.lock().unwrap_or_else(PoisonError::into_inner).get(&key).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VISA: &str = "V<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL8988901C4XXX4009078F96121096ZE184226B<<<<<<";
    const PASSPORT: &str = "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36UTO7408122F1204159ZE184226B<<<<<10";

    #[test]
    fn a_visa_is_read_from_its_zone_or_its_number() {
        let read = |text: &str| read_visa(text, UnixMillis(820_000_000_000));
        let typed = read(" N4471902:US ").expect("a number");
        assert_eq!((typed.number.as_str(), typed.country.as_deref()), ("N4471902", Some("USA")));
        let scanned = read(VISA).expect("a zone");
        assert_eq!((scanned.number.as_str(), scanned.holder.is_some()), ("L8988901C", true));
        let (misread, long) = (VISA.replace("4009078", "4009079"), "9".repeat(100_000));
        for text in ["", "--", "N1:Nowhere", "passport:N4471902", PASSPORT, misread.as_str(), long.as_str()] {
            assert_eq!(read(text).expect_err("not a visa").field, FIELD);
        }
    }
}
