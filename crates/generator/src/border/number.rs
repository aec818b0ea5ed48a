//! Unique numbers for people and vehicles, and the passport and plate numbers derived from them.

use model::base::limits::BORDER_PEOPLE_MAX;

/// The kinds of numbered things. Those with plates come first, since there are fewer plates than passports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Category {
    Cars,
    Lorries,
    ListedVehicles,
    OnFoot,
    Flights,
    Ships,
    Listed,
    Reported,
}

/// Identifies a party or a vehicle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Id {
    pub of: Category,
    pub number: u64,
}

/// A plate and the state that issued it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Plate {
    pub state: &'static str,
    pub number: String,
}

/// How many numbers each `Category` has.
const NUMBERS_PER_KIND: u64 = 1 << 25;
/// The positions in a party: each `Id` has room for this many people and passports.
pub(super) const POSITIONS: u64 = 8;
/// A prime, so that modular multiplication by it never maps two numbers to the same result.
const STEP: u64 = 1_500_450_271;
const PASSPORTS: u64 = 26 * 100_000_000;
/// Omits letters that can be misread as other letters or as digits.
const PLATE_LETTERS: &[u8; 22] = b"ABCDEFGHJKMNPRSTUVWXYZ";
const PLATES: u64 = 22 * 22 * 22 * 10_000;
const STATES: [&str; 7] = ["CA", "TX", "AZ", "NM", "NY", "MI", "WA"];

const _: () = assert!((BORDER_PEOPLE_MAX as u64) < NUMBERS_PER_KIND, "every person has a unique number");
const _: () =
    assert!((Category::Reported as u64 + 1) * NUMBERS_PER_KIND * POSITIONS <= PASSPORTS, "passport numbers are unique");
const _: () = assert!((Category::ListedVehicles as u64 + 1) * NUMBERS_PER_KIND <= PLATES, "plates are unique");

impl Id {
    /// The globally unique number of a position in the party.
    pub fn at(self, party_position: u64) -> u64 {
        (self.of as u64 * NUMBERS_PER_KIND + self.number) * POSITIONS + party_position
    }

    /// Whether it comes in a vehicle with a plate.
    pub fn drives(self) -> bool {
        matches!(self.of, Category::Cars | Category::Lorries | Category::ListedVehicles)
    }

    /// The passport number of a position in the party.
    pub fn passport(self, party_position: u64, seed: u64) -> String {
        let number = (self.at(party_position) * STEP + seed % PASSPORTS) % PASSPORTS;
        let letter = char::from(b'A' + (number / 100_000_000) as u8);
        format!("{letter}{:08}", number % 100_000_000)
    }

    /// The plate.
    pub fn plate(self, seed: u64) -> Plate {
        let number = (self.at(0) / POSITIONS * STEP + seed % PLATES) % PLATES;
        let letter = |at: u32| char::from(PLATE_LETTERS[(number / 10_000 / 22_u64.pow(at) % 22) as usize]);
        let state = STATES[self.number as usize % STATES.len()];
        Plate { state, number: format!("{}{}{}{:04}", letter(2), letter(1), letter(0), number % 10_000) }
    }
}

impl Plate {
    /// The same number, issued by another state.
    pub fn elsewhere(self) -> Self {
        let at = STATES.iter().position(|state| *state == self.state).map_or(0, |at| at + 1);
        Self { state: STATES[at % STATES.len()], ..self }
    }

    /// As the lane sends it.
    pub fn lane_format(&self) -> String {
        format!("{}:{}", self.state, self.number)
    }

    /// As a list writes it.
    pub fn list_format(&self) -> String {
        format!("{}:{}", self.number, self.state)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn passport_and_plate_numbers_are_unique() {
        let (mut passports, mut plates) = (BTreeSet::new(), BTreeSet::new());
        use Category::{Cars, Flights, Listed, ListedVehicles, Lorries, OnFoot, Reported, Ships};
        for of in [Cars, Lorries, ListedVehicles, OnFoot, Flights, Ships, Listed, Reported] {
            for number in (0..1_000).chain(NUMBERS_PER_KIND - 1_000..NUMBERS_PER_KIND) {
                let id = Id { of, number };
                assert!(
                    (0..POSITIONS).all(|party_position| passports.insert(id.passport(party_position, u64::MAX))),
                    "{id:?}"
                );
                assert!(!id.drives() || plates.insert(id.plate(u64::MAX).number), "{id:?}");
            }
        }
        assert_eq!((passports.len(), plates.len()), (8 * 2_000 * 8, 3 * 2_000));
    }

    #[test]
    fn elsewhere_keeps_the_plate_number_and_changes_the_state() {
        for number in 0..20 {
            let plate = Id { of: Category::Cars, number }.plate(1);
            let other = plate.clone().elsewhere();
            assert!(plate.number == other.number && plate.state != other.state);
        }
    }
}
