//! `targets`: the performance goals, each with this build's result and a baseline build's.
//!
//! Only one build runs at a time, because an idle one would take CPU from the other. A machine's speed drifts, so each
//! workload runs on one build right after the other.

mod beside_etcd;
mod capacity;
mod etcd;
mod figures;
mod flags;
mod goals;
mod groups;
mod inspections;
mod lists;
pub(crate) mod matching;
mod ofac;
mod partial;
mod ports;
mod purge;
mod saved;
mod users;
mod verdicts;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use generator::Population;
use serde::Serialize;

use crate::args::Args;
use crate::error::BenchError;
use crate::headroom::guarded;
use crate::output::{Output, figure, note};
use crate::prepared::Store;
use crate::work::Supply;
use etcd::Transport;
use figures::{Figures, Quantity};
use flags::Row;
pub use flags::TargetFlags;
use lists::Lists;
use saved::Saved;
use verdicts::Verdict;

/// Clients of each closed loop.
const CLIENTS: u16 = 64;
/// Measurement windows with little or no load last this many times `--seconds`. They cost little, and a short window
/// gives an imprecise result.
const LONG: u64 = 3;
/// The time allowed to approve an account and sign it in. A build that cannot approve accounts in bulk (by proposals)
/// takes about half of it.
const MS_PER_ACCOUNT: u64 = 25;
/// The time allowed to load a crossing for the purge.
const MS_PER_CROSSING: u64 = 2;

/// What was measured.
#[derive(Debug, Serialize)]
pub struct Targets {
    verdicts: Vec<Verdict>,
    current: Figures,
    baseline: Figures,
    /// Where the baseline's figures come from, if not from this run.
    baseline_from: Option<String>,
}

impl Targets {
    /// Failed requests and measurements of this build. A missed target is not an error.
    pub fn errors(&self) -> u64 {
        self.current.errors()
    }
}

/// The rows that are measured together.
#[derive(Debug, Clone, Copy)]
enum Workload {
    List(u32),
    Ofac,
    Match,
    Inspections,
    Partial,
    Users,
    Etcd,
    EtcdTls,
    Groups,
    Ports,
    Purge,
}

/// The programs under measurement, and their figures so far.
struct Build<'a> {
    args: &'a Args,
    /// The prefix for the names of its timed windows.
    prefix: &'static str,
    /// Its clusters are on this directory's disk.
    disk: &'a Path,
    store: Store<'a>,
    rows: &'a [Row],
    size_max: u32,
    figures: Figures,
}

impl Build<'_> {
    fn wants(&self, any: &[Row]) -> bool {
        any.iter().any(|row| self.rows.contains(row))
    }

    /// Whether a row is measured with a list of this size.
    fn wants_at(&self, row: Row, size: u32) -> bool {
        self.wants(&[row]) && size <= self.size_max && self.args.targets.sizes_of(row).contains(&size)
    }

    fn has(&self, workload: Workload) -> bool {
        match workload {
            Workload::List(size) => Row::OF_LISTS.iter().any(|row| self.wants_at(*row, size)),
            Workload::Ofac => self.wants(&[Row::Ofac]) && self.args.ofac.is_some(),
            Workload::Match => self.wants(&[Row::Match]),
            Workload::Inspections => self.wants(&[Row::Latency, Row::Capacity]),
            Workload::Partial => self.wants(&[Row::Partial]),
            Workload::Users => self.wants(&[Row::Users]),
            Workload::Etcd | Workload::EtcdTls => self.wants(&[Row::Reads, Row::Writes]),
            Workload::Groups => self.wants(&[Row::Groups]),
            Workload::Ports => self.wants(&[Row::Ports]),
            Workload::Purge => self.wants(&[Row::Purge]),
        }
    }

    fn named(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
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

    /// Records an error instead of returning it, so that the run can go on.
    fn record_failure(&mut self, work: &str, result: Result<(), BenchError>) -> Result<(), BenchError> {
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

    /// Measures one workload. If it fails, hangs or fills the disk, its figures so far are kept and the run continues.
    async fn measure(
        &mut self,
        workload: Workload,
        lists: &mut Lists<'_>,
        supply: &Arc<Supply>,
    ) -> Result<(), BenchError> {
        let (args, disk) = (self.args, self.disk);
        let extra_ms = match workload {
            Workload::List(size) => u64::from(size),
            Workload::Users => u64::from(args.accounts) * MS_PER_ACCOUNT,
            Workload::Purge => u64::from(args.expired + args.kept) * MS_PER_CROSSING,
            _ => 0,
        };
        let allowed = Duration::from_secs(args.row_timeout) + Duration::from_millis(extra_ms);
        let work = match workload {
            Workload::List(size) => lists::measure(self, lists, size).boxed_local(),
            Workload::Ofac => ofac::measure(self, supply).boxed_local(),
            Workload::Match => matching::measure(self, lists).boxed_local(),
            Workload::Inspections => inspections::measure(self).boxed_local(),
            Workload::Partial => partial::measure(self).boxed_local(),
            Workload::Users => users::measure(self, lists, supply).boxed_local(),
            Workload::Etcd => beside_etcd::measure(self, supply, Transport::Plain).boxed_local(),
            Workload::EtcdTls => beside_etcd::measure(self, supply, Transport::Tls).boxed_local(),
            Workload::Groups => groups::measure(self).boxed_local(),
            Workload::Ports => ports::measure(self).boxed_local(),
            Workload::Purge => purge::measure(self).boxed_local(),
        };
        let ended = tokio::time::timeout(allowed, guarded(disk, args.reserve_gb, work)).await;
        let result = ended.unwrap_or_else(|_| Err(BenchError::Cluster("--row-timeout has passed".into())));
        self.record_failure(&format!("{workload:?}").to_lowercase(), result)
    }
}

/// Generated files go to `files`, and clusters to `clusters`.
pub async fn measure(
    program: &Path,
    files: &Path,
    clusters: &Path,
    population: &Population,
    supply: &Arc<Supply>,
    args: &Args,
) -> Result<Targets, BenchError> {
    let flags = &args.targets;
    let earlier = flags.saved_baseline.as_deref().map(|file| Saved::read(file, args)).transpose()?;
    let mut saving = flags.save_baseline.as_deref().map(|file| Saved::open(file, args)).transpose()?;
    let (store, figures) = (Store::new(args, program, clusters.join("targets")), Figures::default());
    let mut current = Build { args, prefix: "", disk: clusters, store, rows: &flags.rows, size_max: u32::MAX, figures };
    let mut baseline = flags.baseline_program()?.map(|program| Build {
        args,
        prefix: "baseline-",
        disk: clusters,
        store: Store::new(args, &program, clusters.join("targets-baseline")),
        rows: flags.baseline_rows.as_deref().unwrap_or(&flags.rows),
        size_max: flags.baseline_max.unwrap_or(u32::MAX),
        figures: Figures::default(),
    });
    let mut lists = Lists::new(population, files, args);
    if current.wants(&[Row::Ofac]) && args.ofac.is_none() {
        note("/match on OFAC's list is not measured: it needs --ofac DIR");
    }
    let small = [
        Workload::Ofac,
        Workload::Match,
        Workload::Inspections,
        Workload::Partial,
        Workload::Users,
        Workload::Etcd,
        Workload::EtcdTls,
        Workload::Groups,
        Workload::Ports,
    ];
    // The longest lists and the purge come last, since they are the likeliest not to fit on the disk.
    let large = flags.all_sizes().into_iter().map(Workload::List).chain([Workload::Purge]);
    for workload in small.into_iter().chain(large) {
        let mut builds = Vec::from_iter(baseline.iter_mut().chain([&mut current]).filter(|it| it.has(workload)));
        for round in 1..=flags.rounds {
            for build in &mut builds {
                build.measure(workload, &mut lists, supply).await?;
                if round == flags.rounds {
                    let cleared = build.store.clear();
                    build.record_failure("deleting a cluster", cleared)?;
                }
            }
            // The builds take turns to go first, so that a steady drift in the machine's speed favours neither.
            builds.reverse();
        }
        if let (Some(saved), Some(baseline)) = (&mut saving, &baseline) {
            current.record_failure("saving the baseline", saved.update(&baseline.figures))?;
        }
    }
    let (baseline, baseline_from) = match earlier {
        Some(saved) => {
            let origin = saved.origin();
            (saved.figures, Some(origin))
        }
        None => (baseline.map(|build| build.figures).unwrap_or_default(), None),
    };
    let verdicts = verdicts::judge(&current.figures, &baseline);
    Ok(Targets { verdicts, current: current.figures, baseline, baseline_from })
}

/// All figures, then the table, then what could not be measured.
pub fn to_text(Targets { verdicts, current, baseline, baseline_from }: &Targets) -> String {
    let tables = [current.to_text(baseline), verdicts::to_text(verdicts, baseline_from.as_deref())];
    [&tables[..], &baseline.failures[..], &current.failures[..]].concat().join("\n")
}
