//! Finds the candidates of a query in the indexes.

pub(crate) mod leads;
pub(crate) mod near;
pub(crate) mod plan;
pub(crate) mod row_match;
pub(crate) mod segments;
pub(crate) mod sieve;
