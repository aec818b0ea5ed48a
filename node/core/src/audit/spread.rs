//! Tells a records group which audit groups can accept its change events (decision 64).

use std::time::Duration;

use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::command::Command;
use model::storage::tables::HOME_LOGS;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio_util::sync::CancellationToken;

const INTERVAL: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(3);

/// Runs until the node stops, and acts while it leads the group.
pub(crate) async fn run(groups: Groups, group: Group, stopping: CancellationToken) {
    while stopping.run_until_cancelled(group.pause(INTERVAL)).await.is_some() {
        if let Some(Err(error)) = stopping.run_until_cancelled(step(&groups, &group)).await {
            tracing::info!(group = %group.id(), %error, "change events do not use every audit group yet");
        }
    }
}

fn is_ready(group: &Group) -> bool {
    group.machine().level().has(Feature::SpreadChangeEvents) && group.status().leader.is_some()
}

async fn step(groups: &Groups, group: &Group) -> Result<(), GroupError> {
    if !group.leads() || groups.layout()?.is_none() || !is_ready(group) {
        return Ok(());
    }
    let ready = (1..u16::MAX).find(|log| !groups.get(GroupId::Audit(*log)).is_ok_and(is_ready)).unwrap_or(1);
    let used = group.read(|state| HOME_LOGS.get(state.0, &()))?.unwrap_or(1);
    if u64::from(ready) > used {
        group.propose(&of_the_cluster(Command::SpreadEvents(ready)), DEADLINE).await?;
    }
    Ok(())
}
