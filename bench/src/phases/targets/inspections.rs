//! Primary inspections on a small border: latency at a low rate, and the highest rate that meets the p99 objective.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use client::{Client, v1};
use futures_util::future::join_all;

use super::figures::Quantity::{Failed, NodeCpuMs, P50FromSendMs, P50Ms, P99Ms, PerSecond};
use super::{Build, CLIENTS, Row};
use crate::clients::client;
use crate::error::BenchError;
use crate::output::{figure, measuring, note};
use crate::phases::lane::{LANES, at_rate, load_all, shuffled_calls};
use crate::settle::{rest, rest_after_writes};

/// Inspections a second.
pub const CAPACITY_TARGET: u32 = 600;
const LOW_RATE: u32 = 50;
const P99_MAX_MS: f64 = 150.0;
/// Length of the closed loop that finds the saturation rate.
const SATURATE: Duration = Duration::from_secs(2);

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let (args, cluster) = (build.args, build.cluster("targets-border").await?);
    load_all(&cluster, build.dir, args.small_border(), args.crossings).await?;
    let calls = shuffled_calls(args.small_border(), 1);
    let mut calls = calls.iter().cycle().cloned();
    let lanes = (0..LANES).map(|number| client(&cluster, number)).collect::<Result<Vec<_>, _>>()?;
    rest_after_writes(&cluster).await?;
    at_rate(&lanes, &mut calls, LOW_RATE, args.warm_up).await?;
    if build.wants(&[Row::Latency]) {
        measuring(&build.named("latency"));
        let before = cluster.cpu_seconds()?;
        let rate = at_rate(&lanes, &mut calls, LOW_RATE, args.seconds).await?;
        let values = [
            (P50Ms, rate.latency_ms.p50),
            (P50FromSendMs, rate.from_send_ms.p50),
            (P99Ms, rate.latency_ms.p99),
            (Failed, rate.errors as f64),
            (NodeCpuMs, (cluster.cpu_seconds()? - before) * 1e3 / rate.answered as f64),
        ];
        build.record("latency", values)?;
    }
    if !build.wants(&[Row::Capacity]) {
        return Ok(());
    }
    measuring(&build.named("saturation"));
    let (begun, before) = (Instant::now(), cluster.cpu_seconds()?);
    let answered = saturate(&lanes, &mut calls).await;
    let (saturation, cpu) = (answered / begun.elapsed().as_secs_f64(), cluster.cpu_seconds()? - before);
    build.record("saturation", [(PerSecond, saturation), (NodeCpuMs, cpu * 1e3 / answered)])?;
    for per_second in steps(saturation) {
        rest(&cluster).await?;
        measuring(&build.named(&format!("capacity-{per_second}")));
        let rate = at_rate(&lanes, &mut calls, per_second, args.seconds).await?;
        if rate.errors == 0 && rate.latency_ms.p99 < P99_MAX_MS {
            return build.record("capacity", [(PerSecond, f64::from(per_second)), (P99Ms, rate.latency_ms.p99)]);
        }
        note(format!("{per_second} a second: p99 {} ms, {} failed", figure(rate.latency_ms.p99), rate.errors));
    }
    note("no rate that was tried meets the objective");
    build.record("capacity", [(PerSecond, 0.0)])
}

/// Runs closed loops and counts their complete answers.
async fn saturate(lanes: &[Client], calls: impl Iterator<Item = v1::InspectRequest>) -> f64 {
    let (begun, calls) = (Instant::now(), RefCell::new(calls));
    let next = || calls.borrow_mut().next().filter(|_| begun.elapsed() < SATURATE);
    let loops = lanes.iter().cycle().take(CLIENTS.into()).map(async |lane| {
        let mut answered = 0_u32;
        while let Some(call) = next() {
            answered += u32::from(lane.inspect(call).await.is_ok_and(|answer| answer.unchecked.is_empty()));
        }
        answered
    });
    f64::from(join_all(loops).await.iter().sum::<u32>())
}

/// The rates to try, highest first. The target is one of them if it is in reach, so that coarse steps cannot miss it.
fn steps(saturation: f64) -> Vec<u32> {
    let mut rates = [0.9, 0.75, 0.55, 0.3].map(|share| ((saturation * share).round() as u32).max(1)).to_vec();
    rates.extend((saturation >= f64::from(CAPACITY_TARGET)).then_some(CAPACITY_TARGET));
    rates.sort_by_key(|rate| std::cmp::Reverse(*rate));
    rates.dedup();
    rates
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_descend_and_include_a_reachable_target() {
        assert_eq!(steps(1_000.0), [900, 750, 600, 550, 300]);
        assert_eq!(steps(200.0), [180, 150, 110, 60]);
        assert_eq!(steps(0.0), [1]);
    }
}
