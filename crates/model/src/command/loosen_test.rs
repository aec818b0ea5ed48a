//! Changes to records and overrides that take two people.

use crate::access::proposal::VALID_MS;
use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, MatterId, RecordId, UserId};
use crate::cluster::level::Level;
use crate::command::approve_override::ApproveOverride;
use crate::command::hold::ChangeHold;
use crate::command::later::Later;
use crate::command::loosen::{Loosen, Loosening};
use crate::command::testing::*;
use crate::command::{Command, Outcome};
use crate::records::change::ChangeKind::{self, Approved, Held, Released, Submitted};
use crate::records::life::notice::Review;
use crate::records::record::Dataset;
use crate::storage::tables::FIRST_REQUESTS;
use crate::storage::view::{View, Write};

fn send(world: &mut World, who: &str, command: Command) -> Result<Option<ChangeKind>, RefusalCode> {
    let envelope = asked_by(who, world.envelope(command));
    match world.apply(&envelope) {
        Outcome::Changed(changed) => Ok(changed.change),
        other => Err(code(&other).expect("a refusal")),
    }
}

fn hold(id: RecordId, placed: bool) -> ChangeHold {
    ChangeHold { dataset: Dataset::Tecs, id, matter: MatterId::new("m").expect("a code"), placed, event: event() }
}

fn release(id: RecordId, may_approve: bool) -> Command {
    Later::Loosen(Box::new(Loosen { change: Loosening::Release(hold(id, false)), may_approve })).into()
}

fn reviews_for(world: &World, who: &str) -> Vec<Review> {
    let mailbox = world.mailbox(&UserId::new(who).expect("a code")).expect("reads");
    mailbox.notices.iter().filter_map(Review::of).collect()
}

#[test]
fn a_hold_is_released_by_one_person_and_another_who_is_a_supervisor() {
    let mut world = World::default();
    let id = world.created("one");
    assert_eq!(send(&mut world, "chief", Command::ChangeHold(hold(id, true))), Ok(Some(Held)));
    for (who, command) in [
        ("analyst", Command::ChangeHold(hold(id, false))),
        ("colleague", release(id, false)),
        ("colleague", release(id, true)),
    ] {
        assert_eq!(send(&mut world, who, command), Ok(Some(Submitted)), "{who}");
    }
    assert_eq!(["officer", "approvers@CBP"].map(|who| reviews_for(&world, who)), [[Review::ReleaseRequested; 3]; 2]);
    world.time = world.time.after(VALID_MS);
    assert_eq!(send(&mut world, "chief", release(id, true)), Ok(Some(Submitted)), "the first request has expired");
    assert_eq!(send(&mut world, "other-chief", release(id, true)), Ok(Some(Released)));
    assert!(world.all(FIRST_REQUESTS).is_empty());

    world.write(vec![Write::PutLevel(Level::NATIONAL)]);
    let alone = [true, false].map(|placed| send(&mut world, "analyst", Command::ChangeHold(hold(id, placed))));
    assert_eq!(alone, [Ok(Some(Held)), Ok(Some(Released))]);
}

#[test]
fn a_report_is_lifted_only_by_two_who_ask_for_the_same_content() {
    let mut world = World::default();
    let id = world.created("stolen");
    let mut lift = |who, content| {
        let Command::UpdateRecord(update) = world.update(id, 1, content).command else { unreachable!() };
        let digest = update.draft.content;
        send(
            &mut world,
            who,
            Later::Loosen(Box::new(Loosen { change: Loosening::Lift((update, digest)), may_approve: true })).into(),
        )
    };
    assert_eq!([lift("ann", "valid"), lift("ann", "valid"), lift("bob", "other")], [Ok(Some(Submitted)); 3]);
    assert_eq!(lift("ann", "other"), Ok(Some(ChangeKind::Updated)));
}

#[test]
fn an_override_is_approved_by_another_person_of_the_lookouts_agency_and_its_owner_is_notified() {
    let mut world = World::default();
    let id = world.created("one");
    let Command::RecordOverride(record) = world.record_override(id, 1, 1_000_000).command else { unreachable!() };
    assert_eq!(send(&mut world, "kim", Later::SubmitOverride(Box::new(record.clone())).into()), Ok(Some(Submitted)));
    let mut draft = record.draft.clone();
    draft.sealed = sealed("approved");
    let approve = |seen_version| {
        Command::from(Later::ApproveOverride(Box::new(ApproveOverride {
            draft: draft.clone(),
            seen_version,
            event: event(),
        })))
    };
    let stored = |world: &World| world.overrides(Dataset::Tecs, id).expect("reads").remove(0).sealed;

    assert_eq!(send(&mut world, "kim", approve(1)), Err(RefusalCode::SeparationOfDuties));
    assert_eq!(send(&mut world, "chief", approve(2)), Err(RefusalCode::StaleVersion));
    let mut foreign = asked_by("agent", world.envelope(approve(1)));
    foreign.caller.as_mut().expect("a caller").agency = AgencyId::new("FBI").expect("a code");
    assert_eq!(code(&world.apply(&foreign)), Some(RefusalCode::Owner));
    assert_eq!(stored(&world), record.draft.sealed);

    assert_eq!(send(&mut world, "chief", approve(1)), Ok(Some(Approved)));
    assert_eq!(stored(&world), draft.sealed);
    assert_eq!(reviews_for(&world, "officer"), [Review::OverrideSubmitted, Review::OverrideApproved]);
    assert_eq!(reviews_for(&world, "approvers@CBP"), [Review::OverrideSubmitted]);

    let end = world.end_override(id, draft.id);
    world.apply(&end);
    assert_eq!(send(&mut world, "chief", approve(1)), Err(RefusalCode::WrongState));
}
