//! Errors of requests to a group.

use model::base::ids::{GroupId, NodeId};
use openraft::errors::Fatal;

use crate::storage::StorageError;
use crate::types::Config;

/// The message that callers see for a storage failure.
pub(crate) const STORAGE_FAILED: &str = "a node's storage failed: see its log";
/// Why a call failed if no peer served it, and the storage of at least one failed.
pub(crate) const NO_INTACT_COPY: &str = "no replica that answered could read its storage: see their logs";

/// Why a replica has stopped, without the keys and paths that a storage failure names.
pub(crate) fn cause_of(fatal: &Fatal<Config>) -> String {
    if matches!(fatal, Fatal::StorageError(_)) { STORAGE_FAILED.into() } else { fatal.to_string() }
}

/// Why a proposal or a read of a group failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum GroupError {
    /// Nothing was proposed; ask the leader, if one is known.
    #[error("{group} is led by another node")]
    NotLeader { group: GroupId, leader: Option<NodeId> },
    /// The write may or may not be applied. Retry with the same request id to find out.
    #[error("the outcome of a write to {group} is not known: {reason}")]
    Unknown { group: GroupId, reason: String },
    /// Nothing was proposed, or nothing read.
    #[error("{group} is not available: {reason}")]
    Unavailable { group: GroupId, reason: String },
    /// Nothing was proposed; retry later.
    #[error("{group} is overloaded; retry later")]
    Busy { group: GroupId },
    /// Nothing was proposed: a member's remaining disk space is reserved for urgent writes.
    #[error(
        "the disk of node {node} is nearly full: imports, loads, images and moves are refused until space is \
         freed or the node is removed"
    )]
    NoRoom { node: NodeId },
    /// The command is not one that may be proposed.
    #[error("a command for {group} was refused: {reason}")]
    Refused { group: GroupId, reason: String },
    /// This node has no replica of the group.
    #[error("this node has no replica of {group}")]
    NoReplica { group: GroupId },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl GroupError {
    /// Whether the write may have taken place.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Self::Unknown { .. })
    }

    /// Whether a store could not return a row, here or on other nodes, as opposed to a group being out of reach.
    #[doc(hidden)]
    pub fn is_storage_failure(&self) -> bool {
        match self {
            Self::Storage(error) => !matches!(error, StorageError::NotMirrored(_) | StorageError::Archive(_)),
            Self::Unavailable { reason, .. } => reason == NO_INTACT_COPY,
            _ => false,
        }
    }

    /// This error's text, for use as the cause of another error. A storage failure names keys and paths, so its details
    /// go only to the log.
    #[doc(hidden)]
    pub fn as_cause(&self) -> String {
        let Self::Storage(error) = self else { return self.to_string() };
        tracing::warn!(%error, "a storage failure was reported without its details");
        STORAGE_FAILED.into()
    }
}
