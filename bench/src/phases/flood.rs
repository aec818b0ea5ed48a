//! `flood`: one user sends as fast as this machine can and ignores retry hints, while another queries at a human rate
//! (threat T07). Measures the second user's latency before and during the flood, how long a suspension takes during it,
//! and whether every answer has its event.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use client::v1::screening_client::ScreeningClient;
use client::{SessionFile, SessionStore, metadata, v1};
use serde::Serialize;
use tokio::runtime::Runtime;
use tokio::task::{JoinHandle, JoinSet};
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::clients::{client, network};
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::{figure, note, table};
use crate::phases::import;
use crate::phases::overload::{Askers, LANE, Loaded, audit_from_now, by_code, open_loop, revocation, without_event};
use crate::sample::Sample;
use crate::settle::settle;
use crate::work::Supply;

/// The well-behaved user's queries per second: half of one user's limit at each of three nodes.
const OTHERS: f64 = 30.0;
/// The flood's connections to each node, and its concurrent requests on each. A refusal is delayed by 100 ms, so
/// together they can reach 60,000 requests per second.
const CONNECTIONS: usize = 10;
const AT_ONCE: usize = 200;
/// The flood waits for each answer, however late.
const PATIENCE: Duration = Duration::from_secs(10);
/// The pause after a failed connection. A request that reached no node is not counted.
const UNHEARD_PAUSE: Duration = Duration::from_millis(100);
const UNHEARD: &str = "unheard";

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Flood {
    /// Requests of the flood that nodes answered or refused in a second, while the other user asked.
    pub per_second: f64,
    /// The outcomes of all its requests.
    pub came_of: BTreeMap<String, u64>,
    /// The other user, alone and beside the flood.
    pub before: Loaded,
    pub beside: Loaded,
    pub times_p99: f64,
    /// The CPUs that the nodes used meanwhile, and those that this program used, mostly for sending.
    pub processors_of_nodes: f64,
    pub processors_of_senders: f64,
    /// From the suspend command to the last node's refusal, during the flood.
    pub revoked_seconds: f64,
    pub answers: usize,
    pub answers_without_event: usize,
}

/// Measures on a cluster with the usual rates and without a list yet.
pub async fn measure(
    cluster: &Cluster,
    list: &Path,
    supply: &Arc<Supply>,
    (warm_up, time): (Duration, Duration),
) -> Result<Flood, BenchError> {
    import::times(cluster, "list", "csv", list, &["first time"]).await?;
    settle(cluster).await?;
    let (auditor, from) = audit_from_now(cluster, PATIENCE).await?;
    let mut receipts = BTreeSet::new();
    note("somebody who keeps to his rate");
    let others = Askers::new(cluster, supply, "supervisor", LANE).await?;
    let before = open_loop(cluster, supply, (OTHERS, &others), time, &mut receipts).await?;
    settle(cluster).await?;
    note("the same beside somebody who floods");
    let mut flooding = Flooding::begin(cluster).await?;
    tokio::time::sleep(warm_up).await;
    let (sample, heard, begun) = (Sample::of(cluster).await?, flooding.heard(), Instant::now());
    let beside = open_loop(cluster, supply, (OTHERS, &others), time, &mut receipts).await?;
    let (heard, seconds) = (flooding.heard() - heard, begun.elapsed().as_secs_f64());
    let after = Sample::of(cluster).await?;
    let revoked = revocation(cluster).await?;
    let flooded = flooding.end().await?;
    settle(cluster).await?;
    receipts.extend(flooded.receipts);
    let cpu = |sample: &Sample| sample.nodes.iter().map(|node| node.cpu_seconds).sum::<f64>();
    Ok(Flood {
        per_second: heard as f64 / seconds,
        came_of: flooded.came_of,
        times_p99: beside.p99() / before.p99(),
        before,
        beside,
        processors_of_nodes: (cpu(&after) - cpu(&sample)) / seconds,
        processors_of_senders: (after.own_cpu_seconds - sample.own_cpu_seconds) / seconds,
        revoked_seconds: revoked.as_secs_f64(),
        answers: receipts.len(),
        answers_without_event: without_event(&auditor, from, receipts).await?,
    })
}

/// The outcomes of requests.
#[derive(Default)]
struct Flooded {
    receipts: BTreeSet<String>,
    came_of: BTreeMap<String, u64>,
}

/// The state that the senders share with the observer.
#[derive(Default)]
struct Shared {
    over: AtomicBool,
    heard: AtomicU64,
}

/// A flood that runs until it is ended or dropped. It has its own runtime, so that sending does not delay measuring.
struct Flooding {
    shared: Arc<Shared>,
    senders: JoinHandle<Result<Flooded, BenchError>>,
}

impl Flooding {
    async fn begin(cluster: &Cluster) -> Result<Self, BenchError> {
        // The flooding user logs on normally, and then bypasses the client library.
        client(cluster, 0)?.who_am_i().await?;
        let session = SessionFile::beside(cluster.context(), "CBP", "officer").load();
        let session = session.map_err(|error| BenchError::read("the session", error))?.unwrap_or_default();
        let mut fields = MetadataMap::new();
        for (key, value) in [
            (metadata::USER, "officer"),
            (metadata::AGENCY, "CBP"),
            (metadata::PORT, "2404"),
            (metadata::PURPOSE, "primary"),
            (metadata::SESSION, session.trim()),
        ] {
            let value = value.parse::<MetadataValue<Ascii>>();
            fields.insert(key, value.map_err(|error| BenchError::read(key, error))?);
        }
        let (files, nodes, shared) = (cluster.files_of("user-officer"), cluster.endpoints(), Arc::<Shared>::default());
        let senders = tokio::task::spawn_blocking({
            let shared = shared.clone();
            move || {
                let runtime = Runtime::new().map_err(|error| BenchError::read("threads", error))?;
                runtime.block_on(send(files, nodes, fields, shared))
            }
        });
        Ok(Self { shared, senders })
    }

    /// Requests that nodes have answered or refused so far.
    fn heard(&self) -> u64 {
        self.shared.heard.load(Ordering::Relaxed)
    }

    async fn end(&mut self) -> Result<Flooded, BenchError> {
        self.shared.over.store(true, Ordering::Relaxed);
        (&mut self.senders).await.map_err(|error| BenchError::read("the flood", error))?
    }
}

impl Drop for Flooding {
    fn drop(&mut self) {
        self.shared.over.store(true, Ordering::Relaxed);
    }
}

async fn send(
    files: channel::Files,
    nodes: Vec<String>,
    fields: MetadataMap,
    shared: Arc<Shared>,
) -> Result<Flooded, BenchError> {
    let network = network(files)?;
    let mut senders = JoinSet::new();
    for node in nodes.iter().flat_map(|node| std::iter::repeat_n(node, CONNECTIONS)) {
        let channel = proto::transport::channel(network.clone(), node, None, PATIENCE);
        let client = ScreeningClient::new(channel.map_err(|error| BenchError::read(node.as_str(), error))?);
        for _ in 0..AT_ONCE {
            senders.spawn(one_sender(client.clone(), fields.clone(), shared.clone()));
        }
    }
    let mut all = Flooded::default();
    while let Some(ended) = senders.join_next().await {
        let one = ended.map_err(|error| BenchError::read("a sender", error))?;
        all.receipts.extend(one.receipts);
        one.came_of.into_iter().for_each(|(code, count)| *all.came_of.entry(code).or_default() += count);
    }
    Ok(all)
}

async fn one_sender(mut client: ScreeningClient<Channel>, fields: MetadataMap, shared: Arc<Shared>) -> Flooded {
    let mut flooded = Flooded::default();
    while !shared.over.load(Ordering::Relaxed) {
        let question = v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
        let mut request = Request::new(question);
        *request.metadata_mut() = fields.clone();
        request.set_timeout(PATIENCE);
        let code = match client.screen(request).await {
            Ok(answer) => {
                flooded.receipts.extend(answer.into_inner().audit.map(|audit| audit.receipt));
                "answered".to_string()
            }
            Err(status) => verdict(&status),
        };
        if code == UNHEARD {
            tokio::time::sleep(UNHEARD_PAUSE).await;
        } else {
            shared.heard.fetch_add(1, Ordering::Relaxed);
        }
        *flooded.came_of.entry(code).or_default() += 1;
    }
    flooded
}

/// The code that a node gave, if one did.
fn verdict(status: &Status) -> String {
    let code = status.metadata().get(metadata::CODE).and_then(|code| code.to_str().ok());
    code.unwrap_or(UNHEARD).to_string()
}

/// The table.
pub fn to_text(it: &Flood) -> String {
    let row = |load: &str, loaded: &Loaded| {
        loaded
            .asked
            .iter()
            .map(|kind| {
                [
                    load.to_string(),
                    kind.asked.to_string(),
                    kind.answered.to_string(),
                    by_code(&kind.failed),
                    figure(kind.latency_ms.p50),
                    figure(kind.latency_ms.p99),
                    figure(kind.latency_ms.max),
                ]
            })
            .collect::<Vec<_>>()
    };
    let rows = [row("alone", &it.before), row("beside the flood", &it.beside)].concat();
    let head = ["who keeps to his rate", "asked", "answered", "not within 2 s", "p50 ms", "p99 ms", "max ms"];
    let said = format!(
        "the flood: {} requests a second; of all, {}\n\
         p99 beside it: {} times that of before; processors used: {} by the nodes, {} by who sends\n\
         revoked at every node after {} s; {} answers, {} of them without an event in the audit log\n",
        figure(it.per_second),
        by_code(&it.came_of),
        figure(it.times_p99),
        figure(it.processors_of_nodes),
        figure(it.processors_of_senders),
        figure(it.revoked_seconds),
        it.answers,
        it.answers_without_event,
    );
    table("A flood by one user", head, &rows) + "\n" + &said
}
