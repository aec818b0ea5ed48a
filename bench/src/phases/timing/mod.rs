//! `timing`: whether response time reveals hidden records (threat T03). In each row a caller asks about pairs of people
//! in random order: one has records that are hidden from the caller, and the other has none. No row times hidden
//! lookouts at a lane, which does not hide that someone is listed.

mod callers;
mod records;
mod rows;
mod statistics;

use std::path::Path;
use std::time::{Duration, Instant};

use generator::Rng;
use serde::Serialize;

use crate::args::Args;
use crate::cluster::{Cluster, Mode};
use crate::error::BenchError;
use crate::output::{figure, measuring, note, table};
use crate::phases::import;
use crate::run::RECORDS_GROUPS;
use crate::settle::{rest_after_writes, settle, until_pointed};
use crate::work::Supply;
use callers::Callers;
use records::{Pair, People};
pub use rows::TimingFlags;
use rows::{Call, Row};
pub(super) use statistics::median;
use statistics::{PValues, Summary, Times, are_enough};

/// The domain of this phase's random numbers.
const DOMAIN: u64 = 0x7469_6d65;
/// A row is precise if the interval of its median difference is within this distance of zero.
const PRECISE_US: f64 = 50.0;

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Timing {
    /// The row `screen-level-4` again, where earlier releases reported it.
    #[serde(flatten)]
    screen: Option<Summary>,
    cold: bool,
    /// A p-value below this is significant.
    threshold: f64,
    rows: Vec<Measured>,
}

#[derive(Debug, Serialize)]
struct Measured {
    row: String,
    #[serde(flatten)]
    summary: Summary,
    p: PValues,
    outcome: Outcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Outcome {
    NoDifference,
    /// No test is significant, but the interval leaves room for a difference above `PRECISE_US`.
    Imprecise,
    Differs,
    /// So few pairs were measured that no test could be significant.
    TooFewPairs,
    ControlDetected,
    ControlMissed,
}

impl Outcome {
    fn of(row: Row, summary: &Summary, p: &PValues, threshold: f64) -> Self {
        let (low, high) = summary.median_difference_us_between;
        match (row, p.any_below(threshold)) {
            _ if !are_enough(summary.pairs_of_names, threshold) => Self::TooFewPairs,
            (Row::Control, true) => Self::ControlDetected,
            (Row::Control, false) => Self::ControlMissed,
            (_, true) => Self::Differs,
            _ if low < -PRECISE_US || high > PRECISE_US => Self::Imprecise,
            _ => Self::NoDifference,
        }
    }

    fn is_failure(self) -> bool {
        matches!(self, Self::Differs | Self::TooFewPairs | Self::ControlMissed)
    }

    fn text(self) -> &'static str {
        match self {
            Self::NoDifference => "no difference",
            Self::Imprecise => "none found; imprecise",
            Self::Differs => "FAILED: differs",
            Self::TooFewPairs => "FAILED: too few pairs",
            Self::ControlDetected => "detected",
            Self::ControlMissed => "FAILED: not detected",
        }
    }
}

impl Timing {
    /// The number of rows that failed.
    pub fn errors(&self) -> u64 {
        self.rows.iter().filter(|it| it.outcome.is_failure()).count() as u64
    }
}

/// Measures on a cluster of its own in `dir`.
pub async fn measure(
    program: &Path,
    dir: &Path,
    list: &Path,
    supply: &Supply,
    args: &Args,
) -> Result<Timing, BenchError> {
    let (home, cold, (warm_up, time)) = (dir.join("timing"), args.timing.timing_cold, args.times());
    note("starting a cluster with a portal");
    let mut cluster = Cluster::start(program, &home, RECORDS_GROUPS, Mode::Portal).await?;
    crate::external_lanes::create(&cluster).await?;
    import::import(&cluster, "csv", list).await?;
    let (mut rng, mut people, mut prepared) = (Rng::new(args.seed, DOMAIN, 0), People::new(supply), Vec::new());
    for row in args.timing.rows() {
        note(format!("storing the records of {}", row.name()));
        let pairs = people.pairs(row.stored(), &mut rng);
        records::store(&cluster, &dir.join("timing.ndjson"), row, &pairs).await?;
        prepared.push((row, pairs));
    }
    settle(&cluster).await?;
    rest_after_writes(&cluster).await?;
    if cold {
        drop(cluster);
        cluster = Cluster::resume(program, &home, Mode::Portal).await?;
    }
    until_pointed(&cluster).await?;

    let (callers, threshold) = (Callers::of(&cluster)?, statistics::threshold(prepared.len()));
    let mut timing = Timing { screen: None, cold, threshold, rows: Vec::new() };
    for (row, pairs) in prepared {
        let probe = Probe { callers: &callers, call: row.call(), pairs: &pairs, is_once: cold };
        if !cold {
            probe.run(warm_up, &mut rng).await?;
        }
        let window = measuring(&format!("timing {}", row.name()));
        let samples = probe.run(time, &mut rng).await?;
        drop(window);
        if let Some(pair) = pairs.first() {
            callers.require_hidden(&cluster, row.call(), &pair.hidden).await?;
        }
        // A stream of its own, since the number of draws above depends on the machine's speed.
        let mut resampling = Rng::new(args.seed, DOMAIN, 1);
        let (summary, p) = (Summary::of(&samples, &mut resampling), PValues::of(&samples, &mut resampling));
        if row == Row::ScreenLevel4 {
            timing.screen = Some(summary.clone());
        }
        timing.rows.push(Measured { row: row.name(), outcome: Outcome::of(row, &summary, &p, threshold), summary, p });
    }
    Ok(timing)
}

/// The queries of one row.
struct Probe<'a> {
    callers: &'a Callers,
    call: Call,
    pairs: &'a [Pair],
    /// Whether to stop after each pair was asked about once.
    is_once: bool,
}

impl Probe<'_> {
    /// Goes through the pairs in turn until the time is over. Returns the samples of each pair that was reached.
    async fn run(&self, time: Duration, rng: &mut Rng) -> Result<Vec<Vec<Times>>, BenchError> {
        let (begun, mut samples) = (Instant::now(), vec![Vec::new(); self.pairs.len()]);
        let turns = if self.is_once { self.pairs.len() } else { usize::MAX };
        for (index, pair) in self.pairs.iter().enumerate().cycle().take(turns) {
            if begun.elapsed() >= time {
                break;
            }
            let (people, mut took, first) = ([&pair.hidden, &pair.absent], [0.0; 2], rng.below(2));
            for side in [first, 1 - first] {
                took[side] = self.callers.time(self.call, people[side]).await?;
            }
            samples[index].push(Times { hidden: took[0], absent: took[1] });
        }
        samples.retain(|times| !times.is_empty());
        Ok(samples)
    }
}

/// Formats the results as two tables.
pub fn to_text(timing: &Timing) -> String {
    let estimate = |value: f64, (low, high): (f64, f64)| format!("{value:.0} ({low:.0} to {high:.0})");
    let times = Vec::from_iter(timing.rows.iter().map(|Measured { row, summary: it, .. }| {
        [
            row.clone(),
            it.questions.to_string(),
            it.pairs_of_names.to_string(),
            format!("{} / {}", figure(it.median_hidden_ms), figure(it.median_absent_ms)),
            format!("{:.1} / {:.1}", it.overruns_hidden_percent, it.overruns_absent_percent),
            estimate(it.difference_us, it.difference_us_between),
            estimate(it.median_difference_us, it.median_difference_us_between),
        ]
    }));
    let tests = Vec::from_iter(timing.rows.iter().map(|it| {
        let [means, medians, distribution, modulo, overruns] = it.p.all().map(|p| format!("{p:.5}"));
        [it.row.clone(), means, medians, distribution, modulo, overruns, it.outcome.text().to_string()]
    }));
    let state = if timing.cold { "after a restart" } else { "warm" };
    let title = format!("Time of an answer, {state}: hidden / absent, and their difference with its 95% interval");
    let times = table(&title, ["row", "queries", "pairs", "p50 ms", "overruns %", "means µs", "medians µs"], &times);
    let title = format!("P-values; significant below {:.5}", timing.threshold);
    let head = ["row", "means", "medians", "distribution", "modulo 1 ms", "overruns", "outcome"];
    format!("{times}\n{}", table(&title, head, &tests))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A row in which every hidden time is longer by `slower` microseconds.
    fn measured(row: Row, pairs: usize, slower: f64) -> Measured {
        let samples = vec![vec![Times { hidden: 4_000.0 + slower, absent: 4_000.0 }]; pairs];
        let mut rng = Rng::new(1, DOMAIN, 0);
        let (summary, p) = (Summary::of(&samples, &mut rng), PValues::of(&samples, &mut rng));
        Measured { row: row.name(), outcome: Outcome::of(row, &summary, &p, statistics::threshold(2)), summary, p }
    }

    #[test]
    fn a_difference_a_missed_control_and_too_few_pairs_fail_the_run() {
        let errors = |it: Measured| Timing { screen: None, cold: false, threshold: 0.0, rows: vec![it] }.errors();
        assert_eq!([0.0, 100.0].map(|slower| errors(measured(Row::Lane5, 24, slower))), [0, 1]);
        assert_eq!([0.0, 100.0].map(|slower| errors(measured(Row::Control, 24, slower))), [1, 0]);
        assert_eq!(errors(measured(Row::Lane5, 4, 0.0)), 1);
    }

    #[test]
    fn the_released_fields_stay_at_the_top() {
        let screen = Some(measured(Row::ScreenLevel4, 4, 0.0).summary);
        let timing = Timing { screen, cold: false, threshold: 0.0, rows: Vec::new() };
        let json = serde_json::to_value(timing).expect("serialises");
        let released = "questions pairs_of_names median_hidden_ms median_absent_ms difference_us \
                        difference_us_between signed_rank_z";
        assert!(released.split(' ').all(|field| json.get(field).is_some()), "{json}");
    }
}
