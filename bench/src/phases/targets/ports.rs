//! The idle CPU that each further port node adds to three core nodes. The first port also pays for work that all share.

use std::time::{Duration, Instant};

use super::figures::Quantity::IdleCpuMs;
use super::{Build, LONG};
use crate::cluster::{Cluster, NODES, cpu_of};
use crate::error::BenchError;
use crate::growth::{add_ports, leaders, restore_leaders, shard_with_a_port};
use crate::kept::Recipe;
use crate::output::measuring;

const GROUPS: u16 = 6;
/// Time for the work of a rebalance and of new mirrors to end, and for the connections that it used to close.
const CALM: Duration = Duration::from_secs(20);

/// The cluster grows between the two windows, so it is never kept.
pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let further = build.args.targets.idle_ports;
    let mut cluster = build.store.start(&Recipe { groups: GROUPS, ..Recipe::new("ports", "") }).await?;
    shard_with_a_port(&mut cluster).await?;
    let (before, _) = idle(build, &cluster).await?;
    let led = leaders(&cluster).await?;
    add_ports(&mut cluster, 1..1 + further).await?;
    restore_leaders(&cluster, &led).await?;
    let (after, port) = idle(build, &cluster).await?;
    build.record("core-with-one-port", [(IdleCpuMs, before)])?;
    build.record("port-node", [(IdleCpuMs, port)])?;
    if after <= before {
        return Err(BenchError::Cluster("noise exceeds the cost of the ports; raise --idle-ports or --seconds".into()));
    }
    build.record("each-port", [(IdleCpuMs, (after - before) / f64::from(further))])
}

/// CPU milliseconds a second of all core nodes, and of one port node.
async fn idle(build: &Build<'_>, cluster: &Cluster) -> Result<(f64, f64), BenchError> {
    let (core, ports) = cluster.nodes().split_at(NODES);
    tokio::time::sleep(CALM).await;
    let window = measuring(&build.named(&format!("ports-{}", ports.len())));
    let (begun, before) = (Instant::now(), (cpu_of(core)?, cpu_of(ports)?));
    tokio::time::sleep(Duration::from_secs(LONG * build.args.seconds)).await;
    let per_second = 1e3 / begun.elapsed().as_secs_f64();
    let used = ((cpu_of(core)? - before.0) * per_second, (cpu_of(ports)? - before.1) * per_second / ports.len() as f64);
    drop(window);
    // A port that has lost the core would be cheap too.
    cluster.until_all_serve(Duration::ZERO).await?;
    Ok(used)
}
