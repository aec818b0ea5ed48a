//! Serves peers, clients and health checks on one listener.

use futures_util::StreamExt;
use futures_util::stream::{poll_fn, select};
use http_body_util::Limited;
use model::base::limits::CONNECTION_REQUESTS_MAX;
use model::base::time::Clock;
use node_admin::http;
use node_core::audit::island::Island;
use node_core::runtime::env::{Listener, Network};
use node_core::runtime::node_error::NodeError;
use node_core::services::Parts;
use node_core::services::shards::health::Health;
use proto::peer::peer_server::PeerServer;
use proto::peer::pipe_server::PipeServer;
use proto::transport::{Accepted, Remote, SMALL_BODY_BYTES_MAX, Stream};
use raft::groups::Groups;
use raft::network::{PEER_MESSAGE_BYTES_MAX, PeerService, PipeService};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response, header};
use tonic::server::NamedService;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

use super::calls::Calls;

/// The interval between health checks.
const HEALTH_PAUSE: Duration = Duration::from_millis(250);

/// While healthy, stored state is read only on every nth check: it seldom changes, and reads cost an idle node CPU.
pub(super) const STORED_EVERY: u64 = 8;

pub(super) async fn listen(network: &dyn Network, address: &str) -> Result<Box<dyn Listener>, NodeError> {
    let listening = network.listen(address).await;
    listening.map_err(|error| NodeError::Listen { address: address.to_string(), reason: error.to_string() })
}

/// Updates the gRPC health service: for the whole node, like `/readyz`, and separately for screening, which a node
/// still serves without a quorum if it can work offline as an island.
async fn keep_health(
    reporter: HealthReporter,
    health: Arc<Health>,
    island: Option<Island>,
    groups: Groups,
    stopping: CancellationToken,
) {
    let mut ready = false;
    for check in (0..STORED_EVERY).cycle() {
        ready = health.is_caught_up() && ((ready && check > 0) || health.has_indexes_and_keys());
        let serves_offline =
            || !stopping.is_cancelled() && island.as_ref().is_some_and(|island| island.closed().is_none());
        for (service, serves) in [("", ready), ("portcullis.v1.Screening", ready || serves_offline())] {
            reporter
                .set_service_status(service, if serves { ServingStatus::Serving } else { ServingStatus::NotServing })
                .await;
        }
        if stopping.is_cancelled() {
            return;
        }
        tokio::select! {
            () = stopping.cancelled() => {}
            () = groups.pause(HEALTH_PAUSE) => {}
        }
    }
}

type Connection = (Box<dyn Stream>, Remote);

/// Serves a connection if it is a peer's direct pipe, and passes any other on.
async fn dispatch(
    pipes: Arc<PipeService>,
    stream: Box<dyn Stream>,
    remote: Remote,
    for_http: mpsc::Sender<Connection>,
) {
    if let Some(stream) = pipes.serve_direct(stream, remote.clone()).await {
        // The server may have stopped.
        drop(for_http.send((stream, remote)).await);
    }
}

/// Serves peers and clients on one listener until the node stops.
pub(super) async fn serve(
    mut listener: Box<dyn Listener>,
    calls: Calls,
    parts: Arc<Parts>,
    node_health: Arc<Health>,
    clock: Arc<dyn Clock>,
    server_failure: Arc<OnceLock<String>>,
) {
    let (groups, stopping) = (parts.groups.clone(), parts.stopping.clone());
    let (health_reporter, health) = tonic_health::server::health_reporter();
    tokio::spawn(keep_health(health_reporter, node_health, parts.island.clone(), groups.clone(), stopping.clone()));
    let reflection_builder =
        || tonic_reflection::server::Builder::configure().register_encoded_file_descriptor_set(proto::v1::DESCRIPTORS);
    // Python's reflection client knows only v1alpha.
    let (reflection, older_reflection) = match (reflection_builder().build_v1(), reflection_builder().build_v1alpha()) {
        (Ok(current), Ok(older)) => (current, older),
        (Err(error), _) | (_, Err(error)) => {
            server_failure.get_or_init(|| error.to_string());
            return;
        }
    };
    let (brakes, vitals) = (parts.admission.brakes(), parts.metrics.vitals.clone());
    let (pipes, direct) = (Arc::new(PipeService::new(groups.clone(), stopping.clone())), TaskTracker::new());
    let (dispatcher, tasks) = (pipes.clone(), direct.clone());
    let nodes = pipes.clone();
    // The handlers of calls between nodes check the certificate only after reading the message, so limit the body size
    // here unless the caller is a node.
    let small_unless_from_a_node = tower::util::MapRequestLayer::new(move |request: Request<Body>| {
        let is_for_peers = request.uri().path().split('/').nth(1) == Some(PeerServer::<PeerService>::NAME);
        match is_for_peers && !request.extensions().get().is_some_and(|remote| nodes.may_be_direct(remote)) {
            true => request.map(|body| Body::new(Limited::new(body, SMALL_BODY_BYTES_MAX))),
            false => request,
        }
    });
    let (for_http, mut passed_on) = mpsc::channel(1);
    let accepted = async_stream::stream! {
        loop {
            match listener.accept().await {
                Ok(_) if !vitals.accepts_connection() => {}
                Ok((stream, remote)) if dispatcher.may_be_direct(&remote) => {
                    tasks.spawn(dispatch(dispatcher.clone(), stream, remote, for_http.clone()));
                }
                Ok(connection) => yield connection,
                Err(error) => {
                    tracing::warn!(%error, "a connection was not accepted");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    };
    let incoming =
        select(accepted, poll_fn(move |cx| passed_on.poll_recv(cx))).map(move |(stream, remote): Connection| {
            Ok::<_, std::io::Error>(Accepted::new(brakes.on(stream, &remote), remote))
        });
    let incoming = incoming.boxed();
    let pipes = PipeServer::from_arc(pipes)
        .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX);
    let peers = PeerServer::new(PeerService::new(groups))
        .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX);
    let routes = calls.routes().add_service(peers).add_service(pipes).add_service(health);
    let routes = routes.add_service(reflection).add_service(older_reflection);
    // Without this layer, the HTTP library reads the machine's own clock for the `Date` header.
    let date_header = tower::util::MapResponseLayer::new(move |mut response: Response<_>| {
        response.headers_mut().insert(header::DATE, http::date_header(clock.now()));
        response
    });
    let server = tonic::transport::Server::builder().layer(date_header).layer(calls).layer(small_unless_from_a_node);
    // Without TLS, browsers use only HTTP/1.1. Accepting it would let any web page reach an unauthenticated node on
    // loopback.
    #[cfg(feature = "rocksdb")]
    let server = server.accept_http1(parts.gate.authority().is_some()).layer(rest::Rest::default());
    let served = server
        .max_concurrent_streams(CONNECTION_REQUESTS_MAX)
        // A client may cancel all its calls while this node stalls. With the default limit, 21 pending cancellations
        // close the connection.
        .http2_max_pending_accept_reset_streams(Some(CONNECTION_REQUESTS_MAX as usize))
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(4 << 20)
        // Keep-alives only free what a vanished client holds. If they were frequent, thousands of idle users would cost
        // more than their calls.
        .http2_keepalive_interval(Some(Duration::from_secs(60)))
        .add_routes(routes)
        .serve_with_incoming_shutdown(incoming, stopping.clone().cancelled_owned())
        .await;
    if !stopping.is_cancelled() {
        server_failure.get_or_init(|| served.err().map_or("the server ended".into(), |error| error.to_string()));
    }
    direct.close();
    direct.wait().await;
}
