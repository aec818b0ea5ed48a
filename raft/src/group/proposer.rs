//! Group commit on the leader. Proposals that arrive while a batch is being replicated form the next batch, and share
//! its log write, messages and syncs. A proposal to an idle group does not wait.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use model::audit::event::EventDraft;
use model::base::codec;
use model::base::ids::{GroupId, NodeId};
use model::base::limits::COMMAND_BYTES_MAX;
use model::base::time::UnixMillis;
use model::command::envelope::Envelope;
use model::command::{Command, Outcome};
use openraft::errors::{ClientWriteError, Fatal};
use openraft::raft::{WriteOption, WriteResult};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::event_batch::EventBatch;
use super::{PROPOSALS_MAX, ProposalPermits};
use crate::error::GroupError;
use crate::machine::Machine;
use crate::types::{Config, Proposal, Raft};

/// How long the next batch waits for the previous one to commit. After that it starts anyway, so batches overlap on a
/// slow link. An audit group first sends the uncommitted batch to the followers that it had left out as unnecessary for
/// a quorum, and waits this long once more.
const OVERLAP_AFTER: Duration = Duration::from_millis(10);
/// How long a non-urgent proposal waits for another proposal whose batch it can share (piggyback on).
const PIGGYBACK_WAIT: Duration = Duration::from_millis(50);

/// A command's outcome and log index.
pub(super) type Written = Result<(Outcome, u64), GroupError>;

/// What is proposed.
pub(super) enum Content {
    /// An entry. If it piggybacks, it waits for a batch instead of causing one.
    Entry { proposal: Proposal, piggybacks: bool },
    /// Audit events, which share an entry with others.
    Events { events: Vec<EventDraft>, bytes: usize, time: UnixMillis },
}

impl Content {
    pub fn of(group: GroupId, envelope: Envelope) -> Result<Self, GroupError> {
        Ok(match envelope {
            Envelope { command: Command::AppendEvents(append), time, .. } if matches!(group, GroupId::Audit(_)) => {
                let bytes = append.events.iter().map(EventDraft::weight).sum();
                Self::Events { events: append.events, bytes, time }
            }
            envelope => {
                let piggybacks = crate::outbox::piggybacks(&envelope.command);
                Self::Entry { proposal: encoded(group, &envelope)?, piggybacks }
            }
        })
    }

    pub fn bytes(&self) -> usize {
        match self {
            Self::Entry { proposal, .. } => proposal.0.len(),
            Self::Events { bytes, .. } => *bytes,
        }
    }
}

/// Encodes an envelope for the log.
pub(super) fn encoded(group: GroupId, envelope: &Envelope) -> Result<Proposal, GroupError> {
    let bytes = codec::encode(envelope).map_err(|error| GroupError::Refused { group, reason: error.to_string() })?;
    if bytes.len() > COMMAND_BYTES_MAX {
        let reason = format!("it has {} bytes, at most {COMMAND_BYTES_MAX} are allowed", bytes.len());
        return Err(GroupError::Refused { group, reason });
    }
    Ok(Proposal(bytes.into()))
}

/// A proposal that is not in the log yet.
pub(super) struct Waiting {
    pub content: Content,
    /// Held until the entry has its outcome, even if the caller has gone.
    pub permits: ProposalPermits,
    /// Dropped if the replica stops.
    pub done: oneshot::Sender<Written>,
}

/// A caller waiting for an entry's outcome.
pub(super) struct Caller {
    pub permits: ProposalPermits,
    pub done: oneshot::Sender<Written>,
}

impl Caller {
    pub fn answer(self, written: Written) {
        drop(self.permits);
        // The caller may have gone.
        drop(self.done.send(written));
    }
}

/// The callers waiting for one entry.
enum Callers {
    One(Caller),
    Events(EventBatch),
}

/// Submits batches until the group is dropped.
pub(super) async fn worker(machine: Machine, raft: Raft, mut waiting: mpsc::Receiver<Waiting>) {
    let group = machine.group();
    while let Some(batch) = next_batch(&mut waiting).await {
        let (proposals, callers): (Vec<_>, Vec<_>) = entries(group, batch).into_iter().unzip();
        if proposals.is_empty() {
            continue;
        }
        let event_entry_count = callers.iter().filter(|callers| matches!(callers, Callers::Events(_))).count();
        machine.metrics().event_entries.inc_by(event_entry_count as u64);
        let Ok(results) = raft.client_write_many(proposals, WriteOption::default()).await else { continue };
        let mut answered = Box::pin(answer(group, results, callers));
        if timeout(OVERLAP_AFTER, &mut answered).await.is_ok() {
            continue;
        }
        if matches!(group, GroupId::Audit(_)) {
            machine.pace().send_entries();
            if timeout(OVERLAP_AFTER, &mut answered).await.is_ok() {
                continue;
            }
        }
        tokio::spawn(answered);
    }
}

/// The entries of a batch.
fn entries(group: GroupId, batch: Vec<Waiting>) -> Vec<(Proposal, Callers)> {
    let (mut entries, mut open) = (Vec::with_capacity(batch.len()), EventBatch::default());
    let close = |full: EventBatch| full.close(group).map(|(proposal, batch)| (proposal, Callers::Events(batch)));
    for Waiting { content, permits, done } in batch {
        let caller = Caller { permits, done };
        match content {
            Content::Entry { proposal, .. } => entries.push((proposal, Callers::One(caller))),
            Content::Events { events, bytes, time } => {
                if !open.has_room(events.len(), bytes) {
                    entries.extend(close(std::mem::take(&mut open)));
                }
                open.add(events, bytes, time, caller);
            }
        }
    }
    entries.extend(close(open));
    entries
}

async fn answer(
    group: GroupId,
    mut results: BoxStream<'static, Result<WriteResult<Config>, Fatal<Config>>>,
    callers: Vec<Callers>,
) {
    for callers in callers {
        let Some(Ok(result)) = results.next().await else { return };
        match callers {
            Callers::One(caller) => caller.answer(written(group, result)),
            Callers::Events(batch) => batch.answer(&written(group, result)),
        }
    }
}

async fn next_batch(waiting: &mut mpsc::Receiver<Waiting>) -> Option<Vec<Waiting>> {
    let mut batch = Vec::new();
    if waiting.recv_many(&mut batch, PROPOSALS_MAX).await == 0 {
        return None;
    }
    if batch.iter().all(|one| matches!(one.content, Content::Entry { piggybacks: true, .. })) {
        // If no other proposal arrives, it is sent alone.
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
    async fn an_acknowledgement_piggybacks_on_a_write_but_a_write_never_waits() {
        let (queue, mut waiting) = mpsc::channel(4);
        let propose = |piggybacks| {
            let permit = || Arc::new(Semaphore::new(1)).try_acquire_owned().expect("free");
            let (proposal, done) = (Proposal(Default::default()), oneshot::channel().0);
            let content = Content::Entry { proposal, piggybacks };
            assert!(queue.try_send(Waiting { content, permits: (permit(), permit()), done }).is_ok());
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
