//! Two forms of a Latin word that survive differences in spelling. The folded form merges the usual spellings of a
//! sound. The skeleton keeps only its consonants, because Arabic and Hebrew write few vowels.
//!
//! These forms mainly select which words are compared (`compare::pair`); weights come from the learned tables.

/// The folded form: doubled letters become single, `ph` becomes `f`, `ou` and `oo` become `u`, `ee` and `y` become `i`,
/// `ck`, `q` and most `c` become `k`, and `z` becomes `s`. An `h` is dropped after a consonant or if no vowel follows.
pub fn fold(latin: &str) -> String {
    let mut folded = Vec::with_capacity(latin.len());
    fold_into(latin.as_bytes(), &mut folded);
    String::from_utf8(folded).unwrap_or_default()
}

/// Appends the folded form.
pub fn fold_into(letters: &[u8], folded: &mut Vec<u8>) {
    let (mut at, mut last) = (0, 0u8);
    while at < letters.len() {
        let (this, next) = (letters[at], letters.get(at + 1).copied().unwrap_or(0));
        let (letter, consumed) = match (this, next) {
            (b'p', b'h') => (b'f', 2),
            (b'o', b'u') | (b'o', b'o') => (b'u', 2),
            (b'e', b'e') => (b'i', 2),
            (b'd', b'j') => (b'j', 2),
            (b'c', b'h') => (b'c', 2),
            (b'c', b'e' | b'i' | b'y') => (b's', 1),
            (b'c', b'k') => (b'k', 2),
            (b'c' | b'q', _) => (b'k', 1),
            (b'y', _) => (b'i', 1),
            (b'z', _) => (b's', 1),
            _ => (this, 1),
        };
        at += consumed;
        let is_silent = || (!vowel(last) && last.is_ascii_lowercase()) || !letters.get(at).is_some_and(|it| vowel(*it));
        if (letter == b'h' && is_silent()) || (letter == last && letter.is_ascii_lowercase()) {
            continue;
        }
        folded.push(letter);
        last = letter;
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

    proptest! {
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
