//! The batch stream: each row is a query with its own event. Rows run concurrently, so that their events share log
//! entries.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::limits::DEADLINE_DEFAULT_MS;
use proto::v1 as message;
use tokio::sync::Semaphore;
use tokio_util::task::AbortOnDropHandle;
use tonic::{Request, Response, Status, Streaming};

use crate::audit::Released;
use crate::gate::{Admitted, OpenStream};
use crate::runtime::error::ApiError;
use crate::services::requests::terms::AuditTerms;
use crate::services::requests::{Call, until_idle};
use crate::services::screening::ScreeningService;

/// The most rows of one stream between their arrival and their answer. Most of them wait for the audit log.
const ROWS_UNDER_WAY: usize = 32;
/// Of those, how many queue for a permit. More would keep other batch work waiting behind one stream.
const ROWS_QUEUED: usize = 4;
const BATCH: Call = Call::new("batch", EventKind::BatchRow, Function::BatchVetting);

type Answer = Result<Released<message::BatchResponse>, Status>;

pub type Answers = Pin<Box<dyn Stream<Item = Answer> + Send>>;

/// What the rows of a stream share.
struct Batch {
    service: ScreeningService,
    admitted: Admitted,
    queued: Semaphore,
    _open: OpenStream,
}

/// A row of `Screening.Batch`.
pub(super) fn without_particulars(
    message::BatchRequest { row, question }: message::BatchRequest,
) -> message::BatchPersonRequest {
    message::BatchPersonRequest { row, question, particulars: None }
}

impl ScreeningService {
    pub(super) async fn screen_batch<R: Send + Sync + 'static>(
        &self,
        request: Request<Streaming<R>>,
        read: fn(R) -> message::BatchPersonRequest,
    ) -> Result<Response<Answers>, Status> {
        let (admitted, open) = self.requests.admit_stream(BATCH, &request).await?;
        let batch =
            Arc::new(Batch { service: self.clone(), admitted, queued: Semaphore::new(ROWS_QUEUED), _open: open });
        let rows = until_idle(request.into_inner()).map(move |row| {
            // In a task of its own, a row returns its permit even if the client stops reading.
            let task =
                row.map(read).map(|row| AbortOnDropHandle::new(tokio::spawn(Box::pin(batch.clone().screen(row)))));
            async move { task?.await.map_err(|_| Status::from(ApiError::Internal("a batch row panicked".into())))? }
        });
        Ok(Response::new(Box::pin(rows.buffered(ROWS_UNDER_WAY))))
    }
}

impl Batch {
    async fn screen(self: Arc<Self>, request: message::BatchPersonRequest) -> Answer {
        let message::BatchPersonRequest { row, question, particulars } = request;
        let question = message::ScreenPersonRequest { question, particulars };
        loop {
            match self.attempt(question.clone()).await {
                Ok(answer) => return Ok(answer.into_row(row)),
                Err(error) => match error.again() {
                    // Overload slows a batch but does not abort it.
                    Some(again) => tokio::time::sleep(again).await,
                    None if error.is_refusal() => return Ok(Released::row_refused(row, &error)),
                    None => return Err(error.into()),
                },
            }
        }
    }

    /// The row's evaluation time and deadline start when it has a permit.
    async fn attempt(
        &self,
        question: message::ScreenPersonRequest,
    ) -> Result<Released<message::ScreenResponse>, ApiError> {
        let (service, queued) = (&self.service, self.queued.acquire().await);
        let permit = service.admission.turn(&self.admitted).await;
        drop(queued);
        let mut admitted = self.admitted.renewed(Duration::from_millis(DEADLINE_DEFAULT_MS));
        admitted.hold(&permit);
        admitted.request = service.gate.request_id();
        admitted.at = service.gate.now();
        admitted.terms = question.terms();
        // Boxed, so that the enclosing futures stay small and are cheap to move.
        let screen =
            async |admitted: &Admitted, question| Box::pin(service.screen_person(BATCH.kind, admitted, question)).await;
        service.requests.run(BATCH, admitted, question, screen).await
    }
}
