//! The sessions of the other ports that a port node serves (`--serves-port`). A mirror has only those of the node's own
//! port, so the node keeps these in memory, for officers who fail over to it during an outage.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use model::access::session::Session;
use model::audit::merkle::Hash;
use model::base::ids::PortId;
use raft::group::Group;

use super::admission::lock;
use super::sign_ins::{StationSessions, is_partial};

/// A session that begins or ends less than this before an outage may be missed.
const REFRESH: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct ServedSessions(Mutex<BTreeMap<Hash, Session>>);

impl ServedSessions {
    pub fn get(&self, handle: &Hash) -> Option<Session> {
        lock(&self.0).get(handle).cloned()
    }

    pub fn forget(&self, handle: &Hash) {
        lock(&self.0).remove(handle);
    }

    /// Refreshes the sessions until it is dropped. While the directory is out of reach, the last ones stay.
    pub async fn keep(&self, directory: &Group, ports: &[PortId]) {
        while !ports.is_empty() {
            if is_partial(directory) {
                let query = StationSessions { stations: ports.to_vec() };
                match directory.query(&query).await {
                    Ok(sessions) => *lock(&self.0) = sessions.into_iter().map(|it| (it.handle, it)).collect(),
                    Err(error) => tracing::debug!(%error, "the sessions of the served ports were not refreshed"),
                }
            }
            directory.pause(REFRESH).await;
        }
    }
}
