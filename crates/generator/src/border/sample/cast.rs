//! The travellers. A household is made from the seed and its number alone, so it is the same at every crossing.

use super::posts::Post;
use crate::border::number::{Category, Id};
use crate::border::person::day;
use crate::name;
use crate::rng::Rng;
use crate::tables::ORIGINS;

const PERSON_DOMAIN: u64 = 10;
const HOUSEHOLD_DOMAIN: u64 = 11;
/// Households that cross only in one scripted scene are numbered from here, above the regular ones.
const FIRST_STRANGER: u64 = 1 << 23;
const ADULTS: (usize, usize) = (1952, 2002);
const PARENTS: (usize, usize) = (1976, 1990);
const CHILDREN: (usize, usize) = (2011, 2023);

/// A traveller, with the class in which they are admitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    pub given: String,
    pub family: String,
    pub is_female: bool,
    pub born: String,
    pub nationality: &'static str,
    /// Empty in a lookout that has no document.
    pub passport: String,
    pub class: &'static str,
}

impl Person {
    pub fn name(&self) -> String {
        format!("{} {}", self.given, self.family)
    }
}

/// An index into [`ORIGINS`], a nationality and a class of admission.
#[derive(Debug, Clone, Copy)]
pub(super) struct Group(usize, &'static str, &'static str);

pub(super) const AMERICAN: Group = Group(0, "USA", "USC");
pub(super) const TEXAN: Group = Group(1, "USA", "USC");
pub(super) const RESIDENT: Group = Group(1, "MEX", "LPR");
pub(super) const NEIGHBOUR: Group = Group(1, "MEX", "BCC");
pub(super) const MEXICAN: Group = Group(1, "MEX", "B2");
pub(super) const CANADIAN: Group = Group(0, "CAN", "B2");
pub(super) const QUEBECER: Group = Group(10, "CAN", "B2");
pub(super) const BRITISH: Group = Group(0, "GBR", "WT");
pub(super) const GERMAN: Group = Group(11, "DEU", "WB");
pub(super) const FRENCH: Group = Group(10, "FRA", "WT");
pub(super) const INDIAN: Group = Group(9, "IND", "B1");
pub(super) const COLOMBIAN: Group = Group(1, "COL", "B2");

/// Those who get an I-94, and can be refused.
const VISITORS: [Group; 6] = [MEXICAN, BRITISH, GERMAN, FRENCH, INDIAN, COLOMBIAN];

/// People who travel together, and their car if they come by land.
#[derive(Debug, Clone)]
pub(super) struct Household {
    pub number: u64,
    pub people: Vec<Person>,
    pub plate: String,
}

impl Household {
    /// Whether its round trips begin by leaving the country.
    pub fn lives_here(&self) -> bool {
        self.people.iter().any(|person| ["USC", "LPR"].contains(&person.class))
    }
}

pub(super) struct Cast {
    seed: u64,
    strangers: u64,
}

impl Cast {
    pub fn new(seed: u64) -> Self {
        Self { seed, strangers: FIRST_STRANGER }
    }

    /// A family of a port's usual travellers.
    pub fn household(&self, number: u64, post: &Post, size: u64) -> Household {
        self.among(post.travellers, number, post, size)
    }

    /// Like `household`, but for a family that has not appeared before.
    pub fn strangers(&mut self, post: &Post, size: u64) -> Household {
        self.strangers += 1;
        self.household(self.strangers, post, size)
    }

    /// A foreign visitor who travels alone, and has not appeared before.
    pub fn visitor(&mut self, post: &Post) -> Household {
        self.strangers += 1;
        self.among(&VISITORS, self.strangers, post, 1)
    }

    fn among(&self, groups: &[Group], number: u64, post: &Post, size: u64) -> Household {
        let (id, mut rng) = (Id { of: Category::Cars, number }, Rng::new(self.seed, HOUSEHOLD_DOMAIN, number));
        let Group(origin, nationality, class) = groups[rng.below(groups.len())];
        let plate = rng.pick(post.plates).map(|state| format!("{state}:{}", id.plate(self.seed).number));
        let mut people = Vec::<Person>::new();
        for position in 0..size {
            let mut rng = Rng::new(self.seed, PERSON_DOMAIN, id.at(position));
            let is_female = if position == 1 { !people[0].is_female } else { rng.percent(48) };
            let name = name::of(&ORIGINS[origin], is_female, &mut rng);
            let years = match position {
                2.. => CHILDREN,
                _ if size > 1 => PARENTS,
                _ => ADULTS,
            };
            let family = people.first().map_or(name.family, |first| first.family.clone());
            people.push(Person {
                given: name.given,
                family,
                is_female,
                born: day(&mut rng, years).to_string(),
                nationality,
                passport: id.passport(position, self.seed),
                class,
            });
        }
        Household { number, people, plate: plate.unwrap_or_default() }
    }
}
