//! An immutable batch of an index's records in memory: columns in the order of the birth dates, and inverted lists by
//! word, fingerprint, number and id.

use std::ops::Range;
use std::sync::Arc;

use model::base::ids::RecordId;
use rustc_hash::FxHashMap;
use tantivy::DocId;

use crate::compare::copy::Fingerprint;
use crate::index::birth_hint::{Block, Hint};
use crate::index::dictionary::WordId;
use crate::index::key_table::{Hash, KeyTable, hash};
use crate::index::keys::Key;
use crate::index::labelled::Labelled;
use crate::index::lists::Lists;
use crate::index::replica::IndexError;
use crate::index::row::Body;
use crate::score::outline::Outline;

/// The most other words of a record that a posting holds.
const OTHER_WORDS_MAX: usize = 8;

/// A 16-bit hash of a word id.
pub type Mark = u16;
/// Fills the unused slots of a posting.
const NO_WORD: Mark = 0;
/// In the first slot, marks a record with more words than slots.
pub const MANY_WORDS: Mark = 1;

/// The mark of a word.
pub fn mark(word: WordId) -> Mark {
    (word as Mark).saturating_add(MANY_WORDS + 1)
}

/// An entry of a word's posting list. It summarises the rest of the record, so that nearly all entries can be rejected
/// during the scan, without reading another list.
#[derive(Debug, Clone, Copy)]
pub struct Posting {
    pub record: DocId,
    pub other_words: [Mark; OTHER_WORDS_MAX],
    pub born: Hint,
}

impl Posting {
    /// The marks of the other words. Most records fill at most half of the slots.
    #[inline]
    pub fn others(&self) -> &[Mark] {
        let half = OTHER_WORDS_MAX / 2;
        if self.other_words[half] == NO_WORD { &self.other_words[..half] } else { &self.other_words }
    }
}

/// Where a record's words and body start.
#[derive(Debug, Clone, Copy)]
struct Head {
    body: usize,
    words: u32,
    born: Hint,
    outline: Outline,
}

/// A record to be added to a segment.
pub struct Entry<'a> {
    pub id: RecordId,
    pub labels: &'a str,
    pub words: &'a [WordId],
    pub body: &'a [u8],
    /// A compact summary of the birth dates in `body`.
    pub born: Hint,
    /// Identifies the record's version. Searches do not use it.
    pub stamp: u64,
}

pub struct Segment {
    ids: Vec<RecordId>,
    stamps: Vec<u64>,
    /// Has one extra entry, which marks the end of the last record.
    heads: Vec<Head>,
    words: Vec<WordId>,
    bodies: Vec<u8>,
    /// Where each word's list lies in `postings`.
    lists: Lists,
    postings: Vec<Posting>,
    /// A summary of every [`Block::LEN`] postings.
    blocks: Vec<Block>,
    by_id: KeyTable,
    numbers: KeyTable,
    /// Maps the sum of a name to the rest of its fingerprint and its record.
    fingerprints: KeyTable<(u32, DocId)>,
    pub labelled: Labelled,
}

impl Segment {
    /// The entries must have distinct ids.
    pub fn new(mut entries: Vec<Entry<'_>>) -> Result<Self, IndexError> {
        entries.sort_by_key(|entry| entry.born.rank());
        let mut words = Vec::with_capacity(entries.iter().map(|entry| entry.words.len()).sum());
        let mut bodies = Vec::with_capacity(entries.iter().map(|entry| entry.body.len()).sum());
        let mut heads = Vec::with_capacity(entries.len() + 1);
        let mut fingerprints: Vec<(Hash, (u32, DocId))> = Vec::with_capacity(2 * entries.len());
        let mut numbers: Vec<(Hash, DocId)> = Vec::with_capacity(entries.len());
        for (entry, record) in entries.iter().zip(0..) {
            let body = Body::read(entry.body);
            heads.push(Head { body: bodies.len(), words: words.len() as u32, born: entry.born, outline: body.outline });
            words.extend_from_slice(entry.words);
            bodies.extend_from_slice(entry.body);
            fingerprints.extend(body.fingerprints().map(|Fingerprint { sum, pairs }| (sum, (pairs, record))));
            numbers.extend(body.numbers().map(|key| (hash(key), record)));
        }
        let (born, outline) = (Hint::NO_DATE, Outline::default());
        heads.push(Head { body: bodies.len(), words: words.len() as u32, born, outline });
        let (ids, labelled): (Vec<RecordId>, _) = (entries.iter().map(|entry| entry.id).collect(), labels(&entries)?);
        let stamps = entries.iter().map(|entry| entry.stamp).collect();
        drop(entries);
        let by_id: Vec<(Hash, DocId)> = ids.iter().copied().map(hash_of_id).zip(0..).collect();
        let (by_id, numbers, fingerprints) = (table(by_id), table(numbers), table(fingerprints));
        let (lists, postings) = invert(&heads, &words);
        let blocks = postings.chunks(Block::LEN).map(|some| Block::of(some.iter().map(|it| it.born))).collect();
        Ok(Self { ids, stamps, heads, words, bodies, lists, postings, blocks, by_id, numbers, fingerprints, labelled })
    }

    /// How many records it holds, including deleted ones.
    pub fn count(&self) -> DocId {
        self.ids.len() as DocId
    }

    pub fn id(&self, record: DocId) -> RecordId {
        self.ids[record as usize]
    }

    pub fn stamp(&self, record: DocId) -> u64 {
        self.stamps[record as usize]
    }

    /// The records that hold a word, in their order.
    #[inline]
    pub fn postings(&self, word: WordId) -> &[Posting] {
        &self.postings[self.lists.place(word)]
    }

    /// Slices of a word's postings. Together they include every posting whose birth dates do not conflict with `born`,
    /// and may include others.
    pub fn postings_born(&self, word: WordId, born: Hint) -> impl Iterator<Item = &[Posting]> {
        let Range { start, end } = self.lists.place(word);
        (start / Block::LEN..end.div_ceil(Block::LEN)).filter_map(move |at| {
            let (range, first) = (self.blocks[at].unconflicting(born)?, at * Block::LEN);
            self.postings.get(start.max(first + range.start)..end.min(first + range.end))
        })
    }

    /// A record's distinct words, in the order that its body refers to.
    pub fn words(&self, record: DocId) -> &[WordId] {
        &self.words[self.heads[record as usize].words as usize..self.heads[record as usize + 1].words as usize]
    }

    fn bytes(&self, record: DocId) -> &[u8] {
        &self.bodies[self.heads[record as usize].body..self.heads[record as usize + 1].body]
    }

    pub fn body(&self, record: DocId) -> Body<'_> {
        Body::read(self.bytes(record))
    }

    pub fn outline(&self, record: DocId) -> Outline {
        self.heads[record as usize].outline
    }

    pub fn born(&self, record: DocId) -> Hint {
        self.heads[record as usize].born
    }

    /// Touches the words and bodies of records, so that their cache misses overlap.
    pub fn prefetch(&self, records: &[DocId]) {
        std::hint::black_box(records.iter().fold(0, |all, record| all ^ self.heads[*record as usize].words));
        let first = |record: &DocId| Some(self.words(*record).first()? ^ u32::from(*self.bytes(*record).first()?));
        std::hint::black_box(records.iter().filter_map(first).fold(0, |all, first| all ^ first));
    }

    /// The records that hold a number.
    pub fn of_number(&self, key: Key) -> impl Iterator<Item = DocId> {
        self.numbers.get(hash(key)).filter(move |record| self.body(*record).numbers().any(|held| held == key))
    }

    /// Calls `each` with every name that has one of these sums, by its record and fingerprint.
    pub fn of_sums(&self, sums: &[u32], mut each: impl FnMut(DocId, Fingerprint)) {
        self.fingerprints
            .get_all(sums.iter().copied(), |sum, (pairs, record)| each(record, Fingerprint { sum, pairs }));
    }
}

/// Frees the entries as soon as their table is built.
fn table<V: Copy + Default>(entries: Vec<(Hash, V)>) -> KeyTable<V> {
    KeyTable::new(&entries)
}

fn hash_of_id(id: RecordId) -> Hash {
    let id = u128::from_be_bytes(id.0);
    hash(((id >> 64) as u64).wrapping_mul(0xbf58_476d_1ce4_e5b9) ^ id as u64)
}

fn labels(entries: &[Entry<'_>]) -> Result<Labelled, IndexError> {
    let (mut texts, mut known) = (Vec::new(), FxHashMap::default());
    let column = entries.iter().map(|entry| {
        *known.entry(entry.labels).or_insert_with(|| {
            texts.push(entry.labels.to_string());
            texts.len() as u32 - 1
        })
    });
    let column = column.collect();
    Ok(Labelled::new(texts, column)?)
}

/// Builds the list of each word by a counting sort.
fn invert(heads: &[Head], words: &[WordId]) -> (Lists, Vec<Posting>) {
    // First the length of each list, then where its next posting goes.
    let mut next = vec![0u32; words.iter().max().map_or(0, |last| *last as usize + 1)];
    words.iter().for_each(|word| next[*word as usize] += 1);
    let mut start = 0;
    let lengths = next.iter_mut().zip(0..).filter(|(count, _)| **count > 0).map(|(count, word)| {
        let length = std::mem::replace(count, start);
        start += length;
        (word, length as usize)
    });
    let lists = Lists::of(lengths);
    let mut postings =
        vec![Posting { record: 0, other_words: [NO_WORD; OTHER_WORDS_MAX], born: Hint::NO_DATE }; words.len()];
    for (ends, record) in heads.windows(2).zip(0..) {
        let record_words = &words[ends[0].words as usize..ends[1].words as usize];
        for word in record_words {
            let mut other_words = [NO_WORD; OTHER_WORDS_MAX];
            if record_words.len() > OTHER_WORDS_MAX + 1 {
                other_words[0] = MANY_WORDS;
            } else {
                let others = record_words.iter().filter(|other| *other != word);
                other_words.iter_mut().zip(others).for_each(|(place, other)| *place = mark(*other));
            }
            let place = &mut next[*word as usize];
            postings[*place as usize] = Posting { record, other_words, born: ends[0].born };
            *place += 1;
        }
    }
    (lists, postings)
}

/// A segment without the records that were deleted or replaced since. A clone is a snapshot.
#[derive(Clone)]
pub struct Live {
    pub segment: Arc<Segment>,
    /// A bit for each record; empty if none is deleted.
    deleted: Arc<Vec<u64>>,
    pub deleted_count: u32,
}

impl Live {
    pub fn new(segment: Segment) -> Self {
        Self { segment: Arc::new(segment), deleted: Arc::default(), deleted_count: 0 }
    }

    pub fn has(&self, record: DocId) -> bool {
        self.deleted.get(record as usize / 64).is_none_or(|bits| bits >> (record % 64) & 1 == 0)
    }

    pub fn find(&self, id: RecordId) -> Option<DocId> {
        self.segment.by_id.get(hash_of_id(id)).find(|record| self.segment.id(*record) == id && self.has(*record))
    }

    /// Returns whether the record was here.
    pub fn delete(&mut self, id: RecordId) -> bool {
        let Some(record) = self.find(id) else { return false };
        let deleted = Arc::make_mut(&mut self.deleted);
        deleted.resize(self.segment.ids.len().div_ceil(64), 0);
        deleted[record as usize / 64] |= 1 << (record % 64);
        self.deleted_count += 1;
        true
    }

    /// The records that are deleted now, but were still present in an earlier snapshot of this segment.
    pub fn deleted_since(&self, earlier: &Self) -> impl Iterator<Item = RecordId> {
        let count = if self.deleted_count == earlier.deleted_count { 0 } else { self.segment.count() };
        (0..count).filter(|record| !self.has(*record) && earlier.has(*record)).map(|record| self.segment.id(record))
    }

    pub fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        let segment = &*self.segment;
        (0..segment.count()).filter(|record| self.has(*record)).map(|record| Entry {
            id: segment.id(record),
            labels: segment.labelled.text(record),
            words: segment.words(record),
            body: segment.bytes(record),
            born: segment.born(record),
            stamp: segment.stamp(record),
        })
    }
}
