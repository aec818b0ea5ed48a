//! `targets`: the performance targets, each with its result, for this build and optionally an earlier one.

mod beside_etcd;
mod figures;
mod inspections;
mod lists;
mod verdicts;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use generator::Population;
use serde::Serialize;

use crate::args::Args;
use crate::cluster::{Cluster, Manner};
use crate::error::BenchError;
use crate::output::{Output, figure, note};
use crate::run::RECORDS_GROUPS;
use crate::work::Supply;
use figures::{Figures, Quantity};
use lists::Lists;
use verdicts::Verdict;

/// Clients of each closed loop.
const CLIENTS: u16 = 64;

/// A part of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Row {
    Screens,
    Import,
    Reimport,
    Latency,
    Capacity,
    Reads,
    Writes,
}

/// The flags of this phase.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Phase targets")]
pub struct TargetFlags {
    /// What to measure. Latency and capacity are those of inspections; screens include the import and memory.
    #[arg(long, value_enum, value_delimiter = ',')]
    #[arg(default_value = "screens,import,reimport,latency,capacity,reads,writes")]
    rows: Vec<Row>,
    /// Sizes that one cluster's list grows to, by one more file each.
    #[arg(long, value_delimiter = ',', value_name = "N,N", default_value = "10000,100000,1000000")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    sizes: Vec<u32>,
    /// Directory with portcullis and portcullis-node of an earlier build, which is measured too.
    #[arg(long, value_name = "DIR")]
    baseline: Option<PathBuf>,
    /// The largest size for the baseline.
    #[arg(long, value_name = "N", requires = "baseline")]
    baseline_max: Option<u32>,
    /// What to measure of the baseline; as --rows if left out.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "ROWS", requires = "baseline")]
    baseline_rows: Option<Vec<Row>>,
    /// Spread the clients over all travellers. Otherwise they follow each other, as in the phase local, which favours caches.
    #[arg(long)]
    spread: bool,
}

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Targets {
    verdicts: Vec<Verdict>,
    current: Figures,
    baseline: Figures,
}

impl Targets {
    /// Failed requests and measurements of this build. A missed target is not an error.
    pub fn errors(&self) -> u64 {
        self.current.errors()
    }
}

/// The programs under measurement, and their figures so far.
struct Build<'a> {
    args: &'a Args,
    /// Starts the names of its directories, figures and timed windows.
    prefix: &'static str,
    program: PathBuf,
    dir: &'a Path,
    rows: &'a [Row],
    size_max: u32,
    figures: &'a mut Figures,
}

impl Build<'_> {
    fn wants(&self, any: &[Row]) -> bool {
        any.iter().any(|row| self.rows.contains(row))
    }

    fn named(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    async fn cluster(&self, name: &str) -> Result<Cluster, BenchError> {
        let dir = self.dir.join(self.named(name));
        note(format!("starting a cluster in {}", dir.display()));
        Cluster::start(&self.program, &dir, RECORDS_GROUPS, Manner::Playground).await
    }

    /// Keeps figures and prints them at once.
    fn record(&mut self, work: &str, values: impl IntoIterator<Item = (Quantity, f64)>) -> Result<(), BenchError> {
        let mut shown = Vec::new();
        for (quantity, value) in values.into_iter().filter(|(_, value)| value.is_finite()) {
            self.figures.add(work, quantity, value);
            shown.push(format!("{} {}", quantity.label(), figure(value)));
        }
        Output(self.args.output).text(&format!("{}: {}", self.named(work), shown.join("; ")))
    }

    /// Keeps a failure, so that the run can go on.
    fn survive(&mut self, work: &str, result: Result<(), BenchError>) -> Result<(), BenchError> {
        match result {
            Ok(()) | Err(BenchError::OutputGone) => result,
            Err(error) => {
                let failure = format!("{} failed: {error}", self.named(work));
                note(&failure);
                self.figures.failures.push(failure);
                Ok(())
            }
        }
    }
}

/// Measures each workload on one build right after the other, since a machine's speed drifts.
pub async fn measure(
    (program, dir): (&Path, &Path),
    (population, supply): (&Population, &Arc<Supply>),
    args: &Args,
) -> Result<Targets, BenchError> {
    let (flags, mut current, mut baseline) = (&args.targets, Figures::default(), Figures::default());
    let (program, rows) = (program.to_path_buf(), &flags.rows[..]);
    let mut builds = vec![Build { args, prefix: "", program, dir, rows, size_max: u32::MAX, figures: &mut current }];
    if let Some(earlier) = &flags.baseline {
        let program = earlier.join("portcullis");
        let program = program.canonicalize().map_err(|error| BenchError::path(&program, error))?;
        let (rows, size_max) = (flags.baseline_rows.as_deref().unwrap_or(rows), flags.baseline_max.unwrap_or(u32::MAX));
        builds.insert(0, Build { args, prefix: "baseline-", program, dir, rows, size_max, figures: &mut baseline });
    }
    for build in builds.iter_mut().filter(|build| build.wants(&[Row::Reads, Row::Writes])) {
        let result = beside_etcd::measure(build, supply).await;
        build.survive("etcd", result)?;
    }
    for build in builds.iter_mut().filter(|build| build.wants(&[Row::Latency, Row::Capacity])) {
        let result = inspections::measure(build).await;
        build.survive("inspections", result)?;
    }
    let mut lists = Lists::new(population);
    for build in builds.iter_mut().filter(|build| build.wants(&[Row::Screens, Row::Import, Row::Reimport])) {
        let result = lists.measure(build).await;
        build.survive("lists", result)?;
    }
    Ok(Targets { verdicts: verdicts::judge(&current, &baseline), current, baseline })
}

/// All figures, then the targets, then what could not be measured.
pub fn to_text(Targets { verdicts, current, baseline }: &Targets) -> String {
    let tables = [current.to_text(baseline), verdicts::to_text(verdicts)];
    [&tables[..], &baseline.failures[..], &current.failures[..]].concat().join("\n")
}
