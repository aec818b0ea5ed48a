//! The gauges that describe the whole cluster, as one core node sees it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use model::base::ids::GroupId;
use model::cluster::overview::PartKind;
use prometheus::IntGaugeVec;
use raft::metrics::Registry;

/// A group's values for the three gauges: failures tolerated, missing replicas and backup time. None removes that
/// series.
pub type Row = [Option<i64>; 3];

#[derive(Clone)]
pub struct ClusterMetrics {
    gauges: [IntGaugeVec; 3],
    parts: IntGaugeVec,
    /// The groups that have series.
    published: Arc<Mutex<Vec<GroupId>>>,
}

impl ClusterMetrics {
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = |name: &str, help: &str| registry.gauge_vec(name, help, &["group"]);
        let gauges = [
            gauge(
                "portcullis_cluster_failures_tolerated",
                "Further voters that the group can lose; -1 without a quorum.",
            )?,
            gauge("portcullis_cluster_replicas_missing", "Voters that the group should have and that do not work.")?,
            gauge(
                "portcullis_cluster_backup_timestamp_seconds",
                "Time up to which the group is backed up on any running node; 0 if on none.",
            )?,
        ];
        let parts = registry.gauge_vec(
            "portcullis_parts_running",
            "Places in the core with a running `portal`, `authority` or `refresh`; absent if none ran in the last day.",
            &["kind"],
        )?;
        Ok(Self { gauges, parts, published: Arc::default() })
    }

    /// Sets the number of running parts of each kind. None removes that series.
    #[doc(hidden)]
    pub fn set_parts(&self, running: impl Fn(PartKind) -> Option<usize>) {
        for kind in PartKind::ALL {
            match running(*kind) {
                Some(count) => self.parts.with_label_values(&[kind.code()]).set(count as i64),
                // It fails only if there is no such series.
                None => drop(self.parts.remove_label_values(&[kind.code()])),
            }
        }
    }

    /// Replaces all series. A series that remains is updated in place, because its absence from one scrape would
    /// restart the timers of its alerts.
    pub fn set(&self, rows: BTreeMap<GroupId, Row>) {
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        for group in published.iter().chain(rows.keys()) {
            let (label, row) = (group.to_string(), rows.get(group).copied().unwrap_or_default());
            for (gauge, value) in self.gauges.iter().zip(row) {
                match value {
                    Some(value) => gauge.with_label_values(&[label.as_str()]).set(value),
                    // It fails only if there is no such series.
                    None => drop(gauge.remove_label_values(&[label.as_str()])),
                }
            }
        }
        *published = rows.into_keys().collect();
    }
}
