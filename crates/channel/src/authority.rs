//! TLS between the certificate authority and its clients. A joining node has no certificate or CA file yet, so the
//! client identifies the CA by its digest alone, and the server also accepts a client without a certificate.

use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use model::base::ids::to_hex;
use model::base::time::UnixMillis;
use model::crypto::certificate::CertificateName;
use proto::transport::{Network, Stream, Tcp};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};
use sha2::{Digest, Sha256};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use x509_parser::prelude::{ASN1Time, GeneralName};
use x509_parser::{parse_x509_certificate, parse_x509_crl};

use crate::files::{FileError, pem, read};
use crate::names::certificate_of;

/// A connection after its handshake.
pub type Connection = Box<dyn Stream>;

/// The fields of a certificate that are needed to issue and renew it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Details {
    pub names: Vec<String>,
    /// Its DNS names and IP addresses.
    pub hosts: Vec<String>,
    /// Hexadecimal.
    pub serial: String,
    pub not_before: UnixMillis,
    pub not_after: UnixMillis,
    /// The digest of the public key's bits.
    pub key_sha256: [u8; 32],
    /// The digest of the certificate in DER.
    pub sha256: [u8; 32],
}

impl Details {
    /// The certificates in a PEM text; none if one of them is malformed.
    pub fn all_in(text: &str) -> Vec<Self> {
        let all = CertificateDer::pem_slice_iter(text.as_bytes()).map(|der| Self::of(&der.ok()?));
        all.collect::<Option<Vec<Self>>>().unwrap_or_default()
    }

    fn of(der: &CertificateDer<'_>) -> Option<Self> {
        let (certificate, (_, parsed)) = (certificate_of(der)?, parse_x509_certificate(der).ok()?);
        let alternatives = parsed.subject_alternative_name().ok()?;
        let hosts = alternatives.iter().flat_map(|it| &it.value.general_names).filter_map(host_of).collect();
        Some(Self {
            names: certificate.names,
            hosts,
            serial: to_hex(parsed.raw_serial()),
            not_before: millis(parsed.validity().not_before),
            not_after: certificate.not_after,
            key_sha256: Sha256::digest(&*parsed.public_key().subject_public_key.data).into(),
            sha256: certificate.fingerprint,
        })
    }
}

fn host_of(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_string()),
        GeneralName::IPAddress(bytes) => {
            let short = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            short.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from)).ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

fn millis(time: ASN1Time) -> UnixMillis {
    UnixMillis(u64::try_from(time.timestamp()).unwrap_or(0).saturating_mul(1_000))
}

/// The content of a revocation list. Its signature is not checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RevocationList {
    /// The CA's name in DER.
    pub issuer: Vec<u8>,
    pub number: u64,
    /// Serial numbers in hexadecimal, with the time of their revocation.
    pub revoked: Vec<(String, UnixMillis)>,
}

impl RevocationList {
    /// None unless the PEM text holds exactly one list.
    pub fn only_in(text: &str) -> Option<Self> {
        let mut all = CertificateRevocationListDer::pem_slice_iter(text.as_bytes());
        let (Some(Ok(der)), None) = (all.next(), all.next()) else { return None };
        let (_, list) = parse_x509_crl(&der).ok()?;
        let number = list.crl_number()?.to_u64_digits().first().copied().unwrap_or(0);
        let revoked = list.iter_revoked_certificates().map(|it| (to_hex(it.raw_serial()), millis(it.revocation_date)));
        let revoked = revoked.collect();
        Some(Self { issuer: list.issuer().as_raw().to_vec(), number, revoked })
    }
}

/// The server side of the authority's TLS connections.
#[derive(Clone)]
pub struct Acceptor(TlsAcceptor);

impl Acceptor {
    /// `identity` holds the authority's certificate, then the CA's, and the key. Blocks on the disk.
    pub fn read(identity: &Path, ca: &Path) -> Result<Self, FileError> {
        let (provider, mut roots) = (Arc::new(aws_lc_rs::default_provider()), RootCertStore::empty());
        for root in pem::<CertificateDer<'static>>(ca, &read(ca)?)? {
            roots.add(root).map_err(setup)?;
        }
        // The authority checks revocation itself, so that it can name the cause.
        let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
        let clients = clients.allow_unauthenticated().build().map_err(setup)?;
        let (chain, key) = credentials(identity, identity)?;
        let builder = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]).map_err(setup)?;
        let mut config = builder.with_client_cert_verifier(clients).with_single_cert(chain, key).map_err(setup)?;
        config.send_tls13_tickets = 0;
        Ok(Self(Arc::new(config).into()))
    }

    /// Also returns the client's verified certificate, if it presented one.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(Connection, Option<Details>)> {
        let stream = self.0.accept(stream).await?;
        let client_certificate = stream.get_ref().1.peer_certificates().and_then(|chain| Details::of(chain.first()?));
        Ok((Box::new(stream) as Connection, client_certificate))
    }
}

/// Why there is no connection to an authority.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("it is not the authority of this cluster's CA")]
    Foreign,
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Connects to the authority of a CA whose certificate has one of these digests. `identity` names the files of a client
/// certificate and its key.
pub async fn connect(
    address: &str,
    pins: &[[u8; 32]],
    identity: Option<(&Path, &Path)>,
) -> Result<Connection, ConnectError> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = Arc::new(Pinned { pins: pins.to_vec(), algorithms: provider.signature_verification_algorithms });
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]).map_err(setup)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let config = match identity {
        Some((certificate, key)) => {
            let (chain, key) = credentials(certificate, key)?;
            builder.with_client_auth_cert(chain, key).map_err(setup)?
        }
        None => builder.with_no_client_auth(),
    };
    // The verifier checks the name in the certificate, so the authority may have any address.
    let name = ServerName::try_from("authority.invalid").map_err(setup)?;
    match TlsConnector::from(Arc::new(config)).connect(name, Tcp.connect(address).await?).await {
        Ok(stream) => Ok(Box::new(stream) as Connection),
        Err(error) if error.get_ref().and_then(|it| it.downcast_ref::<rustls::Error>()) == Some(&foreign()) => {
            Err(ConnectError::Foreign)
        }
        Err(error) => Err(error.into()),
    }
}

fn credentials(
    certificate: &Path,
    key: &Path,
) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), FileError> {
    let chain = pem(certificate, &read(certificate)?)?;
    Ok((chain, pem::<PrivateKeyDer<'static>>(key, &read(key)?)?.swap_remove(0)))
}

fn setup(error: impl std::fmt::Display) -> FileError {
    FileError::Setup(error.to_string())
}

fn foreign() -> rustls::Error {
    CertificateError::ApplicationVerificationFailure.into()
}

/// Accepts a certificate with the authority's name, issued by a pinned CA that the server sends along.
#[derive(Debug)]
struct Pinned {
    pins: Vec<[u8; 32]>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let is_pinned = |der: &&CertificateDer<'_>| {
            let digest: [u8; 32] = Sha256::digest(&der[..]).into();
            self.pins.contains(&digest)
        };
        let mut roots = RootCertStore::empty();
        roots.add(others.iter().find(is_pinned).ok_or_else(foreign)?.clone())?;
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(end_entity)?,
            &roots,
            &[],
            now,
            self.algorithms.all,
        )?;
        // Check the name too, because every node has a server certificate from the same CA.
        let names = certificate_of(end_entity).map(|certificate| certificate.names).unwrap_or_default();
        let mut names = names.iter().filter_map(|name| name.parse::<CertificateName>().ok());
        let is_authority = names.any(|name| CertificateName::authority(name.cluster).is_ok_and(|it| it == name));
        is_authority.then(ServerCertVerified::assertion).ok_or_else(foreign)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
