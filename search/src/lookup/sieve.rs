//! Maps the marks of listed words to bits that say how they match a query. Words with the same mark share their bits,
//! so a record may get too many bits but never too few.

use crate::index::segment::{MANY_WORDS, Mark};

/// The bits available for a record's words.
pub const BITS: usize = 64;
/// The indices of the empty bit set and the full one. The full one covers unknown words and a full table.
const NONE: u8 = 0;
const ALL: u8 = 1;

/// The bit set of each mark, stored as a one-byte index so that the table stays in the CPU cache.
pub struct Sieve {
    places: Box<[u8; 1 << Mark::BITS]>,
    bits: Vec<u64>,
}

impl Sieve {
    /// A sieve in which no word matches.
    pub fn new() -> Self {
        let mut places = Box::new([NONE; 1 << Mark::BITS]);
        places[usize::from(MANY_WORDS)] = ALL;
        Self { places, bits: vec![0, u64::MAX] }
    }

    /// Gives a mark one more bit.
    pub fn add(&mut self, mark: Mark, bit: usize) {
        let bits = self.bits_of(mark) | 1 << bit;
        let place = self.bits.iter().rposition(|there| *there == bits).unwrap_or(self.bits.len());
        let place = u8::try_from(place).unwrap_or(ALL);
        if usize::from(place) == self.bits.len() {
            self.bits.push(bits);
        }
        self.places[usize::from(mark)] = place;
    }

    /// Whether any of these has a bit.
    pub fn has_any(&self, marks: &[Mark]) -> bool {
        marks.iter().fold(NONE, |any, mark| any | self.places[usize::from(*mark)]) != NONE
    }

    /// The bits of a mark.
    pub fn bits_of(&self, mark: Mark) -> u64 {
        self.bits[usize::from(self.places[usize::from(mark)])]
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_mark_loses_a_bit_however_many_there_are(added in proptest::collection::vec((2..400u16, 0..BITS), 0..900)) {
            let mut sieve = Sieve::new();
            added.iter().for_each(|(mark, bit)| sieve.add(*mark, *bit));
            prop_assert!(added.iter().all(|(mark, bit)| sieve.bits_of(*mark) >> bit & 1 == 1 && sieve.has_any(&[0, *mark])));
            prop_assert!(!sieve.has_any(&[0, 400]));
        }
    }
}
