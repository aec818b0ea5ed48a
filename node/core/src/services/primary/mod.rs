//! Primary inspection: one answer for a whole party, the officer's decision, and the history of both.

mod admissions;
pub mod advice;
pub mod advised;
pub mod against;
pub mod answer;
pub mod attachments;
pub mod authenticity;
pub(crate) mod awaited;
pub mod checks;
pub mod correct;
pub mod correct_fields;
pub mod crossing_versions;
pub mod crossings;
pub mod dispose;
mod encounter_rows;
pub mod evidence;
pub mod examine;
pub mod flagged;
mod history_term;
pub mod inspect;
pub mod inspections;
pub mod lane;
mod lane_findings;
mod later_admissions;
pub mod open_referrals;
pub mod party_screening;
pub mod passages;
pub mod queries;
pub mod recheck;
pub mod reconstruct;
pub mod referral;
#[doc(hidden)]
pub mod relay;
pub mod round;
pub mod scans;
pub(crate) mod unreadable_history;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::identity::ssn;

use crate::gate::Gate;
use crate::records::Records;
use crate::records::store::RecordStore;
use crate::rpcs;
use crate::services::cases::visibility::CaseReader;
use crate::services::crossings::CrossingReader;
use crate::services::images::ImageService;
use crate::services::manifests::ManifestReader;
use crate::services::offline::OfflineDecisions;
use crate::services::primary::correct_fields::corrected_fields;
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::queries::QueryHistory;
use crate::services::reading::RecordReader;
use crate::services::requests::terms::{AuditTerms, number};
use crate::services::requests::{Call, Requests};
use crate::services::shards::Shards;
use crate::services::writing::handlers::RecordHandlers;

/// Serves the inspection lanes.
#[derive(Clone)]
pub struct PrimaryService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) record_handlers: Arc<RecordHandlers>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) pending: Arc<OfflineDecisions>,
    pub(crate) images: Arc<ImageService>,
    pub(crate) inspector: Arc<Inspector>,
    pub(crate) dispositions: Arc<Dispositions>,
    pub(crate) history: Arc<QueryHistory>,
}

rpcs! { primary_server::Primary for PrimaryService, |service, admitted, call, it| {
    // An inspection always counts as primary, whatever purpose the caller states.
    inspect as INSPECT: Call::new("inspect", EventKind::Inspect, Function::PrimaryQuery),
        audit (it.terms())
        => service.inspector.counted(admitted, service.inspector.inspect(admitted, it).await);
    // `examine` is counted as `inspect` in the metrics, so that the lanes' alerts and dashboards cover it.
    examine: INSPECT,
        audit (it.terms())
        => service.inspector.counted(admitted, service.inspector.examine(admitted, it).await);
    decide: Call { name: "decide", ..DISPOSE },
        audit (it.terms())
        => service.dispositions.decide_at_the_lane(admitted, it).await;
    dispose as DISPOSE: Call::new("dispose", EventKind::Dispose, Function::CrossingRecord),
        audit (it.terms())
        => service.dispositions.dispose(admitted, it).await;
    // The audit terms omit the new values, which the crossing's versions hold.
    correct_crossing as CORRECT: Call::new("crossing_correct", EventKind::Update, Function::CrossingRecord),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "reason" = ssn::guarded_text(it.reason.trim()),
            "corrected" = corrected_fields(it).join(", "),
        ]
        => service.dispositions.store_correction(admitted, it).await;
    crossing_versions as VERSIONS: Call::new("crossing_versions", EventKind::CrossingList, Function::QueryHistory),
        audit ["id" = it.id.clone()]
        => service.dispositions.list_crossing_versions(admitted, it).await;
    flagged_crossings as FLAGGED: Call::new("crossing_flagged", EventKind::CrossingList, Function::QueryHistory),
        audit ["page_size" = number(it.page_size), "page_token" = it.page_token.clone()]
        => service.dispositions.list_flagged(admitted, it).await;
    crossings as CROSSING_LIST: Call::new("crossing_list", EventKind::CrossingList, Function::QueryHistory),
        audit [
            "document" = ssn::guarded(it.document.trim()),
            "plate" = it.plate.trim().to_string(),
            "name" = it.name.trim().to_string(),
            "birth_date" = it.birth_date.trim().to_string(),
            "of_port" = it.port.clone(),
            "encounter" = it.encounter.clone(),
            "from" = it.from.clone(),
            "to" = it.to.clone(),
            "page_size" = number(it.page_size),
            "page_token" = it.page_token.clone(),
        ]
        => service.list_crossings(admitted, it).await;
    queries as QUERY_HISTORY: Call::new("query_history", EventKind::QueryHistory, Function::QueryHistory),
        audit [
            "document" = ssn::guarded(it.document.trim()),
            "plate" = it.plate.trim().to_string(),
            "name" = it.name.trim().to_string(),
            "of_port" = it.port.clone(),
            "lane" = it.lane.clone(),
            "of_user" = it.officer.clone(),
            "lookout" = it.lookout.clone(),
            "from" = it.from.clone(),
            "to" = it.to.clone(),
            "page_size" = number(it.page_size),
            "page_token" = it.page_token.clone(),
        ]
        => service.history.list_queries(admitted, it).await;
    get_crossing as CROSSING_GET: Call::new("crossing_get", EventKind::CrossingList, Function::QueryHistory),
        audit ["id" = it.id.clone()]
        => service.read_crossing(admitted, it).await;
    // The audit terms omit the biometric reference, which must not outlive the crossing.
    add_biometric as BIOMETRIC_ADD: Call::new("biometric_add", EventKind::BiometricWrite, Function::CrossingRecord),
        audit ["id" = it.crossing.clone(), "modality" = it.modality.clone(), "system" = it.system.clone()]
        => service.record_biometric(admitted, it).await;
    remove_biometric as BIOMETRIC_REMOVE: Call { name: "biometric_remove", ..BIOMETRIC_ADD },
        audit ["id" = it.crossing.clone(), "biometric" = it.biometric.clone()]
        => service.withdraw_biometric(admitted, it).await;
    referrals as REFERRALS: Call::new("referral_list", EventKind::ReferralList, Function::SecondaryInspect),
        audit []
        => service.list_referrals(admitted, it).await;
} }
