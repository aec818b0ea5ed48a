//! The listed people and vehicles with their agencies and reasons, their near misses, and the issuers' documents.

use model::records::lookout::{Action, Sex, SubjectKind};
use serde::Serialize;

use super::call::Why;
use super::number::{Category, Id, POSITIONS, Plate};
use super::person::Person;
use super::volume::{car_size, regular_cars};
use super::{Border, names};
use crate::name::{self, PersonName};
use crate::rng::Rng;
use crate::vary::{misspell, romanise};

const DOMAIN: u64 = 7;

/// Agencies, each with a reason for listing and the lane's action, which never lets the traveller pass.
const AGENCIES: [(&str, &str, Action); 20] = [
    ("FBI", "Warrant for kidnapping", Action::ArmedAndDangerous),
    ("CBP", "Carried narcotics across the border before", Action::Refer),
    ("ICE", "Was removed and may not enter", Action::Refer),
    ("USMS", "Escaped from custody", Action::ArmedAndDangerous),
    ("INTERPOL", "Wanted abroad for murder", Action::ArmedAndDangerous),
    ("DEA", "Smuggles narcotics for others", Action::Refer),
    ("USCIS", "Visa obtained with false papers", Action::VerifyVisa),
    ("ATF", "Smuggles firearms", Action::ArmedAndDangerous),
    ("DSS", "Travels with forged passports", Action::Refer),
    ("CA", "Visa revoked", Action::VerifyVisa),
    ("USSS", "Passes counterfeit money", Action::Refer),
    ("FINCEN", "Carries cash that is not declared", Action::Refer),
    ("OFAC", "Assets frozen, report the crossing", Action::Refer),
    ("IRS-CI", "Charged with tax fraud", Action::Refer),
    ("TSA", "Attacked the crew of an aircraft", Action::Refer),
    ("USCG", "Steers boats of smugglers", Action::Refer),
    ("BIS", "Exports arms without a licence", Action::Refer),
    ("APHIS", "Brings in animals without papers", Action::Refer),
    ("FDA", "Brings in forged medicines", Action::Refer),
    ("FWS", "Trades in protected species", Action::Refer),
];
const REASON_OF_VEHICLES: &str = "Smuggles in a hidden space, search it";

/// The first people on the list, who have common names: given name, family name, whether female, nationality, and the
/// nationality of a namesake.
const FREQUENT: [(&str, &str, bool, &str, &str); 12] = [
    ("Maria", "Garcia", true, "COL", "MEX"),
    ("John", "Smith", false, "GBR", "USA"),
    ("Mohammed", "Ali", false, "YEM", "EGY"),
    ("Jose", "Garcia", false, "VEN", "MEX"),
    ("David", "Smith", false, "AUS", "USA"),
    ("Ahmed", "Ali", false, "IRQ", "EGY"),
    ("James", "Brown", false, "JAM", "USA"),
    ("Juan", "Lopez", false, "PER", "MEX"),
    ("Maria", "Lopez", true, "CUB", "MEX"),
    ("John", "Brown", false, "GBR", "CAN"),
    ("Michael", "Smith", false, "IRL", "USA"),
    ("Juan", "Garcia", false, "ARG", "MEX"),
];

/// Entries of the shortest list.
const LOOKOUTS_LEAST: u64 = 200;
/// The longest name that a passport's zone does not truncate, counting each filler as one blank.
const ZONE_NAME_LETTERS: usize = 38;

/// An entry of the list, with the fields that `portcullis import` reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Lookout {
    /// The agency and a number.
    #[serde(rename = "ref")]
    pub reference: String,
    #[serde(rename = "type")]
    pub subject: SubjectKind,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub aliases: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dob: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sex: Option<Sex>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nationality: Option<&'static str>,
    /// An older passport than the one that the person presents at the lane.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plate: Option<String>,
    pub action: Action,
    pub reason: &'static str,
}

/// An issuer's record of a passport, with the fields that `portcullis document import` reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Document {
    #[serde(rename = "ref")]
    pub reference: String,
    pub kind: &'static str,
    pub number: String,
    pub country: &'static str,
    /// The holder's name.
    pub name: String,
    pub dob: String,
    pub expires: String,
    /// valid, lost, stolen, revoked
    pub status: &'static str,
}

/// A listed person: the list's entry, and the passport's data.
pub(super) struct Listed {
    pub lookout: Lookout,
    pub why: Why,
    pub person: Person,
}

impl Border {
    /// All lookouts: first people, starting with those who have common names, and then vehicles.
    pub fn lookouts(self) -> impl Iterator<Item = Lookout> {
        let people = (0..self.listed_people()).map(move |number| self.listed_person(number).lookout);
        people.chain((0..self.listed_vehicles()).map(move |number| self.listed_vehicle(number).1))
    }

    /// The issuers' records: reported passports, and the valid passports of daily commuters.
    pub fn documents(self) -> impl Iterator<Item = Document> {
        let reported = (0..self.reported_documents()).map(move |number| self.reported_document(number).1);
        let families = (0..regular_cars(self.volume(0).cars)).flat_map(move |number| {
            let id = Id { of: Category::Cars, number };
            let first = self.person(id);
            let kin: Vec<Person> = (1..car_size(number)).map(|position| self.kin(&first, id, position)).collect();
            std::iter::once(first).chain(kin)
        });
        let after = self.reported_documents();
        reported.chain((after..).zip(families).map(|(nth, person)| document(nth, &person, "valid")))
    }

    fn listed_vehicles(&self) -> u64 {
        self.lookouts_count() / 20
    }

    fn listed_people(&self) -> u64 {
        self.lookouts_count() - self.listed_vehicles()
    }

    fn lookouts_count(&self) -> u64 {
        (self.config.people as u64 / 10).max(LOOKOUTS_LEAST)
    }

    fn reported_documents(&self) -> u64 {
        self.lookouts_count() / 2
    }

    /// Maps any number to a listed person without a common name.
    pub(super) fn pick_listed_person(&self, number: u64) -> Listed {
        let frequent = FREQUENT.len() as u64;
        self.listed_person(frequent + number % (self.listed_people() - frequent))
    }

    /// Maps any number to a listed vehicle.
    pub(super) fn pick_listed_vehicle(&self, number: u64) -> (Plate, Lookout) {
        self.listed_vehicle(number % self.listed_vehicles())
    }

    /// Maps any number to a reported passport and its holder.
    pub(super) fn pick_reported_passport(&self, number: u64) -> (Person, Document) {
        self.reported_document(number % self.reported_documents())
    }

    /// Turns a person into the namesake of a listed one, with another nationality and date of birth. Returns the
    /// lookout's reference.
    pub(super) fn make_namesake(&self, person: &mut Person, number: u64) -> String {
        let number = number % FREQUENT.len() as u64;
        let Listed { lookout, person: listed, .. } = self.listed_person(number);
        person.nationality = FREQUENT[number as usize].4;
        (person.name, person.female, person.born) = (listed.name, listed.female, listed.born);
        // At least three digits of the date differ.
        person.born.year += 13;
        person.born.month = (person.born.month + 4) % 12 + 1;
        lookout.reference
    }

    fn listed_person(&self, number: u64) -> Listed {
        let id = Id { of: Category::Listed, number };
        let mut person = self.person(id);
        let mut rng = Rng::new(self.config.seed, DOMAIN, id.at(0));
        let (name, why) = match FREQUENT.get(number as usize) {
            Some((given, family, female, nationality, _)) => {
                let (given, family) = (given.to_string(), family.to_string());
                person.name = PersonName { given, middle: None, family, original: None };
                (person.female, person.nationality) = (*female, *nationality);
                (person.name.full(), Why::Exact)
            }
            None => written(&person, &mut rng),
        };
        let dob = match why {
            Why::NoBirthDate => None,
            Why::YearOnly => Some(person.born.year.to_string()),
            _ => Some(person.born.to_string()),
        };
        let sex = if person.female { Sex::Female } else { Sex::Male };
        let older = || format!("passport:{}:{}", id.passport(POSITIONS - 1, self.config.seed), person.nationality);
        let lookout = Lookout {
            name: Some(name),
            aliases: (why == Why::Alias).then(|| person.name.full()),
            dob,
            sex: Some(sex),
            nationality: Some(person.nationality),
            document: rng.percent(20).then(older),
            ..empty(SubjectKind::Person, number)
        };
        Listed { lookout, why, person }
    }

    fn listed_vehicle(&self, number: u64) -> (Plate, Lookout) {
        let plate = Id { of: Category::ListedVehicles, number }.plate(self.config.seed);
        let empty = empty(SubjectKind::Vehicle, self.listed_people() + number);
        let (action, reason) = (Action::Refer, REASON_OF_VEHICLES);
        let lookout = Lookout { plate: Some(plate.list_format()), action, reason, ..empty };
        (plate, lookout)
    }

    fn reported_document(&self, number: u64) -> (Person, Document) {
        let person = self.person(Id { of: Category::Reported, number });
        let status = ["lost", "stolen", "revoked"][number as usize % 3];
        let document = document(number, &person, status);
        (person, document)
    }
}

/// How the list spells a person's name, and what is special about the entry. An entry always identifies its person
/// (requirement F47). So it has a partial date of birth only if the name is rare, and no date of birth only if the name
/// is spelt as in the passport's zone.
fn written(person: &Person, rng: &mut Rng) -> (String, Why) {
    let full = person.name.full();
    let name_alone_identifies = full.is_ascii() && full.len() <= ZONE_NAME_LETTERS && person.is_rare();
    let other = |rng: &mut Rng| {
        let (origin, female, _) = name::person(rng);
        names::draw(origin, female, true, rng).full()
    };
    let (name, why) = match rng.below(8) {
        0 => (romanise(&full, rng), Why::Transliterated),
        1 => (person.name.original.clone(), Why::OriginalScript),
        2 => (Some(other(rng)), Why::Alias),
        3 => (name_alone_identifies.then(|| full.clone()), Why::NoBirthDate),
        4 => (person.is_rare().then(|| full.clone()), Why::YearOnly),
        5 => return (full, Why::Exact),
        _ => (None, Why::Misspelt),
    };
    // If the name does not allow this variation, use a typo instead.
    match name {
        Some(name) => (name, why),
        None => misspell(&full, rng).map_or((full, Why::Exact), |name| (name, Why::Misspelt)),
    }
}

/// An entry with an agency but no subject yet.
fn empty(subject: SubjectKind, number: u64) -> Lookout {
    let (agency, reason, action) = AGENCIES[number as usize % AGENCIES.len()];
    Lookout {
        reference: format!("{agency}-{:07}", number + 1),
        subject,
        name: None,
        aliases: None,
        dob: None,
        sex: None,
        nationality: None,
        document: None,
        plate: None,
        action,
        reason,
    }
}

fn document(nth: u64, person: &Person, status: &'static str) -> Document {
    Document {
        reference: format!("DOC-{:07}", nth + 1),
        kind: "passport",
        number: person.passport.clone(),
        country: person.nationality,
        name: person.name.full(),
        dob: person.born.to_string(),
        expires: person.expires.to_string(),
        status,
    }
}
