//! The optional parts and settings of a node.

use std::sync::Arc;
use std::time::Duration;

use model::access::id_token::TokenVerifier;
use node_core::runtime::vault::Vault;

/// What [`crate::Node::start_with`] takes besides the configuration and the environment.
///
/// Start from [`Options::default`] and set fields: later releases add more.
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// The verifier for single sign-on.
    pub id_tokens: Option<Arc<dyn TokenVerifier>>,
    /// The place for closed audit years that all nodes share.
    pub archive: Option<Arc<dyn Vault>>,
    /// A second place for them, independent of the first. Without it no year leaves the replicas.
    pub archive_copy: Option<Arc<dyn Vault>>,
    /// How long a node must be unreachable before its replicas are rebuilt on other nodes.
    pub repair_after: Duration,
    /// The size in bytes above which a group of records is split.
    pub split_above: u64,
    /// The most bytes of recent changes that a core node keeps on disk per group, for mirrors that were away.
    pub journal_bytes: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            id_tokens: None,
            archive: None,
            archive_copy: None,
            repair_after: Duration::from_secs(600),
            split_above: 16 << 30,
            journal_bytes: 256 << 20,
        }
    }
}
