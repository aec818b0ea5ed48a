//! Downloads a published list: over HTTPS, or in plain text from loopback. Requests are conditional and retried.

use std::fs::File;
use std::io::{self, Read};
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use model::records::source::{TEXT_BYTES_MAX, Validator};
use rustls::pki_types::CertificateDer;
use ureq::Agent;
use ureq::http::header::{AUTHORIZATION, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, RETRY_AFTER};
use ureq::http::{HeaderValue, StatusCode, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use crate::files::{FileError, pem, read};

/// The maximum file size.
pub const BYTES_MAX: u64 = 4 << 30;
/// The `User-Agent` header, unless the caller gives another.
#[doc(hidden)]
pub const USER_AGENT: &str = concat!("portcullis/", env!("CARGO_PKG_VERSION"));
pub(crate) const ATTEMPTS: u32 = 4;
pub(crate) const FIRST_PAUSE: Duration = Duration::from_millis(500);
pub(crate) const PAUSE_MAX: Duration = Duration::from_secs(60);
const SILENCE_MAX: Duration = Duration::from_secs(60);
const DURATION_MAX: Duration = Duration::from_secs(30 * 60);

/// Why nothing was downloaded.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    #[error("the URL must be https://HOST/PATH, or http:// with a loopback host")]
    Url,
    #[error(transparent)]
    Authorities(#[from] FileError),
    #[error("the server answered {status}")]
    Status { status: StatusCode, retry_after: Option<Duration> },
    #[error("the download failed: {0}")]
    Transfer(#[from] io::Error),
    #[error("the file is larger than {} GiB", BYTES_MAX >> 30)]
    TooLarge,
}

/// Checks a URL, and returns whether it uses TLS.
pub fn uses_tls(url: &str) -> Result<bool, DownloadError> {
    let uri: Uri = url.parse().map_err(|_| DownloadError::Url)?;
    let host = uri.host().ok_or(DownloadError::Url)?.trim_matches(['[', ']']);
    let is_loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    match uri.scheme_str() {
        Some("https") => Ok(true),
        Some("http") if is_loopback => Ok(false),
        _ => Err(DownloadError::Url),
    }
}

/// Writes the file and returns its HTTP cache validator, or None if the server still has the `known` version. Blocks.
/// `authorities` is a PEM file.
pub fn download(
    url: &str,
    known: &Validator,
    authorities: &Path,
    to: &Path,
) -> Result<Option<Validator>, DownloadError> {
    download_with(url, known, authorities, to, &[])
}

/// A secret for one server.
pub struct Token {
    host: String,
    pub(crate) header: HeaderValue,
}

impl Token {
    /// `secret` is a token, or a scheme and a token such as `Bearer abc`. None if it cannot be sent in a header.
    pub fn new(host: &str, secret: &str) -> Option<Self> {
        let secret = Some(secret.trim()).filter(|secret| !secret.is_empty())?;
        let scheme = if secret.contains(' ') { "" } else { "Token " };
        let mut header = HeaderValue::from_str(&format!("{scheme}{secret}")).ok()?;
        header.set_sensitive(true);
        Some(Self { host: host.to_string(), header })
    }

    pub(crate) fn is_for(&self, uri: &Uri) -> bool {
        uri.host().is_some_and(|host| host.eq_ignore_ascii_case(&self.host))
    }
}

/// As [`download`], but sends the token for the URL's host. The token is not sent to the target of a redirect.
pub fn download_with(
    url: &str,
    known: &Validator,
    authorities: &Path,
    to: &Path,
    tokens: &[Token],
) -> Result<Option<Validator>, DownloadError> {
    download_as(USER_AGENT, url, known, authorities, to, tokens)
}

/// As [`download_with`], with another `User-Agent` header.
#[doc(hidden)]
pub fn download_as(
    user_agent: &str,
    url: &str,
    known: &Validator,
    authorities: &Path,
    to: &Path,
    tokens: &[Token],
) -> Result<Option<Validator>, DownloadError> {
    let (agent, uri) = (agent(user_agent, url, authorities)?, url.parse::<Uri>().map_err(|_| DownloadError::Url)?);
    let token = tokens.iter().find(|token| token.is_for(&uri));
    for failures in 0..ATTEMPTS - 1 {
        let server_pause = match attempt(&agent, url, token, known, to) {
            Err(DownloadError::Transfer(_)) => None,
            Err(DownloadError::Status { status, retry_after }) if matches!(status.as_u16(), 408 | 429 | 500..) => {
                retry_after
            }
            done => return done,
        };
        std::thread::sleep(server_pause.unwrap_or(FIRST_PAUSE * 4_u32.pow(failures)).min(PAUSE_MAX));
    }
    attempt(&agent, url, token, known, to)
}

pub(crate) fn agent(user_agent: &str, url: &str, authorities: &Path) -> Result<Agent, DownloadError> {
    let config = Agent::config_builder()
        .user_agent(user_agent)
        .http_status_as_error(false)
        .timeout_connect(Some(SILENCE_MAX))
        .timeout_per_read(Some(SILENCE_MAX))
        .timeout_global(Some(DURATION_MAX));
    if !uses_tls(url)? {
        // A redirect or a proxy could send a plaintext request to another machine.
        return Ok(config.max_redirects(0).proxy(None).build().into());
    }
    Ok(config.https_only(true).tls_config(tls_trusting(authorities)?).build().into())
}

/// TLS settings that trust only the CAs in a PEM file.
#[doc(hidden)]
pub fn tls_trusting(authorities: &Path) -> Result<TlsConfig, FileError> {
    let roots = pem::<CertificateDer>(authorities, &read(authorities)?)?;
    let roots: Vec<_> = roots.iter().map(|root| Certificate::from_der(root).to_owned()).collect();
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::new_with_certs(&roots))
        .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    Ok(tls.build())
}

fn attempt(
    agent: &Agent,
    url: &str,
    token: Option<&Token>,
    known: &Validator,
    to: &Path,
) -> Result<Option<Validator>, DownloadError> {
    let conditions = [(IF_NONE_MATCH, &known.etag), (IF_MODIFIED_SINCE, &known.last_modified)];
    let conditions = conditions.into_iter().filter(|(_, value)| !value.is_empty());
    let request = token.iter().fold(agent.get(url), |request, token| request.header(AUTHORIZATION, &token.header));
    let request = conditions.fold(request, |request, (name, value)| request.header(name, value));
    let (head, body) = request.call().map_err(ureq::Error::into_io)?.into_parts();
    let header = |name| {
        let value = head.headers.get(name).and_then(|value| value.to_str().ok());
        value.filter(|value| value.len() <= TEXT_BYTES_MAX).unwrap_or_default().to_string()
    };
    match head.status {
        StatusCode::OK => {}
        StatusCode::NOT_MODIFIED if *known != Validator::default() => return Ok(None),
        status => {
            return Err(DownloadError::Status {
                status,
                retry_after: header(RETRY_AFTER).parse().ok().map(Duration::from_secs),
            });
        }
    }
    if body.content_length() > Some(BYTES_MAX)
        || io::copy(&mut body.into_reader().take(BYTES_MAX + 1), &mut File::create(to)?)? > BYTES_MAX
    {
        return Err(DownloadError::TooLarge);
    }
    Ok(Some(Validator { etag: header(ETAG), last_modified: header(LAST_MODIFIED) }))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use rustls::pki_types::PrivateKeyDer;
    use rustls::{ServerConfig, ServerConnection, StreamOwned};

    use super::*;

    type Error = Box<dyn std::error::Error + Send + Sync>;

    #[test]
    fn plain_text_is_for_loopback_only() {
        assert!(matches!(uses_tls("http://127.0.0.1:1/list"), Ok(false)));
        assert!(["http://example.org/list", "file:///list", "list"].iter().all(|url| uses_tls(url).is_err()));
    }

    #[test]
    fn a_download_over_tls_survives_a_busy_server_a_cut_body_and_a_redirect() -> Result<(), Error> {
        let (own, dir) = (rcgen::generate_simple_self_signed(["127.0.0.1".to_string()])?, tempfile::tempdir()?);
        let [ca, file] = ["ca.pem", "list"].map(|name| dir.path().join(name));
        std::fs::write(&ca, own.cert.pem())?;
        let key = PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
        let config = Arc::new(
            ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
                .with_safe_default_protocol_versions()?
                .with_no_client_auth()
                .with_single_cert(vec![own.cert.der().clone()], key)?,
        );
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let url = format!("https://{}/list", listener.local_addr()?);
        let server = std::thread::spawn(move || {
            let mut requests = Vec::new();
            for (head, length, body) in [
                ("200 OK", 99, "a body that is cut"),
                ("503 Busy\r\nRetry-After: 0", 0, ""),
                ("302 Found\r\nLocation: /moved", 0, ""),
                ("200 OK\r\nETag: \"1\"", 5, "whole"),
                ("304 Not Modified", 0, ""),
                ("200 OK", BYTES_MAX + 1, ""),
            ] {
                let mut stream = StreamOwned::new(ServerConnection::new(config.clone())?, listener.accept()?.0);
                let lines =
                    BufReader::new(&mut stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
                requests.push(lines.collect::<String>());
                stream.write_all(
                    format!("HTTP/1.1 {head}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}")
                        .as_bytes(),
                )?;
                stream.conn.send_close_notify();
                drop(stream.flush());
            }
            Ok::<_, Error>(requests)
        });
        let tokens =
            Vec::from_iter([("other", "wrong"), ("127.0.0.1", "right\n")].iter().flat_map(|it| Token::new(it.0, it.1)));
        let validator =
            download_as("Browser/1", &url, &Validator::default(), &ca, &file, &tokens)?.ok_or("not modified")?;
        assert_eq!(std::fs::read_to_string(&file)?, "whole");
        assert_eq!(download(&url, &validator, &ca, &file)?, None);
        assert!(matches!(download(&url, &validator, &ca, &file), Err(DownloadError::TooLarge)));
        let requests = server.join().expect("the server ends")?;
        assert!(requests[3].starts_with("GET /moved") && requests[4].contains("if-none-match: \"1\""), "{requests:?}");
        let has_token = Vec::from_iter(requests[2..5].iter().map(|it| it.contains("authorization: Token right")));
        assert_eq!(has_token, [true, false, false], "{requests:?}");
        assert!(requests[..4].iter().all(|it| it.contains("user-agent: Browser/1")), "{requests:?}");
        assert!(requests[4].contains("user-agent: portcullis/"), "{requests:?}");
        Ok(())
    }
}
