//! A network wrapped in TLS, whose certificate files are reloaded periodically.

use std::io;
use std::sync::{Arc, PoisonError, RwLock, Weak};
use std::time::Duration;

use model::base::time::{Clock, UnixMillis};
use proto::transport::{BoxFuture, Listener, Network, Stream};
use rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::TlsConnector;

use crate::accept::Accepting;
use crate::files::{FileError, Files, Material, PresentedChain};
use crate::names::certificate_of;
use crate::open::Connections;
use crate::unclaimed::{Target, Unclaimed};

/// The files and how they are reloaded.
pub struct Settings {
    pub files: Files,
    /// The reload interval.
    pub look_every: Duration,
    pub clock: Arc<dyn Clock>,
}

/// The state shared by incoming and outgoing connections.
pub(crate) struct Side {
    settings: Settings,
    material: RwLock<Arc<Material>>,
    pub connections: Connections,
}

impl Side {
    pub fn material(&self) -> Arc<Material> {
        self.material.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reloads the files, keeping the last valid ones on error, and then rechecks the open connections.
    fn reload(&self) {
        let now = self.settings.clock.now();
        if !self.settings.files.is_up_to_date(&self.material(), now) {
            match self.settings.files.read(now) {
                Ok(material) => {
                    let material = material.on_clock(&self.settings.clock);
                    *self.material.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(material);
                    tracing::info!("reloaded certificates and revocation lists");
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot reload certificates or revocation lists; keeping the last valid ones")
                }
            }
        }
        let material = self.material();
        let closed = self.connections.close_invalid(|presented| material.verify(presented, now).is_ok());
        if closed > 0 {
            tracing::warn!(closed, "closed connections whose certificates are no longer valid");
        }
    }
}

/// A network under mutual TLS.
#[derive(Clone)]
pub struct Secured {
    inner: Arc<dyn Network>,
    side: Arc<Side>,
    unclaimed: Unclaimed,
}

impl Secured {
    /// Wraps a network in TLS, and reloads the files for as long as it is in use. The first read blocks. Must be called
    /// within a runtime.
    pub fn over(inner: Arc<dyn Network>, settings: Settings) -> Result<Self, FileError> {
        let material = RwLock::new(Arc::new(settings.files.read(settings.clock.now())?.on_clock(&settings.clock)));
        let side = Arc::new(Side { settings, material, connections: Connections::default() });
        tokio::spawn(keep_refreshing(Arc::downgrade(&side)));
        Ok(Self { inner, side, unclaimed: Unclaimed::default() })
    }

    /// The names in the local certificate.
    pub fn names(&self) -> Vec<String> {
        self.side.material().names.clone()
    }

    /// When the local certificate expires.
    pub fn ends(&self) -> UnixMillis {
        self.side.material().ends
    }

    /// Why a peer with the same CAs and revocation lists would reject the local certificate, if it would.
    pub fn fault(&self) -> Option<String> {
        let material = self.side.material();
        material.verify(&material.own, self.side.settings.clock.now()).err().map(|error| error.to_string())
    }

    async fn connect_as(&self, address: &str, name: Option<&str>) -> io::Result<Box<dyn Stream>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let bad = |error: &dyn std::fmt::Display| io::Error::new(io::ErrorKind::InvalidInput, error.to_string());
        let server = ServerName::try_from(host.to_string()).map_err(|error| bad(&error))?;
        let target = (address.to_string(), name.map(str::to_string));
        if let Some(stream) = self.unclaimed.claim(&target).await {
            return Ok(stream);
        }
        let stream = self.inner.connect(address).await?;
        self.unclaimed.run(target.clone(), Box::pin(handshake(self.side.clone(), stream, server, target))).await
    }
}

/// The client's side of a handshake.
async fn handshake(
    side: Arc<Side>,
    stream: Box<dyn Stream>,
    server: ServerName<'static>,
    (address, name): Target,
) -> io::Result<Box<dyn Stream>> {
    let connector = TlsConnector::from(side.material().client.clone());
    let stream = connector.connect(server.clone(), stream).await?;
    let chain: Vec<CertificateDer<'static>> =
        stream.get_ref().1.peer_certificates().into_iter().flatten().cloned().collect();
    if let Some(name) = name {
        let names = chain.first().and_then(certificate_of).map(|certificate| certificate.names).unwrap_or_default();
        if !names.contains(&name) {
            let text = format!("{address} has the certificate of {}, not of {name}", names.join(", "));
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, text));
        }
    }
    Ok(Box::new(side.connections.track(stream, PresentedChain::new(chain, Some(server)))))
}

impl Network for Secured {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(self.connect_as(address, None))
    }

    fn connect_to<'a>(&'a self, address: &'a str, name: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(self.connect_as(address, Some(name)))
    }

    fn reach<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.inner.reach(address)
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            let listener = self.inner.listen(address).await?;
            Ok(Box::new(Accepting::over(listener, self.side.clone())) as Box<dyn Listener>)
        })
    }
}

/// Reloads the files until the network is dropped. A reload that panics, for example on a malformed revocation list,
/// leaves the previous files in use (threat T33 in `docs/security/model.md`).
async fn keep_refreshing(side: Weak<Side>) {
    loop {
        let Some(pause) = side.upgrade().map(|side| side.settings.look_every) else { return };
        tokio::time::sleep(pause).await;
        let Some(side) = side.upgrade() else { return };
        if let Err(error) = tokio::task::spawn_blocking(move || side.reload()).await {
            tracing::error!(%error, "checking certificates and revocation lists failed");
        }
    }
}

#[cfg(test)]
#[path = "secured_test.rs"]
mod tests;
