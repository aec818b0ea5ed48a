//! Blocking keys (`clues`): a few exact keys for finding subject records and travel documents, which are in no name
//! index. The records found are scored like lookouts.
//!
//! Frozen: tokens of these keys are stored with records. So nothing here may depend on the tables, which change.

use std::collections::BTreeSet;

use model::records::lookout::Lookout;

/// The most words per name that give a key, and the most keys per record.
const WORDS_MAX: usize = 6;
const KEYS_MAX: usize = 64;
/// The most consonants of a word that count.
const SOUNDS_MAX: usize = 5;

/// A record's blocking keys: the phonetic code of each word of its names, and each birth date known to the day.
pub fn clues(of: &Lookout) -> BTreeSet<String> {
    let days = of.birth_dates.iter().filter(|date| date.from.day().is_some()).map(|date| date.from.to_string());
    let names = of.names.iter().flat_map(|name| std::iter::once(&name.full).chain(&name.original));
    let mut clues = BTreeSet::new();
    for key in days.chain(names.flat_map(|name| sounds(name))) {
        if clues.len() < KEYS_MAX {
            clues.insert(key);
        }
    }
    clues
}

fn sounds(name: &str) -> Vec<String> {
    let latin = any_ascii::any_ascii(name).to_ascii_lowercase().replace(['\'', '`'], "");
    let words = latin.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| word.len() > 1);
    words.take(WORDS_MAX).map(sound).collect()
}

/// The classes of a word's consonants, without repeats. A word without consonants is its own code.
fn sound(word: &str) -> String {
    let class = |letter| match letter {
        'a' | 'e' | 'i' | 'o' | 'u' | 'y' | 'h' => None,
        'b' | 'f' | 'p' | 'v' | 'w' => Some('P'),
        'c' | 'g' | 'j' | 'k' | 'q' | 's' | 'x' | 'z' => Some('K'),
        'd' | 't' => Some('T'),
        other => Some(other.to_ascii_uppercase()),
    };
    let mut classes: Vec<char> = word.chars().filter_map(class).collect();
    classes.dedup();
    if classes.is_empty() { word.to_string() } else { classes.into_iter().take(SOUNDS_MAX).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_and_scripts_of_a_name_give_the_stored_blocking_keys() {
        for name in ["Ivan Petrov", "IWAN  PETROFF", "Иван Петров", "Iván J. Petrow"] {
            assert_eq!(sounds(name), ["PN", "PTRP"], "{name}");
        }
        assert_eq!(sounds("Mohammed O'Neil-Yu"), ["MT", "NL", "yu"]);
    }
}
