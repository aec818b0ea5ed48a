//! The core of a node: access, audit, records, screening and primary inspection. Internal to `portcullis-node`.
//!
//! Each folder uses only those before it: `runtime`, `keys`, `audit`, `gate`, `records`, `screening`, `cluster`,
//! `backup`, `config`, `services`.

#![doc(hidden)]
// The future of a call holds those of its steps, each within its span.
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
