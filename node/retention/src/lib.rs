//! The services of a node for retention, holds and management reports. Internal to `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

mod reports;
mod retention;
mod wiring;

pub use retention::status::QUERIES;
pub use wiring::Services;
