//! Carries federated queries to one partner and its answers back. The cluster holds the queue, so nothing is kept here.

mod adapter;
mod answer;
mod breaker;
mod cluster;
mod faces;
mod partner;
mod switch;

use std::collections::BTreeMap;
use std::sync::Arc;

use client::{Client, ClientError, ErrorKind, v1};
use model::access::interface::FACE;
use proto::federation::{TASKS_MAX, kind};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::answer::Failure;
pub(crate) use self::partner::Partner;
use crate::https::Endpoint;
use crate::state::State;

/// The maximum number of concurrent queries, and likewise of confirmations, which stay open much longer.
const CONCURRENT_MAX: usize = TASKS_MAX / 2;
/// How long a poll waits for tasks. It is short, so that the client soon moves on from a node that hangs.
const WAIT_MS: u32 = 2_000;
/// The wait while the limit on concurrent queries is reached.
const BUSY_WAIT_MS: u32 = 50;

/// Serves a partner until `stop`. Unfinished tasks stay in the queue for the next gateway.
pub async fn serve(
    client: Client,
    declaration: v1::Interface,
    endpoint: Endpoint,
    sender: Option<nlets::Sender>,
    state: Arc<State>,
    stop: CancellationToken,
) -> Result<(), ClientError> {
    let partner = Arc::new(Partner::new(&declaration, endpoint).sending_as(sender));
    if declaration.query.as_ref().is_some_and(|query| query.service == FACE) {
        return faces::serve(client, partner, state, stop).await;
    }
    let (mut running, mut open) = (JoinSet::new(), BTreeMap::<String, tokio::task::AbortHandle>::new());
    loop {
        while running.try_join_next().is_some() {}
        open.retain(|_, task| !task.is_finished());
        let free_capacity =
            |kind: &str| CONCURRENT_MAX.saturating_sub(open.keys().filter(|id| id.starts_with(kind)).count()) as u32;
        let (queries, confirmations) = (free_capacity(kind::QUERY), free_capacity(kind::CONFIRMATION));
        let request = v1::TakePartnerTasksRequest {
            interface: declaration.name.clone(),
            skip: open.keys().cloned().collect(),
            wait_ms: if queries == 0 { BUSY_WAIT_MS } else { WAIT_MS },
            queries,
            confirmations,
        };
        let Some(response) = stop.run_until_cancelled(client.take_partner_tasks(request)).await else { return Ok(()) };
        for task in response?.tasks {
            open.insert(task.id.clone(), running.spawn(run_task(client.clone(), partner.clone(), state.clone(), task)));
        }
    }
}

async fn run_task(client: Client, partner: Arc<Partner>, state: Arc<State>, task: v1::PartnerTask) {
    let begun = Instant::now();
    let Some(answer) = partner.answer(&task).await else { return };
    // A confirmation waits for a person, and follows only from a hit.
    if task.kind != kind::CONFIRMATION {
        state.queried(&answer.status, begun.elapsed());
    }
    let post = |answer| {
        client.answer_partner_task(v1::AnswerPartnerTaskRequest {
            request_id: client.new_request_id().to_string(),
            interface: partner.name.clone(),
            task: task.id.clone(),
            answer: Some(answer),
        })
    };
    let posted = match post(answer).await {
        Err(error) if error.kind == ErrorKind::Invalid => post(Failure::Unreadable(error.text).into()).await,
        posted => posted,
    };
    if let Err(error) = posted {
        tracing::warn!(
            interface = partner.name,
            task = task.id,
            code = error.code,
            "a partner's answer was not stored"
        );
    }
}
