//! `overload`: the cluster under ten times its normal load. Closed loops first measure the capacity. Open loops then
//! send a fifth of it, and ten times that: queries are sent on schedule, whether or not earlier ones were answered, and
//! latency counts from the scheduled time. Finally the lane's part of the overload is sent alone, which is the best
//! that admission control could achieve. All this is repeated for several shares of lane traffic, since the outcome
//! depends most on that.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, v1};
use hdrhistogram::Histogram;
use serde::Serialize;
use tokio::task::JoinSet;

use crate::clients::client_within;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{self, Latency, latencies};
use crate::output::{figure, measuring, note, table};
use crate::phases::import;
use crate::sample::Sample;
use crate::settle::settle;
use crate::work::{Kind, Operation, Supply};

/// The closed-loop clients that measure the capacity.
const CLOSED: u16 = 64;
/// The clients that share the queries of an open loop.
const OPEN: usize = 24;
/// The normal load as a share of the capacity, and the overload as a multiple of that.
const NORMAL: f64 = 0.2;
const TIMES: f64 = 10.0;
/// If fewer than this many of ten queries are the lane's, the normal load lasts longer, to get as many lane samples.
const NORMAL_TENTHS: f64 = 4.0;
/// The callers' deadline, including the client library's retries.
const DEADLINE: Duration = Duration::from_secs(2);
/// Only lane traffic.
pub const LANE: &[(&str, usize)] = &[("primary", 1)];
const REFUSED: &str = "portcullis_admission_refused_total";
/// The interval between the suspended user's queries at each node.
const PROBE: Duration = Duration::from_millis(20);
const REVOCATION_MAX: Duration = Duration::from_secs(30);

/// The outcomes of the queries of one kind.
#[derive(Debug, Serialize)]
pub struct Asked {
    pub who: &'static str,
    pub asked: u64,
    pub answered: u64,
    /// Not answered within the deadline, by code.
    pub failed: BTreeMap<String, u64>,
    pub latency_ms: Latency,
}

/// One load.
#[derive(Debug, Serialize)]
pub struct Loaded {
    pub per_second_asked: f64,
    pub per_second_answered: f64,
    pub asked: Vec<Asked>,
    /// Attempts that nodes refused with "retry after", by priority.
    pub refused: BTreeMap<String, f64>,
    /// Mean wait of an answer for its event.
    pub audit_wait_ms: f64,
}

impl Loaded {
    /// The p99 latency of the first kind, in milliseconds.
    pub fn p99(&self) -> f64 {
        self.asked.first().map_or(0.0, |first| first.latency_ms.p99)
    }
}

/// One mix of queries, at both loads.
#[derive(Debug, Serialize)]
pub struct Mixed {
    /// How many of ten queries are primary queries.
    pub lane_tenths: usize,
    pub normal: Loaded,
    pub over: Loaded,
    /// Only the primary queries of the overload.
    pub alone: Loaded,
    pub times_p99_primary: f64,
    /// The same against primary alone.
    pub times_p99_alone: f64,
}

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Overload {
    pub capacity_per_second: f64,
    pub mixes: Vec<Mixed>,
    /// From the suspend command to the last node's refusal, under the overload of the last mix.
    pub revoked_seconds: f64,
    pub answers: usize,
    pub answers_without_event: usize,
}

/// Measures on a cluster without a list yet, once for each share of the lane.
pub async fn measure(
    cluster: &Cluster,
    list: &Path,
    supply: &Arc<Supply>,
    (warm_up, time): (Duration, Duration),
    shares: &[u8],
) -> Result<Overload, BenchError> {
    import::times(cluster, "list", "csv", list, &["first time"]).await?;
    settle(cluster).await?;
    note("what it can do");
    let capacity = load::measure(cluster, supply, Kind::Local, CLOSED, (warm_up, time)).await?.per_second;
    let (auditor, from) = audit_from_now(cluster, REVOCATION_MAX).await?;
    let (mut mixes, mut receipts, mut revoked) = (Vec::new(), BTreeSet::new(), Duration::ZERO);
    let mut load = async |mix: &[(&'static str, usize)], per_second: f64, time: Duration, suspends: bool| {
        settle(cluster).await?;
        let askers = Askers::new(cluster, supply, "officer", mix).await?;
        let suspended = async {
            if suspends {
                tokio::time::sleep(time / 2).await;
                revoked = revocation(cluster).await?;
            }
            Ok(())
        };
        let loaded = open_loop(cluster, supply, (per_second, &askers), time, &mut receipts);
        tokio::try_join!(loaded, suspended).map(|(loaded, ())| loaded)
    };
    for (number, tenths) in shares.iter().copied().enumerate() {
        let (lane_tenths, others) = (usize::from(tenths), usize::from(10 - tenths));
        let mix = [("primary", lane_tenths), ("subject", others.div_ceil(2)), ("batch", others / 2)];
        note(format!("a fifth of {capacity:.0} a second, {tenths} of 10 at primary"));
        // The p99 of a few answers is their worst, and would flatter the ratio.
        let longer = time.mul_f64((NORMAL_TENTHS / f64::from(tenths)).max(1.0));
        let normal = load(&mix, capacity * NORMAL, longer, false).await?;
        note("now ten times that");
        let over = load(&mix, capacity * NORMAL * TIMES, time, number + 1 == shares.len()).await?;
        // This comes after the overload, so that the overload hits a cluster that has seen no such load yet.
        note("what primary asked of it, and nobody else");
        let alone = load(LANE, capacity * NORMAL * TIMES * f64::from(tenths) / 10.0, time, false).await?;
        let (times_p99_primary, times_p99_alone) = (over.p99() / normal.p99(), over.p99() / alone.p99());
        mixes.push(Mixed { lane_tenths, normal, over, alone, times_p99_primary, times_p99_alone });
    }
    settle(cluster).await?;
    Ok(Overload {
        capacity_per_second: capacity,
        mixes,
        revoked_seconds: revoked.as_secs_f64(),
        answers: receipts.len(),
        answers_without_event: without_event(&auditor, from, receipts).await?,
    })
}

/// One user's clients for each kind of query, and each kind's share.
pub struct Askers {
    mix: Vec<(&'static str, usize)>,
    clients: Vec<Vec<Client>>,
}

impl Askers {
    /// Their connections and sessions are made before anything is measured.
    pub async fn new(
        cluster: &Cluster,
        supply: &Supply,
        user: &str,
        mix: &[(&'static str, usize)],
    ) -> Result<Self, BenchError> {
        let mut clients: Vec<Vec<Client>> = Vec::new();
        for (who, _) in mix {
            let purpose = if *who == "subject" { "desk" } else { "primary" };
            let own: Result<Vec<Client>, BenchError> = (0..OPEN)
                .map(|number| {
                    let client = client_within(cluster, number, (user, purpose), DEADLINE)?;
                    Ok(if *who == "batch" { client.giving_way() } else { client })
                })
                .collect();
            clients.push(own?);
        }
        // Connect to every node, since a refused client moves on to the next.
        for client in clients.iter().flatten().flat_map(|client| client.per_endpoint(DEADLINE)) {
            ask(&client, supply, 0).await.map_err(|(code, text)| BenchError::Cluster(format!("{code}: {text}")))?;
        }
        Ok(Self { mix: mix.to_vec(), clients })
    }
}

/// Sends queries at a fixed rate.
pub async fn open_loop(
    cluster: &Cluster,
    supply: &Arc<Supply>,
    (per_second, Askers { mix, clients }): (f64, &Askers),
    time: Duration,
    receipts: &mut BTreeSet<String>,
) -> Result<Loaded, BenchError> {
    let turns: Vec<usize> = (0..mix.len()).flat_map(|kind| std::iter::repeat_n(kind, mix[kind].1)).collect();
    let sample = Sample::of(cluster).await?;
    let (before, waits_before) = (sample.by_label(REFUSED, "priority"), audit_waits(&sample));
    let count = (time.as_secs_f64() * per_second) as usize;
    let _window = measuring(&format!("rate-{per_second:.0}"));
    let began = tokio::time::Instant::now();
    let mut asked = JoinSet::new();
    for number in 0..count {
        let at = began + Duration::from_secs_f64(number as f64 / per_second);
        tokio::time::sleep_until(at).await;
        // Three and ten have no common factor, so that the kinds are mixed evenly.
        let kind = turns[number * 3 % turns.len()];
        let (client, supply) = (clients[kind][number % OPEN].clone(), supply.clone());
        asked.spawn(async move { (kind, ask(&client, &supply, number).await, at.elapsed()) });
    }
    let mut kinds: Vec<(u64, BTreeMap<String, u64>, Histogram<u64>)> = Vec::new();
    for _ in mix {
        kinds.push((0, BTreeMap::new(), latencies()?));
    }
    while let Some(ended) = asked.join_next().await {
        let (kind, answer, took) = ended.map_err(|error| BenchError::read("a question", error))?;
        let (count, failed, histogram) = &mut kinds[kind];
        *count += 1;
        match answer {
            Ok(receipt) => {
                receipts.insert(receipt);
                histogram.saturating_record(took.as_micros() as u64);
            }
            Err((code, _)) => *failed.entry(code).or_default() += 1,
        }
    }
    let seconds = began.elapsed().as_secs_f64();
    let sample = Sample::of(cluster).await?;
    let (mut refused, waits) = (sample.by_label(REFUSED, "priority"), audit_waits(&sample));
    let audit_wait_ms = (waits.0 - waits_before.0) / (waits.1 - waits_before.1).max(1.0) * 1e3;
    refused.iter_mut().for_each(|(priority, count)| *count -= before.get(priority).copied().unwrap_or(0.0));
    let asked: Vec<Asked> = mix
        .iter()
        .zip(kinds)
        .map(|((who, _), (asked, failed, histogram))| Asked {
            who,
            asked,
            answered: histogram.len(),
            failed,
            latency_ms: Latency::of(&histogram),
        })
        .collect();
    let answered: u64 = asked.iter().map(|kind| kind.answered).sum();
    Ok(Loaded {
        per_second_asked: per_second,
        per_second_answered: answered as f64 / seconds,
        asked,
        refused,
        audit_wait_ms,
    })
}

/// Seconds that answers waited for their events, and how many.
fn audit_waits(sample: &Sample) -> (f64, f64) {
    (sample.sum("portcullis_audit_release_seconds_sum"), sample.sum("portcullis_audit_release_seconds_count"))
}

/// Sends a query, and returns its receipt or its error.
async fn ask(client: &Client, supply: &Supply, number: usize) -> Result<String, (String, String)> {
    let Operation::Screen(question, _) = supply.operation(Kind::Local, 0, number) else {
        return Err(("internal".to_string(), "is no question".to_string()));
    };
    let answer = client.screen(*question).await.map_err(|error| (error.code.clone(), error.to_string()))?;
    if answer.partial {
        return Err(("partial".to_string(), "a group did not answer".to_string()));
    }
    Ok(answer.audit.unwrap_or_default().receipt)
}

/// How long a suspension takes, to the last node.
pub async fn revocation(cluster: &Cluster) -> Result<Duration, BenchError> {
    let supervisor = client_within(cluster, 0, ("supervisor", "primary"), DEADLINE)?;
    let began = Instant::now();
    let asked = async {
        let refused = supervisor.per_endpoint(DEADLINE).into_iter().map(|client| async move {
            while began.elapsed() < REVOCATION_MAX {
                let question = v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
                match client.screen(question).await {
                    Err(error) if error.kind == client::ErrorKind::Refused => return began.elapsed(),
                    _ => tokio::time::sleep(PROBE).await,
                }
            }
            REVOCATION_MAX
        });
        futures_util::future::join_all(refused).await
    };
    let suspend = ["--as", "control-officer", "suspend", "supervisor", "--cause", "sco"];
    let (refused, suspended) = tokio::join!(asked, cluster.run::<serde_json::Value>(&suspend));
    suspended?;
    Ok(refused.into_iter().max().unwrap_or_default())
}

/// An auditor's client with this deadline, and the index of the next event.
pub async fn audit_from_now(cluster: &Cluster, deadline: Duration) -> Result<(Client, u64), BenchError> {
    let auditor = client_within(cluster, 0, ("auditor", "audit"), deadline)?;
    let newest = auditor.checkpoint(v1::CheckpointRequest::default()).await?;
    Ok((auditor, newest.first + newest.size))
}

/// The number of receipts without an event in the audit log.
pub async fn without_event(
    auditor: &Client,
    mut from: u64,
    mut receipts: BTreeSet<String>,
) -> Result<usize, BenchError> {
    loop {
        let message = v1::ReadAuditRequest { from: Some(from), limit: 1_000, ..Default::default() };
        let page = auditor.read_audit(message).await?;
        let Some(last) = page.events.last() else { break };
        from = last.index + 1;
        for event in &page.events {
            receipts.remove(&event.receipt);
        }
        // Reading is an event itself, so the log never quite ends.
        if from + 1 >= page.size {
            break;
        }
    }
    Ok(receipts.len())
}

/// Formats error codes with their counts.
pub fn by_code(counts: &BTreeMap<String, u64>) -> String {
    let counts: Vec<String> = counts.iter().map(|(code, count)| format!("{code} {count}")).collect();
    if counts.is_empty() { "-".to_string() } else { counts.join(", ") }
}

/// The tables.
pub fn to_text(it: &Overload) -> String {
    let (mut rows, mut said) = (Vec::new(), format!("capacity {} a second\n", figure(it.capacity_per_second)));
    for mixed in &it.mixes {
        for (load, loaded) in [("normal", &mixed.normal), ("ten times", &mixed.over), ("lane alone", &mixed.alone)] {
            for kind in &loaded.asked {
                rows.push([
                    format!("{} of 10, {load}", mixed.lane_tenths),
                    kind.who.to_string(),
                    kind.asked.to_string(),
                    kind.answered.to_string(),
                    by_code(&kind.failed),
                    figure(loaded.refused.get(kind.who).copied().unwrap_or(0.0)),
                    figure(kind.latency_ms.p50),
                    figure(kind.latency_ms.p99),
                    figure(kind.latency_ms.max),
                ]);
            }
        }
        said += &format!(
            "{} of 10 at primary: its p99 is {} times the normal one, {} times that of primary alone; mean wait for the event {} and {} ms\n",
            mixed.lane_tenths,
            figure(mixed.times_p99_primary),
            figure(mixed.times_p99_alone),
            figure(mixed.normal.audit_wait_ms),
            figure(mixed.over.audit_wait_ms),
        );
    }
    said += &format!(
        "revoked at every node after {} s; {} answers, {} of them without an event in the audit log\n",
        figure(it.revoked_seconds),
        it.answers,
        it.answers_without_event,
    );
    let head = ["load", "who", "asked", "answered", "not within 2 s", "attempts refused", "p50 ms", "p99 ms", "max ms"];
    table("Overload", head, &rows) + "\n" + &said
}
