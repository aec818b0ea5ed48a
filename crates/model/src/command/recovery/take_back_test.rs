//! After a restore, a group recovers ("takes back") the record versions that the backup lacked from a port's mirror,
//! unless they were left out or changed on purpose.

use super::take_back::{Fate, TakeBack, Terms, fate};
use crate::base::ids::{RecordId, UserId};
use crate::command::Outcome;
use crate::command::later::Later;
use crate::command::testing::{World, event, list, source_id, system};
use crate::records::change::ChangeKind;
use crate::records::life::Step;
use crate::records::record::{AccessLevel, Dataset, Stamp, StoredRecord};
use crate::records::retention::Tombstone;
use crate::storage::Slotted;
use crate::storage::tables::{DEADLINES, MAILBOXES, SOURCE_MARKS, TOKENS, TOMBSTONES};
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

/// Sends `TakeBack` for a version even if it will be refused, and checks that the state changes only for `Fate::Taken`.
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
fn an_approval_outranks_the_expiry_that_its_loss_caused() {
    let (mut lost, mut restored, old, terms) = backed_up();
    let new = lost.created("new");
    // The new lookout first comes back from a port that has not seen its approval.
    assert_eq!(offer(&mut restored, &newest(&lost, new), terms), Fate::Taken);
    restored.time = restored.time.after(2 * 24 * 60 * 60 * 1_000);
    let sweep = restored.sweep();
    restored.apply(&sweep);
    let is_on_primary = |world: &World, id| newest(world, id).header.life.presence(world.time).on_primary;
    for id in [old, new] {
        assert!(!is_on_primary(&restored, id));
        let provisional = newest(&lost, id);
        let stamp = Stamp { by: UserId::new("supervisor").expect("code"), at: lost.time.after(1) };
        let approved = provisional.advanced(Step::Approve, stamp).expect("is provisional");
        assert_eq!(offer(&mut restored, &provisional, terms), Fate::Known);
        assert_eq!([(); 2].map(|()| offer(&mut restored, &approved, terms)), [Fate::Taken, Fate::Known]);
        assert!(is_on_primary(&restored, id));
        assert_eq!(newest(&restored, id).header.version, 3);
    }
}

#[test]
fn a_recovered_change_notifies_the_owner_and_cannot_hide_the_record() {
    let (mut lost, mut restored, id, terms) = backed_up();
    lost.removed_by_two(id);
    let removed = newest(&lost, id);
    let (mut hidden, mut endless) = (removed.clone(), removed.clone());
    hidden.header.level = AccessLevel::Four;
    endless.header.version = u64::MAX;
    for forged in [hidden, endless] {
        assert_eq!(offer(&mut restored, &forged, terms), Fate::Inconsistent);
    }
    assert_eq!(offer(&mut restored, &removed, terms), Fate::Taken);
    let notices = Vec::from_iter(restored.all(MAILBOXES).into_values().flat_map(|mailbox| mailbox.notices));
    assert_eq!(Vec::from_iter(notices.iter().map(|it| (it.record, it.change))), [(id, Some(ChangeKind::Removed))]);
}

#[test]
fn deliberate_changes_are_kept() {
    let (mut lost, mut restored, changed, terms) = backed_up();
    let (update, new, purged) = (lost.update(changed, 1, "after"), lost.created("new"), lost.created("purged"));
    lost.apply(&update);
    import(&mut lost, 1, &[("delisted", "x"), ("kept", "y")]);

    let rolled_back = Terms { kept_until: Some(newest(&lost, new).header.updated.at.before(1)), ..terms };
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
