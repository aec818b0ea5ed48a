//! Tables learned from real names and from classes of equivalent names: how rare a word is, and how Latin names are
//! written in each script ([`Channel`]). `bench/matching/train` generates the files in `data/`, and each names its
//! source. Costs are integer hundredths of a bit, so they are the same on every machine.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::normalise::script::Script;
use crate::normalise::text::without_start;
use crate::tables::channel::Channel;

const FREQUENCY: &str = include_str!("../../data/frequency.txt");
const LETTERS: &str = include_str!("../../data/letters.txt");
const VARIANTS: &str = include_str!("../../data/variants.txt");
const SHORT_FORMS: &str = include_str!("../../data/short_forms.txt");
pub(crate) const CHANNEL: &str = include_str!("../../data/channel.txt");

/// The highest rarity of a word: one in half a million names.
pub const RARITY_MAX: u16 = 1_900;
/// The highest rarity that the letter model gives.
const LETTERS_MAX: u16 = 3_200;
/// The highest rarity of a Latin word, by its length: short words match by chance.
const SHORT: [u16; 6] = [400, 400, 850, 1_100, 1_400, 1_700];
/// The base cost of a word that the frequency table lacks, as it does 3% of words. The letter model's cost is added.
const UNSEEN: u32 = 506;
/// The cost of backing off to a shorter run of letters, and of a letter that was never seen.
const BACK_OFF: u32 = 300;
const UNKNOWN_LETTER: u32 = 1_400;

/// The symbols of the letter model (start of word, letters, end of word), in the order of [`Learned::triples`].
const SYMBOLS: &[u8; 28] = b"^abcdefghijklmnopqrstuvwxyz$";

/// The cost of a given name when its short form is listed, and the reverse. Modelled on English names.
const GIVEN_NAME: u16 = 200;
const SHORT_FORM: u16 = 300;

/// The learned tables.
#[derive(Debug, Default)]
pub struct Learned {
    frequency: FxHashMap<&'static str, u16>,
    /// The cost of a letter given up to two preceding ones; `^` begins a word and `$` ends it.
    letters: FxHashMap<&'static str, u16>,
    /// The cost of each of the [`SYMBOLS`] after any two, with backing off applied.
    triples: Vec<u16>,
    /// What follows `abdul` in attested names.
    pub after_abdul: FxHashSet<&'static str>,
    /// The variant classes of each word, in ascending order.
    variants: FxHashMap<&'static str, Vec<Variant>>,
    /// In the order of [`Script::LEARNED`].
    channels: Vec<Channel>,
}

/// A class of equivalent names that a word belongs to, and the word's rarity in it, in hundredths of a bit.
pub type Variant = (u32, u16);

impl Learned {
    /// The built-in tables.
    pub fn standard() -> Self {
        let channels = Script::LEARNED.into_iter().map(|script| Channel::new(script, section(script))).collect();
        let frequency: FxHashMap<&'static str, u16> = costs(FREQUENCY).collect();
        let letters: FxHashMap<&'static str, u16> = costs(LETTERS).collect();
        let after_abdul = frequency.keys().copied().filter_map(|word| without_start(word, "abdul")).collect();
        Self { frequency, triples: triples(&letters), letters, after_abdul, variants: variants(), channels }
    }

    /// The rarity of a word in hundredths of a bit: uncapped, and capped because the corpus may lack a real name.
    pub fn rarity(&self, text: &str) -> (u16, u16) {
        let cap = match text.is_ascii() {
            true => SHORT.get(text.len()).copied().unwrap_or(RARITY_MAX),
            false => RARITY_MAX,
        };
        let by_letters = || (UNSEEN + self.by_letters(text)).min(u32::from(LETTERS_MAX)) as u16;
        let rarity = self.frequency.get(text).copied().unwrap_or_else(by_letters);
        (rarity, rarity.min(cap))
    }

    /// Whether a word is in the table of frequencies.
    pub fn is_attested(&self, text: &str) -> bool {
        self.frequency.contains_key(text)
    }

    fn by_letters(&self, text: &str) -> u32 {
        if self.triples.is_empty() || !text.bytes().all(|byte| byte.is_ascii_lowercase()) {
            return self.by_any_letters(text);
        }
        let (mut before, mut last, mut cost) = (0, 0, 0);
        for symbol in text.bytes().map(|letter| usize::from(letter - b'a') + 1).chain([SYMBOLS.len() - 1]) {
            cost += u32::from(self.triples[(before * SYMBOLS.len() + last) * SYMBOLS.len() + symbol]);
            (before, last) = (last, symbol);
        }
        cost
    }

    fn by_any_letters(&self, text: &str) -> u32 {
        let mut word = String::with_capacity(text.len() + 2);
        word.push('^');
        word.push_str(text);
        word.push('$');
        let starts: Vec<usize> = word.char_indices().map(|(at, _)| at).chain([word.len()]).collect();
        let cost_of = |last: usize| {
            let longest = (last - 1).max(2) - 2;
            let mut runs = (longest..last).zip(0..);
            let known = runs.find_map(|(from, back)| {
                let cost = self.letters.get(&word[starts[from]..starts[last]])?;
                Some(u32::from(*cost) + back * BACK_OFF)
            });
            known.unwrap_or(UNKNOWN_LETTER)
        };
        (2..starts.len()).map(cost_of).sum()
    }

    /// The variant classes of a word, in ascending order.
    pub fn variants(&self, text: &str) -> impl Iterator<Item = Variant> {
        self.variants.get(text).into_iter().flatten().copied()
    }

    /// The channel of a script.
    pub fn channel(&self, script: Script) -> Option<&Channel> {
        self.channels.get(script as usize)
    }
}

fn triples(letters: &FxHashMap<&'static str, u16>) -> Vec<u16> {
    let cost = |at: usize| {
        let run =
            [at / SYMBOLS.len() / SYMBOLS.len(), at / SYMBOLS.len(), at].map(|symbol| SYMBOLS[symbol % SYMBOLS.len()]);
        // A word's first letter has only `^` as its context.
        let run = &run[usize::from(run[1] == b'^')..];
        let known = (0..run.len()).find_map(|back| {
            let cost = letters.get(std::str::from_utf8(&run[back..]).ok()?)?;
            Some(u32::from(*cost) + back as u32 * BACK_OFF)
        });
        known.unwrap_or(UNKNOWN_LETTER) as u16
    };
    (0..SYMBOLS.len().pow(3)).map(cost).collect()
}

/// The rows of one script, which are contiguous. Scanning all rows for each script would slow a node's startup.
fn section(script: Script) -> &'static str {
    let mark = format!("\n{} ", script.code());
    let rest = &CHANNEL[CHANNEL.find(&mark).map_or(CHANNEL.len(), |at| at + 1)..];
    &rest[..rest.split_inclusive('\n').take_while(|row| row.starts_with(script.code())).map(str::len).sum()]
}

/// The rows `key cost` of a file.
fn costs(text: &'static str) -> impl Iterator<Item = (&'static str, u16)> {
    lines(text).filter_map(|row| row.split_once(' ').and_then(|(key, cost)| Some((key, cost.parse().ok()?))))
}

fn lines(text: &'static str) -> impl Iterator<Item = &'static str> {
    text.lines().filter(|row| !row.starts_with('#'))
}

fn variants() -> FxHashMap<&'static str, Vec<Variant>> {
    let mut all: FxHashMap<&'static str, Vec<Variant>> = FxHashMap::default();
    for (row, class) in lines(VARIANTS).zip(0..) {
        let mut fields = row.split(' ');
        while let (Some(word), Some(Ok(cost))) = (fields.next(), fields.next().map(str::parse)) {
            all.entry(word).or_default().push((class, cost));
        }
    }
    let rows = lines(SHORT_FORMS).filter_map(|row| row.split_once(" = "));
    for ((names, short), class) in rows.zip(lines(VARIANTS).count() as u32..) {
        // One class per spelling: `Alberto` does not match `Roberto` just because both are called `Beto`.
        for (name, spelling) in names.split(' ').zip(0..) {
            let class = class << 8 | spelling;
            all.entry(name).or_default().push((class, GIVEN_NAME));
            short.split(' ').for_each(|form| all.entry(form).or_default().push((class, SHORT_FORM)));
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn the_dense_table_of_letters_agrees_with_the_general_one() {
        let learned = Learned::standard();
        for word in costs(FREQUENCY).map(|(word, _)| word).step_by(20).chain(["", "q", "qx", "zzqxj"]) {
            assert_eq!(learned.by_letters(word), learned.by_any_letters(word), "{word}");
        }
        assert!(Script::LEARNED.into_iter().enumerate().all(|(at, script)| script as usize == at));
        assert!(learned.channel(Script::Other).is_none());
    }

    #[test]
    fn every_row_is_read_and_no_key_is_repeated() {
        for text in [FREQUENCY, LETTERS, VARIANTS, SHORT_FORMS] {
            assert!(text.starts_with("# "), "a data file names its source");
        }
        for text in [FREQUENCY, LETTERS] {
            let read: BTreeMap<&str, u16> = costs(text).collect();
            assert_eq!(read.len(), lines(text).count());
        }
        let words = |text: &str| text.split(' ').count();
        let short = lines(SHORT_FORMS).map(|row| row.split_once(" = ").expect("a name and its short forms"));
        let short: usize = short.map(|(names, short)| words(names) * (1 + words(short))).sum();
        let learned = lines(VARIANTS).map(words).sum::<usize>() / 2;
        assert_eq!(variants().values().map(Vec::len).sum::<usize>(), learned + short);
    }
}
