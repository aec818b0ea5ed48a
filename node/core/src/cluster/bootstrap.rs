//! Gives a new cluster its constants, slots and nodes. Each group's leader proposes them, idempotently. Also registers
//! this node's root keys, which can change at every start.

use std::time::Duration;

use model::access::people::Ceremony;
use model::base::ids::GroupId;
use model::cluster::slots::SlotMap;
use model::command::Command;
use model::command::cluster::{ClusterInfo, NodeInfo};
use model::command::root_key::HoldRootKeys;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio_util::sync::CancellationToken;

const DEADLINE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(100);

/// Runs until the node's groups know their slots and the directory knows this node and its root keys.
pub async fn run(
    groups: Groups,
    info: ClusterInfo,
    me: NodeInfo,
    held: HoldRootKeys,
    ceremony: Option<Ceremony>,
    stopping: CancellationToken,
) {
    loop {
        match try_bootstrap(&groups, &info, &me, &held, ceremony.as_ref()).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => tracing::debug!(%error, "the cluster is not set up yet"),
        }
        tokio::select! {
            () = stopping.cancelled() => return,
            () = tokio::time::sleep(PAUSE) => {}
        }
    }
}

async fn try_bootstrap(
    groups: &Groups,
    info: &ClusterInfo,
    me: &NodeInfo,
    held: &HoldRootKeys,
    ceremony: Option<&Ceremony>,
) -> Result<bool, GroupError> {
    let directory = groups.get(GroupId::Directory)?;
    if directory.leads() {
        let (known, map) = directory.read(|state| Ok((state.cluster()?, state.slot_map()?)))?;
        if known.is_none() {
            // A new cluster has no older members to wait for.
            if directory.read(|state| state.level())? < groups.router().level() {
                directory.propose(&of_the_cluster(Command::RaiseLevel(groups.router().level())), DEADLINE).await?;
            }
            directory.propose(&of_the_cluster(Command::InitialiseCluster(info.clone())), DEADLINE).await?;
        }
        if map.is_none() {
            let map = SlotMap::even(info.records_groups);
            directory.propose(&of_the_cluster(Command::AssignSlots(map)), DEADLINE).await?;
        }
    }
    let (Some(map), nodes) = directory.read(|state| Ok((state.slot_map()?, state.nodes()?)))? else {
        return Ok(false);
    };
    let mut done = true;
    if let Some(ceremony) = ceremony
        && directory.read(|state| state.ceremony())?.is_none()
    {
        done = false;
        if directory.leads() {
            directory.propose(&of_the_cluster(Command::InitialiseCeremony(ceremony.clone())), DEADLINE).await?;
        }
    }
    // A group that was added later gets the slot map from `scale`.
    for group in groups.records().filter(|group| map.groups().contains(&group.id())) {
        let known = group.read(|state| state.slot_map())?.map_or(0, |map| map.version);
        if known < map.version {
            done = false;
            if group.leads() {
                // Raise the feature level first, because a group serves as soon as it has slots. At a lower level it
                // would record a referral without opening its case.
                let level = directory.read(|state| state.level())?;
                if group.read(|state| state.level())? < level {
                    group.propose(&of_the_cluster(Command::RaiseLevel(level)), DEADLINE).await?;
                }
                group.propose(&of_the_cluster(Command::AssignSlots(map.clone())), DEADLINE).await?;
            }
        }
    }
    if !nodes.contains(me) {
        done = false;
        directory.propose(&of_the_cluster(Command::PutNode(me.clone())), DEADLINE).await?;
    }
    if done {
        // A stale replica would show the keys from an earlier start.
        directory.linearize(DEADLINE).await?;
        let known = directory.read(|state| state.root_register())?.held;
        if known.get(&held.node) != Some(&held.keys) {
            done = false;
            directory.propose(&of_the_cluster(Command::HoldRootKeys(held.clone())), DEADLINE).await?;
        }
    }
    Ok(done)
}
