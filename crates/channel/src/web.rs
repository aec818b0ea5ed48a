//! Plain TCP, and HTTPS to other people's servers.

use std::io;
use std::path::Path;
use std::sync::Arc;

use proto::transport::{BoxFuture, Listener, Network, Stream, Tcp};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;

use crate::files::FileError;
use crate::webhook::connector;

/// The network outside the cluster.
pub struct Web(Result<TlsConnector, FileError>);

impl Web {
    /// Trusts the CAs in a PEM file. An unreadable file fails HTTPS connections only, since most nodes make none.
    pub fn trusting(authorities: &Path) -> Self {
        Self(connector(authorities))
    }

    /// Its TLS settings, for a client library that opens its own connections.
    pub fn tls_config(&self) -> io::Result<Arc<ClientConfig>> {
        self.0.as_ref().map(|tls| tls.config().clone()).map_err(|error| io::Error::other(error.to_string()))
    }
}

impl Network for Web {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Tcp.connect(address)
    }

    fn connect_https<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let tls = self.0.as_ref().map_err(|error| io::Error::other(error.to_string()))?;
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
            let name = ServerName::try_from(host.to_string()).map_err(io::Error::other)?;
            Ok(Box::new(tls.connect(name, Tcp.connect(address).await?).await?) as Box<dyn Stream>)
        })
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Tcp.listen(address)
    }
}
