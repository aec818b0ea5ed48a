//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use node_core::services::{Core, Parts};

use crate::access_requests::AccessService;
use crate::service::CaseService;

/// The services that the node serves.
pub struct Services {
    pub cases: Arc<CaseService>,
    pub access_requests: Arc<AccessService>,
}

impl Services {
    pub fn new(parts: &Parts, core: &Core) -> Self {
        let cases = Arc::new(CaseService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            crossings: core.crossings.clone(),
            case_reader: core.case_reader.clone(),
            case_writer: core.case_writer.clone(),
            manifests: core.manifests.clone(),
            overrides: core.overrides.clone(),
            inspector: core.inspector.clone(),
        });
        let access_requests = Arc::new(AccessService {
            requests: core.requests.clone(),
            entries: parts.entries.clone(),
            cases: cases.clone(),
        });
        Self { cases, access_requests }
    }
}
