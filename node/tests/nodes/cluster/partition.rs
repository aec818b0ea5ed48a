//! A partition between running nodes. Clients reach both sides.

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use portcullis_node::env::{BoxFuture, Listener, Network, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

use super::Cluster;
use super::certified::Certified;

/// The addresses on one side.
pub type Side = watch::Sender<BTreeSet<String>>;

/// The network of the node at an address.
pub struct Partitioned(pub String, pub Side);

/// The link from one node to another.
struct Link {
    ends: [String; 2],
    side: Side,
}

impl Link {
    fn require_open(&self) -> io::Result<()> {
        let side = self.side.borrow();
        match side.contains(&self.ends[0]) == side.contains(&self.ends[1]) {
            true => Ok(()),
            false => Err(io::ErrorKind::HostUnreachable.into()),
        }
    }
}

impl Network for Partitioned {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let link = Link { ends: [self.0.clone(), address.into()], side: self.1.clone() };
            link.require_open()?;
            let stream = Certified(None).connect(address).await?;
            Ok(Box::new(Connection(stream, link)) as Box<dyn Stream>)
        })
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move { Certified(None).listen(address).await })
    }
}

/// A connection that breaks when it is used across the partition.
struct Connection(Box<dyn Stream>, Link);

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.1.require_open()?;
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.1.require_open()?;
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

impl Cluster {
    /// From now on nothing passes between these nodes and the others. An empty list ends the partition.
    pub fn partition(&self, nodes: &[usize]) {
        self.side.send_replace(nodes.iter().map(|node| self.address(*node as u64).to_string()).collect());
    }

    pub(super) fn network_of(&self, address: &str) -> Arc<dyn Network> {
        Arc::new(Partitioned(address.into(), self.side.clone()))
    }
}
