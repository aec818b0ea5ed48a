//! Primary inspections on a small generated data set (the border): latency at a low rate, and the highest rate that
//! meets the p99 objective.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use client::{Client, v1};
use futures_util::future::join_all;

use super::capacity::Search;
use super::figures::Quantity::{Failed, IdleCpuMs, NodeCpuMs, P50FromSendMs, P50Ms, P99Ms, PerSecond};
use super::{Build, CLIENTS, LONG, Row};
use crate::args::Args;
use crate::border::{LANES, at_rate, load_all, shuffled_calls};
use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::{figure, measuring, note};
use crate::prepared::Recipe;
use crate::settle::{rest, rest_after_writes};

pub(super) const LOW_RATE: u32 = 50;
const P99_MAX_MS: f64 = 150.0;
/// Length of the closed loop that finds the saturation rate.
const SATURATE: Duration = Duration::from_secs(2);
/// The search for the capacity starts at this share of that rate.
const FIRST_GUESS: f64 = 0.85;

/// The settings that a loaded border depends on.
pub(super) fn border_of(args: &Args) -> String {
    format!("border {}, crossings {}", args.border, args.crossings)
}

/// Loads the border of `--border`, and waits until the nodes are at rest.
pub(super) async fn load_border(cluster: &Cluster, args: &Args) -> Result<(), BenchError> {
    for loaded in load_all(cluster, cluster.dir(), args.small_border(), args.crossings).await? {
        loaded.require_all()?;
    }
    rest_after_writes(cluster).await
}

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let (args, recipe) = (build.args, Recipe::new("border", border_of(build.args)));
    let cluster = match build.store.resume::<()>(&recipe).await? {
        Some((cluster, ())) => cluster,
        None => {
            let cluster = build.store.start(&recipe).await?;
            load_border(&cluster, args).await?;
            build.store.keep(&recipe, &cluster, &()).await?;
            cluster
        }
    };
    let calls = shuffled_calls(args.small_border(), 1);
    let mut calls = calls.iter().cycle().cloned();
    let lanes = (0..LANES).map(|number| client(&cluster, number)).collect::<Result<Vec<_>, _>>()?;
    rest(&cluster).await?;
    if build.wants(&[Row::Latency]) {
        idle(build, &cluster).await?;
    }
    at_rate(&lanes, &mut calls, LOW_RATE, args.warm_up).await?;
    if build.wants(&[Row::Latency]) {
        latency(build, "latency", &cluster, &lanes, &mut calls).await?;
    }
    if !build.wants(&[Row::Capacity]) {
        return Ok(());
    }
    let (window, before) = (measuring(&build.named("saturation")), cluster.cpu_seconds()?);
    let Loops { answered, per_second, .. } = closed_loops(&lanes, &mut calls, CLIENTS, SATURATE).await;
    drop(window);
    let each = (cluster.cpu_seconds()? - before) * 1e3 / answered;
    build.record("saturation", [(PerSecond, per_second), (NodeCpuMs, each)])?;

    let (mut search, mut best_p99) = (Search::new(per_second * FIRST_GUESS), f64::NAN);
    while let Some(per_second) = search.rate() {
        rest(&cluster).await?;
        let _window = measuring(&build.named(&format!("capacity-{per_second}")));
        let rate = at_rate(&lanes, &mut calls, per_second, args.seconds).await?;
        note(format!("{per_second} a second: p99 {} ms, {} failed", figure(rate.latency_ms.p99), rate.errors));
        let has_passed = rate.errors == 0 && rate.latency_ms.p99 < P99_MAX_MS;
        search.tried(per_second, has_passed);
        if has_passed {
            best_p99 = rate.latency_ms.p99;
        }
    }
    build.record("capacity", [(PerSecond, f64::from(search.best())), (P99Ms, best_p99)])
}

/// Measures the nodes' CPU without requests. The CPU of an inspection at the low rate includes its share of this.
async fn idle(build: &mut Build<'_>, cluster: &Cluster) -> Result<(), BenchError> {
    let (_window, begun, before) = (measuring(&build.named("border-idle")), Instant::now(), cluster.cpu_seconds()?);
    tokio::time::sleep(Duration::from_secs(build.args.seconds)).await;
    let per_second = (cluster.cpu_seconds()? - before) * 1e3 / begun.elapsed().as_secs_f64();
    build.record("border", [(IdleCpuMs, per_second)])
}

/// Measures inspections at the low rate.
pub(super) async fn latency(
    build: &mut Build<'_>,
    work: &str,
    cluster: &Cluster,
    lanes: &[Client],
    calls: impl Iterator<Item = v1::InspectRequest>,
) -> Result<(), BenchError> {
    let (_window, before) = (measuring(&build.named(work)), cluster.cpu_seconds()?);
    let rate = at_rate(lanes, calls, LOW_RATE, LONG * build.args.seconds).await?;
    let values = [
        (P50Ms, rate.latency_ms.p50),
        (P50FromSendMs, rate.from_send_ms.p50),
        (P99Ms, rate.latency_ms.p99),
        (Failed, rate.errors as f64),
        (NodeCpuMs, (cluster.cpu_seconds()? - before) * 1e3 / rate.answered as f64),
    ];
    build.record(work, values)
}

/// The results of a run of closed loops. Each loop sends its next request when the previous one is answered.
pub(super) struct Loops {
    /// Complete answers.
    pub answered: f64,
    pub per_second: f64,
    /// Errors, and answers that left something unchecked.
    pub failed: f64,
}

/// Runs a number of closed loops over some lanes.
pub(super) async fn closed_loops(
    lanes: &[Client],
    calls: impl Iterator<Item = v1::InspectRequest>,
    loops: u16,
    time: Duration,
) -> Loops {
    let (begun, calls) = (Instant::now(), RefCell::new(calls));
    let next = || calls.borrow_mut().next().filter(|_| begun.elapsed() < time);
    let loops = lanes.iter().cycle().take(loops.into()).map(async |lane| {
        let (mut sent, mut answered) = (0_u32, 0_u32);
        while let Some(call) = next() {
            sent += 1;
            answered += u32::from(lane.inspect(call).await.is_ok_and(|answer| answer.unchecked.is_empty()));
        }
        (sent, answered)
    });
    let counts = join_all(loops).await;
    let sent = f64::from(counts.iter().map(|count| count.0).sum::<u32>());
    let answered = f64::from(counts.iter().map(|count| count.1).sum::<u32>());
    Loops { answered, per_second: answered / begun.elapsed().as_secs_f64(), failed: sent - answered }
}
