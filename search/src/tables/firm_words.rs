//! The words of firms' names that are not distinctive: legal forms, trades and places. Each is found in many languages,
//! inflections and romanisations, and has one English form.

use rustc_hash::FxHashMap;

use crate::normalise::firm_pieces::{self, is_unspaced};
use crate::normalise::loose_spelling::{is_ending, loose};
use crate::tables::frozen::{ABBREVIATIONS, BUSINESS, LEGAL_FORMS, Tables, rows};

const WORDS: &str = include_str!("../../data/firm_words.txt");
const FORMS: &str = include_str!("../../data/firm_forms.txt");

/// The fewest letters that a word or phrase needs to be matched by its [`loose`] spelling, and the fewest of a stem.
const LOOSE_FROM: usize = 6;
const STEM_FROM: usize = 4;
/// The most letters that an inflection adds to a stem.
const ENDING_MAX: usize = 4;
/// Articles and prepositions that Arabic and Hebrew attach to a word.
const ATTACHED: [&str; 8] = ["ال", "لل", "وال", "بال", "و", "ה", "ל", "ו"];

/// The role of a word in a firm's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Form,
    Trade,
    Place,
    /// `of`, `named after`.
    Filler,
}

/// How certain a word's [`Role`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Certainty {
    Always,
    /// Only at either end of the name. For a short legal form that is also a name (`SA`, `Oy`).
    AtEnds,
    /// An abbreviation that may as well be a firm's own name (`Mar`, `GIE`).
    Guess,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Meaning {
    pub role: Role,
    pub certainty: Certainty,
    /// The English words, joined by `+`.
    english: &'static str,
}

impl Meaning {
    pub fn english(self) -> impl Iterator<Item = &'static str> {
        self.english.split('+')
    }
}

/// The meanings of the words and phrases in firms' names. Phrases are stored without their spaces.
#[derive(Debug, Default)]
pub(crate) struct FirmWords {
    exact: FxHashMap<Box<str>, Meaning>,
    /// By [`loose`] spelling.
    loose: FxHashMap<Box<str>, Meaning>,
    /// Phrases by [`loose`] spelling. They are kept apart from `loose`, because two adjacent words, once joined, may
    /// spell an unrelated single word by chance.
    loose_phrases: FxHashMap<Box<str>, Meaning>,
    stems: FxHashMap<Box<str>, Meaning>,
    /// The most characters of a word in a script without spaces.
    pub unspaced_max: usize,
}

impl FirmWords {
    /// Reads the tables. If a word is listed twice, its first meaning wins.
    pub fn standard(tables: &Tables) -> Self {
        let mut all = Self::default();
        let always = |role, english| Meaning { role, certainty: Certainty::Always, english };
        for (role, english, words) in rows(WORDS).filter_map(entry) {
            let english_word = Some(english).filter(|english| !english.contains(['*', '+']));
            for word in english_word.into_iter().chain(words.split(' ')) {
                all.add(
                    word,
                    always(role, if english == "*" && role != Role::Filler { word } else { english }),
                    tables,
                );
            }
        }
        for word in rows(LEGAL_FORMS).flat_map(str::split_whitespace) {
            let bare = word.trim_end_matches('?');
            let certainty = if bare == word { Certainty::Always } else { Certainty::AtEnds };
            let english = tables.legal_form(bare).unwrap_or(bare);
            all.add(bare, Meaning { role: Role::Form, certainty, english }, tables);
        }
        for word in rows(BUSINESS).flat_map(str::split_whitespace).filter(|word| *word != "=") {
            let english = tables.business(word).unwrap_or(word);
            all.add(word, all.exact(english).unwrap_or(always(Role::Trade, english)), tables);
        }
        for (short, word) in rows(ABBREVIATIONS).flat_map(str::split_whitespace).filter_map(|it| it.split_once('=')) {
            let meaning = all.exact(word).unwrap_or(always(Role::Trade, word));
            all.add(word, meaning, tables);
            all.add(short, Meaning { certainty: Certainty::Guess, ..meaning }, tables);
        }
        for (english, form) in rows(FORMS).filter_map(|row| row.split_once(' ')) {
            let certainty = if form.ends_with('?') { Certainty::Guess } else { Certainty::Always };
            all.add(form.trim_end_matches('?'), Meaning { role: Role::Form, certainty, english }, tables);
        }
        all
    }

    fn add(&mut self, written: &str, meaning: Meaning, tables: &Tables) {
        let text = firm_pieces::lookup_form(written, tables);
        if written.ends_with('-') {
            let stem = loose(&text);
            // A final `i` is lost before a vowel: `khimi-`, `khimiya`.
            for stem in [&stem, stem.trim_end_matches('i')] {
                self.stems.entry(stem.into()).or_insert(meaning);
            }
            return;
        }
        if text.starts_with(is_unspaced) {
            self.unspaced_max = self.unspaced_max.max(text.chars().count());
        }
        if text.is_ascii() && meaning.certainty == Certainty::Always {
            let spelling = loose(&text);
            if spelling.len() >= LOOSE_FROM {
                if meaning.role == Role::Form || written.contains('_') {
                    self.loose_phrases.entry(spelling.as_str().into()).or_insert(meaning);
                }
                self.loose.entry(spelling.into()).or_insert(meaning);
            }
        }
        self.exact.entry(text.into()).or_insert(meaning);
    }

    /// The meaning of a word or phrase that is spelt as in the tables.
    pub fn exact(&self, text: &str) -> Option<Meaning> {
        self.exact.get(text).copied()
    }

    /// The meaning of a phrase, given without its spaces.
    pub fn of_phrase(&self, text: &str) -> Option<Meaning> {
        let loosely = || self.loose_phrases.get(&*loose(Some(text).filter(|text| text.is_ascii())?)).copied();
        self.exact(text).or_else(|| self.without_attached(text)).or_else(loosely)
    }

    /// The meaning of a word in any inflection and romanisation. A word that is also a known personal name has a
    /// meaning only if it is spelt exactly as in the tables.
    pub fn of_word(&self, text: &str, tables: &Tables) -> Option<Meaning> {
        if let Some(meaning) = self.exact(text).or_else(|| self.without_attached(text)) {
            return Some(meaning);
        }
        if !text.is_ascii() || tables.is_attested(text) {
            return None;
        }
        let singular = |plural: &str| self.exact(text.strip_suffix(plural)?).filter(|it| it.is_trade());
        singular("s").or_else(|| singular("es")).or_else(|| self.of_spelling(&loose(text)))
    }

    fn of_spelling(&self, spelling: &str) -> Option<Meaning> {
        let cuts = (spelling.len().saturating_sub(ENDING_MAX).max(STEM_FROM)..=spelling.len()).rev();
        let mut stems = cuts.map(|at| spelling.split_at(at)).filter(|(_, ending)| is_ending(ending));
        self.loose.get(spelling).or_else(|| stems.find_map(|(stem, _)| self.stems.get(stem))).copied()
    }

    fn without_attached(&self, text: &str) -> Option<Meaning> {
        ATTACHED.iter().find_map(|attached| self.exact(text.strip_prefix(attached)?))
    }

    /// The English forms that other words map to, with their roles.
    pub fn english(&self) -> impl Iterator<Item = (&'static str, Role)> {
        let meanings = self.exact.values().chain(self.stems.values()).filter(|it| it.role != Role::Filler);
        meanings.flat_map(|meaning| meaning.english().map(|word| (word, meaning.role)))
    }
}

impl Meaning {
    fn is_trade(self) -> bool {
        self.role == Role::Trade && self.certainty == Certainty::Always
    }
}

/// A line's role, English form and other words.
fn entry(line: &'static str) -> Option<(Role, &'static str, &'static str)> {
    let (role, rest) = line.split_once(' ')?;
    let (english, words) = rest.split_once(' ')?;
    let role = match role {
        "form" => Role::Form,
        "trade" => Role::Trade,
        "place" => Role::Place,
        "filler" => Role::Filler,
        _ => return None,
    };
    Some((role, english, words))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_is_read_and_every_english_word_keeps_its_role() {
        let words = &Tables::shared().firm_words;
        for line in rows(WORDS) {
            let (role, english, _) = entry(line).expect(line);
            for word in english.split('+').filter(|word| *word != "*") {
                assert_eq!(words.exact(word).map(|meaning| meaning.role), Some(role), "{word}");
            }
        }
    }

    #[test]
    fn a_word_is_found_in_any_inflection_and_romanisation() {
        let tables = Tables::shared();
        let english = |word| tables.firm_words.of_word(word, tables).map(|meaning| meaning.english);
        for word in ["proizvodstvennoe", "proizvodstvennoye", "proizvodstvennaia", "proizvodstvennyj"] {
            assert_eq!(english(word), Some("production"), "{word}");
        }
        assert_eq!((english("carpets"), english("للتجاره")), (Some("carpet"), Some("trading")));
        assert_eq!((english("zavodchikov"), english("neftekhim")), (None, None));
    }
}
