//! Finds the candidate records for one reading (one tokenisation of the query's name) by their words. The plan is made
//! once and run on every index segment.
//!
//! Posting lists of frequent words (`mohammed`) are skipped if those words cannot reach the threshold together. A
//! posting summarises the record's other words and birth dates, so no lists are intersected and few records are read.
//! A record with a conflicting birth date needs more of its words, so most lists are read only near the query's date.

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
/// A list of up to this length is read in full, ignoring the summaries of its birth dates.
const SHORT: usize = 24;
/// The most tiers for a word's lists.
const TIERS_MAX: usize = 8;
/// The records prefetched at a time.
const FETCHED: usize = 256;

/// A query word with the posting lists of its matches.
struct Expanded<'a> {
    /// The dictionary words that match it, the weakest first.
    lists: &'a [(WordId, Found)],
    /// `most[n]` is the best match in the first `n` lists.
    most: Vec<Found>,
    /// The total length of the lists.
    frequency: usize,
    /// Its initial, if a record has that as a word.
    initial: Option<WordId>,
    /// Whether it is itself an initial, which is checked against a record's outline.
    is_initial: bool,
}

impl<'a> Expanded<'a> {
    /// `sample` is a segment by which the frequency is judged.
    fn new(word: &Word, matches: &'a Matches, sample: Option<&Segment>) -> Self {
        let lists = &matches.held[..];
        let mut most: Vec<Found> = Vec::with_capacity(lists.len() + 1);
        most.push(Found::default());
        lists.iter().for_each(|(_, found)| most.push(most[most.len() - 1].or(*found)));
        let frequency = lists.iter().filter_map(|(word, _)| Some(sample?.postings(*word).len())).sum();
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
    ends: [usize; TIERS_MAX],
    count: usize,
}

impl Tiers {
    /// The tiers of word `at` out of `words`.
    fn of(at: usize, words: usize, word: &Expanded<'_>) -> Self {
        let tiers = (sieve::BITS / words.max(1)).saturating_sub(1).clamp(1, TIERS_MAX);
        let most = word.lists.last().map_or(0, |(_, found)| found.bits as usize);
        let end = |tier: usize| word.lists.partition_point(|(_, found)| found.bits as usize <= most * tier / tiers);
        // When the bits run out, words share them, and each is credited with the other's matches.
        let first = at % (sieve::BITS / (tiers + 1)) * (tiers + 1);
        Self { first, ends: std::array::from_fn(|tier| end(tier + 1)), count: tiers }
    }

    fn initial(&self) -> usize {
        self.first
    }

    /// The bit of a list.
    fn list(&self, list_index: usize) -> usize {
        self.first + 1 + self.ends.iter().take_while(|end| list_index >= **end).count()
    }

    /// A record with these bits can be only on the first `n` of the word's lists. Returns `n`.
    fn on(&self, bits: u64) -> usize {
        let tier = (0..self.count).rev().find(|tier| bits >> (self.first + 1 + tier) & 1 == 1);
        tier.map_or(0, |tier| self.ends[tier])
    }
}

/// Whether a record's words may reach the threshold: without a birth date, and despite a conflicting one.
#[derive(Clone, Copy)]
struct Enough {
    without_date: bool,
    despite_conflict: bool,
}

/// Which records of a word's list may be candidates.
#[derive(Clone, Copy)]
struct Read {
    word: WordId,
    /// Those whose birth date supports a match.
    by_date: bool,
    /// Those whose words are enough without a date.
    by_words: bool,
    /// Even those whose birth date conflicts.
    despite_conflict: bool,
}

/// A record that is a candidate by its words and dates. `most` is the upper bound of its score.
#[derive(Clone, Copy)]
struct Admission {
    most: Score,
    /// If `false`, the record is dropped when [`PreparedQuery::needs_namesake`] holds.
    is_certain: bool,
}

/// What the scan of a segment's postings has found.
#[derive(Default)]
struct Sifted {
    records: Vec<DocId>,
    /// Records that have no other matching word.
    lone: Vec<(DocId, WordId)>,
    /// The postings read since the last check for cancellation.
    unchecked: usize,
}

/// The plan for finding the candidates of a reading.
pub struct Plan<'a> {
    query: &'a PreparedQuery,
    reading: &'a Reading,
    matches: &'a [Matches],
    still_wanted: &'a dyn Fn() -> bool,
    born: Hint,
    /// A bit for each of the query's initials, as in [`Outline::letters`].
    initials: u32,
    words: Vec<Expanded<'a>>,
    tiers: Vec<Tiers>,
    sieve: Sieve,
    /// Where each matched word's row begins in `table`. A row holds its match with each query word.
    rows: FxHashMap<WordId, usize>,
    table: Vec<Found>,
    reads: Vec<Read>,
    /// A buffer for the best match of each query word in one record.
    finds: Vec<Found>,
    /// Cached decisions: by sieve bits, and by a record's only matching word, its outline and the evidence from its
    /// dates. Few distinct keys occur among many records.
    known: FxHashMap<u64, Enough>,
    known_lone: FxHashMap<(WordId, u64, Option<i32>), Option<Admission>>,
}

impl<'a> Plan<'a> {
    pub fn new(near: &Near<'a>, reading: &'a Reading, matches: &'a [Matches]) -> Self {
        let Near { query, still_wanted, .. } = *near;
        // Frequencies only order the words, so the largest segment is a good enough sample.
        let sample = near.segments.iter().copied().max_by_key(|segment| segment.count());
        let words = reading.words.iter().zip(matches).map(|(word, matches)| Expanded::new(word, matches, sample));
        let words: Vec<Expanded<'a>> = words.collect();
        let tiers: Vec<Tiers> = (0..words.len()).map(|at| Tiers::of(at, words.len(), &words[at])).collect();
        let count: usize = words.iter().map(|word| word.lists.len() + 1).sum();
        let (mut sieve, mut rows) = (Sieve::new(count), FxHashMap::default());
        let mut table: Vec<Found> = Vec::with_capacity(count * words.len());
        rows.reserve(count);
        for (at, (word, tiers)) in words.iter().zip(&tiers).enumerate() {
            let lists = word
                .lists
                .iter()
                .enumerate()
                .map(|(list_index, (held, found))| (*held, *found, tiers.list(list_index)));
            let initial = word.initial.map(|initial| (initial, word.by_initial(), tiers.initial()));
            for (held, found, bit) in lists.chain(initial) {
                sieve.add(mark(held), bit);
                let row = *rows.entry(held).or_insert(table.len());
                table.resize(table.len().max(row + words.len()), Found::default());
                table[row + at] = table[row + at].or(found);
            }
        }
        let initials = reading.tokens.iter().filter(|token| token.class == Class::Initial);
        Self {
            query,
            reading,
            matches,
            still_wanted,
            born: Hint::of(query.birth_dates.iter().copied()),
            initials: initials.fold(0, |letters, token| letters | outline::letter(&token.text)),
            reads: reads(query, reading, &words),
            finds: vec![Found::default(); words.len()],
            words,
            tiers,
            sieve,
            rows,
            table,
            known: FxHashMap::default(),
            known_lone: FxHashMap::default(),
        }
    }

    /// Passes each candidate of a segment to `add`, with its highest possible score. `copies`, the records with a name
    /// that equals the query except for at most one typo, are checked regardless of their postings.
    pub fn find(
        &mut self,
        segment: &Segment,
        copies: &[DocId],
        add: &mut dyn FnMut(DocId, Score),
    ) -> Result<(), IndexError> {
        let apart = self.matches.iter().map(|matches| written_apart(segment, matches)).enumerate();
        let apart: Vec<(usize, Vec<DocId>)> = apart.filter(|(_, records)| !records.is_empty()).collect();
        let mut records = self.scan(segment)?;
        records.extend(apart.iter().flat_map(|(_, records)| records).chain(copies));
        records.sort_unstable();
        records.dedup();
        for some in records.chunks(FETCHED) {
            self.continues()?;
            segment.prefetch(some);
            for &record in some {
                let Some(Admission { most, is_certain }) = self.examine(segment, record, &apart) else { continue };
                let needs_namesake = || {
                    let body = segment.body(record);
                    self.query.needs_namesake(body.born(), body.fingerprints())
                };
                if is_certain || !needs_namesake() {
                    add(record, most);
                }
            }
        }
        Ok(())
    }

    /// Judges a record by all of its words. `apart` has the records that split each query word, if any do.
    fn examine(&mut self, segment: &Segment, record: DocId, apart: &[(usize, Vec<DocId>)]) -> Option<Admission> {
        let (words, outline) = (segment.words(record), segment.outline(record));
        let date = match self.born.conflicts(segment.born(record)) {
            true => Some(birth::CONFLICT.gain),
            false => self.query.date_gain(segment.body(record).born()),
        };
        let split = apart.iter().filter(|(_, records)| records.binary_search(&record).is_ok()).map(|(at, _)| *at);
        let mut matching = words.iter().copied().filter(|word| self.sieve.has_any(&[mark(*word)]));
        if let (Some(word), None, None) = (matching.next(), matching.next(), split.clone().next()) {
            return self.admit_lone(word, outline, date);
        }
        self.finds.fill(Found::default());
        for at in split {
            self.finds[at] = candidate::find_apart(&self.reading.words[at]);
        }
        self.admit(words, outline, date)
    }

    /// Judges a record that has one matching word, and caches the result. Such records can be many: for `Thomas Hans`
    /// the sieve passes every Thomas, because that word matches both query words.
    fn admit_lone(&mut self, word: WordId, outline: Outline, date: Option<i32>) -> Option<Admission> {
        let outline = Outline { letters: outline.letters & self.initials, ..outline };
        let key = (word, outline.pack(), date);
        if let Some(known) = self.known_lone.get(&key) {
            return *known;
        }
        self.finds.fill(Found::default());
        let admission = self.admit(&[word], outline, date);
        self.known_lone.insert(key, admission);
        admission
    }

    /// Adds each query word's matches among a record's words to `finds`, and judges the record by them.
    fn admit(&mut self, words: &[WordId], outline: Outline, date: Option<i32>) -> Option<Admission> {
        let (query, reading, finds) = (self.query, self.reading, &mut self.finds[..]);
        for (find, word) in finds.iter_mut().zip(&reading.words) {
            find.initial |= word.is_initial_of(outline.letters);
        }
        let mut held = RecordWords::of(outline);
        for word in words {
            let Some(&row) = self.rows.get(word) else { continue };
            let row = &self.table[row..row + finds.len()];
            held.add(bound::of_word(reading, row));
            finds.iter_mut().zip(row).for_each(|(find, found)| *find = find.or(*found));
        }
        let most = query.admits(reading, finds, held, date)?;
        let may_differ = query.is_graded && date.is_some_and(|gain| gain <= 0);
        Some(Admission { most, is_certain: !may_differ || bound::may_be_namesake(reading, finds, held) })
    }

    fn continues(&self) -> Result<(), IndexError> {
        if (self.still_wanted)() { Ok(()) } else { Err(IndexError::GivenUp) }
    }

    /// The records whose postings allow them to be candidates, possibly repeated.
    fn scan(&mut self, segment: &Segment) -> Result<Vec<DocId>, IndexError> {
        // Most lists are short, so touch the start of each list first, to make their cache misses overlap.
        let firsts = self.reads.iter().filter_map(|read| segment.postings(read.word).first());
        std::hint::black_box(firsts.fold(0, |all, first| all ^ first.record));
        let (reads, mut sifted) = (std::mem::take(&mut self.reads), Sifted::default());
        let scanned = reads.iter().try_for_each(|read| {
            let all = segment.postings(read.word);
            match all.len() {
                0 => Ok(()),
                length if read.despite_conflict || length <= SHORT => {
                    self.sift(segment, *read, all.chunks(LONG), &mut sifted)
                }
                _ => self.sift(segment, *read, segment.postings_born(read.word, self.born), &mut sifted),
            }
        });
        self.reads = reads;
        scanned?;
        let Sifted { mut records, lone, .. } = sifted;
        for some in lone.chunks(LONG) {
            if some.len() == LONG {
                self.continues()?;
            }
            // Touch all outlines first, so that their cache misses overlap.
            std::hint::black_box(some.iter().fold(0, |all, (record, _)| all ^ segment.outline(*record).letters));
            for &(record, word) in some {
                if self.admit_lone(word, segment.outline(record), None).is_some() {
                    records.push(record);
                }
            }
        }
        Ok(records)
    }

    /// Reads runs of one word's postings.
    fn sift<'p>(
        &mut self,
        segment: &Segment,
        read: Read,
        runs: impl Iterator<Item = &'p [Posting]>,
        sifted: &mut Sifted,
    ) -> Result<(), IndexError> {
        let (born, word_bits) = (self.born, self.sieve.bits_of(mark(read.word)));
        let alone = read.by_words.then(|| self.enough(word_bits));
        for run in runs {
            sifted.unchecked += run.len();
            if sifted.unchecked >= LONG {
                sifted.unchecked = 0;
                self.continues()?;
            }
            for posting in run {
                if read.by_date && born.may_gain(posting.born) {
                    sifted.records.push(posting.record);
                    continue;
                }
                let Some(alone) = alone else { continue };
                let others = posting.others();
                let is_lone = !self.sieve.has_any(others);
                let enough = if is_lone {
                    alone
                } else if others[0] == MANY_WORDS {
                    let words = segment.words(posting.record).iter();
                    self.enough(words.fold(0, |bits, word| bits | self.sieve.bits_of(mark(*word))))
                } else {
                    self.enough(others.iter().fold(word_bits, |bits, mark| bits | self.sieve.bits_of(*mark)))
                };
                if enough.without_date && (enough.despite_conflict || !born.conflicts(posting.born)) {
                    if is_lone {
                        sifted.lone.push((posting.record, read.word))
                    } else {
                        sifted.records.push(posting.record)
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether the words of a record with these bits may be enough, without a date and despite a conflicting one.
    fn enough(&mut self, bits: u64) -> Enough {
        if let Some(known) = self.known.get(&bits) {
            return *known;
        }
        for ((find, word), tiers) in self.finds.iter_mut().zip(&self.words).zip(&self.tiers) {
            let initial = word.is_initial || bits >> tiers.initial() & 1 == 1;
            *find = word.most[tiers.on(bits)].or(if initial { word.by_initial() } else { Found::default() });
        }
        let without_date = reaches(self.reading, &self.finds, self.query.need(None));
        let despite_conflict = without_date && outweighs_conflict(self.query, self.reading, &self.finds);
        let enough = Enough { without_date, despite_conflict };
        self.known.insert(bits, enough);
        enough
    }
}

/// Whether a name with these matches may weigh enough.
fn reaches(reading: &Reading, found: &[Found], need: i32) -> bool {
    bound::upper_bound(reading, found, RecordWords::ANY, false) >= need
}

/// Whether a record with these matches and a conflicting birth date may be a candidate, even if none of its names is a
/// near-exact copy of the query.
fn outweighs_conflict(query: &PreparedQuery, reading: &Reading, found: &[Found]) -> bool {
    (!query.is_graded || bound::may_be_namesake(reading, found, RecordWords::ANY))
        && query.admits(reading, found, RecordWords::ANY, Some(birth::CONFLICT.gain)).is_some()
}

/// The lists to read, each once.
fn reads(query: &PreparedQuery, reading: &Reading, words: &[Expanded<'_>]) -> Vec<Read> {
    let mut order: Vec<usize> = (0..words.len()).collect();
    order.sort_by_key(|at| (Reverse(words[*at].frequency), *at));
    let by_words = skipped(words, &order, |found| reaches(reading, found, query.need(None)));
    // Without a date in the query, no date of a record supports a match or conflicts.
    let dated = query.birth_dates.first().map(|_| {
        let by_date = skipped(words, &order, |found| reaches(reading, found, query.need(Some(birth::GAIN_MAX))));
        (by_date, skipped(words, &order, |found| outweighs_conflict(query, reading, found)))
    });
    let mut all: Vec<Read> = Vec::with_capacity(words.iter().map(|word| word.lists.len()).sum());
    for (at, word) in words.iter().enumerate() {
        let (by_date, despite_conflict) = dated.as_ref().map_or((usize::MAX, by_words[at]), |it| (it.0[at], it.1[at]));
        let by_words = by_words[at].min(despite_conflict);
        all.extend(word.lists.iter().enumerate().skip(by_date.min(by_words)).map(|(list_index, (word, _))| Read {
            word: *word,
            by_date: list_index >= by_date,
            by_words: list_index >= by_words,
            despite_conflict: list_index >= despite_conflict,
        }));
    }
    all.sort_unstable_by_key(|read| read.word);
    all.dedup_by(|next, previous| {
        let is_same = next.word == previous.word;
        previous.by_date |= is_same && next.by_date;
        previous.by_words |= is_same && next.by_words;
        previous.despite_conflict |= is_same && next.despite_conflict;
        is_same
    });
    all
}

/// How many lists of each word can be skipped, so that a record whose matches are enough is on one of the others. The
/// weakest lists of the first words in `order` are skipped, as long as all skipped lists together are not enough.
/// Better matches must never make `is_enough` false.
fn skipped(words: &[Expanded<'_>], order: &[usize], is_enough: impl Fn(&[Found]) -> bool) -> Vec<usize> {
    let mut found: Vec<Found> = words.iter().map(Expanded::by_initial).collect();
    let mut skipped = vec![0; words.len()];
    for &at in order {
        let (before, word) = (found[at], &words[at]);
        skipped[at] = word.most[1..].partition_point(|most| {
            found[at] = before.or(*most);
            !is_enough(&found)
        });
        found[at] = before.or(word.most[skipped[at]]);
    }
    skipped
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
    let (read, partners) = if length(one) <= length(other) { (one, other) } else { (other, one) };
    if length(read) == 0 {
        return Vec::new();
    }
    let marks: Vec<_> = partners.iter().map(|word| mark(*word)).chain([MANY_WORDS]).collect();
    let mut records = Vec::new();
    for word in read {
        let is_both = partners.contains(word);
        let holds = |Posting { record, other_words, .. }: &&Posting| {
            let may_hold = marks.iter().any(|mark| other_words.contains(mark));
            may_hold && segment.words(*record).iter().any(|other| other != word && partners.contains(other))
                || is_both && segment.outline(*record).repeats
        };
        records.extend(segment.postings(*word).iter().filter(holds).map(|posting| posting.record));
    }
    records
}
