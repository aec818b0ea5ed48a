//! Reads the slots and outbox lanes of the restored groups, and writes the repairs that `model::cluster::backup`
//! computes. An outbox lane is the queue of messages from one slot to one destination.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::audit::groups::FIRST;
use model::base::ids::{GroupId, SlotId};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::backup::{Mended, mend_lane, mend_slot};
use model::cluster::outbox::{Destination, Lane, Posted};
use model::cluster::scale::{Held, Holdings};
use model::cluster::slots::SlotSet;

use super::{RestoreError, Restoring, Result, encoded, unusable};
use crate::storage::{Op, after_prefix, keys};

/// The inconsistencies between the restored groups.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Losses {
    /// Events of restored changes that are permanently missing from the audit log.
    pub events: u64,
    /// Events in the audit log of changes that are not restored.
    pub undone: u64,
    /// Messages from a link to the records that it joins, where either the message or the link was lost.
    pub links: u64,
}

/// The combined knowledge of all groups about a lane.
#[derive(Default)]
struct Known {
    cursor: u64,
    posted: u64,
    /// Messages still in an outbox, each with its group.
    waiting: Vec<(GroupId, Posted)>,
}

impl Restoring {
    /// Makes the groups consistent. All of them must have been restored.
    pub fn mend(&mut self) -> Result<Losses> {
        let owners = self.repair_slots()?;
        // The directory's lanes use slot numbers beyond the real slots, so they have no owner in the map.
        let owner = |slot: SlotId| owners.get(&slot).copied().unwrap_or(GroupId::Directory);
        let mut forgotten: BTreeMap<Lane, BTreeMap<u64, Posted>> = BTreeMap::new();
        for (_, posted) in std::mem::take(&mut self.forgotten) {
            forgotten.entry(posted.lane).or_default().insert(posted.sequence, posted);
        }
        let mut losses = Losses::default();
        // Lanes sort by destination, so a slot's lane to the first log is repaired before its other lanes.
        let mut to_first: BTreeMap<Lane, Mended> = BTreeMap::new();
        for (lane, Known { cursor, posted, waiting }) in self.lanes(&owner)? {
            let mut known = forgotten.remove(&lane).unwrap_or_default();
            known.extend(waiting.iter().map(|(_, posted)| (posted.sequence, posted.clone())));
            let mut repaired = mend_lane(cursor, posted, known);
            match lane.to {
                Destination::Group(GroupId::Audit(_)) => {
                    (losses.events, losses.undone) = (losses.events + repaired.lost, losses.undone + repaired.ahead);
                }
                Destination::Slot(_) if owners.contains_key(&lane.from) => {
                    losses.links += repaired.lost + repaired.ahead
                }
                // Lost revocation floors (messages that make a group refuse older access decisions) do not count,
                // because those decisions expired long ago.
                _ => {}
            }
            let first = Lane { to: Destination::Group(FIRST), ..lane };
            if lane == first {
                to_first.insert(first, repaired.clone());
            } else if matches!(lane.to, Destination::Group(to @ GroupId::Audit(_)) if !self.groups.contains_key(&to)) {
                // The restored directory predates this audit log, so events for it would wait forever. Send them to the
                // first log instead.
                let merged = to_first.entry(first).or_insert_with(|| mend_lane(0, 0, BTreeMap::new()));
                merged.take_over(first, &mut repaired);
                self.write_lane(owner(lane.from), first, merged)?;
            }
            if (cursor == posted && waiting.is_empty()) || planted(KnownBug::LanesNotMended) {
                continue;
            }
            for group in waiting.into_iter().map(|(group, _)| group).collect::<BTreeSet<_>>() {
                let all = keys::outbox_lane(lane);
                self.repair(group, vec![Op::DeleteRange(all.clone(), after_prefix(&all))])?;
            }
            self.write_lane(owner(lane.from), lane, &repaired)?;
        }
        Ok(losses)
    }

    fn write_lane(&self, sender: GroupId, lane: Lane, repaired: &Mended) -> Result<()> {
        let mut batch = vec![Op::Put(keys::posted(lane), repaired.posted.to_be_bytes().to_vec())];
        for posted in &repaired.outbox {
            batch.push(Op::Put(keys::outbox(lane, posted.sequence), encoded(posted)?));
        }
        self.repair(sender, batch)
    }

    /// Repairs the slots, and returns the resulting owner of each.
    pub(super) fn repair_slots(&self) -> Result<BTreeMap<SlotId, GroupId>> {
        let first = self.read(GroupId::Directory, |state| state.slot_map())?;
        let first = first.ok_or_else(|| unusable(GroupId::Directory, "it is of a cluster that was not set up yet"))?;
        let mut holdings = Holdings { first, groups: BTreeMap::new() };
        for group in self.groups().filter(|group| group.is_records()) {
            holdings.groups.insert(group, Arc::new(self.read(group, |state| state.moved())?));
        }
        let (index, mut owners) = (self.first_entry()?.index, BTreeMap::new());
        for slot in SlotSet::all().iter() {
            let mut held: BTreeMap<GroupId, Held> =
                holdings.groups.keys().map(|group| (*group, holdings.held(*group, slot))).collect();
            owners.extend(mend_slot(&mut held, index).map(|owner| (slot, owner)));
            for (group, held) in held.into_iter().filter(|(group, held)| *held != holdings.held(*group, slot)) {
                self.repair(group, vec![Op::Put(keys::held(slot), encoded(&held)?)])?;
            }
        }
        let ownerless: SlotSet = SlotSet::all().iter().filter(|slot| !owners.contains_key(slot)).collect();
        if ownerless.is_empty() { Ok(owners) } else { Err(RestoreError::Slots(ownerless.into())) }
    }

    /// Every lane that was ever used. For each slot, only its owner's data is trusted.
    fn lanes(&self, owner: &dyn Fn(SlotId) -> GroupId) -> Result<BTreeMap<Lane, Known>> {
        let mut lanes: BTreeMap<Lane, Known> = BTreeMap::new();
        for group in self.groups() {
            let (posted, cursors, waiting) = self.read(group, |state| {
                Ok((state.all_posted()?, state.all_cursors()?, state.outbox(usize::MAX, |_| true)?))
            })?;
            let receives = |lane: &Lane| match lane.to {
                Destination::Group(to) => to == group,
                Destination::Slot(slot) => owner(slot) == group,
            };
            for (lane, posted) in posted.into_iter().filter(|(lane, _)| owner(lane.from) == group) {
                lanes.entry(lane).or_default().posted = posted;
            }
            for (lane, cursor) in cursors.into_iter().filter(|(lane, _)| receives(lane)) {
                lanes.entry(lane).or_default().cursor = cursor;
            }
            waiting.into_iter().for_each(|posted| lanes.entry(posted.lane).or_default().waiting.push((group, posted)));
        }
        Ok(lanes)
    }
}
