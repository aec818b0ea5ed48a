//! Backups, and restores from them (decision 57). A node that is given a [`Vault`] writes the states of its groups into it now and then, and
//! between those their logs; `portcullis-node restore` makes the directory of a new node of that.

mod archive;
#[cfg(feature = "rocksdb")]
pub mod command;
#[cfg(feature = "rocksdb")]
pub mod inspect;
mod keeper;
mod ledger;
#[cfg(feature = "rocksdb")]
mod places;
mod restore;
pub(crate) mod shards;
mod take;

use std::time::Duration;

use raft::error::GroupError;
use raft::restore::RestoreError;
use raft::storage::StorageError;

pub use crate::runtime::vault::Vault;
#[cfg(feature = "rocksdb")]
pub use crate::runtime::vault::{Directory, open, open_path};
pub use archive::{Archive, Found};
pub(crate) use keeper::{BackupMetrics, Backups, Keeper};
pub(crate) use restore::{NO_SIGNERS, can_be_approved};
pub use restore::{Picks, carry_out, pick, rehearse};

/// How often a node backs up, and how much it keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Schedule {
    /// Between two backups of the states.
    pub states_every: Duration,
    /// Between two of the logs: what a restore may lack.
    pub logs_every: Duration,
    /// Backups of the states that are kept at least, each with the logs after it; and so many times the time between two.
    pub keep: usize,
}

impl Default for Schedule {
    fn default() -> Self {
        Self { states_every: Duration::from_secs(24 * 3_600), logs_every: Duration::from_secs(10), keep: 7 }
    }
}

/// Why a backup is not written, not read or not restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{place}: {source}")]
    Io { place: String, source: std::io::Error },
    #[error("{place} is damaged: {reason}")]
    Damaged { place: String, reason: String },
    /// Nothing is wrong with the backup.
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
}

type Result<T> = std::result::Result<T, BackupError>;

fn refused(reason: impl ToString) -> BackupError {
    BackupError::Refused(reason.to_string())
}
