//! During an import the leader prepares each index row, and the other voters fetch the rows from the leader (decision
//! 119). A voter that gets no answer prepares its own, so no index depends on another node.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::limits::MESSAGE_BYTES_MAX;
use model::cluster::feature::Feature;
use raft::remote::IndexStep;
use raft::storage;
use search::RowChange;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use super::Replica;

/// Fewer changes cost less to prepare than to fetch.
const CHANGES_MIN: usize = 4;
/// The leader keeps its steps (the index rows for a range of log entries) for this long, and only as many as fit into
/// one response.
const KEPT_FOR: Duration = Duration::from_secs(3);
const KEPT_BYTES_MAX: usize = MESSAGE_BYTES_MAX / 2;
/// How long a voter waits for the leader's index. `QUERY_WAIT` replaces it once a query is waiting too, and
/// `APPLY_WAIT` limits the subsequent wait for the voter's own state.
const LEADER_WAIT: Duration = Duration::from_millis(500);
const QUERY_WAIT: Duration = Duration::from_millis(100);
const APPLY_WAIT: Duration = Duration::from_millis(100);
/// After this many consecutive calls without usable rows, a voter prepares its own rows for `ALONE_FOR`.
const MISSES_MAX: u32 = 2;
const ALONE_FOR: Duration = Duration::from_secs(1);

/// The rows that a replica shares, and the state that decides whether it requests any.
#[derive(Default)]
pub(super) struct Sharing {
    recent_steps: Mutex<VecDeque<(Instant, IndexStep)>>,
    /// The calls since rows were last used, and the end of the latest.
    misses: Mutex<Option<(u32, Instant)>>,
    /// Signalled when a query waits for the index.
    pub awaited: Notify,
}

impl Sharing {
    fn recent_steps(&self) -> MutexGuard<'_, VecDeque<(Instant, IndexStep)>> {
        self.recent_steps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn misses(&self) -> MutexGuard<'_, Option<(u32, Instant)>> {
        self.misses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a call, which counts as a miss until its rows are used.
    fn note_call(&self) {
        let mut misses = self.misses();
        *misses = Some((misses.map_or(1, |(count, _)| count.saturating_add(1)), Instant::now()));
    }

    fn has_step_after(&self, after: u64) -> bool {
        self.recent_steps().back().is_some_and(|(_, step)| step.upto > after)
    }

    /// Drops the old steps, or after a purge all: they have names in plain text.
    pub fn expire(&self, is_purged: bool) {
        self.recent_steps().retain(|(at, _)| !is_purged && at.elapsed() < KEPT_FOR);
    }

    /// Keeps a step of the leader's indexer for the other voters. A step that is too small to be asked for is kept only
    /// after other kept steps, so that they have no gap.
    pub fn keep(&self, after: u64, upto: u64, changes: &[RowChange]) {
        if changes.len() < CHANGES_MIN && self.recent_steps().is_empty() {
            return;
        }
        let (step, mut recent_steps) =
            (IndexStep { after, upto, rows: RowChange::encode_all(changes) }, self.recent_steps());
        recent_steps.push_back((Instant::now(), step));
        while recent_steps.iter().map(|(_, step)| step.rows.len()).sum::<usize>() > KEPT_BYTES_MAX {
            recent_steps.pop_front();
        }
    }

    /// The rows that bring an index forward from `covered` without a gap, and how far. That is never beyond `applied`.
    /// `next_change` gives the log index of this replica's first change after the given log index.
    pub fn rows_of(
        &self,
        steps: &[IndexStep],
        covered: u64,
        applied: u64,
        next_change: impl Fn(u64) -> storage::Result<Option<u64>>,
    ) -> storage::Result<Option<(Vec<RowChange>, u64)>> {
        let (mut changes, mut upto) = (Vec::new(), covered);
        for step in steps.iter().filter(|step| covered < step.upto && step.upto <= applied) {
            let continues = upto < step.upto && next_change(upto)?.is_none_or(|index| index > step.after);
            // The rows of another release may not decode.
            let Some(rows) = continues.then(|| RowChange::decode_all(&step.rows)).flatten() else { break };
            changes.extend(rows);
            upto = step.upto;
        }
        if changes.is_empty() {
            return Ok(None);
        }
        *self.misses() = None;
        Ok(Some((changes, upto)))
    }
}

impl Replica {
    /// The kept steps that end after a log index. None if this index does not get beyond it soon.
    pub async fn steps_after(&self, after: u64) -> Option<Vec<IndexStep>> {
        let mut stepped = self.0.stepped.subscribe();
        let beyond = async {
            let is_behind = || self.covered() <= after && !self.0.sharing.has_step_after(after);
            if is_behind() {
                self.0.hurry.notify_one();
            }
            while is_behind() {
                stepped.changed().await.ok()?;
            }
            Some(())
        };
        timeout(LEADER_WAIT, beyond).await.ok()??;
        self.0.sharing.expire(false);
        let recent_steps = self.0.sharing.recent_steps();
        Some(recent_steps.iter().map(|(_, step)| step).filter(|step| step.upto > after).cloned().collect())
    }

    /// The leader's steps, if this replica has enough to index for them to be worth a call.
    pub(super) async fn steps_of_leader(&self) -> Vec<IndexStep> {
        let (group, covered) = (&self.0.group, self.covered());
        let may_ask = self.behind() > 0
            && !group.is_mirror()
            && !group.leads()
            && group.machine().level().has(Feature::IndexSharing)
            && self.0.sharing.misses().is_none_or(|(count, at)| count < MISSES_MAX || at.elapsed() >= ALONE_FOR);
        let has_enough = || group.read_watch(|state| Ok(state.feed(covered, CHANGES_MIN)?.len() == CHANGES_MIN));
        if !(may_ask && has_enough().unwrap_or(false)) {
            return Vec::new();
        }
        let query_timeout = async {
            self.0.sharing.awaited.notified().await;
            sleep(QUERY_WAIT).await;
        };
        let steps = tokio::select! {
            biased;
            answer = group.index_steps_of_leader(covered) => answer.unwrap_or_else(|error| {
                tracing::debug!(group = %group.id(), %error, "this replica prepares its own index rows");
                Vec::new()
            }),
            () = query_timeout => Vec::new(),
        };
        self.0.sharing.note_call();
        if let Some(first) = steps.first() {
            let mut progress = group.machine().progress();
            // If this replica is still behind after the wait, the steps are not used.
            let _ = timeout(APPLY_WAIT, async { progress.wait_for(|it| it.applied >= first.upto).await.is_ok() }).await;
        }
        steps
    }
}

#[cfg(test)]
mod tests {
    use model::base::ids::RecordId;

    use super::*;

    fn changes() -> Vec<RowChange> {
        (0..CHANGES_MIN as u8).map(|id| RowChange::delete(RecordId([id; 16]))).collect()
    }

    #[test]
    fn steps_are_used_without_a_gap_and_no_further_than_the_state() {
        let step = |(after, upto)| IndexStep { after, upto, rows: RowChange::encode_all(&changes()) };
        let (sharing, steps) = (Sharing::default(), [(2, 5), (6, 8), (9, 12)].map(step));
        // Entry 6 changes nothing, and no step has entries 2 and 9.
        let next_change = |after: u64| Ok((after + 1..=12).find(|index| *index != 6));
        let used = |covered, applied| {
            let found = sharing.rows_of(&steps, covered, applied, next_change).expect("reads");
            found.map(|(rows, upto)| (rows.len() / CHANGES_MIN, upto))
        };
        assert_eq!([used(2, 20), used(4, 7), used(5, 8), used(10, 12)], [(2, 8), (1, 5), (1, 8), (1, 12)].map(Some));
        assert_eq!([used(1, 20), used(8, 20), used(2, 4), used(12, 20)], [None; 4]);
    }

    #[test]
    fn a_purge_drops_the_kept_steps() {
        let sharing = Sharing::default();
        sharing.keep(1, 2, &changes());
        sharing.expire(false);
        assert_eq!(sharing.recent_steps().len(), 1);
        sharing.expire(true);
        assert!(sharing.recent_steps().is_empty());
    }
}
