//! Converts the cells of a sheet to CSV.

use std::collections::BTreeMap;
use std::io;

use tempfile::SpooledTempFile;

use super::{damaged, within};
use crate::limits::*;
use crate::{Error, Input};

/// Gathers cells into rows.
pub(super) struct Rows<'a> {
    csv: csv::Writer<SpooledTempFile>,
    index: u32,
    cells: Vec<String>,
    bytes: u64,
    /// By column, the last row and the text of a cell merged downwards, such as the surname of a family.
    merged: BTreeMap<usize, (u32, String)>,
    converted: &'a mut u64,
}

impl<'a> Rows<'a> {
    pub(super) fn new(converted: &'a mut u64) -> Self {
        let csv = csv::WriterBuilder::new().flexible(true).from_writer(Input::spool());
        Self { csv, index: 0, cells: Vec::new(), bytes: 0, merged: BTreeMap::new(), converted }
    }

    /// The sheet as CSV with the same row numbers. Rows end at their last value.
    pub(super) fn finish(mut self) -> Result<Input, Error> {
        self.end_row()?;
        Input::from_spool(self.csv.into_inner().map_err(|error| error.into_error())?)
    }

    /// Adds the next cell. Cells must arrive row by row.
    pub(super) fn put(&mut self, (row, column): (u32, u32), text: String, merged_to: Option<u32>) -> Result<(), Error> {
        if text.is_empty() {
            return Ok(());
        }
        let column = column as usize;
        let is_occupied = row == self.index && self.cells.get(column).is_some_and(|cell| !cell.is_empty());
        if row < self.index || is_occupied || u64::from(row) >= SHEET_ROWS_MAX || column >= COLUMNS_MAX {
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
        // Empty cells count towards the limit with their size in memory. Otherwise a small file with cells far to the
        // right would take minutes to convert.
        *self.converted += std::mem::take(&mut self.bytes) + (size_of::<String>() * (1 + self.cells.len())) as u64;
        within("the content of the workbook", *self.converted, workbook_bytes_max())?;
        self.index += 1;
        Ok(self.csv.write_record(self.cells.drain(..)).map_err(io::Error::from)?)
    }
}
