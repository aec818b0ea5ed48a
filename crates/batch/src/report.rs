//! The report of a batch: the user's columns, followed by the result. It is written to a temporary file, and appears at
//! its path only when it is complete.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::directory_of;
use table::limits::{COLUMNS_MAX, SHEET_ROWS_MAX};
use table::{Field, Input, Kind, OutputFormat, Purpose, Schema, Table, Value, Writer};

use crate::outcome::{Outcome, RowResult};

/// Titles and widths of the added columns.
const ADDED: [(&str, u16); 13] = [
    ("Outcome", 12),
    ("Matched name", 28),
    ("Score", 8),
    ("Action", 20),
    ("Explanation", 60),
    ("Receipt", 34),
    ("Matched list", 14),
    ("Matched reference", 18),
    ("Other matches", 40),
    ("Screening notes", 40),
    ("Listed identifiers", 50),
    ("Cleared earlier", 14),
    ("Earlier decisions", 50),
];

/// A report that is being written.
pub struct Report {
    path: PathBuf,
    sheet: Sheet<File>,
}

/// The content of a report.
pub struct Sheet<W: Write> {
    writer: Writer<W>,
    /// The number of the user's columns.
    width: usize,
}

fn failed(path: &Path, error: table::Error) -> CliError {
    CliError::Failed(format!("--report: {}: {error}", path.display()))
}

impl Report {
    /// Checks that a report can be written to a path, and removes an earlier report from it, so that a run that fails
    /// leaves no results. Any other file stays until the new report replaces it.
    pub fn clear(path: &Path) -> Result<(), CliError> {
        draft(path)?;
        const FIELDS: &[Field] =
            &[Field::new("Matched reference", Kind::Reference, ""), Field::new("Screening notes", Kind::Text, "")];
        let schema = Schema { fields: FIELDS, purpose: Purpose::Screening };
        let old = Input::open(path).and_then(|input| Table::open(&input, schema, &table::Options::default()));
        if old.is_ok_and(|old| FIELDS.iter().all(|field| old.has(field.name))) {
            std::fs::remove_file(path).map_err(|error| CliError::path(path, error))?;
        }
        Ok(())
    }

    /// Starts the report on a table.
    pub fn create(path: &Path, table: &Table) -> Result<Self, CliError> {
        let (file, format) = draft(path)?;
        let width = table.headers().len();
        if format == OutputFormat::Xlsx && (table.row_count() >= SHEET_ROWS_MAX || width + ADDED.len() > COLUMNS_MAX) {
            let reason = format!("a sheet holds {SHEET_ROWS_MAX} rows and {COLUMNS_MAX} columns; write a .csv report");
            return Err(CliError::flag("--report", reason));
        }
        let sheet = Sheet::new(file, format, table, &[]).map_err(|error| failed(path, error))?;
        Ok(Self { path: path.to_path_buf(), sheet })
    }

    /// Adds the next row.
    pub fn push(&mut self, cells: &[String], result: &RowResult, is_resumed: bool) -> Result<(), CliError> {
        self.sheet.push(cells, result, is_resumed, &[]).map_err(|error| failed(&self.path, error))
    }

    /// Puts the complete report in place, readable only by its owner.
    pub fn finish(self) -> Result<(), CliError> {
        let mut draft = self.sheet.finish().map_err(|error| failed(&self.path, error))?;
        let mut persist_report = || -> io::Result<()> {
            let mut file = tempfile::Builder::new().prefix(".portcullis-").tempfile_in(directory_of(&self.path))?;
            draft.rewind()?;
            io::copy(&mut draft, file.as_file_mut())?;
            file.as_file().sync_all()?;
            Ok(file.persist(&self.path).map(drop)?)
        };
        persist_report().map_err(|error| CliError::path(&self.path, error))
    }
}

impl<W: Write + Send> Sheet<W> {
    /// Writes the header. `extra` has the titles and widths of columns after the result.
    pub fn new(output: W, format: OutputFormat, table: &Table, extra: &[(&str, u16)]) -> Result<Self, table::Error> {
        let mut columns: Vec<(String, u16)> = table.headers().into_iter().map(|header| (header, 20)).collect();
        let width = columns.len();
        for &(title, characters) in ADDED.iter().chain(extra) {
            // Rename an input column with the same title, so that an old outcome cannot be mistaken for the new one.
            for (header, _) in columns.iter_mut().filter(|(header, _)| header.trim().eq_ignore_ascii_case(title)) {
                header.push_str(" (input)");
            }
            columns.push((title.to_string(), characters));
        }
        Ok(Self { writer: Writer::new(output, format, &columns)?, width })
    }

    /// Adds the next row.
    pub fn push(
        &mut self,
        cells: &[String],
        result: &RowResult,
        is_resumed: bool,
        extra: &[&str],
    ) -> Result<(), table::Error> {
        let mut notes = result.notes();
        if is_resumed {
            notes.push("answered by an earlier run".into());
        }
        if cells.len() > self.width {
            notes.push(format!("cells beyond the header: {}", cells[self.width..].join(", ")));
        }
        let (first, explanation, others) = (result.matches().next(), result.explanation(), result.other_matches());
        let (receipts, notes) = (result.receipts.join(" "), notes.join("; "));
        let (listed, earlier) = (result.listed_identifiers(), result.earlier_decisions());
        let added: [Value; ADDED.len()] = [
            match result.outcome() {
                Outcome::Hit => Value::Coloured("hit", 0xff_c7_ce),
                Outcome::Possible => Value::Coloured("possible", 0xff_eb_9c),
                Outcome::NotChecked => Value::Coloured("not checked", 0xf8_cb_ad),
                Outcome::Clear => Value::Text("clear"),
            },
            text(first.map(|it| &it.name)),
            first.map_or(Value::Text(""), |it| Value::Number(it.score)),
            first.map_or(Value::Text(result.document_state.as_ref().map_or("", |_| "refer")), |it| {
                Value::Text(&it.action)
            }),
            Value::Text(&explanation),
            Value::Text(&receipts),
            text(first.and_then(|it| it.source.as_ref())),
            text(first.map(|it| it.source_ref.as_ref().unwrap_or(&it.id))),
            Value::Text(&others),
            Value::Text(&notes),
            Value::Text(&listed),
            Value::Text(result.cleared_earlier()),
            Value::Text(&earlier),
        ];
        let input_cells = (0..self.width).map(|at| text(cells.get(at)));
        self.writer.push(input_cells.chain(added).chain(extra.iter().map(|text| Value::Text(text))))
    }

    pub fn finish(self) -> Result<W, table::Error> {
        self.writer.finish()
    }
}

fn text(text: Option<&String>) -> Value<'_> {
    Value::Text(text.map_or("", String::as_str))
}

/// A temporary file beside the report. It has no name, so a run that is killed leaves no personal data behind.
fn draft(path: &Path) -> Result<(File, OutputFormat), CliError> {
    let wrong = |reason: &str| CliError::flag("--report", format!("{}: {reason}", path.display()));
    let format = OutputFormat::of(path).ok_or_else(|| wrong("must end in .xlsx or .csv"))?;
    if path.exists() && !path.is_file() {
        return Err(wrong("is not a regular file; choose another name"));
    }
    let file = tempfile::tempfile_in(directory_of(path));
    Ok((file.map_err(|error| wrong(&format!("cannot be created in that directory: {}", error.kind())))?, format))
}
