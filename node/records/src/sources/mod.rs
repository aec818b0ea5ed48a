//! The Sources service: settings, approvals, previews and undo of an agency's lists and document feeds.

pub(crate) mod alerts;
pub(crate) mod compare;
pub(crate) mod list;
pub(crate) mod preview;
pub(crate) mod runs;
pub(crate) mod undo;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::SourceList;
use model::command::Command;
use model::command::source::{ChangeSource, SourceChange};
use model::records::source::{TEXT_BYTES_MAX, URLS_MAX, Validator, check_urls};
use model::records::travel_document::feed_of;
use node_core::audit::Released;
use node_core::cluster::scale::Replicas;
use node_core::gate::{Admission, Admitted, Gate, Need};
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::v1 as message;
use raft::groups::Groups;
use tonic::{Request, Response, Status, Streaming};

use crate::imports::{ImportKind, ImportService};
use crate::sources::preview::Answers;
use crate::sources::runs::SourceRuns;

const fn call(name: &'static str, function: Function) -> Call {
    Call { name, kind: EventKind::Administration, need: Need::Function(function) }
}

/// A call that needs the function which imports this source.
fn importers_call(name: &'static str, source: &str) -> Call {
    let is_feed = SourceList::new(source).is_ok_and(|source| feed_of(&source).is_some());
    call(name, if is_feed { Function::DocumentFeed } else { Function::ListImport })
}

fn refresh_result(request: &message::RecordRefreshRequest) -> Result<SourceChange, Invalid> {
    let mut texts = request.validators.iter().flat_map(|it| [&it.etag, &it.last_modified]);
    if request.validators.len() > URLS_MAX || texts.any(|text| text.len() > TEXT_BYTES_MAX) {
        return Err(Invalid::new("validators", format!("at most {URLS_MAX} of {TEXT_BYTES_MAX} bytes are allowed")));
    }
    let validator =
        |it: &message::SourceValidator| Validator { etag: it.etag.clone(), last_modified: it.last_modified.clone() };
    match request.error.len() {
        0 => Ok(SourceChange::Refreshed(request.validators.iter().map(validator).collect())),
        1..=TEXT_BYTES_MAX => Ok(SourceChange::RefreshFailed(request.error.clone())),
        _ => Err(Invalid::new("error", format!("is longer than {TEXT_BYTES_MAX} bytes"))),
    }
}

/// Serves the sources of imports.
#[derive(Clone)]
pub struct SourceService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) runs: Arc<SourceRuns>,
    pub(crate) imports: Arc<ImportService>,
}

rpcs! { sources_server::Sources for SourceService, |service, admitted, call, it| {
    list as LIST: Call { name: "source_list", kind: EventKind::Administration, need: Need::Session },
        audit ["operation" = "source_list".into(), "after" = it.after.clone()]
        => service.list_sources(admitted, &it.after).await;
    alerts as ALERTS: Call { name: "source_alerts", kind: EventKind::Report, need: Need::Session },
        audit ["report" = "source-alerts".to_string()]
        => service.source_alerts(admitted).await;
    configure: importers_call("source_configure", &it.source),
        audit [
            "source" = it.source.clone(),
            "urls" = if it.clear_urls && it.urls.is_empty() { "none".into() } else { it.urls.join(" ") },
            "max_age_hours" = it.max_age_hours.map(|hours| hours.to_string()).unwrap_or_default(),
        ]
        => {
            check_urls(&it.urls)?;
            let urls = (it.clear_urls || !it.urls.is_empty()).then_some(it.urls);
            let change = SourceChange::Configure { urls, max_age_hours: it.max_age_hours };
            service.change_source(call, admitted, &it.request_id, &it.source, change).await
        };
    record_refresh: importers_call("source_refresh", &it.source),
        audit [
            "source" = it.source.clone(),
            "refresh" = if it.error.is_empty() { "succeeded".into() } else { it.error.clone() },
        ]
        => {
            service.change_source(call, admitted, &it.request_id, &it.source, refresh_result(&it)?).await
        };
    set_limit: call("source_limit", Function::LookoutApprove),
        audit ["source" = it.source.clone(), "limit_percent" = it.percent.to_string()]
        => {
            let change = SourceChange::Limit(u8::try_from(it.percent).unwrap_or(u8::MAX));
            service.change_source(call, admitted, &it.request_id, &it.source, change).await
        };
    review: call("source_review", Function::LookoutApprove),
        audit [
            "source" = it.source.clone(),
            "import" = it.import_id.clone(),
            "harmed" = number(it.harmed),
            "review" = if it.approve { "approve" } else { "reject" }.into(),
        ]
        => {
            let change = SourceChange::Review {
                import: it.import_id.parse()?,
                harmed: it.harmed,
                approve: it.approve,
            };
            service.change_source(call, admitted, &it.request_id, &it.source, change).await
        };
    undo: {
        let mut call = importers_call("source_undo", &it.source);
        call.kind = if call.need == Need::Function(Function::DocumentFeed) {
            EventKind::DocumentFeed
        } else {
            EventKind::Import
        };
        call
    },
        audit [
            "step" = if it.run == 0 { "preview undo" } else { "undo" }.into(),
            "source" = it.source.clone(),
            "run" = number(it.run),
        ]
        => service.undo_import(call, admitted, it).await;
}
    type PreviewListStream = Answers;

    async fn preview_list(
        &self,
        request: Request<Streaming<message::PreviewRequest>>,
    ) -> Result<Response<Answers>, Status> {
        let call = Call { kind: EventKind::Import, ..call("import_preview", Function::ListImport) };
        self.preview(call, ImportKind::Lookouts, request).await
    }

    type PreviewFeedStream = Answers;

    async fn preview_feed(
        &self,
        request: Request<Streaming<message::PreviewRequest>>,
    ) -> Result<Response<Answers>, Status> {
        let call = Call { kind: EventKind::DocumentFeed, ..call("feed_preview", Function::DocumentFeed) };
        self.preview(call, ImportKind::Documents { partial: false }, request).await
    }
}

impl SourceService {
    async fn change_source(
        &self,
        call: Call,
        admitted: &Admitted,
        request_id: &str,
        source: &str,
        change: SourceChange,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let source = SourceList::new(source)?;
        self.runs.check_source_owner(admitted, &source).await?;
        self.writer
            .change_privileges(call, admitted, request_id, |event| {
                Command::ChangeSource(ChangeSource { source, change, event })
            })
            .await
    }
}
