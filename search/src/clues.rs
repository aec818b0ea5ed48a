//! Clues: the few exact keys by which records are found that stand in no index of names, subject records and travel
//! documents. What they lead to is scored like a lookout.
//!
//! Frozen: tokens of clues are stored with records. So nothing here depends on the tables, which change.

use std::collections::BTreeSet;

use model::records::lookout::Lookout;

/// Words of a name that give a clue, and clues of a record.
const WORDS_MAX: usize = 6;
const CLUES_MAX: usize = 64;
/// Consonants of a word that count.
const SOUNDS_MAX: usize = 5;

/// How each word of the names sounds, and each date of birth that is known to the day.
pub fn clues(of: &Lookout) -> BTreeSet<String> {
    let days = of.birth_dates.iter().filter(|date| date.from.day().is_some()).map(|date| date.from.to_string());
    let names = of.names.iter().flat_map(|name| std::iter::once(&name.full).chain(&name.original));
    let mut clues = BTreeSet::new();
    for clue in days.chain(names.flat_map(|name| sounds(name))) {
        if clues.len() < CLUES_MAX {
            clues.insert(clue);
        }
    }
    clues
}

fn sounds(name: &str) -> Vec<String> {
    let latin = any_ascii::any_ascii(name).to_ascii_lowercase().replace(['\'', '`'], "");
    let words = latin.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| word.len() > 1);
    words.take(WORDS_MAX).map(sound).collect()
}

/// Consonants by their class, nothing twice in a row; a word without any is itself.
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
    fn spellings_and_scripts_of_a_name_give_the_clues_that_are_stored() {
        for name in ["Ivan Petrov", "IWAN  PETROFF", "Иван Петров", "Iván J. Petrow"] {
            assert_eq!(sounds(name), ["PN", "PTRP"], "{name}");
        }
        assert_eq!(sounds("Mohammed O'Neil-Yu"), ["MT", "NL", "yu"]);
    }
}
