//! JSON answers, and errors as problem documents (RFC 9457), whose `detail` is also what yente's clients read.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use client::{ClientError, ErrorKind, SLOW_DOWN};
use model::base::error::Invalid;
use serde_json::{Value, json};

const KEY_REFUSED: &str = "api-key-refused";

pub type Answer = Result<Response, Problem>;

pub fn json(value: &Value) -> Response {
    // A `Value` has only string keys, so this cannot fail.
    let mut text = serde_json::to_vec(value).unwrap_or_default();
    text.push(b'\n');
    ([(header::CONTENT_TYPE, "application/json")], text).into_response()
}

#[derive(Debug, thiserror::Error)]
#[error("{detail}")]
pub struct Problem {
    pub status: StatusCode,
    code: String,
    detail: String,
}

impl Problem {
    pub fn new(status: StatusCode, code: &str, detail: impl Into<String>) -> Self {
        Self { status, code: code.into(), detail: detail.into() }
    }

    pub fn invalid(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "invalid", detail)
    }

    pub fn unsupported(what: &str) -> Self {
        Self::invalid(format!("{what} is not supported; leave it out"))
    }

    pub fn no_key() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, KEY_REFUSED, "send an API key as `Authorization: ApiKey KEY`")
    }

    pub fn internal(reason: impl ToString) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", reason.to_string())
    }

    /// Names the query of a batch that failed.
    pub fn in_query(self, key: &str) -> Self {
        Self { detail: format!("query `{key}`: {}", self.detail), ..self }
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        let status = match (error.code.as_str(), error.kind) {
            (KEY_REFUSED, _) => StatusCode::UNAUTHORIZED,
            (SLOW_DOWN | "busy", _) => StatusCode::TOO_MANY_REQUESTS,
            (_, ErrorKind::Invalid) => StatusCode::BAD_REQUEST,
            (_, ErrorKind::NotFound) => StatusCode::NOT_FOUND,
            (_, ErrorKind::Refused) => StatusCode::FORBIDDEN,
            (_, ErrorKind::Unavailable) => StatusCode::SERVICE_UNAVAILABLE,
            (_, ErrorKind::Internal) => StatusCode::BAD_GATEWAY,
        };
        if !status.is_server_error() {
            return Self::new(status, &error.code, error.to_string());
        }
        // The text may hold a node's address, and the caller may have no valid key.
        tracing::warn!(%error, "an API call failed");
        Self::new(status, &error.code, "the cluster could not answer; try again")
    }
}

impl From<Invalid> for Problem {
    fn from(error: Invalid) -> Self {
        ClientError::from(error).into()
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let body = json(&json!({ "status": self.status.as_u16(), "code": self.code, "detail": self.detail }));
        let mut response = (self.status, [(header::CONTENT_TYPE, "application/problem+json")], body).into_response();
        let (name, value) = match self.status {
            StatusCode::UNAUTHORIZED => (header::WWW_AUTHENTICATE, "ApiKey, Bearer"),
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => (header::RETRY_AFTER, "2"),
            _ => return response,
        };
        response.headers_mut().insert(name, HeaderValue::from_static(value));
        response
    }
}
