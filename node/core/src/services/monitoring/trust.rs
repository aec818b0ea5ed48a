//! The gauges of the trust store.

use prometheus::{IntGauge, IntGaugeVec, Opts};
use raft::metrics::Registry;

/// What this node's copy of the trust store can check.
#[derive(Clone)]
pub struct TrustMetrics {
    pub states: IntGaugeVec,
    pub unreadable: IntGauge,
}

impl TrustMetrics {
    pub(super) fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let states = IntGaugeVec::new(
            Opts::new(
                "portcullis_trust_states",
                "Issuing states with a valid root, by whether their revocation list is `current`, `stale` or `missing`.",
            ),
            &["revocation"],
        )?;
        let unreadable =
            IntGauge::new("portcullis_trust_unreadable", "1 while this node cannot read the trust store.")?;
        registry.register(Box::new(states.clone()))?;
        registry.register(Box::new(unreadable.clone()))?;
        Ok(Self { states, unreadable })
    }
}
