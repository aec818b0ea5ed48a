//! Closed years of the audit logs in object storage.

mod archiver;
mod checker;
mod metrics;
mod objects;
mod settings;

pub use archiver::Archiver;
pub use checker::Checker;
pub use metrics::ArchiveMetrics;
pub use objects::{Findings, Objects, are_one_place, segments_after};
pub use settings::Settings;
