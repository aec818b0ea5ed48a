//! The expiry index, and the steps of a purge by groups.

use super::index::IndexExpiry;
use super::order::{FinishRetention, Finished, Order, OrderRetention, StartManifestPurge};
use super::progress::{AdvancePurge, ClosePurge, EnterPass, Reached, Refile, Work};
use super::purge::{Candidate, Cause, PurgeRecords};
use crate::access::function::Function;
use crate::base::error::RefusalCode::{self, StaleVersion, WrongGroup, WrongState};
use crate::base::ids::{AgencyId, RecordId, SlotId};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::cluster::slots::SlotSet;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::people::testing::{by, user};
use crate::command::remember::put;
use crate::command::testing::{World, code, draft, event};
use crate::records::case::Day;
use crate::records::record::{Dataset, Draft, RecordKind, StoredRecord};
use crate::records::retention::{Basis, Class, PurgeScope, Rule, Schedule, Term};
use crate::storage::expiry::{Filed, Reach, Section, Unfiled};
use crate::storage::purges::{Erased, Pass, PurgeStage, Track};
use crate::storage::scrub::prefixes;
use crate::storage::tables::*;
use crate::storage::view::{View, Write};
use crate::storage::{Overlay, Slotted};

const ORDERED: Track = Track::Ordered;

fn at(day: &str) -> UnixMillis {
    UnixMillis::of_day(day).expect("a day")
}

fn run(world: &mut World, command: impl Into<Command>) -> Option<RefusalCode> {
    let envelope = world.envelope(command.into());
    code(&world.apply(&envelope))
}

/// Stores a record in the slot of its number.
fn store(world: &mut World, number: u8, kind: RecordKind, day: &str) -> StoredRecord {
    let mut id = RecordId([number; 16]);
    id.0[0] = 0;
    let draft = Draft { kind, dataset: kind.spec().dataset, ..draft(id, "body") };
    let record = StoredRecord::created(&draft, by("ann", at(day)));
    world.write(put(None, record.clone()));
    record
}

fn rows(world: &World) -> Vec<(u16, Section)> {
    EXPIRY.scan(world).keys(usize::MAX, |row| (row.id.slot().0, row.section)).expect("reads")
}

fn slots_due(world: &World, schedule: &Schedule, on: &str) -> Vec<u16> {
    let reach = Reach::of(schedule, &PurgeScope { on: Day::of(at(on)), classes: Default::default() });
    let (mut slots, mut after) = (Vec::new(), None);
    loop {
        let page = world.state().filed(SlotSet::all(), &reach, after, 2).expect("reads");
        slots.extend(page.rows.iter().map(|row| row.id.slot().0));
        after = page.rows.last().copied();
        if !page.cut {
            return slots;
        }
    }
}

fn batch(world: &World, record: &StoredRecord) -> PurgeRecords {
    let header = &record.header;
    let cause = Cause::Expired(Basis::of(header).expect("a basis"));
    let records = [(header.id, Candidate { dataset: header.dataset, version: header.version, cause })].into();
    PurgeRecords {
        purge: 1,
        on: Day::of(world.time.before(60_000)),
        schedule: Schedule::default(),
        records,
        event: event(),
    }
}

fn step(track: Track, purge: u64, follows: u64, work: Work, completes: &[u16]) -> Later {
    let completes = completes.iter().map(|slot| SlotId(*slot)).collect();
    let reached = Some(Reached { completes, after: None, incomplete: false });
    Later::AdvancePurge(Box::new(AdvancePurge { track, purge, pass: Pass::Records, follows, work, reached }))
}

#[test]
fn the_index_yields_what_can_be_due_under_any_schedule_and_follows_each_version() {
    let (mut world, mut schedule) = (World::default(), Schedule::default());
    store(&mut world, 1, RecordKind::Crossing, "2012-02-28");
    store(&mut world, 2, RecordKind::Crossing, "2012-02-29");
    store(&mut world, 3, RecordKind::Crossing, "2012-03-01");
    let subject = store(&mut world, 4, RecordKind::Subject, "2020-01-01");
    store(&mut world, 5, RecordKind::TravelDocument, "2020-01-01");
    // The terms of the next two kinds depend on dates in their encrypted bodies, so the index must yield them however
    // recently they were created.
    store(&mut world, 6, RecordKind::EnhancedDocument, "2027-01-01");
    store(&mut world, 7, RecordKind::Seizure, "2027-01-01");
    store(&mut world, 8, RecordKind::Link, "1990-01-01");
    assert_eq!(slots_due(&world, &schedule, "2027-02-28"), [6, 7]);
    assert_eq!(slots_due(&world, &schedule, "2027-03-01"), [1, 2, 6, 7]);

    schedule.terms.insert((Class::Subject, AgencyId::new("IRS").ok()), Term { years: 5, days: 0 });
    schedule.terms.insert((Class::TravelDocument, None), Term { years: 20, days: 0 });
    assert_eq!(slots_due(&world, &schedule, "2027-02-28"), [4, 5, 6, 7]);
    let edit = Draft { kind: RecordKind::Subject, ..draft(subject.header.id, "edited") };
    world.write(put(Some(&subject), subject.updated(&edit, by("ann", at("2026-01-01")))));
    assert_eq!((slots_due(&world, &schedule, "2027-02-28"), rows(&world).len()), (vec![5, 6, 7], 8));
}

#[test]
fn older_records_are_indexed_page_by_page_and_an_adopted_slot_is_checked_again() {
    let mut world = World::records(0, 2);
    for (number, kind) in [(2, RecordKind::Subject), (4, RecordKind::Crossing), (6, RecordKind::Manifest)] {
        store(&mut world, number, kind, "2020-01-01");
    }
    let (all, owned_slots) = (rows(&world), SlotSet::all().iter().filter(|slot| slot.0.is_multiple_of(2)).collect());
    world.clear(EXPIRY);
    let unindexed = |world: &World| world.state().unindexed(owned_slots).expect("reads");
    while !unindexed(&world).is_empty() {
        let build = world.only(EXPIRY_BUILD).unwrap_or_default();
        let Unfiled { records, completes, after } =
            world.state().unfiled(unindexed(&world), build.after, 1).expect("reads");
        let records = records.iter().map(|it| (it.header.dataset, it.header.id)).collect();
        let page = Later::IndexExpiry(Box::new(IndexExpiry { follows: build.steps, records, completes, after }));
        assert_eq!([run(&mut world, page.clone()), run(&mut world, page)], [None, Some(StaleVersion)]);
    }
    assert_eq!((rows(&world), world.only(EXPIRY_BUILD).map(|it| it.steps)), (all, Some(4)));
    let foreign = IndexExpiry { follows: 4, records: Vec::new(), completes: SlotSet::all(), after: None };
    assert_eq!(run(&mut world, Later::IndexExpiry(Box::new(foreign))), Some(WrongGroup));

    let adopted = SlotSet::from_iter([SlotId(4)]);
    world.write(Vec::from_iter(super::index::adopt(&world, adopted).expect("reads")));
    assert_eq!(unindexed(&world), adopted);
    let moving = world.state().slot_rows(SlotId(4), &[], (usize::MAX, usize::MAX)).expect("reads").rows;
    assert!(moving.iter().any(|row| row.key.starts_with(EXPIRY.tag)), "the rows move with their slot");
}

#[test]
fn a_step_moves_the_cursor_once_and_none_is_taken_after_the_close() {
    let mut world = World::default();
    let [first, late] = [1, 2].map(|number| store(&mut world, number, RecordKind::Manifest, "2020-01-01"));
    let purge = |world: &World, record: &StoredRecord| Work::Purge(Box::new(batch(world, record)));
    let first_step = step(ORDERED, 1, 0, purge(&world, &first), &[0, 1]);
    assert_eq!([run(&mut world, first_step.clone()), run(&mut world, first_step)], [None, Some(StaleVersion)]);
    let progress = world.state().purge_progress(ORDERED, 1, Pass::Records).expect("reads").expect("the pass");
    assert_eq!((progress.steps, progress.done.len(), progress.stage.erased), (1, 2, Erased::Unwatched));
    let central = Command::PurgeRecords(batch(&world, &late));
    assert_eq!((run(&mut world, central), rows(&world)), (None, vec![(2, Section::Manifest)]));

    // Closing a later purge of manifests that deleted nothing orders no scrub (a rewrite of the files), and does not
    // block further steps of the first purge.
    run(&mut world, Later::ClosePurge(ClosePurge { track: Track::Manifests, purge: 2, erased: Erased::Nothing }));
    assert_eq!(run(&mut world, step(ORDERED, 1, 1, Work::Refile(Vec::new()), &[])), None);
    assert_eq!(world.only(SCRUB_ORDER), None);
    let close = Later::ClosePurge(ClosePurge { track: ORDERED, purge: 1, erased: Erased::Nothing });
    run(&mut world, close.clone());
    let order = world.only(SCRUB_ORDER);
    run(&mut world, close);
    assert!(order.is_some() && world.only(SCRUB_ORDER) == order && world.only(FENCE).is_none());
    let too_late = step(ORDERED, 1, 2, purge(&world, &late), &[]);
    assert_eq!((run(&mut world, too_late), rows(&world).len()), (Some(StaleVersion), 1));
    run(&mut world, Later::ClosePurge(ClosePurge { track: ORDERED, purge: 3, erased: Erased::Watched }));
    assert_eq!(world.only(FENCE).map(|fence| fence.purge), Some(3), "mirrors compact too");
}

#[test]
fn a_refiled_row_returns_with_a_new_version_and_goes_with_its_record() {
    let mut world = World::default();
    world.time = at("2100-06-15").after(3_600_000);
    let kinds = [(1, RecordKind::Crossing), (2, RecordKind::Image), (3, RecordKind::Link)];
    let [crossing, image, link] = kinds.map(|(number, kind)| store(&mut world, number, kind, "2020-01-01"));
    let mut steps = 0..;
    let mut refile = |world: &mut World, record: &StoredRecord, change| {
        let work = Work::Refile(vec![(record.header.dataset, record.header.id, change)]);
        assert_eq!(run(world, step(ORDERED, 1, steps.next().expect("a step"), work, &[])), None);
    };
    refile(&mut world, &crossing, Refile::Lengthen(2));
    refile(&mut world, &link, Refile::Settle(1));
    let before = rows(&world);
    assert_eq!(before, [(1, Section::Crossing), (2, Section::Dependent), (3, Section::Dependent)]);
    refile(&mut world, &crossing, Refile::Lengthen(1));
    refile(&mut world, &image, Refile::Settle(1));
    assert_eq!(rows(&world), [(1, Section::LongCrossing), (3, Section::Dependent)]);
    assert_eq!(
        [slots_due(&world, &Schedule::default(), "2095-01-01"), slots_due(&world, &Schedule::default(), "2095-01-02")],
        [vec![], vec![1]]
    );

    let corrected = crossing.removed(by("ann", world.time));
    world.write(put(Some(&crossing), corrected.clone()));
    refile(&mut world, &image, Refile::Reopen(()));
    assert_eq!(rows(&world), before);
    refile(&mut world, &corrected, Refile::Lengthen(2));
    let purge = step(ORDERED, 1, 6, Work::Purge(Box::new(batch(&world, &corrected))), &[]);
    assert_eq!((run(&mut world, purge), rows(&world)), (None, before[1..].to_vec()));
}

#[test]
fn a_deletion_marks_its_dataset_and_slot_for_scrubbing_and_a_level_raise_marks_earlier_deletions() {
    let mut world = World::default();
    let manifest = store(&mut world, 1, RecordKind::Manifest, "2020-01-01");
    let others = [(1, RecordKind::Crossing), (2, RecordKind::Manifest)];
    let purge = step(ORDERED, 1, 0, Work::Purge(Box::new(batch(&world, &manifest))), &[]);
    assert_eq!(run(&mut world, purge), None);
    let marked = prefixes(&world.state().unscrubbed().expect("reads"));
    let is_marked = |key: Vec<u8>| marked.iter().any(|prefix| key.starts_with(prefix));
    let (id, row) = (Slotted(manifest.header.id), Filed::of(&manifest.header));
    let deleted_keys = [
        RECORDS.key(&(Dataset::Apis, id)),
        VERSIONS.key(&(Dataset::Apis, id, 1)),
        EXPIRY.key(&row),
        TIMED.tag.to_vec(),
    ];
    assert_eq!(deleted_keys.map(is_marked), [true; 4]);
    for (number, kind) in others {
        let header = store(&mut world, number, kind, "2020-01-01").header;
        assert!(!is_marked(RECORDS.key(&(header.dataset, Slotted(header.id)))), "{kind}");
    }
    assert_eq!([HISTORY.tag, TOKENS.tag, TOMBSTONES.tag].map(|tag| is_marked(tag.to_vec())), [false; 3]);

    for (world, expected) in [(world, vec![Vec::new()]), (World::default(), Vec::new())] {
        let mut overlay = Overlay::new(&world);
        overlay.write((7, Level::VERDICT), vec![Write::PutLevel(Level::REPAIR)]).expect("writes");
        assert_eq!(Vec::from_iter(prefixes(&overlay.state().unscrubbed().expect("reads"))), expected);
    }
}

#[test]
fn manifests_have_a_track_of_their_own_and_a_certificate_waits_for_the_groups() {
    let mut world = World::with_people();
    let (now, on) = (world.time, Day::of(world.time.before(60_000)));
    world.edit("desk", |it| it.functions.extend([(Function::RetentionManage, by("root", now))]));
    let order = |world: &mut World, order| {
        code(&world.ask("desk", Command::OrderRetention(OrderRetention { order, event: event() })))
    };
    let all = || Order::StartPurge((1, PurgeScope { on, classes: Default::default() }));
    let daily = || Command::StartManifestPurge(StartManifestPurge { on, by: user("cluster"), event: event() });
    let finish = |number| {
        Command::FinishRetention(FinishRetention { finished: Finished::Purge((number, false)), event: event() })
    };
    let close =
        |purge| Later::EnterPass(EnterPass { purge, stage: PurgeStage { pass: Pass::Closed, ..PurgeStage::FIRST } });

    world.set(LEVEL, (), Level::VERDICT);
    assert_eq!([order(&mut world, all()), run(&mut world, daily())], [None; 2]);
    assert_eq!((world.all(PURGES).len(), world.all(PURGE_STAGES).len()), (1, 0));
    world.set(LEVEL, (), Level::REPAIR);
    assert_eq!(
        [run(&mut world, daily()), run(&mut world, daily()), order(&mut world, all())],
        [None, None, Some(WrongState)]
    );
    let erased = [1, 2].map(|purge| world.state().purge_stage(purge).expect("reads").erased);
    assert_eq!((world.all(PURGES).len(), erased), (2, [Erased::Watched, Erased::Nothing]));

    assert_eq!(
        [run(&mut world, finish(1)), run(&mut world, close(2)), run(&mut world, finish(2))],
        [Some(WrongState), None, None]
    );
    let longer = Order::SetTerm((1, Rule::read("subject", "", 80, 0).expect("a rule")));
    assert_eq!(order(&mut world, longer.clone()), Some(WrongState), "an older purge is still running");
    assert_eq!([run(&mut world, close(1)), run(&mut world, finish(1)), order(&mut world, longer)], [None; 3]);
    assert!(world.all(PURGE_STAGES).is_empty() && world.all(PURGES).values().all(|it| it.state() == "complete"));
}

#[test]
fn a_purge_of_travel_documents_reads_travel_authorisations_after_their_built_in_term() {
    let mut world = World::default();
    let mut paper = draft(RecordId([0; 16]), "body");
    (paper.kind, paper.labels) = (RecordKind::TravelDocument, vec!["C:CBP/travel-authorisations".into()]);
    world.write(put(None, StoredRecord::created(&paper, by("ann", at("2010-01-01")))));
    let scope = PurgeScope { on: Day::of(at("2026-01-01")), classes: [Class::TravelDocument].into() };
    let page = world.state().filed(SlotSet::all(), &Reach::of(&Schedule::default(), &scope), None, 2).expect("reads");
    assert_eq!(Vec::from_iter(page.rows.iter().map(|row| row.id)), [paper.id]);
}
