//! The directory's metadata about root keys: which key is current, which keys may still encrypt data, and which keys
//! each node has. It holds no key material.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{GroupId, NodeId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::info::ClusterInfo;
use crate::keys::root_key::ROOT_KEY_FIRST;

/// A root key's id, with a fingerprint that shows whether two nodes have the same key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootMark {
    pub id: u32,
    pub check: Token,
}

/// The register of root keys; kept in the directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootRegister {
    /// The key that encrypts all new data.
    pub in_force: u32,
    /// Its fingerprint, and the log time at which it took effect. `None` while the first key is in force.
    pub replaced: Option<(Token, UnixMillis)>,
    /// The oldest key that may still encrypt data, as may every key between it and the current one.
    pub oldest: u32,
    /// The groups that have no data under earlier keys any more.
    pub clear: BTreeSet<GroupId>,
    /// The keys that each node was last started with.
    pub held: BTreeMap<NodeId, Vec<RootMark>>,
}

impl Default for RootRegister {
    fn default() -> Self {
        let (clear, held) = (BTreeSet::new(), BTreeMap::new());
        Self { in_force: ROOT_KEY_FIRST, replaced: None, oldest: ROOT_KEY_FIRST, clear, held }
    }
}

impl Stored for RootRegister {
    const TAG: u16 = 73;
    const VERSION: u8 = 1;
}

/// Why a node with these root keys does not serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RootFault {
    #[error(
        "all data is encrypted with root key {in_force} now, and the newest of the key file is {newest}: start the node \
         with the file that has the newer one; nothing was changed"
    )]
    Outdated { in_force: u32, newest: u32 },
    #[error(
        "root key {0} of the key file differs from the cluster's: give all nodes the same file; nothing was changed"
    )]
    Other(u32),
    /// This may be temporary, if the replica is behind.
    #[error(
        "data is encrypted with root key {0}, which the key file does not have: wait until this replica has caught up, or the \
         node is started with the file that has it"
    )]
    Missing(u32),
}

impl RootFault {
    /// Whether the fault remains however far this replica catches up.
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Missing(_))
    }
}

impl RootRegister {
    /// Whether a root key has been replaced.
    pub fn is_replaced(&self, root: u32) -> bool {
        self.replaced.is_some() && root < self.in_force
    }

    /// The earlier root keys that may still encrypt data.
    pub fn earlier(&self) -> Range<u32> {
        self.oldest..self.in_force
    }

    /// Whether a group may still have data under an earlier key.
    pub fn awaits(&self, group: GroupId) -> bool {
        !self.earlier().is_empty() && !self.clear.contains(&group)
    }

    /// The groups that may still have data under an earlier key. Audit events are never re-encrypted, and can be
    /// decrypted without the root key itself.
    pub fn left(&self, cluster: &ClusterInfo) -> Vec<GroupId> {
        let groups = std::iter::once(GroupId::Directory).chain((0..cluster.records_groups).map(GroupId::Records));
        groups.filter(|group| self.awaits(*group)).collect()
    }

    /// Those of `nodes` that were not started with this root key.
    pub fn without(&self, root: &RootMark, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let has = |node: &NodeId| self.held.get(node).is_some_and(|held| held.contains(root));
        nodes.iter().filter(|node| !has(node)).copied().collect()
    }

    /// What is wrong with a node that has these root keys, if anything is.
    pub fn fault(&self, held: &[RootMark]) -> Option<RootFault> {
        let newest = held.iter().map(|mark| mark.id).max().unwrap_or(0);
        if newest < self.in_force {
            return Some(RootFault::Outdated { in_force: self.in_force, newest });
        }
        let has = |id: u32| held.iter().find(|mark| mark.id == id);
        if let (Some((check, _)), Some(local)) = (self.replaced, has(self.in_force))
            && local.check != check
        {
            return Some(RootFault::Other(local.id));
        }
        (self.oldest..=self.in_force).find(|id| has(*id).is_none()).map(RootFault::Missing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(id: u32) -> RootMark {
        RootMark { id, check: Token([id as u8; 16]) }
    }

    #[test]
    fn a_node_needs_every_root_key_that_is_still_in_use() {
        let since = |id: u32| Some((mark(id).check, UnixMillis(5)));
        let first = RootRegister::default();
        let under_way = RootRegister { in_force: 2, replaced: since(2), ..RootRegister::default() };
        let over = RootRegister { oldest: 2, ..under_way.clone() };
        let other = RootMark { id: 2, check: Token([9; 16]) };
        let outdated = Some(RootFault::Outdated { in_force: 2, newest: 1 });
        for (register, held, fault) in [
            (&first, vec![mark(1)], None),
            (&first, vec![mark(1), mark(2)], None),
            (&first, vec![mark(2)], Some(RootFault::Missing(1))),
            (&under_way, vec![mark(1)], outdated),
            (&under_way, vec![mark(1), mark(2)], None),
            (&under_way, vec![mark(1), other], Some(RootFault::Other(2))),
            // A lagging replica must not stop a node that was started with only the new key.
            (&under_way, vec![mark(2)], Some(RootFault::Missing(1))),
            (&over, vec![mark(1)], outdated),
            (&over, vec![mark(2)], None),
            (&over, vec![mark(3)], Some(RootFault::Missing(2))),
        ] {
            assert_eq!(register.fault(&held), fault, "{register:?} with {held:?}");
            assert_eq!(fault.is_some_and(RootFault::is_final), fault == outdated || fault == Some(RootFault::Other(2)));
        }
    }

    #[test]
    fn key_rotation_waits_for_each_group_except_the_audit_groups() {
        let cluster = ClusterInfo { cluster: crate::base::ids::ClusterId([1; 16]), records_groups: 2, audit_groups: 1 };
        let mut register = RootRegister::default();
        assert_eq!(register.left(&cluster), []);
        (register.in_force, register.replaced) = (2, Some((Token([2; 16]), UnixMillis(5))));
        assert_eq!(register.left(&cluster), [GroupId::Directory, GroupId::Records(0), GroupId::Records(1)]);
        register.clear.insert(GroupId::Records(0));
        assert_eq!(register.left(&cluster), [GroupId::Directory, GroupId::Records(1)]);
        assert!(register.is_replaced(1) && !register.is_replaced(2) && !RootRegister::default().is_replaced(0));
    }
}
