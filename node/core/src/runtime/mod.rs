//! What every part of a node uses: its environment, identity, health and errors.

pub mod cached;
pub mod decoded;
pub mod env;
pub mod error;
pub mod gather;
#[cfg(feature = "rocksdb")]
pub mod gauges;
pub mod identity;
pub mod journal;
pub mod node_error;
#[doc(hidden)]
pub mod nonces;
pub mod queries;
pub mod searches;
pub mod steps;
pub mod topology;
#[cfg(feature = "rocksdb")]
pub mod traces;
pub mod vault;
pub mod vitals;
