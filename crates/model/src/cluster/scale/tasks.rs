//! Derives the next steps of slot moves from any state. Each task relies on a fact that stays true, so it is safe even
//! if based on stale state: at worst its group refuses it.

use std::collections::{BTreeMap, BTreeSet};

use super::{Held, Holdings, Order};
use crate::base::ids::{GroupId, SlotId};
use crate::cluster::slot_move::{MoveId, Role};

/// A step of a slot move. Listed in order of urgency: tasks that block writes, then unfinished moves, then new ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Task {
    Adopt,
    HandOver,
    /// Copy the rows that changed since the first copy, and seal the destination's copy.
    Seal,
    CallOff,
    Clear,
    /// Copy the slot while its owner still accepts writes, then freeze it.
    Copy,
    Drop,
    Purge,
    Begin,
}

/// The slots and their move ids, keyed by task, source group and destination group. A task for a single group names it
/// twice.
pub type Tasks = BTreeMap<(Task, GroupId, GroupId), Vec<(SlotId, MoveId)>>;

/// All tasks that can advance an order now, except those that involve a `silent` (unreachable) group. Moves that no
/// order wants are cancelled.
pub fn tasks(holdings: &Holdings, order: Option<&Order>, silent: &BTreeSet<GroupId>) -> Tasks {
    let order = order.filter(|order| !order.stopped && !order.settled);
    let mut tasks = Tasks::new();
    let mut add = |task, (from, to), slot, id| {
        if !silent.contains(&from) && !silent.contains(&to) {
            tasks.entry((task, from, to)).or_default().push((slot, id));
        }
    };
    for (group, slot, Held { holding, litter, .. }) in holdings.moved() {
        let ended = MoveId { epoch: holding.epoch, attempt: 0, to: group };
        match (holding.role, holding.leaving()) {
            (_, Some((id, leaving))) => {
                let wanted = order.is_some_and(|order| order.to == id.to && order.slots.contains(slot));
                let destination = holdings.held(id.to, slot);
                let (task, to) = match destination.holding.role {
                    // Writes must not wait for an unreachable group.
                    _ if !wanted || (leaving.frozen && silent.contains(&id.to)) => (Task::CallOff, group),
                    Role::Taker { id: staged_id, sealed } if staged_id == id && leaving.frozen => {
                        (if sealed.is_some() { Task::HandOver } else { Task::Seal }, id.to)
                    }
                    _ if !leaving.frozen && !destination.litter && destination.holding.stage(id.to, id).is_ok() => {
                        (Task::Copy, id.to)
                    }
                    _ => (Task::CallOff, group),
                };
                add(task, (group, to), slot, id);
            }
            (Role::Keeper { to }, _) => match holdings.of(to, slot) {
                destination if destination.epoch > holding.epoch => {
                    add(Task::Drop, (group, group), slot, MoveId { to, ..ended })
                }
                destination => {
                    if let Role::Taker { id, sealed: Some(_) } = destination.role
                        && id.epoch == holding.epoch
                    {
                        add(Task::Adopt, (group, to), slot, id);
                    }
                }
            },
            (Role::Taker { id, .. }, _) if is_over(holdings, slot, id) => add(Task::Clear, (group, group), slot, id),
            (Role::Without { .. }, _) if litter => add(Task::Purge, (group, group), slot, ended),
            _ => {}
        }
    }
    let Some(Order { slots, to, .. }) = order else { return tasks };
    let restless = holdings.restless();
    for slot in slots.iter().filter(|slot| !restless.contains(*slot)) {
        let Some(from) = holdings.taker(slot).filter(|from| from != to) else { continue };
        if let Some((id, _)) = holdings.of(from, slot).begin(*to).ok().and_then(|begun| begun.leaving()) {
            add(Task::Begin, (from, *to), slot, id);
        }
    }
    tasks
}

/// Whether some group has reported that a move will not complete.
fn is_over(holdings: &Holdings, slot: SlotId, id: MoveId) -> bool {
    holdings.groups.keys().map(|group| holdings.of(*group, slot)).any(|holding| match holding.role {
        _ if holding.epoch != id.epoch => holding.epoch > id.epoch,
        Role::Owner { attempts, leaving } => attempts > id.attempt || (attempts == id.attempt && leaving.is_none()),
        Role::Keeper { to } => to != id.to,
        Role::Without { .. } | Role::Taker { .. } => false,
    })
}
