//! One cluster whose list grows by a file at a time: imports, screens and memory at each size.
//!
//! The import time of a size is the sum over its files.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{join_all, try_join_all};
use generator::{Config, Population};
use tokio::time::sleep;

use super::figures::Quantity::*;
use super::{Build, CLIENTS, Row};
use crate::clients::client;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::load;
use crate::metrics::Scrape;
use crate::output::{measuring, note};
use crate::phases::import::Summary;
use crate::phases::memory;
use crate::settle::{rest, rest_after_writes};
use crate::work::{Kind, Supply};

/// Larger lists are not imported a second time.
const REIMPORT_MAX: u32 = 100_000;
/// Queries right after an import.
const PROBES: u32 = 12;
const PROBE_DEADLINE: Duration = Duration::from_secs(2);
/// Between two probes, and between two looks at the indexes.
const INTERVAL: Duration = Duration::from_millis(200);
const INDEXED: &str = "portcullis_index_records";
/// The longest wait for an index that does not grow.
const STALL_MAX: Duration = Duration::from_secs(120);

/// A file of further entries, and the travellers of the list that ends with it.
struct Part {
    entries: Range<u32>,
    file: String,
    supply: Arc<Supply>,
}

/// Generates each part once for both builds.
pub(super) struct Lists<'a> {
    population: &'a Population,
    parts: BTreeMap<u32, Arc<Part>>,
}

impl<'a> Lists<'a> {
    pub(super) fn new(population: &'a Population) -> Self {
        Self { population, parts: BTreeMap::new() }
    }

    fn part(&mut self, build: &Build<'_>, entries: Range<u32>) -> Result<Arc<Part>, BenchError> {
        let size = entries.end;
        if let Some(part) = self.parts.get(&size) {
            return Ok(part.clone());
        }
        note(format!("generating the list up to {size}"));
        let config = Config { seed: build.args.seed, people: size as usize };
        let file = build.dir.join(format!("list-{size}.csv"));
        self.population.write_list(&file, config.seed, entries.start as usize..config.people)?;
        let supply = Supply::new(&config, self.population);
        let supply = Arc::new(if build.args.targets.spread { supply.spread_over(CLIENTS) } else { supply });
        let part = Arc::new(Part { entries, file: file.display().to_string(), supply });
        self.parts.insert(size, part.clone());
        Ok(part)
    }

    /// A failed import ends it, because the later sizes would be wrong.
    pub(super) async fn measure(&mut self, build: &mut Build<'_>) -> Result<(), BenchError> {
        let sizes: BTreeSet<u32> =
            build.args.targets.sizes.iter().copied().filter(|it| *it <= build.size_max).collect();
        let (cluster, mut held) = (build.cluster("targets-lists").await?, 0);
        for size in sizes {
            let part = self.part(build, held..size)?;
            import(build, &cluster, &part, ("import", |summary| summary.created)).await?;
            let result = after_import(build, &cluster, &part).await;
            build.survive(&format!("indexing-{size}"), result)?;
            if build.wants(&[Row::Screens]) {
                let result = screens(build, &cluster, &part).await;
                build.survive(&format!("screens-{size}"), result)?;
            }
            if build.wants(&[Row::Reimport]) && size <= REIMPORT_MAX {
                let result = import(build, &cluster, &part, ("reimport", |summary| summary.unchanged)).await;
                build.survive(&format!("reimport-{size}"), result)?;
            }
            held = size;
        }
        Ok(())
    }
}

/// Times the whole command. `counted` must account for every entry of the file.
async fn import(
    build: &mut Build<'_>,
    cluster: &Cluster,
    Part { entries, file, .. }: &Part,
    (kind, counted): (&str, fn(&Summary) -> u64),
) -> Result<(), BenchError> {
    let (work, source) = (format!("{kind}-{}", entries.end), format!("list-{}", entries.end));
    rest(cluster).await?;
    measuring(&build.named(&work));
    let (begun, before) = (Instant::now(), cluster.cpu_seconds()?);
    let summary: Summary = cluster.run(&["import", "--format", "csv", "--source", &source, file]).await?;
    let (seconds, cpu) = (begun.elapsed().as_secs_f64(), cluster.cpu_seconds()? - before);
    if counted(&summary) != entries.len() as u64 {
        return Err(BenchError::read(work, format!("{} entries gave {summary:?}", entries.len())));
    }
    let earlier = match entries.start {
        0 => Some(0.0),
        held => build.figures.get(&format!("{kind}-{held}"), Seconds),
    };
    let total = earlier.map(|earlier| (Seconds, earlier + seconds));
    build.record(&work, total.into_iter().chain([(NodeCpuMs, cpu * 1e3 / entries.len() as f64)]))
}

/// Each probe asks one node only, so that failover cannot hide a partial answer.
async fn after_import(build: &mut Build<'_>, cluster: &Cluster, part: &Part) -> Result<(), BenchError> {
    let (nodes, work) = (client(cluster, 0)?.per_endpoint(PROBE_DEADLINE), format!("import-{}", part.entries.end));
    let probes = (0..PROBES).zip(nodes.iter().cycle()).map(async |(turn, node)| {
        sleep(INTERVAL * turn).await;
        part.supply.operation(Kind::Local, 0, turn as usize).run(node).await
    });
    let (answers, indexed) = tokio::join!(join_all(probes), until_indexed(cluster, part.entries.end));
    let partial = answers.iter().filter(|answer| answer.is_err()).count();
    build.record(&work, [(PartialPercent, partial as f64 * 100.0 / f64::from(PROBES))])?;
    build.record(&work, [(SecondsUntilIndexed, indexed?)])
}

/// Seconds until every node's indexes hold so many records.
async fn until_indexed(cluster: &Cluster, size: u32) -> Result<f64, BenchError> {
    let (begun, mut grown, mut seen) = (Instant::now(), Instant::now(), 0);
    while grown.elapsed() < STALL_MAX {
        let scrapes = try_join_all(cluster.nodes().iter().map(|node| Scrape::with_prefix(&node.http, INDEXED))).await?;
        let least = scrapes.iter().map(|scrape| scrape.sum(INDEXED) as u32).min().unwrap_or(0);
        if least >= size {
            return Ok(begun.elapsed().as_secs_f64());
        }
        if least > seen {
            (grown, seen) = (Instant::now(), least);
        }
        sleep(INTERVAL).await;
    }
    Err(BenchError::Cluster(format!("an index stays at {seen} of {size} records")))
}

async fn screens(build: &mut Build<'_>, cluster: &Cluster, part: &Part) -> Result<(), BenchError> {
    let (work, times) = (format!("screens-{}", part.entries.end), build.args.times());
    rest_after_writes(cluster).await?;
    let load = load::measure_as(&build.named(&work), cluster, &part.supply, Kind::Local, CLIENTS, times).await?;
    for (code, (count, example)) in &load.error_kinds {
        note(format!("{count} errors `{code}`, such as: {example}"));
    }
    let values = [
        (PerSecond, Some(load.per_second)),
        (P99Ms, Some(load.latency_ms.p99)),
        (Failed, Some(load.errors as f64)),
        (NodeCpuMs, load.bounds.nodes.iter().map(|node| node.cpu_seconds_per_1000).sum::<Option<f64>>()),
        (ClientCpuMs, load.bounds.clients_cpu_seconds_per_1000),
        (Candidates, load.bounds.candidates_per_query),
        (Fetched, load.bounds.fetched_per_query),
        (ListedFoundPercent, load.listed_found.map(|share| share * 100.0)),
        (ListedFlaggedPercent, load.listed_flagged.map(|share| share * 100.0)),
        (UnlistedHitPercent, load.unlisted_hit.map(|share| share * 100.0)),
    ];
    build.record(&work, values.into_iter().filter_map(|(quantity, value)| Some((quantity, value?))))?;
    let resident = load.bounds.nodes.iter().map(|node| node.resident_mb).fold(0.0, f64::max);
    let peak = memory::of(cluster, &work)?.iter().map(|node| node.peak_mb).fold(0.0, f64::max);
    build.record(&format!("memory-{}", part.entries.end), [(ResidentMb, resident), (PeakMb, peak)])
}
