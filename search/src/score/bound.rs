//! An upper bound on the weight of a record's name, computed without aligning it. It mirrors the sum in `scorer.rs` and
//! assumes the best for everything unknown. A property test checks that no record scores more.
//!
//! Each query word contributes at most its best match in the record, and each listed word matches one query word. For
//! many records the bound equals the score, so nothing is rounded before the end.

use crate::compare::align::INITIAL;
use crate::normalise::tokens::TOKENS_MAX;
use crate::query::words::{Kind, Reading, Word};
use crate::score::candidate::Found;
use crate::score::outline::Outline;
use crate::score::scorer::{
    COST, INITIAL_FITS, LISTED_UNMATCHED, QUERY_FIRST_UNMATCHED, QUERY_UNMATCHED, UNMATCHED_MAX, WHOLE, WORDS,
    whole_least,
};
use crate::tables::frozen::Class;

/// A weight in ten-thousandths of a bit.
type Fine = i64;

/// What is known about a record's words, besides each query word's best match.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordWords {
    /// The fewest significant words in any of its names, not counting business words.
    words: u32,
    /// The most query words that its matched words can cover, and their highest weight. `None` if a name repeats a
    /// word.
    met: Option<(u32, Fine)>,
}

impl RecordWords {
    /// A record about which nothing is known.
    pub const ANY: Self = Self { words: 0, met: None };

    /// A record before any of its words is matched.
    pub fn of(outline: Outline) -> Self {
        Self { words: outline.words.into(), met: (!outline.repeats).then_some((0, 0)) }
    }

    /// Adds one word of the record; see [`of_word`].
    pub fn add(&mut self, (covered_tokens, weight): (u32, Fine)) {
        self.met = self.met.map(|(all, together)| (all + covered_tokens, together + weight));
    }
}

/// The most query tokens that a listed word can cover, and its highest weight, given its match with each word of the
/// reading.
pub(crate) fn of_word(reading: &Reading, found: &[Found]) -> (u32, Fine) {
    let met = reading.words.iter().zip(found).filter(|(_, found)| found.bits > 0);
    met.fold((0, 0), |(covered_tokens, most), (word, found)| {
        (covered_tokens.max(word.len as u32), most.max(weight(word, *found)))
    })
}

fn weighted(bits: u32) -> Fine {
    Fine::from(bits) * WORDS
}

/// The most that a word with this match can contribute, net of its least cost. Never negative, since it may stay
/// unmatched.
fn weight(word: &Word, found: Found) -> Fine {
    // The score rounds down the total cost, which is at least the sum of the costs rounded down one by one.
    let cost = if word.counts { Fine::from(found.cost) * COST / 100 * 100 } else { 0 };
    (weighted(found.bits) - cost).max(0)
}

/// Totals over the tokens of a reading, each taken with its best match in a record.
#[derive(Default)]
struct Totals {
    weight: Fine,
    /// The part of `weight` that comes from no single listed word (initials and split words), and the number of split
    /// words.
    beside: Fine,
    apart: u32,
    /// The most matched significant words, and their least cost.
    words: u32,
    cost: u32,
    /// Counts of the query's significant tokens. `met` counts those that may match, and `met_or_left` the subset that
    /// is penalised if it ends up unmatched. `left` counts the penalised tokens that cannot match. `broken` is set if
    /// any token cannot match, and `first_left` if the first one cannot.
    met: u32,
    met_or_left: u32,
    left: u32,
    broken: bool,
    first_left: bool,
    letters: u32,
    /// The most listed words that can match: in full, and counting initials too.
    in_full: u32,
    in_all: u32,
}

impl Totals {
    fn of(reading: &Reading, found: &[Found]) -> Self {
        let joined: Vec<(usize, usize, Fine)> = (reading.words.iter().zip(found))
            .filter(|(word, found)| word.kind == Kind::Joined && found.bits > 0)
            .map(|(word, found)| (word.from, word.from + word.len, weighted(found.bits)))
            .collect();
        let mut all = Self::default();
        // For each prefix of the tokens, taken singly or joined: its best weight, `in_full` and `in_all`.
        let mut so_far = [(0, 0, 0); TOKENS_MAX + 1];
        for (at, single) in reading.single.iter().enumerate() {
            let word = &reading.words[*single];
            let stripped = word.derived_words.iter().filter(|other| reading.words[**other].kind == Kind::Stripped);
            let best_match = stripped.fold(found[*single], |best_match, other| best_match.or(found[*other]));
            let fits = if word.asked.token.class == Class::Initial { 100 * Fine::from(INITIAL_FITS) } else { 0 };
            let initial = if best_match.initial { weighted(INITIAL) + fits } else { 0 };
            let full = if best_match.apart { 2 } else { u32::from(best_match.bits > 0) };
            let (before, in_full, in_all) = so_far[at];
            let alone = (
                before + weight(word, best_match).max(initial),
                in_full + full,
                in_all + full.max(best_match.initial.into()),
            );
            let ending = joined.iter().filter(|(_, to, _)| *to == at + 1);
            so_far[at + 1] = ending.fold(alone, |most, (from, _, weight)| {
                let (before, in_full, in_all) = so_far[*from];
                (most.0.max(before + weight), most.1.max(in_full + 1), most.2.max(in_all + 1))
            });
            all.beside += if best_match.apart { weight(word, best_match).max(initial) } else { initial };
            let with_others = joined.iter().any(|(from, to, _)| (*from..*to).contains(&at));
            all.count(word, best_match, with_others, at == reading.first);
        }
        (all.weight, all.in_full, all.in_all) = so_far[reading.tokens.len()];
        all
    }

    fn count(&mut self, word: &Word, best_match: Found, with_others: bool, first: bool) {
        let is_penalised = u32::from(!best_match.initial && word.asked.token.class != Class::Business);
        self.letters += word.asked.token.letters;
        match (word.counts, best_match.bits > 0 || with_others) {
            (false, _) => self.words += u32::from(with_others),
            (true, true) => {
                self.words += if best_match.apart { 2 } else { 1 };
                self.cost += if with_others { 0 } else { best_match.cost };
                (self.met, self.met_or_left) = (self.met + 1, self.met_or_left + is_penalised);
                self.apart += u32::from(best_match.apart);
            }
            (true, false) => {
                (self.broken, self.left) = (true, self.left + is_penalised);
                self.first_left |= first && !best_match.initial;
            }
        }
    }

    /// Tightens the totals, given that each listed word matches only once.
    fn limited_by(mut self, (covered_tokens, weight): (u32, Fine)) -> Self {
        self.weight = self.weight.min(weight + self.beside);
        self.words = self.words.min(covered_tokens + 2 * self.apart);
        self.left += self.met_or_left.saturating_sub(covered_tokens + self.apart);
        self.broken |= self.met > covered_tokens + self.apart;
        self
    }
}

/// The highest weight that any name of a record can have, in hundredths of a bit, given the best match of each word of
/// the reading (one interpretation of the query's name). `i32::MIN` if only initials and particles match, since that is
/// mere coincidence.
pub(crate) fn upper_bound(reading: &Reading, found: &[Found], record: RecordWords, conflict: bool) -> i32 {
    let all = record.met.into_iter().fold(Totals::of(reading, found), Totals::limited_by);
    if all.words == 0 {
        return i32::MIN;
    }
    // With more matched words, the query's penalties fall and the record's rise, so take the mildest case.
    let left = |met: usize| {
        QUERY_UNMATCHED[met] * all.left.min(UNMATCHED_MAX) as i32
            + if all.first_left { QUERY_FIRST_UNMATCHED[met] } else { 0 }
    };
    let left = (0..all.words.min(3) as usize).map(left).max().unwrap_or_default();
    let held_left = LISTED_UNMATCHED[0] * record.words.saturating_sub(all.in_all).min(UNMATCHED_MAX) as i32;
    let bits = all.weight.div_euclid(100) as i32 + left + held_left;
    match !all.broken && record.words <= all.in_full {
        true if conflict => bits + WHOLE,
        true => (bits + WHOLE).max(whole_least(all.cost, all.words, all.letters)),
        false => bits,
    }
}

/// Whether a name may agree with the query in all its words, or in more than two. If the birth dates differ, the
/// default policy reports only such names, and names that have the query's letters apart from a typo (`compare::copy`).
pub(crate) fn may_be_namesake(reading: &Reading, found: &[Found], record: RecordWords) -> bool {
    let all = record.met.into_iter().fold(Totals::of(reading, found), Totals::limited_by);
    all.words > 2 || !all.broken && record.words <= all.in_full
}
