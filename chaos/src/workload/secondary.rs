//! Two officers add a note to the same version of a secondary inspection at the same time.

use std::time::Duration;

use client::{Client, v1};
use futures_util::future::join;

use super::Desk;
use crate::history::{Answer, Call};

const PAUSE: Duration = Duration::from_secs(1);

pub(super) async fn work(mut desk: Desk, colleague: Client) {
    while desk.next().await {
        let listing = desk.client.secondary_queue(v1::QueueRequest { page_size: 2, ..Default::default() });
        let queue = desk.call(&desk.client, Call::Queue, listing, Answer::Cases).await.unwrap_or_default();
        if let Some(case) = desk.rng.pick(&queue.cases) {
            let repeats = desk.rng.percent(30);
            join(note(&desk, &desk.client, case, repeats), note(&desk, &colleague, case, repeats)).await;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The note's text is its request id. A repeat has the same id, whatever came of the first call.
async fn note(desk: &Desk, client: &Client, case: &v1::CaseRecord, repeats: bool) {
    let request = client.new_request_id();
    let message = v1::ChangeCaseRequest {
        request_id: request.to_string(),
        id: case.id.clone(),
        expected_version: case.version,
        steps: vec![v1::CaseStep { step: Some(v1::case_step::Step::Note(request.to_string())) }],
    };
    for _ in 0..=usize::from(repeats) {
        let call = Call::Note { request, message: message.clone() };
        desk.call(client, call, client.change_secondary(message.clone()), Answer::Changed).await;
    }
}
