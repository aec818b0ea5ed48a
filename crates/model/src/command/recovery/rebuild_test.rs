//! Tests that a recovery's source, the surviving copy of a lost group, is brought up to date from a mirror, the
//! retention ledger and the other groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::rebuild::{Sent, Surroundings, carry, replay_ledger, resume};
use crate::access::people::Party;
use crate::base::ids::{GroupId, SlotId};
use crate::cluster::level::Level;
use crate::cluster::outbox::{Destination, Lane, Posted};
use crate::cluster::scale::{Held, Holdings, Moved};
use crate::cluster::slot_move::{Holding, MoveId, Role};
use crate::cluster::slots::{SlotMap, SlotSet};
use crate::command::testing::{World, list, posted, source_id};
use crate::records::change_log::KEPT;
use crate::records::record::Dataset;
use crate::records::retention::Tombstone;
use crate::storage::ledger::{Fact, LedgerEntry};
use crate::storage::tables::*;
use crate::storage::view::{View, Write};
use crate::storage::watch;

const LOST: GroupId = GroupId::Records(1);
const OTHER: GroupId = GroupId::Records(0);
const FIRST: u64 = 1 << 33;

#[test]
fn a_source_gets_the_lookouts_of_a_mirror_with_their_tokens_overrides_and_marks() {
    let initial_world = || {
        let mut world = World::default();
        let ids = [world.created("kept"), world.created("before")];
        (world, ids)
    };
    let ((mut source, [kept, changed]), (mut ahead, _)) = (initial_world(), initial_world());
    let (update, begin, batch) =
        (ahead.update(changed, 1, "after"), ahead.import_begin(1), ahead.import_batch(1, &[("a", "listed")]));
    let overridden = ahead.record_override(kept, 1, 1_000_000);
    for envelope in [update, begin, batch, overridden] {
        ahead.apply(&envelope);
    }
    let deleted_since = source.record_override(changed, 1, 1_000_000);
    source.apply(&deleted_since);
    assert_eq!(source.overrides(Dataset::Tecs, changed).expect("reads").len(), 1);
    let (page, next) = watch::page(OTHER, ahead.state(), &[]).expect("reads");
    assert_eq!(next, None);
    for _ in 0..2 {
        let writes = carry(&source, &SlotSet::all(), (&[], None), page.clone()).expect("reads");
        source.write(writes);
        assert_eq!(source.all(TOKENS), ahead.all(TOKENS));
        assert_eq!(source.all(DEADLINES), ahead.all(DEADLINES));
        assert_eq!(source.all(LOOKOUT_CHANGES), ahead.all(LOOKOUT_CHANGES));
        assert_eq!(source.all(LOOKOUT_CHANGE_LISTS), ahead.all(LOOKOUT_CHANGE_LISTS));
        assert_eq!(source.history(changed), ahead.history(changed));
        assert_eq!(source.all(OVERRIDES), ahead.all(OVERRIDES));
        assert_eq!(source.overrides(Dataset::Tecs, kept).expect("reads").len(), 1);
        assert!(source.all(SOURCE_MARKS).contains_key(&(list(), source_id("a"))));
    }
}

#[test]
fn replaying_the_ledger_repeats_its_purges_and_keeps_its_entry_numbers() {
    let mut world = World::default();
    let id = world.created("purged");
    let tombstone = Tombstone { dataset: Dataset::Tecs, version: 2, at: world.time, listed: None };
    let entries = [LedgerEntry(Vec::new()), LedgerEntry(vec![Fact::Purged((id, tombstone))])];
    for entry in &entries {
        let writes = replay_ledger(&world, OTHER, &SlotSet::all(), entry).expect("reads");
        world.write(writes);
    }
    assert_eq!(world.record(Dataset::Tecs, id), Ok(None));
    assert!(world.all(TOKENS).is_empty() && world.all(LEDGER).into_iter().eq((1..).zip(entries)));
}

fn surroundings(of_lost: Moved, of_other: Moved) -> Surroundings {
    let groups = BTreeMap::from([(LOST, Arc::new(of_lost)), (OTHER, Arc::new(of_other))]);
    Surroundings {
        level: Level::NEWEST,
        holdings: Holdings { first: SlotMap::even(2), groups },
        floors: vec![(Party::Everyone(()), 9)],
        recovered: vec![(LOST, FIRST)],
        asked: [GroupId::Directory, OTHER, GroupId::Audit(0)].into(),
        cursors: BTreeMap::new(),
        sent: BTreeMap::new(),
    }
}

#[test]
fn message_queues_resume_from_the_other_groups_positions() {
    let mut world = World::records(1, 2);
    let to_log = |slot| Lane { from: SlotId(slot), to: Destination::Group(GroupId::Audit(0)) };
    let waiting = [(1, 4), (1, 5), (3, 4), (5, 8)];
    world.write(waiting.map(|(slot, sequence)| Write::Post(Posted { lane: to_log(slot), ..posted(sequence) })).into());
    let floors = Lane { from: SlotId(1_030), to: Destination::Group(LOST) };
    let link = |from| Lane { from: SlotId(from), to: Destination::Slot(SlotId(1)) };
    world.write([floors, link(2), link(4), link(3)].map(|lane| Write::PutCursor(lane, 2)).into());

    let mut around = surroundings(Moved::new(), Moved::new());
    around.cursors = [(1, 4), (3, 9), (5, 2), (7, 6)].map(|(slot, cursor)| (to_log(slot), cursor)).into();
    around.sent =
        [(floors, Sent { settled: 7, has_more: true }), (link(2), Sent { settled: 5, has_more: false })].into();
    let writes = resume(&world, LOST, FIRST, &around).expect("reads");
    world.write(writes);

    let outbox = Vec::from_iter(world.posts().iter().map(|it| (it.lane.from.0, it.sequence)));
    assert_eq!(outbox, [(1, 4), (1, 5), (5, 3)], "received messages are dropped, and the rest renumbered");
    assert_eq!([1, 3, 5, 7].map(|slot| world.posted(to_log(slot)).expect("reads")), [5, 9, 3, 6]);
    let cursors = [floors, link(2), link(4), link(3)].map(|lane| world.cursor(lane).expect("reads"));
    assert_eq!(cursors, [7, 5, 0, 2], "a queue within the group stays as it is");
    assert_eq!(world.all(FLOORS)[&Party::Everyone(())], 9);
    let heads = world.all(CHANGE_HEADS);
    assert!(heads.len() == 512 && heads.values().all(|head| *head > KEPT), "every feed reader must detect a gap");
}

#[test]
fn a_move_that_only_the_destination_remembers_is_called_off() {
    let (mut world, slot) = (World::records(1, 2), SlotId(1));
    let role = Role::Taker { id: MoveId { epoch: 1, attempt: 3, to: OTHER }, sealed: Some([0; 32]) };
    let taken = Held { holding: Holding { role, ..Holding::never() }, since: 0, staged: [0; 32], litter: false };
    let writes = resume(&world, LOST, FIRST, &surroundings(Moved::new(), [(slot, taken)].into())).expect("reads");
    world.write(writes);
    let roles = Vec::from_iter(world.all(HELD).into_iter().map(|(slot, held)| (slot, held.holding.role)));
    assert_eq!(roles, [(slot, Role::Owner { attempts: 3, leaving: None })]);
}
