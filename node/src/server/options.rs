//! The optional parts and settings of a node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::access::id_token::TokenVerifier;
use model::base::ids::PortId;
use node_core::audit::archive;
use node_core::cluster::repair::Settings;
use node_core::runtime::vault::Vault;
use node_core::services::audit_log::scan;
use node_core::services::pointers::keeper::GROUPS_WITHOUT_POINTERS;
use node_core::services::primary::relay::RELAYS_FROM;
use raft::clock::GuardedClock;

/// Rebalancing waits for stable membership at most this long, unless [`Options::balance_after`] says otherwise.
const BALANCE_AFTER_MAX: Duration = Duration::from_secs(60);

/// What [`crate::Node::start_with`] takes besides the configuration and the environment.
///
/// Start from [`Options::default`] and set fields: later releases add more.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// For tests: search indexing waits while this is false.
    #[doc(hidden)]
    pub indexing_gate: Option<tokio::sync::watch::Receiver<bool>>,
    /// For tests: shortens the lease that must expire before a recovery proceeds. All nodes need the same value.
    #[doc(hidden)]
    pub recovery_lease: Option<Duration>,
    /// For tests: the backup stores that a recovery finds at these locations.
    #[doc(hidden)]
    pub recovery_stores: BTreeMap<String, Arc<dyn Vault>>,
    /// The guarded clock for the node to use, so that it can be shared with TLS. None: the node wraps the environment's
    /// clock itself.
    #[doc(hidden)]
    pub clock: Option<Arc<GuardedClock>>,
    /// The verifier for single sign-on.
    pub id_tokens: Option<Arc<dyn TokenVerifier>>,
    /// The location for closed audit years that all nodes share.
    pub archive: Option<Arc<dyn Vault>>,
    /// A second location for them, independent of the first. Without it no year leaves the replicas.
    pub archive_copy: Option<Arc<dyn Vault>>,
    /// For the simulation: shorter periods and smaller steps for the archive.
    #[doc(hidden)]
    pub archiving: archive::Settings,
    /// How long a node must be unreachable before its replicas are rebuilt on other nodes.
    pub repair_after: Duration,
    /// How long the membership must be stable before a balance or a split. None: `repair_after`, up to a minute.
    pub balance_after: Option<Duration>,
    /// The size in bytes above which a group of records is split.
    pub split_above: u64,
    /// The most bytes of recent changes that a core node keeps on disk per group, for mirrors that were away.
    pub journal_bytes: u64,
    /// The other ports whose lanes use this port node. It keeps their sessions ready for an outage.
    pub served_ports: Vec<PortId>,
    /// For tests: with more records groups than this, every lane follows pointers, which tell it which groups to ask.
    /// A smaller cluster starts them only for an agreement without level 1.
    #[doc(hidden)]
    pub groups_without_pointers: usize,
    /// For tests: a port relays its lanes' checks if its round trip to the nearest core node is at least this long.
    #[doc(hidden)]
    pub relays_from: Duration,
    /// For tests: how long the record index may wait before it indexes a small number of pending changes.
    #[doc(hidden)]
    pub record_index_delay: Duration,
    /// Whether the node runs its periodic self-test. False for tests that count a node's work, or that must show
    /// another guard catching a fault.
    #[doc(hidden)]
    pub runs_self_test: bool,
    /// False for tests whose users must go on trying after the denials that would suspend them.
    #[doc(hidden)]
    pub counts_denials: bool,
    /// For tests: the pause between two scans for misuse. None: this node never scans.
    #[doc(hidden)]
    pub misuse_scan_every: Option<Duration>,
}

impl Options {
    pub(super) fn repair(&self) -> Settings {
        let stable_after = self.balance_after.unwrap_or(self.repair_after.min(BALANCE_AFTER_MAX));
        Settings { grace: self.repair_after, stable_after, split_above: self.split_above }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            indexing_gate: None,
            recovery_lease: None,
            recovery_stores: BTreeMap::new(),
            clock: None,
            id_tokens: None,
            archive: None,
            archive_copy: None,
            archiving: archive::Settings::default(),
            repair_after: Duration::from_secs(600),
            balance_after: None,
            split_above: 64 << 30,
            journal_bytes: 256 << 20,
            served_ports: Vec::new(),
            groups_without_pointers: GROUPS_WITHOUT_POINTERS,
            relays_from: RELAYS_FROM,
            record_index_delay: Duration::from_secs(15),
            runs_self_test: true,
            counts_denials: true,
            misuse_scan_every: Some(scan::EVERY),
        }
    }
}
