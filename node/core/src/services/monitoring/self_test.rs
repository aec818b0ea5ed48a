//! The metrics of the self-test, and of the node's conditions.

use model::base::time::UnixMillis;
use model::cluster::overview::NodeReport;
use prometheus::{Counter, IntCounterVec, IntGauge, IntGaugeVec};
use raft::metrics::Registry;

#[derive(Clone)]
pub struct SelfTestMetrics {
    pub(crate) failures: IntCounterVec,
    pub(crate) busy: Counter,
    pub(crate) records: IntCounterVec,
    failed: IntGauge,
    verified_at: IntGauge,
    verified: IntGaugeVec,
    conditions: IntGaugeVec,
}

impl SelfTestMetrics {
    pub(super) fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let failures = "Failures of the self-test: a record was `missed`, or differs from `peers`.";
        let verified_at =
            "When the last pass began in which this node tested every record and missed none; 0 before the first.";
        let verified =
            "Lookouts and reported documents that the last pass of the self-test found with the right advice.";
        let records = "Lookouts and reported documents that were tested in a `pass`, or after a `change` or a failure.";
        let conditions = "1 for each condition that this node reports to `portcullis status`.";
        Ok(Self {
            failures: registry.counter_vec("portcullis_self_test_failures_total", failures, &["cause"])?,
            busy: registry
                .add(Counter::new("portcullis_self_test_busy_seconds_total", "Time that the self-test has worked.")?)?,
            records: registry.counter_vec("portcullis_self_test_records_total", records, &["cause"])?,
            failed: registry
                .gauge("portcullis_self_test_failed", "1 while this node gives no GO because its self-test failed.")?,
            verified_at: registry.gauge("portcullis_self_test_verified_timestamp_seconds", verified_at)?,
            verified: registry.gauge_vec("portcullis_self_test_verified_records", verified, &["kind"])?,
            conditions: registry.gauge_vec("portcullis_node_condition", conditions, &["code", "severity"])?,
        })
    }

    /// Sets the gauges.
    pub fn show(&self, NodeReport { conditions, self_test, .. }: &NodeReport, now: UnixMillis) {
        self.failed.set(self_test.has_failed.into());
        self.verified_at.set(self_test.verified_ms.map_or(0, |age| (now.before(age).0 / 1_000) as i64));
        let (counts, _) = self_test.last_pass.unwrap_or_default();
        for (kind, counts) in [("lookout", counts.lookouts), ("document", counts.documents)] {
            self.verified.with_label_values(&[kind]).set(counts.verified as i64);
        }
        self.conditions.reset();
        for condition in conditions {
            self.conditions.with_label_values(&[condition.code.as_str(), condition.severity.code()]).set(1);
        }
    }
}
