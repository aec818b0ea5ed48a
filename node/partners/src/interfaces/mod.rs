//! Partner interfaces: the service Interfaces for people, and Exchange for the systems that gateways act as.

pub(crate) mod cases;
pub(crate) mod change_limit;
pub(crate) mod dead_letters;
pub(crate) mod declarations;
pub(crate) mod item;
pub(crate) mod json;
pub(crate) mod lease;
pub(crate) mod letter_visibility;
pub(crate) mod photograph;
pub(crate) mod plan;
pub(crate) mod receive;
pub(crate) mod replays;
pub(crate) mod status;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload, Term};
use node_core::audit::{Answer, Released, Unreleased};
use node_core::cluster::scale::Replicas;
use node_core::gate::{Admission, Admitted, Gate, Need};
use node_core::records::Records;
use node_core::records::entries::Entries;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::cases::write::CaseWriter;
use node_core::services::images::ImageService;
use node_core::services::partners::link::PartnerLinks;
use node_core::services::primary::dispose::Dispositions;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use raft::groups::Groups;

use crate::feeds::FeedService;
use crate::manifests::ManifestService;
use node_core::runtime::error::BUSY;

type Reply<T> = Result<Released<T>>;

/// The maximum attempts at a write that keeps conflicting with others.
const ATTEMPTS: usize = 8;

const fn manage(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceManage) }
}

const fn exchange(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceExchange) }
}

/// The error after [`ATTEMPTS`] conflicts. The caller can try again.
fn contended() -> ApiError {
    ApiError::Overloaded { again: BUSY }
}

fn term(field: &str, value: impl ToString) -> Term {
    Term { field: field.into(), value: value.to_string() }
}

/// Serves partner interfaces and their gateways.
#[derive(Clone)]
pub struct InterfaceService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) links: Arc<PartnerLinks>,
    pub(crate) case_writer: Arc<CaseWriter>,
    pub(crate) dispositions: Arc<Dispositions>,
    pub(crate) images: Arc<ImageService>,
    pub(crate) manifest_service: Arc<ManifestService>,
    pub(crate) feeds: Arc<FeedService>,
}

rpcs! { interfaces_server::Interfaces for InterfaceService, |service, admitted, call, it| {
    put as PUT: manage("interface_put", EventKind::InterfaceChange),
        audit [
            "interface" = it.interface.as_ref().map(|it| it.name.clone()).unwrap_or_default(),
            "enabled" = it.interface.as_ref().is_some_and(|it| it.enabled).to_string(),
            "expected_version" = number(it.expected_version),
        ]
        => service.put_interface(admitted, it).await;
    disable as DISABLE: manage("interface_disable", EventKind::InterfaceChange),
        audit ["interface" = it.name.clone(), "step" = "disable".into()]
        => service.disable_interface(admitted, it).await;
    get: manage("interface_get", EventKind::InterfaceView),
        audit ["interface" = it.name.clone(), "version" = number(it.version)]
        => service.get_interface(admitted, it).await;
    list: manage("interface_list", EventKind::InterfaceView),
        audit ["operation" = "list".into()]
        => service.list_interfaces(admitted, it).await;
    list_dead_letters: manage("dead_letter_list", EventKind::InterfaceView),
        audit ["interface" = it.interface.clone(), "operation" = "dead-letters".into()]
        => service.list_letters(admitted, it).await;
    get_dead_letter: manage("dead_letter_get", EventKind::DeadLetter),
        audit ["interface" = it.interface.clone(), "step" = "read".into(), "letter" = it.id.clone()]
        => service.show_letter(admitted, it).await;
    resolve_dead_letters: manage("dead_letter_resolve", EventKind::DeadLetter),
        audit [
            "interface" = it.interface.clone(),
            "step" = it.action.clone(),
            "reason" = it.reason.clone(),
        ]
        => service.resolve_letters(admitted, it).await;
} }

rpcs! { exchange_server::Exchange for InterfaceService, |service, admitted, call, it| {
    lease: exchange("exchange_lease", EventKind::InterfaceLease),
        audit ["interface" = it.interface.clone(), "holder" = it.holder.clone()]
        => service.lease_interface(admitted, it).await;
    save_cursor: exchange("exchange_cursor", EventKind::InterfaceLease),
        audit ["interface" = it.interface.clone(), "epoch" = number(it.epoch)]
        => service.save_interface_cursor(admitted, it).await;
    receive: exchange("exchange_receive", EventKind::InterfaceReceive),
        audit ["interface" = it.interface.clone(), "items" = it.items.len().to_string()]
        => service.receive_items(admitted, it).await;
    put_dead_letter: exchange("exchange_dead_letter", EventKind::DeadLetter),
        audit [
            "interface" = it.interface.clone(),
            "step" = "put".into(),
            "letter" = it.letter.as_ref().map(|it| it.id.clone()).unwrap_or_default(),
        ]
        => service.put_letter(admitted, it).await;
    replays: exchange("exchange_replays", EventKind::DeadLetter),
        audit ["interface" = it.interface.clone(), "step" = "fetch".into()]
        => service.letters_to_replay(admitted, it).await;
    settle_replay: exchange("exchange_settle", EventKind::DeadLetter),
        audit [
            "interface" = it.interface.clone(),
            "step" = if it.error.is_empty() { "replayed" } else { "failed" }.into(),
            "letter" = it.id.clone(),
        ]
        => service.settle_letter(admitted, it).await;
} }

impl InterfaceService {
    /// Releases an answer that shows no stored record.
    async fn release_interface<T: Answer>(
        &self,
        admitted: &Admitted,
        kind: EventKind,
        body: T,
        more: Vec<Term>,
    ) -> Reply<T> {
        let payload = EventPayload { terms: [admitted.terms.clone(), more].concat(), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(kind), payload)).await
    }
}
