//! The client library. One [`Client`] talks to a whole cluster. It stays with a working endpoint, fails over to the
//! next, retries writes with the same request id, and reports when an outcome is unknown.
//!
//! The clock, entropy and network are injected, so that the same library runs in the simulation. The caller interprets
//! responses. In particular, a partial answer without a hit does not mean clear.

mod audit;
mod batch;
mod call;
mod cases;
mod clearance;
mod cleared_matches;
mod cluster;
mod cluster_clock;
mod completeness;
mod config;
mod discovery;
#[cfg(test)]
mod discovery_test;
mod documents;
mod endpoints;
mod error;
pub mod faces;
#[cfg(test)]
mod failover_test;
#[cfg(test)]
mod fake;
pub mod federation;
mod feeds;
mod forward;
mod governance;
mod growth;
mod handovers;
mod images;
mod import;
mod inquiries;
mod interfaces;
mod islands;
mod joining;
mod learned;
mod links;
mod lookout_checks;
mod lookouts;
mod macros;
mod manifests;
mod matching;
mod members;
mod notices;
mod overrides;
mod overview;
mod papers;
mod passkeys;
mod people;
mod preview;
mod primary;
mod proposals;
mod receipt;
mod recovery;
mod reference;
mod reports;
mod retention;
mod round;
mod screening;
mod self_test;
mod session;
mod session_file;
mod signing;
pub mod source_ids;
mod sources;
mod stream;
mod subjects;
mod subscriptions;
mod team;
mod time;
mod trust;
mod turns;
mod work;

use std::sync::Arc;
use std::time::Duration;

use model::base::ids::RequestId;
use model::base::time::{Clock, Entropy, UnixMillis};
use tonic::transport::Channel;

pub use clearance::Clearance;
pub use completeness::Completeness;
pub use config::{Config, ConfigError};
pub use discovery::Discovery;
pub use error::{ClientError, ErrorKind, SLOW_DOWN};
pub use forward::Credentials;
pub use governance::{INTERFACE_CATALOGUE, STANDARD_AGENCIES};
pub use import::{Acknowledged, Batch, Entry, IMPORT_BATCH_BYTES_MAX, ImportSession, entry_bytes};
pub use members::Members;
pub use preview::{Preview, Previewable};
pub use primary::as_advised;
pub use proto::transport::{Network, Tcp};
pub use proto::{convert, metadata, rpc, v1};
pub use receipt::{Receipt, Receipts};
pub use session::{InMemory, SessionStore};
pub use session_file::SessionFile;
pub use signing::act_of;
pub use subscriptions::known_matches;
#[doc(hidden)]
pub use turns::Turns;

use endpoints::Endpoints;

/// A client of one cluster. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    shared: Arc<Shared>,
    is_low_priority: bool,
    follows_partners: bool,
    is_background: bool,
    requires_reasons: bool,
    /// None if receipts are not kept.
    receipts: Option<Arc<dyn Receipts>>,
}

struct Shared {
    config: Config,
    identity: config::Identity,
    endpoints: Arc<Endpoints>,
    clock: Arc<cluster_clock::ClusterClock>,
    entropy: Arc<dyn Entropy>,
    session_state: Arc<session::SessionState>,
}

impl Client {
    /// Creates a client for the configured endpoints. Connections are opened on first use, so one running node is
    /// enough. With several endpoints it discovers the other nodes; see [`Discovery`].
    pub fn connect(
        config: Config,
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
    ) -> Result<Self, ConfigError> {
        Self::connect_with(config, network, clock, entropy, Arc::new(InMemory::default()))
    }

    /// The same, but stores the session handle where the user's other processes can find it.
    pub fn connect_with(
        config: Config,
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        sessions: Arc<dyn SessionStore>,
    ) -> Result<Self, ConfigError> {
        let identity = config.validate()?;
        // Clients start at random endpoints, which spreads the load without coordination.
        let start = usize::from(entropy.sixteen()[0]);
        let endpoints = Arc::new(Endpoints::new(&config, network, start)?);
        let session_state = Arc::new(session::SessionState::new(sessions));
        let clock = Arc::new(cluster_clock::ClusterClock::new(clock));
        let shared = Arc::new(Shared { config, identity, endpoints, clock, entropy, session_state });
        Ok(Self {
            shared,
            is_low_priority: false,
            follows_partners: false,
            is_background: false,
            requires_reasons: false,
            receipts: None,
        })
    }

    /// One client for each configured endpoint, sharing the connections but with its own deadline. Use it to compare
    /// replicas. Each client's configuration has that address as its only endpoint.
    pub fn per_endpoint(&self, deadline: Duration) -> Vec<Self> {
        self.shared.endpoints.seeds().iter().map(|endpoint| self.alone(endpoint.clone(), deadline)).collect()
    }

    fn alone(&self, endpoint: (Arc<str>, Channel), deadline: Duration) -> Self {
        let config = Config { endpoints: vec![endpoint.0.to_string()], deadline, ..self.shared.config.clone() };
        self.over(self.shared.endpoints.alone(endpoint), config)
    }

    /// The same client with low-priority queries, which nodes answer after all others.
    pub fn giving_way(&self) -> Self {
        Self { is_low_priority: true, ..self.clone() }
    }

    /// The same client, whose inspections and screenings return the local result at once. If partners have yet to
    /// answer, continue with [`Self::follow_partners`].
    pub fn following_partners(&self) -> Self {
        Self { follows_partners: true, ..self.clone() }
    }

    /// A new request id. A write with this id is applied once, however often it is sent.
    pub fn new_request_id(&self) -> RequestId {
        RequestId::new(self.cluster_time(), self.shared.entropy.sixteen())
    }

    /// The time by the client's clock, or by the cluster's if the last response showed a skew of over five minutes.
    pub fn cluster_time(&self) -> UnixMillis {
        self.shared.clock.cluster()
    }

    /// The client's configuration.
    pub fn config(&self) -> &Config {
        &self.shared.config
    }
}
