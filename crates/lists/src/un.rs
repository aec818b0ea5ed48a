//! The consolidated list of the United Nations Security Council, XML: `CONSOLIDATED_LIST` with `INDIVIDUAL` and
//! `ENTITY`.
//!
//! The reference of an entry is its REFERENCE_NUMBER, such as `QDi.017`. A row in messages is the number of the entry.

use super::published::{Parties, from_xml};
use super::source::Source;
use super::un_entry;

pub(super) const ROOT: &str = "CONSOLIDATED_LIST";

pub(super) fn open(source: Source) -> Parties {
    from_xml(source, ROOT, &["INDIVIDUAL", "ENTITY"], un_entry::party)
}
