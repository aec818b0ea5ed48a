//! Asks a node how large its replicas are, and what its repair controller waits for. From feature level 13.

use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use serde::{Deserialize, Serialize};

use super::{Call, decode, encode};
use crate::error::GroupError;
use crate::groups::Groups;

/// The name of the call between nodes.
pub(crate) const INVENTORY: &str = "inventory";

/// A node's answer. A change to its fields needs a new name for the call.
#[doc(hidden)]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Inventory {
    /// The size of each replica's state.
    pub bytes: BTreeMap<GroupId, u64>,
    /// The bytes that it can still receive in snapshots, if it knows.
    pub room: Option<u64>,
    /// What repair waits for, if this node leads the directory.
    pub repair_waits: String,
}

impl Groups {
    /// Sets [`Inventory::repair_waits`], and returns whether it has changed.
    #[doc(hidden)]
    pub fn set_repair_waits(&self, text: &str) -> Result<bool, GroupError> {
        let shared = self.get(GroupId::Directory)?.shared();
        let mut waits = shared.repair_waits.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(std::mem::replace(&mut *waits, text.to_string()) != text)
    }

    /// The inventory of any member, this node included. It needs no quorum.
    #[doc(hidden)]
    pub async fn inventory_of(&self, peer: (NodeId, String), deadline: Duration) -> Result<Inventory, GroupError> {
        if peer.0 == self.router().me() {
            return self.inventory();
        }
        let call = Call { name: INVENTORY, body: Default::default(), is_bulk: false, hedge_after: deadline, deadline };
        self.get(GroupId::Directory)?.hedged(vec![peer], call, &|reply| decode(GroupId::Directory, reply)).await
    }

    pub(crate) fn answer_inventory(&self) -> Result<Vec<u8>, GroupError> {
        encode(GroupId::Directory, &self.inventory()?)
    }

    fn inventory(&self) -> Result<Inventory, GroupError> {
        let shared = self.get(GroupId::Directory)?.shared();
        let repair_waits = shared.repair_waits.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let replicas = self.iter().filter(|group| !group.is_mirror());
        let bytes = replicas.map(|group| (group.id(), group.machine().store().live_bytes())).collect();
        Ok(Inventory { bytes, room: self.router().presence().snapshot_room, repair_waits })
    }
}
