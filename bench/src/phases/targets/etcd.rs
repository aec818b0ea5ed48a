//! Runs the same writes and linearizable single-record reads on this cluster and on three etcd nodes in turn.
//! etcd has no access control and no audit, and uses plain text or mutual TLS. Ours has TLS, access control,
//! encryption, an index, and an audit event for each call.

use std::ffi::OsString;
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, Network, Tcp, v1};
use futures_util::future::try_join_all;
use hdrhistogram::Histogram;
use kit::cpu_seconds;
use model::base::ids::NodeId;
use prost::Message;
use tokio::process::{Child, Command};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;

use crate::args::Args;
use crate::certificates::Certificates;
use crate::clients::{client, network};
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::measuring;
use crate::sample::Sample;
use crate::settle::settle;
use crate::work::Supply;

const START_MAX: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(10);
/// The number of distinct records that the read workload cycles through.
const READ: usize = 256;
/// The number of concurrent clients that create those records.
const WRITERS: usize = 16;
const REFUSED: &str = "portcullis_admission_refused_total";

/// `PutRequest` of etcd's API, and without a value its `RangeRequest` of one key.
#[derive(Clone, PartialEq, Message)]
struct Pair {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// The relevant fields of its responses.
#[derive(Clone, PartialEq, Message)]
struct Response {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    /// Field 4 is the key count in a `RangeResponse`, and the leader's id in a `StatusResponse`.
    #[prost(uint64, tag = "4")]
    number: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member: u64,
}

/// The operation that is measured.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Work {
    Read,
    Write,
}

/// How etcd's clients and peers connect to it.
#[derive(Clone, Copy)]
pub enum Transport {
    /// etcd's default.
    Plain,
    /// Both sides present a certificate. etcd must accept TLS 1.3, the only version that our clients offer.
    Tls,
}

/// The results of one system.
pub struct Side {
    pub per_second: f64,
    pub latency_ms: Latency,
    /// Summed over its three nodes.
    pub processor_ms_each: f64,
    pub client_processor_ms_each: f64,
}

/// The results of both systems for one number of clients.
pub struct Beside {
    pub ours: Side,
    /// Attempts that our nodes refused as overloaded, and that were retried.
    pub refused: f64,
    pub etcd: Side,
}

/// A client of either system, with a connection of its own.
#[derive(Clone)]
enum Connection {
    Ours(Client),
    Etcd(Channel),
}

fn failed(error: impl std::fmt::Display) -> BenchError {
    BenchError::Cluster(format!("etcd: {error}"))
}

fn new_key() -> Result<String, BenchError> {
    Ok(format!("{:032x}", getrandom::u64().map_err(failed)?))
}

impl Connection {
    /// Stores a new lookout, and returns its key.
    async fn write(&self, supply: &Supply) -> Result<String, BenchError> {
        let lookout = supply.lookout();
        match self {
            Self::Ours(client) => Ok(client.create_lookout(lookout).await?.id),
            Self::Etcd(channel) => {
                let key = new_key()?;
                let pair = Pair { key: key.clone().into(), value: lookout.encode_to_vec() };
                call(channel, "/etcdserverpb.KV/Put", pair).await.map(|_| key)
            }
        }
    }

    async fn read(&self, key: &str) -> Result<(), BenchError> {
        match self {
            Self::Ours(client) => {
                Ok(client.get_lookout(v1::GetLookoutRequest { id: key.into(), version: 0 }).await.map(drop)?)
            }
            Self::Etcd(channel) => (keys_at(channel, key).await? == 1)
                .then_some(())
                .ok_or_else(|| failed("it lacks what it had acknowledged")),
        }
    }
}

async fn keys_at(channel: &Channel, key: &str) -> Result<u64, BenchError> {
    Ok(call(channel, "/etcdserverpb.KV/Range", Pair { key: key.into(), value: Vec::new() }).await?.number)
}

async fn call(channel: &Channel, path: &'static str, message: impl Message + 'static) -> Result<Response, BenchError> {
    let (mut grpc, mut request) = (tonic::client::Grpc::new(channel.clone()), tonic::Request::new(message));
    request.set_timeout(DEADLINE);
    grpc.ready().await.map_err(failed)?;
    let answer = grpc.unary(request, PathAndQuery::from_static(path), tonic_prost::ProstCodec::default()).await;
    Ok(answer.map_err(failed)?.into_inner())
}

fn connect(network: &Arc<dyn Network>, address: &str) -> Result<Channel, BenchError> {
    proto::transport::channel(network.clone(), address, None, DEADLINE).map_err(failed)
}

/// Waits until etcd has a leader.
async fn until_elected(network: &Arc<dyn Network>, addresses: &[String]) -> Result<(), BenchError> {
    let (begun, mut last_error) = (Instant::now(), None);
    for address in addresses.iter().cycle().take_while(|_| begun.elapsed() < START_MAX) {
        match call(&connect(network, address)?, "/etcdserverpb.Maintenance/Status", ()).await {
            Ok(Response { header: Some(Header { member }), number }) if member == number => return Ok(()),
            other => last_error = other.err(),
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Err(last_error.unwrap_or_else(|| failed("none of its nodes leads")))
}

/// The flags with which etcd requires a certificate of its clients and of its peers.
fn tls_flags(files: &channel::Files) -> Vec<OsString> {
    let mut flags = Vec::new();
    for side in ["", "peer-"] {
        flags.push(OsString::from(format!("--{side}client-cert-auth")));
        for (flag, path) in [("cert", &files.certificate), ("key", &files.key), ("trusted-ca", &files.authorities)] {
            flags.extend([OsString::from(format!("--{side}{flag}-file")), OsString::from(path)]);
        }
    }
    flags
}

/// Starts etcd nodes. Returns their processes, which end when dropped, and their addresses.
fn start(
    program: &Path,
    dir: &Path,
    nodes: usize,
    tls: Option<&channel::Files>,
) -> Result<(Vec<Child>, Vec<String>), BenchError> {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let free =
        (0..nodes * 2).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>().map_err(failed)?;
    let mut addresses = free
        .into_iter()
        .map(|it| Ok(it.local_addr().map_err(failed)?.to_string()))
        .collect::<Result<Vec<_>, BenchError>>()?;
    let peers = addresses.split_off(nodes);
    let members: Vec<String> =
        peers.iter().enumerate().map(|(name, peer)| format!("{name}={scheme}://{peer}")).collect();
    let node = |name: usize| {
        let (client_url, peer) = (format!("{scheme}://{}", addresses[name]), format!("{scheme}://{}", peers[name]));
        let mut command = Command::new(program);
        command.args(["--name", &name.to_string(), "--initial-cluster", &members.join(",")]);
        command.args(["--listen-client-urls", &client_url, "--advertise-client-urls", &client_url]);
        command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
        command.args(tls.map(tls_flags).unwrap_or_default());
        command.arg("--data-dir").arg(dir.join(name.to_string())).stderr(Stdio::null()).kill_on_drop(true);
        command
            .spawn()
            .map_err(|error| failed(format!("{}: {error}; Debian's package is etcd-server", program.display())))
    };
    Ok(((0..nodes).map(node).collect::<Result<_, _>>()?, addresses))
}

/// One of the two clusters.
struct Contender {
    connections: Vec<Connection>,
    pids: Vec<u32>,
    keys: Arc<Vec<String>>,
}

/// The totals of one system's turns.
struct Count {
    took: Histogram<u64>,
    seconds: f64,
    processor: f64,
    client_processor: f64,
}

impl Contender {
    /// Writes the records that will be read.
    async fn ready(connections: Vec<Connection>, pids: Vec<u32>, supply: &Supply) -> Result<Self, BenchError> {
        let mut keys = Vec::new();
        while keys.len() < READ {
            let writes =
                connections.iter().take(WRITERS.min(READ - keys.len())).map(|connection| connection.write(supply));
            keys.extend(try_join_all(writes).await?);
        }
        Ok(Self { connections, pids, keys: Arc::new(keys) })
    }

    fn processor(&self) -> Result<f64, BenchError> {
        self.pids.iter().map(|pid| cpu_seconds(*pid).map_err(BenchError::from)).sum()
    }

    /// Runs closed loops for a time. A failed call ends the measurement, since the two systems' work would then differ.
    async fn turn(&self, supply: &Arc<Supply>, work: Work, clients: u16, time: Duration) -> Result<Count, BenchError> {
        let (begun, before) = (Instant::now(), self.processor()?);
        let client_cpu_before = cpu_seconds(std::process::id())?;
        let loops = self.connections.iter().take(clients.into()).enumerate().map(|(number, connection)| {
            let (connection, supply, keys) = (connection.clone(), supply.clone(), self.keys.clone());
            tokio::spawn(async move {
                let mut took = Vec::new();
                while begun.elapsed() < time {
                    let sent = Instant::now();
                    match work {
                        Work::Write => drop(connection.write(&supply).await?),
                        Work::Read => connection.read(&keys[(number + took.len()) % keys.len()]).await?,
                    }
                    took.push(sent.elapsed().as_micros() as u64);
                }
                Ok::<_, BenchError>(took)
            })
        });
        let mut took = latencies()?;
        for one in try_join_all(loops).await.map_err(|error| BenchError::read("a client", error))? {
            one?.into_iter().for_each(|micros| took.saturating_record(micros));
        }
        Ok(Count {
            took,
            seconds: begun.elapsed().as_secs_f64(),
            processor: self.processor()? - before,
            client_processor: cpu_seconds(std::process::id())? - client_cpu_before,
        })
    }
}

impl Side {
    fn of(first: Count, second: Count) -> Self {
        let took = first.took + second.took;
        let done = took.len() as f64;
        Self {
            per_second: done / (first.seconds + second.seconds),
            latency_ms: Latency::of(&took),
            processor_ms_each: (first.processor + second.processor) * 1e3 / done,
            client_processor_ms_each: (first.client_processor + second.client_processor) * 1e3 / done,
        }
    }
}

/// Our cluster and one of etcd, which runs until this is dropped.
pub struct Comparison<'a> {
    cluster: &'a Cluster,
    supply: &'a Arc<Supply>,
    ours: Contender,
    etcd: Contender,
    _nodes: Vec<Child>,
}

impl<'a> Comparison<'a> {
    /// Starts etcd, and prepares both systems for the largest number of clients.
    pub async fn start(
        cluster: &'a Cluster,
        program: &Path,
        dir: &Path,
        transport: Transport,
        supply: &'a Arc<Supply>,
        max_clients: u16,
    ) -> Result<Self, BenchError> {
        let max_clients = usize::from(max_clients);
        // etcd's nodes and clients share one certificate from our cluster's authority.
        let tls = match transport {
            Transport::Plain => None,
            Transport::Tls => Some(Certificates::of(cluster)?.node(NodeId(1))?),
        };
        let to_etcd: Arc<dyn Network> = match &tls {
            Some(files) => network(files.clone())?,
            None => Arc::new(Tcp),
        };
        let (nodes, addresses) = start(program, dir, cluster.nodes().len(), tls.as_ref())?;
        until_elected(&to_etcd, &addresses).await?;
        let connections =
            addresses.iter().cycle().take(max_clients).map(|address| connect(&to_etcd, address).map(Connection::Etcd));
        let connections = connections.collect::<Result<_, BenchError>>()?;
        let etcd = Contender::ready(connections, nodes.iter().filter_map(Child::id).collect(), supply).await?;
        let connections = (0..max_clients).map(|number| client(cluster, number).map(Connection::Ours));
        let connections = connections.collect::<Result<_, BenchError>>()?;
        let ours = Contender::ready(connections, cluster.nodes().iter().map(|node| node.pid).collect(), supply).await?;
        Ok(Self { cluster, supply, ours, etcd, _nodes: nodes })
    }

    /// Measures our cluster, etcd twice, and ours again, so that a drift in the machine's speed favours neither.
    pub async fn compare(&self, name: &str, work: Work, clients: u16, args: &Args) -> Result<Beside, BenchError> {
        let (warm_up, time) = args.times();
        let turn = async |who: &Contender, window: Option<&str>| {
            // Our nodes index after answering. Wait for that, so that it does not slow etcd's turn.
            if work == Work::Write {
                settle(self.cluster).await?;
            }
            let _window = window.map(|suffix| measuring(&format!("{name}{suffix}")));
            who.turn(self.supply, work, clients, if window.is_some() { time / 2 } else { warm_up }).await
        };
        let Self { cluster, ours, etcd, .. } = self;
        turn(ours, None).await?;
        turn(etcd, None).await?;
        let refused = Sample::of(cluster).await?.sum(REFUSED);
        let first = turn(ours, Some("")).await?;
        let etcd = Side::of(turn(etcd, Some("-etcd")).await?, turn(etcd, Some("-etcd-again")).await?);
        let ours = Side::of(first, turn(ours, Some("-again")).await?);
        Ok(Beside { ours, refused: Sample::of(cluster).await?.sum(REFUSED) - refused, etcd })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_is_mutual_for_clients_and_for_peers() {
        let files =
            channel::Files { certificate: "c".into(), key: "k".into(), authorities: "a".into(), revoked: Vec::new() };
        let expected = "--client-cert-auth --cert-file c --key-file k --trusted-ca-file a \
                        --peer-client-cert-auth --peer-cert-file c --peer-key-file k --peer-trusted-ca-file a";
        assert_eq!(tls_flags(&files), Vec::from_iter(expected.split(' ').map(OsString::from)));
    }
}
