//! Finds a group's leader, and repeats a request until one answers.

use std::sync::atomic::Ordering;
use std::time::Duration;

use model::base::ids::NodeId;
use tokio::time::Instant;

use super::Group;
use crate::error::GroupError;

/// Pause before a group without a leader is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(25);

impl Group {
    /// Retries `attempt` at the leader until it succeeds, is refused or times out. `attempt` gets the leader and its
    /// address, or `None` if this node leads, and may take up to `attempt_timeout`. Attempts with an unknown outcome
    /// are retried too, since every command is idempotent. If the deadline passes after such an attempt and `writes` is
    /// set, the outcome is unknown.
    pub(super) async fn at_leader<T, F>(
        &self,
        deadline: Duration,
        attempt_timeout: Duration,
        writes: bool,
        attempt: impl Fn(Option<(NodeId, String)>, Duration) -> F,
    ) -> Result<T, GroupError>
    where
        F: Future<Output = Result<T, GroupError>>,
    {
        let end = Instant::now() + deadline;
        let (mut hint, mut unknown_outcome, mut hinted) = (None, None, false);
        loop {
            let known = self.leader();
            let leader = hint.take().or(known).or_else(|| self.guess_leader());
            let mut pause = RETRY_PAUSE;
            let target = match leader {
                Some(leader) if leader == self.0.router.me() => Some(None),
                Some(leader) => self.address_of(leader).map(|address| Some((leader, address))),
                None => None,
            };
            let left = end.saturating_duration_since(Instant::now());
            if let Some(target) = target {
                let attempt_timeout = left.min(attempt_timeout);
                let is_forwarded = target.is_some();
                let tried = tokio::select! {
                    biased;
                    tried = tokio::time::timeout(attempt_timeout, attempt(target, attempt_timeout)) => tried,
                    error = self.leader_replaced(leader, known), if is_forwarded => Ok(Err(error)),
                };
                match tried {
                    Ok(Ok(value)) => return Ok(value),
                    Ok(Err(GroupError::NotLeader { leader: Some(other), .. })) if Some(other) != leader => {
                        // Follow the leader hint at once, but pause on later hints, because two nodes may name each
                        // other.
                        hint = Some(other);
                        pause = if hinted { RETRY_PAUSE } else { Duration::ZERO };
                        hinted = !hinted;
                    }
                    Ok(Err(GroupError::NotLeader { .. } | GroupError::Unavailable { .. })) => {}
                    Ok(Err(error @ GroupError::Unknown { .. })) => unknown_outcome = Some(error),
                    // This attempt had no effect, but an earlier one may have had.
                    Ok(Err(error)) => return Err(unknown_outcome.filter(|_| writes).unwrap_or(error)),
                    Err(_) => {
                        let reason = "no answer in time".to_string();
                        unknown_outcome = Some(GroupError::Unknown { group: self.0.id, reason });
                    }
                }
            }
            if Instant::now() + pause >= end {
                return Err(match unknown_outcome {
                    Some(error) if writes => error,
                    _ => self.unavailable("no leader answered in time"),
                });
            }
            if self.is_mirror() {
                self.0.upstream.request_pull();
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Picks each voter in turn, on a port that was removed from the cluster. Such a port cannot pull and so learns of
    /// no leader, but must still deliver the audit events that it queued while offline.
    fn guess_leader(&self) -> Option<NodeId> {
        if !self.0.router.was_removed() || !self.is_mirror() {
            return None;
        }
        let (voters, turn) = (self.status().voters, self.0.upstream.guesses.fetch_add(1, Ordering::Relaxed));
        voters.iter().nth(turn.checked_rem(voters.len() as u64)? as usize).copied()
    }

    /// Completes once the answer is overdue and a new leader is known: neither the node that was `called` nor the
    /// leader `known` at the time of the call. After an orderly transfer of leadership, the old leader answers sooner
    /// than that.
    async fn leader_replaced(&self, called: Option<NodeId>, known: Option<NodeId>) -> GroupError {
        let heartbeat = self.shared().heartbeat;
        tokio::time::sleep(heartbeat).await;
        let peer = called.and_then(|node| Some((node, self.address_of(node)?)));
        let round_trip = peer.map_or(Duration::ZERO, |peer| self.0.router.round_trip(&peer));
        tokio::time::sleep(round_trip).await;
        while [None, called, known].contains(&self.leader()) {
            let mut pause = RETRY_PAUSE;
            if self.is_mirror() {
                self.0.upstream.request_pull();
                pause = round_trip.max(heartbeat / 3);
            }
            tokio::time::sleep(pause).await;
        }
        GroupError::Unknown { group: self.0.id, reason: "the leader was replaced before it answered".into() }
    }
}
