//! Accepts connections. Each handshake runs in its own task with a timeout, so a slow or malformed client cannot block
//! others or stop the listener (threat T33 in `docs/security/model.md`).

use std::io;
use std::sync::Arc;
use std::time::Duration;

use proto::transport::{BoxFuture, Listener, Remote, Stream};
use rustls::pki_types::CertificateDer;
use tokio::sync::{Semaphore, mpsc};
use tokio_rustls::TlsAcceptor;

use crate::files::PresentedChain;
use crate::names::certificate_of;
use crate::secured::Side;

/// The handshake timeout.
pub(crate) const HANDSHAKE: Duration = Duration::from_secs(10);
/// The maximum number of concurrent handshakes. Further connections wait in the kernel's backlog.
const HANDSHAKES_MAX: usize = 1_024;
/// The maximum number of established connections that wait to be served.
const ACCEPTED_MAX: usize = 64;
/// The delay after a failed accept.
const PAUSE: Duration = Duration::from_millis(100);

type Connection = (Box<dyn Stream>, Remote);
/// Secures one connection.
type Handshake = Box<dyn Fn(Box<dyn Stream>, Remote) -> BoxFuture<'static, io::Result<Connection>> + Send>;

/// Connections that have completed their handshake.
pub(crate) struct Accepting {
    address: Result<String, String>,
    accepted: mpsc::Receiver<(Box<dyn Stream>, Remote)>,
}

impl Accepting {
    /// Accepts from a listener until this is dropped.
    pub fn over(listener: Box<dyn Listener>, side: Arc<Side>) -> Self {
        Self::with(listener, Box::new(move |stream, remote| Box::pin(handshake(side.clone(), stream, remote))))
    }

    /// Like `over`, with a handshake other than mutual TLS.
    pub fn with(listener: Box<dyn Listener>, handshake: Handshake) -> Self {
        let address = listener.address().map_err(|error| error.to_string());
        let (sender, accepted) = mpsc::channel(ACCEPTED_MAX);
        tokio::spawn(accept(listener, handshake, sender));
        Self { address, accepted }
    }
}

impl Listener for Accepting {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, Remote)>> {
        Box::pin(async move {
            let gone = || io::Error::new(io::ErrorKind::NotConnected, "nothing is accepted any more");
            self.accepted.recv().await.ok_or_else(gone)
        })
    }

    fn address(&self) -> io::Result<String> {
        self.address.clone().map_err(io::Error::other)
    }
}

async fn accept(mut listener: Box<dyn Listener>, handshake: Handshake, accepted: mpsc::Sender<Connection>) {
    let permits = Arc::new(Semaphore::new(HANDSHAKES_MAX));
    loop {
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        let next = tokio::select! {
            () = accepted.closed() => return,
            next = listener.accept() => next,
        };
        let (stream, remote) = match next {
            Ok(next) => next,
            Err(error) => {
                tracing::warn!(%error, "a connection was not accepted");
                tokio::time::sleep(PAUSE).await;
                continue;
            }
        };
        let (address, accepted) = (remote.address.clone(), accepted.clone());
        let handshaking = handshake(stream, remote);
        tokio::spawn(async move {
            match tokio::time::timeout(HANDSHAKE, handshaking).await {
                Ok(Ok(connection)) => {
                    drop(permit);
                    // Sending fails only when the node is stopping.
                    let _ = accepted.send(connection).await;
                }
                Ok(Err(error)) => tracing::info!(%address, %error, "refused a connection"),
                Err(_) => tracing::info!(%address, "refused a connection: no handshake in time"),
            }
        });
    }
}

async fn handshake(side: Arc<Side>, stream: Box<dyn Stream>, remote: Remote) -> io::Result<(Box<dyn Stream>, Remote)> {
    // Use the latest certificate files for each handshake.
    let acceptor = TlsAcceptor::from(side.material().server.clone());
    let stream = acceptor.accept(stream).await?;
    let unreadable = || io::Error::new(io::ErrorKind::InvalidData, "cannot parse the certificate");
    let chain: Vec<CertificateDer<'static>> = stream
        .get_ref()
        .1
        .peer_certificates()
        .ok_or_else(unreadable)?
        .iter()
        .map(|one| one.clone().into_owned())
        .collect();
    let certificate = chain.first().and_then(certificate_of).ok_or_else(unreadable)?;
    let guarded = side.connections.track(stream, PresentedChain::new(chain, None));
    Ok((Box::new(guarded), Remote { certificate: Some(Arc::new(certificate)), ..remote }))
}
