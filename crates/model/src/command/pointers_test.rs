//! Pointers are index rows that lead from a search token to a record. These tests follow them through the backfill of
//! existing records, changes, purges and recoveries.

use super::*;
use crate::base::error::RefusalCode::{self, WrongGroup, WrongState};
use crate::base::ids::{AgencyId, GroupId, RecordId, Token};
use crate::cluster::recovery::Recovery;
use crate::cluster::slots::SlotSet;
use crate::command::Command;
use crate::command::correct_crossing::CorrectCrossing;
use crate::command::later::Later;
use crate::command::load::{LoadRecords, Loaded};
use crate::command::recovery::testing::plan;
use crate::command::retention::purge::{Candidate, Cause, PurgeRecords};
use crate::command::testing::{World, code, draft, event};
use crate::records::case::Day;
use crate::records::change_log::ring_key;
use crate::records::record::{AccessLevel, Dataset, Draft, RecordKind};
use crate::records::retention::{Basis, Class, Schedule};
use crate::storage::pointers::{DATASETS, Pointed, Progress, RECORD_COST, Sight};
use crate::storage::scrub::prefixes;
use crate::storage::tables::{CHANGES, RECOVERIES, dropped_by_restore};

const BCI: Dataset = Dataset::Bci;

fn slots() -> SlotSet {
    (0..3).map(SlotId).collect()
}

/// A record id in one of [`slots`].
fn id(number: u8) -> RecordId {
    let mut id = [number; 16];
    id[..2].copy_from_slice(&[0, number % 3]);
    RecordId(id)
}

/// The search token of a name. Its pointers are in slot 0.
fn token(name: &str) -> Token {
    draft(id(0), name).tokens[0]
}

fn pointer(generation: u32, name: &str, number: u8) -> Pointer {
    let place = Timed { at: UnixMillis(number.into()), dataset: BCI, id: id(number) };
    Pointer { generation, token: token(name), place }
}

fn run(world: &mut World, command: Command) -> Option<RefusalCode> {
    let envelope = world.envelope(command);
    code(&world.apply(&envelope))
}

fn change(world: &mut World, change: Change) -> Option<RefusalCode> {
    run(world, Later::Pointers(Box::new(change)).into())
}

fn add(world: &mut World, pointers: Vec<(Pointer, Traits)>) {
    let until = world.time.after(10);
    assert_eq!(change(world, Change::Add((until, pointers))), None);
}

fn crossing(number: u8, name: &str) -> Draft {
    Draft { kind: RecordKind::Crossing, dataset: BCI, ..draft(id(number), name) }
}

/// Stores a crossing whose time is `number` milliseconds after the Unix epoch.
fn cross(world: &mut World, number: u8, name: &str) {
    let records = vec![Loaded { draft: crossing(number, name), at: Some(UnixMillis(number.into())) }];
    assert_eq!(run(world, Command::LoadRecords(LoadRecords { records, event: event() })), None);
}

fn correct(world: &mut World, number: u8, name: &str) {
    let (crossing, content) = (crossing(number, name), Token([1; 16]));
    let command =
        CorrectCrossing { crossing, expected_version: 1, void: false, cases: vec![], content, event: event() };
    assert_eq!(run(world, Later::CorrectCrossing(command).into()), None);
}

fn purge(world: &mut World, number: u8, version: u64) {
    let cause = Cause::Expired(Basis { class: Class::CrossingResident, from: Day::of(UnixMillis(0)) });
    let records = [(id(number), Candidate { dataset: BCI, version, cause })].into();
    let (on, schedule) = (Day::of(world.time.before(60_000)), Schedule::default());
    let command = PurgeRecords { purge: 1, on, schedule, records, event: event() };
    assert_eq!(run(world, Command::PurgeRecords(command)), None);
    assert_eq!(world.state().record(BCI, id(number)).expect("reads"), None);
}

/// Adds the pointers of up to two records, starting from the stored progress as a new leader would. Returns whether
/// every record now has its pointers.
fn round(world: &mut World) -> bool {
    let (mut progress, first) = world.state().pointer_progress(slots(), 0).expect("reads");
    assert_eq!(change(world, Change::Advance(first.clone().into_iter().collect())), None);
    progress.extend(first);
    let (records, is_complete) = world.state().without_pointers(&mut progress, &mut (2 * RECORD_COST)).expect("reads");
    assert!(records.len() <= 2);
    for record in records {
        let (place, token) = (Timed::of(&record.header).expect("a place"), record.header.tokens[0]);
        add(world, vec![(Pointer { generation: 0, token, place }, Traits(0))]);
    }
    assert_eq!(change(world, Change::Advance(progress.into_iter().collect())), None);
    is_complete
}

fn complete(world: &mut World) {
    assert!((0..50).any(|_| round(world)));
}

/// The numbers of the crossings that a name's pointers lead to, newest first.
fn pointed(world: &World, name: &str) -> Vec<u8> {
    let all = world.state().pointed(0, BCI, token(name), None, usize::MAX, None).expect("reads");
    all.iter().map(|it| it.place.id.0[15]).collect()
}

#[test]
fn a_backfill_resumes_and_misses_nothing_that_is_written_meanwhile() {
    let mut world = World::default();
    (1..=9).for_each(|number| cross(&mut world, number, "ann"));
    for number in 10..=13 {
        assert!(!round(&mut world));
        cross(&mut world, number, "ann");
    }
    correct(&mut world, 3, "ben");
    complete(&mut world);
    assert_eq!((pointed(&world, "ann"), pointed(&world, "ben")), ((1..=13).rev().collect(), vec![3]));
    let page = world.state().pointed(0, BCI, token("ann"), Some(pointer(0, "ann", 7).place), 2, None).expect("reads");
    assert_eq!(Vec::from_iter(page.iter().map(|it| it.place.id)), [id(6), id(5)]);
    assert!(round(&mut world));
}

#[test]
fn a_slots_backfill_starts_again_if_the_change_log_has_overwritten_an_unread_change() {
    let mut world = World::default();
    complete(&mut world);
    [3, 6, 9].into_iter().for_each(|number| cross(&mut world, number, "ann"));
    world.edit_row(CHANGES, ring_key(SlotId(0), 1), |it| it.sequence += 16_384);
    assert!(!round(&mut world));
    complete(&mut world);
    assert_eq!(pointed(&world, "ann"), [9, 6, 3]);
}

#[test]
fn a_purge_keeps_the_tokens_of_all_versions_until_their_pointers_are_gone() {
    let mut world = World::default();
    let is_pending = |world: &World, datasets: &[Dataset]| {
        world.state().has_pointers_to_remove(datasets, slots(), 0).expect("reads")
    };
    (1..=3).for_each(|number| cross(&mut world, number, "ann"));
    purge(&mut world, 3, 1);
    assert!(!is_pending(&world, &DATASETS), "no slot has pointers yet");
    complete(&mut world);
    correct(&mut world, 1, "ben");
    complete(&mut world);
    purge(&mut world, 1, 2);
    assert!(is_pending(&world, &DATASETS) && !is_pending(&world, &[Dataset::Apis]));
    assert_eq!(world.state().purged_with_pointers(world.time, 9).expect("reads"), (vec![], true));

    let (purged, has_others) = world.state().purged_with_pointers(world.time.after(1), 9).expect("reads");
    let [(place, Purged { tokens, .. })]: [_; 1] = purged.try_into().expect("one record");
    let pointers = Vec::from_iter(tokens.into_iter().map(|token| Pointer { generation: 0, token, place }));
    assert_eq!((change(&mut world, Change::Remove(pointers)), has_others), (None, false));
    assert_eq!(change(&mut world, Change::Forget(vec![place])), None);
    assert_eq!((pointed(&world, "ann"), pointed(&world, "ben")), (vec![2], vec![]));
    assert!(!is_pending(&world, &DATASETS) && round(&mut world));

    let (marked, key) = (prefixes(&world.state().unscrubbed().expect("reads")), POINTERS.key(&pointer(0, "ben", 1)));
    assert!(marked.iter().any(|prefix| key.starts_with(prefix)), "the purge rewrites the pointer's files");
    let late = Change::Add((world.time, vec![(pointer(0, "ben", 1), Traits(0))]));
    assert_eq!((change(&mut world, late), pointed(&world, "ben")), (Some(WrongState), vec![]));
}

/// `Traits(1)` marks a pointer as brief: lanes stop following it after 14 days.
#[test]
fn a_group_takes_only_the_rows_of_its_slots_and_a_stored_pointer_never_becomes_brief() {
    let one = pointer(0, "ann", 1);
    for refused in [Change::Remove(vec![one]), Change::Forget(vec![pointer(0, "ann", 3).place])] {
        assert_eq!(change(&mut World::records(1, 2), refused), Some(WrongGroup));
    }
    let mut world = World::default();
    assert_eq!(change(&mut world, Change::Remove(vec![one; ROWS_MAX + 1])), Some(WrongState));
    for (sent, stored) in [(true, true), (false, false), (true, false)] {
        add(&mut world, vec![(one, Traits(u64::from(sent)))]);
        let found = world.state().pointed(0, BCI, one.token, None, 9, None).expect("reads");
        assert_eq!(found, [Pointed { place: one.place, traits: Traits(u64::from(stored)) }]);
        assert_eq!([13, 14].map(|days| found[0].is_over(Day::of(one.place.at).plus(days).start())), [false, stored]);
    }
}

#[test]
fn pointers_to_crossings_hidden_from_the_caller_do_not_count_towards_the_limit() {
    let mut world = World::default();
    cross(&mut world, 1, "ann");
    let header = world.state().record(BCI, id(1)).expect("reads").expect("is stored").header;
    let traits = |owner: &str, is_enhanced| {
        let owner = AgencyId::new(owner).expect("valid");
        Traits::of(&RecordHeader { owner, level: AccessLevel::One, ..header.clone() }, false, is_enhanced)
    };
    // The versions of crossing 1 have two owners, and only one has an enhanced document.
    let rows = [(1, "ICE", true), (1, "CBP", false), (2, "USCG", false), (3, "USCG", true), (4, "CBP", false)];
    add(&mut world, rows.map(|(number, owner, flag)| (pointer(0, "ann", number), traits(owner, flag))).into());
    let seen = |label: &str, with_enhanced| {
        let sight = Sight { labels: vec![label.into()], with_enhanced };
        let all = world.state().pointed(0, BCI, token("ann"), None, 2, Some(&sight)).expect("reads");
        Vec::from_iter(all.iter().map(|it| it.place.id.0[15]))
    };
    assert_eq!([seen("L1", true), seen("L1", false)], [[4, 3], [4, 2]]);
    assert_eq!([seen("C:agency:USCG", true), seen("C:agency:USCG", false)], [[3, 2], [2, 1]]);
}

#[test]
fn a_recovery_starts_a_generation_and_a_restore_drops_all() {
    let mut directory = World::directory();
    assert_eq!(directory.state().pointer_generation().expect("reads"), Some(0));
    for (is_open, generation) in [(false, None), (true, Some(2))] {
        let (plan, ordered) = (plan(directory.time), directory.time);
        let recovery = Recovery { plan, first: 2 << 32, ordered, is_open, is_done: false };
        directory.set(RECOVERIES, GroupId::Records(1), recovery);
        assert_eq!(directory.state().pointer_generation().expect("reads"), generation);
    }

    let mut world = World::default();
    complete(&mut world);
    let (stored, first) = world.state().pointer_progress(slots(), 2).expect("reads");
    assert_eq!((stored, first.len()), (Progress::new(), 3));
    let old = [pointer(0, "ann", 2), pointer(0, "ann", 1), pointer(0, "ben", 1)];
    add(&mut world, old.into_iter().chain([pointer(2, "ann", 1)]).map(|it| (it, Traits(0))).collect());
    let outdated = |after, limit| world.state().outdated_pointers(slots(), 2, after, limit).expect("reads");
    assert_eq!((outdated(None, 2), outdated(Some(old[1]), 2)), (old[..2].to_vec(), vec![old[2]]));
    assert!(world.state().has_pointers_to_remove(&[], slots(), 2).expect("reads"));

    let dropped = Vec::from_iter(dropped_by_restore(GroupId::Records(0)));
    let pointer_tags = [POINTERS.tag, POINTER_PROGRESS.tag, PURGED_POINTERS.tag];
    assert!(pointer_tags.iter().all(|tag| dropped.contains(tag)));
}
