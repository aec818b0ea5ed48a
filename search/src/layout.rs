//! What the index holds of a record: its id, to delete it by, its words and its numbers. No stored document, no norms, no
//! frequencies. What is read without a look-up, the id as two numbers, the labels, the outline, the prints of its names and
//! the dates of birth, is kept in columns.
//!
//! Raise `LAYOUT_VERSION` with any change: an index of another layout is emptied and fed again.

use std::collections::BTreeSet;

use model::access::labels::Labels;
use model::date::{BirthDate, PartialDate};
use model::ids::RecordId;
use tantivy::error::DataCorruption;
use tantivy::index::SegmentReader;
use tantivy::schema::{BytesOptions, FAST, Field, Schema};
use tantivy::{DocId, TantivyDocument, TantivyError, Term};

use crate::column::Column;
use crate::copy::Print;
use crate::keys;
use crate::labelled::{self, Asker, Labelled, Shown};
use crate::outline::Outline;
use crate::prepared::PreparedRecord;
use crate::tables::Tables;

const LAYOUT_VERSION: u32 = 10;
/// Names of the two columns of an id.
const ID_HIGH: &str = "id_high";
const ID_LOW: &str = "id_low";
/// Name of the column of dates of birth.
const BORN: &str = "born";
/// Name of the column of outlines.
const OUTLINE: &str = "outline";
/// Name of the column of prints.
const PRINT: &str = "print";
/// Name of the column of labels.
const LABELS: &str = "labels";

/// The fields of the index.
#[derive(Debug, Clone, Copy)]
pub struct Fields {
    id: Field,
    id_high: Field,
    id_low: Field,
    born: Field,
    outline: Field,
    print: Field,
    labels: Field,
    /// Words and numbers of a record.
    pub word: Field,
}

impl Fields {
    /// The schema with its fields.
    pub fn schema() -> (Schema, Self) {
        let mut schema = Schema::builder();
        let exact = BytesOptions::default().set_indexed();
        let fields = Self {
            id: schema.add_bytes_field("id", exact.clone()),
            id_high: schema.add_u64_field(ID_HIGH, FAST),
            id_low: schema.add_u64_field(ID_LOW, FAST),
            born: schema.add_u64_field(BORN, FAST),
            outline: schema.add_u64_field(OUTLINE, FAST),
            print: schema.add_u64_field(PRINT, FAST),
            labels: schema.add_bytes_field(LABELS, BytesOptions::default().set_fast()),
            word: schema.add_bytes_field("word", exact.clone()),
        };
        (schema.build(), fields)
    }

    /// The term of a record's id.
    pub fn id_term(&self, id: RecordId) -> Term {
        Term::from_field_bytes(self.id, &id.0)
    }

    /// The term of a word or number of records.
    pub fn word_term(&self, word: &str) -> Term {
        Term::from_field_bytes(self.word, word.as_bytes())
    }

    /// The document of a record.
    pub fn document(&self, row: &Row) -> TantivyDocument {
        let mut document = TantivyDocument::default();
        let [high, low] = halves(row.id);
        document.add_bytes(self.id, &row.id.0);
        document.add_u64(self.id_high, high);
        document.add_u64(self.id_low, low);
        row.born.iter().for_each(|date| document.add_u64(self.born, *date));
        document.add_u64(self.outline, row.outline);
        row.prints.iter().for_each(|print| document.add_u64(self.print, *print));
        document.add_bytes(self.labels, row.labels.as_bytes());
        row.terms.iter().for_each(|term| document.add_bytes(self.word, term.as_bytes()));
        document
    }
}

/// All that an index holds of a record, young or committed.
pub struct Row {
    id: RecordId,
    born: Vec<u64>,
    outline: u64,
    prints: Vec<u64>,
    labels: String,
    /// Its words and numbers, each once.
    pub terms: BTreeSet<String>,
}

impl Row {
    /// Of a record.
    pub fn of(id: RecordId, record: &PreparedRecord, labels: &Labels) -> Self {
        let words = record.words().into_iter().map(|token| token.text.to_string());
        Self {
            id,
            born: record.birth_dates.iter().copied().map(pack_date).collect(),
            outline: record.outline().pack(),
            prints: record.prints().map(Print::pack).collect(),
            labels: labelled::written(labels),
            terms: words.chain(record.numbers.iter().map(keys::number)).collect(),
        }
    }
}

fn halves(id: RecordId) -> [u64; 2] {
    let number = u128::from_be_bytes(id.0);
    [(number >> 64) as u64, number as u64]
}

/// A date of birth as a number: from, to, whether there is a to, about.
fn pack_date(date: BirthDate) -> u64 {
    let pack = |date: PartialDate| {
        (date.year().unsigned_abs() as u64) << 9
            | u64::from(date.month().unwrap_or(0)) << 5
            | u64::from(date.day().unwrap_or(0))
    };
    pack(date.from) << 25 | date.to.map_or(0, |to| pack(to) << 2 | 2) | u64::from(date.circa)
}

/// The date of a number.
fn unpack_date(number: u64) -> Option<BirthDate> {
    let unpack = |number: u64| {
        let some = |part: u64| Some(part as u8).filter(|part| *part > 0);
        PartialDate::new((number >> 9 & 0x3fff) as i16, some(number >> 5 & 15), some(number & 31)).ok()
    };
    let to = if number & 2 == 2 { Some(unpack(number >> 2 & 0x7f_ffff)?) } else { None };
    Some(BirthDate { from: unpack(number >> 25)?, to, circa: number & 1 == 1 })
}

/// What is kept of a segment's records in columns.
pub struct Columns {
    id: [Column; 2],
    born: Column,
    outline: Column,
    print: Column,
    labelled: Labelled,
}

impl Columns {
    /// The columns of a segment.
    pub fn of(segment: &SegmentReader) -> Result<Self, TantivyError> {
        let columns = segment.fast_fields();
        let column = |name| columns.u64(name).map(Column::Stored);
        let id = [column(ID_HIGH)?, column(ID_LOW)?];
        let missing = || DataCorruption::comment_only("a segment without labels");
        let labels = columns.bytes(LABELS)?.ok_or_else(missing)?;
        let (mut texts, mut stream) = (Vec::new(), labels.dictionary().stream()?);
        while stream.advance() {
            texts.push(stream.key().to_vec());
        }
        let labelled = Labelled::new(texts.iter().map(Vec::as_slice), Column::Stored(labels.ords().clone()))?;
        Ok(Self { id, born: column(BORN)?, outline: column(OUTLINE)?, print: column(PRINT)?, labelled })
    }

    /// The same of rows, in their order.
    pub fn young(rows: &[&Row]) -> Result<Self, TantivyError> {
        let mut texts: Vec<&[u8]> = rows.iter().map(|row| row.labels.as_bytes()).collect();
        texts.sort_unstable();
        texts.dedup();
        let set = |row: &&Row| texts.binary_search(&row.labels.as_bytes()).ok().map(|set| set as u64);
        Ok(Self {
            id: [0, 1].map(|half| Column::young(rows.iter().map(|row| [halves(row.id)[half]]))),
            born: Column::young(rows.iter().map(|row| row.born.iter().copied())),
            outline: Column::young(rows.iter().map(|row| [row.outline])),
            print: Column::young(rows.iter().map(|row| row.prints.iter().copied())),
            labelled: Labelled::new(texts.iter().copied(), Column::young(rows.iter().map(set)))?,
        })
    }

    /// Which records are shown to whoever asks.
    pub fn shown<'a>(&'a self, asker: Option<&Asker<'a>>) -> Shown<'a> {
        self.labelled.shown(asker)
    }

    /// The id of a record.
    pub fn id(&self, record: DocId) -> Option<RecordId> {
        let [high, low] = self.id.each_ref().map(|half| half.first(record));
        Some(RecordId((u128::from(high?) << 64 | u128::from(low?)).to_be_bytes()))
    }

    /// Its outline.
    pub fn outline(&self, record: DocId) -> Option<Outline> {
        self.outline.first(record).map(Outline::unpack)
    }

    /// The prints of its names.
    pub fn prints(&self, record: DocId) -> impl Iterator<Item = Print> {
        self.print.all(record).map(Print::unpack)
    }

    /// Its dates of birth.
    pub fn born(&self, record: DocId) -> impl Iterator<Item = BirthDate> {
        self.born.all(record).filter_map(unpack_date)
    }
}

/// What a commit says of itself, beside layout and tables.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Payload {
    /// The applied index that it covers.
    pub covered: u64,
    /// The commit of the index beside this one that holds as far, by what that commit itself covers; 0: none.
    pub beside: u64,
}

impl Payload {
    /// As it is stored.
    pub fn text(self) -> String {
        format!("{} {} {}", fingerprint(), self.covered, self.beside)
    }

    /// Of a commit of this layout and these tables.
    pub fn read(text: &str) -> Option<Self> {
        let (covered, beside) = text.strip_prefix(&fingerprint())?.strip_prefix(' ')?.split_once(' ')?;
        Some(Self { covered: covered.parse().ok()?, beside: beside.parse().ok()? })
    }
}

fn fingerprint() -> String {
    format!("names/{LAYOUT_VERSION}/{}", Tables::VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_reads_as_it_is_written_and_another_version_does_not() {
        let payload = Payload { covered: 77, beside: 55 };
        assert_eq!(Payload::read(&payload.text()), Some(payload));
        assert_eq!(["names/0/0 77 55", "names/0/0 77", ""].map(Payload::read), [None; 3]);
    }

    #[test]
    fn a_date_survives_its_column() {
        for date in ["1970", "1970-01", "0001-12-31", "9999-12-31", "circa 1960", "1950/1955", "1950-03-04/1951-12"] {
            let date: BirthDate = date.parse().expect("a date");
            assert_eq!(unpack_date(pack_date(date)), Some(date));
        }
    }
}
