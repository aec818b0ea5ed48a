//! The public API as JSON over HTTP: `POST /v1/SERVICE/METHOD`, and `GET /v1/openapi.json`, which describes it.
//!
//! A request becomes a gRPC call of the node's own services, with the certificate of its connection. Nothing is decided here:
//! it passes the one gate, and its answer is one that the audit released (decision 50).

mod call;
#[cfg(test)]
mod call_test;
mod json;
mod openapi;
mod problem;
mod unique_fields;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::{BoxFuture, Either};
use heck::ToKebabCase;
use hyper::{Method, Request, Response, StatusCode, Version};
use prost_reflect::{DescriptorError, DescriptorPool, MethodDescriptor};
use tonic::body::Body;
use tonic::service::Routes;
use tower::{Layer, Service};

use crate::problem::Problem;
pub use crate::unique_fields::UniqueFields;

/// What no path of a gRPC service begins with.
const PREFIX: &str = "/v1/";
const DESCRIPTION: &str = "/v1/openapi.json";
/// The header with the milliseconds within which an answer is wanted.
const DEADLINE: &str = "portcullis-deadline-ms";
const JSON: &str = "application/json";
/// A document of JSON on each line, for the calls that stream.
const JSON_LINES: &str = "application/x-ndjson";

/// Serves JSON beside the gRPC services that it is laid over; clones share it. The default reads the API's descriptors
/// at the first JSON request, so that a node starts sooner.
#[derive(Clone, Default)]
pub struct Rest {
    api: Arc<OnceLock<Api>>,
    parser: call::Parser,
}

struct Api {
    pool: DescriptorPool,
    methods: BTreeMap<String, MethodDescriptor>,
    description: OnceLock<Bytes>,
}

impl Rest {
    /// For every call of the public API.
    pub fn new() -> Result<Self, DescriptorError> {
        let rest = Self::default();
        rest.api()?;
        Ok(rest)
    }

    fn api(&self) -> Result<&Api, DescriptorError> {
        if let Some(api) = self.api.get() {
            return Ok(api);
        }
        let pool = DescriptorPool::decode(proto::v1::DESCRIPTORS)?;
        let mut methods = BTreeMap::new();
        for service in pool.services() {
            for method in service.methods() {
                let path = format!("{PREFIX}{}/{}", service.name().to_kebab_case(), method.name().to_kebab_case());
                methods.insert(path, method);
            }
        }
        Ok(self.api.get_or_init(|| Api { pool, methods, description: OnceLock::new() }))
    }

    async fn answer(self, services: Routes, request: Request<Body>) -> Result<Response<Body>, Problem> {
        let path = request.uri().path();
        let api = self.api().map_err(|error| {
            Problem::new(
                StatusCode::INTERNAL_SERVER_ERROR,
                "internal",
                format!("cannot read the API's descriptors: {error}"),
            )
        })?;
        if path == DESCRIPTION {
            expect(Method::GET, &request)?;
            let text = api.description.get_or_init(|| openapi::document(&api.pool, &api.methods).to_string().into());
            return Ok(json::response(StatusCode::OK, JSON, http_body_util::Full::new(text.clone())));
        }
        let method = api.methods.get(path).ok_or_else(|| {
            Problem::new(StatusCode::NOT_FOUND, "unknown-call", format!("there is no such call: see {DESCRIPTION}"))
        })?;
        expect(Method::POST, &request)?;
        call::make(services, self.parser.clone(), method.clone(), request).await
    }
}

fn expect(verb: Method, request: &Request<Body>) -> Result<(), Problem> {
    if request.method() != verb {
        return Err(Problem::only_by(verb));
    }
    // Left unread, a filter in the address would give an answer to another question than was meant.
    match request.uri().query() {
        Some(_) => {
            Err(Problem::invalid(None, "query parameters are not supported: put the fields into the body".into()))
        }
        None => Ok(()),
    }
}

impl Layer<Routes> for Rest {
    type Service = Both;

    fn layer(&self, services: Routes) -> Both {
        Both { rest: self.clone(), services }
    }
}

/// gRPC as it comes, and JSON.
#[derive(Clone)]
pub struct Both {
    rest: Rest,
    services: Routes,
}

impl Service<Request<Body>> for Both {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future =
        Either<<Routes as Service<Request<Body>>>::Future, BoxFuture<'static, Result<Response<Body>, Infallible>>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<Request<Body>>::poll_ready(&mut self.services, context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        // gRPC is HTTP/2 alone: a form that a browser posts to one of its paths is none.
        if request.version() == Version::HTTP_2
            && request.method() == Method::POST
            && !request.uri().path().starts_with(PREFIX)
        {
            return Either::Left(self.services.call(request));
        }
        let answer = self.rest.clone().answer(self.services.clone(), request);
        Either::Right(Box::pin(async move { Ok(answer.await.unwrap_or_else(Problem::into_response)) }))
    }
}
