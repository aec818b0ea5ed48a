//! Scale-out: records groups that are added to a cluster, and slots that move between groups while it serves (decision 56).
//!
//! The directory keeps what an operator ordered ([`Scale`]). Where a slot is, each records group says itself ([`Held`]), by the rules of
//! [`crate::cluster::slot_move`]; [`Holdings`] puts their words together, and [`tasks`] says what is to be done next. Nothing else is
//! remembered, so whoever carries the slots may die between any two steps.

mod growth;
mod holdings;
#[cfg(test)]
mod scale_test;
mod tasks;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use growth::{RemovedGroups, Split, choose_founder};
pub use holdings::{Holdings, Moved};
pub use tasks::{Task, Tasks, tasks};

use crate::base::codec::Stored;
use crate::base::ids::{GroupId, NodeId, RequestId, SlotId};
use crate::cluster::slot_move::Holding;
use crate::cluster::slots::{SlotMap, SlotSet};
use crate::crypto::merkle::Hash;

/// How a cluster was grown, as the directory keeps it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scale {
    /// By the number of each records group that was added, its first voters with their addresses.
    pub founders: BTreeMap<u16, BTreeMap<NodeId, String>>,
    /// The move that was ordered last.
    pub order: Option<Order>,
}

impl Stored for Scale {
    const TAG: u16 = 179;
    const VERSION: u8 = 1;
}

impl Scale {
    /// The groups that were added.
    pub fn added(&self) -> impl Iterator<Item = GroupId> {
        self.founders.keys().map(|number| GroupId::Records(*number))
    }

    /// The order of which something may still be on its way.
    pub fn open(&self) -> Option<&Order> {
        self.order.as_ref().filter(|order| !order.settled)
    }
}

/// Slots that are to go to a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub id: RequestId,
    pub slots: SlotSet,
    pub to: GroupId,
    /// Rows that are copied in a second at most.
    pub rate: u32,
    /// What is not handed over yet stays where it is.
    pub stopped: bool,
    /// Nothing of it is on its way any more, and nothing is left where it came from.
    pub settled: bool,
}

/// What a records group keeps about a slot that it had to do with in a move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    pub holding: Holding,
    /// The entry of its log by which it adopted the slot last; 0: it never did.
    pub since: u64,
    /// The digest of the rows that it was given as a taker.
    pub staged: Hash,
    /// It is without the slot, and has rows of it still.
    pub litter: bool,
}

impl Stored for Held {
    const TAG: u16 = 180;
    const VERSION: u8 = 1;
}

impl Held {
    /// What a group is to a slot before any move.
    pub fn at_first(first: Option<&SlotMap>, group: GroupId, slot: SlotId) -> Self {
        let holding = if first.is_some_and(|map| map.owns(group, slot)) { Holding::first() } else { Holding::never() };
        Self { holding, since: 0, staged: Hash::default(), litter: false }
    }
}

/// A row of a slot, as it is stored: a move copies what it need not understand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    /// Of a record's newest version: its deadlines and the mark of its list, which are not stored under the slot.
    pub beside: Vec<(Vec<u8>, Vec<u8>)>,
}

impl Row {
    /// About what it takes in a command.
    pub fn bytes(&self) -> usize {
        self.parts().map(|part| part.len() + 4).sum()
    }

    fn parts(&self) -> impl Iterator<Item = &Vec<u8>> {
        [&self.key, &self.value].into_iter().chain(self.beside.iter().flat_map(|(key, value)| [key, value]))
    }

    /// Puts it into the digest of a set of rows, or takes it out again. Their order does not count, so a taker keeps the digest as parts
    /// come, and no entry of a log has to read a whole slot. It finds mistakes, not forgeries.
    pub fn toggle(&self, digest: &mut Hash) {
        let mut hash = Sha256::new();
        for part in self.parts() {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        digest.iter_mut().zip(hash.finalize()).for_each(|(digest, byte)| *digest ^= byte);
    }
}
