//! Reads and writes the biographic and face records of ANSI/NIST-ITL, in its traditional encoding.
//!
//! [`Transaction`] is the encoding. [`Item`] is a transaction as a lookout or subject record, by the type-2 fields of the
//! FBI's EBTS. `docs/integrate/nist-itl.md` lists the fields.

// Internal to the product, and no part of its released interface.
#![doc(hidden)]

#[cfg(test)]
mod nist_test;
mod read;
mod transaction;
mod write;

pub use crate::transaction::{BYTES_MAX, Record, Transaction};

/// Why a transaction cannot be read or written. It quotes no value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {cause}")]
pub struct Error {
    /// A tag such as `2.018`, or a record's position.
    pub field: String,
    pub cause: String,
}

impl Error {
    fn new(field: impl Into<String>, cause: impl Into<String>) -> Self {
        Self { field: field.into(), cause: cause.into() }
    }

    fn at(kind: u8, field: u32, cause: impl Into<String>) -> Self {
        Self::new(format!("{kind}.{field:03}"), cause)
    }
}

/// An item of an interface.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Item {
    /// `lookout` or `screening`.
    pub data_type: String,
    pub reference: String,
    pub version: u64,
    /// The record as the API's JSON, with its `photograph` in Base64. None for a deletion.
    pub data: Option<serde_json::Map<String, serde_json::Value>>,
}

/// What the type-1 record of an outbound transaction says.
#[derive(Debug, Clone, Copy)]
pub struct Heading<'a> {
    pub sender: &'a str,
    pub recipient: &'a str,
    pub control_number: &'a str,
    /// In RFC 3339 and UTC.
    pub at: &'a str,
}

/// The numbers of type-2 fields.
mod field {
    pub const FBI_NUMBER: u32 = 14;
    pub const STATE_ID: u32 = 15;
    pub const SOCIAL_SECURITY: u32 = 16;
    pub const OTHER_NUMBERS: u32 = 17;
    pub const NAME: u32 = 18;
    pub const ALIASES: u32 = 19;
    pub const BIRTH_PLACE: u32 = 20;
    pub const CITIZENSHIP: u32 = 21;
    pub const BIRTH_DATES: u32 = 22;
    pub const SEX: u32 = 24;
    pub const REASON: u32 = 37;
    pub const SEARCH_RESULT: u32 = 59;
    pub const NOTE: u32 = 88;
    // EBTS has no fields for the rest, so these numbers are our own.
    pub const REFERENCE: u32 = 701;
    pub const VERSION: u32 = 702;
    pub const OPERATION: u32 = 703;
    pub const TYPE: u32 = 704;
    pub const DATA: u32 = 705;

    /// The fields that hold one kind of document number.
    pub const NUMBERS: [(u32, &str); 3] =
        [(FBI_NUMBER, "fbi-number"), (STATE_ID, "state-id"), (SOCIAL_SECURITY, "social-security")];
    /// The prefixes in [`OTHER_NUMBERS`], and their kinds of document.
    pub const PREFIXES: [(&str, &str); 2] = [("PP", "passport"), ("AR", "alien-number")];
}

const PHOTOGRAPH: &str = "photograph";
