//! The services of a node for cluster administration, monitoring, offline ports and the trust store. Internal to `portcullis-node`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

mod backups;
mod cluster;
pub mod discovery;
mod joining;
mod monitoring;
mod offline;
mod overview;
mod placement;
mod recovery;
mod self_test;
mod trust;
mod wiring;

pub use monitoring::http;
pub use wiring::Services;
