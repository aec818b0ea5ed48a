//! The services of a node for users, agreements, disclosures and sessions. Internal to `portcullis-node`.

#![doc(hidden)]
// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

mod disclosures;
mod people;
mod portal;
mod proposals;
mod sessions;
mod wiring;

pub use wiring::Services;
