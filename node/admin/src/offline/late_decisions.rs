//! Reports the answers that lacked a refusal or referral because it was still in the spool of a node (decision 157).
//! This is a step of the decision's delivery, so it is repeated if it fails.

use std::collections::BTreeMap;

use model::audit::event::{EventKind, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::groups::FIRST;
use model::audit::leaf::Leaf;
use model::audit::subject::Subject;
use model::base::ids::GroupId;
use model::command::envelope::Caller;
use model::records::crossing::Crossing;
use model::records::disposition::Disposition;
use model::screening::verdict::Flag;
use node_core::audit::island::is_copy;
use node_core::runtime::error::ApiError;
use node_core::services::audit_events::answer::AuditedAnswer;
use node_core::services::offline::Pending;
use node_core::services::shards::log_reads::{LogAwaitsRescreening, LogPage, LogPeriod, Order};
use node_core::services::shards::reach::{is_up, out_of_reach};
use raft::error::GroupError;
use raft::group::Group;

use crate::offline::IslandService;
use crate::offline::history::GAPS_MAX;
use crate::offline::judge::{BATCH_MAX, DEADLINE, Versions};

/// The search starts this long before the decision, because the port's clock may have been ahead of the log's.
const CLOCK_MARGIN_MS: u64 = 60_000;

/// How often the records that an answer or a referral needs could not be read, by its log and leaf, since the backlog
/// of decisions was last empty.
#[derive(Default)]
pub(super) struct Gaps(BTreeMap<(GroupId, u64), u32>);

impl Gaps {
    /// Counts a failure, and returns whether to try again. One damaged record must not keep a decision in the backlog
    /// for good. Logs `alarm` when it gives up.
    pub(super) fn retries(&mut self, log: GroupId, leaf: u64, alarm: &str) -> bool {
        let count = self.0.entry((log, leaf)).or_default();
        *count = count.saturating_add(1);
        if *count == GAPS_MAX {
            tracing::error!(event = "alarm", %log, leaf, "{alarm}");
        }
        *count < GAPS_MAX
    }
}

/// What the audit log indexes a traveller's inspections by, if this crossing flags the traveller at the next lane.
fn flagged_subjects(crossing: &Crossing) -> Vec<Subject> {
    if !matches!(crossing.decided(), Disposition::Referred | Disposition::Refused) {
        return Vec::new();
    }
    let number = crossing.document.as_ref().and_then(|document| Subject::number(&document.number));
    number.into_iter().chain(crossing.name.as_deref().and_then(Subject::name)).collect()
}

/// Whether an event is an inspection after a decision, unless the node that made the decision answered it offline. A
/// copy may have reached its node long after the decision.
fn could_not_know(leaf: &Leaf, decision: &Pending) -> bool {
    let header = &leaf.header;
    (header.kind(), header.verdict()) == (Some(EventKind::Inspect), Some(Verdict::Answered))
        && (leaf.spooled.is_none() || header.node != decision.header.node || is_copy(&decision.header))
        && header.at_ms >= decision.header.at_ms
}

impl IslandService {
    /// Repeats the history check of the later inspections of a decision's refused and referred travellers. The
    /// decision's records must exist.
    pub(super) async fn recheck_later_answers(
        &self,
        log: &Group,
        node: &Caller,
        pending: &Pending,
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        let mut ways = Vec::new();
        for (_, crossing) in &pending.decision.crossings {
            let ring = self.records.keys().ring();
            ways.extend(flagged_subjects(crossing).iter().map(|subject| FoundBy::Token(ring.asked(subject))));
        }
        // Islands upload only to the first log.
        if ways.is_empty() || log.id() != FIRST || !self.inspector.rechecks_history() {
            return Ok(());
        }
        // A connected node may have used any log. One that is down must not hold up the late hits of the others.
        let mut result = Ok(());
        for other in self.pending.lane_logs() {
            if other.id() == log.id() || is_up(other) {
                let checked = Box::pin(self.recheck_answers_in(other, node, pending, &ways, gaps)).await;
                result = result.and(checked);
            } else {
                result = result.and(Err(out_of_reach(other.id())));
            }
        }
        result
    }

    /// Does that for the inspections that one log finds by these keys.
    async fn recheck_answers_in(
        &self,
        log: &Group,
        node: &Caller,
        pending: &Pending,
        ways: &[FoundBy],
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        log.linearize(DEADLINE).await?;
        let period =
            LogPeriod { since: Some(pending.decided.at.before(CLOCK_MARGIN_MS)), until: None, with_late: false };
        let (_, mut range) = log.query(&period).await?;
        loop {
            let query =
                LogPage { ways: ways.to_vec(), range: range.clone(), order: Order::OldestFirst, limit: BATCH_MAX };
            let page = log.query(&query).await?;
            let mut answers = Vec::new();
            for (index, stored) in &page.rows {
                let leaf = stored.open(*index).ok().filter(|leaf| could_not_know(leaf, pending));
                answers.extend(leaf.map(|leaf| (*index, leaf.spooled.is_some())));
            }
            if !answers.is_empty() {
                self.recheck_history_of(log, node, &answers, gaps).await?;
            }
            match page.rows.last() {
                Some((index, _)) if page.more => range.start = index + 1,
                _ => return Ok(()),
            }
        }
    }

    /// Reports the refusals and open referrals that these answers lacked, unless that was done before. Each answer
    /// comes with a flag that says whether it was spooled.
    async fn recheck_history_of(
        &self,
        log: &Group,
        node: &Caller,
        answers: &[(u64, bool)],
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        let _rescreening = self.rescreening.lock().await;
        let (mut rescreened, mut retried) = (Vec::new(), None);
        for &(index, was_spooled) in answers {
            if !log.query(&LogAwaitsRescreening { index }).await? {
                // It counts as offline, so that its history is read again even if the lane could read it.
                rescreened.push((index, true));
            } else if !was_spooled && !self.will_check_history(log, index).await? {
                retried = Some(index);
            }
        }
        let mut cases = Vec::new();
        if !rescreened.is_empty() {
            cases = self.screened(log, rescreened, Versions::InForce).await?.0;
        }
        for case in &mut cases {
            if case.has_history_gap && gaps.retries(log.id(), case.index, "a party's history cannot be checked again") {
                retried = Some(case.index);
                case.documents.clear();
            }
            // Lookouts and reports that are newer than the first rescreening are not late hits.
            case.late.clear();
            case.documents
                .retain(|(_, code)| matches!(Flag::from_code(code), Some(Flag::RecentRefusal | Flag::OpenInspection)));
            self.forget_reported(log, case).await?;
        }
        self.report_further_hits(log, node, &cases).await?;
        let Some(index) = retried else { return Ok(()) };
        let reason = format!("the history for its event {index} is not checked yet");
        Err(GroupError::Unavailable { group: log.id(), reason }.into())
    }

    /// Whether the rescreening that a connected answer awaits is sure to find the decision. Another leader may have
    /// read the history already.
    async fn will_check_history(&self, log: &Group, index: u64) -> Result<bool, ApiError> {
        let (header, payload) = self.event_at(log, index).await?;
        Ok(log.leads() && AuditedAnswer { header: &header, payload: &payload }.lacked_history(false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unreadable_history_is_given_up_after_its_own_attempts() {
        let mut gaps = Gaps::default();
        assert!((1..GAPS_MAX).all(|_| gaps.retries(FIRST, 7, "unreadable")));
        assert_eq!([7, 7, 8].map(|answer| gaps.retries(FIRST, answer, "unreadable")), [false, false, true]);
        assert!(gaps.retries(GroupId::Audit(1), 7, "unreadable"));
    }
}
