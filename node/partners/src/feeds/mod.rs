//! The service Feeds: the outbound data of interfaces, and the handover of datasets.

pub(crate) mod cursor;
pub(crate) mod data;
pub(crate) mod fields;
pub(crate) mod handover;
pub(crate) mod handover_lines;
pub(crate) mod items;
pub(crate) mod page;
pub(crate) mod read;
pub(crate) mod sar;
pub(crate) mod scope;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use node_core::audit::Pipeline;
use node_core::gate::{Admission, Gate, Need};
use node_core::records::Records;
use node_core::records::entries::Entries;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::services::cases::visibility::CaseReader;
use node_core::services::cases::write::CaseWriter;
use node_core::services::documents::DocumentLookup;
use node_core::services::images::ImageService;
use node_core::services::partners::link::PartnerLinks;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use raft::groups::Groups;

use crate::manifests::ManifestService;

const fn call(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceExchange) }
}

/// Serves feeds and handovers.
#[derive(Clone)]
pub struct FeedService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) images: Arc<ImageService>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) links: Arc<PartnerLinks>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) case_writer: Arc<CaseWriter>,
    pub(crate) manifest_service: Arc<ManifestService>,
}

rpcs! { feeds_server::Feeds for FeedService, |service, admitted, call, it| {
    read: call("feed_read", EventKind::FeedRead),
        audit ["interface" = it.interface.clone()]
        => service.read_feed(admitted, it).await;
    confirm_sar: call("feed_confirm_sar", EventKind::CaseWrite),
        audit ["interface" = it.interface.clone(), "id" = it.reference.clone()]
        => service.confirm_sar_delivery(admitted, it).await;
    hand_over: call("handover", EventKind::Handover),
        audit ["dataset" = it.dataset.clone(), "agreement" = it.agreement.clone(), "owner" = it.owner.clone()]
        => service.hand_over_dataset(admitted, it).await;
} }
