//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use node_core::services::{Core, Parts};
use tokio::sync::Semaphore;

use crate::reports::ReportService;
use crate::retention::RetentionService;

/// The services that the node serves.
pub struct Services {
    pub retention: Arc<RetentionService>,
    pub report_service: Arc<ReportService>,
}

impl Services {
    pub fn new(parts: &Parts, core: &Core) -> Self {
        let retention = Arc::new(RetentionService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            work: parts.work,
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            writer: core.writer.clone(),
        });
        let report_service = Arc::new(ReportService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            work: parts.work,
            stopping: parts.stopping.clone(),
            requests: core.requests.clone(),
            case_reader: core.case_reader.clone(),
            permits: Arc::new(Semaphore::new(1)),
        });
        Self { retention, report_service }
    }
}
