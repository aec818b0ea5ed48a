//! Tests the checks that replicas repeat before purging a record, whatever the node that scanned for expired records
//! reported.

use super::erase::replay;
use super::hold::ChangeLegalHold;
use super::purge::{Candidate, Cause, PurgeRecords};
use crate::base::error::RefusalCode;
use crate::base::ids::{MatterId, RecordId};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::hold::ChangeHold;
use crate::command::testing::{World, asked_by, code, event, source_id};
use crate::records::case::Day;
use crate::records::change_log::KEPT;
use crate::records::life::Step;
use crate::records::record::Dataset::Tecs;
use crate::records::retention::{Basis, Class, Fence, Schedule};
use crate::storage::ledger::Fact;
use crate::storage::tables::{CHANGE_HEADS, CHANGES, JOURNAL, LEDGER, LEVEL, OVERRIDES, TOKENS};
use crate::storage::view::View;

fn run(world: &mut World, user: &str, command: Command) -> Option<RefusalCode> {
    let envelope = asked_by(user, world.envelope(command));
    code(&world.apply(&envelope))
}

/// A record as a scan would name it, and the first moment of the day on which it is due.
fn scanned(world: &World, id: RecordId) -> (Candidate, UnixMillis) {
    let header = world.record(Tecs, id).expect("reads").expect("a record").header;
    let basis = Basis::of(&header).expect("a basis");
    let candidate = Candidate { dataset: Tecs, version: header.version, cause: Cause::Expired(basis) };
    (candidate, Schedule::default().due(basis, &header.owner).start())
}

fn purges(world: &mut World, id: RecordId, candidate: Candidate, time: UnixMillis) -> bool {
    world.time = time;
    let (schedule, records) = (Schedule::default(), [(id, candidate)].into());
    run(
        world,
        "cluster",
        Command::PurgeRecords(PurgeRecords { purge: 1, on: Day::of(time), schedule, records, event: event() }),
    );
    world.record(Tecs, id).expect("reads").is_none()
}

fn purges_when_due(world: &mut World, id: RecordId) -> bool {
    let (candidate, due) = scanned(world, id);
    let time = world.time.max(due.after(1_000));
    purges(world, id, candidate, time)
}

fn off_primary(world: &mut World) -> RecordId {
    let id = world.created("lookout");
    for envelope in [world.record_override(id, 1, 86_400_000), world.advance(id, Step::TakeOff)] {
        assert_eq!(code(&world.apply(&envelope)), None);
    }
    id
}

fn hold(id: RecordId, release: bool) -> Command {
    let matter = MatterId::new("case-1").expect("a code");
    Command::ChangeLegalHold(ChangeLegalHold { dataset: Tecs, id, matter, release, event: event() })
}

fn import(world: &mut World, number: u8, entries: &[(&str, &str)]) {
    for step in [world.import_begin(number), world.import_batch(number, entries), world.import_sweep(number, None)] {
        assert_eq!(code(&world.apply(&step)), None);
    }
}

#[test]
fn a_replica_purges_nothing_early_changed_or_misclassified() {
    let mut world = World::default();
    let id = off_primary(&mut world);
    let (candidate, due) = scanned(&world, id);
    let Cause::Expired(basis) = candidate.cause else { unreachable!() };
    let cause = Cause::Expired(Basis { class: Class::CrossingResident, ..basis });
    assert!(!purges(&mut world, id, Candidate { cause, ..candidate }, due.before(9)));
    assert!(!purges(&mut world, id, candidate, due.before(1)));
    assert!(!purges(&mut world, id, candidate, due.after(999)), "the leader may be a second ahead");
    assert!(!purges(&mut world, id, Candidate { version: 1, ..candidate }, due.after(1_000)));
    assert!(purges_when_due(&mut world, id));
    assert!(world.history(id).is_empty() && world.all(TOKENS).is_empty() && world.all(OVERRIDES).is_empty());
}

#[test]
fn a_pending_edit_is_purged_with_its_lookout() {
    let mut world = World::default();
    let id = world.created("lookout");
    let approve = asked_by("supervisor", world.advance(id, Step::Approve));
    world.apply(&approve);
    for envelope in [world.propose_edit(id, None, "weak"), world.emergency(id)] {
        assert_eq!(code(&world.apply(&envelope)), None);
    }
    let edits = |world: &World| world.all(crate::storage::tables::PENDING_EDITS).len();
    assert_eq!((edits(&world), purges_when_due(&mut world, id), edits(&world)), (1, true, 0));
}

#[test]
fn either_kind_of_hold_stops_a_purge_until_it_is_released() {
    let mut world = World::default();
    let (id, other) = (off_primary(&mut world), off_primary(&mut world));
    let matter = MatterId::new("case-2").expect("a code");
    let record_hold = ChangeHold { dataset: Tecs, id: other, matter, placed: true, event: event() };
    assert_eq!(
        [run(&mut world, "ann", Command::ChangeHold(record_hold)), run(&mut world, "ann", hold(id, false))],
        [None; 2]
    );
    world.removed_by_two(id);
    assert_eq!(run(&mut world, "ann", hold(id, true)), None);
    assert_eq!(run(&mut world, "ann", hold(id, true)), Some(RefusalCode::SecondPerson));
    assert!(!purges_when_due(&mut world, id) && !purges_when_due(&mut world, other));
    assert_eq!(run(&mut world, "bob", hold(id, true)), None);
    assert!(purges_when_due(&mut world, id));
    assert_eq!(run(&mut world, "ann", hold(id, false)), Some(RefusalCode::NoRecordAvailable));
}

#[test]
fn a_listed_lookout_stays_and_a_purged_one_can_be_listed_again() {
    let (mut world, id) = (World::default(), source_id("1"));
    import(&mut world, 1, &[("1", "entry")]);
    assert!(!purges_when_due(&mut world, id));
    import(&mut world, 2, &[]);
    assert!(purges_when_due(&mut world, id) && world.all(JOURNAL).is_empty());
    import(&mut world, 3, &[("1", "entry")]);
    assert_eq!(world.history(id), [4], "caches and the audit log never see a version twice");

    let facts: Vec<Fact> = world.all(LEDGER).into_values().flat_map(|entry| entry.0).collect();
    let facts: Vec<&Fact> = facts.iter().collect();
    assert!(replay(&world, &facts).expect("reads").0.is_empty());
    let mut backup = World::default();
    import(&mut backup, 1, &[("1", "entry")]);
    let (writes, _) = replay(&backup, &facts).expect("reads");
    backup.write(writes);
    assert!(backup.history(id).is_empty() && backup.all(TOKENS).is_empty());
}

#[test]
fn a_fence_refuses_late_batches_and_ciphertext_under_its_keys() {
    let mut world = World::default();
    let id = off_primary(&mut world);
    run(&mut world, "cluster", Command::RaiseFence(Fence { purge: 1, keys: [1].into() }));
    assert!(!purges_when_due(&mut world, id));
    let create = world.create(1, "late");
    assert_eq!(code(&world.apply(&create)), Some(RefusalCode::KeyReplaced));
}

#[test]
fn the_change_log_has_every_version_and_purge_from_its_level_and_overwrites_the_oldest() {
    let (mut world, id) = (World::default(), source_id("1"));
    let log = |world: &World| {
        Vec::from_iter(world.all(CHANGES).into_values().map(|it| (it.sequence, it.version, it.purged.is_some())))
    };
    world.set(LEVEL, (), Level::CASES);
    import(&mut world, 1, &[("1", "first")]);
    assert!(log(&world).is_empty() && world.all(CHANGE_HEADS).is_empty());
    world.set(LEVEL, (), Level::INTERFACES);
    import(&mut world, 2, &[("1", "second")]);
    import(&mut world, 3, &[("1", "second")]);
    import(&mut world, 4, &[]);
    assert!(purges_when_due(&mut world, id));
    assert_eq!(log(&world), [(1, 2, false), (2, 3, false), (3, 4, true)]);
    world.set(CHANGE_HEADS, id.slot(), KEPT);
    import(&mut world, 5, &[("1", "third")]);
    assert_eq!(log(&world), [(KEPT + 1, 5, false), (2, 3, false), (3, 4, true)]);
}
