//! The REST API under `/v1/`: translates a request as a node would, and relays it with the caller's key.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use http_body_util::BodyExt;
use model::base::limits::MESSAGE_BYTES_MAX;
use proto::metadata;
use proto::transport::LargeBody;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tower::{Layer, ServiceExt};

use super::caller::{Caller, KEY_PARAMETER, parameters};
use super::openapi;
use super::problem::{Answer, Problem};
use crate::Portal;

/// With [`metadata::PARTNERS`], the only caller-supplied headers that reach a node. Others are dropped, because nodes
/// trust the identity headers that a portal sends.
pub const FORWARDED: [&str; 3] = [metadata::PURPOSE, metadata::PRIORITY, "portcullis-deadline-ms"];
/// The name prefixes of calls that are safe to repeat. Any other call is sent once.
const READS: [&str; 7] = ["Get", "List", "History", "Screen", "Explain", "Find", "WhoAmI"];
const FRAME_HEADER_BYTES: usize = 5;

pub async fn serve(State(portal): State<Arc<Portal>>, request: Request) -> Answer {
    let (mut head, body) = request.into_parts();
    let caller = Caller::of(&head)?;
    let client = caller.client(&portal, None)?;
    let keys = &portal.accepted_keys;
    if !(is_read(head.uri.path()) && keys.was_just_answered(&caller.key)) {
        // Checks the key before the body is read, and fails over to a working node, which a change or stream cannot do
        // later.
        client.banner().await?;
        keys.note_answered(&caller.key);
    }
    let (permit, api) = (caller.permit()?, openapi::rest().await?);
    if api.document["paths"].get(head.uri.path()).is_none() {
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-call", "there is no such call: see /api-docs"));
    }
    // The translator refuses any other parameter.
    if parameters(&head).all(|(name, _)| name == KEY_PARAMETER) {
        head.uri = head.uri.path().parse().map_err(Problem::internal)?;
    }
    head.headers = forwarded(&head.headers, &caller)?;
    head.extensions.clear();
    let nodes = Router::new().fallback(move |call: Request| send(client.channels(), call));
    let request = Request::from_parts(head, tonic::body::Body::new(body));
    let Ok(response) = api.translator.layer(nodes.into()).oneshot(request).await;
    if response.status() == StatusCode::UNAUTHORIZED {
        keys.forget(&caller.key);
    }
    // A stream keeps its permit until it ends.
    let keep_permit = move |error| {
        let _held = &permit;
        error
    };
    Ok(response.map(|body| Body::new(body.map_err(keep_permit))))
}

fn forwarded(given: &HeaderMap, caller: &Caller) -> Result<HeaderMap, Problem> {
    let is_forwarded = |name: &str| name == metadata::PARTNERS || FORWARDED.contains(&name);
    let kept = given.iter().filter(|(name, _)| *name == header::CONTENT_TYPE || is_forwarded(name.as_str()));
    let mut headers: HeaderMap = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
    for (name, value) in [(metadata::API_KEY, &caller.key), (metadata::CLIENT, &caller.address.to_string())] {
        let mut value = HeaderValue::from_str(value).map_err(Problem::internal)?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

/// Whether a call is a read, and so safe to repeat. `path` is its gRPC path or its REST route.
fn is_read(path: &str) -> bool {
    let method = path.rsplit('/').next().unwrap_or_default().replace('-', "");
    READS.iter().any(|start| method.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start)))
}

/// Sends a gRPC call to the first node; a read goes on to the next while nodes are unavailable.
async fn send(nodes: Vec<Channel>, call: Request) -> Response {
    let single_node = nodes.first().filter(|_| !is_read(call.uri().path()));
    // A large message is read first, so that its upload does not count against its deadline.
    if let Some(node) = single_node.filter(|_| call.extensions().get::<LargeBody>().is_none()) {
        return send_once(node.clone(), call).await;
    }
    let (head, body) = call.into_parts();
    let Ok(message) = axum::body::to_bytes(body, MESSAGE_BYTES_MAX + FRAME_HEADER_BYTES).await else {
        return Status::invalid_argument("the message is too large").into_http();
    };
    if let Some(node) = single_node {
        return send_once(node.clone(), Request::from_parts(head, message.into())).await;
    }
    let mut response = unavailable().into_http();
    for node in nodes {
        let call = Request::from_parts(head.clone(), message.clone().into());
        response = attempt(node, call).await.unwrap_or_else(Status::into_http);
        if Status::from_header_map(response.headers()).is_none_or(|status| status.code() != Code::Unavailable) {
            break;
        }
    }
    response
}

async fn send_once(node: Channel, call: Request) -> Response {
    attempt(node, call).await.unwrap_or_else(|mut status| {
        status.metadata_mut().insert(metadata::OUTCOME, MetadataValue::from_static("unknown"));
        status.into_http()
    })
}

async fn attempt(node: Channel, call: Request) -> Result<Response, Status> {
    let response = node.oneshot(call.map(tonic::body::Body::new)).await.map_err(|error| {
        let mut causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
        match causes.any(|cause| cause.is::<tonic::TimeoutExpired>()) {
            true => coded(Status::deadline_exceeded("the node did not answer in time"), "deadline"),
            false => unavailable(),
        }
    })?;
    Ok(response.map(Body::new))
}

fn unavailable() -> Status {
    coded(Status::unavailable("the connection to the cluster failed"), "unavailable")
}

fn coded(mut status: Status, code: &'static str) -> Status {
    status.metadata_mut().insert(metadata::CODE, MetadataValue::from_static(code));
    status
}

#[cfg(test)]
mod tests {
    use client::rpc;

    use super::*;
    use crate::gateway::permits::Permits;
    use crate::server::Peer;
    use crate::web::Methods;

    #[test]
    fn no_change_or_stream_is_repeated() {
        for (path, method) in Methods::new().expect("decodes").0.iter().filter(|(path, _)| is_read(path)) {
            assert!(
                !method.is_client_streaming() && method.input().get_field_by_name("request_id").is_none(),
                "{path}"
            );
        }
        assert!(is_read(rpc::screening::SCREEN.path) && !is_read(rpc::cluster::ROTATE_KEYS.path));
        assert!(is_read("/v1/sessions/who-am-i") && !is_read("/v1/screening/batch") && !is_read("/v1/lookouts/create"));
    }

    #[test]
    fn a_caller_cannot_name_a_user_session_or_address() {
        let mut request =
            Request::get("/?api_key=k").extension(Peer([127, 0, 0, 1].into())).extension(Permits::default());
        for name in [metadata::USER, metadata::SESSION, metadata::CLIENT, metadata::API_KEY, metadata::PURPOSE] {
            request = request.header(name, "given");
        }
        let (head, ()) = request.body(()).expect("builds").into_parts();
        let headers = forwarded(&head.headers, &Caller::of(&head).expect("has a key")).expect("valid");
        assert_eq!(headers.len(), 3);
        for (name, value) in [(metadata::CLIENT, "127.0.0.1"), (metadata::API_KEY, "k"), (metadata::PURPOSE, "given")] {
            assert_eq!(headers[name], value);
        }
    }
}
