//! Tests that tasks complete an order, however stale the state that they are based on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;

use super::{Held, Holdings, Order, Task, tasks};
use crate::base::ids::{GroupId, RequestId, SlotId};
use crate::cluster::slot_move::{Answer, MoveId, NotTaken};
use crate::cluster::slots::{SlotMap, SlotSet};

const GROUPS: [GroupId; 3] = [GroupId::Records(0), GroupId::Records(1), GroupId::Records(2)];
const SLOT: SlotId = SlotId(0);

fn founded() -> Holdings {
    Holdings { first: SlotMap::even(2), groups: GROUPS.map(|group| (group, Arc::default())).into() }
}

fn order(to: GroupId, stopped: bool) -> Order {
    Order { id: RequestId([0; 16]), slots: [SLOT].into_iter().collect(), to, rate: 1, stopped, settled: false }
}

/// Executes a task against the groups' current state.
fn carry_out(now: &mut Holdings, (task, from, to): (Task, GroupId, GroupId), id: MoveId) -> Result<(), NotTaken> {
    let (owner, destination, digest) = (now.of(from, SLOT), now.of(to, SLOT), [0; 32]);
    let mut put = |group: GroupId, holding, litter| {
        now.groups
            .insert(group, Arc::new(BTreeMap::from([(SLOT, Held { holding, since: 0, staged: digest, litter })])));
    };
    match task {
        Task::Begin => put(from, owner.begin(to)?, false),
        Task::Copy => {
            put(to, destination.stage(to, id)?.0, false);
            put(from, owner.freeze(id)?, false);
        }
        Task::Seal => put(to, destination.seal(id, digest, digest)?, false),
        Task::HandOver => put(from, owner.hand_over(id, digest, digest)?, false),
        Task::Adopt => put(to, destination.adopt(id)?, false),
        Task::CallOff => put(from, owner.call_off(id)?, false),
        Task::Clear => put(to, destination.clear(id)?, false),
        Task::Drop => put(from, owner.drop_kept(id, true)?, true),
        Task::Purge => put(from, owner, false),
    }
    Ok(())
}

proptest! {
    #[test]
    fn a_slot_has_one_owner_despite_stale_state_and_follows_the_last_order(
        turns in proptest::collection::vec((0..3usize, any::<bool>(), [0..4usize, 0..4usize, 0..4usize], 0..3usize), 0..120),
        last in 0..3usize,
    ) {
        let mut history = vec![founded()];
        for (turn, (to, stopped, ages, pick)) in turns.iter().enumerate() {
            // Each order lasts for a while; otherwise no move would finish.
            let order = order(GROUPS[turns[turn / 16 * 16].0], *stopped && *to == 0 && *pick == 0);
            let stale_state = |(group, age): (&GroupId, &usize)| {
                (*group, history[history.len().saturating_sub(1 + age * age / 3)].groups[group].clone())
            };
            let observed = Holdings { groups: GROUPS.iter().zip(ages).map(stale_state).collect(), ..founded() };
            let (open, mut now) = (tasks(&observed, Some(&order), &BTreeSet::new()), history[history.len() - 1].clone());
            if let Some((task, slots)) = open.iter().nth(pick % open.len().max(1)) {
                let _refused = carry_out(&mut now, *task, slots[0].1);
            }
            let writable_groups = GROUPS.iter().filter(|group| now.of(**group, SLOT).answer() == Answer::Take).count();
            prop_assert!(writable_groups <= 1 && now.answers(SLOT).is_some(), "{now:?}");
            history.push(now);
        }
        let (mut now, order) = (history[history.len() - 1].clone(), order(GROUPS[last], false));
        for _ in 0..40 {
            let Some((task, slots)) = tasks(&now, Some(&order), &BTreeSet::new()).pop_first() else { break };
            prop_assert_eq!(carry_out(&mut now, task, slots[0].1), Ok(()), "{:?}", task);
        }
        prop_assert_eq!((now.taker(SLOT), now.restless()), (Some(GROUPS[last]), SlotSet::default()));
    }
}

#[test]
fn a_frozen_slot_does_not_wait_for_a_silent_destination_and_new_owners_are_queried() {
    let (mut now, order, nobody) = (founded(), order(GROUPS[2], false), BTreeSet::new());
    let mut done = Vec::new();
    while let Some((task, slots)) = tasks(&now, Some(&order), &nobody).pop_first() {
        if task.0 == Task::Seal {
            let without = tasks(&now, Some(&order), &[GROUPS[2]].into());
            assert_eq!(without.into_keys().collect::<Vec<_>>(), [(Task::CallOff, GROUPS[0], GROUPS[0])]);
        }
        carry_out(&mut now, task, slots[0].1).expect("is taken");
        done.push((task.0, now.asked().len(), now.awaited().len()));
    }
    use Task::{Adopt, Begin, Copy, Drop, HandOver, Purge, Seal};
    let expected =
        [(Begin, 2, 0), (Copy, 2, 2), (Seal, 2, 2), (HandOver, 3, 2), (Adopt, 3, 0), (Drop, 3, 0), (Purge, 3, 0)];
    assert_eq!(done, expected);

    let adopted = Held { since: 40, ..now.held(GROUPS[2], SLOT) };
    now.groups.insert(GROUPS[2], Arc::new([(SLOT, adopted)].into()));
    let has = |made, copied| now.came_with(SLOT, made, |group| (group == GROUPS[2]).then_some(copied));
    assert_eq!([has((GROUPS[0], 90), 39), has((GROUPS[0], 90), 40), has((GROUPS[2], 41), 40)], [false, true, false]);
}

#[test]
fn an_even_share_takes_equally_from_all_groups() {
    let share = founded().even_share(GROUPS[2]);
    assert_eq!((share.len(), share.iter().filter(|slot| slot.0 % 2 == 0).count()), (341, 170));
    assert!(founded().even_share(GROUPS[0]).is_empty());
}
