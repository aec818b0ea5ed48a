//! The metrics of the record indexes.

use prometheus::IntGaugeVec;
use raft::metrics::Registry;

/// The record index metrics, labelled by group.
#[doc(hidden)]
#[derive(Clone)]
pub struct RecordIndexMetrics {
    pub entries: IntGaugeVec,
    pub behind: IntGaugeVec,
}

impl RecordIndexMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let gauge = |name: &str, help: &str| registry.gauge_vec(name, help, &["group"]);
        Ok(Self {
            entries: gauge("portcullis_record_index_entries", "Records in the index of names and narratives.")?,
            behind: gauge(
                "portcullis_record_index_behind",
                "1 while the index of names and narratives is catching up, merging or failing.",
            )?,
        })
    }
}
