//! Locates the table in a file: its sheet or delimiter, and its header row.

use std::io::{self, Read};

use crate::error::{listed, shown};
use crate::header::{Vocabulary, filled};
use crate::limits::{HEADER_ROWS_MAX, ROW_BYTES_MAX};
use crate::workbook::Workbook;
use crate::{Encoding, Error, Flaw, Input, Options, Record, Records};

const DELIMITERS: [(u8, &str); 4] = [(b',', "comma"), (b';', "semicolon"), (b'\t', "tab"), (b'|', "pipe")];

/// A table whose header has been found. A sheet has been converted to delimited text.
pub(crate) struct Grid {
    input: Input,
    delimiter: u8,
    encoding: Option<Encoding>,
    pub(crate) sheet: Option<String>,
    /// Sheets that hold something and are not read.
    pub(crate) other_sheets: Vec<String>,
    pub(crate) above: Vec<Record>,
    pub(crate) header: Record,
    /// The first rows below the header.
    pub(crate) sample: Vec<Record>,
    score: usize,
}

impl Grid {
    pub(crate) fn locate(input: &Input, vocabulary: &Vocabulary, options: &Options) -> Result<Self, Error> {
        if input.is_zip()? {
            return Self::in_workbook(Workbook::open(input)?, vocabulary, options);
        }
        let attempt = |delimiter| Self::in_text(input, delimiter, options.encoding, vocabulary, options.header_row);
        let rank = |grid: &Result<Self, Error>| grid.as_ref().ok().map(|grid| (grid.score, grid.header.cells.len()));
        let mut best = attempt(DELIMITERS[0].0);
        for (delimiter, _) in &DELIMITERS[1..] {
            let other = attempt(*delimiter);
            if rank(&other) > rank(&best) {
                best = other;
            }
        }
        match (best, input.other_format()?) {
            (Err(_), Some(format)) => Err(Error::NotATable(format)),
            (best, _) => best,
        }
    }

    fn in_workbook(mut workbook: Workbook, vocabulary: &Vocabulary, options: &Options) -> Result<Self, Error> {
        let mut names = workbook.sheets();
        if let Some(asked) = &options.sheet {
            let named = names.iter().find(|name| name.trim().to_lowercase() == asked.trim().to_lowercase());
            let chosen = named.or_else(|| names.get(asked.parse::<usize>().ok()?.checked_sub(1)?));
            let missing = || Error::NoSuchSheet { asked: shown(asked), sheets: listed(&names) };
            names = vec![chosen.ok_or_else(missing)?.clone()];
        }
        let (mut best, mut tables, mut other_sheets) = (Err(Error::Empty), Vec::new(), Vec::new());
        for name in names {
            match Self::in_text(&workbook.as_csv(&name)?, b',', Some(Encoding::UTF_8), vocabulary, options.header_row) {
                Ok(grid) if grid.sample.is_empty() && best.is_ok() => other_sheets.push(name),
                Ok(grid) => {
                    tables.extend((!grid.sample.is_empty()).then(|| name.clone()));
                    let replaced = std::mem::replace(&mut best, Ok(Self { sheet: Some(shown(&name)), ..grid }));
                    other_sheets.extend(replaced.ok().and_then(|grid| grid.sheet));
                }
                Err(Error::Empty) => {}
                Err(error @ Error::NoHeader(_)) => {
                    other_sheets.push(name);
                    best = best.or(Err(error));
                }
                Err(error) => return Err(error),
            }
        }
        if tables.len() > 1 {
            return Err(Error::SeveralSheets(listed(tables)));
        }
        Ok(Self { other_sheets, ..best? })
    }

    fn in_text(
        input: &Input,
        delimiter: u8,
        encoding: Option<Encoding>,
        vocabulary: &Vocabulary,
        header_row: Option<u64>,
    ) -> Result<Self, Error> {
        let head = input.rewound().take(3 * ROW_BYTES_MAX as u64);
        let is_wanted = |row: &Record| !is_blank(row) && row.number >= header_row.unwrap_or(0);
        let rows =
            Records::with_encoding(head, delimiter, encoding)?.filter(|row| row.as_ref().map_or(true, is_wanted));
        let mut rows: Vec<Record> = rows.take(HEADER_ROWS_MAX).collect::<io::Result<_>>()?;
        let width = rows.first().ok_or(Error::Empty)?.cells.len();
        if header_row == Some(0) {
            rows.insert(0, Record { cells: vec![String::new(); width], ..Record::default() });
        }
        let broken = rows.iter().position(|row| matches!(row.flaw, Some(Flaw::TooLong | Flaw::OpenQuote)));
        let searched = broken.unwrap_or(rows.len()).min(if header_row.is_some() { 1 } else { HEADER_ROWS_MAX });
        let Some((at, score)) = vocabulary.find(&rows[..searched]) else {
            let keys = vocabulary.schema.fields.iter().filter(|it| it.kind.identifies() && !it.kind.is_name_part());
            return Err(match rows[0].flaw {
                Some(Flaw::TooLong) => Error::HeaderTooLong { row: rows[0].number },
                Some(Flaw::OpenQuote) => Error::QuoteInHeader { row: rows[0].number },
                _ => Error::NoHeader(listed(keys.map(|field| field.name))),
            });
        };
        let (sample, header, input) = (rows.split_off(at + 1), rows.remove(at), input.rewound());
        Ok(Self {
            input,
            delimiter,
            encoding,
            sheet: None,
            other_sheets: Vec::new(),
            above: rows,
            header,
            sample,
            score,
        })
    }

    /// A reader positioned below the header.
    pub(crate) fn body(&self) -> io::Result<Records<Input>> {
        let mut records = Records::with_encoding(self.input.rewound(), self.delimiter, self.encoding)?;
        while records.number() < self.header.number && records.read()?.is_some() {}
        Ok(records)
    }

    /// Whether a row below the header holds no data: it is empty, or repeats the header as in files that were joined.
    pub(crate) fn skips(&self, row: &Record) -> bool {
        let same = |(a, b): (&String, &String)| crate::cell::trim(a).eq_ignore_ascii_case(crate::cell::trim(b));
        let header = &self.header.cells;
        is_blank(row)
            || (row.flaw.is_none() && row.cells.len() == header.len() && row.cells.iter().zip(header).all(same))
    }

    /// Whether a cell looks like rows between two stray quotes: it spans lines and has the delimiters of a whole row.
    pub(crate) fn holds_rows(&self, cell: &str) -> bool {
        if self.sheet.is_some() || !cell.contains(['\n', '\r']) {
            return false;
        }
        let (delimiter, header) = (char::from(self.delimiter), &self.header.cells);
        if header.len() == 1 {
            return !cell.contains('<')
                && cell.split(['\n', '\r']).filter(|line| line.trim().contains(' ')).count() > 1;
        }
        // Prose has a blank after its commas; rows have one only if the header does.
        let spaced = header[1].starts_with(' ');
        let pieces = cell.split(delimiter).skip(1);
        let tight = pieces.clone().filter(|piece| spaced || !piece.starts_with(' ')).count();
        pieces.count() >= header.len() - 1 && 2 * tight >= header.len()
    }

    /// The rows that the cell at a position swallowed. They share the number of their host.
    pub(crate) fn swallowed(&self, host: &Record, at: usize) -> Vec<Record> {
        let lines = host.cells[at].split(['\n', '\r']).skip(1);
        let split = |line: &str| line.split(char::from(self.delimiter)).map(str::to_string).collect();
        let mut rows: Vec<Record> = lines.map(|line| Record { cells: split(line), ..*host }).collect();
        if let Some(last) = rows.last_mut() {
            last.cells.extend_from_slice(&host.cells[at + 1..]);
        }
        rows.retain(|row| filled(row) > 0);
        rows
    }

    /// The name of the delimiter; none for a workbook.
    pub(crate) fn delimiter(&self) -> Option<&'static str> {
        DELIMITERS.iter().find(|(byte, _)| *byte == self.delimiter && self.sheet.is_none()).map(|(_, name)| *name)
    }
}

/// Whether a row is empty, or the fence of a code block that the table was copied from.
fn is_blank(row: &Record) -> bool {
    let is_fence =
        matches!(row.cells.as_slice(), [only] if matches!(only.trim(), "```" | "```csv" | "```tsv" | "```text"));
    row.flaw.is_none() && (is_fence || row.cells.iter().all(|cell| crate::cell::trim(cell).is_empty()))
}
