//! Repeats the rescreening of answers that were uploaded after a restore. Lookouts that the backup lacked, or that were
//! published during the outage, may be entered only after a port has delivered its spools (decision 106).
//!
//! A pass stores only its late-hit events. The next pass, on any leader, reads them to avoid reporting a hit twice.

use std::time::Duration;

use futures_util::future::try_join_all;
use model::audit::found_by::FoundBy;
use model::base::ids::{RecordId, Token};
use model::base::known_bugs::injected;
use model::base::limits::PAGE_MAX;
use model::command::append::AppendEvents;
use model::command::envelope::Caller;
use model::command::{Command, Outcome};
use model::storage::tables::{RESTORED_ANSWERS, UNJUDGED};
use node_core::runtime::error::ApiError;
use node_core::services::shards::log_reads::{LogPage, Order};
use raft::group::Group;
use raft::outbox::of_the_cluster;
use tokio::time::Instant;

use crate::offline::IslandService;
use crate::offline::judge::{BATCH_MAX, Case, DEADLINE, Versions};

/// How long after its upload an answer is screened again.
const WINDOW_MS: u64 = 72 * 60 * 60 * 1_000;
/// The pause after a pass is this many times its duration, within these bounds.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(6 * 60 * 60);

/// One pass over the answers, newest first.
pub(super) struct Pass {
    starts: Instant,
    /// The time that its steps have taken.
    busy: Duration,
    /// The answers at this audit log index and above have been rescreened in this pass.
    before: u64,
}

impl Pass {
    pub fn after(pause: Duration) -> Self {
        Self { starts: Instant::now() + pause, busy: Duration::ZERO, before: u64::MAX }
    }
}

impl IslandService {
    /// The token that lists the late hits of one answer.
    pub(super) fn late_for(&self, answer: u64) -> Token {
        self.records.keys().ring().position(format!("late hits for answer {answer}").as_bytes())
    }

    /// Takes the next step of a pass, if one is due. Returns whether more remain.
    pub(super) async fn continue_pass(&self, audit: &Group, node: &Caller, pass: &mut Pass) -> Result<bool, ApiError> {
        let begun = Instant::now();
        if begun < pass.starts || injected("restored-answers-screened-once") {
            return Ok(false);
        }
        let (oldest, before) = (self.gate.now().before(WINDOW_MS).0, pass.before);
        let (mut answers, mut last) = (Vec::new(), None);
        audit.read(|state| {
            let rows =
                RESTORED_ANSWERS.scan(state.0).before(&before).reversed().rows(BATCH_MAX, |leaf, at| (leaf, at))?;
            for (leaf, _) in rows.into_iter().take_while(|(_, uploaded)| *uploaded >= oldest) {
                last = Some(leaf);
                answers.extend(UNJUDGED.get(state.0, &leaf)?.is_none().then_some((leaf, true)));
            }
            Ok(())
        })?;
        let Some(last) = last else {
            *pass = Pass::after((pass.busy * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX));
            return Ok(false);
        };
        let _rescreening = self.rescreening.lock().await;
        let (mut cases, _) = self.screened(audit, answers, Versions::InForce).await?;
        for case in &mut cases {
            self.forget_reported(audit, case).await?;
        }
        self.notify_late_hit_owners(&cases).await?;
        self.report_further_hits(audit, node, &cases).await?;
        (pass.before, pass.busy) = (last, pass.busy + begun.elapsed());
        Ok(true)
    }

    /// Records the late hits of answers that were rescreened before.
    pub(super) async fn report_further_hits(
        &self,
        audit: &Group,
        node: &Caller,
        cases: &[Case],
    ) -> Result<(), ApiError> {
        let (mut appends, mut late_hits) = (Vec::new(), 0);
        for case in cases {
            let judged = self.judged(node, case)?;
            late_hits += u64::from(judged.late_hits);
            let append = |event| of_the_cluster(Command::AppendEvents(AppendEvents { events: vec![event] }));
            appends.extend(judged.event.map(append));
        }
        let proposals = Vec::from_iter(appends.iter().map(|append| audit.propose(append, DEADLINE)));
        for outcome in try_join_all(proposals).await? {
            if let Outcome::Refused(refusal) = outcome {
                return Err(refusal.into());
            }
        }
        self.raise_alarm(late_hits);
        Ok(())
    }

    /// Removes from a case whatever an earlier event for that answer has already reported.
    pub(super) async fn forget_reported(&self, audit: &Group, case: &mut Case) -> Result<(), ApiError> {
        case.revoked = false;
        case.payload.results.clear();
        let mut next = Some(case.index);
        while let Some(from) = next.filter(|_| !case.late.is_empty() || !case.documents.is_empty()) {
            let ways = vec![FoundBy::Token(self.late_for(case.index))];
            let query = LogPage { ways, range: from..u64::MAX, order: Order::OldestFirst, limit: PAGE_MAX };
            let page = audit.query(&query).await?;
            next = page.rows.last().filter(|_| page.more).map(|(index, _)| index + 1);
            for (index, stored) in &page.rows {
                let reported = self.reader.decrypt_event(*index, stored)?.1.unwrap_or_default();
                for result in reported.results {
                    let id = RecordId(result.id);
                    if case.late.get(&id).is_some_and(|missed| missed.result.version <= result.version) {
                        case.late.remove(&id);
                    }
                }
                let documents = reported.late.map(|late| late.documents).unwrap_or_default();
                case.documents.retain(|document| !documents.contains(document));
            }
        }
        Ok(())
    }
}
