//! Commands that screen travellers and tune matching.

pub(crate) mod approve_override;
pub mod batch;
pub(crate) mod doubted_chips;
pub mod explain;
pub mod find;
pub(crate) mod find_text;
pub mod lane;
pub mod manifest;
pub mod matcher;
pub mod overrides;
pub mod primary;
pub mod query;
pub(crate) mod scans;
pub mod screen;
pub mod subscription;
pub mod vet;
pub mod zone;
