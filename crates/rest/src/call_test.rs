//! Tests HTTP requests against a service that echoes them.

use std::convert::Infallible;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use hyper::header::HeaderMap;
use hyper::{Request, Response};
use model::base::limits::MESSAGE_BYTES_MAX;
use prost_reflect::{DynamicMessage, MethodDescriptor};
use proto::transport::Remote;
use proto::{metadata, v1};
use serde_json::{Value, json};
use tonic::body::Body;
use tonic::server::{Grpc, NamedService};
use tonic::service::Routes;
use tonic::{Status, Streaming};
use tower::{Layer, Service, ServiceExt, service_fn};

use crate::json::DynamicCodec;
use crate::{DEADLINE, DESCRIPTION, JSON, JSON_LINES, Rest};

const SCREEN: &str = "/v1/screening/screen";
const BATCH: &str = "/v1/screening/batch";

#[derive(Clone)]
struct Echo(Rest);

impl NamedService for Echo {
    const NAME: &str = "portcullis.v1.Screening";
}

impl Service<Request<Body>> for Echo {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let streams = request.uri().path().ends_with("/Batch");
        let method = self.0.api().expect("descriptors").methods[if streams { BATCH } else { SCREEN }].clone();
        let mut grpc = Grpc::new(DynamicCodec(method.input()));
        if streams {
            let rows = service_fn(move |request: tonic::Request<Streaming<DynamicMessage>>| {
                let method = method.clone();
                std::future::ready(Ok(tonic::Response::new(request.into_inner().map(move |row| batch(&method, row?)))))
            });
            return Box::pin(async move { Ok(grpc.streaming(rows, request).await) });
        }
        let one = service_fn(move |request| std::future::ready(screen(&method, request)));
        Box::pin(async move { Ok(grpc.unary(one, request).await) })
    }
}

fn answer_of(method: &MethodDescriptor, message: &impl prost::Message) -> DynamicMessage {
    DynamicMessage::decode(method.output(), message.encode_to_vec().as_slice()).expect("the method's output type")
}

/// Echoes the request as warnings.
fn screen(
    method: &MethodDescriptor,
    request: tonic::Request<DynamicMessage>,
) -> Result<tonic::Response<DynamicMessage>, Status> {
    let question: v1::ScreenRequest = request.get_ref().transcode_to().expect("a question");
    if question.name == "busy" {
        let mut status = Status::resource_exhausted("come again");
        status.metadata_mut().insert(metadata::CODE, "busy".parse().expect("text"));
        status.metadata_mut().insert(metadata::RETRY_MS, "1200".parse().expect("text"));
        return Err(status);
    }
    let metadata_of = |key| request.metadata().get(key).map(|value| value.to_str().expect("text").to_string());
    let remote = request.extensions().get::<Remote>().map(|remote| remote.address.clone());
    let arrived =
        [Some(question.name), metadata_of(metadata::USER), metadata_of("grpc-timeout"), metadata_of("cookie"), remote];
    let warnings = arrived.into_iter().flatten().map(|text| v1::Warning { text, ..Default::default() }).collect();
    let mut answer = tonic::Response::new(answer_of(method, &v1::ScreenResponse { warnings, ..Default::default() }));
    if request.metadata().contains_key(metadata::MEMBERS) {
        answer.metadata_mut().insert(metadata::MEMBERS, "a:1,b:2".parse().expect("text"));
    }
    Ok(answer)
}

fn batch(method: &MethodDescriptor, row: DynamicMessage) -> Result<DynamicMessage, Status> {
    match row.transcode_to::<v1::BatchRequest>().expect("a row").row {
        13 => Err(Status::unavailable("the node stops")),
        row => Ok(answer_of(method, &v1::BatchResponse { row, ..Default::default() })),
    }
}

fn post(path: &str, media_type: &str) -> hyper::http::request::Builder {
    Request::post(path).header("content-type", media_type)
}

/// Status, headers and the lines of the answer.
async fn ask(request: hyper::http::request::Builder, body: impl Into<Bytes>) -> (u16, HeaderMap, Vec<Value>) {
    let rest = Rest::new().expect("descriptors");
    let request = request.body(Body::new(Full::new(body.into()))).expect("a request");
    let Ok(response) = rest.layer(Routes::new(Echo(rest.clone()))).oneshot(request).await;
    let (head, body) = response.into_parts();
    let text = body.collect().await.expect("a body").to_bytes();
    let lines = serde_json::Deserializer::from_slice(&text).into_iter().map(|line| line.expect("JSON")).collect();
    (head.status.as_u16(), head.headers, lines)
}

#[tokio::test]
async fn a_call_arrives_with_its_connection_our_headers_and_its_deadline_and_nothing_else() {
    let request = post(SCREEN, "Application/JSON; charset=utf-8").header(metadata::USER, "officer");
    let request = request.header(DEADLINE, "250").header("cookie", "a=b").extension(Remote::unproven("there".into()));
    let (status, headers, lines) = ask(request, r#"{"name": "Пётр"}"#).await;
    let arrived: Vec<&Value> = lines[0]["warnings"].as_array().expect("a list").iter().map(|it| &it["text"]).collect();
    assert_eq!((status, json!(arrived)), (200, json!(["Пётр", "officer", "250000u", "there"])));
    assert_eq!((&lines[0]["hits"], &lines[0]["partial"]), (&json!([]), &json!(false)), "empty fields are sent");
    assert_eq!(headers["cache-control"], "no-store");
}

#[tokio::test]
async fn an_answer_names_the_members_if_the_request_asks() {
    let (_, headers, _) = ask(post(SCREEN, JSON).header(metadata::MEMBERS, "1"), "{}").await;
    assert_eq!(headers[metadata::MEMBERS], "a:1,b:2");
    assert!(!ask(post(SCREEN, JSON), "{}").await.1.contains_key(metadata::MEMBERS));
}

#[tokio::test]
async fn a_refusal_keeps_its_code_and_says_when_to_retry() {
    let (status, headers, lines) = ask(post(SCREEN, JSON), r#"{"name": "busy"}"#).await;
    assert_eq!(lines, [json!({"status": 429, "code": "busy", "detail": "come again", "retry_ms": 1200})]);
    assert_eq!((status, headers["retry-after"].as_bytes()), (429, &b"2"[..]));
}

#[tokio::test]
async fn a_malformed_request_is_refused_with_its_cause() {
    let long = format!(r#"{{"name": "{}"}}"#, "x".repeat(MESSAGE_BYTES_MAX));
    let nested = r#"{"lookout": {"names": [{"full": "Ann"}, {"full": 5}]}}"#;
    let deep = format!(r#"{{"name": {}"#, "[".repeat(100_000));
    for (request, body, wanted, field, words) in [
        (post(SCREEN, JSON), r#"{"nmae": "Ann"}"#, 400, None, "nmae"),
        (post("/v1/lookouts/create", JSON), nested, 400, Some("lookout.names[1].full"), "expected a string"),
        (post(SCREEN, JSON), r#"{"limit": -1}"#, 400, Some("limit"), "out of range"),
        (post(SCREEN, JSON), r#"{"name": "Ann"} {"name": "Bo"}"#, 400, None, "trailing"),
        (post(SCREEN, JSON), "", 400, None, "EOF"),
        (post(SCREEN, JSON), &deep, 400, Some("name"), "expected a string"),
        (post(SCREEN, JSON), &long, 413, None, "at most"),
        (post(SCREEN, "text/plain"), "{}", 415, None, JSON),
        (post(BATCH, JSON), "{}", 415, None, JSON_LINES),
        (post(SCREEN, JSON).header(DEADLINE, "60001"), "{}", 400, Some(DEADLINE), "1 to 60000"),
        (post(SCREEN, JSON).header("grpc-timeout", "1S"), "{}", 400, Some("grpc-timeout"), DEADLINE),
        (post("/v1/screening/screen?name=Ann", JSON), "{}", 400, None, "into the body"),
        (post("/v1/peer/propose", JSON), "{}", 404, None, DESCRIPTION),
        (post("/portcullis.v1.Screening/Screen", "text/plain"), "", 404, None, DESCRIPTION),
        (post(SCREEN, JSON), r#"{"name": "Ann", "name": "Bo"}"#, 400, None, "duplicate field `name`"),
        (post(SCREEN, JSON), r#"{"birth_date": "1970", "birthDate": "1980"}"#, 400, None, "duplicate field"),
        (Request::get("/").version(hyper::Version::HTTP_2), "", 404, None, DESCRIPTION),
        (Request::get("/v1").version(hyper::Version::HTTP_2), "", 404, None, DESCRIPTION),
        (Request::get(SCREEN), "", 405, None, "POST"),
    ] {
        let (status, _, lines) = ask(request, body.to_string()).await;
        let problem = &lines[0];
        assert_eq!((status, &problem["status"]), (wanted, &json!(wanted)), "{problem}");
        assert!(field.is_none_or(|field| problem["field"] == field), "{problem}");
        assert!(problem["detail"].as_str().expect("words").contains(words), "{problem}");
    }
}

#[tokio::test]
async fn a_stream_is_answered_line_by_line_up_to_what_cannot_be_read_or_served() {
    let answers_to = async |body: &'static str| {
        let (status, _, lines) = ask(post(BATCH, JSON_LINES), body).await;
        assert_eq!(status, 200);
        let short = |line: &Value| match line.get("problem") {
            Some(problem) => json!([problem["status"], problem["line"]]),
            None => line["row"].clone(),
        };
        json!(lines.iter().map(short).collect::<Vec<_>>())
    };
    assert_eq!(answers_to("{\"row\": 1}\r\n\n{\"row\": \"2\"}").await, json!(["1", "2"]));
    assert_eq!(answers_to("{\"row\": 1}\n\n{\"row\": \n{\"row\": 3}\n").await, json!(["1", [400, 3]]));
    assert_eq!(answers_to("{\"row\": 1}\n{\"row\": 13}\n{\"row\": 3}\n").await, json!(["1", [503, null]]));
}

#[tokio::test]
async fn the_openapi_document_describes_every_call_and_has_no_dangling_reference() {
    let (status, _, lines) = ask(Request::get(DESCRIPTION), "").await;
    let (document, rest) = (&lines[0], Rest::new().expect("descriptors"));
    let api = rest.api().expect("descriptors");
    let calls: usize = api.pool.services().map(|service| service.methods().len()).sum();
    assert_eq!((status, document["paths"].as_object().expect("paths").len()), (200, calls), "one path per call");
    for method in api.methods.values() {
        assert_eq!(method.is_client_streaming(), method.is_server_streaming(), "{} streams one way", method.name());
    }
    let words = &document["components"]["schemas"]["ScreenRequest"]["properties"]["limit"]["description"];
    assert_eq!(words, "default 10, at most 100");
    let text = document.to_string();
    let references: Vec<&str> = text.split(r##""$ref":"#"##).skip(1).filter_map(|it| it.split('"').next()).collect();
    assert!(references.len() > calls);
    for reference in references {
        assert!(document.pointer(reference).is_some(), "{reference}");
    }
}
