//! T16: every grant of rights is signed by its grantor, whatever a cluster node puts into the log.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use crate::access::budget::Budgets;
use crate::access::function::Function;
use crate::access::labels::ClassId;
use crate::access::people::founding::{proof, signer};
use crate::access::people::memorandum::{Grantee, MemorandumSubject, MemorandumTerms};
use crate::access::people::profile::Cause;
use crate::access::people::signing::key_name;
use crate::access::people::{Ceremony, Signatures, SigningKey};
use crate::access::policy_bundle::PolicyDraft;
use crate::audit::event::EventKind;
use crate::base::error::RefusalCode;
use crate::base::ids::{AgreementId, ClusterId, MemorandumId, PortId, RecordId, UserId, to_hex};
use crate::base::limits::SIGNATURE_VALID_MS;
use crate::base::time::UnixMillis;
use crate::command::disclosure::decide_case::DecideDisclosure;
use crate::command::disclosure::scope::SetAccounting;
use crate::command::envelope::Envelope;
use crate::command::people::agency::PutAgency;
use crate::command::people::agreement::{AdvanceAgreement, AgreementStep, DraftAgreement};
use crate::command::people::budgets::PutBudgets;
use crate::command::people::founding::{Bootstrap, Found, Founding};
use crate::command::people::memorandum::{AdvanceMemorandum, DraftMemorandum, MemorandumStep};
use crate::command::people::policy_bundle::{PolicyApproval, PolicyStep, PutPolicyBundle, TextApproval};
use crate::command::people::request::RequestUser;
use crate::command::people::role::PutRole;
use crate::command::people::standing_test::draft;
use crate::command::people::testing::*;
use crate::command::people::user::{Assignment, ChangeUser, Grant, StandingFact, Superiors, UserChange};
use crate::command::signed::{Act, Signature, Statement};
use crate::command::testing::{World, code, event, sealed, system};
use crate::command::{Command, Outcome};
use crate::crypto::note::{Note, SignatureKind, SignerKey};
use crate::storage::tables::{AGENCIES, PROFILES, SIGNATURES, SIGNING_KEYS};

const CLUSTER: ClusterId = ClusterId([1; 16]);

/// Each user's key is derived from their name.
fn key(of: &str) -> SignerKey {
    let mut seed = [7; 32];
    seed[..of.len()].copy_from_slice(of.as_bytes());
    SignerKey::new(&key_name(CLUSTER, &user(of)), SignatureKind::Log, &seed).expect("named")
}

fn public(of: &str) -> [u8; 32] {
    key(of).verifier().bytes()
}

/// The standard test users with keys, in a cluster that requires signatures.
fn world() -> World {
    let mut world = World::with_people();
    world.set(SIGNATURES, (), Signatures { since: world.time });
    for id in world.all(PROFILES).keys().cloned().collect::<Vec<_>>() {
        let key = SigningKey { user: id.clone(), key: public(id.as_str()), enrolled: by("root", world.time) };
        world.set(SIGNING_KEYS, id, key);
    }
    let given = by("root", world.time);
    world.edit("privacy", |account| drop(account.functions.insert(Function::DisclosureApprove, given)));
    world
}

/// A user's signature at a given time for a command, under an envelope's request id.
fn signature(envelope: &Envelope, command: &Command, by: &str, at: UnixMillis) -> Signature {
    let caller = envelope.caller.as_ref().expect("somebody asks");
    let act = Act::of(command).expect("it is signed");
    let (request, user, agency) = (envelope.request, &caller.user, &caller.agency);
    Signature::new(&key(by), &Statement { cluster: Some(CLUSTER), request, user, agency, act: &act }, at)
}

fn signed(world: &mut World, who: &str, command: Command) -> Envelope {
    let mut envelope = world.asked(who, command);
    envelope.signature = Some(signature(&envelope, &envelope.command, who, world.time));
    envelope
}

fn change(target: &str, change: UserChange) -> Command {
    Command::ChangeUser(ChangeUser { user: user(target), change, expected_version: 1, event: event() })
}

fn policies() -> PolicyDraft {
    let (schema_sha256, decisions_sha256) = ([1; 32], [2; 32]);
    PolicyDraft { version: 1, cedar_language: "4.5".into(), schema_sha256, decisions_sha256, text: "one".into() }
}

/// Every signed command, each with an entitled caller and whether it succeeds in the initial state.
fn commands(now: UnixMillis) -> Vec<(&'static str, Command, bool)> {
    let window = Assignment { function: Function::PrimaryQuery, from: now, to: now.after(1_000) };
    let superiors = Superiors { control_officer: user("sco"), supervisors: BTreeSet::from([user("boss")]) };
    let stations = BTreeSet::from([PortId::new("2404").expect("code")]);
    let rights = rights(&[Function::RecordView], "CBP");
    let (moa, memorandum) = (AgreementId::new("moa").expect("code"), MemorandumId::new("m").expect("code"));
    let role = Grant::Role(role_id("lane"));
    let memorandum_terms = MemorandumTerms {
        owner: agency("CBP"),
        subject: MemorandumSubject::Class(ClassId("CBP/air".into())),
        grantee: Grantee::Agency(agency("ICE")),
        verbs: BTreeSet::from([Function::RecordView]),
        from: now,
        to: now.after(DAY_MS),
    };
    let policy = |step| Command::PutPolicyBundle(PutPolicyBundle { step, event: event() });
    let approval = PolicyApproval { version: 1, digest: policies().digest() };
    let text = TextApproval { approval: approval.clone(), text_sha256: policies().text_sha256() };
    let agreement = |step| {
        let (agreement, agency, expected_version) = (moa.clone(), agency("FBI"), 3);
        Command::AdvanceAgreement(AdvanceAgreement { agreement, agency, step, expected_version, event: event() })
    };
    vec![
        (
            "boss",
            Command::RequestUser(RequestUser { draft: draft("new", "CBP"), personal: sealed("x"), event: event() }),
            true,
        ),
        ("desk", change("officer", UserChange::Approve(())), false),
        ("opr", change("officer", UserChange::Standing(StandingFact::Course(now))), true),
        ("sco", change("officer", UserChange::Certify(())), true),
        ("sco", change("officer", UserChange::Reinstate(())), false),
        ("sco", change("officer", UserChange::Close(())), true),
        ("sco", change("officer", UserChange::Unlock(())), true),
        ("sco", change("officer", UserChange::Enrol([5; 32])), true),
        ("sco", change("officer", UserChange::SigningKey(public("another"))), true),
        ("root", change("officer", UserChange::Superiors(superiors)), true),
        ("sco", change("officer", UserChange::Stations(stations)), true),
        ("sco", change("officer", UserChange::Grant(Grant::Function(Function::PrimaryQuery))), true),
        ("sco", change("officer", UserChange::Grant(role)), false),
        ("sco", change("officer", UserChange::OpenTransaction(window)), true),
        ("sco", change("officer", UserChange::Affirm(())), false),
        ("root", change("sco", UserChange::Assign(rights)), true),
        ("desk", Command::PutAgency(PutAgency { agency: an_agency("NEW"), expected_version: 0, event: event() }), true),
        (
            "head",
            Command::PutRole(PutRole {
                role: role_id("lane"),
                functions: BTreeSet::from([Function::PrimaryQuery]),
                expected_version: 0,
                event: event(),
            }),
            true,
        ),
        (
            "desk",
            Command::DraftAgreement(DraftAgreement {
                agreement: AgreementId::new("new").expect("code"),
                agency: agency("FBI"),
                terms: terms(&[Function::PrimaryQuery], now),
                expected_version: 0,
                event: event(),
            }),
            true,
        ),
        ("privacy", agreement(AgreementStep::AnnualReview), true),
        ("privacy", agreement(AgreementStep::Review), false),
        ("head", agreement(AgreementStep::Approve), false),
        (
            "desk",
            Command::DraftMemorandum(DraftMemorandum {
                memorandum: memorandum.clone(),
                terms: memorandum_terms,
                event: event(),
            }),
            true,
        ),
        (
            "custodian",
            Command::AdvanceMemorandum(AdvanceMemorandum {
                memorandum,
                step: MemorandumStep::Accept,
                expected_version: 1,
                event: event(),
            }),
            false,
        ),
        (
            "head",
            Command::PutBudgets(PutBudgets { budgets: Budgets::default(), expected_version: 0, event: event() }),
            true,
        ),
        ("head", policy(PolicyStep::Propose(policies())), true),
        ("head", policy(PolicyStep::ApproveText(text)), false),
        ("head", policy(PolicyStep::Approve(approval)), false),
        (
            "privacy",
            Command::DecideDisclosure(DecideDisclosure { case: RecordId([3; 16]), basis: None, event: event() }),
            false,
        ),
        (
            "privacy",
            Command::SetAccounting(SetAccounting { everybody: true, expected_version: 0, event: event() }),
            true,
        ),
    ]
}

/// The kind and code of the last event in the outbox.
fn alarm(world: &World) -> (Option<EventKind>, Option<String>) {
    let events = world.outbox();
    let last = events.last().expect("an event");
    (last.header.kind(), last.header.code.clone())
}

#[test]
fn t16_unsigned_forged_altered_replayed_or_late_grants_are_refused_and_signed_ones_apply() {
    let all = commands(world().time);
    for (at, (who, command, succeeds)) in all.iter().enumerate() {
        let mut world = world();
        let good = signed(&mut world, who, command.clone());
        let other = &all[(at + 1) % all.len()].1;
        let sign = |by: &str, command: &Command, at| Some(signature(&good, command, by, at));
        let now = world.time;
        let mut of_another_request = world.asked(who, command.clone());
        of_another_request.signature = good.signature;
        let mut as_another = good.clone();
        as_another.caller.as_mut().expect("somebody").user = user("second");
        let with = |signature| Envelope { signature, ..good.clone() };
        let late = SIGNATURE_VALID_MS + 100;
        let bad = [
            (with(None), "unsigned"),
            (with(sign("second", command, now)), "forged-signature"),
            (with(sign(who, other, now)), "forged-signature"),
            (of_another_request, "forged-signature"),
            (as_another, "forged-signature"),
            (with(sign(who, command, now.before(late))), "signature-out-of-time"),
            (with(sign(who, command, now.after(late))), "signature-out-of-time"),
        ];
        for (envelope, fault) in bad {
            let outcome = world.apply(&envelope);
            assert_eq!(code(&outcome), Some(RefusalCode::SignatureRefused), "{who} {command:?}");
            assert_eq!(alarm(&world), (Some(EventKind::SignatureRefused), Some(fault.into())), "{who} {command:?}");
        }
        // None of those refusals is remembered: the same request succeeds once when correctly signed.
        let outcome = world.apply(&good);
        assert_eq!(matches!(outcome, Outcome::Changed(_)), *succeeds, "{who} {command:?}: {outcome:?}");
        assert_ne!(code(&outcome), Some(RefusalCode::SignatureRefused));
        let events = world.outbox().len();
        assert_eq!(world.apply(&good), outcome, "a replay is answered");
        assert_eq!(world.outbox().len(), events, "a replay adds no event");
    }
}

#[test]
fn t16_a_signed_request_is_refused_as_too_old_after_the_request_id_memory() {
    let mut world = world();
    let good = signed(&mut world, "sco", change("officer", UserChange::Certify(())));
    done(world.apply(&good));
    world.time = world.time.after(crate::base::limits::REQUEST_ID_MEMORY_MS + 100);
    assert_eq!(code(&world.apply(&good)), Some(RefusalCode::RequestTooOld));
}

#[test]
fn t16_grants_need_a_key_and_revocations_do_not() {
    let mut world = world();
    world.clear(SIGNING_KEYS);
    let good = signed(&mut world, "sco", change("officer", UserChange::Certify(())));
    assert_eq!(code(&world.apply(&good)), Some(RefusalCode::SignatureRefused));
    assert_eq!(alarm(&world).1.as_deref(), Some("no-signing-key"));
    done(world.change("sco", "officer", UserChange::Suspend(Cause::ControlOfficer)));
    let lookout = world.envelope(Command::Tick(()));
    assert_eq!(world.apply(&lookout), Outcome::Done(()), "commands without a signature still work");
}

/// In an older cluster, each user who has a key must sign. Everyone must once all of the operator's national control
/// officers have one.
#[test]
fn t16_an_older_cluster_adopts_signing_keys_one_by_one() {
    let mut world = World::with_people();
    let enrol = |of: &str| UserChange::SigningKey(public(of));
    done(world.change("sco", "officer", UserChange::Certify(())));
    let consent = |world: &mut World, who: &str| {
        assert_eq!(code(&world.change(who, who, enrol(who))), Some(RefusalCode::SecondPerson), "needs a second person");
    };
    consent(&mut world, "sco");
    // An all-zero key is a weak Ed25519 key.
    assert_eq!(code(&world.change("root", "sco", UserChange::SigningKey([0; 32]))), Some(RefusalCode::Invalid), "weak");
    done(world.change("root", "sco", enrol("sco")));
    assert_eq!(code(&world.change("sco", "officer", UserChange::Certify(()))), Some(RefusalCode::SignatureRefused));
    consent(&mut world, "second");
    done(world.change("root", "second", enrol("second")));
    assert_eq!(world.only(SIGNATURES), None, "signatures stay optional while root has no key");
    consent(&mut world, "root");
    let command = Command::ChangeUser(ChangeUser {
        user: user("root"),
        change: enrol("root"),
        expected_version: world.account("root").version,
        event: event(),
    });
    let last = signed(&mut world, "second", command);
    done(world.apply(&last));
    assert_eq!(world.only(SIGNATURES), Some(Signatures { since: world.time }));
    let unsigned = world.change("desk", "officer", UserChange::Approve(()));
    assert_eq!(code(&unsigned), Some(RefusalCode::SignatureRefused), "every user must now sign");
}

const SECRET: &[u8] = b"a secret";

/// A signed bootstrap request, in a cluster that awaits it.
fn ceremony(change: impl FnOnce(&mut Founding)) -> (World, Envelope) {
    let cast = World::with_people();
    let mut world = World::directory();
    assert_eq!(world.apply(&system(Command::InitialiseCeremony(Ceremony::signed(SECRET)))), Outcome::Done(()));
    let founders = ["root", "second", "sco", "boss", "desk"].map(|id| cast.account(id)).to_vec();
    let keys = ["root", "second", "sco"].map(|id| (user(id), public(id)));
    let agency = cast.all(AGENCIES)[&agency("CBP")].clone();
    let mut founding = Founding { agency, roles: Vec::new(), founders, keys: BTreeMap::from(keys) };
    change(&mut founding);
    let command = Found { key: signer(SECRET).verifier().bytes(), founding, event: event() };
    let mut envelope = world.envelope(Command::Found(command));
    envelope.signature = Some(ceremony_signature(&envelope, SECRET));
    (world, envelope)
}

fn ceremony_signature(envelope: &Envelope, secret: &[u8]) -> Signature {
    let Command::Found(command) = &envelope.command else { panic!("a ceremony") };
    let (caller, act) = (envelope.caller.as_ref().expect("somebody"), Act::found(&command.founding));
    let (request, user, agency) = (envelope.request, &caller.user, &caller.agency);
    let statement = Statement { cluster: None, request, user, agency, act: &act };
    Signature::new(&signer(secret), &statement, envelope.time)
}

#[test]
fn t16_the_ceremony_is_what_its_holder_signed_and_everybody_signs_from_then_on() {
    let (mut world, envelope) = ceremony(|_| {});
    let first = world.apply(&envelope);
    done(first.clone());
    assert_eq!(world.apply(&envelope), first, "a retry is answered");
    assert_eq!(world.all(SIGNING_KEYS).len(), 3);
    assert!(world.only(SIGNATURES).is_some());
    assert_eq!(code(&world.change("sco", "desk", UserChange::Certify(()))), Some(RefusalCode::SignatureRefused));

    // The receiving node substitutes its own key, names another secret, or presents an old-style proof.
    type Forge = fn(&mut Found);
    let forged: [Forge; 4] = [
        |it| _ = it.founding.keys.insert(user("root"), public("member")),
        |it| drop(it.founding.founders[3].functions.insert(Function::Export, by("root", UnixMillis(0)))),
        |it| it.key = signer(b"another").verifier().bytes(),
        |it| it.key = proof(SECRET),
    ];
    for (forge, signs_again) in forged.into_iter().flat_map(|forge| [(forge, false), (forge, true)]) {
        let (mut world, mut envelope) = ceremony(|_| {});
        let Command::Found(command) = &mut envelope.command else { panic!("a ceremony") };
        forge(command);
        if signs_again {
            envelope.signature = Some(ceremony_signature(&envelope, b"another"));
        }
        assert_eq!(code(&world.apply(&envelope)), Some(RefusalCode::NotEntitled));
        assert!(world.all(PROFILES).is_empty());
    }
    let (mut world, envelope) = ceremony(|_| {});
    let Command::Found(Found { founding, event, .. }) = envelope.command else { panic!("a ceremony") };
    let Founding { agency, roles, founders, .. } = founding;
    let legacy = Command::Bootstrap(Bootstrap { proof: proof(SECRET), agency, roles, founders, event });
    let legacy = world.envelope(legacy);
    assert_eq!(code(&world.apply(&legacy)), Some(RefusalCode::NotEntitled), "the signature cannot be bypassed");
    let (mut world, envelope) = ceremony(|founding| _ = founding.keys.remove(&user("second")));
    assert_eq!(code(&world.apply(&envelope)), Some(RefusalCode::Invalid), "each national control officer needs a key");
}

/// The format must never change, because a replica verifies old entries again when it replays them.
#[test]
fn the_statement_format_is_stable() {
    let mut world = world();
    let grant = change("officer", UserChange::Grant(Grant::Function(Function::PrimaryQuery)));
    let envelope = signed(&mut world, "sco", grant);
    let (act, signature) = (Act::of(&envelope.command).expect("signed"), envelope.signature.expect("signed"));
    let (user, agency) = (user("sco"), agency("CBP"));
    let statement =
        Statement { cluster: Some(CLUSTER), request: envelope.request, user: &user, agency: &agency, act: &act };
    let text = format!(
        "portcullis statement 1\ncluster: {}\nrequest: {}\ntime: 2027-01-15T08:00:00.000Z\nby: sco of CBP\n\
         act: grant a function\nuser: officer\nfrom version: 1\nfunction: primary-query\n",
        "01".repeat(16),
        envelope.request
    );
    assert_eq!(statement.text(signature.at), text);
    assert_eq!(signature.to_string().parse::<Signature>(), Ok(signature));
    for wrong in ["", "1", "1.00", "x.00", &format!("1.{}", to_hex(&[1; 65]))] {
        assert!(wrong.parse::<Signature>().is_err(), "{wrong}");
    }
    // The audit log keeps it as a note that standard tools can verify.
    let note = statement.note(&signature, &world.all(SIGNING_KEYS)[&user]);
    let note = Note::parse(note.as_bytes()).expect("a note");
    assert_eq!(key("sco").verifier().verify(&note), Ok(None));
}

proptest! {
    /// No field value can inject a line into a statement.
    #[test]
    fn different_texts_give_different_statements_with_the_same_number_of_lines(one: String, other: String) {
        let act = |name: &String| {
            let agency = crate::access::people::Agency { name: name.clone(), ..an_agency("NEW") };
            Act::put_agency(&agency, 0)
        };
        let (first, second) = (act(&one), act(&other));
        prop_assert_eq!(first == second, one == other);
        prop_assert_eq!(first.lines().lines().count(), 8);
        prop_assert_eq!(first.lines().matches('\n').count(), 8);
    }

    #[test]
    fn a_key_of_any_user_has_a_name(id in "[!-~]{1,64}") {
        let name = key_name(CLUSTER, &UserId::new(&id).expect("code"));
        prop_assert!(SignerKey::new(&name, SignatureKind::Log, &[1; 32]).is_ok());
    }
}
