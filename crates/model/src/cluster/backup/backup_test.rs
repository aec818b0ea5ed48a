//! Tests of backup selection, reconciliation of groups from different times, and restore approval.

use proptest::prelude::*;

use super::*;
use crate::access::function::Function;
use crate::access::people::{Floor, Party};
use crate::access::principal::Principal;
use crate::access::testing::{NOW, officer, user};
use crate::base::ids::SlotId;
use crate::cluster::outbox::{Destination, Lane, Message, Posted};
use crate::cluster::scale::Held;
use crate::cluster::slot_move::{Holding, Role};

const GROUP: GroupId = GroupId::Records(0);

/// A chain with a snapshot at one time, and entries up to a later time, term and index.
fn chain(begins: u64, ends: u64, term: u64, index: u64) -> Chain {
    let at = Some(Mark { term: 1, node: 1, index: begins });
    let state = Some(State { at, time: UnixMillis(begins), files: Vec::new() });
    let manifest = Manifest {
        behind: Vec::new(),
        format: FORMAT,
        cluster: ClusterId([1; 16]),
        epoch: Epoch::FOUNDED,
        node: NodeId(1),
        previous: None,
        time: UnixMillis(ends),
        salvaged: false,
        root_key: 1,
        groups: [(GROUP, Part { state, log: Vec::new(), end: Mark { term, node: 1, index }, tree: None })].into(),
    };
    Chain(vec![
        (Digest([0; 32]), Manifest { time: UnixMillis(begins), ..manifest.clone() }),
        (Digest([1; 32]), manifest),
    ])
}

#[test]
fn the_chain_with_the_newest_entry_is_chosen_and_for_a_given_time_the_one_that_covers_it() {
    let chains = [chain(10, 20, 1, 20), chain(20, 30, 1, 90), chain(25, 28, 2, 28)];
    let chosen = |until: Option<u64>| {
        choose(&chains, GROUP, until.map(UnixMillis)).and_then(|it| chains.iter().position(|other| other == it))
    };
    assert_eq!(chosen(None), Some(2), "a longer log of an earlier term has uncommitted entries");
    assert_eq!([9, 15, 22, 26, 29].map(Some).map(chosen), [None, Some(0), Some(1), Some(2), Some(1)]);
    assert_eq!(choose(&chains, GroupId::Directory, None), None);
    let mut stale = chain(21, 99, 1, 22);
    stale.0.iter_mut().for_each(|(_, manifest)| manifest.salvaged = true);
    assert_eq!(choose([&chains[1], &stale], GROUP, Some(UnixMillis(29))), Some(&chains[1]));
}

#[test]
fn a_chain_that_continues_without_a_group_is_not_chosen_for_a_time_after_the_group_left() {
    let (mut left, stayed) = (chain(20, 25, 1, 25), chain(10, 40, 1, 40));
    let later = Manifest { time: UnixMillis(50), behind: vec![GROUP], ..left.0[1].1.clone() };
    left.0.push((Digest([2; 32]), later));
    assert_eq!(left.complete_until(GROUP), Some(UnixMillis(25)));
    assert_eq!(choose([&left, &stayed], GROUP, Some(UnixMillis(22))), Some(&left));
    assert_eq!(choose([&left, &stayed], GROUP, Some(UnixMillis(30))), Some(&stayed));
}

/// The state of one slot in three groups after each step of these moves. Each move gives the destination's offset from
/// the owner, and whether the move completes. If not, it is cancelled once its copy is sealed.
fn history(moves: &[(usize, bool)]) -> Vec<[Holding; 3]> {
    let (mut now, mut owner) = ([Holding::first(), Holding::never(), Holding::never()], 0);
    let mut history = vec![now];
    for (step, completes) in moves {
        let (destination, digest) = ((owner + step) % 3, [0; 32]);
        let to = GroupId::Records(destination as u16);
        let (id, _) = now[owner].begin(to).expect("begins").leaving().expect("leaves");
        let mut apply =
            |group: usize, step: &dyn Fn(Holding) -> Result<Holding, crate::cluster::slot_move::NotTaken>| {
                now[group] = step(now[group]).expect("is taken");
                history.push(now);
            };
        apply(owner, &|it| it.begin(to));
        apply(destination, &|it| Ok(it.stage(to, id)?.0));
        apply(owner, &|it| it.freeze(id));
        apply(destination, &|it| it.seal(id, digest, digest));
        if *completes {
            apply(owner, &|it| it.hand_over(id, digest, digest));
            apply(destination, &|it| it.adopt(id));
            apply(owner, &|it| it.drop_kept(id, true));
            owner = destination;
        } else {
            apply(owner, &|it| it.call_off(id));
            apply(destination, &|it| it.clear(id));
        }
    }
    history
}

fn message(sequence: u64) -> (u64, Posted) {
    let lane = Lane { from: SlotId(1), to: Destination::Group(GROUP) };
    let message = Message::Floor(Floor { party: Party::User(user("smith")), epoch: sequence });
    (sequence, Posted { lane, sequence, message })
}

proptest! {
    #[test]
    fn a_restored_slot_has_one_owner_with_a_complete_copy_and_can_move_again(
        moves in prop::collection::vec((1..3_usize, any::<bool>()), 0..4),
        moments: [prop::sample::Index; 3],
        is_one_moment: bool,
    ) {
        let history = history(&moves);
        let held = |group: usize| {
            let holding = moments[if is_one_moment { 0 } else { group }].get(&history)[group];
            (GroupId::Records(group as u16), Held { holding, since: 0, staged: [0; 32], litter: false })
        };
        let before: BTreeMap<GroupId, Held> = (0..3).map(held).collect();
        let is_whole = |held: &Held| !matches!(held.holding.role, Role::Without { .. } | Role::Taker { sealed: None, .. });
        let mut after = before.clone();
        let Some(owner) = mend_slot(&mut after, 7) else {
            prop_assert!(!is_one_moment && !before.values().any(is_whole));
            return Ok(());
        };
        prop_assert!(is_whole(&before[&owner]));
        let claims = |of: &BTreeMap<GroupId, Held>| of.iter().map(|(group, held)| (*group, held.holding.claim())).collect::<Vec<_>>();
        prop_assert_eq!(crate::cluster::slot_move::answers(&claims(&after)), Some(owner));
        if is_one_moment {
            prop_assert_eq!(crate::cluster::slot_move::answers(&claims(&before)), Some(owner));
        }
        for (other, held) in after.iter().filter(|(group, _)| **group != owner) {
            let is_without = |held: &Held| matches!(held.holding.role, Role::Without { .. });
            prop_assert!(is_without(held) && held.litter != is_without(&before[other]));
            let (id, _) = after[&owner].holding.begin(*other).expect("begins").leaving().expect("leaves");
            prop_assert!(held.holding.stage(*other, id).is_ok());
        }
        let repaired = after.clone();
        prop_assert_eq!((mend_slot(&mut after, 8), after), (Some(owner), repaired));
    }

    #[test]
    fn a_restored_queue_resumes_at_its_cursor_in_order_and_counts_lost_messages(
        cursor in 0..12_u64,
        posted in 0..12_u64,
        known in prop::collection::btree_set(1..12_u64, 0..12),
    ) {
        let known = || known.iter().copied().filter(|sequence| *sequence <= posted);
        let repaired = mend_lane(cursor, posted, known().map(message).collect());
        let lacking: Vec<Message> = known().filter(|sequence| *sequence > cursor).map(|it| message(it).1.message).collect();
        prop_assert_eq!(&repaired.outbox.iter().map(|it| it.message.clone()).collect::<Vec<_>>(), &lacking);
        prop_assert!(repaired.outbox.iter().map(|it| it.sequence).eq(cursor + 1..=repaired.posted));
        prop_assert_eq!(repaired.lost as usize, (cursor + 1..=posted).count() - lacking.len());
        prop_assert_eq!(repaired.ahead, cursor.saturating_sub(posted));
    }
}

#[test]
fn t14_a_new_epoch_needs_an_administrator_and_a_second_administrator_or_auditor() {
    let person = |name: &str, function| Principal { user: user(name), functions: [function].into(), ..officer() };
    let administrator = person("first", Function::ClusterAdministration);
    let auditor = person("second", Function::AuditRead);
    let with = |other: Principal| may_approve(&[other, administrator.clone()], NOW);
    assert!(with(auditor.clone()) && with(person("second", Function::ClusterAdministration)));
    assert!(!with(administrator.clone()) && !with(person("second", Function::PrimaryQuery)));
    assert!(!with(Principal { active: false, ..auditor.clone() }));
    assert!(!may_approve(&[auditor, person("third", Function::AuditRead)], NOW));
}
