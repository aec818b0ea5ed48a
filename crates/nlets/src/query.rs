//! What can be asked about a subject, and how it is written.

use crate::error::{Error, invalid};
use crate::message::{Header, element, wrap};
use crate::sender::{ALL_STATES, Sender};
use crate::text::words;

/// The states, the capital district and the territories, by their postal codes.
const STATES: &str = "AK AL AR AZ CA CO CT DC DE FL GA GU HI IA ID IL IN KS KY LA MA MD ME MI MN MO MS MT NC ND NE NH NJ \
                      NM NV NY OH OK OR PA PR RI SC SD TN TX UT VA VI VT WA WI WV WY";
const INTERPOL: &str = "IP";
const NAME_WORDS_MAX: usize = 6;

/// One reading of a traveller or vehicle. Empty fields are unknown.
#[derive(Debug, Clone, Default)]
pub struct Subject {
    /// In Latin letters without accents: `GIVEN SURNAME` or `SURNAME, GIVEN`.
    pub name: String,
    /// It is sent only if it is a whole date, `YYYY-MM-DD`.
    pub birth_date: String,
    /// A driver's licence: its issuer, such as `US-VA`, and its number.
    pub licence: Option<(String, String)>,
    /// `STATE NUMBER`, or the number alone.
    pub plate: String,
    pub vin: String,
}

/// What a message searches by.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Term {
    Person {
        name: String,
        born: String,
    },
    Licence(String),
    Plate(String),
    Vin(String),
    /// A state's number for a criminal history.
    StateId(String),
}

/// A message key, a destination and a term.
pub(crate) type Question = (&'static str, String, Term);

/// One message.
#[derive(Debug, Clone)]
pub struct Query {
    pub(crate) header: Header,
    pub(crate) subject: usize,
    /// The fields that a reply may repeat, each as its code and the words of its value.
    pub(crate) echoes: Vec<Vec<String>>,
    pub(crate) xml: String,
}

impl Query {
    pub fn key(&self) -> &str {
        &self.header.key
    }

    pub fn xml(&self) -> &str {
        &self.xml
    }
}

impl Term {
    pub fn xml(&self) -> String {
        let id = |path: &str, value| element(&format!("{path}/nc:IdentificationID"), value);
        match self {
            Self::Person { name, born } => {
                let born = element("nc:PersonBirthDate/nc:Date", born);
                wrap("n2:Person", &(born + &element("nc:PersonName/nc:PersonFullName", name)))
            }
            Self::Licence(it) => {
                id("n2:Person/j:PersonAugmentation/nc:DriverLicense/nc:DriverLicenseIdentification", it)
            }
            Self::Plate(it) => id("nc:Vehicle/nc:ConveyanceRegistrationPlateIdentification", it),
            Self::Vin(it) => id("nc:Vehicle/nc:VehicleIdentification", it),
            Self::StateId(it) => id("n2:Person/j:PersonAugmentation/j:PersonStateFingerprintIdentification", it),
        }
    }

    pub fn echoes(&self, destination: &str) -> Vec<Vec<String>> {
        let fields = match self {
            Self::Person { name, born } => {
                vec![format!("NAM {name}"), format!("DOB {born}"), format!("DOB {}", born.replace('-', ""))]
            }
            Self::Licence(it) => vec![format!("OLN {it}"), format!("OLS {destination}")],
            Self::Plate(it) => vec![format!("LIC {it}"), format!("LIS {destination}")],
            Self::Vin(it) => vec![format!("VIN {it}")],
            Self::StateId(it) => vec![format!("SID {it}")],
        };
        fields.iter().map(|it| words(it)).filter(|it| it.len() > 1).collect()
    }
}

/// The destination of a state. Nebraska's is not its postal code.
fn destination(state: &str) -> Option<String> {
    STATES.split(' ').any(|it| it == state).then(|| state.replace("NE", "NB"))
}

fn number(field: &'static str, text: &str, lengths: std::ops::RangeInclusive<usize>) -> Result<String, Error> {
    let number = words(text).concat();
    let fits = number.is_ascii() && lengths.contains(&number.len());
    fits.then_some(number).ok_or(invalid(field, "does not have a form that Nlets takes"))
}

impl Subject {
    /// The name as `SURNAME,GIVEN`. Without a comma the surname may start at any word, so each reading is given.
    pub(crate) fn persons(&self) -> Result<Vec<Term>, Error> {
        let name = self.name.to_uppercase();
        let parts = Vec::from_iter(name.split([' ', ',']).filter(|it| !it.is_empty()));
        if !name.is_ascii() || parts.is_empty() || parts.len() > NAME_WORDS_MAX {
            return Err(invalid("the name", "must have one to six words in Latin letters"));
        }
        let names = match name.split_once(',') {
            Some((surname, given)) => vec![format!("{},{}", surname.trim(), given.trim())],
            None if parts.len() == 1 => vec![parts.concat()],
            None => (1..parts.len()).rev().map(|at| [parts[at..].join(" "), parts[..at].join(" ")].join(",")).collect(),
        };
        let date = Vec::from_iter(self.birth_date.split('-'));
        let is_whole = date.iter().map(|it| it.len()).eq([4, 2, 2])
            && date.iter().all(|it| it.parse::<u16>().is_ok_and(|it| it > 0));
        let born = if is_whole { self.birth_date.as_str() } else { "" };
        Ok(names.into_iter().map(|name| Term::Person { name, born: born.into() }).collect())
    }

    /// The destination for the plate, and its number.
    pub(crate) fn plate(&self) -> Result<(String, Term), Error> {
        let (to, plate) = match self.plate.trim().split_once(' ') {
            Some((state, plate)) if state.len() == 2 && state.bytes().all(|it| it.is_ascii_alphabetic()) => {
                (destination(&state.to_uppercase()).ok_or(invalid("the plate", "is not of a US state"))?, plate)
            }
            _ => (ALL_STATES.into(), self.plate.as_str()),
        };
        Ok((to, Term::Plate(number("the plate", plate, 1..=10)?)))
    }

    pub(crate) fn vin(&self) -> Result<Term, Error> {
        number("the registration", &self.vin, 17..=17).map(Term::Vin)
    }

    fn by_name(&self, key: &'static str, destinations: &[String]) -> Result<Vec<Question>, Error> {
        let persons = self.persons()?;
        Ok(destinations.iter().flat_map(|to| persons.iter().map(move |it| (key, to.clone(), it.clone()))).collect())
    }

    /// For each detail of the subject its questions, or why it cannot be asked about.
    pub(crate) fn questions(&self, sender: &Sender, is_history: bool) -> Vec<Result<Vec<Question>, Error>> {
        let mut all = Vec::new();
        if is_history {
            return vec![self.by_name("IQ", &sender.histories)];
        }
        if !self.name.is_empty() {
            all.push(self.by_name("SWQ", &sender.warrants));
        }
        if let Some((issuer, licence)) = &self.licence {
            let to = issuer.strip_prefix("US-").and_then(destination);
            let to = to.ok_or(invalid("the licence", "is not of a US state"));
            all.push(to.and_then(|to| Ok(vec![("DQ", to, Term::Licence(number("the licence", licence, 1..=20)?))])));
        }
        if !self.plate.is_empty() {
            all.push(self.plate().map(|(to, plate)| vec![("RQ", to, plate)]));
        }
        if !self.vin.is_empty() {
            all.push(self.vin().map(|vin| vec![("RQ", ALL_STATES.into(), vin.clone()), ("IVQ", INTERPOL.into(), vin)]));
        }
        if all.is_empty() {
            all.push(Err(invalid("a subject", "has no name, driver's licence, plate or VIN")));
        }
        all
    }
}
