//! The dictionary readings of Han characters in Mandarin, Cantonese, Korean, Vietnamese and Japanese. The learned
//! channel knows only the characters and spellings of its training names; these cover the rest. All characters of a
//! word are read in one language.

use std::sync::OnceLock;

use crate::normalise::text::equal;
use crate::tables::channel::Channel;

const READINGS: &str = include_str!("../../data/han_readings.txt");

/// Readings are looked up only for words of at most this many characters. Longer ones are transcriptions of foreign
/// names, or whole names.
const CHARACTERS_MAX: usize = 3;
/// The most spellings of a word in one language.
const SPELLINGS_MAX: usize = 48;

/// One reading in one language.
#[derive(Debug, Clone, Copy)]
struct Reading {
    language: &'static str,
    /// Separated by commas, the usual one first.
    spellings: &'static str,
}

#[derive(Debug)]
struct Table {
    languages: Vec<&'static str>,
    readings: Vec<Reading>,
    /// Each character with the index of each of its readings; sorted.
    characters: Vec<(char, u32)>,
}

/// The table, which is parsed on first use because many lists have no Han names.
#[derive(Debug, Default)]
pub(crate) struct HanReadings(OnceLock<Table>);

impl HanReadings {
    fn table(&self) -> &Table {
        self.0.get_or_init(Table::parse)
    }

    /// The distinct Latin spellings of a word: those of the learned channel, then its readings.
    pub fn with_learned(&self, word: &str, channel: &Channel) -> Box<[Box<str>]> {
        let mut all = channel.forms(word, &|latin, to| to.extend_from_slice(latin)).into_vec();
        for spelling in self.spellings(word) {
            if !all.iter().any(|known| **known == *spelling) {
                all.push(spelling.into());
            }
        }
        all.into()
    }

    /// The readings of a word, possibly repeated.
    fn spellings(&self, word: &str) -> Vec<String> {
        if word.chars().count() > CHARACTERS_MAX {
            return Vec::new();
        }
        let table = self.table();
        table.languages.iter().flat_map(|language| table.spellings(word, language)).collect()
    }

    /// Whether a Latin word is a reading of a Han word.
    pub fn is_reading(&self, word: &str, latin: &str) -> bool {
        let table = self.table();
        word.chars().count() <= CHARACTERS_MAX
            && table.languages.iter().any(|language| table.is_reading(word, latin, language))
    }
}

impl Table {
    fn parse() -> Self {
        let (mut readings, mut characters) = (Vec::new(), Vec::new());
        for row in READINGS.lines().filter(|row| !row.starts_with('#')) {
            let mut fields = row.split(' ');
            if let (Some(language), Some(spellings), Some(all)) = (fields.next(), fields.next(), fields.next()) {
                characters.extend(all.chars().map(|character| (character, readings.len() as u32)));
                readings.push(Reading { language, spellings });
            }
        }
        characters.sort_unstable();
        let mut languages: Vec<_> = readings.iter().map(|reading| reading.language).collect();
        languages.dedup();
        Self { languages, readings, characters }
    }

    /// The spellings of a character, each with its rank among those of its reading.
    fn syllables(&self, character: char, language: &str) -> impl Iterator<Item = (usize, &'static str)> {
        let from = self.characters.partition_point(|(other, _)| *other < character);
        let entries = self.characters[from..].iter().take_while(move |(other, _)| *other == character);
        let readings =
            entries.map(|(_, at)| self.readings[*at as usize]).filter(move |it| equal(it.language, language));
        readings.flat_map(|reading| reading.spellings.split(',').enumerate())
    }

    /// The most usual spellings of a word in a language; none if a character has no reading in it.
    fn spellings(&self, word: &str, language: &str) -> Vec<String> {
        let mut all = vec![(0usize, String::new())];
        for character in word.chars() {
            let ends: Vec<(usize, &str)> = self.syllables(character, language).collect();
            if ends.is_empty() {
                return Vec::new();
            }
            let mut longer = Vec::with_capacity(all.len() * ends.len());
            for (rank, start) in &all {
                longer.extend(ends.iter().map(|&(more, end)| (*rank + more, [start.as_str(), end].concat())));
            }
            all = longer;
            all.sort_unstable();
            all.truncate(SPELLINGS_MAX);
        }
        all.into_iter().map(|(_, spelling)| spelling).collect()
    }

    fn is_reading(&self, word: &str, latin: &str, language: &str) -> bool {
        let mut rest = word.chars();
        let Some(first) = rest.next() else { return latin.is_empty() };
        let mut ends = self.syllables(first, language).filter_map(|(_, syllable)| latin.strip_prefix(syllable));
        ends.any(|end| self.is_reading(rest.as_str(), end, language))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_read_in_one_language() {
        let readings = HanReadings::default();
        for (word, spellings) in [
            ("張", "zhang chang cheung jang truong cho"),
            ("张", "zhang cheung jang truong"),
            ("李", "li lee yi rhee ly ri"),
            ("正恩", "zhengen chingyan jongun jeongeun chinhan"),
            ("山田", "shantian yamata"),
        ] {
            for latin in spellings.split(' ') {
                assert!(readings.is_reading(word, latin), "{word} {latin}");
                assert!(readings.spellings(word).iter().any(|it| it == latin), "{word} {latin}");
            }
        }
        for (word, latin) in [("正恩", "zhengeun"), ("正恩", "jong"), ("張", "wong"), ("張", "")] {
            assert!(!readings.is_reading(word, latin), "{word} {latin}");
        }
        assert!(readings.spellings("克里斯托弗").is_empty());
    }

    #[test]
    fn every_row_is_read_and_spelt_in_small_letters() {
        assert!(READINGS.starts_with("# "), "a data file names its source");
        let table = Table::parse();
        assert_eq!(table.languages, ["cmn", "jpn", "kor", "vie", "yue"]);
        assert_eq!(table.readings.len(), READINGS.lines().filter(|row| !row.starts_with('#')).count());
        for spelling in table.readings.iter().flat_map(|reading| reading.spellings.split(',')) {
            assert!(!spelling.is_empty() && spelling.bytes().all(|byte| byte.is_ascii_lowercase()), "{spelling}");
        }
    }
}
