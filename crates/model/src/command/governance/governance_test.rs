//! The rules of the register and of personnel files that depend on time or on who acts.

use super::{Attempt, Change, Govern};
use crate::access::denial::Denial;
use crate::access::function::Function::{self, *};
use crate::access::governance::*;
use crate::access::people::Role;
use crate::access::principal::Principal;
use crate::access::standing::{function, standing};
use crate::base::error::RefusalCode::{self, Invalid, NotEntitled, SeparationOfDuties, WrongState};
use crate::base::ids::RecordId;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::people::testing::{agency, by, done, role_id, user};
use crate::command::people::user::{StandingFact, UserChange};
use crate::command::testing::{World, code, event};
use crate::records::record::Dataset;
use crate::storage::tables::{LEVEL, PERSONNEL_HISTORY, ROLES};
use crate::storage::view::View;

/// The refusal, if any.
fn govern(world: &mut World, who: &str, change: Change) -> Option<RefusalCode> {
    code(&world.ask(who, Command::Govern(Govern { change, event: event() })))
}

fn record(world: &mut World, who: &str, target: &str, fact: Fact) -> Option<RefusalCode> {
    let version = world.account(target).version;
    govern(world, who, Change::Record((user(target), fact, version)))
}

fn principal(world: &World, who: &str) -> Principal {
    world.state().facts_of(&world.account(who), world.time).expect("reads").expect("an account").principal
}

fn give(world: &mut World, who: &str, function: Function) {
    let stamp = by("root", world.time);
    world.edit(who, |account| account.functions.extend([(function, stamp)]));
}

fn pass_days(world: &mut World, days: u64) {
    world.time = world.time.after(days * DAY_MS);
}

fn put_role(world: &mut World, function: Function) {
    let role = Role { id: role_id("new"), functions: [function].into(), put: by("head", world.time), version: 1 };
    world.set(ROLES, role_id("new"), role);
}

#[test]
fn an_extension_needs_a_current_proposal_by_a_national_officer_and_only_new_functions() {
    let world = &mut World::with_people();
    let extension = Extension { datasets: [Dataset::Niis].into(), role: Some(role_id("new")) };
    let propose = |world: &mut World, who: &str, target: &str| {
        record(world, who, target, Fact::ProposeExtension(extension.clone()))
    };
    let confirm = |world: &mut World, who: &str| record(world, who, "sco", Fact::ConfirmExtension(extension.clone()));
    put_role(world, AuditRead);
    assert_eq!(propose(world, "root", "sco"), Some(Invalid), "the function predates feature level 8");
    put_role(world, LegalHold);
    assert_eq!(propose(world, "root", "root"), Some(SeparationOfDuties));
    assert_eq!(propose(world, "sco", "root"), Some(NotEntitled));
    assert_eq!(propose(world, "root", "officer"), Some(Invalid), "not a control officer");
    assert_eq!(confirm(world, "desk"), Some(WrongState), "not proposed");

    let invalidations: [fn(&mut World); 3] = [
        |world| pass_days(world, 7),
        |world| {
            pass_days(world, 1);
            put_role(world, CaseWrite);
        },
        |world| world.edit("root", |account| account.standing.opr_hold = true),
    ];
    for invalidate in invalidations {
        assert_eq!(propose(world, "root", "sco"), None);
        invalidate(world);
        assert_eq!(confirm(world, "desk"), Some(WrongState));
    }
    assert_eq!(propose(world, "second", "sco"), None);
    give(world, "second", UserApprove);
    assert_eq!(confirm(world, "second"), Some(NotEntitled));
    assert!(!principal(world, "sco").functions.contains(&CaseWrite));
    assert_eq!(confirm(world, "desk"), None);
    assert!(principal(world, "sco").functions.contains(&CaseWrite));
    assert_eq!(world.account("sco").assign.len(), 6, "three functions over two datasets");
    assert_eq!(confirm(world, "desk"), Some(WrongState), "a proposal is used once");
}

#[test]
fn f20_an_exception_needs_an_investigation_is_limited_and_expires() {
    let world = &mut World::with_people();
    let now = world.time;
    let exception =
        |days: u64| Fact::Exception(Some(Exception { authority: "W-7".into(), until: now.after(days * DAY_MS) }));
    give(world, "officer", PrimaryQuery);
    give(world, "officer", LookoutCreate);
    world.edit("officer", |it| (it.standing.national, it.standing.opr_hold) = (false, true));
    assert_eq!(record(world, "opr", "officer", exception(30)), Some(WrongState));
    world.edit("officer", |it| it.standing.opr_hold = false);
    assert_eq!(record(world, "opr", "officer", exception(400)), Some(Invalid));
    assert_eq!(record(world, "opr", "officer", exception(30)), None);
    let excepted = principal(world, "officer");
    assert_eq!(standing(&excepted, now).and(function(&excepted, PrimaryQuery, now)), Ok(()));
    assert_eq!(function(&excepted, LookoutCreate, now), Err(Denial::Nationality));
    pass_days(world, 30);
    assert_eq!(standing(&principal(world, "officer"), world.time), Err(Denial::Nationality));
}

#[test]
fn f42_a_pass_restores_access_and_attempts_are_limited() {
    let world = &mut World::with_people();
    let questions =
        vec![Question { text: "Confirm a hit?".into(), choices: vec!["No".into(), "Yes".into()], answer: 2 }; 3];
    let course =
        Course { kind: CourseKind::Ncic, title: "NCIC".into(), lesson: "Confirm.".into(), pass_mark: 67, questions };
    assert_eq!(govern(world, "opr", Change::Put((Item::Course(course), 0))), None);
    let take = |answers: &[u32]| {
        Change::TakeTest(Attempt { course: CourseKind::Ncic, course_version: 1, answers: answers.into() })
    };
    give(world, "officer", NcicQuery);
    assert_eq!(govern(world, "opr", take(&[2, 2, 2])), Some(SeparationOfDuties));
    assert_eq!(govern(world, "officer", take(&[2, 2])), Some(Invalid));
    assert_eq!(govern(world, "officer", take(&[2, 2, 3])), Some(Invalid));
    for _ in 0..ATTEMPTS_A_DAY {
        assert_eq!(govern(world, "officer", take(&[2, 2, 1])), None);
    }
    assert_eq!(govern(world, "officer", take(&[2, 2, 2])), Some(WrongState));
    assert_eq!(standing(&principal(world, "officer"), world.time), Err(Denial::Ncic), "66% is below the mark");
    pass_days(world, 1);
    for answers in [[2, 2, 2], [1, 1, 1]] {
        assert_eq!(govern(world, "officer", take(&answers)), None);
        assert_eq!(standing(&principal(world, "officer"), world.time), Ok(()), "a later failure takes nothing away");
    }
    assert_eq!(world.all(PERSONNEL_HISTORY).len(), 5);
}

#[test]
fn f17_the_history_starts_at_level_8_with_the_investigation_on_record() {
    let world = &mut World::with_people();
    let investigation = world.account("officer").standing.background.expect("an investigation");
    for (level, entries) in [(Level::PORTAL, 0), (Level::CASES, 2), (Level::CASES, 3)] {
        world.set(LEVEL, (), level);
        done(world.change("opr", "officer", UserChange::Standing(StandingFact::Background(investigation.clone()))));
        assert_eq!(world.all(PERSONNEL_HISTORY).len(), entries);
    }
}

#[test]
fn f65_a_transfer_needs_the_operator_and_the_owner_for_that_record_and_recipient() {
    let world = &mut World::with_people();
    let until = world.time.after(DAY_MS);
    let missing = |world: &World, recipient: &str, record: u8| {
        let (sender, owner) = (agency("FBI"), agency("ICE"));
        let missing = world.state().missing_authorities(&sender, recipient, RecordId([record; 16]), &owner, world.time);
        missing.expect("reads").iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
    };
    let authority = |grantor: &str, record: Option<RecordId>| {
        let (grantor, sender, recipient) = (agency(grantor), agency("FBI"), "Europol".to_string());
        Change::Put((
            Item::Transfer(Transfer { grantor, sender, recipient, record, reference: "L-1".into(), until }),
            0,
        ))
    };
    assert_eq!(missing(world, "Europol", 1), "");
    assert_eq!(govern(world, "head", Change::Put((Item::Controls([Control::OnwardTransfer].into()), 0))), None);
    assert_eq!(missing(world, "Europol", 1), "CBP ICE");
    give(world, "privacy", DisclosureApprove);
    give(world, "custodian", DisclosureApprove);
    assert_eq!(govern(world, "privacy", authority("ICE", None)), Some(NotEntitled));
    assert_eq!(govern(world, "privacy", authority("CBP", None)), None);
    assert_eq!(govern(world, "custodian", authority("ICE", Some(RecordId([1; 16])))), None);
    assert_eq!(missing(world, "EUROPOL", 1), "");
    assert_eq!(missing(world, "Europol", 2), "ICE");
    assert_eq!(missing(world, "Press", 1), "CBP ICE");
    pass_days(world, 1);
    assert_eq!(missing(world, "Europol", 1), "CBP ICE");
}
