//! Tests of passkeys in the directory: single-use challenges, lockout, removal, and who is required to use a passkey.

use crate::access::passkey::{Assertion, CHALLENGE_MS, PASSKEYS_MAX, Passkey, PasskeyFault, Passkeys, SPENT_MAX};
use crate::access::people::credential::Enrolment;
use crate::access::people::founding::proof;
use crate::access::people::{Ceremony, Credential, Proven};
use crate::access::proposal::{Bundle, FUNCTIONS};
use crate::access::reset::ResetKind;
use crate::access::session::{FACTOR_FRESH_MS, LogOnPath, banner_digest};
use crate::audit::event::EventKind;
use crate::base::error::RefusalCode::{self, Invalid, LogOnRefused, NotEntitled, UnknownObject, WrongState};
use crate::base::ids::{GroupId, RequestId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::people::passkey::{
    AddPasskey, BeginPasskeySession, FailPasskey, ProvePasskey, RemovePasskey, UsePasskey,
};
use crate::command::people::session::BeginSession;
use crate::command::people::sign_on::{LockSession, ProveSession, SetBy, SetPassword};
use crate::command::people::testing::user;
use crate::command::people::user::UserChange;
use crate::command::proposal::{ApproveProposal, Propose, Signing};
use crate::command::signed::Act;
use crate::command::team::testing::Office;
use crate::command::testing::{caller, event, sealed};
use crate::crypto::totp::step_of;
use crate::storage::Value;
use crate::storage::station::apart_from_sign_ins;
use crate::storage::tables::{CREDENTIALS, PASSKEY_POLICY, PASSKEYS, PROPOSALS, SESSIONS, dropped_by_restore};
use crate::storage::view::View;

const PORTAL: Option<[u8; 32]> = Some([9; 32]);

type Refused = Option<RefusalCode>;

/// The administrators `ann` and `bob` and the officer `lee` have passwords.
fn with_passwords() -> Office {
    let mut office = Office::new(false);
    for name in ["ann", "bob", "lee"] {
        let mut credential = Credential::none(user(name));
        credential.set(sealed("hash"), Some(sealed("codes")), office.world.time).expect("sets");
        office.world.set(CREDENTIALS, user(name), credential);
    }
    office
}

/// `lee` has session 1 and passkey 1.
fn with_a_passkey() -> Office {
    let mut office = with_passwords();
    sign_in(&mut office, "lee", 1, LogOnPath::Password);
    assert_eq!(add(&mut office, "lee", 1, key(1)), None);
    office
}

fn key(number: u8) -> Passkey {
    let (host, name) = ("portal.example".to_string(), "Laptop".to_string());
    Passkey {
        credential_id: vec![number; 16],
        public_key: vec![number; 42],
        host,
        name,
        added: UnixMillis(0),
        counter: 0,
    }
}

fn session(number: u8, path: LogOnPath) -> BeginSession {
    let (handle, station, banner) = ([number; 32], caller().port, banner_digest());
    BeginSession { handle, station, path, certificate: PORTAL, banner, event: event() }
}

fn sign_in(office: &mut Office, who: &str, number: u8, path: LogOnPath) {
    assert_eq!(office.send(who, Command::BeginSession(session(number, path))), None);
}

/// A challenge made from the current time. Every command advances the time, so the next challenge differs.
fn challenge(office: &Office) -> RequestId {
    RequestId::new(office.world.time, [7; 16])
}

fn by_key(office: &Office, number: u8, counter: u32) -> Assertion {
    Assertion { passkey: key(number).id(), challenge: challenge(office), counter }
}

fn send(office: &mut Office, who: &str, command: UsePasskey) -> Refused {
    office.send(who, Later::Passkey(Box::new(command)).into())
}

fn add(office: &mut Office, who: &str, session: u8, passkey: Passkey) -> Refused {
    let command = AddPasskey { handle: [session; 32], challenge: challenge(office), passkey, event: event() };
    send(office, who, UsePasskey::Add(command))
}

fn remove(office: &mut Office, who: &str, session: u8, number: u8) -> Refused {
    let command = RemovePasskey { handle: [session; 32], passkey: key(number).id(), event: event() };
    send(office, who, UsePasskey::Remove(command))
}

fn begin(office: &mut Office, who: &str, number: u8, assertion: Assertion) -> Refused {
    send(
        office,
        who,
        UsePasskey::Begin(BeginPasskeySession { session: session(number, LogOnPath::Password), assertion }),
    )
}

fn begin_by(office: &mut Office, who: &str, number: u8, passkey: u8, counter: u32) -> Refused {
    let assertion = by_key(office, passkey, counter);
    begin(office, who, number, assertion)
}

fn prove(office: &mut Office, who: &str, session: u8, passkey: u8) -> Refused {
    let assertion = by_key(office, passkey, 0);
    let command = ProvePasskey { handle: [session; 32], certificate: PORTAL, assertion, event: event() };
    send(office, who, UsePasskey::Prove(command))
}

fn held(office: &Office, who: &str) -> Passkeys {
    office.world.state().passkeys(&user(who)).expect("reads")
}

fn event_count(office: &Office, fault: PasskeyFault) -> usize {
    office.world.outbox().iter().filter(|it| it.header.code.as_deref() == Some(fault.code())).count()
}

/// Whether this session still has to be confirmed with a required passkey.
fn needs_confirmation(office: &Office, session: u8) -> bool {
    office.world.state().lacks_passkey(&office.world.all(SESSIONS)[&[session; 32]]).expect("reads")
}

fn signing() -> Signing {
    Signing { functions: FUNCTIONS.into(), step_event: event() }
}

fn proposal(required: bool) -> Command {
    let bundle = Bundle::Passkeys(required);
    Later::Propose(Box::new(Propose { bundle, personal: Vec::new(), signing: signing(), event: event() })).into()
}

/// Approves the open proposal.
fn approve(office: &mut Office, who: &str) -> Refused {
    let open = office.world.all(PROPOSALS).into_values().find(|it| it.closed.is_none()).expect("a proposal");
    let approval = ApproveProposal {
        id: open.id,
        text: Act::proposal_text(&open, Level::NEWEST),
        signing: signing(),
        event: event(),
    };
    office.send(who, Later::ApproveProposal(Box::new(approval)).into())
}

fn is_required(office: &Office) -> bool {
    office.world.state().requires_passkeys().expect("reads")
}

/// Passkeys are required. `ann` has session 1 and passkey 1, and `bob` the same with 2.
fn requiring_passkeys() -> Office {
    let mut office = with_passwords();
    for (who, number) in [("ann", 1), ("bob", 2)] {
        assert_eq!(office.send("ann", proposal(true)), Some(WrongState), "{who} has no passkey");
        sign_in(&mut office, who, number, LogOnPath::Password);
        assert_eq!(add(&mut office, who, number, key(number)), None);
    }
    assert_eq!(office.send("ann", proposal(true)), None);
    assert!(!is_required(&office));
    assert_eq!(approve(&mut office, "bob"), None);
    assert!(is_required(&office));
    office
}

#[test]
fn a_passkey_answers_a_challenge_once_in_time_and_only_for_its_holder() {
    let mut office = with_a_passkey();
    let assertion = by_key(&office, 1, 0);
    assert_eq!(begin(&mut office, "bob", 2, assertion), Some(LogOnRefused));
    assert_eq!(begin(&mut office, "lee", 2, assertion), None);
    assert_eq!(begin(&mut office, "lee", 3, assertion), Some(LogOnRefused));
    let late = by_key(&office, 1, 0);
    office.world.time.0 += CHALLENGE_MS;
    let early = Assertion { challenge: RequestId::new(office.world.time.after(CHALLENGE_MS), [7; 16]), ..late };
    assert_eq!(begin_by(&mut office, "lee", 4, 1, 0), None);
    for refused in [assertion, late, early] {
        assert_eq!(begin(&mut office, "lee", 5, refused), Some(LogOnRefused));
    }
    let faults = [PasskeyFault::Unknown, PasskeyFault::Used, PasskeyFault::Stale];
    assert_eq!(faults.map(|fault| event_count(&office, fault)), [1, 1, 3]);
    assert_eq!(held(&office, "lee").spent.len(), 1, "expired challenges are forgotten");
}

#[test]
fn a_sign_counter_that_is_in_use_must_grow() {
    let mut office = with_a_passkey();
    for (number, counter, is_accepted) in [(2, 0, true), (3, 5, true), (4, 5, false), (5, 0, false), (6, 6, true)] {
        assert_eq!(begin_by(&mut office, "lee", number, 1, counter).is_none(), is_accepted, "{number}");
    }
    assert_eq!(event_count(&office, PasskeyFault::Cloned), 2);
}

#[test]
fn wrong_passkeys_lock_the_account_as_wrong_passwords_do_and_unknown_ones_do_not() {
    let mut office = with_a_passkey();
    for (fault, locks) in [(PasskeyFault::Unknown, false), (PasskeyFault::Wrong, true)] {
        for _ in 0..5 {
            let failure = UsePasskey::Fail(FailPasskey { fault, event: event() });
            assert_eq!(send(&mut office, "lee", failure), Some(LogOnRefused));
        }
        assert_eq!(office.world.all(CREDENTIALS)[&user("lee")].locked.is_some(), locks);
    }
    assert!(office.world.outbox().iter().any(|it| it.header.kind() == Some(EventKind::PasswordLock)));
    assert_eq!(begin_by(&mut office, "lee", 2, 1, 0), Some(LogOnRefused));
    assert_eq!(office.change("ann", "lee", UserChange::Unlock(())), None);
    assert_eq!(begin_by(&mut office, "lee", 2, 1, 0), None);
}

#[test]
fn adding_a_passkey_needs_a_fresh_unlocked_session_by_password_and_has_limits() {
    let mut office = with_a_passkey();
    for (number, path) in [(2, LogOnPath::Certificate), (3, LogOnPath::SingleSignOn)] {
        sign_in(&mut office, "ann", number, path);
        assert_eq!(add(&mut office, "ann", number, key(2)), Some(WrongState));
    }
    assert_eq!(add(&mut office, "ann", 1, key(2)), Some(UnknownObject), "session 1 belongs to lee");
    office.world.time.0 += FACTOR_FRESH_MS;
    assert_eq!(add(&mut office, "lee", 1, key(2)), Some(WrongState));
    assert_eq!(prove(&mut office, "lee", 1, 1), None);
    assert_eq!(office.send("lee", Command::LockSession(LockSession { handle: [1; 32], event: event() })), None);
    assert_eq!(add(&mut office, "lee", 1, key(2)), Some(WrongState));
    assert_eq!(prove(&mut office, "lee", 1, 1), None);

    let long_id = Passkey { credential_id: vec![2; 1_024], ..key(2) };
    for invalid in [key(1), long_id, Passkey { name: "a\nb".into(), ..key(2) }] {
        assert_eq!(add(&mut office, "lee", 1, invalid), Some(Invalid));
    }
    for number in 2..=PASSKEYS_MAX as u8 {
        assert_eq!(add(&mut office, "lee", 1, key(number)), None);
    }
    assert_eq!(add(&mut office, "lee", 1, key(99)), Some(Invalid));
}

#[test]
fn an_account_remembers_a_bounded_number_of_challenges() {
    let (mut passkeys, now) = (Passkeys::none(user("lee")), UnixMillis(1_800_000_000_000));
    for number in 0..SPENT_MAX as u8 {
        assert_eq!(passkeys.spend(RequestId::new(now, [number; 16]), now), Ok(()));
    }
    assert_eq!(passkeys.spend(RequestId::new(now, [99; 16]), now), Err(PasskeyFault::Stale));
    let later = now.after(CHALLENGE_MS);
    assert_eq!(passkeys.spend(RequestId::new(later, [99; 16]), later), Ok(()));
}

#[test]
fn removing_a_passkey_ends_the_holders_other_sessions() {
    let mut office = with_a_passkey();
    assert_eq!(begin_by(&mut office, "lee", 2, 1, 0), None);
    assert_eq!(remove(&mut office, "lee", 1, 2), Some(UnknownObject));
    assert_eq!(remove(&mut office, "lee", 1, 1), None);
    assert_eq!(Vec::from_iter(office.world.all(SESSIONS).into_keys()), [[1; 32]]);
    assert_eq!(begin_by(&mut office, "lee", 3, 1, 0), Some(LogOnRefused));
}

#[test]
fn a_reset_and_a_closure_drop_the_passkeys_and_so_does_a_new_password_unless_they_are_required() {
    let set = |by| {
        let (password, codes) = (sealed("hash"), Some(sealed("codes")));
        Command::SetPassword(SetPassword { by, password, codes, content: Token([7; 16]), event: event() })
    };
    for (mut office, who, left) in [(with_a_passkey(), "lee", 0), (requiring_passkeys(), "ann", 1)] {
        let proven = Proven { version: 1, step: step_of(office.world.time) };
        assert_eq!(office.send(who, set(SetBy::Factors(proven))), None);
        assert_eq!(held(&office, who).keys.len(), left, "{who}");
        let resets = office.world.state().resets(&user(who)).expect("reads");
        assert_eq!(resets.kept.last().map(|it| it.kind), Some(ResetKind::PasskeyAdded));
    }

    let mut office = with_a_passkey();
    let enrolment = Enrolment { digest: Ceremony::of(b"secret").digest, until: office.world.time.after(60_000) };
    office.world.edit_row(CREDENTIALS, user("lee"), |it| it.enrolment = Some(enrolment));
    assert_eq!(office.send("lee", set(SetBy::Enrolment(proof(b"secret")))), None);
    assert!(office.world.all(PASSKEYS).is_empty());

    let mut office = with_a_passkey();
    assert_eq!(office.change("ann", "lee", UserChange::Close(())), None);
    assert!(office.world.all(PASSKEYS).is_empty());
}

#[test]
fn one_person_cannot_switch_the_passkey_requirement_off() {
    let mut office = requiring_passkeys();
    assert_eq!(office.send("ann", proposal(false)), None);
    for who in ["ann", "sco", "lee"] {
        assert!(approve(&mut office, who).is_some() && is_required(&office), "{who}");
    }
    assert_eq!(approve(&mut office, "bob"), None);
    assert!(!is_required(&office) && !needs_confirmation(&office, 1));
    assert_eq!(Level::of(&proposal(false)), Level::INTEGRITY);
    assert!(dropped_by_restore(GroupId::Directory).all(|tag| tag != PASSKEY_POLICY.tag && tag != PASSKEYS.tag));
}

#[test]
fn a_password_can_neither_bypass_nor_replace_a_required_passkey() {
    let mut office = requiring_passkeys();
    assert!(needs_confirmation(&office, 1));
    assert_eq!([add(&mut office, "ann", 1, key(3)), remove(&mut office, "ann", 1, 1)], [Some(NotEntitled); 2]);
    assert_eq!(begin_by(&mut office, "ann", 3, 1, 0), None);
    assert!(needs_confirmation(&office, 1) && !needs_confirmation(&office, 3));
    assert_eq!(prove(&mut office, "ann", 1, 1), None);
    assert_eq!(add(&mut office, "ann", 1, key(3)), None);
    assert!(!needs_confirmation(&office, 1) && !needs_confirmation(&office, 3));

    let proven = Some(Proven { version: 1, step: step_of(office.world.time) });
    let by_password = ProveSession { handle: [1; 32], certificate: PORTAL, proven, event: event() };
    assert_eq!(office.send("ann", Command::ProveSession(by_password)), None);
    assert!(needs_confirmation(&office, 1));
}

#[test]
fn ports_are_sent_only_the_sign_ins_of_those_who_need_a_passkey() {
    let mut office = requiring_passkeys();
    sign_in(&mut office, "lee", 4, LogOnPath::Password);
    assert_eq!(add(&mut office, "lee", 4, key(4)), None);
    let mirrored = |office: &Office, who: &str| {
        let row = held(office, who).to_row().expect("encodes");
        apart_from_sign_ins(&PASSKEYS.key(&user(who)), &row).expect("decodes").expect("a row of passkeys")
    };
    for (who, number, passkey, is_sent) in [("lee", 5, 4, false), ("ann", 6, 1, true)] {
        let before = mirrored(&office, who);
        assert_eq!(begin_by(&mut office, who, number, passkey, 8), None);
        assert_eq!(mirrored(&office, who) != before, is_sent, "{who}");
    }
}
