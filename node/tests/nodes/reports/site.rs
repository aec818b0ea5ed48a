//! One node whose clock moves only when a test says so, and the calls that the tests of reports share.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::access::function::Function;
use model::access::grants::Grants;
use model::access::principal::{ClassId, Principal};
use model::base::ids::{ClusterId, NodeId, RequestId};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::level::Level;
use model::command::envelope::Caller;
use model::records::record::Dataset;
use portcullis_node::Node;
use portcullis_node::config::{Config, Start};
use portcullis_node::cut::{Cut, Cuts};
use portcullis_node::env::{Env, SystemEntropy};
use proto::v1;
use proto::v1::primary_client::PrimaryClient;
use proto::v1::reports_client::ReportsClient;
use proto::v1::upgrades_client::UpgradesClient;
use raft::storage::memory::MemoryEngine;
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::cluster::{DEADLINE, free_address, node_config, request_as, until};

/// User, agency and port.
pub type Who = (&'static str, &'static str, &'static str);

pub const OFFICER: Who = ("officer", "CBP", "2404");
pub const BOSTON: Who = ("officer", "CBP", "0401");
pub const CHIEF: Who = ("chief", "CBP", "2404");
pub const AGENT: Who = ("agent", "ICE", "2404");
/// Sees only the records of their own agency.
pub const TRAINEE: Who = ("trainee", "ICE", "2404");
/// Has only the dataset tecs.
pub const CLERK: Who = ("clerk", "CBP", "2404");

fn visibility_filter(caller: &Caller) -> Cut {
    let user = caller.user.as_str();
    let grants = Grants::of(&Principal {
        datasets: Dataset::ALL.iter().copied().filter(|it| user != CLERK.0 || *it == Dataset::Tecs).collect(),
        classes: [ClassId::members(&caller.agency)].into(),
        level_one: user != TRAINEE.0,
        ..Principal::of_nothing(caller.user.clone(), caller.agency.clone())
    });
    let function = if caller.purpose.as_str() == "primary" { Function::PrimaryQuery } else { Function::SubjectQuery };
    Cut::Gated { grants: Arc::new(grants), function, second: None }
}

pub fn time(text: &str) -> UnixMillis {
    UnixMillis::read("time", text).unwrap()
}

pub fn by<T>((user, agency, port): Who, message: T) -> Request<T> {
    let mut request = request_as((user, agency, if user == OFFICER.0 { "primary" } else { "desk" }), message);
    request.metadata_mut().insert(proto::metadata::PORT, port.parse().unwrap());
    request.set_timeout(DEADLINE);
    request
}

/// A request from words such as `traffic by=day port=2404`.
pub fn query(words: &str) -> v1::ManagementReportRequest {
    let field = |name: &str| words.split(' ').find_map(|it| it.strip_prefix(name)).unwrap_or_default().to_owned();
    let [report, port, first_day, last_day, by, saved_as] = ["", "port=", "first=", "last=", "by=", "as="].map(field);
    v1::ManagementReportRequest { report, port, first_day, last_day, by, saved_as }
}

pub struct SetClock(AtomicU64);

impl Clock for SetClock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.0.load(Ordering::SeqCst))
    }
}

pub struct Site {
    pub node: Node,
    pub channel: Channel,
    pub clock: Arc<SetClock>,
}

impl Site {
    /// A new node in memory, at noon on 31 March 2026.
    pub async fn new() -> Self {
        let env = Env::in_memory(Arc::new(MemoryEngine::default()));
        Self::start(env, free_address(), Level::NEWEST, time("2026-03-31T12:00:00Z")).await
    }

    pub async fn start(env: Env, address: String, level: Level, now: UnixMillis) -> Self {
        let members = [(NodeId(1), address.clone())].into();
        let start = Start::First { cluster: ClusterId([8; 16]), members, records_groups: 2 };
        let config = Config {
            port: "test".into(),
            level,
            cuts: Cuts::by(visibility_filter),
            ..node_config(NodeId(1), &address, start)
        };
        let clock = Arc::new(SetClock(now.0.into()));
        let node = Box::pin(Node::start(config, Env { clock: clock.clone(), ..env })).await.unwrap();
        let at_level = || node.groups().iter().all(|it| it.read(|state| state.level()).unwrap() >= level);
        until("the node is ready", async || node.ready()).await;
        let channel = Channel::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
        let raise = by(CHIEF, v1::RaiseLevelRequest { level: level.0.into() });
        UpgradesClient::new(channel.clone()).raise(raise).await.unwrap();
        until("the level is in force", async || at_level()).await;
        Self { node, channel, clock }
    }

    pub fn set_time(&self, now: UnixMillis) {
        self.clock.0.store(now.0, Ordering::SeqCst);
    }

    pub fn pass(&self, minutes: u64) {
        self.set_time(self.clock.now().after(minutes * 60_000));
    }

    pub fn id(&self) -> RequestId {
        RequestId::new(self.clock.now(), SystemEntropy.sixteen())
    }

    /// Whether reports count all crossings from the index.
    pub fn is_tallied(&self) -> bool {
        let routing = self.node.groups().routing().unwrap();
        routing.shares().all(|it| it.read(|state| state.untallied(it.slots())).is_ok_and(|slots| slots.is_empty()))
    }

    pub async fn report(&self, who: Who, words: &str) -> Result<v1::ManagementReport, Status> {
        Ok(ReportsClient::new(self.channel.clone()).generate(by(who, query(words))).await?.into_inner())
    }

    /// The rows and the total of a complete report, as `key 1 2 | total 1 2`.
    pub async fn table(&self, who: Who, words: &str) -> String {
        let report = self.report(who, words).await.unwrap();
        assert!(report.incomplete.is_empty(), "{report:?}");
        let rows = report.rows.into_iter().map(|row| (row.key, row.values)).chain([("total".into(), report.total)]);
        let cell = |line: String, value: &String| line + " " + if value.is_empty() { "-" } else { value.as_str() };
        rows.map(|(key, values)| values.iter().fold(key, cell)).collect::<Vec<_>>().join(" | ")
    }

    pub async fn inspect(&self, who: Who, name: &str) -> v1::InspectResponse {
        let request = v1::InspectRequest { lane: "1".into(), travellers: vec![traveller(name)], ..Default::default() };
        PrimaryClient::new(self.channel.clone()).inspect(by(who, request)).await.unwrap().into_inner()
    }

    /// Records a crossing at a lane, and returns the case that it opens.
    pub async fn dispose(&self, who: Who, name: &str, disposition: &str) -> Option<String> {
        let decided = v1::Disposition {
            traveller: Some(traveller(name)),
            disposition: disposition.into(),
            referral: if disposition == "referred" { "customs" } else { "" }.into(),
            ..Default::default()
        };
        let request = v1::DisposeRequest {
            request_id: self.id().to_string(),
            encounter: self.inspect(who, name).await.encounter,
            lane: "1".into(),
            direction: if disposition == "departed" { "outbound" } else { "inbound" }.into(),
            travellers: vec![decided],
            ..Default::default()
        };
        let done = PrimaryClient::new(self.channel.clone()).dispose(by(who, request)).await.unwrap();
        done.into_inner().cases.pop().map(|case| case.id)
    }
}

pub const BORN: &str = "1980-02-03";

fn traveller(name: &str) -> v1::Traveller {
    v1::Traveller { name: name.into(), birth_date: BORN.into(), ..Default::default() }
}
