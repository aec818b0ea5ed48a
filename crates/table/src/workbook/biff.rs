//! Reads from the raw xls (BIFF) records what the xls library does not expose: the size of the shared text, and number
//! formats.

use std::collections::HashMap;

use super::value::Pattern;
use crate::limits::{TABLES_MAX, XLS_CELLS_MAX};

/// Record types: the shared strings, the continuation of a record, and a cell with a shared string.
const SST: u16 = 0xfc;
const CONTINUE: u16 = 0x3c;
const LABEL_SST: u16 = 0xfd;
/// A number format, a style that uses one, a sheet's position, and the end of a sheet.
const FORMAT: u16 = 0x41e;
const XF: u16 = 0xe0;
const BOUND_SHEET: u16 = 0x85;
const EOF: u16 = 0x0a;
/// Cells with a number: in full, packed, and a run of packed ones.
const NUMBER: u16 = 0x203;
const RK: u16 = 0x27e;
const MUL_RK: u16 = 0xbd;

/// The type and the body of each record.
fn records(mut stream: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let (kind, body);
        (kind, (body, stream)) = (word(stream, 0)?, stream.get(4..)?.split_at_checked(word(stream, 2)?.into())?);
        Some((kind, body))
    })
}

fn word(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..)?.first_chunk().copied().map(u16::from_le_bytes)
}

/// The cells whose number format is a [`Pattern`].
#[derive(Default)]
pub(super) struct Formats {
    patterns: HashMap<u16, Pattern>,
    /// By sheet, row and column.
    cells: HashMap<(usize, u32, u32), u16>,
}

impl Formats {
    pub(super) fn of(stream: &[u8]) -> Self {
        let part = |start: usize| records(stream.get(start..).unwrap_or_default()).take_while(|(kind, _)| *kind != EOF);
        let of_kind = |wanted| part(0).filter(move |(kind, _)| *kind == wanted).map(|(_, body)| body);
        let mut formats = Self { patterns: of_kind(FORMAT).filter_map(pattern).collect(), ..Self::default() };
        let styles =
            Vec::from_iter(of_kind(XF).map(|body| word(body, 2).filter(|it| formats.patterns.contains_key(it))));
        let starts = of_kind(BOUND_SHEET).map(|body| body.first_chunk().map_or(0, |it| u32::from_le_bytes(*it)));
        for (sheet, start) in starts.enumerate().take(TABLES_MAX) {
            for (kind, body) in part(start as usize).filter(|(kind, _)| [NUMBER, RK, MUL_RK].contains(kind)) {
                let (row, first) = (word(body, 0).unwrap_or(0), word(body, 2).unwrap_or(0));
                for at in 0..if kind == MUL_RK { body.len().saturating_sub(6) / 6 } else { 1 } {
                    let format = word(body, 4 + 6 * at).and_then(|style| *styles.get(usize::from(style))?);
                    let cell_key = (sheet, row.into(), u32::from(first) + at as u32);
                    if let Some(format) = format.filter(|_| formats.cells.len() < XLS_CELLS_MAX) {
                        formats.cells.insert(cell_key, format);
                    }
                }
            }
        }
        formats
    }

    pub(super) fn pattern(&self, sheet: usize, (row, column): (u32, u32)) -> Option<&Pattern> {
        self.patterns.get(self.cells.get(&(sheet, row, column))?)
    }
}

/// Parses a FORMAT record: the format's id, the length of its code, a flag for two-byte characters, and the code.
fn pattern(body: &[u8]) -> Option<(u16, Pattern)> {
    let (flags, text) = body.get(4..)?.split_first()?;
    let letter = |bytes: &[u8]| char::from_u32(word(bytes, 0).unwrap_or(bytes[0].into()).into());
    let code: String = text.chunks(1 + usize::from(flags & 1)).filter_map(letter).collect();
    Some((word(body, 0)?, Pattern::of(&code)?))
}

/// The total number of characters in all cells with a shared string. It can be huge even in a small file, because many
/// cells can refer to one long string.
pub(super) fn shared_text(stream: &[u8]) -> u64 {
    let (mut records, mut lengths, mut total) = (records(stream).peekable(), Vec::new(), 0);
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
            // Each continuation record says whether characters have one byte or two.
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
