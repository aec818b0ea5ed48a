//! Reads and writes tables: delimited text and xlsx.

mod encoding;
pub mod limits;
mod records;

pub use encoding::Encoding;
pub use records::{Flaw, Record, Records};
