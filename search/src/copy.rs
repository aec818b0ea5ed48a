//! A name as the row of its letters, whatever words they make: is the question a copy of a listed name, begun at any of its
//! words, with one slip at most? A slip may change what words a name is read as (`Adbul Jabbar`, `CORPOATION`, `Timhauck`),
//! and then words alone tell little.
//!
//! Copies are found by their [`Print`]: a sum over the letters, which order and blanks leave as it is and a slip changes in
//! one of a few hundred ways that the question can list. So a name has one key, and no neighbourhood is stored.

use crate::channel::lie_beside;

/// Letters from which a name is told from others with a slip in it, and up to which it is compared.
const SLIP_FROM: usize = 5;
const LETTERS_MAX: usize = 128;
const ALPHABET: std::ops::RangeInclusive<u8> = b'a'..=b'z';
/// Digits and the letters that they are misread for. Otherwise a digit is no slip: `11420` is not `11421`.
const MISREAD: [(u8, u8); 6] = [(b'0', b'o'), (b'1', b'l'), (b'1', b'i'), (b'5', b's'), (b'8', b'b'), (b'6', b'g')];

/// How a copy differs, the likeliest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Slip {
    /// In blanks and signs at most.
    None,
    /// Two letters that changed places, one written twice or left out, a key beside, a misread digit.
    Likely,
    /// Any other letter, instead of one or besides.
    Unlikely,
}

/// The letters and digits of a name in Latin letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Letters {
    row: Box<[u8]>,
    /// A bit for each place where a word begins.
    begins: u128,
    pub print: Print,
}

/// What is kept of a name's letters in an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Print {
    /// Of a number for each letter.
    pub sum: u32,
    /// A bit for each two letters that follow each other, the first one the last; many share a bit.
    pairs: u32,
}

impl Print {
    /// As a number.
    pub fn pack(self) -> u64 {
        u64::from(self.sum) << 32 | u64::from(self.pairs)
    }

    /// Of a number.
    pub fn unpack(number: u64) -> Self {
        Self { sum: (number >> 32) as u32, pairs: number as u32 }
    }
}

impl Letters {
    /// Of words of `a` to `z` and digits; none of no letters, or of more than any name has.
    pub fn of(words: &[String]) -> Option<Self> {
        let row: Box<[u8]> = words.iter().flat_map(|word| word.bytes()).collect();
        if !(1..=LETTERS_MAX).contains(&row.len()) {
            return None;
        }
        let places = words.iter().scan(0, |at, word| Some(std::mem::replace(at, *at + word.len())));
        let begins = places.filter(|at| *at < row.len()).fold(0, |bits, at| bits | 1 << at);
        let sum = row.iter().fold(0u32, |sum, letter| sum.wrapping_add(number(*letter)));
        let pair = |(one, next): (&u8, &u8)| 1 << (mixed(u32::from(*one) << 8 | u32::from(*next)) >> 27);
        let pairs = row.iter().zip(row.iter().cycle().skip(1)).map(pair).fold(0, |bits, bit| bits | bit);
        Some(Self { row, begins, print: Print { sum, pairs } })
    }

    /// How many they are.
    pub fn count(&self) -> u32 {
        self.row.len() as u32
    }

    /// The sums of all names of which this may be a copy, sorted, each with the likeliest slip that leads to it.
    pub fn sums(&self) -> Vec<(u32, Slip)> {
        let own = self.print.sum;
        let instead = |written: u8, meant: u8| own.wrapping_sub(number(written)).wrapping_add(number(meant));
        let mut sums = vec![(own, Slip::None)];
        if self.row.len() >= SLIP_FROM {
            sums.extend(ALPHABET.map(|left_out| (own.wrapping_add(number(left_out)), Slip::Likely)));
            for written in ALPHABET.filter(|letter| self.row.contains(letter)) {
                sums.push((own.wrapping_sub(number(written)), Slip::Likely));
                let slip = |meant| if lie_beside(written, meant) { Slip::Likely } else { Slip::Unlikely };
                sums.extend(ALPHABET.map(|meant| (instead(written, meant), slip(meant))));
            }
            let misread = MISREAD.into_iter().flat_map(|(digit, letter)| [(digit, letter), (letter, digit)]);
            let here = misread.filter(|(written, _)| self.row.contains(written));
            sums.extend(here.map(|(written, meant)| (instead(written, meant), Slip::Likely)));
        }
        sums.sort_unstable();
        sums.dedup_by_key(|(sum, _)| *sum);
        sums
    }

    /// The likeliest slip by which this may be a copy of a name with a print, whose sum is one of [`Letters::sums`] by this
    /// slip; `None` is sure. A slip breaks two pairs of letters, and letters that change places three.
    pub fn may_copy(&self, held: Print, slip: Slip) -> Option<Slip> {
        let own = self.print.pairs;
        match ((own & !held.pairs).count_ones().max((held.pairs & !own).count_ones()), slip) {
            (0, slip) => Some(slip),
            (..=3, Slip::None) => Some(Slip::Likely),
            (..=2, slip) => Some(slip),
            _ => None,
        }
    }

    /// How this is a copy of a listed name, if it is one, and whether it begins at another word.
    pub fn copy_of(&self, held: &Self) -> Option<(Slip, bool)> {
        if self.row.len().abs_diff(held.row.len()) > 1 || self.may_copy(held.print, Slip::None).is_none() {
            return None;
        }
        let asked = self.turns().map(|(at, row)| (slip(&row, &held.row), at > 0));
        let listed = held.turns().skip(1).map(|(_, row)| (slip(&self.row, &row), true));
        let copies = asked.chain(listed).filter_map(|(slip, turned)| Some((slip?, turned)));
        copies.filter(|(slip, _)| *slip == Slip::None || self.row.len() >= SLIP_FROM).min()
    }

    /// The row begun at each of its words, the first one first.
    fn turns(&self) -> impl Iterator<Item = (usize, Vec<u8>)> {
        let places = (0..self.row.len()).filter(|at| self.begins >> at & 1 == 1);
        places.map(|at| (at, [&self.row[at..], &self.row[..at]].concat()))
    }
}

/// The one slip by which a row is written for another, if one is enough.
fn slip(written: &[u8], meant: &[u8]) -> Option<Slip> {
    let same = written.iter().zip(meant).take_while(|(a, b)| a == b).count();
    let rest = (&written[same..], &meant[same..]);
    let end = rest.0.iter().rev().zip(rest.1.iter().rev()).take_while(|(a, b)| a == b).count();
    let letter = u8::is_ascii_lowercase;
    let likely = match (&rest.0[..rest.0.len() - end], &rest.1[..rest.1.len() - end]) {
        ([], []) => return Some(Slip::None),
        ([], [left_out]) if letter(left_out) => true,
        ([added], []) if letter(added) => {
            let around = [same.checked_sub(1), Some(same)].into_iter().filter_map(|at| meant.get(at?));
            around.into_iter().any(|other| other == added || lie_beside(*other, *added))
        }
        ([a], [b]) if letter(a) && letter(b) => lie_beside(*a, *b),
        ([a], [b]) if MISREAD.contains(&(*a, *b)) || MISREAD.contains(&(*b, *a)) => true,
        ([a, b], [c, d]) if a == d && b == c && letter(a) && letter(b) => true,
        _ => return None,
    };
    Some(if likely { Slip::Likely } else { Slip::Unlikely })
}

/// What a letter adds to a sum.
fn number(letter: u8) -> u32 {
    mixed(letter.into())
}

/// The finaliser of MurmurHash3.
fn mixed(number: u32) -> u32 {
    let number = (number ^ number >> 16).wrapping_mul(0x85eb_ca6b);
    let number = (number ^ number >> 13).wrapping_mul(0xc2b2_ae35);
    number ^ number >> 16
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn letters(name: &str) -> Letters {
        Letters::of(&name.split(' ').map(String::from).collect::<Vec<_>>()).expect("letters")
    }

    #[test]
    fn a_copy_has_one_slip_at_most_and_begins_at_any_word() {
        for (asked, held, copy) in [
            ("timhauck", "tim hauck", Some((Slip::None, false))),
            ("hauck tim", "tim hauck", Some((Slip::None, true))),
            ("haucktim", "tim hauck", Some((Slip::None, true))),
            ("adbul jabbar", "abdul jabbar", Some((Slip::Likely, false))),
            ("jabar abdul", "abdul jabbar", Some((Slip::Likely, true))),
            ("arizona 5 a", "arizona s a", Some((Slip::Likely, false))),
            ("smitj", "smith", Some((Slip::Likely, false))),
            ("smitz", "smith", Some((Slip::Unlikely, false))),
            ("smiith", "smith", Some((Slip::Likely, false))),
            ("smiqth", "smith", Some((Slip::Unlikely, false))),
            ("hacuk tum", "tim hauck", None),
            ("ucktimha", "tim hauck", None),
            ("li na", "li ma", None),
            ("11421 corp", "11420 corp", None),
            ("11402 corp", "11420 corp", None),
            ("1142 corp", "11420 corp", None),
        ] {
            assert_eq!(letters(asked).copy_of(&letters(held)), copy, "{asked} / {held}");
        }
    }

    proptest! {
        #[test]
        fn each_copy_is_found_by_its_print(
            words in proptest::collection::vec("[a-z]{3,8}|[ab5s]{3,5}", 2..4), turn in 0usize..2,
            (at, edit, letter) in (0usize..30, 0u8..5, proptest::sample::select(&b"abqsxz5"[..])),
        ) {
            let held = Letters::of(&words).expect("letters");
            let mut row = [&words[turn..], &words[..turn]].concat().concat().into_bytes();
            let at = at % (row.len() - 1);
            let of_letters = [row[at], row[at + 1], letter].iter().all(u8::is_ascii_lowercase);
            match edit {
                0 => drop(row.remove(at)),
                1 => row.insert(at, letter),
                2 => row.swap(at, at + 1),
                3 => row[at] = letter,
                _ => {}
            }
            let asked = letters(&String::from_utf8(row).expect("ascii"));
            prop_assert!(asked.copy_of(&held).is_some() || !of_letters);
            if let Some((slip, _)) = asked.copy_of(&held) {
                let by_sum = asked.sums().into_iter().find(|(sum, _)| *sum == held.print.sum);
                let likeliest = by_sum.and_then(|(_, slip)| asked.may_copy(held.print, slip));
                prop_assert!(likeliest.is_some_and(|likeliest| likeliest <= slip), "{:?} {:?}", likeliest, slip);
            }
            prop_assert_eq!(Print::unpack(held.print.pack()), held.print);
        }
    }
}
