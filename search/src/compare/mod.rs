//! Compares two words, two names or two birth dates. `score` weighs the results.

pub mod align;
pub mod birth;
pub(crate) mod copy;
pub(crate) mod distance;
pub(crate) mod firm;
pub(crate) mod kinship;
pub(crate) mod pair;
pub(crate) mod sums;
