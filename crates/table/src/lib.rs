//! Reads and writes tables: delimited text and workbooks.
//!
//! [`Table`] reads a file as people save it and yields the values of a [`Schema`]'s fields. It reads its [`Input`] twice:
//! once to settle what depends on a whole column, and once for the rows. [`Records`] is the layer below, for files with a
//! fixed layout. [`Writer`] writes tables in which text stays text.

mod birth;
mod birth_dates;
mod cell;
mod columns;
mod content;
mod date;
mod encoding;
mod error;
pub mod fields;
mod first_row;
mod form;
mod grid;
mod harmless;
mod header;
mod header_words;
mod input;
mod internet;
mod layout;
pub mod limits;
mod master;
mod month;
mod name;
mod notes;
mod number;
mod phrase;
mod quotes;
mod records;
mod report;
mod row;
mod schema;
mod sheets;
mod side;
mod survey;
mod table;
mod topic;
mod unused;
mod wording;
mod workbook;
mod writer;

pub use cell::keyword;
pub use content::IsCountry;
pub use date::DateOrder;
pub use encoding::Encoding;
pub use error::Error;
pub use input::Input;
pub use quotes::Quotes;
pub use records::{Flaw, Record, Records};
pub use report::{ColumnReport, Suspicion, UnusedColumn, UsedColumn};
pub use row::{Problem, ProblemKind, Row, RowFault};
pub use schema::{Field, Kind, Options, Purpose, Schema};
pub use side::{SideKind, SideValue};
pub use table::Table;
pub use writer::{OutputFormat, Value, Writer};
