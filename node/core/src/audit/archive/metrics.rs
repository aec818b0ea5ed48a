//! The metrics of the audit archive.

use prometheus::{IntCounter, IntGauge, IntGaugeVec, Opts};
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
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let by_group = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &["group"])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        let gauge = |name: &str, help: &str| {
            let gauge = IntGauge::new(name, help)?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        let counter = |name: &str, help: &str| {
            let counter = IntCounter::new(name, help)?;
            registry.register(Box::new(counter.clone())).map(|()| counter)
        };
        Ok(Self {
            leaves: by_group(
                "portcullis_audit_archived_leaves",
                "Events in fully archived years; reported by replicas.",
            )?,
            bytes: by_group("portcullis_audit_archived_bytes", "Size of the audit archive; reported by replicas.")?,
            failures: counter("portcullis_audit_archive_failures_total", "Archive steps that failed.")?,
            places: gauge(
                "portcullis_audit_archive_places",
                "Places of the audit archive on this node; archiving needs 2.",
            )?,
            checked: counter(
                "portcullis_audit_archive_checked_total",
                "Archived segments read by the scheduled check.",
            )?,
            repairs: counter("portcullis_audit_archive_repairs_total", "Archive objects copied from the other place.")?,
            bad: gauge(
                "portcullis_audit_archive_bad_segments",
                "Archived segments that a place still lacks after the check; reported by leaders.",
            )?,
            lost: gauge(
                "portcullis_audit_archive_lost_segments",
                "Archived segments that no place has intact; reported by leaders.",
            )?,
        })
    }
}
