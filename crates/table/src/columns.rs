//! Decides which field each column holds.

use std::borrow::Cow;

use crate::error::{listed, shown};
use crate::grid::Grid;
use crate::header::{self, Certainty, Vocabulary, among, filled, selects};
use crate::{Error, Field, Kind, Options, Purpose, Record, Schema, birth, cell, date, number, sheets, unused, wording};

/// Values of a column that says which kind of document the next column numbers.
const DOCUMENT_KINDS: &str = "passport|p|pp|visa|v|id|i|id-card|identity-card|national-id|residence-permit|other|\
                              driver-licence|driving-licence|enhanced-licence|tribal-card|trusted-traveller|seafarer-id|\
                              passport-number|seaman's-book|seamans-book";

const TRAVELLER_ROLES: &str = "passenger|pax|traveller|traveler|supernumerary";

/// Where the text of a column's value is.
#[derive(Default, Clone, Copy)]
pub(crate) enum Source {
    #[default]
    Cell,
    /// In the column's own cell, which also holds the place of birth.
    BesidePlace,
    /// In the cells of day, month and year.
    Parts([usize; 3]),
    /// Nowhere: the cell is a part of a date that another column reads as `Parts`.
    Elsewhere,
}

/// A column of the file, with what the first pass learns about it.
#[derive(Default)]
pub(crate) struct Column {
    /// The header for messages; the position, as `#3`, if there is none.
    pub(crate) label: String,
    /// The position of its field in the schema.
    pub(crate) field: Option<usize>,
    pub(crate) ignored: bool,
    /// Set if the column yields side values: values that are screened or kept without belonging to a field.
    pub(crate) side: Option<crate::SideKind>,
    /// Whether it may hold half of a name.
    pub(crate) is_name_part: bool,
    pub(crate) is_maiden_name: bool,
    pub(crate) source: Source,
    /// Its first value, as messages show it.
    pub(crate) sample: String,
    /// The number of rows in which this column is not empty.
    pub(crate) filled: u64,
    pub(crate) dates: date::Evidence,
    pub(crate) looks: unused::Looks,
}

impl Column {
    pub(crate) fn new(at: usize, header: &str, options: &Options, epoch: date::Epoch) -> Self {
        let label = if cell::trim(header).is_empty() { format!("#{}", at + 1) } else { shown(header) };
        let ignored = options.ignored.iter().any(|selector| selects(selector, at, header));
        Self { label, ignored, looks: unused::Looks::new(header), dates: date::Evidence::new(epoch), ..Self::default() }
    }

    /// The text of the value, given the column's own cell and the whole row.
    pub(crate) fn text<'a>(&self, own_cell: &'a str, cells: &[String]) -> Cow<'a, str> {
        match self.source {
            Source::BesidePlace if cell::lost(cell::trim(own_cell), Kind::BirthDate).is_none() => {
                birth::without_place(own_cell).into()
            }
            Source::Cell | Source::BesidePlace => own_cell.into(),
            Source::Parts(parts) => birth::join(parts.map(|at| cells.get(at).map_or("", String::as_str))).into(),
            Source::Elsewhere => "".into(),
        }
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.field.is_none() && self.side.is_none() && !self.ignored
    }

    /// The name of the field that it is read as.
    pub(crate) fn reading(&self, schema: &Schema) -> Option<&'static str> {
        self.field(schema).map(|field| field.name).or(self.side.map(crate::SideKind::field))
    }

    pub(crate) fn field(&self, schema: &Schema) -> Option<&'static Field> {
        self.field.map(|at| &schema.fields[at])
    }
}

/// The columns of a header. The first table of a file must have every column that the options name.
pub(crate) fn map(
    grid: &Grid,
    vocabulary: &Vocabulary,
    options: &Options,
    is_first: bool,
) -> Result<Vec<Column>, Error> {
    let (schema, mut headers) = (&vocabulary.schema, grid.header.cells.clone());
    if grid.sheet.is_some() {
        headers.resize(grid.sample.iter().map(|row| row.cells.len()).fold(headers.len(), usize::max), String::new());
    }
    let column = |(at, header): (usize, &String)| Column::new(at, header, options, grid.epoch);
    let mut columns: Vec<Column> = headers.iter().enumerate().map(column).collect();
    let ignored = options.ignored.iter().filter(|selector| !selector.starts_with('#'));
    for selector in vocabulary.mapped.iter().map(|(selector, _)| selector).chain(ignored).filter(|_| is_first) {
        if !headers.iter().enumerate().any(|(at, header)| selects(selector, at, header)) {
            let headers = listed(columns.iter().map(|column| &column.label));
            return Err(Error::NoSuchColumn { asked: shown(selector), headers });
        }
    }
    let claim = |at: usize| claim(grid, vocabulary, at, &headers[at]).map(|(certainty, field)| (certainty, at, field));
    let parts =
        birth::columns(&headers).filter(|parts| parts.iter().all(|at| !vocabulary.is_mapped(*at, &headers[*at])));
    let parts = parts.zip(schema.position(Kind::BirthDate));
    let is_free = |at: &usize| !columns[*at].ignored && parts.is_none_or(|(parts, _)| !parts.contains(at));
    let mut claims: Vec<_> = (0..headers.len()).filter(is_free).filter_map(claim).collect();
    claims.extend(parts.map(|([day, ..], field)| (Certainty::Synonym, day, field)));
    keep_one_party(&mut claims, &headers, schema);
    claims.sort_unstable();
    let mut claimed_by: Vec<Option<(Certainty, usize)>> = vec![None; schema.fields.len()];
    for (certainty, at, field) in claims {
        let Field { name, kind, many, .. } = schema.fields[field];
        let has_name_parts =
            schema.fields.iter().zip(&claimed_by).any(|(it, by)| it.kind.is_name_part() && by.is_some());
        let is_repeat = |first: usize| kind.is_name_part() && header::key(&headers[first]) == header::key(&headers[at]);
        match claimed_by[field] {
            _ if certainty == Certainty::Vague && kind == Kind::Name && has_name_parts => continue,
            None => claimed_by[field] = Some((certainty, at)),
            Some(_) if certainty == Certainty::Vague => continue,
            Some(_) if certainty == Certainty::Worded && (!many || kind.is_name_part()) => continue,
            Some((_, first)) if many && (certainty == Certainty::Mapped || !is_repeat(first)) => {}
            Some((earlier_certainty, _)) if earlier_certainty < certainty => continue,
            Some((_, first)) => return Err(Error::Twice { field: name, first: first + 1, second: at + 1 }),
        }
        columns[at].field = Some(field);
        if kind == Kind::BirthDate && birth::has_place(&headers[at]) {
            columns[at].source = Source::BesidePlace;
        }
    }
    if let Some((parts, field)) = parts.filter(|([day, ..], _)| columns[*day].field.is_some()) {
        // The leftmost of the three columns reads the date, since a row of a sheet ends at its last value.
        for at in parts {
            let is_first = parts.iter().all(|other| at <= *other);
            columns[at].source = if is_first { Source::Parts(parts) } else { Source::Elsewhere };
            columns[at].field = Some(field);
        }
    }
    crate::content::read(&mut columns, grid, vocabulary);
    check_above(grid, &columns, schema)?;
    Ok(columns)
}

/// Drops the claims of a second party, such as the beneficiary beside the customer. Joining their names, or giving one
/// the birth date of the other, could clear either. `content::read` later classifies the dropped columns by their
/// values.
fn keep_one_party(claims: &mut Vec<(Certainty, usize, usize)>, headers: &[String], schema: &Schema) {
    let party = |certainty: Certainty, at: usize| {
        wording::read(&headers[at]).filter(|_| certainty == Certainty::Worded).and_then(|it| it.party)
    };
    let is_name = |field: usize| schema.fields[field].kind.is_name();
    // The main party is that of a name column whose header names no party, or else that of the leftmost name column.
    let names = claims.iter().filter(|it| is_name(it.2)).map(|it| party(it.0, it.1));
    let main = names.min_by_key(Option::is_some).flatten();
    claims.retain(|&(certainty, at, field)| {
        party(certainty, at).is_none_or(|it| main.map_or(it.is_subject && !is_name(field), |main| main == it))
    });
}

/// The field that a column may hold, and how certain that is. Values count too: under the headers `Document,Number`,
/// they show whether the first column holds the kind of document and the second its number.
fn claim(grid: &Grid, vocabulary: &Vocabulary, at: usize, header: &str) -> Option<(Certainty, usize)> {
    let schema = &vocabulary.schema;
    let holds_kinds = |at: usize| {
        let mut values = grid.sample.iter().filter_map(|row| row.cells.get(at));
        values.clone().any(|value| among(DOCUMENT_KINDS, &cell::keyword(value)))
            && !values.any(|value| value.contains(char::is_numeric))
    };
    match vocabulary.field(at, header) {
        found @ Some((Certainty::Mapped, _)) => found,
        Some((_, field))
            if schema.fields[field].kind == Kind::Document && grid.is_beside_numbers(at) && holds_kinds(at) =>
        {
            Some((Certainty::Vague, schema.position(Kind::DocumentKind)?))
        }
        None if at > 0 && is_bare_number(header) && holds_kinds(at - 1) => {
            Some((Certainty::Synonym, schema.position(Kind::Document)?))
        }
        // An `ID number` column may be only the file's own row key. It is still read as a document number, because at
        // worst that turns a hit on a firm into a possible match.
        None if schema.purpose == Purpose::Screening && is_id_number(header) => {
            let mut values = grid.sample.iter().filter_map(|row| row.cells.get(at));
            let field = schema.position(Kind::Document).filter(|_| values.any(|value| number::is_identifier(value)));
            field.map(|field| (if schema.fields[field].many { Certainty::Synonym } else { Certainty::Vague }, field))
        }
        found => found,
    }
}

fn is_id_number(header: &str) -> bool {
    among("idno|identityno|identificationno", &header::key(crate::phrase::unnumbered(header)))
}

fn is_bare_number(header: &str) -> bool {
    among("no|idno|nummer", &header::key(header))
}

impl Grid {
    /// Whether the header of the next column ends in "number".
    fn is_beside_numbers(&self, at: usize) -> bool {
        self.header.cells.get(at + 1).is_some_and(|next| is_bare_number(next) || header::key(next).ends_with("no"))
    }
}

/// Refuses a table in which data would be lost in the header or above it, as when a sheet was sorted with its header.
fn check_above(grid: &Grid, columns: &[Column], schema: &Schema) -> Result<(), Error> {
    let header = grid.header.number;
    if grid.header.cells.iter().any(|cell| grid.holds_rows(cell)) {
        return Err(Error::QuoteInHeader { row: header });
    }
    let fits = |(column, cell): (&Column, &String)| match column.field(schema) {
        Some(field) if field.kind.is_date() => date::is_date(cell),
        Some(field) => field.kind.is_number() && number::is_identifier(cell),
        None => false,
    };
    let width = filled(&grid.header);
    // A numbered row with names under the name columns, or `Passenger` beside a name.
    let is_person = |row: &Record| {
        let cells =
            Vec::from_iter(row.cells.iter().map(|text| cell::trim(text)).enumerate().filter(|it| !it.1.is_empty()));
        let Some(((_, first), rest)) = cells.split_first() else { return false };
        let is_named = |at: usize| columns.get(at).and_then(|it| it.field(schema)).is_some_and(|it| it.kind.is_name());
        let is_role = matches!(&header::words(first)[..], [word] if among(TRAVELLER_ROLES, word));
        let is_name = |&(at, text): &(usize, &str)| {
            let is_whole = text.contains(' ') && is_role;
            (is_whole || number::is_digits(first) && is_named(at))
                && unused::is_name(text)
                && !sheets::has_label_word(text)
        };
        !rest.is_empty() && rest.iter().all(is_name)
    };
    let is_data = |row: &&Record| {
        let is_adjacent = row.number + 1 == header;
        let is_label = row.cells.iter().any(|cell| cell.trim_end().ends_with(':') || cell.starts_with("sep="));
        let is_typed = columns.iter().zip(&row.cells).any(fits);
        let is_like_below = is_adjacent && filled(row) == width && (width > 1 || grid.above.len() > 1);
        is_person(row)
            || !is_label
                && (is_like_below && width < 4 || is_typed && 2 * filled(row) > width && (is_adjacent || width > 3))
    };
    grid.above.iter().find(is_data).map_or(Ok(()), |row| Err(Error::DataAboveHeader { row: row.number, header }))
}
