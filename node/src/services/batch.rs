//! The batch stream: screens each row as a query of its own.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use model::access::function::Function;
use model::audit::event::EventKind;
use model::limits::DEADLINE_DEFAULT_MS;
use proto::v1 as message;
use tonic::{Request, Response, Status, Streaming};

use super::asked::Asked;
use super::{Api, Call, until_idle};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;

/// Rows of a batch stream that are asked at a time.
const BATCH_CONCURRENCY: usize = 8;

const BATCH: Call = Call { name: "batch", kind: EventKind::BatchRow, need: Need::Function(Function::BatchVetting) };

pub(super) type Answers = Pin<Box<dyn Stream<Item = Result<Released<message::BatchResponse>, Status>> + Send>>;

impl Api {
    pub(super) async fn screen_batch(
        &self,
        request: Request<Streaming<message::BatchRequest>>,
    ) -> Result<Response<Answers>, Status> {
        let (admitted, open) = self.admit_stream(BATCH, &request).await?;
        let open = Arc::new(open);
        let api = self.clone();
        let rows = until_idle(request.into_inner()).map(move |row| {
            let (api, admitted, open) = (api.clone(), admitted.clone(), open.clone());
            async move {
                let _open = open;
                let message::BatchRequest { row, question } = row?;
                let question = question.unwrap_or_default();
                let result = loop {
                    let place = api.0.admission.turn(&admitted).await;
                    // Each row is a question of its own: its own event, evaluation time and deadline, from when it has a place.
                    let mut admitted = admitted.renewed(Duration::from_millis(DEADLINE_DEFAULT_MS));
                    admitted.request = api.0.gate.request_id();
                    admitted.at = api.0.gate.now();
                    admitted.terms = question.terms();
                    let asked =
                        async |admitted: &Admitted, question| Api::screen(&api, BATCH.kind, admitted, question).await;
                    let result = api.run(BATCH, admitted, question.clone(), asked).await;
                    drop(place);
                    // Too much to do slows a batch and does not break it off.
                    match result.as_ref().err().and_then(ApiError::again) {
                        Some(again) => tokio::time::sleep(again).await,
                        None => break result,
                    }
                };
                match result {
                    Ok(answer) => Ok(answer.into_row(row)),
                    Err(error) if error.is_refusal() => Ok(Released::row_refused(row, &error)),
                    Err(error) => Err(Status::from(error)),
                }
            }
        });
        Ok(Response::new(Box::pin(rows.buffered(BATCH_CONCURRENCY))))
    }
}
