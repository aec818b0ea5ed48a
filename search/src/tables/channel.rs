//! A noisy channel: the probability that a name known in Latin letters (the source) is written in a given way (the
//! target), in Latin or another script. It maps runs of letters to runs of letters, each pair at a cost, and is learned
//! by expectation-maximisation from classes of equivalent names (`bench/matching/train`).
//!
//! Costs are in hundredths of a bit. A spelling costs its best segmentation into pairs, minus the best segmentation of
//! the source alone. Latin words must consist of `a` to `z`.

mod latin;
mod spellings;

use rustc_hash::FxHashMap;

use crate::normalise::script::Script;
use latin::{Latin, Profile};

/// The costs of generic typos, which account for any difference that no learned pair explains.
const INSERTED: u32 = 1_500;
const DELETED: u32 = 1_400;
const REPLACED: u32 = 1_700;
const SWAPPED: u32 = 1_400;
/// An adjacent key, hit instead of the right one or in addition to it.
const ADJACENT_KEY: u32 = 1_300;
/// The cost of letters that people and OCR misread; see [`ALIKE`].
const MISREAD: u16 = 1_350;
const ALIKE: &str = "rn>m m>rn nn>m cl>d d>cl vv>w w>vv li>h h>li l>i i>l u>v v>u c>e e>c h>b f>t o>d";
const KEYBOARD: [&[u8]; 3] = [b"qwertyuiop", b"asdfghjkl", b"zxcvbnm"];
/// The most letters of a word that are compared; real names have no more.
const LETTERS_MAX: usize = 32;
/// The most letters in the source run and in the target run of a pair.
const SOURCE_RUN: usize = 6;
const TARGET_RUN: usize = 2;
/// A letter that occurs in no pair.
const UNKNOWN: u16 = 0xfff;

/// A word prepared as the Latin side of a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    letters: [u8; LETTERS_MAX],
    length: usize,
    /// The ids of the runs that begin at each position, by length.
    runs: [[u16; SOURCE_RUN]; LETTERS_MAX],
    /// The cost of the word alone.
    alone: u32,
    /// A lower bound on the cost of the letters from each position on.
    rest: [u32; LETTERS_MAX + 1],
}

/// A word prepared as the written side of a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    letters: Box<[u16]>,
    runs: Box<[[u16; TARGET_RUN]]>,
    /// A lower bound on the cost of the letters from each position on.
    rest: Box<[u32]>,
    /// Set only for a Latin word.
    profile: Option<Profile>,
}

/// A summary of the pairs that a run occurs in, which avoids most lookups in [`Channel::pairs`].
#[derive(Debug, Clone, Copy, Default)]
struct Partners {
    /// A bit for each run of the other side that it pairs with, by the low bits of that run's id.
    ids: u64,
    /// Its joint cost with the empty run.
    with_nothing: Option<u16>,
}

impl Partners {
    fn add(&mut self, other: u16, is_empty: bool, cost: u16) {
        self.ids |= 1 << (other % 64);
        self.with_nothing = self.with_nothing.or(is_empty.then_some(cost));
    }

    fn may_include(self, other: u16) -> bool {
        self.ids >> (other % 64) & 1 == 1
    }
}

/// The channel of one script.
#[derive(Debug)]
pub struct Channel {
    latin: bool,
    /// Whether the script leaves short vowels unwritten.
    abjad: bool,
    /// The script's letters that occur in pairs, numbered from 1. For Latin, `a` to `z` in order.
    alphabet: FxHashMap<char, u16>,
    /// The runs of either side, numbered from 1.
    sources: Runs,
    targets: FxHashMap<u32, u16>,
    /// The joint cost of two runs, by their ids.
    pairs: FxHashMap<(u16, u16), u16>,
    /// The pairs that each source run, and each target run, occurs in. Indexed by the run's id.
    of_sources: Vec<Partners>,
    of_targets: Vec<Partners>,
    /// The pairs as dense tables for Latin to Latin, the most frequent case.
    table: Option<Latin>,
    /// For each source run, its marginal cost and its least joint cost; `u16::MAX` if unknown.
    alone: Vec<(u16, u16)>,
    /// The least joint cost of each target run.
    other_least: Vec<u16>,
    /// For each target run, the Latin runs it may transliterate, with their costs, likeliest first.
    latin_runs: FxHashMap<&'static str, Vec<(&'static str, u16)>>,
    /// Longest runs in a pair.
    source_max: usize,
    target_max: usize,
}

impl Channel {
    /// Reads the rows `SCRIPT latin other cost` of a script; `-` is the empty run, and `*` any run.
    pub(crate) fn new(script: Script, text: &'static str) -> Self {
        let latin = script == Script::Latin;
        let mut channel = Self {
            latin,
            abjad: matches!(script, Script::Arabic | Script::Hebrew),
            alphabet: if latin { ('a'..='z').zip(1..).collect() } else { FxHashMap::default() },
            sources: Runs::new(),
            targets: FxHashMap::default(),
            pairs: FxHashMap::default(),
            of_sources: Vec::new(),
            of_targets: Vec::new(),
            table: None,
            alone: vec![(u16::MAX, u16::MAX)],
            other_least: vec![u16::MAX],
            latin_runs: FxHashMap::default(),
            source_max: 1,
            target_max: 1,
        };
        for (source, target, cost) in rows(script, text) {
            channel.add(source, target, cost);
        }
        channel.latin_runs.values_mut().for_each(|runs| runs.sort_by_key(|(latin, cost)| (*cost, *latin)));
        if latin {
            for (source, target) in ALIKE.split(' ').filter_map(|pair| pair.split_once('>')) {
                channel.add(source, target, MISREAD);
            }
            channel.table = Latin::of(&channel);
        }
        channel.of_sources.resize(channel.sources.len() + 1, Partners::default());
        channel.of_targets.resize(channel.targets.len() + 1, Partners::default());
        let (no_source, no_target) = (channel.sources.empty(), channel.targets.get(&0).copied());
        for (&(source, target), &cost) in &channel.pairs {
            channel.of_sources[usize::from(source)].add(target, Some(target) == no_target, cost);
            channel.of_targets[usize::from(target)].add(source, Some(source) == no_source, cost);
        }
        channel
    }

    /// Adds a pair unless a cheaper one exists. Skips runs longer than [`SOURCE_RUN`].
    fn add(&mut self, source: &'static str, target: &'static str, cost: u16) {
        if source.len() > SOURCE_RUN {
            return;
        }
        self.source_max = self.source_max.max(source.len());
        let run = self.sources.number(source.as_bytes());
        self.alone.resize(self.sources.len() + 1, (u16::MAX, u16::MAX));
        let alone = &mut self.alone[usize::from(run)];
        alone.1 = alone.1.min(cost);
        if target == "*" {
            alone.0 = alone.0.min(cost);
            return;
        }
        if !self.latin && !target.is_empty() {
            self.latin_runs.entry(target).or_default().push((source, cost));
        }
        for letter in target.chars() {
            let next = self.alphabet.len() as u16 + 1;
            self.alphabet.entry(letter).or_insert(next);
        }
        let letters = self.letters(target);
        self.target_max = self.target_max.max(letters.len());
        let next = self.targets.len() as u16 + 1;
        let other = *self.targets.entry(target_code(&letters)).or_insert(next);
        self.other_least.resize(self.targets.len() + 1, u16::MAX);
        let least = &mut self.other_least[usize::from(other)];
        *least = cost.min(*least);
        let known_cost = self.pairs.entry((run, other)).or_insert(cost);
        *known_cost = cost.min(*known_cost);
    }

    fn letters(&self, text: &str) -> Box<[u16]> {
        let mut letters = Vec::with_capacity(text.chars().count().min(LETTERS_MAX));
        letters.extend(text.chars().take(LETTERS_MAX).map(|it| self.alphabet.get(&it).copied().unwrap_or(UNKNOWN)));
        letters.into()
    }

    /// The joint cost of two runs.
    fn pair(&self, source: u16, target: u16) -> Option<u32> {
        self.pairs.get(&(source, target)).copied().map(u32::from)
    }

    /// A Latin word, ready to be compared.
    pub fn source(&self, latin: &str) -> Source {
        let length = latin.len().min(LETTERS_MAX);
        let mut letters = [0; LETTERS_MAX];
        letters[..length].copy_from_slice(&latin.as_bytes()[..length]);
        let mut runs = [[0; SOURCE_RUN]; LETTERS_MAX];
        for from in 0..length {
            self.sources.walk(&letters[from..length], |run_length, run| runs[from][run_length - 1] = run);
        }
        // `u16::MAX` marks an unknown cost.
        let known = |cost: u16| Some(u32::from(cost)).filter(|_| cost != u16::MAX);
        let run = |from: usize, to: usize| self.alone[usize::from(runs[from][to - from - 1])];
        let mut best = [u32::MAX / 2; LETTERS_MAX + 1];
        best[0] = 0;
        for to in 1..=length {
            best[to] = best[to - 1] + REPLACED;
            for from in to.saturating_sub(self.source_max)..to {
                if let Some(cost) = known(run(from, to).0) {
                    best[to] = best[to].min(best[from] + cost);
                }
            }
        }
        let mut rest = [0; LETTERS_MAX + 1];
        for from in (0..length).rev() {
            // A deletion, substitution, adjacent key or transposition.
            let mut least = rest[from + 1] + DELETED.min(REPLACED).min(ADJACENT_KEY);
            if from + 2 <= length {
                least = least.min(rest[from + 2] + SWAPPED);
            }
            for (to, rest) in rest.iter().enumerate().take(length + 1).skip(from + 1).take(self.source_max) {
                if let Some(cost) = known(run(from, to).1) {
                    least = least.min(cost + rest);
                }
            }
            rest[from] = least;
        }
        Source { letters, length, runs, alone: best[length], rest }
    }

    /// A word of the script, ready to be compared.
    pub fn target(&self, text: &str) -> Target {
        let letters = self.letters(text);
        let mut runs = vec![[0; TARGET_RUN]; letters.len()];
        for (from, runs) in runs.iter_mut().enumerate() {
            for (length, run) in (1..=TARGET_RUN.min(letters.len() - from)).zip(runs) {
                *run = self.targets.get(&target_code(&letters[from..from + length])).copied().unwrap_or(0);
            }
        }
        let mut rest = vec![0; letters.len() + 1];
        for from in (0..letters.len()).rev() {
            // An insertion, substitution, adjacent key or transposition.
            let mut least = rest[from + 1] + INSERTED.min(REPLACED).min(ADJACENT_KEY);
            if self.latin && from + 2 <= letters.len() {
                least = least.min(rest[from + 2] + SWAPPED);
            }
            for (run, to) in runs[from].iter().zip(from + 1..).filter(|(run, _)| **run != 0) {
                least = least.min(rest[to] + u32::from(self.other_least[usize::from(*run)]));
            }
            rest[from] = least;
        }
        let profile = self.table.as_ref().and_then(|table| table.profile(&letters, &runs));
        Target { letters, runs: runs.into(), rest: rest.into(), profile }
    }

    /// The cost of writing `source` as `target`; `None` if it exceeds `limit`.
    pub fn cost(&self, source: &Source, target: &Target, limit: u32) -> Option<u32> {
        // Most words are short, and a small table is faster to initialise.
        match source.length.max(target.letters.len()) {
            ..12 => self.cost_within::<12>(source, target, limit),
            _ => self.cost_within::<{ LETTERS_MAX + 1 }>(source, target, limit),
        }
    }

    /// Like [`Self::cost`] for two Latin words, but several times faster: a query compares about a thousand words.
    pub fn cost_in_latin(&self, source: &str, target: &Target, limit: u32) -> Option<u32> {
        match self.table.as_ref().and_then(|table| table.cost(source.as_bytes(), target.profile.as_ref()?)) {
            Some(cost) => Some(cost).filter(|cost| *cost <= limit),
            None => self.cost(&self.source(source), target, limit),
        }
    }

    /// Both words must have fewer than `POSITIONS` letters.
    fn cost_within<const POSITIONS: usize>(&self, source: &Source, target: &Target, limit: u32) -> Option<u32> {
        let (n, m) = (source.length, target.letters.len());
        let most = limit.saturating_add(source.alone);
        let mut best = [[u32::MAX / 2; POSITIONS]; POSITIONS];
        best[0][0] = 0;
        for i in 0..=n {
            for j in 0..=m {
                let so_far = best[i][j];
                if so_far + source.rest[i].max(target.rest[j]) > most {
                    continue;
                }
                if i < n {
                    relax(&mut best[i + 1][j], so_far + DELETED);
                }
                // The stray key may be adjacent to the previous or the next letter.
                let beside = |at: usize| self.latin && at < n && is_adjacent_key(source.letters[at], target.letters[j]);
                if j < m {
                    let is_adjacent = beside(i) || i > 0 && beside(i - 1);
                    relax(&mut best[i][j + 1], so_far + if is_adjacent { ADJACENT_KEY } else { INSERTED });
                }
                if i < n && j < m {
                    relax(&mut best[i + 1][j + 1], so_far + if beside(i) { ADJACENT_KEY } else { REPLACED });
                }
                if self.latin && i + 2 <= n && j + 2 <= m && swapped(&source.letters[i..n], &target.letters[j..]) {
                    relax(&mut best[i + 2][j + 2], so_far + SWAPPED);
                }
                let source_runs: &[u16] = if i < n { &source.runs[i] } else { &[] };
                let others: &[u16] = if j < m { &target.runs[j] } else { &[] };
                for (run, a) in source_runs.iter().zip(1..).filter(|(run, _)| **run != 0) {
                    let partners = self.of_sources[usize::from(*run)];
                    if let Some(cost) = partners.with_nothing {
                        relax(&mut best[i + a][j], so_far + u32::from(cost));
                    }
                    for (other, b) in others.iter().zip(1..).filter(|(other, _)| **other != 0) {
                        if partners.may_include(*other)
                            && self.of_targets[usize::from(*other)].may_include(*run)
                            && let Some(cost) = self.pair(*run, *other)
                        {
                            relax(&mut best[i + a][j + b], so_far + cost);
                        }
                    }
                }
                for (other, b) in others.iter().zip(1..).filter(|(other, _)| **other != 0) {
                    if let Some(cost) = self.of_targets[usize::from(*other)].with_nothing {
                        relax(&mut best[i][j + b], so_far + u32::from(cost));
                    }
                }
            }
        }
        Some(best[n][m].saturating_sub(source.alone)).filter(|cost| *cost <= limit)
    }
}

/// A trie of runs of Latin letters, numbered from 1 in order of insertion.
#[derive(Debug)]
struct Runs {
    /// The child of each node for each letter; 0 if there is none.
    next: Vec<[u16; 32]>,
    /// The id of the run that ends at each node; 0 if there is none.
    numbers: Vec<u16>,
    count: u16,
}

impl Runs {
    fn new() -> Self {
        Self { next: vec![[0; 32]], numbers: vec![0], count: 0 }
    }

    /// The id of a run, which is added if it is new.
    fn number(&mut self, run: &[u8]) -> u16 {
        let mut at = 0;
        for letter in run {
            let next = self.next.len() as u16;
            let place = &mut self.next[at][usize::from(letter & 31)];
            if *place == 0 {
                *place = next;
                self.next.push([0; 32]);
                self.numbers.push(0);
            }
            at = usize::from(self.next[at][usize::from(letter & 31)]);
        }
        if self.numbers[at] == 0 {
            self.count += 1;
            self.numbers[at] = self.count;
        }
        self.numbers[at]
    }

    fn len(&self) -> usize {
        self.count.into()
    }

    /// The id of the empty run, if there is one.
    fn empty(&self) -> Option<u16> {
        Some(self.numbers[0]).filter(|number| *number != 0)
    }

    /// Calls `each` with the length and id of every run that is a prefix of `letters`.
    fn walk(&self, letters: &[u8], mut each: impl FnMut(usize, u16)) {
        let mut at = 0;
        for (letter, run_length) in letters.iter().zip(1..) {
            at = usize::from(self.next[at][usize::from(letter & 31)]);
            if at == 0 {
                return;
            }
            if self.numbers[at] != 0 {
                each(run_length, self.numbers[at]);
            }
        }
    }
}

/// The rows of a script: Latin run, other run, cost.
fn rows(script: Script, text: &'static str) -> impl Iterator<Item = (&'static str, &'static str, u16)> {
    text.lines().filter_map(move |line| {
        let mut fields = line.strip_prefix(script.code())?.split_whitespace();
        let mut run = || Some(fields.next()?.trim_matches('-'));
        let (source, target) = (run()?, run()?);
        Some((source, target, fields.next()?.parse().ok()?))
    })
}

/// Whether `letter` is on a key adjacent to the right one.
const fn is_adjacent_key(right: u8, letter: u16) -> bool {
    ADJACENT_KEYS[(right & 31) as usize] >> (letter & 31) & 1 == 1
}

/// Whether two letters of `a` to `z` are on adjacent keys.
pub(crate) const fn are_adjacent_keys(one: u8, other: u8) -> bool {
    one.is_ascii_lowercase() && other.is_ascii_lowercase() && is_adjacent_key(one, other as u16)
}

fn swapped(source: &[u8], target: &[u16]) -> bool {
    let same = |at: usize, there: usize| u16::from(source[at] & 31) == target[there];
    same(0, 1) && same(1, 0)
}

/// For each letter, by its position in the alphabet, a bit for each adjacent key.
const ADJACENT_KEYS: [u32; 32] = {
    let mut all = [0; 32];
    let (mut a, mut b) = (1, 1);
    while a <= 26 {
        while b <= 26 {
            if beside(a as u8 + b'a' - 1, b as u8 + b'a' - 1) {
                all[a] |= 1 << b;
            }
            b += 1;
        }
        (a, b) = (a + 1, 1);
    }
    all
};

/// The row and column of a letter on the keyboard.
const fn key(letter: u8) -> (usize, usize) {
    let mut row = 0;
    while row < KEYBOARD.len() {
        let mut at = 0;
        while at < KEYBOARD[row].len() {
            if KEYBOARD[row][at] == letter {
                return (row, at);
            }
            at += 1;
        }
        row += 1;
    }
    panic!("every letter has a key");
}

/// Whether two keys are adjacent, within a row or across rows. Each row is offset half a key to the right.
const fn beside(a: u8, b: u8) -> bool {
    let ((row, at), (other, there)) = (key(a), key(b));
    match row.abs_diff(other) {
        0 => at.abs_diff(there) == 1,
        1 if row < other => there == at || there + 1 == at,
        1 => at == there || at + 1 == there,
        _ => false,
    }
}

fn relax(best: &mut u32, cost: u32) {
    *best = (*best).min(cost);
}

/// Up to two letters, twelve bits each.
fn target_code(letters: &[u16]) -> u32 {
    letters.iter().fold(0, |code, letter| code << 12 | u32::from(*letter))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::frozen::Tables;

    fn cost(latin: &str, other: &str) -> u32 {
        let channel = Tables::shared().channel(Script::Latin).expect("a channel");
        channel.cost(&channel.source(latin), &channel.target(other), 10_000).expect("a cost")
    }

    #[test]
    fn typos_and_misreadings_cost_less_than_any_other_letter() {
        for (right, likely, unlikely) in
            [("smith", "smitj", "smitz"), ("martin", "rnartin", "zartin"), ("smith", "msith", "xmiph")]
        {
            assert!(cost(right, likely) < cost(right, unlikely), "{right} {likely} {unlikely}");
        }
        assert!(beside(b'a', b'q') && beside(b's', b'w') && beside(b'g', b'v') && !beside(b'a', b'p'));
    }

    #[test]
    fn every_row_is_of_a_script_and_read() {
        let text = crate::tables::learned::CHANNEL;
        assert!(text.starts_with("# "), "a data file names its source");
        let read: usize = Script::LEARNED.into_iter().map(|script| rows(script, text).count()).sum();
        assert_eq!(read, text.lines().filter(|line| !line.starts_with('#')).count());
    }
}
