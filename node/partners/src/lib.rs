//! The services of a node for carriers, feeds, partner interfaces and federation. Internal to `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

mod faces;
mod federation;
mod feeds;
mod interfaces;
mod manifests;
mod wiring;

pub use wiring::Services;
