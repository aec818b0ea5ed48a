//! Aligns the words of two names so that their total weight is highest (an optimal assignment, not a greedy one). It
//! also matches initials, and adjacent words that one side writes as one.

use std::borrow::Borrow;
use std::hash::BuildHasher;
use std::ops::Range;

use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::compare::pair::{How, Likeness};
use crate::normalise::script::Script;
use crate::normalise::text::equal;
use crate::normalise::tokens::{TOKENS_MAX, Token};
use crate::query::prepared::PreparedName;
use crate::query::words::{Kind, Reading};
use crate::tables::frozen::{Class, Tables};

/// The penalty when one side writes as one word what the other writes as several.
pub const JOINED: u32 = 150;
/// The weight of a matching initial.
pub const INITIAL: u32 = 80;
/// The most word comparisons cached for one query.
const CACHED_MAX: usize = 100_000;
/// The initial capacity for listed words.
const WORDS_CAPACITY: usize = 28;
/// The most joins tried; real names have no more.
const JOINS_MAX: usize = 4;

/// Matched words: their (start, length) in the query (`asked`) and in the listed name (`held`), and their likeness.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Met {
    pub asked: (usize, usize),
    pub held: (usize, usize),
    pub likeness: Likeness,
}

impl Met {
    pub(crate) fn asked_range(&self) -> Range<usize> {
        self.asked.0..self.asked.0 + self.asked.1
    }

    pub(crate) fn held_range(&self) -> Range<usize> {
        self.held.0..self.held.0 + self.held.1
    }

    /// Whether the words match only when joined or stripped of a particle, and also differ in spelling.
    pub(crate) fn is_loose_join(&self) -> bool {
        self.likeness.how == How::Joined && self.likeness.cost > 0
    }
}

/// The alignment of a query name (`asked_*`) with a listed name (`held_*`).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Alignment {
    /// The matches, in query order.
    pub met: Vec<Met>,
    /// The weight of all matches, in hundredths of a bit.
    pub total: u32,
    /// The number of unmatched significant words.
    pub asked_left: u32,
    pub held_left: u32,
    /// How many of those are business words.
    pub asked_business: u32,
    pub held_business: u32,
    /// Whether the record's family name is known and none of its words matched.
    pub family_left: bool,
    /// Whether the first significant word is unmatched.
    pub asked_first_left: bool,
    pub held_first_left: bool,
    /// Whether the last significant word is unmatched. Set for a record only if its family name is unknown.
    pub asked_last_left: bool,
    pub held_last_left: bool,
    /// Whether a word is unmatched while the other side has an unmatched initial. At most one is set; the record's
    /// takes precedence.
    pub held_other_initial: bool,
    pub asked_other_initial: bool,
    /// The number of matches that needed both a join and another spelling.
    pub loose_joins: u32,
    /// Whether the only matched word comes first in one name but not in the other, and both names have more words.
    pub crossed: bool,
    /// The total spelling cost of the matches.
    pub cost: u32,
    /// How often the order of the listed words differs from the query's.
    pub turns: u32,
    /// The number of matching initials, and how many of them are in the query.
    pub initials: u32,
    pub asked_initials: u32,
    /// The number of matched significant words, and their letters in the query.
    pub words: u32,
    pub letters: u32,
    /// The spelling cost, if every significant word on both sides matched.
    pub whole: Option<u32>,
    /// Whether exactly one of the names has a legal form.
    pub company: bool,
}

/// Caches the word comparisons of one reading (one interpretation of the query name), because the candidates of a query
/// share most of their words.
#[derive(Debug, Default)]
pub struct Known {
    /// The listed words by their hash. A word replaces another with the same hash.
    rows: FxHashMap<u64, Row>,
    texts: String,
    /// A row for each listed word, with its comparison to each word of the reading.
    comparisons: Vec<WordComparison>,
    /// Buffers for one alignment: the row of each listed word, the matrix of query words by listed words, and the
    /// matches.
    listed_rows: Vec<usize>,
    grid: Vec<Option<Likeness>>,
    met: Vec<Met>,
}

/// A listed word: its range of [`Known::texts`], and where its row starts.
#[derive(Debug)]
struct Row {
    text: Range<usize>,
    script: Script,
    start: usize,
}

/// The comparison of a listed word with a word of the reading.
#[derive(Debug, Clone, Copy)]
struct WordComparison {
    likeness: Option<Likeness>,
    /// Whether the listed word equals the first part of some split of the query word into two.
    is_first_part: bool,
}

impl Known {
    /// Finds the rows of a name's words, and compares those that are new.
    fn load<T: Borrow<Token>>(
        &mut self,
        reading: &Reading,
        listed_tokens: &[T],
        compare: impl Fn(usize, &T) -> Option<Likeness>,
    ) {
        if self.comparisons.len() > CACHED_MAX {
            *self = Self::default();
        }
        if self.rows.is_empty() {
            self.rows.reserve(WORDS_CAPACITY);
            self.texts.reserve(8 * WORDS_CAPACITY);
            self.comparisons.reserve(reading.words.len() * WORDS_CAPACITY);
        }
        self.listed_rows.clear();
        for listed in listed_tokens {
            let token: &Token = listed.borrow();
            let hash = FxBuildHasher.hash_one((token.text.as_bytes(), token.script));
            let is_same_word =
                |row: &&Row| row.script == token.script && equal(&self.texts[row.text.clone()], &token.text);
            if let Some(row) = self.rows.get(&hash).filter(is_same_word) {
                self.listed_rows.push(row.start);
                continue;
            }
            let (start, from) = (self.comparisons.len(), self.texts.len());
            self.comparisons.extend(reading.words.iter().enumerate().map(|(at, word)| WordComparison {
                likeness: compare(at, listed),
                is_first_part: word.parts.pairs().any(|(first, _)| token.folds_to(first)),
            }));
            self.texts.push_str(&token.text);
            self.rows.insert(hash, Row { text: from..self.texts.len(), script: token.script, start });
            self.listed_rows.push(start);
        }
    }

    /// Reuses the allocation of a discarded alignment.
    pub(crate) fn reuse(&mut self, alignment: Alignment) {
        self.met = alignment.met;
    }
}

/// Aligns a listed name with a reading of the query. `known` must belong to that reading.
pub fn align(reading: &Reading, name: &PreparedName, known: &mut Known, tables: &Tables) -> Alignment {
    align_with(
        reading,
        &name.tokens[..],
        name.family,
        known,
        |word, held| reading.words[word].likeness(held, tables),
        tables,
    )
}

/// Like [`align`] for the tokens of a name and the bits of its family name, with `compare` giving the likeness of a
/// word of the reading and a listed word.
pub(crate) fn align_with<T: Borrow<Token>>(
    reading: &Reading,
    listed_tokens: &[T],
    family: u32,
    known: &mut Known,
    compare: impl Fn(usize, &T) -> Option<Likeness>,
    tables: &Tables,
) -> Alignment {
    let query_tokens = &reading.tokens;
    known.load(reading, listed_tokens, compare);
    let (rows, likenesses, width) = (&known.listed_rows, &mut known.grid, listed_tokens.len());
    likenesses.clear();
    likenesses.resize(query_tokens.len() * width, None);
    let mut joins: Vec<Met> = Vec::new();
    for (number, word) in reading.words.iter().enumerate() {
        for (at, row) in rows.iter().enumerate() {
            let Some(likeness) = known.comparisons[row + number].likeness else { continue };
            match word.kind {
                Kind::Single => likenesses[word.from * width + at] = Some(likeness),
                Kind::Stripped => {
                    let here: &mut Option<Likeness> = &mut likenesses[word.from * width + at];
                    if here.is_none_or(|other| other.bits < likeness.bits) {
                        *here = Some(likeness);
                    }
                }
                Kind::Joined => joins.push(Met { asked: (word.from, word.len), held: (at, 1), likeness }),
            }
        }
        if word.kind == Kind::Single {
            for at in (1..listed_tokens.len()).filter(|at| known.comparisons[rows[at - 1] + number].is_first_part) {
                let both = &listed_tokens[at - 1..=at];
                if let Some(likeness) = word.written_apart(both, tables) {
                    joins.push(Met { asked: (word.from, 1), held: (at - 1, 2), likeness });
                }
            }
        }
    }
    // A repeated word is compared once; copy its row to its other positions.
    for (at, first) in reading.single.iter().map(|word| reading.words[*word].from).enumerate() {
        if first != at {
            likenesses.copy_within(first * width..(first + 1) * width, at * width);
        }
    }
    let mut met = assign(likenesses, width, &[], std::mem::take(&mut known.met));
    joins.sort_by(|a, b| b.likeness.bits.cmp(&a.likeness.bits).then((a.asked, a.held).cmp(&(b.asked, b.held))));
    let mut chosen_joins: Vec<Met> = Vec::new();
    for join in joins.into_iter().take(JOINS_MAX) {
        if chosen_joins.iter().any(|other| overlap(other.asked, join.asked) || overlap(other.held, join.held)) {
            continue;
        }
        let mut trial_joins = chosen_joins.clone();
        trial_joins.push(join);
        let other = assign(likenesses, width, &trial_joins, Vec::new());
        // An exact join explains more than a resemblance to one of its parts.
        if total(&other) + if join.likeness.cost == 0 { JOINED } else { 0 } > total(&met) {
            met = other;
            chosen_joins = trial_joins;
        }
    }
    finish(met, query_tokens, listed_tokens, family)
}

pub(crate) fn overlap(a: (usize, usize), b: (usize, usize)) -> bool {
    a.0 < b.0 + b.1 && b.0 < a.0 + a.1
}

fn total(met: &[Met]) -> u32 {
    met.iter().map(|met| met.likeness.bits).sum()
}

/// The best assignment of the words that `joins` leave free, together with the joins. `met` is a buffer.
fn assign(likenesses: &[Option<Likeness>], width: usize, joins: &[Met], mut met: Vec<Met>) -> Vec<Met> {
    let (joined, height) = (MatchedTokens::by(joins), likenesses.len().checked_div(width).unwrap_or(0));
    let rows = (0..height).filter(|at| is_unmatched(joined.asked, *at));
    let columns = (0..width).filter(|at| is_unmatched(joined.held, *at));
    let pair = |row: usize, column: usize| {
        Some(Met { asked: (row, 1), held: (column, 1), likeness: likenesses[row * width + column]? })
    };
    met.clear();
    rows.clone().for_each(|row| met.extend(columns.clone().filter_map(|column| pair(row, column))));
    // Usually no word matches two others, so there is nothing to choose.
    let all = MatchedTokens::by(&met);
    if all.asked.count_ones().min(all.held.count_ones()) as usize != met.len() {
        let (rows, columns): (Vec<usize>, Vec<usize>) = (rows.collect(), columns.collect());
        let pair = |row: usize, column: usize| pair(rows[row], columns[column]);
        let best =
            assignment(rows.len(), columns.len(), |row, column| pair(row, column).map_or(0, |met| met.likeness.bits));
        met.clear();
        met.extend(best.into_iter().filter_map(|(row, column)| pair(row, column)));
    }
    met.extend(joins);
    met.sort_by_key(|met| met.asked);
    met
}

/// A bit for each matched token.
#[derive(Clone, Copy, Default)]
struct MatchedTokens {
    asked: u64,
    held: u64,
}

impl MatchedTokens {
    fn by(met: &[Met]) -> Self {
        let bits = |(from, length): (usize, usize)| ((1u64 << length) - 1) << from;
        let add = |all: Self, met: &Met| Self { asked: all.asked | bits(met.asked), held: all.held | bits(met.held) };
        met.iter().fold(Self::default(), add)
    }
}

fn is_unmatched(matched: u64, at: usize) -> bool {
    matched >> at & 1 == 0
}

/// For each role, a bit for each token that has it.
#[derive(Default)]
struct Roles {
    /// The significant tokens; see [`carries`].
    significant: u64,
    business: u64,
    initials: u64,
    has_legal_form: bool,
}

impl Roles {
    fn of<T: Borrow<Token>>(tokens: &[T]) -> Self {
        let mut roles = Self::default();
        for (at, token) in tokens.iter().map(T::borrow).enumerate() {
            roles.significant |= u64::from(token.carries) << at;
            roles.business |= u64::from(token.class == Class::Business) << at;
            roles.initials |= u64::from(token.class == Class::Initial) << at;
            roles.has_legal_form |= token.class == Class::LegalForm;
        }
        if roles.significant == 0 {
            roles.significant = (1 << tokens.len()) - 1;
        }
        roles
    }

    /// The positions of the first and last significant tokens.
    fn ends(&self) -> (usize, usize) {
        self.significant
            .checked_ilog2()
            .map_or((0, 0), |last| (self.significant.trailing_zeros() as usize, last as usize))
    }

    /// The number of unmatched significant tokens, and how many of those are business words.
    fn left(&self, matched: u64) -> (u32, u32) {
        ((self.significant & !matched).count_ones(), (self.significant & !matched & self.business).count_ones())
    }
}

/// The assignment of rows to columns with the highest sum (Hungarian method, shortest paths). Ties are broken
/// deterministically. There are at most [`TOKENS_MAX`] rows and columns.
fn assignment(rows: usize, columns: usize, bits: impl Fn(usize, usize) -> u32) -> Vec<(usize, usize)> {
    const SIZE: usize = TOKENS_MAX + 1;
    if rows == 0 || columns == 0 {
        return Vec::new();
    }
    let is_transposed = rows > columns;
    let (n, m) = if is_transposed { (columns, rows) } else { (rows, columns) };
    let cost =
        |row: usize, column: usize| -i64::from(if is_transposed { bits(column, row) } else { bits(row, column) });
    let (mut of_row, mut of_column) = ([0i64; SIZE], [0i64; SIZE]);
    let mut row_of = [0usize; SIZE];
    for row in 1..=n {
        row_of[0] = row;
        let (mut least, mut used, mut way) = ([i64::MAX; SIZE], [false; SIZE], [0usize; SIZE]);
        let mut column = 0;
        loop {
            used[column] = true;
            let (from, mut delta, mut next) = (row_of[column], i64::MAX, 0);
            for other in 1..=m {
                if used[other] {
                    continue;
                }
                let reduced = cost(from - 1, other - 1) - of_row[from] - of_column[other];
                if reduced < least[other] {
                    (least[other], way[other]) = (reduced, column);
                }
                if least[other] < delta {
                    (delta, next) = (least[other], other);
                }
            }
            for other in 0..=m {
                if used[other] {
                    of_row[row_of[other]] += delta;
                    of_column[other] -= delta;
                } else if least[other] != i64::MAX {
                    least[other] -= delta;
                }
            }
            column = next;
            if row_of[column] == 0 {
                break;
            }
        }
        while column != 0 {
            let before = way[column];
            row_of[column] = row_of[before];
            column = before;
        }
    }
    let pairs = (1..=m).filter(|column| row_of[*column] != 0).map(|column| (row_of[column] - 1, column - 1));
    pairs.map(|(row, column)| if is_transposed { (column, row) } else { (row, column) }).collect()
}

/// Whether a token is significant in its name. If none is, all count as significant.
pub(crate) fn carries<T: Borrow<Token>>(tokens: &[T], token: &Token) -> bool {
    token.carries || !tokens.iter().any(|token| token.borrow().carries)
}

/// The position of the first significant token, and whether there is another.
pub(crate) fn first<T: Borrow<Token>>(tokens: &[T]) -> (usize, bool) {
    let mut positions = (0..tokens.len()).filter(|at| carries(tokens, tokens[*at].borrow()));
    (positions.next().unwrap_or(0), positions.next().is_some())
}

/// The position of the last significant token.
pub(crate) fn last<T: Borrow<Token>>(tokens: &[T]) -> usize {
    tokens.iter().rposition(|token| carries(tokens, token.borrow())).unwrap_or(0)
}

/// Pairs initials with unmatched words.
fn add_initials<T: Borrow<Token>>(met: &mut Vec<Met>, query_tokens: &[Token], listed_tokens: &[T]) {
    let initial = |one: &Token, other: &Token| {
        one.class == Class::Initial && other.class.carries() && other.text.starts_with(&*one.text)
    };
    for (at, token) in query_tokens.iter().enumerate() {
        let matched = MatchedTokens::by(met);
        let fits = |other: &Token| is_unmatched(matched.asked, at) && (initial(token, other) || initial(other, token));
        if let Some(other) = (0..listed_tokens.len())
            .find(|other| is_unmatched(matched.held, *other) && fits(listed_tokens[*other].borrow()))
        {
            let likeness = Likeness { bits: INITIAL, how: How::Initial, cost: 0 };
            met.push(Met { asked: (at, 1), held: (other, 1), likeness });
        }
    }
    met.sort_by_key(|met| met.asked);
}

/// Adds initials, then counts unmatched words and changes of order.
fn finish<T: Borrow<Token>>(mut met: Vec<Met>, tokens: &[Token], listed_tokens: &[T], family: u32) -> Alignment {
    let (query_roles, listed_roles) = (Roles::of(tokens), Roles::of(listed_tokens));
    if query_roles.initials | listed_roles.initials != 0 {
        add_initials(&mut met, tokens, listed_tokens);
    }
    let (matched, family) = (MatchedTokens::by(&met), u64::from(family) & listed_roles.significant);
    let ((asked_first, asked_last), (held_first, held_last)) = (query_roles.ends(), listed_roles.ends());
    let mut alignment = Alignment {
        total: total(&met),
        family_left: family != 0 && family & matched.held == 0,
        asked_first_left: is_unmatched(matched.asked, asked_first),
        held_first_left: is_unmatched(matched.held, held_first),
        asked_last_left: is_unmatched(matched.asked, asked_last),
        held_last_left: family == 0 && is_unmatched(matched.held, held_last),
        company: listed_roles.has_legal_form != query_roles.has_legal_form,
        ..Alignment::default()
    };
    (alignment.asked_left, alignment.asked_business) = query_roles.left(matched.asked);
    (alignment.held_left, alignment.held_business) = listed_roles.left(matched.held);
    alignment.held_other_initial =
        query_roles.initials & !matched.asked != 0 && alignment.held_left > alignment.held_business;
    alignment.asked_other_initial = !alignment.held_other_initial
        && listed_roles.initials & !matched.held != 0
        && alignment.asked_left > alignment.asked_business;
    let (mut before, mut crosses) = (0, false);
    for pair in &met {
        let (is_initial, query_words) = (pair.likeness.how == How::Initial, &tokens[pair.asked.0..][..pair.asked.1]);
        alignment.initials += u32::from(is_initial);
        alignment.asked_initials += u32::from(is_initial && query_words[0].class == Class::Initial);
        alignment.loose_joins += u32::from(pair.is_loose_join());
        if MatchedTokens::by(&[*pair]).asked & query_roles.significant == 0 {
            continue;
        }
        alignment.turns += u32::from(pair.held.0 < std::mem::replace(&mut before, pair.held.0));
        alignment.cost += pair.likeness.cost;
        if !is_initial {
            alignment.words += pair.asked.1.max(pair.held.1) as u32;
            alignment.letters += query_words.iter().map(|token| token.letters).sum::<u32>();
            crosses |= (pair.asked.0 == asked_first) != (pair.held.0 == held_first);
        }
    }
    alignment.crossed = alignment.words == 1 && asked_first < asked_last && held_first < held_last && crosses;
    alignment.whole = (alignment.words > 0 && alignment.initials + alignment.asked_left + alignment.held_left == 0)
        .then_some(alignment.cost);
    alignment.met = met;
    alignment
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn best(rows: usize, columns: usize, bits: &[Vec<u32>], used: &mut Vec<bool>) -> u32 {
        if rows == 0 {
            return 0;
        }
        let skipped = best(rows - 1, columns, bits, used);
        let mut most = skipped;
        for column in 0..columns {
            if !used[column] {
                used[column] = true;
                most = most.max(bits[rows - 1][column] + best(rows - 1, columns, bits, used));
                used[column] = false;
            }
        }
        most
    }

    proptest! {
        #[test]
        fn no_assignment_weighs_more(rows in 1usize..5, columns in 1usize..5, numbers in proptest::collection::vec(0u32..20, 16)) {
            let bits: Vec<Vec<u32>> = numbers.chunks(4).map(<[u32]>::to_vec).collect();
            let found = assignment(rows, columns, |row, column| bits[row][column]);
            let sum: u32 = found.iter().map(|(row, column)| bits[*row][*column]).sum();
            prop_assert_eq!(sum, best(rows, columns, &bits, &mut vec![false; columns]));
        }
    }
}
