//! Tells the user how the columns of a file were understood.

use std::fmt;

use serde::Serialize;

use crate::DateOrder;
use crate::error::listed;

/// How a table was read. It holds headers, but no values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ColumnReport {
    /// Present for a workbook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    /// Present for text, like `encoding`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delimiter: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encoding: Option<String>,
    /// Rows above it are skipped. 0 if there is no header.
    pub header_row: u64,
    pub used: Vec<UsedColumn>,
    pub unused: Vec<UnusedColumn>,
}

/// A column and its field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UsedColumn {
    pub header: String,
    pub field: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
}

/// A column that is not read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UnusedColumn {
    pub header: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub looks_like: Option<Suspicion>,
}

/// What an unused column seems to hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suspicion {
    Name,
    Number,
    BirthDate,
}

/// What to do about a suspicious column.
pub(crate) const REMEDY: &str = "map it with --column 'HEADER=FIELD', or give --ignore-column";

impl Suspicion {
    pub(crate) fn noun(self) -> &'static str {
        ["name", "number", "birth date"][self as usize]
    }

    pub(crate) fn reason(self) -> String {
        format!("is not used but looks like a {}; {REMEDY}", self.noun())
    }
}

impl fmt::Display for ColumnReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let layout = [
            self.sheet.as_ref().map(|sheet| format!("sheet `{sheet}`")),
            self.delimiter.map(|delimiter| format!("{delimiter}-separated")),
            self.encoding.clone(),
            (self.header_row == 0).then(|| "no header".to_string()),
            (self.header_row > 1).then(|| format!("header in row {}, rows above it skipped", self.header_row)),
        ];
        write!(f, "columns ({}):", layout.into_iter().flatten().collect::<Vec<_>>().join(", "))?;
        for (at, UsedColumn { header, field, date_order }) in self.used.iter().enumerate() {
            f.write_str(if at == 0 { " " } else { ", " })?;
            if header != field {
                write!(f, "`{header}` as ")?;
            }
            f.write_str(field)?;
            if let Some(order) = date_order {
                write!(f, " ({order})")?;
            }
        }
        if !self.unused.is_empty() {
            write!(f, "; not used: {}", listed(self.unused.iter().map(|column| &column.header)))?;
        }
        Ok(())
    }
}
