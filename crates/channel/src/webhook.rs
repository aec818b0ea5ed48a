//! Posts to an external server, over TLS 1.3 verified against the given CAs, or in plaintext on loopback only.
//! Redirects are not followed.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{CONTENT_TYPE, HOST, RETRY_AFTER};
use hyper::{Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::files::{FileError, pem, read};

/// The timeout from connecting to receiving the response status.
const POST_MAX: Duration = Duration::from_secs(15);

/// Why a post was not confirmed.
#[derive(Debug, thiserror::Error)]
pub enum WebhookError {
    #[error("the address of a webhook is https://HOST[:PORT]/PATH, or http:// with a host on loopback")]
    Address,
    #[error(transparent)]
    Authorities(#[from] FileError),
    #[error("the webhook was not reached: {0}")]
    Away(String),
    #[error("the webhook answered {0}")]
    Refused(StatusCode),
}

fn transport_error(error: impl std::fmt::Display) -> WebhookError {
    WebhookError::Away(error.to_string())
}

/// A server's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    pub status: StatusCode,
    /// The `Retry-After` header: seconds or a date.
    pub retry_after: Option<String>,
}

/// Where to post.
pub struct Webhook {
    uri: Uri,
    host: String,
    tls: Option<TlsConnector>,
}

impl Webhook {
    /// `authorities` is a PEM file, read only for `https`.
    pub fn new(url: &str, authorities: &Path) -> Result<Self, WebhookError> {
        let uri: Uri = url.parse().map_err(|_| WebhookError::Address)?;
        let host = uri.host().ok_or(WebhookError::Address)?.trim_matches(['[', ']']).to_string();
        let is_loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        let tls = match uri.scheme_str() {
            Some("https") => Some(connector(authorities)?),
            Some("http") if is_loopback => None,
            _ => return Err(WebhookError::Address),
        };
        Ok(Self { uri, host, tls })
    }

    /// Posts JSON on a connection of its own; anything but a status of 2xx is an error.
    pub async fn post(&self, headers: &[(&str, String)], json: String) -> Result<(), WebhookError> {
        let Reply { status, .. } = self.send(headers, json).await?;
        if status.is_success() { Ok(()) } else { Err(WebhookError::Refused(status)) }
    }

    /// Posts JSON and returns whatever the server answers.
    pub async fn send(&self, headers: &[(&str, String)], json: String) -> Result<Reply, WebhookError> {
        let request = Request::post(self.uri.path_and_query().map_or("/", |path| path.as_str()))
            .header(HOST, self.uri.authority().map_or("", |authority| authority.as_str()))
            .header(CONTENT_TYPE, "application/json");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, value));
        let request = request.body(Full::new(Bytes::from(json))).map_err(transport_error)?;
        let posted = async {
            let port = self.uri.port_u16().unwrap_or(if self.tls.is_some() { 443 } else { 80 });
            let stream = TcpStream::connect((self.host.as_str(), port)).await.map_err(transport_error)?;
            let Some(tls) = &self.tls else { return exchange(stream, request).await };
            let name = ServerName::try_from(self.host.clone()).map_err(transport_error)?;
            exchange(tls.connect(name, stream).await.map_err(transport_error)?, request).await
        };
        tokio::time::timeout(POST_MAX, posted).await.map_err(transport_error)?
    }
}

pub(crate) fn connector(authorities: &Path) -> Result<TlsConnector, FileError> {
    connector_as(authorities, None)
}

/// `identity` is a PEM file with the certificate chain and key that a server may ask for.
pub(crate) fn connector_as(authorities: &Path, identity: Option<&Path>) -> Result<TlsConnector, FileError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(pem::<CertificateDer>(authorities, &read(authorities)?)?);
    let versions = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(|error| FileError::Setup(error.to_string()))?;
    let trusting = versions.with_root_certificates(roots);
    let Some(identity) = identity else { return Ok(Arc::new(trusting.with_no_client_auth()).into()) };
    let content = read(identity)?;
    let key = pem::<PrivateKeyDer<'static>>(identity, &content)?.swap_remove(0);
    let config = trusting.with_client_auth_cert(pem(identity, &content)?, key);
    Ok(Arc::new(config.map_err(|error| FileError::Setup(format!("{}: {error}", identity.display())))?).into())
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
) -> Result<Reply, WebhookError> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(transport_error)?;
    // The connection ends once the response and the sender are dropped. An earlier failure is reported through the
    // response.
    let status = async move {
        sender.send_request(request).await.map(|answer| Reply {
            status: answer.status(),
            retry_after: answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()).map(str::to_string),
        })
    };
    tokio::join!(status, connection).0.map_err(transport_error)
}

#[cfg(test)]
mod tests {
    use rustls::ServerConfig;
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

    use super::*;

    #[test]
    fn nothing_leaves_the_machine_in_plain_text() {
        for (url, is_accepted) in
            [("http://127.0.0.1:9/a", true), ("http://[::1]/", true), ("http://example.org/", false), ("x", false)]
        {
            assert_eq!(Webhook::new(url, Path::new("unread")).is_ok(), is_accepted, "{url}");
        }
    }

    #[tokio::test]
    async fn a_webhook_trusts_only_the_configured_cas() -> Result<(), Box<dyn std::error::Error>> {
        let made = || rcgen::generate_simple_self_signed(["127.0.0.1".to_string()]);
        let (own, other, dir) = (made()?, made()?, tempfile::tempdir()?);
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(
                vec![own.cert.der().clone()],
                PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into()),
            )?;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let (url, acceptor) =
            (format!("https://{}/in", listener.local_addr()?), tokio_rustls::TlsAcceptor::from(Arc::new(config)));
        for (trusted, arrives) in [(own.cert.pem(), true), (other.cert.pem(), false)] {
            std::fs::write(dir.path().join("ca.pem"), trusted)?;
            let serve = async {
                let mut stream = BufReader::new(acceptor.accept(listener.accept().await?.0).await?);
                stream.read_until(b'}', &mut Vec::new()).await?;
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await?;
                stream.shutdown().await
            };
            let webhook = Webhook::new(&url, &dir.path().join("ca.pem"))?;
            let (posted, served) = tokio::join!(webhook.post(&[], "{}".into()), serve);
            assert_eq!((posted.is_ok(), served.is_ok()), (arrives, arrives), "{posted:?}");
        }
        Ok(())
    }
}
