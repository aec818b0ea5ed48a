//! Names, countries, documents, plates and registrations, as every kind of record holds them.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;

use crate::base::error::Invalid;
use crate::base::text::text;
use crate::identity::number::{Number, NumberKind, normalise_number};
use crate::identity::ssn::{self, Ssn};
use crate::identity::{number_readings, wallet};

crate::coded! {
    /// How a name relates to its subject.
    pub enum NameKind {
        1 "primary" => Primary,
        2 "alias" => Alias,
        3 "weak-alias" => WeakAlias,
        4 "former" => Former,
    }
}

crate::coded! {
    /// What ties a subject to a country.
    pub enum CountryRole {
        1 "nationality" => Nationality,
        2 "citizenship" => Citizenship,
        3 "residence" => Residence,
        4 "birth" => Birth,
        5 "address" => Address,
        6 "flag" => Flag,
    }
}

crate::coded! {
    /// Kinds of identity documents.
    pub enum DocumentKind {
        1 "passport" => Passport,
        2 "national-id" => NationalId,
        3 "driver-licence" => DriverLicence,
        4 "tax-id" => TaxId,
        5 "visa" => Visa,
        6 "residence-permit" => ResidencePermit,
        7 "seafarer-id" => SeafarerId,
        8 "company-registration" => CompanyRegistration,
        9 "other" => Other,
        10 "social-security" => SocialSecurity,
        /// The number that immigration authorities assign to a person.
        11 "alien-number" => AlienNumber,
        12 "fbi-number" => FbiNumber,
        /// A National Crime Information Center record number.
        13 "ncic-number" => NcicNumber,
        /// A number in a state's fingerprint files.
        14 "state-id" => StateId,
        15 "importer-number" => ImporterNumber,
        16 "duns" => Duns,
        17 "lei" => Lei,
    }
}

crate::coded! {
    /// The status that an issuer reports for a document that must not be used.
    pub enum DocumentState {
        1 "lost" => Lost,
        2 "stolen" => Stolen,
        3 "revoked" => Revoked,
        4 "invalid" => Invalid,
    }
}

crate::coded! {
    /// Kinds of registrations of conveyances.
    pub enum RegistrationKind {
        1 "vin" => Vin,
        2 "imo" => Imo,
        3 "mmsi" => Mmsi,
        4 "call-sign" => CallSign,
        5 "tail-number" => TailNumber,
        6 "serial-number" => SerialNumber,
        7 "hull-number" => HullNumber,
        8 "mode-s" => ModeS,
        /// A vessel's number in its flag state's register.
        9 "official-number" => OfficialNumber,
        10 "rfid-tag" => RfidTag,
        11 "container-number" => ContainerNumber,
        12 "bill-of-lading" => BillOfLading,
    }
}

crate::coded! {
    /// Sex as on a travel document.
    pub enum Sex {
        1 "female" => Female,
        2 "male" => Male,
        3 "unspecified" => Unspecified,
    }
}

/// A name. `full` is the form to read aloud (given name first where the source separates them).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Name {
    pub kind: NameKind,
    /// The whole name, as one text.
    pub full: String,
    /// The family name where the source states it.
    pub family: Option<String>,
    /// The given names where the source states them.
    pub given: Option<String>,
    /// The name in its original script where the source gives it.
    pub original: Option<String>,
}

/// A country by ISO 3166-1 alpha-3 code, or as the source wrote it when no table knows it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Country {
    pub role: CountryRole,
    pub code: String,
}

/// An identity document.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    pub kind: DocumentKind,
    pub number: String,
    /// ISO 3166-1 alpha-3 of the issuing country where known.
    pub country: Option<String>,
    /// The status reported by the issuer.
    pub state: Option<DocumentState>,
}

impl fmt::Debug for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, country, state, .. } = self;
        f.debug_struct("Document")
            .field("kind", kind)
            .field("number", &self.shown())
            .field("country", country)
            .field("state", state)
            .finish()
    }
}

impl Document {
    /// The number for display. An SSN, recognised by kind or by format, is masked to its last four digits.
    pub fn shown(&self) -> Cow<'_, str> {
        match self.kind {
            DocumentKind::SocialSecurity => Cow::Owned(ssn::shown(&self.number)),
            _ if Ssn::read_grouped(&self.number).is_some() => Cow::Owned(ssn::guarded(&self.number)),
            _ => Cow::Borrowed(&self.number),
        }
    }

    /// Its number, ready to be compared.
    pub fn comparable(&self) -> Number {
        Number::new(NumberKind::Document, &self.number)
    }

    /// That number, and the others that it may stand for.
    pub fn readings(&self) -> impl Iterator<Item = Number> + use<> {
        let others = number_readings::of_document(&self.number).into_iter();
        std::iter::once(self.comparable()).chain(others.map(|text| Number::new(NumberKind::Document, &text)))
    }
}

/// A vehicle's plate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plate {
    pub number: String,
    /// State or country that issued it, where known.
    pub jurisdiction: Option<String>,
}

impl Plate {
    /// Its number, ready to be compared.
    pub fn comparable(&self) -> Number {
        Number::plate(&self.number, self.jurisdiction.as_deref())
    }

    /// That number, and the others that it may stand for.
    pub fn readings(&self) -> impl Iterator<Item = Number> + use<> {
        let other =
            number_readings::of_mark(&self.number).map(|text| Number::plate(&text, self.jurisdiction.as_deref()));
        std::iter::once(self.comparable()).chain(other)
    }
}

/// A registration of a vehicle, vessel or aircraft.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    pub kind: RegistrationKind,
    pub number: String,
}

impl Registration {
    /// Its number, ready to be compared.
    pub fn comparable(&self) -> Number {
        Number::new(NumberKind::Registration, &self.number)
    }

    /// That number, and the others that it may stand for.
    pub fn readings(&self) -> impl Iterator<Item = Number> + use<> {
        let other = number_readings::of_mark(&self.number).map(|text| Number::new(NumberKind::Registration, &text));
        std::iter::once(self.comparable()).chain(other)
    }
}

/// Checks that a number is valid text with at least one letter or digit.
pub fn number(field: &str, value: &str) -> Result<(), Invalid> {
    text(field, value, wallet::chars_max(value), true)?;
    if normalise_number(value).is_empty() {
        return Err(Invalid::new(field, "holds no letter or digit".into()));
    }
    Ok(())
}

/// Checks that a name has a letter or digit in any script. Combining marks, apostrophe-like letters and lengthening
/// marks do not count, although Unicode classes them as letters.
pub fn name_letters(field: &str, value: &str) -> Result<(), Invalid> {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    let letter = |c: char| {
        c.is_alphanumeric()
            && !is_combining_mark(c)
            && !matches!(c, '\u{2b0}'..='\u{2ff}' | '\u{640}' | '\u{6e5}' | '\u{6e6}')
    };
    if (value.is_ascii() && value.chars().any(letter)) || value.nfkc().any(letter) {
        return Ok(());
    }
    Err(Invalid::new(field, "holds no letter or digit".into()))
}

/// Whether a name consists only of single letters. One character of a syllabic or logographic script counts as a word.
pub fn is_initials(name: &str) -> bool {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    let name: Cow<'_, str> =
        if name.is_ascii() { name.into() } else { name.nfkc().filter(|c| !is_combining_mark(*c)).collect() };
    // Latin, Greek, Cyrillic, Armenian, Hebrew, Arabic, Syriac, Georgian, and the Latin and Greek extension blocks.
    let is_letter = |c: char| matches!(c, '\0'..='\u{74f}' | '\u{10a0}'..='\u{10ff}' | '\u{1c80}'..='\u{1fff}');
    let mut words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.all(|word| word.chars().count() == 1 && word.chars().all(is_letter))
}

/// The maximum number of words used from a name. Further words do not help to distinguish people.
const WORDS_MAX: usize = 16;

/// The words of a name, folded and sorted; `None` if it has no letter or digit. Stored tokens depend on this form.
pub fn sorted_words(name: &str) -> Option<String> {
    let folded: String =
        if name.is_ascii() { name.to_ascii_lowercase() } else { name.nfkc().flat_map(char::to_lowercase).collect() };
    let mut words: Vec<&str> =
        folded.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).take(WORDS_MAX).collect();
    words.sort_unstable();
    words.dedup();
    (!words.is_empty()).then(|| words.join(" "))
}
