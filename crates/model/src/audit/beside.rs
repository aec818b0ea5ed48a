//! The released names of [`super::also_shown`].

pub use super::also_shown::{AlsoShown as Beside, Inspected};
