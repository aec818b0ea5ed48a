//! Two names laid beside each other: which word met which, so that together they say as much as they can (an optimal
//! assignment, not a greedy one), with neighbours written together or apart, and initials.

use std::borrow::Borrow;

use rustc_hash::FxHashMap;

use crate::normalise::Token;
use crate::pair::{How, Likeness};
use crate::prepared::PreparedName;
use crate::tables::{Class, Tables};
use crate::words::{Kind, Reading};

/// What is lost when a name is written together here and apart there.
pub const JOINED: u32 = 150;
/// What an initial says that fits.
pub const INITIAL: u32 = 80;
/// Pairs of words that are remembered for one question.
const KNOWN_MAX: usize = 100_000;
/// Joins that are tried; a name has no more.
const JOINS_MAX: usize = 4;

/// Words that met: places in the question and in the name, and what they say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Met {
    pub asked: (usize, usize),
    pub held: (usize, usize),
    pub likeness: Likeness,
}

impl Met {
    /// Whether they met only when written together, or without a particle, and in another spelling as well.
    pub(crate) fn is_loose_join(&self) -> bool {
        self.likeness.how == How::Joined && self.likeness.cost > 0
    }
}

/// Two names, laid beside each other.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Alignment {
    /// In the order of the question.
    pub met: Vec<Met>,
    /// Hundredths of a bit that the words which met say.
    pub total: u32,
    /// How many words carry a name and met none.
    pub asked_left: u32,
    pub held_left: u32,
    /// Of these, words that many firms have.
    pub asked_business: u32,
    pub held_business: u32,
    /// Whether the record's family name is known and none of its words met one.
    pub family_left: bool,
    /// Whether the first word that carries the name met none: of the question, of the record.
    pub asked_first_left: bool,
    pub held_first_left: bool,
    /// The same of the last one; of a record only where its family name is not known.
    pub asked_last_left: bool,
    pub held_last_left: bool,
    /// Whether a name is left for which the other side has an initial that fits nothing: of the record, or else of the question.
    pub held_other_initial: bool,
    pub asked_other_initial: bool,
    /// Words that met only when written together and misspelt.
    pub loose_joins: u32,
    /// Whether one word met, which stands first in the one name and not in the other, both having more.
    pub crossed: bool,
    /// How unlikely the words that met are written so, together.
    pub cost: u32,
    /// How often the name goes back where the question goes on.
    pub turns: u32,
    /// Initials that fit, and those of them that were asked.
    pub initials: u32,
    pub asked_initials: u32,
    /// Words that met and carry a name, and their letters in the question.
    pub words: u32,
    pub letters: u32,
    /// Whether every word that carries a name, of either side, met one, and how unlikely it is to write them so.
    pub whole: Option<u32>,
    /// Whether the one name has a legal form and the other none.
    pub company: bool,
}

/// What the words of a reading say of words that were met before: records of one question share most of theirs.
#[derive(Debug, Default)]
pub struct Known {
    /// Where the row of a word begins: what each word of the reading says of it.
    rows: FxHashMap<Box<str>, usize>,
    says: Vec<Option<Likeness>>,
    /// Buffers for one alignment: the row of each held word, and each asked word against each held one.
    held_rows: Vec<usize>,
    grid: Vec<Option<Likeness>>,
}

impl Known {
    /// Finds the rows of a name's words, and compares those that are new.
    fn load<T: Borrow<Token>>(&mut self, words: usize, held: &[T], compare: impl Fn(usize, &T) -> Option<Likeness>) {
        if self.says.len() > KNOWN_MAX {
            *self = Self::default();
        }
        self.held_rows.clear();
        for token in held {
            let text = &token.borrow().text;
            let row = self.rows.get(text).copied().unwrap_or_else(|| {
                let row = self.says.len();
                self.says.extend((0..words).map(|word| compare(word, token)));
                self.rows.insert(text.clone(), row);
                row
            });
            self.held_rows.push(row);
        }
    }
}

/// Lays a name beside the question. `known` is of this reading.
pub fn align(reading: &Reading, name: &PreparedName, known: &mut Known, tables: &Tables) -> Alignment {
    align_with(reading, name, known, |word, held| reading.words[word].likeness(held, tables), tables)
}

/// The same, where `compare` gives the likeness of a word of the reading and a held one.
pub(crate) fn align_with<T: Borrow<Token>>(
    reading: &Reading,
    name: &PreparedName<T>,
    known: &mut Known,
    compare: impl Fn(usize, &T) -> Option<Likeness>,
    tables: &Tables,
) -> Alignment {
    let (asked, held) = (&reading.tokens, &name.tokens);
    known.load(reading.words.len(), held, compare);
    let (rows, likenesses, width) = (&known.held_rows, &mut known.grid, held.len());
    likenesses.clear();
    likenesses.resize(asked.len() * width, None);
    let mut joins: Vec<Met> = Vec::new();
    for (number, word) in reading.words.iter().enumerate() {
        for (at, row) in rows.iter().enumerate() {
            let Some(likeness) = known.says[row + number] else { continue };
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
            for at in 1..held.len() {
                let both = &held[at - 1..=at];
                if let Some(likeness) = word.written_apart(both, tables) {
                    joins.push(Met { asked: (word.from, 1), held: (at - 1, 2), likeness });
                }
            }
        }
    }
    // Words that stand more than once are one word with several places.
    for (at, first) in reading.single.iter().map(|word| reading.words[*word].from).enumerate() {
        if first != at {
            likenesses.copy_within(first * width..(first + 1) * width, at * width);
        }
    }
    let mut met = assign(likenesses, width, &[]);
    joins.sort_by(|a, b| b.likeness.bits.cmp(&a.likeness.bits).then((a.asked, a.held).cmp(&(b.asked, b.held))));
    let mut taken: Vec<Met> = Vec::new();
    for join in joins.into_iter().take(JOINS_MAX) {
        if taken.iter().any(|other| overlap(other.asked, join.asked) || overlap(other.held, join.held)) {
            continue;
        }
        let mut with = taken.clone();
        with.push(join);
        let other = assign(likenesses, width, &with);
        if total(&other) > total(&met) {
            met = other;
            taken = with;
        }
    }
    finish(met, asked, held, name.family)
}

pub(crate) fn overlap(a: (usize, usize), b: (usize, usize)) -> bool {
    a.0 < b.0 + b.1 && b.0 < a.0 + a.1
}

fn total(met: &[Met]) -> u32 {
    met.iter().map(|met| met.likeness.bits).sum()
}

/// The best assignment of words to words, those of joins taken.
fn assign(likenesses: &[Option<Likeness>], width: usize, joins: &[Met]) -> Vec<Met> {
    let (joined, height) = (Taken::by(joins), likenesses.len().checked_div(width).unwrap_or(0));
    let rows = (0..height).filter(|at| is_open(joined.asked, *at));
    let columns = (0..width).filter(|at| is_open(joined.held, *at));
    let pair = |row: usize, column: usize| {
        Some(Met { asked: (row, 1), held: (column, 1), likeness: likenesses[row * width + column]? })
    };
    let mut met = Vec::with_capacity(height);
    rows.clone().for_each(|row| met.extend(columns.clone().filter_map(|column| pair(row, column))));
    // Mostly no word meets two others, and there is nothing to choose.
    let all = Taken::by(&met);
    if all.asked.count_ones().min(all.held.count_ones()) as usize != met.len() {
        let (rows, columns): (Vec<usize>, Vec<usize>) = (rows.collect(), columns.collect());
        let pair = |row: usize, column: usize| pair(rows[row], columns[column]);
        let best =
            assignment(rows.len(), columns.len(), |row, column| pair(row, column).map_or(0, |met| met.likeness.bits));
        met = best.into_iter().filter_map(|(row, column)| pair(row, column)).collect();
    }
    met.extend(joins);
    met.sort_by_key(|met| met.asked);
    met
}

/// A bit for each token that met another.
#[derive(Clone, Copy, Default)]
struct Taken {
    asked: u64,
    held: u64,
}

impl Taken {
    fn by(met: &[Met]) -> Self {
        let bits = |(from, length): (usize, usize)| ((1u64 << length) - 1) << from;
        let add = |all: Self, met: &Met| Self { asked: all.asked | bits(met.asked), held: all.held | bits(met.held) };
        met.iter().fold(Self::default(), add)
    }
}

fn is_open(taken: u64, at: usize) -> bool {
    taken >> at & 1 == 0
}

/// A bit for each token of a name that has a role.
#[derive(Default)]
struct Roles {
    /// See [`carries`].
    carry: u64,
    business: u64,
    initials: u64,
    has_legal_form: bool,
}

impl Roles {
    fn of<T: Borrow<Token>>(tokens: &[T]) -> Self {
        let mut roles = Self::default();
        for (at, token) in tokens.iter().map(T::borrow).enumerate() {
            roles.carry |= u64::from(token.carries) << at;
            roles.business |= u64::from(token.class == Class::Business) << at;
            roles.initials |= u64::from(token.class == Class::Initial) << at;
            roles.has_legal_form |= token.class == Class::LegalForm;
        }
        if roles.carry == 0 {
            roles.carry = (1 << tokens.len()) - 1;
        }
        roles
    }

    /// The first and the last token that carries the name.
    fn ends(&self) -> (usize, usize) {
        self.carry.checked_ilog2().map_or((0, 0), |last| (self.carry.trailing_zeros() as usize, last as usize))
    }

    /// How many tokens carry the name and met none, and how many of those are business words.
    fn left(&self, taken: u64) -> (u32, u32) {
        ((self.carry & !taken).count_ones(), (self.carry & !taken & self.business).count_ones())
    }
}

/// The assignment of rows to columns with the highest sum (Hungarian method, shortest paths); of equal ones, always the same.
fn assignment(rows: usize, columns: usize, bits: impl Fn(usize, usize) -> u32) -> Vec<(usize, usize)> {
    if rows == 0 || columns == 0 {
        return Vec::new();
    }
    let turned = rows > columns;
    let (n, m) = if turned { (columns, rows) } else { (rows, columns) };
    let cost = |row: usize, column: usize| -i64::from(if turned { bits(column, row) } else { bits(row, column) });
    let (mut of_row, mut of_column) = (vec![0i64; n + 1], vec![0i64; m + 1]);
    let mut row_of = vec![0usize; m + 1];
    for row in 1..=n {
        row_of[0] = row;
        let (mut least, mut used, mut way) = (vec![i64::MAX; m + 1], vec![false; m + 1], vec![0usize; m + 1]);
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
    pairs.map(|(row, column)| if turned { (column, row) } else { (row, column) }).collect()
}

/// Whether a word of a name carries it; where none does, all do.
pub(crate) fn carries(tokens: &[Token], token: &Token) -> bool {
    token.carries || !tokens.iter().any(|token| token.carries)
}

/// The place of the first word that carries a name, and whether another one does.
pub(crate) fn first(tokens: &[Token]) -> (usize, bool) {
    let mut places = (0..tokens.len()).filter(|at| carries(tokens, &tokens[*at]));
    (places.next().unwrap_or(0), places.next().is_some())
}

/// The place of the last one.
pub(crate) fn last(tokens: &[Token]) -> usize {
    tokens.iter().rposition(|token| carries(tokens, token)).unwrap_or(0)
}

/// Pairs initials with words that are left.
fn add_initials<T: Borrow<Token>>(met: &mut Vec<Met>, asked: &[Token], held: &[T]) {
    let initial = |one: &Token, other: &Token| {
        one.class == Class::Initial && other.class.carries() && other.text.starts_with(&*one.text)
    };
    for (at, token) in asked.iter().enumerate() {
        let taken = Taken::by(met);
        let fits = |other: &Token| is_open(taken.asked, at) && (initial(token, other) || initial(other, token));
        if let Some(other) = (0..held.len()).find(|other| is_open(taken.held, *other) && fits(held[*other].borrow())) {
            let likeness = Likeness { bits: INITIAL, how: How::Initial, cost: 0 };
            met.push(Met { asked: (at, 1), held: (other, 1), likeness });
        }
    }
    met.sort_by_key(|met| met.asked);
}

/// Adds initials, counts what is left and how often the order turns.
fn finish<T: Borrow<Token>>(mut met: Vec<Met>, tokens: &[Token], held_tokens: &[T], family: u32) -> Alignment {
    let (asked, held) = (Roles::of(tokens), Roles::of(held_tokens));
    if asked.initials | held.initials != 0 {
        add_initials(&mut met, tokens, held_tokens);
    }
    let (taken, family) = (Taken::by(&met), u64::from(family) & held.carry);
    let ((asked_first, asked_last), (held_first, held_last)) = (asked.ends(), held.ends());
    let mut laid = Alignment {
        total: total(&met),
        family_left: family != 0 && family & taken.held == 0,
        asked_first_left: is_open(taken.asked, asked_first),
        held_first_left: is_open(taken.held, held_first),
        asked_last_left: is_open(taken.asked, asked_last),
        held_last_left: family == 0 && is_open(taken.held, held_last),
        company: held.has_legal_form != asked.has_legal_form,
        ..Alignment::default()
    };
    (laid.asked_left, laid.asked_business) = asked.left(taken.asked);
    (laid.held_left, laid.held_business) = held.left(taken.held);
    laid.held_other_initial = asked.initials & !taken.asked != 0 && laid.held_left > laid.held_business;
    laid.asked_other_initial =
        !laid.held_other_initial && held.initials & !taken.held != 0 && laid.asked_left > laid.asked_business;
    let (mut before, mut crosses) = (0, false);
    for pair in &met {
        let (is_initial, own) = (pair.likeness.how == How::Initial, &tokens[pair.asked.0..][..pair.asked.1]);
        laid.initials += u32::from(is_initial);
        laid.asked_initials += u32::from(is_initial && own[0].class == Class::Initial);
        laid.loose_joins += u32::from(pair.is_loose_join());
        if Taken::by(&[*pair]).asked & asked.carry == 0 {
            continue;
        }
        laid.turns += u32::from(pair.held.0 < std::mem::replace(&mut before, pair.held.0));
        laid.cost += pair.likeness.cost;
        if !is_initial {
            laid.words += pair.asked.1.max(pair.held.1) as u32;
            laid.letters += own.iter().map(Token::letters).sum::<u32>();
            crosses |= (pair.asked.0 == asked_first) != (pair.held.0 == held_first);
        }
    }
    laid.crossed = laid.words == 1 && asked_first < asked_last && held_first < held_last && crosses;
    laid.whole = (laid.words > 0 && laid.initials + laid.asked_left + laid.held_left == 0).then_some(laid.cost);
    laid.met = met;
    laid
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
        fn no_assignment_says_more(rows in 1usize..5, columns in 1usize..5, numbers in proptest::collection::vec(0u32..20, 16)) {
            let bits: Vec<Vec<u32>> = numbers.chunks(4).map(<[u32]>::to_vec).collect();
            let found = assignment(rows, columns, |row, column| bits[row][column]);
            let sum: u32 = found.iter().map(|(row, column)| bits[*row][*column]).sum();
            prop_assert_eq!(sum, best(rows, columns, &bits, &mut vec![false; columns]));
        }
    }
}
