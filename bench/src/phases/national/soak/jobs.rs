//! List refreshes, backups and the purge, each through the command line.

use std::ops::Range;
use std::sync::Arc;

use futures_util::future::try_join_all;
use generator::Population;
use model::base::time::Clock;
use serde::Serialize;
use serde::de::IgnoredAny;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until, timeout};

use super::progress::Progress;
use super::timetable::{Job, Timetable};
use crate::args::Args;
use crate::border::{crossing, load};
use crate::clients::WallClock;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::phases::national::loading::{PART, list_source};
use crate::phases::{import, purge};

/// A refresh replaces one in this many entries of its list. A source may lose a tenth of its entries in a day without
/// approval, which allows about a hundred refreshes.
const REPLACED_ONE_IN: usize = 1_000;

/// A job that has ended. Its times count from the start of the first span.
#[derive(Debug, Serialize)]
pub struct Finished {
    pub job: Job,
    pub from_second: f64,
    pub to_second: f64,
    pub failure: Option<String>,
}

pub struct Jobs<'a> {
    cluster: &'a Cluster,
    args: &'a Args,
    population: Arc<Population>,
    progress: &'a Progress,
}

impl<'a> Jobs<'a> {
    /// Loads the expired crossings that the purge will delete.
    pub async fn prepare(
        cluster: &'a Cluster,
        population: &Population,
        args: &'a Args,
        progress: &'a Progress,
    ) -> Result<Self, BenchError> {
        let expired = args.expired as usize;
        let calls: Vec<_> = args.small_border().calls().take(expired).map(|call| call.crossing).collect();
        let travellers = calls.iter().flat_map(|call| call.travellers.iter().map(move |one| (call, one)));
        let rows = travellers.cycle().take(expired).enumerate().map(|(number, (call, one))| {
            let mut row = crossing(number, call.clone(), one, purge::WEEKS_AGO);
            row["class_of_admission"] = "LPR".into();
            row
        });
        // A load does not bring back purged records, so each run on a kept cluster needs a new source.
        let (file, source) = (cluster.dir().join("expired.ndjson"), format!("expired-{}", WallClock.now().0));
        load(cluster, &file, "crossing load", &source, rows).await?.require_all()?;
        Ok(Self { cluster, args, population: Arc::new(population.clone()), progress })
    }

    /// Runs the jobs of a timetable that started at `begun`, and adds them to `finished` by kind. Jobs of different
    /// kinds may overlap.
    pub async fn run(
        &self,
        timetable: Timetable,
        begun: Instant,
        finished: &mut [Vec<Finished>; 3],
    ) -> Result<(), BenchError> {
        let kinds = [Job::Refresh, Job::Backup, Job::Purge].into_iter().zip(finished);
        try_join_all(kinds.map(|(job, finished)| self.repeat(job, timetable, begun, finished))).await.map(drop)
    }

    /// Starts a job whenever it is due, or when the previous one has ended, until the time is over. Fails if the first
    /// one does, since the run would then not measure what it says. Later failures are only recorded.
    async fn repeat(
        &self,
        job: Job,
        timetable: Timetable,
        begun: Instant,
        finished: &mut Vec<Finished>,
    ) -> Result<(), BenchError> {
        for span in timetable.due(job) {
            sleep_until(begun + timetable.start_of(span)).await;
            let from = begun.elapsed();
            if from >= timetable.start_of(timetable.spans) {
                break;
            }
            let limit = timetable.job_limit();
            let stuck = |_| Err(BenchError::read(job.name(), format!("not done after {} s", limit.as_secs())));
            let result = timeout(limit, self.attempt(job)).await.unwrap_or_else(stuck);
            let (from_second, to_second) = (from.as_secs_f64(), begun.elapsed().as_secs_f64());
            let is_fatal = finished.is_empty() && result.is_err();
            let failure = result.unwrap_or_else(|error| Some(error.to_string()));
            let ended = Finished { job, from_second, to_second, failure };
            self.progress.record("job", &ended);
            finished.push(ended);
            if is_fatal {
                return Err(BenchError::Cluster(format!("the first {} failed", job.name())));
            }
        }
        Ok(())
    }

    /// Returns what is wrong with the result of a job that did its work, if anything is.
    async fn attempt(&self, job: Job) -> Result<Option<String>, BenchError> {
        match job {
            Job::Refresh => self.refresh().await.map(|()| None),
            Job::Backup => self.cluster.run::<IgnoredAny>(&["backup", "now"]).await.map(|_| None),
            Job::Purge => self.purge().await,
        }
    }

    /// Imports the next edition of the last list.
    async fn refresh(&self) -> Result<(), BenchError> {
        let (lookouts, seed, file) = (self.args.national.lookouts, self.args.seed, self.cluster.dir().join("list.csv"));
        let entries = entries_of(lookouts, self.next_edition()?);
        // Write on another thread, so that the inspections that are due meanwhile are sent in time.
        let (population, path) = (self.population.clone(), file.clone());
        let written = spawn_blocking(move || population.write_list(&path, seed, entries)).await;
        written.map_err(|error| BenchError::read("a refreshed list", error))??;
        let summary = import::as_source(self.cluster, &list_source(lookouts), &file).await?;
        let is_applied = summary.created > 0 && summary.removed > 0 && summary.rejected == 0;
        is_applied.then_some(()).ok_or_else(|| BenchError::read("import", format!("a changed list gave {summary:?}")))
    }

    /// The number is saved with the cluster, so that a later run on a kept cluster continues from it.
    fn next_edition(&self) -> Result<usize, BenchError> {
        let file = self.cluster.dir().join("list-edition");
        let edition = std::fs::read_to_string(&file).ok().and_then(|text| text.parse::<usize>().ok()).unwrap_or(0) + 1;
        std::fs::write(&file, edition.to_string()).map_err(|error| BenchError::path(&file, error))?;
        Ok(edition)
    }

    /// The purge of the phase `purge`, without that phase's own inspections. On a kept cluster it also finds the expired
    /// crossings of a run that ended before its purge.
    async fn purge(&self) -> Result<Option<String>, BenchError> {
        let difference = purge::purge(self.cluster, &mut std::iter::empty(), self.args).await?.errors;
        Ok((difference > 0).then(|| format!("purge: its count differs from --expired by {difference}")))
    }
}

/// The entries of an edition of the last list. Edition 0 is the one that was loaded. Each further one drops the oldest
/// entries and adds as many new ones, so the number of lookouts in force stays the same.
fn entries_of(lookouts: u32, edition: usize) -> Range<usize> {
    let (first, end) = (((lookouts - 1) / PART * PART) as usize, lookouts as usize);
    let replaced = edition * (end - first).div_ceil(REPLACED_ONE_IN);
    first + replaced..end + replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_edition_replaces_a_few_entries_of_the_last_list() {
        assert_eq!([0, 2].map(|edition| entries_of(1_000_000, edition)), [900_000..1_000_000, 900_200..1_000_200]);
        assert_eq!([0, 1].map(|edition| entries_of(100_500, edition)), [100_000..100_500, 100_001..100_501]);
    }
}
