//! Recognises headers, and finds the header row among the first rows of a table.

use std::collections::{BTreeSet, HashMap};

use crate::error::shown;
use crate::{Error, Kind, Options, Record, Schema, cell, date, number, phrase, unused, wording};

/// A longer cell is not compared with headers.
const HEADER_CHARS_MAX: usize = 200;
/// Words that say whose value a column holds: `Passenger surname` is `surname`.
const OWNERS: &str = "passenger|passengers|pax|traveller|traveler|holder|person|subject|guest|crew|applicant|s";

/// Whether a word is in a list separated by `|`.
pub(crate) fn among(list: &str, word: &str) -> bool {
    list.as_bytes().split(|byte| *byte == b'|').any(|known| known == word.as_bytes())
}

/// The words of a header, in lower case and without accents.
pub(crate) fn words(header: &str) -> Vec<String> {
    let (mut text, mut previous) = (String::new(), ' ');
    for c in header.chars().take(HEADER_CHARS_MAX).map(cell::narrow) {
        if previous.is_lowercase() && c.is_uppercase() || previous.is_alphabetic() && c.is_ascii_digit() {
            text.push(' ');
        }
        previous = c;
        match c.to_lowercase().next().unwrap_or(c) {
            '#' | '№' => text.push_str(" no "),
            '\u{300}'..='\u{36f}' => {}
            'à'..='å' | 'ă' | 'ą' => text.push('a'),
            'è'..='ë' | 'ę' | 'ě' => text.push('e'),
            'ì'..='ï' | 'ı' => text.push('i'),
            'ò'..='ö' | '°' | 'º' => text.push('o'),
            'ù'..='ü' => text.push('u'),
            c => text.push(if c.is_alphanumeric() { unaccented(c) } else { ' ' }),
        }
    }
    let unified = |word| if among("number|numbers|num|nr|nbr|nos|numero", word) { "no" } else { word };
    text.split_whitespace().map(unified).map(str::to_string).collect()
}

/// A lower-case consonant, or a Greek or Cyrillic letter, without its accent.
fn unaccented(c: char) -> char {
    match c {
        'ç' | 'ć' | 'č' => 'c',
        'ğ' => 'g',
        'ł' => 'l',
        'ñ' | 'ń' | 'ň' => 'n',
        'ř' => 'r',
        'ś' | 'ş' | 'š' | 'ș' => 's',
        'ţ' | 'ț' => 't',
        'ý' => 'y',
        'ź' | 'ż' | 'ž' => 'z',
        'ё' => 'е',
        'ά' => 'α',
        'έ' => 'ε',
        'ή' => 'η',
        'ί' | 'ϊ' | 'ΐ' => 'ι',
        'ό' => 'ο',
        'ύ' => 'υ',
        'ώ' => 'ω',
        'ς' => 'σ',
        _ => c,
    }
}

/// The form in which headers are compared.
pub(crate) fn key(header: &str) -> String {
    words(header).concat().replace("number", "no")
}

/// Whether the user's name for a column, a header or `#3`, means the column at a position from 0.
pub(crate) fn selects(selector: &str, at: usize, header: &str) -> bool {
    match selector.strip_prefix('#').and_then(|digits| digits.parse::<usize>().ok()) {
        Some(position) => position == at + 1,
        None => selector.trim() == header.trim() || (!key(selector).is_empty() && key(selector) == key(header)),
    }
}

/// How certain it is that a header means a field. The most certain sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Certainty {
    Mapped,
    Exact,
    Synonym,
    Vague,
    /// Recognised from a main word and a qualifier, as in `Customer name`; see [`crate::wording`].
    Worded,
}

/// The headers of a schema, with the user's mappings.
pub(crate) struct Vocabulary {
    pub(crate) schema: Schema,
    known: HashMap<String, (Certainty, usize)>,
    /// Selectors of columns, and their fields.
    pub(crate) mapped: Vec<(String, usize)>,
    ignored: Vec<String>,
    /// Whether the user gave the row of the header.
    has_header_row: bool,
    /// Present if columns are also read by their content.
    pub(crate) is_country: Option<crate::IsCountry>,
}

impl Vocabulary {
    pub(crate) fn new(schema: Schema, options: &Options) -> Result<Self, Error> {
        let mut known = HashMap::new();
        for (at, field) in schema.fields.iter().enumerate() {
            for (headers, certainty) in [(field.headers, Certainty::Synonym), (field.vague_headers, Certainty::Vague)] {
                for header in headers.split_terminator('|') {
                    known.entry(key(header)).or_insert((certainty, at));
                }
            }
            known.insert(key(field.name), (Certainty::Exact, at));
        }
        let mut mapped = Vec::new();
        for (column, field) in &options.columns {
            let unknown = || Error::NoSuchField { asked: shown(field), fields: schema.names() };
            mapped.push((column.clone(), known.get(&key(field)).ok_or_else(unknown)?.1));
        }
        let (ignored, has_header_row) = (options.ignored.clone(), options.header_row.is_some());
        Ok(Self { schema, known, mapped, ignored, has_header_row, is_country: None })
    }

    /// The known headers, in the form of [`key`].
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.known.keys().map(String::as_str)
    }

    /// The field of the column at a position.
    pub(crate) fn field(&self, at: usize, header: &str) -> Option<(Certainty, usize)> {
        let mapped = self.mapped.iter().find(|(selector, _)| selects(selector, at, header));
        mapped.map(|(_, field)| (Certainty::Mapped, *field)).or_else(|| self.recognise(header))
    }

    /// Whether the user has said what a column holds.
    pub(crate) fn is_mapped(&self, at: usize, header: &str) -> bool {
        self.mapped.iter().map(|(selector, _)| selector).chain(&self.ignored).any(|it| selects(it, at, header))
    }

    /// The field that a header names by itself.
    pub(crate) fn recognise(&self, header: &str) -> Option<(Certainty, usize)> {
        if let Some(found) = self.known.get(&key(header)) {
            return Some(*found);
        }
        let worded = || Some((Certainty::Worded, self.known.get(&key(wording::read(header)?.usual))?.1));
        let header = phrase::unnumbered(header);
        self.in_one_language(header).or_else(|| self.in_two_languages(header)).or_else(worded)
    }

    /// Recognises a bilingual header such as `Surname / Nom`. If one half is unknown the result is only vague, and if
    /// that half is about something other than identity there is none.
    fn in_two_languages(&self, header: &str) -> Option<(Certainty, usize)> {
        if !header.contains(['/', '\n', '|', '(']) || header.len() > 2 * HEADER_CHARS_MAX {
            return None;
        }
        let halves = header.split(['/', '\n', '|', '(', ')']).filter(|half| half.contains(char::is_alphanumeric));
        let (mut certainty, mut fields) = (Certainty::Synonym, BTreeSet::new());
        for half in halves {
            match self.in_one_language(half) {
                Some((_, field)) => drop(fields.insert(field)),
                None if is_plain_remark(half) => {}
                None if unused::is_about_other_things(half) || half.contains(char::is_numeric) => return None,
                None if half.is_ascii() && header.contains('(') => return None,
                None => certainty = Certainty::Vague,
            }
        }
        // A cell with a birth date and a place is read for its date. The place is also dropped if a half is not
        // understood, because that half may mean the birth date.
        let has_birth_date = fields.iter().any(|field| self.schema.fields[*field].kind == Kind::BirthDate);
        if has_birth_date || certainty == Certainty::Vague {
            fields.retain(|field| self.schema.fields[*field].name != crate::fields::BIRTH_PLACE.name);
        }
        // `Nom` and `Nombre` mean the whole name only when they stand alone.
        let kind = |field: &usize| self.schema.fields[*field].kind;
        match fields.iter().filter(|field| kind(field).is_name_part()).count() {
            0 => {}
            1 => fields.retain(|field| kind(field) != Kind::Name),
            _ if fields.iter().all(|field| kind(field).is_name()) => {
                fields = [self.schema.position(Kind::Name)?].into()
            }
            _ => return None,
        }
        fields.pop_first().filter(|_| fields.is_empty()).map(|field| (certainty, field))
    }

    fn in_one_language(&self, header: &str) -> Option<(Certainty, usize)> {
        if let Some((certainty, field)) = self.known.get(&key(header)) {
            return Some((Certainty::Synonym.max(*certainty), *field));
        }
        // Accept `Passenger DOB (dd/mm/yyyy)` and `Alias 2`, but not `Passport (expiry)`, whose remark changes the
        // meaning.
        let (main, remark) = header.split_once(['(', '[']).unwrap_or((header, ""));
        let is_about_codes = |field: usize| self.schema.fields[field].kind == Kind::Country;
        if !is_plain_remark(remark) {
            let found = self.in_one_language(main).filter(|(_, field)| is_about_codes(*field));
            return found.filter(|_| words(remark).iter().any(|word| among("iso|code", word)));
        }
        let mut words = words(main);
        words.retain(|word| !among(OWNERS, word));
        let numbered = words.pop_if(|word| word.len() <= 2 && word.parse::<u8>().is_ok()).is_some();
        let usual = || Some((Certainty::Synonym, self.known.get(&key(phrase::usual(main)?))?.1));
        let (certainty, field) = self.known.get(&words.concat()).copied().or_else(usual)?;
        // `Surname 1` and `Surname 2` may be two people, whose names must not be joined.
        let is_second_person = numbered && self.schema.fields[field].kind.is_name_part();
        (!numbered || self.schema.fields[field].many && !is_second_person)
            .then_some((certainty.max(Certainty::Synonym), field))
    }

    /// The number of fields that a row names; 0 if none of them identifies a person, or if the row may be data.
    fn score(&self, row: &Record) -> usize {
        let cells = row.cells.iter().enumerate();
        let fields: BTreeSet<usize> = cells.filter_map(|(at, cell)| Some(self.field(at, cell)?.1)).collect();
        if !fields.iter().any(|field| self.schema.fields[*field].kind.identifies()) {
            return 0;
        }
        // Require more headers than values: a mapping by position matches any row, and a data row may hold a word such
        // as `Passport`.
        let is_mapped = |cell: &str| self.mapped.iter().any(|(selector, _)| key(selector) == key(cell));
        let named = row.cells.iter().filter(|cell| is_mapped(cell) || self.recognise(cell).is_some()).count();
        let values = row.cells.iter().filter(|cell| date::is_date(cell) || number::is_identifier(cell)).count();
        if self.has_header_row || named > values { fields.len() } else { 0 }
    }

    /// Whether the headers in a row are all words that occur as values too, such as `Passenger` and `Passport`.
    pub(crate) fn is_weak(&self, row: &Record) -> bool {
        let is_value = |cell: &str| among("passport|visa|id|first|last|family|m|f", &key(cell));
        row.cells.iter().all(|cell| self.recognise(cell).is_none_or(|it| it.0 == Certainty::Vague || is_value(cell)))
    }

    /// The position and score of the header among rows.
    ///
    /// The first row that scores is chosen. A later row with a higher score replaces it only if it is directly below
    /// (the first row named groups of columns), or if it is wider and the first is mostly unrecognised (the first was a
    /// detail such as `Name:,Morning ferry`).
    pub(crate) fn find(&self, rows: &[Record]) -> Option<(usize, usize)> {
        let candidates = rows.iter().map(|row| self.score(row)).enumerate().filter(|(_, score)| *score > 0);
        candidates.reduce(|(at, score), (later, better)| {
            let width = filled(&rows[at]);
            let is_detail = (score == 1 || 2 * score <= width) && filled(&rows[later]) > width;
            if better > score && (later == at + 1 || is_detail) { (later, better) } else { (at, score) }
        })
    }
}

/// Whether a remark in a header says only how to write the value.
pub(crate) fn is_plain_remark(remark: &str) -> bool {
    let plain = "s|es|dd|mm|mmm|yy|yyyy|yyyymmdd|ddmmyyyy|iso|2|3|code|as|in|on|per|passport|optional|required|if|any|\
                 known|m|f|x|last|first|full|latin|utc|mandatory|or|other|male|female|block|capital|capitals|letters|\
                 shown|written|the|format|seaman|seamans|book|english";
    words(remark).iter().all(|word| among(plain, word))
}

/// The number of cells that hold something.
pub(crate) fn filled(row: &Record) -> usize {
    row.cells.iter().filter(|cell| !cell::trim(cell).is_empty()).count()
}
