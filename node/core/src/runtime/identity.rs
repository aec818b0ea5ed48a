//! The owner of a data directory. It is checked at every start, so that a node never runs on another's data.

use model::base::codec;
use model::base::ids::{ClusterId, Epoch, GroupId, NodeId, Token};
use model::cluster::level::Level;
use raft::storage::checked::{verified, with_checksum};
use raft::storage::{Engine, REMEDY_DAMAGED, StorageError};
use serde::{Deserialize, Serialize};

pub const FILE: &str = "NODE.json";
/// A copy of the fields that never change, with a checksum. It is a separate file because earlier releases refuse an
/// unknown field in [`FILE`]. Its name starts with that file's name, so that resetting the data directory with any
/// release moves both files aside.
const CHECK_FILE: &str = "NODE.json.check";

/// A node's stored identity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The feature level of the stored data.
    pub format: Level,
    pub cluster: ClusterId,
    /// Set in a restored cluster. Versions without epochs then refuse the directory.
    #[serde(default, skip_serializing_if = "Epoch::is_founded")]
    pub epoch: Epoch,
    pub node: NodeId,
    /// A token made with the cluster's key, so that a wrong key is found at once.
    pub key_check: Token,
    pub groups: Vec<GroupId>,
}

/// Why a data directory is not this node's.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("{place} belongs to node {found}, this is node {expected}; give it its own --data-dir")]
    OtherNode { place: String, found: NodeId, expected: NodeId },
    #[error("{place} belongs to cluster {found}, the command line names {expected}; give it its own --data-dir")]
    OtherCluster { place: String, found: ClusterId, expected: ClusterId },
    #[error("the key file is not the one that the data in {place} was encrypted with; nothing was changed")]
    OtherKey { place: String },
    #[error("{place}/{FILE} cannot be read: {reason}; {REMEDY_DAMAGED}")]
    Damaged { place: String, reason: String },
    #[error("{place}/{FILE} is missing, but there are logs or states of a node; {REMEDY_DAMAGED}")]
    Lost { place: String },
    #[error(
        "{place} holds no data. If this node was a member, check that the right volume is mounted. If its data is \
         lost, start it with --join and the address of another member, and run `portcullis cluster readmit ID` with \
         this node's ID; if the other members have no quorum, restore the cluster from its backups instead \
         (`portcullis backup restore --help`). A node that was never a member also starts with --join. Only to found \
         a new, empty cluster, give --cluster-id and --initial-members"
    )]
    New { place: String },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl Identity {
    /// Reads the identity of a data directory, if it has one, and checks that it is this node's.
    pub fn read(engine: &dyn Engine, node: NodeId) -> Result<Option<Self>, IdentityError> {
        let place = engine.place();
        let Some(bytes) = engine.read_file(FILE)? else {
            // If the node started as a new one, it would vote with the Raft state of whichever node wrote the existing
            // logs.
            return if engine.has_data()? { Err(IdentityError::Lost { place }) } else { Ok(None) };
        };
        let identity: Self = serde_json::from_slice(&bytes)
            .map_err(|error| IdentityError::Damaged { place: place.clone(), reason: error.to_string() })?;
        if identity.format > Level::NEWEST {
            let reason = format!("it needs feature level {}, and this node knows {}", identity.format, Level::NEWEST);
            return Err(StorageError::Newer { place, reason }.into());
        }
        let (check, fields) = (engine.read_file(CHECK_FILE)?.unwrap_or_default(), identity.fixed_fields()?);
        if verified(&check).is_some_and(|written| written != fields) {
            return Err(IdentityError::Damaged { place, reason: format!("it does not match {CHECK_FILE}") });
        }
        if identity.node != node {
            return Err(IdentityError::OtherNode { place, found: identity.node, expected: node });
        }
        Ok(Some(identity))
    }

    fn fixed_fields(&self) -> Result<Vec<u8>, StorageError> {
        let fields = (&self.cluster, &self.epoch, &self.node, &self.key_check, &self.groups);
        codec::bytes_of(&fields).map_err(|error| StorageError::of_codec(FILE.into(), error))
    }

    /// Writes the check file that later starts compare the identity with, unless it exists.
    #[doc(hidden)]
    pub fn write_check(&self, engine: &dyn Engine) -> Result<(), StorageError> {
        let check = with_checksum(&self.fixed_fields()?);
        if engine.read_file(CHECK_FILE)?.as_ref() == Some(&check) {
            Ok(())
        } else {
            engine.write_file(CHECK_FILE, &check)
        }
    }

    /// Reads a directory's identity without checking its owner.
    #[cfg(feature = "rocksdb")]
    pub fn of_directory(directory: &std::path::Path) -> Result<Self, IdentityError> {
        let place = directory.display().to_string();
        let damaged = |reason: String| IdentityError::Damaged { place: place.clone(), reason };
        let bytes = std::fs::read(directory.join(FILE)).map_err(|error| damaged(error.to_string()))?;
        serde_json::from_slice(&bytes).map_err(|error| damaged(error.to_string()))
    }

    /// Checks the cluster that the command line names.
    pub fn expect_cluster(&self, engine: &dyn Engine, expected: ClusterId) -> Result<(), IdentityError> {
        if self.cluster == expected {
            return Ok(());
        }
        Err(IdentityError::OtherCluster { place: engine.place(), found: self.cluster, expected })
    }

    /// Checks that the data was encrypted with this key.
    pub fn expect_key(&self, engine: &dyn Engine, key: Token) -> Result<(), IdentityError> {
        if self.key_check == key { Ok(()) } else { Err(IdentityError::OtherKey { place: engine.place() }) }
    }

    /// Writes the identity of a data directory.
    pub fn write(&self, engine: &dyn Engine) -> Result<(), IdentityError> {
        let bytes = serde_json::to_vec_pretty(self)
            .map_err(|error| IdentityError::Damaged { place: engine.place(), reason: error.to_string() })?;
        Ok(engine.write_file(FILE, &bytes)?)
    }
}
