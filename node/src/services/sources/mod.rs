//! The Sources service: settings, approvals, previews and undo of an agency's lists and document feeds.

mod compare;
mod list;
mod preview;
mod runs;
mod undo;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::SourceList;
use model::command::Command;
use model::command::source::{ChangeSource, SourceChange};
use model::records::source::{TEXT_BYTES_MAX, URLS_MAX, Validator, check_urls};
use model::records::travel_document::feed_of;
use proto::v1 as message;
use tonic::{Request, Response, Status, Streaming};

use super::imports::Brings;
use super::v1::sources_server::Sources;
use super::{Api, Call};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;
pub(super) use compare::{Body, Compared, Listed, Tally, Unchanged};
pub(super) use runs::RunTally;

type Reply<T> = Result<Response<Released<T>>, Status>;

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

impl Api {
    async fn change_source(
        &self,
        call: Call,
        admitted: &Admitted,
        request_id: &str,
        source: &str,
        change: SourceChange,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let source = SourceList::new(source)?;
        self.check_source_owner(admitted, &source).await?;
        self.change_powers(call, admitted, request_id, |event| {
            Command::ChangeSource(ChangeSource { source, change, event })
        })
        .await
    }
}

#[tonic::async_trait]
impl Sources for Api {
    async fn list(&self, request: Request<message::ListSourcesRequest>) -> Reply<message::ListSourcesResponse> {
        self.serve(list::LIST, request, async |admitted, request| self.list_sources(admitted, &request.after).await)
            .await
    }

    async fn configure(&self, request: Request<message::ConfigureSourceRequest>) -> Reply<message::ChangeResponse> {
        let call = importers_call("source_configure", &request.get_ref().source);
        self.serve(call, request, async |admitted, request| {
            check_urls(&request.urls)?;
            let urls = (request.clear_urls || !request.urls.is_empty()).then_some(request.urls);
            let change = SourceChange::Configure { urls, max_age_hours: request.max_age_hours };
            self.change_source(call, admitted, &request.request_id, &request.source, change).await
        })
        .await
    }

    async fn record_refresh(&self, request: Request<message::RecordRefreshRequest>) -> Reply<message::ChangeResponse> {
        let call = importers_call("source_refresh", &request.get_ref().source);
        self.serve(call, request, async |admitted, request| {
            self.change_source(call, admitted, &request.request_id, &request.source, refresh_result(&request)?).await
        })
        .await
    }

    async fn set_limit(&self, request: Request<message::SetSourceLimitRequest>) -> Reply<message::ChangeResponse> {
        let call = call("source_limit", Function::LookoutApprove);
        self.serve(call, request, async |admitted, request| {
            let change = SourceChange::Limit(u8::try_from(request.percent).unwrap_or(u8::MAX));
            self.change_source(call, admitted, &request.request_id, &request.source, change).await
        })
        .await
    }

    async fn review(&self, request: Request<message::ReviewImportRequest>) -> Reply<message::ChangeResponse> {
        let call = call("source_review", Function::LookoutApprove);
        self.serve(call, request, async |admitted, request| {
            let change = SourceChange::Review {
                import: request.import_id.parse()?,
                harmed: request.harmed,
                approve: request.approve,
            };
            self.change_source(call, admitted, &request.request_id, &request.source, change).await
        })
        .await
    }

    async fn undo(&self, request: Request<message::UndoImportRequest>) -> Reply<message::UndoImportResponse> {
        let mut call = importers_call("source_undo", &request.get_ref().source);
        call.kind = if call.need == Need::Function(Function::DocumentFeed) {
            EventKind::DocumentFeed
        } else {
            EventKind::Import
        };
        self.serve(call, request, async |admitted, request| self.undo_import(call, admitted, request).await).await
    }

    type PreviewListStream = preview::Answers;

    async fn preview_list(
        &self,
        request: Request<Streaming<message::PreviewRequest>>,
    ) -> Result<Response<preview::Answers>, Status> {
        let call = Call { kind: EventKind::Import, ..call("import_preview", Function::ListImport) };
        self.preview(call, Brings::Lookouts, request).await
    }

    type PreviewFeedStream = preview::Answers;

    async fn preview_feed(
        &self,
        request: Request<Streaming<message::PreviewRequest>>,
    ) -> Result<Response<preview::Answers>, Status> {
        let call = Call { kind: EventKind::DocumentFeed, ..call("feed_preview", Function::DocumentFeed) };
        self.preview(call, Brings::Documents { partial: false }, request).await
    }
}
