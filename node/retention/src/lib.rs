//! The services of a node for retention, holds and management reports. Internal to `portcullis-node`.

#![doc(hidden)]
// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

mod reports;
mod retention;
mod wiring;

pub use retention::status::QUERIES;
pub use wiring::Services;
