//! Faults of the links between running nodes. Clients reach every node.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use portcullis_node::env::{BoxFuture, Listener, Network, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

use super::Cluster;
use super::certified::Certified;

/// The addresses on one side.
pub type Side = watch::Sender<BTreeSet<String>>;

/// The first bytes of a connection on which a mirror receives changes.
const FOLLOW_OPENING: [u8; 2] = [0, 2];

/// A fault of all links of one node.
#[derive(Clone, Copy, PartialEq)]
pub enum LinkFault {
    /// The node reaches both sides of a partition.
    Bridges,
    /// Its mirrors receive no changes, and its other calls work.
    StallsMirrors,
    /// The next reply that has this text is lost with its connection, which ends the fault.
    LosesReply(&'static str),
}

/// By the node's address, which is unique in this process.
static FAULTS: Mutex<BTreeMap<String, LinkFault>> = Mutex::new(BTreeMap::new());

fn fault_at(address: &str) -> Option<LinkFault> {
    FAULTS.lock().unwrap().get(address).copied()
}

fn position_of(text: &str, bytes: &[u8]) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text.as_bytes())
}

/// The network of the node at an address.
pub struct Partitioned(pub String, pub Side);

/// The link from one node to another.
struct Link {
    ends: [String; 2],
    side: Side,
    feeds_mirrors: bool,
}

impl Link {
    fn fault(&self) -> Option<LinkFault> {
        fault_at(&self.ends[0])
    }

    fn require_open(&self) -> io::Result<()> {
        let side = self.side.borrow();
        let is_bridged = || self.ends.iter().any(|end| fault_at(end) == Some(LinkFault::Bridges));
        let is_stalled = self.feeds_mirrors && self.fault() == Some(LinkFault::StallsMirrors);
        match !is_stalled && (side.contains(&self.ends[0]) == side.contains(&self.ends[1]) || is_bridged()) {
            true => Ok(()),
            false => Err(io::ErrorKind::HostUnreachable.into()),
        }
    }
}

impl Network for Partitioned {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let link = Link { ends: [self.0.clone(), address.into()], side: self.1.clone(), feeds_mirrors: false };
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
        let Some(LinkFault::LosesReply(text)) = self.1.fault() else {
            return Pin::new(&mut self.0).poll_read(cx, buffer);
        };
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.0).poll_read(cx, buffer))?;
        if position_of(text, &buffer.filled()[before..]).is_none() {
            return Poll::Ready(Ok(()));
        }
        buffer.set_filled(before);
        FAULTS.lock().unwrap().remove(&self.1.ends[0]);
        Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.1.feeds_mirrors |= bytes == FOLLOW_OPENING.as_slice();
        self.1.require_open()?;
        if self.1.fault() != Some(LinkFault::StallsMirrors) {
            return Pin::new(&mut self.0).poll_write(cx, bytes);
        }
        // Pulls share their connection with other calls, so they get a name that the peer refuses.
        let mut renamed = bytes.to_vec();
        while let Some(at) = position_of("pull", &renamed) {
            renamed[at] = b'n';
        }
        Pin::new(&mut self.0).poll_write(cx, &renamed)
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

    /// Sets or ends the fault of a node's links, and returns the one that was in force.
    pub fn set_link_fault(&self, node: usize, fault: Option<LinkFault>) -> Option<LinkFault> {
        let (mut faults, address) = (FAULTS.lock().unwrap(), self.address(node as u64));
        match fault {
            Some(fault) => faults.insert(address.into(), fault),
            None => faults.remove(address),
        }
    }

    pub(super) fn has_link_fault(&self) -> bool {
        self.members.values().any(|address| fault_at(address).is_some())
    }

    pub(super) fn network_of(&self, address: &str) -> Arc<dyn Network> {
        Arc::new(Partitioned(address.into(), self.side.clone()))
    }
}
