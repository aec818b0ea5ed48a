//! The passport data of a traveller or listed person, derived only from the seed and their number.

use std::fmt;

use super::number::{Category, Id};
use super::{Border, names};
use crate::name::{self, PersonName};
use crate::rng::Rng;
use crate::tables::{Form, Origin};

const DOMAIN: u64 = 6;
const ADULTS: (usize, usize) = (1945, 2000);
const CHILDREN: (usize, usize) = (2009, 2024);
/// The years in which passports expire. They are far ahead, so that generated traffic can still be replayed later.
const EXPIRES: (usize, usize) = (2032, 2036);
/// One unlisted person in this many has a name from the half of the name tables that listed people use.
const ALIKE_EVERY: usize = 100;

/// A day of the calendar.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Day {
    pub year: i32,
    pub month: u32,
    pub day: u32,
}

/// A person and their passport.
#[derive(Debug, Clone)]
pub(super) struct Person {
    pub name: PersonName,
    pub female: bool,
    pub born: Day,
    /// ISO 3166-1 alpha-3; it issued the passport, too.
    pub nationality: &'static str,
    pub passport: String,
    pub expires: Day,
    /// Whether the document is a passport card, which is valid only at the land border.
    pub card: bool,
    origin: &'static Origin,
}

impl Person {
    /// Whether the family name is rare.
    pub fn is_rare(&self) -> bool {
        self.origin.form != Form::Syllables
    }
}

impl Border {
    /// The first traveller of a party.
    pub(super) fn person(&self, id: Id) -> Person {
        let mut rng = Rng::new(self.config.seed, DOMAIN, id.at(0));
        let (origin, female, _) = name::person(&mut rng);
        let is_listed_half = id.of == Category::Listed || rng.below(ALIKE_EVERY) == 0;
        let name = names::draw(origin, female, is_listed_half, &mut rng);
        let home = rng.pick(origin.countries).copied().unwrap_or("UTO");
        // Many of those who cross are US citizens.
        let nationality = if id.of != Category::Listed && rng.percent(40) { "USA" } else { home };
        Person {
            name,
            female,
            born: day(&mut rng, ADULTS),
            nationality,
            passport: id.passport(0, self.config.seed),
            expires: day(&mut rng, EXPIRES),
            card: id.drives(),
            origin,
        }
    }

    /// The relative at a position in the party: first the spouse, then children.
    pub(super) fn kin(&self, first: &Person, id: Id, position: u64) -> Person {
        let mut rng = Rng::new(self.config.seed, DOMAIN, id.at(position));
        let is_spouse = position == 1;
        let female = if is_spouse { !first.female } else { rng.percent(50) };
        let name = names::draw(first.origin, female, false, &mut rng);
        let mut born = day(&mut rng, CHILDREN);
        if is_spouse {
            born.year = first.born.year + rng.below(12) as i32 - 6;
        }
        Person {
            name: PersonName { family: first.name.family.clone(), original: None, ..name },
            female,
            born,
            passport: id.passport(position, self.config.seed),
            expires: day(&mut rng, EXPIRES),
            ..first.clone()
        }
    }
}

/// A day in a range of years. Never 1 January, which lists use to mean only the year.
pub(super) fn day(rng: &mut Rng, (first, last): (usize, usize)) -> Day {
    Day { year: rng.between(first, last) as i32, month: rng.between(1, 12) as u32, day: rng.between(2, 28) as u32 }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { year, month, day } = self;
        write!(f, "{year:04}-{month:02}-{day:02}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::border::BorderConfig;

    #[test]
    fn a_family_has_one_name_and_one_nationality_and_each_a_passport() {
        let border = Border::new(BorderConfig { seed: 3, people: 100, days: 1 });
        for number in 0..200 {
            let id = Id { of: Category::Cars, number };
            let first = border.person(id);
            let spouse = border.kin(&first, id, 1);
            assert_eq!((&spouse.name.family, spouse.nationality), (&first.name.family, first.nationality));
            assert!(spouse.passport != first.passport && spouse.female != first.female);
            assert!(border.kin(&first, id, 2).born.year > spouse.born.year);
        }
    }
}
