//! `national --soak`: the national peak for a long time, beside list refreshes, backups and a purge. It reports for each
//! span of time what the nodes use and how fast they answer, and whether that stays flat.

mod flat;
mod jobs;
mod readings;
mod results;
mod timetable;

use client::Client;
use futures_util::future::try_join_all;
use generator::Population;
use serde::Serialize;
use tokio::time::{Instant, sleep_until};

use super::loading::Footprint;
use super::stand_ins::StandIns;
use super::windows::Plan;
use super::{Lanes, Size, noted};
use crate::args::Args;
use crate::border::shuffled_calls;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::note;
use crate::phases::day::PORT_SHARE;
use crate::phases::users::Roster;
use crate::phases::users::sessions::SignIns;
use crate::phases::users::shift::Calls;
use crate::settle::{rest, settle, until_pointed};
use flat::Trend;
use jobs::{Finished, Jobs};
use readings::{Gauge, Reading};
pub use results::to_text;
pub use timetable::Timetable;

/// What was measured in one span of time.
#[derive(Debug, Serialize)]
struct Span {
    from_second: u64,
    /// One for each traveller.
    crossings: u32,
    calls: Vec<Calls>,
    lowest: Reading,
}

impl Span {
    fn errors(&self) -> u64 {
        self.calls.iter().map(Calls::errors).sum()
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
    trends: Vec<Trend>,
    /// At the end.
    footprint: Footprint,
}

impl Soak {
    /// Failed calls and jobs. A figure that grows is a result, not an error.
    pub fn errors(&self) -> u64 {
        let jobs = self.jobs.iter().filter(|job| job.failure.is_some()).count();
        self.spans.iter().map(Span::errors).sum::<u64>() + jobs as u64
    }
}

/// A loaded cluster that keeps backups, and what is to be run on it.
pub(super) struct Setup<'a> {
    pub cluster: &'a Cluster,
    pub population: &'a Population,
    pub args: &'a Args,
    pub roster: Roster,
    pub size: Size,
    pub timetable: Timetable,
}

/// Adds the other ports, signs the users in, and runs the timetable.
pub(super) async fn measure(setup: Setup<'_>) -> Result<Soak, BenchError> {
    let Setup { cluster, population, args, roster, size, timetable } = setup;
    let jobs = Jobs::prepare(cluster, population, args).await?;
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
    let begun = Instant::now();
    // Each span has its own future, so that calls which are late in one span do not hold back those of the next.
    let spans = plans.into_iter().enumerate().map(|(number, plan)| async move {
        let (from, crossings) = (timetable.start_of(number), plan.travellers);
        sleep_until(begun + from).await;
        let (calls, lowest) = tokio::try_join!(plan.send(), gauge.lowest(timetable.span))?;
        Ok::<_, BenchError>(noted("span", Span { from_second: from.as_secs(), crossings, calls, lowest }))
    });
    let (spans, jobs) = tokio::try_join!(try_join_all(spans), async { Ok(jobs.run(timetable, begun).await) })?;
    let (trends, footprint) = (results::trends(&before, &spans), Footprint::of(cluster)?);
    Ok(Soak { size, span_seconds: timetable.span.as_secs(), before, spans, jobs, trends, footprint })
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
