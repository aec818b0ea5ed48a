//! Describes a match, or the lack of one, for an officer.

pub(crate) mod explanation;
pub(crate) mod sentence;
pub(crate) mod word_matches;
pub(crate) mod written;
