//! Backup and restore (decision 57). A node with a [`Vault`] periodically writes its groups' states to it, and their
//! logs in between. `portcullis-node restore` builds a new node's data directory from them.

mod archive;
#[cfg(feature = "rocksdb")]
mod audit_archive;
mod chains;
#[cfg(feature = "rocksdb")]
pub mod command;
mod compat;
mod evidence;
#[cfg(feature = "rocksdb")]
pub mod inspect;
mod keeper;
mod ledger;
mod logs;
#[cfg(feature = "rocksdb")]
mod places;
mod prune;
#[doc(hidden)]
pub mod recovery;
mod restore;
#[doc(hidden)]
pub mod sharded;
pub mod shards;
mod states;
mod take;

use std::time::Duration;

use raft::error::GroupError;
use raft::restore::RestoreError;
use raft::storage::StorageError;

pub use crate::runtime::vault::Vault;
#[cfg(feature = "rocksdb")]
pub use crate::runtime::vault::{Directory, open, open_path};
pub use archive::{Archive, Found};
pub use compat::carry_out;
#[doc(hidden)]
pub use evidence::known;
pub use keeper::{BackupMetrics, Backups, Keeper};
#[doc(hidden)]
pub use restore::plans_token;
pub use restore::{NO_SIGNERS, barred_signers, can_be_approved};
pub use restore::{NodeRestore, Picks, pick, rehearse, restore_node};

/// How often a node backs up, and how much it keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Schedule {
    /// The interval between state backups.
    pub states_every: Duration,
    /// The interval between log backups, and so the most that a restore can lose.
    pub logs_every: Duration,
    /// The minimum number of state backups to keep, with their logs. All from the last `keep` intervals are kept too.
    pub keep: usize,
}

impl Default for Schedule {
    fn default() -> Self {
        Self { states_every: Duration::from_secs(24 * 3_600), logs_every: Duration::from_secs(10), keep: 7 }
    }
}

/// An error in writing, reading or restoring a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{place}: {source}")]
    Io { place: String, source: std::io::Error },
    #[error("{place} is damaged: {reason}")]
    Damaged { place: String, reason: String },
    /// The operation was refused; the backup itself is intact.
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
