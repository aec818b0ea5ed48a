//! Scores an address by the weighted share of a query's words that it has, in any order.
//!
//! The weights depend on the query alone, so no other record, hidden or not, changes a score.

use std::collections::BTreeSet;

use model::identity::country;
use model::screening::screen::Score;

use super::address_words::{forms, is_common};
use super::words::{key, words};
use super::{Keyed, Search, Word};

/// The weight of a distinctive word, such as the name of a street or town.
const NAME: u16 = 30;
/// The weight of a word with a digit: a house number, or part of a postcode.
const NUMBER: u16 = 10;
/// The weight of a common word, or of a word in a country's name.
const SLIGHT: u16 = 1;
/// The least share that matches. Having one of two distinctive words is too little; lacking only a two-part postcode is
/// still enough.
const FLOOR_PERCENT: u64 = 55;
const COUNTRY_WORDS_MAX: usize = 8;

#[derive(Debug, Clone)]
struct Term {
    forms: Vec<String>,
    weight: u16,
}

/// The different words of an address that is searched for.
#[derive(Debug, Clone)]
pub struct AddressQuery(Vec<Term>);

impl AddressQuery {
    /// None if the text has no word.
    pub fn new(text: &str) -> Option<Self> {
        let all = plain_words(text);
        let countries = country_words(&all);
        let is_name = |word: &str| !countries.contains(word) && !has_digit(word) && !is_common(word);
        // In `12 North Street`, only common words name the street.
        let common = if all.iter().any(|word| is_name(word)) { SLIGHT } else { NUMBER };
        let term = |word: &str| {
            let weight = match word {
                _ if is_name(word) => NAME,
                _ if has_digit(word) => NUMBER,
                _ if countries.contains(word) => SLIGHT,
                _ => common,
            };
            Term { forms: forms(word), weight }
        };
        let different = BTreeSet::from_iter(all.iter().map(String::as_str));
        (!different.is_empty()).then(|| Self(different.into_iter().map(term).collect()))
    }

    /// A search without scopes. It ranks a record by the words of all its addresses together.
    pub fn search(&self, keyed: Keyed<'_>) -> Search {
        let word = |term: &Term| Word(term.forms.iter().map(|form| (key(form, keyed), term.weight)).collect());
        let mut weights = Vec::from_iter(self.0.iter().map(|term| term.weight));
        weights.sort_unstable();
        let (mut required, mut rank) = (0, 0_u16);
        while !self.is_enough(rank)
            && let Some(heaviest) = weights.pop()
        {
            (required, rank) = (required + 1, rank.saturating_add(heaviest));
        }
        Search { words: self.0.iter().map(word).collect(), required, ..Search::default() }
    }

    /// Whether a record of this rank may have a matching address.
    pub fn is_enough(&self, rank: u16) -> bool {
        u64::from(rank) * 100 >= self.total() * FLOOR_PERCENT
    }

    /// None if the address has too few of the words.
    pub fn score(&self, address: &str) -> Option<Score> {
        let held = plain_words(address);
        let matched = self.0.iter().filter(|term| term.forms.iter().any(|form| held.contains(form)));
        let rank = matched.map(|term| term.weight).fold(0, u16::saturating_add);
        let parts = u64::from(rank) * u64::from(Score::MAX.parts()) / self.total();
        self.is_enough(rank).then(|| Score::from_parts(parts as u32))
    }

    fn total(&self) -> u64 {
        self.0.iter().map(|term| u64::from(term.weight)).sum()
    }
}

fn plain_words(text: &str) -> Vec<String> {
    words(text).into_iter().map(|(_, word)| word).collect()
}

fn has_digit(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
}

/// The words that are part of a country's name or code. Alone, a common word such as `St` is no code.
fn country_words(all: &[String]) -> BTreeSet<&str> {
    let runs = (1..=COUNTRY_WORDS_MAX).flat_map(|length| all.windows(length));
    let countries = runs.filter(|run| {
        let text = run.join(" ");
        !is_common(&text) && country::code_of(&text).is_some()
    });
    countries.flatten().map(String::as_str).collect()
}

#[cfg(test)]
mod tests {
    use super::super::Key;
    use super::super::words::keys;
    use super::*;

    fn query(text: &str) -> AddressQuery {
        AddressQuery::new(text).expect(text)
    }

    fn keyed(text: &str) -> Key {
        text.bytes().fold(0, |key: Key, byte| key.wrapping_mul(31).wrapping_add(byte.into()))
    }

    /// The score in percent. Also checks that the index would return every address that gets a score.
    fn percent(query_text: &str, stored: &str) -> Option<u32> {
        let (query, mut indexed) = (query(query_text), Vec::new());
        let (score, search) = (query.score(stored)?, query.search(&keyed));
        keys(stored, &keyed, &mut indexed);
        let found = search.words.iter().filter_map(|word| word.0.iter().find(|(key, _)| indexed.contains(key)));
        let weights = Vec::from_iter(found.map(|(_, weight)| *weight));
        assert!(weights.len() >= search.required && query.is_enough(weights.iter().sum()), "{query_text}");
        Some(score.parts() / 10_000)
    }

    #[test]
    fn order_accents_repeats_and_abbreviations_make_no_difference() {
        for (one, other) in [
            ("Quillstraße 35, Zürich", "zurich 35 Quillstrasse, Zurich"),
            ("12 Quill St", "12 Quill Street"),
            ("Quill Rd.", "Quill Road"),
            ("Quill Ave", "Quill Avenue"),
            ("ul. Lenina", "улица Ленина"),
            ("Quillstr. 35", "Quillstraße 35"),
        ] {
            assert_eq!([percent(one, other), percent(other, one)], [Some(100); 2], "{one}");
        }
    }

    #[test]
    fn an_added_country_or_postcode_only_lowers_the_score() {
        for (query_text, stored, expected) in [
            ("12 Quill Road, Leeds, United Kingdom", "12 Quill Road, Leeds", 97),
            ("12 Quill Road, Leeds LS1 4AB", "12 Quill Road, Leeds", 78),
            ("Quill Road, LS1 4AB, United Kingdom", "12 Quill Road, Leeds", 58),
            ("Quillstr. 35, 8001 Zürich, Switzerland", "Quillstraße 35, Zürich", 86),
            ("12 North Street, 90210, United Arab Emirates", "12 North St", 69),
        ] {
            assert_eq!(percent(query_text, stored), Some(expected), "{query_text}");
        }
    }

    #[test]
    fn distinctive_words_count_most() {
        let stored = ["12 Quill Road, Leeds", "12 Quill Lane, Leeds", "14 Quill Road, Leeds", "12 Heron Road, Leeds"];
        assert_eq!(stored.map(|it| percent("12 Quill Road, Leeds", it)), [Some(100), Some(98), Some(85), Some(57)]);
    }

    #[test]
    fn a_shared_town_country_or_number_is_not_enough() {
        for query_text in ["Heron Road, Leeds", "12 Heron Road, United Kingdom", "12 North Street", "Panama"] {
            assert_eq!(percent(query_text, "12 Quill Road, Leeds, United Kingdom"), None, "{query_text}");
        }
        assert_eq!(percent("Panama", "Colón, Panama"), Some(100));
        assert!(AddressQuery::new(" - ").is_none());
    }
}
