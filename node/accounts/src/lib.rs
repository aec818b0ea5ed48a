//! The services of a node for users, agreements, disclosures and sessions. Internal to `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

mod disclosures;
mod people;
mod portal;
mod proposals;
mod sessions;
mod wiring;

pub use wiring::Services;
