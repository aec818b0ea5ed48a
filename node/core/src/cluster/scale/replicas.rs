//! Starts the background tasks of each records or audit replica, at node startup or when the group is added.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use model::base::ids::GroupId;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::routing::{Routing, Share};
use search::{Compartments, Place, Tables, Vocabularies};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::LogKeeper;
use crate::records::Records;
use crate::records::deadlines::Sweeper;
use crate::runtime::env::Indexes;
use crate::runtime::node_error::NodeError;
use crate::screening::index_metrics::SearchMetrics;
use crate::screening::replica::{Doubt, IndexerSettings, Replica};

/// The pause between attempts to start a replica, and the stagger between a group's founders.
const PAUSE: Duration = Duration::from_millis(300);
/// Log entries by which an import may run ahead of a search index, and the longest that an import's chunk waits.
const IMPORT_LEAD: u64 = 16;
const IMPORT_WAIT_MAX: Duration = Duration::from_secs(2);

/// The search side of this node's records groups; clones share them.
#[derive(Clone, Default)]
pub struct Replicas(Arc<RwLock<BTreeMap<GroupId, Replica>>>);

impl Replicas {
    pub fn get(&self, group: GroupId) -> Result<Replica, GroupError> {
        self.0
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&group)
            .cloned()
            .ok_or(GroupError::NoReplica { group })
    }

    /// Among the replicas that a routing reads, the one with the most serious reason to distrust its search results.
    pub fn doubted(&self, routing: &Routing) -> Option<(Doubt, Replica)> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let doubted =
            all.iter().filter_map(|(id, replica)| Some((replica.doubt()?, routing.share(*id).map(|_| replica)?)));
        doubted.max_by_key(|(doubt, _)| *doubt).map(|(doubt, replica)| (doubt, replica.clone()))
    }

    /// Fails if a search of the replicas that this routing reads might miss a hit.
    pub fn require_trusted(&self, routing: &Routing) -> Result<(), GroupError> {
        self.doubted(routing).map_or(Ok(()), |(_, replica)| replica.require_trusted())
    }

    /// Holds an import back while a local index lags, because every query pays for unindexed lookouts.
    pub async fn pace_import(&self) {
        join_all(self.all().iter().map(|replica| replica.catch_up(IMPORT_LEAD, IMPORT_WAIT_MAX))).await;
    }

    pub fn all(&self) -> Vec<Replica> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
    }
}

/// Starts the replicas' tasks.
pub struct Starter {
    pub groups: Groups,
    pub replicas: Replicas,
    pub records: Records,
    pub sweeper: Sweeper,
    pub indexes: Indexes,
    pub tables: Arc<Tables>,
    pub vocabularies: Vocabularies,
    pub metrics: SearchMetrics,
    pub indexing: IndexerSettings,
    /// For tests: indexing waits while this is false.
    pub indexing_gate: Option<watch::Receiver<bool>>,
    pub logs: LogKeeper,
    /// The groups that were started, each with its tasks and what stops them.
    pub started: BTreeMap<GroupId, (TaskTracker, CancellationToken)>,
    pub tasks: TaskTracker,
    pub stopping: CancellationToken,
}

impl Starter {
    /// Starts a replica's tasks, unless they are running.
    pub fn start(&mut self, group: &Group) -> Result<(), NodeError> {
        let (tasks, stopping) = (TaskTracker::new(), self.stopping.child_token());
        match group.id() {
            id if self.started.contains_key(&id) => return Ok(()),
            GroupId::Directory => {}
            GroupId::Records(_) => self.start_records(group, &tasks, &stopping)?,
            GroupId::Audit(_) => self.logs.start(group, &self.tasks, &self.stopping)?,
        }
        tasks.close();
        self.started.insert(group.id(), (tasks.clone(), stopping));
        self.tasks.spawn(async move { tasks.wait().await }.boxed());
        Ok(())
    }

    /// Opens a group's index, and starts indexing, re-encryption and deadline checks.
    fn start_records(&self, group: &Group, tasks: &TaskTracker, stopping: &CancellationToken) -> Result<(), NodeError> {
        let Self { groups, replicas, records, sweeper, indexes, tables, metrics, indexing, .. } = self;
        let place = match indexes {
            Indexes::Directory(root) => Place::Directory(root.join(group.id().to_string())),
            Indexes::Memory => Place::Memory,
        };
        let index = Compartments::open_with(place, tables.clone(), &self.vocabularies)
            .map_err(|error| NodeError::Index { group: group.id(), reason: error.to_string() })?;
        if let Some(fault) = index.damage() {
            tracing::error!(event = "repair", group = %group.id(), fault, "a damaged search index is rebuilt");
            group.machine().count_repair("index");
        }
        let replica =
            Replica::new(group.clone(), Arc::new(index), tables.clone(), records.clone(), metrics.clone(), *indexing);
        tasks.spawn(replica.clone().keep_indexed(self.indexing_gate.clone(), stopping.clone()).boxed());
        tasks.spawn(replica.clone().keep_trusted(stopping.clone()).boxed());
        tasks.spawn(replica.clone().keep_merged(stopping.clone()).boxed());
        tasks.spawn(records.keys().clone().keep_resealed(group.clone(), stopping.clone()).boxed());
        tasks.spawn(crate::audit::spread::run(groups.clone(), group.clone(), stopping.clone()).boxed());
        tasks.spawn(sweeper.clone().keep(groups.clone(), group.clone(), stopping.clone()).boxed());
        let seeding = super::split::seed(groups.clone(), group.clone(), indexing.work);
        tasks.spawn(stopping.clone().run_until_cancelled_owned(seeding).map(drop).boxed());
        replicas.0.write().unwrap_or_else(PoisonError::into_inner).insert(group.id(), replica);
        Ok(())
    }

    /// Starts the groups that the directory adds and deletes those that it removes, until the node stops. Must run
    /// inside `Seeded::scope`.
    pub async fn keep(mut self, directory: Group) {
        let (mut progress, stopping) = (directory.machine().progress(), self.stopping.clone());
        let work = async {
            loop {
                let powers = progress.borrow_and_update().powers;
                let is_done = self.start_added(&directory).await.unwrap_or_else(|error| {
                    tracing::error!(%error, "starting or deleting a group failed and will be retried");
                    false
                });
                if !is_done {
                    tokio::time::sleep(PAUSE).await;
                } else if progress.wait_for(|progress| progress.powers != powers).await.is_err() {
                    return;
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    async fn remove(&mut self, directory: &Group, id: GroupId) -> Result<(), NodeError> {
        if self.started.contains_key(&id) || !self.groups.is_removed(id) {
            directory.machine().flush().await?;
            if let Some((tasks, stopping)) = self.started.get(&id) {
                stopping.cancel();
                tasks.wait().await;
            }
            self.groups.remove(id).await?;
            self.replicas.0.write().unwrap_or_else(PoisonError::into_inner).remove(&id);
            self.started.remove(&id);
            tracing::info!(event = "move", group = %id, "a group was removed");
        }
        let Indexes::Directory(root) = &self.indexes else { return Ok(()) };
        match std::fs::remove_dir_all(root.join(id.to_string())) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(NodeError::Index { group: id, reason: error.to_string() })
            }
            _ => Ok(()),
        }
    }

    /// Whether a removed group's mirror still serves slots. A port that was offline then continues as an island, with
    /// complete answers, until it has those slots from their new owners.
    fn still_answers(&self, id: GroupId) -> bool {
        let has_slots = |share: &Share| share.group().is_mirror() && !share.slots().is_empty();
        self.groups.routing().is_ok_and(|routing| routing.share(id).is_some_and(has_slots))
    }

    /// Returns false if a removal must wait.
    async fn start_added(&mut self, directory: &Group) -> Result<bool, NodeError> {
        let read_failed = |error: GroupError| NodeError::Failed { group: directory.id(), reason: error.to_string() };
        for (id, founders) in directory.read(|state| state.added()).map_err(read_failed)? {
            if self.groups.get(id).is_err() {
                // Flush, so that the next start finds the group even without a directory quorum.
                directory.machine().flush().await?;
                tracing::info!(event = "move", group = %id, "a group was added");
            }
            let group = &self.groups.add(id).await.map_err(NodeError::Groups)?.clone();
            self.start(group)?;
            let rank = founders.keys().position(|founder| *founder == self.groups.router().me());
            if let Some(rank) = rank.filter(|_| group.status().voters.is_empty()) {
                // Groups begin at different founders, so that leaders are spread.
                tokio::time::sleep(PAUSE * ((rank + usize::from(id.number() as u16)) % founders.len()) as u32).await;
                Groups::found(group, &founders).await.map_err(NodeError::Groups)?;
            }
        }
        let mut is_done = true;
        for id in directory.read(|state| state.removed_groups()).map_err(read_failed)? {
            if self.still_answers(id) {
                is_done = false;
            } else {
                self.remove(directory, id).await?;
            }
        }
        Ok(is_done)
    }
}
