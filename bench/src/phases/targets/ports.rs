//! The idle CPU that each further port node adds to three core nodes. The first port also causes work that all ports
//! share.
//!
//! The figure is a small difference of two large ones. So two clusters idle side by side, and both see the same drift
//! in the machine's speed and the same competition from the ports' own processes. Two equal clusters still differ, so
//! they are first compared before one gets its ports.

use std::time::{Duration, Instant};

use super::figures::Quantity::IdleCpuMs;
use super::{Build, LONG};
use crate::cluster::{Cluster, NODES, cpu_of};
use crate::error::BenchError;
use crate::growth::{add_ports, leaders, restore_leaders, shard_with_a_port};
use crate::output::measuring;
use crate::prepared::Recipe;

const GROUPS: u16 = 6;
/// Time for the work of a rebalance and of new mirrors to end, and for the connections that it used to close.
const CALM: Duration = Duration::from_secs(20);

/// Idle CPU in milliseconds a second.
struct Idle {
    small_core: f64,
    large_core: f64,
    /// The CPU of one port node of the large cluster.
    port: f64,
}

/// Measures on two new clusters, which are never kept for a later run.
pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let added_ports = build.args.targets.idle_ports;
    let (small, mut large) = (with_a_port(build, "one-port").await?, with_a_port(build, "ports").await?);
    let before = idle(build, "ports-before", &small, &large).await?;
    add_ports(&mut large, 1..1 + added_ports).await?;
    let after = idle(build, "ports", &small, &large).await?;
    build.record("core-with-one-port", [(IdleCpuMs, after.small_core)])?;
    build.record("port-node", [(IdleCpuMs, after.port)])?;
    let added = after.large_core - before.large_core * after.small_core / before.small_core;
    if added <= 0.0 {
        return Err(BenchError::Cluster("noise exceeds the cost of the ports; raise --idle-ports or --seconds".into()));
    }
    build.record("each-port", [(IdleCpuMs, added / f64::from(added_ports))])
}

async fn idle(build: &Build<'_>, name: &str, small: &Cluster, large: &Cluster) -> Result<Idle, BenchError> {
    restore_leaders(large, &leaders(small).await?).await?;
    tokio::time::sleep(CALM).await;
    let (core, ports) = large.nodes().split_at(NODES);
    let cpu = || Ok::<_, BenchError>([cpu_of(&small.nodes()[..NODES])?, cpu_of(core)?, cpu_of(ports)?]);
    let window = measuring(&build.named(name));
    let (begun, before) = (Instant::now(), cpu()?);
    tokio::time::sleep(Duration::from_secs(LONG * build.args.seconds)).await;
    let (after, per_second) = (cpu()?, 1e3 / begun.elapsed().as_secs_f64());
    drop(window);
    let [small_core, large_core, of_ports] = std::array::from_fn(|at| (after[at] - before[at]) * per_second);

    // Check that all nodes still serve: a port that has lost contact with the core would also use little CPU.
    small.until_all_serve(Duration::ZERO).await?;
    large.until_all_serve(Duration::ZERO).await?;
    Ok(Idle { small_core, large_core, port: of_ports / ports.len() as f64 })
}

async fn with_a_port(build: &mut Build<'_>, name: &str) -> Result<Cluster, BenchError> {
    let mut cluster = build.store.start(&Recipe { groups: GROUPS, ..Recipe::new(name, "") }).await?;
    shard_with_a_port(&mut cluster).await?;
    Ok(cluster)
}
