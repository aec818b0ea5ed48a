//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use node_core::services::{Core, Parts};

use crate::disclosures::DisclosureService;
use crate::people::PeopleReader;
use crate::people::agreements::AgreementService;
use crate::people::register::GovernanceService;
use crate::people::users::UserService;
use crate::portal::PortalService;
use crate::proposals::ProposalService;
use crate::sessions::SessionService;

/// The services that the node serves.
pub struct Services {
    pub users: Arc<UserService>,
    pub agreements: Arc<AgreementService>,
    pub governance: Arc<GovernanceService>,
    pub disclosures: Arc<DisclosureService>,
    pub sessions: Arc<SessionService>,
    pub portal: Arc<PortalService>,
    pub proposals: Arc<ProposalService>,
}

impl Services {
    pub fn new(parts: &Parts, core: &Core) -> Self {
        let people = Arc::new(PeopleReader {
            groups: parts.groups.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
        });
        let users = Arc::new(UserService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            policies: parts.policies.clone(),
            work: parts.work,
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            people: people.clone(),
        });
        let agreements = Arc::new(AgreementService {
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            people: people.clone(),
        });
        let governance = Arc::new(GovernanceService {
            groups: parts.groups.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            people: people.clone(),
        });
        let disclosures = Arc::new(DisclosureService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            records: parts.records.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            writer: core.writer.clone(),
            redactor: core.redactor.clone(),
            people: people.clone(),
        });
        let sessions = Arc::new(SessionService {
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            records: parts.records.clone(),
            passwords: parts.passwords.clone(),
            id_tokens: parts.id_tokens.clone(),
            work: parts.work,
            requests: core.requests.clone(),
            writer: core.writer.clone(),
        });
        let portal = Arc::new(PortalService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            reader: core.reader.clone(),
            writer: core.writer.clone(),
        });
        let proposals = Arc::new(ProposalService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            work: parts.work,
            shards: core.shards.clone(),
            requests: core.requests.clone(),
            writer: core.writer.clone(),
            people,
        });
        Self { users, agreements, governance, disclosures, sessions, portal, proposals }
    }
}
