//! One segment of the index as it is searched, in memory: the records of each word, by the word's number in the
//! dictionary, the words of each record, and the prints of its names (16 bytes for each word of a record, 14 for each name and
//! 12 for the record). Made once of each segment, which never changes but for what is deleted of it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock};

use rustc_hash::FxHashMap;
use tantivy::index::{SegmentId, SegmentReader};
use tantivy::postings::SegmentPostings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, InvertedIndexReader, Searcher, TERMINATED, TantivyError};

use crate::birth::Hint;
use crate::dictionary::{Dictionary, WordId};
use crate::index::IndexError;
use crate::keys;
use crate::layout::{Columns, Fields};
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

/// A segment.
pub struct Segment {
    /// Where in `postings` those of each word lie.
    lists: FxHashMap<WordId, Range<u32>>,
    postings: Vec<Posting>,
    /// Of each record, and one more where the words of the last one end.
    heads: Vec<Head>,
    words: Vec<WordId>,
    index: Arc<InvertedIndexReader>,
    pub prints: Prints,
    pub columns: Columns,
}

impl Segment {
    /// Reads the words of a segment; those that the dictionary does not know are added to it.
    fn of(
        reader: &SegmentReader,
        fields: Fields,
        dictionary: &RwLock<Dictionary>,
        tables: &Tables,
    ) -> Result<Self, IndexError> {
        let index = reader.inverted_index(fields.word)?;
        let (mut words, mut records, mut unknown) = (FxHashMap::default(), Vec::new(), Vec::new());
        let mut terms = index.terms().stream()?;
        let known = dictionary.read().unwrap_or_else(PoisonError::into_inner);
        while terms.advance() {
            let text = std::str::from_utf8(terms.key())
                .map_err(|error| TantivyError::DataCorruption(tantivy::error::DataCorruption::comment_only(error)))?;
            if keys::is_number(text) {
                continue;
            }
            let from = records.len();
            read(index.read_postings_from_terminfo(terms.value(), IndexRecordOption::Basic)?, &mut records);
            let place = from as u32..records.len() as u32;
            match known.number(text) {
                Some(id) => drop(words.insert(id, place)),
                None => unknown.push((text.to_string(), place)),
            }
        }
        drop(known);
        let texts: Vec<&str> = unknown.iter().map(|(text, _)| text.as_str()).collect();
        let numbers = Dictionary::add(dictionary, &texts, tables);
        words.extend(numbers.into_iter().zip(unknown.iter().map(|(_, place)| place.clone())));
        let packing = dictionary.read().unwrap_or_else(PoisonError::into_inner).packing(tables);
        if let Some(packed) = packing {
            dictionary.write().unwrap_or_else(PoisonError::into_inner).pack(packed);
        }
        let (lists, columns) = (words, Columns::of(reader)?);
        let prints = (0..reader.max_doc()).flat_map(|record| columns.prints(record).map(move |print| (print, record)));
        let (prints, postings, heads) = (Prints::of(prints), Vec::new(), Vec::new());
        let mut segment = Self { lists, postings, heads, words: Vec::new(), index, prints, columns };
        segment.invert(&records, reader.max_doc());
        segment.accompany(&records, reader.max_doc());
        Ok(segment)
    }

    /// Makes the words of each record of the records of each word.
    fn invert(&mut self, records: &[DocId], count: DocId) {
        let mut ends = vec![0u32; count as usize + 1];
        records.iter().for_each(|record| ends[*record as usize] += 1);
        (1..ends.len()).for_each(|at| ends[at] += ends[at - 1]);
        self.words = vec![0; records.len()];
        for (word, list) in &self.lists {
            for record in &records[wide(list)] {
                ends[*record as usize] -= 1;
                self.words[ends[*record as usize] as usize] = *word;
            }
        }
        let outlines = (0..count).map(|record| self.columns.outline(record)).chain([None]);
        let heads = ends.into_iter().zip(outlines);
        self.heads = heads.map(|(from, outline)| Head { from, outline: outline.unwrap_or_default() }).collect();
    }

    fn accompany(&mut self, records: &[DocId], count: DocId) {
        let born: Vec<Hint> = (0..count).map(|record| Hint::of(self.columns.born(record))).collect();
        let alone =
            |record: &DocId| Posting { record: *record, company: [NO_WORD; COMPANY], born: born[*record as usize] };
        let mut postings: Vec<Posting> = records.iter().map(alone).collect();
        for (word, list) in &self.lists {
            for Posting { record, company, .. } in &mut postings[wide(list)] {
                let words = self.words(*record);
                if words.len() > COMPANY + 1 {
                    company[0] = MANY_WORDS;
                } else {
                    let others = words.iter().filter(|other| *other != word);
                    company.iter_mut().zip(others).for_each(|(place, other)| *place = mark(*other));
                }
            }
        }
        self.postings = postings;
    }

    /// The records that hold a word, in their order.
    pub fn postings(&self, word: WordId) -> &[Posting] {
        self.lists.get(&word).map_or(&[], |list| &self.postings[wide(list)])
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
    pub fn of_number(&self, number: &tantivy::Term) -> Result<Vec<DocId>, IndexError> {
        let mut records = Vec::new();
        if let Some(held) = self.index.read_postings(number, IndexRecordOption::Basic)? {
            read(held, &mut records);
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
            None => Arc::new(Segment::of(reader, fields, dictionary, tables)?),
        };
        Ok((id, segment))
    });
    all.collect()
}
