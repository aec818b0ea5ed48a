//! A name as the row of its letters, whatever words they make: is the question a copy of a listed name, begun at any of its
//! words, with one slip at most, or two likely ones? A slip may change what words a name is read as (`Adbul Jabbar`, `CORPOATION`, `Timhauck`),
//! and then words alone tell little.
//!
//! Copies are found by their [`Print`]: a sum over the letters, which order and blanks leave as it is and a slip changes in
//! one of a few hundred ways that the question can list, two in a few thousand. So a name has one key, and no neighbourhood is stored.

use crate::channel::lie_beside;
use crate::distance::Pattern;

/// Letters from which a name is told from others with a slip in it, with two, and up to which it is compared.
const SLIP_FROM: usize = 5;
const TWO_SLIPS_FROM: usize = 7;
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
    /// Two of these.
    Two,
    /// Any other letter, instead of one or besides.
    Unlikely,
}

/// The letters and digits of a name in Latin letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Letters {
    pub row: Box<[u8]>,
    /// A bit for each place where a word begins.
    pub begins: u128,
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

    /// How many of them stand in both in the same order, in hundredths of all.
    pub fn in_common(&self, other: &Self) -> u32 {
        Pattern::of(&self.row).in_common(&other.row)
    }

    /// The sums of all names of which this may be a copy with one slip at most, sorted, each with the likeliest slip that leads to it.
    fn sums(&self) -> Vec<(u32, Slip)> {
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

    /// The row begun at each of its words, the first one first.
    fn turns(&self) -> impl Iterator<Item = (usize, Vec<u8>)> {
        let places = (0..self.row.len()).filter(|at| self.begins >> at & 1 == 1);
        places.map(|at| (at, [&self.row[at..], &self.row[..at]].concat()))
    }
}

/// The letters of a question, with the names of which they may be a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Originals {
    pub letters: Letters,
    /// See [`Letters::sums`].
    sums: Vec<(u32, Slip)>,
    /// What a likely slip adds to the sum, sorted, nothing first; empty where two are not looked for.
    steps: Vec<u32>,
}

impl Originals {
    /// `is_strange`: it has a word that nobody is known to bear, as two slips nearly always leave one.
    pub fn of(letters: Letters, is_strange: bool) -> Self {
        let (sums, with_two) = (letters.sums(), is_strange && letters.row.len() >= TWO_SLIPS_FROM);
        let likely = sums.iter().filter(|(_, slip)| with_two && *slip <= Slip::Likely);
        let mut steps: Vec<u32> = likely.map(|(sum, _)| sum.wrapping_sub(letters.print.sum)).collect();
        steps.sort_unstable();
        Self { letters, sums, steps }
    }

    /// The sums of all of them whose slip is wanted, some twice. Of who wants a slip, the likelier ones are wanted too.
    pub fn sums(&self, is_wanted: impl Fn(Slip) -> bool) -> Vec<u32> {
        let worst = [Slip::Unlikely, Slip::Two, Slip::Likely, Slip::None].into_iter().find(|slip| is_wanted(*slip));
        let mut sums: Vec<u32> =
            self.sums.iter().filter(|(_, slip)| Some(*slip) <= worst).map(|(sum, _)| *sum).collect();
        for (at, one) in self.steps.iter().enumerate().skip(1).filter(|_| Some(Slip::Two) <= worst) {
            let after_one = self.letters.print.sum.wrapping_add(*one);
            sums.extend(self.steps[at..].iter().map(|other| after_one.wrapping_add(*other)));
        }
        sums
    }

    /// The likeliest slip by which the question may be a copy of a name with this print; `None` is sure. A slip breaks two pairs of
    /// letters, and letters that change places, which leave the sum as it is, three.
    pub fn may_have(&self, held: Print) -> Option<Slip> {
        let own = self.letters.print;
        let broken = (own.pairs & !held.pairs).count_ones().max((held.pairs & !own.pairs).count_ones());
        if broken > 6 {
            return None;
        }
        let by_one = self.sums.binary_search_by_key(&held.sum, |(sum, _)| *sum).ok().map(|at| self.sums[at].1);
        let rest = |one: &u32| held.sum.wrapping_sub(own.sum).wrapping_sub(*one);
        match (broken, by_one) {
            (0, Some(Slip::None)) => Some(Slip::None),
            (..=3, Some(Slip::None)) | (..=2, Some(Slip::Likely)) => Some(Slip::Likely),
            (..=6, Some(Slip::None)) | (..=5, Some(Slip::Likely)) if !self.steps.is_empty() => Some(Slip::Two),
            (..=4, _) if self.steps.iter().any(|one| self.steps.binary_search(&rest(one)).is_ok()) => Some(Slip::Two),
            (..=2, by_one) => by_one,
            _ => None,
        }
    }

    /// How the question is a copy of a listed name, if it is one, and whether it begins at another word.
    pub fn slip_from(&self, held: &Letters) -> Option<(Slip, bool)> {
        // What the print rules out is never looked up, so it must not be scored either.
        let likeliest = self.may_have(held.print)?;
        self.slips_from(held).filter(|(slip, _)| *slip >= likeliest).min()
    }

    /// Each way in which it is one, by the letters alone.
    fn slips_from(&self, held: &Letters) -> impl Iterator<Item = (Slip, bool)> {
        let own = &self.letters;
        let slips = |written: &[u8], meant: &[u8]| {
            let two = || (!self.steps.is_empty() && likely_slips(written, meant).is_some()).then_some(Slip::Two);
            slip(written, meant).or_else(two)
        };
        let asked = own.turns().map(move |(at, row)| (slips(&row, &held.row), at > 0));
        let listed = held.turns().skip(1).map(move |(_, row)| (slips(&own.row, &row), true));
        let copies = asked.chain(listed).filter_map(|(slip, turned)| Some((slip?, turned)));
        copies.filter(|(slip, _)| *slip == Slip::None || own.row.len() >= SLIP_FROM)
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

/// By how many likely slips a row is written for another, if two are enough.
pub(crate) fn likely_slips(written: &[u8], meant: &[u8]) -> Option<u32> {
    if written.len().abs_diff(meant.len()) > 2 {
        return None;
    }
    let is_likely = |written: &[u8], meant: &[u8]| slip(written, meant) == Some(Slip::Likely);
    if is_likely(written, meant) {
        return Some(1);
    }
    // The first one ends within two letters of where the words part, on each side.
    let same = written.iter().zip(meant).take_while(|(a, b)| a == b).count();
    let from = same.saturating_sub(1);
    let parts =
        |(one, other): (usize, usize)| written.split_at_checked(same + one).zip(meant.split_at_checked(same + other));
    let mut parted = [(1, 1), (1, 0), (0, 1), (2, 1), (2, 2)].into_iter().filter_map(parts);
    parted.any(|(one, other)| is_likely(&one.0[from..], &other.0[from..]) && is_likely(one.1, other.1)).then_some(2)
}

/// What a letter adds to a sum.
fn number(letter: u8) -> u32 {
    mixed(letter.into())
}

/// The finaliser of MurmurHash3.
pub(crate) fn mixed(number: u32) -> u32 {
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
            assert_eq!(Originals::of(letters(asked), false).slip_from(&letters(held)), copy, "{asked} / {held}");
        }
    }

    #[test]
    fn two_slips_are_a_copy_where_both_are_likely_and_the_name_is_long_enough() {
        for (asked, held, copy) in [
            ("hacuk tum", "tim hauck", Some((Slip::Two, true))),
            ("yalibqn", "taliban", Some((Slip::Two, false))),
            ("orimsar lrda", "orimar ltda", Some((Slip::Two, false))),
            ("malibqn", "taliban", None),
            ("li minf", "li jing", None),
        ] {
            assert_eq!(Originals::of(letters(asked), true).slip_from(&letters(held)), copy, "{asked} / {held}");
        }
    }

    #[test]
    fn slips_of_a_word_are_counted_where_each_is_likely() {
        for (written, slips) in [
            ("hammid", Some(1)),
            ("hamnyud", Some(2)),
            ("ahmmdu", Some(2)),
            ("hammad", None),
            ("jammad", None),
            ("jsmmid", None),
        ] {
            assert_eq!(likely_slips(written.as_bytes(), b"hammud"), slips, "{written}");
        }
    }

    proptest! {
        #[test]
        fn any_two_likely_slips_are_found(
            name in Just(b"qwertasdfgzxcv".to_vec()).prop_shuffle(), slips in [(7usize..13, 0u8..4), (0usize..4, 0u8..4)],
        ) {
            let mut row = name.clone();
            for (at, edit) in slips {
                match edit {
                    0 => drop(row.remove(at)),
                    1 => row.insert(at, row[at]),
                    2 => row.swap(at, at + 1),
                    _ => row[at] = ALPHABET.into_iter().find(|key| lie_beside(row[at], *key)).expect("a key beside"),
                }
            }
            let [asked, held] = [row, name].map(|row| letters(&String::from_utf8(row).expect("ascii")));
            let asked = Originals::of(asked, true);
            prop_assert_eq!(asked.slip_from(&held), Some((Slip::Two, false)));
            prop_assert!(asked.sums(|wanted| wanted <= Slip::Two).contains(&held.print.sum));
        }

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
            let asked = Originals::of(letters(&String::from_utf8(row).expect("ascii")), turn == 0);
            prop_assert!(asked.slip_from(&held).is_some() || !of_letters);
            if let Some((slip, _)) = asked.slips_from(&held).filter(|(slip, _)| *slip != Slip::Two).min() {
                prop_assert!(asked.may_have(held.print).is_some_and(|likeliest| likeliest <= slip), "{:?}", slip);
            }
            if let Some((slip, _)) = asked.slip_from(&held) {
                prop_assert!(asked.sums(|wanted| wanted <= slip).contains(&held.print.sum), "{:?}", slip);
            }
            prop_assert_eq!(Print::unpack(held.print.pack()), held.print);
        }
    }
}
