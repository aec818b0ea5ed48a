//! What a carrier states about one traveller. Faulty values are kept as text, so that an officer can see them.

use serde::{Deserialize, Serialize};

use super::history::{Overlay, inherit};
use crate::base::ids::RecordId;
use crate::base::limits::NUMBER_CHARS_MAX;
use crate::identity::country;
use crate::identity::fields::sorted_words;
use crate::identity::number::normalise_number;
use crate::records::case::Person;
use crate::records::crossing::DocumentUsed;

/// The maximum number of documents, other names or problems of one traveller.
const ITEMS_MAX: usize = 8;
const TEXT_CHARS_MAX: usize = 250;
const ADDRESS_CHARS_MAX: usize = 512;

crate::coded! {
    /// The capacity in which a person travels.
    pub enum Role {
        1 "passenger" => Passenger,
        2 "crew" => Crew,
        3 "transit-passenger" => TransitPassenger,
        4 "transit-crew" => TransitCrew,
    }
}

crate::coded! {
    /// Whether a person is travelling.
    pub enum Status {
        1 "expected" => Expected,
        /// Known from a reservation, which is no entry on the manifest.
        2 "booked" => Booked,
        3 "on-board" => OnBoard,
        4 "not-on-board" => NotOnBoard,
        5 "cancelled" => Cancelled,
        /// Left out of a later revision of the list.
        6 "removed" => Removed,
    }
}

impl Status {
    /// Whether the traveller is on the manifest.
    pub fn is_listed(self) -> bool {
        matches!(self, Self::Expected | Self::OnBoard)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Document {
    pub kind: String,
    pub number: String,
    pub country: String,
    pub expires: String,
}

impl Document {
    fn is_visa(&self) -> bool {
        self.kind == "visa"
    }

    fn is_within(&self, other: &Self) -> bool {
        let details = [(&self.kind, &other.kind), (&self.country, &other.country), (&self.expires, &other.expires)];
        normalise_number(&self.number) == normalise_number(&other.number)
            && details.iter().all(|(ours, theirs)| ours.is_empty() || ours == theirs)
    }
}

/// An empty field was not stated.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Traveller {
    pub surname: String,
    pub given_names: String,
    pub other_names: Vec<String>,
    pub birth_date: String,
    pub sex: String,
    pub nationality: String,
    /// Visas come last.
    pub documents: Vec<Document>,
    pub role: Option<Role>,
    pub locator: String,
    pub reference: String,
    pub seat: String,
    pub residence: String,
    pub embarkation: String,
    pub debarkation: String,
    pub address: String,
    pub verified: bool,
    pub status: Option<Status>,
    /// Why the data cannot be relied on.
    pub problems: Vec<String>,
}

/// A digest of texts. It is stored, so it must never change.
pub(super) fn digest(parts: &[&str]) -> u64 {
    u128::from_be_bytes(RecordId::of_object("traveller", &parts.join("\n")).0) as u64
}

/// Makes a value one line of limited length. Returns whether it already was.
fn tidy(value: &mut String, limit: usize) -> bool {
    let tidied: String = value.trim().chars().map(|it| if it.is_control() { ' ' } else { it }).take(limit).collect();
    std::mem::replace(value, tidied).trim() == value.as_str()
}

impl Traveller {
    /// Normalises the fields and applies the size limits. Whatever has to be cut is noted as a problem.
    pub fn bounded(mut self) -> Self {
        self.documents.retain(|document| !document.number.trim().is_empty());
        for (field, count) in [("documents", self.documents.len()), ("other_names", self.other_names.len())] {
            self.problems.extend((count > ITEMS_MAX).then(|| format!("{field}: only the first {ITEMS_MAX} were kept")));
        }
        self.documents.truncate(ITEMS_MAX);
        self.other_names.truncate(ITEMS_MAX);
        let issuers = self.documents.iter_mut().map(|document| &mut document.country);
        if let Some(code) = country::nationality_of(&self.nationality) {
            self.nationality = code.to_string();
        }
        for written in issuers.chain([&mut self.residence]) {
            if let Some(code) = country::code_of(written) {
                *written = code.to_string();
            }
        }
        let mut fields = vec![
            ("surname", &mut self.surname, TEXT_CHARS_MAX),
            ("given_names", &mut self.given_names, TEXT_CHARS_MAX),
            ("birth_date", &mut self.birth_date, NUMBER_CHARS_MAX),
            ("sex", &mut self.sex, NUMBER_CHARS_MAX),
            ("nationality", &mut self.nationality, NUMBER_CHARS_MAX),
            ("locator", &mut self.locator, NUMBER_CHARS_MAX),
            ("reference", &mut self.reference, NUMBER_CHARS_MAX),
            ("seat", &mut self.seat, NUMBER_CHARS_MAX),
            ("residence", &mut self.residence, NUMBER_CHARS_MAX),
            ("embarkation", &mut self.embarkation, NUMBER_CHARS_MAX),
            ("debarkation", &mut self.debarkation, NUMBER_CHARS_MAX),
            ("address", &mut self.address, ADDRESS_CHARS_MAX),
        ];
        fields.extend(self.other_names.iter_mut().map(|name| ("other_names", name, TEXT_CHARS_MAX)));
        for Document { kind, number, country, expires } in &mut self.documents {
            kind.make_ascii_lowercase();
            fields.extend([kind, number, country, expires].map(|value| ("documents", value, NUMBER_CHARS_MAX)));
        }
        for (field, value, limit) in fields {
            if !tidy(value, limit) {
                self.problems.push(format!("{field}: has a control character or more than {limit} characters"));
            }
        }
        self.documents.sort_by_key(Document::is_visa);
        if self.problems.len() > ITEMS_MAX {
            self.problems.truncate(ITEMS_MAX - 1);
            self.problems.push("and further problems".into());
        }
        for problem in &mut self.problems {
            if !tidy(problem, TEXT_CHARS_MAX) {
                problem.push_str("...");
            }
        }
        self
    }

    /// The whole name.
    pub fn name(&self) -> String {
        format!("{} {}", self.given_names, self.surname).trim().to_string()
    }

    fn words(&self) -> String {
        sorted_words(&self.name()).unwrap_or_default()
    }

    /// Whether the traveller belongs to the crew.
    pub fn is_crew(&self) -> bool {
        matches!(self.role, Some(Role::Crew | Role::TransitCrew))
    }

    /// The fields that a complete check needs and that were not stated.
    pub fn missing(&self) -> Vec<&'static str> {
        let fields = [
            ("surname", self.surname.is_empty()),
            ("birth_date", self.birth_date.is_empty()),
            ("document", self.documents.iter().all(Document::is_visa)),
        ];
        fields.into_iter().filter_map(|(field, is_missing)| is_missing.then_some(field)).collect()
    }

    /// A digest of everything that is screened, except the sex.
    pub fn identity(&self) -> u64 {
        let document =
            |it: &Document| format!("{} {} {} {}", it.kind, normalise_number(&it.number), it.country, it.expires);
        let documents = Vec::from_iter(self.documents.iter().map(document)).join("\t");
        digest(&[&self.words(), &self.other_names.join("\t"), &self.birth_date, &self.nationality, &documents])
    }

    /// The key that is equal for two statements about the same entry of a flight.
    pub(super) fn key(&self) -> String {
        let person_key = if !self.reference.is_empty() {
            self.reference.clone()
        } else if self.surname.is_empty() {
            format!("\n{}\n{}", self.identity(), self.problems.join("\n"))
        } else if self.birth_date.is_empty() {
            format!("\n{}", self.identity())
        } else {
            format!("{}\n{}", self.words(), self.birth_date)
        };
        format!("{}\n{}\n{person_key}", self.status == Some(Status::Booked), self.locator)
    }

    /// Selects the travellers that this line of a cancellation or close-out refers to. A locator alone selects the
    /// whole reservation.
    pub fn selector(&self) -> Option<u64> {
        if !self.reference.is_empty() {
            return Some(digest(&[&self.locator, &self.reference]));
        }
        let is_usable = !self.words().is_empty() || (!self.locator.is_empty() && self.problems.is_empty());
        is_usable.then(|| self.name_selector())
    }

    /// The selector of this line's name, whatever its reference.
    pub(super) fn name_selector(&self) -> u64 {
        digest(&[&self.locator, &self.words(), &self.birth_date])
    }

    /// Every selector that means this traveller.
    pub fn selectors(&self) -> Vec<u64> {
        let (words, mut all) = (self.words(), vec![digest(&[&self.locator, "", ""])]);
        for locator in [self.locator.as_str(), ""] {
            all.push(digest(&[locator, &self.reference]));
            all.extend([self.birth_date.as_str(), ""].map(|born| digest(&[locator, &words, born])));
        }
        all
    }

    /// The traveller as [`Person`] values, for lookups in other datasets: one per document, and one per alternative
    /// name.
    pub fn people(&self) -> Vec<Person> {
        let given = |text: &str| (!text.is_empty()).then(|| text.to_string());
        let person = |name: String, document: Option<&Document>| Person {
            name,
            birth_date: self.birth_date.parse().ok(),
            nationality: country::code_of(&self.nationality).map(String::from).or_else(|| given(&self.nationality)),
            document: document.map(|it| DocumentUsed {
                number: it.number.clone(),
                kind: given(&it.kind),
                country: given(&it.country),
            }),
            address: String::new(),
        };
        let names = std::iter::once(self.name()).chain(self.other_names.iter().cloned());
        let other_documents = self.documents.iter().skip(1).map(|document| person(self.name(), Some(document)));
        names.map(|name| person(name, self.documents.first())).chain(other_documents).collect()
    }
}

impl Overlay for Traveller {
    fn is_within(&self, other: &Self) -> bool {
        (&self.birth_date, &self.sex, &self.nationality) == (&other.birth_date, &other.sex, &other.nationality)
            && self.other_names.iter().all(|name| other.other_names.contains(name))
            && self.documents.iter().all(|ours| other.documents.iter().any(|it| ours.is_within(it)))
            && self.words() == other.words()
    }

    fn over(mut self, older: Self) -> Self {
        if self.name().is_empty() {
            (self.surname, self.given_names) = (older.surname.clone(), older.given_names.clone());
        }
        // A different name may mean a different person, so inherit nothing: a wrong date of birth could hide a true
        // match.
        if self.words() != older.words() {
            return self;
        }
        if !self.missing().is_empty() {
            self.verified |= older.verified && self.documents.is_empty() && self.birth_date.is_empty();
            if self.problems.is_empty() {
                self.problems = older.problems;
            }
            if self.other_names.is_empty() {
                self.other_names = older.other_names;
            }
        }
        let restated: Vec<bool> = self.documents.iter().map(Document::is_visa).collect();
        self.documents.extend(older.documents.into_iter().filter(|it| !restated.contains(&it.is_visa())));
        self.documents.sort_by_key(Document::is_visa);
        self.role = self.role.or(older.role);
        inherit([
            (&mut self.birth_date, older.birth_date),
            (&mut self.sex, older.sex),
            (&mut self.nationality, older.nationality),
            (&mut self.seat, older.seat),
            (&mut self.residence, older.residence),
            (&mut self.embarkation, older.embarkation),
            (&mut self.debarkation, older.debarkation),
            (&mut self.address, older.address),
        ]);
        self
    }
}
