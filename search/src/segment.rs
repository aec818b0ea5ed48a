//! One segment of the index as it is searched, in memory: the records of each word, by the word's number in the
//! dictionary, the words of each record, and the prints of its names (16 bytes for each word of a record, 16 for each name and
//! 12 for the record). Made once of each segment, which never changes but for what is deleted of it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock};

use model::ids::RecordId;
use tantivy::index::{SegmentId, SegmentReader};
use tantivy::postings::SegmentPostings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, InvertedIndexReader, Searcher, TERMINATED, TantivyError};

use crate::birth::Hint;
use crate::dictionary::{Dictionary, WordId};
use crate::index::IndexError;
use crate::keys;
use crate::layout::{Columns, Fields, Row};
use crate::lists::Lists;
use crate::outline::Outline;
use crate::prints::Prints;
use crate::tables::Tables;

/// Other words of a record that stand beside it in each list.
const COMPANY: usize = 3;

/// Two bytes that stand for a word, and for some others.
pub type Mark = u16;
/// Where a record has fewer words than there are places.
const NO_WORD: Mark = 0;
/// In the first place, where it has more.
pub const MANY_WORDS: Mark = 1;

/// The mark of a word.
pub fn mark(word: WordId) -> Mark {
    (word as Mark).saturating_add(MANY_WORDS + 1)
}

/// A record on the list of one of its words, with enough of the rest of it that nearly all of a list are passed over
/// while it is read, and no other list is needed for that.
#[derive(Debug, Clone, Copy)]
pub struct Posting {
    pub record: DocId,
    pub company: [Mark; COMPANY],
    pub born: Hint,
}

/// Where the words of a record begin, and its outline.
#[derive(Debug, Clone, Copy)]
struct Head {
    from: u32,
    outline: Outline,
}

/// Where the records of a number are found.
enum Numbers {
    Stored(Arc<InvertedIndexReader>, Fields),
    Young(BTreeMap<String, Vec<DocId>>),
}

/// The records of each word, while a segment is made.
#[derive(Default)]
struct Gathered {
    records: Vec<DocId>,
    /// Where those of each word lie among them.
    known: Vec<(WordId, Range<u32>)>,
    unknown: Vec<(String, Range<u32>)>,
}

impl Gathered {
    /// The records from here on are those of a word.
    fn close(&mut self, from: usize, text: &str, dictionary: &Dictionary) {
        let place = from as u32..self.records.len() as u32;
        match dictionary.number(text) {
            Some(id) => self.known.push((id, place)),
            None => self.unknown.push((text.to_string(), place)),
        }
    }
}

/// A segment.
pub struct Segment {
    /// Where in `postings` those of each word lie.
    lists: Lists,
    postings: Vec<Posting>,
    /// Of each record, and one more where the words of the last one end.
    heads: Vec<Head>,
    words: Vec<WordId>,
    numbers: Numbers,
    pub prints: Prints,
    pub columns: Columns,
}

impl Segment {
    /// Reads the words of a segment.
    fn stored(
        reader: &SegmentReader,
        fields: Fields,
        dictionary: &RwLock<Dictionary>,
        tables: &Tables,
    ) -> Result<Self, IndexError> {
        let (index, mut lists) = (reader.inverted_index(fields.word)?, Gathered::default());
        let mut terms = index.terms().stream()?;
        let known = dictionary.read().unwrap_or_else(PoisonError::into_inner);
        while terms.advance() {
            let text = std::str::from_utf8(terms.key())
                .map_err(|error| TantivyError::DataCorruption(tantivy::error::DataCorruption::comment_only(error)))?;
            if !keys::is_number(text) {
                let from = lists.records.len();
                read(index.read_postings_from_terminfo(terms.value(), IndexRecordOption::Basic)?, &mut lists.records);
                lists.close(from, text, &known);
            }
        }
        drop(known);
        let numbers = Numbers::Stored(index.clone(), fields);
        Ok(Self::of(reader.max_doc(), (lists, numbers, Columns::of(reader)?), dictionary, tables))
    }

    /// Of rows that no file holds yet.
    pub fn young(rows: &[&Row], dictionary: &RwLock<Dictionary>, tables: &Tables) -> Result<Self, IndexError> {
        let mut terms: Vec<(&str, DocId)> = Vec::new();
        for (record, row) in (0..).zip(rows) {
            terms.extend(row.terms.iter().map(|term| (term.as_str(), record)));
        }
        terms.sort_unstable();
        let (mut lists, mut numbers) = (Gathered::default(), BTreeMap::new());
        let known = dictionary.read().unwrap_or_else(PoisonError::into_inner);
        for held in terms.chunk_by(|one, next| one.0 == next.0) {
            let (text, records) = (held[0].0, held.iter().map(|(_, record)| *record));
            if keys::is_number(text) {
                numbers.insert(text.to_string(), records.collect());
            } else {
                let from = lists.records.len();
                lists.records.extend(records);
                lists.close(from, text, &known);
            }
        }
        drop(known);
        Ok(Self::of(rows.len() as DocId, (lists, Numbers::Young(numbers), Columns::young(rows)?), dictionary, tables))
    }

    /// Of so many records; words that the dictionary does not know are added to it.
    fn of(
        count: DocId,
        (Gathered { records, mut known, unknown }, numbers, columns): (Gathered, Numbers, Columns),
        dictionary: &RwLock<Dictionary>,
        tables: &Tables,
    ) -> Self {
        let texts: Vec<&str> = unknown.iter().map(|(text, _)| text.as_str()).collect();
        let added = Dictionary::add(dictionary, &texts, tables);
        known.extend(added.into_iter().zip(unknown.iter().map(|(_, place)| place.clone())));
        known.sort_unstable_by_key(|(word, _)| *word);
        let held: Vec<(WordId, &[DocId])> = known.iter().map(|(word, place)| (*word, &records[wide(place)])).collect();
        let lists = Lists::of(held.iter().map(|(word, records)| (*word, records.len())));
        let packing = dictionary.read().unwrap_or_else(PoisonError::into_inner).packing(tables);
        if let Some(packed) = packing {
            dictionary.write().unwrap_or_else(PoisonError::into_inner).pack(packed);
        }
        let prints = (0..count).flat_map(|record| columns.prints(record).map(move |print| (print, record)));
        let (prints, postings, heads) = (Prints::of(prints), Vec::new(), Vec::new());
        let mut segment = Self { lists, postings, heads, words: Vec::new(), numbers, prints, columns };
        segment.invert(&held, count);
        segment.accompany(&held, count);
        segment
    }

    /// Makes the words of each record of the records of each word.
    fn invert(&mut self, held: &[(WordId, &[DocId])], count: DocId) {
        let mut ends = vec![0u32; count as usize + 1];
        held.iter().flat_map(|(_, records)| *records).for_each(|record| ends[*record as usize] += 1);
        (1..ends.len()).for_each(|at| ends[at] += ends[at - 1]);
        self.words = vec![0; ends[count as usize] as usize];
        for (word, records) in held {
            for record in *records {
                ends[*record as usize] -= 1;
                self.words[ends[*record as usize] as usize] = *word;
            }
        }
        let outlines = (0..count).map(|record| self.columns.outline(record)).chain([None]);
        let heads = ends.into_iter().zip(outlines);
        self.heads = heads.map(|(from, outline)| Head { from, outline: outline.unwrap_or_default() }).collect();
    }

    fn accompany(&mut self, held: &[(WordId, &[DocId])], count: DocId) {
        let born: Vec<Hint> = (0..count).map(|record| Hint::of(self.columns.born(record))).collect();
        let mut postings = Vec::with_capacity(self.words.len());
        for (word, records) in held {
            for record in *records {
                let (words, mut company) = (self.words(*record), [NO_WORD; COMPANY]);
                if words.len() > COMPANY + 1 {
                    company[0] = MANY_WORDS;
                } else {
                    let others = words.iter().filter(|other| *other != word);
                    company.iter_mut().zip(others).for_each(|(place, other)| *place = mark(*other));
                }
                postings.push(Posting { record: *record, company, born: born[*record as usize] });
            }
        }
        self.postings = postings;
    }

    /// The records that hold a word, in their order.
    #[inline]
    pub fn postings(&self, word: WordId) -> &[Posting] {
        &self.postings[self.lists.place(word)]
    }

    /// The words of a record, each once, in no order.
    pub fn words(&self, record: DocId) -> &[WordId] {
        &self.words[wide(&(self.heads[record as usize].from..self.heads[record as usize + 1].from))]
    }

    /// Its outline.
    pub fn outline(&self, record: DocId) -> Outline {
        self.heads[record as usize].outline
    }

    /// Has the words of records fetched together, as each by itself would be waited for.
    pub fn fetch(&self, records: &[DocId]) {
        let first = |record: &DocId| self.words.get(self.heads[*record as usize].from as usize);
        std::hint::black_box(records.iter().filter_map(first).fold(0, |all, word| all ^ word));
    }

    /// Those that hold a number.
    pub fn of_number(&self, number: &str) -> Result<Vec<DocId>, IndexError> {
        let mut records = Vec::new();
        match &self.numbers {
            Numbers::Young(numbers) => records.extend(numbers.get(number).into_iter().flatten()),
            Numbers::Stored(index, fields) => {
                if let Some(held) = index.read_postings(&fields.word_term(number), IndexRecordOption::Basic)? {
                    read(held, &mut records);
                }
            }
        }
        Ok(records)
    }
}

fn wide(range: &Range<u32>) -> Range<usize> {
    range.start as usize..range.end as usize
}

/// Adds all records of a list.
fn read(mut held: SegmentPostings, records: &mut Vec<DocId>) {
    while held.doc() != TERMINATED {
        records.push(held.doc());
        held.advance();
    }
}

/// Whether a searcher holds a record that is not deleted.
pub fn holds(searcher: &Searcher, fields: Fields, id: RecordId) -> Result<bool, IndexError> {
    let (term, mut records) = (fields.id_term(id), Vec::new());
    for reader in searcher.segment_readers() {
        if let Some(held) = reader.inverted_index(term.field())?.read_postings(&term, IndexRecordOption::Basic)? {
            read(held, &mut records);
            if records.drain(..).any(|record| !reader.is_deleted(record)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// The segments of a searcher, in its order; those of before are taken over.
pub fn of_searcher(
    searcher: &Searcher,
    before: &BTreeMap<SegmentId, Arc<Segment>>,
    fields: Fields,
    dictionary: &RwLock<Dictionary>,
    tables: &Tables,
) -> Result<BTreeMap<SegmentId, Arc<Segment>>, IndexError> {
    let readers = searcher.segment_readers().iter();
    let all = readers.map(|reader| {
        let id = reader.segment_id();
        let segment = match before.get(&id) {
            Some(segment) => segment.clone(),
            None => Arc::new(Segment::stored(reader, fields, dictionary, tables)?),
        };
        Ok((id, segment))
    });
    all.collect()
}
