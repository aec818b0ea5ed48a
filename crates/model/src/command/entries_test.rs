//! Tests of the store for working state.

use crate::base::error::RefusalCode::{self, Invalid, KeyReplaced, StaleVersion, WrongState};
use crate::base::ids::{RecordId, SlotId};
use crate::command::entries::{Action, EntryChange, WriteEntries};
use crate::command::testing::{World, code, event, sealed, system};
use crate::command::{Command, Outcome};
use crate::records::entry::{Collection, Span};
use crate::records::retention::Fence;
use crate::storage::tables::{COLLECTIONS, ENTRIES, ENTRY_EXPIRIES};
use crate::storage::view::View;

fn queue() -> Collection {
    Collection::new(RecordId([1; 16]), "queue").limited(4, 100)
}

fn change(key: &str, expected: Option<u64>, action: Action) -> EntryChange {
    EntryChange { collection: queue(), key: key.into(), expected, action }
}

fn put(key: &str, expected: u64) -> EntryChange {
    change(key, Some(expected), Action::Put((sealed("value"), None)))
}

fn write(world: &mut World, changes: impl Into<Vec<EntryChange>>) -> Result<u64, Option<RefusalCode>> {
    let envelope =
        world.envelope(Command::WriteEntries(WriteEntries { changes: changes.into(), content: None, event: None }));
    match world.apply(&envelope) {
        Outcome::Changed(changed) => Ok(changed.version),
        other => Err(code(&other)),
    }
}

fn keys(world: &World, span: Span<'_>) -> String {
    let page = world.state().live_entries(queue(), span, world.time).expect("reads");
    Vec::from_iter(page.rows.into_iter().map(|entry| entry.id.key)).join(" ") + if page.cut { " ..." } else { "" }
}

#[test]
fn a_write_is_atomic_and_never_repeats_a_version() {
    let world = &mut World::default();
    assert_eq!(write(world, [put("a", 0), put("b", 0)]), Ok(1));
    assert_eq!(write(world, [put("c", 0), put("b", 0)]), Err(Some(StaleVersion)));
    assert_eq!(write(world, [put("c", 0), change("b", Some(2), Action::Check(()))]), Err(Some(StaleVersion)));
    assert_eq!(keys(world, Span::new("", 9)), "a b");
    assert_eq!(write(world, ["a", "b"].map(|key| change(key, Some(1), Action::Delete(())))), Ok(2));
    assert!(world.all(COLLECTIONS).is_empty() && world.outbox().is_empty());
    assert_eq!(write(world, [put("a", 0)]), Ok(3));
    assert_eq!(write(world, [put("a", 1)]), Err(Some(StaleVersion)));
}

#[test]
fn a_request_is_applied_once_and_can_be_repeated_after_a_conflict() {
    let world = &mut World::default();
    let command =
        |change| Command::WriteEntries(WriteEntries { changes: vec![change], content: None, event: Some(event()) });
    let mut envelope = world.envelope(command(put("a", 7)));
    assert_eq!(code(&world.apply(&envelope)), Some(StaleVersion));
    envelope.command = command(put("a", 0));
    let first = world.apply(&envelope);
    envelope.command = command(put("b", 0));
    assert_eq!((code(&first), &world.apply(&envelope)), (None, &first));
    assert_eq!((keys(world, Span::new("", 9)).as_str(), world.outbox().len()), ("a", 2));
}

#[test]
fn limits_bad_keys_and_keys_under_destruction_refuse_a_write() {
    let world = &mut World::default();
    let elsewhere = EntryChange { collection: Collection::new(RecordId([2; 16]), "queue"), ..put("b", 0) };
    for second in [put("a", 0), put("b\0", 0), put(&"b".repeat(257), 0), elsewhere] {
        assert_eq!(write(world, [put("a", 0), second]), Err(Some(Invalid)));
    }
    assert_eq!(write(world, [put(&"a".repeat(96), 0)]), Err(Some(WrongState)));
    assert_eq!(write(world, ["a", "b", "c", "d"].map(|key| put(key, 0))), Ok(1));
    assert_eq!(write(world, [put("e", 0)]), Err(Some(WrongState)));
    assert_eq!(write(world, [put("e", 0), change("a", None, Action::Delete(()))]), Ok(2));
    world.apply(&system(Command::RaiseFence(Fence { purge: 0, keys: [sealed("").key].into() })));
    assert_eq!(write(world, [put("e", 2)]), Err(Some(KeyReplaced)));
}

#[test]
fn a_list_pages_by_prefix_in_both_directions() {
    let world = &mut World::default();
    assert_eq!(write(world, ["a", "b", "b/1", "c"].map(|key| put(key, 0))), Ok(1));
    let page = |after, reversed| keys(world, Span { after, reversed, ..Span::new("b", 1) });
    assert_eq!([page(None, false), page(Some("b"), false)], ["b ...", "b/1"]);
    assert_eq!([page(None, true), page(Some("b/1"), true)], ["b/1 ...", "b"]);
}

#[test]
fn an_expired_entry_is_absent_and_is_deleted_unless_it_was_replaced() {
    let world = &mut World::default();
    let end = world.time.after(100);
    let due = |world: &World| world.state().expired_entries(SlotId(0), world.time, 9).expect("reads");
    assert_eq!(write(world, ["a", "b", "c"].map(|key| change(key, None, Action::Put((sealed(""), Some(end)))))), Ok(1));
    assert_eq!(write(world, [change("a", None, Action::Renew(Some(end.after(100))))]), Ok(2));
    assert!(due(world).is_empty());
    world.time = end;
    let expired = due(world);
    assert_eq!((keys(world, Span::new("", 9)).as_str(), expired.len()), ("a", 2));
    assert_eq!(write(world, [change("b", None, Action::Renew(None))]), Err(Some(StaleVersion)));
    assert_eq!(write(world, [put("b", 0)]), Ok(3));
    world.apply(&system(Command::ExpireEntries(expired)));
    assert_eq!((world.all(ENTRIES).len(), world.all(ENTRY_EXPIRIES).len()), (2, 1));
    assert_eq!(Vec::from_iter(world.all(COLLECTIONS).values().map(|it| (it.entries, it.bytes))), [(2, 7)]);
}
