//! The rules of Portcullis, pure: what a record, a command and an audit event are, and what a command may change.
//!
//! Nothing here does I/O, reads a clock, draws randomness or depends on the order of a hash map, so that every replica
//! that applies the same log reaches the same state (promises `Linearizable`, `SameAnswer`, `Replayable`).
//!
//! Each folder uses only those before it: `base`, `crypto`, `identity`, `records`, `screening`, `access`, `audit`,
//! `cluster`, `keys`, `storage`, `command`. What exists only for earlier releases is in `compat`.

pub mod access;
pub mod audit;
pub mod base;
pub mod cluster;
pub mod command;
mod compat;
pub mod crypto;
pub mod identity;
pub mod keys;
pub mod records;
pub mod screening;
pub mod storage;

pub use compat::paths::*;
