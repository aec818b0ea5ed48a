//! Locates the table in a text or a sheet: its delimiter and its header.

use std::io::{self, Read};

use crate::date::Epoch;
use crate::error::{listed, shown};
use crate::first_row::{self, FirstRow};
use crate::header::{Vocabulary, filled};
use crate::limits::{HEADER_ROWS_MAX, ROW_BYTES_MAX};
use crate::workbook::Sheet;
use crate::{Encoding, Error, Flaw, Input, Options, Purpose, Record, Records, layout};

const DELIMITERS: [(u8, &str); 4] = [(b',', "comma"), (b';', "semicolon"), (b'\t', "tab"), (b'|', "pipe")];
/// The number of rows that are sampled to infer the column contents of a later table in the same sheet or text.
const SAMPLE_ROWS: usize = 8;

/// A table whose header has been found. A sheet has been converted to delimited text.
pub(crate) struct Grid {
    input: Input,
    delimiter: u8,
    encoding: Option<Encoding>,
    pub(crate) sheet: Option<String>,
    pub(crate) epoch: Epoch,
    pub(crate) above: Vec<Record>,
    /// The header. If it spans two rows, they are joined and it has the lower row's number.
    pub(crate) header: Record,
    /// The rows of the header as they are in the file.
    written: Vec<Record>,
    /// The first rows below the header.
    pub(crate) sample: Vec<Record>,
    /// The number of fields that the header names.
    pub(crate) score: usize,
    /// Whether the header may be a row of data.
    pub(crate) is_header_doubtful: bool,
}

/// How the header is looked for.
#[derive(Clone, Copy)]
pub(crate) struct Search<'a> {
    pub(crate) vocabulary: &'a Vocabulary,
    pub(crate) header_row: Option<u64>,
    /// Whether a table without a recognised header may be accepted because its values look like names.
    pub(crate) may_guess: bool,
}

impl Grid {
    pub(crate) fn locate(input: &Input, vocabulary: &Vocabulary, options: &Options) -> Result<Self, Error> {
        let other_format = input.other_format()?;
        let search = Search { vocabulary, header_row: options.header_row, may_guess: other_format.is_none() };
        let attempt = |delimiter| Self::in_text(input, delimiter, options.encoding, search);
        let rank = |grid: &Result<Self, Error>| {
            let grid = grid.as_ref().ok()?;
            // Without a recognised header, prefer any delimiter to the comma, which also occurs inside names.
            Some((grid.score, grid.score == 0 && grid.delimiter != b',', grid.header.cells.len()))
        };
        let mut best = attempt(DELIMITERS[0].0);
        for (delimiter, _) in &DELIMITERS[1..] {
            let other = attempt(*delimiter);
            if rank(&other) > rank(&best) {
                best = other;
            }
        }
        match (best, other_format) {
            (Err(_), Some(format)) => Err(Error::NotATable(format)),
            (best, _) => best,
        }
    }

    pub(crate) fn in_sheet(sheet: &Sheet, search: Search<'_>) -> Result<Self, Error> {
        let grid = Self::in_text(&sheet.csv, b',', Some(Encoding::UTF_8), search)?;
        Ok(Self { sheet: Some(shown(&sheet.name)), epoch: sheet.epoch, ..grid })
    }

    /// The table that begins with a later header in the same sheet or text.
    pub(crate) fn below(&self, header: Record, vocabulary: &Vocabulary) -> io::Result<Self> {
        let (input, sheet) = (self.input.rewound(), self.sheet.clone());
        let mut grid =
            Self { input, sheet, above: Vec::new(), header, written: Vec::new(), sample: Vec::new(), ..*self };
        grid.is_header_doubtful = false;
        let rows = grid.body()?.filter(|row| row.as_ref().map_or(true, |row| !is_blank(row)));
        grid.sample = rows.take(SAMPLE_ROWS).collect::<io::Result<_>>()?;
        Ok(grid.with_whole_header(vocabulary))
    }

    /// Joins a header that spans two rows, and splits a header cell that labels two columns.
    fn with_whole_header(mut self, vocabulary: &Vocabulary) -> Self {
        self.written = vec![self.header.clone()];
        if self.header.number == 0 {
            return self;
        }
        if self.sample.first().is_some_and(|row| layout::is_lower_row(&self.header, row, vocabulary)) {
            self.written.push(self.sample.remove(0));
            self.header = layout::join(&self.written[0], &self.written[1], true, vocabulary);
        } else if let Some(upper) = self.above.last().filter(|row| layout::is_upper_row(row, &self.header)) {
            self.header = layout::join(upper, &self.header, false, vocabulary);
            if self.header != self.written[0] {
                self.written.extend(self.above.pop());
            }
        }
        layout::spread(&mut self.header, &self.sample, vocabulary);
        self
    }

    fn in_text(input: &Input, delimiter: u8, encoding: Option<Encoding>, search: Search<'_>) -> Result<Self, Error> {
        let Search { vocabulary, header_row, .. } = search;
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
        let mut found = vocabulary.find(&rows[..searched]);
        let whole = &rows[..broken.unwrap_or(rows.len())];
        let (start, width) = first_row::start(whole);
        let start = found.map_or(if header_row.is_some() { 0 } else { start }, |(at, _)| at);
        let judged = search.judge(&whole[start..], found.is_some()).filter(|_| delimiter == b',' || width > 1);
        if judged == Some(FirstRow::Data) {
            rows.insert(0, Record { cells: vec![String::new(); width], ..Record::default() });
            found = Some((0, 0));
        }
        let Some((at, score)) = found.or(judged.map(|_| (start, 0))) else {
            let keys = vocabulary.schema.fields.iter().filter(|it| it.kind.identifies() && !it.kind.is_name_part());
            return Err(match rows[0].flaw {
                Some(Flaw::TooLong) => Error::HeaderTooLong { row: rows[0].number },
                Some(Flaw::OpenQuote) => Error::QuoteInHeader { row: rows[0].number },
                _ => Error::NoHeader(listed(keys.map(|field| field.name))),
            });
        };
        let (sample, header, input) = (rows.split_off(at + 1), rows.remove(at), input.rewound());
        let (sheet, epoch, written) = (None, Epoch::default(), Vec::new());
        let (above, is_header_doubtful) = (rows, judged == Some(FirstRow::Doubtful));
        let grid = Self {
            input,
            delimiter,
            encoding,
            sheet,
            epoch,
            above,
            header,
            written,
            sample,
            score,
            is_header_doubtful,
        };
        Ok(grid.with_whole_header(vocabulary))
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
        let repeats = |it: &Record| row.cells.len() == it.cells.len() && row.cells.iter().zip(&it.cells).all(same);
        is_blank(row) || (row.flaw.is_none() && self.written.iter().any(repeats))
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

    /// The rows that stray quotes have merged into the cell of `host` at a position. They get the row number of `host`.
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

impl Search<'_> {
    /// Judges from the values whether the first of these rows is a header. `None` if its recognised headers already
    /// settle that, or if guessing is not allowed or finds no names.
    fn judge(&self, rows: &[Record], is_recognised: bool) -> Option<FirstRow> {
        let is_country = self.vocabulary.is_country.filter(|_| self.may_guess)?;
        let is_storing = self.vocabulary.schema.purpose == Purpose::Storing;
        if is_recognised && (is_storing || self.header_row.is_some() || !self.vocabulary.is_weak(rows.first()?)) {
            return None;
        }
        match self.header_row {
            Some(0) => first_row::judge(rows.get(1..)?, self.vocabulary, is_country).map(|_| FirstRow::Header),
            Some(_) => first_row::judge(rows, self.vocabulary, is_country).map(|_| FirstRow::Header),
            // A single line of text is not a list.
            None if is_storing && rows.len() < 2 => None,
            None => first_row::judge(rows, self.vocabulary, is_country),
        }
    }
}

/// Whether a row is empty, or the fence of a code block that the table was copied from.
fn is_blank(row: &Record) -> bool {
    let is_fence =
        matches!(row.cells.as_slice(), [only] if matches!(only.trim(), "```" | "```csv" | "```tsv" | "```text"));
    row.flaw.is_none() && (is_fence || row.cells.iter().all(|cell| crate::cell::trim(cell).is_empty()))
}
