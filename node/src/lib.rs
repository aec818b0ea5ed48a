//! A node of the cluster. [`Node::start`] is the one way to start it: for `main`, for tests and for the simulation.
//!
//! Each folder uses only those before it: `runtime`, `keys`, `audit`, `gate`, `records`, `screening`, `cluster`,
//! `backup`, `services`, `server`.

// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

pub mod audit;
pub mod backup;
mod cluster;
mod gate;
mod keys;
mod records;
mod runtime;
mod screening;
mod server;
mod services;

#[cfg(feature = "rocksdb")]
pub use backup::inspect;
pub use gate::cut;
pub use keys::passwords::WAITING_MAX as PASSWORDS_WAITING_MAX;
pub use records::entries;
pub use runtime::node_error::NodeError;
pub use runtime::searches::WAITING_MAX as SEARCHES_WAITING_MAX;
pub use runtime::{env, journal};
#[cfg(feature = "rocksdb")]
pub use runtime::{gauges, traces};
pub use server::config;
pub use server::node::Node;
#[cfg(feature = "rocksdb")]
pub use server::reset;
pub use services::{metrics, other_world};
