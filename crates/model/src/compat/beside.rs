//! The released names of [`crate::audit::also_shown`].

pub use crate::audit::also_shown::{AlsoShown as Beside, Inspected};
