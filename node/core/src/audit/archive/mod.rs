//! Closed years of the audit logs in object storage.

mod archiver;
mod objects;

pub use archiver::{ArchiveMetrics, Archiver};
pub use objects::Objects;
