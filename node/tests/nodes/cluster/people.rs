//! The founders of a test cluster, proposed directly to its directory, and their calls about users and privileges.
//!
//! `root` and `second` are national control officers, `sco` keeps accounts, `boss` supervises, `desk`, `opr`, `privacy`,
//! `head`, `jurist` and `custodian` administer. All are of CBP, which runs the system.

use std::collections::{BTreeMap, BTreeSet};

use model::access::function::Function;
use model::access::people::founding::proof;
use model::access::people::profile::{AccountState, AssignRight, Background, Profile, Standing};
use model::access::people::{Agency, Ceremony, Party, Personal};
use model::access::principal::{BackgroundKind, Category};
use model::access::session::{Handle, LogOnPath, banner_digest, digest_of};
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::base::codec;
use model::base::ids::{AgencyId, GroupId, NodeId, PortId, Purpose, RequestId, UserId, to_hex};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::command::envelope::{Caller, Envelope};
use model::command::people::founding::Bootstrap;
use model::command::people::session::BeginSession;
use model::command::{Command, Outcome};
use model::keys::seal::{Scope, Sealed};
use model::records::record::{Dataset, Stamp};
use portcullis_node::env::{SystemClock, SystemEntropy};
use proto::peer;
use proto::peer::peer_client::PeerClient;
use proto::v1;
use tonic::Status;
use tonic::transport::Channel;

use super::{CLUSTER, Cluster, keyring, new_id, request_as, until};
use Category::{ControlOfficer, General, Supervisor};
use Function::*;

const SECRET: &[u8] = b"the secret of the ceremony";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;
const ACCOUNT_FUNCTIONS: [Function; 7] =
    [UserRequest, UserCertify, UserSuspend, UserReinstate, UserClose, FunctionGrant, UserView];

fn user(text: &str) -> UserId {
    UserId::new(text).unwrap()
}

fn sealed(scope: Scope, plain: &[u8]) -> Sealed {
    let mut nonce = [0; 12];
    SystemEntropy.fill(&mut nonce);
    keyring().seal(scope, nonce, plain).unwrap()
}

/// A CBP user as the caller of a log entry.
pub fn caller(id: &str) -> Caller {
    Caller {
        user: user(id),
        agency: AgencyId::new("CBP").unwrap(),
        port: PortId::new("2404").unwrap(),
        purpose: Purpose::new("test").unwrap(),
        node: NodeId(1),
    }
}

/// The event of a request.
pub fn event(request: RequestId, caller: &Caller, now: UnixMillis) -> EventDraft {
    drafted(EventHeader::new(EventKind::Administration, request, caller, now))
}

fn drafted(header: EventHeader) -> EventDraft {
    let payload = sealed(Scope::Event(header.id), &EventPayload::default().to_cbor());
    EventDraft { payload, header, tokens: Vec::new() }
}

fn founder(id: &str, category: Category, functions: &[Function], now: UnixMillis) -> Profile {
    let before = now.before(DAY_MS);
    let stamp = Stamp { by: user("root"), at: before };
    let (control_officer, supervisors) = match category {
        ControlOfficer => (None, BTreeSet::new()),
        _ => (Some(user("sco")), BTreeSet::new()),
    };
    let cbp = AgencyId::new("CBP").unwrap();
    let right = |function: &Function| AssignRight { function: *function, agency: cbp.clone(), dataset: Dataset::Tecs };
    let assign = if id == "sco" { [PrimaryQuery, RecordView].iter().map(right).collect() } else { BTreeSet::new() };
    let personal = Personal { name: format!("Holder of {id}"), ..Personal::default() };
    let scope = Scope::Account(Party::User(user(id)).object());
    Profile {
        user: user(id),
        agency: cbp,
        category,
        state: AccountState::Active(stamp.clone()),
        standing: Standing {
            background: Some(Background { kind: BackgroundKind::Full, completed: before, adjudicated: true }),
            opr_hold: false,
            course_passed: Some(before),
            ncic_passed: functions.contains(&NcicQuery).then_some(before),
            certified_at: Some(before),
            national: true,
            foreign_service_national: false,
        },
        control_officer,
        supervisors,
        stations: BTreeSet::new(),
        datasets: BTreeSet::from([Dataset::Tecs]),
        roles: BTreeMap::new(),
        functions: functions.iter().map(|function| (*function, stamp.clone())).collect(),
        transactions: Vec::new(),
        frozen: false,
        assign,
        proposed_assign: None,
        certificates: BTreeSet::new(),
        personal: sealed(scope, &codec::encode(&personal).unwrap()),
        requested: stamp,
        last_activity: before,
        epoch: 0,
        version: 1,
    }
}

fn founders(now: UnixMillis) -> Vec<Profile> {
    let sco_functions = [ACCOUNT_FUNCTIONS.as_slice(), &[PrimaryQuery, RecordView]].concat();
    vec![
        founder("root", ControlOfficer, &ACCOUNT_FUNCTIONS, now),
        founder("second", ControlOfficer, &ACCOUNT_FUNCTIONS, now),
        founder("sco", ControlOfficer, &sco_functions, now),
        founder("boss", Supervisor, &[UserRequest, UserReinstate, UserView], now),
        founder("desk", General, &[UserApprove, AgreementDraft, AgencyAdministration, UserView, ReferenceTables], now),
        founder("opr", General, &[StandingRecord, UserSuspend, UserView, ReferenceTables], now),
        founder("privacy", General, &[AgreementReview, UserView], now),
        founder("head", General, &[AgreementApprove, AccessPolicies, UserView], now),
        founder("jurist", General, &[AccessPolicies, UserView], now),
        founder("custodian", General, &[MemorandumAccept, UserView], now),
    ]
}

/// How another member addresses a node's replica of the directory.
pub fn route_to(node: NodeId) -> peer::Route {
    peer::Route {
        epoch: Default::default(),
        cluster: CLUSTER.0.to_vec().into(),
        from: if node == NodeId(1) { 2 } else { 1 },
        to: node.0,
        group: GroupId::Directory.number(),
        clock_ms: SystemClock.now().0,
        key_check: keyring().check().0.to_vec().into(),
    }
}

impl Cluster {
    async fn found_by(&self, command: Command, request: RequestId) -> Outcome {
        self.inject(&Envelope { request, caller: None, decision: None, time: UnixMillis(0), command, signature: None })
            .await
    }

    /// Has the directory's leader propose an arbitrary entry, as any member can.
    pub async fn inject(&self, envelope: &Envelope) -> Outcome {
        let mut outcome = None;
        until("the directory has a leader", async || {
            for (node, address) in &self.members {
                if !self.running().contains(&(node.0 as usize)) {
                    continue;
                }
                let channel = Channel::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
                let envelope = codec::encode(envelope).unwrap().into();
                let epoch = self.node(node.0 as usize).groups().router().epoch().told().to_vec().into();
                let propose = peer::ProposeRequest { route: Some(peer::Route { epoch, ..route_to(*node) }), envelope };
                let reply = PeerClient::new(channel).propose(propose).await.unwrap().into_inner();
                if reply.fault.is_none() {
                    let found: Outcome = codec::decode(&reply.outcome).unwrap();
                    outcome = Some(found);
                    return true;
                }
            }
            false
        })
        .await;
        if let Some(front) = self.front {
            self.group(front, GroupId::Directory).linearize(super::DEADLINE).await.unwrap();
        }
        outcome.unwrap()
    }

    /// A gated cluster whose users each have a category, functions and datasets.
    pub fn staffed_by(staff: &[(&str, Category, &[Function], &[Dataset])]) -> Self {
        Self::staffed_also_at(&[], staff)
    }

    /// The same, with further stations for every user.
    pub fn staffed_also_at(stations: &[&str], staff: &[(&str, Category, &[Function], &[Dataset])]) -> Self {
        let (cluster, now) = (Self::gated(), SystemClock.now());
        let staff = staff.iter().map(|(id, category, functions, datasets)| Profile {
            stations: stations.iter().map(|code| PortId::new(code).unwrap()).chain([caller(id).port]).collect(),
            datasets: datasets.iter().copied().collect(),
            ..founder(id, *category, functions, now)
        });
        // Drop the last of the usual founders if the staff is too large.
        let room = model::base::limits::FOUNDERS_MAX - staff.len();
        cluster.found(founders(now).into_iter().take(room).chain(staff).collect());
        cluster
    }

    /// Starts and bootstraps a cluster.
    pub fn founded() -> Self {
        let cluster = Self::start();
        cluster.found(founders(SystemClock.now()));
        cluster
    }

    /// Like `founded`, with two records officers, `ann` and `bob`.
    pub fn founded_with_records_officers() -> Self {
        let (cluster, now) = (Self::start(), SystemClock.now());
        let officers = ["ann", "bob"].map(|id| founder(id, General, &[RetentionManage, LegalHold], now));
        cluster.found(founders(now).into_iter().chain(officers).collect());
        cluster
    }

    /// Starts a cluster with authentication, and bootstraps it with these users in addition to the founders. They all
    /// work at one station.
    pub fn gated_with(people: &[(&str, &[Function])]) -> Self {
        let cluster = Self::gated();
        let now = SystemClock.now();
        let at_work = |(id, functions): &(&str, &[Function])| Profile {
            stations: BTreeSet::from([PortId::new("2404").unwrap()]),
            ..founder(id, General, functions, now)
        };
        cluster.found(founders(now).into_iter().chain(people.iter().map(at_work)).collect());
        cluster
    }

    /// Like `gated_with`, but the founders work at that station too.
    pub fn gated_with_founders_at_work(people: &[(&str, &[Function])]) -> Self {
        let (cluster, now) = (Self::gated(), SystemClock.now());
        let others = people.iter().map(|(id, functions)| founder(id, General, functions, now));
        let at_work =
            |account: Profile| Profile { stations: BTreeSet::from([PortId::new("2404").unwrap()]), ..account };
        cluster.found(founders(now).into_iter().chain(others).map(at_work).collect());
        cluster
    }

    /// Like `gated_with_founders_at_work`, with supervisors who have all datasets.
    pub fn gated_with_supervisors_at_work(names: &[&str], functions: &[Function]) -> Self {
        let (cluster, now) = (Self::gated(), SystemClock.now());
        let others = names.iter().map(|id| Profile {
            datasets: Dataset::ALL.iter().copied().collect(),
            ..founder(id, Category::Supervisor, functions, now)
        });
        let at_work =
            |account: Profile| Profile { stations: BTreeSet::from([PortId::new("2404").unwrap()]), ..account };
        cluster.found(founders(now).into_iter().chain(others).map(at_work).collect());
        cluster
    }

    /// Begins a user's session, and returns its handle as sent in requests.
    pub fn signed_on(&self, who: &str) -> String {
        self.signed_on_by(who, LogOnPath::Certificate)
    }

    /// Begins a session by any log-on path, without checking its factors.
    pub fn signed_on_by(&self, who: &str, path: LogOnPath) -> String {
        self.begin_session(caller(who), path)
    }

    pub fn signed_on_at(&self, who: &str, station: &str) -> String {
        self.begin_session(Caller { port: PortId::new(station).unwrap(), ..caller(who) }, LogOnPath::Certificate)
    }

    fn begin_session(&self, caller: Caller, path: LogOnPath) -> String {
        let handle: Handle = [SystemEntropy.sixteen(), SystemEntropy.sixteen()].concat().try_into().unwrap();
        let now = self.clock(1).correct_time();
        let request = RequestId::new(now, SystemEntropy.sixteen());
        let header = EventHeader::new(EventKind::LogOn, request, &caller, now);
        let session = BeginSession {
            handle: digest_of(&handle),
            station: caller.port.clone(),
            path,
            certificate: None,
            banner: banner_digest(),
            event: drafted(header),
        };
        let command = Command::BeginSession(session);
        let (caller, time) = (Some(caller), UnixMillis(0));
        let envelope = Envelope { request, caller, decision: None, time, command, signature: None };
        let begun = self.runtime.block_on(self.inject(&envelope));
        assert!(matches!(begun, Outcome::Changed(_)), "{begun:?}");
        to_hex(&handle)
    }

    fn found(&self, founders: Vec<Profile>) {
        let (cluster, now, caller) = (self, SystemClock.now(), caller("root"));
        let agency = Agency {
            id: caller.agency.clone(),
            name: "Customs and Border Protection".into(),
            external: false,
            operator: true,
            national: BTreeSet::from([user("root"), user("second")]),
            accepts_level_one: true,
            active: true,
            epoch: 0,
            version: 1,
        };
        let request = new_id();
        let event = event(request, &caller, now);
        let bootstrap = Bootstrap { proof: proof(SECRET), agency, roles: Vec::new(), founders, event };
        cluster.runtime.block_on(async {
            let ceremony = Command::InitialiseCeremony(Ceremony::of(SECRET));
            let set = cluster.found_by(ceremony, RequestId([0; 16])).await;
            assert!(matches!(set, Outcome::Done(())), "{set:?}");
            let mut founded = None;
            // The directory may not know the cluster's constants yet.
            until("the cluster is founded", async || {
                let outcome = cluster.found_by(Command::Bootstrap(bootstrap.clone()), request).await;
                let done = matches!(outcome, Outcome::Changed(_));
                founded = Some(outcome);
                done
            })
            .await;
        });
    }
}

/// A user who calls a node.
#[derive(Clone)]
pub struct Person {
    channel: Channel,
    user: String,
    agency: String,
    purpose: String,
    /// Instead of the usual port.
    station: Option<String>,
    /// The session handle, if authentication is enabled.
    session: Option<String>,
}

/// Calls a service as a user.
macro_rules! call {
    ($person:expr, $module:ident :: $client:ident . $method:ident ( $message:expr )) => {{
        let person: &$crate::cluster::people::Person = $person;
        let request = person.request($message);
        proto::v1::$module::$client::new(person.channel()).$method(request).await.map(|answer| answer.into_inner())
    }};
}
#[allow(unused_imports, reason = "each test uses its part")]
pub(crate) use call;

impl Person {
    /// A user of CBP.
    pub fn new(channel: &Channel, user: &str) -> Self {
        Self::of(channel, user, "CBP")
    }

    /// A user of an agency.
    pub fn of(channel: &Channel, user: &str, agency: &str) -> Self {
        let (channel, purpose) = (channel.clone(), "test".to_string());
        Self { channel, user: user.into(), agency: agency.into(), purpose, station: None, session: None }
    }

    /// This user in a session, with a purpose.
    pub fn in_session(self, handle: &str, purpose: &str) -> Self {
        Self { session: Some(handle.to_string()), ..self }.for_purpose(purpose)
    }

    /// This user at another station.
    pub fn at_station(self, station: &str) -> Self {
        Self { station: Some(station.to_string()), ..self }
    }

    /// This user with another purpose.
    pub fn for_purpose(self, purpose: &str) -> Self {
        Self { purpose: purpose.to_string(), ..self }
    }

    pub fn channel(&self) -> Channel {
        self.channel.clone()
    }

    pub fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = request_as((&self.user, &self.agency, &self.purpose), message);
        if let Some(station) = &self.station {
            request.metadata_mut().insert(proto::metadata::PORT, station.parse().unwrap());
        }
        if let Some(session) = &self.session {
            request.metadata_mut().insert(proto::metadata::SESSION, session.parse().unwrap());
        }
        request
    }

    /// Reads an account.
    pub async fn sees(&self, user_id: &str) -> Result<v1::UserRecord, Status> {
        call!(self, users_client::UsersClient.get(v1::GetUserRequest { user: user_id.into() }))
    }

    /// Changes a given version of an account.
    pub async fn changes_from(
        &self,
        user_id: &str,
        expected_version: u64,
        change: v1::change_user_request::Change,
    ) -> Result<v1::ChangeResponse, Status> {
        let (request_id, user) = (new_id().to_string(), user_id.to_string());
        let message = v1::ChangeUserRequest { request_id, user, expected_version, change: Some(change) };
        call!(self, users_client::UsersClient.change(message))
    }

    /// Changes the current version of an account.
    pub async fn changes(
        &self,
        user_id: &str,
        change: v1::change_user_request::Change,
    ) -> Result<v1::ChangeResponse, Status> {
        let version = Person { user: "root".into(), agency: "CBP".into(), ..self.clone() }.sees(user_id).await?.version;
        self.changes_from(user_id, version, change).await
    }

    /// Requests an account with `sco` as its control officer.
    pub async fn requests(&self, user_id: &str, agency: &str) -> Result<v1::ChangeResponse, Status> {
        let personal = v1::Personal { name: "Ann Lee".into(), contact: "ann@example".into(), ..Default::default() };
        let message = v1::RequestUserRequest {
            request_id: new_id().to_string(),
            user: user_id.into(),
            agency: agency.into(),
            category: "general".into(),
            control_officer: "sco".into(),
            supervisors: if agency == "CBP" { vec!["boss".into()] } else { Vec::new() },
            stations: vec!["2404".into()],
            datasets: vec!["tecs".into()],
            certificates: vec![format!("CN={user_id}")],
            personal: Some(personal),
        };
        call!(self, users_client::UsersClient.request(message))
    }
}

/// The stable code of a refusal, and the rule that its text begins with.
pub fn refused<T: std::fmt::Debug>(answer: Result<T, Status>) -> String {
    let status = answer.expect_err("it is refused");
    let code = status.metadata().get(proto::metadata::CODE).unwrap().to_str().unwrap().to_string();
    match status.message().split_once(':') {
        Some((rule, _)) if rule.starts_with('R') => format!("{code} {rule}"),
        _ => code,
    }
}
