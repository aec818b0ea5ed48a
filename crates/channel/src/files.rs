//! One endpoint's TLS files: its certificate and key, the trusted CAs, and their revocation lists. They are loaded and
//! validated together, so an error in any of them leaves the previous set in use.

use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use model::base::time::{Clock, UnixMillis};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use sha2::{Digest, Sha256};

use crate::names::certificate_of;

/// The maximum file size. The revocation list of a large CA has several megabytes.
const FILE_BYTES_MAX: u64 = 64 << 20;
/// The ALPN protocol.
const PROTOCOL: &[u8] = b"h2";
/// The ALPN protocol that a server also accepts, for JSON clients.
const OLDER_PROTOCOL: &[u8] = b"http/1.1";

/// Where the files are, all PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Files {
    /// The local certificate, with its intermediates.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// The trusted CAs.
    pub authorities: PathBuf,
    /// Their revocation lists. If empty, no certificate is treated as revoked.
    pub revoked: Vec<PathBuf>,
}

/// What is wrong with the files.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{}: {reason}", path.display())]
    File { path: PathBuf, reason: String },
    #[error("the key {} does not belong to the certificate {}", key.display(), certificate.display())]
    OtherKey { key: PathBuf, certificate: PathBuf },
    #[error("{}: expired at {}; have a new one issued", path.display(), at.rfc3339_seconds())]
    Expired { path: PathBuf, at: UnixMillis },
    #[error("TLS cannot be set up: {0}")]
    Setup(String),
}

/// The loaded TLS configuration.
pub(crate) struct Material {
    pub server: Arc<ServerConfig>,
    pub client: Arc<ClientConfig>,
    /// The verifiers that recheck open connections.
    client_verifier: Arc<dyn ClientCertVerifier>,
    server_verifier: Arc<dyn ServerCertVerifier>,
    /// The names in the local certificate.
    pub names: Vec<String>,
    /// The local certificate and its chain.
    pub own: PresentedChain,
    /// The local certificate's expiry.
    pub ends: UnixMillis,
    /// Identifies the contents of the files.
    pub digest: [u8; 32],
}

/// The certificate chain that an endpoint presented.
pub(crate) struct PresentedChain {
    chain: Vec<CertificateDer<'static>>,
    /// The name by which the server was addressed. None if the chain is a client's.
    server: Option<ServerName<'static>>,
    /// The digest of the files against which the chain was verified, and the period for which that result is valid.
    verified: Mutex<Option<([u8; 32], Range<UnixMillis>)>>,
}

impl PresentedChain {
    pub fn new(chain: Vec<CertificateDer<'static>>, server: Option<ServerName<'static>>) -> Self {
        Self { chain, server, verified: Mutex::default() }
    }
}

/// A clock as rustls reads it.
struct HandshakeClock(Arc<dyn Clock>);

impl std::fmt::Debug for HandshakeClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("HandshakeClock")
    }
}

impl TimeProvider for HandshakeClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(unix_time(self.0.now()))
    }
}

impl Material {
    /// Makes handshakes check certificates by this clock instead of the machine's.
    pub(crate) fn on_clock(mut self, clock: &Arc<dyn Clock>) -> Self {
        let time: Arc<dyn TimeProvider> = Arc::new(HandshakeClock(clock.clone()));
        Arc::make_mut(&mut self.server).time_provider = time.clone();
        Arc::make_mut(&mut self.client).time_provider = time;
        self
    }

    /// Verifies a chain as a handshake would now. Signatures are rechecked only if the result may have changed, because
    /// the files changed or a certificate expired.
    pub fn verify(&self, presented: &PresentedChain, now: UnixMillis) -> Result<(), rustls::Error> {
        let mut verified = presented.verified.lock().unwrap_or_else(PoisonError::into_inner);
        if verified.as_ref().is_some_and(|(digest, time)| *digest == self.digest && time.contains(&now)) {
            return Ok(());
        }
        let (end_entity, rest) = presented.chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
        match &presented.server {
            None => self.client_verifier.verify_client_cert(end_entity, rest, unix_time(now)).map(|_| ())?,
            Some(name) => {
                self.server_verifier.verify_server_cert(end_entity, rest, name, &[], unix_time(now)).map(|_| ())?
            }
        }
        let ends =
            presented.chain.iter().map(|der| certificate_of(der).map_or(now, |certificate| certificate.not_after));
        *verified = Some((self.digest, now..ends.min().unwrap_or(now)));
        Ok(())
    }
}

/// The contents of the files at one time.
struct Contents {
    certificate: Vec<u8>,
    authorities: Vec<u8>,
    key: Vec<u8>,
    revoked: Vec<Vec<u8>>,
}

impl Contents {
    fn digest(&self) -> [u8; 32] {
        let mut hash = Sha256::new();
        for bytes in [&self.certificate, &self.authorities, &self.key].into_iter().chain(&self.revoked) {
            hash.update((bytes.len() as u64).to_be_bytes());
            hash.update(bytes);
        }
        hash.finalize().into()
    }
}

impl Files {
    fn contents(&self) -> Result<Contents, FileError> {
        let (certificate, authorities) = (read(&self.certificate)?, read(&self.authorities)?);
        // A file that holds both the certificate and its key is read once, so that a renewal cannot cause a mismatch.
        let key = if self.key == self.certificate { certificate.clone() } else { read(&self.key)? };
        Ok(Contents {
            certificate,
            authorities,
            key,
            revoked: self.revoked.iter().map(|path| read(path)).collect::<Result<_, _>>()?,
        })
    }

    /// Whether [`Files::read`] would give the same result again. Blocks on the disk.
    pub(crate) fn is_up_to_date(&self, material: &Material, now: UnixMillis) -> bool {
        now < material.ends && self.contents().is_ok_and(|contents| contents.digest() == material.digest)
    }

    /// Reads and checks everything. Blocks on the disk.
    pub(crate) fn read(&self, now: UnixMillis) -> Result<Material, FileError> {
        let contents = self.contents()?;
        let chain: Vec<CertificateDer<'static>> = pem(&self.certificate, &contents.certificate)?;
        let authorities: Vec<CertificateDer<'static>> = pem(&self.authorities, &contents.authorities)?;
        let key = PrivateKeyDer::from_pem_slice(&contents.key);
        let key = key.map_err(|error| bad(&self.key, format!("holds no private key: {error}")))?;
        let mut revoked: Vec<CertificateRevocationListDer<'static>> = Vec::new();
        for (path, bytes) in self.revoked.iter().zip(&contents.revoked) {
            revoked.extend(pem::<CertificateRevocationListDer<'static>>(path, bytes)?);
        }

        if let Some(path) = self.revoked.first() {
            revoked = crate::revocation::newest_first(&revoked, &authorities).map_err(|reason| bad(path, reason))?;
        }
        let own = certificate_of(&chain[0]).ok_or_else(|| bad(&self.certificate, "is not a certificate".into()))?;
        if own.not_after <= now {
            return Err(FileError::Expired { path: self.certificate.clone(), at: own.not_after });
        }
        let mut roots = RootCertStore::empty();
        for authority in authorities {
            let added = roots.add(authority);
            added.map_err(|error| bad(&self.authorities, format!("is not a CA certificate: {error}")))?;
        }
        let (roots, provider) = (Arc::new(roots), Arc::new(aws_lc_rs::default_provider()));
        let setup = |error: &dyn std::fmt::Display| FileError::Setup(error.to_string());
        let client_verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone())
            .with_crls(revoked.clone())
            .build()
            .map_err(|error| setup(&error))?;
        let server_verifier = WebPkiServerVerifier::builder_with_provider(roots, provider.clone())
            .with_crls(revoked)
            .build()
            .map_err(|error| setup(&error))?;
        let (server, client) =
            self.configurations(provider, chain.clone(), key, client_verifier.clone(), server_verifier.clone())?;
        let (names, ends, digest) = (own.names, own.not_after, contents.digest());
        Ok(Material {
            server,
            client,
            client_verifier,
            server_verifier,
            names,
            own: PresentedChain::new(chain, None),
            ends,
            digest,
        })
    }

    fn configurations(
        &self,
        provider: Arc<CryptoProvider>,
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
        client_verifier: Arc<dyn ClientCertVerifier>,
        server_verifier: Arc<WebPkiServerVerifier>,
    ) -> Result<(Arc<ServerConfig>, Arc<ClientConfig>), FileError> {
        let setup = |error: rustls::Error| FileError::Setup(error.to_string());
        let key_error = |error: rustls::Error| match error {
            rustls::Error::InconsistentKeys(_) => {
                FileError::OtherKey { key: self.key.clone(), certificate: self.certificate.clone() }
            }
            other => FileError::Setup(other.to_string()),
        };
        let mut server = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])
            .map_err(setup)?
            .with_client_cert_verifier(client_verifier)
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(key_error)?;
        server.alpn_protocols = vec![PROTOCOL.to_vec(), OLDER_PROTOCOL.to_vec()];
        // Disable session resumption, because a ticket would outlive a revocation.
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(setup)?
            .with_webpki_verifier(server_verifier)
            .with_client_auth_cert(chain, key)
            .map_err(key_error)?;
        client.alpn_protocols = vec![PROTOCOL.to_vec()];
        client.resumption = rustls::client::Resumption::disabled();
        Ok((Arc::new(server), Arc::new(client)))
    }
}

fn bad(path: &Path, reason: String) -> FileError {
    FileError::File { path: path.to_path_buf(), reason }
}

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, FileError> {
    let failed = |error: std::io::Error| bad(path, error.to_string());
    let length = std::fs::metadata(path).map_err(failed)?.len();
    if length > FILE_BYTES_MAX {
        return Err(bad(path, format!("has {length} bytes, at most {FILE_BYTES_MAX} are read")));
    }
    // Limit the read too, because a device or pipe reports no length.
    let mut bytes = Vec::with_capacity(length as usize + 1);
    std::fs::File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)).map_err(failed)?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(bad(path, format!("is larger than {FILE_BYTES_MAX} bytes")));
    }
    Ok(bytes)
}

/// All PEM sections of one kind. Fails if there is none, or if one is malformed.
pub(crate) fn pem<T: PemObject>(path: &Path, bytes: &[u8]) -> Result<Vec<T>, FileError> {
    let all: Result<Vec<T>, _> = T::pem_slice_iter(bytes).collect();
    match all {
        Ok(all) if all.is_empty() => Err(bad(path, "has no PEM section of the expected type".into())),
        Ok(all) => Ok(all),
        Err(error) => Err(bad(path, format!("is not valid PEM: {error}"))),
    }
}

/// The time as rustls takes it.
fn unix_time(now: UnixMillis) -> UnixTime {
    UnixTime::since_unix_epoch(std::time::Duration::from_millis(now.0))
}
