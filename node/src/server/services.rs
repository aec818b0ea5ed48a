//! Builds the services of all crates, and starts their background tasks.

use std::sync::Arc;
use std::time::Duration;

use model::command::envelope::Caller;
use node_core::services::primary::relay::LaneRelay;
use node_core::services::requests::v1::Servers;
use node_core::services::{Core, Parts};
use tokio_util::task::TaskTracker;

use super::calls::Calls;

pub(super) struct Services {
    pub core: Core,
    pub admin: node_admin::Services,
    pub lanes: Arc<LaneRelay>,
    pub calls: Calls,
}

impl Services {
    /// `node` is the caller in the audit events of background tasks.
    pub fn start(parts: &Parts, tasks: &TaskTracker, node: &Caller, relays_from: Duration) -> Self {
        let core = Core::new(parts);
        let lanes = Arc::new(LaneRelay::new(&core.primary, relays_from));
        let records = node_records::Services::start(parts, &core, tasks);
        let cases = node_cases::Services::new(parts, &core);
        let partners = node_partners::Services::start(parts, &core, tasks, node);
        let accounts = node_accounts::Services::new(parts, &core);
        let retention = node_retention::Services::new(parts, &core);
        core.calibrate(tasks, node);
        let admin = node_admin::Services::start(parts, &core, tasks, node);
        let servers = Arc::new(Servers {
            access_policies: accounts.users.access_policies_server(),
            access_requests: cases.access_requests.access_requests_server(),
            agencies: accounts.users.agencies_server(),
            agreements: accounts.agreements.agreements_server(),
            api_keys: accounts.portal.api_keys_server(),
            arrivals: partners.manifest_service.arrivals_server(),
            audit: core.audit.audit_server(),
            audit_trail: core.audit.audit_trail_server(),
            backups: admin.backup_service.backups_server(),
            cases: cases.cases.cases_server(),
            catalog: accounts.portal.catalog_server(),
            cleared_matches: records.cleared_matches.cleared_matches_server(),
            cluster: admin.cluster.cluster_server(),
            cluster_time: admin.cluster.cluster_time_server(),
            copies: accounts.portal.copies_server(),
            disclosures: accounts.disclosures.disclosures_server(),
            documents: records.travel_documents.documents_server(),
            entities: core.screening.entities_server(),
            exchange: partners.interfaces.exchange_server(),
            face_relay: partners.faces.face_relay_server(),
            faces: partners.faces.faces_server(),
            federation: partners.federation_service.federation_server(),
            federation_relay: partners.federation_service.federation_relay_server(),
            feeds: partners.feeds.feeds_server(),
            finding_queue: core.audit.finding_queue_server(),
            flights: partners.manifest_service.flights_server(),
            founding: accounts.sessions.founding_server(),
            handovers: retention.retention.handovers_server(),
            images: core.images.images_server(),
            imports: records.imports.imports_server(),
            inquiries: records.inquiries.inquiries_server(),
            interfaces: partners.interfaces.interfaces_server(),
            islands: admin.islands.islands_server(),
            jobs: accounts.portal.jobs_server(),
            joining: admin.joining.joining_server(),
            late_hit_reviews: admin.islands.late_hit_reviews_server(),
            links: records.record_links.links_server(),
            loads: records.imports.loads_server(),
            lookout_checks: records.lookouts.lookout_checks_server(),
            lookout_edits: records.lookouts.lookout_edits_server(),
            lookouts: records.lookouts.lookouts_server(),
            manifests: partners.manifest_service.manifests_server(),
            matching: core.screening.matching_server(),
            memoranda: accounts.agreements.memoranda_server(),
            narratives: records.inquiries.narratives_server(),
            notices: records.notice_service.notices_server(),
            overview: admin.overview.overview_server(),
            override_approvals: core.overrides.override_approvals_server(),
            overrides: core.overrides.overrides_server(),
            papers: records.travel_documents.papers_server(),
            passkey_requirement: accounts.proposals.passkey_requirement_server(),
            passkeys: accounts.sessions.passkeys_server(),
            person_screening: core.screening.person_screening_server(),
            personnel: accounts.governance.personnel_server(),
            persons: records.persons.persons_server(),
            placement: admin.placement.placement_server(),
            primary: lanes.clone(),
            proposals: accounts.proposals.proposals_server(),
            readiness: accounts.users.readiness_server(),
            recovery: admin.recovery.recovery_server(),
            redress: cases.cases.redress_server(),
            reference: core.reference.reference_server(),
            register: accounts.governance.register_server(),
            repair: admin.placement.repair_server(),
            reports: retention.report_service.reports_server(),
            resets: accounts.users.resets_server(),
            retention: retention.retention.retention_server(),
            roles: accounts.users.roles_server(),
            running_parts: admin.overview.running_parts_server(),
            safety_alerts: cases.alerts.safety_alerts_server(),
            screening: core.screening.screening_server(),
            secondary: cases.cases.secondary_server(),
            self_test: admin.self_test_service.self_test_server(),
            sessions: accounts.sessions.sessions_server(),
            single_sign_on: accounts.sessions.single_sign_on_server(),
            slots: admin.placement.slots_server(),
            sources: records.sources.sources_server(),
            subjects: records.subjects.subjects_server(),
            subscriptions: records.subscriptions.subscriptions_server(),
            team: accounts.users.team_server(),
            training: accounts.governance.training_server(),
            trends: retention.report_service.trends_server(),
            trust: admin.trust.trust_server(),
            upgrades: admin.cluster.upgrades_server(),
            users: accounts.users.users_server(),
            watch: admin.watch.watch_server(),
            work: cases.work.work_server(),
        });
        Self { core, admin, lanes, calls: Calls { servers, groups: parts.groups.clone() } }
    }
}
