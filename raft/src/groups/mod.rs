//! All groups of a node, replicated or mirrored, and their background tasks: outbox, snapshots and mirror.

mod attest;
mod deposit;
mod discard;
mod heartbeats;
mod journals;
mod port_levels;
mod refill;
mod remove;
mod removed_leader;
mod repair;
mod reseed;
mod seed;
mod snapshots;
mod sole_voter;
mod throttle;
mod witness;

pub(crate) use refill::OFFER;
#[doc(hidden)]
pub use reseed::{OpenObject, Reseed};
pub use seed::{SEED_INDEX, Seed};
#[doc(hidden)]
pub use snapshots::LogLimits;
pub(crate) use sole_voter::COMMITTED;
#[doc(hidden)]
pub use sole_voter::Committed;
pub(crate) use witness::Attestation;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{AUDIT_GROUPS_MAX, RECORDS_GROUPS_MAX};
use model::cluster::layout::Layout;
use model::cluster::level::Level;
use model::storage::tables::LAYOUT;
use openraft::storage::{RaftLogReader, RaftLogStorage};
use openraft::{SnapshotPolicy, StepDownPolicy};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::backup::Replica;
use crate::beat::Beat;
use crate::error::GroupError;
use crate::group::{Group, Role, WeakGroup};
use crate::log_store::{LogStore, Logs};
use crate::machine::Machine;
use crate::metrics::{GroupMetrics, LogMetrics};
use crate::network::{CONNECT_TIMEOUT, GroupNetworks, Router};
use crate::readmission::LossHistory;
use crate::remote::{Host, Shared};
use crate::routing::Routing;
use crate::storage::{Engine, Part, REMEDY_DAMAGED, StorageError};
use crate::types::{Member, Members, Raft};
use crate::{mirror, outbox, succession};

/// Timings of all groups of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timings {
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// Entries since the last snapshot after which the next one is taken.
    pub snapshot_entries: u64,
    /// Entries kept before a snapshot, for members that lag slightly.
    pub keep_entries: u64,
}

impl Default for Timings {
    fn default() -> Self {
        Self {
            heartbeat_ms: 250,
            election_min_ms: 600,
            election_max_ms: 900,
            snapshot_entries: 10_000,
            keep_entries: 2_000,
        }
    }
}

/// Why the groups of a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("{group} does not start: {reason}")]
    Group { group: GroupId, reason: String },
    #[error("timings: {0}")]
    Timings(String),
    #[error(
        "{group}: this node was seen to have entry {acknowledged} of the log and has none after {last}: its data was lost or \
         is an older copy. Node {node} has lost acknowledged state and must not vote; {REMEDY_DAMAGED}"
    )]
    WentBack { group: GroupId, node: NodeId, acknowledged: u64, last: u64 },
}

/// The interval between checks of a group.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The gauges of a group with unchanged status are updated on every nth check. Only its size can have changed.
const IDLE_POLLS: u32 = 10;
/// Timeout for taking a snapshot.
const SNAPSHOT_DEADLINE: Duration = Duration::from_secs(600);
/// How long a starting node waits for its peers' records of it.
const WITNESS_DEADLINE: Duration = Duration::from_millis(750);

/// What a node knows of its data directory besides the stores.
#[doc(hidden)]
pub struct Known {
    /// Its feature level. From level 13, stores that do not open are rebuilt.
    pub level: Level,
    /// The last entries in the node's backups. This is awaited only if the node is empty, or the only voter of a group.
    pub backed_up: BoxFuture<'static, Committed>,
    /// The last [deposit](Groups::renew_deposit) in the node's backup store.
    pub deposit: Option<Vec<u8>>,
}

/// The replicas of a node; clones share them.
#[derive(Clone)]
pub struct Groups(Arc<Inner>);

/// The entry for one possible group and its tasks. It stays empty until that group is started on this node.
#[derive(Default)]
struct Hosted {
    group: OnceLock<Group>,
    is_removed: AtomicBool,
    stopping: CancellationToken,
    tasks: TaskTracker,
}

impl Hosted {
    fn get(&self) -> Option<&Group> {
        self.group.get().filter(|_| !self.is_removed.load(Ordering::SeqCst))
    }

    async fn stop(&self) {
        self.stopping.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}

struct Inner {
    router: Router,
    /// The addresses of members that the node was started with.
    contacts: BTreeSet<String>,
    /// The first members, if the node was started as one of them.
    founders: OnceLock<Members>,
    /// The groups in which the node started as the only voter.
    sole_voter: OnceLock<BTreeMap<GroupId, sole_voter::LogEnd>>,
    /// Held while the next incarnation is written.
    lineage_writer: tokio::sync::Mutex<()>,
    /// Preallocated for every possible group, so that one can be added while the others are in use.
    groups: BTreeMap<GroupId, Hosted>,
    throttle: throttle::Throttle,
    repairs: repair::Repairs,
    offers: refill::Offers,
    journals: journals::Journals,
    /// The highest number of a records group here. Every request iterates over the records groups, and this lets it
    /// skip the unused entries of `groups`.
    last_records: AtomicU16,
    routing: Mutex<Option<Arc<Routing>>>,
    /// The layout last read from the directory, with its `Progress::powers` change counter at that time.
    layout: Mutex<Option<(u64, Option<Arc<Layout>>)>>,
    shared: Arc<Shared>,
    engine: Arc<dyn Engine>,
    logs: Logs,
    config: Arc<openraft::Config>,
    timings: Timings,
    /// Unset: the defaults.
    log_limits: OnceLock<LogLimits>,
    beat: Beat,
    metrics: GroupMetrics,
    stopping: CancellationToken,
    tasks: TaskTracker,
}

impl Groups {
    /// Opens and starts these replicas, and those of the groups that the directory has added. `members` are addresses
    /// of nodes that may know this one. Must run inside `Seeded::scope`, which gives the election timeouts their seed.
    pub async fn start(
        ids: &[GroupId],
        engine: Arc<dyn Engine>,
        router: Router,
        members: BTreeSet<String>,
        timings: Timings,
        metrics: (LogMetrics, GroupMetrics),
    ) -> Result<Self, StartError> {
        let known = Known { level: Level(1), backed_up: Box::pin(std::future::ready(Committed::new())), deposit: None };
        Self::start_at(known, ids, engine, router, members, timings, metrics).await
    }

    /// Like [`Self::start`], with what the node knows about its data directory.
    #[doc(hidden)]
    pub async fn start_at(
        known: Known,
        ids: &[GroupId],
        engine: Arc<dyn Engine>,
        router: Router,
        members: BTreeSet<String>,
        timings: Timings,
        (log_metrics, metrics): (LogMetrics, GroupMetrics),
    ) -> Result<Self, StartError> {
        router.remember(LossHistory::read(&*engine)?);
        attest::save_contacts(&*engine, &members)?;
        let config = openraft::Config {
            // `send_heartbeats` sends the heartbeats, and lets a readmitted node stand for election once it has caught
            // up.
            enable_heartbeat: false,
            enable_elect: !router.past().has_floors(),
            cluster_name: router.cluster().to_string(),
            heartbeat_interval: timings.heartbeat_ms,
            election_timeout_min: timings.election_min_ms,
            election_timeout_max: timings.election_max_ms,
            // Snapshots and purges are triggered by us (`keep_snapshots`).
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            max_payload_entries: 256,
            enable_pre_vote: Some(true),
            // A leader that lost what it had not synced must not go on in its old term: followers may hold the lost
            // entries under the same ids as those that it would write next.
            enable_leader_restore: Some(planted(KnownBug::LeaderRestored)),
            // Only a node that deleted its replica just as it was added again reports a shorter log, and its mirror
            // covers the missing entries. Any other node with a shorter log stops instead of replying
            // (`PeerService::refuse_reversion`).
            allow_log_reversion: Some(true),
            // A leader without a quorum pauses its heartbeats. Otherwise the followers that it still reaches would
            // refuse every other candidate.
            quorum_loss_probe_interval: (!planted(KnownBug::LeaderWithoutQuorumKeepsBeating))
                .then_some(timings.election_max_ms.saturating_mul(2)),
            // `send_heartbeats` does this. openraft's own task for it would wake at every append on a follower.
            removed_leader_step_down: StepDownPolicy::Never,
            ..openraft::Config::default()
        };
        let config = Arc::new(config.validate().map_err(|error| StartError::Timings(error.to_string()))?);
        let router =
            router.with_connect_timeout(CONNECT_TIMEOUT.max(Duration::from_millis(timings.election_min_ms) * 5));
        let logs = Logs::start(engine.log()?, log_metrics);
        let all_ids = ids.iter().copied().chain((0..RECORDS_GROUPS_MAX).map(GroupId::Records));
        let all_ids = all_ids.chain((1..AUDIT_GROUPS_MAX).map(GroupId::Audit));
        let groups = Self(Arc::new(Inner {
            router,
            contacts: members.clone(),
            founders: OnceLock::new(),
            sole_voter: OnceLock::new(),
            lineage_writer: Default::default(),
            groups: all_ids.map(|id| (id, Hosted::default())).collect(),
            throttle: Default::default(),
            repairs: repair::Repairs::new(known.level),
            offers: Default::default(),
            journals: Default::default(),
            last_records: AtomicU16::new(0),
            routing: Mutex::default(),
            layout: Mutex::default(),
            shared: Arc::new(Shared::new(Duration::from_millis(timings.heartbeat_ms))),
            engine,
            logs,
            config,
            timings,
            log_limits: OnceLock::new(),
            beat: Beat::of(timings.heartbeat_ms),
            metrics,
            stopping: CancellationToken::new(),
            tasks: TaskTracker::new(),
        }));
        groups.load_incarnations()?;
        let deposit = deposit::Deposit::read(known.deposit.as_deref())?;
        if let Some(deposit) = &deposit {
            groups.warn_at_start(deposit).await;
        }
        groups.require_unmarked()?;
        let (mut ids, mut opened, mut members) = (BTreeSet::from_iter(ids.iter().copied()), Vec::new(), members);
        let mut is_blank = false;
        while let Some(id) = ids.pop_first() {
            let (machine, mut log) = groups.open(id).await?;
            if id == GroupId::Directory {
                is_blank = last_index(id, &machine, &mut log).await? == 0 && !groups.router().past().has_floors();
                is_blank &= !machine.is_under_repair();
                ids.extend(machine.read(|state| state.added())?.into_keys());
                let removed = machine.read(|state| state.removed_groups())?;
                for id in removed {
                    ids.remove(&id);
                    groups.remove(id).await?;
                }
            }
            members.extend(machine.addresses().await);
            opened.push((id, machine, log));
        }
        if let Err(error) = refuse_log_that_went_back(groups.router(), &members, &mut opened).await {
            if let StartError::WentBack { group, acknowledged, .. } = &error {
                groups.mark_outdated(&format!("it lacks entry {acknowledged} of {group}, which it had acknowledged"));
            }
            return Err(error);
        }
        match is_blank {
            true => groups.check_blank(known.backed_up).await?,
            false => groups.check_sole_voter(&mut opened, known.backed_up).await?,
        }
        deposit.iter().try_for_each(|deposit| groups.require_deposited(deposit))?;
        for (_, machine, log) in opened {
            groups.run(machine, log).await?;
        }
        groups.iter().for_each(|group| groups.spawn_group_tasks(group));
        let attesting = groups.clone().keep_attesting(is_blank, groups.0.engine.is_copy()?);
        groups.0.tasks.spawn(groups.0.stopping.clone().run_until_cancelled_owned(attesting));
        let forgetting = groups.clone().keep_forgetting_repairs();
        groups.0.tasks.spawn(groups.0.stopping.clone().run_until_cancelled_owned(forgetting));
        let succession = succession::keep(groups.clone(), timings);
        groups.0.tasks.spawn(groups.0.stopping.clone().run_until_cancelled_owned(groups.clone().send_heartbeats()));
        groups.0.tasks.spawn(groups.0.stopping.clone().run_until_cancelled_owned(succession));
        Ok(groups)
    }

    /// Starts the replica of a group that was added to the cluster, unless it runs. One caller at a time, inside
    /// `Seeded::scope`.
    pub async fn add(&self, id: GroupId) -> Result<&Group, StartError> {
        if let Ok(group) = self.get(id) {
            return Ok(group);
        }
        let (machine, log) = self.open(id).await?;
        let group = self.run(machine, log).await?;
        self.spawn_group_tasks(group);
        Ok(group)
    }

    async fn open(&self, id: GroupId) -> Result<(Machine, LogStore), StartError> {
        let (machine, mut log) = (self.open_machine(id).await?, self.0.logs.group(id));
        refuse_lost_log(id, &machine, &mut log).await?;
        Ok((machine, log))
    }

    // Boxed, so that openraft is compiled in this crate and not in each one that awaits it.
    fn run(&self, machine: Machine, log: LogStore) -> BoxFuture<'_, Result<&Group, StartError>> {
        Box::pin(async move {
            let Inner { router, groups, shared, .. } = &*self.0;
            let failed = |reason: String| StartError::Group { group: machine.group(), reason };
            let hosted = groups.get(&machine.group()).ok_or_else(|| failed("no cluster has such a group".into()))?;
            if machine.group().is_records() {
                self.load_cap(machine.group())?;
            }
            let (weak_group, lacks_state) = (Arc::new(OnceLock::new()), machine.is_rebuilding(Part::State));
            let log = if lacks_state { refill::blank_log(machine.group())? } else { log };
            let raft = self.start_raft(&machine, log, weak_group.clone()).await.map_err(failed)?;
            let group = Group::new(raft, machine, router.clone(), shared.clone());
            weak_group.get_or_init(|| group.downgrade());
            if group.id() == GroupId::Directory {
                shared.recoveries.directory.get_or_init(|| group.downgrade());
            }
            if lacks_state {
                // Stop Raft before any peer can reach it: this placeholder instance does not know this node's vote.
                group.stop_raft().await;
            }
            if let GroupId::Records(number) = group.id() {
                self.0.last_records.fetch_max(number, Ordering::SeqCst);
            }
            Ok(hosted.group.get_or_init(|| group))
        })
    }

    fn start_raft(
        &self,
        machine: &Machine,
        log: LogStore,
        group: Arc<OnceLock<WeakGroup>>,
    ) -> BoxFuture<'static, Result<Raft, String>> {
        let Inner { router, config, beat, .. } = &*self.0;
        let network = GroupNetworks { router: router.clone(), machine: machine.clone(), group };
        let enable_elect = config.enable_elect && machine.mirror().is_none() && router.incarnations().is_confirmed();
        let config = Arc::new(openraft::Config { enable_elect, ..openraft::Config::clone(config) });
        let raft = beat.scope(Raft::new(router.me().0, config, network, log, machine.clone()));
        Box::pin(async move { raft.await.map_err(|error| error.to_string()) })
    }

    /// Serves the queries and mirrors of peers for as long as the caller keeps the host.
    pub fn serve_peers(&self, host: &Arc<dyn Host>) {
        self.0.shared.host.get_or_init(|| Arc::downgrade(host));
    }

    /// The layout in this node's copy of the directory. None: every node has every group.
    pub fn layout(&self) -> Result<Option<Arc<Layout>>, GroupError> {
        let directory = self.get(GroupId::Directory)?;
        let powers = directory.machine().progress_now().powers;
        let mut known = self.0.layout.lock().unwrap_or_else(PoisonError::into_inner);
        match known.as_ref().filter(|(read_at, _)| *read_at == powers) {
            Some((_, layout)) => Ok(layout.clone()),
            None => Ok(known.insert((powers, directory.read(|it| LAYOUT.get(it.0, &()))?.map(Arc::new))).1.clone()),
        }
    }

    /// The members of the cluster with their addresses: those of the directory, and the ports.
    pub fn members(&self) -> Result<BTreeMap<NodeId, String>, GroupError> {
        let mut members = self.get(GroupId::Directory)?.status().addresses;
        members.extend(self.layout()?.iter().flat_map(|layout| layout.ports.clone()));
        Ok(members)
    }

    /// The nodes at those start-up addresses that this node's copy of the directory does not list.
    pub(crate) async fn unlisted_contacts(&self, deadline: Duration) -> Vec<(NodeId, String)> {
        let (listed, mut found) = (BTreeSet::from_iter(self.members().unwrap_or_default().into_values()), Vec::new());
        for address in &(&self.0.contacts | &self.saved_peers()) - &listed {
            let description = self.router().describe(&address, deadline).await;
            let description = description.ok().filter(|description| self.router().is_of_this_cluster(description));
            found.extend(description.map(|description| (NodeId(description.node), address)));
        }
        found
    }

    fn spawn_group_tasks(&self, group: &Group) {
        let Inner { groups, metrics, .. } = &*self.0;
        let Some(Hosted { tasks, stopping, .. }) = groups.get(&group.id()) else { return };
        tasks.spawn(outbox::deliver(self.clone(), group.clone(), stopping.clone(), metrics.clone()));
        tasks.spawn(stopping.clone().run_until_cancelled_owned(self.clone().keep_snapshots(group.clone())));
        let scrub =
            crate::scrub::keep(group.clone(), self.router().me(), self.0.engine.clone(), self.0.logs.store().clone());
        tasks.spawn(stopping.clone().run_until_cancelled_owned(scrub));
        tasks.spawn(watch(group.clone(), stopping.clone(), metrics.clone()));
        let spawn = |task: BoxFuture<'static, ()>| drop(tasks.spawn(stopping.clone().run_until_cancelled_owned(task)));
        spawn(Box::pin(mirror::follow(self.clone(), group.clone())));
        spawn(Box::pin(mirror::keep_marking(self.clone(), group.clone())));
        spawn(Box::pin(self.clone().rebuild(group.clone())));
        spawn(Box::pin(self.clone().keep_discarding(group.clone())));
        spawn(Box::pin(self.clone().keep_journal(group.clone())));
        spawn(Box::pin(mirror::compact_after_raise(group.clone())));
        if group.id() == GroupId::Directory {
            spawn(Box::pin(mirror::keep_vouching(self.clone(), group.clone())));
            spawn(Box::pin(mirror::keep_pushing(self.clone(), group.clone())));
            spawn(Box::pin(mirror::keep_subscribed(self.clone(), group.clone())));
        }
    }

    /// The connections to the peers.
    pub fn router(&self) -> &Router {
        &self.0.router
    }

    /// A group.
    pub fn get(&self, id: GroupId) -> Result<&Group, GroupError> {
        self.0.groups.get(&id).and_then(Hosted::get).ok_or(GroupError::NoReplica { group: id })
    }

    /// A replica as a backup reads it.
    pub fn for_backup(&self, group: &Group) -> Replica {
        Replica { machine: group.machine().clone(), log: self.0.logs.store().clone() }
    }

    pub(crate) fn log_of(&self, group: GroupId) -> LogStore {
        self.0.logs.group(group)
    }

    /// The longest log sync since the last call, including one in progress.
    pub fn longest_sync(&self) -> Duration {
        self.0.logs.longest_sync()
    }

    /// All groups, whether this node has a replica or a mirror.
    pub fn iter(&self) -> impl Iterator<Item = &Group> {
        self.0.groups.values().filter_map(Hosted::get)
    }

    /// Their ids.
    pub fn ids(&self) -> impl Iterator<Item = GroupId> {
        self.iter().map(Group::id)
    }

    /// The assignment of slots to groups, according to this node's current replicas.
    pub fn routing(&self) -> Result<Arc<Routing>, GroupError> {
        let mut known = self.0.routing.lock().unwrap_or_else(PoisonError::into_inner);
        match known.as_ref().filter(|routing| routing.is_of(self)) {
            Some(routing) => Ok(routing.clone()),
            None => Ok(known.insert(Arc::new(Routing::of(self)?)).clone()),
        }
    }

    /// The records groups.
    pub fn records(&self) -> impl Iterator<Item = &Group> {
        let last = GroupId::Records(self.0.last_records.load(Ordering::SeqCst));
        self.0.groups.range(GroupId::Records(0)..=last).filter_map(|(_, hosted)| hosted.get())
    }

    /// The audit groups.
    pub fn audit(&self) -> impl Iterator<Item = &Group> {
        self.0.groups.range(GroupId::Audit(0)..).filter_map(|(_, hosted)| hosted.get())
    }

    /// Sets the initial members of each group of a new cluster that is uninitialised here. Several nodes may call this
    /// with the same members. Each group is started by one of them, which spreads the leaders.
    pub async fn initialise(&self, ids: &[GroupId], members: &BTreeMap<NodeId, String>) -> Result<(), StartError> {
        let addresses: BTreeMap<u64, String> = members.iter().map(|(id, address)| (id.0, address.clone())).collect();
        self.0.founders.get_or_init(|| Members { voters: vec![addresses.keys().copied().collect()], addresses });
        for (number, group) in self.iter().filter(|group| ids.contains(&group.id())).enumerate() {
            if members.keys().nth(number % members.len().max(1)) == Some(&self.router().me()) {
                Self::found(group, members).await?;
            }
        }
        Ok(())
    }

    /// Sets a group's initial members, if it is uninitialised here. Any other node that does so must use the same
    /// members.
    pub async fn found(group: &Group, members: &BTreeMap<NodeId, String>) -> Result<(), StartError> {
        let failed = |reason: String| StartError::Group { group: group.id(), reason };
        let exists =
            group.is_mirror() || group.machine().is_under_repair() || group.router().past().floor(group.id()).is_some();
        if exists || group.raft().is_initialized().await.map_err(|error| failed(error.to_string()))? {
            return Ok(());
        }
        let nodes: BTreeMap<u64, Member> =
            members.iter().map(|(id, address)| (id.0, Member { address: address.clone() })).collect();
        if let Err(error) = group.raft().initialize(nodes).await {
            // A peer initialised it first, and will replicate its log here.
            tracing::info!(group = %group.id(), %error, "the group was initialised on another node");
        }
        Ok(())
    }

    /// Transfers the leadership of every group that this node leads. The transfers run concurrently, since each may
    /// wait.
    pub async fn step_down(&self) {
        futures_util::future::join_all(self.iter().map(Group::step_down)).await;
    }

    /// Stops all replicas: stops delivery and flushes the states. Leaders should step down first.
    pub async fn stop(&self) -> Result<(), GroupError> {
        self.0.stopping.cancel();
        self.0.tasks.close();
        let stops = Vec::from_iter(self.0.groups.values().map(Hosted::stop));
        futures_util::future::join_all(stops).await;
        self.0.tasks.wait().await;
        for hosted in self.0.groups.values() {
            // A removed group may still be running if its removal was interrupted.
            if let (Some(group), None) = (hosted.group.get(), hosted.get()) {
                group.stop_raft().await;
            }
        }
        let stopped = self.iter().map(|group| async move {
            let stopped = group.stop().await;
            if let Err(error) = &stopped {
                tracing::error!(group = %group.id(), %error, "the group did not stop cleanly");
            }
            stopped
        });
        let stopped = futures_util::future::join_all(stopped).await;
        self.close_journals().await;
        stopped.into_iter().collect()
    }
}

/// A vote is saved before anything is applied, so a non-empty state without a vote means that the log was lost. A
/// replica that forgot its vote could elect a second leader.
async fn refuse_lost_log(group: GroupId, machine: &Machine, log: &mut LogStore) -> Result<(), StartError> {
    let applied = machine.replica_position().index();
    let vote = log.read_vote().await.map_err(|error| StartError::Group { group, reason: error.to_string() })?;
    if vote.is_none() && applied > 0 {
        let reason = format!("its state has applied {applied} entries and its log holds no vote: the log was lost");
        return Err(StorageError::Damaged { place: format!("raft-log of {group}"), reason }.into());
    }
    Ok(())
}

/// The node's last entry of a group. A snapshot or a mirror counts as the log up to its position.
async fn last_index(group: GroupId, machine: &Machine, log: &mut LogStore) -> Result<u64, StartError> {
    let state = log.get_log_state().await.map_err(|error| StartError::Group { group, reason: error.to_string() })?;
    Ok(state.last_log_id.map_or(0, |id| id.index).max(machine.progress().borrow().applied))
}

/// Refuses to start if a reachable leader remembers that this node acknowledged an entry that it now lacks. Unlike the
/// check of incarnations, this is exact to the entry and needs no feature level, but leaders remember only until they
/// restart.
async fn refuse_log_that_went_back(
    router: &Router,
    members: &BTreeSet<String>,
    opened: &mut [(GroupId, Machine, LogStore)],
) -> Result<(), StartError> {
    let others = members.iter().filter(|address| *address != router.address());
    let requests = others.map(|address| router.describe(address, WITNESS_DEADLINE));
    let mut acknowledged: BTreeMap<u32, u64> = BTreeMap::new();
    for reply in futures_util::future::join_all(requests).await.into_iter().flatten() {
        if !router.is_of_this_cluster(&reply) {
            continue;
        }
        for seen in reply.acknowledged {
            let known = acknowledged.entry(seen.group).or_default();
            *known = (*known).max(seen.index);
        }
    }
    for (group, machine, log) in opened {
        let last = last_index(*group, machine, log).await?;
        let acknowledged = acknowledged.get(&group.number()).copied().unwrap_or(0);
        // A former leader that missed this node's readmission still remembers what the node acknowledged from its old
        // data directory.
        if acknowledged > last.max(router.past().floor(*group).map_or(0, |floor| floor.index)) {
            return Err(StartError::WentBack { group: *group, node: router.me(), acknowledged, last });
        }
    }
    Ok(())
}

/// Periodically updates the group's metrics and acknowledged indexes, and completes unfinished membership changes.
async fn watch(group: Group, stopping: CancellationToken, metrics: GroupMetrics) {
    let work = async {
        let (mut before, mut last_led_term) = (None, None);
        for poll in (0..IDLE_POLLS).cycle() {
            let status = group.status();
            if poll == 0 || before.as_ref() != Some(&status) {
                metrics.observe_position(&group, &status);
                group.note_acknowledged(&status);
            }
            metrics.observe_waits(&group, &status);
            if status.role == Role::Leader && last_led_term.replace(status.term) != Some(status.term) {
                tracing::info!(event = "election", group = %group.id(), term = status.term, "this node leads");
            }
            if status.joint {
                group.settle_if_left_over().await;
            }
            before = Some(status);
            group.pause(POLL_INTERVAL).await;
        }
    };
    stopping.run_until_cancelled(work).await;
}
