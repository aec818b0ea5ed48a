//! The subject of a record that a user opened or wrote. The event holds only an id, because opening a record needs no
//! name.

use std::collections::BTreeSet;

use crate::audit::event::{EventHeader, EventKind, EventPayload, Verdict};
use crate::audit::misuse::asked::Asked;
use crate::base::ids::RecordId;
use crate::base::time::UnixMillis;
use crate::identity::number::normalise_number;
use crate::records::case::Person;
use crate::records::lookout::Lookout;
use crate::records::subject::Address;

/// The maximum number of a record's names that are compared.
const NAMES_MAX: usize = 8;
/// Street designators, which may be spelt out, abbreviated or omitted (the commonest of USPS Publication 28, C1 and
/// C2).
const DESIGNATORS: [&str; 24] = [
    "apartment",
    "apt",
    "ave",
    "avenue",
    "blvd",
    "boulevard",
    "court",
    "ct",
    "dr",
    "drive",
    "highway",
    "hwy",
    "lane",
    "ln",
    "pl",
    "place",
    "rd",
    "road",
    "st",
    "ste",
    "street",
    "suite",
    "unit",
    "way",
];

/// What identifies the subject of a record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Described {
    /// One query for each of the subject's names.
    pub(super) as_queries: Vec<Asked>,
    addresses: Vec<Address>,
}

impl Described {
    /// Describes a record from `likeness` (the record as the matcher compares it) and its subject's addresses.
    pub fn new(likeness: &Lookout, addresses: Vec<Address>) -> Self {
        Self::with_names(likeness, addresses, NAMES_MAX)
    }

    /// Like [`Self::new`], but with every name, because a user could hide a name by listing it last.
    #[doc(hidden)]
    pub fn with_all_names(likeness: &Lookout, addresses: Vec<Address>) -> Self {
        Self::with_names(likeness, addresses, usize::MAX)
    }

    fn with_names(likeness: &Lookout, addresses: Vec<Address>, names_max: usize) -> Self {
        let documents = likeness.documents.iter().map(|it| &it.number);
        let others =
            likeness.plates.iter().map(|it| &it.number).chain(likeness.registrations.iter().map(|it| &it.number));
        let numbers = documents.chain(others).map(|number| normalise_number(number)).collect();
        let nameless = Asked { birth_date: likeness.birth_dates.first().copied(), numbers, ..Asked::default() };
        let names = likeness.names.iter().take(names_max);
        let mut as_queries: Vec<_> =
            names.map(|name| Asked { name: Some(name.full.clone()), ..nameless.clone() }).collect();
        if as_queries.is_empty() {
            as_queries.push(nameless);
        }
        Self { as_queries, addresses }
    }

    /// Describes the people in a case.
    pub fn of_people(people: &[Person]) -> Self {
        let query_for = |person: &Person| Asked {
            name: Some(person.name.clone()),
            birth_date: person.birth_date,
            numbers: person.document.iter().map(|it| normalise_number(&it.number)).collect(),
            ..Asked::default()
        };
        Self { as_queries: people.iter().map(query_for).collect(), addresses: Vec::new() }
    }

    /// Adds the subject of another record.
    #[doc(hidden)]
    pub fn add(&mut self, other: Self) {
        self.as_queries.extend(other.as_queries);
        self.addresses.extend(other.addresses);
    }

    /// Whether the subject lives at a single-line address: it must contain the house number, the street name, and the
    /// postal code or town.
    pub(super) fn lives_at(&self, written: &str) -> bool {
        let written = words(written);
        let has = |part: &Option<String>, words_min: usize| {
            let part = words(part.as_deref().unwrap_or_default());
            part.len() >= words_min && part.is_subset(&written)
        };
        self.addresses.iter().any(|at| has(&at.street, 2) && (has(&at.postal_code, 1) || has(&at.city, 1)))
    }
}

fn words(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_alphanumeric()).map(str::to_lowercase);
    words.filter(|word| !word.is_empty() && !DESIGNATORS.contains(&word.as_str())).collect()
}

/// The single record that an event opened or wrote. Query and list results do not count. Neither do refused requests,
/// because a user who tries an id may not know whose it is.
pub fn record_of(header: &EventHeader, payload: &EventPayload) -> Option<RecordId> {
    if !matches!(header.verdict()?, Verdict::Answered | Verdict::Changed) {
        return None;
    }
    let named = Asked::of(payload, UnixMillis(header.at_ms)).record;
    match header.kind()? {
        EventKind::Create | EventKind::DocumentWrite => header.changes.first().map(|made| RecordId(made.id)),
        EventKind::CaseWrite => named.or_else(|| header.changes.first().map(|made| RecordId(made.id))),
        EventKind::CaseView
        | EventKind::RecordView
        | EventKind::ManifestView
        | EventKind::BoardingDecision
        | EventKind::History
        | EventKind::Update
        | EventKind::Advance
        | EventKind::DiscrepancyNote
        | EventKind::OverrideList
        | EventKind::DocumentView
        | EventKind::LinkShow
        | EventKind::LookBack
        | EventKind::CrossingList
        | EventKind::BiometricWrite
        | EventKind::ImageView
        | EventKind::ImageWrite => named,
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_matches_despite_abbreviations_but_not_next_door_or_in_another_town() {
        let lives = |street: &str, city: &str, postal_code: &str| {
            let part = |text: &str| Some(text.to_string());
            let at = Address {
                street: part(street),
                city: part(city),
                postal_code: part(postal_code),
                ..Address::default()
            };
            Described { addresses: vec![at], ..Described::default() }.lives_at("12 Elm Street, Springfield, IL 62701")
        };
        assert!(lives("12 ELM ST.", "Springfield", "") && lives("Elm 12", "", "62701"));
        for (street, city) in
            [("14 Elm St", "Springfield"), ("12 Elm St", "Salem"), ("Elm St", "Springfield"), ("12 Elm", "")]
        {
            assert!(!lives(street, city, ""), "{street}, {city}");
        }
    }
}
