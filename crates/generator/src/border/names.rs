//! Names of people at the border.
//!
//! The name tables are short. Among a million people, each would share a given name with thousands and a family name
//! with hundreds, although a matcher would consider most of these names rare. So family names are lengthened here.
//! Listed people take their names from one half of the tables, and nearly all others from the other half.

use crate::name::{self, PersonName, cyrillic};
use crate::rng::Rng;
use crate::tables::{Form, Origin};
use crate::travellers::hash;

/// The maximum number of draws to find a name in the requested half of the tables.
const DRAWS: usize = 50;
/// The minimum length at which a word of a family name is not a particle such as `von` or `de`.
const WORD_LETTERS: usize = 5;
const CONSONANTS: &[char] = &['b', 'd', 'f', 'g', 'k', 'l', 'm', 'n', 'r', 's', 't', 'v', 'z'];
const VOWELS: &[char] = &['a', 'e', 'i', 'o', 'u'];

/// A name from the listed or the unlisted half. Slavic names also come in Cyrillic letters.
pub(super) fn draw(origin: &Origin, female: bool, is_listed_half: bool, rng: &mut Rng) -> PersonName {
    let mut name = name::of(origin, female, rng);
    for _ in 1..DRAWS {
        let words = [Some(&name.given), name.middle.as_ref(), Some(&name.family)];
        if words.into_iter().flatten().all(|word| hash(word).is_multiple_of(2) == is_listed_half) {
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

/// Lengthens a word by inserting a few alternating vowels and consonants in its middle.
fn longer(word: &str, rng: &mut Rng) -> String {
    let letters: Vec<char> = word.chars().collect();
    if letters.len() < WORD_LETTERS {
        return word.to_string();
    }
    let is_vowel = |letter: char| VOWELS.contains(&letter) || !letter.is_ascii();
    let (head, end) = letters.split_at(letters.len() / 2);
    let (vowel_before, vowel_after) = (is_vowel(head[head.len() - 1]), is_vowel(end[0]));
    let inserted_count = if vowel_before == vowel_after { 3 } else { 4 };
    let alphabets = (0..inserted_count).map(|at| if vowel_before == (at % 2 == 0) { CONSONANTS } else { VOWELS });
    let middle: Vec<char> = alphabets.filter_map(|letters| rng.pick(letters).copied()).collect();
    [head, &middle, end].concat().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::tables::ORIGINS;

    #[test]
    fn listed_people_rarely_share_a_given_name_with_others() {
        let mut rng = Rng::new(1, 1, 1);
        let mut given = |is_listed_half: bool| -> BTreeSet<String> {
            let names =
                ORIGINS.iter().cycle().take(1_200).map(|origin| draw(origin, false, is_listed_half, &mut rng).given);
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
