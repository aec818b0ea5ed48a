//! The frozen tables: hand-made lists of titles, particles, legal forms and business words, and the learned tables
//! (`learned.rs`). A word's rarity comes from here and never from a live index, so every replica scores the same at any
//! time.
//!
//! The files under `data/` must contain lower-case words; a test checks this.

use hanconv::RawDictionary;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::normalise::joiners;
use crate::normalise::script::Script;
use crate::normalise::tokens::Word;
use crate::tables::channel::Channel;
use crate::tables::firm_words::{FirmWords, Role};
use crate::tables::han_readings::HanReadings;
use crate::tables::learned::{Learned, Variant};
use crate::tables::schemes::Schemes;

const TITLES: &str = include_str!("../../data/titles.txt");
const PARTICLES: &str = include_str!("../../data/particles.txt");
pub(super) const LEGAL_FORMS: &str = include_str!("../../data/legal_forms.txt");
const LEGAL_PHRASES: &str = include_str!("../../data/legal_phrases.txt");
pub(super) const BUSINESS: &str = include_str!("../../data/business.txt");
pub(super) const ABBREVIATIONS: &str = include_str!("../../data/abbreviations.txt");
const FIRMS: &str = include_str!("../../data/firms.txt");

/// Rarities, in hundredths of a bit, of words that are not distinctive. This one is the default for business words.
const BUSINESS_RARITY: u16 = 550;
/// Rarer words in company names count as names.
const FIRMS_RARITY_MAX: u16 = 1_100;
const TITLE_RARITY: u16 = 700;
const INITIAL_RARITY: u16 = 150;
const PARTICLE_RARITY: u16 = 30;
/// A particle that is a family name too.
const PARTICLE_OR_NAME_RARITY: u16 = 350;
/// The rarity of a number, per digit.
const DIGIT_RARITY: usize = 200;
const NUMBER_RARITY_MAX: usize = 1_400;
/// No character below this code point has a simplified form.
const FIRST_TRADITIONAL: char = '\u{3400}';

/// What kind of word a token is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// A name.
    Name,
    /// A word common to many companies or vessels.
    Business,
    /// `al`, `bin`, `van` ...
    Particle,
    /// `ltd`, `gmbh` ...
    LegalForm,
    /// A title that also occurs in names. It adds weight if it matches, and costs nothing if it does not.
    Title,
    /// A single letter.
    Initial,
    /// Has a digit; compared exactly.
    Number,
}

impl Class {
    /// Whether tokens of the class are significant. Only these count when candidates are chosen.
    pub fn carries(self) -> bool {
        matches!(self, Self::Name | Self::Business | Self::Number)
    }

    /// Whether tokens of the class can match inexactly.
    pub fn compared(self) -> bool {
        matches!(self, Self::Name | Self::Business | Self::Title)
    }
}

/// The tables, ready for look-up.
#[derive(Debug)]
pub struct Tables {
    classes: FxHashMap<&'static str, Class>,
    legal_forms: FxHashMap<&'static str, &'static str>,
    /// Multi-word legal forms, keyed by their first word. Each has its canonical form and its remaining words.
    legal_phrases: FxHashMap<&'static str, Vec<(&'static str, Vec<&'static str>)>>,
    /// Particles and legal forms that can also be names.
    also_names: FxHashSet<&'static str>,
    /// The canonical form of each business word, and the rarity of words in company names.
    business: FxHashMap<&'static str, &'static str>,
    firms: FxHashMap<&'static str, u16>,
    /// The legal forms, the first words of legal phrases, and the business words that have a canonical form.
    of_firms: FxHashSet<&'static str>,
    dropped: FxHashSet<&'static str>,
    /// See [`joiners::first_words`].
    pub(crate) joiner_starts: FxHashSet<&'static str>,
    pub(crate) firm_words: FirmWords,
    /// The simplified form of each traditional Chinese character.
    simplified: FxHashMap<char, char>,
    pub(crate) schemes: Schemes,
    pub(crate) han_readings: HanReadings,
    learned: Learned,
}

impl Tables {
    /// Raise this with every change to the tables or to how names become keys. An index of another version is rebuilt.
    pub const VERSION: u32 = 17;

    /// The built-in tables.
    pub fn standard() -> Self {
        let mut tables = Self { learned: Learned::standard(), ..Self::unlearned() };
        let firm_words = FirmWords::standard(&tables);
        for (word, role) in firm_words.english().filter(|(word, _)| !tables.learned.is_attested(word)) {
            let class = if role == Role::Form { Class::LegalForm } else { Class::Business };
            tables.classes.entry(word).or_insert(class);
        }
        Self { firm_words, ..tables }
    }

    /// Only the hand-made tables, which training starts from.
    pub fn unlearned() -> Self {
        let mut tables = Self {
            classes: FxHashMap::default(),
            legal_forms: FxHashMap::default(),
            legal_phrases: FxHashMap::default(),
            also_names: FxHashSet::default(),
            business: FxHashMap::default(),
            firms: FxHashMap::default(),
            of_firms: FxHashSet::default(),
            dropped: FxHashSet::default(),
            joiner_starts: joiners::first_words().collect(),
            firm_words: FirmWords::default(),
            simplified: simplified_characters(),
            schemes: Schemes::standard(),
            han_readings: HanReadings::default(),
            learned: Learned::default(),
        };
        tables.read_words();
        tables
    }

    /// One copy for all tests of the process.
    #[cfg(test)]
    pub fn shared() -> &'static Self {
        static SHARED: std::sync::OnceLock<Tables> = std::sync::OnceLock::new();
        SHARED.get_or_init(Self::standard)
    }

    fn read_words(&mut self) {
        for line in rows(FIRMS) {
            let Some((word, rarity)) = line.split_once(' ') else { continue };
            let Ok(rarity) = rarity.parse() else { continue };
            if rarity <= FIRMS_RARITY_MAX {
                self.classes.insert(word, Class::Business);
            }
            self.firms.insert(word, rarity);
        }
        for line in rows(BUSINESS) {
            let same = line.strip_prefix("= ");
            for word in same.unwrap_or(line).split_whitespace() {
                self.classes.insert(word, Class::Business);
                if let Some(first) = same.and_then(|words| words.split(' ').next()) {
                    self.business.insert(word, first);
                }
            }
        }
        for line in rows(TITLES) {
            let mut words = line.split_whitespace();
            let dropped = words.next() == Some("drop");
            for word in words {
                if dropped {
                    self.dropped.insert(word);
                } else {
                    self.classes.insert(word, Class::Title);
                }
            }
        }
        for word in rows(PARTICLES).flat_map(str::split_whitespace) {
            let (word, _) = self.read_name(word);
            self.classes.insert(word, Class::Particle);
        }
        for line in rows(LEGAL_FORMS) {
            let mut words = line.split_whitespace();
            let Some(canonical) = words.next() else { continue };
            for word in std::iter::once(canonical).chain(words) {
                let (word, name) = self.read_name(word);
                self.legal_forms.insert(word, canonical);
                // A word that is also a name keeps its class. Where it is a legal form, the canonical word (the first
                // of its line) replaces it.
                if !name {
                    self.classes.insert(word, Class::LegalForm);
                }
            }
        }
        for line in rows(LEGAL_PHRASES) {
            let mut words = line.split_whitespace();
            let (Some(form), Some(first)) = (words.next(), words.next()) else { continue };
            self.classes.insert(form, Class::LegalForm);
            self.legal_phrases.entry(first).or_default().push((form, words.collect()));
        }
        self.of_firms =
            self.legal_forms.keys().chain(self.legal_phrases.keys()).chain(self.business.keys()).copied().collect();
        // The longest first.
        for phrases in self.legal_phrases.values_mut() {
            phrases.sort_by_key(|(_, words)| std::cmp::Reverse(words.len()));
        }
    }

    /// Strips the trailing `?` that marks a word as also being a name, and returns whether it had one.
    fn read_name(&mut self, word: &'static str) -> (&'static str, bool) {
        let bare = word.strip_suffix('?');
        if let Some(bare) = bare {
            self.also_names.insert(bare);
        }
        (bare.unwrap_or(word), bare.is_some())
    }

    /// What kind of word a token is.
    pub fn class(&self, text: &str) -> Class {
        if let Some(class) = self.classes.get(text) {
            *class
        } else if text.bytes().any(|byte| byte.is_ascii_digit()) {
            Class::Number
        } else if text.len() == 1 {
            Class::Initial
        } else {
            Class::Name
        }
    }

    /// A token's rarity in hundredths of a bit (300 is one in eight): the raw value, and the value capped because the
    /// corpus may lack a real name.
    pub fn rarity(&self, text: &str, class: Class) -> (u16, u16) {
        let rarity = match class {
            Class::Name => {
                let (letters, rarity) = self.learned.rarity(text);
                return (letters, self.firms.get(text).map_or(rarity, |firms| rarity.min(*firms)));
            }
            Class::Business => {
                let in_firms = self.firms.get(text).copied().unwrap_or(BUSINESS_RARITY);
                return (self.learned.rarity(text).0.max(in_firms), in_firms);
            }
            Class::Particle if self.may_be_name(text) => PARTICLE_OR_NAME_RARITY,
            Class::Particle | Class::LegalForm => PARTICLE_RARITY,
            Class::Title => TITLE_RARITY,
            Class::Initial => INITIAL_RARITY,
            Class::Number => (text.len() * DIGIT_RARITY).min(NUMBER_RARITY_MAX) as u16,
        };
        (rarity, rarity)
    }

    /// Whether a word is an attested name.
    pub(crate) fn is_attested(&self, text: &str) -> bool {
        self.learned.is_attested(text)
    }

    /// Whether `abdul` followed by this word is an attested name.
    pub(crate) fn is_attested_after_abdul(&self, text: &str) -> bool {
        self.learned.after_abdul.contains(text)
    }

    /// Whether the word is a legal form, the first word of a multi-word one, or a business word with a canonical form.
    pub(crate) fn is_of_firms(&self, text: &str) -> bool {
        self.of_firms.contains(text)
    }

    /// The classes of equivalent names that a token belongs to, in ascending order.
    pub fn variants(&self, text: &str) -> impl Iterator<Item = Variant> {
        self.learned.variants(text)
    }

    /// The learned model (a noisy channel) of how a name in Latin letters is spelt in a script.
    pub fn channel(&self, script: Script) -> Option<&Channel> {
        self.learned.channel(script)
    }

    /// The canonical form of a legal form.
    pub fn legal_form(&self, text: &str) -> Option<&'static str> {
        self.legal_forms.get(text).copied()
    }

    /// The longest multi-word legal form at the start of `words`, and its number of words.
    pub(crate) fn legal_phrase(&self, words: &[Word]) -> Option<(&'static str, usize)> {
        let (first, _) = words.first()?;
        let fits = |rest: &[&str]| {
            words.len() > rest.len() && rest.iter().zip(&words[1..]).all(|(word, (text, _))| word == text)
        };
        let found = self.legal_phrases.get(first.as_str())?.iter().find(|(_, rest)| fits(rest));
        found.map(|(form, rest)| (*form, rest.len() + 1))
    }

    /// Whether a particle or a legal form is a name as well.
    pub fn may_be_name(&self, text: &str) -> bool {
        self.also_names.contains(text)
    }

    /// The canonical form of a business word that has several languages or forms.
    pub fn business(&self, text: &str) -> Option<&'static str> {
        self.business.get(text).copied()
    }

    /// The simplified form of a Chinese character; any other character as it is.
    pub(crate) fn simplified(&self, c: char) -> char {
        if c < FIRST_TRADITIONAL { c } else { self.simplified.get(&c).copied().unwrap_or(c) }
    }

    /// Whether a token is a title that is never part of a name.
    pub fn is_dropped(&self, latin: &str) -> bool {
        self.dropped.contains(latin)
    }
}

/// OpenCC's table, with the variants of Taiwan and Hong Kong.
fn simplified_characters() -> FxHashMap<char, char> {
    let chars = |(from, to): (&str, &str)| Some((from.parse::<char>().ok()?, to.parse::<char>().ok()?));
    let mut table: FxHashMap<char, char> = RawDictionary::TSCharacters.iter().filter_map(chars).collect();
    let variants = RawDictionary::TWVariants.inv_iter().chain(RawDictionary::HKVariants.inv_iter());
    for (variant, standard) in variants.filter_map(chars) {
        let simplified = table.get(&standard).copied().unwrap_or(standard);
        table.entry(variant).or_insert(simplified);
    }
    // A variant may itself be the simplified form of another character.
    let last = |c: &char| table.get(c).copied().unwrap_or(*c);
    table.iter().map(|(from, to)| (*from, last(to))).collect()
}

pub(super) fn rows(text: &'static str) -> impl Iterator<Item = &'static str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_name_their_source_and_hold_lower_case_words() {
        for text in [TITLES, PARTICLES, LEGAL_FORMS, LEGAL_PHRASES, BUSINESS, FIRMS] {
            assert!(text.starts_with("# "), "a data file names its source");
            let apart = |c: char| c.is_whitespace() || text == FIRMS && c.is_ascii_digit();
            for word in rows(text).flat_map(|row| row.split(apart)).filter(|word| !matches!(*word, "" | "=")) {
                let word = word.strip_suffix('?').unwrap_or(word);
                assert!(word.chars().all(char::is_alphabetic) && word == word.to_lowercase(), "{word}");
            }
        }
    }

    #[test]
    fn frequent_names_weigh_less_than_rare_ones() {
        let tables = Tables::shared();
        let rarity = |text| tables.rarity(text, tables.class(text)).1;
        for (frequent, rare) in
            [("mohammed", "zawahiri"), ("smith", "smythe"), ("company", "smith"), ("محمد", "ظواهري")]
        {
            assert!(rarity(frequent) < rarity(rare), "{frequent} {} {rare} {}", rarity(frequent), rarity(rare));
        }
        assert_eq!(tables.class("11420"), Class::Number);
        assert_eq!(tables.legal_form("limited"), tables.legal_form("gmbh"));
        assert_eq!((tables.class("limited"), tables.class("pao")), (Class::LegalForm, Class::Name));
        assert!(tables.legal_form("pao").is_some() && tables.may_be_name("pao"));
    }

    #[test]
    fn only_chinese_characters_are_simplified() {
        assert!(Tables::shared().simplified.keys().all(|c| *c >= FIRST_TRADITIONAL));
    }
}
