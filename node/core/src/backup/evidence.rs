//! What a node's own backups prove about its data directory when it starts.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::{ClusterId, NodeId};
use model::keys::seal::Keyring;
use raft::groups::{Committed, Known};

use super::take::run_blocking;
use super::{Archive, Result, refused};
use crate::runtime::env::{Env, Work};
use crate::runtime::identity::Identity;

/// How long startup waits for the backup store. A slower store is compared with the logs before the next backup
/// instead.
const DEADLINE: Duration = Duration::from_secs(10);

/// Names the writer of a store.
pub(super) fn owner(node: NodeId, cluster: ClusterId, epoch: impl Display) -> String {
    format!("node {node} of cluster {cluster} in epoch {epoch}\n")
}

/// Reads the evidence by which the node can tell that its data directory is outdated: the last log entries and the
/// incarnations (`deposit`) saved in its backup store.
pub async fn known(env: &Env, ring: &Keyring, identity: &Identity) -> Known {
    let archive = env.vault.clone().map(|vault| Archive { vault, ring: Arc::new(ring.clone()) });
    let (owner, owned_identity) = (owner(identity.node, identity.cluster, identity.epoch), identity.clone());
    let deposit = read(archive.clone(), env.work, move |archive| archive.incarnation(&owner)).await;
    let entries = read(archive, env.work, move |archive| last_entries(archive, &owned_identity));
    let backed_up = Box::pin(async move { entries.await.unwrap_or_default() });
    Known { level: identity.format, backed_up, deposit: deposit.flatten() }
}

/// Runs `step` on the backup store. None if there is no store, or the step fails or times out.
async fn read<T: Send + 'static>(
    archive: Option<Archive>,
    work: Work,
    step: impl FnOnce(&Archive) -> Result<T> + Send + 'static,
) -> Option<T> {
    let archive = archive?;
    let read = tokio::time::timeout(DEADLINE, run_blocking(work, move || step(&archive))).await;
    read.unwrap_or_else(|_| Err(refused("it did not answer in time")))
        .inspect_err(|error| tracing::warn!(%error, "starting before the logs were compared with the backup store"))
        .ok()
}

fn last_entries(archive: &Archive, identity: &Identity) -> Result<Committed> {
    let (this_node, mut entries) = ((identity.cluster, identity.epoch, identity.node), Committed::new());
    for name in archive.backups()? {
        // Skip salvaged backups: they may have entries that were never committed.
        let last =
            archive.last_manifest(&name)?.filter(|it| (it.cluster, it.epoch, it.node) == this_node && !it.salvaged);
        entries.extend(last.into_iter().flat_map(|last| last.groups).map(|(group, part)| (group, part.end)));
    }
    Ok(entries)
}
