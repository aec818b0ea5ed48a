//! Lets a node restore only some groups. A trial restore of all groups records the writes (repairs) that made them
//! consistent with each other. A node replays the repairs of its own groups, and so ends with the same states as the
//! trial.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{MutexGuard, PoisonError};

use model::base::codec;
use model::base::ids::{GroupId, SlotId};
use model::cluster::backup::Digest;
use model::cluster::slots::SlotSet;
use model::storage::ledger::Fact;
use model::storage::tables::{HELD, OUTBOX, POSTED};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{RestoreError, Restoring, Result};
use crate::backup::entries;
use crate::storage::{Op, after_prefix};
use crate::types::StoredLogId;

/// The changes made to the groups after they were restored.
#[derive(Default)]
pub(super) struct Record {
    writes: Vec<(GroupId, Op)>,
    /// The digest of the facts that a group got from the retention ledger.
    pub ledgers: BTreeMap<GroupId, Digest>,
}

/// Facts that can only be derived from all groups together.
#[derive(Clone)]
pub(super) struct Topology {
    pub first: StoredLogId,
    pub groups: BTreeSet<GroupId>,
    pub owners: BTreeMap<SlotId, GroupId>,
}

/// The encoded repairs are a sequence of these, each after its length in four bytes.
#[derive(Serialize, Deserialize)]
enum Piece {
    First(StoredLogId),
    Group(GroupId, Box<SlotSet>, Option<Digest>),
    Put(GroupId, ByteBuf, ByteBuf),
    /// Deletes the rows with a prefix.
    Clear(GroupId, ByteBuf),
}

fn invalid(reason: impl std::fmt::Display) -> RestoreError {
    RestoreError::Object(format!("the plan's repairs are invalid: {reason}"))
}

/// The people who sign a restore plan cannot read its encoded repairs, so repairs must not touch records, accounts or
/// the audit log.
fn repairable(key: ByteBuf) -> Result<Vec<u8>> {
    match [HELD.tag, OUTBOX.tag, POSTED.tag].iter().any(|tag| key.starts_with(tag)) {
        true => Ok(key.into_vec()),
        false => Err(invalid("they change a table that no restore repairs")),
    }
}

impl Restoring {
    pub(super) fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes to a group, and records it.
    pub(super) fn repair(&self, group: GroupId, batch: Vec<Op>) -> Result<()> {
        self.record().writes.extend(batch.iter().map(|op| (group, op.clone())));
        Ok(self.machine(group)?.store().write(batch)?)
    }

    /// The topology, from the trial's repairs if they were given, and otherwise from the groups that are here.
    pub(super) fn topology(&self) -> Result<Topology> {
        match &self.given {
            Some(given) => Ok(given.clone()),
            None => Ok(Topology {
                owners: self.repair_slots()?,
                first: self.first_entry()?,
                groups: self.groups().collect(),
            }),
        }
    }

    /// The encoded repairs of a trial, after [`Self::mend`] and [`Self::replay_ledger`].
    #[doc(hidden)]
    pub fn repairs(&self) -> Result<Vec<u8>> {
        let Topology { first, groups, owners } = self.topology()?;
        let (record, mut bytes) = (self.record(), Vec::new());
        let mut add = |piece: Piece| -> Result<()> {
            let piece = codec::bytes_of(&piece).map_err(invalid)?;
            bytes.extend((piece.len() as u32).to_be_bytes());
            bytes.extend(piece);
            Ok(())
        };
        add(Piece::First(first))?;
        for group in groups {
            let slots = owners.iter().filter(|(_, owner)| **owner == group).map(|(slot, _)| *slot).collect();
            add(Piece::Group(group, Box::new(slots), record.ledgers.get(&group).copied()))?;
        }
        for (group, op) in &record.writes {
            add(match op.clone() {
                Op::Put(key, value) => Piece::Put(*group, key.into(), value.into()),
                Op::DeleteRange(from, to) if to == after_prefix(&from) => Piece::Clear(*group, from.into()),
                Op::DeleteRange(..) | Op::Delete(_) => return Err(invalid("one deletes other rows than a prefix")),
            })?;
        }
        Ok(bytes)
    }

    /// Takes the place of [`Self::mend`] and [`Self::replay_ledger`] when only some groups were restored. Returns false
    /// if the retention ledger does not change those groups as it did in the trial.
    #[doc(hidden)]
    pub async fn replay_repairs(&mut self, repairs: &[u8], facts: &[Fact]) -> Result<bool> {
        let (mut first, mut groups, mut owners, mut ledgers) =
            (None, BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
        for piece in entries(repairs).ok_or_else(|| invalid("they are cut short"))? {
            let (group, op) = match codec::payload(piece).map_err(invalid)? {
                Piece::First(entry) => {
                    first = Some(entry);
                    continue;
                }
                Piece::Group(group, slots, ledger) => {
                    groups.insert(group);
                    owners.extend(slots.iter().map(|slot| (slot, group)));
                    ledgers.extend(ledger.filter(|_| self.groups.contains_key(&group)).map(|digest| (group, digest)));
                    continue;
                }
                Piece::Put(group, key, value) => (group, Op::Put(repairable(key)?, value.into_vec())),
                Piece::Clear(group, prefix) => {
                    let prefix = repairable(prefix)?;
                    (group, Op::DeleteRange(prefix.clone(), after_prefix(&prefix)))
                }
            };
            if let Some(machine) = self.groups.get(&group) {
                machine.store().write(vec![op])?;
            }
        }
        let least = self.first_entry()?;
        let first = first.filter(|first| first.term >= least.term && first.index >= least.index);
        let first = first.ok_or_else(|| invalid("the new epoch would begin before a group ends"))?;
        self.given = Some(Topology { first, groups, owners });
        self.replay_ledger(facts).await?;
        let is_as_planned = self.record().ledgers == ledgers;
        Ok(is_as_planned)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::cluster::outbox::{Destination, Lane};
    use model::cluster::slots::SlotMap;
    use model::storage::tables::SLOT_MAP;

    use super::*;
    use crate::storage::keys;
    use crate::storage::memory::MemoryEngine;

    const SENDER: GroupId = GroupId::Records(0);
    const LOG: GroupId = GroupId::Audit(0);
    const LANE: Lane = Lane { from: SlotId(0), to: Destination::Group(LOG) };

    /// Some groups of a backup in which the audit log is ahead of the sending group: it has received seven messages
    /// that the sender's copy has not posted yet.
    fn restoring_of(groups: &[GroupId]) -> Restoring {
        let mut restoring = Restoring::new(Arc::new(MemoryEngine::default())).expect("opens");
        for group in groups {
            restoring.take_empty(*group).expect("opens");
            let row = match *group {
                LOG => Op::Put(keys::cursor(LANE), 7_u64.to_be_bytes().to_vec()),
                _ => Op::Put(SLOT_MAP.key(&()), codec::encode(&SlotMap::even(1)).expect("encodes")),
            };
            restoring.machine(*group).expect("is there").store().write(vec![row]).expect("writes");
        }
        restoring
    }

    #[tokio::test]
    async fn a_node_without_the_receiver_of_a_lane_repairs_it_as_the_trial_did() {
        let mut trial = restoring_of(&[GroupId::Directory, SENDER, LOG]);
        assert_eq!(trial.mend().expect("mends").undone, 7);
        let mut node = restoring_of(&[GroupId::Directory, SENDER]);
        assert!(node.replay_repairs(&trial.repairs().expect("encodes"), &[]).await.expect("replays"));
        assert_eq!(node.read(SENDER, |state| POSTED.get(state.0, &LANE)).expect("reads"), Some(7));

        trial.record().ledgers.insert(SENDER, Digest::of(b"a purge"));
        let repairs = trial.repairs().expect("encodes");
        assert!(
            !restoring_of(&[SENDER]).replay_repairs(&repairs, &[]).await.expect("replays"),
            "its ledger lacks a fact"
        );
        assert!(restoring_of(&[LOG]).replay_repairs(&repairs, &[]).await.expect("replays"));
        assert!(restoring_of(&[LOG]).replay_repairs(&repairs[..repairs.len() - 1], &[]).await.is_err());

        trial.repair(GroupId::Directory, vec![Op::Put(keys::SIGNING_KEYS.to_vec(), Vec::new())]).expect("writes");
        let refused =
            restoring_of(&[LOG]).replay_repairs(&trial.repairs().expect("encodes"), &[]).await.expect_err("refuses");
        assert!(refused.to_string().contains("no restore repairs"), "{refused}");
    }
}
