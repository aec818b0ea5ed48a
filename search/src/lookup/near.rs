//! Finds the dictionary words that match the words of a query. A frequent word is near a thousand rare ones, and
//! comparing them takes most of a lookup. But a word that is too weak alone matters only in a record that matches
//! something else too. Its few postings show that cheaply, so most of these words are never compared.

use crate::compare::pair::{FAR_MAX, Likeness};
use crate::index::birth_hint::Hint;
use crate::index::dictionary::{Dictionary, WordId};
use crate::index::keys;
use crate::index::segment::{MANY_WORDS, Mark, Posting, Segment, mark};
use crate::normalise::script::Script;
use crate::query::prepared::PreparedQuery;
use crate::query::words::{Reading, Word};
use crate::score::bound::{self, RecordWords};
use crate::score::candidate::Found;
use crate::tables::frozen::Tables;

/// A word with more postings than this in a segment is compared without scanning them.
const FEW: usize = 48;

/// The dictionary words that match one query word.
#[derive(Default)]
pub struct Matches {
    /// The matches, weakest first.
    pub held: Vec<(WordId, Found)>,
    /// The halves of the word when it is split; a record must have both.
    pub apart: Vec<(Vec<WordId>, Vec<WordId>)>,
    /// The initial that may stand for it.
    pub initial: Option<WordId>,
    /// The words that share a key with it, and those of them that were compared; both sorted.
    near: Vec<WordId>,
    compared: Vec<(WordId, Option<Likeness>)>,
}

impl Matches {
    /// Whether no record matches the word, except by an initial.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty() && self.apart.is_empty()
    }

    /// The query word's likeness to a dictionary word: `Some(None)` if they do not match, and `None` if they have yet
    /// to be compared.
    pub fn likeness(&self, word: WordId) -> Option<Option<Likeness>> {
        if self.near.binary_search(&word).is_err() {
            return Some(None);
        }
        self.compared.binary_search_by_key(&word, |(id, _)| *id).ok().map(|at| self.compared[at].1)
    }
}

/// The context in which the words of a query are looked up.
pub struct Near<'a> {
    pub query: &'a PreparedQuery,
    pub dictionary: &'a Dictionary,
    pub segments: Vec<&'a Segment>,
    pub tables: &'a Tables,
    /// Returns `false` once the caller has cancelled.
    pub still_wanted: &'a dyn Fn() -> bool,
}

/// Which words near a query word can make a record a candidate alone, without another word or a date: any of them, only
/// the close ones (`QueryWord::is_close_to`), or none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Alone {
    Any,
    Close,
    None,
}

/// A set of marks (16-bit hashes of word ids), with one bit for each.
struct Marks(Box<[u64; (1 << Mark::BITS) / 64]>);

impl Marks {
    /// The marks of these words, and [`MANY_WORDS`], which may stand for any.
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
    /// The matches of each word of a reading, except words that occur in no candidate. `None` if the caller cancels.
    pub fn matches(&self, reading: &Reading) -> Option<Vec<Matches>> {
        let mut all: Vec<Matches> = reading.words.iter().map(|word| self.split_and_initial_matches(word)).collect();
        let near = reading.words.iter().map(|Word { asked: query_word, .. }| {
            (self.still_wanted)().then(|| self.dictionary.found(&keys::of_query(query_word, self.tables)))
        });
        let mut near: Vec<Vec<WordId>> = near.collect::<Option<_>>()?;
        // Most near words fail the comparison, so each finished query word saves work for the later ones.
        let with_near = (0..all.len()).filter(|at| !near[*at].is_empty());
        let mut order: Vec<_> = with_near.map(|at| (self.alone(reading, at), near[at].len(), at)).collect();
        order.sort_unstable();
        for (alone, _, at) in order {
            (self.still_wanted)().then_some(())?;
            let mut candidates = std::mem::take(&mut near[at]);
            all[at].near = candidates.clone();
            if alone != Alone::Any {
                let apart =
                    all.iter().flat_map(|matches| &matches.apart).flat_map(|(one, other)| one.iter().chain(other));
                let initials = all.iter().flat_map(|matches| &matches.initial);
                // A close word alone can make a record a candidate. The upper bound on that record's score uses all of
                // its words, so also keep the words that occur together with a close one.
                let close = if alone == Alone::Close {
                    self.dictionary.close(&candidates, &reading.words[at].asked)
                } else {
                    Vec::new()
                };
                let others = Marks::of(near.iter().flatten().chain(apart).chain(initials).chain(&close));
                self.keep_accompanied(&mut candidates, &others);
            }
            self.dictionary.fetch(&candidates);
            let compare = |id: &WordId| (*id, self.dictionary.likeness(*id, &reading.words[at], self.tables));
            all[at].compared = candidates.iter().map(compare).collect();
            let Matches { held, compared, .. } = &mut all[at];
            held.reserve_exact(compared.iter().filter(|(_, likeness)| likeness.is_some()).count());
            held.extend(compared.iter().filter_map(|(id, likeness)| Some((*id, Found::of((*likeness)?)))));
            held.sort_unstable_by_key(|(id, found)| u64::from(found.bits) << WordId::BITS | u64::from(*id));
            candidates.clear();
            candidates.extend(held.iter().map(|(id, _)| *id));
            near[at] = candidates;
        }
        Some(all)
    }

    fn alone(&self, reading: &Reading, at: usize) -> Alone {
        let initial = |word: &Word| Found { initial: word.is_initial_of(u32::MAX), ..Found::default() };
        let mut found: Vec<Found> = reading.words.iter().map(initial).collect();
        let token = &reading.words[at].asked.token;
        let mut is_enough = |bits| {
            found[at].bits = bits;
            bound::upper_bound(reading, &found, RecordWords::ANY, false) >= self.query.need(None)
        };
        match is_enough(token.rarity.into()) {
            false => Alone::None,
            true if token.script == Script::Latin && !is_enough(FAR_MAX) => Alone::Close,
            true => Alone::Any,
        }
    }

    /// Keeps the words that are in `others`, or occur in a record with one of `others` or with a date that may match.
    fn keep_accompanied(&self, words: &mut Vec<WordId>, others: &Marks) {
        let born = Hint::of(self.query.birth_dates.iter().copied());
        let more =
            |posting: &Posting| posting.others().iter().any(|mark| others.has(*mark)) || born.may_gain(posting.born);
        let mut lone: Vec<WordId> = Vec::with_capacity(words.len());
        lone.extend(words.iter().filter(|word| !others.has(mark(**word))));
        for segment in &self.segments {
            // Touch all lists first, so that their cache misses overlap.
            let firsts = lone.iter().filter_map(|word| segment.postings(*word).first());
            std::hint::black_box(firsts.fold(0, |all, first| all ^ first.record));
            lone.retain(|word| {
                let list = segment.postings(*word);
                list.len() <= FEW && !list.iter().any(more)
            });
        }
        let mut lone = lone.iter().peekable();
        words.retain(|word| lone.next_if(|next| *next == word).is_none());
    }

    /// The matches of a word when split in two, and by its initial.
    fn split_and_initial_matches(&self, word: &Word) -> Matches {
        let held = |folded: &[u8]| Some(self.dictionary.with_folded(folded)).filter(|found| !found.is_empty());
        // Short parts are often words and long ones rarely, so the longer part rules a split out sooner.
        let apart = word.parts.pairs().filter_map(|(one, other)| {
            if one.len() < other.len() {
                let second = held(other)?;
                Some((held(one)?, second))
            } else {
                Some((held(one)?, held(other)?))
            }
        });
        let apart = apart.collect();
        let initial = word.asked.token.text.get(..1).filter(|first| first.as_bytes()[0].is_ascii_lowercase());
        let initial = initial.filter(|initial| word.begins_with(initial));
        Matches { apart, initial: initial.and_then(|initial| self.dictionary.number(initial)), ..Matches::default() }
    }
}

#[cfg(test)]
mod tests {
    use model::screening::screen::{Query, THRESHOLD_DEFAULT};

    use super::*;

    /// If this fails, results stay correct but lookups become much slower. Revisit `FAR_MAX` when a weight changes.
    #[test]
    fn a_far_word_alone_is_too_little_for_the_usual_threshold() {
        let query = Query { name: Some("John Kravdumzelix".into()), threshold: THRESHOLD_DEFAULT, ..Query::default() };
        let (tables, dictionary) = (Tables::shared(), &Dictionary::default());
        let query = &PreparedQuery::new(&query, tables);
        let near = Near { query, dictionary, segments: Vec::new(), tables, still_wanted: &|| true };
        assert!(near.alone(&query.readings[0], 1) == Alone::Close);
    }

    #[test]
    fn a_split_word_keeps_its_halves_in_order_whichever_is_longer() {
        let (tables, mut dictionary) = (Tables::shared(), Dictionary::default());
        dictionary.add(&["krav", "dumzelit"], tables);
        for (name, first, second) in [("Kravdumzelit", 0, 1), ("Dumzelitkrav", 1, 0)] {
            let query = &PreparedQuery::new(&Query { name: Some(name.into()), ..Query::default() }, tables);
            let near = Near { query, dictionary: &dictionary, segments: Vec::new(), tables, still_wanted: &|| true };
            let apart = near.split_and_initial_matches(&query.readings[0].words[0]).apart;
            assert!(apart.contains(&(vec![first], vec![second])), "{name}: {apart:?}");
        }
    }
}
