//! Removes purged records and destroyed keys from a replica's files: its tables, its snapshots and its log.

use std::sync::Arc;
use std::time::Duration;

use model::base::ids::NodeId;
use model::storage::tables::FENCE;
use tokio::time::sleep;

use crate::error::GroupError;
use crate::group::Group;
use crate::storage::{Engine, Store};

const INTERVAL: Duration = Duration::from_secs(10);
/// Nodes start in this many turns, so that neighbours do not all compact at once.
const TURNS: u64 = 5;
const SNAPSHOT_DEADLINE: Duration = Duration::from_secs(600);

/// Scrubs whenever the group's fence has changed, which marks a finished purge or a key's destruction.
pub(crate) async fn keep(group: Group, node: NodeId, engine: Arc<dyn Engine>, log: Arc<dyn Store>) {
    loop {
        sleep(INTERVAL).await;
        if let Err(error) = scrub(&group, node, &*engine, &*log).await {
            tracing::warn!(group = %group.id(), %error, "removing purged data from disk failed and will be retried");
        }
    }
}

async fn scrub(group: &Group, node: NodeId, engine: &dyn Engine, log: &dyn Store) -> Result<(), GroupError> {
    let Some(fence) = group.read(|state| state.0.get(FENCE.tag))? else { return Ok(()) };
    let mirror = group.machine().serving_mirror();
    let suffix = if mirror.is_some() { "-mirror" } else { "" };
    let (marker, applied) = (format!("scrubbed-{}{suffix}", group.id()), group.status().applied);
    if engine.read_file(&marker)?.as_ref() == Some(&fence) {
        return Ok(());
    }
    sleep(INTERVAL * (node.0 % TURNS) as u32).await;
    if let Some(mirror) = mirror {
        mirror.store.compact().await?;
        return Ok(engine.write_file(&marker, &fence)?);
    }
    group.machine().store().compact().await?;
    if group.status().snapshot >= group.status().applied {
        // A snapshot of this very entry would be reused, with the files from before the compaction.
        group.propose(&crate::outbox::of_the_cluster(model::command::Command::Tick(())), INTERVAL).await?;
        group.linearize(INTERVAL).await?;
    }
    group.snapshot(SNAPSHOT_DEADLINE).await?;
    // A transfer or a backup may need the old files for a while longer.
    while !group.machine().drop_superseded_snapshots().await? || group.status().purged < applied {
        group.purge(applied).await?;
        sleep(Duration::from_secs(1)).await;
    }
    log.compact().await?;
    engine.write_file(&marker, &fence)?;
    tracing::info!(event = "retention", group = %group.id(), "purged data was removed from disk");
    Ok(())
}
