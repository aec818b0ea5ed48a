//! Reads the binary workbooks of Excel 95 to 2003. The library holds all cells in memory, so sizes are checked first.

use std::collections::HashMap;
use std::io::{BufReader, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};

use calamine::{Data, DataRef, Reader, SheetType, Xls, XlsError, XlsOptions};

use super::biff::{Formats, shared_text};
use super::rows::Rows;
use super::{Choice, Sheet, damaged, value, within};
use crate::date::Epoch;
use crate::limits::{WORKBOOK_HELD_BYTES_MAX, XLS_BYTES_MAX, XLS_CELLS_MAX, workbook_bytes_max};
use crate::number::is_digits;
use crate::{Error, Input};

const PROTECTED: Error = Error::NotATable("a password-protected workbook");

pub(super) fn read(input: &Input, choice: &mut Choice<'_>) -> Result<Vec<Sheet>, Error> {
    within("the xls workbook", input.length(), XLS_BYTES_MAX)?;
    // The library indexes into records without checking their lengths.
    catch_unwind(AssertUnwindSafe(|| convert(input, choice))).unwrap_or_else(|_| Err(damaged("a record is malformed")))
}

fn convert(input: &Input, choice: &mut Choice<'_>) -> Result<Vec<Sheet>, Error> {
    let held_max = WORKBOOK_HELD_BYTES_MAX.min(workbook_bytes_max());
    let stream = stream(input)?;
    within("the shared text of the workbook", shared_text(&stream), held_max)?;
    let formats = Formats::of(&stream);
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
    for (sheet, calamine::Sheet { name, typ, .. }) in xls.sheets_metadata().to_vec().into_iter().enumerate() {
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
            let text =
                formats.pattern(sheet, at).filter(|_| is_digits(&text)).map(|it| it.apply(&text)).unwrap_or(text);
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
