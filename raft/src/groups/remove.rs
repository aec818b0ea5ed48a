//! Stops and deletes a group that the directory has removed.

use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use model::base::ids::GroupId;
use model::base::known_bugs::injected;

use super::Groups;
use crate::storage::{Op, Result, deletion, keys};

impl Groups {
    /// Whether this node has permanently removed a group.
    pub fn is_removed(&self, id: GroupId) -> bool {
        self.0.groups.get(&id).is_some_and(|hosted| hosted.is_removed.load(Ordering::SeqCst))
    }

    /// Takes a group out of routing and deletes its data. This node's directory must durably list it as removed, so
    /// that the next start finishes the work instead of opening the group.
    pub async fn remove(&self, id: GroupId) -> Result<()> {
        let Some(hosted) = self.0.groups.get(&id) else { return Ok(()) };
        {
            let mut routing = self.0.routing.lock().unwrap_or_else(PoisonError::into_inner);
            hosted.is_removed.store(true, Ordering::SeqCst);
            *routing = None;
        }
        hosted.stop().await;
        self.0.metrics.forget(&id.to_string());
        match hosted.group.get() {
            Some(group) => {
                group.stop_raft().await;
                group.machine().erase().await?;
                self.erase_journal(id).await?;
            }
            None => self.0.engine.remove_group(id)?,
        }
        let log = self.0.logs.store();
        if log.get(&keys::vote(id))?.is_some() && !injected("removed-group-keeps-its-log") {
            let mut batch = deletion(&**log, keys::entry(id, 0), keys::entry(id, u64::MAX))?;
            batch.extend([keys::purged(id), keys::committed(id), keys::vote(id)].map(Op::Delete));
            log.write(batch)?;
            log.sync().await?;
            log.compact().await?;
        }
        Ok(())
    }
}
