//! A network without faults or delay. It counts each write of one node to another as a peer message.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use chaos::wire;
use node::env::{BoxFuture, Listener, Network, Remote, Stream};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::mpsc;

use crate::meter::{Count, add};

const SOCKET_BYTES: usize = 256 * 1024;
const BACKLOG: usize = 64;

type Accepted = (Box<dyn Stream>, Remote);

/// The network of the nodes, or of one user.
#[derive(Clone, Default)]
pub struct Net {
    listeners: Arc<Mutex<BTreeMap<String, mpsc::Sender<Accepted>>>>,
    /// The name in a user's certificate.
    bearer: String,
}

impl Net {
    pub fn of_user(&self, bearer: String) -> Self {
        Self { listeners: self.listeners.clone(), bearer }
    }

    fn end(&self, stream: DuplexStream) -> Box<dyn Stream> {
        if self.bearer.is_empty() { Box::new(Peer(stream)) } else { Box::new(stream) }
    }
}

impl Network for Net {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let listener = self.listeners.lock().expect("no thread panics").get(address).cloned();
            let (ours, theirs) = tokio::io::duplex(SOCKET_BYTES);
            let accepted = (self.end(theirs), wire::remote("caller".into(), self.bearer.clone()));
            match listener.map(|listener| listener.try_send(accepted)) {
                Some(Ok(())) => Ok(self.end(ours)),
                _ => Err(io::ErrorKind::ConnectionRefused.into()),
            }
        })
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        let (sender, incoming) = mpsc::channel(BACKLOG);
        self.listeners.lock().expect("no thread panics").insert(address.into(), sender);
        Box::pin(async move { Ok(Box::new(Acceptor { address: address.into(), incoming }) as Box<dyn Listener>) })
    }
}

struct Acceptor {
    address: String,
    incoming: mpsc::Receiver<Accepted>,
}

impl Listener for Acceptor {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<Accepted>> {
        Box::pin(async move { self.incoming.recv().await.ok_or_else(|| io::ErrorKind::NotConnected.into()) })
    }

    fn address(&self) -> io::Result<String> {
        Ok(self.address.clone())
    }
}

struct Peer(DuplexStream);

impl AsyncRead for Peer {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Peer {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write_vectored(cx, slices);
        add(Count::PeerMessages, written.is_ready().into());
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
