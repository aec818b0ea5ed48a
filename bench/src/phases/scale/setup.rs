//! Starts, fills and grows the clusters of the phase.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use serde::de::IgnoredAny;

use crate::args::Args;
use crate::cluster::{Cluster, Manner, NODES};
use crate::error::BenchError;
use crate::output::note;
use crate::phases::lane::{crossing, load};
use crate::settle::{INDEX_COMMIT_DELAY, settle};

/// How long a preparing step is retried.
const RETRY_MAX: Duration = Duration::from_secs(30);

/// What all rows need.
pub(super) struct Setup<'a> {
    pub program: &'a Path,
    pub dir: &'a Path,
    pub args: &'a Args,
}

impl Setup<'_> {
    /// An empty playground. It has a layout only if it has more than three nodes.
    pub async fn cluster(&self, name: &str, nodes: usize, groups: u16) -> Result<Cluster, BenchError> {
        note(format!("{name}: starting {nodes} nodes with {groups} records groups"));
        let dir = self.dir.join(format!("scale-{name}-{nodes}"));
        Cluster::start_sized(self.program, &dir, nodes, groups, Manner::Playground).await
    }

    /// Three empty core nodes with a layout.
    pub async fn sharded(&self, name: &str, groups: u16) -> Result<Cluster, BenchError> {
        let cluster = self.cluster(name, NODES, groups).await?;
        retry(|| rebalance(&cluster, &[])).await?;
        Ok(cluster)
    }

    /// Loads the border's lookouts and documents, and waits until they are indexed.
    pub async fn load_watch_set(&self, cluster: &Cluster) -> Result<(), BenchError> {
        let (border, file) = (self.args.small_border(), self.dir.join("scale.ndjson"));
        load(cluster, &file, ("import --format ndjson", "lookouts"), border.lookouts()).await?.require_all()?;
        load(cluster, &file, ("document import", "documents"), border.documents()).await?.require_all()?;
        tokio::time::sleep(INDEX_COMMIT_DELAY).await;
        settle(cluster).await
    }

    /// Loads crossings of the border's travellers, by number, spread over the past year.
    pub async fn load_history(&self, cluster: &Cluster, numbers: Range<u32>) -> Result<(), BenchError> {
        let calls: Vec<_> = self.args.small_border().calls().map(|call| call.crossing).collect();
        let travellers: Vec<_> =
            calls.iter().flat_map(|call| call.travellers.iter().map(move |one| (call, one))).collect();
        let source = format!("history-{}", numbers.start);
        let rows = numbers.map(|number| {
            let (call, one) = travellers[number as usize % travellers.len()];
            crossing(number as usize, call.clone(), one, 1 + (number / travellers.len() as u32) % 52)
        });
        load(cluster, &self.dir.join("scale.ndjson"), ("crossing load", source.as_str()), rows).await?.require_all()?;
        settle(cluster).await
    }
}

/// Starts one more node and waits until it can be added. Returns the flag of `cluster rebalance` that adds it.
pub(super) async fn start_node(cluster: &mut Cluster, site: &[&str]) -> Result<String, BenchError> {
    let node = cluster.add_node(site).await?;
    let flag = format!("--add={}={}", node.id, node.grpc);
    let (cluster, dry_run) = (&*cluster, [flag.clone(), "--dry-run".to_string()]);
    retry(|| rebalance(cluster, &dry_run)).await?;
    Ok(flag)
}

/// Runs `cluster rebalance` to its end.
pub(super) async fn rebalance(cluster: &Cluster, flags: &[String]) -> Result<(), BenchError> {
    let mut arguments = vec!["cluster", "rebalance"];
    arguments.extend(flags.iter().map(String::as_str));
    cluster.run::<IgnoredAny>(&arguments).await.map(|_| ())
}

/// Repeats a preparing step until it succeeds. Measured requests are never repeated this way.
pub(super) async fn retry<T, E, F: Future<Output = Result<T, E>>>(attempt: impl Fn() -> F) -> Result<T, E> {
    let end = Instant::now() + RETRY_MAX;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < end => tokio::time::sleep(Duration::from_millis(300)).await,
            last => return last,
        }
    }
}
