//! `etcd`: the same writes and linearizable reads of one record, of this cluster and of three nodes of etcd, in turn. etcd has its defaults: it
//! is asked in plain text, by nobody in particular, and keeps no evidence. Ours has TLS, the gate, sealing, an index, and an event for each call.

use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, Tcp, v1};
use futures_util::future::try_join_all;
use hdrhistogram::Histogram;
use prost::Message;
use serde::Serialize;
use tokio::process::{Child, Command};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;

use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, note, table};
use crate::process::cpu_seconds;
use crate::settle::settle;
use crate::work::Supply;

const START_MAX: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(10);
/// Records that are read, over and over.
const READ: usize = 256;

/// `PutRequest` of etcd's API, and without a value its `RangeRequest` of one key.
#[derive(Clone, PartialEq, Message)]
struct Pair {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// Of its answers, how many keys a range has.
#[derive(Clone, PartialEq, Message)]
struct Counted {
    #[prost(int64, tag = "4")]
    count: i64,
}

/// What is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Work {
    Write,
    Read,
}

/// What one of the two did.
#[derive(Debug, Serialize)]
pub struct Side {
    pub per_second: f64,
    pub latency_ms: Latency,
    /// Of its three nodes together.
    pub processor_ms_each: f64,
}

/// Both, with a number of clients.
#[derive(Debug, Serialize)]
pub struct Beside {
    pub work: Work,
    pub clients: u16,
    pub ours: Side,
    pub etcd: Side,
}

/// A client of either, with a connection of its own.
#[derive(Clone)]
enum Asker {
    Ours(Client),
    Etcd(Channel),
}

fn failed(error: impl std::fmt::Display) -> BenchError {
    BenchError::Cluster(format!("etcd: {error}"))
}

impl Asker {
    /// Stores a new lookout, and says under which key.
    async fn write(&self, supply: &Supply) -> Result<String, BenchError> {
        let lookout = supply.lookout();
        match self {
            Self::Ours(client) => Ok(client.create_lookout(lookout).await?.id),
            Self::Etcd(channel) => {
                let key = format!("{:016x}", getrandom::u64().map_err(failed)?);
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
            Self::Etcd(channel) => {
                let found =
                    call(channel, "/etcdserverpb.KV/Range", Pair { key: key.into(), value: Vec::new() }).await?;
                (found.count == 1).then_some(()).ok_or_else(|| failed("it lacks what it had acknowledged"))
            }
        }
    }
}

async fn call(channel: &Channel, path: &'static str, pair: Pair) -> Result<Counted, BenchError> {
    let (mut grpc, mut request) = (tonic::client::Grpc::new(channel.clone()), tonic::Request::new(pair));
    request.set_timeout(DEADLINE);
    grpc.ready().await.map_err(failed)?;
    let answer = grpc.unary(request, PathAndQuery::from_static(path), tonic_prost::ProstCodec::default()).await;
    Ok(answer.map_err(failed)?.into_inner())
}

/// Starts so many nodes of etcd, which end with what is returned; and says their addresses.
fn start(program: &Path, dir: &Path, nodes: usize) -> Result<(Vec<Child>, Vec<String>), BenchError> {
    let free =
        (0..nodes * 2).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>().map_err(failed)?;
    let mut addresses = free
        .into_iter()
        .map(|it| Ok(it.local_addr().map_err(failed)?.to_string()))
        .collect::<Result<Vec<_>, BenchError>>()?;
    let peers = addresses.split_off(nodes);
    let members: Vec<String> = peers.iter().enumerate().map(|(name, peer)| format!("{name}=http://{peer}")).collect();
    let node = |name: usize| {
        let (own, peer) = (format!("http://{}", addresses[name]), format!("http://{}", peers[name]));
        let mut command = Command::new(program);
        command.args(["--name", &name.to_string(), "--initial-cluster", &members.join(",")]);
        command.args(["--listen-client-urls", &own, "--advertise-client-urls", &own]);
        command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
        command.arg("--data-dir").arg(dir.join(name.to_string())).stderr(Stdio::null()).kill_on_drop(true);
        command
            .spawn()
            .map_err(|error| failed(format!("{}: {error}; Debian's package is etcd-server", program.display())))
    };
    Ok(((0..nodes).map(node).collect::<Result<_, _>>()?, addresses))
}

/// One of the two clusters.
struct Contender {
    askers: Vec<Asker>,
    pids: Vec<u32>,
    keys: Arc<Vec<String>>,
}

/// What the turns of one have counted.
struct Count {
    took: Histogram<u64>,
    seconds: f64,
    processor: f64,
}

impl Contender {
    /// When it takes writes, and has what is to be read.
    async fn ready(askers: Vec<Asker>, pids: Vec<u32>, supply: &Supply) -> Result<Self, BenchError> {
        let (begun, mut keys) = (Instant::now(), Vec::new());
        while keys.len() < READ {
            match askers[keys.len() % askers.len()].write(supply).await {
                Ok(key) => keys.push(key),
                Err(error) if begun.elapsed() > START_MAX => return Err(error),
                Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
            }
        }
        Ok(Self { askers, pids, keys: Arc::new(keys) })
    }

    fn processor(&self) -> Result<f64, BenchError> {
        self.pids.iter().map(|pid| cpu_seconds(*pid)).sum()
    }

    /// Closed loops for a time. A call that fails ends the measurement: the two would not have done the same.
    async fn turn(
        &self,
        supply: &Arc<Supply>,
        (work, clients): (Work, u16),
        time: Duration,
    ) -> Result<Count, BenchError> {
        let (begun, before) = (Instant::now(), self.processor()?);
        let loops = self.askers.iter().take(clients.into()).enumerate().map(|(number, asker)| {
            let (asker, supply, keys) = (asker.clone(), supply.clone(), self.keys.clone());
            tokio::spawn(async move {
                let mut took = Vec::new();
                while begun.elapsed() < time {
                    let asked = Instant::now();
                    match work {
                        Work::Write => drop(asker.write(&supply).await?),
                        Work::Read => asker.read(&keys[(number + took.len()) % keys.len()]).await?,
                    }
                    took.push(asked.elapsed().as_micros() as u64);
                }
                Ok::<_, BenchError>(took)
            })
        });
        let mut took = latencies()?;
        for one in try_join_all(loops).await.map_err(|error| BenchError::read("a client", error))? {
            one?.into_iter().for_each(|micros| took.saturating_record(micros));
        }
        Ok(Count { took, seconds: begun.elapsed().as_secs_f64(), processor: self.processor()? - before })
    }
}

impl Side {
    fn of(first: Count, second: Count) -> Self {
        let took = first.took + second.took;
        Self {
            per_second: took.len() as f64 / (first.seconds + second.seconds),
            latency_ms: Latency::of(&took),
            processor_ms_each: (first.processor + second.processor) * 1e3 / took.len() as f64,
        }
    }
}

/// Each work with each number of clients: ours, etcd twice, and ours again, so that a machine that drifts favours neither.
pub async fn measure(
    cluster: &Cluster,
    (program, dir): (&Path, &Path),
    (supply, clients): (&Arc<Supply>, &[u16]),
    (warm_up, time): (Duration, Duration),
) -> Result<Vec<Beside>, BenchError> {
    let ((nodes, addresses), most) =
        (start(program, dir, cluster.nodes().len())?, clients.iter().copied().max().unwrap_or(1));
    let connect = |address: &String| {
        proto::transport::channel(Arc::new(Tcp), address, None, DEADLINE).map(Asker::Etcd).map_err(failed)
    };
    let askers = addresses.iter().cycle().take(most.into()).map(connect).collect::<Result<_, _>>()?;
    let etcd = Contender::ready(askers, nodes.iter().filter_map(Child::id).collect(), supply).await?;
    let askers = (0..most.into()).map(|number| client(cluster, number).map(Asker::Ours)).collect::<Result<_, _>>()?;
    let ours = Contender::ready(askers, cluster.nodes().iter().map(|node| node.pid).collect(), supply).await?;
    let mut measured = Vec::new();
    for (work, clients) in
        [Work::Read, Work::Write].into_iter().flat_map(|work| clients.iter().map(move |it| (work, *it)))
    {
        note(format!("{work:?}: {clients} clients"));
        let turn = async |who: &Contender, time| {
            // Ours indexes after it has answered, which is not to be etcd's burden.
            settle(cluster).await?;
            who.turn(supply, (work, clients), time).await
        };
        turn(&ours, warm_up).await?;
        turn(&etcd, warm_up).await?;
        let first = turn(&ours, time / 2).await?;
        let etcd = Side::of(turn(&etcd, time / 2).await?, turn(&etcd, time / 2).await?);
        measured.push(Beside { work, clients, ours: Side::of(first, turn(&ours, time / 2).await?), etcd });
    }
    Ok(measured)
}

/// For people.
pub fn to_text(measured: &[Beside]) -> String {
    let row = |Beside { work, clients, ours, etcd }: &Beside| {
        let [rate, theirs, times, p99, their_p99, each, their_each] = [
            ours.per_second,
            etcd.per_second,
            ours.per_second / etcd.per_second,
            ours.latency_ms.p99,
            etcd.latency_ms.p99,
            ours.processor_ms_each,
            etcd.processor_ms_each,
        ]
        .map(figure);
        [format!("{work:?}").to_lowercase(), clients.to_string(), rate, theirs, times, p99, their_p99, each, their_each]
    };
    let head = ["", "clients", "per s", "etcd", "times", "p99 ms", "etcd", "processor ms each", "etcd"];
    table("Durable writes and linearizable reads, beside etcd", head, &measured.iter().map(row).collect::<Vec<_>>())
}
