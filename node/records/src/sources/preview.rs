//! The preview of an import: the same stream of entries, compared and counted but not written.

use crate::sources::compare::COUNT_MAX;
use model::base::ids::check_code;
use model::records::source::FIELDS_MAX;
use std::collections::BTreeSet;
use std::pin::Pin;

use futures_util::{Stream, StreamExt};
use model::audit::beside::Beside;
use model::audit::event::{EventPayload, Term, Verdict};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::requests::terms::AuditTerms;
use node_core::services::requests::{Call, until_idle};
use proto::v1 as message;
use proto::v1::PreviewResponse;
use proto::v1::preview_request::Step;
use tokio::sync::oneshot;
use tonic::{Request, Response, Status, Streaming};

use crate::imports::{ActiveImport, Begin, Entry, ImportKind, LEVEL, PIPELINE};
use crate::sources::SourceService;
use crate::sources::compare::Tally;

pub type Answers = Pin<Box<dyn Stream<Item = Result<Released<PreviewResponse>, Status>> + Send>>;

/// A preview that has begun.
struct Preview {
    running: ActiveImport,
    tally: Tally,
    /// The stored records that the previewed entries refer to. New entries are left out, so this set is no larger than
    /// the stored source list.
    named: BTreeSet<RecordId>,
}

/// Passes the preview from step to step. Steps compare in order, and only their waits for the audit log overlap.
struct Handover {
    previous: Option<oneshot::Receiver<Option<Preview>>>,
    next: oneshot::Sender<Option<Preview>>,
}

impl SourceService {
    pub(super) async fn preview(
        &self,
        call: Call,
        import_kind: ImportKind,
        request: Request<Streaming<message::PreviewRequest>>,
    ) -> Result<Response<Answers>, Status> {
        let (admitted, open) = self.requests.admit_stream(call, &request).await?;
        let (service, mut last) = (self.clone(), None);
        let steps = until_idle(request.into_inner()).map(move |request| {
            let (next, receiver) = oneshot::channel();
            let handover = Handover { previous: last.replace(receiver), next };
            service.clone().serve_preview_step(call, import_kind, admitted.clone(), handover, request)
        });
        let mut answers: Answers = Box::pin(steps.buffered(PIPELINE));
        Ok(Response::new(Box::pin(async_stream::try_stream! {
            let _open = open;
            while let Some(answer) = answers.next().await {
                yield answer?;
            }
        })))
    }

    async fn serve_preview_step(
        self,
        call: Call,
        import_kind: ImportKind,
        admitted: Admitted,
        Handover { previous, next }: Handover,
        request: Result<message::PreviewRequest, Status>,
    ) -> Result<Released<PreviewResponse>, Status> {
        let request = request?;
        let preview = match previous {
            Some(previous) => previous.await.map_err(|_| Status::aborted("an earlier step of the preview failed"))?,
            None => None,
        };
        let permit = self.admission.turn(&admitted).await;
        let mut admitted = self.imports.for_step(&admitted, request.terms(), preview.as_ref().map(|it| &it.running));
        admitted.hold(&permit);
        let step = async |admitted: &Admitted, request: message::PreviewRequest| {
            let (mut preview, mut payload) = (preview, admitted.payload());
            let answer =
                self.preview_step(call, import_kind, admitted, &mut preview, request.step, &mut payload).await?;
            drop(next.send(preview));
            let mut header = admitted.event(call.kind);
            header.verdict = Verdict::Unchanged.number();
            self.requests.release(admitted, Unreleased::new(answer, None, header, payload)).await
        };
        self.requests.run(call, admitted, request, step).await.map_err(Status::from)
    }

    async fn preview_step(
        &self,
        call: Call,
        import_kind: ImportKind,
        admitted: &Admitted,
        state: &mut Option<Preview>,
        step: Option<Step>,
        payload: &mut EventPayload,
    ) -> Result<PreviewResponse, ApiError> {
        let (mut preview, batch) = match (state.take(), step, import_kind) {
            (None, Some(Step::Begin(message::ImportBegin { source, import_id })), _) => {
                let running = Begin { source, import_id, import_kind }.running(call)?;
                self.writer.may_enter(admitted, LEVEL)?;
                self.shards.current(admitted).await?;
                self.runs.check_source_owner(admitted, &running.source).await?;
                let is_new = self.runs.source_size(&running.source, 1).await? == 0;
                *state = Some(Preview { running, tally: Tally::default(), named: BTreeSet::new() });
                return Ok(PreviewResponse { is_new, ..PreviewResponse::default() });
            }
            (Some(preview), Some(Step::Lookouts(batch)), ImportKind::Lookouts) => {
                (preview, (batch.entries.into_iter().map(Entry::from).collect(), batch.kept))
            }
            (Some(preview), Some(Step::Documents(batch)), ImportKind::Documents { .. }) => {
                (preview, (batch.entries.into_iter().map(Entry::from).collect(), batch.kept))
            }
            (Some(preview), Some(Step::Finish(finish)), _) => {
                return self.finish_preview(admitted, preview, finish, payload).await;
            }
            _ => {
                return Err(Invalid::new(
                    "step",
                    "expected begin, then batches of this call's kind, then finish".into(),
                )
                .into());
            }
        };
        let compared = self.runs.compare_batch(admitted, &preview.running, batch, &mut preview.tally).await?;
        preview.named.extend(compared.known);
        *state = Some(preview);
        Ok(PreviewResponse { rejected: compared.rejected, ..PreviewResponse::default() })
    }

    async fn finish_preview(
        &self,
        admitted: &Admitted,
        Preview { running, mut tally, named }: Preview,
        message::PreviewFinish { removes, dry_run, default_limit, fields, complete_unchanged }: message::PreviewFinish,
        payload: &mut EventPayload,
    ) -> Result<PreviewResponse, ApiError> {
        if fields.len() > FIELDS_MAX {
            return Err(Invalid::new("fields", format!("at most {FIELDS_MAX} are allowed")).into());
        }
        fields.iter().try_for_each(|field| check_code("fields", field))?;
        let source = &running.source;
        tally.change.before = match removes {
            true => self.runs.count_removals(admitted, source, |id, _| named.contains(&id), &mut tally).await?,
            false => self.runs.source_size(source, COUNT_MAX).await?,
        };
        let change = tally.change;
        if !dry_run {
            self.runs.plan(admitted, &running, &tally, fields.clone(), default_limit).await?;
        }
        let ruling = self.runs.rule(admitted, &running, &tally, dry_run && default_limit).await?;
        let may_complete = complete_unchanged && removes && !dry_run;
        let completed = may_complete && self.imports.complete_unchanged(admitted, &running, &named, change).await?;
        let (ids, examples) = tally.examples.into_iter().unzip();
        payload.beside = Beside::of(ids, Vec::new());
        payload.terms.push(Term { field: "change".into(), value: change.to_string() });
        Ok(PreviewResponse {
            change: Some(change.into()),
            held: ruling.held.map(|refusal| refusal.text).unwrap_or_default(),
            approved: ruling.is_approved,
            missing_fields: ruling
                .fields
                .into_iter()
                .filter(|field| !fields.is_empty() && !fields.contains(field))
                .collect(),
            reports_kept: tally.reports_kept,
            examples,
            completed,
            ..PreviewResponse::default()
        })
    }
}
