//! Closed years of the audit logs in object storage.

mod archiver;
mod objects;

pub(crate) use archiver::{ArchiveMetrics, Archiver};
pub(crate) use objects::Objects;
