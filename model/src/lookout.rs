//! The content of a lookout: who or what is looked for, under which identifiers, and what the officer does (FEATURES.md
//! 2.1, 2.2; F45-F48). This is what gets sealed; nothing of it is readable to `apply`.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::codec::{self, CodecError, Stored};
use crate::date::BirthDate;
use crate::error::{Invalid, Warning};
use crate::identifiers::Identifiers;
use crate::justification::Justification;
use crate::life::Wishes;
use crate::limits::*;
use crate::lookout_v1::{LookoutV1, LookoutV2};
use crate::number::{Number, NumberKey, NumberKind, normalise_number};
use crate::ssn::{self, Ssn};

crate::coded! {
    /// What a record is about (F6).
    pub enum SubjectKind {
        1 "person" => Person,
        2 "business" => Business,
        3 "vehicle" => Vehicle,
        4 "vessel" => Vessel,
        5 "aircraft" => Aircraft,
        6 "cargo" => Cargo,
    }
}

crate::coded! {
    /// What the officer does on a match (F48).
    pub enum Action {
        1 "refer" => Refer,
        2 "armed-and-dangerous" => ArmedAndDangerous,
        3 "verify-visa" => VerifyVisa,
        4 "information-only" => InformationOnly,
        5 "refer-to-customs" => ReferToCustoms,
        6 "refer-to-immigration" => ReferToImmigration,
        7 "refer-to-agriculture" => ReferToAgriculture,
    }
}

crate::coded! {
    /// How far a name is the subject's own.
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
        /// The number under which immigration knows somebody.
        11 "alien-number" => AlienNumber,
        12 "fbi-number" => FbiNumber,
        /// Of a record of the National Crime Information Center.
        13 "ncic-number" => NcicNumber,
        /// Of the fingerprint files of a state.
        14 "state-id" => StateId,
        15 "importer-number" => ImporterNumber,
        16 "duns" => Duns,
        17 "lei" => Lei,
    }
}

crate::coded! {
    /// What its issuer reports of a document that must not be used.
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
        /// Of a vessel, in the register of its flag.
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
    /// What is reported of it.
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

/// A vehicle's plate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plate {
    pub number: String,
    /// State or country that issued it, where known.
    pub jurisdiction: Option<String>,
}

/// A registration of a vehicle, vessel or aircraft.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    pub kind: RegistrationKind,
    pub number: String,
}

/// The content of a lookout.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lookout {
    pub subject: SubjectKind,
    pub names: Vec<Name>,
    pub sex: Option<Sex>,
    pub birth_dates: Vec<BirthDate>,
    pub birth_places: Vec<String>,
    pub countries: Vec<Country>,
    pub documents: Vec<Document>,
    pub plates: Vec<Plate>,
    pub registrations: Vec<Registration>,
    pub action: Action,
    /// Why the subject is looked for.
    pub reason: String,
    /// Programmes of the source list, as codes.
    pub programs: Vec<String>,
    pub remarks: Option<String>,
    /// Whether who created it is told when another's question meets it (F46).
    pub notify_on_query: bool,
    /// The same when it comes up at a lane.
    pub notify_on_encounter: bool,
    pub justification: Justification,
}

impl Stored for Lookout {
    const TAG: u16 = 1;
    const VERSION: u8 = 3;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        match version {
            1 => Some(codec::payload::<LookoutV1>(payload).map(Self::from)),
            2 => Some(codec::payload::<LookoutV2>(payload).map(Self::from)),
            _ => None,
        }
    }
}

impl Lookout {
    /// An empty lookout about a kind of subject, to be filled.
    pub fn new(subject: SubjectKind, action: Action, reason: impl Into<String>) -> Self {
        Self {
            subject,
            names: Vec::new(),
            sex: None,
            birth_dates: Vec::new(),
            birth_places: Vec::new(),
            countries: Vec::new(),
            documents: Vec::new(),
            plates: Vec::new(),
            registrations: Vec::new(),
            action,
            reason: reason.into(),
            programs: Vec::new(),
            remarks: None,
            notify_on_query: false,
            notify_on_encounter: false,
            justification: Justification::default(),
        }
    }

    /// What identifies the subject.
    pub fn identifiers(&self) -> Identifiers<'_> {
        Identifiers {
            names: &self.names,
            countries: &self.countries,
            documents: &self.documents,
            plates: &self.plates,
            registrations: &self.registrations,
        }
    }

    /// The name to show.
    pub fn display_name(&self) -> &str {
        self.identifiers().display_name()
    }

    /// Checks every field against its bounds; at least one identifier that can be searched must stand.
    pub fn validate(&self) -> Result<(), Invalid> {
        self.identifiers().validate()?;
        bounded("birth_dates", self.birth_dates.len(), IDENTIFIERS_MAX)?;
        texts("birth_places", &self.birth_places, NAME_CHARS_MAX)?;
        texts("programs", &self.programs, NUMBER_CHARS_MAX)?;
        text("reason", &self.reason, REASON_CHARS_MAX, true)?;
        if let Some(remarks) = &self.remarks {
            text("remarks", remarks, REMARKS_CHARS_MAX, false)?;
        }
        if !self.identifiers().can_be_found() {
            return Err(Invalid::new("names", "a lookout needs a name, document, plate or registration".into()));
        }
        self.justification.validate().map_err(|error| error.within("justification"))
    }

    /// Refuses what does not help to know a subject of this kind (F47). Asked of what people write; a source list is
    /// taken as it is published.
    pub fn check_no_surplus(&self) -> Result<(), Invalid> {
        let person = self.subject == SubjectKind::Person;
        let bears_documents = person || self.subject == SubjectKind::Business;
        let surplus = [
            ("sex", self.sex.is_some() && !person),
            ("birth_dates", !self.birth_dates.is_empty() && !person),
            ("birth_places", !self.birth_places.is_empty() && !person),
            ("documents", !self.documents.is_empty() && !bears_documents),
        ];
        let Some((field, _)) = surplus.into_iter().find(|(_, is_surplus)| *is_surplus) else { return Ok(()) };
        let subject = self.subject;
        let reason =
            format!("does not identify a {subject}: omit it, or create a lookout for the person and link the two");
        Err(Invalid::new(field, reason))
    }

    /// The keys by which this lookout is found by a number.
    pub fn number_keys(&self) -> Vec<NumberKey> {
        self.identifiers().number_keys()
    }

    /// Of which questions whoever created it wishes to hear.
    pub fn wishes(&self) -> Wishes {
        Wishes { queries: self.notify_on_query, encounters: self.notify_on_encounter }
    }

    /// What looks wrong in the numbers and is taken all the same.
    pub fn warnings(&self) -> Vec<Warning> {
        self.identifiers().warnings()
    }
}

impl Document {
    /// Its number as it is shown: of social security, by its kind or by how it is written, the last four digits.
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
}

impl Plate {
    /// Its number, ready to be compared.
    pub fn comparable(&self) -> Number {
        Number::plate(&self.number, self.jurisdiction.as_deref())
    }
}

impl Registration {
    /// Its number, ready to be compared.
    pub fn comparable(&self) -> Number {
        Number::new(NumberKind::Registration, &self.number)
    }
}

/// Checks how many entries a list has.
pub fn bounded(field: &str, count: usize, max: usize) -> Result<(), Invalid> {
    if count > max {
        return Err(Invalid::new(field, format!("has {count} entries, at most {max} are allowed")));
    }
    Ok(())
}

/// Checks a list of texts of one line each.
pub fn texts(field: &str, values: &[String], max: usize) -> Result<(), Invalid> {
    bounded(field, values.len(), IDENTIFIERS_MAX)?;
    let mut each = values.iter().enumerate();
    each.try_for_each(|(at, value)| text(&format!("{field}[{at}]"), value, max, true))
}

/// Checks a text: not empty, not too long, and of control characters only line breaks where `one_line` is false.
pub fn text(field: &str, value: &str, max: usize, one_line: bool) -> Result<(), Invalid> {
    if value.trim().is_empty() {
        return Err(Invalid::new(field, "is empty".into()));
    }
    let count = value.chars().count();
    if count > max {
        return Err(Invalid::new(field, format!("has {count} characters, at most {max} are allowed")));
    }
    match value.chars().find(|c| c.is_control() && (one_line || !matches!(c, '\n' | '\t'))) {
        Some(c) => Err(Invalid::new(field, format!("holds the control character U+{:04X}", c as u32))),
        None => Ok(()),
    }
}

/// Checks a number: a text that is more than signs.
pub fn number(field: &str, value: &str) -> Result<(), Invalid> {
    text(field, value, NUMBER_CHARS_MAX, true)?;
    if normalise_number(value).is_empty() {
        return Err(Invalid::new(field, "holds no letter or digit".into()));
    }
    Ok(())
}

/// Checks that a name has a letter or digit of any script. Marks and what stands for an apostrophe or lengthens a word are
/// letters to Unicode and nothing to a name.
pub fn name_letters(field: &str, value: &str) -> Result<(), Invalid> {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    let letter = |c: char| {
        c.is_alphanumeric()
            && !is_combining_mark(c)
            && !matches!(c, '\u{2b0}'..='\u{2ff}' | '\u{640}' | '\u{6e5}' | '\u{6e6}')
    };
    if value.nfkc().any(letter) {
        return Ok(());
    }
    Err(Invalid::new(field, "holds no letter or digit".into()))
}

/// Whether a name is of single letters alone. One sign of a script that writes syllables or words is a word.
pub fn is_initials(name: &str) -> bool {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    let name: String = name.nfkc().filter(|c| !is_combining_mark(*c)).collect();
    // Latin, Greek, Cyrillic, Armenian, Hebrew, Arabic and Syriac, Georgian, and what else there is of Latin and Greek.
    let is_letter = |c: char| matches!(c, '\0'..='\u{74f}' | '\u{10a0}'..='\u{10ff}' | '\u{1c80}'..='\u{1fff}');
    let mut words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.all(|word| word.chars().count() == 1 && word.chars().all(is_letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn person(name: &str) -> Lookout {
        let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
        let full = name.to_string();
        lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
        lookout
    }

    #[test]
    fn bounds_are_named_with_the_field() {
        let error = person(&"x".repeat(100_000)).validate().expect_err("too long");
        assert_eq!(error.to_string(), "names[0].full: has 100000 characters, at most 512 are allowed");
        let error = person("a\u{1}b").validate().expect_err("control character");
        assert_eq!(error.to_string(), "names[0].full: holds the control character U+0001");
        let error = Lookout::new(SubjectKind::Person, Action::Refer, "r").validate().expect_err("nothing to find");
        assert_eq!(error.field, "names");
        assert!(person("Иван").validate().is_ok());
    }

    #[test]
    fn a_name_without_letters_or_with_too_many_words_is_refused() {
        let error = person("★★★").validate().expect_err("signs");
        assert_eq!(error.to_string(), "names[0].full: holds no letter or digit");
        let mut many = person("a");
        many.names = vec![many.names[0].clone(); 128];
        for name in &mut many.names {
            name.full = "ab cd ef gh".into();
            name.original = Some("аб цд".into());
            name.family = Some("gh ij".into());
        }
        assert!(many.validate().is_ok());
        many.names[0].original = Some("аб-цд еф".into());
        let error = many.validate().expect_err("a word too many");
        assert_eq!(error.to_string(), "names: have 1025 words together, at most 1024 are allowed");
    }

    /// T27: whatever prints a lookout prints no number of social security.
    #[test]
    fn t27_a_number_of_social_security_is_neither_printed_nor_a_name() {
        let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "r");
        let (number, country, state) = ("123-45-6789".to_string(), None, None);
        lookout.documents.push(Document { kind: DocumentKind::SocialSecurity, number, country, state });
        lookout.validate().expect("is one");
        let printed = format!("{lookout:?} {} {}", lookout.display_name(), lookout.documents[0].shown());
        assert!(!printed.contains("123") && !printed.contains("45-") && printed.contains("***-**-6789"), "{printed}");
        lookout.documents[0].number = "***-**-6789".into();
        assert!(lookout.validate().expect_err("is masked").to_string().contains("documents[0].number: is masked"));
    }

    #[test]
    fn codes_read_as_they_print() {
        for action in Action::ALL {
            assert_eq!(Action::from_code(action.code()), Some(*action));
            assert_eq!(Action::from_number(action.number()), Some(*action));
        }
        assert_eq!(Action::from_code("Armed_And_Dangerous"), Some(Action::ArmedAndDangerous));
    }
}
