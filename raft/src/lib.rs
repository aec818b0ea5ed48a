//! Raft groups: log, state, network, snapshots, membership and outbox. This is the only crate that uses openraft, and
//! one of its files is the only user of RocksDB.
//!
//! A write goes `Group::propose` -> `LogStore::append` (concurrent appends share an fsync) -> quorum ->
//! `Machine::apply` (`model::command::decide`, one batch, then the answer). `Groups` holds all replicas of a node over
//! shared connections.

pub mod backup;
mod beat;
#[doc(hidden)]
pub mod clock;
mod compat;
pub mod error;
mod flush;
pub mod group;
pub mod groups;
pub mod incarnation;
mod log_store;
pub mod machine;
pub mod metrics;
mod mirror;
pub mod network;
pub mod outbox;
pub mod readmission;
pub mod remote;
pub mod restore;
pub mod routing;
mod scrub;
pub mod storage;
mod succession;
mod types;

pub use flush::FLUSH_QUEUE_MAX;
#[doc(hidden)]
pub use mirror::{Followed, MirrorClient};
pub use types::{Position, Seeded, StoredEntry, StoredLogId, StoredPayload, StoredVote};

#[cfg(test)]
mod suite_test;
