//! The one place that writes to stdout: text as it becomes known, or one JSON document at the end. Remarks go to stderr.

use std::collections::BTreeMap;
use std::io::{self, Write};

use comfy_table::{CellAlignment, Table, presets};
use serde::Serialize;

use crate::args::Form;
use crate::error::BenchError;

/// Where the report goes.
#[derive(Debug, Clone, Copy)]
pub struct Output(pub Form);

impl Output {
    /// Prints part of the text report. In JSON mode the final document has it instead.
    pub fn text(self, text: &str) -> Result<(), BenchError> {
        match self.0 {
            Form::Text => line(text),
            Form::Json => Ok(()),
        }
    }

    /// Prints the whole report as JSON. In text mode it has been printed already.
    pub fn document(self, value: &impl Serialize) -> Result<(), BenchError> {
        match self.0 {
            Form::Text => Ok(()),
            Form::Json => line(&serde_json::to_string(value).map_err(|error| BenchError::read("report", error))?),
        }
    }
}

fn line(text: &str) -> Result<(), BenchError> {
    let mut stdout = io::stdout().lock();
    writeln!(stdout, "{text}").and_then(|()| stdout.flush()).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => BenchError::OutputGone,
        _ => BenchError::Io { place: "stdout".into(), source: error },
    })
}

/// Prints a progress note. Write errors are ignored.
pub fn note(text: impl std::fmt::Display) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// A timed window, which ends when this is dropped.
#[must_use = "the window ends when this is dropped"]
pub struct Window(String);

/// Announces the start and the end of a timed window under a name of one word, so that `bench/profile` can attach.
pub fn measuring(name: &str) -> Window {
    let words = name.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let name = Vec::from_iter(words).join("-").to_lowercase();
    note(format!("measuring {name}"));
    Window(name)
}

impl Drop for Window {
    fn drop(&mut self) {
        note(format!("measured {}", self.0));
    }
}

/// Aligned columns under a title: names to the left, figures to the right.
pub fn table<const N: usize>(title: &str, head: [&str; N], rows: &[[String; N]]) -> String {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING).set_header(head).add_rows(rows);
    for (at, column) in table.column_iter_mut().enumerate() {
        column.set_padding((2, 0));
        column.set_cell_alignment(if at == 0 { CellAlignment::Left } else { CellAlignment::Right });
    }
    format!("\n{title}\n{}", table.trim_fmt().trim_end())
}

/// Formats a figure with a precision that suits its size.
pub fn figure(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}

/// Formats error codes with their counts.
pub fn by_code(counts: &BTreeMap<String, u64>) -> String {
    let counts: Vec<String> = counts.iter().map(|(code, count)| format!("{code} {count}")).collect();
    if counts.is_empty() { "-".to_string() } else { counts.join(", ") }
}

/// Formats an optional figure.
pub fn figure_or_none(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_string(), figure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let rows = [["a".to_string(), "1".to_string()], ["longer".to_string(), "23".to_string()]];
        assert_eq!(table("T", ["name", "n"], &rows), "\nT\n  name     n\n  a        1\n  longer  23");
    }

    #[test]
    fn figures_have_few_digits() {
        assert_eq!([0.123, 12.34, 1234.5].map(figure), ["0.12", "12.3", "1234"]);
        assert_eq!(figure_or_none(None), "-");
    }
}
