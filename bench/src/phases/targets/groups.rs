//! CPU per inspection with few records groups and with many, on three core nodes and a port.
//!
//! A core node has a replica of every group, and the port has none. Closed loops keep the nodes busy, so nothing is
//! subtracted: the upkeep of the groups is part of each figure.

use std::time::Duration;

use super::Build;
use super::figures::Quantity::{Failed, NodeCpuMs, PerSecond};
use super::inspections::{Loops, border_of, closed_loops, load_border};
use crate::clients::client_at;
use crate::cluster::{Cluster, NODES, cpu_of};
use crate::error::BenchError;
use crate::growth::{retry, shard_with_a_port};
use crate::kept::Recipe;
use crate::output::measuring;
use crate::phases::lane::shuffled_calls;
use crate::settle::{rest, until_pointed};

const GROUPS: [u16; 2] = [3, 24];
/// Enough to keep two cores busy, and too few to make queries time out.
const LOOPS: u16 = 16;

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    for groups in GROUPS {
        let recipe = Recipe { groups, ..Recipe::new(format!("groups-{groups}"), border_of(build.args)) };
        let cluster = match build.store.resume::<()>(&recipe).await? {
            Some((cluster, ())) => cluster,
            None => {
                let mut cluster = build.store.start(&recipe).await?;
                shard_with_a_port(&mut cluster).await?;
                load_border(&cluster, build.args).await?;
                build.store.keep(&recipe, &cluster, &()).await?;
                cluster
            }
        };
        inspect(build, &cluster, &recipe.name).await?;
    }
    Ok(())
}

async fn inspect(build: &mut Build<'_>, cluster: &Cluster, name: &str) -> Result<(), BenchError> {
    let (calls, (warm_up, time)) = (shuffled_calls(build.args.small_border(), 1), build.args.times());
    until_pointed(cluster).await?;
    let (core, port) = cluster.nodes().split_at(NODES);
    for (place, asked, counted) in [("core", core, core), ("port", port, cluster.nodes())] {
        // A lane knows one node only, so that failover cannot shift the work.
        let lanes = asked.iter().map(|node| client_at(cluster, vec![node.grpc.clone()], ("officer", "primary")));
        let lanes = lanes.collect::<Result<Vec<_>, _>>()?;
        for (lane, call) in lanes.iter().zip(&calls) {
            retry(|| lane.inspect(call.clone())).await?;
        }
        let (work, mut calls) = (format!("{name}-{place}"), calls.iter().cycle().cloned());
        rest(cluster).await?;
        closed_loops(&lanes, &mut calls, LOOPS, warm_up.max(Duration::from_secs(1))).await;
        let (_window, before) = (measuring(&build.named(&work)), cpu_of(counted)?);
        let Loops { answered, per_second, failed } = closed_loops(&lanes, &mut calls, LOOPS, time).await;
        let each = (cpu_of(counted)? - before) * 1e3 / answered;
        build.record(&work, [(NodeCpuMs, each), (PerSecond, per_second), (Failed, failed)])?;
    }
    Ok(())
}
