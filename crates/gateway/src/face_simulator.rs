//! A simulated face comparison partner, for demonstrations and tests. It recognises no faces: it compares bytes.

use std::convert::Infallible;
use std::io;

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use proto::transport::Listener;
use serde::Deserialize;
use serde_json::json;
use tokio::task::JoinSet;

const SYSTEM: &str = "Simulator (compares bytes, not faces)";
const REQUEST_BYTES_MAX: usize = 2 << 20;
const CONNECTIONS_MAX: usize = 64;

#[derive(Deserialize)]
struct Comparison {
    id: String,
    live: Image,
    reference: Image,
}

#[derive(Deserialize)]
struct Image {
    content: String,
}

/// Serves until the future is dropped, or the listener fails.
pub async fn serve(mut listener: Box<dyn Listener>) -> io::Result<()> {
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        if connections.len() >= CONNECTIONS_MAX {
            connections.join_next().await;
        }
        let (stream, _) = listener.accept().await?;
        let mut http = hyper::server::conn::http1::Builder::new();
        http.timer(TokioTimer::new());
        connections.spawn(http.serve_connection(TokioIo::new(stream), hyper::service::service_fn(respond)));
    }
}

async fn respond(request: Request<Incoming>) -> Result<Response<String>, Infallible> {
    let is_comparison = request.uri().path().ends_with("/compare");
    let body = Limited::new(request.into_body(), REQUEST_BYTES_MAX).collect().await.ok().map(|it| it.to_bytes());
    let comparison = body.filter(|_| is_comparison).and_then(|body| serde_json::from_slice::<Comparison>(&body).ok());
    let Some(Comparison { id, live, reference }) = comparison else {
        let mut refusal = Response::new("expected a comparison, posted to /compare\n".to_string());
        *refusal.status_mut() = StatusCode::BAD_REQUEST;
        return Ok(refusal);
    };
    let (result, score) = if live.content == reference.content { ("same", 100) } else { ("different", 0) };
    Ok(Response::new(json!({ "id": id, "result": result, "score": score, "system": SYSTEM }).to_string()))
}
