//! CPU per inspection with few records groups and with many, on three core nodes and a port.
//!
//! A core node has a replica of every group, and the port has none. Closed loops keep the nodes busy, so no idle CPU is
//! subtracted: the upkeep of the groups is part of each figure. The two clusters take short turns, so that drift in the
//! machine's speed affects both alike.

use std::time::Duration;

use client::Client;

use super::Build;
use super::figures::Quantity::{Failed, NodeCpuMs, PerSecond};
use super::inspections::{Loops, border_of, closed_loops, load_border};
use crate::border::shuffled_calls;
use crate::clients::client_at;
use crate::cluster::{Cluster, NODES, Node, cpu_of};
use crate::error::BenchError;
use crate::growth::{retry, shard_with_a_port};
use crate::output::measuring;
use crate::prepared::Recipe;
use crate::settle::{rest, until_pointed};

const GROUPS: [u16; 2] = [3, 24];
/// The number of closed loops: enough to keep two cores busy, and too few to make queries time out.
const LOOPS: u16 = 16;
const TURN: Duration = Duration::from_millis(1_000);
/// Followers of an audit log get and apply a turn's last events in this time.
const AFTERMATH: Duration = Duration::from_millis(120);

/// The nodes of a cluster that receive the queries, and what these have cost so far.
struct Target<'a> {
    work: String,
    lanes: Vec<Client>,
    counted: &'a [Node],
    cpu_seconds: f64,
    turns: Vec<Loops>,
}

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let mut clusters = Vec::new();
    for groups in GROUPS {
        clusters.push((groups, prepared(build, groups).await?));
    }
    for name in ["core", "port"] {
        let mut targets = Vec::new();
        for (groups, cluster) in &clusters {
            let (core, port) = cluster.nodes().split_at(NODES);
            let (called, counted) = if name == "core" { (core, core) } else { (port, cluster.nodes()) };
            // A lane knows one node only, so that failover cannot shift the work.
            let lanes = called.iter().map(|node| client_at(cluster, vec![node.grpc.clone()], "officer", "primary"));
            let (work, lanes) = (format!("groups-{groups}-{name}"), lanes.collect::<Result<_, _>>()?);
            targets.push(Target { work, lanes, counted, cpu_seconds: 0.0, turns: Vec::new() });
            rest(cluster).await?;
        }
        take_turns(build, name, &mut targets).await?;
        for Target { work, cpu_seconds, turns, .. } in targets {
            let sum = |of: fn(&Loops) -> f64| turns.iter().map(of).sum::<f64>();
            let (each, per_second) =
                (cpu_seconds * 1e3 / sum(|it| it.answered), sum(|it| it.per_second) / turns.len() as f64);
            build.record(&work, [(NodeCpuMs, each), (PerSecond, per_second), (Failed, sum(|it| it.failed))])?;
        }
    }
    Ok(())
}

async fn prepared(build: &mut Build<'_>, groups: u16) -> Result<Cluster, BenchError> {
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
    until_pointed(&cluster).await?;
    Ok(cluster)
}

/// Loads the clusters in alternating turns, each for `--seconds` in total and with the same travellers.
async fn take_turns(build: &Build<'_>, name: &str, targets: &mut [Target<'_>]) -> Result<(), BenchError> {
    let (calls, (warm_up, time)) = (shuffled_calls(build.args.small_border(), 1), build.args.times());
    let mut streams = Vec::new();
    for target in targets.iter() {
        for (lane, call) in target.lanes.iter().zip(&calls) {
            retry(|| lane.inspect(call.clone())).await?;
        }
        let mut stream = calls.iter().cycle().cloned();
        closed_loops(&target.lanes, &mut stream, LOOPS, warm_up.max(Duration::from_secs(1))).await;
        streams.push(stream);
    }
    let _window = measuring(&build.named(&format!("groups-{name}")));
    for _ in 0..time.as_millis().div_ceil(TURN.as_millis()) {
        for (target, stream) in targets.iter_mut().zip(&mut streams) {
            let before = cpu_of(target.counted)?;
            target.turns.push(closed_loops(&target.lanes, stream, LOOPS, TURN).await);
            tokio::time::sleep(AFTERMATH).await;
            target.cpu_seconds += cpu_of(target.counted)? - before;
        }
    }
    Ok(())
}
