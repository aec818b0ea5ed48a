//! The latency of inspections at the low rate, for lanes from which some crossings are hidden.
//!
//! They have a cluster of their own, so that their agreement cannot affect the figures of other lanes.

use client::{Client, v1};

use super::Build;
use super::inspections::{LOW_RATE, border_of, latency, load_border};
use crate::border::{at_rate, shuffled_calls};
use crate::clients::client;
use crate::cluster::NODES;
use crate::error::BenchError;
use crate::external_lanes::{self, WITHOUT_LEVEL_ONE};
use crate::prepared::Recipe;
use crate::settle::{rest, until_pointed};

/// The number of inspections that check that crossings are hidden.
const PROBES: usize = 10;

/// The number of earlier crossings that an officer is shown in the first calls.
async fn crossings_shown(officer: &Client, calls: &[v1::InspectRequest]) -> Result<usize, BenchError> {
    let mut shown = 0;
    for call in calls.iter().take(PROBES) {
        let answer = officer.inspect(call.clone()).await?;
        shown += answer.travellers.iter().map(|one| one.crossings.len()).sum::<usize>();
    }
    Ok(shown)
}

pub(super) async fn measure(build: &mut Build<'_>) -> Result<(), BenchError> {
    let (args, recipe) = (build.args, Recipe::new("border-partial", border_of(build.args)));
    let cluster = match build.store.resume::<()>(&recipe).await? {
        Some((cluster, ())) => cluster,
        None => {
            let cluster = build.store.start(&recipe).await?;
            external_lanes::create(&cluster).await?;
            load_border(&cluster, args).await?;
            build.store.keep(&recipe, &cluster, &()).await?;
            cluster
        }
    };
    let lanes = (0..NODES).map(|node| external_lanes::client(&cluster, WITHOUT_LEVEL_ONE, node));
    let (lanes, calls) = (lanes.collect::<Result<Vec<_>, _>>()?, shuffled_calls(args.small_border(), 1));
    let all = crossings_shown(&client(&cluster, 0)?, &calls).await?;
    for lane in &lanes {
        if crossings_shown(lane, &calls).await? >= all {
            return Err(BenchError::Cluster("no crossing is hidden, so the figures would be too good".into()));
        }
    }
    until_pointed(&cluster).await?;
    rest(&cluster).await?;
    let mut calls = calls.iter().cycle().cloned();
    at_rate(&lanes, &mut calls, LOW_RATE, args.warm_up).await?;
    latency(build, "latency-partial", &cluster, &lanes, &mut calls).await
}
