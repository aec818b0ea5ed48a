//! Tests of batch jobs, API keys and single sign-on.

use crate::access::api_key::KeyTerms;
use crate::access::people::{AgreementKind, SystemPrincipal};
use crate::access::session::{FACTOR_FRESH_MS, LogOnPath, banner_digest};
use crate::base::error::RefusalCode;
use crate::base::ids::{ClusterId, RecordId, Token};
use crate::command::Command;
use crate::command::job::{DeleteJob, PutJobPart};
use crate::command::people::api_key::{IssueApiKey, RevokeApiKey};
use crate::command::people::session::BeginSession;
use crate::command::people::single_sign_on::{BeginSingleSignOn, ProveSingleSignOn};
use crate::command::people::testing::{agency, user};
use crate::command::reseal::{Reseal, Resealed};
use crate::command::testing::{World, asked_by, caller, code, event, sealed, system};
use crate::records::job::{JOBS_MAX, JobPart, PartId, owner_of};
use crate::storage::tables::{AGREEMENTS, API_KEYS, JOB_PARTS, SESSIONS};
use crate::storage::view::View;

fn run(world: &mut World, by: &str, command: Command) -> Option<RefusalCode> {
    let envelope = asked_by(by, world.envelope(command));
    code(&world.apply(&envelope))
}

fn put(job: u8, version: u64) -> Command {
    let id = PartId { owner: owner_of(&user("officer")), job: RecordId([job; 16]), name: "rows".into() };
    let part = JobPart { id, version, records: Vec::new(), sealed: sealed("rows") };
    Command::PutJobPart(PutJobPart { part, content: Token([job; 16]), event: event() })
}

#[test]
fn a_job_is_private_versioned_and_counts_against_a_quota() {
    let world = &mut World::default();
    let delete = || Command::DeleteJob(DeleteJob { job: RecordId([0; 16]), event: event() });
    (0..JOBS_MAX as u8).for_each(|job| assert_eq!(run(world, "officer", put(job, 1)), None));
    assert_eq!(run(world, "officer", put(99, 1)), Some(RefusalCode::WrongState));
    assert_eq!(run(world, "officer", put(0, 1)), Some(RefusalCode::StaleVersion));
    assert_eq!(run(world, "other", put(0, 2)), Some(RefusalCode::Owner));
    assert_eq!(run(world, "other", delete()), Some(RefusalCode::UnknownObject));
    assert_eq!([put(0, 2), delete(), put(99, 1)].map(|command| run(world, "officer", command)), [None; 3]);
    assert_eq!(JOB_PARTS.scan(world).count(usize::MAX).expect("reads"), JOBS_MAX);
}

#[test]
fn a_job_moves_with_its_slot_and_is_re_encrypted() {
    let world = &mut World::default();
    assert_eq!(run(world, "officer", put(1, 1)), None);
    let moved = world.state().slot_rows(owner_of(&user("officer")).slot(), &[0x80], (9, usize::MAX)).expect("reads");
    assert_eq!(moved.rows.iter().map(|row| row.key[0]).collect::<Vec<_>>(), [0x82, 0x83]);
    let found = world.state().bodies(&[], 9).expect("reads").0.remove(0);
    let bodies =
        vec![Resealed { body: found.body, from: (found.sealed.key, found.sealed.nonce), sealed: sealed("new") }];
    world.apply(&system(Command::Reseal(Reseal { bodies })));
    assert_eq!(JOB_PARTS.scan(world).values(1).expect("reads")[0].sealed, sealed("new"));
}

#[test]
fn an_api_key_needs_an_agreement_and_stays_revoked() {
    let world = &mut World::with_people();
    let expires = world.time.after(60_000);
    let terms = KeyTerms {
        digest: [1; 32],
        agency: agency("FBI"),
        system: user("vetting"),
        purpose: caller().purpose,
        expires,
    };
    let issue = || Command::IssueApiKey(IssueApiKey { terms: terms.clone(), event: event() });
    assert_eq!(run(world, "head", issue()), Some(RefusalCode::Invalid));
    for key in world.all(AGREEMENTS).into_keys() {
        let link = SystemPrincipal { system: user("vetting"), certificate: terms.certificate(ClusterId([1; 16])) };
        world.edit_row(AGREEMENTS, key, |it| (it.terms.kind, it.terms.systems) = (AgreementKind::Isa, [link].into()));
    }
    assert_eq!(run(world, "officer", issue()), Some(RefusalCode::NotEntitled));
    assert_eq!(run(world, "privacy", issue()), Some(RefusalCode::SecondPerson), "this system can reinstate users");
    assert_eq!(run(world, "head", issue()), None);
    assert_eq!([world.time, expires].map(|at| world.all(API_KEYS)[&[1; 32]].is_active(at)), [true, false]);
    assert_eq!(run(world, "head", Command::RevokeApiKey(RevokeApiKey { digest: [1; 32], event: event() })), None);
    assert_eq!(run(world, "head", issue()), Some(RefusalCode::WrongState));
    assert!(!world.all(API_KEYS)[&[1; 32]].is_active(world.time) && !world.floors().is_empty());
}

#[test]
fn only_a_new_authentication_at_the_provider_steps_a_session_up() {
    let world = &mut World::with_people();
    world.edit("officer", |it| it.stations = [caller().port].into());
    let (handle, certificate, now) = ([1; 32], Some([2; 32]), world.time);
    let session = BeginSession {
        handle,
        station: caller().port,
        path: LogOnPath::SingleSignOn,
        certificate,
        banner: banner_digest(),
        event: event(),
    };
    let begin = BeginSingleSignOn { session, authenticated: now.before(2 * FACTOR_FRESH_MS) };
    assert_eq!(run(world, "officer", Command::BeginSingleSignOn(begin)), None);
    assert!(!world.all(SESSIONS)[&handle].is_fresh(now));
    let prove = |authenticated| {
        Command::ProveSingleSignOn(ProveSingleSignOn { handle, certificate, authenticated, event: event() })
    };
    assert_eq!(run(world, "officer", prove(now.before(FACTOR_FRESH_MS))), Some(RefusalCode::LogOnRefused));
    assert_eq!(run(world, "boss", prove(now)), Some(RefusalCode::UnknownObject));
    assert_eq!(run(world, "officer", prove(now)), None);
    assert!(world.all(SESSIONS)[&handle].is_fresh(now));
    assert_eq!(run(world, "officer", prove(now)), Some(RefusalCode::LogOnRefused));
}
