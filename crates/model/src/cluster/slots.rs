//! Sets of slots, and their initial assignment to records groups.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{GroupId, SlotId};
use crate::base::limits::SLOTS;

/// For each slot the group that owns it until it moves ([`crate::cluster::scale`]); kept in the directory and in each records group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotMap {
    /// Incremented by each change of ownership.
    pub version: u64,
    owners: Vec<u16>,
}

impl Stored for SlotMap {
    const TAG: u16 = 4;
    const VERSION: u8 = 1;
}

impl SlotMap {
    /// The first map of a cluster: slots spread evenly over `groups` records groups (at least one).
    pub fn even(groups: u16) -> Self {
        let groups = groups.max(1);
        Self { version: 1, owners: (0..SLOTS).map(|slot| slot % groups).collect() }
    }

    /// The group that owns a slot.
    pub fn owner(&self, slot: SlotId) -> Option<GroupId> {
        self.owners.get(usize::from(slot.0)).map(|n| GroupId::Records(*n))
    }

    /// Whether a group owns a slot.
    pub fn owns(&self, group: GroupId, slot: SlotId) -> bool {
        self.owner(slot) == Some(group)
    }

    /// The next version of the map, with a slot moved to another records group. Returns `None` for an invalid slot or a
    /// group of another kind.
    pub fn moved(&self, slot: SlotId, to: GroupId) -> Option<Self> {
        let GroupId::Records(number) = to else { return None };
        let mut moved = Self { version: self.version + 1, owners: self.owners.clone() };
        *moved.owners.get_mut(usize::from(slot.0))? = number;
        Some(moved)
    }

    /// The records groups that own slots, in order.
    pub fn groups(&self) -> Vec<GroupId> {
        let mut numbers = self.owners.clone();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(GroupId::Records).collect()
    }
}

/// A set of slots, written as `0-99,512`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotSet([u64; SLOTS as usize / 64]);

impl SlotSet {
    /// All slots.
    pub fn all() -> Self {
        Self([u64::MAX; SLOTS as usize / 64])
    }

    /// Whether a slot is among them.
    pub fn contains(&self, slot: SlotId) -> bool {
        self.0.get(usize::from(slot.0 / 64)).is_some_and(|word| word >> (slot.0 % 64) & 1 == 1)
    }

    /// The slots in ascending order.
    pub fn iter(self) -> impl Iterator<Item = SlotId> + Clone {
        (0..SLOTS).map(SlotId).filter(move |slot| self.contains(*slot))
    }

    /// The number of slots.
    pub fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl FromIterator<SlotId> for SlotSet {
    fn from_iter<I: IntoIterator<Item = SlotId>>(slots: I) -> Self {
        let mut set = Self::default();
        for slot in slots {
            if let Some(word) = set.0.get_mut(usize::from(slot.0 / 64)) {
                *word |= 1 << (slot.0 % 64);
            }
        }
        set
    }
}

impl FromStr for SlotSet {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let range = |part: &str| {
            let (from, to) = part.split_once('-').unwrap_or((part, part));
            let (from, to) = (from.trim().parse::<u16>().ok()?, to.trim().parse().ok()?);
            (from <= to && to < SLOTS).then_some(from..=to)
        };
        let ranges: Option<Vec<_>> = text.split(',').map(range).collect();
        let bad =
            || Invalid::new("slots", format!("expected numbers below {SLOTS} and ranges of them, such as 0-99,512"));
        Ok(ranges.ok_or_else(bad)?.into_iter().flatten().map(SlotId).collect())
    }
}

impl fmt::Display for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers: Vec<u16> = self.iter().map(|slot| slot.0).collect();
        let ranges = numbers.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
            [from, .., to] => format!("{from}-{to}"),
            one => one.iter().map(u16::to_string).collect(),
        });
        f.write_str(&ranges.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_set_round_trips_through_text() {
        let set: SlotSet = "1023, 5,0-2,63-64".parse().expect("reads");
        assert_eq!((set.to_string().as_str(), set.len()), ("0-2,5,63-64,1023", 7));
        assert_eq!(SlotSet::all().to_string().parse(), Ok(SlotSet::all()));
        assert!(["", "1024", "3-2", "1,,2", "a"].iter().all(|text| text.parse::<SlotSet>().is_err()));
    }

    #[test]
    fn an_even_map_gives_every_slot_one_owner() {
        let map = SlotMap::even(3);
        assert_eq!(map.groups(), vec![GroupId::Records(0), GroupId::Records(1), GroupId::Records(2)]);
        for slot in 0..SLOTS {
            let owners = map.groups().into_iter().filter(|group| map.owns(*group, SlotId(slot))).count();
            assert_eq!(owners, 1);
        }
        assert_eq!(map.owner(SlotId(SLOTS)), None);
    }

    #[test]
    fn a_moved_slot_has_its_new_owner_and_the_others_keep_theirs() {
        let map = SlotMap::even(2);
        let moved = map.moved(SlotId(4), GroupId::Records(1)).expect("a slot");
        assert_eq!((moved.version, moved.owner(SlotId(4))), (2, Some(GroupId::Records(1))));
        assert!((0..SLOTS).filter(|slot| *slot != 4).all(|slot| moved.owner(SlotId(slot)) == map.owner(SlotId(slot))));
        assert_eq!(map.moved(SlotId(SLOTS), GroupId::Records(1)), None);
        assert_eq!(map.moved(SlotId(4), GroupId::Audit(0)), None);
    }
}
