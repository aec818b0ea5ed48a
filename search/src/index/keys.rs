//! The hashed keys under which words are indexed. Lookups are exact, so they never depend on an order of terms. Words
//! that are near (`compare::pair`) share a key, which a property test checks. Every word found is then compared, so a
//! hash collision costs time but changes no result.
//!
//! Keys are deterministic. Rows store those of numbers and countries, so raise `Tables::VERSION` if [`of_text`] or
//! [`of_number`] changes. The others are only in memory.

use model::identity::number::{NumberForm, NumberKey};

use crate::compare::pair::{
    CONSONANTS_FROM, CUT_FROM, NATIVE_EDIT_FROM, QueryWord, SKELETON_EDIT_FROM, SKELETON_FROM, Shape, edits,
};
use crate::normalise::script::Script;
use crate::normalise::skeleton;
use crate::normalise::tokens::Token;
use crate::tables::frozen::{Class, Tables};

/// A key of a word.
pub type Key = u64;

/// The kinds of keys; the same text under two kinds is two keys.
#[derive(Clone, Copy)]
enum Kind {
    Text = 1,
    /// A folded word, whole.
    Folded,
    /// A folded word with letters left out.
    Neighbour,
    Skeleton,
    /// A two-letter skeleton, with the word's first letter.
    ShortSkeleton,
    SkeletonNeighbour,
    /// A prefix of a longer word.
    Beginning,
    NativeNeighbour,
    /// The Latin skeleton that a word of another script transliterates; for Han, the Latin word.
    StandsFor,
    /// The skeleton of a Latin word that a word of another script may transliterate.
    StoodFor,
    /// A class of equivalent names.
    Variant,
    Consonants,
    Sound,
}

/// The initial capacity for keys. It suffices for most words that are joined from two names.
const KEYS_CAPACITY: usize = 224;

/// A random factor for each position in a word, from SplitMix64.
const WEIGHTS: &[u64; 64] = &{
    let (mut weights, mut at) = ([0; 64], 0);
    while at < 64 {
        let weight = (at as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let weight = (weight ^ weight >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let weight = (weight ^ weight >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        weights[at] = weight ^ weight >> 31;
        at += 1;
    }
    weights
};

/// The key of the empty text.
fn empty(kind: Kind) -> Key {
    0xcbf2_9ce4_8422_2325 ^ (kind as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// FNV-1a.
fn key(kind: Kind, text: &str) -> Key {
    more(empty(kind), text.bytes())
}

/// Extends a key with more text.
fn more(prefix: Key, text: impl IntoIterator<Item = u8>) -> Key {
    text.into_iter().fold(prefix, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

fn weighted(letter: u64, at: usize) -> u64 {
    letter.wrapping_mul(WEIGHTS[at % WEIGHTS.len()])
}

/// The key of a word with deletions: a sum over its letters, so that each variant follows from the last in one step.
fn of_neighbour<T: Copy + Into<u64>>(kind: Kind, letters: &[T]) -> Key {
    letters.iter().zip(0..).fold(empty(kind), |key, (letter, at)| key.wrapping_add(weighted((*letter).into(), at)))
}

/// The keys of a word and of every variant with up to `deletes` letters deleted, which is at most two.
fn neighbours<T: Copy + Into<u64>>(kind: Kind, letters: &[T], deletes: usize, keys: &mut Vec<Key>) {
    let letter = |at: usize| -> u64 { letters[at].into() };
    // The key after the letter at `position` has changed from `letters[old]` to `letters[new]`.
    let changed = |key: Key, position: usize, old: usize, new: usize| {
        key.wrapping_add(weighted(letter(new).wrapping_sub(letter(old)), position))
    };
    keys.push(of_neighbour(kind, letters));
    for gap in 1..=deletes.min(letters.len()) {
        // The key of the word with `gap` adjacent letters deleted, starting at `first`.
        let mut adjacent = of_neighbour(kind, &letters[gap..]);
        for first in 0..=letters.len() - gap {
            keys.push(adjacent);
            if gap == 2 {
                let mut apart = adjacent;
                for second in first + 1..letters.len() - 1 {
                    apart = changed(apart, second - 1, second + 1, second);
                    keys.push(apart);
                }
            }
            if first + gap < letters.len() {
                adjacent = changed(adjacent, first, first + gap, first);
            }
        }
    }
}

/// The keys of a word of a record, possibly repeated.
pub fn of_listed(token: &Token, tables: &Tables) -> Vec<Key> {
    let mut keys = initial_keys(token);
    if token.class.compared() {
        match token.script {
            Script::Latin => {
                of_consonants(token, &mut keys);
                of_sounds(token, &mut keys);
                of_variants(token, &mut keys);
                spelt(token, &mut keys);
                keys.extend([&*token.folded, token.ocr_folded()].map(|folded| key(Kind::Folded, folded)));
                of_skeleton(token, &mut keys);
                // For queries in other scripts, where the first letter is uncertain.
                keys.push(key(Kind::StoodFor, &token.skeleton));
                of_beginnings(Kind::Beginning, token, &mut keys);
            }
            _ => {
                of_variants(token, &mut keys);
                of_native_script(token, &mut keys);
                token.bones(tables).iter().for_each(|skeleton| keys.push(key(Kind::StandsFor, skeleton)));
            }
        }
    }
    finish(keys)
}

/// The keys under which a word of a query is looked up, possibly repeated.
pub fn of_query(QueryWord { token, respelt, .. }: &QueryWord, tables: &Tables) -> Vec<Key> {
    let mut keys = initial_keys(token);
    if token.class.compared() {
        match token.script {
            Script::Latin => {
                spelt(token, &mut keys);
                of_consonants(token, &mut keys);
                of_sounds(token, &mut keys);
                keys.push(key(Kind::Folded, token.ocr_folded()));
                of_variants(token, &mut keys);
                of_skeleton(token, &mut keys);
                of_beginnings(Kind::Text, token, &mut keys);
                if token.text.len() >= CUT_FROM {
                    keys.push(key(Kind::Beginning, &token.text));
                }
                keys.extend(respelt.iter().map(of_folded));
                // Listed words in other scripts that may transliterate this one.
                keys.push(key(Kind::StandsFor, &token.skeleton));
                keys.push(key(Kind::StandsFor, &token.text));
            }
            Script::Han => {
                of_variants(token, &mut keys);
                of_native_script(token, &mut keys);
                token.bones(tables).iter().for_each(|latin| keys.push(key(Kind::Text, latin)));
            }
            _ => {
                of_variants(token, &mut keys);
                of_native_script(token, &mut keys);
                token.bones(tables).iter().for_each(|skeleton| keys.push(key(Kind::StoodFor, skeleton)));
            }
        }
    } else if token.class == Class::Particle {
        // Finds listed Han words whose Latin reading equals this particle.
        keys.push(key(Kind::StandsFor, &token.text));
    }
    finish(keys)
}

/// The key of a number.
pub fn of_number(number: &NumberKey) -> Key {
    let form = match number.form {
        NumberForm::Exact => " ",
        NumberForm::Alike => "~",
    };
    more(more(of_text(number.kind.code()), form.bytes()), number.text.bytes())
}

/// The key of a word's exact text.
pub fn of_text(text: &str) -> Key {
    key(Kind::Text, text)
}

/// The key of the listed words with this folded form.
pub fn of_folded(folded: &[u8]) -> Key {
    more(empty(Kind::Folded), folded.iter().copied())
}

/// Adds deletion variants of both the folded form and the text, because an edit may change how a word is folded.
fn spelt(token: &Token, keys: &mut Vec<Key>) {
    let edits = edits(Shape::of(token));
    neighbours(Kind::Neighbour, token.folded.as_bytes(), edits, keys);
    if token.text != token.folded {
        neighbours(Kind::Neighbour, token.text.as_bytes(), edits.min(1), keys);
    }
}

/// Adds the skeleton's keys. Two consonants match too many words, so their key includes the word's first letter.
fn of_skeleton(token: &Token, keys: &mut Vec<Key>) {
    let skeleton = &*token.skeleton;
    if skeleton.len() == SKELETON_FROM {
        keys.push(more(empty(Kind::ShortSkeleton), token.folded.bytes().take(1).chain(skeleton.bytes())));
    }
    if skeleton.len() > SKELETON_FROM {
        keys.push(key(Kind::Skeleton, skeleton));
    }
    if skeleton.len() >= SKELETON_EDIT_FROM {
        neighbours(Kind::SkeletonNeighbour, skeleton.as_bytes(), 1, keys);
    }
}

fn of_consonants(token: &Token, keys: &mut Vec<Key>) {
    if skeleton::consonants(&token.text).count() >= CONSONANTS_FROM {
        keys.push(more(empty(Kind::Consonants), skeleton::consonants(&token.text)));
    }
}

fn of_sounds(token: &Token, keys: &mut Vec<Key>) {
    keys.extend(token.sounds.distinctive().map(|hash| empty(Kind::Sound) ^ hash));
}

fn of_variants(token: &Token, keys: &mut Vec<Key>) {
    keys.extend(token.variants.iter().map(|(class, _)| more(empty(Kind::Variant), class.to_le_bytes())));
}

fn of_native_script(token: &Token, keys: &mut Vec<Key>) {
    let letters: Vec<char> = token.text.chars().collect();
    if letters.len() >= NATIVE_EDIT_FROM {
        neighbours(Kind::NativeNeighbour, &letters, 1, keys);
    }
}

/// Adds the keys of the prefixes that a word may be truncated to.
fn of_beginnings(kind: Kind, token: &Token, keys: &mut Vec<Key>) {
    let Some((shortest, rest)) = token.text.split_at_checked(CUT_FROM) else { return };
    let mut prefix = key(kind, shortest);
    for letter in rest.bytes() {
        keys.push(prefix);
        prefix = more(prefix, [letter]);
    }
}

/// The key that every word has.
fn initial_keys(token: &Token) -> Vec<Key> {
    let mut keys = Vec::with_capacity(KEYS_CAPACITY);
    keys.push(of_text(&token.text));
    keys
}

/// Drops adjacent duplicates only. Most duplicates come from doubled letters, and those are adjacent.
fn finish(mut keys: Vec<Key>) -> Vec<Key> {
    keys.dedup();
    keys
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::normalise::tokens::normalise;
    use proptest::prelude::*;

    fn token(word: &str) -> Token {
        normalise(word, Tables::shared()).into_iter().next().expect("a word")
    }

    /// A word and an edited form of it, given the position, kind and letter of each edit.
    fn two_tokens(word: &str, edits: Vec<(usize, u8, u8)>) -> (Token, Token) {
        let mut other = word.as_bytes().to_vec();
        for (at, edit, letter) in edits {
            let at = at % other.len().max(1);
            match edit {
                0 if other.len() > 2 => drop(other.remove(at)),
                1 => other.insert(at, b'a' + letter),
                2 if at + 1 < other.len() => other.swap(at, at + 1),
                _ => other[at] = b'a' + letter,
            }
        }
        (token(word), token(&String::from_utf8(other).expect("ascii")))
    }

    fn near(query: &Token, listed: &Token, tables: &Tables) -> bool {
        crate::compare::pair::near(&QueryWord::new(query.clone(), false, tables), listed, tables)
    }

    fn found(query: &Token, listed: &Token) -> bool {
        let listed = of_listed(listed, Tables::shared());
        of_query(&QueryWord::new(query.clone(), false, Tables::shared()), Tables::shared())
            .iter()
            .any(|key| listed.contains(key))
    }

    /// Rows on disk hold such keys.
    #[test]
    fn the_key_of_a_text_is_stable() {
        assert_eq!(of_text("EGY"), 0xe5a8_07e4_7334_1e73);
    }

    #[test]
    fn near_words_of_all_scripts_are_found() {
        for (a, b) in [
            ("smith", "smyth"),
            ("mohammed", "muhammad"),
            ("zawahiri", "الظواهري"),
            ("shehata", "شحاتة"),
            ("bahadori", "بهادری"),
            ("wang", "王"),
            ("fung", "鋒"),
            ("kim", "김"),
            ("lee", "이"),
            ("goncharenko", "Гончаренко"),
            ("papadopoulos", "Παπαδόπουλος"),
            ("cohen", "כהן"),
            ("tanaka", "たなか"),
            ("tsetung", "zedong"),
            ("christopher", "christo"),
            ("alexander", "aleksandr"),
        ] {
            let (a, b) = (token(a), token(b));
            assert!(
                near(&a, &b, Tables::shared()) && near(&b, &a, Tables::shared()),
                "{} {} {:?} {:?}",
                a.text,
                b.text,
                a.bones(Tables::shared()),
                b.bones(Tables::shared())
            );
            assert!(found(&a, &b) && found(&b, &a), "{} {}", a.text, b.text);
        }
    }

    proptest! {
        #[test]
        fn neighbours_are_the_words_with_letters_deleted(word in "[a-e]{0,12}", deletes in 0usize..3) {
            let mut words = vec![word.clone().into_bytes()];
            for _ in 0..deletes {
                let shorter = words.iter().flat_map(|word| (0..word.len()).map(move |at| [&word[..at], &word[at + 1..]].concat()));
                let shorter: Vec<Vec<u8>> = shorter.collect();
                words.extend(shorter);
            }
            let expected: BTreeSet<Key> = words.iter().map(|word| of_neighbour(Kind::Neighbour, &word[..])).collect();
            let mut keys = Vec::new();
            neighbours(Kind::Neighbour, word.as_bytes(), deletes, &mut keys);
            prop_assert_eq!(expected.len(), BTreeSet::from_iter(words).len());
            prop_assert_eq!(BTreeSet::from_iter(keys), expected);
        }

        #[test]
        fn words_that_are_near_are_found(a in "[a-d]{2,9}|[m-z]{2,12}", edits in proptest::collection::vec((0usize..12, 0u8..4, 0u8..26), 0..4)) {
            let (a, b) = two_tokens(&a, edits);
            for (a, b) in [(&a, &b), (&b, &a)] {
                prop_assert!(!near(a, b, Tables::shared()) || found(a, b), "{} {}", a.text, b.text);
            }
        }

        #[test]
        fn cut_words_are_found(a in "[a-z]{5,14}", to in 5usize..14) {
            let b = token(&a[..to.min(a.len())]);
            let a = token(&a);
            prop_assert!(found(&a, &b) && found(&b, &a));
        }
    }
}
