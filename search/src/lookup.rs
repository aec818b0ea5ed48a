//! Looking a question up in an index: first the words that are near its words, from the dictionary, then in each segment the
//! records that hold them, and those of whose names it may be a copy. Records that hold frequent words alone (`mohammed`) are
//! not read where such words could not reach the threshold together. A list says of each record which other words it has, so that
//! no two lists are intersected.
//!
//! Exact: finds the records that `candidate::is_candidate` says, of all segments and of those that are sought, and no other.
//! What one record may score never depends on another one, so that what is hidden changes nothing of what is found.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use model::screen::Score;
use rustc_hash::FxHashMap;
use tantivy::index::SegmentId;
use tantivy::{DocId, Searcher, TantivyError};

use crate::birth::{self, Hint};
use crate::bound::{self, Held};
use crate::candidate::{self, Candidate, Found, Met};
use crate::dictionary::{Dictionary, WordId};
use crate::index::IndexError;
use crate::keys;
use crate::labelled::{Asker, Sought};
use crate::near::{Meets, Near};
use crate::outline::{self, Outline};
use crate::prepared::PreparedQuery;
use crate::segment::{MANY_WORDS, Posting, Segment, mark};
use crate::sieve::{self, Sieve};
use crate::tables::{Class, Tables};
use crate::words::{Reading, Word};
use crate::young::Young;

/// Records of a list between two questions whether somebody still waits.
const LONG: usize = 4_096;
/// Tiers of a word's lists.
const TIERS_MAX: usize = 8;
/// Records whose words are fetched together.
const FETCHED: usize = 256;

/// One lookup.
pub struct Lookup<'a> {
    pub dictionary: &'a Dictionary,
    pub searcher: &'a Searcher,
    pub segments: &'a BTreeMap<SegmentId, Arc<Segment>>,
    pub young: &'a Young,
    pub tables: &'a Tables,
    /// Asked between steps of bounded work: whether somebody still waits for the answer.
    pub waits: &'a dyn Fn() -> bool,
}

impl Lookup<'_> {
    /// What a question meets of what is sought; if that is wanted, what is hidden from whoever asks, too: finding the words and their
    /// records is most of the work, and done once for both.
    pub fn met(&self, query: &PreparedQuery, sought: Sought<'_>, with_hidden: bool) -> Result<Met, IndexError> {
        let mut met = Met::default();
        let (asker, mut asked) = (Asker::of(sought), Vec::new());
        let stored = self.searcher.segment_readers().iter().map(|reader| {
            let unopened = || TantivyError::InternalError(format!("segment {} is not opened", reader.segment_id()));
            self.segments.get(&reader.segment_id()).map(|segment| (Some(reader), &**segment)).ok_or_else(unopened)
        });
        for segment in stored.chain(self.young.segment.iter().map(|segment| Ok((None, segment)))) {
            let (reader, segment) = segment?;
            let shown = segment.columns.shown(asker.as_ref());
            if with_hidden || shown.any() {
                asked.push((reader, segment, shown));
            }
        }
        if asked.is_empty() {
            return Ok(met);
        }
        let Self { dictionary, tables, waits, .. } = *self;
        let near =
            Near { query, dictionary, segments: asked.iter().map(|(_, segment, _)| *segment).collect(), tables, waits };
        let readings = query.readings.iter().map(|reading| Some((reading, near.meets(reading)?)));
        let readings: Vec<(&Reading, Vec<Meets>)> = readings.collect::<Option<_>>().ok_or(IndexError::GivenUp)?;
        let best_date = query.birth_date.map(|_| birth::GAIN_MAX);
        let is_enough = |slip| query.admits_copy(slip, best_date).is_some();
        let sums = query.originals.as_ref().map(|originals| originals.sums(is_enough)).unwrap_or_default();
        for (reader, segment, shown) in asked {
            let mut add = |record: DocId, most: Score| {
                let side = match shown.has(record) {
                    true => &mut met.shown,
                    false if with_hidden => &mut met.hidden,
                    false => return,
                };
                let counts = |id: &_| {
                    reader.is_none_or(|reader| !reader.is_deleted(record) && !self.young.rows.contains_key(id))
                };
                side.extend(segment.columns.id(record).filter(counts).map(|id| Candidate { id, most }));
            };
            for key in query.number_keys() {
                let records = segment.of_number(&keys::number(key))?;
                records.into_iter().for_each(|record| add(record, Score::MAX));
            }
            for (record, print) in segment.prints.of_sums(&sums) {
                let most =
                    query.may_copy(print).and_then(|slip| query.admits_copy(slip, date_gain(query, segment, record)));
                most.into_iter().for_each(|most| add(record, most));
            }
            for (reading, meets) in &readings {
                let records = Records::new(query, reading, meets, (segment, self.waits)).find()?;
                records.into_iter().for_each(|(record, most)| add(record, most));
            }
        }
        met.shown = candidate::in_order(met.shown);
        Ok(met)
    }
}

/// The records of a word that was met, with what is found in it.
struct List<'a> {
    word: WordId,
    postings: &'a [Posting],
    found: Found,
}

/// A word of the question beside the records of a segment.
struct InSegment<'a> {
    /// Of each word that it meets and that is here, the least first.
    lists: Vec<List<'a>>,
    /// What it finds at most in the first of them: in none, in one, and so on.
    most: Vec<Found>,
    /// How many records are on them.
    frequency: usize,
    /// Those that hold it in two parts.
    apart: Vec<DocId>,
    /// Its initial, if a record has that as a word.
    initial: Option<WordId>,
    /// Whether it is an initial itself, which a record's outline must be asked for.
    is_initial: bool,
}

impl<'a> InSegment<'a> {
    fn new(word: &Word, meets: &Meets, segment: &'a Segment) -> Self {
        let list =
            |(word, found): &(WordId, Found)| List { word: *word, postings: segment.postings(*word), found: *found };
        let mut lists: Vec<List<'a>> = meets.held.iter().map(list).collect();
        lists.retain(|list| !list.postings.is_empty());
        let mut most = vec![Found::default()];
        lists.iter().for_each(|list| most.push(most[most.len() - 1].or(list.found)));
        let frequency = lists.iter().map(|list| list.postings.len()).sum();
        let mut apart: Vec<DocId> =
            meets.apart.iter().flat_map(|(one, other)| with_both(segment, one, other)).collect();
        apart.sort_unstable();
        let initial = meets.initial.filter(|initial| !segment.postings(*initial).is_empty());
        Self { lists, most, frequency, apart, initial, is_initial: word.is_initial_of(u32::MAX) }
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
    fn of(at: usize, words: usize, word: &InSegment<'_>) -> Self {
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

/// The records of one segment, and what the words of a reading find in them.
struct Records<'a> {
    query: &'a PreparedQuery,
    reading: &'a Reading,
    words: Vec<InSegment<'a>>,
    /// See [`Records::finds_by_word`]; in most segments no record asks for it.
    finds: OnceCell<(FxHashMap<WordId, usize>, Vec<Found>)>,
    segment: &'a Segment,
    waits: &'a dyn Fn() -> bool,
}

impl<'a> Records<'a> {
    fn new(
        query: &'a PreparedQuery,
        reading: &'a Reading,
        meets: &'a [Meets],
        (segment, waits): (&'a Segment, &'a dyn Fn() -> bool),
    ) -> Self {
        let words = reading.words.iter().zip(meets).map(|(word, meets)| InSegment::new(word, meets, segment)).collect();
        Self { query, reading, words, finds: OnceCell::new(), segment, waits }
    }

    /// Those that are scored, with the highest score that each may have.
    fn find(self) -> Result<Vec<(DocId, Score)>, IndexError> {
        let records = self.possible()?;
        let (mut admitted, mut finds) = (Vec::new(), Vec::new());
        for some in records.chunks(FETCHED) {
            self.goes_on()?;
            self.segment.fetch(some);
            for record in some {
                finds.clear();
                finds.extend(self.reading.words.iter().zip(&self.words).map(|(word, here)| {
                    here.apart.binary_search(record).map(|_| candidate::find_apart(word)).unwrap_or_default()
                }));
                let held = self.find_among(self.segment.words(*record), self.segment.outline(*record), &mut finds);
                let most = self.query.admits(self.reading, &finds, held, self.date_gain(*record));
                admitted.extend(most.map(|most| (*record, most)));
            }
        }
        Ok(admitted)
    }

    /// Adds what each word of the question finds in a record of these words, and says what that leaves of the record.
    fn find_among(&self, words: &[WordId], outline: Outline, finds: &mut [Found]) -> Held {
        let (rows, table) = self.finds.get_or_init(|| self.finds_by_word());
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

    /// For each word that was met, where its row begins in a table of what each word of the question finds in it.
    fn finds_by_word(&self) -> (FxHashMap<WordId, usize>, Vec<Found>) {
        let (mut rows, mut table) = (FxHashMap::default(), Vec::new());
        rows.reserve(self.words.iter().map(|word| word.lists.len() + 1).sum());
        for (at, word) in self.words.iter().enumerate() {
            let initial = word.initial.map(|initial| (initial, word.by_initial()));
            for (held, found) in word.lists.iter().map(|list| (list.word, list.found)).chain(initial) {
                let row = *rows.entry(held).or_insert(table.len());
                table.resize(table.len().max(row + self.words.len()), Found::default());
                table[row + at] = table[row + at].or(found);
            }
        }
        (rows, table)
    }

    fn date_gain(&self, record: DocId) -> Option<i32> {
        date_gain(self.query, self.segment, record)
    }

    /// Asks whether somebody still waits.
    fn goes_on(&self) -> Result<(), IndexError> {
        if (self.waits)() { Ok(()) } else { Err(IndexError::GivenUp) }
    }

    /// Those that may be enough, in their order.
    fn possible(&self) -> Result<Vec<DocId>, IndexError> {
        let mut records = self.by_words()?;
        if self.query.birth_date.is_some() {
            self.by_date(&mut records)?;
        }
        records.extend(self.words.iter().flat_map(|word| &word.apart));
        records.sort_unstable();
        records.dedup();
        Ok(records)
    }

    /// The lists of which a record with such a date of birth must be on one.
    fn to_read(&self, date: Option<i32>) -> Vec<&List<'a>> {
        let lists = self.words.iter().zip(self.not_enough(date)).flat_map(|(word, unread)| &word.lists[unread..]);
        let mut lists: Vec<&List<'a>> = lists.collect();
        lists.sort_unstable_by_key(|list| list.word);
        lists.dedup_by_key(|list| list.word);
        // Most are short: they are fetched together, as each by itself would be waited for.
        std::hint::black_box(lists.iter().fold(0, |all, list| all ^ list.postings[0].record));
        lists
    }

    /// Those whose words may be enough without a date that speaks for them.
    fn by_words(&self) -> Result<Vec<DocId>, IndexError> {
        let count = self.words.len();
        let tiers: Vec<Tiers> = (0..count).map(|at| Tiers::of(at, count, &self.words[at])).collect();
        let mut sieve = Sieve::new();
        for (word, tiers) in self.words.iter().zip(&tiers) {
            word.lists.iter().enumerate().for_each(|(place, list)| sieve.add(mark(list.word), tiers.list(place)));
            word.initial.into_iter().for_each(|initial| sieve.add(mark(initial), tiers.initial()));
        }
        let need = self.query.need(None);
        // A question meets few kinds of records and many of each.
        let mut known: FxHashMap<u64, bool> = FxHashMap::default();
        let mut enough = |bits| *known.entry(bits).or_insert_with(|| self.most_of(bits, &tiers) >= need);
        let (mut records, mut long, mut lone) = (Vec::new(), Vec::new(), Vec::new());
        for list in self.to_read(None) {
            let own = sieve.bits_of(mark(list.word));
            if enough(own) {
                for Posting { record, company, .. } in list.postings {
                    if sieve.has_any(company) { records.push(*record) } else { lone.push((*record, list.word)) }
                }
                continue;
            }
            for some in list.postings.chunks(LONG) {
                if some.len() == LONG {
                    self.goes_on()?;
                }
                for Posting { record, company, .. } in some.iter().filter(|posting| sieve.has_any(&posting.company)) {
                    if company[0] == MANY_WORDS {
                        long.push(*record);
                    } else if enough(company.iter().fold(own, |bits, mark| bits | sieve.bits_of(*mark))) {
                        records.push(*record);
                    }
                }
            }
        }
        for some in long.chunks(FETCHED) {
            self.goes_on()?;
            self.segment.fetch(some);
            let bits =
                |record| self.segment.words(record).iter().fold(0, |bits, word| bits | sieve.bits_of(mark(*word)));
            records.extend(some.iter().filter(|record| enough(bits(**record))));
        }
        self.by_one_word(&lone, &mut records)?;
        Ok(records)
    }

    /// Of records that have one word for the question and nothing else, adds those for which it is enough. To `Thomas Hans` the
    /// sieve takes any Thomas for enough, as the word meets both; but records of one word and outline say the same.
    fn by_one_word(&self, lone: &[(DocId, WordId)], records: &mut Vec<DocId>) -> Result<(), IndexError> {
        let initials = self.reading.tokens.iter().filter(|token| token.class == Class::Initial);
        let initials = initials.fold(0, |letters, token| letters | outline::letter(&token.text));
        let (mut known, mut finds) = (FxHashMap::default(), vec![Found::default(); self.words.len()]);
        for some in lone.chunks(LONG) {
            self.goes_on()?;
            // Fetched together, as each by itself would be waited for.
            let outlines: Vec<Outline> = some.iter().map(|(record, _)| self.segment.outline(*record)).collect();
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
        Ok(())
    }

    /// Adds those for which a date speaks, and whose words may be enough with the best of dates.
    fn by_date(&self, records: &mut Vec<DocId>) -> Result<(), IndexError> {
        let born = Hint::of(self.query.birth_date.into_iter());
        for some in self.to_read(Some(birth::GAIN_MAX)).into_iter().flat_map(|list| list.postings.chunks(LONG)) {
            if some.len() == LONG {
                self.goes_on()?;
            }
            let near = some.iter().filter(|posting| born.may_gain(posting.born)).map(|posting| posting.record);
            records.extend(near.filter(|record| self.date_gain(*record).is_some_and(|gain| gain > 0)));
        }
        Ok(())
    }

    /// What a record with these bits says at most.
    fn most_of(&self, bits: u64, tiers: &[Tiers]) -> i32 {
        let found = self.words.iter().zip(tiers).map(|(word, tiers)| {
            let initial = word.is_initial || bits >> tiers.initial() & 1 == 1;
            let initial = if initial { word.by_initial() } else { Found::default() };
            word.most[tiers.on(bits)].or(initial)
        });
        bound::most(self.reading, &found.collect::<Vec<_>>(), Held::ANY, false)
    }

    /// For each word how many of its lists, the least first, need not be read: all of these together are not enough for a
    /// record with such a date of birth that is on no other. The most frequent words go first.
    fn not_enough(&self, date: Option<i32>) -> Vec<usize> {
        let mut unread = vec![0; self.words.len()];
        let mut found: Vec<Found> = self.words.iter().map(InSegment::by_initial).collect();
        let mut order: Vec<usize> = (0..self.words.len()).collect();
        order.sort_by_key(|at| (Reverse(self.words[*at].frequency), *at));
        let need = self.query.need(date);
        for at in order {
            let (before, word) = (found[at], &self.words[at]);
            let mut enough = |lists: usize| {
                found[at] = before.or(word.most[lists]);
                bound::most(self.reading, &found, Held::ANY, false) >= need
            };
            // More lists are never less: the most of them that are not enough.
            let (mut low, mut high) = (0, word.lists.len());
            while low < high {
                let middle = (low + high).div_ceil(2);
                if enough(middle) { high = middle - 1 } else { low = middle }
            }
            unread[at] = low;
            found[at] = before.or(word.most[low]);
        }
        unread
    }
}

/// What the dates of birth of a record add or take.
fn date_gain(query: &PreparedQuery, segment: &Segment, record: DocId) -> Option<i32> {
    query.birth_date.and_then(|_| query.date_gain(segment.columns.born(record)))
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
