//! Updates a replica's index from the feed (the list of recent changes) in its state, and rebuilds it if the feed does
//! not reach back far enough. Changes are searchable once indexed, and are committed some seconds later (decision 67).
//! The feed is trimmed only up to the commit.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use model::access::labels::Labels;
use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::records::feed::Change;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::storage::tables::FENCE;
use raft::machine::{Fed, NextCopy, State};
use raft::remote::IndexStep;
use raft::storage;
use search::{IndexError, RowChange};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Replica;
use super::hits::Judge;
use super::trust::stamp;
use crate::records::DATASET;
use crate::runtime::error::ApiError;

/// Changes that are read at a time.
const STEP_CHANGES_MAX: usize = 1_000;
/// The longest wait for one step, in case the indexer is stuck.
const STEP_WAIT_MAX: Duration = Duration::from_millis(500);
/// Commit once this many records are uncommitted.
const COMMIT_CHANGES_MAX: usize = 10_000;
/// Also commit once the oldest uncommitted record has waited this long. A restart replays them from the feed.
const COMMIT_AFTER: Duration = Duration::from_secs(5);
/// Records read at a time during a rebuild.
const REBUILD_PAGE: usize = 500;
/// Pause before indexing that failed is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl Replica {
    /// Waits until the index lacks at most `slack` of the entries applied so far, as long as the indexer makes
    /// progress.
    pub async fn catch_up(&self, slack: u64, within: Duration) {
        let goal = self.0.group.machine().progress().borrow().applied.saturating_sub(slack);
        let (mut stepped, until) = (self.0.stepped.subscribe(), Instant::now() + within);
        while self.covered() < goal && !self.is_pinned() {
            self.0.hurry.notify_one();
            if slack == 0 {
                self.0.sharing.awaited.notify_one();
            }
            if tokio::time::timeout_at(until.min(Instant::now() + STEP_WAIT_MAX), stepped.changed()).await.is_err() {
                return;
            }
        }
    }

    /// Feeds the index until the node stops. Each step waits while `gate` is false.
    pub async fn keep_indexed(self, mut gate: Option<watch::Receiver<bool>>, stopping: CancellationToken) {
        let mut progress = self.0.group.machine().progress();
        // When the next commit is due, and the number of uncommitted records.
        let (mut due, mut uncommitted) = (None, 0);
        while !stopping.is_cancelled() {
            if let Some(gate) = &mut gate {
                stopping.run_until_cancelled(async { gate.wait_for(|is_open| *is_open).await.is_ok() }).await;
            }
            let (this, stop) = (self.clone(), stopping.clone());
            let is_due = due.is_some_and(|due| due <= Instant::now());
            let commit_threshold = if is_due { 0 } else { COMMIT_CHANGES_MAX.saturating_sub(uncommitted) };
            let Some(shared) = stopping.run_until_cancelled(Box::pin(self.steps_of_leader())).await else { return };
            let has_shared = !shared.is_empty();
            let done = self.0.work.run(move || this.index_some(commit_threshold, &shared, &stop)).await;
            // The leader's steps may not cover all the entries that woke this task, so make it run again.
            if has_shared && self.behind() > 0 {
                progress.mark_changed();
            }
            self.0.stepped.send_replace(());
            if !matches!(done, Some(Ok(Done::Nothing | Done::Switching { more: false }))) {
                self.0.changed.notify_one();
            }
            let has_failed = !matches!(done, Some(Ok(_)));
            let more = match done.unwrap_or_else(|| Err(ApiError::Internal("indexing panicked".into()))) {
                Ok(Done::Nothing) => Ok(false),
                Ok(Done::Taken { records, more }) => {
                    due.get_or_insert_with(|| Instant::now() + COMMIT_AFTER);
                    uncommitted += records;
                    Ok(more)
                }
                Ok(Done::Switching { more }) => {
                    (due, uncommitted) = (None, 0);
                    Ok(more)
                }
                // Do not trim the feed: queries still use an older (pinned) view of the index, which needs it.
                Ok(Done::Committed { more, .. }) if self.is_pinned() => {
                    (due, uncommitted) = (None, 0);
                    Ok(more)
                }
                Ok(Done::Committed { installs, upto, more }) => {
                    (due, uncommitted) = (None, 0);
                    self.0.group.trim_feed(installs, upto).await.map(|()| more).map_err(ApiError::from)
                }
                Err(error) => Err(error),
            };
            let pause = match more {
                Ok(true) => continue,
                Ok(false) => {
                    tokio::select! {
                        () = stopping.cancelled() => return,
                        changed = progress.changed() => if changed.is_err() { return },
                        () = self.0.trust.rebuild.notified() => {}
                        () = tokio::time::sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
                    }
                    self.0.linger
                }
                Err(error) => {
                    tracing::error!(group = %self.0.group.id(), %error, "indexing failed; retrying");
                    RETRY_PAUSE
                }
            };
            tokio::select! {
                () = stopping.cancelled() => return,
                () = tokio::time::sleep(pause) => {}
                () = self.0.hurry.notified(), if !has_failed => {}
            }
        }
    }

    /// Runs one step, and commits unless fewer than `commit_threshold` records changed. Afterwards the index holds every record
    /// exactly as of the log index that it covers, so a state that replays the log after a crash either finds an index
    /// that matches an earlier position of its own, or catches up with the index first.
    fn index_some(
        &self,
        commit_threshold: usize,
        shared: &[IndexStep],
        stopping: &CancellationToken,
    ) -> Result<Done, ApiError> {
        let group = &self.0.group;
        if group.machine().has_stale_index() {
            self.unpin();
            self.0.index.clear().map_err(failed)?;
            group.machine().index_cleared().map_err(raft::error::GroupError::from)?;
        }
        if let Some(next) = group.machine().next_copy() {
            return self.index_next(&next, stopping).map(|more| Done::Switching { more });
        }
        self.unpin_unless_needed();
        let installs = group.machine().progress().borrow().installs;
        let covered = self.0.index.covered();
        let (due, mut changes) = group.read_watch(|state| self.due_with(state, covered, shared))?;
        if due.trimmed > covered && planted(KnownBug::IndexerSkipsAfterRestart) {
            self.0.index.write(&[], due.applied).map_err(failed)?;
            return Ok(Done::Nothing);
        }
        let must_rebuild = self.0.trust.must_rebuild.load(Ordering::SeqCst);
        if due.trimmed > covered || must_rebuild {
            if must_rebuild {
                // Keep serving from the old index meanwhile. It is not trusted to clear a traveller, but still returns
                // the hits that it has.
                self.pin();
            }
            let upto = self.rebuild(None, stopping)?;
            if must_rebuild && upto.is_some() {
                self.unpin();
                self.0.trust.must_rebuild.store(false, Ordering::SeqCst);
            }
            return Ok(upto.map_or(Done::Nothing, |upto| Done::Committed { installs, upto, more: true }));
        }
        let purged = self.0.purged.load(Ordering::Acquire);
        let purge = if due.more || due.applied < covered { purged } else { due.purge };
        self.0.sharing.expire(due.purge != purged);
        let (records, more) = (due.records.len() + changes.len(), due.more);
        let commits = records >= commit_threshold || purge != purged;
        if records == 0 && !commits {
            // This trims nothing: the feed is trimmed only up to what the index has made durable.
            self.0.index.unchanged_to(due.applied);
            self.0.metrics.indexed(group.id(), 0);
            return Ok(Done::Nothing);
        }
        self.0.metrics.shared(group.id(), changes.len());
        changes.reserve(due.records.len());
        // Each record is freed at once, so that the next row reuses its memory.
        for (id, record) in due.records {
            changes.push(self.change(id, &record)?);
        }
        if group.leads() && !group.is_mirror() && due.purge == purged {
            self.0.sharing.keep(covered, due.upto, &changes);
            self.0.stepped.send_replace(());
        }
        self.0.index.take_rows(changes, due.upto).map_err(failed)?;
        let done = if commits {
            // Queries need not wait for the syncs.
            self.0.stepped.send_replace(());
            self.0.index.write_rows(Vec::new(), due.upto).map_err(failed)?;
            self.0.purged.store(purge, Ordering::Release);
            Done::Committed { installs, upto: due.upto, more }
        } else {
            Done::Taken { records, more }
        };
        self.0.metrics.indexed(group.id(), records);
        self.0.metrics.held(group.id(), self.0.index.views().counts());
        Ok(done)
    }

    /// The next changes: as rows if the leader's steps continue the index, and otherwise as records.
    fn due_with(&self, state: State<'_>, covered: u64, shared: &[IndexStep]) -> storage::Result<(Due, Vec<RowChange>)> {
        if !shared.is_empty() {
            let due = Due::none(state)?;
            let next_change = |after| state.feed(after, 1).map(|fed| fed.first().map(|it| it.index));
            // Do not use the leader's steps after a new purge: the purge is committed only once the index has caught up
            // with this replica's own state.
            if due.trimmed <= covered
                && due.purge == self.0.purged.load(Ordering::Acquire)
                && let Some((rows, upto)) = self.0.sharing.rows_of(shared, covered, due.applied, next_change)?
            {
                let more = state.feed(upto, STEP_CHANGES_MAX)?.len() >= STEP_CHANGES_MAX;
                return Ok((Due { upto, more, ..due }, rows));
            }
        }
        Ok((Due::of(state, covered)?, Vec::new()))
    }

    /// The index update for a record.
    pub(super) fn change(&self, id: RecordId, record: &Option<StoredRecord>) -> Result<RowChange, ApiError> {
        let searched = |record: &&StoredRecord| {
            record.header.kind == RecordKind::Lookout && record.header.state == RecordState::Active
        };
        Ok(match record.as_ref().filter(searched) {
            None => RowChange::delete(id),
            Some(record) => {
                let Judge { records, tables, .. } = &self.0.judge;
                let lookout = records.decrypt_lookout(record)?;
                RowChange::put(id, &lookout, &Labels::of(&record.header), tables).stamped(stamp(&record.header))
            }
        })
    }

    /// Rebuilds the index from one snapshot of `next`, the copy of the state that will serve reads next, or else of the
    /// copy that serves them now. Returns the log index that it covers; None if it was interrupted.
    pub(super) fn rebuild(
        &self,
        next: Option<&NextCopy>,
        stopping: &CancellationToken,
    ) -> Result<Option<u64>, ApiError> {
        let group = &self.0.group;
        tracing::info!(group = %group.id(), "building the search index from the records");
        self.0.index.clear().map_err(failed)?;
        let mut rows = Vec::new();
        let built = self.read_copy(next, |state| {
            let applied = state.position()?.applied.map_or(0, |id| id.index);
            let mut after = None;
            loop {
                if stopping.is_cancelled() {
                    return Ok(Ok(None));
                }
                let page = state.records(DATASET, after, REBUILD_PAGE)?.rows;
                let Some(last) = page.last().map(|record| record.header.id) else { return Ok(Ok(Some(applied))) };
                after = Some(last);
                if let Err(error) = self.rebuild_page(page, &mut rows) {
                    return Ok(Err(error));
                }
            }
        });
        let Some(covers) = built?.transpose()?.flatten() else { return Ok(None) };
        self.0.index.write_rows(rows, covers).map_err(failed)?;
        self.0.metrics.held(group.id(), self.0.index.views().counts());
        Ok(Some(covers))
    }

    fn rebuild_page(&self, page: Vec<StoredRecord>, rows: &mut Vec<RowChange>) -> Result<(), ApiError> {
        for record in page.into_iter().filter(|record| record.header.kind == RecordKind::Lookout) {
            rows.push(self.change(record.header.id, &Some(record))?);
        }
        if rows.len() >= COMMIT_CHANGES_MAX {
            // The index covers no log entry until it is complete, so a crash restarts the rebuild.
            self.0.index.write_rows(std::mem::take(rows), 0).map_err(failed)?;
            self.0.changed.notify_one();
        }
        Ok(())
    }
}

pub(super) fn failed(error: IndexError) -> ApiError {
    ApiError::Internal(error.to_string())
}

/// A record at some version; None: it has left the group.
type Versioned = (RecordId, Option<StoredRecord>);

/// The next changes to index, read from one snapshot.
pub(super) struct Due {
    pub trimmed: u64,
    pub applied: u64,
    /// The last purge that has finished in this group.
    purge: u64,
    /// The log index that the search index covers once `records` are indexed.
    pub upto: u64,
    pub more: bool,
    /// Each changed record at the version that it has at `upto`.
    pub records: Vec<Versioned>,
}

impl Due {
    /// The positions of a state, without changes.
    fn none(state: State<'_>) -> storage::Result<Self> {
        let applied = state.position()?.applied.map_or(0, |id| id.index);
        let purge = FENCE.get(state.0, &())?.map_or(0, |fence| fence.purge);
        Ok(Self { trimmed: state.feed_trimmed()?, applied, purge, upto: applied, more: false, records: Vec::new() })
    }

    pub fn of(state: State<'_>, covered: u64) -> storage::Result<Self> {
        let Self { trimmed, applied, purge, .. } = Self::none(state)?;
        let mut fed = if trimmed > covered { Vec::new() } else { state.feed(covered, STEP_CHANGES_MAX)? };
        let more = fed.len() >= STEP_CHANGES_MAX;
        let mut upto = applied;
        if more {
            // The last entry's changes may continue past the limit. Leave it to the next commit, unless it is the only
            // one.
            let last = fed.last().map_or(0, |fed| fed.index);
            if fed.first().is_some_and(|first| first.index < last) {
                fed.retain(|fed| fed.index < last);
                upto = last - 1;
            } else {
                fed = state.feed(covered, usize::MAX)?;
                fed.retain(|fed| fed.index == last);
                upto = last;
            }
        }
        let (records, is_whole) = Self::versions(state, &fed)?;
        if more && !is_whole {
            // A slot's versions at `upto` have moved away or been overwritten, so the index must not claim to be as of
            // `upto`.
            let (records, _) = Self::versions(state, &state.feed(covered, usize::MAX)?)?;
            return Ok(Self { trimmed, applied, purge, upto: applied, more: false, records });
        }
        Ok(Self { trimmed, applied, purge, upto, more, records })
    }

    /// Each record at the last version that these changes name, and whether all of them are still there.
    fn versions(state: State<'_>, fed: &[Fed]) -> storage::Result<(Vec<Versioned>, bool)> {
        let newest: BTreeMap<RecordId, u64> = fed.iter().map(|fed| (fed.change.id, fed.change.version)).collect();
        // Records are stored by slot, so neighbours share blocks in this order.
        let mut newest = Vec::from_iter(newest);
        newest.sort_by_key(|(id, _)| id.slot());
        let (mut records, mut is_whole) = (Vec::with_capacity(newest.len()), true);
        for (id, version) in newest {
            // For a record that is being moved here, the newest version arrives before its history.
            let record = match state.record(DATASET, id)?.filter(|record| record.header.version == version) {
                None => state.version(DATASET, id, version)?,
                newest => newest,
            };
            is_whole &= record.is_some() || version == Change::GONE;
            records.push((id, record));
        }
        Ok((records, is_whole))
    }
}

/// The result of a step.
enum Done {
    Nothing,
    /// A step towards the copy that will serve reads next.
    Switching {
        more: bool,
    },
    /// These records are searchable but not yet committed.
    Taken {
        records: usize,
        more: bool,
    },
    Committed {
        /// How often the state had been replaced when it was read.
        installs: u64,
        upto: u64,
        /// Whether there is more to index.
        more: bool,
    },
}
