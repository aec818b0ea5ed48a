//! A node of the cluster. [`Node::start`] is the one way to start it: for `main`, for tests and for the simulation.
//!
//! This crate starts the parts and serves the services of the crates in its folder: `core`, and above it `records`,
//! `cases`, `partners`, `accounts`, `retention` and `admin`, none of which depends on another.

// The future that starts a node nests those of its parts, which exceeds the default limit.
#![recursion_limit = "256"]

mod server;

#[cfg(feature = "rocksdb")]
pub use node_core::backup::inspect;
pub use node_core::gate::cut;
pub use node_core::keys::passwords::WAITING_MAX as PASSWORDS_WAITING_MAX;
pub use node_core::records::entries;
pub use node_core::runtime::node_error::NodeError;
pub use node_core::runtime::searches::WAITING_MAX as SEARCHES_WAITING_MAX;
pub use node_core::runtime::{env, journal};
#[cfg(feature = "rocksdb")]
pub use node_core::runtime::{gauges, traces};
pub use node_core::services::monitoring as metrics;
pub use node_core::services::search::other_world;
pub use node_core::{audit, backup, config};
#[cfg(feature = "rocksdb")]
#[doc(hidden)]
pub use server::clock::MachineClock;
pub use server::node::Node;
pub use server::options::Options;
pub use server::reset;
