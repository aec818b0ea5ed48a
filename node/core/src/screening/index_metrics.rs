//! Metrics of the search indexes.

use model::base::ids::GroupId;
use prometheus::{Histogram, IntCounterVec, IntGaugeVec};
use raft::metrics::Registry;

/// The work of one query. It counts only records that the caller may see, so that the metrics reveal no others.
#[derive(Debug, Clone, Copy, Default)]
pub struct Effort {
    pub scored: usize,
    pub fetched: usize,
}

#[derive(Clone)]
pub struct SearchMetrics {
    covered: IntGaugeVec,
    lag: IntGaugeVec,
    pending: IntGaugeVec,
    records: IntCounterVec,
    shared: IntCounterVec,
    held: IntGaugeVec,
    candidates: Histogram,
    fetched: Histogram,
}

impl SearchMetrics {
    #[rustfmt::skip]
    pub(crate) fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let buckets = [0.0, 1.0, 4.0, 16.0, 64.0, 256.0, 1_024.0, 4_096.0, 16_384.0];
        Ok(Self {
            candidates: registry.histogram("portcullis_search_candidates", "Lookouts scored per query.", &buckets)?,
            fetched: registry.histogram("portcullis_search_fetched",
                "Lookouts read from storage per query.", &buckets)?,
            covered: registry.gauge_vec("portcullis_index_covered_index",
                "Last log entry included in the search index.", &["group"])?,
            lag: registry.gauge_vec("portcullis_index_lag_entries",
                "Log entries applied and not indexed.", &["group"])?,
            pending: registry.gauge_vec("portcullis_index_pending_records",
                "Unindexed changes scanned by the last query.", &["group"])?,
            records: registry.counter_vec("portcullis_index_records_total",
                "Records written to the search index.", &["group"])?,
            shared: registry.counter_vec("portcullis_index_shared_records_total",
                "Records whose search index entries the leader computed for this replica.", &["group"])?,
            held: registry.gauge_vec("portcullis_index_records",
                "Records per search index; level 4 has a separate index.", &["group", "index"])?,
        })
    }

    /// Records the work of one query.
    pub fn searched(&self, Effort { scored, fetched }: Effort) {
        self.candidates.observe(scored as f64);
        self.fetched.observe(fetched as f64);
    }

    /// Sets the number of records in each index.
    pub fn held(&self, group: GroupId, counts: [(&str, u64); 2]) {
        for (index, count) in counts {
            self.held.with_label_values(&[&group.to_string(), index]).set(count as i64);
        }
    }

    /// Counts records written to the index.
    pub fn indexed(&self, group: GroupId, records: usize) {
        self.records.with_label_values(&[&group.to_string()]).inc_by(records as u64);
    }

    /// Counts indexed records whose rows came from the leader.
    pub fn shared(&self, group: GroupId, records: usize) {
        self.shared.with_label_values(&[&group.to_string()]).inc_by(records as u64);
    }

    /// Sets the last log entry that the index covers, and its lag.
    pub fn covers(&self, group: GroupId, covered: u64, lag: u64) {
        let group = group.to_string();
        self.covered.with_label_values(&[&group]).set(covered as i64);
        self.lag.with_label_values(&[&group]).set(lag as i64);
    }

    /// Records how many unindexed changes a query had to match from the feed.
    pub fn pending(&self, group: GroupId, changes: usize) {
        self.pending.with_label_values(&[&group.to_string()]).set(changes as i64);
    }
}
