//! Why an interface cannot go on for now.

use std::time::Duration;

use client::ClientError;

use crate::https::HttpsError;
use crate::sftp::SftpError;

/// A failure after which the work is tried again. Its text is logged, so it never quotes a message or a secret.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    #[error("cluster: {0}")]
    Cluster(#[from] ClientError),
    #[error("cluster: {0} could not be read; the updates of some flights are delayed")]
    MissingGroups(String),
    #[error("secret {file}: {cause}")]
    Secret { file: String, cause: String },
    #[error("{0}")]
    Setup(&'static str),
    #[error(transparent)]
    Https(#[from] HttpsError),
    #[error("the partner answered with status {status}")]
    Status { status: u16, retry_after: Option<Duration> },
    #[error("drop folder: {0}")]
    Folder(#[from] std::io::Error),
    #[error("SFTP: {0}")]
    Sftp(#[from] SftpError),
    #[error("broker: {0}")]
    Broker(String),
    #[error("internal error: {0}")]
    Internal(String),
}

impl Fault {
    /// Whether the partner objects to this message, and not to every message.
    pub fn is_rejection(&self) -> bool {
        matches!(self, Self::Status { status: 413 | 422, .. })
    }

    /// The pause that the partner asked for.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Status { retry_after, .. } => *retry_after,
            _ => None,
        }
    }
}

impl From<lapin::Error> for Fault {
    fn from(error: lapin::Error) -> Self {
        Self::Broker(error.to_string())
    }
}

/// Runs file access or parsing away from the threads that renew leases.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Fault> {
    tokio::task::spawn_blocking(work).await.map_err(|_| Fault::Internal("a task was aborted".into()))
}
