//! Tests of a group's recovery plan: which copy it is rebuilt from, whether a copy reaches the watch mark (the log
//! index of the last acknowledged lookout change), which slots have a disputed owner, and the text that is signed.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::*;
use crate::base::ids::SlotId;
use crate::cluster::scale::{Held, Holdings, Moved};
use crate::cluster::slot_move::{Holding, Leaving, MoveId, Role};
use crate::cluster::slots::SlotMap;
use crate::command::recovery::testing::{at, plan};

fn mirror(applied: Mark) -> CopyReport {
    CopyReport { applied: Some(applied), voters: vec![[1, 2, 3].map(NodeId).into()], ..CopyReport::default() }
}

fn replica(applied: Mark, last: Mark) -> CopyReport {
    CopyReport { last_in_log: Some(last), has_all_documents: true, ..mirror(applied) }
}

fn survey<const N: usize>(copies: [(u64, CopyReport); N]) -> Survey {
    Survey(copies.map(|(node, copy)| (NodeId(node), copy)).into())
}

#[test]
fn a_group_has_its_majority_only_in_every_set_of_voters_of_its_current_log() {
    let held = replica(at(2, 50), at(2, 50));
    let one = survey([(1, held.clone()), (4, mirror(at(2, 50)))]);
    assert_eq!((one.has_majority(0), one.lost_nodes()), (false, [2, 3].map(NodeId).into()));
    let two = survey([(1, held.clone()), (2, held.clone())]);
    assert!(two.has_majority(0) && !two.has_majority(1 << 33));
    let voters = vec![[1, 2, 3].map(NodeId).into(), [1, 5, 6].map(NodeId).into()];
    let joint = survey([(1, CopyReport { voters, ..replica(at(2, 50), at(2, 51)) }), (2, held)]);
    assert_eq!((joint.has_majority(0), joint.lost_nodes()), (false, [3, 5, 6].map(NodeId).into()));
}

#[test]
fn the_mark_is_reached_by_a_committed_entry_of_any_copy() {
    let survey = survey([(1, replica(at(2, 40), at(2, 70))), (4, mirror(at(3, 60))), (5, mirror(at(2, 45)))]);
    let source = survey.best_replica().expect("a replica");
    assert_eq!((source.node, source.last, source.committed), (NodeId(1), at(2, 70), 40));
    for (mark, is_reached) in [(Some(60), true), (Some(61), false), (None, false)] {
        let watch = survey.watch(&source, mark).expect("a copy");
        assert_eq!((watch.node, watch.is_mark_reached), (NodeId(4), is_reached));
        let plan = Plan { source: source.clone(), watch, ..plan(UnixMillis(0)) };
        assert_eq!(plan.text().contains("\nkept: Every acknowledged lookout"), is_reached);
        let losses = plan.losses();
        assert_eq!(losses[0].starts_with("LOOKOUTS MAY BE LOST"), !is_reached, "{losses:?}");
    }
}

#[test]
fn a_slot_is_disputed_once_it_has_changed_its_owner_after_the_source() {
    let (lost, other, slot) = (GroupId::Records(1), GroupId::Records(0), SlotId(1));
    let held = |epoch, role| -> Moved {
        let holding = Holding { epoch, over: None, role };
        [(slot, Held { holding, since: 0, staged: [0; 32], litter: false })].into()
    };
    let owner = |epoch| held(epoch, Role::Owner { attempts: 0, leaving: None });
    let frozen = held(1, Role::Owner { attempts: 1, leaving: Some(Leaving { to: other, frozen: true }) });
    let taker = |epoch, to, sealed| held(epoch - 1, Role::Taker { id: MoveId { epoch, attempt: 1, to }, sealed });
    let (keeper, gone) = (|epoch, to| held(epoch, Role::Keeper { to }), |epoch, to| held(epoch, Role::Without { to }));
    let is_disputed = |source: &Moved, newest: &Moved, of_other: Moved| {
        let groups = BTreeMap::from([(lost, Arc::new(source.clone())), (other, Arc::new(of_other))]);
        let disputed = disputed_slots(&Holdings { first: SlotMap::even(2), groups }, lost, 50, newest);
        assert!(disputed.iter().all(|it| it == slot), "{disputed}");
        !disputed.is_empty()
    };
    for (number, (source, of_other, expected)) in [
        (Moved::new(), Moved::new(), false),
        (frozen.clone(), taker(1, other, Some([0; 32])), false),
        (frozen.clone(), owner(2), true),
        (Moved::new(), owner(2), true),
        (keeper(1, other), owner(2), false),
        (taker(2, lost, None), owner(2), false),
        (taker(2, lost, Some([0; 32])), keeper(2, lost), false),
        (taker(2, lost, None), keeper(2, lost), true),
        (taker(2, lost, Some([0; 32])), gone(2, Some(lost)), true),
        (owner(3), gone(2, Some(lost)), false),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(is_disputed(&source, &source, of_other), expected, "case {number}");
    }
    assert!(is_disputed(&frozen, &keeper(1, other), taker(1, other, Some([0; 32]))), "a mirror saw the hand-over");
    let adopted = Moved::from_iter(owner(3).into_iter().map(|(slot, held)| (slot, Held { since: 51, ..held })));
    assert!(is_disputed(&adopted, &adopted, gone(2, Some(lost))), "a backup ends before the adoption");
}

#[test]
fn the_signed_text_is_stable_and_no_value_may_contain_a_line_break() {
    let plan = plan(UnixMillis(1_800_000_000_000));
    let expected = "portcullis group recovery 1\n\
        cluster: 01010101010101010101010101010101\n\
        epoch: 00000000000000000000000000000000\n\
        group: records-1\n\
        reason: two disks failed\n\
        planned: 2027-01-15T08:00:00.000Z\n\
        earlier recovery: 0\n\
        lost nodes: 2, 3\n\
        source: the replica on node 1\n\
        source ends at: entry 50 (term 2, leader 1), committed up to 50\n\
        source complete until: 2027-01-15T08:00:00.000Z\n\
        newest lookouts: node 4 at entry 60 (term 2, leader 1)\n\
        watch mark: 55\n\
        watch mark reached: yes\n\
        new voters: 1, 4, 5\n\
        kept: Every acknowledged lookout, override or report of a lost, stolen or revoked document: those that the \
        source lacks are taken from node 4.\n\
        may be lost: crossings\n";
    assert!(plan.text() == expected && plan.is_well_formed(), "{}", plan.text());
    assert!(!Plan { reason: "one\nlost nodes: 2".into(), ..plan.clone() }.is_well_formed());
    assert!(!Plan { reason: "x".repeat(PLAN_BYTES_MAX), ..plan.clone() }.is_well_formed());
    assert_eq!([0, 1 << 33, u64::MAX].map(|highest| plan.first(highest)), [Some(1 << 33), Some(1 << 34), None]);
}
