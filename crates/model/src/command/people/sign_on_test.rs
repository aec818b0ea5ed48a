//! Tests of password log-on in the directory: single-use codes, failure counts, lockout and unlocking.

use proptest::prelude::*;

use crate::access::people::founding::proof;
use crate::access::people::profile::{Cause, INACTIVE_MS};
use crate::access::people::{Ceremony, Credential, LogOnFault, Proven};
use crate::access::principal::Category;
use crate::access::reset::{ResetKind, SHOWN_MS};
use crate::access::session::{FACTOR_FRESH_MS, IDLE_MAX_MS, LogOnPath, banner_digest};
use crate::audit::event::EventKind;
use crate::base::error::RefusalCode;
use crate::base::ids::{PortId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::people::session::BeginSession;
use crate::command::people::sign_on::{BeginPasswordSession, FailLogOn, LockSession, ProveSession, SetBy, SetPassword};
use crate::command::people::testing::*;
use crate::command::people::user::UserChange;
use crate::command::testing::*;
use crate::command::{Command, Outcome};
use crate::crypto::totp::{STEP_MS, step_of};
use crate::storage::tables::{CREDENTIALS, LEVEL, RESETS, SESSIONS};

fn begin(number: u8, station: &str, proven: Proven) -> Command {
    let session = BeginSession {
        handle: [number; 32],
        station: PortId::new(station).expect("code"),
        path: LogOnPath::Password,
        certificate: Some([9; 32]),
        banner: banner_digest(),
        event: event(),
    };
    Command::BeginPasswordSession(BeginPasswordSession { session, proven })
}

fn by_certificate(number: u8) -> Command {
    Command::BeginSession(BeginSession {
        handle: [number; 32],
        station: PortId::new("2404").expect("code"),
        path: LogOnPath::Certificate,
        certificate: Some([8; 32]),
        banner: banner_digest(),
        event: event(),
    })
}

fn set(by: SetBy, codes: bool) -> Command {
    let codes = codes.then(|| sealed("codes"));
    let content = Token([7; 16]);
    Command::SetPassword(SetPassword { by, password: sealed("hash"), codes, content, event: event() })
}

fn failure(fault: LogOnFault) -> Command {
    Command::FailLogOn(FailLogOn { fault, event: event() })
}

fn lock(number: u8) -> Command {
    Command::LockSession(LockSession { handle: [number; 32], event: event() })
}

fn prove(number: u8, certificate: u8, proven: Option<Proven>) -> Command {
    let certificate = Some([certificate; 32]);
    Command::ProveSession(ProveSession { handle: [number; 32], certificate, proven, event: event() })
}

/// Sets up `officer`, who works at 2404 and has enrolled.
fn enrolled() -> World {
    let mut world = World::with_people();
    world.edit("officer", |it| it.stations = [PortId::new("2404").expect("code")].into());
    done(world.change("sco", "officer", UserChange::Enrol(Ceremony::of(b"secret").digest)));
    done(world.ask("officer", set(SetBy::Enrolment(proof(b"secret")), true)));
    world
}

/// A node's proof for a code that is `steps` steps from now.
fn now(world: &World, steps: i64) -> Proven {
    let step = step_of(world.time).checked_add_signed(steps).expect("a step");
    Proven { version: credential(world).version, step }
}

fn credential(world: &World) -> Credential {
    world.all(CREDENTIALS)[&user("officer")].clone()
}

#[track_caller]
fn code(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Refused(refusal) => refusal.code.code(),
        other => panic!("not refused: {other:?}"),
    }
}

fn event_count(world: &World, kind: EventKind) -> usize {
    world.outbox().iter().filter(|event| event.header.kind() == Some(kind)).count()
}

#[test]
fn an_enrolment_secret_sets_factors_once_and_is_issued_by_the_control_officer() {
    let mut world = World::with_people();
    let digest = Ceremony::of(b"secret").digest;
    assert_eq!(rule(&world.change("boss", "officer", UserChange::Enrol(digest))), "not-entitled R11 FUNC");
    assert_eq!(code(world.change("sco", "sco", UserChange::Enrol(digest))), "second-person");
    let by = || SetBy::Enrolment(proof(b"secret"));
    assert_eq!(code(world.ask("officer", set(by(), true))), "log-on-refused", "no secret was issued yet");
    done(world.change("sco", "officer", UserChange::Enrol(digest)));
    assert_eq!(code(world.ask("officer", set(SetBy::Enrolment(proof(b"guess")), true))), "log-on-refused");
    assert_eq!(code(world.ask("boss", set(by(), true))), "log-on-refused", "another user's secret");
    assert_eq!(code(world.ask("officer", set(by(), false))), "invalid", "without codes");
    done(world.change("sco", "officer", UserChange::Enrol(digest)));
    done(world.ask("officer", set(by(), true)));
    assert_eq!(code(world.ask("officer", set(by(), true))), "log-on-refused", "the secret works only once");
    assert!(event_count(&world, EventKind::PasswordLock) == 0, "enrolment failures cause no lockout");
}

#[test]
fn a_reset_and_its_use_name_the_issuer_and_outlast_whatever_its_user_does() {
    let mut world = enrolled();
    let of_officer = |world: &World| world.all(RESETS).remove(&user("officer")).expect("recorded");
    let resets = of_officer(&world);
    let notices = Vec::from_iter(resets.notices(world.time, true).into_iter().map(|it| (it.kind, it.by.clone())));
    assert_eq!(notices, [ResetKind::PasswordSet, ResetKind::PasswordReset].map(|kind| (kind, Some(user("sco")))));
    assert_eq!(resets.last_enrolment, Some(by("sco", world.time.before(1))));

    let (first, second) = (now(&world, 0), now(&world, 1));
    done(world.ask("officer", begin(1, "2404", first)));
    done(world.ask("officer", set(SetBy::Factors(second), false)));
    assert_eq!(of_officer(&world), resets);
    assert!(resets.notices(world.time.after(SHOWN_MS), true).is_empty());
}

#[test]
fn no_reset_is_recorded_below_feature_level_15() {
    let mut world = World::with_people();
    world.set(LEVEL, (), Level::NATIONAL);
    done(world.change("sco", "officer", UserChange::Enrol(Ceremony::of(b"secret").digest)));
    done(world.ask("officer", set(SetBy::Enrolment(proof(b"secret")), true)));
    assert!(world.all(RESETS).is_empty());
}

#[test]
fn t11_a_code_begins_one_session_and_a_password_change_ends_earlier_ones() {
    let mut world = enrolled();
    let proven = now(&world, 0);
    done(world.ask("officer", begin(1, "2404", proven)));
    let session = world.all(SESSIONS)[&[1; 32]].clone();
    assert_eq!((session.path, session.factor, session.begun), (LogOnPath::Password, world.time, world.time));
    assert_eq!(code(world.ask("officer", begin(2, "2404", proven))), "log-on-refused", "the code is already used");
    assert_eq!(credential(&world).failures.len(), 1, "a reused code counts as a failure");
    let earlier = now(&world, -1);
    assert_eq!(code(world.ask("officer", begin(3, "2404", earlier))), "log-on-refused", "an older code");
    done(world.ask("officer", by_certificate(4)));
    world.time.0 += STEP_MS;
    let change = set(SetBy::Factors(now(&world, 0)), false);
    done(world.ask("officer", change));
    assert_eq!(world.all(SESSIONS).keys().map(|handle| handle[0]).collect::<Vec<_>>(), [4]);
    world.time.0 += STEP_MS;
    let stale = Proven { version: 1, step: step_of(world.time) };
    assert_eq!(
        code(world.ask("officer", begin(5, "2404", stale))),
        "log-on-refused",
        "the proof is for the old password"
    );
    let fresh = now(&world, 0);
    done(world.ask("officer", begin(6, "2404", fresh)));
}

#[test]
fn a_refused_session_consumes_the_code_and_an_authenticated_user_gets_the_reason() {
    let mut world = enrolled();
    let proven = now(&world, 0);
    assert_eq!(rule(&world.ask("officer", begin(1, "9999", proven))), "not-entitled R14 STATION");
    assert_eq!(code(world.ask("officer", begin(2, "2404", proven))), "log-on-refused");
    world.change("sco", "officer", UserChange::Suspend(Cause::ControlOfficer));
    world.time.0 += STEP_MS;
    let proven = now(&world, 0);
    assert_eq!(rule(&world.ask("officer", begin(3, "2404", proven))), "not-entitled R23 SUSPEND");
}

#[test]
fn t12_failures_lock_only_password_log_on_and_the_control_officer_unlocks_it() {
    let mut world = enrolled();
    for tried in 1..=5 {
        assert_eq!(code(world.ask("officer", failure(LogOnFault::Password))), "log-on-refused");
        assert_eq!(credential(&world).locked.is_some(), tried == 5, "{tried}");
    }
    assert_eq!((event_count(&world, EventKind::PasswordLock), credential(&world).failures.len()), (1, 5));
    for _ in 0..100 {
        world.ask("officer", failure(LogOnFault::Code));
    }
    assert_eq!(credential(&world).failures.len(), 5, "a locked account counts no more failures");
    let good = now(&world, 0);
    assert_eq!(code(world.ask("officer", begin(1, "2404", good))), "log-on-refused", "locked");
    done(world.ask("officer", by_certificate(2)));
    assert!(matches!(world.account("officer").state, crate::access::people::AccountState::Active(_)));
    assert_eq!(rule(&world.change("boss", "officer", UserChange::Unlock(()))), "not-entitled R11 FUNC");
    done(world.change("sco", "officer", UserChange::Unlock(())));
    done(world.ask("officer", begin(3, "2404", good)));
}

#[test]
fn t12_privileged_accounts_lock_after_three_failures_and_only_guesses_count() {
    let mut world = enrolled();
    world.edit("officer", |it| it.category = Category::Maintenance);
    for fault in [LogOnFault::Unknown, LogOnFault::Stale, LogOnFault::Locked, LogOnFault::Enrolment] {
        world.ask("officer", failure(fault));
    }
    assert!(credential(&world).failures.is_empty());
    for fault in [LogOnFault::Password, LogOnFault::Code, LogOnFault::Password] {
        assert!(credential(&world).locked.is_none());
        world.ask("officer", failure(fault));
    }
    assert!(credential(&world).locked.is_some());
    // An account without a password, or an unknown one, leaves only an event.
    let before = world.all(CREDENTIALS);
    for nobody in ["boss", "nobody"] {
        assert_eq!(code(world.ask(nobody, failure(LogOnFault::Unknown))), "log-on-refused");
    }
    assert_eq!(world.all(CREDENTIALS), before);
    let refused = |fault: LogOnFault| {
        world.outbox().iter().filter(|event| event.header.code.as_deref() == Some(fault.code())).count()
    };
    assert_eq!((refused(LogOnFault::Password), refused(LogOnFault::Unknown)), (2, 3), "each failure is an event");
}

#[test]
fn an_account_unused_for_35_days_cannot_log_on_until_it_is_unlocked() {
    let mut world = enrolled();
    done(world.ask("officer", by_certificate(1)));
    assert_eq!(world.account("officer").last_activity, world.time, "a log-on is an activity");
    world.time.0 += INACTIVE_MS - 2;
    done(world.ask("officer", by_certificate(2)));
    world.time.0 += INACTIVE_MS;
    let proven = now(&world, 0);
    assert_eq!(code(world.ask("officer", by_certificate(3))), RefusalCode::Inactive.code());
    assert_eq!(code(world.ask("officer", begin(4, "2404", proven))), RefusalCode::Inactive.code());
    for who in ["sco", "officer"] {
        let day_before = UnixMillis(world.time.0 - DAY_MS);
        world.edit(who, |it| it.standing.course_passed = Some(day_before));
    }
    done(world.change("sco", "officer", UserChange::Unlock(())));
    done(world.ask("officer", by_certificate(5)));
    // Someone must remain who can re-enable the others.
    world.edit("root", |it| it.stations = [PortId::new("2404").expect("code")].into());
    done(world.ask("root", by_certificate(6)));
}

#[test]
fn a_locked_session_is_opened_by_the_factor_that_began_it_on_its_own_certificate() {
    let mut world = enrolled();
    done(world.ask("officer", by_certificate(1)));
    let factor = now(&world, 0);
    done(world.ask("officer", begin(2, "2404", factor)));
    assert_eq!(code(world.ask("boss", lock(1))), "unknown-object", "another user's session");
    done(world.ask("officer", lock(1)));
    done(world.ask("officer", lock(2)));
    assert!(world.all(SESSIONS).values().all(|session| session.locked));
    world.time.0 += FACTOR_FRESH_MS;
    let fresh = now(&world, 0);
    for (command, why) in [
        (prove(1, 7, None), "another certificate"),
        (prove(1, 8, Some(fresh)), "another factor"),
        (prove(2, 9, None), "no factor"),
    ] {
        assert_eq!(code(world.ask("officer", command)), "wrong-state", "{why}");
    }
    assert_eq!(code(world.ask("officer", prove(2, 9, Some(factor)))), "log-on-refused", "a used code");
    world.time.0 += STEP_MS;
    let fresh = now(&world, 0);
    done(world.ask("officer", prove(2, 9, Some(fresh))));
    done(world.ask("officer", prove(1, 8, None)));
    for session in world.all(SESSIONS).values() {
        assert!(!session.locked && session.is_fresh(world.time));
    }
    world.time.0 += IDLE_MAX_MS;
    assert_eq!(code(world.ask("officer", prove(1, 8, None))), "unknown-object", "an ended session stays ended");
}

proptest! {
    /// Two log-ons with any codes, interleaved with failures in every order: no code starts two sessions, and none
    /// starts one during a lockout.
    #[test]
    fn t11_t12_no_order_of_log_ons_takes_a_code_twice_or_passes_a_lock(
        attempts in proptest::collection::vec(proptest::option::of((-1i64..=1, 0u64..STEP_MS)), 1..24),
    ) {
        let mut world = enrolled();
        let mut used_steps = Vec::new();
        for (number, attempt) in attempts.into_iter().enumerate() {
            let locked = credential(&world).locked.is_some();
            match attempt {
                None => drop(world.ask("officer", failure(LogOnFault::Password))),
                Some((steps, wait)) => {
                    world.time.0 += wait;
                    let proven = now(&world, steps);
                    if matches!(world.ask("officer", begin(number as u8 + 1, "2404", proven)), Outcome::Changed(_)) {
                        prop_assert!(!locked);
                        prop_assert!(!used_steps.contains(&proven.step));
                        used_steps.push(proven.step);
                    }
                }
            }
        }
    }
}
