//! Headers that take two rows, or that stand over two columns.

use crate::header::{Vocabulary, among, filled, words};
use crate::{Kind, Record, birth, cell, date};

/// All words of a cell in the lower row of a header are among these, unless the cell names a field.
const SUBHEADINGS: &str = "day|month|year|dd|mm|yy|yyyy|d|m|y|date|place|town|city|country|state|type|nature|kind|no|\
    family|given|first|last|middle|other|name|names|expiry|expires|issue|issued|issuing|valid|until|of|from|to|port|\
    authority|code|s";

/// Whether a row subdivides the header above it.
pub(crate) fn is_lower_row(header: &Record, row: &Record, vocabulary: &Vocabulary) -> bool {
    let new_cells =
        || (0..row.cells.len()).filter(|at| !text(row, *at).is_empty() && text(row, *at) != text(header, *at));
    let is_heading = |at: usize| {
        let words = words(text(row, at));
        vocabulary.recognise(text(row, at)).is_some() || words.iter().all(|word| among(SUBHEADINGS, word))
    };
    row.number == header.number + 1
        && row.flaw.is_none()
        && new_cells().count() > 1
        && new_cells().any(|at| text(header, at).is_empty())
        && new_cells().all(is_heading)
}

/// Joins two rows into one header. Unless `is_upper_known` says that the upper row is a header too, its text is used
/// only where that helps to name a field.
pub(crate) fn join(upper: &Record, lower: &Record, is_upper_known: bool, vocabulary: &Vocabulary) -> Record {
    let kind = |text: &str| vocabulary.recognise(text).map(|(_, field)| vocabulary.schema.fields[field].kind);
    let mut group = "";
    let joined = |at: usize| {
        let (above, below) = (text(upper, at), text(lower, at));
        let written = lower.cells.get(at).cloned().unwrap_or_default();
        if !above.is_empty() || below.is_empty() {
            group = if below.is_empty() || below == above { "" } else { above };
        }
        let both = format!("{group} {below}");
        match kind(below) {
            _ if below.is_empty() && (is_upper_known || kind(above).is_some()) => above.to_string(),
            _ if group.is_empty() || vocabulary.is_mapped(at, below) => written,
            Some(kind) if kind.is_name_part() || kind == Kind::BirthDate => written,
            _ if kind(&both).is_some() || birth::Part::of(&both).is_some() => both,
            None if is_upper_known => both,
            _ => written,
        }
    };
    let width = if is_upper_known { upper.cells.len().max(lower.cells.len()) } else { lower.cells.len() };
    let mut cells: Vec<String> = (0..width.max(upper.cells.len())).map(joined).collect();
    while cells.len() > width && cells.pop_if(|cell| cell.is_empty()).is_some() {}
    Record { cells, ..*lower }
}

/// Splits a header that spans two columns, such as `Date and place of birth`, into one header for each column.
pub(crate) fn spread(header: &mut Record, sample: &[Record], vocabulary: &Vocabulary) {
    for at in 0..header.cells.len() {
        let count = |at: usize, fits: fn(&str) -> bool| sample.iter().filter(|row| fits(text(row, at))).count();
        let is_free = text(header, at + 1).is_empty() && count(at + 1, |text| !text.is_empty()) > 0;
        if !is_free || (at..=at + 1).any(|at| vocabulary.is_mapped(at, text(header, at))) {
            continue;
        }
        let words = words(text(header, at));
        let position = |list| words.iter().position(|word| among(list, word));
        let is_more_right = |fits| count(at + 1, fits) > count(at, fits);
        let kind = vocabulary.recognise(text(header, at)).map(|(_, field)| vocabulary.schema.fields[field].kind);
        let (mut pair, is_reversed) = match (kind, position("family|surname|last"), position("given|first|forenames")) {
            (Some(Kind::Name), Some(family), Some(given)) => (["Family name", "Given names"], given < family),
            (Some(Kind::BirthDate), ..) if birth::has_place(text(header, at)) => {
                (["Date of birth", "Place of birth"], is_more_right(date::is_date))
            }
            (Some(Kind::Document), ..) if position("nature|type|kind").is_some() => {
                (["Document number", "Document type"], is_more_right(|text| text.contains(char::is_numeric)))
            }
            _ => continue,
        };
        if is_reversed {
            pair.reverse();
        }
        header.cells.resize(header.cells.len().max(at + 2), String::new());
        header.cells.splice(at..=at + 1, pair.map(str::to_string));
    }
}

/// Whether the row directly above a header may hold the names of its groups of columns.
pub(crate) fn is_upper_row(row: &Record, header: &Record) -> bool {
    row.number + 1 == header.number && filled(row) > 1 && !row.cells.iter().any(|cell| cell.trim_end().ends_with(':'))
}

fn text(row: &Record, at: usize) -> &str {
    row.cells.get(at).map_or("", |text| cell::trim(text))
}
