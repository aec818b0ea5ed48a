//! Screening a table of travellers: rows become queries, and answers become resumable JSON lines and a report.

pub mod bounded;
pub(crate) mod report;
pub(crate) mod results;
pub mod rows;
pub(crate) mod screening;
pub mod sink;
pub(crate) mod travellers;
pub(crate) mod verdict;
pub mod window;

#[cfg(test)]
mod travellers_test;
