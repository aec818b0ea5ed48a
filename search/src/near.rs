//! The words of the dictionary that the words of a question meet. A frequent word is near to a thousand rare ones, and comparing
//! them is most of a lookup; yet a rare word that is too little alone matters only in a record that has something else for the
//! question. Its few records say so at a glance, and the others are never compared.

use crate::birth_hint::Hint;
use crate::bound::{self, Held};
use crate::candidate::Found;
use crate::dictionary::{Dictionary, WordId};
use crate::keys;
use crate::pair::{FAR_MAX, Likeness};
use crate::prepared::PreparedQuery;
use crate::script::Script;
use crate::segment::{MANY_WORDS, Mark, Posting, Segment, mark};
use crate::tables::Tables;
use crate::words::{Reading, Word};

/// Records of a word in a segment beyond which it is compared without a look at them.
const FEW: usize = 48;

/// Words of the dictionary that a word of the question meets.
#[derive(Default)]
pub struct Meets {
    /// With what it finds in them, the least first.
    pub held: Vec<(WordId, Found)>,
    /// Pairs of words of which a record must have both.
    pub apart: Vec<(Vec<WordId>, Vec<WordId>)>,
    /// The initial that may stand for it.
    pub initial: Option<WordId>,
    /// The words that share a key with it, and those of them that were compared; both sorted.
    near: Vec<WordId>,
    compared: Vec<(WordId, Option<Likeness>)>,
}

impl Meets {
    /// Its likeness to a word, if that is known without comparing them.
    pub fn likeness(&self, word: WordId) -> Option<Option<Likeness>> {
        if self.near.binary_search(&word).is_err() {
            return Some(None);
        }
        self.compared.binary_search_by_key(&word, |(id, _)| *id).ok().map(|at| self.compared[at].1)
    }
}

/// Where the words of a question are looked for.
pub struct Near<'a> {
    pub query: &'a PreparedQuery,
    pub dictionary: &'a Dictionary,
    pub segments: Vec<&'a Segment>,
    pub tables: &'a Tables,
    /// Whether somebody still waits for the answer.
    pub waits: &'a dyn Fn() -> bool,
}

/// Which words near to one of the question may make a record a candidate that has nothing else for it, and no date.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Alone {
    Any,
    Close,
    None,
}

/// A bit for each mark.
struct Marks(Box<[u64; (1 << Mark::BITS) / 64]>);

impl Marks {
    /// Of words, and that of a record whose words are not told.
    fn of<'a>(words: impl Iterator<Item = &'a WordId>) -> Self {
        let mut bits = Box::new([0; _]);
        let marks = words.map(|word| mark(*word)).chain([MANY_WORDS]);
        marks.for_each(|mark| bits[usize::from(mark / 64)] |= 1 << (mark % 64));
        Self(bits)
    }

    fn has(&self, mark: Mark) -> bool {
        self.0[usize::from(mark / 64)] >> (mark % 64) & 1 == 1
    }
}

impl Near<'_> {
    /// What each word of a reading meets, but for words that are in no candidate; none when nobody waits any more.
    pub fn meets(&self, reading: &Reading) -> Option<Vec<Meets>> {
        let mut all: Vec<Meets> = reading.words.iter().map(|word| self.in_other_ways(word)).collect();
        let near = reading.words.iter().map(|Word { asked, .. }| {
            (self.waits)().then(|| self.dictionary.found(&keys::of_asked(asked, self.tables)))
        });
        let mut near: Vec<Vec<WordId>> = near.collect::<Option<_>>()?;
        // Of most words near to one nothing is left after comparing, so each that is done spares work for those after it.
        let mut order: Vec<_> = (0..all.len()).map(|at| (self.alone(reading, at), near[at].len(), at)).collect();
        order.sort_unstable();
        for (alone, _, at) in order {
            (self.waits)().then_some(())?;
            let mut own = std::mem::take(&mut near[at]);
            all[at].near = own.clone();
            if alone != Alone::Any && !own.is_empty() {
                let apart = all.iter().flat_map(|meets| &meets.apart).flat_map(|(one, other)| one.iter().chain(other));
                let initials = all.iter().flat_map(|meets| &meets.initial);
                // A record that a close word makes a candidate is bounded by all of its words, so that one is company as well.
                let close = if alone == Alone::Close {
                    self.dictionary.close(&own, &reading.words[at].asked)
                } else {
                    Vec::new()
                };
                let others = Marks::of(near.iter().flatten().chain(apart).chain(initials).chain(&close));
                self.keep_accompanied(&mut own, &others);
            }
            self.dictionary.fetch(&own);
            let compare = |id: &WordId| (*id, self.dictionary.likeness(*id, &reading.words[at], self.tables));
            all[at].compared = own.iter().map(compare).collect();
            all[at].held =
                all[at].compared.iter().filter_map(|(id, likeness)| Some((*id, Found::of((*likeness)?)))).collect();
            all[at].held.sort_unstable_by_key(|(id, found)| u64::from(found.bits) << WordId::BITS | u64::from(*id));
            near[at] = all[at].held.iter().map(|(id, _)| *id).collect();
        }
        Some(all)
    }

    fn alone(&self, reading: &Reading, at: usize) -> Alone {
        let initial = |word: &Word| Found { initial: word.is_initial_of(u32::MAX), ..Found::default() };
        let mut found: Vec<Found> = reading.words.iter().map(initial).collect();
        let token = &reading.words[at].asked.token;
        let mut is_enough = |bits| {
            found[at].bits = bits;
            bound::most(reading, &found, Held::ANY, false) >= self.query.need(None)
        };
        match is_enough(token.rarity.into()) {
            false => Alone::None,
            true if token.script == Script::Latin && !is_enough(FAR_MAX) => Alone::Close,
            true => Alone::Any,
        }
    }

    /// Keeps the words that are among others, and those of a record with one of the others or a date that may speak for it.
    fn keep_accompanied(&self, words: &mut Vec<WordId>, others: &Marks) {
        let born = Hint::of(self.query.birth_dates.iter().copied());
        let more =
            |posting: &Posting| posting.company.iter().any(|mark| others.has(*mark)) || born.may_gain(posting.born);
        let mut kept: Vec<bool> = words.iter().map(|word| others.has(mark(*word))).collect();
        for segment in &self.segments {
            // Lists, then their records are fetched together, as each by itself would be waited for.
            let lists: Vec<&[Posting]> = words.iter().map(|word| segment.postings(*word)).collect();
            std::hint::black_box(lists.iter().filter_map(|list| list.first()).fold(0, |all, first| all ^ first.record));
            for (kept, list) in kept.iter_mut().zip(lists) {
                *kept = *kept || list.len() > FEW || list.iter().any(more);
            }
        }
        let mut kept = kept.into_iter();
        words.retain(|_| kept.next() == Some(true));
    }

    /// What a word meets in two parts, and as an initial.
    fn in_other_ways(&self, word: &Word) -> Meets {
        let held = |folded: &str| {
            let mut found = self.dictionary.found(&[keys::of_folded(folded)]);
            found.retain(|id| self.dictionary.folds_to(*id, folded));
            Some(found).filter(|found| !found.is_empty())
        };
        let apart = word.parts.iter().filter_map(|(one, other)| Some((held(one)?, held(other)?))).collect();
        let initial = word.asked.token.text.chars().next().filter(char::is_ascii_lowercase).map(String::from);
        let initial = initial.filter(|initial| word.begins_with(initial));
        Meets { apart, initial: initial.and_then(|initial| self.dictionary.number(&initial)), ..Meets::default() }
    }
}

#[cfg(test)]
mod tests {
    use model::screening::screen::{Query, THRESHOLD_DEFAULT};

    use super::*;

    /// No answer depends on it, but most of the time of a lookup does: who changes a weight must look at `FAR_MAX`.
    #[test]
    fn a_far_word_alone_is_too_little_for_the_usual_threshold() {
        let query = Query { name: Some("John Kravdumzelix".into()), threshold: THRESHOLD_DEFAULT, ..Query::default() };
        let (tables, dictionary) = (Tables::shared(), &Dictionary::default());
        let query = &PreparedQuery::new(&query, tables);
        let near = Near { query, dictionary, segments: Vec::new(), tables, waits: &|| true };
        assert!(near.alone(&query.readings[0], 1) == Alone::Close);
    }
}
