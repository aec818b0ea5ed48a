//! Decides which sheets of a workbook are tables, and refuses a workbook in which people would be left out.

use std::collections::BTreeSet;

use crate::error::{listed, shown};
use crate::grid::{Grid, Search};
use crate::header::{Vocabulary, among, words};
use crate::workbook::Sheet;
use crate::{Encoding, Error, Kind, Options, Purpose, Records, cell, date, number, unused};

/// A sheet whose name has only these words holds instructions or the values of a drop-down list.
const GUIDANCE: &str = "instructions|instruction|guidance|guide|help|notes|readme|read|me|about|code|codes|lookup|lookups|\
    lists|dropdown|dropdowns|drop|down|data|validation|countries|country|nationalities|ports|port|airports|ranks|version|\
    changelog|legend|settings|user|and|how|to|use";
/// The name of a sheet that describes the voyage has one of these.
const VOYAGE: &str = "ship|vessel|voyage|aircraft|flight|cover|summary|general";
/// Words that occur in headings and labels. A text with one of them is not taken for a person's name.
const LABELS: &str = "name|names|no|date|code|codes|country|countries|port|ports|airport|description|type|sign|flag|\
    state|imo|mmsi|ship|vessel|voyage|aircraft|flight|registration|form|list|version|total|sheet|column|field|value|\
    phone|telephone|fax|email|address|agent|company|owner|operator|instructions|notes|please|must|enter|crew|passengers";

/// The tables of a workbook, and the names of the other sheets that hold something.
pub(crate) fn tables(
    mut sheets: Vec<Sheet>,
    vocabulary: &Vocabulary,
    options: &Options,
) -> Result<(Vec<Grid>, Vec<String>), Error> {
    // Only a damaged workbook has two sheets of one name. Both are read, and a report must tell their rows apart.
    let mut names = BTreeSet::new();
    for sheet in &mut sheets {
        let (name, mut count) = (sheet.name.clone(), 1);
        while !names.insert(shown(&sheet.name)) {
            count += 1;
            sheet.name = format!("({count}) {name}");
        }
    }
    let (mut found, mut others, mut fallback) = (Vec::new(), Vec::new(), Err(Error::Empty));
    // Beside a recognised table, the other sheets are more likely to be notes.
    let search = Search { vocabulary, header_row: options.header_row, may_guess: false };
    let is_recognised = |sheet: &Sheet| Grid::in_sheet(sheet, search).is_ok();
    let search = Search { may_guess: sheets.len() == 1 || !sheets.iter().any(is_recognised), ..search };
    for sheet in sheets {
        match Grid::in_sheet(&sheet, search) {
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
    if found.iter().any(|(_, grid)| !is_auxiliary(grid, vocabulary)) {
        others.extend(found.extract_if(.., |(_, grid)| is_auxiliary(grid, vocabulary)).map(|(sheet, _)| sheet));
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

/// Whether what was taken for a table is a column of labels: the fields of the form, or the details of the voyage.
fn is_auxiliary(grid: &Grid, vocabulary: &Vocabulary) -> bool {
    let at = grid.header.cells.iter().position(|cell| vocabulary.recognise(cell).is_some()).unwrap_or(0);
    let labels = grid.sample.iter().filter(|row| row.cells.get(at).is_some_and(|cell| is_label(cell, vocabulary)));
    grid.score == 1 && 2 * labels.count() > grid.sample.len()
}

pub(crate) fn has_label_word(text: &str) -> bool {
    has_word(text, LABELS)
}

fn is_label(text: &str, vocabulary: &Vocabulary) -> bool {
    has_label_word(text) || vocabulary.recognise(text).is_some() || text.trim_end().ends_with(':')
}

/// The first row with a name beside an old date or a document number. Unless the sheet is guidance or a list of codes, a name
/// alone counts too, and so does a person's detail beside its label.
fn first_person(sheet: &Sheet, vocabulary: &Vocabulary, options: &Options) -> Result<Option<u64>, Error> {
    let is_detail = |text: &str| {
        let is_document = number::is_identifier(text) && text.chars().filter(|c| c.is_numeric()).count() > 4;
        is_document || text.contains("<<") || date::is_before(text, options.this_year.unwrap_or(2020) - 2)
    };
    // Counts the words of a name; 0 for other text. A title has only its first word capitalised, while a name has all
    // of them capitalised or none.
    let name_words = |text: &str| {
        let is_sentence = text.starts_with(char::is_uppercase)
            && text.rsplit(' ').next().is_some_and(|last| last.starts_with(char::is_lowercase));
        let is_name = !is_sentence && unused::is_name(text) && !is_label(text, vocabulary);
        if is_name { text.split([' ', '/']).count() + usize::from(!text.is_ascii()) } else { 0 }
    };
    let (title, is_voyage) = (words(&sheet.name), has_word(&sheet.name, VOYAGE));
    let mut is_guidance = (!title.is_empty() && title.iter().all(|word| among(GUIDANCE, word))).then_some(true);
    // Under a heading such as `Passengers`, one word is a name too.
    let mut words_min = 2;
    for row in Records::with_encoding(sheet.csv.rewound(), b',', Some(Encoding::UTF_8))? {
        let row = row?;
        let cells = Vec::from_iter(row.cells.iter().map(|text| cell::trim(text)).filter(|text| !text.is_empty()));
        let Some(first) = cells.first() else { continue };
        let is_code_list =
            || cells.iter().any(|cell| has_word(cell, "code|codes")) && cells.iter().all(|cell| has_word(cell, LABELS));
        let is_guidance = *is_guidance.get_or_insert_with(is_code_list);
        let (name_word_count, has_detail) =
            (cells.iter().map(|it| name_words(it)).sum::<usize>(), cells.iter().any(|it| is_detail(it)));
        let is_person = match vocabulary.recognise(first).map(|(_, field)| vocabulary.schema.fields[field].kind) {
            _ if name_word_count > 0 && has_detail => true,
            _ if is_guidance => false,
            Some(Kind::BirthDate | Kind::Document) => has_detail,
            Some(kind) if kind.is_name() => name_word_count > 1 && !is_voyage,
            _ if cells.len() == 1 && among("none|nil", &first.to_lowercase()) => false,
            _ => name_word_count >= words_min && !is_label(first, vocabulary),
        };
        if is_person {
            return Ok(Some(row.number));
        }
        if cells.len() == 1 && among("crew|passenger|passengers|pax|travellers|travelers", &first.to_lowercase()) {
            words_min = 1;
        }
    }
    Ok(None)
}
