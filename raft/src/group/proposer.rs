//! Group commit on the leader. Proposals that arrive while a batch is being replicated form the next batch, and share its
//! log write, messages and syncs. A proposal to an idle group does not wait.

use std::time::Duration;

use futures_util::StreamExt;
use model::base::ids::{GroupId, NodeId};
use model::command::Outcome;
use openraft::errors::ClientWriteError;
use openraft::raft::{WriteOption, WriteResult};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::{PROPOSALS_MAX, Places};
use crate::error::GroupError;
use crate::types::{Config, Proposal, Raft};

/// A batch holds up the next for this long at most, so that batches overlap on a long link.
const OVERLAP_AFTER: Duration = Duration::from_millis(10);
/// How long a proposal that piggybacks waits for another.
const PIGGYBACK_WAIT: Duration = Duration::from_millis(50);

/// A command's outcome and log index.
pub(super) type Written = Result<(Outcome, u64), GroupError>;

/// A proposal that is not in the log yet.
pub(super) struct Waiting {
    pub proposal: Proposal,
    /// Whether it should wait for a batch instead of causing one.
    pub piggybacks: bool,
    /// Held until the entry has its outcome, even if the caller has gone.
    pub places: Places,
    /// Dropped if the replica stops.
    pub done: oneshot::Sender<Written>,
}

/// Submits batches until the group is dropped.
pub(super) async fn worker(group: GroupId, raft: Raft, mut waiting: mpsc::Receiver<Waiting>) {
    while let Some(batch) = next_batch(&mut waiting).await {
        let (proposals, callers): (Vec<_>, Vec<_>) =
            batch.into_iter().map(|one| (one.proposal, (one.places, one.done))).unzip();
        let Ok(mut results) = raft.client_write_many(proposals, WriteOption::default()).await else { continue };
        let answered = tokio::spawn(async move {
            for (places, done) in callers {
                let Some(Ok(result)) = results.next().await else { return };
                drop(places);
                // The caller may have gone.
                drop(done.send(written(group, result)));
            }
        });
        drop(timeout(OVERLAP_AFTER, answered).await);
    }
}

async fn next_batch(waiting: &mut mpsc::Receiver<Waiting>) -> Option<Vec<Waiting>> {
    let mut batch = Vec::new();
    if waiting.recv_many(&mut batch, PROPOSALS_MAX).await == 0 {
        return None;
    }
    if batch.iter().all(|one| one.piggybacks) {
        // If nothing comes, it goes alone.
        let _ = timeout(PIGGYBACK_WAIT, waiting.recv_many(&mut batch, PROPOSALS_MAX)).await;
    }
    Some(batch)
}

fn written(group: GroupId, result: WriteResult<Config>) -> Written {
    match result {
        Ok(entry) => match entry.response.0 {
            Some(outcome) => Ok((outcome, entry.log_id.index)),
            None => Err(GroupError::Unknown { group, reason: "the entry had no outcome".into() }),
        },
        Err(ClientWriteError::ForwardToLeader(forward)) => {
            Err(GroupError::NotLeader { group, leader: forward.leader_id.map(NodeId) })
        }
        Err(error) => Err(GroupError::Unknown { group, reason: error.to_string() }),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures_util::FutureExt;
    use tokio::sync::Semaphore;

    use super::*;

    #[tokio::test]
    async fn an_acknowledgement_waits_for_a_write_and_a_write_for_nothing() {
        let (queue, mut waiting) = mpsc::channel(4);
        let propose = |piggybacks| {
            let place = || Arc::new(Semaphore::new(1)).try_acquire_owned().expect("free");
            let (proposal, done) = (Proposal(Default::default()), oneshot::channel().0);
            assert!(queue.try_send(Waiting { proposal, piggybacks, places: (place(), place()), done }).is_ok());
        };
        let length = |batch: Option<Vec<Waiting>>| batch.expect("open").len();
        propose(false);
        assert_eq!(next_batch(&mut waiting).now_or_never().map(length), Some(1));
        propose(true);
        let mut shared = Box::pin(next_batch(&mut waiting));
        assert!((&mut shared).now_or_never().is_none());
        propose(false);
        assert_eq!(shared.now_or_never().map(length), Some(2));
        propose(true);
        assert_eq!(length(next_batch(&mut waiting).await), 1);
    }
}
