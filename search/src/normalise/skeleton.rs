//! Two forms of a Latin word that survive differences in spelling. The folded form merges the usual spellings of a
//! sound. The skeleton keeps only its consonants, because Arabic and Hebrew write few vowels.
//!
//! These forms mainly select which words are compared (`compare::pair`); weights come from the learned tables.

use std::hint::select_unpredictable;

/// For a letter and the next one, by [`place`]: the bits that folding flips in the first, and whether it takes both.
const PAIRS: &[[(u8, bool); 27]; 27] = &{
    let (mut pairs, mut at) = ([[(0, false); 27]; 27], 0);
    while at < 27 * 27 {
        let (this, next) = (b'a' + (at / 27) as u8, b'a' + (at % 27) as u8);
        let (letter, takes_both) = folded_pair(this, next);
        pairs[at / 27][at % 27] = (letter ^ this, takes_both);
        at += 1;
    }
    pairs
};
/// A bit for each vowel and for each consonant, by [`place`].
const VOWELS: u32 = 0b01_0001_0000_0100_0001_0001_0001;
const CONSONANTS: u32 = ((1 << 26) - 1) ^ VOWELS;

/// The folded form: doubled letters become single, `ph` becomes `f`, `ou` and `oo` become `u`, `ee` and `y` become `i`,
/// `ck`, `q` and most `c` become `k`, and `z` becomes `s`. An `h` is dropped after a consonant or if no vowel follows.
pub fn fold(latin: &str) -> String {
    let mut folded = Vec::with_capacity(latin.len());
    fold_into(latin.as_bytes(), &mut folded);
    String::from_utf8(folded).unwrap_or_default()
}

/// Appends the folded form. A query folds hundreds of letters, and branches on them are unpredictable, so it has none.
pub fn fold_into(letters: &[u8], folded: &mut Vec<u8>) {
    let has = |set: u32, letter: u8| (set >> place(letter)) & 1 == 1;
    let from = folded.len();
    folded.extend_from_slice(letters);
    let slots = &mut folded[from..];
    let (mut length, mut last, mut is_taken) = (0, 0u8, false);
    for (at, &this) in letters.iter().enumerate() {
        let next = letters.get(at + 1).copied().unwrap_or(0);
        let (flipped, takes_both) = PAIRS[place(this)][place(next)];
        let letter = this ^ flipped;
        let is_silent = (letter == b'h') & (has(CONSONANTS, last) | !has(VOWELS, next));
        let is_doubled = (letter == last) & letter.is_ascii_lowercase();
        let is_dropped = is_taken | is_silent | is_doubled;
        slots[length] = letter;
        length += usize::from(!is_dropped);
        last = select_unpredictable(is_dropped, last, letter);
        is_taken = takes_both & !is_taken;
    }
    folded.truncate(from + length);
}

/// A letter's place in the alphabet, from 0; 26 for any other byte.
#[inline]
fn place(byte: u8) -> usize {
    usize::from(byte.wrapping_sub(b'a').min(26))
}

/// What a letter becomes before another, and whether that stands for both.
const fn folded_pair(this: u8, next: u8) -> (u8, bool) {
    match (this, next) {
        (b'p', b'h') => (b'f', true),
        (b'o', b'u') | (b'o', b'o') => (b'u', true),
        (b'e', b'e') => (b'i', true),
        (b'd', b'j') => (b'j', true),
        (b'c', b'h') => (b'c', true),
        (b'c', b'e' | b'i' | b'y') => (b's', false),
        (b'c', b'k') => (b'k', true),
        (b'c' | b'q', _) => (b'k', false),
        (b'y', _) => (b'i', false),
        (b'z', _) => (b's', false),
        _ => (this, false),
    }
}

/// The folded form after undoing OCR errors: `rn` becomes `m`, `cl` becomes `d` and `vv` becomes `w`.
pub fn fold_ocr(latin: &str) -> String {
    fold(&latin.replace("rn", "m").replace("cl", "d").replace("vv", "w"))
}

/// The skeleton of a folded word: no vowels, no `w` and no repeated letters.
pub fn of_folded(folded: &str) -> String {
    let mut skeleton = String::with_capacity(folded.len());
    skeleton_letters(folded.as_bytes()).for_each(|letter| skeleton.push(char::from(letter)));
    skeleton
}

/// Appends the skeleton of a word that is not folded yet.
pub fn append_skeleton(latin: &[u8], skeleton: &mut Vec<u8>) {
    let from = skeleton.len();
    fold_into(latin, skeleton);
    let mut to = from;
    for at in from..skeleton.len() {
        let letter = skeleton[at];
        if is_kept(letter) && (to == from || skeleton[to - 1] != letter) {
            skeleton[to] = letter;
            to += 1;
        }
    }
    skeleton.truncate(to);
}

fn is_kept(letter: u8) -> bool {
    !vowel(letter) && letter != b'w'
}

fn skeleton_letters(folded: &[u8]) -> impl Iterator<Item = u8> {
    let mut last = 0;
    let kept = |letter: &u8| is_kept(*letter);
    folded.iter().copied().filter(kept).filter(move |letter| std::mem::replace(&mut last, *letter) != *letter)
}

/// Whether two words have the same consonants, and at least `least` of them.
pub fn same_consonants(a: &str, b: &str, least: usize) -> bool {
    consonants(a).eq(consonants(b)) && consonants(a).count() >= least
}

/// The consonants of a word as written, without repeats. Among short words that share a skeleton, they identify those
/// that are likely to be one name, such as `Wahbi` and `Wehbe`.
pub fn consonants(latin: &str) -> impl Iterator<Item = u8> {
    let mut last = 0;
    let consonant = |letter: &u8| !vowel(*letter);
    latin.bytes().filter(consonant).filter(move |letter| std::mem::replace(&mut last, *letter) != *letter)
}

pub fn vowel(letter: u8) -> bool {
    matches!(letter, b'a' | b'e' | b'i' | b'o' | b'u' | b'y')
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn spellings_of_one_sound_are_one() {
        for (a, b) in
            [("philippe", "filip"), ("mohammed", "mohamed"), ("khoury", "kouri"), ("zayid", "saiid"), ("nicky", "niki")]
        {
            let (a, b) = (fold(a), fold(b));
            assert!(strsim::osa_distance(&a, &b) <= 1, "{a} {b}");
        }
        for (a, b) in [("hussein", "hosayn"), ("muhammad", "mohamed"), ("oualid", "walid"), ("chernov", "tchernov")] {
            let (a, b) = (of_folded(&fold(a)), of_folded(&fold(b)));
            assert!(a == b || strsim::osa_distance(&a, &b) <= 1, "{a} {b}");
        }
    }

    /// Folds without the tables.
    fn folded_by_the_rules(letters: &[u8]) -> Vec<u8> {
        let (mut folded, mut at, mut last) = (Vec::new(), 0, 0u8);
        while at < letters.len() {
            let (letter, takes_both) = folded_pair(letters[at], letters.get(at + 1).copied().unwrap_or(0));
            at += 1 + usize::from(takes_both);
            let is_silent =
                (!vowel(last) && last.is_ascii_lowercase()) || !letters.get(at).is_some_and(|it| vowel(*it));
            let is_dropped = (letter == b'h' && is_silent) || (letter == last && letter.is_ascii_lowercase());
            if !is_dropped {
                folded.push(letter);
                last = letter;
            }
        }
        folded
    }

    proptest! {
        #[test]
        fn the_tables_fold_as_the_rules_do(word in "[a-z0-9_{é]{0,20}|[acehkopuy1]{0,12}|([a-z]h){1,9}") {
            prop_assert_eq!(fold(&word).into_bytes(), folded_by_the_rules(word.as_bytes()));
        }

        #[test]
        fn a_skeleton_is_no_longer_than_its_word(latin in "[a-z0-9]{0,60}") {
            let folded = fold(&latin);
            prop_assert!(folded.len() <= latin.len() && of_folded(&folded).len() <= folded.len());
        }

        #[test]
        fn an_appended_skeleton_ignores_what_precedes_it(latin in "[abchkowy1]{0,12}", before in "[abk]?") {
            let mut all = before.clone().into_bytes();
            append_skeleton(latin.as_bytes(), &mut all);
            prop_assert_eq!(all, format!("{before}{}", of_folded(&fold(&latin))).into_bytes());
        }
    }
}
