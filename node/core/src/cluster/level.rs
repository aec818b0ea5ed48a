//! Propagates the directory's feature level to each group that this node leads, and to the node's data directory.
//! Software versions that predate feature levels then refuse to open that data directory (decision 54).

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::GroupId;
use model::cluster::level::Level;
use model::command::Command;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::storage::Engine;
use tokio_util::sync::CancellationToken;

use crate::runtime::error::ApiError;
use crate::runtime::identity::Identity;
use crate::runtime::topology::NO_PORT;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// The time between two probes of a port that was not yet upgraded.
const PORT_POLL_INTERVAL: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(3);

/// Runs until everything is at the highest level that the node supports, or the node stops.
pub async fn keep(groups: Groups, mut identity: Identity, engine: Arc<dyn Engine>, stopping: CancellationToken) {
    let work = async {
        loop {
            match propagate_level(&groups, &mut identity, &*engine).await {
                Ok(lowest) if lowest >= groups.router().level() => return,
                Ok(_) => {}
                Err(error) => tracing::debug!(%error, "propagating the feature level will be retried"),
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    tokio::select! {
        _ = stopping.run_until_cancelled(work) => {}
        () = keep_polling_ports(&groups) => {}
    }
}

/// During an upgrade, a core node polls the ports' software versions, so they need not be reachable when the level is
/// raised.
async fn keep_polling_ports(groups: &Groups) {
    while groups.router().presence().site.port.is_none() {
        groups.pause(PORT_POLL_INTERVAL).await;
        if let Err(error) = poll_ports(groups).await {
            tracing::warn!(%error, "the feature levels of the ports were not noted");
        }
    }
    std::future::pending().await
}

async fn poll_ports(groups: &Groups) -> Result<(), GroupError> {
    let (router, members, known) = (groups.router(), groups.members()?, groups.port_levels()?);
    let mut calls = Vec::new();
    for info in groups.get(GroupId::Directory)?.read(|state| state.nodes())? {
        let is_behind = info.port != NO_PORT && known.get(&info.node).is_none_or(|level| *level < router.level());
        if let Some(address) = members.get(&info.node).filter(|_| is_behind) {
            calls.push(async move {
                let reply = router.describe(address, DEADLINE).await.ok()?;
                (reply.node == info.node.0 && router.is_of_this_cluster(&reply))
                    .then(|| (info.node, Level::told(reply.level)))
            });
        }
    }
    let levels = join_all(calls).await.into_iter().flatten().collect();
    Ok(groups.note_port_levels(levels).map(drop)?)
}

/// Returns the lowest level found in any group.
async fn propagate_level(groups: &Groups, identity: &mut Identity, engine: &dyn Engine) -> Result<Level, ApiError> {
    let wanted = groups.get(GroupId::Directory)?.read(|state| state.level())?;
    let mut lowest = wanted;
    for group in groups.iter() {
        let level = group.read(|state| state.level())?;
        if identity.format < level {
            let raised = Identity { format: level, ..identity.clone() };
            raised.write(engine).map_err(|error| ApiError::Internal(error.to_string()))?;
            *identity = raised;
            tracing::info!(event = "upgrade", %level, "the cluster's feature level is in force here");
        }
        if level < wanted && group.leads() {
            group.propose(&of_the_cluster(Command::RaiseLevel(wanted)), DEADLINE).await?;
        }
        lowest = lowest.min(level);
    }
    Ok(lowest)
}
