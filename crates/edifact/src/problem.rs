//! Faults in an input. Their texts quote no personal data.

use std::fmt;

use serde::Serialize;

/// A fault and its place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Problem {
    /// The message's number in the input, from 1; 0 for a fault outside any message.
    pub message: u32,
    /// The segment's number in its message. UNH is 1.
    pub segment: u32,
    /// Empty if the segment has no known tag.
    pub tag: &'static str,
    pub cause: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { message, segment, tag, cause } = self;
        match (message, *tag) {
            (0, _) => f.write_str(cause),
            (_, "") => write!(f, "message {message}, segment {segment}: {cause}"),
            _ => write!(f, "message {message}, segment {segment} ({tag}): {cause}"),
        }
    }
}

/// Why nothing was read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("the input has more than {limit} {what}; send it in parts")]
    TooLarge { what: &'static str, limit: usize },
    #[error("the input holds no EDIFACT message: no UNH segment was found")]
    NoMessage,
    #[error("{0}")]
    Unreadable(Problem),
}

pub(crate) fn check_limit(count: usize, limit: usize, what: &'static str) -> Result<(), ReadError> {
    if count > limit { Err(ReadError::TooLarge { what, limit }) } else { Ok(()) }
}
