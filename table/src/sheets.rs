//! Decides which sheets of a workbook are tables, and refuses a workbook in which people would be left out.

use crate::error::{listed, shown};
use crate::grid::Grid;
use crate::header::{Vocabulary, among, filled, words};
use crate::workbook::Sheet;
use crate::{Encoding, Error, Options, Purpose, Record, Records, cell, date, number, unused};

/// Words in the name of a sheet that explains a form, describes the voyage or feeds a drop-down list.
const ASIDES: &str = "instructions|instruction|guidance|guide|help|notes|readme|read|info|information|about|cover|\
    summary|code|codes|lookup|lookups|lists|dropdown|dropdowns|validation|reference|countries|nationalities|ports|\
    airports|ranks|ship|vessel|voyage|aircraft|flight|version|changelog|legend|settings";
/// Words of headings and labels. No name has one.
const LABELS: &str = "name|names|no|date|code|codes|country|countries|port|ports|airport|description|type|sign|flag|\
    state|imo|mmsi|ship|vessel|voyage|aircraft|flight|registration|form|list|version|total|sheet|column|field|value|\
    phone|telephone|fax|email|address|agent|company|owner|operator|instructions|notes|please|must|enter|crew|passengers";

/// The tables of a workbook, and the names of the other sheets that hold something.
pub(crate) fn tables(
    sheets: Vec<Sheet>,
    vocabulary: &Vocabulary,
    options: &Options,
) -> Result<(Vec<Grid>, Vec<String>), Error> {
    let (mut found, mut others, mut fallback) = (Vec::new(), Vec::new(), Err(Error::Empty));
    for sheet in sheets {
        match Grid::in_sheet(&sheet, vocabulary, options) {
            Ok(grid) if grid.sample.is_empty() => {
                others.push(sheet);
                fallback = fallback.or(Ok(grid));
            }
            Ok(grid) => found.push((sheet, grid)),
            Err(Error::Empty) => {}
            Err(error @ Error::NoHeader(_)) => {
                others.push(sheet);
                fallback = fallback.or(Err(error));
            }
            Err(error) => return Err(error),
        }
    }
    if found.iter().any(|(sheet, grid)| !is_aside(sheet, grid, vocabulary)) {
        others.extend(found.extract_if(.., |(sheet, grid)| is_aside(sheet, grid, vocabulary)).map(|(sheet, _)| sheet));
    }
    if found.len() > 1 && vocabulary.schema.purpose == Purpose::Storing {
        return Err(Error::SeveralSheets(listed(found.iter().map(|(sheet, _)| &sheet.name))));
    }
    let mut grids: Vec<Grid> = found.into_iter().map(|(_, grid)| grid).collect();
    if grids.is_empty() {
        let grid = fallback?;
        others.retain(|sheet| Some(shown(&sheet.name)) != grid.sheet);
        grids.push(grid);
    }
    for sheet in &others {
        if let Some(row) = first_person(sheet, vocabulary, options)? {
            return Err(Error::UnreadSheet { sheet: shown(&sheet.name), row });
        }
    }
    Ok((grids, others.into_iter().map(|sheet| sheet.name).collect()))
}

fn has_word(text: &str, list: &str) -> bool {
    words(text).iter().any(|word| among(list, word))
}

/// Whether what was taken for a table is about the voyage, or lists the fields of the form one below the other.
fn is_aside(sheet: &Sheet, grid: &Grid, vocabulary: &Vocabulary) -> bool {
    let is_label = |cell: &String| vocabulary.recognise(cell).is_some() || cell.trim_end().ends_with(':');
    let at = grid.header.cells.iter().position(is_label).unwrap_or(0);
    let labels = grid.sample.iter().filter(|row| row.cells.get(at).is_some_and(is_label)).count();
    let fields = grid.header.cells.iter().filter_map(|cell| vocabulary.recognise(cell));
    let has_names = fields.into_iter().any(|(_, field)| vocabulary.schema.fields[field].kind.is_name());
    (grid.score == 1 && 2 * labels >= grid.sample.len())
        || (has_word(&sheet.name, ASIDES) && (grid.score == 1 || !has_names))
}

/// The first row with a name beside an old date or a document number. Names alone count too, unless the sheet's name or
/// first row shows what it is for.
fn first_person(sheet: &Sheet, vocabulary: &Vocabulary, options: &Options) -> Result<Option<u64>, Error> {
    let is_name = |text: &str| unused::is_name(text) && !has_word(text, LABELS) && vocabulary.recognise(text).is_none();
    let is_detail = |text: &str| {
        let is_document = number::is_identifier(text) && text.chars().filter(|c| c.is_numeric()).count() > 4;
        is_document || text.contains("<<") || date::is_before(text, options.this_year.unwrap_or(2020) - 2)
    };
    let is_code_list = |row: &Record| row.cells.iter().any(|cell| has_word(cell, "code|codes|country|countries|port"));
    let mut is_explained = has_word(&sheet.name, ASIDES).then_some(true);
    for row in Records::with_encoding(sheet.csv.rewound(), b',', Some(Encoding::UTF_8))? {
        let row = row?;
        if filled(&row) == 0 {
            continue;
        }
        let is_explained = *is_explained.get_or_insert_with(|| is_code_list(&row));
        let cells = || row.cells.iter().map(|text| cell::trim(text));
        // A title is a sentence, while a name has capitals throughout or none.
        let name_words = |text: &str| {
            let is_sentence = text.starts_with(char::is_uppercase)
                && text.rsplit(' ').next().is_some_and(|last| last.starts_with(char::is_lowercase));
            if is_sentence { 0 } else { text.split([' ', '/']).count() + usize::from(!text.is_ascii()) }
        };
        let named: usize = cells().filter(|text| is_name(text)).map(name_words).sum();
        let is_labelled = filled(&row) == 2 && cells().any(|text| has_word(text, LABELS));
        if (named > 0 && cells().any(is_detail)) || (named > 1 && !is_explained && !is_labelled) {
            return Ok(Some(row.number));
        }
    }
    Ok(None)
}
