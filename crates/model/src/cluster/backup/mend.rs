//! Restored groups come from different points in time. This module reconciles their shared state: the owner of each
//! slot, and the position of each outbox queue.

use std::collections::BTreeMap;

use crate::base::ids::GroupId;
use crate::cluster::outbox::{Lane, Posted};
use crate::cluster::scale::Held;
use crate::cluster::slot_move::{Holding, Role};
use crate::crypto::merkle::Hash;

/// Assigns a slot to the group with its newest complete copy, and leaves the others to delete theirs. `index` is the
/// first entry of the restored groups. Returns that group, or `None` if no group has a complete copy. A slot that is
/// not moving is unchanged.
pub fn mend_slot(groups: &mut BTreeMap<GroupId, Held>, index: u64) -> Option<GroupId> {
    // Rank the copies by epoch. A destination's complete (sealed) copy has the epoch of the source that it was made
    // from, but loses a tie: if the move was cancelled, the source may have taken further writes.
    let rank = |held: &Held| match held.holding.role {
        Role::Owner { .. } | Role::Keeper { .. } => Some((held.holding.epoch, true)),
        Role::Taker { id, sealed: Some(_) } => Some((id.epoch, false)),
        Role::Taker { .. } | Role::Without { .. } => None,
    };
    let (_, owner) = groups.iter().filter_map(|(group, held)| Some((rank(held)?, *group))).max()?;
    let owner_holding = groups.get(&owner)?.holding;
    let is_settled = |(group, held): (&GroupId, &Held)| match held.holding.role {
        Role::Owner { attempts, leaving: None } if *group == owner => {
            // The next move must not have an id that another group considers finished.
            groups
                .values()
                .filter_map(|other| other.holding.over)
                .all(|id| (id.epoch, id.attempt) <= (owner_holding.epoch, attempts))
        }
        Role::Without { .. } => held.holding.epoch < owner_holding.epoch,
        _ => false,
    };
    if groups.iter().all(is_settled) {
        return Some(owner);
    }
    let highest_epoch = |Held { holding, .. }: &Held| {
        let incoming_epoch = if let Role::Taker { id, .. } = holding.role { id.epoch } else { 0 };
        holding.epoch.max(incoming_epoch).max(holding.over.map_or(0, |id| id.epoch))
    };
    let epoch = groups.values().map(highest_epoch).max()? + 1;
    for (group, held) in groups.iter_mut() {
        let holding = held.holding;
        if *group == owner {
            held.since = if matches!(holding.role, Role::Taker { .. }) { index } else { held.since };
            held.holding = Holding { epoch, role: Role::Owner { attempts: 0, leaving: None }, ..holding };
        } else if holding != Holding::never() {
            held.litter |= !matches!(holding.role, Role::Without { .. });
            held.holding.role = Role::Without { to: Some(owner) };
        }
        held.staged = Hash::default();
    }
    Some(owner)
}

/// The repaired sender state of an outbox queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mended {
    /// The messages that the receiver lacks, renumbered from its cursor.
    pub outbox: Vec<Posted>,
    /// The number of the last one.
    pub posted: u64,
    /// Messages that were posted, and that neither side has.
    pub lost: u64,
    /// Messages that the receiver has but whose log entries the sender lacks.
    pub ahead: u64,
}

impl Mended {
    /// Appends the messages of a queue whose receiver is not restored. That queue restarts empty.
    pub fn take_over(&mut self, lane: Lane, stranded: &mut Self) {
        for posted in stranded.outbox.drain(..) {
            self.posted += 1;
            self.outbox.push(Posted { lane, sequence: self.posted, ..posted });
        }
        stranded.posted = 0;
    }
}

/// Resumes a queue at its receiver's cursor. `known` holds the messages still available, by number. Without this,
/// messages from a sender that is behind would be dropped as duplicates, and those from one that is ahead would never
/// be accepted because of the gap.
pub fn mend_lane(cursor: u64, posted: u64, mut known: BTreeMap<u64, Posted>) -> Mended {
    let lacking = known.split_off(&(cursor + 1));
    let last = lacking.last_key_value().map_or(posted, |(sequence, _)| posted.max(*sequence));
    let outbox: Vec<Posted> =
        (cursor + 1..).zip(lacking.into_values()).map(|(sequence, it)| Posted { sequence, ..it }).collect();
    let count = outbox.len() as u64;
    Mended {
        outbox,
        posted: cursor + count,
        lost: last.saturating_sub(cursor + count),
        ahead: cursor.saturating_sub(last),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::outbox::Destination;
    use crate::command::testing::posted;

    #[test]
    fn events_for_a_log_that_is_not_restored_follow_those_of_the_first() {
        let (first, to) = (posted(3), Destination::Group(GroupId::Audit(1)));
        let event = Posted { lane: Lane { to, ..first.lane }, sequence: 7, ..first.clone() };
        let mut stranded = mend_lane(0, 7, [(7, event)].into());
        let mut repaired = mend_lane(2, 3, [(3, first.clone())].into());
        repaired.take_over(first.lane, &mut stranded);
        assert_eq!((repaired.posted, repaired.outbox), (4, vec![first.clone(), Posted { sequence: 4, ..first }]));
        assert_eq!(stranded, Mended { outbox: Vec::new(), posted: 0, lost: 6, ahead: 0 });
    }
}
