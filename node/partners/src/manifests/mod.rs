//! The services Manifests and Flights (decision 79). The rules are in `model::screening::manifest`.

pub(crate) mod amend;
pub(crate) mod answers;
pub(crate) mod arrivals;
pub(crate) mod entry;
mod federated;
pub(crate) mod flights;
mod growth;
pub(crate) mod hits;
pub(crate) mod identities;
pub(crate) mod interchange;
pub(crate) mod news;
pub(crate) mod partner;
pub(crate) mod quarantine;
pub(crate) mod reach;
pub(crate) mod rescreen;
pub(crate) mod restored;
pub(crate) mod screen;
pub(crate) mod submit;
pub(crate) mod translate;
pub(crate) mod updates;
pub(crate) mod watch;

use std::sync::Arc;

use model::access::function::Function;
use model::access::function::Function::{ManifestSubmit, ManifestView};
use model::audit::event::EventKind;
use model::identity::ssn;
use node_core::gate::{Gate, Need};
use node_core::records::Records;
use node_core::records::entries::Entries;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::services::cases::visibility::CaseReader;
use node_core::services::manifests::ManifestReader;
use node_core::services::monitoring::Metrics;
use node_core::services::partners::link::PartnerLinks;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::search::Searcher;
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use raft::groups::Groups;

use crate::manifests::screen::ManifestScreening;

const fn call(name: &'static str, kind: EventKind, function: Function) -> Call {
    Call { name, kind, need: Need::Function(function) }
}

/// Serves carriers, and the flights that they report.
#[derive(Clone)]
pub struct ManifestService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) links: Arc<PartnerLinks>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) vetting: Arc<ManifestScreening>,
}

rpcs! { manifests_server::Manifests for ManifestService, |service, admitted, call, it| {
    submit: call("manifest_submit", EventKind::ManifestSubmit, ManifestSubmit),
        audit [
            "interface" = it.interface.clone(),
            "bytes" = number(it.edifact.len() as u64),
            "travellers" = number(it.manifest.as_ref().map_or(0, |manifest| manifest.travellers.len() as u64)),
        ]
        => service.submit_manifest(admitted, it).await;
    updates: call("boarding_updates", EventKind::BoardingUpdate, ManifestSubmit),
        audit ["interface" = it.interface.clone()]
        => service.boarding_updates(admitted, it).await;
    acknowledge: call("boarding_acknowledge", EventKind::BoardingUpdate, ManifestSubmit),
        audit ["acknowledged" = number(it.ids.len() as u64)]
        => service.acknowledge_boarding(admitted, it).await;
} }

rpcs! { flights_server::Flights for ManifestService, |service, admitted, call, it| {
    list: call("flight_list", EventKind::ManifestView, ManifestView),
        audit [
            "day" = it.day.clone(),
            "carrier" = it.carrier.clone(),
            "conveyance" = it.number.clone(),
            "place" = it.place.clone(),
            "page_token" = it.page_token.clone(),
        ]
        => service.list_flights(admitted, it).await;
    get: call("flight_get", EventKind::ManifestView, ManifestView),
        audit ["id" = it.id.clone(), "result" = it.result.clone(), "page_token" = it.page_token.clone()]
        => service.read_flight(admitted, it).await;
    get_passenger: call("passenger_get", EventKind::ManifestView, ManifestView),
        audit ["id" = it.id.clone()]
        => service.read_passenger(admitted, it).await;
    hits: call("flight_hits", EventKind::ManifestView, ManifestView),
        audit ["list" = "hits".to_string(), "page_token" = it.page_token.clone()]
        => service.list_flight_hits(admitted, it).await;
    decide: call("boarding_decide", EventKind::BoardingDecision, ManifestView),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "result" = it.result.clone(),
        ]
        => service.decide_boarding(admitted, it).await;
    quality: call("carrier_quality", EventKind::ManifestView, ManifestView),
        audit ["list" = "quality".to_string(), "from" = it.from.clone(), "to" = it.to.clone()]
        => service.carrier_quality(admitted, it).await;
    quarantine: call("quarantine_list", EventKind::ManifestQuarantine, ManifestView),
        audit ["page_token" = it.page_token.clone()]
        => service.list_quarantine(admitted, it).await;
    get_quarantined: call("quarantine_get", EventKind::ManifestQuarantine, ManifestView),
        audit ["read" = it.id.clone()]
        => service.read_quarantined(admitted, it).await;
    resubmit: call("quarantine_resubmit", EventKind::ManifestQuarantine, ManifestView),
        audit ["resubmitted" = it.id.clone(), "bytes" = number(it.edifact.len() as u64)]
        => service.resubmit_quarantined(admitted, it).await;
    dismiss: call("quarantine_dismiss", EventKind::ManifestQuarantine, ManifestView),
        audit ["dismissed" = it.id.clone(), "reason" = ssn::guarded_text(&it.reason)]
        => service.dismiss_quarantined(admitted, it).await;
} }
