//! Applies messages from other groups' outboxes exactly once, in queue order.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

use crate::access::people::{Floor, Party};
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::GroupId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::cluster::outbox::{Destination, Lane, Message, Posted};
use crate::command::Outcome;
use crate::command::append::{append, refused_after_split};
use crate::command::decide::Context;
use crate::command::remember::misplaced;
use crate::records::link::Told;
use crate::storage::Slotted;
use crate::storage::handles::{CURSORS, FLOORS, LINKED};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deliver {
    pub messages: Vec<Posted>,
}

/// Duplicates are dropped. A message after a gap is not applied, so the sender resumes from the returned cursor.
pub fn decide(view: &dyn View, context: Context, command: &Deliver) -> Read<Effects> {
    let accepts = |posted: &Posted| match posted.message {
        Message::Audit(_) => matches!(context.group, GroupId::Audit(_)),
        Message::Floor(_) => context.group != GroupId::Directory,
        Message::Link(_) => context.group.is_records(),
    };
    if !command.messages.iter().all(accepts) {
        let text = format!("{} does not take what is delivered", context.group);
        return Ok(Effects::refused(RefusalCode::WrongGroup, text));
    }
    for posted in &command.messages {
        // A message for a slot must be applied by the slot's owner, which has its cursors. If this group is not the
        // owner, refuse, so that the sender looks up the owner again.
        if context.group.is_records()
            && let Destination::Slot(slot) = posted.lane.to
            && let Some(refusal) = misplaced(view, context, slot)?
        {
            return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
        }
    }
    if matches!(context.group, GroupId::Audit(_))
        && let Some(refused) = refused_after_split(view, context)?
    {
        return Ok(refused);
    }
    let mut cursors: BTreeMap<Lane, u64> = BTreeMap::new();
    let mut events: Vec<EventDraft> = Vec::new();
    let mut floors: BTreeMap<Party, u64> = BTreeMap::new();
    let mut links = Vec::new();
    for posted in &command.messages {
        let cursor = match cursors.get(&posted.lane) {
            Some(cursor) => *cursor,
            None => CURSORS.read(view, &(posted.lane.to, posted.lane.from))?,
        };
        let is_applied_again = planted(KnownBug::OutboxTakenTwice) && posted.sequence <= cursor;
        let is_applied = posted.sequence == cursor + 1 || is_applied_again;
        cursors.insert(posted.lane, if is_applied { posted.sequence.max(cursor) } else { cursor });
        if is_applied {
            match &posted.message {
                Message::Audit(event) => events.push(event.clone()),
                // A floor is the oldest access epoch of a party on which a decision may be based. Messages of different
                // queues can arrive out of order, so a floor is only ever raised.
                Message::Floor(Floor { party, epoch }) => {
                    let known = floors.get(party).copied().map_or_else(|| FLOORS.read(view, party), Ok)?;
                    floors.insert(party.clone(), known.max(*epoch));
                }
                Message::Link(Told { end, link, holds: true }) => links.push(LINKED.put(*end, *link)),
                Message::Link(Told { end, link, holds: false }) => links.push(LINKED.delete(&(Slotted(*end), *link))),
            }
        }
    }
    let mut writes = if events.is_empty() { Vec::new() } else { append(view, context, &events)?.0 };
    writes.extend(floors.into_iter().map(|(party, epoch)| FLOORS.put(party, epoch)));
    writes.extend(links);
    writes.extend(cursors.iter().map(|(lane, cursor)| CURSORS.put(*lane, *cursor)));
    Ok(Effects { writes, outcome: Outcome::Delivered(cursors.into_iter().collect()) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::testing::*;

    #[test]
    fn a_message_delivered_twice_or_out_of_order_is_one_leaf_in_order() {
        let mut world = World::audit();
        let messages: Vec<Posted> = (1..=4).map(posted).collect();
        let deliver = |world: &mut World, picks: &[usize]| {
            let picked = picks.iter().map(|at| messages[*at].clone()).collect();
            match world.apply(&system(crate::command::Command::Deliver(Deliver { messages: picked }))) {
                Outcome::Delivered(cursors) => cursors[0].1,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(deliver(&mut world, &[0, 1]), 2);
        assert_eq!(deliver(&mut world, &[0, 1, 2]), 3);
        assert_eq!(deliver(&mut world, &[2]), 3);
        assert_eq!(world.leaves(), 3);
        assert_eq!(deliver(&mut world, &[1, 3, 3]), 4);
        assert_eq!(world.leaves(), 4);
    }

    #[test]
    fn a_message_after_a_gap_is_not_applied() {
        let mut world = World::audit();
        let deliver = system(crate::command::Command::Deliver(Deliver { messages: vec![posted(2)] }));
        assert!(matches!(world.apply(&deliver), Outcome::Delivered(cursors) if cursors[0].1 == 0));
        assert_eq!(world.leaves(), 0);
    }
}
