//! Which records are scored for a question. The rule is here alone; the index and the queue of what is not yet indexed both
//! follow it, and a property test compares them.
//!
//! A record is a candidate when it shares a key of a number, or when what its name says at most (`bound.rs`), by its words or as
//! that of which the question may be a copy, reaches the question's threshold with the record's dates and the best of countries. So
//! whoever scores enough is a candidate; a property test here holds it. Countries never exclude. A birth date does so only in a
//! graded query, where the default policy would reject the record.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::screening::screen::Score;

use crate::birth;
use crate::bound::{self, Held};
use crate::copy::{Print, Slip};
use crate::grade::Dates;
use crate::normalise::Token;
use crate::outline::{self, Outline};
use crate::pair::Likeness;
use crate::prepared::{PreparedQuery, PreparedRecord};
use crate::tables::{Class, Tables};
use crate::words::{Kind, Reading, Word};

/// What a word finds among the words of a record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Found {
    /// The most that it says, in hundredths of a bit; 0 is nothing.
    pub bits: u32,
    /// The least that what was found costs.
    pub cost: u32,
    /// Whether two words were found that are this one together.
    pub apart: bool,
    /// Whether an initial of it was found.
    pub initial: bool,
}

impl Found {
    /// What is found in one word.
    pub fn of(Likeness { bits, cost, .. }: Likeness) -> Self {
        Self { bits, cost, ..Self::default() }
    }

    /// What is found in either.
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

/// What a word finds in a word.
pub(crate) fn find(word: &Word, held: &Token, tables: &Tables) -> Found {
    let found = word.likeness(held, tables).map(|likeness| (likeness.bits, likeness.cost));
    let (bits, cost) = found.unwrap_or_default();
    let initial =
        held.class == Class::Initial && word.begins_with(&held.text) || word.is_initial_of(outline::letter(&held.text));
    Found { bits, cost, apart: false, initial }
}

/// What a word finds that a record writes as two.
pub(crate) fn find_apart(word: &Word) -> Found {
    Found { bits: word.apart_most().unwrap_or_default(), apart: true, ..Found::default() }
}

impl Word {
    /// Whether an initial may stand for it.
    pub(crate) fn begins_with(&self, initial: &str) -> bool {
        let token = &self.asked.token;
        self.kind == Kind::Single && token.class.carries() && token.text.starts_with(initial)
    }

    /// Whether it is an initial that may stand for a word with one of these first letters.
    pub(crate) fn is_initial_of(&self, letters: u32) -> bool {
        let token = &self.asked.token;
        token.class == Class::Initial && outline::letter(&token.text) & letters != 0
    }
}

/// A record to be scored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    pub id: RecordId,
    /// The highest score that it may have.
    pub most: Score,
}

/// What a question meets in an index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Met {
    /// The records to score, those first that may score highest, by id among equals.
    pub shown: Vec<Candidate>,
    /// What is hidden from whoever asks, in no order and some of it twice: for the audit alone.
    pub hidden: Vec<Candidate>,
}

/// Each record once, with the highest that it may score; those first that may score highest, by id among equals.
pub(crate) fn in_order(mut found: Vec<Candidate>) -> Vec<Candidate> {
    found.sort_unstable_by_key(|candidate| (candidate.id, Reverse(candidate.most)));
    found.dedup_by_key(|candidate| candidate.id);
    found.sort_unstable_by_key(|candidate| (Reverse(candidate.most), candidate.id));
    found
}

/// The best scores so far, as many as are asked for: when no other can come among them, scoring ends.
#[derive(Debug)]
pub struct Best {
    limit: usize,
    /// The lowest first, of equals the highest id.
    scores: BinaryHeap<(Reverse<Score>, RecordId)>,
}

impl Best {
    /// So many at most.
    pub fn new(limit: usize) -> Self {
        Self { limit, scores: BinaryHeap::new() }
    }

    /// Whether a record may come among them, or any after it in the order of candidates; of equal scores the lower id does.
    pub fn may_take(&self, candidate: Candidate) -> bool {
        let full = self.scores.len() >= self.limit;
        let higher = self.scores.peek().is_none_or(|last| (Reverse(candidate.most), candidate.id) < *last);
        !full || higher && !planted(KnownBug::NotTheBest)
    }

    /// Takes a record's score, if it is among them.
    pub fn take(&mut self, id: RecordId, score: Score) {
        self.scores.push((Reverse(score), id));
        if self.scores.len() > self.limit {
            self.scores.pop();
        }
    }
}

impl PreparedQuery {
    /// The highest score that a record may have in which the words of a reading find this, by what its dates of birth add or
    /// take; `None` where it is not scored.
    pub(crate) fn admits(&self, reading: &Reading, found: &[Found], held: Held, date: Option<i32>) -> Option<Score> {
        let is_same = |(word, found): (&Word, &Found)| {
            word.kind != Kind::Single || !word.asked.token.carries || (found.bits > 0 && found.cost == 0)
        };
        let conflict = date.is_some_and(|gain| gain < 0);
        self.admits_name(bound::most(reading, found, held, conflict), date).or_else(|| {
            let is_namesake = conflict && self.namesakes && reading.words.iter().zip(found).all(is_same);
            is_namesake.then(|| self.admits_namesake(bound::most(reading, found, held, false)))?
        })
    }

    /// The same of a record with a name of which the question may be such a copy.
    pub(crate) fn admits_copy(&self, slip: Slip, date: Option<i32>) -> Option<Score> {
        match date {
            Some(..0) => self.admits_namesake(self.copy_most(slip)).filter(|_| self.namesakes && slip == Slip::None),
            _ => self.admits_name(self.copy_most(slip), date),
        }
    }

    /// A record that is admitted only as a namesake scores less than the threshold.
    fn admits_namesake(&self, name: i32) -> Option<Score> {
        self.admits_name(name, None).map(|_| self.most_with(self.need(None), None))
    }

    /// Whether a record matters only if [`bound::may_be_namesake`] holds.
    pub(crate) fn needs_namesake(
        &self,
        born: impl Iterator<Item = model::base::date::BirthDate>,
        mut prints: impl Iterator<Item = Print>,
    ) -> bool {
        self.is_graded
            && Dates::best(&self.birth_dates, born) == Dates::Different
            && prints.all(|print| self.may_copy(print).is_none())
    }

    /// The likeliest slip by which the question may be a copy of a name with this print.
    pub(crate) fn may_copy(&self, held: Print) -> Option<Slip> {
        self.originals.as_ref()?.may_have(held)
    }

    fn admits_name(&self, name: i32, date: Option<i32>) -> Option<Score> {
        let beyond = if planted(KnownBug::BoundCutsTooEarly) { 300 } else { 0 };
        (name >= self.need(date) + beyond).then(|| self.most_with(name, date))
    }

    /// What dates of birth add to a name or take from it, before it is seen how much the name bears.
    pub(crate) fn date_gain(&self, held: impl Iterator<Item = model::base::date::BirthDate>) -> Option<i32> {
        held.flat_map(|held| self.birth_dates.iter().map(move |asked| birth::compare(*asked, held).gain)).max()
    }
}

/// Whether a record must be scored for a question.
pub fn is_candidate(query: &PreparedQuery, record: &PreparedRecord, tables: &Tables) -> bool {
    most(query, record, tables).is_some()
}

/// The highest score that a record may have for a question, if it must be scored.
pub(crate) fn most(query: &PreparedQuery, record: &PreparedRecord, tables: &Tables) -> Option<Score> {
    if query.number_keys().iter().any(|key| record.numbers.binary_search(key).is_ok()) {
        return Some(Score::MAX);
    }
    let words = record.words();
    let date = query.date_gain(record.birth_dates.iter().copied());
    let needs_namesake = query.needs_namesake(record.birth_dates.iter().copied(), record.prints());
    let by_words = query.readings.iter().filter_map(|reading| {
        let (found, held) = find_all(reading, &words, record.outline(), tables);
        query
            .admits(reading, &found, held, date)
            .filter(|_| !needs_namesake || bound::may_be_namesake(reading, &found, held))
    });
    let as_copy = record.prints().filter_map(|print| query.admits_copy(query.may_copy(print)?, date));
    by_words.chain(as_copy).max()
}

/// What each word of a reading finds among the words of a record, and what that leaves of the record.
pub(crate) fn find_all(reading: &Reading, words: &[&Token], outline: Outline, tables: &Tables) -> (Vec<Found>, Held) {
    // One `Li` is no `Lili`.
    let holds = |(one, other): &(Box<str>, Box<str>)| {
        let follows = |first: &&Token| {
            words.iter().any(|held| held.folds_to(other) && (outline.repeats || held.text != first.text))
        };
        words.iter().filter(|held| held.folds_to(one)).any(follows)
    };
    let apart = |word: &Word| word.parts.iter().any(holds).then(|| find_apart(word));
    let mut all: Vec<Found> = reading.words.iter().map(|word| apart(word).unwrap_or_default()).collect();
    let mut held = Held::of(outline);
    for token in words {
        let found: Vec<Found> = reading.words.iter().map(|word| find(word, token, tables)).collect();
        held.add(bound::of_word(reading, &found));
        all.iter_mut().zip(found).for_each(|(all, found)| *all = all.or(found));
    }
    (all, held)
}

#[cfg(test)]
#[path = "candidate_test.rs"]
mod tests;
