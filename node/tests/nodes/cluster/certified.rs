//! A TCP network on which a test can present a certificate, so that it can call as a system without TLS.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use model::base::time::Clock;
use portcullis_node::env::{BoxFuture, Certificate, Listener, Network, Remote, Stream, SystemClock, Tcp};
use tokio::net::TcpSocket;
use tonic::transport::Channel;

use super::{CLUSTER, Cluster, DEADLINE};

/// The certificate names of connections that are not accepted yet, by the caller's address.
static PRESENTED: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// A network whose outgoing connections show a certificate with this name, if there is one.
pub struct Certified(pub Option<String>);

impl Network for Certified {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let Some(name) = &self.0 else { return Tcp.connect(address).await };
            let socket = TcpSocket::new_v4()?;
            socket.bind("127.0.0.1:0".parse().unwrap())?;
            let local_address = socket.local_addr()?.to_string();
            PRESENTED.lock().unwrap().insert(local_address.clone(), name.clone());
            let stream = socket.connect(address.parse().unwrap()).await;
            let stream = stream.inspect_err(|_| drop(PRESENTED.lock().unwrap().remove(&local_address)))?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move { Ok(Box::new(Acceptor(Tcp.listen(address).await?)) as Box<dyn Listener>) })
    }
}

struct Acceptor(Box<dyn Listener>);

impl Listener for Acceptor {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, Remote)>> {
        Box::pin(async move {
            let (stream, mut remote) = self.0.accept().await?;
            remote.certificate = PRESENTED.lock().unwrap().remove(&remote.address).map(|name| {
                let not_after = SystemClock.now().years_later(100);
                Arc::new(Certificate { names: vec![name], fingerprint: [1; 32], not_after, policies: Vec::new() })
            });
            Ok((stream, remote))
        })
    }

    fn address(&self) -> io::Result<String> {
        self.0.address()
    }
}

/// The name in the certificate of a system.
pub fn certificate_of(agency: &str, system: &str) -> String {
    format!("portcullis://cluster/{CLUSTER}/service/{agency}/{system}")
}

impl Cluster {
    /// A channel to a node that connects when it is used, showing a certificate if one is named.
    pub fn channel_with(&self, node: u64, certificate: Option<String>) -> Channel {
        let node = self.serving(node as usize) as u64;
        let _runtime = self.runtime.enter();
        proto::transport::channel(Arc::new(Certified(certificate)), self.address(node), None, DEADLINE).unwrap()
    }
}
