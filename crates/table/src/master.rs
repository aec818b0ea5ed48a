//! Finds the master (captain) named above a crew list. A master whom the table omits is screened as a separate row.

use crate::columns::Column;
use crate::grid::Grid;
use crate::header::{among, words};
use crate::{Kind, Record, Schema, cell, sheets, unused};

const ROLES: &str = "master|captain|capt|skipper|pilot|capitaine|capitan|kapitan|comandante";
const NOT_NAMES: &str = "signature|signed|stamp|rank|nationality|arrival|departure|declaration";

/// A name in the heading, and the row that stands for it.
pub(crate) struct Master {
    words: Vec<String>,
    pub(crate) row: Record,
}

impl Master {
    /// The masters named above the header. Only crew lists are searched, so that a passenger list for the same voyage
    /// does not yield the master again.
    pub(crate) fn in_heading(grid: &Grid, columns: &[Column], schema: &Schema) -> Vec<Self> {
        if !grid.above.iter().flat_map(row_words).any(|word| word == "crew") {
            return Vec::new();
        }
        let column = |kind| columns.iter().position(|it| it.field(schema).is_some_and(|field| field.kind == kind));
        let master = |above: &Record, name: &str| {
            let mut cells = vec![String::new(); grid.header.cells.len()];
            let mut put = |kind, text: &str| cells.get_mut(column(kind)?).map(|cell| text.clone_into(cell));
            let (given, family) =
                name.rsplit_once(' ').filter(|_| column(Kind::GivenName).is_some()).unwrap_or(("", name));
            // If the table has no name column, the row stays empty and is reported as not checked.
            if put(Kind::Name, name).is_none() {
                put(Kind::GivenName, given);
                put(Kind::FamilyName, family);
            }
            let words = words(name).into_iter().filter(|word| !among("mr|mrs|ms", word)).collect();
            Self { words, row: Record { cells, ..*above } }
        };
        let named = |(at, row): (usize, &Record)| Some(master(row, &name_after_role(row, grid.above.get(at + 1))?));
        grid.above.iter().enumerate().filter_map(named).collect()
    }

    /// Whether a row has every word of the name. An initial stands for any word that begins with it.
    pub(crate) fn is_in(&self, row: &Record) -> bool {
        let found = Vec::from_iter(row_words(row));
        let is_found = |word: &String| found.iter().any(|it| it == word || word.len() == 1 && it.starts_with(word));
        self.words.iter().all(is_found)
    }
}

fn row_words(row: &Record) -> impl Iterator<Item = String> {
    row.cells.iter().flat_map(|text| words(text))
}

/// The name after a word such as `Master` or `Capt.`: in the same cell, in the next one, or in the one below.
fn name_after_role(row: &Record, below: Option<&Record>) -> Option<String> {
    let is_label =
        |token: &&str| words(token).iter().all(|word| among(ROLES, word) || among("name|s|in|command", word));
    let is_name = |text: &String| {
        !text.starts_with(char::is_lowercase)
            && !words(text).iter().any(|word| among(NOT_NAMES, word))
            && unused::is_name(text)
            && !sheets::has_label_word(text)
    };
    // Up to the next label, as in `Master: Bo Roe   Flag: PAN`.
    let name_in = |text: &str| {
        let tokens = text.split_whitespace().skip_while(is_label).take_while(|token| !token.ends_with(':'));
        Vec::from_iter(tokens).join(" ")
    };
    row.cells.iter().enumerate().find_map(|(at, text)| {
        let text = text.replace(':', ": ");
        let role = text.split_whitespace().find(|token| words(token).iter().any(|word| among(ROLES, word)))?;
        let in_same_cell = name_in(text[text.find(role)?..].split([';', '|', '\n']).next()?);
        if !in_same_cell.is_empty() {
            return Some(in_same_cell).filter(is_name);
        }
        let beside = row.cells[at + 1..].iter().find(|text| !cell::trim(text).is_empty());
        let below = below.and_then(|below| below.cells.get(at));
        beside.into_iter().chain(below).map(|text| name_in(text)).find(is_name)
    })
}
