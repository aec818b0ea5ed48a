//! Tests of disclosure cases and manual entries (R28), and of who may act on them.

use crate::access::function::Function::*;
use crate::access::principal::Category::{ControlOfficer, General};
use crate::audit::disclosure::DisclosureCase as Case;
use crate::audit::disclosure::{Accounting, Basis, CaseStage, Condition};
use crate::audit::event::Verdict;
use crate::base::codec;
use crate::base::ids::{RecordId, Token};
use crate::base::limits::DISCLOSURE_CASE_VALID_MS;
use crate::base::time::UnixMillis;
use crate::command::disclosure::decide_case::DecideDisclosure;
use crate::command::disclosure::record::RecordDisclosure;
use crate::command::disclosure::request_case::RequestDisclosure;
use crate::command::disclosure::scope::SetAccounting;
use crate::command::disclosure::use_case::UseDisclosure;
use crate::command::people::testing::{an_account, done, rule, user};
use crate::command::testing::{World, event, sealed};
use crate::command::{Command, Outcome};
use crate::storage::tables::{ACCOUNTING, AGREEMENTS, DISCLOSURE_CASES, PROFILES};

const RECORD: RecordId = RecordId([7; 16]);

/// The standard test users, plus `clerk` and `other`, who request and use cases, and `keeper`, who decides them, all of
/// CBP. `agent` of the FBI holds all of these functions.
fn world() -> World {
    let mut world = World::with_people();
    let now = world.time;
    let requester_functions = [DisclosureCase, Export];
    for account in [
        an_account("clerk", "CBP", General, &requester_functions, now),
        an_account("other", "CBP", General, &requester_functions, now),
        an_account("keeper", "CBP", General, &[DisclosureApprove, DisclosureCase, Export], now),
        an_account("seller", "CBP", ControlOfficer, &[DisclosureCase], now),
    ] {
        world.set(PROFILES, account.user.clone(), account);
    }
    for key in world.all(AGREEMENTS).into_keys() {
        world.edit_row(AGREEMENTS, key, |it| it.terms.functions.extend([DisclosureCase, DisclosureApprove, Export]));
    }
    let held = [DisclosureCase, DisclosureApprove, Export];
    let agent = an_account("agent", "FBI", General, &held, now);
    world.set(PROFILES, agent.user.clone(), agent);
    world
}

fn request() -> Command {
    let (content, text) = (Token([1; 16]), sealed("text"));
    Command::RequestDisclosure(RequestDisclosure { record: RECORD, content, text, event: event() })
}

fn requested_case(world: &mut World, who: &str) -> RecordId {
    let envelope = world.asked(who, request());
    done(world.apply(&envelope));
    Case::id_of(envelope.request)
}

fn approve(case: RecordId) -> Command {
    let basis = Some(Basis::new(Condition::RoutineUse, "G"));
    Command::DecideDisclosure(DecideDisclosure { case, basis, event: event() })
}

fn use_it(case: RecordId) -> Command {
    Command::UseDisclosure(UseDisclosure { case, record_version: 3, event: event() })
}

fn case(world: &World, id: RecordId) -> Case {
    world.all(DISCLOSURE_CASES).get(&id).cloned().expect("a case")
}

#[test]
fn r28_a_case_discloses_nothing_without_approval_and_an_approved_one_is_usable_once() {
    let mut world = world();
    let id = requested_case(&mut world, "clerk");
    assert_eq!(rule(&world.ask("clerk", use_it(id))), "not-entitled R28 CASE");
    assert_eq!(rule(&world.ask("clerk", approve(id))), "not-entitled R11 FUNC");
    done(world.ask("keeper", approve(id)));
    assert!(matches!(world.ask("keeper", approve(id)), Outcome::Refused(_)), "a case is decided only once");
    assert_eq!(rule(&world.ask("other", use_it(id))), "not-entitled R28 CASE", "only the requester may use it");
    let first = world.asked("clerk", use_it(id));
    done(world.apply(&first));
    let events_before = world.outbox().len();
    assert_eq!(rule(&world.ask("clerk", use_it(id))), "not-entitled R28 CASE");
    let used = case(&world, id);
    assert_eq!((used.stage(), used.used.map(|used| used.record_version)), (CaseStage::Used, Some(3)));
    // A retry gets the same answer, and nothing is disclosed twice.
    let mut again = first;
    if let Command::UseDisclosure(command) = &mut again.command {
        command.record_version = 4;
    }
    done(world.apply(&again));
    assert_eq!((world.outbox().len(), case(&world, id).version), (events_before + 1, 3), "the retry adds no event");
    let disclosed = world.outbox().into_iter().filter(|event| event.header.verdict == Verdict::Changed.number());
    assert_eq!(disclosed.count(), 3, "one event each for the request, the approval and the use");
}

#[test]
fn r28_the_requester_never_decides_and_a_refused_or_expired_case_is_unusable() {
    let mut world = world();
    let own = requested_case(&mut world, "keeper");
    assert_eq!(rule(&world.ask("keeper", approve(own))), "separation-of-duties R28 CASE");
    let refused = requested_case(&mut world, "clerk");
    done(
        world.ask("keeper", Command::DecideDisclosure(DecideDisclosure { case: refused, basis: None, event: event() })),
    );
    assert_eq!(case(&world, refused).stage(), CaseStage::Refused);
    assert_eq!(rule(&world.ask("clerk", use_it(refused))), "not-entitled R28 CASE");
    let old = requested_case(&mut world, "clerk");
    done(world.ask("keeper", approve(old)));
    let approved = case(&world, old).decided.expect("decided").by.at;
    let open = |after| case(&world, old).is_open(UnixMillis(approved.0 + after));
    assert_eq!((open(DISCLOSURE_CASE_VALID_MS - 1), open(DISCLOSURE_CASE_VALID_MS)), (true, false));
    let no_letter = Some(Basis::new(Condition::RoutineUse, ""));
    let another = requested_case(&mut world, "clerk");
    let outcome = world
        .ask("keeper", Command::DecideDisclosure(DecideDisclosure { case: another, basis: no_letter, event: event() }));
    assert!(matches!(outcome, Outcome::Refused(_)), "a routine use must be named by its letter");
}

#[test]
fn r28_disclosures_are_decided_within_the_department_and_not_by_control_officers() {
    let mut world = world();
    assert_eq!(rule(&world.ask("agent", request())), "not-entitled R28 CASE");
    let id = requested_case(&mut world, "clerk");
    assert_eq!(rule(&world.ask("agent", approve(id))), "not-entitled R28 CASE");
    assert_eq!(rule(&world.ask("seller", request())), "not-entitled R09 DUTY");
    let by_hand = || Command::RecordDisclosure(RecordDisclosure { content: Token([2; 16]), event: event() });
    assert_eq!(rule(&world.ask("agent", by_hand())), "not-entitled R28 CASE");
    let before = world.outbox().len();
    let envelope = world.asked("clerk", by_hand());
    let first = world.apply(&envelope);
    assert_eq!(world.apply(&envelope), first, "a retry gets the first outcome");
    assert_eq!(world.outbox().len(), before + 1, "the disclosure is entered only once");
}

#[test]
fn the_scope_of_the_accounting_is_set_by_a_case_approver() {
    let mut world = world();
    let set = |everybody, expected_version| {
        Command::SetAccounting(SetAccounting { everybody, expected_version, event: event() })
    };
    assert_eq!(rule(&world.ask("clerk", set(true, 0))), "not-entitled R11 FUNC");
    done(world.ask("keeper", set(true, 0)));
    assert!(matches!(world.ask("keeper", set(false, 0)), Outcome::Refused(_)), "the expected version is stale");
    done(world.ask("keeper", set(false, 1)));
    let accounting = world.only(ACCOUNTING).expect("set");
    assert_eq!((accounting.everybody, accounting.version, accounting.set.by.clone()), (false, 2, user("keeper")));
    let stored = codec::encode(&accounting).expect("encodes");
    assert_eq!(codec::decode::<Accounting>(&stored), Ok(accounting));
}

/// The bytes of a case as written by the first version that had cases.
#[test]
fn the_first_stored_layout_of_a_case_still_decodes() {
    let mut world = world();
    let id = requested_case(&mut world, "clerk");
    done(world.ask("keeper", approve(id)));
    let mut case = case(&world, id);
    case.id = RecordId([1; 16]);
    case.requested.at = UnixMillis(1);
    if let Some(decided) = &mut case.decided {
        decided.by.at = UnixMillis(2);
    }
    let payload = crate::base::ids::to_hex(&codec::bytes_of(&case).expect("encodes"));
    assert_eq!(payload, CASE);
    assert_eq!(codec::decode::<Case>(&codec::encode(&case).expect("encodes")), Ok(case));
}

const CASE: &str = concat!(
    "010101010101010101010101010101010707070707070707070707070707070705636c65726b0101066b65657065720203",
    "43425001030147000101000000000000000000000000047465787402",
);
