//! Side values, which are screened in addition to a row's fields: other parties' names, and numbers, dates and
//! countries whose meaning is not certain.

use crate::columns::Column;
use crate::header::{among, words};
use crate::survey::Survey;
use crate::{Kind, ProblemKind, Purpose, Row, Suspicion, cell, date, fields, harmless, internet, name, number, unused};

/// A name of only these words is not searchable.
const TITLES: &str = "mr|mrs|ms|miss|mx|mister|master|mstr|dr|doctor|doktor|docteur|prof|professor|professeur|profesor|\
    sir|madam|madame|monsieur|senor|senora|rev|reverend|herr|frau|mme|mlle|sr|sra|srta|jr|esq|phd|engr|capt|captain|lt|\
    lieutenant|sgt|sergeant|cpl|corporal|col|colonel|brig|brigadier|cmdr|commander|adt|chd|inf|infant|hr|fr|and|or";
/// Parts of one name are at most this many columns apart.
const PART_DISTANCE_MAX: usize = 2;
/// The most name parts of one row that are joined. A row with more has more names than a caller screens anyway.
const PARTS_MAX: usize = 64;

/// What a side value is taken for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SideKind {
    /// One of the row's aliases, which is also among the values of its field.
    Alias,
    /// A name to which the row's birth date may not belong.
    Name,
    /// Perhaps the number of a document, a plate or a registration.
    Number,
    /// Perhaps a birth date.
    Date,
    /// Perhaps a nationality.
    Country,
    /// Text that a list keeps, but does not match.
    Note,
}

/// A value, with the column that it came from.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SideValue {
    pub kind: SideKind,
    pub value: String,
    /// The header; the position, as `#3`, if there is none.
    pub column: String,
}

impl SideKind {
    /// The field name under which a column report shows this kind, and by which a user can map a column to it.
    pub(crate) fn field(self) -> &'static str {
        match self {
            Self::Alias => fields::ALIASES.name,
            Self::Name => fields::RELATED_NAME.name,
            Self::Number => fields::POSSIBLE_NUMBER.name,
            Self::Date => fields::POSSIBLE_BIRTH_DATE.name,
            Self::Country => fields::POSSIBLE_NATIONALITY.name,
            Self::Note => "remarks",
        }
    }

    pub(crate) fn of_field(name: &str) -> Option<Self> {
        [Self::Name, Self::Number, Self::Date, Self::Country].into_iter().find(|kind| kind.field() == name)
    }
}

impl Survey {
    /// Sets each unused column to be screened as the kind of value that all its cells resemble.
    pub(crate) fn settle_sides(&mut self) {
        for column in self.columns.iter_mut().filter(|column| column.is_unused()) {
            column.side = match column.looks.suspicion() {
                Some(Suspicion::Name) => Some(SideKind::Name),
                Some(Suspicion::Number) => Some(SideKind::Number),
                Some(Suspicion::BirthDate) => Some(SideKind::Date),
                None => column.looks.has_passport_numbers().then_some(SideKind::Number),
            };
        }
    }
}

impl Row {
    /// Reads the side columns. A value that cannot be screened is a problem of the row.
    pub(crate) fn read_sides(&mut self, cells: &[String], survey: &Survey) {
        if survey.is_country.is_none() || survey.schema.purpose == Purpose::Storing {
            for (column, text) in survey.columns.iter().zip(cells) {
                if column.side == Some(SideKind::Note) && !cell::is_placeholder(cell::trim(text), Kind::Line) {
                    self.add_side(SideKind::Note, single_line(text), column);
                }
            }
            return;
        }
        let mut parts = Vec::new();
        for (at, (column, text)) in survey.columns.iter().zip(cells).enumerate() {
            let (text, field) = (cell::trim(text), column.field(&survey.schema));
            if let Some(field) = field.filter(|field| field.kind == Kind::Alias) {
                cell::values(text, field).into_iter().for_each(|it| self.add_side(SideKind::Alias, it, column));
            }
            let is_own_name = field.is_some_and(|field| field.kind == Kind::Name);
            let named = (column.side == Some(SideKind::Name)).then(|| internet::without_addresses(text));
            let text = named.as_deref().unwrap_or(text);
            let is_empty = cell::is_placeholder(text, Kind::Alias) || column.looks.is_flag(text);
            match column.side {
                _ if is_empty => continue,
                Some(_) if text.contains(char::REPLACEMENT_CHARACTER) || text.contains("??") => {
                    self.doubt(column, "has lost letters; export the file again as UTF-8 or xlsx, or give --encoding");
                }
                Some(SideKind::Name) => self.read_name(text, column),
                Some(SideKind::Number) if text.contains(' ') && unused::is_name(text) => self.read_name(text, column),
                Some(SideKind::Number) => self.read_number(text, column),
                Some(SideKind::Date) => self.read_date(text, column, survey),
                Some(SideKind::Country) if survey.is_country.is_some_and(|is_country| is_country(text)) => {
                    self.add_side(SideKind::Country, text.into(), column);
                }
                Some(SideKind::Country) if !column.looks.harmless && unused::is_name(text) => {
                    self.read_name(text, column);
                }
                _ => {}
            }
            let is_name = is_own_name || column.side == Some(SideKind::Name);
            let is_part = column.is_name_part || is_own_name && name::is_one_word(text);
            if is_name && is_part && is_searchable(text) && parts.len() < PARTS_MAX {
                parts.push(Part { at, text: single_line(text), is_own_name, column });
            }
        }
        self.join_parts(&parts, survey);
    }

    fn add_side(&mut self, kind: SideKind, value: String, column: &Column) {
        self.sides.push(SideValue { kind, value, column: column.label.clone() });
    }

    fn doubt(&mut self, column: &Column, reason: &str) {
        self.report(ProblemKind::Doubtful, &format!("column `{}`", column.label), reason);
    }

    fn read_name(&mut self, text: &str, column: &Column) {
        if let Some(reason) = cell::lost(text, Kind::Alias) {
            return self.doubt(column, reason);
        }
        if number::is_identifier(text) || column.looks.is_own_number(text) {
            self.read_number(text, column);
            if !harmless::letters(text).contains(' ') {
                return;
            }
        }
        let is_repeat = column.field.is_none() && !column.looks.is_for_others && self.has_name(text);
        if is_repeat || date::is_date(text) {
            return;
        }
        if unused::is_sentence(text) {
            self.doubt(
                column,
                "seems to name somebody in a sentence; give the name its own cell, or ignore the column",
            );
        }
        for value in cell::values(text, &fields::ALIASES) {
            let value = if column.looks.is_for_own_numbers { harmless::letters(&value) } else { value };
            let (listed, people) = (name::listed(&value), name::people(&value));
            for name in [value].into_iter().chain(listed).chain(people).filter(|name| is_searchable(name)) {
                self.add_side(SideKind::Name, name, column);
            }
        }
    }

    fn read_number(&mut self, text: &str, column: &Column) {
        if column.looks.is_own_number(text) {
            if column.looks.has_passport_numbers() && number::is_like_passport(text) {
                self.add_side(SideKind::Number, text.into(), column);
            }
        } else if number::is_identifier(text) && !number::is_scientific(text) && !text.contains('<') {
            for value in cell::values(text, &fields::NATIONAL_ID) {
                let parts = number::possible_parts(&value);
                [value.replace([',', ';'], " ")]
                    .into_iter()
                    .chain(parts)
                    .for_each(|it| self.add_side(SideKind::Number, it, column));
            }
        } else if column.looks.fits(Suspicion::Number, text) {
            self.doubt(column, &Suspicion::Number.reason());
        } else if column.looks.suspicion().is_none() && text.contains(char::is_numeric) {
            // The user mapped the column.
            self.add_side(SideKind::Number, single_line(text), column);
        }
    }

    fn read_date(&mut self, text: &str, column: &Column, survey: &Survey) {
        let is_date = column.looks.is_for_births() || date::is_date(text) || number::is_digits(text);
        // Other text with digits may list dates, or be a range.
        if is_date || text.contains(char::is_numeric) {
            for value in cell::values(text, &fields::BIRTH_DATE.many()) {
                let dates = column.dates.read(&value, Kind::BirthDate, &survey.options, true).unwrap_or_default();
                dates.into_iter().for_each(|date| self.add_side(SideKind::Date, date, column));
            }
        }
        if is_date {
            return;
        }
        if number::is_identifier(text) {
            self.read_number(text, column);
        } else if text.contains(' ') && unused::is_name(text) {
            self.read_name(text, column);
        }
    }

    /// Columns of single words may be the halves of one name, so they are also screened together.
    fn join_parts(&mut self, parts: &[Part<'_>], survey: &Survey) {
        let Some(whole) = survey.schema.position(Kind::Name) else { return };
        let own_name = self.values[whole].first().cloned().unwrap_or_default();
        for (index, one) in parts.iter().enumerate() {
            if one.column.is_maiden_name && !one.is_own_name && !own_name.is_empty() {
                let given = own_name.rsplit_once(' ').map_or(own_name.as_str(), |(given, _)| given);
                self.add_side(SideKind::Name, format!("{given} {}", one.text), one.column);
            }
            let is_near =
                |other: &&Part<'_>| other.is_own_name || one.is_own_name || other.at - one.at <= PART_DISTANCE_MAX;
            for other in parts[index + 1..].iter().filter(is_near) {
                let name = format!("{} {}", one.text, other.text);
                if !self.has_name(&name) {
                    self.add_side(SideKind::Name, name, if one.is_own_name { other.column } else { one.column });
                }
            }
        }
    }
}

/// A cell that may hold half of a name.
struct Part<'a> {
    at: usize,
    text: String,
    /// Whether it is read as the row's own name.
    is_own_name: bool,
    column: &'a Column,
}

fn single_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Whether a text has more than titles and initials.
fn is_searchable(text: &str) -> bool {
    let is_word = |word: &String| word.len() > 1 && word.contains(char::is_alphabetic) && !among(TITLES, word);
    words(&text.to_lowercase()).iter().any(is_word)
}
