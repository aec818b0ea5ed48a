//! Why a node did not start, or stopped.

use model::base::ids::GroupId;
use model::crypto::certificate::CertificateName;
use model::keys::root_register::RootFault;
use raft::groups::StartError;
use raft::storage::StorageError;

use crate::runtime::identity::IdentityError;

/// Why a node did not start, or stopped.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Groups(StartError),
    #[error("cannot listen on {address}: {reason}")]
    Listen { address: String, reason: String },
    #[error("cannot get the cluster ID from the member at {address}: {reason}")]
    Join { address: String, reason: String },
    #[error("cannot open the search index of {group}: {reason}")]
    Index { group: GroupId, reason: String },
    #[error("metrics: {0}")]
    Metrics(String),
    #[error("access: {0}")]
    Access(String),
    #[error("TLS: {0}")]
    Channel(String),
    #[error("{0}")]
    RootKeys(RootFault),
    #[error("this is {expected}, and its certificate names {}; issue one for this node", found.join(", "))]
    OtherCertificate { expected: CertificateName, found: Vec<String> },
    #[error("the services ended: {reason}")]
    Unserved { reason: String },
    #[error("{group} has stopped: {reason}")]
    Failed { group: GroupId, reason: String },
}

impl NodeError {
    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Identity(
                IdentityError::OtherNode { .. } | IdentityError::OtherCluster { .. } | IdentityError::OtherKey { .. },
            )
            | Self::RootKeys(_) => 4,
            Self::Channel(_) | Self::OtherCertificate { .. } => 2,
            Self::Storage(_) | Self::Identity(_) | Self::Groups(_) | Self::Failed { .. } => 3,
            _ => 1,
        }
    }
}
