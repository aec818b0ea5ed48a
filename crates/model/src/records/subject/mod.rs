//! Subject records: data about a person, business, vehicle, vessel or aircraft, with violations and officers'
//! narratives (F6, F7). This is the encrypted body, which `apply` cannot read.

mod address;
mod aircraft;
mod business;
mod cargo;
pub mod codes;
mod conduct;
mod discrepancy;
mod person;
mod today;
mod vehicle;
mod vessel;

pub use address::Address;
pub use aircraft::Aircraft;
pub use business::Business;
pub use cargo::Cargo;
pub use conduct::{Narrative, Violation, check_narratives};
pub use discrepancy::Discrepancy;
pub use person::{Caution, DriverLicence, Person};
pub use vehicle::Vehicle;
pub use vessel::Vessel;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::error::{Invalid, Warning};
use crate::base::limits::{
    IDENTIFIERS_MAX, NAME_CHARS_MAX, NARRATED_CHARS_MAX, NARRATIVES_MAX, NUMBER_CHARS_MAX, REMARKS_CHARS_MAX,
    VIOLATIONS_MAX,
};
use crate::base::text::{bounded, text, texts};
use crate::base::time::UnixMillis;
use crate::identity::country;
use crate::identity::fields::{
    Country, CountryRole, Document, DocumentKind, Name, Plate, Registration, RegistrationKind,
};
use crate::identity::identifiers::Identifiers;
use crate::identity::number::NumberKey;
use crate::records::lookout::SubjectKind;
use today::Today;

crate::numbered! {
    /// The fields specific to each class of subject. The numbers are those of [`SubjectKind`].
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Details {
        1 => Person(Person),
        2 => Business(Business),
        3 => Vehicle(Vehicle),
        4 => Vessel(Vessel),
        5 => Aircraft(Aircraft),
        6 => Cargo(Cargo),
    }
}

/// The content of a subject record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectRecord {
    pub names: Vec<Name>,
    pub countries: Vec<Country>,
    pub documents: Vec<Document>,
    pub plates: Vec<Plate>,
    pub registrations: Vec<Registration>,
    pub licences: Vec<DriverLicence>,
    pub addresses: Vec<Address>,
    pub phones: Vec<String>,
    pub emails: Vec<String>,
    pub details: Details,
    pub violations: Vec<Violation>,
    pub narratives: Vec<Narrative>,
    pub remarks: Option<String>,
}

impl Stored for SubjectRecord {
    const TAG: u16 = 140;
    const VERSION: u8 = 1;
}

impl Details {
    /// The class of the subject.
    pub fn subject(&self) -> SubjectKind {
        match self {
            Self::Person(_) => SubjectKind::Person,
            Self::Business(_) => SubjectKind::Business,
            Self::Vehicle(_) => SubjectKind::Vehicle,
            Self::Vessel(_) => SubjectKind::Vessel,
            Self::Aircraft(_) => SubjectKind::Aircraft,
            Self::Cargo(_) => SubjectKind::Cargo,
        }
    }

    fn validate(&self, today: Today) -> Result<(), Invalid> {
        let checked = match self {
            Self::Person(person) => person.validate(today),
            Self::Business(business) => business.validate(),
            Self::Vehicle(vehicle) => vehicle.validate(today),
            Self::Vessel(vessel) => vessel.validate(),
            Self::Aircraft(aircraft) => aircraft.validate(),
            Self::Cargo(cargo) => cargo.validate(),
        };
        checked.map_err(|error| error.within(self.subject().code()))
    }
}

impl SubjectRecord {
    /// An empty subject record.
    pub fn new(details: Details) -> Self {
        Self {
            names: Vec::new(),
            countries: Vec::new(),
            documents: Vec::new(),
            plates: Vec::new(),
            registrations: Vec::new(),
            licences: Vec::new(),
            addresses: Vec::new(),
            phones: Vec::new(),
            emails: Vec::new(),
            details,
            violations: Vec::new(),
            narratives: Vec::new(),
            remarks: None,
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

    /// The record's number keys, sorted and deduplicated.
    pub fn number_keys(&self) -> Vec<NumberKey> {
        let mut keys = self.identifiers().number_keys();
        keys.extend(self.licences.iter().flat_map(|licence| licence.comparable().keys()));
        keys.sort();
        keys.dedup();
        keys
    }

    /// Warnings about numbers that look wrong but are accepted.
    pub fn warnings(&self) -> Vec<Warning> {
        self.identifiers().warnings()
    }

    /// Checks every field against its limits, its code list, the subject's class and the current time.
    pub fn validate(&self, now: UnixMillis) -> Result<(), Invalid> {
        let today = Today::at(now);
        self.identifiers().validate()?;
        if !self.identifiers().can_be_found() {
            return Err(Invalid::new("names", "a subject record needs a name, document, plate or registration".into()));
        }
        self.check_fit()?;
        self.check_countries()?;
        bounded("licences", self.licences.len(), IDENTIFIERS_MAX)?;
        each("licences", &self.licences, DriverLicence::validate)?;
        bounded("addresses", self.addresses.len(), IDENTIFIERS_MAX)?;
        each("addresses", &self.addresses, Address::validate)?;
        texts("phones", &self.phones, NUMBER_CHARS_MAX)?;
        texts("emails", &self.emails, NAME_CHARS_MAX)?;
        self.details.validate(today)?;
        bounded("violations", self.violations.len(), VIOLATIONS_MAX)?;
        each("violations", &self.violations, |violation| violation.validate(today))?;
        bounded("narratives", self.narratives.len(), NARRATIVES_MAX)?;
        each("narratives", &self.narratives, |narrative| narrative.validate(today))?;
        let narrative_chars = self.narratives.iter().map(|narrative| narrative.text.chars().count());
        let chars: usize = self.violations.iter().map(Violation::chars).chain(narrative_chars).sum();
        if chars > NARRATED_CHARS_MAX {
            let most = NARRATED_CHARS_MAX;
            let reason = format!(
                "have {chars} characters with the violations, at most {most} are allowed: begin another record"
            );
            return Err(Invalid::new("narratives", reason));
        }
        self.remarks.as_ref().map_or(Ok(()), |remarks| text("remarks", remarks, REMARKS_CHARS_MAX, false))
    }

    /// Refuses fields that do not apply to this class of subject.
    fn check_fit(&self) -> Result<(), Invalid> {
        let subject = self.details.subject();
        let misfit =
            |field: String| Err(Invalid::new(field, format!("is not allowed for a subject of class {subject}")));
        let person = subject == SubjectKind::Person;
        let people = person || subject == SubjectKind::Business;
        for (field, is_empty, is_allowed) in [
            ("documents", self.documents.is_empty(), people),
            ("plates", self.plates.is_empty(), people || subject == SubjectKind::Vehicle),
            ("licences", self.licences.is_empty(), person),
            ("addresses", self.addresses.is_empty(), people),
            ("phones", self.phones.is_empty(), people),
            ("emails", self.emails.is_empty(), people),
        ] {
            if !is_empty && !is_allowed {
                return misfit(field.to_string());
            }
        }
        if let Some(at) =
            self.registrations.iter().position(|registration| !may_have_registration(subject, registration.kind))
        {
            return misfit(format!("registrations[{at}].kind"));
        }
        if let Some(at) = self.countries.iter().position(|country| !may_have_country_role(subject, country.role)) {
            return misfit(format!("countries[{at}].role"));
        }
        match self.documents.iter().position(|document| document.kind == DocumentKind::DriverLicence) {
            Some(at) => {
                let reason = "belongs under licences, with its state and expiry".to_string();
                Err(Invalid::new(format!("documents[{at}].kind"), reason))
            }
            None => Ok(()),
        }
    }

    /// Manual entries must use known country codes. Lists need not.
    fn check_countries(&self) -> Result<(), Invalid> {
        for (at, country) in self.countries.iter().enumerate() {
            check_country(&format!("countries[{at}].code"), &country.code)?;
        }
        for (at, document) in self.documents.iter().enumerate() {
            if let Some(code) = &document.country {
                check_country(&format!("documents[{at}].country"), code)?;
            }
        }
        Ok(())
    }
}

/// Whether this class of subject can have this kind of registration. People can have those of their conveyances.
fn may_have_registration(subject: SubjectKind, kind: RegistrationKind) -> bool {
    use RegistrationKind as R;
    match subject {
        SubjectKind::Person | SubjectKind::Business => true,
        SubjectKind::Vehicle => matches!(kind, R::Vin | R::SerialNumber | R::RfidTag),
        SubjectKind::Vessel => matches!(
            kind,
            R::Imo | R::Mmsi | R::CallSign | R::HullNumber | R::SerialNumber | R::OfficialNumber | R::RfidTag
        ),
        SubjectKind::Cargo => matches!(kind, R::ContainerNumber | R::BillOfLading | R::SerialNumber | R::RfidTag),
        SubjectKind::Aircraft => matches!(kind, R::TailNumber | R::ModeS | R::CallSign | R::SerialNumber | R::RfidTag),
    }
}

/// Whether this class of subject can have this country role.
fn may_have_country_role(subject: SubjectKind, role: CountryRole) -> bool {
    match role {
        CountryRole::Birth | CountryRole::Citizenship => subject == SubjectKind::Person,
        CountryRole::Flag => matches!(subject, SubjectKind::Vessel | SubjectKind::Aircraft),
        CountryRole::Nationality | CountryRole::Residence | CountryRole::Address => true,
    }
}

/// Checks each entry of a list, adding its index to the field path.
fn each<T>(field: &str, entries: &[T], check: impl Fn(&T) -> Result<(), Invalid>) -> Result<(), Invalid> {
    let mut entries = entries.iter().enumerate();
    entries.try_for_each(|(at, entry)| check(entry).map_err(|error| error.within(&format!("{field}[{at}]"))))
}

/// Checks optional single-line texts.
fn check_lines(fields: &[(&str, &Option<String>)]) -> Result<(), Invalid> {
    for (field, value) in fields {
        if let Some(value) = value {
            text(field, value, NAME_CHARS_MAX, true)?;
        }
    }
    Ok(())
}

fn check_country(field: &str, code: &str) -> Result<(), Invalid> {
    match country::name_of(code) {
        Some(_) => Ok(()),
        None => Err(Invalid::new(field, "is not a known country; use its ISO 3166-1 alpha-3 code".into())),
    }
}

#[cfg(test)]
#[path = "subject_test.rs"]
mod tests;
