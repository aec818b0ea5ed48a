//! Maps the marks (16-bit hashes) of listed words to bits that say how they match a query. Words with the same mark
//! share their bits, so a record may get too many bits but never too few.

use crate::index::segment::{MANY_WORDS, Mark};

/// The bits available for a record's words.
pub const BITS: usize = 64;
/// The indices of the empty bit set and the full one. The full set is given to `MANY_WORDS`, which stands for words
/// that a posting has no room for, and to any mark once one-byte indices have run out.
const NONE: u8 = 0;
const ALL: u8 = 1;
/// The marks in a page.
const PAGE: usize = 64;

/// The bit set of each mark, stored as a one-byte index so that the table stays in the CPU cache. Few marks have a
/// bit, so only their pages exist.
pub struct Sieve {
    /// The index in `pages` for every [`PAGE`] marks. The first page stays empty.
    directory: Box<[u16; (1 << Mark::BITS) / PAGE]>,
    pages: Vec<[u8; PAGE]>,
    bits: Vec<u64>,
}

impl Sieve {
    /// An empty sieve, with capacity for this many matching words.
    pub fn new(words: usize) -> Self {
        let mut pages = Vec::with_capacity(words.min((1 << Mark::BITS) / PAGE) + 2);
        pages.push([NONE; PAGE]);
        let mut bits = Vec::<u64>::with_capacity(32);
        bits.extend([0, u64::MAX]);
        let mut sieve = Self { directory: Box::new([0; _]), pages, bits };
        sieve.set(MANY_WORDS, ALL);
        sieve
    }

    #[inline]
    fn set_index(&self, mark: Mark) -> u8 {
        self.pages[usize::from(self.directory[usize::from(mark) / PAGE])][usize::from(mark) % PAGE]
    }

    fn set(&mut self, mark: Mark, set_index: u8) {
        let page = &mut self.directory[usize::from(mark) / PAGE];
        if *page == 0 {
            *page = self.pages.len() as u16;
            self.pages.push([NONE; PAGE]);
        }
        self.pages[usize::from(*page)][usize::from(mark) % PAGE] = set_index;
    }

    /// Gives a mark one more bit.
    pub fn add(&mut self, mark: Mark, bit: usize) {
        let bits = self.bits_of(mark) | 1 << bit;
        let set_index = self.bits.iter().rposition(|there| *there == bits).unwrap_or(self.bits.len());
        let set_index = u8::try_from(set_index).unwrap_or(ALL);
        if usize::from(set_index) == self.bits.len() {
            self.bits.push(bits);
        }
        self.set(mark, set_index);
    }

    /// Whether any of these has a bit.
    #[inline]
    pub fn has_any(&self, marks: &[Mark]) -> bool {
        marks.iter().fold(NONE, |any, mark| any | self.set_index(*mark)) != NONE
    }

    /// The bits of a mark.
    #[inline]
    pub fn bits_of(&self, mark: Mark) -> u64 {
        self.bits[usize::from(self.set_index(mark))]
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_mark_loses_a_bit_however_many_there_are(added in proptest::collection::vec((2..400u16, 0..BITS), 0..900)) {
            let mut sieve = Sieve::new(0);
            added.iter().for_each(|(mark, bit)| sieve.add(*mark, *bit));
            prop_assert!(added.iter().all(|(mark, bit)| sieve.bits_of(*mark) >> bit & 1 == 1 && sieve.has_any(&[0, *mark])));
            prop_assert!(!sieve.has_any(&[0, 400]));
        }
    }
}
