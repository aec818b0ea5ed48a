//! Reads the nodes' memory and disk while they work.

use std::path::PathBuf;
use std::time::Duration;

use kit::memory;
use serde::Serialize;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until};

use super::progress::Progress;
use crate::cluster::{Cluster, NODES};
use crate::error::BenchError;
use crate::headroom::file_bytes;
use crate::phases::national::loading::{LOGS, raft_log_bytes};

const READINGS_PER_SPAN: u32 = 10;

/// Bytes of each core node, and then of the port node.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct Reading {
    /// Anonymous memory. Mapped index files are left out, because the kernel can evict them.
    pub memory: [f64; NODES + 1],
    /// Without the Raft log and the backups.
    pub disk: [f64; NODES + 1],
    pub raft_log: [f64; NODES + 1],
}

impl Reading {
    /// The disk of an average core node.
    pub fn core_disk(&self) -> f64 {
        self.disk[..NODES].iter().sum::<f64>() / NODES as f64
    }

    pub fn port_disk(&self) -> f64 {
        self.disk[NODES]
    }

    fn largest_log(&self) -> f64 {
        self.raft_log.into_iter().fold(0.0, f64::max)
    }

    fn lower(self, other: Self) -> Self {
        Self {
            memory: std::array::from_fn(|node| self.memory[node].min(other.memory[node])),
            disk: std::array::from_fn(|node| self.disk[node].min(other.disk[node])),
            raft_log: std::array::from_fn(|node| self.raft_log[node].min(other.raft_log[node])),
        }
    }
}

/// The readings of one span.
pub struct Extremes {
    /// Each figure's lowest reading. That leaves out what is held only for a while: the buffers of an import, or both
    /// the old and the new files of a compaction.
    pub lowest: Reading,
    /// The highest reading of any node's Raft log.
    pub largest_log: f64,
}

/// The process id and the data directory of each node.
pub struct Gauge(Vec<(u32, PathBuf)>);

impl Gauge {
    pub fn of(cluster: &Cluster) -> Self {
        Self(cluster.nodes().iter().take(NODES + 1).map(|node| (node.pid, cluster.data_dir(node))).collect())
    }

    /// Reads on another thread, because waiting for `du` would delay the inspections that are due.
    pub async fn read(&self) -> Result<Reading, BenchError> {
        let nodes = self.0.clone();
        let read = move || -> Result<Reading, BenchError> {
            let mut reading = Reading::default();
            for (node, (pid, dir)) in nodes.iter().enumerate() {
                reading.memory[node] = memory(*pid)?.anonymous as f64;
                reading.disk[node] = file_bytes(dir, &LOGS)?;
                reading.raft_log[node] = raft_log_bytes(dir)?;
            }
            Ok(reading)
        };
        spawn_blocking(read).await.map_err(|error| BenchError::read("the nodes' memory and disk", error))?
    }

    /// Takes and records the readings of a span that starts now.
    pub async fn watch(&self, span: Duration, progress: &Progress) -> Result<Extremes, BenchError> {
        let (begun, mut readings) = (Instant::now(), Vec::new());
        for turn in 0..READINGS_PER_SPAN {
            sleep_until(begun + span * turn / READINGS_PER_SPAN).await;
            let reading = self.read().await?;
            progress.record("reading", &reading);
            readings.push(reading);
        }
        let largest_log = readings.iter().map(Reading::largest_log).fold(0.0, f64::max);
        Ok(Extremes { lowest: readings.into_iter().reduce(Reading::lower).unwrap_or_default(), largest_log })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_keeps_its_own_lowest_figures() {
        let one =
            Reading { memory: [1.0, 9.0, 1.0, 9.0], disk: [30.0, 90.0, 30.0, 5.0], raft_log: [3.0, 7.0, 5.0, 0.0] };
        let lowest = one.lower(Reading { memory: [2.0; 4], disk: [60.0; 4], raft_log: [4.0; 4] });
        assert_eq!((one.largest_log(), lowest.raft_log), (7.0, [3.0, 4.0, 4.0, 0.0]));
        assert_eq!((lowest.memory, lowest.core_disk(), lowest.port_disk()), ([1.0, 2.0, 1.0, 2.0], 40.0, 5.0));
    }
}
