//! `audit`: the cost of auditing an answer. With one client, it measures each query's latency: the node's work, the
//! wait for the event, and for comparison an entry without events, which is one round trip to a quorum. With many
//! clients, it measures CPU: audited calls are sent at the rate at which screens were answered, and so are similar
//! unaudited calls. The difference is the audit's share of a screen.

use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, ClientError, v1};
use hdrhistogram::Histogram;
use serde::Serialize;
use tokio::task::JoinSet;

use crate::bounds::{Bounds, leads};
use crate::clients::{client, client_within};
use crate::cluster::{Cluster, Node};
use crate::error::BenchError;
use crate::load::{self, Latency, latencies};
use crate::member::{AUDIT_LOG, Member};
use crate::metrics::Scrape;
use crate::output::{figure, figure_or_none, measuring, note, table};
use crate::sample::{NodeSample, Sample};
use crate::settle::settle;
use crate::work::{Kind, Supply};

/// Clients of the second part.
const CLIENTS: u16 = 64;
const DEADLINE: Duration = Duration::from_secs(10);
const CALLS: &str = "portcullis_call_seconds";
const WAITS: &str = "portcullis_audit_release_seconds";
const EVENTS: &str = "portcullis_audit_events_total";
const ENTRIES: &str = "portcullis_audit_entries_total";

/// One client's screens on a cluster that does nothing else, each followed by an entry without events.
#[derive(Debug, Serialize)]
pub struct Alone {
    pub screens: u64,
    /// At the queried node, from the request to its answer.
    pub audited_ms: Latency,
    /// The same without the wait for the event, which is the time of an unaudited screen.
    pub bare_ms: Latency,
    /// The part in which the answer waits for its durable event.
    pub event_ms: Latency,
    /// The time for that node to commit an entry without events through the log's leader.
    pub round_ms: Latency,
    /// Over all logs, excluding the entries without events that the benchmark proposed.
    pub entries_per_screen: Option<f64>,
    pub fsync_ms: Option<f64>,
}

/// Calls sent at a fixed rate.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Paced {
    pub per_second: f64,
    /// The CPU time of all nodes per call.
    pub cpu_ms: f64,
    pub events_per_entry: f64,
}

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Audited {
    pub alone: Alone,
    pub clients: u16,
    pub screens: Paced,
    pub with_event: Paced,
    pub without_event: Paced,
    /// The event's share of a screen's CPU time.
    pub share_percent: f64,
    pub errors: u64,
}

/// Measures on a cluster that has its list.
pub async fn measure(
    cluster: &Cluster,
    supply: &Arc<Supply>,
    times: (Duration, Duration),
) -> Result<Audited, BenchError> {
    settle(cluster).await?;
    note("one client alone");
    let alone = alone(cluster, supply, times).await?;
    settle(cluster).await?;
    note(format!("{CLIENTS} clients"));
    let many = load::measure(cluster, supply, Kind::Local, CLIENTS, times).await?;
    let cpu: f64 = many.bounds.nodes.iter().map(|node| node.cpu_seconds).sum();
    let screens = Paced {
        per_second: many.per_second,
        cpu_ms: cpu / many.operations.max(1) as f64 * 1e3,
        events_per_entry: many.bounds.events_per_audit_entry.unwrap_or_default(),
    };
    note(format!("calls that are events, {:.0} a second", screens.per_second));
    let with_event =
        paced(cluster, (screens.per_second, times.1), |client| async move { client.sessions("").await.map(drop) });
    let with_event = with_event.await?;
    note("and calls that are none");
    let without_event = paced(cluster, (screens.per_second, times.1), |client| async move {
        client.checkpoint(v1::CheckpointRequest::default()).await.map(drop)
    });
    let without_event = without_event.await?;
    Ok(Audited {
        alone,
        clients: CLIENTS,
        screens,
        with_event,
        without_event,
        share_percent: (with_event.cpu_ms - without_event.cpu_ms) / screens.cpu_ms * 100.0,
        errors: many.errors,
    })
}

async fn alone(cluster: &Cluster, supply: &Supply, (warm_up, time): (Duration, Duration)) -> Result<Alone, BenchError> {
    let (nodes, log) = (cluster.nodes(), AUDIT_LOG.to_string());
    let led = |node: &NodeSample| leads(node).contains(&log);
    let leader = Sample::of(cluster).await?.nodes.iter().position(led);
    let leader = leader.ok_or_else(|| BenchError::Cluster(format!("{log} has no leader")))?;
    // Like most nodes, the queried one does not lead the log.
    let asked = (leader + 1) % nodes.len();
    let member = Member::new(cluster, &nodes[asked], &nodes[leader])?;
    let askers = (client(cluster, asked)?, member);
    in_turn(&nodes[asked], &askers, supply, warm_up).await?;
    let before = Sample::of(cluster).await?;
    let window = measuring("audit-alone");
    let took = in_turn(&nodes[asked], &askers, supply, time).await?;
    drop(window);
    let after = Sample::of(cluster).await?;
    let [audited, bare, event, round] = &took;
    let screens = audited.len();
    if screens == 0 {
        return Err(BenchError::Cluster(format!("node {} did more than it was asked, all the time", nodes[asked].id)));
    }
    let bounds = Bounds::between(&before, &after, round.len(), &[]);
    Ok(Alone {
        screens,
        audited_ms: Latency::of(audited),
        bare_ms: Latency::of(bare),
        event_ms: Latency::of(event),
        round_ms: Latency::of(round),
        entries_per_screen: bounds.entries_per_operation.map(|entries| entries - 1.0),
        fsync_ms: bounds.fsync_ms,
    })
}

/// Alternates queries with empty entries. Returns the latencies of the answer, the answer without its event, the event,
/// and the entry.
async fn in_turn(
    node: &Node,
    (officer, member): &(Client, Member),
    supply: &Supply,
    time: Duration,
) -> Result<[Histogram<u64>; 4], BenchError> {
    let mut took = [latencies()?, latencies()?, latencies()?, latencies()?];
    let (begun, mut before) = (Instant::now(), Served::by(node).await?);
    for turn in 0.. {
        // Run at least one turn, so that connections and sessions exist.
        if turn > 0 && begun.elapsed() >= time {
            break;
        }
        let answer = supply.operation(Kind::Local, 0, turn).run(officer).await;
        answer.map_err(|(code, text)| BenchError::Cluster(format!("{code}: {text}")))?;
        let after = Served::by(node).await?;
        if let Some((answer, event)) = after.one_since(&before) {
            let parts = took.iter_mut().zip([answer, answer - event, event]);
            parts.for_each(|(histogram, seconds)| histogram.saturating_record((seconds * 1e6) as u64));
        }
        before = after;
        let asked = Instant::now();
        member.makes_an_entry().await?;
        took[3].saturating_record(asked.elapsed().as_micros() as u64);
    }
    Ok(took)
}

/// How many screens a node has answered and how many answers waited for an event there, with the seconds that it took.
struct Served {
    screens: (f64, f64),
    events: (f64, f64),
}

impl Served {
    async fn by(node: &Node) -> Result<Self, BenchError> {
        let metrics = Scrape::of(&node.http).await?;
        let (count, sum) = (format!("{CALLS}_count"), format!("{CALLS}_sum"));
        let of_screens = |name: &str| -> f64 {
            metrics.by_label(name, "call").filter(|(call, _)| *call == "screen").map(|(_, value)| value).sum()
        };
        let events = (metrics.sum(&format!("{WAITS}_count")), metrics.sum(&format!("{WAITS}_sum")));
        Ok(Self { screens: (of_screens(&count), of_screens(&sum)), events })
    }

    /// The seconds of the single screen since `before`, and those spent waiting for its event. None if there was other
    /// work.
    fn one_since(&self, before: &Self) -> Option<(f64, f64)> {
        let one = |now: (f64, f64), then: (f64, f64)| (now.0 - then.0 == 1.0).then_some(now.1 - then.1);
        one(self.screens, before.screens).zip(one(self.events, before.events))
    }
}

/// Has the clients make calls at this total rate.
async fn paced<W, Done>(cluster: &Cluster, (per_second, time): (f64, Duration), call: W) -> Result<Paced, BenchError>
where
    W: Fn(Client) -> Done + Copy + Send + 'static,
    Done: Future<Output = Result<(), ClientError>> + Send,
{
    settle(cluster).await?;
    let between = Duration::from_secs_f64(f64::from(CLIENTS) / per_second.max(1.0));
    let mut clients = JoinSet::new();
    let (before, begun) = (Sample::of(cluster).await?, Instant::now());
    let _window = measuring("audit-paced");
    for number in 0..CLIENTS {
        // An auditor may make both kinds of calls.
        let client = client_within(cluster, usize::from(number), ("auditor", "audit"), DEADLINE)?;
        let first = tokio::time::Instant::now() + between * u32::from(number) / u32::from(CLIENTS);
        clients.spawn(async move {
            let (mut due, mut calls) = (tokio::time::interval_at(first, between), 0_u64);
            while begun.elapsed() < time {
                due.tick().await;
                call(client.clone()).await?;
                calls += 1;
            }
            Ok::<u64, ClientError>(calls)
        });
    }
    let mut calls = 0;
    while let Some(ended) = clients.join_next().await {
        let ended = ended.map_err(|error| BenchError::read("a client", error))?;
        calls += ended.map_err(|error| BenchError::Cluster(format!("{}: {error}", error.code)))?;
    }
    let (after, seconds) = (Sample::of(cluster).await?, begun.elapsed().as_secs_f64());
    let cpu = |sample: &Sample| sample.nodes.iter().map(|node| node.cpu_seconds).sum::<f64>();
    let grown = |name: &str| after.sum(name) - before.sum(name);
    Ok(Paced {
        per_second: calls as f64 / seconds,
        cpu_ms: (cpu(&after) - cpu(&before)) / calls.max(1) as f64 * 1e3,
        events_per_entry: grown(EVENTS) / grown(ENTRIES).max(1.0),
    })
}

/// The tables.
pub fn to_text(it: &Audited) -> String {
    let alone = &it.alone;
    let parts = [
        ("a screen, bare", alone.bare_ms),
        ("the same, audited", alone.audited_ms),
        ("the wait for its event", alone.event_ms),
        ("an entry without events: one round", alone.round_ms),
    ];
    let parts = parts.map(|(what, ms)| [what.to_string(), figure(ms.mean), figure(ms.p50), figure(ms.p99)]);
    let more = format!(
        "\np50: audited {} ms more than bare, one round {} ms; {} screens, {} entries each, fsync {} ms\n",
        figure(alone.audited_ms.p50 - alone.bare_ms.p50),
        figure(alone.round_ms.p50),
        alone.screens,
        figure_or_none(alone.entries_per_screen),
        figure_or_none(alone.fsync_ms),
    );
    let row = |what: &str, paced: &Paced| {
        [what.to_string(), figure(paced.per_second), figure(paced.cpu_ms), figure(paced.events_per_entry)]
    };
    let rows = [
        row("screens", &it.screens),
        row("calls that are events", &it.with_event),
        row("calls that are none", &it.without_event),
    ];
    let clients = format!("{} clients", it.clients);
    table("What an event adds to a screen", ["one client alone", "mean ms", "p50 ms", "p99 ms"], &parts)
        + &more
        + &table("Processor time of all nodes", [&clients, "per second", "ms each", "events/audit entry"], &rows)
        + &format!("\n\nThe audit's share of a screen: {} %\n", figure(it.share_percent))
}
