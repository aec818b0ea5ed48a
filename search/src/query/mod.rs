//! Turns input into queries, and prepares queries and records for comparison.

pub mod entity;
mod licence;
pub mod prepared;
pub mod presented;
pub mod travel_document;
pub(crate) mod words;
