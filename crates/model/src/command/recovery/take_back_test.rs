//! A restored group takes back what a port has, unless it was left out or changed on purpose.

use super::take_back::{Fate, TakeBack, Terms, fate};
use crate::base::ids::RecordId;
use crate::command::Outcome;
use crate::command::later::Later;
use crate::command::testing::{World, event, list, source_id, system};
use crate::records::record::{Dataset, StoredRecord};
use crate::records::retention::Tombstone;
use crate::storage::Slotted;
use crate::storage::tables::{DEADLINES, SOURCE_MARKS, TOKENS, TOMBSTONES};
use crate::storage::view::View;

/// The lost cluster and the restored one, with a lookout that both have.
fn backed_up() -> (World, World, RecordId, Terms) {
    let (mut lost, mut restored) = (World::default(), World::default());
    let (id, _) = (lost.created("before"), restored.created("before"));
    lost.time = lost.time.after(1_000);
    restored.time = lost.time.after(1_000);
    let terms = Terms { restored: restored.time, kept_until: None };
    (lost, restored, id, terms)
}

fn newest(world: &World, id: RecordId) -> StoredRecord {
    world.record(Dataset::Tecs, id).expect("reads").expect("is there")
}

/// Proposes a version whatever its fate, and checks that only a taken one changes anything.
fn offer(world: &mut World, record: &StoredRecord, terms: Terms) -> Fate {
    let (id, events) = (record.header.id, world.outbox().len());
    let (fate, before) = (fate(world.state(), &record.header, terms).expect("reads"), world.history(id));
    let command = TakeBack { record: record.clone(), terms, event: event() };
    let outcome = world.apply(&system(Later::TakeBack(Box::new(command)).into()));
    assert_eq!(outcome == Outcome::Done(()), matches!(fate, Fate::Taken | Fate::Known), "{fate}: {outcome:?}");
    assert_eq!(world.history(id) != before, fate == Fate::Taken, "{fate}");
    assert_eq!(world.outbox().len() - events, usize::from(fate == Fate::Taken));
    fate
}

fn import(world: &mut World, number: u8, entries: &[(&str, &str)]) {
    for envelope in [world.import_begin(number), world.import_batch(number, entries), world.import_sweep(number, None)]
    {
        world.apply(&envelope);
    }
}

#[test]
fn lost_versions_return_once_and_a_port_that_is_behind_undoes_no_removal() {
    let (mut lost, mut restored, changed, terms) = backed_up();
    let (update, removed) = (lost.update(changed, 1, "after"), lost.created("removed"));
    lost.apply(&update);
    let in_force = newest(&lost, removed);
    lost.removed_by_two(removed);
    import(&mut lost, 1, &[("a", "listed")]);
    for id in [changed, removed, source_id("a")] {
        assert_eq!([(); 2].map(|()| offer(&mut restored, &newest(&lost, id), terms)), [Fate::Taken, Fate::Known]);
        assert_eq!(newest(&restored, id), newest(&lost, id));
    }
    assert_eq!(offer(&mut restored, &in_force, terms), Fate::Known);
    assert_eq!((restored.all(TOKENS), restored.all(DEADLINES)), (lost.all(TOKENS), lost.all(DEADLINES)));
    assert!(restored.all(SOURCE_MARKS).contains_key(&(list(), source_id("a"))));
}

#[test]
fn what_was_done_on_purpose_stands() {
    let (mut lost, mut restored, changed, terms) = backed_up();
    let (update, new, purged) = (lost.update(changed, 1, "after"), lost.created("new"), lost.created("purged"));
    lost.apply(&update);
    import(&mut lost, 1, &[("delisted", "x"), ("kept", "y")]);

    let rolled_back = Terms { kept_until: Some(lost.time.before(1)), ..terms };
    assert_eq!(offer(&mut restored, &newest(&lost, new), rolled_back), Fate::RolledBack);
    restored.removed_by_two(changed);
    assert_eq!(offer(&mut restored, &newest(&lost, changed), terms), Fate::ChangedSince);
    let tombstone = Tombstone { dataset: Dataset::Tecs, version: 2, at: lost.time.after(1), listed: None };
    restored.set(TOMBSTONES, Slotted(purged), tombstone);
    assert_eq!(offer(&mut restored, &newest(&lost, purged), terms), Fate::Purged);
    import(&mut restored, 2, &[("kept", "y")]);
    assert_eq!(offer(&mut restored, &newest(&lost, source_id("delisted")), terms), Fate::ImportedSince);
    assert_eq!(offer(&mut restored, &newest(&lost, source_id("kept")), terms), Fate::Known);
}
