//! Spreads the change events of a records group over the audit groups (decision 64).

use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, SlotId};
use crate::base::limits::SLOTS;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::storage::handles::HOME_LOGS;
use crate::storage::view::{Effects, Read, View};

/// From this entry on, the group posts to the first `logs` audit groups. The number never falls.
pub fn decide(view: &dyn View, context: Context, logs: u16) -> Read<Effects> {
    if !context.group.is_records() {
        return Ok(Effects::refused(RefusalCode::WrongGroup, format!("{} has no slots", context.group)));
    }
    let logs = HOME_LOGS.read(view, &())?.unwrap_or(1).max(u64::from(logs));
    Ok(Effects { writes: vec![HOME_LOGS.put(&(), &logs)?], outcome: Outcome::Done(()) })
}

/// The audit group that takes a slot's events. Each gets a contiguous range of slots. Slots are assigned to records
/// groups by remainder, so using the remainder here too could send all of a group's events to one audit group.
pub fn home_log(view: &dyn View, slot: SlotId) -> Read<GroupId> {
    let logs = HOME_LOGS.read(view, &())?.unwrap_or(1);
    Ok(GroupId::Audit((u64::from(slot.0 % SLOTS) * logs / u64::from(SLOTS)) as u16))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::outbox::Destination;
    use crate::command::Command;
    use crate::command::remember::post;
    use crate::command::testing::{World, code, event, system};

    #[test]
    fn new_events_spread_evenly_and_posted_ones_keep_their_log() {
        let post_from_own_slots = |world: &mut World| {
            for slot in (0..SLOTS).step_by(4) {
                let writes = post(&*world, SlotId(slot), vec![event()]).expect("posts");
                world.write(writes);
            }
            let (posts, logs) = (world.posts(), [0, 1, 2, 3].map(|log| Destination::Group(GroupId::Audit(log))));
            assert!(posts.iter().all(|it| it.lane.to == logs[0] || it.sequence == 1), "a new queue starts at 1");
            logs.map(|log| posts.iter().filter(|it| it.lane.to == log).count())
        };
        let mut world = World::records(0, 4);
        assert_eq!(post_from_own_slots(&mut world), [256, 0, 0, 0]);
        for logs in [4, 2, 0] {
            assert_eq!(code(&world.apply(&system(Command::SpreadEvents(logs)))), None);
        }
        assert_eq!(post_from_own_slots(&mut world), [256 + 64, 64, 64, 64]);
    }

    #[test]
    fn the_directory_keeps_its_events_in_the_first_log() {
        let mut world = World::directory();
        assert_eq!(code(&world.apply(&system(Command::SpreadEvents(4)))), Some(RefusalCode::WrongGroup));
        assert_eq!(home_log(&world, SlotId(2 * SLOTS - 1)), Ok(GroupId::Audit(0)));
    }
}
