//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use futures_util::FutureExt;
use model::command::envelope::Caller;
use node_core::services::self_test::SelfTest;
use node_core::services::{Core, Parts};
use tokio_util::task::TaskTracker;

use crate::backups::BackupService;
use crate::cluster::ClusterService;
use crate::joining::{Admitter, JoiningService};
use crate::monitoring::WatchService;
use crate::offline::IslandService;
use crate::overview::{OverviewService, serve_backup_ages};
use crate::placement::PlacementService;
use crate::recovery::RecoveryService;
use crate::self_test::SelfTestService;
use crate::trust::TrustService;

/// The services that the node serves.
pub struct Services {
    pub cluster: Arc<ClusterService>,
    pub placement: Arc<PlacementService>,
    pub joining: Arc<JoiningService>,
    pub backup_service: Arc<BackupService>,
    pub recovery: Arc<RecoveryService>,
    pub watch: Arc<WatchService>,
    pub overview: Arc<OverviewService>,
    pub islands: Arc<IslandService>,
    pub trust: Arc<TrustService>,
    pub self_test: Arc<SelfTest>,
    pub self_test_service: Arc<SelfTestService>,
}

impl Services {
    /// Builds the services and starts their background tasks.
    pub fn start(parts: &Parts, core: &Core, tasks: &TaskTracker, node: &Caller) -> Self {
        let cluster = Arc::new(ClusterService {
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            shards: core.shards.clone(),
            health: core.health.clone(),
            requests: core.requests.clone(),
            operations: core.operations.clone(),
        });
        let placement = Arc::new(PlacementService {
            groups: parts.groups.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            operations: core.operations.clone(),
            audit: core.audit.clone(),
            cluster: cluster.clone(),
        });
        let joining = Arc::new(JoiningService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            entries: parts.entries.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            operations: core.operations.clone(),
            cluster: cluster.clone(),
        });
        let backup_service = Arc::new(BackupService {
            groups: parts.groups.clone(),
            backups: parts.backups.clone(),
            requests: core.requests.clone(),
            operations: core.operations.clone(),
        });
        let recovery = Arc::new(RecoveryService {
            recoverer: parts.recoverer.clone(),
            pipeline: parts.pipeline.clone(),
            requests: core.requests.clone(),
            operations: core.operations.clone(),
        });
        let self_test = core.self_test(parts, node);
        let self_test_service = Arc::new(SelfTestService {
            groups: parts.groups.clone(),
            store: parts.store.clone(),
            self_test: self_test.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            operations: core.operations.clone(),
        });
        let watch = Arc::new(WatchService {
            self_test: self_test.clone(),
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            journal: parts.journal.clone(),
            metrics: parts.metrics.clone(),
            health: core.health.clone(),
            requests: core.requests.clone(),
            cluster: cluster.clone(),
            backup_service: backup_service.clone(),
        });
        let trust = Arc::new(TrustService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            metrics: parts.metrics.clone(),
            work: parts.work,
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            operations: core.operations.clone(),
            cache: core.trust.clone(),
        });
        tasks.spawn(trust.clone().keep_measuring(parts.stopping.clone()).boxed());
        serve_backup_ages(&parts.groups, parts.backups.clone());
        let overview = Arc::new(OverviewService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            island: parts.island.clone(),
            metrics: parts.metrics.clone(),
            requests: core.requests.clone(),
            trust: trust.clone(),
            self_test: self_test.clone(),
        });
        let islands = Arc::new(IslandService {
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            pipeline: parts.pipeline.clone(),
            island: parts.island.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            metrics: parts.metrics.clone(),
            tables: parts.tables.clone(),
            work: parts.work,
            stopping: parts.stopping.clone(),
            shards: core.shards.clone(),
            health: core.health.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            writer: core.writer.clone(),
            operations: core.operations.clone(),
            pending: core.pending.clone(),
            inspector: core.inspector.clone(),
            dispositions: core.dispositions.clone(),
            history: core.history.clone(),
            rescreening: Arc::default(),
        });
        tasks.spawn((*islands).clone().keep_delivering(node.clone()).boxed());
        tasks.spawn((*islands).clone().keep_rescreening(node.clone()).boxed());
        tasks.spawn((*islands).clone().keep_ending_sessions().boxed());
        let admitter = Admitter { service: joining.clone(), pipeline: parts.pipeline.clone(), caller: node.clone() };
        tasks.spawn(admitter.keep(parts.stopping.clone()).boxed());
        Self {
            cluster,
            placement,
            joining,
            backup_service,
            recovery,
            watch,
            overview,
            islands,
            trust,
            self_test,
            self_test_service,
        }
    }
}
