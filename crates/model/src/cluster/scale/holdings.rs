//! The location of each slot, as reported by the records groups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Held;
use crate::base::ids::{GroupId, SlotId};
use crate::base::limits::SLOTS;
use crate::cluster::slot_move::{Answer, Holding, Leaving, Role, answers};
use crate::cluster::slots::{SlotMap, SlotSet};

/// One group's state for the slots that were part of a move.
pub type Moved = BTreeMap<SlotId, Held>;

/// The slot state of one node's replicas. Each replica may be at a different point in time.
#[derive(Debug, Clone)]
pub struct Holdings {
    /// The slot map at cluster bootstrap.
    pub first: SlotMap,
    pub groups: BTreeMap<GroupId, Arc<Moved>>,
}

impl Holdings {
    /// A group's stored state for a slot.
    pub fn held(&self, group: GroupId, slot: SlotId) -> Held {
        let moved = self.groups.get(&group).and_then(|moved| moved.get(&slot).copied());
        moved.unwrap_or_else(|| Held::at_first(Some(&self.first), group, slot))
    }

    /// A group's role for a slot, such as owner or receiver, with the last epoch in which it owned the slot.
    pub fn of(&self, group: GroupId, slot: SlotId) -> Holding {
        self.held(group, slot).holding
    }

    /// The group that serves queries for a slot. `None` if its local replica has not caught up yet.
    pub fn answers(&self, slot: SlotId) -> Option<GroupId> {
        answers(&self.groups.keys().map(|group| (*group, self.of(*group, slot).claim())).collect::<Vec<_>>())
    }

    /// The group that accepts writes to a slot. `None` during the brief transfer between two groups.
    pub fn taker(&self, slot: SlotId) -> Option<GroupId> {
        self.answers(slot).filter(|group| self.of(*group, slot).answer() == Answer::Take)
    }

    /// The groups that a query must read: all that have ever owned a slot or been handed one. Until then, a newly added
    /// group delays no query.
    pub fn asked(&self) -> BTreeSet<GroupId> {
        let mut asked: BTreeSet<GroupId> = self.first.groups().into_iter().collect();
        for (group, _, Held { holding, .. }) in self.moved() {
            asked.extend((holding.epoch > 0).then_some(group));
            if let Answer::Elsewhere(to) = holding.answer() {
                asked.insert(to);
            }
        }
        asked
    }

    /// Whether the effect of `group`'s log entry `index` on a slot is present in the replica of a group that adopted
    /// the slot later. `copied` gives the log position of each group's replica. It may give a false negative for a slot
    /// that moved back and forth.
    pub fn came_with(
        &self,
        slot: SlotId,
        (group, index): (GroupId, u64),
        copied: impl Fn(GroupId) -> Option<u64>,
    ) -> bool {
        let Held { holding, since, .. } = self.held(group, slot);
        // The ownership epoch in which the entry was made. An entry from before `since` belongs to an earlier ownership
        // by this group, at least two epochs back, because another group owned the slot in between.
        let made_in = if index >= since { holding.epoch } else { holding.epoch.saturating_sub(2) };
        self.groups.keys().any(|other| {
            let held = self.held(*other, slot);
            held.holding.epoch > made_in.max(1) && copied(*other).is_some_and(|copied| copied >= held.since)
        })
    }

    /// The groups that writes are waiting for: the source and destination of each frozen slot.
    pub fn awaited(&self) -> BTreeSet<GroupId> {
        let between = |(group, slot, held): (GroupId, SlotId, Held)| match held.holding.role {
            Role::Owner { leaving: Some(Leaving { to, frozen: true }), .. } => Some([group, to]),
            Role::Keeper { to } if self.of(to, slot).epoch <= held.holding.epoch => Some([group, to]),
            _ => None,
        };
        self.moved().filter_map(between).flatten().collect()
    }

    /// The stored slot state of all groups.
    pub fn moved(&self) -> impl Iterator<Item = (GroupId, SlotId, Held)> {
        self.groups.iter().flat_map(|(group, moved)| moved.iter().map(|(slot, held)| (*group, *slot, *held)))
    }

    /// The slots that are moving, or still have rows in their previous group.
    pub fn restless(&self) -> SlotSet {
        let is_settled = |held: &Held| {
            !held.litter && matches!(held.holding.role, Role::Owner { leaving: None, .. } | Role::Without { .. })
        };
        self.moved().filter(|(_, _, held)| !is_settled(held)).map(|(_, slot, _)| slot).collect()
    }

    /// The slots that a group answers for.
    pub fn slots_of(&self, group: GroupId) -> SlotSet {
        SlotSet::all().iter().filter(|slot| self.answers(*slot) == Some(group)).collect()
    }

    /// The slots that bring a group up to an even share, each taken from the group that has the most.
    pub fn even_share(&self, to: GroupId) -> SlotSet {
        let mut owned: BTreeMap<GroupId, Vec<SlotId>> =
            self.groups.keys().map(|group| (*group, self.slots_of(*group).iter().collect())).collect();
        let has = owned.remove(&to).map_or(0, |slots| slots.len());
        owned.retain(|_, slots| !slots.is_empty());
        let share = usize::from(SLOTS) / (owned.len() + 1);
        (has..share).filter_map(|_| owned.values_mut().max_by_key(|slots| slots.len())?.pop()).collect()
    }
}
