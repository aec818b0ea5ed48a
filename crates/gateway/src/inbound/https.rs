//! `POST /interfaces/NAME`. Every gateway serves it, not only the one that holds the lease to run the interface's jobs.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use client::Credentials;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::{Body, Incoming};
use hyper::header::{ALLOW, AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use hyper::{Method, Request, StatusCode};
use proto::transport::BoxFuture;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{Intake, MESSAGE_BYTES_MAX, Receipt, report_kept, too_large};
use crate::fault::Fault;
use crate::gateway::Gateway;
use crate::link::Link;
use crate::state::lock;
use crate::wire::Carriage;

const BODY_TIMEOUT: Duration = Duration::from_secs(60);
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// Each request is charged at least this much of the memory budget, which limits a partner to 32 requests at a time.
const CHARGE_MIN: u64 = MESSAGE_BYTES_MAX as u64 / 32;

type Refusal = (StatusCode, &'static str);

pub fn handle(gateway: Arc<Gateway>, request: Request<Incoming>, from: IpAddr) -> BoxFuture<'static, Response> {
    Box::pin(async move { answer(&gateway, request, from).await.unwrap_or_else(refuse) })
}

fn refuse((status, error): Refusal) -> Response {
    let header = match status {
        StatusCode::UNAUTHORIZED => Some([(WWW_AUTHENTICATE, "Bearer")]),
        StatusCode::METHOD_NOT_ALLOWED => Some([(ALLOW, "POST")]),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => Some([(RETRY_AFTER, "2")]),
        _ => None,
    };
    (header, as_json(status, &json!({"error": error}))).into_response()
}

fn as_json(status: StatusCode, body: &Value) -> Response {
    (status, [(CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

/// An unknown interface looks the same as a wrong token.
fn authenticate(gateway: &Gateway, request: &Request<Incoming>) -> Result<Arc<Link>, Refusal> {
    const USAGE: &str = "use POST /interfaces/NAME";
    let name = request.uri().path().strip_prefix("/interfaces/").ok_or((StatusCode::NOT_FOUND, USAGE))?;
    if request.method() != Method::POST {
        return Err((StatusCode::METHOD_NOT_ALLOWED, USAGE));
    }
    let credentials = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.split_once(' '));
    let token = credentials.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")).map_or("", |(_, it)| it.trim());
    let state = lock(&gateway.interfaces).get(name).cloned().filter(|state| state.current().secrets.accepts(token));
    let state = state.ok_or((StatusCode::UNAUTHORIZED, "the interface or the bearer token is unknown"))?;
    let link =
        state.current().link.upgrade().ok_or((StatusCode::SERVICE_UNAVAILABLE, "the interface is not running"))?;
    if link.transport != Carriage::Https || link.declaration.inbound.is_empty() {
        return Err((StatusCode::FORBIDDEN, "the interface does not receive over HTTPS"));
    }
    Ok(link)
}

async fn answer(gateway: &Gateway, request: Request<Incoming>, from: IpAddr) -> Result<Response, Refusal> {
    let link = authenticate(gateway, &request)?;
    let length = request.body().size_hint().exact().unwrap_or(u64::MAX);
    let charge = length.clamp(CHARGE_MIN, link.format.bytes_max() as u64) as u32;
    // A notice may be larger than its interface's budget, and then takes all of it.
    let share = charge.min(MESSAGE_BYTES_MAX as u32);
    let memory = async { (link.state.memory.acquire_many(share).await, gateway.memory.acquire_many(charge).await) };
    let _memory =
        timeout(QUEUE_TIMEOUT, memory).await.map_err(|_| (StatusCode::TOO_MANY_REQUESTS, "too many requests"))?;
    let body = read(request.into_body(), link.format.bytes_max()).await?;
    let is_too_large = body.is_none();
    let receipt = submit(&link, body, from).await.map_err(|fault| {
        tracing::warn!(interface = link.state.name, %fault, "a partner's request failed");
        link.state.current().counts.failures += 1;
        (StatusCode::SERVICE_UNAVAILABLE, "the message was not fully processed; send it again")
    })?;
    let status = match receipt.is_unreadable || receipt.not_kept.is_some() {
        true if is_too_large => StatusCode::PAYLOAD_TOO_LARGE,
        true => StatusCode::UNPROCESSABLE_ENTITY,
        false => StatusCode::OK,
    };
    Ok(match receipt.answer {
        Some(answer) => (status, [(CONTENT_TYPE, link.format.content_type())], answer).into_response(),
        None => as_json(status, &json!(receipt)),
    })
}

/// None if it is too large.
async fn read(body: Incoming, bytes_max: usize) -> Result<Option<Bytes>, Refusal> {
    match timeout(BODY_TIMEOUT, Limited::new(body, bytes_max).collect()).await {
        Ok(Ok(body)) => Ok(Some(body.to_bytes())),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Ok(None),
        Ok(Err(_)) => Err((StatusCode::BAD_REQUEST, "the body is incomplete")),
        Err(_) => Err((StatusCode::REQUEST_TIMEOUT, "the body did not arrive within 60 s")),
    }
}

async fn submit(link: &Link, body: Option<Bytes>, from: IpAddr) -> Result<Receipt, Fault> {
    let client = link.client.acting_for(Credentials::ApiKey { key: &link.secrets.key, purpose: None }, from);
    let client = client.map_err(|error| Fault::Internal(error.to_string()))?;
    let receipt = match body {
        Some(body) => Intake::new(link, &client).message(body).await?,
        None => Receipt { not_kept: Some(too_large(link)), ..Receipt::default() },
    };
    if let Some(reason) = &receipt.not_kept {
        report_kept(link, "only by the sender, who was told", reason).await?;
    }
    Ok(receipt)
}
