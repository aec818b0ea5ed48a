//! Scores and grades a record for a query, and bounds that score to select candidates.

pub(crate) mod acquaintance;
pub(crate) mod bound;
pub(crate) mod candidate;
pub(crate) mod evidence;
pub(crate) mod firm;
pub(crate) mod firm_numbers;
pub mod grade;
pub(crate) mod numbers;
pub(crate) mod outline;
pub(crate) mod particulars;
#[cfg(test)]
mod people_test;
pub(crate) mod places;
pub(crate) mod scorer;
