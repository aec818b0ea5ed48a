//! Compares names as letter sequences, ignoring word boundaries. The query is a copy of a listed name if it has the
//! same letters, starting at any word, with at most one typo or two likely ones. This matters because a typo can change
//! how a name is tokenised (`Adbul Jabbar`, `CORPOATION`, `Timhauck`), which defeats matching by words.
//!
//! Copies are found by [`Fingerprint`], a sum over the letters that ignores order and spaces. One typo changes it in a
//! few hundred ways and two in a few thousand, which the query enumerates. So the index stores one key per name and no
//! neighbourhood.

use std::ops::Deref;

use crate::compare::distance::Pattern;
use crate::compare::sums::{self, Sum, Typos, is_misread, mixed};
use crate::tables::channel::are_adjacent_keys;

/// The fewest letters for matching with one typo and with two, and the most letters compared.
const ONE_TYPO_FROM: usize = 5;
const TWO_TYPOS_FROM: usize = 7;
const LETTERS_MAX: usize = 128;

/// The typos by which a copy differs, likeliest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Slip {
    /// At most spaces and punctuation differ.
    None,
    /// A transposition, a doubled or missing letter, an adjacent key or a misread digit.
    Likely,
    /// Two likely typos.
    Two,
    /// Any other substituted or inserted letter.
    Unlikely,
}

/// The letters and digits of a name in Latin letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Letters<R = Box<[u8]>> {
    pub row: R,
    /// A bit for each position where a word begins.
    pub begins: u128,
    pub fingerprint: Fingerprint,
}

/// What an index keeps of a name's letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fingerprint {
    /// The sum of the letters' hashes.
    pub sum: u32,
    /// A hashed bit for each pair of consecutive letters, wrapping around at the end.
    pub pairs: u32,
}

impl Fingerprint {
    pub fn pack(self) -> u64 {
        u64::from(self.sum) << 32 | u64::from(self.pairs)
    }

    pub fn unpack(number: u64) -> Self {
        Self { sum: (number >> 32) as u32, pairs: number as u32 }
    }
}

impl Letters {
    /// The row must consist of `a` to `z` and digits. `None` if there are no letters or more than [`LETTERS_MAX`].
    pub fn new(row: Box<[u8]>, begins: u128) -> Option<Self> {
        let mut last = *row.last().filter(|_| row.len() <= LETTERS_MAX)?;
        let mut pairs = 0;
        for &next in &row {
            pairs |= 1 << (mixed(u32::from(last) << 8 | u32::from(next)) >> 27);
            last = next;
        }
        let (begins, sum) = (begins & (u128::MAX >> (LETTERS_MAX - row.len())), sums::sum(&row).letters);
        Some(Self { row, begins, fingerprint: Fingerprint { sum, pairs } })
    }

    pub fn borrowed(&self) -> Letters<&[u8]> {
        Letters { row: &self.row[..], begins: self.begins, fingerprint: self.fingerprint }
    }
}

impl<R: Deref<Target = [u8]>> Letters<R> {
    pub fn count(&self) -> u32 {
        self.row.len() as u32
    }

    /// The positions where words begin, from 0.
    fn starts(&self) -> impl Iterator<Item = usize> {
        (0..self.row.len()).filter(|at| self.begins >> at & 1 == 1)
    }

    /// Calls `with` with the rotation that starts at a position.
    fn turned<T>(&self, at: usize, with: impl FnOnce(&[u8]) -> T) -> T {
        let (mut row, (first, last)) = ([0; LETTERS_MAX], self.row.split_at(at));
        row[..last.len()].copy_from_slice(last);
        row[last.len()..self.row.len()].copy_from_slice(first);
        with(&row[..self.row.len()])
    }
}

/// The letters of a query, with the typos by which it may be a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Originals {
    pub letters: Letters,
    pattern: Box<Pattern>,
    typos: Typos,
    /// How undoing each likely typo changes the sum, sorted by [`Sum::areas`]. Empty if two typos are not considered.
    steps: Vec<Sum>,
}

impl Originals {
    /// Prepares a query's letters. `has_unattested` means that the name has a word that the tables do not know as a
    /// name, as it nearly always does after two typos.
    pub fn of(letters: Letters, has_unattested: bool) -> Self {
        let typos = if letters.row.len() >= ONE_TYPO_FROM { Typos::of(&letters.row) } else { Typos::default() };
        let may_have_two = has_unattested && letters.row.len() >= TWO_TYPOS_FROM;
        let steps = if may_have_two { typos.likely_changes() } else { Vec::new() };
        Self { pattern: Box::new(Pattern::of(&letters.row)), letters, typos, steps }
    }

    /// The longest common subsequence with a name, as a percentage of the mean length.
    pub fn in_common(&self, other: &[u8]) -> u32 {
        self.pattern.in_common(other)
    }

    /// The fingerprint sums for all requested typos, sorted and distinct, except those that no listed name can have.
    /// Requesting a typo includes all likelier ones. For each [`Sum::areas`] that a listed name may have, `listed`
    /// returns a filter for [`Sum::letters`].
    pub fn sums<F: Fn(u32) -> bool>(
        &self,
        is_wanted: impl Fn(Slip) -> bool,
        listed: impl Fn(u32) -> Option<F>,
    ) -> Vec<u32> {
        let worst = [Slip::Unlikely, Slip::Two, Slip::Likely, Slip::None].into_iter().find(|typo| is_wanted(*typo));
        let Some(worst) = worst else { return Vec::new() };
        let (written_sum, mut found) = (sums::sum(&self.letters.row), Vec::new());
        let mut consider = |sum: Sum| {
            if listed(sum.areas).is_some_and(|may_have| may_have(sum.letters)) {
                found.push(sum.letters);
            }
        };
        consider(written_sum);
        self.typos.changes(worst, |change| consider(written_sum + change));
        let steps = if Slip::Two <= worst { &self.steps[..] } else { &[] };
        let mut groups: Vec<&[Sum]> = Vec::with_capacity(steps.len());
        groups.extend(steps.chunk_by(|one, next| one.areas == next.areas));
        let mut passed: Vec<(F, &[Sum], &[Sum])> = Vec::with_capacity(2 * steps.len());
        for (first, &ones) in groups.iter().enumerate() {
            for &others in &groups[first..] {
                if let Some(may_have) = listed((written_sum + ones[0] + others[0]).areas) {
                    passed.push((may_have, ones, others));
                }
            }
        }
        // Touch all filters first, so that their cache misses overlap.
        std::hint::black_box(passed.iter().fold(false, |all, (may_have, ..)| all ^ may_have(0)));
        for (may_have, ones, others) in passed {
            let is_one_group = ones[0].areas == others[0].areas;
            for (at, one) in ones.iter().enumerate() {
                let others = &others[if is_one_group { at } else { 0 }..];
                let sums = others.iter().map(|other| (written_sum + *one + *other).letters);
                found.extend(sums.filter(|letters| may_have(*letters)));
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    /// The likeliest typo that could turn a name with this fingerprint into the query; `None` rules it out. A typo
    /// breaks two letter pairs. A transposition breaks three and leaves the sum unchanged.
    pub fn may_have(&self, original: Fingerprint) -> Option<Slip> {
        let written_fingerprint = self.letters.fingerprint;
        let broken = (written_fingerprint.pairs & !original.pairs)
            .count_ones()
            .max((original.pairs & !written_fingerprint.pairs).count_ones());
        if broken > 6 {
            return None;
        }
        let change = original.sum.wrapping_sub(written_fingerprint.sum);
        let by_one = if change == 0 { Some(Slip::None) } else { self.typos.with_change(change) };
        let leaves_one = |step: &Sum| self.typos.with_change(change.wrapping_sub(step.letters)) == Some(Slip::Likely);
        match (broken, by_one) {
            (0, Some(Slip::None)) => Some(Slip::None),
            (..=3, Some(Slip::None)) | (..=2, Some(Slip::Likely)) => Some(Slip::Likely),
            (..=6, Some(Slip::None)) | (..=5, Some(Slip::Likely)) if !self.steps.is_empty() => Some(Slip::Two),
            (..=4, _) if self.steps.iter().any(leaves_one) => Some(Slip::Two),
            (..=2, by_one) => by_one,
            _ => None,
        }
    }

    /// If the query is a copy of a listed name: the typo, and whether it starts at another word.
    pub fn typo_from<R: Deref<Target = [u8]>>(&self, original: &Letters<R>) -> Option<(Slip, bool)> {
        // What the fingerprint rules out is never looked up, so it must not be scored either.
        let likeliest = self.may_have(original.fingerprint)?;
        self.typos_from(original).filter(|(typo, _)| *typo >= likeliest).min()
    }

    /// Every way in which the query is a copy, ignoring fingerprints.
    fn typos_from<R: Deref<Target = [u8]>>(&self, original: &Letters<R>) -> impl Iterator<Item = (Slip, bool)> {
        let written_letters = &self.letters;
        let typos = |written: &[u8], meant: &[u8]| {
            let two = || (!self.steps.is_empty() && likely_typos(written, meant).is_some()).then_some(Slip::Two);
            typo(written, meant).or_else(two)
        };
        let query = written_letters
            .starts()
            .map(move |at| (written_letters.turned(at, |row| typos(row, &original.row)), at > 0));
        let listed = original
            .starts()
            .skip(1)
            .map(move |at| (original.turned(at, |row| typos(&written_letters.row, row)), true));
        let copies = query.chain(listed).filter_map(|(typo, turned)| Some((typo?, turned)));
        copies.filter(|(typo, _)| *typo == Slip::None || written_letters.row.len() >= ONE_TYPO_FROM)
    }
}

/// The single typo that turns `meant` into `written`, if there is one.
fn typo(written: &[u8], meant: &[u8]) -> Option<Slip> {
    let same = written.iter().zip(meant).take_while(|(a, b)| a == b).count();
    let rest = (&written[same..], &meant[same..]);
    let end = rest.0.iter().rev().zip(rest.1.iter().rev()).take_while(|(a, b)| a == b).count();
    let letter = u8::is_ascii_lowercase;
    let likely = match (&rest.0[..rest.0.len() - end], &rest.1[..rest.1.len() - end]) {
        ([], []) => return Some(Slip::None),
        ([], [left_out]) if letter(left_out) => true,
        ([added], []) if letter(added) => {
            let around = [same.checked_sub(1), Some(same)].into_iter().filter_map(|at| meant.get(at?));
            around.into_iter().any(|other| other == added || are_adjacent_keys(*other, *added))
        }
        ([a], [b]) if letter(a) && letter(b) => are_adjacent_keys(*a, *b),
        ([a], [b]) if is_misread(*a, *b) => true,
        ([a, b], [c, d]) if a == d && b == c && letter(a) && letter(b) => true,
        _ => return None,
    };
    Some(if likely { Slip::Likely } else { Slip::Unlikely })
}

/// The number of likely typos that turn `meant` into `written`, if it is one or two.
pub(crate) fn likely_typos(written: &[u8], meant: &[u8]) -> Option<u32> {
    if written.len().abs_diff(meant.len()) > 2 {
        return None;
    }
    let is_likely = |written: &[u8], meant: &[u8]| typo(written, meant) == Some(Slip::Likely);
    if is_likely(written, meant) {
        return Some(1);
    }
    // On both sides, the first typo ends within two letters of the first difference.
    let same = written.iter().zip(meant).take_while(|(a, b)| a == b).count();
    let from = same.saturating_sub(1);
    let parts =
        |(one, other): (usize, usize)| written.split_at_checked(same + one).zip(meant.split_at_checked(same + other));
    let mut parted = [(1, 1), (1, 0), (0, 1), (2, 1), (2, 2)].into_iter().filter_map(parts);
    parted.any(|(one, other)| is_likely(&one.0[from..], &other.0[from..]) && is_likely(one.1, other.1)).then_some(2)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn letters(name: &str) -> Letters {
        let starts = name.split(' ').scan(0, |at, word| Some(std::mem::replace(at, *at + word.len())));
        let begins = starts.fold(0, |bits, at| bits | 1 << at);
        Letters::new(name.replace(' ', "").into_bytes().into(), begins).expect("letters")
    }

    /// A list of one name.
    fn only(name: &Letters) -> impl Fn(u32) -> Option<Box<dyn Fn(u32) -> bool>> {
        let sum = sums::sum(&name.row);
        move |areas| (areas == sum.areas).then(|| Box::new(move |letters| letters == sum.letters) as _)
    }

    #[test]
    fn a_copy_has_at_most_one_typo_and_begins_at_any_word() {
        for (query, original, copy) in [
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
            assert_eq!(
                Originals::of(letters(query), false).typo_from(&letters(original)),
                copy,
                "{query} / {original}"
            );
        }
    }

    #[test]
    fn a_long_name_with_two_likely_typos_is_a_copy() {
        for (query, original, copy) in [
            ("hacuk tum", "tim hauck", Some((Slip::Two, true))),
            ("yalibqn", "taliban", Some((Slip::Two, false))),
            ("orimsar lrda", "orimar ltda", Some((Slip::Two, false))),
            ("malibqn", "taliban", None),
            ("li minf", "li jing", None),
        ] {
            assert_eq!(Originals::of(letters(query), true).typo_from(&letters(original)), copy, "{query} / {original}");
        }
    }

    #[test]
    fn only_likely_typos_are_counted() {
        for (written, typos) in [
            ("hammid", Some(1)),
            ("hamnyud", Some(2)),
            ("ahmmdu", Some(2)),
            ("hammad", None),
            ("jammad", None),
            ("jsmmid", None),
        ] {
            assert_eq!(likely_typos(written.as_bytes(), b"hammud"), typos, "{written}");
        }
    }

    proptest! {
        #[test]
        fn any_two_likely_typos_are_found(
            name in Just(b"qwertasdfgzxcv".to_vec()).prop_shuffle(), typos in [(7usize..13, 0u8..4), (0usize..4, 0u8..4)],
        ) {
            let mut row = name.clone();
            for (at, edit) in typos {
                match edit {
                    0 => drop(row.remove(at)),
                    1 => row.insert(at, row[at]),
                    2 => row.swap(at, at + 1),
                    _ => row[at] = (b'a'..=b'z').find(|key| are_adjacent_keys(row[at], *key)).expect("a key beside"),
                }
            }
            let [query, original] = [row, name].map(|row| letters(&String::from_utf8(row).expect("ascii")));
            let query = Originals::of(query, true);
            prop_assert_eq!(query.typo_from(&original), Some((Slip::Two, false)));
            prop_assert!(query.sums(|wanted| wanted <= Slip::Two, only(&original)) == [original.fingerprint.sum]);
        }

        #[test]
        fn each_copy_is_found_by_its_fingerprint(
            words in proptest::collection::vec("[a-z]{3,8}|[ab5s]{3,5}", 2..4), turn in 0usize..2,
            (at, edit, letter) in (0usize..30, 0u8..5, proptest::sample::select(&b"abqsxz5"[..])),
        ) {
            let original = letters(&words.join(" "));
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
            let query = Originals::of(letters(&String::from_utf8(row).expect("ascii")), turn == 0);
            prop_assert!(query.typo_from(&original).is_some() || !of_letters);
            if let Some((typo, _)) = query.typos_from(&original).filter(|(typo, _)| *typo != Slip::Two).min() {
                prop_assert!(query.may_have(original.fingerprint).is_some_and(|likeliest| likeliest <= typo), "{:?}", typo);
            }
            if let Some((typo, _)) = query.typo_from(&original) {
                prop_assert!(query.sums(|wanted| wanted <= typo, only(&original)) == [original.fingerprint.sum], "{:?}", typo);
            }
            prop_assert_eq!(Fingerprint::unpack(original.fingerprint.pack()), original.fingerprint);
        }
    }
}
