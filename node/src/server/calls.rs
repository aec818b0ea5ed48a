//! Passes the calls of clients to their services.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::{Either, NeverError};
use node_core::services::requests::v1::Servers;
use node_core::services::requests::wire::Reply;
use raft::groups::Groups;
use tonic::body::Body;
use tonic::codegen::http::{Method, Request, Response, Version};
use tonic::service::Routes;
use tower::{Layer, Service};

/// How the path of every gRPC call of a client begins.
const PACKAGE: &str = "/portcullis.v1.";

/// The services that clients call. As a layer, it answers their gRPC calls before the router, which would box each
/// request, future and answer several times.
#[derive(Clone)]
pub(super) struct Calls {
    pub servers: Arc<Servers>,
    pub groups: Groups,
}

impl Calls {
    /// The same services in a router, through which JSON calls reach them.
    pub fn routes(&self) -> Routes {
        let calls = self.clone();
        let service = tower::service_fn(move |request: axum::extract::Request| {
            calls.answer(request.map(Body::new)).never_error()
        });
        // All services share one fallback route, because the server copies its routes for every connection.
        axum::Router::new().fallback_service(service).into()
    }

    fn answer(&self, request: Request<Body>) -> Reply {
        if !request.headers().contains_key(proto::metadata::MEMBERS) {
            return self.servers.route(request);
        }
        let groups = self.groups.clone();
        Box::pin(self.servers.route(request).map(move |mut answer| {
            node_admin::discovery::name_members(&groups, answer.headers_mut());
            answer
        }))
    }
}

impl<S> Layer<S> for Calls {
    type Service = CallsFirst<S>;

    fn layer(&self, others: S) -> CallsFirst<S> {
        CallsFirst { calls: self.clone(), others }
    }
}

/// Answers the gRPC calls of clients, and passes any other request on.
#[derive(Clone)]
pub(super) struct CallsFirst<S> {
    calls: Calls,
    others: S,
}

impl<S> Service<Request<Body>> for CallsFirst<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<NeverError<Reply>, S::Future>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.others.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match is_grpc_of_a_client(&request) {
            true => Either::Left(self.calls.answer(request).never_error()),
            false => Either::Right(self.others.call(request)),
        }
    }
}

/// gRPC uses only HTTP/2. A form that a browser posts to a gRPC path is not a gRPC call.
fn is_grpc_of_a_client<B>(request: &Request<B>) -> bool {
    request.version() == Version::HTTP_2
        && request.method() == Method::POST
        && request.uri().path().starts_with(PACKAGE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_grpc_calls_of_clients_skip_the_router() {
        let skips = |version: Version, method: Method, path: &str| {
            is_grpc_of_a_client(&Request::builder().version(version).method(method).uri(path).body(()).expect("valid"))
        };
        let inspect = "/portcullis.v1.Primary/Inspect";
        assert!(skips(Version::HTTP_2, Method::POST, inspect));
        assert!(!skips(Version::HTTP_11, Method::POST, inspect));
        assert!(!skips(Version::HTTP_2, Method::GET, inspect));
        for other in ["/portcullis.peer.v1.Peer/Attest", "/grpc.health.v1.Health/Check", "/v1/primary/inspect"] {
            assert!(!skips(Version::HTTP_2, Method::POST, other), "{other}");
        }
    }
}
