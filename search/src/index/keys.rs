//! The hashed keys under which words are indexed. Lookups are exact, so they never depend on an order of terms. Words
//! that are near (`compare::pair`) share a key, which a property test checks. Every word found is then compared, so a
//! hash collision costs time but changes no result.
//!
//! Keys are deterministic. Raise `Tables::VERSION` with any change.

use model::identity::number::{NumberForm, NumberKey};

use crate::compare::pair::{
    CONSONANTS_FROM, CUT_FROM, NATIVE_EDIT_FROM, QueryWord, SKELETON_EDIT_FROM, SKELETON_FROM, Shape, edits,
};
use crate::normalise::script::Script;
use crate::normalise::skeleton;
use crate::normalise::sound::{self, SOUNDS_FROM};
use crate::normalise::tokens::Token;
use crate::tables::frozen::Tables;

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
    /// The Latin skeleton that a word of another script stands for; for Han, the Latin word.
    StandsFor,
    /// The skeleton of a Latin word that a word of another script may stand for.
    StoodFor,
    /// A class of equivalent names.
    Variant,
    Consonants,
    Sound,
}

/// FNV-1a.
fn key(kind: Kind, text: &str) -> Key {
    more(0xcbf2_9ce4_8422_2325 ^ (kind as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15), text)
}

/// Extends a key with more text.
fn more(begun: Key, text: &str) -> Key {
    text.bytes().fold(begun, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

/// The keys of the text and of every variant with up to `deletes` letters deleted.
fn neighbours(kind: Kind, text: &str, deletes: usize, keys: &mut Vec<Key>) {
    fn without(begun: Key, rest: &str, deletes: usize, keys: &mut Vec<Key>) {
        keys.push(more(begun, rest));
        if deletes > 0 {
            for (at, letter) in rest.char_indices() {
                without(more(begun, &rest[..at]), &rest[at + letter.len_utf8()..], deletes - 1, keys);
            }
        }
    }
    without(key(kind, ""), text, deletes, keys);
}

/// The keys of a word of a record, sorted.
pub fn of_listed(token: &Token, tables: &Tables) -> Vec<Key> {
    let mut keys = vec![key(Kind::Text, &token.text)];
    if token.script == Script::Latin && token.class.compared() {
        keys.push(key(Kind::Folded, &token.folded));
    }
    if token.class.compared() {
        match token.script {
            Script::Latin => {
                of_consonants(token, &mut keys);
                of_sounds(token, &mut keys);
                of_variants(token, &mut keys);
                spelt(token, &mut keys);
                keys.push(key(Kind::Folded, token.ocr_folded()));
                let bones = &token.bones(tables)[0];
                of_skeleton(token, bones, &mut keys);
                // For queries in other scripts, where the first letter is uncertain.
                keys.push(key(Kind::StoodFor, bones));
                beginnings(token).for_each(|beginning| keys.push(key(Kind::Beginning, beginning)));
            }
            _ => {
                of_variants(token, &mut keys);
                natively(token, &mut keys);
                token.bones(tables).iter().for_each(|bones| keys.push(key(Kind::StandsFor, bones)));
            }
        }
    }
    finish(keys)
}

/// The keys under which a word of a query is looked up, sorted.
pub fn of_query(QueryWord { token, respelt, .. }: &QueryWord, tables: &Tables) -> Vec<Key> {
    let mut keys = vec![key(Kind::Text, &token.text)];
    if token.class.compared() {
        match token.script {
            Script::Latin => {
                spelt(token, &mut keys);
                of_consonants(token, &mut keys);
                of_sounds(token, &mut keys);
                keys.push(key(Kind::Folded, token.ocr_folded()));
                of_variants(token, &mut keys);
                of_skeleton(token, &token.bones(tables)[0], &mut keys);
                beginnings(token).for_each(|beginning| keys.push(key(Kind::Text, beginning)));
                if token.text.len() >= CUT_FROM {
                    keys.push(key(Kind::Beginning, &token.text));
                }
                keys.extend(respelt.iter().map(|form| of_folded(form)));
                // Listed words in other scripts that may stand for this one.
                keys.push(key(Kind::StandsFor, &token.bones(tables)[0]));
                keys.push(key(Kind::StandsFor, &token.text));
            }
            Script::Han => {
                of_variants(token, &mut keys);
                natively(token, &mut keys);
                token.bones(tables).iter().for_each(|latin| keys.push(key(Kind::Text, latin)));
            }
            _ => {
                of_variants(token, &mut keys);
                natively(token, &mut keys);
                token.bones(tables).iter().for_each(|bones| keys.push(key(Kind::StoodFor, bones)));
            }
        }
    }
    finish(keys)
}

/// The key of a number.
pub fn of_number(number: &NumberKey) -> Key {
    let form = match number.form {
        NumberForm::Exact => " ",
        NumberForm::Alike => "~",
    };
    more(more(of_text(number.kind.code()), form), &number.text)
}

/// The key of a word's exact text.
pub fn of_text(text: &str) -> Key {
    key(Kind::Text, text)
}

/// The key of the listed words with this folded form.
pub fn of_folded(folded: &str) -> Key {
    key(Kind::Folded, folded)
}

/// Adds deletion variants of both the folded form and the text, because an edit may change how a word is folded.
fn spelt(token: &Token, keys: &mut Vec<Key>) {
    let edits = edits(Shape::of(token));
    neighbours(Kind::Neighbour, &token.folded, edits, keys);
    if token.text != token.folded {
        neighbours(Kind::Neighbour, &token.text, edits.min(1), keys);
    }
}

/// Two consonants select too little, so their key includes the first letter.
fn of_skeleton(token: &Token, bones: &str, keys: &mut Vec<Key>) {
    if bones.len() == SKELETON_FROM {
        keys.push(key(Kind::ShortSkeleton, &format!("{}{bones}", &token.folded[..1])));
    }
    if bones.len() > SKELETON_FROM {
        keys.push(key(Kind::Skeleton, bones));
    }
    if bones.len() >= SKELETON_EDIT_FROM {
        neighbours(Kind::SkeletonNeighbour, bones, 1, keys);
    }
}

fn of_consonants(token: &Token, keys: &mut Vec<Key>) {
    let consonants = skeleton::consonants(&token.text);
    if consonants.len() >= CONSONANTS_FROM {
        keys.push(key(Kind::Consonants, &consonants));
    }
}

fn of_sounds(token: &Token, keys: &mut Vec<Key>) {
    let sounds = sound::sounds(&token.text).into_iter().filter(|sound| sound.len() >= SOUNDS_FROM);
    keys.extend(sounds.map(|sound| key(Kind::Sound, &String::from_utf8_lossy(&sound))));
}

fn of_variants(token: &Token, keys: &mut Vec<Key>) {
    keys.extend(token.variants.iter().map(|(class, _)| key(Kind::Variant, &class.to_string())));
}

fn natively(token: &Token, keys: &mut Vec<Key>) {
    if token.text.chars().count() >= NATIVE_EDIT_FROM {
        neighbours(Kind::NativeNeighbour, &token.text, 1, keys);
    }
}

/// The prefixes that a word may be truncated to.
fn beginnings(token: &Token) -> impl Iterator<Item = &str> {
    (CUT_FROM..token.text.len()).map(|to| &token.text[..to])
}

fn finish(mut keys: Vec<Key>) -> Vec<Key> {
    keys.sort_unstable();
    keys.dedup();
    keys
}

#[cfg(test)]
mod tests {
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
            .any(|key| listed.binary_search(key).is_ok())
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
