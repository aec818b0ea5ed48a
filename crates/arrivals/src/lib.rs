//! Reads the notices of vessels (eNOAD) and private aircraft (eAPIS), and writes their acknowledgements.
//!
//! A fault in a person's data becomes one of that person's `problems`, and never removes the person. A fault in the
//! syntax or in the journey fails the whole message. Neither format has a cancellation or an acknowledgement, so those
//! follow our own `arrivals.xsd`.

// Internal to the product, and no part of its released interface.
#![doc(hidden)]

mod acknowledgement;
#[cfg(feature = "api")]
mod api;
mod cancellation;
mod eapis;
mod enoad;
mod fields;
mod notice;
mod person;
mod read;

pub use acknowledgement::{Acknowledgement, Outcome, Status};
pub use notice::{Action, Document, Error, Journey, Kind, Notice, Traveller};
pub use read::{BYTES_MAX, read, recognise};
