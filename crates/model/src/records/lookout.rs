//! The content of a lookout: its subject, the subject's identifiers, and the action for the officer (F45-F48). This is
//! the encrypted body, which `apply` cannot read.

use serde::{Deserialize, Serialize};

use crate::base::codec::{self, CodecError, Stored};
use crate::base::date::BirthDate;
use crate::base::error::{Invalid, Warning};
use crate::base::limits::*;
pub use crate::base::text::{bounded, text, texts};
use crate::compat::lookout_v1::{LookoutV1, LookoutV2};
use crate::identity::birth_date;
pub use crate::identity::fields::{
    Country, CountryRole, Document, DocumentKind, DocumentState, Name, NameKind, Plate, Registration, RegistrationKind,
    Sex, is_initials, name_letters, number,
};
use crate::identity::identifiers::Identifiers;
use crate::identity::number::NumberKey;
use crate::records::justification::Justification;
use crate::records::life::Wishes;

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
    /// Whether the creator is notified when another user's query matches it (F46).
    pub notify_on_query: bool,
    /// Whether the creator is notified when it matches at a lane.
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
    /// An empty lookout for a kind of subject.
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

    /// Checks every field against its limits, and that there is at least one searchable identifier.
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

    /// Refuses fields that do not help to identify a subject of this kind (F47). Applies only to manual entries; source
    /// lists are accepted as published.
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

    /// The creator's notification preferences.
    pub fn wishes(&self) -> Wishes {
        Wishes { queries: self.notify_on_query, encounters: self.notify_on_encounter }
    }

    /// Warnings about numbers and dates that look wrong but are accepted.
    pub fn warnings(&self) -> Vec<Warning> {
        self.identifiers().warnings().into_iter().chain(birth_date::warnings(&self.birth_dates)).collect()
    }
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
    fn limit_errors_name_the_field() {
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
        let error = person("★★★").validate().expect_err("only symbols");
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

    /// T27: no printed form of a lookout contains an SSN.
    #[test]
    fn t27_an_ssn_is_neither_printed_nor_used_as_a_name() {
        let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "r");
        let (number, country, state) = ("123-45-6789".to_string(), None, None);
        lookout.documents.push(Document { kind: DocumentKind::SocialSecurity, number, country, state });
        lookout.validate().expect("a valid SSN");
        let printed = format!("{lookout:?} {} {}", lookout.display_name(), lookout.documents[0].shown());
        assert!(!printed.contains("123") && !printed.contains("45-") && printed.contains("***-**-6789"), "{printed}");
        lookout.documents[0].number = "***-**-6789".into();
        assert!(lookout.validate().expect_err("is masked").to_string().contains("documents[0].number: is masked"));
    }

    #[test]
    fn codes_round_trip_through_text() {
        for action in Action::ALL {
            assert_eq!(Action::from_code(action.code()), Some(*action));
            assert_eq!(Action::from_number(action.number()), Some(*action));
        }
        assert_eq!(Action::from_code("Armed_And_Dangerous"), Some(Action::ArmedAndDangerous));
    }
}
