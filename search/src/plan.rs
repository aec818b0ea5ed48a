//! Finds the candidates of one reading by their words. It is planned once and run on every segment.
//!
//! Lists of frequent words (`mohammed`) are skipped if those words cannot reach the threshold together. A posting tells a record's
//! other words and birth dates, so no lists are intersected and few records are read.

use std::cmp::Reverse;

use model::screening::screen::Score;
use rustc_hash::FxHashMap;
use tantivy::DocId;

use crate::birth;
use crate::birth_hint::Hint;
use crate::bound::{self, Held};
use crate::candidate::{self, Found};
use crate::dictionary::WordId;
use crate::index::IndexError;
use crate::near::{Meets, Near};
use crate::outline::{self, Outline};
use crate::prepared::PreparedQuery;
use crate::segment::{MANY_WORDS, Posting, Segment, mark};
use crate::sieve::{self, Sieve};
use crate::tables::Class;
use crate::words::{Reading, Word};

/// Records of a list between two questions whether somebody still waits.
const LONG: usize = 4_096;
/// Tiers of a word's lists.
const TIERS_MAX: usize = 8;
/// Records whose words are fetched together.
const FETCHED: usize = 256;

/// A dictionary word that a word of the query meets.
struct List {
    word: WordId,
    found: Found,
}

/// A word of the query with the lists of the words that it meets.
struct Expanded {
    /// The weakest first.
    lists: Vec<List>,
    /// What it finds at most in the first of them: in none, in one, and so on.
    most: Vec<Found>,
    /// How many records are on them.
    frequency: usize,
    /// Its initial, if a record has that as a word.
    initial: Option<WordId>,
    /// Whether it is an initial itself, which a record's outline must be asked for.
    is_initial: bool,
}

impl Expanded {
    fn new(word: &Word, meets: &Meets, segments: &[&Segment]) -> Self {
        let lists: Vec<List> = meets.held.iter().map(|&(word, found)| List { word, found }).collect();
        let mut most = vec![Found::default()];
        lists.iter().for_each(|list| most.push(most[most.len() - 1].or(list.found)));
        // Only the order of the words depends on it, so the largest segment stands for all.
        let largest = segments.iter().max_by_key(|segment| segment.count());
        let frequency = lists.iter().filter_map(|list| Some(largest?.postings(list.word).len())).sum();
        Self { lists, most, frequency, initial: meets.initial, is_initial: word.is_initial_of(u32::MAX) }
    }

    /// What an initial finds, if there is one.
    fn by_initial(&self) -> Found {
        Found { initial: self.is_initial || self.initial.is_some(), ..Found::default() }
    }
}

/// The lists of a word in tiers by what it finds, each with a bit, so that it is known at once about how much a record says
/// that is on them; and a bit for its initial.
struct Tiers {
    first: usize,
    /// Where each tier ends.
    ends: Vec<usize>,
}

impl Tiers {
    /// Of a word of so many.
    fn of(at: usize, words: usize, word: &Expanded) -> Self {
        let tiers = (sieve::BITS / words.max(1)).saturating_sub(1).clamp(1, TIERS_MAX);
        let most = word.lists.last().map_or(0, |list| list.found.bits as usize);
        let end = |tier: usize| word.lists.partition_point(|list| list.found.bits as usize <= most * tier / tiers);
        // Words for which no bits are left share those of others: then each is taken to find what another one does.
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

    /// How many of the lists a record with these bits may be on, the first ones.
    fn on(&self, bits: u64) -> usize {
        let tier = (0..self.ends.len()).rev().find(|tier| bits >> (self.first + 1 + tier) & 1 == 1);
        tier.map_or(0, |tier| self.ends[tier])
    }
}

/// Whether a record's words may be enough, by what its birth dates say.
#[derive(Clone, Copy)]
struct Enough {
    without_date: bool,
    despite_conflict: bool,
}

/// How the candidates of a reading are found.
pub struct Plan<'a> {
    query: &'a PreparedQuery,
    reading: &'a Reading,
    meets: &'a [Meets],
    waits: &'a dyn Fn() -> bool,
    born: Hint,
    words: Vec<Expanded>,
    tiers: Vec<Tiers>,
    sieve: Sieve,
    /// For each word that was met, where its row begins in `table`, which holds what each word of the query finds in it.
    rows: FxHashMap<WordId, usize>,
    table: Vec<Found>,
    /// The words whose lists are read for every record, and for those with a similar birth date.
    by_words: Vec<WordId>,
    by_date: Vec<WordId>,
    /// A query meets few kinds of records and many of each: by their bits, and by their only word and outline.
    known: FxHashMap<u64, Enough>,
    known_lone: FxHashMap<(WordId, u64), bool>,
}

impl<'a> Plan<'a> {
    pub fn new(near: &Near<'a>, reading: &'a Reading, meets: &'a [Meets]) -> Self {
        let Near { query, waits, .. } = *near;
        let words = reading.words.iter().zip(meets).map(|(word, meets)| Expanded::new(word, meets, &near.segments));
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
            meets,
            waits,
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

    /// Passes each candidate of a segment to `add`, with its highest score. `copies` are checked whatever their postings say.
    pub fn find(
        &mut self,
        segment: &Segment,
        copies: &[DocId],
        add: &mut dyn FnMut(DocId, Score),
    ) -> Result<(), IndexError> {
        let apart: Vec<Vec<DocId>> = self.meets.iter().map(|meets| written_apart(segment, meets)).collect();
        let mut records = self.by_words(segment)?;
        let mut dated = Vec::new();
        for (_, some) in lists(segment, &self.by_date) {
            self.goes_on(some)?;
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
            (self.waits)().then_some(()).ok_or(IndexError::GivenUp)?;
            segment.prefetch(some);
            for record in some {
                finds.clear();
                finds.extend(reading.words.iter().zip(&apart).map(|(word, apart)| {
                    apart.binary_search(record).map(|_| candidate::find_apart(word)).unwrap_or_default()
                }));
                let body = segment.body(*record);
                let held = self.find_among(segment.words(*record), body.outline, &mut finds);
                if let Some(most) = query.admits(reading, &finds, held, query.date_gain(body.born()))
                    && (!query.needs_namesake(body.born(), body.prints())
                        || bound::may_be_namesake(reading, &finds, held))
                {
                    add(*record, most);
                }
            }
        }
        Ok(())
    }

    /// Adds what each word of the question finds in a record of these words, and says what that leaves of the record.
    fn find_among(&self, words: &[WordId], outline: Outline, finds: &mut [Found]) -> Held {
        let (rows, table) = (&self.rows, &self.table);
        for (find, word) in finds.iter_mut().zip(&self.reading.words) {
            find.initial |= word.is_initial_of(outline.letters);
        }
        let mut held = Held::of(outline);
        for row in words.iter().filter_map(|word| rows.get(word)) {
            let row = &table[*row..*row + finds.len()];
            held.add(bound::of_word(self.reading, row));
            finds.iter_mut().zip(row).for_each(|(find, found)| *find = find.or(*found));
        }
        held
    }

    /// Asks whether somebody still waits, before a long piece of work.
    fn goes_on<T>(&self, work: &[T]) -> Result<(), IndexError> {
        if work.len() < LONG || (self.waits)() { Ok(()) } else { Err(IndexError::GivenUp) }
    }

    /// Those whose words may be enough without a date that speaks for them.
    fn by_words(&mut self, segment: &Segment) -> Result<Vec<DocId>, IndexError> {
        let (mut records, mut lone) = (Vec::new(), Vec::new());
        for (word, some) in lists(segment, &self.by_words) {
            self.goes_on(some)?;
            let own = self.sieve.bits_of(mark(word));
            let alone = self.enough(own);
            for Posting { record, company, born } in some {
                let is_lone = !self.sieve.has_any(company);
                let enough = if is_lone {
                    alone
                } else if company[0] == MANY_WORDS {
                    self.enough(segment.words(*record).iter().fold(0, |bits, it| bits | self.sieve.bits_of(mark(*it))))
                } else {
                    self.enough(company.iter().fold(own, |bits, mark| bits | self.sieve.bits_of(*mark)))
                };
                if enough.without_date && (enough.despite_conflict || !self.born.conflicts(*born)) {
                    if is_lone { lone.push((*record, word)) } else { records.push(*record) }
                }
            }
        }
        self.by_one_word(segment, &lone, &mut records)?;
        Ok(records)
    }

    /// Of records that have one word for the question and nothing else, adds those for which it is enough. To `Thomas Hans` the
    /// sieve takes any Thomas for enough, as the word meets both; but records of one word and outline say the same.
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
            self.goes_on(some)?;
            // Fetched together, as each by itself would be waited for.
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
            let without_date = bound::most(reading, &found, Held::ANY, false) >= query.need(None);
            let despite_conflict = without_date
                && (!query.is_graded || bound::may_be_namesake(reading, &found, Held::ANY))
                && query.admits(reading, &found, Held::ANY, Some(birth::CONFLICT.gain)).is_some();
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

/// The words of which a name must have one to say `need`. The weakest lists of the most frequent words are left out, as long as
/// all of those together are not enough.
fn to_read(reading: &Reading, words: &[Expanded], need: i32) -> Vec<WordId> {
    let mut found: Vec<Found> = words.iter().map(Expanded::by_initial).collect();
    let (mut order, mut read): (Vec<usize>, _) = ((0..words.len()).collect(), Vec::new());
    order.sort_by_key(|at| (Reverse(words[*at].frequency), *at));
    for at in order {
        let (before, word) = (found[at], &words[at]);
        let unread = word.most[1..].partition_point(|most| {
            found[at] = before.or(*most);
            bound::most(reading, &found, Held::ANY, false) < need
        });
        found[at] = before.or(word.most[unread]);
        read.extend(word.lists[unread..].iter().map(|list| list.word));
    }
    read.sort_unstable();
    read.dedup();
    read
}

/// The records that hold a word in two parts, sorted.
fn written_apart(segment: &Segment, meets: &Meets) -> Vec<DocId> {
    let mut records: Vec<DocId> = meets.apart.iter().flat_map(|(one, other)| with_both(segment, one, other)).collect();
    records.sort_unstable();
    records
}

/// The records that hold one of these words and another one of those, or maybe the same again; by the shorter lists.
fn with_both(segment: &Segment, one: &[WordId], other: &[WordId]) -> Vec<DocId> {
    let length = |words: &[WordId]| words.iter().map(|word| segment.postings(*word).len()).sum::<usize>();
    let (read, sought) = if length(one) <= length(other) { (one, other) } else { (other, one) };
    let marks: Vec<_> = sought.iter().map(|word| mark(*word)).chain([MANY_WORDS]).collect();
    let mut records = Vec::new();
    for word in read {
        let is_both = sought.contains(word);
        let holds = |Posting { record, company, .. }: &&Posting| {
            let may_hold = marks.iter().any(|mark| company.contains(mark));
            may_hold && segment.words(*record).iter().any(|other| other != word && sought.contains(other))
                || is_both && segment.outline(*record).repeats
        };
        records.extend(segment.postings(*word).iter().filter(holds).map(|posting| posting.record));
    }
    records
}
