//! Holds and terms of quarantined messages, dead letters and jobs.

use super::erase::replay;
use super::items::{ChangeItemHold, ExpireItem, Item, ItemKind};
use crate::base::error::RefusalCode;
use crate::base::ids::{MatterId, RecordId};
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::entries::{Action, EntryChange, WriteEntries};
use crate::command::later::Later;
use crate::command::testing::{World, asked_by, code, event, sealed};
use crate::records::case::Day;
use crate::records::entry::{Collection, EntryId};
use crate::records::job::Job;
use crate::storage::Slotted;
use crate::storage::tables::{ENTRIES, ENTRY_EXPIRIES, JOBS, LEDGER};
use crate::storage::view::View;

const KEYS: [&str; 2] = ["head", "head/0"];

fn queue() -> Collection {
    Collection::new(RecordId([1; 16]), "queue")
}

fn entries() -> Vec<EntryId> {
    KEYS.map(|key| queue().entry(key)).into()
}

fn run(world: &mut World, user: &str, command: impl Into<Command>) -> Option<RefusalCode> {
    let envelope = asked_by(user, world.envelope(command.into()));
    code(&world.apply(&envelope))
}

fn write(world: &mut World, action: Action) -> Option<RefusalCode> {
    let change =
        |key: &str| EntryChange { collection: queue(), key: key.into(), expected: None, action: action.clone() };
    run(
        world,
        "ann",
        Command::WriteEntries(WriteEntries { changes: KEYS.map(change).into(), content: None, event: None }),
    )
}

fn hold(release: bool) -> Later {
    let matter = MatterId::new("case-1").expect("a code");
    Later::ChangeItemHold(Box::new(ChangeItemHold { entries: entries(), matter, release, event: event() }))
}

fn expire(world: &mut World, item: Item, time: UnixMillis) {
    world.time = time;
    assert_eq!(run(world, "cluster", Later::ExpireItem(Box::new(ExpireItem { item, event: event() }))), None);
}

#[test]
fn a_held_message_is_neither_deleted_nor_expired_until_two_people_release_it() {
    let [mut world, mut backup] = [World::default(), World::default()];
    assert_eq!(run(&mut world, "ann", hold(false)), Some(RefusalCode::NoRecordAvailable));
    let (item, late) = (Item::Entries((ItemKind::Quarantine, entries())), world.time.years_later(2));
    let message = Action::Put((sealed("junk"), Some(world.time.years_later(1))));
    assert_eq!([write(&mut world, message.clone()), write(&mut backup, message)], [None; 2]);
    assert_eq!(run(&mut world, "ann", hold(false)), None);
    assert_eq!(write(&mut world, Action::Delete(())), Some(RefusalCode::WrongState));
    assert_eq!(world.state().held_entries(queue()).expect("reads"), ["head"]);

    for entry in world.all(LEDGER).values() {
        backup.write(replay(&backup, &Vec::from_iter(&entry.0)).expect("replays").0);
    }
    for mut world in [world, backup] {
        assert!(world.all(ENTRY_EXPIRIES).is_empty());
        expire(&mut world, item.clone(), late);
        assert_eq!(world.all(ENTRIES).len(), 2);
        assert_eq!(run(&mut world, "ann", hold(true)), None);
        expire(&mut world, item.clone(), late.after(60_000));
        assert_eq!((world.all(ENTRIES).len(), run(&mut world, "bob", hold(true))), (2, None));
        expire(&mut world, item.clone(), late.after(120_000));
        assert!(world.all(ENTRIES).is_empty());
    }
}

#[test]
fn dead_letters_and_jobs_expire_on_the_day_after_their_term_by_a_majority_of_clocks() {
    let (mut world, id) = (World::default(), RecordId([2; 16]));
    write(&mut world, Action::Put((sealed("letter"), None)));
    world.set(JOBS, (Slotted(id), id), Job { updated: world.time, parts: [("summary".into(), 1)].into() });
    let due = Day::of(world.time).plus(91).start();
    for (time, left) in [(due.after(999), (2, 1, 0)), (due.after(1_000), (0, 0, 2))] {
        expire(&mut world, Item::Entries((ItemKind::DeadLetter, entries())), time);
        expire(&mut world, Item::Job((id, id)), time);
        assert_eq!((world.all(ENTRIES).len(), world.all(JOBS).len(), world.outbox().len()), left);
    }
}

#[test]
fn a_dead_letter_that_is_flagged_for_replay_just_before_it_expires_stays() {
    let mut world = World::default();
    write(&mut world, Action::Put((sealed("letter"), None)));
    let (late, action) = (world.time.years_later(1), Action::Put((sealed(""), None)));
    world.time = late;
    let mark = EntryChange { collection: queue(), key: "mark".into(), expected: None, action };
    let command = Command::WriteEntries(WriteEntries { changes: vec![mark], content: None, event: None });
    assert_eq!(run(&mut world, "ann", command), None);
    let ids = [entries(), vec![queue().entry("mark")]].concat();
    expire(&mut world, Item::Entries((ItemKind::DeadLetter, ids)), late.after(60_000));
    assert_eq!(world.all(ENTRIES).len(), 3);
}
