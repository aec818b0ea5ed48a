//! `day`: replays the generated border's day in compressed time, scaled so that the busiest hour uses a third of the
//! machine's capacity. Three inland nodes and one port node serve it, while `faults.rs` injects as many faults as a
//! year might bring.

mod ceiling;
mod faults;
mod picture;
mod port;
mod receipts;
mod tally;

use std::path::Path;
use std::time::Duration;

use client::{Client, ClientError, as_advised, v1};
use generator::border::{Border, BorderConfig, Call, Why};
use serde::Serialize;
use serde::de::IgnoredAny;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::args::Args;
use crate::border::{inspect_request, load_all, time_of};
use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::{figure, measuring, note};
use crate::settle::settle;
use crate::work::Supply;
use ceiling::Ceiling;
use port::Port;
use receipts::{audit_from_now, without_event};
use tally::{Done, Tally, Who};

/// Clients that share the calls inland.
const LANES: usize = 24;
/// One call in this many is at the port.
pub const PORT_SHARE: usize = 10;
/// The ratio of the capacity to the busiest hour's rate.
const HEADROOM: f64 = 3.0;
/// The interval between new lookouts.
const LOOKOUT_EVERY: Duration = Duration::from_millis(500);
const DAY_MS: u64 = 24 * 3_600_000;
const AUDIT_DEADLINE: Duration = Duration::from_secs(30);

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Day {
    ceiling: Ceiling,
    #[serde(flatten)]
    tally: Tally,
    /// The number of calls with a traveller who is listed under exactly the presented name.
    wanted: usize,
    /// How many of those calls wrongly referred nobody.
    missed: usize,
    answers_without_event: usize,
}

impl Day {
    /// Calls that failed, and answers that were wrong.
    pub fn errors(&self) -> u64 {
        (self.tally.failed() + self.missed + self.answers_without_event) as u64
    }
}

/// Replays the day and writes a chart of it as SVG. The cluster must keep backups and run in its own network namespace.
pub async fn measure(cluster: &mut Cluster, dir: &Path, supply: &Supply, args: &Args) -> Result<Day, BenchError> {
    let port = Port::open(cluster).await?;
    let border = Border::new(BorderConfig { seed: args.seed, people: args.persons as usize, days: 1 });
    load_all(cluster, dir, border, args.crossings).await?;
    let calls: Vec<Call> = border.calls().collect();
    settle(cluster).await?;
    let ceiling = Ceiling::measure(cluster, &port, &calls, args).await?;
    settle(cluster).await?;

    let length = Duration::from_secs(args.minutes * 60);
    let times: Vec<f64> =
        calls.iter().map(|call| (time_of(&call.crossing).0 % DAY_MS) as f64 / DAY_MS as f64).collect();
    let due = schedule(&times, length, ceiling.per_second / HEADROOM);
    note(format!("{} calls in {} minutes", due.len(), args.minutes));
    let (auditor, first_event) = audit_from_now(cluster, AUDIT_DEADLINE).await?;
    let lanes = (0..LANES).map(|number| client(cluster, number)).collect::<Result<Vec<_>, _>>()?;
    let (agency, begun, window) = (client(cluster, 0)?, Instant::now(), measuring("day"));
    let (mut done, entered, faults) = tokio::try_join!(
        async { Ok(travellers(&lanes, &port.lane, &calls, due, begun).await) },
        async { Ok(lookouts(&agency, supply, length, begun).await) },
        faults::inject(cluster, &port, length, begun),
    )?;
    drop(window);
    done.extend(entered);

    port.handed_over().await?;
    cluster.run::<IgnoredAny>(&["audit", "verify"]).await?;
    let answers = || done.iter().filter_map(|it| it.answer.as_ref().ok()?.as_ref());
    let receipts = answers().map(|answer| answer.receipt.clone()).collect();
    let svg = picture::draw(&done, &faults, length);
    std::fs::write(&args.picture, svg).map_err(|error| BenchError::path(&args.picture, error))?;
    note(format!("the picture is {}", args.picture.display()));
    Ok(Day {
        ceiling,
        tally: Tally::of(&done, &faults, length)?,
        wanted: answers().filter(|answer| answer.is_wanted).count(),
        missed: answers().filter(|answer| answer.is_wanted && !answer.refers).count(),
        answers_without_event: without_event(&auditor, first_event, receipts).await?,
    })
}

/// Schedules the calls, given their times as fractions of a day, so that the busiest hour has `peak` calls per second.
/// If there are too few calls for that rate, each is repeated until the next one is due.
fn schedule(times: &[f64], length: Duration, peak: f64) -> Vec<(Duration, usize)> {
    let in_hour = |hour: u32| times.iter().filter(|time| (*time * 24.0) as u32 == hour).count();
    let repeats = peak * length.as_secs_f64() / 24.0 / (0..24).map(in_hour).max().unwrap_or(1).max(1) as f64;
    let due = |number: usize| {
        let position = number as f64 / repeats;
        let (time, next) = (times.get(position as usize)?, times.get(position as usize + 1).unwrap_or(&1.0));
        Some((length.mul_f64(time + (next - time) * position.fract()), position as usize))
    };
    (0..).map_while(due).collect()
}

/// The relevant parts of a lane's answer.
#[derive(Debug)]
struct Answer {
    receipt: String,
    is_wanted: bool,
    refers: bool,
    by_an_island: bool,
}

async fn travellers(
    lanes: &[Client],
    port: &Client,
    calls: &[Call],
    schedule: Vec<(Duration, usize)>,
    begun: Instant,
) -> Vec<Done> {
    let mut tasks = JoinSet::new();
    for (number, (due, call)) in schedule.into_iter().enumerate() {
        let Call { crossing, truth } = calls[call].clone();
        let (who, lane) = match number % PORT_SHARE {
            0 => (Who::Port, port.clone()),
            _ => (Who::Inland, lanes[number % lanes.len()].clone()),
        };
        sleep_until(begun + due).await;
        tasks.spawn(async move {
            let request = inspect_request(crossing);
            let answered = lane.inspect(request.clone()).await;
            let checked = answered.as_ref().map_err(code).and_then(|answer| complete_answer(answer, &truth));
            let mut done = vec![Done::now(who, begun, due, checked.map(Some))];
            // Only inland crossings are timed: a port that is cut off (an island) queues its crossings for later
            // delivery.
            if let (Ok(answer), Who::Inland) = (answered, who) {
                let decided = begun.elapsed();
                let recorded = lane.dispose(as_advised(request, &answer)).await;
                done.push(Done::now(Who::Crossing, begun, decided, written(recorded)));
            }
            done
        });
    }
    tasks.join_all().await.into_iter().flatten().collect()
}

fn complete_answer(answer: &v1::InspectResponse, truth: &[generator::border::Truth]) -> Result<Answer, String> {
    if answer.partial {
        return Err("partial".to_string());
    }
    Ok(Answer {
        receipt: answer.audit.as_ref().map(|audit| audit.receipt.clone()).unwrap_or_default(),
        is_wanted: truth.iter().any(|truth| truth.why == Why::Exact),
        refers: answer.refer,
        by_an_island: answer.as_of.as_ref().is_some_and(|as_of| as_of.mode == "island"),
    })
}

async fn lookouts(agency: &Client, supply: &Supply, length: Duration, begun: Instant) -> Vec<Done> {
    let mut entered = JoinSet::new();
    for due in (0..).map(|number| LOOKOUT_EVERY * number).take_while(|due| *due < length) {
        let (agency, lookout) = (agency.clone(), supply.lookout());
        sleep_until(begun + due).await;
        entered.spawn(async move {
            let created = agency.create_lookout(lookout).await;
            Done::now(Who::Agency, begun, due, written(created))
        });
    }
    entered.join_all().await
}

fn code(error: &ClientError) -> String {
    error.code.clone()
}

fn written<T>(result: Result<T, ClientError>) -> Result<Option<Answer>, String> {
    result.map(|_| None).map_err(|error| error.code)
}

/// Formats the results as tables.
pub fn to_text(Day { ceiling, tally, wanted, missed, answers_without_event }: &Day) -> String {
    format!(
        "{}\n\nThe busiest hour had {} primaries a second. Of {wanted} calls about somebody wanted, {missed} referred nobody; \
         {answers_without_event} answers have no event.\n{}",
        tally.to_text(),
        figure(ceiling.per_second / HEADROOM),
        ceiling.to_text()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_busiest_hour_has_the_rate_that_is_asked_for_and_the_others_keep_their_share() {
        let hour = |hour: u32, calls: u32| {
            (0..calls).map(move |it| (f64::from(hour) + f64::from(it) / f64::from(calls)) / 24.0 + 1e-9)
        };
        let times: Vec<f64> = hour(0, 100).chain(hour(1, 400)).chain(hour(2, 100)).collect();
        for peak in [4, 100] {
            let due = schedule(&times, Duration::from_secs(240), f64::from(peak));
            let within = |hour: u64| due.iter().filter(|(due, _)| due.as_secs() / 10 == hour).count() as i32;
            assert!((within(1) - peak * 10).abs() <= 1 && (within(0) - peak * 10 / 4).abs() <= 1, "{peak}");
            assert!(due.is_sorted());
        }
    }
}
