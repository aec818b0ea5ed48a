//! Finds the candidates of one reading by their words. The plan is made once and run on every segment.
//!
//! Posting lists of frequent words (`mohammed`) are skipped if those words cannot reach the threshold together. A
//! posting summarises the record's other words and birth dates, so no lists are intersected and few records are read.

use std::cmp::Reverse;

use model::screening::screen::Score;
use rustc_hash::FxHashMap;
use tantivy::DocId;

use crate::compare::birth;
use crate::index::birth_hint::Hint;
use crate::index::dictionary::WordId;
use crate::index::replica::IndexError;
use crate::index::segment::{MANY_WORDS, Posting, Segment, mark};
use crate::lookup::near::{Matches, Near};
use crate::lookup::sieve::{self, Sieve};
use crate::query::prepared::PreparedQuery;
use crate::query::words::{Reading, Word};
use crate::score::bound::{self, RecordWords};
use crate::score::candidate::{self, Found};
use crate::score::outline::{self, Outline};
use crate::tables::frozen::Class;

/// The postings read between two checks for cancellation.
const LONG: usize = 4_096;
/// The most tiers for a word's lists.
const TIERS_MAX: usize = 8;
/// The records prefetched at a time.
const FETCHED: usize = 256;

/// A dictionary word that matches a query word.
struct List {
    word: WordId,
    found: Found,
}

/// A query word with the posting lists of its matches.
struct Expanded {
    /// The weakest first.
    lists: Vec<List>,
    /// `most[n]` is the best match in the first `n` lists.
    most: Vec<Found>,
    /// The total length of the lists.
    frequency: usize,
    /// Its initial, if a record has that as a word.
    initial: Option<WordId>,
    /// Whether it is itself an initial, which is checked against a record's outline.
    is_initial: bool,
}

impl Expanded {
    fn new(word: &Word, matches: &Matches, segments: &[&Segment]) -> Self {
        let lists: Vec<List> = matches.held.iter().map(|&(word, found)| List { word, found }).collect();
        let mut most = vec![Found::default()];
        lists.iter().for_each(|list| most.push(most[most.len() - 1].or(list.found)));
        // This only orders the words, so the largest segment is a good enough sample.
        let largest = segments.iter().max_by_key(|segment| segment.count());
        let frequency = lists.iter().filter_map(|list| Some(largest?.postings(list.word).len())).sum();
        Self { lists, most, frequency, initial: matches.initial, is_initial: word.is_initial_of(u32::MAX) }
    }

    /// The match by initial, if there can be one.
    fn by_initial(&self) -> Found {
        Found { initial: self.is_initial || self.initial.is_some(), ..Found::default() }
    }
}

/// Groups a word's lists into tiers by weight, with one sieve bit per tier and one for its initial. A record's bits
/// then give its approximate weight at once.
struct Tiers {
    first: usize,
    /// Where each tier ends.
    ends: Vec<usize>,
}

impl Tiers {
    /// The tiers of word `at` out of `words`.
    fn of(at: usize, words: usize, word: &Expanded) -> Self {
        let tiers = (sieve::BITS / words.max(1)).saturating_sub(1).clamp(1, TIERS_MAX);
        let most = word.lists.last().map_or(0, |list| list.found.bits as usize);
        let end = |tier: usize| word.lists.partition_point(|list| list.found.bits as usize <= most * tier / tiers);
        // When the bits run out, words share them, and each is credited with the other's matches.
        let first = at % (sieve::BITS / (tiers + 1)) * (tiers + 1);
        Self { first, ends: (1..=tiers).map(end).collect() }
    }

    fn initial(&self) -> usize {
        self.first
    }

    /// The bit of a list.
    fn list(&self, place: usize) -> usize {
        self.first + 1 + self.ends.iter().take_while(|end| place >= **end).count()
    }

    /// How many lists, from the first, a record with these bits may be on.
    fn on(&self, bits: u64) -> usize {
        let tier = (0..self.ends.len()).rev().find(|tier| bits >> (self.first + 1 + tier) & 1 == 1);
        tier.map_or(0, |tier| self.ends[tier])
    }
}

/// Whether a record's words may be enough: without a date, and despite a conflicting one.
#[derive(Clone, Copy)]
struct Enough {
    without_date: bool,
    despite_conflict: bool,
}

/// The plan for finding the candidates of a reading.
pub struct Plan<'a> {
    query: &'a PreparedQuery,
    reading: &'a Reading,
    matches: &'a [Matches],
    still_wanted: &'a dyn Fn() -> bool,
    born: Hint,
    words: Vec<Expanded>,
    tiers: Vec<Tiers>,
    sieve: Sieve,
    /// Where each matched word's row begins in `table`. A row holds its match with each query word.
    rows: FxHashMap<WordId, usize>,
    table: Vec<Found>,
    /// The words whose lists are read for every record, and for those with a similar birth date.
    by_words: Vec<WordId>,
    by_date: Vec<WordId>,
    /// Cached decisions, by sieve bits and by a record's only matching word and outline. Many records share few of
    /// these.
    known: FxHashMap<u64, Enough>,
    known_lone: FxHashMap<(WordId, u64), bool>,
}

impl<'a> Plan<'a> {
    pub fn new(near: &Near<'a>, reading: &'a Reading, matches: &'a [Matches]) -> Self {
        let Near { query, still_wanted, .. } = *near;
        let words =
            reading.words.iter().zip(matches).map(|(word, matches)| Expanded::new(word, matches, &near.segments));
        let words: Vec<Expanded> = words.collect();
        let tiers: Vec<Tiers> = (0..words.len()).map(|at| Tiers::of(at, words.len(), &words[at])).collect();
        let (mut sieve, mut rows, mut table) = (Sieve::new(), FxHashMap::default(), Vec::new());
        rows.reserve(words.iter().map(|word| word.lists.len() + 1).sum());
        for (at, (word, tiers)) in words.iter().zip(&tiers).enumerate() {
            let lists = word.lists.iter().enumerate().map(|(place, list)| (list.word, list.found, tiers.list(place)));
            let initial = word.initial.map(|initial| (initial, word.by_initial(), tiers.initial()));
            for (held, found, bit) in lists.chain(initial) {
                sieve.add(mark(held), bit);
                let row = *rows.entry(held).or_insert(table.len());
                table.resize(table.len().max(row + words.len()), Found::default());
                table[row + at] = table[row + at].or(found);
            }
        }
        let by_words = to_read(reading, &words, query.need(None));
        let by_date = query.birth_dates.first().map(|_| to_read(reading, &words, query.need(Some(birth::GAIN_MAX))));
        let (born, by_date) = (Hint::of(query.birth_dates.iter().copied()), by_date.unwrap_or_default());
        let (known, known_lone) = Default::default();
        Self {
            query,
            reading,
            matches,
            still_wanted,
            born,
            words,
            tiers,
            sieve,
            rows,
            table,
            by_words,
            by_date,
            known,
            known_lone,
        }
    }

    /// Passes each candidate of a segment to `add`, with its highest score. `copies` are checked whatever their
    /// postings say.
    pub fn find(
        &mut self,
        segment: &Segment,
        copies: &[DocId],
        add: &mut dyn FnMut(DocId, Score),
    ) -> Result<(), IndexError> {
        let apart: Vec<Vec<DocId>> = self.matches.iter().map(|matches| written_apart(segment, matches)).collect();
        let mut records = self.by_words(segment)?;
        let mut dated = Vec::new();
        for (_, some) in lists(segment, &self.by_date) {
            self.continues(some)?;
            dated.extend(some.iter().filter(|posting| self.born.may_gain(posting.born)).map(|it| it.record));
        }
        for some in dated.chunks(FETCHED) {
            segment.prefetch(some);
            records.extend(some.iter().filter(|record| self.query.date_gain(segment.body(**record).born()) > Some(0)));
        }
        records.extend(apart.iter().flatten().chain(copies));
        records.sort_unstable();
        records.dedup();
        let (Self { query, reading, .. }, mut finds) = (&*self, Vec::new());
        for some in records.chunks(FETCHED) {
            (self.still_wanted)().then_some(()).ok_or(IndexError::GivenUp)?;
            segment.prefetch(some);
            for record in some {
                finds.clear();
                finds.extend(reading.words.iter().zip(&apart).map(|(word, apart)| {
                    apart.binary_search(record).map(|_| candidate::find_apart(word)).unwrap_or_default()
                }));
                let body = segment.body(*record);
                let held = self.find_among(segment.words(*record), body.outline, &mut finds);
                if let Some(most) = query.admits(reading, &finds, held, query.date_gain(body.born()))
                    && (!query.needs_namesake(body.born(), body.fingerprints())
                        || bound::may_be_namesake(reading, &finds, held))
                {
                    add(*record, most);
                }
            }
        }
        Ok(())
    }

    /// Adds each query word's matches in a record to `finds`, and returns what is known about the record's words.
    fn find_among(&self, words: &[WordId], outline: Outline, finds: &mut [Found]) -> RecordWords {
        let (rows, table) = (&self.rows, &self.table);
        for (find, word) in finds.iter_mut().zip(&self.reading.words) {
            find.initial |= word.is_initial_of(outline.letters);
        }
        let mut held = RecordWords::of(outline);
        for row in words.iter().filter_map(|word| rows.get(word)) {
            let row = &table[*row..*row + finds.len()];
            held.add(bound::of_word(self.reading, row));
            finds.iter_mut().zip(row).for_each(|(find, found)| *find = find.or(*found));
        }
        held
    }

    /// Checks for cancellation before a long piece of work.
    fn continues<T>(&self, work: &[T]) -> Result<(), IndexError> {
        if work.len() < LONG || (self.still_wanted)() { Ok(()) } else { Err(IndexError::GivenUp) }
    }

    /// The records whose words may be enough without a supporting date.
    fn by_words(&mut self, segment: &Segment) -> Result<Vec<DocId>, IndexError> {
        let (mut records, mut lone) = (Vec::new(), Vec::new());
        for (word, some) in lists(segment, &self.by_words) {
            self.continues(some)?;
            let own = self.sieve.bits_of(mark(word));
            let alone = self.enough(own);
            for Posting { record, other_words, born } in some {
                let is_lone = !self.sieve.has_any(other_words);
                let enough = if is_lone {
                    alone
                } else if other_words[0] == MANY_WORDS {
                    self.enough(segment.words(*record).iter().fold(0, |bits, it| bits | self.sieve.bits_of(mark(*it))))
                } else {
                    self.enough(other_words.iter().fold(own, |bits, mark| bits | self.sieve.bits_of(*mark)))
                };
                if enough.without_date && (enough.despite_conflict || !self.born.conflicts(*born)) {
                    if is_lone { lone.push((*record, word)) } else { records.push(*record) }
                }
            }
        }
        self.by_one_word(segment, &lone, &mut records)?;
        Ok(records)
    }

    /// Of the records with only one matching word, adds those for which it is enough. For `Thomas Hans` the sieve
    /// passes every Thomas, because that word matches both query words. Records with the same word and outline share
    /// one decision.
    fn by_one_word(
        &mut self,
        segment: &Segment,
        lone: &[(DocId, WordId)],
        records: &mut Vec<DocId>,
    ) -> Result<(), IndexError> {
        let initials = self.reading.tokens.iter().filter(|token| token.class == Class::Initial);
        let initials = initials.fold(0, |letters, token| letters | outline::letter(&token.text));
        let (mut known, mut finds) = (std::mem::take(&mut self.known_lone), vec![Found::default(); self.words.len()]);
        for some in lone.chunks(LONG) {
            self.continues(some)?;
            // Load all outlines first, so that their cache misses overlap.
            let outlines: Vec<Outline> = some.iter().map(|(record, _)| segment.outline(*record)).collect();
            for ((record, word), outline) in some.iter().zip(outlines) {
                let outline = Outline { letters: outline.letters & initials, ..outline };
                let is_enough = known.entry((*word, outline.pack())).or_insert_with(|| {
                    finds.fill(Found::default());
                    let held = self.find_among(&[*word], outline, &mut finds);
                    bound::most(self.reading, &finds, held, false) >= self.query.need(None)
                });
                records.extend(is_enough.then_some(record));
            }
        }
        self.known_lone = known;
        Ok(())
    }

    /// What the words of a record with these bits may be enough for.
    fn enough(&mut self, bits: u64) -> Enough {
        let Self { query, reading, words, tiers, known, .. } = self;
        *known.entry(bits).or_insert_with(|| {
            let found = words.iter().zip(tiers).map(|(word, tiers)| {
                let initial = word.is_initial || bits >> tiers.initial() & 1 == 1;
                word.most[tiers.on(bits)].or(if initial { word.by_initial() } else { Found::default() })
            });
            let found: Vec<Found> = found.collect();
            let without_date = bound::most(reading, &found, RecordWords::ANY, false) >= query.need(None);
            let despite_conflict = without_date
                && (!query.is_graded || bound::may_be_namesake(reading, &found, RecordWords::ANY))
                && query.admits(reading, &found, RecordWords::ANY, Some(birth::CONFLICT.gain)).is_some();
            Enough { without_date, despite_conflict }
        })
    }
}

/// The postings of words, in pieces of at most [`LONG`].
fn lists<'a>(segment: &'a Segment, words: &[WordId]) -> Vec<(WordId, &'a [Posting])> {
    let lists = words.iter().flat_map(|word| segment.postings(*word).chunks(LONG).map(|some| (*word, some)));
    let lists: Vec<_> = lists.collect();
    // Most are short, so their cache misses should overlap.
    std::hint::black_box(lists.iter().fold(0, |all, (_, some)| all ^ some[0].record));
    lists
}

/// The words of which a name must have one to reach `need`. The weakest lists of the most frequent words are skipped,
/// as long as all skipped lists together are not enough.
fn to_read(reading: &Reading, words: &[Expanded], need: i32) -> Vec<WordId> {
    let mut found: Vec<Found> = words.iter().map(Expanded::by_initial).collect();
    let (mut order, mut read): (Vec<usize>, _) = ((0..words.len()).collect(), Vec::new());
    order.sort_by_key(|at| (Reverse(words[*at].frequency), *at));
    for at in order {
        let (before, word) = (found[at], &words[at]);
        let unread = word.most[1..].partition_point(|most| {
            found[at] = before.or(*most);
            bound::most(reading, &found, RecordWords::ANY, false) < need
        });
        found[at] = before.or(word.most[unread]);
        read.extend(word.lists[unread..].iter().map(|list| list.word));
    }
    read.sort_unstable();
    read.dedup();
    read
}

/// The records that have a word split in two, sorted.
fn written_apart(segment: &Segment, matches: &Matches) -> Vec<DocId> {
    let mut records: Vec<DocId> =
        matches.apart.iter().flat_map(|(one, other)| with_both(segment, one, other)).collect();
    records.sort_unstable();
    records
}

/// The records that have a word of `one` and another of `other`, or possibly the same word twice. Reads the shorter
/// lists.
fn with_both(segment: &Segment, one: &[WordId], other: &[WordId]) -> Vec<DocId> {
    let length = |words: &[WordId]| words.iter().map(|word| segment.postings(*word).len()).sum::<usize>();
    let (read, sought) = if length(one) <= length(other) { (one, other) } else { (other, one) };
    let marks: Vec<_> = sought.iter().map(|word| mark(*word)).chain([MANY_WORDS]).collect();
    let mut records = Vec::new();
    for word in read {
        let is_both = sought.contains(word);
        let holds = |Posting { record, other_words, .. }: &&Posting| {
            let may_hold = marks.iter().any(|mark| other_words.contains(mark));
            may_hold && segment.words(*record).iter().any(|other| other != word && sought.contains(other))
                || is_both && segment.outline(*record).repeats
        };
        records.extend(segment.postings(*word).iter().filter(holds).map(|posting| posting.record));
    }
    records
}
