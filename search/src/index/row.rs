//! What an index keeps of a record: its labels, its words, and a compact body with all else that scoring needs.
//!
//! The body has the same bytes in memory and on disk. Raise `files::LAYOUT_VERSION` with any change.

use model::access::labels::Labels;
use model::base::date::{BirthDate, PartialDate};
use model::records::lookout::{Action, Lookout, NameKind};

use crate::compare::copy::{Fingerprint, Letters};
use crate::compare::sums::{self, Sum};
use crate::index::keys::{self, Key};
use crate::index::labelled;
use crate::normalise::tokens::Token;
use crate::query::prepared::{ListedName, PreparedRecord, Traits};
use crate::score::outline::Outline;
use crate::tables::frozen::Tables;

/// A record in the form that an index takes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    pub(crate) labels: String,
    /// Distinct and sorted, each followed by a space.
    words: String,
    pub(crate) body: Vec<u8>,
    /// Identifies the version of the record. It has no part in a search.
    pub(crate) stamp: u64,
}

impl Row {
    /// Much faster than preparing the record, because it does not analyse the words.
    pub fn new(lookout: &Lookout, labels: &Labels, tables: &Tables) -> Self {
        Self::of(&PreparedRecord::with(lookout, Token::bare, tables), labels)
    }

    pub(crate) fn of(record: &PreparedRecord, labels: &Labels) -> Self {
        let (words, mut out) = (record.words(), Writer(Vec::with_capacity(96 + 48 * record.names.len())));
        let Traits { action, is_person, number_kinds, countries, spellings } = &record.traits;
        let is_irregular = record.names.iter().flat_map(|name| &name.tokens).any(|token| !token.follows_from_text());
        out.number(action.number().into());
        out.number(u128::from(*number_kinds) << 2 | u128::from(is_irregular) << 1 | u128::from(*is_person));
        out.list(record.birth_dates.iter().map(|date| pack_date(*date).to_le_bytes()));
        out.list(countries.iter().map(|(is_nationality, code)| (code << 1 | u32::from(*is_nationality)).to_le_bytes()));
        out.list(spellings.iter().map(|sum| sum.to_le_bytes()));
        out.list(record.numbers.iter().map(|key| keys::of_number(key).to_le_bytes()));
        out.list(record.fingerprints().map(|fingerprint| fingerprint.pack().to_le_bytes()));
        out.number(record.outline().pack().into());
        for name in &record.names {
            let flags = u128::from(name.is_abbreviation) << 1 | u128::from(name.kind == NameKind::WeakAlias);
            out.number(u128::from(name.family) << 2 | flags);
            out.number(name.tokens.len() as u128);
            for token in &name.tokens {
                let word = words.partition_point(|word| word.text.bytes().lt(token.text.bytes()));
                out.number((word as u128) << 1 | u128::from(token.carries));
            }
            out.bytes(name.letters.as_ref().map_or(&[], |letters| &letters.row));
            out.number(name.letters.as_ref().map_or(0, |letters| letters.begins));
        }
        let mut texts = String::with_capacity(words.iter().map(|word| word.text.len() + 1).sum());
        for word in words {
            texts.push_str(&word.text);
            texts.push(' ');
        }
        Self { labels: labelled::written(labels), words: texts, body: out.0, stamp: 0 }
    }

    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        self.words.split_terminator(' ')
    }

    pub(crate) fn word_count(&self) -> usize {
        self.words.bytes().filter(|byte| *byte == b' ').count()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Writer(Vec::with_capacity(self.labels.len() + self.words.len() + self.body.len() + 12));
        out.bytes(self.labels.as_bytes());
        out.bytes(self.words.as_bytes());
        out.0.extend(&self.body);
        out.0.extend(self.stamp.to_le_bytes());
        out.0
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (bytes, stamp) = bytes.split_last_chunk()?;
        let mut reader = Reader(bytes);
        let mut text = || String::from_utf8(reader.bytes().to_vec()).ok();
        let (labels, words) = (text()?, text()?);
        Some(Self { labels, words, body: reader.0.to_vec(), stamp: u64::from_le_bytes(*stamp) })
    }
}

/// A row's body, split into its fields.
#[derive(Clone, Copy)]
pub(crate) struct Body<'a> {
    pub action: Action,
    pub is_person: bool,
    /// Whether the dictionary cannot reproduce one of its words, so that only the stored record can be scored.
    pub is_irregular: bool,
    pub number_kinds: u8,
    born: &'a [[u8; 8]],
    countries: &'a [[u8; 4]],
    spellings: &'a [[u8; 4]],
    numbers: &'a [[u8; 8]],
    fingerprints: &'a [[u8; 8]],
    pub outline: Outline,
    names: &'a [u8],
}

impl<'a> Body<'a> {
    pub fn read(bytes: &'a [u8]) -> Self {
        let mut reader = Reader(bytes);
        let (action, flags) = (Action::from_number(reader.number() as u16), reader.number() as u8);
        Self {
            action: action.unwrap_or(Action::ArmedAndDangerous),
            is_person: flags & 1 != 0,
            is_irregular: flags & 2 != 0,
            number_kinds: flags >> 2,
            born: reader.list(),
            countries: reader.list(),
            spellings: reader.list(),
            numbers: reader.list(),
            fingerprints: reader.list(),
            outline: Outline::unpack(reader.number()),
            names: reader.0,
        }
    }

    pub fn born(&self) -> impl Iterator<Item = BirthDate> + use<'a> {
        self.born.iter().filter_map(|date| unpack_date(u64::from_le_bytes(*date)))
    }

    /// See [`Traits::countries`].
    pub fn countries(&self) -> impl Iterator<Item = (bool, u32)> + use<'a> {
        self.countries.iter().map(|bytes| u32::from_le_bytes(*bytes)).map(|packed| (packed & 1 != 0, packed >> 1))
    }

    /// See [`Traits::spellings`].
    pub fn has_spelling(&self, sum: u32) -> bool {
        self.spellings.contains(&sum.to_le_bytes())
    }

    pub fn spellings(&self) -> impl ExactSizeIterator<Item = u32> + use<'a> {
        self.spellings.iter().map(|sum| u32::from_le_bytes(*sum))
    }

    pub fn numbers(&self) -> impl Iterator<Item = Key> + use<'a> {
        self.numbers.iter().map(|key| u64::from_le_bytes(*key))
    }

    pub fn fingerprints(&self) -> impl Iterator<Item = Fingerprint> + use<'a> {
        self.fingerprints.iter().map(|fingerprint| Fingerprint::unpack(u64::from_le_bytes(*fingerprint)))
    }

    fn written_names(&self) -> impl Iterator<Item = WrittenName<'a>> + use<'a> {
        let (mut reader, mut fingerprints) = (Reader(self.names), self.fingerprints());
        std::iter::from_fn(move || {
            if reader.0.is_empty() {
                return None;
            }
            let (flags, count) = (reader.number(), reader.number() as usize);
            let tokens = reader;
            for _ in 0..count {
                reader.number();
            }
            let (row, begins) = (reader.bytes(), reader.wide_number());
            let fingerprint = if row.is_empty() { None } else { fingerprints.next() };
            let letters = fingerprint.map(|fingerprint| Letters { row, begins, fingerprint });
            Some(WrittenName { flags, count, tokens, letters })
        })
    }

    /// The order-independent hash ([`Sum`]) of the letters of each name that has a fingerprint.
    pub fn sums(&self) -> impl Iterator<Item = Sum> + use<'a> {
        self.written_names().filter_map(|name| Some(sums::sum(name.letters?.row)))
    }

    /// The tokens of all names. `token` gets a word's position among the row's words, and whether it is significant.
    pub fn tokens<T>(&self, mut token: impl FnMut(usize, bool) -> T) -> Vec<T> {
        let mut all = Vec::with_capacity(16);
        for WrittenName { count, mut tokens, .. } in self.written_names() {
            all.extend((0..count).map(|_| tokens.number() as usize).map(|word| token(word >> 1, word & 1 != 0)));
        }
        all
    }

    /// Like [`Self::tokens`], for one name.
    pub fn tokens_of<T>(&self, name: usize, mut token: impl FnMut(usize, bool) -> T) -> Option<Box<[T]>> {
        let WrittenName { count, mut tokens, .. } = self.written_names().nth(name)?;
        Some((0..count).map(|_| tokens.number() as usize).map(|word| token(word >> 1, word & 1 != 0)).collect())
    }

    pub fn name_count(&self) -> usize {
        self.written_names().count()
    }

    /// The names, given their [`Self::tokens`].
    pub fn names<'t, T>(&self, mut tokens: &'t [T]) -> Vec<ListedName<'t, T>>
    where
        'a: 't,
    {
        let mut names = Vec::with_capacity(4);
        for WrittenName { flags, count, letters, .. } in self.written_names() {
            let tokens = tokens.split_off(..count).unwrap_or_default();
            let (is_weak, is_abbreviation) = (flags & 1 != 0, flags & 2 != 0);
            names.push(ListedName { tokens, family: (flags >> 2) as u32, letters, is_weak, is_abbreviation, name: 0 });
        }
        names
    }
}

/// A name in a row's body.
struct WrittenName<'a> {
    flags: u64,
    /// How many tokens it has, and where they begin.
    count: usize,
    tokens: Reader<'a>,
    letters: Option<Letters<&'a [u8]>>,
}

struct Writer(Vec<u8>);

impl Writer {
    /// LEB128.
    fn number(&mut self, mut number: u128) {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.number(bytes.len() as u128);
        self.0.extend(bytes);
    }

    fn list<const N: usize>(&mut self, items: impl Iterator<Item = [u8; N]> + Clone) {
        self.number((N * items.clone().count()) as u128);
        items.for_each(|item| self.0.extend_from_slice(&item));
    }
}

/// Reads what [`Writer`] wrote. The files' checksums are verified before their rows get here.
#[derive(Clone, Copy)]
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    #[inline]
    fn number(&mut self) -> u64 {
        match self.0 {
            [small @ 0..0x80, rest @ ..] => {
                self.0 = rest;
                u64::from(*small)
            }
            _ => self.wide_number() as u64,
        }
    }

    fn wide_number(&mut self) -> u128 {
        let (mut number, mut shift) = (0, 0);
        while let Some(byte) = self.0.split_off_first() {
            number |= u128::from(byte & 0x7f).wrapping_shl(shift);
            if *byte < 0x80 {
                break;
            }
            shift += 7;
        }
        number
    }

    #[inline]
    fn bytes(&mut self) -> &'a [u8] {
        let length = self.number() as usize;
        self.0.split_off(..length).unwrap_or_default()
    }

    #[inline]
    fn list<const N: usize>(&mut self) -> &'a [[u8; N]] {
        self.bytes().as_chunks().0
    }
}

/// Packs a birth date: from, to, whether it has a `to`, and whether it is approximate.
fn pack_date(date: BirthDate) -> u64 {
    let pack = |date: PartialDate| {
        (date.year().unsigned_abs() as u64) << 9
            | u64::from(date.month().unwrap_or(0)) << 5
            | u64::from(date.day().unwrap_or(0))
    };
    pack(date.from) << 25 | date.to.map_or(0, |to| pack(to) << 2 | 2) | u64::from(date.circa)
}

fn unpack_date(number: u64) -> Option<BirthDate> {
    let unpack = |number: u64| {
        let some = |part: u64| Some(part as u8).filter(|part| *part > 0);
        PartialDate::new((number >> 9 & 0x3fff) as i16, some(number >> 5 & 15), some(number & 31)).ok()
    };
    let to = if number & 2 == 2 { Some(unpack(number >> 2 & 0x7f_ffff)?) } else { None };
    Some(BirthDate { from: unpack(number >> 25)?, to, circa: number & 1 == 1 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packed_date_unpacks_unchanged() {
        for date in ["1970", "1970-01", "0001-12-31", "9999-12-31", "circa 1960", "1950/1955", "1950-03-04/1951-12"] {
            let date: BirthDate = date.parse().expect("a date");
            assert_eq!(unpack_date(pack_date(date)), Some(date));
        }
    }
}
