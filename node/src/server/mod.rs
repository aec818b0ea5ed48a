//! Configures, starts and stops a node.

mod host;
pub mod join;
pub mod listener;
pub mod node;
pub mod options;
#[cfg(feature = "rocksdb")]
pub mod reset;
mod services;
