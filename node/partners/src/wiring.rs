//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use futures_util::FutureExt;
use model::command::envelope::Caller;
use node_core::services::{Core, Parts};
use tokio_util::task::TaskTracker;

use crate::faces::FaceService;
use crate::federation::FederationService;
use crate::feeds::FeedService;
use crate::interfaces::InterfaceService;
use crate::manifests::ManifestService;
use crate::manifests::screen::ManifestScreening;

/// The services that the node serves.
pub struct Services {
    pub manifest_service: Arc<ManifestService>,
    pub feeds: Arc<FeedService>,
    pub interfaces: Arc<InterfaceService>,
    pub federation_service: Arc<FederationService>,
    pub faces: Arc<FaceService>,
}

impl Services {
    /// Builds the services and starts their background tasks.
    pub fn start(parts: &Parts, core: &Core, tasks: &TaskTracker, node: &Caller) -> Self {
        let vetting = Arc::new(ManifestScreening {
            adviser: core.adviser.clone(),
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            metrics: parts.metrics.clone(),
            tables: parts.tables.clone(),
            notices: parts.notices.clone(),
            work: parts.work,
            stopping: parts.stopping.clone(),
            shards: core.shards.clone(),
            writer: core.writer.clone(),
            documents: core.documents.clone(),
            consultations: core.consultations.clone(),
            searcher: core.searcher.clone(),
            manifests: core.manifests.clone(),
        });
        let manifest_service = Arc::new(ManifestService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            metrics: parts.metrics.clone(),
            work: parts.work,
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            links: core.links.clone(),
            searcher: core.searcher.clone(),
            case_reader: core.case_reader.clone(),
            manifests: core.manifests.clone(),
            vetting: vetting.clone(),
        });
        let feeds = Arc::new(FeedService {
            entries: parts.entries.clone(),
            images: core.images.clone(),
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            documents: core.documents.clone(),
            links: core.links.clone(),
            case_reader: core.case_reader.clone(),
            case_writer: core.case_writer.clone(),
            manifest_service: manifest_service.clone(),
        });
        let interfaces = Arc::new(InterfaceService {
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            links: core.links.clone(),
            case_writer: core.case_writer.clone(),
            dispositions: core.dispositions.clone(),
            images: core.images.clone(),
            manifest_service: manifest_service.clone(),
            feeds: feeds.clone(),
        });
        let federation_service = Arc::new(FederationService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            stopping: parts.stopping.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            links: core.links.clone(),
            consultations: core.consultations.clone(),
            inspector: core.inspector.clone(),
        });
        let faces = Arc::new(FaceService {
            gate: parts.gate.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            stopping: parts.stopping.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            writer: core.writer.clone(),
            links: core.links.clone(),
            documents: core.documents.clone(),
            crossings: core.crossings.clone(),
            images: core.images.clone(),
        });
        tasks.spawn((*vetting).clone().keep_watching_flights(node.clone()).boxed());
        Self { manifest_service, feeds, interfaces, federation_service, faces }
    }
}
