//! Names of people at the border.
//!
//! The tables of names are short: of a million people each would share his given name with thousands, and his family
//! name with hundreds, while whoever compares names takes most of these for rare. So family names are longer here than
//! in the tables, and those who are looked for have names of one half of the tables, all others of the other half but
//! for a few.

use crate::name::{self, PersonName, cyrillic};
use crate::rng::Rng;
use crate::tables::{Form, Origin};
use crate::travellers::hash;

/// Names that are drawn at most to find one of the right half.
const DRAWS: usize = 50;
/// Letters from which a word of a family name is no `von` or `de`.
const WORD_LETTERS: usize = 5;
const CONSONANTS: &[char] = &['b', 'd', 'f', 'g', 'k', 'l', 'm', 'n', 'r', 's', 't', 'v', 'z'];
const VOWELS: &[char] = &['a', 'e', 'i', 'o', 'u'];

/// A name such as those who are looked for have, or such as others do. Of Slavic ones also in Cyrillic letters.
pub(super) fn draw(origin: &Origin, female: bool, looked_for: bool, rng: &mut Rng) -> PersonName {
    let mut name = name::of(origin, female, rng);
    for _ in 1..DRAWS {
        let words = [Some(&name.given), name.middle.as_ref(), Some(&name.family)];
        if words.into_iter().flatten().all(|word| hash(word).is_multiple_of(2) == looked_for) {
            break;
        }
        name = name::of(origin, female, rng);
    }
    let mut name = PersonName { original: None, ..name };
    if origin.form != Form::Syllables {
        let family: Vec<String> = name.family.split(' ').map(|word| longer(word, rng)).collect();
        name.family = family.join(" ");
    }
    if origin.form == Form::Slavic {
        let words: Vec<String> = name.full().split(' ').map(cyrillic).collect();
        name.original = Some(words.join(" "));
    }
    name
}

/// The word with a few letters in its middle, vowels and consonants in turn.
fn longer(word: &str, rng: &mut Rng) -> String {
    let letters: Vec<char> = word.chars().collect();
    if letters.len() < WORD_LETTERS {
        return word.to_string();
    }
    let is_vowel = |letter: char| VOWELS.contains(&letter) || !letter.is_ascii();
    let (head, end) = letters.split_at(letters.len() / 2);
    let (before, after) = (is_vowel(head[head.len() - 1]), is_vowel(end[0]));
    let more = if before == after { 3 } else { 4 };
    let turns = (0..more).map(|at| if before == (at % 2 == 0) { CONSONANTS } else { VOWELS });
    let middle: Vec<char> = turns.filter_map(|letters| rng.pick(letters).copied()).collect();
    [head, &middle, end].concat().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::tables::ORIGINS;

    #[test]
    fn who_is_looked_for_shares_hardly_a_given_name_with_others() {
        let mut rng = Rng::new(1, 1, 1);
        let mut given = |looked_for: bool| -> BTreeSet<String> {
            let names =
                ORIGINS.iter().cycle().take(1_200).map(|origin| draw(origin, false, looked_for, &mut rng).given);
            names.collect()
        };
        let (listed, others) = (given(true), given(false));
        assert!(listed.len() > 50 && others.len() > 50 && listed.intersection(&others).count() < 10);
    }

    #[test]
    fn family_names_grow_and_particles_do_not() {
        let mut rng = Rng::new(1, 1, 1);
        let grown = longer("Mühlstätter", &mut rng);
        assert!(grown.starts_with("Mühls") && grown.ends_with("tätter") && grown.chars().count() == 14, "{grown}");
        assert_eq!(longer("von", &mut rng), "von");
    }
}
