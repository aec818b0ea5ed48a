//! Reports the offline answers that lacked a refusal or referral which another node uploaded only after they were
//! rescreened (decision 157). This is a step of the decision's delivery, so it is repeated if it fails.

use std::collections::BTreeMap;

use model::audit::event::{EventKind, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::groups::FIRST;
use model::audit::leaf::Leaf;
use model::audit::subject::Subject;
use model::command::envelope::Caller;
use model::records::crossing::Crossing;
use model::records::disposition::Disposition;
use model::screening::verdict::Flag;
use model::storage::tables::UNJUDGED;
use node_core::runtime::error::ApiError;
use node_core::services::offline::Pending;
use node_core::services::shards::log_reads::{LogPage, LogPeriod, Order};
use raft::error::GroupError;
use raft::group::Group;

use crate::offline::IslandService;
use crate::offline::history::GAPS_MAX;
use crate::offline::judge::{BATCH_MAX, Versions};

/// The search starts this long before the decision, because the port's clock may have been ahead of the log's.
const CLOCK_MARGIN_MS: u64 = 60_000;

/// How often the history of each answer could not be read, since the backlog of decisions was last empty.
#[derive(Default)]
pub(super) struct Gaps(BTreeMap<u64, u32>);

impl Gaps {
    /// Counts a failure, and returns whether to try again. One damaged record must not keep a decision in the backlog
    /// for good.
    fn retries(&mut self, answer: u64) -> bool {
        let count = self.0.entry(answer).or_default();
        *count = count.saturating_add(1);
        if *count == GAPS_MAX {
            tracing::error!(event = "alarm", leaf = answer, "a party's history cannot be checked again");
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

/// Whether an event is an inspection that another node answered offline after a decision.
fn could_not_know(leaf: &Leaf, decision: &Pending) -> bool {
    let header = &leaf.header;
    (header.kind(), header.verdict()) == (Some(EventKind::Inspect), Some(Verdict::Answered))
        && leaf.spooled.is_some()
        && header.node != decision.header.node
        && header.at_ms >= decision.header.at_ms
}

impl IslandService {
    /// Repeats the history check of the later offline inspections of a decision's refused and referred travellers. The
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
        let period =
            LogPeriod { since: Some(pending.decided.at.before(CLOCK_MARGIN_MS)), until: None, with_late: false };
        let (_, mut range) = log.query(&period).await?;
        loop {
            let query =
                LogPage { ways: ways.clone(), range: range.clone(), order: Order::OldestFirst, limit: BATCH_MAX };
            let page = log.query(&query).await?;
            let mut answers = Vec::new();
            for (index, stored) in &page.rows {
                if stored.open(*index).is_ok_and(|leaf| could_not_know(&leaf, pending)) {
                    answers.push(*index);
                }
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

    /// Reports the refusals and open referrals that these answers lacked, unless that was done before.
    async fn recheck_history_of(
        &self,
        log: &Group,
        node: &Caller,
        answers: &[u64],
        gaps: &mut Gaps,
    ) -> Result<(), ApiError> {
        let _rescreening = self.rescreening.lock().await;
        // An answer that still awaits its rescreening will find the decision then.
        let mut rescreened = Vec::new();
        for index in answers {
            if log.read(|state| UNJUDGED.get(state.0, index))?.is_none() {
                rescreened.push((*index, true));
            }
        }
        if rescreened.is_empty() {
            return Ok(());
        }
        let (mut cases, _) = self.screened(log, rescreened, Versions::InForce).await?;
        let mut retried = None;
        for case in &mut cases {
            if case.has_history_gap && gaps.retries(case.index) {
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
        let reason = format!("the history for its event {index} could not be read");
        Err(GroupError::Unavailable { group: log.id(), reason }.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unreadable_history_is_given_up_after_its_own_attempts() {
        let mut gaps = Gaps::default();
        assert!((1..GAPS_MAX).all(|_| gaps.retries(7)));
        assert_eq!([7, 7, 8].map(|answer| gaps.retries(answer)), [false, false, true]);
    }
}
