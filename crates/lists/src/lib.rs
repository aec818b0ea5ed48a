//! Streaming readers for watchlists and travel document feeds. Each entry becomes a lookout or a document, or is
//! rejected with its file, row, column and reason.
//!
//! A bad row never stops the rest. A problem that puts the whole file in doubt (it is truncated, empty or changes while
//! it is read, or its XML is unclosed or declares entities) is an [`ImportError`] and ends the stream. The caller must
//! then remove nothing, since unread entries have not been delisted.
//!
//! An entry is bounded by `limits::IMPORT_ENTRY_BYTES_MAX`. References and related entities spill to temporary files.

pub mod batches;
pub mod csv;
mod documents;
mod fields;
mod findings;
mod format;
mod lines;
pub mod loads;
mod name;
pub mod ndjson;
pub mod ofac;
mod ofac_numbers;
mod ofac_remarks;
mod ofac_terms;
mod options;
mod packed;
mod papers;
mod prose;
mod published;
mod reader;
mod references;
#[doc(hidden)]
pub mod schemas;
mod source;
mod spill;
mod trees;
pub mod un;
mod un_document;
mod un_entry;
mod watch_list;

#[cfg(test)]
mod csv_test;
#[cfg(test)]
mod documents_test;
#[cfg(test)]
mod ndjson_test;
#[cfg(test)]
mod ofac_test;
#[cfg(test)]
mod tables_test;
#[cfg(test)]
mod un_test;
#[cfg(test)]
mod watch_list_test;

use client::{convert, v1};
use model::base::error::{Invalid, Warning};
use model::base::ids::check_code;
use model::identity::ssn::{self, Ssn};
use model::records::lookout::{DocumentKind, Lookout};

pub use cli_base::error::ImportError;
pub use fields::{COLUMNS, Column};
pub use findings::Findings;
pub use format::{Format, detect};
pub use options::{ReadOptions, TableOptions};
#[doc(hidden)]
pub use options::{mapping, open_by_content};
#[doc(hidden)]
pub use packed::lower_temporary_bytes_max;
#[doc(hidden)]
pub use published::interpol;
pub use reader::{
    Reader, open, open_crossings, open_crossings_with, open_documents, open_documents_with, open_papers, open_subjects,
    open_subjects_with, open_with,
};
pub use table::ColumnReport;

/// An entry of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry<C = Lookout> {
    /// The list's own reference.
    pub reference: String,
    /// The validated content.
    pub content: C,
}

/// What the entries of a list become, and how they are sent.
pub trait Content: Sized + Send + 'static {
    /// The protocol message for an entry.
    type Sent: client::Entry;

    /// Warnings that do not reject the entry.
    fn looks_wrong(&self) -> Vec<Warning>;
    /// Converts the entry of a row to its protocol message.
    fn sent(row: u64, entry: Entry<Self>) -> Self::Sent;
    /// Empties the fields that hold only a default, where the cluster must know that the file left them out.
    fn clear_defaults(_sent: &mut Self::Sent, _was_given: &dyn Fn(&str) -> bool) {}
    /// The source that record ids derive from in an import under this name. None if a client cannot tell.
    #[doc(hidden)]
    fn source_of_ids(_name: &str) -> Option<String> {
        None
    }
}

impl Content for Lookout {
    type Sent = v1::ImportEntry;

    fn looks_wrong(&self) -> Vec<Warning> {
        self.warnings()
    }

    fn source_of_ids(name: &str) -> Option<String> {
        Some(name.to_string())
    }

    fn sent(row: u64, entry: Entry) -> v1::ImportEntry {
        v1::ImportEntry { row, source_ref: entry.reference, lookout: Some(convert::lookout_to(&entry.content)) }
    }
}

/// An entry that cannot be imported.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Rejection {
    /// Name of the file.
    pub file: String,
    /// The row number from 1, counting the header; for XML, the number of the entry.
    pub row: u64,
    /// The column or field at fault, if there is a single one.
    pub column: Option<String>,
    /// What is wrong. Never holds a name or a document number.
    pub reason: String,
    /// The entry's reference, if valid. A rejected entry is still listed, so its stored record must not be removed.
    pub reference: Option<String>,
}

/// What a list yields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Item<C = Lookout> {
    Entry(Entry<C>),
    Rejected(Rejection),
}

/// A row that cannot become an entry: the column and the reason.
#[derive(Debug)]
struct Fault {
    column: Option<String>,
    reason: String,
    reference: Option<String>,
}

impl Fault {
    fn new(column: &str, reason: impl Into<String>) -> Self {
        Self { column: Some(column.to_string()), reason: reason.into(), reference: None }
    }

    fn row(reason: impl Into<String>) -> Self {
        Self { column: None, reason: reason.into(), reference: None }
    }

    /// Attaches the entry's reference. An invalid one is dropped: it may be huge or contain terminal controls.
    fn of(self, reference: &str) -> Self {
        let checked = check_code("reference", reference).is_ok().then(|| reference.to_string());
        Self { reference: checked.or(self.reference), ..self }
    }

    fn at<C>(self, file: &str, row: u64) -> Item<C> {
        let Self { column, reason, reference } = self;
        Item::Rejected(Rejection { file: file.to_string(), row, column, reason, reference })
    }
}

impl From<Invalid> for Fault {
    fn from(invalid: Invalid) -> Self {
        Self { column: Some(fields::column_of(&invalid.field)), reason: invalid.reason, reference: None }
    }
}

/// Validates a whole entry: its reference must be a code, and its lookout must be within the limits.
fn checked(reference: &str, mut lookout: Lookout, column: &'static str) -> Result<Entry, Fault> {
    check_code(column, reference).map_err(|e| Fault::new(column, e.reason))?;
    protect_ssns(&mut lookout);
    match lookout.validate() {
        Ok(()) => Ok(Entry { reference: reference.to_string(), content: lookout }),
        Err(invalid) => Err(Fault::from(invalid).of(reference)),
    }
}

/// Masks Social Security numbers in remarks, and reclassifies other numbers that a list labels as such.
fn protect_ssns(lookout: &mut Lookout) {
    for document in &mut lookout.documents {
        let number = &document.number;
        if document.kind == DocumentKind::SocialSecurity && Ssn::read(number).is_none() && !ssn::is_masked(number) {
            document.kind = DocumentKind::NationalId;
        }
    }
    lookout.remarks = lookout.remarks.take().map(|remarks| ssn::guarded_text(&remarks));
}

/// Shortens a list's text and removes control characters, for use in a message.
fn shown(text: &str, chars_max: usize) -> String {
    text.chars().filter(|c| !c.is_control()).take(chars_max).collect()
}

#[cfg(test)]
mod test_support {
    //! Helpers that read text as a list, for the parser tests.

    use std::path::Path;

    use super::*;

    /// All items of a list, and the error that ended it, if one did.
    pub(super) fn items(format: Format, path: &Path) -> (Vec<Item>, Option<ImportError>) {
        let mut items = Vec::new();
        for item in open(format, path).expect("opens") {
            match item {
                Ok(item) => items.push(item),
                Err(error) => return (items, Some(error)),
            }
        }
        (items, None)
    }

    /// The items of a list given as its text.
    pub(super) fn read(format: Format, text: impl AsRef<[u8]>) -> (Vec<Item>, Option<ImportError>) {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("list");
        std::fs::write(&path, text).expect("writes");
        items(format, &path)
    }

    /// The lookouts of items, none of which may be rejected.
    pub(super) fn lookouts(items: Vec<Item>) -> Vec<Lookout> {
        let lookout = |item| match item {
            Item::Entry(entry) => entry.content,
            Item::Rejected(rejection) => panic!("{rejection:?}"),
        };
        items.into_iter().map(lookout).collect()
    }

    /// Row, column and reason of an item that must be a rejection.
    pub(super) fn rejection(item: &Item) -> (u64, &str, &str) {
        match item {
            Item::Rejected(r) => (r.row, r.column.as_deref().unwrap_or(""), r.reason.as_str()),
            Item::Entry(entry) => panic!("not rejected: {entry:?}"),
        }
    }
}
