//! Tests which changes to an approved lookout one person can make, and which need two.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::base::limits::{APPROVED_MS, PROVISIONAL_MS};
use crate::cluster::level::Level;
use crate::command::Outcome;
use crate::command::later::Later;
use crate::command::reseal::{Reseal, Resealed};
use crate::command::retention::fence;
use crate::command::testing::*;
use crate::crypto::sealed::Sealed;
use crate::records::life::NoticeKind;
use crate::records::retention::Fence;

fn approved_lookout() -> (World, RecordId) {
    let mut world = World::default();
    let id = world.created("approved");
    let approve = world.advance(id, Step::Approve);
    assert_eq!(run(&mut world, "supervisor", approve), None);
    (world, id)
}

fn run(world: &mut World, who: &str, envelope: Envelope) -> Option<RefusalCode> {
    code(&world.apply(&asked_by(who, envelope)))
}

fn record(world: &World, id: RecordId) -> StoredRecord {
    world.record(Dataset::Tecs, id).expect("reads").expect("there")
}

/// The stage and the content in force.
fn in_force(world: &World, id: RecordId) -> (Stage, String) {
    let record = record(world, id);
    (record.header.stage().expect("a lookout"), String::from_utf8(record.sealed.ciphertext).expect("text"))
}

fn edit(world: &mut World, who: &str, id: RecordId, at_once: Option<&str>, proposed: &str) {
    let envelope = world.propose_edit(id, at_once, proposed);
    assert_eq!(run(world, who, envelope), None);
}

/// A decision on the newest version, as a node prepares it.
fn decision_on(world: &mut World, id: RecordId, decision: EditDecision) -> Envelope {
    let proposed = pending(world, id).expect("reads").map(|it| it.proposal.sealed.ciphertext);
    let draft = proposed.map(|content| draft(id, &String::from_utf8(content).expect("text")));
    let expected_version = record(world, id).header.version;
    world.envelope(Command::Later(Later::DecideEdit(Box::new(DecideEdit {
        id,
        expected_version,
        decision,
        draft,
        event: event(),
    }))))
}

fn decides(world: &mut World, who: &str, id: RecordId, decision: EditDecision) -> Option<RefusalCode> {
    let envelope = decision_on(world, id, decision);
    run(world, who, envelope)
}

fn off_request(world: &mut World, id: RecordId) -> Envelope {
    let content = in_force(world, id).1;
    let mut envelope = world.propose_edit(id, None, &content);
    let Command::Later(Later::ProposeEdit(mut command)) = envelope.command else { unreachable!() };
    (command.proposal.off_primary, command.request) = (true, crate::command::advance::request_of(Step::TakeOff));
    envelope.command = Command::Later(Later::RequestOffPrimary(command));
    envelope
}

fn wait(world: &mut World, ms: u64) {
    world.time.0 += ms;
    let sweep = world.sweep();
    assert_eq!(world.apply(&sweep), Outcome::Done(()));
}

fn notices_of(world: &World, user: &str) -> Vec<(NoticeKind, Option<ChangeKind>)> {
    let mailbox = world.mailbox(&UserId::new(user).expect("a code")).expect("reads");
    mailbox.notices.iter().map(|notice| (notice.kind, notice.change)).collect()
}

proptest! {
    /// Here, content that only adds to the approved content, and so applies at once, starts with `approved`.
    #[test]
    fn whatever_one_person_does_the_approved_content_stays_on_primary(
        who in select(&["officer", "supervisor", "chief"][..]),
        actions in vec((0..12u8, select(&Step::BY_HAND[..]), select(EditDecision::ALL)), 0..30),
    ) {
        let (mut world, id) = approved_lookout();
        for (number, (action, step, decision)) in actions.into_iter().enumerate() {
            let (version, added) = (record(&world, id).header.version, format!("approved+{number}"));
            let envelope = match action {
                0 => world.update(id, version, "weak"),
                1 => world.propose_edit(id, None, "weak"),
                2 => world.propose_edit(id, Some(&added), "weak"),
                3 => world.propose_edit(id, Some(&added), &added),
                4 => off_request(&mut world, id),
                5 => world.ask_removal(id),
                6 => world.remove(id, None),
                7 | 8 => world.advance(id, step),
                9 | 10 => decision_on(&mut world, id, decision),
                _ => {
                    wait(&mut world, PROVISIONAL_MS);
                    world.envelope(Command::Tick(()))
                }
            };
            run(&mut world, who, envelope);
            let (stage, content) = in_force(&world, id);
            prop_assert!(stage.is_on_primary() && content.starts_with("approved"), "{stage} {content}");
        }
        wait(&mut world, PROVISIONAL_MS);
        prop_assert_eq!(in_force(&world, id), (Stage::Approved, "approved".into()), "unapproved additions lapse");
    }
}

#[test]
fn only_someone_who_had_no_part_in_an_edit_approves_it_and_only_as_reviewed() {
    let (mut world, id) = approved_lookout();
    edit(&mut world, "chief", id, Some("approved+"), "weak");
    let reviewed = decision_on(&mut world, id, EditDecision::Approve);
    edit(&mut world, "deputy", id, None, "weaker");
    assert_eq!(run(&mut world, "supervisor", reviewed), Some(RefusalCode::StaleVersion));
    for who in ["officer", "chief", "deputy"] {
        assert_eq!(decides(&mut world, who, id, EditDecision::Approve), Some(RefusalCode::SeparationOfDuties), "{who}");
        let plain = world.advance(id, Step::Approve);
        assert_eq!(run(&mut world, who, plain), Some(RefusalCode::SeparationOfDuties), "{who}");
    }
    assert_eq!(decides(&mut world, "chief", id, EditDecision::Withdraw), Some(RefusalCode::NotEntitled));

    let plain = world.advance(id, Step::Approve);
    assert_eq!(run(&mut world, "supervisor", plain), None);
    assert_eq!(in_force(&world, id), (Stage::Approved, "approved+".into()), "the edit is still pending");
    assert_eq!(decides(&mut world, "supervisor", id, EditDecision::Approve), None);
    assert_eq!(in_force(&world, id), (Stage::Approved, "weaker".into()));
    assert_eq!(record(&world, id).header.life.written.by.as_str(), "deputy");
    assert_eq!(notices_of(&world, "chief"), [(NoticeKind::Changed, Some(ChangeKind::Approved))]);
    assert_eq!(decides(&mut world, "supervisor", id, EditDecision::Reject), Some(RefusalCode::WrongState));
}

#[test]
fn rejection_withdrawal_and_lapse_restore_the_approved_version_with_its_term() {
    for ending in [Some(("supervisor", EditDecision::Reject)), Some(("chief", EditDecision::Withdraw)), None] {
        let (mut world, id) = approved_lookout();
        let approved = record(&world, id).header;
        edit(&mut world, "chief", id, Some("approved+"), "weak");
        assert_eq!(in_force(&world, id), (Stage::Provisional, "approved+".into()));
        match ending {
            Some((who, decision)) => assert_eq!(decides(&mut world, who, id, decision), None),
            None => wait(&mut world, PROVISIONAL_MS),
        }
        let header = record(&world, id).header;
        assert_eq!((header.life, header.tokens), (approved.life, approved.tokens));
        assert_eq!(
            world.all(PENDING_EDITS).len(),
            usize::from(ending.is_none()),
            "a lapsed edit can still be approved"
        );
        wait(&mut world, APPROVED_MS);
        wait(&mut world, 0);
        assert_eq!(in_force(&world, id).0, Stage::Expired);
    }
}

#[test]
fn a_lookout_leaves_primary_by_two_people_or_in_an_emergency_with_a_notice() {
    let (mut world, id) = approved_lookout();
    let (alone, request) = (world.advance(id, Step::TakeOff), off_request(&mut world, id));
    assert_eq!(run(&mut world, "chief", alone), Some(RefusalCode::SecondPerson));
    assert_eq!(run(&mut world, "chief", request), None);
    assert_eq!(in_force(&world, id).0, Stage::Approved);
    assert_eq!(decides(&mut world, "supervisor", id, EditDecision::Approve), None);
    assert_eq!(in_force(&world, id).0, Stage::Off);

    let (mut world, id) = (World::default(), source_id("a"));
    for envelope in [world.import_begin(1), world.import_batch(1, &[("a", "listed")])] {
        world.apply(&envelope);
    }
    edit(&mut world, "chief", id, None, "weak");
    let emergency = world.emergency(id);
    assert_eq!(run(&mut world, "supervisor", emergency), None);
    assert_eq!(notices_of(&world, "officer"), [(NoticeKind::Changed, Some(ChangeKind::OffPrimary))]);
    assert_eq!(decides(&mut world, "supervisor", id, EditDecision::Approve), None);
    assert_eq!(in_force(&world, id), (Stage::Off, "weak".into()), "approving an edit does not return it to primary");
}

#[test]
fn a_retry_is_answered_whichever_command_the_node_chooses_for_it() {
    let (mut world, id) = approved_lookout();
    let (edit, update) = (world.propose_edit(id, None, "weak"), world.update(id, 2, "weak"));
    let first = world.apply(&edit);
    assert_eq!(world.apply(&Envelope { command: update.command, ..edit }), first);
    let (emergency, step) = (world.emergency(id), world.advance(id, Step::TakeOff));
    let first = world.apply(&emergency);
    assert_eq!((code(&first), world.apply(&Envelope { command: step.command, ..emergency })), (None, first));
}

#[test]
fn an_edit_outlasts_an_unchanged_import_but_not_a_new_content_or_a_removal() {
    let (mut world, id) = (World::default(), source_id("a"));
    let import = |world: &mut World, content| {
        for envelope in [world.import_begin(1), world.import_batch(1, &[("a", content)])] {
            assert_eq!(code(&world.apply(&envelope)), None);
        }
        world.all(PENDING_EDITS).len()
    };
    import(&mut world, "listed");
    edit(&mut world, "chief", id, None, "weak");
    assert_eq!([import(&mut world, "listed"), import(&mut world, "relisted")], [1, 0]);
    edit(&mut world, "chief", id, None, "weak");
    world.removed_by_two(id);
    assert!(world.all(PENDING_EDITS).is_empty());
}

#[test]
fn an_edit_moves_with_its_slot_and_follows_key_rotation() {
    let (mut world, id) = approved_lookout();
    edit(&mut world, "chief", id, None, "weak");
    let rows = world.state().slot_rows(id.slot(), &[], (usize::MAX, usize::MAX)).expect("reads").rows;
    let mut other = World::default();
    other.write(rows.into_iter().map(Write::PutRow).collect());
    assert_eq!((other.all(PENDING_EDITS).len(), other.all(PENDING_EDITS)), (1, world.all(PENDING_EDITS)));

    let row = world.state().bodies(PENDING_EDITS.tag, 9).expect("reads").0.remove(0);
    let sealed = Sealed { key: 16, ..sealed("weak") };
    let resealed = Resealed { body: row.body, from: (row.sealed.key, row.sealed.nonce), sealed: sealed.clone() };
    world.apply(&system(Command::Reseal(Reseal { bodies: vec![resealed] })));
    assert_eq!(pending(&world, id).expect("reads").expect("an edit").proposal.sealed, sealed);

    let fenced = fence::raise(&world, &Fence { keys: [1].into(), ..Fence::default() }).expect("reads");
    world.write(fenced.writes);
    let late = world.propose_edit(id, None, "weaker");
    assert_eq!(run(&mut world, "chief", late), Some(RefusalCode::KeyReplaced));
}

#[test]
fn below_the_feature_level_one_person_can_still_edit_an_approved_lookout() {
    let (mut world, id) = approved_lookout();
    world.write(vec![Write::PutLevel(Level::SHARDS)]);
    let update = world.update(id, 2, "edited");
    assert_eq!(run(&mut world, "officer", update), None);
    wait(&mut world, PROVISIONAL_MS);
    assert_eq!(in_force(&world, id), (Stage::Expired, "edited".into()));
}
