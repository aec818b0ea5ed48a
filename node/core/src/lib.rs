//! The core of a node: access, audit, records, screening and primary inspection. Internal to `portcullis-node`.
//!
//! Each folder uses only those before it: `runtime`, `keys`, `audit`, `gate`, `records`, `screening`, `cluster`,
//! `backup`, `config`, `services`.

#![doc(hidden)]
// A call's future nests the futures of its steps, each inside its span, which exceeds the default limit.
#![recursion_limit = "256"]

pub mod audit;
pub mod backup;
pub mod cluster;
pub mod config;
pub mod gate;
pub mod keys;
pub mod records;
pub mod runtime;
pub mod screening;
pub mod services;
