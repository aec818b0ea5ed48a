//! Partial replication: which nodes hold each group. Every other node keeps a mirror of its watch set (decision 87).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{GroupId, NodeId};

/// The intended placement. A cluster without one keeps every group on every node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The replicas of records and audit groups. A group that is not listed stays on its founders.
    pub holders: BTreeMap<GroupId, BTreeSet<NodeId>>,
    /// Port nodes, with their addresses. They are members of the cluster but of no Raft group, and mirror the directory.
    pub ports: BTreeMap<NodeId, String>,
    /// Nodes that mirror all travel documents, and not only the reported ones.
    pub documents: BTreeSet<NodeId>,
    /// Whether a lane must ask again when an issuer record or a history cannot be read.
    pub requires_issuer_record: bool,
    /// The rate at which a node may receive snapshots, in MiB a second. 0: the default.
    pub snapshot_mib: u32,
}

impl Stored for Layout {
    const TAG: u16 = 323;
    const VERSION: u8 = 1;
}

impl Layout {
    /// Whether a node is to have a replica of a group. None if the group is not listed.
    pub fn holds(&self, node: NodeId, group: GroupId) -> Option<bool> {
        match group {
            GroupId::Directory => Some(!self.ports.contains_key(&node)),
            _ => self.holders.get(&group).map(|holders| holders.contains(&node)),
        }
    }
}

/// For each records group, a log index that covers every acknowledged change to its watch set. A copy that has reached it
/// is as fresh as the directory, even while the group is down.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchMarks(pub BTreeMap<GroupId, u64>);

impl Stored for WatchMarks {
    const TAG: u16 = 324;
    const VERSION: u8 = 1;
}
