//! Where the slots are, by what the records groups say of themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Held;
use crate::base::ids::{GroupId, SlotId};
use crate::base::limits::SLOTS;
use crate::cluster::slot_move::{Answer, Holding, Leaving, Role, answers};
use crate::cluster::slots::{SlotMap, SlotSet};

/// What one group keeps about slots that moved, or were to.
pub type Moved = BTreeMap<SlotId, Held>;

/// The words of the replicas of one node, each of its own moment.
#[derive(Debug, Clone)]
pub struct Holdings {
    /// The map that the cluster was founded with.
    pub first: SlotMap,
    pub groups: BTreeMap<GroupId, Arc<Moved>>,
}

impl Holdings {
    /// What a group keeps about a slot.
    pub fn held(&self, group: GroupId, slot: SlotId) -> Held {
        let moved = self.groups.get(&group).and_then(|moved| moved.get(&slot).copied());
        moved.unwrap_or_else(|| Held::at_first(Some(&self.first), group, slot))
    }

    /// What a group is to a slot.
    pub fn of(&self, group: GroupId, slot: SlotId) -> Holding {
        self.held(group, slot).holding
    }

    /// The group whose records of a slot answer a question. None: its replica here has not come so far.
    pub fn answers(&self, slot: SlotId) -> Option<GroupId> {
        answers(&self.groups.keys().map(|group| (*group, self.of(*group, slot).claim())).collect::<Vec<_>>())
    }

    /// The group that takes a write to a slot. None: it is between two, for a moment.
    pub fn taker(&self, slot: SlotId) -> Option<GroupId> {
        self.answers(slot).filter(|group| self.of(*group, slot).answer() == Answer::Take)
    }

    /// The groups that a question asks: all that ever had a slot, or were handed one. One that is added holds up no question before.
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

    /// Whether copies that reach so far have what an entry of a group did to a slot by another group, which had adopted the slot since. Of
    /// a slot that went to and fro it may say no where they have.
    pub fn came_with(
        &self,
        slot: SlotId,
        (group, index): (GroupId, u64),
        copied: impl Fn(GroupId) -> Option<u64>,
    ) -> bool {
        let Held { holding, since, .. } = self.held(group, slot);
        // Between two ownerships of a group lies another's.
        let made_in = if index >= since { holding.epoch } else { holding.epoch.saturating_sub(2) };
        self.groups.keys().any(|other| {
            let held = self.held(*other, slot);
            held.holding.epoch > made_in.max(1) && copied(*other).is_some_and(|copied| copied >= held.since)
        })
    }

    /// The groups that writes wait for: those between which a frozen slot stands.
    pub fn awaited(&self) -> BTreeSet<GroupId> {
        let between = |(group, slot, held): (GroupId, SlotId, Held)| match held.holding.role {
            Role::Owner { leaving: Some(Leaving { to, frozen: true }), .. } => Some([group, to]),
            Role::Keeper { to } if self.of(to, slot).epoch <= held.holding.epoch => Some([group, to]),
            _ => None,
        };
        self.moved().filter_map(between).flatten().collect()
    }

    /// All that any group keeps.
    pub fn moved(&self) -> impl Iterator<Item = (GroupId, SlotId, Held)> {
        self.groups.iter().flat_map(|(group, moved)| moved.iter().map(|(slot, held)| (*group, *slot, *held)))
    }

    /// The slots of which something is on its way, or left where it came from.
    pub fn restless(&self) -> SlotSet {
        let rests = |held: &Held| {
            !held.litter && matches!(held.holding.role, Role::Owner { leaving: None, .. } | Role::Without { .. })
        };
        self.moved().filter(|(_, _, held)| !rests(held)).map(|(_, slot, _)| slot).collect()
    }

    /// The slots that a group answers for.
    pub fn slots_of(&self, group: GroupId) -> SlotSet {
        SlotSet::all().iter().filter(|slot| self.answers(*slot) == Some(group)).collect()
    }

    /// The slots that bring a group to an even share, each from whichever has most.
    pub fn even_share(&self, to: GroupId) -> SlotSet {
        let mut owned: BTreeMap<GroupId, Vec<SlotId>> =
            self.groups.keys().map(|group| (*group, self.slots_of(*group).iter().collect())).collect();
        let has = owned.remove(&to).map_or(0, |slots| slots.len());
        owned.retain(|_, slots| !slots.is_empty());
        let share = usize::from(SLOTS) / (owned.len() + 1);
        (has..share).filter_map(|_| owned.values_mut().max_by_key(|slots| slots.len())?.pop()).collect()
    }
}
