//! The metrics of chips and seals.

use prometheus::{Histogram, IntCounterVec};
use raft::metrics::{Registry, SECONDS};

#[derive(Clone)]
pub(crate) struct ScanMetrics {
    results: IntCounterVec,
    pub seconds: Histogram,
}

impl ScanMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let results = "Checks of a `chip` or a `seal`, by result and by the comparison with the traveller's details.";
        let seconds = "Time to check the chips and seals of one party.";
        Ok(Self {
            results: registry.counter_vec("portcullis_scan_checks_total", results, &["kind", "result", "details"])?,
            seconds: registry.histogram("portcullis_scan_seconds", seconds, SECONDS)?,
        })
    }

    pub fn count(&self, kind: &str, result: &str, details: &str) {
        self.results.with_label_values(&[kind, result, details]).inc();
    }
}
