//! An order-independent hash of a name (the sum of its letters' hashes), and how one typo changes it.
//!
//! Most likely typos stay within an area of the keyboard. So the thousands of sums that a query tries have few values
//! of [`Sum::areas`], and those that no listed name has are skipped together.

use std::ops::Add;

use crate::compare::copy::Slip;
use crate::tables::channel::are_adjacent_keys;

/// Two order-independent hashes of a name's letters. Both use wrapping addition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sum {
    /// Depends only on how many letters lie in each area of the keyboard.
    pub areas: u32,
    /// Distinguishes multisets of letters. A fingerprint stores it as its sum.
    pub letters: u32,
}

impl Add for Sum {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { areas: self.areas.wrapping_add(other.areas), letters: self.letters.wrapping_add(other.letters) }
    }
}

/// Digits and the letters they are misread as. Any other wrong digit is no typo: `11420` is not `11421`.
const MISREAD: [(u8, u8); 6] = [(b'0', b'o'), (b'1', b'l'), (b'1', b'i'), (b'5', b's'), (b'8', b'b'), (b'6', b'g')];
/// The characters that a typo can add, drop or replace. The first, NUL, stands for no character.
const CHARACTERS: &[u8; 32] = b"\0abcdefghijklmnopqrstuvwxyz01568";
/// The areas of the keyboard, separated by spaces.
const AREAS: &[u8] = b"qawz sxdc er tfgv yhb uji nm kl op 0123456789";
/// The slots of [`TYPOS`], which has about 700 entries.
const SLOTS: usize = 2_048;

/// What each letter and digit adds to a sum, indexed by its ASCII code.
const TERMS: &[Sum; 128] = &{
    let (mut terms, mut area, mut at) = ([Sum { areas: 0, letters: 0 }; 128], 256, 0);
    while at < AREAS.len() {
        match AREAS[at] {
            b' ' => area += 1,
            character => terms[character as usize] = Sum { areas: mixed(area), letters: mixed(character as u32) },
        }
        at += 1;
    }
    terms
};

/// The typo for each pair of a written and an intended character, indexed by position in [`CHARACTERS`].
const TYPO_KINDS: &[[Option<Slip>; 32]; 32] = &{
    let (mut kinds, mut at) = ([[None; 32]; 32], 0);
    while at < 32 * 32 {
        kinds[at / 32][at % 32] = typo_kind(CHARACTERS[at / 32], CHARACTERS[at % 32]);
        at += 1;
    }
    kinds
};

/// For each written character of [`CHARACTERS`], two bit sets of intended ones: for a likely typo, and for any typo.
const INTENDED: &[[u32; 2]; 32] = &{
    let (mut meant, mut at) = ([[0; 2]; 32], 0);
    while at < 32 * 32 {
        let typo_kind = TYPO_KINDS[at / 32][at % 32];
        meant[at / 32][0] |= (matches!(typo_kind, Some(Slip::Likely)) as u32) << (at % 32);
        meant[at / 32][1] |= (typo_kind.is_some() as u32) << (at % 32);
        at += 1;
    }
    meant
};

/// A hash table of all typos: their change of [`Sum::letters`], and the positions in [`CHARACTERS`] of what was written
/// and what was meant. A free slot has the change 0.
const TYPOS: &[(u32, u8, u8); SLOTS] = &{
    let (mut typos, mut at) = ([(0u32, 0u8, 0u8); SLOTS], 0);
    while at < 32 * 32 {
        let (written, meant) = (at / 32, at % 32);
        if TYPO_KINDS[written][meant].is_some() {
            let change = change(written, meant).letters;
            let mut slot = change as usize % SLOTS;
            while typos[slot].0 != 0 {
                slot = (slot + 1) % SLOTS;
            }
            typos[slot] = (change, written as u8, meant as u8);
        }
        at += 1;
    }
    typos
};

const LIKELY_COUNT: usize = {
    let (mut count, mut at) = (0, 0);
    while at < 32 * 32 {
        count += matches!(TYPO_KINDS[at / 32][at % 32], Some(Slip::Likely)) as usize;
        at += 1;
    }
    count
};

/// What undoing each likely typo adds to a sum, and the position in [`CHARACTERS`] of what was written. Sorted by
/// [`Sum::areas`].
const LIKELY: &[(Sum, u8); LIKELY_COUNT] = &{
    let (mut sorted, mut count, mut at) = ([(Sum { areas: 0, letters: 0 }, 0u8); LIKELY_COUNT], 0usize, 0);
    while at < 32 * 32 {
        if matches!(TYPO_KINDS[at / 32][at % 32], Some(Slip::Likely)) {
            let (sum, mut slot) = (change(at / 32, at % 32), count);
            while slot > 0 && sorted[slot - 1].0.areas > sum.areas {
                sorted[slot] = sorted[slot - 1];
                slot -= 1;
            }
            sorted[slot] = (sum, (at / 32) as u8);
            count += 1;
        }
        at += 1;
    }
    sorted
};

const fn typo_kind(written: u8, meant: u8) -> Option<Slip> {
    match (written, meant) {
        _ if written == meant => None,
        (0, b'a'..=b'z') | (b'a'..=b'z', 0) => Some(Slip::Likely),
        _ if are_adjacent_keys(written, meant) || is_misread(written, meant) => Some(Slip::Likely),
        (b'a'..=b'z', b'a'..=b'z') => Some(Slip::Unlikely),
        _ => None,
    }
}

/// Whether one is a digit, and the other a letter that it is misread as.
pub const fn is_misread(one: u8, other: u8) -> bool {
    let (mut found, mut at) = (false, 0);
    while at < MISREAD.len() {
        let (digit, letter) = MISREAD[at];
        found |= (one == digit && other == letter) || (one == letter && other == digit);
        at += 1;
    }
    found
}

/// What undoing a typo adds to a sum, by positions in [`CHARACTERS`].
const fn change(written: usize, meant: usize) -> Sum {
    let (written, meant) = (TERMS[CHARACTERS[written] as usize], TERMS[CHARACTERS[meant] as usize]);
    Sum { areas: meant.areas.wrapping_sub(written.areas), letters: meant.letters.wrapping_sub(written.letters) }
}

/// The finaliser of MurmurHash3.
pub const fn mixed(number: u32) -> u32 {
    let number = (number ^ number >> 16).wrapping_mul(0x85eb_ca6b);
    let number = (number ^ number >> 13).wrapping_mul(0xc2b2_ae35);
    number ^ number >> 16
}

/// The sum of letters of `a` to `z` and digits.
pub fn sum(row: &[u8]) -> Sum {
    row.iter().fold(Sum::default(), |sum, letter| sum + TERMS[usize::from(letter & 127)])
}

/// The positions of the bits that are set.
fn ones(mut bits: u32) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let at = (bits != 0).then_some(bits.trailing_zeros())?;
        bits &= bits - 1;
        Some(at as usize)
    })
}

/// The typos that a name may contain: a bit for each of the [`CHARACTERS`] that it has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Typos(u32);

impl Typos {
    pub fn of(row: &[u8]) -> Self {
        let index_of = |letter: &u8| match letter {
            b'a'..=b'z' => usize::from(letter & 31),
            _ => CHARACTERS.iter().position(|character| character == letter).unwrap_or(0),
        };
        Self(row.iter().fold(1, |characters, letter| characters | 1 << index_of(letter)))
    }

    /// Calls `each` with what undoing each typo up to `worst` adds to the sum.
    pub fn changes(self, worst: Slip, mut each: impl FnMut(Sum)) {
        let kind = match worst {
            Slip::None => return,
            Slip::Likely | Slip::Two => 0,
            Slip::Unlikely => 1,
        };
        for written in ones(self.0) {
            ones(INTENDED[written][kind]).for_each(|meant| each(change(written, meant)));
        }
    }

    /// The [`Self::changes`] of the likely typos, sorted by [`Sum::areas`].
    pub fn likely_changes(self) -> Vec<Sum> {
        let (mut sums, mut count) = (vec![Sum::default(); LIKELY_COUNT], 0);
        // A branch on each typo would be unpredictable.
        for &(sum, written) in LIKELY {
            sums[count] = sum;
            count += ((self.0 >> written) & 1) as usize;
        }
        sums.truncate(count);
        sums
    }

    /// The typo whose undoing adds this to [`Sum::letters`].
    pub fn with_change(self, change: u32) -> Option<Slip> {
        let mut slot = change as usize % SLOTS;
        while TYPOS[slot].0 != 0 && TYPOS[slot].0 != change {
            slot = (slot + 1) % SLOTS;
        }
        // A free slot maps no character to no character, which is no typo.
        let (_, written, meant) = TYPOS[slot];
        TYPO_KINDS[usize::from(written)][usize::from(meant)].filter(|_| self.0 >> written & 1 == 1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use super::*;

    /// Reference implementation: enumerates every change of a fingerprint's sum by one typo.
    fn reference_changes(row: &[u8]) -> BTreeMap<u32, Slip> {
        let (term, mut all) = (|letter: u8| mixed(letter.into()), BTreeMap::new());
        for letter in b'a'..=b'z' {
            all.insert(term(letter), Slip::Likely);
            if row.contains(&letter) {
                all.insert(term(letter).wrapping_neg(), Slip::Likely);
                for meant in (b'a'..=b'z').filter(|meant| *meant != letter) {
                    let typo_kind = if are_adjacent_keys(letter, meant) { Slip::Likely } else { Slip::Unlikely };
                    all.insert(term(meant).wrapping_sub(term(letter)), typo_kind);
                }
            }
        }
        for (written, meant) in MISREAD.into_iter().flat_map(|(digit, letter)| [(digit, letter), (letter, digit)]) {
            all.extend(row.contains(&written).then(|| (term(meant).wrapping_sub(term(written)), Slip::Likely)));
        }
        all
    }

    #[test]
    fn no_two_typos_change_a_sum_alike() {
        let changes: BTreeSet<u32> = TYPOS.iter().map(|typo| typo.0).filter(|change| *change != 0).collect();
        assert_eq!(changes.len(), 26 * 25 + 2 * 26 + 2 * MISREAD.len());
    }

    proptest! {
        #[test]
        fn the_tables_hold_the_typos_of_a_name_and_no_others(name in "[a-z0-9]{1,20}") {
            let (typos, expected) = (Typos::of(name.as_bytes()), reference_changes(name.as_bytes()));
            prop_assert_eq!(sum(name.as_bytes()).letters, name.bytes().map(|it| mixed(it.into())).fold(0, u32::wrapping_add));
            for worst in [Slip::None, Slip::Likely, Slip::Two, Slip::Unlikely] {
                let mut changes = BTreeSet::<u32>::new();
                typos.changes(worst, |change| changes.extend([change.letters]));
                let wanted = expected.iter().filter(|(_, typo_kind)| **typo_kind <= worst).map(|(change, _)| *change);
                prop_assert_eq!(changes, wanted.collect::<BTreeSet<u32>>());
            }
            let (mut likely, mut listed) = (Vec::<Sum>::new(), typos.likely_changes());
            typos.changes(Slip::Likely, |change| likely.push(change));
            prop_assert!(listed.is_sorted_by_key(|change| change.areas));
            likely.sort_unstable();
            listed.sort_unstable();
            prop_assert_eq!(listed, likely);
            for change in TYPOS.iter().map(|typo| typo.0).chain(1..50) {
                prop_assert_eq!(typos.with_change(change), expected.get(&change).copied());
            }
        }
    }
}
