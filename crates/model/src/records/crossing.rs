//! A crossing: the traveller at a lane, their document and vehicle, and the officer's decision (F56, F57).
//!
//! This is the encrypted body. The time (log time) and the deciding officer are in the record's header. Crossings are
//! looked up newest first by their [`Way`]s, which are stored beside them as keyed tokens.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::codec::{self, CodecError, Stored};
use crate::base::date::BirthDate;
use crate::base::error::Invalid;
use crate::base::ids::{PortId, RequestId, check_code};
use crate::base::limits::{COMMENT_CHARS_MAX, NUMBER_CHARS_MAX};
use crate::base::text::text;
use crate::identity::fields::number;
use crate::identity::fields::sorted_words;
use crate::identity::licence::{self, LicenceKind};
use crate::identity::number::{Likeness, Number, NumberKind, normalise_number, plate_with_state};
use crate::identity::{country, written};
use crate::records::checkpoint::is_stop;
use crate::records::correction::Corrected;
use crate::records::disposition::Disposition;
use crate::records::travel_document::TravelDocumentKind;
use crate::records::travel_document::same_name::is_one_name;

crate::coded! {
    /// The direction of travel.
    pub enum Direction {
        1 "inbound" => Inbound,
        2 "outbound" => Outbound,
    }
}

crate::coded! {
    /// The mode of transport.
    pub enum Mode {
        1 "land" => Land,
        2 "air" => Air,
        3 "sea" => Sea,
    }
}

/// Whether a document kind, given by its code, may be queried only at primary (R19).
pub fn is_enhanced(kind: &str) -> bool {
    TravelDocumentKind::from_code(kind).is_some_and(TravelDocumentKind::is_enhanced)
        || LicenceKind::from_code(kind).is_some_and(|licence| licence.is_enhanced)
}

/// The document that a traveller presented.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentUsed {
    pub number: String,
    /// The code of a [`TravelDocumentKind`], or of the [`LicenceKind`] of an ordinary licence.
    pub kind: Option<String>,
    /// ISO 3166-1 alpha-3 of the issuing country.
    pub country: Option<String>,
}

/// The content of a crossing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crossing {
    /// The inspection at which it was decided. Travellers who crossed together share it.
    pub encounter: RequestId,
    /// The traveller's position in the party, starting at 1.
    pub place: u16,
    pub port: PortId,
    pub lane: String,
    pub direction: Direction,
    pub mode: Mode,
    pub name: Option<String>,
    pub birth_date: Option<BirthDate>,
    /// ISO 3166-1 alpha-3.
    pub nationality: Option<String>,
    pub document: Option<DocumentUsed>,
    pub plate: Option<String>,
    /// Flight number or vessel.
    pub conveyance: Option<String>,
    /// A code of the table `dispositions`.
    pub disposition: String,
    /// A code of the table `classes-of-admission`.
    pub class_of_admission: Option<String>,
    /// A code of the table `referrals`.
    pub referral: Option<String>,
    pub comment: Option<String>,
}

impl Stored for Crossing {
    const TAG: u16 = 150;
    const VERSION: u8 = 1;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        (version == Corrected::VERSION).then(|| codec::payload::<Corrected>(payload).map(|it| it.crossing))
    }
}

/// A lookup key for crossings.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    /// The number of a document.
    Document(String),
    /// One spelling of a plate.
    Plate(String),
    /// The sorted words of a name, and a date of birth.
    Person(String),
    /// A date of birth alone, which finds a person whose name was spelt differently.
    Born(String),
    Port(PortId),
    Encounter(RequestId),
}

impl Way {
    /// The keys for a document number.
    pub fn document(number: &str) -> Vec<Self> {
        Number::new(NumberKind::Document, number).writings().into_iter().map(Self::Document).collect()
    }

    /// The keys for a plate, with and without its state.
    pub fn plate(number: &str) -> Vec<Self> {
        plate(number).writings().into_iter().map(Self::Plate).collect()
    }

    /// The key for a name, in any word order, with the date of birth as given.
    pub fn person(name: &str, birth_date: BirthDate) -> Option<Self> {
        sorted_words(name).map(|words| Self::Person(format!("{words} {birth_date}")))
    }

    /// The purpose and the input from which its token is derived.
    pub(crate) fn keyed(&self) -> (&'static str, &[u8]) {
        match self {
            Self::Document(number) => ("portcullis/crossing/document", number.as_bytes()),
            Self::Plate(number) => ("portcullis/crossing/plate", number.as_bytes()),
            Self::Person(person) => ("portcullis/crossing/person", person.as_bytes()),
            Self::Born(date) => ("portcullis/crossing/born", date.as_bytes()),
            Self::Port(port) => ("portcullis/crossing/port", port.as_str().as_bytes()),
            Self::Encounter(encounter) => ("portcullis/crossing/encounter", &encounter.0),
        }
    }
}

fn plate(number: &str) -> Number {
    Number::new(NumberKind::Plate, &plate_with_state(number))
}

/// Whether two plates belong to the same vehicle. The same number in another state is a different vehicle.
pub fn is_same_plate(queried: &str, recorded: &str) -> bool {
    // A vehicle and its trailer are recorded together.
    let mut each = recorded.split(';').filter_map(|recorded| plate(queried).likeness(&plate(recorded)));
    each.any(|likeness| matches!(likeness, Likeness::Same | Likeness::SameState | Likeness::StateLeftOut))
}

impl Crossing {
    /// What its disposition means to the rules.
    #[doc(hidden)]
    pub fn decided(&self) -> Disposition {
        Disposition::of(&self.disposition)
    }

    /// Whether the traveller was sent to secondary inspection.
    #[doc(hidden)]
    pub fn is_referred(&self) -> bool {
        self.decided() == Disposition::Referred
    }

    /// All lookup keys of this crossing.
    pub fn ways(&self) -> BTreeSet<Way> {
        let person = self.name.as_deref().zip(self.birth_date).and_then(|(name, date)| Way::person(name, date));
        let documents = self.document.iter().flat_map(|document| Way::document(&document.number));
        let plates = self.plate.iter().flat_map(|plates| plates.split(';')).flat_map(Way::plate);
        let always = [Way::Port(self.port.clone()), Way::Encounter(self.encounter)];
        let born = self.birth_date.map(|date| Way::Born(date.to_string()));
        documents.chain(plates).chain(person).chain(born).chain(always).collect()
    }

    /// The lookup keys for which a history row (a copy of the newest crossings) is kept: the document number, and each
    /// plate without its state.
    pub fn history_ways(&self) -> Vec<Way> {
        let documents = self.document.iter().flat_map(|document| Way::document(&document.number));
        let shortest = |number: &str| plate(number).writings().into_iter().min_by_key(String::len).map(Way::Plate);
        documents.chain(self.plate.iter().flat_map(|plates| plates.split(';')).filter_map(shortest)).collect()
    }

    /// Validates the officer's input. The traveller's details were already validated as a query.
    pub fn validate(&self) -> Result<(), Invalid> {
        check_code("lane", &self.lane)?;
        check_code("disposition", &self.disposition)?;
        if let Some(plate) = &self.plate {
            number("plate", plate)?;
        }
        if let Some(conveyance) = &self.conveyance {
            text("conveyance", conveyance, NUMBER_CHARS_MAX, true)?;
        }
        if let Some(comment) = &self.comment {
            text("comment", comment, COMMENT_CHARS_MAX, false)?;
        }
        let disposition = self.disposition.as_str();
        if self.referral.is_some() && !self.is_referred() {
            return Err(Invalid::new("referral", "requires the disposition `referred`".into()));
        }
        if self.class_of_admission.is_some()
            && (matches!(self.decided(), Disposition::Refused | Disposition::Withdrawn) || is_stop(disposition))
        {
            return Err(Invalid::new(
                "class_of_admission",
                format!("is not allowed with the disposition `{disposition}`"),
            ));
        }
        Ok(())
    }

    /// Whether it has a document that may be queried only at primary (R19).
    pub fn has_enhanced_document(&self) -> bool {
        self.document.as_ref().and_then(|document| document.kind.as_deref()).is_some_and(is_enhanced)
    }

    /// The crossing without its document, for users who may not see primary-only documents (R19).
    pub fn without_enhanced_document(self) -> Self {
        if self.has_enhanced_document() { Self { document: None, ..self } } else { self }
    }
}

/// A filter for crossings. All given criteria must match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wanted {
    /// A number, or `NUMBER:COUNTRY` to leave out documents of other issuers.
    pub document: Option<String>,
    pub plate: Option<String>,
    /// A name and a date of birth.
    pub person: Option<(String, BirthDate)>,
    pub port: Option<PortId>,
    pub encounter: Option<RequestId>,
}

impl Wanted {
    /// The most selective lookup keys for this filter. Every matching crossing has at least one of them.
    pub fn ways(&self) -> Vec<Way> {
        let Self { document, plate, person, port, encounter } = self;
        if let Some(encounter) = encounter {
            vec![Way::Encounter(*encounter)]
        } else if let Some(document) = document {
            Way::document(written::number_in(document))
        } else if let Some((name, birth_date)) = person {
            Way::person(name, *birth_date).into_iter().collect()
        } else if let Some(plate) = plate {
            Way::plate(plate)
        } else {
            port.iter().cloned().map(Way::Port).collect()
        }
    }

    /// Whether the filter is only a person, and a crossing has their date of birth and a spelling of their name.
    #[doc(hidden)]
    pub fn is_respelt(&self, crossing: &Crossing) -> bool {
        let Self { document: None, plate: None, person: Some((name, born)), port: None, encounter: None } = self else {
            return false;
        };
        crossing.birth_date == Some(*born)
            && crossing.name.as_deref().is_some_and(|recorded| is_one_name(name, recorded))
    }

    /// Whether a crossing, as shown to the caller, matches the filter.
    pub fn is(&self, crossing: &Crossing) -> bool {
        let Self { document, plate, person, port, encounter } = self;
        let of_document = |queried: &str| {
            let recorded = crossing.document.as_ref();
            let parsed = written::document(queried).ok();
            let (number, issuer) = parsed.as_ref().map_or((queried, None), |it| (it.number, it.country));
            let as_licence = parsed.as_ref().and_then(LicenceKind::of_written);
            let kind = as_licence.map(|it| it.to_string()).or_else(|| Some(parsed.as_ref()?.kind?.to_string()));
            let issuer = as_licence.and_then(LicenceKind::country).or(issuer);
            recorded.is_some_and(|recorded| {
                normalise_number(&recorded.number) == normalise_number(number)
                    && !licence::are_different(kind.as_deref(), recorded.kind.as_deref())
                    && issuer
                        .zip(recorded.country.as_deref())
                        .is_none_or(|(one, other)| country::may_be_one_issuer(one, other))
            })
        };
        let of_plate =
            |queried: &str| crossing.plate.as_deref().is_some_and(|recorded| is_same_plate(queried, recorded));
        let of_person = |(name, birth_date): &(String, BirthDate)| {
            let way = Way::person(name, *birth_date);
            let recorded = crossing.name.as_deref().zip(crossing.birth_date);
            way.is_some() && way == recorded.and_then(|(name, date)| Way::person(name, date))
        };
        document.as_deref().is_none_or(of_document)
            && plate.as_deref().is_none_or(of_plate)
            && person.as_ref().is_none_or(of_person)
            && port.as_ref().is_none_or(|port| *port == crossing.port)
            && encounter.is_none_or(|encounter| encounter == crossing.encounter)
    }
}

#[cfg(test)]
#[path = "crossing_test.rs"]
mod tests;
