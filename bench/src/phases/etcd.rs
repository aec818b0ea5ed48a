//! `etcd`: runs the same writes and linearizable single-record reads on this cluster and on three etcd nodes in turn.
//! etcd has its defaults: plain text, no authentication and no audit. Ours has TLS, access control, encryption, an
//! index, and an audit event for each call.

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
use crate::member::{AUDIT_LOG, Member};
use crate::output::{figure, measuring, note, table};
use crate::phases::failover::leader;
use crate::process::cpu_seconds;
use crate::sample::Sample;
use crate::settle::settle;
use crate::work::Supply;

const START_MAX: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(10);
/// Records that are read, over and over.
const READ: usize = 256;
/// Clients that write them.
const WRITERS: usize = 16;
/// The records in one list, in one of our batches, and in one etcd transaction, which is etcd's limit.
const LIST: (usize, usize, usize) = (1_024, 256, 128);
/// Clients that send lists.
const FEEDERS: u16 = 2;
const REFUSED: &str = "portcullis_admission_refused_total";

/// `PutRequest` of etcd's API, and without a value its `RangeRequest` of one key.
#[derive(Clone, PartialEq, Message)]
struct Pair {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// Its `TxnRequest` without conditions.
#[derive(Clone, PartialEq, Message)]
struct Transaction {
    #[prost(message, repeated, tag = "2")]
    success: Vec<Put>,
}

#[derive(Clone, PartialEq, Message)]
struct Put {
    #[prost(message, optional, tag = "2")]
    pair: Option<Pair>,
}

/// The relevant fields of its responses.
#[derive(Clone, PartialEq, Message)]
struct Told {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    /// A range's key count, or the leader in a status.
    #[prost(uint64, tag = "4")]
    number: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member: u64,
}

/// What is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Work {
    Read,
    /// At the leader, what precedes a linearizable read; of etcd that is the read of a key that it lacks.
    Barrier,
    Write,
    /// A list in batches. Rate and processor time are of its records, the latency is of all of it.
    List,
}

/// The results of one system.
#[derive(Debug, Serialize)]
pub struct Side {
    pub per_second: f64,
    pub latency_ms: Latency,
    /// Summed over its three nodes.
    pub processor_ms_each: f64,
    pub client_processor_ms_each: f64,
}

/// Both, with a number of clients.
#[derive(Debug, Serialize)]
pub struct Beside {
    pub work: Work,
    pub clients: u16,
    pub ours: Side,
    /// Attempts that our nodes refused as overloaded, and that were retried.
    pub refused: f64,
    pub etcd: Side,
}

/// A client of either, with a connection of its own.
#[derive(Clone)]
enum Asker {
    Ours(Client, Box<Member>),
    /// Connections to some node and to the leader.
    Etcd(Channel, Channel),
}

fn failed(error: impl std::fmt::Display) -> BenchError {
    BenchError::Cluster(format!("etcd: {error}"))
}

fn new_key() -> Result<String, BenchError> {
    Ok(format!("{:032x}", getrandom::u64().map_err(failed)?))
}

impl Asker {
    /// Stores a new lookout, and returns its key.
    async fn write(&self, supply: &Supply) -> Result<String, BenchError> {
        let lookout = supply.lookout();
        match self {
            Self::Ours(client, _) => Ok(client.create_lookout(lookout).await?.id),
            Self::Etcd(channel, _) => {
                let key = new_key()?;
                let pair = Pair { key: key.clone().into(), value: lookout.encode_to_vec() };
                call(channel, "/etcdserverpb.KV/Put", pair).await.map(|_| key)
            }
        }
    }

    async fn write_list(&self, supply: &Supply) -> Result<(), BenchError> {
        let ((records, batch, transaction), name) = (LIST, new_key()?);
        let entry =
            |row| v1::ImportEntry { row, source_ref: format!("{name}-{row}"), lookout: supply.lookout().lookout };
        let entries: Vec<v1::ImportEntry> = (1..=records as u64).map(entry).collect();
        match self {
            Self::Ours(client, _) => {
                let (mut import, mut created) = (client.begin_import(&format!("list-{name}"), &name).await?, 0);
                for entries in entries.chunks(batch) {
                    created += import.send(entries.to_vec()).await?.map_or(0, |done| done.progress.created);
                }
                while let Some(done) = import.acknowledged().await? {
                    created += done.progress.created;
                }
                import.finish().await?;
                let lacks = || BenchError::Cluster(format!("{created} of {records} records of a list were created"));
                (created == records as u64).then_some(()).ok_or_else(lacks)
            }
            Self::Etcd(channel, _) => {
                let pair = |it: &v1::ImportEntry| Pair { key: it.source_ref.clone().into(), value: it.encode_to_vec() };
                let all = entries.chunks(transaction).map(|entries| {
                    let success = entries.iter().map(|entry| Put { pair: Some(pair(entry)) }).collect();
                    call(channel, "/etcdserverpb.KV/Txn", Transaction { success })
                });
                try_join_all(all.collect::<Vec<_>>()).await.map(drop)
            }
        }
    }

    async fn read(&self, key: &str) -> Result<(), BenchError> {
        match self {
            Self::Ours(client, _) => {
                Ok(client.get_lookout(v1::GetLookoutRequest { id: key.into(), version: 0 }).await.map(drop)?)
            }
            Self::Etcd(channel, _) => (keys_at(channel, key).await? == 1)
                .then_some(())
                .ok_or_else(|| failed("it lacks what it had acknowledged")),
        }
    }

    async fn pass_the_barrier(&self) -> Result<(), BenchError> {
        match self {
            Self::Ours(_, member) => member.passes_the_barrier().await,
            Self::Etcd(_, leader) => keys_at(leader, "none").await.map(drop),
        }
    }
}

async fn keys_at(channel: &Channel, key: &str) -> Result<u64, BenchError> {
    Ok(call(channel, "/etcdserverpb.KV/Range", Pair { key: key.into(), value: Vec::new() }).await?.number)
}

async fn call(channel: &Channel, path: &'static str, message: impl Message + 'static) -> Result<Told, BenchError> {
    let (mut grpc, mut request) = (tonic::client::Grpc::new(channel.clone()), tonic::Request::new(message));
    request.set_timeout(DEADLINE);
    grpc.ready().await.map_err(failed)?;
    let answer = grpc.unary(request, PathAndQuery::from_static(path), tonic_prost::ProstCodec::default()).await;
    Ok(answer.map_err(failed)?.into_inner())
}

fn connect(address: &str) -> Result<Channel, BenchError> {
    proto::transport::channel(Arc::new(Tcp), address, None, DEADLINE).map_err(failed)
}

/// Waits for etcd's leader, and returns its address.
async fn leading(addresses: &[String]) -> Result<&String, BenchError> {
    let begun = Instant::now();
    for address in addresses.iter().cycle().take_while(|_| begun.elapsed() < START_MAX) {
        match call(&connect(address)?, "/etcdserverpb.Maintenance/Status", ()).await {
            Ok(Told { header: Some(Header { member }), number }) if member == number => return Ok(address),
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
    Err(failed("none of its nodes leads"))
}

/// Starts etcd nodes. Returns their processes, which end when dropped, and their addresses.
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

/// The totals of one system's turns.
struct Count {
    took: Histogram<u64>,
    seconds: f64,
    processor: f64,
    client_processor: f64,
}

impl Contender {
    /// Writes the records that will be read.
    async fn ready(askers: Vec<Asker>, pids: Vec<u32>, supply: &Supply) -> Result<Self, BenchError> {
        let mut keys = Vec::new();
        while keys.len() < READ {
            let writes = askers.iter().take(WRITERS.min(READ - keys.len())).map(|asker| asker.write(supply));
            keys.extend(try_join_all(writes).await?);
        }
        Ok(Self { askers, pids, keys: Arc::new(keys) })
    }

    fn processor(&self) -> Result<f64, BenchError> {
        self.pids.iter().map(|pid| cpu_seconds(*pid)).sum()
    }

    /// Runs closed loops for a time. A failed call ends the measurement, since the two systems' work would then differ.
    async fn turn(
        &self,
        supply: &Arc<Supply>,
        (work, clients): (Work, u16),
        time: Duration,
    ) -> Result<Count, BenchError> {
        let (begun, before) = (Instant::now(), self.processor()?);
        let own = cpu_seconds(std::process::id())?;
        let loops = self.askers.iter().take(clients.into()).enumerate().map(|(number, asker)| {
            let (asker, supply, keys) = (asker.clone(), supply.clone(), self.keys.clone());
            tokio::spawn(async move {
                let mut took = Vec::new();
                while begun.elapsed() < time {
                    let asked = Instant::now();
                    match work {
                        Work::Write => drop(asker.write(&supply).await?),
                        Work::List => asker.write_list(&supply).await?,
                        Work::Barrier => asker.pass_the_barrier().await?,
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
        Ok(Count {
            took,
            seconds: begun.elapsed().as_secs_f64(),
            processor: self.processor()? - before,
            client_processor: cpu_seconds(std::process::id())? - own,
        })
    }
}

impl Side {
    fn of(work: Work, first: Count, second: Count) -> Self {
        let took = first.took + second.took;
        let done = took.len() as f64 * if work == Work::List { LIST.0 as f64 } else { 1.0 };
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
        (program, dir): (&Path, &Path),
        supply: &'a Arc<Supply>,
        most: u16,
    ) -> Result<Self, BenchError> {
        let most = usize::from(most);
        let (nodes, addresses) = start(program, dir, cluster.nodes().len())?;
        let leads = leading(&addresses).await?;
        let askers =
            addresses.iter().cycle().take(most).map(|address| Ok(Asker::Etcd(connect(address)?, connect(leads)?)));
        let askers = askers.collect::<Result<_, BenchError>>()?;
        let etcd = Contender::ready(askers, nodes.iter().filter_map(Child::id).collect(), supply).await?;
        let leads = leader(cluster, &AUDIT_LOG.to_string()).await? as usize - 1;
        let (follower, leads) = (&cluster.nodes()[(leads + 1) % cluster.nodes().len()], &cluster.nodes()[leads]);
        let askers = (0..most)
            .map(|number| Ok(Asker::Ours(client(cluster, number)?, Member::new(cluster, follower, leads)?.into())));
        let askers = askers.collect::<Result<_, BenchError>>()?;
        let ours = Contender::ready(askers, cluster.nodes().iter().map(|node| node.pid).collect(), supply).await?;
        Ok(Self { cluster, supply, ours, etcd, _nodes: nodes })
    }

    /// Ours, etcd twice, and ours again, so that a machine that drifts favours neither.
    pub async fn compare(
        &self,
        name: &str,
        (work, clients): (Work, u16),
        (warm_up, time): (Duration, Duration),
    ) -> Result<Beside, BenchError> {
        let turn = async |who: &Contender, window: Option<&str>| {
            // Our nodes index after answering. Wait for that, so that it does not slow etcd's turn.
            if matches!(work, Work::Write | Work::List) {
                settle(self.cluster).await?;
            }
            let _window = window.map(|suffix| measuring(&format!("{name}{suffix}")));
            who.turn(self.supply, (work, clients), if window.is_some() { time / 2 } else { warm_up }).await
        };
        let Self { cluster, ours, etcd, .. } = self;
        turn(ours, None).await?;
        turn(etcd, None).await?;
        let refused = Sample::of(cluster).await?.sum(REFUSED);
        let first = turn(ours, Some("")).await?;
        let etcd = Side::of(work, turn(etcd, Some("-etcd")).await?, turn(etcd, Some("-etcd-again")).await?);
        let ours = Side::of(work, first, turn(ours, Some("-again")).await?);
        Ok(Beside { work, clients, ours, refused: Sample::of(cluster).await?.sum(REFUSED) - refused, etcd })
    }
}

/// Each work with each number of clients.
pub async fn measure(
    cluster: &Cluster,
    (program, dir): (&Path, &Path),
    (supply, works, clients): (&Arc<Supply>, &[Work], &[u16]),
    times: (Duration, Duration),
) -> Result<Vec<Beside>, BenchError> {
    let most = clients.iter().copied().fold(FEEDERS, u16::max);
    let comparison = Comparison::start(cluster, (program, dir), supply, most).await?;
    let mut measured = Vec::new();
    let single =
        works.iter().filter(|work| **work != Work::List).flat_map(|work| clients.iter().map(|it| (*work, *it)));
    for (work, clients) in single.chain(works.contains(&Work::List).then_some((Work::List, FEEDERS))) {
        note(format!("{work:?}: {clients} clients"));
        measured.push(comparison.compare(&format!("{work:?}-{clients}").to_lowercase(), (work, clients), times).await?);
    }
    Ok(measured)
}

/// Formats the results as text.
pub fn to_text(measured: &[Beside]) -> String {
    let row = |Beside { work, clients, ours, refused, etcd }: &Beside| {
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
        [
            format!("{work:?}").to_lowercase(),
            clients.to_string(),
            rate,
            theirs,
            times,
            p99,
            their_p99,
            each,
            their_each,
            refused.to_string(),
        ]
    };
    let head = ["", "clients", "per s", "etcd", "times", "p99 ms", "etcd", "processor ms each", "etcd", "refused"];
    table("Durable writes and linearizable reads, beside etcd", head, &measured.iter().map(row).collect::<Vec<_>>())
}
