//! Removes purged records and destroyed keys from a replica's files: its tables, its snapshots and its log.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::base::codec;
use model::base::ids::NodeId;
use model::cluster::overview::State;
use model::records::retention::Fence;
use model::storage::tables::{FENCE, SCRUB_ORDER};
use tokio::time::sleep;

use crate::error::GroupError;
use crate::group::Group;
use crate::network::Condition;
use crate::storage::{Engine, Store};

const INTERVAL: Duration = Duration::from_secs(10);
/// Nodes start in this many staggered turns, so that a group's replicas do not all compact at once.
const TURNS: u64 = 5;
const SNAPSHOT_DEADLINE: Duration = Duration::from_secs(600);
const CONDITION: &str = "purge-incomplete";

/// Scrubs whenever a purge that deleted something has ended, or a key was destroyed.
pub(crate) async fn keep(group: Group, node: NodeId, engine: Arc<dyn Engine>, log: Arc<dyn Store>) {
    let mut has_failed = false;
    loop {
        group.pause(INTERVAL).await;
        match scrub(&group, node, &*engine, &*log).await {
            // Clear the condition. Any other group that still fails sets it again at its next attempt.
            Ok(()) if std::mem::take(&mut has_failed) => group.router().set_condition(CONDITION, None),
            Ok(()) => {}
            Err(error) => {
                tracing::warn!(group = %group.id(), %error, "removing purged data from disk failed and will be retried");
                if matches!(error, GroupError::Storage(_)) {
                    has_failed = true;
                    let text = format!("Purged data of {} could not be removed from the disk", group.id());
                    let next_step = "Check the node's disk and its free space; the node keeps trying".to_string();
                    group
                        .router()
                        .set_condition(CONDITION, Some(Condition { severity: State::Warning, text, next_step }));
                }
            }
        }
    }
}

async fn scrub(group: &Group, node: NodeId, engine: &dyn Engine, log: &dyn Store) -> Result<(), GroupError> {
    let mirror = group.machine().serving_mirror();
    let suffix = if mirror.is_some() { "-mirror" } else { "" };
    let (marker, turn) = (format!("scrubbed-{}{suffix}", group.id()), INTERVAL * (node.0 % TURNS) as u32);
    let scrubbed = engine.read_file(&marker)?;
    // The fence row changes when a purge ends or a key is destroyed. The marker file holds it as of the last scrub.
    let fence = group.read(|state| state.0.get(FENCE.tag))?.filter(|fence| scrubbed.as_ref() != Some(fence));
    if let Some(mirror) = mirror {
        if let Some(fence) = fence {
            sleep(turn).await;
            mirror.store.compact().await?;
            engine.write_file(&marker, &fence)?;
        }
        return Ok(());
    }
    let (order, marks) = group.read(|state| Ok((SCRUB_ORDER.get(state.0, &())?, state.unscrubbed()?)))?;
    let (order_marker, order_bytes) = (format!("{marker}-order"), order.map(|index| index.to_be_bytes().to_vec()));
    // Marks name the slots whose deleted rows may still be in the files. An installed snapshot can bring back the marks
    // of a scrub order that this node has already carried out, and then the scrub must be repeated.
    let is_ordered = order.is_some_and(|order| marks.iter().any(|(_, index)| *index <= order))
        || (order.is_some() && engine.read_file(&order_marker)? != order_bytes);
    if fence.is_none() && !is_ordered {
        return Ok(());
    }
    // Compact the whole store if marks cannot locate the data: there are none for the rows of a destroyed key, nor for
    // what the directory or a purge below feature level 13 has deleted.
    let is_whole =
        fence.is_some() && (order.is_none() || fenced_keys(fence.as_deref()) != fenced_keys(scrubbed.as_deref()));
    sleep(turn).await;
    let applied = group.status().applied;
    group.machine().compact_marked(is_whole).await?;
    drop_history(group, applied, log).await?;
    fence.iter().try_for_each(|fence| engine.write_file(&marker, fence))?;
    order_bytes.iter().try_for_each(|order| engine.write_file(&order_marker, order))?;
    tracing::info!(event = "retention", group = %group.id(), is_whole, "purged data was removed from disk");
    Ok(())
}

fn fenced_keys(row: Option<&[u8]>) -> BTreeSet<u32> {
    row.and_then(|row| codec::decode::<Fence>(row).ok()).unwrap_or_default().keys
}

/// Replaces the snapshots, and drops the log up to an index.
async fn drop_history(group: &Group, applied: u64, log: &dyn Store) -> Result<(), GroupError> {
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
    Ok(log.compact().await?)
}
