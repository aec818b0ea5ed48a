//! What a node keeps in memory for manifests.

use std::sync::Arc;

use prometheus::{IntCounter, IntGauge};
use raft::metrics::Registry;
use tokio::sync::Mutex;

/// The number of write locks: one per slot, so that a writer waiting for an unreachable group does not block another
/// group's flights.
pub const TURNS: usize = model::base::limits::SLOTS as usize;

/// What a node keeps in memory for manifests; clones share it.
#[derive(Clone)]
pub struct ManifestWork {
    /// The locks by which this node's writers of one flight take turns, so that only writers on different nodes can
    /// conflict.
    pub turns: Arc<[Mutex<()>; TURNS]>,
    pub quarantined: IntCounter,
    pub lag: IntGauge,
}

impl ManifestWork {
    /// Registers the metrics.
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let quarantined =
            registry.counter("portcullis_manifests_quarantined_total", "Carriers' messages that could not be read.")?;
        let help = "How far the rescreening of expected travellers is behind the lookouts, in the groups that this node leads.";
        let lag = registry.gauge("portcullis_manifests_lag_seconds", help)?;
        Ok(Self { turns: Arc::new(std::array::from_fn(|_| Mutex::new(()))), quarantined, lag })
    }
}
