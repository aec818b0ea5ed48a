//! Published CSV lists: a header, then any number of rows for each party, in any order.

use std::io::BufRead;

use table::{Flaw, Records};

use super::joined::Joined;
use super::list::Parties;
use super::party::Party;
use super::record::{Record, key};
use crate::import::source::Source;
use crate::import::{Fault, Format, ImportError, csv};

/// Rows that may precede the header.
const TITLE_ROWS_MAX: usize = 20;

/// How a list is laid out.
pub struct Layout {
    pub format: Format,
    /// The columns by which the header is recognised.
    pub signature: &'static [&'static str],
    /// Columns whose absence gives a warning.
    pub expected: &'static [&'static str],
    /// Whether a cut in the last cell would change an identifier, so that the file must end with a line break.
    pub last_cell_matters: bool,
    /// The party of a row, still empty.
    pub start: fn(&Record) -> Party,
    /// Adds a row to its party.
    pub read: fn(&mut Party, &Record),
}

/// The header of a file.
pub struct Header {
    delimiter: u8,
    row: u64,
    keys: Vec<String>,
}

impl Layout {
    /// Looks for this layout's header at the start of a file.
    pub fn header(&self, head: &[u8]) -> Option<Header> {
        b",;\t|".iter().find_map(|&delimiter| {
            let rows = Records::new(head, delimiter).ok()?.map_while(Result::ok).take(TITLE_ROWS_MAX + 1);
            rows.map(|row| Header {
                delimiter,
                row: row.number,
                keys: filled(&row).iter().map(|cell| key(cell)).collect(),
            })
            .find(|header| self.signature.iter().all(|column| header.keys.contains(&key(column))))
        })
    }
}

/// The cells of a row up to the last that is not empty.
fn filled(row: &table::Record) -> &[String] {
    &row.cells[..row.cells.iter().rposition(|cell| !cell.trim().is_empty()).map_or(0, |last| last + 1)]
}

pub fn is_blank(row: &table::Record) -> bool {
    row.flaw.is_none() && filled(row).is_empty()
}

/// Reads the whole file, since its last row may belong to its first party.
pub fn open(mut source: Source, layout: &Layout, warnings: &mut Vec<String>) -> Result<Parties, ImportError> {
    let mut joined = Joined::new(&source)?;
    let file = source.name;
    let io = |source| ImportError::Io { file: file.clone(), source };
    let Some(header) = layout.header(source.input.fill_buf().map_err(io)?) else {
        let reason = format!("has no header with the columns {}; check --format", layout.signature.join(", "));
        return Err(ImportError::NotThisFormat { file, reason });
    };
    for column in layout.expected.iter().filter(|column| !header.keys.contains(&key(column))) {
        warnings.push(format!("{file}: row {}: the column {column} is missing; use the file as published", header.row));
    }
    for row in Records::new(source.input, header.delimiter).map_err(io)? {
        let row = row.map_err(io)?;
        let repeats_header = || filled(&row).iter().map(|cell| key(cell)).eq(header.keys.iter().cloned());
        if row.number <= header.row || is_blank(&row) || repeats_header() {
            continue;
        }
        if let Some(reason) = cut_short(&row, &header, layout) {
            return Err(ImportError::Truncated { file, row: row.number, reason: reason.into() });
        }
        add(&mut joined, &row, &header, layout)?;
    }
    Ok(joined.parties())
}

fn cut_short(row: &table::Record, header: &Header, layout: &Layout) -> Option<&'static str> {
    match row.flaw {
        Some(Flaw::OpenQuote) => Some("a quote never closes"),
        _ if row.ended => None,
        _ if row.cells.len() < header.keys.len() => Some("the last row is incomplete"),
        _ => layout.last_cell_matters.then_some("the last row has no line break (add one if the row is complete)"),
    }
}

fn add(joined: &mut Joined, row: &table::Record, header: &Header, layout: &Layout) -> Result<(), ImportError> {
    let mut record = Record::default();
    header.keys.iter().zip(&row.cells).for_each(|(key, cell)| record.push(key, cell));
    let party = (layout.start)(&record);
    let reference = party.reference.clone();
    let (cells, columns) = (row.cells.len(), header.keys.len());
    if row.flaw == Some(Flaw::TooLong) {
        return joined.reject(row.number, Fault::row(csv::too_long()));
    }
    // The cells are shifted, so the reference cannot be trusted either.
    if cells < columns || filled(row).len() > columns {
        let reason = format!("has {cells} cells, the header has {columns}; correct the row or fetch the file again");
        return joined.reject(row.number, Fault::row(reason));
    }
    if reference.is_empty() {
        return joined.reject(row.number, Fault::new(layout.format.reference_column(), "is empty"));
    }
    if joined.get(&reference).is_none() {
        joined.insert(&reference, row.number, party)?;
    }
    if let Some(party) = joined.get(&reference) {
        (layout.read)(party, &record);
        if let Some(Flaw::Undecodable { cell }) = row.flaw {
            party.warn(format!("column {}: has bytes that are not text; save the file as UTF-8", cell + 1));
        }
    }
    Ok(())
}
