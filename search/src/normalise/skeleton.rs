//! Two forms of a Latin word that survive differences in spelling. The folded form merges the usual spellings of a
//! sound. The skeleton (`bones`) keeps only its consonants, because Arabic and Hebrew write few vowels.
//!
//! These forms mainly select which words are compared (`compare::pair`); weights come from the learned tables.

/// The folded form: doubled letters become single, `ph` becomes `f`, `ou` and `oo` become `u`, `ee` and `y` become `i`,
/// `ck`, `q` and most `c` become `k`, and `z` becomes `s`. An `h` is dropped after a consonant or if no vowel follows.
pub fn fold(latin: &str) -> String {
    let letters = latin.as_bytes();
    let mut folded: Vec<u8> = Vec::with_capacity(letters.len());
    let mut at = 0;
    while at < letters.len() {
        let (this, next) = (letters[at], letters.get(at + 1).copied().unwrap_or(0));
        let (letter, taken) = match (this, next) {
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
        at += taken;
        let after_consonant = folded.last().is_some_and(|last| !vowel(*last) && last.is_ascii_lowercase());
        let spoken = letters.get(at).is_some_and(|next| vowel(*next));
        if (letter == b'h' && (after_consonant || !spoken))
            || (folded.last() == Some(&letter) && letter.is_ascii_lowercase())
        {
            continue;
        }
        folded.push(letter);
    }
    String::from_utf8(folded).unwrap_or_default()
}

/// The folded form after undoing OCR errors: `rn` becomes `m`, `cl` becomes `d` and `vv` becomes `w`.
pub fn fold_ocr(latin: &str) -> String {
    fold(&latin.replace("rn", "m").replace("cl", "d").replace("vv", "w"))
}

/// The skeleton of a folded word: no vowels, no `w` and no repeated letters.
pub fn bones(folded: &str) -> String {
    let mut bones = String::new();
    skeleton_letters(folded.as_bytes()).for_each(|letter| bones.push(char::from(letter)));
    bones
}

fn skeleton_letters(folded: &[u8]) -> impl Iterator<Item = u8> {
    let mut last = 0;
    let bone = |letter: &u8| !vowel(*letter) && *letter != b'w';
    folded.iter().copied().filter(bone).filter(move |letter| std::mem::replace(&mut last, *letter) != *letter)
}

/// The consonants of a word as written, without repeats. They separate short words that share a skeleton (`Wahbi`,
/// `Wehbe`) from the rest.
pub fn consonants(latin: &str) -> String {
    let mut consonants = String::new();
    letters_of_consonants(latin).for_each(|letter| consonants.push(char::from(letter)));
    consonants
}

/// Whether two words have the same consonants, and at least `least` of them.
pub fn same_consonants(a: &str, b: &str, least: usize) -> bool {
    letters_of_consonants(a).eq(letters_of_consonants(b)) && letters_of_consonants(a).count() >= least
}

fn letters_of_consonants(latin: &str) -> impl Iterator<Item = u8> {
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
            let (a, b) = (bones(&fold(a)), bones(&fold(b)));
            assert!(a == b || strsim::osa_distance(&a, &b) <= 1, "{a} {b}");
        }
    }

    proptest! {
        #[test]
        fn bones_are_no_longer_than_the_word(latin in "[a-z0-9]{0,60}") {
            let folded = fold(&latin);
            prop_assert!(folded.len() <= latin.len() && bones(&folded).len() <= folded.len());
        }
    }
}
