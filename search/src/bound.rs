//! The most that the words of a record may say for a question, known without laying its names beside it: what `score.rs` adds
//! up, with the best for everything that is not known. A property test holds that no record scores more.
//!
//! Each word of the question says at most what the best word of the record lets it, and each word of the record serves one word
//! of the question. Of many records the bound is the score itself, so nothing is rounded before the end.

use crate::align::{self, INITIAL};
use crate::candidate::Found;
use crate::normalise::TOKENS_MAX;
use crate::outline::Outline;
use crate::score::{ASKED_FIRST_LEFT, ASKED_LEFT, COST, HELD_LEFT, INITIAL_FITS, LEFT_MAX, WHOLE, WORDS, whole_least};
use crate::tables::Class;
use crate::words::{Kind, Reading, Word};

/// Ten thousandths of a bit.
type Fine = i64;

/// What is known of a record's words beside what each word of the question finds in them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Held {
    /// Words that carry a name, those of many firms apart, that each of its names has at least.
    words: u32,
    /// Of its words that are met: how many words of the question they serve at most, and what they say at most. Not known of
    /// a record that has a word twice.
    met: Option<(u32, Fine)>,
}

impl Held {
    /// Of a record of which nothing is known.
    pub const ANY: Self = Self { words: 0, met: None };

    /// Before any of its words is met.
    pub fn of(outline: Outline) -> Self {
        Self { words: outline.words.into(), met: (!outline.repeats).then_some((0, 0)) }
    }

    /// Takes note of one of its words, see [`of_word`].
    pub fn add(&mut self, (serves, says): (u32, Fine)) {
        self.met = self.met.map(|(all, together)| (all + serves, together + says));
    }
}

/// How many tokens of the question a word of a record serves at most and what it says at most, by what each word of the reading
/// finds in it.
pub(crate) fn of_word(reading: &Reading, found: &[Found]) -> (u32, Fine) {
    let met = reading.words.iter().zip(found).filter(|(_, found)| found.bits > 0);
    met.fold((0, 0), |(serves, most), (word, found)| (serves.max(word.len as u32), most.max(says(word, *found))))
}

fn said(bits: u32) -> Fine {
    Fine::from(bits) * WORDS
}

/// What a word says at most that finds this. Met, it costs at least so much; not met, it says nothing.
fn says(word: &Word, found: Found) -> Fine {
    // The score rounds down what all words cost, which is no less than each rounded down.
    let cost = if word.counts { Fine::from(found.cost) * COST / 100 * 100 } else { 0 };
    (said(found.bits) - cost).max(0)
}

/// What the tokens of a reading find together, each by itself with the best of a record.
#[derive(Default)]
struct Together {
    says: Fine,
    /// Of it, what no single word of the record serves: initials, and words that it writes apart, with how many these are.
    beside: Fine,
    apart: u32,
    /// Words that carry the name and met at most, and what they cost at least.
    words: u32,
    cost: u32,
    /// Tokens that carry the name: that met at most, and of these those that take something if they do not; that met none and
    /// take something; whether any met none, and the first.
    met: u32,
    met_or_left: u32,
    left: u32,
    broken: bool,
    first_left: bool,
    letters: u32,
    /// Words of the record that are met at most, in full and with initials.
    in_full: u32,
    in_all: u32,
}

impl Together {
    fn of(reading: &Reading, found: &[Found]) -> Self {
        let joined: Vec<(usize, usize, Fine)> = (reading.words.iter().zip(found))
            .filter(|(word, found)| word.kind == Kind::Joined && found.bits > 0)
            .map(|(word, found)| (word.from, word.from + word.len, said(found.bits)))
            .collect();
        let (mut all, (first, _)) = (Self::default(), align::first(&reading.tokens));
        // Of the first tokens, each alone or joined with its neighbours: what they say, `in_full` and `in_all`.
        let mut so_far = [(0, 0, 0); TOKENS_MAX + 1];
        for (at, single) in reading.single.iter().enumerate() {
            let word = &reading.words[*single];
            let stripped = word.made_into.iter().filter(|other| reading.words[**other].kind == Kind::Stripped);
            let own = stripped.fold(found[*single], |own, other| own.or(found[*other]));
            let fits = if word.asked.token.class == Class::Initial { 100 * Fine::from(INITIAL_FITS) } else { 0 };
            let initial = if own.initial { said(INITIAL) + fits } else { 0 };
            let full = if own.apart { 2 } else { u32::from(own.bits > 0) };
            let (before, in_full, in_all) = so_far[at];
            let alone = (before + says(word, own).max(initial), in_full + full, in_all + full.max(own.initial.into()));
            let ending = joined.iter().filter(|(_, to, _)| *to == at + 1);
            so_far[at + 1] = ending.fold(alone, |most, (from, _, says)| {
                let (before, in_full, in_all) = so_far[*from];
                (most.0.max(before + says), most.1.max(in_full + 1), most.2.max(in_all + 1))
            });
            all.beside += if own.apart { says(word, own).max(initial) } else { initial };
            let with_others = joined.iter().any(|(from, to, _)| (*from..*to).contains(&at));
            all.count(word, own, with_others, at == first);
        }
        (all.says, all.in_full, all.in_all) = so_far[reading.tokens.len()];
        all
    }

    fn count(&mut self, word: &Word, own: Found, with_others: bool, first: bool) {
        let takes = u32::from(!own.initial && word.asked.token.class != Class::Business);
        self.letters += word.asked.token.letters();
        match (word.counts, own.bits > 0 || with_others) {
            (false, _) => self.words += u32::from(with_others),
            (true, true) => {
                self.words += if own.apart { 2 } else { 1 };
                self.cost += if with_others { 0 } else { own.cost };
                (self.met, self.met_or_left) = (self.met + 1, self.met_or_left + takes);
                self.apart += u32::from(own.apart);
            }
            (true, false) => {
                (self.broken, self.left) = (true, self.left + takes);
                self.first_left |= first && !own.initial;
            }
        }
    }

    /// The same where each word of the record serves once.
    fn served_by(mut self, (serves, says): (u32, Fine)) -> Self {
        self.says = self.says.min(says + self.beside);
        self.words = self.words.min(serves + 2 * self.apart);
        self.left += self.met_or_left.saturating_sub(serves + self.apart);
        self.broken |= self.met > serves + self.apart;
        self
    }
}

/// The most that a name of a record may say, in hundredths of a bit, by what each word of a reading finds in the record;
/// `i32::MIN` where that is initials and particles alone, which are chance.
pub(crate) fn most(reading: &Reading, found: &[Found], held: Held, conflict: bool) -> i32 {
    let all = held.met.into_iter().fold(Together::of(reading, found), Together::served_by);
    if all.words == 0 {
        return i32::MIN;
    }
    // With fewer words met a word that is left takes more, but for the first one: the best of these.
    let left = |met: usize| {
        ASKED_LEFT[met] * all.left.min(LEFT_MAX) as i32 + if all.first_left { ASKED_FIRST_LEFT[met] } else { 0 }
    };
    let left = (0..all.words.min(3) as usize).map(left).max().unwrap_or_default();
    let held_left = HELD_LEFT[0] * held.words.saturating_sub(all.in_all).min(LEFT_MAX) as i32;
    let bits = all.says.div_euclid(100) as i32 + left + held_left;
    match !all.broken && held.words <= all.in_full {
        true if conflict => bits + WHOLE,
        true => (bits + WHOLE).max(whole_least(all.cost, all.words, all.letters)),
        false => bits,
    }
}

/// Whether a name may agree in all its words, or in more than two. With a different birth date the default policy needs that, or a copy.
pub(crate) fn may_be_namesake(reading: &Reading, found: &[Found], held: Held) -> bool {
    let all = held.met.into_iter().fold(Together::of(reading, found), Together::served_by);
    all.words > 2 || !all.broken && held.words <= all.in_full
}
