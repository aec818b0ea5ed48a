//! Starts the parts of a node in order, and stops them.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use model::access::id_token::TokenVerifier;
use model::base::ids::{GroupId, RequestId};
use model::command::cluster::{ClusterInfo, NodeInfo};
use model::command::root_key::HoldRootKeys;
use model::crypto::certificate::CertificateName;
use raft::clock::GuardedClock;
use raft::groups::Groups;
use raft::network::Router;
use raft::remote::Host;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::host::PeerHost;
use super::join::{ground, identify};
use super::listener::{STORED_EVERY, listen, serve};
use super::options::Options;
use super::services::Services;
use node_admin::http;
use node_core::audit::Pipeline;
use node_core::audit::archive::{Archiver, Checker, Objects};
use node_core::audit::island;
use node_core::audit::island::Island;
use node_core::audit::started::Started;
use node_core::backup::recovery::Recoverer;
use node_core::backup::{Backups, Keeper, known};
use node_core::cluster::placement::Reconciler;
use node_core::cluster::repair::Controller;
use node_core::cluster::retention::RetentionWorker;
use node_core::cluster::scale::{LogKeeper, Mover, Replicas, Starter};
use node_core::cluster::time::TimeKeeper;
use node_core::cluster::{bootstrap, level, time};
use node_core::config::{Config, Start};
use node_core::gate::{Admission, Authority, DenialReporter, Denials, Gate, Spending, Summaries};
use node_core::keys::Keys;
use node_core::keys::passwords::Passwords;
use node_core::records::Records;
use node_core::records::deadlines::Sweeper;
use node_core::records::entries::Entries;
use node_core::records::notices::Notices;
use node_core::records::sharded::ShardedStore;
use node_core::runtime::env::{BoxFuture, Env};
use node_core::runtime::node_error::NodeError;
use node_core::runtime::topology::{NO_PORT, of_the_node, site};
use node_core::runtime::vault::Vault;
use node_core::screening::replica::IndexerSettings;
use node_core::services::monitoring::Metrics;
use node_core::services::pointers::Pointers;
use node_core::services::pointers::keeper::PointerKeeper;
use node_core::services::shards::health::Health;
use node_core::services::stays::StayIndexer;
use node_core::services::{Parts, take_back};
use node_records::{IndexKeeper, RecordIndexes};

/// How long calls under way may take when the node stops.
const DRAIN: Duration = Duration::from_secs(3);

/// How long the final writes of those calls may then take.
const FINAL_WRITES_DEADLINE: Duration = Duration::from_secs(3);

/// A running node.
pub struct Node {
    groups: Groups,
    parts: Arc<Parts>,
    health: Arc<Health>,
    _host: Arc<dyn Host>,
    stopping: CancellationToken,
    tasks: TaskTracker,
    /// Cancelled once the last call is served. Background writers then flush their queues.
    served: CancellationToken,
    keepers: TaskTracker,
    address: String,
    /// The reason, if the server ended without being told to stop.
    server_failure: Arc<OnceLock<String>>,
}

impl Node {
    /// Starts a node: storage, groups, search, audit, services, in this order. Returns once it listens.
    ///
    /// Boxed, so that the node is compiled once, here, and not in each crate that starts one.
    pub fn start(config: Config, env: Env) -> BoxFuture<'static, Result<Self, NodeError>> {
        Self::start_with(config, env, Options::default())
    }

    /// Like `start`, with a verifier for single sign-on.
    pub fn start_with_sign_on(
        config: Config,
        env: Env,
        id_tokens: Option<Arc<dyn TokenVerifier>>,
    ) -> BoxFuture<'static, Result<Self, NodeError>> {
        Self::start_with(config, env, Options { id_tokens, ..Options::default() })
    }

    /// Like `start`, with the shared location for closed audit years.
    pub fn start_with_archive(
        config: Config,
        env: Env,
        id_tokens: Option<Arc<dyn TokenVerifier>>,
        archive: Option<Arc<dyn Vault>>,
    ) -> BoxFuture<'static, Result<Self, NodeError>> {
        Self::start_with(config, env, Options { id_tokens, archive, ..Options::default() })
    }

    /// Like `start`, with any of the options.
    pub fn start_with(config: Config, env: Env, options: Options) -> BoxFuture<'static, Result<Self, NodeError>> {
        let mut seed = [0; 8];
        env.entropy.fill(&mut seed);
        // Election timeouts are drawn from this seed, in production as in the simulation.
        let seed = u64::from_le_bytes(seed);
        Box::pin(raft::Seeded::scope(seed, Self::start_seeded(config, env, options, seed)))
    }

    async fn start_seeded(config: Config, mut env: Env, options: Options, seed: u64) -> Result<Self, NodeError> {
        // From here on, every part reads cluster time.
        let guard = options.clock.clone().unwrap_or_else(|| Arc::new(GuardedClock::new(env.clock.clone())));
        env.clock = guard.clone();
        let metrics_error = |error: prometheus::Error| NodeError::Metrics(error.to_string());
        let metrics = Metrics::new(config.searches).map_err(metrics_error)?;
        metrics.introduce(&config).map_err(metrics_error)?;
        let identity = identify(&config, &env, &metrics).await?;
        identity.write_check(&*env.storage)?;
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
        )
        .with_guard(guard);
        let site = site(&config.region, &config.zone, &config.port);
        router.present(|presence| (presence.site, presence.level) = (site, Some(config.level)));
        let group_metrics = (metrics.log.clone(), metrics.groups.clone());
        let members = match &config.start {
            Start::First { members, .. } => members.values().cloned().collect(),
            Start::Join(member) => [member.clone()].into(),
            Start::Known => Default::default(),
        };
        let storage = env.storage.clone();
        let groups = Groups::start_at(
            known(&env, &config.keyring, &identity).await,
            &identity.groups,
            storage,
            router,
            members,
            config.timings,
            group_metrics,
        )
        .await
        .map_err(NodeError::Groups)?;
        time::start(&groups);
        let directory = groups.get(GroupId::Directory).map_err(|error| NodeError::Access(error.to_string()))?.clone();
        let (clock, entropy) = (env.clock.clone(), env.entropy.clone());
        let keys = Keys::new(config.keyring.clone(), directory.clone(), clock, entropy, metrics.keys.clone());
        refuse_other_root_keys(&keys)?;
        let records = Records::new(keys.clone()).supporting(config.level);
        let archiving = options.archiving;
        let archive = options.archive.clone().map(|vault| {
            let objects = Objects::new(vault, options.archive_copy.clone(), &config.keyring);
            Arc::new(objects.with_cache(archiving.cached_segments))
        });
        let replicas = Replicas::default();
        let indexes = RecordIndexes::new(groups.clone(), records.clone(), env.tables.clone());
        let (island_of_host, lanes_of_host) = (Arc::new(OnceLock::new()), Arc::new(OnceLock::new()));
        let host: Arc<dyn Host> = Arc::new(PeerHost {
            archive: archive.clone(),
            replicas: replicas.clone(),
            indexes: indexes.clone(),
            records: records.clone(),
            work: env.work,
            island: island_of_host.clone(),
            lanes: lanes_of_host.clone(),
            offers: take_back::Receiver {
                groups: groups.clone(),
                records: records.clone(),
                entropy: env.entropy.clone(),
            },
        });
        groups.serve_peers(&host);
        if let Some(lease) = options.recovery_lease {
            groups.shorten_lease(lease);
        }
        groups.keep_journals(config.island.copy_age_max, options.journal_bytes);
        let (stopping, tasks) = (CancellationToken::new(), TaskTracker::new());
        let (served, keepers) = (CancellationToken::new(), TaskTracker::new());
        let tables = env.tables.clone();
        tasks.spawn(keys.clone().keep_resealed(directory.clone(), stopping.clone()).boxed());
        tasks.spawn(keys.clone().keep(stopping.clone()).boxed());
        tasks.spawn(records.clone().keep_tallied(groups.clone(), stopping.clone()).boxed());
        let pointers = PointerKeeper {
            pointers: Pointers::new(groups.clone(), records.clone(), options.groups_without_pointers),
            work: env.work,
            missing_groups: metrics.without_pointers.clone(),
        };
        tasks.spawn(stopping.clone().run_until_cancelled_owned(pointers.keep()).boxed());
        let pointers = Pointers::new(groups.clone(), records.clone(), options.groups_without_pointers);
        let stays = StayIndexer { groups: groups.clone(), records: records.clone(), pointers, work: env.work };
        tasks.spawn(stopping.clone().run_until_cancelled_owned(stays.keep()).boxed());
        let entries = Entries::new(groups.clone(), keys.clone(), env.entropy.clone());
        tasks.spawn(entries.clone().keep_expiring(stopping.clone()).boxed());
        let (seen, (denials, queued_denials)) = (metrics.seen.clone(), Denials::new(metrics.denials.clone()));
        let authority = match config.gated {
            false => None,
            true => {
                let (seen, metrics) = (seen.clone(), metrics.access.clone());
                let authority = Authority::new(directory.clone(), env.policies.clone(), seen, metrics);
                Some(Arc::new(authority.map_err(|error| NodeError::Access(error.to_string()))?))
            }
        };
        tasks.spawn(seen.keep(directory.clone(), stopping.clone()).boxed());
        if let Some(authority) = authority.clone().filter(|_| config.port != NO_PORT || !env.spools.is_empty()) {
            tasks.spawn(authority.keep_remote_sessions(options.served_ports.clone(), stopping.clone()).boxed());
        }
        let (entropy, steps) = (env.entropy.clone(), env.steps.clone());
        let home = (groups.clone(), config.region.clone());
        let pipeline = Pipeline::start(home, keys.clone(), (entropy, steps), metrics.audit.clone());
        tasks.spawn(node_core::audit::leadership::keep(groups.clone(), stopping.clone()).boxed());
        let quota_factor = config.capacity.budget_factor;
        let (spending, shown) = Spending::new(directory.clone(), quota_factor, metrics.spending.clone());
        keepers.spawn(spending.clone().keep(shown, served.clone()).boxed());
        let reporter = DenialReporter {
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
                events: (pipeline.clone(), env.entropy.clone(), reporter.caller.clone()),
                backups,
                metrics: metrics.of_backups().map_err(metrics_error)?,
            };
            tasks.spawn(keeper.keep(stopping.clone()).boxed());
        }
        tasks.spawn(metrics.vitals.clone().keep(groups.clone(), config.disk_reserve, stopping.clone()).boxed());
        if let Some(gauges) = env.gauges.clone() {
            let reading = metrics.vitals.clone().keep_reading(groups.clone(), gauges, env.work, stopping.clone());
            tasks.spawn(reading.boxed());
        }
        let started = Started {
            pipeline: pipeline.clone(),
            keys,
            caller: reporter.caller.clone(),
            id: RequestId::new(env.clock.now(), env.entropy.sixteen()),
            settings: format!("{config:?}"),
        };
        tasks.spawn(started.keep(stopping.clone()).boxed());
        let (clock, entropy, caller) = (env.clock.clone(), env.entropy.clone(), reporter.caller.clone());
        let reconciler = Reconciler { groups: groups.clone(), pipeline: pipeline.clone(), clock, entropy, caller };
        let (node_caller, mut island) = (reporter.caller.clone(), None);
        let join = if let Start::Join(address) = &config.start { Some(address.clone()) } else { None };
        // Without authentication nobody could authorise an island.
        if config.gated && !env.spools.is_empty() {
            let dependencies = island::Dependencies {
                groups: groups.clone(),
                pipeline: pipeline.clone(),
                clock: env.clock.clone(),
                entropy: env.entropy.clone(),
                caller: reporter.caller.clone(),
                limits: config.island,
                metrics: metrics.island.clone(),
            };
            let (port_island, waiting) = Island::open(dependencies, &env.spools).await;
            keepers.spawn(port_island.clone().keep_spooling(waiting, served.clone()).boxed());
            tasks.spawn(port_island.clone().keep_uploading(stopping.clone()).boxed());
            tasks.spawn(port_island.clone().keep_seeking_successor(join.clone(), stopping.clone()).boxed());
            tasks.spawn(port_island.clone().keep_monitoring(stopping.clone()).boxed());
            tasks.spawn(port_island.clone().keep_drilling(stopping.clone()).boxed());
            tasks.spawn(port_island.clone().keep_copying(stopping.clone()).boxed());
            island = Some(island_of_host.get_or_init(|| port_island).clone());
        }
        if config.port != NO_PORT || island.is_some() {
            let (groups, records, island, port) =
                (groups.clone(), records.clone(), island.clone(), config.port.clone());
            let sender = take_back::Sender { groups, records, island, port, join };
            tasks.spawn(stopping.clone().run_until_cancelled_owned(sender.keep()).boxed());
        }
        let (settings, repair) = (options.repair(), metrics.repair.clone());
        let controller = Controller { reconciler: reconciler.clone(), settings, metrics: repair };
        tasks.spawn(reconciler.keep(stopping.clone()).boxed());
        tasks.spawn(controller.keep(stopping.clone()).boxed());
        let admission = Admission::new(config.capacity, metrics.admission.clone());
        let summaries = Summaries {
            pipeline: pipeline.clone(),
            clock: env.clock.clone(),
            entropy: env.entropy.clone(),
            node: reporter.caller.clone(),
        };
        keepers.spawn(admission.clone().summarise(summaries, served.clone()).boxed());
        let sweeper = Sweeper {
            pipeline: pipeline.clone(),
            clock: env.clock.clone(),
            entropy: env.entropy.clone(),
            caller: reporter.caller.clone(),
        };
        let time_keeper = TimeKeeper {
            groups: groups.clone(),
            pipeline: pipeline.clone(),
            entropy: env.entropy.clone(),
            caller: reporter.caller.clone(),
            work: env.work,
        };
        tasks.spawn(stopping.clone().run_until_cancelled_owned(time_keeper.keep()).boxed());
        let retention = RetentionWorker {
            groups: groups.clone(),
            directory: directory.clone(),
            records: records.clone(),
            entries: entries.clone(),
            work: env.work,
            events: (pipeline.clone(), env.entropy.clone(), reporter.caller.clone()),
            metrics: metrics.retention.clone(),
        };
        tasks.spawn(retention.keep(stopping.clone()).boxed());
        if let Some(objects) = archive {
            let checker = Checker {
                groups: groups.clone(),
                objects: objects.clone(),
                storage: env.storage.clone(),
                work: env.work,
                metrics: metrics.publish.archive.clone(),
                settings: archiving,
            };
            tasks.spawn(stopping.clone().run_until_cancelled_owned(checker.keep()).boxed());
            let archiver = Archiver {
                groups: groups.clone(),
                objects,
                work: env.work,
                metrics: metrics.publish.archive.clone(),
                settings: archiving,
            };
            tasks.spawn(stopping.clone().run_until_cancelled_owned(archiver.keep()).boxed());
        }
        let logs = LogKeeper {
            groups: groups.clone(),
            ring: config.keyring.clone(),
            witnesses: (config.witnesses.clone(), env.open_network.clone()),
            metrics: metrics.publish.clone(),
            events: (pipeline.clone(), env.entropy.clone(), reporter.caller.clone()),
        };
        let mut starter = Starter {
            groups: groups.clone(),
            replicas: replicas.clone(),
            records: records.clone(),
            sweeper,
            indexes: env.indexes.clone(),
            tables: tables.clone(),
            metrics: metrics.search.clone(),
            vocabularies: Default::default(),
            indexing: IndexerSettings { work: env.work, linger: config.index_linger },
            indexing_gate: options.indexing_gate.clone(),
            logs,
            started: Default::default(),
            tasks: tasks.clone(),
            stopping: stopping.clone(),
        };
        groups.iter().try_for_each(|group| starter.start(group))?;
        tasks.spawn(raft::Seeded::scope(seed.rotate_left(32), starter.keep(directory)).boxed());
        let index_keeper = IndexKeeper {
            indexes,
            place: env.indexes.clone(),
            work: env.work,
            metrics: metrics.record_index.clone(),
            delay: options.record_index_delay,
            gate: options.indexing_gate.clone(),
        };
        tasks.spawn(index_keeper.keep(stopping.clone()).boxed());
        tasks.spawn(Mover::new(groups.clone(), replicas.clone(), env.work).keep(stopping.clone()).boxed());
        let (vault, stores) = (env.vault.clone(), options.recovery_stores.clone());
        let recoverer =
            Recoverer::new(groups.clone(), records.keys().clone(), replicas.clone(), vault, stores, env.work);
        tasks.spawn(recoverer.clone().keep(stopping.clone()).boxed());
        if options.counts_denials {
            keepers.spawn(denials.clone().keep(queued_denials, reporter, served.clone()).boxed());
        }
        let (notices, queued_notices) = Notices::new(metrics.notices_lost.clone());
        keepers.spawn(notices.clone().keep(queued_notices, groups.clone(), served.clone()).boxed());
        let gate = Gate::new(identity.cluster, config.node, env.clock.clone(), env.entropy.clone(), authority);
        let parts = Parts {
            admission,
            gate: Arc::new(gate.with_filters(config.cuts.clone()).with_card_policies(config.card_policies.clone())),
            denials: denials.clone(),
            spending,
            groups: groups.clone(),
            replicas,
            pipeline,
            island,
            backups,
            recoverer,
            journal: env.journal.clone(),
            passwords: Arc::new(Passwords::new(records.keys().clone(), env.work, metrics.hashing.clone())),
            records,
            id_tokens: options.id_tokens.clone(),
            store: Arc::new(ShardedStore(groups.clone())),
            entries,
            metrics: Arc::new(metrics.clone()),
            tables,
            policies: env.policies.clone(),
            searches: metrics.searches.clone(),
            colleagues: Arc::default(),
            notices,
            work: env.work,
            groups_without_pointers: options.groups_without_pointers,
            stopping: stopping.clone(),
            keepers: keepers.clone(),
        };
        let Services { core, admin, lanes, calls } = Services::start(&parts, &tasks, &node_caller, options.relays_from);
        lanes_of_host.get_or_init(|| lanes);
        if options.runs_self_test {
            tasks.spawn(
                stopping
                    .clone()
                    .run_until_cancelled_owned(admin.self_test.clone().keep_testing(env.storage.clone()))
                    .boxed(),
            );
        }
        if let Some(every) = options.misuse_scan_every {
            tasks.spawn(stopping.clone().run_until_cancelled_owned(core.audit.clone().keep_scanning(every)).boxed());
        }
        let (parts, health) = (Arc::new(parts), core.health);
        // A restored node has no replica of other nodes' groups, and must not bootstrap them again.
        if let (Start::First { members, .. }, true) = (&config.start, identity.epoch.is_founded()) {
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
        let held_root_keys = HoldRootKeys { node: config.node, keys: config.keyring.root_marks() };
        tasks.spawn(
            bootstrap::run(groups.clone(), info, me, held_root_keys, config.ceremony.clone(), stopping.clone()).boxed(),
        );
        tasks.spawn(level::keep(groups.clone(), identity.clone(), env.storage.clone(), stopping.clone()).boxed());
        let server_failure = Arc::new(OnceLock::new());
        let clock = env.clock.clone();
        tasks.spawn(serve(listener, calls, parts.clone(), health.clone(), clock, server_failure.clone()).boxed());
        if let Some(http) = http {
            tasks.spawn(admin.overview.keep_measuring(stopping.clone()));
            tasks.spawn(http::serve(http, admin.watch, stopping.clone()));
        }
        let version = env!("CARGO_PKG_VERSION");
        tracing::info!(event = "start", version, node = %config.node, cluster = %identity.cluster, %address, "node started");
        Ok(Self { groups, parts, health, _host: host, stopping, tasks, served, keepers, address, server_failure })
    }

    /// Where the node listens.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Whether every group has a leader and this node serves.
    pub fn ready(&self) -> bool {
        self.health.ready()
    }

    /// The node's replicas.
    pub fn groups(&self) -> &Groups {
        &self.groups
    }

    /// The node's store for working state.
    pub fn entries(&self) -> &Entries {
        &self.parts.entries
    }

    /// The node's metrics, as `/metrics` gives them.
    pub fn metrics(&self) -> Result<String, NodeError> {
        self.metrics_of(|_| true)
    }

    /// Only the wanted metrics, which is cheaper for frequent polling.
    pub fn metrics_of(&self, wanted: impl Fn(&str) -> bool) -> Result<String, NodeError> {
        self.parts.metrics.text_of(wanted).map_err(|error| NodeError::Metrics(error.to_string()))
    }

    /// The name, labels and value of each series of the wanted gauges.
    pub fn gauges(&self, wanted: impl Fn(&str) -> bool) -> Vec<(String, String, f64)> {
        let mut series = Vec::new();
        for family in self.parts.metrics.registry.gather().iter().filter(|family| wanted(family.name())) {
            for metric in family.get_metric() {
                let labels: Vec<_> =
                    metric.get_label().iter().map(|it| format!("{}={:?}", it.name(), it.value())).collect();
                series.push((family.name().to_owned(), labels.join(","), metric.get_gauge().get_value()));
            }
        }
        series
    }

    /// Returns when a group has stopped after a storage failure that could lose data, when the node lacks the current
    /// root key, or when its services have ended.
    pub async fn failed(&self) -> NodeError {
        let mut checks = 0;
        loop {
            if let Some(reason) = self.server_failure.get() {
                return NodeError::Unserved { reason: reason.clone() };
            }
            for group in self.groups.iter() {
                if let Some(reason) = group.failure() {
                    return NodeError::Failed { group: group.id(), reason };
                }
            }
            if checks == 0
                && let Err(error) = refuse_other_root_keys(self.parts.records.keys())
            {
                return error;
            }
            checks = (checks + 1) % STORED_EVERY;
            self.groups.pause(Duration::from_millis(250)).await;
        }
    }

    /// Stops in order: no new calls, leadership handed over, state flushed, so that nothing is left to replay.
    pub async fn stop(self) -> Result<(), NodeError> {
        // Transfer leadership while the services still answer, so that clients are redirected. Do all groups at once:
        // without a successor, each waits for its attempt to time out.
        futures_util::future::join_all(self.groups.iter().map(|group| group.step_down())).await;
        self.stopping.cancel();
        self.tasks.close();
        if tokio::time::timeout(DRAIN, self.tasks.wait()).await.is_err() {
            tracing::warn!("aborting calls that did not finish in time");
        }
        self.served.cancel();
        self.keepers.close();
        if tokio::time::timeout(FINAL_WRITES_DEADLINE, self.keepers.wait()).await.is_err() {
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

/// A node without the current root key could not decrypt new data, and would encrypt under a key that others may drop.
fn refuse_other_root_keys(keys: &Keys) -> Result<(), NodeError> {
    match keys.root_fault() {
        Ok(Some(fault)) if fault.is_final() => Err(NodeError::RootKeys(fault)),
        // The group reports its own read failures.
        _ => Ok(()),
    }
}
