//! Partial replication: which nodes hold each group. Every other node keeps a mirror of the group's watch set: its
//! lookouts, overrides and reported documents (decision 87).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::audit::groups::{AuditGroups, FIRST};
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

impl AuditGroups {
    /// The order in which a node prefers audit groups under a layout, and how many of the first groups it uses in
    /// rotation. A node uses all groups that it holds, except those of other regions. A node that holds none picks one
    /// by its id, in its region if it can.
    pub fn preferred_under(&self, layout: &Layout, node: NodeId, region: &str) -> (Vec<GroupId>, usize) {
        let (mut held, mut near, mut shared, mut far) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for (group, of) in std::iter::once((FIRST, "")).chain(self.regions()) {
            match of {
                _ if !of.is_empty() && of != region => far.push(group),
                _ if layout.holds(node, group) == Some(true) => held.push(group),
                "" => shared.push(group),
                _ => near.push(group),
            }
        }
        for groups in [&mut near, &mut shared, &mut far] {
            let offset = node.0.checked_rem(groups.len() as u64).unwrap_or(0);
            groups.rotate_left(offset as usize);
        }
        let in_rotation = held.len().max(1);
        ([held, near, shared, far].concat(), in_rotation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::groups::Added;

    #[test]
    fn under_a_layout_holders_and_ports_use_every_group() {
        let holders = [(0, [1, 2]), (1, [2, 3]), (2, [1, 3])];
        let holders = holders.map(|(log, nodes)| (GroupId::Audit(log), nodes.map(NodeId).into()));
        let layout = Layout { holders: BTreeMap::from(holders), ..Layout::default() };
        let cases = [
            (["", ""], 1, [0, 2, 1], 2),
            (["", ""], 3, [1, 2, 0], 2),
            (["", ""], 6, [0, 1, 2], 1),
            (["", ""], 7, [1, 2, 0], 1),
            (["east", "west"], 3, [2, 0, 1], 1),
            (["", "west"], 6, [2, 0, 1], 1),
            (["east", "east"], 9, [0, 2, 1], 1),
        ];
        for (regions, node, order, in_rotation) in cases {
            let expected = (order.map(GroupId::Audit).to_vec(), in_rotation);
            let added = regions.map(|region| Added { region: region.into(), founders: BTreeMap::new() });
            let groups = AuditGroups((1..).zip(added).collect());
            assert_eq!(groups.preferred_under(&layout, NodeId(node), "west"), expected, "{regions:?} {node}");
        }
    }
}
