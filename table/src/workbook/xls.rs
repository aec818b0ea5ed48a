//! Reads the binary workbooks of Excel 95 to 2003. The library holds all cells in memory, so sizes are checked first.

use std::collections::HashMap;
use std::io::{BufReader, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};

use calamine::{Data, DataRef, Reader, SheetType, Xls, XlsError, XlsOptions};

use super::rows::Rows;
use super::{Choice, Sheet, damaged, value, within};
use crate::date::Epoch;
use crate::limits::{WORKBOOK_HELD_BYTES_MAX, XLS_BYTES_MAX, XLS_CELLS_MAX, workbook_bytes_max};
use crate::{Error, Input};

const PROTECTED: Error = Error::NotATable("a password-protected workbook");
/// Record types: the shared strings, the continuation of a record, and a cell with a shared string.
const SST: u16 = 0xfc;
const CONTINUE: u16 = 0x3c;
const LABEL_SST: u16 = 0xfd;

pub(super) fn read(input: &Input, choice: &mut Choice<'_>) -> Result<Vec<Sheet>, Error> {
    within("the xls workbook", input.length(), XLS_BYTES_MAX)?;
    // The library indexes into records without checking their lengths.
    catch_unwind(AssertUnwindSafe(|| convert(input, choice))).unwrap_or_else(|_| Err(damaged("a record is malformed")))
}

fn convert(input: &Input, choice: &mut Choice<'_>) -> Result<Vec<Sheet>, Error> {
    let held_max = WORKBOOK_HELD_BYTES_MAX.min(workbook_bytes_max());
    within("the shared text of the workbook", shared_text(&stream(input)?), held_max)?;
    let mut options = XlsOptions::default();
    options.max_cells = XLS_CELLS_MAX;
    let mut xls = Xls::new_with_options(BufReader::new(input.rewound()), options).map_err(|error| match error {
        XlsError::Password => PROTECTED,
        XlsError::CellLimitExceeded { .. } => {
            Error::TooLarge { what: "the xls workbook", limit: format!("{XLS_CELLS_MAX} cells") }
        }
        error => damaged(error),
    })?;
    let (epoch, mut converted, mut sheets) = (Epoch::of(xls.has_1904_epoch()), 0, Vec::new());
    for calamine::Sheet { name, typ, .. } in xls.sheets_metadata().to_vec() {
        if typ != SheetType::WorkSheet || !choice.wants(&name)? {
            continue;
        }
        let merged = xls.merge_cells_by_sheet_name(&name).map_err(damaged)?;
        let merged: HashMap<(u32, u32), u32> = merged.iter().map(|area| (area.start, area.end.0)).collect();
        let (range, formulas) =
            (xls.worksheet_range(&name).map_err(damaged)?, xls.worksheet_formula(&name).map_err(damaged)?);
        let ((top, left), mut rows) = (range.start().unwrap_or_default(), Rows::new(&mut converted));
        for (row, column, data) in range.cells() {
            let at = (top + row as u32, left + column as u32);
            let text = match (formulas.get_value(at).is_some_and(|formula| !formula.is_empty()), data) {
                // Excel stores an empty result as no value; programs that do not compute store empty text.
                (true, Data::String(text)) if text.is_empty() => value::of_formula(DataRef::Empty),
                (true, _) => value::of_formula(borrowed(data)),
                (false, _) => value::text(borrowed(data)),
            };
            rows.put(at, text, merged.get(&at).copied())?;
        }
        sheets.push(Sheet { name, csv: rows.finish()?, epoch });
    }
    Ok(sheets)
}

fn borrowed(data: &Data) -> DataRef<'_> {
    match data {
        Data::Empty => DataRef::Empty,
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => DataRef::SharedString(text),
        Data::Int(number) => DataRef::Int(*number),
        Data::Float(number) => DataRef::Float(*number),
        Data::Bool(value) => DataRef::Bool(*value),
        Data::DateTime(time) => DataRef::DateTime(*time),
        Data::Error(error) => DataRef::Error(error.clone()),
    }
}

/// The records of the workbook.
fn stream(input: &Input) -> Result<Vec<u8>, Error> {
    let mut file = cfb::CompoundFile::open(BufReader::new(input.rewound())).map_err(damaged)?;
    let Some(name) = ["Workbook", "Book"].into_iter().find(|name| file.is_stream(name)) else {
        let is_protected = file.is_stream("EncryptedPackage");
        return Err(if is_protected { PROTECTED } else { Error::NotATable("another kind of Office document") });
    };
    let mut bytes = Vec::new();
    file.open_stream(name).and_then(|it| it.take(XLS_BYTES_MAX).read_to_end(&mut bytes)).map_err(damaged)?;
    Ok(bytes)
}

/// The characters of all cells with a shared string. A small file can repeat a long one very often.
fn shared_text(mut stream: &[u8]) -> u64 {
    let records = std::iter::from_fn(|| {
        let ([a, b, c, d], rest) = stream.split_first_chunk()?;
        let body;
        (body, stream) = rest.split_at_checked(u16::from_le_bytes([*c, *d]).into())?;
        Some((u16::from_le_bytes([*a, *b]), body))
    });
    let (mut records, mut lengths, mut total) = (records.peekable(), Vec::new(), 0);
    while let Some((kind, body)) = records.next() {
        if kind == SST {
            let rest = std::iter::from_fn(|| records.next_if(|(kind, _)| *kind == CONTINUE).map(|(_, body)| body));
            let mut table = Strings { bytes: body.get(8..).unwrap_or_default(), rest };
            lengths = std::iter::from_fn(|| table.skip_string()).collect();
        } else if let (LABEL_SST, Some(index)) = (kind, body.get(6..).and_then(<[u8]>::first_chunk)) {
            total += u64::from(lengths.get(u32::from_le_bytes(*index) as usize).copied().unwrap_or(u16::MAX));
        }
    }
    total
}

/// The table of shared strings, which continues over several records.
struct Strings<'a, I> {
    bytes: &'a [u8],
    rest: I,
}

impl<'a, I: Iterator<Item = &'a [u8]>> Strings<'a, I> {
    fn byte(&mut self) -> Option<u8> {
        while self.bytes.is_empty() {
            self.bytes = self.rest.next()?;
        }
        self.bytes.split_off_first().copied()
    }

    fn number(&mut self, bytes: u32) -> Option<u32> {
        (0..bytes).try_fold(0, |number, at| Some(number | u32::from(self.byte()?) << (8 * at)))
    }

    /// The length of the next string in characters.
    fn skip_string(&mut self) -> Option<u16> {
        let (length, mut flags) = (self.number(2)?, self.byte()?);
        let runs = if flags & 8 == 0 { 0 } else { self.number(2)? };
        let phonetics = if flags & 4 == 0 { 0 } else { self.number(4)? };
        for _ in 0..length {
            // Each record states anew whether characters have one byte or two.
            if self.bytes.is_empty() {
                flags = self.byte()?;
            }
            self.number(1 + u32::from(flags & 1))?;
        }
        (0..u64::from(runs) * 4 + u64::from(phonetics)).try_for_each(|_| self.byte().map(drop))?;
        u16::try_from(length).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_string_counts_for_each_cell_that_uses_it() {
        let record = |kind: u16, body: &[u8]| [&kind.to_le_bytes(), &(body.len() as u16).to_le_bytes(), body].concat();
        let cell = |index: u8| record(LABEL_SST, &[0, 0, 0, 0, 0, 0, index, 0, 0, 0]);
        // "abc" changes to two bytes a character in its second record; "z" follows.
        let strings = [record(SST, b"\0\0\0\0\0\0\0\0\x03\0\0a"), record(CONTINUE, b"\x01b\0c\0\x01\0\0z")];
        assert_eq!(shared_text(&[strings.concat(), cell(0), cell(0), cell(1)].concat()), 7);
    }
}
