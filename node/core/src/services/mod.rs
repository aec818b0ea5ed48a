//! The core services, and those that the back-office crates share. Each holds only what it needs; see `wiring`.

pub mod audit_events;
pub mod audit_log;
pub mod cases;
pub mod crossings;
pub mod documents;
mod gap_texts;
pub mod images;
pub mod manifests;
pub mod monitoring;
pub mod offline;
pub mod overrides;
pub mod partners;
mod parts;
pub mod pointers;
pub mod primary;
pub mod reading;
pub mod reference;
pub mod requests;
pub mod screening;
pub mod search;
pub mod self_test;
pub mod shards;
pub mod stays;
pub mod take_back;
pub mod trust;
pub mod verdict;
mod wiring;
pub mod writing;

pub use parts::Parts;
pub use wiring::Core;
