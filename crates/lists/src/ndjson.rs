//! Lists in NDJSON: one JSON object per line, with the CSV columns as fields.
//!
//! A multi-valued field is an array of strings or a single string. An integer is read as its digits, and null means no
//! value. An unknown field rejects its line, since ignoring it could silently lose an identifier.

use std::io::BufReader;

use serde_json::Value;

use super::fields::{self, Fields, Listed};
use super::lines::{self, Line};
use super::reader::Entries;
use super::source::{Counted, Source};
use super::{Column, Fault, ImportError, Item, csv, shown};

/// Reads an NDJSON list.
pub(super) struct Ndjson {
    file: String,
    input: BufReader<Counted>,
    line: u64,
    buffer: Vec<u8>,
    /// The values of the line read last.
    fields: Fields,
}

impl Ndjson {
    pub(super) fn new(source: Source) -> Self {
        Self { file: source.name, input: source.input, line: 0, buffer: Vec::new(), fields: Fields::new(&[]) }
    }
}

impl<C: Listed> Entries<C> for Ndjson {
    fn place(&self) -> (String, u64) {
        (self.file.clone(), self.line)
    }

    fn was_given(&self, column: &str) -> bool {
        self.fields.first(column).is_some()
    }

    fn next_item(&mut self) -> Result<Option<Item<C>>, ImportError> {
        loop {
            self.line += 1;
            let read = lines::next(&mut self.input, &mut self.buffer);
            let fault = match read.map_err(|source| ImportError::Io { file: self.file.clone(), source })? {
                Line::End => return Ok(None),
                Line::TooLong => Fault::row(csv::too_long()),
                Line::Whole { ended } => {
                    let text = self.buffer.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.buffer);
                    if text.iter().all(u8::is_ascii_whitespace) {
                        continue;
                    }
                    match entry(text, &mut self.fields) {
                        Ok(entry) => return Ok(Some(Item::Entry(entry))),
                        Err(Bad::Incomplete) if !ended => {
                            let (file, reason) = (self.file.clone(), "the last line is incomplete".into());
                            return Err(ImportError::Truncated { file, row: self.line, reason });
                        }
                        Err(Bad::Incomplete) => Fault::row("is an incomplete JSON object"),
                        Err(Bad::Fault(fault)) => fault,
                    }
                }
            };
            return Ok(Some(fault.at(&self.file, self.line)));
        }
    }
}

enum Bad {
    Incomplete,
    Fault(Fault),
}

impl From<Fault> for Bad {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

fn entry<C: Listed>(line: &[u8], values: &mut Fields) -> Result<super::Entry<C>, Bad> {
    let value: Value = serde_json::from_slice(line).map_err(|e| match e.classify() {
        serde_json::error::Category::Eof => Bad::Incomplete,
        // The parser's own text may quote the line, which holds names.
        _ => Fault::row(format!("is not JSON, at column {}", e.column())).into(),
    })?;
    let Value::Object(object) = value else { return Err(Fault::row("is not a JSON object").into()) };
    *values = Fields::new(C::COLUMNS);
    let read = object.iter().try_for_each(|(key, value)| field(values, C::COLUMNS, key, value));
    let entry = read.and_then(|()| values.entry());
    Ok(entry.map_err(|fault| match object.get(C::COLUMNS[0].name).map(text) {
        Some(Some(reference)) => fault.of(reference.trim_matches(' ')),
        _ => fault,
    })?)
}

fn field(values: &mut Fields, columns: &[Column], key: &str, value: &Value) -> Result<(), Fault> {
    let Some(at) = fields::position(columns, key) else {
        let known = fields::names(columns);
        return Err(Fault::new(&shown(key, 40), format!("is not a known field; use one of {known}")));
    };
    let column = columns[at];
    match value {
        Value::Array(array) if column.many => array.iter().try_for_each(|value| add(values, at, column, value)),
        value => add(values, at, column, value),
    }
}

fn add(fields: &mut Fields, at: usize, column: Column, value: &Value) -> Result<(), Fault> {
    let reason = match value {
        Value::Null => return Ok(()),
        value => match text(value) {
            Some(text) => {
                fields.add(at, &text);
                return Ok(());
            }
            None if value.is_number() => "is a number that JSON cannot represent exactly; write it as a string",
            None if value.is_array() && !column.many => "takes one value",
            None => "must be a string",
        },
    };
    Err(Fault::new(column.name, reason))
}

/// A string, or the digits of an integer. Other numbers are refused, since parsers keep only about 15 of their digits.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if number.is_u64() || number.is_i64() => Some(number.to_string()),
        _ => None,
    }
}
