//! A founded directory for tests. `ann` and `bob` are its administrators, `lee` is an officer under `ann`, and `sco` is
//! another control officer. FBI is outside the department. Everyone signs.

use std::collections::BTreeSet;

use crate::access::api_key::KeyTerms;
use crate::access::function::Function;
use crate::access::people::founding::signer;
use crate::access::people::signing::key_name;
use crate::access::people::{Agency, AgreementKind, Ceremony, Profile, Role, SystemPrincipal};
use crate::access::principal::Principal;
use crate::access::session::{LogOnPath, banner_digest};
use crate::access::team::{BuiltInRole, every_right};
use crate::base::error::RefusalCode;
use crate::base::ids::{ClusterId, GroupId, Token, UserId};
use crate::command::decide::Context;
use crate::command::governance::{Change, Govern};
use crate::command::people::common::{Done, Step, Stop};
use crate::command::people::founding::{Found, Founding};
use crate::command::people::request::{AccountDraft, RequestUser};
use crate::command::people::session::BeginSession;
use crate::command::people::testing::{agency, an_account, an_agency, an_agreement, by, done, role_id, terms, user};
use crate::command::people::user::{ChangeUser, Nationality, StandingFact, UserChange};
use crate::command::signed::{Act, Signature, Statement};
use crate::command::team::set_profile;
use crate::command::testing::{World, caller, code, event, sealed, system};
use crate::command::{Command, Outcome};
use crate::crypto::note::{SignatureKind, SignerKey};
use crate::records::record::Dataset;
use crate::storage::tables::{AGENCIES, AGREEMENTS};
use crate::storage::view::View;

const CLUSTER: ClusterId = ClusterId([1; 16]);
const SECRET: &[u8] = b"a secret";

fn key(name: &str) -> SignerKey {
    let mut seed = [7; 32];
    seed[..name.len()].copy_from_slice(name.as_bytes());
    SignerKey::new(&key_name(CLUSTER, &user(name)), SignatureKind::Log, &seed).expect("a name")
}

pub fn public_key(name: &str) -> [u8; 32] {
    key(name).verifier().bytes()
}

pub struct Office {
    pub world: World,
}

impl Office {
    pub fn new(small_team: bool) -> Self {
        let mut office = Self::founded(|_| {});
        if small_team {
            assert_eq!(office.switch(["ann", "bob"], true), None);
        }
        office
    }

    /// Bootstraps the directory, after `change` has adjusted the default agency, roles and founders.
    pub fn founded(change: impl FnOnce(&mut Founding)) -> Self {
        let mut world = World::directory();
        let now = world.time;
        let account = |name: &str, job: BuiltInRole, officer: &str| Profile {
            roles: [(role_id(job.code()), by(officer, now))].into(),
            datasets: job.datasets(),
            stations: [caller().port].into(),
            control_officer: Some(user(officer)),
            ..an_account(name, "CBP", job.category(), &[], now)
        };
        let administrator = |name, officer| Profile {
            assign: every_right(&agency("CBP")),
            ..account(name, BuiltInRole::Administrator, officer)
        };
        let role = |job: &BuiltInRole| Role {
            id: role_id(job.code()),
            functions: job.functions(),
            put: by("ann", now),
            version: 1,
        };
        let mut founding = Founding {
            agency: Agency { national: [user("ann"), user("bob")].into(), ..an_agency("CBP") },
            roles: BuiltInRole::ALL.iter().map(role).collect(),
            founders: vec![
                administrator("ann", "bob"),
                administrator("bob", "ann"),
                account("lee", BuiltInRole::Officer, "ann"),
                account("sco", BuiltInRole::Administrator, "ann"),
            ],
            keys: ["ann", "bob", "lee", "sco"].map(|name| (user(name), public_key(name))).into(),
        };
        change(&mut founding);
        world.apply(&system(Command::InitialiseCeremony(Ceremony::signed(SECRET))));
        let (act, founder) = (Act::found(&founding), caller());
        let found = Found { key: signer(SECRET).verifier().bytes(), founding, event: event() };
        let mut envelope = world.envelope(Command::Found(found));
        let statement = Statement {
            cluster: None,
            request: envelope.request,
            user: &founder.user,
            agency: &founder.agency,
            act: &act,
        };
        envelope.signature = Some(Signature::new(&signer(SECRET), &statement, envelope.time));
        done(world.apply(&envelope));
        world.set(AGENCIES, agency("FBI"), Agency { external: true, ..an_agency("FBI") });
        Self { world }
    }

    /// Runs a rule directly and stores its writes, as the approval of a proposal does.
    pub fn apply(&mut self, rule: impl FnOnce(&dyn View, Context) -> Step<Done>) -> Option<RefusalCode> {
        let context = Context { group: GroupId::Directory, index: self.world.time.0, time: self.world.time };
        match rule(&self.world, context) {
            Ok(change) => self.world.write(change.writes),
            Err(Stop::Refused(refusal, _)) => return Some(refusal.code),
            Err(Stop::View(error)) => panic!("{error}"),
        }
        None
    }

    /// Turns the small-team profile on or off, on behalf of two signers.
    pub fn switch(&mut self, [first, second]: [&str; 2], on: bool) -> Option<RefusalCode> {
        self.apply(|view, context| set_profile(view, context, [&user(first), &user(second)], on))
    }

    /// Sends a command that is signed with the key of this name.
    pub fn send_signed(&mut self, who: &str, key_of: &str, command: Command) -> Outcome {
        self.send_with_act(who, key_of, Act::of(&command), command)
    }

    /// Like `send_signed`, but signs the given text, as a client of another release would sign it.
    pub fn send_with_act(&mut self, who: &str, key_of: &str, act: Option<Act>, command: Command) -> Outcome {
        let mut envelope = self.world.asked(who, command);
        if let Some((act, caller)) = act.zip(envelope.caller.clone()) {
            let (request, user, agency) = (envelope.request, &caller.user, &caller.agency);
            let statement = Statement { cluster: Some(CLUSTER), request, user, agency, act: &act };
            envelope.signature = Some(Signature::new(&key(key_of), &statement, self.world.time));
        }
        self.world.apply(&envelope)
    }

    pub fn send(&mut self, who: &str, command: Command) -> Option<RefusalCode> {
        code(&self.send_signed(who, who, command))
    }

    /// A change of an account's newest version.
    pub fn change_of(&self, holder: &str, change: UserChange) -> Command {
        Command::ChangeUser(ChangeUser {
            user: user(holder),
            change,
            expected_version: self.version(holder),
            event: event(),
        })
    }

    pub fn change(&mut self, who: &str, holder: &str, change: UserChange) -> Option<RefusalCode> {
        self.send(who, self.change_of(holder, change))
    }

    /// Sends a change as `ann`, and again as `bob` if it needs a second person.
    pub fn change_by_both(&mut self, holder: &str, change: UserChange) -> Option<RefusalCode> {
        match self.change("ann", holder, change.clone()) {
            Some(RefusalCode::SecondPerson) => self.change("bob", holder, change),
            outcome => outcome,
        }
    }

    pub fn govern(&mut self, who: &str, change: Change) -> Option<RefusalCode> {
        self.send(who, Command::Govern(Govern { change, event: event() }))
    }

    pub fn version(&self, name: &str) -> u64 {
        self.world.account(name).version
    }

    pub fn principal(&self, name: &str) -> Principal {
        let facts = self.world.state().facts_of(&self.world.account(name), self.world.time);
        facts.expect("reads").expect("an agency").principal
    }

    pub fn administrators(&self) -> Vec<UserId> {
        self.world.state().administrators().expect("reads").into_iter().map(|it| it.user).collect()
    }

    /// Requests an account for a job, and tries to record its eligibility.
    pub fn request(&mut self, who: &str, name: &str, of: &str, job: BuiltInRole) {
        let draft = AccountDraft {
            user: user(name),
            agency: agency(of),
            category: job.category(),
            control_officer: user(who),
            supervisors: BTreeSet::new(),
            stations: [caller().port].into(),
            datasets: job.datasets(),
            certificates: BTreeSet::new(),
            content: Token([1; 16]),
        };
        assert_eq!(
            self.send(who, Command::RequestUser(RequestUser { draft, personal: sealed(name), event: event() })),
            None
        );
        let background = self.world.account(who).standing.background.expect("investigated");
        let national = Nationality { national: true, foreign_service_national: false };
        let facts = [
            StandingFact::Background(background),
            StandingFact::Course(self.world.time),
            StandingFact::Nationality(national),
        ];
        for fact in facts {
            self.change(who, name, UserChange::Standing(fact));
        }
    }

    pub fn log_on(&mut self, who: &str) -> Option<RefusalCode> {
        let mut handle = [0; 32];
        handle[..8].copy_from_slice(&self.world.time.0.to_be_bytes());
        let (station, path, banner) = (caller().port, LogOnPath::Certificate, banner_digest());
        let session = BeginSession { handle, station, path, certificate: None, banner, event: event() };
        self.send(who, Command::BeginSession(session))
    }

    /// Gives the FBI the approved agreement `isa` for its system `link`, and returns the terms of an API key for that
    /// system.
    pub fn connect_partner(&mut self) -> KeyTerms {
        let now = self.world.time;
        let (system, purpose, expires) = (user("link"), caller().purpose, now.after(60_000));
        let key = KeyTerms { digest: [1; 32], agency: agency("FBI"), system, purpose, expires };
        let mut isa = an_agreement("isa", "FBI", terms(&[Function::InterfaceExchange], now), now);
        isa.terms.kind = AgreementKind::Isa;
        isa.terms.datasets = Dataset::ALL.iter().copied().collect();
        isa.terms.systems = [SystemPrincipal { system: user("link"), certificate: key.certificate(CLUSTER) }].into();
        self.world.set(AGREEMENTS, (agency("FBI"), isa.id.clone()), isa);
        key
    }
}
