//! Fills the cluster in stages, and measures what each adds to a core node and to the port.

use std::path::Path;
use std::time::{Duration, Instant};

use client::{Client, v1};
use generator::Population;
use kit::memory;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::args::Args;
use crate::border;
use crate::clients::client_at;
use crate::cluster::{Cluster, NODES, Node};
use crate::error::BenchError;
use crate::growth::shard_with_a_port;
use crate::headroom::{GB, Headroom, file_bytes};
use crate::output::{figure, measuring, note};
use crate::phases::import;
use crate::phases::users::{Roster, accounts};
use crate::settle::{rest_after_writes, until_indexed};

/// The number of rows in each imported file. Each file is imported as a separate source.
pub const PART: u32 = 100_000;
/// What a node's disk use leaves out.
pub const LOGS: [&str; 2] = ["log", "raft-log"];
/// The disk that a soak keeps free for the backups, as a multiple of one node's states: one copy, and a second one
/// because the purge rewrites their files.
const BACKUP_ROOM: f64 = 2.0;
/// After each this many documents, the load saves its progress and says how many will fit.
const STEP: u32 = 5 * PART;
/// Loading documents stops when less disk or memory than this is free. The reserve must hold one more file of
/// documents, compactions and the measurement itself.
const HEADROOM: f64 = 2.5 * GB;
const ISSUERS: [&str; 8] = ["DEU", "FRA", "ITA", "ESP", "GBR", "BRA", "MEX", "IND"];
/// The longest wait for the port to have the last document of a part.
const ARRIVAL_MAX: Duration = Duration::from_secs(120);

/// Disk and memory use in bytes, of an average core node and of the port node. The Raft log is counted apart from the
/// disk, because its size follows the latest writes and not the number of rows.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Footprint {
    pub core_disk: f64,
    #[serde(default)]
    pub core_log: f64,
    pub core_memory: f64,
    pub port_disk: f64,
    pub port_memory: f64,
}

impl Footprint {
    pub fn of(cluster: &Cluster) -> Result<Self, BenchError> {
        let mean = |nodes: &[Node]| {
            let (mut disk, mut resident) = (0.0, 0.0);
            for node in nodes {
                disk += file_bytes(&cluster.data_dir(node), &LOGS)?;
                resident += memory(node.pid)?.resident as f64;
            }
            Ok::<_, BenchError>((disk / nodes.len() as f64, resident / nodes.len() as f64))
        };
        let (core, port) = cluster.nodes().split_at(NODES);
        let ((core_disk, core_memory), (port_disk, port_memory)) = (mean(core)?, mean(port)?);
        let logs = core.iter().map(|node| raft_log_bytes(&cluster.data_dir(node)));
        let core_log = logs.sum::<Result<f64, _>>()? / NODES as f64;
        Ok(Self { core_disk, core_log, core_memory, port_disk, port_memory })
    }
}

/// The files of the Raft log in a data directory, including purged entries that are not compacted yet.
pub fn raft_log_bytes(data_dir: &Path) -> Result<f64, BenchError> {
    file_bytes(&data_dir.join("raft-log"), &[])
}

/// The load of one kind of row.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Stage {
    pub count: u32,
    /// The rows of `count` that existed before this load. Time and size cover only the added rows.
    #[serde(default)]
    pub earlier: u32,
    pub seconds: f64,
    pub before: Footprint,
    pub after: Footprint,
}

impl Stage {
    async fn end(cluster: &Cluster, count: u32, begun: Instant, before: Footprint) -> Result<Self, BenchError> {
        let seconds = begun.elapsed().as_secs_f64();
        rest_after_writes(cluster).await?;
        Ok(Self { count, earlier: 0, seconds, before, after: Footprint::of(cluster)? })
    }

    /// The bytes that one row added. A small stage can end with less than it began with.
    pub fn each(&self, of: fn(&Footprint) -> f64) -> f64 {
        (of(&self.after) - of(&self.before)).max(0.0) / self.added()
    }

    pub fn seconds_each(&self) -> f64 {
        self.seconds / self.added()
    }

    fn added(&self) -> f64 {
        f64::from(self.count.saturating_sub(self.earlier).max(1))
    }
}

/// What the preparation measured.
#[derive(Debug, Serialize, Deserialize)]
pub struct Loaded {
    pub lookouts: Stage,
    pub accounts: Stage,
    pub documents: Stage,
}

/// Adds a port to a new cluster, and loads the generated border data, the lookouts and the accounts.
pub async fn load(
    cluster: &mut Cluster,
    population: &Population,
    roster: Roster,
    args: &Args,
) -> Result<Loaded, BenchError> {
    shard_with_a_port(cluster).await?;
    let cluster = &*cluster;
    if args.national.soak.is_some() {
        // If backups do not work, fail before the load.
        cluster.run::<Value>(&["backup", "now", "--wait", "300"]).await?;
    }
    for loaded in border::load_all(cluster, cluster.dir(), args.small_border(), args.crossings).await? {
        loaded.require_all()?;
    }
    rest_after_writes(cluster).await?;

    let (before, begun) = (Footprint::of(cluster)?, Instant::now());
    load_lookouts(cluster, population, args).await?;
    let lookouts = Stage::end(cluster, args.national.lookouts, begun, before).await?;

    let begun = Instant::now();
    accounts::create(cluster, roster).await?;
    let accounts = Stage::end(cluster, roster.accounts, begun, lookouts.after).await?;
    Ok(Loaded { lookouts, accounts, documents: Stage::default() })
}

/// The source of the list that ends with this number of lookouts.
pub fn list_source(end: u32) -> String {
    format!("list-{end}")
}

async fn load_lookouts(cluster: &Cluster, population: &Population, args: &Args) -> Result<(), BenchError> {
    let (total, file, _window) = (args.national.lookouts, cluster.dir().join("list.csv"), measuring("lookouts"));
    for first in (0..total).step_by(PART as usize) {
        let end = total.min(first + PART);
        population.write_list(&file, args.seed, first as usize..end as usize)?;
        import::as_source(cluster, &list_source(end), &file).await?.require_created(end - first)?;
        note(format!("{end} lookouts"));
    }
    std::fs::remove_file(&file).map_err(|error| BenchError::path(&file, error))?;
    until_indexed(cluster, total).await.map(drop)
}

/// The number of a stolen document. It starts with two letters, so that no generated traveller has the same number.
fn number(row: u32) -> String {
    format!("SD{:08}", u64::from(row) * 37 % 100_000_000)
}

/// The report of a stolen passport. It names no holder, as in the international lists of stolen documents.
fn stolen(row: u32) -> Value {
    let country = ISSUERS[row as usize % ISSUERS.len()];
    json!({ "ref": format!("R-{row}"), "kind": "passport", "number": number(row), "country": country, "status": "stolen" })
}

/// Loads the stolen documents that a cluster lacks, until all are in or room runs out. It calls `save` after each step,
/// so that a later run can go on from there.
pub async fn load_documents(
    cluster: &Cluster,
    args: &Args,
    loaded: &mut Loaded,
    mut save: impl AsyncFnMut(&Loaded) -> Result<(), BenchError>,
) -> Result<(), BenchError> {
    let (total, earlier, file) =
        (args.national.documents, loaded.documents.count, cluster.dir().join("documents.ndjson"));
    let lane = client_at(cluster, vec![cluster.nodes()[NODES].grpc.clone()], "officer", "primary")?;
    let (at_first, before, begun) = (room(cluster, args)?, Footprint::of(cluster)?, Instant::now());
    let (mut count, mut has_room) = (earlier, earlier == 0 || at_first.disk.min(at_first.memory) >= HEADROOM);
    while count < total && has_room {
        let end = total.min(count + PART);
        let source = format!("stolen-{end}");
        border::load(cluster, &file, "document import", source.as_str(), (count..end).map(stolen))
            .await?
            .require_all()?;
        until_reported_at_the_port(&lane, number(end - 1)).await?;
        count = end;
        let free = room(cluster, args)?;
        has_room = free.disk.min(free.memory) >= HEADROOM;
        if count == total || !has_room || count.is_multiple_of(STEP) {
            loaded.documents = Stage { earlier, ..Stage::end(cluster, count, begun, before).await? };
            save(loaded).await?;
        }
        if count < total && count.is_multiple_of(STEP) {
            let added = count - earlier;
            let fitting = forecast(added, at_first.disk, free.disk).min(forecast(added, at_first.memory, free.memory));
            let fitting = fitting.saturating_add(earlier).min(total);
            let warning = if fitting < total { "WARNING: " } else { "" };
            note(format!("{warning}at this rate, {fitting} of {total} documents will fit"));
        }
    }
    if count < total {
        let free = room(cluster, args)?;
        let [disk, memory] = [free.disk, free.memory].map(|bytes| figure(bytes / GB));
        note(format!("{count} of {total} documents fit: {disk} GB of disk and {memory} GB of memory are left"));
    }
    Ok(())
}

/// What is free, less the room that a soak's backups will need.
fn room(cluster: &Cluster, args: &Args) -> Result<Headroom, BenchError> {
    let mut free = Headroom::at(cluster.dir(), args.reserve_gb)?;
    if args.national.soak.is_some() {
        let states = cluster.data_dir(&cluster.nodes()[0]).join("groups");
        free.disk -= BACKUP_ROOM * file_bytes(&states, &["*/checkpoints"])?;
    }
    Ok(free)
}

/// How many documents fit in all, if those loaded have reduced the free bytes from `before` to `now`.
fn forecast(loaded: u32, before: f64, now: f64) -> u32 {
    if now < before { (f64::from(loaded) * (before - HEADROOM) / (before - now)) as u32 } else { u32::MAX }
}

async fn until_reported_at_the_port(lane: &Client, document: String) -> Result<(), BenchError> {
    let (query, until) = (v1::ScreenRequest { document, ..Default::default() }, Instant::now() + ARRIVAL_MAX);
    loop {
        let state = lane.screen(query.clone()).await.map(|answer| answer.document_state);
        if state.as_ref().is_ok_and(|state| state == "stolen") {
            return Ok(());
        }
        if Instant::now() > until {
            return Err(BenchError::Cluster(format!(
                "the port does not report {} as stolen: {state:?}",
                query.document
            )));
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continued_stage_counts_only_its_own_rows() {
        let after = Footprint { core_disk: 600.0, ..Footprint::default() };
        let stage = Stage { count: 500, earlier: 200, seconds: 30.0, after, ..Stage::default() };
        assert_eq!([stage.each(|it| it.core_disk), stage.seconds_each()].map(figure), [2.0, 0.1].map(figure));
    }

    #[test]
    fn the_forecast_leaves_the_headroom_free() {
        assert_eq!(forecast(1_000, HEADROOM + 8.0 * GB, HEADROOM + 6.0 * GB), 4_000);
        assert_eq!([forecast(1_000, GB, 0.0), forecast(1_000, GB, 2.0 * GB)], [0, u32::MAX]);
    }
}
