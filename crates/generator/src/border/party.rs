//! A party at a lane: one traveller, sometimes with family. At intervals the traveller is listed, or resembles a listed
//! person.

use super::Border;
use super::call::{Traveller, Truth, Why};
use super::listed::Listed;
use super::number::{Id, Plate};
use super::person::Person;
use super::zone::zone;

/// The people who cross together.
#[derive(Debug, Clone)]
pub(super) struct Party {
    pub people: Vec<Person>,
    pub plate: Option<Plate>,
    /// The crossing numbers are filled in later.
    pub truth: Vec<Truth>,
}

impl Border {
    /// A party of `size` people. For a special party, `special_index` selects what is special about it.
    pub(super) fn party(&self, id: Id, size: u64, special_index: Option<u64>) -> Party {
        let plate = id.drives().then(|| id.plate(self.config.seed));
        let mut party = Party { people: vec![self.person(id)], plate, truth: Vec::new() };
        let lookout = special_index.and_then(|special_index| self.make_special(&mut party, special_index));
        for position in 1..size {
            let kin = self.kin(&party.people[0], id, position);
            if let Some(lookout) = &lookout {
                party.note(position + 1, Why::Kin, lookout.clone(), kin.name.full());
            }
            party.people.push(kin);
        }
        party
    }

    /// Adds to a party a person or vehicle that is listed or is a near miss. Returns the lookout of a person.
    fn make_special(&self, party: &mut Party, special_index: u64) -> Option<String> {
        match (special_index % 10, party.plate.is_some()) {
            (1 | 4 | 6, true) => {
                let (listed, lookout) = self.pick_listed_vehicle(special_index);
                let (plate, why) = if special_index % 10 == 4 {
                    (listed.elsewhere(), Why::OtherState)
                } else {
                    (listed, Why::Vehicle)
                };
                party.note(0, why, lookout.reference, plate.lane_format());
                party.plate = Some(plate);
                None
            }
            (3, _) => {
                let (holder, document) = self.pick_reported_passport(special_index);
                party.note(1, Why::Document, document.reference, document.name);
                party.people = vec![holder];
                None
            }
            (8, _) => {
                let lookout = self.make_namesake(&mut party.people[0], special_index);
                let name = party.people[0].name.full();
                party.note(1, Why::Namesake, lookout, name);
                None
            }
            _ => {
                let Listed { lookout, why, person } = self.pick_listed_person(special_index);
                party.note(1, why, lookout.reference.clone(), person.name.full());
                party.people = vec![person];
                Some(lookout.reference)
            }
        }
    }
}

impl Party {
    fn note(&mut self, traveller: u64, why: Why, record: String, who: String) {
        self.truth.push(Truth { crossing: 0, traveller, stop: why.stops(), why, record, who });
    }
}

/// What the lane sends for a person: the passport's zone, or typed fields if that was unreadable.
pub(super) fn lane_traveller(person: &Person, is_typed: bool) -> Traveller {
    if !is_typed {
        return Traveller { mrz: zone(person), ..Traveller::default() };
    }
    Traveller {
        mrz: String::new(),
        name: person.name.full(),
        birth_date: person.born.to_string(),
        nationality: person.nationality.to_string(),
        document: person.passport.clone(),
        document_kind: "passport".to_string(),
        document_country: person.nationality.to_string(),
    }
}
