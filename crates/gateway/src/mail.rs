//! Sends e-mail through an SMTP server: over TLS 1.3, or in plain text on loopback.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use channel::Web;
use hyper::Uri;
pub use lettre::Address;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters, TlsVersion};
use lettre::transport::smtp::extension::ClientId;
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};

/// From connecting until the server has taken the message.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Why a message was not sent.
#[derive(Debug, thiserror::Error)]
pub enum MailError {
    #[error("expected smtps://HOST[:PORT], smtp+starttls://HOST[:PORT], or smtp:// with a loopback host; and no user")]
    Address,
    #[error("the CAs of the mail server: {0}")]
    Authorities(#[from] std::io::Error),
    #[error("the mail server did not answer in time")]
    Timeout,
    #[error("the mail server: {0}")]
    Smtp(#[from] lettre::transport::smtp::Error),
    #[error(transparent)]
    Message(#[from] lettre::error::Error),
}

/// A mail server, and the address that messages come from.
pub struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Address,
}

impl Mailer {
    /// `authorities` is a PEM file, read only for TLS. `login` is a user and a password. Nothing is contacted.
    pub fn new(
        url: &str,
        authorities: &Path,
        login: Option<(String, String)>,
        from: Address,
    ) -> Result<Self, MailError> {
        let uri: Uri = url.parse().map_err(|_| MailError::Address)?;
        let host = uri.host().filter(|_| !url.contains('@')).ok_or(MailError::Address)?.trim_matches(['[', ']']);
        let is_loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        let (port, tls) = match uri.scheme_str() {
            Some("smtps") => (465, Tls::Wrapper(tls_settings(host, authorities)?)),
            Some("smtp+starttls") => (587, Tls::Required(tls_settings(host, authorities)?)),
            Some("smtp") if is_loopback => (25, Tls::None),
            _ => return Err(MailError::Address),
        };
        let mut builder = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(host)
            .port(uri.port_u16().unwrap_or(port))
            .tls(tls)
            .hello_name(ClientId::Domain(from.domain().to_string()));
        if let Some((user, password)) = login {
            builder = builder.credentials(Credentials::new(user, password));
        }
        Ok(Self { transport: builder.build(), from })
    }

    /// Returns once the server has taken the message. `id` must be unique.
    pub async fn send(&self, to: &Address, id: &str, subject: &str, text: String) -> Result<(), MailError> {
        // RFC 3834: it gets no automatic replies.
        let automatic = HeaderValue::new(HeaderName::new_from_ascii_str("Auto-Submitted"), "auto-generated".into());
        let message = Message::builder()
            .from(self.from.clone().into())
            .to(to.clone().into())
            .subject(subject)
            .message_id(Some(format!("<{id}@{}>", self.from.domain())))
            .raw_header(automatic)
            .header(ContentType::TEXT_PLAIN)
            .body(text)?;
        tokio::time::timeout(TIMEOUT, self.transport.send(message)).await.map_err(|_| MailError::Timeout)??;
        Ok(())
    }
}

fn tls_settings(host: &str, authorities: &Path) -> Result<TlsParameters, MailError> {
    // The library panics unless the process has a default provider. Installing fails only if it has one.
    let provider = Web::trusting(authorities).tls_config()?.crypto_provider().as_ref().clone();
    let _ = provider.install_default();
    let builder = TlsParameters::builder(host.to_string())
        .certificate_store(CertificateStore::None)
        .add_root_certificate(Certificate::from_pem(&std::fs::read(authorities)?)?)
        .set_min_tls_version(TlsVersion::Tlsv13);
    Ok(builder.build_rustls()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_leaves_the_machine_in_plain_text() {
        let from: Address = "portcullis@example.org".parse().expect("an address");
        let open = |url| Mailer::new(url, Path::new(""), None, from.clone());
        assert!(open("smtp://127.0.0.1:2525").is_ok() && open("smtp://[::1]").is_ok());
        for url in ["smtp://mail.invalid", "smtps://user:password@mail.invalid", "mail.invalid:25", ""] {
            assert!(matches!(open(url), Err(MailError::Address)), "{url}");
        }
        for url in ["smtps://mail.invalid", "smtp+starttls://mail.invalid"] {
            assert!(matches!(open(url), Err(MailError::Authorities(_))), "{url}");
        }
    }
}
