//! Carries face comparisons to one partner, by the contract of docs/integrate/federation.md#contract-of-a-face-adapter.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{Client, ClientError, v1};
use proto::faces::{CONCLUSIONS, SCORE_MAX, UNAVAILABLE};
use proto::federation::FIELD_BYTES_MAX;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::answer::{Failure, fit, parse};
use super::{Partner, WAIT_MS};
use crate::state::State;

/// The maximum number of concurrent comparisons. Each holds two photographs.
const COMPARISONS_MAX: usize = 32;

#[derive(Deserialize)]
struct Reply {
    id: String,
    result: String,
    score: Option<u32>,
    system: String,
}

/// Serves a partner until `stop`. Unfinished tasks stay in the queue for the next gateway.
pub async fn serve(
    client: Client,
    partner: Arc<Partner>,
    state: Arc<State>,
    stop: CancellationToken,
) -> Result<(), ClientError> {
    let (mut running, mut open) = (JoinSet::new(), BTreeMap::<String, AbortHandle>::new());
    loop {
        while running.try_join_next().is_some() {}
        if running.len() >= COMPARISONS_MAX {
            running.join_next().await;
        }
        open.retain(|_, task| !task.is_finished());
        let (interface, skip) = (partner.name.clone(), open.keys().cloned().collect());
        let request = v1::TakeFaceTaskRequest { interface, skip, wait_ms: WAIT_MS };
        let Some(response) = stop.run_until_cancelled(client.take_face_task(request)).await else { return Ok(()) };
        if let Some(task) = response?.task {
            open.insert(task.id.clone(), running.spawn(run_task(client.clone(), partner.clone(), state.clone(), task)));
        }
    }
}

async fn run_task(client: Client, partner: Arc<Partner>, state: Arc<State>, task: v1::FaceTask) {
    let begun = Instant::now();
    let answer = compare(&partner, &task).await;
    state.queried(&answer.status, begun.elapsed());
    let (interface, request_id) = (partner.name.clone(), String::new());
    let request = v1::AnswerFaceTaskRequest { request_id, interface, task: task.id.clone(), answer: Some(answer) };
    if let Err(error) = client.answer_face_task(request).await {
        tracing::warn!(interface = partner.name, task = task.id, code = error.code, "a comparison was not stored");
    }
}

async fn compare(partner: &Partner, task: &v1::FaceTask) -> v1::FaceAnswer {
    let body = request(task);
    let answer = partner.call("/compare", &body, |reply| read(&task.id, reply)).await;
    answer.unwrap_or_else(|failure| {
        tracing::warn!(interface = partner.name, task = task.id, %failure, "a partner call failed");
        let v1::PartnerAnswer { status, detail, .. } = v1::PartnerAnswer::from(failure);
        v1::FaceAnswer { result: UNAVAILABLE.into(), status, detail, ..Default::default() }
    })
}

fn request(task: &v1::FaceTask) -> Value {
    let image = |it: &v1::FaceImage| json!({ "media_type": it.media_type, "content": STANDARD.encode(&it.content) });
    json!({
        "id": task.id,
        "requester": { "user": task.user, "agency": task.agency, "port": task.port },
        "live": task.live.as_ref().map(image),
        "reference": task.reference.as_ref().map(image),
    })
}

fn read(task: &str, body: &[u8]) -> Result<v1::FaceAnswer, Failure> {
    let Reply { id, result, score, mut system } = parse(body)?;
    fit(&mut system, FIELD_BYTES_MAX);
    let faults = [
        (id != task, "it has the id of another request"),
        (!CONCLUSIONS.contains(&result.as_str()), "its result is unknown"),
        (score.is_some_and(|score| score > SCORE_MAX), "its score is above 100"),
        (system.is_empty(), "it names no system"),
    ];
    match faults.into_iter().find(|(applies, _)| *applies) {
        Some((_, fault)) => Err(Failure::Unreadable(fault.into())),
        None => Ok(v1::FaceAnswer { result, score, system, ..Default::default() }),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use client::{Network, Tcp};

    use super::*;
    use crate::Listener;
    use crate::https::Endpoint;

    async fn partner(deadline_ms: u32) -> (Partner, Box<dyn Listener>) {
        let listener = Tcp.listen("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.address().expect("an address"));
        let query = Some(v1::InterfaceQuery { deadline_ms, ..Default::default() });
        let endpoint = Endpoint::new(&url, Path::new(""), None).expect("loopback");
        (Partner::new(&v1::Interface { query, ..Default::default() }, endpoint), listener)
    }

    fn task(live: &[u8], reference: &[u8]) -> v1::FaceTask {
        let image = |content: &[u8]| Some(v1::FaceImage { media_type: "image/png".into(), content: content.into() });
        v1::FaceTask { id: "c".into(), live: image(live), reference: image(reference), ..Default::default() }
    }

    #[tokio::test]
    async fn the_simulator_compares_bytes_and_says_so() {
        let (partner, listener) = partner(30_000).await;
        tokio::spawn(crate::face_simulator::serve(listener));
        for (reference, result, score) in [(b"one", "same", 100), (b"two", "different", 0)] {
            let answer = compare(&partner, &task(b"one", reference)).await;
            assert_eq!((&*answer.result, answer.score), (result, Some(score)));
            assert!(answer.system.contains("not faces"));
        }
    }

    #[tokio::test]
    async fn a_partner_that_is_slow_or_down_is_unavailable() {
        let ((slow, _never_accepts), task) = (partner(100).await, task(b"one", b"one"));
        let answer = compare(&slow, &task).await;
        assert_eq!((&*answer.result, &*answer.status), (UNAVAILABLE, "timeout"));

        let (down, mut hangs_up) = partner(30_000).await;
        tokio::spawn(async move { while hangs_up.accept().await.is_ok() {} });
        for status in ["failed", "failed", "failed", "failed", "failed", "circuit-open"] {
            let answer = compare(&down, &task).await;
            assert_eq!((&*answer.result, &*answer.status), (UNAVAILABLE, status));
        }
    }

    #[test]
    fn only_a_sound_reply_to_this_request_is_a_result() {
        let answer =
            read("c", br#"{"id":"c","result":"inconclusive","system":"A\nB","extra":1}"#).expect("a valid reply");
        assert_eq!((&*answer.result, answer.score, &*answer.system), ("inconclusive", None, "A B"));
        for body in [
            r#"{"id":"other","result":"same","system":"A"}"#,
            r#"{"id":"c","result":"Petrov","system":"A"}"#,
            r#"{"id":"c","result":"different","result":"same","system":"A"}"#,
            r#"{"id":"c","result":"same","score":101,"system":"A"}"#,
            r#"{"id":"c","result":"same","score":0.9,"system":"A"}"#,
            r#"{"id":"c","result":"same","system":" "}"#,
            r#"{"id":"c","result":"same"}"#,
            "<html>",
            "",
        ] {
            assert!(!read("c", body.as_bytes()).expect_err(body).to_string().contains("Petrov"));
        }
    }
}
