//! What a reader noticed about a file besides its entries.

use table::ColumnReport;

/// Warnings that are kept; the rest are only counted.
const WARNINGS_MAX: usize = 100;

/// Final once the reader has ended.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Findings {
    /// How the columns were understood; none if the file is not a table.
    pub columns: Option<ColumnReport>,
    /// The documented names of the columns that the file has; empty if it is not a table.
    pub fields: Vec<String>,
    /// The first warnings, each with its file and its row or column.
    pub warnings: Vec<String>,
    pub warning_count: u64,
    /// Why entries may be missing. An import must then remove nothing.
    pub incomplete: Option<String>,
}

impl Findings {
    pub(super) fn warn(&mut self, warnings: Vec<String>) {
        self.warning_count += warnings.len() as u64;
        self.warnings.extend(warnings.into_iter().take(WARNINGS_MAX - self.warnings.len()));
    }
}
