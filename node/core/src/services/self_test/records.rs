//! Chooses the records that the self-test presents to screening, as a lane would, to check that they are found. Changed
//! records and earlier failures are tested promptly, and a pass tests all records.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::cluster::overview::PassCounts;
use raft::group::Group;
use raft::storage::Engine;
use tokio::time::{Instant, sleep};

use super::finding::{Finding, Findings};
use super::pace::Pace;
use super::probe::{Lane, Names, Tested};
use super::{Check, SelfTest};
use crate::records::local_copy;
use crate::screening::replica::Doubt;

/// How often changes are looked for, and the pause while the node cannot be tested.
const TICK: Duration = Duration::from_secs(1);
/// A step ends after this time, or this many records.
const STEP_TIME: Duration = Duration::from_millis(5);
const STEP_RECORDS: usize = 64;
/// The changed records that are taken from each group at a time.
const CHANGES_AT_A_TIME: usize = 4;
/// A change starts a new pass once the last one is this old, so that the counts stay current.
const RECOUNT_AFTER: Duration = Duration::from_secs(60);

/// A pass under way.
#[derive(Default)]
struct Pass {
    /// The group that is being read, and the last record that was tested there.
    cursor: Option<(GroupId, Option<RecordId>)>,
    counts: PassCounts,
    /// Whether a record was missed or could not be tested.
    has_gap: bool,
    is_complete: bool,
}

impl Pass {
    fn count(&mut self, tested: Tested) {
        let (counts, finding) = match tested {
            Tested::Skipped => return,
            Tested::Lookout(finding) => (&mut self.counts.lookouts, finding),
            Tested::Document(finding) => (&mut self.counts.documents, finding),
        };
        counts.total += 1;
        counts.verified += u64::from(finding.is_none());
        self.has_gap |= finding.is_some_and(Finding::is_retested);
    }
}

impl SelfTest {
    /// Presents every active lookout and reported document.
    pub(super) async fn pass(self: &Arc<Self>, pace: Pace, turn: usize) {
        let names = if pace == Pace::Urgent { Names::All } else { Names::InTurn(turn) };
        let (mut pass, begun) = (Pass::default(), Instant::now());
        self.results().progressed = Some(begun);
        let unlisted = self.results().findings.unlisted_count;
        while !pass.is_complete {
            let step = move |test: &Self| (test.continue_pass(&mut pass, names), pass);
            let (progress, rest) = self.step(pace, step).await.unwrap_or_default();
            pass = rest;
            match progress {
                Some(()) => self.results().progressed = Some(Instant::now()),
                None => sleep(TICK).await,
            }
        }
        let mut results = self.results();
        let counts = PassCounts { duration_ms: begun.elapsed().as_millis() as u64, ..pass.counts };
        (results.progressed, results.last_pass) = (None, Some((counts, begun)));
        if !pass.has_gap {
            results.verified = Some(begun);
        }
        // After a full pass every fault is on the list, unless the list has overflowed since the pass began.
        if results.findings.unlisted_count == unlisted {
            results.findings.end_unlisted();
            self.apply_faults(&results.findings);
        }
    }

    /// Runs one step of a pass. None if it must wait.
    fn continue_pass(&self, pass: &mut Pass, names: Names) -> Option<()> {
        let (lane, begun) = (Lane::open(self)?, Instant::now());
        if pass.cursor.is_none() {
            pass.counts.policy_version = lane.rules.policies.version;
        }
        let (group, after) = *pass.cursor.get_or_insert((GroupId::Records(0), None));
        // If a record moves to a group that this pass has finished, `follow_changes` tests it.
        let Some(share) = lane.routing.shares().find(|share| share.id() >= group) else {
            pass.is_complete = true;
            return Some(());
        };
        let after = after.filter(|_| share.id() == group);
        let page = local_copy::page(share, after, STEP_RECORDS).ok()?;
        for record in &page.rows {
            let id = record.header.id;
            // Only a test of all names can clear an earlier finding.
            let names = if self.results().findings.has(id) { Names::All } else { names };
            let tested = lane.test(record, names)?;
            self.note(id, tested, share.id());
            self.count(tested, "pass");
            pass.count(tested);
            pass.cursor = Some((share.id(), Some(id)));
            if begun.elapsed() >= STEP_TIME {
                return Some(());
            }
        }
        if !page.cut {
            let next = lane.routing.shares().find(|next| next.id() > share.id());
            (pass.cursor, pass.is_complete) = (next.map(|next| (next.id(), None)), next.is_none());
        }
        Some(())
    }

    /// Tests failed and changed records, and asks for a pass when only that can cover a change. It never returns.
    pub(super) async fn follow_changes(self: &Arc<Self>, storage: &dyn Engine, mut stored: String) {
        let (mut waiting, mut basis, mut has_changes) = (VecDeque::new(), self.basis(), false);
        loop {
            self.groups.pause(TICK).await;
            let failed = VecDeque::from(self.results().findings.to_retest());
            if !failed.is_empty() {
                self.step(Pace::Urgent, move |test| test.test_ids(failed, Duration::MAX)).await;
            }
            let begun = Instant::now();
            while begun.elapsed() < TICK {
                if waiting.is_empty() {
                    waiting.extend(self.groups.records().flat_map(|it| it.machine().take_changed(CHANGES_AT_A_TIME)));
                }
                let (count, ids) = (waiting.len(), std::mem::take(&mut waiting));
                if count == 0 {
                    break;
                }
                let tested = self.step(Pace::Background, move |test| test.test_ids(ids, STEP_TIME)).await;
                (waiting, has_changes) = tested.map(|(rest, any)| (rest, any || has_changes)).unwrap_or_default();
                if waiting.len() == count {
                    break;
                }
            }
            let overflows = self.groups.records().filter(|group| group.machine().take_overflow()).count();
            let is_old = self.results().last_pass.is_some_and(|(_, begun)| begun.elapsed() >= RECOUNT_AFTER);
            let now = self.basis();
            self.hurry_needed_pass();
            self.store_failures(storage, &mut stored);
            if overflows > 0 || now != basis || (has_changes && is_old) {
                (basis, has_changes) = (now, false);
                self.pass_wanted.notify_one();
            }
        }
    }

    /// Requests a self-test run if the current failure can be cleared only by a pass over all records.
    fn hurry_needed_pass(&self) {
        let (requested, results) = (*self.requested.borrow(), self.results());
        if results.findings.needs_pass() && results.finished[Check::Records as usize] == requested {
            self.requested.send_modify(|runs| *runs += 1);
        }
    }

    /// Stops or resumes giving `go`. All replicas are marked as in doubt, because the missed record's slot may move to
    /// another group.
    pub(super) fn apply_faults(&self, findings: &Findings) {
        let has_fault = findings.has_fault();
        let changes = self.replicas.all().iter().filter(|it| it.set_doubt(Doubt::RecordMissed, has_fault)).count();
        if changes > 0 && !has_fault {
            tracing::info!(event = "alarm", "the records that failed the self-test are found again");
        }
    }

    /// What all results depend on: the policies' version, and how often a copy was replaced.
    fn basis(&self) -> (Option<u64>, u64) {
        let replaced = |group: &Group| group.machine().copy_number() + group.machine().progress().borrow().installs;
        (self.rules().ok().map(|rules| rules.policies.version), self.groups.records().map(replaced).sum())
    }

    /// Tests records for up to `time`. Returns the untested ids, and whether any tested record was a lookout or a
    /// reported document.
    fn test_ids(&self, mut ids: VecDeque<RecordId>, time: Duration) -> (VecDeque<RecordId>, bool) {
        let (lane, begun, mut any) = (Lane::open(self), Instant::now(), false);
        while let Some((id, lane)) = ids.front().copied().zip(lane.as_ref()) {
            let Some((tested, group)) = lane.test_id(id, Names::All) else { break };
            self.note(id, tested, group);
            self.count(tested, "change");
            any |= tested != Tested::Skipped;
            ids.pop_front();
            if begun.elapsed() >= time {
                break;
            }
        }
        (ids, any)
    }

    fn count(&self, tested: Tested, cause: &str) {
        self.metrics.records.with_label_values(&[cause]).inc_by((tested != Tested::Skipped).into());
    }

    /// Keeps a record's result. A fault stops `go` at once, and the first miss in a group has its index rebuilt.
    fn note(&self, id: RecordId, tested: Tested, group: GroupId) {
        let (finding, mut results) = (tested.finding(), self.results());
        let is_first_miss = finding == Some(Finding::Missed)
            && !results.findings.has_fault_in(group)
            && results.findings.accepts_more();
        let before = results.findings.set(id, finding.map(|finding| (finding, group)));
        if ![before, finding].iter().flatten().any(|finding| finding.is_fault()) {
            return;
        }
        self.apply_faults(&results.findings);
        if let Some(finding) = finding.filter(|_| is_first_miss) {
            self.metrics.failures.with_label_values(&[finding.code()]).inc();
            tracing::error!(event = "alarm", %group, finding = finding.code(), "the self-test failed; giving no GO");
        }
        if is_first_miss
            && matches!(tested, Tested::Lookout(_))
            && let Ok(replica) = self.replicas.get(group)
        {
            replica.rebuild_index("it does not find a lookout");
        }
    }
}
