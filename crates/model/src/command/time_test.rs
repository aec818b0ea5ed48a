//! Tests of the commands that set the time right.

use super::*;
use crate::base::limits::{APPROVED_MS, PROVISIONAL_MS};
use crate::command::testing::*;
use crate::records::life::{Place, Stage, Step};

fn primary_status(world: &World, id: RecordId) -> Place {
    let record = View::record(world, Dataset::Tecs, id).expect("reads").expect("there");
    record.header.life.primary.expect("a lookout")
}

fn expire(world: &mut World, after_ms: u64) {
    world.time = world.time.after(after_ms);
    let sweep = world.sweep();
    world.apply(&sweep);
}

fn reinstate(world: &mut World, lookouts: &[RecordId]) {
    let command = ReinstateLookouts { lookouts: lookouts.to_vec(), event: event() };
    let envelope = world.envelope(Later::ReinstateLookouts(command).into());
    assert_eq!(world.apply(&envelope), Outcome::Done(()));
}

#[test]
fn only_lookouts_that_expired_too_early_are_reinstated_to_their_stage_and_only_once() {
    let mut world = World::default();
    let old = world.created("old");
    expire(&mut world, PROVISIONAL_MS + 10);
    let [provisional, approved, edited, off] = ["a", "b", "c", "d"].map(|content| world.created(content));
    for id in [approved, edited] {
        let approval = asked_by("supervisor", world.advance(id, Step::Approve));
        world.apply(&approval);
    }
    let (now, term) = (world.time, primary_status(&world, approved).until);
    world.time = now.after(60_000);
    let take_off = world.advance(off, Step::TakeOff);
    world.apply(&take_off);
    expire(&mut world, 2 * APPROVED_MS);
    let edit = world.update(edited, 3, "unapproved content");
    assert!(matches!(world.apply(&edit), Outcome::Changed(_)));
    let all = [old, provisional, approved, edited, off, approved];
    assert_eq!(primary_status(&world, approved).stage, Stage::Expired);

    world.time = now;
    reinstate(&mut world, &all);
    let stages = all.map(|id| primary_status(&world, id).stage.code());
    assert_eq!(stages, ["expired", "provisional", "approved", "provisional", "off", "approved"]);
    assert_eq!(primary_status(&world, approved).until, term);
    assert_eq!(primary_status(&world, provisional).until, Some(world.time.after(PROVISIONAL_MS)));

    let events = world.outbox().len();
    reinstate(&mut world, &all);
    assert_eq!((world.history(approved).len(), world.outbox().len()), (4, events));
    expire(&mut world, PROVISIONAL_MS + 10);
    assert_eq!(primary_status(&world, provisional).stage, Stage::Expired, "its new deadline is in force");
}

#[test]
fn only_a_rewind_sets_log_time_back_and_never_that_of_an_audit_log() {
    let (ahead, now) = (UnixMillis(9_000), UnixMillis(5_000));
    let after = |group, command| log_time(group, ahead, &Envelope { time: now, ..system(command) });
    let rewind = || Command::from(Later::RewindLog(()));
    assert_eq!([GroupId::Directory, GroupId::Records(1)].map(|group| after(group, rewind())), [now, now]);
    assert_eq!([after(GroupId::Audit(0), rewind()), after(GroupId::Directory, Command::Tick(()))], [ahead, ahead]);
}

#[test]
fn a_time_mark_from_before_a_time_correction_is_ignored() {
    let mut world = World::directory();
    let (ahead, correct) = (world.time, world.time.before(PROVISIONAL_MS));
    let mark = ChangeTime::Mark(Mark { since: ahead, now: ahead, settings: 0 });
    for change in [mark.clone(), ChangeTime::Confirm((caller().user, correct)), mark] {
        assert_eq!(world.apply(&system(Later::ChangeTime(change).into())), Outcome::Done(()));
    }
    let record = world.only(TIME).expect("recorded");
    assert_eq!((record.marked, record.has_gap, record.settings), (correct, false, 1));
}
