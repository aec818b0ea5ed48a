//! Whether this node is ready.

use std::sync::Arc;

use raft::group::Group;
use raft::groups::Groups;
use raft::routing::Share;
use tokio_util::sync::CancellationToken;

use crate::cluster::scale::Replicas;
use crate::records::Records;
use crate::services::shards::{LOCAL_AGE_MAX, Shards};

/// Says whether this node can serve.
#[derive(Clone)]
pub struct Health {
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
}

impl Health {
    /// Whether this node can serve requests.
    pub fn ready(&self) -> bool {
        self.is_caught_up() && self.has_indexes_and_keys()
    }

    /// Whether the node is not stopping, and has caught up with a reachable leader of every group in use. Under partial
    /// replication a records group needs only a fresh watch set, because lanes continue while it is down.
    pub fn is_caught_up(&self) -> bool {
        let is_partial = self.is_partially_replicated();
        let is_current = |group: &Group| {
            let age = match is_partial && group.id().is_records() {
                true => group.watch_staleness(),
                false => group.leader().and_then(|_| group.staleness()),
            };
            group.failure().is_none() && age.is_some_and(|age| age < LOCAL_AGE_MAX)
        };
        !self.stopping.is_cancelled() && self.groups.in_use().all(is_current)
    }

    fn is_partially_replicated(&self) -> bool {
        matches!(self.groups.layout(), Ok(Some(_)))
    }

    /// Whether the node knows its slots and has its search indexes and all root keys in use. Reads every group's state.
    pub fn has_indexes_and_keys(&self) -> bool {
        let Ok(routing) = self.shards.routing() else { return false };
        let answers = |share: &Share| {
            share.read(|state| state.slot_map()).is_ok_and(|map| map.is_some())
                && self.replicas.get(share.id()).is_ok_and(|replica| replica.answers())
        };
        routing.whole().is_ok()
            && routing.shares().all(answers)
            && self.records.keys().root_fault().is_ok_and(|fault| fault.is_none())
    }
}
