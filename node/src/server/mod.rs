//! Configures, starts and stops a node.

mod calls;
#[cfg(feature = "rocksdb")]
pub mod clock;
#[cfg(feature = "rocksdb")]
mod data_dir;
mod host;
pub mod join;
pub mod listener;
pub mod node;
pub mod options;
pub mod reset;
mod services;
