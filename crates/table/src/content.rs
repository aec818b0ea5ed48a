//! Infers from its values what a column holds, when its header does not say.

use crate::columns::Column;
use crate::grid::Grid;
use crate::header::{Vocabulary, among, words};
use crate::side::SideKind;
use crate::topic::Topic;
use crate::{Kind, Purpose, Record, Schema, cell, date, harmless, name, number, unused, wording};

/// Says whether a text is the name or code of a country.
pub type IsCountry = fn(&str) -> bool;

/// Words in the header of a part of a name.
const PARTS: &str = "first|last|given|middle|family|surname|forename|maiden";
/// Words in the header of a column of codes. `Abbreviation` is not among them, since lists give abbreviations as aliases.
const CODES: &str = "code|codes|kode|kod|kodu|codigo|codice|код|代码|代碼|コード";
const CODE_CHARS_MAX: usize = 6;
/// Only this many leading columns are searched for the row's name.
pub(crate) const SEARCHED_COLUMNS_MAX: usize = 256;

/// What the first values of a column look like.
#[derive(Default)]
pub(crate) struct Profile {
    values: usize,
    distinct: usize,
    names: usize,
    single_words: usize,
    countries: usize,
    codes: usize,
    /// Dates and numbers.
    figures: usize,
}

impl Profile {
    pub(crate) fn of(rows: &[Record], at: usize, is_country: IsCountry) -> Self {
        let cells = rows.iter().filter_map(|row| row.cells.get(at)).map(|text| cell::trim(text));
        let mut values = Vec::from_iter(cells.filter(|text| !cell::is_placeholder(text, Kind::Document)));
        let count = |fits: &dyn Fn(&str) -> bool| values.iter().filter(|text| fits(text)).count();
        let profile = Self {
            values: values.len(),
            distinct: 0,
            names: count(&is_any_name),
            single_words: count(&name::is_one_word),
            countries: count(&is_country),
            codes: count(&is_code),
            figures: count(&is_figure),
        };
        values.sort_unstable();
        values.dedup();
        Self { distinct: values.len(), ..profile }
    }

    fn is_mostly(&self, count: usize) -> bool {
        self.values > 0 && 2 * count >= self.values
    }

    fn holds_countries(&self) -> bool {
        self.values > 0 && 5 * self.countries >= 4 * self.values
    }

    fn holds_codes(&self) -> bool {
        self.values > 0 && self.figures == 0 && 10 * self.codes >= 9 * self.values
    }

    pub(crate) fn holds_names(&self) -> bool {
        self.is_mostly(self.names) && !self.holds_countries()
    }

    pub(crate) fn holds_single_words(&self) -> bool {
        self.holds_names() && self.is_mostly(self.single_words)
    }

    pub(crate) fn holds_figures(&self) -> bool {
        self.is_mostly(self.figures)
    }
}

/// Whether a text is a date, a quantity or an identifier.
pub(crate) fn is_figure(text: &str) -> bool {
    let is_quantity = text.contains(char::is_numeric) && !text.contains(char::is_alphabetic);
    is_quantity || date::is_date(text) || number::is_identifier(text)
}

/// Whether a text is like a stock ticker: `AALI`, `BRK.B`. So is a short family name in capitals.
fn is_code(text: &str) -> bool {
    text.len() <= CODE_CHARS_MAX
        && text.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || ".-".contains(c))
}

/// Whether a text could name a person or a firm. A firm's name may have some digits and signs: `3M`, `Yum! Brands`.
fn is_any_name(text: &str) -> bool {
    let is_sign = |c: char| c.is_ascii_digit() || "!+*".contains(c);
    let is_plain = || text.contains(' ') && !is_figure(text) && unused::is_name(&text.replace(is_sign, ""));
    !harmless::is_flag(text) && (unused::is_name(text) || is_plain())
}

/// Finds the column of names if no header did, and prepares the unused columns to be screened.
pub(crate) fn read(columns: &mut [Column], grid: &Grid, vocabulary: &Vocabulary) {
    let Some(is_country) = vocabulary.is_country else { return };
    let schema = &vocabulary.schema;
    let header = |at: usize| grid.header.cells.get(at).map_or("", String::as_str);
    let searched = 0..columns.len().min(SEARCHED_COLUMNS_MAX);
    let profiles = Vec::from_iter(searched.clone().map(|at| Profile::of(&grid.sample, at, is_country)));
    let topics = Vec::from_iter(searched.clone().map(|at| Topic::of(header(at))));
    for column in columns.iter_mut() {
        if let Some(kind) = column.field(schema).and_then(|field| SideKind::of_field(field.name)) {
            (column.field, column.side) = (None, Some(kind));
        }
    }
    widen_given_name(columns, &profiles, schema);
    let free = Vec::from_iter(searched.filter(|at| columns[*at].is_unused()));
    // A machine readable zone contains a name, which a name guessed from another column would replace.
    let names_somebody = |kind: Kind| kind.is_name() && kind != Kind::Alias || kind == Kind::Zone;
    let lacks_name = !columns.iter().filter_map(|it| it.field(schema)).any(|field| names_somebody(field.kind));
    let holds_names = |at: &usize| {
        let profile = &profiles[*at];
        let has_words = profile.values > 0 && !profile.holds_figures() && !profile.holds_countries();
        if topics[*at].is_party() { has_words } else { topics[*at] != Topic::Thing && profile.holds_names() }
    };
    let mut name_candidates = Vec::from_iter(free.iter().copied().filter(holds_names));
    name_candidates.sort_by_key(|at| {
        let profile = &profiles[*at];
        let (topic, is_harmless) = (topics[*at], columns[*at].looks.harmless);
        (
            !topic.is_party(),
            is_harmless && !topic.is_party(),
            profile.is_mostly(profile.codes),
            topic,
            is_harmless,
            !profile.is_mostly(profile.distinct),
            *at,
        )
    });
    let is_plausible = |at: &usize| match schema.purpose {
        Purpose::Screening => topics[*at].is_party() || grid.score == 0 && !columns[*at].looks.harmless,
        // A wrong choice would be stored, so there must be no other plausible column.
        Purpose::Storing => match name_candidates[1..] {
            [] => topics[*at].is_party() || grid.score == 0,
            [next, ..] => topics[*at].is_party() && !topics[next].is_party(),
        },
    };
    let name_column = name_candidates.first().copied().filter(|at| lacks_name && is_plausible(at));
    if let Some(at) = name_column {
        columns[at].field = schema.position(Kind::Name);
        // If several columns hold names, the row's birth date may belong to another of them, so this name is also
        // screened without the date, as a side value.
        columns[at].side =
            (schema.purpose == Purpose::Screening && name_candidates.len() > 1).then_some(SideKind::Name);
    }
    if schema.purpose == Purpose::Storing {
        return;
    }
    // If no header says which column holds the names, even one called `From` or `Group` may hold them.
    let is_unannounced = lacks_name && name_column.is_none_or(|at| !topics[at].is_party());
    for (at, (column, profile)) in columns.iter_mut().zip(&profiles).enumerate() {
        let kind = wording::read(header(at)).map(|it| it.kind);
        let is_part = kind.is_some_and(Kind::is_name_part) || words(header(at)).iter().any(|it| among(PARTS, it));
        column.is_name_part = is_part || !topics[at].is_party() && profile.is_mostly(profile.single_words);
        column.is_maiden_name = words(header(at)).iter().any(|word| among("maiden|nee|geburtsname", word));
        // Short capitals count as codes only under a header that says so. Otherwise they may be family names.
        let is_for_codes = words(header(at)).iter().any(|word| among(CODES, word)) && !unused::may_identify(header(at));
        match topics[at] {
            _ if !column.is_unused() => {}
            Topic::Subject | Topic::Party if !profile.holds_figures() && !profile.holds_countries() => {
                column.looks.expect_names()
            }
            Topic::Thing => column.looks.harmless = true,
            _ if profile.holds_countries() && (kind == Some(Kind::Country) || !column.looks.harmless) => {
                column.side = Some(SideKind::Country);
            }
            _ if is_for_codes && profile.holds_codes() && (!lacks_name || name_column.is_some()) => {
                column.looks.harmless = true
            }
            _ => column.looks.harmless &= !(is_unannounced && name_candidates.contains(&at)),
        }
    }
}

/// Reads a column of given names as whole names if its values have several words and no column holds family names.
/// Headers such as `Имя` and `Nombres` can mean either.
fn widen_given_name(columns: &mut [Column], profiles: &[Profile], schema: &Schema) {
    let has = |kind| columns.iter().any(|column| column.field(schema).is_some_and(|field| field.kind == kind));
    if has(Kind::Name) || has(Kind::FamilyName) {
        return;
    }
    for (column, profile) in columns.iter_mut().zip(profiles) {
        let is_given = column.field(schema).is_some_and(|field| field.kind == Kind::GivenName);
        if is_given && profile.values > 0 && 10 * profile.single_words <= profile.values {
            column.field = schema.position(Kind::Name);
        }
    }
}
