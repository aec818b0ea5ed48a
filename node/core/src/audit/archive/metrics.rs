//! The metrics of the audit archive.

use prometheus::{IntCounter, IntGauge, IntGaugeVec};
use raft::metrics::Registry;

#[derive(Clone)]
pub struct ArchiveMetrics {
    pub(super) leaves: IntGaugeVec,
    pub(super) bytes: IntGaugeVec,
    pub(super) failures: IntCounter,
    pub(super) places: IntGauge,
    pub(super) checked: IntCounter,
    pub(super) repairs: IntCounter,
    pub(super) bad: IntGauge,
    pub(super) lost: IntGauge,
}

impl ArchiveMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            leaves: registry.gauge_vec("portcullis_audit_archived_leaves",
                "Events in fully archived years; reported by replicas.", &["group"])?,
            bytes: registry.gauge_vec("portcullis_audit_archived_bytes",
                "Size of the audit archive; reported by replicas.", &["group"])?,
            failures: registry.counter("portcullis_audit_archive_failures_total", "Archive steps that failed.")?,
            places: registry.gauge("portcullis_audit_archive_places",
                "Archive locations that are configured on this node; archiving needs 2.")?,
            checked: registry.counter("portcullis_audit_archive_checked_total",
                "Archived segments read by the scheduled check.")?,
            repairs: registry.counter("portcullis_audit_archive_repairs_total",
                "Archive objects copied from the other archive location.")?,
            bad: registry.gauge("portcullis_audit_archive_bad_segments",
                "Archived segments that an archive location still lacks after the check; reported by leaders.")?,
            lost: registry.gauge("portcullis_audit_archive_lost_segments",
                "Archived segments that no archive location has intact; reported by leaders.")?,
        })
    }
}
