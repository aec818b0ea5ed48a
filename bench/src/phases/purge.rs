//! `purge`: expired crossings among newer ones are purged while the same travellers are inspected at a steady rate.

use std::path::Path;
use std::time::Duration;

use client::{Client, v1};
use generator::border::{Border, BorderConfig};
use serde::Serialize;
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep};

use crate::args::Args;
use crate::border::{crossing, inspect_request, load};
use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{figure, measuring, table};
use crate::settle::{rest, settle};

const LANES: usize = 6;
/// The age of the expired crossings: twenty years, which exceeds the retention term for permanent residents.
const WEEKS_AGO: u32 = 1_044;
/// The greatest age of the kept crossings: ten years, which is within that term.
const KEPT_WEEKS: u32 = 522;
/// Every node starts to compact its files within this time of a purge.
const COMPACTION: Duration = Duration::from_secs(60);

/// Inspections during one span of time.
#[derive(Debug, Serialize)]
pub struct Span {
    name: &'static str,
    pub seconds: f64,
    purged: u64,
    inspections: u64,
    /// Measured from each inspection's scheduled time.
    pub latency_ms: Latency,
    /// Failed inspections, and records that were due and not purged.
    pub errors: u64,
}

/// Measures before, during and after a purge.
pub async fn measure(cluster: &Cluster, dir: &Path, args: &Args) -> Result<Vec<Span>, BenchError> {
    let (mut work, rate) = (prepare(cluster, dir, args).await?, args.rate);
    span("warm-up", &mut work, rate, wait(Duration::from_secs(args.warm_up))).await?;
    let before = span("before", &mut work, rate, wait(Duration::from_secs(args.seconds))).await?;
    let during = purge(cluster, &mut work, args).await?;
    Ok(vec![before, during, span("after, with compaction", &mut work, rate, wait(COMPACTION)).await?])
}

/// Measures only during the purge.
pub async fn measure_during(cluster: &Cluster, dir: &Path, args: &Args) -> Result<Span, BenchError> {
    let mut work = prepare(cluster, dir, args).await?;
    rest(cluster).await?;
    span("warm-up", &mut work, args.rate, wait(Duration::from_secs(args.warm_up))).await?;
    purge(cluster, &mut work, args).await
}

/// Loads the crossings, and returns an endless series of their travellers' inspections, each with its lane.
async fn prepare(
    cluster: &Cluster,
    dir: &Path,
    args: &Args,
) -> Result<impl Iterator<Item = (Client, v1::InspectRequest)> + use<>, BenchError> {
    let border = Border::new(BorderConfig { seed: args.seed, people: args.expired as usize, days: 1 });
    let file = dir.join("purge.ndjson");
    load(cluster, &file, "import --format ndjson", "lookouts", border.lookouts()).await?;
    let calls: Vec<_> = border.calls().map(|call| call.crossing).collect();
    let travellers = calls.iter().flat_map(|call| call.travellers.iter().map(move |one| (call, one)));
    let (expired, kept) = (args.expired as usize, args.kept as usize);
    let rows = travellers.cycle().take(expired + kept).enumerate().map(|(number, (call, one))| {
        let weeks_ago = if number < expired { WEEKS_AGO } else { 1 + (number / expired) as u32 % KEPT_WEEKS };
        let mut row = crossing(number, call.clone(), one, weeks_ago);
        row["class_of_admission"] = "LPR".into();
        row
    });
    load(cluster, &file, "crossing load", "history", rows).await?;
    settle(cluster).await?;

    let lanes = (0..LANES).map(|number| client(cluster, number)).collect::<Result<Vec<_>, _>>()?;
    Ok(lanes.into_iter().cycle().zip(calls.into_iter().map(inspect_request).cycle()))
}

/// An activity that purges nothing.
async fn wait(time: Duration) -> Result<u64, BenchError> {
    sleep(time).await;
    Ok(0)
}

async fn purge(
    cluster: &Cluster,
    work: &mut impl Iterator<Item = (Client, v1::InspectRequest)>,
    args: &Args,
) -> Result<Span, BenchError> {
    let command = async {
        let certificate: Value = cluster.run(&["retention", "purge", "--yes", "--reason", "benchmark"]).await?;
        Ok(certificate["counts"][0]["records"].as_u64().unwrap_or(0))
    };
    let mut during = span("purge", work, args.rate, command).await?;
    during.errors += during.purged.abs_diff(args.expired.into());
    Ok(during)
}

async fn span(
    name: &'static str,
    work: &mut impl Iterator<Item = (Client, v1::InspectRequest)>,
    per_second: u32,
    activity: impl Future<Output = Result<u64, BenchError>>,
) -> Result<Span, BenchError> {
    let _window = measuring(name);
    let (begun, mut pace, mut tasks) = (Instant::now(), interval(Duration::from_secs(1) / per_second), JoinSet::new());
    let mut activity = std::pin::pin!(activity);
    let purged = loop {
        let due = tokio::select! {
            purged = &mut activity => break purged?,
            due = pace.tick() => due,
        };
        if let Some((lane, call)) = work.next() {
            tasks.spawn(async move { (lane.inspect(call).await.is_ok_and(|answer| !answer.partial), due.elapsed()) });
        }
    };
    let (seconds, mut took, mut errors) = (begun.elapsed().as_secs_f64(), latencies()?, 0);
    for (is_complete, time) in tasks.join_all().await {
        took.saturating_record(time.as_micros() as u64);
        errors += u64::from(!is_complete);
    }
    Ok(Span { name, seconds, purged, inspections: took.len(), latency_ms: Latency::of(&took), errors })
}

/// The table, with each span's p99 also as a multiple of the p99 before the purge.
pub fn to_text(spans: &[Span]) -> String {
    let row = |it: &Span| {
        let Latency { p50, p99, .. } = it.latency_ms;
        let [seconds, p50, p99, ratio] = [it.seconds, p50, p99, p99 / spans[0].latency_ms.p99].map(figure);
        let [purged, inspections, errors] = [it.purged, it.inspections, it.errors].map(|count| count.to_string());
        [it.name.to_string(), seconds, purged, inspections, p50, p99, ratio, errors]
    };
    let head = ["", "seconds", "purged", "inspections", "p50 ms", "p99 ms", "p99 ratio", "errors"];
    table("A purge beside primary inspections", head, &spans.iter().map(row).collect::<Vec<_>>())
}
