//! Posts to a partner: over TLS 1.3, or in plain text on loopback. Redirects are not followed.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use channel::Web;
use client::Network;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::header::{AUTHORIZATION, HOST, RETRY_AFTER};
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;

const REPLY_BYTES_MAX: usize = 1 << 20;

/// Why there is no reply.
#[derive(Debug, thiserror::Error)]
pub enum HttpsError {
    #[error("the address must be https://HOST[:PORT]/PATH, or http:// with a loopback host, and name no user")]
    Address,
    #[error("the partner did not answer in time")]
    Timeout,
    #[error("the partner's answer is larger than 1 MiB")]
    TooLarge,
    #[error("the partner was not reached: {0}")]
    Unreachable(String),
}

fn unreachable(error: impl std::fmt::Display) -> HttpsError {
    HttpsError::Unreachable(error.to_string())
}

/// A partner's answer, whatever its status.
#[derive(Debug)]
pub struct Reply {
    pub status: u16,
    pub retry_after: Option<Duration>,
    pub body: Bytes,
}

/// A partner's server.
#[derive(Clone)]
pub struct Endpoint {
    uri: Uri,
    uses_tls: bool,
    token: Option<String>,
    network: Arc<Web>,
}

impl Endpoint {
    /// `authorities` is a PEM file; `token` is sent as a bearer token.
    pub fn new(url: &str, authorities: &Path, token: Option<String>) -> Result<Self, HttpsError> {
        let uses_tls = channel::download::uses_tls(url).map_err(|_| HttpsError::Address)?;
        let uri: Uri = url.parse().map_err(|_| HttpsError::Address)?;
        if uri.authority().is_none_or(|authority| authority.as_str().contains('@')) {
            return Err(HttpsError::Address);
        }
        Ok(Self { uri, uses_tls, token, network: Arc::new(Web::trusting(authorities)) })
    }

    /// The same server, with other TLS settings.
    pub fn over(self, network: Web) -> Self {
        Self { network: Arc::new(network), ..self }
    }

    /// Posts on a new connection. `path` is appended to that of the URL.
    pub async fn post(
        &self,
        path: &str,
        headers: &[(&str, &str)],
        body: Vec<u8>,
        within: Duration,
    ) -> Result<Reply, HttpsError> {
        let host = self.uri.authority().map_or("", |authority| authority.as_str());
        let mut request = Request::post(self.target(path)).header(HOST, host);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(token) = &self.token {
            request = request.header(AUTHORIZATION, format!("Bearer {token}"));
        }
        let request = request.body(Full::new(Bytes::from(body))).map_err(unreachable)?;
        tokio::time::timeout(within, self.exchange(request)).await.map_err(|_| HttpsError::Timeout)?
    }

    fn target(&self, path: &str) -> String {
        let query = self.uri.query().map(|query| format!("?{query}")).unwrap_or_default();
        match path.trim_start_matches('/') {
            "" => format!("{}{query}", self.uri.path()),
            path => format!("{}/{path}{query}", self.uri.path().trim_end_matches('/')),
        }
    }

    async fn exchange(&self, request: Request<Full<Bytes>>) -> Result<Reply, HttpsError> {
        let port = self.uri.port_u16().unwrap_or(if self.uses_tls { 443 } else { 80 });
        let address = format!("{}:{port}", self.uri.host().unwrap_or_default());
        let connecting =
            if self.uses_tls { self.network.connect_https(&address) } else { self.network.connect(&address) };
        let stream = TokioIo::new(connecting.await.map_err(unreachable)?);
        let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await.map_err(unreachable)?;
        let _connection = tokio_util::task::AbortOnDropHandle::new(tokio::spawn(connection));
        let (head, body) = sender.send_request(request).await.map_err(unreachable)?.into_parts();
        let body = match Limited::new(body, REPLY_BYTES_MAX).collect().await {
            Ok(body) => body.to_bytes(),
            Err(error) if error.is::<LengthLimitError>() => return Err(HttpsError::TooLarge),
            Err(error) => return Err(unreachable(error)),
        };
        let seconds = head.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        Ok(Reply { status: head.status.as_u16(), retry_after: seconds.map(Duration::from_secs), body })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_checked_and_joined_without_connecting() {
        let target = |url, path| Endpoint::new(url, Path::new(""), None).ok().map(|endpoint| endpoint.target(path));
        assert_eq!(target("https://partner.invalid", "").as_deref(), Some("/"));
        assert_eq!(target("http://[::1]:1/a/?b=c", "/query").as_deref(), Some("/a/query?b=c"));
        for url in ["http://partner.invalid/", "https://user:password@partner.invalid/", "partner.invalid", ""] {
            assert_eq!(target(url, ""), None, "{url}");
        }
    }
}
