//! The clients of a run, all using the real client library: officers at ports, agencies, importers, auditors,
//! supervisors, strangers, account administrators, another agency's user, a clerk at a terminal, and operators.

mod agency;
mod analyst;
pub mod archive;
mod auditor;
pub mod carrier;
mod clerk;
mod correction;
pub mod documents;
mod edits;
mod importer;
mod joining;
pub(crate) mod lane;
mod liaison;
mod links;
pub mod listed;
mod members;
mod officer;
pub mod operator;
mod personnel;
pub mod port;
pub mod receipts;
pub mod regulars;
mod retention;
mod secondary;
pub mod status;
mod stranger;
mod supervisor;
pub mod visit;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use client::{Client, ClientError, Config, Network, SessionStore, convert, v1};
use generator::{Subject, Traveller};
use model::base::ids::RecordId;
use model::base::time::{Clock, Entropy};
use model::records::lookout::Action;

use crate::family::Family;
use crate::history::{Answer, Call, History};
use crate::host;
use crate::people;
use crate::rng::{Rng, mix};
use crate::topics::archive::Archive;
use crate::topics::{alerts, arrivals, cleared_matches, names, papers, trust, vetting};
use crate::trace::Trace;
use crate::wire::Wire;
use crate::world::World;

/// A primary query must be answered within this time.
pub const QUERY_DEADLINE: Duration = Duration::from_secs(5);
/// The deadline of any other call.
pub const CALL_DEADLINE: Duration = Duration::from_secs(8);
/// The purpose that callers state.
pub const PURPOSE: &str = "primary";
/// The source list that importers import.
pub const SOURCE: &str = "SIM-LIST";

/// What all clients of a run share.
#[derive(Clone)]
pub struct Shared {
    pub world: Arc<World>,
    pub history: History,
    pub trace: Trace,
    /// The listed subjects, and the travellers with their ground truth.
    pub subjects: Arc<Vec<Subject>>,
    pub travellers: Arc<Vec<Traveller>>,
    /// The records acknowledged to some agency, with their newest known version and their subject.
    known: Arc<Mutex<BTreeMap<RecordId, Known>>>,
    /// Imports that are under way.
    importing: Arc<AtomicU64>,
    /// Whether the bootstrap has created the accounts.
    pub founded: Arc<AtomicBool>,
    /// Whether the outside agency's account exists.
    pub joined: Arc<AtomicBool>,
    /// The audit archive, in a world that has one.
    pub archive: Option<Archive>,
    responses: Arc<Mutex<listed::Responses>>,
    contradictions: Arc<Mutex<Vec<status::Contradiction>>>,
    /// Set when clients must start no more calls.
    pub closing: Arc<AtomicBool>,
}

/// What the agencies know of a record.
#[derive(Debug, Clone, Copy)]
pub struct Known {
    pub version: u64,
    pub subject: usize,
    /// The creating agency, if the record is restricted. Other agencies would get "not found".
    pub kept_by: Option<u64>,
    /// The agency that requested its removal, which another must confirm.
    pub removal_by: Option<u64>,
}

impl Shared {
    pub fn new(world: Arc<World>, history: History, trace: Trace) -> Self {
        let list = generator::lists(&generator::Config { seed: mix(world.seed, 5), people: world.subjects as usize });
        let (subjects, travellers) = (list.people().collect(), list.travellers().take(100).collect());
        let (subjects, travellers) = (Arc::new(subjects), Arc::new(travellers));
        Self {
            archive: Archive::of(&world, &trace),
            world,
            history,
            trace,
            subjects,
            travellers,
            known: Arc::default(),
            importing: Arc::default(),
            founded: Arc::default(),
            joined: Arc::default(),
            responses: Arc::default(),
            contradictions: Arc::default(),
            closing: Arc::default(),
        }
    }

    /// The responses that the clients received, in a world of the family [`Family::Beyond`].
    pub(crate) fn responses(&self) -> MutexGuard<'_, listed::Responses> {
        self.responses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The calls that failed although `status` had said that all is well.
    pub(crate) fn contradictions(&self) -> MutexGuard<'_, Vec<status::Contradiction>> {
        self.contradictions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<RecordId, Known>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Picks a known record that is unrestricted or belongs to this agency.
    fn pick_known(&self, rng: &mut Rng, agency: Option<u64>) -> Option<(RecordId, Known)> {
        let known = self.known();
        let is_visible = |(_, known): &(&RecordId, &Known)| known.kept_by.is_none() || known.kept_by == agency;
        let at = rng.below(known.iter().filter(is_visible).count() as u64) as usize;
        known.iter().filter(is_visible).nth(at).map(|(id, known)| (*id, *known))
    }

    /// Picks any known record, restricted or not.
    fn pick_any(&self, rng: &mut Rng) -> Option<RecordId> {
        let known = self.known();
        let at = rng.below(known.len() as u64) as usize;
        known.keys().nth(at).copied()
    }

    /// A lookout about a subject; each edition differs a little.
    fn lookout(&self, subject: usize, edition: u64) -> v1::Lookout {
        let mut message = self
            .subjects
            .get(subject % self.subjects.len().max(1))
            .map(|subject| convert::lookout_to(&subject.lookout))
            .unwrap_or_default();
        message.remarks = format!("edition {edition}");
        if self.world.mixed_actions && edition % 3 == 1 {
            message.action = Action::ALL[edition as usize % Action::ALL.len()].to_string();
        }
        message
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Relaxed)
    }
}

/// One simulated user, with a client and a random stream.
pub(crate) struct Actor {
    pub(crate) shared: Shared,
    pub(crate) client: Client,
    pub(crate) user: String,
    pub(crate) rng: Rng,
    pub(crate) calls: u64,
}

impl Actor {
    /// Another actor in the same session, with a random stream of its own.
    pub(crate) fn fork(&self, number: u64) -> Self {
        let rng = Rng::new(self.rng.clone().number(), number);
        Self { shared: self.shared.clone(), client: self.client.clone(), user: self.user.clone(), rng, calls: 0 }
    }

    /// Waits a random time before the next call. Returns false when the clients must stop.
    pub(crate) async fn next(&mut self) -> bool {
        let longest = self.shared.world.clients.pause_ms;
        tokio::time::sleep(Duration::from_millis(self.rng.between(5, longest.max(6)))).await;
        self.calls += 1;
        !self.shared.is_closing() && self.calls <= self.shared.world.clients.calls
    }

    /// Awaits a client's call, and records it with its answer in the history.
    pub(crate) async fn call<T: Clone>(
        &self,
        client: &Client,
        call: Call,
        answer: impl Future<Output = Result<T, ClientError>>,
        recorded_as: fn(T) -> Answer,
    ) -> Option<T> {
        let Config { user, deadline, .. } = client.config();
        let number = self.shared.history.begin(user, deadline.as_millis() as u64, call);
        let result = answer.await;
        self.shared.history.end(number, result.clone().map(recorded_as));
        result.ok()
    }

    /// Creates a lookout with the default labels, and records the call.
    pub(crate) async fn create_lookout(&self, lookout: v1::Lookout) -> Option<v1::ChangeResponse> {
        let request = self.client.new_request_id();
        let message =
            v1::CreateLookoutRequest { request_id: request.to_string(), lookout: Some(lookout), ..Default::default() };
        let call = Call::Create { request, message: message.clone() };
        self.call(&self.client, call, self.client.create_lookout(message), Answer::Changed).await
    }

    /// Records the start of an operation that is not a call on records.
    fn begin_operation(&self, what: String) -> usize {
        self.shared.history.begin(&self.user, CALL_DEADLINE.as_millis() as u64, Call::Operate { what })
    }

    /// Records the outcome of such an operation.
    fn end_operation<T>(&self, number: usize, result: Result<T, ClientError>) -> Result<T, ClientError> {
        self.shared.history.end(number, result.as_ref().map(|_| Answer::Done).map_err(Clone::clone));
        result
    }
}

/// A lookout on a person with one name.
pub(crate) fn person_lookout(name: &str, birth_dates: &[&str], action: &str, reason: &str) -> v1::Lookout {
    v1::Lookout {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: name.into(), ..Default::default() }],
        birth_dates: birth_dates.iter().map(ToString::to_string).collect(),
        action: action.into(),
        reason: reason.into(),
        ..Default::default()
    }
}

/// The role of a simulated user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Officer,
    Agency,
    Importer,
    Auditor,
    Analyst,
    Supervisor,
    Stranger,
    Personnel,
    /// A user of an agency outside the department.
    Outsider,
    /// A user at a terminal.
    Clerk,
    /// The supervisor of the port that is sometimes cut off.
    Port,
    RecordKeeper,
    Carrier,
}

impl Role {
    /// The name of the account that it uses.
    fn user(self, number: u64) -> String {
        match self {
            Self::Importer => people::IMPORTER.to_string(),
            Self::Analyst => people::MAINTENANCE.to_string(),
            Self::Personnel => people::CONTROL[0].to_string(),
            Self::RecordKeeper => people::RECORD_KEEPERS[0].to_string(),
            other => format!("{other:?}-{number}").to_lowercase(),
        }
    }
}

/// The users of each client process.
pub fn staff(world: &World) -> Vec<(String, Vec<(Role, u64)>)> {
    let clients = &world.clients;
    if world.family == Family::Beyond {
        return vec![("headquarters".to_string(), vec![(Role::Agency, 0)])];
    }
    let mut processes = Vec::new();
    for region in 0..world.regions {
        let officers = (0..clients.officers).filter(|officer| officer % world.regions == region);
        let officers: Vec<_> = officers.map(|officer| (Role::Officer, officer)).collect();
        if !officers.is_empty() {
            processes.push((format!("port-{region}"), officers));
        }
    }
    let mut central: Vec<_> = (0..clients.agencies).map(|number| (Role::Agency, number)).collect();
    central.extend((0..clients.importers).map(|number| (Role::Importer, number)));
    central.extend((0..clients.auditors).map(|number| (Role::Auditor, number)));
    central.extend((0..clients.analysts).map(|number| (Role::Analyst, number)));
    central.extend((0..clients.supervisors).map(|number| (Role::Supervisor, number)));
    if world.gated {
        central.extend((0..clients.strangers).map(|number| (Role::Stranger, number)));
        central.push((Role::Personnel, 0));
        central.extend(world.outside.then_some((Role::Outsider, 0)));
        central.extend(world.passwords.then_some((Role::Clerk, 0)));
        central.extend((0..world.islands().len() as u64).map(|number| (Role::Port, number)));
    }
    central.extend(world.record_keeping.then_some((Role::RecordKeeper, 0)));
    central.extend(world.manifests.then_some((Role::Carrier, 0)));
    processes.push(("headquarters".to_string(), central));
    processes
}

/// What the clients of one process share.
#[derive(Clone)]
pub struct ClientEnv {
    pub network: Arc<Wire>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
}

/// A client of the whole cluster, with a certificate of its user in a gated world.
pub fn client_of(world: &World, user: &str, env: &ClientEnv, deadline: Duration) -> Option<Client> {
    client_at(world, user, (1..=world.nodes_at_start()).collect(), env, deadline)
}

/// A client of only these nodes.
pub fn client_at(world: &World, user: &str, nodes: Vec<u64>, env: &ClientEnv, deadline: Duration) -> Option<Client> {
    let config = Config {
        acknowledges: world.gated.then(people::banner),
        signing_key: people::signing_key(user).filter(|_| world.gated),
        ..config_of(world, user, nodes, deadline)
    };
    let network: Arc<dyn Network> = match people::certificate_name(user).filter(|_| world.gated) {
        Some(name) => env.network.shows(&name),
        None => env.network.clone(),
    };
    Client::connect(config, network, env.clock.clone(), env.entropy.clone()).ok().map(pinned)
}

/// A terminal's client of some nodes. Its certificate does not identify the user, and its session is kept in a store.
fn at_terminal(
    world: &World,
    user: &str,
    nodes: Vec<u64>,
    env: &ClientEnv,
    sessions: Arc<dyn SessionStore>,
) -> Option<Client> {
    let config = config_of(world, user, nodes, QUERY_DEADLINE);
    let network = env.network.shows(&people::terminal_name()?);
    Client::connect_with(config, network, env.clock.clone(), env.entropy.clone(), sessions).ok().map(pinned)
}

/// Turns node discovery off: the oracles assume that a client reaches only the nodes that it was configured with.
fn pinned(client: Client) -> Client {
    client.with_discovery(client::Discovery::Off)
}

fn config_of(world: &World, user: &str, nodes: Vec<u64>, deadline: Duration) -> Config {
    let endpoints = nodes.into_iter().map(host::address).collect();
    let purpose = if world.gated { people::purpose_of(user) } else { PURPOSE };
    Config {
        deadline,
        attempt: if user == regulars::READER { deadline } else { Duration::from_millis(1_000) },
        attempt_write: Duration::from_millis(2_000),
        ..Config::new(endpoints, user, people::agency_of(user), people::station_of(user), purpose)
    }
}

/// Runs both workloads of the record keepers. They share clients, since an account may have only a few sessions.
async fn keep_records(actor: Actor, env: ClientEnv) {
    let Some(colleague) = client_of(&actor.shared.world, people::RECORD_KEEPERS[1], &env, CALL_DEADLINE) else {
        actor.shared.trace.mark("a client without a configuration");
        return;
    };
    let rng = Rng::new(actor.shared.world.seed, mix(Role::RecordKeeper as u64 + 10, 1));
    let other =
        Actor { shared: actor.shared.clone(), client: actor.client.clone(), user: actor.user.clone(), rng, calls: 0 };
    drop(tokio::spawn(secondary::work(other, colleague.clone())));
    retention::work(actor, colleague, env).await;
}

/// The first agency and the first officer also run the regular travellers, since a bootstrap creates only a few accounts.
fn start_regulars(role: Role, actor: Actor, env: &ClientEnv) {
    match role {
        Role::Agency => drop(tokio::spawn(regulars::issue(actor))),
        Role::Officer => {
            let mut reader = actor.fork(0);
            if !actor.shared.world.gated
                && let Some(client) = client_of(&actor.shared.world, regulars::READER, env, QUERY_DEADLINE)
            {
                (reader.client, reader.user) = (client, regulars::READER.into());
            }
            drop(tokio::spawn(regulars::cross(actor, reader)));
        }
        _ => {}
    }
}

/// Runs the people of one process.
pub async fn work(shared: Shared, staff: Vec<(Role, u64)>, env: ClientEnv) {
    // The cluster is set up first.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    while shared.world.gated && !shared.founded.load(Ordering::Relaxed) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    // One client for both workloads of the supervisor, since an account may have only a few sessions.
    let has_edits = shared.world.edits && staff.contains(&(Role::Agency, 0));
    let chief = has_edits.then(|| client_of(&shared.world, people::CHIEF, &env, CALL_DEADLINE)).flatten();
    for (role, number) in staff {
        let makes_queries = matches!(role, Role::Officer | Role::Stranger | Role::Outsider | Role::Clerk);
        let deadline = if makes_queries { QUERY_DEADLINE } else { CALL_DEADLINE };
        let user = role.user(number);
        let existing = chief.clone().filter(|_| user == people::CHIEF);
        let Some(client) = existing.or_else(|| client_of(&shared.world, &user, &env, deadline)) else {
            shared.trace.mark("a client without a configuration");
            continue;
        };
        let rng = Rng::new(shared.world.seed, mix(role as u64 + 10, number));
        let actor = Actor { shared: shared.clone(), client, user, rng, calls: 0 };
        if shared.world.sharded.is_some() && number == 0 {
            start_regulars(role, actor.fork(0), &env);
        }
        if number == 0 && crate::topics::documents::is_in(&shared.world) {
            documents::start(role, &actor, &env);
        }
        if let Some(supervisor) = chief.clone().filter(|_| (role, number) == (Role::Agency, 0)) {
            drop(tokio::spawn(edits::work(actor.fork(93), supervisor)));
        }
        if let Some(archive) = shared.archive.clone().filter(|_| (role, number) == (Role::Auditor, 0)) {
            drop(tokio::spawn(receipts::work(actor.fork(89), archive)));
        }
        if vetting::is_in(&shared.world) && (role, number) == (Role::Agency, 0) {
            vetting::start(&shared, &env);
        }
        if names::is_in(&shared.world) && (role, number) == (Role::Agency, 0) {
            names::start(&shared, &env);
        }
        if trust::is_in(&shared.world) && (role, number) == (Role::Officer, 0) {
            trust::start_lanes(&actor);
        }
        if papers::is_in(&shared.world) && (role, number) == (Role::Agency, 0) {
            drop(tokio::spawn(papers::issue(actor.fork(229))));
        }
        if papers::is_in(&shared.world) && (role, number) == (Role::Officer, 0) {
            papers::start_lanes(&actor);
        }
        if arrivals::is_in(&shared.world) && role == Role::Carrier {
            drop(tokio::spawn(arrivals::work(actor.fork(97))));
        }
        if alerts::is_in(&shared.world) && !shared.world.gated && (role, number) == (Role::Officer, 0) {
            drop(tokio::spawn(alerts::raise_and_acknowledge(actor.fork(98), env.clone())));
        }
        if cleared_matches::is_in(&shared.world) && (role, number) == (Role::Officer, 0) {
            drop(tokio::spawn(cleared_matches::work(actor.fork(100), env.clone())));
        }
        if shared.world.checks_status && (role, number) == (Role::Agency, 0) {
            drop(tokio::spawn(status::work(actor.fork(99), env.clone())));
        }
        drop(match role {
            Role::Agency if shared.world.family == Family::Beyond => tokio::spawn(listed::work(actor, env.clone())),
            Role::Officer => tokio::spawn(officer::work(actor)),
            Role::Agency => tokio::spawn(agency::work(actor, number)),
            Role::Importer => tokio::spawn(importer::work(actor, number)),
            Role::Auditor => tokio::spawn(auditor::work(actor)),
            Role::Analyst => tokio::spawn(analyst::work(actor, env.clone())),
            Role::Supervisor => tokio::spawn(supervisor::work(actor, env.clone())),
            Role::Stranger => tokio::spawn(stranger::work(actor)),
            Role::Personnel => tokio::spawn(personnel::work(actor, env.clone())),
            Role::Outsider => tokio::spawn(stranger::work_as_outsider(actor)),
            Role::RecordKeeper => tokio::spawn(keep_records(actor, env.clone())),
            Role::Carrier => tokio::spawn(carrier::work(actor)),
            Role::Clerk => tokio::spawn(clerk::work(actor, env.clone())),
            Role::Port => tokio::spawn(port::work(actor, env.clone())),
        });
    }
    std::future::pending::<()>().await;
}
