//! What a node's own backups prove about its logs when it starts.

use std::sync::Arc;
use std::time::Duration;

use model::keys::seal::Keyring;
use raft::groups::Committed;

use super::take::beside;
use super::{Archive, Result, refused};
use crate::runtime::env::{BoxFuture, Env};
use crate::runtime::identity::Identity;

/// A store that is slower does not hold up the start. It is compared before the next backup instead.
const DEADLINE: Duration = Duration::from_secs(10);

/// The last entries in the backups that this node has written. The store is read only if the result is awaited.
pub fn backed_up(env: &Env, ring: &Keyring, identity: &Identity) -> BoxFuture<'static, Committed> {
    let archive = env.vault.clone().map(|vault| Archive { vault, ring: Arc::new(ring.clone()) });
    let (work, identity) = (env.work, identity.clone());
    Box::pin(async move {
        let Some(archive) = archive else { return Committed::new() };
        let read = tokio::time::timeout(DEADLINE, beside(work, move || last_entries(&archive, &identity))).await;
        read.unwrap_or_else(|_| Err(refused("it did not answer in time"))).unwrap_or_else(|error| {
            tracing::warn!(%error, "starting before the logs were compared with the backup store");
            Committed::new()
        })
    })
}

fn last_entries(archive: &Archive, identity: &Identity) -> Result<Committed> {
    let (own, mut entries) = ((identity.cluster, identity.epoch, identity.node), Committed::new());
    for name in archive.backups()? {
        // A salvage also has entries that were never committed.
        let last = archive.last_manifest(&name)?.filter(|it| (it.cluster, it.epoch, it.node) == own && !it.salvaged);
        entries.extend(last.into_iter().flat_map(|last| last.groups).map(|(group, part)| (group, part.end)));
    }
    Ok(entries)
}
