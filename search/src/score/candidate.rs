//! Decides which records are scored for a query. This is the only definition of the rule: the index and the queue of
//! unindexed changes both follow it, and a property test compares them.
//!
//! A record is a candidate if it shares a number key with the query, or if the bound on its name (by words, see
//! `bound.rs`, or by letters as a copy, see `compare::copy`) reaches the threshold, given its dates and the best case
//! for countries. So every record that scores enough is a candidate, which a property test checks. Countries never
//! exclude a record. A birth date excludes one only if the default policy grades the query's results and would reject
//! that record.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::screening::screen::Score;

use crate::compare::birth;
use crate::compare::copy::{Fingerprint, Slip};
use crate::compare::pair::Likeness;
use crate::normalise::tokens::Token;
use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::query::words::{Kind, Reading, Word};
use crate::score::bound::{self, RecordWords};
use crate::score::grade::Dates;
use crate::score::outline::{self, Outline};
use crate::tables::frozen::{Class, Tables};

/// The best match of a query word among the words of a record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Found {
    /// The highest weight, in hundredths of a bit; 0 means no match.
    pub bits: u32,
    /// The least spelling cost of any match.
    pub cost: u32,
    /// Whether the record has the word split in two.
    pub apart: bool,
    /// Whether it matches by an initial.
    pub initial: bool,
}

impl Found {
    /// A match with a single word.
    pub fn of(Likeness { bits, cost, .. }: Likeness) -> Self {
        Self { bits, cost, ..Self::default() }
    }

    /// The best of two matches, field by field.
    pub fn or(self, other: Self) -> Self {
        let cost = match (self.bits, other.bits) {
            (0, _) => other.cost,
            (_, 0) => self.cost,
            _ => self.cost.min(other.cost),
        };
        let (apart, initial) = (self.apart || other.apart, self.initial || other.initial);
        Self { bits: self.bits.max(other.bits), cost, apart, initial }
    }
}

/// Matches a query word with a listed word.
pub(crate) fn find(word: &Word, listed: &Token, tables: &Tables) -> Found {
    let found = word.likeness(listed, tables).map(|likeness| (likeness.bits, likeness.cost));
    let (bits, cost) = found.unwrap_or_default();
    let initial = listed.class == Class::Initial && word.begins_with(&listed.text)
        || word.is_initial_of(outline::letter(&listed.text));
    Found { bits, cost, apart: false, initial }
}

/// The match of a query word that a record splits in two.
pub(crate) fn find_apart(word: &Word) -> Found {
    Found { bits: word.apart_most().unwrap_or_default(), apart: true, ..Found::default() }
}

impl Word {
    /// Whether a listed initial may stand for this query word.
    pub(crate) fn begins_with(&self, initial: &str) -> bool {
        let token = &self.asked.token;
        self.kind == Kind::Single && token.class.carries() && token.text.starts_with(initial)
    }

    /// Whether this query word is an initial that may stand for a word with one of these first letters, given as bits
    /// of [`outline::letter`].
    pub(crate) fn is_initial_of(&self, letters: u32) -> bool {
        let token = &self.asked.token;
        token.class == Class::Initial && outline::letter(&token.text) & letters != 0
    }
}

/// A record to be scored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    pub id: RecordId,
    /// An upper bound on its score.
    pub most: Score,
}

/// The candidates that an index found for a query, split by whether the caller may see them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Met {
    /// The records to score, by descending bound and then by id.
    pub shown: Vec<Candidate>,
    /// Records hidden from the caller, unordered and possibly repeated. Only for the audit.
    pub hidden: Vec<Candidate>,
}

/// Keeps each record once, with its highest bound, and sorts by descending bound and then by id.
pub(crate) fn in_order(mut found: Vec<Candidate>) -> Vec<Candidate> {
    found.sort_unstable_by_key(|candidate| (candidate.id, Reverse(candidate.most)));
    found.dedup_by_key(|candidate| candidate.id);
    found.sort_unstable_by_key(|candidate| (Reverse(candidate.most), candidate.id));
    found
}

/// The top scores so far. Scoring stops when no remaining candidate can enter them.
#[derive(Debug)]
pub struct Best {
    limit: usize,
    /// The lowest score is on top; on a tie, the highest id.
    scores: BinaryHeap<(Reverse<Score>, RecordId)>,
}

impl Best {
    /// Keeps at most `limit` scores.
    pub fn new(limit: usize) -> Self {
        Self { limit, scores: BinaryHeap::new() }
    }

    /// Whether this candidate, or any later one in candidate order, can still be among the top scores. On a tie the
    /// lower id wins.
    pub fn may_take(&self, candidate: Candidate) -> bool {
        let full = self.scores.len() >= self.limit;
        let higher = self.scores.peek().is_none_or(|last| (Reverse(candidate.most), candidate.id) < *last);
        !full || higher && !planted(KnownBug::NotTheBest)
    }

    /// Adds a record's score if it is high enough.
    pub fn take(&mut self, id: RecordId, score: Score) {
        self.scores.push((Reverse(score), id));
        if self.scores.len() > self.limit {
            self.scores.pop();
        }
    }
}

impl PreparedQuery {
    /// The bound on the score of a record with these word matches and this date evidence; `None` if it is no candidate.
    pub(crate) fn admits(
        &self,
        reading: &Reading,
        found: &[Found],
        listed: RecordWords,
        date: Option<i32>,
    ) -> Option<Score> {
        let is_same = |(word, found): (&Word, &Found)| {
            word.kind != Kind::Single || !word.asked.token.carries || (found.bits > 0 && found.cost == 0)
        };
        let conflict = date.is_some_and(|gain| gain < 0);
        self.admits_name(bound::upper_bound(reading, found, listed, conflict), date).or_else(|| {
            let is_namesake = conflict && self.namesakes && reading.words.iter().zip(found).all(is_same);
            is_namesake.then(|| self.admits_namesake(bound::upper_bound(reading, found, listed, false)))?
        })
    }

    /// Like [`Self::admits`], for a record with a name whose letters may equal the query's, apart from the typo `slip`.
    pub(crate) fn admits_copy(&self, slip: Slip, date: Option<i32>) -> Option<Score> {
        match date {
            Some(..0) => self.admits_namesake(self.copy_most(slip)).filter(|_| self.namesakes && slip == Slip::None),
            _ => self.admits_name(self.copy_most(slip), date),
        }
    }

    /// The bound for a namesake: a record with the query's name but a conflicting birth date. It is a candidate if its
    /// name would suffice without dates. It scores below the threshold, so the threshold's score serves as its bound.
    fn admits_namesake(&self, name: i32) -> Option<Score> {
        self.admits_name(name, None).map(|_| self.most_with(self.need(None), None))
    }

    /// Whether a record is a candidate only if [`bound::may_be_namesake`] holds: the default policy grades it, its
    /// birth date differs, and the query is not a copy of any of its names.
    pub(crate) fn needs_namesake(
        &self,
        born: impl Iterator<Item = model::base::date::BirthDate>,
        mut fingerprints: impl Iterator<Item = Fingerprint>,
    ) -> bool {
        self.is_graded
            && Dates::best(&self.birth_dates, born) == Dates::Different
            && fingerprints.all(|fingerprint| self.may_copy(fingerprint).is_none())
    }

    /// The likeliest typo that could turn a name with this fingerprint into the query.
    pub(crate) fn may_copy(&self, listed: Fingerprint) -> Option<Slip> {
        self.originals.as_ref()?.may_have(listed)
    }

    fn admits_name(&self, name: i32, date: Option<i32>) -> Option<Score> {
        let injected_margin = if planted(KnownBug::BoundCutsTooEarly) { 300 } else { 0 };
        (name >= self.need(date) + injected_margin).then(|| self.most_with(name, date))
    }

    /// The best evidence from the birth dates, before it is capped by the weight of the name.
    pub(crate) fn date_gain(&self, listed: impl Iterator<Item = model::base::date::BirthDate>) -> Option<i32> {
        if self.birth_dates.is_empty() {
            return None;
        }
        listed
            .flat_map(|listed| self.birth_dates.iter().map(move |queried| birth::compare(*queried, listed).gain))
            .max()
    }
}

/// Whether a record must be scored for a query.
pub fn is_candidate(query: &PreparedQuery, record: &PreparedRecord, tables: &Tables) -> bool {
    upper_bound(query, record, tables).is_some()
}

/// The bound on a record's score, if it is a candidate.
pub(crate) fn upper_bound(query: &PreparedQuery, record: &PreparedRecord, tables: &Tables) -> Option<Score> {
    if query.number_keys().iter().any(|key| record.numbers.binary_search(key).is_ok()) {
        return Some(Score::MAX);
    }
    let words = record.words();
    let date = query.date_gain(record.birth_dates.iter().copied());
    let needs_namesake = query.needs_namesake(record.birth_dates.iter().copied(), record.fingerprints());
    let by_words = query.readings.iter().filter_map(|reading| {
        let (found, listed) = find_all(reading, &words, record.outline(), tables);
        query
            .admits(reading, &found, listed, date)
            .filter(|_| !needs_namesake || bound::may_be_namesake(reading, &found, listed))
    });
    let as_copy = record.fingerprints().filter_map(|fingerprint| query.admits_copy(query.may_copy(fingerprint)?, date));
    by_words.chain(as_copy).max()
}

/// The best match of each word of a reading in a record, and what is known about the record's words.
pub(crate) fn find_all(
    reading: &Reading,
    words: &[&Token],
    outline: Outline,
    tables: &Tables,
) -> (Vec<Found>, RecordWords) {
    // A single `Li` does not match `Lili`.
    let holds = |(one, other): (&[u8], &[u8])| {
        let follows = |first: &&Token| {
            words.iter().any(|listed| listed.folds_to(other) && (outline.repeats || listed.text != first.text))
        };
        words.iter().filter(|listed| listed.folds_to(one)).any(follows)
    };
    let apart = |word: &Word| word.parts.pairs().any(holds).then(|| find_apart(word));
    let mut all: Vec<Found> = reading.words.iter().map(|word| apart(word).unwrap_or_default()).collect();
    let mut listed = RecordWords::of(outline);
    for token in words {
        let found: Vec<Found> = reading.words.iter().map(|word| find(word, token, tables)).collect();
        listed.add(bound::of_word(reading, &found));
        all.iter_mut().zip(found).for_each(|(all, found)| *all = all.or(found));
    }
    (all, listed)
}

#[cfg(test)]
#[path = "candidate_test.rs"]
mod tests;
