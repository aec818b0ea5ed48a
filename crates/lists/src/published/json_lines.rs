//! Files with one JSON object a line.

use std::io::BufRead;

use serde_json::Value;

use crate::lines::{self, Line};
use crate::{Fault, ImportError, csv, prose};

/// Yields the number and the object of each line that is not blank.
pub(super) struct JsonLines<R> {
    file: String,
    input: R,
    buffer: Vec<u8>,
    row: u64,
}

type Object = (u64, Result<Value, Fault>);

impl<R: BufRead> JsonLines<R> {
    pub fn new(file: String, input: R) -> Self {
        Self { file, input, buffer: Vec::new(), row: 0 }
    }

    fn read(&mut self) -> Result<Option<Object>, ImportError> {
        loop {
            self.row += 1;
            let line = lines::next(&mut self.input, &mut self.buffer);
            let ended = match line.map_err(|source| ImportError::Io { file: self.file.clone(), source })? {
                Line::End => return Ok(None),
                Line::TooLong => return Ok(Some((self.row, Err(Fault::row(csv::too_long()))))),
                Line::Whole { ended } => ended,
            };
            let text = self.buffer.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.buffer).trim_ascii();
            let cause = match serde_json::from_slice::<Value>(text) {
                _ if text.is_empty() => continue,
                Ok(value) if value.is_object() => return Ok(Some((self.row, Ok(value)))),
                Ok(_) => "is not a JSON object".to_string(),
                Err(error) if error.is_eof() && !ended => {
                    let reason = "the last line is incomplete".into();
                    return Err(ImportError::Truncated { file: self.file.clone(), row: self.row, reason });
                }
                Err(error) => format!("is not valid JSON at column {}", error.column()),
            };
            return Ok(Some((self.row, Err(Fault::row(format!("{cause}; write one object a line, in UTF-8"))))));
        }
    }
}

impl<R: BufRead> Iterator for JsonLines<R> {
    type Item = Result<Object, ImportError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}

/// The elements of an array, or the value itself.
pub fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// The strings and numbers among [`elements`], each on one line.
pub fn texts(value: &Value) -> impl Iterator<Item = String> {
    elements(value).iter().filter_map(|value| match value {
        Value::String(text) => Some(prose::one_line(text)),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    })
}

/// The first of [`texts`]; empty if there is none.
pub fn text(value: &Value) -> String {
    texts(value).next().unwrap_or_default()
}
