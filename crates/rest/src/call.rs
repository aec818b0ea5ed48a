//! Serves one HTTP request as one gRPC call: a JSON document each way, or one line for each message of a stream.

use std::convert::Infallible;
use std::future::ready;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::http::uri::PathAndQuery;
use hyper::{Request, Response, StatusCode};
use model::base::limits::{DEADLINE_MAX_MS, MESSAGE_BYTES_MAX};
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor};
use proto::metadata::MEMBERS;
use proto::transport::{LargeBody, SMALL_BODY_BYTES_MAX};
use tokio::sync::{Mutex, Semaphore, oneshot};
use tokio::time::{Instant, timeout_at};
use tokio_util::codec::{FramedRead, LinesCodec, LinesCodecError};
use tokio_util::io::StreamReader;
use tonic::body::Body;
use tonic::client::Grpc;
use tonic::metadata::MetadataMap;
use tonic::service::Routes;
use tonic::{Status, Streaming};

use crate::json::{self, DynamicCodec};
use crate::problem::Problem;
use crate::{DEADLINE, JSON, JSON_LINES};

/// The deadline for receiving a request's document.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
const LARGE_PARSES_MAX: usize = 2;
/// A text with at most this many commas counts as having few values, and is parsed on the request's thread.
const FEW_VALUES: usize = 2_000;

/// Makes the call and returns its response.
pub async fn make(
    services: Routes,
    parser: Parser,
    method: MethodDescriptor,
    request: Request<Body>,
) -> Result<Response<Body>, Problem> {
    let (head, body) = request.into_parts();
    let streams = method.is_client_streaming();
    expect_type(&head.headers, if streams { JSON_LINES } else { JSON })?;
    // The extensions identify the connection's peer.
    let mut call = tonic::Request::from_parts(metadata(&head.headers), head.extensions, ());
    if let Some(deadline) = deadline(&head.headers)? {
        call.set_timeout(deadline);
    }
    let path = PathAndQuery::try_from(format!("/{}/{}", method.parent_service().full_name(), method.name()))
        .map_err(|error| Status::internal(error.to_string()))?;
    let (mut grpc, codec) =
        (Grpc::new(services).max_decoding_message_size(MESSAGE_BYTES_MAX), DynamicCodec(method.output()));
    if streams {
        let (problem_sender, read_problem) = oneshot::channel();
        let messages = messages(parser, method.input(), body, problem_sender);
        let answers = grpc.streaming(call.map(|()| messages), path, codec).await?.into_inner();
        let frames = lines(answers, read_problem).map(|line| Ok::<_, Infallible>(Frame::data(line)));
        return Ok(json::response(StatusCode::OK, JSON_LINES, StreamBody::new(frames)));
    }
    let mut document = Document { body, read: Vec::new(), until: Instant::now() + BODY_TIMEOUT };
    let answer = if document.ends_within(SMALL_BODY_BYTES_MAX).await? {
        let message = json::read(method.input(), &document.read)?;
        grpc.unary(call.map(|()| message), path, codec).await?
    } else {
        // The service asks for the message only after it has authenticated the caller.
        call.extensions_mut().insert(LargeBody);
        let (problem_sender, mut read_problem) = oneshot::channel();
        let document = Arc::new(Mutex::new(document));
        let (rest, kind) = (document.clone(), method.input());
        let message = stream::once(async move {
            document
                .lock()
                .await
                .message(&parser, kind)
                .await
                .map_err(|problem| drop(problem_sender.send(problem)))
                .ok()
        });
        let answer = grpc.client_streaming(call.map(|()| message.filter_map(ready)), path, codec).await;
        if answer.is_err()
            && let Ok(mut rest) = rest.try_lock()
        {
            rest.discard().await;
        }
        answer.map_err(|status| read_problem.try_recv().unwrap_or_else(|_| status.into()))?
    };
    let mut response = json::response(StatusCode::OK, JSON, Full::new(json::line(answer.get_ref())?));
    if let Some(members) = answer.metadata().get(MEMBERS).and_then(|it| HeaderValue::from_bytes(it.as_bytes()).ok()) {
        response.headers_mut().insert(MEMBERS, members);
    }
    Ok(response)
}

/// Requires a JSON content type. A cross-site form cannot send one, so it cannot make a browser call the API with its
/// user's certificate.
fn expect_type(headers: &HeaderMap, wanted: &str) -> Result<(), Problem> {
    let header_value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    if header_value.is_some_and(|header_value| header_value.trim().eq_ignore_ascii_case(wanted)) {
        return Ok(());
    }
    Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "invalid", format!("send `Content-Type: {wanted}`")))
}

fn metadata(headers: &HeaderMap) -> MetadataMap {
    let ours = headers.iter().filter(|(name, _)| name.as_str().starts_with("portcullis-"));
    MetadataMap::from_headers(ours.map(|(name, value)| (name.clone(), value.clone())).collect())
}

fn deadline(headers: &HeaderMap) -> Result<Option<Duration>, Problem> {
    // The server would enforce this header itself, and report the timeout as gRPC does, with HTTP status 200.
    if headers.contains_key("grpc-timeout") {
        return Err(Problem::invalid(Some("grpc-timeout".into()), format!("is for gRPC: send {DEADLINE}")));
    }
    let Some(header_value) = headers.get(DEADLINE) else { return Ok(None) };
    match header_value.to_str().ok().and_then(|ms| ms.parse().ok()) {
        Some(ms @ 1..=DEADLINE_MAX_MS) => Ok(Some(Duration::from_millis(ms))),
        _ => Err(Problem::invalid(Some(DEADLINE.into()), format!("expected 1 to {DEADLINE_MAX_MS} milliseconds"))),
    }
}

fn too_long() -> Problem {
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "invalid", format!("a message has {MESSAGE_BYTES_MAX} bytes at most"))
}

/// The body of a unary call, and the part of it that has been read.
struct Document {
    body: Body,
    read: Vec<u8>,
    until: Instant,
}

impl Document {
    /// Reads until the body ends or exceeds this size.
    async fn ends_within(&mut self, bytes: usize) -> Result<bool, Problem> {
        let late = |_| Problem::new(StatusCode::REQUEST_TIMEOUT, "deadline", "the body did not arrive in time".into());
        let interrupted = |error| Problem::invalid(None, format!("the request body was interrupted: {error}"));
        while self.read.len() <= bytes {
            let Some(frame) = timeout_at(self.until, self.body.frame()).await.map_err(late)? else { return Ok(true) };
            self.read.extend_from_slice(&frame.map_err(interrupted)?.into_data().unwrap_or_default());
        }
        Ok(false)
    }

    async fn message(&mut self, parser: &Parser, kind: MessageDescriptor) -> Result<DynamicMessage, Problem> {
        let is_whole = self.ends_within(MESSAGE_BYTES_MAX).await?;
        let text = std::mem::take(&mut self.read);
        if is_whole { parser.parse(kind, text).await } else { Err(too_long()) }
    }

    /// Reads and drops the rest of the body. Many clients read no answer until they have sent everything, and would
    /// otherwise see a refusal as a broken connection.
    async fn discard(&mut self) {
        let mut rest = Limited::new(std::mem::take(&mut self.body), MESSAGE_BYTES_MAX);
        while let Ok(Some(Ok(_))) = timeout_at(self.until, rest.frame()).await {}
    }
}

/// Limits how many large texts a server parses at once; clones share the limit.
#[derive(Clone)]
pub struct Parser(Arc<Semaphore>);

impl Default for Parser {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(LARGE_PARSES_MAX)))
    }
}

impl Parser {
    /// Parses a request. A text with many values is parsed off the request threads, since that can take seconds and
    /// sixty times its size in memory. A lane's chips and photographs have few values, so they never queue behind such
    /// texts.
    async fn parse(&self, kind: MessageDescriptor, text: Vec<u8>) -> Result<DynamicMessage, Problem> {
        if text.len() <= SMALL_BODY_BYTES_MAX || text.iter().filter(|byte| **byte == b',').nth(FEW_VALUES).is_none() {
            return json::read(kind, &text);
        }
        let permit = self.0.clone().acquire_owned().await;
        let parsed = tokio::task::spawn_blocking(move || (json::read(kind, &text), permit)).await;
        parsed.map_err(|error| Status::internal(error.to_string()))?.0
    }
}

/// The messages of a body, up to the first invalid line. Nothing after it is sent: an import that skipped a batch and
/// reached its last step would remove that batch's entries.
fn messages(
    parser: Parser,
    kind: MessageDescriptor,
    body: Body,
    read_problem: oneshot::Sender<Problem>,
) -> impl Stream<Item = DynamicMessage> + Send + 'static {
    let bytes = StreamReader::new(body.into_data_stream().map_err(io::Error::other));
    let mut texts = FramedRead::new(bytes, LinesCodec::new_with_max_length(MESSAGE_BYTES_MAX));
    async_stream::stream! {
        let mut number = 0;
        while let Some(text) = texts.next().await {
            number += 1;
            let message = match text {
                Ok(text) if text.trim().is_empty() => continue,
                Ok(text) => parser.parse(kind.clone(), text.into_bytes()).await,
                Err(LinesCodecError::MaxLineLengthExceeded) => Err(too_long()),
                Err(LinesCodecError::Io(error)) => Err(Problem::invalid(None, error.to_string())),
            };
            match message {
                Ok(message) => yield message,
                Err(problem) => {
                    // The send fails if the caller has disconnected.
                    drop(read_problem.send(problem.of_line(number)));
                    return;
                }
            }
        }
    }
}

/// One line per response. The HTTP status has already been sent, so a failed call ends with a line `{"problem": ...}`.
fn lines(
    mut answers: Streaming<DynamicMessage>,
    mut read_problem: oneshot::Receiver<Problem>,
) -> impl Stream<Item = Bytes> {
    async_stream::stream! {
        let failed = loop {
            match answers.next().await.map(|answer| json::line(&answer?)) {
                Some(Ok(line)) => yield line,
                Some(Err(problem)) => break Some(problem),
                None => break None,
            }
        };
        // An unreadable request line takes precedence, since it is what ended the stream early.
        if let Some(problem) = read_problem.try_recv().ok().or(failed) {
            yield format!("{}\n", serde_json::json!({ "problem": problem })).into();
        }
    }
}
