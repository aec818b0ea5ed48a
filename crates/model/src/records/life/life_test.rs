//! Lookout lifecycles through the state machine, with one or several users and simulated time.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::RecordId;
use crate::base::limits::{APPROVED_MS, EXPIRY_NOTICE_MS, PROVISIONAL_MS};
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::testing::*;
use crate::records::change::ChangeKind;
use crate::records::record::{Dataset, RecordHeader};
use crate::storage::outcome::Outcome;
use crate::storage::tables::{DEADLINES, PENDING_EDITS};
use crate::storage::view::View;

const HOUR_MS: u64 = 60 * 60 * 1000;
const USERS: [&str; 3] = ["officer", "supervisor", "chief"];

/// A user action, or the passing of time.
#[derive(Debug, Clone, Copy)]
enum UserAction {
    Edit,
    Take(Step),
    AskRemoval,
    Remove,
    Wait(u64),
}

fn user_action() -> impl Strategy<Value = UserAction> {
    prop_oneof![
        3 => Just(UserAction::Edit),
        8 => select(Step::BY_HAND.to_vec()).prop_map(UserAction::Take),
        1 => Just(UserAction::AskRemoval),
        1 => Just(UserAction::Remove),
        4 => prop_oneof![1u64..30, 30u64..400 * 24].prop_map(UserAction::Wait),
    ]
}

fn header(world: &World, id: RecordId) -> RecordHeader {
    world.record(Dataset::Tecs, id).expect("reads").expect("there").header
}

fn stage(world: &World, id: RecordId) -> Stage {
    header(world, id).life.primary.expect("a lookout").stage
}

/// Performs the action, then sweeps the deadlines that are due.
fn perform(world: &mut World, id: RecordId, who: &str, user_action: UserAction) {
    let envelope = match user_action {
        UserAction::Wait(hours) => {
            world.time.0 += hours * HOUR_MS;
            None
        }
        UserAction::Edit => {
            let version = header(world, id).version;
            let content = format!("content {version}");
            let is_protected = stage(world, id) == Stage::Approved || !world.all(PENDING_EDITS).is_empty();
            Some(match is_protected {
                true => world.propose_edit(id, Some(&content), &content),
                false => world.update(id, version, &content),
            })
        }
        UserAction::Take(Step::TakeOff) => Some(world.emergency(id)),
        UserAction::Take(step) => Some(world.advance(id, step)),
        UserAction::AskRemoval => Some(world.ask_removal(id)),
        UserAction::Remove => Some(world.remove(id, None)),
    };
    if let Some(envelope) = envelope {
        world.apply(&asked_by(who, envelope));
    }
    run_sweep(world);
}

fn run_sweep(world: &mut World) {
    let sweep = world.sweep();
    assert_eq!(world.apply(&sweep), Outcome::Done(()));
}

fn drafted(world: &mut World) -> RecordId {
    let mut envelope = world.create(1, "one");
    let Command::CreateRecord(command) = envelope.command else { unreachable!() };
    let id = command.draft.id;
    envelope.command = Command::DraftLookout(command);
    assert!(matches!(world.apply(&envelope), Outcome::Changed(_)));
    id
}

proptest! {
    /// Covers every combination of creator, editor and approver (R22, T20).
    #[test]
    fn t20_no_path_breaks_the_table_outlives_a_deadline_or_allows_self_approval(
        user_actions in vec((user_action(), select(USERS.to_vec())), 0..40), draft in any::<bool>(),
    ) {
        let mut world = World::default();
        let id = if draft { drafted(&mut world) } else { world.created("one") };
        for (user_action, who) in user_actions {
            perform(&mut world, id, who, user_action);
            let overdue = header(&world, id).life.presence(world.time).overdue;
            prop_assert!(!overdue, "{who} {user_action:?}");
        }
        let versions = world.history(id);
        prop_assert_eq!(&versions, &(1..=versions.len() as u64).collect::<Vec<_>>(), "no version is lost");
        let version = |number| world.version(Dataset::Tecs, id, number).expect("reads").expect("there").header;
        for newer in versions.into_iter().skip(1) {
            let (before, after) = (version(newer - 1), version(newer));
            let status_of = |header: &RecordHeader| header.life.primary.clone().expect("a lookout");
            let (from, to) = (status_of(&before), status_of(&after));
            let step = STEPS.iter().find(|(stage, _, next)| (*stage, *next) == (from.stage, to.stage));
            prop_assert!(step.is_some(), "{} to {}", from.stage, to.stage);
            // When an unapproved addition expires, the earlier approval is restored. That is not a new approval.
            let fresh = to.approved != from.approved && to.approved.as_ref().is_some_and(|it| *it == after.updated);
            if let Some(approved) = to.approved.filter(|_| fresh) {
                let authors = [&before.created.by, &before.life.written.by];
                prop_assert!(!authors.contains(&&approved.by), "{approved:?}");
            }
        }
    }

    #[test]
    fn t20_one_user_alone_cannot_keep_a_lookout_on_primary(user_actions in vec(user_action(), 0..40)) {
        let mut world = World::default();
        let id = world.created("one");
        let begun = world.time;
        for user_action in user_actions {
            perform(&mut world, id, "officer", user_action);
            let on_primary = header(&world, id).life.presence(world.time).on_primary;
            prop_assert!(!on_primary || world.time.since(begun) <= PROVISIONAL_MS, "{user_action:?}");
        }
    }
}

#[test]
fn transitions_are_unique_and_only_its_list_restores_a_removed_lookout() {
    for (at, (from, step, _)) in STEPS.iter().enumerate() {
        assert!(!STEPS[..at].iter().any(|(stage, by, _)| (stage, by) == (from, step)), "{from} {step} is listed twice");
    }
    for step in Step::ALL.iter().filter(|step| **step != Step::List) {
        assert_eq!(Stage::Removed.after(*step), None, "{step}");
    }
    let by_time_alone = Stage::ALL.iter().filter(|stage| stage.after(Step::Expire).is_some());
    assert!(by_time_alone.eq(Stage::ALL.iter().filter(|stage| stage.is_on_primary())));
}

#[test]
fn r22_a_lookout_is_on_primary_at_once_and_stays_if_another_supervisor_approves() {
    let mut world = World::default();
    let (id, other) = (world.created("one"), world.created("two"));
    assert_eq!(stage(&world, id), Stage::Provisional);
    let self_approval = world.advance(id, Step::Approve);
    assert_eq!(code(&world.apply(&self_approval)), Some(RefusalCode::SeparationOfDuties));
    perform(&mut world, id, "supervisor", UserAction::Take(Step::Approve));
    perform(&mut world, id, "officer", UserAction::Wait(25));
    assert_eq!((stage(&world, id), stage(&world, other)), (Stage::Approved, Stage::Expired));
    let expired = |event: &EventDraft| event.header.changes.iter().any(|it| it.change == ChangeKind::Expired.number());
    assert_eq!(world.outbox().iter().filter(|event| expired(event)).count(), 1, "the expiry is audited");

    // New content needs a new approval, from someone other than its author.
    perform(&mut world, id, "supervisor", UserAction::Edit);
    assert_eq!(stage(&world, id), Stage::Provisional);
    for (who, refused) in [("officer", true), ("supervisor", true), ("chief", false)] {
        let approve = asked_by(who, world.advance(id, Step::Approve));
        assert_eq!(code(&world.apply(&approve)).is_some(), refused, "{who}");
    }
    let twice = asked_by("chief", world.advance(id, Step::Approve));
    assert_eq!(code(&world.apply(&twice)), Some(RefusalCode::WrongState));
    let by_hand = asked_by("chief", world.advance(id, Step::Expire));
    assert_eq!(code(&world.apply(&by_hand)), Some(RefusalCode::Invalid));
}

#[test]
fn a_draft_is_not_on_primary_until_it_is_submitted() {
    let mut world = World::default();
    let id = drafted(&mut world);
    perform(&mut world, id, "officer", UserAction::Wait(1_000));
    assert!(!header(&world, id).life.presence(world.time).on_primary);
    perform(&mut world, id, "officer", UserAction::Take(Step::Submit));
    assert_eq!(stage(&world, id), Stage::Provisional);
}

#[test]
fn f50_the_creator_is_notified_once_before_expiry_and_once_after() {
    let mut world = World::default();
    let id = world.created("one");
    perform(&mut world, id, "supervisor", UserAction::Take(Step::Approve));
    let approved = header(&world, id).life.primary.expect("a lookout").approved.expect("by the supervisor").at;
    let notices_of = |world: &World| {
        let mailbox = world.mailbox(&caller().user).expect("reads");
        mailbox.notices.iter().map(|notice| notice.kind).collect::<Vec<_>>()
    };
    assert_eq!(notices_of(&world), [NoticeKind::Changed]);
    let ends = approved.after(APPROVED_MS);
    world.time = ends.before(EXPIRY_NOTICE_MS).before(2);
    run_sweep(&mut world);
    assert_eq!(notices_of(&world).len(), 1, "no warning before the notice period begins");
    world.time = ends.before(EXPIRY_NOTICE_MS);
    let sweep = world.sweep();
    for _ in 0..2 {
        world.apply(&sweep);
        run_sweep(&mut world);
    }
    // A step that does not change the expiry date causes no second warning.
    perform(&mut world, id, "officer", UserAction::Take(Step::Satisfy));
    assert_eq!(notices_of(&world), [NoticeKind::Changed, NoticeKind::ExpiresSoon]);
    assert_eq!(stage(&world, id), Stage::Approved);
    world.time = ends;
    run_sweep(&mut world);
    assert_eq!(notices_of(&world), [NoticeKind::Changed, NoticeKind::ExpiresSoon, NoticeKind::Expired]);
    assert_eq!(stage(&world, id), Stage::Expired);
    perform(&mut world, id, "supervisor", UserAction::Take(Step::Recertify));
    assert_eq!((stage(&world, id), world.all(DEADLINES).len()), (Stage::Approved, 2));
}

#[test]
fn an_entry_of_a_source_list_is_approved_by_its_list_and_has_no_deadline() {
    let mut world = World::default();
    for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "1")]), world.import_batch(1, &[("a", "2")])]
    {
        world.apply(&envelope);
    }
    let life = header(&world, source_id("a")).life;
    assert_eq!((life.came, stage(&world, source_id("a"))), (Came::Interface, Stage::Approved));
    assert!(world.all(DEADLINES).is_empty());
    assert_eq!(life.presence(UnixMillis(u64::MAX)), Presence { on_primary: true, overdue: false });
    // A lookout that a user took off primary stays off, even if its list updates it.
    perform(&mut world, source_id("a"), "officer", UserAction::Take(Step::TakeOff));
    let batch = world.import_batch(1, &[("a", "3")]);
    world.apply(&batch);
    assert_eq!(stage(&world, source_id("a")), Stage::Off);
}

#[test]
fn a_relisted_lookout_is_active_again() {
    let mut world = World::default();
    let id = source_id("a");
    for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "1")])] {
        world.apply(&envelope);
    }
    perform(&mut world, id, "officer", UserAction::Take(Step::Satisfy));
    assert!(header(&world, id).life.proposes_removal());
    for envelope in [world.import_begin(2), world.import_sweep(2, None)] {
        world.apply(&envelope);
    }
    assert_eq!(stage(&world, id), Stage::Removed);
    let batch = world.import_batch(2, &[("a", "1")]);
    world.apply(&batch);
    assert_eq!((stage(&world, id), header(&world, id).life.proposes_removal()), (Stage::Approved, false));
}

#[test]
fn t20_an_edit_of_a_list_entry_needs_approval_until_it_is_imported_again() {
    let mut world = World::default();
    let id = source_id("a");
    for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "1")])] {
        world.apply(&envelope);
    }
    let add = |world: &mut World, content| {
        let edit = world.propose_edit(id, Some(content), content);
        assert!(matches!(world.apply(&edit), Outcome::Changed(_)));
        assert_eq!((header(world, id).life.came, stage(world, id)), (Came::Online, Stage::Provisional));
    };
    add(&mut world, "another");
    perform(&mut world, id, "officer", UserAction::Wait(25));
    assert!(header(&world, id).is_as_listed(draft(id, "1").content), "the addition has lapsed");
    add(&mut world, "another");
    add(&mut world, "1");
    let batch = world.import_batch(1, &[("a", "1")]);
    world.apply(&batch);
    assert_eq!((header(&world, id).life.came, stage(&world, id)), (Came::Interface, Stage::Approved));
    assert!(world.all(DEADLINES).is_empty());
}

#[test]
fn an_unswept_deadline_is_overdue_at_query_time() {
    let mut world = World::default();
    let id = world.created("one");
    let (life, begun) = (header(&world, id).life, world.time);
    let at = |ms| life.presence(begun.after(ms));
    assert_eq!(at(PROVISIONAL_MS - 1), Presence { on_primary: true, overdue: false });
    assert_eq!(at(PROVISIONAL_MS), Presence { on_primary: true, overdue: true });
}
