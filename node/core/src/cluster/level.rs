//! Propagates the directory's feature level to each group that this node leads, and to its data directory, which
//! versions without feature levels then refuse (decision 54).

use std::sync::Arc;
use std::time::Duration;

use model::base::ids::GroupId;
use model::cluster::level::Level;
use model::command::Command;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::storage::Engine;
use tokio_util::sync::CancellationToken;

use crate::runtime::error::ApiError;
use crate::runtime::identity::Identity;

const LOOK: Duration = Duration::from_millis(200);
const DEADLINE: Duration = Duration::from_secs(3);

/// Runs until everything is at the highest level that the node supports, or the node stops.
pub async fn keep(groups: Groups, (mut identity, engine): (Identity, Arc<dyn Engine>), stopping: CancellationToken) {
    let work = async {
        loop {
            match once(&groups, &mut identity, &*engine).await {
                Ok(lowest) if lowest >= groups.router().level() => return,
                Ok(_) => {}
                Err(error) => tracing::debug!(%error, "propagating the feature level will be retried"),
            }
            tokio::time::sleep(LOOK).await;
        }
    };
    stopping.run_until_cancelled(work).await;
}

/// The lowest level that a group was found at.
async fn once(groups: &Groups, identity: &mut Identity, engine: &dyn Engine) -> Result<Level, ApiError> {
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
