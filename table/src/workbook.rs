//! Reads xlsx within limits. A sheet is converted cell by cell to CSV, so that one reader serves all tables.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufReader, Read};

use calamine::{DataRef, Reader, SheetType, Xlsx};
use tempfile::SpooledTempFile;

use crate::error::shown;
use crate::limits::*;
use crate::{Error, Input, cell};

/// Real sheets pack to about a tenth. A large part that packs much better is a decompression bomb.
const RATIO_MAX: u64 = 200;
const RATIO_FROM_BYTES: u64 = 16 << 20;
/// A spreadsheet keeps 15 digits of a number.
const EXACT_BELOW: f64 = 1e15;

pub(crate) struct Workbook {
    xlsx: Xlsx<BufReader<Input>>,
    /// Bytes of all converted sheets, which repeat each shared string wherever it is used.
    converted: u64,
}

fn damaged(error: impl std::fmt::Display) -> Error {
    Error::Workbook(shown(&error.to_string()))
}

fn within(what: &'static str, bytes: u64, limit: u64) -> Result<(), Error> {
    if bytes > limit { Err(Error::TooLarge { what, limit: format!("{} MiB", limit >> 20) }) } else { Ok(()) }
}

impl Workbook {
    pub(crate) fn open(input: &Input) -> Result<Self, Error> {
        check_archive(input)?;
        Ok(Self { xlsx: Xlsx::new(BufReader::new(input.rewound())).map_err(damaged)?, converted: 0 })
    }

    /// The names of all worksheets, hidden ones included.
    pub(crate) fn sheets(&self) -> Vec<String> {
        let sheets = self.xlsx.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
        sheets.map(|sheet| sheet.name.clone()).collect()
    }

    /// A sheet as CSV with the same row numbers. Rows end at their last value.
    pub(crate) fn as_csv(&mut self, sheet: &str) -> Result<Input, Error> {
        let merged = self.xlsx.merge_cells_by_sheet_name(sheet).map_err(damaged)?;
        let merged: HashMap<(u32, u32), u32> = merged.iter().map(|area| (area.start, area.end.0)).collect();
        let mut cells = self.xlsx.worksheet_cells_reader(sheet).map_err(damaged)?;
        let mut rows = Rows {
            csv: csv::WriterBuilder::new().flexible(true).from_writer(Input::spool()),
            index: 0,
            cells: Vec::new(),
            bytes: 0,
            merged: BTreeMap::new(),
            converted: &mut self.converted,
        };
        while let Some(found) = cells.next_cell_with_formula_metadata().map_err(damaged)? {
            let text = match found.value {
                DataRef::Empty if found.formula.is_some() => cell::UNCALCULATED.to_string(),
                value => text(value),
            };
            if !text.is_empty() {
                rows.put(found.pos, text, merged.get(&found.pos).copied())?;
            }
        }
        rows.end_row()?;
        Input::from_spool(rows.csv.into_inner().map_err(|error| error.into_error())?)
    }
}

/// Gathers cells into rows.
struct Rows<'a> {
    csv: csv::Writer<SpooledTempFile>,
    index: u32,
    cells: Vec<String>,
    bytes: u64,
    /// By column, the last row and the text of a cell merged downwards, such as the surname of a family.
    merged: BTreeMap<usize, (u32, String)>,
    converted: &'a mut u64,
}

impl Rows<'_> {
    fn put(&mut self, (row, column): (u32, u32), text: String, merged_to: Option<u32>) -> Result<(), Error> {
        let column = column as usize;
        let is_taken = row == self.index && self.cells.get(column).is_some_and(|cell| !cell.is_empty());
        if row < self.index || is_taken || u64::from(row) >= SHEET_ROWS_MAX || column >= COLUMNS_MAX {
            return Err(damaged("a cell is out of place"));
        }
        while self.index < row {
            self.end_row()?;
        }
        self.merged.extend(merged_to.map(|last| (column, (last, text.clone()))));
        self.fill(column, text)
    }

    fn fill(&mut self, column: usize, text: String) -> Result<(), Error> {
        self.cells.resize(self.cells.len().max(column + 1), String::new());
        if self.cells[column].is_empty() {
            self.bytes += text.len() as u64;
            self.cells[column] = text;
        }
        within("a row of the workbook", self.bytes, ROW_BYTES_MAX as u64)
    }

    fn end_row(&mut self) -> Result<(), Error> {
        if !self.cells.is_empty() {
            self.merged.retain(|_, (last, _)| *last >= self.index);
            self.merged.clone().into_iter().try_for_each(|(column, (_, text))| self.fill(column, text))?;
        }
        // Empty cells count as they do in memory, or a few cells far to the right would take minutes.
        *self.converted += std::mem::take(&mut self.bytes) + (size_of::<String>() * (1 + self.cells.len())) as u64;
        within("the content of the workbook", *self.converted, workbook_bytes_max())?;
        self.index += 1;
        Ok(self.csv.write_record(self.cells.drain(..)).map_err(io::Error::from)?)
    }
}

fn text(value: DataRef<'_>) -> String {
    match value {
        DataRef::Empty => String::new(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => text,
        DataRef::SharedString(text) => text.to_string(),
        DataRef::Bool(value) => value.to_string().to_uppercase(),
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) if number.abs() >= EXACT_BELOW => format!("{number:E}").replace('E', "E+"),
        DataRef::Float(number) => number.to_string(),
        DataRef::Error(error) => error.to_string(),
        // Up to the year 9999; anything else is a number in a cell formatted as a date.
        DataRef::DateTime(time) if time.is_datetime() && (0.0..2_957_000.0).contains(&time.as_f64()) => {
            match time.to_ymd_hms_milli() {
                (.., hour, minute, second, _) if time.as_f64() < 1.0 => format!("{hour:02}:{minute:02}:{second:02}"),
                (year, month, day, 0, 0, 0, _) => format!("{year:04}-{month:02}-{day:02}"),
                (year, month, day, hour, minute, second, _) => {
                    format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
                }
            }
        }
        DataRef::DateTime(time) => text(DataRef::Float(time.as_f64())),
    }
}

/// Checks the declared sizes first, and then that the parts have those sizes and their checksums.
fn check_archive(input: &Input) -> Result<(), Error> {
    let mut archive = zip::ZipArchive::new(BufReader::new(input.rewound())).map_err(damaged)?;
    if archive.len() > WORKBOOK_PARTS_MAX {
        return Err(Error::TooLarge { what: "the workbook", limit: format!("{WORKBOOK_PARTS_MAX} parts") });
    }
    let (mut all, mut held) = (0_u64, 0_u64);
    for index in 0..archive.len() {
        let part = archive.by_index_raw(index).map_err(damaged)?;
        let name = part.name_raw().to_ascii_lowercase();
        if name == b"content.xml" {
            return Err(Error::NotATable("an OpenDocument file"));
        }
        all = all.saturating_add(part.size());
        within("the unpacked workbook", all, workbook_bytes_max())?;
        if ["sharedstrings.xml", "styles.xml", "workbook.xml", ".rels"].iter().any(|it| name.ends_with(it.as_bytes())) {
            held += part.size();
            within("the shared text of the workbook", held, WORKBOOK_HELD_BYTES_MAX)?;
        }
        if part.size() > RATIO_FROM_BYTES && part.size() / RATIO_MAX > part.compressed_size() {
            return Err(Error::TooLarge {
                what: "the unpacked workbook",
                limit: format!("{RATIO_MAX} times its size"),
            });
        }
    }
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(damaged)?;
        let declared = part.size();
        if io::copy(&mut part.take(declared + 1), &mut io::sink()).map_err(damaged)? != declared {
            return Err(damaged("a part does not have its declared size"));
        }
    }
    Ok(())
}
