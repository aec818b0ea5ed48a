//! The master whom a crew list names in its heading. If the table lacks him, he is screened as a row of his own.

use crate::columns::Column;
use crate::grid::Grid;
use crate::header::{among, words};
use crate::{Kind, Record, Schema, cell, sheets, unused};

const ROLES: &str = "master|captain|pilot";

/// A name in the heading, and the row that stands for it.
pub(crate) struct Master {
    words: Vec<String>,
    pub(crate) row: Record,
}

impl Master {
    /// The masters in a heading. Other lists leave them to the crew list.
    pub(crate) fn in_heading(grid: &Grid, columns: &[Column], schema: &Schema) -> Vec<Self> {
        let mentions = |list: &str| grid.above.iter().any(|row| row_words(row).any(|word| among(list, &word)));
        if !mentions("crew") || mentions("passenger|passengers") {
            return Vec::new();
        }
        let column = |kind| columns.iter().position(|it| it.field(schema).is_some_and(|field| field.kind == kind));
        let master = |above: &Record, name: &str| {
            let mut cells = vec![String::new(); grid.header.cells.len()];
            let mut put = |kind, text: &str| cells.get_mut(column(kind)?).map(|cell| text.clone_into(cell));
            let (given, family) =
                name.rsplit_once(' ').filter(|_| column(Kind::GivenName).is_some()).unwrap_or(("", name));
            // Without a column for it the row stays empty, and is reported as not checked.
            if put(Kind::Name, name).is_none() {
                put(Kind::GivenName, given);
                put(Kind::FamilyName, family);
            }
            let words = words(name).into_iter().filter(|word| !among("capt|captain|mr|mrs|ms", word)).collect();
            Self { words, row: Record { cells, ..*above } }
        };
        grid.above.iter().filter_map(|row| Some(master(row, name_after_role(row)?))).collect()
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

/// The name after `Master:` or `Name of master`, in the same cell or the next.
fn name_after_role(row: &Record) -> Option<&str> {
    let cells = Vec::from_iter(
        row.cells.iter().flat_map(|text| text.split(':')).map(cell::trim).filter(|text| !text.is_empty()),
    );
    let is_role = |label: &str| {
        let label = words(crate::phrase::unnumbered(label));
        label.iter().any(|word| among(ROLES, word))
            && label.iter().all(|word| among(ROLES, word) || among("name|of|the|s|in|command", word))
    };
    let is_name = |text: &str| unused::is_name(text) && !sheets::has_label_word(text);
    cells.windows(2).find(|pair| is_role(pair[0]) && is_name(pair[1])).map(|pair| pair[1])
}
