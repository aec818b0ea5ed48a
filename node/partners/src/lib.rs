//! The services of a node for carriers, feeds, partner interfaces and federation. Internal to `portcullis-node`.

#![doc(hidden)]
// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

mod faces;
mod federation;
mod feeds;
mod interfaces;
mod manifests;
mod wiring;

pub use wiring::Services;
