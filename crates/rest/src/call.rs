//! One request over HTTP as one gRPC call: a document for a document, or a line for each message of a stream.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_TYPE, HeaderMap};
use hyper::http::uri::PathAndQuery;
use hyper::{Request, Response, StatusCode};
use model::base::limits::{DEADLINE_MAX_MS, MESSAGE_BYTES_MAX};
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor};
use tokio::sync::oneshot;
use tokio_util::codec::{FramedRead, LinesCodec, LinesCodecError};
use tokio_util::io::StreamReader;
use tonic::body::Body;
use tonic::client::Grpc;
use tonic::metadata::MetadataMap;
use tonic::service::Routes;
use tonic::{Status, Streaming};

use crate::json::{self, Reading};
use crate::problem::Problem;
use crate::{DEADLINE, JSON, JSON_LINES};

/// Within this time the document of a request has arrived.
const ARRIVAL: Duration = Duration::from_secs(30);

/// Makes the call and gives its answer.
pub async fn make(
    services: Routes,
    method: MethodDescriptor,
    request: Request<Body>,
) -> Result<Response<Body>, Problem> {
    let (head, body) = request.into_parts();
    let streams = method.is_client_streaming();
    expect_type(&head.headers, if streams { JSON_LINES } else { JSON })?;
    // The extensions hold who is on the other side of the connection.
    let mut call = tonic::Request::from_parts(metadata(&head.headers), head.extensions, ());
    if let Some(deadline) = deadline(&head.headers)? {
        call.set_timeout(deadline);
    }
    let path = PathAndQuery::try_from(format!("/{}/{}", method.parent_service().full_name(), method.name()))
        .map_err(|error| Status::internal(error.to_string()))?;
    let (mut grpc, codec) =
        (Grpc::new(services).max_decoding_message_size(MESSAGE_BYTES_MAX), Reading(method.output()));
    if streams {
        let (tell, unread) = oneshot::channel();
        let messages = messages(method.input(), body, tell);
        let answers = grpc.streaming(call.map(|()| messages), path, codec).await?.into_inner();
        let frames = lines(answers, unread).map(|line| Ok::<_, Infallible>(Frame::data(line)));
        return Ok(json::response(StatusCode::OK, JSON_LINES, StreamBody::new(frames)));
    }
    let message = json::read(method.input(), &document(body).await?)?;
    let answer = grpc.unary(call.map(|()| message), path, codec).await?;
    Ok(json::response(StatusCode::OK, JSON, Full::new(json::line(answer.get_ref())?)))
}

/// No form of a foreign page can send these types, so none can make a browser ask with its user's certificate.
fn expect_type(headers: &HeaderMap, wanted: &str) -> Result<(), Problem> {
    let said = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    if said.is_some_and(|said| said.trim().eq_ignore_ascii_case(wanted)) {
        return Ok(());
    }
    Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "invalid", format!("send `Content-Type: {wanted}`")))
}

fn metadata(headers: &HeaderMap) -> MetadataMap {
    let ours = headers.iter().filter(|(name, _)| name.as_str().starts_with("portcullis-"));
    MetadataMap::from_headers(ours.map(|(name, value)| (name.clone(), value.clone())).collect())
}

fn deadline(headers: &HeaderMap) -> Result<Option<Duration>, Problem> {
    // The server would keep this one by itself, and say that it is over as gRPC does: with the status 200.
    if headers.contains_key("grpc-timeout") {
        return Err(Problem::invalid(Some("grpc-timeout".into()), format!("is for gRPC: send {DEADLINE}")));
    }
    let Some(said) = headers.get(DEADLINE) else { return Ok(None) };
    match said.to_str().ok().and_then(|ms| ms.parse().ok()) {
        Some(ms @ 1..=DEADLINE_MAX_MS) => Ok(Some(Duration::from_millis(ms))),
        _ => Err(Problem::invalid(Some(DEADLINE.into()), format!("expected 1 to {DEADLINE_MAX_MS} milliseconds"))),
    }
}

fn too_long() -> Problem {
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "invalid", format!("a message has {MESSAGE_BYTES_MAX} bytes at most"))
}

async fn document(body: Body) -> Result<Bytes, Problem> {
    match tokio::time::timeout(ARRIVAL, Limited::new(body, MESSAGE_BYTES_MAX).collect()).await {
        Ok(Ok(whole)) => Ok(whole.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_long()),
        Ok(Err(error)) => Err(Problem::invalid(None, format!("the request body was interrupted: {error}"))),
        Err(_) => Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "deadline", "the body did not arrive in time".into())),
    }
}

/// The messages of a body up to the first line that is none. Nothing behind that is sent: an import that went on to its last
/// step without a batch would remove what the batch named.
fn messages(
    kind: MessageDescriptor,
    body: Body,
    unread: oneshot::Sender<Problem>,
) -> impl Stream<Item = DynamicMessage> + Send + 'static {
    let bytes = StreamReader::new(body.into_data_stream().map_err(io::Error::other));
    let mut texts = FramedRead::new(bytes, LinesCodec::new_with_max_length(MESSAGE_BYTES_MAX));
    async_stream::stream! {
        let mut number = 0;
        while let Some(text) = texts.next().await {
            number += 1;
            let message = match text {
                Ok(text) if text.trim().is_empty() => continue,
                Ok(text) => json::read(kind.clone(), text.as_bytes()),
                Err(LinesCodecError::MaxLineLengthExceeded) => Err(too_long()),
                Err(LinesCodecError::Io(error)) => Err(Problem::invalid(None, error.to_string())),
            };
            match message {
                Ok(message) => yield message,
                Err(problem) => {
                    // Nobody is told where the caller has gone.
                    drop(unread.send(problem.of_line(number)));
                    return;
                }
            }
        }
    }
}

/// A line for each answer; and, since the status has left by then, a last one `{"problem": ...}` if the call did not end well.
fn lines(mut answers: Streaming<DynamicMessage>, mut unread: oneshot::Receiver<Problem>) -> impl Stream<Item = Bytes> {
    async_stream::stream! {
        let failed = loop {
            match answers.next().await.map(|answer| json::line(&answer?)) {
                Some(Ok(line)) => yield line,
                Some(Err(problem)) => break Some(problem),
                None => break None,
            }
        };
        // A line that could not be read comes first: that the stream ended early follows from it.
        if let Some(problem) = unread.try_recv().ok().or(failed) {
            yield format!("{}\n", serde_json::json!({ "problem": problem })).into();
        }
    }
}
