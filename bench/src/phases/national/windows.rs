//! The timed windows: no load, the peak of travellers, and changes that every port must receive.

use std::time::Duration;

use client::{Client, v1};
use kit::cpu_seconds;
use raft::Followed;
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::stand_ins::StandIns;
use crate::args::Args;
use crate::clients::client;
use crate::cluster::{Cluster, NODES, cpu_of};
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::measuring;
use crate::phases::users::shift::{Calls, inspect, tallies};
use crate::schedule::when_due;
use crate::settle::rest;
use crate::work::Supply;

/// The sampling interval for the staleness of the ports' copies.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(230);
/// New lookouts, one in each period, and how often the ports are checked for one.
const CHANGES: u32 = 15;
const CHANGE_PERIOD: Duration = Duration::from_millis(1_030);
const CHANGE_POLL_INTERVAL: Duration = Duration::from_millis(5);
const CHANGE_MAX: Duration = Duration::from_secs(10);

/// What a window used, per second.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Usage {
    pub seconds: f64,
    /// Summed over the three core nodes.
    pub core_cpu_ms: f64,
    pub port_cpu_ms: f64,
    /// The CPU time of the lanes and the stand-ins.
    pub own_cpu_ms: f64,
    /// The bytes that an average stand-in port received, without TLS and HTTP/2 overhead. NaN if there are no
    /// stand-ins.
    pub port_bytes: f64,
}

/// A window without requests.
#[derive(Debug, Serialize)]
pub struct Idle {
    pub usage: Usage,
    /// The greatest observed age of any stand-in's copy of the directory.
    pub staleness_ms: f64,
}

/// A window of inspections with their dispositions, at a fixed rate.
#[derive(Debug, Serialize)]
pub struct Peak {
    pub usage: Usage,
    pub staleness_ms: f64,
    pub travellers: u32,
    pub calls: Vec<Calls>,
}

impl Peak {
    pub fn errors(&self) -> u64 {
        self.calls.iter().map(Calls::errors).sum()
    }
}

/// New lookouts in a quiet cluster.
#[derive(Debug, Serialize)]
pub struct Changes {
    pub usage: Usage,
    pub count: u32,
    /// The time from sending a lookout until the last stand-in has it.
    pub everywhere_ms: Latency,
}

/// The counters at a window's start.
struct Meter {
    begun: Instant,
    counters: [f64; 4],
}

pub struct Windows<'a> {
    pub cluster: &'a Cluster,
    pub args: &'a Args,
    pub ports: StandIns,
}

impl Windows<'_> {
    fn meter(&self) -> Result<Meter, BenchError> {
        let (core, port) = self.cluster.nodes().split_at(NODES);
        let bytes = self.ports.followed().map(|port| port.bytes).sum::<u64>() as f64 / self.ports.count() as f64;
        let counters = [cpu_of(core)? * 1e3, cpu_of(port)? * 1e3, cpu_seconds(std::process::id())? * 1e3, bytes];
        Ok(Meter { begun: Instant::now(), counters })
    }

    fn since(&self, start: &Meter) -> Result<Usage, BenchError> {
        let (now, seconds) = (self.meter()?, start.begun.elapsed().as_secs_f64());
        let [core_cpu_ms, port_cpu_ms, own_cpu_ms, port_bytes] =
            [0, 1, 2, 3].map(|at: usize| (now.counters[at] - start.counters[at]) / seconds);
        Ok(Usage { seconds, core_cpu_ms, port_cpu_ms, own_cpu_ms, port_bytes })
    }

    /// Waits for `--seconds`, and returns the greatest age of a stand-in's copy meanwhile, in milliseconds.
    async fn watch(&self) -> f64 {
        let (until, mut worst) = (Instant::now() + self.args.times().1, Duration::ZERO);
        while Instant::now() < until {
            worst = self.ports.followed().filter_map(|port| port.staleness).fold(worst, Duration::max);
            sleep_until(until.min(Instant::now() + SAMPLE_INTERVAL)).await;
        }
        worst.as_secs_f64() * 1e3
    }

    pub async fn idle(&self, name: &str) -> Result<Idle, BenchError> {
        rest(self.cluster).await?;
        sleep(self.args.times().0).await;
        let (_window, start) = (measuring(&format!("idle-{name}")), self.meter()?);
        let staleness_ms = self.watch().await;
        Ok(Idle { usage: self.since(&start)?, staleness_ms })
    }

    /// Measures inspections at the peak rate. The calls, one for each party of travellers, go to the lanes in turn.
    pub async fn peak(
        &self,
        name: &str,
        lanes: &[Client],
        calls: &mut impl Iterator<Item = v1::InspectRequest>,
    ) -> Result<Peak, BenchError> {
        let ((warm_up, time), rate) = (self.args.times(), self.args.national.travellers);
        let mut parties = lanes.iter().cycle().zip(calls);
        Plan::of(&mut parties, rate, warm_up).send().await?;
        let plan = Plan::of(&mut parties, rate, time);
        let travellers = plan.travellers;
        let (_window, start) = (measuring(name), self.meter()?);
        let (calls, staleness_ms) = tokio::join!(plan.send(), self.watch());
        Ok(Peak { usage: self.since(&start)?, staleness_ms, travellers, calls: calls? })
    }

    pub async fn changes(&self, supply: &Supply) -> Result<Changes, BenchError> {
        let (officer, mut took) = (client(self.cluster, 0)?, latencies()?);
        officer.who_am_i().await?;
        rest(self.cluster).await?;
        let (_window, start) = (measuring("changes"), self.meter()?);
        for turn in 1..=CHANGES {
            let (before, sent) = (Vec::from_iter(self.ports.followed().map(|port| progress(&port))), Instant::now());
            let (created, arrived) = tokio::join!(officer.create_lookout(supply.lookout()), self.until_beyond(&before));
            created?;
            took.saturating_record(arrived?.duration_since(sent).as_micros() as u64);
            sleep_until(start.begun + CHANGE_PERIOD * turn).await;
        }
        Ok(Changes { usage: self.since(&start)?, count: CHANGES, everywhere_ms: Latency::of(&took) })
    }

    /// Waits until every stand-in has both received rows and advanced in a records group since `before`, and returns
    /// that moment. In a quiet cluster only the new lookout causes both.
    async fn until_beyond(&self, before: &[(u64, u64)]) -> Result<Instant, BenchError> {
        let (until, mut reached) = (Instant::now() + CHANGE_MAX, 0);
        while Instant::now() < until {
            let pairs = self.ports.followed_from(reached).map(|port| progress(&port)).zip(&before[reached..]);
            reached += pairs.take_while(|(now, then)| now.0 > then.0 && now.1 > then.1).count();
            if reached == before.len() {
                return Ok(Instant::now());
            }
            sleep(CHANGE_POLL_INTERVAL).await;
        }
        Err(BenchError::Cluster(format!("a new lookout has not reached all ports within {} s", CHANGE_MAX.as_secs())))
    }
}

/// The sum of a port's applied log indexes in the records groups, and the number of rows that it has received other
/// than sessions and quotas.
fn progress(port: &Followed) -> (u64, u64) {
    let positions = port.applied.iter().filter(|(group, _)| group.is_records()).map(|(_, index)| index);
    (positions.sum(), port.rows - port.station_rows)
}

/// Parties of travellers, each with its lane and the time at which its first traveller is due.
pub struct Plan {
    pub travellers: u32,
    parties: Vec<(Duration, (Client, v1::InspectRequest))>,
}

impl Plan {
    /// Takes the parties that fill a time at a rate of travellers.
    pub fn of<'a>(
        parties: &mut impl Iterator<Item = (&'a Client, v1::InspectRequest)>,
        per_second: u32,
        time: Duration,
    ) -> Self {
        let (mut travellers, mut planned) = (0_u32, Vec::new());
        loop {
            let after = Duration::from_secs(travellers.into()) / per_second;
            if after >= time {
                break;
            }
            let Some((lane, call)) = parties.next() else { break };
            travellers += call.travellers.len().max(1) as u32;
            planned.push((after, (lane.clone(), call)));
        }
        Self { travellers, parties: planned }
    }

    /// Sends each party when it is due, counted from now, and returns how the calls went.
    pub async fn send(self) -> Result<Vec<Calls>, BenchError> {
        let (mut schedule, mut tasks) = (when_due(self.parties), JoinSet::new());
        while let Some((due, (lane, call))) = schedule.recv().await {
            tasks.spawn(inspect(lane, due, call));
        }
        tallies(tasks).await
    }
}
