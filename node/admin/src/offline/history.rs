//! Rechecks answers that a lane gave without the traveller's history. The refusals, open referrals and overstays that
//! it missed are added to the answer's late hits. Also decides how long that check may hold up the other answers
//! (decision 140).

use std::time::Duration;

use model::base::ids::GroupId;
use node_core::records::lane_queries::IslandBacklog;
use node_core::runtime::error::ApiError;
use node_core::services::audit_events::answer::AuditedAnswer;
use node_core::services::offline::query_log;
use raft::error::GroupError;
use tokio::time::{Instant, timeout};

use crate::offline::IslandService;
use crate::offline::judge::{Case, DEADLINE};

/// How long answers wait for a backlog of decisions that does not shrink.
const DELIVERY_WAIT: Duration = Duration::from_secs(10);
/// The longest wait even for a shrinking backlog, since waiting also delays the reports of missed lookouts.
const DELIVERY_WAIT_MAX: Duration = Duration::from_secs(60);
/// The maximum attempts at one answer when every group has a quorum but reading its history still fails.
pub(super) const GAPS_MAX: u32 = 120;
/// Replaces [`GAPS_MAX`] once the history check of one answer has been abandoned, until no answer is left to rescreen.
const GAPS_MAX_AFTER_GIVING_UP: u32 = 3;

/// The wait state of the oldest answers of one audit log.
#[derive(Default)]
pub(super) struct DeliveryWait {
    backlog: Option<Backlog>,
    gaps: u32,
    has_given_up: bool,
}

/// The pending decisions that answers wait for.
struct Backlog {
    first_seen: Instant,
    smallest: u64,
    shrunk: Instant,
}

impl DeliveryWait {
    /// Whether to wait for a backlog of this size.
    fn awaits(&mut self, undelivered: u64, now: Instant) -> bool {
        if undelivered == 0 {
            self.backlog = None;
            return false;
        }
        let backlog = self.backlog.get_or_insert(Backlog { first_seen: now, smallest: undelivered, shrunk: now });
        if undelivered < backlog.smallest {
            (backlog.smallest, backlog.shrunk) = (undelivered, now);
        }
        now - backlog.shrunk < DELIVERY_WAIT && now - backlog.first_seen < DELIVERY_WAIT_MAX
    }

    /// Fails, so that the batch is retried, if part of an answer's history could not be read. After too many retries it
    /// accepts the batch, because one damaged record must not block the log for good.
    pub fn accept(&mut self, log: GroupId, cases: &[Case]) -> Result<(), ApiError> {
        let Some(case) = cases.iter().find(|case| case.has_history_gap) else {
            self.gaps = 0;
            return Ok(());
        };
        self.gaps += 1;
        let gaps_max = if self.has_given_up { GAPS_MAX_AFTER_GIVING_UP } else { GAPS_MAX };
        if self.gaps < gaps_max {
            let reason = format!("the history for its event {} could not be read", case.index);
            return Err(GroupError::Unavailable { group: log, reason }.into());
        }
        tracing::error!(event = "alarm", %log, leaf = case.index, "a party's history cannot be checked again");
        (self.gaps, self.has_given_up) = (0, true);
        Ok(())
    }
}

impl IslandService {
    /// Whether rescreening should wait for undelivered offline decisions. A refusal among them is not yet in the
    /// traveller's history, and would be missed.
    pub(super) async fn awaits_deliveries(&self, delivery_wait: &mut DeliveryWait) -> Result<bool, ApiError> {
        let waited = std::mem::take(&mut delivery_wait.backlog);
        if !self.inspector.rechecks_history() {
            return Ok(false);
        }
        // Nothing is delivered while a group is down, so the wait starts when all are back.
        self.groups.linearize(DEADLINE).await?;
        let mut undelivered = 0;
        for log in self.pending.lane_logs() {
            // An audit group that is down must not stop the late hits of the others.
            if let Ok(Ok((_, count))) = timeout(DEADLINE, query_log(log, false, IslandBacklog {})).await {
                undelivered += count;
            }
        }
        delivery_wait.backlog = waited;
        Ok(delivery_wait.awaits(undelivered, Instant::now()))
    }

    pub(super) async fn check_history(&self, case: &mut Case) -> Result<(), ApiError> {
        let audited = AuditedAnswer { header: &case.header, payload: &case.payload };
        if self.inspector.rechecks_history() && audited.lacked_history(case.was_offline) {
            let missed = Box::pin(self.inspector.missed_history(&audited)).await?;
            case.documents.extend(missed.flags.into_iter().map(|(traveller, flag)| (traveller, flag.to_string())));
            case.has_history_gap = missed.has_gap;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_wait_while_the_backlog_shrinks_and_for_a_minute_at_most() {
        let (mut delivery_wait, mut now) = (DeliveryWait::default(), Instant::now());
        for (undelivered, awaits) in
            [(9, true), (8, true), (7, true), (7, false), (8, false), (6, true), (5, false), (0, false), (4, true)]
        {
            assert_eq!(delivery_wait.awaits(undelivered, now), awaits, "{undelivered}");
            now += DELIVERY_WAIT;
        }
    }
}
