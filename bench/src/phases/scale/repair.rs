//! Kills one of five nodes, and times the rebuilding of its replicas while lanes work at three others.

use std::time::Duration;

use client::{Client, v1};

use super::GROUPS;
use super::moves::judge;
use super::results::{Limit, Scale};
use super::setup::Setup;
use super::traffic::Traffic;
use crate::clients::administrator;
use crate::cluster::NODES;
use crate::error::BenchError;

const WORK: &str = "repair";
const CLUSTER_NODES: usize = 5;
const LOOK: Duration = Duration::from_millis(250);

/// The time runs from the end of the grace period, which the nodes take from `PORTCULLIS_REPAIR_AFTER_SECONDS`.
pub(super) async fn measure(setup: &Setup<'_>, results: &mut Scale) -> Result<(), BenchError> {
    let (args, cluster) = (setup.args, setup.cluster(WORK, CLUSTER_NODES, GROUPS).await?);
    setup.load_history(&cluster, 0..args.scale.history).await?;
    setup.load_watch_set(&cluster).await?;
    let operator = administrator(&cluster)?;
    until(&operator, |now| now.state == "idle").await?;
    let victim = cluster.nodes().last().ok_or_else(|| BenchError::Cluster("the ready file has no node".into()))?;
    let share = operator.shares().await?.nodes.into_iter().find(|it| it.node == victim.id).unwrap_or_default();
    let held = share.replicas.iter().filter(|group| group.starts_with("records-")).count();
    let records = f64::from(args.scale.history) * held as f64 / f64::from(GROUPS);

    let mut traffic = Traffic::open(&cluster, &cluster.nodes()[..NODES], args).await?;
    let before = traffic.send("before the repair", args.seconds * u64::from(args.scale.scale_rate)).await?;
    cluster.kill(victim);
    until(&operator, |now| now.dead.contains(&victim.id)).await?;
    let rebuilt = async {
        let votes = |now: &v1::PlacementResponse| now.groups.iter().any(|group| group.voters.contains(&victim.id));
        while votes(&operator.placement_status().await?) {
            tokio::time::sleep(LOOK).await;
        }
        Ok::<_, BenchError>(())
    };
    let during = traffic.during("during the repair", rebuilt).await?;

    results.figure(WORK, "records on the dead node (computed: its share of the history)", records);
    results.figure(WORK, "MB on the dead node", share.replica_bytes as f64 / 1e6);
    results.figure(WORK, "seconds", during.seconds);
    judge(WORK, records, during.seconds, results);
    let slowdown = during.latency_ms.p99 / before.latency_ms.p99;
    results.target(WORK, "primary's p99, during against before", Limit::AtMost(3.0), slowdown);
    results.target(WORK, "failed requests", Limit::AtMost(0.0), during.failed.values().sum::<u64>() as f64);
    results.traffic.extend([before, during]);
    Ok(())
}

async fn until(operator: &Client, holds: impl Fn(&v1::RepairResponse) -> bool) -> Result<(), BenchError> {
    while !holds(&operator.repair_status().await?) {
        tokio::time::sleep(LOOK).await;
    }
    Ok(())
}
