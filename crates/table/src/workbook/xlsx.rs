//! Reads xlsx as a stream.

use std::collections::{BTreeMap, HashMap};
use std::io::BufReader;

use calamine::{DataRef, Reader, SheetType};

use super::rows::Rows;
use super::value::{self, Pattern};
use super::{Choice, Sheet, damaged};
use crate::date::Epoch;
use crate::limits::SHEET_ROWS_MAX;
use crate::number::is_digits;
use crate::{Error, Input};

type Xlsx = calamine::Xlsx<BufReader<Input>>;

pub(super) fn read(input: &Input, choice: &mut Choice<'_>) -> Result<Vec<Sheet>, Error> {
    let mut xlsx = Xlsx::new(BufReader::new(input.rewound())).map_err(damaged)?;
    let (epoch, mut converted, mut sheets) = (Epoch::of(xlsx.has_1904_epoch()), 0, Vec::new());
    for sheet in xlsx.sheets_metadata().to_vec() {
        if sheet.typ == SheetType::WorkSheet && choice.wants(&sheet.name)? {
            let csv = convert(&mut xlsx, &sheet.name, Rows::new(&mut converted))?;
            sheets.push(Sheet { name: sheet.name, csv, epoch });
        }
    }
    Ok(sheets)
}

fn convert(xlsx: &mut Xlsx, sheet: &str, mut rows: Rows<'_>) -> Result<Input, Error> {
    let merged = xlsx.merge_cells_by_sheet_name(sheet).map_err(damaged)?;
    let merged: HashMap<(u32, u32), u32> = merged.iter().map(|area| (area.start, area.end.0)).collect();
    let patterns = Patterns::of(xlsx, sheet)?;
    let mut cells = xlsx.worksheet_cells_reader(sheet).map_err(damaged)?;
    while let Some(found) = cells.next_cell_with_formula_metadata().map_err(damaged)? {
        let is_number = matches!(found.value, DataRef::Int(_) | DataRef::Float(_));
        let text = if found.formula.is_some() { value::of_formula(found.value) } else { value::text(found.value) };
        let pattern = patterns.at(found.pos).filter(|_| is_number && is_digits(&text) && text != "0");
        let text = pattern.map(|pattern| pattern.apply(&text)).unwrap_or(text);
        rows.put(found.pos, text, merged.get(&found.pos).copied())?;
    }
    rows.finish()
}

/// The cells of a sheet whose number format is a [`Pattern`].
struct Patterns {
    by_style: Vec<Option<Pattern>>,
    /// By column and first row, the last row and the style of a run of cells.
    runs: BTreeMap<(u32, u32), (u32, usize)>,
}

impl Patterns {
    fn of(xlsx: &mut Xlsx, sheet: &str) -> Result<Self, Error> {
        let mut cells = xlsx.worksheet_cells_reader(sheet).map_err(damaged)?;
        let by_style = cells.styles().iter().map(|style| Pattern::of(&style.number_format.as_ref()?.format_code));
        let mut patterns = Self { by_style: by_style.collect(), runs: BTreeMap::new() };
        if patterns.by_style.iter().all(Option::is_none) {
            return Ok(patterns);
        }
        while let Some((row, column, style)) = cells.next_style_id().map_err(damaged)? {
            if patterns.by_style.get(style).is_some_and(Option::is_some) {
                match patterns.runs.range_mut((column, 0)..(column, row)).next_back() {
                    Some((_, (last, run_style))) if last.checked_add(1) == Some(row) && *run_style == style => {
                        *last = row
                    }
                    _ => drop(patterns.runs.insert((column, row), (row, style))),
                }
            }
            if patterns.runs.len() as u64 > SHEET_ROWS_MAX {
                return Err(Error::TooLarge { what: "the sheet", limit: format!("{SHEET_ROWS_MAX} number formats") });
            }
        }
        Ok(patterns)
    }

    fn at(&self, (row, column): (u32, u32)) -> Option<&Pattern> {
        let (_, (last, style)) = self.runs.range((column, 0)..=(column, row)).next_back()?;
        self.by_style.get(*style)?.as_ref().filter(|_| row <= *last)
    }
}
