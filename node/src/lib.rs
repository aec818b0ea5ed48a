//! A node of the cluster. [`Node::start`] is the one way to start it: for `main`, for tests and for the simulation.

// The future of a call holds those of its steps, each within its span.
#![recursion_limit = "256"]

pub mod audit;
pub mod backup;
mod bootstrap;
pub mod config;
pub mod cut;
mod deadlines;
pub mod env;
mod error;
mod gate;
mod gather;
#[cfg(feature = "rocksdb")]
pub mod gauges;
mod http;
mod identity;
#[cfg(feature = "rocksdb")]
pub mod inspect;
mod island;
pub mod journal;
mod keys;
mod level;
pub mod metrics;
mod near;
mod notices;
mod passwords;
mod placement;
mod question;
mod records;
mod replica;
mod scale;
mod searches;
mod services;
mod started;
#[cfg(feature = "rocksdb")]
pub mod traces;
mod vitals;
mod wire;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use model::certificate::CertificateName;
use model::command::cluster::{ClusterInfo, NodeInfo};
use model::command::root_key::HoldRootKeys;
use model::envelope::Caller;
use model::error::Invalid;
use model::ids::{AgencyId, ClusterId, Epoch, GroupId, NodeId, PortId, Purpose, RequestId, UserId};
use model::level::Level;
use model::limits::CONNECTION_REQUESTS_MAX;
use model::root_register::RootFault;
use model::time::Clock;
use proto::peer::peer_server::PeerServer;
use proto::transport::Accepted;
use raft::groups::{Groups, StartError};
use raft::network::{PEER_MESSAGE_BYTES_MAX, PeerService, Router};
use raft::storage::StorageError;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::codegen::http::{Response, header};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

pub use crate::passwords::WAITING_MAX as PASSWORDS_WAITING_MAX;
pub use crate::searches::WAITING_MAX as SEARCHES_WAITING_MAX;
pub use crate::services::other_world;

use crate::audit::Pipeline;
use crate::backup::{Backups, Keeper};
use crate::config::{Config, Start, groups_of};
use crate::deadlines::Sweeper;
use crate::env::{BoxFuture, Env, Listener, Network};
use crate::gate::{Admission, Authority, Denials, Gate, Spending, Summaries, Teller};
use crate::identity::{Identity, IdentityError};
use crate::island::Island;
use crate::keys::Keys;
use crate::metrics::Metrics;
use crate::near::Colleagues;
use crate::notices::Notices;
use crate::passwords::Passwords;
use crate::placement::Reconciler;
use crate::records::Records;
use crate::scale::{LogKeeper, Mover, Replicas, Starter};
use crate::services::{Api, Parts};
use crate::started::Started;

/// How long a joining node waits for the member that it asks, which may be starting too.
const JOIN_DEADLINE: Duration = Duration::from_secs(10);
/// Between two attempts.
const JOIN_PAUSE: Duration = Duration::from_millis(500);
/// Between two looks at the node's health.
const HEALTH_PAUSE: Duration = Duration::from_millis(250);
/// What is stored is read at each such look only, as long as all is well: it seldom changes, and an idle node pays for every read.
const STORED_EVERY: u64 = 8;
/// How long calls under way may take when the node stops.
const DRAIN: Duration = Duration::from_secs(3);
/// How long what they left to be written down may take then.
const LAST_WORDS: Duration = Duration::from_secs(3);

/// Why a node did not start, or stopped.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Groups(StartError),
    #[error("cannot listen on {address}: {reason}")]
    Listen { address: String, reason: String },
    #[error("cannot get the cluster ID from the member at {address}: {reason}")]
    Join { address: String, reason: String },
    #[error("cannot open the search index of {group}: {reason}")]
    Index { group: GroupId, reason: String },
    #[error("metrics: {0}")]
    Metrics(String),
    #[error("access: {0}")]
    Access(String),
    #[error("TLS: {0}")]
    Channel(String),
    #[error("{0}")]
    RootKeys(RootFault),
    #[error("this is {expected}, and its certificate names {}; issue one for this node", found.join(", "))]
    OtherCertificate { expected: CertificateName, found: Vec<String> },
    #[error("the services ended: {reason}")]
    Unserved { reason: String },
    #[error("{group} has stopped: {reason}")]
    Failed { group: GroupId, reason: String },
}

impl NodeError {
    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Identity(
                IdentityError::OtherNode { .. } | IdentityError::OtherCluster { .. } | IdentityError::OtherKey { .. },
            )
            | Self::RootKeys(_) => 4,
            Self::Channel(_) | Self::OtherCertificate { .. } => 2,
            Self::Storage(_) | Self::Identity(_) | Self::Groups(_) | Self::Failed { .. } => 3,
            _ => 1,
        }
    }
}

/// A running node.
pub struct Node {
    groups: Groups,
    api: Api,
    stopping: CancellationToken,
    tasks: TaskTracker,
    /// Cancelled once no call is served any more, and what writes down then what calls left.
    served: CancellationToken,
    keepers: TaskTracker,
    address: String,
    /// Why the services ended by themselves.
    unserved: Arc<OnceLock<String>>,
}

impl Node {
    /// Starts a node: storage, groups, search, audit, services, in this order. Returns once it listens.
    ///
    /// Boxed, so that the node is compiled once, here, and not in each crate that starts one.
    pub fn start(config: Config, env: Env) -> BoxFuture<'static, Result<Self, NodeError>> {
        let mut seed = [0; 8];
        env.entropy.fill(&mut seed);
        // Election timeouts are drawn from this seed, in production as in the simulation.
        let seed = u64::from_le_bytes(seed);
        Box::pin(raft::Seeded::scope(seed, Self::start_seeded(config, env, seed)))
    }

    async fn start_seeded(config: Config, env: Env, seed: u64) -> Result<Self, NodeError> {
        let unregistered = |error: prometheus::Error| NodeError::Metrics(error.to_string());
        let metrics = Metrics::new(config.searches).map_err(unregistered)?;
        metrics.introduce(&config).map_err(unregistered)?;
        let identity = identify(&config, &env, &metrics).await?;
        let expected = CertificateName::node(identity.cluster, config.node);
        if !config.names.is_empty() && !config.names.contains(&expected.to_string()) {
            return Err(NodeError::OtherCertificate { expected, found: config.names });
        }
        let listener = listen(&*env.network, config.bind.as_ref().unwrap_or(&config.listen)).await?;
        let http = match &config.http {
            Some(address) => Some(listen(&*env.open_network, address).await?),
            None => None,
        };
        let address = listener.address().unwrap_or_else(|_| config.listen.clone());
        let ground = ground(&env, &metrics);
        let router = Router::new(
            (identity.cluster, identity.epoch),
            config.node,
            config.keyring.check(),
            config.listen.clone(),
            ground,
        );
        let site = config::site(&config.region, &config.zone, &config.port);
        router.present(|presence| (presence.site, presence.level) = (site, Some(config.level)));
        let group_metrics = (metrics.log.clone(), metrics.groups.clone());
        let members = match &config.start {
            Start::First { members, .. } => members.values().cloned().collect(),
            Start::Join(member) => [member.clone()].into(),
            Start::Known => Default::default(),
        };
        let storage = env.storage.clone();
        let groups = Groups::start(&identity.groups, storage, router, members, config.timings, group_metrics)
            .await
            .map_err(NodeError::Groups)?;
        let directory = groups.get(GroupId::Directory).map_err(|error| NodeError::Access(error.to_string()))?.clone();
        let (clock, entropy) = (env.clock.clone(), env.entropy.clone());
        let keys = Keys::new(config.keyring.clone(), directory.clone(), clock, entropy, metrics.keys.clone());
        refuse_other_root_keys(&keys)?;
        let records = Records::new(keys.clone());
        let (stopping, tasks) = (CancellationToken::new(), TaskTracker::new());
        let (served, keepers) = (CancellationToken::new(), TaskTracker::new());
        let tables = env.tables.clone();
        tasks.spawn(keys.clone().keep_resealed(directory.clone(), stopping.clone()).boxed());
        tasks.spawn(keys.clone().keep(stopping.clone()).boxed());
        let (seen, (denials, told)) = (metrics.seen.clone(), Denials::new(metrics.denials.clone()));
        let authority = match config.gated {
            false => None,
            true => {
                let (seen, metrics) = (seen.clone(), metrics.access.clone());
                let authority = Authority::new(directory.clone(), env.policies.clone(), seen, metrics);
                Some(Arc::new(authority.map_err(|error| NodeError::Access(error.to_string()))?))
            }
        };
        tasks.spawn(seen.keep(directory.clone(), stopping.clone()).boxed());
        let (entropy, steps) = (env.entropy.clone(), env.steps.clone());
        let home = (groups.clone(), config.region.clone());
        let pipeline = Pipeline::start(home, keys.clone(), (entropy, steps), metrics.audit.clone());
        let times = config.capacity.budget_factor;
        let (spending, shown) = Spending::new(directory.clone(), times, metrics.spending.clone());
        keepers.spawn(spending.clone().keep(shown, served.clone()).boxed());
        let teller = Teller {
            directory: directory.clone(),
            pipeline: pipeline.clone(),
            clock: env.clock.clone(),
            entropy: env.entropy.clone(),
            caller: of_the_node(config.node, &config.port).map_err(|error| NodeError::Access(error.to_string()))?,
        };
        let backups = env.vault.as_ref().map(|_| Backups::default());
        if let Some((vault, backups)) = env.vault.clone().zip(backups.clone()) {
            let keeper = Keeper {
                groups: groups.clone(),
                keys: keys.clone(),
                vault,
                schedule: config.backups,
                work: env.work,
                events: (pipeline.clone(), env.entropy.clone(), teller.caller.clone()),
                backups,
                metrics: metrics.of_backups().map_err(unregistered)?,
            };
            tasks.spawn(keeper.keep(stopping.clone()).boxed());
        }
        tasks.spawn(metrics.vitals.clone().keep(groups.clone(), config.disk_reserve, stopping.clone()).boxed());
        if let Some(gauges) = env.gauges.clone() {
            tasks.spawn(metrics.vitals.clone().keep_reading((gauges, env.work), stopping.clone()).boxed());
        }
        let started = Started {
            pipeline: pipeline.clone(),
            keys,
            caller: teller.caller.clone(),
            id: RequestId::new(env.clock.now(), env.entropy.sixteen()),
            settings: format!("{config:?}"),
        };
        tasks.spawn(started.keep(stopping.clone()).boxed());
        let (clock, entropy, caller) = (env.clock.clone(), env.entropy.clone(), teller.caller.clone());
        let reconciler = Reconciler { groups: groups.clone(), pipeline: pipeline.clone(), clock, entropy, caller };
        let (node_caller, mut island) = (teller.caller.clone(), None);
        // Without a gate nobody could authorise one.
        if config.gated && !env.spools.is_empty() {
            let ground = island::Ground {
                groups: groups.clone(),
                pipeline: pipeline.clone(),
                clock: env.clock.clone(),
                entropy: env.entropy.clone(),
                caller: teller.caller.clone(),
                limits: config.island,
                metrics: metrics.island.clone(),
            };
            let (own, waiting) = Island::open(ground, &env.spools).await;
            keepers.spawn(own.clone().keep_spooling(waiting, served.clone()).boxed());
            tasks.spawn(own.clone().keep_handing_over(stopping.clone()).boxed());
            tasks.spawn(own.clone().keep_watch(stopping.clone()).boxed());
            tasks.spawn(own.clone().keep_drilling(stopping.clone()).boxed());
            island = Some(own);
        }
        tasks.spawn(reconciler.keep(stopping.clone()).boxed());
        let admission = Admission::new(config.capacity, metrics.admission.clone());
        let summaries = Summaries {
            pipeline: pipeline.clone(),
            clock: env.clock.clone(),
            entropy: env.entropy.clone(),
            node: teller.caller.clone(),
        };
        keepers.spawn(admission.clone().summarise(summaries, served.clone()).boxed());
        let sweeper = Sweeper {
            pipeline: pipeline.clone(),
            clock: env.clock.clone(),
            entropy: env.entropy.clone(),
            caller: teller.caller.clone(),
        };
        let replicas = Replicas::default();
        let logs = LogKeeper {
            groups: groups.clone(),
            ring: config.keyring.clone(),
            witnesses: (config.witnesses.clone(), env.open_network.clone()),
            metrics: metrics.publish.clone(),
            events: (pipeline.clone(), env.entropy.clone(), teller.caller.clone()),
        };
        let mut starter = Starter {
            groups: groups.clone(),
            replicas: replicas.clone(),
            records: records.clone(),
            sweeper,
            indexes: env.indexes.clone(),
            tables: tables.clone(),
            metrics: metrics.search.clone(),
            indexing: (env.work, config.index_linger),
            logs,
            started: Default::default(),
            tasks: tasks.clone(),
            stopping: stopping.clone(),
        };
        groups.iter().try_for_each(|group| starter.start(group))?;
        tasks.spawn(raft::Seeded::scope(seed.rotate_left(32), starter.keep(directory)).boxed());
        tasks.spawn(Mover::new(groups.clone(), replicas.clone(), env.work).keep(stopping.clone()).boxed());
        keepers.spawn(denials.clone().keep(told, teller, served.clone()).boxed());
        let (notices, asked) = Notices::new(metrics.notices_lost.clone());
        keepers.spawn(notices.clone().keep(asked, groups.clone(), served.clone()).boxed());
        let (looks_back, written) = services::LooksBack::new(metrics.looks_back.clone());
        let api = Api::new(Parts {
            admission,
            gate: Gate::new((identity.cluster, config.node), env.clock.clone(), env.entropy.clone(), authority)
                .with_cuts(config.cuts.clone())
                .with_card_policies(config.card_policies.clone()),
            denials: denials.clone(),
            spending,
            groups: groups.clone(),
            replicas,
            pipeline,
            island,
            backups,
            journal: env.journal.clone(),
            passwords: Passwords::new(records.keys().clone(), env.work, metrics.hashing.clone()),
            records,
            metrics: metrics.clone(),
            tables,
            policies: env.policies.clone(),
            searches: metrics.searches.clone(),
            colleagues: Colleagues::default(),
            notices,
            inquiries: Arc::new(tokio::sync::Semaphore::new(services::INQUIRIES_MAX)),
            looks_back,
            work: env.work,
            stopping: stopping.clone(),
            keepers: keepers.clone(),
        });
        tasks.spawn(api.clone().keep_looking_back(written).boxed());
        tasks.spawn(api.clone().keep_calibrated(node_caller.clone()).boxed());
        tasks.spawn(api.clone().keep_judging(node_caller).boxed());
        tasks.spawn(api.clone().keep_ending_sessions().boxed());
        if let Start::First { members, .. } = &config.start {
            groups.initialise(&identity.groups, members).await.map_err(NodeError::Groups)?;
        }
        let info = ClusterInfo {
            cluster: identity.cluster,
            records_groups: identity.groups.iter().filter(|group| group.is_records()).count() as u16,
            audit_groups: 1,
        };
        let me = NodeInfo {
            node: config.node,
            address: config.listen.clone(),
            region: config.region.clone(),
            port: config.port.clone(),
        };
        let held = HoldRootKeys { node: config.node, keys: config.keyring.root_marks() };
        tasks
            .spawn(bootstrap::run(groups.clone(), info, (me, held), config.ceremony.clone(), stopping.clone()).boxed());
        tasks.spawn(level::keep(groups.clone(), (identity.clone(), env.storage.clone()), stopping.clone()).boxed());
        let unserved = Arc::new(OnceLock::new());
        let clock = env.clock.clone();
        tasks.spawn(serve(listener, groups.clone(), api.clone(), clock, stopping.clone(), unserved.clone()).boxed());
        if let Some(http) = http {
            tasks.spawn(http::serve(http, api.clone(), stopping.clone().cancelled_owned()).boxed());
        }
        let version = env!("CARGO_PKG_VERSION");
        tracing::info!(event = "start", version, node = %config.node, cluster = %identity.cluster, %address, "node started");
        Ok(Self { groups, api, stopping, tasks, served, keepers, address, unserved })
    }

    /// Where the node listens.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Whether every group has a leader and this node serves.
    pub fn ready(&self) -> bool {
        self.api.ready()
    }

    /// The node's replicas, for whoever watches them.
    pub fn groups(&self) -> &Groups {
        &self.groups
    }

    /// The node's metrics, as `/metrics` gives them.
    pub fn metrics(&self) -> Result<String, NodeError> {
        self.metrics_of(|_| true)
    }

    /// The same of some of them, by their names: for whoever looks often.
    pub fn metrics_of(&self, wanted: impl Fn(&str) -> bool) -> Result<String, NodeError> {
        self.api.0.metrics.text_of(wanted).map_err(|error| NodeError::Metrics(error.to_string()))
    }

    /// Returns when a group has stopped by itself, since its storage failed and going on could lose data, when
    /// another root key is in force than this node has, or when nothing is served any more.
    pub async fn failed(&self) -> NodeError {
        let mut look = 0;
        loop {
            if let Some(reason) = self.unserved.get() {
                return NodeError::Unserved { reason: reason.clone() };
            }
            for group in self.groups.iter() {
                if let Some(reason) = group.failure() {
                    return NodeError::Failed { group: group.id(), reason };
                }
            }
            if look == 0
                && let Err(error) = refuse_other_root_keys(self.api.0.records.keys())
            {
                return error;
            }
            look = (look + 1) % STORED_EVERY;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Stops in order: no new calls, leadership handed over, state flushed, so that nothing is left to replay.
    pub async fn stop(self) -> Result<(), NodeError> {
        // Leadership first, while the services still answer: clients are sent on instead of cut off.
        // All groups at once: where nobody is left to take over, each waits for its attempt to end.
        futures_util::future::join_all(self.groups.iter().map(|group| group.step_down())).await;
        self.stopping.cancel();
        self.tasks.close();
        if tokio::time::timeout(DRAIN, self.tasks.wait()).await.is_err() {
            tracing::warn!("calls under way did not end in time and are cut off");
        }
        self.served.cancel();
        self.keepers.close();
        if tokio::time::timeout(LAST_WORDS, self.keepers.wait()).await.is_err() {
            tracing::warn!("timed out recording denials, rate-limit events or quota usage");
        }
        self.groups
            .stop()
            .await
            .map_err(|error| NodeError::Failed { group: GroupId::Directory, reason: error.to_string() })?;
        tracing::info!("node stopped");
        Ok(())
    }
}

/// A node without the root key in force can read nothing that is sealed from now on, and would seal what others
/// cannot keep.
fn refuse_other_root_keys(keys: &Keys) -> Result<(), NodeError> {
    match keys.root_fault() {
        Ok(Some(fault)) if fault.is_final() => Err(NodeError::RootKeys(fault)),
        // That the directory cannot be read is told by its group.
        _ => Ok(()),
    }
}

/// On whose behalf a node records what it does by itself.
fn of_the_node(node: NodeId, port: &str) -> Result<Caller, Invalid> {
    Ok(Caller {
        user: UserId::new("cluster")?,
        agency: AgencyId::new("cluster")?,
        port: PortId::new(port)?,
        purpose: Purpose::new("access")?,
        node,
    })
}

/// Who the node is: from its data directory, or, if that is new, from the command line or a member.
async fn identify(config: &Config, env: &Env, metrics: &Metrics) -> Result<Identity, NodeError> {
    let engine = &*env.storage;
    let known = Identity::read(engine, config.node)?;
    let identity = match (known, &config.start) {
        (Some(identity), Start::First { cluster, .. }) => {
            identity.expect_cluster(engine, *cluster)?;
            identity.expect_key(engine, config.keyring.check())?;
            return Ok(identity);
        }
        (Some(identity), _) => {
            identity.expect_key(engine, config.keyring.check())?;
            return Ok(identity);
        }
        (None, Start::Known) => return Err(IdentityError::New { place: engine.place() }.into()),
        (None, Start::First { cluster, records_groups, .. }) => {
            let (key_check, groups) = (config.keyring.check(), groups_of(*records_groups));
            Identity {
                format: Level::FIRST,
                cluster: *cluster,
                epoch: Epoch::FOUNDED,
                node: config.node,
                key_check,
                groups,
            }
        }
        (None, Start::Join(address)) => join(config, env, metrics, address).await?,
    };
    identity.write(engine)?;
    Ok(identity)
}

fn ground(env: &Env, metrics: &Metrics) -> raft::network::Ground {
    let mut start = [0; 8];
    env.entropy.fill(&mut start);
    raft::network::Ground {
        network: env.network.clone(),
        clock: env.clock.clone(),
        metrics: metrics.peers.clone(),
        start: u64::from_le_bytes(start),
    }
}

async fn join(config: &Config, env: &Env, metrics: &Metrics, address: &str) -> Result<Identity, NodeError> {
    let failed = |reason: String| NodeError::Join { address: address.to_string(), reason };
    let key_check = config.keyring.check();
    let nobody = (ClusterId([0; 16]), Epoch::FOUNDED);
    let router = Router::new(nobody, config.node, key_check, config.listen.clone(), ground(env, metrics));
    let end = tokio::time::Instant::now() + JOIN_DEADLINE;
    let reply = loop {
        match router.describe(address, JOIN_DEADLINE).await {
            Err(status) if status.code() == tonic::Code::Unavailable && tokio::time::Instant::now() < end => {
                tracing::info!(address, reason = status.message(), "the member is asked again");
                tokio::time::sleep(JOIN_PAUSE).await;
            }
            reply => break reply.map_err(|status| failed(status.message().into()))?,
        }
    };
    let epoch = <[u8; 16]>::try_from(reply.epoch.as_ref()).map_or(Epoch::FOUNDED, Epoch);
    let cluster = <[u8; 16]>::try_from(reply.cluster.as_ref()).map_err(|_| failed("it names no cluster".into()))?;
    let groups: Option<Vec<GroupId>> = reply.groups.iter().map(|number| GroupId::from_number(*number)).collect();
    let groups = groups.ok_or_else(|| failed("it has groups that this version does not support".into()))?;
    Ok(Identity { format: Level::FIRST, cluster: ClusterId(cluster), epoch, node: config.node, key_check, groups })
}

async fn listen(network: &dyn Network, address: &str) -> Result<Box<dyn Listener>, NodeError> {
    let listening = network.listen(address).await;
    listening.map_err(|error| NodeError::Listen { address: address.to_string(), reason: error.to_string() })
}

/// Keeps the standard health service: for the node as a whole as `/readyz` is, and for screening by its name, which a node that
/// can be an island serves without a quorum.
async fn keep_health(reporter: HealthReporter, api: Api, stopping: CancellationToken) {
    let mut ready = false;
    for look in (0..STORED_EVERY).cycle() {
        ready = api.is_in_touch() && ((ready && look > 0) || api.is_equipped());
        let alone =
            || !stopping.is_cancelled() && api.0.island.as_ref().is_some_and(|island| island.closed().is_none());
        for (service, serves) in [("", ready), ("portcullis.v1.Screening", ready || alone())] {
            reporter
                .set_service_status(service, if serves { ServingStatus::Serving } else { ServingStatus::NotServing })
                .await;
        }
        if stopping.is_cancelled() {
            return;
        }
        tokio::select! {
            () = stopping.cancelled() => {}
            () = tokio::time::sleep(HEALTH_PAUSE) => {}
        }
    }
}

/// Serves peers and clients on one listener until the node stops.
async fn serve(
    mut listener: Box<dyn Listener>,
    groups: Groups,
    api: Api,
    clock: Arc<dyn Clock>,
    stopping: CancellationToken,
    unserved: Arc<OnceLock<String>>,
) {
    let (health_reporter, health) = tonic_health::server::health_reporter();
    tokio::spawn(keep_health(health_reporter, api.clone(), stopping.clone()));
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::v1::DESCRIPTORS)
        .build_v1();
    let reflection = match reflection {
        Ok(reflection) => reflection,
        Err(error) => {
            unserved.get_or_init(|| error.to_string());
            return;
        }
    };
    let (brakes, vitals) = (api.0.admission.brakes(), api.0.metrics.vitals.clone());
    let incoming = async_stream::stream! {
        loop {
            match listener.accept().await {
                Ok(_) if !vitals.takes_connection() => {}
                Ok((stream, remote)) => yield Ok::<_, std::io::Error>(Accepted::new(brakes.on(stream, &remote), remote)),
                Err(error) => {
                    tracing::warn!(%error, "a connection was not accepted");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    };
    let peers = PeerServer::new(PeerService::new(groups))
        .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX);
    let routes = api.routes().add_service(peers).add_service(health).add_service(reflection);
    // Without it the HTTP library reads the machine's own clock for this header.
    let dated = tower::util::MapResponseLayer::new(move |mut response: Response<_>| {
        response.headers_mut().insert(header::DATE, http::date_header(clock.now()));
        response
    });
    let server = tonic::transport::Server::builder().layer(dated);
    #[cfg(feature = "rocksdb")]
    let server = match rest::Rest::new() {
        // Without TLS browsers speak HTTP/1.1 alone, and any page could reach a node on loopback that has no gate.
        Ok(rest) => server.accept_http1(api.0.gate.authority().is_some()).layer(rest),
        Err(error) => {
            unserved.get_or_init(|| error.to_string());
            return;
        }
    };
    let served = server
        .max_concurrent_streams(CONNECTION_REQUESTS_MAX)
        // A client may cancel all its calls while this node stalls. By default 21 of those close the connection.
        .http2_max_pending_accept_reset_streams(Some(CONNECTION_REQUESTS_MAX as usize))
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(4 << 20)
        .http2_keepalive_interval(Some(Duration::from_secs(10)))
        .add_routes(routes)
        .serve_with_incoming_shutdown(incoming, stopping.clone().cancelled_owned())
        .await;
    if !stopping.is_cancelled() {
        unserved.get_or_init(|| served.err().map_or("the server ended".into(), |error| error.to_string()));
    }
}
