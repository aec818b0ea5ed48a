//! `national --soak`: the national peak for a long time, beside list refreshes, backups and a purge. It reports for each
//! span of time what the nodes use and how fast they answer, and whether that stays flat.

mod flat;
mod jobs;
mod progress;
mod readings;
mod results;
mod timetable;

use std::path::Path;

use client::Client;
use futures_util::TryStreamExt;
use futures_util::stream::FuturesOrdered;
use generator::Population;
use serde::Serialize;
use tokio::time::{Instant, sleep_until};

use super::loading::Footprint;
use super::stand_ins::StandIns;
use super::windows::Plan;
use super::{Lanes, Size};
use crate::args::Args;
use crate::border::shuffled_calls;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::headroom::file_bytes;
use crate::output::{by_code, note};
use crate::phases::day::PORT_SHARE;
use crate::phases::users::Roster;
use crate::phases::users::sessions::SignIns;
use crate::phases::users::shift::Calls;
use crate::settle::{rest, settle, until_pointed};
use flat::Trend;
use jobs::{Finished, Jobs};
use progress::Progress;
use readings::{Extremes, Gauge, Reading};
pub use results::to_text;
pub use timetable::Timetable;

/// The run stops after a span in which more than one in this many calls failed.
const FAILED_ONE_IN: u64 = 10;

/// What was measured in one span of time.
#[derive(Debug, Serialize)]
struct Span {
    from_second: u64,
    /// One for each traveller.
    crossings: u32,
    calls: Vec<Calls>,
    lowest: Reading,
    /// The highest reading of any node's Raft log.
    largest_log: f64,
}

impl Span {
    fn errors(&self) -> u64 {
        self.calls.iter().map(Calls::errors).sum()
    }

    fn require_answers(&self) -> Result<(), BenchError> {
        let (failed, all) = (self.errors(), self.calls.iter().map(|it| it.calls).sum::<u64>());
        if failed * FAILED_ONE_IN > all {
            let codes = Vec::from_iter(self.calls.iter().map(|it| format!("{}: {}", it.name, by_code(&it.failed))));
            return Err(BenchError::Cluster(format!("{failed} of a span's {all} calls failed ({})", codes.join("; "))));
        }
        Ok(())
    }
}

/// The bytes in use at the end.
#[derive(Debug, Serialize)]
struct AtEnd {
    footprint: Footprint,
    backups: f64,
    /// Everything in the cluster's directory.
    all_files: f64,
}

impl AtEnd {
    fn of(cluster: &Cluster) -> Result<Self, BenchError> {
        let (footprint, backups) = (Footprint::of(cluster)?, file_bytes(&cluster.dir().join("backup-1"), &[])?);
        Ok(Self { footprint, backups, all_files: file_bytes(cluster.dir(), &[])? })
    }
}

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Soak {
    size: Size,
    span_seconds: u64,
    before: Reading,
    spans: Vec<Span>,
    jobs: Vec<Finished>,
    /// Why the run ended early. It then has no trends.
    stopped: Option<String>,
    trends: Vec<Trend>,
    /// None if it could not be read, as after a node has exited.
    at_end: Option<AtEnd>,
    /// `PORTCULLIS_JOURNAL_MIB`, if the nodes inherited it.
    journal_mib: Option<String>,
}

impl Soak {
    /// Failed calls and jobs, and an early end. A figure that grows is a result, not an error.
    pub fn errors(&self) -> u64 {
        let jobs = self.jobs.iter().filter(|job| job.failure.is_some()).count();
        self.spans.iter().map(Span::errors).sum::<u64>()
            + jobs as u64
            + u64::from(self.stopped.is_some() || self.at_end.is_none())
    }
}

/// A loaded cluster whose first node keeps backups, and what is to be run on it.
pub(super) struct Setup<'a> {
    pub cluster: &'a Cluster,
    /// Where the readings are saved.
    pub dir: &'a Path,
    pub population: &'a Population,
    pub args: &'a Args,
    pub roster: Roster,
    pub size: Size,
    pub timetable: Timetable,
}

/// Adds the other ports, signs the users in, and runs the timetable.
pub(super) async fn measure(setup: Setup<'_>) -> Result<Soak, BenchError> {
    let Setup { cluster, dir, population, args, roster, size, timetable } = setup;
    let progress = &Progress::create(dir)?;
    progress.record("size", &size);
    let jobs = Jobs::prepare(cluster, population, args, progress).await?;
    note(format!("signing in {} users", roster.accounts));
    let sign_ins = SignIns::new(cluster, roster)?;
    sign_ins.sign_in_idle().await?;
    settle(cluster).await?;
    until_pointed(cluster).await?;
    let _ports = StandIns::join(cluster, 1..roster.ports).await?;
    let lanes = Lanes::sign_in(cluster, &sign_ins, roster).await?;
    let plans = plan_spans(&lanes, timetable, args);
    rest(cluster).await?;

    note(format!("{} spans of {} s", timetable.spans, timetable.span.as_secs()));
    let gauge = &Gauge::of(cluster);
    let before = gauge.read().await?;
    progress.record("before", &before);
    let begun = Instant::now();
    // Each span has its own future, so that calls which are late in one span do not hold back those of the next.
    let planned = plans.into_iter().enumerate().map(|(number, plan)| async move {
        let (from, crossings) = (timetable.start_of(number), plan.travellers);
        sleep_until(begun + from).await;
        let (calls, extremes) = tokio::try_join!(plan.send(), gauge.watch(timetable.span, progress))?;
        let Extremes { lowest, largest_log } = extremes;
        Ok::<_, BenchError>(Span { from_second: from.as_secs(), crossings, calls, lowest, largest_log })
    });
    let mut planned = planned.collect::<FuturesOrdered<_>>();
    let (mut spans, mut finished) = (Vec::new(), [Vec::new(), Vec::new(), Vec::new()]);
    let measuring = async {
        while let Some(span) = planned.try_next().await? {
            progress.record("span", &span);
            let answered = span.require_answers();
            spans.push(span);
            answered?;
        }
        Ok::<_, BenchError>(())
    };
    let outcome = tokio::try_join!(measuring, jobs.run(timetable, begun, &mut finished));
    drop(planned);

    let stopped = outcome.err().map(|error| error.to_string()).inspect(|reason| progress.record("stopped", reason));
    let trends = if stopped.is_none() { results::trends(&before, &spans) } else { Vec::new() };
    let at_end = AtEnd::of(cluster).inspect_err(|error| note(format!("no sizes at the end: {error}"))).ok();
    let (jobs, journal_mib) = (finished.into_iter().flatten().collect(), std::env::var("PORTCULLIS_JOURNAL_MIB").ok());
    Ok(Soak { size, span_seconds: timetable.span.as_secs(), before, spans, jobs, stopped, trends, at_end, journal_mib })
}

/// The parties of each span. One in [`PORT_SHARE`] is inspected at the real port, and the others at the core nodes.
fn plan_spans(lanes: &Lanes, timetable: Timetable, args: &Args) -> Vec<Plan> {
    let mut turns: Vec<&Client> = Vec::new();
    for (at_core, at_port) in lanes.at_core.chunks(PORT_SHARE - 1).zip(lanes.at_port.iter().cycle()) {
        turns.extend(at_core);
        turns.push(at_port);
    }
    let calls = shuffled_calls(args.small_border(), 1);
    let mut parties = turns.into_iter().cycle().zip(calls.iter().cycle().cloned());
    (0..timetable.spans).map(|_| Plan::of(&mut parties, args.national.travellers, timetable.span)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{Latency, latencies};

    #[test]
    fn a_span_with_many_failed_calls_stops_the_run() {
        let stops = |count: u64| {
            let (failed, latency_ms) =
                ([("busy".to_string(), count)].into(), Latency::of(&latencies().expect("creates")));
            let calls = vec![Calls { name: "inspection", calls: 100, failed, latency_ms }];
            let span = Span { from_second: 0, crossings: 100, calls, lowest: Reading::default(), largest_log: 0.0 };
            span.require_answers().is_err()
        };
        assert_eq!([0, 10, 11].map(stops), [false, false, true]);
    }
}
