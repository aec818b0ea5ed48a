//! The services Manifests and Flights (decision 79). The rules are in `model::screening::manifest`.

mod amend;
mod answers;
mod federated;
mod flights;
mod hits;
mod identities;
mod interchange;
mod lane;
mod news;
mod partner;
mod quarantine;
mod reach;
mod read;
mod rescreen;
mod restored;
mod screen;
mod submit;
mod translate;
mod updates;
mod watch;

use std::sync::Arc;

use model::access::function::Function::{self, ManifestSubmit, ManifestView};
use model::audit::event::EventKind;
use model::records::record::Dataset;
use prometheus::{IntCounter, IntGauge};
use raft::metrics::Registry;
use tokio::sync::Mutex;

pub(super) use self::partner::is_carrier;
use super::{Api, Call};
use crate::gate::Need;
use crate::runtime::error::ApiError;

const APIS: Dataset = Dataset::Apis;
/// One for each slot, so that a writer that waits for a lost group holds up no flight of another.
const TURNS: usize = model::base::limits::SLOTS as usize;

type Result<T> = std::result::Result<T, ApiError>;

/// What a node keeps in memory for manifests; clones share it.
#[derive(Clone)]
pub struct ManifestWork {
    /// Writers of one flight take turns, so that only those on different nodes can collide.
    turns: Arc<[Mutex<()>; TURNS]>,
    quarantined: IntCounter,
    lag: IntGauge,
}

impl ManifestWork {
    /// Registers the metrics.
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let quarantined =
            IntCounter::new("portcullis_manifests_quarantined_total", "Carriers' messages that could not be read.")?;
        let help = "The time since the expected travellers of the groups that this node leads were known to be screened up to date.";
        let lag = IntGauge::new("portcullis_manifests_lag_seconds", help)?;
        registry.register(Box::new(quarantined.clone()))?;
        registry.register(Box::new(lag.clone()))?;
        Ok(Self { turns: Arc::new(std::array::from_fn(|_| Mutex::new(()))), quarantined, lag })
    }
}

const fn call(name: &'static str, kind: EventKind, function: Function) -> Call {
    Call { name, kind, need: Need::Function(function) }
}

serve! {
    manifests_server::Manifests {
        submit: call("manifest_submit", EventKind::ManifestSubmit, ManifestSubmit) => submit_manifest,
        updates: call("boarding_updates", EventKind::BoardingUpdate, ManifestSubmit) => boarding_updates,
        acknowledge: call("boarding_acknowledge", EventKind::BoardingUpdate, ManifestSubmit) => acknowledge_boarding,
    }
}

serve! {
    flights_server::Flights {
        list: call("flight_list", EventKind::ManifestView, ManifestView) => list_flights,
        get: call("flight_get", EventKind::ManifestView, ManifestView) => read_flight,
        get_passenger: call("passenger_get", EventKind::ManifestView, ManifestView) => read_passenger,
        hits: call("flight_hits", EventKind::ManifestView, ManifestView) => list_flight_hits,
        decide: call("boarding_decide", EventKind::BoardingDecision, ManifestView) => decide_boarding,
        quality: call("carrier_quality", EventKind::ManifestView, ManifestView) => carrier_quality,
        quarantine: call("quarantine_list", EventKind::ManifestQuarantine, ManifestView) => list_quarantine,
        get_quarantined: call("quarantine_get", EventKind::ManifestQuarantine, ManifestView) => read_quarantined,
        resubmit: call("quarantine_resubmit", EventKind::ManifestQuarantine, ManifestView) => resubmit_quarantined,
        dismiss: call("quarantine_dismiss", EventKind::ManifestQuarantine, ManifestView) => dismiss_quarantined,
    }
}
