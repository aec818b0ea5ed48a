//! Error responses: a problem document (RFC 9457) with the API's stable error code.

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{ALLOW, HeaderValue, RETRY_AFTER};
use hyper::{Method, Response, StatusCode};
use proto::metadata;
use serde::Serialize;
use tonic::body::Body;
use tonic::{Code, Status};

pub const PROBLEM: &str = "application/problem+json";

/// A refusal or a failure.
#[derive(Debug, Serialize)]
pub struct Problem {
    status: u16,
    code: String,
    detail: String,
    #[serde(flatten)]
    hints: Box<Hints>,
}

#[derive(Debug, Default, Serialize)]
struct Hints {
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_ms: Option<u64>,
    #[serde(skip)]
    allowed: Option<Method>,
}

impl Problem {
    pub fn new(status: StatusCode, code: &str, detail: String) -> Self {
        Self { status: status.as_u16(), code: code.to_string(), detail, hints: Box::default() }
    }

    /// The request is invalid.
    pub fn invalid(field: Option<String>, detail: String) -> Self {
        let mut problem = Self::new(StatusCode::BAD_REQUEST, "invalid", detail);
        problem.hints.field = field;
        problem
    }

    /// The path requires a different HTTP method.
    pub fn method_not_allowed(verb: Method) -> Self {
        let mut problem = Self::new(StatusCode::METHOD_NOT_ALLOWED, "invalid", format!("this path requires {verb}"));
        problem.hints.allowed = Some(verb);
        problem
    }

    /// Attributes the problem to a line of a stream, counted from 1.
    pub fn of_line(mut self, line: u64) -> Self {
        self.hints.line = Some(line);
        self
    }

    pub fn into_response(self) -> Response<Body> {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let text = serde_json::to_vec(&self).unwrap_or_default();
        let mut response = crate::json::response(status, PROBLEM, Full::new(Bytes::from(text)));
        if let Some(ms) = self.hints.retry_ms {
            response.headers_mut().insert(RETRY_AFTER, ms.div_ceil(1_000).into());
        }
        if let Some(verb) = self.hints.allowed.and_then(|verb| HeaderValue::from_str(verb.as_str()).ok()) {
            response.headers_mut().insert(ALLOW, verb);
        }
        response
    }
}

impl From<Status> for Problem {
    fn from(status: Status) -> Self {
        let metadata_of = |key| status.metadata().get(key).and_then(|value| value.to_str().ok()).map(str::to_string);
        let http = status_of(status.code());
        // Errors from the transport have no Portcullis error code.
        let default_code = if http.is_client_error() { "invalid" } else { "internal" };
        let code = metadata_of(metadata::CODE).unwrap_or_else(|| default_code.to_string());
        let hints = Hints {
            field: metadata_of(metadata::FIELD),
            outcome: metadata_of(metadata::OUTCOME),
            retry_ms: metadata_of(metadata::RETRY_MS).and_then(|ms| ms.parse().ok()),
            ..Hints::default()
        };
        Self { status: http.as_u16(), code, detail: status.message().to_string(), hints: Box::new(hints) }
    }
}

/// Follows `google.rpc.Code`, except that a failed precondition is a conflict and not a bad request.
fn status_of(code: Code) -> StatusCode {
    match code {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted | Code::FailedPrecondition => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable | Code::Cancelled => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
