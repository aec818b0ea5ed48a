//! Screens a table of travellers: rows become queries, and answers become resumable JSON lines and a report.
//!
//! A single `portcullis screen` uses the same [`query`] and [`answer`] types as a row of a batch.

pub mod answer;
pub mod bounded;
#[doc(hidden)]
pub mod outcome;
mod particulars;
pub mod query;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod results;
#[doc(hidden)]
pub mod review;
pub mod rows;
#[doc(hidden)]
pub mod screening;
mod sides;
pub mod sink;
#[doc(hidden)]
pub mod travellers;
pub mod window;

#[cfg(test)]
mod travellers_test;
