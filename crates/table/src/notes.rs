//! Keeps the unknown columns of a list as notes, unless that would hide who is listed.

use crate::columns::Column;
use crate::content::{IsCountry, Profile};
use crate::header::{Vocabulary, key, words};
use crate::survey::Survey;
use crate::topic::Topic;
use crate::{Kind, SideKind, Suspicion, unused};

/// In a shorter header one wrong letter makes another word: `Note`, `Nome`.
const MISSPELT_CHARS_MIN: usize = 5;

impl Survey {
    /// Marks the unknown columns that are kept as notes. Any that remains unknown causes the file to be refused.
    pub(crate) fn keep_notes(&mut self, vocabulary: &Vocabulary, is_country: IsCountry) {
        let position = |fits: fn(Kind) -> bool| {
            self.columns.iter().position(|column| column.field(&self.schema).is_some_and(|field| fits(field.kind)))
        };
        let name = position(|kind| kind == Kind::Name);
        let (has_parts, has_numbers) = (position(Kind::is_name_part).is_some(), position(Kind::is_number).is_some());
        let has_names = name.is_some() || has_parts;
        if !has_names && !has_numbers {
            return;
        }
        let holds_single_words = |at: usize| Profile::of(&self.grid.sample, at, is_country).holds_single_words();
        let may_lack_half = !has_parts && name.is_some_and(holds_single_words);
        for (at, column) in self.columns.iter_mut().enumerate().filter(|(_, it)| it.is_unused() && it.filled > 0) {
            let header = self.grid.header.cells.get(at).map_or("", String::as_str);
            let topic = Topic::of(header);
            column.looks.harmless |= topic == Topic::Thing;
            let may_be_own_name = suspicion(column) == Some(Suspicion::Name)
                && (!has_names || may_lack_half && topic == Topic::Unknown && holds_single_words(at));
            if !may_be_own_name && !is_misspelt(header, vocabulary) {
                column.side = Some(SideKind::Note);
            }
        }
    }
}

fn suspicion(column: &Column) -> Option<Suspicion> {
    column.looks.suspicion().filter(|_| !column.looks.harmless)
}

/// What the user is told about a column that is kept.
pub(crate) fn warning(column: &Column) -> String {
    let notice = "is kept in the remarks and is not matched";
    match suspicion(column) {
        Some(found) => format!("{notice}, but looks like a {}; {}", found.noun(), crate::report::REMEDY),
        None => notice.into(),
    }
}

/// Whether a header is one typo away from a known one. A real word is no typo: `County` is not `Country` misspelt.
fn is_misspelt(header: &str, vocabulary: &Vocabulary) -> bool {
    let is_word =
        words(header).len() == 1 && (Topic::of(header) != Topic::Unknown || unused::is_about_other_things(header));
    let written = Vec::from_iter(key(header).chars());
    let is_near = |known: &str| is_one_typo(&written, &Vec::from_iter(known.chars()));
    !is_word && vocabulary.recognise(header).is_none() && vocabulary.keys().any(is_near)
}

/// Whether two neighbours are swapped, or one letter is added, missing or wrong.
fn is_one_typo(written: &[char], known: &[char]) -> bool {
    let start = written.iter().zip(known).take_while(|(a, b)| a == b).count();
    let (one, other) = (&written[start..], &known[start..]);
    let end = one.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    match (&one[..one.len() - end], &other[..other.len() - end]) {
        ([a, b], [c, d]) => a == d && b == c,
        ([_], [_]) | ([_], []) | ([], [_]) => known.len() >= MISSPELT_CHARS_MIN,
        _ => false,
    }
}
