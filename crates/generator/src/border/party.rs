//! Who stands at a lane together: somebody, at times with his family. At intervals he is looked for, or like somebody
//! who is.

use super::Border;
use super::call::{Traveller, Truth, Why};
use super::listed::Listed;
use super::number::{Id, Plate};
use super::person::Person;
use super::zone::zone;

/// Who crosses together.
#[derive(Debug, Clone)]
pub(super) struct Party {
    pub people: Vec<Person>,
    pub plate: Option<Plate>,
    /// Of which crossing it is, is still to be said.
    pub truth: Vec<Truth>,
}

impl Border {
    /// So many people under a number; those who are special have a turn, which decides in which way.
    pub(super) fn party(&self, id: Id, size: u64, turn: Option<u64>) -> Party {
        let plate = id.drives().then(|| id.plate(self.config.seed));
        let mut party = Party { people: vec![self.person(id)], plate, truth: Vec::new() };
        let lookout = turn.and_then(|turn| self.make_special(&mut party, turn));
        for place in 1..size {
            let kin = self.kin(&party.people[0], id, place);
            if let Some(lookout) = &lookout {
                party.note(place + 1, Why::Kin, lookout.clone(), kin.name.full());
            }
            party.people.push(kin);
        }
        party
    }

    /// Puts somebody or something in a party that is looked for, or resembles it. Gives the lookout of a person.
    fn make_special(&self, party: &mut Party, turn: u64) -> Option<String> {
        match (turn % 10, party.plate.is_some()) {
            (1 | 4 | 6, true) => {
                let (listed, lookout) = self.something_listed(turn);
                let (plate, why) =
                    if turn % 10 == 4 { (listed.elsewhere(), Why::OtherState) } else { (listed, Why::Vehicle) };
                party.note(0, why, lookout.reference, plate.at_the_lane());
                party.plate = Some(plate);
                None
            }
            (3, _) => {
                let (holder, document) = self.something_reported(turn);
                party.note(1, Why::Document, document.reference, document.name);
                party.people = vec![holder];
                None
            }
            (8, _) => {
                let lookout = self.make_namesake(&mut party.people[0], turn);
                let name = party.people[0].name.full();
                party.note(1, Why::Namesake, lookout, name);
                None
            }
            _ => {
                let Listed { lookout, why, person } = self.somebody_listed(turn);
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

/// What the lane sends of somebody: the zone of his passport, or what was typed where it could not be read.
pub(super) fn shown(person: &Person, is_typed: bool) -> Traveller {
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
