//! Converts between messages and interface items, without I/O or a clock. `docs/integrate/adapters.md` describes the formats.

mod delimited;
#[cfg(test)]
mod format_test;
mod item;
mod json;
mod niem;
pub(crate) mod nist_itl;
mod paths;
mod paxlst;

use model::base::error::Invalid;
use proto::v1::{Interface, InterfaceItem};

/// The maximum size of an inbound message.
pub const BYTES_MAX: usize = 8 << 20;
/// The maximum number of items in an inbound message.
const ITEMS_MAX: usize = 50_000;
/// The maximum number of unreadable items in a message. Each becomes a dead letter.
const REJECTED_MAX: usize = 500;
/// The maximum number of JSON values or XML elements in a message, which take far more memory than their text.
const VALUES_MAX: usize = 500_000;
/// The maximum size of all decoded items. It exceeds the message size because each item repeats the CSV column names.
const DECODED_BYTES_MAX: usize = 4 * BYTES_MAX;
const REASON_CHARS_MAX: usize = 300;

/// How items are written in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Json,
    Csv,
    Edifact,
    Niem,
}

/// Why a whole message cannot be read or written. It names positions and fields, but no values.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    #[error("the message has more than {limit} {what}")]
    TooLarge { what: &'static str, limit: usize },
    #[error("the message cannot be read: {}", one_line(.0))]
    Unreadable(String),
    #[error("an item cannot be written: {0}")]
    Unwritable(#[from] Invalid),
}

/// The content of a message.
#[derive(Debug, Default)]
pub struct Decoded {
    pub items: Vec<InterfaceItem>,
    /// For each item, its row, line or position in the message, from 1.
    pub rows: Vec<u64>,
    pub rejected: Vec<Rejected>,
    bytes: usize,
}

/// An item that cannot be read.
#[derive(Debug)]
pub struct Rejected {
    /// Its row, the field and the cause.
    pub reason: String,
    /// The item as a message of its own.
    pub payload: Vec<u8>,
}

impl Format {
    /// The format that a declaration names.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "json" | "" => Some(Self::Json),
            "csv" => Some(Self::Csv),
            "edifact" => Some(Self::Edifact),
            "niem" => Some(Self::Niem),
            _ => None,
        }
    }

    pub fn content_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::Csv => "text/csv; charset=utf-8",
            Self::Edifact => "application/edifact",
            Self::Niem => "application/xml",
        }
    }

    pub fn extension(self) -> &'static str {
        match self {
            Self::Json => "json",
            Self::Csv => "csv",
            Self::Edifact => "edi",
            Self::Niem => "xml",
        }
    }

    /// The most items to put in one message.
    pub fn items_max(self) -> usize {
        match self {
            Self::Json | Self::Csv => 1_000,
            Self::Edifact | Self::Niem => 250,
        }
    }

    /// Writes a message. The same items always give the same bytes.
    pub fn encode(self, interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, FormatError> {
        let message = match self {
            Self::Json => json::encode(interface, items)?,
            Self::Csv => delimited::encode(items)?,
            Self::Edifact => paxlst::encode(interface, items)?,
            Self::Niem => niem::encode(interface, items)?,
        };
        within(message.len(), BYTES_MAX, "bytes")?;
        Ok(message)
    }

    /// Reads a message. Types and the content of `data` are checked by the node.
    pub fn decode(self, message: &[u8]) -> Result<Decoded, FormatError> {
        within(message.len(), BYTES_MAX, "bytes")?;
        match self {
            Self::Json => json::decode(utf8(message)?),
            Self::Csv => delimited::decode(message),
            Self::Edifact => Err(unreadable("EDIFACT holds manifests, not items")),
            Self::Niem => niem::decode(utf8(message)?),
        }
    }
}

impl Decoded {
    /// Adds the item of a row or, if it is unreadable, its payload.
    fn push(
        &mut self,
        row: u64,
        item: Result<InterfaceItem, Invalid>,
        payload: impl FnOnce() -> Vec<u8>,
    ) -> Result<(), FormatError> {
        match item {
            Ok(item) => {
                self.bytes += item.data.len();
                self.items.push(item);
                self.rows.push(row);
            }
            Err(_) if self.rejected.len() == REJECTED_MAX => {
                let first = &self.rejected[0].reason;
                return Err(unreadable(format!("more than {REJECTED_MAX} rows are bad, starting with {first}")));
            }
            Err(Invalid { field, reason }) => {
                let payload = payload();
                self.bytes += payload.len();
                self.rejected.push(Rejected { reason: one_line(&format!("row {row}: {field}: {reason}")), payload });
            }
        }
        within(self.items.len(), ITEMS_MAX, "items")?;
        within(self.bytes, DECODED_BYTES_MAX, "bytes of records")
    }
}

fn within(count: usize, limit: usize, what: &'static str) -> Result<(), FormatError> {
    if count > limit { Err(FormatError::TooLarge { what, limit }) } else { Ok(()) }
}

fn unreadable(cause: impl ToString) -> FormatError {
    FormatError::Unreadable(cause.to_string())
}

fn invalid(field: &str, cause: impl ToString) -> Invalid {
    Invalid::new(field, cause.to_string())
}

fn utf8(message: &[u8]) -> Result<&str, FormatError> {
    let text =
        str::from_utf8(message).map_err(|it| unreadable(format!("byte {} is not UTF-8", it.valid_up_to() + 1)))?;
    Ok(text.trim_start_matches('\u{feff}'))
}

/// A reason that is safe to log, although it may quote the sender's field names.
fn one_line(reason: &str) -> String {
    let mut chars =
        reason.chars().map(|c| if c.is_control() || model::base::printable::is_active(c) { ' ' } else { c });
    let mut line: String = chars.by_ref().take(REASON_CHARS_MAX).collect();
    line.extend(chars.next().map(|_| '…'));
    line
}
