//! The metrics of chips and seals.

use prometheus::{Histogram, HistogramOpts, IntCounterVec, Opts};
use raft::metrics::{Registry, SECONDS};

#[derive(Clone)]
pub(crate) struct ScanMetrics {
    results: IntCounterVec,
    pub seconds: Histogram,
}

impl ScanMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let results = Opts::new(
            "portcullis_scan_checks_total",
            "Checks of a `chip` or a `seal`, by result and by the comparison with the traveller's details.",
        );
        let seconds = HistogramOpts::new("portcullis_scan_seconds", "Time to check the chips and seals of one party.");
        let metrics = Self {
            results: IntCounterVec::new(results, &["kind", "result", "details"])?,
            seconds: Histogram::with_opts(seconds.buckets(SECONDS.to_vec()))?,
        };
        registry.register(Box::new(metrics.results.clone()))?;
        registry.register(Box::new(metrics.seconds.clone()))?;
        Ok(metrics)
    }

    pub fn count(&self, kind: &str, result: &str, details: &str) {
        self.results.with_label_values(&[kind, result, details]).inc();
    }
}
